//! When a row begins: one timestamp, or a date and a time of day in two columns.
//!
//! Headers such as “Date”, “Time” or “Interval” do not say what they hold, so the columns' content decides.

use super::dates::{self, DAY_MS};
use super::names::folded;
use super::{Name, Row, Table, note};
use crate::intervals::UNDATED;
use crate::moment::Written;
use crate::problem::{Fault, Problem};
use jiff::civil::Time;

/// Where rows have their start.
#[derive(Clone, Copy, Debug)]
pub(crate) struct When {
    day: Day,
    clock: Option<(usize, Clock)>,
}

#[derive(Clone, Copy, Debug)]
enum Day {
    /// A date, with or without a time.
    Date(usize),
    /// `2026-04-06 08:00-08:30`.
    Ranged(usize),
    Weekday(usize),
    Missing,
}

#[derive(Clone, Copy, Debug)]
enum Clock {
    /// A time of day or a range.
    Time,
    /// Intervals of so many seconds, numbered from 0.
    Slot(u32),
    /// `830` for 08:30.
    Digits,
}

/// Minutes in a header such as `slot6min`.
pub(crate) fn slot_minutes(name: &Name) -> Option<u32> {
    let rest = ["slot", "interval", "period"].iter().find_map(|word| name.key.strip_prefix(word))?;
    rest.strip_suffix("min")?.parse().ok().filter(|minutes| (1..=720).contains(minutes))
}

impl When {
    /// Finds the start among the free columns in these tiers of names. `slot_s` is the length of numbered intervals, if given.
    pub fn find(table: &mut Table<'_>, role: &str, tiers: &[&str], slot_s: Option<u32>) -> Result<Option<Self>, Fault> {
        let rank = |(at, name): (usize, &Name)| {
            let tier = tiers.iter().position(|tier| name.is_in(tier)).or(slot_minutes(name).map(|_| tiers.len()))?;
            table.is_free(at).then_some((!name.mapped, tier, at))
        };
        let mut ranked: Vec<_> = table.names().iter().enumerate().filter_map(rank).collect();
        ranked.sort_unstable();
        let columns: Vec<usize> = ranked.iter().map(|(.., at)| *at).collect();
        let same = |pair: &&[usize]| table.names()[pair[0]].key == table.names()[pair[1]].key;
        if let Some(pair) = columns.windows(2).next().filter(same) {
            return Err(table.header_fault(&table.names()[pair[1]].text, Problem::Twice));
        }
        let is_dated = |at: &usize| table.mostly(*at, |row| row.stamp(*at) != Err(Problem::Moment));
        let clock = columns.iter().find_map(|at| Some((*at, clock_of(table, *at, slot_s)?)));
        // Beside a column of times, a few dates that have a time of their own are still dates.
        let has_time = |at: &usize| {
            let is_timed = |row: &Row| row.stamp(*at).is_ok_and(|own| own.clock().time() != Time::midnight());
            if clock.is_some_and(|(other, _)| other != *at) { table.mostly(*at, is_timed) } else { table.sample().any(is_timed) }
        };
        let dated = || columns.iter().copied().filter(is_dated);
        let weekday = || columns.iter().find(|at| table.mostly(**at, |row| dates::weekday(row.found(**at)).is_some()));
        let when = match (columns.iter().find(|at| is_ranged(table, **at)), dated().find(has_time), dated().next(), clock) {
            (Some(at), ..) => Self { day: Day::Ranged(*at), clock: None },
            (_, Some(at), ..) => Self { day: Day::Date(at), clock: None },
            (_, _, Some(at), clock) => Self { day: Day::Date(at), clock },
            (.., Some(_)) => Self { day: weekday().map_or(Day::Missing, |at| Day::Weekday(*at)), clock },
            // Its rows will say what is wrong with them.
            _ => match columns.first() {
                Some(at) => Self { day: Day::Date(*at), clock: None },
                None => return Ok(None),
            },
        };
        if let Day::Date(at) | Day::Ranged(at) | Day::Weekday(at) = when.day {
            table.assign(at, if when.clock.is_some() { "date" } else { role });
            if table.mostly(at, |row| row.decimal(at).is_ok_and(|days| days.split('.').next().is_some_and(|days| days.len() == 5)))
            {
                table.note(note!("dates are spreadsheet serial numbers", "日期为电子表格的序列号"));
            }
        }
        if let Some((at, clock)) = when.clock {
            table.assign(at, "time");
            if let Clock::Slot(seconds) = clock {
                let (name, minutes) = (table.names()[at].text.clone(), seconds / 60);
                table.note(note!(
                    "{name} counts {minutes}-minute intervals from 0 at midnight",
                    "{name} 是 {minutes} 分钟时段的序号，零点为 0"
                ));
            }
        }
        Ok(Some(when))
    }

    /// Whether rows have a date.
    pub fn is_dated(self) -> bool {
        matches!(self.day, Day::Date(_) | Day::Ranged(_))
    }

    /// The column that holds the whole timestamp, if there is one.
    pub fn single(self) -> Option<usize> {
        match (self.day, self.clock) {
            (Day::Date(at), None) => Some(at),
            _ => None,
        }
    }

