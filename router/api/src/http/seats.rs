//! Seats over HTTP: how they stand, and the acts of a desk for embedders that keep no WebSocket.
//!
//! A command is the same input that the desk's protocol sends; its id is derived from the Idempotency-Key, and the tenant machine
//! keeps the outcomes of a seat's last sixteen commands, over restarts too. What a seat is offered is read here or heard from
//! the event stream. A seat driven over HTTP has no connection that could be cut, so it has no lease, and stays signed in
//! over restarts.

use super::Api;
use super::agents::{Filter, PARAMETERS};
mod reassign;

use super::checks;
use super::conversations::{ACT_BYTES_MAX, PAGE_MAX};
use super::idempotency::{self, Answer};
use super::json::Fields;
use super::names::Names;
use super::request::{Asked, Sent};
use super::shape;
use super::tasks::read_time;
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::Timestamp;
use tidegate_model::ids::{ClaimId, ContactId, OfferId, SeatId, TenantId};
use tidegate_model::input::{Closing, SeatAct, SeatInput, TransferTo};
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_model::name::{ClassName, QueueName, ReasonName};
use tidegate_model::output::{HandOverReason, Outcome, Parked, Presence, Refusal, Role};
use tidegate_model::port::SeatPort as _;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// A seat's presence.
#[derive(Serialize, ToSchema, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub(super) enum PresenceWord {
    /// Not signed in.
    SignedOut,
    /// Receives contacts while it has spare capacity.
    Ready,
    /// Receives no contacts.
    Paused,
    /// Missed an offer; receives no contacts until it is set to ready.
    NotResponding,
}

impl From<Presence> for PresenceWord {
    fn from(presence: Presence) -> Self {
        match presence {
            Presence::SignedOut => Self::SignedOut,
            Presence::Ready => Self::Ready,
            Presence::Paused { .. } => Self::Paused,
            Presence::NotResponding => Self::NotResponding,
        }
    }
}

/// A seat in a list.
#[derive(Serialize, ToSchema)]
pub(super) struct SeatRow {
    /// Decimal string.
    seat: String,
    /// The agent's name.
    name: String,
    presence: PresenceWord,
    /// Whether its desk counts as connected.
    linked: bool,
    used_units: u16,
    units: u16,
    /// Whether its desk is connected to this node.
    desk_here: bool,
}

