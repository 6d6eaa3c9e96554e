//! `tidegate demo` on single hours, by the real binary: its figures, its keys, its summary and its refusals.
//!
//! The whole day is `./verify`'s part `demo`.

use crate::support::run::{Ran, tidegate};
use flate2::read::GzDecoder;
use serde_json::{Value, json};
use std::path::Path;

/// Rows of the generated 23 May in one hour, counted in the example file without the reader under test.
fn rows_in(hour: u64) -> u64 {
    let file = std::fs::File::open(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/bank-1999/generated-week.csv.gz"));
    let text = std::io::read_to_string(GzDecoder::new(file.expect("the example file"))).expect("gzip");
    let entries = text.lines().filter(|line| line.starts_with("1999-05-23")).filter_map(|line| line.split(',').nth(4));
    entries.filter(|seconds| seconds.parse::<u64>().expect("seconds") / 3_600 == hour).count() as u64
}

fn slice(hours: &str, dir: &Path, more: &[&str]) -> Ran {
    play(hours, dir, &[&["--json"], more].concat())
}

fn play(hours: &str, dir: &Path, more: &[&str]) -> Ran {
    let (picture, log) = (dir.join("day.svg"), dir.join("log"));
    let paths = ["--picture", picture.to_str().expect("UTF-8"), "--dir", log.to_str().expect("UTF-8")];
    tidegate([&["demo", "--hours", hours, "--speed", "500"], &paths[..], more].concat())
}

#[test]
fn an_hour_of_sip_calls_balances_and_replays() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let figures: Value =
        serde_json::from_str(&slice("10-11", dir.path(), &["--voice"]).ends(0, &["real SIP call"]).out).expect("JSON");
    let exits = figures["exits"].as_object().expect("exits");
    assert_eq!(exits.values().filter_map(Value::as_u64).sum::<u64>(), rows_in(10), "{exits:?}");
    assert_eq!([&figures["lost"], &figures["double_assignments"], &figures["parity"]["mismatches"]], [0; 3]);
    assert!(exits["served"].as_u64() > Some(rows_in(10) / 3), "{exits:?}");
}

#[test]
fn an_agents_next_shift_waits_for_a_contact_that_runs_past_midnight() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (trace, picture) = (dir.path().join("night.csv"), dir.path().join("night.svg"));
    let rows = "day,type,priority,customer,vru_entry_s,vru_s,q_start_s,q_s,outcome,ser_start_s,ser_s,agent\n\
                1999-05-16,PS,2,1,86000,4,,0,AGENT,86004,1500,A01\n\
                1999-05-17,PS,2,2,60,4,,0,AGENT,64,60,A01\n\
                1999-05-17,PS,2,3,1800,4,,0,AGENT,1804,600,A01\n";
    std::fs::write(&trace, rows).expect("written");
    let [trace, picture] = [&trace, &picture].map(|path| path.to_str().expect("UTF-8"));
    let ran = tidegate(["demo", "--week", "--speed", "500", "--json", "--trace", trace, "--picture", picture]).ends(0, &[]);
    let figures: Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!([&figures["rows"], &figures["lost"]], [3, 0]);
}

#[test]
fn the_storms_first_hour_holds_every_promise() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let ran = slice("20-21", dir.path(), &[]).ends(0, &["generated traffic", &format!("1999-05-23: {} contacts", rows_in(20))]);
    let figures: Value = serde_json::from_str(&ran.out).expect("nothing but JSON on standard output");
    assert_eq!((&figures["rows"], &figures["source"]), (&json!(rows_in(20)), &json!("generated")));
    for key in ["lost", "double_assignments", "over_capacity", "unowned"] {
        assert_eq!(figures[key], 0, "{key}");
    }
    assert_eq!(figures["parity"]["mismatches"], 0);
    assert!(figures["parity"]["decisions"].as_u64() > Some(100), "{}", figures["parity"]);
    let exits = figures["exits"].as_object().expect("exits");
    assert_eq!(
        exits.values().filter_map(Value::as_u64).sum::<u64>(),
        rows_in(20),
        "each row leaves by exactly one exit: {exits:?}"
    );
    for key in ["offer_ms", "commit_ms"] {
        for quantile in ["p50", "p99"] {
            assert!(figures[key][quantile].is_number(), "{key}.{quantile} in {}", figures[key]);
        }
    }
    // Microseconds that people wait for, and no bound of a histogram.
    for key in ["offer_ms", "accept_ms", "acknowledged_ms"] {
        let quantile = |name: &str| figures[key][name].as_f64().expect("a number");
        assert!(quantile("p50") > 0.02 && quantile("p50") < quantile("max"), "{key}: {}", figures[key]);
    }
    assert!(figures["flush_ms"]["n"].as_u64() > Some(0), "the disk is measured beside them: {}", figures["flush_ms"]);
    let digest = figures["digest"].as_str().expect("a digest");
    assert_eq!(digest.len(), 16, "{digest}");

    // The digest is this run's, and the log that it left gives it again.
    let log = dir.path().join("log");
    let log = log.to_str().expect("UTF-8");
    let replayed = tidegate(["replay", log, "--json"]).ends(0, &[]);
    let replayed: Value = serde_json::from_str(&replayed.out).expect("JSON");
    assert_eq!(replayed["tenants"][0]["decisions_digest"], digest);
    assert_eq!(replayed["tenants"][0]["exits"]["served"], exits["served"]);
    assert_eq!(replayed["decisions"], figures["parity"]["decisions"]);
    assert_eq!(replayed["unreadable"], json!([]));
    tidegate(["journal", "verify", log]).ends(0, &[]);
    let picture = std::fs::read_to_string(dir.path().join("day.svg")).expect("a picture");
    assert!(picture.starts_with("<svg") && picture.trim_end().ends_with("</svg>"), "{}", &picture[..80.min(picture.len())]);
    assert!(picture.contains("Generated traffic") && picture.contains("Mandelbaum"));

    // One byte of it changed on the disk, in the middle of what was acknowledged: found by name, and never passed over.
    let first = dir.path().join("log/wal-00000001.seg");
    let mut bytes = std::fs::read(&first).expect("the log's first file");
    let middle = bytes.iter().rposition(|byte| *byte != 0).expect("it holds something") / 2;
    bytes[middle] ^= 0x10;
    std::fs::write(&first, bytes).expect("written");
    let verified = tidegate(["journal", "verify", log]).ends(1, &["cannot be read"]);
    assert!(verified.out.contains("damaged: "), "{}", verified.out);
    tidegate(["replay", log]).ends(1, &["cannot be read"]);
}

