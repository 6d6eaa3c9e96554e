//! HTML that cannot be broken from within: tags and attribute names are the program's own, everything else is escaped.
//!
//! An [`Html`] is made of static markup and of texts; no other way leads in, so a scenario's names are text wherever they end up.
//! Characters that would reorder, hide or fake text are shown as symbols ([`visible`]), as the console's pages do.
//! It refuses to know what a page says.

use std::fmt::Write;

/// Most characters of a name that are shown.
const NAME_CHARS_MAX: usize = 200;

/// A piece of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Html(String);

impl Html {
    /// Nothing yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Text.
    pub fn text(words: &str) -> Self {
        let mut html = Self::new();
        html.push_text(words);
        html
    }

    /// A name that a stranger gave: on one line, kept apart from the writing direction around it.
    pub fn name(name: &str) -> Self {
        Self::tag("bdi", &[], Self::text(&visible_name(name)))
    }

    /// An element.
    pub fn tag(name: &'static str, attributes: &[(&'static str, &str)], content: Self) -> Self {
        let mut html = Self::open(name, attributes);
        html.0.push_str(&content.0);
        html.0.push_str("</");
        html.0.push_str(name);
        html.0.push('>');
        html
    }

    /// An element's beginning, for elements that have no end.
    pub fn open(name: &'static str, attributes: &[(&'static str, &str)]) -> Self {
        let mut html = Self(format!("<{name}"));
        for (attribute, value) in attributes {
            write!(html.0, " {attribute}=\"").expect("writing to a String cannot fail");
            html.push_text(value);
            html.0.push('"');
        }
        html.0.push('>');
        html
    }

    /// An element with text in it.
    pub fn element(name: &'static str, words: &str) -> Self {
        Self::tag(name, &[], Self::text(words))
    }

    /// A picture of the SVG writer, which escapes as this does.
    pub(crate) fn svg(written: String) -> Self {
        Self(written)
    }

    /// Markup of the program's own.
    pub(crate) fn markup(&mut self, own: &'static str) {
        self.0.push_str(own);
    }

    /// Adds text.
    pub fn push_text(&mut self, words: &str) {
        for c in words.chars() {
            match c {
                '&' => self.0.push_str("&amp;"),
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '"' => self.0.push_str("&quot;"),
                '\'' => self.0.push_str("&#39;"),
                '\t' | '\n' => self.0.push(c),
                c => push_visible(&mut self.0, c),
            }
        }
    }

    /// Adds a piece.
    pub fn push(&mut self, piece: Self) {
        self.0.push_str(&piece.0);
    }

    /// Adds a piece and ends the line.
    pub fn line(&mut self, piece: Self) {
        self.push(piece);
        self.0.push('\n');
    }

    /// The text of the page.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The text of the page.
    pub fn into_string(self) -> String {
        self.0
    }
}

impl FromIterator<Html> for Html {
    fn from_iter<I: IntoIterator<Item = Html>>(pieces: I) -> Self {
        Self(pieces.into_iter().map(|piece| piece.0).collect())
    }
}

/// The text with every character shown that would reorder, hide or fake what is beside it.
pub fn visible(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    text.chars().for_each(|c| if c == '\n' || c == '\t' { shown.push(c) } else { push_visible(&mut shown, c) });
    shown
}

/// As [`visible`], on one line and cut to 200 characters.
pub fn visible_name(name: &str) -> String {
    let mut shown = visible(&name.split_whitespace().collect::<Vec<_>>().join(" "));
    if let Some((end, _)) = shown.char_indices().nth(NAME_CHARS_MAX) {
        shown.truncate(end);
        shown.push('…');
    }
    shown
}

fn push_visible(to: &mut String, c: char) {
    match u32::from(c) {
        code @ 0..0x20 => to.extend(char::from_u32(0x2400 + code)),
        // The list of `console/app/lib/text.ts`; joiners are shown too, because a name needs none to be told from another.
        code @ (0x7f..=0x9f
        | 0xad
        | 0x34f
        | 0x61c
        | 0x115f
        | 0x1160
        | 0x17b4
        | 0x17b5
        | 0x180e
        | 0x200b..=0x200f
        | 0x2028..=0x202e
        | 0x2060..=0x206f
        | 0x3164
        | 0xfeff
        | 0xffa0
        | 0xfff9..=0xfffb
        | 0xfffe
        | 0xffff
        | 0xe0000..=0xe007f) => write!(to, "[U+{code:04X}]").expect("writing to a String cannot fail"),
        _ => to.push(c),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strangers_text_stays_text() {
        let hostile = "\"><script>alert('x')</script>\u{202e}evil\u{0}";
        let html = Html::tag("td", &[("title", hostile)], Html::name(hostile)).into_string();
        assert_eq!(html.matches('<').count(), 4, "{html}");
        assert!(html.contains("[U+202E]evil␀") && !html.contains('\u{202e}'), "{html}");
        assert_eq!(visible_name("two\n  lines"), "two lines");
        assert_eq!(visible_name(&"名".repeat(201)).chars().count(), 201);
        assert_eq!(visible_name(&"名".repeat(200)).chars().count(), 200);
    }
}
