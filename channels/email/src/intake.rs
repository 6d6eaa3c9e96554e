//! The one way in for raw MIME, whether it came by IMAP, SMTP or HTTP. A message is durable when [`Mailbox::store`] returns.
//!
//! A message's key is a hash of what its sender wrote. The log drops a recent repeat by it, and an old one is found by its file's
//! name in the thread, so a sender may retry for days.

use crate::compose::TEXT_BYTES_MAX;
use crate::customer::Letter;
use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message, Unreadable, one_line};
use crate::quotes::Quoting;
use crate::report::Original;
use crate::route;
use crate::server::{of_files, of_port};
use crate::stored::{Stamp, Stored, hash, key_of, summary};
use crate::thread::{Thread, awaits_answer, signed_token};
use crate::token::Token;
use crate::verify::{Client, Results};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::ids;
use tidegate_model::annotation::Annotation;
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::input::{ContactRequest, Inbound, InboundAct};
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{About, Item, Outcome, Refusal};
use tidegate_model::port::{BlobError, FileOwner, PortError, Uploader};
use tidegate_model::{ConversationId, CustomerId, EventId};

/// Within this time, the same text from the same address comes from a program.
const REPEAT_WITHIN: Duration = Duration::from_secs(3_600);
/// How often one customer gets an acknowledgement or another notice.
pub const NOTICE_EVERY: Duration = Duration::from_secs(86_400);

/// What is known of a message beside its content.
#[derive(Clone, Debug, Default)]
pub struct Envelope {
    pub recipients: Vec<String>,
    /// Sent with the empty sender of bounces and automatic replies.
    pub has_null_sender: bool,
    pub client: Option<Client>,
    /// It lay in the folder before the mailbox was connected, so it is not acknowledged.
    pub is_old: bool,
}

/// A message that was read, as far as it can be.
pub struct Incoming {
    raw: Arc<Vec<u8>>,
    pub message: Message,
    pub unreadable: Option<Unreadable>,
    key: u128,
    /// The key that released versions gave it, so that a repeat across an upgrade is recognised.
    released_key: u128,
}

impl Incoming {
    /// Reads a message off the runtime's threads. `known` is why `raw` is not all of it.
    pub async fn read(raw: Vec<u8>, known: Option<Unreadable>) -> Self {
        let raw = Arc::new(raw);
        let shared = Arc::clone(&raw);
        let read = tokio::task::spawn_blocking(move || Self::parse(shared, known)).await;
        read.unwrap_or_else(|_| Self::new(Message::of_header(&raw), Some(Unreadable::TooDeep), raw))
    }

    fn parse(raw: Arc<Vec<u8>>, known: Option<Unreadable>) -> Self {
        match known.map_or_else(|| Message::parse(&raw), Err) {
            Ok(message) => Self::new(message, None, raw),
            Err(why) => Self::new(Message::salvage(&raw), Some(why), raw),
        }
    }

    fn new(message: Message, unreadable: Option<Unreadable>, raw: Arc<Vec<u8>>) -> Self {
        let (body, date) = (crate::header::split(&raw).1, message.date_s.unwrap_or_default().to_le_bytes());
        let [from, reply_to] = [&message.from, &message.reply_to].map(|who| who.as_ref().map_or("", |who| &who.address));
        let head = [from, reply_to, message.id.as_deref().unwrap_or_default(), &message.subject].map(str::as_bytes);
        // Servers change line ends, and nothing else of a body.
        let lines = body.trim_ascii_end().split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
        let key = hash(head.into_iter().chain([&date[..]]).chain(lines));

        let from = message.from.as_ref().map(|who| &who.address);
        let head = format!("{from:?} {:?} {:?} {:?} {:?}", message.reply_to, message.id, message.date_s, message.subject);
        let body = if unreadable.is_some() { body } else { message.text.as_bytes() };
        let released_key = hash([head.as_bytes(), body].into_iter().chain(message.attachments.iter().map(|file| &file.bytes[..])));
        Self { raw, message, unreadable, key, released_key }
    }

