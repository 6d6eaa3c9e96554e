//! The live view, policy forms and versions, canned replies, and files.

use super::{ask, get, ok, text};
use crate::serve::access::link;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::support::sip::until;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn an_exclusive_contact_takes_the_whole_agent_and_a_transfer_begins_a_new_wait() {
    let site = Site::new();
    site.edit("policy.toml", "wrap_up = \"15s\"", "wrap_up = \"15s\"\nexclusive = true");
    let node = site.start();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let counts = |live: &Value| json!([live["queues"][0]["free"], live["queues"][1]["free"], live["agents"][0]["available"]]);
    let read = || get(&node, Site::ADMIN, "~/live?q=Lin&queue=support");
    assert_eq!(counts(&read()), json!([1, 1, true]));
    let claim = meet(&mut page, &mut desk).await;
    assert_eq!(counts(&read()), json!([0, 0, false]));
    assert_eq!(get(&node, Site::ADMIN, "~/queues")["queues"][0]["agents"]["free"], 0);

    soon("pause", desk.pause("lunch")).await;
    // Paces: the transfer must come at a later millisecond than the request.
    tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    soon("transfer", desk.transfer_to_queue(&claim.claim, "support")).await;
    let queue = until("the transfer", || Some(read()["queues"][1].take()).filter(|queue| queue["longest_wait_ms"].is_u64()));
    let contact = get(&node, Site::ADMIN, "~/contacts")["contacts"][0].take();
    let difference =
        |of: &Value, later: &str, earlier: &str| of[later].as_u64().expect(later) - of[earlier].as_u64().expect(earlier);
    let in_service = difference(&contact, "queued_at_ms", "waiting_since_ms");
    assert!(in_service > 0, "{contact}");
    assert_eq!(difference(&queue, "oldest_wait_ms", "longest_wait_ms"), in_service);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_live_view_counts_queues_channels_and_agents_and_a_file_is_its_conversations() {
    let site = Site::new();
    let node = site.start();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    soon("pause", desk.pause("lunch")).await;
    let session = ok(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" }));
    let token = text(&session["token"]);
    let file = text(&node.admin_request("POST", "/v1/web/files?name=a.txt", &token, "text/plain", "an invoice").json()["file"]);
    ok(&node, &token, "POST", "web/messages", json!({ "client_msg_id": "1", "file": file }));

    let channel = json!({ "account": 1, "name": "shop", "kind": "web", "waiting": 1, "in_service": 1, "pending": 0, "other": 0 });
    let live =
        until("the channel's counts", || Some(get(&node, Site::ADMIN, "~/live")).filter(|live| live["channels"][0] == channel));
    assert_eq!([&live["queues"][0]["waiting"], &live["states"]["paused"], &live["states"]["signed_out"]], [1, 1, 2]);
    let lin = json!({ "seat": "1", "name": "Lin", "state": "paused", "reason": "lunch", "used": 1, "units": 3, "available": false, "ai": false });
    for (query, of) in [("cursor=1&limit=1", 3), ("state=paused", 1), ("q=LI", 1)] {
        let page = get(&node, Site::ADMIN, &format!("~/live?{query}"));
        assert_eq!((&page["agents"], &page["of"]), (&json!([lin]), &json!(of)), "{query}");
    }
    assert_eq!(get(&node, Site::ADMIN, "~/channels")["channels"][0]["origins"], json!(["https://shop.example"]));
    assert!(
        node.admin_request("GET", "/chat/?inbox=shop", "", "", "").headers.contains("frame-ancestors 'self' https://shop.example")
    );

    let download =
        |conversation: &str| ask(&node, Site::ADMIN, "GET", &format!("~/conversations/{conversation}/files/{file}"), Value::Null);
    assert_eq!(download(&text(&session["conversation"])).text, "an invoice");
    download(page.conversation()).problem(404, "unknown-file");
}

#[test]
fn an_edited_policy_is_listed_and_can_be_rolled_back_and_replies_are_kept() {
    let site = Site::new();
    let node = site.start();
    let changes = json!({ "changes": [{ "path": "/queue/-", "value": { "name": "returns" } }] });
    let edited = ok(&node, Site::ADMIN, "POST", "~/policy/edit", changes);
    assert!(text(&edited["text"]).starts_with("# Two queues") && edited["document"]["queue"][2]["name"] == "returns", "{edited}");
    assert_eq!(
        node.admin_request("PUT", "/v1/tenants/1/policy", Site::ADMIN, "application/toml", &text(&edited["text"])).status,
        200
    );
    let reply = json!({ "id": "hi", "title": "Hello", "text": "您好 {{customer}}" });
    for id in ["hi", "gone"] {
        ok(&node, Site::ADMIN, "PUT", &format!("~/replies/{id}"), json!({ "title": reply["title"], "text": reply["text"] }));
    }
    ok(&node, Site::ADMIN, "DELETE", "~/replies/gone", Value::Null);
    ask(&node, Site::ADMIN, "DELETE", "~/replies/gone", Value::Null).problem(404, "unknown-item");
    node.kill();

    let node = site.start();
    assert_eq!(get(&node, &link(&node, "Lin").expect("a link"), "desk/replies")["replies"], json!([reply]));
    let versions = get(&node, Site::ADMIN, "~/policy/versions")["versions"].clone();
    assert_eq!(
        [&versions[0]["active"], &versions[1]["active"], &versions[1]["hash"]],
        [&json!(true), &json!(false), &edited["hash"]]
    );
    assert!(versions[0]["by"].is_string() && versions[2].is_null(), "{versions}");
    let before = ask(&node, Site::ADMIN, "GET", &format!("~/policy/versions/{}", text(&edited["hash"])), Value::Null).text;
    assert_eq!(before, std::fs::read_to_string(site.path("policy.toml")).expect("the file"));
    assert_eq!(node.admin_request("PUT", "/v1/tenants/1/policy", Site::ADMIN, "application/toml", &before).status, 200);
    assert_eq!(get(&node, Site::ADMIN, "~/policy/versions")["versions"][0]["hash"], edited["hash"]);
    ask(&node, Site::ADMIN, "GET", &format!("~/policy/versions/{:064x}", 1), Value::Null).problem(404, "unknown-policy");
    assert!(node.terminate().0.success());

    // A damaged document is named, and never taken for one that was removed.
    std::fs::write(site.path("data/documents/records.sqlite"), "damaged").expect("written");
    let config = site.path("tidegate.toml");
    crate::support::run::tidegate(["serve", "--listen", "127.0.0.1:0", "-c", config.to_str().expect("UTF-8")])
        .ends(1, &["records.sqlite"]);
}
