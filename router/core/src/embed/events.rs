//! [`Translator`]: turns a tenant's outputs into [`Event`]s under the embedder's ids.

use super::Event;
use crate::Tenant;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;
use tidegate_model::output::{Output, SeatNotice};
use tidegate_model::record::DecisionRecord;
use tidegate_model::{OfferId, SeatId, Timestamp};

/// Reads one tenant's outputs in order.
#[derive(Debug, Default)]
pub struct Translator {
    /// The contact of each open offer, which the tenant does not repeat when it withdraws one.
    offers: BTreeMap<OfferId, u128>,
    /// A decision comes just before its offer.
    decision: Option<DecisionRecord>,
}

impl Translator {
    /// Begins at a tenant's present state, with an event for each open offer.
    pub fn starting_at(tenant: &Tenant) -> (Self, Vec<Event>) {
        let mut translator = Self::default();
        let mut events = Vec::new();
        for seat in tenant.seats().into_iter().map(|view| view.seat) {
            for open in tenant.seat_snapshot(seat).into_iter().flat_map(|seat| seat.offers) {
                events.extend(translator.offered(seat, open.offer, open.conversation.0, open.deadline));
            }
        }
        (translator, events)
    }

    /// The event that an output is, if any.
    pub fn translate(&mut self, output: &Output) -> Option<Event> {
        match *output {
            Output::Decision(decision) => {
                self.decision = Some(decision);
                None
            }
            Output::Seat { seat, notice } => match notice {
                SeatNotice::Presence { presence } => Some(Event::Presence { agent: seat.0, presence }),
                SeatNotice::Offered { offer, conversation, deadline, .. } => self.offered(seat, offer, conversation.0, deadline),
                SeatNotice::Rescinded { offer, why } => {
                    Some(Event::Withdrawn { agent: seat.0, contact: self.offers.remove(&offer)?, reason: why })
                }
                SeatNotice::Assigned { claim, conversation, .. } => {
                    self.offers.remove(&OfferId(claim.0));
                    Some(Event::Assigned { agent: seat.0, contact: conversation.0 })
                }
                _ => None,
            },
            Output::Contact(record) => {
                let waited = record.assigned_at.unwrap_or(record.ended_at).since(record.began_at);
                Some(Event::Ended { contact: record.conversation.0, exit: record.exit, waited: Duration::from_millis(waited.0) })
            }
            _ => None,
        }
    }

    /// `None` for an offer that was reported at the start.
    fn offered(&mut self, seat: SeatId, offer: OfferId, contact: u128, deadline: Timestamp) -> Option<Event> {
        let decision = self.decision.take().filter(|decision| decision.offer == offer);
        let event = Event::Offered { agent: seat.0, contact, expires: Duration::from_millis(deadline.0), decision };
        self.offers.insert(offer, contact).is_none().then_some(event)
    }
}
