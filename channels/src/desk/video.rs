//! `POST /v1/desk/video`: the agent's side of video and screen sharing.

use super::command::conversation_of;
use super::service::DeskService;
use crate::json::Object;
use crate::request::{Reply, body};
use crate::shared::agent;
use crate::video::http::Caller;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use std::sync::Arc;

pub(super) async fn video(State(desk): State<Arc<DeskService>>, headers: HeaderMap, request: Request) -> Reply {
    let grant = agent(&desk.shared, &headers).await?;
    let bytes = body(request).await?;
    let mut object = Object::parse(&bytes)?;
    let conversation = conversation_of(&mut object)?;
    Caller { tenant: grant.tenant, conversation, seat: Some(grant.seat) }.answer(&desk.shared, object).await
}
