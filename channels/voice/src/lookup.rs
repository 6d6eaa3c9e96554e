//! The tenant's back end, which menus and routes ask where a call goes. Requests are signed by Standard Webhooks.

use crate::config::Config;
use crate::settings::{Choice, Lookup};
use axum::http::{Request, header};
use http_body_util::Full;
use serde_json::{Map, Value};
use standardwebhooks::Webhook;
use std::time::{Duration, UNIX_EPOCH};
use tidegate_http::client::Client;

const RESPONSE_BYTES_MAX: usize = 16 << 10;
const ATTRIBUTES_MAX: usize = 16;
const ATTRIBUTE_BYTES_MAX: usize = 240;

pub(crate) struct BackEnd {
    url: String,
    signer: Webhook,
    timeout: Duration,
    client: Client,
}

pub(crate) struct Answer {
    pub choice: Choice,
    /// For the agent: each is `label: value`.
    pub attributes: Vec<String>,
}

impl BackEnd {
    /// A line's back end, if it has one.
    pub(crate) fn of(config: &Config) -> Option<Self> {
        let Lookup { url, timeout_s, .. } = config.settings.lookup.clone()?;
        let (signer, timeout) = (Webhook::new(config.lookup_key.as_ref()?.expose()).ok()?, Duration::from_secs(timeout_s.into()));
        Some(Self { url, signer, timeout, client: Client::within(timeout, config.egress.clone()) })
    }

    /// An error never quotes the response, which may repeat secret digits.
    pub(crate) async fn ask(&self, question: &Value) -> Result<Answer, String> {
        let (id, body) = (format!("{:032x}", crate::log::fresh()), question.to_string());
        let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().cast_signed();
        let signature = self.signer.sign(&id, seconds, body.as_bytes()).map_err(|error| error.to_string())?;
        let request = Request::post(&self.url)
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::USER_AGENT, concat!("tidegate/", env!("CARGO_PKG_VERSION")))
            .header(standardwebhooks::HEADER_WEBHOOK_ID, id)
            .header(standardwebhooks::HEADER_WEBHOOK_TIMESTAMP, seconds)
            .header(standardwebhooks::HEADER_WEBHOOK_SIGNATURE, signature)
            .body(Full::from(body))
            .map_err(|error| error.to_string())?;
        match self.client.fetch(request, RESPONSE_BYTES_MAX, self.timeout).await {
            Ok(response) if response.status().is_success() => Answer::read(response.body()).map_err(str::to_owned),
            Ok(response) => Err(format!("the back end answered {}", response.status())),
            Err(error) => Err(format!("the back end did not answer: {error}")),
        }
    }
}

impl Answer {
    fn read(body: &[u8]) -> Result<Self, &'static str> {
        let body = if body.is_empty() { b"{}" } else { body };
        let mut members: Map<String, Value> = serde_json::from_slice(body).map_err(|_| "the answer is not a JSON object")?;
        members.retain(|_, value| !value.is_null());
        let attributes = match members.remove("attributes") {
            Some(Value::Object(attributes)) => attributes,
            Some(_) => return Err("the answer's attributes are not an object"),
            None => Map::new(),
        };
        let line = |(label, value): (String, Value)| {
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let line = format!("{label}: {value}").replace(char::is_control, " ");
            line[..line.floor_char_boundary(ATTRIBUTE_BYTES_MAX)].to_owned()
        };
        let attributes = attributes.into_iter().filter(|(_, value)| !value.is_null()).take(ATTRIBUTES_MAX).map(line).collect();
        let choice = serde_json::from_value::<Choice>(members.into()).ok().filter(|choice| !choice.lookup);
        Ok(Self { choice: choice.ok_or("the answer has an unknown member, or one of the wrong type")?, attributes })
    }
}
