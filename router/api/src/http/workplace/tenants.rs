//! The routes that list, create and rename tenants.

use super::BODY_BYTES_MAX;
use crate::http::errors::to_problem;
use crate::http::idempotency::Answer;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, get, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, checks, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::{Limits, NAME_BYTES_MAX};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const SIZES: [(&str, Limits); 2] = [("small", Limits::SMALL), ("large", Limits::LARGE)];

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
    TenantRow { tenant: tenant.0, name: api.people().tenant_name(tenant), cell: api.cells().place_of(tenant) + 1 }
}

async fn list(asked: Asked) -> Result<Json<TenantList>, Problem> {
    let (api, grant) = (&asked.api, asked.api.grant(&asked.headers, asked.need)?);
    asked.query(&[])?;
    Ok(Json(TenantList { tenants: api.people().tenants(&grant).into_iter().map(|id| row(api, id)).collect() }))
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
        let is_new = api.people().put_tenant(id, name, limits).await.map_err(to_problem)?;
        Ok(Answer::of(if is_new { StatusCode::CREATED } else { StatusCode::OK }, &row(api, id)))
    };
    ready.once(&tenant, change).await
}
