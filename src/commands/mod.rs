//! One module a command.

mod answers;
mod answers_compare;
mod api;
mod audit;
pub mod backtest;
pub mod backup;
mod calibrate;
pub mod capacity;
pub mod cluster;
mod columns;
mod compare;
mod config;
mod crew;
mod demo;
mod doctor;
pub mod drill;
pub mod erase;
pub mod erlang;
pub mod example;
mod explain;
pub mod forecast;
mod forms;
mod help;
mod history;
mod init;
pub mod intervals;
mod journal;
mod judged;
pub mod levels;
pub mod mail;
mod manuals;
mod merge;
mod migrate;
pub mod outcomes;
mod plan;
mod planner;
mod readers;
mod recorded;
mod replay;
pub mod report;
pub mod review;
mod root;
mod said;
mod serve;
mod simulate;
pub mod staff;
mod tune;
pub mod wechat_sim;
mod workbook;

pub use help::parse;
pub(crate) use root::Cli;

use crate::failure::Failure;
use crate::logs::Logs;
use crate::say::Lang;
use root::Command;
use std::ffi::OsString;
use std::io::Write;
use std::path::Path;
use tidegate_server::config::file::LogFormat;
use tidegate_server::config::{ENVIRONMENT, Environment};
use tidegate_server::data_dir::log::Log;
use tidegate_sim::twin::{Keep, ReplayReport, Witness};

/// Runs the command. `variables` are the process's own; those that are no text, or no settings, are left alone.
pub fn run(cli: Cli, variables: impl Iterator<Item = (OsString, OsString)>) -> Result<(), Failure> {
    let lang = cli.lang;
    let variables = variables.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let environment: Environment = variables.filter(|(name, _)| name.starts_with(ENVIRONMENT)).collect();
    if let Command::Serve(args) = cli.command {
        // What it writes, and how, is configured.
        return serve::run(&args, environment, lang);
    }
    // The shop's node warns while it takes over its generated past, which says nothing to a visitor.
    let is_shop = matches!(&cli.command, Command::Demo(args) if demo::shop::is_wanted(args));
    Logs::start(if is_shop { "error" } else { "" }, LogFormat::Text);
    match cli.command {
        Command::Demo(args) => demo::command(&args, lang),
        Command::Doctor(args) => doctor::run(args, &environment, lang),
        Command::Drill(args) => drill::run(&args, lang),
        Command::Init(args) => init::run(&args, lang),
        Command::Serve(_) => Ok(()),
        Command::Staff(args) => staff::run(&args, lang),
        Command::Backtest(args) => backtest::run(&args, lang),
        Command::Levels(args) => levels::run(&args, lang),
        Command::Simulate(args) => simulate::run(&args, lang),
        Command::Plan(args) => plan::run(&args, lang),
        Command::Planner(args) => planner::run(&args, lang),
        Command::Merge(args) => merge::run(&args, lang),
        Command::Compare(args) => compare::run(&args, lang),
        Command::Calibrate(args) => calibrate::run(&args, &environment, lang),
        Command::Forecast(args) => forecast::run(&args, lang),
        Command::Capacity(args) => capacity::run(&args, lang),
        Command::Intervals(command) => intervals::run(&command, lang),
        Command::Workbook(command) => workbook::run(&command, lang),
        Command::Tune(args) => tune::run(&args, lang),
        Command::Replay(args) => replay::run(&args, lang),
        Command::Explain(args) => explain::run(&args, lang),
        Command::Erase(args) => erase::run(&args, lang),
        Command::Backup(args) => backup::back_up(&args, lang),
        Command::Restore(args) => backup::put_back(&args, &environment, lang),
        Command::History(command) => migrate::run(&command, &environment, lang),
        Command::Report(args) => report::run(&args, lang),
        Command::Review(args) => review::run(&args, lang),
        Command::Outcomes(args) => outcomes::run(&args, &environment, lang),
        Command::Answers(command) => answers::run(&command, lang),
        Command::Forms(command) => forms::run(&command, lang),
        Command::Journal(command) => journal::run(&command, lang),
        Command::Audit(command) => audit::run(&command, lang),
        Command::Cluster(command) => cluster::run(&command, &environment, lang),
        Command::Config(command) => config::run(&command, &environment, lang),
        Command::Mail(command) => mail::run(&command, &environment, lang),
        Command::Api(command) => api::run(&command),
        Command::WechatSim(args) => wechat_sim::run(&args, lang),
        Command::Erlang(args) => erlang::run(&args, lang),
        Command::Example(args) => example::run(&args, lang),
        Command::Completions { shell } => manuals::completions(shell, lang),
        Command::Man { dir } => manuals::man(&dir, lang),
    }
}

/// Every command that prints a speed or a latency calls this beside it.
fn note_development_build(lang: Lang) {
    if env!("BUILD_PROFILE") != "release" {
        let english = "This is a development build, which is several times slower. Measure speed with `cargo run --release`.";
        eprintln!("{}", lang.say(english, "这是开发版构建，速度会慢数倍。测量性能请使用 `cargo run --release`。"));
    }
}

/// A runtime for commands that need one.
fn runtime() -> anyhow::Result<tokio::runtime::Runtime> {
    use anyhow::Context;
    // Tokio panics if it cannot start any thread.
    let trial = std::thread::Builder::new().spawn(|| ()).context("no thread can be started; raise `ulimit -u` or TasksMax")?;
    let _ended = trial.join();
    tokio::runtime::Builder::new_multi_thread().enable_all().build().context("the runtime did not start")
}

/// Prints a value as one JSON document on stdout.
fn print_json(value: &serde_json::Value) -> Result<(), Failure> {
    let mut out = std::io::stdout().lock();
    heard(writeln!(out, "{value:#}"))
}

/// A reader who closes the pipe early has read enough: that ends the program quietly, and well.
fn heard(written: std::io::Result<()>) -> Result<(), Failure> {
    use anyhow::Context;
    match written {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => std::process::exit(0),
        written => Ok(written.context("standard output cannot be written")?),
    }
}

/// The log of a stopped node.
pub fn open_log(path: &Path) -> Result<Log, Failure> {
    let log = Log::of(path).map_err(Failure::Input)?;
    log.notes.iter().for_each(|note| eprintln!("{note}"));
    Ok(log)
}

/// Replays a stopped node's log, and returns whether it had to start from a snapshot. It tells the user so.
fn replay_log(log: &Log, keep: Keep, witness: &mut dyn Witness, lang: Lang) -> anyhow::Result<(ReplayReport, bool)> {
    let (report, snapshot) = log.replay(keep, witness)?;
    match (snapshot, lang) {
        (Some(seq), Lang::En) => eprintln!("the start of the log has expired; reading from the snapshot at entry {}", seq.0),
        (Some(seq), Lang::Zh) => eprintln!("日志开头已过期，从第 {} 个条目处的快照开始读取", seq.0),
        (None, _) => {}
    }
    Ok((report, snapshot.is_some()))
}
