//! Writes a [`Document`] as plain text: `> ` before quotes, `~~struck out~~`, `[🔴 coloured]`, and a line for each row of data.

use super::is_blank;
use super::style::{Hue, Look};
use super::tree::{Document, Element, Node};
use std::borrow::Cow;
use std::mem::take;

/// Blue has no sign: it is what mail programs give to replies and links.
const SIGNS: [(Hue, &str); 5] =
    [(Hue::Red, "[🔴 "), (Hue::Orange, "[🟠 "), (Hue::Yellow, "[🟡 "), (Hue::Green, "[🟢 "), (Hue::Purple, "[🟣 ")];
/// Deeper quotes and lists are not indented further.
const LEVELS_MAX: usize = 12;
/// A table with a longer text lays a page out.
const CELL_BYTES_MAX: usize = 500;
/// A merged cell with a longer text is not repeated; its other places stay empty.
const REPEATED_BYTES_MAX: usize = 100;
/// Repeating merged cells may add this many times the size of the source, up to a limit.
const GROWTH_MAX: usize = 8;
const GROWTH_BYTES_MAX: usize = 1 << 20;

/// A document as plain text.
pub(crate) struct PlainText {
    pub text: String,
    /// What the sender wrote, without our marks, the links' addresses or the pictures' descriptions.
    pub words: String,
    /// It has strokes, colours or lettered lists, which mail programs leave out of their own plain text.
    pub is_marked: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Mark {
    is_struck: bool,
    sign: Option<&'static str>,
}

/// An open quote or list item.
struct Level {
    /// What begins its first line, until that is written.
    first: Option<String>,
    rest: &'static str,
}

/// Text in lines. Spaces, line ends and the ends of marks are written only when another word follows.
#[derive(Default)]
struct Lines {
    text: String,
    levels: Vec<Level>,
    newlines: usize,
    has_space: bool,
    /// The line has nothing but spaces that do not collapse.
    is_spacer: bool,
    mark: Mark,
    /// The links that begin with the next word.
    new_links: usize,
}

/// The numbering of an open list.
struct Counter<'a> {
    /// None for bullets.
    kind: Option<&'a str>,
    next: i64,
    step: i64,
}

#[derive(Default)]
struct Writer<'a> {
    lines: Lines,
    links: Vec<&'a str>,
    lists: Vec<Counter<'a>>,
    shows_colours: bool,
    is_preformatted: bool,
    is_marked: bool,
    /// What repeating merged cells may still add.
    spare_bytes: usize,
}

impl Document {
    pub(crate) fn plain_text(&self) -> PlainText {
        let mut words = String::new();
        let mut signs = Vec::new();
        visit(&self.nodes, &mut |node| match node {
            Node::Text(text, look) if !is_blank(text) => {
                words.extend([text, " "]);
                signs.push(sign(*look));
            }
            _ => {}
        });
        // A colour that all the text has sets nothing apart.
        let shows_colours = signs.iter().any(|sign| *sign != signs[0]);
        let spare_bytes = (self.source_bytes * GROWTH_MAX).min(GROWTH_BYTES_MAX);
        let mut writer = Writer { shows_colours, spare_bytes, ..Writer::default() };
        writer.nodes(&self.nodes);
        writer.lines.end_block(2);
        for (number, url) in (1..).zip(writer.links) {
            writer.lines.words(&format!("[{number}]: {url}"), Mark::default());
            writer.lines.end_block(1);
        }
        PlainText { text: writer.lines.finish(), words, is_marked: writer.is_marked }
    }
}

/// A line without the marks of its colours, for telling what kind of line it is.
pub(crate) fn without_colours(line: &str) -> Cow<'_, str> {
    if !SIGNS.iter().any(|(_, sign)| line.contains(sign)) {
        return line.into();
    }
    let mut kept = String::new();
    // For each open bracket, whether it began a mark.
    let mut brackets = Vec::new();
    let mut rest = line;
    while let Some(next) = rest.chars().next() {
        let sign = SIGNS.iter().map(|(_, sign)| *sign).find(|sign| rest.starts_with(sign));
        brackets.extend((next == '[').then_some(sign.is_some()));
        let is_mark = sign.is_some() || next == ']' && brackets.pop() == Some(true);
        kept.extend((!is_mark).then_some(next));
        rest = &rest[sign.map_or(next.len_utf8(), str::len)..];
    }
    kept.into()
}

