//! One login in several tenants and roles, and what one tenant's administrator cannot do to the others.

use super::{PASSWORD, ask, get, invite, join, new_tenant, ok, sign_in, text};
use crate::serve::configured::Site;
use crate::serve::tenancy::sign_in::code;
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};

const ADMIN: &str = Site::ADMIN;
const OTHER_PASSWORD: &str = "plum lantern ferry";

/// Invites Ada to a tenant, and accepts with this password.
fn accept_in(node: &Node, tenant: u32, password: &str) -> Answer {
    let invited = ok(node, ADMIN, "POST", &format!("tenants/{tenant}/users/ada/invitation"), json!({}));
    ask(node, "", "POST", "auth/invitation", json!({ "invitation": invited["invitation"], "password": password }))
}

fn choices(answer: &Value) -> Vec<String> {
    let all = answer["memberships"].as_array().unwrap_or_else(|| panic!("{answer}"));
    all.iter().map(|one| format!("{} {}", one["tenant"], text(&one["role"]))).collect()
}

fn switch(node: &Node, bearer: &Value, signed_in: &Value, tenant: u32, role: &str) -> Answer {
    let body = json!({ "switch_token": signed_in["switch_token"], "tenant": tenant, "role": role });
    ask(node, &text(&bearer["token"]), "POST", "auth/switch", body)
}

fn is_open(node: &Node, session: &Value) -> bool {
    ask(node, &text(&session["token"]), "GET", "auth/me", Value::Null).status == 200
}

#[test]
fn a_login_switches_between_tenants_and_roles_and_loses_one_at_a_time() {
    let site = Site::new();
    let node = site.start();
    let owner = new_tenant(&node, 7);
    ask(&node, ADMIN, "PUT", "~/users/ada", json!({ "role": "viewer", "other_roles": ["agent"] })).problem(422, "bad-field");
    ask(&node, ADMIN, "PUT", "~/users/ada", json!({ "role": "viewer", "other_roles": ["boss"] })).problem(422, "bad-field");
    join(&node, "ada", json!({ "role": "supervisor", "other_roles": ["agent"], "tenant": 1, "seat": "1" }));
    ok(&node, &owner, "PUT", "users/ada", json!({ "role": "admin", "tenant": 7 }));
    assert_eq!(choices(&sign_in(&node, "ada", PASSWORD).json()), ["1 supervisor", "1 agent"], "not before she accepts");
    assert_eq!(accept_in(&node, 7, PASSWORD).json()["tenant"], 7);
    node.kill();

    let node = site.start();
    let first = sign_in(&node, "ada", PASSWORD).json();
    assert_eq!(choices(&first), ["1 supervisor", "1 agent", "7 admin"]);
    assert_eq!((&first["role"], &first["memberships"][2]["tenant_name"]), (&json!("supervisor"), &json!("Shop 7")));
    let agent = switch(&node, &first, &first, 1, "agent").json();
    let admin = switch(&node, &agent, &first, 7, "admin").json();
    assert_eq!(get(&node, &text(&agent["token"]), "auth/me")["name"], "Lin");
    assert_eq!(get(&node, &text(&admin["token"]), "auth/me")["tenants"], json!([7]));
    switch(&node, &first, &first, 1, "admin").problem(401, "sign-in-refused");
    switch(&node, &json!({ "token": owner }), &first, 1, "agent").problem(401, "unauthorised");
    switch(&node, &admin, &json!({ "switch_token": admin["token"] }), 1, "agent").problem(401, "unauthorised");
    ask(&node, ADMIN, "DELETE", "users/ada", Value::Null).problem(422, "contradictory");

    ok(&node, ADMIN, "DELETE", "~/users/ada", Value::Null);
    assert_eq!([&first, &agent, &admin].map(|session| is_open(&node, session)), [false, false, true]);
    switch(&node, &admin, &first, 1, "supervisor").problem(401, "sign-in-refused");
    let left = ok(&node, &text(&admin["token"]), "POST", "auth/memberships", json!({ "switch_token": first["switch_token"] }));
    assert_eq!(choices(&left), ["7 admin"]);

    // A new password holds in every tenant that had the old one.
    ok(&node, ADMIN, "PUT", "~/users/ada", json!({ "role": "viewer" }));
    let viewer = accept_in(&node, 1, PASSWORD).json();
    let change = json!({ "login": "ada", "password": PASSWORD, "new_password": OTHER_PASSWORD, "tenant": 7 });
    let changed = ok(&node, "", "POST", "auth/password", change);
    assert_eq!((choices(&changed).len(), &changed["role"]), (2, &json!("admin")));
    assert_eq!([&viewer, &admin].map(|session| is_open(&node, session)), [false, false]);
    switch(&node, &changed, &viewer, 1, "viewer").problem(401, "unauthorised");
}

