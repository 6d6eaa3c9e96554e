//! How commands read their tables: interval files, call logs, rosters and any other.
//!
//! What the reader understood and the mistakes that it found go to stderr.

mod progress;
mod refusal;

pub use progress::Readers;
pub use tidegate_workforce::forecast::shared::Input;

use crate::cli::reading::{AgentStates, CallLog, IntervalFile, RecordFormat};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use refusal::{refused, refused_table};
use std::fs::File;
use std::io::{BufReader, Seek};
use std::path::{Path, PathBuf};
use tidegate_exchange::intake::{Account, ReadError, Reading, Refusal, Sink};
use tidegate_exchange::order::{Order, OrderLimits};
use tidegate_exchange::problem::{Complaint, Problem};
use tidegate_exchange::row::IntervalRow;
use tidegate_exchange::table::{Options, Source, Table, Understood};
use tidegate_exchange::{Kind, calls, intervals, roster, states};
use tidegate_plan::exchange::ROSTER_BYTES_MAX;
use tidegate_sim::calibrate::machines::Watch;
use tidegate_sim::calibrate::read::{self, Limits, ReadReport};
use tidegate_workforce::forecast::shared::{INVALID_SHARE_MAX, kind_of};

/// Opens a file. A pipe is copied first, because a table is read from its beginning more than once.
fn opened(path: &Path) -> Result<File, Failure> {
    let open = || {
        let mut file = File::open(path)?;
        if file.stream_position().is_ok() {
            return Ok(file);
        }
        let mut copy = tempfile::tempfile()?;
        std::io::copy(&mut file, &mut copy)?;
        copy.rewind().map(|()| copy)
    };
    open().with_context(|| format!("{} cannot be read; check the path and the permissions", path.display())).map_err(Failure::Input)
}

fn source(path: &Path) -> Result<Source, Failure> {
    Ok(Source::new(BufReader::new(opened(path)?), &path.display().to_string()))
}

fn show(understood: &Understood, lang: Lang) {
    understood.lines(lang.language()).iter().for_each(|line| eprintln!("{line}"));
}

/// Whether a file holds intervals or calls. A directory is a node's log.
pub fn kind(path: &Path, file: &IntervalFile, lang: Lang) -> Result<Kind, Failure> {
    if path.is_dir() {
        return Ok(Kind::Calls);
    }
    // Looking into a pipe would empty it.
    if path.exists() && !path.is_file() || file.from.is_some() {
        return Ok(Kind::Intervals);
    }
    let mut options = file.for_workload(false);
    options.wall_clock = true;
    let mut source = source(path)?;
    kind_of(&mut source, &options).map_err(|error| refused(error, &mut source, &file.reading(), &options, lang))
}

/// Reads one interval file into `sink`; the caller reports its bad rows.
pub fn interval_file(
    path: &Path,
    file: &IntervalFile,
    options: &Options,
    sink: &mut dyn Sink,
    lang: Lang,
) -> Result<(Account, Understood), Failure> {
    let shown = path.display();
    path.metadata()
        .with_context(|| format!("{shown} cannot be read; check the path of the interval file"))
        .map_err(Failure::Input)?;
    let mut source = source(path)?;
    let read = intervals::read(&mut source, &file.reading(), options, sink);
    let does_not_fit = match &read {
        Ok((account, _)) => account.faults.total() > account.taken,
        Err(error) => matches!(error, ReadError::Fault(fault) if fault.problem == Problem::Header),
    };
    if does_not_fit && tidegate_exchange::kind(&mut source, options).is_ok_and(|kind| kind == Kind::Calls) {
        let words = lang.say(
            "this is a call log with one row per contact, not volumes by interval; use `tidegate calibrate`, `tidegate staff` or `tidegate forecast`",
            "这是每行一个会话的话务记录，而不是分时段的会话量；请使用 `tidegate calibrate`、`tidegate staff` 或 `tidegate forecast`",
        );
        return Err(Failure::Input(anyhow!("{shown}: {words}")));
    }
    let (account, understood) = read.map_err(|error| refused(error, &mut source, &file.reading(), options, lang))?;
    show(&understood, lang);
    Ok((account, understood))
}

/// The failure of a file of which `--skip-bad` leaves nothing.
pub fn no_valid_row(path: &Path, rows: u64, lang: Lang) -> Failure {
    let words = lang.say("rows were read and none is valid; correct the errors above", "行均无效；请更正上述错误");
    Failure::Input(anyhow!("{}: {rows} {words}", path.display()))
}

