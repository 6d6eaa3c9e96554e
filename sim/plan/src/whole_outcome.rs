//! [`WholeOutcome`]: a simulation's result together with its campaigns, as it is written, read and merged.

use serde::{Deserialize, Serialize, Serializer};
use tidegate_sim::floor::Setup;
use tidegate_sim::internal::campaigns::{CampaignReport, CampaignRuns};
use tidegate_sim::run::{MergeError, Outcome, Part, ReadError};

/// Everything that a simulation found. Without campaigns, its JSON is that of the [`Outcome`].
#[derive(Clone, Debug)]
pub struct WholeOutcome {
    /// Inbound contacts and agents.
    pub base: Outcome,
    /// Each campaign's counts in each replication.
    pub campaign_runs: CampaignRuns,
}

impl WholeOutcome {
    /// As [`Outcome::new`].
    pub fn new(setup: &Setup, config_sha256: String, seed: u64, antithetic: bool, part: Part) -> Self {
        Self { campaign_runs: CampaignRuns::of(&part).clone(), base: Outcome::new(setup, config_sha256, seed, antithetic, part) }
    }

    /// The campaigns' metrics.
    pub fn campaigns(&self) -> Vec<CampaignReport> {
        self.campaign_runs.reports(self.base.antithetic)
    }

    /// As [`Outcome::read`].
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read(text: &str) -> Result<Self, ReadError> {
        #[derive(Deserialize)]
        struct File {
            #[serde(default)]
            campaign_runs: CampaignRuns,
        }
        let base = Outcome::read(text)?;
        let File { campaign_runs } = serde_json::from_str(text).map_err(|error| ReadError::Json {
            line: error.line(),
            column: error.column(),
            cause: error.to_string(),
        })?;
        let CampaignRuns { names, replications } = &campaign_runs;
        let has_same_runs = replications.keys().eq(base.replications.iter().map(|row| &row.number));
        if replications.values().any(|run| run.len() != names.len()) || !(has_same_runs || names.is_empty()) {
            return Err(ReadError::Unsound("the campaigns do not have one result for each replication"));
        }
        Ok(Self { base, campaign_runs })
    }

    /// As [`Outcome::merge`].
    ///
    /// # Errors
    /// [`MergeError`].
    pub fn merge(shards: Vec<Self>) -> Result<Self, MergeError> {
        let (bases, mut runs): (Vec<_>, Vec<_>) = shards.into_iter().map(|shard| (shard.base, shard.campaign_runs)).unzip();
        let (base, mut campaign_runs) = (Outcome::merge(bases)?, runs.pop().unwrap_or_default());
        for other in runs {
            if other.names != campaign_runs.names {
                let [left, right] = [other.names, campaign_runs.names].map(|names| names.join(", "));
                return Err(MergeError::Differs { field: "campaigns", left, right });
            }
            campaign_runs.merge(other);
        }
        Ok(Self { base, campaign_runs })
    }
}

impl From<Outcome> for WholeOutcome {
    fn from(base: Outcome) -> Self {
        Self { base, campaign_runs: CampaignRuns::default() }
    }
}

impl Serialize for WholeOutcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct File<'a> {
            #[serde(flatten)]
            base: &'a Outcome,
            campaigns: Vec<CampaignReport>,
            campaign_runs: &'a CampaignRuns,
        }
        if self.campaign_runs.is_empty() {
            return self.base.serialize(serializer);
        }
        File { base: &self.base, campaigns: self.campaigns(), campaign_runs: &self.campaign_runs }.serialize(serializer)
    }
}
