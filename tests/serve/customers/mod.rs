//! The customer directory: records, merges, erasure, roles and tenants.

mod added_channel;
mod channels;
mod erasure;
mod scale;
mod survival;

use super::access::link;
use super::configured::Site;
use super::resources::{column, post, with_header};
use super::workplace::{ask, get, ok, text};
use crate::serve::erased::lists_of;
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::path::Path;

const ADMIN: &str = Site::ADMIN;

#[track_caller]
fn create(node: &Node, body: Value) -> String {
    text(&ok(node, ADMIN, "POST", "~/customers", body)["id"])
}

#[track_caller]
fn read(node: &Node, path: &str) -> Value {
    get(node, ADMIN, &format!("~/customers{path}"))
}

#[track_caller]
fn change(node: &Node, method: &str, path: &str, body: Value) -> Value {
    ok(node, ADMIN, method, &format!("~/customers/{path}"), body)
}

/// The ids in a list.
#[track_caller]
fn listed(node: &Node, query: &str) -> Value {
    column(&read(node, &format!("?{query}"))["customers"], "id")
}

/// Starts a contact of a customer with this id of the tenant's own, and returns its conversation.
#[track_caller]
fn contact(node: &Node, customer: &str) -> String {
    let answer = post(node, ADMIN, "~/contacts", json!({ "account": 1, "customer": customer, "reference": "an order" }));
    assert_eq!(answer.status, 201, "{}", answer.text);
    text(&answer.json()["conversation"])
}

/// One key of a customer's contacts, once the history has them all.
#[track_caller]
fn contacts(node: &Node, customer: &str, key: &str) -> Value {
    let page = until("the history", || Some(read(node, &format!("/{customer}/contacts"))).filter(|page| page["current"] == true));
    column(&page["contacts"], key)
}

fn refused(node: &Node) -> u64 {
    crate::voice::metric(&node.admin_request("GET", "/metrics", ADMIN, "", "").text, "tidegate_blocked_total")
}

/// Whether any file below a directory holds a text.
fn holds(dir: &Path, text: &str) -> bool {
    let status = std::process::Command::new("grep").args(["-rqF", text]).arg(dir).status().expect("grep runs");
    assert!(matches!(status.code(), Some(0 | 1)), "{status}");
    status.success()
}

