//! The routes that move a tenant to another shard and propose such moves. The server does the work behind [`TenantMoves`].

use super::json::Fields;
use super::op::{Declare, Op, delete, get, post};
use super::request::{Asked, Sent};
use super::{Api, checks, shape};
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_cluster::Residence;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{CellId, Millis, ShardId, TenantId};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const PATH: &str = "/v1/tenants/{tenant}/move";
const BODY_BYTES_MAX: usize = 1_024;
const RESTORE_BYTES_MAX: usize = 3 << 20;
const BINARY: &str = "application/octet-stream";

/// Moves between shards.
pub trait TenantMoves: Send + Sync {
    /// Begins a move, unless the tenant is in that shard or on its way there.
    fn begin(&self, tenant: TenantId, to: ShardId, cell: Option<CellId>) -> BoxFuture<Result<TenantMove, Problem>>;
    /// Where a tenant is.
    fn status(&self, tenant: TenantId) -> BoxFuture<Result<TenantMove, Problem>>;
    /// Cancels a move that is still copying.
    fn cancel(&self, tenant: TenantId) -> BoxFuture<Result<TenantMove, Problem>>;
    /// Moves that would even out the shards' load.
    fn plan(&self) -> BoxFuture<Result<RebalancePlan, Problem>>;
    /// Takes one request of `tidegate restore --tenant`.
    fn restore(&self, tenant: TenantId, message: Vec<u8>) -> BoxFuture<Result<TenantRestore, Problem>>;
}

/// How the restore of a tenant stands.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct TenantRestore {
    /// The shard that takes the tenant.
    pub shard: u32,
    /// Its cell there.
    pub cell: u32,
    /// Whether the last piece is still being stored.
    pub pending: bool,
}

/// Where a tenant is, and how far its move has come.
#[derive(Serialize, ToSchema)]
pub struct TenantMove {
    /// The tenant.
    pub tenant: u32,
    /// The shard that serves it.
    pub shard: u32,
    /// The shard to which it is moving.
    #[schema(required)]
    pub to: Option<u32>,
    /// How far the move has come.
    pub phase: MovePhase,
    /// What holds the move up, if anything does. Only `GET` says so.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waits_for: Option<MoveDelay>,
}

/// What holds a move up.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MoveDelay {
    /// The tenant has a telephone call in progress, which the move would cut.
    Calls,
    /// The history is behind.
    History,
    /// One of the two shards, or shard 1, has no leader that answers.
    Shard,
}

/// The phase of a move between shards.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MovePhase {
    /// No move is under way.
    Settled,
    /// The old shard serves the tenant, until its data is copied and it has no call in progress. The move can be cancelled.
    Copying,
    /// The tenant's inputs wait.
    Switching,
    /// The other shard removes its copies.
    Cleaning,
}

/// Moves that would even out the shards' load.
#[derive(Serialize, ToSchema)]
pub struct RebalancePlan {
    /// Every shard.
    pub shards: Vec<ShardLoad>,
    /// In the order in which to make them.
    pub moves: Vec<PlannedMove>,
}

/// A shard's load over the last ten minutes.
#[derive(Serialize, ToSchema)]
pub struct ShardLoad {
    /// The shard.
    pub shard: u32,
    /// New contacts an hour.
    pub contacts_per_hour: u64,
    /// The same after all the moves.
    pub contacts_per_hour_after: u64,
}

/// One proposed move.
#[derive(Serialize, ToSchema)]
pub struct PlannedMove {
    /// The tenant.
    pub tenant: u32,
    /// Its shard now.
    pub from: u32,
    /// The proposed shard.
    pub to: u32,
    /// Its new contacts an hour.
    pub contacts_per_hour: u64,
}

/// Only the first call counts.
pub fn attach(api: &Api, moves: Arc<dyn TenantMoves>) {
    api.inner.moves.get_or_init(|| moves);
}

/// The hashes of a tenant's active policy and of those before it.
pub async fn policy_versions(api: &Api, tenant: TenantId) -> Option<Vec<[u8; 32]>> {
    let versions = api.people().policy_versions(tenant).await.ok()?;
    Some(versions.iter().filter_map(|version| blake3::Hash::from_hex(&version.hash).ok()).map(Into::into).collect())
}

/// Refuses an erasure while another shard may have the tenant's keys too.
pub(super) fn check_not_moving(api: &Api, tenant: TenantId) -> Result<(), Problem> {
    if api.cells().first().cluster().is_some_and(|cluster| Residence::new(cluster, tenant).is_moving()) {
        return Err(
            Problem::of("busy", "the tenant is moving to another shard; try again when the move has ended").after(Millis(5_000))
        );
    }
    Ok(())
}

