//! The API over two shards: tenants, names, people and figures are the same at every node, and one shard does without the other.

use super::stand::{ADMIN, Plan, Stand};
use crate::support::node::{Answer, PATIENCE};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::io::BufRead;
use tidegate_harness::http::Request;

const PASSWORD: &str = "three unrelated words";

fn ask_as(stand: &Stand, (node, token): (&str, &str), method: &str, path: &str, body: &Value) -> Answer {
    let (kind, body) = if body.is_null() { ("", String::new()) } else { ("application/json", body.to_string()) };
    stand.node(node).admin_request(method, path, token, kind, &body)
}

#[track_caller]
fn ok_as(stand: &Stand, at: (&str, &str), method: &str, path: &str, body: &Value) -> Value {
    let answer = ask_as(stand, at, method, path, body);
    assert!((200..300).contains(&answer.status), "{method} {path} at {}: {} {}", at.0, answer.status, answer.text);
    answer.json()
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// Some members of each row of a list.
fn columns(rows: &Value, names: &[&str]) -> Value {
    rows.as_array().expect("a list").iter().map(|row| names.iter().map(|name| row[*name].clone()).collect::<Value>()).collect()
}

/// The first view of the wallboard of all tenants.
fn wallboard(stand: &Stand, node: &str) -> Value {
    let stream = Request::unchunked("/v1/wall/events").bearer(ADMIN).timeout(PATIENCE).open(&stand.address(node)).expect("sent");
    let view = stream.lines().find_map(|line| line.expect("text").strip_prefix("data: ").map(str::to_owned));
    serde_json::from_str(&view.expect("a view")).expect("JSON")
}

#[test]
fn tenants_names_and_people_are_the_same_at_every_node_and_one_shard_does_without_the_other() {
    let mut stand = Stand::start(Plan::of(&[1, 1], 0));
    for node in ["s1a", "s2a"] {
        let expected = json!([["ready", 1], ["ready", 1]]);
        stand.until("both shards", || columns(&stand.get(node, "/v1/status")["shards"], &["state", "tenants"]) == expected);
    }
    creates_tenants_in_any_shard(&stand);
    gives_a_name_to_one_tenant(&stand);
    signs_in_to_any_shard(&stand);
    deletes_a_tenant_everywhere(&stand);
    let view = wallboard(&stand, "s1a");
    assert_eq!(json!([view["agents"]["signed_out"], view["silent_shards"]]), json!([4, []]), "{view}");

    let owner = stand.ok("s1a", "POST", "/v1/tokens", &json!({ "name": "owner", "role": "admin", "tenant": 2 }));
    stand.kill("s1a");
    stand.until("the list to name shard 1", || stand.get("s2a", "/v1/tenants")["silent_shards"] == json!([1]));
    let listed = columns(&stand.get("s2a", "/v1/tenants")["tenants"], &["tenant", "state"]);
    assert_eq!(listed, json!([[1, "unavailable"], [2, "active"], [8, "unavailable"]]));
    let view = wallboard(&stand, "s2a");
    assert_eq!(json!([view["agents"]["signed_out"], view["silent_shards"]]), json!([2, [1]]), "{view}");
    stand.until("the status to name shard 1", || stand.get("s2a", "/v1/status")["shards"][0]["state"] == "silent");
    let status = |stand: &Stand| {
        let (at, token) = (stand.node("s2a").base(), stand.path("admin.token"));
        tidegate(["cluster", "status", "--at", &at, "--token-file", token.to_str().expect("UTF-8")])
    };
    status(&stand).ends(1, &["shard 1 cannot serve"]);

    let at = ("s2a", text(&owner["token"]));
    let agent = ok_as(&stand, ("s2a", ""), "POST", "/v1/auth/password", &json!({ "login": "lin", "password": PASSWORD }));
    assert_eq!(agent["tenant"], 2);
    ok_as(&stand, at, "DELETE", "/v1/users/lin", &Value::Null);
    ask_as(&stand, ("s2a", text(&agent["token"])), "GET", "/v1/auth/me", &Value::Null).problem(401, "unauthorised");
    ok_as(&stand, at, "DELETE", &format!("/v1/tokens/{}", text(&owner["id"])), &Value::Null);
    ask_as(&stand, at, "GET", "/v1/users", &Value::Null).problem(401, "unauthorised");

    // Shard 1 comes back without its data, and its file brings back only tenant 1.
    std::fs::remove_dir_all(stand.path("s1a")).expect("removed");
    stand.start_missing();
    for node in ["s1a", "s2a"] {
        stand.until("the loss to show", || stand.get(node, "/v1/status")["shards"][0]["missing_tenants"] == json!([8]));
        let listed = columns(&stand.get(node, "/v1/tenants")["tenants"], &["tenant", "state"]);
        assert_eq!(listed, json!([[1, "active"], [2, "active"], [8, "unavailable"]]));
        assert!(text(&stand.ask(node, "GET", "/v1/tenants/8", &Value::Null).problem(503, "busy")["detail"]).contains("restored"));
    }
    status(&stand).ends(1, &["shard 1 lacks the tenants [8]"]);
    stand.ok("s2a", "DELETE", "/v1/tenants/8", &Value::Null);
    stand.until("its deletion", || stand.get("s2a", "/v1/tenants/8/deletion")["state"] == "deleted");
    assert_eq!(stand.get("s2a", "/v1/status")["shards"][0]["missing_tenants"], json!([]));
}

/// Leaves tenant 7 in shard 2, and tenant 8 in shard 1.
fn creates_tenants_in_any_shard(stand: &Stand) {
    let seven =
        stand.ask("s1a", "PUT", "/v1/tenants/7", &json!({ "name": "Seven", "size": "small", "shard": 2, "copy_policy_from": 1 }));
    assert_eq!((seven.status, &seven.json()["shard"]), (201, &json!(2)), "{}", seven.text);
    let eight = stand.ok("s2a", "PUT", "/v1/tenants/8", &json!({ "size": "small", "copy_policy_from": 7 }));
    assert_eq!(json!([eight["shard"], eight["size"]]), json!([1, "small"]), "shard 1 has fewer tenants");
    let moved = stand.ask("s2a", "PUT", "/v1/tenants/8", &json!({ "name": "Eight", "shard": 2 })).problem(422, "bad-field");
    assert!(text(&moved["detail"]).contains("/move"), "{moved}");
    let again = stand.ask("s2a", "PUT", "/v1/tenants/8", &json!({ "shard": 1 }));
    assert_eq!((again.status, &again.json()["shard"]), (200, &json!(1)), "{}", again.text);
    for (field, value) in [("shard", json!(3)), ("region", json!("eu")), ("cell", json!(2))] {
        let refused = stand.ask("s2a", "PUT", "/v1/tenants/9", &json!({ field: value })).problem(422, "bad-field");
        assert_eq!(refused["field"], format!("/{field}"));
    }
    for node in ["s1a", "s2a"] {
        let listed = columns(&stand.get(node, "/v1/tenants")["tenants"], &["tenant", "shard", "name"]);
        assert_eq!(listed, json!([[1, 1, null], [2, 2, null], [7, 2, "Seven"], [8, 1, null]]));
        assert_eq!(stand.get(node, "/v1/auth/me")["tenants"], json!([1, 2, 7, 8]));
        stand.ask(node, "GET", "/v1/tenants/9", &Value::Null).problem(404, "unknown-tenant");
    }
}

/// Leaves the inbox `wanted` to tenant 7.
fn gives_a_name_to_one_tenant(stand: &Stand) {
    let inbox = |tenant: u32, name: &str| format!("/v1/tenants/{tenant}/resources/inbox/{name}");
    let settings = json!({ "settings": {} });
    stand.ask("s1a", "PUT", &inbox(8, "shop2"), &settings).problem(409, "already-taken");
    stand.ok("s2a", "PUT", &inbox(8, "wanted"), &settings);
    stand.ask("s2a", "PUT", &inbox(7, "wanted"), &settings).problem(409, "already-taken");
    stand.ok("s2a", "DELETE", &inbox(8, "wanted"), &Value::Null);
    stand.until("the name to be free", || stand.ask("s1a", "PUT", &inbox(7, "wanted"), &settings).status == 201);
}

/// Leaves the agent `lin` in tenant 2. All requests go to the other shard.
fn signs_in_to_any_shard(stand: &Stand) {
    let join = |users: &str, user: Value| {
        stand.ok("s1a", "PUT", users, &user);
        let invitation = &stand.ok("s1a", "POST", &format!("{users}/invitation"), &json!({}))["invitation"];
        ok_as(stand, ("s1a", ""), "POST", "/v1/auth/invitation", &json!({ "invitation": invitation, "password": PASSWORD }))
    };
    stand.ask("s1a", "PUT", "/v1/users/lin", &json!({ "role": "agent", "tenant": 2, "seat": "9" })).problem(404, "unknown-seat");
    let agent = join("/v1/users/lin", json!({ "role": "agent", "tenant": 2, "seat": "1" }));
    let me = ok_as(stand, ("s1a", text(&agent["token"])), "GET", "/v1/auth/me", &Value::Null);
    assert_eq!(json!([me["name"], me["tenant"]]), json!(["Lin", 2]));
    let audit = columns(&stand.get("s1a", "/v1/tenants/2/audit?actor=user:lin&outcome=done")["records"], &["action"]);
    assert_eq!(audit, json!([["person.sign_in"], ["user.accept_invitation"]]));

    join("/v1/tenants/1/users/ada", json!({ "role": "admin" }));
    join("/v1/tenants/7/users/ada", json!({ "role": "admin" }));
    let first = ok_as(stand, ("s2a", ""), "POST", "/v1/auth/password", &json!({ "login": "ada", "password": PASSWORD }));
    assert_eq!(columns(&first["memberships"], &["tenant", "tenant_name"]), json!([[1, null], [7, "Seven"]]));
    let switch = json!({ "switch_token": first["switch_token"], "tenant": 7 });
    let second = ok_as(stand, ("s2a", text(&first["token"])), "POST", "/v1/auth/switch", &switch);
    let (first, second) = (("s2a", text(&first["token"])), ("s1a", text(&second["token"])));
    assert_eq!(columns(&ok_as(stand, second, "GET", "/v1/tenants", &Value::Null)["tenants"], &["tenant"]), json!([[7]]));
    for (method, path) in [("GET", "/metrics"), ("POST", "/v1/drain")] {
        ask_as(stand, second, method, path, &Value::Null).problem(403, "forbidden");
    }
    ask_as(stand, second, "GET", "/v1/tenants/1", &Value::Null).problem(404, "unknown-tenant");
    stand.ok("s2a", "DELETE", "/v1/tenants/1/users/ada", &Value::Null);
    ask_as(stand, first, "GET", "/v1/auth/me", &Value::Null).problem(401, "unauthorised");
    ok_as(stand, second, "GET", "/v1/auth/me", &Value::Null);
}

fn deletes_a_tenant_everywhere(stand: &Stand) {
    stand.ok("s1a", "DELETE", "/v1/tenants/7", &Value::Null);
    stand.until("the deletion", || stand.get("s1a", "/v1/tenants/7/deletion")["state"] == "deleted");
    for node in ["s1a", "s2a"] {
        stand.ask(node, "PUT", "/v1/tenants/7", &json!({ "shard": 1 })).problem(410, "tenant-deleted");
        assert_eq!(columns(&stand.get(node, "/v1/users")["users"], &["login", "seat"]), json!([["lin", "1"]]));
    }
    stand.ok("s2a", "PUT", "/v1/tenants/8/resources/inbox/wanted", &json!({ "settings": {} }));
}

mod nightly {
    use super::*;

    #[test]
    fn a_shard_that_was_down_learns_of_deletions_and_revocations_and_a_tenant_keeps_its_region() {
        let mut stand = Stand::start(Plan { regions: vec!["us", "eu"], edge_regions: vec!["us"], ..Plan::of(&[3, 1], 1) });
        let created = stand.ok("e1", "PUT", "/v1/tenants/7", &json!({ "size": "small", "region": "eu", "template": "help-desk" }));
        assert_eq!(json!([created["shard"], created["region"]]), json!([2, "eu"]));
        stand.ask("e1", "PUT", "/v1/tenants/7", &json!({ "region": "us" })).problem(422, "bad-field");
        stand.ok("e1", "PUT", "/v1/tenants/8", &json!({ "size": "small", "region": "us" }));
        for path in ["/v1/tenants/10", "/v1/tenants/11"] {
            assert_eq!(stand.ok("e1", "PUT", path, &json!({ "size": "small" }))["shard"], 1, "load sends no tenant abroad");
        }
        stand.ok("e1", "PUT", "/v1/tenants/8/users/ada", &json!({ "role": "admin" }));
        let users = |stand: &Stand| columns(&stand.get("s2a", "/v1/users")["users"], &["login"]);
        assert_eq!(users(&stand), json!([["ada"]]));
        let viewer = stand.ok("e1", "POST", "/v1/tokens", &json!({ "name": "viewer", "role": "viewer" }));
        let (token, revoke) = (text(&viewer["token"]), format!("/v1/tokens/{}", text(&viewer["id"])));
        ok_as(&stand, ("s2a", token), "GET", "/v1/tenants", &Value::Null);

        stand.kill("s2a");
        stand.until("shard 2 to be missed", || stand.get("e1", "/v1/status")["shards"][1]["state"] == "silent");
        stand.ask("e1", "PUT", "/v1/tenants/9", &json!({ "size": "small", "region": "eu" })).problem(503, "busy");
        assert_eq!(stand.ok("e1", "PUT", "/v1/tenants/9", &json!({ "size": "small" }))["shard"], 1);
        stand.ask("e1", "DELETE", &revoke, &Value::Null).problem(503, "busy");
        ask_as(&stand, ("s1a", token), "GET", "/v1/tenants", &Value::Null).problem(401, "unauthorised");
        stand.ok("e1", "DELETE", "/v1/tenants/8", &Value::Null);
        let progress = |stand: &Stand| stand.get("e1", "/v1/tenants/8/deletion");
        stand.until("shard 1 to remove the tenant", || progress(&stand)["waiting_for"] == json!(["s2a"]));
        assert_eq!(progress(&stand)["state"], "deleting");

        stand.restart("s2a");
        ask_as(&stand, ("s2a", token), "GET", "/v1/tenants", &Value::Null).problem(401, "unauthorised");
        stand.until("the deletion", || progress(&stand)["state"] == "deleted");
        assert_eq!(users(&stand), json!([]));
        stand.until("the revocation to be confirmed", || stand.ask("e1", "DELETE", &revoke, &Value::Null).status == 200);
    }
}
