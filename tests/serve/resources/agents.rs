//! Agents' logins, attributes and own tokens, and the filters of the lists.

use super::{ADMIN, begin, column, command, post, serve};
use crate::serve::configured::Site;
use crate::serve::workplace::{PASSWORD, accept, ask, get, invite, ok, sign_in, text};
use serde_json::{Value, json};

#[test]
fn a_login_and_attributes_belong_to_one_agent() {
    let site = Site::new();
    site.edit("tidegate.toml", "name = \"Lin\"", "name = \"Lin\"\nlogin = \"lin@shop.example\"");
    let node = site.start();
    let put = |seat: u32, mut body: Value| {
        body["name"] = json!("Ann");
        ask(&node, ADMIN, "PUT", &format!("~/agents/{seat}"), body)
    };
    let details = |seat: u32| {
        let agent = get(&node, ADMIN, &format!("~/agents/{seat}"));
        json!([agent["login"], agent["attributes"]])
    };
    let attributes = json!({ "team": "北京", "crm": { "id": 7, "tags": [null, 1.5] } });
    assert_eq!(put(7, json!({ "login": "Ann", "attributes": attributes })).status, 200);
    let session = text(&accept(&node, &invite(&node, ADMIN, "ann")).json()["token"]);
    assert_eq!((put(7, json!({})).status, put(7, json!({ "login": "ANN" })).status), (200, 200));
    assert_eq!((details(7), details(1)), (json!(["ann", attributes]), json!(["lin@shop.example", {}])));
    assert_eq!(get(&node, &session, "~/seats/7")["name"], "Ann");

    ok(&node, ADMIN, "PUT", "users/boss", json!({ "role": "admin", "tenant": 1, "seat": "2" }));
    for login in [json!("ann"), json!("boss"), json!("lin@shop.example"), json!("a b"), json!(""), json!(1)] {
        put(8, json!({ "login": login })).problem(422, "bad-field");
    }
    put(8, json!({ "attributes": [] })).problem(422, "bad-field");
    assert_eq!(put(8, json!({ "attributes": { "a": "x".repeat(4_089) } })).json()["type"], "/problems/too-long");
    ask(&node, ADMIN, "GET", "~/agents/8", Value::Null).problem(404, "unknown-agent");
    for seat in [1, 2] {
        put(seat, json!({ "login": null })).problem(422, "bad-field");
    }

    assert_eq!(put(7, json!({ "login": "anna" })).status, 200);
    ask(&node, &session, "GET", "~/seats/7", Value::Null).problem(401, "unauthorised");
    sign_in(&node, "ann", PASSWORD).problem(401, "sign-in-refused");
    assert_eq!(accept(&node, &invite(&node, ADMIN, "anna")).status, 200);

    ok(&node, ADMIN, "DELETE", "~/agents/7", Value::Null);
    assert_eq!((put(7, json!({})).status, details(7)), (200, json!([null, {}])));
    assert_eq!(put(8, json!({ "login": "anna", "attributes": { "a": "x".repeat(4_088) } })).status, 200);
    sign_in(&node, "anna", PASSWORD).problem(401, "sign-in-refused");
    assert_eq!((put(8, json!({ "login": null, "attributes": {} })).status, details(8)), (200, json!([null, {}])));
    assert_eq!(column(&get(&node, ADMIN, "users")["users"], "login"), json!(["boss"]));
}

#[test]
fn an_agents_token_works_on_its_own_seat_and_on_no_other() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    let api = ok(&node, ADMIN, "POST", "tokens", json!({ "name": "n", "role": "agent", "tenant": 1, "seat": "1" }));
    let desk = ok(&node, ADMIN, "POST", "~/seats/2/token", json!({}));
    for (seat, token) in [(1, text(&api["token"])), (2, text(&desk["token"]))] {
        let (own, conversation) = (format!("~/seats/{seat}"), begin(&node, ADMIN, "~", "sales"));
        ok(&node, ADMIN, "PUT", &format!("tenants/2/agents/{seat}"), json!({ "name": "Other" }));
        for other in ["~/seats/3".to_owned(), format!("tenants/2/seats/{seat}")] {
            ask(&node, &token, "GET", &other, Value::Null).problem(403, "forbidden");
            post(&node, &token, &format!("{other}/commands"), json!({ "act": "sign_in" })).problem(403, "forbidden");
        }
        for mut body in [json!({ "act": "assign" }), json!({ "act": "join", "role": "monitor" })] {
            body["conversation"] = json!(conversation);
            post(&node, &token, &format!("{own}/commands"), body).problem(403, "forbidden");
        }
        assert!(matches!(ask(&node, &token, "GET", "~/seats", Value::Null).status, 401 | 403));
        serve(&node, &token, &own);
        ok(&node, ADMIN, "PUT", &format!("~/agents/{seat}"), json!({ "name": "Gone", "disabled": true }));
        ask(&node, &token, "GET", &own, Value::Null).problem(401, "unauthorised");
    }
}

#[test]
fn both_lists_filter_before_they_page() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/queues/x", json!({ "step": [{ "name": "a", "who": "sales >= 5 or (support and not sales)" }] }));
    ok(&node, ADMIN, "PUT", "~/agents/4", json!({ "name": "Ann", "login": "ann@shop.example" }));
    for (seat, act) in [(2, "sign_in"), (3, "sign_in"), (3, "ready")] {
        command(&node, ADMIN, &format!("~/seats/{seat}"), json!({ "act": act }));
    }
    for list in ["agents", "seats"] {
        for (query, seats, next) in [
            ("presence=ready", json!(["3"]), None),
            ("presence=signed_out", json!(["1", "4"]), None),
            ("presence=paused&skill=english", json!([]), None),
            ("queue=x", json!(["1", "3"]), None),
            ("login=ANN%40shop.example", json!(["4"]), None),
            ("login=nobody", json!([]), None),
            ("skill=support&limit=1", json!(["2"]), Some("2")),
            ("skill=support&cursor=2", json!(["3"]), None),
        ] {
            let page = get(&node, ADMIN, &format!("~/{list}?{query}"));
            assert_eq!((column(&page[list], "seat"), page["next_cursor"].as_str()), (seats, next), "{list}?{query}");
        }
        ask(&node, ADMIN, "GET", &format!("~/{list}?presence=away"), Value::Null).problem(400, "bad-parameter");
        ask(&node, ADMIN, "GET", &format!("~/{list}?queue=y"), Value::Null).problem(404, "unknown-queue");
    }
}
