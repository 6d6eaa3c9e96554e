//! `tidegate staff`: a forecast or a call log in, agents by interval out.
//!
//! This module has the arguments and reads the input. `table` holds the result as rows of cells, which `files` and `page` write.

pub(super) mod files;
mod page;
mod table;

use super::crew::Threads;
use super::readers::Input;
use super::{heard, print_json, readers};
use crate::cli::reading::AgentStates;
use crate::cli::{IntervalFile, values};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::{Args, ValueEnum};
use files::Format;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;
use table::View;
use tidegate_exchange::intervals::UNDATED;
use tidegate_exchange::row::{IntervalRow, Label, series_names};
use tidegate_exchange::{Channel, Kind};
use tidegate_plan::OpeningHours;
use tidegate_plan::staff::{self, Deferred, Interval, Method, Options, StaffError, Staffed};
use tidegate_sim::calibrate::{Calibration, DayNumber, Tally, calibrate};
use tidegate_sim::erlang::units::Goal;
use tidegate_sim::kernel::Streams;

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
    #[arg(long, value_parser = values::plausible_seconds)]
    patience: Option<f64>,
    /// Share of scheduled time in which agents are not available, such as 30%; replaces the file's shrinkage column.
    #[arg(long, value_parser = values::shrinkage)]
    shrinkage: Option<f64>,
    /// Maximum occupancy, such as 85%.
    #[arg(long, value_parser = values::share)]
    max_occupancy: Option<f64>,
    /// Chats that an agent handles at once.
    #[arg(long, value_name = "CHATS", value_parser = clap::value_parser!(u16).range(1..=i64::from(staff::CONCURRENCY_MAX)))]
    concurrency: Option<u16>,
    /// For chat: multiples of the AHT when an agent handles 1, 2, … chats at once, such as 1,1.35,1.7.
    #[arg(long, value_name = "FACTORS", value_delimiter = ',')]
    slow_down: Vec<f64>,
    /// Average handle time (AHT) including wrap-up, such as 300 (seconds) or 5min; replaces the file's.
    #[arg(long, value_parser = values::plausible_seconds)]
    aht: Option<f64>,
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

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Choice {
    ErlangC,
    ErlangA,
    Simulated,
}

