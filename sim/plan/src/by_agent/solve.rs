//! The rounds of rostering by agent: search, simulate, correct the requirement, and search again.
//!
//! The first rounds move the requirement both ways and then only up, on the same customers. The cheapest roster that seemed to hold
//! is judged on new customers. If it fails, the requirement rises again.

use super::coverage::Row;
use super::evaluate::contacts;
use super::model::Model;
use super::need::{Advice, Needs, advice};
use super::period::Period;
use super::problem::Member;
use super::result::{Outcome, Rostered, assignments};
use super::search::Search;
use super::share::share;
use super::terms::{Rostering, roster_of};
use crate::coming::Coming;
use crate::levers::Levers;
use crate::roster::play::{Looked, look_at};
use crate::solve::{Options, SolveError};
use crate::trial::{Halt, Trial};
use crate::{CELLS_MAX, Effort, PlanError, Planner, Stage};
use std::cell::{Cell, RefCell};

/// Rounds of search and simulation at most.
pub const ROSTERING_ROUNDS_MAX: usize = FREE_ROUNDS + RISING_ROUNDS + JUDGEMENTS_MAX;
const FREE_ROUNDS: usize = 4;
const RISING_ROUNDS: usize = 3;
const JUDGEMENTS_MAX: usize = 6;
/// The fewest and most replications of a look (half the fewest for a huge centre), and how many looks a judgement may take.
const LOOKS: (u64, u64) = (16, 48);
const JUDGEMENT_LOOKS: u64 = 8;
/// The least rise of a margin after the first failed judgement, and how often a rise is repeated until it asks for another shift.
const RISE: f64 = 0.05;
const RISES_MAX: usize = 12;
/// The fewest and most sweeps of a search. Between them, sweeps times people times slots is [`SEARCH_WORK`].
const SWEEPS: (f64, f64) = (40.0, 400.0);
const SEARCH_WORK: f64 = 60e6;

/// The state of the rounds.
struct Rounds<'a> {
    planner: Planner<'a>,
    period: &'a Period<'a>,
    model: &'a Model<'a>,
    search: Search<'a>,
    needs: Needs,
    /// Replications of a look, and played in all.
    looks: u64,
    played: u64,
    count: usize,
}

/// Plans each agent's shifts, and confirms them by simulation. If it is stopped, it gives the last roster that it has simulated.
///
/// # Errors
/// [`SolveError`]. Shifts that miss the targets are a solution that does not hold, with its gaps.
pub fn solve_by_agent(planner: &Planner<'_>, options: &Options, rostering: &Rostering) -> Result<Rostered, SolveError> {
    let scenario = &options.apply(planner.scenario)?;
    let planner = Planner { scenario, ..*planner };
    if scenario.plan.as_ref().is_none_or(|plan| plan.target.is_empty()) {
        return Err(PlanError::NoTarget.into());
    }
    if scenario.group.is_empty() {
        return Err(PlanError::NoGroup.into());
    }
    let found = scenario.length.whole_ms().div_ceil(scenario.grid.whole_ms()) as usize * scenario.demand.len();
    if found > CELLS_MAX {
        return Err(PlanError::TooFine { found }.into());
    }
    let period = Period::new(scenario, options, rostering)?;
    if let Some(shift) = rostering.kept.iter().find(|shift| shift.group >= scenario.group.len()) {
        return Err(SolveError::Options(format!("{}: the group of a kept shift is not in the scenario", shift.person)));
    }
    let model = Model::new(&period)?;
    let [look, judgement] = [planner.effort.look, planner.effort.judgement].map(|all| (all as f64 / contacts(scenario)) as u64);
    let looks = look.clamp(LOOKS.0, LOOKS.1).min((judgement / JUDGEMENT_LOOKS).max(LOOKS.0 / 2));
    (planner.watch)(Stage::Load, (2 + FREE_ROUNDS as u64 + JUDGEMENT_LOOKS) * looks);
    let (needs, played) = first_needs(&planner, &period, &model, looks / 2)?;
    let rows =
        needs.rows.iter().map(|need| Row::new(need.groups.clone(), need.is_whole, model.on_queue(&rostering.kept, &need.groups)));
    let search = Search::new(&model.problem, rows.collect());
    let mut rounds = Rounds { planner, period: &period, model: &model, search, needs, looks, played, count: 0 };
    let mut outcome = rounds.run()?;
    share(&model.problem, &mut outcome.members);
    Ok(outcome.rostered(&planner, &period, &model, rounds.played))
}

/// The requirement by formula, for the load that a simulation with ample agents shows; and the replications that this took.
fn first_needs(planner: &Planner<'_>, period: &Period<'_>, model: &Model<'_>, looks: u64) -> Result<(Needs, u64), PlanError> {
    // The people are the only limit here, and AI pools stay as they are.
    let mut plan = period.plan.clone();
    (plan.most, plan.ai) = Default::default();
    let levers = Levers::new(period.scenario, &plan);
    let trial = Trial {
        planner: *planner,
        levers: &levers,
        looks: Cell::new(looks),
        played: Cell::new(0),
        apart: Cell::new(1),
        kept: RefCell::default(),
    };
    match Coming::see(&trial, &[]) {
        Ok(coming) => Ok((Needs::new(period, model, &trial, &coming), trial.played.get())),
        Err(Halt::Fault(error)) => Err(error),
        Err(Halt::Stopped) => Err(PlanError::Stopped),
    }
}

