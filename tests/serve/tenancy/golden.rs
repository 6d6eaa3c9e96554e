//! Data of deciding code 9 and history schema 2: a removed account, a former agent and a user with an authenticator app.

use super::sign_in::{code, with_code};
use super::{ADMIN, site_with, task};
use crate::serve::resources::{column, serve};
use crate::serve::workplace::golden::tar;
use crate::serve::workplace::{PASSWORD, accept, ask, get, invite, ok, sign_in};
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::path::Path;

fn read_back(node: &Node, secret: &Value) {
    ask(node, ADMIN, "GET", "~/accounts/5", Value::Null).problem(404, "unknown-account");
    let history = until("the history", || Some(get(node, ADMIN, "~/history")).filter(|page| page["current"] == true));
    assert_eq!(column(&history["contacts"], "agent_name"), json!(["Ann"]));
    assert_eq!(get(node, ADMIN, "~/agents/9")["name"], "Bob");
    assert_eq!(sign_in(node, "ada", PASSWORD).problem(403, "code-required").get("totp"), None);
    assert_eq!(with_code(node, &code(secret, 1)).status, 200);
}

#[test]
fn this_versions_data_survives_a_restart() {
    let site = site_with("totp = 'required'");
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/accounts/5", json!({ "name": "old", "delivery": "view", "queue": "" }));
    ok(&node, ADMIN, "DELETE", "~/accounts/5", Value::Null);
    ok(&node, ADMIN, "PUT", "~/agents/9", json!({ "name": "Ann", "skills": { "sales": 9 } }));
    task(&node, json!({ "queue": "sales" }));
    serve(&node, ADMIN, "~/seats/9");
    ok(&node, ADMIN, "DELETE", "~/agents/9", Value::Null);
    ok(&node, ADMIN, "PUT", "~/agents/9", json!({ "name": "Bob" }));
    ok(&node, ADMIN, "PUT", "users/ada", json!({ "role": "viewer" }));
    let secret = accept(&node, &invite(&node, ADMIN, "ada")).json()["totp"]["secret"].clone();
    assert_eq!(with_code(&node, &code(&secret, 0)).status, 200);
    assert!(node.terminate().0.success());
    if let Some(archive) = std::env::var_os("TIDEGATE_GOLDEN_PEOPLE") {
        std::fs::write(site.path("totp.txt"), secret.as_str().expect("a secret")).expect("written");
        tar(&site, "-czf", archive.as_ref(), &["data", "totp.txt"]);
    }
    read_back(&site.start(), &secret);
}

#[test]
fn the_golden_data_is_read_back() {
    let site = site_with("totp = 'required'");
    site.ignore_downtime();
    tar(&site, "-xzf", &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/people-1/node.tar.gz"), &[]);
    crate::support::run::tidegate([Path::new("replay"), &site.path("data")]).ends(0, &[]);
    read_back(&site.start(), &std::fs::read_to_string(site.path("totp.txt")).expect("the app's secret").into());
}
