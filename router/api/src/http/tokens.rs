//! API tokens, seats' desk tokens and the audit over HTTP.
//!
//! ```text
//! POST   /v1/tokens                              {"name","role","tenant","seat","life_s"}: the text is shown once
//! GET    /v1/tokens
//! DELETE /v1/tokens/{id}
//! POST   /v1/tokens/{id}/rotate                  {"grace_s","life_s"}: both secrets are good meanwhile
//! POST   /v1/tenants/{tenant}/seats/{seat}/token {"life_s"}: a desk token for a page that embeds the desk
//! GET    /v1/audit?after=&limit=
//! ```
//!
//! Nobody makes a token that may more than the maker, or that reaches a tenant which the maker does not. A repeated
//! Idempotency-Key is answered with the same token's row and without its text. Writes are blocking and leave the runtime's
//! threads alone. It refuses to know how tokens are kept.

use super::Api;
use super::audit::{Details, Security};
use super::checks;
use super::errors::to_problem;
use super::idempotency::{self, Answer, KEPT_FOR};
use super::json::Fields;
use super::paging::AFTER;
use super::request::{Asked, Ready, Sent};
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::port::{AgentGrant, PortError};
use tidegate_model::time::Millis;
use tidegate_people::{AgentKey, Error, Removal};
use tidegate_store::auth::{AdminGrant, GRACE_S_MAX, LIFE_S_MAX, LIFE_S_MIN, Minted, NewToken, Permission, Role, TokenView};
use tidegate_store::auth::{TokensError, given_token_name, stored_token_name};

/// Newest record that may be named: every reader of JSON has integers of that size.
pub(super) const RECORDS_MAX: u64 = (1 << 53) - 1;

/// Largest body here, in bytes.
const BODY_BYTES_MAX: usize = 4 * 1024;
/// Records of one page of the audit.
const PAGE_MAX: u64 = 1_000;
/// Longest life of a seat's desk token, in seconds: a shift.
pub const DESK_LIFE_S_MAX: u64 = 12 * 3_600;
/// Life of an API token when none is asked for, in seconds: 90 days.
const LIFE_S_DEFAULT: u64 = 90 * 86_400;

impl Api {
    pub(super) fn secured(&self) -> Result<Arc<Security>, Problem> {
        self.security().cloned().ok_or_else(|| to_problem(Error::NoTokens))
    }

    /// A token as responses show it.
    fn token_row(&self, view: &TokenView) -> Value {
        let mut row = json!(view);
        row["name"] = json!(given_token_name(&view.name));
        if let Some(creator) = self.people().creator_of(view) {
            row["created_by"] = json!(given_token_name(&creator));
        }
        row
    }

    /// Refuses to make a token that no majority of nodes would know.
    async fn may_mint(&self) -> Result<(), Problem> {
        match self.cells().first().cluster() {
            Some(cluster) if !cluster.can_tell_of_tokens().await => Err(Problem::of_port(&PortError::AskAgain { leader: None })),
            _ => Ok(()),
        }
    }
}

/// POST a token.
pub(super) async fn create(sent: Sent) -> Result<Response, Problem> {
    let (grant, security) = (sent.api.grant(&sent.headers, sent.need)?, sent.api.secured()?);
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let new = new_token(&ready.api, &ready.grant, &ready.body).await?;
    let request = idempotency::key(&ready.headers, &ready.grant.name, "tokens")?.map(|key| key.of_tenant(ready.grant.tenant));
    let id = request.map(|request| security.tokens.id_of_request(&request, KEPT_FOR.as_secs() * 1_000));
    // The first request may have reached another node, or this one before a restart.
    match id.as_deref().and_then(|id| security.tokens.view(id)) {
        Some(first) if is_made_from(&first, &new) => {
            Ok(super::shown(Answer::of(StatusCode::CREATED, &ready.api.token_row(&first)), true))
        }
        Some(_) => Err(idempotency::conflict()),
        None => minted(&ready, "tokens", StatusCode::CREATED, move || security.tokens.create_as(&new, id)).await,
    }
}

fn is_made_from(token: &TokenView, new: &NewToken) -> bool {
    (&token.name, token.role, token.tenant) == (&new.name, new.role.word(), new.tenant.map(|tenant| tenant.0))
        && token.seat == new.seat.map(|seat| seat.0.to_string())
        && token.expires_ms - token.created_ms == new.life_s * 1_000
}

