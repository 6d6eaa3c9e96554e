//! `roster.csv`: who does what when, one line a spell: `agent, group, activity, start, end`.
//!
//! `work` is work with customers; every other activity is time away from it inside a shift, named by the fixed codes of absence. Spells that touch
//! make a shift. The reader is strict, because a roster that is read differently from how it was meant is scored well or badly for no reason: every
//! moment has its offset, spells of one agent neither overlap nor leave a hole, and names are those of the scenario. What lies
//! partly outside the scenario is cut, what lies wholly outside is a fault.

use super::{NoMoment, begins};
use crate::roster::{APART_S, Away, Duty, Person, Roster};
use csv::{ReaderBuilder, StringRecord, WriterBuilder};
use std::collections::BTreeMap;
use std::fmt;
use thiserror::Error;
use tidegate_model::spreadsheet::{guarded, unguarded};
use tidegate_sim::scenario::{Moment, Scenario, ShrinkageCode};

/// Longest file, in bytes.
pub const ROSTER_BYTES_MAX: usize = 32 << 20;
/// Most spells.
pub const ROSTER_ROWS_MAX: usize = 200_000;
/// Faults told before the reader gives up.
const FAULTS_MAX: usize = 20;
/// A shorter time between two spells of one agent is a hole, a longer one parts two shifts.
const HOLE_S: i64 = APART_S as i64;

/// The columns, in the order in which they are written; the last two hold moments.
pub const ROSTER_COLUMNS: [&str; 5] = ["agent", "group", "activity", "start", "end"];

const CODES: [ShrinkageCode; 7] = [
    ShrinkageCode::Leave,
    ShrinkageCode::Sickness,
    ShrinkageCode::Training,
    ShrinkageCode::Meeting,
    ShrinkageCode::Break,
    ShrinkageCode::System,
    ShrinkageCode::Other,
];

pub(super) fn activity(code: ShrinkageCode) -> &'static str {
    match code {
        ShrinkageCode::Leave => "leave",
        ShrinkageCode::Sickness => "sickness",
        ShrinkageCode::Training => "training",
        ShrinkageCode::Meeting => "meeting",
        ShrinkageCode::Break => "break",
        ShrinkageCode::System => "system",
        ShrinkageCode::Other => "other",
    }
}

pub(super) fn activities() -> Vec<&'static str> {
    std::iter::once("work").chain(CODES.into_iter().map(activity)).collect()
}

/// One fault of a roster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterFault {
    /// The file as the caller names it.
    pub file: String,
    /// Line, from 1.
    pub line: u64,
    /// The column.
    pub field: &'static str,
    /// What is wrong.
    pub problem: String,
    /// What to do.
    pub remedy: String,
}

impl fmt::Display for RosterFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}: {} ({})", self.file, self.line, self.field, self.problem, self.remedy)
    }
}

/// The first faults of a roster, in order of their lines.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub struct RosterFaults(pub Vec<RosterFault>);

impl fmt::Display for RosterFaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&lines.join("\n"))
    }
}

/// Writes a roster.
///
/// # Errors
/// [`NoMoment`].
pub fn write_roster(scenario: &Scenario, roster: &Roster) -> Result<String, NoMoment> {
    write_roster_around(scenario, roster, 0)
}

/// Writes a roster whose times count from `margin_s` before the scenario.
pub(crate) fn write_roster_around(scenario: &Scenario, roster: &Roster, margin_s: i64) -> Result<String, NoMoment> {
    let begins = begins(scenario)?;
    let mut writer = WriterBuilder::new().from_writer(Vec::new());
    let mut rows = vec![ROSTER_COLUMNS.map(String::from)];
    for person in &roster.people {
        let mut add = |activity: &str, from: u64, until: u64| {
            if from < until {
                let at = |seconds: u64| begins.later(seconds as i64 - margin_s).unwrap_or(begins).to_string();
                let group = &scenario.group[person.group].name;
                rows.push([guarded(&person.name).into(), guarded(group).into(), activity.into(), at(from), at(until)]);
            }
        };
        for duty in &person.duties {
            let mut from = duty.from_s;
            for away in &duty.away {
                add("work", from, away.from_s);
                add(activity(away.code), away.from_s, away.until_s);
                from = away.until_s;
            }
            add("work", from, duty.until_s);
        }
    }
    // Writing to memory cannot fail.
    rows.iter().for_each(|row| drop(writer.write_record(row)));
    Ok(String::from_utf8(writer.into_inner().unwrap_or_default()).unwrap_or_default())
}

/// The offset from UTC of a roster's local times, and their date if the scenario lies within one day.
pub fn roster_day(scenario: &Scenario) -> (i32, Option<String>) {
    let Ok(begins) = begins(scenario) else { return (0, None) };
    let clock_s = i64::from(begins.clock().seconds());
    let is_one_day = clock_s as f64 + scenario.length.seconds() <= 86_400.0;
    let date = is_one_day.then(|| tidegate_sim::calibrate::DayNumber(begins.local_day()).date());
    ((begins.local_day() * 86_400 + clock_s - begins.unix_s()) as i32, date)
}

