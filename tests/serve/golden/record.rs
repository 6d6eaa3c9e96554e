//! Records golden data: plays a short story on a binary, packs what it leaves on disk, and notes what its API returned.
//!
//! The story runs years in the past, so whatever expires by the wall clock has expired before the first test reads it. Only API
//! tokens must still be valid then. They live 400 days at most, so they are issued during one run in the year 2099.

use super::deployment::{ADMIN_TOKEN, Deployment, KEY_BASE64, WECOM_SECRET, output};
use super::read_back::{Recording, StoredFile, WEBHOOK, phone_shows, read_back};
use crate::serve::talk::{meet, soon, take};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::Ordering;
use tidegate_channels::client::{Begin, ClaimSeen, DeskClient, DeskEvent, WebClient};

const MARCH_2021: i64 = 1_614_556_800;
const DECEMBER_2099: i64 = 4_099_766_400;
const DAY_S: i64 = 86_400;
/// Response fields that depend on when they are read.
const VOLATILE: [&str; 6] = ["head", "lag_entries", "last_used_ms", "next", "next_cursor", "overdue"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_recording_of_one_node_reads_back() {
    record_and_read_back("node", 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_recording_of_a_cluster_reads_back() {
    record_and_read_back("cluster", 3).await;
}

/// Records with `TIDEGATE_GOLDEN_BINARY` into `TIDEGATE_GOLDEN_DIR`; by default with the binary under test into a temporary directory.
async fn record_and_read_back(name: &str, size: usize) {
    let temporary = tempfile::tempdir().expect("a temporary directory");
    let setting = |name: &str, default: &Path| std::env::var_os(name).map_or_else(|| default.to_owned(), PathBuf::from);
    let program = setting("TIDEGATE_GOLDEN_BINARY", Path::new(env!("CARGO_BIN_EXE_tidegate")));
    let dir = setting("TIDEGATE_GOLDEN_DIR", temporary.path());
    let archive = dir.join(format!("{name}.tar.gz"));
    assert!(!archive.exists(), "{} exists: golden data is never recorded again", archive.display());
    fs::create_dir_all(&dir).expect("a directory");

    let mut story = Story { site: Deployment::new(program, size).await, recording: Recording::default(), texts: BTreeMap::new() };
    story.configure();
    story.fail_a_delivery().await;
    story.issue_tokens().await;
    story.serve_customers().await;
    story.write_the_log_tail().await;
    story.note_responses().await;
    story.site.kill();
    let mut tar = Command::new("tar");
    output(
        tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"])
            .arg(archive)
            .arg("-C")
            .arg(story.site.dir())
            .arg("."),
    );
    story.note_commands();
    let json = serde_json::to_string_pretty(&story.recording).expect("JSON");
    fs::write(dir.join(format!("{name}.json")), json + "\n").expect("written");
    drop(story);
    read_back(&dir, name).await;
}

struct Story {
    site: Deployment,
    recording: Recording,
    /// The messages of each conversation, by its API path.
    texts: BTreeMap<String, Vec<&'static str>>,
}

fn path(tenant: u32, conversation: &str) -> String {
    format!("/v1/tenants/{tenant}/conversations/{conversation}")
}

fn without_volatile(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(without_volatile).collect(),
        Value::Object(fields) => {
            let stable = fields.into_iter().filter(|(name, _)| !VOLATILE.contains(&name.as_str()));
            stable.map(|(name, value)| (name, without_volatile(value))).collect()
        }
        other => other,
    }
}

async fn finish(desk: &mut DeskClient, claim: &ClaimSeen) {
    soon("end", desk.end(&claim.claim)).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "done")).await;
}

impl Story {
    fn is_cluster(&self) -> bool {
        self.site.names.len() > 1
    }

