//! The routes behind the sign-in page, the desk and the console.

mod account_mail;
mod console;
mod desk;
pub mod golden;
mod init;
mod memberships;
mod passwords;
mod tenant_audit;
mod token_creators;

use super::configured::Site;
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};

pub const PASSWORD: &str = "correct horse 电池";

pub fn ask(node: &Node, token: &str, method: &str, path: &str, body: Value) -> Answer {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    node.admin_request(method, &format!("/v1/{}", path.replace('~', "tenants/1")), token, "application/json", &body)
}

/// As [`ask`], which must succeed.
#[track_caller]
pub fn ok(node: &Node, token: &str, method: &str, path: &str, body: Value) -> Value {
    let answer = ask(node, token, method, path, body);
    assert!(answer.status < 300, "{method} {path}: {} {}", answer.status, answer.text);
    answer.json()
}

#[track_caller]
pub fn get(node: &Node, token: &str, path: &str) -> Value {
    ok(node, token, "GET", path, Value::Null)
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string")).to_owned()
}

pub fn sign_in(node: &Node, login: &str, password: &str) -> Answer {
    ask(node, "", "POST", "auth/password", json!({ "login": login, "password": password }))
}

pub fn accept(node: &Node, code: &str) -> Answer {
    ask(node, "", "POST", "auth/invitation", json!({ "invitation": code, "password": PASSWORD }))
}

pub fn invite(node: &Node, admin: &str, login: &str) -> String {
    text(&ok(node, admin, "POST", &format!("users/{login}/invitation"), json!({}))["invitation"])
}

/// Creates a user, and returns their session's token.
pub fn join(node: &Node, login: &str, user: Value) -> String {
    ok(node, Site::ADMIN, "PUT", &format!("users/{login}"), user);
    text(&accept(node, &invite(node, Site::ADMIN, login)).json()["token"])
}

/// Creates a small tenant with a name, and returns a token of its administrator.
fn new_tenant(node: &Node, id: u32) -> String {
    ok(node, Site::ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small", "name": format!("Shop {id}") }));
    text(&ok(node, Site::ADMIN, "POST", "tokens", json!({ "name": format!("owner-{id}"), "role": "admin", "tenant": id }))["token"])
}