/// Three nodes, and the one that leads is killed three times in the hour: the ledger closes, and all logs decide the same.
#[test]
fn the_hour_goes_on_while_leaders_die() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let picture = dir.path().join("day.svg");
    let picture = picture.to_str().expect("UTF-8");
    let ran = tidegate(["demo", "--cluster", "3", "--kill", "--hours", "20-21", "--speed", "150", "--json", "--picture", picture]);
    let ran = ran.ends(0, &["the leader was killed"]);
    assert_eq!(ran.err.matches("the leader was killed").count(), 3, "{}", ran.err);
    let figures: Value = serde_json::from_str(&ran.out).expect("nothing but JSON on standard output");
    for key in ["lost", "double_assignments", "over_capacity", "unowned"] {
        assert_eq!(figures[key], 0, "{key}");
    }
    assert_eq!((&figures["rows"], &figures["parity"]["mismatches"]), (&json!(rows_in(20)), &json!(0)));
    assert!(figures["parity"]["decisions"].as_u64() > Some(100), "{}", figures["parity"]);
    assert_eq!(figures["reports_checked"], 3);
}

/// The demo itself compares each node's reports with its clients' records.
fn with_postgres_and_an_outage(options: &str) {
    let (dir, server) = (tempfile::tempdir().expect("a temporary directory"), crate::support::postgres::Postgres::new());
    let line =
        format!("demo --cluster 3 --kill --json {options} --history {} --picture {}/day.svg", server.url(), dir.path().display());
    let playing = std::thread::spawn(move || tidegate(line.split(' ')));
    let stored = || server.query("SELECT count(*) FROM pg_stat_user_tables WHERE relname = 'segment' AND n_tup_ins > 20");
    crate::support::sip::until("some contacts", || (stored() == "1").then_some(()));
    server.stop();
    // Paces: the outage lasts while calls go on and a leader dies.
    std::thread::park_timeout(std::time::Duration::from_secs(8));
    server.start("");
    let figures: Value = serde_json::from_str(&playing.join().expect("it ends").ends(0, &[]).out).expect("JSON");
    assert_eq!(
        (&figures["reports_checked"], figures["rows"].to_string()),
        (&json!(3), server.query("SELECT count(*) FROM contacts"))
    );
}

#[test]
fn the_hours_reports_hold_on_postgres_while_leaders_and_the_database_die() {
    with_postgres_and_an_outage("--hours 20-21 --speed 150");
}

mod nightly {
    #[test]
    fn the_days_reports_hold_on_postgres_while_leaders_and_the_database_die() {
        super::with_postgres_and_an_outage("--speed 480");
    }
}