/// Reads a roster for a scenario. `file` is only named in faults.
///
/// # Errors
/// The first faults, each with line, field and remedy.
pub fn read_roster(scenario: &Scenario, file: &str, text: &str) -> Result<Roster, RosterFaults> {
    read_roster_around(scenario, file, text, 0)
}

/// Reads a roster that may reach `margin_s` beyond both ends of the scenario. Its times count from the first margin's start.
pub(crate) fn read_roster_around(scenario: &Scenario, file: &str, text: &str, margin_s: i64) -> Result<Roster, RosterFaults> {
    let length_s = (scenario.length.whole_ms() / 1_000) as i64 + 2 * margin_s;
    let mut reader = Reader { file, scenario, length_s, faults: Vec::new() };
    let mut roster = Roster::default();
    match begins(scenario).and_then(|begins| begins.later(-margin_s).ok_or(NoMoment)) {
        Ok(begins) => {
            let spells = reader.spells(text);
            roster = reader.people(spells, begins);
        }
        Err(error) => reader.fault(1, "start", error.to_string(), "correct this in the scenario"),
    }
    if reader.faults.is_empty() {
        return Ok(roster);
    }
    reader.faults.sort_by_key(|fault| fault.line);
    reader.faults.truncate(FAULTS_MAX);
    Err(RosterFaults(reader.faults))
}

/// A line of the file; `code` is none for work.
struct Spell {
    line: u64,
    agent: String,
    group: usize,
    code: Option<ShrinkageCode>,
    from: Moment,
    until: Moment,
}

struct Reader<'a> {
    file: &'a str,
    scenario: &'a Scenario,
    length_s: i64,
    faults: Vec<RosterFault>,
}

