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
mod charset;
mod chat;
mod chat_answer;
mod chat_letter;
mod chat_quote;
mod chat_send;
pub mod check;
mod compose;
mod config;
mod customer;
mod desk;
mod fetch;
mod header;
mod html;
mod imap;
mod intake;
#[doc(hidden)]
pub mod internal;
mod leader;
mod login;
mod mailbox;
mod merge;
mod message;
mod openapi;
mod overview;
mod post;
mod quotes;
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
mod thread;
mod token;
mod verify;

pub use message::{Attachment, Automatic, Message, Person, Unreadable};
pub use openapi::describe;
pub use server::{Failure, Step};
#[doc(hidden)]
pub use {post::unwrap as unwrap_post, quotes::Quoting, verify::read_header as read_authentication_results};

use leader::Leader;
use mailbox::Mailbox;
use settings::Settings;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_channels::channel::{Channel, Check, Host, Running, RunsOn, Started, Status, Terms};
use tidegate_channels::provider::Account;
use tidegate_model::port::{BoxFuture, Delivery, Promise, PushAnswer};
use tokio::task::AbortHandle;

/// The channel. Fetching and sending run on the leader, listeners and routes on every node.
#[derive(Default)]
pub struct Email {
    mailboxes: mailbox::Registry,
    chats: chat::Chats,
}

impl Email {
    /// The mailboxes that both parts share.
    fn open(&self, accounts: Vec<(Account, Settings)>, host: &Host) -> Vec<Arc<Mailbox>> {
        let mut known = self.mailboxes.lock();
        let open = |(account, settings): (Account, Settings)| {
            let tenant = account.tenant;
            let siblings = accounts.iter().filter(|(other, _)| other.tenant == tenant).map(|(_, settings)| settings.clone());
            let place = known.entry(account.name.clone()).or_default();
            let inboxes = self.chats.inboxes.iter().filter(|inbox| inbox.tenant == tenant && inbox.mailbox == account.name);
            let inboxes = inboxes.cloned().collect();
            let new = || Mailbox::new(account, settings, siblings.collect(), inboxes, Arc::clone(&self.mailboxes), host.clone());
            let mailbox = place.upgrade().unwrap_or_else(|| Arc::new(new()));
            *place = Arc::downgrade(&mailbox);
            mailbox
        };
        accounts.iter().cloned().map(open).collect()
    }
}

impl Channel for Email {
    const SECTION: &'static str = "email";
    const RUNS_ON: RunsOn = RunsOn::Leader;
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

    fn needs_restart(&self, old: &[(Account, Settings)], new: &[(Account, Settings)]) -> Vec<&'static str> {
        Vec::from_iter((old != new).then_some("a mailbox"))
    }

    // Both are boxed, so that IMAP and SMTP are compiled here and not in the crate that awaits them.
    #[inline(never)]
    fn start(&self, accounts: Vec<(Account, Settings)>, host: Host) -> impl Future<Output = Started> + Send {
        Box::pin(self.start_fetchers(accounts, host)) as Pin<Box<dyn Future<Output = Started> + Send + '_>>
    }

    #[inline(never)]
    fn listen(&self, accounts: Vec<(Account, Settings)>, host: Host) -> impl Future<Output = Option<Started>> + Send {
        Box::pin(self.start_listeners(accounts, host)) as Pin<Box<dyn Future<Output = Option<Started>> + Send + '_>>
    }
}

impl Email {
    async fn start_fetchers(&self, accounts: Vec<(Account, Settings)>, host: Host) -> Started {
        let leaders: Vec<_> = self.open(accounts, &host).into_iter().map(|mailbox| Arc::new(Leader::new(mailbox, &host))).collect();
        let fetch = |leader: Arc<Leader>| async move {
            if let Some(imap) = &leader.mailbox.settings.imap {
                fetch::Fetcher::run(&leader, imap).await;
            }
        };
        let mut tasks: Vec<_> = leaders.iter().map(|leader| tokio::spawn(fetch(Arc::clone(leader))).abort_handle()).collect();
        for (leader, feed) in leaders.iter().filter_map(|leader| Some((Arc::clone(leader), self.chats.feed.clone()?))) {
            tasks.push(tokio::spawn(async move { leader.mail_chats(&*feed).await }).abort_handle());
        }
        Ok(Box::new(Leading { leaders, tasks }))
    }

