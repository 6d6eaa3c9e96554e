//! The lines, listeners and calls of a node, and the supervisor of the calls' actors.

use crate::call::{Cause, Msg};
use crate::config::Config;
use crate::settings;
use crate::sip::{Challenger, Stack};
use crate::speech::Speech;
use crate::{Task, admission, prompts, routes, sweep};
use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_channels::channel::{Host, Status};
use tidegate_channels::gauges::Gauge;
use tidegate_channels::host::Node;
use tidegate_channels::provider::health::Operation;
use tidegate_channels::provider::{Account, Health};
use tidegate_media::{Engine, Port};
use tidegate_model::call::CALLS_SINCE;
use tidegate_model::{AccountId, ConversationId, TenantId};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};

/// What a line counts.
const COUNTS: [&str; 9] =
    ["answered", "dialled", "web", "refused_full", "refused_overload", "refused_login", "refused_offer", "crashed", "lost"];
/// For the last entries and BYEs of calls that a drain ends.
const GRACE: Duration = Duration::from_secs(5);

pub type Key = (TenantId, ConversationId);

pub struct Exchange {
    pub host: Arc<Host>,
    pub node: Arc<dyn Node>,
    pub lines: Vec<Arc<Line>>,
    pub listeners: Vec<Arc<Listener>>,
    pub challenger: Challenger,
    /// With no actor while it starts.
    calls: Mutex<HashMap<Key, Option<ActorRef<Msg>>>>,
    pub supervisor: ActorRef<()>,
    /// Rung when the sweep may have work.
    pub sweep: Arc<Notify>,
    /// Conversations that were just offered, in tenants whose agents have SIP phones.
    pub offered: Mutex<BTreeSet<Key>>,
    is_finishing: AtomicBool,
    sweeping: Mutex<Option<Task>>,
}

pub struct Listener {
    pub settings: settings::Listener,
    pub stack: Arc<Stack>,
    pub engine: Engine,
    places: Arc<Semaphore>,
    admission: OnceLock<Arc<admission::Admission>>,
}

pub struct Line {
    pub account: Account,
    pub config: Config,
    pub listener: Arc<Listener>,
    pub speech: Option<Speech>,
    pub health: Health,
    /// The host at which each trunk is registered, by the trunk's position.
    pub registrars: Mutex<BTreeMap<usize, IpAddr>>,
    counts: Mutex<BTreeMap<&'static str, u64>>,
    is_supported: AtomicBool,
}

impl Line {
    /// Whether the agent takes this line's calls on a SIP phone.
    pub fn has_phone(&self, seat: tidegate_model::SeatId) -> bool {
        self.config.settings.phone.iter().any(|phone| phone.seat == seat.0)
    }
}

/// A call's place on its node. Dropping it frees the place, however the call ends.
pub struct Slot {
    pub exchange: Arc<Exchange>,
    pub line: Arc<Line>,
    pub key: Key,
    _place: OwnedSemaphorePermit,
}

impl Slot {
    pub fn fill(&self, actor: ActorRef<Msg>) {
        self.exchange.calls.lock().insert(self.key, Some(actor));
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.exchange.calls.lock().remove(&self.key);
    }
}

impl Line {
    pub fn count(&self, what: &'static str) {
        *self.counts.lock().entry(what).or_default() += 1;
    }

    pub fn port(&self) -> Option<Port> {
        self.listener.engine.port().inspect_err(|error| self.health.note(format!("no port for audio: {error}"))).ok()
    }

    pub fn status(&self) -> Status {
        let mut status = Status::default();
        (status.health, status.inbound) = (self.health.report(), Vec::from_iter(self.counts.lock().clone()));
        status
    }

    /// False until every node of the cluster can read calls in the log.
    pub async fn is_supported(&self, host: &Host) -> bool {
        if !self.is_supported.load(Ordering::Relaxed) {
            let version = host.ports.ingress.logic_version(self.account.tenant).await;
            self.is_supported.store(version.is_ok_and(|version| version >= CALLS_SINCE), Ordering::Relaxed);
        }
        self.is_supported.load(Ordering::Relaxed)
    }

    fn register(self: &Arc<Self>) {
        for (at, trunk) in self.config.trunks.iter().enumerate().filter(|(_, trunk)| trunk.register) {
            let Some((server, login)) = trunk.server.clone().zip(trunk.login.clone()) else { continue };
            let (line, stack, name) = (Arc::clone(self), &self.listener.stack, server.host.clone());
            stack.spawn(Arc::clone(stack).register(server, login, move |result| match result {
                Ok(flow) => {
                    line.registrars.lock().insert(at, flow.host());
                    line.health.worked(Operation::Poll);
                }
                Err(error) => line.health.broken(Operation::Poll, format!("cannot register at {name}: {error}")),
            }));
        }
    }
}

