//! Waiting lines, which keep an overloaded inbox's visitors away from the node until it is their turn. It reads no clock.
//!
//! The node keeps no list. A visitor's place is their time of arrival less a random head start, and the node publishes the latest
//! place that may connect. That moves at a pace which brings slightly more attempts than the tenant's limit admits.
//!
//! The head start is exponential, so the attempts change smoothly with the turn. In strict order of arrival, everybody would wait for
//! as long as visitors are patient, and the turn would swing between nobody and a crowd.

use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_model::{AccountId, TenantId};

/// The mean head start. Of two visitors who arrive half a minute apart, the later one goes first in one case of forty.
const HEAD_START_S: f64 = 10.0;
/// Attempts that a line aims at, relative to the limit. Without some refusals, the limiter would not try a higher rate.
const SURPLUS: f64 = 1.3;
/// The time constants of the measured attempts and of the pace. Visitors react to a new turn after about two seconds.
const ATTEMPTS_S: f64 = 0.5;
const PACE_S: f64 = 3.0;
/// The pace settles at this power of the wanted attempts over the measured ones.
const GAIN: f64 = 3.0;
/// The range of that ratio.
const RATIO: (f64, f64) = (0.125, 4.0);
/// By what part of itself the aim grows in a second while the node does not limit.
const GROWTH: f64 = 0.1;

/// What the limiter knows of a tenant while the node limits. Rates are per second.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pressure {
    pub capacity: f64,
    pub demand: f64,
    /// Whether it has just had refusals.
    pub is_over: bool,
}

/// How far an inbox's waiting line has come.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Turn {
    /// Visitors whose place is this long ago may connect.
    pub delay: Duration,
    /// The mean head start.
    pub head_start: Duration,
}

#[derive(Debug)]
struct Line {
    delay_s: f64,
    /// The seconds of arrivals that are called in a second.
    pace: f64,
    /// Attempts of called visitors per second: wanted and measured. Others do not count, or they would stop the line.
    aim: f64,
    attempts: f64,
}

/// See the module head.
#[derive(Debug, Default)]
pub(super) struct WaitingLines(BTreeMap<(TenantId, AccountId), Line>);

impl WaitingLines {
    /// A line forms when a visitor asks for it while the tenant has refusals.
    pub(crate) fn turn(&mut self, inbox: (TenantId, AccountId), pressure: Option<Pressure>) -> Option<Turn> {
        if let Some(pressure) = pressure.filter(|pressure| pressure.is_over) {
            let aim = SURPLUS * pressure.capacity;
            let delay_s = HEAD_START_S * (pressure.demand / aim).max(1.0).ln();
            self.0.entry(inbox).or_insert(Line { delay_s, pace: 1.0, aim, attempts: aim });
        }
        let line = self.0.get(&inbox)?;
        Some(Turn { delay: Duration::from_secs_f64(line.delay_s), head_start: Duration::from_secs_f64(HEAD_START_S) })
    }

    pub(crate) fn count_attempt(&mut self, inbox: (TenantId, AccountId)) {
        if let Some(line) = self.0.get_mut(&inbox) {
            line.attempts += 1.0 / ATTEMPTS_S;
        }
    }

    /// A line ends when nobody has to wait and the refusals have stopped.
    pub(crate) fn tick(&mut self, elapsed: Duration, pressure_of: impl Fn(TenantId) -> Option<Pressure>) {
        // Nobody is called during a pause of the host.
        let seconds = elapsed.as_secs_f64().min(ATTEMPTS_S / 2.0);
        self.0.retain(|(tenant, _), line| {
            let pressure = pressure_of(*tenant);
            line.aim = pressure.map_or(line.aim * (1.0 + GROWTH * seconds), |pressure| SURPLUS * pressure.capacity);
            line.attempts -= line.attempts * seconds / ATTEMPTS_S;
            let ratio = (line.aim / line.attempts).clamp(RATIO.0, RATIO.1);
            line.pace *= (ratio / line.pace.powf(GAIN.recip())).powf(seconds / PACE_S);
            line.delay_s += elapsed.as_secs_f64() - line.pace * seconds;
            if line.delay_s > 0.0 {
                return true;
            }
            line.delay_s = 0.0;
            line.pace = line.pace.min(2.0);
            pressure.is_some_and(|pressure| pressure.is_over)
        });
    }
}
