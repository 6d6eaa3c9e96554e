//! What every request passes: the token and its reach, the size of the body, the form of parameters, and the last word on
//! errors (nothing leaves that is an error and no problem+json).
//!
//! It refuses to know what a route does. Drive it: [`Api::allow`], [`body`], [`Query`] in each handler.

use super::Api;
use super::json::Fields;
use super::paging::{CURSOR, invalid_cursor};
use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, TryStreamExt, stream};
use tidegate_http::Problem;
pub(super) use tidegate_http::fields::decimal;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::port::PortError;
use tidegate_store::auth::{AdminGrant, Permission};

/// Longest query string, in bytes.
pub const QUERY_BYTES_MAX: usize = 1_024;

impl Api {
    /// Whether a request may see contacts' attributes, which can hold personal data as transcripts do.
    pub(super) fn shows_attributes(&self, headers: &HeaderMap) -> bool {
        self.grant(headers, Permission::ReadTranscripts).is_ok()
    }

    /// The grant of a request's token, when it permits `need` everywhere.
    pub(super) fn allow(&self, headers: &HeaderMap, need: Permission) -> Result<AdminGrant, Problem> {
        let grant = self.grant(headers, need)?;
        if grant.tenant.is_some() {
            return Err(forbidden("this token is limited to one tenant; a node-wide token is needed"));
        }
        Ok(grant)
    }

    /// The grant of a request's token, when it permits `need` at a tenant that exists here.
    pub(super) fn allow_at(&self, headers: &HeaderMap, need: Permission, tenant: &str) -> Result<(AdminGrant, TenantId), Problem> {
        let grant = self.grant(headers, need)?;
        self.reach(grant.tenant, tenant).map(|tenant| (grant, tenant))
    }

    /// The tenant that a path names, if it exists here and the token is not limited to another.
    pub(super) fn reach(&self, only: Option<TenantId>, tenant: &str) -> Result<TenantId, Problem> {
        let id = decimal(tenant).and_then(|id| u32::try_from(id).ok()).map(TenantId);
        // A tenant of somebody else and one that does not exist look the same.
        let id = id.filter(|id| only.is_none_or(|only| only == *id));
        id.map_or(Ok(()), |id| self.check_not_deleted(id).and_then(|()| self.check_not_elsewhere(id)))?;
        match id.filter(|id| self.node(*id).has_tenant(*id)) {
            Some(id) => self.node(id).check_past_start(id).map(|()| id).map_err(|_| catching_up()),
            None => {
                id.map_or(Ok(()), |id| self.check_not_missing(id))?;
                Err(Problem::not_found("unknown-tenant", "the tenant does not exist on this node, or this token cannot access it")
                    .at("tenant"))
            }
        }
    }

    /// The grant of a request's token, when it permits `need` anywhere: the caller looks at its reach.
    pub(super) fn grant(&self, headers: &HeaderMap, need: Permission) -> Result<AdminGrant, Problem> {
        let grant = self.who(headers)?;
        if !grant.role.may(need) {
            let roles: Vec<_> = need.roles().iter().map(|role| role.word()).collect();
            let detail = format!("{need} is needed (roles: {}); this token has the role {}", roles.join(", "), grant.role);
            return Err(forbidden(detail));
        }
        Ok(grant)
    }

    /// The holder of a request's token.
    pub(super) fn who(&self, headers: &HeaderMap) -> Result<AdminGrant, Problem> {
        let Some(token) = bearer(headers) else {
            return Err(unauthorised("send exactly one header Authorization: Bearer <token>"));
        };
        if self.admins().check(token).is_none() {
            self.check_knows_grants()?;
        }
        let has_expired = || self.security().is_some_and(|security| security.tokens.has_expired(token));
        let grant = self
            .holder(token)
            .ok_or_else(|| unauthorised(if has_expired() { "the token has expired" } else { "unknown token" }))?;
        grant.tenant.map_or(Ok(()), |tenant| self.check_active(tenant)).map(|()| grant)
    }

    /// Refuses the tokens and sessions of a suspended or deleted tenant.
    pub(super) fn check_active(&self, tenant: TenantId) -> Result<(), Problem> {
        self.people().lifecycle(tenant).check().map_err(|error| Problem::of_port(&error))
    }

    /// A node-wide token still reaches a suspended tenant.
    pub(super) fn check_not_deleted(&self, tenant: TenantId) -> Result<(), Problem> {
        match self.people().lifecycle(tenant).check() {
            Err(error @ PortError::Deleted) => Err(Problem::of_port(&error)),
            _ => Ok(()),
        }
    }

    /// Fails while a node that has just started may still have tokens and users that the cluster has ended.
    pub(super) fn check_knows_grants(&self) -> Result<(), Problem> {
        if self.cells().first().cluster().is_none_or(|cluster| cluster.knows_grants()) {
            return Ok(());
        }
        Err(catching_up())
    }

