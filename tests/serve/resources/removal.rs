//! What happens to open contacts and old messages when the configuration file takes an account or an agent away.

use super::ai::{FAQ, POLICY, bot};
use super::{ADMIN, column};
use crate::serve::ai::heard;
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::{Site, reload};
use crate::serve::talk::{meet, soon, take};
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;
use tidegate_channels::client::{Begin, DeskEvent, NewVisitor, WebClient, open_session};

const LIN: &str = "[[tenant.agent]]\nseat = 1\nname = 'Lin'\nunits = 3\n";
const FILE_BOT: &str = "[[tenant.ai]]\nseat = 9\nname = 'Bot'\nfaq = ['faq.toml']\npeople = 'people'\n";

fn inbox(name: &str, account: u32) -> String {
    format!("[[tenant.inbox]]\nname = '{name}'\naccount = {account}\n")
}

fn configure(site: &Site, tables: &str) {
    let head = "data_dir = 'data'\nsegment_mib = 1\nadmin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n\
        [[tenant]]\nid = 1\npolicy = 'policy.toml'\n";
    fs::write(site.path("tidegate.toml"), format!("{head}{LIN}{tables}")).expect("written");
}

fn site(tables: &str) -> Site {
    let site = Site::new();
    configure(&site, tables);
    fs::write(site.path("faq.toml"), FAQ).expect("written");
    site
}

/// Begins a contact, and returns the path of its transcript.
async fn waiting(node: &Node, token: &str, inbox: &str) -> String {
    let open = || column(&get(node, token, "~/contacts")["contacts"], "conversation").as_array().expect("a list").clone();
    let before = open();
    soon("begin", node.customer_of(inbox).await.begin(&Begin::default())).await;
    let conversation = until("the contact", || open().into_iter().find(|one| !before.contains(one)));
    format!("~/conversations/{}/messages", text(&conversation))
}

fn is_cancelled(node: &Node, token: &str, transcript: &str) -> bool {
    get(node, token, transcript).to_string().contains("account_closed")
}

#[track_caller]
fn await_cancelled(node: &Node, token: &str, transcript: &str) {
    until("the contact to be cancelled", || is_cancelled(node, token, transcript).then_some(()));
}

#[tokio::test]
async fn an_inbox_that_the_file_takes_away_in_any_way_has_its_contacts_cancelled() {
    let all = [inbox("dropped", 1), inbox("renumbered", 2), inbox("kept", 3), inbox("stopped", 4), inbox("bare", 5)];
    let site = site(&all.concat());
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/resources/inbox/hidden", json!({ "settings": {} }));
    let mut gone = Vec::new();
    for name in ["dropped", "renumbered", "hidden", "bare"] {
        gone.push(waiting(&node, ADMIN, name).await);
    }
    let (kept, stopped) = (waiting(&node, ADMIN, "kept").await, waiting(&node, ADMIN, "stopped").await);
    let bare = "[[tenant.account]]\naccount = 5\n".to_owned();
    configure(&site, &[inbox("renumbered", 12), inbox("kept", 3), inbox("stopped", 4), inbox("hidden", 6), bare].concat());
    reload(&node, "account 1001 was dropped");
    gone.iter().for_each(|transcript| await_cancelled(&node, ADMIN, transcript));
    assert!(!is_cancelled(&node, ADMIN, &kept) && !is_cancelled(&node, ADMIN, &stopped));
    get(&node, ADMIN, "~/accounts/5");
    ask(&node, ADMIN, "PUT", "~/resources/inbox/heir", json!({ "settings": { "account": 1 } })).problem(409, "already-taken");
    node.terminate();

    configure(&site, &[inbox("kept", 3), inbox("dropped", 1)].concat());
    let node = site.start();
    await_cancelled(&node, ADMIN, &stopped);
    until("the inbox that was hidden", || (ask(&node, ADMIN, "GET", "~/accounts/1001", Value::Null).status == 200).then_some(()));
    for transcript in [kept, waiting(&node, ADMIN, "hidden").await, waiting(&node, ADMIN, "dropped").await] {
        assert!(!is_cancelled(&node, ADMIN, &transcript));
    }
}

