//! Trunks: the limited lines of a `[[channel]]`.
//!
//! ```toml
//! [[channel]]
//! name = "phone"
//! trunks = 30
//! ```
//! [`Scenario`] and [`Channel`] are exhaustive and cannot gain a field. So a channel's trunks are held in a further entry at the end
//! of `Scenario::channel`, under a name that no file can write. They then survive every copy that a planner makes of a scenario.
//! Only this module knows that form: use [`Scenario::trunks`] and [`Scenario::set_trunks`].

use super::check::Faults;
use super::file::{Channel, Scenario};
use super::preferred::{self, PreferredAgent};
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Most trunks of a channel.
pub const TRUNKS_MAX: u32 = 1_000_000;
/// Begins the name of an entry that holds trunks.
const MARK: char = '\0';

/// A channel: how concurrent contacts slow an agent down, and how many lines it has.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Channel")]
pub(super) struct Written {
    /// The channel's name.
    name: String,
    /// Handle time multipliers for 1, 2, 3 … concurrent contacts. The first must be 1; the last applies to all higher levels.
    #[serde(default = "no_slow_down")]
    slow_down: Vec<f64>,
    /// Lines shared by all demands on this channel. A call that finds them all busy is blocked. Default: unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    trunks: Option<u32>,
    /// The preferred agents that each contact on this channel comes with, at most 20. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    preferred_agents: Vec<PreferredAgent>,
}

fn no_slow_down() -> Vec<f64> {
    vec![1.0]
}

fn entry(channel: &str, trunks: u32) -> Channel {
    Channel { name: format!("{MARK}{channel}"), slow_down: vec![f64::from(trunks)] }
}

fn find(entries: &[Channel], channel: &str) -> Option<u32> {
    let entry = entries.iter().find(|entry| entry.name.strip_prefix(MARK) == Some(channel))?;
    entry.slow_down.first().map(|trunks| *trunks as u32)
}

fn channels(entries: &[Channel]) -> impl Iterator<Item = &Channel> {
    entries.iter().filter(|entry| !entry.name.starts_with(MARK))
}

impl Scenario {
    /// The channels, without the entries that hold their trunks.
    pub fn channels(&self) -> impl Iterator<Item = &Channel> {
        channels(&self.channel)
    }

    /// The number of trunks of a channel; `None` for no limit.
    pub fn trunks(&self, channel: &str) -> Option<u32> {
        find(&self.channel, channel)
    }

    /// Whether any channel has a limited number of trunks.
    pub fn has_trunks(&self) -> bool {
        self.channel.iter().any(|entry| entry.name.starts_with(MARK) && !entry.name.starts_with(preferred::MARK))
    }

    /// Limits the trunks of one of the scenario's channels, or lifts the limit.
    pub fn set_trunks(&mut self, channel: &str, trunks: Option<u32>) {
        self.channel.retain(|entry| entry.name.strip_prefix(MARK) != Some(channel));
        self.channel.extend(trunks.map(|trunks| entry(channel, trunks)));
    }
}

/// Trunks that no demand uses are a slip in a file. A part of a scenario that a planner simulates alone may have them.
pub(super) fn check_used(scenario: &Scenario, faults: &mut Faults<'_>) {
    for (i, Channel { name, .. }) in scenario.channels().enumerate().take(super::ROWS_MAX) {
        if scenario.trunks(name).is_some() && !scenario.demand.iter().any(|demand| demand.channel.as_ref() == Some(name)) {
            let remedy = format!("add channel = \"{name}\" to each [[demand]] that arrives on these trunks");
            faults.add(&format!("channel[{i}].trunks"), "no demand uses this channel", remedy);
        }
    }
}

pub(super) fn serialize<S: Serializer>(entries: &[Channel], serializer: S) -> Result<S::Ok, S::Error> {
    let written = |Channel { name, slow_down }: &Channel| Written {
        name: name.clone(),
        slow_down: slow_down.clone(),
        trunks: find(entries, name),
        preferred_agents: preferred::find(entries, name),
    };
    channels(entries).map(written).collect::<Vec<_>>().serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Channel>, D::Error> {
    let written = Vec::<Written>::deserialize(deserializer)?;
    if written.iter().any(|channel| channel.name.starts_with(MARK)) {
        return Err(D::Error::custom("a channel's name cannot begin with a null character"));
    }
    let trunks: Vec<Channel> = written.iter().filter_map(|channel| Some(entry(&channel.name, channel.trunks?))).collect();
    let lists: Vec<Channel> =
        written.iter().filter_map(|channel| preferred::entry(&channel.name, &channel.preferred_agents)).collect();
    Ok(written.into_iter().map(|Written { name, slow_down, .. }| Channel { name, slow_down }).chain(trunks).chain(lists).collect())
}
