//! Nodes of one cluster in one process, on the real replicated log: effects while leaders change, and a log that has been let go.
//!
//! Their wire hands requests over in memory; everything above and below it is what a process has. Whole processes are in `tests/serve`.

use crate::live::events::{api, stream};
use crate::live::support::*;
use crate::support::oracle::kept;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tidegate_core::SEM_VERSION;
use tidegate_journal::FaultyDisk;
use tidegate_model::ids::{EffectId, NodeId};
use tidegate_model::input::{InboundAct, SeatAct};
use tidegate_model::port::{BoxFuture, Ingress as _, PortError};
use tidegate_model::time::Millis;
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_router::actors::{Delivery, OutboxKey, Promise, PushAnswer, PushChannel};
use tidegate_router::auth::Tokens;
use tidegate_router::cell::OLDEST_SERVED_VERSION;
use tidegate_router::cell::Retain;
use tidegate_router::cluster::{ClusterConfig, Transport};
use tidegate_router::documents::Documents;
use tidegate_router::events::{EventNo, EventsConfig};
use tidegate_router::node::{Cells, Node, NodeConfig, NodeHandle};
use tokio::sync::{Notify, Semaphore};

pub const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

/// Who answers what, of all nodes.
#[derive(Default)]
pub struct Hub {
    services: Mutex<BTreeMap<(NodeId, ServiceId), Arc<dyn Service>>>,
    /// The node that is cut off; 0 for none.
    cut: AtomicU64,
    /// Rings with every answer between two nodes.
    answered: Notify,
    /// Requests with one forwarded input, and with a batch of them.
    forwarded: [AtomicU64; 2],
}

/// One node's end of it.
pub struct End(pub Arc<Hub>, pub NodeId);

impl Wire for End {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let (hub, from) = (Arc::clone(&self.0), self.1);
        let service = hub.services.lock().unwrap_or_else(PoisonError::into_inner).get(&(peer, request.service)).cloned();
        let is_cut = [from.0, peer.0].contains(&hub.cut.load(Ordering::SeqCst));
        Box::pin(async move {
            if is_cut {
                return Err(WireError::Unreachable);
            }
            if request.service == ServiceId::Cell {
                let is_batch = request.body[0] == 0xfe;
                hub.forwarded[usize::from(is_batch)].fetch_add(1, Ordering::SeqCst);
            }
            let answer = service.ok_or(WireError::Unreachable)?.serve(from, request);
            let answer = tokio::time::timeout(Duration::from_millis(deadline.0), answer).await;
            hub.answered.notify_waiters();
            answer.map_err(|_| WireError::TimedOut)?.map_err(WireError::Refused)
        })
    }
}

impl Transport for End {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.0.services.lock().unwrap_or_else(PoisonError::into_inner).insert((self.1, id), service);
    }
}

impl Hub {
    /// A node neither hears the others nor is heard; 0 for none.
    pub fn cut(&self, node: u64) {
        self.cut.store(node, Ordering::SeqCst);
    }

    /// A node is gone for the others.
    pub fn forget(&self, node: NodeId) {
        self.services.lock().unwrap_or_else(PoisonError::into_inner).retain(|(of, _), _| *of != node);
    }

    /// Waits until something holds that becomes true by what nodes say to each other: they never fall silent.
    pub async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) {
        within(what, async {
            loop {
                let answered = self.answered.notified();
                if holds().await {
                    return;
                }
                answered.await;
            }
        })
        .await;
    }

    /// Waits until all of them stand at the same entry with the same state.
    pub async fn agree(&self, nodes: &[&NodeHandle]) {
        self.until("the nodes to agree", async || {
            let mut found = BTreeSet::new();
            for node in nodes {
                found.insert(node.query(TENANT, |machine| (machine.now(), machine.full_digest())).await.expect("a state"));
            }
            found.len() == 1
        })
        .await;
        assert!(nodes.iter().all(|node| node.cell().status().split == 0 && node.cell().odd_one_out().is_none()));
    }
}

pub async fn join(hub: &Arc<Hub>, me: NodeId, disk: FaultyDisk, change: impl FnOnce(&mut NodeConfig)) -> NodeHandle {
    join_as(hub, me, disk, SEM_VERSION, change).await
}

