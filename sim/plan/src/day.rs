//! A recorded day, made playable under any policy.
//!
//! A log replayed gives the same decisions; under another policy there is nothing to replay, because whom an agent serves, and
//! who waits, would have been others. What the policy did not decide is taken as it was: who asked when and for what, who was
//! ready when, how long agents took to accept and to wrap up. What it hid is drawn anew in each replication: the patience of
//! those who were answered, and how long a service takes with whoever gives it. [`Day::facts`] says which is which and what is
//! left out, [`Day::envelope`] whether the recorded policy, simulated, comes out where the record did: a forecast is worth no
//! more than that.
//!
//! It refuses to know where a log lies, and draws nothing itself: a day is a [`Scenario`], and the floor plays it.

use crate::compare::Figures;
use crate::merit::{Goal, Judged, Prices};
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use thiserror::Error;
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::AgentProfile;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::{ClassName, ContactId, Level, QueueName, ReasonName, SkillName, Timestamp};
use tidegate_sim::calibrate::read::{ReadError, ReadReport, Zone, from_records, queue_by_number};
use tidegate_sim::calibrate::scenario::{handle_of, patience_of};
use tidegate_sim::calibrate::{CalibrateError, Calibration, FittedClass, Tally as Fitting, calibrate};
use tidegate_sim::floor::{DemandOutcome, GroupOutcome, Replication};
use tidegate_sim::kernel::Streams;
use tidegate_sim::report::Tally;
use tidegate_sim::scenario::{
    Arrivals, AtEnd, Channel, ClockTime, Demand, Group, Moment, Pause, PeakPeriod, Plan, Profile, SPAN_MAX_S, Scenario, Shift,
    Span, Spread, Staffing,
};
use tidegate_sim::twin::bank::passage;
use tidegate_sim::twin::{Recorded, SignedIn};

/// Length of an interval of the calibration and of reports, in seconds.
const INTERVAL_S: u32 = 1_800;
/// Points that stand for an observed distribution.
const POINTS: usize = 200;
/// The channel on which contacts slow each other down.
const CHANNEL: &str = "shared";
const HOUR_MS: u64 = 3_600_000;

/// Why a record cannot be played.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum DayError {
    /// No policy was ever active.
    #[error("the log contains no policy; use a log that starts at its first entry")]
    NoPolicy,
    /// Nobody asked.
    #[error("no contact in the log asked for an agent; use the log of a node that had traffic")]
    Nobody,
    /// Nobody was ready.
    #[error("no agent in the log was ever ready, so there is no staffing to simulate")]
    NoAgents,
    /// Too long for a scenario.
    #[error("the log covers {0:.0} days; at most 24 can be simulated")]
    Long(f64),
    /// Nothing to draw handle times from.
    #[error("no contact in the log was completed, so handle times cannot be estimated")]
    NoHandleTimes,
    /// What the fit says.
    #[error(transparent)]
    Fit(#[from] CalibrateError),
    /// What the reader says.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// What was observed, what is imputed, and what is left out; all of them counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Facts {
    /// Taken as they were.
    pub observed: Observed,
    /// Drawn anew in each replication.
    pub imputed: Imputed,
    /// Not simulated.
    pub left_out: LeftOut,
}

/// Taken as they were.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Observed {
    /// Contacts that asked for an agent: when, for which queue, in which class.
    pub arrivals: u64,
    /// Agents who were ready at some time, with the roster's skills, units and costs.
    pub agents: u64,
    /// Their spells of readiness.
    pub ready_spells: u64,
    /// Spans from an offer to its acceptance.
    pub acceptances: u64,
    /// Wrap-ups.
    pub wrap_ups: u64,
}

/// Drawn anew from what was fitted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Imputed {
    /// Customers whose patience nobody saw the end of: they were answered before.
    pub patience_of_answered: u64,
    /// Customers who were seen to hang up: the curve stands on them.
    pub hang_ups: u64,
    /// Handle times seen, of any agent: the fit stands on them.
    pub handle_times: u64,
}

/// Not simulated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct LeftOut {
    /// Contacts that had not left when the record ended.
    pub open: u64,
    /// Contacts that a rule refused.
    pub refused: u64,
    /// Offers that were declined or missed: agents accept here.
    pub offers_refused: u64,
    /// Transfers: a contact is one service here.
    pub transfers: u64,
    /// Requests for a certain agent.
    pub preferred: u64,
    /// Changes of the policy: the last one is simulated for the whole day.
    pub policy_changes: u64,
}

