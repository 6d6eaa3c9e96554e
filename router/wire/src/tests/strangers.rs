//! Who is refused, and that both sides can name it: keys, certificates, clusters, versions, doubles, and bytes that are no frames.
//!
//! Nodes meet on the net in memory, in virtual time (`start_paused`). A peer that breaks the rules is QUIC by hand with a good key.

use super::net::Net;
use crate::config::{Config, Limits};
use crate::frame::{Ask, Beat, Done, End, Frame, Hello, Item, Open, VERSION};
use crate::keys::{Identity, KeyFiles, KeyId};
use crate::link::{Ended, LinkId};
use crate::links::{LinkHandle, LinkHost};
use crate::node::NodeWire;
use crate::parting::{Cause, Fault};
use crate::planted::{Fault as Planted, plant};
use crate::trust::{AllowList, Trust};
use crate::view::Standing;
use bytes::{Bytes, BytesMut};
use quinn::crypto::rustls::QuicClientConfig;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{NodeId, Timestamp};
use tokio::time::{sleep, timeout};

/// Longer than any time-out of the transport.
const LONG: Duration = Duration::from_secs(20);

pub(super) fn in_virtual_time(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime").block_on(test);
}

/// What nodes write to their logs, as people read it.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().expect("a log").extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Runs a test and gives back the lines that its nodes logged.
pub(super) fn logged(test: impl Future<Output = ()>) -> Vec<String> {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(move || writer.clone()).finish();
    tracing::subscriber::with_default(subscriber, || in_virtual_time(test));
    let bytes = log.0.lock().expect("a log").clone();
    String::from_utf8(bytes).expect("text").lines().map(str::to_owned).collect()
}

/// Whether a line about the node that listens at this port has these words.
fn names(log: &[String], port: u16, words: &str) -> bool {
    log.iter().any(|line| line.contains(&format!("address={}", at(port))) && line.contains(words))
}

pub(super) fn key() -> Identity {
    KeyFiles::make(Timestamp(0), 365 * 1_000).and_then(|files| files.identity()).expect("a key")
}

pub(super) fn at(port: u16) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], port))
}

/// Waits, in virtual time, for what must come.
pub(super) async fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let waiting = async {
        loop {
            if let Some(found) = look() {
                return found;
            }
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(LONG, waiting).await.unwrap_or_else(|_| panic!("waited in vain for {what}"))
}

pub(super) fn is_up(wire: &NodeWire, peer: u64) -> Option<()> {
    wire.peers().iter().any(|view| view.node.0 == peer && view.standing.is_up()).then_some(())
}

async fn fault(wire: &NodeWire, cause: Cause) -> Fault {
    until(&format!("{cause:?} at node {}", wire.node()), || wire.faults().into_iter().find(|fault| fault.why.cause == cause)).await
}

/// Two nodes, 1 and 2, of which the first one dials; `change` has both configurations in hand, the second one's first.
async fn meet(net: &Arc<Net>, change: impl FnOnce(&mut Config, &mut Config)) -> (NodeWire, NodeWire) {
    let (one, two) = (key(), key());
    let list = AllowList::new().allow(one.key(), NodeId(1)).allow(two.key(), NodeId(2));
    let mut first = Config::new(7, NodeId(1), 100, one, list.clone());
    let mut second = Config::new(7, NodeId(2), 100, two, list);
    change(&mut second, &mut first);
    let start = |config, port| NodeWire::start_on(config, quinn::EndpointConfig::default(), net.socket(at(port))).expect("a wire");
    let (first, second) = (start(first, 1), start(second, 2));
    first.meet(NodeId(2), at(2));
    (first, second)
}

/// Both sides name the cause, in their lists of faults and in their logs.
fn refused(cause: Cause, words: &str, change: impl FnOnce(&mut Config, &mut Config)) {
    let log = logged(async {
        let (one, two) = meet(&Net::new(1), change).await;
        let (here, there) = (fault(&one, cause).await, fault(&two, cause).await);
        assert!(here.why.by_peer != there.why.by_peer, "one of them said it: {here:?}, {there:?}");
        assert!(here.why.text.contains(words), "{words:?} is not in {here:?}");
        assert!(there.why.text.contains(words), "{words:?} is not in {there:?}");
    });
    assert!(names(&log, 1, words) && names(&log, 2, words), "one log does not say {words:?}: {log:#?}");
}

#[test]
fn a_key_on_no_list_is_refused_by_name() {
    let stranger = key();
    let name = stranger.key().to_string();
    refused(Cause::Distrusted, &name, |config, _| config.identity = stranger);
}

#[test]
fn a_node_that_its_peer_does_not_know_hears_so() {
    refused(Cause::Distrusted, "not on this cluster's allow-list", |config, one| {
        config.allow = AllowList::new().allow(config.identity.key(), NodeId(2));
        assert!(config.allow.node_of(one.identity.key()).is_err());
    });
}

#[test]
fn a_revoked_key_is_refused_as_revoked() {
    refused(Cause::Distrusted, "of node 1 was revoked", |config, one| {
        config.allow = config.allow.clone().revoke(one.identity.key())
    });
}

#[test]
fn expired_and_future_certificates_are_refused() {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).expect("after 1970").as_millis() as u64;
    let day = 86_400_000;
    for (from, words) in [(now - 3 * day, "expired"), (now + 2 * day, "not valid yet")] {
        let files = KeyFiles::make(Timestamp(from), 1).expect("a key");
        refused(Cause::Distrusted, words, |config, one| {
            config.identity = files.identity().expect("a key");
            one.allow = one.allow.clone().allow(files.id, NodeId(2));
        });
    }
}

