//! The input of a staffing calculation: intervals, options, and what can be wrong with them.

use crate::OpeningHours;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tidegate_sim::calibrate::scenario::ScenarioError;
use tidegate_sim::erlang::ErlangError;
use tidegate_sim::floor::SetupError;

/// The most intervals of one calculation, over all queues.
pub const INTERVALS_MAX: usize = 500_000;
/// The most contacts that are simulated, over all replications: a few minutes of work.
pub const SIMULATED_CONTACTS_MAX: f64 = 1e9;
/// The most chats that an agent handles at once.
pub const CONCURRENCY_MAX: u16 = 50;
/// The longest handle time, patience or threshold: a week.
pub(super) const DURATION_MAX_S: f64 = 7.0 * 86_400.0;

/// The volume of one queue in one interval.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Interval {
    /// The queue; empty if there is only one.
    pub queue: String,
    /// The start in seconds since 1970: in UTC if there is an offset, otherwise on the local clock.
    pub start_s: i64,
    /// The local clock's offset from UTC, in seconds.
    pub utc_offset_s: Option<i32>,
    /// The length in seconds, from a minute to a day.
    pub interval_s: u32,
    /// Contacts offered.
    pub offered: f64,
    /// Average handle time, including wrap-up. Without one, or with 0, the queue's average is used.
    pub aht_s: Option<f64>,
    /// The share of scheduled time in which agents are not available.
    pub shrinkage: Option<f64>,
    /// How the volume of whole days varies beyond Poisson: its standard deviation over its mean. Only the simulation uses it.
    pub day_cv: f64,
    /// The same for single intervals, given their day.
    pub interval_cv: f64,
}

impl Interval {
    /// An interval on the local clock, without a queue or shrinkage.
    pub fn new(start_s: i64, interval_s: u32, offered: f64, aht_s: Option<f64>) -> Self {
        Self {
            queue: String::new(),
            start_s,
            utc_offset_s: None,
            interval_s,
            offered,
            aht_s,
            shrinkage: None,
            day_cv: 0.0,
            interval_cv: 0.0,
        }
    }
}

/// How the number of agents is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Method {
    /// Each interval in steady state; nobody abandons.
    ErlangC,
    /// Each interval in steady state, with exponential patience.
    ErlangA,
    /// Consecutive intervals in the simulator, so that queues and calls carry over.
    Simulated,
}

/// Work that can wait, such as e-mail and tickets. The threshold then counts only opening hours, and the service level is that of
/// each queue's whole period.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Deferred {
    /// When agents work. Default: in every interval of the input.
    pub open: Option<OpeningHours>,
    /// Contacts that are waiting at the start. The queues share them by their volume.
    pub backlog: f64,
    /// The open days over which the backlog is cleared evenly. Default: all.
    pub backlog_days: Option<u16>,
    /// The mean number of answers in a conversation, each of which takes the AHT. The service level is that of the first. Default: 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub turns: Option<f64>,
    /// With `turns`: the mean opening time from an answer to the customer's next message. Default: 2 hours.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reply_after_s: Option<f64>,
    /// With `turns`: the opening time for which a later turn waits for its assignee alone. Default: 8 hours.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assignee_wait_s: Option<f64>,
}

/// The target and the assumptions. Shares run from 0 to 1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Options {
    /// The share of each interval's offered contacts to answer within `within_s`.
    pub service_level: f64,
    /// The service level threshold.
    pub within_s: f64,
    /// Whether the service level is only reported, because the ASA or the abandonment rate is the target.
    pub ignore_service_level: bool,
    /// The longest average speed of answer in an interval.
    pub max_asa_s: Option<f64>,
    /// The highest abandonment rate in an interval. It needs a patience.
    pub max_abandonment: Option<f64>,
    /// Set for work that can wait.
    pub deferred: Option<Deferred>,
    /// Replaces the handle times of the input.
    pub aht_s: Option<f64>,
    /// Mean time until a waiting customer abandons. Erlang A needs it.
    pub patience_s: Option<f64>,
    /// Replaces the shrinkage of the input.
    pub shrinkage: Option<f64>,
    /// The highest occupancy allowed in an interval.
    pub max_occupancy: Option<f64>,
    /// Chats that an agent handles at once.
    pub concurrency: Option<u16>,
    /// Multiples of the AHT with 1, 2, … chats at once. Its length is the concurrency.
    pub slow_down: Vec<f64>,
    /// Whether all queues share one pool of agents.
    pub pool: bool,
    /// Paid hours a week of one full-time agent. Default: 40.
    pub fte_hours: f64,
    /// Cost of a scheduled hour.
    pub hourly_cost: Option<f64>,
    /// The method that gives `agents` and `scheduled`. Default: simulation if patience or the variation of volumes is known,
    /// otherwise Erlang C.
    pub method: Option<Method>,
    /// Whether to simulate. Default: yes.
    pub simulate: bool,
    /// Replications of the search. Default: 48 to 600, the more the fewer contacts there are.
    pub replications: Option<u32>,
    /// The random seed. Default: 1.
    pub seed: u64,
}