#[test]
fn a_record_is_normalised_found_and_edited_and_never_stored_in_clear() {
    let site = Site::new();
    let node = site.start();
    let body = json!({
        "name": "Wei Zhang 张伟", "phones": ["020 7946 0123", "+44 (0)20 7946-0123"], "country": "GB",
        "emails": ["Wei.Z+Shop@Example.COM"], "external_ids": ["user-4711"], "attributes": { "plan": "platinum" }, "note": "a\nb",
    });
    let twice = [(); 2].map(|()| with_header(&node, ADMIN, ("POST", "~/customers"), "idempotency-key: k", body.clone()));
    assert_eq!((twice[0].status, &twice[0].text), (201, &twice[1].text));
    let (wei, ann) = (text(&twice[0].json()["id"]), create(&node, json!({ "name": "Ann" })));
    let first = read(&node, &format!("/{wei}"));
    assert_eq!([&first["phones"], &first["emails"]], [&json!(["+442079460123"]), &json!(["wei.z+shop@example.com"])]);
    for query in [
        "phone=%2B442079460123",
        "phone=+442079460123",
        "phone=(020)%207946%200123&country=GB",
        "email=WEI.Z+shop@example.com",
        "external_id=user-4711",
        "q=zHANG",
        "q=0123",
        "q=020%207946%200123",
        "q=%2B44%2020%207946%200123",
        "q=zh%C3%A1ng%20wei",
        "q=%E5%BC%B5%E5%81%89",
    ] {
        assert_eq!(listed(&node, query), json!([wei]), "{query}");
    }
    assert_eq!((listed(&node, "email=wei.z@example.com"), read(&node, "/user-4711")), (json!([]), first.clone()));
    let page = read(&node, "?limit=1");
    assert_eq!(column(&page["customers"], "id"), json!([ann]));
    let page = read(&node, &format!("?limit=1&cursor={}", text(&page["next_cursor"])));
    assert_eq!((&page["customers"][0], &page["next_cursor"]), (&first, &Value::Null));

    for (body, field) in [
        (json!({ "phones": ["020 7946 0999"] }), "/phones/0"),
        (json!({ "phones": ["+15550123", "anonymous"] }), "/phones/1"),
        (json!({ "country": "XX" }), "/country"),
        (json!({ "emails": ["wei"] }), "/emails/0"),
        (json!({ "emails": ["mailto:m@example.com"] }), "/emails/0"),
        (json!({ "attributes": { "age": 7 } }), "/attributes"),
    ] {
        assert_eq!(ask(&node, ADMIN, "POST", "~/customers", body).problem(422, "bad-field")["field"], field);
    }
    ask(&node, ADMIN, "GET", "~/customers?email=a@b&q=a", Value::Null).problem(400, "bad-parameter");
    let (of_ann, number) = (format!("~/customers/{ann}"), json!({ "phones": ["＋４４　２０　７９４６　０１２３"] }));
    assert_eq!(ask(&node, ADMIN, "PATCH", &of_ann, number.clone()).problem(409, "identity-in-use")["customer"], *wei);

    let condition = format!("if-match: {}", text(&first["etag"]));
    let edit = || with_header(&node, ADMIN, ("PATCH", "~/customers/user-4711"), &condition, json!({ "phones": [], "note": "" }));
    let edited = edit().json();
    assert_eq!([&edited["name"], &edited["note"], &edited["phones"]], [&first["name"], &json!(""), &json!([])]);
    edit().problem(412, "changed");
    ok(&node, ADMIN, "PATCH", &of_ann, number);
    assert_eq!(listed(&node, "phone=+442079460123"), json!([ann]));

    let conversation = contact(&node, "user-4711");
    assert_eq!(listed(&node, &format!("conversation={conversation}")), json!([wei]));
    change(&node, "DELETE", &wei, Value::Null);
    assert_eq!((listed(&node, ""), &read(&node, "/user-4711")["state"]), (json!([ann]), &json!("unsaved")));
    let audit = get(&node, ADMIN, "audit?limit=1000")["records"].take();
    let is_removal = |record: &&Value| record["action"] == "customer.remove" && record["outcome"] == "done";
    assert_eq!(audit.as_array().expect("records").iter().find(is_removal).expect("a record")["details"]["records"], *wei);
    node.terminate();
    assert!(holds(&site.path("data"), "customer.create"));
    for secret in ["Zhang", "2079460123", "example.com", "user-4711", "platinum"] {
        assert!(!holds(&site.path("data"), secret), "{secret}");
    }
}

#[test]
fn a_merge_joins_histories_and_undoing_it_restores_the_directory() {
    let site = Site::new();
    let node = site.start();
    let [wei, work] = ["wei", "work"].map(|id| create(&node, json!({ "name": id, "external_ids": [id] })));
    ["wei", "work", "other", "shopper", "wei"].iter().for_each(|id| drop(contact(&node, id)));
    let everything = || ["", "/wei", "/work", "/shopper", "/other"].map(|path| read(&node, path));
    let before = everything();
    assert_eq!(contacts(&node, "wei", "contact"), json!(["5", "1"]));

    change(&node, "PUT", "shopper/merge", json!({ "into": work }));
    let between = everything();
    let merged = change(&node, "PUT", &format!("{work}/merge"), json!({ "into": "wei" }));
    assert_eq!((&merged["id"], column(&merged["merged"], "external_ids")), (&json!(wei), json!([["work"], ["shopper"]])));
    assert_eq!((read(&node, "/shopper"), listed(&node, "")), (merged.clone(), json!([wei])));
    assert_eq!(change(&node, "PUT", "wei/merge", json!({ "into": "shopper" })), merged, "they are one customer already");
    assert_eq!(contacts(&node, "work", "contact"), json!(["5", "4", "2", "1"]));
    for (customer, expected) in
        [(&*wei, json!(["5", "4", "2", "1"])), ("work", json!(["5", "4", "2", "1"])), ("other", json!(["3"]))]
    {
        assert_eq!(column(&get(&node, ADMIN, &format!("~/history?customer={customer}"))["contacts"], "contact"), expected);
    }
    let next = text(&read(&node, "/wei/contacts?limit=3")["next_cursor"]);
    assert_eq!(column(&read(&node, &format!("/wei/contacts?cursor={next}"))["contacts"], "contact"), json!(["1"]));

    change(&node, "DELETE", "work/merge", Value::Null);
    assert_eq!(everything(), between);
    assert_eq!(change(&node, "DELETE", "shopper/merge", Value::Null), before[3]);
    assert_eq!(everything(), before);
    change(&node, "PUT", "shopper/merge", json!({ "into": "other" }));
    change(&node, "DELETE", "shopper/merge", Value::Null);
    assert_eq!((everything(), contacts(&node, "wei", "contact")), (before, json!(["5", "1"])));

    let merge = |into: &str, id: &str| ask(&node, ADMIN, "PUT", &format!("~/customers/{id}/merge"), json!({ "into": into }));
    assert_eq!(merge("nobody", "wei").problem(404, "unknown-customer")["field"], "/into");
    (1..16).for_each(|_| assert_eq!(merge("wei", &create(&node, json!({}))).status, 200));
    assert_eq!(merge("wei", "work").json()["type"], "/problems/limit-reached");
}

