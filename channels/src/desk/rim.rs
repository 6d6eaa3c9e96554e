//! The tokio rim of a desk: the socket's loop, the binding of a seat, and the lease after a cut.
//!
//! When a socket is cut the router hears `LinkDown` at once (no new offers; claims stay) and a wall-clock lease begins; a desk
//! that comes back in time is `LinkUp`, one that does not is `LeaseEnd`. The three are told under the seat's lock, and told
//! again while the router is busy, so that none is lost and none overtakes another.

use crate::desk::frame::{self, OfferCard};
use crate::desk::hints::Hint;
use crate::desk::machine::{Act, Bound, Machine};
use crate::desk::service::{self, DeskService};
use crate::desk::sink::Sink;
use crate::gauges::{Part, Slot, bump};
use crate::ids;
use crate::problem;
use crate::recheck::Recheck;
use crate::request::Reply;
use crate::shared::Shared;
use crate::socket::{self, Cut, Ending, Heard, Out, Pipe, ROUNDS_MAX, close_code, maybe};
use crate::wakeup::{Alarm, gated};
use axum::extract::{Request, State};
use futures_util::FutureExt;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::input::{SeatAct, SeatInput};
use tidegate_model::output::{Outcome, Refusal, SeatNotice};
use tidegate_model::port::{AgentGrant, BoxFuture, Catalogue, PortError, SeatSink, Watch};
use tidegate_model::{ConversationId, Millis, SeatId, TenantId, Timestamp};
use tokio::sync::OwnedMutexGuard;
use tokio::time::{sleep, timeout};

use super::seats::Link;

/// How long a desk waits for its seat's earlier news to reach the router.
const BIND_WAIT: Duration = Duration::from_secs(10);
/// Longest pause between two attempts to tell the router about a link.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// Between two checks of the lists that a desk watches. They also change without any event, as when a queue relaxes its skills.
const LISTS_EVERY: Duration = Duration::from_secs(2);

/// `GET /v1/desk/ws`.
pub(crate) async fn websocket(State(desk): State<Arc<DeskService>>, request: Request) -> Reply {
    desk.shared.desk_allows(request.headers())?;
    let slot = desk.place()?;
    Ok(socket::upgrade(request, move |ws| serve(desk, ws, slot)))
}

/// The connection's hold on a seat.
struct Hold {
    grant: AgentGrant,
    /// Of the token.
    generation: Option<u32>,
    connection: u128,
    signed_out: bool,
}

struct Binding {
    bound: Bound,
    hold: Hold,
    watch: Box<dyn Watch>,
}

async fn serve<P: Pipe>(desk: Arc<DeskService>, mut pipe: P, slot: Slot) {
    let mut hold = None;
    let (code, reason) = close_code(&desk.shared.counters, run(&desk, &mut pipe, &mut hold).await);
    // The seat first: the socket's end may take its time.
    if let Some(hold) = hold {
        tokio::spawn(let_go(Arc::clone(&desk), hold));
    }
    if code != 0 {
        pipe.finish(code, reason).await;
    }
    drop(slot);
}

