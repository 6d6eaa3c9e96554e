//! The answer of a look-ahead: order statistics of the runs.
//!
//! The k-th least and the k-th greatest of n runs enclose one more run with probability 1 - 2k / (n + 1), whatever the distribution.
//! So do any two runs that are as many ranks apart, and for a skewed metric those nearer its mode are closer together.

use super::durations::completed;
use super::estimate::{Model, contacts};
use super::variant::{Played, Variant};
use super::{HORIZON_MS, Question, STEP_MS, Snapshot};
use crate::floor::Stopped;
use serde::Serialize;

/// The next hour.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Forecast {
    /// Runs of each variant.
    pub runs: usize,
    /// What was estimated.
    pub basis: Basis,
    /// As things are.
    pub current: Outlook,
    /// Under the proposal.
    pub proposed: Option<Outlook>,
    /// Proposed minus current, run by run.
    pub change: Option<Outlook>,
    /// The compared peak plans, in the order of the question.
    pub peak_plans: Vec<PlanOutlook>,
}

/// The hour with one peak plan switched.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PlanOutlook {
    /// The plan.
    pub name: String,
    /// With it switched.
    pub proposed: Outlook,
    /// That minus the current hour, run by run.
    pub change: Outlook,
}

/// One step of the hour, for all queues together. A share or a mean is none if fewer than half of the runs had a contact for it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Step {
    /// When it ends, after the start of the hour.
    pub until_s: u64,
    /// How many wait on the line when it ends.
    pub waiting: Option<Range>,
    /// How many more then wait for a callback, or for the reply to a message that they left.
    pub deferred: Option<Range>,
    /// Share answered within the threshold, of those for whom that is decided in the step.
    pub service_level: Option<Range>,
    /// Share that abandon, of those who stop waiting in the step.
    pub abandonment: Option<Range>,
    /// Their mean wait.
    pub mean_wait_s: Option<Range>,
}

/// What a forecast starts from.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Basis {
    /// Length of the recent history.
    pub history_s: u64,
    /// The most earlier days that a queue's arrivals are learnt from.
    pub stored_days: usize,
    /// Earlier days whose shift changes are played.
    pub shift_days: usize,
    /// Whether agents start, pause and stop by the published schedule instead.
    pub uses_schedule: bool,
    /// Running outbound campaigns that are played.
    pub campaigns: usize,
    /// The queues with traffic.
    pub queues: Vec<QueueBasis>,
    /// Queues whose `relax` or `preferred_score` the forecast leaves out: its contacts have no own skills or preferred agents.
    pub simplified_queues: Vec<String>,
}

/// The state and estimates of one queue.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct QueueBasis {
    /// The queue.
    pub name: String,
    /// The threshold of its service level.
    pub within_s: f64,
    /// Contacts waiting now.
    pub waiting: usize,
    /// Contacts with ready agents now.
    pub in_service: usize,
    /// The recent arrival rate.
    pub per_hour: f64,
    /// Mean handle time, with wrap-up.
    pub handle_s: f64,
    /// Whether the handle time is that of all queues together.
    pub handle_pooled: bool,
    /// Finished contacts in the recent history.
    pub handled: usize,
    /// Abandoned contacts in the recent history.
    pub abandoned: usize,
    /// Earlier days that its arrivals are learnt from.
    pub stored_days: usize,
    /// Stored handle times.
    pub stored_handled: usize,
    /// Stored abandonments.
    pub stored_abandoned: usize,
    /// Its contacts in this hour of an ordinary such weekday.
    pub usual_contacts: Option<f64>,
    /// Its contacts in the next hour, before what the caller states.
    pub expected_contacts: f64,
    /// Whether the last minutes are unlike the earlier days, so that the forecast follows the recent rate.
    pub unusual: bool,
    /// The share of its arrivals that cannot abandon.
    pub cannot_abandon: f64,
}

/// One variant, or the difference of two.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outlook {
    /// Ready agents.
    pub agents: i64,
    /// Ready agents when the hour ends, after the usual shift changes.
    pub agents_at_end: i64,
    /// All queues together.
    pub total: Figures,
    /// The queues with traffic.
    pub queues: Vec<QueueFigures>,
    /// The course of the hour; empty in a difference.
    pub steps: Vec<Step>,
}

/// The metrics of one queue.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct QueueFigures {
    /// The queue.
    pub name: String,
    /// Its metrics.
    #[serde(flatten)]
    pub figures: Figures,
}

/// Metrics of the contacts that wait now or arrive within the hour. A share is none if no run had a contact.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Figures {
    /// How many ask for an agent.
    pub contacts: Option<Range>,
    /// Share answered within the threshold, of those for whom that is decided. A backlog beyond reach counts as late.
    pub service_level: Option<Range>,
    /// Share that abandon within the hour.
    pub abandonment: Option<Range>,
    /// Mean wait; those still waiting count with their wait so far.
    pub mean_wait_s: Option<Range>,
    /// How many still wait when the hour ends.
    pub waiting_at_end: Option<Range>,
}

