//! What a queue's day so far says about its rest: the level of its arrivals, and its handle time.

use tidegate_sim::forecast::Counted;

/// The forecast's handle time weighs as much as this many finished contacts.
const HANDLED_PRIOR: f64 = 100.0;

/// What has happened so far, against the forecast for the same time.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    /// Today's intervals up to the present one.
    pub(super) intervals: Vec<Counted>,
    pub(super) handled: f64,
    pub(super) handle_s: f64,
    /// What the forecast allowed for the finished contacts.
    pub(super) expected_handle_s: f64,
}

impl Evidence {
    pub(super) fn add(&mut self, other: &Self) {
        self.intervals.resize(self.intervals.len().max(other.intervals.len()), Counted::default());
        self.intervals.iter_mut().zip(&other.intervals).for_each(|(own, more)| own.add(more.came, more.expected));
        self.handled += other.handled;
        self.handle_s += other.handle_s;
        self.expected_handle_s += other.expected_handle_s;
    }

    pub(super) fn total(&self) -> Counted {
        let mut total = Counted::default();
        self.intervals.iter().for_each(|interval| total.add(interval.came, interval.expected));
        total
    }

    /// The multiplier on the forecast's handle time.
    pub(super) fn handle_time(&self) -> f64 {
        let slower = if self.expected_handle_s > 0.0 { self.handle_s / self.expected_handle_s - 1.0 } else { 0.0 };
        1.0 + slower * self.handled / (self.handled + HANDLED_PRIOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handle_times_move_with_the_number_of_finished_contacts() {
        let doubled = |handled: f64| {
            Evidence { handled, handle_s: 360.0 * handled, expected_handle_s: 180.0 * handled, ..Evidence::default() }.handle_time()
        };
        assert!((doubled(0.0) - 1.0).abs() < 1e-9 && doubled(5.0) < 1.05 && doubled(1_000.0) > 1.9);
    }
}
