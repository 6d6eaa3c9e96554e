//! The deciding thread: committed batches in, decided batches out, queries between two of them.
//!
//! It owns the machines, and lends them only while it sleeps ([`IdleApply`]).
//! It prefetches over the batch (sixteen entries ahead the indices, eight ahead the records),
//! handles entry by entry, and gives the outputs to the egress: on its own thread while the node is idle (a hand-over costs
//! more than the work), through a ring to the egress thread once batches follow each other. Of a snapshot it says only up to
//! which entry it is wanted; the keeper makes it from the log. It serialises the machines itself once, at the end of a drain.
//! It refuses to know disks, sockets and clocks: times here are measured, never decided by.

use super::admission::Door;
use super::batch::{Carried, Committed};
use super::config::{CellConfig, TenantSeed};
use super::egress::{Decided, Egress, Run, Wanted};
use super::idle_apply::IdleApply;
use super::ingress::Front;
use super::leader_term::{self, Accession, Change, Step};
use super::machines::{Machines, ReplayError, Replayed};
use super::park::Parker;
use super::shared::{Query, Shared};
use super::snapshots::{self, Unanswered};
use super::snapshotter::Vault;
use super::stages::{Stage, between};
use crate::primitive::Instant;
use crate::primitive::atomic::{AtomicU64, Ordering};
use crate::primitive::{Arc, Mutex, PoisonError};
use crate::transcript::former::returns_from_another_shard;
use crate::transcript::thread::ELSEWHERE;
use std::collections::BTreeMap;
use std::task::Poll;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_matcher::primitive::prefetch_whole;
use tidegate_matcher::ring::{Pop, mpsc, spsc};
use tidegate_model::output::Output;
use tidegate_model::{Seq, TenantId, Term, Timestamp, codec};

/// Prefetch distances, in entries.
const FAR: usize = 16;
const NEAR: usize = 8;
/// Batches up to this many entries are emitted by the apply thread itself when nothing else is under way.
const INLINE: usize = 128;
/// And up to this many outputs: a tick that ends two thousand contacts says thousands of things.
const INLINE_OUTPUTS: usize = 512;
/// Queries between two batches.
const QUERIES: usize = 64;

/// See the module head.
pub(crate) struct Apply {
    shared: Arc<Shared>,
    machines: Machines,
    steps: spsc::Consumer<Step>,
    queries: mpsc::Consumer<Query>,
    egress: Handover,
    doors: BTreeMap<TenantId, Arc<Door>>,
    /// Entries whose answer did not come in their own `handle` (fuel): kept until it does.
    unanswered: BTreeMap<u64, (TenantId, Carried)>,
    snapshots: Due,
    last: Last,
    until: Seq,
    /// Tenants that a new leader creates when the log does not know them.
    seeds: Vec<TenantSeed>,
    restore: Option<super::restore::Restore>,
    /// Where a state comes from when the log has been let go.
    vault: Arc<dyn Vault>,
    /// The state could not be loaded, or differs from the others': nothing is decided on it.
    void: bool,
}

/// The newest entry that was applied.
#[derive(Clone, Copy)]
pub(crate) struct Last {
    pub seq: Seq,
    pub at: Timestamp,
    /// From where the log can be read again to see what comes behind it.
    pub resume: u64,
}

/// When the next snapshot is due.
struct Due {
    entries: u64,
    bytes: u64,
    since_entries: u64,
    since_bytes: u64,
    /// No snapshots at all: an embedder without a disk.
    on: bool,
}

/// The way to the egress: either its owner is idle and we take its place, or the ring.
pub(crate) struct Handover {
    pub state: Arc<Mutex<Egress>>,
    pub ring: spsc::Producer<Decided>,
    pub handed: u64,
    /// Batches that the egress thread is done with.
    pub done: Arc<AtomicU64>,
}

