//! [`Today`]: the published schedule, and a copy of it with the volumes and the need that are now expected.

use super::reforecast::Evidence;
use crate::centre::{ActivePolicy, PersonId, Recorded, Volume};
use crate::context::Context;
use crate::error::{Error, Result, Text, text};
use crate::forecast::Demand;
use crate::schedule::{self, Evaluation, Leave, Schedule, Scope, Shift};
use crate::time::{self, Day, MINUTE_MS};
use jiff::tz::TimeZone;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use tidegate_model::policy::{Queue, Step};
use tidegate_sim::erlang::{self, Formula, Patience, ServiceLevelKind, Target};
use tidegate_sim::forecast::{Counted, Level};
use utoipa::ToSchema;

/// Nothing is proposed for sooner than this, because agents must hear of it first.
pub(super) const NOTICE_MS: i64 = 15 * MINUTE_MS;
/// An agent who is signed out counts as missing after this much of their time on the queues.
const LATE_MS: i64 = 10 * MINUTE_MS;

/// A queue this far below its target in an interval needs more people, whatever the head counts say.
const FAR_BELOW: f64 = 0.1;

/// How one queue fares in the simulated rest of the day.
pub(super) struct Strain {
    pub(super) name: String,
    pub(super) misses_target: bool,
    /// The contacts that are answered late or not at all.
    pub(super) late: f64,
    /// The intervals that miss the target by far, with their start and service level.
    pub(super) weak: Vec<(i64, f64)>,
}

/// What the caller knows better than the history.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = WorkforceAssumptions)]
pub(super) struct Assumptions {
    /// The volume to expect from now on, in percent of the forecast: 10 to 1,000. Default: the re-forecast.
    pub(super) percent: Option<u32>,
    /// Leaves out the present shifts of agents who have not signed in.
    pub(super) without_missing: bool,
}

impl Assumptions {
    /// `error` names the field.
    pub(super) fn checked(self, error: impl FnOnce(Text) -> Error) -> Result<Self> {
        if self.percent.is_some_and(|percent| !(10..=1_000).contains(&percent)) {
            return Err(error(text!("Enter a percentage from 10 to 1,000.", "请输入 10 到 1,000 之间的百分比。")));
        }
        Ok(self)
    }
}

/// Today's part of the published schedule.
pub(super) struct Published {
    pub(super) schedule: Schedule,
    pub(super) policy: ActivePolicy,
    pub(super) zone: TimeZone,
    pub(super) day: Day,
    pub(super) now_ms: i64,
    /// The next local midnight.
    pub(super) end_ms: i64,
}

impl Published {
    pub(super) fn load(cx: &Context) -> Result<Option<Self>> {
        let weeks = schedule::published_between(cx, cx.now_ms, cx.now_ms + 1)?;
        let Some(schedule) = weeks.into_iter().find(|week| (week.start_ms()..week.end_ms()).contains(&cx.now_ms)) else {
            return Ok(None);
        };
        let zone = time::zone("", &schedule.zone)?;
        let day = Day::of(cx.now_ms, &zone);
        Ok(Some(Self {
            policy: cx.centre()?.policy()?,
            end_ms: day.plus(1).start_ms(&zone),
            now_ms: cx.now_ms,
            schedule,
            zone,
            day,
        }))
    }

    pub(super) fn require(cx: &Context) -> Result<Self> {
        Self::load(cx)?.ok_or_else(|| Error::refused(text!("No schedule is published for today.", "今天没有已发布的班表。")))
    }

    /// The queue that has this name, or had it.
    pub(super) fn queue(&self, name: &str) -> Option<&Queue> {
        let queues = || self.policy.policy.queues.iter();
        queues().find(|queue| queue.name == name).or_else(|| queues().find(|queue| queue.replaces.iter().any(|old| old == name)))
    }

    fn queue_name(&self, name: &str) -> String {
        self.queue(name).map_or(name, |queue| queue.name.as_str()).to_owned()
    }

    /// The present name of each queue of the forecast, in its order.
    pub(super) fn queue_names(&self) -> impl Iterator<Item = String> {
        self.schedule.routes.iter().map(|route| self.queue_name(&route.queue))
    }

