//! The routes of tools: agents list and use tools, and supervisors decide on writes.

use super::ledger::{Request, Response as FromLeader};
use super::question::{Answer, Question};
use super::row::{Row, ToolCallAction as Action, ToolCallDecision, ToolCallReason};
use super::step::Step;
use super::text::ToolAmount;
use super::{Call, Language, Started, ToolArgument, ToolCallState, ToolError, ToolText, Tools};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_feature::{Access, Reply, Request as Sent, Route, RouteGroup, path_parameter};
use tidegate_http::Problem;
use tidegate_http::schema::{any_text, extensible, integer, object, or_null, pattern, words};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, Millis, TenantId};
use tidegate_router::auth::Permission;
use tidegate_router::documents::Document;
use tidegate_services::{random_token, wall_ms};
use utoipa::ToSchema;

const PAGE_MAX: usize = 50;
const LATER_MESSAGES_MAX: usize = 5;

/// A tenant's tools.
#[derive(Serialize, ToSchema)]
struct ToolList {
    tools: Vec<ToolSummary>,
}

/// What an agent needs to know of a tool.
#[derive(Serialize, ToSchema)]
struct ToolSummary {
    name: String,
    title: ToolText,
    /// Whether it changes something, so that the customer must confirm.
    write: bool,
    /// Whether it also serves customers who are not verified.
    public: bool,
    arguments: Vec<ToolArgument>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ToolUse {
    #[serde(default)]
    arguments: Map<String, Value>,
    language: Option<Language>,
}

/// A read's result, or a write's proposal.
#[derive(Serialize, ToSchema)]
struct ToolResult {
    /// The call's id.
    call: String,
    /// If so, `text` is the question that the customer has been sent. Otherwise it is a reply that the agent may send.
    write: bool,
    text: String,
    /// The listed fields of the result or the quote.
    fields: BTreeMap<String, String>,
}

/// A page of a tenant's writes.
#[derive(Default, Serialize, ToSchema)]
struct ToolCallList {
    calls: Vec<ToolCall>,
    /// How many wait for approval or are in doubt.
    waiting: usize,
    /// How many are kept.
    total: usize,
    /// How many this view has.
    #[schema(required = false)]
    of: usize,
    /// Whether the tenant has a tool that writes, or has ever used one.
    in_use: bool,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// One write. Times are milliseconds since the Unix epoch.
#[derive(Serialize, ToSchema)]
struct ToolCall {
    /// Its id, which is also its idempotency key.
    call: String,
    tool: String,
    title: ToolText,
    conversation: String,
    contact: String,
    state: ToolCallState,
    reason: Option<ToolCallReason>,
    amount: Option<ToolAmount>,
    proposed_ms: u64,
    expires_ms: Option<u64>,
    decisions: Vec<ToolCallDecision>,
    /// Null if the conversation is erased, has expired or cannot be read now.
    proposal: Option<ToolProposal>,
    /// While it waits for approval: the customer's last five messages since they confirmed. They may have changed their mind.
    #[schema(required = false)]
    later_messages: Vec<String>,
    /// Whether the conversation's text is gone for good.
    erased: bool,
}

/// What the customer was asked to confirm.
#[derive(Serialize, ToSchema)]
struct ToolProposal {
    /// The channel that verified the customer.
    channel: String,
    /// The customer's id there.
    customer: String,
    /// The agent who proposed it.
    agent: Option<String>,
    arguments: BTreeMap<String, String>,
    /// The listed fields of the quote.
    fields: BTreeMap<String, String>,
}

pub(crate) fn all() -> RouteGroup<Tools> {
    let list = |tools: Arc<Tools>, request: Sent| async move { Reply::json(&tools.summaries(request.tenant)) };
    let use_tool = |tools: Arc<Tools>, request: Sent| async move { Reply::json(&tools.use_tool(&request).await?) };
    let calls = |tools: Arc<Tools>, request: Sent| async move { Reply::json(&tools.calls(&request).await?) };
    let routes = [
        Route::new("GET", "/v1/tenants/{tenant}/tools", Access::SeatOr(Permission::ReadPolicy), list)
            .named("tools", "listTools", "List the tools that agents can use")
            .lists("tools")
            .described(|operation| operation.answers::<ToolList>(200, "The tools.")),
        Route::new("POST", "/v1/tenants/{tenant}/conversations/{conversation}/tools/{tool}", Access::Desk, use_tool)
            .named("tools", "useTool", "Run a read, or ask the customer to confirm a write")
            .audited("tool.use")
            .optional_body()
            .described(|operation| {
                let body = object(&[("arguments", false, extensible(&[])), ("language", false, or_null(words(&["en", "zh"])))]);
                operation
                    .says("A refusal has the member `reason`. It has `text` if there is a sentence for the customer.")
                    .json_body("ToolUse", body)
                    .problems(&["unknown-resource", "wrong-state", "limit-reached"])
                    .answers::<ToolResult>(200, "The result or the proposal.")
            }),
        Route::new("GET", "/v1/tenants/{tenant}/tool-calls", Access::Permission(Permission::ReadTranscripts), calls)
            .named("tools", "listToolCalls", "List writes, or those that wait for a supervisor")
            .query("view", words(&["all", "waiting"]), "`all`, the default, has the newest first; `waiting` the oldest.")
            .query("limit", integer(1, PAGE_MAX as u64), "Maximum number of rows; 50 by default.")
            .query("cursor", any_text(), "The `next_cursor` of the previous page.")
            .described(|operation| operation.answers::<ToolCallList>(200, "The writes.")),
        decision(Action::Approve, "/v1/tenants/{tenant}/tool-calls/{call}/approve")
            .named("tools", "approveToolCall", "Approve a write, which is then sent")
            .audited("tool.approve"),
        decision(Action::Reject, "/v1/tenants/{tenant}/tool-calls/{call}/reject")
            .named("tools", "rejectToolCall", "Reject a write that waits for approval")
            .audited("tool.reject"),
        decision(Action::SettleDone, "/v1/tenants/{tenant}/tool-calls/{call}/settle-done")
            .named("tools", "settleToolCallAsDone", "Record that a write in doubt was carried out")
            .audited("tool.settle_done"),
        decision(Action::SettleFailed, "/v1/tenants/{tenant}/tool-calls/{call}/settle-failed")
            .named("tools", "settleToolCallAsFailed", "Record that a write in doubt was not carried out")
            .audited("tool.settle_failed"),
    ];
    RouteGroup::new(routes)
        .with_tag(
            "tools",
            "Calls to a tenant's own systems, and their approval. Tools are declared as resources of the kind `tool`.",
        )
        .path_parameters(|name| match name {
            "conversation" => (pattern("^[0-9a-fA-F]{1,32}$"), "The conversation id."),
            "tool" => (any_text(), "The tool's name."),
            "call" => (any_text(), "The call's id."),
            other => path_parameter(other),
        })
}

fn decision(action: Action, path: &'static str) -> Route<Tools> {
    let decide = move |tools: Arc<Tools>, request: Sent| async move { Reply::json(&tools.decide(action, &request).await?) };
    Route::new("POST", path, Access::Permission(Permission::ActAtAnySeat), decide).described(|operation| {
        operation
            .says("The customer is told the outcome. Repeating your own decision changes nothing.")
            .problems(&["unknown-item", "wrong-state"])
            .answers::<ToolCall>(200, "The write after the decision.")
    })
}

impl Tools {
    fn summaries(&self, tenant: TenantId) -> ToolList {
        let tools = self.list(tenant).into_iter().map(|tool| tool.settings.clone()).map(|one| ToolSummary {
            name: one.name,
            title: one.title,
            write: one.write.is_some(),
            public: one.public,
            arguments: one.argument,
        });
        ToolList { tools: tools.collect() }
    }

