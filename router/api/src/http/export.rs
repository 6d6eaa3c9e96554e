//! Streams a tenant's customers, transcripts and call records as JSON Lines, a page at a time.

use super::conversations::id_text;
use super::directory::senders::Sender;
use super::held_grant::HeldGrant;
use super::names::Names;
use super::op::{Declare, Op, get};
use super::request::Asked;
use super::transcripts::transcript_rows;
use super::{Api, shape};
use axum::body::Body;
use axum::extract::Path;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::time::Duration;
use tidegate_history::{CallKey, Contact, conversations_after};
use tidegate_http::Problem;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, Millis, TenantId};
use tidegate_store::auth::Permission;

/// Generated clients know no type for JSON Lines, and would drop the response.
const MEDIA_TYPE: &str = "application/octet-stream";
/// Customers, conversations or items that are read at once.
const PAGE: usize = 200;
/// How often a read is repeated while the node is busy.
const ATTEMPTS: u32 = 40;

pub(super) fn operation() -> Op {
    get("/v1/tenants/{tenant}/export", export)
        .audited("tenant.export")
        .named("tenants", "exportTenant", "Export a tenant's customers and transcripts")
        .says(
            "One JSON object a line, each with a `type`: `tenant`, then each saved `customer`, then each `conversation` followed by \
             its `item`s, then each `call` as in the list of calls, and last `end` with the counts. \
             An export whose last line is not `end` is incomplete; if the node knows \
             why, that line is an `error` with the problem. Erased and expired items have no text. A conversation's `customer` has \
             their `name`, `phone`, `email`, `external_id`, and their `address` and `verified` id at a provider, as far as it says them.",
        )
        .needs(Permission::EraseCustomers)
        .answer(200, "The export, streamed.", Some((MEDIA_TYPE, shape::any_text())))
        .problems(&["history-unavailable", "unknown-parameter", "busy"])
}

/// What is read next.
enum Stage {
    Customers { before: u64 },
    Conversations { after: ConversationId },
    Calls { after: Option<CallKey> },
    End,
    Over,
}

struct Export {
    grant: HeldGrant,
    tenant: TenantId,
    names: Names,
    stage: Stage,
    /// Conversations that were listed and are not written yet.
    listed: VecDeque<(ConversationId, Vec<Contact>)>,
    /// The conversation that is being written, and its last item so far.
    writing: Option<(ConversationId, u32)>,
    customers: u64,
    conversations: u64,
    items: u64,
    calls: u64,
}

async fn export(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let api = asked.api.clone();
    let (is_current, labels) = api.read_history(tenant, move |history| Ok((history.catch_up(), history.labels(tenant)?))).await?;
    if !is_current {
        return Err(Problem::of("busy", "the history is behind the log, so the export would be incomplete").after(Millis(2_000)));
    }
    let mut names = Names::read(&api, tenant).await?;
    names.extend(labels.symbols);
    let head = line("tenant", json!({ "format": 1, "tenant": tenant.0, "name": api.people().tenant_name(tenant) }));
    let export = Export {
        grant: HeldGrant::of(asked)?.at(tenant),
        tenant,
        names,
        stage: Stage::Customers { before: u64::MAX },
        listed: VecDeque::new(),
        writing: None,
        customers: 0,
        conversations: 0,
        items: 0,
        calls: 0,
    };
    let body = futures_util::stream::unfold((export, head), |(mut export, mut text)| async move {
        while text.is_empty() && !matches!(export.stage, Stage::Over) {
            text = export.next().await.unwrap_or_else(|problem| {
                export.stage = Stage::Over;
                line("error", json!({ "problem": problem.body() }))
            });
        }
        (!text.is_empty()).then(|| (Ok::<_, Infallible>(text), (export, String::new())))
    });
    let file = format!("attachment; filename=\"tenant-{}.jsonl\"", tenant.0);
    Ok(([(header::CONTENT_TYPE, MEDIA_TYPE.to_owned()), (header::CONTENT_DISPOSITION, file)], Body::from_stream(body))
        .into_response())
}

fn line(kind: &str, mut fields: Value) -> String {
    fields["type"] = kind.into();
    format!("{fields}\n")
}

