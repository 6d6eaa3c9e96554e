//! Policies over HTTP: the text in, checked with line and field, activated by an entry; the text out, with its hash as ETag.
//!
//! `If-Match` makes an activation conditional on the policy it replaces: 412 when another one is active, 409 when another
//! activation is under way. `?dry_run=true` checks and changes nothing. It refuses to know what a policy means.

use super::checks::{self, Query};
use super::idempotency::Answer;
use super::request::{Asked, once};
use super::{Api, shape};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::json;
use std::collections::HashMap;
use tidegate_core::OwnerRole;
use tidegate_core::policy::FileFaults;
use tidegate_core::policy::WholePolicy;
use tidegate_http::Problem;
use tidegate_model::ids::TenantId;
use tidegate_model::name::QueueName;
use tidegate_model::policy::Queue;
use tidegate_node::node::{ActivateError, IfActive, PolicyText};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// Largest text of a policy, in bytes: as much as the core reads.
pub const POLICY_BYTES_MAX: usize = 128 * 1024;
/// Types of a policy's text.
pub(super) const TEXT_KINDS: [&str; 3] = ["application/toml", "text/plain", "text/x-toml"];
/// Faults of a text that one answer lists.
const FAULTS_SHOWN_MAX: usize = 64;

/// GET: the active policy's text.
pub(super) async fn read(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let active = asked.api.node(tenant).policy_hash(tenant).await.map_err(|error| Problem::of_port(&error))?;
    let Some(hash) = active else {
        return Err(Problem::not_found("unknown-policy", "the tenant has no active policy: PUT one"));
    };
    let tag = etag(&hash);
    if asked.headers.get(header::IF_NONE_MATCH).is_some_and(|value| value.as_bytes() == tag.as_bytes()) {
        return Ok((StatusCode::NOT_MODIFIED, [(header::ETAG, tag)]).into_response());
    }
    match asked.api.node(tenant).policy_text(hash).await {
        Some(text) => {
            let kind = HeaderValue::from_static("application/toml");
            let tag = HeaderValue::from_str(&tag).unwrap_or_else(|_| HeaderValue::from_static(""));
            Ok(([(header::CONTENT_TYPE, kind), (header::ETAG, tag)], text.to_string()).into_response())
        }
        None => Err(Problem::not_found("unknown-policy", "the policy is active, but its text is not on this node")
            .with("hash", json!(hex(&hash)))),
    }
}

/// PUT: a policy's text.
pub(super) async fn write(
    State(api): State<Api>,
    Path(tenant): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let dry_run = Query::read(query.as_deref(), &["dry_run"]).and_then(|query| query.switch("dry_run"));
    let need = if matches!(dry_run, Ok(true)) { Permission::CheckPolicy } else { Permission::WritePolicy };
    let (grant, tenant) = api.allow_at(&headers, need, &tenant)?;
    let dry_run = dry_run?;
    let expected = condition(&headers)?;
    let text = text(&headers, body).await?;
    let claim = api.claim(&grant, &headers, &format!("{}/policy?{dry_run}", tenant.0), text.as_bytes())?;
    once(&api, &grant, claim, activate(&api, tenant, text, (expected, dry_run), &grant.name)).await
}

async fn text(headers: &HeaderMap, body: Body) -> Result<String, Problem> {
    if headers.contains_key(header::CONTENT_TYPE) && checks::content_type(headers, &["application/json"]).is_ok() {
        // Escaping makes JSON longer than the text in it.
        let bytes = checks::body(headers, body, 4 * POLICY_BYTES_MAX).await?;
        let fields = super::json::Fields::read(&bytes)?;
        let text = fields.prose("text", 0..=POLICY_BYTES_MAX)?;
        return fields.end().map(|()| text);
    }
    checks::content_type(headers, &TEXT_KINDS)?;
    let bytes = checks::body(headers, body, POLICY_BYTES_MAX).await?;
    String::from_utf8(bytes.into())
        .map_err(|error| Problem::malformed(format!("invalid UTF-8 at byte {}", error.utf8_error().valid_up_to())))
}

