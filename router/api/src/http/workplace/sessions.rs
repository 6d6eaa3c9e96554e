//! The rules for people's sign-ins, and the renewal of their sessions.

use super::BODY_BYTES_MAX;
use crate::http::checks::{self, Query};
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TOKEN_SCHEME, post};
use crate::http::{Api, SIGN_IN_LIFE_S, shape};
use axum::Json;
use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::http::HeaderMap;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_store::auth::{TokensError, is_session};
use utoipa::ToSchema;

/// How people sign in.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignInRules {
    /// How long a session lasts unless it is renewed, in seconds.
    pub session_s: u64,
    /// Whether a new password that is easy to guess is refused.
    pub rejects_common_passwords: bool,
    /// Who needs a one-time code beside their password.
    pub totp: TotpRule,
}

/// Who needs a one-time code.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TotpRule {
    /// Nobody.
    Off,
    /// Users who have set up an app.
    Optional,
    /// Every user.
    Required,
}

impl Default for SignInRules {
    fn default() -> Self {
        Self { session_s: SIGN_IN_LIFE_S, rejects_common_passwords: false, totp: TotpRule::Off }
    }
}

/// For how long after the sign-in a session of this name can be renewed, in seconds. An identity provider does not tell us when it
/// removes somebody, so it is asked again every day.
pub(in crate::http) fn renewable_s(name: &str) -> u64 {
    if name.starts_with("oidc:") { 86_400 } else { 7 * 86_400 }
}

/// A session after its renewal.
#[derive(Serialize, ToSchema)]
struct Renewal {
    /// Use this one from now on. It may be the same as before.
    token: String,
    /// Null for a token that is no person's session; it is left as it is.
    expires_in_s: Option<u64>,
}

pub(super) fn operation() -> Op {
    post("/v1/auth/renew", renew)
        .unaudited("it only extends a sign-in, which is in the audit")
        .named("access", "renewSession", "Renew a session")
        .says("A session can be renewed for seven days after a sign-in with a password, and for one day after single sign-on.")
        .secured(TOKEN_SCHEME, "Takes any API token or desk token.".into())
        .reads("RenewSession", shape::object(&[]))
        .answers::<Renewal>(200, "The session.")
        .problems(&["unauthorised"])
}

async fn renew(
    State(api): State<Api>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Renewal>, Problem> {
    let grant = api.who(&headers).ok();
    if grant.is_none() {
        api.desk_agent(&headers).await?;
    }
    Query::read(query.as_deref(), &[])?;
    checks::content_type(&headers, &["application/json"])?;
    let body = checks::body(&headers, body, BODY_BYTES_MAX).await?;
    Fields::read(&body)?.end()?;
    let (security, token) = (api.secured()?, checks::bearer(&headers).unwrap_or_default().to_owned());
    let life_s = api.sign_in_rules().session_s;
    let renewed = match grant {
        None => security.desk.renew_desk_session(&token, life_s),
        Some(grant) if grant.token.is_empty() || !is_session(&grant.name) => None,
        Some(grant) => {
            let id = grant.token.clone();
            let left = tokio::task::spawn_blocking(move || security.tokens.renew(&grant.token, life_s, renewable_s(&grant.name)));
            let left_s = match left.await {
                Ok(Ok(left_s)) => left_s,
                Ok(Err(TokensError::Unknown)) => return Err(Problem::of("unauthorised", "the session has ended; sign in again")),
                _ => return Err(Problem::internal("the session could not be renewed; check the node's disk")),
            };
            api.tell_of_token(&id).await;
            Some((token.clone(), left_s))
        }
    };
    let (renewed, expires_in_s) = renewed.unzip();
    Ok(Json(Renewal { token: renewed.unwrap_or(token), expires_in_s }))
}

impl Api {
    pub(in crate::http) fn sign_in_rules(&self) -> SignInRules {
        self.workplace().map(|workplace| workplace.sign_in).unwrap_or_default()
    }
}
