//! Customers in WeChat, through the real binary and a stand-in of the platform in a process of its own.
//!
//! Judged from outside alone: what phones show, what desks see, what the transcript holds. Pushes are signed and encrypted; answers go
//! by the platform's API, as they do there. The node is killed at the moments that matter.

use crate::serve::disk::Strace;
use crate::serve::erased::{SAID, assert_nothing_plain};
use crate::serve::talk::{soon, take};
use crate::support::node::{Node, PATIENCE, Serve};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tidegate_channels::client::{DeskClient, DeskEvent, ItemSeen};
use tidegate_channels::provider::event::conversation;
use tidegate_channels::provider::http::{Caller, get, post_json};
use tidegate_model::AccountId;
use tokio::time::{sleep, timeout};

/// The platform.
pub struct Platform {
    child: Option<Child>,
    pub address: String,
    caller: Caller,
}

impl Platform {
    pub fn at(address: &str) -> Self {
        Self { child: None, address: address.to_owned(), caller: Caller::new(PATIENCE) }
    }

    /// A process of its own, which outlives every node.
    pub fn start(arguments: &[&str]) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_tidegate"));
        command.args(["wechat-sim", "--json", "--listen", "127.0.0.1:0"]).args(arguments);
        let mut child = command.stdout(Stdio::piped()).spawn().expect("the binary runs");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("piped")).read_line(&mut line).expect("text");
        let said: Value = serde_json::from_str(&line).expect("a line of JSON");
        let mut platform = Self::at(said["address"].as_str().expect("an address"));
        platform.child = Some(child);
        platform
    }

    pub async fn ask(&self, path: &str, body: &Value) -> u16 {
        let request = post_json(&format!("{}{path}", self.address), body).expect("a request");
        self.caller.call(request, 1 << 20).await.expect("an answer").status.as_u16()
    }

    /// A customer writes; whether the node acknowledged it.
    pub async fn say(&self, from: &str, text: &str) -> bool {
        self.ask("/sim/say", &json!({"from": from, "text": text})).await == 200
    }

    /// A customer sends a picture; whether the node acknowledged it.
    pub async fn sends(&self, from: &str, picture: Vec<u8>) -> bool {
        let url = format!("{}/sim/show?from={from}", self.address);
        let mut request = post_json(&url, &Value::Null).expect("a request").map(|_| picture.into());
        request.headers_mut().insert("content-type", "image/png".parse().expect("a type"));
        self.caller.call(request, 1 << 20).await.expect("an answer").status == 200
    }

    /// What the account said on a phone.
    pub async fn phone(&self, who: &str) -> Vec<String> {
        let answered = self.caller.call(get(&format!("{}/sim/phone/{who}", self.address)).expect("a request"), 1 << 20).await;
        let lines: Vec<Value> = serde_json::from_slice(&answered.expect("an answer").body).expect("JSON");
        let own = lines.iter().filter(|line| line["from"] == "account");
        own.map(|line| line["text"].as_str().unwrap_or_default().to_owned()).collect()
    }

    pub async fn shows(&self, who: &str, text: &str) {
        let shown = async {
            while !self.phone(who).await.iter().any(|line| line == text) {
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(PATIENCE, shown).await.unwrap_or_else(|_| panic!("{text:?} never came to the phone of {who}"));
    }
}

impl Drop for Platform {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ended = (child.kill(), child.wait());
        }
    }
}

/// The built-in example with an account at the platform.
fn configured(dir: &Path, platform: &Platform) {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/serve");
    std::fs::copy(example.join("policy.toml"), dir.join("policy.toml")).expect("copied");
    let text = std::fs::read_to_string(example.join("tidegate.toml")).expect("the example");
    std::fs::write(dir.join("tidegate.toml"), text + &account(platform)).expect("written");
    for (name, text) in SECRETS {
        std::fs::write(dir.join(name), text).expect("written");
    }
}

/// Those of a stand-in that nobody configured, and the files in which they stand.
pub const SECRETS: [(&str, &str); 2] =
    [("secret", "standin-secret\n"), ("keys", "standin c3RhbmQtaW46IGZvciB0cnlpbmcgb3V0LCBubyBrZXk\n")];

/// An account at the platform, for a configuration's last tenant.
pub fn account(platform: &Platform) -> String {
    format!(
        "\n[[tenant.wechat]]\nname = \"service\"\naccount = 20\napp_id = \"wxstandin000000000\"\napp_secret_file = \"secret\"\n\
         callback_keys_file = \"keys\"\napi = \"{}\"\n",
        platform.address
    )
}

fn node(dir: &Path, listen: &str) -> Node {
    Serve::at(&dir.join("data"), listen).arg("--config").arg(dir.join("tidegate.toml")).start()
}

