//! Where a table is in its file: the header, and the rows around and between the data that are not data.

use super::cell::{self, Marks};
use super::dates;
use super::names::{Name, key, listed, unit_of};
use super::row::{Cell, Line};
use crate::problem::Problem;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Rows in which the header is looked for.
pub(super) const HEAD_ROWS: usize = 50;
/// No column name or label of a total is longer.
const NAME_BYTES_MAX: usize = 120;
const TOTALS: &str = "total totals grandtotal subtotal sum summary average 合计 总计 小计 汇总 总和 平均 平均值";

/// Whether a column of this name means something to the caller.
pub(crate) type Known<'a> = &'a dyn Fn(&Name) -> bool;

/// The most frequent number, the largest among equals, after its count.
pub(crate) fn commonest<T: Ord + Default>(numbers: impl Iterator<Item = T>) -> (usize, T) {
    let mut counts = BTreeMap::new();
    numbers.for_each(|number| *counts.entry(number).or_insert(0) += 1);
    counts.into_iter().map(|(number, count)| (count, number)).max().unwrap_or_default()
}

/// The row with the most known column names: their count and its position.
pub(super) fn best_header(lines: &[Line], known: Known<'_>) -> Option<(usize, usize)> {
    let usual = usual_width(lines);
    let scored = lines.iter().take(HEAD_ROWS).enumerate().filter_map(|(at, line)| {
        let is_name =
            |cell: &&Cell| cell.text.len() <= NAME_BYTES_MAX && !cell.text.starts_with(|first: char| first.is_ascii_digit());
        let (names, filled) =
            (line.filled().filter(is_name).filter(|cell| known(&Name::new(&cell.text))).count(), line.filled().count());
        let fits = names > 0 && (names > 1 || filled * 2 > usual) && (names * 2 > filled || !is_data(line));
        fits.then_some((names, Reverse(at)))
    });
    scored.max().map(|(names, Reverse(at))| (names, at))
}

/// Where the table begins, and whether that row is a header.
pub(super) fn start(lines: &[Line], known: Known<'_>) -> (usize, bool) {
    if let Some((_, at)) = best_header(lines, known) {
        return (at, true);
    }
    let usual = usual_width(lines);
    let at = lines.iter().position(|line| line.filled().count() * 2 > usual).unwrap_or_default();
    (at, lines.get(at).is_some_and(|line| !is_data(line)))
}

fn usual_width(lines: &[Line]) -> usize {
    commonest(lines.iter().take(HEAD_ROWS).map(|line| line.filled().count())).1
}

pub(super) fn is_date(cell: &Cell) -> bool {
    let is_number = cell.text.len() < 8 && cell.text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    !is_number && dates::timestamp(&cell.text, None) != Err(Problem::Moment)
}

/// Whether a row has a number, a date or a time.
fn is_data(line: &Line) -> bool {
    line.filled().any(is_value)
}

pub(super) fn is_value(cell: &Cell) -> bool {
    let is_number = !cell.text.is_empty() && cell::decimal(&cell.text, Marks::default()) != Err(Problem::Number);
    is_number || is_date(cell) || dates::time_ms(&cell.text).is_some()
}

/// Whether the row below the header gives the columns' units.
pub(super) fn is_units(line: &Line) -> bool {
    line.filled().all(|cell| {
        let word = key(&cell.text);
        word.is_empty() || unit_of(&word).is_some() || listed("pct count calls hhmmss mmss hhmm 个 次 通", &word)
    })
}

/// Whether a row is a total, a comment, a footer or the header again. `after_gap`: the line above it is not data.
pub(super) fn is_decoration(line: &Line, header: &[Cell], after_gap: bool) -> bool {
    let mut filled = line.filled();
    let (Some(first), second) = (filled.next(), filled.next()) else { return true };
    let is_comment =
        first.text.starts_with("```") || first.text.starts_with('#') && (second.is_none() || first.text.starts_with("# "));
    let is_footer = second.is_none() && after_gap && header.len() > 2 && first.text.matches([',', ';', '\t', '|']).count() < 2;
    if (is_comment || is_footer && first.text.contains([' ', ':', '：'])) && !line.filled().any(is_date) {
        return true;
    }
    if line.cells == header {
        return true;
    }
    let may_be_total = |cell: &Cell| {
        let text = cell.text.to_lowercase();
        text.len() <= NAME_BYTES_MAX && ["total", "sum", "average", "计", "总", "平均"].iter().any(|part| text.contains(part))
    };
    if !line.filled().take(2).any(may_be_total) {
        return false;
    }
    // A queue may be called “Total Rewards” or even “Total”: its rows have a timestamp.
    let dated: Vec<&Cell> = line.filled().filter(|cell| is_date(cell)).collect();
    let exact = |cell: &Cell| listed(TOTALS, &key(&cell.text));
    let loose = |cell: &Cell| cell.text.split([' ', ':', '：']).any(|word| listed(TOTALS, &key(word)));
    let only_figures = || line.filled().skip(2).all(|cell| !cell.text.contains(char::is_alphabetic));
    match dated[..] {
        [] => exact(first) || line.filled().take(2).any(loose) && only_figures() && line.filled().count() < header.len(),
        [date] => !date.text.contains(':') && line.filled().take(2).any(exact),
        _ => false,
    }
}
