//! Moments with their offset, local times of a named zone, and the two nights a year in which those are not the same.
//!
//! A local time becomes a moment by the rules of its zone, which come with the program, not with the machine. An hour that the
//! clock showed twice is refused until somebody says which one it is ([`Hour`]); an hour that it never showed is a fault. Nothing
//! is guessed: the year stands first, a time without a zone has none. What a spreadsheet stores as a number of days is read too.

use crate::problem::Problem;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time, date};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::str::FromStr;
use thiserror::Error;
pub(crate) use tidegate_sim::calendar::serial_date as serial;

/// Years that are believed.
pub(crate) const YEARS: std::ops::RangeInclusive<i16> = 1970..=2199;
/// Moments of doubled hours that are remembered, so that each is used twice at most.
const DOUBLED_MAX: usize = 1_000_000;

/// A moment, to the second, and the offset from universal time that its clock had.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// Seconds since 1970 in universal time.
    pub utc_s: i64,
    /// The clock's offset from it, in seconds.
    pub offset_s: i32,
}

impl Moment {
    /// What the clock showed, as seconds since 1970 on that clock.
    pub fn local_s(self) -> i64 {
        self.utc_s + i64::from(self.offset_s)
    }

    /// So much later, on a clock that is not moved in between.
    #[must_use]
    pub fn later(self, seconds: i64) -> Self {
        Self { utc_s: self.utc_s + seconds, ..self }
    }

    /// The same moment in universal time.
    #[must_use]
    pub fn universal(self) -> Self {
        Self { offset_s: 0, ..self }
    }

    /// The date and time on its clock.
    pub fn clock(self) -> DateTime {
        let epoch = date(1970, 1, 1).at(0, 0, 0, 0);
        epoch.saturating_add(jiff::SignedDuration::from_secs(self.local_s()))
    }
}

/// As RFC 3339, with the offset.
impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clock = self.clock();
        write!(f, "{}T{:02}:{:02}:{:02}", clock.date(), clock.hour(), clock.minute(), clock.second())?;
        if self.offset_s == 0 {
            return f.write_str("Z");
        }
        let (sign, minutes) = (if self.offset_s < 0 { '-' } else { '+' }, self.offset_s.unsigned_abs() / 60);
        write!(f, "{sign}{:02}:{:02}", minutes / 60, minutes % 60)
    }
}

/// A time zone: a name of the IANA database, or a fixed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    name: String,
    rules: TimeZone,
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
        let rules = tidegate_sim::calendar::zone(text).ok_or_else(|| ZoneError { found: text.chars().take(40).collect() })?;
        let name = rules.iana_name().unwrap_or(text).to_owned();
        Ok(Self { name, rules })
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl Zone {
    /// The moment on this zone's clock.
    pub fn at(&self, utc_s: i64) -> Moment {
        let offset_s = Timestamp::from_second(utc_s).map_or(0, |moment| self.rules.to_offset(moment).seconds());
        Moment { utc_s, offset_s }
    }

    /// What a local time can mean: none, one or two moments, the earlier one first.
    pub(crate) fn moments(&self, local: DateTime) -> (Option<Moment>, Option<Moment>) {
        let with = |offset: Offset| {
            let moment = offset.to_timestamp(local).ok()?;
            Some(Moment { utc_s: moment.as_second(), offset_s: offset.seconds() })
        };
        match self.rules.to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => (with(offset), None),
            AmbiguousOffset::Gap { .. } => (None, None),
            AmbiguousOffset::Fold { before, after } => (with(before), with(after)),
        }
    }
}

/// How long an interval is that begins at `start` and ends when the clock shows `end`: the least that can be meant, since an end in a
/// doubled hour can be two moments, and one in an hour that never was is written by programs that only count on the clock.
pub(crate) fn seconds_until(zone: &Zone, start: Moment, end: DateTime) -> Option<u32> {
    let (first, second) = zone.moments(end);
    let by_moments = [first, second].into_iter().flatten().map(|end| end.utc_s - start.utc_s);
    let counts_on_the_clock = first.is_none() || zone.moments(start.clock()).1.is_some();
    let on_the_clock = end.duration_since(start.clock()).as_secs();
    let lengths = by_moments.chain(counts_on_the_clock.then_some(on_the_clock));
    lengths.filter(|length| *length > 0).min().and_then(|length| u32::try_from(length).ok())
}

