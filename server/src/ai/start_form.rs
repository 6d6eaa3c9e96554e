//! The route by which an agent starts a form: it logs the request, and transfers the contact to an AI agent that is ready.

use super::{Agents, NodeServices};
use crate::system::random;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::json;
use std::sync::Arc;
use tidegate_ai::internal::Note;
use tidegate_http::Problem;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, decimal, pattern};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{SeatAct, SeatInput, TransferTo};
use tidegate_model::output::{Outcome, Presence};
use tidegate_model::port::{Ingress as _, PortError, SeatPort};
use tidegate_model::{ClassName, CommandId, ConversationId, Millis, SeatId, TenantId};
use tidegate_router::auth::{Permission, Role};
use tidegate_router::http::{Api, KEY_BYTES_MAX};
use tidegate_router::internal::{MountedRequest, MountedRoute};
use utoipa::ToSchema;
use utoipa::openapi::path::HttpMethod;
use utoipa::openapi::{OpenApi, RefOr, Schema};

const PATH: &str = "/v1/tenants/{tenant}/conversations/{conversation}/forms/{form}";

/// A form that an AI agent is about to ask.
#[derive(Serialize, ToSchema)]
struct FormStarted {
    /// The AI agent's seat, as a decimal string.
    seat: String,
}

/// Adds the route to a document.
pub(crate) fn describe(document: &mut OpenApi) {
    fn parameter(name: &str) -> (RefOr<Schema>, &'static str) {
        match name {
            "tenant" => (pattern(decimal(u32::MAX.into())), "The tenant."),
            "conversation" => (pattern("^[0-9a-fA-F]{1,32}$"), "The conversation id."),
            _ => (any_text(), "The form's name."),
        }
    }
    let operation: Operation = Operation::new(HttpMethod::Post, PATH, (), parameter);
    operation
        .header("Idempotency-Key", pattern(format!("^[!-~]{{1,{KEY_BYTES_MAX}}}$")), "A retry with the same key is applied once.")
        .named("tools", "startForm", "Have an AI agent take the customer through a form")
        .says("The contact is transferred, and the form's rules route it afterwards. A refusal has the member `reason`.")
        .secured("agent_token", "Needs the desk token or the session of the agent who holds the conversation.".into())
        .answers::<FormStarted>(200, "The contact was transferred.")
        .problems(&["unknown-resource", "wrong-state", "idempotency-conflict", "idempotency-under-way", "audit-failed"])
        .problems(&["bad-parameter", "unknown-parameter", "too-large", "unauthorised", "forbidden", "no-such-route"])
        .problems(&["unknown-tenant", "tenant-suspended", "tenant-deleted", "rate-limited", "busy", "timeout", "internal"])
        .describe(document);
}

/// Call it before the API's router is made.
pub(crate) fn mount(api: &Api, agents: &Arc<Agents>, node: NodeServices) {
    let agents = Arc::downgrade(agents);
    let admits: fn(Role, bool) -> bool =
        |role, has_seat| has_seat && (role.may(Permission::ActAsOwnSeat) || role.may(Permission::ActAtAnySeat));
    let route = MountedRoute {
        method: "POST",
        path: PATH,
        admits: Some(admits),
        action: Some("form.start"),
        body_bytes_max: 1_024,
        handler: Box::new(move |request: MountedRequest| {
            let seats = agents.upgrade().map(|agents| agents.seats(request.tenant)).unwrap_or_default();
            Box::pin(start(node.clone(), seats, request))
        }),
    };
    tidegate_router::internal::mount(api, vec![route]);
}

