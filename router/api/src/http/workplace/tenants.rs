//! The routes that list, create, rename, suspend and delete tenants.

use super::BODY_BYTES_MAX;
use crate::http::errors::to_problem;
use crate::http::idempotency::Answer;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TENANT, delete, get, post, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, checks, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Serialize;
use tidegate_cluster::CELLS_MAX;
use tidegate_http::Problem;
use tidegate_model::limits::{Limits, NAME_BYTES_MAX};
use tidegate_model::size::SIZES;
use tidegate_model::{ShardId, TenantId};
use tidegate_people::{FirstPolicy, TEMPLATES, TenantSummary, WantedPlace};
use tidegate_store::auth::{AdminGrant, Permission};
use utoipa::ToSchema;

/// The highest id that a configuration may give a shard.
const SHARDS_MAX: u32 = 64;
/// The fields of a [`TenantRow`] that a `PUT` ignores.
const READ_ONLY: [&str; 4] = ["tenant", "moving_to", "state", "suspended_since_ms"];

/// A tenant. Its metrics have its counts and limits.
#[derive(Serialize, ToSchema)]
struct TenantRow {
    tenant: u32,
    /// Null until one is given.
    name: Option<String>,
    /// Its shard. Only in a cluster with shards or edges.
    #[serde(skip_serializing_if = "Option::is_none")]
    shard: Option<u32>,
    /// The shard that it is moving to, while it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    moving_to: Option<u32>,
    /// The region that its content stays in, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    region: Option<String>,
    /// The cell that routes for it, counted within its shard; 0 while it is `unavailable`.
    cell: usize,
    /// `small`, `large` or `huge`. Lists leave it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    size: Option<String>,
    /// `active`, `suspended`, or `deleting` for a moment after a deletion was asked for. In a list, `unavailable` if its shard
    /// did not answer for it, or lacks it.
    state: &'static str,
    /// Null unless it is suspended.
    suspended_since_ms: Option<u64>,
}

/// How far a tenant's deletion has come.
#[derive(Serialize, ToSchema)]
struct TenantDeletion {
    tenant: u32,
    /// `deleting`, or `deleted` once every node has removed the tenant's data.
    state: &'static str,
    requested_ms: u64,
    finished_ms: Option<u64>,
    /// The nodes that have not removed it yet. One that is down does so when it starts.
    waiting_for: Vec<String>,
}

/// A policy that a new tenant can start from.
#[derive(Serialize, ToSchema)]
struct TenantTemplate {
    name: &'static str,
    description: &'static str,
    /// In TOML.
    policy: &'static str,
}

/// The built-in templates.
#[derive(Serialize, ToSchema)]
struct TenantTemplateList {
    templates: Vec<TenantTemplate>,
}

/// The tenants that the caller may see, by id.
#[derive(Serialize, ToSchema)]
struct TenantList {
    tenants: Vec<TenantRow>,
    /// The shards that did not answer, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    silent_shards: Option<Vec<u32>>,
}

