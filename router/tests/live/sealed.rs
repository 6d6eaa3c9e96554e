//! Keys that the nodes of a cluster have in common: one a thread whoever leads, on a majority before anything is sealed under it, and gone
//! from every node once somebody is erased, also from one that was away.
//!
//! Source: DESIGN §7 ("blobs durable on a majority before their entry") and §14 (erasure = the key destroyed and a tombstone).

use crate::live::cluster::{Hub, NODES, join, leader};
use crate::live::support::*;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use tidegate_journal::FaultyDisk;
use tidegate_model::codec;
use tidegate_model::ids::{ConversationId, CustomerId, EventId};
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{ERASED, Ingress as _, TranscriptItem};
use tidegate_router::cell::Sealer as _;
use tidegate_router::keys::{EraseError, Keys, Whom};
use tidegate_router::node::{NodeError, NodeHandle};
use tidegate_router::replicated::{Name, Shelf as _, bucket_of};

/// The disks of a node: its log and its keys.
struct Place {
    log: FaultyDisk,
    keys: FaultyDisk,
}

fn keys(disk: &FaultyDisk) -> Keys {
    Keys::open_shared(disk.clone(), Arc::new(|| 0)).expect("the disk is well").0
}

async fn start(hub: &Arc<Hub>, at: usize, place: &Place) -> NodeHandle {
    let keys = keys(&place.keys);
    join(hub, NODES[at], place.log.clone(), |config| config.keys = Some(keys)).await
}

async fn three(hub: &Arc<Hub>, seed: u64) -> ([Place; 3], Vec<NodeHandle>) {
    let places = [0, 1, 2].map(|at| Place { log: FaultyDisk::new(seed + at), keys: FaultyDisk::new(seed + 10 + at) });
    let joining = [0, 1, 2].map(|at| start(hub, at, &places[at]));
    let nodes = within("three nodes", futures_util::future::join_all(joining)).await;
    for node in &nodes {
        hub.until("a node that serves", async || node.is_ready() && node.query(TENANT, |m| m.seats().len()).await == Ok(3)).await;
    }
    (places, nodes)
}

/// What a conversation says at a node, once it says something: whoever was away asks the others first.
async fn said(node: &NodeHandle, conversation: u128) -> Vec<TranscriptItem> {
    let read = async {
        loop {
            if let Ok(items) = node.transcript(TENANT, ConversationId(conversation), 0, 1_000).await {
                return items.into_iter().filter(|item| item.item == Item::FromCustomer).collect();
            }
            tokio::task::yield_now().await;
        }
    };
    within("a transcript", read).await
}

fn bodies(items: &[TranscriptItem]) -> Vec<&[u8]> {
    items.iter().map(|item| &*item.body).collect()
}

fn message(conversation: u128, customer: u64, event: u128, body: &[u8]) -> Inbound<'_> {
    Inbound {
        account: WEB,
        conversation: ConversationId(conversation),
        event: EventId(event),
        customer: CustomerId(customer),
        known_n: 0,
        act: InboundAct::Message { body },
    }
}

async fn says(node: &NodeHandle, inbound: Inbound<'_>) -> Outcome {
    loop {
        match within("an answer", node.accept(TENANT, inbound)).await {
            Ok(outcome) => return outcome,
            Err(tidegate_model::port::PortError::Busy { .. }) => tokio::task::yield_now().await,
            Err(error) => panic!("{error:?}"),
        }
    }
}

async fn lead(hub: &Hub, nodes: &[NodeHandle], heir: usize) {
    while leader(nodes) != Some(heir) {
        hub.until("a leader", async || leader(nodes).is_some()).await;
        let Some(leads) = leader(nodes) else { continue };
        nodes[leads].cluster().expect("one of several").hand_over(Some(NODES[heir])).await;
    }
}

