//! A [`Line`]: one version of an account's settings, with what it keeps from the version before.
//!
//! A call holds the version that it began with.

use crate::config::{Config, Trunk};
use crate::listener::Listener;
use crate::registration::Registration;
use crate::sip::Peers;
use crate::speech::Speech;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tidegate_channels::channel::{Host, Status};
use tidegate_channels::provider::health::Operation;
use tidegate_channels::provider::{Account, Health};
use tidegate_media::Port;
use tidegate_model::call::CALLS_SINCE;
use tidegate_model::{AccountId, SeatId, TenantId};

/// What a line counts.
const COUNTS: [&str; 10] = [
    "answered",
    "dialled",
    "web",
    "refused_full",
    "refused_overload",
    "refused_login",
    "refused_offer",
    "refused_suspended",
    "crashed",
    "lost",
];
/// The parameter of a registered contact that names a confined line's tenant.
pub(crate) const TENANT_PARAMETER: &str = "tidegate-tenant";

pub(crate) type LineId = (TenantId, AccountId);

pub(crate) struct Line {
    pub account: Account,
    pub config: Config,
    pub listener: Arc<Listener>,
    pub speech: Option<Speech>,
    pub health: Arc<Health>,
    /// Lines are listed and chosen in the order in which they came.
    pub order: u64,
    /// By the trunk's position.
    pub registrations: BTreeMap<usize, Arc<Registration>>,
    counts: Arc<Mutex<BTreeMap<&'static str, u64>>>,
    is_supported: AtomicBool,
}

impl Line {
    /// Takes over the counts, the health and the unchanged registrations of `old`, and starts the other registrations.
    pub(crate) fn new(account: Account, config: Config, listener: Arc<Listener>, old: Option<&Self>, host: &Host) -> Self {
        static LINES: AtomicU64 = AtomicU64::new(0);
        let order = old.map_or_else(|| LINES.fetch_add(1, Ordering::Relaxed), |old| old.order);
        let old = old.filter(|old| old.account == account);
        let health =
            old.map_or_else(|| Arc::new(Health::new(&account.name, &host.ports.clock, false)), |old| Arc::clone(&old.health));
        let before = || old.into_iter().flat_map(|old| old.registrations.values());
        let parameters = if config.is_confined { format!(";{TENANT_PARAMETER}={}", account.tenant.0) } else { String::new() };
        let mut registrations = BTreeMap::new();
        for (at, trunk) in config.trunks.iter().enumerate().filter(|(_, trunk)| trunk.register) {
            let Some(wanted) = trunk.server.clone().zip(trunk.login.clone()) else { continue };
            let binding = listener.stack.binding(&wanted.0, &wanted.1, &parameters);
            let registration = before().find(|known| known.binding == binding && known.is_of(&wanted)).cloned();
            let registration = registration.unwrap_or_else(|| {
                let registrar = before().filter(|known| known.binding == binding).find_map(|known| known.host());
                // The line may have been deleted while this node was down.
                let caught_up = host.node.as_ref().map(|node| node.caught_up());
                Arc::new(Registration::start(&listener, binding, wanted, registrar, Arc::clone(&health), caught_up))
            });
            registrations.insert(at, registration);
        }
        // A fault goes with the settings that caused it.
        if registrations.values().all(|registration| registration.host().is_some()) {
            health.worked(Operation::Poll);
        }
        if old.is_some_and(|old| {
            (&old.config.settings.speech, &old.config.speech_key) != (&config.settings.speech, &config.speech_key)
        }) {
            health.worked(Operation::Send);
        }
        Self {
            speech: Speech::of(&config),
            counts: old.map_or_else(|| Arc::new(Mutex::new(COUNTS.map(|name| (name, 0)).into())), |old| Arc::clone(&old.counts)),
            is_supported: AtomicBool::new(false),
            account,
            config,
            listener,
            health,
            order,
            registrations,
        }
    }

    pub(crate) fn id(&self) -> LineId {
        (self.account.tenant, self.account.account)
    }

    /// Whether the agent takes this line's calls on a SIP phone.
    pub(crate) fn has_phone(&self, seat: SeatId) -> bool {
        self.config.settings.phone.iter().any(|phone| phone.seat == seat.0)
    }

    /// Its trunks that a host may be.
    pub(crate) fn trunks(&self, host: IpAddr) -> impl Iterator<Item = &Trunk> {
        let may_be = move |(at, trunk): &(usize, &Trunk)| {
            let is_listed = trunk.networks.iter().any(|network| network.contains(&host));
            let is_registrar = || self.registrations.get(at).is_some_and(|registration| registration.host() == Some(host));
            (is_listed || trunk.challenge && trunk.networks.is_empty() || is_registrar()) && self.config.egress.allows(host)
        };
        self.config.trunks.iter().enumerate().filter(may_be).map(|(_, trunk)| trunk)
    }

    /// Where its dialogs may send.
    pub(crate) fn peers(&self) -> Peers {
        let networks = self.config.trunks.iter().flat_map(|trunk| &trunk.networks).copied().collect();
        Peers { egress: self.config.egress.clone(), networks }
    }

    pub(crate) fn count(&self, what: &'static str) {
        *self.counts.lock().entry(what).or_default() += 1;
    }

    pub(crate) fn port(&self) -> Option<Port> {
        self.listener.engine.port().inspect_err(|error| self.health.note(format!("no port for audio: {error}"))).ok()
    }

    pub(crate) fn status(&self) -> Status {
        let mut status = Status::default();
        (status.health, status.inbound) = (self.health.report(), Vec::from_iter(self.counts.lock().clone()));
        status
    }

    /// False until every node of the cluster can read calls in the log.
    pub(crate) async fn is_supported(&self, host: &Host) -> bool {
        if !self.is_supported.load(Ordering::Relaxed) {
            let version = host.ports.ingress.logic_version(self.account.tenant).await;
            self.is_supported.store(version.is_ok_and(|version| version >= CALLS_SINCE), Ordering::Relaxed);
        }
        self.is_supported.load(Ordering::Relaxed)
    }
}