/// A figure that was recorded beside what the recorded policy gives when it is simulated.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Held {
    /// Which figure.
    pub goal: Goal,
    /// As recorded.
    pub recorded: f64,
    /// Mean of the simulated days.
    pub simulated: f64,
    /// Where one simulated day lies with 95 %.
    pub day95: [f64; 2],
    /// Whether the record lies there.
    pub inside: bool,
}

/// What tells demands apart: queue, class, units, and skills beside the queue's.
type Kind = (QueueName, ClassName, u16, Vec<(SkillName, Level)>);

/// See the module.
#[derive(Clone, Debug)]
pub struct Day {
    recorded: Recorded,
    policy: WholePolicy,
    fitted: Calibration,
    kinds: BTreeMap<Kind, Vec<ContactRecord>>,
    /// Entries are counted from here: the hour in which the first thing happened.
    origin: Timestamp,
    length_ms: u64,
    within: Span,
}

impl Day {
    /// A tenant's record, with the acceptable wait that service levels are to have. O(n log n).
    ///
    /// # Errors
    /// [`DayError`].
    pub fn new(mut recorded: Recorded, within: Span) -> Result<Self, DayError> {
        let policy = recorded.policy.take().ok_or(DayError::NoPolicy)?;
        let mut kinds: BTreeMap<Kind, Vec<ContactRecord>> = BTreeMap::new();
        for contact in recorded.contacts.iter().filter(|contact| asked(contact)) {
            let weight = recorded.weights.get(&contact.account).copied().unwrap_or(1);
            let skills = recorded.skills.get(&contact.contact).cloned().unwrap_or_default();
            kinds.entry((contact.queue, contact.class, weight, skills)).or_default().push(*contact);
        }
        let first_asked = kinds.values().flatten().filter_map(|contact| contact.requested_at).min().ok_or(DayError::Nobody)?;
        let first_ready = recorded.signed_in.iter().filter_map(|seat| seat.ready.first()).map(|(from, _)| *from).min();
        let first = first_ready.ok_or(DayError::NoAgents)?.min(first_asked);
        let origin = Timestamp(first.0 / HOUR_MS * HOUR_MS);
        let last = recorded.span.map_or(first, |(_, last)| last);
        let length_ms = last.0.saturating_sub(origin.0).max(1_000);
        if length_ms as f64 > SPAN_MAX_S * 1_000.0 {
            return Err(DayError::Long(length_ms as f64 / 86_400_000.0));
        }
        let (mut tally, mut read) = (Fitting::new(INTERVAL_S), ReadReport::default());
        from_records(&recorded.contacts, "the log", &Zone::default(), &mut read, &mut tally)?;
        let fitted = calibrate(tally, INTERVAL_S, read, &Streams::seeded(1))?;
        if !fitted.classes.iter().any(|class| class.handle.is_some()) {
            return Err(DayError::NoHandleTimes);
        }
        Ok(Self { recorded, policy, fitted, kinds, origin, length_ms, within })
    }

    /// The policy by which the record came about.
    pub fn policy(&self) -> &WholePolicy {
        &self.policy
    }

    /// See [`Facts`].
    pub fn facts(&self) -> Facts {
        let Recorded { signed_in, contacts, .. } = &self.recorded;
        let patience = self.fitted.patience.as_ref();
        let mut seats: Vec<_> = signed_in.iter().map(|seat| seat.seat).collect();
        seats.sort_unstable();
        seats.dedup();
        Facts {
            observed: Observed {
                arrivals: self.kinds.values().map(|contacts| contacts.len() as u64).sum(),
                agents: seats.len() as u64,
                ready_spells: signed_in.iter().map(|seat| seat.ready.len() as u64).sum(),
                acceptances: self.recorded.accepted_after_ms.len() as u64,
                wrap_ups: self.recorded.wrapped_up_ms.len() as u64,
            },
            imputed: Imputed {
                patience_of_answered: patience.map_or(0, |patience| patience.answered),
                hang_ups: patience.map_or(0, |patience| patience.hang_ups),
                handle_times: self.fitted.classes.iter().filter_map(|class| class.handle.as_ref()).map(|h| h.mean_s.n).sum(),
            },
            left_out: LeftOut {
                open: self.recorded.open,
                refused: contacts.iter().filter(|contact| matches!(contact.exit, Exit::Refused(_))).count() as u64,
                offers_refused: self.recorded.offers_refused,
                transfers: self.recorded.transfers,
                preferred: self.recorded.preferred,
                policy_changes: self.recorded.policy_changes,
            },
        }
    }

