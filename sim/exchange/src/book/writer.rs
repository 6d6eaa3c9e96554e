//! Writes result sheets: a title, a head, typed cells and a chart.
//!
//! Numbers and times keep their types, so a sheet can be sorted and computed with. Only formats that every spreadsheet program has
//! built in are used, because the sheets are also added to workbooks that have formats of their own.

use jiff::civil::{Date, DateTime, date};
use rust_xlsxwriter::{ChartLegendPosition, ChartType, Color, Format, FormatAlign, FormatBorder, Workbook, Worksheet, XlsxError};
use std::io::{self, Cursor, Read};
use zip::ZipArchive;

/// The media type of an XLSX file.
pub const MEDIA_TYPE: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
/// The longest text that a cell can hold, in characters.
const TEXT_CHARS_MAX: usize = 32_767;
/// Rows kept free for a chart above a table that is too wide to have it beside.
const CHART_ROWS: u32 = 20;
const COLUMNS_BESIDE_CHART_MAX: usize = 12;

/// A cell. A number that is not finite is left empty.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    /// No value.
    Empty,
    /// Text, which is never read as a formula.
    Text(String),
    /// A number without decimals.
    Count(f64),
    /// A number with two decimals.
    Number(f64),
    /// A share from 0 to 1, shown as a percentage.
    Share(f64),
    /// A local date and time.
    DateTime(DateTime),
    /// A date.
    Date(Date),
}

impl Cell {
    /// A cell of text.
    pub fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }
}

/// A chart of a sheet's columns, which are named by their indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chart {
    /// The title.
    pub title: String,
    /// The column of the horizontal axis.
    pub x: usize,
    /// Columns drawn as bars.
    pub bars: Vec<usize>,
    /// Columns drawn as lines. Shares get an axis of their own if other values are drawn too.
    pub lines: Vec<usize>,
}

/// A sheet with one table.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sheet {
    /// The name, of at most 31 characters.
    pub name: String,
    /// Lines above the table.
    pub title: Vec<String>,
    /// The names of the columns.
    pub head: Vec<String>,
    /// The rows.
    pub rows: Vec<Vec<Cell>>,
    /// A chart, which is left out if there are no rows.
    pub chart: Option<Chart>,
    /// Whether to rule the cells and keep the first column in view, for a table of people by day.
    pub is_grid: bool,
}

impl Sheet {
    /// A sheet without a title or a chart.
    pub fn new(name: &str, head: &[&str], rows: Vec<Vec<Cell>>) -> Self {
        Self { name: name.into(), head: head.iter().map(ToString::to_string).collect(), rows, ..Self::default() }
    }

    fn drawn_chart(&self) -> Option<&Chart> {
        self.chart.as_ref().filter(|chart| !self.rows.is_empty() && chart.bars.len() + chart.lines.len() > 0)
    }

    fn column(&self, index: usize) -> impl Iterator<Item = &Cell> {
        self.rows.iter().filter_map(move |row| row.get(index))
    }
}

/// A new workbook of these sheets.
///
/// # Errors
/// A sheet has an invalid or repeated name, or more rows or columns than a workbook allows.
pub fn write(sheets: &[Sheet]) -> io::Result<Vec<u8>> {
    let (mut book, styles) = (Workbook::new(), Styles::new(false));
    sheets.iter().try_for_each(|sheet| fill(book.add_worksheet(), sheet, &styles)).map_err(io::Error::other)?;
    book.save_to_buffer().map_err(io::Error::other)
}

/// The XML of sheets that go into another workbook, and the formats that they use.
pub(super) struct Parts {
    pub sheets: Vec<SheetParts>,
    pub styles: String,
}

pub(super) struct SheetParts {
    pub sheet: String,
    /// The drawing and the chart in it. The sheet and the drawing each link to the next as `rId1`.
    pub chart: Option<(String, String)>,
}

/// Texts are written into their cells, because the other workbook has its own list of shared texts.
pub(super) fn parts(sheets: &[Sheet], counts_from_1904: bool) -> io::Result<Parts> {
    let (mut book, styles) = (Workbook::new(), Styles::new(counts_from_1904));
    let filled = sheets.iter().try_for_each(|sheet| fill(book.add_worksheet_with_constant_memory()?, sheet, &styles));
    let bytes = filled.and_then(|()| book.save_to_buffer()).map_err(io::Error::other)?;
    let mut archive = ZipArchive::new(Cursor::new(bytes))?;
    let mut part = |name: String| {
        let mut text = String::new();
        archive.by_name(&name)?.read_to_string(&mut text)?;
        Ok::<_, io::Error>(text)
    };
    let (mut all, mut charts) = (Vec::new(), 0);
    for (number, sheet) in (1..).zip(sheets) {
        let mut parts = SheetParts { sheet: part(format!("xl/worksheets/sheet{number}.xml"))?, chart: None };
        if sheet.drawn_chart().is_some() {
            charts += 1;
            parts.chart = Some((part(format!("xl/drawings/drawing{charts}.xml"))?, part(format!("xl/charts/chart{charts}.xml"))?));
        }
        all.push(parts);
    }
    Ok(Parts { sheets: all, styles: part("xl/styles.xml".into())? })
}

struct Styles {
    epoch: DateTime,
    head: Format,
    count: Format,
    number: Format,
    share: Format,
    date_time: Format,
    date: Format,
    ruled: Format,
    ruled_filled: Format,
}

