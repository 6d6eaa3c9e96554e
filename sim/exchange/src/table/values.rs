//! Cell values that the user explains, and columns whose every value must be known because it decides what is counted.

use super::names::cleaned;
use super::{Cell, Line, OptionError, Row, Table};
use crate::problem::{Fault, Problem, shown};
use std::collections::BTreeSet;
use std::str::FromStr;

/// The most unknown values that one error lists.
const LISTED_MAX: usize = 30;
/// Separates them in the error.
pub(crate) const SEPARATOR: &str = " | ";

/// What a cell's value stands for: `Direction:Inc=inbound`. Case does not matter in the column and the value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    column: String,
    found: String,
    meaning: String,
}

impl FromStr for Value {
    type Err = OptionError;

    fn from_str(text: &str) -> Result<Self, OptionError> {
        let parts = text.rsplit_once('=').and_then(|(cell, meaning)| Some((cell.split_once(':')?, meaning)));
        let value = parts.map(|((column, found), meaning)| Self {
            column: cleaned(column),
            found: cleaned(found).to_lowercase(),
            meaning: cleaned(meaning),
        });
        // MEANING is what an error's mapping has until the user fills it in.
        value
            .filter(|value| !value.column.is_empty() && !["", "MEANING"].contains(&value.meaning.as_str()))
            .ok_or(OptionError("COLUMN:VALUE=MEANING"))
    }
}

/// A column whose values must be known.
pub(super) struct Closed {
    column: usize,
    problem: Problem,
    is_known: Box<dyn Fn(&str) -> bool>,
    has_known: bool,
    unknown: BTreeSet<String>,
}

/// The meanings that the values of this problem can have; none for other problems.
pub(crate) fn meanings(problem: Problem) -> &'static [&'static str] {
    match problem {
        Problem::Direction => &["inbound", "outbound", "internal"],
        Problem::Outcome => &["served", "abandoned", "left"],
        Problem::State => &["available", "away"],
        Problem::Status => &["working", "off"],
        _ => &[],
    }
}

impl Table<'_> {
    pub(super) fn explain(&mut self, values: &[Value]) -> Result<(), Fault> {
        for value in values {
            let at = self.position(&value.column).ok_or_else(|| self.header_fault(&value.column, Problem::Column))?;
            self.values.push((at, value.clone()));
        }
        Ok(())
    }

    /// Replaces the values that the user has explained. Errors show long ones cut short, and they match in that form too.
    pub(super) fn translate(&self, line: &mut Line) {
        let mut done = Vec::new();
        for (at, value) in &self.values {
            let matches =
                |cell: &&mut Cell| [cell.text.clone(), shown(&cell.text)].iter().any(|text| text.to_lowercase() == value.found);
            if let Some(cell) = line.cells.get_mut(*at).filter(matches).filter(|_| !done.contains(at)) {
                *cell = Cell::text(&value.meaning);
                done.push(*at);
            }
        }
    }

    /// Makes an unknown value in this column an error at the end of the table, unless the user chooses rows by the column.
    pub(crate) fn close(&mut self, column: usize, problem: Problem, is_known: impl Fn(&str) -> bool + 'static) {
        if self.asks && !self.is_filtered(column) {
            self.closed.push(Closed { column, problem, is_known: Box::new(is_known), has_known: false, unknown: BTreeSet::new() });
        }
    }

    pub(super) fn see_values(&mut self, row: &Row) {
        for closed in &mut self.closed {
            let text = row.found(closed.column);
            if text.is_empty() || super::cell::is_placeholder(text) || row.check().is_err() {
                continue;
            }
            if (closed.is_known)(text) {
                closed.has_known = true;
            } else if closed.unknown.len() < LISTED_MAX {
                closed.unknown.insert(shown(text));
            }
        }
    }

    /// A column with one value throughout tells no rows apart.
    pub(super) fn check_values(&self) -> Result<(), Fault> {
        let is_mixed = |closed: &&Closed| {
            let has_others = closed.has_known || self.exclusions.iter().any(|rule| rule.column == closed.column && rule.rows > 0);
            closed.unknown.len() + usize::from(has_others || closed.problem == Problem::Outcome) > 1
        };
        self.closed
            .iter()
            .find(is_mixed)
            .map_or(Ok(()), |closed| Err(self.unknown_values(closed.column, closed.problem, &closed.unknown)))
    }

    /// The error for these values of a column.
    pub(crate) fn unknown_values(&self, column: usize, problem: Problem, values: &BTreeSet<String>) -> Fault {
        let found = values.iter().take(LISTED_MAX).map(String::as_str).collect::<Vec<_>>().join(SEPARATOR);
        Fault { found, ..Fault::new(self.file(), self.place(), &self.names()[column].text, "", problem) }
    }
}
