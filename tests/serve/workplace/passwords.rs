//! Invitations, passwords and sessions, and what each role is refused.

use super::{PASSWORD, accept, ask, get, invite, join, ok, sign_in, text};
use crate::serve::access::{is_closed, is_refused};
use crate::serve::configured::Site;
use crate::serve::erased::read_each_file;
use crate::serve::talk::soon;
use serde_json::{Value, json};
use tidegate_channels::client::DeskClient;
use tidegate_router::auth::{Permission, Role};
use tidegate_router::http::audited_routes;

#[test]
fn the_first_administrator_is_invited_once_and_outlasts_a_restart() {
    let site = Site::new();
    let node = site.start();
    let link = text(&node.line["first_admin_link"]);
    let code = link.split(['=', '&']).nth(1).expect("a code");
    let first = |login: &str, password: &str| {
        ask(&node, "", "POST", "auth/invitation", json!({ "invitation": code, "login": login, "password": password }))
    };
    assert_eq!(first("ada", "too short").problem(422, "bad-field")["field"], "/password");
    assert_eq!(first("<ada>", PASSWORD).problem(422, "bad-field")["field"], "/login");
    let token = text(&first("Ada@Shop.example", PASSWORD).json()["token"]);
    first("eve", PASSWORD).problem(401, "sign-in-refused");
    let me = get(&node, &token, "auth/me");
    assert_eq!([&me["login"], &me["role"], &me["tenants"]], [&json!("ada@shop.example"), &json!("admin"), &json!([1])]);
    ask(&node, &token, "DELETE", "users/ADA@shop.example", Value::Null).problem(403, "forbidden");
    assert_eq!(ok(&node, &token, "POST", "auth/sign-out", json!({}))["ended"], true);
    ask(&node, &token, "GET", "auth/me", Value::Null).problem(401, "unauthorised");
    assert_eq!(ok(&node, Site::ADMIN, "POST", "auth/sign-out", json!({}))["ended"], false);
    node.kill();

    let node = site.start();
    assert_eq!(node.line["first_admin_link"], Value::Null);
    let before = text(&sign_in(&node, " ADA@shop.example", PASSWORD).json()["token"]);
    let change = json!({ "login": "ada@shop.example", "password": PASSWORD, "new_password": "another password" });
    let after = text(&ok(&node, "", "POST", "auth/password", change)["token"]);
    ask(&node, &before, "GET", "auth/me", Value::Null).problem(401, "unauthorised");
    sign_in(&node, "ada@shop.example", PASSWORD).problem(401, "sign-in-refused");
    sign_in(&node, "my-password-by-mistake", PASSWORD).problem(401, "sign-in-refused");
    let audit = get(&node, &after, "audit?limit=500").to_string();
    assert!(["user.accept_invitation", "user.change_password", "person.sign_out"].iter().all(|action| audit.contains(action)));
    assert!(![PASSWORD, code, "by-mistake"].iter().any(|secret| audit.contains(secret)), "{audit}");
    let mut stored = String::new();
    read_each_file(&site.path("data/documents"), |_, bytes| stored.push_str(&String::from_utf8_lossy(bytes)));
    assert!(stored.contains("$argon2id$") && !stored.contains("another password"));
}

#[test]
fn guessing_is_limited_for_each_login() {
    let site = Site::new();
    let node = site.start();
    for login in ["sam", "kim"] {
        join(&node, login, json!({ "role": "viewer" }));
    }
    for login in ["sam", "nobody"] {
        let guesses = (0..8).map(|_| sign_in(&node, login, "a wrong guess"));
        let (place, limited) = guesses.enumerate().find(|(_, answer)| answer.status != 401).expect("a limit");
        let wait = limited.problem(429, "rate-limited")["retry_after_ms"].as_u64();
        assert!(place >= 5 && wait.is_some_and(|wait| wait <= 30_000), "{login}: {place}, {wait:?}");
    }
    assert!((0..8).all(|_| sign_in(&node, "kim", PASSWORD).status == 200));
}

