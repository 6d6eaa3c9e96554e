//! A log that several cells share, as plain data: what is committed, who leads, and what each of them has heard of it.
//!
//! It stands for the replicated log and not for the cell: the cells above it are the real ones. The test says who leads, which
//! proposals of a deposed leader survive, who is deaf (stopped, or cut off) and believes what he last heard, and how much of the
//! log is let go. Whoever falls behind that is given the newest snapshot of another replica, as a real log would. Every entry is
//! checked on its way in: numbers without a gap, stamps that never go back.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Waker};
use tidegate_core::SEM_VERSION;
use tidegate_journal::{FaultyDisk, SnapshotStore};
use tidegate_model::input::{Admin, Input};
use tidegate_model::{NodeId, Seq, Term, Timestamp, codec};
use tidegate_router::cell::{CellLog, Committed, Lease, LogError, LogFiles, LogStatus, Old, Past, PastError, Read, Role, Turn};

/// The kind of a customer's message, as entries say it.
const MESSAGE: u8 = 3;
/// Batches that a leader may have out.
const ROOM: usize = 4;

#[derive(Clone)]
pub enum Record {
    Term { term: u64, leader: usize },
    Batch { term: u64, leader: usize, number: u64, entries: Arc<Vec<Vec<u8>>> },
}

#[derive(Clone)]
pub struct Truth {
    inner: Arc<Mutex<Inner>>,
}

struct Inner {
    records: Vec<Record>,
    /// Records before this one are not kept.
    floor: usize,
    term: u64,
    leader: Option<usize>,
    /// What the leader proposed and is not committed.
    limbo: VecDeque<(u64, Arc<Vec<Vec<u8>>>)>,
    /// Whether proposals wait for [`Truth::commit`].
    slow: bool,
    nodes: Vec<Node>,
    last: (Seq, Timestamp),
    /// Who has asked for another state.
    renewed: Vec<usize>,
}

struct Node {
    disk: FaultyDisk,
    deaf: bool,
    /// The next message is not what the others are given.
    lied: bool,
    /// The next message is word of a newer release.
    outgrown: bool,
    /// Its next proposal is refused, although it leads and leads on.
    refused: bool,
    /// Snapshots that it is given cannot be read.
    spoilt: bool,
    waker: Option<Waker>,
}

impl Truth {
    pub fn new(disks: &[FaultyDisk]) -> Self {
        let node = |disk: &FaultyDisk| Node {
            disk: disk.clone(),
            deaf: false,
            lied: false,
            outgrown: false,
            refused: false,
            spoilt: false,
            waker: None,
        };
        let nodes = disks.iter().map(node).collect();
        let inner = Inner {
            records: Vec::new(),
            floor: 0,
            term: 0,
            leader: None,
            limbo: VecDeque::new(),
            slow: false,
            nodes,
            last: (Seq(0), Timestamp(0)),
            renewed: Vec::new(),
        };
        Self { inner: Arc::new(Mutex::new(inner)) }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap()
    }

    pub fn node(i: usize) -> NodeId {
        NodeId(i as u64 + 1)
    }

    /// Another leader. Of what the old one proposed and was not committed, the first `survive` batches are.
    pub fn elect(&self, leader: usize, survive: usize) -> u64 {
        let mut inner = self.lock();
        for _ in 0..survive.min(inner.limbo.len()) {
            inner.commit_one();
        }
        inner.limbo.clear();
        inner.term += 1;
        inner.leader = Some(leader);
        let term = inner.term;
        inner.records.push(Record::Term { term, leader });
        inner.wake();
        term
    }

    /// From now on proposals wait for [`Self::commit`], or no longer.
    pub fn slow(&self, slow: bool) {
        self.lock().slow = slow;
    }

    /// How many batches wait to be committed.
    pub fn waiting(&self) -> usize {
        self.lock().limbo.len()
    }

    /// A node hears nothing any more and believes what it last heard, or hears everything again.
    pub fn deafen(&self, node: usize, deaf: bool) {
        let mut inner = self.lock();
        inner.nodes[node].deaf = deaf;
        inner.wake();
    }

    pub fn leader(&self) -> usize {
        self.lock().leader.expect("somebody leads")
    }

