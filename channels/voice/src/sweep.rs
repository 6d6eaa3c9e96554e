//! What no call's actor does: settles calls whose actor or node is gone, dials callbacks, rings phones for them and for
//! voicemail, and keeps the seats of outside bots.
//!
//! It works from the log's state alone, so it picks up after any crash.

use crate::call::{self, Cause, Opening, Origin};
use crate::config::is_number;
use crate::exchange::{Exchange, Key};
use crate::line::Line;
use crate::log::{ERASED, Log, is_campaign_call};
use crate::quiet_hours::QuietHours;
use crate::{lost, recording};
use futures_util::StreamExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::call::{CallEvent, CallView, party};
use tidegate_model::campaign::AttemptAct;
use tidegate_model::input::{Closing, ContactRequest, InboundAct, SeatAct};
use tidegate_model::output::{Item, Outcome, Presence, Refusal};
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{AccountId, ConversationId, Millis, NodeId, QueueName, ReasonName, SeatId, TenantId};
use tokio::time::{Instant, sleep, timeout_at};

const EVERY: Duration = Duration::from_secs(1);
/// Between two sweeps, however often offers ring.
const PAUSE: Duration = Duration::from_millis(100);
/// How long a node must be silent before its calls count as lost.
const SILENCE: Duration = Duration::from_secs(3);
/// Between two searches for offers that no phone rings for.
const SEARCH_EVERY: Duration = Duration::from_secs(2);
const AT_ONCE: usize = 64;

/// The seats that bots have had, with a line's account for their commands.
type Bots = BTreeMap<TenantId, BTreeMap<SeatId, AccountId>>;

pub async fn run(exchange: Arc<Exchange>) {
    let (mut silent, mut bots) = (BTreeMap::new(), Bots::new());
    let mut quiet_hours = QuietHours::default();
    let (mut next_search, mut next_round) = (Instant::now(), Instant::now());
    loop {
        let mut tenants = std::mem::take(&mut *exchange.woken.lock());
        let (is_round, mut searches) = (tenants.is_empty() || Instant::now() >= next_round, false);
        if is_round {
            tenants.extend(exchange.tenants().into_iter().chain(bots.keys().copied()));
            (next_round, searches) = (Instant::now() + EVERY, Instant::now() >= next_search);
        }
        if searches {
            next_search = Instant::now() + SEARCH_EVERY;
        }
        for &tenant in tenants.iter().filter(|tenant| exchange.node.is_ready(**tenant)) {
            if searches && exchange.node.leads(tenant) {
                find_offers(&exchange, tenant).await;
            }
            let swept = sweep(&exchange, tenant, &mut silent, &mut quiet_hours).await;
            if let Err(error) = swept.and(keep_bots(&exchange, tenant, &mut bots).await) {
                tracing::debug!(%tenant, ?error, "calls will be looked at again");
            }
        }
        let is_idle = exchange.close_unused() && is_round && tenants.is_empty();
        sleep(PAUSE).await;
        if is_idle {
            exchange.sweep.notified().await;
        } else {
            let _either = timeout_at(next_round, exchange.sweep.notified()).await;
        }
    }
}

async fn sweep(
    exchange: &Arc<Exchange>,
    tenant: TenantId,
    silent: &mut BTreeMap<NodeId, Instant>,
    quiet_hours: &mut QuietHours,
) -> Result<(), PortError> {
    let (node, has_lines) = (&exchange.node, !exchange.lines_of(tenant).is_empty());
    let mut views = match node.calls(tenant).await {
        // The tenant itself is gone, and nothing else would end its calls.
        Err(PortError::Unknown | PortError::Deleted) if !has_lines => {
            exchange.end_calls(tenant);
            Vec::new()
        }
        views => views?,
    };
    // A web call has its inbox's account, and must be settled too if its node dies.
    exchange
        .forget_retired(tenant, |account| views.iter().any(|view| view.node.is_some() && (view.account == account || !has_lines)));
    let (me, leads) = (node.id(), node.leads(tenant));
    for holder in views.iter().filter_map(|view| view.node).filter(|holder| *holder != me).collect::<BTreeSet<_>>() {
        silent.entry(holder).or_insert_with(Instant::now);
    }
    silent.retain(|holder, _| !node.hears(*holder));
    views.retain(|view| match view.node {
        _ if exchange.holds((tenant, view.conversation)) => false,
        Some(holder) => holder == me || leads && silent.get(&holder).is_some_and(|since| since.elapsed() > SILENCE),
        None => leads && (exchange.line(tenant, view.account).is_some() || exchange.is_deleted((tenant, view.account))),
    });
    let kept = if leads && has_lines { quiet_hours.keep(exchange, tenant).await } else { Ok(()) };
    let settling = views.into_iter().map(|view| settle(Arc::clone(exchange), tenant, view)).collect::<Vec<_>>();
    let settled: Vec<_> = futures_util::stream::iter(settling).buffer_unordered(AT_ONCE).collect().await;
    let offered: Vec<Key> = exchange.offered.lock().extract_if(.., |(of, _)| *of == tenant).collect();
    // One by one, so that a phone rings for one offer at a time.
    for key in offered.into_iter().filter(|_| leads) {
        ring(exchange, key).await;
    }
    settled.into_iter().chain([kept]).collect()
}

