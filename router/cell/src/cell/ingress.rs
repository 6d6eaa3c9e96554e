//! The way in: any thread encodes an input, takes a credit and a reply slot, and pushes into the ring of its class.
//!
//! Lock-free: a submitter that stops anywhere holds up no other. Whatever needs a lock or a disk is left to the proposer (`prepare`).
//! What cannot be taken comes back as
//! `Busy` and is counted by cause: the tenant's own share of the front first (so that a noisy tenant is refused before
//! anybody else is), then the ring, then new contacts while apply is behind. It refuses to know what comes of an input.

use super::admission::Door;
use super::config::CellConfig;
use super::{Intake, RefusedInputs};
use crate::primitive::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use crate::primitive::{Arc, Instant, Mutex, PoisonError};
use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use tidegate_core::{Abode, SEM_VERSION, Tenant};
use tidegate_matcher::reply::{self, NoAnswer, ReplySlots};
use tidegate_matcher::ring::{Credit, mpsc};
use tidegate_matcher::view::{Publisher, View, view};
use tidegate_matcher::watermark::{Covered, Watermark};
use tidegate_model::campaign::{AttemptAct, CampaignAct};
use tidegate_model::codec::{self, Precedence};
use tidegate_model::file::FILE_REF_BYTES_MAX;
use tidegate_model::input::{Admin, Inbound, InboundAct, Input, MoveAct, SeatAct, SeatInput};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{Millis, NodeId, TenantId, Term};

/// Longest entry that is taken, in bytes: the journal's own limit of a payload.
pub const ENTRY_BYTES_MAX: usize = 1 << 20;
/// Pause that a refused caller is told.
const RETRY_AFTER: Millis = Millis(50);

/// When a submission is answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Answered {
    /// Nobody waits.
    Never,
    /// Once it is durable; what was decided is not told.
    Durable,
    /// Once it is decided.
    Decided,
}

/// The answerer's side of a submission.
pub(crate) struct Reply {
    responder: reply::Responder<Result<Outcome, PortError>>,
    at: Answered,
}

impl Reply {
    /// Whether the commit is the answer.
    pub fn is_due_at_commit(&self) -> bool {
        self.at == Answered::Durable
    }

    /// The commit promises nothing after all: the machine's answer is waited for.
    pub fn defer(&mut self) {
        self.at = Answered::Decided;
    }

    /// Answers. A caller who has gone needs no answer.
    pub fn answer(self, answer: Result<Outcome, PortError>) {
        let _gone = self.responder.answer(answer);
    }
}

/// What stands in a ring.
pub(crate) struct Submission {
    pub bytes: Vec<u8>,
    pub reply: Option<Reply>,
    pub submitted: Instant,
    /// The only term in which it may be logged.
    pub term: Option<Term>,
    /// Comes back when the proposer has put the entry into a batch.
    pub credit: Credit,
}

type Doors = BTreeMap<TenantId, Arc<Door>>;

/// The front of one cell.
pub(crate) struct Front {
    rings: [mpsc::Producer<Submission>; 3],
    /// Read at every submission, written when a tenant is created.
    doors: View<Doors>,
    opening: Mutex<Publisher<Doors>>,
    replies: ReplySlots<Result<Outcome, PortError>>,
    intake: AtomicU8,
    /// The only tenant whose new contacts a narrowed intake refuses; 0 for all.
    flooder: AtomicU64,
    /// How often a lead began or ended here; by the proposer. Poisoned once the intake is closed for good.
    turns: Watermark,
    /// How often a tenant came or went; by apply. Poisoned likewise.
    moves: Watermark,
    /// The node that leads, while this one follows; 0 for nobody known.
    leader: AtomicU64,
    /// Whether others could lead: it followed once, if only at its start.
    has_others: AtomicBool,
    share: usize,
    refused: [AtomicU64; 3],
}

const OPEN: u8 = 0;
const NO_NEW_CONTACTS: u8 = 1;
const FOLLOWS: u8 = 2;
const CLOSED: u8 = 3;
const LOG_FAILED: u8 = 4;