impl Listener {
    async fn start(settings: &settings::Listener) -> Result<Self, String> {
        let tls = tidegate_http::tls::server(settings.certificate_file.as_deref(), settings.key_file.as_deref())?;
        let stack =
            Stack::start(settings.listen, settings.tls_listen.zip(tls), settings.advertise, settings.session_min_s.into()).await;
        let stack = stack.map_err(|error| format!("cannot listen on {}: {error}", settings.listen))?;
        let ([first, last], silence) = (settings.rtp_ports, Duration::from_secs(settings.media_timeout_s.into()));
        let engine =
            Engine::start(settings.listen.ip(), stack.advertised, first..=last, silence).map_err(|error| error.to_string())?;
        let places = Arc::new(Semaphore::new(settings.calls_max.into()));
        Ok(Self { settings: settings.clone(), stack, engine, places, admission: OnceLock::new() })
    }

    /// Anybody can open a web page, so such calls leave half of the places to the trunks.
    pub fn has_room_for_web(&self) -> bool {
        self.places.available_permits() * 2 > self.settings.calls_max.into()
    }
}

impl Exchange {
    pub async fn start(accounts: Vec<(Account, Config)>, host: Host) -> Result<Arc<Self>, String> {
        let node = host.node.clone().ok_or("this server holds no calls")?;
        let (mut listeners, mut lines) = (Vec::<Arc<Listener>>::new(), Vec::new());
        for (account, config) in accounts {
            let is_inbox = |name: &&String| host.inboxes.iter().any(|((tenant, _), own)| *tenant == account.tenant && own == *name);
            let started = match listeners.iter().find(|listener| listener.settings == config.settings.sip) {
                _ if config.settings.click_to_call.iter().any(|name| name != "*" && !is_inbox(&name)) => {
                    Err(format!("click_to_call of {:?} names an inbox that its tenant does not have", account.name))
                }
                Some(shared) => Ok(Arc::clone(shared)),
                None => Listener::start(&config.settings.sip).await.map(Arc::new).inspect(|new| listeners.push(Arc::clone(new))),
            };
            lines.push(Arc::new(Line {
                listener: started.inspect_err(|_| listeners.iter().for_each(|listener| listener.stack.stop()))?,
                speech: config.settings.speech.clone().map(|settings| Speech::new(settings, config.speech_key.clone())),
                health: Health::new(&account.name, &host.ports.clock, false),
                registrars: Mutex::default(),
                counts: Mutex::new(COUNTS.map(|name| (name, 0)).into()),
                is_supported: AtomicBool::new(false),
                account,
                config,
            }));
        }
        let sweep = Arc::new(Notify::new());
        let (supervisor, _) = Actor::spawn(None, Supervisor(Arc::clone(&sweep)), ()).await.map_err(|error| error.to_string())?;
        let challenger = Challenger(blake3::derive_key("tidegate SIP nonces 1", &host.signing_key));
        let (calls, offered, is_finishing, sweeping) = Default::default();
        let exchange = Arc::new(Self {
            host: Arc::new(host),
            node,
            lines,
            listeners,
            challenger,
            calls,
            supervisor,
            sweep,
            offered,
            is_finishing,
            sweeping,
        });
        if !exchange.lines.is_empty() {
            prompts::Prompts::prepare();
            exchange.open();
        }
        Ok(exchange)
    }

    /// The node and the listeners outlive the exchange, so they hold it weakly.
    fn open(self: &Arc<Self>) {
        let (engaging, asked) = (Arc::downgrade(self), Arc::downgrade(self));
        self.node.on_engaged(Arc::new(move |tenant, conversation| {
            let Some(exchange) = engaging.upgrade() else { return };
            let has_phones = |line: &Arc<Line>| line.account.tenant == tenant && !line.config.settings.phone.is_empty();
            if exchange.lines.iter().any(has_phones) && exchange.node.leads(tenant) {
                exchange.offered.lock().insert((tenant, conversation));
            }
            match exchange.actor((tenant, conversation)) {
                Some(actor) => drop(actor.cast(Msg::Look)),
                None => exchange.sweep.notify_one(),
            }
        }));
        self.node.answer_with(Box::new(move |request| Box::pin(routes::answer_node(asked.upgrade(), request))));
        for listener in &self.listeners {
            let admission = admission::Admission { exchange: Arc::downgrade(self), bound: listener.stack.bound };
            listener.stack.serve(Arc::downgrade(listener.admission.get_or_init(|| Arc::new(admission))) as _);
        }
        self.lines.iter().for_each(Line::register);
        *self.sweeping.lock() = Some(Task::spawn(sweep::run(Arc::clone(self))));
    }

