//! A queue's arrivals in the next hour, from its usual ones on this weekday and from today's so far.
//!
//! Today's [`Level`] is read by quarters of an hour. How much it may move is learnt by predicting every earlier day from the others.

use super::stored::{QUARTER_MS, SLOT_MS, SLOTS, STORED_DAYS, Slot, window_start};
use super::{HORIZON_MS, History, OBSERVED_MS_MIN};
use crate::calibrate::contact::DayNumber;
use crate::calibrate::stats::quantile;
use crate::forecast::intraday::{Counted, Level};
use crate::forecast::profile;
use crate::forecast::series::Series;
use crate::kernel::sample::Uniform;
use std::collections::BTreeMap;
use tidegate_model::Timestamp;

/// Fewer days say too little about how days differ.
const DAYS_MIN: usize = 5;
/// Slots in a quarter of an hour.
const QUARTER: usize = (QUARTER_MS / SLOT_MS) as usize;
const QUARTER_S: f64 = (QUARTER_MS / 1_000) as f64;
/// Quarters that the next hour touches.
const QUARTERS_AHEAD: usize = 5;
/// Standard normal values that one draw takes.
pub(super) const SHOCKS: usize = 1 + 2 * QUARTERS_AHEAD;
/// The first of them, which decide today's present level.
pub(super) const LEVEL_SHOCKS: usize = 2;

/// Contacts by slot, by day. Today is day zero, so the multiples of seven have its weekday.
type Days = BTreeMap<DayNumber, Vec<f64>>;

/// What is learnt of one queue's arrivals. Times are milliseconds from the start of today's window.
pub(super) struct Pattern {
    /// The ordinary days that it rests on, as days ago.
    pub days: Vec<usize>,
    /// Contacts by slot.
    usual: Vec<f64>,
    now_ms: u64,
    /// Today's window up to now.
    so_far: Counted,
    level: Level,
}

impl Pattern {
    /// None without enough ordinary days, one of them on this weekday.
    pub(super) fn learn(stored: &[Vec<Slot>], recent: &History, now: Timestamp) -> Option<Self> {
        let mut series = Series { id: String::new(), step_s: (SLOT_MS / 1_000) as u32, first: 0, days: observed(stored) };
        let unusual = [QUARTER, 4 * QUARTER].map(|block| unusual_days(&series.days, block)).concat();
        series.days.retain(|day, _| !unusual.contains(day));
        if series.days.len() < DAYS_MIN || same_weekday(&series.days, DayNumber(0)).next().is_none() {
            return None;
        }
        let ago = |day: &DayNumber| day.0.unsigned_abs() as usize;
        let alike = alike_weekdays(&series.days);
        let quarters = |day: &DayNumber| {
            let mut quarters = vec![Counted::default(); SLOTS / QUARTER];
            for (at, (slot, usual)) in stored[ago(day)].iter().zip(usual(&series, &alike, *day)).enumerate() {
                quarters[at / QUARTER].add(slot.contacts, usual * slot.share);
            }
            quarters
        };
        let earlier: Vec<Vec<Counted>> = series.days.keys().map(quarters).collect();
        let (days, now_ms) = (series.days.keys().map(ago).collect(), now.since(window_start(now)).0);
        let usual = usual(&series, &alike, DayNumber(0));
        let level = Level::learnt(&[], &[], QUARTER_S);
        let mut pattern = Self { days, usual, now_ms, so_far: Counted::default(), level };
        let today = pattern.today(&stored[0], recent);
        today.iter().for_each(|quarter| pattern.so_far.add(quarter.came, quarter.expected));
        pattern.level = Level::learnt(&earlier, &today, QUARTER_S);
        Some(pattern)
    }

    /// Today's quarters up to now: from the node's memory as far as that reaches, and before it from the stored slots.
    fn today(&self, stored: &[Slot], recent: &History) -> Vec<Counted> {
        let since_ms = self.now_ms.saturating_sub(recent.observed_ms);
        let mut quarters = vec![Counted::default(); (self.now_ms / QUARTER_MS) as usize + 1];
        let slots: Vec<_> = stored.iter().zip(&self.usual).take((since_ms / SLOT_MS) as usize).enumerate().collect();
        for run in slots.chunk_by(|(_, (one, _)), (_, (next, _))| (one.contacts > 0.0) == (next.contacts > 0.0)) {
            let is_silent = run.iter().all(|(_, (slot, _))| slot.contacts <= 0.0);
            // So long a silence means that the node was down.
            if is_silent && run.iter().map(|(_, (slot, usual))| slot.share * *usual).sum::<f64>() > 5.0 {
                continue;
            }
            run.iter().for_each(|(at, (slot, usual))| quarters[at / QUARTER].add(slot.contacts, slot.share * *usual));
        }
        for (quarter, from_ms) in quarters.iter_mut().zip((0..).step_by(QUARTER_MS as usize)) {
            quarter.expected += self.usual_between(since_ms.max(from_ms), self.now_ms.min(from_ms + QUARTER_MS));
        }
        for spell in recent.spells.iter().filter(|spell| spell.began_ago_ms < self.now_ms - since_ms) {
            quarters[((self.now_ms - spell.began_ago_ms) / QUARTER_MS) as usize].came += 1.0;
        }
        quarters
    }

