//! Campaign calls in a [`Distributor`], for the simulator. Such a call waits in no queue, and takes the whole agent until its wrap-up.

use super::{Distributor, Look};
use crate::pacer::{Calls, Pacer};
use crate::policy::capacity::{Doing, Held};
use alloc::vec::Vec;
use tidegate_model::{ContactId, QueueName, SeatId, Timestamp};

/// A campaign's pacer, applied to the agents of a distributor.
#[derive(Debug)]
pub struct Dialling<'a> {
    /// The agents.
    pub distributor: &'a mut Distributor,
    /// The pacer.
    pub pacer: &'a mut Pacer,
}

impl Dialling<'_> {
    /// How many calls to start now.
    pub fn wanted(&self, calls: &Calls, now: Timestamp) -> u32 {
        self.pacer.wanted(self.distributor, &self.distributor.plan, calls, now)
    }

    /// The agent for an answered call.
    pub fn agent_for(&self, queue: QueueName) -> Option<SeatId> {
        self.pacer.agent_for(self.distributor, &self.distributor.plan, queue)
    }

    /// The agent for a preview.
    pub fn spare_agent(&self, queue: QueueName) -> Option<SeatId> {
        self.pacer.spare_agent(self.distributor, &self.distributor.plan, queue)
    }

    /// Holds and releases agents after a change of the calls. Work off [`Distributor::next_look`] next.
    pub fn hold(&mut self, calls: &Calls) {
        self.set_held(self.pacer.holds(self.distributor, &self.distributor.plan, calls));
    }

    /// Gives a free or held agent a call of one unit. End it with [`Distributor::wrap_up`] and [`Distributor::release`].
    pub fn connect(&mut self, agent: SeatId, contact: ContactId, queue: QueueName, now: Timestamp) {
        self.set_held(self.pacer.held().iter().copied().filter(|held| *held != agent).collect());
        let Some(seat) = self.distributor.market.seat_find(agent) else { return };
        self.distributor.market.seat_take(seat, 1, now);
        self.distributor.calls.insert(seat.0, contact);
        let begin = |desk: &mut super::Desk| {
            desk.contacts.push(contact);
            desk.held.push(Held { queue, units: 1, doing: Doing::Served });
        };
        self.distributor.holds(seat, begin, now);
        self.distributor.resize(seat);
    }

    fn set_held(&mut self, held: Vec<SeatId>) {
        for agent in self.pacer.set_held(held) {
            if self.pacer.held().contains(&agent) {
                self.distributor.dialled_for.insert(agent);
            } else {
                self.distributor.dialled_for.remove(&agent);
                self.distributor.looks.push_back(Look::ForContact(agent));
            }
            if let Some(seat) = self.distributor.market.seat_find(agent) {
                self.distributor.resize(seat);
            }
        }
    }
}
