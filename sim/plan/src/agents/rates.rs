//! Counts the rate at which agents return: returns over the seconds spent away, by the time since their last call.
//!
//! A call log shows that an agent is away only while a customer waits for them. An agent-state log shows it at all times.

use super::day::{Day, Gap, Shift, Timeline};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::AgentId;
use tidegate_sim::scenario::{ByPhase, Pauses};

/// Returns without which there is no model.
const RETURNS_MIN: f64 = 100.0;
/// A multiplier is shrunk as if so many returns had shown 1.
const PRIOR_RETURNS: f64 = 20.0;
/// Neighbouring steps stay apart if that gains so much log-likelihood, up to so many steps.
const SPLIT_GAIN: f64 = 4.0;
const STEPS_MAX: usize = 16;
const ROUNDS: usize = 12;

/// Where and by whom time was spent away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Cell {
    bin: usize,
    level: usize,
    team: usize,
    agent: AgentId,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sum {
    returns: f64,
    /// Seconds away, or the returns that these lead one to expect.
    exposure: f64,
}

/// The counts of some days.
pub(super) struct Rates {
    /// The ends of narrow bins. They lie between whole seconds, as the times of most logs do not.
    ends_s: Vec<f64>,
    cells: BTreeMap<Cell, Sum>,
    /// Whether agent states show the returns while nobody waits too.
    pub has_states: bool,
}

impl Sum {
    fn add(&mut self, returns: f64, exposure: f64) {
        self.returns += returns;
        self.exposure += exposure;
    }

    fn log_likelihood(self) -> f64 {
        if self.returns > 0.0 { self.returns * libm::log(self.returns / self.exposure) } else { 0.0 }
    }

    fn factor(self) -> f64 {
        ((self.returns + PRIOR_RETURNS) / (self.exposure + PRIOR_RETURNS)).clamp(Pauses::FACTORS.0, Pauses::FACTORS.1)
    }
}

impl Rates {
    /// `None` if the days show too few returns.
    pub(crate) fn count(days: &[Day]) -> Option<Self> {
        let shifts = || days.iter().flat_map(|day| day.shifts.iter().map(move |shift| (day, shift)));
        let has_states = 2 * shifts().filter(|(_, shift)| shift.logged.is_some()).count() > shifts().count();
        let ends_s = std::iter::successors(Some(0.5), |end_s: &f64| Some(end_s + libm::round(0.06 * end_s).max(1.0)));
        let mut rates = Self { ends_s: ends_s.take_while(|end_s| *end_s < 3_600.0).collect(), cells: BTreeMap::new(), has_states };
        let counted = |shift: &Shift| !has_states || shift.logged.is_some();
        let hidden = shifts()
            .filter(|(_, shift)| has_states && counted(shift))
            .flat_map(|(day, shift)| day.gaps(shift).into_iter().filter(|gap| gap.ends_wait).map(|gap| logged_pause(shift, gap).1));
        let mut hidden_ms: Vec<i64> = hidden.collect();
        hidden_ms.sort_unstable();
        let usual_hidden_ms = hidden_ms.get(hidden_ms.len() / 2).copied().unwrap_or(0);
        for day in days {
            let on_shift = Timeline::of(day.shifts.iter().map(|shift| (shift.from, shift.until)));
            for shift in day.shifts.iter().filter(|shift| counted(shift)) {
                for mut gap in day.gaps(shift) {
                    if has_states {
                        let (paused_ms, rest_ms) = logged_pause(shift, gap);
                        gap.until = gap.from + paused_ms + if gap.ends_wait { rest_ms } else { rest_ms.min(usual_hidden_ms) };
                    }
                    let cell = Cell { bin: 0, level: 0, team: Pauses::team_level(on_shift.before(gap.from)), agent: shift.agent };
                    rates.add(cell, gap, &day.skills[shift.skills].1);
                }
            }
        }
        rates.correct_for_steep_bins();
        (rates.cells.values().map(|sum| sum.returns).sum::<f64>() >= RETURNS_MIN).then_some(rates)
    }

