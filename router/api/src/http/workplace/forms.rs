//! The routes that an editor of guided forms needs beside those of resources: a form as JSON, the templates and a preview.

use crate::http::json::Fields;
use crate::http::op::{Declare, Op, get, post};
use crate::http::request::{Asked, Sent};
use crate::http::shape;
use axum::Json;
use axum::extract::Path;
use data_encoding::BASE64;
use futures_util::future::BoxFuture;
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const REQUEST_BYTES_MAX: usize = 256 << 10;
/// Room for a form's file in base64.
const FILE_BYTES_MAX: usize = 96 << 10;
const EVENTS_MAX: usize = 128;
const EVENT_TYPES: [&str; 5] = ["message", "file", "silence", "tool_result", "tool_failed"];
/// Whether each is spoken, and whether it carries files.
const CHANNELS: [(&str, (bool, bool)); 3] = [("chat", (false, true)), ("sms", (false, false)), ("voice", (true, false))];

/// What the server does for these routes.
pub trait FormService: Send + Sync {
    /// The built-in examples.
    fn form_templates(&self) -> Vec<FormDefinition>;
    /// A form that is in force.
    fn form<'a>(&'a self, tenant: TenantId, name: &'a str) -> BoxFuture<'a, Result<Option<FormDefinition>, Problem>>;
    /// Checks a form and plays events through it.
    fn preview_form(&self, tenant: TenantId, request: PreviewRequest) -> BoxFuture<'_, Result<FormPreview, Problem>>;
}

/// A form's file, and a conversation to play through it.
pub struct PreviewRequest {
    /// The file.
    pub file: Vec<u8>,
    /// The message that starts the form.
    pub opening: String,
    /// The language to begin in.
    pub is_chinese: bool,
    /// Whether the questions are read aloud.
    pub is_spoken: bool,
    /// Whether the channel carries files.
    pub has_files: bool,
    /// What happens after the start.
    pub events: Vec<FormEvent>,
}

/// One thing that happens in a preview.
pub enum FormEvent {
    /// The customer writes.
    Message(String),
    /// The customer sends a file with these words.
    File(String),
    /// The customer stops answering.
    Silence,
    /// The tool returns these fields.
    ToolResult(Map<String, Value>),
    /// The tool fails.
    ToolFailed,
}

/// A guided form.
#[derive(Serialize, ToSchema)]
pub struct FormDefinition {
    /// Its name.
    pub name: String,
    /// The keys of its file. Every text is an object with `en`, `zh` or both.
    #[schema(value_type = HashMap<String, Value>)]
    pub definition: Map<String, Value>,
}

#[derive(Serialize, ToSchema)]
struct FormTemplateList {
    templates: Vec<FormDefinition>,
}

/// What the check found, and what the form did.
#[derive(Default, Serialize, ToSchema)]
pub struct FormPreview {
    /// Errors first.
    pub findings: Vec<FormFinding>,
    /// How many paths the check walked.
    pub paths: u32,
    /// Whether those are all.
    pub all_paths: bool,
    /// One for the start and one for each event. Empty if the form cannot run.
    pub steps: Vec<FormStep>,
}

/// Something that is wrong with a form.
#[derive(Serialize, ToSchema)]
pub struct FormFinding {
    /// Its line in the file.
    pub line: usize,
    /// Its key, such as `rule[0].queue`.
    pub field: String,
    /// What is wrong.
    pub problem: String,
    /// Whether it keeps the form from being saved.
    pub error: bool,
}

/// The form's response to one event.
#[derive(Default, Serialize, ToSchema)]
pub struct FormStep {
    /// The message to the customer.
    pub say: Option<String>,
    /// The buttons below it.
    pub choices: Vec<String>,
    /// The tool that would be called.
    pub tool: Option<FormToolCall>,
    /// Set when the form ends.
    pub outcome: Option<FormOutcome>,
}

/// A call of a tool.
#[derive(Serialize, ToSchema)]
pub struct FormToolCall {
    /// The tool.
    pub name: String,
    /// Its arguments.
    #[schema(value_type = HashMap<String, Value>)]
    pub arguments: Map<String, Value>,
}

/// How a form ended.
#[derive(Serialize, ToSchema)]
pub struct FormOutcome {
    /// `completed`, or why it ended early, such as `danger`, `person`, `unreadable` or `silence`.
    pub ending: &'static str,
    /// The rule that applied, from 1.
    pub rule: Option<usize>,
    /// Whether a person takes over.
    pub hands_over: bool,
    /// Null for the AI agent's usual queue of people.
    pub queue: Option<String>,
    /// Null if the contact keeps its class.
    pub class: Option<String>,
    /// What agents read, under `en` and `zh`.
    pub summary: BTreeMap<String, String>,
}

