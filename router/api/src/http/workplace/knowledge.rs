//! The routes that try a question on an AI agent and search a tenant's documents. The server's [`KnowledgeService`] does the work.

use super::BODY_BYTES_MAX;
use super::desk::{self, Desk};
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, post};
use crate::http::request::Sent;
use crate::http::{Api, checks, shape};
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::HeaderMap;
use futures_util::future::BoxFuture;
use serde::Serialize;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::{BODY_BYTES_MAX as TEXT_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// What the server does for these routes.
pub trait KnowledgeService: Send + Sync {
    /// What an AI agent would make of a question.
    fn ask(&self, tenant: TenantId, question: KnowledgeQuestion) -> BoxFuture<'_, Result<KnowledgeAnswer, Problem>>;
    /// Passages for an agent, the internal ones too.
    fn search(&self, tenant: TenantId, text: String) -> BoxFuture<'_, KnowledgeSearch>;
}

/// A question to try.
pub struct KnowledgeQuestion {
    /// Its text.
    pub text: String,
    /// Whether an agent reads the answer, and not a customer.
    pub is_for_agent: bool,
    /// The AI agent's name; none for the first.
    pub ai: Option<String>,
}

/// What an AI agent would make of a question.
#[derive(Default, Serialize, ToSchema)]
pub struct KnowledgeAnswer {
    /// `entry` (of a FAQ), `model`, `passage` (a draft for an agent), `choices` or `none`.
    pub outcome: &'static str,
    /// The answer, with its citations.
    pub text: Option<String>,
    /// The entry's id, or the document's name.
    pub source: Option<String>,
    /// Who would send it: `alone`, `assisted` or `person`.
    pub mode: Option<&'static str>,
    /// The tool that the entry starts.
    pub tool: Option<String>,
    /// The form that the entry starts.
    pub form: Option<String>,
    /// The questions that the customer would choose from.
    pub choices: Vec<String>,
    /// The cited passages; for an agent, also related internal ones.
    pub passages: Vec<KnowledgePassage>,
    /// `words`, `embeddings`, or `fallback` if embeddings were not there in time.
    pub matching: &'static str,
    /// With embeddings, the cosine of the nearest entry.
    pub similarity: Option<f64>,
    /// With embeddings, that entry's lead over the next.
    pub lead: Option<f64>,
    /// Why the language model gave no answer.
    pub error: Option<String>,
}

/// A passage of a document.
#[derive(Serialize, ToSchema)]
pub struct KnowledgePassage {
    /// The document's name.
    pub document: String,
    /// The document's title.
    pub title: String,
    /// Whether it must not be shown to customers.
    pub internal: bool,
    /// The headings above it; may be empty.
    pub heading: String,
    /// Its page in a PDF, from 1.
    pub page: Option<u32>,
    /// The document's address.
    pub link: Option<String>,
    /// Plain text.
    pub text: String,
}

/// The passages that fit a question.
#[derive(Default, Serialize, ToSchema)]
pub struct KnowledgeSearch {
    /// Whether the tenant has any documents.
    pub has_documents: bool,
    /// Up to three internal ones, then up to three public ones.
    pub passages: Vec<KnowledgePassage>,
}

/// Serves these routes. Only the first call counts.
pub fn attach(api: &Api, service: Arc<dyn KnowledgeService>) {
    api.inner.knowledge.get_or_init(|| service);
}

pub(super) fn operations() -> Vec<Op> {
    let question = |is_required| ("question", is_required, shape::prose(1, TEXT_BYTES_MAX));
    let (audience, ai) = (shape::words(&["customer", "agent"]), shape::line(1, NAME_BYTES_MAX));
    let ask = post("/v1/tenants/{tenant}/knowledge/ask", ask)
        .unaudited("a question is tried and nothing changes")
        .named("library", "askKnowledge", "Try a question on an AI agent's FAQs and the tenant's documents")
        .says("`audience` defaults to `customer`, and `ai` to the first AI agent. Its models are called, within their budgets.")
        .needs(Permission::ReadWebhooks)
        .reads("KnowledgeQuestion", shape::object(&[question(true), ("audience", false, audience), ("ai", false, ai)]))
        .answers::<KnowledgeAnswer>(200, "What would be answered.")
        .problems(&["unknown-resource"]);
    let search = post("/v1/desk/knowledge", search)
        .unaudited("documents are searched and nothing changes")
        .named("desk", "deskSearchDocuments", "Search the tenant's documents, the internal ones too")
        .reads("KnowledgeQuery", shape::object(&[question(false)]))
        .answers::<KnowledgeSearch>(200, "The related passages.");
    vec![ask, desk::declare(search)]
}

fn service(api: &Api) -> Result<&Arc<dyn KnowledgeService>, Problem> {
    api.inner.knowledge.get().ok_or_else(|| Problem::of("no-such-route", "this node has no AI agents or documents"))
}

async fn ask(Path(tenant): Path<String>, sent: Sent) -> Result<Json<KnowledgeAnswer>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let question = Fields::read(&ready.body).and_then(|fields| {
        let (text, ai) = (fields.prose("question", 1..=TEXT_BYTES_MAX)?, fields.optional_text("ai", 1..=NAME_BYTES_MAX)?);
        let is_for_agent = fields.word("audience", &[("customer", false), ("agent", true)], Some(false))?;
        fields.end().map(|()| KnowledgeQuestion { text, is_for_agent, ai })
    })?;
    service(&ready.api)?.ask(tenant, question).await.map(Json)
}

async fn search(desk: Desk, headers: HeaderMap, body: Body) -> Result<Json<KnowledgeSearch>, Problem> {
    desk.query(&[])?;
    checks::content_type(&headers, &["application/json"])?;
    let body = checks::body(&headers, body, BODY_BYTES_MAX).await?;
    let text = Fields::read(&body).and_then(|fields| {
        let text = fields.optional_prose("question", 1..=TEXT_BYTES_MAX)?;
        fields.end().map(|()| text.unwrap_or_default())
    })?;
    Ok(Json(service(&desk.api)?.search(desk.tenant, text).await))
}
