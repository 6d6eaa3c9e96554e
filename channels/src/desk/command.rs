//! What an agent's desk may say, and how it is decoded.
//!
//! Every command carries the desk's own `command_id`: repeated after a cut it is answered as the first was. Decoding is as
//! strict as the web's. Field names: `docs/reference/protocol.md`.

use crate::attachment::{self, Named};
use crate::config::{SHORT_BYTES_MAX, TEXT_BYTES_MAX};
use crate::connection::{BadFrame, hex_id};
use crate::json::Object;
use crate::names::NameTable;
use crate::problem::clip;
use tidegate_http::Problem;
use tidegate_model::input::{Closing, SeatAct, TransferTo};
use tidegate_model::output::Role;
use tidegate_model::port::FileFacts;
use tidegate_model::{ClaimId, ContactId, ConversationId, Millis, OfferId, QueueName, ReasonName, SeatId, Timestamp};

/// A snooze lasts from a second to a year.
const SNOOZE_MS: std::ops::RangeInclusive<u64> = 1_000..=365 * 86_400_000;

/// What a desk says.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum DeskFrame {
    /// The agent's token, the resume token if it comes back, and the newest items that it has.
    SignIn {
        /// The agent's token.
        token: String,
        /// Given by the last welcome.
        resume: Option<String>,
        /// Newest number by conversation.
        after: Vec<(ConversationId, u32)>,
    },
    /// A command.
    Command(Command),
    /// Send a conversation's items again, from after a number.
    Follow {
        /// Which; it must be served by this seat.
        conversation: ConversationId,
        /// Newest number that the desk has.
        after: u32,
    },
    /// The agent is writing.
    Typing {
        /// In which claim.
        claim: ClaimId,
    },
    /// A draft is not wanted.
    Dismiss {
        /// In which claim.
        claim: ClaimId,
        /// The number of the message that it answers.
        n: u32,
    },
    /// Are you there?
    Ping,
    /// From now on, say when the agent's lists change.
    WatchLists,
}

/// A command with the desk's own id.
#[derive(Clone, PartialEq, Debug)]
pub struct Command {
    /// Unique within the seat.
    pub command_id: String,
    /// The act.
    pub act: DeskAct,
}

/// An agent's act, owned.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum DeskAct {
    /// Ready for contacts.
    Ready,
    /// No new contacts.
    Pause {
        /// Why.
        reason: ReasonName,
    },
    /// Takes an offer.
    Accept {
        /// Which.
        offer: OfferId,
    },
    /// Refuses an offer.
    Decline {
        /// Which.
        offer: OfferId,
        /// Why.
        reason: ReasonName,
    },
    /// Writes to the customer.
    Send {
        /// In which claim.
        claim: ClaimId,
        /// The text.
        text: String,
    },
    /// Writes to the customer, with a draft in hand.
    SendDrafted {
        /// In which claim.
        claim: ClaimId,
        /// The text, as the agent wants it.
        text: String,
        /// The number of the message that the draft answers.
        draft: u32,
    },
    /// Sends a file to the customer.
    SendFile {
        /// In which claim.
        claim: ClaimId,
        /// Which.
        file: Named,
    },
    /// Ends the segment.
    End {
        /// Which claim.
        claim: ClaimId,
    },
    /// Ends the wrap-up.
    WrapUp {
        /// Which claim.
        claim: ClaimId,
        /// Disposition.
        code: ReasonName,
    },
    /// Hands the contact on.
    Transfer {
        /// Which claim.
        claim: ClaimId,
        /// Where to.
        to: TransferTo,
    },
    /// Asks a colleague to take part.
    Invite {
        /// In which claim.
        claim: ClaimId,
        /// Whom.
        seat: SeatId,
        /// As what.
        role: Role,
    },
    /// Says something to the agents of a contact alone.
    Whisper {
        /// In which claim.
        claim: ClaimId,
        /// The text.
        text: String,
    },
    /// Makes an order of the customer's matter.
    Order {
        /// In which claim.
        claim: ClaimId,
        /// Which kind.
        kind: ReasonName,
        /// Whether the kind's shorter span counts.
        urgent: bool,
        /// What is to be done.
        note: String,
    },
    /// Goes home.
    SignOut,
    /// Keeps the conversation without a claim, until the customer writes.
    Snooze {
        /// Which claim.
        claim: ClaimId,
        /// When it wakes in any case.
        end: Option<SnoozeEnd>,
    },
    /// Resumes a contact that the agent keeps, or reopens their ended one.
    Take {
        /// Its conversation.
        conversation: ConversationId,
        /// The contact.
        contact: ContactId,
    },
    /// Takes a waiting contact out of turn.
    Pick {
        /// Its conversation.
        conversation: ConversationId,
    },
    /// Ends the contact as one that needs no reply.
    Close {
        /// Which claim.
        claim: ClaimId,
        /// `spam` or `no_reply_needed`.
        reason: ReasonName,
    },
    /// While an agent is away, their conversations wake for anyone.
    Away {
        /// Whether they are from now on.
        is_away: bool,
    },
}