#[test]
fn another_cluster_is_refused_by_name() {
    refused(Cause::Cluster, "belongs to cluster", |config, _| config.cluster = 8);
}

#[test]
fn a_node_behind_anothers_address_is_refused() {
    refused(Cause::WrongNode, "calls itself node 3", |config, _| config.node = NodeId(3));
}

#[test]
fn another_node_than_the_one_that_was_dialled_is_refused_and_hears_so() {
    let words = "node 2 answers where node 3 was expected";
    let log = logged(async {
        let (one, two) = meet(&Net::new(1), |_, _| {}).await;
        until("the right connection", || is_up(&one, 2)).await;
        one.meet(NodeId(3), at(2));
        for wire in [&one, &two] {
            assert!(fault(wire, Cause::WrongNode).await.why.text.contains(words));
        }
        assert!(is_up(&one, 2).is_some() && is_up(&one, 3).is_none(), "{:?}", one.peers());
    });
    assert!(names(&log, 1, words) && names(&log, 2, words), "{log:#?}");
}

#[test]
fn an_earlier_process_of_a_node_is_refused_and_both_hear_of_it() {
    let log = logged(async {
        let net = Net::new(1);
        let (one, two) = (key(), key());
        let list = AllowList::new().allow(one.key(), NodeId(1)).allow(two.key(), NodeId(2));
        let start = |node: u64, incarnation, identity: &Identity, port| {
            let config = Config::new(7, NodeId(node), incarnation, identity.clone(), list.clone());
            NodeWire::start_on(config, quinn::EndpointConfig::default(), net.socket(at(port))).expect("a wire")
        };
        let (peer, old) = (start(1, 1, &one, 1), start(2, 5, &two, 2));
        old.meet(NodeId(1), at(1));
        until("the first process", || is_up(&peer, 2)).await;
        let new = start(2, 6, &two, 3);
        new.meet(NodeId(1), at(1));
        until("the second one", || peer.peers().iter().any(|view| view.incarnation == 6).then_some(())).await;
        let (here, there) = (fault(&peer, Cause::Superseded).await, fault(&old, Cause::Superseded).await);
        assert!(there.why.by_peer && there.why.text.contains("node 2"), "{there:?}");
        assert_eq!(here.node, Some(NodeId(2)), "{here:?}");
        // The old one tries again, and is told again; the new one stays.
        until("another refusal", || old.faults().iter().any(|fault| fault.times > 2).then_some(())).await;
        assert!(peer.peers().iter().all(|view| view.incarnation == 6 && view.standing.is_up()), "{:?}", peer.peers());
    });
    let words = "a newer process of node 2 connected";
    assert!(names(&log, 1, words) && names(&log, 2, words), "{log:#?}");
    let words = "two processes use the identity of node 2";
    assert!(names(&log, 1, words) && names(&log, 2, words), "{log:#?}");
}

