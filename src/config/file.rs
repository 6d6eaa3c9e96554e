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
    /// Address to listen on, as HOST:PORT; port 0 takes a free one.
    #[serde(default = "listen")]
    pub listen: String,
    /// Directory in which the node keeps its log; relative to this file.
    pub data_dir: PathBuf,
    /// Size of the log's files, in MiB: 1 to 1024.
    #[serde(default = "segment_mib")]
    #[schemars(range(min = 1, max = 1024))]
    pub segment_mib: u32,
    /// How much of the old log stays, in GiB, beyond what a restart needs: transcripts read bodies from it. 0 keeps all.
    #[serde(default = "retain_gib")]
    #[schemars(range(min = 0, max = 65536))]
    pub retain_gib: u64,
    /// Memory of tables that is written ahead at the start, in MiB, so that no input waits for the kernel; 0 for none.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1048576))]
    pub prefault_mib: u64,
    /// The journal of platform events, which streams and webhooks read.
    #[serde(default)]
    pub events: EventSettings,
    /// Webhooks.
    #[serde(default)]
    pub webhooks: WebhookSettings,
    /// What the node writes to standard error.
    #[serde(default)]
    pub log: Log,
    /// Files that customers and agents send.
    #[serde(default)]
    pub files: Files,
    /// Administration tokens.
    #[serde(default)]
    pub admin: Vec<Admin>,
    /// Sign-in of people by an OpenID Connect provider.
    #[serde(default)]
    pub oidc: Option<Oidc>,
    /// Traces of contacts, sent to an OpenTelemetry collector; without it there are none.
    #[serde(default)]
    pub traces: Option<Traces>,
    /// The cluster that this node belongs to; without it the node is alone.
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

/// A cluster: several nodes that carry the same conversations together. Everything but the key is the same on all of them.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Its name: nodes of another cluster are turned away, even when their keys are known.
    pub name: String,
    /// The certificate of this node's key, from `tidegate cluster keys`; relative to this file.
    pub certificate: PathBuf,
    /// The private key; relative to this file.
    pub private_key: PathBuf,
    /// A file whose first line is the secret behind the tokens of customers and agents: 32 bytes or more, the same on every node, so
    /// that people can be sent to any of them.
    pub secret_file: PathBuf,
    /// UDP address to listen on, as HOST:PORT; without it the one that the list of nodes names.
    #[serde(default)]
    pub listen: Option<String>,
    /// The newest version of the deciding code that this node decides by; without it the newest that its release knows. A smaller one holds all
    /// nodes back, so that the release before can return.
    #[serde(default)]
    pub decide_by: Option<u32>,
    /// So many cells: each decides for its own tenants on threads of its own, and their leaders are spread over the nodes. 1 to 64, never
    /// fewer than before; more of them need a start of all nodes together.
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
    /// Its name, for people.
    pub name: String,
    /// Where the others reach it over UDP, as HOST:PORT.
    pub address: String,
    /// Its keys, as `tidegate cluster keys` names them. The first one is what the node is known by for ever; a key is replaced by adding
    /// the new one on every node first.
    pub keys: Vec<String>,
}

/// The journal of platform events.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct EventSettings {
    /// How much of it stays, in MiB: 64 to 1048576.
    #[schemars(range(min = 64, max = 1048576))]
    pub retain_mib: u64,
    /// For how many days: 1 to 3650; whichever bound is met first lets old events go.
    #[schemars(range(min = 1, max = 3650))]
    pub retain_days: u64,
    /// Whether every assignment decision is an event, too.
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
    /// Whether receivers may have addresses of the inside (loopback, private, link-local). Whoever may create a webhook could
    /// then make this node ask anything in its network.
    pub allow_inside: bool,
}

/// What the node writes to standard error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// How much: a level (`error`, `warn`, `info`, `debug`, `trace`) or directives such as `warn,tidegate_router=info`.
    /// Empty means `warn`. The variable TIDEGATE_LOG wins over it.
    pub level: String,
    /// In which form.
    pub format: LogFormat,
}

/// Form of the log on standard error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people.
    #[default]
    Text,
    /// One JSON object a line, for collectors.
    Json,
}

/// Files that customers and agents send; they lie in `blobs` under the data directory.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Files {
    /// Largest file, in MiB: 1 to 1024.
    #[schemars(range(min = 1, max = 1024))]
    pub largest_mib: u64,
    /// Room of all files of a tenant, in MiB.
    #[schemars(range(min = 2, max = 1_073_741_824))]
    pub tenant_mib: u64,
    /// What one conversation may bring in an hour, in MiB.
    #[schemars(range(min = 2, max = 1_073_741_824))]
    pub conversation_mib_per_hour: u64,
    /// How long a file stays that stands in no transcript, in hours: 1 to 8760.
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
    /// Whose.
    pub name: String,
    /// What its holder is to the floor; docs/operating/roles.md says what each role may do.
    pub scope: Role,
    /// A file whose first line is the token, 32 bytes or more; relative to this file.
    pub token_file: PathBuf,
}

