//! Three whole nodes with a large tenant: a lost leader, a moved lead, snapshots beside the service, a new node, a restart, another cell.
//!
//! They share one process, its processors and one disk; their wire is memory, and a leader is lost by being cut off. First 100,000 contacts
//! wait and 1,000 offers are out: from the loss of the leader to the next offer, with every open offer looked at again. Then the tenant grows
//! to a million conversations and 100,000 agents, and customers write in open loop: calm, while a lead is moved, while snapshots are made, while
//! one is sent. The calm stretch of the same run is what the others are held against. Before a figure is printed the nodes' states are compared.
//! Last, in a new cluster of two cells, a growing tenant is moved from one to the other.
//!
//! `MIMALLOC_PURGE_DELAY=0 cargo bench -p tidegate-benches --bench cluster`, as the service runs (docs/internals/node.md); `TIDEGATE_BENCH_ROUNDS` (default 20
//! lost leaders, and as many moves), `TIDEGATE_BENCH_RATE` (default 2,000 messages a second).

#![forbid(unsafe_code)]

use futures_util::future::join_all;
use hdrhistogram::Histogram;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_benches::{Steal, as_the_binary, load, one_queue, variable};
use tidegate_core::payload;
use tidegate_journal::RealDisk;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::name::mix;
use tidegate_model::output::Outcome;
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::port::{BoxFuture, OpenOffer, PortError};
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{AccountId, CellId, CommandId, ConversationId, CustomerId, EventId, Level, Millis, NodeId, SeatId, TenantId};
use tidegate_router::actors::LiveConfig;
use tidegate_router::cell::CellConfig;
use tidegate_router::cluster::{Cluster, ClusterConfig, Transport};
use tidegate_router::node::{Cells, Node, NodeConfig, NodeHandle, PolicyText, TenantConfig};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

const TENANT: TenantId = TenantId(1);
const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const WAITING: u64 = 100_000;
const OFFERS: u64 = 1_000;
const CONVERSATIONS: u64 = 1_000_000;
const AGENTS: u64 = 100_000;

/// Who answers what, and the node that is cut off; 0 for none.
#[derive(Default)]
struct Hub {
    services: Mutex<BTreeMap<(NodeId, ServiceId), Arc<dyn Service>>>,
    cut: AtomicU64,
}

struct Port(Arc<Hub>, NodeId);

impl Wire for Port {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let is_cut = [self.1.0, peer.0].contains(&self.0.cut.load(Ordering::SeqCst));
        let service = self.0.services.lock().expect("whole").get(&(peer, request.service)).filter(|_| !is_cut).cloned();
        let from = self.1;
        Box::pin(async move {
            // Whoever is gone says nothing.
            let answer = async {
                if let Some(service) = service { service.serve(from, request).await } else { std::future::pending().await }
            };
            let answer = tokio::time::timeout(Duration::from_millis(deadline.0), answer).await;
            answer.map_err(|_| WireError::TimedOut)?.map_err(WireError::Refused)
        })
    }
}

impl Transport for Port {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.0.services.lock().expect("whole").insert((self.1, id), service);
    }
}

fn fresh() -> u128 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    spread(NEXT.fetch_add(1, Ordering::Relaxed))
}

fn spread(number: u64) -> u128 {
    u128::from(mix(number)) << 64 | u128::from(number)
}

