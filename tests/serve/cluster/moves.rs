//! A tenant moves from cell to cell on three real nodes: everything of it goes on, nothing is lost, and no death stops a move half-way.

use super::ai::AGENT;
use super::cells::{is_nightly, said, spread, stand, tenant};
use super::crowd::Crowd;
use super::stand::Stand;
use super::webhooks::{Receiver, streamed};
use crate::serve::files::picture;
use crate::serve::talk::{desk_items, meet, page_items, soon, take};
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::support::node::PATIENCE;
use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, DeskEvent, WebClient};
use tidegate_core::SEM_VERSION;
use tidegate_journal::rng::SplitMix64;
use tokio::task::{JoinHandle, block_in_place, spawn_blocking};
use tokio::time::{sleep, timeout};

/// Asks a node for a move, from a process of its own.
fn begin_move(stand: &Stand, at: usize, tenant: u32, cell: u32) -> JoinHandle<Ran> {
    let (base, token) = (stand.node(at).base(), stand.token_file().to_str().expect("UTF-8").to_owned());
    let (tenant, cell) = (tenant.to_string(), cell.to_string());
    spawn_blocking(move || {
        tidegate(["cluster", "move", &cell, "--tenant", &tenant, "--at", &base, "--token-file", &token, "--json"])
    })
}

async fn moved(stand: &Stand, at: usize, tenant: u32, cell: u32) -> Value {
    serde_json::from_str(&begin_move(stand, at, tenant, cell).await.expect("it ends").ends(0, &[]).out).expect("JSON")
}

/// The cells that have a tenant, as a node says.
fn cells_with(status: &Value, tenant: u32) -> Vec<u64> {
    let has = |cell: &&Value| cell["tenants"].as_array().expect("tenants").contains(&json!(tenant));
    status["cells"].as_array().expect("cells").iter().filter(has).filter_map(|cell| cell["id"].as_u64()).collect()
}

/// Until all nodes serve, and know of each other that they can read a move.
fn settled(stand: &Stand) {
    let can_move = |status: &Value| status["tenants"].as_array().expect("tenants").iter().all(|one| one["version"] == SEM_VERSION);
    block_in_place(|| {
        (0..3).for_each(|at| drop(stand.until(at, "all to serve", |status| status["ready"] == true && can_move(status))))
    });
}

