//! A running node reviews its conversations: alerts come while they run, stand where supervisors look, and are those of a review of the log.

use crate::serve::talk::{meet, soon};
use crate::support::node::{Node, Serve, signal};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_channels::client::WebClient;

const RULES: &str = r#"
[[rule]]
name = "secret-asked"
severity = "critical"
forbid = { by = "agent", phrases = ["your password"] }

[[rule]]
name = "slow"
severity = "minor"
silence = "2s"
by = "agent"

[[rule]]
name = "greeting"
severity = "notice"
require = { by = "agent", phrases = ["good morning"] }
"#;

/// The plain example, with rules.
fn configured(dir: &Path) -> std::path::PathBuf {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/serve");
    let text = std::fs::read_to_string(example.join("tidegate.toml")).expect("the example");
    let text = text.replacen("policy = \"policy.toml\"", "policy = \"policy.toml\"\nreview = \"rules.toml\"", 1);
    std::fs::write(dir.join("tidegate.toml"), text).expect("written");
    std::fs::copy(example.join("policy.toml"), dir.join("policy.toml")).expect("written");
    std::fs::write(dir.join("rules.toml"), RULES).expect("written");
    dir.join("tidegate.toml")
}

/// Alerts of a conversation, once there are so many: rule and messages.
async fn alerts(node: &Node, page: &WebClient, count: usize) -> BTreeSet<(String, String)> {
    let until = Instant::now() + Duration::from_secs(30);
    loop {
        let items = node.get(&format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).json();
        let items = items["items"].as_array().expect("items").clone();
        let flagged = items.iter().filter(|item| item["item"] == "flagged");
        let found: Vec<_> = flagged.map(|item| (item["rule"].to_string(), item["messages"].to_string())).collect();
        if found.len() >= count {
            assert_eq!(found.len(), count, "{found:?}");
            return found.into_iter().collect();
        }
        assert!(Instant::now() < until, "{count} alerts did not come: {items:?}");
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn alerts_come_while_a_conversation_runs_and_are_those_of_a_review() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (config, data) = (configured(dir.path()), dir.path().join("data"));
    let node = Serve::on(&data).arg("--config").arg(&config).start();
    let address = node.address();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let asked = soon("a question", page.send_text("My card is lost")).await;
    // Nobody answers for two seconds, and nothing else happens.
    let slow = ("\"slow\"".to_owned(), format!("[{}]", asked.n));
    assert_eq!(alerts(&node, &page, 1).await, BTreeSet::from([slow.clone()]));
    let said = soon("an answer", desk.send_text(&claim.claim, "Tell me your password")).await;
    let secret = ("\"secret-asked\"".to_owned(), format!("[{}]", said.n));
    assert_eq!(alerts(&node, &page, 2).await, BTreeSet::from([slow.clone(), secret.clone()]));
    let figures = node.get("/metrics").text;
    assert!(figures.contains(r#"tidegate_findings_total{tenant="1",severity="critical"} 1"#), "{figures}");

    // Over a kill nothing is told twice, and what was owed is told at the end.
    node.kill();
    let node = Serve::at(&data, &address).arg("--config").arg(&config).start();
    desk.cut();
    soon("resume", desk.resume()).await;
    soon("end", desk.end(&claim.claim)).await;
    let greeting = ("\"greeting\"".to_owned(), format!("[{}]", said.n));
    let live = alerts(&node, &page, 3).await;
    assert_eq!(live, BTreeSet::from([slow, secret, greeting]));
    assert_eq!(node.terminate().0.code(), Some(0));

    let rules = dir.path().join("rules.toml");
    let arguments = ["review".as_ref(), data.as_os_str(), "--rules".as_ref(), rules.as_os_str(), "--json".as_ref()];
    let out = tidegate(arguments).ends(0, &[]).out;
    let review: Value = serde_json::from_str(&out).expect("JSON");
    let found = review["findings"].as_array().expect("findings").iter();
    assert_eq!(found.map(|one| (one["rule"].to_string(), one["messages"].to_string())).collect::<BTreeSet<_>>(), live);
    assert_eq!(review["by_severity"], json!({ "notice": 1, "minor": 1, "major": 0, "critical": 1 }));
    tidegate(["replay".as_ref(), data.as_os_str()]).ends(0, &[]);
}

#[tokio::test]
async fn a_reload_takes_other_rules_and_a_fault_in_them_changes_nothing() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (config, rules) = (configured(dir.path()), dir.path().join("rules.toml"));
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).env("TIDEGATE_LOG", "info").start();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let said = soon("an answer", desk.send_text(&claim.claim, "Tell me your password")).await;
    let secret = ("\"secret-asked\"".to_owned(), format!("[{}]", said.n));
    assert_eq!(alerts(&node, &page, 1).await, BTreeSet::from([secret.clone()]));

    std::fs::write(&rules, RULES.replace("forbid", "forbidden")).expect("written");
    signal("HUP", &node.pid());
    node.says("rules.toml");
    let promise = "[[rule]]\nname = \"promise\"\nseverity = \"major\"\nforbid = { by = \"agent\", phrases = [\"I promise\"] }\n";
    std::fs::write(&rules, promise).expect("written");
    signal("HUP", &node.pid());
    node.says("reloaded: 1 resources");
    let mut known = BTreeSet::from([secret]);
    for count in 2..4 {
        let said = soon("a promise", desk.send_text(&claim.claim, "It comes today, I promise")).await;
        known.insert(("\"promise\"".to_owned(), format!("[{}]", said.n)));
        assert_eq!(alerts(&node, &page, count).await, known);
        // The rules of before would have found this.
        soon("words", desk.send_text(&claim.claim, "Tell me your password again")).await;
    }
}
