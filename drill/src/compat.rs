//! The released functions of a [`Script`] that take or give a [`Scenario`], as conversions.

use crate::{Error, Options, Script};
use tidegate_sim::scenario::Scenario;

impl Script {
    /// As [`Self::from_whole`], without peak periods.
    ///
    /// # Errors
    /// The scenario is not valid once scaled, or is too large or too long.
    pub fn new(scenario: Scenario, original_policy: &str, options: Options) -> Result<Self, Error> {
        Self::from_whole(scenario.into(), original_policy, options)
    }

    /// The scenario as it is played, without its peak periods.
    pub fn scenario(&self) -> &Scenario {
        self.setup.scenario()
    }
}
