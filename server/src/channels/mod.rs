//! The registry of channels, and the built-in ones.
//!
//! [`Registry::default`] names those that tenants have accounts of. Desks and files have none, and so no section in a tenant's
//! configuration. `leader` runs them all where they belong.

pub(crate) mod account_mail;
pub(crate) mod chat_mail;
pub(crate) mod desk;
mod files;
mod group;
mod leader;
pub(crate) mod node;
pub mod providers;
pub(crate) mod sip_trace;
mod sockets;
pub mod web;

pub(crate) use leader::{Channels, open_notes};
pub(crate) use sockets::{AccountsCopy, SocketPorts, Sockets};

use crate::settings::{Fault, Setting};
use crate::suggest::unknown;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde_json::Value;
use std::any::Any;
use std::path::Path;
use std::sync::Arc;
use tidegate_channels::channel::{Channel, Check, Confinement, Host, RunsOn, Started, Terms, TestStep};
use tidegate_channels::provider::Account;
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, TenantId};
use tidegate_router::http::ConfiguredAccount;

/// The setting of an account whose URLs do not end in its name.
pub(crate) const PUBLIC_ID: &str = "public_id";

/// The kinds of channel that a server knows.
#[derive(Clone)]
pub struct Registry(pub(crate) Vec<Arc<dyn Kind>>);

impl Default for Registry {
    fn default() -> Self {
        Self(Vec::new())
            .with(web::Web::default())
            .with(providers::WeChat)
            .with(providers::WeCom)
            .with(providers::Profiles)
            .with(tidegate_email::Email::default())
            .with(tidegate_voice::Voice)
    }
}

impl Registry {
    /// Adds a channel, or replaces the one with the same section.
    pub fn with<C: Channel>(mut self, channel: C) -> Self {
        match self.0.iter_mut().find(|kind| kind.section() == C::SECTION) {
            Some(kind) => *kind = Arc::new(channel),
            None => self.0.push(Arc::new(channel)),
        }
        self
    }
}

/// The routes of the built-in channels, for the API document.
pub fn openapi() -> utoipa::openapi::OpenApi {
    let mut document = tidegate_channels::openapi();
    tidegate_email::describe(&mut document);
    tidegate_voice::describe(&mut document);
    document
}

type AnyConfig = Arc<dyn Any + Send + Sync>;

/// The configured accounts of all channels.
#[derive(Clone, Debug, Default)]
pub struct Accounts(pub(crate) Vec<Configured>);

#[derive(Clone, Debug)]
pub(crate) struct Configured {
    pub section: &'static str,
    pub delivery: Delivery,
    pub account: Account,
    /// The routing that its table asks for.
    pub profile: Arc<AccountProfile>,
    config: AnyConfig,
    /// Whether it came over the API.
    pub is_confined: bool,
    /// Its table; null for an account that a program added.
    pub settings: Arc<Value>,
    /// What it reserves: each with its key, its sort and its value.
    pub claims: Arc<[(String, String, String)]>,
}

impl Configured {
    fn key(&self) -> group::Key {
        (self.account.tenant, self.account.account)
    }

    /// Whether it is on a Chinese platform, or is an inbox whose first language is Chinese.
    fn is_chinese(&self) -> bool {
        matches!(self.section, "wechat" | "wecom")
            || matches!(self.settings["profile"].as_str(), Some("dingtalk" | "douyin" | "feishu" | "weibo"))
            || self.settings["face"]["languages"][0] == "zh"
    }

    /// The last part of its URLs.
    pub(crate) fn public_id(&self) -> &str {
        self.settings[PUBLIC_ID].as_str().unwrap_or(&self.account.name)
    }

    /// Its channel's name in reports and in the console.
    pub fn kind(&self) -> &'static str {
        if self.section == web::Web::SECTION { "web" } else { self.section }
    }
}

impl Accounts {
    /// The accounts of one channel.
    pub fn of<C: Channel>(&self) -> Vec<(Account, C::Config)> {
        let own = self.0.iter().filter(|one| one.section == C::SECTION);
        own.filter_map(|one| Some((one.account.clone(), one.config.downcast_ref::<C::Config>()?.clone()))).collect()
    }

    /// Adds an account, or replaces the one with the same number.
    pub fn put<C: Channel>(&mut self, account: Account, config: C::Config) {
        self.0.retain(|one| (one.account.tenant, one.account.account) != (account.tenant, account.account));
        let (config, settings, claims) = (Arc::new(config), Arc::default(), Arc::default());
        self.0.push(Configured {
            section: C::SECTION,
            delivery: C::DELIVERY,
            profile: Arc::new(AccountProfile::new(&account.name, C::DELIVERY)),
            account,
            config,
            is_confined: false,
            settings,
            claims,
        });
    }

