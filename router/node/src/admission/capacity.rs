//! Estimates how many new customers a node can take each second, from how late it is. It reads no clock.
//!
//! The limit is a slow [`Estimate::capacity`] times a factor that follows the delay at once. A backlog therefore lowers the limit
//! only while it lasts, and the estimate moves too slowly to chase work that arrives seconds after its customer.

/// Limiting begins when load times seconds of unbroken lateness add up to this. A tick counts for a load of 2 at most.
const ONSET: f64 = 0.5;
/// It begins at the second late tick if the node admits twice its proven rate, and at least this rate. Every further tick of such a
/// surge would admit half a second of work.
const SURGE_MIN: f64 = 200.0;
/// Limiting ends after this long without lateness or a refusal.
const CALM_S: f64 = 2.0;
/// How much of the estimate is added on an idle node.
const HEADROOM: f64 = 0.25;
/// How steeply lateness cuts: a load of 2 leaves three quarters, and a load of 8 one quarter.
const CUT: f64 = 0.15;
/// Below this load the node has time to spare.
const IDLE: f64 = 0.5;
/// An idle node that refuses returns to half of its proven rate after the first time, and tries new rates after the second.
const RESTORE_AFTER_S: f64 = 0.5;
const EXPLORE_AFTER_S: f64 = 2.0;
/// The backlog of a stall is excused for this long at most.
const SETTLING_MAX_S: f64 = 4.0;
/// An overload shows the node's capacity once it has lasted for the first time. That is remembered for the second.
const MEASURED_AFTER_S: f64 = 10.0;
const MEASURED_FOR_S: f64 = 3_600.0;

/// The time constants of the averages.
pub(super) const RECENT_S: f64 = 0.5;
const CAPACITY_S: f64 = 3.0;
const SUSTAINED_S: f64 = 5.0;
const PROVEN_S: f64 = 60.0;

/// What the probes found in a tick.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Reading {
    /// The delay as a fraction of its limit: above 1, the node is late.
    Load(f64),
    /// The disk or the host stood still, which says nothing about capacity.
    Stalled,
}

/// Customers per second, for all tenants together.
#[derive(Clone, Copy, Debug)]
pub(super) struct Estimate {
    /// What the node takes now.
    pub limit: f64,
    /// What it can take on average.
    pub capacity: f64,
    /// The most that it has lately taken for several seconds, and at least the capacity.
    pub proven: f64,
}

/// See the module head.
#[derive(Debug, Default)]
pub(super) struct Estimator {
    /// `None` while the node does not limit.
    capacity: Option<f64>,
    /// Admissions per second, averaged briefly and for longer.
    recent: f64,
    sustained: f64,
    proven: f64,
    load: f64,
    lateness: f64,
    calm_s: f64,
    idle_s: f64,
    settling_s: f64,
    limiting_s: f64,
    /// The sustained rate in the last long overload, and how much longer it is remembered.
    measured: f64,
    measured_s: f64,
}

impl Estimator {
    /// Admissions per second, just now.
    pub(crate) const fn recent(&self) -> f64 {
        self.recent
    }

    /// Admissions per second in a recent, long overload.
    pub(crate) fn measured(&self) -> Option<f64> {
        (self.measured_s > 0.0).then_some(self.measured)
    }

    /// `None` while the node does not limit.
    pub(crate) fn estimate(&self) -> Option<Estimate> {
        self.capacity.map(|capacity| Estimate { limit: capacity * self.factor(), capacity, proven: self.proven.max(capacity) })
    }

    fn factor(&self) -> f64 {
        if self.load > 1.0 { (1.0 + CUT * (self.load - 1.0)).powi(-2) } else { 1.0 + HEADROOM * (1.0 - self.load) }
    }

    /// `admitted` is the rate in this tick, which must be well under [`RECENT_S`]. The capacity never falls below `least`.
    pub(crate) fn tick(&mut self, seconds: f64, reading: Reading, admitted: f64, has_refused: bool, least: f64) {
        self.recent += (admitted - self.recent) * seconds / RECENT_S;
        self.sustained += (admitted - self.sustained) * seconds / SUSTAINED_S;
        self.proven = self.proven.max(self.sustained);
        let Reading::Load(load) = reading else { return };
        let limit = self.estimate().map_or(0.0, |estimate| estimate.limit);
        let (is_late, is_settling) = (load > 1.0, self.settling_s > 0.0);
        let is_surge = is_late && self.lateness > 0.0 && self.recent > SURGE_MIN.max(2.0 * self.proven);
        self.load = load;
        self.settling_s = (self.settling_s - seconds).max(0.0);
        self.lateness = if is_late && !is_settling { self.lateness + load.min(2.0) * seconds } else { 0.0 };
        self.calm_s = if is_late || has_refused { 0.0 } else { self.calm_s + seconds };
        self.idle_s = if load >= IDLE || self.capacity.is_none() { 0.0 } else { self.idle_s + f64::from(has_refused) * seconds };
        if self.lateness > 0.0 {
            self.proven -= self.proven * seconds / PROVEN_S;
        }
        self.limiting_s = if self.capacity.is_some() { self.limiting_s + seconds } else { 0.0 };
        self.measured_s -= seconds;
        if self.lateness > 0.0 && has_refused && self.limiting_s >= MEASURED_AFTER_S {
            (self.measured, self.measured_s) = (self.sustained, MEASURED_FOR_S);
        }
        let towards = |capacity: f64, rate: f64| capacity + (rate - capacity) * seconds / CAPACITY_S;
        let capacity = match self.capacity {
            // What has just been admitted was too much.
            None => (has_refused || is_surge || self.lateness >= ONSET).then(|| self.sustained.max(self.recent / 2.0)),
            Some(_) if self.calm_s >= CALM_S => None,
            // A limit that nobody uses up is no measure of capacity.
            Some(capacity) if is_late && !is_settling => {
                Some(towards(capacity, if has_refused { limit } else { limit.min(admitted) }))
            }
            Some(capacity) if !is_late && has_refused => Some(towards(capacity, limit) * (1.0 + self.growth(capacity) * seconds)),
            unchanged => unchanged,
        };
        self.capacity = capacity.map(|capacity| capacity.max(least));
    }

    /// Excuses the lateness that follows a stall of this length.
    pub(crate) fn note_stall(&mut self, seconds: f64) {
        self.settling_s = (self.settling_s + 1.5 * seconds).min(SETTLING_MAX_S);
    }

    /// By what part of itself the estimate grows in a second, when customers are refused beside an idle CPU.
    fn growth(&self, capacity: f64) -> f64 {
        if self.idle_s >= RESTORE_AFTER_S && capacity < self.proven / 2.0 {
            4.0
        } else {
            ((self.idle_s - EXPLORE_AFTER_S) / 2.0).clamp(0.0, 1.0)
        }
    }
}
