//! `tidegate staff`: a forecast or a call log in, agents by interval out.
//!
//! This module has the arguments and reads the input. A [`View`] holds the result as cells, which `files` and `page` write.

pub(super) mod files;
mod page;

use super::columns::aligned;
use super::crew::Threads;
use super::readers::Input;
use super::{heard, print_json, readers};
use crate::cli::reading::{AgentStates, CallLog};
use crate::cli::{IntervalFile, values};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::{Args, ValueEnum};
use files::Format;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::PathBuf;
use tidegate_exchange::intervals::UNDATED;
use tidegate_exchange::row::IntervalRow;
use tidegate_exchange::{Channel, Kind};
use tidegate_plan::backtest::BacktestError;
use tidegate_plan::staff::{self, Deferred, Interval, Method, Options, StaffError, Staffed};
use tidegate_plan::staff::{staff_described, staff_log};
use tidegate_plan::{FittedLog, OpeningHours, Work};
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{Calibration, DayNumber, History, Latest, Tally, calibrate};
use tidegate_sim::erlang::units::Goal;
use tidegate_sim::kernel::Streams;
use tidegate_workforce::forecast::shared;
use tidegate_workforce::forecast::shared::{View, staff_intervals, staff_refusal};

pub(super) use tidegate_workforce::forecast::shared::channel_of;

/// `tidegate staff`.
#[derive(Debug, Args)]
pub struct Staff {
    /// Volumes and AHT by interval, or a call log: CSV, TSV, XLSX or Parquet.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Service level target for every interval: 80/20 is 80 % answered within 20 seconds. Another target replaces the default.
    #[arg(long, default_value = "80/20", default_value_ifs = values::OTHER_TARGETS, value_parser = values::target)]
    target: Option<Goal>,
    /// Maximum average speed of answer (ASA), such as 30 (seconds) or 2min.
    #[arg(long, value_name = "TIME", value_parser = values::seconds)]
    max_asa: Option<f64>,
    /// Maximum abandonment rate, such as 5%; needs a patience.
    #[arg(long, value_name = "SHARE", value_parser = values::small_share)]
    max_abandon: Option<f64>,
    /// The contacts can wait, as e-mail and tickets can: spread the work over the opening hours, within a target such as 90/4h.
    #[arg(long, visible_alias = "email", requires = "target")]
    deferred: bool,
    /// With --deferred: opening hours, such as 'Mon-Fri 09:00-18:00, Sat 10:00-14:00' [default: every interval of the file].
    #[arg(long, value_name = "HOURS", requires = "deferred")]
    open: Option<OpeningHours>,
    /// With --deferred: contacts that are waiting at the start.
    #[arg(long, value_name = "CONTACTS", requires = "deferred")]
    backlog: Option<u32>,
    /// Open days over which the backlog is cleared [default: all].
    #[arg(long, value_name = "DAYS", requires = "backlog", value_parser = clap::value_parser!(u16).range(1..))]
    backlog_days: Option<u16>,
    /// With --deferred: mean number of answers in a conversation, such as 2.5. Each takes the AHT [default: 1].
    #[arg(long, value_name = "ANSWERS", requires = "deferred")]
    turns: Option<f64>,
    /// Mean opening time from an answer to the customer's next message [default: 2h].
    #[arg(long, value_name = "TIME", requires = "turns", value_parser = values::seconds)]
    reply_after: Option<f64>,
    /// Opening time for which a later turn waits for the agent who answered before [default: 8h].
    #[arg(long, value_name = "TIME", requires = "turns", value_parser = values::seconds)]
    assignee_wait: Option<f64>,
    /// Mean time that a customer waits before abandoning, such as 120 (seconds) or 2min. Fitted from a call log.
    #[arg(long, value_parser = values::MeanTime::parse)]
    patience: Option<values::MeanTime>,
    /// Share of scheduled time in which agents are not available, such as 30%; replaces the file's shrinkage column.
    #[arg(long, value_parser = values::shrinkage)]
    shrinkage: Option<f64>,
    /// Maximum occupancy, such as 85%.
    #[arg(long, value_parser = values::share)]
    max_occupancy: Option<f64>,
    /// The contacts of a call log without a channel column are chats; fit how many an agent handles at once.
    #[arg(long)]
    chat: bool,
    /// Chats that an agent handles at once.
    #[arg(long, value_name = "CHATS", value_parser = clap::value_parser!(u16).range(1..=i64::from(staff::CONCURRENCY_MAX)))]
    concurrency: Option<u16>,
    /// For chat: multiples of the AHT when an agent handles 1, 2, … chats at once, such as 1,1.35,1.7.
    #[arg(long, value_name = "FACTORS", value_delimiter = ',')]
    slow_down: Vec<f64>,
    /// Average handle time (AHT) including wrap-up, such as 300 (seconds) or 5min; replaces the file's.
    #[arg(long, value_parser = values::MeanTime::parse)]
    aht: Option<values::MeanTime>,
    /// Staff only this queue of an interval file; repeat for several.
    #[arg(long, value_name = "NAME")]
    queue: Vec<String>,
    /// Staff all queues with one pool of agents, instead of each with its own.
    #[arg(long)]
    pool: bool,
    /// Paid hours a week of one full-time agent.
    #[arg(long, value_name = "HOURS", default_value = "40", value_parser = values::weekly_hours)]
    fte_hours: f64,
    /// Cost of a scheduled hour.
    #[arg(long, value_name = "AMOUNT", visible_alias = "cost")]
    hourly_cost: Option<f64>,
    /// Method that gives the agents column [default: simulated with --patience, a call log or a file from `forecast`, otherwise erlang-c].
    #[arg(long, value_enum)]
    method: Option<Choice>,
    /// Use only the Erlang formulas.
    #[arg(long, conflicts_with = "reps")]
    no_simulation: bool,
    /// Replications of the simulation [default: 48 to 600, by volume]. More of them give a leaner plan.
    #[arg(long, value_parser = clap::value_parser!(u32).range(12..=1_000_000))]
    reps: Option<u32>,
    /// Random seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    threads: Option<u16>,
    /// Write the result to a .csv, .xlsx, .html or .json file, or as CSV to - (standard output); repeat for several.
    #[arg(short, long, value_name = "FILE")]
    output: Vec<PathBuf>,
    /// Write a self-contained HTML report in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    read: IntervalFile,
    #[command(flatten)]
    states: AgentStates,
}

