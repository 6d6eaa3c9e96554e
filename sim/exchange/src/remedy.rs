//! What would make a refused file readable: its columns, and options that were tried on it.

use crate::dialect::headers;
use crate::intake::{ReadError, Reading, Refusal, Sink};
use crate::problem::{Fault, Problem};
use crate::row::IntervalRow;
use crate::table::{Options, Source, Table, values};
use crate::{Kind, calls, intervals, kind, sheet};
use jiff::civil::Time;

/// The most readings that are tried, and the most ways that are offered.
const TRIES_MAX: usize = 24;
const WAYS_MAX: usize = 4;

/// An option by its flag's name, with its value.
type Setting = (&'static str, String);

/// Help with a file that was refused.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Remedies {
    /// The headers that were found.
    pub columns: Vec<String>,
    /// Sets of further options, each a flag's name and its value, with which the first rows can be read. They are guesses at what
    /// the file means.
    pub ways: Vec<Vec<Setting>>,
    /// Values in the fault's column that only the user can explain.
    pub values: Vec<String>,
    /// What each of them can mean.
    pub meanings: &'static [&'static str],
}

/// Looks for options with which a file that was refused for `fault` can be read as intervals or as a call log.
pub fn remedies(fault: &Fault, source: &mut Source, reading: &Reading, options: &Options) -> Remedies {
    if fault.problem == Problem::Channels {
        let ways = fault.found.split(", ").map(|name| vec![("where", format!("{}={name}", fault.field))]);
        return Remedies { ways: ways.collect(), ..Remedies::default() };
    }
    let meanings = values::meanings(fault.problem);
    if !meanings.is_empty() {
        return Remedies {
            values: fault.found.split(values::SEPARATOR).map(str::to_owned).collect(),
            meanings,
            ..Remedies::default()
        };
    }
    let mut search = Search { source, reading, options, tries: 0, ways: Vec::new() };
    search.from(Vec::new());
    let columns =
        search.table(options, |table| table.names().iter().map(|name| name.text.clone()).filter(|name| !name.is_empty()).collect());
    Remedies { columns, ways: search.ways, ..Remedies::default() }
}

struct Search<'a> {
    source: &'a mut Source,
    reading: &'a Reading,
    options: &'a Options,
    tries: usize,
    ways: Vec<Vec<Setting>>,
}

/// Ends the reading at the first valid row.
struct FirstRow;

impl Sink for FirstRow {
    fn take(&mut self, _: &IntervalRow) -> Result<(), Refusal> {
        Err(Refusal::Stop(std::io::ErrorKind::Interrupted.into()))
    }
}

impl Search<'_> {
    fn from(&mut self, way: Vec<Setting>) {
        self.tries += 1;
        let Some(options) = with(self.options, &way).filter(|_| self.tries <= TRIES_MAX && self.ways.len() < WAYS_MAX) else {
            return;
        };
        match self.read(&options) {
            Ok(()) | Err(ReadError::Taken(_)) => self.ways.extend(Some(way).filter(|way| !way.is_empty())),
            Err(ReadError::Fault(fault)) => {
                for next in self.candidates(&fault, &options).into_iter().filter(|next| !way.contains(next)) {
                    self.from(way.iter().cloned().chain([next]).collect());
                }
            }
            Err(_) => {}
        }
    }

    fn read(&mut self, options: &Options) -> Result<(), ReadError> {
        if kind(self.source, options)? == Kind::Calls {
            return Ok(calls::check(&mut self.source.find(options, &[], &calls::is_known)?)?);
        }
        let (account, _) = intervals::read(self.source, self.reading, options, &mut FirstRow)?;
        account.faults.first.into_iter().next().map_or(Ok(()), |fault| Err(fault.into()))
    }

    fn table<T: Default>(&mut self, options: &Options, look: impl FnOnce(&Table<'_>) -> T) -> T {
        let known = |name: &_| headers::is_known(name) || calls::is_known(name);
        // Only the headers and the kinds of content matter, so nothing else may refuse the file.
        let dates = options.dates.or("dmy".parse().ok());
        let options = Options { map: Vec::new(), filters: Vec::new(), dates, ..options.clone() };
        self.source.find(&options, &sheet::INTERVALS, &known).map(|table| look(&table)).unwrap_or_default()
    }

    /// Whether the file is a log whose contacts have a date but no time.
    fn is_log_by_day(&mut self, options: &Options) -> bool {
        !options.by_day && kind(self.source, &Options { by_day: true, ..options.clone() }).is_ok_and(|kind| kind == Kind::Calls)
    }

    fn candidates(&mut self, fault: &Fault, options: &Options) -> Vec<Setting> {
        let each = |flag, values: &[&str]| values.iter().map(|value| (flag, (*value).to_owned())).collect();
        let is_unmapped = matches!(fault.problem, Problem::Header | Problem::Mapping) && options.map.is_empty();
        let as_log = if is_unmapped { self.table(options, call_log) } else { Vec::new() };
        match (fault.problem, fault.field.as_str()) {
            _ if !as_log.is_empty() => as_log,
            (Problem::DateOrder, _) => each("dates", &["dmy", "mdy"]),
            (Problem::Decimal, _) => each("decimal", &["point", "comma"]),
            (Problem::Unit, _) => {
                each("unit", &[if fault.found.split('.').next().is_some_and(|whole| whole.len() > 4) { "ms" } else { "min" }])
            }
            (Problem::TotalQueue, column) => vec![("where", format!("{column}!={}", fault.found))],
            (Problem::Which, role) => fault.found.split(", ").map(|column| ("map", format!("{role}={column}"))).collect(),
            (Problem::Header, "offered") if self.is_log_by_day(options) => each("interval", &["1440"]),
            (Problem::Header, "offered") => self.table(options, volumes),
            (Problem::Header | Problem::Mapping, "interval_start" | "time" | "date") => self.table(options, starts),
            _ => Vec::new(),
        }
    }
}

