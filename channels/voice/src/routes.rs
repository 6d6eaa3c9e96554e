//! What desks and customers' pages ask over HTTP, and what agents dial on their phones.
//!
//! A command for a call on another node is passed there; audio goes there directly.

use crate::call::{self, Action, Msg, Opening, Origin, PhoneCall, unavailable};
use crate::config::without_separators;
use crate::exchange::Exchange;
use crate::line::Line;
use crate::log::{Log, fresh, is_campaign_call};
use crate::refusals::Reason;
use crate::{recording, sip, sweep};
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_channels::ids;
use tidegate_http::Problem;
use tidegate_media::webrtc::Browser;
use tidegate_model::call::{CallEvent, CallView};
use tidegate_model::input::SeatAct;
use tidegate_model::output::{Item, Presence};
use tidegate_model::port::{AgentGrant, BlobError, CustomerGrant, PortError};
use tidegate_model::{ConversationId, ReasonName, SeatId, TenantId};

pub const BODY_BYTES_MAX: usize = 32 << 10;

type Shared = State<Arc<Exchange>>;
type Answer = Result<Json<Value>, Problem>;

pub fn routes(exchange: Arc<Exchange>) -> Router {
    Router::new()
        .route("/v1/desk/lines", routing::get(lines))
        .route("/v1/desk/lines/{line}/calls", routing::post(dial))
        .route("/v1/desk/calls", routing::get(offered))
        .route("/v1/desk/calls/{conversation}", routing::get(state).post(command))
        .route("/v1/desk/calls/{conversation}/callback", routing::get(has_callback).delete(cancel_callback))
        .route("/v1/desk/calls/{conversation}/audio/{n}", routing::get(audio))
        .route("/v1/web/call", routing::get(may_call).post(start_web_call).delete(end_web_call))
        .with_state(exchange)
}

fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

fn unknown() -> Problem {
    Problem::of("unknown", "no such line, call or recording")
}

fn no_call() -> Problem {
    Problem::of("not-open", "this conversation has no call")
}

fn conversation(text: &str) -> Result<ConversationId, Problem> {
    u128::from_str_radix(text, 16).map(ConversationId).map_err(|_| unknown())
}

async fn body<T: DeserializeOwned>(request: Request) -> Result<T, Problem> {
    let bytes = axum::body::to_bytes(request.into_body(), BODY_BYTES_MAX).await;
    let bytes = bytes.map_err(|_| Problem::of("too-large", format!("the body may have {BODY_BYTES_MAX} bytes")))?;
    serde_json::from_slice(&bytes).map_err(|error| Problem::malformed(format!("{:.200}", error.to_string())))
}