/// When a snooze ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SnoozeEnd {
    /// After this duration.
    After(Millis),
    /// At this real time.
    At(Timestamp),
}

impl DeskAct {
    /// What the refusal `unfit` means for this command, where its general text does not say.
    pub(crate) const fn why_unfit(&self) -> Option<&'static str> {
        match self {
            Self::Take { .. } => Some("only its assignee can take a conversation, and not while it is being served or offered"),
            Self::Pick { .. } => Some("pick needs a contact that waits and is not reserved, its skills, and free capacity"),
            _ => None,
        }
    }

    /// The act as the router takes it; for a file, with what was found of it. A snooze with an end needs [`Self::act_at`].
    pub fn act<'a>(&'a self, found: &'a FileFacts) -> SeatAct<'a> {
        self.act_at(found, (Timestamp(0), 0))
    }

    /// As [`Self::act`], given the tenant's [clock](tidegate_model::port::SeatPort::clock).
    pub fn act_at<'a>(&'a self, found: &'a FileFacts, (now, offset_ms): (Timestamp, i64)) -> SeatAct<'a> {
        let log_time = |end| match end {
            SnoozeEnd::After(span) => now + span,
            SnoozeEnd::At(real) => real.shifted(offset_ms.saturating_neg()),
        };
        match self {
            Self::Ready => SeatAct::Ready,
            Self::Pause { reason } => SeatAct::Pause { reason: *reason },
            Self::Accept { offer } => SeatAct::Accept { offer: *offer },
            Self::Decline { offer, reason } => SeatAct::Decline { offer: *offer, reason: *reason },
            Self::Send { claim, text } | Self::SendDrafted { claim, text, .. } => {
                SeatAct::Send { claim: *claim, body: text.as_bytes() }
            }
            Self::SendFile { claim, .. } => SeatAct::SendFile { claim: *claim, file: found.as_ref() },
            Self::End { claim } => SeatAct::End { claim: *claim },
            Self::WrapUp { claim, code } => SeatAct::WrapUp { claim: *claim, code: *code },
            Self::Transfer { claim, to } => SeatAct::Transfer { claim: *claim, to: *to },
            Self::Invite { claim, seat, role } => SeatAct::Invite { claim: *claim, seat: *seat, role: *role },
            Self::Whisper { claim, text } => SeatAct::Whisper { claim: *claim, body: text.as_bytes() },
            Self::Order { claim, kind, urgent, note } => {
                SeatAct::Order { claim: *claim, kind: *kind, urgent: *urgent, note: note.as_bytes() }
            }
            Self::SignOut => SeatAct::SignOut,
            Self::Snooze { claim, end } => SeatAct::Snooze { claim: *claim, until: end.map(log_time) },
            Self::Take { conversation, contact } => SeatAct::Take { conversation: *conversation, contact: *contact },
            Self::Pick { conversation } => SeatAct::Pick { conversation: *conversation },
            Self::Close { claim, reason } => SeatAct::Close { claim: *claim, exit: Closing::Cancelled(*reason) },
            Self::Away { is_away } => SeatAct::Away { is_away: *is_away },
        }
    }
}

/// Reads a frame; reasons that it names become known to `names`.
///
/// # Errors
/// [`Problem`] naming the field; with the command id where it could be read.
pub fn decode(bytes: &[u8], names: &NameTable) -> Result<DeskFrame, BadFrame> {
    let mut object = Object::parse(bytes)?;
    let kind = object.text("type", SHORT_BYTES_MAX)?;
    if let Some(plain) = decode_plain(&kind, &mut object) {
        return plain.and_then(|frame| object.finish().map(|()| frame)).map_err(BadFrame::from);
    }
    let id = object.text("command_id", SHORT_BYTES_MAX)?.into_owned();
    match command(&kind, &mut object, names).and_then(|act| object.finish().map(|()| act)) {
        Ok(act) => Ok(DeskFrame::Command(Command { command_id: id, act })),
        Err(problem) => Err(BadFrame { id: Some(id), problem: Box::new(problem) }),
    }
}

