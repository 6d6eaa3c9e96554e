//! The keys of `[[tenant.ai]]`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
pub use tidegate_ai_agents::AiMode;
use tidegate_answers::Thresholds;

/// An AI agent: a seat that answers from FAQs and hands over to human agents (docs/guides/answers.md). It has the skill `ai`; the
/// policy decides which contacts it gets.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ai {
    /// Seat number, from 1; must differ from every agent's.
    #[schemars(range(min = 1))]
    pub seat: u64,
    /// Seats that share the FAQs and the model's budget, each with `slots` contacts: 1 to 4096. The default is 1. Each further seat's
    /// number is 1000000000 above the one before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 4096))]
    pub(crate) seats: Option<u32>,
    /// Name.
    pub name: String,
    /// FAQ files, TOML or CSV; relative to this file. Use one per language, or as many as you need. With a
    /// `model` the list may be empty, and the agent answers from documents alone.
    pub faq: Vec<PathBuf>,
    /// A language model for questions that the FAQs cannot answer confidently. Its replies must be grounded in the nearest FAQ
    /// entries and passages of documents.
    pub model: Option<AiModel>,
    /// Its reply to a customer's greeting, instead of the built-in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) greeting: Option<AiGreeting>,
    /// How the language model should sound, such as "warm and brief": at most 200 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tone: Option<String>,
    /// Further instructions for the language model: at most 4000 characters. They are no source of facts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) instructions: Option<String>,
    /// An embedding model, which matches questions by their meaning. It gets the questions, the FAQs and the public documents.
    pub(crate) embeddings: Option<AiEmbeddings>,
    /// A vision model, which describes customers' pictures. Without one, a picture goes to a human agent.
    pub(crate) vision: Option<AiVision>,
    /// The queue for hand-overs to human agents.
    pub people: String,
    /// Specialist hand-over queues, by topic (`account_security`, `regulator`, …) or intent.
    #[serde(default)]
    pub queues: BTreeMap<String, String>,
    /// Default answer mode, for anything not listed in `modes`.
    #[serde(default)]
    pub mode: AiMode,
    /// Answer mode by intent or entry name. Entries that a FAQ reserves for human agents stay reserved.
    #[serde(default)]
    pub modes: BTreeMap<String, AiMode>,
    /// A trust file, which `tidegate outcomes --learn` writes from outcomes; relative to this file. It can only restrict the modes
    /// set here. Changes apply on reload. Not available over the API.
    pub trust: Option<PathBuf>,
    /// Whether the node updates the trust file itself, once a day, from its own log.
    #[serde(default)]
    pub learns: bool,
    /// Skills in addition to `ai`, with levels from 1 to 10.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Concurrent contacts of each seat: 1 to 64.
    #[serde(default = "slots")]
    #[schemars(range(min = 1, max = 64))]
    pub slots: u16,
    /// Minutes of customer inactivity after which the contact ends: 1 to 1440.
    #[serde(default = "silence_minutes")]
    #[schemars(range(min = 1, max = 1440))]
    pub silence_minutes: u32,
    /// Questions per minute, divided evenly among the seats; 0 for no limit. A customer who would wait more than ten seconds is handed
    /// over to a human agent.
    #[serde(default)]
    pub questions_per_minute: u32,
    /// Cost of a contact, in milliseconds of virtual wait.
    #[serde(default)]
    pub cost_ms: i64,
}

/// An AI agent's greeting in each language.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AiGreeting {
    /// In English: at most 500 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) en: Option<String>,
    /// In Chinese: at most 500 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) zh: Option<String>,
}

/// A provider of language models that has a preset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ModelProvider {
    /// DeepSeek, with thinking turned off.
    DeepSeek,
    /// Qwen at Alibaba Cloud in Beijing, with thinking turned off.
    Qwen,
    /// vLLM on this machine.
    Vllm,
    /// Ollama on this machine.
    Ollama,
    /// OpenAI.
    OpenAi,
}

/// A language model at any endpoint compatible with OpenAI chat completions (docs/guides/models.md).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AiModel {
    /// Fills in this provider's address and request fields, unless `address`, `extra` or `omit` set them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) provider: Option<ModelProvider>,
    /// Base URL before /chat/completions, such as <http://127.0.0.1:8080/v1>. Required without a `provider`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// Model name.
    pub model: String,
    /// A file whose first line is the API key; relative to this file. Omit it if the server needs none.
    pub key_file: Option<PathBuf>,
    /// Answer mode for model-written replies, unless `modes` or the FAQ entries used are stricter.
    #[serde(default = "assisted")]
    pub mode: AiMode,
    /// The provider's limit of requests per minute, from 1.
    #[serde(default = "model_requests")]
    #[schemars(range(min = 1))]
    pub requests_per_minute: u32,
    /// The provider's limit of tokens per minute, from 1000. A request that could exceed it is never sent.
    #[serde(default = "model_tokens")]
    #[schemars(range(min = 1_000))]
    pub tokens_per_minute: u32,
    /// Longest answer, in tokens. A model that turns out to reason first gets up to 8192 more for its reasoning.
    #[serde(default = "model_max_tokens")]
    #[schemars(range(min = 1))]
    pub max_tokens: u32,
    /// Further fields of each request, such as `temperature` or `reasoning_effort`.
    #[serde(default)]
    pub extra: serde_json::Map<String, serde_json::Value>,
    /// Request fields to leave out, such as `stream_options` for an old server.
    #[serde(default)]
    pub omit: Vec<String>,
    /// A fallback model. It is called when the first takes longer than its 95th percentile to start replying, fails or is
    /// rate-limited.
    pub second: Option<SecondModel>,
    /// Seconds to wait for a whole answer, retries and the fallback included: 1 to 300.
    #[serde(default = "model_timeout_s")]
    #[schemars(range(min = 1, max = 300))]
    pub timeout_s: u32,
    /// Seconds to wait for the first token of one request. The default is two thirds of `timeout_s`.
    pub first_token_timeout_s: Option<u32>,
}

