//! The one reader of tables: CSV and its relatives, workbooks and Parquet, as people and their systems write them.
//!
//! A [`Source`] gives a [`Table`], which finds its header, skips titles and totals, and gives each [`Row`] with typed cells. The
//! decimal mark and the order of day and month are settled once per file from its first rows. What they leave open is an error that
//! names the option in [`Options`]; what they settle is listed in [`Understood`].

pub(crate) mod cell;
pub(crate) mod column;
pub(crate) mod dates;
mod filter;
pub(crate) mod handle_parts;
mod layout;
pub(crate) mod names;
pub(crate) mod notes;
mod options;
mod row;
mod source;
mod split;
mod unit;
pub(crate) mod values;
pub(crate) mod when;
mod wide;

pub use column::{Column, apply_formats, columns, displayed, header, multiline_fields, preview, skipped_lines};
pub use filter::Filter;
pub(crate) use layout::{Known, commonest};
pub(crate) use names::Name;
pub use notes::Understood;
pub(crate) use notes::{Note, note};
pub use options::{Charset, DateOrder, Decimal, OptionError, Options};
pub use row::Row;
pub(crate) use row::{Cell, Line};
pub use source::Source;
pub(crate) use unit::DAY_FRACTION_MAX;
pub use unit::{PLAUSIBLE_HANDLE_S, Unit};
pub use values::Value;

use crate::intake::ReadError;
use crate::problem::{Fault, Place, Problem, shown};
use cell::Marks;
use dates::Orders;
use filter::Exclusion;
use names::key;
use row::Shape;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use wide::Wide;

/// Rows from which a column's content is judged.
const SAMPLE_ROWS: usize = 1_000;
/// Cells that are held while looking for a date that settles the order of day and month.
const AHEAD_CELLS_MAX: usize = 2_000_000;
/// Names of queues and agents that are compared for differences in spelling.
const SPELLINGS_MAX: usize = 10_000;

/// The next line that has cells.
pub(crate) type Lines<'a> = Box<dyn FnMut() -> Result<Option<Line>, ReadError> + 'a>;

/// Where lines come from.
#[derive(Default)]
struct Origin {
    file: String,
    sheet: Option<String>,
    separator: Option<u8>,
    /// The size of merged cells, by their first row and column.
    merged: BTreeMap<(u64, usize), String>,
    format: Note,
}

/// A table that is being read.
pub struct Table<'a> {
    lines: Lines<'a>,
    ahead: VecDeque<Row>,
    shape: Arc<Shape>,
    /// Empty in a file without one.
    header: Line,
    merged: BTreeMap<(u64, usize), String>,
    /// The line of the last row of data.
    last: u64,
    /// Lines that are not data: the first ones, and how many.
    skipped: (Vec<u64>, usize),
    /// What each column is used as.
    roles: BTreeMap<usize, String>,
    /// The first values of each column.
    examples: Vec<Vec<String>>,
    /// By column of names: the spellings seen, and the first one of each key.
    spellings: BTreeMap<usize, (BTreeSet<String>, BTreeMap<String, String>)>,
    exclusions: Vec<Exclusion>,
    /// Each with its column.
    values: Vec<(usize, Value)>,
    closed: Vec<values::Closed>,
    asks: bool,
    pub(crate) by_day: bool,
    /// The user's unit of durations.
    unit: Option<Unit>,
    understood: Understood,
}

pub(crate) fn any_of(known: &[&[&str]]) -> impl Fn(&Name) -> bool + use<> {
    let keys = known.concat().into_iter().map(key).collect::<Vec<_>>().join(" ");
    move |name| name.is_in(&keys)
}