async fn started() -> (tempfile::TempDir, Platform, Node) {
    let (dir, platform) = (tempfile::tempdir().expect("a temporary directory"), Platform::start(&[]));
    configured(dir.path(), &platform);
    let node = node(dir.path(), &tidegate_harness::lease_address());
    introduced(&platform, &node).await;
    (dir, platform, node)
}

pub async fn introduced(platform: &Platform, node: &Node) {
    let url = format!("{}/v1/callbacks/service", node.base());
    assert_eq!(platform.ask("/sim/callback", &json!({"url": url})).await, 204, "the address is asked and answers");
}

/// The next item of a kind that the desk sees.
async fn seen(desk: &mut DeskClient, kind: &str) -> ItemSeen {
    loop {
        match soon("an item", desk.next_event()).await {
            DeskEvent::Item(item) if item.kind == kind => return item,
            _ => {}
        }
    }
}

#[tokio::test]
async fn one_command_and_a_customer_in_wechat_is_answered() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--wechat-sim").start();
    let phone = node.line["wechat_phone"].as_str().expect("a phone").split("/?").next().expect("an address").to_owned();
    let platform = Platform::at(&phone);
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "你好，我的订单什么时候发货？").await);
    let claim = take(&mut desk).await;
    assert_eq!(seen(&mut desk, "customer").await.text, "你好，我的订单什么时候发货？");
    soon("the answer", desk.send_text(&claim.claim, "今天下午 🚚")).await;
    platform.shows("wang", "今天下午 🚚").await;
    let (status, said) = node.terminate();
    assert_eq!(status.code(), Some(0), "{said}");
}

/// The desk is told what is left to say; and neither words, nor a picture, nor who he is at WeChat lie on the disk as they came.
#[tokio::test]
async fn an_offer_names_the_answers_left_and_no_file_names_the_customer() {
    let (dir, platform, node) = started().await;
    let who = SAID[2].trim_end_matches(".txt");
    assert!(platform.say(who, SAID[0]).await);
    assert!(platform.sends(who, [b"\x89PNG\r\n\x1a\n", SAID[3].as_bytes()].concat()).await);
    let mut desk = node.desk("Lin").await;
    let offer = loop {
        if let DeskEvent::Offered(offer) = soon("an offer", desk.next_event()).await {
            break offer;
        }
    };
    assert_eq!(offer.replies_left, Some(5));
    soon("accept", desk.accept(&offer.offer)).await;
    let claim = take(&mut desk).await.claim;
    soon("the answer", desk.send_text(&claim, SAID[1])).await;
    platform.shows(who, SAID[1]).await;
    let page = node.get(&format!("/v1/tenants/1/conversations/{}/messages?as_written=true", offer.conversation)).json();
    assert!(page["items"].as_array().expect("items").iter().any(|item| item["file"]["media_type"] == "image/png"), "{page}");
    node.kill();
    assert_nothing_plain(&dir.path().join("data"));
}