/// Compares the rows of several files; each file's own rows were compared already.
struct Joined<'a> {
    order: Order,
    sink: &'a mut dyn Sink,
}

impl Sink for Joined<'_> {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let found = || format!("{} {}", row.queue(), row.start);
        self.order.take(row).map_err(|problem| Refusal::Row(Complaint::new(problem, "interval_start", &found())))?;
        self.sink.take(row)
    }
}

/// Reads interval files as one into `sink`, on their own clock. Bad rows end it, unless they are to be skipped and others are left.
pub fn intervals_into(
    paths: &[PathBuf],
    file: &IntervalFile,
    mut options: Options,
    sink: &mut dyn Sink,
    lang: Lang,
) -> Result<Input, Failure> {
    options.wall_clock = true;
    let mut input = Input::default();
    let mut joined = Joined { order: Order::new(OrderLimits::default()), sink };
    for path in paths {
        let (account, understood) = interval_file(path, file, &options, &mut joined, lang)?;
        account.faults.first.iter().for_each(|fault| eprintln!("{}", fault.told(lang.language())));
        let total = account.faults.total();
        if total > 0 && !file.skip_bad {
            let words =
                lang.say("errors; correct them, or skip these rows with --skip-bad", "处错误；请更正，或用 --skip-bad 跳过这些行");
            return Err(Failure::Input(anyhow!("{}: {total} {words}", path.display())));
        } else if account.taken == 0 {
            return Err(no_valid_row(path, account.rows, lang));
        }
        input.add_intervals(path.display().to_string(), &account, understood);
    }
    Ok(input)
}

/// The rows of interval files, with their shrinkage and variation; see [`intervals_into`].
pub fn intervals(paths: &[PathBuf], file: &IntervalFile, has_aht: bool, lang: Lang) -> Result<(Vec<IntervalRow>, Input), Failure> {
    let (mut rows, mut options) = (Vec::new(), file.for_workload(has_aht));
    (options.shrinkage, options.variation) = (true, true);
    let input = intervals_into(paths, file, options, &mut rows, lang)?;
    Ok((rows, input))
}

/// Reads call logs, or the logs of stopped nodes, as one into `sink`.
pub fn calls(
    paths: &[PathBuf],
    log: &CallLog,
    states: &AgentStates,
    sink: &mut impl read::Sink,
    lang: Lang,
) -> Result<(ReadReport, Input), Failure> {
    Readers::of(paths).calls(paths, log, states, sink, &mut Watch::default(), lang)
}

impl Readers {
    /// As [`calls()`]; `watch` sees what the AI agents in a node's log did.
    pub fn calls(
        &self,
        paths: &[PathBuf],
        log: &CallLog,
        agents: &AgentStates,
        sink: &mut impl read::Sink,
        watch: &mut Watch,
        lang: Lang,
    ) -> Result<(ReadReport, Input), Failure> {
        let mut input = Input::default();
        if let Some(path) = &agents.agent_states {
            let mut options = log.table.for_another_file().mapped(&agents.states_map);
            options.values.clone_from(&agents.states_value);
            let mut source = source(path)?;
            let read = states::read(&mut source, &options, &agents.available, &log.clock(), sink);
            let flags = ["states-map", "states-value"];
            let (rows, understood) = read.map_err(|error| refused_table(error, &mut source, &options, flags, lang))?;
            understood.lines(lang.language()).iter().for_each(|line| self.says(line));
            input.add_whole(path.display().to_string(), rows, understood);
        }
        // One for all files, so that it finds the rows that they share.
        let options = log.options();
        let read = |path: &PathBuf| {
            let (name, (report, understood)) =
                (path.display().to_string(), self.call_log(path, (log, &options), sink, watch, lang)?);
            input.add_calls(name.clone(), &report, understood);
            Ok((name, report))
        };
        let report = self.merged(paths.iter().map(read), log, lang)?;
        Ok((report, input))
    }

