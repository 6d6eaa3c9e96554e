//! A week as the planner's input: the scenario, the people with their rules, and shifts as its assignments.
//!
//! Solving, simulating, checking rules and the equal commands' files all start from one [`Model`], so that they cannot disagree.

use super::clock::{DAY_MIN, TimeOfDay};
use super::settings::{ShiftType, Terms};
use super::types::{ActivityKind, Losses, Member, Schedule, Shift, WEEK_DAYS};
use super::work;
use crate::centre::PersonId;
use crate::error::{Error, Result, text};
use crate::time::{Day, HOUR_MS, MINUTE_MS, local};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_plan::roster::{Availability, Contract};
use tidegate_plan::solve::Options;
use tidegate_plan::{Assignment, OffQueue, Pattern, Rostering, Turn};
use tidegate_sim::scenario::{AtEnd, BreakRule, Demand, Group, Moment, PeakPeriod, People, Plan, SPAN_MAX_S, Scenario, ShiftRule};
use tidegate_sim::scenario::{Shrinkage, ShrinkageCode, Span, Spread, Staffing, Target, may_get};

/// Leave for this much of a day makes it a day of leave.
const LEAVE_DAY_MS: i64 = 12 * HOUR_MS;

/// The part of a week to simulate.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// It is widened to whole intervals, and cut to the week.
    pub from_ms: i64,
    pub until_ms: i64,
    /// Peak plans that are on: name, start and end.
    pub peak_plans: Vec<(String, i64, i64)>,
}

impl Scope {
    pub(crate) fn new(from_ms: i64, until_ms: i64) -> Self {
        Self { from_ms, until_ms, ..Self::default() }
    }

    pub(crate) fn week(schedule: &Schedule) -> Self {
        Self::new(schedule.start_ms(), schedule.end_ms())
    }
}

/// See the module.
pub(super) struct Model<'a> {
    pub schedule: &'a Schedule,
    pub scenario: Scenario,
    pub origin_ms: i64,
    /// Each person's unique name and group.
    people: BTreeMap<&'a PersonId, (String, usize)>,
}

impl<'a> Model<'a> {
    pub(super) fn week(schedule: &'a Schedule) -> Result<Self> {
        Self::new(schedule, &Scope::week(schedule))
    }

    pub(super) fn new(schedule: &'a Schedule, scope: &Scope) -> Result<Self> {
        let (step_ms, count) = (schedule.interval_ms(), schedule.intervals());
        let place = |at_ms: i64| (at_ms.saturating_sub(schedule.start_ms()) / step_ms).clamp(0, count as i64) as usize;
        let range = place(scope.from_ms)..place(scope.until_ms.saturating_add(step_ms - 1));
        if range.is_empty() {
            return Err(Error::refused(text!("This time is outside the scheduled week.", "该时间不在班表所在的一周内。")));
        }
        let (origin_ms, length_ms) = (schedule.start_ms() + range.start as i64 * step_ms, range.len() as i64 * step_ms);
        let begins = local(origin_ms, &schedule.time_zone()).strftime("%Y-%m-%dT%H:%M%:z").to_string();
        let begins: Moment = begins.parse().map_err(Error::internal)?;

        let mut taken = BTreeSet::new();
        let demand = schedule.demand.queues.iter().zip(&schedule.routes).map(|(queue, route)| {
            let name = unique(&queue.name, &route.queue, NAME_BYTES_MAX, &mut taken);
            work::demand(schedule, name, queue, route, range.clone())
        });
        let demand: Vec<Demand> = demand.collect();
        let (group, people) = groups(schedule);
        let mut plan = plan(schedule, &demand, begins, range.len() == count);
        // Absences are drawn by name, so somebody without shifts must keep their place.
        for (name, place) in schedule.people.iter().map(|member| &people[&member.id]) {
            plan.people.names.entry(group[*place].name.clone()).or_default().push(name.clone());
        }
        let period = |(name, from_ms, until_ms): &(String, i64, i64)| {
            let [from, until] = [from_ms, until_ms].map(|at_ms| at_ms.saturating_sub(origin_ms).clamp(0, length_ms));
            (from < until).then(|| PeakPeriod::new(name, span_ms(from), span_ms(until - from)))
        };
        let scenario = Scenario {
            name: format!("week of {}", schedule.week),
            about: String::new(),
            policy: None,
            policy_text: Some(schedule.policy.clone()),
            length: span_ms(length_ms),
            start: begins.clock(),
            warm_up: Span::ZERO,
            cool_down: Span::ZERO,
            at_end: AtEnd::Finish,
            grid: span_ms(step_ms),
            within: span(schedule.targets.within_s),
            replications: 30,
            seed: 1,
            plan: Some(plan),
            demand,
            group,
            ai: Vec::new(),
            channel: work::channels(schedule),
            peak_periods: scope.peak_plans.iter().filter_map(period).collect(),
            campaigns: Vec::new(),
            pauses: schedule.pauses(),
            fairness: None,
        };
        Ok(Self { schedule, scenario, origin_ms, people })
    }

