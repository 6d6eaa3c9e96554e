//! Interval files, call logs and a node's queue report as the history of a forecast.

use super::{Description, Descriptions, Input};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_exchange::history::{Handled, History, fill_closed, remove_ended};
use tidegate_exchange::intake::ReadError;
use tidegate_exchange::problem::Language;
use tidegate_exchange::table::{Options, Source};
use tidegate_exchange::{ContactHistory, Kind};
use tidegate_model::spreadsheet::guarded;
use tidegate_plan::Work;
use tidegate_sim::forecast::series::Series;

/// With more invalid rows than this, a result would describe only a part of a call log.
pub const INVALID_SHARE_MAX: f64 = 0.02;

/// Each series with its handle times.
pub type Queues = Vec<(Series, Handled)>;

/// One queue in one interval of a node's report.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Contacts that asked for an agent.
    pub offered: u64,
    /// Contacts that an agent handled.
    pub handled: u64,
    /// Their handle time in all.
    pub handle_s: Option<f64>,
}

/// Whether a table holds intervals or calls, by its mapping or else by its first rows.
pub fn kind_of(source: &mut Source, options: &Options) -> Result<Kind, ReadError> {
    // Only a call log has outcomes, and words for them.
    if options.map.iter().any(|(name, _)| ["served", "left", "high", "outcome"].contains(&name.as_str())) {
        return Ok(Kind::Calls);
    }
    tidegate_exchange::kind(source, options)
}

/// The series of a call log.
pub fn contact_series(history: ContactHistory, input: &mut Input) -> Queues {
    let gaps: Vec<String> =
        history.gaps().iter().take(12).map(|(first, last)| format!("{} – {}", first.date(), last.date())).collect();
    if !gaps.is_empty() {
        let gaps = gaps.join(", ");
        input.assume(
            format!("days without any contact are missing from the log, unless you give --sparse: {gaps}"),
            format!("没有任何会话的日期视为记录缺失（给出 --sparse 则按零计）：{gaps}"),
        );
    }
    history.into_series()
}

/// The series of interval files, with zeros where the centre was closed, and their work. The error is of a cell of that work.
pub fn interval_series(history: History, input: &mut Input, lang: Language) -> Result<(Queues, Descriptions), String> {
    let channels = history.channels();
    let described = history.work().into_iter().map(|(queue, cells)| {
        let channel = channels.get(&queue).map_or("", String::as_str);
        Description::of_cells(&queue, channel, &cells, lang).map(|description| (queue, description))
    });
    let descriptions = described.collect::<Result<_, _>>()?;
    let mut series = history.into_series();
    let starts = series.iter().flat_map(|(series, _)| {
        let has_row = move |at: &usize| series.days.values().any(|counts| counts[*at].is_finite());
        (0..series.intervals()).filter(has_row).map(move |at| (series.first + at) as i64 * i64::from(series.step_s))
    });
    note_twelve_hour_clock(starts, input);
    if fill_closed(&mut series) {
        input.assume(
            "intervals that are missing on most days of their weekday, or for four weeks in a row, had no contacts".to_owned(),
            "在同一星期几的多数日期缺失、或连续四周缺失的时段，按没有会话计".to_owned(),
        );
    }
    Ok((series, descriptions))
}

/// Leaves out the queues that have ended, such as one that was renamed.
pub fn keep_live(history: &mut Vec<(Series, Handled)>, input: &mut Input) {
    for (queue, last) in remove_ended(history).into_iter().map(|(queue, last)| (queue, last.date())) {
        input.assume(
            format!("{queue} has ended, because it has no rows after {last}, and is left out"),
            format!("{queue} 在 {last} 之后没有数据，视为已停用，不予计入"),
        );
    }
}

/// Warns if intervals start at 12 and at 1, never after 12, and not in some of the hours between.
pub(super) fn note_twelve_hour_clock(local_starts_s: impl Iterator<Item = i64>, input: &mut Input) {
    let hours: BTreeSet<i64> = local_starts_s.map(|start_s| start_s.rem_euclid(86_400) / 3_600).collect();
    if hours.first() == Some(&1) && hours.last() == Some(&12) && hours.len() < 12 {
        input.assume(
            "times are on a 24-hour clock, so 1:00 is at night; if it is after noon, write 13:00 or 1:00 PM".into(),
            "时间按 24 小时制读取，1:00 是凌晨；若指下午，请写成 13:00 或 1:00 PM".into(),
        );
    }
}

/// A node's report as an interval file. `intervals` have a start and an end, and each queue's counts are by start, all in
/// milliseconds. A queue's channel has a row for every interval from the day of its first contact, and its `work` in the first.
pub fn interval_file<'a>(
    intervals: &[(i64, i64)],
    queues: &BTreeMap<(String, String), BTreeMap<i64, Counts>>,
    work: impl Fn(&str, &str) -> Option<&'a Work>,
    zone: &TimeZone,
) -> csv::Result<Vec<u8>> {
    let local = |ms: i64| Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX).to_zoned_datetime(zone.clone());
    let starts: Vec<_> = intervals.iter().map(|(start_ms, _)| local(*start_ms)).collect();
    let mut file = csv::Writer::from_writer(Vec::new());
    let is_described = queues.keys().any(|(_, channel)| !channel.is_empty());
    let described = std::iter::once("channel").chain(Work::COLUMNS).filter(|_| is_described);
    file.write_record(["queue", "interval_start", "interval_s", "offered", "handled", "handle_s"].into_iter().chain(described))?;
    for ((queue, channel), rows) in queues {
        let mut cells = work(queue, channel).map(Work::cells).unwrap_or_default();
        let first = rows.keys().next().map(|ms| local(*ms).date());
        for ((start_ms, end_ms), start) in intervals.iter().zip(&starts).filter(|(_, start)| Some(start.date()) >= first) {
            let Counts { offered, handled, handle_s } = rows.get(start_ms).copied().unwrap_or_default();
            let described = std::iter::once(channel.clone()).chain(std::mem::take(&mut cells)).filter(|_| is_described);
            let counts = [
                guarded(queue).into_owned(),
                start.strftime("%Y-%m-%dT%H:%M:%S%:z").to_string(),
                ((end_ms - start_ms) / 1_000).to_string(),
                offered.to_string(),
                handled.to_string(),
                handle_s.map_or_else(String::new, |handle_s| format!("{handle_s:.3}")),
            ];
            file.write_record(counts.into_iter().chain(described))?;
        }
    }
    file.into_inner().map_err(|error| error.into_error().into())
}
