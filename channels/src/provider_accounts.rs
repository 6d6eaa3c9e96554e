//! WeChat, WeCom and profile accounts as a running channel whose accounts come, change and go one at a time.
//!
//! [`ProviderConfig`] is the checked settings of one account, and [`ProviderAccounts`] runs them. Each account has its own token,
//! limits and counts, so that none can slow down another.

use crate::campaign_message::content::MessageKind;
use crate::campaign_message::recipients::Recipients;
use crate::channel::{Egress, Host, LiveAccounts, Running, Status, Terms, TestStep};
use crate::gauges::Gauge;
use crate::kit::receipts::Receipts;
use crate::kit::{self, KitAccount, KitConfig, Sending};
use crate::markdown::Markup;
use crate::outbound::{Dispatched, NotStarted, OptOutBy, OutboundAttempt, Outreach};
use crate::provider::campaign::{CampaignSender, Campaigns, CurrentCampaigns};
use crate::provider::replaceable::Replaceable;
use crate::provider::{self, Account, BUSY_PAUSE, Handle, Outward, Peers, Ports, Provider};
use crate::wechat::official::AccountKind;
use crate::wechat::{self, Bells, Kefu, KefuConfig, Official, OfficialConfig};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use parking_lot::RwLock;
use std::any::Any;
use std::collections::HashMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::{BoxFuture, Delivery, Promise, PushAnswer, PushChannel};
use tidegate_model::survey::Questions;
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, TenantId};

/// The settings of one account, and where it may connect.
#[derive(Clone, Debug, PartialEq)]
pub struct ProviderConfig {
    kind: Kind,
    egress: Egress,
}

#[derive(Clone, Debug, PartialEq)]
enum Kind {
    Official(OfficialConfig, AccountKind),
    Kefu(KefuConfig),
    Profile(KitConfig),
}

impl ProviderConfig {
    /// An official account.
    pub fn wechat(config: OfficialConfig, egress: Egress) -> Self {
        Self { kind: Kind::Official(config, AccountKind::OfficialAccount), egress }
    }

    /// The addresses that opt out in an authentic callback to a profile account. It works on any node, without a leader.
    pub fn opt_outs(&self, request: &kit::Request<'_>) -> Vec<(String, OptOutBy)> {
        if let Kind::Profile(config) = &self.kind { config.opt_outs(request) } else { Vec::new() }
    }

    /// A mini-program.
    pub fn mini_program(config: OfficialConfig, egress: Egress) -> Self {
        Self { kind: Kind::Official(config, AccountKind::MiniProgram), egress }
    }

    /// A WeCom customer service account.
    pub fn wecom(config: KefuConfig, egress: Egress) -> Self {
        Self { kind: Kind::Kefu(config), egress }
    }

    /// An account that a profile describes.
    pub fn profile(config: KitConfig, egress: Egress) -> Self {
        Self { kind: Kind::Profile(config), egress }
    }

    fn markup(&self) -> Markup {
        let Kind::Profile(config) = &self.kind else { return Markup::Plain };
        config.machine.profile().sending().map_or(Markup::Plain, |sending| sending.markup)
    }

    /// The hosts that it calls. Those that a provider names later are not among them.
    pub fn hosts(&self) -> Vec<String> {
        match &self.kind {
            Kind::Official(OfficialConfig { api, .. }, _) | Kind::Kefu(KefuConfig { api, .. }) => {
                Vec::from_iter(api.parse::<axum::http::Uri>().ok().and_then(|api| api.host().map(str::to_owned)))
            }
            Kind::Profile(config) => kit::probe::hosts(&config.machine),
        }
    }

    /// See [`Channel::terms`](crate::channel::Channel::terms). The defaults are WeChat's and WeCom's.
    pub fn terms(&self) -> Terms {
        let Kind::Profile(config) = &self.kind else { return Terms::default() };
        let profile = config.machine.profile();
        let may_repeat = profile.sending().is_some_and(Sending::is_at_least_once);
        Terms {
            promise: if may_repeat { Promise::AtLeastOnce } else { Promise::AtMostOnce },
            callback_timeout: Duration::from_millis(profile.within_ms()),
            callback_bytes_max: profile.body_bytes_max(),
        }
    }

    /// See [`Channel::test`](crate::channel::Channel::test).
    pub fn test(self) -> BoxFuture<Vec<TestStep>> {
        Box::pin(async move {
            match &self.kind {
                Kind::Official(config, _) => wechat::probe::official(config, self.egress).await,
                Kind::Kefu(config) => wechat::probe::kefu(config, self.egress).await,
                Kind::Profile(config) => kit::probe::test(&config.machine, self.egress).await,
            }
        })
    }
}

