//! Mocks that refuse what providers say they refuse, the team's wording, and what is checked in a model's answer.

use super::{ADMIN, bot, document, site, tried};
use crate::serve::ai::{heard, served};
use crate::serve::talk::soon;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use axum::Json;
use axum::http::StatusCode;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_model_client::standin::{Play, Standin};

const BOT: &str = "~/resources/ai/bot";
const RETURNS: &str = "# Returns\n\nKettles can be returned within seven days at https://shop.example/returns.";

/// Serves one route, and returns the address and the requests so far.
async fn mock(
    path: &str,
    reply: impl Fn(&Value) -> (StatusCode, Value) + Clone + Send + Sync + 'static,
) -> (String, Arc<Mutex<Vec<Value>>>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let seen = Arc::<Mutex<Vec<Value>>>::default();
    let kept = Arc::clone(&seen);
    let handle = move |Json(request): Json<Value>| async move {
        let (status, body) = reply(&request);
        kept.lock().unwrap().push(request);
        (status, Json(body))
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().route(path, axum::routing::post(handle))).into_future());
    (address, seen)
}

/// The model's name says whose rule applies.
fn chat(request: &Value) -> (StatusCode, Value) {
    let has_tools = request.get("tools").is_some();
    let lacks_reasoning = |message: &Value| message["role"] == "assistant" && message.get("reasoning_content").is_none();
    let messages = request["messages"].as_array().unwrap();
    let refusal = match request["model"].as_str().unwrap() {
        "deepseek" if has_tools && messages.iter().any(lacks_reasoning) => {
            "The `reasoning_content` in the thinking mode must be passed back to the API."
        }
        "vllm" if has_tools => "\"auto\" tool choice requires --enable-auto-tool-choice and --tool-call-parser to be set",
        "one-turn" if messages.len() > 2 => "Only one turn is allowed for sk-a-key-that-stays-secret",
        model => {
            let answer = if messages.len() > 2 { "Any colour can be returned [1]." } else { "It can be returned [1]." };
            let content = if model == "no-citations" { "OK" } else { answer };
            return (StatusCode::OK, json!({ "choices": [{ "message": { "content": content }, "finish_reason": "stop" }] }));
        }
    };
    (StatusCode::BAD_REQUEST, json!({ "error": { "message": refusal } }))
}