    /// When peak plans were on. A plan that this policy does not have stays off.
    fn peak_periods(&self, policy: &WholePolicy) -> Vec<PeakPeriod> {
        let period = |(name, from, until): &(ReasonName, Timestamp, Timestamp)| {
            let plan = policy.peak_plans.iter().find(|plan| ReasonName::of(&plan.name) == *name)?;
            let [from, until] = [from, until].map(|at| at.0.saturating_sub(self.origin.0).min(self.length_ms));
            (from < until).then(|| PeakPeriod::new(&plan.name, span_ms(from), span_ms(until - from)))
        };
        self.recorded.peak_periods.iter().filter_map(period).collect()
    }

    /// A `[plan]` that only gives the day its date, by which opening hours apply.
    fn dated(&self) -> Option<Plan> {
        let epoch: Moment = "1970-01-01T00:00Z".parse().ok()?;
        serde_json::from_value(json!({ "begins": epoch.later((self.origin.0 / 1_000) as i64)? })).ok()
    }

    /// The day as a scenario for this policy; `policy_text` is named by whoever has one. A policy that lacks a queue or class
    /// of the record is refused when the scenario is set up.
    pub fn scenario(&self, policy: &WholePolicy) -> Scenario {
        let slow_down = self.fitted.slow_down.as_ref();
        let channel = slow_down.map(|curve| Channel::new(CHANNEL, curve.levels.iter().map(|level| level.slower.value).collect()));
        Scenario {
            name: "the recorded day".to_owned(),
            about: "arrivals and readiness as recorded; patience and handle times fitted".to_owned(),
            policy: None,
            policy_text: Some(String::new()),
            length: span_ms(self.length_ms),
            start: ClockTime::from_seconds((self.origin.0 / 1_000 % 86_400) as u32).unwrap_or_default(),
            warm_up: Span::ZERO,
            cool_down: Span::ZERO,
            at_end: AtEnd::Finish,
            grid: span_ms(u64::from(INTERVAL_S) * 1_000),
            within: self.within,
            replications: 100,
            seed: 1,
            demand: self.kinds.iter().enumerate().map(|(i, (kind, contacts))| self.demand(i, kind, contacts)).collect(),
            group: self.groups(policy),
            ai: Vec::new(),
            channel: channel.into_iter().collect(),
            peak_periods: self.peak_periods(policy),
            campaigns: Vec::new(),
            pauses: None,
            plan: self.dated().filter(|_| !policy.hours.is_empty()),
            fairness: None,
        }
    }

    fn demand(&self, place: usize, kind: &Kind, contacts: &[ContactRecord]) -> Demand {
        let (queue, class, weight, skills) = kind;
        let known = |name: Option<&String>, symbol: u64| name.cloned().unwrap_or_else(|| format!("{symbol:x}"));
        let queue_name = known(self.policy.queues.iter().map(|q| &q.name).find(|name| QueueName::of(name) == *queue), queue.0);
        let class_name = known(self.policy.classes.iter().map(|c| &c.name).find(|name| ClassName::of(name) == *class), class.0);
        let own: Option<&FittedClass> = self.fitted.classes.iter().find(|fitted| fitted.name == queue_by_number(*queue));
        let any = self.fitted.classes.iter().find_map(|class| class.handle.as_ref());
        let handle = own.and_then(|own| own.handle.as_ref()).or(any);
        let patience = own.and_then(|own| own.patience.as_ref()).or(self.fitted.patience.as_ref());
        let mut moments: Vec<u64> =
            contacts.iter().filter_map(|contact| contact.requested_at).map(|at| at.0 - self.origin.0).collect();
        moments.sort_unstable();
        let like = |of: fn(&Kind, &Kind) -> bool| self.kinds.keys().filter(|other| of(other, kind)).count();
        let name = if like(|a, b| a.0 == b.0) == 1 {
            queue_name.clone()
        } else if like(|a, b| (a.0, a.1) == (b.0, b.1)) == 1 {
            format!("{queue_name} {class_name}")
        } else {
            format!("{queue_name} {class_name} {}", place + 1)
        };
        let skill = |(skill, level): &(SkillName, Level)| Some((self.skill_name(*skill)?, level.0));
        Demand {
            name,
            queue: Some(queue_name),
            class: (!class.is_none()).then_some(class_name),
            needs: skills.iter().filter_map(skill).collect(),
            weight: *weight,
            channel: self.fitted.slow_down.is_some().then(|| CHANNEL.to_owned()),
            within: None,
            deadline: None,
            arrivals: Some(Arrivals { recorded: Some(moments.into_iter().map(span_ms).collect()), ..Arrivals::default() }),
            patience: patience.and_then(patience_of),
            patience_profile: None,
            handle: handle.map_or(Spread::Constant { value: Span::ZERO }, handle_of),
            handle_profile: self.by_hour(),
            wrap_up: self.wrap_up(contacts),
            redial: None,
            repeat: None,
            transfer: None,
            callback: None,
            turns: None,
            reply_after: None,
            email: false,
        }
    }

