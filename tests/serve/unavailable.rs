//! What cannot be read is never shown as empty, and the database is reached again as soon as it can be.

use super::clock::{DAY_S, build_library, is_now, shift};
use super::configured::{Site, reload};
use super::connections::{customers, fill_segments};
use super::expired_log::expire;
use super::history::get;
use super::shards::stand::{Plan, Stand};
use super::talk::{desk_items, page_items, soon, take, told};
use crate::support::node::{Answer, Node};
use crate::support::postgres::Postgres;
use serde_json::{Value, json};
use tidegate_channels::client::{Begin, NewVisitor, WebClient, open_session};
use tokio::task::block_in_place;

fn site_with(history: &str) -> Site {
    let site = Site::new();
    site.edit("tidegate.toml", "segment_mib = 1", &format!("segment_mib = 1\n{history}"));
    site
}

fn start_ahead(site: &Site, seconds: i64) -> Node {
    build_library(&site.path("clock.so"));
    shift(&site.path("shift"), seconds);
    site.serve().env("LD_PRELOAD", site.path("clock.so")).env("CLOCK_SHIFT_FILE", site.path("shift")).start()
}

fn stop(node: Node) {
    assert!(node.terminate().0.success());
}

fn messages_path(page: &WebClient) -> String {
    format!("/v1/tenants/1/conversations/{}/messages", page.conversation())
}

fn messages(node: &Node, page: &WebClient) -> Answer {
    node.admin_request("GET", &messages_path(page), Site::ADMIN, "", "")
}

/// What people wrote in a transcript whose numbers have no gap, with `?` for each run of unavailable items.
fn outline(transcript: &Value) -> Vec<&str> {
    let items = transcript["items"].as_array().unwrap_or_else(|| panic!("{transcript}"));
    assert!((1..).zip(items).all(|(n, item)| item["n"] == n), "{transcript}");
    let mut texts: Vec<&str> =
        items.iter().filter_map(|item| if item["unavailable"] == true { Some("?") } else { item["text"].as_str() }).collect();
    texts.retain(|text| !text.starts_with("[Assistant]"));
    texts.dedup();
    texts
}

/// What a newly loaded page is sent, up to item `last`.
async fn reloaded(base: &str, page: &WebClient, last: u32) -> Value {
    let mut again = soon("a page", WebClient::connect(base, page.token(), 0)).await;
    let mut items: Vec<Value> = Vec::new();
    while items.last().is_none_or(|item| item["n"] != last) {
        items.extend(Some(soon("a frame", again.next_raw()).await).filter(|frame| frame["type"] == "item"));
    }
    json!({ "items": items })
}

