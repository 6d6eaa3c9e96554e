//! The people of a tenant: customers and agents (`tidegate_harness::audit`), their connections with the cell, their desks.
//!
//! A connection sends one request at a time and again until it is answered; the answer may be lost, and then the same request comes twice. A
//! desk knows what it was told, in the order of the log: whatever is older than its newest word is left aside, whoever says it, and
//! what it missed it reads from a snapshot. It refuses to know nodes and terms.

use crate::core_rig::setting::Floor;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tidegate_harness::audit::Rig;
use tidegate_model::codec;
use tidegate_model::input::Input;
use tidegate_model::output::{Outcome, Presence, SeatNotice};
use tidegate_model::port::SeatSnapshot;
use tidegate_model::{ConversationId, SeatId};

/// Requests that a connection may be past while a copy of an old one still counts: less than the answers kept for a seat.
const COPIES_WITHIN: u64 = 8;

/// Who speaks in a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Sender {
    Operator,
    Customer(ConversationId),
    Seat(SeatId),
}

impl Sender {
    pub fn of(entry: &[u8]) -> Self {
        match codec::decode(entry).map(|entry| entry.input) {
            Ok(Input::Inbound(inbound)) => Self::Customer(inbound.conversation),
            Ok(Input::Seat(seat)) => Self::Seat(seat.seat),
            _ => Self::Operator,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Request {
    pub floor: usize,
    pub sender: Sender,
    /// Its place in its connection.
    pub number: u64,
    pub entry: Vec<u8>,
    /// Times that it was sent.
    pub sent: u32,
    pub told: Option<Outcome>,
}

#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// Requests, the one that is out first.
    pub waiting: VecDeque<usize>,
    pub begun: u64,
    pub answered: u64,
}

impl Connection {
    /// Whether a copy of a request is still heard.
    pub fn hears(&self, request: &Request) -> bool {
        self.answered <= request.number + COPIES_WITHIN
    }
}

#[derive(Debug)]
pub struct People {
    pub rig: Rig,
    pub connections: BTreeMap<Sender, Connection>,
    pub desks: BTreeMap<SeatId, Desk>,
}

impl People {
    pub fn new(floor: &Floor) -> Self {
        let desks = (1..=u64::from(floor.people.seats)).map(|seat| (SeatId(seat), Desk::default()));
        Self { rig: Rig::new(floor.people), connections: BTreeMap::new(), desks: desks.collect() }
    }
}

/// How far something has come at a desk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Shown {
    Offer,
    Claim,
    WrapUp,
}

/// What an agent has on the screen.
#[derive(Clone, Debug, Default)]
pub struct Desk {
    /// The entry of the newest word.
    heard: u64,
    presence: Presence,
    /// Offers and claims, by number.
    shown: BTreeMap<u64, Shown>,
    /// Those that it saw end.
    ended: BTreeSet<u64>,
}

impl Desk {
    /// Notices of one entry have come. What is new of them, to be acted on.
    ///
    /// # Errors
    /// When something is shown again that the desk saw end.
    pub fn hear(&mut self, entry: u64, notices: &[SeatNotice], believes_all: bool) -> Result<Vec<SeatNotice>, String> {
        if entry <= self.heard && !believes_all {
            return Ok(Vec::new());
        }
        self.heard = self.heard.max(entry);
        for notice in notices {
            match *notice {
                SeatNotice::Offered { offer, .. } | SeatNotice::Invited { offer, .. } => _ = self.show(offer.0, Shown::Offer)?,
                SeatNotice::Assigned { claim, .. } => _ = self.show(claim.0, Shown::Claim)?,
                SeatNotice::WrapUp { claim, .. } => _ = self.show(claim.0, Shown::WrapUp)?,
                SeatNotice::Rescinded { offer, .. } => self.end(offer.0),
                SeatNotice::Released { claim } => self.end(claim.0),
                SeatNotice::Presence { presence } => self.presence = presence,
                _ => {}
            }
        }
        Ok(notices.to_vec())
    }

    /// The seat as the machine has it, of this entry. What the desk had missed, as notices.
    ///
    /// # Errors
    /// As [`Self::hear`].
    pub fn read(&mut self, entry: u64, seat: &SeatSnapshot) -> Result<Vec<SeatNotice>, String> {
        if entry < self.heard {
            return Ok(Vec::new());
        }
        self.heard = entry;
        let mut missed = Vec::new();
        for offer in &seat.offers {
            if self.show(offer.offer.0, Shown::Offer)? {
                missed.push(SeatNotice::Offered {
                    offer: offer.offer,
                    contact: offer.contact,
                    conversation: offer.conversation,
                    queue: offer.queue,
                    waiting_since: offer.waiting_since,
                    deadline: offer.deadline,
                    timeout: offer.deadline.since(seat.at),
                });
            }
        }
        for claim in &seat.claims {
            let (claim, contact, conversation, until) = (claim.claim, claim.contact, claim.conversation, claim.wrap_up_until);
            let stage = if until.is_some() { Shown::WrapUp } else { Shown::Claim };
            if self.show(claim.0, stage)? {
                let assigned = SeatNotice::Assigned { claim, contact, conversation };
                missed.push(until.map_or(assigned, |until| SeatNotice::WrapUp { claim, until }));
            }
        }
        let there: BTreeSet<u64> =
            seat.offers.iter().map(|offer| offer.offer.0).chain(seat.claims.iter().map(|claim| claim.claim.0)).collect();
        let gone: Vec<u64> = self.shown.keys().filter(|number| !there.contains(number)).copied().collect();
        gone.into_iter().for_each(|number| self.end(number));
        if self.presence != seat.presence {
            self.presence = seat.presence;
            missed.push(SeatNotice::Presence { presence: seat.presence });
        }
        Ok(missed)
    }

    /// Whether it is news.
    fn show(&mut self, number: u64, stage: Shown) -> Result<bool, String> {
        if self.ended.contains(&number) {
            return Err(format!("I15: a desk is shown {number:x} again, which it saw end"));
        }
        let known = self.shown.get(&number).copied();
        self.shown.insert(number, known.map_or(stage, |known| known.max(stage)));
        Ok(known.is_none_or(|known| known < stage))
    }

    fn end(&mut self, number: u64) {
        self.shown.remove(&number);
        self.ended.insert(number);
    }
}
