//! A table of results on its way into a sheet: a title, a head, rows of text and numbers.
//!
//! Numbers stay numbers, with one of a few formats that every spreadsheet program has built in, so the sheet can be computed with.
//! It refuses to know where the sheet goes.

use super::writer::{Cell, Sheet};

/// How a number is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Look {
    /// With two places.
    Number,
    /// As a percentage with two places.
    Share,
}

/// A field of a table.
#[derive(Clone, Debug, PartialEq)]
pub enum Field {
    /// Nothing.
    Empty,
    /// Text.
    Text(String),
    /// A number.
    Number(f64, Look),
}

/// A sheet's worth of results.
#[derive(Clone, Debug, PartialEq)]
pub struct Table {
    /// The sheet's name.
    pub name: String,
    /// Lines above the table.
    pub title: Vec<String>,
    /// Names of the columns.
    pub head: Vec<String>,
    /// Rows, as wide as the head.
    pub rows: Vec<Vec<Field>>,
}

pub(super) fn sheet_of(table: &Table) -> Sheet {
    let cell = |field: &Field| match field {
        Field::Empty => Cell::Empty,
        Field::Text(text) => Cell::text(text),
        Field::Number(value, Look::Number) => Cell::Number(*value),
        Field::Number(value, Look::Share) => Cell::Share(*value),
    };
    let rows = table.rows.iter().map(|row| row.iter().map(cell).collect()).collect();
    Sheet { name: table.name.clone(), title: table.title.clone(), head: table.head.clone(), rows, ..Sheet::default() }
}

/// A table has no chart, and its times are text.
pub(super) fn table_of(sheet: Sheet) -> Table {
    let field = |cell| match cell {
        Cell::Empty => Field::Empty,
        Cell::Text(text) => Field::Text(text),
        Cell::Count(value) | Cell::Number(value) => Field::Number(value, Look::Number),
        Cell::Share(value) => Field::Number(value, Look::Share),
        Cell::DateTime(time) => Field::Text(time.strftime("%Y-%m-%d %H:%M").to_string()),
        Cell::Date(day) => Field::Text(day.to_string()),
    };
    let rows = sheet.rows.into_iter().map(|row| row.into_iter().map(field).collect()).collect();
    Table { name: sheet.name, title: sheet.title, head: sheet.head, rows }
}