type WorkByQueue = BTreeMap<String, Work>;

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Choice {
    ErlangC,
    ErlangA,
    Simulated,
}

pub fn run(args: &Staff, lang: Lang) -> Result<(), Failure> {
    let outputs = outputs(args, lang)?;
    let mut options = options(args, lang);
    let mut notes = Vec::new();
    let crew = || Threads::new(args.threads, 0, None);
    let (crew, staffed, input) = if readers::kind(&args.files[0], &args.read, lang)? == Kind::Calls {
        let (fitted, log, input) = fit(args, &mut options, lang)?;
        notes.push(match lang {
            Lang::En => format!("A typical week, fitted to {} contacts from {} to {}.", fitted.asked, fitted.from, fitted.until),
            Lang::Zh => format!("平常的一周，根据 {} 至 {} 的 {} 个会话拟合。", fitted.from, fitted.until, fitted.asked),
        });
        if !staff::shows_daily_variation(&fitted) {
            let warning = lang.say(
                "The log is too short to show how volumes vary from day to day, so the plan has no margin for that; two weeks are enough.",
                "记录太短，看不出来量的逐日波动，因此方案未留相应余量；两周的记录即可。",
            );
            notes.push(warning.to_owned());
        }
        let crew = crew();
        let latest = FittedLog::new(&log, args.seed, &crew).map_err(|error| match error {
            BacktestError::Cancelled => refused(StaffError::Cancelled, lang),
            error => Failure::Input(error.into()),
        })?;
        let agents = latest.as_ref().and_then(|latest| latest.agents.as_ref()).filter(|agents| agents.pauses.is_some());
        match agents.filter(|_| !args.deferred && args.concurrency.unwrap_or(1) == 1 && args.slow_down.len() < 2) {
            Some(agents) => notes.extend(shared::agents_note(agents, lang.into())),
            None => notes.extend(breaks_note(&fitted, lang)),
        }
        let staffed = staff_log(&fitted, latest.as_ref(), &options, &crew);
        (crew, staffed, input)
    } else {
        let (intervals, work, input) = intervals(args, &options, lang)?;
        let crew = crew();
        let staffed = staff_described(&intervals, &work, &options, &crew).map(|(staffed, pools)| {
            notes.extend(shared::pool_notes(&pools, lang.into()));
            staffed
        });
        if intervals.iter().any(|interval| interval.day_cv > 0.0 || interval.interval_cv > 0.0) {
            let note = lang.say(
                "Volumes vary around this forecast. The simulation allows for that; Erlang C and Erlang A do not.",
                "实际来量会围绕该预测波动。仿真已计入这一波动；Erlang C 和 Erlang A 没有。",
            );
            notes.push(note.to_owned());
        }
        (crew, staffed, input)
    };
    crew.done();
    let mut staffed = staffed.map_err(|error| refused(error, lang))?;
    check_backlog_days(args, &staffed, lang)?;
    drop_invented_dates(&mut staffed);
    let view = View::new(&staffed, &input, notes, lang.into());
    for (path, format) in &outputs {
        files::write(path, *format, &view, lang)?;
    }
    if outputs.iter().any(|(path, _)| path.as_os_str() == "-") {
        input.lines(lang).iter().chain(&view.notes).for_each(|note| eprintln!("{note}"));
        Ok(())
    } else if args.json {
        print_json(&view.json().context("the result cannot be written as JSON")?)
    } else {
        heard(std::io::stdout().write_all(text(&view, args.output.is_empty()).as_bytes()))
    }
}