fn inbound(conversation: u64, act: InboundAct<'_>) -> Input<'_> {
    let (conversation, event) = (ConversationId(spread(conversation)), EventId(fresh()));
    Input::Inbound(Inbound { account: AccountId(1), conversation, event, customer: CustomerId::NONE, known_n: 0, act })
}

fn of_seat(seat: u64, act: SeatAct<'_>) -> Input<'_> {
    Input::Seat(SeatInput { seat: SeatId(seat), command: CommandId(fresh()), act })
}

async fn join(hub: &Arc<Hub>, at: usize, disk: RealDisk) -> NodeHandle {
    join_cells(hub, at, vec![disk]).await.first().clone()
}

/// A cell a disk; the first has the tenant.
async fn join_cells(hub: &Arc<Hub>, at: usize, disks: Vec<RealDisk>) -> Cells {
    let tenant = TenantConfig {
        id: TENANT,
        limits: Limits::LARGE,
        accounts: vec![(AccountId(1), AccountProfile::new("web", Delivery::View))],
        policy: Some(PolicyText { file: "cluster.toml".into(), text: one_queue("offer_timeout = '10min'") }),
        agents: Vec::new(),
    };
    let mut tenants = vec![tenant];
    let mut config = || NodeConfig {
        name: at.to_string(),
        // Snapshots come when they are asked for.
        cell: CellConfig { snapshot_entries: 1 << 32, snapshot_bytes: 1 << 40, ..CellConfig::default() },
        live: LiveConfig::default(),
        tenants: std::mem::take(&mut tenants),
        push: Vec::new(),
        policy_texts: None,
        events: None,
        webhooks: None,
        traces: None,
        keys: None,
    };
    let cells: Vec<_> = disks.into_iter().map(|disk| (config(), disk)).collect();
    let cluster = ClusterConfig::new(NODES.to_vec(), NODES[at], (fresh() >> 64) as u64, &cells[0].0.cell);
    Node::join_cells(cells, cluster, Arc::new(Port(Arc::clone(hub), NODES[at])), &tokio::runtime::Handle::current())
        .await
        .expect("joined")
}

async fn until(what: &str, holds: impl AsyncFn() -> bool) {
    let began = Instant::now();
    while !holds().await {
        assert!(began.elapsed() < Duration::from_secs(120), "waited in vain for {what}");
        sleep(Duration::from_millis(5)).await;
    }
}

fn cluster(node: &NodeHandle) -> &Cluster {
    node.cluster().expect("one of three")
}

/// Who leads, once all serve.
async fn leader(nodes: &[NodeHandle]) -> usize {
    loop {
        until("all to serve", async || nodes.iter().all(NodeHandle::is_ready)).await;
        if let Some(at) = nodes.iter().position(|node| cluster(node).reign().is_some()) {
            return at;
        }
        sleep(Duration::from_millis(5)).await;
    }
}

async fn done(node: &NodeHandle, input: &Input<'_>) {
    loop {
        match node.submit(TENANT, input).await {
            Ok(Outcome::Done { .. } | Outcome::Duplicate { .. }) => return,
            Err(PortError::Busy { .. }) => sleep(Duration::from_millis(5)).await,
            other => panic!("{input:?}: {other:?}"),
        }
    }
}

/// An input for each number, some thousand at a time.
async fn fill<'a>(node: &NodeHandle, numbers: std::ops::RangeInclusive<u64>, input: impl Fn(u64) -> Input<'a>) {
    for some in numbers.collect::<Vec<_>>().chunks(2_048) {
        join_all(some.iter().map(async |number| done(node, &input(*number)).await)).await;
    }
}

async fn offers(node: &NodeHandle, seats: std::ops::RangeInclusive<u64>) -> Vec<OpenOffer> {
    let open = move |machine: &tidegate_core::Tenant| {
        seats.filter_map(|seat| machine.seat_snapshot(SeatId(seat))).flat_map(|seat| seat.offers).collect()
    };
    node.query(TENANT, open).await.expect("a state")
}

async fn agree(nodes: &[NodeHandle]) {
    until("the nodes to have one state", async || {
        let digests = join_all(nodes.iter().map(|node| node.query(TENANT, |machine| machine.full_digest()))).await;
        digests.iter().all(|digest| digest.is_ok() && *digest == digests[0])
    })
    .await;
}

fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, 600_000_000, 3).expect("bounds")
}

fn percentiles(us: &Histogram<u64>) -> String {
    let [p50, p99, max] = [0.5, 0.99, 1.0].map(|quantile| us.value_at_quantile(quantile) as f64 / 1e3);
    format!("p50 {p50:.1}, p99 {p99:.1}, longest {max:.1} ms (n {})", us.len())
}