    pub fn line(&self, tenant: TenantId, account: AccountId) -> Option<&Arc<Line>> {
        self.lines.iter().find(|line| (line.account.tenant, line.account.account) == (tenant, account))
    }

    pub fn is_finishing(&self) -> bool {
        self.is_finishing.load(Ordering::Relaxed)
    }

    /// A place for a call; none while the node is full, drains or is not ready, or if the conversation has a call here.
    pub fn reserve(self: &Arc<Self>, line: &Arc<Line>, conversation: ConversationId) -> Option<Slot> {
        let (key, is_open) = ((line.account.tenant, conversation), !self.is_finishing() && self.node.is_ready(line.account.tenant));
        let place = Arc::clone(&line.listener.places).try_acquire_owned().ok().filter(|_| is_open)?;
        match self.calls.lock().entry(key) {
            Entry::Vacant(vacant) => vacant.insert(None),
            Entry::Occupied(_) => return None,
        };
        Some(Slot { exchange: Arc::clone(self), line: Arc::clone(line), key, _place: place })
    }

    pub fn holds(&self, key: Key) -> bool {
        self.calls.lock().contains_key(&key)
    }

    pub fn actor(&self, key: Key) -> Option<ActorRef<Msg>> {
        self.calls.lock().get(&key)?.clone()
    }

    pub fn gauges(&self) -> Vec<Gauge> {
        let sum = |of: fn(&Listener) -> usize| self.listeners.iter().map(|listener| of(listener)).sum::<usize>();
        let (calls, ports) = (sum(|listener| listener.settings.calls_max.into()), sum(|listener| listener.engine.ports().1));
        let all = [
            ("voice_calls", self.calls.lock().len(), calls),
            ("voice_actors", self.supervisor.get_children().len(), calls),
            ("voice_ports", sum(|listener| listener.engine.ports().0), ports),
            // Each needs a pair of ports, except while it ends.
            ("voice_dialogs", sum(|listener| listener.stack.census().0), ports),
            ("voice_transactions", sum(|listener| listener.stack.census().1), ports),
        ];
        all.into_iter().filter(|_| calls > 0).map(|(name, used, limit)| Gauge { name, used, limit }).collect()
    }

    async fn wait_until(&self, patience: Duration, is_done: impl Fn() -> bool) {
        let until = Instant::now() + patience;
        while !is_done() && Instant::now() < until {
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Refuses new calls, and waits for the others, the first time.
    pub async fn finish(self: Arc<Self>) {
        let (calls, patience_s) = (self.calls.lock().len(), self.listeners.iter().map(|listener| listener.settings.drain_s).max());
        if let Some(patience_s @ 1..) = patience_s.filter(|_| !self.is_finishing.swap(true, Ordering::Relaxed) && calls > 0) {
            tracing::warn!(calls, patience_s, "the drain waits for calls to end; a second signal ends them now");
            self.wait_until(Duration::from_secs(patience_s.into()), || self.calls.lock().is_empty()).await;
        }
    }

    /// Ends every call. Waiting callers are called back.
    pub async fn drain(self: Arc<Self>) {
        self.is_finishing.store(true, Ordering::Relaxed);
        self.calls.lock().values().flatten().for_each(|actor| drop(actor.cast(Msg::End(Cause::Shutdown))));
        self.wait_until(GRACE, || {
            self.calls.lock().is_empty() && self.listeners.iter().all(|listener| listener.stack.census().0 == 0)
        })
        .await;
        self.stop();
    }

    pub fn stop(&self) {
        self.is_finishing.store(true, Ordering::Relaxed);
        self.sweeping.lock().take();
        self.supervisor.stop(None);
        self.listeners.iter().for_each(|listener| listener.stack.stop());
    }
}

/// A call that fails is not restarted: its state is dropped, which hangs up and frees its ports, and the sweep settles its contact.
struct Supervisor(Arc<Notify>);

impl Actor for Supervisor {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle_supervisor_evt(&self, _: ActorRef<()>, event: SupervisionEvent, (): &mut ()) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(_, error) = event {
            tracing::error!(%error, "a call has failed and was ended");
            self.0.notify_one();
        }
        Ok(())
    }
}
