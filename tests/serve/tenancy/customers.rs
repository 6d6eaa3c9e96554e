//! A customer is found by the platform's own id, and erasure leaves nothing that confirms it.

use super::{ADMIN, task};
use crate::serve::configured::Site;
use crate::serve::resources::{column, post};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::sip::until;
use serde_json::{Value, json};

#[test]
fn own_ids_work_on_every_route_and_an_ambiguous_one_is_refused() {
    let site = Site::new();
    let node = site.start();
    let found = |query: &str| {
        ["~/contacts?", "~/history?"].map(|list| column(&get(&node, ADMIN, &format!("{list}{query}"))["contacts"], "contact"))
    };
    let erase = |id: &str, body| ask(&node, ADMIN, "POST", &format!("~/customers/{id}/erase"), body);
    for (own, written) in [("4711", "4711"), ("王 wei/1@shop.example", "%E7%8E%8B%20wei%2F1%40shop.example")] {
        let made = task(&node, json!({ "customer": own }));
        assert_eq!(found(&format!("customer={written}")), [(); 2].map(|()| json!([made["contact"]])));
        assert_eq!(erase(written, json!({})).json()["conversations"], json!([made["conversation"]]));
    }

    let first = task(&node, json!({ "customer": "ann" }));
    let shown = text(&get(&node, ADMIN, &format!("~/contacts/{}", text(&first["contact"])))["customer"]);
    let second = task(&node, json!({ "customer": shown }));
    for list in ["contacts", "conversations", "history"] {
        ask(&node, ADMIN, "GET", &format!("~/{list}?customer={shown}"), Value::Null).problem(409, "ambiguous-customer");
    }
    assert!(text(&erase(&shown, json!({})).problem(409, "ambiguous-customer")["detail"]).contains("customer_form"));
    for (form, made) in [("own", second), ("hex", first)] {
        assert_eq!(found(&format!("customer={shown}&customer_form={form}")), [(); 2].map(|()| json!([made["contact"]])));
        assert_eq!(erase(&shown, json!({ "customer_form": form })).json()["conversations"], json!([made["conversation"]]));
    }
}

#[test]
fn neither_the_audit_nor_the_history_confirms_an_erased_customer() {
    let site = Site::new();
    let node = site.start();
    let made = [(); 2].map(|()| text(&task(&node, json!({ "customer": "wei-zhang", "reference": "order-blue" }))["contact"]));
    let shown = text(&get(&node, ADMIN, &format!("~/contacts/{}", made[0]))["customer"]);
    let cancel = |contact: &str| {
        assert_eq!(post(&node, ADMIN, &format!("~/contacts/{contact}/cancel"), json!({ "reason": "x" })).status, 200)
    };
    cancel(&made[0]);
    for query in
        ["reference=order-blue", "customer=wei-zhang", &format!("customer={shown}"), "wei-zhang", "mail=wei-zhang", "limit=7"]
    {
        ask(&node, ADMIN, "GET", &format!("~/history?{query}"), Value::Null);
    }
    ask(&node, "wrong", "POST", "~/customers/wei-zhang/erase", json!({})).problem(401, "unauthorised");
    ok(&node, ADMIN, "POST", "~/customers/wei-zhang/erase", json!({}));
    // The other contact ends after the erasure.
    cancel(&made[1]);
    let audit = get(&node, ADMIN, "audit?limit=500").to_string();
    assert!(audit.contains("limit=7") && audit.contains("reference=…"), "{audit}");
    assert!(!["order-blue", "wei-zhang", &shown].iter().any(|secret| audit.contains(secret)), "{audit}");
    let history = until("the history", || Some(get(&node, ADMIN, "~/history")).filter(|page| page["current"] == true));
    assert_eq!(column(&history["contacts"], "customer"), json!([null, null]));
}

#[test]
fn references_are_found_as_contacts_come_and_go_and_after_a_restart() {
    let site = Site::new();
    let mut node = site.start();
    let mut open = Vec::new();
    for round in 0..3 {
        for reference in ["a", "b", "a", "a"] {
            let contact = task(&node, json!({ "reference": reference }))["contact"].clone();
            open.extend((reference == "a").then_some(contact));
        }
        post(&node, ADMIN, &format!("~/contacts/{}/cancel", text(&open.remove(0))), json!({ "reason": "x" }));
        if round == 2 {
            node.kill();
            node = site.start();
        }
        let (mut found, mut after) = (Vec::new(), Some(String::new()));
        while let Some(from) = after {
            let page = get(&node, ADMIN, &format!("~/contacts?reference=a&limit=2{from}"));
            found.extend(page["contacts"].as_array().expect("contacts").iter().map(|row| row["contact"].clone()));
            after = page["next_cursor"].as_str().map(|next| format!("&cursor={next}"));
        }
        assert_eq!(found, open);
    }
}