/// What somebody is to the floor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Watches figures.
    Viewer,
    /// Serves customers at a seat: by sign-in alone, no configured token has it.
    Agent,
    /// Watches and helps agents.
    Supervisor,
    /// Runs the floor and the platform's programs.
    Operator,
    /// Plans: reads figures and tries policies.
    Planner,
    /// Everything but a seat.
    Admin,
}

/// Sign-in of people by an OpenID Connect provider.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    /// The provider's issuer, as https://HOST[/PATH]; its description is fetched from below it.
    pub issuer: String,
    /// This node's name at the provider.
    pub client_id: String,
    /// A file whose first line is the node's secret at the provider; relative to this file. None for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// Where browsers reach this node, as `https://HOST:PORT`; the provider must know it with /v1/auth/oidc/callback behind it.
    pub redirect: String,
    /// Scopes beside `openid`.
    #[serde(default = "scopes")]
    pub scopes: Vec<String>,
    /// The claim that says what a person is: a text or a list of texts.
    #[serde(default = "role_claim")]
    pub role_claim: String,
    /// A claim that holds an agent's seat number; the tenant is then the map's.
    pub seat_claim: Option<String>,
    /// The claim that is an agent's `login` otherwise. An `email` counts only when the provider says that it verified it.
    #[serde(default = "login_claim")]
    pub login_claim: String,
    /// Accept the `email` claim without `email_verified`. Set it only if users cannot choose their own address at this issuer.
    #[serde(default)]
    pub trust_unverified_email: bool,
    /// From a value of the role claim to a role: at least one; the first that fits counts.
    #[serde(default)]
    pub map: Vec<OidcMap>,
}

/// What a value of the role claim makes of a person.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcMap {
    /// The value.
    pub value: String,
    /// The role.
    pub role: Role,
    /// The one tenant that it reaches; all without it.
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
    /// The collector's base, as <http://HOST:4318>; /v1/traces is put behind it.
    pub endpoint: String,
    /// How they are sent.
    #[serde(default)]
    pub protocol: TraceProtocol,
    /// A file of headers for every request, one NAME: VALUE a line; relative to this file. Its content is a secret.
    pub headers_file: Option<PathBuf>,
    /// Which part of the contacts is traced: 0 to 1, decided by the number of the trace.
    #[serde(default = "sample_ratio")]
    #[schemars(range(min = 0, max = 1))]
    pub sample_ratio: f64,
    /// Spans that wait for the collector at most: 1 to 1048576; further ones are dropped and counted.
    #[serde(default = "queue_limit")]
    #[schemars(range(min = 1, max = 1_048_576))]
    pub queue_limit: usize,
    /// What this node is called there: service.name.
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
    /// The cell that it lives in, for ever: 1 to `cells` of `[cluster]`.
    #[serde(default = "one_cell")]
    #[schemars(range(min = 1, max = 64))]
    pub cell: u32,
    /// Its policy file; relative to this file.
    pub policy: PathBuf,
    /// Rules by which conversations are reviewed while they run, as `tidegate review` reads them; relative to this file.
    #[serde(default)]
    pub review: Option<PathBuf>,
    /// Web inboxes.
    #[serde(default)]
    pub inbox: Vec<Inbox>,
    /// WeChat official accounts and mini-programs.
    #[serde(default)]
    pub wechat: Vec<WeChat>,
    /// Accounts of WeCom's customer service (微信客服).
    #[serde(default)]
    pub wecom: Vec<WeCom>,
    /// Accounts at providers that a profile describes: Feishu, WhatsApp, SMS, and anything of one's own.
    #[serde(default)]
    pub channel: Vec<ProfileAccount>,
    /// Agents.
    #[serde(default)]
    pub agent: Vec<Agent>,
    /// AI agents.
    #[serde(default)]
    pub ai: Vec<Ai>,
}

