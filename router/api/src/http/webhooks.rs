//! A tenant's webhooks over HTTP: made, changed, removed; secrets rotated; places rewound; dead letters listed and sent again.
//!
//! ```text
//! GET, POST          /v1/tenants/{t}/webhooks
//! GET, PATCH, DELETE /v1/tenants/{t}/webhooks/{id}
//! POST               …/{id}/rotate  /rewind  /test  /dead-letters/{event}/resend
//! GET                …/{id}/dead-letters?after=&limit=
//! ```
//!
//! A secret is in the answer that makes it and nowhere else. Reading needs an operator (a URL may be half a secret), writing
//! an administrator. Whoever delivers does it ([`forward`]). It refuses to know how events are delivered.

use super::idempotency::{self, Answer, Key};
use super::json::Fields;
use super::request::{Asked, Sent};
use super::{Api, checks, forward};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::ids::TenantId;
use tidegate_node::node::NodeHandle;
use tidegate_node::webhook::{self, Draft, HookView, Letter, URL_BYTES_MAX, Webhooks};
use tidegate_people::Removal;
use tidegate_store::events::{Body as Text, EventNo, EventNoError, Names, PATTERNS_MAX, cloud_event};

/// Largest body of these routes, in bytes.
pub const WEBHOOK_BYTES_MAX: usize = 8 * 1024;
/// Longest time for which a replaced secret goes on signing, in seconds.
const KEEP_MAX_S: i64 = 7 * 86_400;
/// Dead letters of one page.
const PAGE_MAX: u64 = 100;

/// What may be wrong with a body that is no more than an empty object.
pub(super) const BODY_PROBLEMS: [&str; 7] =
    ["malformed", "too-deep", "too-many-values", "bad-field", "unknown-field", "too-large", "media-type"];

/// What is done with a tenant's webhooks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Act {
    List,
    Read,
    Letters { after: EventNo, max: usize },
    Create,
    Change,
    Remove,
    Rotate,
    Rewind,
    Test,
    Resend { event: String },
}

/// What somebody who was let in wants of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Wish {
    pub tenant: TenantId,
    /// Of which; 0 for all.
    id: u32,
    act: Act,
    /// It is done once under this key.
    pub key: Option<Key>,
    pub body: Vec<u8>,
}

/// GET all of a tenant.
pub(super) async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    forward::fulfil(&asked.api, Wish { tenant, id: 0, act: Act::List, key: None, body: Vec::new() }).await
}

/// The ids of a tenant's webhooks.
pub(super) async fn ids(api: &super::Api, tenant: TenantId) -> Result<Vec<String>, Problem> {
    if !api.home(tenant).has_webhooks() {
        return Ok(Vec::new());
    }
    let listed = forward::fulfil(api, Wish { tenant, id: 0, act: Act::List, key: None, body: Vec::new() }).await?;
    let bytes = axum::body::to_bytes(listed.into_body(), usize::MAX).await.ok();
    let list: Option<Value> = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let list = list.ok_or_else(|| Problem::internal("the list of webhooks cannot be read"))?;
    Ok(list["webhooks"].as_array().into_iter().flatten().filter_map(|hook| hook["id"].as_str().map(str::to_owned)).collect())
}

/// GET one.
pub(super) async fn read(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    forward::fulfil(&asked.api, Wish { tenant, id: checks::id("id", &id)?, act: Act::Read, key: None, body: Vec::new() }).await
}

/// GET a page of dead letters.
pub(super) async fn letters(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["after", "limit"])?;
    let after = query.value("after").unwrap_or("0");
    let after = after.parse().map_err(|error: EventNoError| Problem::parameter("after", error.to_string()))?;
    let act = Act::Letters { after, max: query.integer("limit", 1..=PAGE_MAX, PAGE_MAX)? as usize };
    forward::fulfil(&asked.api, Wish { tenant, id: checks::id("id", &id)?, act, key: None, body: Vec::new() }).await
}

/// POST a new one.
pub(super) async fn create(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, None, "create", Act::Create).await
}

