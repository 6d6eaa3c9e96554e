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
use super::errors::to_problem;
use super::idempotency::Answer;
use super::json::Fields;
use super::request::Sent;
use super::{Api, checks, customers, directory, names};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::port::Ingress as _;
use tidegate_node::node::{Erased, NodeHandle};
use tidegate_people::internal::{Customer, ERASED_REASON, Error, Identity};
use tidegate_store::keys::{EraseError, Whom};
use utoipa::ToSchema;

/// Largest body here, in bytes.
const BODY_BYTES_MAX: usize = 1_024;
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
    erase(sent, &tenant, Target::Customer(&customer), &format!("customers/{customer}")).await
}

/// POST the end of whoever speaks in a conversation.
pub(super) async fn conversation(Path((tenant, conversation)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    erase(sent, &tenant, Target::Conversation(&conversation), &format!("conversations/{conversation}")).await
}

/// Whom a path names.
#[derive(Clone, Copy)]
enum Target<'a> {
    Customer(&'a str),
    Conversation(&'a str),
}

/// Erases the one of `readings` that is stored.
async fn erase_one_of(node: &NodeHandle, tenant: TenantId, mut readings: Vec<Whom>, with_linked: bool) -> Result<Erased, Problem> {
    let mut stored = Vec::new();
    if readings.len() > 1 {
        node.catch_up(tenant).await.map_err(|error| Problem::of_port(&error))?;
        for whom in &readings {
            if let Whom::Customer(id) = *whom
                && node.has_customer_key(tenant, id).await.map_err(problem)?
            {
                stored.push(id);
            }
        }
    }
    if let Some(only) = customers::only(stored)? {
        readings = vec![Whom::Customer(only)];
    }
    // If this node has none of the keys, another may have.
    for whom in readings {
        match node.erase(tenant, whom, with_linked).await {
            Err(EraseError::Unknown) => {}
            erased => return erased.map_err(problem),
        }
    }
    Err(problem(EraseError::Unknown))
}

fn problem(error: EraseError) -> Problem {
    to_problem(Error::Erase(error))
}

/// The customer whom a path names, if the directory must erase them: they have a record, or their contacts are to end.
async fn in_directory(
    api: &Api,
    tenant: TenantId,
    (target, form): (Target<'_>, Option<customers::Form>),
    ends_contacts: bool,
) -> Result<Option<Customer>, Problem> {
    let directory = match api.directory(tenant) {
        Err(_) if !ends_contacts => return Ok(None),
        directory => directory?,
    };
    let mut found = match target {
        Target::Customer(text) => directory::matches(&directory, tenant, text, form).await?,
        Target::Conversation(text) => {
            let conversation = Identity::Conversation(checks::conversation(text)?.0);
            Vec::from_iter(directory.find(&conversation).await.map_err(to_problem)?)
        }
    };
    if !ends_contacts && !found.iter().any(Customer::is_saved) {
        return Ok(None);
    }
    if found.len() > 1 { Err(customers::ambiguous()) } else { Ok(found.pop()) }
}

async fn erase(sent: Sent, tenant: &str, target: Target<'_>, path: &str) -> Result<Response, Problem> {
    let (id, ready) = sent.json_at(tenant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(if ready.body.is_empty() { b"{}" } else { &ready.body })?;
    let with_linked = fields.flag("linked")?.unwrap_or(false);
    let (ends_contacts, mut form) = (fields.flag("cancel_contacts")?, None);
    let readings = match target {
        Target::Customer(text) => {
            form = fields.word(customers::FORM, &customers::FORMS.map(|(word, form)| (word, Some(form))), Some(None))?;
            customers::readings(id, text, form)?.into_iter().map(Whom::Customer).collect()
        }
        Target::Conversation(text) => vec![Whom::Conversation(checks::conversation(text)?)],
    };
    fields.end()?;
    let node = ready.api.node(id);
    if node.keys().is_none() {
        return Err(Problem::of(
            "no-keys",
            "this node stores messages unencrypted; they are deleted only when old log segments expire",
        ));
    }
    let mut named = Vec::new();
    let act = async {
        let erased = match in_directory(&ready.api, id, (target, form), ends_contacts == Some(true)).await? {
            Some(customer) => {
                names::keep_reason(&ready.api, id, ERASED_REASON).await?;
                let directory = ready.api.directory(id)?;
                directory.erase(&customer, with_linked, ends_contacts != Some(false)).await.map_err(to_problem)?
            }
            None => erase_one_of(node, id, readings, with_linked).await?,
        };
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
