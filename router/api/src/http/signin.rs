//! Sign-in of people over HTTP: the way to the provider and back, and the token at its end.
//!
//! ```text
//! GET /v1/auth/methods                     {"token":true,"password":true,"oidc":{"start":...}}
//! GET /v1/auth/oidc/start?return=/desk/    303 to the provider; a cookie binds the browser
//! GET /v1/auth/oidc/callback?code=&state=  303 to /desk/#token=...
//! ```
//!
//! Somebody with several tenants or roles also gets `&switch_token=...`.
//!
//! The token travels in the URL's fragment, which browsers send to nobody. An agent gets a desk token, everybody else an API
//! token of [`SIGN_IN_LIFE_S`] that stands in the list of tokens and can be revoked. The cookie is HttpOnly and SameSite=Lax,
//! holds the state under a keyed hash, and goes with the sign-in: a link that somebody else began signs nobody in. The way
//! back leads to paths of this node alone. Every sign-in is in the audit before its token is given, refused ones at the bounded
//! rate. It refuses to know how an identity is proven: that is `auth`'s matter.
//!
//! Drive it: [`SignIn::new`] into [`super::Security::oidc`].

use super::audit::{Refusals, Security};
use super::checks::Query;
use super::errors::to_problem;
use super::{Api, TotpRule};
use crate::oidc::{OidcError, Provider};
use axum::Json;
use axum::extract::{ConnectInfo, Extension, RawQuery, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use openidconnect::url::form_urlencoded;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use subtle::ConstantTimeEq;
use tidegate_http::Problem;
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_model::mask::mask_text;
use tidegate_people::{Attempt, Error, actor};

/// Name of the cookie that binds a browser to the sign-in that it began.
pub const COOKIE: &str = "tidegate_signin";
/// The default life of what a sign-in gives, in seconds: a shift.
pub const SIGN_IN_LIFE_S: u64 = tidegate_people::DEFAULT_SESSION_S;
/// Longest path to return to, in bytes.
const RETURN_BYTES_MAX: usize = 256;
/// Longest value of a parameter of the way back, in bytes.
const VALUE_BYTES_MAX: usize = 2_048;

/// Sign-in of people.
pub struct SignIn {
    pub(super) provider: Provider,
    key: [u8; 32],
    is_https: bool,
    sub_path: String,
}

impl SignIn {
    /// With a provider; `secret` is the node's. `is_https` says that browsers reach this node by TLS: the cookie then never
    /// goes without.
    pub fn new(provider: Provider, secret: &[u8], is_https: bool) -> Self {
        let provider = provider.shared_by(secret);
        Self { provider, key: blake3::derive_key("tidegate 2026-11-20 sign-in cookie", secret), is_https, sub_path: String::new() }
    }

    /// For a node that a proxy serves under a path such as `/support`.
    #[must_use]
    pub fn under(self, sub_path: String) -> Self {
        Self { sub_path, ..self }
    }

    /// Other logins of agents from now on: each with its tenant, its seat, and how many agents were removed from that seat before.
    /// A login ends when its agent is removed.
    pub fn replace_logins(&self, logins: Vec<(String, TenantId, SeatId, u32)>) {
        self.provider.replace_logins(logins);
    }

    /// Sign-ins under way.
    pub fn pending(&self) -> usize {
        self.provider.pending()
    }

    fn cookie(&self, state: &str, max_age_s: u64) -> String {
        let secure = if self.is_https { "; Secure" } else { "" };
        let value = if max_age_s == 0 { String::new() } else { self.signed(state) };
        format!("{COOKIE}={value}; Path={}/v1/auth/oidc; Max-Age={max_age_s}; HttpOnly; SameSite=Lax{secure}", self.sub_path)
    }

    fn signed(&self, state: &str) -> String {
        format!("{state}.{}", blake3::keyed_hash(&self.key, state.as_bytes()).to_hex())
    }

    /// Whether the browser holds the cookie of this state.
    fn began(&self, headers: &HeaderMap, state: &str) -> bool {
        let cookies = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
        let mut pairs = cookies.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
        let expected = self.signed(state);
        pairs.any(|(name, value)| name == COOKIE && bool::from(value.as_bytes().ct_eq(expected.as_bytes())))
    }
}

/// GET the ways to sign in.
pub(super) async fn methods(State(api): State<Api>, RawQuery(query): RawQuery) -> Result<Json<Value>, Problem> {
    Query::read(query.as_deref(), &[])?;
    let has_oidc = api.security().is_some_and(|security| security.oidc.is_some());
    let has_passwords = api.inner.workplace.get().is_some();
    let oidc = has_oidc.then(|| json!({ "start": "/v1/auth/oidc/start" }));
    let totp = match api.people().sign_in_rules().totp {
        TotpRule::Off => "off",
        TotpRule::Optional => "optional",
        TotpRule::Required => "required",
    };
    Ok(Json(json!({ "token": true, "password": has_passwords, "oidc": oidc, "totp": totp })))
}

/// GET the way to the provider.
pub(super) async fn start(State(api): State<Api>, RawQuery(query): RawQuery) -> Result<Response, Problem> {
    let security = configured(&api)?;
    let Some(oidc) = &security.oidc else { return Err(none()) };
    let parameters = parameters(query.as_deref(), &["return"])?;
    // With or without the sub-path, it leads below it: another application on this host must not get the token.
    let back = parameters
        .first()
        .map_or("/desk/", |(_, path)| path.strip_prefix(&oidc.sub_path).filter(|rest| rest.starts_with('/')).unwrap_or(path));
    if !is_own_path(back) {
        return Err(Problem::parameter("return", "expected a path of this node, such as /desk/"));
    }
    let started = oidc.provider.start(&format!("{}{back}", oidc.sub_path)).await.map_err(|error| problem(&error))?;
    Ok(see_other(&started.url, &oidc.cookie(&started.state, 600)))
}

/// GET the way back.
pub(super) async fn callback(
    State(api): State<Api>,
    from: Option<Extension<ConnectInfo<SocketAddr>>>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let security = configured(&api)?;
    let Some(oidc) = &security.oidc else { return Err(none()) };
    let (from, refusals) = (from.map(|Extension(ConnectInfo(from))| from.ip()), Refusals(Arc::clone(&security)));
    // Providers add parameters of their own (`iss`, `session_state`): others than ours are left alone.
    let given = parameters(query.as_deref(), &[])?;
    let value = |name: &str| given.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str());
    let finished = match (value("state"), value("code")) {
        (Some(state), Some(code)) if oidc.began(&headers, state) => {
            Attempt::new(api.people(), api.rates(), &refusals, from).single_sign_on(&oidc.provider, state, code).await
        }
        (Some(_), None) if value("error").is_some() => Err(OidcError::Code),
        _ => Err(OidcError::State),
    };
    let refusal = match finished {
        Ok((Ok(session), back)) => {
            let more = session.switch_token.map(|token| format!("&switch_token={token}")).unwrap_or_default();
            return Ok(see_other(&format!("{back}#token={}{more}", session.token), &oidc.cookie("", 0)));
        }
        Ok((Err(Error::SignInRefused(why)), _)) => problem(&OidcError::Nobody(why)),
        Ok((Err(error), _)) => to_problem(error),
        Err(error) => {
            let actor = actor("", "unknown", &from.map(|from| from.to_string()).unwrap_or_default());
            super::audit::refused_sign_in(&security, actor, error.to_string()).await;
            problem(&error)
        }
    };
    let mut response = refusal.into_response();
    put_cookie(&mut response, &oidc.cookie("", 0));
    Ok(response)
}