impl Front {
    /// The front and the ends of its rings, highest class first.
    pub fn new(config: &CellConfig, tenants: impl Iterator<Item = TenantId>) -> (Self, [mpsc::Consumer<Submission>; 3]) {
        let rings = ["front_seats", "front_customers", "front_effects"].map(|name| config.gauges.mpsc(name, config.front));
        let [(seats, a), (customers, b), (effects, c)] = rings;
        let replies = ReplySlots::new(config.front);
        let table = replies.clone();
        config.gauges.register("front_replies", config.front as u64, move || Some(table.claimed() as u64));
        let (opening, doors) = view(tenants.map(|id| (id, Arc::new(Door::new(config.front_per_tenant, Abode::Here)))).collect());
        let front = Self {
            rings: [seats, customers, effects],
            doors,
            opening: Mutex::new(opening),
            replies,
            intake: AtomicU8::new(OPEN),
            flooder: AtomicU64::new(0),
            turns: Watermark::new(0),
            moves: Watermark::new(0),
            leader: AtomicU64::new(0),
            has_others: AtomicBool::new(false),
            share: config.front_per_tenant,
            refused: Default::default(),
        };
        (front, [a, b, c])
    }

    pub fn door(&self, tenant: TenantId) -> Option<Arc<Door>> {
        self.doors.read().get(&tenant).cloned()
    }

    /// Those that are decided here.
    pub fn tenants(&self) -> Vec<TenantId> {
        self.each(|tenant, door| door.here_after().map(|_| tenant))
    }

    /// Something of each tenant that the log knows, here or not.
    pub fn each<R>(&self, of: impl Fn(TenantId, &Door) -> Option<R>) -> Vec<R> {
        let doors = self.doors.read();
        doors.iter().filter_map(|(tenant, door)| of(*tenant, door)).collect()
    }

    /// Notes where a machine is decided, for whoever waits for its move.
    pub fn locate(&self, door: &Door, machine: &Tenant) {
        if door.follow(machine) {
            self.moves.advance(self.moves.durable() + 1);
        }
    }

    /// Resolves when a tenant comes or goes after this call; with an error when the intake is closed for good.
    pub fn next_move(&self) -> Covered {
        self.moves.covered(self.moves.durable() + 1)
    }

    /// Lets a tenant in that is about to be created.
    pub fn open_door(&self, tenant: TenantId) -> Arc<Door> {
        self.open_door_as(tenant, Abode::Here)
    }

    pub fn open_door_as(&self, tenant: TenantId, abode: Abode) -> Arc<Door> {
        self.door_or(tenant, |share| Door::new(share, abode))
    }

    /// A door that opens once [`Self::locate`] has seen the tenant's machine.
    pub fn prepare_door(&self, tenant: TenantId) -> Arc<Door> {
        self.door_or(tenant, Door::pending)
    }

    fn door_or(&self, tenant: TenantId, new: impl FnOnce(usize) -> Door) -> Arc<Door> {
        let mut opening = self.opening.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(door) = self.door(tenant) {
            return door;
        }
        let door = Arc::new(new(self.share));
        let mut doors = BTreeMap::clone(&self.doors.read());
        doors.insert(tenant, Arc::clone(&door));
        opening.publish(doors);
        door
    }

    pub fn intake(&self) -> Intake {
        match self.intake.load(Ordering::Acquire) {
            OPEN => Intake::Open,
            NO_NEW_CONTACTS => Intake::NoNewContacts,
            FOLLOWS => Intake::Follows { leader: self.leader() },
            LOG_FAILED => Intake::LogFailed,
            _ => Intake::Closed,
        }
    }

    /// Opens or narrows the intake; does nothing once it is closed or has failed.
    pub fn admit_new_contacts(&self, admit: bool) {
        let (from, to) = if admit { (NO_NEW_CONTACTS, OPEN) } else { (OPEN, NO_NEW_CONTACTS) };
        // Whoever loses this race loses to a close or a failure, which stay.
        let _lost = self.intake.compare_exchange(from, to, Ordering::AcqRel, Ordering::Relaxed);
    }

