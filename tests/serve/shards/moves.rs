//! A tenant moves between shards that share one PostgreSQL database.

use super::stand::{Plan, Stand};
use crate::serve::cluster::webhooks::Receiver;
use crate::serve::files::picture;
use crate::serve::talk::{desk_items, meet, page_items, soon, told};
use crate::support::postgres::Postgres;
use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use tidegate_channels::client::{Begin, WebClient};
use tokio::task::block_in_place;

const MOVE: &str = "/v1/tenants/1/move";

fn plan(server: &Postgres, shards: &[usize], edges: usize) -> Plan {
    Plan { more: format!("[history]\nurl = '{}'\n[webhooks]\nallow_inside = true\n", server.url()), ..Plan::of(shards, edges) }
}

/// `tidegate cluster …`, asking a node.
fn cluster(stand: &Stand, at: &str, words: &str) -> Ran {
    let (base, token) = (stand.node(at).base(), stand.path("admin.token"));
    let asked = ["--at", &base, "--token-file", token.to_str().expect("UTF-8")];
    block_in_place(|| tidegate(["cluster"].into_iter().chain(words.split(' ')).chain(asked)))
}

fn ok(stand: &Stand, at: &str, method: &str, path: &str, body: &Value) -> Value {
    block_in_place(|| stand.ok(at, method, &format!("/v1/tenants/{path}"), body))
}

/// Returns once tenant 1 is in a shard, and no other has copies.
fn until_settled(stand: &Stand, at: &str, shard: u32) {
    let settled = json!({ "tenant": 1, "shard": shard, "to": null, "phase": "settled" });
    block_in_place(|| stand.until("the move to end", || stand.ask(at, "GET", MOVE, &Value::Null).json() == settled));
}

/// The texts of a conversation, as a new page at this node gets them.
async fn texts(stand: &Stand, at: &str, page: &WebClient, last: u32) -> Vec<String> {
    let mut again = soon("a page", WebClient::connect(&stand.node(at).base(), page.token(), 0)).await;
    let items = page_items(&mut again, last).await;
    assert_eq!(items.iter().map(|item| item.n).collect::<Vec<_>>(), Vec::from_iter(1..=last), "{:?}", told(&items));
    let said = told(&items).into_iter().filter(|(_, kind, text)| matches!(*kind, "customer" | "agent") && !text.is_empty());
    said.map(|(_, _, text)| text.to_owned()).collect()
}

async fn erased_customer(stand: &Stand, at: &str) -> WebClient {
    let mut page = stand.customer(at, 1).await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("a secret")).await;
    soon("leave", page.leave()).await;
    ok(stand, at, "POST", &format!("1/conversations/{}/erase", page.conversation()), &json!({}));
    page
}

fn assert_erased(stand: &Stand, at: &str, page: &WebClient) {
    let left = ok(stand, at, "GET", &format!("1/conversations/{}/messages", page.conversation()), &Value::Null).to_string();
    assert!(!left.contains("a secret") && left.contains("erased"), "{left}");
}

/// Reads and writes a workforce record of tenant 1.
fn change_target(stand: &Stand, at: &str, from_s: f64, to_s: f64) {
    let mut saved = ok(stand, at, "GET", "1/workforce/targets", &Value::Null);
    assert_eq!(std::mem::replace(&mut saved["targets"]["within_s"], to_s.into()), from_s);
    ok(stand, at, "PUT", "1/workforce/targets", &json!({ "revision": saved["revision"], "targets": saved["targets"] }));
}

/// Adds to tenant 1's campaign and do-not-call list, which must still have the addresses of the earlier calls.
fn list_one_more(stand: &Stand, at: &str, earlier: usize) {
    let addresses: Vec<_> = (0..=earlier).map(|n| format!("+861380013800{n}")).collect();
    let rows: Vec<_> = addresses.iter().map(|address| json!({ "addresses": [address] })).collect();
    for (path, body) in [("1/do-not-call", json!({ "addresses": addresses })), ("1/campaigns/1/rows", json!({ "rows": rows }))] {
        let import = ok(stand, at, "POST", path, &body);
        assert_eq!((&import["added"], &import["duplicates"]), (&json!(1), &json!(earlier)), "{path}");
    }
}

