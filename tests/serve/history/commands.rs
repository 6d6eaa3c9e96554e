//! `tidegate report`, and the commands that read a running node with `--at`: they agree with the stopped node's log.

use super::{ALWAYS, Centre, Embedded, customer, fields, get, lin, serve, serve_new};
use crate::serve::ai::{heard, served};
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon, take};
use crate::support::node::{Answer, Node, Serve};
use crate::support::postgres::Postgres;
use crate::support::run::{Ran, tidegate};
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use tidegate_channels::client::{Begin, WebClient};

const RULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/review/rules.toml");

/// Runs a command line, whose words are separated by spaces, with further arguments.
fn run(line: &str, more: &[&Path]) -> Ran {
    let words = line.split(' ').map(|word| if word == "RULES" { RULES } else { word });
    tidegate(words.map(Path::new).chain(more.iter().copied()))
}

fn at(base: &str, token: &Path, line: &str) -> Ran {
    run(&format!("{line} --at {base} --token-file"), &[token])
}

/// The result without `input`, which names the files that were read.
#[track_caller]
fn json_of(ran: Ran) -> Value {
    let mut result: Value = serde_json::from_str(&ran.ends(0, &[]).out).expect("JSON");
    result.get_mut("input").map(Value::take);
    result
}

/// What `outcomes`, `review` and `calibrate` print, without the time of the report.
fn results(run: impl Fn(&str) -> Ran) -> [Value; 3] {
    let mut results = ["outcomes --json", "review --rules RULES --json", "calibrate --json"].map(|line| json_of(run(line)));
    results[0]["tenants"][0]["at"].take();
    results
}

/// Stops the node, and returns the results, which are the same before and after.
fn same_when_stopped(node: Node, token: &Path, dir: &Path) -> [Value; 3] {
    let running = results(|line| at(&node.base(), token, line));
    assert!(node.terminate().0.success());
    for (running, stopped) in running.iter().zip(results(|line| run(line, &[dir]))) {
        assert_eq!(*running, stopped);
    }
    running
}