pub(super) fn operations() -> Vec<Op> {
    let body = [
        ("name", false, shape::or_null(shape::line(1, NAME_BYTES_MAX))),
        ("size", false, shape::words(&SIZES.map(|(word, _)| word))),
        ("template", false, shape::words(&TEMPLATES.map(|template| template.name))),
        ("copy_policy_from", false, shape::integer(1, u32::MAX.into())),
        ("shard", false, shape::integer(1, SHARDS_MAX.into())),
        ("cell", false, shape::integer(1, CELLS_MAX.into())),
        ("region", false, shape::line(1, NAME_BYTES_MAX)),
    ];
    let switch = |op: Op| {
        op.needs(Permission::WriteAccounts)
            .keyed(false)
            .changes(TENANT)
            .reads("SwitchTenant", shape::object(&[]))
            .answers::<TenantRow>(200, "It is in force on every node that answers.")
            .problems(&["contradictory"])
    };
    vec![
        get("/v1/tenants", list)
            .named("tenants", "listTenants", "List tenants")
            .lists("tenants")
            .needs(Permission::ReadFigures)
            .answers::<TenantList>(200, "The complete list."),
        get(TENANT, read)
            .named("tenants", "readTenant", "Get a tenant")
            .needs(Permission::ReadFigures)
            .answers::<TenantRow>(200, "The tenant.")
            .tagged(&["name", "state"]),
        put(TENANT, write)
            .audited("tenant.write")
            .changes(TENANT)
            .named("tenants", "putTenant", "Create or rename a tenant")
            .says(
                "A new tenant has the account 1, and the policy of its `template` or a copy of another tenant's; by default, the queue \
                 `default` and the classes `normal` and `high`. An existing tenant keeps its policy. `size` can be raised \
                 later, while the tenant serves, but not lowered: `small` has room for 1,024 agents and 8,192 waiting contacts, \
                 `large`, the default, for 128 times as many, and `huge` for 262,144 agents and 4 million waiting contacts. \
                 A new tenant goes to the shard and the cell with the least load, unless `shard` and `cell` name them. With a \
                 `region`, it stays on that region's shards for good. The token must not be limited to one tenant.",
            )
            .needs(Permission::WriteAccounts)
            .keyed(false)
            .reads("PutTenant", shape::with_read_only(&body, &READ_ONLY))
            .answers::<TenantRow>(200, "The tenant existed already.")
            .answers::<TenantRow>(201, "The tenant is created and takes contacts.")
            .problems(&["limit-reached", "contradictory", "unknown-policy"]),
        get("/v1/tenant-templates", templates)
            .named("tenants", "listTenantTemplates", "List the policies that a new tenant can start from")
            .lists("templates")
            .needs(Permission::ReadPolicy)
            .answers::<TenantTemplateList>(200, "The complete list."),
        switch(post("/v1/tenants/{tenant}/suspend", suspend).audited("tenant.suspend"))
            .named("tenants", "suspendTenant", "Suspend a tenant")
            .says("Its customers, agents and tokens are refused, and its data is kept. The token must not be limited to one tenant."),
        switch(post("/v1/tenants/{tenant}/resume", resume).audited("tenant.resume"))
            .named("tenants", "resumeTenant", "Resume a suspended tenant")
            .says("The token must not be limited to one tenant."),
        delete(TENANT, remove)
            .audited("tenant.delete")
            .changes(TENANT)
            .named("tenants", "deleteTenant", "Delete a tenant and all of its data")
            .says("It cannot be undone, and the id is never used again. The token must not be limited to one tenant.")
            .needs(Permission::EraseCustomers)
            .answers::<TenantDeletion>(202, "The deletion has begun, by this request or an earlier one.")
            .problems(&["contradictory", "malformed", "bad-field", "unknown-field", "media-type", "too-large"]),
        get("/v1/tenants/{tenant}/deletion", deletion)
            .named("tenants", "readTenantDeletion", "Get the progress of a tenant's deletion")
            .needs(Permission::ReadFigures)
            .answers::<TenantDeletion>(200, "The progress.")
            .problems(&["unknown-item"]),
        crate::http::export::operation(),
    ]
}

impl From<TenantSummary> for TenantRow {
    fn from(
        TenantSummary { tenant, name, shard, moving_to, region, cell, size, state, suspended_since_ms }: TenantSummary,
    ) -> Self {
        let (shard, state) = (shard.map(|shard| shard.0), cell.map_or("unavailable", |_| state.word()));
        Self {
            tenant,
            name,
            shard,
            moving_to: moving_to.map(|shard| shard.0),
            region,
            cell: cell.unwrap_or(0),
            size,
            state,
            suspended_since_ms,
        }
    }
}

async fn row(api: &Api, tenant: TenantId) -> TenantRow {
    api.people().describe_tenant(tenant).await.into()
}

async fn list(asked: Asked) -> Result<Json<TenantList>, Problem> {
    let grant = asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    let (tenants, silent) = asked.api.people().tenants(grant.tenant).await;
    let silent_shards = (!silent.is_empty()).then(|| silent.iter().map(|shard| shard.0).collect());
    Ok(Json(TenantList { tenants: tenants.into_iter().map(TenantRow::from).collect(), silent_shards }))
}

async fn read(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantRow>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    Ok(Json(row(&asked.api, tenant).await))
}

fn read_body(body: &[u8]) -> Result<(Option<String>, Option<Limits>, FirstPolicy, WantedPlace), Problem> {
    let fields = checks::writable_fields(body, &READ_ONLY, &["name"])?;
    let name = fields.optional_text("name", 1..=NAME_BYTES_MAX)?;
    let limits = fields.word("size", &SIZES.map(|(word, limits)| (word, Some(limits))), Some(None))?;
    let template = fields.word("template", &TEMPLATES.map(|template| (template.name, Some(template))), Some(None))?;
    let source = fields.integer("copy_policy_from", 1..=u32::MAX.into(), Some(0))?;
    let policy = match (template, u32::try_from(source).ok().map(TenantId).filter(|source| !source.is_none())) {
        (Some(_), Some(_)) => {
            return Err(Problem::field("/copy_policy_from", "send either template or copy_policy_from, not both"));
        }
        (None, Some(source)) => FirstPolicy::CopyOf(source),
        (template, None) => FirstPolicy::Template(template.unwrap_or(TEMPLATES[0])),
    };
    let number = |key, most: u32| fields.integer(key, 1..=most.into(), Some(0)).map(|n| u32::try_from(n).ok().filter(|n| *n > 0));
    let (shard, cell) = (number("shard", SHARDS_MAX)?.map(ShardId), number("cell", CELLS_MAX)?);
    let place = WantedPlace { shard, cell, region: fields.optional_text("region", 1..=NAME_BYTES_MAX)? };
    fields.end().map(|()| (name, limits, policy, place))
}