impl Lines {
    fn end_block(&mut self, newlines: usize) {
        self.newlines = (self.newlines + usize::from(take(&mut self.is_spacer))).max(newlines);
    }

    fn end_line(&mut self) {
        self.is_spacer = false;
        self.newlines += 1;
    }

    fn words(&mut self, text: &str, mark: Mark) {
        for (at, word) in text.split(char::is_whitespace).enumerate() {
            self.has_space |= at > 0;
            self.word(word, mark);
        }
        self.is_spacer |= self.newlines > 0 && !text.trim_ascii().is_empty();
    }

    fn word(&mut self, word: &str, mark: Mark) {
        if is_blank(word) {
            self.has_space |= word.contains(char::is_whitespace);
            return;
        }
        let begins_line = self.text.is_empty() || self.newlines > 0;
        if begins_line || mark != self.mark {
            self.end_mark();
        }
        if begins_line {
            self.begin_line();
        } else if self.has_space {
            self.text.push(' ');
        }
        if mark != self.mark {
            self.text.extend([mark.sign.unwrap_or_default(), if mark.is_struck { "~~" } else { "" }]);
        }
        self.text.extend(std::iter::repeat_n("[", take(&mut self.new_links)).chain([word]));
        self.mark = mark;
        self.newlines = 0;
        self.has_space = false;
        self.is_spacer = false;
    }

    fn begin_line(&mut self) {
        if !self.text.is_empty() {
            self.text.push('\n');
            if self.newlines > 1 {
                let begun = self.levels.iter().take(LEVELS_MAX).filter(|level| level.first.is_none());
                self.text.extend([begun.map(|level| level.rest).collect::<String>().trim_end(), "\n"]);
            }
        }
        for level in self.levels.iter_mut().take(LEVELS_MAX) {
            self.text.push_str(level.first.take().as_deref().unwrap_or(level.rest));
        }
    }

    fn end_mark(&mut self) {
        let mark = take(&mut self.mark);
        self.text.extend([if mark.is_struck { "~~" } else { "" }, mark.sign.map_or("", |_| "]")]);
    }

    fn finish(mut self) -> String {
        self.end_mark();
        self.text
    }
}

impl<'a> Writer<'a> {
    fn nodes(&mut self, nodes: &'a [Node]) {
        for node in nodes {
            match node {
                Node::Text(text, _) | Node::Plain(text) => self.text(text, node.look()),
                Node::Image(image) if is_blank(&image.description) => {}
                Node::Image(image) => {
                    self.text(&format!("[{}]", image.description), Look { is_struck: image.look.is_struck, ..Look::default() });
                }
                Node::Element(element) => self.element(element),
            }
        }
    }

    fn text(&mut self, text: &str, look: Look) {
        let mark = Mark { is_struck: look.is_struck, sign: sign(look).filter(|_| self.shows_colours) };
        self.is_marked |= mark != Mark::default() && !is_blank(text);
        if !self.is_preformatted {
            return self.lines.words(text, mark);
        }
        for (at, line) in text.split('\n').enumerate() {
            if at > 0 {
                self.lines.end_line();
            }
            self.lines.word(line, mark);
        }
    }