    /// Parses the policy, and drops the skills that it does not know.
    pub(super) fn policy(&mut self) -> Result<WholePolicy> {
        let policy = WholePolicy::parse("policy", &self.schedule.policy).map_err(Error::internal)?;
        for group in &mut self.scenario.group {
            group.skills.retain(|skill, _| policy.skills.contains(skill));
        }
        Ok(policy)
    }

    /// The skills of the people in these groups, as the schedule has them.
    pub(super) fn skills_in(&self, groups: &[usize]) -> BTreeSet<BTreeMap<String, u8>> {
        let theirs = self.schedule.people.iter().filter(|member| groups.contains(&self.people[&member.id].1));
        let unnamed = groups.iter().filter_map(|group| self.scenario.group.get(*group)).map(|group| &group.skills);
        theirs.map(|member| &member.skills).chain(unnamed).cloned().collect()
    }

    /// For each queue, whether anybody can serve it.
    pub(super) fn served(&self, policy: &WholePolicy) -> Vec<bool> {
        let Scenario { demand, group, .. } = &self.scenario;
        demand.iter().map(|demand| group.iter().any(|group| may_get(group, demand, policy))).collect()
    }

    /// The policy to simulate with. The simulator refuses a queue that no group serves, so such a queue gets a group without agents.
    pub(super) fn for_simulation(&mut self) -> Result<WholePolicy> {
        let policy = self.policy()?;
        if self.served(&policy).contains(&false) {
            let skills = policy.skills.iter().map(|skill| (skill.clone(), 10)).collect();
            self.scenario.group.push(group("(nobody)".to_owned(), skills, 64, 0, Losses::default()));
        }
        Ok(policy)
    }

    pub(super) fn name(&self, person: &PersonId) -> Option<&str> {
        self.people.get(person).map(|(name, _)| name.as_str())
    }

    pub(super) fn ids_by_name(&self) -> BTreeMap<&str, &'a PersonId> {
        self.people.iter().map(|(id, (name, _))| (name.as_str(), *id)).collect()
    }

    pub(super) fn assignments(&self, shifts: &[Shift]) -> Vec<Assignment> {
        let assignment = |shift: &Shift| {
            let (person, group) = self.people.get(&shift.person)?.clone();
            let away = shift.activities.iter().map(|activity| OffQueue {
                after_min: ((activity.start_ms - shift.start_ms) / MINUTE_MS) as u64,
                lasts_min: ((activity.end_ms - activity.start_ms) / MINUTE_MS) as u64,
                // The planner pays for everything but the code `Break`.
                code: match activity.kind {
                    _ if !activity.is_paid => ShrinkageCode::Break,
                    ActivityKind::Training => ShrinkageCode::Training,
                    ActivityKind::Meeting => ShrinkageCode::Meeting,
                    ActivityKind::Leave => ShrinkageCode::Leave,
                    ActivityKind::Break | ActivityKind::Meal | ActivityKind::Other => ShrinkageCode::Other,
                },
            });
            Some(Assignment {
                person,
                group,
                kind: self.schedule.settings.shift_type(&shift.shift_type).map(|kind| kind.name.clone()),
                from_min: (shift.start_ms - self.origin_ms).div_euclid(MINUTE_MS),
                lasts_min: ((shift.end_ms - shift.start_ms) / MINUTE_MS) as u64,
                away: away.collect(),
            })
        };
        shifts.iter().filter_map(assignment).collect()
    }

    /// Everybody's contract and pattern, in the order of the week's people.
    pub(super) fn rules(&self) -> (Options, Rostering) {
        let (schedule, rules) = (self.schedule, &self.schedule.settings.rules);
        let everybody = Pattern {
            same_start_min: rules.same_start.then_some(0),
            days_off_together: rules.days_off_together,
            max_days: Some(rules.shifts_a_week),
            ..Pattern::default()
        };
        let mut rostering =
            Rostering { everybody, zone: Some(schedule.zone.clone()), counts_paid_breaks: true, ..Rostering::default() };
        let mut options = Options::default();
        options.max_occupancy = schedule.targets.max_occupancy.map(|cap| cap.clamp(0.05, 1.0));
        for member in &schedule.people {
            let (name, group) = &self.people[&member.id];
            let mut contract = Contract::new(name, &self.scenario.group[*group].name);
            contract.leave = leave_days(schedule, &member.id).into_iter().map(|day| number(day)..=number(day)).collect();
            if let Some(terms) = schedule.settings.terms(&member.id) {
                contract.min_hours = terms.min_hours.filter(|_| terms.is_scheduled && !member.is_gone);
                contract.max_hours = terms.max_hours;
                contract.availability = availability(terms);
                rostering.patterns.insert(name.clone(), pattern(terms, schedule.week, &rostering.everybody));
            }
            for (_, day) in schedule.given_away.iter().filter(|(person, _)| *person == member.id) {
                let own = rostering.patterns.entry(name.clone()).or_insert_with(|| rostering.everybody.clone());
                own.off.push(number(*day)..=number(*day));
            }
            options.people.push(contract);
        }
        (options, rostering)
    }
}