impl Handover {
    fn give(&mut self, decided: Decided, inline: bool) {
        // While the egress thread has nothing in hand it does not touch the state, so the lock is free; the order is kept
        // because everything handed over before is done.
        if inline && self.handed == self.done.load(Ordering::Acquire) {
            self.state.lock().unwrap_or_else(PoisonError::into_inner).emit(decided);
            return;
        }
        self.handed += 1;
        // The egress thread outlives the ring; if it broke down, the answers in the batch say so by being dropped.
        let _broken = self.ring.push_wait(decided);
    }
}

impl Handover {
    /// Waits until everything handed over is told. Rare: only before a state is replaced.
    fn settle(&self) {
        while self.handed != self.done.load(Ordering::Acquire) {
            crate::primitive::thread::yield_now();
        }
    }

    fn forget_digests(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).forget_digests();
    }
}

/// The rings' ends that apply holds.
pub(crate) struct Ends {
    pub steps: spsc::Consumer<Step>,
    pub queries: mpsc::Consumer<Query>,
    pub egress: Handover,
}

/// The state that apply begins with.
pub(crate) struct Begin {
    pub machines: Machines,
    pub unanswered: Vec<Unanswered>,
    pub last: Last,
    pub on_disk: bool,
    /// The last of this start's first entries.
    pub until: Seq,
    pub vault: Arc<dyn Vault>,
}

impl Apply {
    pub fn new(shared: Arc<Shared>, ends: Ends, state: Begin, config: &CellConfig) -> Self {
        let Ends { steps, queries, egress } = ends;
        let Begin { machines, unanswered, last, on_disk, until, vault } = state;
        let mut doors = BTreeMap::new();
        for (_, tenant) in machines.iter() {
            door_of(&mut doors, &shared.front, tenant);
        }
        let unanswered = owed(unanswered, &machines, &|position| vault.entry(position));
        let snapshots =
            Due { entries: config.snapshot_entries, bytes: config.snapshot_bytes, since_entries: 0, since_bytes: 0, on: on_disk };
        let seeds = config.tenants.clone();
        let restore = config.restore.clone();
        Self {
            shared,
            machines,
            steps,
            queries,
            egress,
            doors,
            unanswered,
            snapshots,
            last,
            until,
            seeds,
            restore,
            vault,
            void: false,
        }
    }

    /// The thread; ends when the proposer has closed the ring and everything in it is decided.
    pub fn run(mut self: Box<Self>, idle: &IdleApply) {
        let parker = Parker::here();
        for (id, tenant) in self.machines.iter() {
            publish(&self.doors[&id], tenant.next_deadline());
        }
        self.shared.wake_proposer();
        loop {
            for _ in 0..QUERIES {
                match self.queries.try_pop() {
                    Pop::Value(query) => query.0(&self.machines),
                    Pop::Empty | Pop::Closed => break,
                }
            }
            if self.snapshots.on && self.shared.snapshot_wanted.load(Ordering::Acquire) {
                self.want_snapshot();
            }
            match self.steps.try_pop() {
                Pop::Value(step) => self.step(step),
                Pop::Closed => break,
                Pop::Empty => {
                    let mut cx = parker.context();
                    if let Poll::Ready(query) = self.queries.poll_pop(&mut cx) {
                        if let Some(query) = query {
                            query.0(&self.machines);
                        }
                        continue;
                    }
                    match self.steps.poll_pop(&mut cx) {
                        Poll::Ready(Some(step)) => self.step(step),
                        Poll::Ready(None) => break,
                        Poll::Pending => match idle.lend(self, || parker.park(None)) {
                            Some(apply) => self = apply,
                            None => return,
                        },
                    }
                }
            }
        }
        self.queries.close();
        // One that the keeper has under way gives way to this: nobody waits any more.
        if self.snapshots.on && !self.void && self.last.seq.0 > self.shared.snapshot.load(Ordering::Acquire) {
            self.final_snapshot();
        }
        self.egress.ring.close();
    }

    /// Whether a batch is the next step, and small enough that a hand-over would cost more than the work.
    pub fn takes_directly(&self, batch: &Committed) -> bool {
        batch.len() <= INLINE && self.steps.is_empty()
    }

