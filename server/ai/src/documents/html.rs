//! HTML as headings and plain paragraphs, without menus and footers. Nothing is run or fetched.
//!
//! The mail sanitiser does the parsing, at a bounded cost. Its output has only balanced, lower-case tags and six entities.

use super::{TEXT_BYTES_MAX, add_link, item_mark, too_long};
use encoding_rs::Encoding;
use std::mem::take;
use std::ops::Range;
use tidegate_answers::Splitter;
use tidegate_email::sanitised;

/// Elements that are not part of an article.
const LEFT_OUT: [&str; 5] = ["nav", "footer", "noscript", "template", "svg"];
const BLOCKS: &str = "p div br hr li ol ul dt dd tr pre blockquote table caption h1 h2 h3 h4 h5 h6";
/// Elements that may begin or end within a number.
const WITHIN_NUMBERS: [&str; 8] = ["b", "strong", "i", "em", "u", "font", "mark", "wbr"];
/// Becomes a space between two digits, and nothing elsewhere.
pub(super) const BOUNDARY: char = '\u{2063}';
const COLUMNS_MAX: usize = 1_000;

/// Finds the tags that separate numbers. It remembers which open spans have a class, as the parts of a price do.
#[derive(Default)]
pub(super) struct Boundaries(Vec<bool>);

/// An open table. A merged cell is repeated in every row and column that it covers.
#[derive(Default)]
struct Table {
    /// The next one in this row.
    column: usize,
    /// For each column, the further rows that its last cell covers, and that cell's text.
    above: Vec<(usize, String)>,
    /// Where the open cell's text begins, and its columns and rows.
    cell: Option<(usize, usize, usize)>,
    /// A heading or an inner table has ended the row's line.
    is_interrupted: bool,
    header: Header,
}

/// The rows that name a table's columns: those marked so, or else the first with several cells.
#[derive(Default)]
struct Header {
    text: String,
    is_in_head: bool,
    /// A row of data has followed it.
    is_complete: bool,
    /// The `th` cells of this row.
    names: usize,
    /// The `td` cells of this row.
    values: usize,
}

impl Header {
    fn read(&mut self, name: &str) {
        match name {
            "thead" | "/thead" => self.is_in_head = name == "thead",
            "tr" => (self.names, self.values) = (0, 0),
            "th" => self.names += 1,
            "td" => self.values += 1,
            _ => {}
        }
    }

    fn add_row(&mut self, row: &str, splitter: &mut Splitter) {
        // An empty corner is no value, and a lone name further down is the title of a group.
        let has_only_names = self.values <= usize::from(row.starts_with('|')) && self.names > usize::from(self.is_complete);
        let is_header = self.is_in_head || has_only_names || (self.text.is_empty() && self.names + self.values > 1);
        if is_header && self.is_complete {
            self.text.clear();
        }
        splitter.row(&self.text, row);
        if is_header {
            self.text.extend([row, "\n"]);
        }
        self.is_complete = !is_header;
    }
}

impl Boundaries {
    /// `tag` is what follows `<`.
    pub(super) fn at(&mut self, tag: &str) -> Option<char> {
        let separates = match name_of(tag).as_str() {
            "span" => {
                let has_class = tag.split('>').next().unwrap_or_default().contains("class=");
                self.0.push(has_class);
                has_class
            }
            "/span" => self.0.pop().unwrap_or_default(),
            name => !name.starts_with('!') && !WITHIN_NUMBERS.contains(&name.trim_start_matches('/')),
        };
        separates.then_some(BOUNDARY)
    }
}

impl Table {
    fn separate(&mut self, text: &mut String) {
        text.push_str(&" | ".repeat(if take(&mut self.is_interrupted) { self.column } else { self.column.min(1) }));
    }

    fn repeat_above(&mut self, text: &mut String, end: usize) {
        while self.column < end || self.above.get(self.column).is_some_and(|(rows, _)| *rows > 0) {
            self.separate(text);
            if let Some((rows, cell)) = self.above.get_mut(self.column).filter(|(rows, _)| *rows > 0) {
                *rows -= 1;
                text.push_str(cell);
            }
            self.column += 1;
        }
    }

