//! Every requirement taken apart: load, randomness, abandonment, pooling, concurrency, variation, shrinkage, whole people.
//!
//! The requirement is the least number of people, along the shape that the plan gives them over groups and hours, with which the
//! targets hold; a fraction, because needs add up in fractions. Each cause is switched off in the scenario (`case`) and the floor
//! played again with the same customers; what the requirement changes by, averaged over the orders of the causes (`cause`), is
//! that cause's part. Load and parts sum to the requirement; an independent run with other seeds says whether that is the
//! requirement.
//!
//! Days differ by more than the contacts on them: how busy one is, moves its need more than all chance on it. So the squares of what makes days busy are
//! controls of known mean, and where a requirement is still not known to a tenth of an agent it is played on eight times as many days by itself. The
//! parts follow it by regression on the days that all have in common (double sampling, W. G. Cochran, "Sampling Techniques", 1977, 12.6).
//!
//! People are whole only in the plan: rounding comes last in every order. Averaged over staffings that nobody would have, it
//! would move up to a person between the other parts.
//!
//! ```text
//! load + randomness + abandonment + pooling + concurrency + variation + shrinkage = requirement   (≈ independent)
//! requirement + rounding                                                          = people
//! people + what the plan has for certainty                                        = planned
//! ```

mod aim;
mod case;
mod cause;
mod desk;
mod need;
mod shape;
mod work;

pub use cause::Cause;
pub use shape::{paid, rostered};

use crate::Staffing;
use case::{Case, Load};
use cause::{Coalition, weights};
use need::Play;
use serde::Serialize;
use std::collections::BTreeMap;
use thiserror::Error;
use tidegate_sim::floor::Setup;
use tidegate_sim::output::{Moments, OutputError, control, mean_interval};
use tidegate_sim::run::{Crew, Figure};
use tidegate_sim::scenario::{Demand, Span, Target};
use work::{Coming, Window};

/// Why a requirement cannot be taken apart.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum ApartError {
    /// Without a target there is no requirement.
    #[error("the scenario has no target; add a [[plan.target]] with served_within, abandoned or wait")]
    NoTarget,
    /// Nobody is there in the span asked about.
    #[error("the plan has no agents in that period; choose a staffed period")]
    Nobody,
    /// No work to be done.
    #[error("no contacts arrive in that period, so there is no requirement to explain")]
    NobodyComes,
    /// A target for hanging up where nobody does.
    #[error("a target limits abandonment, but no demand has a patience; add one, or use a wait target")]
    NobodyHangsUp,
    /// A span that is not in the scenario.
    #[error("that period is outside the scenario, which lasts {length}")]
    NoSpan {
        /// How long.
        length: Span,
    },
    /// Not even plenty of people help.
    #[error(
        "even {agents} agents, several times the workload, miss the targets; lower the targets, or check what else delays contacts"
    )]
    Unreachable {
        /// How many were tried.
        agents: u32,
    },
    /// Fewer replications than an interval needs.
    #[error("{found} replications; confidence intervals need at least {least}")]
    TooFew {
        /// Asked for.
        found: u64,
        /// The least.
        least: u64,
    },
    /// A scenario with a cause switched off does not run.
    #[error("{0}")]
    Setup(String),
    /// The figures allow no interval.
    #[error("{0}")]
    Output(#[from] OutputError),
    /// Somebody ended it; parts of some coalitions alone say nothing.
    #[error("stopped before every cause was simulated; there is no result")]
    Stopped,
}

/// What is asked.
#[derive(Clone, Debug)]
pub struct Question<'a> {
    /// The scenario with its policy.
    pub setup: &'a Setup,
    /// The plan's people by group and interval, absent ones included: their shape is kept, their number is what is explained.
    pub people: Staffing<f64>,
    /// What must hold; each over the span that is asked about.
    pub targets: Vec<Target>,
    /// From when to when; the whole scenario without it.
    pub span: Option<(Span, Span)>,
    /// One group's people instead of all, by its place.
    pub group: Option<usize>,
    /// One order of the causes instead of the mean over all: those named first, then the others.
    pub order: Option<Vec<Cause>>,
    /// Replications of each counterfactual floor; rounded up to an even number, at least [`REPLICATIONS_MIN`]. The requirement itself is played on more
    /// where it is not known to a tenth of an agent by then.
    pub replications: u64,
    /// The seed; the independent run takes the next one.
    pub seed: u64,
}

/// Fewest replications.
pub const REPLICATIONS_MIN: u64 = 16;

/// Replications that know a requirement to about a tenth of an agent: some 200,000 contacts in the span, unless the rest of the
/// scenario would be a million.
pub fn replications(setup: &Setup, span: Option<(Span, Span)>) -> u64 {
    let scenario = setup.scenario();
    let whole = Window { from: 0.0, until: scenario.length.ms() };
    let window = span.map_or(whole, |(from, until)| Window { from: from.ms(), until: until.ms() });
    let contacts = |window| scenario.demand.iter().map(|demand| Coming::new(scenario, demand).within(window)).sum::<f64>().max(1.0);
    // How busy a whole day is, is one draw a day, however many contacts it has.
    let busy = |demand: &Demand| {
        demand.arrivals.as_ref().and_then(|arrivals| arrivals.busyness.as_ref()).is_some_and(|b| b.every.is_none())
    };
    let least = if scenario.demand.iter().any(busy) { 2 * REPLICATIONS_MIN } else { REPLICATIONS_MIN };
    ((200_000.0 / contacts(window)).min(1_000_000.0 / contacts(whole)) as u64).clamp(least, 5_000)
}

