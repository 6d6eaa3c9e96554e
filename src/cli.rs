//! Arguments. Only commands that work are listed; the README's status table says what is to come.

mod cluster;
mod reading;
mod tune;

pub use cluster::{Asked, Cluster, Listed, Waits};
pub use reading::{IntervalFile, TextEncoding};
pub use tune::Tune;

use clap::{Args, Parser, Subcommand};
use std::path::PathBuf;
use tidegate_sim::scenario::Span;

/// Tidegate (潮闸): a contact router whose simulator runs the same deciding code.
#[derive(Debug, Parser)]
#[command(name = "tidegate", version, about, propagate_version = true, arg_required_else_help = true)]
pub struct Cli {
    /// Language of what people read.
    #[arg(long, global = true, value_enum, env = "TIDEGATE_LANG", default_value = "en")]
    pub lang: crate::say::Lang,
    #[command(subcommand)]
    pub command: Command,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// The main job on real input: a call-centre day through a live node, proved against its twin.
    Demo(Demo),
    /// A node: router, web chat, agent desk, administration. Without configuration a demonstration tenant.
    Serve(Serve),
    /// A scenario in virtual time, decided by the router's own code: figures with intervals.
    Simulate(Simulate),
    /// Agents by group and interval for a scenario's targets, shown to hold, beside what rules of thumb would ask for.
    Plan(Plan),
    /// Results of shards (`simulate --shard`) joined into one.
    Merge(Merge),
    /// What if: several policies or scenarios before the same customers, their differences, and the best for a goal.
    Compare(Compare),
    /// The numbers of a policy (weights, head starts, slopes, steps) searched for a scenario. Gives a policy file.
    Tune(Tune),
    /// A stopped node's log through the twin: what was decided, and whether it is decided again.
    Replay(Replay),
    /// Why a contact went where it went: who could have taken it, who could not, and what would have changed the choice.
    Explain(Explain),
    /// A customer erased: what was said in his conversations is nobody's to read any more.
    Erase(crate::commands::erase::Erase),
    /// A copy of a node's data directory, while it runs: everything that was acknowledged before is in it.
    Backup(crate::commands::backup::Backup),
    /// A backup, checked and put into a new data directory, on which a node goes on.
    Restore(crate::commands::backup::Restore),
    /// Every conversation of a stopped node against rules of quality, with the messages that show each finding.
    Review(Review),
    /// What became of a stopped node's contacts: exits, waits, service level, resolution, repeats, surveys, by class of customers.
    Outcomes(crate::commands::outcomes::Outcomes),
    /// A FAQ that answers by itself: its file checked, and questions tried.
    #[command(subcommand)]
    Answers(Answers),
    /// Records of real contacts, fitted: rates, patience, handle times, presence, each with its interval.
    Calibrate(Calibrate),
    /// What comes in the next days or weeks: expected contacts by interval, with quantiles, judged on weeks held out.
    Forecast(crate::commands::forecast::Forecast),
    /// Interval files of other systems: Genesys, Calabrio, NICE IEX, Amazon Connect, forecasting engines, workbooks.
    #[command(subcommand)]
    Intervals(Intervals),
    /// A planner's workbook, which `simulate` takes like a scenario.
    #[command(subcommand)]
    Workbook(Workbook),
    /// The log of a stopped node.
    #[command(subcommand)]
    Journal(Journal),
    /// Several nodes that carry the same conversations: keys, how they stand, who leads, a node taken out.
    #[command(subcommand)]
    Cluster(Cluster),
    /// Configuration files.
    #[command(subcommand)]
    Config(Config),
    /// What a node serves over HTTP.
    #[command(subcommand)]
    Api(Api),
    /// The audit of administrative acts, of a stopped or a running node.
    #[command(subcommand)]
    Audit(Audit),
    /// A stand-in of the WeChat platform: for trying out and testing without an account.
    WechatSim(crate::commands::wechat_sim::WechatSim),
    /// Erlang B, C and A: agents and waits of one pool by formula.
    Erlang(crate::commands::erlang::Erlang),
}

/// `tidegate api`.
#[derive(Debug, Subcommand)]
pub enum Api {
    /// The OpenAPI 3.1 document, on stdout.
    Openapi,
    /// A page of Markdown for each type of problem, into a directory.
    Problems {
        /// The directory; made when it is not there.
        dir: PathBuf,
    },
}

