//! `POST /v1/web/email_transcript`: hands a visitor's request to the inbox's mailbox, which may run on another node.

use super::service::WebService;
use crate::problem;
use crate::request::{Reply, body};
use crate::shared::admit;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Response;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::port::BoxFuture;

/// The query by which a mailbox knows this request among its callbacks.
pub const TRANSCRIPT_QUERY: &str = "transcript";

/// Answers a request to `/v1/callbacks/NAME` where that account runs. The server adds it to each request. If a request has a tenant
/// as an extension, the name is the one within that tenant.
#[derive(Clone)]
pub struct Callbacks(pub Arc<dyn Fn(Request) -> BoxFuture<Response> + Send + Sync>);

pub(crate) async fn email_transcript(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let shared = &*web.shared;
    let admission = admit(shared, &headers, None)?;
    let _slot = web.place()?;
    shared.rates.take(&admission.grant, shared.now())?;
    let mailbox = shared.inbox_of(&admission.grant)?.brand.transcript_mailbox.clone().filter(|_| admission.may_write);
    let Some((mailbox, callbacks)) = mailbox.zip(request.extensions().get::<Callbacks>().cloned()) else {
        return Err(Problem::of("forbidden", "this inbox does not send transcripts"));
    };
    let mut passed = Request::post(format!("/v1/callbacks/{mailbox}?{TRANSCRIPT_QUERY}")).extension(admission.grant.tenant);
    if let Some(token) = headers.get(header::AUTHORIZATION) {
        passed = passed.header(header::AUTHORIZATION, token);
    }
    let passed = passed.body(Body::from(body(request).await?));
    let response = (callbacks.0)(passed.map_err(|_| Problem::of("internal", "the mailbox's name is not valid"))?).await;
    // Without a leader, or while the mailbox starts, the answer has no body.
    let is_answered = response.status() == StatusCode::ACCEPTED || response.headers().contains_key(header::CONTENT_TYPE);
    if is_answered { Ok(response) } else { Err(problem::busy(Millis(1_000))) }
}
