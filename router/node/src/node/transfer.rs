//! What a node adds to a move between shards: room for the tenant, policy texts, webhooks' cursors, earlier events, and the removal of files.

use super::tenants::can_reserve;
use super::{Cells, CreateTenantError, NodeHandle};
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::cell::TENANTS_MAX;
use tidegate_cluster::{PlacementError, Residence, Texts};
use tidegate_model::limits::Limits;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{CellId, TenantId};
use tidegate_store::events::{Cursor, EventNo, Gap, Page};
use tokio::time::{Instant, sleep, timeout};

/// How long a majority may take to record a home.
const RECORD_WITHIN: Duration = Duration::from_secs(5);
/// How long another shard is asked for earlier events before they count as a gap, and the pause between two attempts.
const EVENTS_WITHIN: Duration = Duration::from_secs(10);
const EVENTS_AGAIN: Duration = Duration::from_millis(200);

/// Calls [`former_events`] in the shard of a cell, which is numbered over all shards.
pub type ReadOtherShard = Arc<dyn Fn(CellId, TenantId, EventNo, EventNo) -> BoxFuture<Option<(EventNo, Page)>> + Send + Sync>;

/// Tells all cells how to read the events that a tenant had in another shard. The first one given stays.
pub fn read_other_shards_with(cells: &Cells, read: &ReadOtherShard) {
    cells.all().iter().for_each(|part| drop(part.inner.other_shards.set(Arc::clone(read))));
}

/// The next events of a tenant that left this cell at `until`, and the number that they reach.
pub async fn former_events(node: &NodeHandle, tenant: TenantId, after: EventNo, until: EventNo) -> Option<(EventNo, Page)> {
    let (cursor, page) = node.former_page(Cursor::after(after), tenant, until).await.ok()?;
    // A node that is behind must not pass for the end.
    (cursor.position() > after || page.gap.is_some()).then_some((cursor.position(), page))
}

impl NodeHandle {
    /// A page of the events that a tenant had in another shard after so many moves, in that cell's own counting.
    pub(super) async fn page_of_other_shard(&self, tenant: TenantId, moves: usize, from: Cursor, until: EventNo) -> (Cursor, Page) {
        let (after, deadline) = (from.position(), Instant::now() + EVENTS_WITHIN);
        if after >= until {
            return (from, Page::default());
        }
        let cell = self.cluster().and_then(|cluster| Residence::new(cluster, tenant).cell_after(moves));
        while let Some((read, cell)) = self.inner.other_shards.get().zip(cell).filter(|_| Instant::now() < deadline) {
            if let Some((reached, page)) = read(cell, tenant, after, until).await {
                return (Cursor::after(reached), Page { more: true, ..page });
            }
            sleep(EVENTS_AGAIN).await;
        }
        (Cursor::after(until), Page { events: Vec::new(), gap: Some(Gap { from: after, oldest: until }), more: true })
    }
}

/// Records the home of a tenant that comes from another shard, and returns it: `wanted`, unless the tenant already has one here.
///
/// # Errors
/// There is no room, or no majority.
pub async fn reserve_home(cells: &Cells, tenant: TenantId, wanted: CellId, limits: &Limits) -> Result<CellId, CreateTenantError> {
    let no_leader = || CreateTenantError::Port(PortError::AskAgain { leader: None });
    let first = cells.first().cluster().ok_or_else(no_leader)?;
    first.catch_up_all().await.map_err(CreateTenantError::Port)?;
    if !can_reserve(limits) {
        return Err(CreateTenantError::NoMemory);
    }
    let record = |cell: CellId| async move {
        let node = cells.get(cell).ok_or(CreateTenantError::Taken)?;
        if node.cell().known_tenants().len() >= TENANTS_MAX {
            return Err(CreateTenantError::TooMany);
        }
        let recorded = timeout(RECORD_WITHIN, node.cluster().ok_or_else(no_leader)?.record_home(tenant)).await;
        recorded.map_err(|_| no_leader())?.map(|()| cell).map_err(CreateTenantError::Placement)
    };
    match record(first.atlas().home(tenant).unwrap_or(wanted)).await {
        Err(CreateTenantError::Placement(PlacementError::Tenant { lives, .. })) => record(lives).await,
        recorded => recorded,
    }
}

/// Stores the text of a policy on this node and on a majority.
pub async fn keep_policy_text(node: &NodeHandle, text: String) -> bool {
    if let Some(cluster) = node.cluster() {
        cluster.spread_text(&text).await;
    }
    let weak = node.downgrade();
    node.inner.runtime.spawn_blocking(move || Texts::keep(&weak, &text)).await.unwrap_or(false)
}

/// Saves the cursors of a tenant's webhooks, so that the other shard repeats few deliveries.
pub async fn save_webhooks(home: &NodeHandle, tenant: TenantId) {
    if let Some(webhooks) = home.webhooks() {
        let _or_they_are_repeated = crate::webhook::save_tenant(&webhooks, tenant).await;
    }
}

/// Removes this node's files and transcript index of tenants that are in other shards. Blocking.
///
/// # Errors
/// A disk's.
pub fn remove_departed(cells: &Cells, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
    cells.all().iter().try_for_each(|node| {
        node.cell().transcripts().remove_tenants(|tenant| tenants.contains(&tenant));
        node.live().tallies().forget(|tenant| tenants.contains(&tenant));
        node.inner.remove_files.get().map_or(Ok(()), |remove| remove(tenants))
    })
}
