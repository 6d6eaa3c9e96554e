//! What if: several policies, or several scenarios, meet the same customers, and the best for a goal is selected.
//!
//! [`compare`] plays the same replications for each [`Contender`]: equal seeds are equal customers, patience and handle times,
//! so most of the noise is common and cancels in a difference. Then it selects by Kim and Nelson's procedure, which goes on
//! playing those that are still in question: with 95 % the selected one is the best, or within the indifference of it.
//!
//! It refuses to know files, and how figures are printed. Replications are played by the caller's [`Crew`]; the result does not
//! depend on it.

use crate::merit::{Goal, Judged, Objective, Prices};
use serde::Serialize;
use std::convert::Infallible;
use thiserror::Error;
use tidegate_sim::floor::{Replication, Setup};
use tidegate_sim::output::{Kn, KnError, select_kn};
use tidegate_sim::run::{CampaignReport, Crew, Figure, Outcome, Part, RunConfig};

/// One who takes part: a scenario with a policy.
#[derive(Clone, Debug)]
pub struct Contender {
    /// What reports call it.
    pub name: String,
    /// The scenario with its policy.
    pub setup: Setup,
    /// SHA-256 of both texts, in hexadecimal.
    pub config_sha256: String,
}

/// What is asked.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    /// By what the best is selected.
    pub by: Objective,
    /// The seed.
    pub seed: u64,
    /// Replications of every contender: at least 2, and 10 or more for a selection to be cheap.
    pub replications: u64,
    /// Replications of one contender after which the selection ends undecided.
    pub most: u64,
    /// A difference of its score that does not matter; [`Objective::indifference`] without it.
    pub indifference: Option<f64>,
}

/// Why there is no comparison.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum CompareError {
    /// Fewer than two.
    #[error("{0} to compare; name at least two policies, or two scenarios")]
    Few(usize),
    /// Too few replications for an interval.
    #[error("{0} replications; a confidence interval needs at least 2, and a ranking at least 10")]
    FewReplications(u64),
    /// Ended before everybody had played the same.
    #[error("stopped before every policy had two replications")]
    Stopped,
    /// Nobody asked for an agent, or nobody was served.
    #[error("\"{0}\" has no value for this goal: no contact was offered, or none was answered")]
    Nothing(String),
    /// A setting of the selection.
    #[error("ranking failed: {0}")]
    Selection(#[from] KnError<Infallible>),
}

/// Figures of one contender, or differences of two.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Figures {
    /// See [`Goal::ServiceLevel`].
    pub service_level: Figure,
    /// See [`Goal::Abandonment`].
    pub abandonment: Figure,
    /// See [`Goal::MeanWait`].
    pub mean_wait_s: Figure,
    /// See [`Goal::Fairness`]; none of a single demand.
    pub fairness: Figure,
    /// See [`Goal::Cost`]; none of a single demand.
    pub cost: Figure,
}

impl Figures {
    /// A goal's.
    pub fn of(&self, goal: Goal) -> &Figure {
        match goal {
            Goal::ServiceLevel => &self.service_level,
            Goal::Abandonment => &self.abandonment,
            Goal::MeanWait => &self.mean_wait_s,
            Goal::Fairness => &self.fairness,
            Goal::Cost => &self.cost,
        }
    }

    /// Each goal's figure, empty where `of` knows none.
    fn each(mut of: impl FnMut(Goal) -> Option<Figure>) -> Self {
        let [service_level, abandonment, mean_wait_s, fairness, cost] = Goal::ALL.map(|goal| of(goal).unwrap_or_default());
        Self { service_level, abandonment, mean_wait_s, fairness, cost }
    }
}

/// One demand's figures.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct DemandFigures {
    /// The demand.
    pub name: String,
    /// Its figures.
    pub figures: Figures,
    /// Less the first contender's, where that has a demand of this name.
    pub less_first: Option<Figures>,
}

/// One contender's result.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Compared {
    /// Its name.
    pub name: String,
    /// SHA-256 of scenario and policy.
    pub config_sha256: String,
    /// BLAKE3 over its replications.
    pub digest: String,
    /// All demands together.
    pub all: Figures,
    /// Less the first contender's; none of the first.
    pub less_first: Option<Figures>,
    /// By demand.
    pub demands: Vec<DemandFigures>,
    /// Its outbound campaigns, which take no part in the selection. Only `tidegate compare` prints them.
    #[serde(skip)]
    pub campaigns: Vec<CampaignReport>,
}

