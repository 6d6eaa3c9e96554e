//! [`Planner`]: a scenario and a policy, and the means to simulate changes to them.
//!
//! Every candidate staffing is set up here, so that none is simulated without a setting that `simulate` would use.

use crate::{Effort, Stage};
use tidegate_core::policy::WholePolicy;
use tidegate_sim::floor::{Setup, SetupError};
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::Scenario;

/// Plans staffing and shifts, and scores rosters, for a scenario that has a `[plan]`.
#[derive(Clone, Copy)]
pub struct Planner<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) policy: &'a WholePolicy,
    pub(crate) crew: &'a dyn Crew,
    pub(crate) seed: u64,
    pub(crate) effort: Effort,
    /// Replications of the first look at a roster; up to sixteen times as many where that does not decide.
    pub(crate) replications: u64,
    pub(crate) watch: &'a dyn Fn(Stage, u64),
}

impl<'a> Planner<'a> {
    /// A planner with the scenario's seed and replications. `crew` runs the replications.
    pub fn new(scenario: &'a Scenario, policy: &'a WholePolicy, crew: &'a dyn Crew) -> Self {
        let (seed, replications) = (scenario.seed, scenario.replications.into());
        Self { scenario, policy, crew, seed, effort: Effort::default(), replications, watch: &|_, _| {} }
    }

    /// The planner of a scenario that is ready to simulate.
    pub fn of(setup: &'a Setup, crew: &'a dyn Crew) -> Self {
        Self::new(setup.scenario(), setup.policy(), crew)
    }

    /// The same with another seed.
    #[must_use]
    pub fn with_seed(self, seed: u64) -> Self {
        Self { seed, ..self }
    }

    /// The same with other limits on how much a search simulates.
    #[must_use]
    pub fn with_effort(self, effort: Effort) -> Self {
        Self { effort, ..self }
    }

    /// The same, telling `watch` what it is doing and how many replications are left at most.
    #[must_use]
    pub fn with_progress(self, watch: &'a dyn Fn(Stage, u64)) -> Self {
        Self { watch, ..self }
    }

    /// Sets up a changed copy of the scenario.
    pub(crate) fn setup(&self, staffed: Scenario) -> Result<Setup, SetupError> {
        Setup::with_policy(staffed, "", "", self.policy.clone())
    }
}
