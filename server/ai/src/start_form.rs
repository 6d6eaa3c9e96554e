//! The route by which an agent starts a form: it logs the request, and transfers the contact to an AI agent that is ready.

use super::{Agents, NodeServices};
use serde::Serialize;
use serde_json::json;
use std::sync::{Arc, Weak};
use tidegate_ai::Note;
use tidegate_feature::{Access, Reply, Request, Route, RouteGroup, path_parameter};
use tidegate_http::Problem;
use tidegate_http::schema::{any_text, pattern};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{SeatAct, SeatInput, TransferTo};
use tidegate_model::output::{Outcome, Presence};
use tidegate_model::port::{Ingress as _, PortError, SeatPort};
use tidegate_model::{ClassName, CommandId, ConversationId, Millis, SeatId, TenantId};
use tidegate_services::{Feature, random};
use utoipa::ToSchema;

const PATH: &str = "/v1/tenants/{tenant}/conversations/{conversation}/forms/{form}";

/// A form that an AI agent is about to ask.
#[derive(Serialize, ToSchema)]
struct FormStarted {
    /// The AI agent's seat, as a decimal string.
    seat: String,
}

/// The feature that serves the route.
pub struct FormStarter {
    agents: Weak<Agents>,
    node: NodeServices,
}

impl FormStarter {
    /// Forms are asked by these agents.
    pub fn new(agents: &Arc<Agents>, node: NodeServices) -> Arc<Self> {
        Arc::new(Self { agents: Arc::downgrade(agents), node })
    }
}

impl Feature for FormStarter {
    fn routes() -> RouteGroup<Self> {
        let route = Route::new("POST", PATH, Access::Desk, start)
            .named("tools", "startForm", "Have an AI agent take the customer through a form")
            .audited("form.start")
            .body_bytes_max(1_024)
            .described(|operation| {
                operation
                    .says(
                        "The contact is transferred, and the form's rules route it afterwards. A refusal has the member `reason`.",
                    )
                    .answers::<FormStarted>(200, "The contact was transferred.")
                    .problems(&["unknown-resource", "wrong-state"])
            });
        RouteGroup::new([route]).path_parameters(|name| match name {
            "conversation" => (pattern("^[0-9a-fA-F]{1,32}$"), "The conversation id."),
            "form" => (any_text(), "The form's name."),
            other => path_parameter(other),
        })
    }
}

async fn start(starter: Arc<FormStarter>, request: Request) -> Result<Reply, Problem> {
    let node = &starter.node;
    let ai_seats = starter.agents.upgrade().map(|agents| agents.seats(request.tenant)).unwrap_or_default();
    let parameter = |name: &str| request.parameter(name).unwrap_or_default();
    let conversation = u128::from_str_radix(parameter("conversation"), 16).map(ConversationId);
    let conversation = conversation.map_err(|_| Problem::parameter("conversation", "must be 1 to 32 hexadecimal digits"))?;
    let tenant = request.tenant;
    let seat = request.seat.unwrap_or_default();
    let form = node.forms.of(tenant).get(parameter("form")).cloned();
    let form = form.ok_or_else(|| refusal("unknown-resource", "unknown", "the tenant has no form of this name"))?;

    node.cells.catch_up(tenant).await.map_err(busy)?;
    let claims = SeatPort::snapshot(&node.cells, tenant, seat).await.map_err(busy)?.claims;
    let held = claims.into_iter().find(|one| one.conversation == conversation && one.wrap_up_until.is_none() && one.role.is_none());
    let held =
        held.ok_or_else(|| refusal("forbidden", "not_held", "only the agent who holds an open conversation can start a form"))?;
    let nobody = || refusal("wrong-state", "no_ai_agent", "no AI agent can take this customer now; ask the questions yourself");
    let to = ready_seat(node, tenant, conversation, ai_seats).await.map_err(busy)?.ok_or_else(nobody)?;

    let [en, zh] = [false, true].map(|is_chinese| form.title().get(is_chinese));
    let summary = json!({ "en": format!("{en}: requested by the agent"), "zh": format!("{zh}：由坐席发起") });
    let body = json!({ "start": form.name(), "summary": summary }).to_string();
    let note = Note { kind: Annotation::Form, body, occasion: held.n, based_on: 0, ending: None };
    node.log(tenant, conversation, &note).await.map_err(busy)?.ok_or_else(nobody)?;
    let bytes = random().map_err(|_| Problem::internal("the system has no random numbers"))?;
    let command = CommandId(u128::from_be_bytes(std::array::from_fn(|at| bytes[at])));
    let act = SeatAct::Transfer { claim: held.claim, to: TransferTo::Seat(to) };
    match SeatPort::command(&node.cells, tenant, SeatInput { seat, command, act }).await.map_err(busy)? {
        Outcome::Done { .. } | Outcome::Duplicate { .. } => Reply::json(&FormStarted { seat: to.0.to_string() }),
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
        let is_for_people = machine.policy()?.classes.iter().any(|one| one.people_only && ClassName::of(&one.name) == class);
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