async fn write(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let grant = sent.api.allow(&sent.headers, sent.need)?;
    let id = TenantId(checks::id("tenant", &tenant)?);
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let change = async {
        let (people, (name, limits, policy, place)) = (ready.api.people(), read_body(&ready.body)?);
        if let FirstPolicy::CopyOf(source) = policy
            && !people.tenant_exists(source).await
        {
            return Err(Problem::not_found("unknown-tenant", "there is no such tenant to copy from").at("/copy_policy_from"));
        }
        let (tenant, is_new) = people.put_tenant(id, (name, limits), policy, &place).await.map_err(to_problem)?;
        Ok(Answer::of(if is_new { StatusCode::CREATED } else { StatusCode::OK }, &TenantRow::from(tenant)))
    };
    ready.once(&tenant, change).await
}

async fn templates(asked: Asked) -> Result<Json<TenantTemplateList>, Problem> {
    asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    let shown = TEMPLATES.map(|one| TenantTemplate { name: one.name, description: one.description, policy: one.policy });
    Ok(Json(TenantTemplateList { templates: shown.into() }))
}

async fn suspend(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    set_suspended(&tenant, sent, true).await
}

async fn resume(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    set_suspended(&tenant, sent, false).await
}

async fn set_suspended(tenant: &str, sent: Sent, is_suspended: bool) -> Result<Response, Problem> {
    sent.api.allow(&sent.headers, sent.need)?;
    let (id, ready) = sent.json_at(tenant, BODY_BYTES_MAX).await?;
    let change = async {
        Fields::read(&ready.body)?.end()?;
        ready.api.people().set_suspended(id, is_suspended).await.map_err(to_problem)?;
        Ok(Answer::of(StatusCode::OK, &row(&ready.api, id).await))
    };
    ready.once(&format!("{tenant}/{}", if is_suspended { "suspend" } else { "resume" }), change).await
}

fn progress(api: &Api, tenant: TenantId) -> Result<Json<TenantDeletion>, Problem> {
    let not_asked = || Problem::not_found("unknown-item", "nobody has asked to delete this tenant");
    let deletion = api.people().deletion(tenant).ok_or_else(not_asked)?;
    let (state, waiting_for) = match deletion.finished_ms {
        Some(_) => ("deleted", Vec::new()),
        None => ("deleting", api.people().nodes_yet_to_delete(tenant)),
    };
    let (requested_ms, finished_ms) = (deletion.requested_ms, deletion.finished_ms);
    Ok(Json(TenantDeletion { tenant: tenant.0, state, requested_ms, finished_ms, waiting_for }))
}

/// Admits a node-wide token at a tenant that exists, was deleted, or is missing from its shard.
fn admit_even_if_deleted(
    api: &Api,
    headers: &HeaderMap,
    need: Permission,
    tenant: &str,
) -> Result<(AdminGrant, TenantId), Problem> {
    let grant = api.allow(headers, need)?;
    match checks::id("tenant", tenant)
        .ok()
        .map(TenantId)
        .filter(|id| api.people().deletion(*id).is_some() || api.people().is_missing(*id))
    {
        Some(id) => Ok((grant, id)),
        None => api.allow_at(headers, need, tenant),
    }
}

async fn remove(Path(tenant): Path<String>, sent: Sent) -> Result<(StatusCode, Json<TenantDeletion>), Problem> {
    let (grant, id) = admit_even_if_deleted(&sent.api, &sent.headers, sent.need, &tenant)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    // A body suggests that the caller meant to delete less than the whole tenant.
    if !ready.body.is_empty() {
        Fields::read(&ready.body)?.end()?;
    }
    ready.api.people().request_deletion(id).await.map_err(to_problem)?;
    Ok((StatusCode::ACCEPTED, progress(&ready.api, id)?))
}

async fn deletion(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantDeletion>, Problem> {
    let (_, id) = admit_even_if_deleted(&asked.api, &asked.headers, asked.need, &tenant)?;
    asked.query(&[])?;
    progress(&asked.api, id)
}
