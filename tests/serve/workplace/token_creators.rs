//! What becomes of the tokens that a user has made when the user is removed.

use super::{ask, get, join, ok, text};
use crate::serve::configured::Site;
use crate::support::node::Node;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[test]
fn a_removed_users_desk_tokens_end_and_their_api_tokens_are_named() {
    let site = Site::new();
    let node = site.start();
    let sue = join(&node, "sue", json!({ "role": "supervisor", "tenant": 1 }));
    let ada = join(&node, "ada", json!({ "role": "admin", "tenant": 1 }));
    let draw = |token: &str, seat| text(&ok(&node, token, "POST", &format!("~/seats/{seat}/token"), json!({}))["token"]);
    let desks = [draw(&sue, 1), draw(&ada, 2), draw(Site::ADMIN, 3)];
    let opens = |node: &Node| desks.each_ref().map(|token| ask(node, token, "GET", "desk/mentions", Value::Null).status);
    let make = |token: &str, name| ok(&node, token, "POST", "tokens", json!({ "name": name, "role": "admin", "tenant": 1 }));
    let made = make(&ada, "crm");
    let indirect = make(&text(&made["token"]), "indirect");
    let rotated = make(Site::ADMIN, "rotated");
    let rotate =
        |token: &str| text(&ok(&node, token, "POST", &format!("tokens/{}/rotate", text(&rotated["id"])), json!({}))["token"]);
    rotate(&rotate(&ada));
    make(Site::ADMIN, "other");
    assert_eq!(opens(&node), [200; 3]);

    node.terminate();
    let node = site.start();
    assert_eq!(ok(&node, Site::ADMIN, "DELETE", "users/sue", Value::Null)["api_tokens"], json!([]));
    assert_eq!(opens(&node), [401, 200, 200]);
    let named = ok(&node, Site::ADMIN, "DELETE", "users/ada", Value::Null)["api_tokens"].take();
    assert_eq!(
        serde_json::from_value::<BTreeSet<String>>(named).ok(),
        Some([made, indirect, rotated].map(|it| text(&it["id"])).into())
    );
    let tokens = get(&node, Site::ADMIN, "tokens")["tokens"].take();
    let creator = |name| {
        tokens.as_array().expect("tokens").iter().find(|token| token["name"] == name).map(|token| text(&token["created_by"]))
    };
    assert_eq!(["crm", "rotated"].map(creator), [Some("user:ada".to_owned()), Some("ops".to_owned())]);
}
