//! Any file with a roster, rewritten as the plain CSV that the planner checks.
//!
//! A row is one activity, or a whole shift with its breaks in further columns.

mod breaks;
mod marks;

use crate::intake::ReadError;
use crate::moment::{Moment, Written};
use crate::problem::{Fault, Problem};
use crate::table::cell::is_placeholder;
use crate::table::names::{key, listed};
use crate::table::{Options, Row, Source, Table, Understood, any_of, dates, note};
use jiff::SignedDuration;
use jiff::civil::Date;
use marks::Marks;

const AGENT: &[&str] = &["agent", "agent name", "name", "employee", "坐席", "座席", "姓名", "员工"];
const GROUP: &[&str] = &["group", "team", "组", "班组", "技能组"];
const ACTIVITY: &[&str] = &["activity", "活动"];
const START: &[&str] = &["start", "start time", "shift start", "from", "shift", "开始", "开始时间", "上班", "上班时间", "班次"];
const END: &[&str] = &["end", "end time", "shift end", "finish", "until", "to", "结束", "结束时间", "下班", "下班时间"];
const DATE: &[&str] = &["date", "day", "日期"];
const STATUS: &[&str] = &["status", "状态"];
const WORKING: &str = "working work scheduled planned confirmed published approved active present 上班 出勤 正常";
/// What stands in place of a shift's start on a day off.
const OFF: &str = "off dayoff rest leave holiday vacation pto sick absent cancelled 病假 缺勤 休 休息 休假 请假";

/// What the scenario says where the file does not.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Defaults {
    /// The offset of times that have none.
    pub offset_s: i32,
    /// The only group.
    pub group: Option<String>,
    /// The only day, as `2026-11-11`.
    pub date: Option<String>,
}

/// A roster as `agent,group,activity,start,end`.
#[derive(Debug)]
#[non_exhaustive]
pub struct Plain {
    /// The CSV.
    pub text: String,
    /// How the file was read.
    pub understood: Understood,
    /// Each record's line in `text`, and in the file.
    lines: Vec<(u64, u64)>,
}

impl Plain {
    /// The file's line that a line of the text came from.
    pub fn line_in_file(&self, line: u64) -> u64 {
        self.lines[..self.lines.partition_point(|(own, _)| *own <= line)].last().map_or(line, |(_, in_file)| *in_file)
    }
}

/// As [`read`], where the file has its groups and dates. Each row stays on its line, unless earlier rows have breaks.
///
/// # Errors
/// [`ReadError`]: the first row that cannot be read.
pub fn as_csv(source: &mut Source, options: &Options, offset_s: i32, bytes_max: usize) -> Result<(String, Understood), ReadError> {
    read(source, options, &Defaults { offset_s, ..Defaults::default() }, bytes_max).map(|plain| (plain.text, plain.understood))
}

