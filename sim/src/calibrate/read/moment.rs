//! A moment as people and exports write it: ISO 8601 and its cousins, with or without an offset, or seconds since 1970.
//!
//! Contacts are fitted on the centre's wall clock. What is written without an offset is that clock's; what ends in Z or is a number
//! of seconds is universal time, and the zone that the caller names says what the clock showed. Without a zone a written offset is
//! dropped: the wall clock beside it is what a weekday profile needs. An hour that the clock showed twice is refused until somebody
//! says which of the two counts, and one that it never showed is a fault. It refuses to guess the order of day and month: the year
//! comes first.

use super::super::contact::At;
use crate::calendar;
use jiff::Timestamp;
use jiff::civil::{DateTime, date};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use std::str::FromStr;
use thiserror::Error;

/// The centre's clock: a zone of the IANA database, an offset from universal time, or nothing known, which is universal time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Zone {
    rules: Option<TimeZone>,
    hour: Hour,
}

/// Which of two equal hours of an autumn night counts. On the wall clock they are one, so both together would be a busy hour that
/// never was.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Hour {
    /// Nobody said: contacts of that hour are refused.
    #[default]
    Refuse,
    /// The first, before the clock went back; the second is left out.
    First,
    /// The second; the first is left out.
    Second,
}

/// Not a zone.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("unknown time zone “{found}”; use a name such as Asia/Shanghai or Europe/Berlin, or an offset such as +08:00")]
pub struct ZoneError {
    found: String,
}

impl FromStr for Zone {
    type Err = ZoneError;

    fn from_str(text: &str) -> Result<Self, ZoneError> {
        let rules = calendar::zone(text).ok_or_else(|| ZoneError { found: text.chars().take(40).collect() })?;
        Ok(Self { rules: Some(rules), hour: Hour::Refuse })
    }
}

/// Why a moment is none on the centre's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoMoment {
    /// It cannot be read.
    Text,
    /// The clock showed it twice.
    Twice,
    /// The clock never showed it.
    Never,
    /// It is of the hour that does not count.
    Other,
}

/// The clock on the wall when a contact began. The contact keeps it to its end, so that lengths stay what they were.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wall {
    offset_ms: i64,
}

impl Wall {
    /// What it shows at a moment of universal time, in milliseconds.
    pub fn shows(self, universal_ms: i64) -> At {
        At(universal_ms.saturating_add(self.offset_ms))
    }
}

impl Zone {
    /// With this hour of two equal ones.
    #[must_use]
    pub fn with_hour(self, hour: Hour) -> Self {
        Self { hour, ..self }
    }

    /// The local time at a moment of universal time, in milliseconds.
    pub fn local(&self, universal_ms: i64) -> At {
        let offset = self.rules.as_ref().zip(Timestamp::from_millisecond(universal_ms).ok()).map(|(rules, at)| rules.to_offset(at));
        At(universal_ms.saturating_add(offset.map_or(0, |offset| i64::from(offset.seconds()) * 1_000)))
    }

    /// The clock on the wall at a moment of universal time, in milliseconds.
    ///
    /// # Errors
    /// [`NoMoment::Twice`], [`NoMoment::Other`].
    pub(super) fn wall(&self, universal_ms: i64) -> Result<Wall, NoMoment> {
        let Some((rules, at)) = self.rules.as_ref().zip(Timestamp::from_millisecond(universal_ms).ok()) else {
            return Ok(Wall { offset_ms: 0 });
        };
        let offset = rules.to_offset(at);
        if let AmbiguousOffset::Fold { before, .. } = rules.to_ambiguous_timestamp(offset.to_datetime(at)).offset() {
            match self.hour {
                Hour::Refuse => return Err(NoMoment::Twice),
                Hour::First if offset != before => return Err(NoMoment::Other),
                Hour::Second if offset == before => return Err(NoMoment::Other),
                Hour::First | Hour::Second => {}
            }
        }
        Ok(Wall { offset_ms: i64::from(offset.seconds()) * 1_000 })
    }

    /// Universal time, in milliseconds, when the centre's clock showed this.
    fn universal(&self, local: DateTime) -> Result<i64, NoMoment> {
        let since = |local: DateTime| {
            let since = local.duration_since(date(1970, 1, 1).at(0, 0, 0, 0));
            i64::try_from(since.as_millis()).map_err(|_| NoMoment::Text)
        };
        let Some(rules) = &self.rules else { return since(local) };
        let offset = match (rules.to_ambiguous_timestamp(local).offset(), self.hour) {
            (AmbiguousOffset::Unambiguous { offset }, _) => offset,
            (AmbiguousOffset::Gap { .. }, _) => return Err(NoMoment::Never),
            (AmbiguousOffset::Fold { .. }, Hour::Refuse) => return Err(NoMoment::Twice),
            (AmbiguousOffset::Fold { before, .. }, Hour::First) => before,
            (AmbiguousOffset::Fold { after, .. }, Hour::Second) => after,
        };
        Ok(since(local)? - i64::from(offset.seconds()) * 1_000)
    }
}

/// With slashes, as spreadsheets write dates in China.
const SLASHED: [&str; 3] = ["%Y/%m/%d %H:%M:%S%.f", "%Y/%m/%d %H:%M:%S", "%Y/%m/%d %H:%M"];

