//! Tries an AI agent's settings before they are saved: learns its FAQs and puts each model to work as a real question would.

use super::AiConfig;
use super::minds::Knowledge;
use super::model::{Endpoint, ModelConfig, NAMES};
use futures_util::future::join_all;
use std::io::ErrorKind;
use std::sync::Arc;
use tidegate_channels::channel::TestStep;
use tidegate_model_client::assist::{Line, Source};
use tidegate_model_client::client::{Client, Fault, NoAnswer, embed};
use tidegate_model_client::written::Outward;
use tidegate_model_client::{Discarded, Outcome, PictureError, Request, compose, describe};
use tokio::time::{Instant, timeout};

/// A black PNG of 64 by 64 pixels. Some models refuse a smaller one.
const PICTURE: &[u8] = b"iVBORw0KGgoAAAANSUhEUgAAAEAAAABAAQAAAACCEkxzAAAAD0lEQVR42mNgGAWjgHwAAAJAAAHgTR1EAAAAAElFTkSuQmCC";

const SOURCE: Source<'static> =
    Source { id: "", title: "Parcel lockers", text: "A locker keeps a parcel for 17 days. After that it goes back to the sender." };
/// The second is asked after the model's answer to the first, because some providers refuse only a conversation.
const QUESTIONS: [&str; 2] = ["How long does a locker keep my parcel?", "And what happens to the parcel after that?"];
/// Two turns, and the refusals from which a client learns.
const REQUESTS_MAX: u32 = 6;

/// The steps `faq`, and `model`, `second`, `embeddings` and `vision` where it has them.
pub async fn test(config: AiConfig) -> Vec<TestStep> {
    let faqs = config.faqs.clone();
    let (files, entries) = (faqs.len(), faqs.iter().map(|faq| faq.entries().len()).sum::<usize>());
    let learn = async {
        let learnt = Knowledge::new(faqs.into(), Arc::default()).faqs().await;
        let result = learnt.map(|_| format!("learnt {entries} entries from {files} file(s)"));
        TestStep::new("faq", result.ok_or_else(|| "the FAQs could not be learnt".to_owned()))
    };
    let (learnt, called) = tokio::join!(learn, test_models(&config));
    [learnt].into_iter().chain(called).collect()
}

/// The same without `faq`.
pub async fn test_models(AiConfig { model, embeddings, vision, guidance, .. }: &AiConfig) -> Vec<TestStep> {
    let mut calls = Vec::new();
    if let Some(model) = model {
        for (name, endpoint) in NAMES.into_iter().zip(&model.endpoints) {
            calls.push(step(name, model, endpoint, guidance));
        }
    }
    let embedded = async { Some(TestStep::new("embeddings", call_embeddings(&embeddings.as_ref()?.model).await)) };
    let seen = async { Some(TestStep::new("vision", call_vision(vision.as_ref()?).await)) };
    let (called, embedded, seen) = tokio::join!(join_all(calls), embedded, seen);
    called.into_iter().chain(embedded).chain(seen).collect()
}

async fn call_embeddings(model: &ModelConfig) -> Result<String, String> {
    let (client, began) = (model.client_named(&["embeddings"]).map_err(|error| error.to_string())?, Instant::now());
    match embed(&client, &["This is a connection test."], model.timeout).await {
        Ok(vectors) => Ok(format!("the model gave {} dimensions in {} ms", vectors.concat().len(), began.elapsed().as_millis())),
        Err(fault) => Err(explain(fault, &client, model, &model.endpoints[0]).await),
    }
}

async fn call_vision(model: &ModelConfig) -> Result<String, String> {
    let (client, began) = (model.client_named(&["vision"]).map_err(|error| error.to_string())?, Instant::now());
    match describe(&client, &data_encoding::BASE64.decode(PICTURE).unwrap_or_default(), false).await {
        Ok(_) => Ok(format!("the model described a picture in {} ms", began.elapsed().as_millis())),
        Err(PictureError::Model(fault)) => Err(explain(fault, &client, model, &model.endpoints[0]).await),
        Err(error) => Err(error.to_string()),
    }
}

