//! Frames of the desk protocol: what the server says. What a desk may say is re-exported here.
//!
//! Times are log time; an offer names the server's `now` beside its deadline, so that a desk counts down from the difference and
//! never trusts its own clock. Field names: `docs/reference/protocol.md`.

use crate::connection::acknowledged;
use crate::item::{conversation_text, to_json};
use crate::names::NameTable;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::output::{Outcome, Parked, Presence, Rescind, Role, SeatNotice};
use tidegate_model::policy::Code;
use tidegate_model::port::{Catalogue, CatalogueQueue, OfferContext, Replies, SeatSnapshot};
use tidegate_model::{ConversationId, Timestamp};

pub use super::command::{Command, DeskAct, DeskFrame, SnoozeEnd, decode};

/// What the server says, items apart.
#[derive(Serialize, Debug)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServerFrame<'a> {
    /// The desk is bound to its seat.
    Welcome {
        /// The seat.
        seat: String,
        /// Token for the next sign-in, after a cut; good once.
        resume: &'a str,
        /// Whether the seat's claims were waiting for this desk.
        resumed: bool,
        /// How long the seat outlives the connection.
        lease_s: u64,
    },
    /// The seat as it stands; it replaces everything the desk believed.
    Snapshot {
        /// Log time.
        at: u64,
        /// `signed_out`, `ready`, `paused`, `not_responding`.
        presence: &'static str,
        /// Why paused.
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<Arc<str>>,
        /// Open offers.
        offers: Vec<OfferFrame>,
        /// Claims, wrap-ups included.
        claims: Vec<ClaimFrame>,
    },
    /// Presence changed.
    Presence {
        /// As in the snapshot.
        presence: &'static str,
        /// Why paused.
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<Arc<str>>,
    },
    /// An offer.
    Offered(OfferFrame),
    /// The offer is gone.
    Rescinded {
        /// Which.
        offer: String,
        /// `customer_left`, `expired`, `timed_out`, `seat_gone`, `declined`.
        why: &'static str,
    },
    /// The contact is this seat's.
    Assigned(ClaimFrame),
    /// The segment ended.
    WrapUp {
        /// Which claim.
        claim: String,
        /// Log time at which it ends by itself.
        until: u64,
    },
    /// The claim is over.
    Released {
        /// Which claim.
        claim: String,
    },
    /// The claim stays the seat's and takes no units of it.
    Parked {
        /// Which claim.
        claim: String,
        /// `interrupted` by a contact that goes first, or `quiet`: its customer has been silent for long.
        why: &'static str,
    },
    /// A parked claim goes on.
    Resumed {
        /// Which claim.
        claim: String,
    },
    /// What comes next under this number is to take part in a contact that somebody else has.
    Invited {
        /// The offer, or the claim that a supervisor has at once.
        offer: String,
        /// The seat that invites.
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<String>,
        /// `consult`, `conference`, `monitor`, `whisper` or `barge`.
        role: &'static str,
    },
    /// A command was taken, durably.
    Ack {
        /// Which.
        command_id: &'a str,
        /// `done` or `duplicate`.
        outcome: &'static str,
        /// The contact, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        contact: Option<u64>,
        /// Transcript number, or 0.
        n: u32,
    },
    /// Something was refused.
    Error {
        /// The command, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        command_id: Option<&'a str>,
        /// Why.
        problem: &'a Problem,
    },
    /// Nothing was taken; try again later.
    Busy {
        /// The command, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        command_id: Option<&'a str>,
        /// Suggested pause.
        retry_after_ms: u64,
    },
    /// A customer is writing.
    Typing {
        /// In which conversation.
        conversation: String,
    },
    /// How many answers the customer's provider still lets through.
    Replies {
        /// In which conversation.
        conversation: String,
        /// So many.
        left: u16,
        /// Until this wall time, in milliseconds.
        until_ms: u64,
    },
    /// Help beside a customer's message, while nobody has answered it.
    Hint {
        /// In which conversation.
        conversation: String,
        /// The message's number.
        n: u32,
        /// An answer that may be sent.
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<&'a str>,
        /// Where it comes from.
        #[serde(skip_serializing_if = "Option::is_none")]
        source: Option<&'a str>,
        /// What asks for care.
        #[serde(skip_serializing_if = "Option::is_none")]
        alert: Option<&'a str>,
    },
    /// A contact summed up, for its wrap-up.
    Summary {
        /// In which conversation.
        conversation: String,
        /// For people of the house.
        text: &'a str,
    },
    /// What the desk shows to choose from.
    Catalogue {
        /// The agent's name.
        agent: &'a str,
        /// Reasons of a pause.
        pause: &'a [Code],
        /// Reasons of a decline.
        decline: &'a [Code],
        /// Queues of the active policy.
        queues: Vec<QueueFrame<'a>>,
        /// Kinds of orders.
        orders: &'a [String],
        /// Channels of the tenant.
        channels: Vec<ChannelFrame<'a>>,
        /// An unanswered message is pressing after this.
        warn_ms: u64,
        /// And overdue after this.
        breach_ms: u64,
        /// Largest file that may be sent; 0 while files are off.
        file_bytes_max: u64,
    },
    /// Another desk signed in on the seat.
    Replaced,
    /// The server closes; come back.
    Bye {
        /// Suggested pause.
        retry_after_ms: u64,
    },
    /// Answer to a ping.
    Pong,
    /// A conversation that the agent keeps without a claim has become pending, woken, ended or gone to somebody else.
    Assignment {
        /// Which.
        conversation: String,
    },
    /// The agent is away, or back.
    Away {
        /// Which.
        away: bool,
    },
    /// A list that the desk watches should be read again.
    ListChanged {
        /// `mine` or `unassigned`.
        list: &'static str,
    },
}