impl Export {
    /// The next lines, which may be none.
    async fn next(&mut self) -> Result<String, Problem> {
        self.grant.check()?;
        let (api, tenant) = (self.grant.api.clone(), self.tenant);
        if let Some((conversation, after)) = self.writing {
            let items = read_items(&api, tenant, conversation, after).await?;
            self.writing = items.last().filter(|_| items.len() == PAGE).map(|item| (conversation, item.n));
            self.items += items.len() as u64;
            let rows = transcript_rows(api.history(), tenant, items.iter(), &self.names);
            return Ok(rows
                .iter()
                .map(|row| line("item", json!({ "conversation": id_text(conversation), "item": row })))
                .collect());
        }
        if let Some((conversation, contacts)) = self.listed.pop_front() {
            (self.writing, self.conversations) = (Some((conversation, 0)), self.conversations + 1);
            let customer = contacts.iter().map(|contact| contact.customer).find(|id| !id.is_none()).unwrap_or(CustomerId::NONE);
            let sender =
                Sender::in_items(&api, tenant, conversation, customer, &read_items(&api, tenant, conversation, 0).await?).await;
            let contacts: Vec<Value> = contacts.iter().map(|contact| self.contact(contact)).collect();
            return Ok(line(
                "conversation",
                json!({ "conversation": id_text(conversation), "customer": sender, "contacts": contacts }),
            ));
        }
        match self.stage {
            Stage::Customers { before } => {
                let (customers, next) = super::directory::exported(&api, tenant, before, PAGE).await?;
                self.stage =
                    next.map_or(Stage::Conversations { after: ConversationId::NONE }, |before| Stage::Customers { before });
                self.customers += customers.len() as u64;
                Ok(customers.into_iter().map(|customer| line("customer", customer)).collect())
            }
            Stage::Conversations { after } => {
                let read = api.read_history(tenant, move |history| conversations_after(history, tenant, after, PAGE as u64));
                self.listed = read.await?.into();
                self.stage =
                    self.listed.back().map_or(Stage::Calls { after: None }, |(last, _)| Stage::Conversations { after: *last });
                Ok(String::new())
            }
            Stage::Calls { after } => {
                let (calls, next) = super::history::calls::exported(&api, tenant, after).await?;
                self.stage = if next.is_some() { Stage::Calls { after: next } } else { Stage::End };
                self.calls += calls.len() as u64;
                Ok(calls.into_iter().map(|call| line("call", call)).collect())
            }
            Stage::End => {
                // A deletion that began meanwhile may have removed rows that were not read yet.
                api.check_not_deleted(tenant)?;
                self.stage = Stage::Over;
                let Self { customers, conversations, items, calls, .. } = self;
                Ok(line("end", json!({ "customers": customers, "conversations": conversations, "items": items, "calls": calls })))
            }
            Stage::Over => Ok(String::new()),
        }
    }

    fn contact(&self, contact: &Contact) -> Value {
        json!({
            "contact": contact.id.0.to_string(),
            "customer": (!contact.customer.is_none()).then(|| format!("{:016x}", contact.customer.0)),
            "account": contact.account.0,
            "queue": (!contact.queue.is_none()).then(|| self.names.text(contact.queue.0)).flatten(),
            "agent": (!contact.agent.is_none()).then(|| contact.agent.0.to_string()),
            "began_ms": contact.began_at.0,
            "ended_ms": contact.ended_at.map(|at| at.0),
            "exit": contact.exit.map(|exit| exit.slug()),
        })
    }
}

async fn read_items(api: &Api, tenant: TenantId, conversation: ConversationId, after: u32) -> Result<Vec<TranscriptItem>, Problem> {
    let mut attempts = 1;
    loop {
        match api.node(tenant).any_transcript(tenant, conversation, after, PAGE).await {
            Ok(items) => return Ok(items),
            // Retention has removed it since it was listed.
            Err(PortError::Unknown) => return Ok(Vec::new()),
            Err(PortError::Busy { .. } | PortError::AskAgain { .. }) if attempts < ATTEMPTS => attempts += 1,
            Err(error) => return Err(Problem::of_port(&error)),
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