/// A cause and the people that are there because of it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Because {
    /// The cause.
    pub cause: Cause,
    /// People; negative for a credit.
    pub agents: Figure,
}

/// A requirement taken apart.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Apart {
    /// Work that comes, in agents.
    pub load: Figure,
    /// The causes that the scenario has.
    pub parts: Vec<Because>,
    /// Load and parts together.
    pub requirement: Figure,
    /// The requirement of a run with other seeds that was not taken apart.
    pub independent: Figure,
    /// From the requirement to whole people.
    pub rounding: Figure,
    /// The fewest whole people along the shape: what load, parts and rounding sum to.
    pub people: f64,
    /// The people that were given: what the plan has.
    pub planned: f64,
}

impl Apart {
    /// How far the parts are from the independent total, in agents.
    pub fn gap(&self) -> f64 {
        (self.requirement.mean.unwrap_or(0.0) - self.independent.mean.unwrap_or(0.0)).abs()
    }

    /// Whether the parts sum to the independent total within a tenth of an agent, or within the 95 % half-width of
    /// their difference where that is more.
    pub fn adds_up(&self) -> bool {
        // Both are estimates, from different seeds, so their variances add.
        let [own, other] = [self.requirement, self.independent].map(|figure| figure.half_width().unwrap_or(0.0));
        self.gap() <= libm::hypot(own, other).max(0.1)
    }
}

/// Takes a requirement apart. Plays some 4 floors for each of the coalitions of causes: 2 for a single queue with patience, at
/// most 32.
///
/// # Errors
/// [`ApartError`].
pub fn take_apart(question: &Question<'_>, crew: &dyn Crew) -> Result<Apart, ApartError> {
    Taken::new(question, crew)?.of(question.group)
}

/// As [`take_apart`], of all people and then of each group, for the price of one; the question's own group counts for nothing.
///
/// # Errors
/// [`ApartError`].
pub fn take_each_apart(question: &Question<'_>, crew: &dyn Crew) -> Result<Vec<Apart>, ApartError> {
    let taken = Taken::new(question, crew)?;
    let groups = 0..question.setup.scenario().group.len();
    std::iter::once(None).chain(groups.map(Some)).map(|group| taken.of(group)).collect()
}

/// People of each group, by pair of replications.
type ByGroup = Vec<Vec<f64>>;

/// A requirement with everything played that its parts need.
struct Taken<'a> {
    case: Case<'a>,
    causes: Vec<Cause>,
    weights: BTreeMap<Coalition, Vec<f64>>,
    load: Load,
    worths: BTreeMap<Coalition, ByGroup>,
    /// The requirement on more days, where it is not known well otherwise.
    more: Option<(Load, ByGroup)>,
    /// The same of other seeds, which nothing was taken apart of.
    other: (Load, ByGroup),
}

impl<'a> Taken<'a> {
    fn new(question: &'a Question<'a>, crew: &dyn Crew) -> Result<Self, ApartError> {
        if question.targets.is_empty() {
            return Err(ApartError::NoTarget);
        }
        if question.replications < REPLICATIONS_MIN {
            return Err(ApartError::TooFew { found: question.replications, least: REPLICATIONS_MIN });
        }
        let case = Case::new(question)?;
        let mut causes = case.causes();
        if let Some(order) = &question.order {
            let place = |cause: &Cause| order.iter().position(|named| named == cause).unwrap_or(order.len());
            causes.sort_by_key(place);
        }
        let play = Play { crew, seed: question.seed, pairs: question.replications.div_ceil(2) };
        let load = case.load(play)?;
        let weights = weights(&causes, question.order.is_some());
        let mut worths = BTreeMap::new();
        for on in weights.keys() {
            worths.insert(*on, case.need(*on, &load, play)?);
        }
        let all = Coalition::of(&causes);
        let again = |play: Play<'_>| {
            let load = case.load(play)?;
            let need = case.need(all, &load, play)?;
            Ok::<_, ApartError>((load, need))
        };
        let known = Controls::new(&load).figure(&people_of(None, &worths[&all]))?.half_width();
        let more = known.is_some_and(|half| half > KNOWN).then(|| again(Play { pairs: MORE * play.pairs, ..play })).transpose()?;
        let other = again(Play { seed: question.seed.wrapping_add(1), ..play })?;
        Ok(Self { causes, weights, load, worths, more, other, case })
    }

    /// The parts of one group's people, or of all.
    fn of(&self, group: Option<usize>) -> Result<Apart, ApartError> {
        let all = Coalition::of(&self.causes);
        let mut worths: BTreeMap<Coalition, Vec<f64>> =
            self.worths.iter().map(|(on, need)| (*on, people_of(group, need))).collect();
        let mut controls = Controls::new(&self.load);
        let requirement = match &self.more {
            Some((load, need)) => {
                let surer = Controls::new(load).figure(&people_of(group, need))?;
                controls.sure = Some((worths[&all].clone(), surer));
                // The regression moves the parts to the longer run's estimate. It cannot when it is collinear, as for a group
                // whose need did not vary in the shorter run. What is left is added here, so that the parts always add up.
                let left = surer.mean.unwrap_or(0.0) - controls.figure(&worths[&all])?.mean.unwrap_or(0.0);
                if left.abs() > 1e-9 {
                    worths.entry(all).or_default().iter_mut().for_each(|need| *need += left);
                }
                surer
            }
            None => controls.figure(&worths[&all])?,
        };
        let mut parts = Vec::with_capacity(self.causes.len());
        for (place, cause) in self.causes.iter().enumerate() {
            let mut part = vec![0.0; worths[&all].len()];
            for (on, weight) in &self.weights {
                part.iter_mut().zip(&worths[on]).for_each(|(part, worth)| *part += weight[place] * worth);
            }
            parts.push(Because { cause: *cause, agents: controls.figure(&part)? });
        }
        parts.sort_by_key(|part| part.cause);
        let people = self.case.whole_people(all, requirement.mean.unwrap_or(0.0), group);
        let rounding: Vec<f64> = worths[&all].iter().map(|need| people - need).collect();
        let (other_load, independent) = &self.other;
        Ok(Apart {
            load: controls.figure(&worths[&Coalition::default()])?,
            parts,
            requirement,
            independent: Controls::new(other_load).figure(&people_of(group, independent))?,
            rounding: controls.figure(&rounding)?,
            people,
            planned: self.case.planned(group),
        })
    }
}