    /// The newest entry.
    pub fn last(&self) -> Seq {
        self.lock().last.0
    }

    /// The nodes that have asked for another state, in the order of their asking.
    pub fn renewed(&self) -> Vec<usize> {
        self.lock().renewed.clone()
    }

    /// Lets go of everything before the older of the newest snapshots of all nodes but one.
    pub fn purge_but(&self, late: usize) {
        let mut inner = self.lock();
        let others = inner.nodes.iter().enumerate().filter(|(i, _)| *i != late);
        let newest = others.map(|(_, node)| newest(&node.disk).expect("a snapshot").1 as usize);
        inner.floor = newest.min().expect("others");
    }

    /// One node is given the next customer's message with a flipped bit, as if its memory had failed.
    pub fn lie_to(&self, node: usize) {
        self.lock().nodes[node].lied = true;
    }

    /// One node is given word of a newer release in place of the next customer's message: as if the others ran it.
    pub fn outgrow(&self, node: usize) {
        self.lock().nodes[node].outgrown = true;
    }

    /// The next proposal of a leader is refused; it leads on in its term.
    pub fn refuse(&self, node: usize) {
        self.lock().nodes[node].refused = true;
    }

    /// Whatever snapshot a node is given is none that it can read.
    pub fn spoil(&self, node: usize) {
        self.lock().nodes[node].spoilt = true;
    }

    /// A node begins with an empty disk.
    pub fn replace(&self, node: usize, disk: &FaultyDisk) {
        self.lock().nodes[node].disk = disk.clone();
    }

    /// Everything committed, kept or not.
    pub fn records(&self) -> Vec<Record> {
        self.lock().records.clone()
    }

    /// All entries.
    pub fn entries(&self) -> Vec<Vec<u8>> {
        let batches = self.records().into_iter().filter_map(|record| match record {
            Record::Batch { entries, .. } => Some(entries.to_vec()),
            Record::Term { .. } => None,
        });
        batches.flatten().collect()
    }

    /// What a node's cell opens.
    pub fn seat(&self, me: usize, after: u64) -> Box<dyn CellLog> {
        Box::new(Seat { truth: self.clone(), me, next: after as usize, led: None, again: false, number: 0, out: VecDeque::new() })
    }

    pub fn files(&self, me: usize) -> Arc<dyn LogFiles> {
        Arc::new(Files { truth: self.clone(), me })
    }
}

impl Inner {
    fn commit_one(&mut self) {
        let Some((number, entries)) = self.limbo.pop_front() else { return };
        for entry in entries.iter() {
            let (seq, at) = codec::stamped(entry).expect("an entry");
            assert_eq!(seq.0, self.last.0.0 + 1, "numbers have no gap, whoever leads");
            assert!(at >= self.last.1, "log time never goes back");
            self.last = (seq, at);
        }
        let leader = self.leader.expect("somebody proposed it");
        self.records.push(Record::Batch { term: self.term, leader, number, entries });
    }

    fn wake(&mut self) {
        self.nodes.iter_mut().filter_map(|node| node.waker.take()).for_each(Waker::wake);
    }
}

/// The newest sound snapshot of a disk: its id, where the log goes on, its bytes.
fn newest(disk: &FaultyDisk) -> Option<(tidegate_journal::SnapshotId, u64, Vec<u8>)> {
    let store = SnapshotStore::new(disk.clone());
    let id = store.list().ok()?.into_iter().max_by_key(|id| id.sequence)?;
    let (info, bytes) = store.load(&id).ok()?;
    Some((id, info.position.to_bits(), bytes))
}

/// One node's end of the log.
struct Seat {
    truth: Truth,
    me: usize,
    /// The next record to be given.
    next: usize,
    /// The term in which it leads, as it was told.
    led: Option<u64>,
    /// It is told once more that it leads.
    again: bool,
    number: u64,
    out: VecDeque<(u64, Committed)>,
}

impl Seat {
    /// The next record, unless the node is deaf.
    fn look(&self, inner: &Inner) -> Option<Record> {
        if inner.nodes[self.me].deaf || self.next < inner.floor { None } else { inner.records.get(self.next).cloned() }
    }
}

