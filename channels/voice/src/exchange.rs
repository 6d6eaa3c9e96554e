//! The lines, listeners and calls of a node, and the supervisor of the calls' actors.
//!
//! Lines come, change and go while it runs. Without any, it has no listener, no audio thread and no timer.

use crate::call::standby::Standby;
use crate::call::{Cause, Msg};
use crate::config::Config;
use crate::line::{Line, LineId};
use crate::listener::Listener;
use crate::registrar::{self, Registrar};
use crate::sip::Challenger;
use crate::trace::Traces;
use crate::{Task, admission, prompts, routes, settings, sweep, text};
use parking_lot::{Mutex, RwLock};
use phonenumber::metadata::DATABASE;
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;
use tidegate_channels::Node;
use tidegate_channels::channel::Host;
use tidegate_channels::gauges::Gauge;
use tidegate_channels::provider::Account;
use tidegate_model::{AccountId, ConversationId, CustomerId, TenantId};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

/// For the last entries and BYEs of calls that a drain ends.
const GRACE: Duration = Duration::from_secs(5);

pub type Key = (TenantId, ConversationId);

pub struct Exchange {
    pub host: Arc<Host>,
    pub node: Arc<dyn Node>,
    lines: RwLock<Lines>,
    listeners: Mutex<Vec<Arc<Listener>>>,
    pub challenger: Challenger,
    pub traces: Arc<Traces>,
    pub registrar: Registrar,
    pub standby: Standby,
    calls: Mutex<BTreeMap<Key, Held>>,
    pub supervisor: ActorRef<()>,
    /// Rung when the sweep may have work.
    pub sweep: Arc<Notify>,
    /// The tenants for which it was rung.
    pub woken: Mutex<BTreeSet<TenantId>>,
    /// Conversations that were just offered, in tenants with SIP phones or a deleted line.
    pub offered: Mutex<BTreeSet<Key>>,
    /// Set once the lines that it starts with are in force.
    is_started: AtomicBool,
    is_finishing: AtomicBool,
    is_stopped: AtomicBool,
    opened: Once,
    tasks: Mutex<Vec<Task>>,
}

#[derive(Default)]
struct Lines {
    in_force: BTreeMap<LineId, Arc<Line>>,
    /// Deleted lines that may still have calls, on this node or another.
    retired: BTreeMap<LineId, Arc<Line>>,
    /// Lines deleted since the start, whose callbacks may still wait. A line that is only missing on this node is not among them.
    deleted: BTreeSet<LineId>,
}

/// A call on this node.
struct Held {
    line: Arc<Line>,
    /// None while it starts.
    actor: Option<ActorRef<Msg>>,
    /// Nobody while it starts, and for a withheld number.
    customer: CustomerId,
}

/// A call's place on its node. Dropping it frees the place, however the call ends.
pub struct Slot {
    pub exchange: Arc<Exchange>,
    pub line: Arc<Line>,
    pub key: Key,
}

impl Slot {
    pub fn fill(&self, actor: ActorRef<Msg>, customer: CustomerId) {
        self.exchange.calls.lock().insert(self.key, Held { line: Arc::clone(&self.line), actor: Some(actor), customer });
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut calls = self.exchange.calls.lock();
        calls.remove(&self.key);
        self.line.listener.calls.fetch_sub(1, Ordering::Relaxed);
    }
}

fn ids_of(tenant: TenantId) -> RangeInclusive<LineId> {
    (tenant, AccountId(0))..=(tenant, AccountId(u32::MAX))
}

fn keys_of(tenant: TenantId) -> RangeInclusive<Key> {
    (tenant, ConversationId(0))..=(tenant, ConversationId(u128::MAX))
}

fn in_order<'a>(lines: impl Iterator<Item = &'a Arc<Line>>) -> Vec<Arc<Line>> {
    let mut lines: Vec<_> = lines.cloned().collect();
    lines.sort_by_key(|line| line.order);
    lines
}

