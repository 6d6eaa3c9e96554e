//! How the level of whole days moves: steady growth, or a step to a new level.
//!
//! Either is taken only where the latest weeks show it beyond doubt. Earlier days are then scaled to the present level, so that no
//! average over them lags behind it.

use super::core::Events;
use super::factors::Factors;
use super::series::Series;
use crate::calibrate::contact::DayNumber;

/// The weeks that show growth, and the fewest.
const WEEKS: (i64, usize) = (10, 4);
/// Standard errors by which growth, and a step, must stand out.
const GROWTH_ERRORS: f64 = 6.0;
const STEP_ERRORS: f64 = 6.0;
/// The smallest step, as a logarithm.
const STEP_MIN: f64 = 0.2;
/// The days after a step up and after a step down without which it may be an incident or a holiday, and the most.
const STEP_DAYS: (usize, usize, usize) = (4, 10, 28);
/// The smallest departure of the latest weeks that leaves the level in doubt, as a logarithm.
const UNSETTLED_MIN: f64 = 0.3;
/// A Gamma with a wider deviation has most of its days near zero.
const DIP_DEVIATION_MAX: f64 = 0.6;
/// The part of a week's growth that goes on in the next.
const DAMPING: f64 = 0.98;

/// Growth beyond the last day of a history.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Trend {
    /// The logarithm of the growth in a week.
    pub weekly: f64,
    /// The first day at a new level, and that level over the old one.
    pub step: Option<(DayNumber, f64)>,
    /// The latest weeks' level over that of the weeks before, where it is far off and may not last: a holiday, or a sale.
    pub unsettled: Option<f64>,
    /// After an unsettled fall: the contacts of a week before it.
    pub(super) week_before_dip: Option<f64>,
    last: i64,
}

impl Trend {
    /// Finds the trend of the days before `before`.
    pub(super) fn fit(series: &Series, events: &Events, before: DayNumber) -> Self {
        let Some((last, _)) = series.days.range(..before).next_back() else { return Self::default() };
        let recent = series.days.range(DayNumber(last.0 + 1 - 7 * WEEKS.0)..before).filter(|(day, _)| !events.contains_key(day));
        let totals: Vec<(DayNumber, f64)> = recent.filter_map(|(day, _)| Some((*day, series.total(*day)?))).collect();
        let weekday = Factors::fit(&totals, events).weekday;
        // Quiet weekdays say little about the level.
        let full = totals.iter().filter(|(day, total)| weekday[day.weekday()] >= 0.5 && *total > 0.0);
        let days: Vec<(f64, f64)> =
            full.map(|(day, total)| ((day.0 - last.0) as f64 / 7.0, libm::log(total / weekday[day.weekday()]))).collect();
        let weeks = days.chunk_by(|a, b| a.0.ceil() as i64 == b.0.ceil() as i64).filter(|week| week.len() >= 3);
        let weeks: Vec<(f64, f64)> = weeks.map(|week| (mean(week, |day| day.0), mean(week, |day| day.1))).collect();
        let line = Line::through(&days);
        let step = step(&days, STEP_MIN, STEP_DAYS.2).filter(|(.., squares)| *squares < line.squares);
        let grows = weeks.len() >= WEEKS.1 && [line, Line::through(&weeks)].iter().all(|line| line.errors > GROWTH_ERRORS);
        let has_risen = step.is_some_and(|(_, size, _)| size > 0.0);
        let unsettled = departure(&week_levels(&totals, &weekday, *last)).filter(|_| !grows && !has_risen);
        Self {
            unsettled: unsettled.map(|(size, _)| libm::exp(size)),
            week_before_dip: unsettled
                .filter(|(size, _)| *size < 0.0)
                .map(|(_, level)| libm::exp(level) * weekday.iter().sum::<f64>()),
            weekly: if grows && step.is_none() { line.slope } else { 0.0 },
            step: step.map(|(at, size, _)| (DayNumber(last.0 + (7.0 * days[at].0).round() as i64), libm::exp(size))),
            last: last.0,
        }
    }

    /// A day's level over that of the history's last day. Growth is followed back for as far as it was measured.
    pub fn factor(&self, day: DayNumber) -> f64 {
        let weeks = ((day.0 - self.last) as f64 / 7.0).max(-WEEKS.0 as f64);
        let weeks = if weeks > 0.0 { (1.0 - libm::pow(DAMPING, weeks)) / (1.0 - DAMPING) } else { weeks };
        libm::exp(self.weekly * weeks) / self.step.filter(|(first, _)| day < *first).map_or(1.0, |(_, size)| size)
    }

