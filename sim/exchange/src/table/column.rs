//! A table's columns as they were understood, for a page on which people can correct them.

use super::{Options, Row, Source, Table, Understood};
use crate::dialect::{Dialect, Role, headers};
use crate::problem::shown;
use crate::{calls, sheet};

const EXAMPLES: usize = 3;
/// Columns beyond these are not listed.
const LISTED_MAX: usize = 200;

/// One column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Column {
    /// Its header in the file; empty if it has none.
    pub header: String,
    /// The name by which `--map` finds it.
    pub name: String,
    /// What it is used as, by a name that `--map` takes where there is one.
    pub role: Option<String>,
    /// The milliseconds that the bare number 1 stands for, if the header, the vendor or the user says so.
    pub unit_ms: Option<u32>,
    /// Its first values.
    pub examples: Vec<String>,
}

/// The columns of a table that was read, in the order that `--columns` names them.
pub fn columns(understood: &Understood) -> &[Column] {
    &understood.columns
}

/// The columns of a file that may not be readable as intervals or calls. None has a role.
pub fn preview(source: &mut Source, options: &Options) -> Vec<Column> {
    // Only the headers and some cells matter, so no option may refuse the file.
    let dates = options.dates.or("dmy".parse().ok());
    let options = Options { map: Vec::new(), filters: Vec::new(), dates, ..options.clone() };
    let table = source.find(&options, &sheet::INTERVALS, &|name| headers::is_known(name) || calls::is_known(name));
    table.map(|table| table.columns()).unwrap_or_default()
}

impl Table<'_> {
    /// Keeps the first values of each column, before any row is taken.
    pub(super) fn keep_examples(&mut self) {
        let width = self.sample().map(|row| row.width()).max().unwrap_or(0).min(LISTED_MAX);
        let examples =
            |at| self.sample().map(|row| row.found(at)).filter(|text| !text.is_empty()).take(EXAMPLES).map(shown).collect();
        self.examples = (0..width).map(examples).collect();
    }

    pub(super) fn columns(&self) -> Vec<Column> {
        let column = |at: usize| {
            let name = self.names().get(at);
            Column {
                header: self.header.cells.get(at).map_or_else(String::new, |cell| shown(&cell.text)),
                name: name.map_or_else(String::new, |name| name.text.chars().take(200).collect()),
                role: self.roles.get(&at).map(|role| mapped_name(role).to_owned()),
                unit_ms: name.and_then(|name| name.unit).map(|seconds| (seconds * 1_000.0).round() as u32),
                examples: self.examples.get(at).cloned().unwrap_or_default(),
            }
        };
        let all = (0..self.names().len().max(self.examples.len()).min(LISTED_MAX)).map(column);
        // A sheet's table need not begin in column A.
        let is_margin = |column: &Column| {
            let is_empty = if self.header.cells.is_empty() { column.examples.is_empty() } else { column.header.is_empty() };
            self.shape.sheet.is_some() && is_empty
        };
        all.skip_while(is_margin).collect()
    }
}

/// A role is named after a vendor's column, or for messages.
fn mapped_name(role: &str) -> &str {
    let mut columns = Dialect::ALL.iter().flat_map(|dialect| dialect.layout().columns);
    match (columns.find(|column| column.name == role).map(|column| column.role), role) {
        (Some(Role::Label(label)), _) => label.name(),
        (Some(Role::Measure(measure)), _) => measure.name(),
        (Some(Role::HandleTotal), _) => "handle_s",
        (Some(Role::AverageHandle), _) | (_, "aht_s") => "aht",
        (Some(Role::AverageTalk), _) | (_, "average talk_s") => "avg_talk",
        (Some(Role::AverageHold), _) | (_, "average hold_s") => "avg_hold",
        (Some(Role::AverageWrap), _) | (_, "average wrap_s") => "avg_wrap",
        (Some(Role::Start | Role::StartUniversal | Role::StartCompact | Role::StartPlain), _) => "interval_start",
        (Some(Role::Date), _) => "date",
        (Some(Role::Period), _) => "time",
        (Some(Role::LengthSeconds | Role::LengthWord), _) => "interval_s",
        (Some(Role::LengthMinutes), _) => "interval_min",
        (_, "answered (yes or no)" | "abandoned (yes or no)") => "outcome",
        _ => role,
    }
}

/// The line of a table's header, and its cells by the numbers of their columns. A table without a header has no cells.
pub fn header(table: &Table<'_>) -> (u64, Vec<String>) {
    (table.header.number, table.header.cells.iter().map(|cell| cell.text.clone()).collect())
}

/// The first lines that were skipped so far as titles, totals or comments.
pub fn skipped_lines(table: &Table<'_>) -> Vec<u64> {
    table.skipped.0.clone()
}

/// Makes a workbook's rows keep their [`displayed`] text.
pub fn apply_formats(source: &mut Source) {
    source.applies_formats = true;
}

/// A number or date as its workbook displays it, after [`apply_formats`].
pub fn displayed(row: &Row, column: usize) -> Option<&str> {
    row.line.cells.get(column)?.displayed.as_deref()
}

/// The fields of a text file's row that span lines.
pub fn multiline_fields(row: &Row) -> impl Iterator<Item = &str> {
    row.line.cells.iter().map(|cell| cell.text.as_str()).filter(|text| row.shape.sheet.is_none() && text.contains('\n'))
}