/// PATCH some fields.
pub(super) async fn change(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, Some(&id), "change", Act::Change).await
}

/// DELETE one.
pub(super) async fn remove(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, Some(&id), "remove", Act::Remove).await
}

/// POST for a new secret.
pub(super) async fn rotate(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, Some(&id), "rotate", Act::Rotate).await
}

/// POST a place to deliver from again.
pub(super) async fn rewind(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, Some(&id), "rewind", Act::Rewind).await
}

/// POST a ping to the receiver and say how it went.
pub(super) async fn test(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    write(sent, &tenant, Some(&id), "test", Act::Test).await
}

/// POST a dead letter on its way again.
pub(super) async fn resend(Path((tenant, id, event)): Path<(String, String, String)>, sent: Sent) -> Result<Response, Problem> {
    let event: String = event.chars().take(64).collect();
    write(sent, &tenant, Some(&id), &format!("resend/{event}"), Act::Resend { event }).await
}

/// What every write here has in common: an administrator, the webhook's id, a key that may be given.
async fn write(sent: Sent, tenant: &str, id: Option<&str>, name: &str, act: Act) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(tenant, WEBHOOK_BYTES_MAX).await?;
    let id = id.map_or(Ok(0), |id| checks::id::<u32>("id", id))?;
    let key = idempotency::key(&ready.headers, &ready.grant.name, &format!("webhooks/{tenant}/{id}/{name}"))?;
    let body = ready.body.to_vec();
    let removes = matches!(act, Act::Remove);
    let response = forward::fulfil(&ready.api, Wish { tenant, id, act, key, body }).await?;
    if removes {
        ready.api.people().note_removal(tenant, &Removal::Webhook { id }).await;
    }
    Ok(response)
}

/// Removes a webhook that a restore has brought back, if it has.
pub(super) async fn remove_again(api: &Api, tenant: TenantId, id: u32) -> Result<(), Problem> {
    match forward::fulfil(api, Wish { tenant, id, act: Act::Remove, key: None, body: Vec::new() }).await {
        Err(problem) if problem.status != StatusCode::NOT_FOUND => Err(problem),
        _ => Ok(()),
    }
}

impl Wish {
    /// Whether it may be done twice without anybody noticing.
    pub(super) const fn is_read(&self) -> bool {
        matches!(self.act, Act::List | Act::Read | Act::Letters { .. })
    }