    /// The relative variance that it adds to a day ahead: growth may stop or double, and an unsettled level may go back.
    pub(super) fn variance(&self, day: DayNumber) -> f64 {
        libm::pow(0.5 * libm::log(self.factor(day)), 2.0) + self.unsettled_variance()
    }

    /// The part of that which every day has.
    pub fn unsettled_variance(&self) -> f64 {
        let size = self.unsettled.unwrap_or(1.0);
        let deviation = (0.5 * libm::log(size)).max(-DIP_DEVIATION_MAX);
        deviation * deviation
    }

    /// Whether it changes any day.
    pub fn moves(&self) -> bool {
        self.weekly.abs() > 0.0 || self.step.is_some()
    }
}

/// Each week's number and the logarithm of its level. All its days count, so that contacts which only move between them do not.
fn week_levels(totals: &[(DayNumber, f64)], weekday: &[f64; 7], last: DayNumber) -> Vec<(f64, f64)> {
    let weeks = totals.chunk_by(|a, b| (last.0 - a.0.0) / 7 == (last.0 - b.0.0) / 7).filter(|week| week.len() >= 3);
    let level = |week: &[(DayNumber, f64)]| {
        week.iter().map(|(_, total)| total).sum::<f64>() / week.iter().map(|(day, _)| weekday[day.weekday()]).sum::<f64>()
    };
    weeks.enumerate().map(|(at, week)| (at as f64, libm::log(level(week)))).filter(|(_, level)| level.is_finite()).collect()
}

/// How far the mean of the last week, or of the last two, lies from the median of the weeks before, if that is far, and that median.
fn departure(weeks: &[(f64, f64)]) -> Option<(f64, f64)> {
    let sizes = [1, 2].into_iter().filter(|latest| weeks.len() >= latest + 3).map(|latest| {
        let (before, since) = weeks.split_at(weeks.len() - latest);
        let mut levels: Vec<f64> = before.iter().map(|week| week.1).collect();
        levels.sort_by(f64::total_cmp);
        let median = levels[levels.len() / 2];
        (mean(since, |week| week.1) - median, median)
    });
    sizes.max_by(|a, b| a.0.abs().total_cmp(&b.0.abs())).filter(|(size, _)| size.abs() > UNSETTLED_MIN)
}

/// A least-squares line.
#[derive(Clone, Copy)]
struct Line {
    slope: f64,
    /// The slope over its standard error.
    errors: f64,
    squares: f64,
}

impl Line {
    fn through(points: &[(f64, f64)]) -> Self {
        let middle = (mean(points, |point| point.0), mean(points, |point| point.1));
        let spread = mean(points, |point| libm::pow(point.0 - middle.0, 2.0));
        let slope = mean(points, |point| (point.0 - middle.0) * (point.1 - middle.1)) / spread;
        let residual = mean(points, |point| libm::pow(point.1 - middle.1 - slope * (point.0 - middle.0), 2.0));
        let count = points.len() as f64;
        Self { slope, errors: slope.abs() * ((count - 2.0) * spread / residual.max(1e-8)).sqrt(), squares: residual * count }
    }
}

fn mean(points: &[(f64, f64)], of: impl Fn(&(f64, f64)) -> f64) -> f64 {
    points.iter().map(of).sum::<f64>() / points.len() as f64
}

/// The step that fits the days best, if every day since lies nearer to the new level: its first day, its size, and the squared error.
/// It is at least `size_min`, and lies within the `latest` days.
pub(super) fn step(days: &[(f64, f64)], size_min: f64, latest: usize) -> Option<(usize, f64, f64)> {
    let tried = (days.len().saturating_sub(latest).max(STEP_DAYS.1)..days.len()).map(|at| {
        let parts = [&days[..at], &days[at..]];
        let levels = parts.map(|part| mean(part, |day| day.1));
        let squares = parts.iter().zip(levels).flat_map(|(part, level)| part.iter().map(move |day| libm::pow(day.1 - level, 2.0)));
        (at, levels, squares.sum::<f64>())
    });
    let (at, [old, new], squares) = tried.min_by(|a, b| a.2.total_cmp(&b.2))?;
    let size = new - old;
    let since = &days[at..];
    let error = (squares / (days.len() - 2) as f64 * (1.0 / at as f64 + 1.0 / since.len() as f64)).sqrt();
    let has_lasted = since.len() >= if size > 0.0 { STEP_DAYS.0 } else { STEP_DAYS.1 };
    let holds = since.iter().all(|day| (day.1 - old) / size > 0.5);
    (has_lasted && holds && size.abs() > size_min.max(STEP_ERRORS * error)).then_some((at, size, squares))
}