pub fn run(args: &Staff, lang: Lang) -> Result<(), Failure> {
    let outputs = outputs(args, lang)?;
    let options = options(args);
    let mut notes = Vec::new();
    let crew = || Threads::new(args.threads, 0, None);
    let (crew, staffed, input) = if readers::kind(&args.files[0], &args.read, lang)? == Kind::Calls {
        let (fitted, input) = fit(args, lang)?;
        notes.push(match lang {
            Lang::En => format!("A typical week, fitted to {} contacts from {} to {}.", fitted.asked, fitted.from, fitted.until),
            Lang::Zh => format!("平常的一周，根据 {} 至 {} 的 {} 个会话拟合。", fitted.from, fitted.until, fitted.asked),
        });
        if let Some(share) =
            fitted.presence.as_ref().map(|presence| (presence.break_share * 100.0).round()).filter(|share| *share >= 1.0)
        {
            notes.push(match lang {
                Lang::En => format!("Agents in the log spent {share} % of their shifts on breaks; include that in --shrinkage."),
                Lang::Zh => format!("记录中坐席有 {share} % 的班次时间在小休；请计入 --shrinkage。"),
            });
        }
        if fitted.slow_down.is_some() && args.concurrency.is_none() && args.slow_down.is_empty() {
            let warning = lang.say(
                "Agents' contacts overlap in the log, so they are taken for chats. For calls, give --concurrency 1.",
                "记录中坐席的会话有重叠，因此按在线会话处理。如果是电话，请给出 --concurrency 1。",
            );
            notes.push(warning.to_owned());
        }
        if !staff::shows_daily_variation(&fitted) {
            let warning = lang.say(
                "The log is too short to show how volumes vary from day to day, so the plan has no margin for that; two weeks are enough.",
                "记录太短，看不出来量的逐日波动，因此方案未留相应余量；两周的记录即可。",
            );
            notes.push(warning.to_owned());
        }
        let crew = crew();
        let staffed = staff::staff_fitted(&fitted, &options, &crew);
        (crew, staffed, input)
    } else {
        let (intervals, input) = intervals(args, lang)?;
        let crew = crew();
        let staffed = staff::staff(&intervals, &options, &crew);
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
    let view = View::new(&staffed, &input, notes, lang);
    for (path, format) in &outputs {
        files::write(path, *format, &view)?;
    }
    if outputs.iter().any(|(path, _)| path.as_os_str() == "-") {
        input.lines(lang).iter().chain(&view.notes).for_each(|note| eprintln!("{note}"));
        Ok(())
    } else if args.json {
        print_json(&view.json().context("the result cannot be written as JSON")?)
    } else {
        heard(std::io::stdout().write_all(view.text(args.output.is_empty()).as_bytes()))
    }
}

fn options(args: &Staff) -> Options {
    let mut options = args.target.map_or_else(Options::default, |target| Options::new(target.share, target.within_s));
    options.ignore_service_level = args.target.is_none();
    (options.max_asa_s, options.max_abandonment) = (args.max_asa, args.max_abandon);
    if args.deferred {
        let deferred = options.deferred.insert(Deferred::default());
        (deferred.open, deferred.backlog, deferred.backlog_days) =
            (args.open.clone(), args.backlog.unwrap_or(0).into(), args.backlog_days);
        (deferred.turns, deferred.reply_after_s, deferred.assignee_wait_s) = (args.turns, args.reply_after, args.assignee_wait);
    }
    options.aht_s = args.aht;
    options.patience_s = args.patience;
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

fn fit(args: &Staff, lang: Lang) -> Result<(Calibration, Input), Failure> {
    let bad = |en, zh| Err(Failure::Input(anyhow!(lang.say(en, zh))));
    if !args.queue.is_empty() {
        return bad(
            "--queue: the queues of a call log share one pool; choose its rows with --where instead",
            "--queue：通话记录的各技能组共用坐席；请改用 --where 筛选",
        );
    }
    let interval_s = call_log_interval_s(&args.read, lang)?;
    let mut tally = Tally::new(interval_s);
    let (report, mut input) = readers::calls(&args.files, &args.read.call_log()?, &args.states, &mut tally, lang)?;
    let fitted = calibrate(tally, interval_s, report, &Streams::seeded(args.seed)).map_err(|error| Failure::Input(error.into()))?;
    super::calibrate::note_rare_weekdays(&fitted, &mut input);
    Ok((fitted, input))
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

fn intervals(args: &Staff, lang: Lang) -> Result<(Vec<Interval>, Input), Failure> {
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
    let channels: BTreeSet<Channel> = rows.iter().filter_map(|row| channel_of(row.queue(), row.label(Label::Channel))).collect();
    let is_concurrent = args.concurrency.is_some_and(|chats| chats > 1) || args.slow_down.len() > 1;
    if channels.contains(&Channel::Voice) && (is_concurrent || args.deferred) {
        return Err(calls_cannot_wait(lang));
    }
    if channels.iter().any(|channel| *channel != Channel::Voice) && !is_concurrent && !args.deferred {
        input.assume(
            "chats and e-mail are handled like calls; see --concurrency and --deferred".into(),
            "在线会话和邮件按电话的方式处理；见 --concurrency 和 --deferred".into(),
        );
    }
    note_twelve_hour_clock(rows.iter().map(|row| row.start.local_s()), &mut input);
    let name = series_names(&rows);
    // Without a zone or an offset, times are those of a wall clock.
    let has_offsets = args.read.zone.is_some() || rows.iter().any(|row| row.start.offset_s != 0);
    let interval = |row: &IntervalRow| {
        let Some(offered) = row.demand() else {
            let missing = lang.say("the volume is missing; write 0 if there are no contacts", "缺少来量；没有会话时请填 0");
            return Err(Failure::Input(anyhow!("{} {}: {missing}", row.queue(), row.start)));
        };
        let worked = row.handle().zip(row.worked_on()).filter(|(_, contacts)| contacts.as_f64() > 0.0);
        let aht_s = worked.map(|(seconds, contacts)| seconds.as_f64() / contacts.as_f64());
        let mut interval = Interval::new(row.start.utc_s, row.interval_s, offered.as_f64(), aht_s);
        interval.queue = name(row);
        interval.utc_offset_s = has_offsets.then_some(row.start.offset_s);
        interval.shrinkage = row.shrinkage();
        [interval.day_cv, interval.interval_cv] = row.variation().map(Option::unwrap_or_default);
        Ok(interval)
    };
    Ok((rows.iter().map(interval).collect::<Result<_, _>>()?, input))
}

/// The kind of channel by its column, or else by a name such as `sales/voice`.
pub(super) fn channel_of(queue: &str, channel: &str) -> Option<Channel> {
    Channel::of(channel).or_else(|| Channel::of(queue.rsplit_once('/').filter(|_| channel.is_empty())?.1))
}

pub(super) fn calls_cannot_wait(lang: Lang) -> Failure {
    Failure::Input(anyhow!(lang.say(
        "the file has calls, which can neither overlap nor wait; choose the other channel's rows with --where",
        "文件中含有电话，而电话既不能并发也不能延后；请用 --where 筛选其他渠道的行"
    )))
}

/// Warns if intervals start at 12 and at 1, never after 12, and not in some of the hours between.
pub(super) fn note_twelve_hour_clock(local_starts_s: impl Iterator<Item = i64>, input: &mut Input) {
    let hours: BTreeSet<i64> = local_starts_s.map(|start_s| start_s.rem_euclid(86_400) / 3_600).collect();
    if hours.first() == Some(&1) && hours.last() == Some(&12) && hours.len() < 12 {
        input.assume(
            "times are on a 24-hour clock, so 1:00 is at night; if it is after noon, write 13:00 or 1:00 PM".into(),
            "时间按 24 小时制读取，1:00 是凌晨；若指下午，请写成 13:00 或 1:00 PM".into(),
        );
    }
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

/// The library's error, with the flag that solves it.
fn refused(error: StaffError, lang: Lang) -> Failure {
    let (flag, chinese) = match &error {
        StaffError::Cancelled => return Failure::check(lang.say("interrupted; nothing was written", "已中断；没有写入任何文件")),
        StaffError::NoHandleTime { queue } => (
            " (--aht, or --map aht=COLUMN if the file has a row for each interval)",
            format!("技能组“{queue}”有来量但没有处理时长；请添加 AHT 列，或统一指定"),
        ),
        StaffError::NoPatience => (" (--patience)", "Erlang A 需要客户放弃前的平均等待时长".into()),
        StaffError::NobodyAbandons => (" (--patience)", "放弃率目标需要客户放弃前的平均等待时长".into()),
        StaffError::NotDeferred => {
            (" (--deferred)", "可延后处理的工作按服务水平仿真，不适用耐心、并发或其他目标；请去掉这些选项".into())
        }
        StaffError::NoOpeningHours => (" (--open)", "来量是每日总量；请给出营业时间".into()),
        StaffError::NeverOpen { queue } => (" (--open)", format!("技能组“{queue}”的所有日期都不营业；请更正营业时间")),
        StaffError::NotSimulated => (" (--no-simulation)", "simulated 方法需要仿真；请开启仿真，或选择 Erlang 方法".into()),
        StaffError::TooManyContacts { contacts, replications } => (
            " (--reps, --no-simulation)",
            format!("{contacts:.0} 个会话重复 {replications} 次，仿真量过大；请减少次数、缩短时间范围或关闭仿真"),
        ),
        StaffError::Overlap { interval } => ("", format!("{interval} 与前一个时段重叠；每个技能组的每个时段只能有一行")),
        StaffError::NoContacts => ("", "所有时段都没有来量；请检查来量列".into()),
        StaffError::TooManyIntervals => ("", format!("时段超过 {} 个；请缩短时间范围或减少技能组", staff::INTERVALS_MAX)),
        _ => return Failure::Input(error.into()),
    };
    Failure::Input(if lang == Lang::Zh { anyhow!("{chinese}{flag}") } else { anyhow!("{error}{flag}") })
}
