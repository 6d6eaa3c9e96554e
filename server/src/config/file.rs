//! What may be written in a configuration file: its types, defaults and the words that the schema gives to editors.
//!
//! The doc comments here are read by people who configure a node: they become descriptions in the schema and in
//! `config explain`. Unknown keys are refused. Ranges are checked in `check`, where a remedy can be named.

mod ai;
mod tenant;

pub use crate::channels::desk::DeskSettings;
pub use crate::channels::web::settings::WebSettings;
pub use ai::*;
pub(crate) use tenant::{AccountDelivery, AccountRouting, CannedReply, FaqEntry, Size};

use crate::channels::one;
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
    /// The node's data directory; relative to this file. An edge does not use it.
    pub data_dir: PathBuf,
    /// Size of each log segment, in MiB: 1 to 1024.
    #[serde(default = "segment_mib")]
    #[schemars(range(min = 1, max = 1024))]
    pub segment_mib: u32,
    /// Old log to retain beyond what a restart needs, in GiB; 0 keeps all. `replay` and `explain` read it.
    #[serde(default = "retain_gib")]
    #[schemars(range(min = 0, max = 65536))]
    pub retain_gib: u64,
    /// Table memory to touch at startup, in MiB, so that inputs do not wait for page faults; 0 for none.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1048576))]
    pub prefault_mib: u64,
    /// The longest downtime, in days, after which log time jumps to the system clock. A longer gap is taken for a wrong clock: log time
    /// then advances by one day, and the node warns.
    #[serde(default = "max_downtime_days")]
    #[schemars(range(min = 1, max = 36500))]
    pub max_downtime_days: u64,
    /// API tokens that each tenant may have, and node-wide ones: 1 to 65536. Sessions do not count. Changes apply on reload.
    #[serde(default = "api_tokens_max")]
    #[schemars(range(min = 1, max = 65536))]
    pub(crate) api_tokens_max: u64,
    /// TLS, trusted proxies, connection limits and timeouts.
    #[serde(default)]
    pub http: super::HttpSettings,
    /// When the node counts as overloaded and refuses new customers.
    #[serde(default)]
    pub admission: super::AdmissionSettings,
    /// Where reports, search and old transcripts are kept.
    #[serde(default)]
    pub history: super::HistorySettings,
    /// Limits of customers on the web.
    #[serde(default)]
    pub web: WebSettings,
    /// Limits of agents' desks.
    #[serde(default)]
    pub desk: DeskSettings,
    /// What happens to a policy, account or agent that was changed both in a file and over the API.
    #[serde(default)]
    pub on_conflict: OnConflict,
    /// The journal of platform events, which streams and webhooks read.
    #[serde(default)]
    pub events: EventSettings,
    /// Webhooks.
    #[serde(default)]
    pub webhooks: WebhookSettings,
    /// What the resources that are made over the API may reach and share.
    #[serde(default)]
    pub(crate) resources: super::ResourceSettings,
    /// Logging to standard error.
    #[serde(default)]
    pub log: Log,
    /// Files that customers and agents send.
    #[serde(default)]
    pub files: Files,
    /// A bucket that files and recordings move to; by default they stay in the data directory.
    #[serde(default)]
    pub(crate) storage: Option<super::storage::StorageSettings>,
    /// Administration tokens.
    #[serde(default)]
    pub admin: Vec<Admin>,
    /// Sessions, passwords and one-time codes.
    #[serde(default)]
    pub sign_in: super::SignInSettings,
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

/// Which of two conflicting changes counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum OnConflict {
    /// What is in force stays, and the conflict is reported at every start and reload.
    #[default]
    Keep,
    /// The file is applied, with a warning.
    File,
}

fn listen() -> String {
    "127.0.0.1:8080".into()
}

const fn segment_mib() -> u32 {
    64
}

const fn batch_ms() -> u64 {
    10
}

const fn one_cell() -> u32 {
    1
}

const fn admission_weight() -> u32 {
    1
}

const fn api_tokens_max() -> u64 {
    tidegate_router::auth::TOKENS_MAX as u64
}

