//! Durable replicated events of 256 bytes a second: three replicas in one process, each with its own log on the disk.
//!
//! The wire is memory, so that what is measured is agreement and disks. Events are proposed as a cell does, many in a record; each batch
//! size is kept at so many records under way. Before that, events come at a fixed rate whatever became of the last (their latency counts
//! from the moment at which they were due); and once more behind the flood, whose segments the disk is still busy with. An event counts
//! when the leader's feed has given it back, and at the end every replica must hold the same bytes as were proposed. Beside it, in the
//! same run, what one disk allows: a journal, and a bare file, with as many events a flush.
//! `cargo bench -p tidegate-benches --bench replica [-- seconds]`; `TIDEGATE_BENCH_DIR` names the disk.

#![forbid(unsafe_code)]

use hdrhistogram::Histogram;
use rustix::time::{ClockId, clock_gettime};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tidegate_benches::{as_the_binary, load};
use tidegate_journal::rng::SplitMix64;
use tidegate_journal::{Journal, Options, RealDisk, Record};
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, Wire, WireError};
use tidegate_model::{CellId, Millis, NodeId, Term};
use tidegate_replica::{Config, Event, Feed, Group, Index, NoSnapshots, Node, Otherwise, Role};
use tokio::sync::oneshot;

const EVENT_BYTES: usize = 256;
const POOL: usize = 4_096;
const CELL: CellId = CellId(1);

/// Events a record, and records under way.
const LOADS: [(u64, usize); 5] = [(1, 1), (1, 64), (64, 16), (256, 16), (1_024, 8)];

/// Events a second that come at a fixed rate, a record each millisecond.
const RATES: [u64; 2] = [10_000, 40_000];

/// Nodes of one process: a request is a call.
#[derive(Default)]
struct Memory {
    nodes: OnceLock<BTreeMap<NodeId, Node>>,
}

struct Port {
    memory: Arc<Memory>,
    from: NodeId,
}

impl Wire for Port {
    fn request(&self, peer: NodeId, request: Request, _deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let node = self.memory.nodes.get().and_then(|nodes| nodes.get(&peer)).cloned();
        let from = self.from;
        Box::pin(async move {
            let node = node.ok_or(WireError::Unreachable)?;
            // A task of its own, as with a transport.
            let served = tokio::spawn(async move { node.serve(from, request).await }).await;
            served.map_err(|_| WireError::Lost)?.map_err(WireError::Refused)
        })
    }
}

