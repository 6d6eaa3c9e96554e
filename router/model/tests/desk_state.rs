//! A desk that missed notices is brought to its seat's snapshot, and hears of no claim twice.

use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::Told;
use tidegate_model::ids::{ClaimId, ContactId, ConversationId, OfferId};
use tidegate_model::name::QueueName;
use tidegate_model::output::{Parked, Presence, Rescind, SeatNotice};
use tidegate_model::port::{OpenClaim, OpenOffer, SeatSnapshot};
use tidegate_model::time::{Millis, Timestamp};

fn offered(id: u64) -> SeatNotice {
    SeatNotice::Offered {
        offer: OfferId(id),
        contact: ContactId(id),
        conversation: ConversationId(u128::from(id)),
        queue: QueueName::of("q"),
        waiting_since: Timestamp(0),
        deadline: Timestamp(10),
        timeout: Millis(10),
    }
}

fn assigned(id: u64) -> SeatNotice {
    SeatNotice::Assigned { claim: ClaimId(id), contact: ContactId(id), conversation: ConversationId(u128::from(id)) }
}

/// A seat's true life, as the machine would notice it, with the snapshot after any prefix.
#[derive(Default, Clone, Debug)]
struct Truth {
    offers: BTreeSet<u64>,
    claims: BTreeMap<u64, Option<Timestamp>>,
}

impl Truth {
    fn step(&mut self, op: u8, id: u64) -> Option<SeatNotice> {
        match op {
            0 if !self.offers.contains(&id) && !self.claims.contains_key(&id) => {
                self.offers.insert(id);
                Some(offered(id))
            }
            1 if self.offers.remove(&id) => Some(SeatNotice::Rescinded { offer: OfferId(id), why: Rescind::Declined }),
            2 if self.offers.remove(&id) => {
                self.claims.insert(id, None);
                Some(assigned(id))
            }
            3 if self.claims.get(&id) == Some(&None) => {
                self.claims.insert(id, Some(Timestamp(id + 1)));
                Some(SeatNotice::WrapUp { claim: ClaimId(id), until: Timestamp(id + 1) })
            }
            4 if self.claims.remove(&id).is_some() => Some(SeatNotice::Released { claim: ClaimId(id) }),
            _ => None,
        }
    }

    fn snapshot(&self) -> SeatSnapshot {
        SeatSnapshot {
            presence: Presence::Ready,
            at: Timestamp(1),
            offers: self
                .offers
                .iter()
                .map(|id| OpenOffer {
                    offer: OfferId(*id),
                    contact: ContactId(*id),
                    conversation: ConversationId(u128::from(*id)),
                    queue: QueueName::of("q"),
                    waiting_since: Timestamp(0),
                    deadline: Timestamp(10),
                })
                .collect(),
            claims: self
                .claims
                .iter()
                .map(|(id, until)| OpenClaim {
                    claim: ClaimId(*id),
                    contact: ContactId(*id),
                    conversation: ConversationId(u128::from(*id)),
                    wrap_up_until: *until,
                    parked: None,
                    role: None,
                    n: 1,
                })
                .collect(),
        }
    }
}

/// A desk that follows notices and refuses what no desk should hear.
#[derive(Default)]
struct DeskModel {
    offers: BTreeSet<u64>,
    claims: BTreeMap<u64, Option<Timestamp>>,
    assigned_twice: Vec<u64>,
    ever: BTreeSet<u64>,
}

impl DeskModel {
    fn hear(&mut self, notice: &SeatNotice) {
        match *notice {
            SeatNotice::Offered { offer, .. } => drop(self.offers.insert(offer.0)),
            SeatNotice::Rescinded { offer, .. } => drop(self.offers.remove(&offer.0)),
            SeatNotice::Assigned { claim, .. } => {
                self.offers.remove(&claim.0);
                if !self.ever.insert(claim.0) {
                    self.assigned_twice.push(claim.0);
                }
                self.claims.insert(claim.0, None);
            }
            SeatNotice::WrapUp { claim, until } => drop(self.claims.insert(claim.0, Some(until))),
            SeatNotice::Released { claim } => drop(self.claims.remove(&claim.0)),
            _ => {}
        }
    }
}

#[test]
fn a_parked_claim_is_told_once_and_goes_on_once() {
    let (claim, why) = (ClaimId(3), Parked::Interrupted);
    let mut told = Told::default();
    let mut truth = Truth::default();
    truth.claims.insert(claim.0, None);
    let mut snapshot = truth.snapshot();
    snapshot.claims[0].parked = Some(why);
    let notices = told.difference(&snapshot);
    assert_eq!(notices.last(), Some(&SeatNotice::Parked { claim, why }));
    notices.iter().for_each(|notice| told.note(notice));
    assert!(!told.is_news(&SeatNotice::Parked { claim, why }));
    snapshot.claims[0].parked = None;
    assert_eq!(told.difference(&snapshot), [SeatNotice::Resumed { claim }]);
    told.note(&SeatNotice::Resumed { claim });
    assert!(!told.is_news(&SeatNotice::Resumed { claim }));
}

proptest! {
    /// Whatever was lost on the way, and wherever the snapshot was taken, the desk ends where the machine stands, and no
    /// claim is assigned to it twice.
    #[test]
    fn a_resynchronised_desk_ends_where_the_machine_stands(
        ops in proptest::collection::vec((0_u8..5, 1_u64..8), 1..60),
        lost_from in 0_usize..60, snapshot_after in 0_usize..60,
    ) {
        let mut truth = Truth::default();
        let mut next = 0;
        let mut life: Vec<(SeatNotice, Truth)> = Vec::new();
        for (op, slot) in ops {
            // Ids are never used twice: the machine counts offers. The slot picks among the living ones.
            let id = if op == 0 { next += 1; next } else {
                let living: Vec<u64> = truth.offers.iter().chain(truth.claims.keys()).copied().collect();
                match living.get(slot as usize % living.len().max(1)) { Some(id) => *id, None => continue }
            };
            if let Some(notice) = truth.step(op, id) {
                life.push((notice, truth.clone()));
            }
        }
        let lost_from = lost_from.min(life.len());
        // Everything queued between the loss and the resynchronisation is gone; the snapshot is taken later still.
        let snapshot_at = snapshot_after.clamp(lost_from, life.len());
        let resync_from = lost_from + (snapshot_at - lost_from) / 2;
        let mut told = Told::default();
        let mut desk = DeskModel::default();
        for (notice, _) in &life[..lost_from] {
            told.note(notice);
            desk.hear(notice);
        }
        let snapshot = match snapshot_at { 0 => Truth::default().snapshot(), n => life[n - 1].1.snapshot() };
        for notice in told.difference(&snapshot) {
            told.note(&notice);
            desk.hear(&notice);
        }
        for (notice, _) in &life[resync_from..] {
            if told.is_news(notice) {
                told.note(notice);
                desk.hear(notice);
            }
        }
        prop_assert_eq!(&desk.offers, &truth.offers);
        prop_assert_eq!(&desk.claims, &truth.claims);
        prop_assert_eq!(&desk.assigned_twice, &Vec::<u64>::new());
    }
}
