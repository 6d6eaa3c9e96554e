//! An operator's requests: checks that a move can succeed, and marks it in the directory.

use super::messages::Question;
use super::source::Profile;
use super::{Moves, coming_to, is_under_way};
use crate::shards::{Change, ChangeError, Entry, State};
use std::sync::{Arc, Weak};
use tidegate_core::tenant::MOVES_MAX;
use tidegate_history::database_id;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{CellId, Millis, ShardId, TenantId};
use tidegate_router::cell::OLDEST_SERVED_VERSION;
use tidegate_router::http::moves::{MoveDelay, MovePhase, RebalancePlan, TenantMove, TenantMoves, TenantRestore};
use tidegate_router::node::{CreateTenantError, reserve_home};

const UNDER_WAY: &str = "an earlier move of the tenant has not ended; wait for it";

pub(super) struct Requests(pub(super) Weak<Moves>);

impl Requests {
    fn with<T, F>(&self, act: impl FnOnce(Arc<Moves>) -> F + Send + 'static) -> BoxFuture<Result<T, Problem>>
    where
        F: Future<Output = Result<T, Problem>> + Send + 'static,
        T: Send + 'static,
    {
        let moves = self.0.upgrade();
        Box::pin(async move {
            let moves = moves.ok_or_else(|| Problem::of("closed", "the node is draining"))?;
            if !moves.shards.layout().has_several_shards() {
                return Err(not_movable("the cluster has only one shard; add one with [[cluster.shard]]"));
            }
            moves.shards.refresh().await;
            act(moves).await
        })
    }
}

impl TenantMoves for Requests {
    fn begin(&self, tenant: TenantId, to: ShardId, cell: Option<CellId>) -> BoxFuture<Result<TenantMove, Problem>> {
        self.with(move |moves| async move { moves.begin(tenant, to, cell).await.map(|entry| shown(tenant, &entry)) })
    }

    fn status(&self, tenant: TenantId) -> BoxFuture<Result<TenantMove, Problem>> {
        self.with(move |moves| async move { moves.status(tenant).await })
    }

    fn cancel(&self, tenant: TenantId) -> BoxFuture<Result<TenantMove, Problem>> {
        self.with(move |moves| async move { moves.cancel(tenant).await.map(|entry| shown(tenant, &entry)) })
    }

    fn restore(&self, tenant: TenantId, message: Vec<u8>) -> BoxFuture<Result<TenantRestore, Problem>> {
        self.with(move |moves| async move { moves.pass_on_restore(tenant, &message).await })
    }

    fn plan(&self) -> BoxFuture<Result<RebalancePlan, Problem>> {
        self.with(|moves| async move { moves.plan().await })
    }
}

fn shown(tenant: TenantId, entry: &Entry) -> TenantMove {
    let (phase, to) = match entry.state {
        State::Moving { to, .. } => (if entry.is_committed { MovePhase::Switching } else { MovePhase::Copying }, Some(to.0)),
        _ => (if entry.leftover.is_some() { MovePhase::Cleaning } else { MovePhase::Settled }, None),
    };
    TenantMove { tenant: tenant.0, shard: entry.shard.0, to, phase, waits_for: None }
}

fn not_movable(why: impl Into<String>) -> Problem {
    Problem::of("not-movable", why.into())
}

fn unknown_tenant() -> Problem {
    Problem::not_found("unknown-tenant", "no shard has this tenant").at("tenant")
}

pub(super) fn silent(shard: ShardId) -> Problem {
    Problem::of("busy", format!("shard {shard} does not answer, or its history is unavailable or far behind")).after(Millis(1_000))
}

fn of_change(error: ChangeError) -> Problem {
    match error {
        ChangeError::Unavailable => Problem::of("busy", error.to_string()).after(Millis(1_000)),
        ChangeError::UnknownTenant => unknown_tenant(),
        error => not_movable(error.to_string()),
    }
}

impl Moves {
    pub(super) fn entry(&self, tenant: TenantId) -> Result<Entry, Problem> {
        // A tenant of shard 1 gets its row a moment after a second shard is added.
        let entry = self.shards.find(tenant).or_else(|| self.has_tenant(tenant).then(|| self.shards.locate(tenant)));
        entry.filter(|entry| entry.state != State::Deleted).ok_or_else(unknown_tenant)
    }

