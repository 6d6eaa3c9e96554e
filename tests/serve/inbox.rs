//! What the inbox reads: lists with names and previews, conversations without a claim, and mentions.

use super::access::{done, hire, link, until};
use super::configured::Site;
use super::conversations::{next, policy, returned};
use super::talk::soon;
use super::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::sip;
use serde_json::{Value, json};
use tidegate_channels::client::{Begin, ClaimSeen, DeskClient, DeskEvent};

const ADMIN: &str = Site::ADMIN;

fn site() -> Site {
    let site = Site::new();
    std::fs::write(site.path("policy.toml"), policy("assignee_wait = '1h'")).expect("written");
    site
}

/// Lin, who takes no offers, and the conversation of a visitor called Wei who waits.
async fn waiting(node: &Node) -> (DeskClient, String) {
    let mut lin = node.desk("Lin").await;
    soon("pause", lin.pause("break")).await;
    let mut page = node.customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    ok(node, page.token(), "POST", "web/profile", json!({ "client_msg_id": "p1", "name": "Wei 伟" }));
    soon("a question", page.send_text("Where is\nmy parcel?")).await;
    (lin, page.conversation().to_owned())
}

/// Writes an internal note, and returns its number.
pub(crate) async fn note(desk: &mut DeskClient, claim: &ClaimSeen, text: &str) -> u32 {
    soon("a note", desk.act(json!({ "type": "whisper", "claim": claim.claim, "text": text }))).await.n
}

pub(crate) async fn mine_changes(desk: &mut DeskClient) {
    next(desk, |event| (event == DeskEvent::ListChanged("mine".into())).then_some(())).await;
}

