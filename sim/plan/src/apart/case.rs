//! A scenario with some causes switched off: what exactly "off" changes, and the people that it then needs.
//!
//! | off | the scenario is |
//! |---|---|
//! | randomness | not played: people have the work that comes, divided by what a seat does at best and by presence |
//! | abandonment | without `patience`; a target for those who hang up becomes one for the wait at which so many would |
//! | pooling | one for each desk ([`Desk`]), with its own demands and groups; each meets the targets by itself |
//! | concurrency | one with seats and contacts of one unit, and no slow-down |
//! | variation | at its mean rate all the time, with the mean of its people: no phases, no backlog, no recorded moments |
//! | shrinkage | without absences |
//!
//! Everything else stays: policy, streams of draws (so the same customers come), busyness, AI pools and their outages. Who comes in
//! hours for which the plan has nobody, and hangs up before they end, is left out of all of it: no number of people along the plan's
//! shape reaches him, and where nobody hangs up he would wait for hours.

use super::aim::Aim;
use super::cause::{Cause, Coalition};
use super::desk::Desk;
use super::need::{Play, Search, by_pair};
use super::shape::Shape;
use super::work::{Coming, Window, known_load, leave_out_lost, steady, varies};
use super::{ApartError, Question};
use crate::coming::at_once;
use crate::shifts::presence;
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::{AtEnd, Scenario, Span, Target};

/// Most people that are thought of.
const AGENTS_MAX: u32 = 200_000;

/// A question made ready: the scenario as it is and at its mean rates, the shape of its people.
pub(super) struct Case<'a> {
    question: &'a Question<'a>,
    window: Window,
    /// As it is, and steady; counted are the contacts of the window.
    scenarios: [Scenario; 2],
    shapes: [Shape; 2],
    desks: Vec<Desk>,
    whole: Desk,
}

/// The work that was played, in agents: what the load is, and what takes noise out of the rest.
pub(super) struct Load {
    /// By demand, by pair of replications.
    pub by_demand: Vec<Vec<f64>>,
    /// Known means.
    pub known: Vec<Option<f64>>,
    /// How busy the days were, by what makes them so, by pair: squares of normal scores, which mirrored days share. Their mean is 1.
    pub busy: Vec<Vec<f64>>,
}

impl<'a> Case<'a> {
    pub(super) fn new(question: &'a Question<'a>) -> Result<Self, ApartError> {
        let whole = question.setup.scenario();
        let length = whole.length.ms();
        let counted = Window { from: whole.warm_up.ms(), until: length - whole.cool_down.ms() };
        let asked = question.span.map(|(from, until)| Window { from: from.ms(), until: until.ms().min(length) });
        let window = asked.unwrap_or(counted);
        if window.length() <= 0.0 {
            return Err(ApartError::NoSpan { length: whole.length });
        }
        let shape = Shape::new(&question.people, length, window).ok_or(ApartError::Nobody)?;
        let span = |ms: f64| Span::from_seconds(ms / 1_000.0).unwrap_or_default();
        let mut played = whole.clone();
        played.demand.iter_mut().for_each(|demand| leave_out_lost(whole, demand, &shape.closed(length)));
        let mut flat = played.clone();
        flat.demand = played.demand.iter().map(|demand| steady(whole, demand, window)).collect();
        if question.span.is_some() {
            (played.warm_up, played.cool_down) = (span(window.from), span(length - window.until));
            // All of a steady day is like the span, but for its beginning with an empty floor.
            (flat.warm_up, flat.cool_down) = (span(length / 10.0), Span::ZERO);
        }
        let shapes = [shape.clone(), shape.steady()];
        let (desks, whole) = (Desk::apart(question.setup), Desk::whole(question.setup));
        let case = Self { question, window, scenarios: [played, flat], shapes, desks, whole };
        if whole_demands(&case.scenarios[1]).all(|(d, _)| case.expected(d) <= 0.0) {
            return Err(ApartError::NobodyComes);
        }
        Ok(case)
    }

    /// The causes that the scenario has.
    pub(super) fn causes(&self) -> Vec<Cause> {
        let scenario = &self.scenarios[0];
        let there = |cause: &Cause| match cause {
            Cause::Randomness => true,
            Cause::Abandonment => scenario.demand.iter().any(|demand| demand.patience.is_some()),
            Cause::Pooling => self.desks.len() > 1,
            Cause::Concurrency => scenario.group.iter().any(|group| group.units > 1),
            Cause::Variation => scenario.demand.iter().any(varies) || !self.shapes[0].is_steady(),
            Cause::Shrinkage => scenario.group.iter().flat_map(|group| &group.shrinkage).any(|absence| absence.share > 0.0),
        };
        Cause::ALL.into_iter().filter(there).collect()
    }

