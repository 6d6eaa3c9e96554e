//! From a scenario to the whole plan: the requirement, the shifts and their people, scheduled agents and FTE, and one verdict.
//!
//! [`Planner::solve`] is what `tidegate plan` runs. [`Options`] holds what a scenario file does not say.

use crate::goal::{Goal, Seen};
use crate::roster::rules::Rules;
use crate::roster::{self, Checks, Contract, Repaired, RosterError, Share};
use crate::shifts::{self, ShiftsError, presence};
use crate::{PlanError, Planned, Planner, Staffing, Stage, Standing};
use serde::Serialize;
use thiserror::Error;
use tidegate_sim::run::{Figure, PairSums};
use tidegate_sim::scenario::{Scenario, ShiftRule, Shrinkage, ShrinkageCode};

/// Settings beside the scenario.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Options {
    /// Share of paid time that is not available for contacts. It replaces every group's own shrinkage.
    pub shrinkage: Option<f64>,
    /// Highest occupancy, of all agents together, in any interval with contacts.
    pub max_occupancy: Option<f64>,
    /// The fewest agents who can serve a demand, in each interval in which its contacts arrive. Default: 1. A demand whose
    /// service level threshold is longer than an interval has no minimum.
    pub min_agents: u32,
    /// Paid hours a week of one FTE.
    pub fte_hours: f64,
    /// Named people and their terms, in addition to `plan.people.names`.
    pub people: Vec<Contract>,
    /// A workbook's daily shifts, used instead of `plan.shift`. Those without breaks are cut where they reach beyond the scenario.
    pub shifts: Vec<ShiftRule>,
    /// The scenario's first day, counted from 1970-01-01, where `plan.begins` does not give it.
    pub first_day: Option<i64>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            shrinkage: None,
            max_occupancy: None,
            min_agents: 1,
            fte_hours: 40.0,
            people: Vec::new(),
            shifts: Vec::new(),
            first_day: None,
        }
    }
}

/// Why there is no solution.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum SolveError {
    /// An option is out of range or does not fit the scenario.
    #[error("{0}")]
    Options(String),
    /// There is no requirement.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// There are no shifts.
    #[error(transparent)]
    Roster(#[from] RosterError),
}

/// The whole plan.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Solution {
    /// The requirement. Its `standing` is the verdict on the whole: where there are shifts, on them.
    #[serde(flatten)]
    pub plan: Planned,
    /// Whether the targets, the occupancy cap and the working-time rules are confirmed to hold.
    pub holds: bool,
    /// Scheduled agents and FTE.
    pub workforce: Workforce,
    /// Occupancy and unanswered contacts: of the shifts if there are any.
    #[serde(flatten)]
    pub checks: Checks,
    /// Shifts that cover the requirement, where there are shift types.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shifts: Option<Repaired>,
    /// Each person's share of the shifts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub people: Vec<Share>,
    /// Working-time rules that the roster does not keep, with the cause. Only minimum hours can be among them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub breaches: Vec<String>,
    /// The scenario with the shifts, or else with the required agents.
    #[serde(skip)]
    pub staffed: Scenario,
}

/// The requirement with shrinkage added.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Workforce {
    /// Paid hours of one FTE over the scenario.
    pub hours_per_fte: f64,
    /// Paid hours of all groups.
    pub paid_hours: f64,
    /// The same in FTE.
    pub fte: f64,
    /// By group.
    pub groups: Vec<GroupWorkforce>,
}

/// A group's requirement with shrinkage added.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct GroupWorkforce {
    /// The group.
    pub name: String,
    /// Its shrinkage.
    pub shrinkage: f64,
    /// Agents to schedule in each interval, rounded up.
    pub scheduled: Vec<u32>,
    /// Agent hours divided by (1 − shrinkage), without rounding.
    pub paid_hours: f64,
    /// The same in FTE.
    pub fte: f64,
}

/// The interval with the highest occupancy.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Occupancy {
    /// The cap.
    pub cap: f64,
    /// Start of the interval, in seconds.
    pub from_s: f64,
    /// Its occupancy.
    pub highest: Figure,
    /// Whether every interval is confirmed to be under the cap.
    pub holds: bool,
}

impl Occupancy {
    pub(crate) fn new(cap: f64, scenario: &Scenario, goals: &[Goal], seen: &Seen, error: f64) -> Self {
        let caps = || goals.iter().zip(&seen.sums).filter(|(goal, sums)| goal.is_occupancy() && goal.counts(sums));
        let share = |sums: &PairSums| sums.x as f64 / sums.y as f64;
        let highest = caps().max_by(|a, b| share(a.1).total_cmp(&share(b.1)));
        Self {
            cap,
            from_s: highest.and_then(|(goal, _)| goal.interval).unwrap_or(0) as f64 * scenario.grid.seconds(),
            highest: highest.map(|(_, sums)| sums.ratio(1.0)).unwrap_or_default(),
            holds: caps().all(|(goal, sums)| goal.at_least(sums, error) >= 0.0),
        }
    }
}

