//! What one desk has been told, and what must be said to bring it to a snapshot.
//!
//! Pure data, no actor: [`Told::note`] records a notice, [`Told::difference`] gives the notices that lead from what was told
//! to what a snapshot says, [`Told::is_news`] keeps a claim from being assigned or released twice when a snapshot overtook a
//! notice that was on its way. Its size is bounded by what a seat can hold (its units) and a short memory of ended claims.

use crate::ids::{ClaimId, OfferId};
use crate::output::{Parked, Presence, Rescind, SeatNotice};
use crate::port::SeatSnapshot;
use crate::time::Timestamp;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Ended claims that are remembered, so that a late notice about one is not told again.
const ENDED_MAX: usize = 512;

/// What was said of a claim: until when it wraps up, why it is parked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct ToldClaim {
    wrap_up: Option<Timestamp>,
    parked: Option<Parked>,
}

/// What one desk has been told. It goes with the desk to another cell or node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Told {
    presence: Option<Presence>,
    offers: BTreeSet<OfferId>,
    claims: BTreeMap<ClaimId, ToldClaim>,
    ended: VecDeque<ClaimId>,
}

impl Told {
    /// Records a notice that is about to be told.
    pub fn note(&mut self, notice: &SeatNotice) {
        match *notice {
            SeatNotice::Presence { presence } => self.presence = Some(presence),
            SeatNotice::Offered { offer, .. } => drop(self.offers.insert(offer)),
            SeatNotice::Rescinded { offer, .. } => drop(self.offers.remove(&offer)),
            SeatNotice::Assigned { claim, .. } => {
                self.offers.remove(&claim.offer());
                self.claims.insert(claim, ToldClaim::default());
            }
            SeatNotice::WrapUp { claim, until } => {
                self.claims.insert(claim, ToldClaim { wrap_up: Some(until), parked: None });
            }
            SeatNotice::Parked { claim, why } => self.claims.entry(claim).or_default().parked = Some(why),
            SeatNotice::Resumed { claim } => self.claims.entry(claim).or_default().parked = None,
            SeatNotice::Released { claim } => {
                self.claims.remove(&claim);
                if self.ended.len() == ENDED_MAX {
                    self.ended.pop_front();
                }
                self.ended.push_back(claim);
            }
            _ => {}
        }
    }

    /// Whether a notice from the queue says something that a snapshot has not said before.
    pub fn is_news(&self, notice: &SeatNotice) -> bool {
        match *notice {
            SeatNotice::Offered { offer, .. } => {
                let claim = offer.claim();
                !self.offers.contains(&offer) && !self.claims.contains_key(&claim) && !self.ended.contains(&claim)
            }
            SeatNotice::Rescinded { offer, .. } => self.offers.contains(&offer),
            SeatNotice::Assigned { claim, .. } => !self.claims.contains_key(&claim) && !self.ended.contains(&claim),
            SeatNotice::WrapUp { claim, until } => {
                self.claims.get(&claim).and_then(|told| told.wrap_up) != Some(until) && !self.ended.contains(&claim)
            }
            SeatNotice::Parked { claim, why } => self.claims.get(&claim).is_some_and(|told| told.parked != Some(why)),
            SeatNotice::Resumed { claim } => self.claims.get(&claim).is_some_and(|told| told.parked.is_some()),
            SeatNotice::Released { claim } => !self.ended.contains(&claim),
            _ => true,
        }
    }

    /// The notices that lead to `snapshot`, in an order that a desk can follow: what is over first, then what is open.
    /// Every open offer is among them, told before or not.
    pub fn difference(&self, snapshot: &SeatSnapshot) -> Vec<SeatNotice> {
        let mut notices = Vec::new();
        let is_new = self.presence.is_none() && snapshot.presence == Presence::SignedOut;
        if self.presence != Some(snapshot.presence) && !is_new {
            notices.push(SeatNotice::Presence { presence: snapshot.presence });
        }
        for claim in self.claims.keys() {
            if !snapshot.claims.iter().any(|open| open.claim == *claim) {
                notices.push(SeatNotice::Released { claim: *claim });
            }
        }
        for offer in &self.offers {
            let is_open = snapshot.offers.iter().any(|open| open.offer == *offer);
            let is_accepted = snapshot.claims.iter().any(|open| open.claim == offer.claim());
            if !is_open && !is_accepted {
                // The cause is in the record; for the desk it is enough that nobody can accept it any more.
                notices.push(SeatNotice::Rescinded { offer: *offer, why: Rescind::Expired });
            }
        }
        for open in &snapshot.claims {
            let told = self.claims.get(&open.claim).copied();
            if told.is_none() {
                let (claim, contact, conversation) = (open.claim, open.contact, open.conversation);
                notices.push(SeatNotice::Assigned { claim, contact, conversation });
            }
            let told = told.unwrap_or_default();
            if let Some(until) = open.wrap_up_until.filter(|until| told.wrap_up != Some(*until)) {
                notices.push(SeatNotice::WrapUp { claim: open.claim, until });
            }
            match open.parked {
                Some(why) if told.parked != Some(why) => notices.push(SeatNotice::Parked { claim: open.claim, why }),
                None if told.parked.is_some() && open.wrap_up_until.is_none() => {
                    notices.push(SeatNotice::Resumed { claim: open.claim });
                }
                _ => {}
            }
        }
        for open in &snapshot.offers {
            notices.push(SeatNotice::Offered {
                offer: open.offer,
                contact: open.contact,
                conversation: open.conversation,
                queue: open.queue,
                waiting_since: open.waiting_since,
                deadline: open.deadline,
                timeout: open.deadline.since(snapshot.at),
            });
        }
        notices
    }
}
