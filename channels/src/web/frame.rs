//! Frames of the web protocol: what a customer may say, and what the server says.
//!
//! Decoding is strict: unknown fields, wrong types and anything past a limit are refused by field name. The HTTP fall-back
//! reads its bodies by the same functions, so that both faces have one set of limits. Field names: `docs/reference/protocol.md`.

use crate::attachment::{self, Named};
use crate::config::{SHORT_BYTES_MAX, TEXT_BYTES_MAX};
use crate::connection::{acknowledged, hex_id};
use crate::ids;
use crate::item::to_json;
use crate::json::Object;
use crate::names::NameTable;
use crate::problem::clip;
use serde::Serialize;
use std::borrow::Cow;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::limits::{REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::output::Outcome;
use tidegate_model::port::{CustomerGrant, FileFacts, Standing};
use tidegate_model::survey::{Question, Word};
use tidegate_model::{ClassName, ContactId, Level, Millis, QueueName, SeatId, SkillName, TagName};

pub use crate::connection::BadFrame;

/// What a customer says.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum ClientFrame {
    /// Who speaks, and up to which item it has everything.
    Hello {
        /// The session token.
        token: String,
        /// Newest number it has; 0 for none.
        after: u32,
    },
    /// Something for the log.
    Submit(Submission),
    /// Items up to `n` were shown.
    Ack {
        /// That number.
        n: u32,
    },
    /// The customer is writing.
    Typing,
    /// Are you there?
    Ping,
    /// Asks for a queue's availability, now and whenever it changes.
    Availability {
        /// The queue; none for the inbox's own.
        queue: QueueName,
    },
}

/// An act with the client's own id.
#[derive(Clone, PartialEq, Debug)]
pub struct Submission {
    /// Unique within the conversation; a repetition is answered as the first was.
    pub client_msg_id: String,
    /// The act.
    pub act: CustomerAct,
}

/// Contacts are numbers that JSON carries everywhere.
pub const CONTACT_MAX: u64 = 1 << 53;
/// Longest time until a callback, in milliseconds: some 24 days.
pub const CALL_BACK_MAX_MS: u64 = 1 << 31;

/// A customer's act, owned.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum CustomerAct {
    /// A contact begins.
    Begin {
        /// Who has it first.
        with: FirstOwner,
        /// What is asked for.
        request: ContactRequest,
    },
    /// From the bot to an agent.
    RequestAgent {
        /// What is asked for.
        request: ContactRequest,
    },
    /// A message.
    Message {
        /// Its text.
        text: String,
    },
    /// A message that is a file.
    File {
        /// Which.
        file: Named,
    },
    /// The customer leaves.
    Leave,
    /// The waiting customer wants to be called back.
    CallBack {
        /// Not before so long from now; zero for when its turn comes.
        after: Millis,
    },
    /// An answer to a question about a contact that has ended.
    Answer {
        /// The contact.
        contact: ContactId,
        /// What he says.
        word: Word,
    },
    /// A message that answers one earlier message.
    Reply {
        /// That message's number.
        to: u32,
        /// Its own text.
        text: String,
    },
}

impl Submission {
    /// The input, with its derived event id; for a file, with what was found of it.
    pub fn inbound<'a>(&'a self, grant: &CustomerGrant, found: &'a FileFacts) -> Inbound<'a> {
        Inbound {
            account: grant.account,
            conversation: grant.conversation,
            event: ids::event(grant.account, grant.conversation, &self.client_msg_id),
            customer: grant.customer,
            known_n: 0,
            act: match &self.act {
                CustomerAct::Begin { with, request } => InboundAct::Begin { with: *with, request: *request },
                CustomerAct::RequestAgent { request } => InboundAct::RequestAgent { request: *request },
                CustomerAct::Message { text } => InboundAct::Message { body: text.as_bytes() },
                CustomerAct::Reply { to, text } => InboundAct::Reply { to: *to, body: text.as_bytes() },
                CustomerAct::File { .. } => InboundAct::File { file: found.as_ref(), late_s: 0 },
                CustomerAct::Leave => InboundAct::Leave,
                CustomerAct::CallBack { after } => InboundAct::CallBack { after: *after },
                CustomerAct::Answer { contact, word } => InboundAct::Answer { contact: *contact, word: *word },
            },
        }
    }
}

