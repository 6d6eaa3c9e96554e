//! Carries out the steps that are this node's, for one tenant, until its shard has nothing more to do.

use super::Moves;
use super::copy::{Copier, Source};
use super::messages::{Question, Read};
use super::source::moves_along;
use super::steps::{self, Seen, Step};
use crate::shards::{Change, Entry};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{ShardId, TenantId};
use tidegate_router::cluster::{Export, Listing, Residence, Transfer};
use tidegate_router::node::NodeHandle;
use tokio::time::{Instant, sleep};

/// The pause while it is another node's turn, and the shortest and the longest after a failure.
const LOOK: Duration = Duration::from_millis(20);
const RETRY: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(1));
const WARN_EVERY: Duration = Duration::from_secs(10);
/// Passes are repeated until one is this quick, since the next one is part of the pause; but only so often.
const QUICK_PASS: Duration = Duration::from_millis(200);
const PASSES_MAX: usize = 5;

/// What a leader remembers, for one term and one half of a move.
struct Work {
    /// The move's number, and whether it is being cleaned up.
    half: (u32, bool),
    transfer: Transfer,
    done: Option<Step>,
    copier: Copier,
    export: Option<(Source, Export)>,
    paused: Option<Instant>,
}

/// One step's surroundings.
struct Turn<'a> {
    moves: &'a Arc<Moves>,
    tenant: TenantId,
    entry: &'a Entry,
    home: &'a NodeHandle,
}

pub(super) async fn run(moves: Arc<Moves>, tenant: TenantId) {
    let (mut work, mut pause, mut warned) = (None::<Work>, RETRY.0, Instant::now());
    loop {
        let entry = moves.shards.locate(tenant);
        let Some(cell) = steps::home(moves.own, &entry) else { return };
        let Some(home) = moves.cells.get(cell) else {
            tracing::error!(tenant = tenant.0, cell = cell.0, "a move names a cell that this shard does not have; cancel it");
            sleep(WARN_EVERY).await;
            continue;
        };
        let half = (entry.move_number, entry.leftover.is_some());
        work = work.filter(|work| work.half == half && work.transfer.is_current()).or_else(|| {
            let transfer = Transfer::new(home.cluster()?, tenant)?;
            Some(Work { half, transfer, done: None, copier: Copier::default(), export: None, paused: None })
        });
        let residence = moves.residence(tenant);
        let seen = Seen {
            leads_home: work.is_some(),
            has_arrived: home.cell().tenants().contains(&tenant),
            is_resident: moves.has_tenant(tenant),
            leads_export: residence.export().map(|_| residence.is_led_here()),
            done: work.as_ref().and_then(|work| work.done),
        };
        let Some(step) = steps::next(moves.own, &entry, seen) else {
            sleep(LOOK).await;
            continue;
        };
        let turn = Turn { moves: &moves, tenant, entry: &entry, home };
        let is_done = match &mut work {
            Some(work) if step != Step::Release => turn.carry_out(step, work).await.is_some(),
            _ => turn.release().await.is_some(),
        };
        if let Some(work) = &mut work {
            work.done = is_done.then_some(step);
        }
        if is_done {
            tracing::info!(tenant = tenant.0, number = entry.move_number, ?step, "a step of a move between shards is done");
            if step != Step::Copy {
                (pause, warned) = (RETRY.0, Instant::now());
            }
            continue;
        }
        if warned.elapsed() > WARN_EVERY {
            warned = Instant::now();
            let needs = "it needs a leader in both shards and in shard 1, the history's database, and a moment without calls";
            tracing::warn!(tenant = tenant.0, ?step, "a move between shards is waiting: {needs}");
        }
        sleep(pause).await;
        pause = (pause * 2).min(RETRY.1);
    }
}

impl Turn<'_> {
    async fn source(&self) -> Option<Source> {
        let node = self.moves.ask(self.entry.shard, &Question::Leader(self.tenant)).await?;
        Some(Source { moves: Arc::clone(self.moves), node, tenant: self.tenant, move_number: self.entry.move_number })
    }

    async fn change(&self, change: Change) -> Option<()> {
        let changed = self.moves.shards.change(self.tenant, change).await;
        if changed.is_err() {
            self.moves.shards.refresh().await;
        }
        changed.ok().map(drop)
    }

    async fn carry_out(&self, step: Step, work: &mut Work) -> Option<()> {
        let (tenant, move_number) = (self.tenant, self.entry.move_number);
        match step {
            Step::Copy => {
                let source = self.source().await?;
                for _ in 0..PASSES_MAX {
                    let began = Instant::now();
                    work.copier.pass(&source, &work.transfer, self.home).await?;
                    if began.elapsed() < QUICK_PASS {
                        break;
                    }
                }
                (self.entry.is_committed || source.read::<bool>(Read::IsReady).await?).then_some(())
            }
            Step::Commit => {
                // The tenant could not be served here without it, and there is no way back.
                self.moves.has_own_history().await?.then_some(())?;
                self.change(Change::CommitMove { move_number }).await
            }
            Step::Export => {
                let source = self.source().await?;
                work.paused.get_or_insert_with(Instant::now);
                let export = source.read(Read::Export).await?;
                work.export = Some((source, export));
                Some(())
            }
            Step::CopyRest => {
                // From the node that has seen the export. If it leads no more, it refuses.
                let (source, export) = work.export.as_ref()?;
                let listed = |listing| source.copy_listed(&work.transfer, listing, *export);
                let rest = work.copier.pass(source, &work.transfer, self.home);
                let (rest, notes, webhooks) = tokio::join!(rest, listed(Listing::Notes), listed(Listing::Webhooks));
                rest.and(notes).and(webhooks)
            }
            Step::Import => {
                let (source, export) = work.export.as_ref()?;
                let state = source.state(*export).await?;
                work.transfer.is_current().then_some(())?;
                Residence::new(self.home.cluster()?, tenant).import(*export, &state).await
            }
            Step::Finish => {
                // Otherwise a node that is a moment behind would deny that the tenant exists.
                self.moves.tell_all(&Question::AwaitArrival(tenant)).await;
                let residence = self.moves.residence(tenant);
                let mut cells = (0..).map_while(|moves| residence.cell_after(moves)).map(ShardId::of_cell);
                // A tenant's home in a shard is the first cell that it had there.
                let (_, home) = cells.find(|(shard, _)| *shard == self.entry.shard).filter(|_| residence.is_served())?;
                self.change(Change::FinishMove { move_number, home }).await?;
                let pause = work.paused.map(|since| since.elapsed());
                tracing::info!(tenant = tenant.0, from = self.entry.shard.0, ?pause, "a tenant has moved to this shard");
                Some(())
            }
            Step::Release => self.release().await,
            Step::Remove => {
                // Another cell's replica may be behind, and the row may be old.
                self.moves.cluster.catch_up_all().await.ok().filter(|()| !self.moves.has_tenant(tenant))?;
                work.transfer.remove_copies(moves_along).await?;
                self.moves.records.clear(tenant, &[super::records::fence(tenant, move_number, &work.transfer)]).await.ok()
            }
            Step::End => self.change(Change::EndMove { move_number }).await,
        }
    }

    /// The exported state is the only one until it has arrived, so the row is not trusted for that.
    async fn release(&self) -> Option<()> {
        let residence = self.moves.residence(self.tenant);
        let export = residence.export()?;
        let finished: u32 = self.moves.ask(self.entry.shard, &Question::Moves(self.tenant)).await?;
        (finished >= export.number).then_some(())?;
        residence.release(export).await
    }
}