    /// A time on the plan's clock, such as `14:30`.
    pub(super) fn clock(&self, at_ms: i64) -> String {
        time::local(at_ms, &self.zone).strftime("%H:%M").to_string()
    }

    pub(super) fn interval_ms(&self) -> i64 {
        i64::from(self.schedule.demand.interval_s) * 1_000
    }

    /// The index of the forecast's interval that holds an instant of the week.
    pub(super) fn interval(&self, at_ms: i64) -> usize {
        ((at_ms - self.schedule.demand.start_ms).max(0) / self.interval_ms()) as usize
    }

    pub(super) fn start_ms(&self, interval: usize) -> i64 {
        self.schedule.demand.start_ms + interval as i64 * self.interval_ms()
    }

    /// Today's intervals.
    pub(super) fn intervals(&self) -> Range<usize> {
        self.interval(self.day.start_ms(&self.zone))..self.interval(self.end_ms - 1) + 1
    }

    /// The present interval and today's later ones.
    pub(super) fn remaining(&self) -> Range<usize> {
        self.interval(self.now_ms)..self.intervals().end
    }

    /// The multiplier on the forecast of a remaining interval. The present one includes the contacts that have come.
    fn reforecast(&self, interval: usize, evidence: &Evidence, level: &Level, actual: &Recorded<Volume>) -> f64 {
        let end_ms = self.start_ms(interval + 1);
        let ahead = level.ahead((self.start_ms(interval).max(self.now_ms).midpoint(end_ms) - self.now_ms) as f64 / 1e3).mean;
        let so_far = evidence.intervals.get(interval - self.intervals().start).filter(|so_far| so_far.expected > 0.0);
        so_far.map_or(ahead, |so_far| {
            let known = self.known_share(interval, actual);
            known * so_far.came / so_far.expected + (1.0 - known) * ahead
        })
    }

    /// The part of an interval that the history knows.
    fn known_share(&self, interval: usize, actual: &Recorded<Volume>) -> f64 {
        let known_ms = actual.until_ms.min(self.start_ms(interval + 1)) - actual.from_ms.max(self.start_ms(interval));
        known_ms.max(0) as f64 / self.interval_ms() as f64
    }

    /// Whether the policy has this peak plan, and the schedule has people for the queues that it diverts to. AI agents are not people.
    pub(super) fn can_simulate(&self, name: &str) -> bool {
        let is_served = |to: &String| {
            let mut steps = self.queue(to).into_iter().flat_map(|queue| &queue.steps);
            steps.any(|step| self.schedule.people.iter().any(|member| admits(step, &member.skills)))
        };
        let plan = self.policy.policy.peak_plans.iter().find(|plan| plan.name == name);
        !self.schedule.is_policy_outdated && plan.is_some_and(|plan| plan.rules.iter().flat_map(|rule| &rule.to).all(is_served))
    }

    /// Each queue of the forecast, against its own target.
    pub(super) fn strains(&self, evaluation: &Evaluation) -> impl Iterator<Item = Strain> {
        self.queue_names().zip(&self.schedule.routes).zip(&evaluation.queues).map(|((name, route), own)| {
            let (level, target) = (own.service.service_level.unwrap_or(1.0), route.service_level);
            // While the day meets its target, a somewhat weak interval is part of the plan.
            let floor = if level < target { target - FAR_BELOW } else { target / 2.0 };
            let levels = evaluation.intervals.iter().zip(&own.levels).filter_map(|(all, level)| Some((all.start_ms, (*level)?)));
            let weak = levels.filter(|(_, level)| *level < floor).collect();
            Strain { name, misses_target: level < target, late: own.service.offered * (1.0 - level), weak }
        })
    }

    /// The peak plans that are on, each with its end.
    pub(super) fn peak_plans(&self) -> impl Iterator<Item = (&String, &i64)> {
        self.policy.peak_plans_until_ms.iter().filter(|(_, until_ms)| **until_ms > self.now_ms)
    }

    /// The rest of the day, with the peak plans that are on.
    pub(super) fn scope(&self) -> Scope {
        let on = self.peak_plans().filter(|(name, _)| self.can_simulate(name));
        let peak_plans = on.map(|(name, until_ms)| (name.clone(), self.now_ms, self.end_ms.min(*until_ms))).collect();
        Scope { peak_plans, ..Scope::new(self.now_ms, self.end_ms) }
    }
}

