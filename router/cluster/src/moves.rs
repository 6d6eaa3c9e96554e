//! A tenant moves from one cell to another while both serve: by entries of their two logs, and nothing beside them.
//!
//! ```text
//! whoever was asked      Export, in the one ── from here on the move cannot be taken back, and needs nobody in particular
//! who leads the next     sees that in his own replica ── Import, …, Arrive, in the next
//! every node             has told both ── its atlas is redrawn
//! who leads the one      sees the arrival in his own replica ── Release
//! ```
//!
//! Each looks at what is and does what is missing, so a move is finished by whoever leads after any death. Only the machine's state is
//! copied: texts stay in the log that took them, keys and files at the tenant's home. A move to another shard has the same
//! entries, but the server drives it and copies more (`transfer`).

use super::routing_table::{self, Atlas, changes_shard};
use super::{Cluster, place_of};
use futures_util::future::{join_all, select_all};
use futures_util::{StreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::cell::{CellHandle, OLDEST_SERVED_VERSION, Stay};
use tidegate_core::tenant::MOVES_MAX;
use tidegate_core::{Abode, Tenant};
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_model::{CellId, ShardId, TenantId};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Bytes of a snapshot in one entry, and such entries under way: the cell's other tenants take turns with them.
const PART_BYTES: usize = 256 << 10;
const PARTS_AT_ONCE: usize = 4;
/// Between two looks while a move is not over.
const AGAIN: Duration = Duration::from_millis(20);
/// How long whoever asks for a move waits for its end.
const PATIENCE: Duration = Duration::from_secs(20);

/// Why a tenant has not moved, or not yet.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MoveError {
    /// No such cell.
    #[error("this node has cells 1 to {cells}")]
    NoCell {
        /// So many there are.
        cells: usize,
    },
    /// No such tenant.
    #[error("no cell of this node has this tenant")]
    NoTenant,
    /// Its route is as long as one can be.
    #[error("the tenant has reached the limit of {MOVES_MAX} moves: move its cell's leader or the other tenants instead")]
    TooOften,
    /// Somebody else was first.
    #[error("the tenant was moved to another cell at the same time: check where it is and try again")]
    Crossed,
    /// Nobody leads, or the tenant has had work waiting all the time.
    #[error("the move has not finished: if it has begun, it completes once both cells have a leader; try again")]
    NotOver,
}

/// What a node's replicas know of the tenants that have ever been exported.
fn survey(all: &[Cluster]) -> BTreeMap<TenantId, BTreeMap<CellId, Stay>> {
    let mut found = BTreeMap::<_, BTreeMap<_, _>>::new();
    for cluster in all {
        for (tenant, stay) in cluster.inner.cell.get().map(CellHandle::stays).unwrap_or_default() {
            found.entry(tenant).or_default().insert(cluster.cell(), stay);
        }
    }
    found
}

/// Resolves when a tenant comes or goes in any cell after this call: false when one of them has ended.
fn next_move(all: &[Cluster]) -> impl Future<Output = bool> + use<> {
    let next = select_all(all.iter().filter_map(|cluster| cluster.inner.cell.get()).map(|cell| Box::pin(cell.next_move())));
    async move { next.await.0 }
}

fn cell_of(all: &[Cluster], cell: CellId) -> Option<&CellHandle> {
    all.get(place_of(cell)?)?.inner.cell.get()
}

/// Draws the atlas as the cells stand, which all run; and from then on follows them, and does this node's part of every move.
pub async fn look_after_moves(all: Vec<Cluster>) {
    let Some(first) = all.first().cloned() else { return };
    let mut next = next_move(&all);
    redraw(&all, first.atlas()).await;
    first.atlas().set_drawn();
    first.inner.runtime.spawn(keep_moving(all.clone()));
    first.inner.runtime.clone().spawn(async move {
        while next.await {
            next = next_move(&all);
            redraw(&all, first.atlas()).await;
        }
    });
}

