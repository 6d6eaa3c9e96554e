//! The ports over real links on loopback, against mock data nodes.

mod mock;

use crate::backend::Backend;
use crate::ports::RoutedPorts;
use mock::{Log, Node, Routes, Socket};
use parking_lot::Mutex;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tidegate_model::input::{Inbound, InboundAct, SeatAct, SeatInput};
use tidegate_model::output::{Item, Outcome, Presence, SeatNotice};
use tidegate_model::port::{BoxFuture, Ingress, OpenClaim, PortError, SeatPort, TranscriptItem, Watch};
use tidegate_model::{AccountId, ClaimId, CommandId, ContactId, ConversationId, CustomerId, EventId, Millis, SeatId, ShardId};
use tidegate_model::{TenantId, Timestamp};
use tidegate_wire::{AllowList, Config, KeyFiles, NodeWire};
use tokio::sync::watch;

const TENANT: TenantId = TenantId(1);
const CONVERSATION: ConversationId = ConversationId(2);
const SEAT: SeatId = SeatId(3);

/// A data node or an edge.
struct Member {
    wire: NodeWire,
    node: Arc<Node>,
    ports: RoutedPorts,
    routes: Arc<Routes>,
    is_full: Arc<AtomicBool>,
}

/// Connected nodes of these shards; 0 is an edge. The tenant is in shard 1.
async fn cluster<const N: usize>(shards: [u32; N]) -> [Member; N] {
    let now = Timestamp(std::time::UNIX_EPOCH.elapsed().expect("after 1970").as_millis() as u64);
    let keys = shards.map(|_| KeyFiles::make(now, 30).and_then(|files| files.identity()).expect("a key"));
    let ids = keys.each_ref().map(|identity| identity.key().founded_node());
    let list = keys.iter().zip(ids).fold(AllowList::new(), |list, (identity, id)| list.allow(identity.key(), id));
    let (log, truth) = (Arc::<Mutex<Log>>::default(), Arc::new(Mutex::new(1)));
    let members: [Member; N] = std::array::from_fn(|at| {
        let config = Config::new(1, ids[at], now.0, keys[at].clone(), list.clone());
        let wire = NodeWire::start(config, SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).expect("a transport");
        let (own, nodes) = ((shards[at] > 0).then_some(ShardId(shards[at])), shards.map(ShardId).into_iter().zip(ids).collect());
        let routes = Arc::new(Routes { own, nodes, known: watch::Sender::new(1), truth: Arc::clone(&truth) });
        let (node, is_full) = (Arc::new(Node { log: Arc::clone(&log), state: Mutex::default() }), Arc::<AtomicBool>::default());
        let (backend, refuses) = (own.map(|_| Arc::clone(&node) as Arc<dyn Backend>), Arc::clone(&is_full));
        let admit = move |_, _| if refuses.load(Ordering::Relaxed) { Err(Millis(500)) } else { Ok(()) };
        let ports = RoutedPorts::start(&wire, routes.clone(), backend, admit);
        Member { wire, node, ports, routes, is_full }
    });
    for (at, one) in members.iter().enumerate() {
        members[..at].iter().for_each(|other| one.wire.meet(other.wire.node(), other.wire.address()));
    }
    let is_connected = |member: &Member| member.wire.peers().iter().filter(|peer| peer.standing.is_up()).count() == N - 1;
    until("connections", || members.iter().all(is_connected)).await;
    members
}

async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let waiting = async {
        while !holds() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    assert!(tokio::time::timeout(Duration::from_secs(30), waiting).await.is_ok(), "waited in vain for {what}");
}

impl Member {
    fn send(&self, event: u128) -> BoxFuture<Result<Outcome, PortError>> {
        let (account, event, act) = (AccountId(1), EventId(event), InboundAct::Message { body: b"hello" });
        self.ports
            .accept(TENANT, Inbound { account, conversation: CONVERSATION, event, customer: CustomerId::NONE, known_n: 0, act })
    }

    async fn read(&self, after: u32) -> Vec<TranscriptItem> {
        self.ports.transcript(TENANT, CONVERSATION, after, 1_000).await.expect("a page")
    }

    async fn command(&self, act: SeatAct<'static>) {
        self.ports.command(TENANT, SeatInput { seat: SEAT, command: CommandId(1), act }).await.expect("an outcome");
    }

    fn customer(&self) -> (Arc<Socket>, Box<dyn Watch>) {
        let socket = Arc::<Socket>::default();
        (socket.clone(), Ingress::watch(&self.ports, TENANT, CONVERSATION, socket))
    }

    async fn desk(&self) -> (Arc<Socket>, Box<dyn Watch>) {
        self.command(SeatAct::SignIn).await;
        let socket = Arc::<Socket>::default();
        (socket.clone(), SeatPort::watch(&self.ports, TENANT, SEAT, socket))
    }

