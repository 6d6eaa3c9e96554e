//! The sheets of a planner's workbook become a scenario.
//!
//! **Intervals** say how many come and how long one takes, **Agents** who answers which queues from when until when, **Targets** what
//! must hold and how long customers wait. A missing interval is one in which nobody comes. Handle times and patience are exponential
//! with the means that stand there, as in the formulas that planners compare with; for anything finer there is the scenario's own
//! file, and the workbook can be printed as one. Every mistake of all sheets is collected before anything is said.

use super::sheets::{NAME_BYTES_MAX, NAMES_MAX, QueueTarget, Sheets, Shift, Team};
use super::words::{self, Name};
use crate::amount::Amount;
use crate::intake::{Account, ReadError, Reading, Refusal, Sink};
use crate::moment::{Moment, Zone};
use crate::problem::{Complaint, Fault, Faults, Place, Problem};
use crate::row::{IntervalRow, Measure};
use crate::sheet::Book;
use crate::table::{Options, Understood};
use std::collections::BTreeMap;
use std::io::{Read, Seek};
use thiserror::Error;
use tidegate_sim::scenario::{
    Arrivals, AtEnd, ClockTime, Cover, Demand, Group, Plan, Profile, Scenario, ShiftRule, Shrinkage, ShrinkageCode, Span, Spread,
    Staffing,
};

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

/// A workbook's scenario, and what it tells `plan` beside it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Contents {
    /// The scenario.
    pub planned: Planned,
    /// The rows of the Agents sheet as daily shifts.
    pub shifts: Vec<ShiftRule>,
    /// The occupancy cap.
    pub max_occupancy: Option<f64>,
    /// Paid hours a week of one FTE.
    pub fte_hours: Option<f64>,
    /// The name of the People sheet, if it has anything below its first row.
    pub people_sheet: Option<String>,
    /// How each sheet was read.
    pub understood: Vec<Understood>,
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
    Ok(contents(book, name, reading)?.planned)
}

/// As [`scenario`], with the settings and shifts that a scenario has no place for.
///
/// # Errors
/// [`PlanError`].
pub fn contents<R: Read + Seek>(book: &mut Book<R>, name: &str, reading: &Reading) -> Result<Contents, PlanError> {
    // Without a zone the clock is taken as one that is never moved: only distances matter here.
    let zone: Option<Zone> = reading.zone.clone().or_else(|| "+00:00".parse().ok());
    let reading = Reading { zone: zone.clone(), ..reading.clone() };
    let sheet = book.named(&crate::sheet::INTERVALS).ok_or_else(|| no_sheet(book.file(), words::INTERVALS))?;
    let mut came = Came::default();
    let (account, understood) = book.read_intervals(&sheet, &reading, &Options::default(), &mut came)?;
    let clock = Clock { zone, start: came.start(), length_s: came.length_s() };
    let mut sheets = Sheets { book, queues: &came.queues, faults: account.faults.clone(), understood: vec![understood] };
    let teams = sheets.teams()?.ok_or_else(|| no_sheet(sheets.book.file(), words::AGENTS))?;
    let (targets, settings) = (sheets.targets()?, sheets.settings()?);
    let Sheets { book, mut faults, understood, .. } = sheets;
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
        group: teams.iter().map(|team| team.group(&clock, i64::from(came.interval_s.max(60)))).collect(),
        ai: Vec::new(),
        channel: Vec::new(),
        plan: (!target.is_empty()).then(|| Plan {
            confidence: 0.95,
            target,
            interval: None,
            cost: teams.iter().filter_map(|team| Some((team.name.clone(), team.mean(|shift| shift.cost)?))).collect(),
            most: teams.iter().filter_map(|team| Some((team.name.clone(), team.most()?))).collect(),
            ai: BTreeMap::new(),
            shift: Vec::new(),
            people: settings.people,
            cover: Cover::default(),
            begins: None,
        }),
        peak_periods: Vec::new(),
        campaigns: Vec::new(),
        pauses: None,
        fairness: None,
    };
    let (people_sheet, mut people_rows) = (book.named(&[words::PEOPLE.0, words::PEOPLE.1]), 0);
    if let Some(sheet) = &people_sheet {
        book.rows(sheet, &mut |_| {
            people_rows += 1;
            Ok(())
        })?;
    }
    Ok(Contents {
        planned: Planned { scenario, start: clock.start, account },
        shifts: teams.iter().flat_map(|team| team.rules(&clock)).collect(),
        max_occupancy: settings.max_occupancy,
        fte_hours: settings.fte_hours,
        people_sheet: people_sheet.filter(|_| people_rows > 1),
        understood,
    })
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
                turns: None,
                reply_after: None,
                email: false,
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

