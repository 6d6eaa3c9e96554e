//! Outbound campaigns in `simulate`, `merge`, `compare` and `plan`.

use crate::support::run::tidegate;
use serde_json::Value;
use std::fs;
use tempfile::{TempDir, tempdir};

const OUTBOUND: &str = r#"
name = "calls"
length = "2h"
grid = "2h"
replications = 6
policy_text = """
name = "calls"
default_queue = "all"
default_class = "all"
class = [{ name = "all" }]
queue = [{ name = "all" }]
"""
group = [{ name = "agents", staffing = { agents = 10 } }]
campaign = [{ name = "bills", queue = "all", mode = "progressive", rows = 600, answers = 0.3, talk = { kind = "exponential", mean = "2min" } }]
"#;
const INBOUND: &str = r#"
demand = [{ name = "all", within = "10s", arrivals = { rate = "1/min" }, handle = { kind = "exponential", mean = "2min" } }]
plan = { target = [{ served_within = 0.8 }] }
"#;

fn put(dir: &TempDir, name: &str, text: &str) -> String {
    fs::write(dir.path().join(name), text).expect("written");
    dir.path().join(name).to_str().expect("a path in UTF-8").to_owned()
}

#[track_caller]
fn json(args: &[&str]) -> Value {
    serde_json::from_str(&tidegate([args, &["--json"]].concat()).ends(0, &[]).out).expect("JSON")
}

fn has_campaigns(page: &str) -> bool {
    fs::read_to_string(page).expect("a page").contains("Time to finish")
}

#[test]
fn results_are_printed_merged_and_verified() {
    let dir = tempdir().expect("a temporary directory");
    for inbound in ["", INBOUND] {
        let (file, page) = (put(&dir, "calls.toml", &format!("{OUTBOUND}{inbound}")), put(&dir, "page.html", ""));
        let mut whole = json(&["simulate", &file, "--report", &page]);
        assert!(whole["campaigns"][0]["attempts"]["mean"] == 600.0 && has_campaigns(&page), "{}", whole["campaigns"]);
        let text = tidegate(["simulate", &file, "--verify", &page]).ends(0, &["byte for byte"]).out;
        assert!(text.contains("bills (outbound campaign)") && text.contains("service level") != inbound.is_empty(), "{text}");
        let rough = tidegate(["simulate", &file, "--reps", "2", "--seed", "1"]).ends(0, &[]).out;
        assert!(!rough.contains("(-"), "no interval begins below zero: {rough}");
        let shards = ["1", "2"].map(|n| put(&dir, n, &json(&["simulate", &file, "--shard", &format!("{n}/2")]).to_string()));
        assert!(json(&["merge", &shards[1], &shards[0]]) == whole);

        whole["campaign_runs"]["replications"]["0"][0]["attempts"] = 1.into();
        tidegate(["simulate", &file, "--verify", &put(&dir, "changed", &whole.to_string())]).ends(1, &["campaigns' results"]);
        whole["campaign_runs"]["replications"]["0"] = Value::Array(Vec::new());
        tidegate(["merge", &put(&dir, "changed", &whole.to_string())]).ends(3, &["one result for each replication"]);
    }
}

#[test]
fn modes_are_compared_without_inbound_contacts() {
    let dir = tempdir().expect("a temporary directory");
    let [slow, fast] = ["progressive", "predictive"].map(|mode| put(&dir, mode, &OUTBOUND.replace("progressive", mode)));
    let page = put(&dir, "page.html", "");
    let compared = json(&["compare", &slow, &fast, "--report", &page]);
    let finish_s = |at: usize| compared["policies"][at]["campaigns"][0]["finish_s"]["mean"].as_f64().expect("a time");
    assert!(finish_s(1) < finish_s(0) && has_campaigns(&page), "{compared}");
    assert!(tidegate(["compare", &slow, &fast]).ends(0, &[]).out.contains("predictive: bills"));
}

mod nightly {
    use super::*;

    #[test]
    fn a_plan_makes_up_for_a_campaign() {
        let dir = tempdir().expect("a temporary directory");
        let short = OUTBOUND.replace("2h", "10min").replace("600, answers = 0.3", "40, answers = 1.0");
        let (both, page) = (short + INBOUND, put(&dir, "page.html", ""));
        let [without, with] = [both.replace("\ncampaign", "\n#"), both]
            .map(|text| json(&["plan", &put(&dir, "calls.toml", &text), "--report", &page]));
        let agents = |answer: &Value| answer["groups"][0]["agents"][0].as_u64().unwrap_or_else(|| panic!("{answer}"));
        assert!(agents(&with) > agents(&without) && without["campaigns"].is_null());
        assert!(with["campaigns"][0]["attempts"]["mean"].as_f64() > Some(30.0) && has_campaigns(&page));
    }
}
