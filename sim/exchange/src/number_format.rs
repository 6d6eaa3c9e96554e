//! [`Formats`]: a sheet's numbers and dates as a spreadsheet program displays them.

use calamine::{DataRef, Style, Xlsx, XlsxError};
use ssfmt::{DateSystem, FormatOptions, NumberFormat};
use std::io::{Read, Seek};

const FORMATTED_CELLS_MAX: usize = 5_000_000;
/// Excel's own limits.
const CODE_CHARS_MAX: usize = 255;
const STYLES_MAX: usize = 65_536;

/// The number formats of one sheet.
pub(crate) struct Formats {
    by_style: Vec<Option<NumberFormat>>,
    /// The place and style of each cell that has a format, in order.
    cells: Vec<((u32, u32), u16)>,
    options: FormatOptions,
}

impl Formats {
    /// Takes a pass of its own, because the reader gives either a cell's style or its formula.
    pub(crate) fn read(xlsx: &mut Xlsx<impl Read + Seek>, sheet: &str) -> Result<Self, XlsxError> {
        let date_system = if xlsx.has_1904_epoch() { DateSystem::Date1904 } else { DateSystem::Date1900 };
        let mut reader = xlsx.worksheet_cells_reader(sheet)?;
        let by_style: Vec<_> = reader.styles().iter().take(STYLES_MAX).map(format_of).collect();
        let (has_formats, mut cells) = (by_style.iter().any(Option::is_some), Vec::new());
        while has_formats && let Some((row, column, style)) = reader.next_style_id()? {
            if by_style.get(style).is_some_and(Option::is_some) {
                cells.push(((row, column), style as u16));
            }
            if cells.len() > FORMATTED_CELLS_MAX {
                return Err(XlsxError::Unexpected("too many formatted cells; save the sheet as CSV"));
            }
        }
        cells.sort_unstable();
        Ok(Self { by_style, cells, options: FormatOptions { date_system, ..FormatOptions::default() } })
    }

    /// None if the cell holds no number, or its format gives no text.
    pub(crate) fn display(&self, place: (u32, u32), value: &DataRef<'_>) -> Option<Box<str>> {
        let number = match value {
            DataRef::Int(number) => *number as f64,
            DataRef::Float(number) => *number,
            DataRef::DateTime(date) => date.as_f64(),
            _ => return None,
        };
        // Spreadsheets keep 15 digits, so 0.1 + 0.2 is 0.3.
        let number = format!("{number:.14e}").parse::<f64>().ok().filter(|number| number.abs() < 1e15)?;
        let found = self.cells.binary_search_by_key(&place, |(place, _)| *place).ok();
        let Some(format) = found.and_then(|at| self.by_style[usize::from(self.cells[at].1)].as_ref()) else {
            return (!matches!(value, DataRef::DateTime(_))).then(|| number.to_string().into());
        };
        // They also round 1.005 up, although the nearest float is just below it.
        let number = if number.fract() == 0.0 { number } else { number * (1.0 + 2.0 * f64::EPSILON) };
        let text = format.try_format(number, &self.options).ok()?;
        // Text has no colour, so an amount that is only red needs its sign.
        if number < 0.0 && text.contains(|c| matches!(c, '1'..='9')) && !text.trim().starts_with('-') {
            let positive = format.try_format(-number, &self.options).ok()?;
            if text.chars().all(|c| c.is_ascii_digit() || " .,$€£¥￥".contains(c) || positive.contains(c)) {
                return Some(format!("-{}", text.trim()).into());
            }
        }
        Some(text.trim()).filter(|text| !text.is_empty()).map(Box::from)
    }
}

/// None for the general format.
fn format_of(style: &Style) -> Option<NumberFormat> {
    let format = style.number_format.as_ref()?;
    // These depend on the reader's locale, which the file does not name.
    let code = match (format.format_id, format.format_code.as_str()) {
        (Some(14), _) | (Some(27..=31 | 36 | 50..=54 | 57 | 58), "General") => "yyyy-mm-dd",
        (_, code) if code.starts_with("[$-F800]") || code.starts_with("[$-x-sysdate]") => "yyyy-mm-dd",
        (Some(22), _) => "yyyy-mm-dd hh:mm",
        (Some(32..=35 | 55 | 56), "General") => "h:mm",
        // A file that means another currency spells its format out.
        (Some(5 | 6 | 42), "General") => "\"$\"#,##0",
        (Some(7 | 8 | 44), "General") => "\"$\"#,##0.00",
        (_, code) if code == "@" || code.eq_ignore_ascii_case("General") || code.chars().count() > CODE_CHARS_MAX => return None,
        (_, code) => code,
    };
    // The formatter has no Chinese weekdays or halves of the day.
    NumberFormat::parse(&code.replace("上午/下午", "").replace("aaaa", "dddd").replace("aaa", "ddd")).ok()
}
