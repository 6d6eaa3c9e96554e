//! Delivery reports: those that mail servers send, and our own for a reply that reached only some of its recipients.

use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message};
use crate::stored::{Stamp, Stored, hash, key_of, summary};
use crate::thread::Thread;
use crate::token::Token;
use mail_builder::MessageBuilder;
use tidegate_model::input::{ContactRequest, InboundAct};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, FileOwner, PortError, TranscriptItem, Undelivered, Uploader};
use tidegate_model::{ConversationId, SeatId};

/// Notices after a reply that are read for its recipients' results.
const NOTICES_MAX: usize = 20;

/// The message of ours that an incoming one is about.
pub(crate) struct Original {
    conversation: ConversationId,
    n: u32,
    /// The person who sent it and their seat's count of removals then; none for a program.
    sender: Option<(SeatId, u32)>,
    is_to_others: bool,
    /// Whether the incoming message reports any failure.
    pub has_bounced: bool,
    /// Why it failed, unless only copies did or this is known already.
    failure: Option<Undelivered>,
}

impl Original {
    /// How routing takes the report, if somebody must act on it.
    pub(crate) fn origin(&self) -> Option<Origin> {
        self.failure.and(self.sender).map(|_| if self.is_to_others { Origin::ThirdParty } else { Origin::Bounce })
    }
}

/// The failures in a delivery report, each with its recipient in lower case if it names one. A delay or a receipt has none.
pub(crate) fn failures(report: &Message) -> Vec<(Option<String>, Undelivered)> {
    if report.automatic != Some(Automatic::Report) {
        return Vec::new();
    }
    let (text, subject) = (report.text.to_lowercase(), report.subject.to_lowercase());
    fn field<'a>(block: &'a str, name: &str) -> Option<&'a str> {
        block.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
    }
    let why = |block: &str| match field(block, "status:").and_then(|status| status.get(..3)) {
        Some("5.1" | "5.2") => Undelivered::Recipient,
        Some("5.3" | "5.6") => Undelivered::Content,
        _ => Undelivered::Refused,
    };
    if field(&text, "action:").is_none() {
        let has_failed = ["fail", "undeliver", "returned", "退信", "无法"].iter().any(|word| subject.contains(word));
        return Vec::from_iter(has_failed.then(|| (None, why(&text))));
    }
    let recipient = |block: &str| {
        let named = field(block, "original-recipient:").or_else(|| field(block, "final-recipient:"))?;
        Some(named.rsplit(';').next()?.trim().trim_matches(['<', '>']).to_owned())
    };
    let failed = text.split("\n\n").filter(|block| field(block, "action:").is_some_and(|action| action.starts_with("failed")));
    failed.map(|block| (recipient(block), why(block))).collect()
}

/// Whether a token names this message of ours.
fn names(token: Token, item: &TranscriptItem) -> bool {
    key_of(item).map_or(item.n, |key| Token::number_of(key, token.is_to_others())) == token.message
}

impl Mailbox {
    /// The message that the thread's token names, and what `incoming` says of its delivery.
    pub(crate) async fn original(&self, incoming: &Message, thread: &Thread) -> Result<Option<Original>, BlobError> {
        let (tenant, Some(token)) = (self.account.tenant, thread.token) else { return Ok(None) };
        let Some(own) = thread.items.iter().find(|item| item.item.is_for_customer() && names(token, item)) else {
            return Ok(None);
        };
        let stored = if key_of(own).is_some() { Stored::read_kept(&self.host, tenant, own).await? } else { None };
        let (header, stamp) = stored.map(|stored| (Message::of_header(&stored.raw), stored.stamp)).unwrap_or_default();
        let mut copies = stamp.recipients(&header);
        copies.retain(|address| !stamp.is_primary(&header, address));
        // A report may name an address that the customer's mail is passed on to, or none.
        let failures = failures(incoming);
        let failure = failures.iter().find(|(to, _)| copies.iter().all(|copy| Some(copy.to_lowercase()) != *to));
        let is_known = thread.items.iter().any(|item| matches!(item.item, Item::Undelivered { n, .. } if n == own.n));
        let seat = match own.item {
            Item::Mail { seat, .. } | Item::FromSeat { seat } | Item::FileFromSeat { seat } => Some(seat),
            _ => None,
        };
        Ok(Some(Original {
            conversation: thread.conversation,
            n: own.n,
            // A plain reply has no stamp, so its sender is known only on a seat that never had another agent.
            sender: seat.filter(|seat| !self.host.was_ai(tenant, *seat, own.at)).map(|seat| (seat, stamp.removals)),
            is_to_others: stamp.is_to_others,
            has_bounced: !failures.is_empty(),
            failure: failure.filter(|_| !is_known).map(|(_, why)| *why),
        }))
    }