/// From this moment to the same time of the next day on the zone's clock: 23, 24 or 25 hours; 24 without a zone.
pub(crate) fn day_s(zone: Option<&Zone>, start: Moment) -> u32 {
    let Some(zone) = zone else { return 86_400 };
    let tomorrow = zone.at(start.utc_s).clock().saturating_add(jiff::Span::new().days(1));
    let (first, _) = zone.moments(tomorrow);
    first.and_then(|end| u32::try_from(end.utc_s - start.utc_s).ok()).unwrap_or(86_400)
}

/// Which of two equal hours of an autumn night a local time means.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Hour {
    /// Nobody said: such a time is refused.
    #[default]
    Refuse,
    /// The first, before the clock went back.
    First,
    /// The second.
    Second,
    /// Both stand in the file in order: of two equal times of a queue the first is the first hour.
    Both,
}

/// What stood in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// With an offset.
    Exact(Moment),
    /// What a clock showed.
    Local(DateTime),
}

impl Written {
    /// The date and time as written.
    pub fn clock(self) -> DateTime {
        match self {
            Self::Exact(moment) => moment.clock(),
            Self::Local(local) => local,
        }
    }
}

/// Turns local times into moments, remembering which doubled ones were used.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    /// The zone of times that name none.
    pub zone: Option<Zone>,
    /// What to do with a doubled hour.
    pub hour: Hour,
    /// For each doubled time whether it came a second time.
    doubled: BTreeMap<(String, i64), bool>,
}

impl Clock {
    /// A clock of this zone.
    pub fn new(zone: Option<Zone>, hour: Hour) -> Self {
        Self { zone, hour, doubled: BTreeMap::new() }
    }

    /// The moment that was written; `of` tells apart whose times may be equal.
    ///
    /// # Errors
    /// No zone, a doubled hour that nobody decided, an hour that never was.
    pub fn moment(&mut self, written: Written, of: &str) -> Result<Moment, Problem> {
        let zone = self.zone.take();
        let found = self.moment_in(zone.as_ref(), written, of);
        self.zone = zone;
        found
    }

    /// As [`Self::moment`], with another zone for local times.
    ///
    /// # Errors
    /// The same.
    pub fn moment_in(&mut self, zone: Option<&Zone>, written: Written, of: &str) -> Result<Moment, Problem> {
        let local = match written {
            Written::Exact(moment) => return Ok(moment),
            Written::Local(local) => local,
        };
        match zone.ok_or(Problem::Zone)?.moments(local) {
            (None, _) => Err(Problem::Skipped),
            (Some(moment), None) => Ok(moment),
            (Some(first), Some(second)) => match self.hour {
                Hour::Refuse => Err(Problem::Ambiguous),
                Hour::First => Ok(first),
                Hour::Second => Ok(second),
                Hour::Both if self.doubled.len() >= DOUBLED_MAX => Err(Problem::Pieces),
                Hour::Both => match self.doubled.entry((of.to_owned(), first.utc_s)) {
                    Entry::Vacant(entry) => {
                        entry.insert(false);
                        Ok(first)
                    }
                    Entry::Occupied(mut entry) => {
                        entry.insert(true);
                        Ok(second)
                    }
                },
            },
        }
    }

    /// A doubled time that came once though the file was said to hold both: which one it was, nobody knows.
    pub fn came_once(&self) -> Option<Moment> {
        let (_, utc_s) = self.doubled.iter().find(|(_, twice)| !**twice)?.0;
        Some(self.zone.as_ref().map_or(Moment { utc_s: *utc_s, offset_s: 0 }, |zone| zone.at(*utc_s)))
    }
}

/// Reads a moment with the year first: ISO 8601 and its cousins with a space or slashes, or a spreadsheet's number of days.
pub fn parse(text: &str) -> Option<Written> {
    let text = text.trim();
    if text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return serial(text.parse().ok()?).map(Written::Local);
    }
    // As spreadsheets write dates in China, and hours with one digit.
    let formats = ["%Y/%m/%d %H:%M:%S", "%Y/%m/%d %H:%M", "%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M"];
    if let Some(local) = formats.iter().find_map(|format| DateTime::strptime(format, text).ok()) {
        return Some(local).filter(believed).map(Written::Local);
    }
    let pieces = Pieces::parse(text).ok()?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or(Time::midnight()));
    let local = Some(local).filter(believed)?;
    let Some(offset) = pieces.to_numeric_offset() else {
        // A zone in brackets without an offset says no more than a local time.
        return pieces.time_zone_annotation().is_none().then_some(Written::Local(local));
    };
    let moment = offset.to_timestamp(local).ok()?;
    Some(Written::Exact(Moment { utc_s: moment.as_second(), offset_s: offset.seconds() }))
}

