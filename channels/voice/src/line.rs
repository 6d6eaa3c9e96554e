//! A [`Line`]: one version of an account's settings, with what it keeps from the version before.
//!
//! A call holds the version that it began with.

use crate::config::{Config, Trunk, without_separators};
use crate::listener::Listener;
use crate::lookup::BackEnd;
use crate::refusals::{self, Reason};
use crate::registration::Registration;
use crate::sip::{self, Invite, Message, Observer, Peers, SavedDialog};
use crate::speech::Speech;
use crate::trunk::{Monitor, Pace, Pings};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, UNIX_EPOCH};
use tidegate_channels::channel::{Host, Status};
use tidegate_channels::provider::health::Operation;
use tidegate_channels::provider::{Account, Health};
use tidegate_media::Port;
use tidegate_model::call::CallAgent;
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, SeatId, TenantId};

/// What a line counts.
const COUNTS: [&str; 22] = [
    "answered",
    "dialled",
    "web",
    "refused_full",
    "refused_overload",
    "refused_login",
    "refused_offer",
    "refused_suspended",
    "refused_source",
    "refused_number",
    "refused_locked",
    "refused_blocked",
    "refused_dial",
    "refused_busy",
    "refused_request",
    "refused_unavailable",
    "failovers",
    "lookups",
    "lookups_failed",
    "crashed",
    "lost",
    "recordings_lost",
];
const UNRUNG_MAX: u64 = 10;
/// The parameter of a registered contact that names a confined line's tenant.
pub(crate) const TENANT_PARAMETER: &str = "tidegate-tenant";

pub(crate) type LineId = (TenantId, AccountId);

pub(crate) struct Line {
    pub account: Account,
    pub config: Config,
    pub listener: Arc<Listener>,
    pub speech: Option<Speech>,
    pub back_end: Option<BackEnd>,
    pub health: Arc<Health>,
    /// Lines are listed and chosen in the order in which they came.
    pub order: u64,
    /// By the trunk's position.
    pub registrations: BTreeMap<usize, Arc<Registration>>,
    pub monitors: BTreeMap<usize, Arc<Monitor>>,
    pub paces: BTreeMap<usize, Arc<Pace>>,
    /// Names the login of each phone that registers, on every node. It changes with the password, which ends the registration.
    pub phone_keys: BTreeMap<SeatId, String>,
    /// The answered dialogs of its calls on this node, by Call-ID and our tag.
    dialogs: Arc<Mutex<BTreeMap<(String, String), SavedDialog>>>,
    refusals: Arc<Refusals>,
    counts: Arc<Mutex<BTreeMap<&'static str, u64>>>,
    /// Campaigns' calls and callbacks in a row that the carrier gave up on without ringing.
    unrung: AtomicU64,
}

struct Refusals {
    log: refusals::Log,
    /// With its Unix time in seconds.
    last: Mutex<Option<(String, u64)>>,
}

/// The numbers in the request URI and in To. A carrier at which we are registered sends to our contact, and names the number in To.
pub(crate) fn dialled(invite: &Message) -> [String; 2] {
    sip::dialled(invite).map(|user| without_separators(&user))
}

/// The first of these lines, if they are all one tenant's.
pub(crate) fn of_one_tenant<'a>(mut lines: impl Iterator<Item = &'a Arc<Line>>) -> Option<&'a Arc<Line>> {
    lines.next().filter(|first| lines.all(|other| other.account.tenant == first.account.tenant))
}

/// A monitor for each trunk with a server. Those of `old` go on if nothing has changed for them.
fn monitors(config: &Config, listener: &Arc<Listener>, health: &Arc<Health>, old: Option<&Line>) -> BTreeMap<usize, Arc<Monitor>> {
    let default_s = if config.trunks.iter().filter(|trunk| trunk.server.is_some()).count() > 1 { 30 } else { 0 };
    let old = old.filter(|old| Arc::ptr_eq(&old.listener, listener));
    let monitor = |(at, trunk): (usize, &Trunk)| {
        let pings = Pings {
            trunk: trunk.name.clone(),
            server: trunk.server.clone()?,
            from_user: trunk.calling_user(config.caller_id()),
            interval: Duration::from_secs(trunk.settings.options_s.unwrap_or(default_s).into()),
            timeout: trunk.timeout(),
        };
        let known = old.and_then(|old| old.monitors.values().find(|known| known.pings == pings)).cloned();
        Some((at, known.unwrap_or_else(|| Monitor::start(&listener.stack, pings, Arc::clone(health)))))
    };
    config.trunks.iter().enumerate().filter_map(monitor).collect()
}

