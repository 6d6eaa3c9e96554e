//! The proposer: one thread that orders everything.
//!
//! It drains the rings into [`Fair`], takes a batch (precedence, tenants in turn), stamps it (sequence, log time), hands it to
//! the log, publishes the commit and passes the batch on to apply. Batching is natural: what came while the last sync ran is
//! the next batch; only when entries come fast does it wait for company ([`Pace`]). It also proposes what nobody submits:
//! `Tick` when a tenant's deadline is due and nothing of that tenant is in flight, `Hash` every few thousand entries,
//! `LeaderStarted` first of all. When the log fails it answers everything that waits and stops.
//!
//! In a replicated log it is also the one who hears what others proposed and who leads ([`Turn`]): while this node follows it
//! passes on what is committed and sends everybody who asks to the leader; once it is to lead it waits until apply and egress have
//! come through everything before, and goes on with the next number. It refuses to know what an entry says, beyond its class,
//! its tenant and whether that one leaves by it.

use super::LogError;
use super::admission::Door;
use super::batch::{Carried, Committed};
use super::batch_delay::Pace;
use super::config::CellConfig;
use super::fair::Fair;
use super::flood::Flood;
use super::idle_apply::IdleApply;
use super::ingress::{Reply, Submission};
use super::leader_term::{Accession, Step};
use super::log::{CellLog, Turn};
use super::park::Parker;
use super::prepare::Preparer;
use super::shared::Shared;
use super::snapshotter::Vault;
use super::stages::{Stage, between};
use crate::primitive::atomic::Ordering;
use crate::primitive::{Arc, Instant, Plant, planted, thread};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tidegate_journal::chain;
use tidegate_matcher::ring::{Pop, mpsc, spsc};
use tidegate_model::codec::{self, Precedence};
use tidegate_model::input::Input;
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_model::{ContactId, Millis, NodeId, Seq, TenantId, Term, Timestamp};

const CLASSES: [Precedence; 3] = [Precedence::First, Precedence::Second, Precedence::Third];
/// Sleeps no longer than this, so that log time is read often enough for no step of it to be cut.
const NAP_MAX: Duration = Duration::from_millis(500);
/// A due tenant is ticked although other entries wait, but not more often than this.
const TICK_AFTER: Millis = Millis(10);
/// While a batch gathers, how often the rings are read for inputs that need a key, and the shortest time between two reads.
const LOOKS_FOR_KEYS: u32 = 3;
const LOOK_MIN: Duration = Duration::from_millis(2);
/// With so many batches in front of apply the next ones come slower and larger; how slow they may become.
const SPARE_FROM: usize = 128;
const SPACING_MAX: Duration = Duration::from_millis(400);

/// See the module head.
pub(crate) struct Proposer {
    shared: Arc<Shared>,
    log: Box<dyn CellLog>,
    vault: Arc<dyn Vault>,
    rings: [mpsc::Consumer<Submission>; 3],
    onward: spsc::Producer<Step>,
    idle_apply: Arc<IdleApply>,
    post: Post,
    /// The term in which it led last.
    led: Option<Term>,
    preparer: Preparer,
    fair: Fair<Submission>,
    drained: Vec<Submission>,
    tenants: BTreeMap<TenantId, Own>,
    own: VecDeque<Vec<u8>>,
    next: Seq,
    /// The newest entry that the log has committed.
    committed: Seq,
    limits: Limits,
    pace: Pace,
    flood: Flood,
    /// When it proposed last.
    proposed: Instant,
    /// Log time of the last look for due tenants.
    looked: Timestamp,
    /// While it leads, batches that are committed and not yet known to be applied: last entry, when it became durable.
    unapplied: VecDeque<(u64, Instant)>,
}

/// What this node is to the cell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Post {
    /// It proposes.
    Leads,
    /// It will propose in this term, once everything before is decided and told.
    Accedes(Term),
    /// Somebody else proposes, or nobody.
    Follows,
}

struct Limits {
    front: usize,
    entries: usize,
    bytes: usize,
    hash_every: u64,
    age_max: Duration,
    backlog_max: u64,
    /// Batches that apply may have before it.
    ahead: usize,
}

