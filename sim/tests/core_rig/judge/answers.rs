//! Every input is answered once, and rightly; what was said before is answered from memory and done once (I7).
//!
//! Source: DESIGN §13, I7 and the promise of idempotency keys (docs/concepts/guarantees.md). A naive oracle: at the answer it looks into the book of
//! outputs whether what is said to be done is so, and whether what was refused had to be. It knows the answers that must be kept: of an
//! event for as long as these runs last, of a seat the last sixteen.

use super::book::{Book, Stage};
use super::{Invariant, Moment};
use std::collections::{BTreeMap, VecDeque};
use tidegate_model::codec;
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Outcome, Output, Presence, Refusal};
use tidegate_model::{CommandId, EventId, SeatId, Seq};

/// Commands whose answer a seat keeps.
pub const KEPT: usize = 16;

#[derive(Debug, Default)]
pub struct Answers {
    asked: BTreeMap<Seq, Vec<u8>>,
    events: BTreeMap<EventId, (Vec<u8>, u32)>,
    commands: BTreeMap<SeatId, VecDeque<(CommandId, Vec<u8>, Outcome)>>,
}

impl Invariant for Answers {
    fn entry(&mut self, moment: &Moment<'_>) {
        if !matches!(moment.entry.input, Input::Tick) {
            self.asked.insert(moment.entry.seq, moment.bytes.to_vec());
        }
    }

    fn hear(&mut self, output: &Output, book: &Book) -> Result<(), String> {
        let Output::Reply { seq, outcome } = output else { return Ok(()) };
        let bytes = self.asked.remove(seq).ok_or("an answer to nothing, or a second one")?;
        let entry = codec::decode(&bytes).map_err(|error| error.to_string())?;
        let verdict = match entry.input {
            Input::Inbound(inbound) => self.inbound(&inbound, &bytes, *outcome, book),
            Input::Seat(seat) => self.seat(&seat, &bytes, *outcome, book),
            _ => Ok(()),
        };
        verdict.map_err(|wrong| format!("{wrong}: {:?} was answered {outcome:?}", entry.input))
    }

    fn rested(&mut self, _: &Book, _: u64) -> Result<(), String> {
        if self.asked.is_empty() { Ok(()) } else { Err(format!("{} inputs were never answered", self.asked.len())) }
    }
}

