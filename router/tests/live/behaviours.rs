//! Conversations as actors: their address, and behaviours that act once over panics, restarts, failovers and moves.

use crate::live::cluster::{End, Hub, NODES, join, leader};
use crate::live::support::*;
use futures_util::future::join_all;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_core::SEM_VERSION;
use tidegate_core::tenant::behaviour_progress;
use tidegate_journal::FaultyDisk;
use tidegate_model::annotation::Annotation;
use tidegate_model::behaviour::BehaviourId;
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::name::symbol;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_model::{CellId, ConversationId, EventId, Term};
use tidegate_router::behaviour::{Behaviour, Step, StepError};
use tidegate_router::cluster::ClusterConfig;
use tidegate_router::keys::{Keys, Whom};
use tidegate_router::node::{Node, NodeHandle, Subscription};
use tokio::task::JoinSet;

const CHAT: ConversationId = ConversationId(1);

/// Does what the customer's message says.
#[derive(Clone, Default)]
struct Obedient {
    /// The numbers of the items that it was given.
    seen: Arc<Mutex<Vec<u32>>>,
    /// How often "panic" still does.
    panics: Arc<AtomicU32>,
}

impl Behaviour for Obedient {
    const NAME: &str = "obedient";

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        self.seen.lock().expect("no panic").push(item.n);
        let text = String::from_utf8_lossy(&item.body);
        match text.split_once(' ').filter(|_| item.item == Item::FromCustomer) {
            Some(("echo", words)) => step.say(words)?,
            Some(("remind", ms)) => step.set_timer("silence", Duration::from_millis(ms.parse()?))?,
            Some(("cancel", name)) => step.cancel_timer(name),
            Some(("note", words)) => {
                step.say("Noted.")?;
                step.submit(EventId(fresh()), InboundAct::Annotate { kind: Annotation::Tags, body: words.as_bytes() })?;
                step.say("Anything else?")?;
            }
            Some(("panic", words)) => {
                step.say(words)?;
                let left = self.panics.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1));
                assert!(left.is_err(), "a planted panic");
            }
            _ => {}
        }
        Ok(())
    }

    async fn on_timer(&mut self, step: &mut Step, name: &str) -> Result<(), StepError> {
        step.say(name)
    }
}

/// Dropping the result stops the behaviour.
fn run(nodes: &[NodeHandle], behaviour: &Obedient) -> JoinSet<()> {
    nodes
        .iter()
        .map(|node| (node.clone(), behaviour.clone()))
        .map(|(node, behaviour)| async move { node.run_behaviour(behaviour).await })
        .collect()
}

/// The text of the behaviour's next message or note.
async fn next_said(items: &mut Subscription) -> String {
    loop {
        let item = within("the behaviour to speak", items.next()).await.expect("an item");
        if matches!(item.item, Item::Explained { .. } | Item::Annotated { .. }) {
            return String::from_utf8_lossy(&item.body).into_owned();
        }
    }
}

/// How many steps are logged, and how many timers are set.
async fn progress(node: &NodeHandle) -> (u32, usize) {
    let found = node.query(TENANT, |machine| behaviour_progress(machine, BehaviourId(symbol(Obedient::NAME)), CHAT)).await;
    found.ok().flatten().map_or((0, 0), |progress| (progress.revision, progress.timers.len()))
}

