//! What a visitor has seen, in inboxes that send unseen replies by e-mail: from `ack` frames and `POST /v1/web/seen`.

use super::rim::resume_page;
use super::service::WebService;
use crate::chat_mail::ChatNote;
use crate::json::Object;
use crate::problem;
use crate::request::{Reply, body};
use crate::shared::admit;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::IntoResponse;
use std::sync::Arc;
use tidegate_model::output::Item;

pub(crate) async fn seen(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let (shared, port) = (&*web.shared, |error| problem::of_port(&error));
    let grant = admit(shared, &headers, None)?.grant;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now())?;
    let bytes = body(request).await?;
    let mut object = Object::parse(&bytes)?;
    let n = object.number("n", u32::MAX.into())? as u32;
    object.finish()?;
    web.sign_ins.check(shared, &grant).await?;
    if web.mails_replies(grant.tenant, grant.account) {
        let page = resume_page(shared, &grant, n.saturating_sub(1), 1).await.map_err(port)?;
        if page.first().is_some_and(|item| item.n == n && matches!(item.item, Item::FromSeat { .. } | Item::FileFromSeat { .. })) {
            ChatNote::Seen { n }.log(&*shared.ingress, &grant, &[]).await.map_err(port)?;
        }
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}