/// One group for each set of skills, capacity and cost, with each person's name and group.
fn groups(schedule: &Schedule) -> (Vec<Group>, BTreeMap<&PersonId, (String, usize)>) {
    let (mut kinds, mut groups) = (Vec::<&Member>::new(), Vec::new());
    let (mut group_names, mut names, mut people) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    // A scenario's costs are not negative, and only their differences count.
    let cheapest = schedule.people.iter().map(|member| member.cost_ms).fold(0, i64::min);
    for (i, member) in schedule.numbered.iter().chain(&schedule.people).enumerate() {
        let is_person = i >= schedule.numbered.len();
        let is_alike = |kind: &&Member| (&kind.skills, kind.units, kind.cost_ms) == (&member.skills, member.units, member.cost_ms);
        let place = kinds.iter().position(is_alike).unwrap_or_else(|| {
            let plain = format!("group {}", kinds.len() + 1);
            let name = unique(if is_person { "" } else { &member.name }, &plain, NAME_BYTES_MAX, &mut group_names);
            groups.push(group(name, member.skills.clone(), member.units, member.cost_ms.saturating_sub(cheapest), schedule.losses));
            kinds.push(member);
            kinds.len() - 1
        });
        if is_person {
            people.insert(&member.id, (unique(&member.name, &member.id.0, 256, &mut names), place));
        }
    }
    (groups, people)
}

fn group(name: String, skills: BTreeMap<String, u8>, units: u16, cost_ms: i64, losses: Losses) -> Group {
    let pause = Spread::Exponential { mean: span(losses.pause_mean_s) };
    let shrinkage = [
        Shrinkage { code: ShrinkageCode::Sickness, share: losses.absence, spell: None },
        Shrinkage { code: ShrinkageCode::Break, share: losses.pauses, spell: Some(pause) },
    ];
    Group {
        name,
        skills,
        units,
        cost: span_ms(cost_ms),
        staffing: Staffing { agents: Some(0), ..Staffing::default() },
        shrinkage: shrinkage.into_iter().filter(|shrinkage| shrinkage.share > 0.0).collect(),
        accept: None,
        hidden_idle: None,
        steps_away: None,
        handle_factor: BTreeMap::new(),
        handle_cv: 0.0,
        handle_factors: Vec::new(),
        learning: None,
    }
}

/// The targets of each day and, for a whole week, the shift types.
fn plan(schedule: &Schedule, demands: &[Demand], begins: Moment, is_whole_week: bool) -> Plan {
    let (targets, settings) = (&schedule.targets, &schedule.settings);
    let mut target = Vec::new();
    for (demand, route) in demands.iter().zip(&schedule.routes).take(if schedule.is_pooled { 1 } else { usize::MAX }) {
        let of = Target { demand: (!schedule.is_pooled).then(|| demand.name.clone()), ..Target::default() };
        target.push(Target { served_within: Some(route.service_level), ..of.clone() });
        if !route.can_wait {
            target.extend(targets.max_asa_s.map(|wait_s| Target { wait: Some(span(wait_s)), ..of.clone() }));
            target.extend(targets.max_abandonment.map(|share| Target { abandoned: Some(share), ..of }));
        }
    }
    let start = TimeOfDay(begins.clock().seconds() / 60);
    let rule = |kind: &ShiftType| ShiftRule {
        name: kind.name.clone(),
        group: Vec::new(),
        lasts: span_min(kind.length_min),
        earliest: span_min(start.until(kind.earliest)),
        latest: Some(span_min(start.until(kind.earliest) + kind.earliest.until(kind.latest))),
        every: Some(span_min(kind.every_min)),
        agents_max: kind.agents_max,
        pauses: (kind.breaks.iter())
            .map(|window| BreakRule {
                earliest: span_min(window.earliest_min),
                latest: Some(span_min(window.latest_min)),
                lasts: span_min(window.length_min),
                paid: window.is_paid,
            })
            .collect(),
    };
    let rest = span_min((settings.rules.rest_hours * 60.0).round() as u32);
    Plan {
        confidence: 0.95,
        target,
        interval: None,
        cost: BTreeMap::new(),
        most: BTreeMap::new(),
        ai: BTreeMap::new(),
        shift: settings.shift_types.iter().filter(|_| is_whole_week).map(rule).collect(),
        people: People { rest, shifts_a_week: (settings.rules.shifts_a_week < 7).then_some(6), names: BTreeMap::new() },
        cover: Default::default(),
        begins: Some(begins),
    }
}