fn directory() -> TempDir {
    let root = std::env::var_os("TIDEGATE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    TempDir::new_in(root).expect("a directory")
}

fn event(number: u64) -> Vec<u8> {
    let mut random = SplitMix64::new(number % POOL as u64);
    let mut bytes = vec![0; EVENT_BYTES];
    random.fill(&mut bytes);
    bytes
}

fn checksum(sum: u64, bytes: &[u8]) -> u64 {
    bytes.chunks(8).fold(sum, |sum, word| {
        let mut eight = [0; 8];
        eight[..word.len()].copy_from_slice(word);
        (sum.rotate_left(5) ^ u64::from_le_bytes(eight)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}

/// What a replica has given out.
#[derive(Default, Clone, Copy, PartialEq, Eq, Debug)]
struct Given {
    events: u64,
    checksum: u64,
}

/// Records under way, oldest first, with when they were proposed.
type Under = Arc<Mutex<VecDeque<(Instant, oneshot::Sender<()>)>>>;

async fn follow(mut feed: Feed, me: NodeId, given: Arc<Mutex<Given>>, under: Under, latency_us: Arc<Mutex<Histogram<u64>>>) {
    while let Ok(event) = feed.next().await {
        let Event::Record(record) = event else { continue };
        let mut sum = *given.lock().expect("whole");
        for part in &record.parts {
            sum.events += 1;
            sum.checksum = checksum(sum.checksum, &part.bytes);
        }
        *given.lock().expect("whole") = sum;
        if record.leader == me
            && let Some((since, tell)) = under.lock().expect("whole").pop_front()
        {
            latency_us.lock().expect("whole").saturating_record(since.elapsed().as_micros() as u64);
            // The proposer may have ended.
            let _heard = tell.send(());
        }
    }
}

struct Replica {
    id: NodeId,
    group: Group,
    given: Arc<Mutex<Given>>,
    under: Under,
    latency_us: Arc<Mutex<Histogram<u64>>>,
}

async fn start(root: &TempDir) -> (Vec<Replica>, Vec<Node>) {
    let memory = Arc::new(Memory::default());
    let mut nodes = Vec::new();
    for number in 1..=3 {
        let id = NodeId(number);
        let disk = RealDisk::open(root.path().join(number.to_string())).expect("a directory");
        let wire = Arc::new(Port { memory: Arc::clone(&memory), from: id });
        let (node, _) = Node::open(disk, wire, Config::new(id, number)).expect("a new log");
        nodes.push(node);
    }
    assert!(memory.nodes.set(nodes.iter().map(|node| (node.id(), node.clone())).collect()).is_ok());
    let mut replicas = Vec::new();
    for node in &nodes {
        let otherwise = if node.id() == NodeId(1) { Otherwise::Found } else { Otherwise::Wait };
        let group = node.start(CELL, otherwise, Arc::new(NoSnapshots)).await.expect("a replica");
        let feed = group.feed(Index(0)).expect("a feed");
        let given = Arc::<Mutex<Given>>::default();
        let under = Under::default();
        let latency_us = Arc::new(Mutex::new(Histogram::new_with_bounds(1, 60_000_000, 3).expect("up to a minute")));
        tokio::spawn(follow(feed, node.id(), Arc::clone(&given), Arc::clone(&under), Arc::clone(&latency_us)));
        replicas.push(Replica { id: node.id(), group, given, under, latency_us });
    }
    let founder = &replicas[0].group;
    let mut status = founder.status();
    while status.role != Role::Leader {
        status = founder.changed(status.change).await;
    }
    let all: BTreeSet<NodeId> = nodes.iter().map(Node::id).collect();
    founder.change_members(all).await.expect("three voters");
    (replicas, nodes)
}

/// Processor time of this process, threads that ended included.
fn cpu_ns() -> u64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

/// One kind of load, from its first proposal to its last answer.
struct Load<'a> {
    leader: &'a Replica,
    term: Term,
    before: u64,
    cpu_ns: u64,
    begun: Instant,
}

impl<'a> Load<'a> {
    fn begin(leader: &'a Replica) -> Self {
        leader.latency_us.lock().expect("whole").reset();
        let before = leader.given.lock().expect("whole").events;
        let term = leader.group.status().term;
        Self { leader, term, before, cpu_ns: cpu_ns(), begun: Instant::now() }
    }

    /// Proposes a record that was due at a moment.
    fn propose(&self, due: Instant, events: u64, sum: &mut Given) -> oneshot::Receiver<()> {
        let parts: Vec<Vec<u8>> = (0..events).map(|next| event(sum.events + next)).collect();
        sum.events += events;
        sum.checksum = parts.iter().fold(sum.checksum, |sum, part| checksum(sum, part));
        let (sender, receiver) = oneshot::channel();
        // Noted first: the record may come back before the call returns.
        self.leader.under.lock().expect("whole").push_back((due, sender));
        self.leader.group.propose(self.term, parts).expect("the leader takes it");
        receiver
    }

    fn end(self, what: &str) {
        let (elapsed, used) = (self.begun.elapsed().as_secs_f64(), cpu_ns() - self.cpu_ns);
        let done = (self.leader.given.lock().expect("whole").events - self.before) as f64;
        let latency_us = self.leader.latency_us.lock().expect("whole");
        let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|share| latency_us.value_at_quantile(share));
        println!("{what} {:>10.0} {p50:>8} {p99:>8} {p999:>8} {:>12.2}", done / elapsed, used as f64 / 1_000.0 / done);
    }
}

/// So many records are always under way.
async fn closed_loop(leader: &Replica, events: u64, under_way: usize, seconds: f64, sum: &mut Given) {
    let load = Load::begin(leader);
    let mut waiting = VecDeque::new();
    while load.begun.elapsed() < Duration::from_secs_f64(seconds) {
        waiting.push_back(load.propose(Instant::now(), events, sum));
        if waiting.len() >= under_way
            && let Some(oldest) = waiting.pop_front()
        {
            let () = oldest.await.expect("committed");
        }
    }
    for last in waiting {
        let () = last.await.expect("committed");
    }
    load.end(&format!("{events:>6} {under_way:>7}"));
}

/// A record each millisecond, whatever became of the last.
async fn open_loop(leader: &Replica, rate: u64, seconds: f64, sum: &mut Given) {
    let load = Load::begin(leader);
    let mut ticks = tokio::time::interval(Duration::from_millis(1));
    let mut waiting = VecDeque::new();
    while load.begun.elapsed() < Duration::from_secs_f64(seconds) {
        let due = ticks.tick().await.into_std();
        waiting.push_back(load.propose(due, rate / 1_000, sum));
    }
    for last in waiting {
        let () = last.await.expect("committed");
    }
    load.end(&format!("{:>6} {rate:>5}/s", rate / 1_000));
}

/// One journal on the same disk, with as many events a flush.
fn one_journal(events: usize, seconds: f64) -> f64 {
    let root = directory();
    let (journal, _) = Journal::open(RealDisk::open(root.path()).expect("a directory"), Options::default()).expect("a journal");
    let mut writer = journal.writer().expect("its writer");
    let pool: Vec<Vec<u8>> = (0..POOL as u64).map(event).collect();
    let (begun, mut done, mut places) = (Instant::now(), 0_usize, Vec::new());
    while begun.elapsed() < Duration::from_secs_f64(seconds) {
        let records = (done..done + events).map(|at| Record { group: 1, index: at as u64, payload: &pool[at % POOL] });
        places.clear();
        writer.append(&records.collect::<Vec<_>>(), &mut places).expect("room");
        writer.sync().expect("a sync");
        done += events;
    }
    done as f64 / begun.elapsed().as_secs_f64()
}

/// Bytes of the file that is written over and over.
const FILE_BYTES: u64 = 64 << 20;

/// A bare file whose blocks are there already: write, fdatasync.
fn one_file(events: usize, seconds: f64) -> f64 {
    let root = directory();
    let file = File::create(root.path().join("raw")).expect("a file");
    file.write_all_at(&vec![1; FILE_BYTES as usize], 0).expect("room");
    file.sync_all().expect("a sync");
    let bytes = vec![2; events * EVENT_BYTES];
    let (begun, mut done, mut at) = (Instant::now(), 0_usize, 0);
    while begun.elapsed() < Duration::from_secs_f64(seconds) {
        file.write_all_at(&bytes, at).expect("room");
        file.sync_data().expect("a sync");
        done += events;
        at = (at + bytes.len() as u64) % (FILE_BYTES - bytes.len() as u64);
    }
    done as f64 / begun.elapsed().as_secs_f64()
}

fn main() {
    as_the_binary();
    let seconds = std::env::args().skip(1).find_map(|argument| argument.parse::<f64>().ok()).unwrap_or(4.0);
    println!("load average {}, {seconds} s each, events of {EVENT_BYTES} bytes, three replicas in this process", load());
    println!("events   under                 of a record, in us");
    println!("a rec.     way   events/s      p50      p99    p99.9 CPU us/event");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let root = directory();
    runtime.block_on(async {
        let (replicas, nodes) = start(&root).await;
        let mut sum = Given::default();
        let leader = replicas.iter().find(|replica| replica.group.status().role == Role::Leader).expect("a leader");
        for rate in RATES {
            open_loop(leader, rate, seconds, &mut sum).await;
        }
        for (events, under_way) in LOADS {
            closed_loop(leader, events, under_way, seconds, &mut sum).await;
        }
        open_loop(leader, RATES[0], seconds, &mut sum).await;
        for replica in &replicas {
            while replica.given.lock().expect("whole").events < sum.events {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            assert_eq!(*replica.given.lock().expect("whole"), sum, "node {} holds something else", replica.id);
        }
        println!("every replica gave {} events, checksum {:016x}", sum.events, sum.checksum);
        for node in nodes {
            node.close().await.expect("a clean end");
        }
    });
    println!("events a flush   one journal   one bare file   (events/s)");
    for events in [1, 64, 256, 1_024] {
        println!("{events:>14} {:>13.0} {:>15.0}", one_journal(events, seconds / 2.0), one_file(events, seconds / 2.0));
    }
    println!("load average {}", load());
}