/// A file with a new planner's token, which may be limited to one tenant.
fn planner_token(centre: &Centre, base: &str, tenant: Option<u32>) -> PathBuf {
    let mut wanted = json!({ "name": "plans", "role": "planner" });
    tenant.into_iter().for_each(|tenant| wanted["tenant"] = tenant.into());
    let made =
        Answer::of(base.trim_start_matches("http://"), "POST", "/v1/tokens", Site::ADMIN, "application/json", &wanted.to_string());
    let file = centre.site.path("plans.token");
    std::fs::write(&file, made.json()["token"].as_str().expect(&made.text)).expect("written");
    file
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shift_gives_the_same_results_as_its_log() {
    let centre = Centre::new(None);
    centre.site.edit("policy.toml", "[desk]", "[[order_kind]]\nname = 'refund'\nqueue = 'support'\n[desk]");
    let node = centre.site.start();
    // More than one page of transcripts.
    for _ in 0..21 {
        let mut impatient = node.customer().await;
        for _ in 0..10 {
            soon("begin", impatient.begin(&Begin::default())).await;
            soon("leave", impatient.leave()).await;
        }
    }
    let mut lin = node.desk("Lin").await;
    let mut happy = serve_new(&node, &mut lin, "hello").await;
    soon("an answer", happy.answer(211, "satisfied", 5)).await;

    let mut angry = node.customer().await;
    soon("a bot", angry.begin(&Begin { with_bot: true, ..Begin::default() })).await;
    soon("a message", angry.send_text("I will call my lawyer")).await;
    soon("an agent", angry.request_agent(&Begin::default())).await;
    let claim = take(&mut lin).await;
    soon("a reply", lin.send_text(&claim.claim, "What is your password?")).await;
    soon("a ticket", lin.act(json!({ "type": "order", "claim": claim.claim, "kind": "refund", "text": "20 back" }))).await;
    let ticket = take(&mut lin).await;
    for claim in [&claim, &ticket] {
        soon("end", lin.end(&claim.claim)).await;
        soon("wrap-up", lin.wrap_up(&claim.claim, "solved")).await;
    }
    soon("an answer", angry.answer(ticket.contact, "solved", 1)).await;
    // The first customer comes again, stays, and only now answers about the first contact.
    meet(&mut happy, &mut lin).await;
    soon("a message", happy.send_text("hello again")).await;
    soon("an answer", happy.answer(211, "solved", 0)).await;

    get(&node.base(), "history");
    let [outcomes, review, calibrated] = same_when_stopped(node, &centre.site.path("ops.token"), &centre.site.path("data"));
    let tenant = &outcomes["tenants"][0];
    assert_eq!(fields(&tenant["all"], ["contacts", "served", "repeated"]), json!([212, 2, 1]));
    assert_eq!(fields(&tenant["orders"], ["made", "solved"]), json!([1, { "n": 1, "of": 1 }]));
    assert_eq!(fields(&review, ["conversations", "open"]), json!([213, 1]));
    assert!(review["findings"].as_array().expect("findings").iter().any(|finding| finding["rule"] == "secret-asked"), "{review}");
    assert_eq!(calibrated["asked"], 213);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agents_work_gives_the_same_results_as_its_log() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (data, token) = (dir.path().join("data"), dir.path().join("token"));
    let node = Serve::on(&data).arg("--ai").start();
    std::fs::write(&token, node.admin()).expect("written");
    let mut lin = node.desk("Lin").await;
    for (question, wants_agent) in [("How do I track my order?", false), ("运费多少钱？", false), ("Is shipping free?", true)]
    {
        let mut page = served(&node).await;
        soon("a question", page.send_text(question)).await;
        heard(&mut page).await;
        if wants_agent {
            soon("a request", page.send_text("agent")).await;
            let claim = take(&mut lin).await;
            soon("end", lin.end(&claim.claim)).await;
        } else {
            soon("leave", page.leave()).await;
        }
    }
    until("the AI agent's wrap-ups", || {
        let page = node.get("/v1/tenants/1/history").json();
        let contacts = page["contacts"].as_array().filter(|contacts| contacts.len() == 3 && page["current"] == true)?;
        contacts.iter().all(|contact| contact["segments"][0]["disposition"].is_string()).then_some(())
    });
    let [outcomes, review, calibrated] = same_when_stopped(node, &token, &data);
    let tenant = &outcomes["tenants"][0];
    assert_eq!(fields(&tenant["all"]["containment"], ["had", "contained", "handed_over"]), json!([3, 2, 1]));
    assert_eq!(fields(&tenant["intents"][0], ["had", "questions"]), json!([3, 4]));
    assert_ne!(tenant["intents"][0]["intent"], "(no intent recorded)");
    assert!(review["messages"]["machines"].as_u64() >= Some(3), "{review}");
    assert_eq!(calibrated["ai"]["all"]["contacts"], 3);
}

/// Contacts at 17:10 UTC from 1 to 9 October: two on odd days and one on even days. Only the first customer comes again, on the
/// third day. The server that is returned runs at noon on the day `today` of that month.
async fn nine_days(centre: &Centre, today: u8) -> Embedded {
    let mut first = None;
    for day in 1..=9 {
        let server = centre.start_at(&format!("2026-10-0{day}T17:10:00Z")).await;
        let (base, mut desk) = (server.base(), lin(&server).await);
        for number in 0..1 + day % 2 {
            let mut page = match &first {
                Some(token) if (day, number) == (3, 0) => soon("a page", WebClient::connect(&base, String::as_str(token), 0)).await,
                _ => customer(&base).await,
            };
            first.get_or_insert(page.token().to_owned());
            serve(&mut page, &mut desk, "hello").await;
        }
        server.drain().await.expect("drained");
    }
    for day in 10..today {
        centre.start_at(&format!("2026-10-{day}T17:10:00Z")).await.drain().await.expect("drained");
    }
    let server = centre.start_at(&format!("2026-10-{today}T12:00:00Z")).await;
    get(&server.base(), "history");
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn the_range_selects_contacts_by_the_day_of_the_zone() {
    let centre = Centre::new(None);
    let server = nine_days(&centre, 18).await;
    let (base, token) = (server.base(), centre.site.path("ops.token"));
    for (range, contacts, repeated) in [
        ("--from 2020-01-01", 14, 1),
        // The customer's return lies after the range.
        ("--to 2026-10-02", 3, 1),
        ("--to 2026-10-02 --zone Asia/Shanghai", 2, 1),
        ("--from 2026-10-04 --to 2026-10-04 --zone +08:00", 2, 0),
        ("--from 2026-10-08T18:00:00Z --to 2026-10-10T00:00:00+02:00", 2, 0),
    ] {
        let [outcomes, review, calibrated] = results(|line| at(&base, &token, &format!("{line} {range}")));
        let counts = fields(&outcomes["tenants"][0]["all"], ["contacts", "repeated", "no_repeat_7d"]);
        assert_eq!(counts, json!([contacts, repeated, contacts - repeated]), "{range}");
        let from = if range.contains("--from") { "" } else { " --from 2020-01-01" };
        let report = json_of(at(&base, &token, &format!("report queues --json {range}{from}")));
        assert_eq!([&review["conversations"], &calibrated["asked"], &report["total"]["offered"]], [&json!(contacts); 3], "{range}");
    }
    at(&base, &token, "calibrate --from 2026-10-10").ends(3, &["no contact asked for an agent in this range"]);

    let planner = planner_token(&centre, &base, None);
    assert_eq!(json_of(at(&base, &planner, "calibrate --json"))["asked"], 14);
    at(&base, &planner, "review --rules RULES").ends(3, &["403", "--token-file"]);
    let running = results(|line| at(&base, &token, line));
    server.drain().await.expect("drained");
    until("the directory to be free", || tidegate_journal::RealDisk::open(centre.site.path("data/keys")).ok().map(drop));
    assert_eq!(running, results(|line| run(line, &[&centre.site.path("data")])));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forecast_equals_that_of_the_same_intervals_in_a_file() {
    let centre = Centre::new(None);
    let server = nine_days(&centre, 12).await;
    let (base, token, file) = (server.base(), centre.site.path("ops.token"), centre.site.path("intervals.csv"));
    let page = get(&base, &format!("history?{ALWAYS}"));
    // In Shanghai the contacts come at 01:10, from 2 to 10 October.
    let mut days = [(0, 0); 20];
    for contact in page["contacts"].as_array().expect("contacts") {
        let ms = |name: &str| contact[name].as_u64().expect("a number");
        let began = jiff::Timestamp::from_millisecond(ms("began_ms").cast_signed()).expect("a time");
        let (count, handle_ms) = &mut days[began.in_tz("Asia/Shanghai").expect("a zone").day() as usize];
        (*count, *handle_ms) = (*count + 1, *handle_ms + ms("talk_ms") + ms("wrap_up_ms"));
    }
    for (range, minutes, wanted) in [("--interval 5", 5, 2..=11), ("--from 2026-10-03 --to 2026-10-10", 30, 3..=10)] {
        let mut text = "queue,interval_start,offered,handle_s\n".to_owned();
        for (day, minute) in wanted.clone().flat_map(|day| (0..1_440).step_by(minutes).map(move |minute| (day, minute))) {
            let (offered, handle_ms) = if (minute..minute + minutes).contains(&70) { days[day] } else { (0, 0) };
            let handle_s = if offered > 0 { (handle_ms as f64 / 1e3).to_string() } else { String::new() };
            writeln!(text, "sales,2026-10-{day:02} {:02}:{:02},{offered},{handle_s}", minute / 60, minute % 60).expect("written");
        }
        std::fs::write(&file, text).expect("written");
        let line = "forecast --json --samples 20 --days 2 --zone Asia/Shanghai";
        let forecast = json_of(at(&base, &token, &format!("{line} {range}")));
        assert_eq!(forecast["series"][0]["history"]["days"], wanted.count());
        assert_eq!(forecast, json_of(run(line, &[&file])), "{range}");
    }
    let daily = json_of(at(&base, &token, "forecast --json --interval 1440 --to 2026-10-09"));
    assert_eq!(fields(&daily["series"][0]["history"], ["from", "until"]), json!(["2026-10-01", "2026-10-09"]));
    assert_eq!(json_of(at(&base, &token, "forecast --json --today --zone +08:00"))["series"][0]["days"][0]["date"], "2026-10-12");
    at(&base, &token, "forecast --to 2026-10-03").ends(3, &["fewer than eight complete days", "widen the range"]);
    at(&base, &token, "forecast --from 2026-10-15").ends(3, &["no contact asked for an agent in this range"]);
    at(&base, &token, "forecast --interval 20").ends(3, &["5, 15, 30, 60 or 1440"]);
    server.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_is_a_table_json_or_a_file() {
    let centre = Centre::new(None);
    centre.site.edit("tidegate.toml", "name = \"Lin\"", "name = \"林\\u001b[2J\\u202e\"");
    let server = centre.start_at("2026-10-01T09:10:00Z").await;
    let (base, token) = (server.base(), centre.site.path("ops.token"));
    let mut impatient = customer(&base).await;
    soon("begin", impatient.begin(&Begin { queue: Some("support".into()), ..Begin::default() })).await;
    soon("leave", impatient.leave()).await;
    serve(&mut customer(&base).await, &mut lin(&server).await, "hello").await;
    let expected = get(&base, "reports/queues?within_s=30");

    // The first words of each line of the table.
    let table = |line: &str, words: usize| {
        let out = at(&base, &token, line).ends(0, &[]).out;
        assert!(!out.contains(['\u{1b}', '\u{202e}']), "{out:?}");
        out.lines().skip(2).map(|line| line.split_whitespace().take(words).collect::<Vec<_>>().join(" ")).collect::<Vec<_>>()
    };
    let queues = [
        "queue contacts open offered answered abandoned SL",
        "sales 1 0 1 1 0 100.0",
        "support 1 0 1 0 1 0.0",
        "total 2 0 2 1 1 50.0",
    ];
    assert_eq!(table("report queues", 7), queues);
    assert_eq!(table("report queues --queue support --lang zh", 2), ["技能组 会话数", "support 1", "合计 1"]);
    assert_eq!(
        table("report channels --channel web --interval 1h --zone Asia/Shanghai", 4)[1],
        "2026-10-01T17:00:00+08:00 shop web 2"
    );
    assert_eq!(table("report agents --agent 1", 4)[..2], ["agent name offered answered", "1 林?[2J? 1 1"]);
    assert_eq!(table("report agents --lang zh --to 2026-09-01", 2), ["坐席 姓名", "合计 0"]);
    assert_eq!(json_of(at(&base, &token, "report queues --within 30 --json")), expected);

    let written = |name: &str| {
        let file = centre.site.path(name);
        let line = format!("report queues --within 30 --at {base} --token-file");
        assert_eq!(run(&line, &[&token, Path::new("-o"), &file]).ends(0, &[]).out, "");
        std::fs::read(file).expect("a file")
    };
    assert_eq!(serde_json::from_slice::<Value>(&written("report.json")).expect("JSON"), expected);
    let csv = String::from_utf8(written("report.CSV")).expect("UTF-8");
    assert!(csv.starts_with("\u{feff}start,queue,contacts,") && csv.contains("\n2026-10-01T00:00:00+00:00,support,1,"), "{csv}");
    assert!(written("report.xlsx").starts_with(b"PK"));
    server.drain().await.expect("drained");
}

#[test]
fn errors_say_what_to_do() {
    let centre = Centre::new(Some(Postgres::new()));
    let node = centre.site.start();
    let (base, token) = (node.base(), centre.site.path("ops.token"));
    get(&base, "history");
    for (line, code, words) in [
        ("report queues --from yesterday", 2, "write a date such as 2026-11-11"),
        ("outcomes --to 2026-02-30 --lang zh", 2, "请写日期"),
        ("report queues -o report.pdf", 2, "name a .csv, .xlsx or .json file"),
        ("outcomes --learn tidegate.toml", 2, "cannot be used with"),
        ("calibrate calls.csv", 2, "cannot be used with"),
        ("forecast --from genesys", 2, "with --at, --from takes a date"),
        ("report queues --from 2026-11-12 --to 2026-11-10", 3, "--to: the range ends before it begins"),
        ("report queues --zone +05:30", 3, "--zone: give this zone by its name"),
        ("report queues --queue a&b", 3, "--queue: the tenant has never had a queue of this name"),
        ("report queues --channel fax --lang zh", 3, "--channel: 没有此名称"),
        ("report queues --tenant 7", 3, "404"),
    ] {
        assert_eq!(at(&base, &token, line).ends(code, &[words]).out, "");
    }
    run("forecast intervals.csv --from 2026-11-01", &[]).ends(2, &["a date in --from needs --at"]);
    run("outcomes data --from 2026-11-01", &[]).ends(2, &["cannot be used with"]);
    run("outcomes", &[]).ends(2, &["<DIR>"]);

    let (limited, wrong) = (planner_token(&centre, &base, Some(1)), centre.site.path("wrong.token"));
    at(&base, &limited, "report queues").ends(3, &["name it with --tenant"]);
    assert_eq!(json_of(at(&base, &limited, "report queues --tenant 1 --json"))["current"], true);
    at(&base, &wrong, "report queues").ends(3, &["wrong.token cannot be read", "--token-file"]);
    std::fs::write(&wrong, "wrong-0123456789abcdef0123456789abcdef").expect("written");
    at(&base, &wrong, "outcomes").ends(3, &["401", "check the token in --token-file"]);

    centre.postgres.as_ref().expect("a server").stop();
    at(&base, &token, "report agents").ends(1, &["503", "the history database cannot be read"]);
    at(&base, &token, "forecast --lang zh").ends(1, &["无法读取历史数据库"]);
    assert!(node.terminate().0.success());
    at(&base, &token, "report queues").ends(1, &["no node answers at", "check --at"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_history_that_is_behind_gives_one_warning() {
    let answer = json!({ "current": false, "contacts": [], "rows": [], "tenants": [{ "tenant": 1 }, { "tenant": 2 }] });
    let mock = axum::Router::new().fallback(move || std::future::ready(axum::Json(answer.clone())));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let base = format!("http://{}", listener.local_addr().expect("an address"));
    let serving = tokio::spawn(axum::serve(listener, mock).into_future());
    let site = Site::new();
    for line in ["report queues --tenant 1", "review --rules RULES"] {
        let err = at(&base, &site.path("ops.token"), line).ends(0, &[]).err;
        assert_eq!(err.matches("the history is behind the node").count(), 1, "{err}");
    }
    at(&base, &site.path("ops.token"), "report queues").ends(3, &["the node has the tenants 1, 2; choose one"]);
    serving.abort();
}
