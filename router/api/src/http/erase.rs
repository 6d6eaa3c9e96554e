//! Erasing somebody over HTTP: what he said, and what was said to him, is nobody's to read any more.
//!
//! ```text
//! POST /v1/tenants/{tenant}/customers/{customer}/erase          every conversation of a customer
//! POST /v1/tenants/{tenant}/conversations/{conversation}/erase  whoever speaks there, known or not
//! ```
//!
//! The audit has the act before it is done; it names the conversations and nothing that was said. It refuses to know keys and files: that
//! is the node's matter.

use super::audit::Details;
use super::checks;
use super::idempotency::Answer;
use super::json::Fields;
use super::request::Sent;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::ids::{ConversationId, CustomerId};
use tidegate_store::keys::{EraseError, Whom};
use utoipa::ToSchema;

/// Largest body here, in bytes.
const BODY_BYTES_MAX: usize = 1_024;
/// When to ask again while nobody leads the cluster.
const AGAIN: Millis = Millis(1_000);
/// How long the response waits for the search entries to be removed.
const PURGE_WAIT: std::time::Duration = std::time::Duration::from_secs(10);
/// Conversations that the audit's record names.
const NAMED: usize = 16;

/// What was erased.
#[derive(Serialize, ToSchema)]
pub(super) struct Erasure {
    /// The erased conversations, each 32 hexadecimal digits. Their transcripts keep their items, without text.
    conversations: Vec<String>,
    /// Conversations linked by a verified identity that were not erased; empty if `linked` was set.
    linked: Vec<String>,
}

/// POST the end of a customer.
pub(super) async fn customer(Path((tenant, customer)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let whom = customer_of(&customer).map(Whom::Customer);
    // One decimal id in 1,800 is short enough to pass for a hexadecimal one.
    let decimal = checks::decimal(&customer).filter(|id| *id != 0).map(|id| Whom::Customer(CustomerId(id)));
    erase(sent, &tenant, whom, decimal, &format!("customers/{customer}")).await
}

/// POST the end of whoever speaks in a conversation.
pub(super) async fn conversation(Path((tenant, conversation)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let whom = checks::conversation(&conversation).map(Whom::Conversation);
    erase(sent, &tenant, whom, None, &format!("conversations/{conversation}")).await
}

pub(super) fn customer_of(text: &str) -> Result<CustomerId, Problem> {
    let is_hex = (1..=16).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    // The `customer` of an event is the same number in decimal.
    let id = if is_hex { u64::from_str_radix(text, 16).ok() } else { checks::decimal(text) }.filter(|id| *id != 0);
    id.map(CustomerId).ok_or_else(|| {
        Problem::parameter("customer", "expected a non-zero id of 1 to 16 hexadecimal digits, or 17 to 20 decimal digits")
    })
}

async fn erase(
    sent: Sent,
    tenant: &str,
    whom: Result<Whom, Problem>,
    otherwise: Option<Whom>,
    path: &str,
) -> Result<Response, Problem> {
    let (id, ready) = sent.json_at(tenant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(if ready.body.is_empty() { b"{}" } else { &ready.body })?;
    let with_linked = fields.flag("linked")?.unwrap_or(false);
    fields.end()?;
    let whom = whom?;
    let node = ready.api.node(id);
    if node.keys().is_none() {
        return Err(Problem::of(
            "no-keys",
            "this node stores messages unencrypted; they are deleted only when old log segments expire",
        ));
    }
    let mut named = Vec::new();
    let act = async {
        let erased = match (node.erase(id, whom, with_linked).await, otherwise) {
            (Err(EraseError::Unknown), Some(whom)) => node.erase(id, whom, with_linked).await,
            (erased, _) => erased,
        };
        let erased = erased.map_err(|error| match error {
            EraseError::Unknown => Problem::of("unknown-customer", error.to_string()),
            EraseError::NoMajority => Problem::of("busy", error.to_string()).after(AGAIN),
            cause => {
                tracing::error!(
                    cause = tidegate_cell::cell::chain(&cause),
                    "keys or files of a customer being erased cannot be removed"
                );
                Problem::internal("the disk write failed: restart the node and erase again; see the node's log")
            }
        })?;
        if let Some(history) = ready.api.history().cloned() {
            // If the database is down or slow, the node goes on with it by itself.
            let _later = tokio::time::timeout(PURGE_WAIT, tokio::task::spawn_blocking(move || history.purge_erased())).await;
        }
        let named_all = |ids: &[ConversationId]| ids.iter().map(|id| format!("{:032x}", id.0)).collect::<Vec<_>>();
        let (conversations, linked) = (named_all(&erased.conversations), named_all(&erased.left));
        named = vec![("count", conversations.len().to_string())];
        named.push(("conversations", conversations.iter().take(NAMED).cloned().collect::<Vec<_>>().join(" ")));
        Ok(Answer::of(StatusCode::OK, &Erasure { conversations, linked }))
    };
    let mut response = ready.once(&format!("{tenant}/{path}/erase"), act).await?;
    response.extensions_mut().insert(Details(named));
    Ok(response)
}