/// The running accounts of one provider channel.
pub struct ProviderAccounts {
    accounts: RwLock<HashMap<(TenantId, AccountId), Served>>,
    /// Has no account. It holds what all accounts share, and whether the channel has stopped.
    common: Handle,
    bells: Bells,
    host: Arc<Host>,
}

struct Served {
    config: ProviderConfig,
    provider: Arc<Replaceable>,
    memory: Memory,
    callbacks: Handle,
    replies: Arc<Outward>,
}

/// What an account keeps when its settings change.
#[derive(Default)]
struct Memory {
    peers: Arc<Peers>,
    receipts: Arc<Receipts>,
    campaigns: CurrentCampaigns,
}

impl ProviderAccounts {
    /// Starts these accounts on the current runtime.
    pub fn start(accounts: Vec<(Account, ProviderConfig)>, host: Host) -> Self {
        let common = provider::serve(Vec::new(), host.ports.clone()).1;
        let this = Self { accounts: RwLock::default(), common, bells: Bells::default(), host: Arc::new(host) };
        accounts.iter().for_each(|(account, config)| this.serve(account, config, &this.host.ports));
        this
    }

    fn open(&self, config: &ProviderConfig, ports: &Ports, memory: &Memory) -> Arc<dyn Provider> {
        let (ProviderConfig { kind, egress }, ports, peers) = (config.clone(), ports.clone(), Arc::clone(&memory.peers));
        match kind {
            Kind::Official(config, kind) => {
                let (host, tenant) = (Arc::clone(&self.host), config.account.tenant);
                let official = Official::within(config, kind, ports.clone(), egress, peers, move |seat| host.is_ai(tenant, seat));
                *memory.campaigns.lock() =
                    kind.has_templates().then(|| self.open_campaigns(&official, MessageKind::WeChat, &ports)).flatten();
                official
            }
            Kind::Kefu(config) => Kefu::within(config, ports, self.bells.clone(), egress, peers),
            Kind::Profile(config) => {
                let kit = KitAccount::within(
                    config,
                    ports.clone(),
                    egress,
                    peers,
                    Arc::clone(&memory.receipts),
                    Some(self.host.signing_key),
                );
                *memory.campaigns.lock() = kit.message_kind().and_then(|kind| self.open_campaigns(&kit, kind, &ports));
                kit
            }
        }
    }

    fn open_campaigns(
        &self,
        sender: &Arc<impl Provider + CampaignSender>,
        kind: MessageKind,
        ports: &Ports,
    ) -> Option<Arc<Campaigns>> {
        let &Account { tenant, account, .. } = sender.account();
        let recipients = Recipients { tenant, account, kind, ingress: Arc::clone(&ports.ingress), node: self.host.node.clone()? };
        Some(Arc::new(Campaigns::new(sender.clone(), recipients, sender.rate().per_second)))
    }

    fn campaigns(&self, account: &Account) -> Result<Arc<Campaigns>, NotStarted> {
        let campaigns = self.with(account, |served| served.memory.campaigns.lock().clone()).flatten();
        campaigns.ok_or_else(|| NotStarted::Unavailable("This account cannot send campaign messages".to_owned()))
    }

    fn serve(&self, account: &Account, config: &ProviderConfig, ports: &Ports) {
        let (key, mut accounts) = ((account.tenant, account.account), self.accounts.write());
        if self.common.is_stopped() {
            return;
        }
        if let Some(served) = accounts.get_mut(&key).filter(|served| served.provider.account() == account) {
            if served.config != *config {
                served.provider.replace(self.open(config, ports, &served.memory), config.markup());
                served.config = config.clone();
            }
            return;
        }
        // An account with a new name has a new callback address, and starts afresh.
        if let Some(renamed) = accounts.remove(&key) {
            self.retire(&renamed);
        }
        let memory = Memory::default();
        let host = Arc::clone(&self.host);
        let provider = Arc::new(Replaceable::new(
            self.open(config, ports, &memory),
            config.markup(),
            Arc::clone(&memory.peers),
            Box::new(move |tenant, seat| host.is_ai(tenant, seat)),
        ));
        let outer: Arc<dyn Provider> = provider.clone();
        let mut known = self.host.providers.lock();
        known.retain(|provider| provider.strong_count() > 0);
        known.push(Arc::downgrade(&outer));
        drop(known);
        let callbacks = self.common.beside(Arc::clone(&outer), ports.clone(), Arc::clone(&memory.campaigns));
        let replies = Arc::new(Outward::new(outer, ports.clone()));
        accounts.insert(key, Served { config: config.clone(), provider, memory, callbacks, replies });
    }