/// A median with its 90 % prediction interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Range {
    /// Lower bound.
    pub low: f64,
    /// Median.
    pub median: f64,
    /// Upper bound.
    pub high: f64,
}

/// Fewer runs cannot show which interval is the shortest.
const SHORTEST_RUNS_MIN: usize = 99;

type Metric = fn(&Stopped) -> Option<f64>;

impl Forecast {
    /// `played` is indexed by run and variant.
    pub(super) fn new(
        snapshot: &Snapshot,
        question: &Question,
        model: &Model<'_>,
        variants: &[Variant],
        played: &[Vec<Played>],
    ) -> Self {
        let outlook = |variant: usize, minus: Option<usize>| {
            let figures = |queues: std::ops::Range<usize>| {
                let sum = |outcome: &Played| Stopped::sum(&outcome.queues[queues.clone()]);
                let runs: Vec<_> = played.iter().map(|run| (sum(&run[variant]), minus.map(|other| sum(&run[other])))).collect();
                // Whether a difference excludes zero is a test, which needs equal tails.
                Figures::new(&runs, if model.is_learnt() && minus.is_none() { Range::shortest } else { Range::of })
            };
            let step = |step: u64| {
                let ends = |run: &Vec<Played>| [step - 1, step].map(|at| run[variant].course[at as usize]);
                Step::new(step * STEP_MS / 1_000, &played.iter().map(ends).collect::<Vec<_>>())
            };
            let agents = |count: fn(&Variant) -> i64| count(&variants[variant]) - minus.map_or(0, |other| count(&variants[other]));
            let queues = model.queues.iter().enumerate();
            Outlook {
                agents: agents(Variant::agents),
                agents_at_end: agents(Variant::agents_at_end),
                total: figures(0..model.queues.len()),
                queues: queues
                    .map(|(q, queue)| QueueFigures { name: queue.state.name.clone(), figures: figures(q..q + 1) })
                    .collect(),
                steps: (1..=HORIZON_MS / STEP_MS).filter(|_| minus.is_none()).map(step).collect(),
            }
        };
        let queues = model.queues.iter().enumerate().map(|(q, queue)| {
            let patient = model.demands.iter().filter(|demand| demand.queue == q && !demand.kind.can_abandon);
            let waiting = queue.state.open.iter().filter(|open| open.agent.is_none()).count();
            QueueBasis {
                name: queue.state.name.clone(),
                within_s: queue.state.within_ms as f64 / 1_000.0,
                waiting,
                in_service: queue.state.open.len() - waiting,
                per_hour: (queue.recent_per_ms() * 3_600_000.0).round(),
                handle_s: queue.work.mean_ms().round() / 1_000.0,
                handle_pooled: queue.is_pooled,
                handled: completed(&queue.state.work.spells),
                abandoned: completed(&queue.state.waits.spells),
                stored_days: queue.pattern.as_ref().map_or(0, |pattern| pattern.days.len()),
                stored_handled: completed(&queue.state.stored.work),
                stored_abandoned: completed(&queue.state.stored.waits),
                usual_contacts: queue.pattern.as_ref().map(|pattern| pattern.usual_ahead().round()),
                expected_contacts: contacts(&queue.expected_rates()).round(),
                unusual: queue.is_unusual,
                cannot_abandon: (patient.map(|demand| demand.share).sum::<f64>() * 1e4).round() / 1e4 + 0.0,
            }
        });
        let queues: Vec<QueueBasis> = queues.collect();
        let simplified: std::collections::BTreeSet<String> = variants.iter().flat_map(Variant::simplified_queues).collect();
        let has_proposal = question.proposal.is_some();
        let plans = question.compared_plans_ms.iter().zip(1 + usize::from(has_proposal)..);
        let plans = plans.map(|((name, _), at)| PlanOutlook {
            name: name.clone(),
            proposed: outlook(at, None),
            change: outlook(at, Some(0)),
        });
        Self {
            runs: played.len(),
            basis: Basis {
                history_s: snapshot.observed_ms / 1_000,
                stored_days: queues.iter().map(|queue| queue.stored_days).max().unwrap_or(0),
                shift_days: model.shifts.len(),
                uses_schedule: snapshot.scheduled.is_some(),
                campaigns: snapshot.campaigns.len(),
                queues,
                simplified_queues: simplified.into_iter().collect(),
            },
            current: outlook(0, None),
            proposed: has_proposal.then(|| outlook(1, None)),
            change: has_proposal.then(|| outlook(1, Some(0))),
            peak_plans: plans.collect(),
        }
    }
}