    /// The column that faults about the start point to.
    pub fn column(self) -> usize {
        match (self.clock, self.day) {
            (Some((at, _)), _) | (_, Day::Date(at) | Day::Ranged(at) | Day::Weekday(at)) => at,
            (None, Day::Missing) => 0,
        }
    }

    /// A row's start, and its length in seconds if that is written too. The error has the column.
    pub fn read(self, row: &Row) -> Result<(Written, Option<u32>), (usize, Problem)> {
        let text = |at| {
            row.raw(at).and_then(|text| if text.is_empty() { Err(Problem::Missing) } else { Ok(text) }).map_err(|why| (at, why))
        };
        let date = match self.day {
            Day::Date(at) => {
                let written = text(at).and_then(|_| row.stamp(at).map_err(|problem| (at, problem)))?;
                if self.clock.is_none() {
                    return Ok((written, None));
                }
                written.clock().date()
            }
            Day::Ranged(at) => {
                let text = folded(text(at)?);
                let (date, range) = dates::split(&text);
                let date = row.stamp_of(date).map_err(|problem| (at, problem))?.clock().date();
                let range = dates::range_ms(range).ok_or((at, Problem::Time))?;
                return Ok((Written::Local(dates::at(date, range.0)), Some(length_s(range))));
            }
            Day::Weekday(at) => {
                let days = dates::weekday(text(at)?).ok_or((at, Problem::Moment))?;
                UNDATED.saturating_add(jiff::Span::new().days(days as i64))
            }
            Day::Missing => UNDATED,
        };
        let Some((at, clock)) = self.clock else { return Err((0, Problem::Missing)) };
        let text = text(at)?;
        let found = match clock {
            Clock::Time => {
                dates::range_ms(text).map(|range| (range.0, Some(length_s(range)))).or_else(|| Some((row.time_ms(at).ok()?, None)))
            }
            Clock::Slot(seconds) => whole(row, at).and_then(|slot| slot.checked_mul(seconds * 1_000)).map(|ms| (ms, Some(seconds))),
            Clock::Digits => whole(row, at)
                .filter(|hhmm| hhmm % 100 < 60 && *hhmm <= 2_400)
                .map(|hhmm| ((hhmm / 100 * 60 + hhmm % 100) * 60_000, None)),
        };
        let (ms, length_s) = found.filter(|(ms, _)| *ms <= DAY_MS).ok_or((at, Problem::Time))?;
        let local = dates::at(date, ms);
        let utc = row.is_utc(at) || matches!(self.day, Day::Date(day) if row.is_utc(day));
        Ok((if utc { Written::Exact(dates::with_offset(local, 0)) } else { Written::Local(local) }, length_s))
    }
}

fn whole(row: &Row, column: usize) -> Option<u32> {
    row.decimal(column).ok().and_then(|text| text.strip_suffix(".0").unwrap_or(&text).parse().ok())
}

fn clock_of(table: &Table<'_>, at: usize, slot_s: Option<u32>) -> Option<Clock> {
    let name = &table.names()[at];
    if !table.mostly(at, |row| whole(row, at).is_some()) {
        return table.mostly(at, |row| row.time_ms(at).is_ok() || dates::range_ms(row.found(at)).is_some()).then_some(Clock::Time);
    }
    let numbers = || table.sample().filter_map(|row| whole(row, at));
    let (least, most) = (numbers().min()?, numbers().max()?);
    if name.is_in("hour hourofday hr 小时 时") {
        return Some(Clock::Slot(3_600));
    }
    if most >= 100 && least < most && most <= 2_400 && numbers().all(|hhmm| hhmm % 100 < 60 && hhmm % 5 == 0) {
        return Some(Clock::Digits);
    }
    // Without a 0 the numbers may start from 0 or from 1.
    slot_minutes(name)
        .map(|minutes| minutes * 60)
        .or(slot_s)
        .filter(|seconds| least == 0 && most > 0 && *seconds <= 43_200)
        .map(Clock::Slot)
}

/// Whether the `-08:30` of `2026-04-06 08:00-08:30` is an end, not an offset: in most rows it is shortly after the start.
fn is_ranged(table: &Table<'_>, at: usize) -> bool {
    let range = |row: &Row| {
        let text = folded(row.found(at));
        let (date, range) = dates::split(&text);
        dates::range_ms(range).filter(|_| !date.is_empty() && text[date.len()..].starts_with(' '))
    };
    let ends = || table.sample().filter_map(range).map(|(_, end)| end);
    let shortly = table.mostly(at, |row| range(row).is_some_and(|range| length_s(range) <= 3_600));
    // An offset is the same in row after row.
    shortly && (ends().min() != ends().max() || table.mostly(at, |row| range(row).is_some_and(|(_, end)| end % 3_600_000 != 0)))
}

/// The length of a range; `08:00-08:14` and `08:00:00-08:14:59` include their end.
fn length_s((from, until): (u32, u32)) -> u32 {
    let seconds = (if until > from { until - from } else { until + DAY_MS - from }) / 1_000;
    match seconds % 300 {
        240 => seconds + 60,
        299 => seconds + 1,
        _ => seconds,
    }
}