    pub fn step(&mut self, step: Step) {
        match step {
            Step::Batch(_) if self.void => {}
            Step::Batch(batch) if !batch.is_empty() && batch.first().0 != self.last.seq.0 + 1 => {
                self.void = true;
                self.shared.void(format!("entry {} arrived after entry {}", batch.first().0, self.last.seq.0));
            }
            Step::Batch(batch) => self.batch(batch),
            Step::Lead { term, begins } => self.lead(term, begins),
            Step::Follow => self.change(Change::Follow),
            Step::Load => self.load(),
            Step::Void(why) => {
                self.void = true;
                self.shared.void(why);
            }
        }
    }

    /// Everything of earlier terms is decided: what is open goes out again, and the term's first entries are made.
    fn lead(&mut self, term: Term, begins: bool) {
        if self.void {
            // What it would propose and let out comes from a state that is not the others'.
            return;
        }
        let restore = self.restore.as_ref().filter(|restore| self.last.seq <= restore.end);
        let accession = begins.then(|| {
            let gap = self.shared.clock.lead(self.last.at);
            let first = leader_term::first_entries(&self.seeds, restore, &self.machines, term, gap, self.shared.node.is_none());
            Accession { term, next: Seq(self.last.seq.0 + 1), first }
        });
        let mut effects = leader_term::open_effects(&self.machines);
        effects.retain(|(tenant, _)| !restore.is_some_and(|restore| restore.has_departed(*tenant)));
        self.change(Change::Lead { term, effects, accession });
    }

    fn change(&mut self, change: Change) {
        let mut decided = Decided::new(Seq(self.last.seq.0 + 1), Instant::now(), 0);
        decided.change = Some(change);
        self.egress.give(decided, true);
    }

    /// Takes the state from the newest snapshot that holds: the log begins behind it.
    fn load(&mut self) {
        // What was decided before is told first: the index and what is kept beside the log are written anew in a moment.
        self.egress.settle();
        match self.vault.load(&self.shared) {
            Ok(found) => {
                self.void = false;
                self.machines = found.machines;
                if let Some(sealer) = &self.shared.sealer {
                    sealer.begin(&self.machines.claims(), &|_, _| true);
                }
                self.unanswered = owed(found.unanswered, &self.machines, &|position| self.vault.entry(position));
                self.last = found.last.unwrap_or(Last { seq: Seq(0), at: Timestamp(0), resume: 0 });
                self.egress.forget_digests();
                for (_, tenant) in self.machines.iter() {
                    publish(door_of(&mut self.doors, &self.shared.front, tenant), tenant.next_deadline());
                }
                self.shared.loaded(self.last.seq);
            }
            Err(why) => {
                self.void = true;
                self.shared.void(why);
            }
        }
    }