    async fn status(&self, tenant: TenantId) -> Result<TenantMove, Problem> {
        let entry = self.entry(tenant)?;
        let (other, is_moving) = match entry.state {
            State::Moving { to, cell } => (Some((to, cell)), true),
            _ => (entry.leftover, false),
        };
        let lacks_leader = |(shard, cell)| self.shards.leader_of(shard, cell).is_none();
        let waits_for = if other.is_some_and(|other| lacks_leader(other) || lacks_leader((ShardId::FIRST, CellId(1)))) {
            Some(MoveDelay::Shard)
        } else if let Some((to, _)) = other.filter(|_| is_moving) {
            match self.ask::<Option<MoveDelay>>(entry.shard, &Question::Delay(tenant)).await {
                None => Some(MoveDelay::Shard),
                Some(None) => (self.ask::<bool>(to, &Question::HasOwnHistory).await != Some(true)).then_some(MoveDelay::History),
                Some(delay) => delay,
            }
        } else {
            None
        };
        Ok(TenantMove { waits_for, ..shown(tenant, &entry) })
    }

    async fn begin(&self, tenant: TenantId, to: ShardId, cell: Option<CellId>) -> Result<Entry, Problem> {
        let entry = self.entry(tenant)?;
        let unknown = |field, detail: String| Problem::not_found("unknown", detail).at(field);
        let target = self.shards.shard(to).ok_or_else(|| unknown("shard", format!("the cluster has no shard {to}")))?;
        if cell.is_some_and(|cell| cell.0 > target.cells) {
            return Err(unknown("cell", format!("shard {to} has cells 1 to {}", target.cells)));
        }
        if coming_to(to, &entry).is_some() || entry.shard == to && entry.state == State::Active {
            return Ok(entry);
        }
        if is_under_way(&entry) {
            return Err(not_movable(UNDER_WAY));
        }
        if entry.region.is_some() && entry.region != target.region {
            return Err(of_change(ChangeError::WrongRegion));
        }
        let profile: Option<Profile> =
            self.ask(entry.shard, &Question::Profile(tenant)).await.ok_or_else(|| silent(entry.shard))?;
        let question = Question::Reserve(tenant, cell, profile.ok_or_else(unknown_tenant)?);
        let reserved: Result<CellId, String> = self.ask(to, &question).await.ok_or_else(|| silent(to))?;
        let change = Change::BeginMove { move_number: entry.move_number, to, cell: reserved.map_err(not_movable)? };
        self.shards.change(tenant, change).await.map_err(of_change)
    }

    async fn cancel(&self, tenant: TenantId) -> Result<Entry, Problem> {
        let entry = self.entry(tenant)?;
        if entry.state == State::Active {
            return Ok(entry);
        }
        self.shards.change(tenant, Change::AbortMove { move_number: entry.move_number }).await.map_err(|error| match error {
            ChangeError::Conflict(_) => not_movable("the move can no longer be cancelled; move the tenant back once it has ended"),
            error => of_change(error),
        })
    }

    /// In the target: the tenant's cell, or why it cannot come.
    pub(super) async fn reserve(&self, tenant: TenantId, cell: Option<CellId>, profile: Profile) -> Option<Result<CellId, String>> {
        if !self.has_own_history().await? {
            let why = "the target shard's history belongs to another log, such as that of a removed shard with the same id; see its \
                       nodes' logs, or add a shard with a new id";
            return Some(Err(why.to_owned()));
        }
        let decides = self.cells.agreed_version().await;
        if let Some(why) = obstacle(&profile, (self.database().await?, self.bucket.as_deref()), decides) {
            return Some(Err(why));
        }
        // After a restore. This shard's log would take the import for a repetition, when the tenant is already paused.
        self.cluster.catch_up_all().await.ok()?;
        if self.has_tenant(tenant) || self.residence(tenant).moves() as usize > profile.moves {
            let why = "the target shard remembers a stay of the tenant that a restore has undone; choose another shard";
            return Some(Err(why.to_owned()));
        }
        let cell = cell.unwrap_or_else(|| self.least_loaded_cell());
        match reserve_home(&self.cells, tenant, cell, &profile.limits).await {
            Err(CreateTenantError::Port(_)) => None,
            reserved => Some(reserved.map_err(|error| error.to_string())),
        }
    }

