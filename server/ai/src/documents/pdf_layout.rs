//! Text from the word positions of `pdftotext -bbox-layout`.
//!
//! Its plain output joins raised digits to their number, drops the hyphen of a range at a line's end, and reads tables by column.

use std::io::{BufRead as _, BufReader, Read};

/// In line heights. Columns that are all wider are running text.
const PROSE_WIDTH: f32 = 12.0;
/// In line heights. A narrower first column of two holds the marks of a list.
const MARK_WIDTH: f32 = 1.5;
const COLUMNS_MAX: usize = 100;
/// How often a column of running text is divided again.
const DEPTH_MAX: u8 = 3;

#[derive(Clone, Copy, Default)]
struct Area {
    left: f32,
    top: f32,
    right: f32,
    bottom: f32,
}

#[derive(Default)]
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

    /// Some Chinese fonts claim a box far taller than their square letters.
    fn fitted(self, word: &str) -> Self {
        let is_square = word.chars().all(|letter| matches!(letter, '\u{2e80}'..='\u{9fff}' | '\u{ff00}'..='\u{ff60}'));
        let size = (self.right - self.left) / f32::from(u16::try_from(word.chars().count()).unwrap_or(u16::MAX));
        let middle = self.top + 0.6 * self.height();
        if is_square && self.height() > 2.0 * size {
            Self { top: middle - 0.6 * size, bottom: middle + 0.6 * size, ..self }
        } else {
            self
        }
    }

    fn with(self, other: Self) -> Self {
        Self {
            left: self.left.min(other.left),
            top: self.top.min(other.top),
            right: self.right.max(other.right),
            bottom: self.bottom.max(other.bottom),
        }
    }

    fn shares_row(self, other: Self) -> bool {
        (self.top - other.top).abs() < 0.4 * self.height().min(other.height())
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
        self.area = if self.text.is_empty() { area.fitted(word) } else { self.area.with(area.fitted(word)) };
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
    join_fragments(&mut lines);
    join_tables(&mut lines);
    lines.retain(|line| !line.text.is_empty());
    order_columns(&mut lines, DEPTH_MAX);
    for line in &lines {
        if let Some(before) = text.strip_suffix("-\n") {
            let is_one_word = before.ends_with(char::is_lowercase) && line.text.starts_with(char::is_lowercase);
            let cut = if is_one_word { 2 } else { usize::from(before.ends_with(char::is_alphanumeric)) };
            text.truncate(text.len() - cut);
        }
        text.extend([line.text.as_str(), if line.ends_block { "\n\n" } else { "\n" }]);
    }
    text.push('\u{c}');
}

fn from_top(lines: &[Line]) -> Vec<(usize, Area)> {
    let mut cells: Vec<_> = lines.iter().map(|line| line.area).enumerate().collect();
    cells.sort_by(|(_, one), (_, other)| one.top.total_cmp(&other.top));
    cells
}

/// Mends the lines that a change of font has broken.
fn join_fragments(lines: &mut Vec<Line>) {
    for row in from_top(lines).chunk_by_mut(|(_, one), (_, next)| one.shares_row(*next)) {
        row.sort_by(|(_, one), (_, other)| one.left.total_cmp(&other.left));
        for parts in row.chunk_by(|(_, one), (_, next)| (next.left - one.right).abs() < 0.1 * one.height()) {
            for (at, area) in &parts[1..] {
                let text = std::mem::take(&mut lines[*at].text);
                let line = &mut lines[parts[0].0];
                let would_join = line.text.ends_with(char::is_numeric) && text.starts_with(char::is_numeric);
                line.text.extend([if would_join { " " } else { "" }, &text]);
                line.area = line.area.with(*area);
            }
        }
    }
    lines.retain(|line| !line.text.is_empty());
}

/// Where running text stands side by side, puts the whole left column before the right one.
fn order_columns(lines: &mut [Line], depth: u8) {
    let (cells, mut done) = (from_top(lines), 0);
    for (at, pair) in cells.windows(2).enumerate() {
        let (one, other) = (pair[0].1, pair[1].1);
        let is_beside = other.top < one.bottom && !one.shares_column(other);
        if at < done || !is_beside || one.is_narrower(PROSE_WIDTH) || other.is_narrower(PROSE_WIDTH) {
            continue;
        }
        let height = one.height().min(other.height());
        // The right line may be indented.
        let edge = one.left.max(other.left);
        let near = cells[at..].iter().take(12).map(|(_, area)| area.left);
        let gutter =
            near.filter(|left| *left > one.right.min(other.right).max(edge - 3.0 * height)).fold(edge, f32::min) - 0.3 * height;
        let is_clear = |(_, area): &&(usize, Area)| area.right < gutter || area.left > gutter;
        let is_heading = |area: Area| (1.12 * height..2.5 * height).contains(&area.height());
        let start = at - cells[done..at].iter().rev().take_while(is_clear).count();
        done = at + cells[at..].iter().take_while(is_clear).count();
        let (right, mut left): (Vec<_>, Vec<_>) = cells[start..done].iter().copied().partition(|(_, area)| area.left > gutter);
        // A heading below the right column begins the next section.
        let bottom = right.last().map_or(0.0, |(_, area)| area.bottom);
        left.truncate(left.iter().take_while(|(_, area)| area.top < bottom || !is_heading(*area)).count());
        let blocks = |side: &[(usize, Area)]| {
            let firsts = side.split_inclusive(|(at, _)| lines[*at].ends_block).map(|block| block[0].1);
            Vec::from_iter(firsts.take(COLUMNS_MAX))
        };
        // Paragraphs that all begin level with their neighbours are the cells of a table.
        let (lefts, rights) = (blocks(&left), blocks(&right));
        if rights.iter().filter(|area| !area.is_narrower(PROSE_WIDTH)).count() > 1
            && rights.iter().all(|area| !is_heading(*area) && lefts.iter().any(|other| other.shares_row(*area)))
        {
            continue;
        }
        let mut places = Vec::from_iter(left.iter().chain(&right).map(|(at, _)| *at));
        places.sort_unstable();
        let (mut second, mut first): (Vec<_>, Vec<_>) =
            places.iter().map(|at| std::mem::take(&mut lines[*at])).partition(|line| line.area.left > gutter);
        if depth > 0 {
            order_columns(&mut first, depth - 1);
            order_columns(&mut second, depth - 1);
        }
        places.into_iter().zip(first.into_iter().chain(second)).for_each(|(at, line)| lines[at] = line);
    }
}

/// Moves the text of each table into its first line.
fn join_tables(lines: &mut [Line]) {
    let cells = from_top(lines);
    let rows: Vec<_> = cells.chunk_by(|(_, one), (_, next)| one.shares_row(*next)).collect();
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
            lines[head[0].0].area = run.iter().copied().flatten().fold(head[0].1, |all, (_, area)| all.with(*area));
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
    // A cell that is merged over two rows lies between them, where no row has room.
    let merged = |at: usize| {
        let [above, [cell], below] = rows.get(at.checked_sub(1)?..at + 2)? else { return None };
        let is_free = |row: &[(usize, Area)]| row.len() > 1 && !row.iter().any(|(_, area)| area.shares_column(cell.1));
        (is_free(above) && is_free(below) && below[0].1.top - above[0].1.bottom < 0.95 * cell.1.height()).then_some(cell)
    };
    for (number, row) in rows.iter().enumerate().filter(|(number, _)| merged(*number).is_none()) {
        let mut cells = vec![Vec::new(); columns.len()];
        for (at, area) in row.iter().chain(merged(number.saturating_sub(1))).chain(merged(number + 1)) {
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
