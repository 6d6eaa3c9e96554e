//! A plan from a question: load seen, rules of thumb made to hold, the best of them improved by cuts, judged, and set beside the others.
//!
//! A search overfits its customers. So before it begins a plan is played on many others: how much luckier the search's are is taken off
//! every surplus it sees, since with common customers that hardly depends on the plan; and room is left for the judgement's error.
//! When a judgement fails, what it saw corrects the search, which goes on, and the next one has new customers.

use crate::Planner;
use crate::coming::Coming;
use crate::goal::{Goal, Seen, goals};
use crate::judge::{Judge, Verdict};
use crate::levers::Levers;
use crate::planned::{Compared, GroupPlan, Held, Planned, PoolPlan, Standing, held, worst};
use crate::search::{Found, PROPOSALS_MAX, ROUNDS_MAX, Search};
use crate::solve::{Occupancy, Options};
use crate::thumb::{Rule, generalists, rules};
use crate::trial::{APART, Halt, Trial};
use std::cell::{Cell, RefCell};
use thiserror::Error;
use tidegate_sim::floor::SetupError;
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::scenario::Plan;

/// Demands times intervals that a plan keeps apart.
pub const CELLS_MAX: usize = 200_000;
/// Judgements before the best plan is given as not shown.
const JUDGEMENTS_MAX: usize = 8;

/// Errors of a look and of a judgement that are small enough, as parts of a target's contacts.
const LOOK_ERROR: f64 = 0.02;
const JUDGEMENT_ERROR: f64 = 0.003;

/// The rough search plays this part of a look's replications.
const ROUGH: u64 = 4;
/// Rounds of the fine search once the goals hold.
const FINE_ROUNDS: usize = 2;
/// A rule of thumb that costs less than this multiple of the best plan is made to hold with all replications.
const CLOSE: f64 = 1.05;
/// A part of a plan's cost that is not worth a long judgement.
const SMALL_STEP: f64 = 0.01;
/// Intervals that last this many handle times and thresholds hardly affect each other.
const SETTLED: f64 = 4.0;

/// Why there is no plan.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum PlanError {
    /// Nothing is asked for.
    #[error(
        "plan.target: the scenario has no target (write [[plan.target]] with served_within = 0.8, abandoned = 0.05 or wait = \"20s\")"
    )]
    NoTarget,
    /// Nobody can be planned.
    #[error("group: the scenario has no group of agents to plan (add a [[group]] with its skills)")]
    NoGroup,
    /// Too fine.
    #[error("grid: demands times intervals is {found}; the limit is {CELLS_MAX} (use a longer grid, or plan a shorter period)")]
    TooFine {
        /// How many there are.
        found: usize,
    },
    /// The scenario does not run.
    #[error("{0}")]
    Setup(SetupError),
    /// No number of agents reaches a target.
    #[error("no number of agents reaches every target")]
    Unreachable {
        /// The best that is reached of each that is missed, the worst interval of each.
        best: Vec<Held>,
    },
    /// The limits on agents do not allow the occupancy cap.
    #[error("no allowed number of agents keeps occupancy under the cap (raise the cap, or the maximum agents in plan.most)")]
    OccupancyUnreachable,
    /// Stopped before there was any plan.
    #[error("stopped before there was a plan")]
    Stopped,
}

/// How much is played.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Effort {
    /// Contacts of one look of the search.
    pub look: u64,
    /// Contacts of a judgement, at most.
    pub judgement: u64,
}

/// A campaign's attempt takes about as long to simulate as so many contacts: its pacer looks at every agent several times.
const ATTEMPT_EFFORT: u64 = 32;

impl Default for Effort {
    fn default() -> Self {
        Self { look: 150_000, judgement: 24_000_000 }
    }
}

/// What the planner is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Seeing what comes.
    Load,
    /// Making rules of thumb hold.
    Rules,
    /// Searching, in this round.
    Search(usize),
    /// Judging, for the n-th time.
    Judgement(usize),
    /// Playing the rules of thumb alike.
    Comparison,
}