/// Which act an HTTP path stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// `begin`.
    Begin,
    /// `request_agent`.
    RequestAgent,
    /// `message`.
    Message,
    /// `leave`.
    Leave,
    /// `call_back`.
    CallBack,
    /// `answer`.
    Answer,
}

/// Reads a frame.
///
/// # Errors
/// [`Problem`] naming the field; with the client's message id where it could be read.
pub fn decode(bytes: &[u8]) -> Result<ClientFrame, BadFrame> {
    let mut object = Object::parse(bytes)?;
    let kind = object.text("type", SHORT_BYTES_MAX)?;
    let kind = match &*kind {
        "begin" => Kind::Begin,
        "request_agent" => Kind::RequestAgent,
        "message" => Kind::Message,
        "leave" => Kind::Leave,
        "call_back" => Kind::CallBack,
        "answer" => Kind::Answer,
        other => return decode_plain(other, object).map_err(BadFrame::from),
    };
    submission(kind, object).map(ClientFrame::Submit)
}

fn decode_plain(kind: &str, mut object: Object<'_>) -> Result<ClientFrame, Problem> {
    let frame = match kind {
        "hello" => ClientFrame::Hello {
            token: object.text("token", crate::auth::TOKEN_BYTES_MAX)?.into_owned(),
            after: object.opt_number("after", u64::from(u32::MAX))?.unwrap_or(0) as u32,
        },
        "ack" => ClientFrame::Ack { n: object.number("n", u64::from(u32::MAX))? as u32 },
        "typing" => ClientFrame::Typing,
        "ping" => ClientFrame::Ping,
        "availability" => ClientFrame::Availability {
            queue: object.opt_text("queue", SHORT_BYTES_MAX)?.map_or(QueueName::NONE, |name| QueueName::of(&name)),
        },
        other => {
            return Err(Problem::field(
                "type",
                format!(
                    "unknown type `{}`; expected one of: hello, begin, request_agent, message, leave, call_back, answer, ack, typing, ping, availability",
                    clip(other)
                ),
            ));
        }
    };
    object.finish()?;
    Ok(frame)
}

/// Reads the fields of an act from an object of which `type`, if any, has been taken.
///
/// # Errors
/// As [`decode`].
pub fn submission(kind: Kind, mut object: Object<'_>) -> Result<Submission, BadFrame> {
    let id = object.text("client_msg_id", SHORT_BYTES_MAX)?.into_owned();
    match act(kind, &mut object).and_then(|act| object.finish().map(|()| act)) {
        Ok(act) => Ok(Submission { client_msg_id: id, act }),
        Err(problem) => Err(BadFrame { id: Some(id), problem: Box::new(problem) }),
    }
}

fn act(kind: Kind, object: &mut Object<'_>) -> Result<CustomerAct, Problem> {
    Ok(match kind {
        Kind::Begin => {
            let with = match object.opt_text("with", SHORT_BYTES_MAX)?.as_deref() {
                None | Some("queue") => FirstOwner::Queue,
                Some("bot") => FirstOwner::Bot,
                Some(_) => return Err(Problem::field("with", "with must be \"bot\" or \"queue\"")),
            };
            CustomerAct::Begin { with, request: request(object)? }
        }
        Kind::RequestAgent => CustomerAct::RequestAgent { request: request(object)? },
        Kind::Message => match attachment::named(object)? {
            Some(file) => CustomerAct::File { file },
            None => {
                let text = object.text("text", TEXT_BYTES_MAX)?.into_owned();
                match object.opt_number("reply_to", u64::from(u32::MAX))? {
                    Some(0) => return Err(Problem::field("reply_to", "reply_to must be the n of a message, from 1")),
                    Some(to) => CustomerAct::Reply { to: to as u32, text },
                    None => CustomerAct::Message { text },
                }
            }
        },
        Kind::Leave => CustomerAct::Leave,
        Kind::CallBack => CustomerAct::CallBack { after: Millis(object.opt_number("after_ms", CALL_BACK_MAX_MS)?.unwrap_or(0)) },
        Kind::Answer => {
            let contact = ContactId(object.number("contact", CONTACT_MAX)?);
            let asked = object.text("question", SHORT_BYTES_MAX)?;
            let question = Question::ALL.into_iter().find(|question| question.slug() == asked);
            let question = question
                .ok_or_else(|| Problem::field("question", "question must be \"solved\", \"satisfied\" or \"recommends\""))?;
            let (least, greatest) = question.range();
            let word = Word::new(question, object.number("value", u64::from(greatest))? as u8);
            let word = word.ok_or_else(|| Problem::field("value", format!("value must be {least} to {greatest}")))?;
            CustomerAct::Answer { contact, word }
        }
    })
}