fn tested(node: &Node, body: Value) -> (bool, String) {
    let step = &ok(node, ADMIN, "POST", &format!("{BOT}/test"), body)["steps"][2];
    (step["ok"] == true, text(&step["detail"]))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deepseek_and_a_server_without_tools_hold_a_conversation_and_the_test_gives_the_providers_reason() {
    let (address, _) = mock("/chat/completions", chat).await;
    let site = site();
    let node = site.start();
    let agent = |model: &str| {
        let mut body = bot("model", json!({ "address": address, "model": model, "mode": "alone", "key_file": "key" }));
        body["secrets"] = json!({ "key": "sk-a-key-that-stays-secret" });
        body
    };
    for (model, is_ok, expected) in [
        ("deepseek", true, "two turns"),
        ("vllm", true, "--enable-auto-tool-choice"),
        ("one-turn", false, "Only one turn is allowed for …"),
        ("no-citations", false, "cites none of its sources"),
    ] {
        let result = tested(&node, agent(model));
        assert!(result.0 == is_ok && result.1.contains(expected), "{model}: {result:?}");
    }
    ok(&node, ADMIN, "PUT", "~/resources/document/returns", document("returns.md", RETURNS));
    for model in ["deepseek", "vllm"] {
        ok(&node, ADMIN, "PUT", BOT, agent(model));
        let mut page = served(&node).await;
        for question in ["Can kettles be returned?", "What about red kettles?"] {
            soon("a question", page.send_text(question)).await;
            let said = heard(&mut page).await.text;
            assert!(said.contains("can be returned."), "{model}, {question}: {said}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_preset_and_the_teams_wording_reach_the_request() {
    let (address, seen) = mock("/chat/completions", chat).await;
    let site = site();
    let node = site.start();
    let put = |body: Value| ask(&node, ADMIN, "PUT", BOT, body);
    assert!(put(bot("model", json!({ "model": "any" }))).text.contains("/settings/model/address"));
    let mut body = bot("model", json!({ "provider": "deepseek", "address": address, "model": "any" }));
    body["settings"]["tone"] = "x".repeat(201).into();
    assert!(put(body.clone()).text.contains("at most 200 characters"));
    body["settings"]["tone"] = "warm and brief".into();
    body["settings"]["instructions"] = "Use British spelling.".into();
    body["settings"]["greeting"] = json!({ "en": "Welcome to the kettle shop!" });
    assert_eq!(put(body).status, 201);
    tried(&node, "customer", "Can kettles be returned?");
    let request = seen.lock().unwrap()[0].clone();
    assert_eq!(request["thinking"], json!({ "type": "disabled" }));
    assert!(text(&request["messages"][0]["content"]).starts_with("Your tone: warm and brief\nUse British spelling."), "{request}");
    let mut page = served(&node).await;
    soon("a greeting", page.send_text("Hello")).await;
    assert!(heard(&mut page).await.text.contains("Welcome to the kettle shop!"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_and_figures_are_checked_against_the_source_and_the_log_has_no_answer() {
    let model = Standin::listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let site = site();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/resources/document/returns", document("returns.md", RETURNS));
    ok(&node, ADMIN, "PUT", BOT, bot("model", json!({ "address": model.address(), "model": "any", "mode": "alone" })));
    for (reply, mode) in [
        ("Within 7 days, at https://shop.example/returns [1].", json!("alone")),
        ("Zebras have 90 days [1].", json!("assisted")),
        ("Zebras go to https://other.example [1].", Value::Null),
    ] {
        model.play([Play::saying(reply, Duration::ZERO)]);
        assert_eq!(tried(&node, "customer", "Can kettles be returned?")["mode"], mode, "{reply}");
    }
    let log = node.says("answer was discarded");
    assert!(log.contains("held as a draft") && !log.contains("Zebras"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_text_that_the_embedding_server_refuses_is_shortened_or_skipped() {
    let site = site();
    let node = site.start();
    let table: String = (100..150).map(|size| format!("|{size}|1.5|\n")).collect();
    for (name, content) in [("sizes", format!("# Sizes\n\n|EU|UK|\n|-|-|\n{table}")), ("odd", "Unreadable.".to_owned())] {
        ok(&node, ADMIN, "PUT", &format!("~/resources/document/{name}"), document("a.md", &content));
    }
    for status in [StatusCode::PAYLOAD_TOO_LARGE, StatusCode::INTERNAL_SERVER_ERROR] {
        let embed = move |request: &Value| {
            let texts: Vec<String> = serde_json::from_value(request["input"].clone()).unwrap();
            if texts.iter().any(|text| text.len() > 300 || text.contains("Unreadable")) {
                return (status, json!({ "error": "the input is too large" }));
            }
            let row = |text: &String| if text.contains("Sizes") || text.contains("footwear") { [1, 0] } else { [0, 1] };
            (StatusCode::OK, json!({ "data": Vec::from_iter(texts.iter().map(|text| json!({ "embedding": row(text) }))) }))
        };
        let (address, _) = mock("/embeddings", embed).await;
        ok(&node, ADMIN, "PUT", BOT, bot("embeddings", json!({ "address": address, "model": "m", "timeout_s": 60 })));
        let answer = tried(&node, "agent", "footwear");
        assert!(answer["matching"] == "embeddings" && answer["source"] == "sizes", "{status}: {answer}");
        let resources = get(&node, ADMIN, "~/resources").to_string();
        assert!(resources.contains("/settings/embeddings: the model refuses 2 text(s)"), "{resources}");
    }
}
