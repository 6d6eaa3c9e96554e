//! The people table with work patterns: reading it, and writing the table and the flags that give a [`Rostering`] back.

use super::terms::{Pattern, Rostering, Turn};
use crate::roster::contract::{DATES_REMEDY, FAULTS_MAX, LIST, dates, day_number, minute_of_day, minutes, range, weekdays};
use crate::roster::{CONTRACT_COLUMNS, Contract, ContractFaults, read_contracts};
use crate::shifts::kinds;
use crate::solve::Options;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use tidegate_model::spreadsheet::{guarded, unguarded};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::scenario::{Scenario, ShiftRule};

/// The columns that may follow [`CONTRACT_COLUMNS`], each with the headers that it is known by.
pub const PATTERN_COLUMNS: [&[&str]; 10] = [
    &["same_start", "固定上班时间"],
    &["days_off_together", "连休"],
    &["max_days", "每周最多天数"],
    &["shift_types", "可排班次"],
    &["rotation", "轮班顺序"],
    &["rotation_start", "轮班起始日"],
    &["fixed_days_off", "固定休息日"],
    &["preferred_start", "偏好上班时间"],
    &["preferred_days_off", "偏好休息日"],
    &["preferred_shift_types", "偏好班次"],
];

/// What parts the weeks of a rotation, and a week's shift types from its weekdays.
const WEEKS: [char; 3] = [';', '；', '>'];
const ON: char = '@';
const OFF: [&str; 3] = ["off", "休", "休息"];
const ANY: [&str; 2] = ["any", "任意"];
const TURNS_MAX: usize = 52;

/// Reads rows, with their line numbers, whose cells are those of [`CONTRACT_COLUMNS`] and then of [`PATTERN_COLUMNS`]. A person has a
/// pattern if one of those cells is filled; the empty ones are as for `everybody`.
///
/// # Errors
/// The first faults, each with a remedy.
pub fn read_people(
    scenario: &Scenario,
    options: &Options,
    everybody: &Pattern,
    rows: &[(u64, Vec<String>)],
) -> Result<(Vec<Contract>, BTreeMap<String, Pattern>), ContractFaults> {
    let plain = |(line, cells): &(u64, Vec<String>)| (*line, cells.iter().map(|cell| unguarded(cell.trim()).to_owned()).collect());
    let rows: Vec<(u64, Vec<String>)> = rows.iter().map(plain).collect();
    let contracts = read_contracts(scenario, &CONTRACT_COLUMNS.map(|names| names[0].to_owned()), &rows);
    let (mut patterns, mut faults) =
        (BTreeMap::new(), contracts.as_ref().err().map(|error| error.faults.clone()).unwrap_or_default());
    for (line, cells) in &rows {
        let filled = cells.iter().skip(CONTRACT_COLUMNS.len()).zip(PATTERN_COLUMNS).filter(|(cell, _)| !cell.is_empty());
        for (cell, names) in filled {
            let pattern = patterns.entry(cells[0].clone()).or_insert_with(|| everybody.clone());
            if let Err(remedy) = set(pattern, names[0], cell, kinds(scenario, options)) {
                faults.push((*line, format!("{}: found {:?} ({remedy})", names[0], cell.chars().take(40).collect::<String>())));
            }
        }
    }
    faults.sort_by_key(|(line, _)| *line);
    faults.truncate(FAULTS_MAX);
    if faults.is_empty() { Ok((contracts?, patterns)) } else { Err(ContractFaults { faults }) }
}

