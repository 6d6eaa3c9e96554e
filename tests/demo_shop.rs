//! `tidegate demo --open`, by the real binary: what the viewer is promised, through the link that the browser gets.

use crate::support::node::{Answer, PATIENCE, signal};
use crate::support::run::tidegate_in;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Lines};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, DeskClient, DeskEvent, NewVisitor, WebClient, open_session};

struct Shop {
    child: Child,
    /// Kept open, so that the demo can go on printing.
    _lines: Lines<BufReader<ChildStderr>>,
    /// `tmp` is the demo's temporary directory, and `opened` has what the browser was given.
    home: tempfile::TempDir,
    printed: String,
    link: String,
    address: String,
    token: String,
}

impl Shop {
    fn open(locale: &str) -> Self {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join("tmp")).unwrap();
        for opener in ["xdg-open", "open"].map(|name| home.path().join(name)) {
            std::fs::write(&opener, "#!/bin/sh\nprintf %s \"$1\" > \"$HOME/opened\"\n").unwrap();
            std::fs::set_permissions(opener, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
        let mut command = Command::new(env!("CARGO_BIN_EXE_tidegate"));
        command.args(["demo", "--open"]).env_clear().env("LANG", locale).env("TZ", "UTC");
        command.env("PATH", home.path()).env("HOME", home.path()).env("TMPDIR", home.path().join("tmp"));
        let mut child = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let (mut lines, mut printed) = (BufReader::new(child.stderr.take().unwrap()).lines(), String::new());
        while !printed.contains("#token=") {
            let line = lines.next().unwrap_or_else(|| panic!("the demo ended:\n{printed}"));
            printed += &(line.unwrap() + "\n");
        }
        let link = printed[printed.rfind("http://").unwrap()..].trim().to_owned();
        let address = link.split('/').nth(2).unwrap().to_owned();
        let token = link.split("#token=").last().unwrap().split('&').next().unwrap().to_owned();
        Self { child, _lines: lines, home, printed, link, address, token }
    }

    fn ask(&self, method: &str, path: &str, body: &str) -> Value {
        let answer = Answer::of(&self.address, method, &format!("/v1/tenants/1/{path}"), &self.token, "application/json", body);
        assert!(answer.status < 300, "{path}: {}", answer.text);
        answer.json()
    }

    async fn get_once(&self, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
        until(path, || Some(self.ask("GET", path, "")).filter(&holds)).await
    }

    async fn visitor(&self, queue: Option<&str>) -> WebClient {
        let base = format!("http://{}", self.address);
        let session = open_session(&base, &NewVisitor { inbox: "shop".into(), ..NewVisitor::default() }).await.unwrap();
        let mut visitor = WebClient::connect(&base, &session.token, 0).await.unwrap();
        visitor.begin(&Begin { queue: queue.map(str::to_owned), ..Begin::default() }).await.unwrap();
        visitor
    }

    /// Asks as a visitor, and waits for an answer by the AI agent that has these words.
    async fn ai_answers(&self, question: &str, words: &str) {
        let mut visitor = self.visitor(None).await;
        visitor.send_text(question).await.unwrap();
        let answered = async {
            loop {
                let item = visitor.wait_for("agent").await.unwrap();
                if item.ai && item.text.contains(words) {
                    break;
                }
            }
        };
        tokio::time::timeout(PATIENCE, answered).await.expect("an answer from the FAQ");
    }

    fn stop(mut self, name: &str) {
        signal(name, &self.child.id().to_string());
        assert_eq!(self.child.wait().unwrap().code(), Some(0));
        assert_eq!(std::fs::read_dir(self.home.path().join("tmp")).unwrap().count(), 0, "nothing is left behind");
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _status = self.child.wait();
    }
}

async fn until<T>(what: &str, look: impl Fn() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(began.elapsed() < 2 * PATIENCE, "waited in vain for {what}");
        // Paces: the next look.
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

fn list<'a>(answer: &'a Value, key: &str) -> &'a [Value] {
    answer[key].as_array().unwrap_or_else(|| panic!("no {key}: {answer}"))
}