async fn run<P: Pipe>(desk: &Arc<DeskService>, pipe: &mut P, hold: &mut Option<Hold>) -> Ending {
    let shared = &desk.shared;
    let limits = shared.config.desk;
    let mut machine = Machine::new(limits, Arc::clone(&shared.config.names), shared.now());
    let assistant = shared.config.assistant.as_deref();
    if assistant.is_some() {
        machine = machine.helped();
    }
    let machine = &mut machine;
    let mut hints: FuturesUnordered<BoxFuture<(ConversationId, u32, Option<Hint>)>> = FuturesUnordered::new();
    let mut summaries: FuturesUnordered<BoxFuture<(ConversationId, Option<String>)>> = FuturesUnordered::new();
    let sink = Sink::new(limits, &desk.notices);
    let mut watch: Option<Box<dyn Watch>> = None;
    let mut binding: Option<BoxFuture<Result<Binding, Problem>>> = None;
    let mut submit = None;
    let mut fetch = None;
    let mut read = None;
    let mut catalogue = None;
    let mut lists = None;
    let mut drain = desk.drain.subscribe();
    let mut part = Part::new(&desk.pending);
    if let Some(retry_after) = *drain.borrow_and_update() {
        machine.on_drain(retry_after);
    }
    let drain_changed = pin!(drain.changed());
    let (mut alarm, mut draining) = (Alarm::new(shared.instant(Timestamp(0))), gated(drain_changed).fuse());
    let (mut unwritten, mut recheck) = (0, Recheck::default());
    loop {
        // The lease runs as after any cut, so a desk that has renewed its token resumes.
        if let Some(problem) = recheck.refusal(shared, |auth, token| auth.agent(token)) {
            machine.on_denied(&problem);
        }
        let mut fed = false;
        while let Some(act) = machine.poll() {
            let out = match act {
                Act::Bind { token, resume } => {
                    recheck = Recheck::of(shared, &token);
                    binding = Some(Box::pin(bind(Arc::clone(desk), token, resume, Arc::clone(&sink))));
                    continue;
                }
                Act::Snapshot { grant } => {
                    read = Some(shared.desk_port.snapshot(grant.tenant, grant.seat));
                    continue;
                }
                Act::Catalogue { grant } => {
                    let asked = shared.desk_port.catalogue(grant.tenant, grant.seat);
                    let shared = Arc::clone(shared);
                    let frame: BoxFuture<Option<String>> =
                        Box::pin(async move { Some(catalogue_frame(&shared, grant.tenant, &asked.await?)) });
                    catalogue = Some(frame);
                    continue;
                }
                Act::Typing { grant, conversation } => {
                    bump(&shared.counters.typing_in);
                    shared.desk_port.typing(grant.tenant, grant.seat, conversation);
                    continue;
                }
                Act::Submit { grant, command } => {
                    submit = Some(service::command(shared, &grant, command));
                    continue;
                }
                Act::Fetch { grant, conversation, after, max } => {
                    fetch = Some(shared.ingress.transcript(grant.tenant, conversation, after, max));
                    continue;
                }
                Act::Summary(grant, conversation, said) => {
                    if let Some(assistant) = assistant {
                        let summary = assistant.summary(grant.tenant, said);
                        summaries.push(Box::pin(async move { (conversation, summary.await) }));
                    }
                    continue;
                }
                Act::Hint { grant, conversation, n, question, before } => {
                    if let Some(assistant) = assistant {
                        let hint = assistant.hint(grant.tenant, &question, before);
                        hints.push(Box::pin(async move { (conversation, n, hint.await) }));
                    }
                    continue;
                }
                Act::Judged(judged) => {
                    if let Some(assistant) = assistant {
                        assistant.judged(*judged);
                    }
                    continue;
                }
                Act::SignedOut => {
                    if let Some(hold) = hold {
                        hold.signed_out = true;
                    }
                    continue;
                }
                Act::Close { code, reason } => {
                    drop(watch);
                    return Ok((code, reason));
                }
                Act::Send(text) => Out::Text(text),
                Act::SendItem(text) => {
                    bump(&shared.counters.items_out);
                    Out::Text(text)
                }
                Act::Ping => Out::Ping,
            };
            fed = true;
            pipe.feed(out, limits.stall).await?;
        }
        // Counted from the first frame on, also where nothing follows it: whoever keeps us busy must not keep it from leaving.
        unwritten += u32::from(fed || unwritten > 0);
        if unwritten >= ROUNDS_MAX {
            unwritten = 0;
            pipe.flush(limits.stall).await?;
        }
        if lists.is_none() {
            lists = machine.list_watcher().map(|(grant, was_told)| list_versions(shared, grant, was_told));
        }
        part.set(machine.pending());
        let deadline = machine.next_deadline().unwrap_or_default().min(recheck.due());
        let wants_input = machine.wants_input();
        tokio::select! {
            biased;
            result = maybe(&mut binding) => match result {
                Ok(made) => {
                    watch = Some(made.watch);
                    *hold = Some(made.hold);
                    machine.on_bound(Ok(made.bound));
                }
                Err(problem) => machine.on_bound(Err(problem)),
            },
            result = maybe(&mut submit) => {
                if matches!(result, Err(PortError::Busy { .. })) {
                    bump(&shared.counters.ports_busy);
                }
                machine.on_outcome(result);
            }
            Some((conversation, n, hint)) = hints.next() => machine.on_hint(conversation, n, &hint.unwrap_or_default()),
            Some((conversation, Some(text))) = summaries.next() => machine.on_summary(conversation, &text),
            frame = maybe(&mut catalogue) => machine.on_catalogue(frame),
            versions = maybe(&mut lists) => machine.on_list_versions(versions),
            seat = maybe(&mut read) => {
                if let (Ok(seat), Some(hold)) = (&seat, &hold) {
                    for open in &seat.offers {
                        add_card(shared, hold.grant.tenant, open.conversation, machine).await;
                    }
                }
                machine.on_snapshot(seat);
                add_away(shared, hold.as_ref(), machine).await;
                // Notices that were held back may go now.
                sink.ring();
            }
            page = maybe(&mut fetch) => machine.on_page(shared.now(), page),
            // Not while binding: the letter box is registered before the connection holds the seat.
            () = sink.rung(), if hold.is_some() => {
                let mail = sink.take(!machine.wants_notices());
                // A suspended tenant's desk stays open for a call, and closes with the notice of its end.
                if let Some(hold) = hold
                    && (mail.check_access || shared.ingress.check_active(hold.grant.tenant).is_err())
                    && let Err(problem) = shared.check_generation(&hold.grant, hold.generation).await
                {
                    // An agent who was disabled gets no lease: the seat may be another agent's by now.
                    hold.signed_out |= problem.status == 401;
                    machine.on_denied(&problem);
                    continue;
                }
                if mail.replaced {
                    bump(&shared.counters.desks_replaced);
                    machine.on_replaced();
                }
                if mail.overflow {
                    bump(&shared.counters.desks_resynced);
                    machine.on_overflow();
                }
                // Wakes first: the last items of a claim count before its release ends the right to read.
                for (conversation, n) in mail.wakes {
                    machine.on_wake(conversation, n);
                }
                for notice in &mail.notices {
                    if let (SeatNotice::Offered { conversation, .. }, Some(hold)) = (notice, &hold) {
                        add_card(shared, hold.grant.tenant, *conversation, machine).await;
                    }
                    machine.on_notice(notice);
                }
                if mail.check_access {
                    recheck.make_due();
                    // The router may have dropped notices.
                    add_away(shared, hold.as_ref(), machine).await;
                }
                if mail.policy_changed {
                    machine.on_policy_changed();
                }
                for conversation in mail.typing {
                    machine.on_typing(shared.now(), conversation);
                }
                for (conversation, replies) in mail.replies {
                    machine.on_replies(conversation, replies);
                }
            }
            _ = &mut draining => {
                let retry_after = desk.drain.retry_after().unwrap_or_default();
                machine.on_drain(retry_after);
            }
            heard = pipe.recv(), if wants_input => match heard {
                Heard::Text(text) => {
                    bump(&shared.counters.frames_in);
                    if !machine.on_frame(shared.now(), text.as_bytes()) {
                        bump(&shared.counters.frames_refused);
                    }
                }
                Heard::Control => machine.on_heard(shared.now()),
                Heard::Fault { code, reason } => machine.on_fault(code, reason),
                Heard::Closed => return Err(Cut::Gone),
            },
            () = ready(()), if unwritten > 0 => {
                unwritten = 0;
                pipe.flush(limits.stall).await?;
            }
            () = alarm.until(deadline) => machine.on_time(shared.now()),
        }
    }
}