async fn redraw(all: &[Cluster], atlas: &Atlas) {
    // Read first: a tenant that arrives meanwhile is then among those that have moved.
    let others = all.iter().skip(1).filter_map(|cluster| Some((cluster.cell(), cluster.inner.cell.get()?.tenants())));
    let (residents, moved) = (others.collect::<Vec<_>>(), survey(all));
    for (cell, tenants) in residents {
        let left_out = tenants.into_iter().filter(|tenant| atlas.home(*tenant).is_none() && !moved.contains_key(tenant));
        left_out.for_each(|tenant| atlas.set_home(tenant, cell));
    }
    for (tenant, stays) in moved {
        let Some(shard) = routing_table::shard_of(&stays) else { continue };
        atlas.set_shard(shard);
        let route = routing_table::route(&stays);
        // A replica that is given another one's state goes back for a while, and the atlas does not.
        if route.len() <= atlas.place(tenant).map_or(0, |(_, moves)| moves) {
            continue;
        }
        let legs = atlas.legs_of(&route);
        if legs.iter().all(|leg| leg.cell.is_none()) {
            continue;
        }
        for (cell, leg) in legs.iter().filter_map(|leg| Some((cell_of(all, leg.cell)?, leg))) {
            cell.told_up_to(leg.until.unwrap_or(leg.after)).await;
        }
        // What was said before the tenant last came from another shard is read from the history.
        let visited: BTreeSet<CellId> = legs.iter().rev().map(|leg| leg.cell).take_while(|cell| !cell.is_none()).collect();
        for cell in legs.iter().map(|leg| leg.cell).collect::<BTreeSet<_>>() {
            let others = visited.iter().filter(|other| visited.contains(&cell) && **other != cell);
            let others = others.filter_map(|other| Some(Arc::downgrade(&cell_of(all, *other)?.transcripts()))).collect();
            if let Some(cell) = cell_of(all, cell) {
                cell.transcripts().share_with(tenant, others);
            }
        }
        tracing::info!(%tenant, cell = route.last().map(|last| last.to.0), moves = route.len(), "a tenant has moved to another cell");
        atlas.draw(tenant, route);
    }
}

async fn keep_moving(all: Vec<Cluster>) {
    loop {
        let (next, known) = (next_move(&all), survey(&all));
        let mut open = Vec::new();
        for (tenant, stays) in &known {
            let exported =
                stays.values().filter(|stay| stay.abode == Abode::Exported && !stay.moves.last().is_some_and(changes_shard));
            open.extend(exported.map(|stay| carry_on(&all, *tenant, stay, stays)));
        }
        let is_over = open.is_empty();
        join_all(open).await;
        // Who leads may change without any word of a move.
        let goes_on = if is_over { next.await } else { timeout(AGAIN, next).await.unwrap_or(true) };
        if !goes_on {
            return;
        }
    }
}

/// The next step of a tenant that stands exported, if it is this node's. One that fails is found missing at the next look.
async fn carry_on(all: &[Cluster], tenant: TenantId, exported: &Stay, stays: &BTreeMap<CellId, Stay>) -> Option<()> {
    let (made, number) = (exported.moves.last()?, exported.moves.len());
    let [from, to] = [made.from, made.to].map(|cell| ShardId::of_cell(cell).1);
    let has_come = stays.get(&to).is_some_and(|there| there.moves.len() >= number);
    let (from, to, number) = (cell_of(all, from)?, cell_of(all, to)?, u32::try_from(number).ok()?);
    if has_come {
        return from.submit(tenant, &Input::Move(MoveAct::Release { number })).await.ok().map(drop);
    }
    if !super::peers::leads(to) {
        return None;
    }
    import(to, tenant, number, &exported_state(from, tenant, number).await?).await
}

/// The snapshot of a tenant that stands exported by this move.
pub(super) async fn exported_state(from: &CellHandle, tenant: TenantId, number: u32) -> Option<Vec<u8>> {
    // A state that is not the others' would become everybody's.
    if from.odd_one_out().is_some() || from.why_void().is_some() {
        return None;
    }
    let export = move |machine: &Tenant| {
        (machine.abode() == Abode::Exported && machine.moves().len() == number as usize).then(|| {
            let mut bytes = Vec::new();
            machine.snapshot(&mut bytes);
            bytes
        })
    };
    from.query(tenant, export).await.ok()?
}

/// Logs a tenant's snapshot and its arrival, in a cell that this node leads. Nothing if the lead changes meanwhile.
pub(super) async fn import(to: &CellHandle, tenant: TenantId, number: u32, bytes: &[u8]) -> Option<()> {
    let (began, term) = (Instant::now(), to.term());
    let submit = |act| to.submit(tenant, &Input::Move(act));
    let part = |offset: usize| {
        submit(MoveAct::Import { number, offset: offset as u64, part: &bytes[offset..bytes.len().min(offset + PART_BYTES)] })
    };
    let mut parts = stream::iter((0..bytes.len()).step_by(PART_BYTES)).map(part).buffered(PARTS_AT_ONCE);
    while let Some(taken) = parts.next().await {
        taken.ok().filter(|outcome| matches!(outcome, Outcome::Done { .. }) && to.term() == term)?;
    }
    if let Outcome::Refused(why) = submit(MoveAct::Arrive { number }).await.ok()? {
        tracing::error!(%tenant, ?why, "a tenant's state could not be imported; will retry");
        return None;
    }
    tracing::info!(%tenant, bytes = bytes.len(), took = ?began.elapsed(), "a tenant was imported");
    // It may come from an old backup, or have left its cell before an upgrade. After a failure the leader's next look raises it.
    if to.query(tenant, Tenant::version).await.is_ok_and(|version| version < OLDEST_SERVED_VERSION) {
        let _raised = to.submit(tenant, &Input::Admin(Admin::Version(OLDEST_SERVED_VERSION))).await;
    }
    Some(())
}