fn options(args: &Staff, lang: Lang) -> Options {
    let mut options = args.target.map_or_else(Options::default, |target| Options::new(target.share, target.within_s));
    options.ignore_service_level = args.target.is_none();
    (options.max_asa_s, options.max_abandonment) = (args.max_asa, args.max_abandon);
    if args.deferred {
        let deferred = options.deferred.insert(Deferred::default());
        (deferred.open, deferred.backlog, deferred.backlog_days) =
            (args.open.clone(), args.backlog.unwrap_or(0).into(), args.backlog_days);
        (deferred.turns, deferred.reply_after_s, deferred.assignee_wait_s) = (args.turns, args.reply_after, args.assignee_wait);
    }
    options.aht_s = args.aht.map(|time| time.seconds_with_warning("--aht", lang));
    options.patience_s = args.patience.map(|time| time.seconds_with_warning("--patience", lang));
    options.shrinkage = args.shrinkage;
    options.max_occupancy = args.max_occupancy;
    options.concurrency = args.concurrency;
    options.slow_down.clone_from(&args.slow_down);
    options.pool = args.pool;
    options.fte_hours = args.fte_hours;
    options.hourly_cost = args.hourly_cost;
    options.method = args.method.map(|choice| match choice {
        Choice::ErlangC => Method::ErlangC,
        Choice::ErlangA => Method::ErlangA,
        Choice::Simulated => Method::Simulated,
    });
    options.simulate = !args.no_simulation;
    options.replications = args.reps;
    options.seed = args.seed;
    options
}

