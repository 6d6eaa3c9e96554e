//! The figures of a text, whether in digits, Chinese numerals or English words, each with its unit where that is a common one.

use tidegate_answers::form::in_digits;
use tidegate_answers::text::{is_han, plain};

const MONEY: &str = "元|块|美元|英镑|欧元|yuan|rmb|pound|dollar|euro|usd|gbp|eur";
const PERCENT: &str = "%|percent|per cent";
/// Each unit's spellings.
const UNITS: [&str; 10] = [
    "分钟|minute|min",
    "小时|个小时|hour",
    "天|日|工作日|个工作日|自然日|个自然日|day|working day|business day|calendar day",
    "周|星期|个星期|week",
    "个月|month",
    "年|year",
    "折",
    "倍|times",
    MONEY,
    PERCENT,
];
const SCALES: [(&str, f64); 6] = [("百", 1e2), ("千", 1e3), ("万", 1e4), ("hundred", 1e2), ("thousand", 1e3), ("million", 1e6)];
/// What [`in_digits`] would misread or miss.
const REWRITTEN: [(&str, &str); 9] = [
    ("十分钟", "十 分钟"),
    ("十分", " "),
    ("双倍", "2倍"),
    ("半", " half "),
    ("twice", "2 times"),
    ("fortnight", "2 weeks"),
    ("dozen", "12"),
    ("百分之百", "100%"),
    ("个 half ", " half 个"),
];
/// Numerals as they are written in sums of money, and the usual ones.
const FORMAL: [&str; 2] = ["壹贰叁肆柒捌玖佰仟", "一二三四七八九百千"];

#[derive(Debug)]
pub(super) struct Figure {
    /// Without leading zeros, and without trailing ones in a fraction.
    value: String,
    unit: Option<&'static str>,
}

impl Figure {
    /// A figure without a unit, as in a table, goes with any.
    pub(super) fn supports(&self, other: &Self) -> bool {
        self.value == other.value && self.unit.zip(other.unit).is_none_or(|(own, other)| own == other)
    }
}

pub(super) fn figures(text: &str) -> Vec<Figure> {
    let text = normal(text);
    let in_numerals = scan(&text);
    let mut spelt = REWRITTEN.iter().fold(text, |text, (from, to)| text.replace(from, to));
    spelt = in_digits(&spelt).replace("half", "0.5");
    for (word, scale) in &SCALES[..3] {
        // 百元 has no digit before its scale.
        let digitless = spelt.match_indices(word).map(|(at, _)| at).filter(|at| {
            !spelt[..*at].trim_end().ends_with(|last: char| last.is_ascii_digit()) && unit_of(&spelt[at + word.len()..]).is_some()
        });
        for at in digitless.collect::<Vec<_>>().into_iter().rev() {
            spelt.replace_range(at..at + word.len(), &scale.to_string());
        }
    }
    // "The new one", 统一 and 零件 count nothing, and neither does "second" or 第二.
    let counts = |(figure, is_ordinal): &(Figure, bool)| {
        figure.unit.is_some() || !(*is_ordinal || matches!(figure.value.as_str(), "0" | "0.5" | "1"))
    };
    in_numerals.into_iter().chain(scan(&spelt).into_iter().filter(counts)).map(|(figure, _)| figure).collect()
}

/// Plain text that keeps its blanks, without the numbers of list items.
fn normal(text: &str) -> String {
    let usual = |letter: char| FORMAL[0].chars().zip(FORMAL[1].chars()).find(|pair| pair.0 == letter).map_or(letter, |pair| pair.1);
    let lines = text.lines().map(|line| {
        let line = line.trim_start();
        let rest = line.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let is_item = line.len() - rest.len() <= 2 && [". ", ") ", "、"].iter().any(|mark| rest.starts_with(mark));
        if is_item { rest } else { line }
    });
    let words = lines.flat_map(|line| line.split(|letter: char| letter.is_whitespace() || "，。、".contains(letter)));
    words.map(plain).collect::<Vec<_>>().join(" ").chars().map(usual).collect()
}

/// Each number in digits, and whether it is an ordinal.
fn scan(text: &str) -> Vec<(Figure, bool)> {
    let mut found = Vec::new();
    let mut rest = text;
    while let Some(at) = rest.find(|letter: char| letter.is_ascii_digit()) {
        let before = rest[..at].trim_end();
        let mut digits = take_digits(&rest[at..]).to_owned();
        rest = &rest[at + digits.len()..];
        while let Some(group) = rest.strip_prefix(',').map(take_digits).filter(|group| group.len() == 3) {
            digits.push_str(group);
            rest = &rest[4..];
        }
        let mut value = format!("{:0>1}", digits.trim_start_matches('0'));
        if let Some(fraction) = rest.strip_prefix('.').map(take_digits).filter(|fraction| !fraction.is_empty()) {
            value = format!("{value}.{fraction}").trim_end_matches('0').trim_end_matches('.').to_owned();
            rest = &rest[1 + fraction.len()..];
        }
        rest = rest.strip_prefix(":00").unwrap_or(rest);
        if let Some((after, scale)) = SCALES.iter().find_map(|(word, scale)| Some((rest.trim_start().strip_prefix(word)?, scale))) {
            value = (value.parse::<f64>().unwrap_or_default() * scale).round().to_string();
            rest = after;
        }
        let unit = if before.ends_with(['$', '£', '€', '¥', '￥']) {
            Some(MONEY)
        } else if before.ends_with("百分之") {
            Some(PERCENT)
        } else {
            unit_of(rest)
        };
        found.push((Figure { value, unit }, before.ends_with('第') || rest.starts_with("th")));
    }
    found
}

fn take_digits(text: &str) -> &str {
    &text[..text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len())]
}

/// The unit that a text begins with.
fn unit_of(text: &str) -> Option<&'static str> {
    let text = text.trim_start_matches([' ', '-']);
    let begins_with = |word: &str| {
        let is_whole = |after: &str| !after.trim_start_matches('s').starts_with(|next: char| next.is_ascii_alphabetic());
        text.strip_prefix(word).is_some_and(|after| word.contains(is_han) || is_whole(after))
    };
    UNITS.into_iter().find(|unit| unit.split('|').any(begins_with))
}