    /// The holder of a token: one that the API made, or a configured one.
    pub(super) fn holder(&self, token: &str) -> Option<AdminGrant> {
        let made = self.security().and_then(|security| security.tokens.check(token));
        made.or_else(|| self.admins().check(token).cloned())
    }
}

pub(super) fn catching_up() -> Problem {
    Problem::of("busy", "this node is catching up with the cluster; try again").after(tidegate_model::Millis(250))
}

/// The bearer token of a request. Two headers, or a token with anything around it, are no token: two readers of one request
/// must not find two holders.
pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let mut values = headers.get_all(header::AUTHORIZATION).iter();
    let (Some(value), None) = (values.next(), values.next()) else { return None };
    let (scheme, token) = value.to_str().ok()?.split_once(' ')?;
    (scheme.eq_ignore_ascii_case("bearer") && token.bytes().all(|byte| byte.is_ascii_graphic())).then_some(token)
}

fn unauthorised(detail: &'static str) -> Problem {
    Problem::of("unauthorised", detail).at("Authorization")
}

pub(super) fn forbidden(detail: impl Into<std::borrow::Cow<'static, str>>) -> Problem {
    Problem::of("forbidden", detail).at("Authorization")
}

/// Reads a body of at most `limit` bytes.
pub(super) async fn body(headers: &HeaderMap, body: Body, limit: usize) -> Result<Bytes, Problem> {
    let too_large = || Problem::of("too-large", format!("the body may have at most {limit} bytes"));
    let announced =
        headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()).and_then(|text| text.parse::<u64>().ok());
    if announced.is_some_and(|bytes| bytes > limit as u64) {
        return Err(too_large());
    }
    // One byte more than the limit tells "too large" from a connection that broke.
    match axum::body::to_bytes(body, limit).await {
        Ok(bytes) => Ok(bytes),
        Err(error) if is_limit(&error) => Err(too_large()),
        Err(_) => Err(Problem::malformed("the body is shorter than its declared length")),
    }
}

/// The middleware of a route whose fields are all optional: a missing body becomes `{}`.
pub(super) async fn default_body(request: Request, next: Next) -> Response {
    if request.body().size_hint().lower() > 0 {
        return next.run(request).await;
    }
    // A chunked body may turn out to be empty. Nothing is read before the handler has admitted the request.
    let or_empty_object = |body: Body| {
        let mut chunks = body.into_data_stream().try_filter(|chunk| std::future::ready(!chunk.is_empty())).fuse();
        let filled = async move {
            let first = chunks.next().await.unwrap_or(Ok(Bytes::from_static(b"{}")));
            stream::iter([first]).chain(chunks)
        };
        Body::from_stream(stream::once(filled).flatten())
    };
    next.run(request.map(or_empty_object)).await
}

fn is_limit(error: &axum::Error) -> bool {
    let mut source: Option<&dyn std::error::Error> = Some(error);
    while let Some(error) = source {
        if error.to_string().contains("length limit exceeded") {
            return true;
        }
        source = error.source();
    }
    false
}

/// Reads a body that may be what a `GET` returned: without its `read_only` fields, and without those of `nullable` that are null.
pub(super) fn writable_fields(body: &[u8], read_only: &[&'static str], nullable: &[&'static str]) -> Result<Fields, Problem> {
    let fields = Fields::read(body)?;
    let value: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    let nulls = nullable.iter().filter(|name| value[**name].is_null());
    for name in read_only.iter().chain(nulls).copied().filter(|name| fields.has(name)) {
        fields.any(name)?;
    }
    Ok(fields)
}

/// Checks the Content-Type of a body.
pub(super) fn content_type(headers: &HeaderMap, allowed: &[&str]) -> Result<(), Problem> {
    let Some(value) = headers.get(header::CONTENT_TYPE) else { return Ok(()) };
    let essence = value.to_str().unwrap_or_default().split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    if allowed.contains(&essence.as_str()) {
        return Ok(());
    }
    let detail = format!("expected {}", allowed.join(" or "));
    Err(Problem::of("media-type", detail).at("Content-Type"))
}

/// The parameters of a query string, strictly: known names, once each.
pub(super) struct Query<'q> {
    pairs: Vec<(&'q str, &'q str)>,
}

