//! Providers' documented refusals: DeepSeek's reasoning, servers without tools, and Qwen's limit per minute.

use crate::reasoning::error;
use crate::rig::{asked, client};
use serde_json::json;
use std::time::Duration;
use tidegate_model_client::assist::{Line, Source, suggest};
use tidegate_model_client::client::{Client, Fault, NoAnswer};
use tidegate_model_client::standin::{Play, Standin};
use tidegate_model_client::talk::propose;
use tidegate_model_client::tools::Toolbox;
use tidegate_model_client::written::Outward;

const VLLM: &str = "\"auto\" tool choice requires --enable-auto-tool-choice and --tool-call-parser to be set";

async fn is_answered(client: &Client) -> Result<bool, NoAnswer> {
    let sources = [Source { id: "refund", title: "Refunds", text: "Seven days." }];
    let lines = [Line::Customer("hi"), Line::House("Hello."), Line::Customer("refund?")];
    Ok(suggest(client, &sources, &lines, &Outward::default()).await?.value.is_some())
}

fn answer() -> Play {
    Play::saying("Seven days [1].", Duration::ZERO)
}

fn refusal(status: u16, message: &str) -> Play {
    error(status, json!({ "message": message }))
}

fn had_tools(mock: &Standin) -> Vec<bool> {
    mock.seen().iter().map(|request| request.get("tools").is_some()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_model_that_wants_its_reasoning_back_keeps_its_tools() {
    let mock = Standin::in_memory();
    let client = client(&mock, &["any"]);
    mock.play([refusal(400, "The `reasoning_content` in the thinking mode must be passed back to the API."), answer(), answer()]);
    for _ in 0..2 {
        assert_eq!(is_answered(&client).await, Ok(true));
    }
    assert_eq!(had_tools(&mock), [true; 3]);
    assert!(!mock.seen()[0].to_string().contains("reasoning_content"), "other providers refuse the field");
    for request in &mock.seen()[1..] {
        assert_eq!(request["thinking"], json!({"type": "disabled"}));
        assert_eq!(request["messages"][2], json!({"role": "assistant", "content": "Hello.", "reasoning_content": " "}));
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_refuses_tools_is_asked_without_them_for_a_while() {
    for (status, message) in
        [(400, VLLM), (400, "gemma3 does not support tools"), (500, "tools param requires --jinja flag"), (422, "参数有误")]
    {
        let mock = Standin::in_memory();
        let client = client(&mock, &["any", "second"]);
        mock.play([refusal(status, message), answer(), answer(), answer()]);
        for pause_s in [0, 0, 601] {
            tokio::time::advance(Duration::from_secs(pause_s)).await;
            assert_eq!(is_answered(&client).await, Ok(true), "{message}");
        }
        assert_eq!(had_tools(&mock), [true, false, false, true], "{message}");
        assert!(mock.seen().iter().all(|request| request["model"] == "any"));
        assert_eq!(client.last_reason().as_deref(), Some(message));
    }
}

#[tokio::test(start_paused = true)]
async fn a_proposal_from_a_server_without_tools_is_none() {
    let mock = Standin::in_memory();
    let client = client(&mock, &["any"]);
    mock.play([refusal(400, VLLM)]);
    for _ in 0..2 {
        assert_eq!(propose(&client, &asked("refund?"), &Toolbox::default()).await.map(|(act, _)| act), Ok(None));
    }
    assert_eq!(had_tools(&mock), [true, false]);
}

#[tokio::test(start_paused = true)]
async fn another_refusal_does_not_turn_tools_off() {
    let mock = Standin::in_memory();
    let client = client(&mock, &["any"]);
    let too_long = || refusal(400, "The context is too long.");
    mock.play([too_long(), too_long(), answer(), too_long(), answer()]);
    assert_eq!(is_answered(&client).await, Err(Fault::Refused { code: 400 }.into()));
    for _ in 0..2 {
        assert_eq!(is_answered(&client).await, Ok(true));
    }
    assert_eq!(had_tools(&mock), [true, false, true, true, false]);
    assert!(!client.refuses_tools());
}

#[tokio::test(start_paused = true)]
async fn qwens_limit_per_minute_is_retried() {
    for message in ["Allocated quota exceeded, please increase your quota limit.", "You exceeded your current quota."] {
        let mock = Standin::in_memory();
        mock.play([error(429, json!({"message": message, "type": "insufficient_quota", "code": "insufficient_quota"})), answer()]);
        assert_eq!(is_answered(&client(&mock, &["any"])).await, Ok(true));
    }
}