/// Reads a cell into a pattern; the error is a remedy.
fn set(pattern: &mut Pattern, column: &str, cell: &str, kinds: &[ShiftRule]) -> Result<(), String> {
    let known = || kinds.iter().map(|kind| format!("{:?}", kind.name)).collect::<Vec<_>>().join(", ");
    let types = || shift_types(cell, kinds).ok_or_else(|| format!("write shift types from {}", known()));
    match column {
        "same_start" => {
            let number = || cell.trim_end_matches("min").trim_end_matches("分钟").trim().parse().ok();
            let tolerance = || minutes(cell).or_else(number).filter(|minutes| *minutes <= 1_440).map(Some);
            let read = yes_or_no(cell).map(|same| same.then_some(0)).or_else(tolerance);
            pattern.same_start_min = read.ok_or("write yes, no, or how far starts may differ, such as 30min")?;
        }
        "days_off_together" => pattern.days_off_together = yes_or_no(cell).ok_or("write yes or no")?,
        "max_days" => pattern.max_days = Some(cell.parse().ok().filter(|days| *days <= 7).ok_or("write days a week from 0 to 7")?),
        "shift_types" => pattern.shifts = types()?,
        "rotation" => {
            let turns: Option<Vec<Turn>> = cell.trim_end_matches(WEEKS).split(WEEKS).map(|text| turn(text.trim(), kinds)).collect();
            pattern.rotation = turns.filter(|turns| turns.len() <= TURNS_MAX).ok_or_else(|| {
                format!("write up to {TURNS_MAX} weeks, such as: early; late @ Wed-Sun; off. The shift types are {}", known())
            })?;
        }
        "rotation_start" => pattern.rotation_start = Some(day_number(cell).ok_or("write a date such as 2026-03-02")?),
        "fixed_days_off" => pattern.off.extend(dates(cell).ok_or(DATES_REMEDY)?),
        "preferred_start" => {
            pattern.preferred_start = Some(range(cell, &["-"], minute_of_day).ok_or("write times such as 08:00-09:30")?)
        }
        "preferred_days_off" => pattern.preferred_days_off = weekdays(cell).ok_or("write days such as Sat-Sun or Mon, Fri")?,
        _ => pattern.preferred_shifts = types()?,
    }
    Ok(())
}

fn is_one_of(text: &str, words: &[&str]) -> bool {
    words.iter().any(|word| word.eq_ignore_ascii_case(text))
}

fn yes_or_no(text: &str) -> Option<bool> {
    let is_yes = is_one_of(text, &["yes", "y", "true", "1", "是"]);
    (is_yes || is_one_of(text, &["no", "n", "false", "0", "否"])).then_some(is_yes)
}

/// A list of names. `#2` is the second shift type, for a name that a list cannot hold.
fn shift_types(text: &str, kinds: &[ShiftRule]) -> Option<Vec<String>> {
    let one = |name: &str| {
        let numbered = name.strip_prefix('#').and_then(|number| kinds.get(number.parse::<usize>().ok()?.checked_sub(1)?));
        numbered.or_else(|| kinds.iter().find(|kind| kind.name == name)).map(|kind| kind.name.clone())
    };
    let listed = || text.split(LIST).map(str::trim).filter(|name| !name.is_empty()).map(one).collect();
    one(text).map(|name| vec![name]).or_else(|| is_one_of(text, &ANY).then(Vec::new)).or_else(listed)
}

fn turn(text: &str, kinds: &[ShiftRule]) -> Option<Turn> {
    if is_one_of(text, &OFF) {
        return Some(Turn { shifts: Vec::new(), weekdays: [false; 7] });
    }
    let (types, days) = text.split_once(ON).unwrap_or((text, ""));
    (!text.is_empty()).then_some(Turn { shifts: shift_types(types.trim(), kinds)?, weekdays: weekdays(days.trim())? })
}

