//! Opens recorded data directories with the binary under test, compares everything with the recording, and goes on serving.
//!
//! Each format in `tests/golden` has a `NAME.tar.gz` of the directories and a `NAME.json`, the [`Recording`].

use super::deployment::{Deployment, KEY, eventually, output};
use crate::serve::talk::{meet, page_items, soon, take};
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::Sha256;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use tidegate_channels::client::DeskClient;

pub const WEBHOOK: &str = "/v1/tenants/1/webhooks/1";
pub(super) const FORMAT_1: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/format-1");
pub(super) const FORMAT_2: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/format-2");
pub(super) const FORMAT_3: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/format-3");
pub(super) const FORMAT_4: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/format-4");

/// What the recording binary said about its data.
#[derive(Default, Serialize, Deserialize)]
pub struct Recording {
    /// Output of offline commands, by their arguments.
    pub commands: BTreeMap<String, Value>,
    /// API responses, by path.
    pub responses: BTreeMap<String, Value>,
    /// The event stream of tenant 1.
    pub events: Vec<Value>,
    /// The audit log of each node.
    pub audit: Vec<Vec<Value>>,
    /// API tokens, and whether each is accepted.
    pub tokens: BTreeMap<String, bool>,
    pub files: Vec<StoredFile>,
    /// The claim that the agent Lin holds on the conversation of the customer `assigned`.
    pub claim: String,
    /// Messages that the paused webhook has not delivered.
    pub undelivered: Vec<String>,
    /// How many items the WeCom cursor has passed.
    pub wecom_items: usize,
}

/// An uploaded file.
#[derive(Serialize, Deserialize)]
pub struct StoredFile {
    inbox: String,
    pub customer: String,
    id: String,
    /// `None` if the customer was erased.
    pub content: Option<String>,
}

