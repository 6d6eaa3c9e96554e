//! One large tenant: it grows while it serves, and its AI agents come as pools. Also the files of a cluster with shards.

use crate::serve::ai::{heard, served};
use crate::serve::configured::{Site, reload};
use crate::serve::resources::column;
use crate::serve::talk::soon;
use crate::serve::workplace::{ask, get, ok};
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_channels::client::WebClient;

const ADMIN: &str = Site::ADMIN;
const FAQ: &str = include_str!("../../../examples/faq/shop.en.toml");
const POLICY: &str = "name = 'p'\ndefault_queue = 'bot'\ndefault_class = 'regular'\nskills = ['ai']\n[[class]]\nname = 'regular'\n\
    [[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n\
    [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";

/// A small tenant whose AI agent has these further keys.
fn site(ai: &str) -> Site {
    let site = Site::new();
    let config = format!(
        "data_dir = 'data'\nsegment_mib = 1\napi_tokens_max = 1\nadmin = [{{ name = 'ops', scope = 'admin', token_file = 'ops.token' }}]\n\
         [[tenant]]\nid = 1\nsize = 'small'\npolicy = 'policy.toml'\ninbox = [{{ name = 'shop', account = 1 }}]\n\
         [[tenant.ai]]\nseat = 7\nname = 'Mei'\nfaq = ['faq.toml']\npeople = 'people'\n{ai}\n"
    );
    for (name, text) in [("tidegate.toml", config.as_str()), ("policy.toml", POLICY), ("faq.toml", FAQ)] {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

async fn is_answered(page: &mut WebClient) {
    soon("a question", page.send_text("Is shipping free?")).await;
    let answer = heard(page).await.text;
    assert!(answer.contains("30 pounds"), "{answer}");
}

fn seats(node: &Node) -> Value {
    column(&get(node, ADMIN, "~/seats")["seats"], "seat")
}

fn tenant(node: &Node) -> Value {
    get(node, ADMIN, "status")["tenants"][0].clone()
}

#[tokio::test]
async fn a_tenant_its_pools_and_its_tokens_grow_while_customers_talk() {
    let site = site("seats = 2\nslots = 1");
    let node = site.start();
    assert_eq!(node.line["agents"], json!([]), "no seat of a pool gets a desk link");
    let (mut first, mut second) = (served(&node).await, served(&node).await);
    let token = || ask(&node, ADMIN, "POST", "tokens", json!({ "name": "crm", "role": "viewer", "tenant": 1 }));
    assert_eq!(token().status, 201);
    token().problem(507, "too-many-tokens");

    for (from, to) in [("size = 'small'", "size = 'large'"), ("seats = 2", "seats = 3"), ("max = 1", "max = 2")] {
        site.edit("tidegate.toml", from, to);
    }
    reload(&node, "2 limits");
    assert_eq!(tenant(&node)["limits"]["conversations"], json!({ "used": 2, "limit": 1 << 21 }));
    assert_eq!(seats(&node), json!(["7", "1000000007", "2000000007"]));
    assert_eq!(token().status, 201);
    let mut third = served(&node).await;
    ok(&node, ADMIN, "PUT", "~", json!({ "size": "huge" }));
    ask(&node, ADMIN, "PUT", "~", json!({ "size": "large" })).problem(422, "bad-field");
    for page in [&mut first, &mut second, &mut third] {
        is_answered(page).await;
    }

    // The customers of the seats that go wait for a person.
    site.edit("tidegate.toml", "seats = 3", "seats = 1");
    reload(&node, "2 agents removed");
    let open = get(&node, ADMIN, "~/contacts");
    let queues = column(&open["contacts"], "queue");
    assert_eq!(queues.as_array().expect("a list").iter().filter(|queue| *queue == "people").count(), 2, "{open}");

    // Over the API, a pool grows past the seat of a later agent.
    let pool = |name: &str, seats: u32| {
        let settings = json!({ "faq": ["faq.toml"], "people": "people", "seats": seats });
        let body = json!({ "settings": settings, "files": { "faq.toml": { "text": FAQ } } });
        ask(&node, ADMIN, "PUT", &format!("~/resources/ai/{name}"), body)
    };
    assert_eq!([pool("pool", 1).status, pool("later", 1).status, pool("pool", 3).status], [201, 201, 200]);
    assert_eq!(seats(&node).as_array().map(Vec::len), Some(5));
    for name in ["pool", "new"] {
        assert!(pool(name, 200).problem(409, "limit-reached")["detail"].to_string().contains("resources_max"), "{name}");
    }
    let quotas = json!({ "settings": { "resources_max": 4_097 } });
    assert_eq!(ask(&node, ADMIN, "PUT", "~/resources/quotas/default", quotas).status, 201, "room for the largest pool");
    ask(&node, ADMIN, "DELETE", "~/agents/2001000001", Value::Null).problem(409, "resource-in-use");
    assert!(!get(&node, ADMIN, "~/configuration").to_string().contains("[[tenant.agent]]"));
    is_answered(&mut served(&node).await).await;
    assert_eq!(pool("pool", 2).status, 200);
    until("the third seat to go", || (seats(&node).as_array()?.len() == 4).then_some(()));
    ok(&node, ADMIN, "DELETE", "~/resources/ai/pool", Value::Null);
    until("the pool to go", || (seats(&node) == json!(["7", "1000002"])).then_some(()));

    node.kill();
    let tenant = tenant(&site.start());
    assert_eq!((&tenant["limits"]["conversations"]["limit"], &tenant["ledger"]["offered"]), (&json!(1 << 23), &json!(4)));
}

#[test]
fn a_pool_that_cannot_work_is_refused_with_the_reason() {
    let other = "seats = 2\n[[tenant.agent]]\nseat = 1000000007\nname = 'Lin'";
    for (keys, reason) in [
        ("seats = 0", "must be 1 to 4096"),
        ("seats = 3\nquestions_per_minute = 2", "one for each seat"),
        (other, "needs the seat 1000000007"),
    ] {
        let site = site(keys);
        tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &[reason]);
    }
}

#[test]
fn init_and_join_write_shards_and_edges() {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let dir = scratch.path().to_str().expect("UTF-8");
    tidegate(["cluster", "init", dir, "--shards", "2", "--nodes", "2", "--edges", "1"]).ends(0, &[]);
    let file = format!("{dir}/edge1.toml");
    for (name, port, place) in [("third", 1, &["--shard", "3"][..]), ("second", 2, &["--shard", "2"]), ("edge2", 3, &["--edge"])] {
        let made = tidegate(["cluster", "keys", name, "--dir", dir, "--json"]).ends(0, &[]);
        let (made, address) = (serde_json::from_str::<Value>(&made.out).expect("JSON"), format!("127.0.0.1:{port}"));
        let join = ["cluster", "join", name, "--address", &address, "--key", made["key"].as_str().expect("a key"), "-c", &file];
        tidegate(join.iter().chain(place)).ends(0, &[]);
    }
    let shards = |file: &str| {
        let checked = tidegate_server::config::read_with(file.as_ref(), &Default::default()).expect("valid");
        let nodes = checked.cluster.expect("a cluster").listed_nodes();
        nodes.into_iter().map(|(_, _, shard)| shard.unwrap_or(0)).collect::<Vec<_>>()
    };
    assert_eq!(shards(&format!("{dir}/node3.toml")), [1, 1, 2, 2, 0]);
    assert_eq!(shards(&file), [1, 1, 2, 2, 0, 3, 2, 0]);
    // An edge has no vote, so no node is asked.
    let token = format!("{dir}/admin.token");
    tidegate(["cluster", "remove", "edge2", "-c", &file, "--at", "http://127.0.0.1:0", "--token-file", &token]).ends(0, &[]);
    assert_eq!(shards(&file), [1, 1, 2, 2, 0, 3, 2]);
}

mod nightly {
    use super::*;

    /// The node's resident memory once every seat is ready and a customer has an answer.
    async fn resident_kib(count: usize) -> u64 {
        let site = site(&format!("seats = {count}"));
        let node = site.start();
        let none_is = |presence| get(&node, ADMIN, &format!("~/seats?presence={presence}&limit=1"))["seats"] == json!([]);
        until("every seat to be ready", || ["signed_out", "paused"].into_iter().all(none_is).then_some(()));
        assert_eq!(get(&node, ADMIN, "~/seats")["of"], count);
        is_answered(&mut served(&node).await).await;
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).expect("a process");
        let field = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
        field.and_then(|kib| kib.parse().ok()).expect("its resident memory")
    }

    #[tokio::test]
    async fn a_thousand_ai_seats_add_under_100_mb() {
        let (one, thousand) = (resident_kib(1).await, resident_kib(1_001).await);
        println!("1 seat: {one} KiB; 1,001 seats: {thousand} KiB");
        assert!(thousand < one + 100_000_000 / 1_024, "{one} KiB, then {thousand} KiB");
    }
}