/// Makes a text once: what is kept for the key is the token's row without it.
async fn minted(
    ready: &Ready,
    path: &str,
    status: StatusCode,
    make: impl FnOnce() -> Result<Minted, TokensError> + Send + 'static,
) -> Result<Response, Problem> {
    let mut text = None;
    let act = async {
        ready.api.may_mint().await?;
        let minted = blocking(make).await?;
        ready.api.people().tell_of_token(&minted.view.id).await;
        let is_new = status == StatusCode::CREATED;
        ready.api.people().note_holder(&minted.view, &ready.grant, is_new).await;
        if !is_new {
            ready.api.people().note_rotation(&minted.view.id).await;
        }
        text = Some(minted.text);
        Ok(Answer::of(status, &ready.api.token_row(&minted.view)))
    };
    let response = ready.once(path, act).await?;
    Ok(with_text(response, text).await)
}

/// GET the tokens within reach.
pub(super) async fn list(asked: Asked) -> Result<Json<Value>, Problem> {
    let (grant, security) = (asked.api.grant(&asked.headers, asked.need)?, asked.api.secured()?);
    asked.query(&[])?;
    let rows: Vec<_> =
        security.tokens.list().into_iter().filter(|row| reaches(&grant, row)).map(|row| asked.api.token_row(&row)).collect();
    Ok(Json(json!({ "tokens": rows })))
}

/// DELETE a token.
pub(super) async fn revoke(Path(id): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (_, security) = known(&asked.api, &asked.headers, asked.need, &id)?;
    asked.query(&[])?;
    let view = blocking(move || security.tokens.revoke(&id)).await?;
    if !asked.api.people().tell_of_token(&view.id).await || !asked.api.people().reaches_shards_of(view.tenant.map(TenantId)) {
        let why = "the token is revoked on this node, and will be on the others once they respond; retry to confirm";
        return Err(Problem::of("busy", why).after(Millis(1_000)));
    }
    asked.api.people().note_removal(TenantId::NONE, &Removal::Token { id: view.id.clone() }).await;
    Ok(detailed(Json(asked.api.token_row(&view)).into_response(), &view))
}

/// POST a rotation.
pub(super) async fn rotate(Path(id): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let (grant, security) = known(&sent.api, &sent.headers, sent.need, &id)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(&ready.body)?;
    let grace_s = fields.integer("grace_s", 0..=GRACE_S_MAX as i64, Some(0))? as u64;
    let life_s = fields.has("life_s").then(|| fields.integer("life_s", LIFE_S_MIN as i64..=LIFE_S_MAX as i64, None)).transpose()?;
    fields.end()?;
    let life_s = life_s.map(i64::cast_unsigned);
    minted(&ready, &format!("tokens/{id}/rotate"), StatusCode::OK, move || security.tokens.rotate_for(&id, grace_s, life_s)).await
}

