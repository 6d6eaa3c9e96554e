//! Golden data that is recorded and read on a fixed date, because parts of it expire: sessions and a gateway's directory.
//!
//! `tests/golden/sessions-1` and `gateway-1` hold a whole [`Deployment`], with its configuration.

use super::deployment::{ADMIN_TOKEN, Deployment, output};
use super::read_back::matches;
use super::renamed::in_todays_form;
use crate::serve::talk::{meet, page_items, soon, take};
use crate::serve::workplace::{PASSWORD, accept, ask, get, invite, ok, sign_in, text};
use serde_json::{Map, Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tidegate_channels::client::{Begin, DeskClient};

pub(super) const MARCH_2021: i64 = 1_614_556_800;
const HOUR_S: i64 = 3_600;
const NEW_PASSWORD: &str = "another password 密码";
const GATEWAY: usize = 1;
pub(crate) const CONFIGURATION: &str = r#"data_dir = "data"
segment_mib = 1
admin = [{ name = "operations", scope = "admin", token_file = "admin.token" }]

[[tenant]]
id = 1
policy = "policy.toml"
inbox = [{ name = "shop", account = 1 }]
agent = [{ seat = 1, name = "Lin", skills = { sales = 8 } }, { seat = 2, name = "Chen", skills = { support = 9 } }]
"#;

pub(crate) fn write(site: &Deployment, name: &str, text: &str) {
    fs::write(site.dir().join(name), text).expect("written");
}

/// An empty deployment of the binary to record from.
pub(crate) async fn recorder(size: usize) -> Deployment {
    let program = std::env::var_os("TIDEGATE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_tidegate").into());
    let mut site = Deployment::new(program.into(), size).await;
    site.set_clock(MARCH_2021);
    write(&site, "policy.toml", include_str!("fixture/policy.toml"));
    write(&site, "admin.token", ADMIN_TOKEN);
    site
}

pub(crate) fn pack(mut site: Deployment, archive: &Path) {
    site.kill();
    let options = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=spare-*", "-czf"];
    output(Command::new("tar").args(options).arg(archive).arg("-C").arg(site.dir()).arg("."));
}

/// A recording with the binary under test, an hour after it was made. No node runs yet.
pub(crate) async fn extract(archive: &Path, size: usize) -> Deployment {
    let mut site = Deployment::new(env!("CARGO_BIN_EXE_tidegate").into(), size).await;
    output(Command::new("tar").args(["--no-same-owner", "-xzf"]).arg(archive).arg("-C").arg(site.dir()));
    site.set_clock(MARCH_2021 + HOUR_S);
    site
}

/// As [`extract`], and starts the nodes.
pub(super) async fn unpack(archive: &Path, size: usize) -> Deployment {
    let mut site = extract(archive, size).await;
    site.start().await;
    site
}

/// A JSON file beside the configuration.
pub(super) fn read_json(site: &Deployment, name: &str) -> Value {
    serde_json::from_slice(&fs::read(site.dir().join(name)).expect("the file")).expect("JSON")
}

/// Saves the first node's responses in `responses.json`. Paths are below `/v1`, and `~` is tenant 1.
pub(crate) async fn note_responses(site: &Deployment, paths: &[&str]) {
    let mut responses = Map::new();
    for path in paths {
        let path = format!("/v1/{}", path.replace('~', "tenants/1"));
        let response = site.until(0, &path, |response| response["current"] != false).await;
        responses.insert(path, response);
    }
    write(site, "responses.json", &json!(responses).to_string());
}

/// Every node gives the responses of [`note_responses`].
pub(crate) async fn compare_responses(site: &Deployment) {
    for (path, recorded) in read_json(site, "responses.json").as_object().expect("the responses") {
        let expected = in_todays_form(path, recorded);
        for at in 0..site.nodes.len() {
            site.read(at, path, |actual| matches(&expected, actual)).await;
        }
    }
}

/// Configures a cluster of two. `second` has the second node's own keys, and any tables that follow them.
pub(super) fn configure_pair(site: &Deployment, second: &str) {
    write(site, "cluster.secret", "golden-data-cluster-secret-for-tests-only");
    let member = |(name, role): (&String, &str)| {
        let key = &site.run_json(&format!("cluster keys {name} --days 36500 --json"))[0]["key"];
        format!("\n[[cluster.node]]\nname = \"{name}\"\naddress = \"127.0.0.1:0\"\nkeys = [{key}]\n{role}")
    };
    let members: String = site.names.iter().zip(["", second]).map(member).collect();
    for name in &site.names {
        let own = format!("certificate = \"{name}.crt\"\nprivate_key = \"{name}.key\"\nsecret_file = \"cluster.secret\"");
        write(site, &format!("{name}.toml"), &format!("{CONFIGURATION}\n[cluster]\nname = \"golden\"\n{own}\n{members}"));
    }
}

pub(crate) fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(name)
}

