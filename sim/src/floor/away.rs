//! Agents who leave their desk when there is nothing to do, and come back when somebody waits.
//!
//! After a contact, an agent who finds nobody to serve may step away (`steps_away` of his group). The distributor is told what an
//! agent would tell it: not ready, and ready again. So it passes over him and takes whoever else is free. Once a contact is left
//! waiting that he might get, he is on his way back, whether or not another agent takes it meanwhile. Back at his desk he stays
//! until his next contact is over; a break, or the end of his shift, ends his absence too.
//!
//! Each agent has a stream of his own, so that one who is there less often moves nobody else's steps. Nothing here knows who gets
//! whom.

use super::play::{Floor, kind};
use crate::kernel::EntryId;
use crate::kernel::sample::Uniform;
use crate::workload::whole_ms;
use tidegate_model::Timestamp;

/// Where an agent is while his shift and his breaks say that he is there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Desk {
    /// At it.
    At,
    /// Away until somebody waits.
    Left,
    /// On his way back, by this entry of the agenda.
    Called(EntryId),
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// An agent has looked for a contact after one was over; with nothing to do he may leave.
    #[inline]
    pub(super) fn may_step_away(&mut self, id: u32, now: u64) {
        let agent = &mut self.agents[id as usize];
        let Some((share, _)) = &self.setup.groups[usize::from(agent.group)].steps_away else { return };
        let Some(steps) = agent.steps.as_mut().filter(|_| agent.held == 0) else { return };
        if steps.next_u01() < *share && !self.diallers.iter().any(|dialler| dialler.keeps_at_desk(agent.group.into())) {
            agent.desk = Desk::Left;
            self.left.insert(id);
            self.settle(id, now);
        }
    }

    /// A contact is left waiting: whoever is away and might get it is on his way back.
    #[inline]
    pub(super) fn calls_to_desks(&mut self, demand: usize, now: u64) {
        if !self.left.is_empty() {
            self.calls_back_to_desks(|floor, group| floor.setup.groups[group].serves[demand], now);
        }
    }

    /// Calls back the agents of the groups that are needed.
    pub(super) fn calls_back_to_desks(&mut self, needs: impl Fn(&Self, usize) -> bool, now: u64) {
        let mut left = std::mem::take(&mut self.left);
        left.retain(|id| {
            let is_needed = needs(self, self.agents[*id as usize].group.into());
            let agent = &mut self.agents[*id as usize];
            let group = &self.setup.groups[usize::from(agent.group)];
            if agent.desk != Desk::Left || !is_needed {
                return agent.desk == Desk::Left;
            }
            if let (Some((_, back_after)), Some(steps)) = (&group.steps_away, &mut agent.steps) {
                let after = whole_ms(back_after.sample(steps.as_mut()));
                agent.desk = Desk::Called(self.agenda.schedule(Timestamp(now.saturating_add(after)), kind::AT_DESK, *id));
            }
            false
        });
        self.left = left;
    }

    /// An agent is at his desk again; whether that is a moment of the day: it is when he finds somebody to serve.
    pub(super) fn is_back(&mut self, id: u32, entry: EntryId, now: u64) -> bool {
        if self.agents[id as usize].desk != Desk::Called(entry) || self.stays_away(id) {
            return false;
        }
        self.agents[id as usize].desk = Desk::At;
        self.settle(id, now);
        self.agents[id as usize].held > 0 || self.diallers.iter().any(|dialler| dialler.running_from.is_some())
    }
}