/// POST a desk token for a seat.
pub(super) async fn seat(Path((tenant, seat)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (api, security) = (&ready.api, ready.api.secured()?);
    let seat = SeatId(checks::id::<u64>("seat", &seat)?);
    let fields = Fields::read(&ready.body)?;
    let life_s = fields.integer("life_s", LIFE_S_MIN as i64..=DESK_LIFE_S_MAX as i64, Some(3_600))? as u64;
    fields.end()?;
    let (access, is_there) = api.seat_access(tenant, seat).await?;
    if !is_there {
        return Err(Problem::not_found("unknown-seat", "the tenant has no such seat: PUT the agent first").at("seat"));
    }
    if access.disabled {
        return Err(disabled());
    }
    api.people()
        .note_drawer(AgentKey { tenant, seat, removals: access.removals }, &ready.grant, life_s)
        .await
        .map_err(to_problem)?;
    let token = security.desk.desk_token_of(&AgentGrant { tenant, seat }, access.generation, life_s);
    let token = token.map_err(|_| Problem::internal("the desk token could not be signed"))?;
    let answer = json!({ "seat": seat.0.to_string(), "token": token, "life_s": life_s });
    let mut response = (StatusCode::CREATED, [("cache-control", "no-store")], Json(answer)).into_response();
    response.extensions_mut().insert(Details(vec![("seat", seat.0.to_string()), ("life_s", life_s.to_string())]));
    Ok(response)
}

pub(super) fn disabled() -> Problem {
    Problem::not_found("unknown-seat", "this agent is disabled: PUT the agent with \"disabled\": false first").at("seat")
}

/// GET a page of the audit.
pub(super) async fn audit(asked: Asked) -> Result<Json<Value>, Problem> {
    let (_, security) = (asked.api.allow(&asked.headers, asked.need)?, asked.api.secured()?);
    let query = asked.query(&[AFTER, "cursor", "limit"])?;
    let after = query.integer(query.cursor_or(AFTER)?, 0..=RECORDS_MAX, 0)?;
    let limit = query.integer("limit", 1..=PAGE_MAX, 100)? as usize;
    let head = security.audit.head();
    let read = tokio::task::spawn_blocking(move || security.audit.read(after, limit)).await;
    let records = match read {
        Ok(Ok(records)) => records,
        _ => return Err(Problem::internal("the audit log cannot be read; run `tidegate audit verify`")),
    };
    let next = if records.len() == limit { records.last().map(|record| record.n.to_string()) } else { None };
    Ok(Json(json!({ "records": records, "next": next, "next_cursor": next, "head": head.to_string() })))
}

fn read_new_token(grant: &AdminGrant, body: &[u8]) -> Result<NewToken, Problem> {
    let fields = Fields::read(body)?;
    let name = fields.text("name", 1..=NAME_BYTES_MAX)?;
    let words = Role::ALL.map(|role| (role.word(), role));
    let role = fields.word("role", &words, None)?;
    let tenant = fields.integer("tenant", 0..=i64::from(u32::MAX), Some(0))?;
    let seat = fields.opt_id("seat")?.map(SeatId);
    let life_s = fields.integer("life_s", LIFE_S_MIN as i64..=LIFE_S_MAX as i64, Some(LIFE_S_DEFAULT as i64))? as u64;
    fields.end()?;
    let tenant = u32::try_from(tenant).ok().filter(|id| *id != 0).map(TenantId);
    if grant.tenant.is_some() && tenant != grant.tenant {
        return Err(Problem::field("/tenant", "this token can create tokens only for its own tenant"));
    }
    Ok(NewToken { name: stored_token_name(&name), role, tenant, seat, life_s })
}

async fn new_token(api: &Api, grant: &AdminGrant, body: &[u8]) -> Result<NewToken, Problem> {
    let new = read_new_token(grant, body)?;
    if let Some(tenant) = new.tenant
        && !api.people().tenant_exists(tenant).await
    {
        return Err(to_problem(Error::UnknownTenant));
    }
    // A seat's token is for the one seat: whoever may draw desk tokens may make it.
    if new.role != Role::Agent && !new.role.is_within(grant.role) {
        return Err(checks::forbidden(format!("the role {} has permissions that {} lacks", new.role, grant.role)));
    }
    Ok(new)
}

/// A token that the caller may see.
fn known(api: &Api, headers: &HeaderMap, need: Permission, id: &str) -> Result<(AdminGrant, Arc<Security>), Problem> {
    let (grant, security) = (api.grant(headers, need)?, api.secured()?);
    match security.tokens.view(id).filter(|row| reaches(&grant, row)) {
        Some(_) => Ok((grant, security)),
        None => Err(unknown()),
    }
}

fn reaches(grant: &AdminGrant, row: &TokenView) -> bool {
    grant.tenant.is_none_or(|only| row.tenant == Some(only.0))
}

fn unknown() -> Problem {
    Problem::not_found("unknown-token", "the token does not exist, has expired or was revoked").at("id")
}

async fn blocking<T: Send + 'static>(change: impl FnOnce() -> Result<T, TokensError> + Send + 'static) -> Result<T, Problem> {
    match tokio::task::spawn_blocking(change).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(TokensError::Unknown)) => Err(unknown()),
        Ok(Err(TokensError::TooMany)) => {
            let title = "Too many tokens";
            Err(Problem::new("too-many-tokens", StatusCode::INSUFFICIENT_STORAGE, title, TokensError::TooMany.to_string()))
        }
        Ok(Err(error @ TokensError::Seat)) => Err(Problem::field("/seat", error.to_string())),
        Ok(Err(error @ (TokensError::Name | TokensError::Life | TokensError::Grace))) => Err(Problem::field("", error.to_string())),
        Ok(Err(error)) => {
            tracing::error!(%error, "API tokens cannot be written");
            Err(Problem::internal("the tokens cannot be written; nothing has changed; see the node's log"))
        }
        Err(_) => Err(Problem::internal("the token update panicked")),
    }
}

/// The row with the token's text, which is in no kept answer.
async fn with_text(response: Response, text: Option<String>) -> Response {
    let (Some(text), true) = (text, response.status().is_success()) else { return response };
    let (mut parts, body) = response.into_parts();
    let bytes = axum::body::to_bytes(body, BODY_BYTES_MAX).await.unwrap_or_default();
    let Ok(mut row) = serde_json::from_slice::<Value>(&bytes) else {
        return Problem::internal("the token's row cannot be shown").into_response();
    };
    let details = ["id", "name", "role", "tenant"].map(|name| (name, row[name].to_string().trim_matches('"').to_owned()));
    row["token"] = json!(text);
    parts.headers.remove("content-length");
    parts.headers.insert("cache-control", axum::http::HeaderValue::from_static("no-store"));
    parts.extensions.insert(Details(details.to_vec()));
    Response::from_parts(parts, Body::from(row.to_string()))
}

fn detailed(mut response: Response, view: &TokenView) -> Response {
    let details = vec![("id", view.id.clone()), ("name", view.name.clone()), ("role", view.role.to_owned())];
    response.extensions_mut().insert(Details(details));
    response
}
