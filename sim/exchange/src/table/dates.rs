//! Dates and times of day in their usual spellings, and the order of day and month that a file's dates allow.

use super::DateOrder;
use super::names::folded;
use crate::moment::{self, Moment, Written};
use crate::problem::Problem;
use jiff::SignedDuration;
use jiff::civil::{Date, DateTime};

const MONTHS: [&str; 12] =
    ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// Milliseconds of a day.
pub(crate) const DAY_MS: u32 = 86_400_000;
/// No timestamp is longer.
const BYTES_MAX: usize = 80;

/// A date before its order is known.
enum Parts {
    Certain(Date),
    /// Three numbers of which the first is not a four-digit year.
    Open([i16; 3]),
}

/// The weekday of this name, from 0 for Monday.
pub(crate) fn weekday(text: &str) -> Option<usize> {
    if let Some(day) = text.strip_prefix('周').or_else(|| text.strip_prefix("星期")) {
        return ["一", "二", "三", "四", "五", "六", "日", "天"].iter().position(|name| *name == day).map(|day| day.min(6));
    }
    named(&WEEKDAYS, &text.to_lowercase())
}

fn named(names: &[&str], word: &str) -> Option<usize> {
    names.iter().position(|name| word.len() >= 3 && name.starts_with(word))
}

fn date_of(year: i16, month: i16, day: i16) -> Option<Date> {
    let year = match year {
        0..70 => year + 2_000,
        70..100 => year + 1_900,
        year => year,
    };
    Date::new(year, i8::try_from(month).ok()?, i8::try_from(day).ok()?).ok().filter(|date| moment::YEARS.contains(&date.year()))
}

fn in_order([a, b, c]: [i16; 3], order: DateOrder) -> Option<Date> {
    match order {
        DateOrder::DayFirst => date_of(c, b, a),
        DateOrder::MonthFirst => date_of(c, a, b),
        DateOrder::YearFirst => date_of(a, b, c),
    }
}

fn parts(text: &str) -> Option<Parts> {
    let text = text.to_lowercase();
    let words = text.split(|letter: char| !letter.is_alphanumeric() || "年月日".contains(letter));
    let words: Vec<&str> =
        words.filter(|word| !word.is_empty() && weekday(word).is_none() && *word != "周" && *word != "星期").collect();
    let number = |word: &str| ["st", "nd", "rd", "th"].iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word).parse().ok();
    let month = |word: &str| named(&MONTHS, word).and_then(|at| i16::try_from(at + 1).ok());
    let date = match words[..] {
        [all] if all.len() == 8 && all.is_ascii() => {
            date_of(number(&all[..4]).filter(|year| *year > 99)?, number(&all[4..6])?, number(&all[6..])?)
        }
        [year, middle, day] if year.len() == 4 && number(year).is_some() => {
            date_of(number(year)?, month(middle).or_else(|| number(middle))?, number(day)?)
        }
        [_, _, year] if !matches!(year.len(), 2 | 4) => None,
        [first, second, year] => match (month(first), month(second)) {
            (Some(month), _) => date_of(number(year)?, month, number(second)?),
            (_, Some(month)) => date_of(number(year)?, month, number(first)?),
            _ => return Some(Parts::Open([number(first)?, number(second)?, number(year)?])),
        },
        _ => None,
    };
    date.map(Parts::Certain)
}

/// Splits a timestamp before its time of day, which may be empty.
pub(crate) fn split(text: &str) -> (&str, &str) {
    let hour = text.find(':').map(|colon| text[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit()).len());
    let at = text.find("上午").or_else(|| text.find("下午")).or(hour).unwrap_or(text.len());
    (text[..at].trim_end_matches([' ', ',', 'T']), &text[at..])
}

