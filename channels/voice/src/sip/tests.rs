//! The stack against a scripted peer, for orders of events that a whole node cannot be made to show.

use super::*;
use hickory_resolver::proto::op::{self, MessageType};
use hickory_resolver::proto::rr::rdata::{A, SRV};
use hickory_resolver::proto::rr::{RData, Record, RecordType};
use std::time::Duration;

const HOST: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
const SDP: &str = "v=0\r\nc=IN IP4 127.0.0.1\r\nm=audio 4000 RTP/AVP 0\r\n";

struct Open(mpsc::Sender<Invite>);

impl Owner for Open {
    fn knows(&self, _: IpAddr) -> bool {
        true
    }

    fn has_call_with(&self, _: IpAddr) -> bool {
        false
    }

    fn is_available(&self) -> bool {
        true
    }

    fn invited(self: Arc<Self>, invite: Invite) {
        assert!(self.0.try_send(invite).is_ok());
    }
}

struct Peer {
    stack: Arc<Stack>,
    socket: UdpSocket,
    invites: mpsc::Receiver<Invite>,
    _owner: Arc<Open>,
}

impl Peer {
    async fn new(network: Network) -> Self {
        let stack = Stack::start_with((HOST, 0).into(), None, None, 90, network).await.expect("a stack");
        let (sender, invites) = mpsc::channel(4);
        let owner = Arc::new(Open(sender));
        stack.serve(Arc::downgrade(&owner) as _);
        Self { stack, socket: UdpSocket::bind((HOST, 0)).await.expect("a port"), invites, _owner: owner }
    }

    fn address(&self) -> SocketAddr {
        self.socket.local_addr().expect("bound")
    }

    fn session(&self) -> Session {
        self.stack.session(HOST, 5_000, Options::default())
    }

    fn send(&self, bytes: &[u8]) {
        self.stack.receive(Message::read(bytes).expect("a message"), &self.stack.datagrams(self.address()));
    }

    fn request(&self, (number, method): (u32, &str), to: &str, extra: &str, body: &str) {
        let head = format!(
            "{method} sip:1@b SIP/2.0\r\nVia: SIP/2.0/UDP a;rport;branch=z9hG4bK{number}\r\nFrom: <sip:2@a>;tag=a\r\nTo: {to}\r\n\
             Call-ID: a\r\nCSeq: {number} {method}\r\n"
        );
        self.send((head + &message::ending(extra, body)).as_bytes());
    }

    /// The next message with this CSeq, other than 100 Trying.
    async fn next(&self, sequence: &str) -> Message {
        let mut bytes = [0; 4_096];
        loop {
            let length = tokio::time::timeout(Duration::from_secs(20), self.socket.recv(&mut bytes)).await.expect(sequence);
            match Message::read(&bytes[..length.expect("read")]) {
                Some(message) if message.header("CSeq") == sequence && message.status() != Some(100) => return message,
                _ => {}
            }
        }
    }

    async fn take(&mut self) -> Leg {
        let invite = self.invites.recv().await.expect("a call");
        invite.take(self.session()).expect("taken").start(Peers::default(), |_| {})
    }
}

#[tokio::test]
async fn a_reliable_response_is_repeated_and_the_answer_waits_for_its_prack() {
    let mut peer = Peer::new(Network::default()).await;
    peer.request((1, "INVITE"), "<sip:1@b>", "Require: 100rel\r\n", SDP);
    let leg = peer.take().await;
    leg.early_media().await;
    leg.answer().await;
    let early = peer.next("1 INVITE").await;
    assert!(early.status() == Some(183) && early.sdp().is_some());
    assert_eq!(peer.next("1 INVITE").await.to_bytes(), early.to_bytes());
    let rseq = early.number("RSeq").expect("reliable");
    for (number, rseq, status) in [(2, rseq + 1, 481), (3, rseq, 200)] {
        peer.request((number, "PRACK"), early.header("To"), &format!("RAck: {rseq} 1 INVITE\r\n"), "");
        assert_eq!(peer.next(&format!("{number} PRACK")).await.status(), Some(status));
    }
    assert_eq!(peer.next("1 INVITE").await.status(), Some(200));
    peer.request((4, "BYE"), early.header("To"), "Reason: SIP;cause=200, Q.850;cause=16\r\n", "");
    peer.next("4 BYE").await;
    assert_eq!(leg.summary().reason, "Q.850;cause=16");
}

#[tokio::test]
async fn an_invite_that_is_repeated_and_cancelled_before_it_is_taken_ends_once() {
    let mut peer = Peer::new(Network::default()).await;
    ["INVITE", "INVITE", "CANCEL"].into_iter().for_each(|method| peer.request((1, method), "<sip:1@b>", "", ""));
    assert_eq!(peer.next("1 CANCEL").await.status(), Some(200));
    peer.take().await.answer().await;
    assert_eq!(peer.next("1 INVITE").await.status(), Some(487));
    assert!(peer.invites.is_empty());
}