impl ServerFrame<'_> {
    /// The frame's text.
    pub fn text(&self) -> String {
        to_json(self)
    }
}

/// An offer as a desk sees it.
#[derive(Serialize, Debug)]
pub struct OfferFrame {
    offer: String,
    contact: u64,
    conversation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<Arc<str>>,
    waiting_since: u64,
    deadline: u64,
    now: u64,
    timeout_ms: u64,
    waited_ms: u64,
    #[serde(flatten)]
    card: Option<OfferCard>,
}

/// What to know before accepting, as far as it is known.
#[derive(Clone, PartialEq, Eq, Serialize, Debug)]
pub struct OfferCard {
    /// The channel's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel: Option<Arc<str>>,
    /// The priority class.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub class: Option<Arc<str>>,
    /// Skills asked for beyond the queue's, with levels.
    pub skills: BTreeMap<Arc<str>, u8>,
    /// It was offered or assigned before.
    pub returned: bool,
    /// What the customer wants to be called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub customer: Option<Arc<str>>,
    /// How many answers his provider lets through, where it counts them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replies: Option<Replies>,
}

impl OfferCard {
    /// From what the router knows; `channel` is the account's name.
    pub fn new(context: OfferContext, channel: Option<&str>, names: &NameTable) -> Self {
        let skills = context.skills.iter().filter_map(|(skill, level)| Some((names.text(skill.0)?, level.0)));
        Self {
            channel: channel.map(Arc::from),
            class: names.text(context.class.0),
            skills: skills.collect(),
            returned: context.returned,
            customer: context.customer,
            replies: context.replies,
        }
    }
}

/// A queue of the catalogue.
#[derive(Serialize, Debug)]
pub struct QueueFrame<'a> {
    name: &'a str,
    en: &'a str,
    zh: &'a str,
    transfer: bool,
    offer_timeout_ms: u64,
    wrap_up_ms: u64,
    wrap_up: &'a [Code],
}

/// A channel of the catalogue.
#[derive(Serialize, Debug)]
pub struct ChannelFrame<'a> {
    name: &'a str,
    auto_accept: bool,
}

/// The frame of a catalogue; its names become known to `names`.
pub(crate) fn catalogue<'a>(
    catalogue: &'a Catalogue,
    channels: impl Iterator<Item = &'a str>,
    file_bytes_max: u64,
    names: &NameTable,
) -> String {
    let desk = &*catalogue.desk;
    let queue = |queue: &'a CatalogueQueue| {
        names.learn(&queue.name);
        let said = desk.queues.iter().find(|said| said.name == queue.name);
        QueueFrame {
            name: &queue.name,
            en: said.map_or(&queue.name, |said| &said.en),
            zh: said.map_or(&queue.name, |said| &said.zh),
            transfer: said.is_none_or(|said| said.transfer),
            offer_timeout_ms: queue.offer_timeout.0,
            wrap_up_ms: queue.wrap_up.0,
            wrap_up: said.and_then(|said| said.wrap_up.as_deref()).unwrap_or(&desk.wrap_up),
        }
    };
    for code in desk.pause.iter().chain(&desk.decline) {
        names.learn(&code.code);
    }
    for kind in &*catalogue.orders {
        names.learn(kind);
    }
    let channel = |name: &'a str| ChannelFrame { name, auto_accept: desk.auto_accept.iter().any(|other| other == name) };
    let frame = ServerFrame::Catalogue {
        agent: &catalogue.agent,
        pause: &desk.pause,
        decline: &desk.decline,
        queues: catalogue.queues.iter().map(queue).collect(),
        orders: &catalogue.orders,
        channels: channels.map(channel).collect(),
        warn_ms: desk.warn.0,
        breach_ms: desk.breach.0,
        file_bytes_max,
    };
    frame.text()
}