/// The bytes under which a leader logs a message.
fn logged(node: &NodeHandle, inbound: Inbound<'_>) -> Vec<u8> {
    let (mut entry, input) = (Vec::new(), Input::Inbound(inbound));
    codec::encode(&mut entry, TENANT, &input);
    node.keys().expect("it seals").seal(TENANT, &input, &mut entry).expect("its key is settled");
    match codec::decode(&entry).expect("still an entry").input {
        Input::Inbound(Inbound { act: InboundAct::Message { body }, .. }) => body.to_vec(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_erased_through_any_node_stays_erased_on_one_that_was_away() {
    let hub = Arc::<Hub>::default();
    let (places, mut nodes) = three(&hub, 40).await;
    lead(&hub, &nodes, 0).await;
    // Two threads of one customer, and somebody else.
    let (first, second, other) = (message(7, 50, 1, b"kestrel"), message(8, 50, 2, b"plover"), message(9, 0, 3, b"heron"));
    for (at, inbound) in [first, second, other].into_iter().enumerate() {
        says(&nodes[at], inbound).await;
    }
    let sealed = [first, second, other].map(|inbound| logged(&nodes[0], inbound));
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for node in &nodes {
        assert_eq!(bodies(&said(node, 7).await), [b"kestrel"]);
        hub.until("every node to have the keys", async || {
            sealed.iter().all(|body| node.keys().expect("keys").text(body).is_some())
        })
        .await;
    }

    // One is away.
    let away = nodes.pop().expect("three");
    within("a drain", away.drain()).await.expect("clean");
    hub.forget(NODES[2]);
    drop(away);
    assert!(keys(&places[2].keys).text(&sealed[0]).is_some(), "its disk opens what was said, until it comes back");
    let follower = &nodes[1];
    let mut gone = within("an erasure", follower.erase(TENANT, Whom::Conversation(ConversationId(8)), false))
        .await
        .expect("erased")
        .conversations;
    gone.sort();
    assert_eq!(gone, [ConversationId(7), ConversationId(8)], "whoever speaks there, with all of his");
    let again = within("an erasure", follower.erase(TENANT, Whom::Customer(CustomerId(50)), false)).await;
    assert!(matches!(again, Err(EraseError::Unknown)), "{again:?}");
    for node in &nodes {
        assert_eq!(bodies(&said(node, 7).await), [ERASED]);
        assert_eq!(bodies(&said(node, 9).await), [b"heron"], "nobody else is touched");
    }

    // It comes back, and shows nothing that it should have forgotten.
    nodes.push(start(&hub, 2, &places[2]).await);
    assert_eq!(bodies(&said(&nodes[2], 7).await), [ERASED]);
    assert_eq!(bodies(&said(&nodes[2], 9).await), [b"heron"]);
    hub.until("the one that was away to serve", async || nodes[2].is_ready()).await;
    // He writes again, under a key that everybody has, also when the one that was away leads.
    lead(&hub, &nodes, 2).await;
    says(&nodes[1], message(7, 50, 4, b"avocet")).await;
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for node in &nodes {
        assert_eq!(bodies(&said(node, 7).await), [ERASED, b"avocet"]);
    }
    hub.until("the grave to be everywhere", async || {
        nodes.iter().all(|node| node.keys().expect("keys").text(&sealed[0]).is_none())
    })
    .await;
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
    for place in &places {
        let opened = sealed.each_ref().map(|body| keys(&place.keys).text(body).is_some());
        assert_eq!(opened, [false, false, true], "no node's disk opens what he said");
    }
}

/// A message that is sent again is the same one, whoever leads and whoever could not be reached as its thread got its key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_thread_has_one_key_while_leaders_change_and_nodes_are_cut_off() {
    let hub = Arc::<Hub>::default();
    let (_, nodes) = three(&hub, 60).await;
    let dice = Dice::seeded(618);
    let threads = nightly(120) as u128;
    for thread in 1..=threads {
        let cut = dice.roll() as usize % 4;
        hub.cut(NODES.get(cut).map_or(0, |node| node.0));
        let at = (0..3).filter(|at| *at != cut).nth(dice.roll() as usize % 2).expect("two are left");
        let text = format!("of {thread}");
        let inbound = message(thread, 0, thread, text.as_bytes());
        says(&nodes[at], inbound).await;
        hub.cut(0);
        hub.until("a leader", async || leader(&nodes).is_some()).await;
        if thread % 3 == 0 {
            lead(&hub, &nodes, dice.roll() as usize % 3).await;
        }
        // Told again to everybody: it stands there.
        for node in &nodes {
            let told = says(node, inbound).await;
            assert!(matches!(told, Outcome::Duplicate { .. }), "thread {thread}: {told:?}");
        }
    }
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for thread in 1..=threads {
        for node in &nodes {
            assert_eq!(bodies(&said(node, thread).await), [format!("of {thread}").as_bytes()], "once, and readable");
        }
    }
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// A node whose disk of keys was lost is given them by the others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_of_a_lost_disk_come_from_the_others() {
    let hub = Arc::<Hub>::default();
    let (places, mut nodes) = three(&hub, 80).await;
    lead(&hub, &nodes, 0).await;
    let inbound = message(5, 0, 1, b"osprey");
    says(&nodes[0], inbound).await;
    let sealed = logged(&nodes[0], inbound);
    // A majority may not have included the node that is to read it.
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    let lost = nodes.pop().expect("three");
    within("a drain", lost.drain()).await.expect("clean");
    hub.forget(NODES[2]);
    drop(lost);
    let place = Place { log: places[2].log.clone(), keys: FaultyDisk::new(99) };
    nodes.push(start(&hub, 2, &place).await);
    assert_eq!(bodies(&said(&nodes[2], 5).await), [b"osprey"]);
    hub.until("the key to be there", async || nodes[2].keys().expect("keys").text(&sealed).is_some()).await;
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
    assert!(keys(&place.keys).text(&sealed).is_some(), "on its disk");
}

/// Nobody reads a transcript here, so only the comparison of stores can bring the keys.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missed_keys_are_copied_by_ranges() {
    let hub = Arc::<Hub>::default();
    let (_, nodes) = three(&hub, 100).await;
    let all: Vec<_> = nodes.iter().map(|node| node.keys().expect("keys")).collect();
    // Enough in one bucket for it to be split.
    let names = (1..).map(|of| Name { tenant: TENANT, of }).filter(|name| bucket_of(name) == 0).take(200);
    let need = |name: Name| all[0].need_of(TENANT, ConversationId(name.of), CustomerId::NONE).expect("no key yet");
    let objects: Vec<_> = names.map(|name| all[0].wanted(&need(name), None, 1).expect("a key")).collect();
    all[0].keep(&objects).expect("kept");
    hub.until("every node to have the keys", async || all.iter().all(|keys| keys.len() == 200)).await;
    for node in &nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

/// Keys on a clock that a test sets, with the conversations whose keys were reported destroyed.
fn watched_keys(is_shared: bool, now: &Arc<AtomicU64>) -> (Keys, Arc<Mutex<Vec<ConversationId>>>) {
    let (now, destroyed) = (Arc::clone(now), Arc::<Mutex<Vec<_>>>::default());
    let open = if is_shared { Keys::open_shared } else { Keys::open };
    let (keys, _) = open(FaultyDisk::new(1), Arc::new(move || now.load(Ordering::SeqCst))).expect("the disk is well");
    let reported = Arc::clone(&destroyed);
    keys.on_destroy(Arc::new(move |_, conversations| reported.lock().unwrap().extend(conversations)));
    (keys, destroyed)
}

/// One customer has three conversations with old keys: 7 is still open, 8 was used just now, and 9 is idle. Only 9 expires.
async fn only_an_idle_key_expires(nodes: &[NodeHandle], asked: &NodeHandle, now: &AtomicU64) {
    let leader = &nodes[0];
    says(leader, message(7, 50, 1, b"kestrel")).await;
    let [used, idle] = [8, 9].map(|conversation| message(conversation, 50, 2, b"plover"));
    for inbound in [used, idle] {
        // This draws a key and opens no conversation.
        says(leader, Inbound { act: InboundAct::Leave, ..inbound }).await;
    }
    let text = logged(leader, idle);
    now.store(60_000, Ordering::SeqCst);
    logged(leader, used);
    let keys = leader.keys().expect("keys");
    let old = keys.made_before(TENANT, 1, ConversationId::NONE, 10);
    assert_eq!(old, [7, 8, 9].map(ConversationId));
    // A majority acknowledges a key, and a node reports the destruction only of a key that it has had.
    until("every node to have the keys", async || nodes.iter().all(|node| node.keys().expect("keys").text(&text).is_some())).await;
    until("the open conversation", async || asked.query(TENANT, |machine| machine.conversations()).await == Ok(1)).await;
    assert_eq!(within("an expiry", asked.expire_keys(TENANT, old)).await.expect("expired"), 1);
    assert_eq!(keys.made_before(TENANT, 1, ConversationId::NONE, 10), [7, 8].map(ConversationId));
    says(asked, message(9, 50, 3, b"avocet")).await;
    assert_eq!((keys.text(&text), bodies(&said(leader, 9).await)), (None, vec![&b"avocet"[..]]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_expires_only_idle_keys() {
    let (now, mut config) = (Arc::default(), config(vec![tenant(1, 1, 1)]));
    let (keys, destroyed) = watched_keys(false, &now);
    config.keys = Some(keys);
    let node = node_with(config).await;
    only_an_idle_key_expires(std::slice::from_ref(&node), &node, &now).await;
    assert_eq!(*destroyed.lock().unwrap(), [ConversationId(9)]);
    within("a drain", node.drain()).await.expect("clean");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_expires_only_idle_keys_on_every_node() {
    let (hub, now) = (Arc::<Hub>::default(), Arc::default());
    let watched = [(); 3].map(|()| watched_keys(true, &now));
    let joining = [0, 1, 2].map(|at| {
        let keys = watched[at].0.clone();
        join(&hub, NODES[at], FaultyDisk::new(at as u64), |config| config.keys = Some(keys))
    });
    let nodes = within("three nodes", futures_util::future::join_all(joining)).await;
    hub.until("nodes that serve", async || nodes.iter().all(NodeHandle::is_ready)).await;
    lead(&hub, &nodes, 0).await;
    only_an_idle_key_expires(&nodes, &nodes[1], &now).await;
    let is_reported = || watched.iter().all(|(_, destroyed)| *destroyed.lock().unwrap() == [ConversationId(9)]);
    hub.until("every node to report the key", async || is_reported()).await;
    for node in nodes {
        within("a drain", node.drain()).await.expect("clean");
    }
}

#[tokio::test]
async fn keys_of_the_other_kind_are_refused_before_anything_is_sealed() {
    let mut config = config(vec![tenant(1, 1, 1)]);
    config.keys = Some(keys(&FaultyDisk::new(1)));
    let alone = tidegate_router::node::Node::start(config, FaultyDisk::new(2), &tokio::runtime::Handle::current()).await;
    assert!(matches!(alone.map(drop), Err(NodeError::Keys)));
}
