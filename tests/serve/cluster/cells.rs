//! Several cells a node: each has a leader of its own, a node's death is felt by its cells alone, and no tenant changes its cell by mistake.

use super::ai::AGENT;
use super::crowd::Crowd;
use super::stand::Stand;
use super::webhooks::Receiver;
use crate::serve::files::picture;
use crate::serve::talk::{desk_items, meet, page_items, soon, take, told};
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::support::node::PATIENCE;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, WebClient};
use tokio::task::block_in_place;

/// Inbox and agent of tenant 1, 2 and 3, each in the cell of its number.
const TENANTS: [(&str, &str); 3] = [("shop", "Lin"), ("shop2", "Agent2"), ("shop3", "Agent3")];

pub fn is_nightly() -> bool {
    std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1")
}

pub fn tenant(n: u32, policy: &str) -> String {
    format!(
        "\n[[tenant]]\nid = {n}\ncell = {n}\npolicy = \"{policy}\"\n[[tenant.inbox]]\nname = \"shop{n}\"\naccount = 1\norigins = [\"*\"]\n\
         [[tenant.agent]]\nseat = 1\nname = \"Agent{n}\"\nskills = {{ sales = 8 }}\nunits = 3\n"
    )
}

/// So many cells, of which the first `inhabited` have a tenant each.
pub fn stand(cells: u32, inhabited: u32) -> Stand {
    let tenants: String = (2..=inhabited).map(|n| tenant(n, "policy.toml")).collect();
    Stand::of_cells(cells, &(tenants + "\n[webhooks]\nallow_inside = true\n"), &[])
}

/// Of each cell who leads it, and in which term.
fn reigns(status: &Value) -> Vec<(Value, Value)> {
    let cells = status["cells"].as_array().expect("cells").iter();
    cells.map(|cell| (cell["cluster"]["leader"].clone(), cell["cluster"]["term"].clone())).collect()
}

/// The nodes that lead cell 1, 2 and 3, once they are three and all serve.
#[track_caller]
pub fn spread(stand: &Stand) -> [usize; 3] {
    let is_spread = |status: &Value| {
        let leaders: BTreeSet<_> =
            reigns(status)[..3].iter().filter_map(|(leader, _)| leader.as_str().map(str::to_owned)).collect();
        status["ready"] == true && leaders.len() == 3
    };
    let all = [0, 1, 2].map(|at| stand.until(at, "the leads to be spread", is_spread));
    let reigns = reigns(&all[2]);
    [0, 1, 2].map(|cell| all.iter().position(|status| status["cluster"]["node"] == reigns[cell].0).expect("one of them"))
}