/// The calls that count against each of a line's limits, with that limit: its listener's, its tenant's share of that, and its own.
fn load(calls: &BTreeMap<Key, Held>, line: &Line) -> impl Iterator<Item = (usize, usize)> + use<> {
    let settings::Listener { calls_max, tenant_calls_max, .. } = line.listener.settings();
    let count =
        |counts: &dyn Fn(&Line) -> bool| calls.range(keys_of(line.account.tenant)).filter(|(_, held)| counts(&held.line)).count();
    let share = line.config.is_confined.then(|| tenant_calls_max.unwrap_or(calls_max.div_ceil(4)));
    let all = [
        Some((line.listener.calls.load(Ordering::Relaxed), calls_max)),
        share.map(|most| (count(&|other| other.config.is_confined), most)),
        line.config.settings.calls_max.map(|most| (count(&|other| other.id() == line.id()), most)),
    ];
    all.into_iter().flatten().map(|(used, most)| (used, usize::from(most)))
}

/// The plans take a third of a second to load, and a country's patterns are compiled when first used. No call should wait for that.
async fn load_numbering_plans(config: &Config) {
    let country = config.settings.country();
    if country.is_some() || config.trunks.iter().any(|trunk| !trunk.settings.rewrite.called_out.0.is_empty()) {
        let settings = config.settings.clone();
        let load = move || {
            let plan = DATABASE.by_id(country.as_ref().map_or("", AsRef::as_ref))?;
            let example = plan.descriptors().mobile()?.example()?;
            settings.standard_forms(&settings.international(example))
        };
        let _only_warmed = tokio::task::spawn_blocking(load).await;
    }
}

impl Exchange {
    pub async fn start(accounts: Vec<(Account, Config)>, host: Host) -> Result<Arc<Self>, String> {
        let node = host.node.clone().ok_or("this server holds no calls")?;
        let sweep = Arc::new(Notify::new());
        let (supervisor, _) = Actor::spawn(None, Supervisor(Arc::clone(&sweep)), ()).await.map_err(|error| error.to_string())?;
        let exchange = Arc::new(Self {
            challenger: Challenger(blake3::derive_key("tidegate SIP nonces 1", &host.signing_key)),
            host: Arc::new(host),
            registrar: Registrar::open(node.directory()),
            traces: Arc::default(),
            standby: Standby::default(),
            node,
            lines: RwLock::default(),
            listeners: Mutex::default(),
            calls: Mutex::default(),
            supervisor,
            sweep,
            woken: Mutex::default(),
            offered: Mutex::default(),
            is_started: AtomicBool::new(false),
            is_finishing: AtomicBool::new(false),
            is_stopped: AtomicBool::new(false),
            opened: Once::new(),
            tasks: Mutex::default(),
        });
        // Every listener opens before any line does, so that a start which fails registers nowhere.
        let (mut opened, mut tables) = (Vec::new(), Vec::<&settings::Listener>::new());
        for (account, config) in accounts.iter().filter(|(_, config)| !config.is_confined) {
            let sip = &config.settings.sip;
            let listener = if sip.listen.port() != 0 && tables.iter().any(|other| other.listen == sip.listen && *other != sip) {
                Err(format!("cannot listen on {}: lines that share a listener need equal sip tables", sip.listen))
            } else {
                exchange.listener(account, config).await
            };
            opened.push(listener.inspect_err(|_| exchange.stop())?);
            tables.push(sip);
        }
        for (account, config) in accounts {
            exchange.put(account, config).await.inspect_err(|_| exchange.stop())?;
        }
        drop(opened);
        exchange.is_started.store(true, Ordering::Release);
        Ok(exchange)
    }

    /// Adds a line, or replaces the one with its account. After an error the old one stays.
    pub(crate) async fn put(self: &Arc<Self>, account: Account, config: Config) -> Result<(), String> {
        let old = self.line(account.tenant, account.account);
        if old.as_ref().is_some_and(|old| old.account == account && old.config == config) {
            return Ok(());
        }
        load_numbering_plans(&config).await;
        let listener = self.listener(&account, &config).await?;
        self.opened.call_once(|| self.open());
        if self.is_stopped.load(Ordering::SeqCst) {
            self.stop();
            return Err("the node is stopping".to_owned());
        }
        let is_applied = listener.update(&config.settings.sip);
        let line = Arc::new(Line::new(account, config, listener, old.as_deref(), &self.host));
        if !is_applied {
            line.health.note("its SIP listener is open with other settings; the new ones apply after a restart");
        }
        let is_missing = |name: &&String| *name != "*" && !self.host.has_inbox(line.account.tenant, name);
        if let Some(name) = line.config.settings.click_to_call.iter().find(is_missing) {
            line.health.note(format!("click_to_call names {name:?}, which is not an inbox of this tenant"));
        }
        let mut lines = self.lines.write();
        lines.retired.remove(&line.id());
        lines.deleted.remove(&line.id());
        lines.in_force.insert(line.id(), Arc::clone(&line));
        drop(lines);
        self.serve(&line.listener);
        old.iter().for_each(|old| self.end_registrations(old));
        self.wake(line.account.tenant);
        Ok(())
    }

