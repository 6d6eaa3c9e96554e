//! Finds the first row of a CSV file that a lenient reader would cut short or join with others.
//!
//! It reads bytes: quotes, separators and line ends are never part of a longer character in UTF-8 or GB18030.

use super::Finding;

struct Scanner<'a> {
    rest: &'a [u8],
    separator: u8,
    line: usize,
}

impl Scanner<'_> {
    /// The next byte, with every kind of line end as LF.
    fn take(&mut self) -> Option<u8> {
        let (byte, rest) = match self.rest {
            [] => return None,
            [b'\r', b'\n', rest @ ..] | [b'\r', rest @ ..] => (b'\n', rest),
            [byte, rest @ ..] => (*byte, rest),
        };
        self.rest = rest;
        self.line += usize::from(byte == b'\n');
        Some(byte)
    }

    fn take_quote(&mut self) -> bool {
        self.rest.starts_with(b"\"") && self.take().is_some()
    }

    /// Whether the next cell has text, and whether it ends its row.
    fn cell(&mut self) -> Result<(bool, bool), Finding> {
        let (line, mut has_text, mut spans_cells) = (self.line, false, false);
        if self.take_quote() {
            loop {
                let byte = self.take().ok_or(Finding::UnclosedQuote { line })?;
                if byte == b'"' && !self.take_quote() {
                    break;
                }
                has_text |= !byte.is_ascii_whitespace();
                spans_cells |= byte == b'\n' || byte == self.separator;
            }
        }
        loop {
            match self.take() {
                None | Some(b'\n') => return Ok((has_text, true)),
                Some(byte) if byte == self.separator => return Ok((has_text, false)),
                Some(byte) if byte.is_ascii_whitespace() => {}
                // The quote that seemed to close this cell opens a later one.
                Some(_) if spans_cells => return Err(Finding::UnclosedQuote { line }),
                Some(_) => has_text = true,
            }
        }
    }
}

/// `last_required` is the place of the question's or the answer's column, whichever is later.
pub(super) fn check(bytes: &[u8], separator: u8, columns: usize, last_required: usize) -> Result<(), Finding> {
    let mut scanner = Scanner { rest: bytes, separator, line: 1 };
    while !scanner.rest.is_empty() {
        let (line, mut cells, mut may_have_shifted) = (scanner.line, 0, false);
        loop {
            let (has_text, ends_row) = scanner.cell()?;
            may_have_shifted |= has_text && cells > last_required;
            cells += 1;
            if ends_row {
                break;
            }
        }
        if cells > columns && may_have_shifted {
            return Err(Finding::ExtraCells { line, cells, columns, separator: char::from(separator) });
        }
    }
    Ok(())
}