/// A page of seats, by id.
#[derive(Serialize, ToSchema)]
pub(super) struct SeatPage {
    tenant: u32,
    /// Total number of seats, whatever the filters.
    of: usize,
    seats: Vec<SeatRow>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// An open offer. Times are log time in milliseconds since the Unix epoch.
#[derive(Serialize, ToSchema)]
pub(super) struct Offer {
    /// Decimal string.
    offer: String,
    /// Decimal string.
    contact: String,
    /// 32 hexadecimal digits.
    conversation: String,
    queue: Option<String>,
    waiting_since_ms: u64,
    deadline_ms: u64,
    /// Your own reference for the contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// Your own data. Shown to the contact's agent, and to tokens that may read transcripts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    attributes: Option<serde_json::Map<String, serde_json::Value>>,
    /// Why both are absent: `removed` by erasure or retention, or `unavailable` just now.
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes_missing: Option<&'static str>,
}

/// A contact assigned to a seat.
#[derive(Serialize, ToSchema)]
pub(super) struct SeatClaim {
    /// Decimal string; the id of the offer that was accepted.
    claim: String,
    /// Decimal string.
    contact: String,
    /// 32 hexadecimal digits.
    conversation: String,
    /// When wrap-up ends; null while the contact is served.
    wrap_up_until_ms: Option<u64>,
    /// `interrupted` by a contact that takes priority, or `quiet` because the customer is inactive. Null while active.
    parked: Option<&'static str>,
    /// The seat's role when another seat owns the contact: `consult`, `conference`, `monitor`, `whisper` or `barge`.
    role: Option<&'static str>,
    /// Newest item of the conversation.
    n: u32,
    /// Your own reference for the contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// Your own data. Shown to the contact's agent, and to tokens that may read transcripts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    attributes: Option<serde_json::Map<String, serde_json::Value>>,
    /// Why both are absent: `removed` by erasure or retention, or `unavailable` just now.
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes_missing: Option<&'static str>,
}

/// The current state of a seat.
#[derive(Serialize, ToSchema)]
pub(super) struct SeatDetail {
    /// Decimal string.
    seat: String,
    /// The agent's name.
    name: String,
    presence: PresenceWord,
    linked: bool,
    used_units: u16,
    units: u16,
    desk_here: bool,
    /// Whether the agent is away, so that their conversations wake for anyone.
    away: bool,
    /// Log time of this view: count down from `deadline_ms` − `at_ms`.
    at_ms: u64,
    offers: Vec<Offer>,
    claims: Vec<SeatClaim>,
}

/// An accepted command.
#[derive(Serialize, ToSchema)]
pub(super) struct Commanded {
    /// Decimal string.
    seat: String,
    /// The affected contact, as a decimal string.
    contact: Option<String>,
    /// Number of the transcript item that it created.
    n: Option<u32>,
}

/// GET the seats, by id, a page at a time.
pub(super) async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<SeatPage>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &PARAMETERS)?;
    let api = &asked.api;
    let filter = Filter::read(api, tenant, &query, PAGE_MAX)?;
    let max = filter.max;
    let page = api.node(tenant).query(tenant, move |machine| filter.page(machine));
    let (of, page) = page.await.map_err(|error| Problem::of_port(&error))??;
    let live = api.node(tenant).live();
    let next_cursor = if page.len() == max { page.last().map(|(view, _)| view.seat.0.to_string()) } else { None };
    let rows = page.into_iter().map(|(view, agent)| SeatRow {
        seat: view.seat.0.to_string(),
        name: agent.name,
        presence: view.presence.into(),
        linked: view.linked,
        used_units: view.used,
        units: view.units,
        desk_here: live.has_desk(tenant, view.seat),
    });
    Ok(Json(SeatPage { tenant: tenant.0, of, seats: rows.collect(), next_cursor }))
}

/// GET one seat with its offers and claims.
pub(super) async fn one(Path((tenant, seat)): Path<(String, String)>, asked: Asked) -> Result<Json<SeatDetail>, Problem> {
    let (grant, tenant) = asked.api.allow_at_seat(&asked.headers, asked.need, (&tenant, &seat)).await?;
    asked.query(&[])?;
    let (api, id) = (&asked.api, SeatId(checks::id("seat", &seat)?));
    let question = api.node(tenant).query(tenant, move |machine| {
        let view = machine.seats().into_iter().find(|view| view.seat == id)?;
        Some((view, machine.agent(id)?, machine.seat_snapshot(id)?, machine.is_away(id)))
    });
    let found = question.await.map_err(|error| Problem::of_port(&error))?;
    let Some((view, agent, snapshot, away)) = found else {
        return Err(Problem::not_found("unknown-seat", "the roster has no agent with this id"));
    };
    let names = Names::read(api, tenant).await?;
    let with_attributes = grant.seat == Some(id) || api.shows_attributes(&asked.headers);
    let mut data = Vec::new();
    let offered = snapshot.offers.iter().map(|offer| (offer.conversation, offer.contact));
    for (conversation, contact) in
        offered.chain(snapshot.claims.iter().map(|claim| (claim.conversation, claim.contact))).collect::<Vec<_>>()
    {
        data.push(super::tasks::shown(api.node(tenant).task_data(tenant, conversation, contact, None).await, with_attributes));
    }
    let claimed = data.split_off(snapshot.offers.len());
    let offers = snapshot.offers.iter().zip(data).map(|(offer, (reference, attributes, attributes_missing))| Offer {
        reference,
        attributes,
        attributes_missing,
        offer: offer.offer.0.to_string(),
        contact: offer.contact.0.to_string(),
        conversation: format!("{:032x}", offer.conversation.0),
        queue: names.text(offer.queue.0),
        waiting_since_ms: offer.waiting_since.0,
        deadline_ms: offer.deadline.0,
    });
    let claims = snapshot.claims.iter().zip(claimed).map(|(claim, (reference, attributes, attributes_missing))| SeatClaim {
        reference,
        attributes,
        attributes_missing,
        claim: claim.claim.0.to_string(),
        contact: claim.contact.0.to_string(),
        conversation: format!("{:032x}", claim.conversation.0),
        wrap_up_until_ms: claim.wrap_up_until.map(|at| at.0),
        parked: claim.parked.map(Parked::slug),
        role: claim.role.map(Role::slug),
        n: claim.n,
    });
    Ok(Json(SeatDetail {
        seat: id.0.to_string(),
        name: agent.name,
        presence: snapshot.presence.into(),
        linked: view.linked,
        used_units: view.used,
        units: view.units,
        desk_here: api.node(tenant).live().has_desk(tenant, id),
        away,
        at_ms: snapshot.at.0,
        offers: offers.collect(),
        claims: claims.collect(),
    }))
}