/// A pace for each trunk with a limit. An unchanged limit goes on counting.
fn paces(config: &Config, old: Option<&Line>) -> BTreeMap<usize, Arc<Pace>> {
    let pace = |(at, trunk): (usize, &Trunk)| {
        let interval = Duration::from_secs(1).checked_div(trunk.settings.calls_per_second?.into())?;
        let known = old.and_then(|old| old.paces.get(&at)).filter(|known| known.interval == interval).cloned();
        Some((at, known.unwrap_or_else(|| Arc::new(Pace::new(interval)))))
    };
    config.trunks.iter().enumerate().filter_map(pace).collect()
}

fn phone_keys(tenant: TenantId, config: &Config, host: &Host) -> BTreeMap<SeatId, String> {
    let key = blake3::derive_key("tidegate SIP phones 1", &host.signing_key);
    let keys = config.phone_logins.iter().map(|(username, (seat, password))| {
        let login = format!("{} {} {username} {}", tenant.0, seat.0, password.expose());
        (*seat, blake3::keyed_hash(&key, login.as_bytes()).to_string())
    });
    keys.collect()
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
        for (at, trunk) in config.trunks.iter().enumerate().filter(|(_, trunk)| trunk.settings.register) {
            let Some(wanted) = trunk.server.clone().zip(trunk.login.clone()) else { continue };
            let binding = listener.stack.binding(&wanted.0, trunk.registered_user(), &parameters);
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
            back_end: BackEnd::of(&config),
            monitors: monitors(&config, &listener, &health, old),
            paces: paces(&config, old),
            phone_keys: phone_keys(account.tenant, &config, host),
            refusals: old.map_or_else(
                || Arc::new(Refusals { log: refusals::Log::new(), last: Mutex::default() }),
                |old| Arc::clone(&old.refusals),
            ),
            dialogs: old.map(|old| Arc::clone(&old.dialogs)).unwrap_or_default(),
            unrung: AtomicU64::new(0),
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

    /// Whether the seat's present agent takes this line's calls on a SIP phone.
    pub(crate) async fn has_phone(&self, host: &Host, seat: SeatId) -> Result<bool, PortError> {
        let Some(phone) = self.config.phone(seat) else { return Ok(false) };
        let tenure = host.seats.status(self.account.tenant, seat).await?.removals.saturating_add(1);
        if phone.tenure.is_none() && !phone.address.is_empty() {
            // Released configurations tie an address to the seat, whoever has it.
            if tenure > 1 {
                self.health.note(format!("seat {} has a new agent; check its phone and set its tenure to {tenure}", seat.0));
            }
            return Ok(true);
        }
        let is_theirs = phone.tenure.map_or(1, u32::from) == tenure;
        if !is_theirs {
            self.health.note(format!("the phone of seat {} is another agent's; replace it and set its tenure to {tenure}", seat.0));
        }
        Ok(is_theirs)
    }

    /// The first of these agents who has a phone.
    pub(crate) async fn first_with_phone(&self, host: &Host, agents: &[CallAgent]) -> Result<Option<CallAgent>, PortError> {
        for agent in agents {
            if self.has_phone(host, agent.seat).await? {
                return Ok(Some(*agent));
            }
        }
        Ok(None)
    }

    /// Whether one of its phones could register from a host.
    pub(crate) fn takes_phones(&self, host: IpAddr) -> bool {
        !self.phone_keys.is_empty() && self.config.egress.allows(host)
    }

    /// None for a trunk of which nothing is known.
    pub(crate) fn is_trunk_up(&self, at: usize) -> Option<bool> {
        let is_registered = self.registrations.get(&at).map(|registration| registration.path().is_some());
        self.monitors.get(&at)?.is_up().into_iter().chain(is_registered).min()
    }

    /// The trunks that carry a number. Those out of service come last, because a server that ignores OPTIONS may still take the call.
    pub(crate) fn trunks_for(&self, number: &str) -> Vec<usize> {
        let trunks = &self.config.trunks;
        let mut order: Vec<_> = (0..trunks.len()).filter(|at| trunks[*at].uri_of(number).is_some()).collect();
        order.sort_by_cached_key(|at| self.is_trunk_up(*at) == Some(false));
        order
    }

    /// Whether a host is in a trunk's addresses, or is where it has registered.
    pub(crate) fn is_source(&self, at: usize, host: IpAddr) -> bool {
        self.config.trunks[at].networks.iter().any(|network| network.contains(&host))
            || self.registrations.get(&at).is_some_and(|registration| registration.host() == Some(host))
    }

    /// Its trunks that a host may be, with their positions.
    pub(crate) fn trunks(&self, host: IpAddr) -> impl Iterator<Item = (usize, &Trunk)> {
        let may_be = move |(at, trunk): &(usize, &Trunk)| {
            (self.is_source(*at, host) || trunk.settings.challenge && trunk.networks.is_empty()) && self.config.egress.allows(host)
        };
        self.config.trunks.iter().enumerate().filter(may_be)
    }

    /// Where its dialogs may send.
    pub(crate) fn peers(self: &Arc<Self>) -> Peers {
        let networks = self.config.trunks.iter().flat_map(|trunk| &trunk.networks).copied().collect();
        let servers = self.config.trunks.iter().filter_map(|trunk| trunk.server.clone()).collect();
        Peers { egress: self.config.egress.clone(), networks, servers, observer: Some(Arc::downgrade(self) as _) }
    }

    /// The answered dialogs with a Call-ID.
    pub(crate) fn saved_dialogs(&self, call_id: &str) -> Vec<SavedDialog> {
        let dialogs = self.dialogs.lock();
        let own = dialogs.range((call_id.to_owned(), String::new())..).take_while(|((id, _), _)| id == call_id);
        own.map(|(_, dialog)| dialog.clone()).collect()
    }

    /// Notes how a campaign's call or a callback went. True once so many in a row have not rung that the carrier is the likely cause.
    pub(crate) fn rings_nobody(&self, is_unrung: bool) -> bool {
        if is_unrung {
            return self.unrung.fetch_add(1, Ordering::Relaxed) >= UNRUNG_MAX;
        }
        self.unrung.store(0, Ordering::Relaxed);
        false
    }

    pub(crate) fn count(&self, what: &'static str) {
        *self.counts.lock().entry(what).or_default() += 1;
    }

    pub(crate) fn port(&self) -> Option<Port> {
        self.listener.engine.port().inspect_err(|error| self.health.note(format!("no port for audio: {error}"))).ok()
    }

    /// Counts, logs and answers a refusal.
    pub(crate) fn refuse(&self, request: &Invite, reason: Reason) {
        self.report(request.flow.host(), &request.message, reason);
        request.refuse(reason.status(), "");
    }

    pub(crate) fn report(&self, host: IpAddr, request: &Message, reason: Reason) {
        // What a phone dials is a customer's number.
        let is_own = dialled(request).iter().any(|number| self.config.fit(number).is_some());
        let text = reason.describe(
            host,
            Some(request),
            reason == Reason::Number || is_own && !matches!(reason, Reason::Dial | Reason::DoNotCall | Reason::Busy),
        );
        self.count(reason.counter());
        self.refusals.log.write(Some(&self.account.name), reason, &text);
        *self.refusals.last.lock() = Some((text, UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()));
    }

    pub(crate) fn status(&self, is_registered: impl Fn(SeatId) -> bool) -> Status {
        let mut status = Status::default();
        (status.health, status.inbound) = (self.health.report(), Vec::from_iter(self.counts.lock().clone()));
        // Anybody can cause a refusal, so it must not hide why the line is failing.
        if !status.health.is_failing {
            let errors = self.refusals.last.lock().clone().into_iter().chain(status.health.last_error.take());
            status.health.last_error = errors.max_by_key(|(_, at_s)| *at_s);
        }
        let trunks = self.config.trunks.iter().enumerate();
        status.peers.extend(trunks.filter_map(|(at, trunk)| Some(("trunk", trunk.name.clone(), self.is_trunk_up(at)?))));
        status.peers.extend(self.config.phone_logins.iter().map(|(name, (seat, _))| ("phone", name.clone(), is_registered(*seat))));
        status
    }
}

impl Observer for Line {
    fn unavailable(&self, server: SocketAddr, pause: Duration) {
        for (at, monitor) in &self.monitors {
            monitor.rest(server, self.registrations.get(at).and_then(|own| own.path()).map(|(flow, _)| flow.peer), pause);
        }
    }

    fn unlisted(&self, peer: IpAddr, named: IpAddr) {
        self.health.note(format!(
            "{peer} wants a call's requests sent to {named}, which no trunk lists, so they go to {peer}; \
             if {named} is your carrier's, add it to the trunk's addresses"
        ));
    }

    fn saved(&self, call_id: &str, tag: &str, dialog: Option<SavedDialog>) {
        let key = (call_id.to_owned(), tag.to_owned());
        let mut dialogs = self.dialogs.lock();
        dialogs.remove(&key);
        dialogs.extend(dialog.map(|dialog| (key, dialog)));
    }
}