    fn end_cell(&mut self, text: &mut String) -> Result<(), String> {
        let Some((start, columns, rows)) = self.cell.take() else { return Ok(()) };
        let cell = text.get(start..).filter(|_| !self.is_interrupted).unwrap_or_default().to_owned();
        let end = self.column + columns;
        if end > COLUMNS_MAX || cell.len() * columns > TEXT_BYTES_MAX {
            return Err("a table is too wide; split it".into());
        }
        (1..columns).for_each(|_| text.extend([" | ", &cell]));
        self.above.resize(end.max(self.above.len()), (0, String::new()));
        // A span of zero rows reaches the end of its group.
        self.above[self.column..end].fill((rows.wrapping_sub(1), cell));
        self.column = end;
        Ok(())
    }

    fn read(&mut self, name: &str, tag: &str, text: &mut String) -> Result<(), String> {
        self.header.read(name);
        match name {
            "td" | "th" => {
                self.end_cell(text)?;
                self.repeat_above(text, 0);
                self.separate(text);
                self.cell = Some((text.len(), number(tag, "colspan").max(1).into(), number(tag, "rowspan").into()));
            }
            "/td" | "/th" => self.end_cell(text)?,
            "tr" | "/tr" => {
                self.end_cell(text)?;
                if self.column > 0 {
                    self.repeat_above(text, self.above.iter().rposition(|(rows, _)| *rows > 0).unwrap_or(0));
                }
                self.column = 0;
            }
            "/thead" | "/tbody" => self.above.clear(),
            _ => {}
        }
        Ok(())
    }
}

/// An attribute of a sanitised tag, or 1.
fn number(tag: &str, name: &str) -> u16 {
    tag.split_once(name).and_then(|(_, rest)| rest.split('"').nth(1)?.parse().ok()).unwrap_or(1)
}

/// In lower case, with the slash of an end tag.
pub(super) fn name_of(tag: &str) -> String {
    tag.split([' ', '\n', '\t', '>']).next().unwrap_or_default().trim_end_matches('/').to_ascii_lowercase()
}

/// Writes out the formatting that changes what a number means.
pub(super) fn add_format(text: &mut String, name: &str, after: &str) {
    let follows_digit = text.chars().rev().take(8).find(|last| *last != BOUNDARY).is_some_and(char::is_numeric);
    match name {
        "sup" if follows_digit || after.starts_with(char::is_numeric) => text.push('^'),
        "sub" if follows_digit => text.push('_'),
        "del" | "/del" | "s" | "/s" | "strike" | "/strike" => text.push_str("~~"),
        _ => {}
    }
}

/// Resolves each [`BOUNDARY`].
pub(super) fn separated(text: &str) -> String {
    text.split(BOUNDARY).fold(String::new(), |text, part| {
        let would_join = text.ends_with(char::is_numeric) && part.starts_with(char::is_numeric);
        text + if would_join { " " } else { "" } + part
    })
}

/// Boundaries are marked first, because the sanitiser drops classes and unknown tags.
fn with_boundaries(html: &str) -> String {
    let (mut parts, mut boundaries) = (html.split('<'), Boundaries::default());
    let mut marked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        marked.extend(boundaries.at(part));
        marked.extend(["<", part]);
    }
    marked
}

/// The `charset` of its head.
pub(super) fn declared_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(1_024)]).to_ascii_lowercase();
    let label = head.split_once("charset=")?.1.split(['"', '\'', ' ', '>', '/', ';']).find(|part| !part.is_empty())?;
    Encoding::for_label(label.as_bytes())
}