#[test]
fn erasure_cancels_contacts_destroys_every_record_and_keeps_the_block() {
    let site = Site::new();
    let node = site.start();
    let wei = create(&node, json!({ "name": "Wei", "external_ids": ["wei"] }));
    let served = contact(&node, "wei");
    let command = |body| assert_eq!(post(&node, ADMIN, "~/seats/1/commands", body).status, 200);
    command(json!({ "act": "sign_in" }));
    command(json!({ "act": "ready" }));
    let offer = until("an offer", || get(&node, ADMIN, "~/seats/1")["offers"][0].get("offer").cloned());
    command(json!({ "act": "accept", "offer": offer }));
    let [waiting, other] = ["work", "ann"].map(|id| contact(&node, id));
    change(&node, "PUT", "work/merge", json!({ "into": "wei" }));

    let lin = link(&node, "Lin").expect("a token");
    let desk = |conversation: &str, rest| {
        ask(&node, &lin, "GET", &format!("desk/conversations/{conversation}/customer{rest}"), Value::Null)
    };
    assert_eq!(desk(&served, "").json()["name"], "Wei");
    assert_eq!(column(&desk(&served, "/contacts").json()["contacts"], "contact"), json!(["2", "1"]));
    for rest in ["", "/contacts"] {
        assert_eq!(desk(&other, rest).json()["type"], "/problems/foreign-conversation");
    }

    let home = create(&node, json!({ "emails": ["wei@home.example"] }));
    let merge = |conversation: &str, into: &str| {
        ask(&node, &lin, "PUT", &format!("desk/conversations/{conversation}/customer/merge"), json!({ "into": into }))
    };
    merge(&other, "wei@home.example").problem(403, "foreign-conversation");
    merge(&served, "wei@home").problem(404, "unknown-customer");
    assert_eq!(merge(&served, "ann").json()["field"], "/into");
    change(&node, "PUT", &format!("{home}/block"), Value::Null);
    assert_eq!(merge(&served, "wei@home.example").json()["type"], "/problems/contradictory");
    change(&node, "DELETE", &format!("{home}/block"), Value::Null);
    assert_eq!(merge(&served, "Wei@Home.example").json()["id"], home.as_str());
    let audit = get(&node, ADMIN, "audit?limit=1000")["records"].take();
    let is_agents = |record: &&Value| record["action"] == "customer.merge" && record.to_string().contains("seat:1");
    let record = audit.as_array().expect("records").iter().find(is_agents).expect("a record");
    assert!(text(&record["details"]["records"]).contains(&home) && !audit.to_string().contains("home.example"), "{audit}");
    assert_eq!(change(&node, "DELETE", &format!("{wei}/merge"), Value::Null)["id"], wei.as_str());
    change(&node, "DELETE", &home, Value::Null);

    change(&node, "PUT", "wei/block", Value::Null);
    let erased = ok(&node, ADMIN, "POST", &format!("~/conversations/{waiting}/erase"), json!({}));
    assert_eq!(erased["removed"], json!({ "conversations": 2, "customer_records": 2, "campaign_rows": 0 }));
    let expected = json!({ "conversations": [served, waiting], "linked": [], "wrote_in": [], "wrote_in_complete": true });
    assert_eq!(lists_of(erased), expected);
    assert_eq!(column(&get(&node, ADMIN, "~/contacts")["contacts"], "conversation"), json!([other]));
    let past = get(&node, ADMIN, "~/history")["contacts"].take();
    assert_eq!(
        (column(&past, "reason"), column(&past, "reference")),
        (json!([null, "erased", "erased"]), json!(["an order", null, null]))
    );
    assert_eq!(listed(&node, ""), json!([]));
    ask(&node, ADMIN, "GET", &format!("~/customers/{wei}"), Value::Null).problem(404, "unknown-customer");
    ask(&node, ADMIN, "POST", "~/customers/wei/erase", json!({})).problem(404, "unknown-customer");

    for id in ["wei", "work"] {
        let refusal = post(&node, ADMIN, "~/contacts", json!({ "account": 1, "customer": id })).problem(403, "refused-by-rule");
        assert!(refusal["detail"].to_string().contains("is blocked"), "{refusal}");
    }
    assert_eq!((refused(&node), &read(&node, "/wei")["blocked"], &read(&node, "/wei")["name"]), (2, &json!(true), &json!("")));
    change(&node, "DELETE", "wei/block", Value::Null);
    contact(&node, "wei");
    assert_eq!(contacts(&node, "wei", "contact"), json!(["4"]));

    // Without a record, a contact stays open unless the request says otherwise.
    change(&node, "POST", "ann/erase", json!({}));
    change(&node, "POST", "wei/erase", json!({ "cancel_contacts": true }));
    assert_eq!(column(&get(&node, ADMIN, "~/contacts")["contacts"], "conversation"), json!([other]));
}

