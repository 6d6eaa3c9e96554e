//! Checks the language model of an AI agent: addresses, keys, limits and timeouts.

use super::file::{AiModel, ModelProvider, SecondModel};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tidegate_ai_agents::{Endpoint, ModelConfig};
use tidegate_channels::channel::Check;
use tidegate_model_client::gate::PerMinute;

/// A smaller budget does not cover one question.
const TOKENS_PER_MINUTE_MIN: u32 = 1_000;
/// No customer waits longer for one answer.
const TIMEOUT_S_MAX: u32 = 300;
/// Request fields that the client depends on.
const RESERVED_FIELDS: [&str; 4] = ["model", "messages", "tools", "stream"];
/// What a `key_file` holds.
const KEY: &str = "the key on its first line";

pub(super) fn read_model(model: &AiModel, check: &mut Check<'_>) -> Option<ModelConfig> {
    let AiModel {
        provider,
        address,
        model,
        key_file,
        requests_per_minute,
        tokens_per_minute,
        max_tokens,
        extra,
        omit,
        mode,
        second,
        timeout_s,
        first_token_timeout_s,
    } = model.clone();
    for (key, value, most) in
        [("timeout_s", Some(timeout_s), TIMEOUT_S_MAX), ("first_token_timeout_s", first_token_timeout_s, timeout_s)]
    {
        if let Some(value) = value.filter(|value| !(1..=most).contains(value)) {
            check.error(&format!("model.{key}"), format!("must be 1 to {most} seconds, found {value}"));
        }
    }
    let first = SecondModel { provider, address, model, key_file, requests_per_minute, tokens_per_minute, max_tokens, extra, omit };
    let mut endpoints = vec![read_endpoint(&first, "model", check)];
    if let Some(second) = &second {
        endpoints.push(read_endpoint(second, "model.second", check));
    }
    // Reasoning models send nothing until they have finished reasoning. The last third is left for the fallback or a retry.
    let timeout = Duration::from_secs(timeout_s.into());
    let first_token_timeout = first_token_timeout_s.map_or(timeout * 2 / 3, |seconds| Duration::from_secs(seconds.into()));
    let endpoints = endpoints.into_iter().collect::<Option<_>>()?;
    Some(ModelConfig { endpoints, mode: mode.into(), timeout, first_token_timeout, egress: check.egress() })
}

/// The provider's documented address, and the request field that turns its thinking off, because a customer is waiting.
fn preset(provider: ModelProvider) -> (&'static str, Option<(&'static str, Value)>) {
    match provider {
        ModelProvider::DeepSeek => ("https://api.deepseek.com", Some(("thinking", json!({ "type": "disabled" })))),
        ModelProvider::Qwen => ("https://dashscope.aliyuncs.com/compatible-mode/v1", Some(("enable_thinking", json!(false)))),
        ModelProvider::Vllm => ("http://127.0.0.1:8000/v1", None),
        ModelProvider::Ollama => ("http://127.0.0.1:11434/v1", None),
        ModelProvider::OpenAi => ("https://api.openai.com/v1", None),
    }
}

pub(super) fn read_endpoint(model: &SecondModel, table: &str, check: &mut Check<'_>) -> Option<Endpoint> {
    let mut wrong = |key: &str, problem: String| check.error(&format!("{table}.{key}"), problem);
    for (key, value, least) in [
        ("requests_per_minute", model.requests_per_minute, 1),
        ("tokens_per_minute", model.tokens_per_minute, TOKENS_PER_MINUTE_MIN),
        ("max_tokens", model.max_tokens, 1),
    ] {
        if value < least {
            wrong(key, format!("must be at least {least}, found {value}"));
        }
    }
    if model.tokens_per_minute >= TOKENS_PER_MINUTE_MIN && model.max_tokens >= model.tokens_per_minute {
        wrong("max_tokens", format!("must be less than tokens_per_minute ({}), or no request fits", model.tokens_per_minute));
    }
    let (usual_address, usual_field) = model.provider.map(preset).unwrap_or_default();
    let address = if model.address.is_empty() { usual_address } else { &model.address };
    if address.is_empty() {
        wrong("address", "is missing; write it like http://HOST:PORT/v1".to_owned());
        return None;
    }
    let mut extra: Map<String, Value> = usual_field.into_iter().map(|(field, value)| (field.to_owned(), value)).collect();
    extra.extend(model.extra.clone());
    extra.extend(model.omit.iter().map(|field| (field.clone(), Value::Null)));
    for field in RESERVED_FIELDS.into_iter().filter(|field| extra.contains_key(*field)) {
        wrong(
            if model.extra.contains_key(field) { "extra" } else { "omit" },
            format!("Tidegate sets \"{field}\" itself; remove it"),
        );
    }
    let mut key = None;
    if let Some(path) = &model.key_file {
        let field = format!("{table}.key_file");
        let secret = check.secret(&field, path, KEY)?;
        let text =
            secret.text().map_err(|error| check.error(&field, format!("{secret}: {error}; create the file with {KEY}"))).ok()?;
        key = Some(text.lines().next().unwrap_or_default().trim().to_owned());
    }
    let allowed = PerMinute { requests: model.requests_per_minute, tokens: model.tokens_per_minute.into() };
    let endpoint =
        Endpoint { address: address.to_owned(), model: model.model.clone(), key, allowed, max_tokens: model.max_tokens, extra };
    if let Err(error) = endpoint.check() {
        check.error(table, error);
    }
    if let Some((host, _)) = endpoint.host() {
        check.host(&format!("{table}.address"), &host);
    }
    Some(endpoint)
}
