//! The sheets of a planner's workbook become a scenario.
//!
//! **Intervals** say how many come and how long one takes, **Agents** who answers which queues from when until when, **Targets** what
//! must hold and how long customers wait. A missing interval is one in which nobody comes. Handle times and patience are exponential
//! with the means that stand there, as in the formulas that planners compare with; for anything finer there is the scenario's own
//! file, and the workbook can be printed as one. Every mistake of all sheets is collected before anything is said.

use super::words::{self, Name};
use crate::amount::Amount;
use crate::dialect::parse::problem_of;
use crate::intake::{Account, ReadError, Reading, Refusal, Sink};
use crate::moment::{Moment, Zone};
use crate::problem::{Complaint, Fault, Faults, Place, Problem, shown};
use crate::row::{IntervalRow, Measure};
use crate::sheet::{Book, Row, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek};
use thiserror::Error;
use tidegate_sim::scenario::{
    Arrivals, AtEnd, ClockTime, Cover, Demand, Group, Over, People, Plan, Profile, Scenario, Span, Spread, Staffing, Target,
};

/// Longest name of a queue or group, in bytes: what a policy takes.
const NAME_BYTES_MAX: usize = 64;
/// Queues and groups: what a scenario takes.
const NAMES_MAX: usize = 512;
/// Intervals from the first to the last.
const INTERVALS_MAX: i64 = 600_000;
/// The policy's one class of customers.
const CLASS: &str = "all";

/// What a workbook means.
#[derive(Clone, Debug, PartialEq)]
pub struct Planned {
    /// The scenario, with its policy.
    pub scenario: Scenario,
    /// When its first interval begins.
    pub start: Moment,
    /// What was noticed in the intervals.
    pub account: Account,
}

/// Why a workbook means nothing.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum PlanError {
    /// It could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// Mistakes, with their cells.
    #[error("{} errors in the workbook", .0.total())]
    Faults(Faults),
}

/// Reads the planner's sheets as a scenario of this name.
///
/// # Errors
/// [`PlanError`].
pub fn scenario<R: Read + Seek>(book: &mut Book<R>, name: &str, reading: &Reading) -> Result<Planned, PlanError> {
    // Without a zone the clock is taken as one that is never moved: only distances matter here.
    let zone: Option<Zone> = reading.zone.clone().or_else(|| "+00:00".parse().ok());
    let reading = Reading { zone: zone.clone(), ..reading.clone() };
    let sheet = book.named(&crate::sheet::INTERVALS).ok_or_else(|| no_sheet(book.file(), words::INTERVALS))?;
    let mut came = Came::default();
    let account = book.read_rows(&sheet, &reading, &mut came)?;
    let mut faults = account.faults.clone();
    let clock = Clock { zone, start: came.start(), length_s: came.length_s() };
    let groups = groups(book, &came, &clock, &mut faults)?;
    let targets = targets(book, &came, &mut faults)?;
    let demand = came.demands(&targets);
    if demand.is_empty() && faults.total() == 0 {
        let (file, field, found) = (book.file().to_owned(), Measure::Offered.name().to_owned(), "0".to_owned());
        faults.add(Fault { file, place: Place::Sheet(sheet), field, found, problem: Problem::Empty });
    }
    if faults.total() > 0 {
        return Err(PlanError::Faults(faults));
    }
    let target = targets.into_values().flat_map(|target| target.plan).collect::<Vec<_>>();
    let scenario = Scenario {
        name: name.to_owned(),
        about: format!("from the sheets of {}", book.file()),
        policy: None,
        policy_text: Some(policy(&came)),
        length: span(clock.length_s as f64),
        start: u32::try_from(clock.start.local_s().rem_euclid(86_400)).ok().and_then(ClockTime::from_seconds).unwrap_or_default(),
        warm_up: Span::ZERO,
        cool_down: Span::ZERO,
        at_end: AtEnd::Finish,
        grid: span(f64::from(came.interval_s)),
        within: span(20.0),
        replications: 30,
        seed: 1,
        demand,
        group: groups,
        ai: Vec::new(),
        channel: Vec::new(),
        plan: (!target.is_empty()).then(|| Plan {
            confidence: 0.95,
            target,
            interval: None,
            cost: BTreeMap::new(),
            most: BTreeMap::new(),
            ai: BTreeMap::new(),
            shift: Vec::new(),
            people: People::default(),
            cover: Cover::default(),
            begins: None,
        }),
        fairness: None,
    };
    Ok(Planned { scenario, start: clock.start, account })
}

