//! Files and frames as interval rows, a fitted call log or a scenario, through the same reader as the command line.

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::io::Cursor;
use tidegate_exchange::history::{Handled, History, fill_closed, remove_ended};
use tidegate_exchange::intake::{Reading, Sink};
use tidegate_exchange::problem::Language;
use tidegate_exchange::row::IntervalRow;
use tidegate_exchange::table::{Decimal, Options, Source, Understood};
use tidegate_exchange::{Channel, ContactHistory, Kind, book, calls, intervals, roster, sheet, states};
use tidegate_plan::exchange::ROSTER_BYTES_MAX;
use tidegate_plan::{FittedLog, KEPT_DAYS, Work, logged_queues};
use tidegate_sim::calibrate::read::{self, Limits, Mapping, ReadReport, Zone};
use tidegate_sim::calibrate::{Calibration, Latest, Tally, calibrate};
use tidegate_sim::forecast::series::Series;
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::Scenario;

/// The interval by which a call log is counted, unless another is given.
const CALL_LOG_INTERVAL_S: u32 = 1_800;
/// Bad rows that an error lists.
const FAULTS: usize = 20;

/// What the caller says about a table.
#[derive(Debug, Deserialize)]
pub struct Hints {
    name: String,
    is_frame: bool,
    interval_s: Option<u32>,
    dates: Option<String>,
    #[serde(default)]
    columns: Vec<(String, String)>,
    unit: Option<String>,
}

/// An agent-state log, whose bytes follow those of its call log.
#[derive(Debug, Deserialize)]
pub struct States {
    table: Hints,
    bytes: usize,
    available: Vec<String>,
}

pub struct Table {
    source: Source,
    options: Options,
    hints: Hints,
    states: Option<Box<(Self, Vec<String>)>>,
    /// What was left out or assumed.
    pub notes: Vec<String>,
    /// The channel of each queue of a call log that has one.
    channels: BTreeMap<String, Channel>,
    /// What interval rows say of each queue's work.
    work: BTreeMap<String, Work>,
    /// The latest days of a call log.
    log: Option<tidegate_sim::calibrate::History>,
}

impl Table {
    pub fn new(bytes: Vec<u8>, hints: Hints) -> Result<Self> {
        let mut options = Options::default();
        (options.wall_clock, options.shrinkage, options.variation) = (true, true, true);
        options.dates = hints.dates.as_deref().map(str::parse).transpose().context("dates")?;
        options.decimal = hints.is_frame.then_some(Decimal::Point);
        options.unit = hints.unit.as_deref().map(str::parse).transpose().context("unit")?;
        (options.only_workload, options.one_channel) = (true, true);
        options.asks = true;
        // A name such as `Direction:Inc` is a column's value, and stands beside its meaning.
        let (values, columns): (Vec<_>, Vec<_>) = hints.columns.iter().cloned().partition(|(name, _)| name.contains(':'));
        options.map = columns;
        options.values = values.iter().map(|(cell, meaning)| format!("{cell}={meaning}").parse()).collect::<Result<_, _>>()?;
        Ok(Self {
            source: Source::new(Cursor::new(bytes), &hints.name),
            options,
            hints,
            states: None,
            notes: Vec::new(),
            channels: BTreeMap::new(),
            work: BTreeMap::new(),
            log: None,
        })
    }

    pub fn with_states(mut bytes: Vec<u8>, hints: Hints, states: Option<States>) -> Result<Self> {
        let Some(states) = states else { return Self::new(bytes, hints) };
        let own = Self::new(bytes.split_off(bytes.len().saturating_sub(states.bytes)), states.table)?;
        Ok(Self { states: Some(Box::new((own, states.available))), ..Self::new(bytes, hints)? })
    }

    pub fn name(&self) -> &str {
        &self.hints.name
    }

    pub fn ignore_handle_times(&mut self, ignore: bool) {
        self.options.without_handle_times = ignore;
    }

