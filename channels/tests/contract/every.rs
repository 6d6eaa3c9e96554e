//! What every channel owes, whatever it speaks: one harness, run against each of them.
//!
//! Exactly once into the log, in order, under repetitions and restarts of the rim; prompt while nothing is decided; the same input
//! gives the same events; hostile bytes harm nobody and pile up nowhere; overload is told in the channel's own words; no secret and
//! no word of a customer in a log. A new channel implements [`Channel`] and takes its place in [`contract`]. It lists
//! the cases that cannot apply to it in [`Channel::EXEMPT`].

use crate::contract::kit::Signed;
use crate::contract::providers::{WeChat, WeCom};
use crate::contract::random::Random;
use crate::contract::support::{Reference, Stand, next_frame, scaled, stand_at};
use parking_lot::Mutex;
use serde_json::json;
use std::fmt::Write;
use std::sync::Once;
use std::time::Duration;
use tidegate_channels::client::{Begin, ClientError, DeskClient, DeskEvent, WebClient};
use tidegate_channels::gauges::Gauge;
use tidegate_harness::http::Request;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// What a customer's, or an agent's, own side heard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// It is in the log.
    Taken,
    /// It is not, and may be said again.
    Busy,
}

/// A part of the contract that may not apply to a channel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Case {
    /// What is repeated after a restart counts once.
    RepetitionAfterRestart,
    /// The same input gives the same event ids, and not only the same acts.
    SameEventIds,
    /// The sender is told when the log is busy.
    RefusalByBusyLog,
}

/// A channel as the contract sees it.
pub trait Channel: Sized {
    /// The cases that do not apply, each with a comment that says why.
    const EXEMPT: &[Case] = &[];

    /// Its rim on a router, as after a start.
    async fn open(port: &Reference) -> Self;
    /// Somebody says a text under an id of his own; the same again is a repetition. `who` is 0 to 2.
    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer;
    /// Whether the channel does in time what it promises without a decision: an acknowledgement, or a sign of life.
    async fn is_prompt(&mut self) -> bool;
    /// Texts of the conversation of `who`.
    fn heard(&self, port: &Reference, who: usize) -> Vec<String>;
    /// A stranger sends these bytes.
    async fn attack(&mut self, bytes: Vec<u8>);
    /// Its queues.
    fn gauges(&self) -> Vec<Gauge>;
}

pub const SECRET: &str = "canary-secret-7f3a";

/// Everything that was logged, of all tests of this binary.
static LOGGED: Mutex<String> = Mutex::new(String::new());

struct Log;

impl tracing::Subscriber for Log {
    fn enabled(&self, _: &tracing::Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::span::Id {
        tracing::span::Id::from_u64(1)
    }
    fn record(&self, _: &tracing::span::Id, _: &tracing::span::Record<'_>) {}
    fn record_follows_from(&self, _: &tracing::span::Id, _: &tracing::span::Id) {}
    fn event(&self, event: &tracing::Event<'_>) {
        struct Fields<'a>(&'a mut String);
        impl tracing::field::Visit for Fields<'_> {
            fn record_debug(&mut self, field: &tracing::field::Field, value: &dyn std::fmt::Debug) {
                write!(self.0, "{field}={value:?} ").expect("a string grows");
            }
        }
        // What other crates say at the level of their own debugging is not ours.
        if event.metadata().target().starts_with("tidegate") {
            event.record(&mut Fields(&mut LOGGED.lock()));
        }
    }
    fn enter(&self, _: &tracing::span::Id) {}
    fn exit(&self, _: &tracing::span::Id) {}
}

fn listen() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| tracing::subscriber::set_global_default(Log).expect("the only one"));
}

pub async fn contract<C: Channel>(seed: u64) {
    listen();
    once_and_in_order::<C>(seed).await;
    prompt_while_nothing_is_decided::<C>().await;
    the_same_input_gives_the_same_events::<C>().await;
    strangers_harm_nobody::<C>(seed).await;
    if !C::EXEMPT.contains(&Case::RefusalByBusyLog) {
        overload_is_told::<C>(|port, is_on| port.busy(if is_on { u32::MAX } else { 0 })).await;
    }
    let logged = LOGGED.lock();
    for canary in [SECRET, "canary-word"] {
        assert!(!logged.contains(canary), "{canary} stands in a log");
    }
}