    /// Plays the work alone: one contact a seat, nobody hangs up, nobody is absent.
    pub(super) fn load(&self, play: Play<'_>) -> Result<Load, ApartError> {
        let mut scenario = self.without(Coalition::default().with(Cause::Randomness), &self.whole);
        scenario.at_end = AtEnd::Finish;
        let counted = Window { from: scenario.warm_up.ms(), until: scenario.length.ms() - scenario.cool_down.ms() };
        let expected: f64 = whole_demands(&scenario).map(|(d, _)| self.expected(d)).sum();
        let (people, _) = self.shapes[1].at((3.0 * expected) as u32 + 10);
        let rows = play.rows(&self.ready(people.on(&scenario))?, play.pairs)?;
        let setup = self.question.setup;
        let scores: Vec<Vec<f64>> = (0..play.pairs).map(|pair| setup.busy_scores(play.seed, 2 * pair, true)).collect();
        let squares = |source: usize| scores.iter().map(|scores| scores[source] * scores[source]).collect();
        let of = |d: usize| by_pair(rows.iter().map(|row| row.demands[d].handled_ms as f64 / counted.length()));
        Ok(Load {
            by_demand: whole_demands(&scenario).map(|(d, _)| of(d)).collect(),
            busy: (0..scores.first().map_or(0, Vec::len)).map(squares).collect(),
            known: whole_demands(&scenario)
                .map(|(d, demand)| known_load(&scenario, demand, counted).filter(|_| self.turns(d) <= 1.0))
                .collect(),
        })
    }

    /// People that are needed with these causes on: of each group, by pair of replications.
    pub(super) fn need(&self, on: Coalition, load: &Load, play: Play<'_>) -> Result<Vec<Vec<f64>>, ApartError> {
        let desks =
            if on.has(Cause::Pooling) || self.desks.len() < 2 { std::slice::from_ref(&self.whole) } else { &self.desks[..] };
        let mut all = vec![vec![0.0; play.pairs as usize]; self.whole.groups.len()];
        for desk in desks {
            let shape = self.shape(on, desk, desks);
            if shape.mean() <= 0.0 {
                // It has no work in the span asked about.
                continue;
            }
            let targets = self.targets(desk);
            let need = if on.has(Cause::Randomness) && !targets.is_empty() {
                self.played(on, desk, &shape, &targets, load, play)?
            } else {
                self.fluid(on, desk, &shape, load)
            };
            for (all, need) in all.iter_mut().zip(need) {
                all.iter_mut().zip(need).for_each(|(all, need)| *all += need);
            }
        }
        Ok(all)
    }

    /// Without chance: the work, by what a seat does at best and how many of the paid are there.
    fn fluid(&self, on: Coalition, desk: &Desk, shape: &Shape, load: &Load) -> Vec<Vec<f64>> {
        let scenario = &self.scenarios[0];
        let of = |d: usize| load.by_demand[d].iter().sum::<f64>();
        let ours: Vec<usize> = (0..desk.demands.len()).filter(|d| desk.demands[*d]).collect();
        let all: f64 = ours.iter().map(|d| of(*d)).sum();
        let mix = shape.mix();
        let does = |g: usize| {
            let group = &scenario.group[g];
            let seats =
                |d: &usize| if on.has(Cause::Concurrency) { at_once(scenario, g, &scenario.demand[*d]).recip() } else { 1.0 };
            let shares = ours.iter().map(|d| if all > 0.0 { of(*d) / all } else { 0.0 });
            let needed: f64 = ours.iter().zip(shares).map(|(d, share)| share * seats(d)).sum();
            if on.has(Cause::Shrinkage) { presence(group) / needed } else { 1.0 / needed }
        };
        let one: f64 = mix.iter().enumerate().filter(|(_, mix)| **mix > 0.0).map(|(g, mix)| mix * does(g)).sum();
        let pairs = load.by_demand.first().map_or(0, Vec::len);
        let work = |i: usize| ours.iter().map(|d| load.by_demand[*d][i]).sum::<f64>();
        mix.iter().map(|mix| (0..pairs).map(|i| if all > 0.0 { mix * work(i) / one } else { 0.0 }).collect()).collect()
    }

    fn played(
        &self,
        on: Coalition,
        desk: &Desk,
        shape: &Shape,
        targets: &[&Target],
        load: &Load,
        play: Play<'_>,
    ) -> Result<Vec<Vec<f64>>, ApartError> {
        let scenario = self.without(on, desk);
        let fluid: f64 = self.fluid(on, desk, shape, load).iter().flatten().sum::<f64>() / play.pairs as f64;
        let aim = |target: &&Target| Aim::new(&self.scenarios[0], target, desk, on.has(Cause::Abandonment));
        let search = Search {
            shape,
            staffed: &|level| {
                let (people, _) = shape.at(level);
                let mut staffed = people.on(&scenario);
                staffed.group.iter_mut().zip(&scenario.group).for_each(|(to, from)| to.shrinkage.clone_from(&from.shrinkage));
                self.ready(staffed)
            },
            aims: targets.iter().map(aim).collect::<Result<_, _>>()?,
            // Square-root staffing: half a deviation of the work as a reserve.
            guess: (fluid + 0.5 * fluid.sqrt() + 0.5) as u32,
            most: ((8.0 * fluid) as u32 + 50).min(AGENTS_MAX),
        };
        search.need(play)
    }

