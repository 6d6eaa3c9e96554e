//! Arrival rates, handle times and patience, each with its uncertainty.
//!
//! A [`Model`] holds the estimates, and [`Model::draw`] gives one set of values that the history allows. A queue's rate follows its
//! [`Pattern`]. Without one the recent rate holds, and so does the difference from a pattern that does not explain the last minutes.

use super::durations::{Curve, Survival, completed, gamma};
use super::pattern::{LEVEL_SHOCKS, Pattern, SHOCKS};
use super::stored::Shift;
use super::{
    ForecastError, HANDLED_MIN, HORIZON_MS, History, KINDS_MAX, Kind, OBSERVED_MS_MIN, QueueState, Snapshot, Traffic, at_most,
    unknown_queue,
};
use crate::forecast::intraday::SURPRISE;
use crate::kernel::sample::{Uniform, normal_quantile};
use crate::kernel::{Mrg32k3a, Purpose, Streams};
use std::collections::BTreeMap;
use tidegate_model::ClassName;

/// A queue with fewer finished contacts takes the handle times of all queues together.
const OWN_HANDLED_MIN: usize = 10;
/// Patience where nobody has waited yet. It weighs as much as one abandonment.
const PRIOR_PATIENCE_MS: f64 = 300_000.0;
/// Older open contacts count as this old.
const AGE_MS_MAX: u64 = 7 * 24 * 3_600_000;
/// Windows of an arrival rate, in minutes.
const WINDOWS: [u64; 6] = [1, 2, 4, 8, 15, 30];
/// The default of [`Traffic::uncertainty`].
const UNCERTAINTY: f64 = 0.1;
/// The part of the variance between days and hours that all queues share.
const SHARED: f64 = 0.5;
/// A surge grows with the usual rate by at most this factor.
const SURGE_GROWTH_MAX: f64 = 3.0;
/// Beyond so many times the usual rate, a surge is other traffic, of which the usual shape says nothing.
const SURGE_SHAPED_MAX: f64 = 10.0;
/// A queue that usually has fewer contacts in the hour, and has had none lately, is left out.
const USUAL_MIN: f64 = 0.05;

/// A rate in pieces: when each ends, from now, and its arrivals a millisecond.
pub(super) type Rates = Vec<(u64, f64)>;

/// The estimates of a tenant.
pub(super) struct Model<'s> {
    /// Those with traffic.
    pub queues: Vec<QueueModel<'s>>,
    pub demands: Vec<Demand>,
    /// The oldest first.
    pub open: Vec<Placed>,
    pub traffic: &'s Traffic,
    /// The ordinary days whose shifts the runs take in turn.
    pub shifts: Vec<&'s [Shift]>,
}

pub(super) struct QueueModel<'s> {
    pub state: &'s QueueState,
    arrivals: Count,
    pub pattern: Option<Pattern>,
    /// The pattern does not explain the last minutes.
    pub is_unusual: bool,
    stated_per_ms: Option<f64>,
    pub work: Curve,
    pub is_pooled: bool,
    pub patience: Curve,
}

/// One kind of contact in one queue.
pub(super) struct Demand {
    pub queue: usize,
    pub kind: Kind,
    /// Of the queue's arrivals.
    pub share: f64,
}

/// An open contact with its demand.
pub(super) struct Placed {
    pub demand: usize,
    pub age_ms: u64,
    pub agent: Option<usize>,
}

/// The values of one run.
pub(super) struct Drawn {
    pub queues: Vec<DrawnQueue>,
    /// For each open contact, its whole patience or its whole handle time.
    pub lasts_ms: Vec<f64>,
}

pub(super) struct DrawnQueue {
    pub rates: Rates,
    pub work: Survival,
    pub patience: Survival,
}