fn with(options: &Options, way: &[Setting]) -> Option<Options> {
    let mut options = options.clone();
    for (flag, value) in way {
        match *flag {
            "dates" => options.dates = Some(value.parse().ok()?),
            "decimal" => options.decimal = Some(value.parse().ok()?),
            "unit" => options.unit = Some(value.parse().ok()?),
            "interval" => options.by_day = true,
            "where" => options.filters.push(value.parse().ok()?),
            _ => {
                for pair in value.split(',') {
                    options.map.push(pair.split_once('=').map(|(name, column)| (name.to_owned(), column.to_owned()))?);
                }
            }
        }
    }
    Some(options)
}

fn is_number(table: &Table<'_>, at: usize) -> bool {
    table.mostly(at, |row| row.decimal(at) != Err(Problem::Number))
}

/// A mapping for each column of numbers whose header means nothing else.
fn volumes(table: &Table<'_>) -> Vec<Setting> {
    let unknown = table.names().iter().enumerate().filter(|(at, name)| !headers::is_known(name) && is_number(table, *at));
    unknown.map(|(_, name)| ("map", format!("offered={}", name.text))).collect()
}

/// If the rows begin between whole minutes, as no interval does: mappings that read them as a call log. The longer of two durations
/// is more likely the handle time.
fn call_log(table: &Table<'_>) -> Vec<Setting> {
    let is_clock = |at: usize, row: &crate::table::Row| {
        row.time_ms(at).map_or_else(|_| row.stamp(at).is_ok_and(|own| own.clock().second() != 0), |ms| ms % 60_000 != 0)
    };
    let is_between_minutes = |(_, mapping): &Setting| {
        let column = mapping.rsplit_once("time=").and_then(|(_, name)| table.names().iter().position(|own| own.text == name));
        column.is_some_and(|at| table.mostly(at, |row| is_clock(at, row)))
    };
    let Some((_, start)) = starts(table).into_iter().find(is_between_minutes) else { return Vec::new() };
    let unknown = table.names().iter().enumerate().filter(|(at, name)| !calls::is_known(name) && is_number(table, *at));
    let lengths = unknown.filter_map(|(at, name)| {
        let values: Vec<f64> = table.sample().filter_map(|row| row.number(at).ok().flatten()).collect();
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        // Row numbers and identifiers only ever rise.
        (!values.is_sorted() && mean < 7_200.0).then_some((mean, &name.text))
    });
    let mut lengths: Vec<(f64, &String)> = lengths.collect();
    lengths.sort_by(|a, b| b.0.total_cmp(&a.0));
    let roles = match lengths[..] {
        [] => vec![String::new()],
        [(_, only)] => vec![format!(",handle_s={only}"), format!(",wait_s={only}"), String::new()],
        [(_, long), (_, short), ..] => vec![format!(",wait_s={short},handle_s={long}"), format!(",wait_s={long},handle_s={short}")],
    };
    roles.into_iter().map(|roles| ("map", format!("{start}{roles}"))).collect()
}

/// A mapping for each column of dates, with the first column of times if the dates have none.
fn starts(table: &Table<'_>) -> Vec<Setting> {
    let columns = || table.names().iter().enumerate().filter(|(at, _)| !is_number(table, *at));
    let clock = columns().find(|(at, _)| table.mostly(*at, |row| row.time_ms(*at).is_ok() || row.time_range(*at).is_ok()));
    let has_times = |at: usize| table.sample().any(|row| row.stamp(at).is_ok_and(|own| own.clock().time() != Time::midnight()));
    let dated = columns().filter(|(at, _)| table.mostly(*at, |row| row.stamp(*at).is_ok()));
    let mapping = |(at, date): (usize, &crate::table::Name)| match clock {
        Some((_, time)) if !has_times(at) => ("map", format!("date={},time={}", date.text, time.text)),
        _ => ("map", format!("time={}", date.text)),
    };
    dated.map(mapping).collect()
}