impl Rounds<'_> {
    /// Corrects the requirement on the same customers. Gives the cheapest roster that seemed to hold, or else the last.
    fn calibrate(&mut self) -> Result<Outcome, SolveError> {
        let (mut last, mut cheapest): (Option<Outcome>, Option<Outcome>) = (None, None);
        let mut advised: Vec<Advice> = Vec::new();
        for round in 0..FREE_ROUNDS + RISING_ROUNDS {
            let is_changed = if round < FREE_ROUNDS {
                self.needs.follow(&self.model.problem, &advised, &self.search.coverage.rows, None);
                self.needs.ask(&mut self.search.coverage.rows)
            } else {
                advised.iter().any(|advice| !advice.is_met) && self.raise(&advised, RISE)
            };
            if !is_changed && round > 0 {
                continue;
            }
            self.search();
            // Among equals the later one wins, whose days are better balanced.
            let is_cheaper =
                cheapest.as_ref().is_none_or(|best| self.price(&self.search.members) <= self.price(&best.members) + 1e-6);
            if !is_cheaper && round >= FREE_ROUNDS {
                break;
            }
            // The first step is long, and needs no precision.
            let Some(outcome) = self.look(if round == 0 { self.looks / 2 } else { self.looks }, 0)? else { break };
            advised = self.advice(&outcome.looked, false);
            if is_cheaper && advised.iter().all(|advice| advice.is_met) {
                cheapest = Some(outcome);
            } else {
                last = Some(outcome);
            }
        }
        Ok(cheapest.or(last).ok_or(PlanError::Stopped)?)
    }

    fn run(&mut self) -> Result<Outcome, SolveError> {
        let mut best = self.calibrate()?;
        self.needs = best.needs.clone();
        self.needs.ask(&mut self.search.coverage.rows);
        self.search.restore(best.members.clone());
        for judgement in 1..=JUDGEMENTS_MAX {
            let Some(outcome) = self.look(self.looks, judgement)? else { return Ok(Outcome { is_stopped: true, ..best }) };
            best = outcome;
            if best.looked.holds
                || judgement == JUDGEMENTS_MAX
                || !self.raise(&self.advice(&best.looked, true), RISE * judgement as f64)
            {
                break;
            }
            self.search();
        }
        Ok(best)
    }

    fn advice(&self, looked: &Looked, is_judgement: bool) -> Vec<Advice> {
        advice(looked, JUDGEMENT_LOOKS * self.looks, is_judgement)
    }

    fn price(&self, members: &[Member]) -> f64 {
        members.iter().map(|member| self.model.problem.price(member)).sum()
    }

    /// Raises the requirement until the present shifts fall short of it; false if they never do, or more cannot be had.
    fn raise(&mut self, advice: &[Advice], least: f64) -> bool {
        let short = |needs: &Needs, rows: &[Row]| -> i32 {
            let slots = needs.rows.iter().zip(rows).flat_map(|(need, row)| row.need.iter().zip(&row.staffed).zip(&need.reached));
            slots.filter(|(_, is_reached)| **is_reached).map(|((need, staffed), _)| (need - staffed).max(0)).sum()
        };
        let rows = &mut self.search.coverage.rows;
        let (before, old) = (short(&self.needs, rows), self.needs.clone());
        for _ in 0..RISES_MAX {
            self.needs.follow(&self.model.problem, advice, rows, Some(least));
            self.needs.ask(rows);
            if short(&self.needs, rows) > before {
                return true;
            }
        }
        self.needs = old;
        self.needs.ask(rows);
        false
    }

    fn search(&mut self) {
        let (problem, crew) = (&self.model.problem, self.planner.crew);
        (self.planner.watch)(
            Stage::Search(self.count),
            (FREE_ROUNDS.saturating_sub(self.count) as u64 + JUDGEMENT_LOOKS) * self.looks,
        );
        // Before the first search, a group without names has about two people for each agent of the peak.
        let peak = self.search.coverage.rows.iter().flat_map(|row| &row.need).max().map_or(0, |peak| 2 * *peak as usize);
        let size = self.search.members.len().max(peak.min(problem.people_max)).max(1) * problem.slots.max(problem.starts.len() / 2);
        // The first two requirements are only probes.
        let effort = (self.planner.effort.look as f64 / Effort::default().look as f64).min(if self.count < 2 { 0.25 } else { 1.0 });
        let sweeps = (effort * (SEARCH_WORK / size as f64).min(SWEEPS.1)).max(SWEEPS.0);
        self.search.run(sweeps as usize, &|| crew.stopped());
        self.count += 1;
    }

    /// Simulates the present roster: a look if `nth` is 0, or else that judgement. `None` if it was stopped.
    fn look(&mut self, replications: u64, nth: usize) -> Result<Option<Outcome>, SolveError> {
        if nth > 0 {
            (self.planner.watch)(Stage::Judgement(nth), JUDGEMENT_LOOKS * self.looks);
        }
        if self.planner.crew.stopped() {
            return Ok(None);
        }
        let seed = self.planner.seed.wrapping_add((nth as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let planner = Planner { seed, replications, ..self.planner };
        let members = self.search.members.clone();
        let staffed = roster_of(&assignments(self.period, self.model, &members)).on(self.period.scenario);
        let looked = look_at(&planner, self.period.options, staffed, if nth > 0 { JUDGEMENT_LOOKS } else { 1 }, nth.max(1) as u32)?;
        self.played += looked.part.rows().len() as u64;
        let outcome = Outcome { members, needs: self.needs.clone(), looked, seed, rounds: self.count - 1, is_stopped: nth == 0 };
        Ok((!self.planner.crew.stopped()).then_some(outcome))
    }
}