#[tokio::test]
async fn a_number_that_passes_to_another_inbox_is_closed_and_opened_afresh() {
    let site = site(&[inbox("a", 1), inbox("b", 2)].concat());
    let mut node = site.start();
    let mut names = ["a", "b"];
    // A swap: by a reload, and back while the node is stopped.
    for (next, is_stopped) in [(["b", "a"], false), (["a", "b"], true)] {
        let mut open = Vec::new();
        for name in names {
            open.push(waiting(&node, ADMIN, name).await);
        }
        configure(&site, &(1..).zip(next).map(|(account, name)| inbox(name, account)).collect::<String>());
        if is_stopped {
            node.terminate();
            node = site.start();
        } else {
            reload(&node, "reloaded:");
        }
        node.says("account 2 was dropped, reassigned");
        assert!(open.iter().all(|transcript| is_cancelled(&node, ADMIN, transcript)));
        names = next;
    }
    meet(&mut node.customer_of("a").await, &mut node.desk("Lin").await).await;
}

#[tokio::test]
async fn a_renamed_inbox_keeps_its_contacts() {
    let site = site(&inbox("first", 1));
    let node = site.start();
    let visitor = NewVisitor { inbox: "first".into(), ..NewVisitor::default() };
    let session = soon("a session", open_session(&node.base(), &visitor)).await;
    let mut page = soon("a page", WebClient::connect(&node.base(), &session.token, 0)).await;
    soon("begin", page.begin(&Begin::default())).await;
    let keeps_contact = |node: &Node, name: &str| {
        until("the new name", || fs::read_to_string(site.path("data/file-accounts.json")).ok()?.contains(name).then_some(()));
        assert_eq!(column(&get(node, ADMIN, "~/contacts")["contacts"], "contact"), json!(["1"]));
    };
    configure(&site, &inbox("second", 1));
    reload(&node, "reloaded:");
    keeps_contact(&node, "second");
    node.terminate();

    configure(&site, &inbox("third", 1));
    let node = site.start();
    keeps_contact(&node, "third");
    let mut desk = node.desk("Lin").await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "Still here")).await;
    assert!(ask(&node, &session.token, "GET", "web/transcript", Value::Null).text.contains("Still here"));
}

