//! What may be written in a configuration file: its types, defaults and the words that the schema gives to editors.
//!
//! The doc comments here are read by people who configure a node: they become descriptions in the schema and in
//! `config explain`. Unknown keys are refused. Ranges are checked in `check`, where a remedy can be named.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// A configuration file of `tidegate serve`.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "tidegate.toml")]
pub struct File {
    /// Address to listen on, as HOST:PORT; port 0 picks a free port.
    #[serde(default = "listen")]
    pub listen: String,
    /// The node's data directory; relative to this file.
    pub data_dir: PathBuf,
    /// Size of each log segment, in MiB: 1 to 1024.
    #[serde(default = "segment_mib")]
    #[schemars(range(min = 1, max = 1024))]
    pub segment_mib: u32,
    /// Old log to retain beyond what a restart needs, in GiB; 0 keeps all. Transcripts read message bodies from it.
    #[serde(default = "retain_gib")]
    #[schemars(range(min = 0, max = 65536))]
    pub retain_gib: u64,
    /// Table memory to touch at startup, in MiB, so that inputs do not wait for page faults; 0 for none.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1048576))]
    pub prefault_mib: u64,
    /// The journal of platform events, which streams and webhooks read.
    #[serde(default)]
    pub events: EventSettings,
    /// Webhooks.
    #[serde(default)]
    pub webhooks: WebhookSettings,
    /// Logging to standard error.
    #[serde(default)]
    pub log: Log,
    /// Files that customers and agents send.
    #[serde(default)]
    pub files: Files,
    /// Administration tokens.
    #[serde(default)]
    pub admin: Vec<Admin>,
    /// Single sign-on through an OpenID Connect provider.
    #[serde(default)]
    pub oidc: Option<Oidc>,
    /// Contact traces, sent to an OpenTelemetry collector; off by default.
    #[serde(default)]
    pub traces: Option<Traces>,
    /// The cluster that this node belongs to; omit it for a standalone node.
    #[serde(default)]
    pub cluster: Option<Cluster>,
    /// Tenants: at least one.
    #[serde(default)]
    pub tenant: Vec<Tenant>,
}

fn listen() -> String {
    "127.0.0.1:8080".into()
}

const fn segment_mib() -> u32 {
    64
}

const fn one_cell() -> u32 {
    1
}

const fn retain_gib() -> u64 {
    8
}

/// Cluster settings. Everything except the node's own key is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Cluster name. Nodes with a different name are rejected, even if their keys are known.
    pub name: String,
    /// The certificate of this node's key, from `tidegate cluster keys`; relative to this file.
    pub certificate: PathBuf,
    /// The private key; relative to this file.
    pub private_key: PathBuf,
    /// A file whose first line is the secret that signs customer and agent tokens: 32 bytes or more. It must be the same on every
    /// node, so that clients can use any of them.
    pub secret_file: PathBuf,
    /// UDP address to listen on, as HOST:PORT; defaults to this node's address in the node list.
    #[serde(default)]
    pub listen: Option<String>,
    /// Highest routing logic version to use; defaults to the newest in this release. A lower value holds back all nodes, so that
    /// you can roll back to the previous release.
    #[serde(default)]
    pub decide_by: Option<u32>,
    /// Number of cells: 1 to 64. Each routes its own tenants on its own threads, and cell leaders are spread over the nodes. It can
    /// never be lowered; raising it requires restarting all nodes together.
    #[serde(default = "one_cell")]
    #[schemars(range(min = 1, max = 64))]
    pub cells: u32,
    /// Every node, this one included.
    #[serde(default)]
    pub node: Vec<ClusterNode>,
}

/// A node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClusterNode {
    /// Display name.
    pub name: String,
    /// UDP address at which the other nodes reach it, as HOST:PORT.
    pub address: String,
    /// Key fingerprints, as printed by `tidegate cluster keys`. The first is the node's permanent identity. To replace a key, first
    /// add the new one on every node.
    pub keys: Vec<String>,
}

/// The journal of platform events.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct EventSettings {
    /// Size to retain, in MiB: 64 to 1048576.
    #[schemars(range(min = 64, max = 1048576))]
    pub retain_mib: u64,
    /// Days to retain: 1 to 3650. Old events expire when either limit is reached.
    #[schemars(range(min = 1, max = 3650))]
    pub retain_days: u64,
    /// Whether to emit an event for every assignment decision.
    pub decisions: bool,
}

impl Default for EventSettings {
    fn default() -> Self {
        Self { retain_mib: 1_024, retain_days: 7, decisions: false }
    }
}

/// Webhooks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct WebhookSettings {
    /// Whether receivers may have loopback, private or link-local addresses. Anyone who can create a webhook could then make this
    /// node send requests into its own network.
    pub allow_inside: bool,
}

