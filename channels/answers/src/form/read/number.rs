//! Reads the one number in a message, and converts it to the question's unit.
//!
//! A number counts only if the words around it are known or are the question's own. Any other word may change its meaning.

use super::numerals::{digit_runs, han_scale, in_digits, leading_digits};
use super::{BOUNDS, CLAUSE_ENDS, CONTRASTS, after_any, before_any, denies, has_any, is_any, is_word_letter, normal, only};
use crate::form::definition::{Question, Unit};
use crate::text::is_han;

const YEAR_DAYS: f64 = 365.25;
/// Units of time, in days.
const PERIODS: [(&str, f64); 6] = [
    ("minute|minutes|min|mins|分钟", 1.0 / 1_440.0),
    ("hour|hours|hrs|h|小时|个小时|个钟头", 1.0 / 24.0),
    ("day|days|d|天", 1.0),
    ("year|years|yrs|岁|周岁|年", YEAR_DAYS),
    ("week|weeks|wks|周|星期|个星期|礼拜|个礼拜", 7.0),
    ("month|months|mo|mos|个月|月", YEAR_DAYS / 12.0),
];
const REWRITES: [(&str, &str); 5] = [(" point ", "."), (" and a half", "半"), ("half 1 ", "0.5 "), ("个半", "半个"), (" oh ", "0")];
/// Words and signs that leave a number's meaning as it is.
const NEUTRAL: &str = "i|i'm|im|i'd|i am|it|it's|its|he|he's|she|she's|we|we're|they|they're|there|my|his|her|is|are|has|have|a|an|and|\
    about|around|roughly|approximately|maybe|probably|like|just|only|exactly|say|would|think|guess|want|need|now|right now|today|\
    currently|ish|or so|please|thanks|thank you|um|uh|well|ok|yes|minus|negative|k|thousand|score|level|points|of them|of us|\
    我|他|她|们|的|是|有|要|了|吧|啊|呀|嗯|大概|大约|差不多|可能|应该|左右|觉得|感觉|现在|目前|今天|已经|刚|一直|一共|谢谢|负|零下|半|百|千|万|\
    :|?|#|(|)|\"|…";
const OF_AMOUNTS: &str = "out of|/|dollars|euros|pounds|yuan|items|pieces|$|€|£|¥|分|级|个|件|位|元|块|钱";
const OF_TEMPERATURES: &str =
    "c|f|°|℃|℉|degree|degrees|celsius|fahrenheit|temperature|temp|fever|of|度|摄氏|华氏|体温|发烧|烧到|量|测";
const OF_AGES: &str = "old|age|aged|of age|yo|turned|son|daughter|child|baby|mother|father|mum|mom|dad|wife|husband|\
    今年|年龄|满|大|孩子|宝宝|儿子|女儿|老人|妈|爸";
const OF_DURATIONS: &str = "for|ago|been|already|前|持续";
/// These are not neutral even if the question has them.
const RELATIONS: &str = "to|from|or|at|in|for|since|before|after|到|至|或|多|几|第|不";
/// Beyond this a number would lose digits.
const VALUE_MAX: f64 = 1e12;

/// A number in a text.
struct Quantity<'a> {
    value: f64,
    /// Its unit in days, if it is a duration.
    period: Option<f64>,
    before: &'a str,
    after: &'a str,
}

pub(super) fn read(message: &str, question: &Question) -> Option<f64> {
    let message = normal(message);
    // 十分 also means "very".
    if has_any(&message, BOUNDS) || has_any(&message, CONTRASTS) || has_any(&message, "十分痛|十分疼|bad one|worst one") {
        return None;
    }
    let mut text = REWRITES.iter().fold(in_digits(message.trim_matches('~')), |text, (from, to)| text.replace(from, to));
    if !text.contains(|letter: char| letter.is_ascii_digit())
        && text.split_once('半').is_some_and(|(_, unit)| period(unit).is_some())
    {
        text = text.replacen('半', "0.5", 1);
    }
    let mut found = quantities(&text);
    // As in "7 out of 10".
    let is_scale = |one: &Quantity<'_>| before_any(one.before, "out of|/").is_some() && question.max == Some(one.value);
    let asked = normal(&format!("{};{}", question.ask.en, question.ask.zh));
    let is_plain = |one: &Quantity<'_>| one.is_plain(question.unit, &asked);
    // As in "38.5 for two days".
    let is_aside = |one: &Quantity<'_>| one.period.is_some() && !is_time(question.unit) && !is_plain(one);
    found.retain(|one| !denies(one.before) && !is_scale(one) && !is_aside(one));
    if !found.iter().all(is_plain) {
        return None;
    }
    let value = match question.unit {
        Some(Unit::Celsius) => only(found.iter().filter(|one| one.period.is_none()).map(|one| celsius(one, &text, question))),
        Some(Unit::Days) => duration(&found, 1.0),
        Some(Unit::Years) => duration(&found, YEAR_DAYS),
        Some(Unit::Count) | None => only(found.iter().map(|one| one.value)),
    };
    value.filter(|value| value.abs() < VALUE_MAX && question.takes_number(*value))
}