#[test]
fn keys_are_replaced_while_requests_run() {
    in_virtual_time(async {
        let net = Net::new(1);
        let (one, two) = meet(&net, |_, _| {}).await;
        until("a connection", || is_up(&one, 2)).await;
        let (old, new) = (two_key(&one), key());
        let both = one_list(&one).allow(new.key(), NodeId(2));
        one.allow(both.clone());
        two.meet(NodeId(1), at(1));
        two.show(new.clone());
        until("a connection with the new key", || (one.peers()[0].connections == 2).then_some(())).await;
        one.allow(both.revoke(old));
        sleep(LONG).await;
        assert!(is_up(&one, 2).is_some() && is_up(&two, 1).is_some(), "the new key carries on: {:?}", one.faults());
        // Without the new one there is nothing left to believe.
        one.allow(one_list(&one).revoke(new.key()));
        until("the end", || matches!(two.peers()[0].standing, Standing::Down { .. }).then_some(())).await;
        assert!(fault(&two, Cause::Distrusted).await.why.text.contains("was revoked"));
    });
}

fn one_list(wire: &NodeWire) -> AllowList {
    (*wire.core().trust.list()).clone()
}

fn two_key(wire: &NodeWire) -> KeyId {
    wire.core().peers()[0].current().expect("a connection").key
}

/// A peer made by hand, with a good key.
struct Hand {
    endpoint: quinn::Endpoint,
    client: quinn::ClientConfig,
    quic: quinn::Connection,
    control: quinn::SendStream,
}

impl Hand {
    /// A node 1, and a connection to it from node 2 that says nothing yet.
    async fn reach(net: &Arc<Net>) -> (NodeWire, Self) {
        let (one, two) = (key(), key());
        let list = AllowList::new().allow(one.key(), NodeId(1)).allow(two.key(), NodeId(2));
        let config = Config::new(7, NodeId(1), 1, one, list.clone());
        let wire = NodeWire::start_on(config, quinn::EndpointConfig::default(), net.socket(at(1))).expect("a wire");
        let client = QuicClientConfig::try_from(Trust::new(two, list).client().expect("TLS")).expect("QUIC");
        let client = quinn::ClientConfig::new(Arc::new(client));
        let runtime = Arc::new(quinn::TokioRuntime);
        let endpoint =
            quinn::Endpoint::new_with_abstract_socket(quinn::EndpointConfig::default(), None, net.socket(at(2)), runtime);
        let endpoint = endpoint.expect("an endpoint");
        let (quic, control) = Self::connect(&endpoint, &client).await;
        (wire, Self { endpoint, client, quic, control })
    }

    async fn connect(endpoint: &quinn::Endpoint, client: &quinn::ClientConfig) -> (quinn::Connection, quinn::SendStream) {
        let connecting = endpoint.connect_with(client.clone(), at(1), "tidegate").expect("an attempt");
        let quic = connecting.await.expect("a connection");
        let control = quic.open_uni().await.expect("a stream");
        (quic, control)
    }

    /// The same node over another connection.
    async fn again(&self) -> Self {
        let (quic, control) = Self::connect(&self.endpoint, &self.client).await;
        let mut again = Self { endpoint: self.endpoint.clone(), client: self.client.clone(), quic, control };
        again.say(Frame::Hello(hello())).await;
        again
    }

    /// Greets node 1 as node 2.
    async fn greet(net: &Arc<Net>, change: impl FnOnce(&mut Hello)) -> (NodeWire, Self) {
        let (wire, mut hand) = Self::reach(net).await;
        let mut hello = hello();
        change(&mut hello);
        hand.say(Frame::Hello(hello)).await;
        (wire, hand)
    }

    async fn say(&mut self, frame: Frame) {
        let mut bytes = BytesMut::new();
        frame.write(&mut bytes);
        self.write(&bytes).await;
    }

    async fn write(&mut self, bytes: &[u8]) {
        // The other side may have had enough already.
        let _ = self.control.write_all(bytes).await;
    }

    /// The connection ends, and both sides say why.
    async fn parts_by(self, wire: &NodeWire, cause: Cause, words: &str) {
        let end = timeout(LONG, self.quic.closed()).await.expect("an end").to_string();
        let fault = fault(wire, cause).await;
        assert!(end.contains(words), "{words:?} is not in {end:?}");
        assert!(fault.why.text.contains(words), "{words:?} is not in {fault:?}");
    }
}

fn hello() -> Hello {
    Hello {
        version_oldest: VERSION,
        version_newest: VERSION,
        cluster: 7,
        node: 2,
        incarnation: 1,
        release: "by hand".into(),
        requests_max: 10,
        body_max_bytes: 1_000_000,
        link_messages: 10,
        link_bytes: 10_000,
        streams: 2,
    }
}

