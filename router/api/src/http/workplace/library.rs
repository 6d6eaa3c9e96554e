//! Texts that a tenant keeps for its agents: canned replies for people, and FAQ entries for AI agents.

use super::BODY_BYTES_MAX;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, shape};
use axum::Json;
use axum::extract::Path;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_feature::kinds;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::{BODY_BYTES_MAX as TEXT_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_people::{Revision, is_name};
use tidegate_store::auth::Permission;
use tidegate_store::documents::Document;
use utoipa::ToSchema;

const TITLE_BYTES_MAX: usize = 128;
const QUESTIONS_MAX: usize = 20;
const QUESTION_BYTES_MAX: usize = 512;
/// Leaves room for an AI agent's label in one message.
const ANSWER_BYTES_MAX: usize = 3_072;

/// A text that agents insert.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub(super) struct CannedReply {
    /// Also its shortcut on the desk.
    pub(super) id: String,
    pub(super) title: String,
    /// The desk fills in `{{customer}}`, `{{agent}}` and the customer's attributes.
    pub(super) text: String,
}

impl Document for CannedReply {
    const KIND: u8 = kinds::CANNED_REPLY.number;
    const COUNT_MAX: usize = 2_000;
}

/// A tenant's canned replies, by id.
#[derive(Serialize, ToSchema)]
pub(super) struct CannedReplyList {
    replies: Vec<CannedReply>,
    /// For `If-Match`, by id.
    etags: BTreeMap<String, String>,
}

/// An answer that the tenant's AI agents give beside those of their FAQ files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FaqEntry {
    /// Its name.
    pub id: String,
    /// Ways to ask it.
    pub questions: Vec<String>,
    /// The answer.
    pub answer: String,
    /// The tool that it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) tool: Option<String>,
    /// The guided form that it starts, instead of a tool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) form: Option<String>,
}

/// The tool and the form that an entry starts.
pub fn tool_and_form(entry: &FaqEntry) -> (Option<String>, Option<String>) {
    (entry.tool.clone(), entry.form.clone())
}

impl Document for FaqEntry {
    const KIND: u8 = kinds::FAQ_ENTRY.number;
    const COUNT_MAX: usize = 1_000;
}

/// The FAQ entries that were added over the API, by id.
#[derive(Serialize, ToSchema)]
struct FaqEntryList {
    entries: Vec<FaqEntry>,
    /// For `If-Match`, by id.
    etags: BTreeMap<String, String>,
}

pub(super) fn operations() -> Vec<Op> {
    let reply = [("title", true, shape::line(1, TITLE_BYTES_MAX)), ("text", true, shape::prose(1, TEXT_BYTES_MAX))];
    let questions = shape::list(shape::line(1, QUESTION_BYTES_MAX), QUESTIONS_MAX);
    let entry = [
        ("questions", true, questions),
        ("answer", true, shape::prose(0, ANSWER_BYTES_MAX)),
        ("tool", false, shape::line(1, NAME_BYTES_MAX)),
        ("form", false, shape::line(1, NAME_BYTES_MAX)),
    ];
    vec![
        get("/v1/tenants/{tenant}/replies", replies)
            .named("library", "listReplies", "List canned replies")
            .lists("replies")
            .needs(Permission::ReadFloor)
            .answers::<CannedReplyList>(200, "The replies."),
        conditional(put("/v1/tenants/{tenant}/replies/{item}", put_reply))
            .audited("reply.write")
            .named("library", "putReply", "Create or replace a canned reply")
            .needs(Permission::WriteRoster)
            .reads("PutReply", shape::object(&reply))
            .answers::<CannedReply>(200, "The reply.")
            .problems(&["limit-reached"]),
        conditional(delete("/v1/tenants/{tenant}/replies/{item}", remove::<CannedReply>))
            .audited("reply.remove")
            .named("library", "removeReply", "Remove a canned reply")
            .needs(Permission::WriteRoster)
            .answers::<CannedReply>(200, "The reply that was removed.")
            .problems(&["unknown-item"]),
        get("/v1/tenants/{tenant}/faq", entries)
            .named("library", "listFaqEntries", "List the FAQ entries that were added over the API")
            .lists("entries")
            .needs(Permission::ReadPolicy)
            .answers::<FaqEntryList>(200, "The entries."),
        conditional(put("/v1/tenants/{tenant}/faq/{item}", put_entry))
            .audited("faq.write")
            .named("library", "putFaqEntry", "Create or replace a FAQ entry")
            .says("It needs at least one question. The tenant's AI agents use it within seconds, before an entry of a file.")
            .needs(Permission::WritePolicy)
            .reads("PutFaqEntry", shape::object(&entry))
            .answers::<FaqEntry>(200, "The entry.")
            .problems(&["limit-reached"]),
        conditional(delete("/v1/tenants/{tenant}/faq/{item}", remove::<FaqEntry>))
            .audited("faq.remove")
            .named("library", "removeFaqEntry", "Remove a FAQ entry")
            .needs(Permission::WritePolicy)
            .answers::<FaqEntry>(200, "The entry that was removed.")
            .problems(&["unknown-item"]),
    ]
}