/// As a release that knows so many versions of the deciding code.
async fn join_as(hub: &Arc<Hub>, me: NodeId, disk: FaultyDisk, decides: u32, change: impl FnOnce(&mut NodeConfig)) -> NodeHandle {
    let mut config = config(vec![tenant(1, 3, 2)]);
    config.cell.hash_every = 64;
    config.cell.segment_bytes = 128 << 10;
    config.cell.retain = Retain::Bytes(0);
    change(&mut config);
    let mut cluster = ClusterConfig::new(NODES.to_vec(), me, fresh() as u64, &config.cell);
    cluster.decides = decides;
    let (end, runtime) = (Arc::new(End(Arc::clone(hub), me)), tokio::runtime::Handle::current());
    match Node::join(config, cluster, end, disk, &runtime).await {
        Ok(node) => node,
        Err(error) => panic!("node {me} did not join: {}", chain(&error)),
    }
}

/// All three, once everybody takes inputs and knows the roster.
pub async fn all(hub: &Arc<Hub>, disks: &[FaultyDisk; 3], change: impl Fn(&mut NodeConfig) + Copy) -> [NodeHandle; 3] {
    let [a, b, c] = disks.clone();
    let joined =
        async { tokio::join!(join(hub, NODES[0], a, change), join(hub, NODES[1], b, change), join(hub, NODES[2], c, change)) };
    let (a, b, c) = within("three nodes", joined).await;
    assert!(!a.cluster().expect("one of several").status().is_joint, "founded whole, or its founder's death would be everybody's");
    for node in [&a, &b, &c] {
        hub.until("a node that serves", async || node.is_ready() && roster(node).await == 3).await;
    }
    [a, b, c]
}

async fn roster(node: &NodeHandle) -> usize {
    node.query(TENANT, |machine| machine.seats().len()).await.unwrap_or(0)
}

pub fn leader(nodes: &[NodeHandle]) -> Option<usize> {
    nodes.iter().position(|node| node.is_ready() && node.cluster().is_some_and(|c| c.status().leader == Some(c.me())))
}

/// What the provider took, with the node that brought it.
#[derive(Default)]
struct Provider(Mutex<Vec<(usize, EffectId)>>);

struct Way(Arc<Provider>, usize);

impl PushChannel for Way {
    fn promise(&self) -> Promise {
        Promise::AtLeastOnce
    }
    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner).push((self.1, delivery.effect));
        Box::pin(std::future::ready(PushAnswer::Sent))
    }
}

/// Every message reaches the provider although the leader changes all the time, and each row is closed in the end.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_to_a_provider_leave_from_whoever_leads_and_none_is_forgotten() {
    let (hub, provider) = (Arc::<Hub>::default(), Arc::<Provider>::default());
    let disks = [1, 2, 3].map(FaultyDisk::new);
    let mut nodes = Vec::new();
    let joining = [0, 1, 2].map(|at| {
        let way = Arc::new(Way(Arc::clone(&provider), at));
        let change = move |config: &mut NodeConfig| config.push.push((OutboxKey { tenant: TENANT, account: PUSHED }, way));
        join(&hub, NODES[at], disks[at].clone(), change)
    });
    for node in within("three nodes", futures_util::future::join_all(joining)).await {
        hub.until("a node that serves", async || node.is_ready() && roster(&node).await == 3).await;
        nodes.push(node);
    }
    let desk = Desk::open(&nodes[0], TENANT, 1);
    desk.sign_in().await;
    let customer = Customer::new(&nodes[1], TENANT, PUSHED, 77);
    customer.begin().await;
    let (offer, _) = within("an offer", desk.offer()).await;
    desk.accept(offer).await;
    let (claim, _) = within("a claim", desk.claim(offer)).await;
    let messages = 60;
    for n in 0..messages {
        desk.act(SeatAct::Send { claim, body: format!("answer {n}").as_bytes() }).await.expect("taken");
        if n % 15 == 7 {
            hub.until("a leader", async || leader(&nodes).is_some()).await;
            let leads = leader(&nodes).unwrap_or_default();
            nodes[leads].cluster().expect("one of several").hand_over(None).await;
        }
    }
    // Asked of all: whoever follows may not have heard of a row yet.
    let open = async || {
        let mut open = 0;
        for node in &nodes {
            open += node.query(TENANT, |machine| machine.open_effects().len()).await.expect("a state");
        }
        open
    };
    hub.until("every row to be closed", async || open().await == 0).await;
    let taken = || provider.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let before = taken();
    // Whoever leads next has nothing left of what the others have sent.
    for (heir, id) in NODES.into_iter().enumerate() {
        while leader(&nodes) != Some(heir) {
            hub.until("a leader", async || leader(&nodes).is_some()).await;
            nodes[leader(&nodes).unwrap_or_default()].cluster().expect("one of several").hand_over(Some(id)).await;
        }
        desk.act(SeatAct::Send { claim, body: b"one more" }).await.expect("taken");
        hub.until("its row to be closed", async || open().await == 0).await;
    }
    let messages = messages + 3;
    let taken = taken();
    assert_eq!(taken.len(), before.len() + 3, "{:?}", &taken[before.len()..]);
    let effects: BTreeSet<EffectId> = taken.iter().map(|(_, effect)| *effect).collect();
    let from: BTreeSet<usize> = taken.iter().map(|(node, _)| *node).collect();
    println!("{} messages, {} deliveries from {} nodes", messages, taken.len(), from.len());
    assert_eq!(effects.len(), messages, "each at least once, by its own number");
    assert!(from.len() > 1, "the leader changed");
    // The customer's node may follow, and has no open row before it has heard of the last message either.
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    assert_eq!(customer.texts().await.len(), messages);
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// A provider that answers one node only once it is let, and counts how often that node has called.
struct Gated(Way, Arc<Semaphore>, Arc<AtomicU64>);

