//! Sockets on a node that lacks their tenant: an edge, or a data node of another shard.

use super::stand::{Plan, Stand};
use crate::serve::talk::soon;
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::{Begin, ClientError, DeskClient, DeskEvent, NewVisitor, WebClient, open_session};
use tidegate_channels::{Key, KeyRing};

const POLICY: &str = "name = 'p'\ndefault_queue = 'people'\ndefault_class = 'regular'\nskills = ['sales', 'support', 'ai']\n\
    [[class]]\nname = 'regular'\n[[class]]\nname = 'gold'\n\
    [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n\
    [[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n";
const FAQ: &str = include_str!("../../../examples/faq/shop.en.toml");
const SITE_KEY: &str = "the secret by which the store signs its identities";
const STORE: &str = "/v1/tenants/2/resources/inbox/store";

fn visitor(inbox: &str) -> NewVisitor {
    NewVisitor { inbox: inbox.into(), ..NewVisitor::default() }
}

async fn next<T>(desk: &mut DeskClient, what: &str, wanted: impl Fn(DeskEvent) -> Option<T>) -> T {
    loop {
        if let Some(found) = wanted(soon(what, desk.next_event()).await) {
            return found;
        }
    }
}

/// The problem with which the server ends a page's connection.
async fn last_problem(page: &mut WebClient) -> Value {
    loop {
        let frame = soon("an error frame", page.next_raw()).await;
        if frame["type"] == "error" {
            return frame["problem"]["type"].clone();
        }
    }
}

/// A chat of tenant 2, with all that its shard must have told the two nodes.
async fn chat(stand: &Stand, customer_at: &str, desk_at: &str) -> (WebClient, DeskClient) {
    let mut desk = stand.desk(desk_at, 2, 1).await;
    let mut page = soon("a page", WebClient::open(&stand.node(customer_at).base(), &visitor("store"), None)).await;
    let gold = Begin { class: Some("gold".into()), ..Begin::default() };
    assert_eq!(page.begin(&gold).await.expect_err("not in the allow-list").slug(), "forbidden");
    soon("begin", page.begin(&Begin::default())).await;
    let offer = next(&mut desk, "an offer", |event| if let DeskEvent::Offered(offer) = event { Some(offer) } else { None }).await;
    assert_eq!((offer.queue.as_str(), offer.class.as_str(), offer.channel.as_str()), ("people", "regular", "store"));
    soon("accept", desk.accept(&offer.offer)).await;
    assert!(!soon("an agent", page.wait_assigned()).await.ai);

    soon("a question", page.send_text("Is shipping free?")).await;
    let is_draft = |event| match event {
        DeskEvent::Hint(hint) if hint.conversation == offer.conversation => Some(hint.text),
        _ => None,
    };
    let draft = next(&mut desk, "a draft", is_draft).await;
    assert!(draft.contains("30 pounds"), "{draft}");

    let file = soon("an upload", page.upload("a.txt", "text/plain", customer_at.as_bytes().to_vec())).await;
    soon("a file", page.send_file(&file)).await;
    let is_file = |event| match event {
        DeskEvent::Item(item) if item.conversation == offer.conversation => item.file,
        _ => None,
    };
    assert_eq!(*next(&mut desk, "the file", is_file).await, file);
    (page, desk)
}

#[tokio::test]
async fn an_edge_and_another_shards_node_serve_a_tenant_by_its_present_settings() {
    let mut stand = Stand::start(Plan { beside: vec![("policy.toml".into(), POLICY.into())], ..Plan::of(&[1, 1], 1) });
    let edge = stand.node("e1").base();
    let bot = json!({ "settings": { "faq": ["faq.toml"], "people": "people" }, "files": { "faq.toml": { "text": FAQ } } });
    stand.ok("s2a", "PUT", "/v1/tenants/2/resources/ai/bot", &bot);
    stand.ok(
        "s2a",
        "PUT",
        STORE,
        &json!({ "settings": { "identity_key_files": { "k1": "site" } }, "secrets": { "site": SITE_KEY } }),
    );
    assert_eq!(open_session(&edge, &visitor("nobody")).await.expect_err("no such inbox").slug(), "unknown-inbox");
    let (mut first, replaced) = chat(&stand, "s1a", "e1").await;
    let (mut page, _desk) = chat(&stand, "e1", "s1a").await;

    let keys = KeyRing::new(vec![Key::new("k1", SITE_KEY)]).expect("a key");
    let identity = sign_identity(&keys, "store", "user-7", UNIX_EPOCH.elapsed().expect("a clock").as_secs() + 600).expect("signed");
    soon("a verified session", open_session(&edge, &NewVisitor { identity: Some(identity), ..visitor("store") })).await;

    let mut of_the_bot = stand.customer("e1", 2).await;
    soon("begin", of_the_bot.begin(&Begin { queue: Some("bot".into()), ..Begin::default() })).await;
    assert!(soon("the AI agent", of_the_bot.wait_assigned()).await.ai, "customers are told who is no person");

    // The sockets outlast their whole shard, and the edge goes on serving the other one.
    stand.kill("s2a");
    soon("the other tenant", stand.customer("e1", 1).await.begin(&Begin::default())).await;
    assert_eq!(stand.ask("e1", "GET", "/readyz", &Value::Null).status, 200);
    stand.restart("s2a");
    soon("a message on the same socket", page.send_text("still here")).await;
    soon("and on the data node's", first.send_text("still here")).await;

    stand.ok("s2a", "DELETE", STORE, &Value::Null);
    assert_eq!(last_problem(&mut page).await, "/problems/unknown-inbox");
    assert_eq!(last_problem(&mut first).await, "/problems/unknown-inbox");
    stand.ok("s2a", "POST", "/v1/tenants/2/suspend", &json!({}));
    assert_eq!(last_problem(&mut of_the_bot).await, "/problems/tenant-suspended");
    assert_eq!(open_session(&edge, &visitor("shop2")).await.expect_err("suspended").slug(), "tenant-suspended");

    let made = stand.ok("s1a", "POST", "/v1/tokens", &json!({ "name": "prometheus", "role": "viewer" }));
    let (node, viewer) = (stand.node("e1"), made["token"].as_str().expect("a token"));
    node.admin_request("GET", "/metrics", "not-a-token", "", "").problem(401, "unauthorised");
    let metrics = node.admin_request("GET", "/metrics", viewer, "", "").text;
    assert!(metrics.contains("tidegate_edge_shard_up{shard=\"1\"} 1") && metrics.contains("web_connections"), "{metrics}");
    node.admin_request("POST", "/v1/drain", viewer, "", "").problem(403, "forbidden");

    let mut staying = stand.customer("e1", 1).await;
    assert_eq!(stand.ask("e1", "POST", "/v1/drain", &Value::Null).status, 202);
    assert!(matches!(staying.wait_ended().await, Err(ClientError::Busy { .. })), "a bye");
    drop((staying, page, of_the_bot, replaced));
    let (status, said) = stand.take("e1").wait();
    assert!(status.success() && !stand.path("e1").exists(), "{status}: {said}");
    assert!(stand.get("s1a", "/v1/audit").to_string().contains("node.drain"));
    assert_eq!(stand.ask("s1a", "GET", "/readyz", &Value::Null).status, 200, "the drain was the edge's own");
}

