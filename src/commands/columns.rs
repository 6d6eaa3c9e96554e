//! Padding for tables in a terminal, where a Chinese character takes two columns.

/// The text, followed by spaces up to `width` columns.
pub fn left(text: &str, width: usize) -> String {
    format!("{text}{}", padding(text, width))
}

/// The text, preceded by spaces up to `width` columns.
pub fn right(text: &str, width: usize) -> String {
    format!("{}{text}", padding(text, width))
}

/// Rows of equal length as lines. The first `labels` columns are aligned left, the others right.
pub fn aligned(rows: &[Vec<String>], labels: usize) -> String {
    let widest = |column: usize| rows.iter().map(|row| width_of(&row[column])).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows.first().map_or(0, Vec::len)).map(widest).collect();
    let line = |row: &Vec<String>| {
        let pad = |(i, cell): (usize, &String)| if i < labels { left(cell, widths[i]) } else { right(cell, widths[i]) };
        row.iter().enumerate().map(pad).collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

/// The text without the characters that would control a terminal or reorder its line.
pub fn printable(text: &str) -> String {
    let is_control = |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.replace(is_control, "?")
}

fn padding(text: &str, width: usize) -> String {
    " ".repeat(width.saturating_sub(width_of(text)))
}

fn width_of(text: &str) -> usize {
    text.chars().map(|c| if c >= '\u{2e80}' { 2 } else { 1 }).sum()
}