fn no_sheet(file: &str, name: Name) -> ReadError {
    let (file, place, found) = (file.to_owned(), Place::File, String::new());
    ReadError::Fault(Fault { file, place, field: format!("{} / {}", name.0, name.1), found, problem: Problem::Sheet })
}

fn span(seconds: f64) -> Span {
    Span::from_seconds(seconds).unwrap_or_default()
}

/// Contacts by queue, in the order in which queues appear: by interval, how many came and their handle time.
#[derive(Debug, Default)]
struct Came {
    interval_s: u32,
    phase: i64,
    queues: Vec<String>,
    by_queue: BTreeMap<String, BTreeMap<i64, (Amount, Amount)>>,
    first: Option<Moment>,
    until: i64,
}

impl Sink for Came {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let refused = |problem, field: &'static str, found: &str| Err(Refusal::Row(Complaint::new(problem, field, found)));
        let from = row.start.utc_s;
        let first = *self.first.get_or_insert(row.start);
        if self.interval_s == 0 {
            (self.interval_s, self.phase) = (row.interval_s, from.rem_euclid(i64::from(row.interval_s)));
        }
        if row.interval_s != self.interval_s || from.rem_euclid(i64::from(self.interval_s)) != self.phase {
            return refused(Problem::Hole, "interval_start", &format!("{} for {} s", row.start, row.interval_s));
        }
        let (earliest, latest) = (first.utc_s.min(from), self.until.max(from));
        if (latest - earliest) / i64::from(self.interval_s) > INTERVALS_MAX {
            return refused(Problem::Pieces, "interval_start", &row.start.to_string());
        }
        if row.queue().len() > NAME_BYTES_MAX {
            return refused(Problem::Name, "queue", row.queue());
        }
        let Some(offered) = row.amount(Measure::Offered) else { return refused(Problem::Missing, "offered", "") };
        let handle = row.handle().or((offered == Amount::ZERO).then_some(Amount::ZERO));
        let Some(handle) = handle.filter(|handle| offered == Amount::ZERO || *handle > Amount::ZERO) else {
            return refused(Problem::Missing, "aht_s", "");
        };
        if !self.by_queue.contains_key(row.queue()) {
            if self.queues.len() >= NAMES_MAX {
                return refused(Problem::Pieces, "queue", row.queue());
            }
            self.queues.push(row.queue().to_owned());
        }
        // Channels, skills and languages of one queue are served alike here.
        let sum = self.by_queue.entry(row.queue().to_owned()).or_default().entry(from).or_default();
        *sum = (sum.0.plus(offered), sum.1.plus(handle));
        self.first = Some(if from < first.utc_s { row.start } else { first });
        self.until = self.until.max(from + i64::from(row.interval_s));
        Ok(())
    }
}

impl Came {
    fn start(&self) -> Moment {
        self.first.unwrap_or_default()
    }

    fn length_s(&self) -> i64 {
        (self.until - self.start().utc_s).max(0)
    }

