//! Arguments of `intervals`.

use super::{IntervalFile, TextEncoding};
use clap::{Args, Subcommand};
use std::path::PathBuf;

/// `tidegate intervals`.
#[derive(Debug, Subcommand)]
pub enum Intervals {
    /// Convert an interval file to another system's format.
    Convert(Convert),
}

/// `tidegate intervals convert`.
#[derive(Debug, Args)]
pub struct Convert {
    /// Input: a text file in any supported dialect, a workbook, or Parquet.
    #[arg(value_name = "IN")]
    pub from_file: PathBuf,
    /// Output: .csv, .txt, .xlsx or .parquet, or - for standard output.
    #[arg(value_name = "OUT")]
    pub to_file: PathBuf,
    #[command(flatten)]
    pub read: IntervalFile,
    /// Output dialect; defaults to generic.
    #[arg(long, value_name = "DIALECT")]
    pub to: Option<tidegate_exchange::dialect::Dialect>,
    /// Output time zone, if it differs from the input's.
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    pub to_zone: Option<tidegate_exchange::moment::Zone>,
    /// Columns of an IEX output file, comma-separated.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub to_columns: Vec<String>,
    /// Encoding of text output.
    #[arg(long, value_enum, value_name = "ENCODING")]
    pub write_encoding: Option<TextEncoding>,
    /// Round volumes to whole contacts if the dialect requires it, carrying the remainder to the next interval.
    #[arg(long)]
    pub round: bool,
    /// Print a summary as JSON.
    #[arg(long)]
    pub json: bool,
}
