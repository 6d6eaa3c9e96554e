//! All cells of a node behind one pair of ports: each tenant's inputs, reads and watchers go to the cell that decides for it.
//!
//! Cells share nothing that decides. Each has its own threads, live halves, events and keys, and a leader of its own; a [`NodeHandle`] is
//! the node's part in one. The first also has what belongs to no tenant, and answers for tenants that nobody knows. It refuses to know
//! which node leads.

use super::NodeHandle;
use super::watchers::Watchers;
use crate::actors::{DeskMemory, SeatKey};
use crate::admission::Admission;
use crate::node::{CreateTenantError, TenantConfig};
use futures_util::future::join_all;
use std::sync::Arc;
use tidegate_cell::cell::DrainError;
use tidegate_cluster::{Atlas, place_of};
use tidegate_model::hours::Closure;
use tidegate_model::ids::{AccountId, CellId, ConversationId, SeatId, TenantId};
use tidegate_model::input::{Inbound, SeatInput};
use tidegate_model::name::QueueName;
use tidegate_model::output::Outcome;
use tidegate_model::port::{
    BoxFuture, Catalogue, Egress, HistoryPage, Ingress, OfferContext, OtherConversation, PortError, Replies, SeatPort, SeatSink,
    SeatSnapshot, SeatStatus, Standing, TranscriptItem, Watch,
};
use tidegate_model::time::Millis;

/// See the module head. Cheap to clone.
#[derive(Clone)]
pub struct Cells {
    /// Cell 1 first; never empty.
    parts: Arc<[NodeHandle]>,
    watchers: Arc<Watchers>,
}

impl From<NodeHandle> for Cells {
    fn from(node: NodeHandle) -> Self {
        Self::new(vec![node])
    }
}

impl Cells {
    /// Connections follow their tenants when these move.
    pub(super) fn new(parts: Vec<NodeHandle>) -> Self {
        let are_several = parts.len() > 1;
        let watchers = Arc::new(Watchers::default());
        if are_several {
            let siblings: Arc<[_]> = parts.iter().map(NodeHandle::downgrade).collect();
            parts.iter().for_each(|part| drop(part.inner.siblings.set(Arc::clone(&siblings))));
            parts[0].inner.runtime.spawn(Arc::clone(&watchers).follow(parts[0].downgrade()));
        }
        Self { parts: parts.into(), watchers }
    }

    /// All of them, cell 1 first.
    pub fn all(&self) -> &[NodeHandle] {
        &self.parts
    }

    /// Cell 1.
    pub fn first(&self) -> &NodeHandle {
        &self.parts[0]
    }

    /// A cell by its number.
    pub fn get(&self, cell: CellId) -> Option<&NodeHandle> {
        self.parts.get(place_of(cell)?)
    }

    fn index(&self, tenant: TenantId, cell: impl FnOnce(&Atlas) -> Option<CellId>) -> usize {
        let Some(atlas) = self.first().atlas().filter(|_| self.parts.len() > 1) else { return 0 };
        let listed = cell(atlas).and_then(place_of).filter(|place| *place < self.parts.len());
        // The routing table learns of a new tenant a moment after its cell does.
        listed.or_else(|| self.parts.iter().position(|part| part.has_tenant(tenant))).unwrap_or(0)
    }

    /// Whether a tenant's deletion is in the log of any cell.
    pub fn is_deleted(&self, tenant: TenantId) -> bool {
        self.parts.iter().any(|part| part.cell().is_deleted(tenant))
    }

    /// Where the cell that decides for a tenant stands in [`Self::all`]. O(1).
    pub fn place_of(&self, tenant: TenantId) -> usize {
        self.index(tenant, |atlas| Some(atlas.place(tenant)?.0))
    }

    /// The same of the cell that created it: its keys, files and webhooks stay there when it moves. O(1).
    pub fn home_of(&self, tenant: TenantId) -> usize {
        self.index(tenant, |atlas| atlas.home(tenant))
    }

    /// The cell that decides for a tenant. O(1).
    pub fn of(&self, tenant: TenantId) -> &NodeHandle {
        &self.parts[self.place_of(tenant)]
    }

    /// Registers a desk that may have been told something by another node.
    pub fn watch_desk(&self, key: SeatKey, sink: Arc<dyn SeatSink>, memory: DeskMemory) -> Box<dyn Watch> {
        self.of(key.tenant).announce_desk(key.tenant, key.seat);
        self.watchers.watch(self.first(), key.tenant, move |live| live.watch_seat_on(key, Arc::clone(&sink), Arc::clone(&memory)))
    }