/// Of all that is said, a twentieth is said again, also much later and to a rim that was started anew.
async fn once_and_in_order<C: Channel>(seed: u64) {
    let (port, mut random) = (Reference::new(), Random::new(seed));
    let mut channel = C::open(&port).await;
    let mut said: [Vec<String>; 3] = Default::default();
    for id in 0..scaled(120, 3_000) as u32 {
        let who = random.below(3);
        let text = format!("canary-word {id}");
        assert_eq!(channel.say(who, id, &text).await, Answer::Taken);
        said[who].push(text.clone());
        if random.below(20) == 0 {
            assert_eq!(channel.say(who, id, &text).await, Answer::Taken, "a repetition is answered like the first");
        }
        if random.below(40) == 0 {
            drop(channel);
            channel = C::open(&port).await;
            if !C::EXEMPT.contains(&Case::RepetitionAfterRestart) {
                assert_eq!(channel.say(who, id, &text).await, Answer::Taken, "after a restart, too");
            }
        }
    }
    for (who, said) in said.iter().enumerate() {
        assert_eq!(&channel.heard(&port, who), said);
    }
}

async fn prompt_while_nothing_is_decided<C: Channel>() {
    let port = Reference::new();
    let mut channel = C::open(&port).await;
    port.freeze(true);
    // Nothing is decided until this has come: a channel that waited for a decision would wait for ever.
    assert_eq!(timeout(Duration::from_secs(60), channel.is_prompt()).await, Ok(true));
    port.freeze(false);
}

async fn the_same_input_gives_the_same_events<C: Channel>() {
    let mut traces = Vec::new();
    for _ in 0..2 {
        let port = Reference::new();
        let mut channel = C::open(&port).await;
        // Ids that a client draws while it connects are its own.
        let before = port.trace().len();
        for id in 0..20 {
            channel.say(id as usize % 3, id, &format!("canary-word {id}")).await;
        }
        let mut trace = port.trace().split_off(before);
        if C::EXEMPT.contains(&Case::SameEventIds) {
            for act in &mut trace {
                act.replace_range(act.find("event: ").expect("an id")..act.find("customer: ").expect("the next field"), "");
            }
        }
        traces.push(trace);
    }
    assert!(traces[0].len() >= 20, "{}", traces[0].len());
    assert_eq!(traces[0], traces[1]);
}

async fn strangers_harm_nobody<C: Channel>(seed: u64) {
    let (port, mut random) = (Reference::new(), Random::new(seed));
    let mut channel = C::open(&port).await;
    channel.say(0, 1, "before").await;
    let before = port.accepted();
    for length in [0, 1, 64, 4_096, 70_000, 1 << 20] {
        channel.attack((0..length).map(|_| random.next() as u8).collect()).await;
        channel.attack(vec![b'{'; length]).await;
        channel.attack("<xml>".repeat(length / 5).into_bytes()).await;
    }
    assert_eq!(port.accepted(), before, "nothing of it is an event");
    assert_eq!(channel.say(0, 2, "after").await, Answer::Taken);
    assert_eq!(channel.heard(&port, 0), ["before", "after"]);
    for gauge in channel.gauges() {
        assert!(gauge.used <= gauge.limit, "{gauge:?}");
    }
}

/// For a channel on which a new customer's first message is the first that the node hears of them.
pub async fn refusal_by_admission_control_is_told<C: Channel>() {
    overload_is_told::<C>(Reference::refuse_admission).await;
}

async fn overload_is_told<C: Channel>(overload: fn(&Reference, bool)) {
    let port = Reference::new();
    let mut channel = C::open(&port).await;
    overload(&port, true);
    assert_eq!(channel.say(0, 1, "x").await, Answer::Busy);
    overload(&port, false);
    assert_eq!(channel.say(0, 1, "x").await, Answer::Taken, "nothing of it was taken");
    assert_eq!(channel.heard(&port, 0), ["x"]);
}

struct Web {
    stand: Stand,
    clients: Vec<WebClient>,
}

impl Channel for Web {
    async fn open(port: &Reference) -> Self {
        let stand = stand_at(port.clone()).await;
        let mut clients = Vec::new();
        for who in 0..3 {
            clients.push(stand.page(&format!("visitor-{who:010}")).await);
        }
        Self { stand, clients }
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        answer(self.clients[who].submit(json!({"type": "message", "text": text}), &format!("m{id}")).await.map(drop))
    }