impl Quantity<'_> {
    /// Whether only neutral words stand between it and the next number or the end of its clause, on both sides.
    fn is_plain(&self, unit: Option<Unit>, asked: &str) -> bool {
        let is_edge = |letter: char| letter.is_ascii_digit() || CLAUSE_ENDS.contains(&letter);
        let lead = self.before.rsplit(is_edge).next().unwrap_or_default().trim_end_matches(['-', '−']);
        let tail = self.after.split(is_edge).next().unwrap_or_default().replace("-old", " old");
        let tail = [" for ", " since "].iter().fold(tail.as_str(), |tail, word| tail.split(*word).next().unwrap_or_default());
        is_neutral(lead, unit, asked) && is_neutral(tail, unit, asked)
    }
}

const fn is_time(unit: Option<Unit>) -> bool {
    matches!(unit, Some(Unit::Days | Unit::Years))
}

fn is_neutral(mut text: &str, unit: Option<Unit>, asked: &str) -> bool {
    let of_unit = match unit {
        Some(Unit::Celsius) => OF_TEMPERATURES,
        Some(Unit::Years) => OF_AGES,
        Some(Unit::Days) => OF_DURATIONS,
        Some(Unit::Count) | None => OF_AMOUNTS,
    };
    loop {
        text = text.trim_start();
        let Some(first) = text.chars().next() else { return true };
        let end = if is_han(first) { first.len_utf8() } else { text.find(|letter| !is_word_letter(letter)).unwrap_or(text.len()) };
        let (word, rest) = text.split_at(end);
        let is_asked = !word.is_empty() && !is_any(word, RELATIONS) && has_any(asked, &format!("{word}|{word}s"));
        let after_period = period(text).filter(|_| is_time(unit)).map(|(_, rest)| rest);
        let rests = [after_any(text, NEUTRAL), after_any(text, of_unit), after_period, is_asked.then_some(rest)];
        let Some(rest) = rests.into_iter().flatten().min_by_key(|rest| rest.len()) else { return false };
        text = rest;
    }
}

fn celsius(quantity: &Quantity<'_>, text: &str, question: &Question) -> f64 {
    let is_too_high = question.max.is_some_and(|max| quantity.value > max) && !has_any(text, "c|℃|celsius|摄氏");
    let is_fahrenheit = is_too_high || has_any(text, "f|℉|fahrenheit|华氏");
    if is_fahrenheit { rounded((quantity.value - 32.0) / 1.8, 10.0) } else { quantity.value }
}

/// One duration, which may have two parts as in "1 year and 3 months".
fn duration(found: &[Quantity<'_>], unit_days: f64) -> Option<f64> {
    let converted = |one: &Quantity<'_>| one.value * one.period.unwrap_or(unit_days) / unit_days;
    let total = match found {
        [one] => converted(one),
        [large, small] if small.period.is_some() && large.period > small.period => converted(large) + converted(small),
        _ => return None,
    };
    Some(rounded(total, 1_000.0))
}

fn rounded(value: f64, parts: f64) -> f64 {
    (value * parts).round() / parts
}

/// The unit of time that a text begins with, and what follows it.
fn period(text: &str) -> Option<(f64, &str)> {
    PERIODS.iter().find_map(|(names, days)| Some((*days, after_any(text.trim_start_matches('-'), names)?)))
}

fn quantities(text: &str) -> Vec<Quantity<'_>> {
    let mut found: Vec<Quantity<'_>> = Vec::new();
    for (before, digits, after) in digit_runs(text) {
        // Otherwise these digits are part of the last number.
        if found.last().is_none_or(|last| after.len() < last.after.len()) {
            found.extend(quantity(before, digits, after));
        }
    }
    found
}

fn quantity<'a>(before: &'a str, digits: &str, mut after: &'a str) -> Option<Quantity<'a>> {
    let mut written = if before == "." { format!("0.{digits}") } else { digits.to_owned() };
    while let Some((group, rest)) = after.strip_prefix(',').map(leading_digits).filter(|(group, _)| group.len() == 3) {
        written.push_str(group);
        after = rest;
    }
    // 38度5 is 38.5, but 38度2天 is two numbers.
    if let Some((fraction, rest)) = after.strip_prefix(['.', ',', '点', '度', '块']).map(leading_digits)
        && !fraction.is_empty()
        && (after.starts_with(['.', '点']) || period(rest).is_none())
    {
        written = format!("{written}.{fraction}");
        after = rest;
    }
    let mut value: f64 = written.parse().ok()?;
    if let Some(scale) = after.chars().next().and_then(han_scale).or_else(|| after_any(after, "k|thousand").map(|_| 1_000)) {
        value = rounded(value * f64::from(scale), 1_000.0);
    }
    let half = after_any(after, "半|度半|块半");
    let unit = period(half.unwrap_or(after));
    if half.is_some() || unit.is_some_and(|(_, rest)| rest.starts_with('半')) {
        value += 0.5;
    }
    let has_sign = before.strip_suffix(['-', '−']).is_some_and(|rest| !rest.ends_with(|last: char| last.is_ascii_digit()));
    if has_sign || before_any(before, "minus|negative|负|零下").is_some() {
        value = -value;
    }
    Some(Quantity { value, period: unit.map(|(days, _)| days), before, after })
}