/// `tidegate demo`.
#[derive(Debug, Args)]
pub struct Demo {
    /// Run the AI demo instead: an AI agent answers in English and Chinese, and hands some customers over to human agents.
    #[arg(long, conflicts_with_all = ["week", "day", "speed", "hours", "trace", "strict", "open"])]
    pub ai: bool,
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
    /// Watch the run on the live wallboard in a browser.
    #[arg(long)]
    pub open: bool,
    /// Run on a local cluster of this many nodes (3 to 7), one process each.
    #[arg(long, value_name = "NODES", conflicts_with_all = ["ai", "week", "open"], value_parser = clap::value_parser!(u16).range(3..=7))]
    pub cluster: Option<u16>,
    /// Kill the leader three times during the run, and restart it each time.
    #[arg(long, requires = "cluster")]
    pub kill: bool,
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
        _ => Err("write two whole hours from 0 to 24, as in 20-22".into()),
    }
}

/// `tidegate serve`.
#[derive(Debug, Args)]
pub struct Serve {
    /// Configuration; a demonstration tenant without it.
    #[arg(short, long)]
    pub config: Option<PathBuf>,
    /// Address to listen on, as HOST:PORT; overrides the configuration.
    #[arg(long, value_parser = crate::config::address)]
    pub listen: Option<String>,
    /// Where the node keeps its log; overrides the configuration. A temporary directory without either.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Failed authentications a second that one address may make, twenty times as many at once; behind a proxy everybody has
    /// one address.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub auth_failures: u32,
    /// Add a WeChat account whose platform is a stand-in, started beside the node, with a phone to write on.
    #[arg(long, conflicts_with = "config")]
    pub wechat_sim: bool,
    /// A demonstration tenant whose customers meet an AI agent first, that answers from a FAQ: the example shop's, or this one.
    #[arg(long, value_name = "FAQ", num_args = 0..=1, conflicts_with_all = ["config", "wechat_sim"])]
    pub ai: Option<Option<PathBuf>>,
    /// What was started, as one line of JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate simulate`.
#[derive(Debug, Args)]
pub struct Simulate {
    /// The scenario (TOML), or a planner's workbook (.xlsx): that gets the results as sheets.
    pub scenario: PathBuf,
    /// Independent replications; as the scenario says without it. At most so many with --precision.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub reps: Option<u32>,
    /// Stop when mean wait and service level of all contacts are known to this relative half-width, as 0.01.
    #[arg(long, value_parser = share)]
    pub precision: Option<f64>,
    /// Play the I-th of N parts, as I/N; `tidegate merge` joins them.
    #[arg(long, value_name = "I/N", value_parser = shard, conflicts_with = "precision")]
    pub shard: Option<(u64, u64)>,
    /// The seed; as the scenario says without it.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Every second replication mirrors the draws of the one before it; intervals rest on the pairs.
    #[arg(long)]
    pub antithetic: bool,
    /// Threads; as many as there are processors without it. The result does not depend on them.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Play a result of --json or a page of --report again, and compare; exit code 1 if they differ.
    #[arg(long, value_name = "REPORT", conflicts_with_all = ["reps", "precision", "shard", "seed", "antithetic"])]
    pub verify: Option<PathBuf>,
    /// Write the result as one page to read, print and send, in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    pub report: Option<PathBuf>,
    /// Read the run as a steady state too: its warm-up by MSER-5, batch means (one replication is enough), and Erlang control variates.
    #[arg(long, conflicts_with_all = ["shard", "verify"])]
    pub steady: bool,
    /// Exit code 1 when a goal of the scenario's `fairness` table did not hold.
    #[arg(long)]
    pub check: bool,
    /// Figures, distributions and replications as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate plan`.
#[derive(Debug, Args)]
pub struct Plan {
    /// The scenario (TOML) with a `plan` table, or a planner's workbook (.xlsx) with targets.
    pub scenario: PathBuf,
    /// The seed; as the scenario says without it.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Plans for the same promotion with its highest phase at so many times the usual rate: 3x, 5x, 8x.
    #[arg(long, value_name = "TIMES", value_parser = times, conflicts_with = "roster")]
    pub peak: Option<f64>,
    /// Threads; as many as there are processors without it. The plan does not depend on them.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Why so many: the plan's people by cause, of the interval at a time (10:30), of a group, or of the whole without either.
    #[arg(long, value_name = "INTERVAL|GROUP", num_args = 0..=1, default_missing_value = "")]
    pub why: Option<String>,
    /// Causes of --why in one order instead of the mean over all orders, parted by commas: randomness, abandonment, pooling, concurrency,
    /// variation, shrinkage; those not named come last.
    #[arg(long, value_name = "CAUSES", value_delimiter = ',', value_parser = cause, requires = "why")]
    pub order: Vec<tidegate_plan::apart::Cause>,
    /// Where the scenario staffed by the plan goes, ready for `simulate`: with shifts where its `plan` table has kinds of them.
    #[arg(short, long, value_name = "SCENARIO")]
    pub output: Option<PathBuf>,
    /// Plays a roster of another tool (CSV or Parquet: agent, group, activity, start, end) instead of making a plan.
    #[arg(long, value_name = "FILE", conflicts_with = "need")]
    pub roster: Option<PathBuf>,
    /// Where need.json goes: what each agent more is worth, by interval and skill set, for other rostering tools.
    #[arg(long, value_name = "FILE")]
    pub need: Option<PathBuf>,
    /// Where rules.json goes: kinds of shift, people and limits, for other rostering tools.
    #[arg(long, value_name = "FILE")]
    pub rules: Option<PathBuf>,
    /// Where the shifts go, one line a spell of each agent: as CSV, or as Parquet where the name ends so.
    #[arg(long, value_name = "FILE")]
    pub write_roster: Option<PathBuf>,
    /// Where the shifts go as iCalendar, one event a shift of each agent.
    #[arg(long, value_name = "FILE")]
    pub calendar: Option<PathBuf>,
    /// Write the plan as one page to read, print and send, in the language of --lang; with --why it says why so many.
    #[arg(long, value_name = "FILE.html", conflicts_with = "roster")]
    pub report: Option<PathBuf>,
    /// The plan with every figure as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

fn times(text: &str) -> Result<f64, String> {
    text.strip_suffix(['x', 'X']).unwrap_or(text).parse().map_err(|_| "write a number, as 3x or 3".to_owned())
}

fn cause(text: &str) -> Result<tidegate_plan::apart::Cause, String> {
    let all = tidegate_plan::apart::Cause::ALL;
    let found = all.into_iter().find(|cause| cause.slug() == text);
    found.ok_or_else(|| format!("write one of {}", all.map(|cause| cause.slug()).join(", ")))
}

/// `tidegate merge`.
#[derive(Debug, Args)]
pub struct Merge {
    /// Results of `simulate --shard I/N`, as --json or --report wrote them.
    #[arg(required = true)]
    pub results: Vec<PathBuf>,
    /// Write the whole as one page, as `simulate --report` does; needs --scenario.
    #[arg(long, value_name = "FILE.html", requires = "scenario")]
    pub report: Option<PathBuf>,
    /// The scenario of the results, for their page.
    #[arg(long, requires = "report")]
    pub scenario: Option<PathBuf>,
    /// The whole as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate compare`.
#[derive(Debug, Args)]
pub struct Compare {
    /// The scenario (TOML); several to compare them.
    #[arg(required = true, value_name = "SCENARIO")]
    pub scenarios: Vec<PathBuf>,
    /// A policy file to play the scenario under; once for each. The scenario's own without it.
    #[arg(long = "policy", value_name = "FILE")]
    pub policies: Vec<PathBuf>,
    /// By what the best is selected.
    #[arg(long, value_enum, default_value = "service-level")]
    pub goal: Goal,
    /// A difference of the goal that does not matter, as 0.01 for a point or 2 for two seconds; half a point, a second, a
    /// hundredth of the cost without it.
    #[arg(long, value_name = "X", value_parser = above_zero)]
    pub indifference: Option<f64>,
    /// Replications that all of them play; as the first scenario says without it.
    #[arg(long, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub reps: Option<u32>,
    /// Replications of one of them after which the selection ends undecided.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub most: u32,
    /// The seed; as the first scenario says without it.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Threads; as many as there are processors without it. The result does not depend on them.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Write the comparison as one page to read, print and send, in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    pub report: Option<PathBuf>,
    /// Figures as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// What is wanted of a floor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Goal {
    /// Served within their acceptable wait, of all who asked.
    ServiceLevel,
    /// Hung up waiting, of all who asked.
    Abandonment,
    /// Mean wait of all who asked.
    MeanWait,
    /// The best demand's service level less the worst one's.
    Fairness,
    /// What agents are paid for one served contact: hours at their price.
    Cost,
}

fn above_zero(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "write a number above 0, as 0.005".into())
}

fn share(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|share| (0.000_1..1.0).contains(share));
    number.ok_or_else(|| "write a number from 0.0001 to below 1, as 0.01".into())
}

fn shard(text: &str) -> Result<(u64, u64), String> {
    let parse = || {
        let (part, of) = text.split_once('/')?;
        Some((part.parse::<u64>().ok()?, of.parse::<u64>().ok()?))
    };
    match parse() {
        Some((part, of)) if (1..=of).contains(&part) && of <= 100_000 => Ok((part, of)),
        _ => Err("write the part and how many there are, as 1/8".into()),
    }
}

/// `tidegate replay`.
#[derive(Debug, Args)]
pub struct Replay {
    /// Directory of a stopped node's log.
    pub journal: PathBuf,
    /// What if this policy file had been active: a forecast with intervals instead of a replay. Several for several policies.
    #[arg(long = "policy", value_name = "FILE")]
    pub policies: Vec<PathBuf>,
    /// The tenant, where the log has several.
    #[arg(long, requires = "policies")]
    pub tenant: Option<u32>,
    /// The acceptable wait of service levels, as 20s or 2min.
    #[arg(long, default_value = "20s", requires = "policies", value_parser = span)]
    pub within: Span,
    /// By what the best is selected.
    #[arg(long, value_enum, default_value = "service-level", requires = "policies")]
    pub goal: Goal,
    /// Replications of the day under each policy.
    #[arg(long, default_value_t = 100, requires = "policies", value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub reps: u32,
    /// Seed of what is imputed.
    #[arg(long, default_value_t = 1, requires = "policies")]
    pub seed: u64,
    /// Threads; as many as there are processors without it. The result does not depend on them.
    #[arg(long, requires = "policies", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Figures as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

fn span(text: &str) -> Result<Span, String> {
    let span: Option<Span> = serde_json::from_value(serde_json::Value::String(text.to_owned())).ok();
    span.filter(|span| span.whole_ms() > 0).ok_or_else(|| format!("\"{text}\" is no wait; write 20s, 2min or 1h"))
}

/// `tidegate explain`.
#[derive(Debug, Args)]
pub struct Explain {
    /// The contact's number, as the API and the event stream write it; with 0x before it in hexadecimal, as desks' frames do.
    #[arg(value_parser = contact)]
    pub contact: tidegate_model::ContactId,
    /// Data directory of a stopped node, or a copy of a running one's.
    #[arg(long, value_name = "NODE_DIR")]
    pub dir: PathBuf,
    /// The tenant, where the log has several.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Most agents, and most contacts, that a list names.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(2..=100_000))]
    pub rows: u32,
    /// The explanation as JSON on stdout, as the API gives it.
    #[arg(long)]
    pub json: bool,
}

fn contact(text: &str) -> Result<tidegate_model::ContactId, String> {
    let number = match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    };
    let known = number.filter(|number| *number > 0).map(tidegate_model::ContactId);
    known.ok_or_else(|| format!("\"{text}\" is no contact; write its number, as 4711 or 0x1267"))
}

/// `tidegate review`.
#[derive(Debug, Args)]
pub struct Review {
    /// Directory of a stopped node's log.
    pub dir: PathBuf,
    /// The rules (TOML), as examples/review/rules.toml.
    #[arg(long, value_name = "FILE")]
    pub rules: PathBuf,
    /// The tenant; all of them without it.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Findings listed, the worst first: 20 in words, all as JSON without it. All are counted.
    #[arg(long, value_name = "N")]
    pub rows: Option<usize>,
    /// Exit code 1 when there is a finding at least this severe: notice, minor, major or critical.
    #[arg(long, value_name = "SEVERITY", value_parser = severity)]
    pub check: Option<tidegate_answers::review::Severity>,
    /// Figures and findings as JSON on stdout.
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
    /// Reads a FAQ and names what is wrong with it by line; exit code 1 if anything is.
    Check(Faq),
    /// What the FAQ answers to a question; nothing where it is not sure.
    Ask {
        /// The FAQ.
        #[command(flatten)]
        file: Faq,
        /// The question.
        #[arg(required = true)]
        question: Vec<String>,
    },
    /// What the FAQ would have done with the customers of a stopped node: how many it would have handed over, after which message, why.
    Try {
        /// The FAQ.
        #[command(flatten)]
        file: Faq,
        /// Directory of the node's log.
        #[arg(long, value_name = "DIR")]
        log: PathBuf,
        /// The tenant; all of them without it.
        #[arg(long)]
        tenant: Option<u32>,
    },
    /// What agents made of drafts on a node that is stopped: question, draft, verdict and what was sent, one JSON object a line.
    Judged {
        /// The node's data directory.
        dir: PathBuf,
    },
}

/// A FAQ's file.
#[derive(Debug, Args)]
pub struct Faq {
    /// The FAQ: .toml, or .csv with columns question and answer (问题, 答案).
    pub faq: PathBuf,
    /// The result as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate calibrate`.
#[derive(Debug, Args)]
pub struct Calibrate {
    /// The records, in order of time: files, or directories of stopped nodes' logs.
    #[arg(required = true)]
    pub records: Vec<PathBuf>,
    /// What the records are; a directory is a journal, a file a bank trace otherwise. A Parquet file is known by itself.
    #[arg(long, value_enum)]
    pub format: Option<RecordFormat>,
    /// Columns of a CSV or a Parquet file as NAME=COLUMN, parted by commas: time class outcome wait_s answered handle_s ended agent customer
    /// priority; and words as served=WORD|WORD, abandoned=, left=, high=.
    #[arg(long, value_parser = mapping, default_value = "", hide_default_value = true)]
    pub map: tidegate_sim::calibrate::read::Mapping,
    /// Encoding of a CSV; found out otherwise.
    #[arg(long, value_enum)]
    pub encoding: Option<RecordEncoding>,
    /// The centre's time zone, as Asia/Shanghai, Europe/Berlin or +08:00, for moments in universal time; that time without it.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_sim::calibrate::read::Zone>,
    /// Which of two equal hours counts, when clocks went back; the other one is left out.
    #[arg(long, value_enum, requires = "zone")]
    pub hour: Option<CountedHour>,
    /// Minutes of an interval of the weekday profile.
    #[arg(long, default_value_t = 30, value_parser = divisor)]
    pub interval: u32,
    /// Seed of the intervals' resampling.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Findings told in words a file; all are counted.
    #[arg(long, default_value_t = 20)]
    pub findings: usize,
    /// Exit code 3 when a row was rejected.
    #[arg(long)]
    pub strict: bool,
    /// Where a scenario of an ordinary day goes, ready for `simulate`.
    #[arg(short, long, value_name = "SCENARIO")]
    pub output: Option<PathBuf>,
    /// Which weekday the scenario is; the busiest otherwise.
    #[arg(long, requires = "output", value_parser = weekday)]
    pub weekday: Option<usize>,
    /// A whole week from Monday on instead of a day.
    #[arg(long, requires = "output", conflicts_with = "weekday")]
    pub week: bool,
    /// A node's configuration, whose FAQs name the intents of AI agents in its log.
    #[arg(long, value_name = "CONFIGURATION")]
    pub config: Option<PathBuf>,
    /// Everything fitted as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// What a record is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordFormat {
    /// The bank trace, in the owners' columns or ours.
    Bank,
    /// One contact a row, columns mapped.
    Csv,
    /// A stopped node's log.
    Journal,
}

/// Which of two equal hours counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum CountedHour {
    /// The one before clocks went back.
    First,
    /// The one after.
    Second,
}

/// How a CSV is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordEncoding {
    /// UTF-8.
    #[value(name = "utf-8")]
    Utf8,
    /// GB18030, GBK or GB2312.
    Gb18030,
}

fn mapping(text: &str) -> Result<tidegate_sim::calibrate::read::Mapping, String> {
    tidegate_sim::calibrate::read::Mapping::parse([text]).map_err(|error| error.to_string())
}

fn weekday(text: &str) -> Result<usize, String> {
    let days = tidegate_sim::calibrate::contact::WEEKDAYS;
    let found = days.iter().position(|day| day.eq_ignore_ascii_case(text));
    found.ok_or_else(|| format!("write one of {}", days.join(", ")))
}

fn divisor(text: &str) -> Result<u32, String> {
    let minutes = text.parse().ok().filter(|minutes| (1..=1_440).contains(minutes) && 1_440 % minutes == 0);
    minutes.ok_or_else(|| "write whole minutes that divide a day, as 15, 30 or 60".into())
}

/// `tidegate intervals`.
#[derive(Debug, Subcommand)]
pub enum Intervals {
    /// A file of intervals in the columns of another system.
    Convert(Convert),
}

/// `tidegate intervals convert`.
#[derive(Debug, Args)]
pub struct Convert {
    /// The file: text in any dialect, a workbook, or Parquet.
    #[arg(value_name = "IN")]
    pub from_file: PathBuf,
    /// Where it goes: .csv, .txt, .xlsx or .parquet; - is standard output.
    #[arg(value_name = "OUT")]
    pub to_file: PathBuf,
    #[command(flatten)]
    pub read: IntervalFile,
    /// The dialect written; generic otherwise.
    #[arg(long, value_name = "DIALECT")]
    pub to: Option<tidegate_exchange::dialect::Dialect>,
    /// The zone of the file written, where that is another.
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    pub to_zone: Option<tidegate_exchange::moment::Zone>,
    /// Columns of an IEX file written.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub to_columns: Vec<String>,
    /// Encoding of the text written.
    #[arg(long, value_enum, value_name = "ENCODING")]
    pub write_encoding: Option<TextEncoding>,
    /// Round contacts to whole ones where the dialect wants that, carrying the remainder to the next interval.
    #[arg(long)]
    pub round: bool,
    /// A summary as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate workbook`.
#[derive(Debug, Subcommand)]
pub enum Workbook {
    /// A new workbook with an example that runs.
    New {
        /// The workbook (.xlsx); it must not be there yet.
        file: PathBuf,
    },
    /// The scenario that a workbook means, as TOML on stdout.
    Scenario {
        /// The workbook.
        file: PathBuf,
    },
}

/// `tidegate journal`.
#[derive(Debug, Subcommand)]
pub enum Journal {
    /// Reads everything and names what is damaged; exit code 1 if anything is.
    Verify(JournalDir),
    /// What the log holds.
    Inspect(JournalDir),
    /// Every entry as one line of JSON on stdout; bodies stay out.
    Export(JournalDir),
}

/// A directory of a log.
#[derive(Debug, Args)]
pub struct JournalDir {
    /// Directory of a stopped node's log.
    pub journal: PathBuf,
    /// Figures as JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate config`.
#[derive(Debug, Subcommand)]
pub enum Config {
    /// Reads a configuration and the policies it names, and reports every fault with file, line and field.
    Check {
        /// The configuration.
        file: PathBuf,
        /// The result as JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Every setting with its value and where it comes from: a line of the file, a variable, or a default.
    Explain {
        /// The configuration.
        file: PathBuf,
        /// The settings as JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// The JSON Schema of a configuration file.
    Schema {
        /// Of a scenario of the simulator, instead.
        #[arg(long)]
        scenario: bool,
    },
    /// A commented example that passes `check` beside the example policy.
    Example {
        /// The policy that it names, instead.
        #[arg(long)]
        policy: bool,
    },
}

/// `tidegate audit`.
#[derive(Debug, Subcommand)]
pub enum Audit {
    /// Checks the chain from its first record to its end, and names the first that does not hold; exit code 1 then.
    Verify {
        /// The node's data directory.
        dir: PathBuf,
        /// A head that was noted earlier, as NUMBER:HASH: it must be on the chain.
        #[arg(long)]
        head: Option<tidegate_router::audit::Head>,
        /// Figures as JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Every record as one line on stdout.
    Show {
        /// The node's data directory.
        dir: PathBuf,
        /// Records after this number alone.
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// Each record as it stands in the file, one JSON object a line.
        #[arg(long)]
        json: bool,
    },
}