    fn element(&mut self, element: &'a Element) {
        match element.name {
            "br" => self.lines.end_line(),
            "a" => self.link(element),
            "p" | "hr" | "dl" => self.block(element, 2),
            "div" | "dt" | "caption" | "thead" | "tbody" | "tfoot" | "tr" | "td" | "th" => self.block(element, 1),
            "blockquote" => self.indented(element, 2, "> ".into(), "> "),
            "dd" => self.indented(element, 1, "  ".into(), "  "),
            "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => {
                self.indented(element, 2, "#".repeat(element.name[1..].parse().unwrap_or(1)) + " ", "");
            }
            "pre" => {
                let was_preformatted = std::mem::replace(&mut self.is_preformatted, true);
                self.block(element, 2);
                self.is_preformatted = was_preformatted;
            }
            "ol" | "ul" => self.list(element),
            "li" => self.item(element),
            "table" => match row_groups(element) {
                Some(groups) => self.table(groups),
                None => self.block(element, 1),
            },
            "sup" | "sub" => {
                // Raised and lowered digits must not become part of the number before them.
                if let Some(Node::Text(text, look)) = element.children.first()
                    && text.starts_with(|c: char| c.is_ascii_digit() || c == '-')
                    && (element.name == "sup" || self.lines.text.ends_with(char::is_numeric))
                {
                    self.text(if element.name == "sup" { "^" } else { "_" }, *look);
                }
                self.nodes(&element.children);
            }
            _ => self.nodes(&element.children),
        }
    }

    fn block(&mut self, element: &'a Element, newlines: usize) {
        self.lines.end_block(newlines);
        self.nodes(&element.children);
        self.lines.end_block(newlines);
    }

    fn indented(&mut self, element: &'a Element, newlines: usize, first: String, rest: &'static str) {
        self.lines.levels.push(Level { first: Some(first), rest });
        self.block(element, newlines);
        self.lines.levels.pop();
    }

    fn link(&mut self, link: &'a Element) {
        let Some(url) = link.attribute("href") else { return self.nodes(&link.children) };
        let shows_colours = take(&mut self.shows_colours);
        self.lines.new_links += 1;
        self.nodes(&link.children);
        self.shows_colours = shows_colours;
        if self.lines.new_links > 0 {
            self.lines.new_links -= 1;
        } else {
            self.links.push(url);
            self.lines.text.push_str(&format!("][{}]", self.links.len()));
        }
    }

    fn list(&mut self, list: &'a Element) {
        let is_reversed = list.attribute("reversed").is_some();
        let first = if is_reversed { elements(list).filter(|item| item.name == "li").count() as i64 } else { 1 };
        self.lists.push(Counter {
            kind: (list.name == "ol").then(|| list.attribute("type").unwrap_or("1")),
            next: list.number("start").map_or(first, i64::from),
            step: if is_reversed { -1 } else { 1 },
        });
        self.lines.end_block(1);
        // Editors put an inner list beside its item as often as into it.
        for child in &list.children {
            match child {
                Node::Element(inner) if matches!(inner.name, "ol" | "ul") => {
                    self.lines.levels.push(Level { first: None, rest: "   " });
                    self.list(inner);
                    self.lines.levels.pop();
                }
                _ => self.nodes(std::slice::from_ref(child)),
            }
        }
        self.lines.end_block(1);
        self.lists.pop();
    }

    fn item(&mut self, item: &'a Element) {
        let numbered = self.lists.last_mut().and_then(|counter| {
            let number = item.number("value").map_or(counter.next, i64::from);
            counter.next = number + counter.step;
            Some((number, item.attribute("type").or(counter.kind)?))
        });
        let Some((number, kind)) = numbered else { return self.indented(item, 1, "* ".into(), "  ") };
        self.is_marked |= kind != "1";
        self.indented(item, 1, numeral(number, kind) + ". ", "   ");
    }

    fn table(&mut self, groups: Vec<Vec<Vec<&'a Element>>>) {
        self.lines.end_block(2);
        for rows in groups {
            let mut above = Vec::new();
            for cells in rows {
                let row = self.row(&cells, &mut above).join(" | ");
                // At the start of a line, the sign in `> 2 kg` would make the row a quote.
                let row = row.strip_prefix('>').map_or(Cow::Borrowed(row.as_str()), |rest| format!("＞{rest}").into());
                self.lines.words(&row, Mark::default());
                self.lines.end_block(1);
            }
        }
        self.lines.end_block(2);
    }

    /// A text for each column. `above` has, for each column, how many further rows its last cell covers, and that cell's text.
    fn row(&mut self, cells: &[&'a Element], above: &mut Vec<(usize, String)>) -> Vec<String> {
        let mut row = Vec::new();
        let mut rest = cells.iter();
        while above.pop_if(|(rows, _)| *rows == 0 || self.spare_bytes == 0).is_some() {}
        let is_title = cells.len() == 1 && above.is_empty();
        loop {
            if let Some((rows, text)) = above.get_mut(row.len()).filter(|(rows, _)| *rows > 0) {
                *rows -= 1;
                self.repeat(text, &mut row);
            } else if let Some(cell) = rest.next() {
                let text = self.cell(cell);
                let repeated = if text.len() <= REPEATED_BYTES_MAX { text.clone() } else { String::new() };
                // A span of zero rows reaches the end of its group.
                let rows = usize::from(cell.number("rowspan").unwrap_or(1)).wrapping_sub(1);
                let columns = if self.spare_bytes == 0 || is_title && rows == 0 { 1 } else { cell.number("colspan").unwrap_or(1) };
                let first = row.len();
                row.push(text);
                (1..columns).for_each(|_| self.repeat(&repeated, &mut row));
                if rows > 0 {
                    above.resize(row.len().max(above.len()), (0, String::new()));
                    above[first..row.len()].fill((rows, repeated));
                }
            } else if row.len() < above.len() {
                self.repeat("", &mut row);
            } else {
                return row;
            }
        }
    }

    fn repeat(&mut self, text: &str, row: &mut Vec<String>) {
        self.spare_bytes = self.spare_bytes.saturating_sub(text.len() + " | ".len());
        row.push(text.to_owned());
    }

    fn cell(&mut self, cell: &'a Element) -> String {
        let outer = take(&mut self.lines);
        self.nodes(&cell.children);
        std::mem::replace(&mut self.lines, outer).finish()
    }
}