const fn max_downtime_days() -> u64 {
    90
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
    /// Files with secrets that are accepted beside `secret_file`, and sign nothing. They overlap the old and the new secret while it
    /// is rotated.
    #[serde(default)]
    pub(crate) other_secret_files: Vec<PathBuf>,
    /// UDP address to listen on, as HOST:PORT; defaults to this node's address in the node list.
    #[serde(default)]
    pub listen: Option<String>,
    /// Highest routing logic version to use, at least 11; defaults to the newest in this release. A lower value holds back all nodes, so that
    /// you can roll back to the previous release.
    #[serde(default)]
    pub decide_by: Option<u32>,
    /// Number of cells: 1 to 64. Each routes its own tenants on its own threads, and cell leaders are spread over the nodes. It can
    /// never be lowered; raising it requires restarting all nodes together.
    #[serde(default = "one_cell")]
    #[schemars(range(min = 1, max = 64))]
    pub cells: u32,
    /// Milliseconds between two replicated batches under load: 0 to 20. A higher value saves CPU and adds latency at a peak. An input
    /// that comes alone never waits.
    #[serde(default = "batch_ms")]
    #[schemars(range(min = 0, max = 20))]
    pub(crate) batch_ms: u64,
    /// Groups of nodes that each hold some of the tenants. Shard 1 exists without a table.
    #[serde(default)]
    pub(crate) shard: Vec<ClusterShard>,
    /// Every node, this one included.
    #[serde(default)]
    pub node: Vec<ClusterNode>,
}

/// A shard: 1 to 7 voters, and any gateways, that hold the same tenants.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterShard {
    /// Its number: 1 to 64.
    #[schemars(range(min = 1, max = 64))]
    pub(crate) id: u32,
    /// Its number of cells: 1 to 64. The default is `cells` of `[cluster]`.
    #[schemars(range(min = 1, max = 64))]
    pub(crate) cells: Option<u32>,
    /// The region that its nodes are in, such as `eu`: lower-case letters, digits and -.
    pub(crate) region: Option<String>,
    /// Where clients reach it, as `https://HOST[:PORT][/PATH]`. Nodes of other regions send its tenants' clients there.
    pub(crate) public_url: Option<String>,
}

/// A node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClusterNode {
    /// Display name.
    pub name: String,
    /// UDP address at which the other nodes reach it, as HOST:PORT.
    pub address: String,
    /// The node's permanent identity: up to 16 hexadecimal digits. The default is the first 16 digits of its first key, so set it to
    /// those before you remove that key.
    pub(crate) id: Option<String>,
    /// Key fingerprints, as printed by `tidegate cluster keys`. To replace a key, first add the new one at the end, on every node.
    pub keys: Vec<String>,
    /// Whether it votes, and whether it holds data.
    #[serde(default)]
    pub(crate) role: NodeRole,
    /// The shard that it belongs to; 1 by default. An edge belongs to none.
    #[schemars(range(min = 1, max = 64))]
    pub(crate) shard: Option<u32>,
    /// The region of an edge. Other nodes are in their shard's.
    pub(crate) region: Option<String>,
}

/// What a node does in its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum NodeRole {
    /// Serves clients, counts towards the majority and may lead.
    #[default]
    Voter,
    /// Serves clients and follows the log. No commit waits for it, and it never leads.
    Gateway,
    /// Holds clients' connections for all shards, and no data.
    Edge,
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
    /// Storage quota of each tenant, in MiB. If it is not set, the tenants of this file share half of the disk where that is more.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64", range(min = 2, max = 1_073_741_824), extend("default" = Files::TENANT_MIB))]
    pub tenant_mib: Option<u64>,
    /// Upload quota of each conversation, in MiB per hour.
    #[schemars(range(min = 2, max = 1_073_741_824))]
    pub conversation_mib_per_hour: u64,
    /// How long to keep an upload that no transcript refers to, in hours: 1 to 8760.
    #[schemars(range(min = 1, max = 8760))]
    pub grace_hours: u64,
}

impl Files {
    /// Without `tenant_mib`, no tenant has less.
    pub(crate) const TENANT_MIB: u64 = 10_240;
}

