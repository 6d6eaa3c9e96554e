//! The bank's original monthly files: seventeen tab-separated columns, with times as h:mm:ss.
//!
//! A line is rewritten in the twelve columns and then checked like any other, so both formats follow one set of rules.

use super::parse::{self, Complaint, Parsed};
use super::problem::{Field, Problem, quoted};
use std::fmt::Write;

/// The header line, exactly.
pub(super) const HEADER: &str = "vru+line\tcall_id\tcustomer_id\tpriority\ttype\tdate\tvru_entry\tvru_exit\tvru_time\tq_start\tq_exit\t\
     q_time\toutcome\tser_start\tser_exit\tser_time\tserver";
const COLUMNS: usize = 17;
const CUSTOMER_COLUMN: usize = 2;
const PRIORITY_COLUMN: usize = 3;

/// Parses a line without its line break, after repairing the two known defects that would otherwise lose a call.
///
/// # Errors
/// The first [`Complaint`] that makes the line unreadable.
pub(super) fn parse_line(bytes: &[u8], line: u32) -> Result<Parsed, Complaint> {
    let mut repairs = Vec::new();
    let repaired = std::str::from_utf8(bytes).ok().map(|text| repair(text, &mut repairs));
    let mut twelve = Vec::new();
    as_twelve(repaired.as_ref().map_or(bytes, String::as_bytes), &mut twelve).map_err(|(column, problem, found, expected)| {
        let field = match column {
            "date" => Field::Day,
            "vru_entry" => Field::VruEntryS,
            "q_start" => Field::QStartS,
            "ser_start" => Field::SerStartS,
            _ => Field::Line,
        };
        Complaint { field, problem, found, expected: expected.to_owned() }
    })?;
    let mut parsed = parse::parse_line(&twelve, line)?;
    parsed.kept.append(&mut repairs);
    Ok(parsed)
}

fn repair(line: &str, repairs: &mut Vec<Complaint>) -> String {
    let mut columns: Vec<&str> = line.split('\t').collect();
    let mut note = |field, problem, found: &str, expected: &str| {
        repairs.push(Complaint { field, problem, found: quoted(found.as_bytes()), expected: expected.to_owned() });
    };
    if columns.len() == COLUMNS - 1
        && let Some((priority, kind)) = columns[PRIORITY_COLUMN].split_once(' ')
    {
        note(Field::Priority, Problem::SpacesForTab, columns[PRIORITY_COLUMN], "a tab between priority and type");
        columns.splice(PRIORITY_COLUMN..=PRIORITY_COLUMN, [priority, kind]);
    }
    // A spreadsheet rounded long numbers, as in 1.23E+11, so they no longer tell customers apart.
    if let Some(customer) = columns.get_mut(CUSTOMER_COLUMN)
        && customer.parse::<f64>().is_ok_and(|number| number.is_finite() && number > f64::from(u32::MAX))
    {
        note(Field::Customer, Problem::UnusableCustomer, customer, "a customer number of up to nine digits");
        *customer = "0";
    }
    columns.join("\t")
}

/// Why a line cannot be read: the column's name, the problem, what was found and what was expected.
pub(crate) type Unreadable = (&'static str, Problem, String, &'static str);

/// One line of the owners' columns, written as one of the twelve at the end of `text`.
pub(crate) fn as_twelve(line: &[u8], text: &mut Vec<u8>) -> Result<(), Unreadable> {
    let bad = |field, problem, found: &str, expected| Err((field, problem, quoted(found.as_bytes()), expected));
    let Ok(shown) = std::str::from_utf8(line) else {
        return bad("line", Problem::NotUtf8, &String::from_utf8_lossy(line), "UTF-8 text");
    };
    if shown.trim().is_empty() {
        return bad("line", Problem::BlankLine, "", "a row of 17 columns");
    }
    let mut columns = [""; COLUMNS];
    let mut count = 0;
    for column in shown.split('\t') {
        if let Some(slot) = columns.get_mut(count) {
            *slot = column.trim();
        }
        count += 1;
    }
    if let Some(merged) = columns.iter().find(|column| column.contains(char::is_whitespace)) {
        return bad("line", Problem::MergedColumns, merged, "one value a column (are two columns merged?)");
    }
    if count != COLUMNS {
        return Err(("line", Problem::WrongColumnCount, format!("{count} columns"), "17 columns"));
    }
    let [_, _, customer, priority, kind, date, vru_entry, _, vru, q_start, q_exit, q, outcome, ser_start, ser_exit, ser, server] =
        columns;
    let Some(day) = date.get(..6).filter(|_| date.len() == 6 && date.bytes().all(|byte| byte.is_ascii_digit())) else {
        return bad("date", Problem::BadDate, date, "a date as yymmdd");
    };
    let century = if &day[..2] < "70" { "20" } else { "19" };
    let mut times = [0_u32; 5];
    let written =
        [("vru_entry", vru_entry), ("q_start", q_start), ("q_exit", q_exit), ("ser_start", ser_start), ("ser_exit", ser_exit)];
    for (slot, (field, value)) in times.iter_mut().zip(written) {
        match clock(value) {
            Some(seconds) => *slot = seconds,
            None => return bad(field, Problem::ImpossibleTime, value, "a time as h:mm:ss"),
        }
    }
    let [entry_s, q_start_s, q_exit_s, ser_start_s, ser_exit_s] = times;
    // 0:00:00 stands for "did not happen", unless something lasted from midnight on.
    let happened = |start: u32, end: u32, length: &str| start > 0 || end > 0 || length != "0";
    let optional = |start: u32, happened: bool| if happened { start.to_string() } else { String::new() };
    let q_begin = optional(q_start_s, happened(q_start_s, q_exit_s, q));
    let ser_begin = optional(ser_start_s, happened(ser_start_s, ser_exit_s, ser));
    let mut row = String::with_capacity(96);
    let (year, month, day) = (&day[..2], &day[2..4], &day[4..]);
    // Writing to a string cannot fail.
    let _written = write!(
        row,
        "{century}{year}-{month}-{day},{kind},{priority},{customer},{entry_s},{vru},{q_begin},{q},{outcome},{ser_begin},{ser},{server}"
    );
    text.extend_from_slice(row.as_bytes());
    Ok(())
}

/// Seconds of h:mm:ss within a day; a time of the next day, written from 24 on, loses its day.
fn clock(text: &str) -> Option<u32> {
    let mut parts = text.split(':');
    let mut next = |most: u32| {
        let part = parts.next()?;
        let digits = (1..=2).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit());
        part.parse::<u32>().ok().filter(|value| digits && *value <= most)
    };
    let (hours, minutes, seconds) = (next(47)?, next(59)?, next(59)?);
    parts.next().is_none().then_some((hours * 3_600 + minutes * 60 + seconds) % 86_400)
}
