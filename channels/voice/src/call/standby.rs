//! Connects agents' SIP phones before a campaign dials for them, and cancels progressive calls that have lost their agent.
//!
//! A phone on [`Standby`] is in a silent room of its own. The call that the log gives its agent takes over its dialog and its audio.
//! While a tenant has such calls or phones on this node, one task makes the phones follow the agents who would take the calls.

use super::Msg;
use super::agents::{ACCEPT_KEY, accept_prompt, must_confirm};
use super::connection::Connection;
use crate::dialler::Dialler;
use crate::exchange::Exchange;
use crate::line::Line;
use crate::log::Log;
use crate::{Task, sip};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{Event, LegId, Link, Room};
use tidegate_model::input::SeatAct;
use tidegate_model::internal::CallDirection;
use tidegate_model::internal::campaign::{Attempt, AttemptAct, Mode, Ringing};
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, ReasonName, SeatId, TenantId};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A phone stays connected for this long between two attempts.
const LINGER: Duration = Duration::from_secs(5);
/// The usual time from one attempt's end to the next one's start.
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(500);
/// The attempt's deadline leaves no more time for a phone to answer.
const CONNECT_MAX: Duration = Duration::from_secs(15);
const LEG: LegId = LegId(0);

type Key = (TenantId, SeatId);

#[derive(Default)]
pub(crate) struct Standby(Mutex<Tables>);

#[derive(Default)]
struct Tables {
    phones: BTreeMap<Key, Phone>,
    followers: BTreeMap<TenantId, Follower>,
    is_closed: bool,
}

/// The task that follows a tenant's campaigns.
struct Follower {
    _task: Task,
    /// When an attempt last asked for it.
    asked_at: Instant,
    /// When each agent's phone last went to a call. An older view of the campaigns must not ring it.
    taken_at: BTreeMap<SeatId, Instant>,
}

/// Dropping it hangs up.
struct Phone {
    state: watch::Receiver<State>,
    /// Its task holds the receiver for as long as it has the phone.
    handover: mpsc::Sender<Option<Handover>>,
    needed_at: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Connecting,
    Connected,
    /// The agent has hung up, or pressed Hold.
    Left,
    Unreachable,
}

/// Where a phone goes.
struct Handover {
    room: Room,
    leg: LegId,
    events: Box<dyn Fn(sip::Event) + Send + Sync>,
    reply: oneshot::Sender<Connection>,
}

impl Standby {
    /// Gives a connected phone to a call. One that is not connected yet is hung up.
    pub(super) async fn take(
        &self,
        key: Key,
        room: Room,
        leg: LegId,
        events: impl Fn(sip::Event) + Send + Sync + 'static,
    ) -> Option<Connection> {
        let (reply, taken) = oneshot::channel();
        self.release(key, Some(Handover { room, leg, events: Box::new(events), reply })).await;
        taken.await.ok()
    }

    /// Frees a phone for another call.
    pub(super) async fn hang_up(&self, key: Key) {
        self.release(key, None).await;
    }

    async fn release(&self, key: Key, to: Option<Handover>) {
        let phone = {
            let mut tables = self.0.lock();
            if let Some(follower) = tables.followers.get_mut(&key.0) {
                follower.taken_at.insert(key.1, Instant::now());
            }
            tables.phones.remove(&key)
        };
        let Some(phone) = phone else { return };
        if phone.handover.send(to).await.is_ok() {
            phone.handover.closed().await;
        }
    }

    /// Hangs up on every phone, for good.
    pub(crate) fn close(&self) {
        *self.0.lock() = Tables { is_closed: true, ..Tables::default() };
    }

    /// The state of an agent's phone, which is called if need be. Nothing for an agent without one, or with a call since `seen_at`.
    async fn need(exchange: &Arc<Exchange>, line: &Arc<Line>, seat: SeatId, seen_at: Instant) -> Option<watch::Receiver<State>> {
        let key = (line.account.tenant, seat);
        let is_known = exchange.standby.0.lock().phones.contains_key(&key);
        if !is_known && !line.has_phone(&exchange.host, seat).await.ok()? {
            return None;
        }
        let mut tables = exchange.standby.0.lock();
        if tables.followers.get(&key.0)?.taken_at.get(&seat).is_some_and(|at| *at >= seen_at) {
            return None;
        }
        let phone = tables.phones.entry(key).or_insert_with(|| Phone::call(exchange, line, seat));
        phone.needed_at = Instant::now();
        Some(phone.state.clone())
    }
}

