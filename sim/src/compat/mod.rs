//! The released functions that take a [`Scenario`] or a [`Policy`], as conversions to [`WholeScenario`] and [`WholePolicy`].
//!
//! Those structs cannot gain a field, so they carry some settings in reserved values. `channels` and `uniform` are the only code that
//! knows the scenario's.

pub(crate) mod channels;
mod uniform;

use crate::floor::{Setup, SetupError};
use crate::internal::{WholeRecording, can_serve, may_get, queues};
use crate::scenario::{Demand, Group, PeakPeriod, Scenario, WholeScenario};
use crate::twin::{Recorded, Recorder, ReplayReport};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use tidegate_core::policy::{FileFaults, Options, PeakPlan, QueueRouting, WholePolicy};
use tidegate_model::TenantId;
use tidegate_model::policy::{Policy, Queue};

/// As [`WholeScenario::parse`], without the peak periods, turns and campaigns.
///
/// # Errors
/// Every fault found.
pub fn parse(file: &str, text: &str) -> Result<Scenario, FileFaults> {
    WholeScenario::parse(file, text).map(|whole| whole.to_released())
}

/// The periods in the text of a scenario; none if [`parse`] cannot read the text.
pub fn peak_periods(text: &str) -> Vec<PeakPeriod> {
    let whole = text.contains("peak_plan").then(|| WholeScenario::read(text).ok()).flatten();
    whole.map(|whole| whole.peak_periods).unwrap_or_default()
}

/// The bank's policy, read and checked.
///
/// # Errors
/// Every fault of a policy file that somebody has changed.
pub fn bank_policy() -> Result<Policy, FileFaults> {
    crate::bank::policy::whole_policy().map(|policy| policy.to_released())
}

impl Scenario {
    /// As [`WholeScenario::check`].
    ///
    /// # Errors
    /// Every fault found; without a text all stand at line 1.
    pub fn check(&self) -> Result<(), FileFaults> {
        WholeScenario::from(self.clone()).check()
    }

    /// As [`WholeScenario::check_against`].
    ///
    /// # Errors
    /// Every name that the policy does not know, and every demand that nobody can ever answer.
    pub fn check_against(&self, policy: &Policy, file: &str, text: &str) -> Result<(), FileFaults> {
        WholeScenario::from(self.clone()).check_against(&policy.clone().into(), file, text)
    }

    /// The file's text. Reading it gives this scenario again.
    ///
    /// # Errors
    /// What the writer says; a scenario that [`parse`] gave can always be written.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        toml::to_string(self)
    }
}

impl Group {
    /// Whether the group's agents may get such a contact at any step of one of its [queues](Demand::queues).
    pub fn may_get(&self, demand: &Demand, policy: &Policy) -> bool {
        may_get(self, demand, &policy.clone().into())
    }

    /// Whether the group's agents may get such a contact at this step of its queue.
    pub fn can_serve(&self, demand: &Demand, queue: &Queue, step: usize) -> bool {
        can_serve(self, demand, queue, &QueueRouting::of(queue), step)
    }
}

impl Demand {
    /// Its queue, and those that it can overflow into by expected wait.
    pub fn queues<'p>(&self, policy: &'p Policy) -> impl Iterator<Item = &'p Queue> {
        let whole = WholePolicy::from(policy.clone());
        let same = |found: &Queue| policy.queues.iter().find(|queue| queue.name == found.name);
        queues(self, &whole).filter_map(same).collect::<Vec<_>>().into_iter()
    }
}

/// What [`Setup::scenario`] and [`Setup::policy`] lend; made when first asked for.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReleasedParts {
    scenario: OnceLock<Scenario>,
    policy: OnceLock<Policy>,
}

impl Setup {
    /// As [`Self::from_policy_text`]. The peak periods, turns and campaigns are read from `text`.
    ///
    /// # Errors
    /// [`SetupError`], with every fault of the part that is wrong.
    pub fn new(scenario: Scenario, file: &str, text: &str, policy_file: &str, policy_text: &str) -> Result<Self, SetupError> {
        let mut whole = WholeScenario::from(scenario.clone());
        let has_more = text.contains("peak_plan") || text.contains("turns") || text.contains("campaign");
        if let Some(read) = has_more.then(|| WholeScenario::read(text).ok()).flatten() {
            (whole.peak_periods, whole.turns, whole.campaigns) = (read.peak_periods, read.turns, read.campaigns);
        }
        let mut setup = Self::from_policy_text(whole, file, text, policy_file, policy_text)?;
        setup.released.scenario = scenario.into();
        Ok(setup)
    }

    /// As [`Self::from_whole`], with the default options and no peak plans.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_policy(scenario: Scenario, file: &str, text: &str, policy: Policy) -> Result<Self, SetupError> {
        let mut setup = Self::from_whole(scenario.clone().into(), file, text, policy.clone().into())?;
        setup.released = ReleasedParts { scenario: scenario.into(), policy: policy.into() };
        Ok(setup)
    }

    /// The same under these policy options. [`Self::with_policy`] starts with the defaults.
    #[must_use]
    pub fn with_options(mut self, options: Options) -> Self {
        self.policy.set_options(options);
        self
    }

    /// The same with the policy's peak plans, switched on in these periods. Call it once; [`Self::new`] does so from the two texts.
    ///
    /// # Errors
    /// A period names no plan, or its plan diverts contacts to a queue that nobody serves.
    pub fn with_peak_plans(mut self, plans: Vec<PeakPlan>, periods: Vec<PeakPeriod>) -> Result<Self, SetupError> {
        self.policy.set_peak_plans(plans);
        self.scenario.set_peak_periods(periods);
        self.scenario.check().map_err(SetupError::Scenario)?;
        self.scenario.check_against(&self.policy, &self.scenario.base().name, "").map_err(SetupError::Scenario)?;
        self.prepare_peak_plans();
        Ok(self)
    }

    /// [`Self::whole_scenario`] without its peak periods and turns.
    pub fn scenario(&self) -> &Scenario {
        self.released.scenario.get_or_init(|| self.scenario.to_released())
    }

    /// [`Self::whole_policy`] without its options and peak plans.
    pub fn policy(&self) -> &Policy {
        self.released.policy.get_or_init(|| self.policy.to_released())
    }

    /// The options of the policy that decides.
    pub fn options(&self) -> Options {
        self.policy.options()
    }

    /// The peak plans of the policy that decides.
    pub fn peak_plans(&self) -> &[PeakPlan] {
        self.policy.peak_plans()
    }

    /// When they are switched on.
    pub fn peak_periods(&self) -> &[PeakPeriod] {
        self.scenario.peak_periods()
    }
}

impl Recorder {
    /// What was written down, each tenant with what the replay kept of its contacts. Options and peak plans are left out.
    pub fn finish(self, replay: &ReplayReport) -> BTreeMap<TenantId, Recorded> {
        let released = |whole: WholeRecording| Recorded { policy: whole.policy.map(|policy| policy.to_released()), ..whole.base };
        WholeRecording::by_tenant(self, replay).into_iter().map(|(id, whole)| (id, released(whole))).collect()
    }
}

impl From<Recorded> for WholeRecording {
    fn from(mut base: Recorded) -> Self {
        Self { policy: base.policy.take().map(WholePolicy::from), base, peak_periods: Vec::new() }
    }
}