    fn usual_between(&self, from_ms: u64, until_ms: u64) -> f64 {
        let overlap = |begins: u64| until_ms.min(begins + SLOT_MS).saturating_sub(from_ms.max(begins)) as f64 / SLOT_MS as f64;
        self.usual.iter().zip(0..).map(|(contacts, slot)| contacts * overlap(slot * SLOT_MS)).sum()
    }

    /// The usual contacts in a window that ends now.
    pub(super) fn usual_before(&self, window_ms: f64) -> f64 {
        self.usual_between(self.now_ms.saturating_sub(window_ms as u64), self.now_ms)
    }

    /// The usual contacts in the next hour.
    pub(super) fn usual_ahead(&self) -> f64 {
        self.usual_between(self.now_ms, self.now_ms + HORIZON_MS)
    }

    /// The slots of the next hour: when each ends, from now, and its usual contacts a millisecond.
    pub(super) fn usual_rates(&self) -> impl Iterator<Item = (u64, f64)> {
        let slots = self.now_ms / SLOT_MS..(self.now_ms + HORIZON_MS).div_ceil(SLOT_MS);
        slots.map(|slot| (((slot + 1) * SLOT_MS - self.now_ms).min(HORIZON_MS), self.usual[slot as usize] / SLOT_MS as f64))
    }

    /// Today's rate over the usual one.
    pub(super) fn level(&self) -> f64 {
        self.level.now()
    }

    /// The share of the level's variance between days that today's arrivals leave open.
    pub(super) fn unexplained(&self) -> f64 {
        self.level
            .mean(|filter| (filter.level_variance() - filter.sizes.noise) / (filter.sizes.day + filter.sizes.drift))
            .clamp(0.0, 1.0)
    }

    /// Whether so many contacts in a window that ends now fit today's level, and both fit the earlier days.
    pub(super) fn explains(&self, came: f64, window_ms: f64) -> bool {
        let lately = Counted { came, expected: self.usual_before(window_ms) };
        let lasting = self.level.mean(|filter| filter.sizes.day + filter.sizes.drift);
        window_ms < OBSERVED_MS_MIN as f64
            || (self.so_far.fits(1.0, lasting)
                && lately.fits(1.0, lasting + self.level.mean(|filter| filter.sizes.noise))
                && lately.fits(self.level(), self.level.mean(|filter| filter.level_variance() + filter.sizes.drift)))
    }

    /// One course of the next hour, as [`Self::usual_rates`].
    pub(super) fn draw(&self, shocks: [f64; SHOCKS], stream: &mut impl Uniform) -> Vec<(u64, f64)> {
        let factors: [f64; QUARTERS_AHEAD] = self.level.draw(&shocks, stream);
        let quarter = |until_ms: u64| ((self.now_ms % QUARTER_MS + until_ms - 1) / QUARTER_MS) as usize;
        self.usual_rates().map(|(until_ms, rate)| (until_ms, rate * factors[quarter(until_ms)])).collect()
    }
}

fn total(counts: &[f64]) -> f64 {
    counts.iter().sum()
}

/// The other days with a day's weekday.
fn same_weekday(days: &Days, day: DayNumber) -> impl Iterator<Item = &Vec<f64>> {
    days.iter().filter(move |(other, _)| **other != day && other.weekday() == day.weekday()).map(|(_, counts)| counts)
}

/// The earlier days that are whole, without those before the queue's first contact and those on which the node was down.
fn observed(stored: &[Vec<Slot>]) -> Days {
    let earlier = stored.iter().zip(0_i64..).take(STORED_DAYS + 1).skip(1);
    let whole = earlier.filter(|(slots, _)| slots.len() == SLOTS && slots.iter().all(|slot| slot.share > 0.0));
    let days: Days =
        whole.map(|(slots, ago)| (DayNumber(-ago), slots.iter().map(|slot| slot.contacts / slot.share).collect())).collect();
    let days: Days = days.into_iter().skip_while(|(_, counts)| total(counts) <= 0.0).collect();
    let was_down = |day: DayNumber| {
        let others = || same_weekday(&days, day);
        total(&days[&day]) <= 0.0 && 2 * others().filter(|counts| total(counts) >= 20.0).count() > others().count()
    };
    days.iter().filter(|(day, _)| !was_down(**day)).map(|(day, counts)| (*day, counts.clone())).collect()
}

fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    (!values.is_empty()).then(|| quantile(&values, 0.5))
}