impl CellLog for Seat {
    fn propose(&mut self, batch: Committed) -> Result<(), (LogError, Committed)> {
        let truth = self.truth.clone();
        let mut inner = truth.lock();
        let leads = inner.leader == Some(self.me) && self.led == Some(inner.term);
        if !leads && !inner.nodes[self.me].deaf {
            return Err((LogError::NotLeader, batch));
        }
        if std::mem::take(&mut inner.nodes[self.me].refused) {
            self.again = true;
            return Err((LogError::NotLeader, batch));
        }
        self.number += 1;
        if leads {
            inner.limbo.push_back((self.number, Arc::new(batch.entries().map(<[u8]>::to_vec).collect())));
        }
        self.out.push_back((self.number, batch));
        if !inner.slow {
            while !inner.limbo.is_empty() {
                inner.commit_one();
            }
            inner.wake();
        }
        Ok(())
    }

    fn committed(&mut self) -> Option<Committed> {
        let truth = self.truth.clone();
        let mut inner = truth.lock();
        let Some(Record::Batch { term, leader, number, entries }) = self.look(&inner) else { return None };
        self.next += 1;
        let place = |i: usize| (self.next as u64) << 16 | (i as u64 + 1);
        let own = leader == self.me && self.led == Some(term) && self.out.front().is_some_and(|(n, _)| *n == number);
        let mut batch = match self.out.pop_front().filter(|_| own) {
            Some((_, mut batch)) => {
                (0..batch.len()).for_each(|i| batch.put_at(i, place(i)));
                batch
            }
            None => {
                let mut entries = entries.to_vec();
                let lied = &mut inner.nodes[self.me].lied;
                if let Some(message) = entries.iter_mut().find(|entry| *lied && entry[1] == MESSAGE) {
                    // Another conversation.
                    message[24] ^= 1;
                    *lied = false;
                }
                let outgrown = &mut inner.nodes[self.me].outgrown;
                if let Some(message) = entries.iter_mut().find(|entry| *outgrown && entry[1] == MESSAGE) {
                    let (tenant, (seq, at)) =
                        (codec::tenant(message).expect("a tenant"), codec::stamped(message).expect("an entry"));
                    message.clear();
                    codec::encode(message, tenant, &Input::Admin(Admin::Version(SEM_VERSION + 1)));
                    codec::stamp(message, seq, at);
                    *outgrown = false;
                }
                Committed::received(entries.into_iter().enumerate().map(|(i, e)| (e, place(i)))).expect("one batch")
            }
        };
        batch.resume_at(self.next as u64);
        batch.durable_now();
        Some(batch)
    }

    fn turn(&mut self) -> Option<Turn> {
        let truth = self.truth.clone();
        let inner = truth.lock();
        if inner.nodes[self.me].deaf {
            return None;
        }
        if self.next < inner.floor {
            // As a real log does it: the newest snapshot of somebody who has one.
            let (id, resume, bytes) =
                inner.nodes.iter().filter_map(|node| newest(&node.disk)).max_by_key(|s| s.1).expect("a snapshot");
            let own = SnapshotStore::new(inner.nodes[self.me].disk.clone());
            if newest(&inner.nodes[self.me].disk).is_none_or(|own| own.1 < resume) {
                let mut writer = own.begin(id, tidegate_journal::Position::from_bits(resume)).expect("room");
                let spoilt = inner.nodes[self.me].spoilt;
                writer.write(if spoilt { b"a later release's state" } else { &bytes }).expect("room");
                writer.finish().expect("room");
            }
            self.next = resume as usize;
            return Some(Turn::Jumps);
        }
        if self.led.is_some_and(|led| led != inner.term) {
            // He hears that he was deposed before he hears what came of his last words.
            self.led = None;
            self.out.clear();
            return Some(Turn::Holds { term: Term(inner.term), leader: inner.leader.map(Truth::node) });
        }
        if std::mem::take(&mut self.again)
            && let Some(term) = self.led
        {
            return Some(Turn::Leads { term: Term(term) });
        }
        let Some(Record::Term { term, leader }) = self.look(&inner) else { return None };
        self.next += 1;
        if leader == self.me && term == inner.term {
            (self.led, self.number) = (Some(term), 0);
            return Some(Turn::Leads { term: Term(term) });
        }
        Some(Turn::Holds { term: Term(term), leader: Some(Truth::node(leader)) })
    }

