//! Reads a date: from the calendar, as a distance from today, or as a day of the week.

use super::numerals::{digit_runs, in_digits};
use super::{BOUNDS, after_any, before_any, denies, has_any, normal, only, stated};
use crate::form::definition::{Dates, Question};
use jiff::Span;
use jiff::civil::Date;

const MONTHS: [&str; 12] = [
    "january|jan",
    "february|feb",
    "march|mar",
    "april|apr",
    "may",
    "june|jun",
    "july|jul",
    "august|aug",
    "september|sept|sep",
    "october|oct",
    "november|nov",
    "december|dec",
];
const WEEKDAYS: [&str; 7] = [
    "monday|mon|周1",
    "tuesday|tue|tues|周2",
    "wednesday|wed|周3",
    "thursday|thu|thurs|周4",
    "friday|fri|周5",
    "saturday|周6",
    "sunday|周日|周天",
];
/// From three days ago to three days ahead.
const NEAR_DAYS: [&str; 7] = [
    "大前天",
    "day before yesterday|前天|前晚",
    "yesterday|last night|昨天|昨晚|昨日|昨夜",
    "today|tonight|this morning|this afternoon|this evening|just now|今天|今日|今早|今晚|刚才|刚刚",
    "tomorrow|明天|明日|明早|明晚",
    "day after tomorrow|后天",
    "大后天",
];
/// With these, a number is a limit, a frequency, an age or a count.
const NOT_A_DATE: &str =
    "before|after|until|once|twice|times|every|old|pregnant|may be|may have|th time|st time|nd time|rd time|每|怀孕";

pub(super) fn read(message: &str, question: &Question, today: Date) -> Option<Date> {
    let text = in_digits(&normal(message)).replace("星期", "周").replace("礼拜", "周").replace("个周", "周");
    let rest = text.replace("day before yesterday", "").replace("day after tomorrow", "");
    if has_any(&rest, BOUNDS) || has_any(&rest, NOT_A_DATE) || digit_runs(&text).iter().any(|(before, ..)| denies(before)) {
        return None;
    }
    let allowed = |date: &Date| question.takes_date(*date, today);
    let nearest = |dates: Vec<Date>| dates.into_iter().filter(allowed).min_by_key(|date| date.duration_since(today).abs());
    if let Some(readings) = calendar(&text, today) {
        // 3/4 is unreadable unless only one order gives a possible date.
        return only(readings.into_iter().filter_map(nearest));
    }
    let mut dates = distances(&text, question.dates, today)?;
    dates.extend(named(&text, &NEAR_DAYS).into_iter().filter_map(|at| shifted(today, at - 3)));
    if dates.is_empty() {
        return nearest(weekday(&text, today)?);
    }
    only(dates).filter(allowed)
}

/// The positions of the lists that the text has an entry of.
fn named(text: &str, lists: &[&str]) -> Vec<i32> {
    stated(text, lists.iter().zip(0..).flat_map(|(list, at)| list.split('|').map(move |name| (name, at))))
}

fn shifted(date: Date, days: i32) -> Option<Date> {
    date.checked_add(Span::new().try_days(days).ok()?).ok()
}

fn date(year: i32, month: i32, day: i32) -> Option<Date> {
    Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()
}

