//! Web chats whose unseen replies go by e-mail: their inboxes, the feed of replies, and a [`Chat`] as its transcript describes it.

use crate::message::one_line;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Host;
use tidegate_channels::config::Face;
use tidegate_channels::web::display_name;
use tidegate_channels::{Brand, ChatNote};
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, CustomerGrant, PortError, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, CustomerId, QueueName, SeatId, TenantId};
use tokio::sync::watch;

/// A web inbox that names a mailbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatInbox {
    pub(crate) tenant: TenantId,
    pub(crate) account: AccountId,
    pub(crate) face: Face,
    pub(crate) mailbox: String,
    pub(crate) delay: Duration,
    pub(crate) per_day: u32,
    pub(crate) hides_agents: bool,
    pub(crate) sends_transcripts: bool,
}

impl ChatInbox {
    /// Replies go out through `mailbox` once they have been unseen for `delay`, in at most `per_day` e-mails.
    pub fn new(tenant: TenantId, account: AccountId, face: Face, mailbox: String, delay: Duration, per_day: u32) -> Self {
        Self { tenant, account, face, mailbox, delay, per_day, hides_agents: false, sends_transcripts: false }
    }

    /// The same inbox with its brand's choices.
    #[must_use]
    pub fn with_brand(self, brand: &Brand) -> Self {
        Self { hides_agents: brand.hides_agents, sends_transcripts: brand.transcript_mailbox.is_some(), ..self }
    }
}

/// Tells the leader where agents have replied.
pub trait ReplyFeed: Send + Sync + 'static {
    /// The next conversations with a reply, at most 256, and the position after them; none if it cannot tell just now. It may name
    /// some twice, and some of other accounts. `position` is one that it gave earlier, on any node, or empty.
    fn read(
        &self,
        tenant: TenantId,
        accounts: Vec<AccountId>,
        position: String,
    ) -> BoxFuture<Option<(Vec<ConversationId>, String)>>;

    /// The account and the customer of a conversation that the router still knows.
    fn owner(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<(AccountId, CustomerId)>>;
}

/// The inboxes that name a mailbox, by tenant. Clones share them, and do not keep the node alive.
#[derive(Clone, Default)]
pub struct ChatInboxes(watch::Sender<HashMap<TenantId, Vec<ChatInbox>>>);

impl ChatInboxes {
    /// Replaces those of one tenant.
    pub fn set(&self, tenant: TenantId, inboxes: Vec<ChatInbox>) {
        self.0.send_if_modified(|all| {
            let is_changed = all.remove(&tenant).unwrap_or_default() != inboxes;
            all.extend((!inboxes.is_empty()).then_some((tenant, inboxes)));
            is_changed
        });
    }

    /// Those that name a mailbox.
    pub(crate) fn of(&self, tenant: TenantId, mailbox: &str) -> Vec<ChatInbox> {
        self.0.borrow().get(&tenant).into_iter().flatten().filter(|inbox| inbox.mailbox == mailbox).cloned().collect()
    }

    /// Waits until an inbox names this mailbox.
    pub(crate) async fn named(&self, tenant: TenantId, mailbox: &str) {
        let mut changes = self.0.subscribe();
        while self.of(tenant, mailbox).is_empty() && changes.changed().await.is_ok() {}
    }
}

/// What the channel needs for chats.
#[derive(Clone, Default)]
pub(crate) struct Chats {
    pub inboxes: ChatInboxes,
    pub feed: Option<Arc<dyn ReplyFeed>>,
}

/// A chat whose visitor has given an address.
pub(crate) struct Chat<'a> {
    pub inbox: &'a ChatInbox,
    pub grant: CustomerGrant,
    pub items: Vec<TranscriptItem>,
    /// Each with its own item's number.
    pub notes: Vec<(u32, ChatNote)>,
    pub is_chinese: bool,
    host: &'a Host,
}

