//! What campaigns need of a tenant's resources: its [`Accounts`] that can reach out, its forms and its retention.

use super::address::Channel;
use parking_lot::RwLock;
use serde::Serialize;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_channels::channel::Channel as _;
use tidegate_channels::kit::{Profile, builtin};
use tidegate_channels::{MessageKind, campaign_share, provider};
use tidegate_model::{AccountId, Millis, TenantId};
use tidegate_voice::Voice;
use utoipa::ToSchema;

/// A line, a mailbox or a provider's account that a campaign can use.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = CampaignAccount)]
pub(crate) struct Account {
    #[serde(rename = "account_id")]
    #[schema(value_type = u32)]
    pub(crate) id: AccountId,
    pub(crate) name: String,
    pub(crate) channel: Channel,
    pub(crate) country: Option<String>,
    /// The names of a line's recordings.
    recordings: Vec<String>,
    #[serde(skip)]
    pub(crate) throughput: Throughput,
}

/// What an account's settings allow campaigns, for forecasts. Its channel enforces the limits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Throughput {
    pub(crate) per_minute: Option<u32>,
    pub(crate) per_day: Option<u32>,
    pub(crate) at_once: Option<u32>,
}

#[derive(Default)]
pub(crate) struct Available {
    pub(crate) accounts: Vec<Account>,
    pub(crate) forms: Vec<String>,
    /// That of messages.
    pub(crate) retention: Option<Millis>,
}

#[derive(Default)]
pub(crate) struct Accounts(RwLock<HashMap<TenantId, Arc<Available>>>);

impl Account {
    /// None if its channel cannot begin a conversation.
    pub(crate) fn new(section: &str, account: &provider::Account, settings: &Value) -> Option<Self> {
        let channel = match MessageKind::of(section, settings["profile"].as_str()) {
            Some(MessageKind::Email) => Channel::Email,
            Some(MessageKind::Sms) => Channel::Sms,
            Some(MessageKind::WhatsApp) => Channel::Whatsapp,
            Some(MessageKind::WeChat) if settings["mini_program"] == true => return None,
            Some(MessageKind::WeChat) => Channel::Wechat,
            None if section == Voice::SECTION => Channel::Voice,
            None => return None,
        };
        let recordings = settings["recordings"].as_object().into_iter().flat_map(|all| all.keys().cloned()).collect();
        let country = settings["country"].as_str().map(str::to_owned);
        Some(Self {
            id: account.account,
            name: account.name.clone(),
            channel,
            country,
            recordings,
            throughput: Throughput::of(settings),
        })
    }
}

impl Throughput {
    fn of(settings: &Value) -> Self {
        let number = |value: &Value| value.as_u64().map(|number| number as u32);
        let share = |pointer| settings.pointer(pointer).and_then(number).map(campaign_share);
        let profile = settings["profile"].as_str().and_then(|name| Profile::parse(name, builtin(name)?).ok());
        let provider = profile.and_then(|profile| Some(campaign_share(profile.sending()?.rate().0))).or(share("/per_second"));
        let trunks = settings["trunk"].as_array().into_iter().flatten().filter(|trunk| trunk["server"].is_string());
        let trunks = trunks.map(|trunk| number(&trunk["calls_per_second"])).sum::<Option<u32>>().filter(|calls| *calls > 0);
        Self {
            per_minute: provider.or(trunks).map(|per_second| per_second * 60).or(share("/send/per_minute")),
            per_day: share("/send/per_day"),
            at_once: ["/calls_max", "/sip/calls_max"].into_iter().filter_map(share).min(),
        }
    }
}

impl Accounts {
    pub(crate) fn set(&self, tenant: TenantId, available: Available) {
        self.0.write().insert(tenant, available.into());
    }

    pub(crate) fn of(&self, tenant: TenantId) -> Arc<Available> {
        self.0.read().get(&tenant).cloned().unwrap_or_default()
    }

    pub(crate) fn find(&self, tenant: TenantId, name: &str) -> Option<Account> {
        self.of(tenant).accounts.iter().find(|account| account.name == name).cloned()
    }

    /// The country of the tenant's lines, if they agree on one.
    pub(crate) fn country(&self, tenant: TenantId) -> Option<String> {
        let available = self.of(tenant);
        let mut countries = available.accounts.iter().filter_map(|account| account.country.as_ref());
        let first = countries.next()?;
        countries.all(|country| country == first).then(|| first.clone())
    }
}
