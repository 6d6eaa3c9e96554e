//! Text from the word positions of `pdftotext -bbox-layout`.
//!
//! Its plain output joins raised digits to their number, drops the hyphen of a range at a line's end, and reads tables by column.

use std::io::{BufRead as _, BufReader, Read};

/// In line heights. Columns that are all wider are running text.
const PROSE_WIDTH: f32 = 12.0;
/// In line heights. A narrower first column of two holds the marks of a list.
const MARK_WIDTH: f32 = 1.5;
const COLUMNS_MAX: usize = 100;

#[derive(Clone, Copy, Default)]
struct Area {
    left: f32,
    top: f32,
    right: f32,
    bottom: f32,
}

struct Line {
    area: Area,
    text: String,
    ends_block: bool,
}

impl Area {
    fn of(tag: &str) -> Self {
        let mut values = tag.split('"').skip(1).step_by(2);
        let [left, top, right, bottom] = [(); 4].map(|()| values.next().and_then(|value| value.parse().ok()).unwrap_or(0.0));
        Self { left, top, right, bottom }
    }

    fn height(self) -> f32 {
        self.bottom - self.top
    }

    fn is_narrower(self, heights: f32) -> bool {
        self.right - self.left < heights * self.height()
    }

    fn shares_column(self, other: Self) -> bool {
        self.left < other.right && other.left < self.right
    }
}

impl Line {
    fn add(&mut self, word: &str, area: Area, last: Area) {
        let touches = (area.left - last.right).abs() < 0.1 * area.height();
        let follows_digit = self.text.ends_with(char::is_numeric);
        if touches && follows_digit && last.bottom - area.bottom > 0.2 * last.height() && word.contains(char::is_numeric) {
            self.text.push('^');
        } else if !self.text.is_empty() && (!touches || (follows_digit && word.starts_with(char::is_numeric))) {
            self.text.push(' ');
        }
        let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("\u{c}", " "), ("&amp;", "&")];
        self.text += &entities.into_iter().fold(word.to_owned(), |word, (entity, letter)| word.replace(entity, letter));
    }
}

/// A form feed ends each page, and an empty line each paragraph or row. Stops once it has more than `bytes_max`.
pub(super) fn text(output: impl Read, bytes_max: usize) -> String {
    let (mut text, mut lines, mut last) = (String::new(), Vec::<Line>::new(), Area::default());
    for bytes in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let element = String::from_utf8_lossy(&bytes);
        let (tag, rest) = element.trim().split_once('>').unwrap_or_default();
        let area = Area::of(tag);
        match (tag.split(' ').next().unwrap_or_default(), lines.last_mut()) {
            ("<line", _) => lines.push(Line { area, text: String::new(), ends_block: false }),
            ("<word", Some(line)) => line.add(rest.trim_end_matches("</word>"), area, std::mem::replace(&mut last, area)),
            ("</block", Some(line)) => line.ends_block = true,
            ("</page", _) => add_page(&mut text, std::mem::take(&mut lines)),
            _ => {}
        }
        if text.len() > bytes_max {
            break;
        }
    }
    text
}

fn add_page(text: &mut String, mut lines: Vec<Line>) {
    join_tables(&mut lines);
    for line in lines.iter().filter(|line| !line.text.is_empty()) {
        if let Some(before) = text.strip_suffix("-\n") {
            let is_one_word = before.ends_with(char::is_lowercase) && line.text.starts_with(char::is_lowercase);
            let cut = if is_one_word { 2 } else { usize::from(before.ends_with(char::is_alphanumeric)) };
            text.truncate(text.len() - cut);
        }
        text.extend([line.text.as_str(), if line.ends_block { "\n\n" } else { "\n" }]);
    }
    text.push('\u{c}');
}

/// Moves the text of each table into its first line.
fn join_tables(lines: &mut [Line]) {
    let mut cells: Vec<_> = lines.iter().map(|line| line.area).enumerate().collect();
    cells.sort_by(|(_, one), (_, other)| one.top.total_cmp(&other.top));
    let rows: Vec<_> = cells.chunk_by(|(_, one), (_, next)| next.top - one.top < 0.4 * one.height().min(next.height())).collect();
    let mut rest = &rows[..];
    while let Some(head) = rest.first() {
        let continues = |pair: &&[&[(usize, Area)]]| {
            let (above, area) = (pair[0][0].1, pair[1][0].1);
            (2..=COLUMNS_MAX).contains(&head.len())
                && area.top - above.bottom < 3.0 * area.height()
                && (pair[1].len() > 1 || head.iter().filter(|(_, cell)| cell.shares_column(area)).count() < 2)
        };
        let (run, after) = rest.split_at(1 + rest.windows(2).take_while(continues).count());
        if let Some(table) = table(run, lines) {
            run.iter().copied().flatten().for_each(|(at, _)| lines[*at].text.clear());
            lines[head[0].0].text = table;
        }
        rest = after;
    }
}