/// Reads a roster.
///
/// `start` and `end` may be times of day, or one range; an end that is not after its start is then on the next day. Without an
/// activity column every row is work. Reading stops past `bytes_max`.
///
/// # Errors
/// [`ReadError`]: the first row that cannot be read.
pub fn read(source: &mut Source, options: &Options, defaults: &Defaults, bytes_max: usize) -> Result<Plain, ReadError> {
    let is_listed = any_of(&[AGENT, GROUP, ACTIVITY, START, END, DATE, STATUS]);
    let mut table = source.find(options, &[], &|name| is_listed(name) || breaks::is_known(name))?;
    let agent = table.require(AGENT)?;
    let group = if defaults.group.is_some() { table.column(GROUP)? } else { Some(table.require(GROUP)?) };
    let (times, activity) = (Times::find(&mut table, defaults)?, table.column(ACTIVITY)?);
    // Whatever its header, a column that calls somebody absent says who works.
    let names_absence = |at: &usize| table.is_free(*at) && table.sample().any(|row| listed(OFF, &key(row.found(*at))));
    let unnamed = (0..table.names().len()).filter(|at| !breaks::is_known(&table.names()[*at])).find(names_absence);
    if let Some(status) = table.column(STATUS)?.or(unnamed) {
        table.assign(status, "status");
        table.close(status, Problem::Status, |text| listed(WORKING, &key(text)));
        table.leave_out(status, note!("off or absent", "休息或缺勤"), |text| listed(OFF, &key(text)));
    }
    let breaks = breaks::find(&mut table)?;
    let mut marks = Marks::of_free_columns(&table);
    table.compare_spellings(agent);
    let (mut text, mut lines, mut line) = ("agent,group,activity,start,end\n".to_owned(), Vec::new(), 2);
    let mut local = false;
    while text.len() <= bytes_max {
        let Some(row) = table.next_row()? else { break };
        let Some((from, until)) = times.read(&row)? else { continue };
        marks.see(&row);
        local |= matches!(from, Written::Local(_)) || matches!(until, Written::Local(_));
        let [from, until] = [from, until].map(|written| match written {
            Written::Exact(moment) => moment,
            Written::Local(clock) => dates::with_offset(clock, defaults.offset_s),
        });
        let shift = (from.local_s().rem_euclid(86_400) as u32, u32::try_from(until.utc_s - from.utc_s).unwrap_or(0));
        let mut away = Vec::new();
        for one in &breaks {
            away.extend(one.within(&row, shift)?.map(|(leaves, returns)| (leaves, returns, one.activity())));
        }
        away.sort_unstable();
        let what = if activity.is_some() { row.text(activity)?.unwrap_or_default().to_lowercase() } else { "work".to_owned() };
        let (mut spells, mut begins) = (Vec::new(), from);
        for &(leaves, returns, instead) in &away {
            let [leaves, returns] = [leaves, returns].map(|after| from.later(i64::from(after)));
            spells.extend((begins.utc_s < leaves.utc_s).then_some((what.as_str(), begins, leaves)));
            spells.push((instead, leaves, returns));
            begins = returns;
        }
        spells.extend((away.is_empty() || begins.utc_s < until.utc_s).then_some((what.as_str(), begins, until)));
        let group = if group.is_some() { row.text(group)? } else { defaults.group.as_deref() };
        for (what, from, until) in spells {
            let fields =
                [row.text(agent)?.unwrap_or_default(), group.unwrap_or_default(), what, &from.to_string(), &until.to_string()];
            let record = fields.map(|field| format!("\"{}\"", field.replace('"', "\"\""))).join(",") + "\n";
            text.extend(std::iter::repeat_n('\n', (row.line().saturating_sub(line) as usize).min(bytes_max)));
            lines.push((line.max(row.line()), row.line()));
            line = line.max(row.line()) + record.matches('\n').count() as u64;
            text.push_str(&record);
        }
    }
    marks.assume(&mut table);
    if activity.is_none() && breaks.is_empty() {
        table.note(note!("no activity column: every row is work", "没有活动列：每行均按工作计"));
    }
    if local {
        let shown = Moment { utc_s: 0, offset_s: defaults.offset_s }.to_string();
        let offset = shown.get(19..).filter(|offset| *offset != "Z").unwrap_or("+00:00");
        table.note(note!("times without an offset are taken as {offset}", "未注明时差的时间按 {offset} 计"));
    }
    Ok(Plain { text, understood: table.understood(), lines })
}

/// Where a row has its start and its end.
struct Times {
    start: usize,
    /// None if `start` is a range.
    end: Option<usize>,
    day: Day,
}

enum Day {
    /// Start and end are timestamps.
    Included,
    Column(usize),
    Only(Date),
}

fn is_off(row: &Row, start: usize) -> bool {
    is_placeholder(row.found(start)) || listed(OFF, &key(row.found(start)))
}

impl Times {
    fn find(table: &mut Table<'_>, defaults: &Defaults) -> Result<Self, Fault> {
        let start = table.require(START)?;
        let any =
            |test: &dyn Fn(&Row) -> bool| table.sample().any(test) && table.mostly(start, |row| test(row) || is_off(row, start));
        let is_range = any(&|row| dates::range_ms(row.found(start)).is_some());
        let is_time = is_range || any(&|row| row.time_ms(start).is_ok());
        let end = if is_range { None } else { Some(table.require(END)?) };
        let day = match defaults.date.as_deref().and_then(|date| date.parse().ok()) {
            _ if !is_time => Day::Included,
            Some(only) => table.column(DATE)?.map_or(Day::Only(only), Day::Column),
            None => Day::Column(table.require(DATE)?),
        };
        Ok(Self { start, end, day })
    }

    /// `None` for a day off.
    fn read(&self, row: &Row) -> Result<Option<(Written, Written)>, Fault> {
        let missing = |column| row.fault(column, Problem::Missing);
        if !row.found(self.start).is_empty() && is_off(row, self.start) {
            return Ok(None);
        }
        let date = match self.day {
            Day::Included => {
                let stamp = |column| row.timestamp(column)?.ok_or_else(|| missing(column));
                return Ok(Some((stamp(Some(self.start))?, stamp(self.end)?)));
            }
            Day::Column(date) => row.date(date)?.ok_or_else(|| missing(Some(date)))?,
            Day::Only(date) => date,
        };
        let time = |column| row.time(column)?.ok_or_else(|| missing(column));
        let (from, until) = match self.end {
            Some(_) => (time(Some(self.start))?, time(self.end)?),
            None => row.time_range(self.start)?.ok_or_else(|| missing(Some(self.start)))?,
        };
        let [from, until] = [from, until].map(|seconds| dates::at(date, seconds * 1_000));
        let until = if until <= from { until.saturating_add(SignedDuration::from_hours(24)) } else { until };
        Ok(Some((Written::Local(from), Written::Local(until))))
    }
}