/// Everything that is known while a plan is made.
struct Work<'a> {
    planner: &'a Planner<'a>,
    plan: &'a Plan,
    min_agents: u32,
    trial: Trial<'a>,
    goals: Vec<Goal>,
    judge: Judge,
    /// Replications of a judgement's first look, and of all of them.
    judged: Cell<(u64, u64)>,
    best: RefCell<Option<Found>>,
}

impl Planner<'_> {
    /// Finds the cheapest staffing that meets the scenario's targets.
    ///
    /// # Errors
    /// [`PlanError`]; a target that no number of agents reaches is answered with the best that is reached.
    pub fn plan(&self) -> Result<Planned, PlanError> {
        requirement(self, &Options::default()).map(|(planned, _)| planned)
    }
}

/// The plan under these options, and its highest occupancy where there is a cap.
pub(crate) fn requirement(planner: &Planner<'_>, options: &Options) -> Result<(Planned, Option<Occupancy>), PlanError> {
    let scenario = planner.scenario;
    let plan = scenario.plan.as_ref().filter(|plan| !plan.target.is_empty()).ok_or(PlanError::NoTarget)?;
    if scenario.group.is_empty() {
        return Err(PlanError::NoGroup);
    }
    let intervals = scenario.length.whole_ms().div_ceil(scenario.grid.whole_ms()) as usize;
    let found = intervals * scenario.demand.len();
    if found > CELLS_MAX {
        return Err(PlanError::TooFine { found });
    }
    let mut levers = Levers::new(scenario, plan);
    if let Some(open) = crate::shifts::open(scenario, options, levers.interval) {
        levers.keep_to(&open, scenario, planner.policy);
    }
    let trial = Trial {
        planner: *planner,
        levers: &levers,
        looks: Cell::new(4),
        played: Cell::new(0),
        apart: Cell::new(APART),
        kept: RefCell::default(),
    };
    let mut work = Work {
        planner,
        plan,
        min_agents: options.min_agents,
        trial,
        goals: goals(scenario, &plan.target, intervals, options.max_occupancy),
        judge: Judge::new(plan.confidence),
        judged: Cell::new((0, 0)),
        best: RefCell::new(None),
    };
    let (planned, verdict) = match work.run() {
        Ok(done) => done,
        Err(Halt::Fault(error)) => return Err(error),
        Err(Halt::Stopped) => {
            let best = work.best.borrow().clone().ok_or(PlanError::Stopped)?;
            let verdict = Verdict { holds: false, seen: best.seen.clone(), error: 1.0 - plan.confidence };
            (work.planned(&best, &verdict, Standing::Stopped, None, Vec::new()), verdict)
        }
    };
    Ok((planned, options.max_occupancy.map(|cap| Occupancy::new(cap, scenario, &work.goals, &verdict.seen, verdict.error))))
}

