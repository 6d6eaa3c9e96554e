//! Figures as people read them: as many digits as their interval allows, with a unit.
//!
//! A figure is rounded where its interval has its second digit: 71.3 % ± 1.1, and no more digits than are known. Without an interval three
//! digits are shown. Spans take the unit that suits their size. Nothing here knows what a figure is of.

use crate::words::Words;
use tidegate_sim::run::Figure;

/// What a figure counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A plain number: contacts, agents.
    Number,
    /// A share, shown in per cent.
    Share,
    /// A span in seconds, shown in seconds, minutes or hours.
    Seconds,
}

/// A figure in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shown {
    /// The mean, with its unit.
    pub mean: String,
    /// Half the interval's width, without a unit unless the mean has two; none below two replications, and none where nothing varies.
    pub half: Option<String>,
    /// The interval's ends, with their unit; shares end at 0 and 100 %, numbers at 0.
    pub interval: Option<(String, String)>,
}

/// A space at which no line is broken.
const SPACE: char = '\u{a0}';
/// From here on a duration is written in two units, not in seconds.
const LONG_S: f64 = 120.0;
/// Most digits behind the point.
const DECIMALS_MAX: i32 = 3;

/// The figure in words; none without a mean.
pub fn shown(figure: &Figure, unit: Unit, words: &Words) -> Option<Shown> {
    let mean = figure.mean?;
    if unit == Unit::Seconds && mean.abs() >= LONG_S {
        let half = figure.half_width().filter(|half| *half > 0.0);
        let low = |half: f64| if mean < 0.0 { mean - half } else { (mean - half).max(0.0) };
        let interval = half.map(|half| (duration(low(half), words), duration(mean + half, words)));
        return Some(Shown { mean: duration(mean, words), half: half.map(|half| value(half, unit, words)), interval });
    }
    let (scale, sign) = scale(mean, unit, words);
    let mean = mean * scale;
    // What is the same in every replication has no interval to speak of.
    let half = figure.half_width().map(|half| half * scale).filter(|half| *half > 0.0);
    let decimals = half.map_or_else(|| three_digits(mean), decimals);
    let write = |value: f64| format!("{}{sign}", grouped(value, decimals));
    let most = if unit == Unit::Share { 100.0 } else { f64::INFINITY };
    // A negative figure is a difference, and its interval is not cut.
    let least = if mean < 0.0 { f64::NEG_INFINITY } else { 0.0 };
    let interval = half.map(|half| (write((mean - half).max(least)), write((mean + half).min(most))));
    Some(Shown { mean: write(mean), half: half.map(|half| grouped(half, decimals)), interval })
}

/// A difference in words, with its sign: how much more the second is.
pub fn difference(figure: &Figure, unit: Unit, words: &Words) -> Option<String> {
    let shown = shown(figure, unit, words)?;
    let sign = if figure.mean? >= 0.0 { "+" } else { "" };
    Some(match shown.half {
        Some(half) => format!("{sign}{} ± {half}", shown.mean),
        None => format!("{sign}{}", shown.mean),
    })
}

/// A single value with three digits and its unit.
pub fn value(value: f64, unit: Unit, words: &Words) -> String {
    if unit == Unit::Seconds && value.abs() >= LONG_S {
        return duration(value, words);
    }
    let (scale, sign) = scale(value, unit, words);
    format!("{}{sign}", grouped(value * scale, three_digits(value * scale)))
}

/// A span as a label: as many digits as it has, up to two behind the point.
pub fn span(seconds: f64, words: &Words) -> String {
    // An hour is an hour, not 60 minutes.
    let size = if seconds >= 3_600.0 && (seconds / 3_600.0).fract() == 0.0 { 2.0 * seconds } else { seconds };
    let (scale, sign) = scale(size, Unit::Seconds, words);
    let value = seconds * scale;
    if seconds >= LONG_S && (value - value.round()).abs() > 1e-9 {
        return duration(seconds, words);
    }
    let decimals = [value, 10.0 * value].iter().position(|digits| digits.fract() == 0.0).unwrap_or(2) as i32;
    format!("{}{sign}", grouped(value, decimals))
}

/// A whole number.
pub fn whole(n: u64) -> String {
    grouped(n as f64, 0)
}