impl<'s> Model<'s> {
    pub(super) fn new(snapshot: &'s Snapshot, traffic: &'s Traffic) -> Result<Self, ForecastError> {
        if let Some(name) = traffic.per_hour.keys().find(|name| snapshot.queues.iter().all(|queue| queue.name != **name)) {
            return Err(unknown_queue("/traffic/per_hour", name, &snapshot.policy));
        }
        let mut model = Self { queues: Vec::new(), demands: Vec::new(), open: Vec::new(), traffic, shifts: Vec::new() };
        let mut pooled = None;
        for state in &snapshot.queues {
            let stated_per_ms = traffic.per_hour.get(&state.name).map(|per_hour| per_hour / 3_600_000.0);
            let pattern = Pattern::learn(&state.stored.days, &state.waits, snapshot.now);
            let is_expected = stated_per_ms.is_some() || pattern.as_ref().is_some_and(|pattern| pattern.usual_ahead() >= USUAL_MIN);
            if !is_expected && state.waits.spells.is_empty() && state.open.is_empty() {
                continue;
            }
            model.add_demands(state);
            at_most("combinations of queue, class and weight", model.demands.len(), KINDS_MAX)?;
            let is_pooled = handled(state) < OWN_HANDLED_MIN;
            let lists =
                |queue: &'s QueueState| [(&queue.stored.work[..], u64::MAX), (&queue.work.spells[..], queue.work.observed_ms)];
            let all = || Curve::fit(snapshot.queues.iter().flat_map(lists), None);
            let work = if is_pooled {
                pooled.get_or_insert_with(all).clone()
            } else {
                Curve::learn(&state.stored.work, &state.work, None)
            };
            // The recent waits do not say who could abandon, so they would make a mixed queue's customers look too patient.
            let is_mixed = state.mix.iter().any(|kind| !kind.can_abandon) && completed(&state.stored.waits) > 0;
            let waits = if is_mixed { &History::default() } else { &state.waits };
            let patience = Curve::learn(&state.stored.waits, waits, Some(PRIOR_PATIENCE_MS));
            let counts = Count::windows(&state.waits);
            let is_unusual = pattern
                .as_ref()
                .is_some_and(|pattern| counts.iter().any(|count| !pattern.explains(count.contacts, count.window_ms)));
            let arrivals = Count::recent(counts);
            model.queues.push(QueueModel { state, arrivals, pattern, is_unusual, stated_per_ms, work, is_pooled, patience });
        }
        let patterns = || model.queues.iter().filter_map(|queue| queue.pattern.as_ref());
        let is_ordinary = |week: usize| {
            let votes = patterns().filter(|pattern| pattern.days.contains(&(7 * week))).count();
            votes > 0 && 2 * votes >= patterns().count()
        };
        // When half as many agents again have come in for a surge, today has a roster of its own.
        let is_unusual = model.queues.iter().any(|queue| queue.is_unusual);
        let fits_today = |agents: usize| agents > 0 && !(is_unusual && 2 * snapshot.agents.len() > 3 * agents);
        let weeks = snapshot.shifts.iter().zip(1..).filter(|(shifts, week)| fits_today(shifts.len()) && is_ordinary(*week));
        model.shifts = weeks.filter(|_| snapshot.scheduled.is_none()).map(|(shifts, _)| &shifts[..]).collect();
        model.open.sort_by_key(|open| std::cmp::Reverse(open.age_ms));
        Ok(model)
    }

    /// Adds the demands and open contacts of the queue that comes next.
    fn add_demands(&mut self, state: &QueueState) {
        // The open contacts are biased towards the classes that wait longest, so they give the mix only if nothing else does.
        let mut counts: BTreeMap<Kind, f64> = state.open.iter().map(|open| (open.kind, 0.0)).collect();
        let open = state.open.iter().map(|open| &open.kind).filter(|_| state.mix.is_empty());
        state.mix.iter().chain(open).for_each(|kind| *counts.entry(*kind).or_default() += 1.0);
        if counts.is_empty() {
            counts.insert(Kind { class: ClassName::NONE, weight: 1, can_abandon: true }, 1.0);
        }
        let (first, queue, all) = (self.demands.len(), self.queues.len(), counts.values().sum::<f64>());
        self.demands.extend(counts.into_iter().map(|(kind, count)| Demand { queue, kind, share: count / all }));
        for open in &state.open {
            let demand = first + self.demands[first..].partition_point(|demand| demand.kind < open.kind);
            self.open.push(Placed { demand, age_ms: open.age_ms.clamp(1, AGE_MS_MAX), agent: open.agent });
        }
    }