    /// The scenario for a desk, with the causes that are not on taken out.
    fn without(&self, on: Coalition, desk: &Desk) -> Scenario {
        let mut scenario = self.scenarios[usize::from(!on.has(Cause::Variation))].clone();
        for (demand, ours) in scenario.demand.iter_mut().zip(&desk.demands) {
            if !ours {
                // It keeps its place, so that everybody else keeps his draws.
                demand.arrivals = None;
            }
            if !on.has(Cause::Abandonment) {
                (demand.patience, demand.patience_profile) = (None, None);
            }
            if !on.has(Cause::Concurrency) {
                demand.weight = 1;
            }
        }
        if !on.has(Cause::Concurrency) {
            scenario.group.iter_mut().for_each(|group| group.units = 1);
            scenario.channel.iter_mut().for_each(|channel| channel.slow_down.truncate(1));
        }
        if !on.has(Cause::Shrinkage) {
            scenario.group.iter_mut().for_each(|group| group.shrinkage.clear());
        }
        scenario
    }

    fn ready(&self, scenario: Scenario) -> Result<Setup, ApartError> {
        self.question.setup.with_scenario(scenario).map_err(|error| ApartError::Setup(error.to_string()))
    }

    /// The people's shape: the plan's; a desk's by its work and a reserve for its chance.
    fn shape(&self, on: Coalition, desk: &Desk, desks: &[Desk]) -> Shape {
        let shape = &self.shapes[usize::from(!on.has(Cause::Variation))];
        if desks.len() < 2 {
            return shape.clone();
        }
        let scenario = &self.scenarios[usize::from(!on.has(Cause::Variation))];
        let coming: Vec<Coming<'_>> = scenario.demand.iter().map(|demand| Coming::new(scenario, demand)).collect();
        let weight = |desk: &Desk, window: Window| {
            let work = |d: usize| coming[d].within(window) * self.turns(d) * scenario.demand[d].handle.mean_ms() / window.length();
            let work: f64 = (0..coming.len()).filter(|d| desk.demands[*d]).map(work).sum();
            work + work.sqrt()
        };
        let share = |window: Window| {
            let all: f64 = desks.iter().map(|desk| weight(desk, window)).sum();
            (all > 0.0).then(|| weight(desk, window) / all)
        };
        let usual = share(Window { from: 0.0, until: scenario.length.ms() }).unwrap_or(0.0);
        let shares: Vec<f64> = shape.intervals(scenario.length.ms()).map(|window| share(window).unwrap_or(usual)).collect();
        shape.part(&desk.groups, &shares)
    }

    /// Targets that speak of a desk.
    fn targets(&self, desk: &Desk) -> Vec<&'a Target> {
        let speaks = |target: &&Target| self.place(target).is_none_or(|d| desk.demands[d]);
        self.question.targets.iter().filter(speaks).collect()
    }

    fn place(&self, target: &Target) -> Option<usize> {
        let name = target.demand.as_ref()?;
        self.scenarios[0].demand.iter().position(|demand| demand.name == *name)
    }

    /// People that were given; of one group, or of all.
    pub(super) fn planned(&self, group: Option<usize>) -> f64 {
        group.map_or(1.0, |group| self.shapes[0].mix()[group]) * self.shapes[0].mean()
    }

    /// The fewest whole people along the plan's shape that are not fewer than the requirement; of one group, or of all.
    pub(super) fn whole_people(&self, on: Coalition, needed: f64, group: Option<usize>) -> f64 {
        let shape = self.shape(on, &self.whole, std::slice::from_ref(&self.whole));
        let people = |level: u32| {
            let (_, there) = shape.at(level);
            group.map_or_else(|| there.iter().sum(), |group| there[group])
        };
        // A hair above a whole number is that number: needs are known to less than this.
        (1..=AGENTS_MAX).map(people).find(|there| *there + 1e-6 >= needed).unwrap_or(needed)
    }

    /// Work that a demand is expected to bring by itself, in agents.
    fn expected(&self, d: usize) -> f64 {
        let demand = &self.scenarios[0].demand[d];
        Coming::new(&self.scenarios[0], demand).within(self.window) * self.turns(d) * demand.handle.mean_ms() / self.window.length()
    }

    /// The mean number of turns in a demand's conversations.
    fn turns(&self, d: usize) -> f64 {
        self.scenarios[0].demand[d].mean_turns()
    }
}

fn whole_demands(scenario: &Scenario) -> impl Iterator<Item = (usize, &tidegate_sim::scenario::Demand)> {
    scenario.demand.iter().enumerate()
}