    /// The seat of a message's sender, if they still have it.
    pub(crate) async fn sender(&self, original: Option<&Original>) -> Result<SeatId, PortError> {
        let Some((seat, removals)) = original.and_then(|own| own.sender) else { return Ok(SeatId::NONE) };
        Ok(if self.host.seats.status(self.account.tenant, seat).await?.removals == removals { seat } else { SeatId::NONE })
    }

    /// Marks a message that has failed. Call it after the report is logged: routing would otherwise reopen the conversation for its
    /// last agent, who need not be the sender.
    pub(crate) async fn mark_bounced(&self, original: Option<&Original>) -> Result<(), PortError> {
        let Some(&Original { conversation, n, failure: Some(why), .. }) = original else { return Ok(()) };
        let key = hash([&b"bounce"[..], &conversation.0.to_le_bytes(), &n.to_le_bytes()]);
        self.log(conversation, None, key, InboundAct::Undelivered { n, why }).await.map(drop)
    }

    /// The recipients whom the first of `items`, a reply, has not reached, by the reports among the others.
    pub async fn unreached(&self, items: &[TranscriptItem]) -> Vec<(String, Undelivered)> {
        let is_notice = |at: &usize| {
            matches!(items[*at].item, Item::Mail { seat: SeatId::NONE, .. })
                && items.get(at + 1).is_none_or(|next| next.item != Item::FromCustomer)
        };
        let mut unreached = Vec::new();
        for at in (1..items.len()).filter(is_notice).take(NOTICES_MAX) {
            let Ok(stored) = Stored::read(&self.host, self.account.tenant, &items[at]).await else { continue };
            let report = stored.parse().await;
            if self.token(&report, &[]).is_some_and(|token| names(token, &items[0])) {
                unreached.extend(failures(&report).into_iter().filter_map(|(to, why)| Some((to?, why))));
            }
        }
        unreached
    }

    /// Adds a report to the thread, which says whom the reply with this `header` has not reached, and what the server said.
    pub async fn report(
        &self,
        conversation: ConversationId,
        header: &Message,
        refused: &[(String, Undelivered, String)],
        origin: Origin,
    ) {
        let block = |(to, why, said): &(String, Undelivered, String)| {
            let status = if *why == Undelivered::Recipient { "5.1.0" } else { "5.0.0" };
            format!("\r\n\r\nFinal-Recipient: rfc822; {to}\r\nAction: failed\r\nStatus: {status}\r\nDiagnostic-Code: smtp; {said}")
        };
        let lead = "以下收件人未收到该邮件。 The e-mail did not reach these recipients.".to_owned();
        let text = refused.iter().map(block).fold(lead, |text, block| text + &block);
        let (id, mut raw) = (header.id.clone().unwrap_or_default(), Vec::new());
        let key = hash([&b"report"[..], id.as_bytes()]);
        let message = MessageBuilder::new().from(format!("mailer-daemon@{}", self.settings.domain())).to(&*self.settings.address);
        let message = message.subject("部分收件人未送达 Not delivered to some recipients").date(self.now_s()).references(id);
        drop(message.message_id(format!("{key:x}@tidegate.invalid")).text_body(&*text).write_to(&mut raw));
        let owner = FileOwner { tenant: self.account.tenant, conversation, by: Uploader::Customer };
        let stamp = Stamp { mailbox: self.account.name.clone(), ..Stamp::default() };
        let logged = async {
            let file = Stored::write(&self.host, owner, key, &stamp, &raw).await.ok()?;
            let summary = summary(&text);
            let act = self.act(Mail::new(&file, summary.as_bytes()), origin, ContactRequest::default());
            self.log(conversation, None, key, act).await.ok()
        };
        let is_stored = logged.await.is_some();
        self.shared.health.note(if is_stored {
            "a reply has not reached all its recipients"
        } else {
            "a delivery report was not stored"
        });
    }
}