/// The day as it now looks.
pub(super) struct Today {
    pub(super) published: Published,
    /// The schedule with the new forecast and need in the remaining intervals, and without those who are assumed absent.
    pub(super) expected: Schedule,
    /// Under the queues' present names.
    pub(super) actual: Recorded<Volume>,
    pub(super) queues: BTreeMap<String, (Evidence, Level)>,
    /// Agents who should be on the queues but are signed out, with the end of their shift.
    pub(super) missing: BTreeMap<PersonId, i64>,
}

impl Today {
    pub(super) fn new(cx: &Context, published: Published, assumptions: Assumptions) -> Result<Self> {
        let (centre, demand) = (cx.centre()?, &published.schedule.demand);
        let from_ms = published.start_ms(published.intervals().start);
        let mut actual = centre.volumes(from_ms, cx.now_ms.max(from_ms + 1), demand.interval_s, &published.zone)?;
        actual.rows.iter_mut().for_each(|row| row.queue = published.queue_name(&row.queue));
        let queues = updates(&published, &actual);

        let mut expected = published.schedule.clone();
        for (queue, name) in expected.demand.queues.iter_mut().zip(published.queue_names()) {
            let (evidence, level) = &queues[&name];
            let remaining = published.remaining();
            let intervals = queue.offered.iter_mut().zip(&mut queue.aht_s).enumerate().take(remaining.end).skip(remaining.start);
            for (interval, (offered, aht_s)) in intervals {
                let reforecast = || published.reforecast(interval, evidence, level, &actual);
                *offered *= assumptions.percent.map_or_else(reforecast, |percent| f64::from(percent) / 100.0);
                *aht_s *= evidence.handle_time();
            }
            let next = level.ahead(0.0);
            queue.day_cv = if next.mean > 0.0 { (next.variance.sqrt() / next.mean).min(0.5) } else { 0.0 };
        }
        for interval in published.remaining() {
            let (before, after) = (need(&published.schedule, interval), need(&expected, interval));
            if let Some(required) = expected.required.get_mut(interval).filter(|_| before > 0.0) {
                *required *= after / before;
            }
        }

        let missing = missing(cx, &published.schedule)?;
        for (person, until_ms) in missing.iter().filter(|_| assumptions.without_missing) {
            let from_ms = published.start_ms(published.remaining().start);
            expected.leave.push(Leave { person: person.clone(), from_ms, until_ms: *until_ms, request: String::new() });
        }
        Ok(Self { published, expected, actual, queues, missing })
    }
}

pub(super) fn admits(step: &Step, skills: &BTreeMap<String, u8>) -> bool {
    step.admits(|skill, level| skills.get(skill).is_some_and(|own| *own >= level.0))
}

/// The contacts that a forecast expects in an interval, in all queues.
pub(super) fn offered(demand: &Demand, interval: usize) -> f64 {
    demand.queues.iter().filter_map(|queue| queue.offered.get(interval)).sum()
}

