//! A tenant's own part of the audit log.
//!
//! The node's hash chain is left out, and so is the identity of anybody who acted from outside the tenant.

use super::audit::OWN_TOKEN;
use super::op::{Declare, Op, get};
use super::request::Asked;
use super::shape;
use super::tokens::RECORDS_MAX;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_http::Problem;
use tidegate_store::audit::{Record, audit_of_tenant};
use tidegate_store::auth::Permission;
use tokio::sync::Semaphore;
use utoipa::ToSchema;

const PAGE_MAX: u64 = 1_000;
const OUTCOMES: [&str; 4] = ["asked", "done", "refused", "failed"];
/// What people do for themselves. These are recorded under a tenant only for its own members.
const OWN_ACTIONS: [&str; 7] = [
    "person.sign_in",
    "person.sign_out",
    "user.accept_invitation",
    "user.change_password",
    "user.set_up_totp",
    "user.request_reset",
    "user.reset_password",
];
/// The details that are shown of an action from outside the tenant.
const OUTSIDE_DETAILS: [&str; 2] = ["path", "status"];

/// A search reads whole files, so only a few run at once.
static SEARCHES: Semaphore = Semaphore::const_new(2);

/// One page of a tenant's audit records, newest first.
#[derive(Serialize, ToSchema)]
struct TenantAuditPage {
    records: Vec<TenantAuditRecord>,
    /// `before` for the next page; null at the end. A page can be empty although there is a next one.
    next: Option<String>,
    /// The same, for `cursor`.
    next_cursor: Option<String>,
}

/// A request for an action, or its outcome.
#[derive(Serialize, ToSchema)]
struct TenantAuditRecord {
    /// Numbers rise, with gaps.
    n: u64,
    /// Milliseconds since the Unix epoch.
    at_ms: u64,
    action: String,
    actor: TenantAuditActor,
    /// `asked`, then `done`, `refused` or `failed`.
    outcome: String,
    /// For an outcome: the number of the record that asked.
    of: Option<u64>,
    details: BTreeMap<String, String>,
}

/// Who acted. For the node's operators and anybody else outside the tenant, `role` is `outside` and the rest is empty.
#[derive(Default, Serialize, ToSchema)]
struct TenantAuditActor {
    name: String,
    role: String,
    /// The token's public id.
    token: String,
    /// The client's address.
    from: String,
}

fn is_own(record: &Record) -> bool {
    record.details.contains_key(OWN_TOKEN) || OWN_ACTIONS.contains(&record.action.as_str())
}

impl From<Record> for TenantAuditRecord {
    fn from(record: Record) -> Self {
        let is_own = is_own(&record);
        let Record { n, at_ms, action, actor, outcome, of, mut details, .. } = record;
        details.retain(|name, _| match name.as_str() {
            // The second counts refusals of the whole node.
            OWN_TOKEN | "left_out_before" => false,
            name => is_own || OUTSIDE_DETAILS.contains(&name),
        });
        let actor = if is_own {
            TenantAuditActor { name: actor.name, role: actor.role, token: actor.token, from: actor.from }
        } else {
            TenantAuditActor { role: "outside".to_owned(), ..TenantAuditActor::default() }
        };
        Self { n, at_ms, action, actor, outcome, of, details }
    }
}

pub(super) fn operation() -> Op {
    let number = || shape::integer(0, RECORDS_MAX);
    get("/v1/tenants/{tenant}/audit", read)
        .audited("tenant_audit.read")
        .named("access", "readTenantAudit", "List a tenant's audit records, newest first")
        .says("In a cluster, each node has the records of the requests that it served.")
        .needs(Permission::ReadAudit)
        .query("before", number(), "The `next` value of the previous page.")
        .pages(PAGE_MAX, 100)
        .query("action", shape::any_text(), "An action such as `token.create`, or a group such as `token`.")
        .query("actor", shape::any_text(), "The name of a token or a session, such as `user:ada`.")
        .query("outcome", shape::words(&OUTCOMES), "Only records with this outcome.")
        .query("from_ms", number(), "Only records from this time on, in milliseconds since the Unix epoch.")
        .query("to_ms", number(), "Only records before this time.")
        .answers::<TenantAuditPage>(200, "One page of results.")
        .problems(&["bad-parameter", "unknown-parameter", "no-such-route", "busy"])
}

async fn read(Path(tenant): Path<String>, asked: Asked) -> Result<Json<TenantAuditPage>, Problem> {
    let (tenant, query) =
        asked.read_at(&tenant, &["before", "cursor", "limit", "action", "actor", "outcome", "from_ms", "to_ms"])?;
    let audit = asked.api.secured()?.audit.clone();
    let before = query.integer(query.cursor_or("before")?, 0..=RECORDS_MAX, u64::MAX)?;
    let limit = query.integer("limit", 1..=PAGE_MAX, 100)?;
    let period = query.integer("from_ms", 0..=RECORDS_MAX, 0)?..query.integer("to_ms", 0..=RECORDS_MAX, u64::MAX)?;
    let (action, actor) = (query.text("action")?, query.text("actor")?);
    let outcome = query.choice("outcome", &OUTCOMES.map(|word| (word, word)))?;
    let keep = move |record: &Record| {
        period.contains(&record.at_ms)
            && outcome.is_none_or(|outcome| outcome == record.outcome)
            && action.as_deref().is_none_or(|action| action == record.action || record.action.split('.').next() == Some(action))
            && actor.as_ref().is_none_or(|actor| is_own(record) && *actor == record.actor.name)
    };
    let turn = SEARCHES.acquire().await;
    let search = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        audit_of_tenant(&audit, tenant.0, before, limit as usize, &keep)
    });
    let Ok(Ok((records, next))) = search.await else { return Err(Problem::internal("the audit log cannot be read")) };
    let next = next.map(|n| n.to_string());
    Ok(Json(TenantAuditPage { records: records.into_iter().map(Into::into).collect(), next_cursor: next.clone(), next }))
}