/// A date with or without a time of day and an offset.
pub(crate) fn timestamp(text: &str, order: Option<DateOrder>) -> Result<Written, Problem> {
    if text.len() > BYTES_MAX {
        return Err(Problem::Moment);
    }
    let text = folded(text);
    if let Some(written) = moment::parse(&text).or_else(|| digits(&text)) {
        return Ok(written);
    }
    let (date, time) = split(&text);
    let date = match (parts(date).ok_or(Problem::Moment)?, order) {
        (Parts::Certain(date), _) => Some(date),
        (Parts::Open(numbers), Some(order)) => in_order(numbers, order),
        (Parts::Open(numbers), None) => match (in_order(numbers, DateOrder::DayFirst), in_order(numbers, DateOrder::MonthFirst)) {
            (Some(one), Some(other)) if one != other => return Err(Problem::DateOrder),
            (one, other) => one.or(other),
        },
    };
    let (time, offset_s) = without_offset(time).ok_or(Problem::Moment)?;
    let ms = if time.is_empty() { Some(0) } else { time_ms(time) };
    let local = date.zip(ms).map(|(date, ms)| at(date, ms)).ok_or(Problem::Moment)?;
    Ok(offset_s.map_or(Written::Local(local), |offset_s| Written::Exact(with_offset(local, offset_s))))
}

/// A time of a day, in milliseconds up to 24:00.
pub(crate) fn at(date: Date, ms: u32) -> DateTime {
    date.at(0, 0, 0, 0).saturating_add(SignedDuration::from_millis(i64::from(ms)))
}

/// The instant at which a clock with this offset shows this time.
pub(crate) fn with_offset(local: DateTime, offset_s: i32) -> Moment {
    Moment { utc_s: local.duration_since(Moment::default().clock()).as_secs() - i64::from(offset_s), offset_s }
}

/// Unix time in seconds or milliseconds, or `yyyymmddhhmm[ss]`.
fn digits(text: &str) -> Option<Written> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let number: i64 = whole.parse().ok().filter(|_| whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()))?;
    let compact = |format| DateTime::strptime(format, text).ok().filter(|local| moment::YEARS.contains(&local.year()));
    let unix = |utc_s| (100_000_000..7_258_118_400).contains(&utc_s).then_some(Written::Exact(Moment { utc_s, offset_s: 0 }));
    match whole.len() {
        9 | 10 => unix(number),
        12 => compact("%Y%m%d%H%M").map(Written::Local).or_else(|| unix(number / 1_000)),
        13 => unix(number / 1_000),
        14 => compact("%Y%m%d%H%M%S").map(Written::Local),
        _ => None,
    }
}

fn without_offset(time: &str) -> Option<(&str, Option<i32>)> {
    let is_utc = |time| ["Z", "UTC", "GMT"].iter().find_map(|zone| str::strip_suffix(time, zone)).map(str::trim_end);
    let Some(sign) = time.rfind(['+', '-']) else { return Some(is_utc(time).map_or((time, None), |time| (time, Some(0)))) };
    let digits = time[sign + 1..].replace(':', "");
    let number = digits.parse::<i32>().ok()?;
    let (hours, minutes) = if digits.len() <= 2 { (number, 0) } else { (number / 100, number % 100) };
    let seconds = (hours <= 14 && minutes < 60).then(|| hours * 3_600 + minutes * 60)?;
    let clock = time[..sign].trim_end();
    Some((is_utc(clock).unwrap_or(clock), Some(if time[sign..].starts_with('-') { -seconds } else { seconds })))
}

