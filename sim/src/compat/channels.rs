//! Trunks and preferred agents as further entries at the end of `Scenario::channel`, under names that no file can write.

use crate::scenario::{Channel, ChannelSettings, ChannelTable, PreferredAgent, Scenario, WholeScenario};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Begins the name of every such entry. For trunks the channel's name follows, and `slow_down` holds their number.
const MARK: char = '\0';
/// Begins the name of an entry for preferred agents. The channel's name and the list follow as JSON.
const PREFERRED_MARK: &str = "\0\0";

fn is_channel(entry: &Channel) -> bool {
    !entry.name.starts_with(MARK)
}

fn trunks_entry(channel: &str, trunks: u32) -> Channel {
    Channel { name: format!("{MARK}{channel}"), slow_down: vec![f64::from(trunks)] }
}

fn settings(entries: &[Channel]) -> ChannelSettings {
    let mut settings = ChannelSettings::default();
    for Channel { name, slow_down } in entries {
        if let Some(json) = name.strip_prefix(PREFERRED_MARK) {
            settings.preferred_agents.extend(serde_json::from_str::<(String, Vec<PreferredAgent>)>(json).ok());
        } else if let Some((channel, trunks)) = name.strip_prefix(MARK).zip(slow_down.first()) {
            settings.trunks.insert(channel.to_owned(), *trunks as u32);
        }
    }
    settings
}

fn append_settings(channels: &mut Vec<Channel>, settings: &ChannelSettings) {
    let names = || channels.iter().map(|channel| &channel.name);
    let trunks = names().filter_map(|name| Some(trunks_entry(name, *settings.trunks.get(name)?)));
    let lists = names().filter_map(|name| {
        let json = serde_json::json!([name, settings.preferred_agents.get(name)?]);
        Some(Channel { name: format!("{PREFERRED_MARK}{json}"), slow_down: vec![1.0] })
    });
    let entries: Vec<Channel> = trunks.chain(lists).collect();
    channels.extend(entries);
}

/// Takes over the trunks and preferred agents. A [`Scenario`] has no peak periods and no turns.
impl From<Scenario> for WholeScenario {
    fn from(mut base: Scenario) -> Self {
        let channels = settings(&base.channel);
        base.channel.retain(is_channel);
        Self { base, channels, peak_periods: Vec::new(), turns: Default::default(), campaigns: Vec::new(), pauses: None }
    }
}

impl WholeScenario {
    /// The scenario as [`parse`](super::parse) gives it: with trunks and preferred agents, and without peak periods and turns.
    pub fn to_released(&self) -> Scenario {
        let mut scenario = self.base.clone();
        append_settings(&mut scenario.channel, &self.channels);
        scenario
    }
}

impl Scenario {
    /// The channels, without the entries that hold their trunks.
    pub fn channels(&self) -> impl Iterator<Item = &Channel> {
        self.channel.iter().filter(|entry| is_channel(entry))
    }

    /// The number of trunks of a channel; `None` for no limit.
    pub fn trunks(&self, channel: &str) -> Option<u32> {
        settings(&self.channel).trunks.remove(channel)
    }

    /// Whether any channel has a limited number of trunks.
    pub fn has_trunks(&self) -> bool {
        !settings(&self.channel).trunks.is_empty()
    }

    /// Limits the trunks of one of the scenario's channels, or lifts the limit.
    pub fn set_trunks(&mut self, channel: &str, trunks: Option<u32>) {
        self.channel.retain(|entry| entry.name.strip_prefix(MARK) != Some(channel));
        self.channel.extend(trunks.map(|trunks| trunks_entry(channel, trunks)));
    }

    /// The preferred agents that each contact of a channel comes with.
    pub fn preferred_agents(&self, channel: &str) -> Vec<PreferredAgent> {
        settings(&self.channel).preferred_agents.remove(channel).unwrap_or_default()
    }
}

/// Reads a channel's name, and refuses one that would be taken for such an entry.
pub(crate) fn unreserved_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let name = String::deserialize(deserializer)?;
    if name.starts_with(MARK) { Err(D::Error::custom("a channel's name cannot begin with a null character")) } else { Ok(name) }
}

pub(crate) fn serialize<S: Serializer>(entries: &[Channel], serializer: S) -> Result<S::Ok, S::Error> {
    settings(entries).join(entries.iter().filter(|entry| is_channel(entry)).cloned().collect()).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Channel>, D::Error> {
    let (mut channels, settings) = ChannelSettings::split(Vec::<ChannelTable>::deserialize(deserializer)?);
    append_settings(&mut channels, &settings);
    Ok(channels)
}
