//! How a file of intervals is read: what every command asks that takes one.

use clap::Args;
use tidegate_exchange::intake::{Encoding, Reading};
use tidegate_exchange::moment::Hour;

/// What an interval file does not say of itself.
#[derive(Debug, Args)]
pub struct IntervalFile {
    /// Input dialect: generic, genesys, calabrio, iex, connect, connect-history or forecast; detected from the first row by
    /// default.
    #[arg(long, value_name = "DIALECT")]
    pub from: Option<tidegate_exchange::dialect::Dialect>,
    /// Time zone of local times, such as Asia/Shanghai, Europe/Berlin or +08:00.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// How to read the repeated hour when daylight saving time ends.
    #[arg(long, value_enum)]
    pub hour: Option<DoubledHour>,
    /// Interval length in minutes, if the file does not give it.
    #[arg(long, value_name = "MINUTES", value_parser = clap::value_parser!(u32).range(1..=1_440))]
    pub interval: Option<u32>,
    /// Comma-separated column names, if the file has no header or different names; use - to skip a column.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub columns: Vec<String>,
    /// Encoding of text input; detected by default.
    #[arg(long, value_enum)]
    pub encoding: Option<TextEncoding>,
    /// Skip invalid rows instead of stopping.
    #[arg(long)]
    pub skip_bad: bool,
    /// Maximum errors to list; all are counted.
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub faults: usize,
}

impl IntervalFile {
    /// The same for the reader.
    pub fn reading(&self) -> Reading {
        Reading {
            dialect: self.from,
            zone: self.zone.clone(),
            hour: self.hour.map_or_else(Default::default, Into::into),
            interval_s: self.interval.map(|minutes| minutes * 60),
            columns: self.columns.clone(),
            encoding: self.encoding.map_or(Encoding::Detect, Into::into),
            faults: self.faults,
            ..Reading::default()
        }
    }
}

/// Which of two equal hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum DoubledHour {
    /// The hour before the clocks went back.
    First,
    /// The hour after.
    Second,
    /// The file has both hours, in order.
    Both,
}

impl From<DoubledHour> for Hour {
    fn from(hour: DoubledHour) -> Self {
        match hour {
            DoubledHour::First => Self::First,
            DoubledHour::Second => Self::Second,
            DoubledHour::Both => Self::Both,
        }
    }
}

/// How text is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum TextEncoding {
    /// UTF-8.
    #[value(name = "utf-8")]
    Utf8,
    /// UTF-8 with a byte order mark, for Excel.
    #[value(name = "utf-8-bom")]
    Utf8Bom,
    /// GB18030, GBK or GB2312.
    Gb18030,
}

impl From<TextEncoding> for Encoding {
    fn from(encoding: TextEncoding) -> Self {
        match encoding {
            TextEncoding::Utf8 => Self::Utf8,
            TextEncoding::Utf8Bom => Self::Utf8Marked,
            TextEncoding::Gb18030 => Self::Gb18030,
        }
    }
}
