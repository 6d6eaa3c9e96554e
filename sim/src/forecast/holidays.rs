//! Public holidays of China, the United States and the United Kingdom as a forecast's events.
//!
//! Two event names have a fixed meaning: a [`WORKING_DAY`] is forecast as a Wednesday, and a [`DAY_OFF`] as a Sunday.

use super::core::Events;
use crate::calibrate::DayNumber;
use jiff::civil::{Date, Weekday, date};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// A weekend day that is worked, such as China's make-up days.
pub const WORKING_DAY: &str = "working-day";
/// A holiday of which the history knows nothing.
pub const DAY_OFF: &str = "day-off";

const CHINA_NAMES: [&str; 7] =
    ["new-year", "spring-festival", "qingming", "labour-day", "dragon-boat", "mid-autumn", "national-day"];
/// By year: the days off for each of [`CHINA_NAMES`] as month and day, then the make-up working days. The State Council announces
/// them in the November before; later years have only the statutory days.
#[rustfmt::skip]
const CHINA: [(i16, [&str; 7], &str); 13] = [
    (2018, ["101 1230-1231", "215-221", "405-407", "429-501", "616-618", "922-924", "1001-1007"], "211 224 408 428 929 930 1229"),
    (2019, ["101", "204-210", "405-407", "501-504", "607-609", "913-915", "1001-1007"], "202 203 428 505 929 1012"),
    (2020, ["101", "124-202", "404-406", "501-505", "625-627", "", "1001-1008"], "119 426 509 628 927 1010"),
    (2021, ["101-103", "211-217", "403-405", "501-505", "612-614", "919-921", "1001-1007"], "207 220 425 508 918 926 1009"),
    (2022, ["101-103 1231", "131-206", "403-405", "430-504", "603-605", "910-912", "1001-1007"], "129 130 402 424 507 1008 1009"),
    (2023, ["101-102 1230-1231", "121-127", "405", "429-503", "622-624", "929", "930-1006"], "128 129 423 506 625 1007 1008"),
    (2024, ["101", "210-217", "404-406", "501-505", "608-610", "915-917", "1001-1007"], "204 218 407 428 511 914 929 1012"),
    (2025, ["101", "128-204", "404-406", "501-505", "531-602", "", "1001-1008"], "126 208 427 928 1011"),
    (2026, ["101-103", "215-223", "404-406", "501-505", "619-621", "925-927", "1001-1007"], "104 214 228 509 920 1010"),
    (2027, ["101-103", "205-213", "403-405", "501-505", "609", "915", "1001-1007"], "131 214 508 926 1009"),
    (2028, ["101-103", "125-128", "404", "501-502", "528-529", "", "1001-1004"], ""),
    (2029, ["101", "212-215", "404", "501-502", "616-618", "922-924", "1001-1003"], ""),
    (2030, ["101", "202-207", "405", "501-502", "605", "912", "1001-1003"], ""),
];
const CHINA_ANNOUNCED: RangeInclusive<i16> = 2018..=2027;

/// Whose holidays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Calendar {
    /// Mainland China, with make-up working days.
    China,
    /// Federal holidays, on the days on which they are observed.
    UnitedStates,
    /// Bank holidays of England and Wales.
    UnitedKingdom,
}

/// What had to be assumed about the days ahead.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Assumed {
    /// Holidays that the history has not seen. They are forecast as Sundays.
    pub unseen: BTreeSet<String>,
    /// Years whose days off are not known in full.
    pub incomplete_years: BTreeSet<i16>,
}

impl FromStr for Calendar {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.to_ascii_lowercase().as_str() {
            "cn" | "china" => Ok(Self::China),
            "us" | "usa" => Ok(Self::UnitedStates),
            "uk" | "gb" => Ok(Self::UnitedKingdom),
            _ => Err("write one of cn, us, uk"),
        }
    }
}

/// The weekday whose volume and profile a day has, from 0 for Monday.
pub fn weekday_like(day: DayNumber, events: &Events) -> usize {
    match events.get(&day).map(String::as_str) {
        Some(WORKING_DAY) => 2,
        Some(name) if is_day_off(name) => 6,
        _ => day.weekday(),
    }
}