/// The files to write, checked before any work is done.
fn outputs(args: &Staff, lang: Lang) -> Result<Vec<(PathBuf, Format)>, Failure> {
    let named = args.output.iter().map(|path| (path, Format::of(path)));
    let check = |(path, format): (&PathBuf, Option<Format>)| {
        let bad = |en, zh| Failure::Input(anyhow!("{}: {}", path.display(), lang.say(en, zh)));
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let is_input = |own: PathBuf| args.files.iter().any(|input| input.canonicalize().is_ok_and(|input| input == own));
        if path.canonicalize().is_ok_and(is_input) {
            Err(bad("this would overwrite the input; choose another name", "这会覆盖输入文件；请换一个文件名"))
        } else if path.is_dir() || directory.is_some_and(|directory| !directory.is_dir()) {
            Err(bad("cannot be written; choose a file in an existing directory", "无法写入；请选择已有目录中的文件"))
        } else if args.json && path.as_os_str() == "-" {
            Err(bad("--json already uses standard output; give a file name", "--json 已占用标准输出；请给出文件名"))
        } else {
            let unknown =
                || bad("unknown file type; use .csv, .xlsx, .html or .json", "未知的文件类型；请使用 .csv、.xlsx、.html 或 .json");
            Ok((path.clone(), format.ok_or_else(unknown)?))
        }
    };
    named.chain(args.report.iter().map(|path| (path, Some(Format::Html)))).map(check).collect()
}

/// For a log whose pauses are not simulated.
fn breaks_note(fitted: &Calibration, lang: Lang) -> Option<String> {
    let share = fitted.presence.as_ref().map(|presence| (presence.break_share * 100.0).round()).filter(|share| *share >= 1.0)?;
    Some(match lang {
        Lang::En => format!("Agents in the log spent {share} % of their shifts on breaks; include that in --shrinkage."),
        Lang::Zh => format!("记录中坐席有 {share} % 的班次时间在小休；请计入 --shrinkage。"),
    })
}

/// The fit of the whole log, and its latest days. Overlapping contacts are chats only if something says so.
fn fit(args: &Staff, options: &mut Options, lang: Lang) -> Result<(Calibration, History, Input), Failure> {
    let bad = |en, zh| Err(Failure::Input(anyhow!(lang.say(en, zh))));
    if !args.queue.is_empty() {
        return bad(
            "--queue: the queues of a call log share one pool; choose its rows with --where instead",
            "--queue：通话记录的各技能组共用坐席；请改用 --where 筛选",
        );
    }
    let interval_s = call_log_interval_s(&args.read, lang)?;
    let mut sink = Latest::new(Tally::new(interval_s), shared::KEPT_DAYS);
    let how = CallLog { chat: args.chat, ..args.read.call_log()? };
    let (report, mut input) = readers::calls(&args.files, &how, &args.states, &mut sink, lang)?;
    let (tally, mut log) = sink.into_parts();
    let fitted = calibrate(tally, interval_s, report, &Streams::seeded(args.seed)).map_err(|error| Failure::Input(error.into()))?;
    // A node's log has overlaps only where its policy allows them.
    let has_chats = args.files[0].is_dir() || input.channels().values().any(|channel| *channel == Channel::Chat);
    let is_told = args.chat || args.concurrency.is_some_and(|chats| chats > 1) || args.slow_down.len() > 1;
    if fitted.slow_down.is_some() && !has_chats && !is_told {
        options.concurrency = Some(1);
        log.one_at_a_time();
        input.assume(
            "agents handle one contact at a time, although their contacts overlap in the log; for chats, give --chat".into(),
            "记录中坐席的会话有重叠，但仍按每次只接待一个计算；如果是在线会话，请给出 --chat".into(),
        );
    }
    super::calibrate::note_rare_weekdays(&fitted, &mut input);
    Ok((fitted, log, input))
}

/// The interval by which a call log is counted: `--interval`, or half an hour.
pub(super) fn call_log_interval_s(read: &IntervalFile, lang: Lang) -> Result<u32, Failure> {
    let minutes = read.interval.unwrap_or(30);
    if 1_440_u32.is_multiple_of(minutes) {
        return Ok(minutes * 60);
    }
    Err(Failure::Input(anyhow!(lang.say(
        "--interval: for a call log, write minutes that divide a day, such as 15, 30 or 60",
        "--interval：对于通话记录，请填写能整除一天的分钟数，如 15、30 或 60"
    ))))
}

