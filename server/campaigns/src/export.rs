//! A campaign's rows with their results and answers, as CSV or XLSX. No text becomes a formula.

use super::consent_header::ConsentHeader;
use super::error::{Error, ErrorKind, Result, text};
use super::operation::File;
use super::row::{Outcome, Row, word};
use serde::Deserialize;
use std::collections::BTreeSet;
use tidegate_exchange::book::{Cell, Sheet};
use tidegate_model::spreadsheet::guarded_text;

/// A workbook is built in memory.
const XLSX_CELLS_MAX: usize = 3_000_000;
/// Every row may have other attributes.
const CSV_CELLS_MAX: usize = 50_000_000;

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Format {
    #[default]
    Csv,
    Xlsx,
}

type Value = fn(&Row) -> Option<String>;

const COLUMNS: [(&str, Value); 18] = [
    ("row", |row| Some(row.number.to_string())),
    ("key", |row| row.key.clone()),
    ("customer_id", |row| row.customer.clone()),
    ("addresses", |row| Some(row.addresses.join("; "))),
    ("status", |row| Some(word(row.status))),
    ("result", |row| row.result.map(word)),
    ("attempts", |row| Some(row.attempts.len().to_string())),
    ("attempt_results", |row| Some(row.attempts.iter().map(|attempt| word(attempt.result)).collect::<Vec<_>>().join("; "))),
    ("last_attempt_at", |row| {
        jiff::Timestamp::from_second((row.attempts.last()?.started_at / 1_000).cast_signed()).ok().map(|at| at.to_string())
    }),
    ("last_address_number", |row| Some((usize::from(row.attempts.last()?.address) + 1).to_string())),
    ("agent", |row| Some(row.attempts.last()?.agent?.to_string())),
    ("disposition", |row| row.attempts.last()?.disposition.clone()),
    ("detail", |row| row.attempts.last()?.detail.clone()),
    ("conversation", |row| row.attempts.last()?.conversation.clone()),
    ("zone", |row| row.zone.clone()),
    ("consent", |row| match row.result {
        // An import of this file must not contact them either.
        Some(Outcome::NoConsent) => Some("no".to_owned()),
        _ => row.consent.as_ref().map(|_| "yes".to_owned()),
    }),
    ("consent_source", |row| Some(row.consent.as_ref()?.source.clone())),
    ("consent_at", |row| row.consent.as_ref()?.at.clone()),
];

pub(super) fn export(name: &str, rows: &[&Row], format: Format) -> Result<File> {
    let (mut attributes, mut questions) = (BTreeSet::new(), BTreeSet::new());
    for row in rows {
        attributes.extend(row.attributes.keys());
        questions.extend(row.answers.keys());
    }
    let mut head: Vec<String> = COLUMNS.iter().map(|(name, _)| (*name).to_owned()).collect();
    let is_taken =
        |name: &str| COLUMNS.iter().any(|(own, _)| *own == name) || name.starts_with("answer.") || ConsentHeader::could_be(name);
    head.extend(attributes.iter().map(|name| if is_taken(name) { format!("attribute.{name}") } else { (*name).clone() }));
    head.extend(questions.iter().map(|name| format!("answer.{name}")));
    let cells = |row: &&Row| -> Vec<String> {
        let values =
            attributes.iter().map(|name| row.attributes.get(*name)).chain(questions.iter().map(|name| row.answers.get(*name)));
        COLUMNS.iter().map(|(_, value)| value(row)).chain(values.map(Option::<&_>::cloned)).map(Option::unwrap_or_default).collect()
    };
    match (format, head.len() * rows.len()) {
        (Format::Csv, ..=CSV_CELLS_MAX) => {
            // Excel reads UTF-8 only after a byte order mark.
            let mut writer = csv::Writer::from_writer(Vec::from("\u{feff}"));
            for line in [head].into_iter().chain(rows.iter().map(cells)) {
                writer.write_record(line.iter().map(|cell| guarded_text(cell).into_owned())).map_err(Error::internal)?;
            }
            let bytes = writer.into_inner().map_err(Error::internal)?;
            Ok(File { name: format!("{name}.csv"), media_type: "text/csv; charset=utf-8", bytes })
        }
        (Format::Xlsx, ..=XLSX_CELLS_MAX) if head.len() <= 16_384 => {
            let rows = rows.iter().map(|row| cells(row).into_iter().map(cell).collect()).collect();
            let bytes = tidegate_exchange::book::write(&[Sheet { name: "Results".to_owned(), head, rows, ..Sheet::default() }]);
            Ok(File {
                name: format!("{name}.xlsx"),
                media_type: tidegate_exchange::book::MEDIA_TYPE,
                bytes: bytes.map_err(Error::internal)?,
            })
        }
        _ => Err(Error::new(
            ErrorKind::TooLarge,
            text(
                "The export has too many cells. Ask for CSV, or for parts with “after” and “limit”.",
                "导出的单元格过多。请导出为 CSV，或用“after”和“limit”分批获取。",
            ),
        )),
    }
}

/// Counts and scores can be summed. Longer numbers, and those with a leading zero, are ids.
fn cell(text: String) -> Cell {
    match text.parse::<u32>() {
        Ok(number @ ..1_000_000) if number.to_string() == text => Cell::Count(number.into()),
        _ if text.is_empty() => Cell::Empty,
        _ => Cell::Text(text),
    }
}