/// A claim as a desk sees it.
#[derive(Serialize, Debug)]
pub struct ClaimFrame {
    claim: String,
    contact: u64,
    conversation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    wrap_up_until: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    parked: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    n: Option<u32>,
}

fn presence_words(presence: Presence, names: &NameTable) -> (&'static str, Option<Arc<str>>) {
    match presence {
        Presence::SignedOut => ("signed_out", None),
        Presence::Ready => ("ready", None),
        Presence::Paused { reason } => ("paused", names.text(reason.0)),
        Presence::NotResponding => ("not_responding", None),
    }
}

/// Cards of offers by their conversation.
pub(crate) type Cards = BTreeMap<ConversationId, OfferCard>;

/// The frame of a snapshot.
pub(crate) fn snapshot(snapshot: &SeatSnapshot, cards: &Cards, names: &NameTable) -> String {
    let (presence, reason) = presence_words(snapshot.presence, names);
    let offers = snapshot.offers.iter().map(|open| OfferFrame {
        offer: open.offer.to_string(),
        contact: open.contact.0,
        conversation: conversation_text(open.conversation),
        queue: names.text(open.queue.0),
        waiting_since: open.waiting_since.0,
        deadline: open.deadline.0,
        now: snapshot.at.0,
        timeout_ms: open.deadline.since(snapshot.at).0,
        waited_ms: snapshot.at.since(open.waiting_since).0,
        card: cards.get(&open.conversation).cloned(),
    });
    let claims = snapshot.claims.iter().map(|open| ClaimFrame {
        claim: open.claim.to_string(),
        contact: open.contact.0,
        conversation: conversation_text(open.conversation),
        wrap_up_until: open.wrap_up_until.map(|at| at.0),
        parked: open.parked.map(Parked::slug),
        role: open.role.map(Role::slug),
        n: Some(open.n),
    });
    ServerFrame::Snapshot { at: snapshot.at.0, presence, reason, offers: offers.collect(), claims: claims.collect() }.text()
}

/// The frame of a notice; `None` for one that this version does not know.
pub(crate) fn notice(notice: &SeatNotice, card: Option<OfferCard>, names: &NameTable) -> Option<String> {
    let frame = match *notice {
        SeatNotice::Presence { presence } => {
            let (presence, reason) = presence_words(presence, names);
            ServerFrame::Presence { presence, reason }
        }
        SeatNotice::Offered { offer, contact, conversation, queue, waiting_since, deadline, timeout } => {
            let now: Timestamp = deadline.before(timeout);
            ServerFrame::Offered(OfferFrame {
                offer: offer.to_string(),
                contact: contact.0,
                conversation: conversation_text(conversation),
                queue: names.text(queue.0),
                waiting_since: waiting_since.0,
                deadline: deadline.0,
                now: now.0,
                timeout_ms: timeout.0,
                waited_ms: now.since(waiting_since).0,
                card,
            })
        }
        SeatNotice::Rescinded { offer, why } => ServerFrame::Rescinded {
            offer: offer.to_string(),
            why: match why {
                Rescind::CustomerLeft => "customer_left",
                Rescind::Expired => "expired",
                Rescind::TimedOut => "timed_out",
                Rescind::SeatGone => "seat_gone",
                Rescind::Declined => "declined",
            },
        },
        SeatNotice::Assigned { claim, contact, conversation } => ServerFrame::Assigned(ClaimFrame {
            claim: claim.to_string(),
            contact: contact.0,
            conversation: conversation_text(conversation),
            wrap_up_until: None,
            parked: None,
            role: None,
            n: None,
        }),
        SeatNotice::WrapUp { claim, until } => ServerFrame::WrapUp { claim: claim.to_string(), until: until.0 },
        SeatNotice::Released { claim } => ServerFrame::Released { claim: claim.to_string() },
        SeatNotice::Parked { claim, why } => ServerFrame::Parked { claim: claim.to_string(), why: why.slug() },
        SeatNotice::Resumed { claim } => ServerFrame::Resumed { claim: claim.to_string() },
        SeatNotice::Invited { offer, by, role } => {
            ServerFrame::Invited { offer: offer.to_string(), by: (!by.is_none()).then(|| by.to_string()), role: role.slug() }
        }
        SeatNotice::Assignment { conversation } => ServerFrame::Assignment { conversation: conversation_text(conversation) },
        SeatNotice::Away { is_away } => ServerFrame::Away { away: is_away },
        _ => return None,
    };
    Some(frame.text())
}

/// How an outcome is told.
///
/// # Errors
/// The problem, for a conflict or a refusal.
pub fn answer<'a>(id: &'a str, outcome: Outcome, reason: Option<&str>) -> Result<ServerFrame<'a>, Problem> {
    let (outcome, contact, n) = acknowledged(outcome, "command_id", reason)?;
    Ok(ServerFrame::Ack { command_id: id, outcome, contact, n })
}