async fn activate(
    api: &Api,
    tenant: TenantId,
    text: String,
    (expected, dry_run): (IfActive, bool),
    by: &str,
) -> Result<Answer, Problem> {
    let source = PolicyText { file: "policy.toml".to_owned(), text };
    let before = api.node(tenant).policy_hash(tenant).await.ok().flatten();
    let done = api.node(tenant).activate(tenant, source, expected, dry_run).await.map_err(|error| problem(&error))?;
    if done.activated && before != Some(done.hash) {
        api.people().record_activation(tenant, before, &done, by).await;
    }
    let body = json!({ "name": done.name, "hash": hex(&done.hash), "activated": done.activated, "dry_run": dry_run });
    let body = if dry_run { body } else { super::names::warn_of_resources(api, tenant, body).await };
    Ok(Answer { status: StatusCode::OK, etag: Some(etag(&done.hash)), body })
}

pub(super) fn condition(headers: &HeaderMap) -> Result<IfActive, Problem> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default().trim().to_owned());
    match (text(header::IF_MATCH), text(header::IF_NONE_MATCH)) {
        (None, None) => Ok(IfActive::Any),
        (Some(_), Some(_)) => Err(Problem::parameter("If-None-Match", "send If-Match or If-None-Match, not both")),
        (Some(tag), None) if tag == "*" => Ok(IfActive::Some),
        (None, Some(tag)) if tag == "*" => Ok(IfActive::None),
        (None, Some(_)) => Err(Problem::parameter("If-None-Match", "expected * (write only if there is none yet)")),
        (Some(tag), None) => {
            let hash = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"')).and_then(|tag| blake3::Hash::from_hex(tag).ok());
            match hash {
                Some(hash) => Ok(IfActive::Is(*hash.as_bytes())),
                None => Err(Problem::parameter("If-Match", "expected one ETag: 64 hexadecimal digits in quotes, or *")),
            }
        }
    }
}

pub(super) fn problem(error: &ActivateError) -> Problem {
    match error {
        ActivateError::Invalid(errors) => invalid(errors),
        ActivateError::UnderWay => Problem::of("policy-under-way", "read the active policy again, then retry with If-Match"),
        ActivateError::Changed { active } => {
            Problem::of("policy-changed", "read the active policy again, merge, then retry with its ETag")
                .at("If-Match")
                .with("active", json!(active.as_ref().map(hex)))
        }
        ActivateError::Port(error) => Problem::of_port(error),
        ActivateError::Refused(outcome) => Problem::of_outcome(*outcome).unwrap_or_else(|| Problem::internal("unexpected outcome")),
        _ => Problem::internal("unexpected outcome"),
    }
}

pub(super) fn invalid(errors: &FileFaults) -> Problem {
    let detail = errors.0.first().map_or_else(|| "no cause was given".to_owned(), ToString::to_string);
    let field = errors.0.first().map(|error| error.field.clone()).unwrap_or_default();
    Problem::of("policy-invalid", detail).at(field).with("faults", json!(errors.0.len())).with("errors", json!(faults(errors)))
}

/// As [`invalid`], for a text that the caller never saw: its lines would mean nothing.
pub(super) fn invalid_edit(mut errors: FileFaults, text: &str, context: &str) -> Problem {
    for error in &mut errors.0 {
        // For a wrong type or an unknown key, only the line says where.
        let line = text.lines().nth((error.line as usize).wrapping_sub(1)).filter(|_| error.field == "policy");
        if let Some(key) = line.and_then(|line| line.split('=').next()) {
            error.field = key.trim_matches([' ', '\t', '[', ']']).to_owned();
        }
        (error.line, error.column) = (0, 0);
    }
    let Some(first) = errors.0.first() else { return invalid(&errors) };
    let detail = format!("{context}{}: {}; {}", first.field, first.problem, first.remedy);
    let problem = Problem::of("policy-invalid", detail.trim_end_matches("; ").to_owned());
    problem.at(first.field.clone()).with("faults", json!(errors.0.len())).with("errors", json!(faults(&errors)))
}

fn faults(errors: &FileFaults) -> Vec<PolicyFault> {
    let fault = |error: &tidegate_core::policy::FileFault| PolicyFault {
        file: error.file.clone(),
        line: error.line,
        column: error.column,
        field: error.field.clone(),
        problem: error.problem.clone(),
        remedy: error.remedy.clone(),
    };
    errors.0.iter().take(FAULTS_SHOWN_MAX).map(fault).collect()
}