fn configured(api: &Api) -> Result<Arc<Security>, Problem> {
    api.security().cloned().ok_or_else(none)
}

fn none() -> Problem {
    Problem::not_found("no-sign-in", "single sign-on is not configured; use a token")
}

fn problem(error: &OidcError) -> Problem {
    let (slug, status, title) = match error {
        OidcError::Provider(_) | OidcError::Config(_) => {
            ("sign-in-unavailable", StatusCode::SERVICE_UNAVAILABLE, "Sign-in is unavailable")
        }
        OidcError::Nobody(_) => ("forbidden", StatusCode::FORBIDDEN, "Your account has no access to this contact centre"),
        _ => ("sign-in-refused", StatusCode::UNAUTHORIZED, "Sign-in failed"),
    };
    Problem::new(slug, status, title, error.to_string())
}

/// The parameters, decoded; none twice, and when some are known none beside them.
fn parameters(query: Option<&str>, known: &[&str]) -> Result<Vec<(String, String)>, Problem> {
    let query = query.unwrap_or_default();
    if query.len() > 4 * VALUE_BYTES_MAX {
        return Err(Problem::parameter("query", "is too long"));
    }
    let mut pairs: Vec<(String, String)> = Vec::new();
    for (name, value) in form_urlencoded::parse(query.as_bytes()) {
        let shown = mask_text(&name.chars().take(64).collect::<String>());
        if !known.is_empty() && !known.contains(&name.as_ref()) {
            return Err(Problem::parameter(&shown, "unknown parameter"));
        }
        if value.len() > VALUE_BYTES_MAX || pairs.len() == 16 || pairs.iter().any(|(other, _)| *other == name) {
            return Err(Problem::parameter(&shown, "appears twice, or is too long"));
        }
        pairs.push((name.into_owned(), value.into_owned()));
    }
    Ok(pairs)
}