fn request(object: &mut Object<'_>) -> Result<ContactRequest, Problem> {
    let name = |text: Option<Cow<'_, str>>| text.map_or(0, |text| tidegate_model::name::symbol(&text));
    let mut request = ContactRequest {
        queue: QueueName(name(object.opt_text("queue", SHORT_BYTES_MAX)?)),
        class: ClassName(name(object.opt_text("class", SHORT_BYTES_MAX)?)),
        preferred: SeatId(hex_id(object, "preferred")?.unwrap_or(0)),
        ..ContactRequest::default()
    };
    for (place, tag) in request.tags.iter_mut().zip(object.texts("tags", REQUEST_TAGS_MAX, SHORT_BYTES_MAX)?) {
        *place = TagName::of(&tag);
    }
    let skills = object.pairs("skills", REQUEST_SKILLS_MAX, SHORT_BYTES_MAX, u32::from(Level::MAX.0))?;
    for (place, (skill, level)) in request.skills.iter_mut().zip(skills) {
        *place = (SkillName::of(&skill), Level(level as u8));
    }
    Ok(request)
}

/// What the server says, items apart.
#[derive(Serialize, Debug)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServerFrame<'a> {
    /// The connection is bound.
    Welcome {
        /// The conversation.
        conversation: String,
        /// Items after this number follow.
        n: u32,
        /// The node's wall clock, in ms since the Unix epoch.
        at: u64,
    },
    /// An act was taken, durably.
    Ack {
        /// Its id.
        client_msg_id: &'a str,
        /// `done` or `duplicate`.
        outcome: &'static str,
        /// The contact, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        contact: Option<u64>,
        /// Its transcript number, or 0.
        n: u32,
    },
    /// Something was refused.
    Error {
        /// The act's id, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        client_msg_id: Option<&'a str>,
        /// Why.
        problem: &'a Problem,
    },
    /// Nothing was taken; try again later.
    Busy {
        /// The act's id, where one is concerned.
        #[serde(skip_serializing_if = "Option::is_none")]
        client_msg_id: Option<&'a str>,
        /// Suggested pause.
        retry_after_ms: u64,
    },
    /// Where the contact stands in its queue.
    Standing {
        /// All of it.
        #[serde(flatten)]
        standing: StandingFrame,
    },
    /// The agent is writing.
    Typing {
        /// Which.
        seat: String,
    },
    /// The server closes; come back.
    Bye {
        /// Suggested pause.
        retry_after_ms: u64,
    },
    /// Answer to a ping.
    Pong,
}

impl ServerFrame<'_> {
    /// The frame's text.
    pub fn text(&self) -> String {
        to_json(self)
    }
}

/// A standing as a page sees it; the long poll has it without a type.
#[derive(Serialize, Debug)]
pub struct StandingFrame {
    queue: Option<Arc<str>>,
    position: u32,
    waiting: u32,
    wait_ms: Option<WaitFrame>,
    at: u64,
}

#[derive(Serialize, Debug)]
struct WaitFrame {
    p50: u64,
    p90: u64,
}

impl StandingFrame {
    /// The frame's fields.
    pub fn new(standing: &Standing, names: &NameTable) -> Self {
        Self {
            queue: names.text(standing.queue.0),
            position: standing.position,
            waiting: standing.waiting,
            wait_ms: standing.wait.map(|wait| WaitFrame { p50: wait.p50.0, p90: wait.p90.0 }),
            at: standing.at.0,
        }
    }
}

/// How an outcome is told: an acknowledgement, or a problem.
///
/// # Errors
/// The problem, for a conflict or a refusal.
pub fn answer<'a>(id: &'a str, outcome: Outcome, reason: Option<&str>) -> Result<ServerFrame<'a>, Problem> {
    let (outcome, contact, n) = acknowledged(outcome, "client_msg_id", reason)?;
    Ok(ServerFrame::Ack { client_msg_id: id, outcome, contact, n })
}