/// `yyyyMMdd HH:mm`.
pub(crate) fn compact(text: &str) -> Option<DateTime> {
    let text = text.trim();
    let plain = text.len() == 14 && text.bytes().enumerate().all(|(at, byte)| byte.is_ascii_digit() || at == 8 || at == 11);
    DateTime::strptime("%Y%m%d %H:%M", text).ok().filter(|local| plain && believed(local))
}

/// `mmddyyyy`.
pub(crate) fn american(text: &str) -> Option<Date> {
    let text = text.trim();
    let plain = text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit());
    Date::strptime("%m%d%Y", text).ok().filter(|date| plain && YEARS.contains(&date.year()))
}

fn believed(local: &DateTime) -> bool {
    YEARS.contains(&local.year())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn zone(name: &str) -> Zone {
        name.parse().expect("a zone")
    }

    fn read(text: &str, hour: Hour) -> Result<String, Problem> {
        let mut clock = Clock::new(Some(zone("Europe/Berlin")), hour);
        clock.moment(parse(text).ok_or(Problem::Moment)?, "queue").map(|moment| moment.to_string())
    }

    #[test]
    fn moments_as_they_are_written() {
        for text in [
            "2026-11-11T09:30+08:00",
            "2026-11-11 09:30:00+08:00",
            "2026-11-11T01:30:00Z",
            "2026-11-11 02:30",
            "2026/11/11 2:30",
            "2026-11-11 2:30",
            "46337.1041666667",
        ] {
            let moment = Clock::new(Some(zone("Europe/Berlin")), Hour::Refuse).moment(parse(text).expect(text), "");
            assert_eq!(moment.map(|moment| moment.utc_s), Ok(1_794_360_600), "{text}");
        }
        for text in [
            "",
            "noon",
            "11/11/2026 12:00",
            "11.11.2026",
            "2026-13-01",
            "1969-12-31",
            "2200-01-01",
            "12",
            "20261111",
            "2026-11-11 09:30[Asia/Shanghai]",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    /// Berlin, 2026: clocks went forward on 29 March at 02:00 and back on 25 October at 03:00.
    #[test]
    fn an_hour_is_never_guessed() {
        assert_eq!(read("2026-03-29 02:30", Hour::First), Err(Problem::Skipped));
        assert_eq!(read("2026-10-25 02:30", Hour::Refuse), Err(Problem::Ambiguous));
        assert_eq!(read("2026-10-25 02:30", Hour::First), Ok("2026-10-25T02:30:00+02:00".into()));
        assert_eq!(read("2026-10-25 02:30", Hour::Second), Ok("2026-10-25T02:30:00+01:00".into()));
        assert_eq!(read("2026-10-25 03:00", Hour::Refuse), Ok("2026-10-25T03:00:00+01:00".into()));
        let mut clock = Clock::new(Some(zone("Europe/Berlin")), Hour::Both);
        let mut offset = |of| clock.moment(parse("2026-10-25 02:30").expect("a time"), of).map(|moment| moment.offset_s);
        assert_eq!([offset("a"), offset("b"), offset("a"), offset("b")], [Ok(7_200), Ok(7_200), Ok(3_600), Ok(3_600)]);
        assert_eq!(Clock::default().moment(parse("2026-10-25 02:30").expect("a time"), ""), Err(Problem::Zone));
    }

    #[test]
    fn zones_as_they_are_written() {
        assert_eq!(zone("asia/shanghai").to_string(), "Asia/Shanghai");
        assert_eq!(zone("-03:30").at(0).to_string(), "1969-12-31T20:30:00-03:30");
        for text in ["", "Berlin", "+8:00", "+15:00", "+08:60", "＋08:00"] {
            assert!(text.parse::<Zone>().is_err(), "{text}");
        }
    }
}