/// Keeps the seats of a tenant's bots ready, and signs out those whose bot was removed.
async fn keep_bots(exchange: &Exchange, tenant: TenantId, bots: &mut Bots) -> Result<(), PortError> {
    let (lines, leads) = (exchange.lines_of(tenant), exchange.node.leads(tenant));
    let wanted: BTreeMap<_, _> =
        lines.iter().flat_map(|line| line.config.settings.bot.iter().map(move |bot| (SeatId(bot.seat), line))).collect();
    let (mut known, mut result) = (bots.remove(&tenant).unwrap_or_default(), Ok(()));
    known.extend(wanted.iter().map(|(seat, line)| (*seat, line.account.account)));
    for (seat, account) in known {
        let is_kept = match wanted.get(&seat) {
            Some(line) if leads => keep_seat(exchange, line, seat).await.map(|()| true),
            None if leads => release_seat(exchange, (tenant, account), seat).await,
            line => Ok(line.is_some()),
        };
        if !matches!(is_kept, Ok(false)) {
            bots.entry(tenant).or_default().insert(seat, account);
        }
        result = result.and(is_kept.map(drop));
    }
    result
}

/// Lets a removed bot finish its calls. False once its seat is signed out.
async fn release_seat(exchange: &Exchange, (tenant, account): (TenantId, AccountId), seat: SeatId) -> Result<bool, PortError> {
    let snapshot = match exchange.host.seats.snapshot(tenant, seat).await {
        Err(PortError::Unknown | PortError::Deleted) => return Ok(false),
        snapshot => snapshot?,
    };
    let log = Log::new(exchange, tenant, account, ConversationId::NONE);
    if snapshot.claims.iter().all(|claim| claim.wrap_up_until.is_some()) {
        return log.command(seat, SeatAct::SignOut).await.map(|_| false);
    }
    if snapshot.presence == Presence::Ready {
        log.command(seat, SeatAct::Pause { reason: ReasonName::NONE }).await?;
    }
    Ok(true)
}

/// Rings the SIP phones that are offered a line's contact which has no call: a callback or a voicemail.
async fn ring(exchange: &Arc<Exchange>, key @ (tenant, conversation): Key) {
    let rings = async {
        let Some(view) = exchange.node.call(tenant, conversation).await? else { return Ok(false) };
        if view.is_callback && exchange.is_deleted((tenant, view.account)) {
            if view.node.is_none() {
                cancel(&Log::new(exchange, tenant, view.account, conversation), &view, ReasonName::NONE).await?;
            }
            return Ok(view.node.is_some());
        }
        let Some(line) = exchange.line(tenant, view.account).filter(|_| view.owner().is_none()) else { return Ok(false) };
        let Some(agent) = line.first_with_phone(&exchange.host, &view.agents).await? else { return Ok(false) };
        if view.node.is_none() && !has_call(exchange, tenant, agent.seat).await? {
            let log = Log::new(exchange, tenant, view.account, conversation);
            let (number, items) = last_call(&log).await?;
            // A task has nothing to play or dial. Answering would accept it unseen.
            if items.is_empty() || is_campaign_call(&view, &items) {
                return Ok(false);
            }
            if view.is_callback && !line.config.may_dial(&number) {
                // A number that cannot be read just now is no reason to give up.
                if items[0].is_erased() || is_number(&number) {
                    cancel(&log, &view, if items[0].is_erased() { ERASED } else { ReasonName::NONE }).await?;
                }
                return Ok(false);
            }
            let origin = Origin::Offer { seat: agent.seat, dials: view.is_callback };
            if let Some(slot) = exchange.reserve(&line, conversation) {
                let _tried_again = call::open(Opening::new(slot, origin, number, String::new())).await;
            }
        }
        Ok::<_, PortError>(true)
    };
    // The customer's own call may still be ending, so the offer is watched for as long as it is out.
    if rings.await.unwrap_or(true) {
        exchange.offered.lock().insert(key);
    }
}