/// What the proposer keeps of a tenant.
struct Own {
    door: Arc<Door>,
    /// Its newest entry that was proposed.
    proposed: u64,
    /// Its newest export that was proposed.
    exported: u64,
    /// Its entries since the last `Hash`.
    since_hash: u64,
    /// Log time of its last tick.
    ticked: Timestamp,
}

impl Proposer {
    /// `first` are the cell's own entries of this start, unstamped, and `next` is the place of the first of them. Without them the
    /// node follows until its log says that it leads.
    pub fn new(
        shared: Arc<Shared>,
        (log, vault): (Box<dyn CellLog>, Arc<dyn Vault>),
        rings: [mpsc::Consumer<Submission>; 3],
        (onward, idle_apply): (spsc::Producer<Step>, Arc<IdleApply>),
        config: &CellConfig,
        next: Seq,
        first: Option<Vec<Vec<u8>>>,
    ) -> Self {
        let limits = Limits {
            front: config.front,
            entries: config.batch_entries,
            bytes: config.batch_bytes,
            hash_every: config.hash_every,
            age_max: config.apply_age_max,
            backlog_max: config.apply_backlog_max,
            ahead: config.batches_ahead,
        };
        Self {
            preparer: Preparer::new(config, Arc::clone(&shared.transcripts)),
            shared,
            log,
            vault,
            rings,
            onward,
            idle_apply,
            post: if first.is_some() { Post::Leads } else { Post::Follows },
            led: None,
            fair: Fair::new(),
            drained: Vec::new(),
            tenants: BTreeMap::new(),
            own: first.unwrap_or_default().into(),
            next,
            committed: Seq(next.0.saturating_sub(1)),
            limits,
            pace: match config.replicated_spacing {
                Some(longest) => Pace::replicated(longest, Instant::now()),
                None => Pace::new(config.company, Instant::now()),
            },
            flood: Flood::default(),
            proposed: Instant::now(),
            looked: Timestamp(0),
            unapplied: VecDeque::new(),
        }
    }

    /// The thread.
    pub fn run(mut self) {
        let parker = Parker::here();
        self.shared.set_proposer(thread::current());
        let mut end = None;
        loop {
            if let Err(error) = self.listen() {
                return self.failed(&error, None);
            }
            let ended = self.drain(&parker);
            if self.post != Post::Leads {
                // Log time is read all the same: it goes on from here when this node leads.
                self.shared.clock.now();
                self.turn_away();
                if ended {
                    break;
                }
                self.sleep(&parker);
                continue;
            }
            // While it drains, log time stands still: what fuel left undone is finished, and no later deadline comes due.
            let now = end.unwrap_or_else(|| self.shared.clock.now());
            if ended {
                end = Some(now);
                self.looked = Timestamp(0);
            }
            self.due(now);
            self.admission();
            if ended && planted(Plant::DropsAtDrain) {
                self.fair.drain().for_each(drop);
            }
            let gathering = self.pace.span().saturating_sub(self.proposed.elapsed());
            if !ended && !gathering.is_zero() && self.fair.waiting() < self.limits.entries / 2 {
                // A push does not wake us: the whole wait is for company. A commit does, because its callers wait for it.
                if !self.log.poll_news(&mut parker.context()) {
                    // An input that lacks its key should have it by the time of the batch.
                    let looks = if self.preparer.fetches_keys() { LOOKS_FOR_KEYS } else { 1 };
                    parker.park(Some(gathering.min((self.pace.span() / looks).max(LOOK_MIN))));
                }
                continue;
            }
            if self.own.is_empty() && self.fair.is_empty() {
                if ended && self.finished(now) {
                    break;
                }
                self.sleep(&parker);
                continue;
            }
            if !self.log.has_room() || !ended && self.proposed.elapsed() < self.spacing() {
                // Whatever comes until then goes into the next batch.
                self.sleep(&parker);
                continue;
            }
            self.proposed = Instant::now();
            let overlaps = self.committed.0 + 1 < self.next.0;
            let batch = self.batch(now);
            self.pace.count(batch.len(), overlaps, self.proposed);
            self.log.set_spacing(self.pace.span());
            if let Some(Err(error)) = self.shared.sealer.as_ref().map(|sealer| sealer.make_durable()) {
                return self.failed(&error, Some(batch));
            }
            match self.log.propose(batch) {
                Ok(()) => {}
                Err((LogError::NotLeader, batch)) => self.take_back(batch),
                Err((error, batch)) => return self.failed(&error, Some(batch)),
            }
        }
        // Everything taken is durable and on its way: a clean end of the log.
        if let Err(error) = self.log.close() {
            self.shared.fail(&error);
        }
    }