    fn configure(&mut self) {
        self.site.set_clock(MARCH_2021);
        let write = |name: &str, text: &str| fs::write(self.site.dir().join(name), text).expect("written");
        write("policy.toml", include_str!("fixture/policy.toml"));
        write("faq.toml", include_str!("fixture/faq.toml"));
        write("admin.token", ADMIN_TOKEN);
        write("wecom.secret", WECOM_SECRET);
        write("wecom.keys", &format!("golden {KEY_BASE64}"));
        let config = include_str!("fixture/tidegate.toml");
        if !self.is_cluster() {
            return write("node1.toml", config);
        }
        write("cluster.secret", "golden-data-cluster-secret-for-tests-only");
        let member = |name: &String| {
            // The longest lifetime that a certificate can have: from 2021 to 2121.
            let key = &self.site.run_json(&format!("cluster keys {name} --days 36500 --json"))[0]["key"];
            format!("\n[[cluster.node]]\nname = \"{name}\"\naddress = \"127.0.0.1:0\"\nkeys = [{key}]\n")
        };
        let members: String = self.site.names.iter().map(member).collect();
        for name in &self.site.names {
            let own = format!("certificate = \"{name}.crt\"\nprivate_key = \"{name}.key\"\nsecret_file = \"cluster.secret\"");
            write(
                &format!("{name}.toml"),
                &format!("{config}cell = 2\n\n[cluster]\nname = \"golden\"\ncells = 2\n{own}\n{members}"),
            );
        }
    }

    /// First run: a conversation that will time out, and a webhook delivery that will become a dead letter.
    async fn fail_a_delivery(&mut self) {
        self.site.start().await;
        self.site.receiver.is_failing.store(true, Ordering::Relaxed);
        let (url, secret) = (&self.site.receiver_url, format!("whsec_{KEY_BASE64}="));
        let webhook = json!({"url": url, "secret": secret, "types": ["message.from_customer"], "include_bodies": true});
        self.site.write("POST", "/v1/tenants/1/webhooks", webhook).await;
        self.site.write("PUT", "/v1/tenants/1/agents/3", json!({"name": "王芳", "skills": {"support": 2}, "units": 2})).await;
        let mut page = self.site.customer(0, "shop", "timed-out").await;
        let brief = || Some("brief".to_owned());
        soon("begin", page.begin(&Begin { queue: brief(), class: brief(), ..Begin::default() })).await;
        // Not a call for a person: the assistant answers that only if it comes a millisecond or more after the queueing.
        self.say(1, &mut page, "Do you sell lids? 卖壶盖吗？").await;
        self.site.until(0, WEBHOOK, |webhook| webhook["failures"] != 0).await;
        drop(page);
        self.site.stop();
    }

    /// Second run, in 2099.
    async fn issue_tokens(&mut self) {
        self.site.set_clock(DECEMBER_2099);
        self.site.start().await;
        self.site.until(0, WEBHOOK, |webhook| webhook["dead_letters"] == 1).await;
        for name in ["valid", "rotated", "revoked"] {
            let issued = self.site.write("POST", "/v1/tokens", json!({"name": name, "role": "viewer"})).await;
            let path = format!("/v1/tokens/{}", issued["id"].as_str().expect("an id"));
            let mut secrets = vec![issued];
            match name {
                "rotated" => secrets.push(self.site.write("POST", &format!("{path}/rotate"), json!({"grace_s": DAY_S})).await),
                "revoked" => drop(self.site.write("DELETE", &path, Value::Null).await),
                _ => {}
            }
            for secret in secrets {
                self.recording.tokens.insert(secret["token"].as_str().expect("a token").to_owned(), name != "revoked");
            }
        }
        self.site.stop();
    }

