//! Any file with a roster, rewritten as the plain CSV that the planner checks.

use crate::intake::ReadError;
use crate::moment::{Moment, Written};
use crate::problem::{Fault, Problem};
use crate::table::{Options, Row, Source, Understood, dates, note};
use jiff::SignedDuration;

const AGENT: &[&str] = &["agent", "agent name", "name", "employee", "坐席", "座席", "姓名", "员工"];
const GROUP: &[&str] = &["group", "team", "组", "班组", "技能组"];
const ACTIVITY: &[&str] = &["activity", "活动"];
const START: &[&str] = &["start", "start time", "from", "开始", "开始时间"];
const END: &[&str] = &["end", "end time", "until", "to", "结束", "结束时间"];
const DATE: &[&str] = &["date", "day", "日期"];

/// Reads a roster as `agent,group,activity,start,end`, with each row on the line that it has in the file.
///
/// Times without an offset get `offset_s`. Beside a date column, `start` and `end` may be times of day; an end that is not after its
/// start is then on the next day. Without an activity column every row is work. Reading stops past `bytes_max`.
///
/// # Errors
/// [`ReadError`]: the first row that cannot be read.
pub fn as_csv(source: &mut Source, options: &Options, offset_s: i32, bytes_max: usize) -> Result<(String, Understood), ReadError> {
    let mut table = source.table(options, &[AGENT, GROUP, ACTIVITY, START, END, DATE])?;
    let (agent, group, start, end) = (table.require(AGENT)?, table.require(GROUP)?, table.require(START)?, table.require(END)?);
    let activity = table.column(ACTIVITY)?;
    let date = if table.mostly(start, |row| row.time_ms(start).is_ok()) { Some(table.require(DATE)?) } else { None };
    table.compare_spellings(agent);
    let (mut text, mut line, mut local) = ("agent,group,activity,start,end\n".to_owned(), 2, false);
    while text.len() <= bytes_max {
        let Some(row) = table.next_row()? else { break };
        let (from, mut until) = (written(&row, start, date)?, written(&row, end, date)?);
        if date.is_some() && until.clock() <= from.clock() {
            until = Written::Local(until.clock().saturating_add(SignedDuration::from_hours(24)));
        }
        let [from, until] = [from, until].map(|written| match written {
            Written::Exact(moment) => moment.to_string(),
            Written::Local(clock) => {
                local = true;
                dates::with_offset(clock, offset_s).to_string()
            }
        });
        let what = if activity.is_some() { row.text(activity)?.unwrap_or_default().to_lowercase() } else { "work".to_owned() };
        let fields = [row.text(agent)?.unwrap_or_default(), row.text(group)?.unwrap_or_default(), &what, &from, &until];
        let record = fields.map(|field| format!("\"{}\"", field.replace('"', "\"\""))).join(",") + "\n";
        text.extend(std::iter::repeat_n('\n', (row.line().saturating_sub(line) as usize).min(bytes_max)));
        line = line.max(row.line()) + record.matches('\n').count() as u64;
        text.push_str(&record);
    }
    if activity.is_none() {
        table.note(note!("no activity column: every row is work", "没有活动列：每行均按工作计"));
    }
    if local {
        let shown = Moment { utc_s: 0, offset_s }.to_string();
        let offset = shown.get(19..).filter(|offset| *offset != "Z").unwrap_or("+00:00");
        table.note(note!("times without an offset are taken as {offset}", "未注明时差的时间按 {offset} 计"));
    }
    Ok((text, table.understood()))
}

fn written(row: &Row, column: usize, date: Option<usize>) -> Result<Written, Fault> {
    let missing = |column| row.fault(column, Problem::Missing);
    let Some(date) = date else { return row.timestamp(column)?.ok_or_else(|| missing(column)) };
    let seconds = row.time(column)?.ok_or_else(|| missing(column))?;
    Ok(Written::Local(dates::at(row.date(date)?.ok_or_else(|| missing(date))?, seconds * 1_000)))
}