/// Hands over what to tell beside an offer. The router answers within milliseconds, or not at all.
async fn add_card(shared: &Shared, tenant: TenantId, conversation: ConversationId, machine: &mut Machine) {
    if let Some(context) = shared.desk_port.context(tenant, conversation).await {
        let channel = shared.inboxes.channel_name(tenant, context.account);
        machine.on_card(conversation, OfferCard::new(context, channel.as_deref(), &shared.config.names));
    }
}

/// A snapshot does not say whether the agent is away.
async fn add_away(shared: &Shared, hold: Option<&Hold>, machine: &mut Machine) {
    if let Some(Hold { grant, .. }) = hold.filter(|_| machine.wants_notices())
        && let Ok(status) = shared.desk_port.status(grant.tenant, grant.seat).await
    {
        machine.on_notice(&SeatNotice::Away { is_away: status.is_away });
    }
}

/// The versions of an agent's lists, as soon as the router gives them.
fn list_versions(shared: &Shared, grant: &AgentGrant, mut pauses: bool) -> BoxFuture<[u64; 2]> {
    let (port, tenant, seat) = (Arc::clone(&shared.desk_port), grant.tenant, grant.seat);
    Box::pin(async move {
        loop {
            if std::mem::replace(&mut pauses, true) {
                sleep(LISTS_EVERY).await;
            }
            if let Ok(versions) = port.list_versions(tenant, seat).await {
                return versions.into();
            }
        }
    })
}