    fn batch(&mut self, batch: Committed) {
        let (first, at, durable, resume) = (batch.first, batch.at, batch.durable, batch.resume());
        let mut entries = batch.entries;
        let mut decided = Decided::new(first, durable, entries.len());
        decided.at = at;
        let mut spans: Vec<Duration> = Vec::with_capacity(entries.len());
        // Nobody is ahead of the first ones, and below saturation they are the whole batch.
        for (count, far) in [(FAR, true), (NEAR, false)] {
            entries.iter().take(count).for_each(|entry| self.machines.prefetch(&entry.bytes, far));
        }
        let began = Instant::now();
        let mut before = began;
        let mut too_new = None;
        for i in 0..entries.len() {
            if let Some(ahead) = entries.get(i + FAR + NEAR) {
                // The keys that the next stage reads.
                prefetch_whole(&ahead.bytes[..ahead.bytes.len().min(codec::HEAD_BYTES)]);
            }
            if let Some(ahead) = entries.get(i + FAR) {
                self.machines.prefetch(&ahead.bytes, true);
            }
            if let Some(ahead) = entries.get(i + NEAR) {
                self.machines.prefetch(&ahead.bytes, false);
            }
            let from = decided.outputs.len();
            let replayed = match self.machines.replay(&entries[i].bytes, &mut decided.outputs) {
                Ok(replayed) => replayed,
                Err(error @ ReplayError::TooNew { .. }) => {
                    // A newer release leads: this one keeps the log and votes, and decides nothing any more.
                    too_new = Some(error.to_string());
                    entries.truncate(i);
                    break;
                }
                Err(error) => {
                    // What stands in the log was encoded and checked by the front: this is a fault of ours, and to go on
                    // would let this node's state differ from a replay's.
                    panic!("a committed entry cannot be applied: {error}");
                }
            };
            self.answers(&mut decided, from, &replayed, &mut entries[i]);
            if returns_from_another_shard(&decided.outputs[from..], || self.machines.get(replayed.tenant)) {
                decided.returned.push(replayed.tenant);
            }
            decided.run(replayed.tenant, from);
            decided.ends.push(decided.outputs.len());
            self.snapshots.since_bytes += entries[i].bytes.len() as u64;
            let after = Instant::now();
            spans.push(between(before, after));
            before = after;
        }
        self.snapshots.since_entries += entries.len() as u64;
        if !entries.is_empty() {
            self.last = Last { seq: Seq(first.0 + entries.len() as u64 - 1), at, resume };
        }
        if self.last.seq >= self.until {
            // The node serves: memory of a tenant that is created now comes as it is used.
            self.machines.prefault(0);
        }
        decided.decided_at = before;
        decided.entries = entries;
        let stages = &self.shared.stages;
        stages.record_all(Stage::ApplyWait, between(durable, began), spans.len() as u64);
        stages.record(Stage::Apply, spans.iter().copied());
        self.publish(&decided);
        let few = decided.entries.len() <= INLINE && decided.outputs.len() <= INLINE_OUTPUTS;
        let inline = few && self.steps.is_empty();
        self.egress.give(decided, inline);
        if let Some(why) = too_new {
            self.void = true;
            self.shared.void(why);
            return;
        }
        if self.snapshots.on && self.snapshots.due() && !self.shared.snapshot_under_way.load(Ordering::Acquire) {
            self.want_snapshot();
        }
    }

    /// Pairs the replies among the outputs from `from` on with those who wait.
    fn answers(&mut self, decided: &mut Decided, from: usize, replayed: &Replayed, entry: &mut Carried) {
        let Replayed { seq, tenant, .. } = *replayed;
        let mut answered = !replayed.owed;
        for output in &decided.outputs[from..] {
            let Output::Reply { seq: of, outcome } = output else { continue };
            if *of == seq {
                answered = true;
                if let Some(reply) = entry.reply.take() {
                    decided.replies.push((reply, *outcome));
                }
            } else if let Some((_, mut late)) = self.unanswered.remove(&of.0) {
                if let Some(reply) = late.reply.take() {
                    decided.replies.push((reply, *outcome));
                }
                decided.late.push((*of, late));
            }
        }
        if !answered {
            // When its turn comes, the sink and the follower read from the entry what the outputs do not repeat.
            let kept = Carried { bytes: entry.bytes.clone(), reply: entry.reply.take(), submitted: None, position: entry.position };
            self.unanswered.insert(seq.0, (tenant, kept));
        }
    }

    /// Tells the proposer how far we are and when each tenant of the batch wants a tick.
    fn publish(&mut self, decided: &Decided) {
        let mut wake = false;
        let mut done = None;
        for run in decided.runs.iter().rev() {
            if done == Some(run.tenant) {
                continue;
            }
            done = Some(run.tenant);
            let Some(tenant) = self.machines.get(run.tenant) else { continue };
            let door = door_of(&mut self.doors, &self.shared.front, tenant);
            let before = door.deadline.load(Ordering::Relaxed);
            let deadline = publish(door, tenant.next_deadline());
            wake |= deadline < before || deadline <= self.last.at.0;
        }
        self.shared.applied.store(self.last.seq.0, Ordering::SeqCst);
        if wake {
            self.shared.wake_proposer();
        }
    }

    /// Says that a snapshot up to here is wanted. O(1): the keeper makes it.
    fn want_snapshot(&mut self) {
        if self.shared.snapshot_under_way.swap(true, Ordering::AcqRel) {
            return;
        }
        self.shared.snapshot_wanted.store(false, Ordering::Release);
        self.snapshots.since_entries = 0;
        self.snapshots.since_bytes = 0;
        self.give_snapshot(Wanted::RollTo(self.last));
    }

