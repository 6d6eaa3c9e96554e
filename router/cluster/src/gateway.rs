//! Inputs on their way to whoever leads: any node takes people's connections, one decides.
//!
//! An input keeps its id on the way, so it is asked again for as long as somebody may yet take it: a leader that dies or hands over is
//! replaced within a second, and what it had taken already is answered as it was. So it is when its tenant moves to another cell. The answer is given once this node has told everything
//! up to it, so that whoever is answered here reads here what he wrote. It refuses to know what an input says.

use super::Cluster;
use super::health::Fitness;
use super::messages::{Said, write};
use std::time::Duration;
use tidegate_cell::cell::{CellHandle, Lookup, Submitted};
use tidegate_model::input::{Input, SeatAct, SeatInput};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::wire::{Refused, Request, Service, WireError};
use tidegate_model::{ContactId, Millis, NodeId, SeatId, Seq, TenantId, codec};
use tokio::time::{Instant, timeout};

/// For so long an input is asked again; then whoever gave it must.
const PATIENCE: Duration = Duration::from_secs(8);
/// While nobody else is known to lead it is asked again for so long only: this node may be the one that is cut off.
const ALONE: Duration = Duration::from_secs(2);
/// Between two questions.
const PAUSE_LEAST: Duration = Duration::from_millis(5);
const PAUSE_MOST: Duration = Duration::from_millis(80);
const PAUSE_MOVING: Duration = Duration::from_millis(20);
/// What a cell says that does not decide for the tenant now.
const ELSEWHERE: Outcome = Outcome::Refused(Refusal::Elsewhere);
/// What somebody is told for whom nobody could be found to take it.
const BUSY: PortError = PortError::Busy { retry_after: Millis(250) };
/// How long an answer waits for this node to come as far as the leader.
const CATCH_UP: Duration = Duration::from_secs(2);