async fn step(name: &str, model: &ModelConfig, endpoint: &Endpoint, guidance: &str) -> TestStep {
    TestStep::new(name, converse(model, endpoint, guidance).await)
}

async fn converse(model: &ModelConfig, endpoint: &Endpoint, guidance: &str) -> Result<String, String> {
    let mut own = endpoint.clone();
    own.allowed.requests = own.allowed.requests.max(REQUESTS_MAX);
    let client = ModelConfig { endpoints: vec![own], ..model.clone() }.client().map_err(|error| error.to_string())?;
    let outward = Outward::default();
    let began = Instant::now();
    let mut earlier: Option<String> = None;
    for question in QUESTIONS {
        let mut lines = earlier.as_deref().map_or_else(Vec::new, |answer| vec![Line::Customer(QUESTIONS[0]), Line::House(answer)]);
        lines.push(Line::Customer(question));
        match compose(&client, Request { sources: &[SOURCE], lines: &lines, outward: &outward, guidance }).await {
            Ok(outcome) => earlier = Some(answer_of(outcome.value)?),
            Err(fault) => return Err(explain(fault, &client, model, endpoint).await),
        }
    }
    let mut detail = format!("the model answered two turns from a source in {} ms", began.elapsed().as_millis());
    if client.refuses_tools() {
        detail += &format!("; it takes no tools, so it cannot propose yours{}", provider_says(&client));
    }
    Ok(detail)
}

fn answer_of(outcome: Outcome) -> Result<String, String> {
    let problem = match outcome {
        Outcome::Answer(answer) => return Ok(answer.text.draft().to_owned()),
        Outcome::Discarded(reason @ Discarded::CutOff) => return Err(format!("{reason}; raise max_tokens")),
        Outcome::Discarded(reason) => reason.to_string(),
        Outcome::HandOver | Outcome::NoAnswer => "the model declined a question that its source answers".to_owned(),
    };
    Err(format!("{problem}; check the instructions, or use a more capable model"))
}

fn provider_says(client: &Client) -> String {
    client.last_reason().map(|reason| format!("; the provider says: {reason}")).unwrap_or_default()
}

async fn explain(fault: NoAnswer, client: &Client, model: &ModelConfig, endpoint: &Endpoint) -> String {
    let remedy = match &fault {
        NoAnswer::Fault(Fault::NotReached) => return why_not_reached(model, endpoint).await,
        NoAnswer::Fault(Fault::Denied { code: 401 | 403 }) => "check the key",
        NoAnswer::Fault(Fault::Denied { code: 404 }) => "check the model's name, and the address, which usually ends in /v1",
        NoAnswer::Fault(Fault::Denied { .. }) => "check the balance of your account with the provider",
        NoAnswer::Fault(Fault::Refused { .. }) => "check the address, the model's name, extra and omit",
        NoAnswer::Fault(Fault::Silent | Fault::Stalled) | NoAnswer::Late => "raise timeout_s, or use a faster model",
        NoAnswer::Fault(Fault::TooMuch { .. }) | NoAnswer::Busy { .. } => "try again later, or raise your limit with the provider",
        NoAnswer::TooLarge => "raise tokens_per_minute, or lower max_tokens",
        _ => "check that the address is that of an OpenAI-compatible API, and try again",
    };
    format!("{fault}; {remedy}{}", provider_says(client))
}

async fn why_not_reached(model: &ModelConfig, endpoint: &Endpoint) -> String {
    let (host, port) = endpoint.host().unwrap_or_default();
    let cause = match timeout(model.first_token_timeout / 2, tidegate_http::connect(&model.egress, &host, port)).await {
        Ok(Ok(_)) if endpoint.address.starts_with("https") => {
            "TLS failed; check the server's certificate, or use http://".to_owned()
        }
        Ok(Ok(_)) | Err(_) => "it did not answer in time; check the address and any firewall".to_owned(),
        Ok(Err(error)) if error.kind() == ErrorKind::PermissionDenied => error.to_string(),
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => "the connection was refused; check the port".to_owned(),
        Ok(Err(error)) => format!("{error}; check the address"),
    };
    format!("cannot connect to {host}:{port}: {cause}")
}
