//! A report's rows as a CSV or XLSX download. No text becomes a formula.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use rust_xlsxwriter::{Format, Workbook, XlsxError};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use tidegate_http::Problem;
use tidegate_model::spreadsheet::guarded_text;

pub(super) const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
/// Columns that one object is spread over; the JSON has all.
const SPREAD_MAX: usize = 1_000;

type Row = Map<String, Value>;

/// The headings, and each row's cells. An object is spread over columns such as `dispositions.solved`.
fn flat<'a>(names: &[&'a str], rows: &'a [Row]) -> (Vec<String>, impl Iterator<Item = Vec<Value>> + use<'a>) {
    let mut paths = Vec::new();
    for name in names {
        if rows.first().is_some_and(|row| row[*name].is_object()) {
            let keys: BTreeSet<&String> = rows.iter().filter_map(|row| row[*name].as_object()).flat_map(Map::keys).collect();
            paths.extend(keys.into_iter().take(SPREAD_MAX).map(|key| (*name, Some(key))));
        } else {
            paths.push((*name, None));
        }
    }
    let headings = paths.iter().map(|(name, key)| key.map_or_else(|| (*name).to_owned(), |key| format!("{name}.{key}"))).collect();
    let cell = |row: &Row, (name, key): (&str, Option<&String>)| match key {
        Some(key) => row[name].get(key).cloned().unwrap_or_else(|| 0.into()),
        None => row[name].clone(),
    };
    (headings, rows.iter().map(move |row| paths.iter().map(|path| cell(row, *path)).collect()))
}

fn download<E>(kind: &str, file: &str, bytes: Result<Vec<u8>, E>) -> Result<Response, Problem> {
    let bytes = bytes.map_err(|_| Problem::internal("the report cannot be written in this format"))?;
    Ok(([(CONTENT_TYPE, kind), (CONTENT_DISPOSITION, &format!("attachment; filename=\"{file}\""))], bytes).into_response())
}

pub(super) fn csv(file: &str, names: &[&str], rows: &[Row]) -> Result<Response, Problem> {
    let (headings, rows) = flat(names, rows);
    csv_of_cells(file, headings, rows)
}

/// It begins with a byte order mark, without which Excel misreads Chinese.
pub(super) fn csv_of_cells(file: &str, headings: Vec<String>, rows: impl Iterator<Item = Vec<Value>>) -> Result<Response, Problem> {
    let write = || -> Result<Vec<u8>, csv::Error> {
        let mut writer = csv::Writer::from_writer(Vec::from("\u{feff}"));
        writer.write_record(headings)?;
        for row in rows {
            writer.write_record(row.iter().map(|cell| match cell {
                Value::String(text) => guarded_text(text).into_owned(),
                Value::Null => String::new(),
                number => number.to_string(),
            }))?;
        }
        Ok(writer.into_inner().map_err(csv::IntoInnerError::into_error)?)
    };
    download("text/csv; charset=utf-8", &format!("{file}.csv"), write())
}

pub(super) fn xlsx(file: &str, names: &[&str], rows: &[Row]) -> Result<Response, Problem> {
    let write = || -> Result<Vec<u8>, XlsxError> {
        let (mut book, (headings, rows)) = (Workbook::new(), flat(names, rows));
        let sheet = book.add_worksheet().set_name(file)?.write_row_with_format(0, 0, headings, &Format::new().set_bold())?;
        for (line, row) in (1..).zip(rows) {
            for (column, cell) in (0..).zip(row) {
                if let Some(number) = cell.as_f64() {
                    sheet.write_number(line, column, number)?;
                } else if let Some(text) = cell.as_str() {
                    sheet.write_string(line, column, text)?;
                }
            }
        }
        sheet.set_freeze_panes(1, 0)?.autofit();
        book.save_to_buffer()
    };
    download(XLSX, &format!("{file}.xlsx"), write())
}