/// Waits for the phones of the agents whom an attempt needs. False if it must not be dialled.
pub(crate) async fn connect_agents(exchange: &Arc<Exchange>, line: &Arc<Line>, conversation: ConversationId) -> bool {
    let tenant = line.account.tenant;
    let look = async || {
        exchange.host.ports.ingress.catch_up(tenant).await?;
        let place = |campaign: Ringing| Some((campaign.calls.iter().position(|call| call.conversation == conversation)?, campaign));
        Ok::<_, PortError>(exchange.node.ringing(tenant).await?.into_iter().find_map(place))
    };
    follow(exchange, tenant);
    let seen_at = Instant::now();
    let (place, campaign) = match look().await {
        Ok(Some(found)) => found,
        Ok(None) => return true,
        Err(_) => return false,
    };
    let mut phones = Vec::new();
    for seat in campaign.agents.into_iter().take(place + 1) {
        phones.extend(Standby::need(exchange, line, seat, seen_at).await);
    }
    for mut phone in phones {
        // A phone that has gone to another call is no reason to wait.
        if phone.wait_for(|state| *state != State::Connecting).await.is_ok_and(|state| *state != State::Connected) {
            // Its agent must have stopped being ready before the row is tried again.
            let _forgotten = timeout(LINGER, phone.changed()).await;
            return false;
        }
    }
    let Ok(Some((place, campaign))) = look().await else { return false };
    campaign.is_running && (campaign.calls[place].mode != Mode::Progressive || place < campaign.agents.len())
}

/// Starts the tenant's task, unless it runs.
fn follow(exchange: &Arc<Exchange>, tenant: TenantId) {
    let mut tables = exchange.standby.0.lock();
    if !tables.is_closed {
        let asked_at = Instant::now();
        let start =
            || Follower { _task: Task::spawn(follow_campaigns(Arc::clone(exchange), tenant)), asked_at, taken_at: BTreeMap::new() };
        tables.followers.entry(tenant).or_insert_with(start).asked_at = asked_at;
    }
}

async fn follow_campaigns(exchange: Arc<Exchange>, tenant: TenantId) {
    loop {
        sleep(LOOK_EVERY).await;
        let mut has_calls = false;
        let seen_at = Instant::now();
        for campaign in exchange.node.ringing(tenant).await.unwrap_or_default() {
            if let Some(call) = campaign.calls.iter().rfind(|call| call.node == exchange.node.id()) {
                has_calls = true;
                if let Err(error) = follow_campaign(&exchange, tenant, &campaign, call, seen_at).await {
                    tracing::debug!(%tenant, ?error, "a campaign's agents will be looked at again");
                }
            }
        }
        let mut tables = exchange.standby.0.lock();
        tables.phones.retain(|(of, _), phone| *of != tenant || phone.is_worth_keeping());
        let is_asked = tables.followers.get(&tenant).is_some_and(|follower| follower.asked_at.elapsed() < LINGER);
        if !has_calls && !is_asked && !tables.phones.keys().any(|(of, _)| *of == tenant) {
            tables.followers.remove(&tenant);
            return;
        }
    }
}

/// `call` is one of the campaign's calls on this node.
async fn follow_campaign(
    exchange: &Arc<Exchange>,
    tenant: TenantId,
    campaign: &Ringing,
    call: &Attempt,
    seen_at: Instant,
) -> Result<(), PortError> {
    let Some(line) = exchange.last_version((tenant, call.account)) else { return Ok(()) };
    let log = Log::new(exchange, tenant, call.account, call.conversation);
    for &seat in &campaign.agents {
        match Standby::need(exchange, &line, seat, seen_at).await.map(|state| *state.borrow()) {
            Some(State::Left) => drop(log.command(seat, SeatAct::Pause { reason: ReasonName::NONE }).await?),
            Some(State::Unreachable) => {
                line.health.note(format!("the phone of seat {} did not connect for a campaign's calls", seat.0));
                log.attempt(AttemptAct::Unreachable { seat }).await?;
            }
            _ => continue,
        }
        exchange.host.ports.ingress.catch_up(tenant).await?;
        exchange.standby.0.lock().phones.remove(&(tenant, seat));
    }
    if campaign.surplus() > 0 {
        cancel_surplus(exchange, tenant, call.conversation).await?;
    }
    Ok(())
}

/// Cancels the newest call that still rings, because it is the least likely to have been noticed.
async fn cancel_surplus(exchange: &Exchange, tenant: TenantId, one_call: ConversationId) -> Result<(), PortError> {
    exchange.host.ports.ingress.catch_up(tenant).await?;
    let campaigns = exchange.node.ringing(tenant).await?;
    let own = campaigns.into_iter().find(|campaign| campaign.calls.iter().any(|call| call.conversation == one_call));
    let Some(campaign) = own else { return Ok(()) };
    let mut surplus = campaign.surplus();
    for call in campaign.calls.iter().rev().filter(|call| call.mode == Mode::Progressive) {
        if surplus == 0 {
            break;
        }
        let (reply, is_cancelled) = oneshot::channel();
        // One that has not been dialled checks for itself.
        let is_gone = match exchange.actor((tenant, call.conversation)) {
            Some(actor) => actor.cast(Msg::CancelIfRinging(reply)).is_err() || is_cancelled.await.unwrap_or(true),
            None => true,
        };
        surplus -= usize::from(is_gone);
    }
    Ok(())
}