fn catalogue_frame(shared: &Shared, tenant: TenantId, found: &Catalogue) -> String {
    let channels = shared.inboxes.channel_names(tenant);
    frame::catalogue(found, channels.iter().map(String::as_str), shared.file_bytes_max(), &shared.config.names)
}

/// The seat's lock, on an entry that is in the table.
async fn seat_lock(desk: &DeskService, tenant: TenantId, seat: SeatId) -> Option<OwnedMutexGuard<Link>> {
    loop {
        let entry = desk.seats.entry(tenant, seat)?;
        let link = entry.lock().await;
        if !link.gone {
            return Some(link);
        }
    }
}

async fn tell(
    shared: &Shared,
    tenant: TenantId,
    seat: SeatId,
    link: &mut Link,
    act: SeatAct<'static>,
) -> Result<Outcome, PortError> {
    link.step += 1;
    let command = ids::link_command(seat, link.connection, link.step);
    shared.desk_port.command(tenant, SeatInput { seat, command, act }).await
}

/// Tells it again until the router has taken it, or takes nothing more. The same command id each time: it counts once.
async fn tell_surely(shared: &Shared, tenant: TenantId, seat: SeatId, link: &mut Link, act: SeatAct<'static>) {
    let mut pause = Duration::from_millis(10);
    loop {
        let before = link.step;
        match tell(shared, tenant, seat, link, act).await {
            Err(PortError::Busy { retry_after }) => {
                link.step = before;
                sleep(pause.max(Duration::from_millis(retry_after.0)).min(PAUSE_MAX)).await;
                pause = (pause * 2).min(PAUSE_MAX);
            }
            Err(error) => {
                tracing::warn!(tenant = tenant.0, %seat, ?error, "could not report an agent's connection state to the router");
                return;
            }
            Ok(_) => return,
        }
    }
}

async fn bind(desk: Arc<DeskService>, token: String, resume: Option<String>, sink: Arc<Sink>) -> Result<Binding, Problem> {
    let (grant, generation) = desk.shared.admit_agent(&token).await?;
    let AgentGrant { tenant, seat } = grant;
    let lock = timeout(BIND_WAIT, seat_lock(&desk, tenant, seat)).await;
    let full = || problem::busy(Millis(5_000));
    let mut link = lock.map_err(|_| full())?.ok_or_else(full)?;
    let resumed = resume.as_deref().is_some_and(|token| link.resumes(token));
    let mut id = [0_u8; 16];
    getrandom::fill(&mut id).map_err(|_| full())?;
    let (last, last_step) = (link.connection, link.step);
    link.connection = u128::from_be_bytes(id);
    link.step = 0;
    let mut outcome = None;
    let mut resumed = resumed;
    if resumed {
        outcome = Some(tell(&desk.shared, tenant, seat, &mut link, SeatAct::LinkUp).await);
        // The router ended the lease by itself, or has been restored from before: begin anew.
        resumed = !matches!(outcome, Some(Ok(Outcome::Refused(Refusal::NotSignedIn))));
    }
    let outcome = match outcome {
        Some(outcome) if resumed => outcome,
        _ => tell(&desk.shared, tenant, seat, &mut link, SeatAct::SignIn).await,
    };
    let problem = match outcome {
        Ok(Outcome::Done { .. } | Outcome::Duplicate { .. }) => None,
        Ok(Outcome::Refused(refusal)) => Some(problem::refused(refusal, None)),
        Ok(_) => Some(problem::conflict("command_id")),
        Err(error) => Some(problem::of_port(&error)),
    };
    if let Some(problem) = problem {
        // Whoever held the seat before still does.
        (link.connection, link.step) = (last, last_step);
        if !link.signed_in {
            desk.seats.remove(tenant, seat, &mut link);
        }
        return Err(problem);
    }
    let Ok(next) = link.renew() else { return Err(full()) };
    (link.live, link.signed_in) = (true, true);
    if resumed {
        bump(&desk.shared.counters.seats_resumed);
    }
    // The earlier desk, if any, is told here that it was replaced.
    let watch = desk.shared.desk_port.watch(tenant, seat, sink as Arc<dyn SeatSink>);
    let hold = Hold { grant: grant.clone(), generation, connection: link.connection, signed_out: false };
    Ok(Binding { bound: Bound { grant, resume: next, resumed }, hold, watch })
}

