//! The policies that were active before, for a diff or a rollback. Their texts are with the node's policies.

use super::port;
use crate::http::op::{Declare, Op, get};
use crate::http::policy::hex;
use crate::http::request::Asked;
use crate::http::{Api, shape};
use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_node::node::ActivePolicy;
use tidegate_store::auth::Permission;
use tidegate_store::documents::Document;
use utoipa::ToSchema;

const VERSIONS_MAX: usize = 50;

/// A policy that is or was active. Of one that did not come over the API, only the hash is known.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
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
#[derive(Default, Serialize, Deserialize, ToSchema)]
struct PolicyVersions {
    versions: Vec<PolicyVersion>,
}

impl Document for PolicyVersions {
    const KIND: u8 = 4;
    const COUNT_MAX: usize = 1;
}

impl PolicyVersions {
    /// With the active policy first.
    fn with_active(mut self, active: Option<[u8; 32]>) -> Self {
        if let Some(hash) =
            active.map(|hash| hex(&hash)).filter(|hash| self.versions.first().is_none_or(|first| first.hash != *hash))
        {
            self.versions.insert(0, PolicyVersion { hash, ..PolicyVersion::default() });
        }
        self.versions.truncate(VERSIONS_MAX);
        self
    }
}

pub(super) fn operations() -> Vec<Op> {
    vec![
        get("/v1/tenants/{tenant}/policy/versions", list)
            .named("policies", "listPolicyVersions", "List the active policy and those before it")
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

/// Lists a policy that has replaced `before`. It is active whether or not this succeeds.
pub(in crate::http) async fn record_activation(
    api: &Api,
    tenant: TenantId,
    before: Option<[u8; 32]>,
    policy: &ActivePolicy,
    by: &str,
) {
    let Ok(workplace) = api.workplace() else { return };
    let (name, at_ms, by) = (Some(policy.name.clone()), Some(workplace.documents.now_ms()), Some(by.to_owned()));
    let version = PolicyVersion { hash: hex(&policy.hash), name, at_ms, by, active: false };
    let change = move |known: Option<PolicyVersions>| {
        let mut known = known.unwrap_or_default().with_active(before);
        known.versions.insert(0, version);
        Ok(Some(known.with_active(None)))
    };
    if let Err(problem) = api.write_document(tenant, "", change).await {
        tracing::warn!(tenant = tenant.0, "the policy is active, but may be missing from the list of versions: {}", problem.detail);
    }
}

async fn read(api: &Api, tenant: TenantId) -> Result<PolicyVersions, Problem> {
    let active = api.node(tenant).policy_hash(tenant).await.map_err(port)?;
    let mut known = api.workplace()?.documents.get::<PolicyVersions>(tenant, "").unwrap_or_default().with_active(active);
    known.versions.iter_mut().take(1).for_each(|first| first.active = active.is_some());
    Ok(known)
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<PolicyVersions>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    read(&asked.api, tenant).await.map(Json)
}

async fn text(Path((tenant, hash)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let unknown = || Problem::not_found("unknown-policy", "the tenant's versions do not list this hash, or its text is lost");
    // Texts are kept by hash for all tenants, so only a listed one is given.
    let is_listed = read(&asked.api, tenant).await?.versions.iter().any(|version| version.hash == hash);
    let hash = blake3::Hash::from_hex(&hash).ok().filter(|_| is_listed).ok_or_else(unknown)?;
    let text = asked.api.node(tenant).policy_text(*hash.as_bytes()).await.ok_or_else(unknown)?;
    Ok(([("content-type", "application/toml")], text.to_string()).into_response())
}
