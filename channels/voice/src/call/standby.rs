//! Connects agents' SIP phones before a campaign dials for them, and cancels progressive calls that have lost their agent.
//!
//! A phone on [`Standby`] is in a silent room of its own. The call that the log gives its agent takes over its dialog and its audio.
//! While a tenant has such calls or phones on this node, one task makes the phones follow the agents who would take the calls, and
//! lets as many attempts be dialled as there are agents with audio.

mod phone;

use super::Msg;
use super::connection::Connection;
use crate::exchange::Exchange;
use crate::line::Line;
use crate::log::Log;
use crate::{Task, sip};
use parking_lot::Mutex;
use phone::{CONNECT_MAX, Handover, LINGER, Phone, State};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{LegId, Room};
use tidegate_model::campaign::{Attempt, AttemptAct, Mode, Ringing};
use tidegate_model::input::SeatAct;
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, ReasonName, SeatId, TenantId};
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep, timeout};

/// The shortest and the longest time between two looks at a tenant's campaigns.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(100);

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
    /// Rung when an attempt begins to wait, or a phone has answered.
    wake: Arc<Notify>,
    /// Attempts that wait to be told whether they may be dialled.
    waiting: BTreeMap<ConversationId, oneshot::Sender<bool>>,
    /// The campaigns that are still connecting a phone, each with only its other agents.
    partly_connected: Vec<Ringing>,
    /// When each agent was last chosen for a call. An older view of the campaigns must not ring or choose them.
    taken_at: BTreeMap<SeatId, Instant>,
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
        self.remove(key)?.release(Some(Handover { room, leg, events: Box::new(events), reply })).await;
        taken.await.ok()
    }

    /// Frees a phone for another call.
    pub(super) async fn hang_up(&self, key: Key) {
        if let Some(phone) = self.remove(key) {
            phone.release(None).await;
        }
    }

    fn remove(&self, key: Key) -> Option<Phone> {
        let mut tables = self.0.lock();
        if let Some(follower) = tables.followers.get_mut(&key.0) {
            follower.taken_at.insert(key.1, Instant::now());
        }
        tables.phones.remove(&key)
    }

    /// The agent for an answered call, if the usual choice might be one whose phone still rings.
    pub(super) fn connected_agent(&self, tenant: TenantId, call: ConversationId) -> Option<SeatId> {
        let mut tables = self.0.lock();
        let follower = tables.followers.get_mut(&tenant)?;
        let campaign =
            follower.partly_connected.iter().find(|campaign| campaign.calls.iter().any(|own| own.conversation == call))?;
        let is_kept = |seat: &SeatId| campaign.calls.iter().any(|own| own.seat == *seat);
        let is_taken = |seat: &SeatId| follower.taken_at.get(seat).is_some_and(|at| at.elapsed() < PAUSE_MAX * 5);
        let seat = campaign.agents.iter().copied().find(|seat| !is_kept(seat) && !is_taken(seat))?;
        follower.taken_at.insert(seat, Instant::now());
        Some(seat)
    }

    /// Hangs up on every phone, for good.
    pub(crate) fn close(&self) {
        *self.0.lock() = Tables { is_closed: true, ..Tables::default() };
    }

    /// The state of an agent's phone, which is called if need be. A softphone connects at the answer.
    async fn need(exchange: &Arc<Exchange>, line: &Arc<Line>, seat: SeatId, seen_at: Instant) -> Result<State, PortError> {
        let key = (line.account.tenant, seat);
        let is_known = exchange.standby.0.lock().phones.contains_key(&key);
        if !is_known && !line.has_phone(&exchange.host, seat).await? {
            return Ok(State::Connected);
        }
        let mut tables = exchange.standby.0.lock();
        let follower = tables.followers.get(&key.0).ok_or(PortError::Closed)?;
        if follower.taken_at.get(&seat).is_some_and(|at| *at >= seen_at) {
            return Ok(State::Connecting);
        }
        let wake = Arc::clone(&follower.wake);
        let phone = tables.phones.entry(key).or_insert_with(|| Phone::call(exchange, line, seat, wake));
        phone.needed_at = Instant::now();
        Ok(phone.state())
    }
}

/// Waits until an attempt has an agent with audio. False if it must not be dialled.
pub(crate) async fn connect_agents(exchange: &Arc<Exchange>, log: &Log) -> bool {
    let (verdict, given) = oneshot::channel();
    {
        let mut tables = exchange.standby.0.lock();
        if tables.is_closed {
            return false;
        }
        let follower = tables.followers.entry(log.tenant).or_insert_with(|| Follower::start(exchange, log.tenant));
        follower.waiting.insert(log.conversation, verdict);
        follower.wake.notify_one();
    }
    matches!(timeout(CONNECT_MAX + PAUSE_MAX, given).await, Ok(Ok(true)))
}