impl Work<'_> {
    fn run(&mut self) -> Result<(Planned, Verdict), Halt> {
        self.watch(Stage::Load);
        let coming = self.see()?;
        self.trial.levers.require(self.min_agents, self.planner.scenario, self.planner.policy, &coming.offered);
        self.watch(Stage::Rules);
        let (start, rules) = rules(&self.trial, &coming, &self.plan.target);
        let (rough, mut search, mut best) = self.searches(&coming, &start)?;
        let mut scales = Vec::new();
        for rule in rules.iter().chain(&generalists(&self.trial, &rules[2])).chain([&start]) {
            let mut scale = Vec::new();
            let cost = self.compete(&rough, rule, &mut scale, &mut best)?;
            scales.push(cost.map(|cost| (cost, scale)));
        }
        self.improve(&rough, &mut best, 0.2, ROUNDS_MAX)?;
        best = search.look(best.levels)?;
        self.improve(&search, &mut best, 0.05, FINE_ROUNDS)?;
        let (mut held_at, searched) = (Vec::new(), best.levels.clone());
        for (rule, rough) in rules.iter().zip(scales) {
            // A rule that may beat the plan is scaled afresh. The others go on from where they seemed to hold.
            let scale = rough.map(|(cost, scale)| if cost < CLOSE * best.cost { Vec::new() } else { scale });
            held_at.push(scale.map(|mut scale| self.compete(&search, rule, &mut scale, &mut best)).transpose()?.flatten());
        }
        if best.levels != searched {
            // A rule's plan won. Its pools and its mix of groups have not been searched yet.
            self.improve(&search, &mut best, 0.2, FINE_ROUNDS)?;
        }
        let mut judgement = 0;
        let verdict = loop {
            judgement += 1;
            self.watch(Stage::Judgement(judgement));
            let (first, most) = self.judged.get();
            // Where one more agent costs next to nothing, adding one is quicker than deciding a borderline plan.
            let step = self.trial.levers.cost[..self.trial.levers.slots()].iter().copied().fold(f64::INFINITY, f64::min);
            let most = if step <= SMALL_STEP * best.cost { most.min(first << (judgement + 1)) } else { most };
            let verdict = self.judge.judge(&self.trial, &self.goals, &best.levels, first, most)?;
            if verdict.holds || judgement == JUDGEMENTS_MAX {
                break verdict;
            }
            search.needed = self.needed(&best.seen, &verdict.seen, 0.5 * judgement as f64);
            self.improve(&search, &mut best, 0.05, 1)?;
            // A rule that now seems cheaper has met only the margin that just proved too small.
            for (rule, held_at) in rules.iter().zip(&mut held_at) {
                if held_at.is_some_and(|cost| cost < best.cost) {
                    *held_at = self.compete(&search, rule, &mut Vec::new(), &mut best)?;
                }
            }
        };
        let fractional = search.fractional(&best)?;
        self.watch(Stage::Comparison);
        let replications = verdict.seen.sums.first().map_or(2, |sums| sums.n).min((2 * self.trial.looks.get()).max(16));
        let compared = rules.iter().zip(held_at).map(|(rule, held_at)| self.compare(rule, held_at, replications, verdict.error));
        let compared = compared.collect::<Result<Vec<_>, _>>()?;
        let standing = if verdict.holds { Standing::Shown } else { Standing::NotShown };
        Ok((self.planned(&best, &verdict, standing, Some(fractional), compared), verdict))
    }

    /// The rough and the fine search, each corrected for the luck of its customers, and a first plan as the rough one sees it.
    fn searches(&self, coming: &Coming, rule: &Rule) -> Result<(Search<'_>, Search<'_>, Found), Halt> {
        let part = |looks: u64, of: u64| looks.div_ceil(of).max(8).min(looks);
        let search = |looks, gradient, needed| {
            let glance = part(self.trial.looks.get(), ROUGH);
            Search { trial: &self.trial, goals: &self.goals, needed, looks, gradient, glance }
        };
        // Any plan near its targets says how lucky the search's customers are.
        let looks = self.trial.looks.get();
        let plain = search(part(looks, ROUGH), 0, vec![0.0; self.goals.len()]);
        let ample = || self.trial.levers.with_minimum(coming.ample.clone());
        let levels = self.made_to_hold(&plain, rule, &mut Vec::new())?.map_or_else(ample, |found| found.levels);
        let look = |replications| self.trial.look(&self.goals, &levels, replications);
        // Where one night is hardly like another, few of them are overfitted: up to four times as many are played.
        let looks = self.replications(&look(looks)?, LOOK_ERROR).clamp(looks, 4 * looks);
        self.trial.looks.set(looks);
        let few = part(looks, ROUGH);
        let (fine, first) = (look(looks)?, search(few, few, Vec::new()).look(levels.clone())?);
        *self.best.borrow_mut() = Some(first.clone());
        self.judged.set((self.enough(&fine), self.judged.get().1));
        let others = self.trial.play(&self.goals, &levels, self.trial.seed_for(1), self.judged.get().0)?;
        let rough = search(few, few, self.needed(&first.seen, &others, 0.0));
        Ok((rough, search(looks, part(looks, 2), self.needed(&fine, &others, 0.0)), first))
    }

    /// Makes a rule hold and takes its plan if that is the better one; gives its cost.
    fn compete(&self, search: &Search<'_>, rule: &Rule, scale: &mut Vec<f64>, best: &mut Found) -> Result<Option<f64>, Halt> {
        let Some(found) = self.made_to_hold(search, rule, scale)? else { return Ok(None) };
        let cost = found.cost;
        if search.missing(best) > 0.0 || cost < best.cost {
            *best = found;
            *self.best.borrow_mut() = Some(best.clone());
        }
        Ok(Some(cost))
    }

    /// Improves a plan, and keeps what was found even if the search is stopped.
    fn improve(&self, search: &Search<'_>, best: &mut Found, share: f64, rounds: usize) -> Result<(), Halt> {
        let improved = search.improve(best, share, rounds, &|round| self.watch(Stage::Search(round)));
        *self.best.borrow_mut() = Some(best.clone());
        improved
    }

    /// Replications of a judgement's first look: no target's error costs much after them.
    fn enough(&self, seen: &Seen) -> u64 {
        let (looks, most) = (self.trial.looks.get(), self.judged.get().1);
        self.replications(seen, JUDGEMENT_ERROR).clamp(looks, (most / 2).max(looks))
    }

    /// Replications after which every target's error is at most this part of its contacts, or seven times that of an interval's.
    /// A day is allowed the error that it has when the whole scenario has this one.
    fn replications(&self, seen: &Seen, part: f64) -> u64 {
        let each = self.goals.iter().zip(&seen.sums).filter(|(goal, _)| goal.target.is_some());
        let wanted = each.map(|(goal, sums)| {
            let contacts = sums.y as f64 / sums.n as f64;
            let day_ms = |day: &std::ops::Range<usize>| day.len() as f64 * self.planner.scenario.grid.ms();
            let of_day = goal.day.as_ref().map_or(1.0, |day| (self.planner.scenario.length.ms() / day_ms(day)).sqrt().min(7.0));
            let allowed = contacts * part * if goal.interval.is_some() { 7.0 } else { of_day };
            let error = goal.error(sums).unwrap_or(0.0) / allowed.max(f64::MIN_POSITIVE);
            sums.n as f64 * error * error
        });
        wanted.fold(0.0, f64::max) as u64
    }

    fn watch(&self, stage: Stage) {
        let levers = self.trial.levers;
        let gradient = 2 * (levers.groups * levers.intervals.min(self.trial.apart.get())) as u64 + PROPOSALS_MAX as u64;
        let (first, most) = self.judged.get();
        let rounds = |from: usize| (ROUNDS_MAX - from.min(ROUNDS_MAX)) as u64 * gradient * self.trial.looks.get() / ROUGH;
        let left = match stage {
            Stage::Load | Stage::Rules => rounds(0) + 40 * self.trial.looks.get() + 6 * first,
            Stage::Search(round) => rounds(round) + 5 * first,
            Stage::Judgement(_) => most + 4 * first,
            Stage::Comparison => 4 * first,
        };
        (self.planner.watch)(stage, left);
    }

    /// Sees what comes, and whether every goal can be reached; goals for which nobody comes are dropped.
    fn see(&mut self) -> Result<Coming, Halt> {
        let pilot = self.trial.part(self.planner.scenario.clone(), self.trial.planner.seed, 2)?;
        let offered: u64 = pilot.rows().iter().flat_map(|row| &row.demands).map(|demand| demand.counts.contacts).sum();
        let attempts: u64 = pilot.campaigns().replications.values().flatten().map(|campaign| campaign.attempts).sum();
        let contacts = ((offered + ATTEMPT_EFFORT * attempts) / 2).max(1);
        let effort = self.planner.effort;
        self.trial.looks.set((effort.look / contacts).clamp(8, 400));
        let most = (effort.judgement / contacts).clamp(32, 20_000);
        self.judged.set(((most / 4).max(16), most));
        let coming = Coming::see(&self.trial, &self.goals)?;
        let (scenario, interval_s) = (self.planner.scenario, self.trial.levers.interval.seconds());
        let waits = scenario.demand.iter().map(|demand| demand.within.unwrap_or(scenario.within).seconds());
        if coming.handle_s.iter().copied().chain(waits).all(|seconds| SETTLED * seconds <= interval_s) {
            self.trial.apart.set(1);
        }
        let (goals, best) = (&self.goals, &coming.best);
        let over_cap = |(goal, sums): (&Goal, _)| goal.is_occupancy() && goal.surplus(sums) < 0.0;
        if goals.iter().zip(&best.sums).any(over_cap) {
            return Err(Halt::Fault(PlanError::OccupancyUnreachable));
        }
        let missed =
            |seen: &Seen| goals.iter().zip(&seen.sums).any(|(goal, sums)| goal.target.is_some() && goal.surplus(sums) < 0.0);
        if missed(best) {
            // Few replications may be unlucky: many decide.
            let many = self.trial.play(goals, &coming.ample, self.trial.seed_for(2), self.judged.get().0)?;
            if missed(&many) {
                let held = held(self.planner.scenario, self.plan, goals, &many, 1.0 - self.plan.confidence);
                let short = |held: &Held| {
                    let target = &self.plan.target[held.target];
                    held.seen
                        .mean
                        .is_some_and(|mean| if target.served_within.is_some() { mean < held.asked } else { mean > held.asked })
                };
                let best = worst(&held.into_iter().filter(short).collect::<Vec<_>>());
                return Err(Halt::Fault(PlanError::Unreachable { best }));
            }
        }
        let leaves = |goal: &Goal, seen: &Seen, i: usize| goal.is_left_over() && goal.surplus(&seen.sums[i]) < 0.0;
        let keep: Vec<bool> =
            goals.iter().enumerate().map(|(i, goal)| goal.counts(&best.sums[i]) && !leaves(goal, best, i)).collect();
        let mut kept = keep.iter();
        self.goals.retain(|_| kept.next().copied().unwrap_or(false));
        Ok(coming)
    }

    /// Surplus that the search must see: by how much its customers are luckier than others, and what a judgement may err by.
    fn needed(&self, search: &Seen, others: &Seen, more: f64) -> Vec<f64> {
        let each = self.goals.iter().zip(&search.sums).zip(&others.sums);
        each.map(|((goal, mine), theirs)| {
            let freedom = theirs.n.saturating_sub(1).max(1) as f64;
            // A judgement may go on to four times as many replications, which halves its error.
            let room = 0.5 * (t_quantile(1.0 - self.judge.next_error(), freedom) + 1.0) + more;
            goal.surplus(mine) - goal.surplus(theirs) + room * goal.error(theirs).unwrap_or(0.0)
        })
        .collect()
    }

    /// The rule's plan with agents added, or taken off, until it holds: all alike, or where an interval falls short.
    /// `scale` is left with each interval's factor. If it has factors already, agents are only added to those.
    fn made_to_hold(&self, search: &Search<'_>, rule: &Rule, scale: &mut Vec<f64>) -> Result<Option<Found>, Halt> {
        let levers = self.trial.levers;
        let levels = |factors: &[f64]| -> Vec<u32> {
            let level = |(lever, level): (usize, &f64)| {
                let factor = if lever < levers.slots() { factors[lever % levers.intervals] } else { 1.0 };
                levers.within(lever, (level * factor - 1e-9).ceil().max(0.0) as u32)
            };
            levers.with_minimum(rule.levels.iter().enumerate().map(level).collect())
        };
        let look = |factor: f64| search.look(levels(&vec![factor; levers.intervals]));
        let afresh = scale.is_empty();
        scale.resize(levers.intervals, 1.0);
        if self.goals.iter().any(|goal| goal.interval.is_some()) {
            for _ in 0..24 {
                let found = search.look(levels(scale))?;
                if search.missing(&found) <= 0.0 {
                    return Ok(Some(found));
                }
                let goals = self.goals.iter().zip(&found.seen.sums).zip(&search.needed);
                let mut places: Vec<usize> = Vec::new();
                for ((goal, _), _) in goals.filter(|((goal, sums), needed)| goal.surplus(sums) < **needed) {
                    match goal.interval {
                        Some(interval) => places.push(levers.place(interval)),
                        None => places.extend(0..levers.intervals),
                    }
                }
                places.sort_unstable();
                places.dedup();
                places.into_iter().for_each(|place| scale[place] *= 1.1);
            }
            return Ok(None);
        }
        let (mut low, mut high) = (0.0, scale[0]);
        let mut found = look(high)?;
        while search.missing(&found) > 0.0 {
            if high > 16.0 {
                return Ok(None);
            }
            (low, high) = (high, high * if afresh || high > 1.2 * scale[0] { 1.3 } else { 1.02 });
            found = look(high)?;
        }
        while (afresh || low > 0.0) && high - low > 0.02 * high {
            let middle = if low > 0.0 { 0.5 * (low + high) } else { 0.8 * high };
            let next = look(middle)?;
            if search.missing(&next) > 0.0 {
                low = middle;
            } else {
                (high, found) = (middle, next);
                if high < 0.01 {
                    break;
                }
            }
        }
        scale.fill(high);
        Ok(Some(found))
    }

    fn compare(&self, rule: &Rule, held_at: Option<f64>, replications: u64, error: f64) -> Result<Compared, Halt> {
        let levers = self.trial.levers;
        let level = |(lever, level): (usize, &f64)| levers.within(lever, (level - 1e-9).ceil().max(0.0) as u32);
        let levels: Vec<u32> = rule.levels.iter().enumerate().map(level).collect();
        let seen = self.trial.play(&self.goals, &levels, self.trial.seed_for(3), replications)?;
        let all = held(self.planner.scenario, self.plan, &self.goals, &seen, error);
        Ok(Compared {
            name: rule.name.into(),
            cost: levers.cost_of(&levels),
            targets: worst(&all),
            holds: all.iter().all(|held| held.holds),
            cost_when_it_holds: held_at,
        })
    }

    fn planned(
        &self,
        found: &Found,
        verdict: &Verdict,
        standing: Standing,
        fractional: Option<Vec<f64>>,
        compared: Vec<Compared>,
    ) -> Planned {
        let (scenario, levers) = (self.planner.scenario, self.trial.levers);
        let fractional = fractional.unwrap_or_else(|| found.levels.iter().map(|level| f64::from(*level)).collect());
        let (agents, fractions) = (levers.staffing(&found.levels), levers.staffing(&fractional));
        let groups = agents.agents.into_iter().zip(fractions.agents).enumerate().map(|(g, (agents, fractional))| {
            let lever = |i: usize| levers.agents(g, i);
            let hour = self.plan.cost.get(&scenario.group[g].name).copied().unwrap_or(1.0);
            let cost: f64 = agents.iter().enumerate().map(|(i, n)| levers.cost[lever(i)] * f64::from(*n)).sum();
            GroupPlan { name: scenario.group[g].name.clone(), agents, fractional, hours: cost / hour, cost }
        });
        let pools = levers.pools.iter().zip(levers.slots()..).map(|(pool, lever)| PoolPlan {
            name: scenario.ai[*pool].name.clone(),
            slots: found.levels[lever],
            cost: levers.cost[lever] * f64::from(found.levels[lever]),
        });
        let planned = Planned {
            scenario: scenario.name.clone(),
            seed: self.planner.seed,
            standing,
            confidence: self.plan.confidence,
            interval_s: levers.interval.seconds(),
            cost: found.cost,
            groups: groups.collect(),
            pools: pools.collect(),
            targets: held(scenario, self.plan, &self.goals, &verdict.seen, verdict.error),
            compared,
            replications: self.trial.played.get(),
            digest: String::new(),
        };
        planned.sealed()
    }
}
