//! The level of a day that has begun: its arrivals over the usual ones, now and for the hours ahead.
//!
//! The level is 1 + day + drift + noise. The first term holds all day, the second fades, and the third is new in each period. Their
//! sizes are not known exactly, so a Kalman filter runs for each of a grid of [`Sizes`], weighted by how well it predicts. Where the
//! latest periods are more than any of them explains, a surge or a slump has begun, and the filters start again from there.

use super::paths::Factor;
use crate::kernel::sample::Uniform;

/// Standard deviations beyond which a count is no longer put down to chance.
pub(crate) const SURPRISE: f64 = 3.5;
/// The period to which the grid's fading refers.
const QUARTER_S: f64 = 900.0;
/// A surge is expected to halve after twice as long as it has lasted, and after two hours at the soonest.
const HALF_LIFE_MIN_S: f64 = 7_200.0;
/// How far a surge may be off in its next hour, as a share of its size.
const SURGE_CV: f64 = 0.25;

/// Contacts that came in a period, and that were expected.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counted {
    /// Contacts that came.
    pub came: f64,
    /// Contacts that were expected; 0 for a period of which nothing is known.
    pub expected: f64,
}

/// The variances of the three terms, and the part of the drift that is left after a period.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sizes {
    pub day: f64,
    pub drift: f64,
    pub noise: f64,
    kept: f64,
}

/// What is known of the day's term and the drift.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Filter {
    pub sizes: Sizes,
    mean: [f64; 2],
    variance: [f64; 2],
    covariance: f64,
    log_likelihood: f64,
}

/// A jump of the level during the day.
#[derive(Clone, Copy, Debug)]
struct Surge {
    /// The level before it.
    usual: f64,
    lasted_s: f64,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Level {
    /// Each with its probability. They follow the level over `base`.
    filters: Vec<(f64, Filter)>,
    base: f64,
    surge: Option<Surge>,
    period_s: f64,
}

impl Counted {
    /// Adds more of both.
    pub fn add(&mut self, came: f64, expected: f64) {
        self.came += came;
        self.expected += expected;
    }

    /// Whether it is no surprise at a level with this mean and variance.
    pub(crate) fn fits(self, level: f64, variance: f64) -> bool {
        let Self { came, expected } = self;
        (came - level * expected).abs() <= SURPRISE * (level * expected + variance * expected * expected).sqrt() + 2.0
    }
}

impl Level {
    /// Today's level, where the sizes are learnt from the periods of earlier days.
    pub(crate) fn learnt(earlier: &[Vec<Counted>], today: &[Counted], period_s: f64) -> Self {
        let fit = |sizes| earlier.iter().flat_map(|day| Filter::new(sizes).over(day).last()).map(|end| end.log_likelihood).sum();
        Self::new(fit, today, period_s)
    }

    /// Today's level, where a forecast says how whole days and single periods vary beyond Poisson.
    pub fn of_forecast(day_cv: f64, interval_cv: f64, today: &[Counted], period_s: f64) -> Self {
        // The tails are heavy, because a history of ordinary days says little about today.
        let near = |variance: f64, cv: f64| {
            let distance = libm::log(variance.sqrt() / cv) / 0.4;
            -2.0 * libm::log1p(distance * distance)
        };
        let fit = |sizes: Sizes| near(sizes.day, day_cv.max(0.05)) + near(sizes.drift + sizes.noise, interval_cv.max(0.03));
        Self::new(fit, today, period_s)
    }

