//! `tidegate explain` as an operator meets it: the transcripts of its page, both languages, JSON, and mistakes.
//!
//! The log is the golden node's: two hours of the real day. That every decision is found again is proved in
//! `router/core/tests/core/explain.rs` and `sim/tests/twin_explain.rs`.

use crate::support::golden;
use crate::support::run;
use crate::support::run::tidegate;
use serde_json::Value;
use std::path::Path;

fn explain(dir: &Path, more: &[&str]) -> run::Ran {
    let dir = dir.display().to_string();
    tidegate(["explain", "--dir", &dir].iter().chain(more))
}

#[test]
fn the_page_is_what_the_command_prints() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    let page = concat!(include_str!("../docs/operating/explain.md"), include_str!("../docs/operating/explain.zh.md"));
    let mut runs = 0;
    for part in page.split("```console\n").skip(1).flat_map(|block| block.split("```").next()) {
        for (arguments, expected) in part.split("$ tidegate ").skip(1).filter_map(|part| part.split_once('\n')) {
            let log = dir.path().display().to_string();
            let words = arguments.split_whitespace().map(|word| if word == "/var/lib/tidegate" { log.as_str() } else { word });
            assert_eq!(tidegate(words).ends(0, &[]).out, expected, "{arguments}");
            runs += 1;
        }
    }
    assert!(runs >= 2, "{runs} transcripts");
}

#[test]
fn json_says_the_same_and_every_decision_agrees() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    let mut decisions = 0;
    for contact in (10..100).step_by(15) {
        let number = contact.to_string();
        let told: Value = serde_json::from_str(&explain(dir.path(), &[&number, "--json"]).ends(0, &[]).out).expect("JSON");
        assert_eq!((&told["contact"], &told["tenant"]), (&Value::from(number.as_str()), &Value::from(1)));
        for look in told["looks"].as_array().expect("looks").iter().filter(|look| !look["chosen"].is_null()) {
            assert_eq!(look["agrees"], true, "{look:#}");
            decisions += 1;
        }
        // In hexadecimal it is the same contact.
        assert_eq!(explain(dir.path(), &[&format!("0x{contact:x}")]).out, explain(dir.path(), &[&number]).out);
    }
    assert!(decisions > 0);
}

#[test]
fn mistakes_are_told_with_a_remedy() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    explain(dir.path(), &["999999"]).ends(3, &["tenant 1 has no contact 999999", "the newest is"]);
    explain(dir.path(), &["1", "--tenant", "7"]).ends(3, &["the log has no tenant 7"]);
    explain(dir.path(), &["four"]).ends(2, &["is not a contact id; write a number"]);
    explain(&dir.path().join("nowhere"), &["1"]).ends(3, &["give the data directory of a stopped node"]);
}