fn rows(node: &Node, token: &str, list: &str) -> Value {
    get(node, token, &format!("desk/conversations?list={list}&summaries_since=0"))["conversations"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_name_the_customer_for_those_who_may_know_until_erasure() {
    let site = site();
    let node = site.start();
    let [lins, chens, wangs] = ["Lin", "Chen", "Wang"].map(|name| link(&node, name).expect("a link"));
    let (mut lin, conversation) = waiting(&node).await;
    let _wang = node.desk("Wang").await;
    let row = rows(&node, &lins, "unassigned")[0].take();
    let question = json!({ "from": "customer", "text": "Where is my parcel?", "is_file": false, "unanswered": 1 });
    assert_eq!(
        json!([row["customer_name"], row["preview"], row["channel"], row["channel_kind"]]),
        json!(["Wei 伟", question, "shop", "web"])
    );
    let later = row["last_event_at_ms"].as_u64().expect("a time") + 1;
    for query in [String::new(), format!("&summaries_since={later}")] {
        let page = get(&node, &lins, &format!("desk/conversations?list=unassigned{query}"));
        assert!(page["total"] == 1 && !page.to_string().contains("Wei"), "{page}");
    }
    let messages = format!("desk/conversations/{conversation}/messages");
    assert!(get(&node, &lins, &messages).to_string().contains("my parcel"));
    ask(&node, &wangs, "GET", &messages, Value::Null).problem(403, "foreign-conversation");

    soon("pick", lin.pick(&conversation)).await;
    let is_returned = next(&mut lin, |event| if let DeskEvent::Offered(offer) = event { Some(offer.returned) } else { None }).await;
    assert!(!is_returned, "a pick is no return to the queue");
    let claim = returned(&mut lin).await;
    note(&mut lin, &claim, "a secret").await;
    let row = rows(&node, &chens, "all")[0].take();
    assert_eq!(json!([row["customer_name"], row["preview"], row["agent"]]), json!(["Wei 伟", question, "1"]));
    assert_eq!(rows(&node, &wangs, "all"), json!([]), "Wang lacks the skill");
    ask(&node, &chens, "GET", &messages, Value::Null).problem(403, "foreign-conversation");

    let saved = json!({ "name": "Zhang Wei" });
    ok(&node, ADMIN, "PATCH", &format!("~/customers/{conversation}"), saved);
    assert_eq!(rows(&node, &lins, "mine")[0]["customer_name"], "Zhang Wei");
    let viewer = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "wall", "role": "viewer", "tenant": 1 }))["token"]);
    let lists = [("contacts?summaries_since=0", "contacts"), ("reports/overdue?within_s=0&names=true", "rows")];
    for (path, key) in lists {
        until(&node, ADMIN, path, &format!("/{key}/0/customer_name"), "Zhang Wei").await;
        let seen = get(&node, &viewer, &format!("~/{path}")).to_string();
        assert!(seen.contains(&conversation) && !seen.contains("Wei") && !seen.contains("parcel"), "{seen}");
    }
    let past = sip::until("the history", || {
        Some(get(&node, ADMIN, "~/history?summaries=true")["contacts"][0].take()).filter(|past| past["preview"] == question)
    });
    assert_eq!(json!([past["customer_name"], past["items"]]), json!(["Zhang Wei", null]));
    ask(&node, &viewer, "GET", "~/history?summaries=true", Value::Null).problem(403, "forbidden");

    ok(&node, ADMIN, "POST", &format!("~/conversations/{conversation}/erase"), json!({}));
    for seen in [rows(&node, &chens, "all"), get(&node, ADMIN, "~/history?summaries=true")] {
        assert!(!seen.to_string().contains("Wei") && !seen.to_string().contains("parcel"), "{seen}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mention_outlasts_a_restart_and_opens_the_conversation_until_erasure() {
    let site = site();
    let node = site.start();
    let [lins, chens, wangs] = ["Lin", "Chen", "Wang"].map(|name| link(&node, name).expect("a link"));
    let (mut lin, conversation) = waiting(&node).await;
    soon("pick", lin.pick(&conversation)).await;
    let claim = returned(&mut lin).await;
    drop(hire(&node, ADMIN, 9, "Ana").await);
    let n = note(&mut lin, &claim, "@Wang, @ana: a refund? Not @Chenoa, and not @Lin").await;
    let (messages, announce) =
        (format!("desk/conversations/{conversation}/messages"), format!("desk/conversations/{conversation}/mentions"));
    ask(&node, &wangs, "GET", &messages, Value::Null).problem(403, "foreign-conversation");
    ask(&node, &chens, "PUT", &announce, json!({ "n": n })).problem(403, "foreign-conversation");
    for wrong in [1, n + 1] {
        ask(&node, &lins, "PUT", &announce, json!({ "n": wrong })).problem(403, "foreign-conversation");
    }
    assert_eq!(ok(&node, &lins, "PUT", &announce, json!({ "n": n }))["seats"], json!(["3", "9"]));
    assert_eq!(get(&node, &chens, "desk/mentions")["mentions"], json!([]));

    done(&node, ADMIN, "DELETE", "agents/9", Value::Null).await;
    drop(hire(&node, ADMIN, 9, "Bo").await);
    let successor = text(&done(&node, ADMIN, "POST", "seats/9/token", json!({})).await["token"]);
    assert_eq!(get(&node, &successor, "desk/mentions")["mentions"], json!([]));
    ask(&node, &successor, "GET", &messages, Value::Null).problem(403, "foreign-conversation");
    node.kill();

    let node = site.start();
    let list = get(&node, &wangs, "desk/mentions");
    let mention = &list["mentions"][0];
    assert_eq!(
        json!([mention["n"], mention["seat"], mention["read"], mention["customer_name"], mention["open"]["agent"]]),
        json!([n, "1", false, "Wei 伟", "1"])
    );
    assert_eq!(
        get(&node, &wangs, &format!("desk/mentions?known={}", text(&list["version"]))),
        json!({ "version": list["version"] })
    );
    assert!(get(&node, &wangs, &messages).to_string().contains("a refund?"));
    let read = ok(&node, &wangs, "PUT", &format!("{announce}/read"), json!({ "n": n }));
    assert_eq!(read["mentions"][0]["read"], true);
    ok(&node, &lins, "PUT", &announce, json!({ "n": n }));
    assert_eq!(get(&node, &wangs, "desk/mentions")["version"], read["version"], "a repetition notifies nobody");

    ok(&node, ADMIN, "POST", &format!("~/conversations/{conversation}/erase"), json!({}));
    assert_eq!(get(&node, &wangs, "desk/mentions")["mentions"], json!([]));
    ask(&node, &wangs, "GET", &messages, Value::Null).problem(403, "foreign-conversation");
}