/// Returns its title.
pub(super) fn read(html: &str, splitter: &mut Splitter) -> Result<Option<String>, String> {
    let html = LEFT_OUT.iter().fold(html.to_owned(), |html, name| without(&html, name));
    let clean = sanitised(&with_boundaries(&html)).ok_or("the HTML is too complex; save it as Markdown or PDF")?;
    let (mut text, mut link, mut lists, mut mark) = (String::new(), "", Vec::new(), String::new());
    // A row or a heading stays one line, whatever blocks it holds.
    let mut is_one_line = false;
    let (mut tables, mut repeated_bytes) = (vec![Table::default()], 0);
    for part in clean.split('<').chain(["/tr>"]) {
        let (tag, after) = part.split_once('>').unwrap_or(("", part));
        let (name, length) = (tag.split(' ').next().unwrap_or_default(), text.len());
        tables.last_mut().map_or(Ok(()), |table| table.read(name, tag, &mut text))?;
        repeated_bytes += text.len() - length;
        if repeated_bytes > TEXT_BYTES_MAX {
            return Err(too_long());
        }
        let column = tables.last().and_then(|table| table.cell.map(|_| table.column));
        let is_block = BLOCKS.split(' ').any(|block| block == name.trim_start_matches('/'));
        let is_heading = matches!(name.as_bytes(), [.., b'h', b'1'..=b'6']);
        let stays_in_cell = !name.ends_with("table") && column.is_some_and(|column| column > 0 || !is_heading);
        match name {
            "a" => link = tag.split('"').nth(1).unwrap_or_default(),
            "/a" => {
                text.truncate(text.trim_end_matches(BOUNDARY).len());
                add_link(&mut text, link);
                text.push(BOUNDARY);
            }
            "/li" if stays_in_cell => text.push_str("; "),
            _ if is_block && stays_in_cell => text.push(' '),
            name @ ("/h1" | "/h2" | "/h3" | "/h4" | "/h5" | "/h6") => {
                splitter.heading(name.as_bytes()[2] - b'0', &plain(&take(&mut text)));
                is_one_line = false;
            }
            "p" | "/p" | "div" | "/div" | "br" if is_one_line => text.push(' '),
            _ if is_block => {
                if let Some(table) = tables.last_mut() {
                    table.is_interrupted = column.is_some();
                }
                let paragraph = plain(&take(&mut text));
                if !paragraph.is_empty() {
                    let line = format!("{}{paragraph}", take(&mut mark));
                    match tables.last_mut() {
                        Some(table) if name == "/tr" => table.header.add_row(&line, splitter),
                        _ => splitter.paragraph(&line),
                    }
                }
                is_one_line = matches!(name.as_bytes(), b"tr" | [b'h', b'1'..=b'6']);
                match name {
                    "ol" | "ul" => lists.push((name == "ol").then(|| number(tag, "start").into())),
                    "table" => tables.push(Table::default()),
                    "/table" => _ = tables.pop(),
                    "/ol" | "/ul" => _ = lists.pop(),
                    "li" => mark = item_mark(&mut lists),
                    "/li" => mark.clear(),
                    _ => {}
                }
            }
            _ => add_format(&mut text, name, after),
        }
        text.push_str(after);
    }
    let title = element(&html.to_ascii_lowercase(), "title").and_then(|range| sanitised(html[range].split_once('>')?.1));
    Ok(title.map(|title| plain(&title)))
}

/// The first complete element with this name.
fn element(lower: &str, name: &str) -> Option<Range<usize>> {
    let (open, close) = (format!("<{name}"), format!("</{name}>"));
    let (start, _) = lower.match_indices(&open).find(|(at, _)| lower[at + open.len()..].starts_with(['>', ' ', '\n', '\t']))?;
    Some(start..start + lower[start..].find(&close)? + close.len())
}

fn without(html: &str, name: &str) -> String {
    let (lower, mut kept, mut done) = (html.to_ascii_lowercase(), String::new(), 0);
    while let Some(range) = element(&lower[done..], name) {
        kept.push_str(&html[done..done + range.start]);
        done += range.end;
    }
    kept + &html[done..]
}

fn plain(escaped: &str) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#13;", " "), ("&#65279;", ""), ("&amp;", "&")];
    let text = entities.into_iter().fold(separated(escaped), |text, (entity, letter)| text.replace(entity, letter));
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
