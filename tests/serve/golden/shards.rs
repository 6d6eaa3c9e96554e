//! Two shards and their directory of tenants, names, tokens and users open in every later release: `tests/golden/shards-N`.

use super::deployment::{ADMIN_TOKEN, Deployment};
use super::fixed_date::{compare_responses, configure_pair, note_responses, pack, read_json, recorder, stored, unpack, write};
use crate::serve::talk::{soon, take};
use crate::serve::workplace::{PASSWORD, accept, ask, invite, sign_in, text};
use serde_json::{Value, json};
use std::path::Path;
use tidegate_channels::client::{Begin, DeskClient};

const SECOND_SHARD: &str = "shard = 2

[[cluster.shard]]
id = 2

[[tenant]]
id = 2
shard = 2
policy = 'policy.toml'
inbox = [{ name = 'outlet', account = 1 }]
agent = [{ seat = 1, name = 'Wang', skills = { sales = 8 } }]
";

/// Only the directory knows where this tenant and its inbox `shopN` are.
async fn add_tenant(site: &Deployment, tenant: u32, shard: u32) {
    let path = format!("/v1/tenants/{tenant}");
    site.write("PUT", &path, json!({ "name": format!("Shop {tenant}"), "size": "small", "shard": shard })).await;
    site.write("PUT", &format!("{path}/resources/inbox/shop{tenant}"), json!({ "settings": {} })).await;
}

async fn until_connected(site: &Deployment) {
    site.until(0, "/v1/tenants/2/agents/1", |_| true).await;
    site.until(1, "/v1/tenants/1/agents/1", |_| true).await;
}

async fn record(archive: &Path) {
    let mut site = recorder(2).await;
    configure_pair(&site, SECOND_SHARD);
    site.start().await;
    until_connected(&site).await;
    add_tenant(&site, 3, 2).await;
    site.write("PUT", "/v1/users/sam", json!({ "role": "supervisor" })).await;
    assert_eq!(accept(&site.nodes[0], &invite(&site.nodes[0], ADMIN_TOKEN, "sam")).status, 200);
    let valid = site.write("POST", "/v1/tokens", json!({ "name": "valid", "role": "viewer" })).await;
    let revoked = site.write("POST", "/v1/tokens", json!({ "name": "revoked", "role": "viewer" })).await;
    site.write("DELETE", &format!("/v1/tokens/{}", text(&revoked["id"])), Value::Null).await;
    write(&site, "secrets.json", &json!({ "valid": valid["token"], "revoked": revoked["token"] }).to_string());

    // The stop writes snapshots, and what follows is the log's tail.
    site.stop();
    site.start().await;
    until_connected(&site).await;
    add_tenant(&site, 4, 1).await;
    let mut page = site.customer(0, "outlet", "waiting").await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("Do you sell lids? 卖壶盖吗？")).await;
    let transcript = format!("tenants/2/conversations/{}/messages", page.conversation());
    site.until(0, "/v1/tenants", |page| page["tenants"][3].is_object()).await;
    note_responses(&site, &["tenants", "tenants/3/move", "tenants/4/move", &transcript]).await;
    pack(site, archive);
}

async fn read(archive: &Path) {
    let site = unpack(archive, 2).await;
    compare_responses(&site).await;
    let secrets = read_json(&site, "secrets.json");
    for node in &site.nodes {
        let status = |name: &str| ask(node, &text(&secrets[name]), "GET", "auth/me", Value::Null).status;
        assert_eq!(["valid", "revoked"].map(status), [200, 401]);
    }
    assert_eq!(sign_in(&site.nodes[1], "sam", PASSWORD).status, 200);
    for (at, inbox) in [(0, "shop3"), (1, "shop4")] {
        let mut page = site.customer(at, inbox, "new").await;
        soon("a contact in the other shard", page.begin(&Begin::default())).await;
    }
    let taken = ask(&site.nodes[0], ADMIN_TOKEN, "PUT", "~/resources/inbox/shop3", json!({ "settings": {} }));
    assert!(taken.status / 100 == 4 && taken.text.contains("another tenant"), "{} {}", taken.status, taken.text);
    add_tenant(&site, 5, 2).await;

    let token = text(&site.write("POST", "/v1/tenants/2/seats/1/token", json!({})).await["token"]);
    let mut desk = soon("sign in", DeskClient::sign_in(&site.nodes[1].base(), &token)).await;
    soon("ready", desk.ready()).await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "We do.")).await;
    let mut page = site.customer(0, "outlet", "waiting").await;
    assert_eq!(soon("the reply", page.wait_for("agent")).await.text, "We do.");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_shards_are_read_back() {
    read(&stored("shards-1/cluster.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_shards_with_a_record_store_are_read_back() {
    read(&stored("shards-2/cluster.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_shards_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_SHARDS").map_or_else(|| dir.path().join("cluster.tar.gz"), Into::into);
    record(&archive).await;
    read(&archive).await;
}
