//! A staffing result as a CSV, XLSX, HTML or JSON file. A file is written whole or not at all.

use super::page;
use super::table::{Cell, View};
use crate::beside::Beside;
use crate::commands::heard;
use crate::failure::Failure;
use anyhow::Context;
use rust_xlsxwriter::{ExcelDateTime, Workbook, Worksheet, XlsxError};
use std::io::Write;
use std::path::Path;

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

pub fn write(path: &Path, format: Format, view: &View<'_>) -> Result<(), Failure> {
    let unwritten = || format!("{} cannot be written", path.display());
    let mut bytes = match format {
        Format::Csv => csv(view),
        Format::Xlsx => xlsx(view).map_err(Into::into),
        Format::Html => Ok(page::html(view).into_bytes()),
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
    eprintln!("{} {}", view.lang.say("wrote", "已写入"), path.display());
    Ok(())
}

fn csv(view: &View<'_>) -> anyhow::Result<Vec<u8>> {
    let field = |cell| match cell {
        Cell::Empty => String::new(),
        Cell::Text(text) | Cell::Start(text) => tidegate_sim::spreadsheet::guarded(text).into_owned(),
        Cell::Number(number, _) | Cell::Share(number) => ((number * 1e4).round() / 1e4).to_string(),
    };
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(view.columns.iter().map(|column| column.key))?;
    for interval in &view.staffed.intervals {
        writer.write_record(view.columns.iter().map(|column| field((column.cell)(interval))))?;
    }
    Ok(writer.into_inner()?)
}

fn xlsx(view: &View<'_>) -> Result<Vec<u8>, XlsxError> {
    let mut book = Workbook::new();
    let styles = Styles::new();
    let sheet = book.add_worksheet().set_name(view.lang.say("Staffing", "人力需求"))?;
    for (x, column) in (0..).zip(&view.columns) {
        sheet.write_string_with_format(0, x, column.name, &styles.head)?.set_column_width(x, if x < 2 { 17 } else { 14 })?;
        for (y, interval) in (1..).zip(&view.staffed.intervals) {
            styles.put(sheet, y, x, (column.cell)(interval))?;
        }
    }
    sheet.set_freeze_panes(1, 2)?.autofilter(0, 0, view.staffed.intervals.len() as u32, view.columns.len() as u16 - 1)?;

    let sheet = book.add_worksheet().set_name(view.lang.say("Totals", "合计"))?;
    sheet.set_column_width(0, 30)?.set_column_range_width(1, 3, 14)?.set_row_format(0, &styles.head)?;
    for (y, row) in (0..).zip(&view.totals) {
        (0..).zip(row).try_for_each(|(x, cell)| styles.put(sheet, y, x, *cell))?;
    }
    for (y, note) in (view.totals.len() as u32 + 1..).zip(view.input.lines(view.lang).iter().chain(&view.notes)) {
        sheet.write_string(y, 0, note)?;
    }
    view.input.add_sheet(&mut book, &view.notes, view.lang)?;
    book.save_to_buffer()
}

struct Styles {
    head: rust_xlsxwriter::Format,
    start: rust_xlsxwriter::Format,
    share: rust_xlsxwriter::Format,
    /// By decimals.
    number: [rust_xlsxwriter::Format; 3],
}

impl Styles {
    fn new() -> Self {
        let with = |pattern| rust_xlsxwriter::Format::new().set_num_format(pattern);
        let head = rust_xlsxwriter::Format::new().set_bold();
        Self { head, start: with("yyyy-mm-dd hh:mm"), share: with("0.0%"), number: ["0", "0.0", "#,##0.00"].map(with) }
    }

    fn put(&self, sheet: &mut Worksheet, y: u32, x: u16, cell: Cell<'_>) -> Result<(), XlsxError> {
        match cell {
            Cell::Empty => return Ok(()),
            Cell::Text(text) => sheet.write_string(y, x, text),
            Cell::Start(start) => match start.get(..19).and_then(|local| ExcelDateTime::parse_from_str(local).ok()) {
                Some(local) => sheet.write_datetime_with_format(y, x, local, &self.start),
                None => sheet.write_string(y, x, start),
            },
            Cell::Number(number, decimals) => sheet.write_number_with_format(y, x, number, &self.number[decimals]),
            Cell::Share(share) => sheet.write_number_with_format(y, x, share, &self.share),
        }
        .map(|_| ())
    }
}