impl<'a> Table<'a> {
    fn new(mut lines: Lines<'a>, origin: Origin, options: &Options, known: Known<'_>) -> Result<Self, ReadError> {
        let Origin { file, sheet, separator, mut merged, format } = origin;
        let mut top = Vec::new();
        while top.len() < layout::HEAD_ROWS {
            let Some(line) = lines()? else { break };
            top.extend(Some(line).filter(|line| line.filled().next().is_some()));
        }
        if top.is_empty() {
            return Err(Fault::new(&file, sheet.map_or(Place::File, Place::Sheet), "", "", Problem::Empty).into());
        }
        // Only volumes come in wide tables.
        let wide = Wide::find(&top, known).filter(|_| known(&Name::new("offered")) && options.columns.is_empty());
        if let Some(wide) = &wide {
            let mut cells = 0;
            while let Some(line) = lines()? {
                cells += line.cells.len();
                if cells > wide::CELLS_MAX {
                    return Err(Fault::new(&file, Place::Line(line.number), "", &format!("{cells} cells"), Problem::Wide).into());
                }
                top.push(line);
            }
            let rows = top.split_off(wide.header);
            top.extend(wide.unpivot(&rows));
            (lines, merged) = (Box::new(|| Ok(None)), BTreeMap::new());
        }
        let (start, headed) =
            wide.as_ref().map_or_else(|| layout::start(&top, &options.with_mapped(known)), |wide| (wide.header, true));
        let mut top = VecDeque::from(top);
        let mut skipped: Vec<u64> = top.drain(..start).map(|line| line.number).collect();
        let header = if headed { top.pop_front().unwrap_or_default() } else { Line::default() };
        let mut names: Vec<Name> = header.cells.iter().map(|cell| Name::new(&cell.text)).collect();
        if let Some(units) = top.pop_front_if(|line| headed && layout::is_units(line)) {
            for (name, unit) in names.iter_mut().zip(&units.cells).filter(|(name, _)| name.unit.is_none()) {
                name.unit = Name::new(&format!("{} {}", name.text, unit.text)).unit;
            }
            skipped.push(units.number);
        }
        if !options.columns.is_empty() {
            // A sheet's table need not begin in column A.
            let first = if headed { Some(&header) } else { top.front() }.filter(|_| sheet.is_some());
            let margin = first.map_or(0, |line| line.cells.iter().take_while(|cell| cell.text.is_empty()).count());
            names =
                std::iter::repeat_n(Name::default(), margin).chain(options.columns.iter().map(|name| Name::new(name))).collect();
        }
        let marks = Marks { decimal: options.decimal, point_in_doubt: separator == Some(b';') };
        let shape = Shape { file: file.clone(), sheet, names, widths: 0..=usize::MAX, marks, order: options.dates };
        let mut table = Self {
            lines: Box::new(move || top.pop_front().map_or_else(&mut lines, |line| Ok(Some(line)))),
            ahead: VecDeque::new(),
            shape: Arc::new(shape),
            last: header.number,
            header,
            merged,
            skipped: (skipped.clone(), skipped.len()),
            roles: BTreeMap::new(),
            examples: Vec::new(),
            spellings: BTreeMap::new(),
            exclusions: Vec::new(),
            values: Vec::new(),
            closed: Vec::new(),
            asks: options.asks,
            by_day: options.by_day,
            unit: options.unit,
            understood: Understood { file, format, ..Understood::default() },
        };
        match wide.map(|wide| wide.across) {
            Some("time") => table
                .assume(note!("each column is a time of day, and its cells are contacts offered", "每列为一个时段，单元格为来量")),
            Some(_) => table.assume(note!("each column is a day, and its cells are contacts offered", "每列为一天，单元格为来量")),
            None => {}
        }
        table.map(options, known)?;
        table.explain(&options.values)?;
        table.filter(&options.filters)?;
        table.settle(known)?;
        table.keep_examples();
        if table.ahead.is_empty() && table.excluded() > 0 {
            return Err(Fault::new(table.file(), table.place(), "--where", "", Problem::NoMatch).into());
        }
        Ok(table)
    }

    /// Gives the columns of `--map` their names.
    fn map(&mut self, options: &Options, known: Known<'_>) -> Result<(), Fault> {
        for (role, column) in &options.map {
            let role = Name::new(role);
            if !known(&role) {
                return Err(Fault::new(&self.shape.file, Place::File, "--map", &role.text, Problem::Word));
            }
            let at = self.position(column).ok_or_else(|| self.header_fault(column, Problem::Header))?;
            let name = &mut Arc::make_mut(&mut self.shape).names[at];
            *name = Name { text: name.text.clone(), unit: name.unit.or(role.unit), utc: name.utc, mapped: true, ..role };
        }
        Ok(())
    }