/// Whether the name is [`DAY_OFF`], or a holiday's name followed by it in brackets.
fn is_day_off(name: &str) -> bool {
    name.strip_suffix(')').and_then(|name| name.rsplit_once('(')).map_or(name, |(_, kind)| kind) == DAY_OFF
}

/// The names that choose a weekday, where `events` has them. They have no factor of their own.
pub(super) fn without_factor(events: &Events) -> impl Iterator<Item = (String, f64)> {
    events.values().filter(|name| *name == WORKING_DAY || is_day_off(name)).map(|name| (name.clone(), 1.0))
}

impl Calendar {
    /// Adds the holidays of the history's days and of the days `ahead`, on days that have no event yet.
    ///
    /// A holiday's Saturdays and Sundays are an event of their own, because a weekend may be quiet anyway.
    pub fn add_to(self, events: &mut Events, history: &BTreeSet<DayNumber>, ahead: RangeInclusive<DayNumber>) -> Assumed {
        let (mut assumed, mut seen) = (Assumed::default(), BTreeSet::new());
        let year_of = |day: &DayNumber| day.date().parse::<Date>().map_or(0, Date::year).clamp(1900, 2200);
        let years = year_of(history.first().unwrap_or(ahead.start()))..=year_of(ahead.end());
        assumed.incomplete_years.extend(years.clone().filter(|year| self == Self::China && !CHINA_ANNOUNCED.contains(year)));
        // A New Year's Day may be observed in the year before.
        let days = (*years.start()..=years.end() + 1).flat_map(|year| self.of_year(year));
        let days: Events = days.filter_map(|(day, name)| Some((DayNumber::of_date(&day.to_string())?, name.to_owned()))).collect();
        for (day, mut name) in days {
            if events.contains_key(&day) || day > *ahead.end() || day < *ahead.start() && !history.contains(&day) {
                continue;
            }
            let is_weekend = day.weekday() >= 5 && name != WORKING_DAY;
            if is_weekend {
                name += "-weekend";
            }
            if day < *ahead.start() {
                seen.insert(name.clone());
            } else if name != WORKING_DAY && !seen.contains(&name) {
                if is_weekend {
                    continue;
                }
                assumed.unseen.insert(name.clone());
                name = format!("{name} ({DAY_OFF})");
            }
            events.insert(day, name);
        }
        assumed
    }

    fn of_year(self, year: i16) -> Vec<(Date, &'static str)> {
        let nth = |month, nth, weekday| date(year, month, 1).nth_weekday_of_month(nth, weekday).unwrap_or(Date::MIN);
        let monday = |month, which| nth(month, which, Weekday::Monday);
        match self {
            Self::China => {
                let Some((_, off, worked)) = CHINA.iter().find(|(own, ..)| *own == year) else { return Vec::new() };
                let named = off.iter().zip(CHINA_NAMES).chain([(worked, WORKING_DAY)]);
                named.flat_map(|(days, name)| listed(year, days).map(move |day| (day, name))).collect()
            }
            Self::UnitedStates => {
                let fixed = [
                    (1, 1, "new-year"),
                    (6, 19, "juneteenth"),
                    (7, 4, "independence-day"),
                    (11, 11, "veterans-day"),
                    (12, 25, "christmas"),
                ];
                let fixed = fixed.into_iter().filter(|(month, ..)| *month != 6 || year >= 2021).flat_map(|(month, day, name)| {
                    let day = date(year, month, day);
                    let moved = i64::from(day.weekday() == Weekday::Sunday) - i64::from(day.weekday() == Weekday::Saturday);
                    [(day, name), (later(day, moved), name)]
                });
                let moving = [
                    (monday(1, 3), "martin-luther-king-day"),
                    (monday(2, 3), "presidents-day"),
                    (monday(5, -1), "memorial-day"),
                    (monday(9, 1), "labor-day"),
                    (monday(10, 2), "columbus-day"),
                    (nth(11, 4, Weekday::Thursday), "thanksgiving"),
                ];
                fixed.chain(moving).collect()
            }
            Self::UnitedKingdom => {
                let mut days = vec![
                    (later(easter(year), -2), "good-friday"),
                    (later(easter(year), 1), "easter-monday"),
                    (if year == 2020 { date(2020, 5, 8) } else { monday(5, 1) }, "bank-holiday"),
                    (if year == 2022 { date(2022, 6, 2) } else { monday(5, -1) }, "bank-holiday"),
                    (monday(8, -1), "bank-holiday"),
                ];
                let once = [date(2022, 6, 3), date(2022, 9, 19), date(2023, 5, 8)];
                days.extend(once.into_iter().filter(|day| day.year() == year).map(|day| (day, "bank-holiday")));
                let fixed = [(1, 1, "new-year"), (12, 25, "christmas"), (12, 26, "boxing-day")]
                    .map(|(month, day, name)| (date(year, month, day), name));
                days.extend(fixed);
                // One that falls on a weekend is made up for on the next weekday that is no holiday.
                for (day, name) in fixed.into_iter().filter(|(day, _)| is_weekend(*day)) {
                    let free =
                        (1..7).map(|by| later(day, by)).find(|day| !is_weekend(*day) && days.iter().all(|(taken, _)| taken != day));
                    days.extend(free.map(|day| (day, name)));
                }
                days
            }
        }
    }
}