#[test]
fn a_tenants_administrator_neither_sees_nor_touches_a_logins_other_tenants() {
    let site = Site::new();
    let node = site.start();
    let owner = new_tenant(&node, 7);
    let ada = json!({ "token": join(&node, "ada", json!({ "role": "admin", "tenant": 1 })) });
    let answers = |login: &str| {
        let path = format!("users/{login}");
        let missing = ask(&node, &owner, "DELETE", &path, Value::Null).problem(404, "unknown-item");
        let mut row = ok(&node, &owner, "PUT", &path, json!({ "role": "viewer", "tenant": 7 }));
        (row["login"], row["etag"]) = (Value::Null, Value::Null);
        (missing, row)
    };
    assert_eq!(answers("ada"), answers("unknown"));
    ask(&node, &owner, "GET", "~/users", Value::Null).problem(404, "unknown-tenant");

    // The administrator has the link, and can accept it in her place.
    let own = json!({ "invitation": invite(&node, &owner, "ada"), "password": OTHER_PASSWORD });
    let own = ok(&node, "", "POST", "auth/invitation", own);
    assert_eq!((choices(&own), &own["switch_token"]), (vec!["7 viewer".to_owned()], &Value::Null));
    let elsewhere = json!({ "login": "ada", "password": OTHER_PASSWORD, "tenant": 1 });
    ask(&node, "", "POST", "auth/password", elsewhere).problem(401, "sign-in-refused");
    // Setting passwords is no faster a way to try them.
    assert!((0..20).any(|guess| accept_in(&node, 7, &format!("{OTHER_PASSWORD} {guess}")).status == 429));
    ok(&node, &owner, "DELETE", "users/ada", Value::Null);
    ok(&node, &owner, "PUT", "tenants/7/agents/1", json!({ "name": "Ada", "login": "ada" }));
    assert!(is_open(&node, &ada));
    assert_eq!(choices(&sign_in(&node, "ada", PASSWORD).json()), ["1 admin"]);

    // A login that a tenant has taken first gains nothing when the node's administrator gives it another tenant.
    join(&node, "boss", json!({ "role": "viewer", "tenant": 7 }));
    assert_eq!(ok(&node, ADMIN, "PUT", "users/boss", json!({ "role": "admin", "tenant": 1 }))["has_password"], false);
    sign_in(&node, "boss", PASSWORD).problem(401, "sign-in-refused");
}

#[test]
fn joining_another_tenant_is_no_way_around_an_authenticator_app() {
    let site = Site::new();
    site.edit("tidegate.toml", "# sign_in.totp", "sign_in.totp = 'optional'\n#");
    let node = site.start();
    new_tenant(&node, 7);
    join(&node, "ada", json!({ "role": "admin", "tenant": 1 }));
    let with = |more: Value| {
        let mut body = json!({ "login": "ada", "password": PASSWORD });
        more.as_object().into_iter().flatten().for_each(|(key, value)| body[key] = value.clone());
        ask(&node, "", "POST", "auth/password", body)
    };
    let secret = with(json!({ "set_up_totp": true })).problem(403, "code-required")["totp"]["secret"].clone();
    assert_eq!(with(json!({ "set_up_totp": true, "code": code(&secret, 0) })).status, 200);
    ok(&node, ADMIN, "PUT", "tenants/7/users/ada", json!({ "role": "viewer" }));
    for refused in [accept_in(&node, 7, PASSWORD), with(json!({ "tenant": 7, "set_up_totp": true }))] {
        assert_eq!(refused.problem(403, "code-required").get("totp"), None);
    }
    assert_eq!(choices(&with(json!({ "code": code(&secret, 1) })).json()), ["1 admin", "7 viewer"]);
}