    fn new(log_prior: impl Fn(Sizes) -> f64, today: &[Counted], period_s: f64) -> Self {
        let fresh: Vec<Filter> =
            grid(period_s).map(|sizes| Filter { log_likelihood: log_prior(sizes), ..Filter::new(sizes) }).collect();
        let mut level = Self { filters: Vec::new(), base: 1.0, surge: None, period_s };
        let mut periods = today;
        let mut has_restarted = false;
        loop {
            let scaled: Vec<Counted> = periods.iter().map(|of| Counted { expected: of.expected * level.base, ..*of }).collect();
            let courses: Vec<Vec<Filter>> = fresh.iter().map(|filter| filter.over(&scaled).collect()).collect();
            let before = |period: usize| weighted(courses.iter().map(|course| course[period]));
            let starts = (usize::from(has_restarted)..scaled.len()).filter(|period| scaled[*period].expected > 0.0);
            let jumps = starts.map(|period| (period, jump(&before(period), &scaled[period..])));
            let largest = jumps.max_by(|a, b| a.1.0.total_cmp(&b.1.0)).filter(|(_, (deviations, _))| *deviations > SURPRISE);
            let Some((period, (_, ratio))) = largest else {
                level.filters = before(scaled.len());
                return level;
            };
            // A day that is unusual from its start is a busy day, not a surge.
            if scaled[..period].iter().any(|of| of.expected > 0.0) {
                let usual = level.surge.map_or_else(|| level.base * mean(&before(period), Filter::level), |surge| surge.usual);
                level.surge = Some(Surge { usual, lasted_s: (scaled.len() - period) as f64 * period_s });
            }
            level.base *= ratio;
            periods = &periods[period..];
            has_restarted = true;
        }
    }

    /// The mean of something over the filters.
    pub(crate) fn mean(&self, of: impl Fn(&Filter) -> f64) -> f64 {
        mean(&self.filters, of)
    }

    /// Arrivals over the usual ones, at present.
    pub fn now(&self) -> f64 {
        self.base * self.mean(Filter::level).max(0.0)
    }

    /// Whether the day has left what ordinary days do.
    pub fn is_unusual(&self) -> bool {
        (self.base - 1.0).abs() > 0.1
    }

    /// The level so long after the last period, without the noise of single periods.
    pub fn ahead(&self, after_s: f64) -> Factor {
        let kept = |filter: &Filter| libm::pow(filter.sizes.kept, 0.5 + after_s / self.period_s);
        let level = |filter: &Filter| 1.0 + filter.mean[0] + kept(filter) * filter.mean[1];
        let own = self.mean(level).max(0.0);
        let variance = self.mean(|filter| {
            let kept = kept(filter);
            let drift = kept * kept * filter.variance[1] + (1.0 - kept * kept) * filter.sizes.drift;
            filter.variance[0] + 2.0 * kept * filter.covariance + drift + (level(filter) - own) * (level(filter) - own)
        });
        let steady = Factor { mean: self.base * own, variance: self.base * self.base * variance };
        let Some(Surge { usual, lasted_s }) = self.surge else { return steady };
        let size = steady.mean - usual;
        let left = libm::exp2(-after_s / (2.0 * lasted_s).max(HALF_LIFE_MIN_S));
        let unsure = libm::pow(SURGE_CV * size, 2.0) * (1.0 + after_s / 3_600.0).min(4.0);
        Factor { mean: usual + left * size, variance: steady.variance + unsure }
    }

    /// One course of the next periods. The first shock is the day's; then each period takes one for the drift and one for the noise.
    pub(crate) fn draw<const PERIODS: usize>(&self, shocks: &[f64], stream: &mut impl Uniform) -> [f64; PERIODS] {
        let mut left = stream.next_u01();
        let passed = self.filters.iter().take_while(|(weight, _)| {
            left -= weight;
            left > 0.0
        });
        let Filter { sizes, mean, variance, covariance, .. } = self.filters[passed.count().min(self.filters.len() - 1)].1;
        let day = variance[0].sqrt() * shocks[0];
        let slope = covariance / variance[0];
        let mut drift = mean[1] + slope * day;
        let mut fresh = (variance[1] - slope * covariance).max(0.0);
        std::array::from_fn(|period| {
            drift += fresh.sqrt() * shocks[1 + 2 * period];
            let factor = 1.0 + mean[0] + day + drift + sizes.noise.sqrt() * shocks[2 + 2 * period];
            drift *= sizes.kept;
            fresh = sizes.drift * (1.0 - sizes.kept * sizes.kept);
            self.base * factor.max(0.0)
        })
    }
}

impl Filter {
    fn new(sizes: Sizes) -> Self {
        Self { sizes, mean: [0.0; 2], variance: [sizes.day, sizes.drift], covariance: 0.0, log_likelihood: 0.0 }
    }

