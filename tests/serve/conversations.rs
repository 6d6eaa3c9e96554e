//! Asynchronous queues at real desks and pages: an agent keeps a conversation while it waits, and ends are recorded truthfully.

use super::access::{call, done, link, until};
use super::configured::Site;
use super::talk::{meet, soon, take};
use super::workplace::{ask, get};
use crate::support::node::Node;
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::client::{Ack, Begin, ClaimSeen, ClientError, DeskClient, DeskEvent, WebClient};

const ADMIN: &str = Site::ADMIN;

/// The example's policy, with an asynchronous queue that Lin and Chen serve as its default.
pub(crate) fn policy(keys: &str) -> String {
    let example = include_str!("../../examples/serve/policy.toml").replace("default_queue = \"sales\"", "default_queue = 'inbox'");
    format!(
        "{example}\n[[queue]]\nname = 'inbox'\nasync = true\n{keys}\n[[queue.step]]\nname = 'sales'\nrequires = {{ sales = 1 }}\n"
    )
}

fn site(keys: &str) -> Site {
    let site = Site::new();
    std::fs::write(site.path("policy.toml"), policy(keys)).expect("written");
    site
}

/// The desk's next event that `find` has a use for.
pub(crate) async fn next<T>(desk: &mut DeskClient, find: impl Fn(DeskEvent) -> Option<T>) -> T {
    loop {
        if let Some(found) = find(soon("an event of the desk", desk.next_event()).await) {
            return found;
        }
    }
}

/// The desk's next claim, which it does not have to accept.
pub(crate) async fn returned(desk: &mut DeskClient) -> ClaimSeen {
    next(desk, |event| if let DeskEvent::Assigned(claim) = event { Some(claim) } else { None }).await
}

async fn sees(desk: &mut DeskClient, wanted: DeskEvent) {
    next(desk, |event| (event == wanted).then_some(())).await;
}

/// A customer who has asked, and was answered.
async fn answered(node: &Node, desk: &mut DeskClient) -> (WebClient, ClaimSeen) {
    let mut page = node.customer().await;
    let claim = meet(&mut page, desk).await;
    soon("a question", page.send_text("Where is it?")).await;
    soon("an answer", desk.send_text(&claim.claim, "What is the order's number?")).await;
    (page, claim)
}

async fn has_status(node: &Node, claim: &ClaimSeen, status: &str) -> Value {
    let path = format!("conversations/{}", claim.conversation);
    until(node, ADMIN, &path, "/contact/assignment/status", status).await;
    done(node, ADMIN, "GET", &path, Value::Null).await["contact"]["assignment"].take()
}

/// The exits of a conversation's contacts, with their reasons.
async fn exits(node: &Node, claim: &ClaimSeen) -> Value {
    let page = done(node, ADMIN, "GET", &format!("conversations/{}/messages", claim.conversation), Value::Null).await;
    let ends = page["items"].as_array().expect("items").iter().filter(|item| item["item"] == "ended");
    ends.map(|item| json!([item["exit"], item["reason"]])).collect()
}

#[track_caller]
fn assert_refused(result: Result<Ack, ClientError>, slug: &str) {
    let refusal = result.expect_err("a refusal");
    assert_eq!(refusal.slug(), slug);
    assert!(!format!("{refusal:?}").contains("could not be processed"), "{refusal:?}");
}

