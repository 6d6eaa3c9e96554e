//! The past of a customer whom an agent serves: his other conversations, each in its own order and named by its channel.
//!
//! Plain reads beside the desk's socket, because a past is read when somebody wants it and never pushed. The right to read is the
//! router's to judge, anew at every question: it stands as long as the seat serves the customer and the link between his
//! conversations holds. Customers have no such door: a page of theirs reads its own conversation and no other one. It refuses to
//! know what links conversations.

use super::service::DeskService;
use crate::item::{self, conversation_text};
use crate::problem;
use crate::request::{Reply, json, parameters};
use crate::shared::agent;
use axum::extract::{RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use serde::Serialize;
use serde_json::value::RawValue;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::ConversationId;
use tidegate_model::port::{AgentGrant, HistoryPage, PortError};

/// Items of one page.
const PAGE: usize = 100;

#[derive(Serialize)]
struct Others {
    conversation: String,
    others: Vec<Other>,
}

#[derive(Serialize)]
struct Other {
    conversation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    channel: Option<String>,
    by: Vec<&'static str>,
    n: u32,
    /// The time of its last item.
    #[serde(skip_serializing_if = "Option::is_none")]
    at: Option<u64>,
}

#[derive(Serialize)]
struct Page {
    conversation: String,
    /// As the desk's socket sends them.
    items: Vec<Box<RawValue>>,
    n: u32,
}

/// `GET /v1/desk/history?conversation=…[&of=…&after=…]`.
pub(crate) async fn history(State(desk): State<Arc<DeskService>>, RawQuery(raw): RawQuery, headers: HeaderMap) -> Reply {
    let shared = &*desk.shared;
    let AgentGrant { tenant, seat } = agent(shared, &headers).await?;
    let Asked { conversation, of, after } = asked(raw.as_deref())?;
    let foreign = |error| match error {
        PortError::Unknown => Problem::of("foreign-conversation", "an agent can read history only for customers they are serving"),
        error => problem::of_port(&error),
    };
    let Some(of) = of else {
        let mut others = Vec::new();
        for other in shared.desk_port.history(tenant, seat, conversation).await.map_err(foreign)? {
            let last =
                shared.ingress.transcript(tenant, other.conversation, other.n.saturating_sub(1), 1).await.unwrap_or_default();
            others.push(Other {
                conversation: conversation_text(other.conversation),
                channel: shared.inboxes.channel_name(tenant, other.account),
                by: other.by.iter().map(|by| by.slug()).collect(),
                n: other.n,
                at: last.first().map(|item| item.at.0),
            });
        }
        return Ok(json(StatusCode::OK, &Others { conversation: conversation_text(conversation), others }));
    };
    let page = HistoryPage { of, after, max: PAGE };
    // An assignee reads their own conversation here while they have no claim on it.
    let is_own = of == conversation && shared.desk_port.is_assignee(tenant, seat, of).await.map_err(foreign)?;
    let items = if is_own {
        shared.ingress.transcript(tenant, of, after, PAGE)
    } else {
        shared.desk_port.history_page(tenant, seat, conversation, page)
    };
    let items = items.await.map_err(foreign)?;
    let n = items.last().map_or(after, |item| item.n);
    let frame = |read| RawValue::from_string(item::frame(tenant, read, Some(of), &shared.config.names)).ok();
    let items = items.iter().filter_map(frame).collect();
    Ok(json(StatusCode::OK, &Page { conversation: conversation_text(of), items, n }))
}

#[derive(Debug, PartialEq, Eq)]
struct Asked {
    conversation: ConversationId,
    of: Option<ConversationId>,
    after: u32,
}

fn asked(raw: Option<&str>) -> Result<Asked, Problem> {
    let (mut conversation, mut of, mut after) = (None, None, 0);
    let id = |name: &'static str, value: &str| match u128::from_str_radix(value, 16) {
        Ok(id) if id != 0 && value.len() == 32 && !value.starts_with('+') => Ok(Some(ConversationId(id))),
        _ => Err(Problem::parameter(name, format!("{name} must be 32 hexadecimal digits, not all 0"))),
    };
    for (name, value) in parameters(raw) {
        match name {
            "conversation" => conversation = id("conversation", value)?,
            "of" => of = id("of", value)?,
            "after" => match value.parse() {
                Ok(n) if !value.starts_with('+') => after = n,
                _ => return Err(Problem::parameter("after", "after must be a whole number")),
            },
            other => return Err(problem::unknown_parameter(other, "conversation, of, after")),
        }
    }
    let missing = || {
        Problem::parameter(
            "conversation",
            "conversation is missing: the id of the conversation being served, 32 hexadecimal digits",
        )
    };
    Ok(Asked { conversation: conversation.ok_or_else(missing)?, of, after })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_are_read_strictly() {
        let (this, other) = (format!("{:032x}", 5), format!("{:032x}", 6));
        let read = |raw: &str| asked(Some(raw)).map_err(|problem| problem.slug);
        let all = Asked { conversation: ConversationId(5), of: Some(ConversationId(6)), after: 7 };
        assert_eq!(read(&format!("after=7&of={other}&conversation={this}")), Ok(all));
        assert_eq!(read(&format!("conversation={this}")).map(|asked| (asked.of, asked.after)), Ok((None, 0)));
        for wrong in ["", "conversation=5", &format!("conversation={:032x}", 0), &format!("conversation={this}&after=-1")] {
            assert_eq!(read(wrong), Err("bad-parameter"), "{wrong}");
        }
        assert_eq!(read(&format!("conversation={this}&seat=1")), Err("unknown-parameter"));
    }
}
