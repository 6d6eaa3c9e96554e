//! A campaign's template messages from an official account, and WeChat's reports on them.

use super::{Official, answer_of};
use crate::campaign_message::content::MessageContent;
use crate::outbound::{Dispatched, NotStarted, OptOutBy, OutboundAttempt};
use crate::provider::Callback;
use crate::provider::campaign::{CampaignSender, Report, ReportKind, Submitted};
use crate::provider::event::conversation;
use crate::provider::health::Operation;
use crate::wechat::api::ApiError;
use crate::wechat::door::Knock;
use serde_json::{Map, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::ConversationId;
use tidegate_model::port::{BoxFuture, PushAnswer, Undelivered};

/// The daily quota returns at midnight in China, or when the account's owner resets it.
const QUOTA_PAUSE: Duration = Duration::from_secs(600);
/// WeChat refuses a whole message for one longer `thing` value.
const THING_CHARS_MAX: usize = 20;

impl CampaignSender for Official {
    fn thread(&self, address: &str) -> ConversationId {
        conversation(self.inner.config.account.account, address)
    }

    fn row_address(&self, logged: &str) -> Option<String> {
        Some(logged.to_owned())
    }

    fn dispatch(&self, attempt: &OutboundAttempt, content: &MessageContent) -> BoxFuture<Result<Submitted, NotStarted>> {
        let data: Map<_, _> =
            content.parameters.iter().map(|(name, value)| (name.clone(), json!({"value": fitted(name, value)}))).collect();
        let id = format!("{:x}", attempt.conversation.0);
        let mut message = json!({"touser": attempt.address, "template_id": content.template, "data": data, "client_msg_id": id});
        if !content.link.is_empty() {
            message["url"] = content.link.as_str().into();
        }
        let inner = Arc::clone(&self.inner);
        Box::pin(async move {
            let error = match inner.api.post("/cgi-bin/message/template/send", &message).await {
                Ok(answer) => {
                    inner.health.worked(Operation::Send);
                    return Ok(Submitted { sent_id: answer["msgid"].as_u64().map(|id| id.to_string()), ..Dispatched::Sent.into() });
                }
                Err(error) => error,
            };
            if let ApiError::Refused { code, what } = &error
                && let Some(refusal) = refusal(*code, what)
            {
                inner.health.note(&error);
                return Err(refusal);
            }
            match answer_of(&inner.api, &inner.health, &error) {
                PushAnswer::Later { after } if matches!(error, ApiError::Refused { .. }) => {
                    Err(NotStarted::Limited(Duration::from_millis(after.0)))
                }
                PushAnswer::Later { .. } | PushAnswer::Refused(Undelivered::Account) => {
                    Err(NotStarted::Unavailable(error.to_string()))
                }
                PushAnswer::Refused(_) => Ok(Dispatched::Failed.into()),
                PushAnswer::Sent | PushAnswer::Unknown => Ok(Dispatched::Unknown.into()),
            }
        })
    }

    fn reports(&self, call: &Callback<'_>) -> Vec<Report> {
        let report = || {
            let Ok(Knock::Push(fields)) = self.inner.door.open(call) else { return None };
            let kind = match fields.filled("Status").filter(|_| fields.filled("Event") == Some("TEMPLATESENDJOBFINISH"))? {
                "success" => return None,
                status if status.contains("user block") => ReportKind::OptedOut(OptOutBy::Provider),
                _ => ReportKind::Failed { sent_id: fields.filled("MsgID")?.to_owned() },
            };
            Some(Report { address: fields.filled("FromUserName")?.to_owned(), kind })
        };
        Vec::from_iter(report())
    }
}

/// The codes that concern templates only, and say nothing of the account's replies.
fn refusal(code: i64, what: &str) -> Option<NotStarted> {
    let with_code = |text| format!("{text} (WeChat code {code})");
    Some(match code {
        43101 => NotStarted::OptedOut,
        40003 | 43004 | 43019 => NotStarted::Invalid(with_code("This OpenID does not follow the account")),
        // No row's value is ever empty, so the campaign lacks a field. WeChat spells the word in both ways.
        47003 if what.contains("empty") || what.contains("emtpy") => {
            NotStarted::Unavailable(with_code("The template needs another parameter"))
        }
        47003 => NotStarted::Invalid(with_code("A value does not fit the template")),
        45009 => NotStarted::Limited(QUOTA_PAUSE),
        40036 | 40037 | 40249 | 43116 | 48001 => NotStarted::Unavailable(with_code("The account cannot use this template")),
        _ => return None,
    })
}

fn fitted(name: &str, value: &str) -> String {
    if name.starts_with("thing") && value.chars().count() > THING_CHARS_MAX {
        return value.chars().take(THING_CHARS_MAX - 1).chain(['…']).collect();
    }
    value.to_owned()
}
