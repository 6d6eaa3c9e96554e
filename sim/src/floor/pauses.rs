//! Agents who pause after each contact, as a scenario's [`Pauses`] say.
//!
//! The rate of returning changes with the queue. So that no arrival has to touch every paused agent, returns are proposed at the
//! highest rate that any queue could give, and each is accepted with the share that the queue then gives (thinning).

use super::away::Desk;
use super::play::{Floor, kind};
use crate::kernel::Stream;
use crate::kernel::sample::{Uniform, standard_exponential};
use crate::scenario::pauses::{ByPhase, Pauses};
use crate::workload::whole_ms;
use tidegate_model::Timestamp;
use tidegate_model::record::Exit;

/// The first entity of the agents' streams, past those of hidden idle time.
pub(super) const PAUSES: usize = 1 << 22;

/// One agent's latest pause.
#[derive(Clone, Debug)]
pub(super) struct Pausing {
    stream: Stream,
    began_ms: u64,
    /// The time into the pause of the return that is proposed.
    proposed_s: f64,
    /// The team's and the group's multipliers.
    factors: ByPhase,
}

impl Pausing {
    pub(super) fn new(stream: Stream) -> Self {
        Self { stream, began_ms: 0, proposed_s: 0.0, factors: [1.0; 3] }
    }

    /// Moves on to the next proposed return, and gives its time.
    fn propose(&mut self, pauses: &Pauses) -> Timestamp {
        let mut hazard = standard_exponential(self.stream.next_u01());
        loop {
            let rate = highest_rate(pauses, self.proposed_s) * self.factors[Pauses::phase(self.proposed_s)];
            let until_s = pauses.next_change_s(self.proposed_s);
            let in_step = rate * (until_s - self.proposed_s);
            if hazard < in_step {
                self.proposed_s += hazard / rate;
                return Timestamp(self.began_ms + whole_ms(self.proposed_s * 1e3));
            }
            hazard -= in_step;
            self.proposed_s = until_s;
        }
    }
}

fn highest_rate(pauses: &Pauses, after_s: f64) -> f64 {
    (0..4).map(|level| pauses.rate(after_s, level)).fold(0.0, f64::max)
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// An agent's contact is about to be released. If it is their only one, they pause.
    pub(super) fn begins_pause(&mut self, id: u32, now: u64) {
        let agent = &self.agents[id as usize];
        let Some(pauses) = self.setup.scenario.pauses.as_ref().filter(|_| agent.open && agent.held == 1) else { return };
        let on_shift = self.areas.iter().map(|areas| areas.staffed.level()).sum();
        let team = pauses.team.get(Pauses::team_level(on_shift)).unwrap_or(&[1.0; 3]);
        let own = self.setup.groups[usize::from(agent.group)].pause_factors;
        let pausing = &mut self.pausing[id as usize];
        pausing.began_ms = now;
        pausing.proposed_s = 0.0;
        pausing.factors = std::array::from_fn(|phase| team[phase] * own[phase]);
        self.agents[id as usize].desk = Desk::Called(self.agenda.schedule(pausing.propose(pauses), kind::AT_DESK, id));
        self.agents[id as usize].is_pausing = true;
        self.settle(id, now);
    }

    /// Whether a paused agent lets the proposed return pass. The next one is then on the agenda.
    pub(super) fn stays_away(&mut self, id: u32) -> bool {
        let agent = &mut self.agents[id as usize];
        let Some(pauses) = self.setup.scenario.pauses.as_ref().filter(|_| agent.is_pausing) else { return false };
        let serves = &self.setup.groups[usize::from(agent.group)].serves;
        let queues = self.queues.iter().zip(serves).zip(&self.setup.demands);
        let waiting = queues.filter(|((_, serves), demand)| **serves && demand.has_pauses).map(|((queue, _), _)| queue.level());
        let level = Pauses::queue_level(waiting.sum());
        let pausing = &mut self.pausing[id as usize];
        agent.is_pausing =
            pausing.stream.next_u01() * highest_rate(pauses, pausing.proposed_s) >= pauses.rate(pausing.proposed_s, level);
        if agent.is_pausing {
            agent.desk = Desk::Called(self.agenda.schedule(pausing.propose(pauses), kind::AT_DESK, id));
        }
        agent.is_pausing
    }

    /// Whether a new contact is one of those that never join the queue. It is then over.
    pub(super) fn skips_queue(&mut self, slot: u32, now: u64) -> bool {
        let contact = &mut self.contacts[slot as usize];
        if self.unqueued.next_u01() >= self.setup.demands[usize::from(contact.demand)].unqueued {
            return false;
        }
        contact.asked = now;
        contact.left_queue = now;
        self.exits(slot, Exit::Served, now);
        self.forget(slot);
        true
    }
}