/// A path of this node: browsers read `//host`, `/\host` and controls in other ways than as a path.
fn is_own_path(path: &str) -> bool {
    let plain = path.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'\\' | b'#' | b'"' | b'<' | b'>'));
    let climbs = path.to_ascii_lowercase().replace("%2e", ".").contains("..");
    path.len() <= RETURN_BYTES_MAX && plain && path.starts_with('/') && !path.starts_with("//") && !climbs
}

fn see_other(to: &str, cookie: &str) -> Response {
    let Ok(location) = HeaderValue::from_str(to) else {
        return Problem::internal("the redirect target is not a valid header value").into_response();
    };
    let none = HeaderValue::from_static("no-store");
    let headers = [(header::LOCATION, location), (header::CACHE_CONTROL, none)];
    let mut response = (StatusCode::SEE_OTHER, headers).into_response();
    response.headers_mut().insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    put_cookie(&mut response, cookie);
    response
}

fn put_cookie(response: &mut Response, cookie: &str) {
    if let Ok(cookie) = HeaderValue::from_str(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
}

#[cfg(test)]
mod tests {
    //! The way back leads nowhere else, and a cookie is one browser's.

    use super::*;

    #[test]
    fn only_paths_of_this_node_are_returned_to() {
        for own in ["/", "/desk/", "/wall?x=1", "/a/b-c_d~e"] {
            assert!(is_own_path(own), "{own}");
        }
        let long = format!("/{}", "a".repeat(RETURN_BYTES_MAX));
        for foreign in [
            "",
            "desk",
            "//evil.example",
            "/\\evil.example",
            "https://evil.example",
            "/a\r\nset-cookie: x",
            "/a#token=x",
            "/../x",
            "/%2E%2e/x",
            "/ä",
            &long,
        ] {
            assert!(!is_own_path(foreign), "{foreign}");
        }
        assert!(is_own_path(&long[..RETURN_BYTES_MAX]));
    }

    #[test]
    fn parameters_stand_once() {
        assert!(parameters(Some("state=a&state=b"), &[]).is_err());
        assert!(parameters(Some("return=/x&other=1"), &["return"]).is_err());
        let ok = parameters(Some("state=a%2Bb&iss=https%3A%2F%2Fx"), &[]).expect("read");
        assert_eq!(ok[0], ("state".to_owned(), "a+b".to_owned()));
        for (length, good) in [(VALUE_BYTES_MAX, true), (VALUE_BYTES_MAX + 1, false), (VALUE_BYTES_MAX * 10, false)] {
            assert_eq!(parameters(Some(&format!("code={}", "c".repeat(length))), &[]).is_ok(), good);
        }
    }
}