#[tokio::test]
async fn a_next_hop_that_responds_too_late_is_cancelled_along_the_same_route() {
    let (peer, (sender, mut events)) = (Peer::new(Network::default()).await, mpsc::channel(4));
    let mut call = Outgoing::new(peer.stack.datagrams(peer.address()), "sip:1@b".into(), "sip:2@a".into(), Peers::default());
    (call.patience, call.route) = (Some(Duration::from_millis(1)), vec!["sip:core;lr".into()]);
    let _leg = peer.stack.dial(call, peer.session(), move |event| sender.try_send(event).expect("room"));
    assert!(matches!(events.recv().await, Some(Event::Ended(End::Unreachable))));
    let invite = peer.next("1 INVITE").await;
    peer.send(&invite.refusal(180, "", peer.stack.bound));
    let cancel = peer.next("1 CANCEL").await;
    assert_eq!([cancel.header("Via"), cancel.header("Route")], [invite.header("Via"), "<sip:core;lr>"]);
    assert!(events.is_empty());
}

#[tokio::test]
async fn an_inner_peer_is_told_the_inner_address_in_marked_packets() {
    let peer = Peer::new(Network { inner: Some(([10, 0, 0, 5].into(), vec![HOST.into()])), dscp: 24, name_server: None }).await;
    let call = Outgoing::new(peer.stack.datagrams(peer.address()), "sip:1@b".into(), "sip:2@a".into(), Peers::default());
    let _leg = peer.stack.dial(call, peer.session(), |_| {});
    let invite = peer.next("1 INVITE").await.redacted();
    assert!(["UDP 10.0.0.5:", "@10.0.0.5:", "c=IN IP4 10.0.0.5"].iter().all(|text| invite.contains(text)), "{invite}");
    assert_eq!(peer.stack.advertised_to([192, 0, 2, 1].into()), HOST);
    assert_eq!(socket2::SockRef::from(&peer.stack.udp).tos_v4().expect("read"), 96);
}

#[tokio::test]
async fn srv_records_give_the_order_and_a_silent_address_comes_last() {
    let server = UdpSocket::bind((HOST, 0)).await.expect("a port");
    let Peer { stack, .. } = Peer::new(Network { name_server: server.local_addr().ok(), ..Network::default() }).await;
    tokio::spawn(async move {
        let mut bytes = [0; 1_024];
        while let Ok((length, from)) = server.recv_from(&mut bytes).await {
            let mut message = op::Message::from_vec(&bytes[..length]).expect("a query");
            let (name, kind) = (message.queries[0].name().clone(), message.queries[0].query_type());
            let service =
                |priority| RData::SRV(SRV::new(priority, 0, 7_000 + priority, "a.carrier.test.".parse().expect("a name")));
            let data = match kind {
                RecordType::SRV if name.to_ascii() == "_sip._udp.carrier.test." => vec![service(2), service(1)],
                RecordType::A => vec![RData::A(A::new(127, 0, 0, 1))],
                _ => Vec::new(),
            };
            message.metadata.message_type = MessageType::Response;
            message.add_answers(data.into_iter().map(|data| Record::from_rdata(name.clone(), 60, data)));
            server.send_to(&message.to_vec().expect("written"), from).await.expect("sent");
        }
    });
    let ports = async |uri| {
        let found = stack.resolve(&Target::parse(uri, &Default::default()).expect("a URI")).await.expect("found");
        found.iter().map(SocketAddr::port).collect::<Vec<_>>()
    };
    assert_eq!(ports("sip:carrier.test").await, [7_001, 7_002]);
    assert_eq!(ports("sip:carrier.test:5080").await, [5_080]);
    assert_eq!(ports("sips:carrier.test").await, [5_061]);
    stack.locator.note((HOST, 7_001).into(), Transport::Udp, false);
    assert_eq!(ports("sip:carrier.test").await, [7_002, 7_001]);
}

#[test]
fn a_redacted_message_has_no_secret() {
    for (method, rest) in [
        ("INVITE", "proxy-authorization: Digest\r\n response=\"4711\"\r\n\r\n"),
        ("INVITE", "c: application/sdp\r\n\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 INLINE:4711\r\nk=clear:4711\r\n"),
        ("INFO", "c: application/dtmf-relay\r\n\r\nSignal=4711"),
    ] {
        let text = Message::read(format!("{method} sip:a SIP/2.0\r\ni: kept\r\n{rest}").as_bytes()).expect("read").redacted();
        assert!(text.contains("kept") && !text.contains("4711"), "{text}");
    }
}
