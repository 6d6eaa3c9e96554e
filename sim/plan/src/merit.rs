//! What policies are judged by: [`Goal`]s, and any weighted sum of them, each with an interval from independent replications.
//!
//! Every goal is a ratio of sums over replications (hang-ups over offered), or a sum of such ratios. [`Judged`] keeps it
//! linearised around the replications that it was made of (the delta method, Cochran 1977): each replication then has a figure
//! of its own whose mean is the ratio, so that differences under common random numbers, selection and the search all see the
//! very number that reports print.
//!
//! It refuses to know who played the replications, and which policy they were played by.

use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_sim::floor::{DemandOutcome, Replication};
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::Figure;
use tidegate_sim::scenario::Scenario;

/// What is wanted of a floor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Goal {
    /// Served within their acceptable wait, of all who asked for an agent. More is better.
    ServiceLevel,
    /// Hung up waiting, of all who asked.
    Abandonment,
    /// Mean wait of all who asked, in seconds.
    MeanWait,
    /// The best demand's service level less the worst one's: whose customers pay for the others'.
    Fairness,
    /// What agents are paid for one served contact: hours at their price.
    Cost,
}

impl Goal {
    /// All of them, in the order of reports.
    pub const ALL: [Self; 5] = [Self::ServiceLevel, Self::Abandonment, Self::MeanWait, Self::Fairness, Self::Cost];

    /// 1 where more is better, -1 where less is.
    pub fn sign(self) -> f64 {
        if self == Self::ServiceLevel { 1.0 } else { -1.0 }
    }

    /// A difference that nobody would change a policy for: half a point, a second, a hundredth of what is paid.
    pub fn indifference(self, figure: f64) -> f64 {
        match self {
            Self::ServiceLevel | Self::Abandonment | Self::Fairness => 0.005,
            Self::MeanWait => 1.0,
            Self::Cost => libm::fmax(figure * 0.01, 1e-9),
        }
    }
}

/// What policies are ranked by: one goal, or several with weights. Its score is the sum of weight times figure, with the sign
/// that makes more better; a weight of 1 on service level and 2 on abandonment says that a point of abandonment is worth two of
/// service level.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Objective(BTreeMap<Goal, f64>);

impl From<Goal> for Objective {
    fn from(goal: Goal) -> Self {
        Self(BTreeMap::from([(goal, 1.0)]))
    }
}

impl Objective {
    /// Several goals; `None` where no weight is above 0, or one is below.
    pub fn weighted(weights: impl IntoIterator<Item = (Goal, f64)>) -> Option<Self> {
        let weights: BTreeMap<Goal, f64> = weights.into_iter().collect();
        let sound = weights.values().all(|weight| weight.is_finite() && *weight >= 0.0);
        (sound && weights.values().any(|weight| *weight > 0.0))
            .then(|| Self(weights.into_iter().filter(|(_, weight)| *weight > 0.0).collect()))
    }

    /// The goal, where it is one alone.
    pub fn goal(&self) -> Option<Goal> {
        self.0.keys().next().copied().filter(|_| self.0.len() == 1)
    }

    /// The score over these replications: more is better. `None` where a goal has no figure.
    pub fn judge(&self, rows: &[Replication], prices: &Prices) -> Option<Judged> {
        let parts = self.0.iter().map(|(goal, weight)| Some((goal.sign() * weight, Judged::new(*goal, rows, prices)?)));
        let parts: Vec<(f64, Judged)> = parts.collect::<Option<_>>()?;
        Some(Judged::sum(parts.iter().map(|(weight, judged)| (*weight, judged))))
    }

    /// The score as people read it: the figure itself of a single goal.
    pub fn figure(&self, score: f64) -> f64 {
        self.goal().map_or(score, |goal| goal.sign() * score / self.0[&goal])
    }

    /// A difference of the score that does not matter: the least that does for one of its goals.
    pub fn indifference(&self, score: f64) -> f64 {
        let of = |(goal, weight): (&Goal, &f64)| weight * goal.indifference(libm::fabs(self.figure(score)));
        self.0.iter().map(of).fold(0.0, f64::max)
    }
}

/// A sum over a sum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Quotient {
    Within,
    Abandoned,
    WaitSeconds,
    Cost,
}