/// A time of day in milliseconds, up to 24:00: `8:30`, `08:30:15.5`, `8:30 PM`, `9am`, `下午2:30`.
pub(crate) fn time_ms(text: &str) -> Option<u32> {
    let text = folded(text).to_lowercase();
    let half = |english: [&str; 2], chinese| english.iter().find_map(|end| text.strip_suffix(end)).or(text.strip_prefix(chinese));
    let (clock, afternoon) = match (half(["am", "a.m."], "上午"), half(["pm", "p.m."], "下午")) {
        (Some(clock), _) => (clock, Some(false)),
        (_, Some(clock)) => (clock, Some(true)),
        _ => (text.as_str(), None),
    };
    let two = |part: &str| part.parse::<u32>().ok().filter(|number| part.len() == 2 && *number < 60);
    let (hours, minutes, ms) = match clock.trim().split(':').collect::<Vec<_>>()[..] {
        [hours] if afternoon.is_some() => (hours, 0, 0),
        [hours, minutes] => (hours, two(minutes)?, 0),
        [hours, minutes, seconds] => {
            let (seconds, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, "0"));
            let fraction = format!("0.{fraction}").parse::<f64>().ok().filter(|fraction| *fraction < 1.0)?;
            (hours, two(minutes)?, two(seconds)? * 1_000 + (fraction * 1_000.0) as u32)
        }
        _ => return None,
    };
    let hours = hours.parse::<u32>().ok().filter(|hours| *hours <= if afternoon.is_some() { 12 } else { 24 })?;
    let hours = afternoon.map_or(hours, |afternoon| hours % 12 + 12 * u32::from(afternoon));
    Some((hours * 60 + minutes) * 60_000 + ms).filter(|ms| *ms <= DAY_MS)
}

/// Both ends of `08:00-08:15`, in milliseconds.
pub(crate) fn range_ms(text: &str) -> Option<(u32, u32)> {
    let text = folded(text);
    let (from, until) = text.split_once(['-', '~', '至', '到']).or_else(|| text.split_once(" to "))?;
    let (from, until) = (from.trim(), until.trim());
    let (start, end) = (time_ms(from)?, time_ms(until)?);
    // In “1:00-1:30 PM” the half of the day is written once.
    let once = until.ends_with(['m', 'M']) && !from.ends_with(['m', 'M']) && start + DAY_MS / 2 < end;
    Some((if once { start + DAY_MS / 2 } else { start }, end))
}

/// What the dates of a file say about their order.
#[derive(Debug, Default)]
pub(crate) struct Orders {
    not_day_first: bool,
    not_month_first: bool,
    not_year_first: bool,
    /// Not all dates are written with dots, which always have the day first.
    not_dotted: bool,
    first: Option<[i16; 3]>,
    first_number_varies: bool,
    last_number_varies: bool,
    /// The first date that can be read in two ways: text, line and column.
    pub example: Option<(String, u64, usize)>,
}

impl Orders {
    /// Looks at one cell.
    pub fn see(&mut self, text: &str, line: u64, column: usize) {
        if text.len() > BYTES_MAX || text.matches(['/', '-', '.']).count() < 2 {
            return;
        }
        let text = folded(text);
        let (date, _) = split(&text);
        let Some(Parts::Open(numbers)) = parts(date) else { return };
        let [day, month, year] =
            [DateOrder::DayFirst, DateOrder::MonthFirst, DateOrder::YearFirst].map(|order| in_order(numbers, order));
        if day.or(month).is_none() {
            return;
        }
        self.not_day_first |= day.is_none();
        self.not_month_first |= month.is_none();
        self.not_year_first |= year.is_none();
        self.not_dotted |= !date.contains('.');
        let first = *self.first.get_or_insert(numbers);
        self.first_number_varies |= first[0] != numbers[0];
        self.last_number_varies |= first[2] != numbers[2];
        if self.example.is_none() && day != month {
            self.example = Some((date.to_owned(), line, column));
        }
    }

    /// Whether more rows could settle the order.
    pub fn is_open(&self) -> bool {
        self.first.is_some() && self.not_dotted && !self.not_day_first && !self.not_month_first
    }

    /// The one order that fits every date.
    pub fn settled(&self) -> Option<DateOrder> {
        // 26/04/06, 26/04/07, … are more likely days than years.
        if !self.not_year_first && self.last_number_varies && !self.first_number_varies {
            return None;
        }
        match (self.not_day_first, self.not_month_first) {
            (true, false) => Some(DateOrder::MonthFirst),
            (false, true) => Some(DateOrder::DayFirst),
            (false, false) if self.first.is_some() && !self.not_dotted => Some(DateOrder::DayFirst),
            _ => None,
        }
    }
}
