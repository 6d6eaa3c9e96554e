//! Lists tenants, and creates them with a policy and an account to start from.

use super::{BODY_BYTES_MAX, port};
use crate::http::idempotency::Answer;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, get, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, checks, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tidegate_http::Problem;
use tidegate_model::limits::{Limits, NAME_BYTES_MAX};
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, TenantId};
use tidegate_node::node::{CreateTenantError, NodeHandle, PolicyText, TenantConfig};
use tidegate_store::auth::Permission;
use tidegate_store::documents::Document;
use utoipa::ToSchema;

const SIZES: [(&str, Limits); 2] = [("small", Limits::SMALL), ("large", Limits::LARGE)];
const FIRST_POLICY: &str = r#"name = "default"
default_queue = "default"
default_class = "normal"

[[class]]
name = "normal"

[[class]]
name = "high"
head_start = "5min"

[[queue]]
name = "default"
"#;

/// What is stored of a tenant beside the log.
#[derive(Serialize, Deserialize)]
struct TenantName {
    name: String,
}

impl Document for TenantName {
    const KIND: u8 = 6;
    const COUNT_MAX: usize = 1;
}

/// A tenant. Its metrics have its counts and limits.
#[derive(Serialize, ToSchema)]
struct TenantRow {
    tenant: u32,
    /// Null until one is given.
    name: Option<String>,
    /// The cell that routes for it.
    cell: usize,
}

/// The tenants that the caller may see, by id.
#[derive(Serialize, ToSchema)]
struct TenantList {
    tenants: Vec<TenantRow>,
}

pub(super) fn operations() -> Vec<Op> {
    let body = [("name", false, shape::line(1, NAME_BYTES_MAX)), ("size", false, shape::words(&SIZES.map(|(word, _)| word)))];
    vec![
        get("/v1/tenants", list)
            .named("tenants", "listTenants", "List tenants")
            .needs(Permission::ReadFigures)
            .answers::<TenantList>(200, "The complete list."),
        get("/v1/tenants/{tenant}", read)
            .named("tenants", "readTenant", "Get a tenant")
            .needs(Permission::ReadFigures)
            .answers::<TenantRow>(200, "The tenant."),
        put("/v1/tenants/{tenant}", write)
            .audited("tenant.write")
            .named("tenants", "putTenant", "Create or rename a tenant")
            .says(
                "A new tenant has the account 1, the queue `default` and the classes `normal` and `high`. `size` cannot change \
                 later: `small` has room for 1,024 agents and 8,192 waiting contacts, and `large`, the default, for 128 times as \
                 many. The token must not be limited to one tenant.",
            )
            .needs(Permission::WriteAccounts)
            .keyed(false)
            .reads("PutTenant", shape::object(&body))
            .answers::<TenantRow>(200, "The tenant existed already.")
            .answers::<TenantRow>(201, "The tenant is created and takes contacts.")
            .problems(&["limit-reached", "contradictory"]),
    ]
}

fn row(api: &Api, tenant: TenantId) -> TenantRow {
    let stored = api.workplace().ok().and_then(|workplace| workplace.documents.get::<TenantName>(tenant, ""));
    TenantRow { tenant: tenant.0, name: stored.map(|stored| stored.name), cell: api.cells().place_of(tenant) + 1 }
}

async fn list(asked: Asked) -> Result<Json<TenantList>, Problem> {
    let (api, grant) = (&asked.api, asked.api.grant(&asked.headers, asked.need)?);
    asked.query(&[])?;
    let mut ids: BTreeSet<TenantId> = api.cells().all().iter().flat_map(NodeHandle::residents).collect();
    ids.retain(|id| grant.tenant.is_none_or(|only| only == *id) && api.node(*id).has_tenant(*id));
    Ok(Json(TenantList { tenants: ids.into_iter().map(|id| row(api, id)).collect() }))
}

async fn read(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantRow>, Problem> {
    Ok(Json(row(&asked.api, asked.read_at(&tenant, &[])?.0)))
}

fn read_body(body: &[u8]) -> Result<(Option<String>, Option<Limits>), Problem> {
    let fields = Fields::read(body)?;
    let name = fields.optional_text("name", 1..=NAME_BYTES_MAX)?;
    let limits = fields.word("size", &SIZES.map(|(word, limits)| (word, Some(limits))), Some(None))?;
    fields.end().map(|()| (name, limits))
}

async fn write(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let grant = sent.api.allow(&sent.headers, sent.need)?;
    let id = TenantId(checks::id("tenant", &tenant)?);
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let change = async {
        let (api, (name, limits)) = (&ready.api, read_body(&ready.body)?);
        let config = TenantConfig {
            id,
            limits: limits.unwrap_or(Limits::LARGE),
            accounts: vec![(AccountId(1), AccountProfile::new("api", Delivery::View))],
            policy: Some(PolicyText { file: "policy.toml".into(), text: FIRST_POLICY.into() }),
            agents: Vec::new(),
        };
        let _editing = api.editing(id).await;
        let is_new = api.cells().create_tenant(config).await.map_err(problem)?;
        if let Some(limits) = limits {
            let tables = api.node(id).query(id, |machine| machine.pressure()).await.map_err(port)?;
            if tables.iter().any(|(table, _, limit)| *table == "seats" && *limit != u64::from(limits.seats)) {
                return Err(Problem::field("/size", "the tenant exists with another size, which cannot change"));
            }
        }
        if let Some(name) = name {
            api.write_document(id, "", |_| Ok(Some(TenantName { name }))).await?;
        }
        Ok(Answer::of(if is_new { StatusCode::CREATED } else { StatusCode::OK }, &row(api, id)))
    };
    ready.once(&tenant, change).await
}

fn problem(error: CreateTenantError) -> Problem {
    match error {
        CreateTenantError::Port(error) => port(error),
        CreateTenantError::TooMany | CreateTenantError::NoMemory => Problem::of("limit-reached", error.to_string()),
        CreateTenantError::Taken | CreateTenantError::OldLeader => Problem::of("contradictory", error.to_string()),
        error => {
            tracing::error!(%error, "a tenant could not be created");
            Problem::internal("the tenant could not be created; see the node's log, then repeat the request")
        }
    }
}
