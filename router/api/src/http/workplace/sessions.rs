//! The renewal of people's sessions.

use super::BODY_BYTES_MAX;
use crate::http::checks::{self, Query};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TOKEN_SCHEME, post};
use crate::http::{Api, shape};
use axum::Json;
use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::http::HeaderMap;
use serde::Serialize;
use tidegate_http::Problem;
use utoipa::ToSchema;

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
    let token = checks::bearer(&headers).unwrap_or_default().to_owned();
    let renewed = api.people().renew_session(grant, &token).await.map_err(to_problem)?;
    let (renewed, expires_in_s) = renewed.unzip();
    Ok(Json(Renewal { token: renewed.unwrap_or(token), expires_in_s }))
}