impl Figures {
    /// Of each run's outcome, less the second one if there is one. `skewed` makes the intervals of the shares and of the wait.
    fn new(runs: &[(Stopped, Option<Stopped>)], skewed: fn(Vec<f64>) -> Option<Range>) -> Self {
        let values = |metric: Metric| -> Vec<f64> {
            let value = |(own, other): &(Stopped, Option<Stopped>)| Some(metric(own)? - other.as_ref().map_or(Some(0.0), metric)?);
            runs.iter().filter_map(value).collect()
        };
        Self {
            contacts: Range::of(values(|run| Some(run.offered as f64))),
            service_level: skewed(values(|run| ratio(run.answered_within, run.offered - run.undecided))),
            abandonment: skewed(values(|run| ratio(run.abandoned, run.offered))),
            mean_wait_s: skewed(values(|run| ratio(run.wait_ms, run.offered * 1_000))),
            waiting_at_end: Range::of(values(|run| Some(run.waiting as f64))),
        }
    }
}

impl Step {
    /// Of each run's counts at the step's start and at its end.
    fn new(until_s: u64, runs: &[[Stopped; 2]]) -> Self {
        type Count = fn(&Stopped) -> u64;
        let level = |count: Count| Range::of(runs.iter().map(|[_, end]| count(end) as f64).collect());
        let rate = |part: Count, whole: Count| {
            let of_run =
                |[start, end]: &[Stopped; 2]| ratio(part(end).saturating_sub(part(start)), whole(end).saturating_sub(whole(start)));
            let values: Vec<f64> = runs.iter().filter_map(of_run).collect();
            Some(values).filter(|values| 2 * values.len() >= runs.len()).and_then(Range::of)
        };
        Self {
            until_s,
            waiting: level(|run| run.waiting - run.deferred),
            deferred: level(|run| run.deferred),
            service_level: rate(|run| run.answered_within, |run| run.offered - run.undecided),
            abandonment: rate(|run| run.abandoned, |run| run.offered - run.waiting),
            mean_wait_s: rate(|run| run.wait_ms - run.open_wait_ms, |run| (run.offered - run.waiting) * 1_000),
        }
    }
}

fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

impl Range {
    /// With equal tails.
    pub fn of(mut values: Vec<f64>) -> Option<Self> {
        values.sort_by(f64::total_cmp);
        let last = values.len().checked_sub(1)?;
        let outside = ((values.len() + 1) / 20).saturating_sub(1);
        Some(Self::between(&values, outside, last - outside))
    }

    /// The shortest interval. Choosing it favours runs that lie close by chance, which one more rank in a hundred makes up for.
    fn shortest(mut values: Vec<f64>) -> Option<Self> {
        if values.len() < SHORTEST_RUNS_MIN {
            return Self::of(values);
        }
        values.sort_by(f64::total_cmp);
        let gaps = values.len() + 1;
        let ranks = gaps - gaps / 10 + gaps.div_ceil(100);
        let width = |low: &usize| values[low + ranks] - values[*low];
        let low = (0..values.len() - ranks).min_by(|one, other| width(one).total_cmp(&width(other)))?;
        Some(Self::between(&values, low, low + ranks))
    }

    fn between(sorted: &[f64], low: usize, high: usize) -> Self {
        // Adding zero turns a negative zero into a plain one.
        let at = |index: usize| (sorted[index] * 1e4).round() / 1e4 + 0.0;
        Self { low: at(low), median: at((sorted.len() - 1) / 2), high: at(high) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::Mrg32k3a;

    #[test]
    fn the_shortest_interval_holds_nine_tenths_of_a_skewed_distribution() {
        // The sum of three exponentials.
        let below = |x: f64| 1.0 - libm::exp(-x) * (1.0 + x + x * x / 2.0);
        let mut stream = Mrg32k3a::from_seed(1);
        for runs in [19, 99, 139, 199] {
            let (mut held, mut widths) = (0.0, [0.0; 2]);
            for _ in 0..1_000 {
                let values: Vec<f64> = (0..runs).map(|_| (0..3).map(|_| -libm::log(stream.next_u01())).sum()).collect();
                let [short, equal] = [Range::shortest(values.clone()), Range::of(values)].map(|range| range.expect("runs"));
                held += (below(short.high) - below(short.low)) / 1_000.0;
                widths = [widths[0] + short.high - short.low, widths[1] + equal.high - equal.low];
            }
            assert!((0.895..0.91).contains(&held), "{runs} runs: {held}");
            assert!(runs < SHORTEST_RUNS_MIN || widths[0] < 0.98 * widths[1], "{runs} runs: {widths:?}");
        }
    }
}
