//! A platform subscribes once, through any node, and gets every event although leaders are killed.
//!
//! Judged by a receiver of the test's own, which knows nothing of who leads. It refuses some deliveries and forgets to say that it took others.
//! What it has in the end is held against what the customers were acknowledged and against the event stream of every node.

use super::stand::Stand;
use crate::serve::talk::soon;
use crate::serve::tenancy::lifecycle::{await_deleted, fill};
use crate::support::node::PATIENCE;
use crate::support::sip::until;
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tidegate_channels::client::{Begin, ClientError, WebClient};
use tidegate_harness::http::Request;
use tokio::sync::Notify;
use tokio::task::block_in_place;
use tokio::time::{sleep, timeout};

const KIND: &str = "message.from_customer";

/// Kills, by default and nightly.
fn rounds() -> u32 {
    if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1") { 20 } else { 2 }
}

/// What came: `webhook-id` and event, as often as it came.
#[derive(Default)]
pub struct Receiver {
    taken: Mutex<Vec<(String, Value)>>,
    asked: AtomicU32,
    bell: Notify,
}

impl Receiver {
    pub async fn open() -> (Arc<Self>, String) {
        let receiver = Arc::new(Self::default());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}/events", listener.local_addr().expect("an address"));
        let taking = Arc::clone(&receiver);
        let take = axum::routing::post(async move |headers: HeaderMap, axum::Json(event): axum::Json<Value>| {
            let turn = taking.asked.fetch_add(1, Ordering::Relaxed) % 16;
            if turn != 5 {
                let id = headers["webhook-id"].to_str().expect("text").to_owned();
                taking.taken.lock().expect("no panic").push((id, event));
                taking.bell.notify_waiters();
            }
            if matches!(turn, 5 | 11) { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::NO_CONTENT }
        });
        tokio::spawn(async move { axum::serve(listener, axum::Router::new().route("/events", take)).await });
        (receiver, url)
    }

    /// Everything, once so many different events came.
    pub async fn until(&self, count: usize) -> Vec<(String, Value)> {
        let all = async {
            loop {
                let more = self.bell.notified();
                let taken = self.taken.lock().expect("no panic").clone();
                if taken.iter().map(|(id, _)| id).collect::<BTreeSet<_>>().len() >= count {
                    return taken;
                }
                more.await;
            }
        };
        let came = || self.taken.lock().expect("no panic").len();
        timeout(PATIENCE, all).await.unwrap_or_else(|_| panic!("{count} events are missed; {} deliveries came", came()))
    }
}

#[test]
fn a_deleted_tenants_pending_webhooks_are_not_sent_after_all_nodes_crash() {
    let mut stand = Stand::with("\n[webhooks]\nallow_inside = true\n", &[]);
    let (leader, admin) = (stand.leader(), std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned());
    // Nobody listens at these until the nodes are killed.
    let addresses = [7, 8].map(|id| {
        let (address, path) = (tidegate_harness::lease_address(), format!("/v1/tenants/{id}"));
        until("a tenant", || (stand.ask(leader, "PUT", &path, &json!({ "size": "small" })).status < 300).then_some(()));
        let (hook, path) = (json!({ "url": format!("http://{address}/") }), format!("{path}/webhooks"));
        until("a webhook", || (stand.ask(leader, "POST", &path, &hook).status == 201).then_some(()));
        fill(stand.node(leader), &admin, id);
        address
    });
    until("the deletion to begin", || (stand.ask(leader, "DELETE", "/v1/tenants/7", &json!({})).status == 202).then_some(()));
    (0..3).for_each(|next| stand.kill((leader + next) % 3));

    let [deleted, kept] = addresses.map(|address| {
        let listener = std::net::TcpListener::bind(address).expect("a leased port");
        listener.set_nonblocking(true).expect("a socket");
        listener
    });
    stand.restart_all();
    until("the other tenant's webhook", || kept.accept().ok());
    (0..3).for_each(|at| await_deleted(stand.node(at), &admin, 7));
    assert_eq!(deleted.accept().map(drop).map_err(|error| error.kind()), Err(std::io::ErrorKind::WouldBlock));
}

/// What a node's stream tells from its beginning up to an event.
pub fn streamed(stand: &Stand, at: usize, is_last: impl Fn(&Value) -> bool) -> Vec<Value> {
    let address = stand.node(at).address();
    let token = std::fs::read_to_string(stand.token_file()).expect("a token");
    let request = Request::new(&address, "GET", &format!("/v1/tenants/1/events?types={KIND}&after=0")).bearer(token.trim());
    let stream = request.timeout(PATIENCE).open(&address).expect("sent");
    let mut events = Vec::<Value>::new();
    let mut lines = stream.lines();
    while events.last().is_none_or(|event| !is_last(event)) {
        let line = lines.next().expect("it goes on").unwrap_or_else(|error| panic!("node {at} lacks the last event: {error}"));
        events.extend(line.strip_prefix("data:").map(|data| serde_json::from_str(data.trim()).expect("JSON")));
    }
    events
}