    fn demands(&self, targets: &BTreeMap<String, QueueTarget>) -> Vec<Demand> {
        let (step, start) = (i64::from(self.interval_s.max(1)), self.start().utc_s);
        let intervals = usize::try_from(self.length_s() / step).unwrap_or_default();
        let mut demands = Vec::new();
        for queue in &self.queues {
            let Some(came) = self.by_queue.get(queue) else { continue };
            let (offered, handle) =
                came.values().fold((0.0, 0.0), |(n, s), (offered, handle)| (n + offered.as_f64(), s + handle.as_f64()));
            if offered <= 0.0 || handle <= 0.0 {
                continue;
            }
            let (mean, mut contacts, mut factors) = (handle / offered, vec![0.0; intervals], vec![1.0; intervals]);
            for (from, (offered, handle)) in came {
                let at = usize::try_from((from - start) / step).unwrap_or(usize::MAX);
                if let (Some(contacts), Some(factor)) = (contacts.get_mut(at), factors.get_mut(at)) {
                    *contacts = offered.as_f64();
                    *factor = if offered.as_f64() > 0.0 { handle.as_f64() / offered.as_f64() / mean } else { 1.0 };
                }
            }
            let target = targets.get(queue);
            let changes = factors.iter().any(|factor| (factor - 1.0).abs() > 1e-9);
            demands.push(Demand {
                name: queue.clone(),
                queue: None,
                class: None,
                needs: BTreeMap::new(),
                weight: 1,
                channel: None,
                within: target.and_then(|target| target.within),
                deadline: None,
                arrivals: Some(Arrivals { contacts: Some(contacts), grid: Some(span(step as f64)), ..Arrivals::default() }),
                patience: target.and_then(|target| target.patience).map(|mean| Spread::Exponential { mean }),
                patience_profile: None,
                handle: Spread::Exponential { mean: span(mean) },
                handle_profile: changes.then(|| Profile { grid: span(step as f64), factors }),
                wrap_up: None,
                redial: None,
                repeat: None,
                transfer: None,
                callback: None,
            });
        }
        demands
    }
}

/// The plain policy: one queue, one skill, the longest idle agent first.
fn policy(came: &Came) -> String {
    let names: Vec<String> = came.queues.iter().map(|name| quoted(name)).collect();
    let first = names.first().cloned().unwrap_or_default();
    let mut text =
        format!("name = \"workbook\"\nselection = \"longest-idle\"\ndefault_queue = {first}\ndefault_class = \"{CLASS}\"\n");
    text.push_str(&format!("skills = [{}]\n\n[[class]]\nname = \"{CLASS}\"\n", names.join(", ")));
    for name in names {
        text.push_str(&format!("\n[[queue]]\nname = {name}\n  [[queue.step]]\n  name = \"own\"\n  requires = {{ {name} = 1 }}\n"));
    }
    text
}

/// As a basic string of TOML, which may be a key too.
fn quoted(name: &str) -> String {
    let mut text = String::from("\"");
    for letter in name.chars() {
        match letter {
            '"' | '\\' => text.extend(['\\', letter]),
            letter if letter.is_control() => text.push_str(&format!("\\u{:04X}", u32::from(letter))),
            letter => text.push(letter),
        }
    }
    text + "\""
}

/// When the scenario begins, and on which clock.
struct Clock {
    zone: Option<Zone>,
    start: Moment,
    length_s: i64,
}

/// A small table of a sheet: its columns by name.
struct Grid<'a> {
    file: &'a str,
    sheet: &'a str,
    columns: &'a [Option<u32>],
    row: &'a Row,
}

impl Grid<'_> {
    fn text(&self, column: usize) -> Result<String, Problem> {
        let value = self.columns[column].and_then(|column| self.row.value(column));
        value.map_or(Ok(String::new()), |value| value.text().map(|text| text.trim().to_owned()))
    }

    fn fault(&self, column: usize, name: Name, problem: Problem) -> Fault {
        let place = Place::Cell(self.sheet.to_owned(), self.row.number, self.columns[column].unwrap_or_default());
        let found = shown(&self.text(column).unwrap_or_default());
        Fault { file: self.file.to_owned(), place, field: name.0.to_owned(), found, problem }
    }
}

