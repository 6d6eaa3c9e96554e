//! A moment with its offset from universal time, as `2026-11-11T08:00+08:00`: what the clock shows where people work, and when it is.
//!
//! A wall clock alone names no moment: on the day on which clocks are put back an hour comes twice, on the other it is missing. So
//! an offset is asked for, always, and never guessed; time zones by name are left to whoever wrote the file.

use super::quantity::ClockTime;
use jiff::fmt::temporal::Pieces;
use jiff::{SignedDuration, Timestamp, civil};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use thiserror::Error;

/// A text that is no moment with an offset.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum MomentError {
    /// No date and time.
    #[error("\"{0}\" is not a timestamp; write it as 2026-11-11T08:00+08:00")]
    None(String),
    /// A wall clock without an offset.
    #[error("\"{0}\" has no offset from UTC, so it is ambiguous when clocks change; write it as 2026-11-11T08:00+08:00")]
    NoOffset(String),
}

/// See the module. Ordered by when it is, not by what the clock shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    unix_s: i64,
    offset_s: i32,
}

/// 1970-01-01 and 2200-01-01: outside of it no shift is planned, and no sum below can leave its range.
const YEARS: std::ops::Range<i64> = 0..7_258_118_400;

impl Moment {
    /// Seconds after 1970 in universal time.
    pub fn unix_s(self) -> i64 {
        self.unix_s
    }

    /// So many seconds later, with the same offset; `None` past the year 2199.
    #[must_use]
    pub fn later(self, seconds: i64) -> Option<Self> {
        let unix_s = self.unix_s.checked_add(seconds).filter(|unix_s| YEARS.contains(unix_s))?;
        Some(Self { unix_s, ..self })
    }

    /// What the clock shows there.
    pub fn clock(self) -> ClockTime {
        let seconds = (self.unix_s + i64::from(self.offset_s)).rem_euclid(86_400);
        ClockTime::from_seconds(seconds as u32).unwrap_or_default()
    }

    /// The local date, in days since 1970-01-01.
    pub fn local_day(self) -> i64 {
        (self.unix_s + i64::from(self.offset_s)).div_euclid(86_400)
    }

    /// As iCalendar writes universal time: `20261111T000000Z`.
    pub fn universal(self) -> String {
        let at = Self { offset_s: 0, ..self }.civil();
        format!("{:04}{:02}{:02}T{:02}{:02}{:02}Z", at.year(), at.month(), at.day(), at.hour(), at.minute(), at.second())
    }

    fn civil(self) -> civil::DateTime {
        let local = SignedDuration::from_secs(self.unix_s + i64::from(self.offset_s));
        civil::date(1970, 1, 1).at(0, 0, 0, 0).saturating_add(local)
    }
}

impl FromStr for Moment {
    type Err = MomentError;

    fn from_str(text: &str) -> Result<Self, MomentError> {
        let shown = || text.chars().take(40).collect::<String>();
        let none = || MomentError::None(shown());
        let pieces = Pieces::parse(text).map_err(|_| none())?;
        if pieces.time_zone_annotation().is_some() {
            return Err(none());
        }
        let local = pieces.date().to_datetime(pieces.time().ok_or_else(none)?);
        let offset = pieces.to_numeric_offset().ok_or_else(|| MomentError::NoOffset(shown()))?;
        let at: Timestamp = offset.to_timestamp(local).map_err(|_| none())?;
        let fits = YEARS.contains(&at.as_second()) && at.subsec_nanosecond() == 0;
        if fits { Ok(Self { unix_s: at.as_second(), offset_s: offset.seconds() }) } else { Err(none()) }
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (at, minutes) = (self.civil(), self.offset_s.abs() / 60);
        write!(f, "{:04}-{:02}-{:02}T{:02}:{:02}", at.year(), at.month(), at.day(), at.hour(), at.minute())?;
        if at.second() > 0 {
            write!(f, ":{:02}", at.second())?;
        }
        let seconds = self.offset_s.abs() % 60;
        write!(f, "{}{:02}:{:02}", if self.offset_s < 0 { '-' } else { '+' }, minutes / 60, minutes % 60)?;
        if seconds > 0 { write!(f, ":{seconds:02}") } else { Ok(()) }
    }
}

impl Serialize for Moment {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Moment {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Cow::<str>::deserialize(from)?.parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for Moment {
    fn schema_name() -> Cow<'static, str> {
        "Moment".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "format": "date-time", "examples": ["2026-11-11T08:00+08:00"] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_keep_their_offset_and_compare_by_when_they_are() {
        let moment = |text: &str| text.parse::<Moment>().unwrap_or_else(|error| panic!("{error}"));
        let eight = moment("2026-11-11T08:00+08:00");
        assert_eq!((eight.to_string().as_str(), eight.unix_s()), ("2026-11-11T08:00+08:00", 1_794_355_200));
        assert_eq!((eight.universal().as_str(), eight.clock().to_string().as_str()), ("20261111T000000Z", "08:00"));
        assert_eq!(moment("2026-11-11T00:00:00Z").unix_s(), eight.unix_s());
        // The hour that comes twice when clocks are put back in Berlin.
        let (first, second) = (moment("2026-10-25T02:30+02:00"), moment("2026-10-25T02:30+01:00"));
        assert_eq!(second.unix_s() - first.unix_s(), 3_600);
        assert_eq!(first.later(3_600).map(|m| m.unix_s()), Some(second.unix_s()));
        assert_eq!(moment("2026-01-01T00:00:30-03:30").to_string(), "2026-01-01T00:00:30-03:30");
    }

    #[test]
    fn what_names_no_moment_is_refused() {
        assert!(matches!("2026-10-25T02:30".parse::<Moment>(), Err(MomentError::NoOffset(_))));
        for text in [
            "",
            "noon",
            "2026-13-01T00:00Z",
            "2026-11-11",
            "1969-01-01T00:00Z",
            "2200-01-01T00:00Z",
            "08:00+08:00",
            "2026-11-11T08:00:00.5Z",
            "2026-11-11T08:00+08:00[Asia/Shanghai]",
        ] {
            assert!(matches!(text.parse::<Moment>(), Err(MomentError::None(_))), "{text}");
        }
        assert_eq!("2199-12-31T23:00Z".parse::<Moment>().ok().and_then(|last| last.later(3_600)), None);
    }
}