fn intervals(args: &Staff, options: &Options, lang: Lang) -> Result<(Vec<Interval>, WorkByQueue, Input), Failure> {
    if args.states.agent_states.is_some() {
        let words =
            lang.say("--agent-states needs a call log, not volumes by interval", "--agent-states 需要通话记录，而不是分时段来量");
        return Err(Failure::Input(anyhow!(words)));
    }
    let (mut rows, mut input) = readers::intervals(&args.files, &args.read, args.aht.is_some(), lang)?;
    let queues: BTreeSet<&str> = rows.iter().map(IntervalRow::queue).collect();
    if let Some(unknown) = args.queue.iter().find(|name| !queues.contains(name.as_str())) {
        let known = queues.iter().take(20).copied().collect::<Vec<_>>().join(", ");
        return Err(Failure::Input(anyhow!(
            "--queue {unknown}: {} {known}",
            lang.say("no such queue; choose from", "没有该技能组；可选")
        )));
    }
    rows.retain(|row| args.queue.is_empty() || args.queue.iter().any(|name| name == row.queue()));
    let found = staff_intervals(&rows, options, args.read.zone.is_some(), &mut input, lang.into());
    let (intervals, work) = found.map_err(|refusal| Failure::Input(anyhow!(refusal)))?;
    Ok((intervals, work, input))
}

pub(super) fn calls_cannot_wait(lang: Lang) -> Failure {
    Failure::Input(anyhow!(shared::calls_cannot_wait(lang.into())))
}

/// Refuses to clear a backlog in fewer days than were asked for.
fn check_backlog_days(args: &Staff, staffed: &Staffed, lang: Lang) -> Result<(), Failure> {
    let starts = staffed.intervals.iter().map(|interval| interval.start_s + i64::from(interval.utc_offset_s.unwrap_or(0)));
    let open = starts.map(|local_s| local_s.div_euclid(86_400)).collect::<BTreeSet<_>>().len();
    let Some(days) = args.backlog_days.filter(|days| usize::from(*days) > open) else { return Ok(()) };
    Err(Failure::Input(match lang {
        Lang::En => anyhow!(
            "--backlog-days {days}: the file has only {open} open day(s); add days, or give only their share of the backlog"
        ),
        Lang::Zh => anyhow!("--backlog-days {days}：文件中只有 {open} 个营业日；请补充日期，或只给出这些天应分担的积压量"),
    }))
}

/// The reader puts times of day without a date into a fixed week. That leaves the time, and the weekday if there are several.
fn drop_invented_dates(staffed: &mut Staffed) {
    let monday = DayNumber::of_date(&UNDATED.to_string()).map_or(0, |day| day.0);
    let day = |start_s: i64, offset_s: Option<i32>| (start_s + i64::from(offset_s.unwrap_or(0))).div_euclid(86_400) - monday;
    let days: BTreeSet<i64> = staffed.intervals.iter().map(|interval| day(interval.start_s, interval.utc_offset_s)).collect();
    if days.iter().all(|day| (0..7).contains(day)) {
        for interval in &mut staffed.intervals {
            let time = &interval.start[11..16];
            let weekday = tidegate_sim::calibrate::contact::WEEKDAYS[day(interval.start_s, interval.utc_offset_s) as usize];
            interval.start = if days.iter().eq(&[0]) { time.to_owned() } else { format!("{weekday} {time}") };
        }
    }
}

fn refused(error: StaffError, lang: Lang) -> Failure {
    if error == StaffError::Cancelled {
        return Failure::check(lang.say("interrupted; nothing was written", "已中断；没有写入任何文件"));
    }
    Failure::Input(match staff_refusal(&error, lang.into()) {
        Some((problem, flag)) => anyhow!("{problem}{flag}"),
        None => error.into(),
    })
}

/// For the terminal. The totals come last, where they stay in view.
fn text(view: &View<'_>, with_intervals: bool) -> String {
    let labels = 1 + usize::from(view.columns[0].is_shown);
    let intervals = if with_intervals { aligned(&view.shown_intervals(), labels) + "\n" } else { String::new() };
    format!("{}{intervals}{}\n{}\n", view.input.text(view.lang), aligned(&view.shown_totals(), 1), view.notes.join("\n"))
}
