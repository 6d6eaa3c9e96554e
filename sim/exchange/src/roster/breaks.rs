//! The breaks of a roster that has one row for each shift, in columns such as “Lunch”, “Lunch end” and “Break 2 (min)”.
//!
//! Training and meetings within a shift are written in the same way.

use crate::problem::{Fault, Problem};
use crate::table::cell::is_placeholder;
use crate::table::names::{key, listed};
use crate::table::{Name, Row, Table, note};

const MEALS: [&str; 6] = ["lunch", "meal", "dinner", "午餐", "午休", "用餐"];
const RESTS: [&str; 3] = ["break", "小休", "休息"];
/// Other time away from contacts: the activity, and its headers.
const ACTIVITIES: [(&str, &str); 2] =
    [("training", "training coaching 培训 辅导"), ("meeting", "meeting teammeeting huddle 会议 例会")];
/// What stands in place of a start where there is none.
const NONE: &str = "n no none false 否 无";
const STARTS: [&str; 9] = ["starttime", "start", "begin", "from", "out", "time", "开始时间", "开始", "时间"];
const ENDS: [&str; 8] = ["endtime", "end", "until", "to", "in", "back", "结束时间", "结束"];
const LENGTHS: [&str; 4] = ["length", "duration", "minutes", "时长"];
const DAY_S: u32 = 86_400;

/// One break's columns.
#[derive(Default)]
pub(super) struct Break {
    name: String,
    start: Option<usize>,
    end: Option<usize>,
    length: Option<usize>,
}

pub(super) fn is_known(name: &Name) -> bool {
    MEALS.iter().chain(&RESTS).any(|word| name.stem.contains(word)) || other_activity(subject(&name.stem)).is_some()
}

/// A header without its ending. The longest ending counts: “begin” is no “in”.
fn subject(stem: &str) -> &str {
    ENDS.iter()
        .chain(&LENGTHS)
        .chain(&STARTS)
        .filter_map(|word| stem.strip_suffix(word))
        .min_by_key(|name| name.len())
        .unwrap_or(stem)
}

/// The whole name must match, because “Training completed” and “Meeting room” are no times.
fn other_activity(name: &str) -> Option<&'static str> {
    let name = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    ACTIVITIES.iter().find(|(_, headers)| listed(headers, name)).map(|(activity, _)| *activity)
}

/// Finds the breaks. One with neither an end nor a length gets the usual length, which is noted.
pub(super) fn find(table: &mut Table<'_>) -> Result<Vec<Break>, Fault> {
    let mut breaks: Vec<Break> = Vec::new();
    let columns: Vec<usize> = (0..table.names().len()).filter(|at| table.is_free(*at) && is_known(&table.names()[*at])).collect();
    for at in columns {
        let Name { stem, unit, .. } = table.names()[at].clone();
        let before = |words: &[&str]| words.iter().find_map(|word| stem.strip_suffix(word));
        let name = subject(&stem);
        let place = breaks.iter().position(|one| one.name == name).unwrap_or_else(|| {
            breaks.push(Break { name: name.to_owned(), ..Break::default() });
            breaks.len() - 1
        });
        let one = &mut breaks[place];
        let (column, part) = match (before(&ENDS).filter(|own| *own == name), before(&LENGTHS).is_some() || unit.is_some()) {
            (Some(_), _) => (&mut one.end, "end"),
            (_, true) => (&mut one.length, "length"),
            _ => (&mut one.start, "start"),
        };
        *column = Some(at);
        table.assign(at, &format!("{} {part}", one.activity()));
    }
    for one in &breaks {
        let start = one.start.ok_or_else(|| {
            Fault::new(
                table.file(),
                table.place(),
                &table.names()[one.end.or(one.length).unwrap_or_default()].text,
                "",
                Problem::BreakStart,
            )
        })?;
        if one.end.or(one.length).is_none() && table.sample().any(|row| row.time_ms(start).is_ok()) {
            let (name, minutes) = (table.names()[start].text.clone(), one.usual_s() / 60);
            table.assume(note!(
                "{name} has no end or length, so it lasts {minutes} minutes",
                "{name} 没有结束时间或时长，按 {minutes} 分钟计"
            ));
        }
    }
    Ok(breaks)
}

impl Break {
    pub(super) fn activity(&self) -> &'static str {
        other_activity(&self.name).unwrap_or("break")
    }

    fn usual_s(&self) -> u32 {
        match other_activity(&self.name) {
            Some(_) => 3_600,
            None if MEALS.iter().any(|word| self.name.contains(word)) => 1_800,
            None => 900,
        }
    }

    /// Its start and end in seconds after the start of a shift, which begins at `shift.0` of the day and lasts `shift.1`.
    pub fn within(&self, row: &Row, shift: (u32, u32)) -> Result<Option<(u32, u32)>, Fault> {
        let is_none = |text: &str| text.is_empty() || is_placeholder(text) || listed(NONE, &key(text));
        let Some(start) = self.start.filter(|at| !is_none(row.found(*at))) else {
            return Ok(None);
        };
        let after = |from: u32, until: u32| (until + DAY_S - from % DAY_S) % DAY_S;
        let (from, length) = match row.time_range(start) {
            Ok(Some((from, until))) => (from, after(from, until)),
            _ => {
                let from = row.time(start)?.unwrap_or_default();
                let minutes = |at| row.duration(at, 60.0, true).ok()?.parse::<f64>().ok().filter(|seconds| *seconds >= 0.0);
                let length = match (self.end, self.length) {
                    (Some(end), _) => after(from, row.time(end)?.ok_or_else(|| row.fault(end, Problem::Missing))?),
                    (_, Some(length)) => {
                        minutes(length).ok_or_else(|| row.fault(length, Problem::Duration))?.min(DAY_S.into()) as u32
                    }
                    _ => self.usual_s(),
                };
                (from, length)
            }
        };
        let from = after(shift.0, from);
        if from + length > shift.1 {
            Err(row.fault(start, Problem::Break))
        } else {
            Ok((length > 0).then_some((from, from + length)))
        }
    }
}