    /// Takes no new call for a line. Those in progress go on.
    pub(crate) fn remove(&self, id: LineId) {
        let mut lines = self.lines.write();
        let Some(old) = lines.in_force.remove(&id) else { return };
        lines.deleted.insert(id);
        lines.retired.insert(id, Arc::clone(&old));
        drop(lines);
        self.end_registrations(&old);
        self.wake(id.0);
    }

    /// Ends the registrations that no line has taken over. A binding that a line still uses stays at the carrier.
    fn end_registrations(&self, old: &Line) {
        registrar::lines_changed(self);
        for registration in old.registrations.values() {
            if self.has_line(|line| line.registrations.values().any(|own| Arc::ptr_eq(own, registration))) {
                continue;
            }
            if self.has_line(|line| line.registrations.values().any(|own| own.binding == registration.binding)) {
                registration.stop();
            } else {
                registration.unregister();
            }
        }
    }

    /// The listener for a line: an open one with its table or its address, or a new one.
    async fn listener(self: &Arc<Self>, account: &Account, config: &Config) -> Result<Arc<Listener>, String> {
        let (sip, open) = (&config.settings.sip, self.listeners());
        let own = self.line(account.tenant, account.account).map(|old| Arc::clone(&old.listener));
        let equal = open.iter().find(|listener| listener.settings() == *sip);
        let at_address = || open.iter().find(|listener| sip.listen.port() != 0 && listener.settings().listen == sip.listen);
        if let Some(found) = equal.or_else(at_address).cloned().or_else(|| own.filter(|own| own.with_limits(sip) == *sip)) {
            return Ok(found);
        }
        let listener = Listener::open(sip).await.map(Arc::new).map_err(|error| {
            if !config.is_confined {
                return error;
            }
            // It may name the node's files.
            tracing::error!(%error, "the listener of [resources.sip] did not open");
            "the shared SIP listener did not open; the server's log tells its operator why".to_owned()
        })?;
        self.listeners.lock().push(Arc::clone(&listener));
        Ok(listener)
    }

    /// Has a listener take requests. Before its first line is in force, it would refuse that line's trunks as strangers.
    fn serve(self: &Arc<Self>, listener: &Listener) {
        let admission = admission::Admission { exchange: Arc::downgrade(self), bound: listener.stack.bound };
        listener.stack.tap(Arc::clone(&self.traces) as _);
        listener.stack.serve(Arc::downgrade(listener.owner.get_or_init(|| Arc::new(admission))));
    }

    /// The node outlives the exchange, so it holds it weakly.
    fn open(self: &Arc<Self>) {
        prompts::Prompts::prepare();
        crate::redirect::answer_other_shards(self);
        let (engaging, asked) = (Arc::downgrade(self), Arc::downgrade(self));
        self.node.on_engaged(Arc::new(move |tenant, conversation| {
            let Some(exchange) = engaging.upgrade() else { return };
            let lines = exchange.lines_of(tenant);
            let has_deleted = exchange.lines.read().deleted.range(ids_of(tenant)).next().is_some();
            if (has_deleted || lines.iter().any(|line| !line.config.settings.phone.is_empty())) && exchange.node.leads(tenant) {
                exchange.offered.lock().insert((tenant, conversation));
            }
            match exchange.actor((tenant, conversation)) {
                Some(actor) => drop(actor.cast(Msg::Look)),
                None if has_deleted || !lines.is_empty() => exchange.wake(tenant),
                None => {}
            }
        }));
        let sending = Arc::downgrade(self);
        self.node.on_sent(Box::new(move |tenant, seat, claim, n| {
            let exchange = sending.upgrade();
            Box::pin(async move {
                let Some(exchange) = exchange else { return };
                if let Err(error) = text::mark_undelivered(&exchange, tenant, seat, claim, n).await {
                    tracing::warn!(%tenant, ?error, "could not check whether a message was sent on a telephone line");
                }
            })
        }));
        self.node.answer_with(Box::new(move |request| match (asked.upgrade(), request.split_first()) {
            (Some(exchange), Some((&registrar::REQUEST_MARK, rest))) => {
                Box::pin(std::future::ready(registrar::answer_node(&exchange, rest).unwrap_or_default()))
            }
            (Some(exchange), Some((b'T', _))) => {
                Box::pin(std::future::ready(exchange.traces.answer(&request, &exchange.lines_where(|_| true))))
            }
            (exchange, _) => Box::pin(routes::answer_node(exchange, request)),
        }));
        *self.tasks.lock() = vec![Task::spawn(sweep::run(Arc::clone(self))), Task::spawn(registrar::maintain(Arc::clone(self)))];
    }