/// Each forecast queue's evidence from the time that the history knows, and its level.
fn updates(published: &Published, actual: &Recorded<Volume>) -> BTreeMap<String, (Evidence, Level)> {
    let first = published.intervals().start;
    let so_far = first..published.remaining().start + 1;
    let mut queues: BTreeMap<String, (Evidence, [f64; 2])> = BTreeMap::new();
    let mut handle_times: BTreeMap<(String, usize), Vec<(&str, f64)>> = BTreeMap::new();
    for (queue, name) in published.schedule.demand.queues.iter().zip(published.queue_names()) {
        let (evidence, variation) = queues.entry(name.clone()).or_default();
        *variation = [variation[0].max(queue.day_cv), variation[1].max(queue.interval_cv)];
        evidence.intervals.resize(so_far.len(), Counted::default());
        for interval in so_far.clone() {
            let (Some(offered), Some(aht_s)) = (queue.offered.get(interval), queue.aht_s.get(interval)) else { continue };
            let known = published.known_share(interval, actual);
            evidence.intervals[interval - first].expected += offered * known;
            if known > 0.0 {
                handle_times.entry((name.clone(), interval)).or_default().push((&queue.channel, *aht_s));
            }
        }
    }
    for row in &actual.rows {
        let interval = published.interval(row.start_ms);
        let Some(by_channel) = handle_times.get(&(row.queue.clone(), interval)) else { continue };
        let (_, aht_s) = by_channel.iter().find(|(channel, _)| *channel == row.channel).unwrap_or(&by_channel[0]);
        let evidence = &mut queues.entry(row.queue.clone()).or_default().0;
        evidence.intervals[interval - first].came += row.offered as f64;
        evidence.handled += row.handled as f64;
        evidence.handle_s += row.handle_s;
        evidence.expected_handle_s += row.handled as f64 * aht_s;
    }
    let period_s = f64::from(published.schedule.demand.interval_s);
    // All queues together can show an unusual day before any one of them does.
    let mut all = Evidence::default();
    queues.values().for_each(|(evidence, _)| all.add(evidence));
    let together = Level::of_forecast(0.0, 0.0, &all.intervals, period_s);
    let least_cv = if together.is_unusual() { (together.now() - 1.0).abs() } else { 0.0 };
    let level = |evidence: &Evidence, [day_cv, interval_cv]: [f64; 2]| {
        Level::of_forecast(day_cv.max(least_cv), interval_cv, &evidence.intervals, period_s)
    };
    queues.into_iter().map(|(name, (evidence, variation))| (name, (evidence.clone(), level(&evidence, variation)))).collect()
}

/// The agents that an interval would need as one pool, by Erlang's formula. Only the ratio of two such numbers is used, so that the
/// solver's requirement keeps what it knows of skills and concurrency.
fn need(schedule: &Schedule, interval: usize) -> f64 {
    let (demand, targets) = (&schedule.demand, &schedule.targets);
    let work_s: f64 =
        demand.queues.iter().filter_map(|queue| Some(queue.offered.get(interval)? * queue.aht_s.get(interval)?)).sum();
    let (contacts, interval_s) = (offered(demand, interval), f64::from(demand.interval_s));
    let patience = targets.patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
    let kind = ServiceLevelKind::ServedWithinOfOffered;
    let target = Target::ServiceLevel { kind, share: targets.service_level, within: targets.within_s };
    let need = erlang::Demand::new(contacts / interval_s, work_s / contacts)
        .and_then(|demand| erlang::agents_for(Formula::Queue(patience), demand, &[target]));
    // Without contacts, or beyond the formula's range, the load stands in.
    need.map_or(work_s / interval_s, |need| need.fractional)
}

/// Those on shift who are signed out and have missed some time on the queues. Signing out for a break is not missing.
fn missing(cx: &Context, schedule: &Schedule) -> Result<BTreeMap<PersonId, i64>> {
    let (centre, now_ms) = (cx.centre()?, cx.now_ms);
    let signed_in: BTreeSet<PersonId> = centre.live_states()?.into_iter().map(|state| state.person).collect();
    let mut out = schedule.worked();
    out.retain(|shift| shift.overlaps(now_ms, now_ms + 1) && !signed_in.contains(&shift.person));
    let is_due = |(from_ms, until_ms): &(i64, i64)| (from_ms + LATE_MS..*until_ms).contains(&now_ms);
    let (mut missing, unclear): (Vec<Shift>, Vec<Shift>) = out.into_iter().partition(|shift| shift.on_queue().iter().any(is_due));
    // In and just after a break, only the history tells who was there before it.
    if let Some(from_ms) = unclear.iter().map(|shift| shift.start_ms).min().filter(|from_ms| from_ms + LATE_MS <= now_ms) {
        let history = centre.state_periods(from_ms, now_ms)?;
        missing.extend(unclear.into_iter().filter(|shift| {
            let own = history.rows.iter().filter(|period| period.person == shift.person);
            let seen_ms = own.map(|period| period.until_ms).fold(history.from_ms, i64::max);
            let missed = shift.on_queue().into_iter().map(|(from, until)| (until.min(history.until_ms) - from.max(seen_ms)).max(0));
            missed.sum::<i64>() >= LATE_MS
        }));
    }
    Ok(missing.into_iter().map(|shift| (shift.person, shift.end_ms)).collect())
}