async fn start(node: NodeServices, ai_seats: Vec<SeatId>, request: MountedRequest) -> Result<Response, Problem> {
    if let Some((name, _)) = request.query.first() {
        return Err(Problem::of("unknown-parameter", "this route has no such parameter; remove it").at(name.as_str()));
    }
    let parameter = |name: &str| request.parameters.iter().find(|(own, _)| own == name).map_or("", |(_, value)| value.as_str());
    let conversation = u128::from_str_radix(parameter("conversation"), 16).map(ConversationId);
    let conversation = conversation.map_err(|_| Problem::parameter("conversation", "must be 1 to 32 hexadecimal digits"))?;
    let (tenant, (seat, _)) = (request.tenant, request.caller.as_ref().and_then(|caller| caller.agent).unwrap_or_default());
    let form = node.forms.of(tenant).get(parameter("form")).cloned();
    let form = form.ok_or_else(|| refusal("unknown-resource", "unknown", "the tenant has no form of this name"))?;

    node.cells.catch_up(tenant).await.map_err(busy)?;
    let claims = SeatPort::snapshot(&node.cells, tenant, seat).await.map_err(busy)?.claims;
    let held = claims.into_iter().find(|one| one.conversation == conversation && one.wrap_up_until.is_none() && one.role.is_none());
    let held =
        held.ok_or_else(|| refusal("forbidden", "not_held", "only the agent who holds an open conversation can start a form"))?;
    let nobody = || refusal("wrong-state", "no_ai_agent", "no AI agent can take this customer now; ask the questions yourself");
    let to = ready_seat(&node, tenant, conversation, ai_seats).await.map_err(busy)?.ok_or_else(nobody)?;

    let [en, zh] = [false, true].map(|is_chinese| form.title().get(is_chinese));
    let summary = json!({ "en": format!("{en}: requested by the agent"), "zh": format!("{zh}：由坐席发起") });
    let body = json!({ "start": form.name(), "summary": summary }).to_string();
    let note = Note { kind: Annotation::Form, body, occasion: held.n, based_on: 0, ending: None };
    node.log(tenant, conversation, &note).await.map_err(busy)?.ok_or_else(nobody)?;
    let bytes = random().map_err(|_| Problem::internal("the system has no random numbers"))?;
    let command = CommandId(u128::from_be_bytes(std::array::from_fn(|at| bytes[at])));
    let act = SeatAct::Transfer { claim: held.claim, to: TransferTo::Seat(to) };
    match SeatPort::command(&node.cells, tenant, SeatInput { seat, command, act }).await.map_err(busy)? {
        Outcome::Done { .. } | Outcome::Duplicate { .. } => {
            Ok(([(CONTENT_TYPE, "application/json")], json!(FormStarted { seat: to.0.to_string() }).to_string()).into_response())
        }
        _ => Err(nobody()),
    }
}

/// The first of `seats` that is ready and has room, unless the customer is for people only.
async fn ready_seat(
    node: &NodeServices,
    tenant: TenantId,
    conversation: ConversationId,
    seats: Vec<SeatId>,
) -> Result<Option<SeatId>, PortError> {
    let agents = node.cells.of(tenant).query(tenant, move |machine| {
        let class = machine.conversation(conversation)?.contact?.class;
        let is_for_people = machine.base_policy()?.classes.iter().any(|one| one.people_only && ClassName::of(&one.name) == class);
        (!is_for_people).then(|| seats.iter().filter_map(|seat| machine.agent(*seat)).collect::<Vec<_>>())
    });
    for agent in agents.await?.unwrap_or_default() {
        let now = SeatPort::snapshot(&node.cells, tenant, agent.seat).await?;
        let load = now.offers.len() + now.claims.iter().filter(|claim| claim.parked.is_none()).count();
        if now.presence == Presence::Ready && load < usize::from(agent.units) {
            return Ok(Some(agent.seat));
        }
    }
    Ok(None)
}

fn refusal(slug: &'static str, reason: &str, detail: &'static str) -> Problem {
    Problem::of(slug, detail).with("reason", reason.into())
}

fn busy(error: PortError) -> Problem {
    tracing::debug!(?error, "a form was not started");
    Problem::of("busy", "the conversation cannot be changed at present; try again").after(Millis(1_000))
}