    /// Third run: everything that goes into the last snapshot.
    async fn serve_customers(&mut self) {
        self.site.receiver.is_failing.store(false, Ordering::Relaxed);
        self.site.set_clock(MARCH_2021 + 2 * DAY_S);
        self.site.start().await;
        let mut desk = self.site.nodes[0].desk("Lin").await;
        self.serve_to_the_end(&mut desk).await;
        self.serve_on_wecom(&mut desk).await;

        let mut erased = self.site.customer(0, "shop", "erased").await;
        let claim = meet(&mut erased, &mut desk).await;
        self.say(1, &mut erased, "Please forget me. 请删除我的记录。").await;
        self.send_file(1, &mut erased, "erased", "address.txt", "1 Example Road\n").await;
        finish(&mut desk, &claim).await;

        let mut outlet = self.site.customer(0, "outlet", "outlet").await;
        soon("begin", outlet.begin(&Begin::default())).await;
        self.say(2, &mut outlet, "Is the outlet open? 折扣店营业吗？").await;
        self.send_file(2, &mut outlet, "outlet", "list.txt", "Two cups 两个杯子\n").await;

        let mut assigned = self.site.customer(0, "shop", "assigned").await;
        let claim = meet(&mut assigned, &mut desk).await;
        self.send_file(1, &mut assigned, "assigned", "发票.txt", "Invoice 618 发票\n").await;
        let content = "Return label 退货单\n";
        let label = soon("an upload", desk.upload(&claim.claim, "label.txt", "text/plain", content.into())).await;
        soon("a file", desk.send_file(&claim.claim, &label)).await;
        self.recording.files.push(StoredFile::new("shop", "assigned", label.file, content));
        let proof = json!({"by": "phone", "value": "+12025550142"});
        self.site.write("POST", &format!("{}/identities", path(1, &claim.conversation)), proof).await;

        // The webhook keeps one event pending. It is left paused, and at port 0, where nothing can listen.
        self.site.until(0, WEBHOOK, |webhook| webhook["pending"] == 0 && webhook["delivered"] == 6).await;
        self.site.receiver.is_failing.store(true, Ordering::Relaxed);
        self.say_undelivered(&mut assigned, "The lid is cracked. 壶盖裂了。").await;
        self.site.until(0, WEBHOOK, |webhook| webhook["pending"] == 1).await;
        self.site.write("PATCH", WEBHOOK, json!({"paused": true})).await;
        self.site.write("PATCH", WEBHOOK, json!({"url": "http://127.0.0.1:0/"})).await;
        self.recording.claim = claim.claim;
        // The agent's connection outlasts the nodes, so the claim stays.
        self.site.stop();
    }