    /// Prints the findings of each named source as it is read, and adds up the reports.
    pub fn merged(
        &self,
        sources: impl IntoIterator<Item = Result<(String, ReadReport), Failure>>,
        log: &CallLog,
        lang: Lang,
    ) -> Result<ReadReport, Failure> {
        let mut report = ReadReport::default();
        for source in sources {
            let (name, one) = source?;
            one.findings.iter().for_each(|finding| self.says(&finding.to_string()));
            let more = one.problems.values().sum::<u64>().saturating_sub(one.findings.len() as u64);
            if more > 0 {
                self.says(&format!("{name}: {more} {}", lang.say("more problems", "个其他问题")));
            }
            report.merge(one, Limits { findings: log.findings, ..Limits::default() });
        }
        if log.strict && report.rejected > 0 {
            return Err(Failure::Input(anyhow!(
                "{} row(s) rejected with --strict; correct them, or omit --strict to skip them",
                report.rejected
            )));
        }
        let (invalid, rows) = (report.rejected, report.rejected + report.contacts);
        if invalid as f64 > INVALID_SHARE_MAX * rows as f64 && !log.skip_bad {
            return Err(Failure::Input(match lang {
                Lang::En => anyhow!(
                    "{invalid} of {rows} rows are invalid, so a result would miss part of the log; correct the errors above, or skip these rows with --skip-bad"
                ),
                Lang::Zh => {
                    anyhow!("{rows} 行中有 {invalid} 行无效，结果会遗漏部分记录；请更正上述错误，或用 --skip-bad 跳过这些行")
                }
            }));
        }
        Ok(report)
    }

    fn call_log(
        &self,
        path: &Path,
        (log, options): (&CallLog, &Options),
        sink: &mut impl read::Sink,
        watch: &mut Watch,
        lang: Lang,
    ) -> Result<(ReadReport, Understood), Failure> {
        let (shown, limits) = (path.display().to_string(), Limits { findings: log.findings, ..Limits::default() });
        let zone = log.clock();
        let input = |error: read::ReadError| Failure::Input(error.into());
        let is_journal = log.format.map_or(path.is_dir(), |format| format == RecordFormat::Journal);
        if (is_journal || log.format == Some(RecordFormat::Bank)) && (log.rows.unit.is_some() || !log.rows.filters.is_empty()) {
            let words =
                lang.say("--where and --unit apply only to tables; omit them", "--where 和 --unit 只适用于表格；请去掉它们");
            return Err(Failure::Input(anyhow!("{shown}: {words}")));
        }
        let plain = |report| (report, Understood::default());
        if is_journal {
            self.begins(path);
            let read = read::read_journal(super::open_log(path)?.as_ref(), &zone, sink, watch);
            self.ended(path);
            return read.map(plain).map_err(|error| match error {
                // A cluster's log is read from a copy, which nobody knows.
                read::ReadError::Empty { .. } => input(read::ReadError::Empty { file: shown }),
                error => input(error),
            });
        }
        let bytes = self.file(path, opened(path)?);
        if log.format == Some(RecordFormat::Bank) {
            return read::read_bank_from(bytes, &shown, limits, sink).map(plain).map_err(input);
        }
        let mut source = Source::new(BufReader::new(bytes), &shown);
        let read = calls::read(&mut source, options, &log.map, &zone, limits, sink);
        let (report, understood) = read.map_err(|error| {
            let mut options = log.options();
            options.map = calls::mapped_columns(&log.map);
            refused(error, &mut source, &Reading::default(), &options, lang)
        })?;
        understood.lines(lang.language()).iter().for_each(|line| self.says(line));
        Ok((report, understood))
    }
}

/// Reads any other table with `read`. `flag` is the option that maps its columns, and `known` has the possible names of each.
pub fn table<T>(
    path: &Path,
    (options, flag): (&Options, &str),
    known: &[&[&str]],
    lang: Lang,
    read: impl FnOnce(&mut Table<'_>) -> Result<T, ReadError>,
) -> Result<T, Failure> {
    let mut source = source(path)?;
    let read = source.table(options, known).and_then(|mut table| Ok((read(&mut table)?, table.understood())));
    let (value, understood) = read.map_err(|error| refused_table(error, &mut source, options, [flag, "value"], lang))?;
    if !understood.is_plain() {
        show(&understood, lang);
    }
    Ok(value)
}

/// A roster file as the CSV that the planner checks.
pub fn roster(path: &Path, options: &Options, defaults: &roster::Defaults, lang: Lang) -> Result<roster::Plain, Failure> {
    let mut source = source(path)?;
    let read = roster::read(&mut source, options, defaults, ROSTER_BYTES_MAX);
    let plain = read.map_err(|error| refused_table(error, &mut source, options, ["map", "value"], lang))?;
    if !plain.understood.is_plain() {
        show(&plain.understood, lang);
    }
    Ok(plain)
}