pub(super) fn operations() -> Vec<Op> {
    let event = shape::object(&[
        ("type", true, shape::words(&EVENT_TYPES)),
        ("text", false, shape::prose(0, BODY_BYTES_MAX)),
        ("result", false, shape::anything()),
    ]);
    let request = shape::object(&[
        ("text", false, shape::prose(0, FILE_BYTES_MAX)),
        ("base64", false, shape::prose(0, FILE_BYTES_MAX)),
        ("opening", false, shape::prose(0, BODY_BYTES_MAX)),
        ("language", false, shape::words(&["en", "zh"])),
        ("channel", false, shape::words(&CHANNELS.map(|(name, _)| name))),
        ("events", false, shape::list(event, EVENTS_MAX)),
    ]);
    vec![
        get("/v1/tenants/{tenant}/form-templates", templates)
            .named("resources", "listFormTemplates", "List the examples of guided forms")
            .lists("templates")
            .needs(Permission::ReadWebhooks)
            .answers::<FormTemplateList>(200, "The complete list."),
        get("/v1/tenants/{tenant}/forms/{name}", read)
            .named("resources", "readForm", "Get a guided form's questions and rules")
            .says("Forms are listed, written and deleted as resources of the kind `form`.")
            .needs(Permission::ReadWebhooks)
            .answers::<FormDefinition>(200, "The form that is in force.")
            .problems(&["unknown-resource"]),
        post("/v1/tenants/{tenant}/form-preview", preview)
            .unaudited("it calls no tool, and nothing changes")
            .named("resources", "previewForm", "Check a guided form and try it, without saving it")
            .says(
                "Send the form's file as `text` or as `base64`, and all `events` so far. No tool is called: an event of the type \
                 `tool_result` supplies the object `result` instead.",
            )
            .needs(Permission::ReadWebhooks)
            .reads("PreviewForm", request)
            .answers::<FormPreview>(200, "The findings, and the form's responses."),
    ]
}

async fn templates(Path(tenant): Path<String>, asked: Asked) -> Result<Json<FormTemplateList>, Problem> {
    asked.read_at(&tenant, &[])?;
    Ok(Json(FormTemplateList { templates: asked.api.resources()?.forms().form_templates() }))
}

async fn read(Path((tenant, name)): Path<(String, String)>, asked: Asked) -> Result<Json<FormDefinition>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let form = asked.api.resources()?.forms().form(tenant, &name).await?;
    form.map(Json).ok_or_else(|| Problem::of("unknown-resource", "the tenant has no form of this name in force"))
}

async fn preview(Path(tenant): Path<String>, sent: Sent) -> Result<Json<FormPreview>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, REQUEST_BYTES_MAX).await?;
    let request = read_request(&ready.body)?;
    ready.api.resources()?.forms().preview_form(tenant, request).await.map(Json)
}

fn read_request(body: &[u8]) -> Result<PreviewRequest, Problem> {
    let fields = Fields::read(body)?;
    let file = match (fields.optional_prose("text", 0..=FILE_BYTES_MAX)?, fields.optional_prose("base64", 0..=FILE_BYTES_MAX)?) {
        (Some(text), None) => text.into_bytes(),
        (None, Some(text)) => {
            let packed: String = text.split_whitespace().collect();
            BASE64.decode(packed.as_bytes()).map_err(|_| Problem::field("/base64", "expected base64"))?
        }
        _ => return Err(Problem::field("/text", "send the form's file as either `text` or `base64`")),
    };
    let opening = fields.optional_prose("opening", 0..=BODY_BYTES_MAX)?.unwrap_or_default();
    let is_chinese = fields.word("language", &[("en", false), ("zh", true)], Some(false))?;
    let (is_spoken, has_files) = fields.word("channel", &CHANNELS, Some(CHANNELS[0].1))?;
    let events = fields.objects("events", EVENTS_MAX)?.into_iter().enumerate().map(read_event).collect::<Result<_, _>>()?;
    fields.end().map(|()| PreviewRequest { file, opening, is_chinese, is_spoken, has_files, events })
}

fn read_event((at, fields): (usize, Fields)) -> Result<FormEvent, Problem> {
    let text = || fields.optional_prose("text", 0..=BODY_BYTES_MAX).map(Option::unwrap_or_default);
    let event = match fields.word("type", &EVENT_TYPES.map(|name| (name, name)), None)? {
        "message" => FormEvent::Message(text()?),
        "file" => FormEvent::File(text()?),
        "silence" => FormEvent::Silence,
        "tool_failed" => FormEvent::ToolFailed,
        _ => match fields.any("result")? {
            Value::Object(result) => FormEvent::ToolResult(result),
            _ => return Err(Problem::field(format!("/events/{at}/result"), "expected an object")),
        },
    };
    fields.end().map(|()| event)
}
