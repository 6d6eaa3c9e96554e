//! An AI agent at a node in this process: the opening of its breaker is an input, and no offer to its seat comes after it; and a customer who
//! falls silent was not served.
//!
//! What answers is the only thing that is not real here: it is somebody else's, and down, or of one sentence.

use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::gate::GateLimits;
use tidegate_ai::mind::{Fault, Question};
use tidegate_ai::{AiAgent, Answer, Answering, Audience, Finding, Modes, Ports, serve};
use tidegate_answers::dialogue::{Found, Mode, Patience};
use tidegate_journal::RealDisk;
use tidegate_model::codec::Entry;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Item, Output, Presence, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::port::{BoxFuture, Ingress, TranscriptItem};
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, Level, Millis, QueueName, SeatId, Seq, TenantId};
use tidegate_router::actors::LiveConfig;
use tidegate_router::cell::CellConfig;
use tidegate_router::node::{Node, NodeConfig, NodeHandle, PolicyText, TenantConfig};
use tidegate_sim::twin::{Keep, Witness, journal};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

const TENANT: TenantId = TenantId(1);
const SEAT: SeatId = SeatId(9);
const ACCOUNT: AccountId = AccountId(1);

struct Down;

impl Answering for Down {
    fn answer(&self, _: Question, _: Audience) -> BoxFuture<Result<Answer, Fault>> {
        Box::pin(std::future::ready(Err(Fault::Failed("503".into()))))
    }
}

/// Answers everything.
struct Sure;

impl Answering for Sure {
    fn answer(&self, _: Question, _: Audience) -> BoxFuture<Result<Answer, Fault>> {
        let found =
            Found { text: "Open the order and press Track.".into(), source: Some("track".into()), intent: None, mode: Mode::Alone };
        Box::pin(std::future::ready(Ok(Answer { finding: Finding::Written(found, Vec::new()), ..Answer::default() })))
    }
}

fn config() -> NodeConfig {
    let ai = Requirement { skill: "ai".into(), level: Level(1) };
    let profile = AgentProfile { name: "machine".into(), skills: vec![ai], units: 5, cost_ms: 0 };
    let account = AccountProfile::new("shop", Delivery::View);
    let policy = PolicyText { file: "policy.toml".into(), text: include_str!("../../examples/ai/policy.toml").into() };
    let tenant = TenantConfig {
        id: TENANT,
        limits: Limits::SMALL,
        accounts: vec![(ACCOUNT, account)],
        policy: Some(policy),
        agents: vec![(SEAT, profile)],
    };
    NodeConfig {
        name: "test".into(),
        cell: CellConfig::default(),
        live: LiveConfig::default(),
        tenants: vec![tenant],
        push: Vec::new(),
        policy_texts: None,
        events: None,
        webhooks: None,
        traces: None,
        keys: None,
    }
}

async fn says(node: &NodeHandle, conversation: u128, event: u128, act: InboundAct<'_>) {
    let (conversation, event) = (ConversationId(conversation), EventId(conversation << 8 | event));
    let inbound = Inbound { account: ACCOUNT, conversation, event, customer: CustomerId(0), known_n: 0, act };
    node.accept(TENANT, inbound).await.expect("taken");
}

/// The transcript, once it holds an item.
async fn until(node: &NodeHandle, conversation: u128, what: &str, awaited: impl Fn(&Item) -> bool) -> Vec<TranscriptItem> {
    let mut items = Vec::new();
    let deadline = tokio::time::Instant::now() + crate::support::node::PATIENCE;
    while !items.iter().any(|item: &TranscriptItem| awaited(&item.item)) {
        assert!(tokio::time::Instant::now() < deadline, "{what} did not come: {items:?}");
        tokio::time::sleep(Duration::from_millis(5)).await;
        items = node.transcript(TENANT, ConversationId(conversation), 0, 64).await.unwrap_or_default();
    }
    items
}

#[derive(Default)]
struct Heard {
    paused: Option<Seq>,
    offers: Vec<Seq>,
}

impl Witness for Heard {
    fn entry(&mut self, entry: &Entry<'_>) {
        if let Input::Seat(SeatInput { seat: SEAT, act: SeatAct::Pause { .. }, .. }) = entry.input {
            self.paused = self.paused.or(Some(entry.seq));
        }
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        if let Output::Seat { seat: SEAT, notice: SeatNotice::Offered { .. } } = output {
            self.offers.push(entry.seq);
        }
    }
}