impl<'a> Chat<'a> {
    /// None for a conversation of another kind or inbox, and for an erased one.
    pub(crate) async fn read(
        host: &'a Host,
        inboxes: &'a [ChatInbox],
        conversation: ConversationId,
    ) -> Result<Option<Self>, PortError> {
        let Some(tenant) = inboxes.first().map(|inbox| inbox.tenant) else { return Ok(None) };
        host.ports.ingress.catch_up(tenant).await?;
        let items = host.transcript(tenant, conversation, 0).await?;
        let notes: Vec<_> = items.iter().filter_map(|item| Some((item.n, ChatNote::read(item)?))).collect();
        let newest = notes.iter().rev().find_map(|(_, note)| match note {
            ChatNote::Reachable { account, customer, language } => {
                Some((inboxes.iter().find(|inbox| inbox.account.0 == *account)?, CustomerId(*customer), language.clone()))
            }
            _ => None,
        });
        let Some((inbox, customer, language)) = newest else { return Ok(None) };
        let writes_chinese = || {
            let mut written = items.iter().filter(|item| item.item == Item::FromCustomer);
            written.any(|item| String::from_utf8_lossy(&item.body).chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c)))
        };
        let is_chinese = language.map_or_else(writes_chinese, |language| language == "zh");
        let grant = CustomerGrant { tenant, account: inbox.account, conversation, customer };
        Ok(Some(Self { inbox, grant, items, notes, is_chinese, host }))
    }

    /// The chat of a visitor who is present, with or without an address. Its notes are not read.
    pub(crate) async fn of_visitor(
        host: &'a Host,
        inbox: &'a ChatInbox,
        grant: CustomerGrant,
        is_chinese: bool,
    ) -> Result<Self, PortError> {
        host.ports.ingress.catch_up(grant.tenant).await?;
        let items = host.transcript(grant.tenant, grant.conversation, 0).await?;
        Ok(Self { inbox, grant, items, notes: Vec::new(), is_chinese, host })
    }

    /// What the visitor knows an agent as.
    pub(crate) async fn agent_name(&self, seat: SeatId) -> String {
        let own = if self.inbox.hides_agents { None } else { self.host.seats.catalogue(self.grant.tenant, seat).await };
        let name = own.as_ref().and_then(|own| display_name(&own.agent));
        one_line(name.unwrap_or(if self.is_chinese { "客服" } else { "Agent" }), 200)
    }

    pub(crate) async fn note(&self, note: ChatNote) -> Result<(), PortError> {
        note.log(&*self.host.ports.ingress, &self.grant, &[]).await
    }

    /// The visitor's address now, in lower case. One that was typed before a sign-in does not count.
    pub(crate) fn address(&self) -> Option<String> {
        let is_about_visitor =
            |item: &&TranscriptItem| matches!(item.item, Item::Annotated { kind: Annotation::Profile | Annotation::SignIn });
        let item =
            self.items.iter().rfind(is_about_visitor).filter(|item| item.item == Item::Annotated { kind: Annotation::Profile })?;
        Some(Profile::read(std::str::from_utf8(&item.body).ok()?).email.to_lowercase()).filter(|address| !address.is_empty())
    }

    /// What people have written to the visitor, each with its author. An AI agent could be made to write anything to a stranger.
    pub(crate) fn replies(&self) -> impl DoubleEndedIterator<Item = (SeatId, &TranscriptItem)> {
        self.items.iter().filter_map(|item| match item.item {
            Item::FromSeat { seat } | Item::FileFromSeat { seat } if !self.host.was_ai(self.grant.tenant, seat, item.at) => {
                (!item.body.is_empty() && !item.is_erased()).then_some((seat, item))
            }
            _ => None,
        })
    }

    /// The replies that are neither seen nor dealt with, and were written after the visitor first gave an address.
    pub(crate) fn unsent(&self) -> Vec<(SeatId, &TranscriptItem)> {
        let first = self.notes.iter().find(|(_, note)| matches!(note, ChatNote::Reachable { .. })).map_or(0, |(at, _)| *at);
        let earlier = || self.items.iter().filter(|item| item.n < first);
        let has_address = |item: &&TranscriptItem| {
            item.item == Item::Annotated { kind: Annotation::Profile }
                && !Profile::read(&String::from_utf8_lossy(&item.body)).email.is_empty()
        };
        // An address from before the inbox had a mailbox. Nothing recorded what was seen then, so the visitor's last message does.
        let first = earlier().find(has_address).map_or(first, |given| {
            earlier().filter(|item| item.item == Item::FromCustomer).map(|item| item.n).fold(given.n, u32::max)
        });
        let settled = self.notes.iter().filter_map(|(_, note)| match note {
            ChatNote::Seen { n } | ChatNote::Sent { n, .. } | ChatNote::NotSent { n, .. } => Some(*n),
            _ => None,
        });
        let after = settled.fold(first, u32::max);
        self.replies().filter(|(_, item)| item.n > after).collect()
    }

    pub(crate) fn has_seen(&self, reply: u32) -> bool {
        self.notes.iter().any(|(_, note)| matches!(note, ChatNote::Seen { n } if *n >= reply))
    }

    /// Whether an agent has replied since the last contact ended, which only a ticket can do.
    pub(crate) fn has_reply_after_end(&self) -> bool {
        let last_reply = self.replies().next_back().map_or(0, |(_, reply)| reply.n);
        let last_change = self.items.iter().rfind(|item| matches!(item.item, Item::Began { .. } | Item::Ended { .. }));
        last_change.is_some_and(|last| matches!(last.item, Item::Ended { .. }) && last.n < last_reply)
    }

    pub(crate) fn is_open(&self) -> bool {
        is_open(&self.items)
    }

    /// The queue in which it last waited.
    pub(crate) fn queue(&self) -> QueueName {
        let queue = |item: &TranscriptItem| if let Item::Queued { queue } = item.item { Some(queue) } else { None };
        self.items.iter().rev().find_map(queue).unwrap_or(QueueName::NONE)
    }
}

/// Whether a transcript ends in an open contact.
pub(crate) fn is_open(items: &[TranscriptItem]) -> bool {
    let last = items.iter().rfind(|item| matches!(item.item, Item::Began { .. } | Item::Ended { .. }));
    last.is_some_and(|item| matches!(item.item, Item::Began { .. }))
}
