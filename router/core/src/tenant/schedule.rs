//! Tasks with a start time or their own timeout. From version 10 on.
//!
//! A scheduled contact is set aside, in no queue. At its start it asks for its queue like a new contact, and its wait counts from then.

use super::Tenant;
use super::inbound::Asked;
use super::state::{Conversation, Owner};
use crate::fields::Malformed;
use crate::policy::wait::Wait;
use alloc::collections::BTreeMap;
use serde::{Deserialize, Serialize};
use tidegate_model::output::{Chain, Item, Progress};
use tidegate_model::record::Exit;
use tidegate_model::{Millis, SeatId, Timestamp};

/// When a scheduled contact enters its queue, and the agent that it prefers then.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Scheduled {
    pub(super) at: Timestamp,
    preferred: SeatId,
}

/// The times of open contacts, by their conversation's slot.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Schedule {
    pub(super) starts: BTreeMap<u32, Scheduled>,
    pub(super) timeouts: BTreeMap<u32, Millis>,
}

impl Schedule {
    pub(super) fn is_empty(&self) -> bool {
        self.starts.is_empty() && self.timeouts.is_empty()
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        if !self.is_empty() {
            chain.bytes(&postcard::to_vec(self).unwrap_or_default());
        }
    }
}

impl Tenant {
    /// How many contacts have yet to start. The ledger counts them as waiting.
    pub fn scheduled(&self) -> u32 {
        self.schedule.starts.len() as u32
    }

    /// The start time of a contact that has yet to enter its queue.
    #[inline]
    pub(super) fn starts_at(&self, slot: u32) -> Option<Timestamp> {
        self.schedule.starts.get(&slot).map(|start| start.at)
    }

    /// When a contact with its own timeout ends: [`Timestamp::NEVER`] while it is with a bot, and once an agent has accepted it.
    #[inline]
    pub(super) fn times_out_at(&self, slot: u32, c: &Conversation) -> Option<Timestamp> {
        let timeout = *self.schedule.timeouts.get(&slot)?;
        let from = self.starts_at(slot).unwrap_or(c.requested_at);
        Some(if c.segments > 0 || from == Timestamp::NEVER { Timestamp::NEVER } else { from + timeout })
    }

    /// What the rules of a wait know of a contact.
    #[inline]
    pub(super) fn wait_of(&self, slot: u32, c: &Conversation, is_patient: bool) -> Wait {
        Wait { times_out_at: self.times_out_at(slot, c), ..c.wait(is_patient, self.answerable_for(c.account)) }
    }

    /// Sets a contact that has just been opened aside until `at`.
    pub(super) fn schedule_start(&mut self, slot: u32, asked: &Asked, at: Timestamp) {
        let set = self.lane_set(asked);
        self.join_lane_set(slot, set);
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get_mut(slot)) else { return };
        let queue = plan.queues[usize::from(asked.queue)].name;
        (c.queue, c.class, c.weight, c.step, c.overdue) = (asked.queue, asked.class, asked.weight, 0, false);
        (c.queue_name, c.class_name) = (queue, plan.classes[usize::from(asked.class)].name);
        self.schedule.starts.insert(slot, Scheduled { at, preferred: asked.preferred });
        self.set_aside(slot);
        self.report(slot, Progress::Scheduled { queue, starts_at: at });
    }

    /// A scheduled contact's time has come. While the tables are full it stays aside, and tries again.
    pub(super) fn start_scheduled(&mut self, slot: u32, Scheduled { at, preferred }: Scheduled) {
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return };
        if self.times_out_at(slot, c).is_some_and(|end| end <= self.at) {
            return self.exit(slot, Exit::TimedOut);
        }
        let asked = Asked { queue: c.queue, class: c.class, weight: c.weight, extra: self.own_skills(c), preferred, refused: None };
        let length = |queue: u16| self.inbound_lengths().get(usize::from(queue)).copied().unwrap_or(0);
        let asked = match plan.door(c.queue, self.at, length) {
            Ok(queue) => Asked { queue: self.peak_queue(plan, &Asked { queue, ..asked }), ..asked },
            Err(reason) => return self.exit(slot, Exit::Refused(reason)),
        };
        if self.check_room(asked).is_err() {
            return self.rearm(slot);
        }
        if let Some(c) = self.conversations.get_mut(slot) {
            c.last_event_at = self.at;
        }
        self.enqueue_with_offer(slot, &asked, at, None);
    }

    /// A contact ends after its start without having entered its queue: the node was down, or the tables were full.
    /// It has waited since its start, unless its queue refuses it now.
    pub(super) fn settle_missed_start(&mut self, slot: u32, exit: Exit) {
        let now = self.at;
        let Some(start) = self.schedule.starts.get_mut(&slot).filter(|start| start.at <= now) else { return };
        if matches!(exit, Exit::Refused(_)) {
            start.at = now;
            return;
        }
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.requested_at = start.at;
        let queue = c.queue_name;
        self.item(slot, Item::Queued { queue });
    }

    pub(super) fn restore_schedule(&mut self, schedule: Schedule) -> Result<(), Malformed> {
        self.schedule = schedule;
        if self.is_schedule_sound() { Ok(()) } else { Err(Malformed) }
    }

    /// Whether only contacts that are set aside have a start, and only open ones a timeout.
    pub(super) fn is_schedule_sound(&self) -> bool {
        let owner = |slot: &u32| self.conversations.get(*slot).map_or(Owner::Nobody, |c| c.owner);
        self.schedule.starts.keys().all(|slot| owner(slot) == Owner::Aside)
            && self.schedule.timeouts.keys().all(|slot| owner(slot) != Owner::Nobody)
    }
}
