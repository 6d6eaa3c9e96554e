//! The small sheets of a planner's workbook: Agents, Targets and Settings.

use super::words::{self, Name};
use crate::intake::ReadError;
use crate::problem::{Fault, Faults, Problem};
use crate::sheet::Book;
use crate::table::{Options, Row, Understood};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek};
use tidegate_sim::scenario::{Over, People, Span, Target};

/// Longest name of a queue or group, in bytes: what a policy takes.
pub(super) const NAME_BYTES_MAX: usize = 64;
/// Queues and groups: what a scenario takes.
pub(super) const NAMES_MAX: usize = 512;
const AGENTS_MAX: f64 = 1e6;

/// Reads sheets, and collects their mistakes and notes.
pub(super) struct Sheets<'a, R> {
    pub book: &'a mut Book<R>,
    pub queues: &'a [String],
    pub faults: Faults,
    pub understood: Vec<Understood>,
}

/// Agents of one group: what they answer, and their rows.
pub(super) struct Team {
    pub name: String,
    pub skills: BTreeSet<String>,
    pub shifts: Vec<Shift>,
}

/// A row of the Agents sheet. Times are seconds of the day, on whole minutes.
pub(super) struct Shift {
    pub from: i64,
    pub until: i64,
    pub agents: u32,
    pub shrinkage: Option<f64>,
    pub cost: Option<f64>,
    pub max_agents: Option<u32>,
}

impl Shift {
    /// Equal times mean the whole day.
    pub(super) fn lasts_s(&self) -> i64 {
        (self.until - self.from - 1).rem_euclid(86_400) + 1
    }
}

/// What a queue's row of targets says.
pub(super) struct QueueTarget {
    pub within: Option<Span>,
    pub patience: Option<Span>,
    pub plan: Vec<Target>,
}

/// The Settings sheet.
#[derive(Default)]
pub(super) struct Settings {
    pub max_occupancy: Option<f64>,
    pub fte_hours: Option<f64>,
    pub people: People,
}

/// The value of a cell that must have one.
fn filled<T>(row: &Row, column: Option<usize>, value: Result<Option<T>, Fault>) -> Result<T, Fault> {
    value?.ok_or_else(|| row.fault(column, Problem::Missing))
}

/// A value that must pass a test, if there is one.
fn checked<T: Copy>(
    row: &Row,
    column: Option<usize>,
    value: Option<T>,
    good: impl Fn(T) -> bool,
    problem: Problem,
) -> Result<Option<T>, Fault> {
    if value.is_none_or(good) { Ok(value) } else { Err(row.fault(column, problem)) }
}

fn count(row: &Row, column: Option<usize>) -> Result<Option<u32>, Fault> {
    let whole = |number: f64| number.fract() == 0.0 && (0.0..=AGENTS_MAX).contains(&number);
    Ok(checked(row, column, row.number(column)?, whole, Problem::People)?.map(|number| number as u32))
}

fn span(row: &Row, column: Option<usize>, seconds: Option<f64>) -> Result<Option<Span>, Fault> {
    seconds.map(|seconds| Span::from_seconds(seconds).ok_or_else(|| row.fault(column, Problem::Large))).transpose()
}