impl Phone {
    /// An agent who hangs up while no call is dialled for them is not paused later.
    fn is_worth_keeping(&self) -> bool {
        let has_ended = matches!(*self.state.borrow(), State::Left | State::Unreachable);
        self.needed_at.elapsed() < if has_ended { BETWEEN_ATTEMPTS } else { LINGER }
    }

    fn call(exchange: &Arc<Exchange>, line: &Arc<Line>, seat: SeatId) -> Self {
        let (report, state) = watch::channel(State::Connecting);
        let (handover, mut handovers) = mpsc::channel(1);
        let dialler = Dialler::phone(exchange, line, seat, line.config.caller_id()).with_auto_answer(true);
        let dialler = dialler.with_display_name(line.account.name.clone());
        let mut leg = Leg::new(line, seat);
        tokio::spawn(async move {
            let ended = tokio::select! {
                state = leg.keep(dialler, &report) => Err(state),
                to = handovers.recv() => Ok(to.flatten()),
            };
            match ended {
                Ok(Some(to)) if *report.borrow() == State::Connected => {
                    drop((report, handovers));
                    leg.hand_over(to).await;
                }
                Ok(_) => drop(leg),
                Err(state) => {
                    drop(leg);
                    report.send_replace(state);
                    handovers.recv().await;
                }
            }
        });
        Self { state, handover, needed_at: Instant::now() }
    }
}

/// A phone's dialog and audio, with their events.
struct Leg {
    seat: SeatId,
    connection: Connection,
    room: Room,
    sip: mpsc::UnboundedReceiver<sip::Event>,
    media: mpsc::UnboundedReceiver<Event>,
}

impl Leg {
    fn new(line: &Arc<Line>, seat: SeatId) -> Self {
        let (sender, media) = mpsc::unbounded_channel();
        let room = line.listener.engine.room(move |event| drop(sender.send(event)));
        let connection = Connection::new(line, CallDirection::Outbound, line.config.caller_id(), "");
        Self { seat, connection, room, sip: mpsc::unbounded_channel().1, media }
    }

    /// Connects the phone, and resolves when it has gone.
    async fn keep(&mut self, dialler: Dialler, report: &watch::Sender<State>) -> State {
        let patience = Duration::from_secs(self.connection.line.config.settings.connect_s.into()).min(CONNECT_MAX);
        if timeout(patience, self.connect(dialler)).await != Ok(true) {
            return State::Unreachable;
        }
        report.send_replace(State::Connected);
        loop {
            tokio::select! {
                Some(event) = self.sip.recv() => match event {
                    sip::Event::Media(agreement) if agreement.sends() && agreement.receives() => self.room.set_media(LEG, agreement).await,
                    sip::Event::Media(_) | sip::Event::Ended(sip::End::HungUp) => return State::Left,
                    sip::Event::Ended(_) => return State::Unreachable,
                    sip::Event::Refer(_) => {
                        if let Some(dialog) = &self.connection.dialog {
                            dialog.refer_progress(603).await;
                        }
                    }
                    _ => {}
                },
                event = self.media.recv() => if matches!(event, None | Some(Event::Lost(_))) {
                    return State::Unreachable;
                },
            }
        }
    }

    async fn connect(&mut self, dialler: Dialler) -> bool {
        let line = Arc::clone(&self.connection.line);
        let mut next = Some(dialler);
        loop {
            if let Some(mut dialler) = next.take() {
                let Some((route, port)) = dialler.next().await.and_then(|route| Some((route, line.port()?))) else { return false };
                let (sender, events) = mpsc::unbounded_channel();
                self.sip = events;
                let host = self.connection.dial((dialler, route), &port, move |event| drop(sender.send(event)));
                self.room.remove(LEG).await;
                self.room.add(LEG, Link::Rtp(port, host)).await;
                self.connection.allow_trunk_hosts(&self.room, LEG).await;
            }
            let event = tokio::select! {
                event = self.sip.recv() => event.unwrap_or(sip::Event::Ended(sip::End::Failed)),
                Some(Event::Key(_, key)) = self.media.recv() => sip::Event::Key(key),
            };
            next = self.connection.follow(&event);
            match event {
                sip::Event::Media(agreement) => self.room.set_media(LEG, agreement).await,
                sip::Event::Answered => {
                    self.room.restart_media_timeout(LEG).await;
                    if !must_confirm(&line, self.seat) {
                        return true;
                    }
                    self.room.play(LEG, accept_prompt(&line)).await;
                }
                sip::Event::Key(ACCEPT_KEY) if self.connection.is_answered() => {
                    self.room.clear(LEG).await;
                    return true;
                }
                sip::Event::Ended(_) if next.is_none() => return false,
                _ => {}
            }
        }
    }

    /// The dialog's events go on arriving here, so they are passed on until it ends.
    async fn hand_over(self, to: Handover) {
        let Self { connection, room, mut sip, .. } = self;
        room.move_leg(LEG, &to.room, to.leg).await;
        drop((room, to.room));
        drop(to.reply.send(connection));
        while let Some(event) = sip.recv().await {
            (to.events)(event);
        }
    }
}