#[tokio::test]
async fn an_agents_sessions_end_with_a_sign_out_a_reset_and_their_seat() {
    let site = Site::new();
    let node = site.start();
    let mut by_link = node.desk("Lin").await;
    ask(&node, Site::ADMIN, "PUT", "users/lin", json!({ "role": "agent" })).problem(422, "bad-field");
    ask(&node, Site::ADMIN, "PUT", "users/lin", json!({ "role": "agent", "tenant": 1, "seat": "77" })).problem(404, "unknown-seat");
    let first = join(&node, "lin", json!({ "role": "agent", "tenant": 1, "seat": "1" }));
    soon("the first invitation has not closed the desk", by_link.ready()).await;
    assert_eq!(get(&node, &first, "auth/me")["name"], "Lin");
    ask(&node, &first, "GET", "~/live", Value::Null).problem(401, "unauthorised");
    ok(&node, &first, "POST", "auth/sign-out", json!({}));
    is_refused(&node, &first).await;
    ask(&node, &first, "GET", "desk/replies", Value::Null).problem(401, "unauthorised");

    let second = text(&sign_in(&node, "lin", PASSWORD).json()["token"]);
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &second)).await;
    let (replaced, code) = (invite(&node, Site::ADMIN, "lin"), invite(&node, Site::ADMIN, "lin"));
    is_closed(&mut desk).await;
    sign_in(&node, "lin", PASSWORD).problem(401, "sign-in-refused");
    accept(&node, &replaced).problem(401, "sign-in-refused");
    assert_eq!(accept(&node, &code).status, 200);
    accept(&node, &code).problem(401, "sign-in-refused");

    ok(&node, Site::ADMIN, "DELETE", "~/agents/1", Value::Null);
    assert_eq!(get(&node, Site::ADMIN, "~/agents")["unused_seat"], "4");
    ok(&node, Site::ADMIN, "PUT", "~/agents/1", json!({ "name": "Successor" }));
    sign_in(&node, "lin", PASSWORD).problem(401, "sign-in-refused");
}

#[test]
fn each_role_is_refused_what_it_may_not_do() {
    let site = Site::new();
    let node = site.start();
    let reads = [
        ("GET", "users", Permission::ManageTokens),
        ("GET", "~/live", Permission::ReadFloor),
        ("GET", "~/channels", Permission::ReadFloor),
        ("GET", "~/replies", Permission::ReadFloor),
        ("GET", "~/faq", Permission::ReadPolicy),
        ("GET", "~/policy/versions", Permission::ReadPolicy),
        ("POST", "~/policy/edit", Permission::ReadPolicy),
    ];
    let filled = |path: &str| {
        path.split('/')
            .skip(2)
            .map(|part| {
                if part == "{tenant}" {
                    "1"
                } else if part.starts_with('{') {
                    "9"
                } else {
                    part
                }
            })
            .collect::<Vec<_>>()
            .join("/")
    };
    let audited = audited_routes().into_iter().filter(|act| act.action != "node.drain");
    let routes: Vec<_> = audited
        .map(|act| (act.method, filled(act.path), act.need))
        .chain(reads.map(|(method, path, need)| (method, path.to_owned(), need)))
        .collect();
    for role in Role::ALL.into_iter().filter(|role| *role != Role::Agent) {
        let token = join(&node, role.word(), json!({ "role": role.word() }));
        for (method, path, need) in &routes {
            let status = ask(&node, &token, method, path, if *method == "GET" { Value::Null } else { json!([]) }).status;
            assert_eq!(status == 403, !role.may(*need), "{role}: {method} {path}: {status}");
            assert_ne!(status, 401, "{role}: {method} {path}");
        }
    }
    ask(&node, Site::ADMIN, "GET", "desk/directory", Value::Null).problem(401, "unauthorised");

    // An administrator of one tenant reaches no user beyond it, and a change of role ends their session.
    let local = join(&node, "local", json!({ "role": "admin", "tenant": 1 }));
    assert_eq!(get(&node, &local, "users")["users"].as_array().map(Vec::len), Some(1));
    ask(&node, &local, "POST", "users/admin/invitation", json!({})).problem(404, "unknown-item");
    assert_eq!(ok(&node, &local, "PUT", "users/admin", json!({ "role": "viewer", "tenant": 1 }))["has_password"], false);
    assert_eq!(
        sign_in(&node, "admin", PASSWORD).json()["memberships"],
        json!([{ "tenant": null, "tenant_name": null, "role": "admin" }])
    );
    ask(&node, &local, "PUT", "users/new", json!({ "role": "admin" })).problem(403, "forbidden");
    ok(&node, Site::ADMIN, "PUT", "users/local", json!({ "role": "viewer", "tenant": 1 }));
    ask(&node, &local, "GET", "users", Value::Null).problem(401, "unauthorised");
    ok(&node, Site::ADMIN, "DELETE", "users/local", Value::Null);
    sign_in(&node, "local", PASSWORD).problem(401, "sign-in-refused");
}