    /// Takes everything that the log has to say.
    fn listen(&mut self) -> Result<(), LogError> {
        // A backlog goes to the deciding thread, so that reading and deciding overlap.
        let mut is_first = true;
        loop {
            if let Some(turn) = self.log.turn() {
                match turn {
                    Turn::Leads { term } => self.accede(term),
                    Turn::Holds { term, leader } => self.hold(term, leader, None),
                    Turn::Jumps => self.pass(Step::Load),
                    Turn::Fails(error) => return Err(error),
                }
            } else if let Some(batch) = self.log.committed() {
                self.committed(batch, std::mem::take(&mut is_first));
            } else {
                break;
            }
        }
        if let Post::Accedes(term) = self.post
            && let Some(accession) = self.shared.take_accession().filter(|accession| accession.term == term)
        {
            self.lead(accession);
        }
        if self.post == Post::Leads && self.shared.take_lapse() {
            self.pass(Step::Lead { term: self.shared.term(), begins: false });
        }
        if self.post == Post::Follows {
            self.renew();
        }
        Ok(())
    }

    /// The odd one out drops its state and is given another.
    fn renew(&mut self) {
        // A snapshot on its way would come back behind the others.
        let Some(odd) = self.shared.judge.odd().filter(|_| !self.shared.snapshot_under_way.load(Ordering::Acquire)) else { return };
        if self.shared.why_void().is_some() {
            return;
        }
        let why = odd.to_string();
        if let Err(error) = self.vault.forget() {
            tracing::error!("snapshots of a diverged state cannot be removed; will retry: {}", chain(&error));
            return;
        }
        self.shared.void(why.clone());
        self.pass(Step::Void(why.clone()));
        self.log.renew(&why);
    }

    /// This node leads from here on; it proposes once everything before is decided and told.
    fn accede(&mut self, term: Term) {
        self.shared.begin_term(term);
        // In a term that it led before, its counting goes on: what was in doubt may be committed yet.
        let begins = self.led != Some(term);
        self.pass(Step::Lead { term, begins });
        if begins {
            self.post = Post::Accedes(term);
        } else {
            self.shared.clock.lead_on();
            self.post = Post::Leads;
            self.shared.front.lead();
        }
    }

    fn lead(&mut self, accession: Accession) {
        // Tenants are known by the first entries: one a tenant.
        self.tenants.clear();
        self.own = accession.first.into();
        self.next = accession.next;
        self.looked = Timestamp(0);
        self.post = Post::Leads;
        self.led = Some(accession.term);
        self.shared.front.lead();
        tracing::info!(term = accession.term.0, next = self.next.0, "this node leads the cell");
    }

    /// Nothing of a batch is in the log. Its places are free again, and the cell's own entries go first should this node lead on in its
    /// term; whoever else waits is told to ask again, at whoever leads now.
    fn take_back(&mut self, mut batch: Committed) {
        self.next = batch.first();
        for tenant in self.tenants.values_mut() {
            tenant.proposed = tenant.proposed.min(self.next.0 - 1);
        }
        for own in batch.entries.iter_mut().rev().filter(|carried| carried.submitted.is_none()) {
            self.own.push_front(std::mem::take(&mut own.bytes));
        }
        self.hold(self.shared.term(), None, Some(batch));
    }

    /// Another node leads, or nobody: nothing is proposed, and whoever waits is sent there.
    fn hold(&mut self, term: Term, leader: Option<NodeId>, refused: Option<Committed>) {
        self.shared.begin_term(term);
        self.shared.front.follow(leader);
        if self.post != Post::Follows {
            tracing::info!(term = term.0, leader = leader.map(|leader| leader.0), "this node no longer leads the cell");
            self.post = Post::Follows;
            self.unapplied.clear();
            self.shared.clock.follow();
            self.pass(Step::Follow);
        }
        // Only now, so that those who hear of it find an intake that names the leader.
        drop(refused);
        self.turn_away();
    }

