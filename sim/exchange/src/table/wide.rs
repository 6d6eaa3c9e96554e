//! Volumes with a column for each day, or for each time of day, rewritten as one row for each interval.

use super::layout::{self, is_date};
use super::names::{key, listed};
use super::{Cell, Known, Line, dates};
use jiff::civil::Time;

/// The most cells of a wide table, which is held in memory.
pub(super) const CELLS_MAX: usize = 2_000_000;
/// Columns that only add up the others.
const SUMS: &str = "total totals grandtotal sum average avg mean week weektotal 合计 总计 小计 平均";

/// Where the header is, and what its columns are.
pub(super) struct Wide {
    pub header: usize,
    /// `date`, `weekday` or `time`.
    pub across: &'static str,
    columns: Vec<usize>,
}

/// A spreadsheet's number for a day from 2009 to 2064.
fn serial(cell: &Cell) -> Option<u32> {
    cell.text.parse().ok().filter(|day| (40_000..60_000).contains(day))
}

fn across(cell: &Cell) -> Option<&'static str> {
    let has_no_time = || !dates::timestamp(&cell.text, None).is_ok_and(|written| written.clock().time() != Time::midnight());
    if dates::time_ms(&cell.text).is_some() || dates::range_ms(&cell.text).is_some() {
        Some("time")
    } else if dates::weekday(&cell.text).is_some() {
        Some("weekday")
    } else {
        (is_date(cell) && has_no_time() || serial(cell).is_some()).then_some("date")
    }
}

impl Wide {
    /// Finds a header of days or times among the first lines, above any ordinary header and any data.
    pub fn find(top: &[Line], known: Known<'_>) -> Option<Self> {
        let ordinary = layout::best_header(top, known).filter(|(names, _)| *names > 1).map(|(_, at)| at);
        let mut found = None;
        for (header, line) in top[..ordinary.map_or(top.len(), |at| at + 1)].iter().enumerate() {
            let Some(kind) = line.cells.iter().find_map(across) else { continue };
            let columns: Vec<usize> = (0..line.cells.len()).filter(|at| across(&line.cells[*at]) == Some(kind)).collect();
            let is_other = |(at, cell): (usize, &Cell)| {
                !columns.contains(&at)
                    && if at < columns[0] {
                        layout::is_value(cell)
                    } else {
                        !cell.text.is_empty() && !listed(SUMS, &key(&cell.text))
                    }
            };
            let days: Vec<u32> = line.cells.iter().filter_map(serial).collect();
            if columns.len() >= 2
                && days.windows(2).all(|pair| (pair[0] + 1..pair[0] + 4).contains(&pair[1]))
                && !line.cells.iter().enumerate().any(is_other)
            {
                // Dates below a row of weekdays say more.
                found = Some(Self { header, across: kind, columns });
            } else if found.is_some() || line.filled().count() > 2 {
                break;
            }
        }
        // A title may name two dates too, but no numbers stand below them.
        let is_number = |line: &Line, at: &usize| {
            line.cells.get(*at).is_some_and(|cell| layout::is_value(cell) && (across(cell).is_none() || serial(cell).is_some()))
        };
        found.filter(|wide: &Self| {
            ordinary.is_none_or(|at| at == wide.header)
                && top[wide.header + 1..].iter().any(|line| wide.columns.iter().any(|at| is_number(line, at)))
        })
    }

    /// The lines from the header on, as a table with the columns before the first day or time, that one, and `offered`.
    pub fn unpivot(&self, lines: &[Line]) -> Vec<Line> {
        let (header, first) = (&lines[0], self.columns[0]);
        let rows: Vec<&Line> = lines[1..].iter().filter(|line| !layout::is_decoration(line, &header.cells, true)).collect();
        let name = |at: usize| {
            let content = rows.first().and_then(|row| across(row.cells.get(at)?));
            match (content, &header.cells[at]) {
                (Some(content), _) => Cell::text(content),
                // Names down the side, such as those of queues.
                (None, own)
                    if own.text.is_empty()
                        && rows.iter().any(|row| row.cells.get(at).is_some_and(|cell| !cell.text.is_empty())) =>
                {
                    Cell::text("queue")
                }
                (None, own) => own.clone(),
            }
        };
        let names = (0..first).map(name).chain([self.across, "offered"].map(Cell::text));
        let mut long = vec![Line { number: header.number, cells: names.collect() }];
        let mut add = |row: &Line, at: usize| {
            if let Some(value) = row.cells.get(at).filter(|cell| !cell.text.is_empty() || cell.problem.is_some()) {
                let cells = row.cells[..first].iter().chain([&header.cells[at], value]).cloned().collect();
                long.push(Line { number: row.number, cells });
            }
        };
        // In the order of time, so that the first rows show the length of an interval.
        match self.across {
            "time" => rows.iter().for_each(|row| self.columns.iter().for_each(|at| add(row, *at))),
            _ => self.columns.iter().for_each(|at| rows.iter().for_each(|row| add(row, *at))),
        }
        long
    }
}
