//! Arguments. The doc comments are the English help; the Chinese help is in `l10n/zh/help.ftl`.
//!
//! The list of commands is in `commands::root`, so that nothing here depends on a command.

mod answers_compare;
pub mod calibrate;
mod cluster;
pub(crate) mod embeddings;
mod history;
pub mod intervals;
pub mod mapping;
pub mod plan;
pub mod reading;
mod tune;
pub mod values;

pub(crate) use answers_compare::AnswersCompare;
pub use calibrate::Calibrate;
pub(crate) use cluster::ClusterInit;
pub use cluster::{Asked, Cluster, Listed, Waits};
pub use history::{DateOrTime, RunningNode};
pub use intervals::{Convert, Intervals};
pub use plan::Plan;
pub use reading::{IntervalFile, TextEncoding};
pub use tune::Tune;

use clap::{Args, Subcommand};
use std::path::PathBuf;
use tidegate_sim::scenario::Span;

/// `tidegate api`.
#[derive(Debug, Subcommand)]
pub enum Api {
    /// Print the OpenAPI 3.1 document.
    Openapi,
    /// Print the reference of all error types as Markdown.
    Problems {
        /// Write one page for each error type into this directory instead; it is created if needed.
        dir: Option<PathBuf>,
    },
}

/// `tidegate demo`.
#[derive(Debug, Args)]
pub struct Demo {
    /// Run the AI demo instead: an AI agent answers in English and Chinese, and hands some customers over to human agents.
    #[arg(long, conflicts_with_all = ["week", "day", "speed", "hours", "trace", "strict", "open"])]
    pub ai: bool,
    /// Play the calls as real SIP calls, which agents answer on SIP phones.
    #[arg(long, conflicts_with_all = ["ai", "cluster"])]
    pub voice: bool,
    /// Play every day of the trace (eight days in the built-in one).
    #[arg(long, conflicts_with = "day")]
    pub week: bool,
    /// The day to play, as YYYY-MM-DD. The built-in trace has 1999-05-16 to 1999-05-23.
    #[arg(long, default_value = tidegate_sim::bank::STORM_DAY)]
    pub day: String,
    /// How many times faster than real time to play [default: 480, or 2880 with --week].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=20_000))]
    pub speed: Option<u32>,
    /// Play only these hours, as FROM-TO (for example 20-22).
    #[arg(long, value_parser = hours)]
    pub hours: Option<(u64, u64)>,
    /// Keep the log in this directory, which must be empty [default: a temporary directory].
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Where to write the chart (SVG).
    #[arg(long, default_value = "tidegate-demo.svg")]
    pub picture: PathBuf,
    /// Play this file instead of the generated week: one of the bank's original monthly files, or a 12-column CSV. May be gzipped.
    #[arg(long)]
    pub trace: Option<PathBuf>,
    /// Stop at the first defect in the trace.
    #[arg(long)]
    pub strict: bool,
    /// Random seed for the patience, handle and wrap-up times that the trace does not record.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Open a live demo shop in the browser, until stopped. With a flag about the recorded day, such as --day, watch that day instead.
    #[arg(long)]
    pub open: bool,
    /// Run on a local cluster of this many nodes (3 to 7), one process each.
    #[arg(long, value_name = "NODES", conflicts_with_all = ["ai", "week", "open"], value_parser = clap::value_parser!(u16).range(3..=7))]
    pub cluster: Option<u16>,
    /// Kill the leader three times during the run, and restart it each time.
    #[arg(long, requires = "cluster")]
    pub kill: bool,
    /// Keep the history in this empty PostgreSQL database, in place of SQLite.
    #[arg(long, value_name = "URL", conflicts_with = "ai")]
    pub history: Option<String>,
    /// Run as one node of the demo cluster, with this configuration file.
    #[arg(long, hide = true)]
    pub node: Option<PathBuf>,
    /// When the cluster demo started, in Unix milliseconds.
    #[arg(long, hide = true, default_value_t = 0)]
    pub since: u64,
    /// Also print technical details: defects in the trace, latency by stage and the full metrics table.
    #[arg(long)]
    pub verbose: bool,
    /// Print the results as JSON.
    #[arg(long)]
    pub json: bool,
}

fn hours(text: &str) -> Result<(u64, u64), String> {
    let parse = || {
        let (from, to) = text.split_once('-')?;
        Some((from.parse::<u64>().ok()?, to.parse::<u64>().ok()?))
    };
    match parse() {
        Some((from, to)) if from < to && to <= 24 => Ok((from, to)),
        _ => Err("write two whole hours from 0 to 24, such as 20-22".into()),
    }
}

