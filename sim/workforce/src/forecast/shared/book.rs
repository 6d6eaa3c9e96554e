//! A staffing result as a workbook, with a chart for each queue below the totals.

use super::{Cell, Say, View};
use rust_xlsxwriter::{Chart, ExcelDateTime, Workbook, Worksheet, XlsxError};

/// Queues that get a chart.
const CHARTS_MAX: usize = 8;
const CHART_ROWS: u32 = 16;

/// The sheets Staffing, Totals and Input.
pub fn xlsx(view: &View<'_>) -> Result<Vec<u8>, XlsxError> {
    let mut book = Workbook::new();
    let styles = Styles::new();
    let name = view.lang.say("Staffing", "人力需求");
    let sheet = book.add_worksheet().set_name(name)?;
    for (x, column) in (0..).zip(&view.columns) {
        sheet.write_string_with_format(0, x, column.name, &styles.head)?.set_column_width(x, if x < 2 { 17 } else { 14 })?;
        for (y, interval) in (1..).zip(&view.staffed.intervals) {
            styles.put(sheet, y, x, (column.cell)(interval))?;
        }
    }
    sheet.set_freeze_panes(1, 2)?.autofilter(0, 0, view.staffed.intervals.len() as u32, view.columns.len() as u16 - 1)?;

    let sheet = book.add_worksheet().set_name(view.lang.say("Totals", "合计"))?;
    sheet.set_column_width(0, 30)?.set_column_range_width(1, 3, 14)?.set_row_format(0, &styles.head)?;
    for (y, row) in (0..).zip(&view.totals) {
        (0..).zip(row).try_for_each(|(x, cell)| styles.put(sheet, y, x, *cell))?;
    }
    let mut y = view.totals.len() as u32 + 1;
    for note in view.input.lines(view.lang).iter().chain(&view.notes) {
        sheet.write_string(y, 0, note)?;
        y += 1;
    }
    let mut first = 1;
    for queue in view.staffed.intervals.chunk_by(|one, next| one.queue == next.queue).take(CHARTS_MAX) {
        let last = first + queue.len() as u32 - 1;
        sheet.insert_chart(y + 1, 0, &chart(view, name, first, last, !queue[0].queue.is_empty()))?;
        (first, y) = (last + 1, y + CHART_ROWS);
    }
    view.input.add_sheet(&mut book, &view.notes, view.lang)?;
    book.save_to_buffer()
}

/// The agents in the rows `first` to `last` of `sheet`.
fn chart(view: &View<'_>, sheet: &str, first: u32, last: u32, has_queue: bool) -> Chart {
    let column = |key: &str| view.columns.iter().position(|column| column.key == key).unwrap_or(0) as u16;
    let mut chart = Chart::new_line();
    for x in ["scheduled", "agents"].map(column) {
        let starts = (sheet, first, column("start"), last, column("start"));
        chart.add_series().set_name((sheet, 0, x)).set_categories(starts).set_values((sheet, first, x, last, x));
    }
    if has_queue {
        // By reference, because a title that looks like a formula would be taken for one.
        chart.title().set_name((sheet, first, column("queue")));
    }
    // A date axis would put all intervals of a day on one point.
    chart.x_axis().set_text_axis(true).set_num_format("ddd hh:mm");
    chart.set_width(960);
    chart
}

struct Styles {
    head: rust_xlsxwriter::Format,
    start: rust_xlsxwriter::Format,
    share: rust_xlsxwriter::Format,
    /// By decimals.
    number: [rust_xlsxwriter::Format; 3],
}

impl Styles {
    fn new() -> Self {
        let with = |pattern| rust_xlsxwriter::Format::new().set_num_format(pattern);
        let head = rust_xlsxwriter::Format::new().set_bold();
        Self { head, start: with("yyyy-mm-dd hh:mm"), share: with("0.0%"), number: ["0", "0.0", "#,##0.00"].map(with) }
    }

    fn put(&self, sheet: &mut Worksheet, y: u32, x: u16, cell: Cell<'_>) -> Result<(), XlsxError> {
        match cell {
            Cell::Empty => return Ok(()),
            Cell::Text(text) => sheet.write_string(y, x, text),
            Cell::Start(start) => match start.get(..19).and_then(|local| ExcelDateTime::parse_from_str(local).ok()) {
                Some(local) => sheet.write_datetime_with_format(y, x, local, &self.start),
                None => sheet.write_string(y, x, start),
            },
            Cell::Number(number, decimals) => sheet.write_number_with_format(y, x, number, &self.number[decimals]),
            Cell::Share(share) => sheet.write_number_with_format(y, x, share, &self.share),
        }
        .map(|_| ())
    }
}