/// Ends a callback that cannot or need not be dialled, which frees its agent.
pub(crate) async fn cancel(log: &Log, view: &CallView, reason: ReasonName) -> Result<(), PortError> {
    let outcome = match view.owner() {
        Some(agent) => {
            log.command(agent.seat, SeatAct::Close { claim: agent.offer.claim(), exit: Closing::Cancelled(reason) }).await
        }
        None => log.inbound(InboundAct::Task(Task::new(TaskAction::Cancel { contact: view.contact, reason }, 0))).await,
    };
    outcome.map(drop)
}

/// Whether any of an agent's offers and claims has a call.
async fn has_call(exchange: &Exchange, tenant: TenantId, seat: SeatId) -> Result<bool, PortError> {
    let desk = exchange.host.seats.snapshot(tenant, seat).await?;
    for conversation in desk.offers.iter().map(|offer| offer.conversation).chain(desk.claims.iter().map(|claim| claim.conversation))
    {
        if exchange
            .node
            .call(tenant, conversation)
            .await?
            .is_some_and(|view| view.node.is_some() && view.agents.iter().any(|agent| agent.seat == seat))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Notes the offers that agents with phones have. Nothing announces those that were made before a start, or under another leader.
async fn find_offers(exchange: &Exchange, tenant: TenantId) {
    let lines = exchange.lines_of(tenant);
    for phone in lines.iter().flat_map(|line| &line.config.settings.phone) {
        let offers = exchange.host.seats.snapshot(tenant, SeatId(phone.seat)).await.map(|desk| desk.offers).unwrap_or_default();
        exchange.offered.lock().extend(offers.iter().map(|offer| (tenant, offer.conversation)));
    }
}

/// Whether a call, given its items, was made from an agent's side.
fn is_outgoing(items: &[TranscriptItem]) -> bool {
    items.first().is_some_and(|start| matches!(start.item, Item::Call { seat, .. } if !seat.is_none()))
}

async fn settle(exchange: Arc<Exchange>, tenant: TenantId, seen: CallView) -> Result<(), PortError> {
    let mut log = Log::new(&exchange, tenant, seen.account, seen.conversation);
    // The call may have ended properly since it was seen.
    let (view, line) = (log.view(0).await?, exchange.last_version((tenant, seen.account)));
    match (view.node, &line) {
        _ if view.node != seen.node => Ok(()),
        (Some(holder), _) => {
            log.holder = holder;
            let is_own = holder == exchange.node.id();
            let (_, items) = last_call(&log).await?;
            let draft = lost::Draft::read(&log, &items).await;
            // The log gives an answered call its agent a moment before the two can hear each other.
            if view.is_campaign_attempt && view.owner().is_some() && !draft.has_talk() {
                log.attempt(AttemptAct::Late).await?;
            }
            let has_message = recording::recover(&log, &view, &items).await?;
            rescue(&exchange, &log, line.as_deref(), &log.view(0).await?).await?;
            if let Some(line) = line.as_ref().filter(|_| has_message) {
                recording::transcribe_voicemail(line, &log, line.config.settings.language);
            }
            // Nobody was dialled while an agent's phone only rang for an offer.
            if !is_outgoing(&items) || items.len() > 1 || log.view(0).await?.owner().is_some() {
                lost::record(&log, line.as_deref(), &items, &draft, is_own, is_campaign_call(&view, &items)).await?;
            }
            // A call that crashed on a running node has hung up already, and its peers answer 481.
            line.iter().for_each(|line| draft.hang_up(line));
            line.iter().for_each(|line| line.count(if is_own { "crashed" } else { "lost" }));
            log.event(CallEvent::Ended, SeatId::NONE, Cause::Failed.slug()).await.map(drop)
        }
        (None, Some(line)) if view.is_callback && exchange.line(tenant, seen.account).is_some() => {
            call_back(&exchange, line, &log, &view).await
        }
        (None, _) if view.is_callback && exchange.is_deleted((tenant, seen.account)) => cancel(&log, &view, ReasonName::NONE).await,
        (None, _) => Ok(()),
    }
}

/// The number of the customer in a conversation's last call, and the items from that call's start on.
pub async fn last_call(log: &Log) -> Result<(String, Vec<TranscriptItem>), PortError> {
    let mut items = log.host.transcript(log.tenant, log.conversation, 0).await?;
    let start = items.iter().rposition(|item| matches!(item.item, Item::Call { event, .. } if event.starts()));
    let items = items.split_off(start.unwrap_or(items.len()));
    let text = items.first().and_then(|start| std::str::from_utf8(&start.body).ok()).unwrap_or_default();
    Ok((party(text).0.to_owned(), items))
}

/// Settles the contact of a call that was cut. A waiting caller keeps their place as a callback. An agent keeps the contact, and
/// can call back from the desk. Without a line the call was part of a chat, which goes on.
pub async fn rescue(exchange: &Exchange, log: &Log, line: Option<&Line>, view: &CallView) -> Result<(), PortError> {
    let Some(line) = line.filter(|_| !view.contact.is_none()) else { return Ok(()) };
    let (number, items) = last_call(log).await?;
    let has_message = items.iter().any(|item| item.item == Item::Recording { is_voicemail: true });
    let may_dial = exchange.line(log.tenant, line.account.account).is_some_and(|now| now.config.may_dial(&number));
    let act = match view.owner() {
        Some(agent) if !agent.is_ai => return Ok(()),
        // Only the campaign's rules may call this customer again.
        _ if is_campaign_call(view, &items) => return log.fail().await,
        _ if has_message => InboundAct::RequestAgent { request: voicemail_request(line) },
        _ if view.is_callback => return Ok(()),
        // No customer was on the line.
        None if is_outgoing(&items)
            && !items.iter().any(|item| matches!(item.item, Item::Call { event: CallEvent::Answered, .. })) =>
        {
            return Ok(());
        }
        None if view.is_waiting && may_dial => {
            let outcome = log.inbound(InboundAct::CallBack { after: Millis(0) }).await?;
            // The number has a callback already.
            return if outcome == Outcome::Refused(Refusal::AlreadyOpen) { log.fail().await } else { Ok(()) };
        }
        _ => return log.fail().await,
    };
    log.inbound(act).await.map(drop)
}

pub fn voicemail_request(line: &Line) -> ContactRequest {
    let named = line.config.settings.voicemail.as_ref().and_then(|voicemail| voicemail.queue.as_deref());
    ContactRequest { queue: named.map_or(line.config.queue, QueueName::of), ..ContactRequest::default() }
}

async fn call_back(exchange: &Arc<Exchange>, line: &Arc<Line>, log: &Log, view: &CallView) -> Result<(), PortError> {
    let Some(agent) = view.owner().filter(|agent| !agent.is_ai) else { return Ok(()) };
    let (number, items) = last_call(log).await?;
    if items.first().is_some_and(TranscriptItem::is_erased) {
        return cancel(log, view, ERASED).await;
    }
    // Once for each assignment. An agent whose call was cut decides whether to dial again.
    let is_end = |item: &TranscriptItem| matches!(item.item, Item::Call { event: CallEvent::Ended, .. });
    let since = items.iter().position(is_end).filter(|_| is_outgoing(&items)).unwrap_or(0);
    if !items[since..].iter().any(|item| item.item == Item::Assigned { seat: agent.seat }) {
        return Ok(());
    }
    if !line.config.may_dial(&number) {
        return log.command(agent.seat, SeatAct::CallbackMissed { claim: agent.offer.claim() }).await.map(drop);
    }
    if let Some(slot) = exchange.reserve(line, view.conversation) {
        tokio::spawn(call::open(Opening::new(slot, Origin::Agent { seat: agent.seat, is_new: false }, number, String::new())));
    }
    Ok(())
}

/// A bot's seat is always ready, and declines what is not a call.
async fn keep_seat(exchange: &Exchange, line: &Line, seat: SeatId) -> Result<(), PortError> {
    let (tenant, seats) = (line.account.tenant, &exchange.host.seats);
    let log = Log::new(exchange, tenant, line.account.account, ConversationId::NONE);
    let Ok(snapshot) = seats.snapshot(tenant, seat).await else {
        line.health.note(format!("the seat {} of a bot is not in the roster", seat.0));
        return Ok(());
    };
    if snapshot.presence != Presence::Ready || !seats.status(tenant, seat).await?.linked {
        log.command(seat, SeatAct::SignIn).await?;
        log.command(seat, SeatAct::Ready).await?;
    }
    exchange.node.hold_seat(tenant, seat);
    for offer in snapshot.offers {
        if exchange.node.call(tenant, offer.conversation).await?.is_none_or(|view| view.node.is_none()) {
            log.command(seat, SeatAct::Decline { offer: offer.offer, reason: ReasonName::of("not-a-call") }).await?;
        }
    }
    for claim in snapshot.claims.iter().filter(|claim| claim.wrap_up_until.is_some()) {
        log.command(seat, SeatAct::WrapUp { claim: claim.claim, code: ReasonName::NONE }).await?;
    }
    Ok(())
}
