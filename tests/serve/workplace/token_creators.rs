//! What becomes of the tokens that a user has made when the user is removed.

use super::{ask, get, join, ok, text};
use crate::serve::configured::Site;
use serde_json::{Value, json};

#[test]
fn a_removed_users_desk_tokens_end_and_their_api_tokens_are_named() {
    let site = Site::new();
    let node = site.start();
    let sue = join(&node, "sue", json!({ "role": "supervisor", "tenant": 1 }));
    let ada = join(&node, "ada", json!({ "role": "admin", "tenant": 1 }));
    let draw = |token: &str, seat| text(&ok(&node, token, "POST", &format!("~/seats/{seat}/token"), json!({}))["token"]);
    let desks = [draw(&sue, 1), draw(&ada, 2), draw(Site::ADMIN, 3)];
    let opens = || desks.each_ref().map(|token| ask(&node, token, "GET", "desk/mentions", Value::Null).status);
    let made = ok(&node, &ada, "POST", "tokens", json!({ "name": "crm", "role": "viewer", "tenant": 1 }));
    ok(&node, Site::ADMIN, "POST", "tokens", json!({ "name": "other", "role": "viewer", "tenant": 1 }));
    assert_eq!(opens(), [200; 3]);

    node.terminate();
    let node = site.start();
    let opens = || desks.each_ref().map(|token| ask(&node, token, "GET", "desk/mentions", Value::Null).status);
    assert_eq!(ok(&node, Site::ADMIN, "DELETE", "users/sue", Value::Null)["api_tokens"], json!([]));
    assert_eq!(opens(), [401, 200, 200]);
    assert_eq!(ok(&node, Site::ADMIN, "DELETE", "users/ada", Value::Null)["api_tokens"], json!([made["id"]]));
    let tokens = get(&node, Site::ADMIN, "tokens")["tokens"].take();
    let creator = |name| {
        tokens.as_array().expect("tokens").iter().find(|token| token["name"] == name).map(|token| text(&token["created_by"]))
    };
    assert_eq!(["crm", "other"].map(creator), [Some("user:ada".to_owned()), Some("ops".to_owned())]);
}
