//! What goes into a [`Router`](super::Router) and what comes out.

use crate::RestoreError;
use crate::policy::FileFaults;
use crate::policy::capacity::UNITS_MAX;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use tidegate_matcher::market::check_cost;
use tidegate_model::input::ContactRequest;
use tidegate_model::limits::{REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::output::{LimitKind, Presence, Refusal, Rescind};
use tidegate_model::policy::{AgentProfile, Requirement};
use tidegate_model::record::{DecisionRecord, Exit};
use tidegate_model::{ClassName, CustomerId, Level, QueueName, SeatId, SkillName, TagName};

/// An agent's id, skills and capacity.
#[derive(Clone, Debug)]
#[must_use]
pub struct Agent {
    pub(super) id: u64,
    pub(super) profile: AgentProfile,
}

impl Agent {
    /// An agent who has no skills and takes one contact at a time. The id is yours, and not 0.
    pub fn new(id: u64) -> Self {
        Self { id, profile: AgentProfile { name: format!("{id}"), skills: Vec::new(), units: 1, cost_ms: 0 } }
    }

    /// Adds one of at most 64 skills, with a level from 1 to 10.
    pub fn skill(mut self, name: &str, level: u8) -> Self {
        self.profile.skills.push(Requirement { skill: name.into(), level: Level(level) });
        self
    }

    /// How many contacts the agent takes at once, from 1 to 64.
    pub fn capacity(mut self, contacts: u16) -> Self {
        self.profile.units = contacts;
        self
    }

    /// What a contact with this agent costs, as waiting time: a cheaper agent wins unless this one's score is so much higher.
    pub fn cost(mut self, cost: Duration) -> Self {
        self.profile.cost_ms = i64::try_from(cost.as_millis()).unwrap_or(i64::MAX);
        self
    }

    pub(super) fn checked_profile(&self) -> Result<&AgentProfile, Error> {
        let AgentProfile { skills, units, cost_ms, .. } = &self.profile;
        let levels_fit = skills.iter().all(|skill| (Level(1)..=Level::MAX).contains(&skill.level));
        if self.id == 0 || !levels_fit || skills.len() > 64 || !(1..=UNITS_MAX).contains(units) {
            return Err(Error::Invalid(
                "an agent has an id above 0, a capacity of 1 to 64, and at most 64 skills of level 1 to 10",
            ));
        }
        check_cost(*cost_ms).map_err(|_| Error::Invalid("the agent's cost is too high")).map(|()| &self.profile)
    }
}

/// A request for an agent.
#[derive(Clone, Debug)]
#[must_use]
pub struct Contact {
    pub(super) id: u128,
    pub(super) customer: CustomerId,
    request: ContactRequest,
    skills: Vec<(SkillName, Level)>,
    tags: Vec<TagName>,
    pub(super) preferred: Vec<(SeatId, u8)>,
}

impl Contact {
    /// A contact in the default queue and class. The id is yours (a UUID fits), and not 0. It is free again once the contact ends.
    pub fn new(id: u128) -> Self {
        Self {
            id,
            customer: CustomerId::NONE,
            request: ContactRequest::default(),
            skills: Vec::new(),
            tags: Vec::new(),
            preferred: Vec::new(),
        }
    }

    /// A queue of the policy.
    pub fn queue(mut self, name: &str) -> Self {
        self.request.queue = QueueName::of(name);
        self
    }

    /// A priority class of the policy.
    pub fn class(mut self, name: &str) -> Self {
        self.request.class = ClassName::of(name);
        self
    }

    /// Requires one of at most four skills in addition to the queue's, with a level from 1 to 10.
    pub fn skill(mut self, name: &str, level: u8) -> Self {
        self.skills.push((SkillName::of(name), Level(level)));
        self
    }

    /// Adds one of at most four tags for the policy's rules.
    pub fn tag(mut self, name: &str) -> Self {
        self.tags.push(TagName::of(name));
        self
    }

    /// Waits for this agent first, for the policy's `preferred_for`.
    pub fn prefer(mut self, agent: u64) -> Self {
        self.request.preferred = SeatId(agent);
        self
    }

    /// Adds one of at most 20 preferred agents, with a score from 0 to 100, for the policy's steps with `preferred_score`.
    pub fn prefer_scored(mut self, agent: u64, score: u8) -> Self {
        self.preferred.push((SeatId(agent), score));
        self
    }

    /// Your id of the customer, by which the policy's `last_seat_within` finds their last agent.
    pub fn customer(mut self, id: u64) -> Self {
        self.customer = CustomerId(id);
        self
    }

    pub(super) fn request(&self) -> Result<ContactRequest, Error> {
        let levels_fit = self.skills.iter().all(|(_, level)| (Level(1)..=Level::MAX).contains(level));
        if self.id == 0 || !levels_fit || self.skills.len() > REQUEST_SKILLS_MAX || self.tags.len() > REQUEST_TAGS_MAX {
            return Err(Error::Invalid("a contact has an id above 0, at most 4 tags, and at most 4 skills of level 1 to 10"));
        }
        let mut request = self.request;
        request.skills[..self.skills.len()].copy_from_slice(&self.skills);
        request.tags[..self.tags.len()].copy_from_slice(&self.tags);
        Ok(request)
    }
}

/// Something that the router decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The agent should accept or decline the contact.
    #[non_exhaustive]
    Offered {
        /// The agent's id.
        agent: u64,
        /// The contact's id.
        contact: u128,
        /// When the offer expires, on the router's clock.
        expires: Duration,
        /// The reasons: the terms of the pair's score, and the runner-up. `None` when an open offer is reported again.
        decision: Option<DecisionRecord>,
    },
    /// An offer is no longer open.
    #[non_exhaustive]
    Withdrawn {
        /// The agent's id.
        agent: u64,
        /// The contact's id.
        contact: u128,
        /// Why.
        reason: Rescind,
    },
    /// The agent now serves the contact.
    #[non_exhaustive]
    Assigned {
        /// The agent's id.
        agent: u64,
        /// The contact's id.
        contact: u128,
    },
    /// The contact's last event. A contact that the policy refuses, as in a full or closed queue, ends at once.
    #[non_exhaustive]
    Ended {
        /// The contact's id.
        contact: u128,
        /// How it ended.
        exit: Exit,
        /// How long it waited for its first agent, or until it ended without one.
        waited: Duration,
    },
    /// An agent's presence changed. One who missed an offer is [`Presence::NotResponding`] until they are ready again.
    #[non_exhaustive]
    Presence {
        /// The agent's id.
        agent: u64,
        /// The new presence.
        presence: Presence,
    },
}

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The policy has errors, each with its line.
    #[error(transparent)]
    Policy(#[from] FileFaults),
    /// The bytes are not a snapshot.
    #[error(transparent)]
    Snapshot(#[from] RestoreError),
    /// An argument is out of range.
    #[error("{0}")]
    Invalid(&'static str),
    /// This field of the limits is out of range.
    #[error("the limit `{0}` must be at least 1 and at most that of Limits::LARGEST")]
    Limits(&'static str),
    /// The router's state does not allow it.
    #[error("{}", describe(*.0))]
    Refused(Refusal),
}

fn describe(refusal: Refusal) -> String {
    match refusal {
        Refusal::UnknownSeat => "no agent has this id",
        Refusal::UnknownQueue => "the policy has no such queue",
        Refusal::UnknownClass => "the policy has no such class",
        Refusal::NotOpen => "no open contact has this id",
        Refusal::AlreadyOpen => "a contact with this id is already open",
        Refusal::OfferGone => "the agent has no open offer of this contact",
        Refusal::ClaimGone => "the agent does not have this contact, or not at this stage",
        Refusal::NotSignedIn => "the agent is not signed in",
        Refusal::QueueInUse => "the new policy drops a queue that has waiting contacts; name it in another queue's `replaces`",
        Refusal::Unfit => "the contact is no longer waiting",
        Refusal::Limit(LimitKind::Conversations) => {
            "too many contacts are open or ended in the last ten minutes; advance the clock, or raise the limit `conversations`"
        }
        other => return format!("the router refused the call: {other:?}"),
    }
    .into()
}