/// A place of the selection.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Place {
    /// The contender.
    pub name: String,
    /// Its figure, of a single goal, or its score, over the replications that all have played.
    pub figure: f64,
    /// Replications that it took.
    pub replications: u64,
    /// Whether it may still be the best.
    pub left: bool,
}

/// What was selected.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Selection {
    /// Probability with which the first is the best, or within the indifference of it; holds when it is decided.
    pub confidence: f64,
    /// The difference that does not matter.
    pub indifference: f64,
    /// Whether one alone was left.
    pub decided: bool,
    /// Those that are left first, then by mean.
    pub places: Vec<Place>,
}

/// A comparison.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Comparison {
    /// By what was selected.
    pub by: Objective,
    /// The seed.
    pub seed: u64,
    /// Replications that all of them have played, and that the figures stand on.
    pub replications: u64,
    /// The contenders, in the order given.
    pub policies: Vec<Compared>,
    /// The selection; none when it was stopped, or no scenario has inbound contacts.
    pub selection: Option<Selection>,
}

/// Probability of a wrong selection, at most.
const ALPHA: f64 = 0.05;
/// Replications that are played at once: fixed, so that the result does not depend on the crew.
const ROUND: u64 = 20;

/// Compares the contenders under common random numbers and selects the best.
///
/// # Errors
/// [`CompareError`].
pub fn compare(contenders: &[Contender], question: &Question, crew: &dyn Crew) -> Result<Comparison, CompareError> {
    if contenders.len() < 2 {
        return Err(CompareError::Few(contenders.len()));
    }
    if question.replications < 2 {
        return Err(CompareError::FewReplications(question.replications));
    }
    let outcomes = outcomes(contenders, question, crew)?;
    let has_inbound = outcomes.iter().any(|outcome| !outcome.report.demands.is_empty());
    let judged: Vec<All<'_>> = contenders.iter().zip(&outcomes).map(|(of, outcome)| All::new(of, &outcome.replications)).collect();
    let policies = contenders.iter().zip(&outcomes).zip(&judged).enumerate();
    let policies = policies.map(|(place, ((contender, outcome), all))| Compared {
        name: contender.name.clone(),
        config_sha256: contender.config_sha256.clone(),
        digest: outcome.digest.clone(),
        all: all.figures(None),
        less_first: (place > 0).then(|| all.less(None, &judged[0], None)),
        demands: all.demands((place > 0).then_some(&judged[0])),
        campaigns: outcome.campaigns.clone(),
    });
    Ok(Comparison {
        by: question.by.clone(),
        seed: question.seed,
        replications: outcomes[0].replications.len() as u64,
        policies: policies.collect(),
        selection: if has_inbound { selection(contenders, &outcomes, question, crew)? } else { None },
    })
}

/// The same replications of each, in whole rounds: who stops the run gets those that all have played.
fn outcomes(contenders: &[Contender], question: &Question, crew: &dyn Crew) -> Result<Vec<Outcome>, CompareError> {
    let mut parts: Vec<Part> = contenders.iter().map(|contender| Part::new(&contender.setup)).collect();
    let mut from = 0;
    while from < question.replications && !crew.stopped() {
        let numbers: Vec<u64> = (from..question.replications.min(from + ROUND)).collect();
        let round: Vec<Part> = contenders.iter().map(|of| play(&of.setup, question.seed, &numbers, crew)).collect();
        if round.iter().any(|part| part.rows().len() < numbers.len()) {
            break;
        }
        parts.iter_mut().zip(round).for_each(|(whole, part)| whole.merge(part));
        from += numbers.len() as u64;
    }
    if from < 2 {
        return Err(CompareError::Stopped);
    }
    let outcome = |(of, part): (&Contender, Part)| Outcome::new(&of.setup, of.config_sha256.clone(), question.seed, false, part);
    Ok(contenders.iter().zip(parts).map(outcome).collect())
}

/// Plays replications of these numbers.
pub(crate) fn play(setup: &Setup, seed: u64, numbers: &[u64], crew: &dyn Crew) -> Part {
    let config = RunConfig { seed, replications: numbers.len() as u64, antithetic: false, precision: None, shard: (1, 1) };
    let mut whole = Part::new(setup);
    for part in crew.play(numbers, &|| Part::new(setup), &|part, number| part.play(setup, &config, number)) {
        whole.merge(part);
    }
    whole
}

