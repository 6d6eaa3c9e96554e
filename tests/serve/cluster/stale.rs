//! A leader is stopped for five seconds with messages to a provider and webhooks in its hands, and goes on: none of them leaves.
//!
//! The world outside holds back its answer to the first of each until the process stands still. So the old leader wakes up to two answers, and
//! to the next of each being due at once, before it can have heard of its successor. `TIDEGATE_ROUNDS` says how often.

use super::stand::Stand;
use crate::serve::talk::{soon, take};
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::support::node::{PATIENCE, signal};
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{Method, Request, Uri};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::http::{Caller, made};
use tokio::sync::watch;
use tokio::task::block_in_place;
use tokio::time::{sleep, timeout};

const STOPPED: Duration = Duration::from_secs(5);

/// Stands before the platform, and takes webhooks.
struct Outside {
    platform: String,
    caller: Caller,
    /// Bodies of messages and webhooks, as they came.
    came: watch::Sender<Vec<String>>,
    holds: watch::Sender<bool>,
}

async fn pass(State(outside): State<Arc<Outside>>, method: Method, uri: Uri, body: Bytes) -> Bytes {
    if matches!(uri.path(), "/events" | "/cgi-bin/message/custom/send") {
        outside.came.send_modify(|came| came.push(String::from_utf8_lossy(&body).into_owned()));
        let _let_go = outside.holds.subscribe().wait_for(|holds| !holds).await.is_ok();
    }
    if uri.path() == "/events" {
        return Bytes::new();
    }
    let request =
        Request::builder().method(method).uri(format!("{}{uri}", outside.platform)).header("content-type", "application/json");
    outside.caller.call(made(request, body.into()).expect("a request"), 1 << 20).await.expect("the platform answers").body
}

impl Outside {
    async fn has(&self, text: &str) {
        let mut came = self.came.subscribe();
        let has = came.wait_for(|came| came.iter().any(|body| body.contains(text)));
        assert!(timeout(PATIENCE, has).await.is_ok(), "{text:?} never came");
    }
}

/// Returns when every thread stands still, and whether that was later than the signal: one thread takes it, and stops the others when it has
/// a processor. An answer that came before would have the next message begun by right.
async fn stop(pid: &str) -> bool {
    let runs = || {
        let threads = std::fs::read_dir(format!("/proc/{pid}/task")).expect("a process").flatten();
        threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok()).any(|stat| !stat.contains(") T "))
    };
    signal("STOP", pid);
    let is_late = runs();
    while runs() {
        tokio::task::yield_now().await;
    }
    is_late
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_stood_still_lets_nothing_out_that_it_had_in_hand() {
    let platform = Platform::start(&[]);
    let (came, holds) = Default::default();
    let outside = Arc::new(Outside { platform: platform.address.clone(), caller: Caller::new(PATIENCE), came, holds });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let routes = axum::Router::new().fallback(pass).with_state(Arc::clone(&outside));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    let stand = Stand::with(&(account(&Platform::at(&address)) + "\n[webhooks]\nallow_inside = true\n"), &SECRETS);
    let mut leader = block_in_place(|| stand.leader());
    let hook = json!({ "url": format!("{address}/events"), "types": ["message.from_customer"], "include_bodies": true });
    assert_eq!(block_in_place(|| stand.ask(leader, "POST", "/v1/tenants/1/webhooks", &hook)).status, 201);
    let mut desk = stand.node((leader + 1) % 3).desk("Lin").await;
    introduced(&platform, stand.node((leader + 1) % 3)).await;
    assert!(platform.say("wang", "hello").await);
    let claim = take(&mut desk).await;
    outside.has("hello").await;

    let (rounds, mut judged) = (std::env::var("TIDEGATE_ROUNDS").map_or(2, |rounds| rounds.parse().expect("a number")), 0);
    let mut late = 0;
    while judged < rounds {
        let (other, round) = ((leader + 1) % 3, outside.came.borrow().len());
        desk.move_to(&stand.node(other).base());
        soon("the desk", desk.resume()).await;
        introduced(&platform, stand.node(other)).await;
        outside.holds.send_replace(true);
        let [first_in, second_in, first_out, second_out] =
            ["in 1", "in 2", "out 1", "out 2"].map(|text| format!("{text} of {round}."));
        assert!(platform.say("wang", &first_in).await && platform.say("wang", &second_in).await);
        for text in [&first_out, &second_out] {
            soon("an answer", desk.send_text(&claim.claim, text)).await;
        }
        outside.has(&first_in).await;
        outside.has(&first_out).await;
        let has_led = block_in_place(|| stand.leader()) == leader;
        late += u32::from(stop(&stand.node(leader).pid()).await);
        outside.holds.send_replace(false);
        // Paces: the fault.
        sleep(STOPPED).await;
        outside.has(&second_in).await;
        let (term, before) = (block_in_place(|| stand.status(other))["cluster"]["term"].clone(), outside.came.borrow().len());
        signal("CONT", &stand.node(leader).pid());
        leader = block_in_place(|| stand.leader());
        // Paces: the time for what must not come.
        sleep(Duration::from_millis(300)).await;
        // On a busy machine there may have been another election, whose winner repeats webhooks by right.
        if has_led && block_in_place(|| stand.status(other))["cluster"]["term"] == term {
            assert_eq!(outside.came.borrow()[before..], [""; 0], "round {judged}");
            judged += 1;
        }
    }
    let shown = platform.phone("wang").await;
    assert_eq!(shown.iter().collect::<std::collections::BTreeSet<_>>().len(), shown.len(), "{shown:?}");
    println!(
        "{judged} leaders were stopped for {STOPPED:?}: nothing left them afterwards; {late} ran on for a moment after the signal"
    );
}