    pub(super) fn check_history(&self, snapshot: &Snapshot) -> Result<(), ForecastError> {
        let finished: usize = snapshot.queues.iter().map(handled).sum();
        let needs_rate =
            |queue: &QueueModel<'_>| queue.pattern.is_none() && (queue.stated_per_ms.is_none() || self.traffic.from_ms > 0);
        let problem = if finished < HANDLED_MIN {
            format!("agents have finished {finished} contacts so far; a forecast needs {HANDLED_MIN}")
        } else if snapshot.observed_ms < OBSERVED_MS_MIN && self.queues.iter().any(needs_rate) {
            let (seen, needed) = (snapshot.observed_ms / 1_000, OBSERVED_MS_MIN / 1_000);
            format!("this node has seen {seen} s of traffic; wait until it has seen {needed} s, or state traffic.per_hour")
        } else {
            return Ok(());
        };
        Err(ForecastError::TooLittleHistory(problem))
    }

    /// Whether some queue's arrivals are learnt from earlier days.
    pub(super) fn is_learnt(&self) -> bool {
        self.queues.iter().any(|queue| queue.pattern.is_some())
    }

    /// Open contacts and expected arrivals.
    pub(super) fn expected_contacts(&self) -> f64 {
        let expected = |queue: &QueueModel<'_>| contacts(&queue.stated(&queue.expected_rates(), self.traffic, [1.0; 2]));
        self.open.len() as f64 + self.queues.iter().map(expected).sum::<f64>()
    }

    pub(super) fn draw(&self, seed: u64, run: u64) -> Drawn {
        let stream = &mut Streams::new(Mrg32k3a::from_seed(seed), run).for_(Purpose::Resampling, 0);
        let uncertainty = self.traffic.uncertainty.unwrap_or(UNCERTAINTY);
        let variance = uncertainty * uncertainty;
        let volume = if variance > 0.0 { gamma(1.0 / variance, stream) * variance } else { 1.0 };
        let shared = if self.is_learnt() { std::array::from_fn(|_| normal_quantile(stream.next_u01())) } else { [0.0; SHOCKS] };
        let queue = |queue: &QueueModel<'_>| DrawnQueue {
            rates: queue.draw_rates(self.traffic, volume, shared, stream),
            work: queue.work.draw(stream),
            patience: queue.patience.draw(stream),
        };
        let queues: Vec<DrawnQueue> = self.queues.iter().map(queue).collect();
        let lasts = |open: &Placed| {
            let (demand, u) = (&self.demands[open.demand], stream.next_u01());
            match open.agent {
                Some(_) => queues[demand.queue].work.beyond(open.age_ms as f64, u),
                None if demand.kind.can_abandon => queues[demand.queue].patience.beyond(open.age_ms as f64, u),
                None => f64::INFINITY,
            }
        };
        Drawn { lasts_ms: self.open.iter().map(lasts).collect(), queues }
    }
}

impl QueueModel<'_> {
    pub(super) fn recent_per_ms(&self) -> f64 {
        self.arrivals.contacts / self.arrivals.window_ms
    }

    /// The rates if nothing is stated.
    pub(super) fn expected_rates(&self) -> Rates {
        match self.pattern.as_ref().filter(|_| !self.is_unusual) {
            Some(pattern) => pattern.usual_rates().map(|(until_ms, rate)| (until_ms, rate * pattern.level())).collect(),
            None => self.continued(self.recent_per_ms(), || 0.5),
        }
    }

    fn draw_rates(&self, traffic: &Traffic, volume: f64, shared: [f64; SHOCKS], stream: &mut impl Uniform) -> Rates {
        let Some(pattern) = self.pattern.as_ref().filter(|_| !self.is_unusual) else {
            let recent = self.arrivals.draw(stream);
            return self.stated(&self.continued(recent, || stream.next_u01()), traffic, [volume; 2]);
        };
        // The error of a level that is read from a queue's own arrivals is its own.
        let of_level = SHARED * pattern.unexplained();
        let shocks = std::array::from_fn(|at| {
            let part = if at < LEVEL_SHOCKS { of_level } else { SHARED };
            part.sqrt() * shared[at] + (1.0 - part).sqrt() * normal_quantile(stream.next_u01())
        });
        let is_guess = self.stated_per_ms.is_some() || (traffic.factor - 1.0).abs() > f64::EPSILON;
        let volumes = [false, is_guess].map(|is_guess| if is_guess || traffic.uncertainty.is_some() { volume } else { 1.0 });
        self.stated(&pattern.draw(shocks, stream), traffic, volumes)
    }

    /// How a recent rate goes on. Of a surge, the share `grows` follows the usual shape, as on a sale day, and the rest comes on top.
    fn continued(&self, recent: f64, grows: impl FnOnce() -> f64) -> Rates {
        let Some(pattern) = &self.pattern else { return vec![(HORIZON_MS, recent)] };
        let (before, grows) = (pattern.usual_before(self.arrivals.window_ms) / self.arrivals.window_ms, grows());
        let rate = |usual: f64| {
            let growth = grows * ((usual / before).min(SURGE_GROWTH_MAX) - 1.0);
            let shaped = recent.min(SURGE_SHAPED_MAX * before) - before;
            if recent < before { usual * recent / before } else { usual + recent - before + shaped * growth }
        };
        pattern.usual_rates().map(|(until_ms, usual)| (until_ms, rate(usual))).collect()
    }

    /// With what the caller expects, and with a factor before and after [`Traffic::from_ms`].
    fn stated(&self, rates: &[(u64, f64)], traffic: &Traffic, volumes: [f64; 2]) -> Rates {
        let (mut pieces, mut from_ms) = (Rates::new(), 0);
        for (until_ms, rate) in rates.iter().copied() {
            if from_ms < traffic.from_ms {
                pieces.push((until_ms.min(traffic.from_ms), rate * volumes[0]));
            }
            if until_ms > traffic.from_ms {
                pieces.push((until_ms, self.stated_per_ms.unwrap_or(rate * traffic.factor) * volumes[1]));
            }
            from_ms = until_ms;
        }
        pieces
    }
}