/// Logging to standard error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// A level (`error`, `warn`, `info`, `debug`, `trace`) or directives such as `warn,tidegate_router=info`. Empty means `warn`.
    /// The variable TIDEGATE_LOG overrides it.
    pub level: String,
    /// Output format.
    pub format: LogFormat,
}

/// Format of the log on standard error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object a line, for collectors.
    Json,
}

/// Files that customers and agents send; stored in `blobs` under the data directory.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Files {
    /// Largest file, in MiB: 1 to 1024.
    #[schemars(range(min = 1, max = 1024))]
    pub largest_mib: u64,
    /// Storage quota of each tenant, in MiB.
    #[schemars(range(min = 2, max = 1_073_741_824))]
    pub tenant_mib: u64,
    /// Upload quota of each conversation, in MiB per hour.
    #[schemars(range(min = 2, max = 1_073_741_824))]
    pub conversation_mib_per_hour: u64,
    /// How long to keep an upload that no transcript refers to, in hours: 1 to 8760.
    #[schemars(range(min = 1, max = 8760))]
    pub grace_hours: u64,
}

impl Default for Files {
    fn default() -> Self {
        Self { largest_mib: 10, tenant_mib: 10_240, conversation_mib_per_hour: 100, grace_hours: 24 }
    }
}

/// An administration token.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Admin {
    /// The holder's name, shown in the audit log.
    pub name: String,
    /// The holder's role; see docs/operating/roles.md.
    pub scope: Role,
    /// A file whose first line is the token, 32 bytes or more; relative to this file.
    pub token_file: PathBuf,
}

/// A user's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Views metrics.
    Viewer,
    /// Serves customers at a seat. Available only through sign-in, not for configured tokens.
    Agent,
    /// Monitors and assists agents.
    Supervisor,
    /// Operates the contact centre and its integrations.
    Operator,
    /// Reads metrics and validates policies.
    Planner,
    /// Everything except working at a seat.
    Admin,
}

/// Single sign-on through an OpenID Connect provider.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    /// The provider's issuer URL, as https://HOST[/PATH]; its discovery document is fetched from there.
    pub issuer: String,
    /// The OAuth client id.
    pub client_id: String,
    /// A file whose first line is the client secret; relative to this file. Omit it for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// This node's public URL, as `https://HOST:PORT`. Register it with the provider, followed by /v1/auth/oidc/callback.
    pub redirect: String,
    /// Scopes to request in addition to `openid`.
    #[serde(default = "scopes")]
    pub scopes: Vec<String>,
    /// The claim that holds the user's role: a string or a list of strings.
    #[serde(default = "role_claim")]
    pub role_claim: String,
    /// A claim that holds an agent's seat number; the tenant then comes from `map`.
    pub seat_claim: Option<String>,
    /// Otherwise, the claim to match against an agent's `login`. An `email` counts only if the provider has verified it.
    #[serde(default = "login_claim")]
    pub login_claim: String,
    /// Accept the `email` claim without `email_verified`. Set it only if users cannot choose their own address at this issuer.
    #[serde(default)]
    pub trust_unverified_email: bool,
    /// Maps values of the role claim to roles. At least one is needed; the first match wins.
    #[serde(default)]
    pub map: Vec<OidcMap>,
}

/// Maps one value of the role claim to a role.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcMap {
    /// The value.
    pub value: String,
    /// The role.
    pub role: Role,
    /// Restricts the role to one tenant; all tenants by default.
    #[schemars(range(min = 1))]
    pub tenant: Option<u32>,
}

fn scopes() -> Vec<String> {
    vec!["email".into(), "profile".into()]
}

fn role_claim() -> String {
    "roles".into()
}

fn login_claim() -> String {
    "email".into()
}

/// Traces of contacts, sent to an OpenTelemetry collector.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Traces {
    /// The collector's base URL, such as <http://HOST:4318>; /v1/traces is appended.
    pub endpoint: String,
    /// Export protocol.
    #[serde(default)]
    pub protocol: TraceProtocol,
    /// A file of headers for every request, one NAME: VALUE per line; relative to this file. Its content is treated as a secret.
    pub headers_file: Option<PathBuf>,
    /// Fraction of contacts to trace: 0 to 1, sampled by trace id.
    #[serde(default = "sample_ratio")]
    #[schemars(range(min = 0, max = 1))]
    pub sample_ratio: f64,
    /// Maximum number of spans waiting for export: 1 to 1048576. Further spans are dropped and counted.
    #[serde(default = "queue_limit")]
    #[schemars(range(min = 1, max = 1_048_576))]
    pub queue_limit: usize,
    /// The service.name reported to the collector.
    #[serde(default = "service_name")]
    pub service_name: String,
}

