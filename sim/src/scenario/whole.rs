//! [`WholeScenario`]: a scenario with all its settings, as one value, and how it is read and written.

use super::campaign::{self, Campaign};
use super::channel::{ChannelSettings, ChannelTable, PreferredAgent};
use super::fair::FairnessGoals;
use super::file::Scenario;
use super::groups::{AiPool, Group};
use super::pauses::{self, Pauses};
use super::peak_plans::{self, PeakPeriod};
use super::plan::Plan;
use super::turns::{self, DemandTable, Turns};
use serde::de::{Error as _, IntoDeserializer as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use toml::de::{DeTable, DeValue};

/// Everything that a scenario file says.
///
/// Pass this value on, and not its [`base`](Self::base): the base alone has no trunks, preferred agents, turns, peak periods,
/// campaigns or pauses.
#[derive(Clone, Debug, PartialEq)]
pub struct WholeScenario {
    pub(crate) base: Scenario,
    pub(crate) channels: ChannelSettings,
    pub(crate) peak_periods: Vec<PeakPeriod>,
    /// By the demand's name.
    pub(crate) turns: BTreeMap<String, Turns>,
    pub(crate) campaigns: Vec<Campaign>,
    pub(crate) pauses: Option<Pauses>,
}

/// A scenario's outbound campaigns.
pub fn campaigns(scenario: &WholeScenario) -> &[Campaign] {
    &scenario.campaigns
}

/// Replaces a scenario's outbound campaigns.
pub fn set_campaigns(scenario: &mut WholeScenario, campaigns: Vec<Campaign>) {
    scenario.campaigns = campaigns;
}

impl WholeScenario {
    /// Demands, groups, pools and targets.
    pub const fn base(&self) -> &Scenario {
        &self.base
    }

    /// The same, to change. Trunks, preferred agents and turns are found by name, so set them again after a rename.
    pub const fn base_mut(&mut self) -> &mut Scenario {
        &mut self.base
    }

    /// The same settings with a changed copy of the [`base`](Self::base).
    #[must_use]
    pub fn with_base(&self, base: Scenario) -> Self {
        Self {
            base,
            channels: self.channels.clone(),
            peak_periods: self.peak_periods.clone(),
            turns: self.turns.clone(),
            campaigns: self.campaigns.clone(),
            pauses: self.pauses.clone(),
        }
    }

    /// The number of trunks of a channel; `None` for no limit.
    pub fn trunks(&self, channel: &str) -> Option<u32> {
        self.channels.trunks.get(channel).copied()
    }

    /// Whether any channel has a limited number of trunks.
    pub fn has_trunks(&self) -> bool {
        !self.channels.trunks.is_empty()
    }

    /// Limits the trunks of one of the scenario's channels, or lifts the limit.
    pub fn set_trunks(&mut self, channel: &str, trunks: Option<u32>) {
        self.channels.trunks.remove(channel);
        self.channels.trunks.extend(trunks.map(|trunks| (channel.to_owned(), trunks)));
    }

    /// The preferred agents that each contact of a channel comes with.
    pub fn preferred_agents(&self, channel: &str) -> &[PreferredAgent] {
        self.channels.preferred_agents.get(channel).map_or(&[], Vec::as_slice)
    }

    /// Replaces the preferred agents of one of the scenario's channels.
    pub fn set_preferred_agents(&mut self, channel: &str, agents: Vec<PreferredAgent>) {
        self.channels.preferred_agents.remove(channel);
        self.channels.preferred_agents.extend((!agents.is_empty()).then(|| (channel.to_owned(), agents)));
    }

    /// How a demand's conversations go on after the first answer; `None` if they end with it.
    pub fn turns(&self, demand: &str) -> Option<&Turns> {
        self.turns.get(demand)
    }

    /// Whether any demand has more than one turn.
    pub fn has_turns(&self) -> bool {
        self.base.demand.iter().filter_map(|demand| self.turns(&demand.name)).any(|turns| turns.mean() > 1.0)
    }

    /// Replaces the turns of one of the scenario's demands.
    pub fn set_turns(&mut self, demand: &str, turns: Option<Turns>) {
        self.turns.remove(demand);
        self.turns.extend(turns.map(|turns| (demand.to_owned(), turns)));
    }

    /// When the policy's peak plans are switched on.
    pub fn peak_periods(&self) -> &[PeakPeriod] {
        &self.peak_periods
    }

    /// Replaces the peak periods.
    pub fn set_peak_periods(&mut self, periods: Vec<PeakPeriod>) {
        self.peak_periods = periods;
    }

    /// The file's text. Reading it gives this scenario again.
    ///
    /// # Errors
    /// A number that TOML cannot hold; a scenario that [`Self::parse`] gave can always be written.
    pub fn to_toml(&self) -> std::io::Result<String> {
        toml::to_string(self).map_err(std::io::Error::other)
    }

    /// Reads a text without checking it. Errors keep their place in the text, which [`Deserialize`] cannot do.
    pub(crate) fn read(text: &str) -> Result<Self, toml::de::Error> {
        let mut document = DeTable::parse(text)?;
        let mut turns = Vec::new();
        if let Some(DeValue::Array(demands)) = document.get_mut().get_mut("demand").map(|demands| demands.get_mut()) {
            for demand in demands.iter_mut() {
                if let DeValue::Table(table) = demand.get_mut() {
                    turns.push(Turns::take(|key| table.remove(key).map(|value| value.into_deserializer()))?);
                }
            }
        }
        let mut take = |key: &str| document.get_mut().remove(key).map(|tables| tables.into_deserializer());
        let periods = take(peak_plans::KEY).map(Vec::deserialize).transpose()?;
        let channels = take("channel").map(Vec::deserialize).transpose()?;
        let campaigns = take(campaign::KEY).map(Vec::deserialize).transpose()?.unwrap_or_default();
        let pauses = take(pauses::KEY).map(Pauses::deserialize).transpose()?;
        let base = Scenario::deserialize(toml::de::Deserializer::from(document))?;
        Ok(Self { campaigns, pauses, ..Self::of_tables(base, channels, periods, turns) })
    }

    fn of_tables(base: Scenario, channels: Option<Vec<ChannelTable>>, periods: Option<Vec<PeakPeriod>>, turns: Vec<Turns>) -> Self {
        let turns = turns::by_name(&base.demand, turns);
        let (channel, channels) = ChannelSettings::split(channels.unwrap_or_default());
        Self {
            base: Scenario { channel, ..base },
            channels,
            peak_periods: periods.unwrap_or_default(),
            turns,
            campaigns: Vec::new(),
            pauses: None,
        }
    }
}

impl<'de> Deserialize<'de> for WholeScenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let read = |mut document: serde_json::Map<String, serde_json::Value>| {
            let periods = document.remove(peak_plans::KEY).map(Vec::deserialize).transpose()?;
            let channels = document.remove("channel").map(Vec::deserialize).transpose()?;
            let campaigns = document.remove(campaign::KEY).map(Vec::deserialize).transpose()?.unwrap_or_default();
            let pauses = document.remove(pauses::KEY).map(Pauses::deserialize).transpose()?;
            let demands = document.get_mut("demand").and_then(serde_json::Value::as_array_mut).into_iter().flatten();
            let tables = demands.filter_map(serde_json::Value::as_object_mut);
            let turns = tables.map(|table| Turns::take(|key| table.remove(key))).collect::<Result<Vec<_>, _>>()?;
            serde_json::from_value(document.into()).map(|base| Self {
                campaigns,
                pauses,
                ..Self::of_tables(base, channels, periods, turns)
            })
        };
        read(Deserialize::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl Serialize for WholeScenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        /// The tables in the order of a file.
        #[derive(Serialize)]
        struct File<'a> {
            #[serde(flatten)]
            base: Scenario,
            demand: Vec<DemandTable<'a>>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            group: Vec<Group>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            ai: Vec<AiPool>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            channel: Vec<ChannelTable>,
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            peak_plan: &'a [PeakPeriod],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            campaign: &'a [Campaign],
            #[serde(skip_serializing_if = "Option::is_none")]
            pauses: Option<&'a Pauses>,
            #[serde(skip_serializing_if = "Option::is_none")]
            plan: Option<Plan>,
            #[serde(skip_serializing_if = "Option::is_none")]
            fairness: Option<FairnessGoals>,
        }
        let mut base = self.base.clone();
        let channel = self.channels.join(std::mem::take(&mut base.channel));
        let demands = std::mem::take(&mut base.demand).into_iter();
        let demand = demands.map(|demand| DemandTable { turns: self.turns(&demand.name), demand }).collect();
        let (group, ai) = (std::mem::take(&mut base.group), std::mem::take(&mut base.ai));
        File {
            demand,
            group,
            ai,
            channel,
            peak_plan: &self.peak_periods,
            campaign: &self.campaigns,
            pauses: self.pauses.as_ref(),
            plan: base.plan.take(),
            fairness: base.fairness.take(),
            base,
        }
        .serialize(serializer)
    }
}
