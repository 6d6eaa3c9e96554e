//! Documents, annotations and ended desk tokens must open in every later release.

use super::{PASSWORD, get, join, ok, sign_in, text};
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use serde_json::json;
use std::path::Path;
use std::process::Command;
use tidegate_channels::client::{DeskClient, WebClient};

pub fn tar(site: &Site, mode: &str, archive: &Path, names: &[&str]) {
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "--exclude=spare-*", mode]).arg(archive).arg("-C").arg(site.path("")).args(names);
    assert!(tar.status().expect("it runs").success());
}

async fn record(archive: &Path) {
    let site = Site::new();
    let node = site.start();
    let lin = join(&node, "lin", json!({ "role": "agent", "tenant": 1, "seat": "1" }));
    ok(&node, Site::ADMIN, "PUT", "~/replies/hi", json!({ "title": "Hello", "text": "您好" }));
    ok(&node, Site::ADMIN, "PUT", "~/faq/vat", json!({ "questions": ["Is VAT included?"], "answer": "Yes." }));
    let policy = std::fs::read_to_string(site.path("policy.toml")).expect("the policy") + "\n# Changed.\n";
    assert_eq!(node.admin_request("PUT", "/v1/tenants/1/policy", Site::ADMIN, "application/toml", &policy).status, 200);
    let session = text(&ok(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" }))["token"]);
    let mut page = soon("a page", WebClient::connect(&node.base(), &session, 0)).await;
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &lin)).await;
    soon("ready", desk.ready()).await;
    meet(&mut page, &mut desk).await;
    ok(&node, &session, "POST", "web/profile", json!({ "client_msg_id": "p", "name": "Wei", "attributes": { "plan": "gold" } }));
    ok(&node, &lin, "PUT", &format!("desk/conversations/{}/tags", page.conversation()), json!({ "tags": ["退款"] }));
    ok(&node, &lin, "POST", "auth/sign-out", json!({}));
    assert!(node.terminate().0.success());
    tar(&site, "-czf", archive, &["data"]);
}

fn read_back(archive: &Path) {
    let site = Site::new();
    tar(&site, "-xzf", archive, &[]);
    crate::support::run::tidegate([Path::new("replay"), &site.path("data")]).ends(0, &[]);
    let node = site.start();
    let lin = text(&sign_in(&node, "lin", PASSWORD).json()["token"]);
    assert_eq!(get(&node, &lin, "desk/replies")["replies"][0]["text"], "您好");
    assert_eq!(get(&node, Site::ADMIN, "~/faq")["entries"][0]["answer"], "Yes.");
    assert_eq!(get(&node, Site::ADMIN, "~/policy/versions")["versions"][0]["by"], "ops");
    let conversation = text(&get(&node, Site::ADMIN, "~/history/1")["conversation"]);
    let page = get(&node, Site::ADMIN, &format!("~/conversations/{conversation}/messages"));
    let of = |kind: &str| page["items"].as_array().expect("items").iter().find_map(|item| item.get(kind).cloned());
    let profile = json!({ "name": "Wei", "email": "", "attributes": { "plan": "gold" } });
    assert_eq!([of("profile"), of("tags")], [Some(profile), Some(json!(["退款"]))]);
}

#[tokio::test(flavor = "multi_thread")]
async fn this_versions_workplace_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_WORKPLACE").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive);
}

#[test]
fn the_recorded_workplace_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/workplace-1/node.tar.gz"));
}