/// How traces are sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub enum TraceProtocol {
    /// OTLP over HTTP, as protobuf.
    #[default]
    #[serde(rename = "http/protobuf")]
    HttpProtobuf,
}

const fn sample_ratio() -> f64 {
    1.0
}

const fn queue_limit() -> usize {
    16_384
}

fn service_name() -> String {
    "tidegate".into()
}

/// A tenant.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tenant {
    /// Its number, from 1.
    #[schemars(range(min = 1))]
    pub id: u32,
    /// The cell that the tenant is in: 1 to `cells` of `[cluster]`. Change it with `tidegate cluster move`.
    #[serde(default = "one_cell")]
    #[schemars(range(min = 1, max = 64))]
    pub cell: u32,
    /// Its policy file; relative to this file.
    pub policy: PathBuf,
    /// Rules for the live quality review, in the format of `tidegate review`; relative to this file.
    #[serde(default)]
    pub review: Option<PathBuf>,
    /// Web inboxes.
    #[serde(default)]
    pub inbox: Vec<Inbox>,
    /// WeChat official accounts and mini-programs.
    #[serde(default)]
    pub wechat: Vec<WeChat>,
    /// WeCom customer service (微信客服) accounts.
    #[serde(default)]
    pub wecom: Vec<WeCom>,
    /// Provider accounts described by a profile: Feishu, WhatsApp, SMS or your own.
    #[serde(default)]
    pub channel: Vec<ProfileAccount>,
    /// Agents.
    #[serde(default)]
    pub agent: Vec<Agent>,
    /// AI agents.
    #[serde(default)]
    pub ai: Vec<Ai>,
}

/// An AI agent: a seat that answers from FAQs and hands over to human agents (docs/guides/answers.md). It has the skill `ai`; the
/// policy decides which contacts it gets.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ai {
    /// Seat number, from 1; must differ from every agent's.
    #[schemars(range(min = 1))]
    pub seat: u64,
    /// Name.
    pub name: String,
    /// FAQ files, TOML or CSV; relative to this file. Use one per language, or as many as you need.
    pub faq: Vec<PathBuf>,
    /// A language model for questions that the FAQs cannot answer confidently. Its replies must be grounded in the nearest FAQ
    /// entries.
    pub model: Option<AiModel>,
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
    /// set here. Changes apply on reload.
    pub trust: Option<PathBuf>,
    /// Whether the node updates the trust file itself, once a day, from its own log.
    #[serde(default)]
    pub learns: bool,
    /// Skills in addition to `ai`, with levels from 1 to 10.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Concurrent contacts: 1 to 64.
    #[serde(default = "slots")]
    #[schemars(range(min = 1, max = 64))]
    pub slots: u16,
    /// Minutes of customer inactivity after which the contact ends: 1 to 1440.
    #[serde(default = "silence_minutes")]
    #[schemars(range(min = 1, max = 1440))]
    pub silence_minutes: u32,
    /// Questions per minute; 0 for no limit. A customer who would wait more than ten seconds is handed over to a human agent.
    #[serde(default)]
    pub questions_per_minute: u32,
    /// Cost of a contact, in milliseconds of virtual wait.
    #[serde(default)]
    pub cost_ms: i64,
}

/// A language model at any endpoint compatible with OpenAI chat completions (docs/guides/models.md).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AiModel {
    /// Base URL before /chat/completions, such as <http://127.0.0.1:8080/v1>.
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
    /// Base URL before /chat/completions.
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

/// Who answers a type of question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AiMode {
    /// The AI agent alone.
    #[default]
    Alone,
    /// The AI agent drafts; a human agent approves or corrects the reply before it is sent.
    Assisted,
    /// Human agents only.
    Person,
}

const fn silence_minutes() -> u32 {
    15
}

const fn slots() -> u16 {
    50
}

/// A provider account described by a profile (docs/guides/channels/webhooks.md). The provider calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProfileAccount {
    /// Public name: the last part of the callback URL. Must be unique on the node.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// A built-in profile: `dingtalk`, `douyin`, `feishu`, `messenger`, `signed`, `telegram`, `twilio`, `weibo` or `whatsapp`. Or
    /// your own `.toml` file; relative to this file.
    pub profile: String,
    /// The full callback URL, for providers whose signatures cover it (Twilio).
    pub url: Option<String>,
    /// Settings that the profile requires, by name.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Files with the secrets that the profile requires, by name; relative to this file. The first line is the secret. During a
    /// rotation, use two lines, newest first.
    #[serde(default)]
    pub secret_files: BTreeMap<String, PathBuf>,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
}