/// One error in a policy.
#[derive(Serialize, ToSchema)]
pub(super) struct PolicyFault {
    file: String,
    /// Line, from 1; 0 if the error has no particular location.
    line: u32,
    column: u32,
    /// The field, as a path.
    field: String,
    /// What is wrong.
    problem: String,
    /// What to do.
    remedy: String,
}

/// The effect that activating the policy would have on waiting contacts.
#[derive(Serialize, ToSchema, Default)]
pub(super) struct SwapEffect {
    /// Contacts waiting or offered.
    waiting: u64,
    /// Contacts whose step is not in the new policy; they move to the nearest earlier step.
    steps_gone: u64,
    /// Contacts whose queue the new policy neither has nor replaces. It cannot be activated while there are any.
    queues_gone: u64,
}

/// The result of validating a policy.
#[derive(Serialize, ToSchema)]
pub(super) struct PolicyChecked {
    /// Whether it could be activated.
    valid: bool,
    /// Its hash: the ETag that it would have.
    hash: String,
    /// Number of errors; at most 64 are listed.
    faults: usize,
    /// The errors.
    errors: Vec<PolicyFault>,
    /// The effect of activating it now; null for an invalid policy.
    swap: Option<SwapEffect>,
}

/// POST policy/validate: everything that an activation would say, and nothing that it would do.
pub(super) async fn validate(Path(tenant): Path<String>, asked: Asked, body: Body) -> Result<Json<PolicyChecked>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let text = text(&asked.headers, body).await?;
    let hash = blake3::hash(text.as_bytes()).to_hex().to_string();
    match WholePolicy::parse("policy.toml", &text) {
        Err(errors) => Ok(Json(PolicyChecked { valid: false, hash, faults: errors.0.len(), errors: faults(&errors), swap: None })),
        Ok(policy) => {
            let swap = swap_effect(&asked.api, tenant, &policy).await?;
            Ok(Json(PolicyChecked { valid: true, hash, faults: 0, errors: Vec::new(), swap: Some(swap) }))
        }
    }
}

async fn swap_effect(api: &Api, tenant: TenantId, policy: &WholePolicy) -> Result<SwapEffect, Problem> {
    let named = |queue: &Queue| -> Vec<(QueueName, Vec<String>)> {
        let steps: Vec<String> = queue.steps.iter().map(|s| s.name.clone()).collect();
        core::iter::once(&queue.name).chain(&queue.replaces).map(|name| (QueueName::of(name), steps.clone())).collect()
    };
    let new: HashMap<QueueName, Vec<String>> = policy.queues.iter().flat_map(named).collect();
    let mut effect = SwapEffect::default();
    let names = super::names::Names::read(api, tenant).await?;
    super::conversations::each(api, tenant, |view| {
        let Some(contact) = view.contact.filter(|c| matches!(c.role, OwnerRole::Waiting | OwnerRole::Offered)) else { return };
        // A scheduled task needs its queue, but does not wait yet.
        effect.waiting += u64::from(contact.requested_at.is_some() || contact.role == OwnerRole::Offered);
        match new.get(&contact.queue) {
            None => effect.queues_gone += 1,
            Some(steps) => {
                let kept = names.step(contact.queue, contact.step).is_some_and(|name| steps.iter().any(|s| *s == name));
                effect.steps_gone += u64::from(!kept);
            }
        }
    })
    .await?;
    Ok(effect)
}

/// What an activation is answered with.
pub(super) fn activated_shape() -> RefOr<Schema> {
    super::names::with_warnings(shape::open_object(&[
        ("name", shape::any_text()),
        ("hash", shape::any_text()),
        ("activated", shape::switch()),
        ("dry_run", shape::switch()),
    ]))
}

pub(super) fn hex(hash: &[u8; 32]) -> String {
    data_encoding::HEXLOWER.encode(hash)
}

pub(super) fn etag(hash: &[u8; 32]) -> String {
    format!("\"{}\"", hex(hash))
}