fn availability(terms: &Terms) -> Vec<Availability> {
    let windows = terms.availability.iter().map(|window| {
        let (from, until) = (window.from.map_or(0, |from| from.0), window.until.map_or(0, |until| until.0));
        let hours = (from != until).then(|| (u64::from(from), u64::from(if until == 0 { DAY_MIN } else { until })));
        Availability::new(flags(&window.weekdays), hours)
    });
    windows.collect()
}

fn pattern(terms: &Terms, week: Day, everybody: &Pattern) -> Pattern {
    let rotation = terms.rotation.as_ref().filter(|rotation| rotation.from < week.plus(WEEK_DAYS));
    let turns = rotation.into_iter().flat_map(|rotation| &rotation.shift_types);
    Pattern {
        rotation: turns.map(|name| Turn { shifts: vec![name.clone()], weekdays: [true; 7] }).collect(),
        // Turns change on the weekday on which this schedule starts.
        rotation_start: rotation.map(|rotation| number(rotation.from.plus(-week.days_until(rotation.from).rem_euclid(WEEK_DAYS)))),
        preferred_days_off: flags(&terms.preferred_days_off),
        preferred_shifts: terms.preferred_shift_types.clone(),
        ..everybody.clone()
    }
}

/// A person's days of leave in the week and on the day after it, which a night shift reaches.
fn leave_days(schedule: &Schedule, person: &PersonId) -> BTreeSet<Day> {
    let mut days = BTreeSet::new();
    for leave in schedule.leave.iter().filter(|leave| leave.person == *person) {
        let zone = schedule.time_zone();
        let covered_ms = |day: &Day| leave.until_ms.min(day.plus(1).start_ms(&zone)) - leave.from_ms.max(day.start_ms(&zone));
        days.extend((0..=WEEK_DAYS).map(|day| schedule.week.plus(day)).filter(|day| covered_ms(day) >= LEAVE_DAY_MS));
    }
    days
}

/// A name that the planner's files can hold and that is not taken: the wanted one if possible, else one made with `plain`.
fn unique(wanted: &str, plain: &str, bytes_max: usize, taken: &mut BTreeSet<String>) -> String {
    let wanted = wanted.trim();
    let is_usable = !wanted.is_empty() && !wanted.chars().any(char::is_control);
    let first = [wanted.to_owned(), format!("{wanted} ({plain})")].into_iter().filter(|_| is_usable);
    let mut names = first.chain([plain.to_owned()]).chain((2_u32..).map(|n| format!("#{n}")));
    let name = names.find(|name| name.len() <= bytes_max && !taken.contains(name)).unwrap_or_default();
    taken.insert(name.clone());
    name
}

/// Days since 1970-01-01.
pub(super) fn number(day: Day) -> i64 {
    Day(jiff::civil::date(1970, 1, 1)).days_until(day).into()
}

fn flags(weekdays: &[u8]) -> [bool; 7] {
    std::array::from_fn(|day| weekdays.contains(&(day as u8)))
}

/// In whole milliseconds, which a scenario file keeps exactly.
pub(super) fn span(seconds: f64) -> Span {
    Span::from_seconds((seconds.clamp(0.0, SPAN_MAX_S) * 1e3).round() / 1e3).unwrap_or_default()
}

pub(super) fn span_ms(ms: i64) -> Span {
    span(ms as f64 / 1e3)
}

fn span_min(minutes: u32) -> Span {
    span(f64::from(minutes) * 60.0)
}