    /// The beginning of the text without quotes, after the reason why it is not all of the message.
    fn new_text(&self, quoting: &Quoting) -> String {
        let text = quoting.new_text(&self.message.text[..self.message.text.floor_char_boundary(TEXT_BYTES_MAX)]);
        let text = &text[..text.floor_char_boundary(2 * BODY_BYTES_MAX)];
        self.unreadable.map_or_else(|| text.to_owned(), |why| format!("{}\n\n{text}", why.placeholder()))
    }

    /// What the sender wrote now, as the text of a log entry. The subject is part of it in a thread's first message.
    fn text(&self, new_text: &str, is_first: bool) -> String {
        let Message { subject, attachments, .. } = &self.message;
        let mut text = new_text.to_owned();
        if text.is_empty() {
            text = attachments.iter().map(|file| format!("[附件 attachment] {}\n", file.name)).collect();
        }
        summary(&if is_first || text.is_empty() { format!("{subject}\n\n{text}") } else { text })
    }
}

/// What the mailbox that received a message has found out about it.
struct Arrival<'a> {
    incoming: &'a Incoming,
    envelope: &'a Envelope,
    results: Results,
    /// Whose threads it may join by address.
    customer: String,
    /// In lower case.
    recipients: Vec<String>,
    original: Option<Original>,
}

/// Why a message is not stored yet. Its sender must try again.
#[derive(Debug, thiserror::Error)]
pub enum Deferred {
    #[error("{}", of_port(.0))]
    Port(PortError),
    #[error("{}", of_files(.0))]
    Files(BlobError),
    #[error("routing refused it: {}", crate::server::of_outcome(*.0))]
    Refused(Outcome),
}

impl From<PortError> for Deferred {
    fn from(error: PortError) -> Self {
        Self::Port(error)
    }
}

impl Mailbox {
    /// Stores a message, unless it is stored already.
    pub async fn store(&self, incoming: &Incoming, envelope: &Envelope) -> Result<(), Deferred> {
        let stored = self.try_store(incoming, envelope).await;
        match (&stored, incoming.unreadable) {
            (Ok(true), Some(why)) => {
                self.count_inbound("set_aside");
                self.shared.health.note(format!("a message was set aside: {why}"));
            }
            (Ok(is_new), _) => self.count_inbound(if *is_new { "stored" } else { "duplicate" }),
            (Err(error), _) => {
                self.count_inbound("deferred");
                if !matches!(error, Deferred::Port(PortError::Suspended)) {
                    self.shared.health.note(format!("a message was deferred: {error}"));
                }
            }
        }
        stored.map(drop)
    }