    async fn use_tool(self: &Arc<Self>, request: &Sent) -> Result<ToolResult, Problem> {
        let conversation = request.parameter("conversation").and_then(|id| u128::from_str_radix(id, 16).ok());
        let conversation = conversation.ok_or_else(|| Problem::parameter("conversation", "must be 1 to 32 hexadecimal digits"))?;
        let ToolUse { arguments, language } =
            serde_json::from_slice(&request.body).map_err(|error| Problem::malformed(format!("Invalid request: {error}")))?;
        let seat = request.seat.unwrap_or_default();
        let key = request.idempotency_key.clone();
        let key = key.or_else(|| random_token().ok()).ok_or_else(|| Problem::internal("the system has no random numbers"))?;
        let call = Call {
            tenant: request.tenant,
            conversation: ConversationId(conversation),
            seat,
            tool: request.parameter("tool").unwrap_or_default().to_owned(),
            cause: json!(["desk", seat.0, key, arguments]).to_string(),
            arguments,
            language,
        };
        let Started { call, is_write, text, fields } = self.start(&call).await.map_err(|error| problem(&error))?;
        Ok(ToolResult { call, write: is_write, text, fields })
    }

    async fn calls(self: &Arc<Self>, request: &Sent) -> Result<ToolCallList, Problem> {
        let number = |name: &str, default: usize| request.parameter(name).map_or(Some(default), |text| text.parse().ok());
        let offset = number("cursor", 0).filter(|offset| *offset <= Row::COUNT_MAX);
        let offset = offset.ok_or_else(|| Problem::parameter("cursor", "expected the `next_cursor` of the previous page"))?;
        let max = number("limit", PAGE_MAX).filter(|max| (1..=PAGE_MAX).contains(max));
        let max = max.ok_or_else(|| Problem::parameter("limit", format!("must be 1 to {PAGE_MAX}")))?;
        let is_waiting = match request.parameter("view") {
            None | Some("all") => false,
            Some("waiting") => true,
            Some(_) => return Err(Problem::parameter("view", "must be all or waiting")),
        };
        let list = Request::List { is_waiting, offset, max };
        if !self.has_writes(request.tenant) {
            return Ok(ToolCallList::default());
        }
        let Some(FromLeader::Listed { rows, waiting, total }) = self.at_leader(request.tenant, &list).await else {
            return Err(Problem::of("busy", "there is no leader at present; try again").after(Millis(1_000)));
        };
        let mut calls = Vec::new();
        for row in rows {
            calls.push(self.shown(request.tenant, row).await);
        }
        let of = if is_waiting { waiting } else { total };
        let next_cursor = (offset + max < of).then(|| (offset + max).to_string());
        Ok(ToolCallList { calls, waiting, total, of, in_use: true, next_cursor })
    }

