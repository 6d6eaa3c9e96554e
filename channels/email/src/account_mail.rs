//! Invitations and password resets: messages with a secret link, which belong to no conversation.
//!
//! Each has a signed mark in its ids and in its link. No mailbox of the node stores a message that holds such a mark.

use crate::Email;
use crate::compose::{self, Draft, is_address};
use crate::html::escape;
use crate::leader::{Held, Leader};
use crate::mailbox::Mailbox;
use crate::message::Message;
use crate::stored::hash;
use crate::token::{Signer, Token};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use tidegate_channels::provider::Account;
use tidegate_model::port::BoxFuture;
use tidegate_model::{AccountId, ConversationId, TenantId};

/// How much of each part of a message is searched for a mark.
const SEARCHED_BYTES_MAX: usize = 256 << 10;
const BUTTON_STYLE: &str =
    "display:inline-block;padding:10px 18px;border-radius:6px;background:#0b6b85;color:#fff;font-weight:600;text-decoration:none";

/// A message with one secret link. A cluster's nodes pass it to the leader as JSON.
#[derive(Serialize, Deserialize)]
pub struct AccountMail {
    /// The recipient's address.
    pub to: String,
    /// One line.
    pub subject: String,
    /// What stands above the link.
    pub lead: String,
    /// The link's label.
    pub action: String,
    /// It ends in a fragment, which gets the mark.
    pub link: String,
    /// What stands below it.
    pub footer: String,
}

/// The mailboxes that this node sends for. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Senders(Arc<Mutex<Leaders>>);

type Leaders = HashMap<(TenantId, AccountId), Weak<Leader>>;

impl Senders {
    pub(crate) fn insert(&self, leader: &Arc<Leader>) {
        let mut all = self.0.lock();
        if all.len().is_power_of_two() {
            all.retain(|_, other| other.strong_count() > 0);
        }
        all.insert((leader.mailbox.account.tenant, leader.mailbox.account.account), Arc::downgrade(leader));
    }
}

/// Makes one attempt, within the mailbox's rates. None unless this node sends for the mailbox.
pub fn send_account_mail(email: &Email, account: &Account, mail: AccountMail) -> Option<BoxFuture<Result<(), String>>> {
    let leader = email.senders.0.lock().get(&(account.tenant, account.account))?.upgrade()?;
    Some(Box::pin(async move { leader.send_account_mail(mail).await }))
}

impl Leader {
    async fn send_account_mail(&self, mail: AccountMail) -> Result<(), String> {
        let (mailbox, AccountMail { to, subject, lead, action, link, footer }) = (&self.mailbox, mail);
        if !is_address(&to) {
            return Err("mail cannot be sent to this address".to_owned());
        }
        if mailbox.is_ours(&to) {
            return Err("this address is one of the team's own mailboxes; use a personal one".to_owned());
        }
        let mark = mailbox.account_signer().sign(Token { conversation: ConversationId(hash([link.as_bytes()])), message: 0 });
        let link = format!("{link}&mail={mark}");
        let html = format!(
            "<p>{}</p>\n<p><a href=\"{}\" style=\"{BUTTON_STYLE}\">{}</a></p>\n<p style=\"color:#667\">{}</p>",
            escape(&lead),
            escape(&link).replace('"', "&quot;"),
            escape(&action),
            escape(&footer)
        );
        let text = format!("{lead}\n\n{action}\n{link}\n\n{footer}");
        let draft =
            Draft { to: vec![to.clone()], subject, text, html: Some(html), signature: Some(String::new()), ..Draft::default() };
        let head = b"Auto-Submitted: auto-generated\r\nX-Auto-Response-Suppress: All\r\n";
        let raw = [&head[..], &compose::write(draft, &mailbox.settings, &mark, mailbox.now_s())].concat();
        self.send_single(&mark, &to, &raw).await.map_err(|held| match held {
            Held::Failed(not_sent) => not_sent.failure.to_string(),
            Held::Rate(_) | Held::Suppressed => "the mailbox's sending rate is used up; try again later".to_owned(),
        })
    }
}

impl Mailbox {
    /// The same for every mailbox, because a message may come back to another than its sender.
    fn account_signer(&self) -> Signer {
        let nobody = Account { tenant: TenantId(0), account: AccountId::NONE, name: String::new() };
        Signer::new(&blake3::derive_key("tidegate account mail marks 1", &self.host.signing_key), &nobody)
    }

    /// Whether a message is an invitation or a password reset, or answers, quotes or returns one.
    pub(crate) fn holds_account_mail(&self, raw: &[u8], message: &Message) -> bool {
        let signer = self.account_signer();
        let texts = [raw, message.text.as_bytes(), message.html_source.as_bytes()].into_iter();
        let mut parts = texts.chain(message.attachments.iter().map(|file| &file.bytes[..]));
        parts.any(|part| signer.find(&String::from_utf8_lossy(&part[..part.len().min(SEARCHED_BYTES_MAX)])).is_some())
    }
}