/// 80 % within 20 seconds.
impl Default for Options {
    fn default() -> Self {
        Self::new(0.8, 20.0)
    }
}

impl Options {
    /// A service level target, with the defaults for everything else.
    pub fn new(service_level: f64, within_s: f64) -> Self {
        Self {
            service_level,
            within_s,
            ignore_service_level: false,
            max_asa_s: None,
            max_abandonment: None,
            deferred: None,
            aht_s: None,
            patience_s: None,
            shrinkage: None,
            max_occupancy: None,
            concurrency: None,
            slow_down: Vec::new(),
            pool: false,
            fte_hours: 40.0,
            hourly_cost: None,
            method: None,
            simulate: true,
            replications: None,
            seed: 1,
        }
    }

    /// Whether an interval meets every target.
    pub(super) fn are_met_by(&self, of: &super::Requirement) -> bool {
        // 17 Erlangs on 20 agents meet a cap of 85 %, whatever the last bit says.
        let is_within = |cap: Option<f64>, value: f64| cap.is_none_or(|cap| value <= cap + 1e-9);
        (self.ignore_service_level || of.service_level >= self.service_level)
            && is_within(self.max_occupancy, of.occupancy)
            && is_within(self.max_asa_s, of.asa_s)
            && is_within(self.max_abandonment, of.abandonment)
    }

    /// The slow-down factors that the options ask for, if any.
    pub(super) fn factors(&self) -> Option<Vec<f64>> {
        let even = self.concurrency.map(|chats| vec![1.0; usize::from(chats)]);
        if self.slow_down.is_empty() { even } else { Some(self.slow_down.clone()) }
    }

    pub(super) fn check(&self) -> Result<(), StaffError> {
        let require = |option, value: Option<f64>, is_valid: &dyn Fn(f64) -> bool, expected| match value {
            Some(found) if !is_valid(found) => Err(StaffError::Option { option, found, expected }),
            _ => Ok(()),
        };
        let duration = |seconds| (0.001..=DURATION_MAX_S).contains(&seconds);
        require("the service level", Some(self.service_level), &|x| x > 0.0 && x < 1.0, "a share above 0 and below 1 (100 %)")?;
        require("the threshold", Some(self.within_s), &|x| (0.0..=DURATION_MAX_S).contains(&x), "0 to 604800 seconds")?;
        require("the AHT", self.aht_s, &duration, "0.001 to 604800 seconds")?;
        require("the ASA target", self.max_asa_s, &|x| (0.1..=DURATION_MAX_S).contains(&x), "0.1 to 604800 seconds")?;
        require("the abandonment target", self.max_abandonment, &|x| (0.001..1.0).contains(&x), "a share from 0.001 to below 1")?;
        if let Some(Deferred { backlog, backlog_days, turns, reply_after_s, assignee_wait_s, .. }) = self.deferred {
            require("the number of turns", turns, &|x| (1.0..=100.0).contains(&x), "1 to 100")?;
            for (option, value) in [("the customer's time to reply", reply_after_s), ("the wait for the assignee", assignee_wait_s)]
            {
                require(option, value, &|x| (0.0..=DURATION_MAX_S).contains(&x), "0 to 604800 seconds")?;
                require(option, value, &|_| turns.is_some(), "none without a number of turns")?;
            }
            require("the backlog", Some(backlog), &|x| (0.0..=1e9).contains(&x), "0 or more contacts")?;
            require("the backlog's days", backlog_days.map(f64::from), &|x| x >= 1.0, "at least 1")?;
            let is_hour = |seconds| seconds >= 3_600.0;
            require("the threshold", Some(self.within_s), &is_hour, "at least 3600 seconds for work that can wait, as in 90/4h")?;
            let has_others = self.max_asa_s.or(self.patience_s).is_some() || self.ignore_service_level || self.factors().is_some();
            if has_others || !self.simulate || self.method.is_some_and(|method| method != Method::Simulated) {
                return Err(StaffError::NotDeferred);
            }
        }
        require("patience", self.patience_s, &duration, "0.001 to 604800 seconds")?;
        require("shrinkage", self.shrinkage, &is_shrinkage, SHRINKAGE)?;
        require("the maximum occupancy", self.max_occupancy, &|x| x > 0.0 && x <= 1.0, "a share above 0, up to 1 (100 %)")?;
        require("the working week", Some(self.fte_hours), &|x| (1.0..=168.0).contains(&x), "1 to 168 hours")?;
        require("the hourly cost", self.hourly_cost, &|x| (0.0..=1e12).contains(&x), "0 or more")?;
        require("the number of replications", self.replications.map(f64::from), &|x| x >= 12.0, "at least 12")?;
        let chats = self.factors().map(|factors| factors.len() as f64);
        require("concurrency", chats, &|x| (1.0..=f64::from(CONCURRENCY_MAX)).contains(&x), "1 to 50 chats")?;
        let is_listed = |x: f64| Some(x) == chats;
        require("concurrency", self.concurrency.map(f64::from), &is_listed, "the number of slow-down factors")?;
        let is_one = |x: f64| (x - 1.0).abs() < 1e-9;
        require("the first slow-down factor", self.slow_down.first().copied(), &is_one, "1, for a single chat")?;
        if self.method == Some(Method::Simulated) && !self.simulate {
            return Err(StaffError::NotSimulated);
        }
        Ok(())
    }
}