fn table(rows: &[&[(usize, Area)]], lines: &[Line]) -> Option<String> {
    rows.iter().filter(|row| row.len() > 1).nth(1)?;
    let mut columns: Vec<Area> = Vec::new();
    // The fullest row goes first, so that a merged cell does not merge columns.
    for (_, area) in rows.iter().max_by_key(|row| row.len()).into_iter().chain(rows).copied().flatten() {
        let mut shared = columns.iter_mut().filter(|column| column.shares_column(*area));
        match (shared.next(), shared.next()) {
            (Some(column), None) => (column.left, column.right) = (column.left.min(area.left), column.right.max(area.right)),
            (None, _) => columns.push(*area),
            _ => {}
        }
        if columns.len() > COLUMNS_MAX {
            return None;
        }
    }
    columns.sort_by(|one, other| one.left.total_cmp(&other.left));
    let is_list = matches!(columns[..], [marks, items] if marks.is_narrower(MARK_WIDTH) && !items.is_narrower(PROSE_WIDTH));
    if is_list || !columns.iter().any(|column| column.is_narrower(PROSE_WIDTH)) {
        return None;
    }
    let mut text = "\n\n".to_owned();
    for row in rows {
        let mut cells = vec![Vec::new(); columns.len()];
        for (at, area) in *row {
            cells[columns.iter().position(|column| column.shares_column(*area))?].push(lines[*at].text.as_str());
        }
        text.extend([Vec::from_iter(cells.iter().map(|cell| cell.join(" "))).join(" | ").trim_end_matches([' ', '|']), "\n\n"]);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    /// Each block has its left, top, width, height and text.
    fn page(blocks: &[(u32, u32, u32, u32, &str)]) -> String {
        let blocks = blocks.iter().map(|(x, y, width, height, text)| {
            let area = format!(r#"xMin="{x}" yMin="{y}" xMax="{}" yMax="{}""#, x + width, y + height);
            format!("<line {area}>\n<word {area}>{text}</word>\n</block>\n")
        });
        let text = super::text((Vec::from_iter(blocks).concat() + "</page>").as_bytes(), 1_000);
        Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty())).join("/")
    }

    #[test]
    fn columns_are_read_down_and_tables_across() {
        let heads = [(0, 0, 40, 20, "A"), (300, 0, 40, 20, "B")];
        let body = [(0, 30, 280, 14, "a"), (300, 30, 280, 14, "b"), (0, 60, 280, 14, "c")];
        assert_eq!(page(&[&heads[..], &body, &[(0, 90, 40, 20, "Next")]].concat()), "A/a/c/B/b/Next");
        assert_eq!(page(&[&body[..], &[(300, 60, 280, 14, "d")]].concat()), "a/b/c/d");
    }

    #[test]
    fn tall_fonts_and_merged_cells_stay_in_their_rows() {
        let first = [(0, 20, 24, 14, "MRI"), (90, 20, 23, 14, "200"), (150, 33, 23, 14, "900")];
        let second = [(0, 34, 24, 31, "胃镜"), (90, 46, 23, 14, "120"), (113, 34, 12, 31, "元")];
        assert_eq!(page(&[first, second].concat()), "MRI | 200 | 900/胃镜 | 120元 | 900");
    }

    #[test]
    fn raised_digits_ranges_and_empty_cells_survive() {
        let line = |words: &[(u32, u32, &str)]| {
            let area = |x: u32, y: u32| format!(r#"xMin="{x}" yMin="{y}" xMax="{}" yMax="{}""#, x + 20, y + 10);
            let start = format!("<line {}>\n", area(words[0].0, words[0].1));
            words.iter().fold(start, |line, (x, y, word)| format!("{line}<word {}>{word}</word>\n", area(*x, *y)))
        };
        let rest = [(0, 20, "3-"), (0, 30, "5"), (0, 50, "Zone"), (50, 50, "Days"), (50, 60, "5"), (99, 50, "Fee"), (99, 60, "8")];
        let page = [line(&[(0, 9, "10"), (20, 5, "2")]), rest.map(|word| line(&[word])).concat(), "</page>".into()].concat();
        let text = super::text(page.as_bytes(), 1_000);
        assert_eq!(
            Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty())),
            ["10^2", "3-5", "Zone | Days | Fee", "| 5 | 8"]
        );
    }
}
