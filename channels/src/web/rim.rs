//! The tokio rim of a customer's connection: one loop over any pipe, with the machine deciding.
//!
//! Sends are awaited inside the loop, so the machine is asked for the next item only when the last one has gone: a slow reader
//! holds one page at most and is cut off after a bounded stall. Dropping the loop at any await loses nothing: what was handed
//! to the router is decided there, and the client repeats what was not acknowledged.

use crate::gauges::{Part, Slot, bump};
use crate::problem;
use crate::recheck::Recheck;
use crate::shared::Shared;
use crate::socket::{Cut, Ending, Heard, Out, Pipe, ROUNDS_MAX, close_code, maybe};
use crate::wakeup::{Alarm, Signal, gated};
use crate::web::frame::Submission;
use crate::web::machine::{Act, Machine, close};
use crate::web::service::{WebService, accept};
use crate::web::sign_in::superseded;
use futures_util::FutureExt;
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, CustomerGrant, Egress, PortError, TranscriptItem, Watch};
use tidegate_model::{ConversationId, SeatId, Timestamp};

/// The newest number, who types, and a bell.
#[derive(Debug, Default)]
pub(crate) struct Bell {
    n: AtomicU32,
    /// A seat that types and was not told yet; 0 for none.
    typing: AtomicU64,
    bell: Signal,
}

impl Bell {
    /// Waits for a ring; the number is the newest one.
    pub(crate) async fn rung(&self) -> u32 {
        self.bell.raised().await;
        self.n.load(Ordering::Acquire)
    }

    /// The seat that types, told once.
    pub(crate) fn typing(&self) -> Option<SeatId> {
        let seat = SeatId(self.typing.swap(0, Ordering::AcqRel));
        (!seat.is_none()).then_some(seat)
    }
}

impl Egress for Bell {
    fn wake(&self, _: ConversationId, n: u32) {
        self.n.fetch_max(n, Ordering::AcqRel);
        self.bell.raise();
    }

    fn typing(&self, _: ConversationId, seat: SeatId) {
        self.typing.store(seat.0, Ordering::Release);
        self.bell.raise();
    }
}

/// Items after `after`, of which the client says that it has the first. Empty only if no node has that item: this one may be behind.
pub(crate) fn resume_page(
    shared: &Shared,
    grant: &CustomerGrant,
    after: u32,
    max: usize,
) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
    let (ingress, tenant, conversation) = (Arc::clone(&shared.ingress), grant.tenant, grant.conversation);
    Box::pin(async move {
        let read = || {
            let read = ingress.transcript(tenant, conversation, after, max);
            async { read.await.or_else(|error| if error == PortError::Unknown { Ok(Vec::new()) } else { Err(error) }) }
        };
        let items = read().await?;
        if !items.is_empty() {
            return Ok(items);
        }
        ingress.catch_up(tenant).await?;
        read().await
    })
}

/// Hands an act to the router; none if the token is an anonymous one and its visitor has signed in since.
fn checked_submit(
    web: &Arc<WebService>,
    grant: CustomerGrant,
    submission: Submission,
) -> BoxFuture<Option<Result<Outcome, PortError>>> {
    let web = Arc::clone(web);
    Box::pin(async move {
        match web.sign_ins.is_superseded(&web.shared, &grant).await {
            Ok(false) => Some(accept(&web.shared, &grant, submission).await),
            Ok(true) => None,
            Err(error) => Some(Err(error)),
        }
    })
}

/// The same for a page that is being read.
fn checked_page(
    web: &Arc<WebService>,
    grant: CustomerGrant,
    page: BoxFuture<Result<Vec<TranscriptItem>, PortError>>,
) -> BoxFuture<Option<Result<Vec<TranscriptItem>, PortError>>> {
    let web = Arc::clone(web);
    Box::pin(async move {
        match page.await {
            Ok(items) if !items.is_empty() => web
                .sign_ins
                .is_superseded(&web.shared, &grant)
                .await
                .map(|is_superseded| (!is_superseded).then_some(items))
                .transpose(),
            other => Some(other),
        }
    })
}

/// Applies the inbox's present settings to a connection. The future gives the grant back when they change, and none after a restore.
fn follow_inbox(
    shared: &Shared,
    machine: &mut Machine,
    grant: CustomerGrant,
    origin: Option<&str>,
) -> Option<BoxFuture<Option<CustomerGrant>>> {
    let (inbox, may_write) = shared.check_grant(&grant, origin).map_err(|problem| machine.on_denied(&problem)).ok()?;
    machine.set_may_write(may_write);
    Some(Box::pin(gated(Box::pin(inbox.replaced())).map(move |is_restored| (!is_restored).then_some(grant))))
}

/// Serves a connection to its end.
#[expect(clippy::manual_async_fn, reason = "the future of an `async fn` would hold the machine twice")]
pub(crate) fn serve<P: Pipe>(
    web: Arc<WebService>,
    mut pipe: P,
    mut machine: Machine,
    origin: Option<String>,
    recheck: Recheck,
    slot: Slot,
) -> impl Future<Output = ()> + Send {
    async move {
        let ending = run(&web, &mut pipe, &mut machine, origin.as_deref(), recheck).await;
        let (code, reason) = close_code(&web.shared.counters, ending);
        if code != 0 {
            pipe.finish(code, reason).await;
        }
        drop(slot);
    }
}