/// A fallback language model.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecondModel {
    /// Fills in this provider's address and request fields, unless `address`, `extra` or `omit` set them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) provider: Option<ModelProvider>,
    /// Base URL before /chat/completions. Required without a `provider`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// Model name.
    pub model: String,
    /// A file whose first line is the API key; relative to this file. Omit it if the server needs none.
    pub key_file: Option<PathBuf>,
    /// The provider's limit of requests per minute, from 1.
    #[serde(default = "model_requests")]
    #[schemars(range(min = 1))]
    pub requests_per_minute: u32,
    /// The provider's limit of tokens per minute, from 1000.
    #[serde(default = "model_tokens")]
    #[schemars(range(min = 1_000))]
    pub tokens_per_minute: u32,
    /// Longest answer, in tokens. A model that turns out to reason first gets up to 8192 more for its reasoning.
    #[serde(default = "model_max_tokens")]
    #[schemars(range(min = 1))]
    pub max_tokens: u32,
    /// Further fields of each request, such as `temperature` or `reasoning_effort`.
    #[serde(default)]
    pub extra: serde_json::Map<String, serde_json::Value>,
    /// Request fields to leave out, such as `stream_options` for an old server.
    #[serde(default)]
    pub omit: Vec<String>,
}

/// An embedding model at any endpoint compatible with OpenAI embeddings (docs/guides/models.md).
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AiEmbeddings {
    /// Base URL before /embeddings, such as <http://127.0.0.1:8090/v1>.
    pub(crate) address: String,
    /// Model name.
    pub(crate) model: String,
    /// A file whose first line is the API key; relative to this file. Omit it if the server needs none.
    pub(crate) key_file: Option<PathBuf>,
    /// The provider's limit of requests per minute, from 1.
    #[serde(default = "embedding_requests")]
    #[schemars(range(min = 1))]
    pub(crate) requests_per_minute: u32,
    /// The provider's limit of tokens per minute, from 20000.
    #[serde(default = "embedding_tokens")]
    #[schemars(range(min = 20_000))]
    pub(crate) tokens_per_minute: u32,
    /// Further fields of each request.
    #[serde(default)]
    pub(crate) extra: serde_json::Map<String, serde_json::Value>,
    /// Request fields to leave out.
    #[serde(default)]
    pub(crate) omit: Vec<String>,
    /// Seconds after which a question is matched by its words alone: 1 to 120.
    #[serde(default = "embedding_timeout_s")]
    #[schemars(range(min = 1, max = 120))]
    pub(crate) timeout_s: u32,
    /// The least cosine of an entry that is given as the answer: 0 to 1.
    #[serde(default = "answer_similarity")]
    #[schemars(range(min = 0, max = 1))]
    pub(crate) answer_similarity: f64,
    /// The least lead of that entry's score over the next one's: 0 to 1.
    #[serde(default = "answer_lead")]
    #[schemars(range(min = 0, max = 1))]
    pub(crate) answer_lead: f64,
    /// The least cosine of an entry that is offered as a choice, or a passage as a draft: 0 to 1.
    #[serde(default = "offer_similarity")]
    #[schemars(range(min = 0, max = 1))]
    pub(crate) offer_similarity: f64,
}

/// A vision model at any endpoint compatible with OpenAI chat completions (docs/guides/models.md).
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AiVision {
    /// Base URL before /chat/completions.
    pub(crate) address: String,
    /// Model name.
    pub(crate) model: String,
    /// A file whose first line is the API key; relative to this file. Omit it if the server needs none.
    pub(crate) key_file: Option<PathBuf>,
    /// The provider's limit of requests per minute, from 1.
    #[serde(default = "model_requests")]
    #[schemars(range(min = 1))]
    pub(crate) requests_per_minute: u32,
    /// The provider's limit of tokens per minute, from 20000.
    #[serde(default = "model_tokens")]
    #[schemars(range(min = 20_000))]
    pub(crate) tokens_per_minute: u32,
    /// Further fields of each request.
    #[serde(default)]
    pub(crate) extra: serde_json::Map<String, serde_json::Value>,
    /// Request fields to leave out.
    #[serde(default)]
    pub(crate) omit: Vec<String>,
    /// Longest description, in tokens.
    #[serde(default = "model_max_tokens")]
    #[schemars(range(min = 1))]
    pub(crate) max_tokens: u32,
    /// Seconds to wait for a description, retries included: 1 to 120.
    #[serde(default = "model_timeout_s")]
    #[schemars(range(min = 1, max = 120))]
    pub(crate) timeout_s: u32,
}

fn answer_similarity() -> f64 {
    Thresholds::default().answer_similarity
}

fn answer_lead() -> f64 {
    Thresholds::default().answer_lead
}

fn offer_similarity() -> f64 {
    Thresholds::default().offer_similarity
}

const fn embedding_requests() -> u32 {
    3_000
}

const fn embedding_tokens() -> u32 {
    1_000_000
}

const fn embedding_timeout_s() -> u32 {
    2
}

const fn model_max_tokens() -> u32 {
    500
}

const fn model_timeout_s() -> u32 {
    15
}

const fn model_requests() -> u32 {
    60
}

const fn model_tokens() -> u32 {
    200_000
}

const fn assisted() -> AiMode {
    AiMode::Assisted
}

const fn silence_minutes() -> u32 {
    15
}

const fn slots() -> u16 {
    50
}
