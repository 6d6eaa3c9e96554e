//! Current models: the renamed token limit, reasoning that uses up the limit, and an exhausted quota.

use crate::rig::{asked, client, provider};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_model_client::client::{Client, Fault, NoAnswer, Provider, Setup};
use tidegate_model_client::gate::PerMinute;
use tidegate_model_client::standin::{Play, Standin};
use tidegate_model_client::tools::Toolbox;

async fn ask(client: &Client) -> Result<String, NoAnswer> {
    client.ask(&asked("how many?"), &Toolbox::default(), None).await.map(|answer| answer.text)
}

/// `max_tokens` and `max_completion_tokens` of each request so far.
fn limits(mock: &Standin) -> Vec<(Option<u64>, Option<u64>)> {
    mock.seen().iter().map(|request| (request["max_tokens"].as_u64(), request["max_completion_tokens"].as_u64())).collect()
}

pub(crate) fn error(status: u16, error: Value) -> Play {
    Play::ErrorBody { status, body: json!({ "error": error }).to_string() }
}

fn cut_off(delta: Value) -> Play {
    let event = json!({"choices": [{"delta": delta, "finish_reason": "length"}]});
    Play::Bytes { bytes: format!("data: {event}\n\ndata: [DONE]\n\n").into(), piece: 0, pause: Duration::ZERO }
}

#[tokio::test(start_paused = true)]
async fn a_model_that_refuses_max_tokens_gets_the_new_field_from_then_on() {
    let mock = Standin::in_memory();
    let client = client(&mock, &["any"]);
    let message = "Unsupported parameter: 'max_tokens'. Use 'max_completion_tokens'.";
    mock.play([error(400, json!({"message": message, "param": "max_tokens", "code": "unsupported_parameter"}))]);
    for _ in 0..2 {
        assert_eq!(ask(&client).await.as_deref(), Ok("how many?"));
    }
    assert_eq!(limits(&mock), [(Some(300), None), (None, Some(8_492)), (None, Some(8_492))]);
}

#[tokio::test(start_paused = true)]
async fn reasoning_that_uses_up_the_limit_raises_it_once_within_the_budget() {
    let mock = Standin::in_memory();
    let provider = Provider { allowed: PerMinute { requests: 600, tokens: 20_000 }, ..provider("any") };
    let client = Client::in_memory(Setup::new(vec![provider]), &mock).unwrap();
    let thinking = || cut_off(json!({"reasoning_content": "Let me think."}));
    mock.play([thinking()]);
    assert_eq!(ask(&client).await.as_deref(), Ok("how many?"));
    mock.play([thinking()]);
    assert_eq!(ask(&client).await.as_deref(), Ok(""));
    assert_eq!(limits(&mock), [(Some(300), None), (Some(5_300), None), (Some(5_300), None)]);
}

#[tokio::test(start_paused = true)]
async fn a_long_answer_is_not_taken_for_reasoning() {
    let mock = Standin::in_memory();
    let client = client(&mock, &["any"]);
    mock.play([cut_off(json!({"content": "word ".repeat(300)}))]);
    assert!(client.ask(&asked("how many?"), &Toolbox::default(), None).await.unwrap().is_short);
    assert_eq!(limits(&mock), [(Some(300), None)]);
}

#[tokio::test(start_paused = true)]
async fn a_limit_in_extra_is_sent_alone_and_never_raised() {
    let mock = Standin::in_memory();
    let extra = json!({"max_completion_tokens": 900}).as_object().cloned().unwrap();
    let client = Client::in_memory(Setup::new(vec![Provider { extra, ..provider("any") }]), &mock).unwrap();
    mock.play([cut_off(json!({}))]);
    assert_eq!(ask(&client).await.as_deref(), Ok(""));
    assert_eq!(limits(&mock), [(None, Some(900))]);
}

#[tokio::test(start_paused = true)]
async fn an_exhausted_quota_is_not_retried_but_a_rate_limit_is() {
    let mock = Standin::in_memory();
    let message = "No credit left. See https://platform.openai.com/docs/guides/error-codes/api-errors.";
    mock.play([error(429, json!({"message": message, "type": "insufficient_quota", "code": "insufficient_quota"}))]);
    assert_eq!(ask(&client(&mock, &["any"])).await, Err(Fault::Denied { code: 429 }.into()));
    assert_eq!(mock.seen().len(), 1);
    mock.play([error(429, json!({"message": "Slow down.", "code": "rate_limit_exceeded"}))]);
    assert_eq!(ask(&client(&mock, &["any"])).await.as_deref(), Ok("how many?"));
    assert_eq!(mock.seen().len(), 3);
}