    /// Whoever waits here waits in vain: the answer that nobody gives says whom to ask.
    fn turn_away(&mut self) {
        self.fair.drain().chain(self.preparer.drain()).for_each(drop);
    }

    fn pass(&mut self, step: Step) {
        // Blocks only while apply is as many batches behind as the ring holds; new contacts are refused long before.
        if self.onward.push_wait(step).is_err() {
            self.shared.front.close();
        }
    }

    /// Whether everything proposed is decided (or never will be) and left no work: apply publishes what fuel left to do before
    /// it says how far it is, so the deadlines are read after that.
    fn finished(&self, now: Timestamp) -> bool {
        let idle = |own: &Own| own.door.deadline.load(Ordering::Acquire) > now.0;
        self.shared.broken.get().is_some()
            || (self.shared.applied.load(Ordering::Acquire) + 1 >= self.next.0 && self.tenants.values().all(idle))
    }

    /// Moves what stands in the rings into the fair queues; true when the rings are closed and empty.
    fn drain(&mut self, parker: &Parker) -> bool {
        let mut ended = true;
        let mut drained = std::mem::take(&mut self.drained);
        for (ring, class) in self.rings.iter_mut().zip(CLASSES) {
            let room = self.limits.front.saturating_sub(self.fair.len(class));
            if room > 0 {
                ring.pop_batch(&mut drained, room);
            }
            if ended {
                let last = ring.try_pop();
                ended = matches!(last, Pop::Closed);
                // One above the room, for a moment: it was popped by the look for the end.
                drained.extend(last.value());
            }
        }
        drained.drain(..).for_each(|submission| self.admit(submission));
        self.drained = drained;
        self.preparer.poll(&mut parker.context(), |submission| enqueue(&mut self.fair, submission));
        if ended {
            self.preparer.drain().for_each(drop);
        }
        self.shared.publish_waiting(CLASSES.map(|class| self.fair.len(class) as u64));
        ended
    }

    /// Only what is prepared enters the fair queues. The caller of a dropped submission is told whom to ask.
    fn admit(&mut self, submission: Submission) {
        if self.post == Post::Leads
            && submission.term.is_none_or(|term| term == self.shared.term())
            && let Some(ready) = self.preparer.add(submission)
        {
            enqueue(&mut self.fair, ready);
        }
    }

    fn own(&mut self, tenant: TenantId) -> &mut Own {
        self.tenants.entry(tenant).or_insert_with(|| Own {
            door: self.shared.front.open_door(tenant),
            proposed: 0,
            exported: 0,
            since_hash: 0,
            ticked: Timestamp(0),
        })
    }

    /// Proposes ticks and hashes that are due.
    fn due(&mut self, now: Timestamp) {
        if now == self.looked && !self.shared.take_due_hint() {
            return;
        }
        self.looked = now;
        let emitted = self.shared.emitted.load(Ordering::Acquire);
        for (id, tenant) in &mut self.tenants {
            // What a tick said is handed on before the next: deciding is faster than telling, and others' answers stand in
            // the same queue.
            let in_flight = emitted < tenant.proposed;
            let due = tenant.door.deadline.load(Ordering::Acquire) <= now.0;
            // Any entry lets a tenant's time pass, so a tick is for the idle; but others may keep the cell busy for long.
            if due && in_flight {
                // Looked at again at once, not a millisecond later.
                self.looked = Timestamp(0);
            } else if due && (self.fair.is_empty() || now.since(tenant.ticked) >= TICK_AFTER) {
                self.own.push_back(encoded(*id, &Input::Tick));
                tenant.ticked = now;
            }
        }
    }