impl Default for Files {
    fn default() -> Self {
        Self { largest_mib: 10, tenant_mib: None, conversation_mib_per_hour: 100, grace_hours: 24 }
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
    /// This node's public URL, as `https://HOST[:PORT][/PATH]`. Register it with the provider, followed by /v1/auth/oidc/callback.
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
    /// Let people choose among every matching `map`, and among the roles that tenants have given their login. Otherwise the first
    /// match alone counts.
    #[serde(default)]
    pub(crate) all_memberships: bool,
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
#[schemars(deny_unknown_fields)]
pub struct Tenant {
    /// Its number, from 1.
    #[schemars(range(min = 1))]
    pub id: u32,
    /// Its name, which the console and the API show.
    #[serde(default)]
    pub(crate) name: Option<String>,
    /// How much it has room for. The default is `large`. A smaller tenant grows to this size at start or reload; none shrinks.
    #[serde(default)]
    pub(crate) size: Option<Size>,
    /// The shard that the tenant is created in. The default is the first of its region, or else 1. Change it with
    /// `tidegate cluster move`.
    #[serde(default)]
    #[schemars(range(min = 1, max = 64))]
    pub(crate) shard: Option<u32>,
    /// The region that its content stays in. It cannot be changed once it is set.
    #[serde(default)]
    pub(crate) region: Option<String>,
    /// The cell that the tenant is in: 1 to `cells` of its shard. Change it with `tidegate cluster move`.
    #[serde(default = "one_cell")]
    #[schemars(range(min = 1, max = 64))]
    pub cell: u32,
    /// Its policy file; relative to this file.
    pub policy: PathBuf,
    /// Rules for the live quality review, in the format of `tidegate review`; relative to this file.
    #[serde(default)]
    pub review: Option<PathBuf>,
    /// Its share of new customers while the node is overloaded, relative to the other tenants: 1 to 1000.
    #[serde(default = "admission_weight")]
    #[schemars(range(min = 1, max = 1000))]
    pub admission_weight: u32,
    /// How long its data is kept.
    #[serde(default)]
    pub retention: super::RetentionSettings,
    /// Names of its inboxes, provider accounts, mailboxes and lines whose customers an overloaded node admits first.
    #[serde(default)]
    pub priority_accounts: Vec<String>,
    /// Allows `tidegate drill`, which replaces the tenant's policy and agents and ends its open contacts. Never set it for a tenant
    /// with real customers.
    #[serde(default)]
    pub drills: bool,
    /// Its share of the node.
    #[serde(default)]
    pub(crate) quotas: Option<super::Quotas>,
    /// The sections of channels. `layers` reads them, and refuses any other key.
    #[serde(flatten)]
    #[schemars(skip)]
    pub channels: BTreeMap<String, serde_json::Value>,
    /// Agents.
    #[serde(default)]
    pub agent: Vec<Agent>,
    /// AI agents.
    #[serde(default)]
    pub ai: Vec<Ai>,
    /// Accounts without a channel, such as those of tasks; and other routing for the account of a channel.
    #[serde(default)]
    pub(crate) account: Vec<AccountRouting>,
    /// Exercises of trainee mode, beside the built-in ones.
    #[serde(default)]
    pub(crate) exercise: Vec<tidegate_review::ExerciseSettings>,
    /// Calls to its own systems, for agents and AI agents.
    #[serde(default)]
    pub(crate) tool: Vec<tidegate_tools::ToolSettings>,
    /// Documents that its AI agents answer from and its agents search.
    #[serde(default)]
    pub(crate) document: Vec<super::document::DocumentSettings>,
    /// Guided forms, which its AI agents ask.
    #[serde(default)]
    pub(crate) form: Vec<super::forms::FormSettings>,
    /// Rules for the cards that its desks suggest.
    #[serde(default)]
    pub(crate) card: Vec<tidegate_ai_agents::CardSettings>,
    /// Canned replies.
    #[serde(default)]
    pub(crate) canned_reply: Vec<CannedReply>,
    /// Answers that its AI agents give beside those of their FAQ files.
    #[serde(default)]
    pub(crate) faq_entry: Vec<FaqEntry>,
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
    /// Further skills, which the policy need not declare: those that only contacts ask for, or `ai` for a bot of your own.
    #[serde(default)]
    pub(crate) undeclared_skills: BTreeMap<String, u8>,
    /// Units of capacity.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub units: u16,
    /// Cost of a contact, in milliseconds of virtual wait.
    #[serde(default)]
    pub cost_ms: i64,
    /// The agent's single sign-on login, such as lin@shop.example; see `oidc.login_claim`.
    pub login: Option<String>,
    /// Signs the agent out, requeues their contacts and ends their tokens. They stay on the roster but cannot sign in.
    #[serde(default)]
    pub disabled: bool,
    /// Your own data, which routing does not read: a table, or a JSON object in a string if it holds a null.
    #[serde(default)]
    pub(crate) attributes: Option<serde_json::Value>,
}