    /// The accounts as the console shows them.
    pub(crate) fn described(&self) -> Vec<ConfiguredAccount> {
        let describe = |one: &Configured| {
            let Account { tenant, account, name } = one.account.clone();
            let origins = one.config.downcast_ref::<web::WebInbox>().map(|inbox| inbox.origins.clone()).unwrap_or_default();
            ConfiguredAccount { tenant, account, name, kind: one.kind(), origins }
        };
        self.0.iter().map(describe).collect()
    }

    /// Checks one table and adds its account.
    pub(crate) fn check<'a>(
        &mut self,
        tenant: TenantId,
        table: &Table,
        base: &'a Path,
        policy: Option<&'a WholePolicy>,
        confinement: Option<&'a Confinement>,
    ) -> Check<'a> {
        let (Common { name, account, weight, queue }, kind) = (&table.common, &table.kind);
        let (account, delivery) = (Account { tenant, account: AccountId(*account), name: name.clone() }, kind.delivery());
        let profile =
            AccountProfile { weight: *weight, queue: queue.clone().unwrap_or_default(), ..AccountProfile::new(name, delivery) };
        let mut check = Check::new(account.clone(), profile, base, policy.map(WholePolicy::view));
        if let Some(confinement) = confinement {
            check.confine(confinement);
        }
        let (public_key, public_id) = table.settings[PUBLIC_ID].as_str().map_or(("name", name.as_str()), |id| (PUBLIC_ID, id));
        let clashes = |one: &Configured| one.public_id() == public_id || (one.account.tenant, &one.account.name) == (tenant, name);
        let is_taken = self.0.iter().any(|one| one.delivery == delivery && clashes(one));
        let is_bad = [name, public_id].iter().any(|text| text.is_empty() || text.len() > NAME_BYTES_MAX) || is_taken;
        if delivery == Delivery::View && is_bad {
            check.error("name", format!("must have 1 to {NAME_BYTES_MAX} bytes and be unique among inboxes and lines"));
        } else if delivery != Delivery::View
            && (is_bad || ![name, public_id].concat().chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)))
        {
            let problem = format!(
                "1 to {NAME_BYTES_MAX} letters, digits, -, _ or . that no other account uses; the name is part of an address"
            );
            check.error(public_key, problem);
        }
        if account.account.0 == 0 || self.0.iter().any(|one| (one.account.tenant, one.account.account) == (tenant, account.account))
        {
            check.error("account", "must be at least 1 and unique within the tenant");
        }
        let most = tidegate_router::http::UNITS_MAX;
        match *weight {
            0 => check.error("weight", "must be at least 1"),
            weight if i64::from(weight) > most => check.error("weight", format!("must be 1 to {most}, found {weight}")),
            _ => {}
        }
        let queues: Option<Vec<&str>> = policy.map(|policy| policy.queues.iter().map(|queue| queue.name.as_str()).collect());
        if let Some((queue, queues)) = queue.as_deref().zip(queues).filter(|(queue, queues)| !queues.contains(queue)) {
            check.error("queue", unknown(queue, &queues));
        }
        // A faulty account stays in the list, so that its name and number count as taken.
        let config = kind.check(&table.settings, &mut check).unwrap_or_else(|| Arc::new(()));
        check.claim(
            public_key,
            if delivery == Delivery::View { "inbox or line name" } else { "account name" },
            &public_id.to_lowercase(),
        );
        let (settings, claims) = (Arc::new(table.settings.clone()), check.uses().claims.clone().into());
        let (is_confined, profile) = (confinement.is_some(), Arc::new(check.profile.clone()));
        self.0.push(Configured { section: kind.section(), delivery, account, profile, config, is_confined, settings, claims });
        check
    }
}

/// One `[[tenant.SECTION]]` table of the right form.
pub struct Table {
    pub(crate) kind: Arc<dyn Kind>,
    /// Its position in its section.
    pub(crate) index: usize,
    pub(crate) common: Common,
    pub(crate) settings: Value,
}

/// The keys that every account has.
#[derive(Deserialize)]
pub(crate) struct Common {
    name: String,
    account: u32,
    #[serde(default = "one")]
    weight: u16,
    queue: Option<String>,
}