/// The secrets that users hold go to `secrets.json` in the archive.
async fn record_sessions(archive: &Path) {
    let mut site = recorder(1).await;
    write(&site, "node1.toml", CONFIGURATION);
    site.start().await;
    let node = &site.nodes[0];
    let invited = |login: &str, user: Value| {
        ok(node, ADMIN_TOKEN, "PUT", &format!("users/{login}"), user);
        invite(node, ADMIN_TOKEN, login)
    };
    let join = |login: &str, user: Value| text(&accept(node, &invited(login, user)).json()["token"]);
    let used_invitation = invited("ada", json!({ "role": "admin" }));
    let before_change = text(&accept(node, &used_invitation).json()["token"]);
    let change = json!({ "login": "ada", "password": PASSWORD, "new_password": NEW_PASSWORD });
    let admin = text(&ok(node, "", "POST", "auth/password", change)["token"]);
    let agent = join("lin", json!({ "role": "agent", "tenant": 1, "seat": "1" }));
    let signed_out =
        [join("chen", json!({ "role": "agent", "tenant": 1, "seat": "2" })), join("sam", json!({ "role": "viewer", "tenant": 1 }))];
    for token in &signed_out {
        ok(node, token, "POST", "auth/sign-out", json!({}));
    }
    let secrets = json!({
        "admin": admin,
        "agent": agent,
        "ended": [before_change, signed_out[0], signed_out[1]],
        "used_invitation": used_invitation,
        "open_invitation": invited("kim", json!({ "role": "planner" })),
        "customer": ok(node, "", "POST", "web/sessions", json!({ "inbox": "shop" })),
    });
    write(&site, "secrets.json", &secrets.to_string());
    pack(site, archive);
}

async fn read_sessions(archive: &Path) {
    let mut site = unpack(archive, 1).await;
    let secrets = read_json(&site, "secrets.json");
    let secret = |name: &str| text(&secrets[name]);
    let node = &site.nodes[0];
    let user = |token: &str| ["login", "role"].map(|field| text(&get(node, token, "auth/me")[field]));
    assert_eq!(user(&secret("admin")), ["ada", "admin"]);
    assert_eq!(get(node, &secret("agent"), "auth/me")["name"], "Lin");
    drop(soon("the agent's desk", DeskClient::sign_in(&node.base(), &secret("agent"))).await);
    for ended in 0..3 {
        ask(node, &text(&secrets["ended"][ended]), "GET", "auth/me", Value::Null).problem(401, "unauthorised");
    }
    accept(node, &secret("used_invitation")).problem(401, "sign-in-refused");
    assert_eq!(user(&text(&accept(node, &secret("open_invitation")).json()["token"])), ["kim", "planner"]);
    let customer = &secrets["customer"];
    let again = ok(node, "", "POST", "web/sessions", json!({ "inbox": "shop", "visitor": customer["visitor"] }));
    assert_eq!(again["conversation"], customer["conversation"]);

    // Sessions still expire after eight hours, and passwords outlast them.
    site.stop();
    site.set_clock(MARCH_2021 + 9 * HOUR_S);
    site.start().await;
    let node = &site.nodes[0];
    for session in ["admin", "agent"] {
        ask(node, &secret(session), "GET", "auth/me", Value::Null).problem(401, "unauthorised");
    }
    sign_in(node, "ada", PASSWORD).problem(401, "sign-in-refused");
    for (login, password) in [("ada", NEW_PASSWORD), ("lin", PASSWORD), ("sam", PASSWORD)] {
        assert_eq!(sign_in(node, login, password).status, 200, "{login}");
    }
}

/// One voter and one gateway. A served contact and a waiting one came in through the gateway.
async fn record_gateway(archive: &Path) {
    let mut site = recorder(2).await;
    configure_pair(&site, "role = \"gateway\"\n");
    site.start().await;
    let (mut page, mut desk) = (site.customer(GATEWAY, "shop", "served").await, site.nodes[GATEWAY].desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("Where is my parcel? 包裹呢")).await;
    soon("a reply", desk.send_text(&claim.claim, "It ships today.")).await;
    soon("end", desk.end(&claim.claim)).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "done")).await;
    soon("sign out", desk.sign_out()).await;
    drop(page);
    // The stop writes snapshots, and what follows is the log's tail.
    site.stop();
    site.start().await;
    let mut page = site.customer(GATEWAY, "shop", "waiting").await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("Do you sell lids?")).await;
    pack(site, archive);
}

async fn read_gateway(archive: &Path) {
    let site = unpack(archive, 2).await;
    // The leader would also fill a gateway that had thrown its directory away.
    assert!(site.nodes[GATEWAY].line["recovered"].as_u64() > Some(10), "{}", site.nodes[GATEWAY].line);
    let cluster = &site.until(GATEWAY, "/v1/status", |status| status["ready"] == true).await["cluster"];
    assert_eq!((&cluster["voters"], &cluster["learners"]), (&json!([cluster["leader"]]), &json!([cluster["node"]])));
    for (customer, expected) in
        [("served", &["Where is my parcel? 包裹呢", "It ships today."][..]), ("waiting", &["Do you sell lids?"])]
    {
        let mut page = site.customer(GATEWAY, "shop", customer).await;
        let path = format!("/v1/tenants/1/conversations/{}/messages", page.conversation());
        let count = site.until(GATEWAY, &path, |_| true).await["items"].as_array().expect("items").len();
        let items = page_items(&mut page, count as u32).await;
        assert_eq!(items.iter().map(|item| item.text.as_str()).filter(|text| !text.is_empty()).collect::<Vec<_>>(), expected);
    }
    let (mut page, mut desk) = (site.customer(GATEWAY, "shop", "waiting").await, site.nodes[GATEWAY].desk("Lin").await);
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "We do.")).await;
    assert_eq!(soon("the reply", page.wait_for("agent")).await.text, "We do.");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_passwords_and_sessions_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_SESSIONS").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record_sessions(&archive).await;
    read_sessions(&archive).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_passwords_and_sessions_are_read_back() {
    read_sessions(&stored("sessions-1/node.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_gateway_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_GATEWAY").map_or_else(|| dir.path().join("cluster.tar.gz"), Into::into);
    record_gateway(&archive).await;
    read_gateway(&archive).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_gateway_is_read_back() {
    read_gateway(&stored("gateway-1/cluster.tar.gz")).await;
}
