//! Reads the one number in a message, and converts it to the question's unit.

use super::numerals::{digit_runs, han_scale, in_digits, leading_digits};
use super::{after_any, before_any, denies, has_any, normal, only};
use crate::form::definition::{Question, Unit};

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
const REWRITES: [(&str, &str); 7] =
    [(" point ", "."), (" and a half", "半"), ("half 1 ", "0.5 "), ("个半", "半个"), ("个多", "个"), ("多天", "天"), (" oh ", "0")];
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
    let mut text = REWRITES.iter().fold(in_digits(&normal(message)), |text, (from, to)| text.replace(from, to));
    if !text.contains(|letter: char| letter.is_ascii_digit())
        && text.split_once('半').is_some_and(|(_, unit)| period(unit).is_some())
    {
        text = text.replacen('半', "0.5", 1);
    }
    let mut found = quantities(&text);
    // As in "7 out of 10".
    let is_scale = |one: &Quantity<'_>| before_any(one.before, "out of|/").is_some() && question.max == Some(one.value);
    found.retain(|one| !denies(one.before) && !is_scale(one));
    let value = match question.unit {
        Some(Unit::Celsius) => only(found.iter().filter(|one| one.period.is_none()).map(|one| celsius(one, &text, question))),
        Some(Unit::Days) => duration(&found, 1.0),
        Some(Unit::Years) => duration(&found, YEAR_DAYS),
        Some(Unit::Count) | None => only(found.iter().map(|one| one.value)),
    };
    value.filter(|value| value.abs() < VALUE_MAX && question.takes_number(*value))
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