    /// A conversation with an approved draft, a ticket, a disposition and a survey answer.
    async fn serve_to_the_end(&mut self, desk: &mut DeskClient) {
        let mut page = self.site.customer(0, "shop", "served").await;
        let claim = meet(&mut page, desk).await;
        self.say(1, &mut page, "Can you gift-wrap the teapot?").await;
        let draft = loop {
            if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
                break hint;
            }
        };
        let reply = "Yes, for free. 可以，免费包装 🎁";
        soon("a reply", desk.send_drafted(&claim.claim, draft.n, reply)).await;
        self.note_text(1, &claim.conversation, reply);
        soon("a ticket", desk.act(json!({"type": "order", "claim": claim.claim, "kind": "refund", "text": "退运费 10 元"}))).await;
        finish(desk, &claim).await;
        soon("a survey answer", page.answer(claim.contact, "solved", 1)).await;
    }

    async fn serve_on_wecom(&mut self, desk: &mut DeskClient) {
        let (question, second, reply) = ("茶壶什么时候发货？", "Today, I hope", "今天下午发货");
        assert!(self.site.wecom.say("wecom-customer", question).await);
        let claim = take(desk).await;
        assert!(self.site.wecom.say("wecom-customer", second).await);
        let transcript = format!("{}/messages", path(1, &claim.conversation));
        self.site.until(0, &transcript, |page| page.to_string().contains(second)).await;
        soon("a reply", desk.send_text(&claim.claim, reply)).await;
        phone_shows(&self.site, reply).await;
        [question, second, reply].into_iter().for_each(|text| self.note_text(1, &claim.conversation, text));
        finish(desk, &claim).await;
        self.recording.wecom_items = 2;
    }

    /// Fourth run: what only the log holds, because no snapshot follows.
    async fn write_the_log_tail(&mut self) {
        self.site.start().await;
        let mut desk = self.site.nodes[0].desk("Lin").await;
        let mut assigned = self.site.customer(0, "shop", "assigned").await;
        let reply = "We will send a new one. 我们补发一个。";
        soon("a reply", desk.send_text(&self.recording.claim, reply)).await;
        self.note_text(1, assigned.conversation(), reply);
        self.say_undelivered(&mut assigned, "Thank you! 谢谢！").await;

        let erased = path(1, self.site.customer(0, "shop", "erased").await.conversation());
        self.site.write("POST", &format!("{erased}/erase"), json!({})).await;
        self.texts.insert(erased, Vec::new());
        self.recording.files.iter_mut().filter(|file| file.customer == "erased").for_each(|file| file.content = None);

        let policy = include_str!("fixture/policy.toml").replace("\"golden\"", "\"golden-2\"");
        let activated = self.site.nodes[0].admin_request("PUT", "/v1/tenants/1/policy", ADMIN_TOKEN, "application/toml", &policy);
        assert_eq!(activated.status, 200, "{}", activated.text);

        if self.is_cluster() {
            self.site.write("PUT", "/v1/cells/1/tenants/2", Value::Null).await;
        }
        let mut outlet = self.site.customer(0, "outlet", "outlet").await;
        self.say(2, &mut outlet, "Still waiting. 还在等。").await;

        let mut waiting = self.site.customer(0, "shop", "waiting").await;
        soon("begin", waiting.begin(&Begin { queue: Some("support".into()), ..Begin::default() })).await;
        let last = self.say_undelivered(&mut waiting, "The kettle leaks. 水壶漏水。").await;
        let is_last = |event: &Value| event["data"]["conversation"] == waiting.conversation() && event["data"]["n"] == last;
        self.recording.events = self.site.events(0, is_last);
    }

    /// Notes the responses of the first node, once all nodes give them, and each node's own audit log.
    async fn note_responses(&mut self) {
        let mut paths = vec!["/v1/tokens".to_owned(), "/v1/tenants/1/webhooks".to_owned(), format!("{WEBHOOK}/dead-letters")];
        for tenant in [1, 2] {
            let lists = ["accounts", "agents", "contacts", "conversations", "orders", "policy"];
            paths.extend(lists.map(|list| format!("/v1/tenants/{tenant}/{list}")));
        }
        paths.push("/v1/tenants/1/contacts/2/explanation".to_owned());
        let assigned = self.site.customer(0, "shop", "assigned").await;
        paths.push(format!("{}/identities", path(1, assigned.conversation())));
        for (conversation, texts) in &self.texts {
            let transcript = format!("{conversation}/messages?as_written=true");
            let has_texts = |page: &Value| {
                let items = page["items"].as_array().expect("items").iter();
                items.filter_map(|item| item["text"].as_str()).eq(texts.iter().copied())
            };
            self.site.until(0, &transcript, has_texts).await;
            paths.push(transcript);
        }
        for path in paths {
            let response = without_volatile(self.site.until(0, &path, |_| true).await);
            for at in 1..self.site.nodes.len() {
                self.site.until(at, &path, |other| without_volatile(other.clone()) == response).await;
            }
            self.recording.responses.insert(path, response);
        }
        for at in 0..self.site.nodes.len() {
            let audit = self.site.until(at, "/v1/audit?limit=1000", |_| true).await;
            self.recording.audit.push(audit["records"].as_array().expect("records").clone());
        }
    }

    /// Notes what the offline commands say of a single node. They cannot replay a cluster's log once it has two snapshots.
    fn note_commands(&mut self) {
        if !self.is_cluster() {
            let commands = ["answers judged node1", "audit verify node1 --json", "replay node1 --json"];
            self.recording.commands = commands.map(|command| (command.to_owned(), self.site.run_json(command))).into();
        }
    }

    fn note_text(&mut self, tenant: u32, conversation: &str, text: &'static str) {
        self.texts.entry(path(tenant, conversation)).or_default().push(text);
    }

    async fn say(&mut self, tenant: u32, page: &mut WebClient, text: &'static str) -> u32 {
        self.note_text(tenant, page.conversation(), text);
        soon("a message", page.send_text(text)).await.n
    }

    /// A message that the webhook will still have to deliver.
    async fn say_undelivered(&mut self, page: &mut WebClient, text: &'static str) -> u32 {
        self.recording.undelivered.push(text.to_owned());
        self.say(1, page, text).await
    }

    async fn send_file(&mut self, tenant: u32, page: &mut WebClient, customer: &str, name: &str, content: &str) {
        let file = soon("an upload", page.upload(name, "text/plain", content.into())).await;
        soon("a file", page.send_file(&file)).await;
        let inbox = if tenant == 1 { "shop" } else { "outlet" };
        self.recording.files.push(StoredFile::new(inbox, customer, file.file, content));
    }
}
