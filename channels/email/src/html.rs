//! HTML as plain text, at a bounded cost. Nothing in it is run or fetched.

/// The layout's cost grows with the square of the depth, so deeper or longer documents only have their tags stripped.
const DEPTH_MAX: usize = 100;
const TAGS_MAX: usize = 5_000;
const BYTES_MAX: usize = 1 << 20;
/// Wide enough that the desk, not the layout, breaks lines.
const COLUMNS: usize = 4_000;
const CELL_BYTES_MAX: usize = 500;

/// Converts the HTML parts of one message, which share the limits.
#[derive(Default)]
pub struct Converter {
    tags: usize,
    bytes: usize,
}

impl Converter {
    pub fn text(&mut self, html: &str) -> String {
        self.tags += html.matches('<').count();
        self.bytes += html.len();
        let layout = html2text::config::plain_no_decorate().raw_mode(true).link_footnotes(true).allow_width_overflow();
        let is_cheap = self.tags <= TAGS_MAX && self.bytes <= BYTES_MAX && depth(html) <= DEPTH_MAX;
        let text = is_cheap.then(|| layout.string_from_read(with_rows(html).as_bytes(), COLUMNS).ok()).flatten();
        text.unwrap_or_else(|| mail_parser::decoders::html::html_to_text(html))
    }
}

/// Whether a plain text lacks over a third of the words of an HTML document. Each Chinese character counts as a word.
pub fn says_more(html: &str, plain: &str) -> bool {
    fn words(text: &str) -> std::collections::HashSet<&str> {
        let runs = text[..text.floor_char_boundary(BYTES_MAX)].split(|c: char| !c.is_alphanumeric());
        runs.flat_map(|run| run.split_inclusive(|c| c >= '\u{2e80}')).collect()
    }
    // Without a space, the words of neighbouring cells would run together.
    let html = html[..html.floor_char_boundary(BYTES_MAX)].replace('<', " <");
    let shown = mail_parser::decoders::html::html_to_text(&html);
    let shown = words(&shown);
    shown.difference(&words(plain)).count() * 3 > shown.len()
}

/// Rewrites each table of data as one line a row, with bars between the cells. Other tables only lay a page out.
fn with_rows(html: &str) -> String {
    let (lower, mut out, mut done) = (html.to_ascii_lowercase(), String::new(), 0);
    for (end, _) in lower.match_indices("</table") {
        // Only an innermost table begins after the last one's end.
        let start = lower[done..end].rfind("<table").map_or(end, |at| done + at);
        out.push_str(&html[done..start]);
        match rows(&html[start..end]) {
            Some(rows) => out.extend(["<table><tr><td>", &rows]),
            None => out.push_str(&html[start..end]),
        }
        done = end;
    }
    out + &html[done..]
}

/// None unless the table has two rows of several short cells.
fn rows(table: &str) -> Option<String> {
    let (mut rows, mut longest) = (Vec::<Vec<String>>::new(), 0);
    for tag in table.split('<').skip(1) {
        let (name, text) = (name_of(tag), tag.split_once('>').map_or("", |(_, text)| text));
        match name.as_str() {
            "tr" | "caption" if !tag.starts_with('/') => rows.push(Vec::from_iter((name == "caption").then(String::new))),
            "td" | "th" if !tag.starts_with('/') => rows.last_mut()?.push(String::new()),
            _ => {}
        }
        match rows.last_mut().and_then(|row| row.last_mut()) {
            Some(cell) if ["a", "img", "style", "script"].contains(&name.as_str()) => cell.extend(["<", tag]),
            Some(cell) => cell.extend([if ["p", "div", "br", "li"].contains(&name.as_str()) { " " } else { "" }, text]),
            None if text.trim().is_empty() => {}
            None => return None,
        }
        longest = longest.max(text.trim().len());
    }
    let is_data = rows.iter().filter(|row| row.len() > 1).count() > 1 && longest <= CELL_BYTES_MAX;
    is_data.then(|| rows.iter().map(|row| row.join(" | ")).collect::<Vec<_>>().join("<br>"))
}

/// The name of the tag whose `<` stands before `tag`.
fn name_of(tag: &str) -> String {
    tag.trim_start_matches('/').split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default().to_lowercase()
}

/// An estimate of the deepest nesting.
fn depth(html: &str) -> usize {
    let (mut open, mut deepest) = (Vec::new(), 0);
    for tag in html.split('<').skip(1) {
        let name = name_of(tag);
        if tag.starts_with('/') {
            open.truncate(open.iter().rposition(|own| *own == name).unwrap_or(open.len()));
        } else if !["", "br", "hr", "img", "meta", "link", "col", "p", "li"].contains(&name.as_str()) {
            open.push(name);
            deepest = deepest.max(open.len());
        }
    }
    deepest
}

/// `text` as HTML that shows exactly that.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\n', "<br>\n").replace("  ", " &nbsp;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_links_survive_and_deep_documents_are_still_read() {
        let text = Converter::default().text("<div>See <a href=\"https://a.example/x\">this</a></div><blockquote>old</blockquote>");
        assert!(text.contains("\n> old") && text.contains("https://a.example/x"), "{text}");
        for tag in ["<div>", "<blockquote>", "<table><tr><td>"] {
            assert!(Converter::default().text(&format!("{}退款", tag.repeat(20_000))).contains("退款"));
        }
    }
}
