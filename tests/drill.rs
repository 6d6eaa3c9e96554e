//! `tidegate drill` on real nodes: its own, and one that the test starts from a prepared set-up.

use crate::support::nginx::{EXAMPLE, Nginx};
use crate::support::node::{Node, Serve};
use crate::support::run::{tidegate, tidegate_in};
use crate::support::sip::until;
use serde_json::Value;
use std::fs;
use std::time::UNIX_EPOCH;
use tempfile::TempDir;
use tidegate_harness::lease_ports;

const CHANNELS: [&str; 4] = ["web", "wechat", "email", "voice"];
/// Three seconds at the default speed, with more customers than the agents can serve.
const SCENARIO: &str = r#"
name = "<b>rush</b>"
length = "3min"
grid = "1min"
policy_text = '''
name = "rush"
default_queue = "orders"
default_class = "all"
[[class]]
name = "all"
[[queue]]
name = "orders"
'''
[[demand]]
name = "orders"
arrivals = { rate = "24/min" }
handle = { kind = "constant", value = "20s" }
patience = { kind = "exponential", mean = "40s" }
redial = { share = 0.5, after = { kind = "constant", value = "10s" } }
[[group]]
name = "desk"
staffing = { agents = 6 }
"#;

struct Place(TempDir);

impl Place {
    fn new() -> Self {
        let place = Self(tempfile::tempdir().expect("a directory"));
        fs::write(place.path("rush.toml"), SCENARIO).expect("written");
        place
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn drill(&self, more: &[&str]) -> crate::support::run::Ran {
        tidegate([&["drill", &self.path("rush.toml"), "--dir", &self.path("setup")], more].concat())
    }

    /// A node on the prepared configuration, as `edit` leaves it.
    fn node(&self, edit: impl Fn(String) -> String) -> Node {
        self.drill(&["--prepare", "--port", &lease_ports(10).to_string()]).ends(0, &[]);
        let file = self.path("setup/tidegate.toml");
        fs::write(&file, edit(fs::read_to_string(&file).expect("read"))).expect("written");
        Serve::on(&self.0.path().join("data")).arg("--config").arg(file).start()
    }

    fn request(&self, node: &Node, method: &str, path: &str, body: &str) -> Value {
        let token = fs::read_to_string(self.path("setup/admin.token")).expect("read");
        let kind = "application/json\r\nidempotency-key: planted";
        node.admin_request(method, &format!("/v1/tenants/1/{path}"), token.trim(), kind, body).json()
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

fn sum(by_channel: &Value, field: &str) -> u64 {
    CHANNELS.iter().filter_map(|channel| by_channel[channel][field].as_u64()).sum()
}

/// The number at a JSON pointer.
#[track_caller]
fn number(result: &Value, pointer: &str) -> f64 {
    result.pointer(pointer).and_then(Value::as_f64).unwrap_or_else(|| panic!("no {pointer}: {result:#}"))
}

#[track_caller]
fn count(result: &Value, pointer: &str) -> u64 {
    number(result, pointer) as u64
}

#[track_caller]
fn assert_agree_on_all_channels(result: &Value, served_least: u64) {
    let ledger = &result["ledger"];
    assert_eq!((&ledger["drill"], &ledger["agree"]), (&ledger["node"], &Value::Bool(true)), "{ledger:#}");
    assert_eq!(ledger["counter"], sum(&ledger["drill"], "contacts"));
    for channel in CHANNELS {
        assert!(ledger["drill"][channel]["served"].as_u64() >= Some(served_least), "{channel}: {ledger:#}");
    }
    assert!(ledger["exits"]["abandoned_waiting"].as_u64() > Some(0), "{ledger:#}");
}

#[test]
fn its_own_node_serves_all_four_channels_and_the_ledgers_agree() {
    let (place, channels) = (Place::new(), "web,wechat,email,voice");
    let ran = place.drill(&["--channels", channels, "--json", "--lang", "zh", "--report", &place.path("drill.html")]);
    let result = json(&ran.ends(0, &["6 名坐席"]).out);
    assert_agree_on_all_channels(&result, 1);
    let web = |key: &str| count(&result, &format!("/load/web/{key}"));
    assert_eq!(web("sessions_by_post") + web("queries"), 0, "{result:#}");
    for key in ["sessions_in_hello", "returning", "downloaded", "not_modified", "cached"] {
        assert!(web(key) > 0, "{key}: {result:#}");
    }
    let page = fs::read_to_string(place.path("drill.html")).expect("a page");
    assert!(page.contains("饱和曲线") && page.contains("<polyline") && page.contains("&lt;b&gt;rush"), "{page}");
}

#[test]
fn a_tenant_that_is_not_marked_for_drills_is_left_untouched() {
    let place = Place::new();
    let node = place.node(|text| text.replace("drills = true\n", ""));
    place.drill(&["--against", &node.base()]).ends(3, &["tenant 1 is not marked for drills"]);
    place.drill(&["--against", &node.base(), "--lang", "zh"]).ends(3, &["未标记为演练租户"]);
    assert_eq!(place.request(&node, "GET", "metrics", "")["ledger"]["offered"], 0);
    assert_eq!(place.request(&node, "GET", "agents", "")["agents"], serde_json::json!([]));
}

#[test]
fn refusals_are_counted_and_a_contact_that_the_drill_did_not_make_fails_it() {
    let place = Place::new();
    let node = place.node(|text| text.replace("drain_s = 0", "drain_s = 0\ncalls_max = 1"));
    let (ran, planted) = std::thread::scope(|scope| {
        let drill = scope.spawn(|| place.drill(&["--against", &node.base(), "--channels", "web,voice", "--json"]));
        until("the first contact", || (place.request(&node, "GET", "metrics", "")["ledger"]["offered"] != 0).then_some(()));
        let planted = place.request(&node, "POST", "conversations", r#"{"account":1,"customer":"stranger"}"#);
        place.request(&node, "POST", &format!("conversations/{}/leave", planted["conversation"].as_str().expect("an id")), "{}");
        (drill.join().expect("it ran"), planted)
    });
    let result = json(&ran.ends(1, &["the ledgers differ"]).out);
    let ledger = &result["ledger"];
    assert_eq!(
        (&ledger["differing"], &ledger["differences"][0]["conversation"]),
        (&1.into(), &planted["conversation"]),
        "{ledger:#}"
    );
    assert!(result["load"]["refusals"]["voice"].as_u64() > Some(0), "{result:#}");
    assert!(result["not_predicted"].as_array().is_some_and(|gaps| gaps.contains(&"ledger".into())), "{result:#}");
    assert!(result["prediction"].as_array().is_some_and(|rows| rows.iter().all(|row| row["within"] == false)), "{result:#}");
}

#[test]
fn a_scenarios_peak_plan_is_switched_on_and_off_on_the_node() {
    let place = Place::new();
    let plan = "[[queue]]\nname = 'spare'\n[[peak_plan]]\nname = '双11'\n\
                rule = [{ queue = 'orders', wait_over = '10s', action = 'overflow', to = 'spare' }]\n'''\n[[demand]]";
    let period = "[[peak_plan]]\nname = '双11'\nfrom = '20s'\nlasts = '1min'\n";
    fs::write(place.path("rush.toml"), SCENARIO.replace("'''\n[[demand]]", plan) + period).expect("written");
    let node = place.node(|text| text);
    place.drill(&["--against", &node.base(), "--channels", "web", "--json"]).ends(0, &[]);
    let token = fs::read_to_string(place.path("setup/admin.token")).expect("read");
    let audit = node.admin_request("GET", "/v1/audit?limit=1000", token.trim(), "application/json", "").json().to_string();
    assert!(audit.contains("peak_plan.on"), "{audit}");
    // Once before the drill begins, and once at the end of the period.
    assert!(audit.matches("peak_plan.off").count() >= 2, "{audit}");
}

#[test]
fn a_drill_runs_against_a_node_with_tls() {
    let place = Place::new();
    crate::support::nginx::certify(place.0.path());
    let node = place.node(|text| text + "\n[http]\ncertificate_file = '../certificate.pem'\nkey_file = '../key.pem'\n");
    let (scenario, dir, base) = (place.path("rush.toml"), place.path("setup"), node.base());
    let arguments = ["drill", &scenario, "--dir", &dir, "--against", &base, "--channels", "web,wechat", "--json"];
    let result = json(&tidegate_in(arguments, &[("SSL_CERT_FILE", &place.path("certificate.pem"))]).ends(0, &[]).out);
    assert!(base.starts_with("https:") && sum(&result["ledger"]["drill"], "served") > 0, "{result:#}");
}

#[test]
fn returning_visitors_with_the_old_widget_go_on_in_earlier_conversations() {
    let place = Place::new();
    let node = place.node(|text| text);
    let ran = place.drill(&["--against", &node.base(), "--channels", "web", "--widget", "old", "--returning", "1", "--json"]);
    let result = json(&ran.ends(0, &[]).out);
    let (contacts, web) = (count(&result, "/ledger/counter"), |key: &str| count(&result, &format!("/load/web/{key}")));
    assert!(web("sessions_in_hello") == 0 && web("sessions_by_post") >= contacts, "{result:#}");
    // Three after the welcome, and two each when the contact is queued and when it ends.
    assert!(web("queries") + web("failed") >= 7 * contacts && web("queries") > web("failed"), "{result:#}");
    assert!(web("returning") > 0 && web("cached") >= 2 * web("returning"), "{result:#}");
}

#[test]
fn a_rush_behind_nginx_is_refused_retried_and_predicted_but_not_lost() {
    let (place, mut nginx) = (Place::new(), Nginx::under("/support"));
    let scenario: Vec<_> = SCENARIO.lines().filter(|line| !line.starts_with("redial")).collect();
    fs::write(place.path("rush.toml"), format!("start = '23:59'\nwarm_up = '10s'{}", scenario.join("\n"))).expect("written");
    let node = place.node(|text| format!("{text}\n{}[web]\nsessions_per_second = 8\n", nginx.section()));
    nginx.start(EXAMPLE, &node.address());
    let (scenario, dir) = (place.path("rush.toml"), place.path("setup"));
    let certificate = nginx.dir.path().join("certificate.pem").display().to_string();
    let arguments = ["drill", &scenario, "--dir", &dir, "--against", &nginx.base, "--channels", "web", "--rush", "24", "--json"];
    let result = json(&tidegate_in(arguments, &[("SSL_CERT_FILE", &certificate)]).ends(0, &[]).out);

    let at = |pointer: &str| count(&result, pointer);
    assert_eq!((at("/rush_at_s"), at("/load/rush/offered"), at("/ledger/lost")), (60, 24, 0), "{result:#}");
    assert!(at("/load/rush_pages_open") > 0 && at("/load/rush/retried") > 0, "{result:#}");
    let [offered, admitted, refused, retried, turned_away] =
        ["offered", "admitted", "refused", "retried", "turned_away"].map(|key| at(&format!("/load/total/{key}")));
    assert!(turned_away > 0 && retried < refused && refused <= at("/load/refusals/web"), "{result:#}");
    assert_eq!([offered - turned_away, at("/ledger/counter"), at("/prediction/0/predicted")], [admitted; 3], "{result:#}");
    assert_eq!((&result["not_played"], &result["prediction"][0]["within"]), (&serde_json::json!(["warm_up"]), &true.into()));
}

#[test]
fn bad_options_are_refused_before_anything_starts() {
    let place = Place::new();
    place.drill(&["--scale", "NaN"]).ends(2, &["write a number from"]);
    place.drill(&["--channels", "fax=1"]).ends(2, &["web, wechat, email and voice"]);
    place.drill(&["--returning", "30"]).ends(2, &["write a number from 0 to 1"]);
    place.drill(&["--rush", "5", "--rush-at", "noon"]).ends(2, &["00:00 or 90min"]);
    place.drill(&["--rush", "5", "--rush-at", "3min"]).ends(3, &["the scenario ends before the rush"]);
    place.drill(&["--kill-leader"]).ends(2, &["--cluster"]);
    place.drill(&["--against", "http://127.0.0.1:1"]).ends(3, &["--prepare"]);
    assert!(!place.0.path().join("setup").exists());
}

mod nightly {
    use super::*;

    #[test]
    fn double_11_on_three_nodes_loses_its_leader_at_the_peak_and_no_contact() {
        let options = "drill examples/scenarios/double-11.toml --scale 0.1 --speed 120 --cluster 3 --kill-leader --json";
        let result = json(&tidegate(options.split(' ')).ends(0, &[]).out);
        assert_agree_on_all_channels(&result, 20);
        assert!(sum(&result["ledger"]["drill"], "contacts") > 1_500, "{result:#}");
        assert!(result["killed"]["at_s"].as_f64() >= Some(60.0), "midnight is after 60 s: {}", result["killed"]);
        assert!(result["load"]["unanswered"].as_u64() > Some(0), "no customer met the dead node: {result:#}");
    }

    /// Without its plan, the scenario has a service level of 18 % and 36 % abandonment.
    #[test]
    fn a_drill_with_a_peak_plan_agrees_with_simulate() {
        let file = "drill/assets/overflow-plan.toml";
        let simulated = json(&tidegate(["simulate", file, "--json"]).ends(0, &[]).out);
        let result = json(&tidegate(["drill", file, "--speed", "120", "--channels", "web=1", "--json"]).ends(0, &[]).out);
        let level = number(&simulated, "/report/all/service_level/served_within_of_offered/mean");
        assert!((number(&result, "/prediction/4/scenario") - level).abs() < 1e-6, "{level}: {result:#}");
        for side in ["measured", "predicted"] {
            let metric = |at: usize| number(&result, &format!("/prediction/{at}/{side}"));
            assert!((metric(4) - level).abs() < 0.1, "{level}: {result:#}");
            let abandoned = number(&simulated, "/report/all/abandoned_share/mean");
            assert!((metric(2) / metric(0) - abandoned).abs() < 0.05, "{abandoned}: {result:#}");
        }
        assert!(result["not_played"] == serde_json::json!([]) && result["not_predicted"] == serde_json::json!([]), "{result:#}");
    }

    #[test]
    fn a_rush_on_three_nodes_loses_no_contact() {
        let ran = Place::new().drill(&["--cluster", "3", "--channels", "web", "--rush", "300", "--rush-at", "1min", "--json"]);
        let result = json(&ran.ends(0, &[]).out);
        assert_eq!(["/load/rush/offered", "/load/rush_pages_open", "/ledger/lost"].map(|at| count(&result, at)), [300, 300, 0]);
        assert!(count(&result, "/load/rush/admitted") > 0, "{result:#}");
    }

    #[test]
    fn shards_together_account_for_every_contact() {
        let place = Place::new();
        let (node, start) = (place.node(|text| text), (UNIX_EPOCH.elapsed().expect("a time").as_secs() + 12).to_string());
        let shard = |part| {
            json(&place.drill(&["--against", &node.base(), "--shard", part, "--start-at", &start, "--json"]).ends(0, &[]).out)
        };
        let results = std::thread::scope(|scope| {
            ["1/2", "2/2"].map(|part| scope.spawn(move || shard(part))).map(|thread| thread.join().expect("it ran"))
        });
        let [first, second] = [0, 1].map(|at| sum(&results[at]["ledger"]["drill"], "contacts"));
        assert!(second > 0 && results[1]["ledger"]["drill"]["web"]["served"].as_u64() > Some(0), "{:#}", results[1]);
        assert_eq!(place.request(&node, "GET", "metrics", "")["ledger"]["offered"], first + second);
    }

    /// The node carries 40 calls at once, so the knee does not depend on the machine's speed.
    #[test]
    fn the_search_stops_rising_where_the_node_refuses() {
        let place = Place::new();
        let node = place.node(|text| text.replace("drain_s = 0", "drain_s = 0\ncalls_max = 40"));
        let ran = place.drill(&["--against", &node.base(), "--channels", "voice", "--find-limit", "--step", "3", "--json"]);
        let result = json(&ran.ends(0, &[]).out);
        let steps = result["steps"].as_array().expect("steps");
        let failed = steps.iter().position(|step| step["kept_up"] == false).expect("a step beyond the knee");
        assert!(steps.iter().all(|step| step["factor"].as_f64() <= Some(8.0)), "{result:#}");
        assert_eq!(result["knee_per_s"], failed.checked_sub(1).map_or(Value::Null, |at| steps[at]["offered_per_s"].clone()));
    }
}