    /// Has `admission` decide about new customers in all cells. The first one given stays.
    pub fn admit_with(&self, admission: &Arc<Admission>) {
        self.parts.iter().for_each(|part| drop(part.inner.admission.set(Arc::clone(admission))));
        let parts: Vec<_> = self.parts.iter().map(NodeHandle::downgrade).collect();
        let round_trip = |part: &super::WeakNode| Some(part.upgrade()?.cluster()?.round_trip());
        admission.measure_network_with(move || parts.iter().filter_map(round_trip).max());
    }

    /// Whether the node takes inputs for all of them.
    pub fn is_ready(&self) -> bool {
        self.parts.iter().all(NodeHandle::is_ready)
    }

    /// As [`NodeHandle::begin_drain`], for all.
    pub fn begin_drain(&self) -> bool {
        self.parts.iter().filter(|part| part.begin_drain()).count() > 0
    }

    /// As [`NodeHandle::drain`], all at once.
    ///
    /// # Errors
    /// That of the first cell that has one; the others are drained all the same.
    pub async fn drain(&self) -> Result<(), DrainError> {
        self.begin_drain();
        join_all(self.parts.iter().map(NodeHandle::drain)).await.into_iter().try_for_each(|drained| drained.map(drop))
    }

    /// Whether a conversation has an open contact, so that admission control lets its customer pass.
    pub fn has_contact(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        self.of(tenant).live().has_contact(tenant, conversation)
    }

    /// Creates a tenant in the cell that a configuration names.
    pub async fn create_tenant_in(&self, cell: CellId, config: TenantConfig) -> Result<bool, CreateTenantError> {
        self.create_in(config, self.get(cell)).await
    }
}

/// Every method of a port, handed to the tenant's cell; behind them those that are written out.
macro_rules! by_tenant {
    ($port:ident { $($method:ident($($argument:ident: $kind:ty),*) $(-> $answer:ty)?;)+ } $own:item) => {
        // A method that the port gains must come here, also where it has a default.
        #[deny(clippy::missing_trait_methods)]
        impl $port for Cells {
            $(fn $method(&self, tenant: TenantId, $($argument: $kind),*) $(-> $answer)? {
                $port::$method(self.of(tenant), tenant, $($argument),*)
            })+

            $own
        }
    };
}

by_tenant!(Ingress {
    accept(inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>>;
    commit(inbound: Inbound<'_>) -> BoxFuture<Result<(), PortError>>;
    check_active() -> Result<(), PortError>;
    admit(account: AccountId, conversation: ConversationId) -> Result<(), Millis>;
    transcript(conversation: ConversationId, after: u32, max: usize) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>>;
    catch_up() -> BoxFuture<Result<(), PortError>>;
    conversations_of(customer: tidegate_model::CustomerId) -> BoxFuture<Result<Vec<ConversationId>, PortError>>;
    logic_version() -> BoxFuture<Result<u32, PortError>>;
    standing(conversation: ConversationId) -> Option<Standing>;
    closure(account: AccountId, queue: QueueName) -> BoxFuture<Result<Option<Closure>, PortError>>;
    is_blocked(conversation: ConversationId, customer: tidegate_model::CustomerId) -> bool;
    is_staffed(account: AccountId, queue: QueueName) -> BoxFuture<Result<bool, PortError>>;
    typing(conversation: ConversationId);
    introduce(conversation: ConversationId, name: &str);
    replies(conversation: ConversationId, replies: Replies);
}
    fn watch(&self, tenant: TenantId, conversation: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        self.watchers.watch(self.first(), tenant, move |live| live.watch(tenant, conversation, Arc::clone(&egress)))
    }
);

by_tenant!(SeatPort {
    command(input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>>;
    snapshot(seat: SeatId) -> BoxFuture<Result<SeatSnapshot, PortError>>;
    status(seat: SeatId) -> BoxFuture<Result<SeatStatus, PortError>>;
    is_assignee(seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>>;
    has_team_access(seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>>;
    may_read_past(seat: SeatId, conversation: ConversationId, at: Option<tidegate_model::Timestamp>)
        -> BoxFuture<Result<bool, PortError>>;
    list_versions(seat: SeatId) -> BoxFuture<Result<(u64, u64), PortError>>;
    clock() -> BoxFuture<Result<(tidegate_model::Timestamp, i64), PortError>>;
    context(conversation: ConversationId) -> BoxFuture<Option<OfferContext>>;
    history(seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<Vec<OtherConversation>, PortError>>;
    history_page(seat: SeatId, conversation: ConversationId, page: HistoryPage) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>>;
    catalogue(seat: SeatId) -> BoxFuture<Option<Catalogue>>;
    typing(seat: SeatId, conversation: ConversationId);
}
    fn watch(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch> {
        self.watch_desk(SeatKey { tenant, seat }, sink, DeskMemory::default())
    }
);
