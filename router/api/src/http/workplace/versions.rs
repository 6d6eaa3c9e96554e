//! The routes that show the policies that were active before, for a diff or a rollback.

use crate::http::errors::to_problem;
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::shape;
use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_people::PolicyVersion as Stored;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// A policy that is or was active. Of one that did not come over the API, only the hash is known.
#[derive(Serialize, ToSchema)]
struct PolicyVersion {
    hash: String,
    name: Option<String>,
    /// When it was activated, in milliseconds since the Unix epoch.
    at_ms: Option<u64>,
    /// The holder of the token that activated it.
    by: Option<String>,
    active: bool,
}

/// The last 50 policies, newest first.
#[derive(Serialize, ToSchema)]
struct PolicyVersions {
    versions: Vec<PolicyVersion>,
}

pub(super) fn operations() -> Vec<Op> {
    vec![
        get("/v1/tenants/{tenant}/policy/versions", list)
            .named("policies", "listPolicyVersions", "List the active policy and those before it")
            .lists("versions")
            .needs(Permission::ReadPolicy)
            .answers::<PolicyVersions>(200, "The versions."),
        get("/v1/tenants/{tenant}/policy/versions/{hash}", text)
            .named("policies", "readPolicyVersion", "Get the text of a listed policy")
            .says("To roll back, activate this text.")
            .needs(Permission::ReadPolicy)
            .answer(200, "The text.", Some(("application/toml", shape::any_text())))
            .problems(&["unknown-policy"]),
    ]
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<PolicyVersions>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let versions = asked.api.people().policy_versions(tenant).await.map_err(to_problem)?.into_iter();
    let row = |Stored { hash, name, at_ms, by, active, .. }| PolicyVersion { hash, name, at_ms, by, active };
    Ok(Json(PolicyVersions { versions: versions.map(row).collect() }))
}

async fn text(Path((tenant, hash)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let text = asked.api.people().policy_version_text(tenant, &hash).await.map_err(to_problem)?;
    let text = text
        .ok_or_else(|| Problem::not_found("unknown-policy", "the tenant's versions do not list this hash, or its text is lost"))?;
    Ok(([("content-type", "application/toml")], text.to_string()).into_response())
}