fn selection(
    contenders: &[Contender],
    outcomes: &[Outcome],
    question: &Question,
    crew: &dyn Crew,
) -> Result<Option<Selection>, CompareError> {
    let judged = contenders.iter().zip(outcomes).map(|(of, outcome)| {
        let judged = question.by.judge(&outcome.replications, &Prices::of(of.setup.scenario()));
        judged.ok_or_else(|| CompareError::Nothing(of.name.clone()))
    });
    let judged: Vec<Judged> = judged.collect::<Result<_, _>>()?;
    let indifference = question.indifference.unwrap_or_else(|| question.by.indifference(judged[0].estimate));
    let mut known: Vec<Vec<f64>> = judged
        .iter()
        .zip(outcomes)
        .map(|(judged, outcome)| outcome.replications.iter().map(|row| judged.of(row)).collect())
        .collect();
    let first = known[0].len() as u64;
    let kn = Kn { alpha: ALPHA, indifference, first, most: question.most.max(first) };
    let selected = select_kn::<Infallible>(kn, contenders.len(), |policy, number| {
        let place = number as usize;
        if known[policy].len() <= place {
            let numbers: Vec<u64> = (number..number + ROUND).collect();
            let part = play(&contenders[policy].setup, question.seed, &numbers, crew);
            known[policy].extend(part.rows().iter().map(|row| judged[policy].of(row)));
        }
        // Nothing more is played once the run is stopped; what is selected then is thrown away below.
        Ok(known[policy].get(place).copied().unwrap_or(0.0))
    })?;
    if crew.stopped() {
        return Ok(None);
    }
    let left = |policy: &usize| selected.left.contains(policy);
    let mut order: Vec<usize> = (0..contenders.len()).collect();
    // Those that are left have played as often as each other, those that are out only the first replications together.
    let mean = |policy: usize| if left(&policy) { selected.means[policy] } else { judged[policy].estimate };
    order.sort_by(|a, b| left(b).cmp(&left(a)).then(mean(*b).total_cmp(&mean(*a))));
    let place = |policy: usize| Place {
        name: contenders[policy].name.clone(),
        figure: question.by.figure(judged[policy].estimate),
        replications: selected.replications[policy],
        left: left(&policy),
    };
    let places = order.into_iter().map(place).collect();
    let decided = selected.left.len() == 1;
    Ok(Some(Selection { confidence: 1.0 - ALPHA, indifference, decided, places }))
}

/// One contender's replications, judged by every goal.
struct All<'a> {
    contender: &'a Contender,
    rows: &'a [Replication],
    prices: Prices,
}

impl<'a> All<'a> {
    fn new(contender: &'a Contender, rows: &'a [Replication]) -> Self {
        Self { contender, rows, prices: Prices::of(contender.setup.scenario()) }
    }

    /// Of a demand, or of all.
    fn judged(&self, goal: Goal, demand: Option<usize>) -> Option<Judged> {
        match demand {
            Some(demand) => Judged::of_demand(goal, demand, self.rows, &self.prices),
            None => Judged::new(goal, self.rows, &self.prices),
        }
    }

    fn figures(&self, demand: Option<usize>) -> Figures {
        Figures::each(|goal| Some(self.judged(goal, demand)?.figure(self.rows)))
    }

    fn less(&self, demand: Option<usize>, other: &All<'_>, theirs: Option<usize>) -> Figures {
        Figures::each(|goal| {
            let (mine, theirs) = (self.judged(goal, demand)?, other.judged(goal, theirs)?);
            Some(mine.less(self.rows, &theirs, other.rows))
        })
    }

    fn demands(&self, first: Option<&All<'_>>) -> Vec<DemandFigures> {
        let names = |of: &Contender| of.setup.scenario().demand.iter().map(|demand| demand.name.clone()).collect::<Vec<_>>();
        let known = first.map(|first| (first, names(first.contender)));
        let figures = |(demand, name): (usize, String)| {
            let same = known.as_ref().and_then(|(first, known)| Some((*first, known.iter().position(|known| *known == name)?)));
            let less_first = same.map(|(first, theirs)| self.less(Some(demand), first, Some(theirs)));
            DemandFigures { figures: self.figures(Some(demand)), less_first, name }
        };
        names(self.contender).into_iter().enumerate().map(figures).collect()
    }
}