fn decode_plain(kind: &str, object: &mut Object<'_>) -> Option<Result<DeskFrame, Problem>> {
    Some(match kind {
        "sign_in" => sign_in(object),
        "follow" => follow(object),
        "typing" => claim_of(object).map(|claim| DeskFrame::Typing { claim }),
        "dismiss" => dismiss(object),
        "ping" => Ok(DeskFrame::Ping),
        "watch_lists" => Ok(DeskFrame::WatchLists),
        "presence" | "accept" | "decline" | "send" | "end" | "wrap_up" | "transfer" | "invite" | "whisper" | "order"
        | "sign_out" | "snooze" | "take" | "pick" | "close" | "away" => {
            return None;
        }
        other => Err(Problem::field(
            "type",
            format!(
                "unknown type `{}`; expected one of: sign_in, presence, accept, decline, send, end, wrap_up, transfer, invite, whisper, \
                 order, snooze, take, pick, close, away, sign_out, follow, watch_lists, typing, dismiss, ping",
                clip(other)
            ),
        )),
    })
}

fn claim_of(object: &mut Object<'_>) -> Result<ClaimId, Problem> {
    let missing = || Problem::field("claim", "claim is missing: 1 to 16 hexadecimal digits expected");
    hex_id(object, "claim")?.map(ClaimId).ok_or_else(missing)
}

fn dismiss(object: &mut Object<'_>) -> Result<DeskFrame, Problem> {
    let claim = claim_of(object)?;
    let n = object
        .opt_number("n", u64::from(u32::MAX))?
        .ok_or_else(|| Problem::field("n", "n is missing: a message number expected"))?;
    Ok(DeskFrame::Dismiss { claim, n: n as u32 })
}

fn sign_in(object: &mut Object<'_>) -> Result<DeskFrame, Problem> {
    let token = object.text("token", crate::auth::TOKEN_BYTES_MAX)?.into_owned();
    let resume = object.opt_text("resume", SHORT_BYTES_MAX)?.map(std::borrow::Cow::into_owned);
    let mut after = Vec::new();
    for (name, n) in object.counters("after", 64, 32)? {
        after.push((conversation(&name, "after")?, n));
    }
    Ok(DeskFrame::SignIn { token, resume, after })
}

fn follow(object: &mut Object<'_>) -> Result<DeskFrame, Problem> {
    let name = object.text("conversation", 32)?;
    let after = object.opt_number("after", u64::from(u32::MAX))?.unwrap_or(0) as u32;
    Ok(DeskFrame::Follow { conversation: conversation(&name, "conversation")?, after })
}

fn conversation(text: &str, field: &'static str) -> Result<ConversationId, Problem> {
    match u128::from_str_radix(text, 16) {
        Ok(id) if text.len() == 32 && !text.starts_with('+') => Ok(ConversationId(id)),
        _ => Err(Problem::field(field, format!("{field} must have conversation ids of 32 hexadecimal digits as keys"))),
    }
}

pub(super) fn conversation_of(object: &mut Object<'_>) -> Result<ConversationId, Problem> {
    let id = conversation(&object.text("conversation", 32)?, "conversation").ok().filter(|id| !id.is_none());
    id.ok_or_else(|| Problem::field("conversation", "conversation must be 32 hexadecimal digits, not all 0"))
}

fn snooze_end(object: &mut Object<'_>) -> Result<Option<SnoozeEnd>, Problem> {
    match (object.opt_number("for_ms", *SNOOZE_MS.end())?, object.opt_text("until", SHORT_BYTES_MAX)?) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => Err(Problem::field("until", "give either for_ms or until, not both")),
        (Some(ms), None) if SNOOZE_MS.contains(&ms) => Ok(Some(SnoozeEnd::After(Millis(ms)))),
        (Some(_), None) => Err(Problem::field("for_ms", format!("for_ms must be at least {}", SNOOZE_MS.start()))),
        (None, Some(text)) => match text.parse::<jiff::Timestamp>() {
            Ok(at) => Ok(Some(SnoozeEnd::At(Timestamp(at.as_millisecond().max(0).unsigned_abs())))),
            Err(_) => Err(Problem::field("until", "until must be an RFC 3339 time, such as 2030-01-31T09:00:00+08:00")),
        },
    }
}