    /// Serialises all machines; the egress adds the transcript index, the keeper writes.
    fn final_snapshot(&mut self) {
        let waiting = self.unanswered.iter().map(|(seq, (tenant, carried))| Unanswered {
            seq: Seq(*seq),
            tenant: *tenant,
            position: carried.position,
        });
        let began = Instant::now();
        let mut bytes = Vec::new();
        snapshots::state(&mut bytes, self.shared.node, &self.machines, self.last, self.shared.term(), waiting);
        self.shared.stages.record_all(Stage::SnapshotPause, began.elapsed(), 1);
        self.give_snapshot(Wanted::Keep(self.last, bytes));
    }

    fn give_snapshot(&mut self, wanted: Wanted) {
        let mut decided = Decided::new(Seq(self.last.seq.0 + 1), Instant::now(), 0);
        decided.snapshot = Some(wanted);
        self.egress.give(decided, false);
    }
}

/// Answers still owed, without those who waited for them.
fn owed(
    unanswered: Vec<Unanswered>,
    machines: &Machines,
    entry_at: &dyn Fn(u64) -> Option<Vec<u8>>,
) -> BTreeMap<u64, (TenantId, Carried)> {
    let mut waiting = machines.waiting_inputs();
    let carried = |Unanswered { seq, tenant, position }| {
        let logged = || (position != ELSEWHERE).then(|| entry_at(position)).flatten();
        let bytes = waiting.remove(&seq).or_else(logged).unwrap_or_default();
        (seq.0, (tenant, Carried { bytes, reply: None, submitted: None, position }))
    };
    unanswered.into_iter().map(carried).collect()
}

/// A machine's door, which says from now on whether it is decided here.
fn door_of<'d>(doors: &'d mut BTreeMap<TenantId, Arc<Door>>, front: &Front, machine: &Tenant) -> &'d Door {
    let door = doors.entry(machine.id()).or_insert_with(|| front.prepare_door(machine.id()));
    front.locate(door, machine);
    door
}

/// Publishes a tenant's deadline and gives it back.
fn publish(door: &Door, deadline: Option<Timestamp>) -> u64 {
    let deadline = deadline.map_or(u64::MAX, |at| at.0);
    door.deadline.store(deadline, Ordering::SeqCst);
    deadline
}

impl Due {
    fn due(&self) -> bool {
        self.since_entries >= self.entries || self.since_bytes >= self.bytes
    }
}

impl Decided {
    /// The outputs from `from` on are `tenant`'s.
    fn run(&mut self, tenant: TenantId, from: usize) {
        let count = self.outputs.len() - from;
        match self.runs.last_mut() {
            Some(run) if run.tenant == tenant => run.outputs += count,
            _ => self.runs.push(Run { tenant, outputs: count }),
        }
    }
}

#[cfg(all(test, not(any(loom, shuttle))))]
mod tests {
    use super::*;
    use tidegate_model::codec;
    use tidegate_model::input::{Admin, Input};
    use tidegate_model::limits::Limits;

    #[test]
    fn an_input_that_waits_in_another_nodes_snapshot_keeps_its_bytes() {
        let (mut machines, tenant, mut last) = (Machines::new(), TenantId(1), Vec::new());
        // The digest takes more fuel than there is, so the input after it waits.
        let limits = Input::Admin(Admin::Limits(Limits { fuel: 1, ..Limits::SMALL }));
        for (seq, input) in (1..).zip([limits, Input::Hash, Input::Admin(Admin::Version(2))]) {
            last.clear();
            codec::encode(&mut last, tenant, &input);
            codec::stamp(&mut last, Seq(seq), Timestamp(1));
            machines.replay(&last, &mut Vec::new()).expect("an entry");
        }
        let owed = owed(vec![Unanswered { seq: Seq(3), tenant, position: ELSEWHERE }], &machines, &|_| None);
        assert_eq!(owed[&3].1.bytes, last);
    }
}