/// Reads a table whose head has at least the first `needed` of these names; each row is judged by `each`.
fn table<R: Read + Seek>(
    book: &mut Book<R>,
    name: Name,
    columns: &[Name],
    needed: usize,
    each: &mut dyn FnMut(&Grid<'_>) -> Result<(), Fault>,
    faults: &mut Faults,
) -> Result<bool, ReadError> {
    let Some(sheet) = book.named(&[name.0, name.1]) else { return Ok(false) };
    let file = book.file().to_owned();
    let mut places: Option<Vec<Option<u32>>> = None;
    book.rows(&sheet, &mut |row| {
        let Some(places) = &places else {
            let at = |wanted: &Name| {
                let is = |value: &Value| matches!(value, Value::Text(text) if wanted.is(text));
                row.cells.iter().find(|(_, value)| is(value)).map(|(column, _)| *column)
            };
            let found: Vec<Option<u32>> = columns.iter().map(at).collect();
            if found[..needed].iter().all(Option::is_some) {
                places = Some(found);
            }
            return Ok(());
        };
        let grid = Grid { file: &file, sheet: &sheet, columns: places, row };
        let blank = (0..columns.len()).all(|column| grid.text(column).is_ok_and(|text| text.is_empty()));
        if !blank && let Err(fault) = each(&grid) {
            faults.add(fault);
        }
        Ok(())
    })?;
    if places.is_none() {
        let field = columns[..needed].iter().map(|name| name.0).collect::<Vec<_>>().join(", ");
        faults.add(Fault { file, place: Place::Sheet(sheet), field, found: String::new(), problem: Problem::Header });
    }
    Ok(true)
}

/// Agents of one group: what they answer, and the times of the day at which some are there.
#[derive(Default)]
struct Team {
    skills: BTreeSet<String>,
    shifts: Vec<(i64, i64, u32)>,
}

fn groups<R: Read + Seek>(book: &mut Book<R>, came: &Came, clock: &Clock, faults: &mut Faults) -> Result<Vec<Group>, ReadError> {
    let columns = [words::GROUP, words::QUEUES, words::FROM, words::UNTIL, words::NUMBER];
    let mut teams: Vec<(String, Team)> = Vec::new();
    let mut each = |grid: &Grid<'_>| {
        let wrong = |column: usize, problem| grid.fault(column, columns[column], problem);
        let text = |column: usize| {
            let text = grid.text(column).map_err(|problem| wrong(column, problem))?;
            if text.is_empty() { Err(wrong(column, Problem::Missing)) } else { Ok(text) }
        };
        let (name, queues) = (text(0)?, text(1)?);
        if name.len() > NAME_BYTES_MAX {
            return Err(wrong(0, Problem::Name));
        }
        let skills: BTreeSet<String> = queues.split([',', ';', '，', '、', '；']).map(|queue| queue.trim().to_owned()).collect();
        if skills.iter().any(|queue| !came.by_queue.contains_key(queue)) {
            return Err(wrong(1, Problem::Unknown));
        }
        let time = |column| time_of_day(&text(column)?).ok_or_else(|| wrong(column, Problem::Time));
        let (from, until) = (time(2)?, time(3)?);
        let number = Amount::parse(&text(4)?).map_err(|error| wrong(4, problem_of(error)))?;
        let agents = u32::try_from(number.floor()).ok().filter(|agents| number.is_whole() && *agents <= 1_000_000);
        let agents = agents.ok_or_else(|| wrong(4, Problem::People))?;
        let known = teams.iter().position(|(known, _)| *known == name);
        let at = known.unwrap_or(teams.len());
        if known.is_none() {
            if teams.len() >= NAMES_MAX {
                return Err(wrong(0, Problem::Pieces));
            }
            teams.push((name, Team { skills: skills.clone(), shifts: Vec::new() }));
        }
        let team = &mut teams[at].1;
        if team.skills != skills {
            return Err(wrong(1, Problem::Skills));
        }
        team.shifts.push((from, until, agents));
        Ok(())
    };
    if !table(book, words::AGENTS, &columns, columns.len(), &mut each, faults)? {
        return Err(no_sheet(book.file(), words::AGENTS));
    }
    Ok(teams.into_iter().map(|(name, team)| team.group(name, clock, i64::from(came.interval_s.max(60)))).collect())
}

impl Team {
    /// How many are there in each interval of a grid on which all beginnings and ends stand.
    fn group(self, name: String, clock: &Clock, interval_s: i64) -> Group {
        let begin = clock.start.local_s();
        let marks = self.shifts.iter().flat_map(|(from, until, _)| [from - begin, until - begin]);
        let grid = marks.fold(interval_s, |grid, mark| gcd(grid, mark.rem_euclid(86_400))).max(60);
        let there = |at: i64| {
            let utc_s = clock.start.utc_s + at * grid;
            let time = clock.zone.as_ref().map_or(clock.start.later(at * grid), |zone| zone.at(utc_s)).local_s().rem_euclid(86_400);
            let now =
                |from: i64, until: i64| if from < until { (from..until).contains(&time) } else { time >= from || time < until };
            self.shifts.iter().filter(|(from, until, _)| now(*from, *until)).map(|(_, _, agents)| agents).sum()
        };
        let by_interval = (0..(clock.length_s / grid).max(1)).map(there).collect();
        Group {
            name,
            skills: self.skills.into_iter().map(|skill| (skill, 1)).collect(),
            units: 1,
            cost: Span::ZERO,
            staffing: Staffing { by_interval: Some(by_interval), grid: Some(span(grid as f64)), ..Staffing::default() },
            shrinkage: Vec::new(),
            accept: None,
            hidden_idle: None,
            steps_away: None,
            handle_factor: BTreeMap::new(),
            handle_factors: Vec::new(),
            handle_cv: 0.0,
            learning: None,
        }
    }
}