    /// Whether it was new.
    async fn try_store(&self, incoming: &Incoming, envelope: &Envelope) -> Result<bool, Deferred> {
        self.host.ports.ingress.check_active(self.account.tenant)?;
        let Incoming { raw, message, unreadable, key, released_key } = incoming;
        // One of our own replies has come back, as a copy to this mailbox.
        if message.id.as_ref().is_some_and(|id| self.signer.find(id).or_else(|| self.chat_signer.find(id)).is_some())
            && message.from.as_ref().is_some_and(|who| self.settings.owns(&who.address))
        {
            return Ok(false);
        }
        // Agents must not read the link in a copy of an invitation or a password reset, in its bounce or in a reply to it.
        if self.holds_account_mail(raw, message) {
            return Ok(false);
        }
        let results = if unreadable.is_some() {
            Default::default()
        } else {
            self.verifier.check(raw, message, envelope.client.as_ref()).await
        };
        let address = self.author(message).map(|who| who.address.to_lowercase());
        // A forged sender must not join the real one's threads, and nor must one unknown customer join another's.
        let customer = address.unwrap_or_else(|| format!("unknown {key:x}"));
        let customer = if results.is_forged() { format!("forged {customer}") } else { customer };
        let named = message.to.iter().chain(&message.cc).map(|who| &who.address);
        let recipients: Vec<_> =
            named.chain(&envelope.recipients).chain(&message.delivered_to).map(|to| to.to_lowercase()).collect();
        if unreadable.is_none()
            && let Some(is_new) = self.store_in_chat(message, *key, envelope, &recipients, results.is_forged()).await?
        {
            return Ok(is_new);
        }
        let own = message.id.clone().unwrap_or_else(|| format!("{key:x}"));
        let (tenant, thread) = (self.account.tenant, self.thread(message, &own, &customer, &recipients).await?);
        let new_text = || incoming.new_text(&self.quoting(message));
        if self.settles_campaign_mail(message, &thread, envelope.has_null_sender, new_text).await? {
            return Ok(true);
        }
        let original = self.original(message, &thread).await.map_err(Deferred::Files)?;
        // A delivery report stays with the message that it is about.
        let is_report = message.automatic == Some(Automatic::Report) && original.is_some();
        let mut successors = if is_report { Vec::new() } else { thread.successors(&self.host, tenant).await? };
        let has_it = |own: &Thread| own.items.iter().filter_map(key_of).any(|own| [*key, *released_key].contains(&own));
        let is_repeat = has_it(&thread) || successors.iter().any(has_it);
        let arrival = Arrival { incoming, envelope, results, customer, recipients, original };
        let is_new = match successors.pop() {
            _ if is_repeat => false,
            Some(last) => {
                let name = Stored::mailbox_of(&self.host, tenant, &last.items).await.map_err(Deferred::Files)?;
                match name.and_then(|name| self.sibling(&name)) {
                    Some(mailbox) => mailbox.append(&arrival, Thread { token: thread.token, ..last }).await?,
                    // That thread is erased, or its mailbox is gone.
                    None => self.append(&arrival, thread).await?,
                }
            }
            None => self.append(&arrival, thread).await?,
        };
        self.mark_bounced(arrival.original.as_ref()).await?;
        if is_new && arrival.original.is_some_and(|own| own.has_bounced) {
            self.count_inbound("bounced");
        }
        Ok(is_new)
    }