    fn skill_name(&self, skill: SkillName) -> Option<String> {
        self.policy.skills.iter().find(|name| SkillName::of(name) == skill).cloned()
    }

    /// Handle times by the hour, from the day's first hour on.
    fn by_hour(&self) -> Option<Profile> {
        let factors = self.fitted.handle_by_hour.as_ref()?;
        let first = self.origin.0 / HOUR_MS;
        let hours = self.length_ms.div_ceil(HOUR_MS);
        let factors = (first..first + hours).map(|hour| factors[(hour % 24) as usize]).collect();
        Some(Profile { grid: span_ms(HOUR_MS), factors })
    }

    /// Wrap-ups after these contacts, or after all where these had none.
    fn wrap_up(&self, contacts: &[ContactRecord]) -> Option<Spread> {
        let mut ids: Vec<ContactId> = contacts.iter().map(|contact| contact.contact).collect();
        ids.sort_unstable();
        let all = &self.recorded.wrapped_up_ms;
        let own: Vec<u64> = all.iter().filter(|(id, _)| ids.binary_search(id).is_ok()).map(|(_, ms)| *ms).collect();
        observed(if own.is_empty() { all.iter().map(|(_, ms)| *ms).collect() } else { own })
    }

    /// Agents of one profile are a group, each spell between sign-in and sign-out a shift.
    fn groups(&self, policy: &WholePolicy) -> Vec<Group> {
        let mut shifts: BTreeMap<(BTreeMap<String, u8>, u16, i64), Vec<Shift>> = BTreeMap::new();
        for seat in &self.recorded.signed_in {
            let Some(AgentProfile { skills, units, cost_ms, .. }) = self.recorded.agents.get(&seat.seat) else { continue };
            // A skill that the policy does not know is asked for by nobody.
            let skills = skills.iter().filter(|skill| policy.skills.contains(&skill.skill));
            let skills = skills.map(|skill| (skill.skill.clone(), skill.level.0)).collect();
            shifts.entry((skills, *units, *cost_ms)).or_default().extend(self.shift(seat));
        }
        let accept = observed(self.recorded.accepted_after_ms.clone());
        let mut groups: Vec<Group> = shifts
            .into_iter()
            .filter(|(_, shift)| !shift.is_empty())
            .enumerate()
            .map(|(place, ((skills, units, cost_ms), shift))| Group {
                accept: accept.clone(),
                cost: span_ms(u64::try_from(cost_ms).unwrap_or(0)),
                ..group(format!("profile {}", place + 1), skills, units, Staffing { shift, ..Staffing::default() })
            })
            .collect();
        // Where nobody on duty could serve a queue its customers waited for nobody, and they do here: a group of none can do
        // everything.
        let everything = policy.skills.iter().map(|skill| (skill.clone(), Level::MAX.0)).collect();
        let units = self.kinds.keys().map(|(_, _, weight, _)| *weight).max().unwrap_or(1);
        groups.push(group("nobody".to_owned(), everything, units, Staffing { agents: Some(0), ..Staffing::default() }));
        groups
    }