/// The days on which some block of so many slots is far from the median of their weekday: a sale, a holiday, an outage.
fn unusual_days(days: &Days, block: usize) -> Vec<DayNumber> {
    let sums: Days = days.iter().map(|(day, counts)| (*day, counts.chunks(block).map(total).collect())).collect();
    let distance = |one: f64, other: f64| libm::log((one + 0.5) / (other + 0.5)).abs();
    let cells = || sums.iter().flat_map(|(day, sums)| sums.iter().enumerate().map(|(at, sum)| (*day, at, *sum)));
    let of_weekday = |day: DayNumber, at: usize| median(same_weekday(&sums, day).map(|sums| sums[at]));
    let distances = cells().filter_map(|(day, at, sum)| Some(distance(sum, of_weekday(day, at).filter(|usual| *usual >= 20.0)?)));
    // Four standard deviations, and at least a factor of 1.5.
    let far = (6.0 * median(distances).unwrap_or(0.0)).max(0.4);
    let is_unusual = |(day, at, sum): &(DayNumber, usize, f64)| {
        let differs = |usual: f64| distance(*sum, usual) > far && (sum.sqrt() - usual.sqrt()).abs() > 2.5;
        // One or two others may be the unusual ones themselves.
        let is_certain = same_weekday(&sums, *day).count() >= 3;
        of_weekday(*day, *at).is_none_or(differs)
            && (is_certain || median(sums.values().map(|sums| sums[*at])).is_some_and(differs))
    };
    cells().filter(is_unusual).map(|(day, ..)| day).collect()
}

/// The chi-squared distance between the shapes of two lists of counts, by half hour. Chance alone makes it about 1.
fn shape_distance(one: &[f64], other: &[f64]) -> f64 {
    let share = total(one) / (total(one) + total(other));
    let blocks =
        one.chunks(2 * QUARTER).map(total).zip(other.chunks(2 * QUARTER).map(total)).filter(|(ours, theirs)| ours + theirs > 0.0);
    let squares: Vec<f64> = blocks
        .map(|(ours, theirs)| (ours - share * (ours + theirs)) * (ours - share * (ours + theirs)) / (ours + theirs))
        .collect();
    total(&squares) / (share * (1.0 - share)).max(f64::EPSILON) / (squares.len().max(2) - 1) as f64
}

/// For each two weekdays, whether their shapes differ little more than those of two days on one weekday do.
fn alike_weekdays(days: &Days) -> [[bool; 7]; 7] {
    let mut sums = [[0.0; SLOTS]; 7];
    for (day, counts) in days {
        sums[day.weekday()].iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
    }
    let pairs = days.iter().flat_map(|(day, counts)| same_weekday(days, *day).map(|other| shape_distance(counts, other)));
    let most = 3.0 * median(pairs).unwrap_or(1.0).max(1.0);
    sums.map(|one| sums.map(|other| shape_distance(&one, &other) <= most))
}

/// A day's contacts by slot, as the other days predict them: the level from its weekday, and the shape also from those like it.
fn usual(series: &Series, alike: &[[bool; 7]; 7], day: DayNumber) -> Vec<f64> {
    let mut others: Vec<DayNumber> = series.days.keys().copied().filter(|other| *other != day).collect();
    let is_alike = |other: &DayNumber| alike[day.weekday()][other.weekday()];
    if others.iter().any(is_alike) {
        others.retain(is_alike);
    }
    let mut totals: Vec<f64> = same_weekday(&series.days, day).map(|counts| total(counts)).collect();
    if totals.is_empty() {
        totals = others.iter().map(|other| total(&series.days[other])).collect();
    }
    let level = total(&totals) / totals.len() as f64;
    // A slot that has always been empty may still bring somebody.
    let least = 0.5 / (SLOTS * others.len()) as f64;
    let sums: Vec<f64> = (0..SLOTS).map(|at| others.iter().map(|other| series.days[other][at]).sum()).collect();
    let shares = &profile::fit(series, &others).0[day.weekday()];
    let reach = best_reach(&sums);
    (0..SLOTS).map(|at| around(shares, at, reach)).map(|near| (level * total(near) / near.len() as f64).max(least)).collect()
}

/// A slot with as many neighbours on each side, up to `reach`.
fn around(slots: &[f64], at: usize, reach: usize) -> &[f64] {
    let reach = reach.min(at).min(slots.len() - 1 - at);
    &slots[at - reach..=at + reach]
}

/// The reach of the moving average with the least expected error for these Poisson counts (Mallows' Cp). A sharp peak keeps it zero.
fn best_reach(counts: &[f64]) -> usize {
    let error = |reach: usize| {
        let of_slot = |(at, count): (usize, &f64)| {
            let near = around(counts, at, reach);
            let off = count - total(near) / near.len() as f64;
            off * off + 2.0 * count / near.len() as f64
        };
        counts.iter().enumerate().map(of_slot).sum::<f64>()
    };
    (0..=QUARTER).map(|reach| (reach, error(reach))).min_by(|one, other| one.1.total_cmp(&other.1)).map_or(0, |best| best.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chance_is_averaged_away_and_a_sharp_peak_is_not() {
        let mut counts: Vec<f64> = (400_u32..)
            .step_by(5)
            .zip([20.0, -20.0].into_iter().cycle())
            .take(SLOTS)
            .map(|(rising, chance)| f64::from(rising) + chance)
            .collect();
        assert!(best_reach(&counts) >= 2);
        counts[40] *= 2.0;
        assert_eq!(best_reach(&counts), 0);
    }
}