    /// Narrows the intake while apply is behind, and widens it again at half of the limits. While apply is only late, a flood's
    /// tenant alone is refused.
    fn admission(&mut self) {
        let applied = self.shared.applied.load(Ordering::Acquire);
        while self.unapplied.front().is_some_and(|(last, _)| *last <= applied) {
            self.unapplied.pop_front();
        }
        let age = self.unapplied.front().map_or(Duration::ZERO, |(_, durable)| durable.elapsed());
        let backlog = (self.next.0 - 1).saturating_sub(applied);
        if age <= self.limits.age_max / 2 && backlog <= self.limits.backlog_max / 2 {
            return self.shared.front.admit_new_contacts(true);
        }
        self.shared.front.set_flooder(self.flood.tenant().filter(|_| backlog <= self.limits.backlog_max / 2));
        if age > self.limits.age_max || backlog > self.limits.backlog_max {
            self.shared.front.admit_new_contacts(false);
        }
    }

    /// The least time between two batches. It grows while apply stands still, so that the places before it last for most of a minute and
    /// whoever waits for the commit alone is still answered within half a second.
    fn spacing(&self) -> Duration {
        let places = self.limits.ahead.saturating_sub(SPARE_FROM);
        let taken = self.unapplied.len().saturating_sub(SPARE_FROM).min(places) as u32;
        if taken == 0 { Duration::ZERO } else { SPACING_MAX * taken.pow(2) / (places as u32).pow(2) }
    }

    fn sleep(&mut self, parker: &Parker) {
        let mut cx = parker.context();
        for place in 0..self.rings.len() {
            if let std::task::Poll::Ready(Some(submission)) = self.rings[place].poll_pop(&mut cx) {
                return self.admit(submission);
            }
        }
        if self.log.poll_news(&mut cx) {
            return;
        }
        // Announced first, then the deadlines are read: apply publishes a deadline first and then looks at the announcement.
        self.shared.proposer_sleeps(true);
        if matches!(self.post, Post::Accedes(_)) && self.shared.has_accession() {
            return self.shared.proposer_sleeps(false);
        }
        let leads = self.post == Post::Leads;
        let deadlines = self.tenants.values().filter(|_| leads).map(|t| t.door.deadline.load(Ordering::SeqCst));
        let deadline = deadlines.min().unwrap_or(u64::MAX);
        let behind = !self.unapplied.is_empty() || leads && self.shared.emitted.load(Ordering::Acquire) + 1 < self.next.0;
        let nap = if deadline == u64::MAX { NAP_MAX } else { self.shared.clock.until(Timestamp(deadline)).min(NAP_MAX) };
        // While apply is behind its progress is looked at often: admission hangs on it, and ticks that wait for it.
        let nap = if behind { nap.clamp(Duration::from_micros(500), Duration::from_millis(5)) } else { nap };
        if nap.is_zero() {
            // It has come: apply is about to say so, or others went first when it was last looked at.
            self.looked = Timestamp(0);
            thread::yield_now();
        } else {
            parker.park(Some(nap));
        }
        self.shared.proposer_sleeps(false);
    }

    /// Takes the next batch: the cell's own entries first, then in fair order; stamps it.
    fn batch(&mut self, now: Timestamp) -> Committed {
        let mut taken = std::mem::take(&mut self.drained);
        let own = self.own.len().min(self.limits.entries);
        if own < self.limits.entries {
            self.fair.take(self.limits.entries - own, self.limits.bytes, &mut taken);
        }
        let first = self.next;
        let mut entries = Vec::with_capacity(own + taken.len());
        let mut seq = first.0;
        let mut hashes = Vec::new();
        // Before any door is looked at: apply writes those first.
        let applied = self.shared.applied.load(Ordering::Acquire);
        let mut place = |this: &mut Self, mut bytes: Vec<u8>, mut reply: Option<Reply>, submitted| {
            codec::stamp(&mut bytes, Seq(seq), now);
            let tenant_id = codec::tenant(&bytes).unwrap_or_default();
            this.flood.count(tenant_id);
            let hash_every = this.limits.hash_every;
            let tenant = this.own(tenant_id);
            tenant.proposed = seq;
            if codec::is_export(&bytes) {
                tenant.exported = seq;
            }
            // Behind an export nothing is decided: whoever was answered at the commit would never give it to the next cell.
            if let Some(reply) = reply.as_mut().filter(|reply| reply.is_due_at_commit())
                && (tenant.exported > applied || tenant.door.here_after().is_none())
            {
                reply.defer();
            }
            tenant.since_hash += 1;
            if tenant.since_hash >= hash_every {
                tenant.since_hash = 0;
                hashes.push(tenant_id);
            }
            seq += 1;
            Carried { bytes, reply, submitted, position: 0 }
        };
        for _ in 0..own {
            if let Some(bytes) = self.own.pop_front() {
                let carried = place(self, bytes, None, None);
                entries.push(carried);
            }
        }
        for submission in taken.drain(..) {
            let Submission { bytes, reply, submitted, credit, .. } = submission;
            let carried = place(self, bytes, reply, Some(submitted));
            entries.push(carried);
            drop(credit);
        }
        self.drained = taken;
        self.own.extend(hashes.into_iter().map(|tenant| encoded(tenant, &Input::Hash)));
        self.next = Seq(first.0 + entries.len() as u64);
        Committed::new(first, now, entries)
    }