    fn has_desk(&self) -> bool {
        self.node.has_desk(TENANT, SEAT)
    }

    fn set_claims(&self, claims: &[u64]) {
        let claim = |id: &u64| OpenClaim {
            claim: ClaimId(*id),
            contact: ContactId(*id),
            conversation: CONVERSATION,
            wrap_up_until: None,
            parked: None,
            role: None,
            n: 1,
        };
        let seat = &mut self.node.log.lock().seat;
        (seat.presence, seat.claims) = (Presence::Ready, claims.iter().map(claim).collect());
    }
}

fn done(n: u32) -> Result<Outcome, PortError> {
    Ok(Outcome::Done { contact: ContactId(1), n })
}

fn assigned(id: u64) -> SeatNotice {
    SeatNotice::Assigned { claim: ClaimId(id), contact: ContactId(id), conversation: CONVERSATION }
}

#[tokio::test]
async fn answers_and_errors_arrive_as_they_were_given() {
    let [data, edge] = cluster([1, 0]).await;
    data.set_claims(&[4]);
    let seat = data.node.log.lock().seat.clone();
    assert_eq!(edge.ports.snapshot(TENANT, SEAT).await, Ok(seat));
    assert_eq!(edge.ports.catalogue(TENANT, SEAT).await, Some(mock::catalogue()));
    assert_eq!(edge.ports.context(TENANT, CONVERSATION).await, Some(mock::context()));
    assert_eq!(edge.ports.logic_version(TENANT).await, Err(PortError::Unknown));

    // One page that is longer than a link's window.
    let item = |n| TranscriptItem { n, at: Timestamp(5), item: Item::FromSeat { seat: SEAT }, body: vec![n as u8; 5_000].into() };
    let items: Vec<_> = (1..=1_000).map(item).collect();
    data.node.log.lock().items.clone_from(&items);
    assert!(edge.read(0).await == items, "the page differs");
}

#[tokio::test]
async fn items_and_positions_come_with_the_wake_up() {
    let [data, edge] = cluster([1, 0]).await;
    data.node.state.lock().position = Some(5);
    let (socket, watch) = edge.customer();
    assert_eq!(edge.read(0).await, []);
    let position = || edge.ports.standing(TENANT, CONVERSATION).map(|standing| standing.position);
    assert_eq!(position(), Some(5), "it is there after the first read");
    for n in 1..=2 {
        assert_eq!(edge.send(n.into()).await, done(n));
        until("a wake-up", || socket.0.lock().n == n).await;
    }

    // A page that is ready at once has needed no round trip. Pushed items expire, so a slow machine may need several tries.
    let mut event = 2;
    let page = loop {
        event += 1;
        assert!(event < 50, "no item was pushed");
        assert_eq!(edge.send(event.into()).await, done(event));
        until("a wake-up", || socket.0.lock().n == event).await;
        if let Some(page) = futures_util::FutureExt::now_or_never(edge.read(event - 1)) {
            break page;
        }
    };
    assert_eq!(page, data.read(event - 1).await);

    assert_eq!(data.node.state.lock().catch_ups, 1, "a new link catches up once");
    assert_eq!(edge.ports.catch_up(TENANT).await, Ok(()));
    assert_eq!(edge.read(event - 1).await, page);
    assert_eq!(data.node.state.lock().catch_ups, 2, "a read after a barrier goes to the host");

    data.node.state.lock().position = Some(2);
    until("the next position", || position() == Some(2)).await;
    drop(watch);
    until("the watch to end", || !data.node.has_customer()).await;
    assert_eq!(position(), None);
}

#[tokio::test]
async fn an_input_and_both_sockets_outlive_their_host() {
    let [first, second, edge] = cluster([1, 1, 0]).await;
    first.set_claims(&[4, 5]);
    let ((customer, _customer), (desk, _desk)) = (edge.customer(), edge.desk().await);
    until("the desk's claims", || desk.0.lock().notices.len() == 3).await;
    first.node.state.lock().is_stuck = true;
    let sent = edge.send(1);
    until("the input to be logged", || first.node.log.lock().items.len() == 1).await;
    first.set_claims(&[5, 6]);
    drop(first);

    assert_eq!(sent.await, Ok(Outcome::Duplicate { n: 1 }));
    until("the missed wake-up", || customer.0.lock().n == 1).await;
    until("the missed notices", || desk.0.lock().notices.len() >= 5).await;
    assert_eq!(desk.0.lock().notices[3..], [SeatNotice::Released { claim: ClaimId(4) }, assigned(6)]);
    assert_eq!(second.node.state.lock().acts, [SeatAct::LinkUp]);
}

