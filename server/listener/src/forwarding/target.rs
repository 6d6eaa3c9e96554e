//! Reads from a request's head whose tenant it is for, and whether it may be repeated.
//!
//! Nothing is verified here: a forged token only sends its request to a shard that refuses it.

use super::Name;
use axum::http::request::Parts;
use axum::http::{Method, header};
use data_encoding::BASE64URL_NOPAD;
use serde::Deserialize;
use tidegate_channels::auth::TOKEN_BYTES_MAX;
use tidegate_channels::{is_served_anywhere, percent_decode_str};
use tidegate_model::TenantId;

/// Who answers a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The node that has it, whatever its tenant.
    ThisNode,
    Tenant(TenantId),
    /// The tenant that has this inbox or account.
    Named(Name),
    /// Any data node, which may find that the request is for a tenant elsewhere.
    Unknown,
}

pub(super) fn of(head: &Parts) -> Target {
    let path = head.uri.path();
    let Some(rest) = path.strip_prefix("/v1/") else { return Target::ThisNode };
    // A preflight has no token, and every node knows every inbox's origins.
    let is_preflight = head.method == Method::OPTIONS && (rest.starts_with("web/") || rest.starts_with("desk/"));
    if is_preflight || is_served_anywhere(path) || is_about_node(path) {
        return Target::ThisNode;
    }
    let parameter = |name| parameter(head.uri.query().unwrap_or_default(), name);
    let mut segments = rest.split('/');
    let found = match [(); 4].map(|()| segments.next()) {
        // A move must be seen and ended while its shard is down.
        [Some("tenants"), _, Some("move"), None] => Some(Target::ThisNode),
        [Some("tenants"), Some(tenant), ..] | [Some("cells"), _, Some("tenants"), Some(tenant)] => id(tenant).map(Target::Tenant),
        [Some("callbacks" | "mail"), Some(name), ..] => Some(Target::Named(Name::Account(decode(name)))),
        [Some("web"), Some("inbox" | "logo"), ..] => {
            parameter("inbox").map(|name| Target::Named(Name::Inbox(decode(&name.replace('+', " ")))))
        }
        [Some("wall"), ..] => parameter("tenant").and_then(id).map(Target::Tenant),
        [Some("web" | "desk" | "voice" | "auth"), ..] => bearer(head).and_then(claimed_tenant).map(Target::Tenant),
        _ => None,
    };
    found.unwrap_or(Target::Unknown)
}

/// Whether the answer is about the node that gives it, so that no other may give it.
pub(super) fn is_about_node(path: &str) -> bool {
    matches!(path, "/healthz" | "/readyz" | "/metrics" | "/v1/drain") || path.starts_with("/v1/cells/") && path.ends_with("/lead")
}

/// Whether neither the request nor its response can hold what customers and agents have said.
pub(super) fn may_cross_regions(path: &str) -> bool {
    let Some(rest) = path.strip_prefix("/v1/") else { return true };
    let mut segments = rest.split('/');
    match [(); 3].map(|()| segments.next()) {
        [Some("tenants"), _, part] => matches!(part, None | Some("suspend" | "resume" | "deletion" | "move")),
        [Some("web" | "desk" | "voice" | "mail" | "callbacks" | "backups"), ..] => false,
        _ => true,
    }
}

/// Whether a request may be sent again although it may have been carried out. Callbacks and mail are stored once by their own ids.
pub(super) fn is_repeatable(head: &Parts) -> bool {
    let is_under = |start| head.uri.path().starts_with(start);
    let has_key = is_under("/v1/tenants/") && head.headers.contains_key("idempotency-key");
    head.method.is_safe() || has_key || is_under("/v1/callbacks/") || is_under("/v1/mail/")
}

pub(super) fn bearer(head: &Parts) -> Option<&str> {
    let (scheme, token) = head.headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(token)
}

/// The tenant that a customer's or an agent's token names. An API token names none.
fn claimed_tenant(token: &str) -> Option<TenantId> {
    #[derive(Deserialize)]
    struct Claims {
        tenant: u32,
    }
    let claims = token.split('.').nth(1).filter(|_| token.len() <= TOKEN_BYTES_MAX)?;
    let claims: Claims = serde_json::from_slice(&BASE64URL_NOPAD.decode(claims.as_bytes()).ok()?).ok()?;
    Some(TenantId(claims.tenant))
}

fn parameter<'q>(query: &'q str, name: &str) -> Option<&'q str> {
    query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
}

fn id(text: &str) -> Option<TenantId> {
    decode(text).parse().ok().map(TenantId)
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