    async fn start_listeners(&self, accounts: Vec<(Account, Settings)>, host: Host) -> Option<Started> {
        let mailboxes: Arc<[_]> = self.open(accounts, &host).into();
        let mut endpoints: Vec<smtp::Endpoint> = Vec::new();
        for (mailbox, settings) in mailboxes.iter().filter_map(|mailbox| Some((mailbox, mailbox.settings.smtp.as_ref()?))) {
            match endpoints.iter_mut().find(|endpoint| endpoint.settings == *settings) {
                Some(shared) => shared.mailboxes.push(Arc::clone(mailbox)),
                None => endpoints.push(smtp::Endpoint { settings: settings.clone(), mailboxes: vec![Arc::clone(mailbox)] }),
            }
        }
        let mut listening = Listening { host, mailboxes, listeners: Vec::new() };
        for endpoint in endpoints {
            let address = endpoint.settings.listen;
            match tokio::net::TcpListener::bind(address).await.and_then(|socket| Ok((socket.local_addr()?, socket))) {
                Ok((bound, socket)) => {
                    listening.listeners.push((bound, tokio::spawn(smtp::serve(socket, endpoint)).abort_handle()))
                }
                Err(error) => {
                    listening.stop();
                    return Some(Err(format!("cannot listen on {address}: {error}").into()));
                }
            }
        }
        Some(Ok(Box::new(listening)))
    }
}

struct Leading {
    leaders: Vec<Arc<Leader>>,
    tasks: Vec<AbortHandle>,
}

impl Leading {
    fn of(&self, account: &Account) -> Option<&Arc<Leader>> {
        self.leaders.iter().find(|leader| leader.mailbox.account == *account)
    }
}

impl Running for Leading {
    fn send(&self, account: &Account, delivery: Delivery) -> BoxFuture<PushAnswer> {
        match self.of(account) {
            Some(leader) => Box::pin(Arc::clone(leader).deliver(delivery)),
            None => Box::pin(std::future::ready(PushAnswer::Unknown)),
        }
    }

    fn health(&self, account: &Account) -> Option<Status> {
        self.of(account).map(|leader| leader.mailbox.status())
    }

    fn stop(&self) {
        self.tasks.iter().for_each(AbortHandle::abort);
        for leader in &self.leaders {
            leader.stop();
            leader.mailbox.fetched_s.store(0, Ordering::Relaxed);
        }
    }
}

struct Listening {
    host: Host,
    mailboxes: Arc<[Arc<Mailbox>]>,
    listeners: Vec<(SocketAddr, AbortHandle)>,
}

impl Running for Listening {
    fn routes(&self) -> axum::Router {
        let post = axum::Router::new().route("/v1/mail/{mailbox}", axum::routing::post(post::receive));
        let post = post.route("/v1/mail/{mailbox}/mime", axum::routing::post(post::receive_mime));
        post.with_state(Arc::clone(&self.mailboxes)).merge(desk::routes(self.host.clone(), Arc::clone(&self.mailboxes)))
    }

    fn listeners(&self) -> Vec<(&'static str, SocketAddr)> {
        self.listeners.iter().map(|(address, _)| ("smtp", *address)).collect()
    }

    fn health(&self, account: &Account) -> Option<Status> {
        let mut status = self.mailboxes.iter().find(|mailbox| mailbox.account == *account)?.status();
        // Fetching and sending are another node's now.
        status.health.is_failing = false;
        Some(status)
    }

    fn stop(&self) {
        self.listeners.iter().for_each(|(_, task)| task.abort());
    }
}