    fn retire(&self, served: &Served) {
        served.callbacks.stop();
        self.common.unfollow(served.provider.account());
        self.bells.remove(served.provider.account());
    }

    fn with<T>(&self, account: &Account, read: impl FnOnce(&Served) -> T) -> Option<T> {
        self.accounts.read().get(&(account.tenant, account.account)).map(read)
    }
}

impl LiveAccounts for ProviderAccounts {
    fn put(&self, account: Account, config: &(dyn Any + Send + Sync), host: &Host) -> BoxFuture<Result<(), String>> {
        let served = config.downcast_ref::<ProviderConfig>().map(|config| self.serve(&account, config, &host.ports));
        Box::pin(ready(served.ok_or_else(|| "these are not the settings of a provider account".to_owned())))
    }

    fn remove(&self, account: &Account) -> BoxFuture<()> {
        let removed = self.accounts.write().remove(&(account.tenant, account.account));
        if let Some(served) = removed {
            self.retire(&served);
        }
        Box::pin(ready(()))
    }
}

impl Outreach for ProviderAccounts {
    fn prepare(&self, account: &Account, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        let customer = self.campaigns(account)?.prepare(attempt)?;
        match self.with(account, |served| served.replies.admit()) {
            Some(Err(wait)) => Err(NotStarted::Limited(Duration::from_millis(wait.0))),
            _ => Ok(customer),
        }
    }

    fn start(&self, account: &Account, attempt: OutboundAttempt) -> BoxFuture<Result<Dispatched, NotStarted>> {
        let campaigns = self.campaigns(account);
        Box::pin(async move { campaigns?.start(attempt).await })
    }

    fn address(&self, account: &Account, conversation: ConversationId) -> BoxFuture<Option<String>> {
        let campaigns = self.campaigns(account);
        Box::pin(async move { campaigns.ok()?.address(conversation).await })
    }
}

impl Running for ProviderAccounts {
    fn outreach(&self) -> Option<crate::channel::CampaignSupport<'_>> {
        Some(<dyn Outreach>::support(self))
    }

    fn live(&self) -> Option<&dyn LiveAccounts> {
        Some(self)
    }

    fn callback(&self, account: &Account, request: Request) -> BoxFuture<Response> {
        let found = self.with(account, |served| (served.callbacks.clone(), served.provider.account().name.clone()));
        Box::pin(async move {
            match found {
                Some((callbacks, name)) => callbacks.answer(name, request).await,
                // It is about to start or has just gone; the provider's next try gets the final answer.
                None => StatusCode::SERVICE_UNAVAILABLE.into_response(),
            }
        })
    }

    fn send(&self, account: &Account, delivery: Delivery) -> BoxFuture<PushAnswer> {
        let sent = self.with(account, |served| served.replies.deliver(delivery));
        sent.unwrap_or_else(|| Box::pin(ready(PushAnswer::Later { after: BUSY_PAUSE })))
    }

    fn survey(&self, account: &Account, of: (ConversationId, ContactId), questions: Questions) -> BoxFuture<()> {
        let replies = self.with(account, |served| Arc::clone(&served.replies));
        Box::pin(async move {
            if let Some(replies) = replies {
                replies.survey(of.0, of.1, questions).await;
            }
        })
    }

    fn health(&self, account: &Account) -> Option<Status> {
        self.with(account, |served| Status {
            health: served.provider.report(),
            inbound: served.callbacks.counters_of(&served.provider.account().name),
            replies: served.replies.counts().into(),
            fetch_age_s: None,
            peers: Vec::new(),
        })
    }

    /// The limits are per account, so each gauge shows the account that is nearest to its limit.
    fn gauges(&self) -> Vec<Gauge> {
        let mut gauges = self.common.gauges();
        for served in self.accounts.read().values() {
            gauges.iter_mut().zip(served.callbacks.gauges()).for_each(|(gauge, own)| gauge.used = gauge.used.max(own.used));
        }
        gauges
    }

    fn stop(&self) {
        self.common.stop();
        self.accounts.read().values().for_each(|served| served.callbacks.stop());
    }

    fn drain(&self) -> BoxFuture<()> {
        self.stop();
        let all: Vec<_> = self.accounts.read().values().map(|served| served.callbacks.clone()).collect();
        Box::pin(async move {
            join_all(all.iter().map(Handle::drain)).await;
        })
    }
}
