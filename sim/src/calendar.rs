//! Time zones and spreadsheet dates, as every reader of planners' files understands them.

use jiff::civil::{DateTime, date};
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};

/// A zone by its IANA name, or an offset such as `+08:00`. The rules come with the program, not with the machine.
pub fn zone(text: &str) -> Option<TimeZone> {
    fixed(text).or_else(|| TimeZoneDatabase::bundled().get(text).ok())
}

fn fixed(text: &str) -> Option<TimeZone> {
    let (sign, rest) = match text.split_at_checked(1)? {
        ("+", rest) => (1, rest),
        ("-", rest) => (-1, rest),
        _ => return None,
    };
    let (hours, minutes) = rest.split_once(':')?;
    let two = |part: &str| (part.len() == 2).then(|| part.parse::<u8>().ok()).flatten();
    let minutes = i32::from(two(hours)?) * 60 + i32::from(two(minutes).filter(|minutes| *minutes < 60)?);
    let offset = Offset::from_seconds(sign * minutes * 60).ok().filter(|_| minutes <= 14 * 60)?;
    Some(TimeZone::fixed(offset))
}

/// A spreadsheet's days since 1899-12-30, to the nearest second. Numbers outside 1970 to 2199 are not dates.
pub fn serial_date(days: f64) -> Option<DateTime> {
    let days = Some(days).filter(|days| (25_569.0..109_576.0).contains(days))?;
    date(1899, 12, 30).at(0, 0, 0, 0).checked_add(jiff::SignedDuration::from_secs(libm::round(days * 86_400.0) as i64)).ok()
}
