//! What comes back for an e-mail with a chat's replies: the visitor's answer, a request to stop, a bounce or an absence notice.
//!
//! An answer joins the chat only with that e-mail's token and from the address that it went to, while that is still the chat's. It
//! links no identity. Whatever cannot join whole is left to the mailbox, where it is an ordinary e-mail.

use crate::chat::{Chat, is_open};
use crate::chat_quote::without_quote;
use crate::intake::{Deferred, Envelope};
use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message};
use crate::quotes::Quoting;
use crate::report::failures;
use crate::stored::{Stamp, Stored, hash, summary};
use crate::thread::signed_token;
use mail_builder::MessageBuilder;
use tidegate_channels::provider::media::{CopyError, copy};
use tidegate_channels::{ChatNote, ids};
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{Item, Outcome, Refusal};
use tidegate_model::port::{BlobError, CustomerGrant, FileOwner, PortError, Undelivered, Uploader};
use tidegate_model::record::Exit;
use tidegate_model::{ConversationId, CustomerId, EventId};

const STOP_WORDS: [&str; 4] = ["stop", "unsubscribe", "退订", "退訂"];
/// The most attachments of an answer that joins a chat.
const ATTACHMENTS_MAX: usize = 20;

impl Mailbox {
    /// Whether the message was new; none if it is no matter of a chat.
    pub(crate) async fn store_in_chat(
        &self,
        message: &Message,
        key: u128,
        envelope: &Envelope,
        recipients: &[String],
        is_forged: bool,
    ) -> Result<Option<bool>, Deferred> {
        let token = signed_token(&self.chat_signer, message, recipients).filter(|_| self.token(message, recipients).is_none());
        let Some(token) = token else { return Ok(None) };
        let is_automatic = matches!(message.automatic, Some(Automatic::Reply | Automatic::Report)) || envelope.has_null_sender;
        let inboxes = self.inboxes();
        let Some(chat) = Chat::read(&self.host, &inboxes, token.conversation).await? else {
            // A report would bring back the words of an erased chat.
            return Ok(is_automatic.then_some(false));
        };
        if let Some((_, why)) = failures(message).first() {
            let is_new = self.chat_failed(&chat, token.message, *why, &message.text).await?;
            if is_new {
                self.count_inbound("bounced");
            }
            return Ok(Some(is_new));
        }
        if is_automatic {
            return Ok(Some(false));
        }
        let from = message.from.as_ref().map(|who| who.address.to_lowercase()).unwrap_or_default();
        let letter = ChatNote::Sending { n: token.message, to: from.clone() };
        if is_forged || message.automatic.is_some() || chat.notes.iter().all(|(_, note)| *note != letter) {
            return Ok(None);
        }
        let answered = ChatNote::Answered { key: format!("{key:x}") };
        if chat.notes.iter().any(|(_, note)| *note == answered) {
            return Ok(Some(false));
        }
        // A stranger may be at an address that was corrected since, or that was typed before the customer signed in.
        let is_current = chat.address().as_ref() == Some(&from);
        let quoting = self.quoting(message);
        let text = without_quote(&message.text, &self.chat_lines(&chat, token.message).await, &quoting);
        if is_opt_out(&text, message) {
            self.note_address(&from, ChatNote::Stopped, key).await?;
            if is_current {
                ChatNote::Stopped.log(&*self.host.ports.ingress, &chat.grant, &key.to_le_bytes()).await?;
            }
            // A signature or its picture may hold more than it seems to, so the agent gets those.
            if message.attachments.is_empty() && text.lines().all(|line| line.trim() != "--") {
                return Ok(Some(true));
            }
        } else if self.has_stopped(&from).await? {
            self.note_address(&from, ChatNote::Resumed, key).await?;
        }
        let is_blocked = |conversation, customer| self.host.ports.ingress.is_blocked(self.account.tenant, conversation, customer);
        if is_blocked(token.conversation, chat.grant.customer)
            || is_blocked(ConversationId::NONE, ids::customer(self.account.tenant, &from))
        {
            return Ok(Some(false));
        }
        if !is_current || !self.join_chat(&chat, message, &text, key).await? {
            return Ok(None);
        }
        chat.note(answered).await?;
        Ok(Some(true))
    }

