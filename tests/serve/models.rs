//! The settings of a language model reach its requests, and the provider's errors reach the log.

use super::ai::{QUEUES, UNSURE, example, heard, served};
use super::talk::soon;
use crate::support::node::Serve;
use crate::support::run::tidegate;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_model_client::standin::{Play, Standin};

fn config(dir: &Path, address: &str, settings: &str) -> PathBuf {
    let model = format!("[tenant.ai.model]\naddress = \"{address}\"\nmodel = \"any\"\nmode = \"alone\"\n{settings}\n{QUEUES}");
    example(dir, |_, text| text.replace(QUEUES, &model))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_model_is_asked_as_configured_and_its_errors_are_logged_without_the_key() {
    let dir = tempfile::tempdir().unwrap();
    let model = Standin::listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let key = dir.path().join("model.key");
    std::fs::write(&key, "sk-not-for-logs\n").unwrap();
    let settings = format!(
        "key_file = {key:?}\nmax_tokens = 900\ntimeout_s = 50\nomit = [\"stream_options\"]\n\
         extra = {{ temperature = 0.5, chat_template_kwargs = {{ enableThinking = false }} }}"
    );
    let config = config(dir.path(), &format!("{}?api-version=2024-10-21", model.address()), &settings);
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let mut page = served(&node).await;

    let event = json!({"choices": [{"delta": {"content": "Delivery is free from 30 pounds [1]."}, "finish_reason": "stop"}]});
    model.play([Play::Bytes { bytes: format!("data: {event}\n\n").into(), piece: 0, pause: Duration::from_millis(3_200) }]);
    soon("a question", page.send_text(UNSURE)).await;
    assert_eq!(heard(&mut page).await.text.lines().last(), Some("Delivery is free from 30 pounds."));
    let request = &model.seen()[0];
    assert_eq!((&request["max_tokens"], &request["temperature"]), (&json!(900), &json!(0.5)));
    assert_eq!(request["chat_template_kwargs"], json!({"enableThinking": false}));
    assert_eq!(request.get("stream_options"), None);

    let body = json!({"error": {"message": "The key sk-not-for-logs has no credit left.", "code": "insufficient_quota"}});
    model.play([Play::ErrorBody { status: 429, body: body.to_string() }]);
    soon("a question", page.send_text("Are you certain about the courier on Sunday?")).await;
    let log = node.says("has no credit left");
    assert!(log.lines().any(|line| line.contains("WARN") && line.contains("has no credit left")), "{log}");
    assert!(!log.contains("sk-not-for-logs"), "{log}");
}

#[test]
fn settings_that_cannot_work_are_named() {
    for (settings, message) in [
        ("timeout_s = 301", "model.timeout_s: must be 1 to 300 seconds, found 301"),
        ("first_token_timeout_s = 16", "model.first_token_timeout_s: must be 1 to 15 seconds, found 16"),
        ("max_tokens = 200000", "model.max_tokens: must be less than tokens_per_minute"),
        ("extra = { stream = false }", "model.extra: Tidegate sets \"stream\" itself"),
        ("omit = [\"messages\"]", "model.omit: Tidegate sets \"messages\" itself"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path(), "http://127.0.0.1:1/v1", settings);
        tidegate(["config".as_ref(), "check".as_ref(), config.as_os_str()]).ends(3, &[message]);
    }
}
