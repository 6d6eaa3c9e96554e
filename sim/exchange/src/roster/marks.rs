//! A roster's unused columns that mark some of its rows, as a column of absences does under any header and in any language.
//!
//! Only the user knows what such a mark means, so the result says that the rows were counted and how to leave them out.

use crate::problem::shown;
use crate::table::{Row, Table, note};
use std::collections::BTreeMap;

/// A column with more values than this is no mark. The empty cell is one of them.
const VALUES_MAX: usize = 3;
/// Nor is one with a longer value, in characters.
const MARK_CHARS_MAX: usize = 5;

/// Each column that may still be a mark, with the rows of each value.
pub(super) struct Marks(BTreeMap<usize, BTreeMap<String, u64>>);

impl Marks {
    pub(super) fn of_free_columns(table: &Table<'_>) -> Self {
        Self((0..table.names().len()).filter(|at| table.is_free(*at)).map(|at| (at, BTreeMap::new())).collect())
    }

    pub(super) fn see(&mut self, row: &Row) {
        self.0.retain(|at, values| {
            *values.entry(row.found(*at).to_owned()).or_default() += 1;
            values.len() <= VALUES_MAX && row.found(*at).chars().count() <= MARK_CHARS_MAX
        });
    }

    pub(super) fn assume(self, table: &mut Table<'_>) {
        for (at, values) in self.0.into_iter().filter(|(_, values)| values.len() > 1) {
            let rarest = values.into_iter().filter(|(value, _)| !value.is_empty()).min_by_key(|(_, rows)| *rows);
            let Some((value, rows)) = rarest else { continue };
            let column = shown(&table.names()[at].text);
            table.assume(note!(
                "{rows} row(s) with “{value}” in “{column}” count as working; if they are absences, give --map \"status={column}\" \
                 --value \"{column}:{value}=off\"",
                "“{column}”为“{value}”的 {rows} 行按上班计；若表示缺勤，请加 --map \"status={column}\" --value \"{column}:{value}=off\""
            ));
        }
    }
}
