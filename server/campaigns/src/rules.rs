//! A campaign's [`Rules`] as they are written, and the [`Effective`] ones with the preset and the defaults filled in.

use super::calendar::Calendar;
use super::error::{Error, Result, text};
use super::presets::{Preset, defaults};
use super::row::Row;
use super::zones;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use utoipa::ToSchema;

pub(super) const DAY_MS: u64 = 86_400_000;
/// The longest that a rule looks back at an address.
pub(super) const HISTORY_DAYS: u32 = 31;
pub(super) const DELAY_S_MAX: u32 = 90 * 86_400;
const RETRIED: [&str; 8] = ["busy", "no_answer", "machine", "abandoned", "rejected", "failed", "lost", "skipped"];

/// Who may be contacted, when and how often. An absent key takes the preset's value, or else the default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignRules)]
pub(crate) struct Rules {
    /// Supplies the values of the keys that are absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    preset: Option<Preset>,
    /// Rows without a record of consent end as `no_consent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    consent_required: Option<bool>,
    /// Calling hours in the callee's zone, such as `{"mon-fri": "09:00-18:00"}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    hours: Option<BTreeMap<String, String>>,
    /// Days without attempts: `2027-12-25`, `2027-02-06..2027-02-12`, or `12-25` for every year.
    #[serde(skip_serializing_if = "Option::is_none")]
    holidays: Option<Vec<String>>,
    /// The time zone of rows that have none, and whose number does not tell.
    #[serde(skip_serializing_if = "Option::is_none")]
    zone: Option<String>,
    /// Time zones by the start of a number. They come before the built-in ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    zones: Option<BTreeMap<String, Vec<String>>>,
    /// Attempts for a row in total.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 20)]
    attempts_max: Option<u32>,
    /// Attempts for a row in any 24 hours.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 20)]
    attempts_per_day: Option<u32>,
    /// Attempts for an address, counted over all campaigns.
    #[serde(skip_serializing_if = "Option::is_none")]
    address_limits: Option<Vec<AddressLimit>>,
    /// Seconds before a retry, by result. A result that is absent is not retried.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_after_s: Option<BTreeMap<String, u32>>,
    /// Seconds before another call, by the agent's disposition.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_dispositions_s: Option<BTreeMap<String, u32>>,
    /// How long a call rings.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 120)]
    ring_s: Option<u32>,
    /// The campaign's highest rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 60000)]
    attempts_per_minute: Option<u32>,
    /// Predictive mode: the most abandoned calls, of those that a person answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 10)]
    abandon_cap_percent: Option<f64>,
    /// For this long after an abandoned call, a number is called only with an agent reserved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 744)]
    agent_only_after_abandoned_h: Option<u32>,
}

/// Whether do-not-call entries with the scope `marketing` stop a campaign. `unless_consent` spares rows with a record of consent.
/// `exempt` is for a campaign that is not marketing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignRegisterRule)]
pub(crate) enum Register {
    #[default]
    Applies,
    UnlessConsent,
    Exempt,
}

/// At most so many attempts in any period of so many days.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignAddressLimit)]
pub(crate) struct AddressLimit {
    pub(crate) attempts: u32,
    pub(crate) days: u32,
}

/// See [`Rules`]. The default permits nothing.
#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Effective {
    pub(crate) consent_required: bool,
    /// It is the campaign's, because the released list of rules is closed.
    #[serde(skip)]
    pub(crate) register: Register,
    hours: BTreeMap<String, String>,
    holidays: Vec<String>,
    zone: Option<String>,
    zones: BTreeMap<String, Vec<String>>,
    pub(crate) attempts_max: u32,
    pub(crate) attempts_per_day: u32,
    pub(crate) address_limits: Vec<AddressLimit>,
    pub(crate) retry_after_s: BTreeMap<String, u32>,
    pub(crate) retry_dispositions_s: BTreeMap<String, u32>,
    pub(crate) ring_s: u32,
    pub(crate) attempts_per_minute: u32,
    pub(crate) abandon_cap_percent: f64,
    pub(crate) agent_only_after_abandoned_h: u32,
    #[serde(skip)]
    pub(crate) calendar: Calendar,
}

impl Rules {
    /// A preset, or the defaults, with every key.
    pub(super) fn of(preset: Option<Preset>) -> Result<Self> {
        serde_json::from_value(Self { preset, ..Self::default() }.filled()).map_err(Error::internal)
    }

    fn filled(&self) -> Value {
        let layers = [defaults(), self.preset.map(Preset::values).unwrap_or_default(), json!(self)];
        Value::Object(layers.iter().filter_map(Value::as_object).flat_map(Clone::clone).collect())
    }

    fn compile(&self) -> Result<Effective> {
        let rules: Effective = serde_json::from_value(self.filled()).map_err(Error::internal)?;
        Ok(Effective { calendar: Calendar::new(&rules.hours, &rules.holidays)?, ..rules })
    }

    pub(crate) fn effective(&self) -> Effective {
        self.compile().unwrap_or_default()
    }