impl Team {
    /// A value of the group's rows that have one, weighted by their agent hours.
    fn mean(&self, of: fn(&Shift) -> Option<f64>) -> Option<f64> {
        let weighted =
            self.shifts.iter().filter_map(|shift| Some((of(shift)?, (i64::from(shift.agents.max(1)) * shift.lasts_s()) as f64)));
        let each: Vec<(f64, f64)> = weighted.collect();
        let (first, weights) = (each.first()?.0, each.iter().map(|(_, weight)| weight).sum::<f64>());
        Some(first + each.iter().map(|(value, weight)| (value - first) * weight / weights).sum::<f64>())
    }

    /// Most agents at work at once, if every row has a limit.
    fn most(&self) -> Option<u32> {
        self.shifts.iter().try_fold(0, |most: u32, shift| Some(most.saturating_add(shift.max_agents?).min(1_000_000)))
    }

    fn rules(&self, clock: &Clock) -> Vec<ShiftRule> {
        let rule = |shift: &Shift| {
            let earliest = span(((shift.from - clock.start.local_s()).rem_euclid(86_400) / 60 * 60) as f64);
            ShiftRule {
                name: format!("{:02}:{:02}", shift.from / 3_600, shift.from / 60 % 60),
                group: vec![self.name.clone()],
                lasts: span(shift.lasts_s() as f64),
                earliest,
                latest: Some(earliest),
                every: None,
                agents_max: shift.max_agents,
                pauses: Vec::new(),
            }
        };
        self.shifts.iter().map(rule).collect()
    }

    /// How many are there in each interval of a grid on which all beginnings and ends stand.
    fn group(&self, clock: &Clock, interval_s: i64) -> Group {
        let begin = clock.start.local_s();
        let marks = self.shifts.iter().flat_map(|shift| [shift.from - begin, shift.until - begin]);
        let grid = marks.fold(interval_s, |grid, mark| gcd(grid, mark.rem_euclid(86_400))).max(60);
        let there = |at: i64| {
            let utc_s = clock.start.utc_s + at * grid;
            let time = clock.zone.as_ref().map_or(clock.start.later(at * grid), |zone| zone.at(utc_s)).local_s().rem_euclid(86_400);
            let now =
                |from: i64, until: i64| if from < until { (from..until).contains(&time) } else { time >= from || time < until };
            self.shifts.iter().filter(|shift| now(shift.from, shift.until)).map(|shift| shift.agents).sum()
        };
        let by_interval = (0..(clock.length_s / grid).max(1)).map(there).collect();
        let shrinkage = self.mean(|shift| shift.shrinkage).filter(|share| *share > 0.0);
        Group {
            name: self.name.clone(),
            skills: self.skills.iter().map(|skill| (skill.clone(), 1)).collect(),
            units: 1,
            cost: Span::ZERO,
            staffing: Staffing { by_interval: Some(by_interval), grid: Some(span(grid as f64)), ..Staffing::default() },
            shrinkage: shrinkage.map(|share| Shrinkage { code: ShrinkageCode::Other, share, spell: None }).into_iter().collect(),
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