#[test]
fn roles_and_tenants_are_kept_apart() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    let token =
        |role, tenant| text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "x", "role": role, "tenant": tenant }))["token"]);
    let (viewer, supervisor, second) = (token("viewer", 1), token("supervisor", 1), token("admin", 2));
    let body = |name| json!({ "name": name, "emails": ["wei@example.com"] });
    let wei = text(&ok(&node, &supervisor, "POST", "~/customers", body("first"))["id"]);
    ok(&node, &supervisor, "PUT", &format!("~/customers/{wei}/block"), Value::Null);
    ask(&node, &supervisor, "POST", &format!("~/customers/{wei}/erase"), json!({})).problem(403, "forbidden");
    ask(&node, &viewer, "GET", "~/customers", Value::Null).problem(403, "forbidden");
    assert!([403, 404].contains(&ask(&node, &second, "GET", "~/customers", Value::Null).status));
    ask(&node, &second, "GET", &format!("tenants/2/customers/{wei}"), Value::Null).problem(404, "unknown-customer");

    ok(&node, &second, "POST", "tenants/2/customers", body("second"));
    let own = get(&node, &second, "tenants/2/customers")["customers"].take();
    assert_eq!((column(&own, "name"), column(&own, "blocked")), (json!(["second"]), json!([false])));
    ok(&node, &second, "POST", "tenants/2/customers/wei@example.com/erase", json!({}));
    assert_eq!(get(&node, &second, "tenants/2/customers")["customers"], json!([]));
    assert_eq!(column(&read(&node, "?blocked=true")["customers"], "name"), json!(["first"]));
}

#[test]
fn a_repeated_request_gets_its_first_answer_after_a_kill() {
    let site = crate::serve::campaigns::site_with(crate::serve::campaigns::LINE);
    let requests = [
        ("~/customers", json!({ "name": "Only a name" })),
        ("~/webhooks", json!({ "url": "https://receiver.example/events" })),
        ("~/campaigns", json!({ "name": "Reminders", "account": "hotline", "queue": "sales" })),
    ];
    let send =
        |node: &Node| requests.clone().map(|(path, body)| with_header(node, ADMIN, ("POST", path), "idempotency-key: k", body));
    let node = site.start();
    let first = send(&node);
    node.kill();
    let node = site.start();
    for (first, again) in first.iter().zip(send(&node)) {
        assert!(first.status < 300, "{}", first.text);
        assert_eq!((again.status, again.json()), (first.status, first.json()));
    }
    assert_eq!(listed(&node, "").as_array().map(Vec::len), Some(1));
    assert!(!holds(&site.path("data/documents"), "receiver.example"));
}

#[test]
fn customers_are_listed_by_the_time_of_their_last_change() {
    let site = Site::new();
    let node = site.start();
    let [ann, bo, cy] = ["ann", "bo", "cy"].map(|id| create(&node, json!({ "external_ids": [id] })));
    let now_ms = || std::time::UNIX_EPOCH.elapsed().expect("a clock").as_millis();
    let since = now_ms() + 1;
    until("the next millisecond", || (now_ms() >= since).then_some(()));
    change(&node, "PUT", "cy/block", Value::Null);
    change(&node, "PATCH", "ann", json!({ "name": "Ann" }));
    assert_eq!(listed(&node, &format!("changed_since_ms={since}")), json!([cy, ann]));
    let page = read(&node, "?changed_since_ms=0&limit=2");
    assert_eq!(column(&page["customers"], "id"), json!([bo, cy]));
    assert_eq!(listed(&node, &format!("changed_since_ms=0&cursor={}", text(&page["next_cursor"]))), json!([ann]));
}