pub(super) const SHRINKAGE: &str = "a share from 0 to 0.95 (95 %)";

pub(super) fn is_shrinkage(share: f64) -> bool {
    (0.0..=0.95).contains(&share)
}

/// Why there is no staffing.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum StaffError {
    /// An option is out of range.
    #[error("{option} is {found}; expected {expected}")]
    Option {
        /// The option.
        option: &'static str,
        /// Its value.
        found: f64,
        /// The valid values.
        expected: &'static str,
    },
    /// A value of an interval is out of range.
    #[error("{interval}: {field} is {found}; expected {expected}")]
    Value {
        /// The interval's queue and start.
        interval: String,
        /// The field.
        field: &'static str,
        /// Its value.
        found: f64,
        /// The valid values.
        expected: &'static str,
    },
    /// Two intervals overlap.
    #[error("{interval} overlaps the interval before it; give each queue one row for each interval")]
    Overlap {
        /// The later interval's queue and start.
        interval: String,
    },
    /// No interval has contacts.
    #[error("no interval has any contacts; check the volume column")]
    NoContacts,
    /// A queue has contacts but no handle time.
    #[error("queue \"{queue}\" has contacts but no handle time; add an AHT column, or give one AHT for all intervals")]
    NoHandleTime {
        /// The queue.
        queue: String,
    },
    /// Erlang A was chosen without a patience.
    #[error("Erlang A needs the mean time until a customer abandons; give a patience")]
    NoPatience,
    /// An abandonment target was given without a patience.
    #[error("an abandonment target needs the mean time until a customer abandons; give a patience")]
    NobodyAbandons,
    /// An option does not apply to work that can wait.
    #[error("work that can wait is simulated for a service level, without patience, concurrency or other targets; omit them")]
    NotDeferred,
    /// Daily totals do not show when the team works.
    #[error("the volumes are daily totals; give the opening hours")]
    NoOpeningHours,
    /// The opening hours miss a queue's days.
    #[error("queue \"{queue}\" is closed on all of its days; correct the opening hours")]
    NeverOpen {
        /// The queue.
        queue: String,
    },
    /// The simulated method was chosen with simulation turned off.
    #[error("the simulated method needs the simulation; turn it on, or choose an Erlang method")]
    NotSimulated,
    /// More than [`INTERVALS_MAX`] intervals.
    #[error("more than {INTERVALS_MAX} intervals; staff a shorter period or fewer queues")]
    TooManyIntervals,
    /// More than [`SIMULATED_CONTACTS_MAX`] contacts to simulate.
    #[error(
        "{replications} replications of {contacts:.0} contacts are too many to simulate; use fewer, staff a shorter period, or turn the simulation off"
    )]
    TooManyContacts {
        /// Contacts of one replication.
        contacts: f64,
        /// Replications.
        replications: u64,
    },
    /// The formulas have no answer for an interval.
    #[error("{interval} cannot be staffed")]
    Formula {
        /// The interval's queue and start.
        interval: String,
        /// The reason.
        source: ErlangError,
    },
    /// The call log lacks something.
    #[error(transparent)]
    Fit(#[from] ScenarioError),
    /// The simulator refuses the input.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// The crew was stopped.
    #[error("cancelled")]
    Cancelled,
}