pub(super) fn id_of(text: String) -> Result<String, Problem> {
    let rule = "expected 1 to 64 lower-case letters, digits, _ and - that begin with a letter or a digit";
    if is_name(&text, NAME_BYTES_MAX, "_-") { Ok(text) } else { Err(Problem::parameter("item", rule)) }
}

pub(super) fn replies_of(api: &Api, tenant: TenantId) -> Result<CannedReplyList, Problem> {
    let mut replies = api.workplace()?.documents.list::<CannedReply>(tenant);
    replies.sort_by(|a, b| a.id.cmp(&b.id));
    let etags = replies.iter().map(|reply| (reply.id.clone(), Etag::of(reply).text())).collect();
    Ok(CannedReplyList { replies, etags })
}

async fn replies(Path(tenant): Path<String>, asked: Asked) -> Result<Json<CannedReplyList>, Problem> {
    replies_of(&asked.api, asked.read_at(&tenant, &[])?.0).map(Json)
}

async fn entries(Path(tenant): Path<String>, asked: Asked) -> Result<Json<FaqEntryList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let mut entries = asked.api.workplace()?.documents.list::<FaqEntry>(tenant);
    entries.sort_by(|a, b| a.id.cmp(&b.id));
    let etags = entries.iter().map(|entry| (entry.id.clone(), Etag::of(entry).text())).collect();
    Ok(Json(FaqEntryList { entries, etags }))
}

pub(super) fn read_reply(id: String, fields: &Fields) -> Result<CannedReply, Problem> {
    Ok(CannedReply { id, title: fields.text("title", 1..=TITLE_BYTES_MAX)?, text: fields.prose("text", 1..=TEXT_BYTES_MAX)? })
}

pub(super) fn read_entry(id: String, fields: &Fields) -> Result<FaqEntry, Problem> {
    let questions = fields.texts("questions", QUESTIONS_MAX, 1..=QUESTION_BYTES_MAX)?.unwrap_or_default();
    let answer = fields.prose("answer", 0..=ANSWER_BYTES_MAX)?;
    let (tool, form) = (fields.optional_text("tool", 1..=NAME_BYTES_MAX)?, fields.optional_text("form", 1..=NAME_BYTES_MAX)?);
    if tool.is_some() && form.is_some() {
        return Err(Problem::field("/form", "an entry can have a tool or a form, but not both"));
    }
    if questions.is_empty() || !questions.iter().all(|question| question.contains(char::is_alphanumeric)) {
        return Err(Problem::field("/questions", "expected at least one question, and words in each"));
    }
    if answer.trim().is_empty() && tool.is_none() && form.is_none() {
        return Err(Problem::field("/answer", "the answer is blank"));
    }
    Ok(FaqEntry { id, questions, answer, tool, form })
}

async fn put_reply(Path(path): Path<(String, String)>, sent: Sent) -> Result<Json<CannedReply>, Problem> {
    write(path, sent, read_reply).await
}

async fn put_entry(Path(path): Path<(String, String)>, sent: Sent) -> Result<Json<FaqEntry>, Problem> {
    write(path, sent, read_entry).await
}

async fn write<D: Document + Clone>(
    (tenant, id): (String, String),
    sent: Sent,
    read: impl FnOnce(String, &Fields) -> Result<D, Problem>,
) -> Result<Json<D>, Problem> {
    let ((tenant, ready), id) = (sent.json_at(&tenant, BODY_BYTES_MAX).await?, id_of(id)?);
    let document =
        Fields::read(&ready.body).and_then(|fields| read(id.clone(), &fields).and_then(|read| fields.end().map(|()| read)))?;
    let (written, condition) = (document.clone(), Condition::read(&ready.headers)?);
    let change = move |now: Option<D>| Ok(condition.0.check(now.as_ref().map(Revision::of)).map(|()| Some(written))?);
    ready.api.people().write_document(tenant, &id, change).await.map_err(to_problem).map(|()| Json(document))
}

async fn remove<D: Document>(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Json<D>, Problem> {
    let (tenant, id) = (asked.read_at(&tenant, &[])?.0, id_of(id)?);
    let found = asked.api.workplace()?.documents.get::<D>(tenant, &id);
    let found = found.ok_or_else(|| Problem::not_found("unknown-item", "the tenant has nothing of this id").at("item"))?;
    let condition = Condition::read(&asked.headers)?;
    let change = move |now: Option<D>| Ok(condition.0.check(now.as_ref().map(Revision::of)).map(|()| None)?);
    asked.api.people().write_document(tenant, &id, change).await.map_err(to_problem).map(|()| Json(found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_forms_are_read() {
        let reply: CannedReply = serde_json::from_str(r#"{"id":"hi","title":"Hello","text":"您好"}"#).expect("a reply");
        let entry: FaqEntry = serde_json::from_str(r#"{"id":"vat","questions":["VAT?"],"answer":"Yes"}"#).expect("an entry");
        assert_eq!((&*reply.text, CannedReply::KIND, &*entry.questions[0], FaqEntry::KIND), ("您好", 2, "VAT?", 3));
    }
}
