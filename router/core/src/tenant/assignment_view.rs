//! What may be read of a contact's dialogue and assignee: [`ContactStatus`].

use super::Tenant;
use super::state::{NOWHERE, Owner};
use alloc::vec::Vec;
use tidegate_matcher::market::LaneId;
use tidegate_model::name::{Level, SkillName};
use tidegate_model::record::Direction;
use tidegate_model::{AccountId, ContactId, ConversationId, QueueName, SeatId, Timestamp};

/// Where an open contact stands for the agents.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ContactState {
    /// With a bot, in a menu, or set aside after a fault.
    Automated,
    /// It waits for any agent.
    Waiting,
    /// It waits for its assignee alone, until [`ContactStatus::until`].
    Reserved,
    /// An agent has a claim on it.
    Active,
    /// It waits for the customer.
    Pending,
    /// It waits for the customer, or until [`ContactStatus::until`].
    Snoozed,
    /// It enters its queue at [`ContactStatus::until`].
    Scheduled,
}

impl ContactState {
    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Automated => "automated",
            Self::Waiting => "waiting",
            Self::Reserved => "reserved",
            Self::Active => "active",
            Self::Pending => "pending",
            Self::Snoozed => "snoozed",
            Self::Scheduled => "scheduled",
        }
    }
}

/// An open contact's state, assignee and debt to its customer. Times are log time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ContactStatus {
    conversation: ConversationId,
    contact: ContactId,
    account: AccountId,
    queue: QueueName,
    n: u32,
    state: ContactState,
    direction: Direction,
    assignee: Option<SeatId>,
    until: Option<Timestamp>,
    is_answer_owed: bool,
    needs_agent: bool,
    unanswered_since: Option<Timestamp>,
    last_event_at: Timestamp,
    can_snooze: bool,
    times_out_at: Option<Timestamp>,
}

impl ContactStatus {
    /// Its conversation.
    pub const fn conversation(&self) -> ConversationId {
        self.conversation
    }

    /// The contact.
    pub const fn contact(&self) -> ContactId {
        self.contact
    }

    /// Its channel account.
    pub const fn account(&self) -> AccountId {
        self.account
    }

    /// Its queue; none with a bot.
    pub const fn queue(&self) -> QueueName {
        self.queue
    }

    /// The newest transcript number.
    pub const fn n(&self) -> u32 {
        self.n
    }

    /// Where it stands.
    pub const fn state(&self) -> ContactState {
        self.state
    }

    /// Who began it.
    pub const fn direction(&self) -> Direction {
        self.direction
    }

    /// The person who keeps it in an asynchronous queue. They stay the assignee until another agent accepts it.
    pub const fn assignee(&self) -> Option<SeatId> {
        self.assignee
    }

    /// When its snooze or its reservation ends, or when it starts.
    pub const fn until(&self) -> Option<Timestamp> {
        self.until
    }

    /// Whether the customer has had no reply since they asked or last wrote. Always true before version 10 of the deciding code.
    pub const fn is_answer_owed(&self) -> bool {
        self.is_answer_owed
    }

    /// Whether the next step is an agent's: an answer is owed, or nobody has acted since a transfer or the end of a snooze.
    pub const fn needs_agent(&self) -> bool {
        self.needs_agent
    }

    /// Since when the answer is owed; known for a first message, and for a contact that has had an assignee.
    pub const fn unanswered_since(&self) -> Option<Timestamp> {
        self.unanswered_since
    }

    /// The time of its newest event.
    pub const fn last_event_at(&self) -> Timestamp {
        self.last_event_at
    }

    /// Whether the agent who has a claim on it may snooze it.
    pub const fn can_snooze(&self) -> bool {
        self.can_snooze
    }

    /// When its own timeout ends it, unless an agent accepts it first.
    pub const fn times_out_at(&self) -> Option<Timestamp> {
        self.times_out_at
    }
}

impl Tenant {
    /// The open contact of a conversation. O(log conversations).
    pub fn contact_status(&self, conversation: ConversationId) -> Option<ContactStatus> {
        self.status_at(self.conversation_slot(conversation)?)
    }

    /// The open contacts whose assignee this agent is, with or without a claim. O(their number).
    pub fn assigned_to(&self, seat: SeatId) -> Vec<ContactStatus> {
        self.assignments.open_of(seat).into_iter().filter_map(|slot| self.status_at(slot)).collect()
    }

    /// Whether this agent is the assignee of the conversation's open contact, or else of its last one. O(log conversations).
    pub fn is_assignee(&self, seat: SeatId, conversation: ConversationId) -> bool {
        self.conversation_slot(conversation).and_then(|slot| self.assignee(slot)) == Some(seat)
    }

    /// The queues that an agent has the skills for, at any step. O(steps of the policy).
    pub fn queues_of(&self, seat: SeatId) -> Vec<QueueName> {
        let (Some(agent), Some(policy)) = (self.agent(seat), self.policy()) else { return Vec::new() };
        let has =
            |name: &str, least: Level| agent.skills.iter().any(|(skill, level)| *skill == SkillName::of(name) && *level >= least);
        let served = policy.queues.iter().filter(|queue| queue.steps.iter().any(|step| step.admits(has)));
        served.map(|queue| QueueName::of(&queue.name)).collect()
    }