    /// Reads ahead to settle the width of rows, the decimal mark and the order of dates.
    fn settle(&mut self, known: Known<'_>) -> Result<(), ReadError> {
        let wanted: Vec<bool> = self.names().iter().map(known).collect();
        let (mut orders, mut cells) = (Orders::default(), 0);
        let (mut points, mut commas) = (0, 0);
        while cells < AHEAD_CELLS_MAX && (self.ahead.len() < SAMPLE_ROWS || self.shape.order.is_none() && orders.is_open()) {
            let Some(row) = self.pull()? else { break };
            let texts = row.line.cells.iter().enumerate().filter(|(at, cell)| !cell.typed && wanted.get(*at).is_none_or(|is| *is));
            for (at, cell) in texts {
                orders.see(&cell.text, row.line(), at);
                match cell::mark_of(&cell.text) {
                    Some(Decimal::Point) => points += 1,
                    Some(Decimal::Comma) => commas += 1,
                    None => {}
                }
            }
            cells += row.width();
            self.ahead.push_back(row);
        }
        let mut shape = Shape::clone(&self.shape);
        if shape.sheet.is_none() && !shape.names.is_empty() {
            let (all, named) =
                (shape.names.len(), shape.names.iter().rposition(|name| !name.text.is_empty()).map_or(0, |at| at + 1));
            let trailing = self.sample().all(|row| row.width() == all + 1 && row.found(all).is_empty());
            shape.widths = named..=all + usize::from(trailing);
        }
        if shape.marks.decimal.is_none() && points != commas {
            shape.marks.decimal = Some(if points > commas { Decimal::Point } else { Decimal::Comma });
            if commas > points {
                self.note(note!("numbers have a decimal comma", "数字以逗号作小数点"));
            }
        }
        shape.order = shape.order.or(orders.settled());
        if let Some((text, line, column)) = &orders.example {
            let name = shape.names.get(*column).map_or("", |name| &name.text);
            let ambiguous = || Fault::new(&shape.file, shape.place(*line, Some(*column)), name, text, Problem::DateOrder);
            let order = shape.order.ok_or_else(ambiguous)?;
            if let Ok(date) = dates::timestamp(text, Some(order)).map(|written| written.clock().date()) {
                self.note(match order {
                    DateOrder::DayFirst => note!("dates have the day first: {text} is {date}", "日期为日在前：{text} 即 {date}"),
                    DateOrder::MonthFirst => {
                        note!("dates have the month first: {text} is {date}", "日期为月在前：{text} 即 {date}")
                    }
                    DateOrder::YearFirst => note!("dates have the year first: {text} is {date}", "日期为年在前：{text} 即 {date}"),
                });
            }
        }
        self.reshape(shape);
        Ok(())
    }

    fn reshape(&mut self, shape: Shape) {
        self.shape = Arc::new(shape);
        self.ahead.iter_mut().for_each(|row| row.shape = Arc::clone(&self.shape));
    }

    fn pull(&mut self) -> Result<Option<Row>, ReadError> {
        while let Some(mut line) = (self.lines)()? {
            if line.filled().next().is_none() {
                continue;
            }
            if layout::is_decoration(&line, &self.header.cells, line.number > self.last + 1) {
                self.skipped.0.extend((self.skipped.1 < layout::HEAD_ROWS).then_some(line.number));
                self.skipped.1 += 1;
                continue;
            }
            self.last = line.number;
            self.translate(&mut line);
            let text = |column: usize| line.cells.get(column).map_or("", |cell| cell.text.as_str());
            if let Some(exclusion) = self.exclusions.iter_mut().find(|exclusion| (exclusion.applies)(text(exclusion.column))) {
                exclusion.rows += 1;
                continue;
            }
            for ((_, column), size) in self.merged.range((line.number, 0)..=(line.number, usize::MAX)) {
                if let Some(cell) = line.cells.get_mut(*column) {
                    *cell = Cell::bad(Problem::Merged, size);
                }
            }
            return Ok(Some(Row { line, shape: Arc::clone(&self.shape) }));
        }
        Ok(None)
    }