fn sign(look: Look) -> Option<&'static str> {
    [look.ink, look.fill].into_iter().flatten().find_map(|hue| SIGNS.iter().find(|(own, _)| *own == hue)).map(|(_, sign)| *sign)
}

fn visit(nodes: &[Node], each: &mut impl FnMut(&Node)) {
    for node in nodes {
        each(node);
        if let Node::Element(element) = node {
            visit(&element.children, each);
        }
    }
}

fn elements(parent: &Element) -> impl Iterator<Item = &Element> {
    parent.children.iter().filter_map(|child| if let Node::Element(element) = child { Some(element) } else { None })
}

/// Whether a cell's content can stand on one line.
fn is_short(nodes: &[Node]) -> bool {
    nodes.iter().all(|node| match node {
        Node::Text(text, _) => text.trim().len() <= CELL_BYTES_MAX,
        Node::Element(element) => !matches!(element.name, "table" | "blockquote") && is_short(&element.children),
        _ => true,
    })
}

/// The cells of a table of data, by group and row. None if it only lays a page out, or has content outside its cells.
fn row_groups(table: &Element) -> Option<Vec<Vec<Vec<&Element>>>> {
    let mut groups = vec![Vec::new()];
    add_rows(table, &mut groups)?;
    let rows = || groups.iter().flatten().filter(|cells| cells.len() > 1);
    let has_merged =
        rows().flatten().any(|cell| ["rowspan", "colspan"].iter().any(|span| cell.number(span).is_some_and(|n| n != 1)));
    (rows().count() > 1 || has_merged).then_some(groups)
}

fn add_rows<'a>(parent: &'a Element, groups: &mut Vec<Vec<Vec<&'a Element>>>) -> Option<()> {
    let mut is_in_row = parent.name == "tr";
    for child in &parent.children {
        let element = match child {
            Node::Element(element) => element,
            Node::Text(text, _) if is_blank(text) => continue,
            _ => return None,
        };
        match element.name {
            "thead" | "tbody" | "tfoot" => {
                groups.push(Vec::new());
                add_rows(element, groups)?;
                groups.push(Vec::new());
            }
            "tr" => {
                groups.last_mut()?.push(Vec::new());
                add_rows(element, groups)?;
            }
            "td" | "th" | "caption" if is_short(&element.children) => {
                let rows = groups.last_mut()?;
                rows.extend((!is_in_row).then(Vec::new));
                rows.last_mut()?.push(element);
            }
            _ => return None,
        }
        is_in_row = matches!(element.name, "td" | "th");
    }
    Some(())
}

/// `number` as a list of this `type` shows it.
fn numeral(mut number: i64, kind: &str) -> String {
    const ROMAN: [(i64, &str); 13] = [
        (1_000, "m"),
        (900, "cm"),
        (500, "d"),
        (400, "cd"),
        (100, "c"),
        (90, "xc"),
        (50, "l"),
        (40, "xl"),
        (10, "x"),
        (9, "ix"),
        (5, "v"),
        (4, "iv"),
        (1, "i"),
    ];
    let mut text = String::new();
    match kind {
        "a" | "A" if number > 0 => {
            while number > 0 {
                text.insert(0, char::from(b'a' + ((number - 1) % 26) as u8));
                number = (number - 1) / 26;
            }
        }
        "i" | "I" if (1..4_000).contains(&number) => {
            for (value, letters) in ROMAN {
                text.push_str(&letters.repeat((number / value) as usize));
                number %= value;
            }
        }
        _ => text = number.to_string(),
    }
    if matches!(kind, "A" | "I") { text.to_uppercase() } else { text }
}
