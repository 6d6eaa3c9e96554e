//! A staffing result as a CSV, XLSX, HTML or JSON file. A file is written whole or not at all.

use super::page;
use crate::beside::Beside;
use crate::commands::heard;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use std::io::Write;
use std::path::Path;
use tidegate_workforce::forecast::shared::{Cell, View, xlsx};

#[derive(Clone, Copy, Debug)]
pub enum Format {
    Csv,
    Xlsx,
    Html,
    Json,
}

impl Format {
    /// By the file's extension; standard output takes CSV.
    pub fn of(path: &Path) -> Option<Self> {
        if path.as_os_str() == "-" {
            return Some(Self::Csv);
        }
        match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "csv" => Some(Self::Csv),
            "xlsx" => Some(Self::Xlsx),
            "html" | "htm" => Some(Self::Html),
            "json" => Some(Self::Json),
            _ => None,
        }
    }
}

pub fn write(path: &Path, format: Format, view: &View<'_>, lang: Lang) -> Result<(), Failure> {
    let unwritten = || format!("{} cannot be written", path.display());
    let mut bytes = match format {
        Format::Csv => csv(view),
        Format::Xlsx => xlsx(view).map_err(Into::into),
        Format::Html => Ok(page::html(view, lang).into_bytes()),
        Format::Json => view.json().and_then(|json| serde_json::to_vec_pretty(&json)).map_err(Into::into),
    }
    .with_context(unwritten)?;
    if path.as_os_str() == "-" {
        return heard(std::io::stdout().write_all(&bytes));
    }
    if matches!(format, Format::Csv) && !bytes.is_ascii() {
        // Without a byte order mark, Excel reads UTF-8 in the local code page.
        bytes.splice(..0, "\u{feff}".bytes());
    }
    let beside = Beside::new(path)?;
    beside.create()?.write_all(&bytes).with_context(unwritten)?;
    beside.take_place()?;
    eprintln!("{} {}", lang.say("wrote", "已写入"), path.display());
    Ok(())
}

fn csv(view: &View<'_>) -> anyhow::Result<Vec<u8>> {
    let field = |cell| match cell {
        Cell::Empty => String::new(),
        Cell::Text(text) | Cell::Start(text) => tidegate_model::spreadsheet::guarded(text).into_owned(),
        Cell::Number(number, _) | Cell::Share(number) => ((number * 1e4).round() / 1e4).to_string(),
    };
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(view.columns.iter().map(|column| column.key))?;
    for interval in &view.staffed.intervals {
        writer.write_record(view.columns.iter().map(|column| field((column.cell)(interval))))?;
    }
    Ok(writer.into_inner()?)
}