impl Cluster {
    /// Which cell has each tenant.
    pub fn atlas(&self) -> &Arc<Atlas> {
        &self.inner.site.atlas
    }

    /// This node's part in another cell; in this one when there is no such.
    pub(super) fn beside(&self, cell: Option<CellId>) -> Self {
        cell.filter(|cell| *cell != self.cell()).and_then(|cell| self.inner.site.cell(cell)).unwrap_or_else(|| self.clone())
    }

    /// The cell that has a tenant's keys and files.
    pub fn home(&self, tenant: TenantId) -> Self {
        self.beside(self.atlas().home(tenant))
    }

    /// The cell that decides for a tenant.
    pub(super) fn place(&self, tenant: TenantId) -> Self {
        self.beside(self.atlas().place(tenant).map(|(cell, _)| cell))
    }

    /// Whether this cell decides for a tenant, and this node has all that came before. O(1).
    pub(super) fn has(&self, tenant: TenantId) -> bool {
        let moves = self.atlas().place(tenant).map_or(0, |(_, moves)| moves);
        self.inner.cell.get().is_none_or(|cell| cell.has_after(tenant, moves))
    }

    /// Whether a tenant was exported to another shard, as far as this node has applied. Whatever is written for it then is not copied.
    pub(super) fn is_exported(&self, tenant: TenantId) -> bool {
        let place = self.place(tenant);
        !place.has(tenant) && place.export_of(tenant).is_some()
    }

    /// What this cell knows of a tenant that it has exported to another shard.
    pub(super) fn export_of(&self, tenant: TenantId) -> Option<Stay> {
        let (_, stay) = self.inner.cell.get()?.stays().into_iter().find(|(of, _)| *of == tenant)?;
        stay.moves.last().is_some_and(|last| last.came.is_none() && changes_shard(last)).then_some(stay)
    }

    /// Has another cell decide for a tenant, with all that is open; returns once this node sends its inputs there, with how often it has
    /// moved. They wait meanwhile, as for an election, for as long as its state takes through the log. Nothing is done when it is there already.
    ///
    /// # Errors
    /// [`MoveError`], by cause.
    pub async fn move_tenant(&self, tenant: TenantId, to: CellId) -> Result<usize, MoveError> {
        match self.move_once(tenant, to).await {
            // The other move may have been over before this one was asked for, and this node had not seen it. Now it has.
            Err(MoveError::Crossed) => self.move_once(tenant, to).await,
            moved => moved,
        }
    }

    /// From where this node takes the tenant to be. When another move was first, returns once this node has seen that one.
    async fn move_once(&self, tenant: TenantId, to: CellId) -> Result<usize, MoveError> {
        self.inner.site.cell(to).ok_or(MoveError::NoCell { cells: self.inner.site.lookouts.len() })?;
        let (until, mut redrawn) = (Instant::now() + PATIENCE, self.atlas().watch());
        // A tenant that no configuration names was created in cell 1.
        let created = || self.inner.site.cell(CellId(1))?.inner.cell.get()?.knows(tenant).then_some((CellId(1), 0));
        let (from, before) = self.atlas().place(tenant).or_else(created).ok_or(MoveError::NoTenant)?;
        if self.atlas().has_left(tenant) {
            return Err(MoveError::NoTenant);
        }
        if self.atlas().is_moving(tenant) {
            return Err(MoveError::Crossed);
        }
        if from == to {
            return Ok(before);
        }
        if before >= MOVES_MAX {
            return Err(MoveError::TooOften);
        }
        let left = self.beside(Some(from));
        let [from, to] = [from, to].map(|cell| self.atlas().shard().global_cell(cell));
        let export = Input::Move(MoveAct::Export { number: before as u32 + 1, from, to });
        let cell = left.inner.cell.get().ok_or(MoveError::NotOver)?;
        if cell.query(tenant, |_| ()).await == Err(PortError::Unknown) {
            return Err(MoveError::NoTenant);
        }
        let moved = async {
            let outcome = loop {
                match left.submit(tenant, &export).await {
                    Ok(Outcome::Done { .. } | Outcome::Duplicate { .. }) => break Ok(before + 1),
                    Ok(Outcome::Conflict) => break Err(MoveError::Crossed),
                    // Between two pieces of waiting work there is a moment for it.
                    _ => sleep(AGAIN).await,
                }
            };
            let has_moved = |(): &()| self.atlas().place(tenant).is_some_and(|(_, moves)| moves > before);
            redrawn.wait_for(has_moved).await.map_or(Err(MoveError::NotOver), |_| outcome)
        };
        timeout_at(until, moved).await.unwrap_or(Err(MoveError::NotOver))
    }
}