/// One group's people, or all, by pair of replications.
fn people_of(group: Option<usize>, by_group: &[Vec<f64>]) -> Vec<f64> {
    let pairs = by_group.first().map_or(0, Vec::len);
    let asked = |g: &usize| group.is_none_or(|group| group == *g);
    (0..pairs).map(|i| (0..by_group.len()).filter(asked).map(|g| by_group[g][i]).sum()).collect()
}

/// What every need follows and has a known mean: work, and how busy days are.
struct Controls {
    known: Vec<(Vec<f64>, f64)>,
    /// A need that was played on more days, with what these say of it.
    sure: Option<(Vec<f64>, Figure)>,
}

/// Half-width, in agents, from which on a requirement is played on more days,
const KNOWN: f64 = 0.1;
/// and how many times as many.
const MORE: u64 = 8;

impl Controls {
    /// Each demand's work where few have one of known mean, all of it together otherwise.
    fn new(load: &Load) -> Self {
        let known: Vec<(&Vec<f64>, f64)> = load
            .by_demand
            .iter()
            .zip(&load.known)
            .filter_map(|(work, known)| Some((work, (*known)?)))
            .filter(|(_, known)| *known > 0.0)
            .collect();
        let pairs = load.by_demand.first().map_or(0, Vec::len);
        let mut controls: Vec<(Vec<f64>, f64)> = if known.len() * 8 <= pairs {
            known.into_iter().map(|(work, known)| (work.clone(), known)).collect()
        } else {
            let sum = (0..pairs).map(|i| known.iter().map(|(work, _)| work[i]).sum()).collect();
            vec![(sum, known.iter().map(|(_, known)| known).sum())]
        };
        // Mirrored days share the square of what makes them busy; its mean is 1.
        if (controls.len() + load.busy.len()) * 8 <= pairs {
            controls.extend(load.busy.iter().map(|squares| (squares.clone(), 1.0)));
        }
        Self { known: controls, sure: None }
    }

    fn figure(&self, people: &[f64]) -> Result<Figure, ApartError> {
        let mut controls: Vec<(&[f64], f64)> = self.known.iter().map(|(work, known)| (work.as_slice(), *known)).collect();
        let sure = self.sure.as_ref().map(|(need, figure)| (need.as_slice(), figure.mean.unwrap_or(0.0)));
        controls.extend(sure);
        let (interval, follows) = match control(people, &controls, 0.95) {
            Ok(controlled) => {
                let follows = controlled.weights.last().copied().filter(|_| sure.is_some());
                (controlled.interval, follows.unwrap_or(0.0))
            }
            // Work that never varies (recorded contacts of constant length) explains nothing.
            Err(OutputError::Collinear { .. }) => {
                (mean_interval(&Moments::of(people.iter().copied()).map_err(OutputError::from)?, 0.95)?, 0.0)
            }
            Err(error) => return Err(error.into()),
        };
        // What is known by more days is not known for certain.
        let unsure = follows * self.sure.as_ref().and_then(|(_, figure)| figure.half_width()).unwrap_or(0.0);
        let (estimate, half) = (interval.estimate, libm::hypot(interval.half_width(), unsure));
        let [low, high] = [estimate - half, estimate + half];
        Ok(Figure { mean: Some(estimate), ci95: Some([low, high]), n: 2 * people.len() as u64 })
    }
}
