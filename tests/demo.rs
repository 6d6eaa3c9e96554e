//! `tidegate demo` on slices of the real day, by the real binary: its figures, its keys, and its refusals.
//!
//! The whole day is `./verify`'s part `demo`. Expected rows were counted in the trace by awk, not by the reader under test:
//! `zcat … | awk -F, '$1 == "1999-05-23" { print int($5 / 3600) }' | sort -n | uniq -c`.

use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::path::Path;

/// Rows of 23 May 1999 that enter the voice response unit between 20:00 and 21:00: the storm's first hour.
const ROWS_20_21: u64 = 281;

fn slice(hours: &str, dir: &Path, more: &[&str]) -> Ran {
    let (picture, log) = (dir.join("day.svg"), dir.join("log"));
    let paths = ["--picture", picture.to_str().expect("UTF-8"), "--dir", log.to_str().expect("UTF-8")];
    tidegate([&["demo", "--hours", hours, "--speed", "500", "--json"], &paths[..], more].concat())
}

#[test]
fn the_storms_first_hour_holds_every_promise() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let ran = slice("20-21", dir.path(), &[]).ends(0, &["1999-05-23: 281 rows"]);
    let figures: Value = serde_json::from_str(&ran.out).expect("nothing but JSON on standard output");
    assert_eq!(figures["rows"], ROWS_20_21);
    for key in ["lost", "double_assignments", "over_capacity", "unowned"] {
        assert_eq!(figures[key], 0, "{key}");
    }
    assert_eq!(figures["parity"]["mismatches"], 0);
    assert!(figures["parity"]["decisions"].as_u64() > Some(100), "{}", figures["parity"]);
    let exits = figures["exits"].as_object().expect("exits");
    assert_eq!(exits.values().filter_map(Value::as_u64).sum::<u64>(), ROWS_20_21, "each row leaves by exactly one exit: {exits:?}");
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
    assert_eq!((&figures["rows"], &figures["parity"]["mismatches"]), (&json!(ROWS_20_21), &json!(0)));
    assert!(figures["parity"]["decisions"].as_u64() > Some(100), "{}", figures["parity"]);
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
    let ran = slice("7-8", dir.path(), &["--lang", "zh"]).ends(0, &["每一行是一个真实连接"]);
    let figures: Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!((&figures["rows"], &figures["lost"]), (&json!(47), &json!(0)));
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
    std::fs::write(&trace, format!("{head}\n1999-05-23,PS,0,0,867,23,,0,HANG,,0,\n1999-05-23,PS,0,0,noon,23,,0,HANG,,0,\n"))
        .expect("written");
    let ran = slice("0-1", dir.path(), &["--trace", trace.to_str().expect("UTF-8")]).ends(0, &["day.csv:3", "vru_entry_s"]);
    assert_eq!(serde_json::from_str::<Value>(&ran.out).expect("JSON")["rows"], 1);
}