    fn wake(&self, tenant: TenantId) {
        self.woken.lock().insert(tenant);
        self.sweep.notify_one();
    }

    pub fn line(&self, tenant: TenantId, account: AccountId) -> Option<Arc<Line>> {
        self.lines.read().in_force.get(&(tenant, account)).cloned()
    }

    /// A line as it is, or as it was when it was deleted.
    pub(crate) fn last_version(&self, id: LineId) -> Option<Arc<Line>> {
        let lines = self.lines.read();
        lines.in_force.get(&id).or_else(|| lines.retired.get(&id)).cloned()
    }

    pub(crate) fn is_deleted(&self, id: LineId) -> bool {
        self.lines.read().deleted.contains(&id)
    }

    /// The lines at which phones register. A deleted one keeps its phones for the callers who still wait.
    pub(crate) fn lines_with_logins(&self) -> Vec<Arc<Line>> {
        let lines = self.lines.read();
        in_order(lines.in_force.values().chain(lines.retired.values()).filter(|line| !line.phone_keys.is_empty()))
    }

    pub(crate) fn lines_of(&self, tenant: TenantId) -> Vec<Arc<Line>> {
        in_order(self.lines.read().in_force.range(ids_of(tenant)).map(|(_, line)| line))
    }

    pub(crate) fn retired_of(&self, tenant: TenantId) -> Vec<Arc<Line>> {
        in_order(self.lines.read().retired.range(ids_of(tenant)).map(|(_, line)| line))
    }

    pub(crate) fn lines_where(&self, is_wanted: impl Fn(&Line) -> bool) -> Vec<Arc<Line>> {
        in_order(self.lines.read().in_force.values().filter(|line| is_wanted(line)))
    }

    pub(crate) fn has_line(&self, is_it: impl Fn(&Line) -> bool) -> bool {
        self.lines.read().in_force.values().any(|line| is_it(line))
    }

    /// Whether a call on this node began with such a line.
    pub(crate) fn has_call(&self, is_it: impl Fn(&Line) -> bool) -> bool {
        self.calls.lock().values().any(|held| is_it(&held.line))
    }

    /// The tenants that have a line, a deleted one that is not forgotten yet, or a call.
    pub(crate) fn tenants(&self) -> BTreeSet<TenantId> {
        let mut tenants: BTreeSet<_> = self.calls.lock().keys().map(|(tenant, _)| *tenant).collect();
        let lines = self.lines.read();
        tenants.extend(lines.in_force.keys().chain(lines.retired.keys()).map(|(tenant, _)| *tenant));
        tenants
    }

    /// Forgets a tenant's deleted lines, except those with a call here and those that `has_calls` elsewhere.
    pub(crate) fn forget_retired(&self, tenant: TenantId, has_calls: impl Fn(AccountId) -> bool) {
        for line in self.retired_of(tenant) {
            if !has_calls(line.account.account) && !self.has_call(|own| own.id() == line.id()) {
                self.lines.write().retired.remove(&line.id());
                registrar::lines_changed(self);
            }
        }
    }

    /// Hangs up on a tenant's calls.
    pub(crate) fn end_calls(&self, tenant: TenantId) {
        let calls = self.calls.lock();
        calls.range(keys_of(tenant)).filter_map(|(_, held)| held.actor.as_ref()).for_each(|actor| actor.stop(None));
    }

    pub(crate) fn listeners(&self) -> Vec<Arc<Listener>> {
        self.listeners.lock().clone()
    }

    /// Closes the listeners that no line, call, dialog or registration uses. True if none is left.
    pub(crate) fn close_unused(&self) -> bool {
        let mut listeners = self.listeners.lock();
        listeners.retain(|listener| Arc::strong_count(listener) > 1 || listener.stack.census().0 > 0);
        listeners.is_empty()
    }