async fn lose_leaders(hub: &Hub, nodes: &[NodeHandle], rounds: u64) {
    let mut took = histogram();
    for round in 1..=rounds {
        let lost = leader(nodes).await;
        let (other, seat) = (&nodes[(lost + 1) % 3], OFFERS + round);
        done(other, &of_seat(seat, SeatAct::SignIn)).await;
        let before = offers(other, round..=OFFERS).await;
        hub.cut.store(NODES[lost].0, Ordering::SeqCst);
        let began = Instant::now();
        done(other, &of_seat(seat, SeatAct::Ready)).await;
        assert_eq!(offers(other, seat..=seat).await.len(), 1, "a free agent is offered somebody");
        took.saturating_record(began.elapsed().as_micros() as u64);
        let after = offers(other, round..=OFFERS).await;
        let is_kept = |(old, new): (&OpenOffer, &OpenOffer)| old.offer == new.offer && old.deadline <= new.deadline;
        assert!(
            after.len() as u64 == OFFERS + 1 - round && before.iter().zip(&after).all(is_kept),
            "an offer was lost or shortened"
        );
        done(other, &of_seat(round, SeatAct::Accept { offer: before[0].offer })).await;
        hub.cut.store(0, Ordering::SeqCst);
        // Until the one that is back believes it.
        sleep(Duration::from_secs(1)).await;
    }
    agree(nodes).await;
    println!("leader lost to the next offer, {WAITING} waiting, {OFFERS} offers kept: {}; load {}", percentiles(&took), load());
}

/// Microseconds from when a message was due to its acknowledgement, for as long as something goes on.
async fn beside(node: &NodeHandle, what: &str, going_on: impl Future<Output = ()>) -> Histogram<u64> {
    among(CONVERSATIONS, node, what, going_on).await
}

/// The same in so many conversations.
async fn among(conversations: u64, node: &NodeHandle, what: &str, going_on: impl Future<Output = ()>) -> Histogram<u64> {
    let (rate, began, steal) = (variable("TIDEGATE_BENCH_RATE", 2_000), Instant::now(), Steal::from_now());
    let mut writers = JoinSet::new();
    let writing = async {
        for n in 0..=u64::MAX {
            let due = began + Duration::from_micros(n * 1_000_000 / rate);
            sleep_until(due).await;
            let node = node.clone();
            writers.spawn(async move {
                done(&node, &inbound(mix(n) % conversations + 1, InboundAct::Message { body: &[b'c'; 184] })).await;
                due.elapsed().as_micros() as u64
            });
        }
    };
    tokio::select! {
        () = writing => {}
        () = going_on => {}
    }
    let (took, mut waits) = (began.elapsed().as_secs_f64(), histogram());
    writers.join_all().await.into_iter().for_each(|us| waits.saturating_record(us));
    println!("  {what}, {took:.1} s: {}; the host kept {:.0} %", percentiles(&waits), 100.0 * steal.share());
    waits
}

async fn snapshots_in_turn(nodes: &[NodeHandle]) {
    for node in nodes {
        let wanted = node.cell().applied();
        node.cell().request_snapshot();
        until("a snapshot", async || node.cell().status().snapshot >= wanted).await;
    }
}