/// The customer was acknowledged and nobody has answered yet: the next life of the node knows him, and by what he is reached.
#[tokio::test]
async fn a_kill_between_the_commit_and_the_answer_loses_nothing() {
    let (dir, platform, first) = started().await;
    let address = first.address();
    assert!(platform.say("wang", "在吗").await);
    first.kill();

    let second = node(dir.path(), &address);
    // The first that this life hears of him is a click on the menu: three answers more, and no less of what his words allow.
    assert_eq!(platform.ask("/sim/act", &json!({"from": "wang", "event": "CLICK", "key": "NEWS"})).await, 200);
    let mut desk = second.desk("Lin").await;
    let claim = take(&mut desk).await;
    assert_eq!(seen(&mut desk, "customer").await.text, "在吗");
    soon("the answer", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
    assert_eq!(platform.phone("wang").await, ["在的"], "once");
    // Seven answers are left of eight, kill or no kill.
    for answer in ["二", "三", "四", "五", "六", "七", "八", "九"] {
        soon("an answer", desk.send_text(&claim.claim, answer)).await;
    }
    let refused = seen(&mut desk, "undelivered").await;
    platform.shows("wang", "八").await;
    let shown = ["在的", "二", "三", "四", "五", "六", "七", "八"];
    assert_eq!(platform.phone("wang").await, shown, "the ninth is refused here: {refused:?}");
}

/// The platform carried the message out, and the node died before it heard so: nobody may say "sent" or "failed".
#[tokio::test]
async fn a_kill_between_the_send_and_its_record_is_shown_as_in_doubt() {
    let (dir, platform, first) = started().await;
    let address = first.address();
    let mut desk = first.desk("Lin").await;
    assert!(platform.say("wang", "在吗").await);
    let claim = take(&mut desk).await;
    platform.ask("/sim/outage", &json!({"on": true, "mute": true})).await;
    let sent = soon("the answer", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
    first.kill();
    platform.ask("/sim/outage", &json!({"on": false})).await;

    let second = node(dir.path(), &address);
    soon("the desk again", desk.resume()).await;
    let doubt = seen(&mut desk, "in_doubt").await;
    assert!(doubt.n > sent.n, "{doubt:?} is about {}", sent.n);
    assert_eq!(platform.phone("wang").await, ["在的"], "and it is not said twice");
    drop(second);
}

/// Pushes come twice, overtake each other, and meet a node that dies and comes back: what was acknowledged is there once.
#[tokio::test]
async fn pushes_over_kills_are_in_the_log_once() {
    let nightly = std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1");
    let (rounds, each) = if nightly { (20, 5_000) } else { (3, 60) };
    let dir = tempfile::tempdir().expect("a temporary directory");
    // At night the tries are five seconds apart, as the platform's are: a node is back before the last one.
    let apart = if nightly { "5000" } else { "200" };
    let platform = Platform::start(&["--duplicates", "5", "--reorder", "1", "--seed", "618", "--tries-apart-ms", apart]);
    configured(dir.path(), &platform);
    let mut running = node(dir.path(), &tidegate_harness::lease_address());
    introduced(&platform, &running).await;
    let address = running.address();
    let (mut acknowledged, mut turns) = (Vec::new(), Vec::new());
    for round in 0..rounds {
        let taken = tokio::sync::watch::Sender::new(0);
        let say = async |n: u32| {
            let text = format!("{round}.{n}");
            let is_taken = platform.say(&format!("c{}", n % 7), &text).await;
            taken.send_modify(|count| *count += u32::from(is_taken));
            (is_taken, text)
        };
        let all = futures_util::future::join_all((0..each).map(say));
        let killed = async {
            // In the middle of it: when a part has been acknowledged.
            let mut count = taken.subscribe();
            let enough = tokio::time::timeout(crate::support::node::PATIENCE, count.wait_for(|count| *count > each / 3));
            assert!(enough.await.is_ok(), "too few pushes are acknowledged");
            running.kill();
            node(dir.path(), &address)
        };
        // One customer says the next thing when the last one was acknowledged: the log must have them so.
        let in_turn = async {
            for _ in 0..each / 20 {
                let text = format!("in turn {}", turns.len());
                turns.push((platform.say("c7", &text).await, text));
            }
        };
        let (said, restarted, ()) = tokio::join!(all, killed, in_turn);
        running = restarted;
        acknowledged.extend(said.into_iter().filter_map(|(taken, text)| taken.then_some(text)));
    }
    assert!(acknowledged.len() as u32 > rounds * each / 3, "{}", acknowledged.len());
    let mut logged = logged(8, |path| running.get(path).json());
    let turns: Vec<&String> = turns.iter().filter_map(|(taken, text)| taken.then_some(text)).collect();
    assert!(!turns.is_empty());
    assert_eq!(logged.iter().filter(|text| turns.contains(text)).collect::<Vec<_>>(), turns, "in the order of arrival");
    let count = logged.len();
    logged.sort();
    logged.dedup();
    assert_eq!(logged.len(), count, "nothing stands there twice");
    let missing: Vec<_> = acknowledged.iter().filter(|text| logged.binary_search(text).is_err()).collect();
    assert!(missing.is_empty(), "acknowledged and not there: {missing:?}");
    println!(
        "{} of {} pushes were acknowledged over {rounds} kills, and all of them stand there once",
        acknowledged.len(),
        rounds * each
    );
}

/// The thread that decides stands still for longer than the platform waits for an acknowledgement: whoever writes meanwhile is acknowledged
/// as ever, by the first try, and answered once, when it goes on.
#[tokio::test]
async fn pushes_are_acknowledged_while_nothing_is_decided() {
    let nightly = std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1");
    let (stands, a_second) = if nightly { (Duration::from_secs(30), 200) } else { (Duration::from_secs(7), 50) };
    let customers = a_second * 5;
    let (_dir, platform, node) = started().await;
    assert!(platform.say("c0", "before").await);

    let threads = std::fs::read_dir(format!("/proc/{}/task", node.pid())).expect("its threads").flatten();
    let decides =
        |thread: &std::fs::DirEntry| std::fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == "cell-apply\n");
    let thread = threads.into_iter().find(decides).expect("the thread that decides").file_name();
    let delay = format!("inject=all:delay_enter={}", stands.as_micros() * 2);
    let strace = match Strace::on(thread.to_str().expect("a number"), &["-e", "trace=all", "-e", &delay]) {
        Ok(strace) => strace,
        Err(reason) => return println!("SKIPPED: strace cannot be attached: {reason}"),
    };
    let mut beat = tokio::time::interval(Duration::from_secs(1) / a_second);
    let mut under_way = tokio::task::JoinSet::new();
    let platform = std::sync::Arc::new(platform);
    for n in 0..u32::try_from(stands.as_secs()).expect("few") * a_second {
        beat.tick().await;
        let platform = std::sync::Arc::clone(&platform);
        under_way.spawn(async move { platform.say(&format!("c{}", n % customers), &format!("{n}")).await });
    }
    let all = under_way.join_all().await;
    let status = node.get("/v1/status").json();
    drop(strace);
    assert_eq!(status["tenants"][0]["unavailable"], true, "nothing is decided, and the node says how it stands: {status}");
    let behind = status["cell"]["committed"].as_u64().zip(status["cell"]["applied"].as_u64()).map(|(c, a)| c - a).expect("numbers");
    assert!(behind >= all.len() as u64, "{behind} wait");
    assert!(all.iter().all(|taken| *taken), "{} of {} were acknowledged", all.iter().filter(|taken| **taken).count(), all.len());
    assert_eq!(reported(&platform, "failed_tries").await, 0, "by the first try");
    println!("{} pushes while nothing was decided for {stands:?}: {}", all.len(), report(&platform).await["acknowledged_after_us"]);

    // It goes on, has everything once, and an agent's one answer comes once.
    let mut desk = node.desk("Lin").await;
    let claim = take(&mut desk).await;
    soon("the answer", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("c0", "在的").await;
    assert_eq!(platform.phone("c0").await, ["在的"]);
    let mut logged = logged(customers, |path| node.get(path).json());
    logged.sort();
    let count = logged.len();
    logged.dedup();
    assert_eq!((count, logged.len()), (all.len() + 1, all.len() + 1));
}

/// Every word of the customers `c0`, `c1` and so on that stands in the log.
pub fn logged(customers: u32, read: impl Fn(&str) -> Value) -> Vec<String> {
    let mut logged = Vec::new();
    for customer in 0..customers {
        let id = conversation(AccountId(20), &format!("c{customer}"));
        let mut after = 0_u32;
        loop {
            let page = read(&format!("/v1/tenants/1/conversations/{:032x}/messages?after={after}&limit=500", id.0));
            let items = page["items"].as_array().expect("items").iter().filter(|item| item["item"] == "from_customer");
            logged.extend(items.map(|item| item["text"].as_str().expect("text").to_owned()));
            match page["next_cursor"].as_str() {
                Some(next) => after = next.parse().expect("an item's number"),
                None => break,
            }
        }
    }
    logged
}

async fn report(platform: &Platform) -> Value {
    let answered = platform.caller.call(get(&format!("{}/sim/report", platform.address)).expect("a request"), 1 << 20).await;
    serde_json::from_slice(&answered.expect("an answer").body).expect("JSON")
}

/// A count of the platform's report.
pub async fn reported(platform: &Platform, name: &str) -> u64 {
    report(platform).await[name].as_u64().expect("a count")
}

#[tokio::test]
async fn an_erased_customers_address_is_forgotten_until_they_write_again() {
    let (_dir, platform, node) = started().await;
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "订单到哪了").await);
    let claim = take(&mut desk).await;
    let path = format!("/v1/tenants/1/conversations/{}/erase", claim.conversation);
    assert_eq!(node.admin_request("POST", &path, &node.admin(), "application/json", "{}").status, 200);
    soon("a reply", desk.send_text(&claim.claim, "无法送达")).await;
    seen(&mut desk, "undelivered").await;

    assert!(platform.say("wang", "还在吗").await);
    soon("a reply", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
    assert!(!platform.phone("wang").await.contains(&"无法送达".to_owned()));
}

#[tokio::test]
async fn an_erased_customer_who_wrote_again_is_reached_after_a_restart() {
    let (dir, platform, first) = started().await;
    assert!(platform.say("wang", "订单到哪了").await);
    let waiting = first.get("/v1/tenants/1/conversations").json();
    let id = waiting["conversations"][0]["conversation"].as_str().expect("a conversation");
    let path = format!("/v1/tenants/1/conversations/{id}/erase");
    assert_eq!(first.admin_request("POST", &path, &first.admin(), "application/json", "{}").status, 200);
    assert!(platform.say("wang", "还在吗").await);
    let address = first.address();
    first.kill();

    let second = node(dir.path(), &address);
    let mut desk = second.desk("Lin").await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
}