/// The people table, as CSV, for a scenario with its own shift types.
pub fn write_people(scenario: &Scenario, people: &[Contract], rostering: &Rostering) -> String {
    let kinds = scenario.plan.as_ref().map_or(&[][..], |plan| &plan.shift);
    let mut rows: Vec<Vec<String>> =
        vec![CONTRACT_COLUMNS.iter().chain(&PATTERN_COLUMNS).map(|names| names[0].to_owned()).collect()];
    for person in people {
        let hours = |hours: Option<f64>| hours.map(|hours| hours.to_string()).unwrap_or_default();
        let mut windows = person.availability.iter().filter(|window| window.weekdays.contains(&true)).map(|window| {
            vec![days_text(window.weekdays), window.hours.filter(|(from, until)| from != until).map(times_text).unwrap_or_default()]
        });
        let who = [
            guarded(&person.name).to_string(),
            guarded(&person.group).to_string(),
            hours(person.min_hours),
            hours(person.max_hours),
        ];
        let first = windows.next().unwrap_or_else(|| vec![String::new(); 2]);
        let pattern = pattern_cells(rostering.pattern(&person.name), kinds).map(|cell| guarded(&cell).to_string());
        rows.push([&who[..], &first[..], &[dates_text(&person.leave)], &pattern[..]].concat());
        rows.extend(windows.map(|window| [&who[..], &window[..], &vec![String::new(); 1 + PATTERN_COLUMNS.len()][..]].concat()));
    }
    let mut writer = csv::Writer::from_writer(Vec::new());
    // Writing to memory cannot fail.
    rows.iter().for_each(|row| drop(writer.write_record(row)));
    String::from_utf8(writer.into_inner().unwrap_or_default()).unwrap_or_default()
}

fn pattern_cells(pattern: &Pattern, kinds: &[ShiftRule]) -> [String; 10] {
    let name = |name: &String| {
        let is_plain = !name.contains(LIST) && !name.contains(['>', ON, '#']) && name.trim() == name;
        match kinds.iter().position(|kind| kind.name == *name) {
            Some(place) if !is_plain || is_one_of(name, &OFF) || is_one_of(name, &ANY) => format!("#{}", place + 1),
            _ => name.clone(),
        }
    };
    let types = |names: &[String]| names.iter().map(name).collect::<Vec<_>>().join(", ");
    let turn = |turn: &Turn| {
        let types = if turn.shifts.is_empty() { ANY[0].to_owned() } else { types(&turn.shifts) };
        match turn.weekdays.iter().filter(|works| **works).count() {
            0 => OFF[0].to_owned(),
            7 => types,
            _ => format!("{types} {ON} {}", days_text(turn.weekdays)),
        }
    };
    [
        match pattern.same_start_min {
            None => "no".to_owned(),
            Some(0) => "yes".to_owned(),
            Some(minutes) => format!("{minutes}min"),
        },
        if pattern.days_off_together { "yes" } else { "no" }.to_owned(),
        pattern.max_days.unwrap_or(7).to_string(),
        types(&pattern.shifts),
        pattern.rotation.iter().map(turn).collect::<Vec<_>>().join("; "),
        pattern.rotation_start.map(|day| DayNumber(day).date()).unwrap_or_default(),
        dates_text(&pattern.off),
        pattern.preferred_start.map(times_text).unwrap_or_default(),
        days_text(pattern.preferred_days_off),
        types(&pattern.preferred_shifts),
    ]
}

fn days_text(days: [bool; 7]) -> String {
    let names = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"].into_iter().zip(days);
    names.filter_map(|(name, is_in)| is_in.then_some(name)).collect::<Vec<_>>().join(", ")
}

fn times_text((from, until): (u64, u64)) -> String {
    format!("{:02}:{:02}-{:02}:{:02}", from / 60, from % 60, until / 60, until % 60)
}

fn dates_text(spells: &[RangeInclusive<i64>]) -> String {
    let spell = |spell: &RangeInclusive<i64>| format!("{}..{}", DayNumber(*spell.start()).date(), DayNumber(*spell.end()).date());
    spells.iter().map(spell).collect::<Vec<_>>().join("; ")
}

/// The flags of `tidegate plan` for the time zone, the meaning of hours, and everybody's rules.
pub fn rostering_flags(rostering: &Rostering) -> Vec<String> {
    let everybody = &rostering.everybody;
    let flags = [
        Some("--by-agent".to_owned()),
        rostering.zone.as_ref().map(|zone| format!("--zone={zone}")),
        everybody
            .same_start_min
            .map(|minutes| if minutes == 0 { "--same-start".to_owned() } else { format!("--same-start={minutes}") }),
        rostering.counts_paid_breaks.then(|| "--paid-hours".to_owned()),
        everybody.days_off_together.then(|| "--days-off-together".to_owned()),
        everybody.max_days.map(|days| format!("--max-days={days}")),
    ];
    flags.into_iter().flatten().collect()
}