#[tokio::test]
async fn a_seat_leaves_a_node_that_is_not_ready_and_does_not_go_back() {
    let [first, second, edge] = cluster([1, 1, 0]).await;
    let (_desk, watch) = edge.desk().await;
    until("a desk", || first.has_desk()).await;
    first.node.state.lock().is_unready = true;
    until("the desk to move", || second.has_desk() && !first.has_desk()).await;
    first.node.state.lock().is_unready = false;
    // Until others use the first node again.
    while first.node.state.lock().catch_ups == 0 {
        assert_eq!(edge.read(0).await, []);
    }
    drop(watch);
    edge.command(SeatAct::LinkDown).await;
    assert_eq!(second.node.state.lock().acts, [SeatAct::LinkUp, SeatAct::LinkDown]);
}

#[tokio::test]
async fn sockets_follow_a_tenant_away_from_their_node_and_back() {
    let [home, other] = cluster([1, 2]).await;
    home.set_claims(&[4]);
    let ((customer, _customer), (desk, _desk)) = (home.customer(), home.desk().await);
    other.node.state.lock().has_no_index = true;
    home.node.state.lock().is_stuck = true;
    let sent = home.send(1);
    home.set_claims(&[]);
    *home.routes.truth.lock() = 2;
    home.routes.known.send_replace(2);
    assert_eq!(sent.await, Ok(Outcome::Duplicate { n: 1 }));
    until("both watches to move", || other.node.has_customer() && other.has_desk()).await;
    until("what was missed", || customer.0.lock().n == 1 && desk.0.lock().notices.len() == 3).await;
    assert!(!home.node.has_customer() && !home.has_desk());
    assert_eq!(desk.0.lock().notices[1..], [assigned(4), SeatNotice::Released { claim: ClaimId(4) }]);

    // This time the node learns of the move only from its host's refusal.
    home.node.state.lock().is_stuck = false;
    other.node.state.lock().is_elsewhere = true;
    *home.routes.truth.lock() = 1;
    assert_eq!(home.send(2).await, done(2));
    until("both watches to return", || home.node.has_customer() && home.has_desk() && customer.0.lock().n == 2).await;
    assert_eq!(desk.0.lock().notices.len(), 3, "nothing is told twice");
}

#[tokio::test]
async fn a_replaced_desk_does_not_take_the_seat_down_and_a_dead_edge_does() {
    let [data, one, two] = cluster([1, 0, 0]).await;
    let (old, watch) = one.desk().await;
    until("a desk", || data.has_desk()).await;
    let (_new, new_watch) = two.desk().await;
    until("the first desk to be replaced", || old.0.lock().is_replaced).await;
    drop(watch);
    one.command(SeatAct::LinkDown).await;
    assert_eq!(data.node.state.lock().acts, [SeatAct::SignIn, SeatAct::SignIn]);

    two.wire.forget(data.wire.node());
    until("the loss to be reported", || !data.node.state.lock().lost.is_empty()).await;
    assert_eq!(data.node.state.lock().lost, [(TENANT, SEAT)]);
    assert!(!data.has_desk());
    drop(new_watch);
}

#[tokio::test]
async fn a_new_customer_needs_room_at_the_edge_and_at_the_shard() {
    let [data, edge] = cluster([1, 0]).await;
    let admit = || edge.ports.admit(TENANT, AccountId(1), CONVERSATION);
    data.node.state.lock().is_overloaded = true;
    assert_eq!(admit(), Ok(()));
    for _ in 0..2 {
        assert_eq!(edge.send(1).await, Err(PortError::Busy { retry_after: Millis(7_000) }));
    }
    data.node.state.lock().is_overloaded = false;
    assert_eq!((edge.send(1).await, edge.send(2).await), (done(1), done(2)));
    assert_eq!(data.node.state.lock().admitted, 1);

    edge.is_full.store(true, Ordering::Relaxed);
    assert_eq!(admit(), Err(Millis(500)));
    until("a customer with an open contact to pass", || admit().is_ok()).await;
}

#[tokio::test]
async fn a_suspension_wakes_the_tenants_sockets() {
    let [_data, edge] = cluster([1, 0]).await;
    let (socket, _watch) = edge.customer();
    for _ in 0..2 {
        edge.ports.set_lifecycle(TENANT, Err(PortError::Suspended));
    }
    assert_eq!((edge.ports.check_active(TENANT), socket.0.lock().wakes), (Err(PortError::Suspended), 1));
    assert_eq!(edge.ports.check_active(TenantId(2)), Ok(()));
    edge.ports.set_lifecycle(TENANT, Ok(()));
    assert_eq!(edge.ports.check_active(TENANT), Ok(()));
}