    /// Adds one time away. A return counts as exposed to the end of its bin.
    fn add(&mut self, mut cell: Cell, gap: Gap, waiting: &Timeline) {
        let lasts_s = ((gap.until - gap.from) as f64 / 1e3).min(self.ends_s[self.ends_s.len() - 1] - 1.0);
        let mut after_s = 0.0;
        for (until, level) in waiting.levels(gap.from, gap.until) {
            let until_s = ((until - gap.from) as f64 / 1e3).min(lasts_s);
            cell.level = level;
            while after_s < until_s {
                cell.bin = self.ends_s.partition_point(|end_s| *end_s <= after_s);
                let end_s = self.ends_s[cell.bin].min(until_s);
                if level > 0 || self.has_states {
                    self.cells.entry(cell).or_default().exposure += end_s - after_s;
                }
                after_s = end_s;
            }
        }
        cell.bin = self.ends_s.partition_point(|end_s| *end_s <= lasts_s);
        cell.level = Pauses::queue_level(waiting.before(gap.until));
        if self.has_states || (gap.ends_wait && cell.level > 0) {
            self.cells.entry(cell).or_default().add(1.0, self.ends_s[cell.bin] - lasts_s);
        }
    }

    fn starts_s(&self, bin: usize) -> f64 {
        bin.checked_sub(1).map_or(0.0, |before| self.ends_s[before])
    }

    /// Scales each bin's exposure so that its rate lets the observed share through. After a fixed wrap-up most agents return in one
    /// bin, and the few who pass it take the long pauses.
    fn correct_for_steep_bins(&mut self) {
        let by_bin = self.by_bin();
        let scale = |bin: usize, sum: Sum| {
            let at_risk = sum.exposure / (self.ends_s[bin] - self.starts_s(bin));
            let share = (sum.returns / at_risk).min(sum.returns / (sum.returns + 0.5));
            if share > 0.0 { sum.returns / at_risk / -libm::log1p(-share) } else { 1.0 }
        };
        let scales: Vec<[f64; 2]> = by_bin.iter().enumerate().map(|(bin, sums)| sums.map(|sum| scale(bin, sum))).collect();
        self.cells.iter_mut().for_each(|(cell, sum)| sum.exposure *= scales[cell.bin][cell.level.min(1)]);
    }

    /// By bin: while nobody waits, and while somebody does.
    fn by_bin(&self) -> Vec<[Sum; 2]> {
        let mut sums = vec![[Sum::default(); 2]; self.ends_s.len()];
        self.cells.iter().for_each(|(cell, sum)| sums[cell.bin][cell.level.min(1)].add(sum.returns, sum.exposure));
        sums
    }

    /// The last bin of each step: neighbours are joined for as long as their rates cannot be told apart.
    fn steps(&self) -> Vec<usize> {
        let mut steps: Vec<(usize, [Sum; 2])> = self.by_bin().into_iter().enumerate().collect();
        let joined = |one: [Sum; 2], mut other: [Sum; 2]| {
            other.iter_mut().zip(one).for_each(|(sum, more)| sum.add(more.returns, more.exposure));
            other
        };
        let fit = |sums: [Sum; 2]| sums[0].log_likelihood() + sums[1].log_likelihood();
        loop {
            let gains = steps.windows(2).map(|pair| fit(pair[0].1) + fit(pair[1].1) - fit(joined(pair[0].1, pair[1].1)));
            let least = gains.enumerate().min_by(|a, b| a.1.total_cmp(&b.1));
            let never_ends = steps.last().is_some_and(|(_, sums)| sums[0].returns + sums[1].returns == 0.0);
            let at = match least {
                Some(_) if never_ends => steps.len() - 2,
                Some((at, gain)) if gain < SPLIT_GAIN || steps.len() > STEPS_MAX => at,
                _ => return steps.into_iter().map(|(bin, _)| bin).collect(),
            };
            let (_, sums) = steps.remove(at);
            steps[at].1 = joined(sums, steps[at].1);
        }
    }