async fn write(mut page: WebClient, text: &str) -> WebClient {
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text(text)).await;
    page
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_tenants_chats_go_on_without_the_database() {
    let server = block_in_place(Postgres::new);
    let plan = Plan { more: format!("[history]\nurl = '{}'\n", server.url()), ..Plan::of(&[1, 1], 1) };
    let stand = block_in_place(|| Stand::start(plan));
    let ask = |method: &str, path: &str| block_in_place(|| stand.ask("s2a", method, path, &json!({})));
    let read = |page: &WebClient| block_in_place(|| stand.get("s2a", &messages_path(page)));
    let mut returning = write(stand.customer("s1a", 1).await, "the lamp flickers").await;
    soon("leave", returning.leave()).await;
    let waiting = write(stand.customer("s1a", 1).await, "anybody there?").await;
    block_in_place(|| {
        stand.ok("s1a", "POST", "/v1/tenants/1/move", &json!({ "shard": 2 }));
        let settled = json!({ "tenant": 1, "shard": 2, "to": null, "phase": "settled" });
        stand.until("the move to end", || stand.ask("s2a", "GET", "/v1/tenants/1/move", &Value::Null).json() == settled);
        server.stop();
    });

    // All of this chat is in the database. Its page resumes all the same.
    assert_eq!(outline(&read(&waiting)), ["?"]);
    let edge = stand.node("e1").base();
    let mut waiting = soon("a page", WebClient::connect(&edge, waiting.token(), 3)).await;
    let mut desk = stand.desk("e1", 1, 1).await;
    let claim = take(&mut desk).await;
    let answer = soon("an answer", desk.send_text(&claim.claim, "yes")).await;
    assert_eq!(told(&page_items(&mut waiting, answer.n).await).last(), Some(&(answer.n, "agent", "yes")));
    assert_eq!(told(&desk_items(&mut desk, answer.n).await).last(), Some(&(answer.n, "agent", "yes")));

    let mut returning = soon("a page", WebClient::connect(&edge, returning.token(), 0)).await;
    soon("begin", returning.begin(&Begin::default())).await;
    let last = soon("a message", returning.send_text("it still flickers")).await.n;
    assert_eq!(outline(&read(&returning)), ["?", "it still flickers"]);
    assert_eq!(outline(&reloaded(&edge, &returning, last).await), ["?", "it still flickers"]);
    write(stand.customer("e1", 1).await, "a new customer waits for no database").await;
    // The earlier part may name tickets, which an erasure must reach.
    let erase = format!("/v1/tenants/1/conversations/{}/erase", returning.conversation());
    let refused = ask("POST", &erase);
    assert!(refused.status >= 500, "{}", refused.text);

    block_in_place(|| server.start(""));
    assert_eq!(outline(&read(&returning)), ["the lamp flickers", "it still flickers"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conversation_that_has_left_the_log_keeps_its_numbers_through_an_outage() {
    let server = Postgres::new();
    let site = site_with(&format!("history.url = '{}'", server.url()));
    let node = site.start();
    let mut visitor = NewVisitor { inbox: "shop".into(), ..NewVisitor::default() };
    let session = soon("a session", open_session(&node.base(), &visitor)).await;
    visitor.visitor = Some(session.visitor);
    let mut gone = write(soon("a page", WebClient::connect(&node.base(), &session.token, 0)).await, "long ago").await;
    soon("leave", gone.leave()).await;
    stop(node);
    // By then the routing state has forgotten that conversation.
    let later = || start_ahead(&site, 40 * DAY_S);
    let node = later();
    let waiting = write(node.customer().await, "anybody there?").await;
    fill_segments(&mut customers(&node).await, &site.path("")).await;
    get(&node.base(), "history");
    stop(node);
    stop(later());
    expire(&site.path("data"));
    server.stop();

    let node = later();
    let mut desk = node.desk("Lin").await;
    let claim = take(&mut desk).await;
    let answer = soon("an answer", desk.send_text(&claim.claim, "yes")).await;
    assert_eq!(outline(&messages(&node, &waiting).json()), ["?", "yes"]);
    assert_eq!(outline(&reloaded(&node.base(), &waiting, answer.n).await), ["?", "yes"]);

    messages(&node, &gone).problem(503, "busy");
    let token = soon("a session", open_session(&node.base(), &visitor)).await.token;
    let begin = || Answer::of(&node.address(), "POST", "/v1/web/begin", &token, "application/json", r#"{"client_msg_id":"again"}"#);
    begin().problem(503, "busy");

    server.start("");
    assert_eq!(begin().json()["n"], 6, "the first contact had four items");
    assert_eq!(outline(&messages(&node, &gone).json()), ["long ago"]);
    assert_eq!(outline(&messages(&node, &waiting).json()), ["anybody there?", "yes"]);
}

#[test]
fn a_new_password_is_used_without_a_restart_and_refuses_no_reload() {
    let server = Postgres::new();
    server.query("ALTER USER tidegate PASSWORD 'first'");
    let restart = |rule: &str| {
        server.stop();
        std::fs::write(server.path("data/pg_hba.conf"), format!("host all all 127.0.0.1/32 {rule}\n")).expect("written");
        server.start("");
    };
    restart("scram-sha-256");
    let site = site_with(&format!("history.url = '{}'\nhistory.password_file = 'db.password'", server.url()));
    std::fs::write(site.path("db.password"), "first\n").expect("written");
    let node = site.start();
    get(&node.base(), "reports/queues");

    server.query_at(&server.url().replace('@', ":first@"), "ALTER USER tidegate PASSWORD 'second'");
    std::fs::write(site.path("db.password"), "second\n").expect("written");
    restart("scram-sha-256");
    get(&node.base(), "reports/queues");
    reload(&node, "reloaded: ");

    std::fs::write(site.path("other.password"), "second\n").expect("written");
    site.edit("tidegate.toml", "db.password", "other.password");
    reload(&node, "[history] changed: this needs a restart");
}

#[test]
fn the_second_host_is_tried_when_the_first_accepts_and_is_silent() {
    let server = Postgres::new();
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = server.url().replace('@', &format!("@{},", silent.local_addr().expect("an address")));
    let site = site_with(&format!("history.url = '{url}?connect_timeout=1'"));
    get(&site.start().base(), "reports/queues");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrected_clock_moves_only_the_times_that_were_taken_while_it_was_wrong() {
    let site = Site::new();
    let node = site.start();
    let right = write(node.customer().await, "with the right clock").await;
    let began = get(&node.base(), "history/1")["began_ms"].clone();
    stop(node);
    let node = start_ahead(&site, 8 * 3_600);
    let wrong = write(node.customer().await, "with a fast clock").await;
    stop(node);

    let node = site.start();
    assert_eq!(get(&node.base(), "history/1")["began_ms"], began);
    assert!(is_now(&get(&node.base(), "history/2")["began_ms"]));
    stop(node);
    // The record of its end has log times again.
    let node = site.start();
    for page in [right, wrong] {
        let path = format!("/v1/tenants/1/conversations/{}/leave", page.conversation());
        let left = node.write(&path, Site::ADMIN, &json!({}));
        assert_eq!(left.status, 200, "{}", left.text);
    }
    let ended = get(&node.base(), "history/1");
    assert!(ended["began_ms"] == began && is_now(&ended["ended_ms"]), "{ended}");
    let [from, to] = [-1, 1].map(|hours| jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours));
    assert_eq!(get(&node.base(), &format!("reports/queues?from={from:.0}&to={to:.0}"))["total"]["offered"], 2);
}