    /// A batch is durable: publish, measure, pass on.
    fn committed(&mut self, mut batch: Committed, is_first: bool) {
        let last = batch.last();
        self.committed = last;
        // Others' entries; a leader is always ahead of what is committed.
        self.next = self.next.max(Seq(last.0 + 1));
        if !planted(Plant::AnswerBeforeWatermark) {
            self.shared.watermark.advance(last.0);
        }
        for carried in &mut batch.entries {
            // Providers wait for the commit alone: neither a slow nor a stopped deciding thread delays them.
            if let Some(reply) = carried.reply.take_if(|reply| reply.is_due_at_commit()) {
                reply.answer(Ok(Outcome::Done { contact: ContactId::NONE, n: 0 }));
            }
        }
        let stages = &self.shared.stages;
        let submitted = || batch.entries.iter().filter_map(|carried| carried.submitted);
        stages.batch(batch.len());
        stages.record(Stage::Ring, submitted().map(|at| between(at, batch.proposed)));
        stages.record_all(Stage::Commit, between(batch.proposed, batch.durable), submitted().count() as u64);
        stages.record(Stage::SubmitToCommitted, submitted().map(|at| between(at, batch.durable)));
        if self.post == Post::Leads {
            self.unapplied.push_back((last.0, batch.durable));
            self.admission();
        }
        let undecided = if is_first && self.post == Post::Follows { self.idle_apply.offer(batch) } else { Some(batch) };
        if let Some(batch) = undecided {
            self.pass(Step::Batch(batch));
        }
        if planted(Plant::AnswerBeforeWatermark) {
            thread::yield_now();
            self.shared.watermark.advance(last.0);
        }
    }

    /// Nothing more is acknowledged: everybody who waits is told, and the cell says why.
    fn failed(mut self, error: &LogError, batch: Option<Committed>) {
        self.shared.fail(error);
        let told = |reply: Option<Reply>| {
            if let Some(reply) = reply {
                reply.answer(Err(PortError::LogFailed));
            }
        };
        for carried in batch.into_iter().flat_map(|batch| batch.entries) {
            told(carried.reply);
        }
        for submission in self.fair.drain().chain(self.preparer.drain()) {
            told(submission.reply);
        }
        // The rings are closed; a push that was accepted before may still be on its way in.
        loop {
            let mut open = false;
            for ring in &mut self.rings {
                if let Some(submission) = ring.pop() {
                    open = true;
                    told(submission.reply);
                }
            }
            if !open {
                break;
            }
        }
        // The deciding thread lives as long as this ring: queries and transcripts are still served.
        self.shared.await_release();
    }
}

fn enqueue(fair: &mut Fair<Submission>, submission: Submission) {
    let bytes = &submission.bytes;
    let (class, tenant, length) = (codec::precedence(bytes), codec::tenant(bytes).unwrap_or_default(), bytes.len());
    fair.push(class, tenant, submission, length);
}

fn encoded(tenant: TenantId, input: &Input<'_>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(codec::HEAD_BYTES + 48);
    codec::encode(&mut bytes, tenant, input);
    bytes
}
