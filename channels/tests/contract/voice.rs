//! The voice channel under the contract, called by a scripted SIP trunk over UDP.
//!
//! To say something is to make a call. The id is its `Call-ID`, and the text is the caller's display name: without a speech service,
//! no other words of a caller enter the log. A repetition is the same INVITE again, from a caller who has missed the 200.
//! [`Line::EXEMPT`] lists what does not apply, and why.

use crate::contract::every::{Answer, Case, Channel, attack_socket, contract, refusal_by_admission_control_is_told};
use crate::contract::hosted::{SECRET_FILE, account, checked, eventually, host};
use crate::contract::support::Reference;
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use tidegate_channels::Node;
use tidegate_channels::channel::{Channel as _, Host, Running};
use tidegate_channels::gauges::Gauge;
use tidegate_model::call::{CallEvent, CallView, party};
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, NodeId, SeatId, TenantId};
use tidegate_voice::{SipMessage, Voice};
use tokio::net::UdpSocket;

/// The most that UDP carries.
const DATAGRAM_BYTES_MAX: usize = 65_507;

/// A single node, whose callers wait because no agent is signed in.
impl Node for Reference {
    fn id(&self) -> NodeId {
        NodeId(1)
    }

    fn is_ready(&self, _: TenantId) -> bool {
        true
    }

    fn leads(&self, _: TenantId) -> bool {
        true
    }

    fn hears(&self, _: NodeId) -> bool {
        false
    }