    async fn is_prompt(&mut self) -> bool {
        self.clients[0].send_raw(&json!({"type": "ping"})).await.expect("sent");
        next_frame!(self.clients[0], "pong");
        true
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        port.bodies(self.clients[who].conversation())
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        attack(self.stand.address, "/v1/web/messages", bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.stand.handle.gauges()
    }
}

struct Desk {
    stand: Stand,
    desk: DeskClient,
    /// Claim and conversation of each customer.
    claims: Vec<(String, String)>,
}

impl Channel for Desk {
    async fn open(port: &Reference) -> Self {
        let stand = stand_at(port.clone()).await;
        let mut desk = stand.ready_desk(1).await;
        let mut claims = Vec::new();
        for who in 0..3 {
            let mut customer = stand.page(&format!("visitor-{who:010}")).await;
            // After a restart the contact is open, and the claim is the seat's.
            let _open = customer.begin(&Begin::default()).await;
            while !claims.iter().any(|(_, conversation)| conversation == customer.conversation()) {
                match desk.next_event().await.expect("an event") {
                    DeskEvent::Offered(offer) => drop(desk.accept(&offer.offer).await.expect("accepted")),
                    DeskEvent::Assigned(claim) => claims.push((claim.claim, claim.conversation)),
                    DeskEvent::Snapshot(seat) => {
                        claims.extend(seat.claims.into_iter().map(|claim| (claim.claim, claim.conversation)));
                        for offer in seat.offers {
                            desk.accept(&offer.offer).await.expect("accepted");
                        }
                    }
                    _ => {}
                }
            }
        }
        claims.sort_by_key(|(claim, _)| u64::from_str_radix(claim, 16).expect("hexadecimal"));
        claims.dedup();
        Self { stand, desk, claims }
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        let frame = json!({"type": "send", "claim": self.claims[who].0, "text": text});
        answer(self.desk.submit(frame, &format!("c{id}")).await.map(drop))
    }

    async fn is_prompt(&mut self) -> bool {
        self.desk.send_raw(&json!({"type": "ping"})).await.expect("sent");
        next_frame!(self.desk, "pong");
        true
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        port.bodies(&self.claims[who].1)
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        attack(self.stand.address, "/v1/desk/files?claim=1&name=x", bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.stand.handle.gauges()
    }
}

fn answer(result: Result<(), ClientError>) -> Answer {
    match result {
        Ok(()) => Answer::Taken,
        Err(ClientError::Busy { .. }) => Answer::Busy,
        Err(error) => panic!("{error}"),
    }
}

/// What the status of a callback's answer says.
pub fn answer_of_status(status: u16) -> Answer {
    match status {
        200 => Answer::Taken,
        503 => Answer::Busy,
        status => panic!("{status}"),
    }
}

/// Bytes as the body of a POST, from nobody.
pub async fn attack(address: std::net::SocketAddr, path: &str, bytes: Vec<u8>) {
    let socket = TcpStream::connect(address).await.expect("it listens");
    let answer = answer_to(socket, &Request::new("x", "POST", path).close().body(bytes).to_bytes(), false).await;
    assert!(answer.is_empty() || answer.starts_with("HTTP/1.1 4"), "{answer:?}");
}

/// Bytes as all that a connection brings; what was answered.
pub async fn attack_socket(address: std::net::SocketAddr, bytes: &[u8]) -> String {
    answer_to(TcpStream::connect(address).await.expect("it listens"), bytes, true).await
}

async fn answer_to(mut socket: TcpStream, bytes: &[u8], then_close: bool) -> String {
    // It may well hang up before it has read everything.
    let _cut = socket.write_all(bytes).await;
    if then_close {
        let _cut = socket.shutdown().await;
    }
    let mut answer = Vec::new();
    let _cut = timeout(Duration::from_secs(10), socket.read_to_end(&mut answer)).await.expect("an answer, or an end");
    String::from_utf8_lossy(&answer).into_owned()
}

#[tokio::test]
async fn web_keeps_the_contract() {
    contract::<Web>(1).await;
}

#[tokio::test]
async fn desks_keep_the_contract() {
    contract::<Desk>(2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wechat_keeps_the_contract() {
    contract::<WeChat>(3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wecom_keeps_the_contract() {
    contract::<WeCom>(4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn webhooks_keep_the_contract() {
    contract::<Signed>(5).await;
}