#[tokio::test]
async fn a_socket_in_another_region_is_told_where_to_go() {
    let stand = Stand::start(Plan { regions: vec!["cn", "eu"], ..Plan::of(&[1, 1], 0) });
    let (node, home) = (stand.node("s1a"), stand.node("s2a").base());
    let refusal = node.admin_request("POST", "/v1/web/sessions", "", "application/json", r#"{"inbox":"shop2"}"#);
    let problem = refusal.problem(421, "wrong-region");
    assert_eq!((&problem["region"], &problem["location"], &problem["field"]), (&json!("eu"), &json!(home), &Value::Null));
    assert_eq!(WebClient::open(&node.base(), &visitor("shop2"), None).await.expect_err("abroad").slug(), "wrong-region");

    let session = soon("a session at home", open_session(&home, &visitor("shop2"))).await;
    assert_eq!(WebClient::connect(&node.base(), &session.token, 0).await.expect_err("abroad").slug(), "wrong-region");
    let made = stand.ok("s2a", "POST", "/v1/tenants/2/seats/1/token", &json!({}));
    let desk = DeskClient::sign_in(&node.base(), made["token"].as_str().expect("a token")).await;
    assert_eq!(desk.expect_err("abroad").slug(), "wrong-region");
}

mod nightly {
    use super::*;
    use crate::support::postgres::Postgres;
    use std::process::Command;
    use tokio::task::block_in_place;

    /// Whether a node reads a returning tenant's names before or after its routing table has it back is a race, hence the rounds.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_new_edge_knows_the_names_of_a_tenant_that_has_come_back() {
        let server = block_in_place(Postgres::new);
        let plan = Plan { more: format!("[history]\nurl = '{}'\n", server.url()), ..Plan::of(&[1, 1], 1) };
        let mut stand = block_in_place(|| Stand::start(plan));
        for shard in [2, 1, 2, 1, 2, 1] {
            block_in_place(|| {
                stand.ok("e1", "POST", "/v1/tenants/1/move", &json!({ "shard": shard }));
                stand.until("the move to end", || {
                    let now = stand.get("e1", "/v1/tenants/1/move");
                    now["phase"] == "settled" && now["shard"] == shard
                });
                assert!(stand.take("e1").terminate().0.success());
                stand.restart("e1");
            });
            let mut page = stand.customer("e1", 1).await;
            soon("begin", page.begin(&Begin::default())).await;
            assert_eq!(soon("a position", page.wait_standing()).await.queue, "sales", "in shard {shard}");
        }
    }

    #[test]
    fn an_edge_opens_no_session_for_a_tenant_that_its_shard_has_lost() {
        let mut stand = Stand::start(Plan::of(&[1, 1], 1));
        let (data, older) = (stand.path("s2a"), stand.path("older"));
        assert!(stand.take("s2a").terminate().0.success());
        assert!(Command::new("cp").arg("-a").args([&data, &older]).status().expect("cp runs").success());
        stand.restart("s2a");
        let session = |stand: &Stand, inbox: &str| stand.ask("e1", "POST", "/v1/web/sessions", &json!({ "inbox": inbox })).status;
        stand.ok("s2a", "PUT", "/v1/tenants/7", &json!({ "name": "Late", "shard": 2 }));
        stand.ok("s2a", "PUT", "/v1/tenants/7/resources/inbox/late", &json!({ "settings": {} }));
        stand.until("a session of the new tenant", || session(&stand, "late") == 201);

        stand.kill("s2a");
        std::fs::remove_dir_all(&data).expect("removed");
        std::fs::rename(&older, &data).expect("put back");
        stand.restart("s2a");
        stand.until("the edge to refuse the lost tenant", || session(&stand, "late") == 503);
        assert_eq!(session(&stand, "shop2"), 201);
    }
}