    /// Adds an answer as the visitor's own messages. False if the chat cannot take all of it, or no agent would get it.
    async fn join_chat(&self, chat: &Chat<'_>, message: &Message, text: &str, key: u128) -> Result<bool, Deferred> {
        let CustomerGrant { tenant, conversation, .. } = chat.grant;
        let attached: Vec<_> = message.attachments.iter().filter(|file| !file.bytes.is_empty()).collect();
        if text.len() > BODY_BYTES_MAX || attached.len() > ATTACHMENTS_MAX || text.is_empty() && attached.is_empty() {
            return Ok(false);
        }
        let mut files = Vec::new();
        for file in attached {
            match copy(&self.host.ports, tenant, conversation, &file.name, axum::body::Body::from(file.bytes.clone())).await {
                Ok(facts) => files.push(facts),
                Err(CopyError::Store(error @ (BlobError::Busy { .. } | BlobError::Closed))) => return Err(Deferred::Files(error)),
                Err(_) => return Ok(false),
            }
        }
        // Routing gives the answer to that ticket, or else to its agent.
        let answers_ticket = chat.has_reply_after_end();
        if !chat.is_open() && !answers_ticket {
            let preferred = chat.replies().next_back().map(|(seat, _)| seat).unwrap_or_default();
            let begin = |queue| {
                let request = ContactRequest { queue, preferred, ..ContactRequest::default() };
                self.log_in_chat(chat, key, "begin", InboundAct::Begin { with: FirstOwner::Queue, request })
            };
            let outcome = match begin(chat.queue()).await? {
                Outcome::Refused(Refusal::UnknownQueue) => begin(tidegate_model::QueueName::NONE).await?,
                outcome => outcome,
            };
            if outcome != Outcome::Refused(Refusal::AlreadyOpen) {
                taken(outcome)?;
                self.host.ports.ingress.catch_up(tenant).await?;
                // The queue is closed or full.
                if !is_open(&self.host.transcript(tenant, conversation, 0).await?) {
                    return Ok(false);
                }
            }
        }
        if !text.is_empty() {
            taken(self.log_in_chat(chat, key, "text", InboundAct::Message { body: text.as_bytes() }).await?)?;
        }
        for (at, facts) in files.iter().enumerate() {
            taken(self.log_in_chat(chat, key, &format!("file {at}"), InboundAct::File { file: facts.as_ref(), late_s: 0 }).await?)?;
        }
        if answers_ticket {
            // The ticket may have ended, and the queue be closed or full.
            self.host.ports.ingress.catch_up(tenant).await?;
            let newer = self.host.transcript(tenant, conversation, chat.items.last().map_or(0, |last| last.n)).await?;
            return Ok(!newer.iter().any(|item| matches!(item.item, Item::Ended { exit: Exit::Refused(_) })));
        }
        Ok(true)
    }

