//! The `[[hours]]` tables of a policy file: weekdays, days that differ and a time zone, to data that decisions read.
//!
//! ```toml
//! [[hours]]
//! name = "office"
//! zone = "Asia/Shanghai"
//! open = { mon-fri = "09:00-18:00", sat = "10:00-12:00, 13:00-16:00" }
//! except = { "2027-02-06..2027-02-12" = "closed", 2026-11-11 = "00:00-24:00" }
//! ```
//! A span that ends before it begins goes over midnight. The zone's clock changes up to 2050 become part of the policy, so that
//! no later step needs a time-zone database, and none can disagree about it.

use super::faults::Faults;
use crate::policy::spanned::Spanned;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use jiff::civil::{Date, date};
use jiff::tz::TimeZoneDatabase;
use serde::Deserialize;
use tidegate_model::Timestamp;
use tidegate_model::hours::{DAY_MINUTES, Hours};

/// Most days that differ in one table.
pub(crate) const DAYS_MAX: usize = 1_000;
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
/// 1 January 2050: clock changes after it are not foreseen.
const HORIZON_S: i64 = 2_524_608_000;

/// Opening hours. A range that ends before it begins goes over midnight.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Hours"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawHours {
    /// The name by which a queue refers to them.
    pub(super) name: Spanned<String>,
    /// An IANA time zone, such as `Asia/Shanghai`.
    zone: Spanned<String>,
    /// The hours of each weekday.
    #[serde(default)]
    open: BTreeMap<Spanned<String>, Spanned<String>>,
    /// Dates with other hours, at most 1,000.
    #[serde(default)]
    except: BTreeMap<Spanned<String>, Spanned<String>>,
}

/// Open spans of one day, and what goes over midnight into the next.
type Day = (Vec<(u16, u16)>, Vec<(u16, u16)>);

pub(super) fn build(raw: &RawHours, faults: &mut Faults<'_>) -> Hours {
    let mut week: [Vec<(u16, u16)>; 7] = Default::default();
    let mut said = [false; 7];
    for (days, spans) in &raw.open {
        let Some((from, to)) = weekdays(days.get_ref()) else {
            let problem = format!("\"{}\" is not a day of the week", days.get_ref());
            faults.add(days.span().start, "hours.open", problem, "write mon to sun, or a range such as mon-fri".into());
            continue;
        };
        let (today, tomorrow) = spans_of(spans, "hours.open", faults);
        for day in from..=to {
            if core::mem::replace(&mut said[day], true) {
                let problem = format!("{} appears twice", WEEKDAYS[day]);
                faults.add(days.span().start, "hours.open", problem, "list all time ranges of a day in one place".into());
            }
            week[day].extend(&today);
            week[(day + 1) % 7].extend(&tomorrow);
        }
    }
    for (day, spans) in week.iter_mut().enumerate() {
        settle(spans, raw.name.span().start, &format!("hours \"{}\", {}", raw.name.get_ref(), WEEKDAYS[day]), faults);
    }
    let days = exceptions(raw, faults);
    Hours { name: raw.name.get_ref().clone(), offsets: offsets(&raw.zone, faults), week, days }
}

fn weekdays(text: &str) -> Option<(usize, usize)> {
    let day = |name: &str| WEEKDAYS.iter().position(|day| *day == name);
    let (from, to) = text.split_once('-').unwrap_or((text, text));
    let (from, to) = (day(from)?, day(to)?);
    (from <= to).then_some((from, to))
}

/// `09:00-12:00, 13:00-18:00`, or `closed`.
fn spans_of(text: &Spanned<String>, field: &str, faults: &mut Faults<'_>) -> Day {
    let (mut today, mut tomorrow) = (Vec::new(), Vec::new());
    if text.get_ref() == "closed" {
        return (today, tomorrow);
    }
    for part in text.get_ref().split(',') {
        let span = part.trim().split_once('-').and_then(|(from, to)| Some((minute(from)?, minute(to)?)));
        match span {
            Some((from, to)) if from < to => today.push((from, to)),
            Some((from, to)) if from > to && from < DAY_MINUTES => {
                today.push((from, DAY_MINUTES));
                if to > 0 {
                    tomorrow.push((0, to));
                }
            }
            _ => {
                let problem = format!("\"{}\" is not a time range", part.trim());
                faults.add(text.span().start, field, problem, "write 09:00-18:00, several with commas, or closed".into());
            }
        }
    }
    (today, tomorrow)
}