    /// Does it here.
    pub(super) async fn perform(&self, node: &NodeHandle, hooks: &Webhooks) -> Result<Answer, Problem> {
        let (tenant, id) = (self.tenant, self.id);
        // Fields that may all be left out, with their body.
        let fields = Fields::read(if self.body.is_empty() { b"{}" } else { &self.body })?;
        let (status, body) = match &self.act {
            // At most 32 of a tenant: one page.
            Act::List => {
                let rows: Vec<Value> = hooks.list(tenant).iter().map(shown).collect();
                (StatusCode::OK, json!({ "webhooks": rows }))
            }
            Act::Read => (StatusCode::OK, shown(&hooks.view(tenant, id)?)),
            Act::Letters { after, max } => {
                let letters = hooks.letters(tenant, id, *after, *max)?;
                let mut names = Names::default();
                node.learn_names(tenant, &mut names).await;
                let next = if letters.len() == *max { letters.last().map(|letter| letter.event.no.to_string()) } else { None };
                let rows: Vec<Value> = letters.iter().map(|letter| shown_letter(letter, &names)).collect();
                (StatusCode::OK, json!({ "dead_letters": rows, "next": next }))
            }
            Act::Create => {
                let draft = Draft {
                    url: Some(fields.text("url", 1..=URL_BYTES_MAX * 16)?),
                    secret: fields.optional_text("secret", 1..=128)?,
                    ..draft(&fields)?
                };
                fields.end()?;
                let (view, secret) = hooks.create(tenant, draft).await?;
                (StatusCode::CREATED, with_secret(&view, secret))
            }
            Act::Change => {
                let draft = Draft { url: fields.optional_text("url", 1..=URL_BYTES_MAX * 16)?, ..draft(&fields)? };
                fields.end()?;
                (StatusCode::OK, shown(&hooks.change(tenant, id, draft).await?))
            }
            Act::Remove => {
                fields.end()?;
                hooks.remove(tenant, id).await?;
                (StatusCode::OK, json!({ "id": id.to_string(), "removed": true }))
            }
            Act::Rotate => {
                let keep = fields.integer("keep_old_s", 0..=KEEP_MAX_S, Some(86_400))?;
                let secret = fields.optional_text("secret", 1..=128)?;
                fields.end()?;
                let keep = Duration::from_secs(u64::try_from(keep).unwrap_or(0));
                let (view, secret) = hooks.rotate(tenant, id, secret, keep).await?;
                (StatusCode::OK, with_secret(&view, secret))
            }
            Act::Rewind => {
                let after = fields.text("after", 1..=64)?;
                fields.end()?;
                let after = after.parse().map_err(|error: EventNoError| Problem::field("/after", error.to_string()))?;
                (StatusCode::OK, shown(&hooks.rewind(tenant, id, after).await?))
            }
            Act::Test => {
                fields.end()?;
                let (delivered, why) = match hooks.ping(tenant, id).await? {
                    webhook::Answer::Taken => (true, Value::Null),
                    webhook::Answer::Gone => (false, json!("410 Gone")),
                    webhook::Answer::Failed { why, .. } => (false, json!(why)),
                };
                (StatusCode::OK, json!({ "delivered": delivered, "failure": why }))
            }
            Act::Resend { event } => {
                fields.end()?;
                let no: EventNo = event.parse().map_err(|error: EventNoError| Problem::parameter("event", error.to_string()))?;
                hooks.resend(tenant, id, no).await?;
                (StatusCode::ACCEPTED, json!({ "id": no.to_string() }))
            }
        };
        Ok(Answer { status, etag: None, body })
    }
}

fn shown_letter(letter: &Letter, names: &Names) -> Value {
    json!({
        "id": letter.event.no.to_string(), "attempts": letter.attempts, "first_ms": letter.first_ms,
        "last_ms": letter.last_ms, "failure": letter.why, "event": cloud_event(&letter.event, names, &Text::Withheld),
    })
}

fn draft(fields: &Fields) -> Result<Draft, Problem> {
    Ok(Draft {
        // A list ten times too long is counted by the filter, which says what is allowed.
        types: fields.texts("types", PATTERNS_MAX, 1..=64)?,
        include_bodies: fields.flag("include_bodies")?,
        paused: fields.flag("paused")?,
        ..Draft::default()
    })
}

fn shown(view: &HookView) -> Value {
    let subscription = &view.subscription;
    let secrets: Vec<Value> = subscription
        .secrets
        .iter()
        .map(|secret| {
            let hint: String = secret.text.chars().take("whsec_".len() + 4).collect();
            json!({ "hint": format!("{hint}…"), "until_ms": secret.until_ms })
        })
        .collect();
    json!({
        "id": subscription.id.to_string(), "url": subscription.url, "types": subscription.types,
        "include_bodies": subscription.include_bodies, "paused": subscription.pause.is_some(),
        "pause": subscription.pause.map(webhook::Pause::slug), "secrets": secrets, "created_ms": subscription.created_ms,
        "read": view.read.to_string(), "pending": view.pending, "in_flight": view.in_flight, "dead_letters": view.letters,
        "delivered": view.counts.delivered, "attempts": view.counts.attempts, "failures": view.counts.failures,
        "dead": view.counts.dead, "breaks": view.counts.breaks, "receiver_rests": view.is_broken, "gaps": view.gaps,
        "last_gap": view.last_gap.map(|(from, oldest)| json!({ "from": from.to_string(), "oldest": oldest.to_string() })),
        "last_failure": view.last_failure, "lag_entries": view.lag_entries, "oldest_pending_ms": view.oldest.map(|at| at.0),
    })
}

fn with_secret(view: &HookView, secret: String) -> Value {
    let mut body = shown(view);
    body["secret"] = json!(secret);
    body
}