    /// Says whose new contacts a narrowed intake refuses: one tenant's, or everybody's.
    pub(super) fn set_flooder(&self, tenant: Option<TenantId>) {
        self.flooder.store(tenant.map_or(0, |tenant| tenant.0.into()), Ordering::Relaxed);
    }

    /// Another node leads, or nobody does: inputs are sent there. Does nothing once the intake is closed.
    pub fn follow(&self, leader: Option<NodeId>) {
        self.leader.store(leader.unwrap_or_default().0, Ordering::Release);
        self.has_others.store(true, Ordering::Release);
        let follow = |intake| (intake < FOLLOWS).then_some(FOLLOWS);
        if self.intake.try_update(Ordering::AcqRel, Ordering::Relaxed, follow).is_ok() {
            self.turns.advance(self.turns.durable() + 1);
        }
    }

    /// This node leads: inputs are taken here. Does nothing once the intake is closed.
    pub fn lead(&self) {
        let _led_or_closed = self.intake.compare_exchange(FOLLOWS, OPEN, Ordering::AcqRel, Ordering::Relaxed);
        // Also when it led before: the term may be another.
        self.turns.advance(self.turns.durable() + 1);
    }

    /// Resolves when a lead begins or ends after this call; with an error when the intake is closed for good.
    pub fn next_turn(&self) -> Covered {
        self.turns.covered(self.turns.durable() + 1)
    }

    fn leader(&self) -> Option<NodeId> {
        Some(NodeId(self.leader.load(Ordering::Acquire))).filter(|leader| !leader.is_none())
    }

    /// Nothing more is taken; what stands in the rings is still served.
    pub fn close(&self) {
        self.intake.fetch_max(CLOSED, Ordering::AcqRel);
        self.turns.fail();
        self.moves.fail();
        for ring in &self.rings {
            ring.close();
        }
    }

    /// Nothing more is taken because the log failed; the rings stay for the proposer to answer what stands in them.
    pub fn fail(&self) {
        self.intake.store(LOG_FAILED, Ordering::Release);
        self.close();
    }

    pub fn refused(&self) -> RefusedInputs {
        let [tenant_share, front_full, apply_behind] = [0, 1, 2].map(|i: usize| self.refused[i].load(Ordering::Relaxed));
        RefusedInputs { tenant_share, front_full, apply_behind }
    }

    fn busy(&self, cause: usize) -> PortError {
        self.refused[cause].fetch_add(1, Ordering::Relaxed);
        PortError::Busy { retry_after: RETRY_AFTER }
    }