/// After the connection's end: the link goes down, unless another desk has the seat or the agent went home.
async fn let_go(desk: Arc<DeskService>, hold: Hold) {
    let Hold { grant: AgentGrant { tenant, seat }, connection, signed_out, .. } = hold;
    let Some(mut link) = seat_lock(&desk, tenant, seat).await else { return };
    if link.connection != connection {
        return;
    }
    link.live = false;
    if signed_out {
        link.signed_in = false;
        return desk.seats.remove(tenant, seat, &mut link);
    }
    tell_surely(&desk.shared, tenant, seat, &mut link, SeatAct::LinkDown).await;
    drop(link);
    lease(desk, tenant, seat, connection).await;
}

/// Waits out the lease; ends it if nobody came. A call needs no desk, and notices by itself when its audio is lost.
async fn lease(desk: Arc<DeskService>, tenant: TenantId, seat: SeatId, connection: u128) {
    sleep(desk.shared.config.desk.lease).await;
    while desk.shared.desk_port.status(tenant, seat).await.is_ok_and(|status| status.is_in_call && !status.linked) {
        sleep(desk.shared.config.desk.lease).await;
    }
    let Some(mut link) = seat_lock(&desk, tenant, seat).await else { return };
    if link.connection != connection || link.live {
        return;
    }
    if !is_linked(&desk.shared, tenant, seat).await {
        tell_surely(&desk.shared, tenant, seat, &mut link, SeatAct::LeaseEnd).await;
        bump(&desk.shared.counters.leases_ended);
    }
    link.signed_in = false;
    desk.seats.remove(tenant, seat, &mut link);
}

/// Whether the agent is back by another way than a desk of this gateway: over HTTP, or at another node.
async fn is_linked(shared: &Shared, tenant: TenantId, seat: SeatId) -> bool {
    loop {
        match shared.desk_port.status(tenant, seat).await {
            Err(PortError::Busy { .. }) => sleep(PAUSE_MAX).await,
            status => return status.is_ok_and(|status| status.linked),
        }
    }
}

/// Takes over a seat that the router knows as signed in and no desk serves.
pub(crate) fn adopt(desk: &Arc<DeskService>, tenant: TenantId, seat: SeatId) {
    let desk = Arc::clone(desk);
    tokio::spawn(async move {
        let Some(mut link) = seat_lock(&desk, tenant, seat).await else { return };
        // A lease that runs here already is not begun again, or it might never end.
        if link.live || (link.signed_in && !is_linked(&desk.shared, tenant, seat).await) {
            return;
        }
        let mut id = [0_u8; 16];
        if getrandom::fill(&mut id).is_err() {
            return;
        }
        (link.connection, link.step, link.signed_in) = (u128::from_be_bytes(id), 0, true);
        tell_surely(&desk.shared, tenant, seat, &mut link, SeatAct::LinkDown).await;
        let connection = link.connection;
        drop(link);
        lease(desk, tenant, seat, connection).await;
    });
}
