//! One [`Row`] of a campaign's list: whom to reach, the attempts so far and the result. Its JSON is stored, and shown by the API.

use super::address::{Channel, normalise};
use super::error::{Text, shown, text};
use super::zones;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_identity::Identity;
use tidegate_model::{CustomerId, TenantId};
use utoipa::ToSchema;

const ADDRESSES_MAX: usize = 5;
pub(crate) const ATTRIBUTES_MAX: usize = 50;
const NAME_CHARS_MAX: usize = 128;
const ROW_BYTES_MAX: usize = 8 << 10;
/// The year 3000.
const TIME_MS_MAX: u64 = 32_503_680_000_000;

/// The result of an attempt, or the final result of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignResult)]
pub(crate) enum Outcome {
    Connected,
    Completed,
    Partial,
    Abandoned,
    Machine,
    MessageLeft,
    Busy,
    NoAnswer,
    Rejected,
    Invalid,
    Failed,
    Unavailable,
    Lost,
    Skipped,
    Sent,
    OptedOut,
    DoNotCall,
    NoConsent,
    UnknownZone,
    Cancelled,
    Erased,
}

/// A row is `pending` until it has its final result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignRowStatus)]
pub(crate) enum Status {
    #[default]
    Pending,
    Done,
    Erased,
}

/// The record of a customer's consent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignConsent)]
pub(crate) struct Consent {
    /// Where or how it was given.
    pub(crate) source: String,
    /// When it was given, as your own records write it.
    pub(crate) at: Option<String>,
}

/// A row to add.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = NewCampaignRow)]
pub(crate) struct NewRow {
    /// One to five numbers, e-mail addresses or OpenIDs, in the order in which to try them.
    pub(crate) addresses: Vec<String>,
    /// Identifies the row within its campaign. Without it, the first address and the customer do.
    pub(crate) key: Option<String>,
    /// Your own id of the customer. Erasing that customer erases the row.
    pub(crate) customer: Option<String>,
    /// Shown to the agent, and filled into texts.
    pub(crate) attributes: BTreeMap<String, String>,
    /// The customer's time zone, such as `Asia/Shanghai`.
    pub(crate) zone: Option<String>,
    pub(crate) consent: Option<Consent>,
    /// The customer said no: the row ends as `no_consent`, whatever the rules require.
    pub(crate) consent_refused: bool,
    /// The earliest time of an attempt, in milliseconds since 1970.
    #[serde(rename = "not_before_ms")]
    pub(crate) not_before: u64,
}

/// A row of a campaign. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Row {
    /// From 1, in the order of adding.
    pub(crate) number: u32,
    pub(crate) status: Status,
    pub(crate) result: Option<Outcome>,
    pub(crate) key: Option<String>,
    pub(crate) customer: Option<String>,
    pub(crate) addresses: Vec<String>,
    pub(crate) attributes: BTreeMap<String, String>,
    pub(crate) zone: Option<String>,
    pub(crate) consent: Option<Consent>,
    /// The conversation whose end made a trigger add it.
    pub(crate) source_conversation: Option<String>,
    pub(crate) added_at: u64,
    pub(crate) ended_at: Option<u64>,
    pub(crate) not_before: u64,
    /// Those that have ended.
    pub(crate) attempts: Vec<Attempt>,
    /// Survey answers by question.
    pub(crate) answers: BTreeMap<String, String>,
}

/// One call or message that has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub(crate) number: u32,
    /// Which of the row's addresses, from 0.
    pub(crate) address: u8,
    pub(crate) started_at: u64,
    pub(crate) ended_at: u64,
    pub(crate) result: Outcome,
    /// 32 hexadecimal digits.
    pub(crate) conversation: Option<String>,
    /// The agent's seat.
    pub(crate) agent: Option<u64>,
    pub(crate) disposition: Option<String>,
    pub(crate) detail: Option<String>,
}

/// A variant's name, as the API writes it.
pub(crate) fn word(variant: impl Serialize) -> String {
    serde_json::to_string(&variant).unwrap_or_default().replace('"', "")
}