impl<'q> Query<'q> {
    /// Takes `query` apart and refuses unknown and repeated names.
    pub(super) fn read(query: Option<&'q str>, known: &[&str]) -> Result<Self, Problem> {
        let query = query.unwrap_or_default();
        if query.len() > QUERY_BYTES_MAX {
            return Err(Problem::parameter("query", format!("{} bytes; the limit is {QUERY_BYTES_MAX}", query.len())));
        }
        let mut pairs: Vec<(&str, &str)> = Vec::new();
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            if !known.contains(&name) {
                let detail = match known {
                    [] => "this route takes no parameters".to_owned(),
                    known => format!("unknown parameter; valid parameters: {}", known.join(", ")),
                };
                return Err(Problem::of("unknown-parameter", detail).at(name.chars().take(64).collect::<String>()));
            }
            if pairs.iter().any(|(other, _)| *other == name) {
                return Err(Problem::parameter(name, "appears twice"));
            }
            pairs.push((name, value));
        }
        Ok(Self { pairs })
    }

    /// A parameter as it was written.
    pub(super) fn value(&self, name: &str) -> Option<&'q str> {
        self.pairs.iter().find(|(other, _)| *other == name).map(|(_, value)| *value)
    }

    /// A parameter with its escapes resolved.
    pub(super) fn text(&self, name: &str) -> Result<Option<String>, Problem> {
        let decode = |value: &str| percent_encoding::percent_decode_str(&value.replace('+', " ")).decode_utf8().map(String::from);
        self.value(name).map(decode).transpose().map_err(|_| Problem::parameter(name, "expected percent-encoded UTF-8"))
    }

    /// One of some named values.
    pub(super) fn choice<T: Copy>(&self, name: &str, choices: &[(&str, T)]) -> Result<Option<T>, Problem> {
        let Some(text) = self.value(name) else { return Ok(None) };
        let expected = || format!("expected one of {}", choices.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(", "));
        choices
            .iter()
            .find(|(word, _)| *word == text)
            .map(|(_, value)| Some(*value))
            .ok_or_else(|| Problem::parameter(name, expected()))
    }

    /// The number that `cursor` holds; 0 when absent, for the first page.
    pub(super) fn cursor(&self) -> Result<u64, Problem> {
        self.value(CURSOR).map_or(Ok(0), |text| decimal(text).ok_or_else(|| invalid_cursor(CURSOR)))
    }

    /// The parameter that says where a page begins, in a list that takes `other` in place of `cursor`.
    pub(super) fn cursor_or(&self, other: &'static str) -> Result<&'static str, Problem> {
        match (self.value(CURSOR), self.value(other)) {
            (Some(_), Some(_)) => Err(Problem::parameter(other, format!("give either {CURSOR} or {other}, not both"))),
            (Some(_), None) => Ok(CURSOR),
            (None, _) => Ok(other),
        }
    }

    /// A switch: absent or `false`, `true`.
    pub(super) fn switch(&self, name: &str) -> Result<bool, Problem> {
        match self.value(name) {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(Problem::parameter(name, "expected true or false")),
        }
    }

    /// An integer within a range.
    pub(super) fn integer(&self, name: &str, range: std::ops::RangeInclusive<u64>, default: u64) -> Result<u64, Problem> {
        match self.value(name) {
            None => Ok(default),
            Some(text) => match text.parse::<u64>() {
                Ok(value) if range.contains(&value) && !text.starts_with('+') => Ok(value),
                _ => Err(Problem::parameter(name, format!("expected an integer from {} to {}", range.start(), range.end()))),
            },
        }
    }
}

/// An id in a path: decimal, not 0, no sign, no leading zero: one spelling for one id.
pub(super) fn id<T: TryFrom<u64>>(name: &str, text: &str) -> Result<T, Problem> {
    let id = decimal(text).and_then(|id| T::try_from(id).ok());
    id.ok_or_else(|| Problem::parameter(name, "expected a non-zero decimal id without a sign or leading zeros"))
}

/// A conversation's id in a path.
pub(super) fn conversation(text: &str) -> Result<ConversationId, Problem> {
    let wrong = || Problem::parameter("conversation", "expected a non-zero id of 1 to 32 hexadecimal digits");
    hexadecimal(text).map(ConversationId).ok_or_else(wrong)
}

/// The number of a hexadecimal id.
pub(super) fn hexadecimal(text: &str) -> Option<u128> {
    let is_hex = (1..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_hex { u128::from_str_radix(text, 16).ok().filter(|id| *id != 0) } else { None }
}

/// The last word: an error that is no problem yet becomes one.
pub(super) async fn problems_only(request: Request, next: Next) -> Response {
    let response = next.run(request).await;
    let status = response.status();
    let is_problem = response.headers().get(header::CONTENT_TYPE).is_some_and(|value| value == "application/problem+json");
    let is_page = response.headers().get(header::CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/html"));
    if !(status.is_client_error() || status.is_server_error()) || is_problem || is_page {
        return response;
    }
    let (slug, detail) = match status {
        StatusCode::REQUEST_TIMEOUT | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => {
            ("timeout", "the request may or may not have been applied: retry with the same Idempotency-Key")
        }
        StatusCode::NOT_FOUND => ("no-such-route", "no such path"),
        StatusCode::METHOD_NOT_ALLOWED => ("method", "see the Allow header"),
        StatusCode::INTERNAL_SERVER_ERROR => ("internal", "see the node's log"),
        // What axum itself refuses: a path that is no UTF-8 once its escapes are resolved.
        _ => ("bad-parameter", "invalid path"),
    };
    let mut problem = Problem::of(slug, detail).into_response();
    if let Some(allow) = response.headers().get(header::ALLOW) {
        problem.headers_mut().insert(header::ALLOW, allow.clone());
    }
    problem
}