/// `tidegate serve`.
#[derive(Debug, Args)]
pub struct Serve {
    /// Configuration file. Without one, the node starts with a demo tenant.
    #[arg(short, long)]
    pub config: Option<PathBuf>,
    /// Address to listen on, as HOST:PORT; overrides the configuration.
    #[arg(long, value_parser = tidegate_server::config::address)]
    pub listen: Option<String>,
    /// Data directory; overrides the configuration. With neither, a temporary directory is used.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Failed authentications allowed per second from one address, with bursts of 20 times as many. Behind a proxy, all clients
    /// share one address, unless the proxy is in `http.trusted_proxies`.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub auth_failures: u32,
    /// Add a simulated WeChat account, with a web page that plays the customer's phone.
    #[arg(long, conflicts_with = "config")]
    pub wechat_sim: bool,
    /// Give the demo tenant the mailbox support@shop.example, with an SMTP listener at IP:PORT. Replies are written to the data
    /// directory.
    #[arg(long, value_name = "ADDRESS", conflicts_with = "config")]
    pub smtp: Option<std::net::SocketAddr>,
    /// Give the demo tenant a telephone line with a SIP listener at IP:PORT. Callers on this machine reach it at any number.
    #[arg(long, value_name = "ADDRESS", conflicts_with = "config")]
    pub sip: Option<std::net::SocketAddr>,
    /// Start a demo tenant with an AI agent that answers first, from this FAQ or the built-in shop FAQ.
    #[arg(long, value_name = "FAQ", num_args = 0..=1, conflicts_with_all = ["config", "wechat_sim"])]
    pub ai: Option<Option<PathBuf>>,
    /// Print the startup details as one line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate simulate`.
#[derive(Debug, Args)]
pub struct Simulate {
    /// Scenario (TOML) or planning workbook (.xlsx). Results are added to a workbook as new sheets.
    pub scenario: PathBuf,
    /// Number of independent replications; defaults to the scenario's. With --precision, the maximum.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub reps: Option<u32>,
    /// Stop when the confidence intervals of overall mean wait and service level reach this relative half-width, such as 0.01.
    #[arg(long, value_parser = share)]
    pub precision: Option<f64>,
    /// Run only part I of N of the replications; combine the parts with `tidegate merge`.
    #[arg(long, value_name = "I/N", value_parser = shard, conflicts_with = "precision")]
    pub shard: Option<(u64, u64)>,
    /// Random seed; defaults to the scenario's.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Use antithetic variates: run replications in mirrored pairs to reduce variance.
    #[arg(long)]
    pub antithetic: bool,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Rerun a --json result or --report page and compare; exit code 1 if they differ.
    #[arg(long, value_name = "REPORT", conflicts_with_all = ["reps", "precision", "shard", "seed", "antithetic"])]
    pub verify: Option<PathBuf>,
    /// Write a self-contained HTML report in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    pub report: Option<PathBuf>,
    /// Add a steady-state analysis: MSER-5 warm-up, batch means (one replication is enough) and Erlang control variates.
    #[arg(long, conflicts_with_all = ["shard", "verify"])]
    pub steady: bool,
    /// Exit with code 1 if a goal in the scenario's `fairness` table is missed.
    #[arg(long)]
    pub check: bool,
    /// Print metrics, distributions and replications as JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate merge`.
#[derive(Debug, Args)]
pub struct Merge {
    /// Results of `simulate --shard I/N`, written by --json or --report.
    #[arg(required = true)]
    pub results: Vec<PathBuf>,
    /// Write an HTML report of the combined result; needs --scenario.
    #[arg(long, value_name = "FILE.html", requires = "scenario")]
    pub report: Option<PathBuf>,
    /// The scenario that produced the results, for the report.
    #[arg(long, requires = "report")]
    pub scenario: Option<PathBuf>,
    /// Print the combined result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate compare`.
#[derive(Debug, Args)]
pub struct Compare {
    /// Scenario (TOML); give several to compare them.
    #[arg(required = true, value_name = "SCENARIO")]
    pub scenarios: Vec<PathBuf>,
    /// Policy file to run the scenario with; repeat for each policy. Defaults to the scenario's own.
    #[arg(long = "policy", value_name = "FILE")]
    pub policies: Vec<PathBuf>,
    /// Metric by which the best is selected.
    #[arg(long, value_enum, default_value = "service-level")]
    pub goal: Goal,
    /// Smallest difference in the goal that matters, such as 0.01 (one percentage point) or 2 (seconds). Defaults to half a point,
    /// one second, or 1% of the cost.
    #[arg(long, value_name = "X", value_parser = above_zero)]
    pub indifference: Option<f64>,
    /// Replications that every candidate runs; defaults to the first scenario's.
    #[arg(long, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub reps: Option<u32>,
    /// Maximum replications of one candidate before the selection ends undecided.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub most: u32,
    /// Random seed; defaults to the first scenario's.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Write a self-contained HTML report in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    pub report: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// Metric to optimise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Goal {
    /// Share of offered contacts answered within their threshold.
    ServiceLevel,
    /// Share of offered contacts that abandoned while waiting.
    Abandonment,
    /// Mean wait of all offered contacts.
    MeanWait,
    /// Gap between the best and the worst service level among contact types.
    Fairness,
    /// Agent cost per served contact.
    Cost,
}

fn above_zero(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "write a number above 0, such as 0.005".into())
}

fn share(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|share| (0.000_1..1.0).contains(share));
    number.ok_or_else(|| "write a number from 0.0001 to below 1, such as 0.01".into())
}

pub fn shard(text: &str) -> Result<(u64, u64), String> {
    let parse = || {
        let (part, of) = text.split_once('/')?;
        Some((part.parse::<u64>().ok()?, of.parse::<u64>().ok()?))
    };
    match parse() {
        Some((part, of)) if (1..=of).contains(&part) && of <= 100_000 => Ok((part, of)),
        _ => Err("write the part and the number of parts, such as 1/8".into()),
    }
}

/// `tidegate replay`.
#[derive(Debug, Args)]
pub struct Replay {
    /// Data directory of a stopped node.
    pub journal: PathBuf,
    /// Estimate what would have happened under this policy file, with confidence intervals; repeat for each policy.
    #[arg(long = "policy", value_name = "FILE")]
    pub policies: Vec<PathBuf>,
    /// Tenant id; needed if there are several.
    #[arg(long, requires = "policies")]
    pub tenant: Option<u32>,
    /// Service level threshold, such as 20s or 2min.
    #[arg(long, default_value = "20s", requires = "policies", value_parser = span)]
    pub within: Span,
    /// Metric by which the best is selected.
    #[arg(long, value_enum, default_value = "service-level", requires = "policies")]
    pub goal: Goal,
    /// Replications for each policy.
    #[arg(long, default_value_t = 100, requires = "policies", value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub reps: u32,
    /// Random seed for values that the log does not record.
    #[arg(long, default_value_t = 1, requires = "policies")]
    pub seed: u64,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, requires = "policies", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

fn span(text: &str) -> Result<Span, String> {
    let span: Option<Span> = serde_json::from_value(serde_json::Value::String(text.to_owned())).ok();
    span.filter(|span| span.whole_ms() > 0).ok_or_else(|| format!("\"{text}\" is not a duration; write 20s, 2min or 1h"))
}

/// `tidegate explain`.
#[derive(Debug, Args)]
pub struct Explain {
    /// Contact id: decimal as in the API and events, or hexadecimal with 0x as in the desk protocol.
    #[arg(value_parser = contact)]
    pub contact: tidegate_model::ContactId,
    /// Data directory of a stopped node, or a copy of a running node's.
    #[arg(long, value_name = "NODE_DIR")]
    pub dir: PathBuf,
    /// Tenant id; needed if there are several.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Maximum number of agents or contacts in each list.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(2..=100_000))]
    pub rows: u32,
    /// Print the explanation as JSON, in the API's format.
    #[arg(long)]
    pub json: bool,
}

fn contact(text: &str) -> Result<tidegate_model::ContactId, String> {
    let number = match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    };
    let known = number.filter(|number| *number > 0).map(tidegate_model::ContactId);
    known.ok_or_else(|| format!("\"{text}\" is not a contact id; write a number, such as 4711 or 0x1267"))
}

/// `tidegate review`.
#[derive(Debug, Args)]
pub struct Review {
    /// Data directory of a stopped node.
    #[arg(required_unless_present = "at", conflicts_with_all = ["at", "token_file", "from", "to", "zone"])]
    pub dir: Option<PathBuf>,
    #[command(flatten)]
    pub node: RunningNode,
    /// With --at: the first day, such as 2026-11-01, or an RFC 3339 time.
    #[arg(long, value_name = "DATE")]
    pub from: Option<DateOrTime>,
    /// With --at: the time zone of --from and --to, such as Asia/Shanghai; defaults to UTC.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// Quality rules (TOML); see examples/review/rules.toml.
    #[arg(long, value_name = "FILE")]
    pub rules: PathBuf,
    /// Tenant id; defaults to all tenants.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Number of findings to list, most severe first; defaults to 20, or all with --json. All are counted.
    #[arg(long, value_name = "N")]
    pub rows: Option<usize>,
    /// Exit with code 1 if a finding is at least this severe: notice, minor, major or critical.
    #[arg(long, value_name = "SEVERITY", value_parser = severity)]
    pub check: Option<tidegate_answers::review::Severity>,
    /// Print totals and findings as JSON.
    #[arg(long)]
    pub json: bool,
}

fn severity(text: &str) -> Result<tidegate_answers::review::Severity, String> {
    let known = tidegate_answers::review::Severity::ALL.into_iter().find(|severity| severity.name() == text);
    known.ok_or_else(|| "write notice, minor, major or critical".into())
}

/// `tidegate answers`.
#[derive(Debug, Subcommand)]
pub enum Answers {
    /// Check a FAQ and list its problems by line; exit code 1 if there are any.
    Check(Faq),
    /// Show the FAQ's answer to a question, if it has a confident one.
    Ask {
        /// The FAQ.
        #[command(flatten)]
        file: Faq,
        /// The question.
        #[arg(required = true)]
        question: Vec<String>,
        /// An embedding model.
        #[command(flatten)]
        embeddings: embeddings::Embeddings,
    },
    /// Test the FAQ on a stopped node's conversations: how many it would hand over, when and why.
    Try {
        /// The FAQ.
        #[command(flatten)]
        file: Faq,
        /// Data directory of a stopped node.
        #[arg(long, value_name = "DIR")]
        log: PathBuf,
        /// Tenant id; defaults to all tenants.
        #[arg(long)]
        tenant: Option<u32>,
    },
    /// Compare two FAQs or configurations on past messages: the answers gained, lost and changed.
    Compare(Box<AnswersCompare>),
    /// Install the built-in embedding model, with which a node's AI agents match questions by meaning. It downloads 480 MB.
    InstallModel {
        /// The node's data directory. The node may be running.
        dir: PathBuf,
        /// Copy the sentence-transformers model in this folder, and download nothing.
        #[arg(long, value_name = "FOLDER")]
        from: Option<PathBuf>,
    },
    /// Export agents' verdicts on AI drafts from a stopped node as JSON Lines: question, draft, verdict and sent text.
    Judged {
        /// The node's data directory.
        dir: PathBuf,
    },
}

/// A FAQ's file.
#[derive(Debug, Args)]
pub struct Faq {
    /// FAQ file: .toml, or .csv with the columns question and answer (问题, 答案).
    pub faq: PathBuf,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate workbook`.
#[derive(Debug, Subcommand)]
pub enum Workbook {
    /// Create a workbook with a runnable example; `simulate` and `plan` accept it as a scenario.
    New {
        /// Workbook to create (.xlsx); it must not exist yet.
        file: PathBuf,
    },
    /// Print a workbook as a TOML scenario.
    Scenario {
        /// The workbook.
        file: PathBuf,
    },
}

/// `tidegate journal`.
#[derive(Debug, Subcommand)]
pub enum Journal {
    /// Read the whole log and report damage; exit code 1 if there is any.
    Verify(JournalDir),
    /// Summarise the log's contents.
    Inspect(JournalDir),
    /// Print every entry as one line of JSON, without message bodies.
    Export(JournalDir),
}

/// A directory of a log.
#[derive(Debug, Args)]
pub struct JournalDir {
    /// Data directory of a stopped node.
    pub journal: PathBuf,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate config`.
#[derive(Debug, Subcommand)]
pub enum Config {
    /// Check a configuration and its policies, and report every error with file, line and field.
    Check {
        /// Configuration file.
        file: PathBuf,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Show every setting with its value and source: the file, an environment variable or the default.
    Explain {
        /// Configuration file.
        file: PathBuf,
        /// Print the settings as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Write a tenant of a running node as configuration files, without its secrets.
    Export {
        /// A new or empty directory for the files.
        dir: PathBuf,
        /// The tenant's id.
        #[arg(long, default_value_t = 1)]
        tenant: u32,
        #[command(flatten)]
        node: Asked,
    },
    /// Print the JSON Schema of the configuration file.
    Schema {
        /// Print the schema of simulator scenarios instead.
        #[arg(long)]
        scenario: bool,
        /// Print the schema of routing policies instead.
        #[arg(long, conflicts_with = "scenario")]
        policy: bool,
    },
    /// Print a commented example configuration.
    Example {
        /// Print the example policy that the configuration refers to instead.
        #[arg(long)]
        policy: bool,
    },
}

/// `tidegate audit`.
#[derive(Debug, Subcommand)]
pub enum Audit {
    /// Verify the hash chain and report the first invalid record; exit code 1 if there is one.
    Verify {
        /// The node's data directory.
        dir: PathBuf,
        /// A previously saved head, as NUMBER:HASH, that must still be on the chain.
        #[arg(long)]
        head: Option<tidegate_router::audit::Head>,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Print the records, one per line.
    Show {
        /// The node's data directory.
        dir: PathBuf,
        /// Print only records after this number.
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// Print the records as stored, one JSON object per line.
        #[arg(long)]
        json: bool,
    },
}
