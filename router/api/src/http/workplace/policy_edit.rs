//! The route that applies changes to a policy's text, so that a form needs no TOML parser. It stores nothing.

use super::port;
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, post};
use crate::http::policy::{POLICY_BYTES_MAX, hex};
use crate::http::request::Sent;
use crate::http::shape;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use serde_json::Value;
use tidegate_http::Problem;
use tidegate_people::{Change, EditedText};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const CHANGES_MAX: usize = 256;
const PATH_BYTES_MAX: usize = 256;

/// A policy's text after some changes. It is neither validated nor activated.
#[derive(Serialize, ToSchema)]
struct EditedPolicy {
    text: String,
    /// The same as JSON.
    #[schema(value_type = Object)]
    document: Value,
    /// The active policy's hash, for `If-Match`.
    hash: Option<String>,
}

pub(super) fn operation() -> Op {
    let change = shape::object(&[("path", true, shape::line(1, PATH_BYTES_MAX)), ("value", true, shape::anything())]);
    let body = [("text", false, shape::prose(0, POLICY_BYTES_MAX)), ("changes", false, shape::list(change, CHANGES_MAX))];
    post("/v1/tenants/{tenant}/policy/edit", edit)
        .unaudited("it returns a text, and nothing changes")
        .named("policies", "editPolicy", "Apply changes to a policy's text, without activating it")
        .says(
            "`text` defaults to the active policy. A `path` is a JSON pointer, such as `/queue/0/offer_timeout`; `-` appends to a \
             list. Missing tables and lists are created, and the value null removes a key. Comments are kept.",
        )
        .needs(Permission::ReadPolicy)
        .reads("EditPolicy", shape::object(&body))
        .answers::<EditedPolicy>(200, "The new text.")
        .problems(&["unknown-policy"])
}

async fn edit(Path(tenant): Path<String>, sent: Sent) -> Result<Json<EditedPolicy>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, 3 * POLICY_BYTES_MAX).await?;
    let ((given, changes), node) = (read(&ready.body)?, ready.api.node(tenant));
    let active = node.policy_hash(tenant).await.map_err(port)?;
    let text = match (given, active) {
        (Some(text), _) => Some(text),
        (None, Some(hash)) => node.policy_text(hash).await.map(|text| text.to_string()),
        (None, None) => None,
    };
    let text =
        text.ok_or_else(|| Problem::not_found("unknown-policy", "the active policy's text is not on this node; send `text`"))?;
    let edited = EditedText::new(&text, &changes).map_err(to_problem)?;
    Ok(Json(EditedPolicy { text: edited.text(), document: edited.to_json(), hash: active.as_ref().map(hex) }))
}

fn read(body: &[u8]) -> Result<(Option<String>, Vec<Change>), Problem> {
    let fields = Fields::read(body)?;
    let text = fields.optional_prose("text", 0..=POLICY_BYTES_MAX)?;
    let change = |change: Fields| {
        let read = (change.text("path", 1..=PATH_BYTES_MAX)?, change.any("value")?);
        change.end().map(|()| read)
    };
    let changes = fields.objects("changes", CHANGES_MAX)?.into_iter().map(change).collect::<Result<_, _>>()?;
    fields.end().map(|()| (text, changes))
}
