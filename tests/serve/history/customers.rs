//! The customer directory on both databases: a customer's contacts, and a record that outlives their retention.

use super::{Centre, get};
use crate::serve::configured::Site;
use crate::serve::resources::column;
use crate::support::node::Answer;
use crate::support::sip::until;
use jiff::{Timestamp, ToSpan};
use serde_json::{Value, json};

on_both!(a_saved_customer_outlives_retention);

async fn a_saved_customer_outlives_retention(centre: Centre) {
    let days = |days: i64| (Timestamp::now() + (24 * days).hours()).to_string();
    let server = centre.start_at(&days(0)).await;
    let post = |path: &str, body: Value| {
        let (kind, path) =
            (format!("application/json\r\nidempotency-key: {}", body.to_string().len()), format!("/v1/tenants/1/{path}"));
        let answer = Answer::of(server.base().trim_start_matches("http://"), "POST", &path, Site::ADMIN, &kind, &body.to_string());
        assert!(answer.status < 300, "{}", answer.text);
    };
    post("customers", json!({ "name": "Wei", "external_ids": ["wei", "at work"] }));
    for (contact, customer) in (1..).zip(["wei", "other", "at work"]) {
        post("contacts", json!({ "account": 1, "customer": customer }));
        post(&format!("contacts/{contact}/cancel"), json!({ "reason": "done" }));
    }
    assert_eq!(column(&get(&server.base(), "customers/wei/contacts")["contacts"], "contact"), json!(["3", "1"]));
    server.drain().await.expect("drained");

    centre.site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 30, files_days = 30, records_days = 30 }");
    let server = centre.start_at(&days(40)).await;
    let keys = server.cells.first().keys().expect("keys").clone();
    until("the conversations' keys to go", || (keys.len() <= 1).then_some(()));
    let wei = super::ask(&server.base(), Site::ADMIN, "customers/wei").json();
    assert_eq!((keys.len(), &wei["name"]), (1, &json!("Wei")));
    drop(keys);
    server.drain().await.expect("drained");
}
