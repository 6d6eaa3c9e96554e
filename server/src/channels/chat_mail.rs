//! Connects web inboxes to the mailboxes that send their unseen replies, and feeds those from the node's events.

use super::web::Web;
use super::{Accounts, Registry};
use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_email::{ChatInbox, ChatInboxes, Email, ReplyFeed, with_chats};
use tidegate_model::port::BoxFuture;
use tidegate_model::{AccountId, ConversationId, CustomerId, Seq, TenantId};
use tidegate_router::events::{Cursor, EventNo, Fact};
use tidegate_router::node::Cells;

/// Log entries that are read again when there is no position in this cell.
const AGAIN_ENTRIES: u64 = 10_000;
const PAGE_EVENTS: usize = 256;
const PAGE_BYTES: usize = 256 << 10;

/// The registry, with an e-mail channel that knows these inboxes, and what tells it of later ones.
pub(crate) fn connect(registry: Registry, accounts: &Accounts, cells: &Cells) -> (Registry, ChatInboxes) {
    let inboxes = ChatInboxes::default();
    let mut tenants = BTreeMap::<_, Vec<_>>::new();
    linked(accounts).for_each(|(tenant, inbox)| tenants.entry(tenant).or_default().push(inbox));
    tenants.into_iter().for_each(|(tenant, own)| inboxes.set(tenant, own));
    // A program may have put a channel of its own in this section.
    let is_built_in = registry.0.iter().any(|kind| (&**kind as &dyn Any).is::<Email>());
    let email = with_chats(inboxes.clone(), Arc::new(Replies(cells.clone())));
    (if is_built_in { registry.with(email) } else { registry }, inboxes)
}

/// Tells the e-mail channel which of a tenant's inboxes name a mailbox now.
pub(crate) fn link(inboxes: &ChatInboxes, tenant: TenantId, accounts: &Accounts) {
    inboxes.set(tenant, linked(accounts).map(|(_, inbox)| inbox).collect());
}

/// The inboxes that name a mailbox.
fn linked(accounts: &Accounts) -> impl Iterator<Item = (TenantId, ChatInbox)> {
    accounts.of::<Web>().into_iter().filter_map(|(id, inbox)| {
        let email = inbox.email?;
        let delay = Duration::from_secs(email.delay_s.into());
        Some((
            id.tenant,
            ChatInbox::new(id.tenant, id.account, inbox.face, email.mailbox, delay, email.per_day).with_brand(&inbox.brand),
        ))
    })
}

struct Replies(Cells);

impl ReplyFeed for Replies {
    fn read(
        &self,
        tenant: TenantId,
        accounts: Vec<AccountId>,
        position: String,
    ) -> BoxFuture<Option<(Vec<ConversationId>, String)>> {
        let node = self.0.of(tenant).clone();
        Box::pin(async move {
            let events = node.events()?.clone();
            // Each cell numbers its own events.
            let cell = format!("{} ", node.cluster().map_or(0, |cluster| cluster.cell().0));
            let newest = events.newest();
            let known = position.strip_prefix(&cell).and_then(|no| no.parse::<EventNo>().ok()).filter(|no| no.seq <= newest.seq);
            if known.is_some_and(|no| no >= newest) {
                return Some((Vec::new(), position));
            }
            let from = known.unwrap_or_else(|| EventNo::after_entry(Seq(newest.seq.0.saturating_sub(AGAIN_ENTRIES))));
            let mut cursor = Cursor::after(from.max(events.floor()));
            let read = move || events.read(&mut cursor, tenant, PAGE_EVENTS, PAGE_BYTES).map(|page| (page, cursor.position()));
            let read = tokio::task::spawn_blocking(read).await.ok()?;
            let (page, next) =
                read.inspect_err(|error| tracing::error!(%error, "events cannot be read, so chats' e-mails wait")).ok()?;
            let replied = page.events.iter().filter(|event| matches!(event.fact, Fact::MessageFromAgent { .. }));
            let mut conversations: Vec<_> = replied.filter_map(|event| event.fact.conversation()).collect();
            if !conversations.is_empty() {
                let own = node.query(tenant, move |machine| {
                    conversations.retain(|id| machine.conversation(*id).is_none_or(|view| accounts.contains(&view.account)));
                    conversations
                });
                conversations = own.await.ok()?;
            }
            Some((conversations, format!("{cell}{next}")))
        })
    }

    fn owner(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<(AccountId, CustomerId)>> {
        let node = self.0.of(tenant).clone();
        Box::pin(async move {
            let found =
                node.query(tenant, move |machine| machine.conversation(conversation).map(|view| (view.account, view.customer)));
            found.await.ok()?
        })
    }
}