/// The arrivals of the hour.
pub(super) fn contacts(rates: &[(u64, f64)]) -> f64 {
    let starts = std::iter::once(0).chain(rates.iter().map(|(until_ms, _)| *until_ms));
    rates.iter().zip(starts).map(|((until_ms, rate), from_ms)| rate * (until_ms - from_ms) as f64).sum()
}

/// Finished contacts, recent and stored.
fn handled(queue: &QueueState) -> usize {
    completed(&queue.work.spells) + completed(&queue.stored.work)
}

/// Arrivals in a window that ends now.
#[derive(Clone, Copy)]
struct Count {
    contacts: f64,
    window_ms: f64,
}

impl Count {
    fn windows(waits: &History) -> [Self; WINDOWS.len()] {
        let count = |minutes: u64| {
            let window_ms = (minutes * 60_000).min(waits.observed_ms).max(1);
            let contacts = waits.spells.iter().filter(|spell| spell.began_ago_ms < window_ms).count();
            Self { contacts: contacts as f64, window_ms: window_ms as f64 }
        };
        WINDOWS.map(count)
    }

    /// The longest window in which the rate has not visibly changed, so that a surge of two minutes is not averaged away.
    fn recent(counts: [Self; WINDOWS.len()]) -> Self {
        let is_steady = |at: &usize| counts[..*at].iter().all(|shorter| shorter.fits_into(counts[*at]));
        counts[(0..counts.len()).take_while(is_steady).last().unwrap_or(0)]
    }

    /// At a constant rate its share of a longer window's arrivals is binomial.
    fn fits_into(self, longer: Self) -> bool {
        let share = self.window_ms / longer.window_ms;
        (self.contacts - longer.contacts * share).abs() <= SURPRISE * (longer.contacts * share * (1.0 - share)).sqrt() + 1.0
    }

    /// A rate from the posterior under Jeffreys' prior.
    fn draw(self, stream: &mut impl Uniform) -> f64 {
        if self.window_ms < 1_000.0 { self.contacts / self.window_ms } else { gamma(self.contacts + 0.5, stream) / self.window_ms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ahead::Spell;

    #[test]
    fn a_rate_follows_a_surge_and_otherwise_uses_the_long_window() {
        let every = |step: usize, until: u64| {
            (0..until).step_by(step).map(|began_ago_ms| Spell { began_ago_ms, lasted_ms: 0, is_complete: false })
        };
        let steady = History { observed_ms: 3_600_000, spells: every(1_000, 3_600_000).collect() };
        assert_eq!(Count::recent(Count::windows(&steady)).contacts as u64, 1_800);
        let surge = History { spells: every(1_000, 3_600_000).chain(every(250, 150_000)).collect(), ..steady };
        assert_eq!(Count::recent(Count::windows(&surge)).contacts as u64, 600, "five a second, in the last two minutes");
    }
}