pub(super) fn operations() -> Vec<Op> {
    let number = || shape::integer(1, u64::from(ShardId::CELLS));
    let problems = ["bad-parameter", "unknown-parameter", "unknown-tenant", "not-movable", "busy", "closed"];
    vec![
        post(PATH, begin)
            .audited("tenant.move_to_shard")
            .named("node", "moveTenantToShard", "Begin to move a tenant to another shard")
            .says(
                "Both shards must use the same PostgreSQL database. The tenant is served while its data is copied, and its inputs \
                 then wait for a moment. Erasure answers `busy` until the phase is `settled`. A tenant that returns to a shard \
                 gets the cell that it first had there, whatever `cell` says. Repeating the call has no further effect.",
            )
            .needs(Permission::Drain)
            .reads("MoveTenantToShard", shape::object(&[("shard", true, number()), ("cell", false, number())]))
            .answers::<TenantMove>(202, "The move has begun, or the tenant is in that shard.")
            .problems(&problems)
            .problems(&["unknown"]),
        get(PATH, status)
            .named("node", "getTenantMove", "Show a tenant's shard and the progress of its move")
            .needs(Permission::Drain)
            .answers::<TenantMove>(200, "Where the tenant is.")
            .problems(&problems),
        delete(PATH, cancel)
            .audited("tenant.cancel_move")
            .named("node", "cancelTenantMove", "Cancel a move that is still copying")
            .needs(Permission::Drain)
            .answers::<TenantMove>(200, "The tenant is not moving.")
            .problems(&problems),
        post("/v1/restores/{tenant}", restore)
            .audited("tenant.restore")
            .named("node", "restoreTenant", "Send a piece of a tenant from a backup to the shard that has lost it")
            .says("Only for `tidegate restore --tenant`. The form of the body may change with each release.")
            .needs(Permission::Drain)
            .reads_text(&[BINARY], shape::any_text())
            .answers::<TenantRestore>(200, "The piece was taken.")
            .problems(&problems)
            .problems(&["wrong-state"]),
        get("/v1/rebalance", plan)
            .named("node", "planRebalance", "Propose moves that even out the shards' load")
            .says("Nothing is moved. Tenants stay in their region.")
            .needs(Permission::Drain)
            .answers::<RebalancePlan>(200, "The shards' load, and the moves.")
            .problems(&["unknown-parameter", "not-movable", "busy", "closed"]),
    ]
}

fn attached(api: &Api) -> Result<Arc<dyn TenantMoves>, Problem> {
    api.inner.moves.get().cloned().ok_or_else(|| Problem::of("not-movable", "this node is standalone, so there are no shards"))
}

async fn begin(Path(tenant): Path<String>, sent: Sent) -> Result<(StatusCode, Json<TenantMove>), Problem> {
    let grant = sent.api.allow(&sent.headers, sent.need)?;
    let (tenant, ready) = (TenantId(checks::id("tenant", &tenant)?), sent.json(grant, BODY_BYTES_MAX).await?);
    let (shard, cell) = {
        let (fields, range) = (Fields::read(&ready.body)?, 1..=i64::from(ShardId::CELLS));
        let (shard, cell) = (fields.integer("shard", range.clone(), None)?, fields.integer("cell", range, Some(0))?);
        fields.end()?;
        (ShardId(shard as u32), (cell > 0).then_some(CellId(cell as u32)))
    };
    Ok((StatusCode::ACCEPTED, Json(attached(&ready.api)?.begin(tenant, shard, cell).await?)))
}

async fn status(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantMove>, Problem> {
    asked.node_wide()?;
    let tenant = TenantId(checks::id("tenant", &tenant)?);
    attached(&asked.api)?.status(tenant).await.map(Json)
}

async fn cancel(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantMove>, Problem> {
    asked.node_wide()?;
    let tenant = TenantId(checks::id("tenant", &tenant)?);
    attached(&asked.api)?.cancel(tenant).await.map(Json)
}

async fn restore(Path(tenant): Path<String>, asked: Asked, body: Body) -> Result<Json<TenantRestore>, Problem> {
    asked.node_wide()?;
    let tenant = TenantId(checks::id("tenant", &tenant)?);
    checks::content_type(&asked.headers, &[BINARY])?;
    let message = checks::body(&asked.headers, body, RESTORE_BYTES_MAX).await?;
    attached(&asked.api)?.restore(tenant, message.into()).await.map(Json)
}

async fn plan(asked: Asked) -> Result<Json<RebalancePlan>, Problem> {
    asked.node_wide()?;
    attached(&asked.api)?.plan().await.map(Json)
}
