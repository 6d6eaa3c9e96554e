//! How much busier than forecast the rest of a day will be, going by its first part.
//!
//! A day's counts are Poisson around the forecast times a gamma factor for the day, as in the forecast's own model. That model knows
//! only ordinary days, so the factor's variance is widened when today is too far off to be one.

/// Days differ at least this much, even if the history's did not.
const VARIANCE_MIN: f64 = 0.05 * 0.05;
const VARIANCE_MAX: f64 = 0.5 * 0.5;
/// A deviation counts as unusual beyond three standard deviations of the counts.
const UNUSUAL: f64 = 9.0;
/// The forecast's handle time weighs as much as this many finished contacts.
const HANDLED_PRIOR: f64 = 100.0;

/// What has happened so far, against the forecast for the same time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    pub(super) offered: f64,
    pub(super) expected: f64,
    /// The variance of `offered` beyond Poisson's, from the variation between intervals.
    pub(super) extra_variance: f64,
    pub(super) handled: f64,
    pub(super) handle_s: f64,
    /// What the forecast allowed for the finished contacts.
    pub(super) expected_handle_s: f64,
}

/// Multipliers on the forecast.
#[derive(Clone, Copy, Debug)]
pub(super) struct Update {
    pub(super) volume: f64,
    /// The remaining uncertainty of `volume`, as a coefficient of variation.
    pub(super) volume_cv: f64,
    pub(super) handle_time: f64,
}

impl Evidence {
    pub(super) fn add(&mut self, other: &Self) {
        self.offered += other.offered;
        self.expected += other.expected;
        self.extra_variance += other.extra_variance;
        self.handled += other.handled;
        self.handle_s += other.handle_s;
        self.expected_handle_s += other.expected_handle_s;
    }

    fn dispersion(&self) -> f64 {
        if self.expected > 0.0 { 1.0 + self.extra_variance / self.expected } else { 1.0 }
    }

    /// The squared relative deviation that chance does not explain.
    fn surprise(&self) -> f64 {
        if self.expected <= 0.0 {
            return 0.0;
        }
        let (deviation, noise) = (self.offered - self.expected, self.offered.max(self.expected) * self.dispersion());
        (deviation * deviation - UNUSUAL * noise) / (self.expected * self.expected)
    }

    /// A queue's update. `all` queues together can show an unusual day before any one of them does.
    pub(super) fn update(&self, day_cv: f64, all: &Self) -> Update {
        let variance = self.surprise().max(all.surprise()).clamp(VARIANCE_MIN, VARIANCE_MAX).max(day_cv * day_cv);
        // Contacts at a time when none were expected say nothing about the forecast's level.
        let offered = if self.expected > 0.0 { self.offered } else { 0.0 };
        let (shape, rate) = (1.0 / variance + offered / self.dispersion(), 1.0 / variance + self.expected / self.dispersion());
        let weight = self.handled / (self.handled + HANDLED_PRIOR);
        let slower = if self.expected_handle_s > 0.0 { self.handle_s / self.expected_handle_s - 1.0 } else { 0.0 };
        Update { volume: shape / rate, volume_cv: 1.0 / shape.sqrt(), handle_time: 1.0 + weight * slower }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(offered: f64, expected: f64) -> Evidence {
        Evidence { offered, expected, ..Evidence::default() }
    }

    fn volume(evidence: Evidence, day_cv: f64) -> f64 {
        evidence.update(day_cv, &evidence).volume
    }

    #[test]
    fn an_ordinary_day_gets_the_gamma_poisson_update() {
        assert!((volume(seen(440.0, 400.0), 0.1) - 540.0 / 500.0).abs() < 1e-9);
        let noisy = Evidence { extra_variance: 1_200.0, ..seen(440.0, 400.0) };
        assert!((volume(noisy, 0.1) - 210.0 / 200.0).abs() < 1e-9);
    }

    #[test]
    fn a_few_early_contacts_change_little_and_none_expected_change_nothing() {
        assert!(volume(seen(6.0, 2.0), 0.1) < 1.05);
        assert!((volume(seen(50.0, 0.0), 0.1) - 1.0).abs() < 1e-9);
    }

    #[test]
    fn a_doubled_or_halved_day_is_followed_although_no_earlier_day_varied() {
        assert!((1.9..2.0).contains(&volume(seen(200.0, 100.0), 0.0)));
        assert!((0.5..0.55).contains(&volume(seen(100.0, 200.0), 0.0)));
        let small = seen(30.0, 15.0);
        assert!(volume(small, 0.0) < 1.1 && small.update(0.0, &seen(200.0, 100.0)).volume > 1.7);
    }

    #[test]
    fn handle_times_move_with_the_number_of_finished_contacts() {
        let doubled = |handled: f64| {
            let evidence = Evidence { handled, handle_s: 360.0 * handled, expected_handle_s: 180.0 * handled, ..seen(0.0, 0.0) };
            evidence.update(0.1, &evidence).handle_time
        };
        assert!((doubled(0.0) - 1.0).abs() < 1e-9 && doubled(5.0) < 1.05 && doubled(1_000.0) > 1.9);
    }
}