/// Minutes and seconds, or from an hour on hours and minutes: "2 min 6 s". A part that is zero is left out.
fn duration(seconds: f64, words: &Words) -> String {
    let (count, large, small) = match seconds.abs().round() {
        short if short < 3_600.0 => (short as u64, "unit-min", "unit-s"),
        long => ((long / 60.0).round() as u64, "unit-h", "unit-min"),
    };
    let parts = [(count / 60, large), (count % 60, small)].into_iter().filter(|(n, unit)| *n > 0 || (count == 0 && *unit == small));
    let parts: Vec<String> = parts.map(|(n, unit)| format!("{}{SPACE}{}", whole(n), words.text(unit, &[]))).collect();
    format!("{}{}", if seconds <= -0.5 { "−" } else { "" }, parts.join(&SPACE.to_string()))
}

fn scale(value: f64, unit: Unit, words: &Words) -> (f64, String) {
    let named = |key| format!("{SPACE}{}", words.text(key, &[]));
    match unit {
        Unit::Number => (1.0, String::new()),
        Unit::Share => (100.0, format!("{SPACE}%")),
        Unit::Seconds if value.abs() < 120.0 => (1.0, named("unit-s")),
        Unit::Seconds if value.abs() < 7_200.0 => (1.0 / 60.0, named("unit-min")),
        Unit::Seconds => (1.0 / 3_600.0, named("unit-h")),
    }
}

/// Digits behind the point so that a value has three digits; none for a whole one.
fn three_digits(value: f64) -> i32 {
    if value.fract() == 0.0 { 0 } else { decimals(value / 10.0) }
}

/// Digits behind the point so that `size` has two digits.
fn decimals(size: f64) -> i32 {
    let (mut decimals, mut digits) = (0, size.abs());
    while decimals < DECIMALS_MAX && digits < 9.95 && digits > 0.0 {
        (decimals, digits) = (decimals + 1, 10.0 * digits);
    }
    decimals
}

/// Rounded, thousands apart.
fn grouped(value: f64, decimals: i32) -> String {
    let text = format!("{:.*}", decimals.clamp(0, DECIMALS_MAX) as usize, value.abs());
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let mut out = String::new();
    if value < 0.0 && text.bytes().any(|digit| (b'1'..=b'9').contains(&digit)) {
        out.push('−');
    }
    for (i, digit) in whole.chars().enumerate() {
        if i > 0 && (whole.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    if !fraction.is_empty() {
        out.push('.');
        out.push_str(fraction);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::Language;

    fn figure(mean: f64, half: f64) -> Figure {
        Figure { mean: Some(mean), ci95: Some([mean - half, mean + half]), n: 9 }
    }

    #[track_caller]
    fn check(figure: Figure, unit: Unit, mean: &str, half: &str) {
        let shown = shown(&figure, unit, &Words::new(Language::English)).expect("a mean");
        assert_eq!((shown.mean.replace(SPACE, " ").as_str(), shown.half.as_deref().unwrap_or("")), (mean, half));
    }

    #[test]
    fn digits_are_those_that_the_interval_allows() {
        check(figure(0.713_21, 0.011_4), Unit::Share, "71.3 %", "1.1");
        check(figure(0.999_8, 0.000_12), Unit::Share, "99.980 %", "0.012");
        check(figure(12_345.6, 89.1), Unit::Number, "12,346", "89");
        check(figure(45.26, 3.4), Unit::Seconds, "45.3 s", "3.4");
        check(figure(600.0, 30.0), Unit::Seconds, "10 min", "30\u{a0}s");
        check(figure(126.0, 0.0), Unit::Seconds, "2 min 6 s", "");
        check(figure(-7_530.0, 0.0), Unit::Seconds, "−2 h 6 min", "");
        check(figure(-4.0, 1.0), Unit::Number, "−4.0", "1.0");
        check(Figure { mean: Some(17.352), ci95: None, n: 1 }, Unit::Number, "17.4", "");
        check(figure(12.0, 0.0), Unit::Number, "12", "");
    }

    #[test]
    fn intervals_end_where_the_quantity_does() {
        let words = Words::new(Language::English);
        let shown = shown(&figure(0.99, 0.02), Unit::Share, &words).expect("a mean");
        assert_eq!(shown.interval.expect("an interval").1.replace(SPACE, " "), "100.0 %");
        assert_eq!(difference(&figure(0.02, 0.013), Unit::Share, &words).expect("a mean").replace(SPACE, " "), "+2.0 % ± 1.3");
        assert_eq!(span(90.0, &words).replace(SPACE, " "), "90 s");
        assert_eq!(span(900.0, &words).replace(SPACE, " "), "15 min");
        assert_eq!(span(3_600.0, &words).replace(SPACE, " "), "1 h");
        assert_eq!(span(5_400.0, &words).replace(SPACE, " "), "90 min");
        assert_eq!(span(150.0, &words).replace(SPACE, " "), "2 min 30 s");
        assert_eq!(span(0.25, &words).replace(SPACE, " "), "0.25 s");
    }
}