/// The AI agent, once it is ready; it serves until it is told to stop.
async fn seated(
    node: &NodeHandle,
    mind: Arc<dyn Answering>,
    silence: Millis,
) -> (oneshot::Sender<()>, JoinHandle<Result<(), tidegate_ai::AiError>>) {
    let ports = Ports { tenant: TENANT, seat: SEAT, run: 1 << 64, seats: Arc::new(node.clone()), ingress: Arc::new(node.clone()) };
    let agent = AiAgent {
        leaves_asides: false,
        people: QueueName::of("people"),
        skilled: Default::default(),
        modes: Modes::default(),
        patience: Patience::default(),
        for_people: Default::default(),
        silence,
        limits: GateLimits { slots: 5, faults_max: 1, ..GateLimits::default() },
    };
    let (stop, stopped) = oneshot::channel::<()>();
    let served = tokio::spawn(serve(ports, watch::channel(agent).1, mind, None, async {
        let _ = stopped.await;
    }));
    // Whoever comes before the seat is there goes to people at once: the policy's first step is skipped without one.
    let deadline = tokio::time::Instant::now() + crate::support::node::PATIENCE;
    while node.query(TENANT, |machine| machine.seat_snapshot(SEAT).map(|seat| seat.presence)).await.expect("answered")
        != Some(Presence::Ready)
    {
        assert!(tokio::time::Instant::now() < deadline, "the AI agent does not sign in");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    (stop, served)
}

/// Nobody knows whether he was helped: his time was up, and he is asked nothing.
#[tokio::test(flavor = "multi_thread")]
async fn a_customer_who_falls_silent_was_not_served() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let disk = RealDisk::open(dir.path()).expect("a disk");
    let node = Node::start(config(), disk, &tokio::runtime::Handle::current()).await.expect("a node");
    let (stop, served) = seated(&node, Arc::new(Sure), Millis(300)).await;
    says(&node, 1, 1, InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() }).await;
    says(&node, 1, 2, InboundAct::Message { body: b"How do I track my order?" }).await;
    let items = until(&node, 1, "the end", |item| matches!(item, Item::Ended { .. })).await;
    let told: Vec<Item> = items.iter().map(|item| item.item).skip_while(|item| !matches!(item, Item::FromSeat { .. })).collect();
    assert_eq!(told, [Item::FromSeat { seat: SEAT }, Item::Ended { exit: Exit::TimedOut }], "{items:?}");
    stop.send(()).expect("it still serves");
    served.await.expect("no panic").expect("a good end");
    node.drain().await.expect("drained");
}

/// A mind that has no answer to anything.
struct Unsure;

impl Answering for Unsure {
    fn answer(&self, _: Question, _: Audience) -> BoxFuture<Result<Answer, Fault>> {
        Box::pin(async { Ok(Answer::default()) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chat_that_times_out_without_an_answer_is_missed() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let disk = RealDisk::open(dir.path()).expect("a disk");
    let node = Node::start(config(), disk, &tokio::runtime::Handle::current()).await.expect("a node");
    let (stop, served) = seated(&node, Arc::new(Unsure), Millis(1_000)).await;
    says(&node, 1, 1, InboundAct::Message { body: b"How do I track my order?" }).await;
    let items = until(&node, 1, "the end", |item| matches!(item, Item::Ended { .. })).await;
    let told: Vec<Item> = items.iter().map(|item| item.item).skip_while(|item| !matches!(item, Item::FromSeat { .. })).collect();
    assert_eq!(told, [Item::FromSeat { seat: SEAT }, Item::Ended { exit: Exit::Missed }], "{items:?}");
    stop.send(()).expect("it still serves");
    served.await.expect("no panic").expect("a good end");
    node.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_offer_follows_the_breakers_opening() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let disk = RealDisk::open(dir.path()).expect("a disk");
    let node = Node::start(config(), disk, &tokio::runtime::Handle::current()).await.expect("a node");
    let (stop, served) = seated(&node, Arc::new(Down), Millis(600_000)).await;
    let begin = InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() };
    says(&node, 1, 1, begin).await;
    until(&node, 1, "the AI agent", |item| matches!(item, Item::Assigned { seat: SEAT })).await;
    says(&node, 1, 2, InboundAct::Message { body: b"How do I track my order?" }).await;
    let items = until(&node, 1, "the hand-over", |item| matches!(item, Item::Transferred)).await;
    let summary = items.iter().find(|item| matches!(item.item, Item::Whispered { .. })).expect("a summary");
    assert!(String::from_utf8_lossy(&summary.body).starts_with("handed over: failure"), "{summary:?}");
    for conversation in 2..6 {
        says(&node, conversation, 1, begin).await;
    }
    let ledger = node.query(TENANT, |machine| machine.ledger()).await.expect("answered");
    assert_eq!((ledger.waiting, ledger.in_offer, ledger.in_service), (5, 0, 0), "all of them wait for people");
    stop.send(()).expect("it still serves");
    served.await.expect("no panic").expect("a good end");
    node.drain().await.expect("drained");

    let mut heard = Heard::default();
    journal::replay_dir_before(dir.path(), Keep::DecisionDigests, &mut heard).expect("the log");
    let paused = heard.paused.expect("the breaker's opening is in the log");
    assert_eq!(heard.offers.len(), 1, "{:?}", heard.offers);
    assert!(heard.offers.iter().all(|offer| *offer < paused), "{:?} after {paused:?}", heard.offers);
}