/// Reads a moment as milliseconds of universal time; one that the zone does not know is taken as the clock's. Years from 1900 to 2199.
pub(super) fn parse(text: &str, zone: &Zone) -> Result<i64, NoMoment> {
    let text = text.trim();
    if let Some(local) = text.parse().ok().and_then(calendar::serial_date) {
        return believed(zone.universal(local)?);
    }
    if let Some(seconds) = number(text) {
        return believed((seconds * 1_000.0) as i64);
    }
    let universal = text.strip_suffix(['Z', 'z']);
    let bare = universal.unwrap_or(text);
    let (local, offset) = if bare.contains('/') {
        (SLASHED.iter().find_map(|format| DateTime::strptime(format, bare).ok()).ok_or(NoMoment::Text)?, None)
    } else {
        let offset = Pieces::parse(bare).ok().and_then(|pieces| pieces.to_numeric_offset());
        (bare.parse().map_err(|_| NoMoment::Text)?, offset.filter(|_| zone.rules.is_some()))
    };
    let offset = if universal.is_some() { Some(Offset::UTC) } else { offset };
    believed(match offset {
        Some(offset) => Zone::default().universal(local)? - i64::from(offset.seconds()) * 1_000,
        None => zone.universal(local)?,
    })
}

/// Seconds since 1970, plain digits with at most one point; short numbers are no moment.
fn number(text: &str) -> Option<f64> {
    let digits = text.len() >= 9 && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let value: f64 = text.parse().ok().filter(|value| digits && *value >= 1e8)?;
    // From here on it can only be milliseconds.
    Some(if value >= 1e11 { value / 1_000.0 } else { value })
}

fn believed(universal_ms: i64) -> Result<i64, NoMoment> {
    // 1900-01-01 and 2200-01-01.
    Some(universal_ms).filter(|ms| (-2_208_988_800_000..7_258_118_400_000).contains(ms)).ok_or(NoMoment::Text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What the clock showed when a contact began then.
    fn shown(text: &str, zone: &Zone) -> Result<i64, NoMoment> {
        let universal = parse(text, zone)?;
        Ok(zone.wall(universal)?.shows(universal).0)
    }

    #[test]
    fn moments_as_they_are_written() {
        let noon = Ok(1_794_398_400_000);
        for zone in ["+08:00", "Asia/Shanghai"] {
            let shanghai: Zone = zone.parse().expect("a zone");
            for text in [
                "2026-11-11 12:00:00",
                "2026-11-11T12:00",
                "2026-11-11T12:00:00.000",
                "2026/11/11 12:00",
                "2026/11/11 12:00:00",
                "2026-11-11T12:00:00+08:00",
                "2026-11-11T04:00:00+00:00",
                "2026-11-11T04:00:00Z",
                "1794369600",
                "1794369600000",
                "46337.50000000",
            ] {
                assert_eq!(shown(text, &shanghai), noon, "{text}");
            }
        }
        assert_eq!(shown("2026-11-11T12:00:00+08:00", &Zone::default()), noon, "the wall clock beside an offset");
        for text in
            ["", "noon", "11/11/2026 12:00", "2026-13-01 00:00", "2026-11-11 25:00", "-1794369600", "12", "99999999999999999"]
        {
            assert_eq!(parse(text, &Zone::default()), Err(NoMoment::Text), "{text}");
        }
    }

    /// Berlin, 2026: clocks went forward on 29 March at 02:00 and back on 25 October at 03:00.
    #[test]
    fn an_hour_that_was_shown_twice_is_never_two_hours_in_one() {
        let berlin: Zone = "Europe/Berlin".parse().expect("a zone");
        let at = |text| shown(text, &berlin.clone()).map(|ms| ms / 3_600_000 % 24);
        assert_eq!([at("2026-01-15T08:00:00Z"), at("2026-07-15T08:00:00Z")], [Ok(9), Ok(10)]);
        assert_eq!(at("2026-03-29 02:30"), Err(NoMoment::Never));
        for (text, first, second) in [
            ("2026-10-25T00:30:00Z", Ok(2), Err(NoMoment::Other)),
            ("2026-10-25T01:30:00Z", Err(NoMoment::Other), Ok(2)),
            ("2026-10-25T02:30:00+01:00", Err(NoMoment::Other), Ok(2)),
            ("2026-10-25 02:30", Ok(2), Ok(2)),
        ] {
            let of = |hour| shown(text, &berlin.clone().with_hour(hour)).map(|ms| ms / 3_600_000 % 24);
            assert_eq!([of(Hour::Refuse), of(Hour::First), of(Hour::Second)], [Err(NoMoment::Twice), first, second], "{text}");
        }
    }

    #[test]
    fn zones_as_they_are_written() {
        for text in ["-03:30", "+14:00", "asia/shanghai", "UTC"] {
            assert!(text.parse::<Zone>().is_ok(), "{text}");
        }
        for text in ["", "8", "+8:00", "+15:00", "+08:60", "Berlin", "＋08:00"] {
            assert!(text.parse::<Zone>().is_err(), "{text}");
        }
    }
}
