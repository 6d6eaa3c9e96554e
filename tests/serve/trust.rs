//! What an AI agent is trusted with follows from what became of its contacts: from the log into a file, and by a reload into the seat that serves.

use crate::serve::talk::{soon, take};
use crate::support::node::{Node, Serve, signal};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use tidegate_channels::client::{Begin, WebClient, WebEvent};

/// The example with its FAQs, and a file of trust that is not there yet.
fn configured(dir: &Path) {
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples");
    for file in ["ai/policy.toml", "ai/tidegate.toml", "faq/shop.en.toml", "faq/shop.zh.toml"] {
        let to = dir.join(file);
        fs::create_dir_all(to.parent().expect("a directory")).expect("made");
        let text = fs::read_to_string(from.join(file)).expect("the example");
        fs::write(to, text.replace("# trust = ", "trust = ")).expect("written");
    }
}

/// What the machine says to a customer's first question.
async fn answered(node: &Node) -> (WebClient, String) {
    let mut page = node.customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    assert!(soon("an assignment", page.wait_assigned()).await.ai);
    soon("a question", page.send_text("How do I track my order?")).await;
    let said = said(&mut page).await;
    (page, said)
}

async fn said(page: &mut WebClient) -> String {
    loop {
        if let WebEvent::Item(item) = soon("words", page.next_event()).await
            && item.kind == "agent"
        {
            return item.text;
        }
    }
}

#[tokio::test]
async fn trust_goes_from_the_log_into_a_file_and_from_there_into_the_seat() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    configured(dir.path());
    let (config, data, trust) = (dir.path().join("ai/tidegate.toml"), dir.path().join("data"), dir.path().join("ai/trust.toml"));
    let node = Serve::on(&data).arg("--config").arg(&config).start();
    let mut desk = node.desk("Lin").await;
    let (mut page, answer) = answered(&node).await;
    assert!(answer.contains("choose \"Track\""), "{answer}");
    // The answer was not enough.
    soon("a wish", page.send_text("agent")).await;
    let claim = take(&mut desk).await;
    soon("end", desk.end(&claim.claim)).await;
    soon("the end", page.wait_ended()).await;
    assert_eq!(node.terminate().0.code(), Some(0));

    let arguments: [&OsStr; 5] = ["outcomes".as_ref(), data.as_os_str(), "--learn".as_ref(), config.as_os_str(), "--json".as_ref()];
    let out = tidegate(arguments).ends(0, &["trust.toml"]).out;
    let report = &serde_json::from_str::<Value>(&out).expect("JSON")["tenants"][0];
    let order = &report["intents"][0];
    assert_eq!(
        (&order["intent"], &order["had"], &order["helped"]),
        (&json!("order"), &json!(1), &json!({ "n": 0, "of": 1 })),
        "{report}"
    );
    let written = fs::read_to_string(&trust).expect("a file of trust");
    assert!(written.contains("mode = \"alone\"") && written.contains("trust = 727"), "one contact proves little: {written}");
    tidegate(arguments).ends(0, &[]);
    assert_eq!(fs::read_to_string(&trust).expect("there"), written, "the same log says the same");

    // A node that learns by itself writes the same from its own log, while it runs.
    fs::remove_file(&trust).expect("gone");
    let learning = fs::read_to_string(&config).expect("there").replacen("trust = ", "learns = true\ntrust = ", 1);
    fs::write(&config, learning).expect("written");
    let node = Serve::on(&data).arg("--config").arg(&config).env("TIDEGATE_LOG", "info").start();
    node.says("an AI agent's trust was updated from outcomes");
    // But for the moment: the log goes on.
    let rows = |text: &str| text.lines().filter(|line| !line.starts_with("at = ")).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(rows(&fs::read_to_string(&trust).expect("a file of trust")), rows(&written));
    let (_page, answer) = answered(&node).await;
    assert!(answer.contains("choose \"Track\""), "{answer}");
    fs::write(&trust, written.replace("\"alone\"", "\"assisted\"")).expect("written");
    signal("HUP", &node.pid());
    node.says("reloaded: 1 resources");
    let (_page, answer) = answered(&node).await;
    assert!(!answer.contains("choose \"Track\""), "a person sees it first: {answer}");
}