#[test]
fn versions_too_far_apart_are_refused_by_name() {
    for (oldest, newest) in [(VERSION + 1, VERSION + 4), (0, 0)] {
        in_virtual_time(async move {
            let change = |hello: &mut Hello| (hello.version_oldest, hello.version_newest) = (oldest, newest);
            let (wire, hand) = Hand::greet(&Net::new(1), change).await;
            hand.parts_by(&wire, Cause::Version, &format!("supports protocol versions {oldest} to {newest}")).await;
        });
    }
}

#[test]
fn a_later_release_that_still_speaks_ours_is_welcome() {
    in_virtual_time(async {
        let (wire, _hand) = Hand::greet(&Net::new(1), |hello| hello.version_newest = VERSION + 9).await;
        until("the connection", || is_up(&wire, 2)).await;
        assert_eq!(wire.peers()[0].version, VERSION);
    });
}

#[test]
fn what_is_no_frame_ends_the_connection_by_name() {
    let body = Limits::default().body_bytes;
    let too_long = |bytes: usize| {
        let mut frame = BytesMut::new();
        prost::encoding::encode_varint(bytes as u64, &mut frame);
        frame.to_vec()
    };
    let again = |frame: Frame| {
        let mut bytes = BytesMut::new();
        frame.write(&mut bytes);
        bytes.to_vec()
    };
    let cases = [
        (too_long(body + 2_000), "the limit is"),
        (too_long(body * 10), "the limit is"),
        (vec![0xFF; 16], "length cannot be read"),
        (vec![3, 0xFF, 0xFF, 0xFF], "cannot be read"),
        // A frame of kind 500.
        (vec![4, 0xA2, 0x1F, 1, 0], "unknown kind"),
        (vec![0], "unknown kind"),
        (again(Frame::Hello(Hello::default())), "second greeting"),
    ];
    for (bytes, words) in cases {
        in_virtual_time(async move {
            let (wire, mut hand) = Hand::greet(&Net::new(1), |_| {}).await;
            until("the connection", || is_up(&wire, 2)).await;
            hand.write(&bytes).await;
            hand.parts_by(&wire, Cause::BadFrame, words).await;
        });
    }
}

#[test]
fn a_stream_that_ends_within_a_frame_is_named() {
    in_virtual_time(async {
        let (wire, mut hand) = Hand::greet(&Net::new(1), |_| {}).await;
        hand.write(&[200, 1, 7, 7, 7]).await;
        hand.control.finish().expect("an open stream");
        hand.parts_by(&wire, Cause::BadFrame, "ended within a frame").await;
    });
}

#[test]
fn silence_instead_of_a_greeting_is_named() {
    in_virtual_time(async {
        let (wire, hand) = Hand::reach(&Net::new(1)).await;
        hand.parts_by(&wire, Cause::NoGreeting, "the greeting timed out").await;
    });
}

/// Never answers.
struct Slow;

impl Service for Slow {
    fn serve(&self, _: NodeId, _: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        Box::pin(std::future::pending())
    }
}

#[test]
fn a_request_that_comes_twice_is_named() {
    in_virtual_time(async {
        let (wire, mut hand) = Hand::greet(&Net::new(1), |_| {}).await;
        wire.serve(ServiceId::Control, Arc::new(Slow));
        let ask = Frame::Ask(Ask { number: 3, service: 5, cell: 0, deadline_ms: 10_000, body: Bytes::new() });
        hand.say(ask.clone()).await;
        until("the request", || (wire.counts().served == 1).then_some(())).await;
        hand.say(ask).await;
        hand.parts_by(&wire, Cause::BadFrame, "request 3 came twice").await;
        assert_eq!(wire.counts().served, 1);
    });
}

/// Frames of links that nobody opened, and of ones against the rules, harm nobody: the connection goes on.
#[test]
fn frames_of_strange_links_harm_nothing() {
    in_virtual_time(async {
        let (wire, mut hand) = Hand::greet(&Net::new(1), |_| {}).await;
        hand.say(Frame::Item(Item { link: 9, term: 1, number: 1, body: Bytes::from_static(b"x") })).await;
        hand.say(Frame::Done(Done { link: u64::MAX, term: 1, received: 3, done: 9 })).await;
        hand.say(Frame::End(End { link: 4, reason: 99, term: 0 })).await;
        hand.say(Frame::Open(Open { link: 11, cell: 1, term: 1 })).await;
        hand.say(Frame::Beat(Beat { said: Vec::new() })).await;
        until("the frames", || (wire.counts().frames >= 5).then_some(())).await;
        assert!(is_up(&wire, 2).is_some() && hand.quic.close_reason().is_none(), "{:?}", wire.faults());
    });
}

