//! A write that names what it has read fails once somebody else has changed that.

use super::{ADMIN, task};
use crate::serve::configured::Site;
use crate::serve::resources::with_header;
use crate::serve::workplace::{get, ok, text};
use serde_json::{Value, json};

#[test]
fn every_edited_resource_honours_if_match() {
    let site = Site::new();
    let node = site.start();
    let contact = format!("~/contacts/{}", text(&task(&node, json!({ "queue": "sales" }))["contact"]));
    let agent = [json!({ "name": "Ann" }), json!({ "name": "Ann", "disabled": true })];
    let cases = [
        ("PUT", "~/agents/9", ("~/agents/9", "/etag"), agent),
        ("PUT", "users/ann", ("users", "/users/0/etag"), ["viewer", "planner"].map(|role| json!({ "role": role }))),
        ("PUT", "~/replies/hi", ("~/replies", "/etags/hi"), ["a", "b"].map(|text| json!({ "title": "Hi", "text": text }))),
        ("PUT", "~/faq/vat", ("~/faq", "/etags/vat"), ["a", "b"].map(|text| json!({ "questions": ["VAT?"], "answer": text }))),
        ("PATCH", &contact, (&contact, "/etag"), [1, 2].map(|n| json!({ "attributes": { "n": n } }))),
        ("PATCH", &contact, (&contact, "/etag"), [1, 2].map(|n| json!({ "skills": { "sales": n } }))),
    ];
    for (method, path, (list, pointer), [first, second]) in cases {
        let etag = || format!("if-match: {}", text(get(&node, ADMIN, list).pointer(pointer).expect("an etag")));
        let write = |method, header: &str, body: &Value| with_header(&node, ADMIN, (method, path), header, body.clone());
        ok(&node, ADMIN, method, path, first.clone());
        let read = etag();
        assert_eq!(write(method, &read, &second).status, 200, "{path}");
        let changed = etag();
        write(method, &read, &first).problem(412, "changed");
        write(method, "if-none-match: *", &first).problem(412, "changed");
        assert_eq!(etag(), changed, "{path}");
        if method == "PUT" {
            write("DELETE", &read, &Value::Null).problem(412, "changed");
            assert_eq!(write("DELETE", &changed, &Value::Null).status, 200, "{path}");
            write(method, &changed, &second).problem(412, "changed");
            assert_eq!(write(method, "if-none-match: *", &second).status, 200, "{path}");
            assert_eq!(etag() == changed, path != "~/agents/9", "a seat's next agent is somebody else");
        }
    }
}