    fn has_room(&self) -> bool {
        self.out.len() < ROOM
    }

    fn poll_news(&mut self, cx: &mut Context<'_>) -> bool {
        let truth = self.truth.clone();
        let mut inner = truth.lock();
        let deposed = self.led.is_some_and(|led| led != inner.term);
        let news =
            !inner.nodes[self.me].deaf && (self.again || deposed || self.next < inner.floor || self.next < inner.records.len());
        if !news {
            inner.nodes[self.me].waker = Some(cx.waker().clone());
        }
        news
    }

    fn renew(&mut self, _: &str) {
        // Everything anew: from the newest snapshot of another, or from the beginning.
        self.next = 0;
        let mut inner = self.truth.inner.lock().unwrap();
        inner.renewed.push(self.me);
        if inner.floor == 0 {
            inner.floor = 1;
        }
    }

    fn lease(&self) -> Option<Arc<dyn Lease>> {
        struct Holds(Truth, usize);
        impl Lease for Holds {
            fn holds(&self) -> bool {
                self.0.lock().leader == Some(self.1)
            }
        }
        Some(Arc::new(Holds(self.truth.clone(), self.me)))
    }

    fn status(&self) -> LogStatus {
        let inner = self.truth.lock();
        let role = if self.led == Some(inner.term) { Role::Leader } else { Role::Follower };
        LogStatus { role, term: Term(inner.term), committed: inner.last.0, disks: 2 }
    }

    fn files(&self) -> Arc<dyn LogFiles> {
        self.truth.files(self.me)
    }

    fn close(self: Box<Self>) -> Result<(), LogError> {
        Ok(())
    }
}

struct Files {
    truth: Truth,
    me: usize,
}

impl LogFiles for Files {
    fn read(&self, position: u64) -> Result<Vec<u8>, LogError> {
        let inner = self.truth.lock();
        let (record, part) = ((position >> 16) as usize - 1, (position & 0xffff) as usize - 1);
        match inner.records.get(record) {
            Some(Record::Batch { entries, .. }) if record >= inner.floor => Ok(entries[part].clone()),
            _ => Err(LogError::NotKept { position }),
        }
    }

    fn release(&self, _: u64) -> Result<(), LogError> {
        // The test says when, for all of them at once.
        Ok(())
    }

    fn oldest(&self) -> u64 {
        (self.truth.lock().floor as u64) << 16
    }

    fn newest(&self) -> u64 {
        (self.truth.lock().records.len() as u64) << 16
    }

    fn past(&self, place: u64) -> Result<Box<dyn Past + '_>, PastError> {
        let inner = self.truth.lock();
        if (place as usize) < inner.floor {
            return Err(PastError::Other { what: format!("node {} does not keep record {place}", self.me) });
        }
        let mut entries = Vec::new();
        for (i, record) in inner.records.iter().enumerate().skip(place as usize) {
            if let Record::Batch { entries: batch, .. } = record {
                entries.extend(
                    batch
                        .iter()
                        .enumerate()
                        .map(|(part, entry)| ((i as u64 + 1) << 16 | (part as u64 + 1), i as u64 + 1, entry.clone())),
                );
            }
        }
        Ok(Box::new(Again { entries: entries.into_iter(), now: None }))
    }

    fn prepare(&self) -> Result<(), LogError> {
        Ok(())
    }
}

struct Again {
    entries: std::vec::IntoIter<(u64, u64, Vec<u8>)>,
    now: Option<(u64, u64, Vec<u8>)>,
}

impl Past for Again {
    fn read(&mut self) -> Result<Read<'_>, PastError> {
        self.now = self.entries.next();
        Ok(match &self.now {
            None => Read::End,
            Some((position, resume, entry)) => {
                let (seq, _) = codec::stamped(entry).expect("an entry");
                Read::Entry(Old { seq, entry, position: *position, resume: *resume })
            }
        })
    }
}