/// Takes every link and keeps it.
#[derive(Default)]
pub(super) struct Keeper(pub Mutex<Vec<(LinkId, LinkHandle)>>);

impl LinkHost for Keeper {
    fn open(&self, _: NodeId, id: LinkId, link: LinkHandle) -> Result<(), Refused> {
        self.0.lock().expect("a list").push((id, link));
        Ok(())
    }
}

/// Messages that come again, of an older term, and with a gap: none is taken twice, and the last one ends its link alone, by name.
#[test]
fn messages_that_do_not_follow_are_not_taken() {
    let log = logged(async {
        let (wire, mut hand) = Hand::greet(&Net::new(1), |_| {}).await;
        let keeper = Arc::new(Keeper::default());
        wire.host_links(keeper.clone());
        let item = |term, number| Frame::Item(Item { link: 3, term, number, body: Bytes::from_static(b"x") });
        hand.say(Frame::Open(Open { link: 3, cell: 1, term: 5 })).await;
        for frame in [item(5, 1), item(5, 1), item(4, 2), item(5, 2)] {
            hand.say(frame).await;
        }
        let (_, link) = until("the link", || keeper.0.lock().expect("a list").first().cloned()).await;
        for number in 1..=2 {
            assert_eq!(link.receive().await, Some((number, Bytes::from_static(b"x"))));
        }
        assert_eq!((link.dropped().repeated, link.dropped().stale), (1, 1));
        hand.say(item(5, 4)).await;
        assert_eq!(link.ended().await, Ended::Breach);
        sleep(Duration::from_secs(1)).await;
        assert!(is_up(&wire, 2).is_some() && hand.quic.close_reason().is_none(), "{:?}", wire.faults());
    });
    assert!(log.iter().any(|line| line.contains("peer=2") && line.contains("violated the link protocol")), "{log:#?}");
}

/// Counts the links that it is offered.
struct Offered(AtomicU64);

impl LinkHost for Offered {
    fn open(&self, _: NodeId, _: LinkId, _: LinkHandle) -> Result<(), Refused> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}

/// How often a link is offered whose `Open` comes once more, late, over an older connection, after the link has ended.
fn offers_of_one_link() -> u64 {
    let offered = Arc::new(Offered(AtomicU64::new(0)));
    let host = offered.clone();
    in_virtual_time(async move {
        let (wire, mut old) = Hand::greet(&Net::new(1), |_| {}).await;
        wire.host_links(host);
        until("the first connection", || is_up(&wire, 2)).await;
        let mut new = old.again().await;
        until("the second one", || (wire.peers()[0].connections == 2).then_some(())).await;
        let open = Frame::Open(Open { link: 3, cell: 1, term: 1 });
        new.say(open.clone()).await;
        until("the link to end", || (wire.counts().frames >= 1 && wire.core().peers()[0].links.lengths().0 == 0).then_some(()))
            .await;
        let frames = wire.counts().frames;
        old.say(open).await;
        until("the late frame", || (wire.counts().frames > frames).then_some(())).await;
    });
    offered.0.load(Ordering::Relaxed)
}

#[test]
fn a_late_open_brings_no_link_back() {
    assert_eq!(offers_of_one_link(), 1);
    plant(Some(Planted::OldOpenTaken));
    let planted = offers_of_one_link();
    plant(None);
    assert_eq!(planted, 2, "the planted fault is not seen");
}

#[test]
fn random_datagrams_do_nothing() {
    in_virtual_time(async {
        let net = Net::new(1);
        let (one, _two) = meet(&net, |_, _| {}).await;
        until("a connection", || is_up(&one, 2)).await;
        let stranger = net.socket(at(9));
        for length in [0, 1, 20, 1_200, 4_000] {
            let contents = vec![0xC3; length];
            let transmit =
                quinn::udp::Transmit { destination: at(1), ecn: None, contents: &contents, segment_size: None, src_ip: None };
            stranger.try_send(&transmit).expect("the net takes everything");
        }
        sleep(LONG).await;
        assert!(is_up(&one, 2).is_some(), "{:?}", one.faults());
    });
}