fn gcd(a: i64, b: i64) -> i64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// `08:30`, `24:00`, or a spreadsheet's part of a day, in seconds on whole minutes.
fn time_of_day(text: &str) -> Option<i64> {
    if let Ok(part) = text.parse::<f64>() {
        return (0.0..=1.0).contains(&part).then(|| (part * 1_440.0).round() as i64 * 60);
    }
    let (hours, rest) = text.split_once([':', '：'])?;
    let minutes = rest.split([':', '：']).next()?;
    let number = |text: &str| text.parse::<u8>().ok().map(i64::from);
    let minutes = number(hours)? * 60 + number(minutes).filter(|minutes| *minutes < 60)?;
    (minutes <= 1_440).then_some(minutes * 60)
}

/// What a queue's row of targets says.
struct QueueTarget {
    within: Option<Span>,
    patience: Option<Span>,
    plan: Vec<Target>,
}

fn targets<R: Read + Seek>(
    book: &mut Book<R>,
    came: &Came,
    faults: &mut Faults,
) -> Result<BTreeMap<String, QueueTarget>, ReadError> {
    let columns = [words::QUEUE, words::SERVED, words::WITHIN, words::PATIENCE, words::ABANDONED];
    let mut targets = BTreeMap::new();
    let mut each = |grid: &Grid<'_>| {
        let wrong = |column: usize, problem| grid.fault(column, columns[column], problem);
        let text = |column: usize| grid.text(column).map_err(|problem| wrong(column, problem));
        let queue = text(0)?;
        if !came.by_queue.contains_key(&queue) {
            return Err(wrong(0, if queue.is_empty() { Problem::Missing } else { Problem::Unknown }));
        }
        let seconds = |column: usize| {
            let text = text(column)?;
            let number = (!text.is_empty()).then(|| Amount::parse(&text).map_err(|error| wrong(column, problem_of(error))));
            let span = number
                .transpose()?
                .map(|seconds| Span::from_seconds(seconds.as_f64()).ok_or_else(|| wrong(column, Problem::Large)));
            span.transpose()
        };
        let share = |column: usize| {
            let text = text(column)?;
            if text.is_empty() {
                return Ok(None);
            }
            let (number, of) = text.strip_suffix(['%', '％']).map_or((text.as_str(), 1.0), |number| (number, 100.0));
            let share = number.trim().parse::<f64>().ok().map(|number| number / of);
            share.filter(|share| (0.0..=1.0).contains(share)).map(Some).ok_or_else(|| wrong(column, Problem::Share))
        };
        let (served_within, within, patience, abandoned) = (share(1)?, seconds(2)?, seconds(3)?, share(4)?);
        if patience.is_some_and(|patience| patience.seconds() <= 0.0) {
            return Err(wrong(3, Problem::Zero));
        }
        let demand = Some(queue.clone());
        let target = Target { demand, served_within: None, abandoned: None, wait: None, over: Over::Day };
        let served = served_within.map(|share| Target { served_within: Some(share), ..target.clone() });
        let gone = abandoned.map(|share| Target { abandoned: Some(share), ..target.clone() });
        let plan = served.into_iter().chain(gone).collect();
        if targets.insert(queue, QueueTarget { within, patience, plan }).is_some() {
            return Err(wrong(0, Problem::Overlap));
        }
        Ok(())
    };
    table(book, words::TARGETS, &columns, 1, &mut each, faults)?;
    Ok(targets)
}
