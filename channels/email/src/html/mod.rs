//! An e-mail's HTML as one tree, from which both its plain text and its formatted view are written. Nothing is run or fetched.
//!
//! [`Parser`] reads a browser's tokens, [`tree`] nests them, and [`style`] decides what is hidden, struck out or coloured. The
//! [`Document`] holds only what a reader would see. [`text`] writes it as plain text, and [`crate::sanitise`] as safe HTML.

mod style;
#[cfg(test)]
mod tests;
mod text;
mod tokens;
mod tree;

pub(crate) use style::{Hue, Look};
pub(crate) use text::{PlainText, without_colours};
pub(crate) use tokens::Parser;
pub(crate) use tree::{Document, Element, Image, Node};

/// `text` as HTML that shows exactly that.
pub(crate) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\n', "<br>\n").replace("  ", " &nbsp;")
}

/// Whether it has only spaces and characters without width.
pub(crate) fn is_blank(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_whitespace() || matches!(c, '\u{34f}' | '\u{200b}'..='\u{200d}' | '\u{2060}'..='\u{2064}' | '\u{feff}'))
}

/// What follows `prefix`, whatever its case.
pub(crate) fn after<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.split_at_checked(prefix.len()).filter(|(start, _)| start.eq_ignore_ascii_case(prefix)).map(|(_, rest)| rest)
}