    /// Whether the database holds this shard's own log; none while it is unavailable or behind.
    pub(super) async fn has_own_history(&self) -> Option<bool> {
        let (cursors, history) = (self.history.cursors(), self.history.clone());
        self.cluster.catch_up_all().await.ok()?;
        if let Err(error) = tokio::task::spawn_blocking(move || database_id(&history)).await.ok()? {
            return matches!(error, tidegate_history::Error::Foreign).then_some(false);
        }
        for ((cell, node), cursor) in (1..).map(CellId).zip(self.cells.all()).zip(cursors) {
            // The writer of an empty log would notice this only at the tenant's import.
            if cursor?.seq > node.cell().applied() {
                return Some(false);
            }
            self.await_history(cell, node.cell().applied()).await.then_some(())?;
        }
        Some(true)
    }

    fn least_loaded_cell(&self) -> CellId {
        let rates = self.shards.report(self.shards.me()).map(|(report, _)| report.load).unwrap_or_default();
        let load = |at: &usize| (rates.get(*at).map_or(0, |rate| rate / 100), self.cells.all()[*at].cell().known_tenants().len());
        CellId((0..self.cells.all().len()).min_by_key(load).unwrap_or(0) as u32 + 1)
    }
}

/// Why a shard with this database and bucket, whose nodes all know this version, cannot take a tenant.
fn obstacle(tenant: &Profile, (database, bucket): (Option<String>, Option<&str>), decides: u32) -> Option<String> {
    let why = if tenant.database.is_none() || database.is_none() {
        "a shard keeps its history in SQLite, where the other cannot read the tenant's messages; give both the same PostgreSQL \
         database in [history]"
    } else if tenant.database != database {
        "the shards use different PostgreSQL databases, and the history does not move; give both the same one in [history]"
    } else if tenant.bucket.is_some() && tenant.bucket.as_deref() != bucket {
        "the tenant's files are in a bucket that the target shard does not use; give both shards the same [storage]"
    } else if tenant.version < OLDEST_SERVED_VERSION || tenant.version > decides {
        "a node runs an older release; upgrade every node of both shards and remove any `decide_by` setting"
    } else if tenant.moves >= MOVES_MAX {
        return Some(format!("the tenant has reached the limit of {MOVES_MAX} moves; move other tenants instead"));
    } else {
        return None;
    };
    Some(why.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::limits::Limits;

    #[test]
    fn a_move_that_could_not_finish_is_refused_with_its_reason() {
        let why = |change: fn(&mut Profile), database: Option<&str>| {
            let (version, database_id) = (OLDEST_SERVED_VERSION, Some("one".to_owned()));
            let mut tenant = Profile { limits: Limits::SMALL, version, moves: 0, database: database_id, bucket: None };
            change(&mut tenant);
            obstacle(&tenant, (database.map(str::to_owned), None), version).unwrap_or_default()
        };
        assert_eq!(why(|_| {}, Some("one")), "");
        assert!(why(|tenant| tenant.database = None, None).contains("SQLite"));
        assert!(why(|_| {}, Some("two")).contains("different PostgreSQL"));
        assert!(why(|tenant| tenant.bucket = Some("s3://files".into()), Some("one")).contains("[storage]"));
        assert!(why(|tenant| tenant.version += 1, Some("one")).contains("older release"));
        assert!(why(|tenant| tenant.version -= 1, Some("one")).contains("older release"));
        assert!(why(|tenant| tenant.moves = MOVES_MAX, Some("one")).contains("limit"));
    }
}
