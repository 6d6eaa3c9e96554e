//! An AI agent's choices as a menu message (`msgmenu`), which official accounts and WeCom have in two spellings.
//!
//! A menu reads like the numbered text and costs one reply, as that does. The text goes instead if the choices do not fit a menu, or
//! if the platform refuses it.

use super::api::{Api, ApiError};
use super::errors::Meaning;
use super::official::{TEXT_BYTES_MAX, texts};
use crate::provider::Health;
use crate::provider::choices::Question;
use serde_json::{Value, json};
use tidegate_model::port::{Delivery, Ingress, Undelivered};

/// WeCom's limits. Official accounts document none, and are held to the same.
const HEAD_BYTES_MAX: usize = 1_024;
const BUTTONS_MAX: usize = 10;
const BUTTON_BYTES_MAX: usize = 128;

/// Whose spelling of a menu.
#[derive(Clone, Copy)]
pub(super) enum Dialect {
    Official,
    WeCom,
}

/// A text as the platform's messages: one menu if it offers choices.
pub(super) async fn messages(ingress: &dyn Ingress, delivery: &Delivery, text: &str, dialect: Dialect) -> Vec<Value> {
    let fits = |question: &Question<'_>| {
        text.len() <= TEXT_BYTES_MAX
            && (1..=HEAD_BYTES_MAX).contains(&question.lead.len())
            && question.buttons.len() <= BUTTONS_MAX
            && question.buttons.iter().all(|(_, line)| line.len() <= BUTTON_BYTES_MAX)
    };
    let Some(Question { lead, buttons }) = Question::of(ingress, delivery, text).await.filter(fits) else { return texts(text) };
    let buttons = buttons.iter().map(|(tap, line)| json!({"id": tap.id(), "content": line}));
    let menu = match dialect {
        Dialect::Official => json!({"head_content": lead, "list": Value::from_iter(buttons), "tail_content": ""}),
        Dialect::WeCom => {
            json!({"head_content": lead, "list": Value::from_iter(buttons.map(|click| json!({"type": "click", "click": click})))})
        }
    };
    vec![json!({"msgtype": "msgmenu", "msgmenu": menu})]
}

/// Sends one of a delivery's messages. Some accounts may not send menus, such as test accounts: they send the delivery's text.
pub(super) async fn post(
    api: &Api,
    health: &Health,
    path: &str,
    mut message: Value,
    delivery: &Delivery,
) -> Result<Value, ApiError> {
    let answer = api.post(path, &message).await;
    if let Err(error @ ApiError::Refused { code, .. }) = &answer
        && matches!(api.meaning(*code), Meaning::Never(Undelivered::Content | Undelivered::Refused))
        && message.as_object_mut().and_then(|members| members.remove("msgmenu")).is_some()
    {
        health.note(format_args!("a menu was refused, so the choices go as text: {error}"));
        message["msgtype"] = "text".into();
        message["text"] = json!({"content": String::from_utf8_lossy(&delivery.body)});
        return api.post(path, &message).await;
    }
    answer
}