pub async fn said(stand: &Stand, at: usize, page: &WebClient, last: u32) -> Vec<String> {
    let mut again = WebClient::connect(&stand.node(at).base(), page.token(), 0).await.expect("a page");
    let items = page_items(&mut again, last).await;
    told(&items)
        .into_iter()
        .filter(|(_, kind, _)| matches!(*kind, "customer" | "agent"))
        .map(|(_, _, text)| text.to_owned())
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_nodes_death_is_felt_by_its_own_cells_alone_and_it_gets_a_lead_again() {
    // The fourth has nobody.
    let mut stand = stand(4, 3);
    let leaders = block_in_place(|| spread(&stand));
    let (dies, one, other) = (leaders[1], leaders[0], leaders[2]);
    let (receiver, url) = Receiver::open().await;
    let made = block_in_place(|| {
        stand.ask(one, "POST", "/v1/tenants/2/webhooks", &json!({ "url": url, "types": ["message.from_customer"] }))
    });
    assert_eq!(made.status, 201, "{}", made.text);
    let mut talks = Vec::new();
    for (inbox, agent) in TENANTS {
        let (mut page, mut desk) = (stand.node(one).customer_of(inbox).await, stand.node(other).desk(agent).await);
        let claim = meet(&mut page, &mut desk).await;
        soon("a message", page.send_text(&format!("to {inbox}"))).await;
        talks.push((page, desk, claim));
    }
    let before = reigns(&stand.status(one));
    stand.kill(dies);
    let mut lasts = Vec::new();
    for (_, desk, claim) in &mut talks {
        lasts.push(soon("an answer", desk.send_text(&claim.claim, "over a death")).await.n);
    }
    let after = reigns(&stand.status(one));
    assert!(after[0] == before[0] && after[2] == before[2] && after[1] != before[1], "{before:?} became {after:?}");

    // With an empty disk, too.
    stand.empty(dies);
    block_in_place(|| stand.restart(dies));
    block_in_place(|| spread(&stand));
    for (((page, ..), last), (inbox, _)) in talks.iter().zip(lasts).zip(TENANTS) {
        assert_eq!(said(&stand, dies, page, last).await, [&format!("to {inbox}"), "over a death"]);
    }
    assert!(receiver.until(1).await.iter().all(|(_, event)| event["tenant"] == "2"));

    // A file lies with its tenant's cell, and goes with him.
    let (page, desk, _) = &mut talks[1];
    let bytes = picture(70_000);
    let file = soon("an upload", page.upload("a.png", "image/png", bytes.clone())).await;
    let frame = json!({"type": "message", "file": file.file, "name": file.name, "media_type": file.media_type});
    let sent = soon("the message", page.submit(frame, "f1")).await;
    desk_items(desk, sent.n).await;
    assert_eq!(soon("the agent's download", desk.download(&file.file)).await, bytes);
    let lies_in = |home: &str| stand.directory(one).join(home).join(&file.file[..2]).is_dir();
    assert!(lies_in("cells/2/blobs") && !lies_in("blobs"));
    let erased = block_in_place(|| {
        stand.ask(other, "POST", &format!("/v1/tenants/2/conversations/{}/erase", page.conversation()), &json!({}))
    });
    assert_eq!(erased.status, 200, "{}", erased.text);
    assert_eq!(desk.download(&file.file).await.expect_err("erased").slug(), "unknown-file");

    let (status, metrics) = (stand.status(dies), stand.metrics(dies));
    let tenants: Vec<_> = status["cells"].as_array().expect("cells").iter().map(|cell| cell["tenants"].clone()).collect();
    assert_eq!(json!(tenants), json!([[1], [2], [3], []]));
    for n in 1..=3 {
        assert_eq!(stand.get(dies, &format!("/v1/tenants/{n}/metrics"))["ledger"]["offered"], 1);
        assert_eq!(status["tenants"][n - 1]["ledger"]["offered"], 1);
        assert!(metrics.contains(&format!("\ntidegate_contacts_offered_total{{tenant=\"{n}\",cell=\"{n}\"}} 1\n")), "{metrics}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lead_is_moved_under_load_and_stays_while_the_others_make_room() {
    let stand = stand(3, 3);
    let mut leaders = block_in_place(|| spread(&stand));
    let crowd = Crowd::begin(&stand).await;
    let mut page = stand.node(0).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    let (token, mut pauses) = (stand.token_file(), Vec::new());
    for round in 0..if is_nightly() { 30 } else { 2 } {
        let heir = leaders[1 + round % 2];
        let (base, token) = (stand.node(heir).base(), token.clone());
        let moving = tokio::task::spawn_blocking(move || {
            tidegate(["cluster", "move", "1", "--at", &base, "--token-file", token.to_str().expect("UTF-8")]).ends(0, &[]);
        });
        let mut longest = Duration::ZERO;
        while !moving.is_finished() {
            let began = Instant::now();
            soon("a message", page.send_text("meanwhile")).await;
            longest = longest.max(began.elapsed());
        }
        moving.await.expect("it moved");
        pauses.push(longest.as_millis());
        leaders = block_in_place(|| spread(&stand));
        assert_eq!(leaders[0], heir);
    }
    pauses.sort_unstable();
    let (messages, moved) = crowd.ends(&stand).await;
    println!("longest wait for an acknowledgement in each move, ms: {pauses:?}; {messages} messages beside it");
    assert_eq!(moved, 0, "no connection ends over it");
    stand.ask(0, "POST", "/v1/cells/4/lead", &json!({})).problem(404, "unknown");
    let (base, token) = (stand.node(0).base(), token.to_str().expect("UTF-8"));
    let shown = tidegate(["cluster", "status", "--at", &base, "--token-file", token]).ends(0, &[]);
    assert!(shown.out.contains("cell 3, tenants [3]"), "{}", shown.out);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accounts_and_ai_agents_work_where_their_own_cell_is_led_and_learn_from_its_log() {
    let platform = Platform::start(&[]);
    let read = |name: &str| {
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name)).expect("an example")
    };
    let (policy, faq) = (read("ai/policy.toml"), read("faq/shop.en.toml"));
    let more = tenant(2, "ai.toml") + &account(&platform) + AGENT;
    let mut stand = Stand::of_cells(2, &more, &[SECRETS[0], SECRETS[1], ("ai.toml", &policy), ("shop.toml", &faq)]);
    let is_apart = |status: &Value| status["ready"] == true && reigns(status)[0].0 != reigns(status)[1].0;
    block_in_place(|| stand.until(0, "two leaders", is_apart));
    let first = block_in_place(|| stand.leader());
    let is_there = || stand.get(first, "/v1/tenants/2/seats")["seats"][1]["presence"] == "ready";
    block_in_place(|| stand.until(first, "the AI agent", |status| is_apart(status) && is_there()));
    let mut desk = stand.node(first).desk("Agent2").await;
    introduced(&platform, stand.node(first)).await;
    assert!(platform.say("wang", "How do I track my order?").await, "taken by the node that leads the other cell");
    let answered = async {
        while !platform.phone("wang").await.iter().any(|line| line.contains("choose \"Track\"")) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(PATIENCE, answered).await.expect("the AI agent's answer");
    assert!(platform.say("wang", "agent").await);
    let claim = take(&mut desk).await;
    soon("end", desk.end(&claim.claim)).await;

    stand.nodes[first].take().expect("it runs").terminate();
    let file = stand.directory(first).with_extension("toml");
    let text = std::fs::read_to_string(&file).expect("a configuration");
    std::fs::write(&file, text + "learns = true\ntrust = \"trust.toml\"\n").expect("written");
    stand.restart(first);
    let has_learnt = || std::fs::read_to_string(file.with_file_name("trust.toml")).is_ok_and(|trust| trust.contains("order"));
    stand.until(first, "trust in what was asked", |_| has_learnt());
}

#[test]
fn no_node_starts_with_a_tenant_in_another_cell_or_with_other_cells() {
    let mut stand = stand(2, 2);
    stand.leader();
    stand.kill(2);
    let file = stand.directory(2).with_extension("toml");
    let right = std::fs::read_to_string(&file).expect("a configuration");
    let refused = |from: &str, to: &str, why: &str| {
        assert!(right.contains(from));
        std::fs::write(&file, right.replace(from, to)).expect("written");
        tidegate([OsStr::new("serve"), "-c".as_ref(), file.as_ref()]).ends(1, &[why]);
    };
    refused("cell = 2\n", "", "tenant 2 is in cell 2 according to this node");
    refused("cells = 2", "cells = 3", "runs with 2 cell(s) and this one is configured for 3");
    stand.empty(2);
    refused("cell = 2\n", "", "tenant 2 is in cell 2 according to node ");
    // A new tenant is on a majority before its node serves it, also where no configuration names it yet.
    let with = |cell| format!("{right}\n[[tenant]]\nid = 9\ncell = {cell}\npolicy = \"policy.toml\"\n");
    std::fs::write(&file, with(2)).expect("written");
    stand.restart(2);
    stand.kill(2);
    stand.empty(2);
    std::fs::write(&file, with(1)).expect("written");
    tidegate([OsStr::new("serve"), "-c".as_ref(), file.as_ref()]).ends(1, &["tenant 9 is in cell 2 according to node "]);
    std::fs::write(&file, &right).expect("written");
    stand.restart(2);
    stand.leader();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_cell_is_replayed_backed_up_and_restored_and_more_can_be_added() {
    let mut stand = stand(2, 2);
    stand.leader();
    let (mut page, mut desk) = (stand.node(0).customer_of("shop2").await, stand.node(1).desk("Agent2").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("an answer", desk.send_text(&claim.claim, "one")).await;
    // With a snapshot of each cell.
    stand.nodes[0].take().expect("it runs").terminate();
    let data = stand.directory(0);
    let replayed = |home: &str| -> Value {
        let replayed = tidegate([OsStr::new("replay"), data.join(home).as_ref(), "--json".as_ref()]).ends(0, &[]);
        serde_json::from_str(&replayed.out).expect("JSON")
    };
    let of = |replayed: Value| (replayed["tenants"][0]["tenant"].clone(), replayed["tenants"][0]["decisions"].clone());
    assert_eq!([of(replayed("")), of(replayed("cells/2"))], [(json!(1), json!(0)), (json!(2), json!(1))]);
    stand.restart(0);
    stand.leader();
    soon("the page", page.resume()).await;
    let last = soon("a message", page.send_text("two")).await.n;

    let (backup, keys) = (data.with_file_name("backup"), data.with_file_name("keys-apart"));
    tidegate([OsStr::new("backup"), data.as_ref(), backup.as_ref(), "--keys".as_ref(), keys.as_ref()]).ends(0, &[]);
    assert!(!backup.join("data/cells/2/keys").exists() && keys.join("data/cells/2/keys/wrap.key").exists());
    for at in 0..3 {
        stand.kill(at);
        stand.empty(at);
        let file = stand.directory(at).with_extension("toml");
        let text = std::fs::read_to_string(&file).expect("a configuration");
        std::fs::write(&file, text.replace("cells = 2", "cells = 3")).expect("written");
    }
    tidegate([OsStr::new("restore"), backup.as_ref(), data.as_ref(), "--keys".as_ref(), keys.as_ref()]).ends(0, &[]);
    stand.restart_all();
    stand.leader();
    for at in 0..3 {
        assert_eq!(said(&stand, at, &page, last).await, ["one", "two"], "node {at}");
        assert_eq!(reigns(&stand.status(at)).len(), 3);
    }
}

/// Prints what they take of a core; that is no matter of a test.
#[test]
fn many_cells_are_spread_evenly_and_stay_so() {
    let cells = if is_nightly() { 16 } else { 7 };
    let stand = stand(cells, cells);
    let is_even = |status: &Value| {
        let led = reigns(status).iter().filter(|(leader, _)| *leader == status["cluster"]["node"]).count();
        status["ready"] == true && (cells / 3..=cells.div_ceil(3)).contains(&(led as u32))
    };
    let began = Instant::now();
    while !(0..3).all(|at| is_even(&stand.status(at))) {
        assert!(began.elapsed() < PATIENCE, "{:?}", reigns(&stand.status(0)));
        std::thread::park_timeout(Duration::from_millis(250));
    }
    let ticks = |at: usize| -> u64 {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", stand.node(at).pid())).expect("its account");
        stat.rsplit_once(") ").expect("a name").1.split(' ').skip(11).take(2).map(|n| n.parse::<u64>().expect("ticks")).sum()
    };
    let (before, began) = ([0, 1, 2].map(ticks), Instant::now());
    std::thread::park_timeout(Duration::from_secs(if is_nightly() { 30 } else { 2 }));
    let taken = [0, 1, 2].map(|at| (ticks(at) - before[at]) as f64 / began.elapsed().as_secs_f64());
    println!("{cells} idle cells, of a core a node: {taken:.1?} %");
    (0..3).for_each(|at| drop(stand.until(at, "the leads to be even still", is_even)));
}