/// The files that a node has in the directory of one cell.
fn files_in(stand: &Stand, cell: &str) -> usize {
    std::fs::read_dir(stand.path(cell).join("blobs")).expect("a directory").flatten().map(|entry| count(&entry.path())).sum()
}

fn count(path: &std::path::Path) -> usize {
    let is_blob = || usize::from(path.file_name().is_some_and(|name| name.len() >= 64));
    std::fs::read_dir(path).map_or_else(|_| is_blob(), |entries| entries.flatten().map(|entry| count(&entry.path())).sum())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_goes_to_another_shard_and_back_with_its_chats_files_webhooks_and_erasures() {
    let server = block_in_place(Postgres::new);
    let tenants = [(1, crate::serve::campaigns::LINE.to_owned())].into();
    let mut stand = block_in_place(|| Stand::start(Plan { cells: 2, tenants, ..plan(&server, &[1, 1], 0) }));
    let (receiver, url) = Receiver::open().await;
    // It is paused, so the new shard must read the old one's events.
    let hook = json!({ "url": url, "types": ["message.from_customer"], "include_bodies": true, "paused": true });
    let id = ok(&stand, "s1a", "POST", "1/webhooks", &hook)["id"].clone();
    assert_eq!(ok(&stand, "s2a", "POST", "2/webhooks", &hook)["id"], id, "another tenant has that number in the target");
    ok(&stand, "s1a", "PUT", "1/replies/hello", &json!({ "title": "Hello", "text": "How can I help?" }));
    change_target(&stand, "s2a", 20.0, 30.0);
    ok(&stand, "s2a", "POST", "1/campaigns", &json!({ "name": "May", "account": "hotline", "queue": "sales" }));
    list_one_more(&stand, "s2a", 0);
    let erased_before = erased_customer(&stand, "s1a").await;
    let (mut page, mut desk) = (stand.customer("s1a", 1).await, stand.desk("s2a", 1, 1).await);
    let claim = meet(&mut page, &mut desk).await;
    let frame = json!({ "type": "message", "text": "in 1" });
    let first = soon("a message", page.submit(frame.clone(), "first")).await;
    let file = soon("an upload", page.upload("a.png", "image/png", picture(70_000))).await;
    soon("the file", page.send_file(&file)).await;
    assert!(files_in(&stand, "s1a") > 0);

    // While the history is behind, a move does not pause the tenant, and can be cancelled.
    server.query("ALTER TABLE log_cursor ADD CONSTRAINT held CHECK (cell > 64) NOT VALID");
    soon("an answer", desk.send_text(&claim.claim, "not stored")).await;
    assert_eq!(ok(&stand, "s2a", "POST", "1/move", &json!({ "shard": 2, "cell": 1 }))["phase"], "copying");
    block_in_place(|| stand.until("the file to be copied", || files_in(&stand, "s2a") > 0));
    assert_eq!(ok(&stand, "s2a", "GET", "1/move", &Value::Null)["waits_for"], "history");
    let erase = format!("/v1/tenants/1/conversations/{}/erase", page.conversation());
    block_in_place(|| stand.ask("s1a", "POST", &erase, &json!({}))).problem(503, "busy");
    let refused = block_in_place(|| stand.ask("s1a", "DELETE", "/v1/tenants/1/customers/c1", &Value::Null)).problem(503, "busy");
    assert!(refused["detail"].as_str().is_some_and(|why| why.contains("is moving")), "{refused}");
    cluster(&stand, "s1a", "move --tenant 1 --cancel").ends(0, &[]);
    until_settled(&stand, "s2a", 1);
    block_in_place(|| stand.until("the copies to be removed", || files_in(&stand, "s2a") == 0));
    server.query("ALTER TABLE log_cursor DROP CONSTRAINT held");

    // From another cell than its home.
    cluster(&stand, "s1a", "move 2 --tenant 1").ends(0, &[]);
    assert!(cluster(&stand, "s1a", "move --tenant 1 --shard 2").ends(0, &[]).out.contains("tenant 1 is in shard 2"));
    assert_eq!(soon("a repetition", page.submit(frame, "first")).await.n, first.n);
    // Both are told without asking, on the sockets that they had.
    desk_items(&mut desk, soon("a question", page.send_text("in 2?")).await.n).await;
    let last = soon("an answer", desk.send_text(&claim.claim, "in 2")).await.n;
    page_items(&mut page, last).await;
    assert_eq!(texts(&stand, "s2a", &page, last).await, ["in 1", "not stored", "in 2?", "in 2"]);
    assert_eq!(soon("a download", page.download(&file.file)).await, picture(70_000));
    block_in_place(|| stand.until("the old shard to remove the file", || files_in(&stand, "s1a") == 0));
    assert_erased(&stand, "s2a", &erased_before);
    assert!(ok(&stand, "s1a", "GET", "1/replies", &Value::Null).to_string().contains("How can I help?"));
    ok(&stand, "s1a", "GET", "1/policy/versions", &Value::Null);
    let id = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
    block_in_place(|| {
        let (path, resume) = (format!("/v1/tenants/1/webhooks/{id}"), json!({ "paused": false }));
        stand.until("the webhook to be resumed", || stand.ask("s2a", "PATCH", &path, &resume).status == 200);
    });
    let delivered = json!(receiver.until(4).await).to_string();
    assert!(delivered.contains("\"in 1\"") && delivered.contains("\"in 2?\"") && !delivered.contains("a secret"), "{delivered}");
    assert_eq!(ok(&stand, "s2a", "GET", &format!("2/webhooks/{id}"), &Value::Null)["url"], hook["url"]);
    let erased_abroad = erased_customer(&stand, "s2a").await;
    change_target(&stand, "s1a", 30.0, 40.0);
    list_one_more(&stand, "s1a", 1);

    cluster(&stand, "s2a", "move --tenant 1 --shard 1").ends(0, &[]);
    let last = soon("an answer", desk.send_text(&claim.claim, "back")).await.n;
    page_items(&mut page, last).await;
    change_target(&stand, "s2a", 40.0, 50.0);
    list_one_more(&stand, "s2a", 2);
    // Its three contacts of the last ten minutes count, wherever they began.
    let plan = cluster(&stand, "s2a", "rebalance").ends(0, &[]).out;
    assert!(plan.contains("shard 1: 18 -> 18 ") && plan.contains("shard 2: 0 -> 0 ") && plan.contains("no move"), "{plan}");
    block_in_place(|| {
        stand.ask("s1a", "POST", MOVE, &json!({ "shard": 3 })).problem(404, "unknown");
        stand.ask("s1a", "POST", "/v1/tenants/9/move", &json!({ "shard": 2 })).problem(404, "unknown-tenant");
        ["s1a", "s2a"].into_iter().for_each(|name| stand.kill(name));
        stand.restart("s1a");
    });
    assert_eq!(texts(&stand, "s1a", &page, last).await, ["in 1", "not stored", "in 2?", "in 2", "back"]);
    assert_eq!(soon("a download", page.download(&file.file)).await, picture(70_000));
    [erased_before, erased_abroad].iter().for_each(|page| assert_erased(&stand, "s1a", page));
}

mod nightly {
    use super::*;
    use crate::serve::resources::post;
    use crate::serve::shards::stand::ADMIN;
    use std::collections::BTreeSet;
    use std::time::Instant;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn webhook_ids_differ_between_shards_and_are_the_same_after_a_move() {
        const MESSAGES: usize = 40;
        let server = block_in_place(Postgres::new);
        let stand = block_in_place(|| Stand::start(plan(&server, &[1, 1], 0)));
        let mut seen = Vec::new();
        let ids = async |receiver: &Receiver| receiver.until(MESSAGES).await.into_iter().map(|(id, _)| id).collect::<BTreeSet<_>>();
        for tenant in [1, 2] {
            let (receiver, url) = Receiver::open().await;
            ok(&stand, "s1a", "POST", &format!("{tenant}/webhooks"), &json!({ "url": url, "types": ["message.from_customer"] }));
            let mut page = stand.customer("s1a", tenant).await;
            for _ in 0..MESSAGES {
                soon("a message", page.send_text("hello")).await;
            }
            seen.push(ids(&receiver).await);
        }
        assert!(seen[0].is_disjoint(&seen[1]), "{seen:?}");
        for (tenant, before) in [1, 2].into_iter().zip(seen) {
            cluster(&stand, "s1a", &format!("move --tenant {tenant} --shard {}", 3 - tenant)).ends(0, &[]);
            let ((receiver, url), path) = (Receiver::open().await, format!("/v1/tenants/{tenant}/webhooks/1"));
            block_in_place(|| {
                stand.until("the webhook", || stand.ask("s1a", "PATCH", &path, &json!({ "url": url })).status == 200)
            });
            ok(&stand, "s1a", "POST", &format!("{tenant}/webhooks/1/rewind"), &json!({ "after": "0" }));
            assert_eq!(ids(&receiver).await, before);
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_webhooks_backlog_waits_for_the_former_shard() {
        let server = block_in_place(Postgres::new);
        let mut stand = block_in_place(|| Stand::start(plan(&server, &[1, 1], 0)));
        let ((receiver, url), path) = (Receiver::open().await, "/v1/tenants/2/webhooks/1");
        ok(&stand, "s1a", "POST", "2/webhooks", &json!({ "url": url, "types": ["message.from_customer"], "paused": true }));
        let mut page = stand.customer("s1a", 2).await;
        soon("a message", page.send_text("before")).await;
        cluster(&stand, "s1a", "move --tenant 2 --shard 1").ends(0, &[]);
        soon("a message", page.send_text("after")).await;
        block_in_place(|| {
            stand.kill("s2a");
            stand.until("the webhook", || stand.ask("s1a", "PATCH", path, &json!({ "paused": false })).status == 200);
        });
        // Longer than a reader waits for a shard that is up.
        let early = tokio::time::timeout(std::time::Duration::from_secs(25), receiver.until(1)).await;
        assert!(early.is_err(), "the earlier message was skipped: {early:?}");
        block_in_place(|| stand.restart("s2a"));
        receiver.until(2).await;
    }

    #[test]
    fn shards_with_sqlite_refuse_a_move_and_say_why() {
        let stand = Stand::start(Plan::of(&[1, 1], 0));
        let refused = stand.ask("s1a", "POST", MOVE, &json!({ "shard": 2 })).problem(409, "not-movable");
        assert!(refused["detail"].as_str().is_some_and(|why| why.contains("SQLite")), "{refused}");
        cluster(&stand, "s1a", "move --tenant 1 --shard 2 --lang zh").ends(1, &["该租户当前无法迁移", "同一个 PostgreSQL 数据库"]);
        assert_eq!(stand.get("s2a", MOVE)["phase"], "settled");
    }

    #[test]
    fn no_tenant_is_paused_for_a_target_whose_history_is_not_its_own_or_cannot_be_written() {
        let server = Postgres::new();
        let mut stand = Stand::start(Plan { cells: 2, ..plan(&server, &[1, 1], 0) });
        stand.until("every cell to have a cursor", || server.query("SELECT count(*) FROM log_cursor") == "4");
        let set_cursor = |stand: &mut Stand, seq: u32| {
            stand.kill("s2a");
            server.query(&format!("UPDATE log_cursor SET seq = {seq}, at_ms = {seq} WHERE cell = 66"));
            stand.restart("s2a");
        };
        let begin = |stand: &Stand| stand.ask("s1a", "POST", MOVE, &json!({ "shard": 2 }));
        // As a removed shard leaves it, for a cell whose log is empty.
        set_cursor(&mut stand, 50);
        stand.until("a lasting answer", || begin(&stand).status != 503);
        let refused = begin(&stand).problem(409, "not-movable");
        assert!(refused["detail"].as_str().is_some_and(|why| why.contains("another log")), "{refused}");
        set_cursor(&mut stand, 0);

        // The source's history holds the move up, until the target's has failed.
        let hold = |name: &str, check: &str, tenant: u32| {
            server.query(&format!("ALTER TABLE log_cursor ADD CONSTRAINT {name} CHECK ({check}) NOT VALID"));
            let (path, new) = (format!("tenants/{tenant}/contacts"), json!({ "account": 1, "customer": "c", "reference": name }));
            assert_eq!(post(stand.node(&format!("s{tenant}a")), ADMIN, &path, new).status, 201);
        };
        hold("source", "cell > 64", 1);
        stand.until("the move to begin", || begin(&stand).status == 202);
        hold("target", "cell <= 64", 2);
        server.query("ALTER TABLE log_cursor DROP CONSTRAINT source");
        stand.node("s2a").says("step=Commit");
        let held = stand.get("s1a", MOVE);
        assert_eq!([&held["phase"], &held["waits_for"]], ["copying", "history"]);
        server.query("ALTER TABLE log_cursor DROP CONSTRAINT target");
        until_settled(&stand, "s1a", 2);
    }

    #[test]
    fn rebalancing_moves_one_of_two_busy_tenants_which_can_then_be_deleted() {
        let server = Postgres::new();
        let mut plan = super::plan(&server, &[1, 1], 0);
        plan.more.push_str("[[tenant]]\nid = 3\npolicy = 'policy.toml'\n[[tenant.inbox]]\nname = 'shop3'\naccount = 1\n");
        let stand = Stand::start(plan);
        stand.until("tenant 3", || stand.ask("s1a", "GET", "/v1/tenants/3/policy", &Value::Null).status == 200);
        assert!(cluster(&stand, "s2a", "rebalance").ends(0, &[]).out.contains("no move"));
        for (tenant, customer) in [1, 3].into_iter().flat_map(|tenant| (0..10).map(move |customer| (tenant, customer))) {
            let new = json!({ "account": 1, "customer": format!("c{customer}"), "reference": format!("order{customer}") });
            let answer = post(stand.node("s1a"), ADMIN, &format!("tenants/{tenant}/contacts"), new);
            assert!(answer.status < 300, "{}", answer.text);
        }
        let shards = || [1, 3].map(|tenant| ok(&stand, "s1a", "GET", &format!("{tenant}/move"), &Value::Null)["shard"].clone());
        assert!(cluster(&stand, "s2a", "rebalance").ends(0, &[]).out.contains("add --apply"));
        assert_eq!(shards(), [1, 1]);
        cluster(&stand, "s2a", "rebalance --apply").ends(0, &[]);
        let moved = if shards() == [2, 1] { 1 } else { 3 };
        assert_eq!(shards().iter().filter(|shard| **shard == 2).count(), 1);
        let plan = cluster(&stand, "s2a", "rebalance").ends(0, &[]).out;
        assert!(plan.matches(": 60 -> 60 ").count() == 2 && plan.contains("no move"), "{plan}");

        ok(
            &stand,
            "s1a",
            "POST",
            &format!("{moved}/webhooks"),
            &json!({ "url": format!("http://{}/", tidegate_harness::lease_address()), "paused": true }),
        );
        ok(&stand, "s1a", "DELETE", &moved.to_string(), &json!({}));
        let rows = format!("SELECT count(*) FROM contact WHERE tenant = {moved}");
        let path = format!("/v1/tenants/{moved}/deletion");
        stand.until("the deletion to end", || stand.ask("s1a", "GET", &path, &Value::Null).json()["state"] == "deleted");
        assert_eq!(server.query(&rows), "0");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_move_ends_whole_whichever_leader_is_killed_after_whichever_step() {
        let server = block_in_place(Postgres::new);
        let mut stand = block_in_place(|| Stand::written(plan(&server, &[3, 3], 1)));
        let serve = |stand: &Stand, name: &str| {
            (name.to_owned(), stand.serve(name).env("TIDEGATE_LOG", "warn,openraft=error,tidegate_server::moves=info"))
        };
        block_in_place(|| {
            stand.launch(stand.names().iter().map(|name| serve(&stand, name)).collect());
            stand.start_missing();
        });
        let erased = erased_customer(&stand, "e1").await;
        let (mut page, mut desk) = (stand.customer("e1", 1).await, stand.desk("e1", 1, 1).await);
        let (claim, mut expected) = (meet(&mut page, &mut desk).await, Vec::new());
        let steps = ["Copy", "Commit", "Export", "CopyRest", "Import", "Finish", "Release", "Remove"];
        for (number, (step, kills_target)) in (1..).zip(steps.into_iter().flat_map(|step| [(step, true), (step, false)])) {
            let to = number % 2 + 1;
            let (source, target) = block_in_place(|| (stand.leader(3 - to), stand.leader(to)));
            let (driver, victim) = (
                if matches!(step, "Release" | "Remove") { &source } else { &target },
                if kills_target { &target } else { &source },
            );
            block_in_place(|| {
                stand.until("the move to begin", || stand.ask("e1", "POST", MOVE, &json!({ "shard": to })).status == 202);
                stand.node(driver).says(&format!("number={number} step={step}"));
                stand.kill(victim);
            });
            until_settled(&stand, "e1", to);
            let (question, answer) = (format!("{number}?"), format!("{number}"));
            desk_items(&mut desk, soon("a question", page.send_text(&question)).await.n).await;
            let last = soon("an answer", desk.send_text(&claim.claim, &answer)).await.n;
            expected.extend([question, answer]);
            block_in_place(|| {
                stand.launch(vec![serve(&stand, victim)]);
                stand.start_missing();
            });
            for name in stand.nodes_of(to) {
                assert_eq!(texts(&stand, &name, &page, last).await, expected, "{name}, after {step}");
                assert_erased(&stand, &name, &erased);
            }
            let status = block_in_place(|| stand.get(&source, "/v1/status"));
            assert!(status["tenants"].as_array().expect("tenants").iter().all(|one| one["id"] != 1), "{}", status["tenants"]);
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_thousand_open_chats_move_while_one_of_them_writes() {
        let server = block_in_place(Postgres::new);
        let stand = block_in_place(|| Stand::start(plan(&server, &[3, 3], 1)));
        let mut pages = Vec::new();
        for _ in 0..1_000 {
            let mut page = stand.customer("e1", 1).await;
            soon("begin", page.begin(&Begin::default())).await;
            soon("a message", page.send_text("before")).await;
            pages.push(page);
            // A page that is not read answers no ping, and the edge closes a silent socket.
            if pages.len() % 100 == 0 {
                for page in &mut pages {
                    soon("typing", page.typing()).await;
                }
            }
        }
        let (mut longest, mut sent, runtime) = (std::time::Duration::ZERO, 0_usize, tokio::runtime::Handle::current());
        block_in_place(|| {
            std::thread::scope(|scope| {
                // Beside the messages, so that one of them waits for the whole pause.
                let moving = scope.spawn(|| cluster(&stand, "e1", "move --tenant 1 --shard 2").ends(0, &[]));
                while !moving.is_finished() {
                    let began = Instant::now();
                    runtime.block_on(soon("a message", pages[sent % 1_000].send_text("during")));
                    (longest, sent) = (longest.max(began.elapsed()), sent + 1);
                }
            });
        });
        println!("the slowest of {sent} messages took {longest:?}");
        let mut lasts = Vec::new();
        for first in (0..pages.len()).step_by(100) {
            for page in &mut pages[first..] {
                soon("typing", page.typing()).await;
            }
            for page in &mut pages[first..first + 100] {
                lasts.push(soon("a message", page.send_text("after")).await.n);
            }
        }
        for (at, (page, last)) in pages.iter().zip(lasts).enumerate() {
            let during = std::iter::repeat_n("during", (sent + 999 - at) / 1_000);
            let expected: Vec<_> = ["before"].into_iter().chain(during).chain(["after"]).collect();
            assert_eq!(texts(&stand, "e1", page, last).await, expected, "chat {at}");
        }
    }
}
