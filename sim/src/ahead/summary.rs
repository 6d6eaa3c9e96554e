//! The answer of a look-ahead: order statistics of the runs.
//!
//! The k-th least and the k-th greatest of n runs enclose one more run with probability 1 - 2k / (n + 1), whatever the distribution.

use super::Snapshot;
use super::estimate::{Model, handled};
use super::variant::Variant;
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
}

/// What a forecast starts from.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Basis {
    /// Length of the history.
    pub history_s: u64,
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
    /// Finished contacts in the history.
    pub handled: usize,
    /// Abandoned contacts in the history.
    pub abandoned: usize,
}

/// One variant, or the difference of two.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outlook {
    /// Ready agents.
    pub agents: i64,
    /// All queues together.
    pub total: Figures,
    /// The queues with traffic.
    pub queues: Vec<QueueFigures>,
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
    /// Share answered within the threshold, of those for whom that is decided by the end of the hour.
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

type Metric = fn(&Stopped) -> Option<f64>;

impl Forecast {
    /// `played` is indexed by run, variant and queue.
    pub(super) fn new(snapshot: &Snapshot, model: &Model<'_>, variants: &[Variant], played: &[Vec<Vec<Stopped>>]) -> Self {
        let outlook = |variant: usize, minus: Option<usize>| {
            let figures = |queues: std::ops::Range<usize>| {
                let sum = |outcomes: &[Stopped]| {
                    let mut sum = Stopped::default();
                    outcomes[queues.clone()].iter().for_each(|outcome| sum.add(outcome));
                    sum
                };
                let runs: Vec<_> = played.iter().map(|run| (sum(&run[variant]), minus.map(|other| sum(&run[other])))).collect();
                Figures::new(&runs)
            };
            let queues = model.queues.iter().enumerate();
            Outlook {
                agents: variants[variant].agents as i64 - minus.map_or(0, |other| variants[other].agents as i64),
                total: figures(0..model.queues.len()),
                queues: queues
                    .map(|(q, queue)| QueueFigures { name: queue.state.name.clone(), figures: figures(q..q + 1) })
                    .collect(),
            }
        };
        let queues = model.queues.iter().map(|queue| {
            let waiting = queue.state.open.iter().filter(|open| open.agent.is_none()).count();
            QueueBasis {
                name: queue.state.name.clone(),
                within_s: queue.state.within_ms as f64 / 1_000.0,
                waiting,
                in_service: queue.state.open.len() - waiting,
                per_hour: (queue.recent_per_ms() * 3_600_000.0).round(),
                handle_s: queue.work.mean_ms().round() / 1_000.0,
                handle_pooled: queue.is_pooled,
                handled: handled(queue.state),
                abandoned: queue.patience.events,
            }
        });
        let simplified: std::collections::BTreeSet<String> = variants.iter().flat_map(Variant::simplified_queues).collect();
        let has_proposal = variants.len() > 1;
        Self {
            runs: played.len(),
            basis: Basis {
                history_s: snapshot.observed_ms / 1_000,
                queues: queues.collect(),
                simplified_queues: simplified.into_iter().collect(),
            },
            current: outlook(0, None),
            proposed: has_proposal.then(|| outlook(1, None)),
            change: has_proposal.then(|| outlook(1, Some(0))),
        }
    }
}

impl Figures {
    /// Of each run's outcome, less the second one if there is one.
    fn new(runs: &[(Stopped, Option<Stopped>)]) -> Self {
        let range = |metric: Metric| {
            let value = |(own, other): &(Stopped, Option<Stopped>)| Some(metric(own)? - other.as_ref().map_or(Some(0.0), metric)?);
            Range::of(runs.iter().filter_map(value).collect())
        };
        Self {
            contacts: range(|run| Some(run.offered as f64)),
            service_level: range(|run| ratio(run.answered_within, run.offered - run.undecided)),
            abandonment: range(|run| ratio(run.abandoned, run.offered)),
            mean_wait_s: range(|run| ratio(run.wait_ms, run.offered * 1_000)),
            waiting_at_end: range(|run| Some(run.waiting as f64)),
        }
    }
}

fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

impl Range {
    fn of(mut values: Vec<f64>) -> Option<Self> {
        values.sort_by(f64::total_cmp);
        let last = values.len().checked_sub(1)?;
        let outside = ((values.len() + 1) / 20).saturating_sub(1);
        // Adding zero turns a negative zero into a plain one.
        let at = |index: usize| (values[index] * 1e4).round() / 1e4 + 0.0;
        Some(Self { low: at(outside), median: at(last / 2), high: at(last - outside) })
    }
}