async fn send_file(page: &mut WebClient, bytes: usize) -> (String, u32) {
    let file = soon("an upload", page.upload("a.png", "image/png", picture(bytes))).await;
    let frame = json!({"type": "message", "file": file.file, "name": file.name, "media_type": file.media_type});
    let id = page.fresh_id();
    (file.file, soon("the message", page.submit(frame, &id)).await.n)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_goes_there_and_back_with_its_talks_files_events_and_erasures() {
    let mut stand = stand(3, 3);
    block_in_place(|| spread(&stand));
    settled(&stand);
    let (receiver, url) = Receiver::open().await;
    let hook = json!({ "url": url, "types": ["message.from_customer"], "include_bodies": true });
    assert_eq!(block_in_place(|| stand.ask(0, "POST", "/v1/tenants/1/webhooks", &hook)).status, 201);
    let (mut page, mut desk) = (stand.node(0).customer().await, stand.node(1).desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let frame = json!({"type": "message", "text": "at home"});
    let first = soon("a message", page.submit(frame.clone(), "first")).await;
    let (old_file, _) = send_file(&mut page, 70_000).await;
    let mut other = stand.node(2).customer().await;
    soon("begin", other.begin(&Begin::default())).await;
    let mut offer = None;
    while offer.is_none() {
        if let DeskEvent::Offered(offered) = soon("an offer", desk.next_event()).await {
            offer = Some(offered.offer);
        }
    }

    let answer = moved(&stand, 2, 1, 2).await;
    assert_eq!([&answer["cell"], &answer["home"], &answer["moves"]], [2, 1, 1]);
    soon("an offer from before", desk.accept(&offer.expect("it came"))).await;
    assert_eq!(soon("a repetition", page.submit(frame, "first")).await.n, first.n);
    soon("a new thread's first word, under a key of the home's", other.send_text("new")).await;
    let (new_file, _) = send_file(&mut page, 50_000).await;
    let (mut expected, mut last) = (vec!["at home".to_owned(), String::new(), String::new()], 0);
    for (round, cell) in [3, 1, 2].into_iter().enumerate() {
        moved(&stand, round, 1, cell).await;
        let (question, answer) = (format!("in {cell}?"), format!("in {cell}"));
        // Both are told without asking, on the connections that they had.
        desk_items(&mut desk, soon("a question", page.send_text(&question)).await.n).await;
        last = soon("an answer", desk.send_text(&claim.claim, &answer)).await.n;
        page_items(&mut page, last).await;
        expected.extend([question, answer]);
    }
    assert_eq!(moved(&stand, 2, 1, 2).await["moves"], 4, "it is there already");
    soon("end", desk.end(&claim.claim)).await;

    // Five texts and two files, each once under one id, in order; and so at every node's stream.
    let mut events: Vec<Value> = receiver.until(7).await.into_iter().map(|(_, event)| event).collect();
    let number = |event: &Value| event["id"].as_str()?.split('-').next()?.parse::<u64>().ok();
    events.sort_by_key(number);
    events.dedup_by_key(|event| event["id"].clone());
    let texts: Vec<_> = events.iter().filter_map(|event| event["data"]["text"].as_str()).collect();
    assert_eq!(texts, ["at home", "new", "in 3?", "in 1?", "in 2?"], "{events:?}");
    let ids = |events: &[Value]| events.iter().map(|event| event["id"].clone()).collect::<Vec<_>>();
    assert_eq!(ids(&block_in_place(|| streamed(&stand, 2, |event| event["id"] == events[6]["id"]))), ids(&events));
    let told = stand.get(1, &format!("/v1/tenants/1/contacts/{}/explanation", claim.contact));
    assert!(told["whole"] == true && told["looks"][0].is_object() && told["exit"] == "served", "{told}");
    assert_eq!(stand.node(2).admin_request("GET", "/v1/tenants/1/policy", &token(&stand), "", "").status, 200);

    // From snapshots, from logs alone, and from nothing.
    stand.nodes[0].take().expect("it runs").terminate();
    for home in ["", "cells/2", "cells/3"] {
        tidegate([OsStr::new("replay"), stand.directory(0).join(home).as_ref()]).ends(0, &[]);
    }
    let (log, rules) =
        (stand.directory(0).join("cells/3"), concat!("--rules=", env!("CARGO_MANIFEST_DIR"), "/examples/review/rules.toml"));
    let reviewed = tidegate([OsStr::new("review"), log.as_ref(), rules.as_ref(), "--json".as_ref()]).ends(0, &[]);
    let reviewed: Value = serde_json::from_str(&reviewed.out).expect("JSON");
    assert_eq!(reviewed["messages"], json!({"customers": 1, "agents": 1, "machines": 0, "without_text": 0}), "by the home's keys");
    (1..3).for_each(|at| stand.kill(at));
    stand.empty(2);
    block_in_place(|| stand.restart_all());
    settled(&stand);
    for at in 0..3 {
        assert_eq!(cells_with(&stand.status(at), 1), [2]);
        assert_eq!(said(&stand, at, &page, last).await, expected, "node {at}");
    }
    soon("the page", page.resume()).await;
    for (file, bytes) in [(&old_file, 70_000), (&new_file, 50_000)] {
        assert_eq!(soon("a download", page.download(file)).await, picture(bytes));
    }
    let erased =
        block_in_place(|| stand.ask(1, "POST", &format!("/v1/tenants/1/conversations/{}/erase", page.conversation()), &json!({})));
    assert_eq!(erased.status, 200, "{}", erased.text);
    let left = stand.get(2, &format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).to_string();
    assert!(!left.contains("at home") && !left.contains("in 3") && !left.contains("in 2") && left.contains("erased"), "{left}");
    assert_eq!(page.download(&new_file).await.expect_err("erased").slug(), "unknown-file");

    stand.ask(0, "PUT", "/v1/cells/4/tenants/1", &json!({})).problem(404, "unknown");
    stand.ask(0, "PUT", "/v1/cells/1/tenants/9", &json!({})).problem(404, "unknown-tenant");
}

fn token(stand: &Stand) -> String {
    std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned()
}

/// To the node that comes second it is as if it had not seen the last move yet.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_moves_that_cross_are_made_one_after_the_other() {
    let stand = stand(3, 3);
    settled(&stand);
    let ask = |at, cell| stand.ask(at, "PUT", &format!("/v1/cells/{cell}/tenants/1"), &json!({}));
    let answers = block_in_place(|| {
        std::thread::scope(|both| [(0, 2), (1, 3)].map(|(at, cell)| both.spawn(move || ask(at, cell))).map(|one| one.join()))
    });
    for answer in answers {
        let answer = answer.expect("an answer");
        assert_eq!(answer.status, 200, "{}", answer.text);
    }
}

/// Prints how long a customer waits; that is no matter of a test.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_moves_under_load_and_no_connection_ends() {
    let stand = stand(3, 3);
    block_in_place(|| spread(&stand));
    settled(&stand);
    let crowd = Crowd::begin(&stand).await;
    let mut page = stand.node(0).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    let mut pauses = Vec::new();
    for round in 0..if is_nightly() { 30 } else { 4 } {
        crowd.speaks().await;
        let (moving, mut longest) = (begin_move(&stand, round / 3 % 3, 1, (round as u32 + 1) % 3 + 1), Duration::ZERO);
        while !moving.is_finished() {
            let began = Instant::now();
            soon("a message", page.send_text("meanwhile")).await;
            longest = longest.max(began.elapsed());
        }
        moving.await.expect("it ends").ends(0, &[]);
        pauses.push(longest.as_millis());
    }
    pauses.sort_unstable();
    let (messages, moved) = crowd.ends(&stand).await;
    println!("longest wait for an acknowledgement in each move, ms: {pauses:?}; {messages} messages beside it");
    assert_eq!(moved, 0, "no connection ends over it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_dies_in_a_move_the_tenant_ends_in_one_cell_with_everything() {
    let (mut stand, mut random) = (stand(3, 3), SplitMix64::new(618));
    settled(&stand);
    let crowd = Crowd::begin(&stand).await;
    for round in 0..if is_nightly() { 40 } else { 3 } {
        let all = [0, 1, 2].map(|at| stand.status(at));
        let from = cells_with(&all[0], 1)[0] as usize;
        let to = from % 3 + 1;
        let leader =
            |cell: usize| all.iter().position(|one| one["cluster"]["node"] == all[0]["cells"][cell - 1]["cluster"]["leader"]);
        let (exports, imports) = (leader(from).unwrap_or(0), leader(to).unwrap_or(0));
        let asked = (0..3).find(|at| ![exports, imports].contains(at)).expect("three");
        let dies = [exports, imports, asked][round % 3];
        // Where the next cell's leader is to die, he stands still first: the import is then another one's.
        if round == 1 {
            crate::support::node::signal("STOP", &stand.node(dies).pid());
        }
        let moving = begin_move(&stand, asked, 1, to as u32);
        // Paces: the moment of the death.
        sleep(Duration::from_millis(if round == 1 { 200 } else { 10 + random.below(60) })).await;
        stand.kill(dies);
        let ran = moving.await.expect("it ends");
        crowd.speaks().await;
        block_in_place(|| stand.restart(dies));
        settled(&stand);
        if dies == asked {
            moved(&stand, asked, 1, to as u32).await;
        } else {
            ran.ends(0, &[]);
        }
        for at in 0..3 {
            block_in_place(|| stand.until(at, "it to be in the next cell alone", |status| cells_with(status, 1) == [to as u64]));
        }
    }
    println!("{} messages, each there once and in order", crowd.ends(&stand).await.0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accounts_and_ai_agents_follow_their_tenant_and_pull_on_where_they_were() {
    let platform = Platform::start(&["--kind", "kefu"]);
    let read = |name: &str| {
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name)).expect("an example")
    };
    let (policy, faq) = (read("ai/policy.toml"), read("faq/shop.en.toml"));
    let account = account(&platform).replace("tenant.wechat", "tenant.wecom").replace("app_secret_file", "secret_file");
    let more = tenant(2, "ai.toml")
        + &account.replace("app_id = ", "open_kfid = \"wkstandin\"\ncorp_id = ")
        + AGENT
        + &tenant(3, "policy.toml");
    let stand = Stand::of_cells(3, &more, &[SECRETS[0], SECRETS[1], ("ai.toml", &policy), ("shop.toml", &faq)]);
    let leaders = block_in_place(|| spread(&stand));
    settled(&stand);
    let mut desk = stand.node(leaders[0]).desk("Agent2").await;
    introduced(&platform, stand.node(leaders[0])).await;
    let terms = || stand.status(0)["cells"].as_array().expect("cells").iter().map(|cell| cell["cluster"]["term"].clone()).collect();
    let before: Vec<Value> = terms();
    for (who, cell) in [("wang", 3), ("li", 1), ("zhao", 2)] {
        let is_there = || stand.get(0, "/v1/tenants/2/seats")["seats"][1]["presence"] == "ready";
        block_in_place(|| stand.until(0, "the AI agent", |_| is_there()));
        assert!(platform.say(who, "How do I track my order?").await);
        let answered = async {
            while !platform.phone(who).await.iter().any(|line| line.contains("choose \"Track\"")) {
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(PATIENCE, answered).await.expect("the AI agent's answer");
        moved(&stand, leaders[0], 2, cell).await;
        // By the address that he gave in the cell before.
        assert!(platform.say(who, "agent").await);
        let claim = take(&mut desk).await;
        soon("an answer", desk.send_text(&claim.claim, "here I am")).await;
        platform.shows(who, "here I am").await;
        assert_eq!(platform.phone(who).await.iter().filter(|line| line.contains("choose \"Track\"")).count(), 1);
    }
    // A leader that a stalled machine deposes may have logged a page and not its cursor. A move repeats nothing.
    let duplicates = stand.get(0, "/v1/tenants/2/metrics")["ledger"]["duplicates"].clone();
    assert!(duplicates == 0 || terms() != before, "{duplicates} inputs were pulled a second time, without an election");
}
