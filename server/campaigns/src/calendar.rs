//! The [`Calendar`] of a campaign: calling hours and holidays in local time, for any zone.

use super::error::{Error, Result, text};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const DAY_MINUTES: i64 = 24 * 60;
const RANGES_MAX: usize = 8;
/// How far ahead an opening is looked for.
const HORIZON: SignedDuration = SignedDuration::from_hours(35 * 24);

/// The default is never open.
#[derive(Clone, Debug, Default)]
pub(crate) struct Calendar {
    /// Open minutes from Monday to Sunday.
    week: [Vec<Range<i64>>; 7],
    holidays: Vec<RangeInclusive<Date>>,
    /// Month and day.
    yearly: Vec<(i8, i8)>,
}

impl Calendar {
    pub(super) fn new(hours: &BTreeMap<String, String>, holidays: &[String]) -> Result<Self> {
        let (mut calendar, mut is_given) = (Self::default(), [false; 7]);
        for (days, ranges) in hours {
            let fault = |en: &str, zh: &str| Error::invalid("/hours", text(format!("\"{days}\": {en}"), format!("“{days}”：{zh}")));
            let days = weekdays(days).ok_or_else(|| {
                fault("write a day from mon to sun, or a range such as mon-fri.", "请填写 mon 至 sun，或 mon-fri 这样的范围。")
            })?;
            let ranges = minutes(ranges).ok_or_else(|| {
                fault(
                    "write up to 8 ranges within one day, such as 09:00-12:00, 14:00-18:00.",
                    "请填写当天内的时段（最多 8 个），例如 09:00-12:00, 14:00-18:00。",
                )
            })?;
            for day in days {
                if std::mem::replace(&mut is_given[day], true) {
                    return Err(fault("a day appears twice.", "同一天出现了两次。"));
                }
                calendar.week[day].clone_from(&ranges);
            }
        }
        if calendar.week.iter().all(Vec::is_empty) {
            return Err(Error::invalid("/hours", text("Give calling hours for at least one day.", "请至少为一天设置外呼时段。")));
        }
        for (index, holiday) in holidays.iter().enumerate() {
            let (from, to) = holiday.split_once("..").unwrap_or((holiday, holiday));
            match (from.parse::<Date>(), to.parse::<Date>(), format!("2000-{holiday}").parse::<Date>()) {
                (Ok(from), Ok(to), _) if from <= to => calendar.holidays.push(from..=to),
                (_, _, Ok(day)) => calendar.yearly.push((day.month(), day.day())),
                _ => {
                    let help = text(
                        "Write a holiday as 2027-12-25, as 2027-02-06..2027-02-12, or as 12-25 for every year.",
                        "节假日请写成 2027-12-25、2027-02-06..2027-02-12，或表示每年的 12-25。",
                    );
                    return Err(Error::invalid(format!("/holidays/{index}"), help));
                }
            }
        }
        Ok(calendar)
    }

    /// Whether the callee's zone makes no difference.
    pub(super) fn is_always_open(&self) -> bool {
        self.holidays.is_empty() && self.yearly.is_empty() && self.week.iter().all(|day| day.contains(&(0..DAY_MINUTES)))
    }

    /// The first time from `from_ms` on at which it is open in all the zones; none within 35 days.
    pub(crate) fn next_open(&self, zones: &[TimeZone], from_ms: u64) -> Option<u64> {
        let mut at = Timestamp::from_millisecond(from_ms.try_into().ok()?).ok()?;
        let end = at.checked_add(HORIZON).ok()?;
        while at < end {
            match zones.iter().find_map(|zone| self.closed_until(zone, at)) {
                Some(later) => at = later,
                None => return at.as_millisecond().try_into().ok(),
            }
        }
        None
    }

    /// None if it is open. Otherwise the next opening, midnight or clock change.
    fn closed_until(&self, zone: &TimeZone, at: Timestamp) -> Option<Timestamp> {
        let local = zone.to_datetime(at);
        let (date, since_midnight) = (local.date(), local.duration_since(local.start_of_day()));
        let is_holiday = self.yearly.contains(&(date.month(), date.day())) || self.holidays.iter().any(|days| days.contains(&date));
        let ranges = self.week[date.weekday().to_monday_zero_offset() as usize].iter().filter(|_| !is_holiday);
        let minute = since_midnight.as_mins();
        let opens = ranges.filter(|range| minute < range.end).map(|range| range.start).min().unwrap_or(DAY_MINUTES);
        (opens > minute).then(|| {
            let next = at.checked_add(SignedDuration::from_mins(opens) - since_midnight).unwrap_or(Timestamp::MAX);
            zone.following(at).next().map_or(next, |change| next.min(change.timestamp()))
        })
    }
}

fn weekdays(days: &str) -> Option<RangeInclusive<usize>> {
    let day = |name| WEEKDAYS.iter().position(|day| *day == name);
    let (from, to) = days.split_once('-').unwrap_or((days, days));
    Some(day(from)?..=day(to)?).filter(|days| !days.is_empty())
}

fn minutes(ranges: &str) -> Option<Vec<Range<i64>>> {
    let minute = |time: &str| {
        let (hour, minute) = time.trim().split_once(':')?;
        let (hour, minute) = (i64::from(hour.parse::<u8>().ok()?), i64::from(minute.parse::<u8>().ok()?));
        Some(hour * 60 + minute).filter(|total| minute < 60 && *total <= DAY_MINUTES)
    };
    let range = |range: &str| {
        let (from, to) = range.split_once('-')?;
        Some(minute(from)?..minute(to)?).filter(|range| !range.is_empty())
    };
    if ranges == "closed" {
        return Some(Vec::new());
    }
    ranges.split(',').map(range).collect::<Option<Vec<_>>>().filter(|all| all.len() <= RANGES_MAX)
}
