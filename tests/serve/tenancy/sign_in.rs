//! Common passwords and one-time codes.

use super::{ADMIN, site_with};
use crate::serve::configured::Site;
use crate::serve::workplace::{PASSWORD, accept, ask, get, invite, join, ok, sign_in, text};
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};

/// The code of an app with this secret, so many time steps from now. Python computes it, as an independent client would.
pub fn code(secret: &Value, steps: i64) -> String {
    let program = "import base64, hmac, sys, time\n\
                   step = (int(time.time()) // 30 + int(sys.argv[2])).to_bytes(8, 'big')\n\
                   mac = hmac.digest(base64.b32decode(sys.argv[1]), step, 'sha1')\n\
                   print('%06d' % (int.from_bytes(mac[mac[-1] & 15:][:4], 'big') % 2**31 % 10**6), end='')";
    let ran = std::process::Command::new("python3").args(["-c", program, &text(secret), &steps.to_string()]).output();
    String::from_utf8(ran.expect("Python runs").stdout).expect("digits")
}

pub fn with_code(node: &Node, code: &str) -> Answer {
    ask(node, "", "POST", "auth/password", json!({ "login": "ada", "password": PASSWORD, "code": code }))
}

#[test]
fn common_passwords_are_refused_only_where_that_is_set() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "users/wanglihong", json!({ "role": "viewer" }));
    let invitation = invite(&node, ADMIN, "wanglihong");
    let choose =
        |node: &Node, password| ask(node, "", "POST", "auth/invitation", json!({ "invitation": invitation, "password": password }));
    for weak in ["1234567890", "qwertyuiop", "Password123", "aaaaaaaaaaaa", "wanglihong1", "tidegate2026", "woaini1314520"] {
        assert_eq!(choose(&node, weak).problem(422, "weak-password")["field"], "/password", "{weak}");
    }
    join(&node, "ada", json!({ "role": "viewer" }));
    for _ in 0..8 {
        let change = json!({ "login": "ada", "password": PASSWORD, "new_password": "1234567890" });
        ask(&node, "", "POST", "auth/password", change).problem(422, "weak-password");
    }
    node.kill();
    site.edit("tidegate.toml", "sign_in.reject_common_passwords = true", "");
    assert_eq!(choose(&site.start(), "1234567890").status, 200);
}

#[test]
fn a_required_code_is_set_up_works_once_cannot_be_guessed_and_ends_with_a_reset() {
    let site = site_with("totp = 'required'");
    let node = site.start();
    ok(&node, ADMIN, "PUT", "users/ada", json!({ "role": "admin" }));
    let earlier = accept(&node, &invite(&node, ADMIN, "ada")).problem(403, "code-required")["totp"]["secret"].clone();
    let secret = sign_in(&node, "ada", PASSWORD).problem(403, "code-required")["totp"]["secret"].clone();
    for wrong in [code(&earlier, 0), code(&secret, -5)] {
        assert_eq!(with_code(&node, &wrong).problem(403, "code-required").get("totp"), None, "a secret is shown once");
    }
    let first = code(&secret, 0);
    let session = text(&with_code(&node, &first).json()["token"]);
    assert_eq!(get(&node, &session, "users")["users"][0]["has_totp"], true);
    ok(&node, ADMIN, "PUT", "users/ada", json!({ "role": "viewer" }));
    node.kill();

    let node = site.start();
    assert_eq!(with_code(&node, &first).problem(403, "code-required").get("totp"), None);
    let change = json!({ "login": "ada", "password": PASSWORD, "new_password": "plum lantern ferry" });
    ask(&node, "", "POST", "auth/password", change).problem(403, "code-required");
    assert_eq!(with_code(&node, &code(&secret, 1)).status, 200);
    // The right password alone must not give further guesses.
    let guess = |_| [sign_in(&node, "ada", PASSWORD), with_code(&node, "000000")].map(|answer| answer.status);
    assert!((0..8).map(guess).any(|statuses| statuses.contains(&429)));
    let anew = accept(&node, &invite(&node, ADMIN, "ada")).problem(403, "code-required");
    assert!(anew["totp"]["secret"].is_string() && anew["totp"]["secret"] != secret);
}

#[test]
fn an_optional_code_is_needed_once_it_has_been_confirmed() {
    let site = site_with("totp = 'optional'");
    let node = site.start();
    join(&node, "ada", json!({ "role": "viewer" }));
    let set_up = |code: Option<String>| {
        let mut body = json!({ "login": "ada", "password": PASSWORD, "set_up_totp": true });
        code.into_iter().for_each(|code| body["code"] = code.into());
        ask(&node, "", "POST", "auth/password", body)
    };
    let secret = set_up(None).problem(403, "code-required")["totp"]["secret"].clone();
    assert_eq!(sign_in(&node, "ada", PASSWORD).status, 200, "an abandoned set-up locks nobody out");
    assert_eq!(set_up(Some(code(&secret, 0))).status, 200);
    sign_in(&node, "ada", PASSWORD).problem(403, "code-required");
}

#[test]
fn a_leavers_password_does_not_open_the_next_user_of_the_login() {
    let site = Site::new();
    let node = site.start();
    for seat in [40, 41] {
        ok(&node, ADMIN, "PUT", &format!("~/agents/{seat}"), json!({ "name": "Wei" }));
    }
    let at = |seat: &str| json!({ "role": "agent", "tenant": 1, "seat": seat });
    join(&node, "wei", at("41"));
    assert_eq!(ok(&node, ADMIN, "PUT", "users/wei", at("40"))["has_password"], true, "the same person changes seats");
    ok(&node, ADMIN, "DELETE", "~/agents/40", Value::Null);
    assert_eq!(ok(&node, ADMIN, "PUT", "users/wei", at("41"))["has_password"], false);
    assert_ne!(sign_in(&node, "wei", PASSWORD).status, 200);
}