    /// Adds a message to a thread of this mailbox. Whether it was new.
    async fn append(&self, arrival: &Arrival<'_>, mut thread: Thread) -> Result<bool, Deferred> {
        let &Arrival { incoming, envelope, results, ref customer, ref recipients, ref original } = arrival;
        let Incoming { raw, message, unreadable, key, .. } = incoming;
        let author = self.author(message);
        let address = author.map(|who| who.address.to_lowercase());
        // A blocked sender's mail is taken and dropped: a refusal would hold up the folder.
        let sender = address.as_deref().map_or(CustomerId::NONE, |address| ids::customer(self.account.tenant, address));
        if self.host.ports.ingress.is_blocked(self.account.tenant, thread.conversation, sender) {
            return Ok(false);
        }
        let chat = signed_token(&self.chat_signer, message, recipients).map(|token| format!("{:x}", token.conversation.0));
        let stamp =
            Stamp { mailbox: self.account.name.clone(), results, chat, is_unreadable: unreadable.is_some(), ..Stamp::default() };
        let write = |conversation| {
            Stored::write(
                &self.host,
                FileOwner { tenant: self.account.tenant, conversation, by: Uploader::Customer },
                *key,
                &stamp,
                raw,
            )
        };
        let file = match write(thread.conversation).await {
            // The thread has used its hourly quota. Waiting for it would hold up the whole folder.
            Err(BlobError::TooMuch { .. }) => {
                thread = Thread { conversation: self.conversation(customer, &format!("{key:x}")), items: Vec::new(), token: None };
                write(thread.conversation).await
            }
            written => written,
        };
        let (file, conversation) = (file.map_err(Deferred::Files)?, thread.conversation);
        let is_first =
            thread.items.is_empty() || thread.answers_campaign() && thread.items.iter().all(|item| key_of(item).is_none());
        let new_text = incoming.new_text(&self.quoting(message).after(&thread.items));
        let text = incoming.text(&new_text, is_first);
        // Whoever joins by a token may be a colleague in Cc.
        let opening = if thread.token.is_some() { self.opening(&thread.items).await.map_err(Deferred::Files)? } else { None };
        let is_third_party = match &opening {
            Some(opening) => self.is_from_other(opening, message),
            // A web form named no customer, or their letters have expired. Whoever answers a forward does not take their place.
            None => thread.token.is_some_and(Token::is_to_others),
        };
        let origin = match self.origin(incoming, &new_text, envelope, &thread, customer) {
            Origin::Notice => original.as_ref().and_then(Original::origin).unwrap_or(Origin::Notice),
            Origin::Person | Origin::Program if is_third_party => Origin::ThirdParty,
            origin => origin,
        };
        let mut request = route::request(&self.settings.route, message, author, &text, recipients);
        if matches!(origin, Origin::Bounce | Origin::ThirdParty) {
            // It belongs where the thread's first letter went, not where a mailer daemon's would.
            request = opening.as_ref().map(|first| self.first_request(first)).unwrap_or_default();
            request.preferred = self.sender(original.as_ref()).await?;
        } else {
            let agents = thread.items.iter().rev().filter_map(|item| match item.item {
                Item::Assigned { seat } | Item::FromSeat { seat } => Some(seat),
                _ => None,
            });
            request.preferred = agents.into_iter().find(|seat| !self.host.is_ai(self.account.tenant, *seat)).unwrap_or_default();
        }
        let known = address.as_deref().filter(|address| thread.token.is_none() || is_first && thread.is_campaign_to(address));
        let is_sender = message.from.as_ref().is_some_and(|from| Some(from.address.to_lowercase()) == address);
        let link = self.link(conversation, known.filter(|_| is_first && is_sender && !results.is_forged()));
        if let Some(who) = author.filter(|_| matches!(origin, Origin::Person | Origin::Program) && !is_third_party) {
            let name = one_line(if who.name.is_empty() { &who.address } else { &who.name }, NAME_BYTES_MAX);
            self.host.ports.ingress.introduce(self.account.tenant, conversation, &name);
        }
        // A forward or a copy from another of our mailboxes holds a customer's words, so it is erased with them.
        let copied = if is_first { self.customer_of_copy(message).await.map_err(Deferred::Files)? } else { None };
        let log = |request| {
            self.log(conversation, known.or(copied.as_deref()), *key, self.act(Mail::new(&file, text.as_bytes()), origin, request))
        };
        let outcome = match tokio::join!(link, log(request)).1? {
            // The policy has changed since the rules were checked.
            Outcome::Refused(Refusal::UnknownQueue | Refusal::UnknownClass) => {
                log(ContactRequest { preferred: request.preferred, ..ContactRequest::default() }).await?
            }
            outcome => outcome,
        };
        match outcome {
            Outcome::Done { n, .. } if is_first && origin == Origin::Person && !envelope.is_old && !results.is_forged() => {
                if !self.is_acknowledged_elsewhere(conversation, *key).await {
                    self.acknowledge(conversation, n, customer).await;
                }
                Ok(true)
            }
            Outcome::Done { .. } => Ok(true),
            Outcome::Duplicate { .. } | Outcome::Conflict => Ok(false),
            outcome => Err(Deferred::Refused(outcome)),
        }
    }

    /// How the rules route a thread's first letter.
    fn first_request(&self, first: &Letter<'_>) -> ContactRequest {
        if first.item.item.is_for_customer() {
            return ContactRequest::default();
        }
        let message = &first.message;
        let named = message.to.iter().chain(&message.cc).map(|who| &who.address);
        let recipients: Vec<_> = named.chain(&message.delivered_to).map(|to| to.to_lowercase()).collect();
        route::request(&self.settings.route, message, self.author(message), &summary(&message.text), &recipients)
    }