    fn note(&mut self, understood: &Understood) {
        self.notes
            .extend(understood.left_out(Language::English).iter().map(|(why, rows)| format!("left out: {rows} rows ({why})")));
        self.notes.extend(understood.assumed(Language::English).iter().map(|what| format!("assumed: {what}")));
    }

    pub fn is_call_log(&mut self) -> Result<bool> {
        let is_of_calls = |(name, _): &(String, String)| ["outcome", "served", "left", "high"].contains(&name.as_str());
        Ok(self.options.map.iter().any(is_of_calls) || tidegate_exchange::kind(&mut self.source, &self.options)? == Kind::Calls)
    }

    /// Reads volumes by interval. Any bad row is an error.
    pub fn read_into(&mut self, sink: &mut impl Sink) -> Result<()> {
        let reading = Reading { interval_s: self.hints.interval_s, faults: FAULTS, ..Reading::default() };
        let (account, understood) = intervals::read(&mut self.source, &reading, &self.options, sink)?;
        self.note(&understood);
        if account.faults.total() > 0 {
            bail!(account.faults.first.iter().map(|fault| fault.told(Language::English)).collect::<Vec<_>>().join("\n"));
        }
        Ok(())
    }

    pub fn rows(&mut self) -> Result<Vec<IntervalRow>> {
        let mut rows = Vec::new();
        self.read_into(&mut rows)?;
        Ok(rows)
    }

    /// Volumes by interval, or a call log, as one series for each queue.
    pub fn history(&mut self) -> Result<Vec<(Series, Handled)>> {
        if self.is_call_log()? {
            let history = ContactHistory::new(self.interval_s()?).context("the interval must divide a day")?;
            self.options.one_channel = false;
            let history = self.read_latest(history)?.0;
            let gaps = history.gaps().into_iter();
            self.notes
                .extend(gaps.map(|(first, last)| format!("assumed: {} to {} is missing from the log", first.date(), last.date())));
            return Ok(history.into_series());
        }
        let mut history = History::default();
        self.read_into(&mut history)?;
        let channels = history.channels();
        for (queue, cells) in history.work() {
            let work = work(&queue, channels.get(&queue).map_or("", String::as_str), &cells)?;
            self.work.insert(queue, work);
        }
        let mut series = history.into_series();
        if fill_closed(&mut series) {
            self.notes.push(
                "assumed: intervals that are missing on most days of their weekday, or for four weeks in a row, had no contacts"
                    .to_owned(),
            );
        }
        let ended = remove_ended(&mut series).into_iter();
        self.notes.extend(ended.map(|(queue, last)| format!("left out: {queue}, which has no rows after {}", last.date())));
        Ok(series)
    }

    /// The interval by which a call log is counted.
    pub fn interval_s(&self) -> Result<u32> {
        let interval_s = self.hints.interval_s.unwrap_or(CALL_LOG_INTERVAL_S);
        ensure!(interval_s >= 60 && 86_400_u32.is_multiple_of(interval_s), "interval_s is {interval_s}; it must divide a day");
        Ok(interval_s)
    }

    /// Reads a call log, after its agent states. Any bad row is an error.
    pub fn read_calls(&mut self, sink: &mut impl read::Sink) -> Result<ReadReport> {
        if let Some((mut table, available)) = self.states.take().map(|states| *states) {
            self.note(&states::read(&mut table.source, &table.options, &available, &Zone::default(), sink)?.1);
        }
        let pairs: Vec<String> = self.options.map.drain(..).map(|(name, column)| format!("{name}={column}")).collect();
        let mapping = Mapping::parse(pairs.iter().map(String::as_str))?;
        let (report, understood) =
            calls::read(&mut self.source, &self.options, &mapping, &Zone::default(), Limits::default(), sink)?;
        self.note(&understood);
        self.channels = understood.channels.iter().cloned().collect();
        if report.rejected > 0 {
            let findings: Vec<String> = report.findings.iter().map(ToString::to_string).collect();
            bail!("{} rows cannot be read; correct or drop them\n{}", report.rejected, findings.join("\n"));
        }
        Ok(report)
    }