impl Options {
    /// The scenario with this shrinkage and these people's names.
    ///
    /// # Errors
    /// An option that is out of range or does not fit the scenario.
    pub fn apply(&self, scenario: &Scenario) -> Result<Scenario, SolveError> {
        let refused = |words: String| Err(SolveError::Options(words));
        if let Some(share) = self.shrinkage.filter(|share| !(0.0..=0.95).contains(share)) {
            return refused(format!("shrinkage: {share} is not a share from 0 to 0.95 (write 0.3 or 30%)"));
        }
        if let Some(cap) = self.max_occupancy.filter(|cap| !(0.05..=1.0).contains(cap)) {
            return refused(format!("max_occupancy: {cap} is not a share from 0.05 to 1 (write 0.85 or 85%)"));
        }
        if !(1.0..=168.0).contains(&self.fte_hours) {
            return refused(format!(
                "fte_hours: {} is not from 1 to 168 (write the paid hours of a week, such as 40)",
                self.fte_hours
            ));
        }
        let dated = Rules::new(scenario, self).first_day.is_some();
        let mut applied = scenario.clone();
        if let Some(share) = self.shrinkage {
            let all = (share > 0.0).then_some(Shrinkage { code: ShrinkageCode::Other, share, spell: None });
            applied.group.iter_mut().for_each(|group| group.shrinkage = all.iter().cloned().collect());
        }
        for person @ Contract { name, group, .. } in &self.people {
            if !scenario.group.iter().any(|known| known.name == *group) {
                return refused(format!("{name}: the scenario has no group \"{group}\""));
            }
            if person.needs_dates() && !dated {
                return refused(format!(
                    "{name}: weekdays and leave need dates (set plan.begins, such as \"2026-03-02T00:00+01:00\")"
                ));
            }
            let Some(plan) = &mut applied.plan else { continue };
            let names = plan.people.names.entry(group.clone()).or_default();
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
        Ok(applied)
    }
}

impl Planner<'_> {
    /// Plans the requirement and, where there are shift types, the shifts and their people.
    ///
    /// # Errors
    /// [`SolveError`]. Shifts that miss the targets are a solution that does not hold, with the cause of each gap.
    pub fn solve(&self, options: &Options) -> Result<Solution, SolveError> {
        let scenario = &options.apply(self.scenario)?;
        let planner = Planner { scenario, ..*self };
        // Shift rules that cannot be planned are refused before the search.
        let with_shifts = match shifts::check(scenario, options) {
            Ok(()) => true,
            Err(ShiftsError::NoKind) if options.people.is_empty() => false,
            // A long workbook still gets its requirement, within each group's hours.
            Err(_) if options.people.is_empty() && !options.shifts.is_empty() => false,
            Err(error) => return Err(RosterError::Shifts(error).into()),
        };
        let (plan, occupancy) = crate::plan::requirement(&planner, options)?;
        let staffed = plan.on(scenario);
        let mut solution = Solution::new(scenario, plan, staffed, Checks { occupancy, unanswered: 0.0 }, options);
        if with_shifts {
            solution.add_shifts(&planner, options)?;
        }
        Ok(solution)
    }
}

impl Solution {
    /// A solution without shifts.
    pub(crate) fn new(scenario: &Scenario, plan: Planned, staffed: Scenario, checks: Checks, options: &Options) -> Self {
        Self {
            holds: plan.standing == Standing::Shown,
            workforce: Workforce::new(scenario, &plan, options.fte_hours),
            staffed,
            plan,
            checks,
            shifts: None,
            people: Vec::new(),
            breaches: Vec::new(),
        }
    }

    fn add_shifts(&mut self, planner: &Planner<'_>, options: &Options) -> Result<(), RosterError> {
        let scenario = &self.plan.slotted(planner.scenario);
        let planner = Planner { scenario, replications: scenario.replications.into(), ..*planner };
        let Staffing { interval, agents } = self.plan.staffing();
        let need = Staffing { interval, agents: agents.into_iter().map(|of| of.into_iter().map(f64::from).collect()).collect() };
        (planner.watch)(Stage::Judgement(1), 32 * planner.replications);
        let (made, checks) = roster::repair(&planner, &need, options)?;
        self.breaches = made.roster.breaches(scenario, options);
        self.holds = made.scored.holds && self.breaches.is_empty() && self.plan.standing != Standing::Stopped;
        let failed = if planner.crew.stopped() { Standing::Stopped } else { Standing::NotShown };
        self.plan = Planned { standing: if self.holds { Standing::Shown } else { failed }, ..self.plan.clone() }.sealed();
        self.people = made.roster.shares(scenario, options);
        self.staffed = made.roster.on(scenario);
        (self.shifts, self.checks) = (Some(made), checks);
        Ok(())
    }
}

impl Workforce {
    fn new(scenario: &Scenario, plan: &Planned, fte_hours: f64) -> Self {
        // One FTE works five days of a week, so up to five days are each a fifth of it.
        let days = (scenario.length.seconds() / 86_400.0).ceil();
        let weeks = (days / 7.0).floor() + (days % 7.0).min(5.0) / 5.0;
        let hours_per_fte = fte_hours * weeks;
        let groups = scenario.group.iter().zip(&plan.groups).map(|(group, planned)| {
            let (presence, name) = (presence(group), group.name.clone());
            let scheduled = planned.agents.iter().map(|agents| (f64::from(*agents) / presence - 1e-9).ceil() as u32).collect();
            let paid_hours = planned.hours / presence;
            GroupWorkforce { name, shrinkage: 1.0 - presence, scheduled, paid_hours, fte: paid_hours / hours_per_fte }
        });
        let groups: Vec<GroupWorkforce> = groups.collect();
        let paid_hours = groups.iter().map(|group| group.paid_hours).sum::<f64>();
        Self { hours_per_fte, paid_hours, fte: paid_hours / hours_per_fte, groups }
    }
}
