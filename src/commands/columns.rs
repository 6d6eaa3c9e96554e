//! Padding for tables in a terminal, where a Chinese character takes two columns.

/// The text, followed by spaces up to `width` columns.
pub fn left(text: &str, width: usize) -> String {
    format!("{text}{}", padding(text, width))
}

/// The text, preceded by spaces up to `width` columns.
pub fn right(text: &str, width: usize) -> String {
    format!("{}{text}", padding(text, width))
}

fn padding(text: &str, width: usize) -> String {
    let taken: usize = text.chars().map(|c| if c >= '\u{2e80}' { 2 } else { 1 }).sum();
    " ".repeat(width.saturating_sub(taken))
}