impl PushChannel for Gated {
    fn promise(&self) -> Promise {
        self.0.promise()
    }
    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        let (way, gate) = (Way(Arc::clone(&self.0.0), self.0.1), Arc::clone(&self.1));
        self.2.fetch_add(1, Ordering::SeqCst);
        Box::pin(async move {
            let _open = gate.acquire().await;
            way.deliver(delivery).await
        })
    }
}

/// A message that waits behind another one when the leader changes is the next leader's: it sends it without being told anything more, and
/// the former leader does not keep it for the day on which it leads again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_that_waits_as_the_leader_changes_is_sent_once() {
    let (hub, provider) = (Arc::<Hub>::default(), Arc::<Provider>::default());
    let gates = [0, 1, 2].map(|_| Arc::new(Semaphore::new(0)));
    let calls = [0, 1, 2].map(|_| Arc::<AtomicU64>::default());
    let joining = [0, 1, 2].map(|at| {
        let way = Arc::new(Gated(Way(Arc::clone(&provider), at), Arc::clone(&gates[at]), Arc::clone(&calls[at])));
        let change = move |config: &mut NodeConfig| config.push.push((OutboxKey { tenant: TENANT, account: PUSHED }, way));
        join(&hub, NODES[at], FaultyDisk::new(20 + at as u64), change)
    });
    let nodes = within("three nodes", futures_util::future::join_all(joining)).await;
    for node in &nodes {
        hub.until("a node that serves", async || node.is_ready() && roster(node).await == 3).await;
    }
    let (desk, customer) = (Desk::open(&nodes[0], TENANT, 1), Customer::new(&nodes[0], TENANT, PUSHED, 77));
    desk.sign_in().await;
    customer.begin().await;
    let (offer, _) = within("an offer", desk.offer()).await;
    desk.accept(offer).await;
    let (claim, _) = within("a claim", desk.claim(offer)).await;
    let says = async |text: &str| desk.act(SeatAct::Send { claim, body: text.as_bytes() }).await.expect("taken");
    let open = async || nodes[0].query(TENANT, |machine| machine.open_effects()).await.expect("a state");
    let lead = async |heir: usize| {
        while leader(&nodes) != Some(heir) {
            hub.until("a leader", async || leader(&nodes).is_some()).await;
            nodes[leader(&nodes).unwrap_or_default()].cluster().expect("one of several").hand_over(Some(NODES[heir])).await;
        }
    };
    lead(0).await;
    says("on its way").await;
    says("waits").await;
    let waits = open().await[1].0;
    // Acknowledged is not yet on its way: a node that has lost the lead by the time it has read the body sends nothing.
    until("the first one to be at the provider", async || calls[0].load(Ordering::SeqCst) == 1).await;
    lead(1).await;
    gates[0].add_permits(1);
    hub.until("what the former leader sent to be known", async || open().await.len() == 1).await;
    gates[1].add_permits(1);
    hub.until("the rest to be sent", async || open().await.is_empty()).await;
    lead(0).await;
    says("one more").await;
    hub.until("the last one to be sent", async || open().await.is_empty()).await;
    let taken = provider.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let of_it: Vec<usize> = taken.iter().filter(|(_, effect)| *effect == waits).map(|(node, _)| *node).collect();
    assert_eq!(of_it, [1], "{taken:?}");
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// The log is long and let go behind snapshots; a node with a new disk is sent one, and tells what it never had.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_log_is_gone_everywhere_is_sent_a_snapshot() {
    let hub = Arc::<Hub>::default();
    let disks = [4, 5, 6].map(FaultyDisk::new);
    let directory = tempfile::tempdir().expect("a directory");
    let with_events = |config: &mut NodeConfig| {
        let own = directory.path().join(format!("{:x}", fresh()));
        config.events = Some(EventsConfig { company: Duration::ZERO, ..EventsConfig::new(own) });
    };
    let with_snapshots = |config: &mut NodeConfig| {
        config.cell.snapshot_entries = 200;
        with_events(config);
    };
    let [a, b, c] = all(&hub, &disks, with_snapshots).await;
    within("a drain", c.drain()).await.expect("clean");
    hub.forget(NODES[2]);
    drop(c);
    let customer = Customer::new(&a, TENANT, WEB, 5);
    customer.begin().await;
    let word = "x".repeat(1_000);
    let mut said = 0;
    // Until the older of two snapshots lets the first files go, on both.
    let let_go = |node: &NodeHandle| node.cluster().expect("one of several").kept_behind().0 > 0;
    while !(let_go(&a) && let_go(&b)) {
        assert!(said < 5_000, "nothing was let go: {:?}", a.cell().status());
        customer.says(&word).await;
        said += 1;
    }
    let without_snapshots = |config: &mut NodeConfig| {
        config.cell.snapshot_entries = 1 << 30;
        with_events(config);
    };
    let c = join(&hub, NODES[2], FaultyDisk::new(7), without_snapshots).await;
    hub.until("the new node to serve", async || c.is_ready()).await;
    assert!(c.cell().status().snapshot.0 > 0, "it was sent one: it makes none of its own");
    hub.agree(&[&a, &b, &c]).await;
    let read = |node: &NodeHandle| Customer::new(node, TENANT, WEB, 5);
    let (there, here) = (read(&a).texts().await, read(&c).texts().await);
    assert_eq!(here.len(), there.len(), "bodies that it never had come from the others");
    assert_eq!(here, there);
    // Events from before its snapshot are in nobody's log: the others have them, under the same numbers.
    customer.says("one more").await;
    hub.agree(&[&a, &b, &c]).await;
    let (events, gaps) = kept(a.events().expect("events"), TENANT, EventNo::START);
    let first = events[0].no;
    assert!(gaps.is_empty() && c.events().expect("events").floor() > first, "{gaps:?}");
    let mut stream = stream(&api(&c), &format!("/v1/tenants/1/events?after={first}"), None).await;
    let told: Vec<String> = stream.take(events.len() - 1).await.into_iter().map(|message| message.id).collect();
    assert_eq!(told, events[1..].iter().map(|event| event.no.to_string()).collect::<Vec<_>>());
    drop(stream);
    for node in [c, b, a] {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// A follower's inputs share requests, and none is lost, repeated or reordered when the leader changes.
/// With one thread, inputs that are submitted together are all queued before the first is sent.
#[tokio::test]
async fn forwarded_inputs_travel_in_batches() {
    const CUSTOMERS: u64 = 40;
    let hub = Arc::<Hub>::default();
    let nodes = all(&hub, &[21, 22, 23].map(FaultyDisk::new), |_| {}).await;
    hub.until("a leader", async || leader(&nodes).is_some()).await;
    let first = leader(&nodes).unwrap_or_default();
    let (follower, heir) = (&nodes[(first + 1) % 3], NODES[(first + 2) % 3]);
    let customers: Vec<_> = (1..=CUSTOMERS).map(|number| Customer::new(follower, TENANT, WEB, number.into())).collect();
    let all_say = async |text: &str| {
        futures_util::future::join_all(customers.iter().map(|customer| customer.says(text))).await;
    };
    let requests = || hub.forwarded.each_ref().map(|count| count.swap(0, Ordering::SeqCst));
    futures_util::future::join_all(customers.iter().map(Customer::begin)).await;
    requests();
    all_say("one").await;
    all_say("two").await;
    let [alone, batches] = requests();
    assert!(alone == 0 && (2..CUSTOMERS / 2).contains(&batches), "{alone} single inputs and {batches} batches");

    tokio::join!(all_say("three"), nodes[first].cluster().expect("one of several").hand_over(Some(heir)));
    all_say("four").await;
    for customer in &customers {
        let texts: Vec<String> = customer.texts().await.into_iter().map(|(_, text)| text).collect();
        assert_eq!(texts, ["one", "two", "three", "four"]);
    }
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// A leader that is cut off acknowledges nothing from then on and says so; the others go on, and it follows them once it hears them again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_cut_off_acknowledges_nothing_and_the_others_go_on() {
    let hub = Arc::<Hub>::default();
    let nodes = all(&hub, &[8, 9, 10].map(FaultyDisk::new), |_| {}).await;
    hub.until("a leader", async || leader(&nodes).is_some()).await;
    let lost = leader(&nodes).unwrap_or_default();
    let other = &nodes[(lost + 1) % 3];
    let (there, here) = (Customer::new(&nodes[lost], TENANT, WEB, 1), Customer::new(other, TENANT, WEB, 2));
    there.begin().await;
    here.begin().await;
    hub.cut(NODES[lost].0);
    let word = InboundAct::Message { body: b"does anybody hear me?" };
    let event = fresh();
    let inbound = |event| crate::support::inbound(WEB, there.conversation, event, word);
    let (refused, _) =
        within("both sides", async { tokio::join!(nodes[lost].accept(TENANT, inbound(event)), here.says("we do")) }).await;
    assert!(matches!(refused, Err(PortError::Busy { .. })), "{refused:?}");
    assert!(!nodes[lost].is_ready() && other.is_ready());
    assert!(there.texts().await.is_empty(), "what nobody agreed to stands in no transcript");
    hub.cut(0);
    hub.until("the lost one to follow", async || nodes[lost].is_ready()).await;
    for _ in 0..3 {
        within("an answer", nodes[lost].accept(TENANT, inbound(event))).await.expect("taken now");
    }
    for node in &nodes {
        within("a commit", node.commit(TENANT, inbound(event))).await.expect("durable, whoever leads");
    }
    assert_eq!(there.texts().await.len(), 1, "the same message is one, however often it was sent");
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_names_an_older_version_holds_no_tenant_below_the_oldest_that_serves() {
    let (hub, disks) = (Arc::new(Hub::default()), [1, 2, 3].map(FaultyDisk::new));
    let [a, b, c] = disks.clone();
    let joined = async {
        tokio::join!(
            join(&hub, NODES[0], a, |_| {}),
            join(&hub, NODES[1], b, |_| {}),
            join_as(&hub, NODES[2], c, OLDEST_SERVED_VERSION - 1, |_| {})
        )
    };
    let (a, b, old) = within("three nodes", joined).await;
    let decides = async |node: &NodeHandle| node.query(TENANT, |machine| machine.version()).await.unwrap_or(0);
    for node in [&a, &b, &old] {
        hub.until("a node that serves", async || node.is_ready()).await;
        assert_eq!(decides(node).await, OLDEST_SERVED_VERSION);
        assert_eq!(Cells::from(node.clone()).agreed_version().await, OLDEST_SERVED_VERSION);
    }
    old.drain().await.expect("drained");
    hub.forget(NODES[2]);
    drop(old);
    hub.until("a node to lead", async || a.is_ready() && b.is_ready()).await;
    let new = join(&hub, NODES[2], disks[2].clone(), |_| {}).await;
    for node in [&a, &b, &new] {
        hub.until("the newest version", async || decides(node).await == SEM_VERSION).await;
    }
    hub.agree(&[&a, &b, &new]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_has_not_caught_up_on_documents_while_the_others_give_it_only_tokens() {
    let (hub, home) = (Arc::<Hub>::default(), tempfile::tempdir().expect("a directory"));
    let nodes = all(&hub, &[1, 2, 3].map(FaultyDisk::new), |_| ()).await;
    let cluster = |at: usize| nodes[at].cluster().expect("one of several");
    let keep_documents = |at: usize| {
        cluster(at).keep_documents(Documents::open(&home.path().join(format!("documents-{at}")), || 1).expect("opened").shelf());
    };
    for at in 0..3 {
        let tokens = Tokens::open(&home.path().join(format!("tokens-{at}.json")), b"the cluster's secret", || 1);
        cluster(at).keep_tokens(Arc::new(tokens.expect("opened")));
    }
    hub.until("the tokens", async || cluster(0).knows_grants()).await;
    keep_documents(0);
    let answers = AtomicU64::new(0);
    hub.until("many answers between the nodes", async || answers.fetch_add(1, Ordering::SeqCst) == 50).await;
    assert!(!cluster(0).knows_grants(), "no other node has shown its documents");
    (1..3).for_each(keep_documents);
    hub.until("the documents", async || cluster(0).knows_grants()).await;
    for node in &nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}