    pub(crate) fn check(&self) -> Result<()> {
        let rules = self.compile()?;
        within("/attempts_max", rules.attempts_max, 1..=20)?;
        within("/attempts_per_day", rules.attempts_per_day, 1..=20)?;
        within("/ring_s", rules.ring_s, if matches!(self.preset, Some(Preset::Us | Preset::Uk)) { 15..=120 } else { 1..=120 })?;
        within("/attempts_per_minute", rules.attempts_per_minute, 1..=60_000)?;
        within("/abandon_cap_percent", rules.abandon_cap_percent, 0.0..=10.0)?;
        within("/agent_only_after_abandoned_h", rules.agent_only_after_abandoned_h, 0..=HISTORY_DAYS * 24)?;
        at_most("/holidays", rules.holidays.len(), 400)?;
        at_most("/zones", rules.zones.len(), 1_000)?;
        at_most("/address_limits", rules.address_limits.len(), 4)?;
        at_most("/retry_dispositions_s", rules.retry_dispositions_s.len(), 100)?;
        for (index, limit) in rules.address_limits.iter().enumerate() {
            within(&format!("/address_limits/{index}/attempts"), limit.attempts, 1..=100)?;
            within(&format!("/address_limits/{index}/days"), limit.days, 1..=HISTORY_DAYS)?;
        }
        for (field, delays) in [("/retry_after_s", &rules.retry_after_s), ("/retry_dispositions_s", &rules.retry_dispositions_s)] {
            delays.values().try_for_each(|delay_s| within(field, *delay_s, 0..=DELAY_S_MAX))?;
        }
        rules.retry_after_s.keys().try_for_each(|result| one_of("/retry_after_s", result, &RETRIED))?;
        for (prefix, names) in &rules.zones {
            let digits = prefix.strip_prefix('+').unwrap_or(prefix);
            if !(1..=15).contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) || names.is_empty() {
                let help = text(
                    "Give the start of a number, such as +1212, and at least one zone.",
                    "请填写号码前缀（如 +1212）和至少一个时区。",
                );
                return Err(Error::invalid("/zones", help));
            }
            at_most("/zones", names.len(), 12)?;
            names.iter().try_for_each(|name| known_zone("/zones", name))?;
        }
        rules.zone.iter().try_for_each(|name| known_zone("/zone", name))
    }
}

impl Effective {
    /// Whether an entry with the scope `marketing` stops an attempt for this row.
    pub(crate) fn heeds_register(&self, row: &Row) -> bool {
        match self.register {
            Register::Applies => true,
            Register::UnlessConsent => row.consent.is_none(),
            Register::Exempt => false,
        }
    }

    /// Every zone that the callee may be in; empty if nothing tells.
    pub(crate) fn zones_of(&self, row_zone: Option<&str>, address: &str) -> Vec<TimeZone> {
        if self.calendar.is_always_open() {
            return vec![TimeZone::UTC];
        }
        let is_number = address.bytes().all(|byte| byte == b'+' || byte.is_ascii_digit());
        let names: Vec<&str> = if let Some(zone) = row_zone {
            vec![zone]
        } else if !is_number {
            vec![self.zone.as_deref().unwrap_or("UTC")]
        } else if let Some(own) = zones::prefixes(address).find_map(|prefix| self.zones.get(prefix)) {
            own.iter().map(String::as_str).collect()
        } else {
            zones::of_number(address).map_or_else(|| Vec::from_iter(self.zone.as_deref()), <[_]>::to_vec)
        };
        names.into_iter().map(zones::named).collect::<Option<_>>().unwrap_or_default()
    }
}

pub(super) fn within<T: PartialOrd + std::fmt::Display>(field: &str, value: T, range: RangeInclusive<T>) -> Result<()> {
    let (least, most) = (range.start(), range.end());
    let help = || text(format!("Enter a number from {least} to {most}."), format!("请输入 {least} 到 {most} 之间的数。"));
    if range.contains(&value) { Ok(()) } else { Err(Error::invalid(field, help())) }
}

pub(super) fn at_most(field: &str, count: usize, most: usize) -> Result<()> {
    let help = || text(format!("List at most {most} entries."), format!("最多可填写 {most} 项。"));
    if count <= most { Ok(()) } else { Err(Error::invalid(field, help())) }
}

pub(super) fn one_of(field: &str, word: &str, known: &[&str]) -> Result<()> {
    let all = known.join(", ");
    let help = || text(format!("\"{word}\" is not one of: {all}."), format!("“{word}”无效，可选值：{all}。"));
    if known.contains(&word) { Ok(()) } else { Err(Error::invalid(field, help())) }
}

fn known_zone(field: &str, name: &str) -> Result<()> {
    let help = || {
        text(
            format!("Unknown time zone \"{name}\". Use a name such as Europe/London."),
            format!("未知时区“{name}”。请使用 Asia/Shanghai 这样的名称。"),
        )
    };
    zones::named(name).map(drop).ok_or_else(|| Error::invalid(field, help()))
}