async fn list_page(desk: &DeskClient, list: &str, after: Option<&str>) -> Value {
    serde_json::from_str(&soon("a list", desk.list(list, after)).await).expect("JSON")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_outlasts_end_chat_and_its_ticket_reaches_the_visitor_until_they_are_erased() {
    let site = site("");
    site.edit("policy.toml", "[desk]", "[[order_kind]]\nname = 'refund'\nqueue = 'inbox'\n\n[desk]");
    let node = site.start();
    let mut page = node.customer().await;
    soon("a message", page.send_text("I was charged twice")).await;
    soon("End chat", page.leave()).await;
    soon("its item", page.wait_for("customer_ended_chat")).await;

    let mut lin = node.desk("Lin").await;
    let chat = take(&mut lin).await;
    soon("a ticket", lin.act(json!({ "type": "order", "claim": chat.claim, "kind": "refund", "text": "38 back" }))).await;
    soon("the end", lin.end(&chat.claim)).await;
    let ticket = take(&mut lin).await;
    soon("a reply", lin.send_text(&ticket.claim, "Which card was it?")).await;
    assert_eq!(soon("the reply", page.wait_for("agent")).await.text, "Which card was it?");
    soon("a snooze", lin.snooze(&ticket.claim, None)).await;
    soon("the answer", page.send_text("The Visa")).await;
    assert_eq!(returned(&mut lin).await.conversation, ticket.conversation);

    let texts = async |claim: &ClaimSeen| {
        let page = done(&node, ADMIN, "GET", &format!("conversations/{}/messages", claim.conversation), Value::Null).await;
        page["items"].as_array().expect("items").iter().filter_map(|item| item.get("text").cloned()).collect::<Value>()
    };
    assert_eq!(texts(&chat).await, json!(["I was charged twice", "Which card was it?", "The Visa"]));
    assert_eq!(texts(&ticket).await, json!(["38 back", "Which card was it?", "The Visa"]));
    done(&node, ADMIN, "POST", &format!("conversations/{}/erase", chat.conversation), json!({})).await;
    assert_eq!([texts(&chat).await, texts(&ticket).await], [json!([]), json!([])]);
}

#[tokio::test(flavor = "multi_thread")]
async fn with_team_access_a_colleague_reads_finds_and_takes_over_a_conversation() {
    for has_access in [true, false] {
        let site = site(&format!("team_access = {has_access}"));
        let node = site.start();
        let mut lin = node.desk("Lin").await;
        let (_page, claim) = answered(&node, &mut lin).await;
        soon("a snooze", lin.snooze(&claim.claim, None)).await;
        let mut chen = node.desk("Chen").await;
        let read =
            |name: &str, path: &str| ask(&node, &link(&node, name).expect("a token"), "GET", &format!("desk/{path}"), Value::Null);
        let messages = format!("conversations/{}/messages", claim.conversation);
        assert_eq!(read("Chen", &messages).text.contains("Where is it?"), has_access);
        assert_eq!(read("Wang", &messages).status, 403, "Wang lacks the queue's skills");
        assert_eq!(read("Chen", "conversations?list=all").json()["conversations"][0]["team_access"] == true, has_access);
        until(&node, ADMIN, "history", "/contacts/0/conversation", claim.conversation.as_str()).await;
        let found = |name, scope| read(name, &format!("contacts?scope={scope}")).json()["contacts"].as_array().map(Vec::len);
        assert_eq!([found("Chen", "team"), found("Chen", "own"), found("Wang", "team")], [usize::from(has_access), 0, 0].map(Some));
        let taken = chen.take(&claim.conversation, claim.contact).await;
        if has_access {
            assert_eq!(returned(&mut chen).await.conversation, claim.conversation, "{taken:?}");
        } else {
            assert_refused(taken, "unfit");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_who_closes_the_laptop_keeps_the_conversation_over_a_restart() {
    let site = site("assignee_wait = '1h'");
    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\ndesk.lease_s = 1");
    let node = site.start();
    let mut lin = node.desk("Lin").await;
    let (mut page, claim) = answered(&node, &mut lin).await;
    let file = soon("an upload", lin.upload(&claim.claim, "form.txt", "text/plain", b"a form".to_vec())).await;
    soon("a file", lin.send_file(&claim.claim, &file)).await;
    drop(lin);
    let kept = has_status(&node, &claim, "pending").await;
    assert_eq!(json!([kept["assignee"], kept["direction"], kept["answer_owed"]]), json!(["1", "inbound", false]));
    node.kill();

    let node = site.start();
    let chen = node.desk("Chen").await;
    page.move_to(&node.base());
    soon("the page's return", page.resume()).await;
    soon("a reply", page.send_text("4711")).await;
    assert_eq!(has_status(&node, &claim, "reserved").await["answer_owed"], true);
    assert_eq!(list_page(&chen, "unassigned", None).await["total"], 0);

    // It waits outside its queue, and counts there all the same.
    let queues = done(&node, ADMIN, "GET", "queues", Value::Null).await;
    let inbox = queues["queues"].as_array().expect("queues").iter().position(|row| row["queue"] == "inbox").expect("the queue");
    for view in ["queues", "live"] {
        until(&node, ADMIN, view, &format!("/queues/{inbox}/waiting"), 1).await;
    }
    assert!(done(&node, ADMIN, "GET", "queues", Value::Null).await["queues"][inbox]["oldest_waiting_since_ms"].is_u64());
    let metrics = node.admin_request("GET", "/metrics", ADMIN, "text/plain", "").text;
    assert!(metrics.contains("tidegate_queue_waiting{tenant=\"1\",queue=\"inbox\"} 1"), "{metrics}");

    // Without a claim, the assignee reads it and nobody else does.
    let path = format!("desk/files/{}?conversation={}", file.file, claim.conversation);
    let [own, other] = ["Lin", "Chen"].map(|name| link(&node, name).expect("a link"));
    assert_eq!(ask(&node, &own, "GET", &path, Value::Null).text, "a form");
    assert_eq!(ask(&node, &other, "GET", &path, Value::Null).status, 404);
    assert_eq!(chen.transcript(&claim.conversation, 0).await.expect_err("not theirs").slug(), "foreign-conversation");
    let mine = get(&node, &own, "~/seats/1/conversations");
    assert_eq!(json!([mine["total"], mine["conversations"][0]["conversation"]]), json!([1, claim.conversation]));
    ask(&node, &other, "GET", "~/seats/1/conversations", Value::Null).problem(403, "forbidden");

    let mut lin = node.desk("Lin").await;
    assert_eq!(returned(&mut lin).await.contact, claim.contact);
    let kinds: Vec<_> =
        soon("a transcript", lin.transcript(&claim.conversation, 0)).await.into_iter().map(|item| item.kind).collect();
    assert!(["pending", "woken"].iter().all(|kind| kinds.iter().any(|own| own == kind)), "{kinds:?}");
    let seen = get(&node, page.token(), "web/transcript").to_string();
    assert!(seen.contains("4711") && !seen.contains("pending") && !seen.contains("woken"), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_wakes_a_conversation_for_its_assignee_and_then_for_anyone() {
    let site = site("assignee_wait = '1s'");
    let node = site.start();
    let mut lin = node.desk("Lin").await;
    let (mut page, first) = answered(&node, &mut lin).await;
    let mut chen = node.desk("Chen").await;
    soon("snooze", lin.snooze(&first.claim, None)).await;
    next(&mut lin, |event| matches!(event, DeskEvent::Item(item) if item.kind == "pending").then_some(())).await;
    assert_eq!(done(&node, ADMIN, "GET", "seats/1", Value::Null).await["used_units"], 0);
    soon("a reply", page.send_text("4711")).await;
    let second = returned(&mut lin).await;
    assert_eq!(second.contact, first.contact);

    assert_refused(lin.snooze(&second.claim, None).await, "answer-owed");
    let past = lin.act(json!({ "type": "snooze", "claim": second.claim, "until": "2001-01-01T00:00:00Z" })).await;
    assert!(past.expect_err("a refusal").to_string().contains("in the future"));
    soon("snooze", lin.snooze(&second.claim, Some(Duration::from_secs(2)))).await;
    let third = returned(&mut lin).await;

    soon("an answer", lin.send_text(&third.claim, "It left today.")).await;
    soon("sign out", lin.sign_out()).await;
    soon("a reply", page.send_text("When does it arrive?")).await;
    assert_eq!(take(&mut chen).await.contact, first.contact);
    assert_eq!(has_status(&node, &first, "active").await["assignee"], "2");
    assert_eq!(done(&node, ADMIN, "GET", "seats/1/conversations", Value::Null).await["total"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_resumes_and_reopens_only_their_own_and_passes_replies_on_while_away() {
    let site = site("assignee_wait = '1h'");
    let node = site.start();
    let mut lin = node.desk("Lin").await;
    let (mut page, first) = answered(&node, &mut lin).await;
    let (mut chen, conversation) = (node.desk("Chen").await, &first.conversation);
    soon("snooze", lin.snooze(&first.claim, Some(Duration::from_secs(3_600)))).await;
    sees(&mut lin, DeskEvent::Assignment { conversation: conversation.clone() }).await;
    assert!(has_status(&node, &first, "snoozed").await["until_ms"].is_u64());
    until(&node, ADMIN, "live", "/channels/0/pending", 1).await;
    assert_eq!(get(&node, ADMIN, "~/live")["channels"][0]["in_service"], 0);
    for (status, count) in [("snoozed", 1), ("pending", 0), ("active", 0)] {
        assert_eq!(get(&node, ADMIN, &format!("~/contacts?status={status}"))["contacts"].as_array().map(Vec::len), Some(count));
    }
    ask(&node, ADMIN, "GET", "~/contacts?status=asleep", Value::Null).problem(400, "bad-parameter");
    let refusal = format!("{:?}", chen.take(conversation, first.contact).await);
    assert!(refusal.contains("unfit") && refusal.contains("only its assignee"), "{refusal}");
    soon("resume", lin.take(conversation, first.contact)).await;
    let resumed = returned(&mut lin).await;
    soon("end", lin.end(&resumed.claim)).await;

    assert_refused(chen.take(conversation, first.contact).await, "unfit");
    let reopen = json!({ "act": "take", "conversation": conversation, "contact": first.contact.to_string() });
    assert_eq!(call(&node, &link(&node, "Chen").expect("a link"), "POST", "seats/2/commands", reopen).await.0, 409);
    soon("undo", lin.take(conversation, first.contact)).await;
    let reopened = returned(&mut lin).await;
    assert_ne!(reopened.contact, first.contact);
    assert_eq!(has_status(&node, &first, "active").await["direction"], "internal");

    soon("snooze", lin.snooze(&reopened.claim, None)).await;
    soon("away", lin.away(true)).await;
    sees(&mut lin, DeskEvent::Away(true)).await;
    lin.cut();
    soon("the desk's return", lin.resume()).await;
    sees(&mut lin, DeskEvent::Away(true)).await;
    soon("a reply", page.send_text("4711")).await;
    assert_eq!(take(&mut chen).await.contact, reopened.contact);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_end_without_a_word_is_missed_and_the_customer_sees_an_ordinary_end() {
    let site = site("");
    let node = site.start();
    let mut lin = node.desk("Lin").await;
    for (reason, expected) in [(None, json!([["missed", null]])), (Some("spam"), json!([["cancelled", "spam"]]))] {
        let mut page = node.customer().await;
        soon("a message", page.send_text("Hello?")).await;
        let claim = take(&mut lin).await;
        assert_refused(lin.close_as(&claim.claim, "merged").await, "bad-field");
        match reason {
            Some(reason) => soon("close", lin.close_as(&claim.claim, reason)).await,
            None => soon("end", lin.end(&claim.claim)).await,
        };
        assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
        assert_eq!(exits(&node, &claim).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_without_room_still_sees_who_waits() {
    let site = site("per_agent_max = 1");
    let node = site.start();
    let mut lin = node.desk("Lin").await;
    let _served = answered(&node, &mut lin).await;
    let mut page = node.customer().await;
    soon("begin", page.submit(json!({ "type": "begin" }), "b")).await;
    assert_eq!(list_page(&lin, "unassigned", None).await["total"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_picks_from_the_list_and_a_supervisor_reassigns_over_the_api() {
    let site = site("");
    let node = site.start();
    let (mut lin, wang) = (node.desk("Lin").await, node.desk("Wang").await);
    soon("pause", lin.pause("break")).await;
    soon("watch", lin.watch_lists()).await;
    sees(&mut lin, DeskEvent::ListChanged("unassigned".into())).await;
    let mut pages = Vec::new();
    for queue in ["", "", "", "sales"] {
        let mut page = node.customer().await;
        let asked = if queue.is_empty() { json!({ "type": "begin" }) } else { json!({ "type": "begin", "queue": queue }) };
        soon("begin", page.submit(asked, "b")).await;
        pages.push(page);
    }
    sees(&mut lin, DeskEvent::ListChanged("unassigned".into())).await;
    assert_eq!(list_page(&wang, "unassigned", None).await["total"], 0, "Wang lacks the skill");
    let first = done(&node, ADMIN, "GET", "seats/1/conversations?list=unassigned&limit=2", Value::Null).await;
    let rest = list_page(&lin, "unassigned", first["next_cursor"].as_str()).await;
    let rows = [&first, &rest].into_iter().flat_map(|page| page["conversations"].as_array().expect("rows"));
    let listed: Vec<_> = rows.map(|row| row["conversation"].as_str().expect("an id")).collect();
    assert_eq!(listed, pages[..3].iter().map(WebClient::conversation).collect::<Vec<_>>(), "a live queue is not listed");
    assert_eq!(json!([first["total"], rest["next_cursor"]]), json!([3, null]));

    soon("pick", lin.pick(listed[2])).await;
    let claim = returned(&mut lin).await;
    sees(&mut lin, DeskEvent::ListChanged("mine".into())).await;
    let id = u64::from_str_radix(&claim.claim, 16).expect("a claim").to_string();
    let command = |seat: u64, body: Value| {
        let node = &node;
        async move { call(node, ADMIN, "POST", &format!("seats/{seat}/commands"), body).await.0 }
    };
    for wrong in [json!("tomorrow"), json!(978_307_200_000_u64), json!(32_472_144_000_000_u64)] {
        assert_eq!(command(1, json!({ "act": "snooze", "claim": id, "until_ms": wrong })).await, 422, "{wrong}");
    }
    let tomorrow = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24);
    assert_eq!(command(1, json!({ "act": "snooze", "claim": id, "until_ms": tomorrow.as_millisecond() })).await, 200);
    assert_eq!(command(2, json!({ "act": "assign", "conversation": claim.conversation })).await, 200);
    let kept = has_status(&node, &claim, "snoozed").await;
    assert_eq!(json!([kept["assignee"], kept["until_ms"]]), json!(["2", tomorrow.as_millisecond()]));
    assert_eq!(list_page(&lin, "mine", None).await["total"], 0);
    assert_eq!(done(&node, ADMIN, "GET", "contacts?agent=2", Value::Null).await["contacts"][0]["conversation"], claim.conversation);
    assert_eq!(command(2, json!({ "act": "away", "away": true })).await, 200);
    assert_eq!(done(&node, ADMIN, "GET", "seats/2", Value::Null).await["away"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_live_queue_has_no_assignees() {
    let site = Site::new();
    let node = site.start();
    let (mut page, mut lin) = (node.customer().await, node.desk("Lin").await);
    soon("begin", page.begin(&Begin::default())).await;
    let claim = take(&mut lin).await;
    assert_refused(lin.snooze(&claim.claim, Some(Duration::from_secs(60))).await, "not-async");
    assert_eq!(has_status(&node, &claim, "active").await["assignee"], Value::Null);
    soon("end", lin.end(&claim.claim)).await;
    assert_refused(lin.take(&claim.conversation, claim.contact).await, "unfit");
}