impl Answers {
    fn inbound(&mut self, inbound: &Inbound<'_>, bytes: &[u8], outcome: Outcome, book: &Book) -> Result<(), &'static str> {
        let said = |bytes: &[u8]| match codec::decode(bytes).map(|entry| entry.input) {
            Ok(Input::Inbound(before)) => {
                (before.account, before.conversation, before.act) == (inbound.account, inbound.conversation, inbound.act)
            }
            _ => false,
        };
        let conversation = inbound.conversation;
        match (self.events.get(&inbound.event), outcome) {
            (Some((before, n)), Outcome::Duplicate { n: told }) if said(before) && *n == told => Ok(()),
            (Some((before, _)), Outcome::Conflict) if !said(before) => Ok(()),
            (Some(_), _) => Err("I7: it had been said before"),
            (None, Outcome::Duplicate { .. } | Outcome::Conflict) => Err("I7: it had never been done before"),
            (None, Outcome::Done { contact, n }) => {
                self.events.insert(inbound.event, (bytes.to_vec(), n));
                let is_so = book.heads.get(&conversation).copied().unwrap_or_default() == n
                    && book.open.get(&conversation).copied().unwrap_or_default() == contact;
                if is_so { Ok(()) } else { Err("it is not so") }
            }
            (None, Outcome::Refused(why)) => {
                let is_open = book.open.contains_key(&conversation);
                let had_to = match (why, &inbound.act) {
                    (Refusal::AlreadyOpen, InboundAct::Begin { .. } | InboundAct::RequestAgent { .. }) => is_open,
                    (Refusal::NotOpen, _) => !is_open,
                    (Refusal::Unfit, InboundAct::CallBack { .. }) => is_open,
                    (Refusal::Limit(_) | Refusal::Poisoned, _) => true,
                    // An act that was sent under a used id with its last byte changed, where the first one had been lost.
                    (Refusal::Malformed, InboundAct::CallBack { after }) => after.0 >= 1 << 56,
                    _ => false,
                };
                if had_to { Ok(()) } else { Err("nothing stood against it") }
            }
            _ => Err("no such answer was known"),
        }
    }

    fn seat(&mut self, seat: &SeatInput<'_>, bytes: &[u8], outcome: Outcome, book: &Book) -> Result<(), &'static str> {
        let kept = self.commands.entry(seat.seat).or_default();
        if let Some((_, before, answer)) = kept.iter().find(|(command, ..)| *command == seat.command) {
            let same = matches!(codec::decode(before).map(|e| e.input), Ok(Input::Seat(before)) if before.act == seat.act);
            let expected = if same { *answer } else { Outcome::Conflict };
            return if outcome == expected { Ok(()) } else { Err("I7: it had been answered before") };
        }
        let who = seat.seat;
        let refused = match outcome {
            Outcome::Done { .. } => None,
            Outcome::Refused(why) => Some(why),
            _ => return Err("I7: it had never been done before"),
        };
        if refused.is_none() {
            kept.push_back((seat.command, bytes.to_vec(), outcome));
            if kept.len() > KEPT {
                kept.pop_front();
            }
        }
        match refused {
            None if is_done(seat, outcome, book) => Ok(()),
            None => Err("it is not so"),
            Some(why) if had_to_be_refused(seat, why, book) => Ok(()),
            Some(_) => {
                Err(if book.presence(who) == Presence::SignedOut { "of one who is not there" } else { "nothing stood against it" })
            }
        }
    }
}

/// Whether what a seat's act is for is so now.
fn is_done(seat: &SeatInput<'_>, outcome: Outcome, book: &Book) -> bool {
    let (who, presence) = (seat.seat, book.presence(seat.seat));
    let has = |number: u64, stage| book.has(who, number, stage);
    match seat.act {
        SeatAct::SignIn => presence != Presence::SignedOut,
        SeatAct::SignOut | SeatAct::LeaseEnd => {
            presence == Presence::SignedOut && book.engaged.values().all(|engaged| engaged.seat != who)
        }
        SeatAct::Ready => presence == Presence::Ready,
        SeatAct::Pause { reason } => presence == Presence::Paused { reason },
        SeatAct::Accept { offer } => has(offer.0, Stage::Served),
        SeatAct::Decline { offer, .. } => !book.engaged.contains_key(&offer.0),
        SeatAct::End { claim } | SeatAct::Transfer { claim, .. } => !has(claim.0, Stage::Served),
        SeatAct::WrapUp { claim, .. } => !book.engaged.contains_key(&claim.0),
        SeatAct::Send { claim, .. } | SeatAct::Whisper { claim, .. } => {
            let head = book.engaged.get(&claim.0).and_then(|engaged| book.heads.get(&engaged.conversation)).copied();
            matches!(outcome, Outcome::Done { n, .. } if head == Some(n))
        }
        _ => true,
    }
}

/// Whether the reason for which a seat's act was refused is one.
fn had_to_be_refused(seat: &SeatInput<'_>, why: Refusal, book: &Book) -> bool {
    let has = |number: u64, stage| book.has(seat.seat, number, stage);
    match (why, seat.act) {
        (Refusal::NotSignedIn, SeatAct::Transfer { .. }) => true,
        (Refusal::NotSignedIn, _) => book.presence(seat.seat) == Presence::SignedOut,
        (Refusal::OfferGone, SeatAct::Accept { offer } | SeatAct::Decline { offer, .. }) => !has(offer.0, Stage::Offered),
        (Refusal::ClaimGone, SeatAct::WrapUp { claim, .. }) => !has(claim.0, Stage::WrapUp),
        (
            Refusal::ClaimGone,
            SeatAct::End { claim }
            | SeatAct::Send { claim, .. }
            | SeatAct::Whisper { claim, .. }
            | SeatAct::Transfer { claim, .. }
            | SeatAct::Invite { claim, .. }
            | SeatAct::CallbackMissed { claim }
            | SeatAct::CallbackDeclined { claim },
        ) => !has(claim.0, Stage::Served),
        (Refusal::NotOpen, SeatAct::Join { conversation, .. }) => {
            !book.engaged.values().any(|e| e.conversation == conversation && e.stage == Stage::Served && !e.is_guest)
        }
        (Refusal::NotOpen, SeatAct::Pick { conversation } | SeatAct::Assign { conversation }) => {
            // Whether a thread without a contact is still in memory, this book does not know.
            !book.open.contains_key(&conversation)
        }
        // Which seats, queues and limits there are, and what somebody is good for, is not in this book.
        (Refusal::UnknownSeat | Refusal::UnknownQueue | Refusal::Limit(_) | Refusal::Unfit | Refusal::Poisoned, _) => true,
        _ => false,
    }
}