async fn three(hub: &Arc<Hub>) -> Vec<NodeHandle> {
    let start = |me: tidegate_model::NodeId| {
        let keys = Keys::open_shared(FaultyDisk::new(10 + me.0), Arc::new(|| 0)).expect("the disk is well").0;
        join(hub, me, FaultyDisk::new(me.0), |config| config.keys = Some(keys))
    };
    let nodes = within("three nodes", join_all(NODES.map(start))).await;
    for node in &nodes {
        let is_current =
            async || node.query(TENANT, |machine| (machine.seats().len(), machine.version())).await == Ok((3, SEM_VERSION));
        hub.until("a node that serves", async || node.is_ready() && is_current().await).await;
    }
    nodes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_sees_each_item_in_order_and_logs_only_the_steps_that_do_something() {
    let node = node(0, 1).await;
    let behaviour = Obedient::default();
    let _running = run(std::slice::from_ref(&node), &behaviour);
    let customer = Customer::new(&node, TENANT, WEB, CHAT.0);
    let mut items = node.conversation(TENANT, CHAT).subscribe(0);
    for _ in 0..300 {
        customer.says("nothing").await;
    }
    let Outcome::Done { n, .. } = customer.says("echo done").await else { panic!("not taken") };
    assert_eq!(next_said(&mut items).await, "done");
    assert_eq!(progress(&node).await, (1, 0));
    assert_eq!(behaviour.seen.lock().expect("no panic")[..n as usize], Vec::from_iter(1..=n));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_step_that_panics_leaves_no_trace_and_holds_up_no_other_conversation() {
    let node = node(0, 1).await;
    let behaviour = Obedient::default();
    behaviour.panics.store(u32::MAX, Ordering::SeqCst);
    let _running = run(std::slice::from_ref(&node), &behaviour);
    let customer = Customer::new(&node, TENANT, WEB, CHAT.0);
    for text in ["echo before", "panic once", "echo after"] {
        customer.says(text).await;
    }
    until("three panics", async || behaviour.panics.load(Ordering::SeqCst) < u32::MAX - 2).await;
    Customer::new(&node, TENANT, WEB, 2).says("echo other").await;
    assert_eq!(next_said(&mut node.conversation(TENANT, ConversationId(2)).subscribe(0)).await, "other");

    behaviour.panics.store(0, Ordering::SeqCst);
    let mut items = node.conversation(TENANT, CHAT).subscribe(0);
    for expected in ["before", "once", "after"] {
        assert_eq!(next_said(&mut items).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restart_it_sees_what_it_missed_before_any_timer() {
    let disk = FaultyDisk::new(1);
    let runtime = tokio::runtime::Handle::current();
    let start = async || Node::start(config(vec![tenant(TENANT.0, 0, 1)]), disk.clone(), &runtime).await.expect("started");
    let node = start().await;
    let running = run(std::slice::from_ref(&node), &Obedient::default());
    let customer = Customer::new(&node, TENANT, WEB, CHAT.0);
    customer.says("echo first").await;
    customer.says("remind 3600000").await;
    until("the timer", async || progress(&node).await == (2, 1)).await;
    drop(running);
    customer.says("remind 0").await;
    customer.says("echo missed").await;
    customer.says("cancel silence").await;
    node.drain().await.expect("drained");

    let node = start().await;
    let _running = run(std::slice::from_ref(&node), &Obedient::default());
    let mut items = node.conversation(TENANT, CHAT).subscribe(0);
    assert_eq!([next_said(&mut items).await, next_said(&mut items).await], ["first", "missed"]);
    Customer::new(&node, TENANT, WEB, CHAT.0).says("echo last").await;
    assert_eq!(next_said(&mut items).await, "last");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_timer_fires_once_after_a_failover_and_any_node_addresses_the_conversation() {
    let hub = Arc::<Hub>::default();
    let nodes = three(&hub).await;
    let _running = run(&nodes, &Obedient::default());
    let first = leader(&nodes).expect("a leader");
    let [one, other] = [1, 2].map(|offset| nodes[(first + offset) % 3].conversation(TENANT, CHAT));
    let say = async |text: &str| {
        let event = EventId(fresh());
        until("a leader", async || one.send(event, InboundAct::Message { body: text.as_bytes() }).await.is_ok()).await;
    };
    assert_eq!(one.send(EventId(1), InboundAct::Leave).await, Err(PortError::Unknown));
    let mut items = other.subscribe(0);
    Customer::new(&nodes[first], TENANT, WEB, CHAT.0).says("echo first").await;
    say("remind 1000").await;
    until("the timer", async || progress(&nodes[first]).await.0 >= 2).await;

    // The old leader still runs the behaviour, and its timer comes due too.
    hub.cut(NODES[first].0);
    assert_eq!([next_said(&mut items).await, next_said(&mut items).await], ["first", "silence"]);
    hub.cut(0);
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    say("echo last").await;
    assert_eq!(next_said(&mut items).await, "last");
    join_all(nodes.iter().map(NodeHandle::drain)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_texts_are_encrypted_and_erased_with_the_customers() {
    let keys = Keys::open(FaultyDisk::new(1), Arc::new(|| 0)).expect("the disk is well").0;
    let node =
        node_with(tidegate_router::node::NodeConfig { keys: Some(keys.clone()), ..config(vec![tenant(TENANT.0, 0, 1)]) }).await;
    let _running = run(std::slice::from_ref(&node), &Obedient::default());
    let customer = Customer::new(&node, TENANT, WEB, CHAT.0);
    customer.says("note a secret").await;
    let mut items = node.conversation(TENANT, CHAT).subscribe(0);
    assert_eq!([next_said(&mut items).await, next_said(&mut items).await], ["Noted.\n\nAnything else?", "a secret"]);
    assert_eq!(progress(&node).await, (1, 0), "one entry");

    keys.erase(TENANT, Whom::Conversation(CHAT)).expect("erased");
    assert_eq!(customer.node_transcript().await.iter().filter(|item| item.is_erased()).count(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_timer_moves_with_the_tenant() {
    let cells = [vec![tenant(TENANT.0, 0, 1)], Vec::new()].map(|tenants| (config(tenants), FaultyDisk::new(1)));
    let cluster = ClusterConfig::new(vec![NODES[0]], NODES[0], fresh() as u64, &cells[0].0.cell);
    let end = Arc::new(End(Arc::<Hub>::default(), NODES[0]));
    let cells = Node::join_cells(cells.into(), cluster, end, &tokio::runtime::Handle::current()).await.expect("joined");
    let is_current = async || {
        cells.first().query(TENANT, |machine| machine.policy_hash().map(|_| machine.version())).await == Ok(Some(SEM_VERSION))
    };
    until("both cells to serve", async || cells.is_ready() && is_current().await).await;
    let _running = run(cells.all(), &Obedient::default());
    let conversation = cells.conversation(TENANT, CHAT);
    let mut items = conversation.subscribe(0);
    let customer = Customer::new(cells.first(), TENANT, WEB, CHAT.0);
    customer.says("echo first").await;
    customer.says("remind 1000").await;
    until("the timer", async || progress(cells.first()).await.0 >= 2).await;
    cells.first().cluster().expect("a cluster").move_tenant(TENANT, CellId(2)).await.expect("moved");

    assert_eq!([next_said(&mut items).await, next_said(&mut items).await], ["first", "silence"]);
    conversation.send(EventId(fresh()), InboundAct::Message { body: b"echo last" }).await.expect("taken");
    assert_eq!(next_said(&mut items).await, "last");
    cells.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_input_of_another_term_is_not_logged() {
    let node = node(0, 1).await;
    let hello = Input::Inbound(crate::support::inbound(WEB, CHAT, fresh(), InboundAct::Message { body: b"Hello" }));
    let term = node.cell().term();
    let submit = |term| tidegate_cell::cell::submit_in_term(node.cell(), term, TENANT, &hello);
    assert!(submit(Term(term.0 - 1)).await.is_err());
    assert!(matches!(submit(term).await, Ok(Outcome::Done { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inputs_that_wait_for_their_key_keep_their_order() {
    let hub = Arc::<Hub>::default();
    let nodes = three(&hub).await;
    let node = &nodes[leader(&nodes).expect("a leader")];
    // The last needs no key, and would overtake the others.
    let acts = [InboundAct::Message { body: b"one" }, InboundAct::Message { body: b"two" }, InboundAct::Leave];
    let inbound = |act| -> Inbound<'_> { crate::support::inbound(WEB, CHAT, fresh(), act) };
    let answers = within("the answers", join_all(acts.map(|act| node.accept(TENANT, inbound(act))))).await;
    let numbers: Vec<_> = answers.iter().map(|answer| if let Ok(Outcome::Done { n, .. }) = answer { *n } else { 0 }).collect();
    assert!(0 < numbers[0] && numbers.is_sorted(), "{answers:?}");
    join_all(nodes.iter().map(NodeHandle::drain)).await;
}