fn minute(text: &str) -> Option<u16> {
    let (hour, minute) = text.trim().split_once(':')?;
    let two = |part: &str| (part.len() == 2 && part.bytes().all(|b| b.is_ascii_digit())).then(|| part.parse::<u16>().ok())?;
    let (hour, minute) = (two(hour)?, two(minute)?);
    (minute < 60 && hour * 60 + minute <= DAY_MINUTES).then_some(hour * 60 + minute)
}

/// In order; spans that meet are one, spans that overlap contradict each other.
fn settle(spans: &mut Vec<(u16, u16)>, at: usize, whose: &str, faults: &mut Faults<'_>) {
    spans.sort_unstable();
    let mut joined: Vec<(u16, u16)> = Vec::new();
    for &(from, to) in spans.iter() {
        match joined.last_mut() {
            Some(last) if last.1 > from => {
                let clock = |m: u16| format!("{:02}:{:02}", m / 60, m % 60);
                let problem = format!("{whose}: {}-{} overlaps {}-{}", clock(from), clock(to), clock(last.0), clock(last.1));
                faults.add(at, "hours.open", problem, "time ranges of a day must not overlap".into());
                last.1 = last.1.max(to);
            }
            Some(last) if last.1 == from => last.1 = to,
            _ => joined.push((from, to)),
        }
    }
    *spans = joined;
}

fn exceptions(raw: &RawHours, faults: &mut Faults<'_>) -> Vec<(i32, Vec<(u16, u16)>)> {
    let mut days: BTreeMap<i32, Vec<(u16, u16)>> = BTreeMap::new();
    for (which, spans) in &raw.except {
        let at = which.span().start;
        let text = which.get_ref();
        let (from, to) = text.split_once("..").unwrap_or((text, text));
        let range = day_number(from).zip(day_number(to)).filter(|(from, to)| from <= to);
        let Some((from, to)) = range else {
            let problem = format!("\"{text}\" is not a date");
            faults.add(at, "hours.except", problem, "write 2026-11-11, or a range 2027-02-06..2027-02-12".into());
            continue;
        };
        if (to - from) as usize >= DAYS_MAX || days.len() + (to - from) as usize >= DAYS_MAX {
            let problem = format!("more than {DAYS_MAX} exception days");
            faults.add(at, "hours.except", problem, "remove past dates".into());
            return Vec::new();
        }
        let (mut today, tomorrow) = spans_of(spans, "hours.except", faults);
        if !tomorrow.is_empty() {
            let problem = "an exception day must end by 24:00".to_string();
            faults.add(spans.span().start, "hours.except", problem, "put the rest on the next day".into());
        }
        settle(&mut today, spans.span().start, text, faults);
        for day in from..=to {
            if days.insert(day, today.clone()).is_some() {
                let problem = format!("a date in \"{text}\" also appears in another entry");
                faults.add(at, "hours.except", problem, "list each date once".into());
                break;
            }
        }
    }
    days.into_iter().collect()
}

fn day_number(text: &str) -> Option<i32> {
    let day: Date = text.trim().parse().ok()?;
    Some(date(1970, 1, 1).until((jiff::Unit::Day, day)).ok()?.get_days())
}

fn offsets(zone: &Spanned<String>, faults: &mut Faults<'_>) -> Vec<(Timestamp, i32)> {
    let Ok(found) = TimeZoneDatabase::bundled().get(zone.get_ref()) else {
        let problem = format!("unknown time zone \"{}\"", zone.get_ref());
        faults.add(
            zone.span().start,
            "hours.zone",
            problem,
            "write an IANA name such as Asia/Shanghai or Europe/Berlin, or UTC".into(),
        );
        return alloc::vec![(Timestamp(0), 0)];
    };
    let start = jiff::Timestamp::UNIX_EPOCH;
    let mut list = alloc::vec![(Timestamp(0), found.to_offset(start).seconds())];
    for change in found.following(start) {
        let second = change.timestamp().as_second();
        if second >= HORIZON_S {
            break;
        }
        if list.last().is_some_and(|(_, offset)| *offset != change.offset().seconds()) {
            list.push((Timestamp(second as u64 * 1_000), change.offset().seconds()));
        }
    }
    list
}