impl<R: Read + Seek> Sheets<'_, R> {
    /// Gives each row of a sheet to `each`, with the places of `columns`, of which the first `needed` must be there. False without the sheet.
    fn table<const N: usize>(
        &mut self,
        name: Name,
        columns: [Name; N],
        needed: usize,
        mut each: impl FnMut(&Row, [Option<usize>; N]) -> Result<(), Fault>,
    ) -> Result<bool, ReadError> {
        let Some(sheet) = self.book.named(&[name.0, name.1]) else { return Ok(false) };
        let names = columns.map(|name| [name.0, name.1]);
        let mut table = self.book.table(&sheet, &Options::default(), &names.each_ref().map(|names| &names[..]))?;
        let mut places = [None; N];
        for (at, names) in names.iter().enumerate() {
            match if at < needed { table.require(names).map(Some) } else { table.column(names) } {
                Ok(place) => places[at] = place,
                Err(fault) => {
                    self.faults.add(fault);
                    return Ok(true);
                }
            }
        }
        while let Some(row) = table.next_row()? {
            let blank = places.iter().all(|place| row.text(*place).is_ok_and(|text| text.is_none()));
            if !blank && let Err(fault) = each(&row, places) {
                self.faults.add(fault);
            }
        }
        self.understood.push(table.understood());
        Ok(true)
    }

    /// `None` without an Agents sheet.
    pub(super) fn teams(&mut self) -> Result<Option<Vec<Team>>, ReadError> {
        let (mut teams, known): (Vec<Team>, _) = (Vec::new(), self.queues);
        let there = self.table(words::AGENTS, words::AGENT_COLUMNS, 5, |row, places| {
            let [group, queues, from, until, agents, shrinkage, cost, max_agents] = places;
            let name = filled(row, group, row.text(group))?;
            if name.len() > NAME_BYTES_MAX {
                return Err(row.fault(group, Problem::Name));
            }
            let listed = filled(row, queues, row.text(queues))?.split([',', ';', '，', '、', '；']);
            let skills: BTreeSet<String> = listed.map(|queue| queue.trim().to_owned()).collect();
            if skills.iter().any(|queue| !known.contains(queue)) {
                return Err(row.fault(queues, Problem::Unknown));
            }
            let time = |column| filled(row, column, row.time(column)).map(|seconds| i64::from((seconds + 30) / 60 * 60));
            let shift = Shift {
                from: time(from)?,
                until: time(until)?,
                agents: filled(row, agents, count(row, agents))?,
                shrinkage: checked(row, shrinkage, row.share(shrinkage)?, |share| share <= 0.95, Problem::Large)?,
                cost: checked(row, cost, row.number(cost)?, |cost| cost > 0.0, Problem::Zero)?,
                max_agents: count(row, max_agents)?,
            };
            match teams.iter().position(|team| team.name == name) {
                Some(at) if teams[at].skills != skills => return Err(row.fault(queues, Problem::Skills)),
                Some(at) => teams[at].shifts.push(shift),
                None if teams.len() >= NAMES_MAX => return Err(row.fault(group, Problem::Pieces)),
                None => teams.push(Team { name: name.to_owned(), skills, shifts: vec![shift] }),
            }
            Ok(())
        })?;
        Ok(there.then_some(teams))
    }

    pub(super) fn targets(&mut self) -> Result<BTreeMap<String, QueueTarget>, ReadError> {
        let columns = [words::QUEUE, words::SERVED, words::WITHIN, words::PATIENCE, words::ABANDONED];
        let (mut targets, known) = (BTreeMap::new(), self.queues);
        self.table(words::TARGETS, columns, 1, |row, [queue, served, within, patience, abandoned]| {
            let name = filled(row, queue, row.text(queue))?.to_owned();
            if !known.contains(&name) {
                return Err(row.fault(queue, Problem::Unknown));
            }
            let target = Target { demand: Some(name.clone()), served_within: None, abandoned: None, wait: None, over: Over::Day };
            let served = row.share(served)?.map(|share| Target { served_within: Some(share), ..target.clone() });
            let within = span(row, within, row.seconds(within)?)?;
            let patience = span(row, patience, checked(row, patience, row.seconds(patience)?, |mean| mean > 0.0, Problem::Zero)?)?;
            let gone = row.share(abandoned)?.map(|share| Target { abandoned: Some(share), ..target.clone() });
            let plan = served.into_iter().chain(gone).collect();
            targets.insert(name, QueueTarget { within, patience, plan }).map_or(Ok(()), |_| Err(row.fault(queue, Problem::Overlap)))
        })?;
        Ok(targets)
    }

    pub(super) fn settings(&mut self) -> Result<Settings, ReadError> {
        let mut settings = None;
        self.table(words::SETTINGS, words::SETTING_COLUMNS, 0, |row, [occupancy, fte, rest, shifts]| {
            let hours = |column| checked(row, column, row.hours(column)?, |hours| hours <= 168.0, Problem::Large);
            let rest = span(row, rest, hours(rest)?.map(|hours| (hours * 60.0).round() * 60.0))?.unwrap_or_default();
            let most = checked(row, shifts, count(row, shifts)?, |most| most > 0, Problem::Zero)?;
            let shifts_a_week = checked(row, shifts, most, |most| most <= 14, Problem::Large)?.map(|most| most as u8);
            let read = Settings {
                max_occupancy: checked(row, occupancy, row.share(occupancy)?, |cap| cap > 0.0, Problem::Zero)?,
                fte_hours: checked(row, fte, hours(fte)?, |hours| hours > 0.0, Problem::Zero)?,
                people: People { rest, shifts_a_week, ..People::default() },
            };
            settings.replace(read).map_or(Ok(()), |_| Err(row.fault(None, Problem::Overlap)))
        })?;
        Ok(settings.unwrap_or_default())
    }
}