/// The tenant's webhooks as a node tells them, without what moves.
fn listed(stand: &Stand, at: usize) -> Vec<Value> {
    let all = stand.get(at, "/v1/tenants/1/webhooks")["webhooks"].as_array().expect("a list").clone();
    all.iter().map(|hook| json!([hook["id"], hook["url"], hook["types"], hook["secrets"]])).collect()
}

/// Says something until it is taken; its number.
async fn insist(page: &mut WebClient, text: &str) -> u32 {
    let (id, frame) = (page.fresh_id(), json!({"type": "message", "text": text}));
    loop {
        match timeout(PATIENCE, page.submit(frame.clone(), &id)).await.expect("an answer") {
            Ok(ack) => return ack.n,
            // Paces: as it was asked to while nobody leads.
            Err(ClientError::Busy { retry_after }) => sleep(retry_after).await,
            Err(error) => panic!("a message: {error}"),
        }
    }
}

/// Says something in each conversation; their acknowledged places.
async fn say(pages: &mut [WebClient], texts: u32) -> Vec<(String, u64)> {
    let say = async |page: &mut WebClient| {
        let mut said = Vec::new();
        for text in 0..texts {
            let n = insist(page, &text.to_string()).await;
            // Events write it as a number.
            said.push((format!("conversations/{}", page.conversation().trim_start_matches('0')), u64::from(n)));
        }
        said
    };
    futures_util::future::join_all(pages.iter_mut().map(say)).await.concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_event_arrives_in_order_whichever_node_dies() {
    let (receiver, url) = Receiver::open().await;
    let mut stand = Stand::with("\n[webhooks]\nallow_inside = true\n", &[]);
    let mut leader = stand.leader();
    let made = stand.ask((leader + 1) % 3, "POST", "/v1/tenants/1/webhooks", &json!({ "url": url, "types": [KIND] }));
    assert_eq!(made.status, 201, "by a node that does not lead: {}", made.text);
    let id = made.json()["id"].as_str().expect("an id").to_owned();
    let mut pages = Vec::new();
    for at in 0..4 {
        let mut page = stand.node((leader + 1 + at % 2) % 3).customer().await;
        soon("begin", page.begin(&Begin::default())).await;
        pages.push(page);
    }
    let mut said = Vec::new();
    for _ in 0..rounds() {
        for (at, page) in pages.iter_mut().enumerate() {
            page.move_to(&stand.node((leader + 1 + at % 2) % 3).base());
            soon("a page", page.resume()).await;
        }
        said.extend(say(&mut pages, 4).await);
        // Some are delivered and noted down, some are under way, some are still being said.
        receiver.until(said.len() / 2).await;
        let killed = async { block_in_place(|| stand.kill(leader)) };
        let (meanwhile, ()) = tokio::join!(say(&mut pages, 6), killed);
        said.extend(meanwhile);
        let at = Instant::now();
        receiver.until(said.len()).await;
        println!("everything had come {} ms after the last acknowledgement", at.elapsed().as_millis());
        let rotated = stand.ask((leader + 2) % 3, "POST", &format!("/v1/tenants/1/webhooks/{id}/rotate"), &json!({}));
        assert_eq!(rotated.status, 200, "{}", rotated.text);
        block_in_place(|| {
            stand.restart(leader);
            stand.until(leader, "the killed node to serve", |status| status["ready"] == true);
            leader = stand.leader();
        });
        let hooks = [0, 1, 2].map(|at| listed(&stand, at));
        assert!(hooks[0].len() == 1 && hooks.iter().all(|all| *all == hooks[0]), "{hooks:?}");
    }

    let taken = receiver.until(said.len()).await;
    let (mut events, mut order) = (BTreeMap::new(), BTreeMap::<String, Vec<u64>>::new());
    for (id, event) in &taken {
        let sequence = event["sequence"].as_str().expect("text").to_owned();
        match events.insert(sequence, (id, event)) {
            Some(before) => assert_eq!(before, (id, event), "a repetition is the same"),
            None => {
                let subject = event["subject"].as_str().expect("a conversation").to_owned();
                order.entry(subject).or_default().push(event["data"]["n"].as_u64().expect("a number"));
            }
        }
    }
    println!("{} events in {} deliveries over {} kills", events.len(), taken.len(), rounds());
    let mut expected = BTreeMap::<String, Vec<u64>>::new();
    for (conversation, n) in said {
        expected.entry(conversation).or_default().push(n);
    }
    assert_eq!(order, expected, "each acknowledged message, in order by its first arrival");
    let events: Vec<Value> = events.into_values().map(|(_, event)| event.clone()).collect();
    let last = &events.last().expect("events")["id"];
    for at in 0..3 {
        assert_eq!(
            block_in_place(|| streamed(&stand, at, |event| event["id"] == *last)),
            events,
            "node {at} tells the same under the same ids"
        );
    }

    // Removed through one node, and gone when another one leads.
    let gone = stand.ask((leader + 1) % 3, "DELETE", &format!("/v1/tenants/1/webhooks/{id}"), &json!({}));
    assert_eq!(gone.status, 200, "{}", gone.text);
    block_in_place(|| {
        stand.kill(leader);
        stand.leader();
    });
    assert_eq!(listed(&stand, (leader + 2) % 3), Vec::<Value>::new());
}