/// For each way to read the numbers as a date, the dates that it may mean. None if the text has no such date.
fn calendar(text: &str, today: Date) -> Option<Vec<Vec<Date>>> {
    let mut runs = digit_runs(text);
    runs.retain(|(before, _, after)| {
        let is_minutes = before.strip_suffix([':', '点']).is_some_and(|hour| hour.ends_with(|last: char| last.is_ascii_digit()));
        !is_minutes && !before.ends_with('周') && after_any(after, ":|am|pm|o'clock|点").is_none()
    });
    let (&(_, digits, after_first), &(_, _, after_last)) = (runs.first()?, runs.last()?);
    if span(1, after_last).is_some() {
        return None;
    }
    let numbers: Vec<i32> = runs.iter().map(|(_, digits, _)| digits.parse().ok()).collect::<Option<_>>()?;
    let this_year = i32::from(today.year());
    let named_year =
        only(named(text, &["前年", "last year|去年", "this year|今年", "next year|明年"])).map(|at| this_year + at - 2);
    let on = |year: Option<i32>, month: i32, day: i32| -> Vec<Date> {
        let years = match year.or(named_year) {
            Some(short @ 0..100) => vec![1900 + short, 2000 + short],
            Some(year @ 1000..) => vec![year],
            Some(_) => Vec::new(),
            None => vec![this_year - 1, this_year, this_year + 1],
        };
        years.into_iter().filter_map(|year| date(year, month, day)).collect()
    };
    let months: Vec<_> = named(text, &MONTHS).into_iter().map(|at| at + 1).collect();
    let is_parted = after_first.starts_with(['/', '-', '.']);
    Some(match (months.as_slice(), numbers.as_slice()) {
        (&[month], &[day]) => vec![on(None, month, day)],
        (&[month], &[year @ 1000..=9999, day] | &[day, year]) => vec![on(Some(year), month, day)],
        // As in "nineteen eighty-five".
        (&[month], &[day, century @ 19..=20, year @ 0..=99]) => vec![on(Some(century * 100 + year), month, day)],
        ([], &[year, month, day]) if digits.len() == 4 || after_first.starts_with('年') => vec![on(Some(year), month, day)],
        ([], &[one, other, year]) if is_parted => vec![on(Some(year), one, other), on(Some(year), other, one)],
        ([], &[month, day]) if after_first.starts_with('月') || (is_parted && after_last.starts_with(['号', '日'])) => {
            vec![on(None, month, day)]
        }
        ([], &[one, other]) if is_parted => vec![on(None, one, other), on(None, other, one)],
        ([], &[all]) if digits.len() == 8 => vec![on(Some(all / 10_000), all / 100 % 100, all % 100)],
        ([], &[day]) if after_any(after_first, "st|nd|rd|th|号|日").is_some() && named(text, &NEAR_DAYS).is_empty() => {
            vec![day_of_month(text, day, today)]
        }
        _ => return None,
    })
}

fn day_of_month(text: &str, day: i32, today: Date) -> Vec<Date> {
    let wanted = only(named(text, &["last month|上个月|上月", "this month|这个月|本月", "next month|下个月|下月"]));
    let months = (0..3).filter(|at| wanted.is_none_or(|wanted| wanted == *at));
    let months = months.filter_map(|at: i32| today.checked_add(Span::new().try_months(at - 1).ok()?).ok());
    months.filter_map(|month| date(month.year().into(), month.month().into(), day)).collect()
}

/// So many of the unit that a text begins with, and what follows it.
fn span(count: i32, text: &str) -> Option<(Span, &str)> {
    let units = [
        ("day|days|天", Span::new().try_days(count)),
        ("week|weeks|周", Span::new().try_weeks(count)),
        ("month|months|个月", Span::new().try_months(count)),
        ("year|years|年", Span::new().try_years(count)),
        ("hour|hours|小时|个小时", Span::new().try_days(count / 24)),
        ("minute|minutes|分钟", Span::new().try_days(count / 1_440)),
    ];
    units.into_iter().find_map(|(names, span)| span.ok().zip(after_any(text, names)))
}

/// The dates of "3 days ago" and its like. None if one is vague, such as "2 or 3 days ago".
fn distances(text: &str, dates: Option<Dates>, today: Date) -> Option<Vec<Date>> {
    let mut found = Vec::new();
    for (before, digits, after) in digit_runs(text) {
        let Some((distance, rest)) = digits.parse().ok().and_then(|count| span(count, after)) else { continue };
        let is_range = before_any(before, "or|to|-|~|.|到").is_some_and(|low| low.ends_with(|last: char| last.is_ascii_digit()));
        // 2024年 is a year, not a distance.
        if is_range || digits.len() > 3 || before_any(before, "half").is_some() {
            return None;
        }
        let direction = if after_any(rest, "ago|back|前|以前|之前").is_some() {
            Dates::Past
        } else if before_any(before, "in").is_some() || after_any(rest, "later|from now|后|以后|之后").is_some() {
            Dates::Future
        } else {
            dates?
        };
        found.push(today.checked_add(if direction == Dates::Past { distance.negate() } else { distance }).ok()?);
    }
    Some(found)
}

/// The dates that a day of the week may mean.
fn weekday(text: &str, today: Date) -> Option<Vec<Date>> {
    let days = only(named(text, &WEEKDAYS))? - i32::from(today.weekday().to_monday_zero_offset());
    let weeks = match only(named(text, &["上上周", "last week|上周", "this week|这周|本周", "next week|下周", "下下周"]))
    {
        Some(at) => vec![at - 2],
        None if has_any(text, "last") => vec![-i32::from(days >= 0)],
        None if has_any(text, "next") => vec![i32::from(days <= 0)],
        None => vec![-1, 0, 1],
    };
    weeks.into_iter().map(|week| shifted(today, days + 7 * week)).collect()
}