    fn shift(&self, seat: &SignedIn) -> Option<Shift> {
        let ready: Vec<(u64, u64)> = seat
            .ready
            .iter()
            .map(|(from, until)| (from.0.saturating_sub(self.origin.0), until.0.saturating_sub(self.origin.0)))
            .filter(|(from, until)| until > from)
            .collect();
        let (from, until) = (ready.first()?.0, ready.last()?.1);
        let pause = |pair: &[(u64, u64)]| Pause {
            after: span_ms(pair[0].1 - from),
            lasts: span_ms(pair[1].0 - pair[0].1),
            stagger: Span::ZERO,
        };
        Some(Shift {
            from: span_ms(from),
            lasts: span_ms(until - from),
            agents: 1,
            hand_over: Span::ZERO,
            pauses: ready.windows(2).filter(|pair| pair[1].0 > pair[0].1).map(pause).collect(),
        })
    }

    /// The record as if it were a replication of its own, so that its figures are counted as the simulated ones are.
    fn as_replication(&self) -> Replication {
        let demand = |contacts: &Vec<ContactRecord>| {
            let mut tally = Tally::new(self.within.whole_ms());
            contacts.iter().for_each(|contact| tally.record(&passage(contact, self.origin)));
            DemandOutcome { counts: *tally.counts(), ..DemandOutcome::default() }
        };
        let ready = |seat: &SignedIn| seat.ready.iter().map(|(from, until)| until.0 - from.0).sum::<u64>();
        let staffed_ms = self.recorded.signed_in.iter().map(ready).sum();
        Replication {
            number: 0,
            digest: String::new(),
            counted_ms: self.length_ms,
            events: 0,
            demands: self.kinds.values().map(demand).collect(),
            groups: vec![GroupOutcome { staffed_ms, ..GroupOutcome::default() }],
            series: Vec::new(),
            by_demand: Vec::new(),
            fairness: Vec::new(),
            waits: Vec::new(),
            campaigns: Vec::new(),
        }
    }

    /// The recorded figures beside those of the recorded policy, simulated.
    pub fn envelope(&self, simulated: &Figures) -> Vec<Held> {
        let (row, prices) = ([self.as_replication()], Prices::equal(1));
        let held = |goal: Goal| {
            let recorded = Judged::new(goal, &row, &prices)?.estimate;
            let figure = simulated.of(goal);
            let mean = figure.mean?;
            // One day varies by the root of n + 1 more than the mean of n of them is uncertain.
            let half = figure.half_width()? * libm::sqrt(figure.n as f64 + 1.0);
            let most = if goal == Goal::MeanWait { f64::INFINITY } else { 1.0 };
            let day95 = [mean - half, mean + half].map(|end| end.clamp(0.0, most));
            let inside = day95[0] <= recorded && recorded <= day95[1];
            Some(Held { goal, recorded, simulated: mean, day95, inside })
        };
        // Cost is left out: busy agents who have signed out are paid here and unseen there.
        Goal::ALL.into_iter().filter(|goal| *goal != Goal::Cost).filter_map(held).collect()
    }
}

fn asked(contact: &ContactRecord) -> bool {
    contact.requested_at.is_some() && !matches!(contact.exit, Exit::Refused(_) | Exit::Cancelled(_))
}

fn group(name: String, skills: BTreeMap<String, u8>, units: u16, staffing: Staffing) -> Group {
    Group {
        name,
        skills,
        units,
        cost: Span::ZERO,
        staffing,
        shrinkage: Vec::new(),
        accept: None,
        hidden_idle: None,
        steps_away: None,
        handle_factor: BTreeMap::new(),
        handle_cv: 0.0,
        handle_factors: Vec::new(),
        learning: None,
    }
}

/// Observed spans as they were, in [`POINTS`] points at most; `None` where all were nothing.
fn observed(mut ms: Vec<u64>) -> Option<Spread> {
    ms.sort_unstable();
    if ms.last().is_none_or(|longest| *longest == 0) {
        return None;
    }
    let points = ms.len().min(POINTS);
    let point = |i: usize| span_ms(ms[(2 * i + 1) * ms.len() / (2 * points)]);
    Some(Spread::Empirical { values: (0..points).map(point).collect() })
}

fn span_ms(ms: u64) -> Span {
    Span::from_seconds(ms as f64 / 1_000.0).unwrap_or_default()
}