    fn origin(&self, incoming: &Incoming, new_text: &str, envelope: &Envelope, thread: &Thread, customer: &str) -> Origin {
        let message = &incoming.message;
        let automatic = message.automatic.or(envelope.has_null_sender.then_some(Automatic::Reply));
        // A responder that does not declare itself repeats its text, except for ticket numbers and dates.
        let words = self.conversation(customer, &format!("text {}", new_text.replace(char::is_numeric, "")));
        let repeats = self.shared.memory.lock().texts.get(&words, REPEAT_WITHIN).is_some_and(|key| key != incoming.key);
        self.shared.memory.lock().texts.put(words, incoming.key);
        // People repeat "no" and "2" too. A responder is stopped there by its wrong answers, or by the limit on automatic replies.
        let repeats = repeats && !awaits_answer(&thread.items);
        let is_unanswerable = incoming.unreadable.is_some() || self.author(message).is_none();
        match automatic {
            Some(Automatic::Reply | Automatic::Report) if !thread.items.is_empty() => Origin::Notice,
            None if !repeats && !is_unanswerable => Origin::Person,
            _ => Origin::Program,
        }
    }

    pub fn act<'a>(&self, mail: Mail<'a>, origin: Origin, request: ContactRequest) -> InboundAct<'a> {
        InboundAct::Mail { mail, origin, request, retry_minutes: self.retry_minutes() }
    }

    /// Logs an act. It counts once for each `key` in this mailbox.
    pub async fn log(
        &self,
        conversation: ConversationId,
        address: Option<&str>,
        key: u128,
        act: InboundAct<'_>,
    ) -> Result<Outcome, PortError> {
        let (tenant, account) = (self.account.tenant, self.account.account);
        let event = EventId(hash([&account.0.to_le_bytes()[..], &key.to_le_bytes()]));
        let customer = address.map_or(CustomerId::NONE, |address| ids::customer(tenant, address));
        self.host.ports.ingress.accept(tenant, Inbound { account, conversation, event, customer, known_n: 0, act }).await
    }

    /// Links a thread to the other conversations of an address. The message matters more than the link, so failures are ignored.
    pub async fn link(&self, conversation: ConversationId, address: Option<&str>) {
        let Some(address) = address else { return };
        let identity = ids::identity(self.account.tenant, Evidence::Email, address);
        let act = InboundAct::Prove { identity, by: Evidence::Email, witness: Witness::Channel };
        drop(self.log(conversation, None, ids::proof(conversation, identity).0, act).await);
    }

    /// Whether another mailbox got the same letter first. The log takes the note's event once, whichever mailbox and node gives it.
    async fn is_acknowledged_elsewhere(&self, conversation: ConversationId, key: u128) -> bool {
        if self.settings.acknowledgement.is_none() || !self.shares_acknowledging() {
            return false;
        }
        let event = EventId(hash([&b"acknowledged"[..], &key.to_le_bytes()]));
        let act = InboundAct::Annotate { kind: Annotation::Mail, body: b"acknowledges\t" };
        let note = Inbound { account: self.account.account, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
        matches!(self.host.ports.ingress.accept(self.account.tenant, note).await, Ok(Outcome::Duplicate { .. } | Outcome::Conflict))
    }

    async fn acknowledge(&self, conversation: ConversationId, of: u32, customer: &str) {
        let Some(text) = &self.settings.acknowledgement else { return };
        // The log refuses a second event with this id, on whichever node the customer's next thread arrives.
        let key = hash([customer.as_bytes(), &(self.now_s() / NOTICE_EVERY.as_secs()).to_le_bytes()]);
        if let Err(error) =
            self.log(conversation, None, key, InboundAct::Explain { of, about: About::Wait, body: text.as_bytes() }).await
        {
            self.shared.health.note(format!("an acknowledgement was not sent: {}", of_port(&error)));
        }
    }
}