#[test]
fn an_upgrade_warns_before_customers_see_agents_names() {
    let site = site(&inbox("shop", 1));
    let file = site.path("tidegate.toml").display().to_string();
    let warns = || tidegate(["config", "check", &file, "--json"]).ends(0, &[]).out.contains("face.agent_names");
    assert!(!warns());
    site.start().terminate();
    assert!(!warns());
    // Release 0.2 did not write this file.
    fs::remove_file(site.path("data/file-accounts.json")).expect("removed");
    assert!(warns());
    configure(&site, &(inbox("shop", 1) + "face.agent_names = true\n"));
    assert!(!warns());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_comes_late_to_a_reassigned_number_cancels_nothing() {
    let mut stand = Stand::with(&format!("\n{}", inbox("before", 40)), &[]);
    let token = fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let leader = stand.leader();
    let late = (leader + 1) % 3;
    stand.until(leader, "the account", |_| stand.ask(leader, "GET", "/v1/tenants/1/accounts/40", &json!({})).status == 200);
    let record = |stand: &Stand, at: usize| stand.directory(at).join("file-accounts.json");
    let has_settled = |stand: &Stand, at: usize| {
        until("the new name", || fs::read_to_string(record(stand, at)).ok()?.contains("after").then_some(()));
    };
    let (earlier, old_record) =
        (waiting(stand.node(leader), &token, "before").await, fs::read(record(&stand, late)).expect("read"));
    for at in 0..3 {
        let reassigned = stand.configuration(at).replace(&inbox("before", 40), &(inbox("after", 40) + &inbox("before", 41)));
        fs::write(stand.directory(at).with_extension("toml"), reassigned).expect("written");
        stand.reload(&[at]);
        has_settled(&stand, at);
    }
    await_cancelled(stand.node(leader), &token, &earlier);
    stand.until(leader, "the account", |_| stand.ask(leader, "GET", "/v1/tenants/1/accounts/40", &json!({})).status == 200);
    let later = waiting(stand.node(leader), &token, "after").await;

    // As if it had been down for long, and the others had gone on without it.
    stand.kill(late);
    fs::write(record(&stand, late), old_record).expect("written");
    stand.restart(late);
    has_settled(&stand, late);
    assert!(!is_cancelled(stand.node(leader), &token, &later));
}

#[tokio::test]
async fn an_inbox_that_fails_its_check_keeps_its_contacts() {
    let site = site(&(inbox("shop", 1) + &inbox("last", 2000)));
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/resources/inbox/store", json!({ "settings": {} }));
    let (store, last) = (waiting(&node, ADMIN, "store").await, waiting(&node, ADMIN, "last").await);
    node.terminate();
    configure(&site, &(inbox("shop", 1) + "[[tenant]]\nid = 2\npolicy = 'policy.toml'\n" + &inbox("store", 1)));
    let node = site.start();
    // Accounts are looked at in the order of their numbers.
    await_cancelled(&node, ADMIN, &last);
    assert!(get(&node, ADMIN, "~/resources/inbox/store")["error"].is_string());
    assert!(!is_cancelled(&node, ADMIN, &store));
}

#[tokio::test]
async fn replies_through_a_dropped_provider_account_are_marked_as_undelivered() {
    let platform = Platform::start(&[]);
    let site = site(&account(&platform));
    SECRETS.iter().for_each(|(name, secret)| fs::write(site.path(name), secret).expect("written"));
    let node = site.start();
    introduced(&platform, &node).await;
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "hello").await);
    let claim = take(&mut desk).await.claim;
    configure(&site, "");
    reload(&node, "account 20 was dropped");
    soon("a reply", desk.send_text(&claim, "to nobody")).await;
    while !matches!(soon("an item", desk.next_event()).await, DeskEvent::Item(item) if item.kind == "undelivered") {}
    soon("the end", desk.end(&claim)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn in_a_cluster_the_last_node_to_lose_an_inbox_closes_it() {
    let extra = inbox("extra", 40);
    let mut stand = Stand::with(&format!("\n{extra}"), &[]);
    let token = fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let leader = stand.leader();
    let (follower, last) = ((leader + 1) % 3, (leader + 2) % 3);
    stand.until(last, "readiness", |_| stand.ask(last, "GET", "/v1/tenants/1/accounts/40", &json!({})).status == 200);
    let transcript = waiting(stand.node(last), &token, "extra").await;
    let drop_inbox = |stand: &Stand, at: usize| {
        fs::write(stand.directory(at).with_extension("toml"), stand.configuration(at).replace(&extra, "")).expect("written");
    };
    let has_let_go = |stand: &Stand, at: usize| {
        let record = || fs::read_to_string(stand.directory(at).join("file-accounts.json")).expect("the record");
        until("the node to let go", || (!record().contains("\"40\"")).then_some(()));
    };
    drop_inbox(&stand, leader);
    stand.reload(&[leader]);
    has_let_go(&stand, leader);

    // The only node that has it is down for a moment.
    stand.kill(last);
    drop_inbox(&stand, follower);
    stand.reload(&[follower]);
    stand.node(follower).says("a node has not said whether it still serves it");
    stand.restart(last);
    has_let_go(&stand, follower);
    assert!(!is_cancelled(stand.node(leader), &token, &transcript));

    drop_inbox(&stand, last);
    stand.reload(&[last]);
    await_cancelled(stand.node(leader), &token, &transcript);
}

/// Whether each of the agents' messages is labelled as an AI's.
fn labels(node: &Node, token: &str) -> Vec<bool> {
    let transcript = node.admin_request("GET", "/v1/web/transcript", token, "", "").json();
    let items = transcript["items"].as_array().expect("items");
    items.iter().filter(|item| item["kind"] == "agent").map(|item| item["ai"] == true).collect()
}

async fn visitor(node: &Node) -> (String, WebClient) {
    let new = NewVisitor { inbox: "shop".into(), visitor: None, identity: None, name: None };
    let token = soon("a session", open_session(&node.base(), &new)).await.token;
    let page = soon("a page", WebClient::connect(&node.base(), &token, 0)).await;
    (token, page)
}

async fn ask_the_ai(node: &Node) -> String {
    let (token, mut page) = visitor(node).await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("an assignment", page.wait_assigned()).await;
    soon("a question", page.send_text("Is shipping free?")).await;
    assert!(heard(&mut page).await.ai);
    soon("leave", page.leave()).await;
    token
}

#[tokio::test]
async fn a_message_stays_an_ais_or_a_persons_whoever_has_its_seat_later() {
    let shop = inbox("shop", 1);
    let site = site(&format!("{shop}{FILE_BOT}"));
    fs::write(site.path("policy.toml"), POLICY).expect("written");
    let node = site.start();
    let (first, (second, mut page), mut desk) = (ask_the_ai(&node).await, visitor(&node).await, node.desk("Lin").await);
    soon("begin", page.begin(&Begin { queue: Some("people".into()), ..Begin::default() })).await;
    let claim = take(&mut desk).await.claim;
    soon("a reply", desk.send_text(&claim, "Lin here")).await;
    soon("the end", desk.end(&claim)).await;

    // The two change seats.
    site.edit("tidegate.toml", "seat = 1\n", "seat = 8\n");
    site.edit("tidegate.toml", "seat = 9\n", "seat = 1\n");
    site.edit("tidegate.toml", "seat = 8\n", "seat = 9\n");
    reload(&node, "reloaded:");
    let third = ask_the_ai(&node).await;
    configure(&site, &shop);
    reload(&node, "1 agents, 2 agents removed");
    ok(&node, ADMIN, "PUT", "~/resources/ai/bot", bot(FAQ));
    let fourth = ask_the_ai(&node).await;
    ok(&node, ADMIN, "DELETE", "~/resources/ai/bot", Value::Null);
    let check = |node: &Node| {
        for (token, is_ai) in [(&first, true), (&second, false), (&third, true), (&fourth, true)] {
            let labels = labels(node, token);
            assert!(!labels.is_empty() && labels.iter().all(|label| *label == is_ai), "{labels:?}");
        }
    };
    check(&node);
    until("the seat to go", || (get(&node, ADMIN, "~/agents")["agents"].as_array()?.len() == 1).then_some(()));
    check(&node);
    node.terminate();
    check(&site.start());
}

#[tokio::test]
async fn a_reload_cannot_take_the_number_of_a_deleted_resource() {
    let site = site(&inbox("shop", 1));
    fs::write(site.path("policy.toml"), POLICY).expect("written");
    let node = site.start();
    for (path, body) in [("~/resources/ai/bot", bot(FAQ)), ("~/resources/inbox/store", json!({ "settings": {} }))] {
        ok(&node, ADMIN, "PUT", path, body);
        ok(&node, ADMIN, "DELETE", path, Value::Null);
    }
    configure(&site, &(inbox("shop", 1001) + "[[tenant.agent]]\nseat = 1000001\nname = 'Zed'\n"));
    let said = reload(&node, "the seat 1000001 belonged to a resource");
    assert!(said.contains("reload refused") && said.contains("the account 1001 belonged"), "{said}");
}

#[tokio::test]
async fn a_file_that_names_a_queue_from_the_api_is_told_what_to_do() {
    let site = site(&inbox("shop", 1));
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/queues/vip", json!({}));
    configure(&site, &(inbox("shop", 1) + "queue = 'vip'\n"));
    let said = reload(&node, "GET /v1/tenants/1/policy");
    assert!(said.contains("unknown name \"vip\""), "{said}");
    fs::write(site.path("policy.toml"), ask(&node, ADMIN, "GET", "~/policy", Value::Null).text).expect("written");
    assert!(!reload(&node, "reloaded: 1 accounts").contains("conflict"));
    assert_eq!(get(&node, ADMIN, "~/accounts/1")["queue"], "vip");
}

#[tokio::test]
async fn an_ai_agent_can_hand_over_to_the_queues_of_init_and_of_every_template() {
    let site = site(&inbox("shop", 1));
    let team = site.path("team");
    tidegate(["init", team.to_str().expect("UTF-8")]).ends(0, &[]);
    fs::copy(team.join("policy.toml"), site.path("policy.toml")).expect("copied");
    let node = site.start();
    for (id, template) in (2..).zip(get(&node, ADMIN, "tenant-templates")["templates"].as_array().expect("a list")) {
        ok(&node, ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small", "template": template["name"] }));
    }
    for id in 1..=5 {
        let queues = column(&get(&node, ADMIN, &format!("tenants/{id}/queues"))["queues"], "queue");
        ok(&node, ADMIN, "PUT", &format!("tenants/{id}/queues/bot"), json!({ "step": [{ "name": "s", "who": "ai" }] }));
        for queue in queues.as_array().expect("a list") {
            let mut body = bot(FAQ);
            body["settings"]["people"] = queue.clone();
            ok(&node, ADMIN, "PUT", &format!("tenants/{id}/resources/ai/bot"), body);
        }
    }
    meet(&mut node.customer().await, &mut node.desk("Lin").await).await;
}
