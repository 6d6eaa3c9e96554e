//! Cuts a range of time into the intervals of a report, by the clock of a time zone.

use crate::Error;
use jiff::tz::TimeZone;
use jiff::{ToSpan, ZonedDateTime};
use tidegate_model::Timestamp;

/// Intervals in one report.
const PERIODS_MAX: usize = 10_000;

/// The length of an interval. Days, weeks and months follow the calendar, so a day may have 23 or 25 hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Interval {
    /// So many minutes; they divide an hour.
    Minutes(i8),
    /// From midnight.
    Day,
    /// From Monday.
    Week,
    /// From the first.
    Month,
}

impl Interval {
    /// Each with its name.
    pub const ALL: [(&str, Self); 7] = [
        ("5m", Self::Minutes(5)),
        ("15m", Self::Minutes(15)),
        ("30m", Self::Minutes(30)),
        ("1h", Self::Minutes(60)),
        ("day", Self::Day),
        ("week", Self::Week),
        ("month", Self::Month),
    ];

    /// The first boundary after a time.
    fn next(self, time: &ZonedDateTime) -> Result<ZonedDateTime, jiff::Error> {
        let day = match self {
            Self::Minutes(minutes) => {
                let past_ms =
                    (i64::from(time.minute() % minutes) * 60 + i64::from(time.second())) * 1_000 + i64::from(time.millisecond());
                return time.checked_add((i64::from(minutes) * 60_000 - past_ms).milliseconds());
            }
            Self::Day => time.date().tomorrow()?,
            Self::Week => time.date().nth_weekday(1, jiff::civil::Weekday::Monday)?,
            Self::Month => time.date().last_of_month().tomorrow()?,
        };
        day.to_zoned_datetime(time.time_zone().clone())
    }
}

/// The starts of the intervals from `from` on, and last `to`. The first and the last interval may be partial.
///
/// # Errors
/// The range is empty, or has too many intervals.
pub fn boundaries(from: Timestamp, to: Timestamp, interval: Option<Interval>, zone: &TimeZone) -> Result<Vec<Timestamp>, Error> {
    if to <= from {
        return Err(Error::Invalid { field: "to", what: "must be later than `from`".into() });
    }
    let mut found = vec![from];
    let mut time = jiff::Timestamp::from_millisecond(from.0.cast_signed()).map(|from| from.to_zoned_datetime(zone.clone())).ok();
    while let Some(next) = time.zip(interval).and_then(|(time, interval)| interval.next(&time).ok()) {
        let at = Timestamp(next.timestamp().as_millisecond().cast_unsigned());
        if at >= to {
            break;
        }
        if found.len() == PERIODS_MAX {
            let what = format!("a report has at most {PERIODS_MAX} intervals; choose a longer one, or a shorter range");
            return Err(Error::Invalid { field: "interval", what });
        }
        found.push(at);
        time = Some(next);
    }
    found.push(to);
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minutes(zone: &str, from: &str, to: &str, interval: Interval) -> Result<Vec<u64>, Error> {
        let zone = TimeZone::get(zone).expect("a zone");
        let at = |text: &str| {
            text.parse::<jiff::civil::DateTime>().and_then(|time| time.to_zoned_datetime(zone.clone())).expect("a time")
        };
        let [from, to] = [from, to].map(|text| Timestamp(at(text).timestamp().as_millisecond().cast_unsigned()));
        Ok(boundaries(from, to, Some(interval), &zone)?.windows(2).map(|pair| pair[1].since(pair[0]).0 / 60_000).collect())
    }

    #[test]
    fn days_on_which_the_clocks_change_have_their_real_length() {
        assert_eq!(minutes("Europe/Berlin", "2026-03-28", "2026-03-31", Interval::Day), Ok(vec![1_440, 1_380, 1_440]));
        assert_eq!(minutes("America/New_York", "2026-11-01", "2026-11-02", Interval::Minutes(60)), Ok(vec![60; 25]));
        assert_eq!(minutes("America/New_York", "2026-03-08", "2026-03-09", Interval::Minutes(15)), Ok(vec![15; 92]));
        // Midnight does not exist on the second day.
        assert_eq!(minutes("America/Santiago", "2026-09-05", "2026-09-08", Interval::Day), Ok(vec![1_440, 1_380, 1_440]));
    }

    #[test]
    fn intervals_follow_the_local_clock_and_calendar() {
        assert_eq!(minutes("Asia/Kolkata", "2026-01-01T09:20", "2026-01-01T11:10", Interval::Minutes(60)), Ok(vec![40, 60, 10]));
        assert_eq!(
            minutes("Asia/Shanghai", "2026-11-11", "2026-11-24", Interval::Week),
            Ok([5, 7, 1].map(|days| days * 1_440).into())
        );
        assert_eq!(minutes("UTC", "2026-01-31", "2026-03-02", Interval::Month), Ok([1, 28, 1].map(|days| days * 1_440).into()));
        assert!(matches!(
            minutes("UTC", "2026-01-01", "2027-01-01", Interval::Minutes(5)),
            Err(Error::Invalid { field: "interval", .. })
        ));
    }
}
