//! The same promotion, larger or smaller: all phases scaled so that the highest is so many times the usual rate.
//!
//! What a phase has above the usual rate (or below it) keeps its proportion to the others. Peaks of a promotion are planned so: three, five and eight times a
//! usual hour. It knows no staffing: that is the planner's.

use super::file::Scenario;
use thiserror::Error;

/// Why a scenario has no such peak.
#[derive(Clone, Copy, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum PeakError {
    /// No phase is above the usual rate.
    #[error("the scenario has no peak; add an arrivals.phase with a factor above 1")]
    NoPhase,
    /// No more than usual.
    #[error("{0} is not a valid peak; write a number above 1 and up to {PEAK_MAX}")]
    NoPeak(f64),
}

/// Highest peak, in usual rates.
pub const PEAK_MAX: f64 = 1_000.0;

impl Scenario {
    /// The scenario with its highest phase at `times` the usual rate. Contacts on top of a phase (`contacts`) grow alike.
    ///
    /// # Errors
    /// [`PeakError`].
    pub fn with_peak(mut self, times: f64) -> Result<Self, PeakError> {
        if !(times > 1.0 && times <= PEAK_MAX) {
            return Err(PeakError::NoPeak(times));
        }
        let phases = |scenario: &Self| -> Vec<f64> {
            let arrivals = scenario.demand.iter().filter_map(|demand| demand.arrivals.as_ref());
            arrivals.flat_map(|arrivals| arrivals.phase.iter().map(|phase| phase.factor)).collect()
        };
        let highest = phases(&self).into_iter().fold(1.0, f64::max);
        if highest <= 1.0 {
            return Err(PeakError::NoPhase);
        }
        let scale = (times - 1.0) / (highest - 1.0);
        for phase in self.demand.iter_mut().filter_map(|demand| demand.arrivals.as_mut()).flat_map(|arrivals| &mut arrivals.phase) {
            // Hours in which fewer come than usual stay as they are.
            if phase.factor > 1.0 {
                phase.factor = 1.0 + scale * (phase.factor - 1.0);
            }
            phase.contacts *= scale;
        }
        Ok(self)
    }
}