/// An AI agent beside people: every customer's story ends where it must, and the figures say nothing that nobody said.
#[test]
fn an_ai_agent_and_people_serve_everybody() {
    let ran = tidegate(["demo", "--ai", "--json"]).ends(0, &["over real connections"]);
    let figures: Value = serde_json::from_str(&ran.out).expect("nothing but JSON on standard output");
    assert_eq!((&figures["customers"], &figures["open"], &figures["broken"]), (&json!(14), &json!(0), &json!([])));
    // What the log says: eleven were served, three of whom said when they were asked that it is solved, and one that it is not.
    let outcomes = &figures["outcomes"];
    let [served, confirmed, no_repeat, unconfirmed] =
        ["served", "confirmed", "no_repeat_7d", "unconfirmed"].map(|name| outcomes["all"][name].as_u64().expect(name));
    assert_eq!((served, confirmed, no_repeat, unconfirmed), (11, 3, 0, 8), "{outcomes}");
    assert_eq!(outcomes["all"]["surveys"]["solved"], json!({ "n": 3, "of": 4 }));
    assert_eq!(outcomes["hand_overs"], json!({ "asked": 2, "topic": 1, "approval": 2, "mood": 1, "misses": 1 }));
    assert_eq!(figures["exits"]["customer_left"], 3);
    assert_eq!(figures["drafts"], json!({ "sent": 1, "changed": 2 }));
    assert!(
        figures["review"]["findings"].as_array().is_some_and(|findings| findings.iter().any(|one| one["rule"] == "angry-customer"))
    );
    assert!(figures["review"]["messages"]["machines"].as_u64() > Some(10), "{}", figures["review"]["messages"]);
    assert_eq!(figures["parity"]["mismatches"], 0);
}

/// Chinese for people; the figures for machines have one language.
#[test]
fn a_quiet_hour_in_chinese() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let ran = slice("7-8", dir.path(), &["--lang", "zh"]).ends(0, &["模拟生成的话务"]);
    let figures: Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!((&figures["rows"], &figures["lost"]), (&json!(rows_in(7)), &json!(0)));
}

#[test]
fn the_summary_is_short_and_details_need_verbose() {
    let printed = |more: &[&str]| play("7-8", tempfile::tempdir().expect("a temporary directory").path(), more).ends(0, &[]).out;
    let english = ["generated", "Abandonment rate", "Service level", "(ASA)", "All checks passed", "Mandelbaum"];
    let chinese = ["模拟生成", "放弃率", "服务水平", "平均应答时长", "全部检查通过", "Mandelbaum"];
    for (lang, contacts, words) in [("en", "Contacts", english), ("zh", "会话总数", chinese)] {
        let out = printed(&["--lang", lang]);
        assert!(words.iter().all(|word| out.contains(word)) && out.lines().count() <= 20, "{out}");
        assert!(!["{", "p99", "Commit", "abandoned_"].iter().any(|detail| out.contains(detail)), "{out}");
        let rows = rows_in(7).to_string();
        assert!(out.lines().any(|line| line.split_whitespace().eq([contacts, &rows, &rows, &rows])), "{out}");
    }
    let out = printed(&["--verbose"]);
    assert!(["p99", "Commit", "digest", "All checks passed"].iter().all(|word| out.contains(word)), "{out}");
}

#[test]
fn the_ai_summary_counts_who_completed_each_conversation() {
    let out = tidegate(["demo", "--ai"]).ends(0, &[]).out;
    let lines = ["14  conversations", "3  completed by the AI agent", "8  completed by a human agent", "3  left after"];
    assert!(lines.iter().all(|line| out.contains(line)) && out.contains("All checks passed"), "{out}");
    assert!(!out.contains(['{', '_']), "{out}");
}

/// The bank's own file. awk counts 281 rows in this hour: `$6 == 990523 && $7 ~ /^20:/`.
#[test]
fn the_real_storms_first_hour_plays_from_the_original_file() {
    let path = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join("anonymous-bank/may.txt.gz"));
    let Some(path) = path.filter(|path| path.exists()) else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with anonymous-bank/may.txt.gz");
    };
    let dir = tempfile::tempdir().expect("a temporary directory");
    let ran = slice("20-21", dir.path(), &["--trace", path.to_str().expect("UTF-8")]).ends(0, &["1999-05-23: 281 contacts"]);
    assert!(!ran.err.contains("generated") && !ran.err.contains("skipped"), "{}", ran.err);
    let figures: Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!([&figures["rows"], &figures["lost"], &figures["parity"]["mismatches"]], [281, 0, 0]);
}

#[test]
fn a_directory_that_holds_something_is_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    std::fs::create_dir(dir.path().join("log")).expect("made");
    std::fs::write(dir.path().join("log/precious"), "mine").expect("written");
    let ran = slice("7-8", dir.path(), &[]);
    assert!(ran.err.contains("is not empty; name an empty directory"), "{}", ran.err);
    assert_eq!(std::fs::read_to_string(dir.path().join("log/precious")).expect("still there"), "mine");
}

#[test]
fn a_bad_row_is_named_and_the_others_are_played() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let trace = dir.path().join("day.csv");
    let head = "day,type,priority,customer,vru_entry_s,vru_s,q_start_s,q_s,outcome,ser_start_s,ser_s,agent";
    std::fs::write(&trace, format!("{head}\n1999-05-23,PS,0,0,600,10,,0,HANG,,0,\n1999-05-23,PS,0,0,noon,23,,0,HANG,,0,\n"))
        .expect("written");
    let ran = slice("0-1", dir.path(), &["--trace", trace.to_str().expect("UTF-8")]).ends(0, &["day.csv:3", "vru_entry_s"]);
    assert_eq!(serde_json::from_str::<Value>(&ran.out).expect("JSON")["rows"], 1);
}