/// How an input is given to the cell on this node.
type Here = fn(&CellHandle, TenantId, &Input<'_>) -> Submitted;

impl Cluster {
    /// Submits an input here or at the leader's, whichever it is.
    pub fn submit(&self, tenant: TenantId, input: &Input<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        self.insist(tenant, input, CellHandle::submit)
    }

    /// As [`Self::submit`], but answered as soon as the input is durable when this node leads.
    pub fn commit(&self, tenant: TenantId, input: &Input<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        self.insist(tenant, input, CellHandle::commit)
    }

    /// Gives an input to the tenant's cell, and to the next one when the tenant has moved meanwhile.
    fn insist(&self, tenant: TenantId, input: &Input<'_>, here: Here) -> BoxFuture<Result<Outcome, PortError>> {
        let cluster = self.place(tenant);
        let Some(cell) = cluster.inner.cell.get() else { return Box::pin(std::future::ready(Err(PortError::Closed))) };
        if cluster.inner.lookout.fitness().is_apart() {
            return Box::pin(std::future::ready(Err(BUSY)));
        }
        // At once, wherever that is possible: acts of one connection keep their order.
        let first = cluster.has(tenant).then(|| here(cell, tenant, input));
        let mut entry = Vec::new();
        codec::encode(&mut entry, tenant, input);
        cluster.deliver(tenant, entry, first, here)
    }

    /// The rest of [`Self::insist`], for an encoded input.
    pub(super) fn deliver(
        self,
        tenant: TenantId,
        entry: Vec<u8>,
        first: Option<Submitted>,
        here: Here,
    ) -> BoxFuture<Result<Outcome, PortError>> {
        Box::pin(async move {
            let until = Instant::now() + PATIENCE;
            let mut answer = self.pursue(&entry, first, here, until).await;
            let mut pause = PAUSE_LEAST;
            while answer == Ok(ELSEWHERE) {
                let mut redrawn = self.atlas().watch();
                if self.place(tenant).inner.cell.get().is_some_and(|cell| cell.is_deleted(tenant)) {
                    return Err(PortError::Deleted);
                }
                if self.atlas().has_left(tenant) {
                    return Err(PortError::AskAgain { leader: None });
                }
                if Instant::now() + pause > until {
                    return Err(BUSY);
                }
                // It is on its way, or this node or the one that leads has not seen it arrive.
                let _either = timeout(pause, redrawn.changed()).await;
                pause = (pause * 2).min(PAUSE_MOVING);
                answer = Box::pin(self.place(tenant).pursue(&entry, None, here, until)).await;
            }
            answer
        })
    }

    /// Gives an input to the cell here, unless it was given `first`, and to whoever leads for as long as it is told to ask again.
    async fn pursue(&self, entry: &[u8], first: Option<Submitted>, here: Here, until: Instant) -> Result<Outcome, PortError> {
        let asked = async move {
            let mut answer = match first {
                Some(submitted) => submitted.await,
                None => self.give(entry, here).await,
            };
            let mut pause = PAUSE_LEAST;
            let mut alone_since = None;
            while let Err(PortError::AskAgain { leader }) = answer {
                let status = self.inner.group.status();
                let leader = leader.or(status.leader);
                if leader.is_some_and(|leader| leader != self.inner.me) {
                    alone_since = None;
                } else if alone_since.get_or_insert_with(Instant::now).elapsed() > self.at_distance(ALONE) {
                    break;
                }
                answer = match leader {
                    Some(leader) if leader != self.inner.me => self.send(leader, entry).await,
                    Some(_) => self.take(entry).await.told().map(|(outcome, _)| outcome),
                    None => Err(PortError::AskAgain { leader: None }),
                };
                if matches!(answer, Err(PortError::AskAgain { .. })) {
                    if Instant::now() + pause > until {
                        break;
                    }
                    // Another leader is asked at once, and soon again: he may have to begin yet.
                    let is_news = timeout(pause, self.inner.group.changed(status.change)).await.is_ok();
                    pause = if is_news { PAUSE_LEAST } else { (pause * 2).min(PAUSE_MOST) };
                }
            }
            match answer {
                // The id makes it safe: whatever was taken is taken once.
                Err(PortError::AskAgain { .. }) => Err(BUSY),
                // The other nodes go on, and a client that retries finds them.
                Err(PortError::LogFailed) if !self.other_voting().is_empty() => Err(BUSY),
                answer => answer,
            }
        };
        tokio::select! {
            biased;
            answer = asked => answer,
            () = self.inner.lookout.apart() => Err(BUSY),
        }
    }

    /// Asks the leader, for as long as it is one.
    async fn send(&self, leader: NodeId, entry: &[u8]) -> Result<Outcome, PortError> {
        let said = match self.forward(leader, entry).await {
            Ok(said) => said,
            Err(WireError::Refused(Refused::Invalid(what))) => return Err(PortError::Invalid { what }),
            Err(WireError::TooLong { bytes, limit }) => {
                return Err(PortError::Invalid { what: format!("input: {bytes} bytes; expected at most {limit}") });
            }
            Err(_) => return Err(PortError::AskAgain { leader: None }),
        };
        let (outcome, at) = said.told()?;
        if let Some(cell) = self.inner.cell.get() {
            // A node that is far behind says so by what it shows, not by its silence.
            let _in_time = timeout(CATCH_UP, cell.told_up_to(at)).await;
        }
        Ok(outcome)
    }

    /// Resolves once somebody else leads.
    pub(super) async fn replaced(&self, leader: NodeId) {
        let mut status = self.inner.group.status();
        while status.leader.is_none_or(|now| now == leader) {
            status = self.inner.group.changed(status.change).await;
        }
    }

    /// Starts to settle the key that this node, leading, lacks for an input. The proposer calls it, and polls the result.
    pub(super) fn fetch_key_for(self, tenant: TenantId, input: &Input<'_>) -> Option<Lookup<()>> {
        let home = self.home(tenant);
        let need = home.inner.depot.keys()?.need(tenant, input)?;
        let is_own = home.cell() == self.cell();
        let settling = self
            .inner
            .runtime
            .spawn(async move { if is_own { home.settle(need).await } else { home.settle_for_guest(need).await } });
        Some(Box::pin(async move { settling.await.unwrap_or(Err(PortError::Closed)) }))
    }

    /// Takes an encoded input here.
    pub(super) async fn take(&self, entry: &[u8]) -> Said {
        let answer = self.give(entry, CellHandle::submit).await;
        Said::of(answer, self.inner.cell.get().map_or(Seq(0), CellHandle::applied))
    }

    /// Gives an encoded input to the cell.
    async fn give(&self, entry: &[u8], here: Here) -> Result<Outcome, PortError> {
        if let [super::conditional::MARK, message @ ..] = entry {
            return self.give_if(message).await;
        }
        let Some(cell) = self.inner.cell.get() else { return Err(PortError::AskAgain { leader: None }) };
        let submitted = match codec::decode(entry) {
            Ok(entry) if !self.has(entry.tenant) => return Ok(ELSEWHERE),
            Ok(entry) => here(cell, entry.tenant, &entry.input),
            Err(error) => return Err(PortError::Invalid { what: format!("input: {error}") }),
        };
        submitted.await
    }

    /// A seat's act, with what only a cluster knows: its desk may have moved to another node before this one noticed that it lost it.
    pub fn command(&self, tenant: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let SeatInput { seat, act, .. } = input;
        let key = (tenant, seat);
        if matches!(act, SeatAct::SignIn | SeatAct::SignInWithoutDesk | SeatAct::SignOut | SeatAct::LinkUp | SeatAct::LinkDown) {
            self.inner.site.deskless.lock().remove(&key);
        }
        match act {
            SeatAct::LinkDown | SeatAct::LeaseEnd if self.inner.site.moved.lock().contains(&key) => {
                let outcome = Outcome::Done { contact: ContactId::NONE, n: 0 };
                Box::pin(std::future::ready(Ok(outcome)))
            }
            SeatAct::LinkDown | SeatAct::LeaseEnd if self.inner.lookout.fitness() == Fitness::Back => {
                Box::pin(std::future::ready(Err(BUSY)))
            }
            SeatAct::SignIn | SeatAct::SignInWithoutDesk | SeatAct::LinkUp => {
                self.inner.site.moved.lock().remove(&key);
                let act = match act {
                    SeatAct::SignIn => SeatAct::SignIn,
                    SeatAct::SignInWithoutDesk => SeatAct::SignInWithoutDesk,
                    _ => SeatAct::LinkUp,
                };
                let input = Input::Seat(SeatInput { seat, command: input.command, act });
                let submitted = self.leads().then(|| self.submit(tenant, &input));
                let cluster = self.clone();
                Box::pin(async move {
                    // The desk reads the agent's state from this node next, and must not be given an old one.
                    if submitted.is_none() {
                        cluster.catch_up().await?;
                    }
                    let answer = submitted.unwrap_or_else(|| cluster.submit(tenant, &input)).await;
                    if answer.is_ok() {
                        cluster.announce(tenant, seat);
                    }
                    answer
                })
            }
            _ => self.submit(tenant, &Input::Seat(input)),
        }
    }

    /// A seat was signed in over HTTP: it needs no desk for as long as this node runs.
    pub fn hold_without_desk(&self, tenant: TenantId, seat: SeatId) {
        self.inner.site.deskless.lock().insert((tenant, seat));
    }

    /// Seats that this node answers for: those with a desk here, and those signed in here over HTTP.
    pub fn seats_held_here(&self) -> Vec<(TenantId, SeatId)> {
        let mut held = self.inner.desks.get().map(|desks| desks.connected()).unwrap_or_default();
        let (mut deskless, moved) = (self.inner.site.deskless.lock(), self.inner.site.moved.lock());
        deskless.retain(|seat| !moved.contains(seat));
        held.extend(deskless.iter());
        held
    }

    /// Tells the others that a seat's desk is here.
    fn announce(&self, tenant: TenantId, seat: SeatId) {
        for peer in self.others() {
            let cluster = self.clone();
            // Whoever does not hear of it is told by the state that the seat is linked.
            self.inner.runtime.spawn(async move { cluster.ask(peer, &super::messages::Question::Moved(tenant, seat)).await });
        }
    }
}

/// What other nodes hand over.
pub(super) struct Counter(pub Cluster);

impl Service for Counter {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = self.0.clone();
        Box::pin(async move {
            match &request.body[..] {
                [super::forward::MARK, batch @ ..] => cluster.take_batch(batch).await,
                entry => Ok(write(&cluster.take(entry).await)),
            }
        })
    }
}