/// Latest time of a shift's end, in milliseconds since 1970: the year 5138.
const TIME_MAX_MS: i64 = shape::TIME_MS_MAX.cast_signed();
/// A snooze lasts from a second to a year.
const SNOOZE_MS: std::ops::RangeInclusive<i64> = 1_000..=365 * 86_400_000;
/// Why an agent may close a contact without a reply.
const CLOSE_REASONS: [&str; 2] = ["spam", "no_reply_needed"];

/// An act, owned.
enum Act {
    Plain(SeatAct<'static>),
    /// With the text of its reason or code.
    Explained(SeatAct<'static>, String),
    Send {
        claim: ClaimId,
        text: String,
    },
    Whisper {
        claim: ClaimId,
        text: String,
    },
    Order {
        claim: ClaimId,
        kind: ReasonName,
        urgent: bool,
        text: String,
    },
}

/// What a command may be.
#[derive(Clone, Copy)]
enum Word {
    SignIn,
    SignOut,
    Ready,
    Pause,
    Accept,
    Decline,
    Send,
    End,
    WrapUp,
    Transfer,
    Pick,
    Assign,
    CallbackMissed,
    CallbackDeclined,
    Invite,
    Join,
    Whisper,
    Order,
    LeavesAt,
    HandOver,
    TimeOut,
    Snooze,
    Take,
    Close,
    Away,
}

/// The acts, as they are written.
const WORDS: [(&str, Word); 25] = [
    ("sign_in", Word::SignIn),
    ("sign_out", Word::SignOut),
    ("ready", Word::Ready),
    ("pause", Word::Pause),
    ("accept", Word::Accept),
    ("decline", Word::Decline),
    ("send", Word::Send),
    ("end", Word::End),
    ("wrap_up", Word::WrapUp),
    ("transfer", Word::Transfer),
    ("pick", Word::Pick),
    ("assign", Word::Assign),
    ("callback_missed", Word::CallbackMissed),
    ("callback_declined", Word::CallbackDeclined),
    ("invite", Word::Invite),
    ("join", Word::Join),
    ("whisper", Word::Whisper),
    ("order", Word::Order),
    ("leaves_at", Word::LeavesAt),
    ("hand_over", Word::HandOver),
    ("time_out", Word::TimeOut),
    ("snooze", Word::Snooze),
    ("take", Word::Take),
    ("close", Word::Close),
    ("away", Word::Away),
];

/// `clock` is the log time, and the real time's offset from it.
fn read(fields: &Fields, clock: (Timestamp, i64)) -> Result<Act, Problem> {
    let reason = |field| fields.text(field, 1..=NAME_BYTES_MAX).map(|text| ReasonName::of(&text));
    let claim = || fields.id("claim").map(ClaimId);
    let offer = || fields.id("offer").map(OfferId);
    let conversation = || checks::conversation(&fields.text("conversation", 1..=32)?);
    let act = match fields.word("act", &WORDS, None)? {
        Word::SignIn => SeatAct::SignIn,
        Word::SignOut => SeatAct::SignOut,
        Word::Ready => SeatAct::Ready,
        Word::Pause => {
            let text = fields.text("reason", 1..=NAME_BYTES_MAX)?;
            return fields.end().map(|()| Act::Explained(SeatAct::Pause { reason: ReasonName::of(&text) }, text));
        }
        Word::Accept => SeatAct::Accept { offer: offer()? },
        Word::Decline => {
            let (offer, text) = (offer()?, fields.text("reason", 1..=NAME_BYTES_MAX)?);
            return fields.end().map(|()| Act::Explained(SeatAct::Decline { offer, reason: ReasonName::of(&text) }, text));
        }
        Word::Send => {
            let act = Act::Send { claim: claim()?, text: fields.prose("text", 1..=BODY_BYTES_MAX)? };
            return fields.end().map(|()| act);
        }
        Word::Whisper => {
            let act = Act::Whisper { claim: claim()?, text: fields.prose("text", 1..=BODY_BYTES_MAX)? };
            return fields.end().map(|()| act);
        }
        Word::Order => {
            let urgent = fields.word("urgency", &[("normal", false), ("urgent", true)], Some(false))?;
            let text = if fields.has("text") { fields.prose("text", 1..=BODY_BYTES_MAX)? } else { String::new() };
            let act = Act::Order { claim: claim()?, kind: reason("kind")?, urgent, text };
            return fields.end().map(|()| act);
        }
        Word::Invite => {
            let role = fields.word("role", &[("consult", Role::Consult), ("conference", Role::Conference)], None)?;
            SeatAct::Invite { claim: claim()?, seat: SeatId(fields.id("seat")?), role }
        }
        Word::Join => {
            let roles = [("monitor", Role::Monitor), ("whisper", Role::Whisper), ("barge", Role::Barge)];
            SeatAct::Join { conversation: conversation()?, role: fields.word("role", &roles, None)? }
        }
        Word::End => SeatAct::End { claim: claim()? },
        Word::WrapUp => {
            let (claim, text) = (claim()?, fields.text("code", 1..=NAME_BYTES_MAX)?);
            return fields.end().map(|()| Act::Explained(SeatAct::WrapUp { claim, code: ReasonName::of(&text) }, text));
        }
        Word::Transfer => {
            let (claim, to) = (claim()?, fields.object("to")?);
            let to = if to.has("seat") {
                let seat = TransferTo::Seat(SeatId(to.id("seat")?));
                to.end().map(|()| seat)?
            } else {
                let queue = TransferTo::Queue(QueueName::of(&to.text("queue", 1..=NAME_BYTES_MAX)?));
                to.end().map(|()| queue)?
            };
            SeatAct::Transfer { claim, to }
        }
        Word::HandOver => {
            let queue = QueueName::of(&fields.text("queue", 1..=NAME_BYTES_MAX)?);
            let class =
                if fields.has("class") { ClassName::of(&fields.text("class", 1..=NAME_BYTES_MAX)?) } else { ClassName::NONE };
            let reasons: Vec<_> = HandOverReason::ALL.iter().map(|why| (why.slug(), *why)).collect();
            match fields.word("why", &reasons, None)? {
                HandOverReason::General(why) if class.is_none() => SeatAct::HandOver { claim: claim()?, queue, why },
                why => SeatAct::HandOverAs { claim: claim()?, queue, class, why },
            }
        }
        Word::TimeOut => SeatAct::TimeOut { claim: claim()? },
        Word::Snooze => SeatAct::Snooze { claim: claim()?, until: read_time(fields, ("for_ms", SNOOZE_MS), "until_ms", clock)? },
        Word::Take => SeatAct::Take { conversation: conversation()?, contact: ContactId(fields.id("contact")?) },
        Word::Close => {
            let reason = fields.word("reason", &CLOSE_REASONS.map(|text| (text, ReasonName::of(text))), None)?;
            SeatAct::Close { claim: claim()?, exit: Closing::Cancelled(reason) }
        }
        Word::Away => SeatAct::Away {
            is_away: fields.flag("away")?.ok_or_else(|| Problem::field("/away", "missing; expected true or false"))?,
        },
        Word::Pick => SeatAct::Pick { conversation: conversation()? },
        Word::Assign => SeatAct::Assign { conversation: conversation()? },
        Word::CallbackMissed => SeatAct::CallbackMissed { claim: claim()? },
        Word::CallbackDeclined => SeatAct::CallbackDeclined { claim: claim()? },
        Word::LeavesAt => SeatAct::LeavesAt {
            at: match fields.integer("at_ms", 0..=TIME_MAX_MS, None)? {
                0 => Timestamp::NEVER,
                at => Timestamp(at.unsigned_abs()),
            },
        },
    };
    fields.end().map(|()| Act::Plain(act))
}

/// The shapes that [`read`] reads: one an act.
pub(super) fn command_shape() -> RefOr<Schema> {
    let id = || shape::pattern(shape::decimal(u64::MAX));
    let name = || shape::line(1, NAME_BYTES_MAX);
    let act = |words: &[&str], mut fields: Vec<(&str, bool, RefOr<Schema>)>| {
        fields.insert(0, ("act", true, shape::words(words)));
        shape::object(&fields)
    };
    let snooze_ms = shape::signed(*SNOOZE_MS.start(), *SNOOZE_MS.end());
    let to = vec![shape::object(&[("queue", true, name())]), shape::object(&[("seat", true, id())])];
    shape::one_of(vec![
        act(&["sign_in", "sign_out", "ready"], Vec::new()),
        act(&["pause"], vec![("reason", true, name())]),
        act(&["accept"], vec![("offer", true, id())]),
        act(&["decline"], vec![("offer", true, id()), ("reason", true, name())]),
        act(
            &["invite"],
            vec![("claim", true, id()), ("seat", true, id()), ("role", true, shape::words(&["consult", "conference"]))],
        ),
        act(
            &["join"],
            vec![
                ("conversation", true, shape::path_parameter("conversation").0),
                ("role", true, shape::words(&["monitor", "whisper", "barge"])),
            ],
        ),
        act(&["send", "whisper"], vec![("claim", true, id()), ("text", true, shape::prose(1, BODY_BYTES_MAX))]),
        act(
            &["order"],
            vec![
                ("claim", true, id()),
                ("kind", true, name()),
                ("urgency", false, shape::words(&["normal", "urgent"])),
                ("text", false, shape::prose(1, BODY_BYTES_MAX)),
            ],
        ),
        act(&["end", "time_out", "callback_missed", "callback_declined"], vec![("claim", true, id())]),
        act(
            &["hand_over"],
            vec![
                ("claim", true, id()),
                ("queue", true, name()),
                ("class", false, name()),
                ("why", true, shape::words(&HandOverReason::ALL.iter().map(|why| why.slug()).collect::<Vec<_>>())),
            ],
        ),
        act(&["wrap_up"], vec![("claim", true, id()), ("code", true, name())]),
        act(&["transfer"], vec![("claim", true, id()), ("to", true, shape::one_of(to))]),
        act(&["pick", "assign"], vec![("conversation", true, shape::path_parameter("conversation").0)]),
        act(&["leaves_at"], vec![("at_ms", true, shape::integer(0, TIME_MAX_MS.unsigned_abs()))]),
        act(
            &["snooze"],
            vec![("claim", true, id()), ("for_ms", false, snooze_ms), ("until_ms", false, shape::integer(0, shape::TIME_MS_MAX))],
        ),
        act(&["take"], vec![("conversation", true, shape::path_parameter("conversation").0), ("contact", true, id())]),
        act(&["close"], vec![("claim", true, id()), ("reason", true, shape::words(&CLOSE_REASONS))]),
        act(&["away"], vec![("away", true, shape::switch())]),
    ])
}

/// Refuses an agent's `take` of a conversation that is not theirs.
async fn check_assignment(api: &Api, tenant: TenantId, input: SeatInput<'_>, is_supervisor: bool) -> Result<(), Problem> {
    let (node, port) = (api.node(tenant), |error| Problem::of_port(&error));
    if let SeatAct::Take { conversation, .. } = input.act
        && !is_supervisor
        && !node.is_assignee(tenant, input.seat, conversation).await.map_err(port)?
        && !node.has_team_access(tenant, input.seat, conversation).await.map_err(port)?
    {
        return Err(Problem::of(
            "unfit",
            "an agent can take only a conversation whose assignee they are, or one of a queue with team_access",
        ));
    }
    Ok(())
}

/// POST a command of a seat.
pub(super) async fn command(Path((tenant, seat)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (grant, tenant) = sent.api.allow_at_seat(&sent.headers, sent.need, (&tenant, &seat)).await?;
    sent.api.check_active(tenant)?;
    let is_supervisor = grant.role.may(sent.need);
    let key = idempotency::required(&sent.headers, &grant.name, &format!("{}/seats/{seat}/commands", tenant.0))?;
    let ready = sent.json(grant, ACT_BYTES_MAX).await?;
    let seat = SeatId(checks::id("seat", &seat)?);
    let act = async {
        let clock = ready.api.node(tenant).clock(tenant).await.map_err(|error| Problem::of_port(&error))?;
        let act = read(&Fields::read(&ready.body)?, clock)?;
        let act = match &act {
            Act::Plain(SeatAct::Assign { .. } | SeatAct::Join { .. }) if !is_supervisor => {
                return Err(checks::forbidden("assign and join need the permission act_at_any_seat"));
            }
            Act::Plain(SeatAct::SignIn) => SeatAct::SignInWithoutDesk,
            Act::Plain(act) => *act,
            Act::Explained(act, text) => super::names::keep_reason(&ready.api, tenant, text).await.map(|()| *act)?,
            Act::Send { claim, text } => SeatAct::Send { claim: *claim, body: text.as_bytes() },
            Act::Whisper { claim, text } => SeatAct::Whisper { claim: *claim, body: text.as_bytes() },
            Act::Order { claim, kind, urgent, text } => {
                SeatAct::Order { claim: *claim, kind: *kind, urgent: *urgent, note: text.as_bytes() }
            }
        };
        let input = SeatInput { seat, command: key.command(), act };
        check_assignment(&ready.api, tenant, input, is_supervisor).await?;
        let assignment = if is_supervisor { reassign::plan(&ready.api, tenant, input).await? } else { None };
        let outcome = ready.api.node(tenant).command(tenant, input).await.map_err(|error| Problem::of_port(&error))?;
        if let (Some(assignment), Outcome::Done { .. }) = (assignment, outcome) {
            assignment.complete(&ready.api, tenant, input).await?;
        }
        if let (SeatAct::SignIn, Outcome::Done { .. }, Some(cluster)) = (act, outcome, ready.api.node(tenant).cluster()) {
            cluster.hold_without_desk(tenant, seat);
        }
        let (contact, n) = match outcome {
            Outcome::Refused(Refusal::UnknownSeat) if ready.api.seat_access(tenant, seat).await?.0.disabled => {
                return Err(super::tokens::disabled());
            }
            Outcome::Refused(Refusal::Malformed) if matches!(act, SeatAct::Snooze { .. }) => {
                return Err(Problem::field("/until_ms", "expected a time in the future, at most a year from now"));
            }
            Outcome::Done { contact, n } => ((!contact.is_none()).then(|| contact.0.to_string()), (n != 0).then_some(n)),
            Outcome::Duplicate { n } => (None, (n != 0).then_some(n)),
            Outcome::Conflict => return Err(idempotency::conflict()),
            other => return Err(Problem::of_outcome(other).unwrap_or_else(|| Problem::internal("unexpected outcome"))),
        };
        Ok(Answer::of(StatusCode::OK, &Commanded { seat: seat.0.to_string(), contact, n }))
    };
    ready.once_by(key, act).await
}