    /// Whether lines may be missing or out of date: those of its start, or those that changed while the node was down.
    pub(crate) fn is_starting(&self) -> bool {
        !self.is_started.load(Ordering::Acquire) || !self.node.has_caught_up()
    }

    pub fn is_finishing(&self) -> bool {
        self.is_finishing.load(Ordering::Relaxed)
    }

    /// A place for a call; none at a limit, while the node drains or is not ready, for a tenant that is not served, or if the
    /// conversation has a call here.
    pub fn reserve(self: &Arc<Self>, line: &Arc<Line>, conversation: ConversationId) -> Option<Slot> {
        self.host.ports.ingress.check_active(line.account.tenant).ok()?;
        let (key, is_open) = ((line.account.tenant, conversation), !self.is_finishing() && self.node.is_ready(line.account.tenant));
        let mut calls = self.calls.lock();
        if !is_open || calls.contains_key(&key) || load(&calls, line).any(|(used, most)| used >= most) {
            return None;
        }
        calls.insert(key, Held { line: Arc::clone(line), actor: None, customer: CustomerId::NONE });
        line.listener.calls.fetch_add(1, Ordering::Relaxed);
        Some(Slot { exchange: Arc::clone(self), line: Arc::clone(line), key })
    }

    /// Anybody can open a web page, so such calls leave half of the places to the trunks.
    pub(crate) fn has_room_for_web(&self, line: &Line) -> bool {
        load(&self.calls.lock(), line).all(|(used, most)| used * 2 < most)
    }

    /// Campaigns leave a fifth of the places to customers who call.
    pub(crate) fn has_room_for_campaign(&self, line: &Line) -> bool {
        load(&self.calls.lock(), line).all(|(used, most)| used * 5 < most * 4)
    }

    /// Whether a customer is on any of a tenant's lines on this node. A call may outlast its contact and its attempt.
    pub(crate) fn is_on_call(&self, tenant: TenantId, customer: CustomerId) -> bool {
        self.calls.lock().range(keys_of(tenant)).any(|(_, held)| held.customer == customer)
    }

    pub fn holds(&self, key: Key) -> bool {
        self.calls.lock().contains_key(&key)
    }

    pub fn actor(&self, key: Key) -> Option<ActorRef<Msg>> {
        self.calls.lock().get(&key)?.actor.clone()
    }

    pub fn gauges(&self) -> Vec<Gauge> {
        let listeners = self.listeners();
        let sum = |of: fn(&Listener) -> usize| listeners.iter().map(|listener| of(listener)).sum::<usize>();
        let (calls, ports) = (sum(|listener| listener.settings().calls_max.into()), sum(|listener| listener.engine.ports().1));
        let held = self.calls.lock().len();
        let all = [
            ("voice_calls", held, calls),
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
        let is_first = !self.is_finishing.swap(true, Ordering::Relaxed);
        let patience_s = self.listeners().iter().map(|listener| listener.settings().drain_s).max();
        let calls = self.calls.lock().len();
        if let Some(patience_s @ 1..) = patience_s.filter(|_| is_first && calls > 0) {
            tracing::warn!(calls, patience_s, "the drain waits for calls to end; a second signal ends them now");
            self.wait_until(Duration::from_secs(patience_s.into()), || self.calls.lock().is_empty()).await;
        }
    }

    /// Ends every call. Waiting callers are called back.
    pub async fn drain(self: Arc<Self>) {
        self.is_finishing.store(true, Ordering::Relaxed);
        self.standby.close();
        self.calls
            .lock()
            .values()
            .filter_map(|held| held.actor.as_ref())
            .for_each(|actor| drop(actor.cast(Msg::End(Cause::Shutdown))));
        self.wait_until(GRACE, || {
            self.listeners().iter().all(|listener| listener.stack.census().0 == 0) && self.calls.lock().is_empty()
        })
        .await;
        self.stop();
    }

    pub fn stop(&self) {
        self.is_finishing.store(true, Ordering::Relaxed);
        self.is_stopped.store(true, Ordering::SeqCst);
        self.tasks.lock().clear();
        self.standby.close();
        self.supervisor.stop(None);
        self.listeners().iter().for_each(|listener| listener.stack.stop());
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
