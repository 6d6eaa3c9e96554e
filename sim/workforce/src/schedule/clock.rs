//! [`TimeOfDay`]: a time on the wall clock, as forms write it.

use crate::time::{Day, local};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) const DAY_MIN: u32 = 24 * 60;

/// A time on the wall clock, from `00:00` to `23:59`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(try_from = "String", into = "String")]
#[schema(as = WorkforceTimeOfDay, value_type = String)]
pub(crate) struct TimeOfDay(pub u32);

impl TimeOfDay {
    pub(super) fn of(at_ms: i64, zone: &TimeZone) -> Self {
        let time = local(at_ms, zone).time();
        Self(time.hour() as u32 * 60 + time.minute() as u32)
    }

    pub(super) fn on(self, day: Day, zone: &TimeZone) -> i64 {
        day.at_minute(self.0 as i32, zone)
    }

    /// The first time after an instant that the clock shows this.
    pub(super) fn after(self, at_ms: i64, zone: &TimeZone) -> i64 {
        let day = Day::of(at_ms, zone);
        Some(self.on(day, zone)).filter(|same_day| *same_day > at_ms).unwrap_or_else(|| self.on(day.plus(1), zone))
    }

    /// Minutes until the clock shows another time, past midnight if need be.
    pub(super) fn until(self, other: Self) -> u32 {
        (other.0 + DAY_MIN - self.0) % DAY_MIN
    }
}

impl TryFrom<String> for TimeOfDay {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let two = |part: &str| part.parse::<u32>().ok().filter(|_| part.len() == 2 && !part.starts_with('+'));
        match text.split_once(':').map(|(hours, minutes)| (two(hours), two(minutes))) {
            Some((Some(hours @ 0..24), Some(minutes @ 0..60))) => Ok(Self(hours * 60 + minutes)),
            _ => Err("expected a time from 00:00 to 23:59"),
        }
    }
}

impl From<TimeOfDay> for String {
    fn from(time: TimeOfDay) -> Self {
        format!("{:02}:{:02}", time.0 / 60, time.0 % 60)
    }
}
