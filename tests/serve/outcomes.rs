//! What becomes of a contact beyond its end, on a node: the customer is asked, an order is made, done and confirmed, and the log says so.

use crate::serve::talk::{meet, soon};
use crate::support::node::Serve;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use tidegate_channels::client::DeskEvent;

const POLICY: &str = include_str!("../../examples/serve/policy.toml");
const AFTER: &str = "\n[[survey]]\nasks = [\"solved\", \"satisfied\"]\n\n[[order_kind]]\nname = \"refund\"\nqueue = \"sales\"\n";

#[tokio::test]
async fn a_contact_is_judged_by_its_customer_and_its_order_is_done() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let put = node.admin_request("PUT", "/v1/tenants/1/policy", &node.admin(), "application/toml", &format!("{POLICY}{AFTER}"));
    assert_eq!(put.status, 200, "{}", put.text);
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let order = json!({ "type": "order", "claim": claim.claim, "kind": "refund", "urgency": "urgent", "text": "20 back" });
    soon("an order", desk.act(order)).await;
    let orders = || node.get("/v1/tenants/1/orders").json();
    let made = orders();
    let first = &made["orders"][0];
    assert_eq!((&made["total"], &first["kind"], &first["stage"]), (&json!(1), &json!("refund"), &json!("on_time")), "{made}");

    soon("end", desk.end(&claim.claim)).await;
    soon("the end", page.wait_ended()).await;
    let say = |id: &str, contact: &Value, question: &str, value: u8| {
        let body = json!({ "client_msg_id": id, "contact": contact, "question": question, "value": value }).to_string();
        node.admin_request("POST", "/v1/web/answer", page.token(), "application/json", &body)
    };
    let contact = json!(claim.contact);
    assert_eq!(say("a1", &contact, "solved", 1).status, 200);
    assert_eq!(say("a2", &contact, "satisfied", 4).status, 200);
    say("a3", &contact, "satisfied", 6).problem(422, "bad-field");

    // The same agent gets the order, as any contact: at once, or behind his wrap-up.
    let work = loop {
        match soon("the order", desk.next_event()).await {
            DeskEvent::WrapUp { .. } => drop(soon("wrap up", desk.wrap_up(&claim.claim, "done")).await),
            DeskEvent::Offered(offer) => drop(soon("accept", desk.accept(&offer.offer)).await),
            DeskEvent::Assigned(claim) => break claim,
            _ => {}
        }
    };
    assert_eq!(json!(work.conversation), first["conversation"]);
    soon("end", desk.end(&work.claim)).await;
    assert_eq!(orders()["orders"][0]["stage"], "asked");
    assert_eq!(say("a4", &json!(work.contact), "solved", 1).status, 200);
    assert_eq!(orders()["total"], 0, "he says that it is solved");
    assert_eq!(node.terminate().0.code(), Some(0));

    let log = dir.path().display().to_string();
    let out = tidegate(["outcomes", &log, "--json"]).ends(0, &[]).out;
    let report = &serde_json::from_str::<Value>(&out).expect("JSON")["tenants"][0];
    let all = &report["all"];
    assert_eq!((&all["contacts"], &all["served"], &all["confirmed"]), (&json!(1), &json!(1), &json!(1)), "{report}");
    assert_eq!(all["surveys"]["satisfied"], json!([0, 0, 0, 1, 0]));
    assert_eq!(report["orders"], json!({ "made": 1, "again": 0, "in_time": { "n": 1, "of": 1 }, "solved": { "n": 1, "of": 1 } }));
    let told = tidegate(["--lang", "zh", "outcomes", &log, "--check"]).ends(0, &[]).out;
    assert!(told.contains("客户确认已解决 1") && told.contains("工单"), "{told}");
}

#[tokio::test]
async fn cursors_lead_through_tickets_by_deadline() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let put = node.admin_request("PUT", "/v1/tenants/1/policy", &node.admin(), "application/toml", &format!("{POLICY}{AFTER}"));
    assert_eq!(put.status, 200, "{}", put.text);
    let mut page = node.customer().await;
    let mut desk = node.desk("Lin").await;
    let claim = meet(&mut page, &mut desk).await;
    for urgency in ["normal", "urgent", "normal"] {
        soon("a ticket", desk.act(json!({ "type": "order", "claim": claim.claim, "kind": "refund", "urgency": urgency }))).await;
    }
    let get = |query: &str| node.get(&format!("/v1/tenants/1/orders{query}")).json();
    let contacts =
        |page: &Value| page["orders"].as_array().expect("tickets").iter().map(|one| one["contact"].clone()).collect::<Vec<_>>();
    let first = get("?limit=2");
    let last = get(&format!("?limit=2&cursor={}", first["next_cursor"].as_str().expect("a cursor")));
    assert_eq!([contacts(&first), contacts(&last)].concat(), contacts(&get("")));
    assert_eq!([&last["total"], &last["next_cursor"]], [&json!(3), &Value::Null]);
}
