//! The language model behind an AI agent's FAQs, as configured: where it is, what it may cost, who stands in for it, and whether its words need a person.
//!
//! What it may say, and from what, is `tidegate_ai::model`'s.

use std::time::Duration;
use tidegate_ai::Embedder;
use tidegate_answers::Thresholds;
use tidegate_answers::dialogue::Mode;
use tidegate_http::Egress;
use tidegate_model_client::client::{Client, Key, Phases, Provider, Setup, SetupError};
use tidegate_model_client::gate::PerMinute;

/// The endpoints' names in logs and tests.
pub(super) const NAMES: [&str; 2] = ["model", "second"];

/// A model, as configured.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelConfig {
    /// Whom to ask, in this order.
    pub endpoints: Vec<Endpoint>,
    /// Who answers in its words, where its sources are not stricter.
    pub mode: Mode,
    /// For a whole answer, retries included.
    pub timeout: Duration,
    /// For the first token of one request.
    pub first_token_timeout: Duration,
    /// Which hosts it may reach.
    pub egress: Egress,
}

/// An embedding model, as configured.
#[derive(Clone, PartialEq, Debug)]
pub struct EmbeddingsConfig {
    /// Where it is asked.
    pub model: ModelConfig,
    /// How similar a question must be.
    pub thresholds: Thresholds,
}

/// Where a model is, and what its provider allows.
#[derive(Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// What stands before `/chat/completions`.
    pub address: String,
    /// The model's name there.
    pub model: String,
    /// The key, where it wants one.
    pub key: Option<String>,
    /// Requests and tokens.
    pub allowed: PerMinute,
    /// Longest answer, in tokens.
    pub max_tokens: u32,
    /// Further request fields; `null` removes one.
    pub extra: serde_json::Map<String, serde_json::Value>,
}

impl std::fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Endpoint").field("address", &self.address).field("model", &self.model).finish_non_exhaustive()
    }
}

impl Endpoint {
    /// What is wrong with it, as far as that can be said without asking anybody.
    ///
    /// # Errors
    /// What was expected.
    pub fn check(&self) -> Result<(), String> {
        if self.host().is_none() {
            return Err(format!("\"{}\" is not a URL; write it like http://HOST:PORT/v1", self.address));
        }
        self.key.as_deref().map(Key::new).transpose().map(drop).map_err(|error| error.to_string())
    }

    /// The host and port of its address, if that is an HTTP URL.
    pub fn host(&self) -> Option<(String, u16)> {
        let uri: axum::http::Uri = self.address.parse().ok()?;
        let usual_port = match uri.scheme_str()? {
            "http" => 80,
            "https" => 443,
            _ => return None,
        };
        Some((uri.host().filter(|host| !host.is_empty())?.to_owned(), uri.port_u16().unwrap_or(usual_port)))
    }

    fn provider(&self, name: &str) -> Result<Provider, SetupError> {
        let key = self.key.as_deref().map(Key::new).transpose()?;
        let (allowed, answer_tokens_max, extra) = (self.allowed, self.max_tokens, self.extra.clone());
        Ok(Provider { key, allowed, answer_tokens_max, extra, ..Provider::new(name, &self.address, &self.model) })
    }
}

impl ModelConfig {
    /// A client of all its endpoints.
    pub(super) fn client(&self) -> Result<Client, SetupError> {
        self.client_named(&NAMES)
    }

    pub(super) fn client_named(&self, names: &[&str]) -> Result<Client, SetupError> {
        let providers = names.iter().zip(&self.endpoints).map(|(name, endpoint)| endpoint.provider(name));
        let phases = Phases { whole: self.timeout, first: self.first_token_timeout, ..Phases::default() };
        Client::within(Setup { phases, ..Setup::new(providers.collect::<Result<_, _>>()?) }, self.egress.clone())
    }
}

impl EmbeddingsConfig {
    /// Its client.
    pub fn embedder(&self) -> Result<Embedder, SetupError> {
        Ok(Embedder::new(self.model.client_named(&["embeddings"])?, self.thresholds))
    }
}