/// One ratio, around its mean.
#[derive(Clone, Copy, Debug)]
struct Term {
    weight: f64,
    of: Quotient,
    /// Of one demand, or of all.
    demand: Option<usize>,
    ratio: f64,
    /// Mean of the denominators.
    below: f64,
}

/// Prices of agents' paid hours, by group; 1 where the scenario names none.
#[derive(Clone, Debug, PartialEq)]
pub struct Prices(Vec<f64>);

impl Prices {
    /// Those of the scenario's `[plan]`.
    pub fn of(scenario: &Scenario) -> Self {
        let price = |name: &String| scenario.plan.as_ref().and_then(|plan| plan.cost.get(name)).copied().unwrap_or(1.0);
        Self(scenario.group.iter().map(|group| price(&group.name)).collect())
    }

    /// All the same, of so many groups.
    pub fn equal(groups: usize) -> Self {
        Self(vec![1.0; groups])
    }
}

/// A goal's figure over some replications, and what each further replication says of it.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The figure.
    pub estimate: f64,
    terms: Vec<Term>,
    prices: Prices,
}

impl Judged {
    /// A goal over these replications; `None` where nobody asked, or nobody was served.
    pub fn new(goal: Goal, rows: &[Replication], prices: &Prices) -> Option<Self> {
        match goal {
            Goal::ServiceLevel => Self::ratio(Quotient::Within, None, rows, prices),
            Goal::Abandonment => Self::ratio(Quotient::Abandoned, None, rows, prices),
            Goal::MeanWait => Self::ratio(Quotient::WaitSeconds, None, rows, prices),
            Goal::Cost => Self::ratio(Quotient::Cost, None, rows, prices),
            Goal::Fairness => {
                let demands = rows.first()?.demands.len();
                let levels: Vec<Self> =
                    (0..demands).filter_map(|demand| Self::ratio(Quotient::Within, Some(demand), rows, prices)).collect();
                let best = levels.iter().max_by(|a, b| a.estimate.total_cmp(&b.estimate))?;
                let worst = levels.iter().min_by(|a, b| a.estimate.total_cmp(&b.estimate))?;
                Some(Self::sum([(1.0, best), (-1.0, worst)]))
            }
        }
    }

    /// One demand's service level, abandonment or mean wait; `None` for the goals that only all demands together have, and
    /// where nobody asked.
    pub fn of_demand(goal: Goal, demand: usize, rows: &[Replication], prices: &Prices) -> Option<Self> {
        let quotient = match goal {
            Goal::ServiceLevel => Quotient::Within,
            Goal::Abandonment => Quotient::Abandoned,
            Goal::MeanWait => Quotient::WaitSeconds,
            Goal::Fairness | Goal::Cost => return None,
        };
        Self::ratio(quotient, Some(demand), rows, prices)
    }

    fn ratio(of: Quotient, demand: Option<usize>, rows: &[Replication], prices: &Prices) -> Option<Self> {
        let mut term = Term { weight: 1.0, of, demand, ratio: 0.0, below: 0.0 };
        let (mut above, mut below) = (0.0, 0.0);
        for row in rows {
            let (x, y) = term.pair(row, prices);
            above += x;
            below += y;
        }
        if below <= 0.0 {
            return None;
        }
        (term.ratio, term.below) = (above / below, below / rows.len() as f64);
        Some(Self { estimate: term.ratio, terms: vec![term], prices: prices.clone() })
    }