#[tokio::test]
async fn the_shop_has_a_past_a_surge_and_a_seat_for_the_viewer() {
    let began = jiff::Timestamp::now();
    let day = |ago: i64| (began - jiff::SignedDuration::from_hours(24 * ago)).strftime("%F").to_string();
    let shop = Shop::open("en_GB.UTF-8");
    until("the browser", || std::fs::read_to_string(shop.home.path().join("opened")).ok().filter(|link| *link == shop.link)).await;
    let site = shop.printed.split_whitespace().find(|word| word.starts_with("http://")).unwrap().split('/').nth(2).unwrap();
    assert!(Answer::of(site, "GET", "/", "", "", "").text.contains(&format!("http://{}/widget.js", shop.address)));

    assert_eq!(Answer::of(&shop.address, "GET", "/v1/web/inbox?inbox=shop", "", "", "").json()["email_transcripts"], true);
    assert_eq!(shop.ask("GET", "resources/inbox/shop", "")["source"], "api", "the viewer can change the inbox");

    // Every day has contacts on every channel, and the conversations of a day are those that its report counts.
    let path = format!("reports/channels?from={}&to={}&interval=day", day(14), day(1));
    let report = shop.get_once(&path, |report| report["current"] == true).await;
    // Tickets have no account. Those of the sale belong to yesterday in the first hour of a day.
    assert_eq!(list(&report, "rows").iter().filter(|row| row["account_id"] != 0).count(), 14 * 4);
    let range = format!("from={0}&to={0}&channel=wechat", day(10));
    let found = shop.ask("GET", &format!("history?{range}&items=true&limit=100"), "");
    assert_eq!(shop.ask("GET", &format!("reports/queues?{range}"), "")["total"]["contacts"], list(&found, "contacts").len());
    assert!(found.to_string().contains("That solved it"), "{found}");

    // The forecast needs no warming up, and says that the plan helps.
    let forecast = &shop.ask("POST", "what-if", &json!({"proposal": {"peak_plans": {"backup-team": 60}}}).to_string())["forecast"];
    assert!(forecast["change"]["total"]["service_level"]["median"].as_f64() > Some(0.1), "{forecast}");
    // More customers than the agents for orders have room for, so that some wait whatever the traffic does.
    for _ in 0..18 {
        shop.visitor(Some("orders")).await;
    }
    shop.ask("POST", "peak-plans/backup-team/on", r#"{"lasts_s": 3600}"#);
    shop.visitor(Some("orders")).await;

    shop.ai_answers("Do you ship abroad?", "European Union").await;
    shop.ai_answers("Where is my order?", "order number").await;
    for (path, key) in [("campaigns", "campaigns"), ("workforce/data", "files"), ("orders", "orders")] {
        shop.get_once(path, |found| !list(found, key).is_empty()).await;
    }
    assert_eq!(shop.ask("GET", "resources/document/candles", "")["source"], "api");
    let seat = shop.ask("POST", "seats/1/token", "{}");
    let mut desk = DeskClient::sign_in(&format!("http://{}", shop.address), seat["token"].as_str().unwrap()).await.unwrap();
    desk.ready().await.unwrap();
    let offered = async { while !matches!(desk.next_event().await.unwrap(), DeskEvent::Offered(_)) {} };
    tokio::time::timeout(PATIENCE, offered).await.expect("an offer for the team lead");
    desk.sign_out().await.unwrap();

    // Since the start, customers of each channel have been answered, and the backup team has taken orders.
    let is_taken = |found: &Value| list(found, "contacts").iter().any(|contact| !contact["assigned_ms"].is_null());
    for filter in ["channel=wechat", "channel=email", "channel=voice", "channel=web", "queue=backup"] {
        shop.get_once(&format!("history?from={}&{filter}", began.strftime("%FT%TZ")), is_taken).await;
    }
    shop.stop("TERM");
}

#[tokio::test]
async fn a_chinese_locale_gets_a_chinese_shop() {
    let shop = Shop::open("zh_CN.UTF-8");
    assert!(shop.printed.contains("雾与花") && shop.link.contains("?lang=zh"), "{}", shop.printed);
    shop.ai_answers("运费多少钱", "包邮").await;
    shop.get_once("history?items=true&queue=orders", |found| found.to_string().contains("我是客服")).await;
    shop.stop("INT");
}

#[test]
fn with_a_flag_about_the_recorded_day_it_still_plays_that_day() {
    tidegate_in(["demo", "--open", "--day", "1999-01-01"], &[("PATH", "")]).ends(3, &["1999-01-01"]);
}