impl StoredFile {
    pub fn new(inbox: &str, customer: &str, id: String, content: &str) -> Self {
        Self { inbox: inbox.into(), customer: customer.into(), id, content: Some(content.into()) }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_1_opens_on_one_node() {
    read_back(Path::new(FORMAT_1), "node").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_1_opens_on_a_cluster() {
    read_back(Path::new(FORMAT_1), "cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_2_opens_on_one_node() {
    read_back(Path::new(FORMAT_2), "node").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_2_opens_on_a_cluster() {
    read_back(Path::new(FORMAT_2), "cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_3_opens_on_one_node() {
    read_back(Path::new(FORMAT_3), "node").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_3_opens_on_a_cluster() {
    read_back(Path::new(FORMAT_3), "cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_4_opens_on_one_node() {
    read_back(Path::new(FORMAT_4), "node").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_4_opens_on_a_cluster() {
    read_back(Path::new(FORMAT_4), "cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_1_grows_from_one_node_to_three() {
    read_back_on(Path::new(FORMAT_1), "node", 3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_2_grows_from_one_node_to_three() {
    read_back_on(Path::new(FORMAT_2), "node", 3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_3_grows_from_one_node_to_three() {
    read_back_on(Path::new(FORMAT_3), "node", 3).await;
}

/// Gives all nodes the first one's configuration, with a new cluster's tables.
fn list_nodes(site: &Deployment) {
    let own = std::fs::read_to_string(site.dir().join("node1.toml")).expect("a configuration");
    let listed = |name: &String| {
        let key = &site.run_json(&format!("cluster keys {name} --json"))[0]["key"];
        format!("[[cluster.node]]\nname = \"{name}\"\naddress = \"\"\nkeys = [{key}]\n")
    };
    let list: String = site.names.iter().map(listed).collect();
    std::fs::write(site.dir().join("cluster.secret"), "7".repeat(64)).expect("written");
    for name in &site.names {
        let files = format!("certificate = \"{name}.crt\"\nprivate_key = \"{name}.key\"\nsecret_file = \"cluster.secret\"");
        let text = format!("{own}\n[cluster]\nname = \"grown\"\n{files}\n{list}");
        std::fs::write(site.dir().join(format!("{name}.toml")), text).expect("written");
    }
}

pub async fn read_back(dir: &Path, name: &str) {
    read_back_on(dir, name, 0).await;
}

/// Adds empty nodes if fewer than `nodes` were recorded.
async fn read_back_on(dir: &Path, name: &str, nodes: usize) {
    let (site, recording) = unpack(dir, name, nodes).await;
    assert_whole(site, &recording).await;
}

/// The recorded directories, which the offline commands read as they did. No node runs yet.
pub(super) async fn unpack(dir: &Path, name: &str, nodes: usize) -> (Deployment, Recording) {
    let json = std::fs::read(dir.join(format!("{name}.json"))).expect("a recording");
    let recording: Recording = serde_json::from_slice(&json).expect("JSON");
    let site = Deployment::new(env!("CARGO_BIN_EXE_tidegate").into(), recording.audit.len().max(nodes)).await;
    let archive = dir.join(format!("{name}.tar.gz"));
    output(Command::new("tar").args(["--no-same-owner", "--touch", "-xzf"]).arg(archive).arg("-C").arg(site.dir()));
    for (command, recorded) in &recording.commands {
        matches(recorded, &site.run_json(command)).unwrap_or_else(|difference| panic!("tidegate {command}: {difference}"));
    }
    if nodes > recording.audit.len() {
        list_nodes(&site);
    } else {
        verify_journals(&site);
    }

    // These stand where the recorded items stood. A node that lost its cursor would pull them.
    for item in 0..recording.wecom_items {
        site.wecom.world().item(json!({
            "msgid": format!("old-{item}"), "open_kfid": "wkgolden", "external_userid": "wecom-customer", "origin": 3,
            "msgtype": "text", "text": {"content": "pulled twice"},
        }));
    }
    // The mock numbers its messages from 1 again, and the node would drop a recorded id as a duplicate.
    while site.wecom.world().fresh() < 1_000 {}
    (site, recording)
}

/// Starts the nodes, compares everything with the recording, and goes on serving.
pub(super) async fn assert_whole(mut site: Deployment, recording: &Recording) {
    site.start().await;
    // First, because the claim is released if its agent stays away.
    let mut lin = site.nodes[0].desk("Lin").await;
    for at in 0..site.nodes.len() {
        compare(&site, at, recording).await;
    }
    resume_the_webhook(&site, recording).await;
    resume_wecom(&site, &mut lin, recording).await;
    keep_serving(&site, &mut lin, recording).await;
    for node in 1..=site.nodes.len() {
        let drafts = || std::fs::read_to_string(site.dir().join(format!("node{node}/drafts/judged.jsonl"))).unwrap_or_default();
        crate::support::sip::until("encrypted drafts", || {
            drafts().lines().all(|line| line.contains("encrypted_draft")).then_some(())
        });
    }
    site.kill();
    verify_journals(&site);
    for command in recording.commands.keys() {
        site.run(command);
    }
    if let Some((command, recorded)) = recording.commands.get_key_value("answers judged node1") {
        matches(recorded, &site.run_json(command)).unwrap_or_else(|difference| panic!("tidegate {command}: {difference}"));
    }
}

fn verify_journals(site: &Deployment) {
    for name in &site.names {
        site.run(&format!("journal verify {name}"));
    }
}

/// Compares two values. An object may have gained fields since the recording; nothing else may differ.
pub(super) fn matches(recorded: &Value, actual: &Value) -> Result<(), String> {
    match (recorded, actual) {
        (Value::Object(recorded), Value::Object(actual)) => recorded.iter().try_for_each(|(name, recorded)| {
            let actual = actual.get(name).ok_or_else(|| format!(".{name} is missing"))?;
            matches(recorded, actual).map_err(|difference| format!(".{name}{difference}"))
        }),
        (Value::Array(recorded), Value::Array(actual)) if recorded.len() == actual.len() => (0..recorded.len())
            .try_for_each(|at| matches(&recorded[at], &actual[at]).map_err(|difference| format!("[{at}]{difference}"))),
        _ if recorded == actual => Ok(()),
        _ => Err(format!(" was {recorded} and is {actual}")),
    }
}

async fn compare(site: &Deployment, at: usize, recording: &Recording) {
    let name = &site.names[at];
    let status = site.until(at, "/v1/status", |_| true).await;
    if let Some(audit) = recording.audit.get(at) {
        assert!(status["start"]["snapshot"].is_u64(), "{name} did not start from its snapshot: {}", status["start"]);
        site.read(at, &format!("/v1/audit?limit={}", audit.len()), |actual| matches(&json!(audit), &actual["records"])).await;
    }
    for (path, recorded) in &recording.responses {
        site.read(at, path, |actual| matches(recorded, actual)).await;
    }
    let last = &recording.events.last().expect("events")["id"];
    let events = site.events(at, |event| event["id"] == *last);
    matches(&json!(recording.events), &json!(events)).unwrap_or_else(|difference| panic!("{name}: events{difference}"));
    for (token, is_valid) in &recording.tokens {
        let (status, _) = site.request(at, token, "GET", "/v1/status", &Value::Null).await;
        assert_eq!(status, if *is_valid { 200 } else { 401 }, "{name}: {token}");
    }
    for file in &recording.files {
        let downloaded = site.customer(at, &file.inbox, &file.customer).await.download(&file.id).await;
        let downloaded = downloaded.map(|bytes| String::from_utf8(bytes).expect("text")).map_err(|error| error.slug().to_owned());
        assert_eq!(downloaded, file.content.clone().ok_or("unknown-file".to_owned()), "{name}: a file of {}", file.customer);
    }
}

/// The webhook delivers what follows its recorded position and nothing before it, signed with its recorded secret.
async fn resume_the_webhook(site: &Deployment, recording: &Recording) {
    site.write("PATCH", WEBHOOK, json!({"url": site.receiver_url})).await;
    site.write("PATCH", WEBHOOK, json!({"paused": false})).await;
    let recorded = recording.responses["/v1/tenants/1/webhooks"]["webhooks"][0]["delivered"].as_u64().expect("a count");
    let delivered = recorded + recording.undelivered.len() as u64;
    site.until(0, WEBHOOK, |webhook| webhook["pending"] == 0 && webhook["delivered"].as_u64() >= Some(delivered)).await;
    let mut texts = BTreeSet::new();
    for (headers, body) in site.receiver.deliveries.lock().expect("no panic").iter() {
        let header = |name: &str| headers[name].to_str().expect("text");
        let signed = format!("{}.{}.{body}", header("webhook-id"), header("webhook-timestamp"));
        assert_eq!(header("webhook-signature"), signature(&signed));
        let event: Value = serde_json::from_str(body).expect("JSON");
        texts.insert(event["data"]["text"].as_str().unwrap_or(body).to_owned());
    }
    assert_eq!(texts, recording.undelivered.iter().cloned().collect());
}

/// A Standard Webhooks signature: HMAC-SHA256 in base64.
fn signature(signed: &str) -> String {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mac = Hmac::<Sha256>::new_from_slice(KEY).expect("any key").chain_update(signed).finalize().into_bytes();
    let bit = |at: usize| mac.get(at / 8).map_or(0, |byte| usize::from(byte >> (7 - at % 8) & 1));
    let digit = |at: usize| char::from(DIGITS[(0..6).fold(0, |digit, offset| digit << 1 | bit(6 * at + offset))]);
    format!("v1,{}=", (0..43).map(digit).collect::<String>())
}

/// WeCom is pulled from the recorded cursor, and its customer continues the recorded conversation.
async fn resume_wecom(site: &Deployment, lin: &mut DeskClient, recording: &Recording) {
    assert!(site.wecom.say("wecom-customer", "收到了").await);
    let claim = take(lin).await;
    let path = format!("/v1/tenants/1/conversations/{}/messages?as_written=true", claim.conversation);
    assert!(recording.responses.contains_key(&path), "{path} is not a recorded conversation");
    let transcript = site.until(0, &path, |page| page.to_string().contains("收到了")).await.to_string();
    assert!(!transcript.contains("pulled twice"), "{transcript}");
    soon("a reply", lin.send_text(&claim.claim, "不客气")).await;
    phone_shows(site, "不客气").await;
}

pub async fn phone_shows(site: &Deployment, text: &str) {
    let is_shown = || site.wecom.world().phone("wecom-customer", 0).iter().any(|line| line.text == text);
    eventually(async || if is_shown() { Ok(()) } else { Err(format!("WeCom never got {text:?}")) }).await;
}

/// The assigned conversation goes on, the waiting one gets an agent, and a new customer is served.
async fn keep_serving(site: &Deployment, lin: &mut DeskClient, recording: &Recording) {
    let last = site.nodes.len() - 1;
    let mut assigned = site.customer(last, "shop", "assigned").await;
    soon("a message", assigned.send_text("Any news?")).await;
    let reply = soon("a reply under the recorded claim", lin.send_text(&recording.claim, "已经寄出")).await;
    let items = page_items(&mut assigned, reply.n).await;
    assert_eq!(items[items.len() - 2..].iter().map(|item| &item.text).collect::<Vec<_>>(), ["Any news?", "已经寄出"]);

    let mut chen = site.nodes[last].desk("Chen").await;
    assert_eq!(take(&mut chen).await.conversation, site.customer(last, "shop", "waiting").await.conversation());

    let mut new = site.customer(last, "shop", "new").await;
    let claim = meet(&mut new, lin).await;
    let reply = soon("a greeting", lin.send_text(&claim.claim, "Welcome! 欢迎！")).await;
    assert_eq!(page_items(&mut new, reply.n).await.pop().expect("the greeting").text, "Welcome! 欢迎！");
}

#[test]
fn a_response_may_gain_fields_and_nothing_else() {
    let recorded = json!({"items": [{"text": "hi", "file": null}]});
    assert_eq!(matches(&recorded, &json!({"items": [{"text": "hi", "file": null, "new": 1}], "more": true})), Ok(()));
    for changed in [json!({"items": []}), json!({"items": [{"text": "hi"}]}), json!({"items": [{"text": "", "file": null}]})] {
        assert!(matches(&recorded, &changed).is_err(), "{changed}");
    }
}