/// A WeChat official account or mini-program. The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeChat {
    /// Public name: the last part of the callback URL. Must be unique on the node.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// AppID.
    pub app_id: String,
    /// A file whose first line is the AppSecret; relative to this file.
    pub app_secret_file: PathBuf,
    /// A file with the callback token and `EncodingAESKey` on one line, separated by a space; relative to this file. During a
    /// rotation, use two lines, newest first.
    pub callback_keys_file: PathBuf,
    /// Whether to accept only encrypted pushes (the platform's safe mode). Unencrypted pushes can be read in transit.
    #[serde(default = "yes")]
    pub safe_only: bool,
    /// Keys of menu entries that ask for a human agent; pressing one counts as a message.
    #[serde(default)]
    pub menu_keys: Vec<String>,
    /// Whether to fetch customers' UnionIDs, which identify them across accounts of the same owner. This needs an official account
    /// bound to the Weixin Open Platform. For a mini-program, your server reports them through the API.
    #[serde(default)]
    pub union_ids: bool,
    /// Replies that the platform allows after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// Reply window after a customer's message, in hours.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Outgoing messages per second, across all customers.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// Base URL of the platform's API; use the simulator's address for testing.
    pub api: Option<String>,
}

/// A WeCom customer service (微信客服) account. The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeCom {
    /// Public name: the last part of the callback URL. Must be unique on the node. Accounts of the same application can share the
    /// URL of any one of them.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// The account's id at the platform.
    pub open_kfid: String,
    /// `CorpID`.
    pub corp_id: String,
    /// A file whose first line is the secret of the application that may use the account; relative to this file.
    pub secret_file: PathBuf,
    /// A file with the callback token and `EncodingAESKey` on one line, separated by a space; relative to this file. During a
    /// rotation, use two lines, newest first.
    pub callback_keys_file: PathBuf,
    /// Greeting for a customer who opens the chat and has not been greeted for two days.
    pub welcome: Option<String>,
    /// Closing message sent when an agent ends the session in WeCom itself.
    pub farewell: Option<String>,
    /// Polling interval, in seconds: the longest delay that a lost notification can cause.
    #[serde(default = "poll_s")]
    #[schemars(range(min = 10, max = 3600))]
    pub poll_s: u64,
    /// Whether to fetch customers' UnionIDs, which identify them across accounts of the same owner.
    #[serde(default)]
    pub union_ids: bool,
    /// Replies that the platform allows after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// Reply window after a customer's message, in hours.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Outgoing messages per second, across all customers.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// Base URL of the platform's API; use the simulator's address for testing.
    pub api: Option<String>,
}

const fn poll_s() -> u64 {
    30
}

const fn yes() -> bool {
    true
}

const fn answers() -> u16 {
    5
}

const fn answer_hours() -> u16 {
    48
}

const fn per_second() -> u32 {
    50
}

/// A web inbox.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Inbox {
    /// Public name; must be unique among the node's inboxes.
    pub name: String,
    /// Its account number, from 1.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// Allowed page origins, as `https://HOST:PORT`.
    #[serde(default)]
    pub origins: Vec<String>,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for requests that specify none.
    pub queue: Option<String>,
    /// The welcome screen.
    #[serde(default)]
    pub face: Face,
    /// Media types that customers may upload; defaults to images, PDF and plain text.
    pub media_types: Option<Vec<String>>,
}

/// The welcome screen that an inbox shows before a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Face {
    /// Display name; defaults to the inbox's name.
    pub display: Option<Words>,
    /// Page heading.
    pub title: Option<Words>,
    /// Greeting shown to the customer.
    pub greeting: Option<Words>,
    /// Languages offered, en and zh, the preferred one first.
    pub languages: Option<Vec<String>>,
    /// Whether to offer elder mode; on by default.
    pub elder_mode: Option<bool>,
    /// Whether to show the button for a human agent first.
    pub human_first: Option<bool>,
    /// Policy class for customers who turn on elder mode. A `people_only` class never gets an AI agent.
    pub elder_class: Option<String>,
}

/// A text in both languages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Words {
    /// English.
    pub en: String,
    /// Chinese; defaults to the English text.
    pub zh: Option<String>,
}

const fn one() -> u16 {
    1
}

/// An agent.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Agent {
    /// Seat number, from 1.
    #[schemars(range(min = 1))]
    pub seat: u64,
    /// Name.
    pub name: String,
    /// Skills with levels from 1 to 10.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Units of capacity.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub units: u16,
    /// Cost of a contact, in milliseconds of virtual wait.
    #[serde(default)]
    pub cost_ms: i64,
    /// The agent's single sign-on login, such as lin@shop.example; see `oidc.login_claim`.
    pub login: Option<String>,
}