/// An AI agent: a seat that answers from FAQs, and hands over to people (docs/guides/answers.md). It has the skill `ai`; who is offered to it
/// is the policy's matter.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ai {
    /// Seat number, from 1, unlike that of any agent.
    #[schemars(range(min = 1))]
    pub seat: u64,
    /// Name.
    pub name: String,
    /// FAQs that it answers from, TOML or CSV; relative to this file. One a language, or as many as wanted.
    pub faq: Vec<PathBuf>,
    /// A language model for what the FAQs have no sure answer to; it may say only what their nearest entries say.
    pub model: Option<AiModel>,
    /// The queue in which a person takes over.
    pub people: String,
    /// Queues of people who know about something, by topic (`account_security`, `regulator`, …) or intent.
    #[serde(default)]
    pub queues: BTreeMap<String, String>,
    /// Who answers what is not named under `modes`.
    #[serde(default)]
    pub mode: AiMode,
    /// Who answers, by intent or by the name of an entry. What a FAQ gives to people stays theirs.
    #[serde(default)]
    pub modes: BTreeMap<String, AiMode>,
    /// A file of what it is trusted with, which `tidegate outcomes --learn` writes from outcomes; relative to this file. It takes from what is
    /// allowed here, and adds nothing. A reload takes a changed one.
    pub trust: Option<PathBuf>,
    /// Whether the node writes that file itself, once a day, from its own log.
    #[serde(default)]
    pub learns: bool,
    /// Skills with levels from 1 to 10, beside `ai`.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Contacts at once: 1 to 64.
    #[serde(default = "slots")]
    #[schemars(range(min = 1, max = 64))]
    pub slots: u16,
    /// Minutes of a customer's silence after which his contact ends: 1 to 1440.
    #[serde(default = "silence_minutes")]
    #[schemars(range(min = 1, max = 1440))]
    pub silence_minutes: u32,
    /// Questions a minute; 0 for no limit. Who would wait longer than ten seconds for his turn is a person's.
    #[serde(default)]
    pub questions_per_minute: u32,
    /// Cost of a contact, in milliseconds of virtual wait.
    #[serde(default)]
    pub cost_ms: i64,
}

/// A language model behind any endpoint that speaks OpenAI's chat completions (docs/guides/models.md).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AiModel {
    /// What stands before /chat/completions, as <http://127.0.0.1:8080/v1>.
    pub address: String,
    /// The model's name there.
    pub model: String,
    /// A file whose first line is the key; relative to this file. None for a server without one.
    pub key_file: Option<PathBuf>,
    /// Who answers in its words, where `modes` and the entries that it stands on are not stricter.
    #[serde(default = "assisted")]
    pub mode: AiMode,
    /// Requests a minute that its provider allows, from 1.
    #[serde(default = "model_requests")]
    #[schemars(range(min = 1))]
    pub requests_per_minute: u32,
    /// Tokens a minute that its provider allows, from 1000. A request that could cost more is never made.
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
    /// Another one, asked as soon as 95 of 100 answers of the first would have begun, and while the first fails or is asked too much.
    pub second: Option<SecondModel>,
    /// Seconds to wait for a whole answer, retries and the fallback included: 1 to 300.
    #[serde(default = "model_timeout_s")]
    #[schemars(range(min = 1, max = 300))]
    pub timeout_s: u32,
    /// Seconds to wait for the first token of one request. The default is two thirds of `timeout_s`.
    pub first_token_timeout_s: Option<u32>,
}

/// A language model that stands in for another one.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecondModel {
    /// What stands before /chat/completions.
    pub address: String,
    /// The model's name there.
    pub model: String,
    /// A file whose first line is the key; relative to this file. None for a server without one.
    pub key_file: Option<PathBuf>,
    /// Requests a minute that its provider allows, from 1.
    #[serde(default = "model_requests")]
    #[schemars(range(min = 1))]
    pub requests_per_minute: u32,
    /// Tokens a minute that its provider allows, from 1000.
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

/// Who answers questions of a kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AiMode {
    /// The AI agent alone.
    #[default]
    Alone,
    /// The AI agent drafts; a person approves or corrects it before the customer reads it.
    Assisted,
    /// A person alone.
    Person,
}

const fn silence_minutes() -> u32 {
    15
}

const fn slots() -> u16 {
    50
}

/// An account at a provider that a profile describes (docs/guides/channels/webhooks.md). The provider calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProfileAccount {
    /// Its public name, the last part of the address that the provider calls; unlike any other account's of the node.
    pub name: String,
    /// Its account number, from 1; unlike that of any inbox or account of the tenant.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// A profile of the product: `dingtalk`, `douyin`, `feishu`, `messenger`, `signed`, `telegram`, `twilio`, `weibo` or `whatsapp`. Or
    /// a file of your own that ends in `.toml`; relative to this file.
    pub profile: String,
    /// The whole address that the provider was told to call, where its signatures cover that (Twilio).
    pub url: Option<String>,
    /// Settings that the profile asks for, by name.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Files with the secrets that the profile asks for, by name; relative to this file. Each holds its secret as its first line.
    /// While it is changed two lines hold, the newest first.
    #[serde(default)]
    pub secret_files: BTreeMap<String, PathBuf>,
    /// Units that one contact takes of a seat.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue of its contacts; the policy's default without it.
    pub queue: Option<String>,
}

