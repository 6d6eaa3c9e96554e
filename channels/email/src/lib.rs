//! The e-mail channel: `[[tenant.email]]` in a server's configuration.
//!
//! ```text
//! IMAP (leader) ────┐
//! SMTP, LMTP ───────┼─► intake: parse, verify, thread, store ─► log ─► desk routes
//! POST /v1/mail ────┘                                            └─► outbox (leader) ─► submission server
//! ```
//!
//! [`Email`] is the channel, [`Message`] what it reads from raw MIME, and [`check`] tries a mailbox's servers. Embedders get the
//! channel with `tidegate-server`; this crate is internal.

#![forbid(unsafe_code)]

mod access;
mod account_mail;
mod campaign;
mod campaign_reply;
mod charset;
mod chat;
mod chat_answer;
mod chat_copy;
mod chat_letter;
mod chat_quote;
mod chat_send;
pub mod check;
mod compose;
mod config;
mod confined;
mod customer;
mod desk;
mod fetch;
mod header;
mod html;
mod imap;
mod intake;
mod leader;
mod leading;
mod link_page;
mod listening;
mod login;
mod mailbox;
mod merge;
mod message;
mod oauth;
mod openapi;
mod overview;
mod post;
mod quotes;
mod relay;
mod report;
mod route;
mod sanitise;
mod send;
mod server;
pub mod settings;
mod smtp;
mod state;
mod stored;
mod submit;
mod survey;
mod thread;
mod token;
mod unsubscribe;
mod upgrade;
mod verify;

pub use account_mail::{AccountMail, send_account_mail};
pub use chat::{ChatInbox, ChatInboxes, ReplyFeed};
pub use message::{Attachment, Automatic, Message, Person, Unreadable};
pub use oauth::SignIn;
pub use openapi::describe;
pub use sanitise::{sanitised, sanitised_mail};
pub use server::{Failure, Step};
pub use {post::unwrap as unwrap_post, quotes::Quoting, verify::read_header as read_authentication_results};

use crate::chat::Chats;
use leading::Leading;
use listening::Listening;
use login::Login;
use mailbox::Mailboxes;
use settings::Settings;
use state::State;
use std::sync::{Arc, Weak};
use tidegate_channels::channel::{Channel, Check, Host, Running, RunsOn, Started, Terms, TestStep};
use tidegate_channels::provider::Account;
use tidegate_model::port::{BoxFuture, Promise};

/// The channel. Fetching and sending run on the leader, listeners and routes on every node.
#[derive(Default)]
pub struct Email {
    registry: mailbox::Registry,
    chats: chat::Chats,
    senders: account_mail::Senders,
}

impl Email {
    fn mailboxes(&self) -> Arc<Mailboxes> {
        Mailboxes::new(&self.registry, &self.chats.inboxes)
    }

    /// What a test logs in with. A provider may replace the refresh token that it uses, so it shares the running mailbox's where it can.
    fn session(&self, account: &Account, tested: &Settings, host: &Host) -> (Login, State) {
        let token = |settings: &Settings| settings.oauth.as_ref()?.refresh_token(settings).ok()?;
        let shared = self.registry.lock().get(&(account.tenant, account.account)).and_then(Weak::upgrade);
        if let Some((running, login, state)) = shared.and_then(|shared| shared.session.lock().clone())
            && token(&running).is_some_and(|own| Some(own) == token(tested))
        {
            return (login, state);
        }
        let state = State::new(host, account);
        state.make_read_only();
        (Login::default(), state)
    }
}

impl Channel for Email {
    const SECTION: &'static str = "email";
    const RUNS_ON: RunsOn = RunsOn::Leader;
    const CAN_BE_CONFINED: bool = true;
    type Settings = Settings;
    type Config = Settings;

    fn check(&self, settings: &Settings, check: &mut Check<'_>) -> Option<Settings> {
        Some(settings.checked(check))
    }

    fn terms(&self, _: &Settings, _: &Host) -> Terms {
        let mut terms = Terms::default();
        terms.promise = Promise::AtLeastOnce;
        terms
    }

    // These are boxed, so that IMAP and SMTP are compiled here and not in the crate that awaits them.
    #[inline(never)]
    fn test(&self, account: Account, settings: Settings, host: Host) -> impl Future<Output = Vec<TestStep>> + Send {
        let (login, state) = self.session(&account, &settings, &host);
        Box::pin(async move { check::steps(&settings, &login, &state).await }) as BoxFuture<_>
    }

    #[inline(never)]
    fn start(&self, accounts: Vec<(Account, Settings)>, host: Host) -> impl Future<Output = Started> + Send {
        let (mailboxes, feed, senders) = (self.mailboxes(), self.chats.feed.clone(), self.senders.clone());
        Box::pin(async move { Ok(boxed(Leading::start(mailboxes, feed, senders, accounts, &host))) }) as BoxFuture<Started>
    }

    #[inline(never)]
    fn listen(&self, accounts: Vec<(Account, Settings)>, host: Host) -> impl Future<Output = Option<Started>> + Send {
        let started = Listening::start(self.mailboxes(), accounts, host);
        Box::pin(async move { Some(started.await.map(boxed).map_err(Into::into)) }) as BoxFuture<Option<Started>>
    }
}

fn boxed(part: impl Running) -> Box<dyn Running> {
    Box::new(part)
}

/// The channel, which also sends the unseen replies of these inboxes.
pub fn with_chats(inboxes: ChatInboxes, feed: Arc<dyn ReplyFeed>) -> Email {
    Email { chats: Chats { inboxes, feed: Some(feed) }, ..Email::default() }
}