    fn call(&self, _: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>> {
        Box::pin(std::future::ready(Ok(self.call_view(conversation))))
    }

    fn calls(&self, _: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>> {
        Box::pin(std::future::ready(Ok(self.open_calls().into_iter().filter_map(|id| self.call_view(id)).collect())))
    }

    fn on_engaged(&self, _: Arc<dyn Fn(TenantId, ConversationId) + Send + Sync>) {}

    fn hold_seat(&self, _: TenantId, _: SeatId) {}

    fn ask(&self, _: NodeId, _: Vec<u8>) -> BoxFuture<Option<Vec<u8>>> {
        Box::pin(std::future::ready(None))
    }

    fn answer_with(&self, _: Box<dyn Fn(Vec<u8>) -> BoxFuture<Vec<u8>> + Send + Sync>) {}
}

/// A running line, and the trunk that calls it.
struct Line {
    port: Reference,
    running: Box<dyn Running>,
    address: SocketAddr,
    trunk: UdpSocket,
    /// Where the trunk asks for RTCP. It wants no audio.
    media: UdpSocket,
    /// The last call, if it was answered. It is acknowledged and hung up before the next one.
    answered: Option<Call>,
    probes: u32,
}

/// The headers that all requests of a call share.
#[derive(Clone, Debug)]
struct Call {
    id: String,
    from: String,
    /// With the line's tag, once it has answered.
    to: String,
}

fn number(who: usize) -> String {
    format!("+1555010{who}")
}

fn status(response: &SipMessage) -> u16 {
    response.start.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a response")
}

impl Call {
    fn new(who: usize, id: String, name: &str) -> Self {
        Self { id, from: format!("\"{name}\" <sip:{}@127.0.0.1>;tag=1", number(who)), to: "<sip:800@127.0.0.1>".to_owned() }
    }

    fn is_answered_by(&self, response: &SipMessage, method: &str) -> bool {
        response.header("Call-ID") == self.id && response.header("CSeq").ends_with(method)
    }

    fn conversation(&self) -> ConversationId {
        Host::conversation(&account(), &self.id)
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        self.running.stop();
    }
}

impl Line {
    async fn send(&self, method: &str, call: &Call) {
        let (Call { id, from, to }, line) = (call, self.address);
        let (trunk, media) = (self.trunk.local_addr().expect("an address"), self.media.local_addr().expect("an address").port());
        let offer = format!(
            "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\n\
             m=audio {media} RTP/AVP 0\r\na=rtcp:{media}\r\na=sendonly\r\n"
        );
        let (kind, body) = if method == "INVITE" { ("Content-Type: application/sdp\r\n", &*offer) } else { ("", "") };
        let (sequence, length) = (if method == "BYE" { 2 } else { 1 }, body.len());
        let request = format!(
            "{method} sip:800@{line} SIP/2.0\r\nVia: SIP/2.0/UDP {trunk};branch=z9hG4bK-{id}-{method}\r\nMax-Forwards: 70\r\n\
             From: {from}\r\nTo: {to}\r\nCall-ID: {id}\r\nCSeq: {sequence} {method}\r\nContact: <sip:trunk@{trunk}>\r\n\
             {kind}Content-Length: {length}\r\n\r\n{body}"
        );
        self.trunk.send(request.as_bytes()).await.expect("sent");
    }

    async fn receive(&self) -> SipMessage {
        let mut datagram = [0; 4_096];
        loop {
            let length = eventually("a SIP response", self.trunk.recv(&mut datagram)).await.expect("a datagram");
            // Keep-alives are no messages.
            if let Some(message) = SipMessage::read(&datagram[..length]) {
                return message;
            }
        }
    }

    /// The next response to a request with a status of `least` or more. Those to earlier requests may still be repeated.
    async fn response(&self, method: &str, call: &Call, least: u16) -> SipMessage {
        loop {
            let response = self.receive().await;
            if call.is_answered_by(&response, method) && status(&response) >= least {
                return response;
            }
        }
    }

    /// Asks with OPTIONS whether the line is alive, and returns what came before the answer. The line reads datagrams in order, so
    /// it has then seen all earlier ones.
    async fn probe(&mut self) -> Vec<SipMessage> {
        self.probes += 1;
        let (probe, mut before) = (Call::new(0, format!("probe-{}", self.probes), "trunk"), Vec::new());
        self.send("OPTIONS", &probe).await;
        loop {
            let response = self.receive().await;
            if probe.is_answered_by(&response, "OPTIONS") {
                assert_eq!(status(&response), 200);
                return before;
            }
            before.push(response);
        }
    }

    async fn hang_up(&mut self) {
        let Some(call) = self.answered.take() else { return };
        self.send("ACK", &call).await;
        self.send("BYE", &call).await;
        assert_eq!(status(&self.response("BYE", &call, 200).await), 200);
        self.settled(call.conversation()).await;
    }

    /// Waits for a call's end in the log. Its contact must not outlive it.
    async fn settled(&self, conversation: ConversationId) {
        eventually("the end of a call", self.port.until(|| !self.port.open_calls().contains(&conversation))).await;
        assert!(self.port.call_view(conversation).expect("a conversation").contact.is_none());
    }
}

impl Channel for Line {
    const EXEMPT: &[Case] = &[
        // A call does not survive its node, so a later INVITE is a new call. See `a_call_that_a_restart_cuts_is_ended_once`.
        Case::RepetitionAfterRestart,
        // For the same reason nobody repeats a call's events but its actor, which draws their ids at random.
        Case::SameEventIds,
        // A caller cannot send again, so the line waits for a busy log. See `a_call_waits_for_a_busy_log`.
        Case::RefusalByBusyLog,
    ];

    async fn open(port: &Reference) -> Self {
        let settings = json!({
            "numbers": ["800"], "sip": { "listen": "127.0.0.1:0", "media_timeout_s": u16::MAX },
            "trunk": [{ "addresses": ["127.0.0.1"], "username": "trunk", "password_file": SECRET_FILE }],
        });
        let ((accounts, _files), mut host) = (checked(&Voice, settings), host(port));
        host.node = Some(Arc::new(port.clone()));
        let running = Voice.start(accounts, host).await.expect("it starts");
        let bind = || async { UdpSocket::bind("127.0.0.1:0").await.expect("a free port") };
        let (address, trunk, media) = (running.listeners()[0].1, bind().await, bind().await);
        trunk.connect(address).await.expect("a peer");
        Self { port: port.clone(), running, address, trunk, media, answered: None, probes: 0 }
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        let call = Call::new(who, format!("call-{id}"), text);
        let first = self.answered.clone().filter(|answered| answered.id == call.id);
        if first.is_none() {
            self.hang_up().await;
        }
        self.send("INVITE", &call).await;
        if let Some(first) = first {
            // The line repeats its 200 until the ACK, and must say nothing else.
            let mut responses = self.probe().await;
            responses.push(self.response("INVITE", &call, 200).await);
            for response in responses.iter().filter(|response| call.is_answered_by(response, "INVITE")) {
                assert_eq!((status(response), response.header("To")), (200, &*first.to));
            }
            return Answer::Taken;
        }
        let response = self.response("INVITE", &call, 200).await;
        if status(&response) == 503 {
            return Answer::Busy;
        }
        assert_eq!(status(&response), 200);
        assert!(self.port.call_view(call.conversation()).is_some_and(|view| view.is_waiting), "answered before it is queued");
        self.answered = Some(Call { to: response.header("To").to_owned(), ..call });
        Answer::Taken
    }

    async fn is_prompt(&mut self) -> bool {
        let call = Call::new(0, "undecided".to_owned(), "undecided");
        self.send("INVITE", &call).await;
        let first = self.response("INVITE", &call, 100).await;
        self.port.until(|| !self.port.open_calls().is_empty()).await;
        status(&first) == 100 && self.probe().await.iter().all(|response| status(response) == 100)
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        let starts = port.items().into_iter().filter(|(_, item)| matches!(item.item, Item::Call { event: CallEvent::Started, .. }));
        let texts: Vec<_> = starts.map(|(_, item)| String::from_utf8_lossy(&item.body).into_owned()).collect();
        texts.iter().map(|text| party(text)).filter(|(caller, _)| *caller == number(who)).map(|(_, name)| name.into()).collect()
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        let response = attack_socket(self.address, &bytes).await;
        assert!(response.is_empty() || response.starts_with("SIP/2.0 4"), "{response:?}");
        self.trunk.send(&bytes[..bytes.len().min(DATAGRAM_BYTES_MAX)]).await.expect("sent");
        self.probe().await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.running.gauges()
    }
}

#[tokio::test]
async fn voice_keeps_the_contract() {
    contract::<Line>(9).await;
    refusal_by_admission_control_is_told::<Line>().await;
}

#[tokio::test]
async fn a_call_that_a_restart_cuts_is_ended_once() {
    let port = Reference::new();
    let mut line = Line::open(&port).await;
    assert_eq!(line.say(0, 1, "cut").await, Answer::Taken);
    let cut = port.open_calls()[0];
    drop(line);
    let mut line = Line::open(&port).await;
    line.settled(cut).await;
    assert_eq!(line.say(0, 2, "again").await, Answer::Taken);
    assert_eq!(line.heard(&port, 0), ["cut", "again"]);
    let ends = port.items().into_iter().filter(|(_, item)| matches!(item.item, Item::Call { event: CallEvent::Ended, .. }));
    assert_eq!(ends.map(|(conversation, _)| conversation).collect::<Vec<_>>(), [cut]);
}

#[tokio::test]
async fn a_call_waits_for_a_busy_log() {
    let port = Reference::new();
    let mut line = Line::open(&port).await;
    port.busy(3);
    assert_eq!(line.say(0, 1, "patient").await, Answer::Taken);
    assert!(!port.is_busy());
    assert_eq!(line.heard(&port, 0), ["patient"]);
}