fn command(kind: &str, object: &mut Object<'_>, names: &NameTable) -> Result<DeskAct, Problem> {
    let reason = |object: &mut Object<'_>, field: &'static str| -> Result<ReasonName, Problem> {
        let text = object.opt_text(field, SHORT_BYTES_MAX)?;
        names.learn(text.as_deref().unwrap_or_default());
        Ok(ReasonName::of(text.as_deref().unwrap_or_default()))
    };
    let id = |object: &mut Object<'_>, field: &'static str| -> Result<u64, Problem> {
        let missing = || Problem::field(field, format!("{field} is missing: 1 to 16 hexadecimal digits expected"));
        hex_id(object, field)?.ok_or_else(missing)
    };
    let claim = |object: &mut Object<'_>| id(object, "claim").map(ClaimId);
    let offer = |object: &mut Object<'_>| id(object, "offer").map(OfferId);
    Ok(match kind {
        "presence" => {
            let state = object.text("state", SHORT_BYTES_MAX)?;
            let reason = reason(object, "reason")?;
            match &*state {
                "ready" if reason.is_none() => DeskAct::Ready,
                "ready" => return Err(Problem::field("reason", "reason is allowed only with state \"paused\"")),
                "paused" => DeskAct::Pause { reason },
                _ => return Err(Problem::field("state", "state must be \"ready\" or \"paused\"")),
            }
        }
        "accept" => DeskAct::Accept { offer: offer(object)? },
        "decline" => DeskAct::Decline { offer: offer(object)?, reason: reason(object, "reason")? },
        "send" => {
            let claim = claim(object)?;
            match attachment::named(object)? {
                Some(file) => DeskAct::SendFile { claim, file },
                None => {
                    let text = object.text("text", TEXT_BYTES_MAX)?.into_owned();
                    match object.opt_number("draft", u64::from(u32::MAX))? {
                        Some(draft) => DeskAct::SendDrafted { claim, text, draft: draft as u32 },
                        None => DeskAct::Send { claim, text },
                    }
                }
            }
        }
        "end" => DeskAct::End { claim: claim(object)? },
        "wrap_up" => DeskAct::WrapUp { claim: claim(object)?, code: reason(object, "code")? },
        "transfer" => {
            let claim = claim(object)?;
            let missing = || Problem::field("to", "to must be {\"queue\": name} or {\"seat\": id}");
            let mut to = object.object("to")?.ok_or_else(missing)?;
            let queue = to.opt_text("queue", SHORT_BYTES_MAX)?.map(|name| QueueName::of(&name));
            let target = match (queue, hex_id(&mut to, "seat")?) {
                (Some(queue), None) => TransferTo::Queue(queue),
                (None, Some(seat)) => TransferTo::Seat(SeatId(seat)),
                _ => return Err(missing()),
            };
            to.finish()?;
            DeskAct::Transfer { claim, to: target }
        }
        "invite" => {
            let (claim, seat) = (claim(object)?, SeatId(id(object, "seat")?));
            let role = match &*object.text("role", SHORT_BYTES_MAX)? {
                "consult" => Role::Consult,
                "conference" => Role::Conference,
                _ => return Err(Problem::field("role", "role must be \"consult\" or \"conference\"")),
            };
            DeskAct::Invite { claim, seat, role }
        }
        "whisper" => DeskAct::Whisper { claim: claim(object)?, text: object.text("text", TEXT_BYTES_MAX)?.into_owned() },
        "order" => {
            let (claim, kind) = (claim(object)?, reason(object, "kind")?);
            let urgent = match object.opt_text("urgency", SHORT_BYTES_MAX)?.as_deref() {
                None | Some("normal") => false,
                Some("urgent") => true,
                Some(_) => return Err(Problem::field("urgency", "urgency must be \"normal\" or \"urgent\"")),
            };
            let note = object.opt_text("text", TEXT_BYTES_MAX)?.map(std::borrow::Cow::into_owned).unwrap_or_default();
            DeskAct::Order { claim, kind, urgent, note }
        }
        "snooze" => DeskAct::Snooze { claim: claim(object)?, end: snooze_end(object)? },
        "take" => DeskAct::Take { conversation: conversation_of(object)?, contact: ContactId(object.decimal_id("contact")?) },
        "pick" => DeskAct::Pick { conversation: conversation_of(object)? },
        "close" => match (claim(object)?, &*object.text("reason", SHORT_BYTES_MAX)?) {
            (claim, text @ ("spam" | "no_reply_needed")) => DeskAct::Close { claim, reason: ReasonName::of(text) },
            _ => return Err(Problem::field("reason", "reason must be \"spam\" or \"no_reply_needed\"")),
        },
        "away" => DeskAct::Away { is_away: object.flag("away")? },
        _ => DeskAct::SignOut,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snooze_ends_in_log_time() {
        let until = |fields: &str| {
            let text = format!(r#"{{"type":"snooze","command_id":"c","claim":"1"{fields}}}"#);
            let DeskFrame::Command(command) = decode(text.as_bytes(), &NameTable::default()).ok()? else { return None };
            let none = FileFacts::default();
            // The real time is two seconds ahead of log time.
            let SeatAct::Snooze { until, .. } = command.act.act_at(&none, (Timestamp(5_000), 2_000)) else { return None };
            Some(until)
        };
        assert_eq!(until(""), Some(None));
        assert_eq!(until(r#","for_ms":1000"#), Some(Some(Timestamp(6_000))));
        assert_eq!(until(r#","until":"1970-01-01T08:01:00+08:00""#), Some(Some(Timestamp(58_000))));
        for wrong in [r#","for_ms":999"#, r#","until":"1970-01-01T08:01:00""#, r#","for_ms":1000,"until":"2030-01-01T00:00:00Z""#] {
            assert_eq!(until(wrong), None, "{wrong}");
        }
    }
}