/// Runs until the connection ends.
async fn run<P: Pipe>(
    web: &Arc<WebService>,
    pipe: &mut P,
    machine: &mut Machine,
    origin: Option<&str>,
    mut recheck: Recheck,
) -> Ending {
    let shared = &*web.shared;
    let stall = shared.config.web.stall;
    let bell = Arc::new(Bell::default());
    let mut watch: Option<Box<dyn Watch>> = None;
    let mut watched_tenant = None;
    let mut submit = None;
    let mut fetch = None;
    let mut lookup = None;
    let mut inbox_changed = None;
    let mut drain = web.drain.subscribe();
    let mut part = Part::new(&web.pending);
    if let Some(retry_after) = *drain.borrow_and_update() {
        machine.on_drain(retry_after);
    }
    let drain_changed = pin!(drain.changed());
    let (mut alarm, mut draining) = (Alarm::new(shared.instant(Timestamp(0))), gated(drain_changed).fuse());
    let mut unwritten = 0;
    loop {
        if let Some(problem) = recheck.refusal(shared, |auth, token| auth.customer(token)) {
            machine.on_denied(&problem);
        }
        let mut fed = false;
        while let Some(act) = machine.poll() {
            let out = match act {
                Act::Check { token } => {
                    recheck = Recheck::of(shared, &token);
                    machine.on_admission(shared.admit(&token, origin));
                    continue;
                }
                Act::Watch { grant } => {
                    watched_tenant = Some(grant.tenant);
                    watch = Some(shared.ingress.watch(grant.tenant, grant.conversation, Arc::clone(&bell) as Arc<dyn Egress>));
                    inbox_changed = follow_inbox(shared, machine, grant, origin);
                    continue;
                }
                Act::Submit { grant, submission } => {
                    match web.allows(&grant, &submission.act) {
                        Ok(()) => submit = Some(checked_submit(web, grant, submission)),
                        Err(problem) => machine.on_forbidden(&problem),
                    }
                    continue;
                }
                Act::Fetch { grant, after, max } if machine.is_resuming() => {
                    fetch = Some(checked_page(web, grant.clone(), resume_page(shared, &grant, after, max)));
                    continue;
                }
                Act::Fetch { grant, after, max } => {
                    let page = shared.ingress.transcript(grant.tenant, grant.conversation, after, max);
                    fetch = Some(checked_page(web, grant, page));
                    continue;
                }
                Act::Standing { grant } => {
                    machine.on_standing(shared.now(), shared.ingress.standing(grant.tenant, grant.conversation));
                    continue;
                }
                Act::Typing { grant } => {
                    bump(&shared.counters.typing_in);
                    shared.ingress.typing(grant.tenant, grant.conversation);
                    continue;
                }
                Act::Close { code, reason } => {
                    drop(watch);
                    return Ok((code, reason));
                }
                Act::Send(text) => Out::Text(text),
                Act::SendItem(text) => {
                    bump(&shared.counters.items_out);
                    Out::Item { n: machine.progress().0, text }
                }
                Act::Ping => {
                    if P::ONE_WAY {
                        machine.on_heard(shared.now());
                    }
                    Out::Ping
                }
            };
            fed = true;
            pipe.feed(out, stall).await?;
        }
        // Counted from the first frame on, also where nothing follows it: whoever keeps us busy must not keep it from leaving.
        unwritten += u32::from(fed || unwritten > 0);
        if unwritten >= ROUNDS_MAX {
            unwritten = 0;
            pipe.flush(stall).await?;
        }
        if let Some(wanted) = machine.take_lookup() {
            lookup = Some(web.look_up(wanted));
        }
        part.set(machine.pending());
        let deadline = machine.next_deadline().unwrap_or_default().min(recheck.due());
        let wants_input = machine.wants_input();
        tokio::select! {
            biased;
            grant = maybe(&mut inbox_changed) => match grant {
                Some(grant) => inbox_changed = follow_inbox(shared, machine, grant, origin),
                None => machine.on_fault(close::RESTART, "restored from a backup; reconnect"),
            },
            result = maybe(&mut submit) => {
                let Some(result) = result else {
                    machine.on_denied(&superseded());
                    continue;
                };
                if matches!(result, Err(PortError::Busy { .. })) {
                    bump(&shared.counters.ports_busy);
                }
                machine.on_outcome(result);
            }
            page = maybe(&mut fetch) => match page {
                Some(page) => machine.on_page(shared.now(), page),
                None => machine.on_denied(&superseded()),
            },
            found = maybe(&mut lookup) => machine.on_found(shared.now(), found),
            n = bell.rung() => {
                if let Some(Err(error)) = watched_tenant.map(|tenant| shared.ingress.check_active(tenant)) {
                    machine.on_denied(&problem::of_port(&error));
                    continue;
                }
                machine.on_wake(n);
                if let Some(seat) = bell.typing() {
                    machine.on_typing(shared.now(), seat);
                }
            }
            _ = &mut draining => {
                let retry_after = web.drain.retry_after().unwrap_or_default();
                machine.on_drain(retry_after);
            }
            heard = pipe.recv(), if wants_input => match heard {
                Heard::Text(text) => {
                    bump(&shared.counters.frames_in);
                    if !machine.on_frame(shared.now(), text.as_bytes()) {
                        bump(&shared.counters.frames_refused);
                    }
                    if let Some((grant, n)) = machine.take_seen() {
                        web.note_seen(grant, n);
                    }
                }
                Heard::Control => machine.on_heard(shared.now()),
                Heard::Fault { code, reason } => machine.on_fault(code, reason),
                Heard::Closed => return Err(Cut::Gone),
            },
            () = ready(()), if unwritten > 0 => {
                unwritten = 0;
                pipe.flush(stall).await?;
            }
            () = alarm.until(deadline) => machine.on_time(shared.now()),
        }
    }
}