    /// Submits; `answered` says when the caller wants to hear of it.
    pub fn submit(
        &self,
        tenant: TenantId,
        input: &Input<'_>,
        answered: Answered,
        term: Option<Term>,
    ) -> Result<Option<Waiting>, PortError> {
        match self.intake.load(Ordering::Acquire) {
            OPEN => {}
            NO_NEW_CONTACTS => {
                let begins = match input {
                    Input::Inbound(Inbound { act: InboundAct::Task(Task { action: TaskAction::Attempt(step), .. }), .. }) => {
                        matches!(AttemptAct::of(*step), AttemptAct::Begin { .. })
                    }
                    Input::Inbound(Inbound { act, .. }) => {
                        matches!(act, InboundAct::Begin { .. } | InboundAct::Task(Task { action: TaskAction::Create { .. }, .. }))
                    }
                    _ => false,
                };
                if begins && [0, u64::from(tenant.0)].contains(&self.flooder.load(Ordering::Relaxed)) {
                    return Err(self.busy(2));
                }
            }
            FOLLOWS => return Err(PortError::AskAgain { leader: self.leader() }),
            LOG_FAILED => return Err(PortError::LogFailed),
            _ => return Err(PortError::Closed),
        }
        let door = match (self.door(tenant), input) {
            (Some(door), Input::Move(_)) => door,
            (Some(door), _) if door.here_after().is_some() => door,
            (Some(door), Input::Admin(Admin::Limits(limits))) if door.is_pending() => {
                limits.check().map_err(|field| PortError::Invalid { what: format!("limits: {field} is out of range") })?;
                door
            }
            (Some(door), _) if door.is_pending() => return Err(PortError::Unknown),
            (Some(door), _) if door.is_deleted() => return Err(PortError::Deleted),
            (Some(_), _) => return Err(PortError::AskAgain { leader: None }),
            (None, Input::Move(MoveAct::Import { .. })) => self.open_door_as(tenant, Abode::Away),
            (None, _) => return Err(PortError::Unknown),
        };
        let bytes = encode(tenant, input)?;
        let class = match codec::precedence(&bytes) {
            Precedence::First => 0,
            Precedence::Second => 1,
            Precedence::Third => 2,
        };
        let Some(credit) = door.credits[class].try_take() else { return Err(self.busy(0)) };
        let (waiting, reply) = match answered {
            Answered::Never => (None, None),
            at => match self.replies.claim_pair() {
                Some((waiting, responder)) => (Some(Waiting(waiting)), Some(Reply { responder, at })),
                None => return Err(self.busy(1)),
            },
        };
        let submission = Submission { bytes, reply, submitted: Instant::now(), term, credit };
        match self.rings[class].push(submission) {
            Ok(()) => Ok(waiting),
            Err(tidegate_matcher::ring::PushError::Full(_)) => Err(self.busy(1)),
            Err(tidegate_matcher::ring::PushError::Closed(_)) => Err(self.closed()),
        }
    }

    /// What a caller is told whose answer cannot come any more. Where others can lead, his input was given up with its leader's term; a
    /// cell alone is about to say that it is closed.
    pub fn closed(&self) -> PortError {
        match self.intake.load(Ordering::Acquire) {
            LOG_FAILED => PortError::LogFailed,
            CLOSED => PortError::Closed,
            _ if self.has_others.load(Ordering::Acquire) => PortError::AskAgain { leader: self.leader() },
            _ => PortError::Closed,
        }
    }
}

/// The caller's side of a submission.
pub(crate) struct Waiting(reply::Reply<Result<Outcome, PortError>>);