    async fn decide(self: &Arc<Self>, action: Action, request: &Sent) -> Result<ToolCall, Problem> {
        let id = request.parameter("call").unwrap_or_default().to_owned();
        let by = request.caller_name.clone();
        let decision = ToolCallDecision { action, by: by.clone(), at_ms: wall_ms() };
        let Some(FromLeader::Decided(row)) = self.at_leader(request.tenant, &Request::Decide { id, decision }).await else {
            return Err(Problem::of("timeout", "the decision was not confirmed; repeat it"));
        };
        let row = row.ok_or_else(|| Problem::of("unknown-item", "the tenant has no tool call with this id"))?;
        if !row.decisions.iter().any(|one| one.action == action && one.by == by) {
            if matches!((row.state, row.reason), (ToolCallState::Cancelled, Some(ToolCallReason::ToolChanged))) {
                let detail = "the call was cancelled, because its tool was changed or deleted; the customer must ask again";
                return Err(Problem::of("wrong-state", detail).with("reason", "tool_changed".into()));
            }
            let (found, needed) = (json!(row.state), json!(action.states().0));
            return Err(Problem::of("wrong-state", format!("the call is {found}, not {needed}; somebody else may have decided")));
        }
        Ok(self.shown(request.tenant, *row).await)
    }

    async fn shown(&self, tenant: TenantId, row: Row) -> ToolCall {
        let transcript = self.transcript(tenant, row.conversation);
        let after = row.proposal_n.saturating_sub(1);
        let is_waiting = row.state == ToolCallState::AwaitingApproval;
        let items = if is_waiting { transcript.read(after).await } else { transcript.page(after, 1).await }.unwrap_or_default();
        let later_messages = later_messages(&items, &row.id);
        let as_text = |(name, value): (String, Value)| (name, value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        let proposal = items.first().and_then(Step::of).filter(|step| step.call == row.id).and_then(|step| {
            let (customer, arguments) = (step.customer?, step.arguments.into_iter().map(as_text).collect());
            Some(ToolProposal { channel: customer.channel, customer: customer.id, agent: step.by, arguments, fields: step.fields })
        });
        ToolCall {
            call: row.id,
            tool: row.tool,
            title: row.title,
            conversation: transcript.id(),
            contact: row.contact.0.to_string(),
            state: row.state,
            reason: row.reason,
            amount: row.amount,
            proposed_ms: row.proposed_ms,
            expires_ms: row.expires_ms,
            decisions: row.decisions,
            proposal,
            later_messages,
            erased: items.first().is_some_and(TranscriptItem::is_erased),
        }
    }
}

/// `items` begin with the call's proposal.
fn later_messages(items: &[TranscriptItem], call: &str) -> Vec<String> {
    let confirmed_n = Question::all(items).find(|question| question.call == call).and_then(|question| match question.answer {
        Some(Answer::Yes(n)) => Some(n),
        _ => None,
    });
    let later = items.iter().filter(|item| item.item == Item::FromCustomer && confirmed_n.is_some_and(|n| item.n > n));
    let mut texts: Vec<_> =
        later.rev().take(LATER_MESSAGES_MAX).map(|item| String::from_utf8_lossy(&item.body).into_owned()).collect();
    texts.reverse();
    texts
}

fn problem(error: &ToolError) -> Problem {
    let of = |slug: &'static str, reason: &str| Problem::of(slug, error.to_string()).with("reason", reason.into());
    let problem = match error {
        ToolError::Unknown => of("unknown-resource", "unknown"),
        ToolError::NotHeld => of("forbidden", "not_held"),
        ToolError::Argument { name, .. } => of("bad-field", "argument").at(format!("/arguments/{name}")),
        ToolError::NotVerified => of("wrong-state", "not_verified"),
        ToolError::Refused(_) => of("wrong-state", "refused"),
        ToolError::Duplicate => of("wrong-state", "duplicate"),
        ToolError::QuestionOpen => of("wrong-state", "question_open"),
        ToolError::TooMany => of("rate-limited", "too_many").after(Millis(10_000)),
        ToolError::Full => of("limit-reached", "full"),
        ToolError::Unavailable => of("busy", "unavailable").after(Millis(5_000)),
    };
    match error.sentence(Language::En).zip(error.sentence(Language::Zh)) {
        Some((en, zh)) => problem.with("text", json!({ "en": en, "zh": zh })),
        None => problem,
    }
}