/// Settings from JSON, or the key and text of their fault.
pub(crate) fn from_json<T: serde::de::DeserializeOwned>(settings: &Value) -> Result<T, (String, String)> {
    Setting::from_json(settings).read().map_err(|fault| {
        let message = fault.to_string();
        (fault.path().to_owned(), format!("{message}{}", crate::suggest::did_you_mean(&message)))
    })
}

pub(crate) const fn one() -> u16 {
    1
}

/// A [`Channel`] without its types.
pub(crate) trait Kind: Any + Send + Sync {
    fn section(&self) -> &'static str;
    fn runs_on(&self) -> RunsOn;
    fn delivery(&self) -> Delivery;
    fn can_be_confined(&self) -> bool;
    fn schema(&self, generator: &mut schemars::SchemaGenerator) -> schemars::Schema;
    /// The schema of one table.
    fn table_schema(&self) -> schemars::Schema;
    /// One table with its defaults, or the key and text of its fault.
    fn read(&self, settings: &Value) -> Result<Value, (String, String)>;
    fn is_same(&self, old: &Configured, new: &Configured) -> bool;
    fn test(&self, account: &Configured, host: Host) -> BoxFuture<'_, Vec<TestStep>>;
    /// The tables of a section, with their defaults.
    fn parse(&self, section: &Setting) -> Result<Vec<Value>, Fault>;
    fn check(&self, settings: &Value, check: &mut Check<'_>) -> Option<AnyConfig>;
    fn terms(&self, account: &Configured, host: &Host) -> Terms;
    fn needs_restart(&self, old: &Accounts, new: &Accounts) -> Vec<&'static str>;
    fn start(&self, accounts: &Accounts, host: Host) -> BoxFuture<'_, Started>;
    fn listen(&self, accounts: &Accounts, host: Host) -> BoxFuture<'_, Option<Started>>;
}

impl<C: Channel> Kind for C {
    fn section(&self) -> &'static str {
        C::SECTION
    }

    fn runs_on(&self) -> RunsOn {
        C::RUNS_ON
    }

    fn delivery(&self) -> Delivery {
        C::DELIVERY
    }

    fn can_be_confined(&self) -> bool {
        C::CAN_BE_CONFINED
    }

    fn table_schema(&self) -> schemars::Schema {
        schemars::schema_for!(C::Settings)
    }

    fn read(&self, settings: &Value) -> Result<Value, (String, String)> {
        serde_json::to_value(from_json::<C::Settings>(settings)?).map_err(|error| (String::new(), error.to_string()))
    }

    fn is_same(&self, old: &Configured, new: &Configured) -> bool {
        let config = |one| AnyConfig::as_ref(one).downcast_ref::<C::Config>();
        old.account == new.account && (Arc::ptr_eq(&old.config, &new.config) || config(&old.config) == config(&new.config))
    }

    fn test(&self, account: &Configured, host: Host) -> BoxFuture<'_, Vec<TestStep>> {
        match account.config.downcast_ref::<C::Config>() {
            Some(config) => Box::pin(Channel::test(self, account.account.clone(), config.clone(), host)),
            None => Box::pin(std::future::ready(Vec::new())),
        }
    }

    fn schema(&self, generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        generator.subschema_for::<Vec<C::Settings>>()
    }

    fn parse(&self, section: &Setting) -> Result<Vec<Value>, Fault> {
        let tables = section.read::<Vec<C::Settings>>()?;
        tables.iter().map(|table| serde_json::to_value(table).map_err(serde::de::Error::custom)).collect()
    }

    fn check(&self, settings: &Value, check: &mut Check<'_>) -> Option<AnyConfig> {
        let settings = Setting::from_json(settings).read::<C::Settings>().map_err(|error| check.error("name", error)).ok()?;
        Some(Arc::new(Channel::check(self, &settings, check)?))
    }

    fn terms(&self, account: &Configured, host: &Host) -> Terms {
        account.config.downcast_ref().map(|config| Channel::terms(self, config, host)).unwrap_or_default()
    }

    fn needs_restart(&self, old: &Accounts, new: &Accounts) -> Vec<&'static str> {
        Channel::needs_restart(self, &old.of::<C>(), &new.of::<C>())
    }

    fn start(&self, accounts: &Accounts, host: Host) -> BoxFuture<'_, Started> {
        Box::pin(Channel::start(self, accounts.of::<C>(), host))
    }

    fn listen(&self, accounts: &Accounts, host: Host) -> BoxFuture<'_, Option<Started>> {
        Box::pin(Channel::listen(self, accounts.of::<C>(), host))
    }
}