impl Styles {
    fn new(counts_from_1904: bool) -> Self {
        let built_in = |index| Format::new().set_num_format_index(index);
        let ruled = Format::new().set_border(FormatBorder::Thin).set_border_color(Color::RGB(0xD0_D7DE));
        let ruled = ruled.set_align(FormatAlign::Center);
        Self {
            epoch: if counts_from_1904 { date(1904, 1, 1) } else { date(1899, 12, 30) }.at(0, 0, 0, 0),
            head: Format::new().set_bold(),
            count: built_in(1),
            number: built_in(2),
            share: built_in(10),
            date_time: built_in(22),
            date: built_in(14),
            ruled_filled: ruled.clone().set_background_color(Color::RGB(0xE2_F2F6)),
            ruled,
        }
    }

    /// The number that a cell stores, and its format.
    fn number(&self, cell: &Cell) -> Option<(f64, &Format)> {
        let days = |time: DateTime| time.duration_since(self.epoch).as_secs() as f64 / 86_400.0;
        let (value, format) = match cell {
            Cell::Empty | Cell::Text(_) => return None,
            Cell::Count(value) => (*value, &self.count),
            Cell::Number(value) => (*value, &self.number),
            Cell::Share(value) => (*value, &self.share),
            Cell::DateTime(time) => (days(*time), &self.date_time),
            Cell::Date(day) => (days(day.at(0, 0, 0, 0)), &self.date),
        };
        value.is_finite().then_some((value, format))
    }
}

fn cut(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}

/// In widths of a digit; Chinese characters take two.
fn text_width(text: &str) -> usize {
    text.chars().map(|c| if c >= '\u{2e80}' { 2 } else { 1 }).sum()
}

fn fill(to: &mut Worksheet, sheet: &Sheet, styles: &Styles) -> Result<(), XlsxError> {
    to.set_name(&sheet.name)?;
    for (column, name) in (0..u16::MAX).zip(&sheet.head) {
        let widths = sheet.column(column.into()).map(|cell| match cell {
            Cell::Text(text) => text_width(text),
            Cell::DateTime(_) => 17,
            Cell::Date(_) => 11,
            _ => 0,
        });
        to.set_column_width(column, (widths.fold(text_width(name), usize::max) as f64 + 2.0).clamp(9.0, 60.0))?;
    }
    let mut at = 0;
    for line in &sheet.title {
        to.write_string(at, 0, cut(line))?;
        at += 1;
    }
    if let Some(chart) = sheet.drawn_chart() {
        // Readers expect the head in the first row of a sheet that has no title.
        let is_above = sheet.head.len() > COLUMNS_BESIDE_CHART_MAX && at > 0;
        let (row, column) = if is_above { (at, 0) } else { (at + 1, sheet.head.len() as u16 + 1) };
        at += if is_above { CHART_ROWS } else { 0 };
        to.insert_chart(row, column, &drawn(sheet, chart, at))?;
    }
    if at <= 3 && !sheet.head.is_empty() {
        to.set_freeze_panes(at + 1, u16::from(sheet.is_grid))?;
    }
    if sheet.is_grid {
        to.set_landscape().set_print_fit_to_pages(1, 0);
    }
    for (column, name) in (0..u16::MAX).zip(&sheet.head) {
        to.write_string_with_format(at, column, cut(name), &styles.head)?;
    }
    for row in &sheet.rows {
        at += 1;
        for (column, cell) in (0..u16::MAX).zip(row) {
            let is_ruled = sheet.is_grid && usize::from(column) >= super::GRID_NAME_COLUMNS;
            match (cell, styles.number(cell)) {
                (_, Some((value, format))) => _ = to.write_number_with_format(at, column, value, format)?,
                (Cell::Text(text), _) if is_ruled => {
                    _ = to.write_string_with_format(at, column, cut(text), &styles.ruled_filled)?
                }
                (Cell::Text(text), _) => _ = to.write_string(at, column, cut(text))?,
                _ if is_ruled => _ = to.write_blank(at, column, &styles.ruled)?,
                _ => {}
            }
        }
    }
    Ok(())
}

fn drawn(sheet: &Sheet, chart: &Chart, head_row: u32) -> rust_xlsxwriter::Chart {
    let name = sheet.name.as_str();
    let values = |column: usize| (name, head_row + 1, column as u16, head_row + sheet.rows.len() as u32, column as u16);
    let is_share = |column: &usize| sheet.column(*column).any(|cell| matches!(cell, Cell::Share(_)));
    let is_mixed = !chart.bars.iter().chain(&chart.lines).all(is_share);
    let (mut bars, mut lines) = (rust_xlsxwriter::Chart::new(ChartType::Column), rust_xlsxwriter::Chart::new(ChartType::Line));
    for &column in &chart.bars {
        let series = bars.add_series().set_name((name, head_row, column as u16));
        series.set_categories(values(chart.x)).set_values(values(column)).set_gap(20);
    }
    for &column in &chart.lines {
        let series = lines.add_series().set_name((name, head_row, column as u16));
        series.set_categories(values(chart.x)).set_values(values(column)).set_secondary_axis(is_mixed && is_share(&column));
    }
    lines.y2_axis().set_num_format("0%").set_min(0).set_max(1);
    if !chart.lines.is_empty() {
        bars.combine(&lines);
    }
    let mut whole = if chart.bars.is_empty() { lines } else { bars };
    whole.title().set_name(&chart.title);
    whole.legend().set_position(ChartLegendPosition::Bottom);
    // A date axis would draw all intervals of a day at one point.
    whole.x_axis().set_text_axis(true);
    match sheet.column(chart.x).next() {
        Some(Cell::DateTime(_)) => _ = whole.x_axis().set_num_format("mm-dd hh:mm"),
        Some(Cell::Date(_)) => _ = whole.x_axis().set_num_format("yyyy-mm-dd"),
        _ => {}
    }
    whole.set_width(960).set_height(380);
    whole
}