    /// The same, keeping the days that agents are fitted on.
    fn read_latest<S: read::Sink>(&mut self, sink: S) -> Result<(S, ReadReport)> {
        let mut latest = Latest::new(sink, KEPT_DAYS);
        let report = self.read_calls(&mut latest)?;
        let (sink, log) = latest.into_parts();
        self.log = Some(log);
        Ok((sink, report))
    }

    /// The fit of the latest days, once a call log has been read.
    pub fn latest(&self, seed: u64, crew: &dyn Crew) -> Result<Option<FittedLog>> {
        Ok(self.log.as_ref().map(|log| FittedLog::new(log, seed, crew)).transpose()?.flatten())
    }

    /// Each queue's work, once the history has been read.
    pub fn work(&self, crew: &dyn Crew) -> Result<BTreeMap<String, Work>> {
        let Some(log) = &self.log else { return Ok(self.work.clone()) };
        let is = |channel: Channel| move |queue: &str| self.channels.get(queue) == Some(&channel);
        let mut work = logged_queues(log, is(Channel::Chat), is(Channel::Mail), crew)?;
        for (queue, channel) in &self.channels {
            let own = work.remove(queue).unwrap_or_default();
            work.insert(queue.clone(), own.on_channel(*channel == Channel::Voice, *channel == Channel::Mail));
        }
        Ok(work)
    }

    /// Takes a call log's overlapping contacts for calls, unless a channel column says that they are chats.
    pub fn take_for_calls(&mut self) -> bool {
        let are_calls = !self.channels.values().any(|channel| *channel == Channel::Chat);
        if let Some(log) = self.log.as_mut().filter(|_| are_calls) {
            read::Sink::one_at_a_time(log);
            self.notes.push("assumed: agents handle one contact at a time, although their contacts overlap; see chat".to_owned());
        }
        are_calls
    }

    pub fn fit(&mut self, seed: u64) -> Result<Calibration> {
        let interval_s = self.interval_s()?;
        let (tally, report) = self.read_latest(Tally::new(interval_s))?;
        Ok(calibrate(tally, interval_s, report, &Streams::seeded(seed))?)
    }

    pub fn roster(&mut self, defaults: &roster::Defaults) -> Result<roster::Plain> {
        let plain = roster::read(&mut self.source, &self.options, defaults, ROSTER_BYTES_MAX)?;
        self.note(&plain.understood);
        Ok(plain)
    }
}

/// A queue's work, from its channel and the cells that describe it.
pub fn work(queue: &str, channel: &str, cells: &[(&str, String)]) -> Result<Work> {
    let work = Work::from_cells(cells).map_err(|column| anyhow!("{queue}: {column}: this value is not valid"))?;
    let channel = Channel::of(channel);
    Ok(work.on_channel(channel == Some(Channel::Voice), channel == Some(Channel::Mail)))
}

/// A row's contacts and their AHT in seconds.
pub fn volume(row: &IntervalRow) -> Result<(f64, Option<f64>)> {
    let offered =
        row.demand().with_context(|| format!("{} {}: the volume is missing; use 0 for no contacts", row.queue(), row.start))?;
    let worked = row.handle().zip(row.worked_on()).filter(|(_, contacts)| contacts.as_f64() > 0.0);
    Ok((offered.as_f64(), worked.map(|(seconds, contacts)| seconds.as_f64() / contacts.as_f64())))
}

/// The scenario that a planning workbook describes.
pub fn workbook(bytes: Vec<u8>, file: &str, name: &str) -> Result<Scenario> {
    let mut workbook = sheet::Book::open(Cursor::new(bytes), file)?;
    let planned =
        book::plan::scenario(&mut workbook, name, &Reading { faults: FAULTS, ..Reading::default() }).map_err(|error| match error {
            book::plan::PlanError::Faults(faults) => {
                anyhow!(faults.first.iter().map(|fault| fault.told(Language::English)).collect::<Vec<_>>().join("\n"))
            }
            error => error.into(),
        });
    Ok(planned?.scenario)
}