/// A WeChat official account or mini-program. The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeChat {
    /// Its public name, the last part of the address that the platform calls; unlike any other account's of the node.
    pub name: String,
    /// Its account number, from 1; unlike that of any inbox or account of the tenant.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// AppID.
    pub app_id: String,
    /// A file whose first line is the AppSecret; relative to this file.
    pub app_secret_file: PathBuf,
    /// A file with the token and the `EncodingAESKey` of the callback in one line, a space between them; relative to this file.
    /// While they are changed two lines hold, the newest first.
    pub callback_keys_file: PathBuf,
    /// Whether encrypted pushes alone are taken, as the platform's safe mode sends them. Off, anybody on the way can read them.
    #[serde(default = "yes")]
    pub safe_only: bool,
    /// Keys of menu entries by which customers ask for people: pressing one is a message.
    #[serde(default)]
    pub menu_keys: Vec<String>,
    /// Whether the platform is asked for customers' UnionIDs, so that they are known on all accounts of the same owner. It has them when
    /// the account is bound to an owner on the Weixin Open Platform, and for official accounts alone: a mini-program's server knows its
    /// own and tells them by the API.
    #[serde(default)]
    pub union_ids: bool,
    /// Answers that the platform lets through after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// And for how many hours after it.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Messages a second to all customers together.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Units that one contact takes of a seat.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue of its contacts; the policy's default without it.
    pub queue: Option<String>,
    /// Where the platform is; a stand-in's address for trying out.
    pub api: Option<String>,
}

/// An account of WeCom's customer service (微信客服). The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeCom {
    /// Its public name, the last part of the address that the platform calls; unlike any other account's of the node. Several
    /// accounts of one application share the address of any of them.
    pub name: String,
    /// Its account number, from 1; unlike that of any inbox or account of the tenant.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// The account's id at the platform.
    pub open_kfid: String,
    /// `CorpID`.
    pub corp_id: String,
    /// A file whose first line is the secret of the application that may use the account; relative to this file.
    pub secret_file: PathBuf,
    /// A file with the token and the `EncodingAESKey` of the callback in one line, a space between them; relative to this file.
    /// While they are changed two lines hold, the newest first.
    pub callback_keys_file: PathBuf,
    /// First words to who opens the chat and has not been greeted for two days.
    pub welcome: Option<String>,
    /// Last words to a customer whose session an agent ends in WeCom itself.
    pub farewell: Option<String>,
    /// How often messages are fetched without the platform's bell, in seconds: what a lost bell costs at most.
    #[serde(default = "poll_s")]
    #[schemars(range(min = 10, max = 3600))]
    pub poll_s: u64,
    /// Whether the platform is asked for customers' UnionIDs, so that they are known on all accounts of the same owner.
    #[serde(default)]
    pub union_ids: bool,
    /// Answers that the platform lets through after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// And for how many hours after it.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Messages a second to all customers together.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Units that one contact takes of a seat.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue of its contacts; the policy's default without it.
    pub queue: Option<String>,
    /// Where the platform is; a stand-in's address for trying out.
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
    /// Its public name, unlike any other inbox's of the node.
    pub name: String,
    /// Its account number, from 1.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// Pages that may speak to it, as `https://HOST:PORT`.
    #[serde(default)]
    pub origins: Vec<String>,
    /// Units that one contact takes of a seat.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue of requests that name none.
    pub queue: Option<String>,
    /// What its page shows before a conversation.
    #[serde(default)]
    pub face: Face,
    /// Kinds of files that its customers may send, by media type; without it images, PDF and plain text.
    pub media_types: Option<Vec<String>>,
}

/// What an inbox's page shows before a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Face {
    /// What the page calls the inbox; its name without it.
    pub display: Option<Words>,
    /// Head of the page.
    pub title: Option<Words>,
    /// First words to a customer.
    pub greeting: Option<Words>,
    /// Languages offered, en and zh, the preferred one first.
    pub languages: Option<Vec<String>>,
    /// Whether the elders' mode is offered; it is by default.
    pub elder_mode: Option<bool>,
    /// Whether the human button comes before anything else.
    pub human_first: Option<bool>,
    /// The policy's class of customers who turn the elders' mode on: one that is `people_only` never meets an AI agent.
    pub elder_class: Option<String>,
}

/// A text in both languages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Words {
    /// English.
    pub en: String,
    /// Chinese; the English text without it.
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
    /// By which login the agent signs in, such as lin@shop.example; see `oidc.login_claim`.
    pub login: Option<String>,
}