async fn lines(State(exchange): Shared, headers: HeaderMap) -> Answer {
    let agent = exchange.host.agent(&headers).await?;
    // A desk needs a deleted line for as long as it has calls.
    let (mut lines, mut all) = (exchange.lines_of(agent.tenant), Vec::new());
    let in_force = lines.len();
    lines.extend(exchange.retired_of(agent.tenant));
    for (at, line) in lines.iter().enumerate() {
        let settings = &line.config.settings;
        let has_phone = line.has_phone(&exchange.host, agent.seat).await.map_err(port)?;
        all.push(json!({
            "name": settings.name, "dials": at < in_force && !settings.dial.is_empty(), "has_phone": has_phone,
            "records": line.config.keeps_calls(), "inboxes": settings.click_to_call, "speaks": settings.speech.is_some(),
        }));
    }
    Ok(Json(json!({ "lines": all })))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Dial {
    id: String,
    number: String,
}

async fn dial(State(exchange): Shared, Path(name): Path<String>, request: Request) -> Answer {
    let agent = exchange.host.agent(request.headers()).await?;
    let line = exchange.lines_of(agent.tenant).into_iter().find(|line| line.account.name == name).ok_or_else(unknown)?;
    let Dial { id, number } = body(request).await?;
    if !(1..=64).contains(&id.len()) {
        return Err(Problem::field("/id", "expected 1 to 64 bytes"));
    }
    let conversation = ids::conversation(line.account.account, &format!("call {} {id}", agent.seat.0), true);
    if exchange.host.transcript(agent.tenant, conversation, 0).await.map_err(port)?.is_empty() {
        call_out(&exchange, &line, (conversation, true), &agent, without_separators(&number)).await?;
    }
    Ok(Json(json!({ "conversation": format!("{:032x}", conversation.0) })))
}

async fn call_out(
    exchange: &Arc<Exchange>,
    line: &Arc<Line>,
    (conversation, is_new): (ConversationId, bool),
    agent: &AgentGrant,
    number: String,
) -> Result<(), Problem> {
    if !line.config.may_dial(&number) {
        return Err(Problem::of("refused-by-rule", "this line may not dial this number; its dial list says which it may"));
    }
    let log = Log::new(exchange, agent.tenant, line.account.account, conversation);
    if (is_new || is_unsolicited(&log).await.map_err(port)?) && log.is_listed(line, &number).await.map_err(port)? {
        return Err(Problem::of("refused-by-rule", "this number is on the do-not-call list"));
    }
    if call_of(exchange, agent.tenant, agent.seat).await.map_err(port)?.is_some() {
        return Err(Problem::of("already-open", "this agent is in a call; end it first"));
    }
    let slot = exchange.reserve(line, conversation).ok_or_else(unavailable)?;
    call::open(Opening::new(slot, Origin::Agent { seat: agent.seat, is_new }, number, String::new())).await
}

/// Whether an agent or a campaign began a conversation. A customer who has called may be called back, even from the list.
async fn is_unsolicited(log: &Log) -> Result<bool, PortError> {
    let items = log.host.transcript(log.tenant, log.conversation, 0).await?;
    let is_dialled = items.iter().any(|item| matches!(item.item, Item::Call { event: CallEvent::Dialled, .. }));
    Ok(is_dialled || is_campaign_call(&log.view(0).await?, &items))
}

/// The call that an agent is in.
pub(crate) async fn call_of(exchange: &Exchange, tenant: TenantId, seat: SeatId) -> Result<Option<CallView>, PortError> {
    for claim in exchange.host.seats.snapshot(tenant, seat).await?.claims {
        let view = exchange.node.call(tenant, claim.conversation).await?;
        if view.as_ref().is_some_and(|view| view.node.is_some() && view.agent(seat).is_some()) {
            return Ok(view);
        }
    }
    Ok(None)
}

/// An INVITE of a phone that has proved its login: a new call, or a consultation if its agent is in one.
pub(crate) async fn dial_from_phone(exchange: Arc<Exchange>, line: Arc<Line>, seat: SeatId, number: String, invite: sip::Invite) {
    let (tenant, account) = line.id();
    if exchange.host.ports.ingress.check_active(tenant).is_err() {
        return line.refuse(&invite, Reason::Suspended);
    }
    match line.has_phone(&exchange.host, seat).await {
        Ok(true) => {}
        Ok(false) => return line.refuse(&invite, Reason::Tenure),
        Err(_) => return line.refuse(&invite, Reason::Unavailable),
    }
    let Ok(current) = call_of(&exchange, tenant, seat).await else { return line.refuse(&invite, Reason::Full) };
    if let Some(view) = current {
        let Some(actor) = exchange.actor((tenant, view.conversation)) else { return line.refuse(&invite, Reason::Busy) };
        if let Some(call) = take_invite(&line, seat, &number, invite) {
            let _ended = actor.cast(Msg::SecondCall(call));
        }
        return;
    }
    if !line.config.may_dial(&number) {
        return line.refuse(&invite, Reason::Dial);
    }
    let conversation = ids::conversation(account, &format!("phone {}", fresh()), true);
    let log = Log::new(&exchange, tenant, account, conversation);
    match log.is_listed(&line, &number).await {
        Ok(false) => {}
        Ok(true) => return line.refuse(&invite, Reason::DoNotCall),
        Err(_) => return line.refuse(&invite, Reason::Unavailable),
    }
    let Some(slot) = exchange.reserve(&line, conversation) else { return line.refuse(&invite, Reason::Full) };
    let Some(call) = take_invite(&line, seat, &number, invite) else { return };
    let opened = async {
        sign_in(&log, seat).await.map_err(port)?;
        call::open(Opening::new(slot, Origin::Phone(call), number, String::new())).await
    };
    if let Err(problem) = opened.await {
        line.health.note(format!("the phone of seat {} could not dial: {}", seat.0, problem.body()["detail"]));
    }
}

fn take_invite(line: &Line, seat: SeatId, number: &str, invite: sip::Invite) -> Option<Box<PhoneCall>> {
    let Some(port) = line.port() else {
        line.refuse(&invite, Reason::Full);
        return None;
    };
    let session = line.listener.stack.session(invite.flow.host(), port.address().port(), line.config.phone_media(seat));
    let Some(incoming) = invite.take(session) else {
        line.count("refused_offer");
        return None;
    };
    Some(Box::new(PhoneCall { seat, number: number.to_owned(), incoming, port }))
}

/// Only a signed-in agent can have a contact, and one who dials on a phone may have no desk open.
async fn sign_in(log: &Log, seat: SeatId) -> Result<(), PortError> {
    if log.host.seats.snapshot(log.tenant, seat).await?.presence == Presence::SignedOut {
        log.command(seat, SeatAct::SignInWithoutDesk).await?;
    }
    Ok(())
}

/// The agent's offers for which a desk rings.
async fn offered(State(exchange): Shared, headers: HeaderMap) -> Answer {
    let (agent, mut offered) = (exchange.host.agent(&headers).await?, Vec::new());
    for offer in exchange.host.seats.snapshot(agent.tenant, agent.seat).await.map_err(port)?.offers {
        let view = exchange.node.call(agent.tenant, offer.conversation).await.map_err(port)?;
        if view.is_some_and(|view| view.node.is_some() || (view.is_callback && exchange.line(agent.tenant, view.account).is_some()))
        {
            offered.push(format!("{:032x}", offer.conversation.0));
        }
    }
    let campaigns = exchange.node.ringing(agent.tenant).await.map_err(port)?;
    let is_dialling = campaigns.iter().any(|campaign| campaign.agents.contains(&agent.seat));
    Ok(Json(json!({ "offered": offered, "campaign_running": !campaigns.is_empty(), "dialling": is_dialling })))
}

/// The callback that the customer of one of the agent's conversations still waits for.
async fn other_callback(exchange: &Exchange, id: &str, headers: &HeaderMap) -> Result<Option<(Log, CallView)>, Problem> {
    let agent = exchange.host.agent(headers).await?;
    let conversation = conversation(id)?;
    if !exchange.host.serves(&agent, conversation).await.map_err(port)? {
        return Err(unknown());
    }
    let view = exchange.node.other_callback(agent.tenant, conversation).await.map_err(port)?;
    Ok(view.map(|view| (Log::new(exchange, agent.tenant, view.account, view.conversation), view)))
}

async fn has_callback(State(exchange): Shared, Path(id): Path<String>, headers: HeaderMap) -> Answer {
    Ok(Json(json!({ "waiting": other_callback(&exchange, &id, &headers).await?.is_some() })))
}

async fn cancel_callback(State(exchange): Shared, Path(id): Path<String>, headers: HeaderMap) -> Result<StatusCode, Problem> {
    let Some((log, view)) = other_callback(&exchange, &id, &headers).await? else { return Ok(StatusCode::NO_CONTENT) };
    if view.node.is_none() || view.owner().is_none() {
        sweep::cancel(&log, &view, ReasonName::of("no_reply_needed")).await.map_err(port)?;
        exchange.host.ports.ingress.catch_up(log.tenant).await.map_err(port)?;
    }
    if log.view(0).await.map_err(port)?.contact == view.contact {
        return Err(Problem::of("already-open", "a colleague is calling this customer back now; try again in a moment"));
    }
    Ok(StatusCode::NO_CONTENT)
}

async fn state(State(exchange): Shared, Path(id): Path<String>, headers: HeaderMap) -> Answer {
    let AgentGrant { tenant, seat, .. } = exchange.host.agent(&headers).await?;
    deliver(&exchange, Command { tenant, conversation: conversation(&id)?, seat, action: None }).await.map(Json)
}

async fn command(State(exchange): Shared, Path(id): Path<String>, request: Request) -> Answer {
    let agent = exchange.host.agent(request.headers()).await?;
    let (conversation, action) = (conversation(&id)?, body(request).await?);
    if !matches!(action, Action::Dial {}) {
        let command = |action| Command { tenant: agent.tenant, conversation, seat: agent.seat, action };
        let sdp = deliver(&exchange, command(Some(action))).await?;
        // The command may have ended the agent's part in the call.
        let mut state = deliver(&exchange, command(None)).await.unwrap_or_else(|_| json!({}));
        if sdp.is_string() {
            state["sdp"] = sdp;
        }
        return Ok(Json(state));
    }
    let view = exchange.node.call(agent.tenant, conversation).await.map_err(port)?;
    let view = view.filter(|view| view.owner().is_some_and(|owner| owner.seat == agent.seat));
    let view = view.ok_or_else(|| Problem::of("claim-gone", "this agent does not serve the conversation now"))?;
    let line = exchange.line(agent.tenant, view.account).ok_or_else(unknown)?;
    let (number, _) = sweep::last_call(&Log::new(&exchange, agent.tenant, view.account, conversation)).await.map_err(port)?;
    call_out(&exchange, &line, (conversation, false), &agent, number).await.map(|()| Json(json!({})))
}

/// A command on its way to the node of its call.
#[derive(Deserialize, Serialize)]
struct Command {
    tenant: TenantId,
    conversation: ConversationId,
    seat: SeatId,
    /// None asks for the call's state.
    action: Option<Action>,
}

async fn deliver(exchange: &Exchange, command: Command) -> Result<Value, Problem> {
    if exchange.holds((command.tenant, command.conversation)) {
        return deliver_here(exchange, command).await;
    }
    let view = exchange.node.call(command.tenant, command.conversation).await.map_err(port)?;
    let holder = view.and_then(|view| view.node).filter(|holder| *holder != exchange.node.id()).ok_or_else(no_call)?;
    let answer = exchange.node.ask(holder, serde_json::to_vec(&command).unwrap_or_default()).await;
    let answer = answer.and_then(|answer| serde_json::from_slice::<Result<Value, Value>>(&answer).ok());
    answer.ok_or_else(unavailable)?.map_err(Problem::told)
}

async fn deliver_here(exchange: &Exchange, command: Command) -> Result<Value, Problem> {
    let (actor, (reply, done)) = (exchange.actor((command.tenant, command.conversation)), tokio::sync::oneshot::channel());
    actor.ok_or_else(no_call)?.cast(Msg::Command(command.seat, command.action, reply)).map_err(|_| no_call())?;
    done.await.unwrap_or_else(|_| Err(no_call()))
}

pub async fn answer_node(exchange: Option<Arc<Exchange>>, request: Vec<u8>) -> Vec<u8> {
    let done = match exchange.zip(serde_json::from_slice(&request).ok()) {
        Some((exchange, command)) => deliver_here(&exchange, command).await,
        None => Err(unavailable()),
    };
    serde_json::to_vec(&done.map_err(|problem| problem.body())).unwrap_or_default()
}

async fn audio(State(exchange): Shared, Path((id, n)): Path<(String, String)>, headers: HeaderMap) -> Result<Response, Problem> {
    let (host, agent) = (&exchange.host, exchange.host.agent(&headers).await?);
    let (conversation, after) = (conversation(&id)?, n.parse::<u32>().ok().and_then(|n| n.checked_sub(1)).ok_or_else(unknown)?);
    if !host.serves(&agent, conversation).await.map_err(port)? {
        return Err(unknown());
    }
    let file = recording::play(host, agent.tenant, conversation, after).await.map_err(|error| match error {
        BlobError::Unknown => unknown(),
        BlobError::Damaged => Problem::of("damaged-file", "the stored recording is corrupt"),
        _ => unavailable(),
    })?;
    // For generated clients, few of which know audio types.
    let bytes = "application/octet-stream";
    let kind = if headers.get(header::ACCEPT).is_some_and(|kind| kind == bytes) { bytes } else { "audio/wav" };
    let head = [(header::CONTENT_TYPE, kind), (header::X_CONTENT_TYPE_OPTIONS, "nosniff"), (header::CACHE_CONTROL, "no-store")];
    Ok((head, file).into_response())
}

/// The line that a web customer's inbox may call.
fn line_of(exchange: &Exchange, customer: &CustomerGrant) -> Option<Arc<Line>> {
    let inbox = exchange.host.inbox_name(customer.tenant, customer.account)?;
    let is_called = |line: &Arc<Line>| line.config.settings.click_to_call.iter().any(|name| *name == inbox || name == "*");
    exchange.lines_of(customer.tenant).into_iter().find(is_called)
}

/// Lets chat sockets say what `GET /v1/web/call` says.
pub(crate) fn offer_web_calls(exchange: &Arc<Exchange>) {
    let weak = Arc::downgrade(exchange);
    exchange.host.offer_calls(move |customer| weak.upgrade().is_some_and(|exchange| line_of(&exchange, customer).is_some()));
}

async fn may_call(State(exchange): Shared, headers: HeaderMap) -> Answer {
    let customer = exchange.host.customer(&headers)?;
    let line = line_of(&exchange, &customer);
    let ice = line.as_ref().filter(|line| line.config.settings.ice.is_some()).map(|line| &line.config.ice);
    let mut answer = ice.map_or_else(|| json!({}), |ice| json!(ice.config(&format!("{}-web", customer.tenant.0))));
    answer["available"] = json!(line.is_some());
    Ok(Json(answer))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Offer {
    sdp: String,
}

async fn start_web_call(State(exchange): Shared, request: Request) -> Answer {
    let customer = exchange.host.current_customer(request.headers()).await?;
    exchange.host.ports.ingress.check_active(customer.tenant).map_err(port)?;
    let (line, Offer { sdp }) = (line_of(&exchange, &customer).ok_or_else(unknown)?, body(request).await?);
    if exchange.holds((customer.tenant, customer.conversation)) {
        return Err(Problem::of("already-open", "this conversation has a call"));
    }
    let slot = exchange.has_room_for_web(&line).then(|| exchange.reserve(&line, customer.conversation)).flatten();
    let (slot, audio) = slot.and_then(|slot| Some((slot, line.port()?))).ok_or_else(unavailable)?;
    let (browser, answer) = Browser::answer(audio, &sdp).map_err(|error| Problem::field("/sdp", error.to_string()))?;
    call::open(Opening::new(slot, Origin::Web(browser, customer), String::new(), String::new())).await?;
    Ok(Json(json!({ "sdp": answer })))
}

async fn end_web_call(State(exchange): Shared, headers: HeaderMap) -> Result<StatusCode, Problem> {
    let CustomerGrant { tenant, conversation, .. } = exchange.host.current_customer(&headers).await?;
    deliver(&exchange, Command { tenant, conversation, seat: SeatId::NONE, action: Some(Action::HangUp {}) }).await?;
    Ok(StatusCode::NO_CONTENT)
}
