//! [`Centre`]: what only a node knows about one tenant, and the two things that planning may change there.
//!
//! Instants are milliseconds since the Unix epoch. Every method may block.

use crate::error::Result;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_core::policy::WholePolicy;
use utoipa::ToSchema;

/// Identifies one person for good. The next agent on a seat has another id.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
#[schema(as = WorkforcePersonId)]
pub struct PersonId(pub String);

impl std::fmt::Display for PersonId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// A human agent on the roster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Person {
    /// Their id.
    pub id: PersonId,
    /// Their name. A node adds the seat if a colleague has the same.
    pub name: String,
    /// Their level in each skill, 1 to 10.
    pub skills: BTreeMap<String, u8>,
    /// Their capacity. A contact takes its queue's [`Queue::weight`].
    pub units: u16,
    /// The routing cost of giving them a contact.
    pub cost_ms: i64,
    /// Whether they cannot sign in at present.
    pub is_disabled: bool,
}

/// The active routing policy.
#[derive(Clone, Debug)]
pub struct ActivePolicy {
    /// Its file.
    pub text: String,
    /// The same, parsed.
    pub policy: WholePolicy,
    /// Its queues, in its order.
    pub queues: Vec<Queue>,
    /// The peak plans that are on, each with its end.
    pub peak_plans_until_ms: BTreeMap<String, i64>,
}

/// What a simulation needs to know of a queue beside its policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// Its name in the policy.
    pub name: String,
    /// The units of an agent's capacity that one of its contacts usually takes.
    pub weight: u16,
    /// The acceptable wait of its service level.
    pub within_ms: i64,
    /// That of its e-mail, if it has one of its own.
    pub mail_within_ms: Option<i64>,
    /// Its service level target, in percent.
    pub percent: u8,
}

impl ActivePolicy {
    /// The queue that has a name, or that replaces the one that had it.
    pub(crate) fn queue_named(&self, name: &str) -> Option<&Queue> {
        let named = |name: &str| self.queues.iter().find(|queue| queue.name == name);
        let heir = self.policy.queues.iter().find(|queue| queue.replaces.iter().any(|old| old == name));
        named(name).or_else(|| named(&heir?.name))
    }

    /// The queue of a forecast's series, which is called `queue/channel` if the queue has several channels.
    pub(crate) fn queue_of(&self, series: &str, channel: &str) -> Option<&Queue> {
        let name = if series.is_empty() { &self.policy.default_queue } else { series };
        self.queue_named(name).or_else(|| self.queue_named(name.rsplit_once('/').filter(|_| !channel.is_empty())?.0))
    }

    /// How many of a queue's contacts the router gives somebody at once; `None` if they cannot serve it.
    pub(crate) fn at_once(&self, queue: &Queue, skills: &BTreeMap<String, u8>, units: u16) -> Option<u16> {
        let rules = self.policy.queues.iter().find(|rules| rules.name == queue.name)?;
        let has = |skill: &str, level: u8| skills.get(skill).is_some_and(|own| *own >= level);
        let serves = rules.steps.iter().any(|step| step.admits(|skill, level| has(skill, level.0)));
        let most = if rules.exclusive { 1 } else { rules.per_agent_max.unwrap_or(u16::MAX) };
        Some((units / queue.weight.max(1)).min(most)).filter(|contacts| serves && *contacts > 0)
    }
}

/// One contact's stay in a queue, once it is over. Outbound contacts are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The queue's name.
    pub queue: String,
    /// As in [`Volume::channel`].
    pub channel: String,
    /// When it entered the queue.
    pub entered_ms: i64,
    /// How long it waited.
    pub waited_ms: u64,
    /// Its agent, with their talk and wrap-up time; `None` if the customer left while waiting.
    pub handled: Option<(PersonId, u64)>,
    /// The same number for all contacts of one customer.
    pub customer: u64,
    /// If its agent is an AI agent, whether that contained it.
    pub contained: Option<bool>,
}

/// The demand for people in one queue, channel and interval. AI agents' contacts and outbound ones are left out.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Volume {
    /// The queue's name. The active policy may no longer have it.
    pub queue: String,
    /// `voice`, `email`, or `chat` for every other channel; empty if unknown.
    pub channel: String,
    /// The start of the interval.
    pub start_ms: i64,
    /// Contacts that entered the queue, including those that are still open.
    pub offered: u64,
    /// Of those, the ones that an agent accepted.
    pub answered: u64,
    /// Of those, the ones accepted within the queue's acceptable wait.
    pub answered_within: u64,
    /// Offered contacts that still wait, and can still be accepted within the acceptable wait.
    pub undecided: u64,
    /// Offered contacts whose customer left while waiting.
    pub abandoned: u64,
    /// Offered contacts whose agent has finished.
    pub handled: u64,
    /// The sum of their talk and wrap-up times.
    pub handle_s: f64,
}

/// What a signed-in agent is doing. Handling and wrap-up go before a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AgentState {
    /// Ready, without a contact.
    Available,
    /// With at least one contact.
    Handling,
    /// In wrap-up only.
    WrapUp,
    /// Paused.
    Paused,
    /// Missed an offer, or disconnected.
    NotResponding,
}

/// A time that one person spent in one state. A long one may come in several parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatePeriod {
    /// The person.
    pub person: PersonId,
    /// The state.
    pub state: AgentState,
    /// The code of a pause, such as `lunch`.
    pub reason: Option<String>,
    /// Its start.
    pub from_ms: i64,
    /// Its end, or the present.
    pub until_ms: i64,
}

/// Rows from the history, and the time for which they are complete. Outside it, no row means "unknown".
#[derive(Clone, Debug, PartialEq)]
pub struct Recorded<T> {
    /// The rows, by their start.
    pub rows: Vec<T>,
    /// The start of that time, within the range that was asked for.
    pub from_ms: i64,
    /// Its end, at the latest the present. It equals `from_ms` if nothing is known.
    pub until_ms: i64,
}

/// One tenant of a node, as one caller may use it.
pub trait Centre: Send + Sync {
    /// The IANA time zone of the policy's opening hours, if it has any.
    fn zone(&self) -> Result<Option<String>>;

    /// The active policy. It is an error if there is none.
    fn policy(&self) -> Result<ActivePolicy>;

    /// The human agents, by seat.
    fn people(&self) -> Result<Vec<Person>>;

    /// The intervals that had contacts. They follow the clock of `zone`, and `interval_s` is whole minutes that divide an hour.
    fn volumes(&self, from_ms: i64, to_ms: i64, interval_s: u32, zone: &TimeZone) -> Result<Recorded<Volume>>;

    /// The contacts that entered a queue in the range.
    fn contacts(&self, from_ms: i64, to_ms: i64) -> Result<Vec<Contact>>;

    /// The signed-in time of present and former human agents, cut to the range. It includes the states that have not ended.
    fn state_periods(&self, from_ms: i64, to_ms: i64) -> Result<Recorded<StatePeriod>>;

    /// The present state of each human agent who is signed in, from its real start.
    fn live_states(&self) -> Result<Vec<StatePeriod>>;

    /// Whether the caller's role may use the two methods below. They refuse anybody else.
    fn may_act(&self) -> bool;

    /// Replaces a person's skills.
    fn set_skills(&self, person: &PersonId, skills: &BTreeMap<String, u8>) -> Result<()>;

    /// Switches a peak plan on until then, or off if that is not in the future.
    fn switch_peak_plan(&self, name: &str, until_ms: i64) -> Result<()>;
}