    /// Logs that the e-mail which ended with reply `n` will not arrive. Whether that is news, and matters.
    pub(crate) async fn chat_failed(&self, chat: &Chat<'_>, n: u32, why: Undelivered, cause: &str) -> Result<bool, Deferred> {
        // The token of a transcript names no item.
        if chat.items.iter().all(|item| item.n != n) {
            return Ok(false);
        }
        if chat.has_seen(n) || chat.items.iter().any(|item| matches!(item.item, Item::Undelivered { n: own, .. } if own == n)) {
            return Ok(false);
        }
        let CustomerGrant { tenant, conversation, .. } = chat.grant;
        let ended = chat.items.iter().rev().find_map(|item| if let Item::Ended { exit } = item.item { Some(exit) } else { None });
        let sender = chat.replies().next_back().filter(|(_, last)| last.n == n).map(|(seat, _)| seat);
        // Routing reopens an ended conversation for a delivery report, so the failure is stored as one.
        if let Some(preferred) = sender.filter(|_| !chat.is_open() && !matches!(ended, Some(Exit::Cancelled(_)))) {
            let (text, mut raw) = (summary(cause), Vec::new());
            let report =
                MessageBuilder::new().from(format!("mailer-daemon@{}", self.settings.domain())).to(&*self.settings.address);
            let report =
                report.subject("邮件未送达 E-mail not delivered").date(self.now_s()).message_id(format!("{n}@tidegate.invalid"));
            drop(report.text_body(&*text).write_to(&mut raw));
            // The stamp names no mailbox, so the desk's routes do not take the chat for an e-mail thread.
            let owner = FileOwner { tenant, conversation, by: Uploader::Customer };
            let file = Stored::write(&self.host, owner, n.into(), &Stamp::default(), &raw).await.map_err(Deferred::Files)?;
            let request = ContactRequest { preferred, ..ContactRequest::default() };
            let act =
                InboundAct::Mail { mail: Mail::new(&file, text.as_bytes()), origin: Origin::Bounce, request, retry_minutes: 1 };
            taken(self.log_in_chat(chat, n.into(), "report", act).await?)?;
        }
        taken(self.log_in_chat(chat, n.into(), "undelivered", InboundAct::Undelivered { n, why }).await?)?;
        Ok(true)
    }

    /// Logs an act under the chat's own account, once for each `key` and `part`.
    async fn log_in_chat(&self, chat: &Chat<'_>, key: u128, part: &str, act: InboundAct<'_>) -> Result<Outcome, PortError> {
        let CustomerGrant { tenant, account, conversation, customer } = chat.grant;
        let event = EventId(hash([&conversation.0.to_le_bytes()[..], &key.to_le_bytes(), part.as_bytes()]));
        self.host.ports.ingress.accept(tenant, Inbound { account, conversation, event, customer, known_n: 0, act }).await
    }

    /// A wish to stop holds for every chat of the tenant, so it stands in a conversation of the address's own.
    fn wishes_of(&self, address: &str) -> ConversationId {
        ConversationId(hash([&b"chat mail wishes"[..], &self.host.signing_key, address.as_bytes()]))
    }

    async fn note_address(&self, address: &str, note: ChatNote, key: u128) -> Result<(), PortError> {
        let (tenant, account) = (self.account.tenant, self.account.account);
        let place = CustomerGrant { tenant, account, conversation: self.wishes_of(address), customer: CustomerId::NONE };
        note.log(&*self.host.ports.ingress, &place, &key.to_le_bytes()).await
    }

    /// A note whose text has expired counts as a wish to stop.
    pub(crate) async fn has_stopped(&self, address: &str) -> Result<bool, PortError> {
        let items = self.host.transcript(self.account.tenant, self.wishes_of(address), 0).await?;
        Ok(items.last().is_some_and(|item| ChatNote::read(item) != Some(ChatNote::Resumed)))
    }
}

/// Whether an answer says a stop word and nothing else, apart from a signature.
fn is_opt_out(text: &str, message: &Message) -> bool {
    let is_word = || {
        let said = Quoting::new([], false).new_text(text);
        STOP_WORDS.contains(&said.trim_matches(|c: char| !c.is_alphanumeric()).to_lowercase().as_str())
    };
    text.len() <= BODY_BYTES_MAX && message.content_ids.iter().all(Option::is_some) && is_word()
}

fn taken(outcome: Outcome) -> Result<(), Deferred> {
    match outcome {
        Outcome::Done { .. } | Outcome::Duplicate { .. } | Outcome::Conflict => Ok(()),
        outcome => Err(Deferred::Refused(outcome)),
    }
}