impl Reader<'_> {
    fn fault(&mut self, line: u64, field: &'static str, problem: impl Into<String>, remedy: impl Into<String>) {
        let (problem, remedy) = (problem.into(), remedy.into());
        self.faults.push(RosterFault { file: self.file.into(), line, field, problem, remedy });
    }

    fn spells(&mut self, text: &str) -> Vec<Spell> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        if text.len() > ROSTER_BYTES_MAX {
            self.fault(
                1,
                "file",
                format!("{} bytes; the limit is {ROSTER_BYTES_MAX}", text.len()),
                "write a roster for fewer days",
            );
            return Vec::new();
        }
        let mut reader = ReaderBuilder::new().trim(csv::Trim::All).from_reader(text.as_bytes());
        let header = reader.headers().cloned().unwrap_or_default();
        let place = |name: &str| header.iter().position(|column| column == name);
        let places: Vec<usize> = ROSTER_COLUMNS.iter().filter_map(|name| place(name)).collect();
        if places.len() < ROSTER_COLUMNS.len() || header.len() > ROSTER_COLUMNS.len() {
            let found: Vec<String> = header.iter().take(10).map(shown).collect();
            let remedy = format!("use the header {}", ROSTER_COLUMNS.join(","));
            self.fault(1, "header", format!("the columns are {}", found.join(", ")), remedy);
            return Vec::new();
        }
        // The reader's position of a record is before the blank lines, and the line feed of a CRLF, that precede it.
        let line_of = |position: Option<&csv::Position>| {
            let Some(position) = position else { return 1 };
            let ends = text.bytes().skip(position.byte() as usize).take_while(|byte| matches!(byte, b'\r' | b'\n'));
            position.line() + ends.filter(|byte| *byte == b'\n').count() as u64
        };
        let mut spells = Vec::new();
        for (i, record) in reader.records().enumerate() {
            if self.faults.len() >= FAULTS_MAX {
                break;
            }
            match record {
                Ok(record) if i < ROSTER_ROWS_MAX => spells.extend(self.spell(&record, line_of(record.position()), &places)),
                Ok(record) => {
                    let line = line_of(record.position());
                    self.fault(line, "file", format!("more than {ROSTER_ROWS_MAX} rows"), "write a roster for fewer days");
                    break;
                }
                Err(error) => {
                    let line = line_of(error.position());
                    self.fault(
                        line,
                        "line",
                        "the row does not have five columns",
                        "write agent, group, activity, start and end, and quote fields that contain a comma",
                    );
                }
            }
        }
        if spells.is_empty() && self.faults.is_empty() {
            self.fault(1, "file", "the roster has no work", "write one row for each activity of each agent");
        }
        spells
    }

    fn spell(&mut self, record: &StringRecord, line: u64, places: &[usize]) -> Option<Spell> {
        let [agent, group, what, start, end] =
            [0, 1, 2, 3, 4].map(|column| unguarded(record.get(places[column]).unwrap_or_default()));
        let before = self.faults.len();
        if agent.is_empty() || agent.len() > 256 {
            self.fault(line, "agent", "an agent's name must have 1 to 256 bytes", "enter the agent's name");
        }
        let groups = &self.scenario.group;
        let place = groups.iter().position(|known| known.name == group);
        if place.is_none() {
            let names: Vec<&str> = groups.iter().map(|group| group.name.as_str()).collect();
            self.fault(line, "group", format!("unknown group {}", shown(group)), format!("the scenario has {}", names.join(", ")));
        }
        let code = CODES.into_iter().find(|code| activity(*code) == what);
        if code.is_none() && what != "work" {
            self.fault(
                line,
                "activity",
                format!("unknown activity {}", shown(what)),
                format!("write one of {}", activities().join(", ")),
            );
        }
        let names = self.scenario.plan.as_ref().and_then(|plan| plan.people.names.get(group));
        if let Some(names) = names.filter(|names| !agent.is_empty() && !names.iter().any(|name| name == agent)) {
            let some: Vec<&str> = names.iter().take(10).map(String::as_str).collect();
            let problem = format!("{} is not a member of {}", shown(agent), shown(group));
            self.fault(
                line,
                "agent",
                problem,
                format!("plan.people.names has {}{}", some.join(", "), if names.len() > 10 { ", …" } else { "" }),
            );
        }
        let mut moment = |field, text: &str| {
            let read = text.parse::<Moment>();
            read.map_err(|error| self.fault(line, field, error.to_string(), "write a date, a time and a UTC offset")).ok()
        };
        let (from, until) = (moment("start", start)?, moment("end", end)?);
        if until.unix_s() <= from.unix_s() {
            self.fault(line, "end", format!("{until} is not after {from}"), "swap start and end, or check their UTC offsets");
        }
        (self.faults.len() == before).then_some(Spell { line, agent: agent.into(), group: place?, code, from, until })
    }

    fn people(&mut self, spells: Vec<Spell>, begins: Moment) -> Roster {
        let mut people = BTreeMap::<String, Vec<Spell>>::new();
        let mut order = Vec::new();
        for spell in spells {
            let mine = people.entry(spell.agent.clone()).or_default();
            if mine.is_empty() {
                order.push(spell.agent.clone());
            }
            mine.push(spell);
        }
        let mut roster = Roster::default();
        for name in order {
            let mut spells = people.remove(&name).unwrap_or_default();
            spells.sort_by_key(|spell| (spell.from, spell.line));
            self.judge(&spells);
            if self.faults.len() >= FAULTS_MAX {
                break;
            }
            let group = spells.first().map_or(0, |spell| spell.group);
            let duties = self.duties(&spells, begins);
            if !duties.is_empty() {
                roster.people.push(Person { name, group, duties });
            }
        }
        roster.people.sort_by_key(|person| person.group);
        roster
    }

    /// What one agent cannot do.
    fn judge(&mut self, spells: &[Spell]) {
        for pair in spells.windows(2) {
            let (one, next) = (&pair[0], &pair[1]);
            let name = shown(&one.agent);
            if one.group != next.group {
                let problem = format!("{name} is in another group on line {}", one.line);
                self.fault(next.line, "group", problem, "give each agent one group, with all the skills");
            }
            let gap = next.from.unix_s() - one.until.unix_s();
            if gap < 0 {
                let problem = format!("{name} has two activities at {}: the other is on line {}", next.from, one.line);
                self.fault(next.line, "start", problem, "end one activity when the next starts");
            } else if (1..HOLE_S).contains(&gap) {
                let problem = format!("{name} has no activity from {} to {}", one.until, next.from);
                self.fault(
                    next.line,
                    "start",
                    problem,
                    "add a row for the gap; only a gap of 2 hours or more separates two shifts",
                );
            }
        }
    }

    /// Spells that touch are one duty, from the first work to the last.
    fn duties(&mut self, spells: &[Spell], begins: Moment) -> Vec<Duty> {
        let length = self.length_s;
        let mut duties: Vec<Duty> = Vec::new();
        let mut pending: Vec<Away> = Vec::new();
        for spell in spells {
            let since = |moment: Moment| moment.unix_s() - begins.unix_s();
            let (from, until) = (since(spell.from), since(spell.until));
            if until <= 0 || from >= length {
                let ends = begins.later(length).unwrap_or(begins);
                let problem = format!("{} to {} lies outside the scenario, {begins} to {ends}", spell.from, spell.until);
                self.fault(spell.line, "start", problem, "shorten the roster, or correct plan.begins and length");
                continue;
            }
            let (from_s, until_s) = (from.max(0) as u64, until.min(length) as u64);
            let reached = pending.last().map(|away| away.until_s).or(duties.last().map(|duty| duty.until_s));
            let touches = reached == Some(from_s);
            if !touches {
                pending.clear();
            }
            match (spell.code, duties.last_mut().filter(|_| touches)) {
                // Time away counts once work follows it.
                (Some(code), Some(_)) => pending.push(Away { from_s, until_s, code }),
                (Some(_), None) => {}
                (None, Some(duty)) => {
                    duty.away.append(&mut pending);
                    duty.until_s = until_s;
                }
                (None, None) => duties.push(Duty { from_s, until_s, away: Vec::new() }),
            }
        }
        duties
    }
}

/// Foreign text in a message: quoted, short, without control characters.
fn shown(text: &str) -> String {
    let short: String = text.chars().filter(|c| !c.is_control()).take(40).collect();
    format!("\"{short}\"")
}
