//! All nodes are killed. Clients come back at once, before any node has caught up, and go on exactly where they were.

use super::stand::Stand;
use crate::serve::talk::{desk_items, page_items, soon};
use crate::support::node::PATIENCE;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use std::io::BufRead;
use std::time::Duration;
use tidegate_channels::client::http::exchange;
use tidegate_harness::http::Request;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::connect_async;
use tokio_tungstenite::tungstenite::Message;

/// Tries again, as clients do, for as long as the node turns the client away.
async fn persist<T>(attempt: impl AsyncFn() -> Option<T>) -> T {
    let tries = async {
        loop {
            match attempt().await {
                Some(found) => return found,
                // Paces: a client's retries.
                None => sleep(Duration::from_millis(20)).await,
            }
        }
    };
    timeout(PATIENCE, tries).await.expect("the client is served in the end")
}

/// Opens a WebSocket; the first frame of a kind, unless the node turns the client away.
async fn first_frame(address: &str, path: &str, hello: &Value, kind: &str) -> Option<Value> {
    let (mut socket, _) = connect_async(format!("ws://{address}{path}")).await.ok()?;
    socket.send(Message::text(hello.to_string())).await.ok()?;
    loop {
        let Message::Text(text) = socket.next().await?.ok()? else { continue };
        assert!(!text.contains("resume-ahead"), "{path}: {text}");
        let frame: Value = serde_json::from_str(&text).expect("JSON");
        if frame["type"] == kind {
            return Some(frame);
        }
    }
}

/// The ids of the first `count` customers' messages after an event, unless the node turns the client away.
fn event_ids(address: &str, token: &str, after: &str, count: usize) -> Option<Vec<String>> {
    let request =
        Request::unchunked("/v1/tenants/1/events?types=message.from_customer").bearer(token).header("last-event-id", after);
    let mut lines = request.timeout(PATIENCE).open(address).ok()?.lines().map_while(Result::ok);
    let status = lines.next()?;
    assert!(status.contains(" 200 "), "a browser does not come back after {status}");
    let events = lines.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data:")?).ok());
    let ids: Vec<_> = events.filter_map(|event| Some(event["id"].as_str()?.to_owned())).take(count).collect();
    (ids.len() == count).then_some(ids)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resumes_hold_after_all_nodes_were_killed() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (mut page, mut desk, claim) = stand.talk(leader, "Lin").await;
    soon("a message", page.send_text("one")).await;
    let seen = soon("a message", page.send_text("two")).await.n;
    page_items(&mut page, seen).await;
    desk_items(&mut desk, seen).await;
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let events = event_ids(&stand.node(leader).address(), &admin, "0", 2).expect("two events");
    let agents = stand.node(0).line["agents"].as_array().expect("agents").clone();
    let agent = agents.iter().find(|agent| agent["name"] == "Lin").expect("an agent")["token"].clone();
    // Not the first node, which waits for the others before it listens.
    let (address, base) = (stand.node(1).address(), stand.node(1).base());
    (0..3).for_each(|at| stand.kill(at));

    let (address, token) = (address.as_str(), page.token().to_owned());
    let hello = json!({"type": "hello", "token": token, "after": seen});
    let sign_in = json!({"type": "sign_in", "token": agent, "after": {claim.conversation: seen}});
    let customer = persist(async || first_frame(address, "/v1/web/ws", &hello, "welcome").await);
    let agent = persist(async || first_frame(address, "/v1/desk/ws", &sign_in, "item").await);
    let poll = persist(async || {
        let (path, bearer) = (format!("/v1/web/transcript?after={seen}&wait_s=20"), format!("Bearer {token}"));
        let (head, body) = exchange(&base, "GET", &path, &[("authorization", &bearer)], Vec::new()).await.ok()?;
        assert!([200, 429, 503].contains(&head.status.as_u16()), "{}", String::from_utf8_lossy(&body));
        serde_json::from_slice::<Value>(&body).expect("JSON")["items"][0]["n"].as_u64()
    });
    let stream = persist(async || {
        let (address, admin, after) = (address.to_owned(), admin.clone(), events[1].clone());
        spawn_blocking(move || event_ids(&address, &admin, &after, 1)).await.expect("no panic")
    });
    let operator = async {
        let restart = move || {
            // Alone it has no majority, and nothing but its empty state.
            stand.restart(1);
            std::thread::park_timeout(Duration::from_millis(300));
            stand.restart(2);
            stand.restart(0);
            stand.leader();
            stand
        };
        let stand = spawn_blocking(restart).await.expect("the nodes start");
        soon("the page", page.resume()).await;
        soon("a message", page.send_text("three")).await;
        stand
    };
    let (welcome, item, polled, streamed, stand) = tokio::join!(customer, agent, poll, stream, operator);
    let next = u64::from(seen) + 1;
    assert_eq!((&welcome["n"], &item["n"], polled), (&json!(seen), &json!(next), next));
    assert!(!events.contains(&streamed[0]), "{streamed:?} again after {events:?}");

    // A number that no node has is still refused.
    let (path, bearer) = ("/v1/web/transcript?after=999", format!("Bearer {token}"));
    let (head, _) = soon("a poll", exchange(&base, "GET", path, &[("authorization", &bearer)], Vec::new())).await;
    assert_eq!(head.status, 409);
    let unknown = stand.node(1).admin_request("GET", "/v1/tenants/1/events?after=999999-0", &admin, "", "");
    assert!(unknown.text.contains("belongs to another node or another log"), "{}", unknown.text);
}
