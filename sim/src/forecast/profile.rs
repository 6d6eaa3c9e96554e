//! Intraday profiles: each weekday's shares of its day by interval.
//!
//! A weekday's own profile is shrunk towards that of all weekdays by its Poisson noise. Neighbouring intervals are averaged where
//! that would have helped on the latest days.

use super::core::recency;
use super::series::Series;
use crate::calibrate::contact::DayNumber;

/// Intervals on each side that a share may be averaged with.
const WIDTHS: [usize; 5] = [0, 1, 2, 4, 8];
/// The latest days, which the width is chosen by and the noise is read from.
const LATEST_DAYS: usize = 21;

/// The shares by weekday and interval of `days`, which ascend, and the width that they were averaged with.
pub(crate) fn fit(series: &Series, days: &[DayNumber]) -> (Vec<Vec<f64>>, usize) {
    let (older, latest) = days.split_at(days.len().saturating_sub(LATEST_DAYS));
    let before = Shapes::of(series, older);
    let error = |width: usize| {
        let shape = before.shrunk(width);
        latest.iter().map(|day| shape_error(series, *day, &shape[day.weekday()])).sum::<f64>()
    };
    let best = WIDTHS.map(|width| (width, error(width))).into_iter().min_by(|a, b| a.1.total_cmp(&b.1));
    let width = best.filter(|_| older.len() >= 8).map_or(0, |best| best.0);
    (Shapes::of(series, days).shrunk(width), width)
}

/// The variance of an interval's own factor: beyond Poisson, given the day's total.
pub(super) fn interval_variance(series: &Series, days: &[DayNumber], shape: &[Vec<f64>]) -> f64 {
    let (mut extra, mut squares) = (0.0, 0.0);
    for day in days.iter().rev().take(LATEST_DAYS) {
        let (Some(total), Some(counts)) = (series.total(*day), series.days.get(day)) else { continue };
        for (y, share) in counts.iter().zip(&shape[day.weekday()]).filter(|(y, _)| y.is_finite()) {
            let mean = total * share;
            // Given the total, a share's count varies a little less than Poisson.
            extra += (y - mean) * (y - mean) - mean * (1.0 - share);
            squares += mean * mean;
        }
    }
    if squares > 0.0 { (extra / squares).max(0.0) } else { 0.0 }
}

/// Sums of counts by weekday and interval, weighted.
struct Shapes {
    counts: Vec<Vec<f64>>,
    /// Variance factor of weighted sums: Σ w² / Σ w of each weekday, at most 1.
    noise: Vec<f64>,
}

impl Shapes {
    fn of(series: &Series, days: &[DayNumber]) -> Self {
        let intervals = series.intervals();
        let mut counts = vec![vec![0.0; intervals]; 7];
        let (mut sums, mut squares) = ([0.0; 7], [0.0; 7]);
        for day in days {
            let Some(observed) = series.days.get(day) else { continue };
            let w = recency(*day, days[days.len() - 1]);
            sums[day.weekday()] += w;
            squares[day.weekday()] += w * w;
            for (sum, y) in counts[day.weekday()].iter_mut().zip(observed) {
                if y.is_finite() {
                    *sum += w * y;
                }
            }
        }
        let noise = sums.iter().zip(&squares).map(|(sum, squares)| if *sum > 0.0 { squares / sum } else { 1.0 }).collect();
        Self { counts, noise }
    }

    /// Shares by weekday, averaged over neighbours and shrunk towards all weekdays'.
    fn shrunk(&self, width: usize) -> Vec<Vec<f64>> {
        let intervals = self.counts.first().map_or(0, Vec::len);
        let averaged: Vec<Vec<f64>> = self.counts.iter().map(|counts| averaged(counts, width)).collect();
        let mut all = vec![0.0; intervals];
        for counts in &averaged {
            for (sum, count) in all.iter_mut().zip(counts) {
                *sum += count;
            }
        }
        let whole = shares(&all);
        averaged
            .iter()
            .zip(&self.noise)
            .map(|(counts, noise)| {
                let total: f64 = counts.iter().sum();
                if total <= 0.0 {
                    return whole.clone();
                }
                let own = shares(counts);
                // Noise of a share of n Poisson counts is share / n; averaging over neighbours divides it.
                let expected: f64 = whole.iter().map(|share| share * noise / total / (2 * width + 1) as f64).sum();
                let found: f64 = own.iter().zip(&whole).map(|(own, all)| (own - all) * (own - all)).sum();
                let keep = if found > 0.0 { (1.0 - expected / found).clamp(0.0, 1.0) } else { 0.0 };
                own.iter().zip(&whole).map(|(own, all)| keep * own + (1.0 - keep) * all).collect()
            })
            .collect()
    }
}

fn averaged(counts: &[f64], width: usize) -> Vec<f64> {
    (0..counts.len())
        .map(|at| {
            let window = &counts[at.saturating_sub(width)..(at + width + 1).min(counts.len())];
            window.iter().sum::<f64>() / window.len() as f64
        })
        .collect()
}

fn shares(counts: &[f64]) -> Vec<f64> {
    let total: f64 = counts.iter().sum();
    let even = 1.0 / counts.len().max(1) as f64;
    counts.iter().map(|count| if total > 0.0 { count / total } else { even }).collect()
}

/// Absolute error of a shape on a day whose total is known.
fn shape_error(series: &Series, day: DayNumber, shape: &[f64]) -> f64 {
    let (Some(total), Some(counts)) = (series.total(day), series.days.get(&day)) else { return 0.0 };
    counts.iter().zip(shape).filter(|(y, _)| y.is_finite()).map(|(y, share)| (y - total * share).abs()).sum()
}