    /// Those of a person's queues that have `team_access`.
    pub fn team_queues_of(&self, seat: SeatId) -> Vec<QueueName> {
        let Some(plan) = self.plan.as_ref().filter(|_| !self.is_ai(seat)) else { return Vec::new() };
        let mut queues = self.queues_of(seat);
        queues.retain(|name| plan.queue(*name).is_some_and(|queue| plan.queues[usize::from(queue)].workflow().has_team_access));
        queues
    }

    /// Whether the conversation's open contact, or else its last one, is in one of the agent's [team queues](Self::team_queues_of).
    pub fn has_team_access(&self, seat: SeatId, conversation: ConversationId) -> bool {
        let found = self.conversation_slot(conversation).and_then(|slot| self.conversations.get(slot));
        found.is_some_and(|c| self.team_queues_of(seat).contains(&c.queue_name))
    }

    /// Up to `max` written contacts and tickets that are next in line in asynchronous queues, and that this signed-in agent has the skills for.
    /// Each comes with the start of its wait, the earliest first. O(lanes × `max`).
    pub fn unassigned_for(&self, seat: SeatId, max: usize) -> Vec<(Timestamp, ContactStatus)> {
        let agent = self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).filter(|agent| agent.market != NOWHERE);
        let (Some(agent), Some(plan)) = (agent, &self.plan) else { return Vec::new() };
        let is_async = |queue| plan.queue(queue).is_some_and(|queue| plan.queues[usize::from(queue)].asynchronous.is_some());
        // The market's profile of the seat also has marks for a lack of room or of time.
        let mut skills = agent.profile();
        skills.sort_unstable_by_key(|one| one.skill);
        let lanes = (0..self.market.lane_count()).map(|lane| LaneId(lane as u16)).filter(|lane| {
            self.market.lane_waiting(*lane) > 0
                && self.market.lane_spec(*lane).is_some_and(|spec| is_async(spec.queue) && spec.requires.admits(&skills))
        });
        let tickets = lanes.flat_map(|lane| self.market.lane_tickets(lane).take(max));
        let mut found: Vec<_> = tickets
            .map(|ticket| self.ticket_owner[ticket.0 as usize])
            .filter(|slot| !self.is_call(*slot))
            .filter_map(|slot| self.conversations.get(slot).map(|c| (c.requested_at, c.contact, slot)))
            .collect();
        found.sort_unstable();
        found.into_iter().take(max).filter_map(|(since, _, slot)| Some((since, self.status_at(slot)?))).collect()
    }

    /// Whether a contact waits for its assignee alone, and that is not this agent.
    pub(super) fn is_reserved_for_another(&self, conversation: ConversationId, seat: SeatId) -> bool {
        self.contact_status(conversation).is_some_and(|of| of.state == ContactState::Reserved && of.assignee != Some(seat))
    }

    /// Whether an agent is away.
    pub fn is_away(&self, seat: SeatId) -> bool {
        self.assignments.away.contains(&seat)
    }

    /// How many contacts are pending or snoozed. The ledger counts them as in service.
    pub const fn pending(&self) -> u32 {
        self.assignments.pending
    }

    fn status_at(&self, slot: u32) -> Option<ContactStatus> {
        let (c, of) = (self.conversations.get(slot)?, self.assignments.all.get(&slot));
        let assignee = self.assignee(slot);
        let is_reserved = assignee.is_some() && self.liveness.transfers.get(&c.ticket).copied() == assignee;
        let (state, until) = match c.owner {
            Owner::Nobody => return None,
            Owner::Bot | Owner::Manual => (ContactState::Automated, None),
            Owner::Seat => (ContactState::Active, None),
            Owner::Pending => self.wakes_at(slot).map_or((ContactState::Pending, None), |at| (ContactState::Snoozed, Some(at))),
            _ if self.starts_at(slot).is_some() => (ContactState::Scheduled, self.starts_at(slot)),
            _ if is_reserved || self.absent_assignee_until(slot).is_some() => (ContactState::Reserved, of?.reserved_until),
            Owner::Lane | Owner::Offer | Owner::Aside => (ContactState::Waiting, None),
        };
        Some(ContactStatus {
            conversation: c.id,
            contact: c.contact,
            account: c.account,
            queue: c.queue_name,
            n: c.n,
            state,
            direction: c.dialogue.direction,
            assignee,
            until,
            is_answer_owed: !c.dialogue.is_answered,
            needs_agent: !c.dialogue.waits_for_customer(),
            unanswered_since: match of {
                _ if c.dialogue.is_answered => None,
                Some(of) => Some(of.unanswered_since),
                None => Some(c.requested_at).filter(|at| *at != Timestamp::NEVER && c.dialogue.awaits_first_reply()),
            },
            last_event_at: c.last_event_at,
            can_snooze: self.is_keepable(slot),
            times_out_at: self.times_out_at(slot, c).filter(|at| *at != Timestamp::NEVER),
        })
    }
}