/// Encodes and checks an input: what is logged can be read back, whoever sent it.
fn encode(tenant: TenantId, input: &Input<'_>) -> Result<Vec<u8>, PortError> {
    let invalid = |what: String| Err(PortError::Invalid { what });
    let body = match input {
        Input::Inbound(Inbound {
            act:
                InboundAct::Message { body }
                | InboundAct::LateMessage { body, .. }
                | InboundAct::Reply { body, .. }
                | InboundAct::Explain { body, .. }
                | InboundAct::Annotate { body, .. }
                | InboundAct::Task(Task { body, .. })
                | InboundAct::Address { address: body },
            ..
        })
        | Input::Seat(SeatInput {
            act: SeatAct::Send { body, .. } | SeatAct::HandOverWithMessage { body, .. } | SeatAct::Order { note: body, .. },
            ..
        }) => body.len(),
        Input::Inbound(Inbound { act: InboundAct::Call(call), .. }) => call.text.len(),
        Input::Inbound(Inbound { act: InboundAct::File { file, .. } | InboundAct::Recording { file, .. }, .. })
        | Input::Seat(SeatInput { act: SeatAct::SendFile { file, .. }, .. }) => match file.check() {
            Ok(()) => FILE_REF_BYTES_MAX,
            Err(what) => return invalid(format!("file: {what}")),
        },
        Input::Inbound(Inbound { act: InboundAct::Mail { mail, .. }, .. })
        | Input::Seat(SeatInput { act: SeatAct::SendMail { mail, .. } | SeatAct::ForwardMail { mail, .. }, .. }) => {
            match mail.file_ref().map(|file| file.check()) {
                Ok(Ok(())) => mail.text.len(),
                _ => return invalid("mail: its file is not valid".into()),
            }
        }
        Input::Admin(Admin::Policy { plan, .. }) => plan.len(),
        Input::Admin(Admin::Agent { profile, .. } | Admin::Account { profile, .. }) => profile.len(),
        Input::Admin(Admin::Names { names }) => names.len(),
        Input::Admin(Admin::Campaign(change)) => match CampaignAct::of(*change) {
            (_, CampaignAct::Settle { serials }) => serials.len(),
            _ => 0,
        },
        Input::Effects(results) => results.packed.len(),
        Input::Move(MoveAct::Import { part, .. }) => part.len(),
        Input::Admin(Admin::Version(version)) if *version > SEM_VERSION => {
            return invalid(format!("version: {version}; this release supports routing logic versions up to {SEM_VERSION}"));
        }
        Input::Tick | Input::Hash | Input::LeaderStarted { .. } => {
            return invalid(
                "input: ticks, hashes and terms are internal entries; expected a customer, seat, effect or administration input"
                    .into(),
            );
        }
        _ => 0,
    };
    if matches!(input, Input::Inbound(_) | Input::Seat(_)) && body > BODY_BYTES_MAX {
        return invalid(format!("body: {body} bytes; expected at most {BODY_BYTES_MAX}"));
    }
    if body > ENTRY_BYTES_MAX - 1_024 {
        return invalid(format!("payload: {body} bytes; expected at most {}", ENTRY_BYTES_MAX - 1_024));
    }
    let mut bytes = Vec::with_capacity(codec::HEAD_BYTES + 8 + body + if body == 0 { 96 } else { 0 });
    codec::encode(&mut bytes, tenant, input);
    match codec::decode(&bytes) {
        Ok(_) => Ok(bytes),
        Err(error) => invalid(format!("input: {error}")),
    }
}

/// An answer to come: ready once the input is durable and decided. Dropping it does not take the input back.
///
/// Resolves to `Closed` when the cell stops first, to `LogFailed` when the log does, to `AskAgain` when another node leads before
/// the input was seen committed: it may or may not have been logged then, and its idempotency key tells whoever asks again.
#[must_use = "an answer that nobody waits for is better submitted with submit_nowait"]
pub struct Submitted {
    state: State,
    front: Arc<Front>,
}

enum State {
    Refused(Option<PortError>),
    Waiting(Waiting),
}

impl Submitted {
    pub(crate) fn new(front: Arc<Front>, submitted: Result<Option<Waiting>, PortError>) -> Self {
        let state = match submitted {
            Ok(Some(waiting)) => State::Waiting(waiting),
            Ok(None) => State::Refused(Some(PortError::Closed)),
            Err(error) => State::Refused(Some(error)),
        };
        Self { state, front }
    }

    /// Blocks until the answer is there.
    ///
    /// # Errors
    /// As the future.
    pub fn wait(self) -> Result<Outcome, PortError> {
        match self.state {
            State::Refused(error) => Err(error.unwrap_or(PortError::Closed)),
            State::Waiting(waiting) => match waiting.0.wait() {
                Ok(answer) => answer,
                Err(NoAnswer) => Err(self.front.closed()),
            },
        }
    }
}

impl Future for Submitted {
    type Output = Result<Outcome, PortError>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.get_mut();
        match &mut this.state {
            State::Refused(error) => Poll::Ready(Err(error.take().unwrap_or(PortError::Closed))),
            State::Waiting(waiting) => match Pin::new(&mut waiting.0).poll(cx) {
                Poll::Pending => Poll::Pending,
                Poll::Ready(Ok(answer)) => Poll::Ready(answer),
                Poll::Ready(Err(NoAnswer)) => Poll::Ready(Err(this.front.closed())),
            },
        }
    }
}

impl std::fmt::Debug for Submitted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Submitted(..)")
    }
}
