//! Calendar days and time zones. An instant is an `i64` of milliseconds since the Unix epoch.

use crate::error::{Error, Result, text};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use utoipa::ToSchema;

pub(crate) const MINUTE_MS: i64 = 60_000;
pub(crate) const HOUR_MS: i64 = 60 * MINUTE_MS;

/// A calendar day in the plan's time zone, such as `2026-11-11`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(try_from = "String", into = "String")]
#[schema(as = WorkforceDate, value_type = String, format = Date)]
pub struct Day(pub Date);

impl Day {
    /// The day that an instant falls on.
    pub fn of(at_ms: i64, zone: &TimeZone) -> Self {
        Self(local(at_ms, zone).date())
    }

    /// So many days later, or earlier if negative.
    #[must_use]
    pub fn plus(self, days: i32) -> Self {
        Self(self.0.saturating_add(Span::new().days(days.clamp(-1_000_000, 1_000_000))))
    }

    /// The number of days to a later day; negative for an earlier one.
    pub fn days_until(self, other: Self) -> i32 {
        (self.0.duration_until(other.0).as_hours() / 24) as i32
    }

    /// The Monday of its week.
    #[must_use]
    pub fn monday(self) -> Self {
        self.plus(-i32::from(self.0.weekday().to_monday_zero_offset()))
    }

    /// Its first instant.
    pub fn start_ms(self, zone: &TimeZone) -> i64 {
        self.at_minute(0, zone)
    }

    /// When the wall clock shows this minute of the day; 1,440 and more are on the following days. A skipped time moves forward by
    /// the clock's change, and a repeated one is its first occurrence.
    pub fn at_minute(self, minute: i32, zone: &TimeZone) -> i64 {
        let wall = self.0.at(0, 0, 0, 0).saturating_add(SignedDuration::from_mins(minute.into()));
        let end = if wall.year() < 0 { Timestamp::MIN } else { Timestamp::MAX };
        zone.to_timestamp(wall).unwrap_or(end).as_millisecond()
    }
}

impl FromStr for Day {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let date = text.parse::<Date>().ok().filter(|date| (1970..=2200).contains(&date.year()) && date.to_string() == text);
        date.map(Self).ok_or("expected a date such as 2026-11-11, in the years 1970 to 2200")
    }
}

impl TryFrom<String> for Day {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Day> for String {
    fn from(day: Day) -> Self {
        day.to_string()
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// The time zone with an IANA name. `field` is where the name came from.
pub(crate) fn zone(field: &str, name: &str) -> Result<TimeZone> {
    let text = || text!("Choose a time zone such as Europe/Berlin.", "请选择时区，如 Asia/Shanghai。");
    TimeZone::get(name).ok().filter(|zone| !zone.is_unknown()).ok_or_else(|| Error::invalid(field, text()))
}

/// An instant on the zone's wall clock.
pub(crate) fn local(at_ms: i64, zone: &TimeZone) -> ZonedDateTime {
    let end = if at_ms < 0 { Timestamp::MIN } else { Timestamp::MAX };
    Timestamp::from_millisecond(at_ms).unwrap_or(end).to_zoned_datetime(zone.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_follow_the_wall_clock_through_daylight_saving_changes() {
        let berlin = zone("", "Europe/Berlin").unwrap();
        for (sunday, hours) in [("2026-03-29", 167), ("2026-06-07", 168), ("2026-10-25", 169)] {
            let sunday: Day = sunday.parse().unwrap();
            let monday = sunday.monday();
            assert_eq!(monday.days_until(sunday), 6);
            assert_eq!(monday.plus(7).start_ms(&berlin) - monday.start_ms(&berlin), hours * HOUR_MS);
            let six = sunday.plus(-1).at_minute(30 * 60, &berlin);
            assert_eq!((Day::of(six, &berlin), local(six, &berlin).hour()), (sunday, 6));
        }
    }

    #[test]
    fn only_plain_dates_and_known_zones_are_read() {
        for wrong in ["", "2026-02-30", "20260301", "2026-03-01T10:00", "9999-12-31", "1969-12-31"] {
            assert!(wrong.parse::<Day>().is_err(), "{wrong}");
        }
        assert_eq!(zone("/zone", "Mars/Olympus").unwrap_err().field.as_deref(), Some("/zone"));
    }
}
