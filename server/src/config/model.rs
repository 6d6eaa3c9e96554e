//! Checks the language model of an AI agent: addresses, keys, limits and timeouts.

use super::check::Faults;
use super::file::{Ai, AiModel, SecondModel};
use super::layers::Path as Field;
use crate::ai::model::{Endpoint, ModelConfig};
use serde_json::{Map, Value};
use std::path::Path;
use std::time::Duration;
use tidegate_model_client::gate::PerMinute;

/// A smaller budget does not cover one question.
const TOKENS_PER_MINUTE_MIN: u32 = 1_000;
/// No customer waits longer for one answer.
const TIMEOUT_S_MAX: u32 = 300;
/// Request fields that the client depends on.
const RESERVED_FIELDS: [&str; 4] = ["model", "messages", "tools", "stream"];

pub(super) fn read_model(base: &Path, ai: &Ai, model: &AiModel, at: &Field, faults: &mut Faults<'_>) -> Option<ModelConfig> {
    let name = format!("ai \"{}\".model", ai.name);
    let AiModel {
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
            faults.add(&at.then(key), &format!("{name}.{key}"), format!("must be 1 to {most} seconds, found {value}"));
        }
    }
    let first = SecondModel { address, model, key_file, requests_per_minute, tokens_per_minute, max_tokens, extra, omit };
    let mut endpoints = vec![read_endpoint(base, &first, &name, at, faults)];
    if let Some(second) = &second {
        endpoints.push(read_endpoint(base, second, &format!("{name}.second"), &at.then("second"), faults));
    }
    // Reasoning models send nothing until they have finished reasoning. The last third is left for the fallback or a retry.
    let timeout = Duration::from_secs(timeout_s.into());
    let first_token_timeout = first_token_timeout_s.map_or(timeout * 2 / 3, |seconds| Duration::from_secs(seconds.into()));
    Some(ModelConfig { endpoints: endpoints.into_iter().collect::<Option<_>>()?, mode: mode.into(), timeout, first_token_timeout })
}

fn read_endpoint(base: &Path, model: &SecondModel, name: &str, at: &Field, faults: &mut Faults<'_>) -> Option<Endpoint> {
    let mut wrong = |key: &str, problem: String| faults.add(&at.then(key), &format!("{name}.{key}"), problem);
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
    let mut extra: Map<String, Value> = model.extra.clone();
    extra.extend(model.omit.iter().map(|field| (field.clone(), Value::Null)));
    for field in RESERVED_FIELDS.into_iter().filter(|field| extra.contains_key(*field)) {
        wrong(
            if model.extra.contains_key(field) { "extra" } else { "omit" },
            format!("Tidegate sets \"{field}\" itself; remove it"),
        );
    }
    let key = match model.key_file.as_ref().map(|file| base.join(file)) {
        None => None,
        Some(file) => match std::fs::read_to_string(&file) {
            Ok(text) => Some(text.trim_start_matches('\u{feff}').lines().next().unwrap_or_default().trim().to_owned()),
            Err(error) => {
                wrong("key_file", format!("{}: {error}; create the file with the key on its first line", file.display()));
                return None;
            }
        },
    };
    let allowed = PerMinute { requests: model.requests_per_minute, tokens: model.tokens_per_minute.into() };
    let endpoint =
        Endpoint { address: model.address.clone(), model: model.model.clone(), key, allowed, max_tokens: model.max_tokens, extra };
    if let Err(error) = endpoint.check() {
        faults.add(at, name, error);
    }
    Some(endpoint)
}
