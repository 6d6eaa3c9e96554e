//! The root of the command line: [`Cli`], and the list of commands. The doc comments are the English help.

use crate::cli::{
    Answers, Api, Audit, Calibrate, Cluster, Compare, Config, Demo, Explain, Intervals, Journal, Merge, Plan, Replay, Review,
    Serve, Simulate, Tune, Workbook, reading,
};
use crate::say::Lang;
use clap::{Parser, Subcommand};
use std::path::PathBuf;

/// Tidegate (潮闸): a contact router and contact-centre simulator that share one routing engine.
#[derive(Debug, Parser)]
#[command(name = "tidegate", version = env!("BUILD_VERSION"), propagate_version = true, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// Language of help, errors and reports.
    #[arg(long, global = true, value_enum, env = "TIDEGATE_LANG", default_value = "en")]
    pub lang: Lang,
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// Finds the wrong use that clap cannot express.
    pub(super) fn checked(self) -> Result<Self, clap::Error> {
        let problem = match &self.command {
            Command::Forecast(args) => match (&args.node.at, args.read.from) {
                (None, Some(reading::Origin::Start(_))) => "a date in --from needs --at",
                (Some(_), Some(reading::Origin::Dialect(_))) => "with --at, --from takes a date",
                _ => return Ok(self),
            },
            _ => return Ok(self),
        };
        Err(clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, format!("{problem}\n")))
    }
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Play a day of contact-centre traffic through a live node and verify the result.
    Demo(Demo),
    /// Create an empty installation, and the link for its first administrator.
    Init(super::init::Init),
    /// Start a node: router, web chat, agent desk and admin API.
    Serve(Serve),
    /// Check a configuration against this machine and its services, without changing anything.
    Doctor(super::doctor::Doctor),
    /// Rehearse a peak: play a scenario against live nodes on all channels, and check every contact.
    Drill(super::drill::Drill),
    /// Forecast, staff and schedule in the browser, without a node.
    Planner(super::planner::Planner),
    /// Find the agents needed in each interval, from a forecast or a call log.
    Staff(super::staff::Staff),
    /// Check the simulator and Erlang C and A against your own call log.
    Backtest(super::backtest::Backtest),
    /// Learn from a call log which agents are better at which queue, and simulate the gain.
    Levels(super::levels::Levels),
    /// Simulate a scenario: service level, waits and occupancy, with confidence intervals.
    Simulate(Simulate),
    /// Find the staffing and shifts that meet a scenario's service targets.
    Plan(Plan),
    /// Combine the results of `simulate --shard` runs.
    Merge(Merge),
    /// Compare policies or scenarios on identical traffic.
    Compare(Compare),
    /// Optimise a routing policy's parameters for a scenario.
    Tune(Tune),
    /// Replay a stopped node's log to verify it, or to try another policy.
    Replay(Replay),
    /// Explain how a contact was routed, and why.
    Explain(Explain),
    /// Permanently erase a customer's messages.
    Erase(super::erase::Erase),
    /// Back up a running installation, or one node's data directory.
    Backup(super::backup::Backup),
    /// Verify a backup and restore it into a new data directory.
    Restore(super::backup::Restore),
    /// Move a node's history from SQLite to PostgreSQL, or rewind it after a restore.
    #[command(subcommand)]
    History(super::migrate::History),
    /// Report on a running node's queues, agents or channels for a range of dates.
    Report(super::report::Report),
    /// Check a node's conversations against quality rules.
    Review(Review),
    /// Report service level, resolution and survey results from a node's history or log.
    Outcomes(super::outcomes::Outcomes),
    /// Check and test the FAQ that an AI agent answers from.
    #[command(subcommand)]
    Answers(Answers),
    /// Check the guided forms that an AI agent asks.
    #[command(subcommand)]
    Forms(super::forms::Forms),
    /// Fit arrival rates, handle times and patience to your contact records.
    Calibrate(Calibrate),
    /// Forecast contact volume by interval from history.
    Forecast(super::forecast::Forecast),
    /// Plan weekly FTE and hiring for up to 18 months.
    Capacity(super::capacity::Capacity),
    /// Convert interval files: Genesys, Calabrio, NICE IEX, Amazon Connect and others.
    #[command(subcommand)]
    Intervals(Intervals),
    /// Create or convert an Excel planning workbook.
    #[command(subcommand)]
    Workbook(Workbook),
    /// Verify, inspect or export a stopped node's log.
    #[command(subcommand)]
    Journal(Journal),
    /// Create a cluster, check its status, and add, remove or drain nodes.
    #[command(subcommand)]
    Cluster(Cluster),
    /// Check or explain a configuration, or print an example or the schema.
    #[command(subcommand)]
    Config(Config),
    /// Test the e-mail channel's connections.
    #[command(subcommand)]
    Mail(super::mail::Mail),
    /// Export the HTTP API's OpenAPI document and error reference.
    #[command(subcommand)]
    Api(Api),
    /// Verify or print the audit log of administrative actions.
    #[command(subcommand)]
    Audit(Audit),
    /// Run a WeChat platform simulator, for testing without an account.
    WechatSim(super::wechat_sim::WechatSim),
    /// Calculate staffing and waits for one queue with Erlang B, C or A.
    Erlang(super::erlang::Erlang),
    /// List the built-in example scenarios, or print one.
    Example(super::example::Example),
    /// Print a shell's completion script.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
    /// Write a man page for every command.
    Man {
        /// Output directory, such as ~/.local/share/man/man1; it is created if needed.
        dir: PathBuf,
    },
}