/// The days of a list such as `101 1230-1231`.
fn listed(year: i16, list: &'static str) -> impl Iterator<Item = Date> {
    let day = move |text: &str| text.parse::<i16>().ok().and_then(|day| Date::new(year, (day / 100) as i8, (day % 100) as i8).ok());
    let ranges = list.split_whitespace().map(|range| range.split_once('-').unwrap_or((range, range)));
    ranges
        .filter_map(move |(first, last)| day(first).zip(day(last)))
        .flat_map(|(first, last)| (0..).map(move |by| later(first, by)).take_while(move |day| *day <= last))
}

fn later(day: Date, days: i64) -> Date {
    day.saturating_add(jiff::Span::new().days(days))
}

fn is_weekend(day: Date) -> bool {
    day.weekday().to_monday_zero_offset() >= 5
}

/// Easter Sunday, by Lichtenberg's form of Gauss's formula.
fn easter(year: i16) -> Date {
    let (x, century) = (i64::from(year), i64::from(year) / 100);
    let leap_days = (3 * century + 3) / 4;
    let moon = (19 * (x % 19) + 15 + leap_days - (8 * century + 13) / 25) % 30;
    let full_moon = 21 + moon - (moon + x % 19 / 11) / 29;
    let first_sunday = 7 - (x + x / 4 + 2 - leap_days) % 7;
    later(date(year, 3, 1), full_moon + 6 - (full_moon - first_sunday) % 7)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn weekdays_off(calendar: Calendar, year: i16) -> String {
        let days = calendar.of_year(year).into_iter().map(|(day, _)| day).filter(|day| !is_weekend(*day));
        days.collect::<BTreeSet<_>>().iter().map(|day| day.to_string()[5..].to_owned()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn holidays_on_a_weekend_move_as_each_country_moves_them() {
        assert_eq!(weekdays_off(Calendar::UnitedStates, 2027), "01-01 01-18 02-15 05-31 06-18 07-05 09-06 10-11 11-11 11-25 12-24");
        assert_eq!(weekdays_off(Calendar::UnitedKingdom, 2027), "01-01 03-26 03-29 05-03 05-31 08-30 12-27 12-28");
        assert_eq!(weekdays_off(Calendar::UnitedKingdom, 2022), "01-03 04-15 04-18 05-02 06-02 06-03 08-29 09-19 12-26 12-27");
    }

    #[test]
    fn chinas_make_up_days_are_weekend_days_and_no_day_is_listed_twice() {
        for (year, ..) in CHINA {
            let days = Calendar::China.of_year(year);
            assert!(days.iter().all(|(day, name)| *name != WORKING_DAY || is_weekend(*day)), "{year}");
            assert_eq!(days.iter().map(|(day, _)| day).collect::<BTreeSet<_>>().len(), days.len(), "{year}");
        }
        assert_eq!(Calendar::China.of_year(2026).len(), 33 + 6);
    }
}
