//! The trace reader on the bank's original monthly files: invented lines with each known defect, and the real files.

use crate::support::data;
use tidegate_sim::trace::{Field, HEADER, Problem, Severity, TraceRow, parse_bytes};

const ORIGINAL: &str = "vru+line|call_id|customer_id|priority|type|date|vru_entry|vru_exit|vru_time|q_start|q_exit|q_time|outcome|\
     ser_start|ser_exit|ser_time|server";
const SERVED: &str = "AA0101|1|7000001|2|PS|990523|10:00:00|10:00:06|6|10:00:06|10:01:06|60|AGENT|10:01:06|10:03:06|120|A01";
const LEFT: &str = "AA0102|2|0|0|NW|990523|0:10:00|0:10:09|9|0:00:00|0:00:00|0|HANG|0:00:00|0:00:00|0|NO_SERVER";

fn original(lines: &[&str]) -> Vec<u8> {
    format!("{ORIGINAL}\r\n{}\r\n", lines.join("\r\n")).replace('|', "\t").into_bytes()
}

#[test]
fn both_formats_give_the_same_rows() {
    let twelve =
        format!("{HEADER}\n1999-05-23,PS,2,7000001,36000,6,36006,60,AGENT,36066,120,A01\n1999-05-23,NW,0,0,600,9,,0,HANG,,0,\n");
    let report = parse_bytes(&original(&[SERVED, LEFT]));
    assert_eq!((report.rows.len(), report.findings.len()), (2, 0));
    assert_eq!(report.rows, parse_bytes(twelve.as_bytes()).rows);
}

#[test]
fn known_defects_are_repaired_and_reported() {
    let good = parse_bytes(&original(&[SERVED])).rows[0];
    for (from, to, problem, expected) in [
        ("2|PS", "2       PS", Problem::SpacesForTab, good),
        ("7000001", "1.23E+11", Problem::UnusableCustomer, TraceRow { customer: None, ..good }),
        ("7000001", "12345678901", Problem::UnusableCustomer, TraceRow { customer: None, ..good }),
    ] {
        let report = parse_bytes(&original(&[&SERVED.replace(from, to)]));
        assert_eq!(report.rows, [expected], "{to}");
        assert_eq!(report.findings.iter().map(|f| (f.problem, f.severity())).collect::<Vec<_>>(), [(problem, Severity::Kept)]);
    }
}

#[test]
fn other_damage_costs_its_own_line_only() {
    for (from, to, field, problem) in [
        ("990523", "23/05/99", Field::Day, Problem::BadDate),
        ("10:00:00", "10:00", Field::VruEntryS, Problem::ImpossibleTime),
        ("7000001", "inf", Field::Customer, Problem::NotANumber),
        ("|A01", "", Field::Line, Problem::WrongColumnCount),
        ("6|10:00:06", "6 10:00:06", Field::Line, Problem::MergedColumns),
    ] {
        let report = parse_bytes(&original(&[LEFT, &SERVED.replace(from, to), LEFT]));
        assert_eq!((report.rows.len(), report.rejected), (2, 1), "{to}");
        assert_eq!(report.findings.iter().map(|f| (f.line, f.field, f.problem)).collect::<Vec<_>>(), [(3, field, problem)]);
    }
}

#[test]
fn columns_in_another_order_are_refused() {
    let text = String::from_utf8(original(&[SERVED])).expect("UTF-8").replace("vru_time", "x").replace("q_time", "vru_time");
    let report = parse_bytes(text.replace("\tx\t", "\tq_time\t").as_bytes());
    assert_eq!((report.rows.len(), report.count(Problem::BadHeader)), (0, 1));
}

/// The twelve-column week was converted from May's file by another program, which renamed customers and agents.
#[test]
fn the_original_may_agrees_with_the_converted_week() {
    let (Some(may), Some(week)) = (data::outside("anonymous-bank/may.txt.gz"), data::real_week()) else { return };
    let (may, week) = (data::read(&may), data::read(&week).rows);
    assert_eq!((may.rows.len(), may.rejected), (39_553, 0));
    let days = week[0].day..=week[week.len() - 1].day;
    let comparable = |rows: &[TraceRow]| {
        let times = |r: &TraceRow| (r.vru_entry_s, r.vru_s, r.q_start_s, r.q_s, r.ser_start_s, r.ser_s);
        let chosen = rows.iter().filter(|row| days.contains(&row.day));
        let mut keys: Vec<_> = chosen.map(|r| (r.day, times(r), r.kind, r.priority, r.outcome, r.agent.is_some())).collect();
        keys.sort_unstable();
        keys
    };
    let (original, converted) = (comparable(&may.rows), comparable(&week));
    assert_eq!(original.len(), converted.len());
    assert_eq!(original.iter().zip(&converted).find(|(one, other)| one != other), None);
}

/// Only rows that contradict themselves are left out of any month.
#[test]
fn every_month_is_read() {
    let mut rejected = Vec::new();
    for month in ["january", "february", "march", "april", "may", "june", "july", "september"] {
        let Some(path) = data::outside(&format!("anonymous-bank/{month}.txt.gz")) else { return };
        let report = data::read(&path);
        assert!(report.rows.len() > 31_000, "{month}");
        rejected.extend(report.counts.into_iter().filter(|(problem, _)| problem.severity() == Severity::Rejected));
    }
    let rows = |wanted| rejected.iter().filter(|(problem, _)| *problem == wanted).map(|(_, rows)| rows).sum::<u64>();
    assert_eq!((rows(Problem::HangUpNamesAgent), rows(Problem::ImpossibleTime)), (4, 3));
    assert_eq!(rejected.iter().map(|(_, rows)| rows).sum::<u64>(), 7, "{rejected:?}");
}