impl Follower {
    fn start(exchange: &Arc<Exchange>, tenant: TenantId) -> Self {
        let wake = Arc::new(Notify::new());
        let task = Task::spawn(follow_campaigns(Arc::clone(exchange), tenant, Arc::clone(&wake)));
        Self { _task: task, wake, waiting: BTreeMap::new(), partly_connected: Vec::new(), taken_at: BTreeMap::new() }
    }

    /// Answers the waiting attempts of a campaign, the oldest first.
    fn judge(&mut self, campaign: &Ringing, connected: &[SeatId]) {
        let (calls, agents) = (campaign.calls.len(), campaign.agents.len());
        for (place, call) in campaign.calls.iter().enumerate() {
            let is_wanted = campaign.is_running && (call.mode != Mode::Progressive || place < agents);
            // A predictive campaign has more calls than agents, and dials the share of them that has audio.
            let has_audio = match call.seat {
                SeatId::NONE => (place + 1) * agents <= calls.max(agents) * connected.len(),
                kept => connected.contains(&kept),
            };
            if (has_audio || !is_wanted)
                && let Some(waiter) = self.waiting.remove(&call.conversation)
            {
                let _gave_up = waiter.send(is_wanted);
            }
        }
    }
}

async fn follow_campaigns(exchange: Arc<Exchange>, tenant: TenantId, wake: Arc<Notify>) {
    loop {
        let _either = timeout(PAUSE_MAX, wake.notified()).await;
        let seen_at = Instant::now();
        let mut partly_connected = Vec::new();
        let mut has_calls = false;
        for mut campaign in exchange.node.ringing(tenant).await.unwrap_or_default() {
            let Some(call) = campaign.calls.iter().rfind(|call| call.node == exchange.node.id()) else { continue };
            has_calls = true;
            match follow_campaign(&exchange, tenant, &campaign, call, seen_at).await {
                Ok(connected) if connected.len() < campaign.agents.len() => {
                    campaign.agents = connected;
                    partly_connected.push(campaign);
                }
                Ok(_) => {}
                Err(error) => tracing::debug!(%tenant, ?error, "a campaign's agents will be looked at again"),
            }
        }
        {
            let mut tables = exchange.standby.0.lock();
            tables.phones.retain(|(of, _), phone| *of != tenant || phone.is_worth_keeping());
            let has_phones = tables.phones.keys().any(|(of, _)| *of == tenant);
            let Some(follower) = tables.followers.get_mut(&tenant) else { return };
            follower.partly_connected = partly_connected;
            follower.waiting.retain(|_, waiter| !waiter.is_closed());
            follower.taken_at.retain(|_, at| at.elapsed() < LINGER);
            if !has_calls && !has_phones && follower.waiting.is_empty() {
                tables.followers.remove(&tenant);
                return;
            }
        }
        sleep(PAUSE_MIN).await;
    }
}

/// Returns the agents whose audio is up. `call` is one of the campaign's calls on this node.
async fn follow_campaign(
    exchange: &Arc<Exchange>,
    tenant: TenantId,
    campaign: &Ringing,
    call: &Attempt,
    seen_at: Instant,
) -> Result<Vec<SeatId>, PortError> {
    let line = exchange.last_version((tenant, call.account)).ok_or(PortError::Unknown)?;
    let log = Log::new(exchange, tenant, call.account, call.conversation);
    let mut connected = Vec::new();
    let mut gone = Vec::new();
    for &seat in &campaign.agents {
        match Standby::need(exchange, &line, seat, seen_at).await? {
            State::Connecting => {}
            State::Connected => connected.push(seat),
            state => gone.push((seat, state)),
        }
    }
    exchange.standby.0.lock().followers.get_mut(&tenant).into_iter().for_each(|follower| follower.judge(campaign, &connected));
    for (seat, state) in gone {
        if state == State::Left {
            log.command(seat, SeatAct::Pause { reason: ReasonName::NONE }).await?;
        } else {
            line.health.note(format!("the phone of seat {} did not connect for a campaign's calls, or has gone", seat.0));
            log.attempt(AttemptAct::Unreachable { seat }).await?;
        }
        exchange.host.ports.ingress.catch_up(tenant).await?;
        exchange.standby.0.lock().phones.remove(&(tenant, seat));
    }
    if campaign.surplus() > 0 {
        cancel_surplus(exchange, tenant, call.conversation).await?;
    }
    Ok(connected)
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
        // One that has not been dialled is refused by `judge`.
        let is_gone = match exchange.actor((tenant, call.conversation)) {
            Some(actor) => actor.cast(Msg::CancelIfRinging(reply)).is_err() || is_cancelled.await.unwrap_or(true),
            None => true,
        };
        surplus -= usize::from(is_gone);
    }
    Ok(())
}