impl NewRow {
    /// Checks it and normalises its addresses. The row has no number yet.
    pub(crate) fn checked(self, channel: Channel, country: Option<&str>, now_ms: u64) -> Result<Row, Text> {
        let Self { addresses, key, customer, attributes, zone, consent, consent_refused, not_before } = self;
        let require = |holds: bool, en: &str, zh: &str| if holds { Ok(()) } else { Err(text(en, zh)) };
        require(!addresses.is_empty(), "The row has no address.", "此行没有号码或地址。")?;
        require(addresses.len() <= ADDRESSES_MAX, "A row can have at most 5 addresses.", "每行最多 5 个号码或地址。")?;
        require(attributes.len() <= ATTRIBUTES_MAX, "A row can have at most 50 attributes.", "每行最多 50 个属性。")?;
        require(not_before <= TIME_MS_MAX, "not_before must be milliseconds since 1970.", "not_before 须为自 1970 年起的毫秒数。")?;
        let has_source = consent.as_ref().is_none_or(|consent| !consent.source.trim().is_empty());
        require(has_source, "A consent needs its source.", "同意记录须注明来源。")?;
        let mut names = attributes.keys().chain(&key).chain(&customer);
        require(
            names.all(|name| (1..=NAME_CHARS_MAX).contains(&name.chars().count()) && !name.contains(char::is_control)),
            "A key, a customer id and an attribute's name are each one line of 1 to 128 characters.",
            "唯一键、客户编号和属性名均须为一行文字，长度为 1 到 128 个字符。",
        )?;
        let mut row = Row { key, customer, attributes, consent, not_before, added_at: now_ms, ..Row::default() };
        for written in &addresses {
            let address = normalise(channel, written, country)?;
            if !row.addresses.contains(&address) {
                row.addresses.push(address);
            }
        }
        row.zone = zone.map(|zone| zone_name(&zone, &row.addresses)).transpose()?;
        require(row.bytes() <= ROW_BYTES_MAX, "A row can hold at most 8 KiB.", "每行最多 8 KiB。")?;
        if consent_refused {
            row.finish(Outcome::NoConsent, now_ms);
        }
        Ok(row)
    }
}

pub(crate) fn zone_name(written: &str, addresses: &[String]) -> Result<String, Text> {
    zones::of_row(written, addresses).ok_or_else(|| {
        let zone = shown(written);
        text(format!("“{zone}” is not a time zone such as Europe/London."), format!("“{zone}”不是时区名称，例如 Asia/Shanghai。"))
    })
}

impl Row {
    /// The customer ids of its own id: as it is written, and as the number or the address that it may be.
    pub(crate) fn customer_ids(&self, tenant: TenantId) -> impl Iterator<Item = CustomerId> {
        let readings = self
            .customer
            .iter()
            .flat_map(|own| [Some(Identity::External(own.clone())), Identity::parse(own), Identity::dialled(own)]);
        readings.flatten().map(move |identity| identity.customer_id(tenant))
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.status == Status::Pending
    }

    /// Gives it its final result.
    pub(crate) fn finish(&mut self, result: Outcome, now_ms: u64) {
        (self.status, self.result, self.ended_at) = (Status::Done, Some(result), Some(now_ms));
    }

    /// Keeps only results and times.
    pub(crate) fn erase(&mut self, now_ms: u64) {
        let Self { number, result, added_at, ended_at, mut attempts, .. } = std::mem::take(self);
        attempts.iter_mut().for_each(|attempt| attempt.detail = None);
        let (result, ended_at) = (result.or(Some(Outcome::Erased)), ended_at.or(Some(now_ms)));
        *self = Self { number, status: Status::Erased, result, added_at, ended_at, attempts, ..Self::default() };
    }

    /// What makes another row its duplicate.
    pub(crate) fn identity(&self) -> Option<&str> {
        self.key.as_ref().or(self.addresses.first()).map(String::as_str)
    }

    /// The values that a search looks at.
    pub(crate) fn values(&self) -> impl Iterator<Item = &String> {
        self.addresses.iter().chain(&self.key).chain(&self.customer).chain(self.attributes.values()).chain(self.answers.values())
    }

    /// What it counts for in the tenant's limit: its texts, and what each takes in memory even if it is empty.
    pub(crate) fn bytes(&self) -> usize {
        let consent = self.consent.iter().flat_map(|consent| consent.at.iter().chain([&consent.source]));
        self.values().chain(self.attributes.keys()).chain(consent).map(|text| text.len() + size_of::<String>()).sum()
    }
}
