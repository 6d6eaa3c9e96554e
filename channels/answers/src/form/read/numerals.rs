//! Rewrites number words as digits: "thirty-eight" and 三十八 become 38, and "second" becomes 2th.

use super::{after_any, is_word_letter};

const SMALL: &str = "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen \
    eighteen nineteen";
const TENS: &str = "twenty thirty forty fifty sixty seventy eighty ninety";
const ORDINALS: [(&str, u64); 9] = [
    ("first", 1),
    ("second", 2),
    ("third", 3),
    ("fifth", 5),
    ("eighth", 8),
    ("ninth", 9),
    ("twelfth", 12),
    ("twentieth", 20),
    ("thirtieth", 30),
];

/// Number words as digits. `text` is normal.
pub fn in_digits(text: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some(letter) = rest.chars().next() {
        let number = match letter {
            '①'..='⑳' => Some(((u32::from(letter) - u32::from('①') + 1).to_string(), &rest[letter.len_utf8()..])),
            _ => english(rest).or_else(|| chinese(rest)),
        };
        if let Some((digits, after)) = number {
            if out.ends_with(|last: char| last.is_ascii_digit()) {
                out.push(' ');
            }
            out.push_str(&digits);
            rest = after;
        } else {
            let (kept, after) = rest.split_at(first_word(rest).0.len().max(letter.len_utf8()));
            out.push_str(kept);
            rest = after;
        }
    }
    out
}

/// Each run of digits, with the text before and after it.
pub(super) fn digit_runs(text: &str) -> Vec<(&str, &str, &str)> {
    let (mut runs, mut from) = (Vec::new(), 0);
    while let Some(skipped) = text[from..].find(|letter: char| letter.is_ascii_digit()) {
        let (before, rest) = text.split_at(from + skipped);
        let (digits, after) = leading_digits(rest);
        from = text.len() - after.len();
        runs.push((before, digits, after));
    }
    runs
}

pub(super) fn leading_digits(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len()))
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter| !is_word_letter(letter)).unwrap_or(text.len()))
}

fn cardinal(word: &str) -> Option<u64> {
    let small = SMALL.split(' ').zip(0_u64..);
    small.chain(TENS.split(' ').zip((20_u64..).step_by(10))).find(|(name, _)| *name == word).map(|(_, value)| value)
}

fn ordinal(word: &str) -> Option<u64> {
    ORDINALS.iter().find(|(name, _)| *name == word).map(|(_, value)| *value).or_else(|| cardinal(word.strip_suffix("th")?))
}

/// The number that a text begins with, and what follows it.
fn english(text: &str) -> Option<(String, &str)> {
    let (mut thousands, mut value, mut next, mut rest) = (0, 0, text, None);
    // The next word must be below this: "twenty one" is one number, and "one two" is two.
    let mut room = 100;
    loop {
        let (word, after) = first_word(next);
        let is_one = matches!(word, "a" | "an") && after_any(after, "hundred|thousand|hour|day|week|month|year").is_some();
        if let Some(last) = ordinal(word).filter(|last| *last < room) {
            return Some((format!("{}th", thousands + value + last), after));
        }
        match (word, cardinal(word).or((is_one && rest.is_none()).then_some(1))) {
            (_, Some(part)) if part < room && (part > 0 || rest.is_none()) => {
                (value, room) = (value + part, if part >= 20 { 10 } else { 0 })
            }
            ("hundred", _) if (1..100).contains(&value) => (value, room) = (value * 100, 100),
            ("thousand", _) if value > 0 && thousands == 0 => (thousands, value, room) = (value * 1_000, 0, 100),
            _ => break,
        }
        rest = Some(after);
        next = after.strip_prefix(" and ").filter(|_| room == 100).or_else(|| after.strip_prefix([' ', '-'])).unwrap_or_default();
    }
    rest.map(|rest| ((thousands + value).to_string(), rest))
}

fn han_digit(letter: char) -> Option<u64> {
    match letter {
        '〇' => Some(0),
        '幺' => Some(1),
        '两' | '俩' => Some(2),
        _ => "零一二三四五六七八九".chars().zip(0..).find(|(own, _)| *own == letter).map(|(_, value)| value),
    }
}

pub(super) fn han_scale(letter: char) -> Option<u32> {
    match letter {
        '十' => Some(10),
        '百' => Some(100),
        '千' => Some(1_000),
        '万' => Some(10_000),
        _ => None,
    }
}

fn chinese(text: &str) -> Option<(String, &str)> {
    let (run, rest) =
        text.split_at(text.find(|letter| han_digit(letter).is_none() && han_scale(letter).is_none()).unwrap_or(text.len()));
    let is_a_little = text.strip_prefix("一点").is_some_and(|after| !after.starts_with(|letter| han_digit(letter).is_some()));
    if run.is_empty() || is_a_little || after_any(text, "一直|一下|一般|一共|一样|一些|一起|一定|一会|零下|百|千|万").is_some()
    {
        return None;
    }
    if let Some(digits) = run.chars().map(han_digit).collect::<Option<Vec<_>>>() {
        // 两三天 is two or three days.
        let is_range = matches!(digits[..], [low, high] if low > 0 && high == low + 1);
        return Some((digits.iter().map(u64::to_string).collect::<Vec<_>>().join(if is_range { "~" } else { "" }), rest));
    }
    // `place` is the value of a last digit without a scale: 一百五 is 150, and 一百零五 is 105.
    let (mut total, mut digit, mut place) = (0_u64, None, 1);
    for letter in run.chars() {
        match (han_digit(letter), han_scale(letter).map(u64::from)) {
            (Some(0), _) => place = 1,
            // 三十八九 is 38 or 39.
            (Some(next), _) if digit.is_some() => return Some((format!("{total}~{next}"), rest)),
            (_, Some(10_000)) => (total, place) = (total.saturating_add(digit.take().unwrap_or(0)).saturating_mul(10_000), 1_000),
            (_, Some(scale)) => (total, place) = (total.saturating_add(digit.take().unwrap_or(1) * scale), scale / 10),
            (next, None) => digit = next,
        }
    }
    Some((total.saturating_add(digit.unwrap_or(0) * place).to_string(), rest))
}
