//! The arguments of `tidegate answers compare`.

use super::{DateOrTime, RunningNode};
use clap::{ArgGroup, Args};
use std::path::PathBuf;

/// `tidegate answers compare`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("messages_from").required(true).args(["log", "at", "questions"])))]
pub(crate) struct AnswersCompare {
    /// The present set-up: a FAQ file, or a configuration with an AI agent.
    pub before: PathBuf,
    /// The changed set-up, in either form.
    pub after: PathBuf,
    /// Ask the customers' messages in this data directory of a stopped node.
    #[arg(long, value_name = "DIR")]
    pub log: Option<PathBuf>,
    /// Ask the questions in this CSV file. Its columns are question and, for accuracy, expected (an entry's id or intent).
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "to", "zone"])]
    pub questions: Option<PathBuf>,
    #[command(flatten)]
    pub node: RunningNode,
    /// The first day, such as 2026-11-11, or an RFC 3339 time.
    #[arg(long, value_name = "DATE")]
    pub from: Option<DateOrTime>,
    /// The time zone of dates, such as Asia/Shanghai; defaults to UTC.
    #[arg(long)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// Tenant id, if there are several.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// The AI agent's name, if a configuration has several.
    #[arg(long, value_name = "NAME")]
    pub ai: Option<String>,
    /// How many of the newest messages to ask.
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, conflicts_with = "questions")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub messages: u32,
    /// Agree that the messages are sent to the language and embedding models of both set-ups.
    #[arg(long)]
    pub send_to_models: bool,
    /// Exit with code 1 if more answers are lost.
    #[arg(long, value_name = "COUNT")]
    pub max_lost: Option<usize>,
    /// Exit with code 1 if more answers are changed.
    #[arg(long, value_name = "COUNT")]
    pub max_changed: Option<usize>,
    /// Exit with code 1 if the changed set-up answers more labelled questions wrongly.
    #[arg(long, value_name = "COUNT")]
    pub max_wrong: Option<usize>,
    /// Exit with code 1 if more messages have a failed request.
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    pub max_failed: usize,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}