async fn run() {
    let (root, hub, rounds) =
        (tempfile::tempdir().expect("a directory"), Arc::<Hub>::default(), variable("TIDEGATE_BENCH_ROUNDS", 20));
    let disks = ["1", "2", "3", "new"].map(|name| RealDisk::open(root.path().join(name)).expect("a directory"));
    let mut nodes = join_all((0..3).map(|at| join(&hub, at, disks[at].clone()))).await;
    let first = nodes[leader(&nodes).await].clone();
    let skills = vec![Requirement { skill: "sales".into(), level: Level(5) }];
    let profile = payload::agent(&AgentProfile { name: "agent".into(), skills, units: 1, cost_ms: 0 });
    let begin = |with| move |conversation| inbound(conversation, InboundAct::Begin { with, request: ContactRequest::default() });
    let agent = |seat| Input::Admin(Admin::Agent { seat: SeatId(seat), profile: &profile });
    fill(&first, 1..=OFFERS + rounds, agent).await;
    fill(&first, 1..=WAITING + OFFERS + rounds, begin(FirstOwner::Queue)).await;
    for act in [SeatAct::SignIn, SeatAct::Ready] {
        fill(&first, 1..=OFFERS, |seat| of_seat(seat, act)).await;
    }
    lose_leaders(&hub, &nodes, rounds).await;

    let first = nodes[leader(&nodes).await].clone();
    fill(&first, OFFERS + rounds + 1..=AGENTS, agent).await;
    fill(&first, OFFERS + rounds + 1..=AGENTS, |seat| of_seat(seat, SeatAct::SignIn)).await;
    fill(&first, WAITING + OFFERS + rounds + 1..=CONVERSATIONS, begin(FirstOwner::Bot)).await;
    agree(&nodes).await;
    println!("{CONVERSATIONS} conversations, {AGENTS} agents; acknowledgements of messages in open loop:");
    assert!(cluster(&nodes[0]).take_lead().await);
    beside(&nodes[0], "settling", sleep(Duration::from_secs(8))).await;
    let calm = beside(&nodes[0], "calm", sleep(Duration::from_secs(10))).await.value_at_quantile(0.99) as f64;
    // Two, so that the log is let go and a new node must be sent one.
    let made = beside(&nodes[0], "two snapshots of each node in turn", async {
        snapshots_in_turn(&nodes).await;
        snapshots_in_turn(&nodes).await;
    });
    let made = made.await.value_at_quantile(0.99) as f64;
    until("the log to be let go", async || cluster(&nodes[0]).kept_behind().0 > 0).await;
    nodes[2].drain().await.expect("drained");
    let new = join(&hub, 2, disks[3].clone()).await;
    let sent = beside(&nodes[0], "one sent to an empty node", until("it to serve", async || new.is_ready())).await;
    assert!(new.cell().status().snapshot.0 > 0, "it was sent one");
    nodes[2] = new;
    println!("  p99 beside calm: made {:.1} times, sent {:.1} times", made / calm, sent.value_at_quantile(0.99) as f64 / calm);
    let moves = async {
        for round in 1..=rounds as usize {
            assert!(cluster(&nodes[round % 2]).take_lead().await);
            sleep(Duration::from_millis(500)).await;
        }
    };
    beside(&nodes[0], &format!("{rounds} moves of the lead"), moves).await;

    nodes[1].drain().await.expect("drained");
    let began = Instant::now();
    nodes[1] = join(&hub, 1, disks[1].clone()).await;
    until("it to serve", async || nodes[1].is_ready()).await;
    let took = began.elapsed().as_secs_f64();
    agree(&nodes).await;
    println!("restart to serving: {took:.1} s; the three states are equal; load {}", load());
    join_all(nodes.iter().map(NodeHandle::drain)).await;
}

async fn move_the_tenant() {
    let (root, hub) = (tempfile::tempdir().expect("a directory"), Arc::<Hub>::default());
    let disks = |at| [1, 2].map(|cell| RealDisk::open(root.path().join(format!("{at}-{cell}"))).expect("a directory")).to_vec();
    let all = join_all((0..3).map(|at| join_cells(&hub, at, disks(at)))).await;
    let nodes: Vec<NodeHandle> = all.iter().map(|cells| cells.first().clone()).collect();
    until("all to serve", async || all.iter().all(Cells::is_ready)).await;
    println!("the tenant goes to another cell and back, twice; acknowledgements of messages in open loop:");
    let mut open = 0;
    for size in [1_000, 10_000, 100_000, CONVERSATIONS] {
        let begin = InboundAct::Begin { with: FirstOwner::Bot, request: ContactRequest::default() };
        fill(&nodes[0], open + 1..=size, |conversation| inbound(conversation, begin)).await;
        open = size;
        let mut took = Vec::new();
        let moves = async {
            for cell in [2, 1, 2, 1].map(CellId) {
                sleep(Duration::from_secs(1)).await;
                let began = Instant::now();
                // A long move outlasts the call's own time limit. Asking again succeeds once the tenant has arrived.
                until("the move to finish", async || cluster(&nodes[0]).move_tenant(TENANT, cell).await.is_ok()).await;
                took.push(began.elapsed().as_millis());
            }
        };
        among(size, &nodes[0], &format!("{size} conversations"), moves).await;
        agree(&nodes).await;
        println!("    from the wish to the arrival: {took:?} ms; load {}", load());
    }
    join_all(all.iter().map(Cells::drain)).await;
}

fn main() {
    as_the_binary();
    // One runtime each: the first cluster's tasks end with it.
    tokio::runtime::Runtime::new().expect("a runtime").block_on(run());
    tokio::runtime::Runtime::new().expect("a runtime").block_on(move_the_tenant());
}
