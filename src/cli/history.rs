//! Arguments with which a command reads a running node's history: the node, and a range of dates.

use clap::Args;
use jiff::civil::Date;
use std::path::PathBuf;
use std::str::FromStr;

/// A running node in place of a command's files. Each command has its own `--from`, `--zone` and `--tenant`.
#[derive(Debug, Args)]
pub struct RunningNode {
    /// Read the history of the running node at http(s)://HOST:PORT instead.
    #[arg(long, value_name = "URL")]
    pub at: Option<String>,
    /// With --at: a file whose first line is an administration token.
    #[arg(long, value_name = "FILE", default_value = "admin.token")]
    pub token_file: PathBuf,
    /// With --at: the last day, such as 2026-11-11, or an RFC 3339 time, which is excluded.
    #[arg(long, value_name = "DATE")]
    pub to: Option<DateOrTime>,
}

/// One end of a range.
#[derive(Clone, Copy, Debug)]
pub enum DateOrTime {
    /// A whole day in the command's time zone.
    Date(Date),
    /// An exact time.
    Time(jiff::Timestamp),
}

impl FromStr for DateOrTime {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = if text.len() == 10 { text.parse().map(Self::Date) } else { text.parse().map(Self::Time) };
        read.map_err(|_| "write a date such as 2026-11-11, or a time such as 2026-11-11T09:00:00+08:00")
    }
}