    /// The filter before these periods, and after each.
    fn over(self, periods: &[Counted]) -> impl Iterator<Item = Self> {
        std::iter::once(self).chain(periods.iter().scan(self, |filter, period| {
            filter.update(*period);
            Some(*filter)
        }))
    }

    /// One wild period counts only as a surprising one.
    fn update(&mut self, Counted { came, expected }: Counted) {
        let Sizes { kept, drift, .. } = self.sizes;
        self.mean[1] *= kept;
        self.covariance *= kept;
        self.variance[1] = kept * kept * self.variance[1] + (1.0 - kept * kept) * drift;
        if expected <= 0.0 {
            return;
        }
        let variance = self.level_variance() + 1.0 / expected;
        let most = SURPRISE * variance.sqrt();
        let error = (came / expected - self.level()).clamp(-most, most);
        let shared = self.variance.map(|own| own + self.covariance);
        for (term, shared) in shared.into_iter().enumerate() {
            self.mean[term] += shared * error / variance;
            self.variance[term] -= shared * shared / variance;
        }
        self.covariance -= shared[0] * shared[1] / variance;
        self.log_likelihood -= 0.5 * (error * error / variance + libm::log(variance * expected));
    }

    fn level(&self) -> f64 {
        1.0 + self.mean[0] + self.mean[1]
    }

    pub(crate) fn level_variance(&self) -> f64 {
        self.variance[0] + self.variance[1] + 2.0 * self.covariance + self.sizes.noise
    }
}

fn grid(period_s: f64) -> impl Iterator<Item = Sizes> {
    let drifts = || [0.01, 0.03, 0.06, 0.11, 0.2].into_iter().flat_map(|drift| [(drift, 0.6), (drift, 0.85)]);
    let pairs = [0.02, 0.05, 0.08, 0.12, 0.2, 0.35].into_iter().flat_map(move |day| drifts().map(move |drift| (day, drift)));
    pairs.flat_map(move |(day, (drift, kept)): (f64, (f64, f64))| {
        let kept = libm::pow(kept, period_s / QUARTER_S);
        [0.01, 0.04, 0.08, 0.16].map(|noise: f64| Sizes { day: day * day, drift: drift * drift, noise: noise * noise, kept })
    })
}

/// The filters, each with its probability.
fn weighted(filters: impl Iterator<Item = Filter> + Clone) -> Vec<(f64, Filter)> {
    let best = filters.clone().map(|filter| filter.log_likelihood).fold(f64::NEG_INFINITY, f64::max);
    let mut weighted: Vec<(f64, Filter)> = filters.map(|filter| (libm::exp(filter.log_likelihood - best), filter)).collect();
    let all: f64 = weighted.iter().map(|(weight, _)| weight).sum();
    weighted.iter_mut().for_each(|(weight, _)| *weight /= all);
    weighted
}

fn mean(filters: &[(f64, Filter)], of: impl Fn(&Filter) -> f64) -> f64 {
    filters.iter().map(|(weight, filter)| weight * of(filter)).sum()
}

/// By how many standard deviations some periods together differ from what the filters before them expect, and their own level.
fn jump(before: &[(f64, Filter)], periods: &[Counted]) -> (f64, f64) {
    let mut all = Counted::default();
    let mut squares = 0.0;
    for period in periods.iter().filter(|period| period.expected > 0.0) {
        all.add(period.came, period.expected);
        squares += period.expected * period.expected;
    }
    let expected = all.expected * mean(before, Filter::level);
    let lasting = mean(before, |filter| filter.level_variance() - filter.sizes.noise + filter.sizes.drift);
    let variance =
        all.came.max(expected) + lasting * all.expected * all.expected + mean(before, |filter| filter.sizes.noise) * squares;
    ((all.came - expected).abs() / variance.sqrt(), all.came.max(0.5) / all.expected)
}