    /// The next row of data.
    ///
    /// # Errors
    /// [`ReadError`]: the rest of the file is unreadable.
    pub fn next_row(&mut self) -> Result<Option<Row>, ReadError> {
        let Some(row) = self.ahead.pop_front().map_or_else(|| self.pull(), |row| Ok(Some(row)))? else {
            return Ok(self.check_values().map(|()| None)?);
        };
        self.see_values(&row);
        for (column, (seen, by_key)) in &mut self.spellings {
            let text = row.found(*column);
            if seen.len() >= SPELLINGS_MAX || seen.contains(text) {
                continue;
            }
            seen.insert(text.to_owned());
            let first = by_key.entry(key(text)).or_insert_with(|| text.to_owned());
            if first != text && !first.is_empty() && self.understood.notes.len() < layout::HEAD_ROWS {
                let (first, text, line) = (shown(first), shown(text), row.line());
                self.understood.notes.push(note!(
                    "“{first}” and “{text}” (line {line}) are kept apart; if they are the same, spell them alike",
                    "“{first}”与“{text}”（第 {line} 行）被视为不同的名称；如为同一个，请统一写法"
                ));
            }
        }
        Ok(Some(row))
    }

    /// The column that has one of these names; earlier names win. Case, spaces, punctuation and a unit do not matter.
    ///
    /// # Errors
    /// Two columns have that name.
    pub fn column(&mut self, names: &[&str]) -> Result<Option<usize>, Fault> {
        let keys: Vec<String> = names.iter().map(|name| key(name)).collect();
        self.pick(names.first().copied().unwrap_or_default(), &keys, true, &|_, _| true)
    }

    /// As [`Self::column`], for one that must be there.
    ///
    /// # Errors
    /// No column, or two, have that name.
    pub fn require(&mut self, names: &[&str]) -> Result<usize, Fault> {
        self.column(names)?.ok_or_else(|| self.header_fault(names.first().copied().unwrap_or_default(), Problem::Column))
    }

    /// How the file was read so far. Columns that nobody asked for are listed as ignored.
    pub fn understood(&self) -> Understood {
        let mut notes = Vec::new();
        let name = |at: usize| self.names().get(at).map_or("", |name| name.text.as_str());
        let renamed = self.roles.iter().filter(|(at, role)| !name(**at).eq_ignore_ascii_case(role));
        let renamed: Vec<String> = renamed.map(|(at, role)| format!("{} = {role}", shown(name(*at)))).collect();
        if !renamed.is_empty() {
            notes.push(note!("columns: {}", "列：{}", renamed.join(", ")));
        }
        let ignored =
            (0..self.names().len()).filter(|at| self.is_free(*at) && !self.is_filtered(*at) && !matches!(name(*at), "" | "-"));
        let ignored: Vec<String> = ignored.map(|at| shown(name(at))).collect();
        if !ignored.is_empty() {
            notes.push(note!("ignored columns: {}", "忽略的列：{}", notes::some(ignored.iter().cloned(), ignored.len())));
        }
        if self.skipped.1 > 0 {
            let lines = notes::some(self.skipped.0.iter().map(u64::to_string), self.skipped.1);
            notes.push(note!(
                "skipped as titles, units, totals or comments: line {lines}",
                "作为标题、单位、合计或注释跳过的行：{lines}"
            ));
        }
        notes.extend(self.understood.notes.iter().cloned());
        let excluded = self.exclusions.iter().map(|exclusion| (exclusion.reason.clone(), exclusion.rows));
        let left_out: Vec<_> = excluded.chain(self.understood.left_out.clone()).filter(|(_, rows)| *rows > 0).collect();
        notes.extend(
            left_out
                .iter()
                .map(|(Note(en, zh), rows)| Note(format!("left out: {rows} ({en})"), format!("未使用：{rows} 行（{zh}）"))),
        );
        Understood { notes, left_out, columns: self.columns(), ..self.understood.clone() }
    }