    /// The rates with their multipliers, fitted in turn. With `by_agent`, each agent has multipliers too. Without agent states the
    /// rates while nobody waits are those with one waiting.
    pub(crate) fn fit(&self, by_agent: bool) -> (Pauses, BTreeMap<AgentId, ByPhase>) {
        let steps = self.steps();
        let mut base = vec![[1.0; 2]; steps.len()];
        // By the queue's level, the team's, and the agent.
        let mut factors: [BTreeMap<usize, ByPhase>; 3] = Default::default();
        let cells: Vec<_> = (self.cells.iter())
            .map(|(cell, sum)| {
                let keys =
                    [Some(cell.level).filter(|level| *level > 1), Some(cell.team), by_agent.then_some(cell.agent.0 as usize)];
                let phase = Pauses::phase(self.starts_s(cell.bin).midpoint(self.ends_s[cell.bin]));
                (steps.partition_point(|last| *last < cell.bin), cell.level.min(1), keys, phase, *sum)
            })
            .collect();
        let product = |factors: &[BTreeMap<usize, ByPhase>; 3], keys: &[Option<usize>; 3], phase: usize| -> f64 {
            factors.iter().zip(keys).filter_map(|(of, key)| Some(of.get(key.as_ref()?)?[phase])).product()
        };
        for round in 0..=ROUNDS {
            let mut sums = vec![[Sum::default(); 2]; steps.len()];
            for (step, level, keys, phase, sum) in &cells {
                sums[*step][*level].add(sum.returns, sum.exposure * product(&factors, keys, *phase));
            }
            base = sums.into_iter().map(rates_of).collect();
            for kind in (0..3).filter(|_| round < ROUNDS) {
                factors[kind].clear();
                let mut sums: BTreeMap<usize, [Sum; 3]> = BTreeMap::new();
                for (step, level, keys, phase, sum) in &cells {
                    let Some(key) = keys[kind] else { continue };
                    let expected = sum.exposure * base[*step][*level] * product(&factors, keys, *phase);
                    sums.entry(key).or_default()[*phase].add(sum.returns, expected);
                }
                factors[kind] = sums.into_iter().map(|(key, sums)| (key, sums.map(Sum::factor).map(rounded))).collect();
            }
        }
        let of = |kind: usize, key: usize| factors[kind].get(&key).copied().unwrap_or([1.0; 3]);
        let mut pauses = Pauses {
            until_s: steps[..steps.len() - 1].iter().map(|last| self.ends_s[*last]).collect(),
            waiting: base.iter().map(|rates| rates[1]).collect(),
            idle: base.iter().map(|rates| rates[0]).collect(),
            queue: (2..4).map(|level| of(0, level)).collect(),
            team: (0..5).map(|team| of(1, team)).collect(),
            ..Pauses::default()
        };
        keep_in_range(&mut pauses);
        (pauses, factors[2].iter().map(|(agent, factors)| (AgentId(*agent as u32), *factors)).collect())
    }
}

/// A step's rate while nobody waits and while somebody does. Each leans on both together, by as much as two returns.
fn rates_of(sums: [Sum; 2]) -> [f64; 2] {
    let both = (sums[0].returns + sums[1].returns) / (sums[0].exposure + sums[1].exposure).max(f64::MIN_POSITIVE);
    sums.map(|sum| if both > 0.0 { (sum.returns + 2.0) / (sum.exposure + 2.0 / both) } else { 0.0 })
}

/// Rounds the rates, and keeps them within what a scenario takes.
pub(super) fn keep_in_range(pauses: &mut Pauses) {
    let last = pauses.waiting.len() - 1;
    for (step, (waiting, idle)) in pauses.waiting.iter_mut().zip(&mut pauses.idle).enumerate() {
        let least = if step == last { Pauses::RATES.0 } else { 0.0 };
        let ratio = Pauses::RATIO_MAX / 2.0;
        *waiting = rounded(waiting.clamp(least, Pauses::RATES.1));
        *idle = rounded(idle.clamp(*waiting / ratio, *waiting * ratio).clamp(least, Pauses::RATES.1));
    }
}

/// To three significant digits.
pub(super) fn rounded(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

/// Of a gap: the time that agent states show as paused, and the time after the last such pause.
fn logged_pause(shift: &Shift, gap: Gap) -> (i64, i64) {
    let pauses = shift.logged.iter().flatten().map(|(from, until)| (gap.from.max(*from), gap.until.min(*until)));
    let within = pauses.filter(|(from, until)| from < until);
    within.fold((0, gap.until - gap.from), |(paused_ms, _), (from, until)| (paused_ms + until - from, gap.until - until))
}