    /// A weighted sum of figures over the same replications.
    ///
    /// # Panics
    /// Without a figure.
    pub fn sum<'a>(of: impl IntoIterator<Item = (f64, &'a Self)>) -> Self {
        let mut whole: Option<Self> = None;
        for (weight, one) in of {
            let terms = one.terms.iter().map(|term| Term { weight: weight * term.weight, ..*term });
            match &mut whole {
                Some(whole) => {
                    whole.estimate += weight * one.estimate;
                    whole.terms.extend(terms);
                }
                None => {
                    whole = Some(Self { estimate: weight * one.estimate, terms: terms.collect(), prices: one.prices.clone() });
                }
            }
        }
        whole.expect("a sum has a part")
    }

    /// What one replication says of the figure: the mean of these over its own replications is [`Self::estimate`].
    pub fn of(&self, row: &Replication) -> f64 {
        let apart = |term: &Term| {
            let (x, y) = term.pair(row, &self.prices);
            term.weight * (x - term.ratio * y) / term.below
        };
        self.estimate + self.terms.iter().map(apart).sum::<f64>()
    }

    /// The figure with its interval.
    pub fn figure(&self, rows: &[Replication]) -> Figure {
        interval(self.estimate, rows.iter().map(|row| self.of(row)))
    }

    /// This figure less another's, from replications of the same customers in the same order.
    pub fn less(&self, rows: &[Replication], other: &Self, theirs: &[Replication]) -> Figure {
        interval(self.estimate - other.estimate, rows.iter().zip(theirs).map(|(mine, theirs)| self.of(mine) - other.of(theirs)))
    }
}

impl Term {
    fn pair(&self, row: &Replication, prices: &Prices) -> (f64, f64) {
        let sum = |of: fn(&DemandOutcome) -> u64| match self.demand {
            Some(demand) => of(&row.demands[demand]),
            None => row.demands.iter().map(of).sum(),
        } as f64;
        let offered = |demand: &DemandOutcome| demand.counts.offered;
        match self.of {
            Quotient::Within => (sum(|demand| demand.counts.served_within), sum(offered)),
            Quotient::Abandoned => (sum(|demand| demand.counts.abandoned), sum(offered)),
            Quotient::WaitSeconds => (sum(|demand| demand.counts.wait_ms) / 1_000.0, sum(offered)),
            Quotient::Cost => {
                let paid: f64 = row.groups.iter().zip(&prices.0).map(|(group, price)| group.staffed_ms as f64 * price).sum();
                (paid / 3_600_000.0, sum(|demand| demand.counts.served))
            }
        }
    }
}

/// Student's interval around an estimate from what each replication says of it.
fn interval(estimate: f64, each: impl Iterator<Item = f64>) -> Figure {
    let (mut n, mut squares) = (0_u64, 0.0);
    for one in each {
        n += 1;
        squares += (one - estimate) * (one - estimate);
    }
    let ci95 = (n >= 2).then(|| {
        let half = t_quantile(0.975, (n - 1) as f64) * libm::sqrt(squares / (n - 1) as f64 / n as f64);
        [estimate - half, estimate + half]
    });
    Figure { mean: Some(estimate), ci95, n }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(offered: u64, within: u64) -> Replication {
        let mut demand = DemandOutcome::default();
        (demand.counts.offered, demand.counts.served_within) = (offered, within);
        let digest = String::new();
        Replication {
            number: 0,
            digest,
            counted_ms: 1,
            events: 0,
            demands: vec![demand],
            groups: Vec::new(),
            series: Vec::new(),
            by_demand: Vec::new(),
            fairness: Vec::new(),
            waits: Vec::new(),
            campaigns: Vec::new(),
        }
    }

    #[test]
    fn a_ratio_has_the_interval_of_simulate() {
        let pairs = [(100, 80), (140, 90), (60, 55), (90, 70)];
        let rows: Vec<Replication> = pairs.iter().map(|(offered, within)| row(*offered, *within)).collect();
        let prices = Prices(Vec::new());
        let judged = Judged::new(Goal::ServiceLevel, &rows, &prices).expect("somebody asked");
        let (found, known) = (judged.figure(&rows), Figure::ratio(pairs.iter().map(|(y, x)| (*x, *y)), 1.0));
        let close = |a: f64, b: f64| (a - b).abs() < 1e-12;
        assert!(close(found.mean.expect("a mean"), known.mean.expect("a mean")));
        let (found, known) = (found.ci95.expect("an interval"), known.ci95.expect("an interval"));
        assert!(close(found[0], known[0]) && close(found[1], known[1]), "{found:?} {known:?}");
        // One demand is fair to itself, and a figure does not differ from itself.
        assert_eq!(Judged::new(Goal::Fairness, &rows, &prices).map(|gap| gap.estimate), Some(0.0));
        assert_eq!(judged.less(&rows, &judged, &rows).ci95, Some([0.0, 0.0]));
        assert!(Judged::new(Goal::Cost, &rows, &prices).is_none(), "nobody was served");
    }
}