    /// Assigns the best free column to a role. Each tier is a list of keys; a mapped column comes before all of them. Two different
    /// names in one tier are an error if `strict`; otherwise the first is taken.
    pub(crate) fn pick(
        &mut self,
        role: &str,
        tiers: &[impl AsRef<str>],
        strict: bool,
        fits: &dyn Fn(&Self, usize) -> bool,
    ) -> Result<Option<usize>, Fault> {
        let ranked = self.names().iter().enumerate().filter(|(at, _)| !self.roles.contains_key(at)).filter_map(|(at, name)| {
            let tier = tiers.iter().position(|tier| name.is_in(tier.as_ref()))?;
            let exact = names::listed(tiers[tier].as_ref(), &name.key);
            fits(self, at).then_some(((!name.mapped, tier, !exact && tier == 0), at))
        });
        let mut ranked: Vec<_> = ranked.collect();
        ranked.sort_unstable();
        if let [(best, one), (next, other), ..] = ranked[..]
            && best == next
        {
            let (one, name) = (&self.names()[one], &self.names()[other]);
            let place = self.shape.place(self.header.number.max(1), Some(other));
            if one.key == name.key {
                return Err(Fault::new(&self.shape.file, place, &name.text, &name.text, Problem::Twice));
            } else if strict {
                return Err(Fault::new(&self.shape.file, place, role, &format!("{}, {}", one.text, name.text), Problem::Which));
            }
        }
        let found = ranked.first().map(|(_, at)| *at);
        found.into_iter().for_each(|at| self.assign(at, role));
        Ok(found)
    }

    pub(crate) fn assign(&mut self, column: usize, role: &str) {
        self.roles.insert(column, role.to_owned());
    }

    pub(crate) fn is_free(&self, column: usize) -> bool {
        !self.roles.contains_key(&column)
    }

    /// Notes the names in this column that differ only in case or punctuation.
    pub(crate) fn compare_spellings(&mut self, column: usize) {
        self.spellings.entry(column).or_default();
    }

    pub(crate) fn note(&mut self, note: Note) {
        self.understood.notes.push(note);
    }

    /// A note that changes the result if it is wrong.
    pub(crate) fn assume(&mut self, note: Note) {
        self.understood.assumed.push(note.clone());
        self.note(note);
    }

    /// Adds what kind of file it is to its format.
    pub(crate) fn recognised(&mut self, kind: &Note) {
        let format = &mut self.understood.format;
        *format = Note(format!("{}; {}", format.0, kind.0), format!("{}；{}", format.1, kind.1));
    }

    /// Empty in a file without a header.
    pub(crate) fn names(&self) -> &[Name] {
        &self.shape.names
    }

    /// Names the columns of a file without a header, whose rows have at least `least` fields.
    pub(crate) fn name_columns<'n>(&mut self, names: impl Iterator<Item = &'n str>, least: usize) {
        let names: Vec<Name> = names.map(Name::new).collect();
        self.reshape(Shape { widths: least..=names.len(), names, ..Shape::clone(&self.shape) });
    }

    /// The first rows, before any is taken.
    pub(crate) fn sample(&self) -> impl Iterator<Item = &Row> {
        self.ahead.iter().take(SAMPLE_ROWS)
    }

    /// Whether more than half of a column's first values pass a test.
    pub(crate) fn mostly(&self, column: usize, test: impl Fn(&Row) -> bool) -> bool {
        let filled = self.sample().filter(|row| !row.found(column).is_empty() && !cell::is_placeholder(row.found(column)));
        filled.take(100).map(|row| if test(row) { 1 } else { -1 }).sum::<i32>() > 0
    }

    pub(crate) fn file(&self) -> &str {
        &self.shape.file
    }

    /// The whole file or sheet.
    pub(crate) fn place(&self) -> Place {
        self.shape.sheet.clone().map_or(Place::File, Place::Sheet)
    }

    /// A fault of the header. In text it shows the header, or the first row of a file without one.
    pub(crate) fn header_fault(&self, field: &str, problem: Problem) -> Fault {
        let first = self.ahead.front().filter(|_| self.header.cells.is_empty()).map_or(&self.header, |row| &row.line);
        if let Some(cell) = first.cells.iter().find(|cell| cell.problem == Some(Problem::Encoding)) {
            return Fault::new(self.file(), Place::Line(first.number), "", &cell.text, Problem::Encoding);
        }
        let found = first.filled().map(|cell| cell.text.as_str()).collect::<Vec<_>>().join(",");
        match &self.shape.sheet {
            Some(sheet) => Fault::new(self.file(), Place::Sheet(sheet.clone()), field, "", problem),
            None => Fault::new(self.file(), Place::Line(first.number), field, &found, problem),
        }
    }
}
