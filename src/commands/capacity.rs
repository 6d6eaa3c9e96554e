//! `tidegate capacity`: weekly FTE for up to 18 months and a hiring schedule, from interval or daily history.

use super::columns::aligned;
use super::forecast::inputs::{add_holidays, incident_note, irregular_days, read_events};
use super::forecast::{date, history, text};
use super::print_json;
use super::readers::Input;
use super::staff::files::Format;
use super::staff::{calls_cannot_wait, channel_of};
use crate::beside::Beside;
use crate::cli::{IntervalFile, values};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::{Args, value_parser};
use rust_xlsxwriter::{ExcelDateTime, Workbook, XlsxError};
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_exchange::Channel;
use tidegate_plan::OpeningHours;
use tidegate_plan::capacity::{Assumptions, FitError, WEEKS_MAX, Week, Workforce, Workload, add_backlog, plan};
use tidegate_report::html::visible;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::erlang::units::Goal;
use tidegate_sim::forecast::holidays::Calendar;
use tidegate_sim::forecast::long_range::{self, LongRange};

/// `tidegate capacity`.
#[derive(Debug, Args)]
pub struct Capacity {
    /// Past volume by interval or by day, or call logs; a year or more gives seasons, 60 weeks give growth.
    #[arg(required = true, value_name = "HISTORY")]
    history: Vec<PathBuf>,
    #[command(flatten)]
    read: IntervalFile,
    /// Treat intervals without a row as zero contacts instead of missing data.
    #[arg(long)]
    sparse: bool,
    /// Weeks to plan, up to 79 (18 months).
    #[arg(long, default_value_t = 52, value_parser = value_parser!(u16).range(1..=i64::from(WEEKS_MAX)))]
    weeks: u16,
    /// First day of the plan; defaults to the Monday after the history. Only earlier data is used.
    #[arg(long, value_name = "DATE", value_parser = date)]
    begin: Option<DayNumber>,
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
    #[arg(long, visible_alias = "email", requires_all = ["target", "open"], conflicts_with_all = ["open_hours", "patience"])]
    deferred: bool,
    /// With --deferred: opening hours, such as 'Mon-Fri 09:00-18:00, Sat 10:00-14:00'.
    #[arg(long, value_name = "HOURS", requires = "deferred")]
    open: Option<OpeningHours>,
    /// With --deferred: contacts that are waiting at the start.
    #[arg(long, value_name = "CONTACTS", requires = "deferred")]
    backlog: Option<u32>,
    /// Weeks over which the backlog is cleared.
    #[arg(long, value_name = "WEEKS", requires = "backlog", default_value_t = 1, value_parser = value_parser!(u16).range(1..))]
    backlog_weeks: u16,
    /// Average handle time (AHT) including wrap-up, such as 5min; defaults to the history's.
    #[arg(long, value_parser = values::MeanTime::parse)]
    aht: Option<values::MeanTime>,
    /// Mean time that a customer waits before abandoning; uses Erlang A instead of Erlang C.
    #[arg(long, value_parser = values::MeanTime::parse)]
    patience: Option<values::MeanTime>,
    /// Maximum occupancy, such as 85%.
    #[arg(long, value_parser = values::share)]
    max_occupancy: Option<f64>,
    /// Opening hours per day, for a history of daily totals; contacts are spread evenly over them.
    #[arg(long, value_name = "HOURS", value_parser = |text: &str| number(text, 0.25, 24.0))]
    open_hours: Option<f64>,
    /// Past and future sales events and holidays, as a table: ds, event.
    #[arg(long, value_name = "FILE")]
    events: Option<PathBuf>,
    /// Name columns of --events, as comma-separated NAME=COLUMN, such as ds=Day,event=Campaign.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = crate::cli::reading::pair, requires = "events")]
    events_map: Vec<(String, String)>,
    /// Add a country's public holidays to the events: cn (with its make-up working days), us or uk.
    #[arg(long, value_name = "COUNTRY")]
    holidays: Option<Calendar>,
    /// Volume of an event as a multiple of an ordinary day, such as double-11=4; defaults to its past effect.
    #[arg(long, value_name = "NAME=FACTOR", value_parser = event_factor)]
    event_factor: Vec<(String, f64)>,
    /// Growth of volume per year, such as 10% or -5%; defaults to the history's.
    #[arg(long, allow_hyphen_values = true, value_parser = growth)]
    growth: Option<f64>,
    /// Twelve monthly factors from January, comma-separated; defaults to the history's seasons.
    #[arg(long, value_name = "FACTORS", value_parser = months)]
    season: Option<[f64; 12]>,
    /// Trained FTE in the first week; defaults to what that week needs.
    #[arg(long, value_parser = |text: &str| number(text, 0.0, 1e6))]
    fte: Option<f64>,
    /// Paid hours of one FTE per week.
    #[arg(long, value_name = "HOURS", default_value = "40", value_parser = values::weekly_hours)]
    fte_hours: f64,
    /// Share of paid time lost to leave, breaks and training, such as 30%.
    #[arg(long, default_value = "0%", value_parser = values::shrinkage)]
    shrinkage: f64,
    /// Share of agents who leave each month, such as 3%.
    #[arg(long, default_value = "0%", value_parser = attrition)]
    attrition: f64,
    /// Weeks from a hire's first day to their first contact.
    #[arg(long, value_name = "WEEKS", default_value_t = 0, value_parser = value_parser!(u8).range(0..=52))]
    training_weeks: u8,
    /// Weeks between the starts of training classes.
    #[arg(long, value_name = "WEEKS", default_value_t = 1, value_parser = value_parser!(u8).range(1..=52))]
    class_every: u8,
    /// Most hires in one class; larger needs are hired earlier.
    #[arg(long, value_name = "PEOPLE")]
    class_size: Option<u32>,
    /// Cover the extra work of events with temporary staff instead of hires.
    #[arg(long)]
    temporary_for_events: bool,
    /// Also write the weeks to a .csv or .xlsx file.
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Print the plan as JSON.
    #[arg(long)]
    json: bool,
}

fn number(text: &str, least: f64, most: f64) -> Result<f64, String> {
    text.trim().parse().ok().filter(|n| (least..=most).contains(n)).ok_or_else(|| format!("write a number from {least} to {most}"))
}

fn attrition(text: &str) -> Result<f64, String> {
    values::share(text).ok().filter(|share| *share <= 0.5).ok_or_else(|| "write a monthly percentage from 0% to 50%".into())
}

fn growth(text: &str) -> Result<f64, String> {
    let percent = text.strip_suffix('%').and_then(|percent| number(percent, -90.0, 1_000.0).ok());
    percent.map(|percent| percent / 100.0).ok_or_else(|| "write a percentage from -90% to 1000%".into())
}

fn event_factor(text: &str) -> Result<(String, f64), String> {
    let (name, factor) = text.rsplit_once('=').ok_or("write a name and a factor, such as double-11=4")?;
    Ok((name.to_owned(), number(factor, 0.0, 1_000.0)?))
}

fn months(text: &str) -> Result<[f64; 12], String> {
    let factors = text.split(',').map(|factor| number(factor, 0.01, 100.0)).collect::<Result<Vec<_>, _>>()?;
    factors.try_into().map_err(|_| "write twelve factors, one for each month".into())
}

pub fn run(args: &Capacity, lang: Lang) -> Result<(), Failure> {
    let inputs = || args.history.iter().chain(&args.events).filter_map(|input| input.canonicalize().ok());
    if let Some(path) = args.output.as_ref().filter(|path| path.canonicalize().is_ok_and(|own| inputs().any(|input| input == own)))
    {
        let what = lang.say("this would overwrite the input; choose another name", "这会覆盖输入文件；请换一个文件名");
        return Err(Failure::Input(anyhow!("{}: {what}", path.display())));
    }
    if args.deferred && args.target.is_some_and(|target| target.within_s < 3_600.0) {
        return Err(Failure::Input(anyhow!(lang.say(
            "--target: work that can wait needs a threshold of at least an hour, as in 90/4h",
            "--target：可延后处理的工作，时限至少为一小时，如 90/4h"
        ))));
    }
    let history::Past { queues: mut history, stated, mut input, .. } =
        history::read(&args.history, &args.read, args.aht.is_some(), false, lang)?;
    history::keep_live(&mut history, &mut input);
    let is_voice = |id: &str| channel_of(id, stated.get(id).map_or("", |own| &own.channel)) == Some(Channel::Voice);
    if args.deferred && history.iter().any(|(series, _)| is_voice(&series.id)) {
        return Err(calls_cannot_wait(lang));
    }
    let checked =
        history.into_iter().map(|(series, handled)| Ok((super::forecast::checked(series, &args.history, args.sparse)?, handled)));
    let mut history = checked.collect::<Result<history::Queues, Failure>>()?;
    let mut events =
        args.events.as_deref().map(|path| read_events(path, &args.read, &args.events_map, lang)).transpose()?.unwrap_or_default();
    let last = history.iter().filter_map(|(series, _)| series.days.keys().next_back().copied()).max().unwrap_or(DayNumber(0));
    let first = args.begin.unwrap_or(DayNumber(last.0 + 7 - last.weekday() as i64));
    let ahead = first..=DayNumber(first.0 + 7 * i64::from(args.weeks) - 1);
    let mut notes = add_holidays(args.holidays, &mut events, history.iter().map(|(series, _)| series), ahead, lang);
    notes.extend(irregular_days(history.iter_mut().map(|(series, _)| series), &events, first, true, lang));
    notes.extend(
        history.iter().filter_map(|(series, _)| incident_note(series, long_range::incidents(series, &events).iter(), lang)),
    );
    if let Some((name, _)) = args.event_factor.iter().find(|(name, _)| !events.values().any(|event| event == name)) {
        let what = lang.say("is not an event in --events", "不是 --events 中的事件");
        return Err(Failure::Input(anyhow!("--event-factor: “{name}” {what}")));
    }
    let names: Vec<String> = history.iter().map(|(series, _)| series.id.clone()).collect();
    let given = assumptions(args, lang);
    let mut queues = Vec::new();
    for ((series, handled), name) in history.into_iter().zip(&names) {
        queues.push(
            Workload::fit(series, &handled, &events, (first, args.weeks), &given).map_err(|error| refused(name, &error, lang))?,
        );
    }
    add_backlog(&mut queues, args.backlog.unwrap_or(0).into(), first, args.backlog_weeks.min(args.weeks));
    let mut workforce = Workforce::default();
    workforce.fte = args.fte;
    workforce.hours_per_week = args.fte_hours;
    workforce.shrinkage = args.shrinkage;
    workforce.attrition_per_month = args.attrition;
    workforce.training_weeks = args.training_weeks.into();
    workforce.class_every_weeks = args.class_every.into();
    workforce.class_size_max = args.class_size.unwrap_or(u32::MAX);
    workforce.temporary_for_events = args.temporary_for_events;
    let weeks = plan(&mut queues, &events, first, args.weeks, &workforce).map_err(|error| Failure::Input(error.into()))?;
    if let Some(path) = &args.output {
        write(path, &weeks, &input, &notes, lang)?;
    }
    if args.json {
        let queue = |(name, queue): (&String, &Workload)| {
            let LongRange { level, growth, weekday, events, season, .. } = &queue.volume;
            json!({ "name": name, "aht_s": queue.aht_s, "daily_level": level, "growth": growth, "seasonal": season.is_some(),
                "weekday": weekday, "events": events })
        };
        return print_json(&input.added_to(
            json!({ "queues": names.iter().zip(&queues).map(queue).collect::<Vec<_>>(), "weeks": weeks, "notes": notes }),
        ));
    }
    print!("{}", input.text_with(&notes, lang));
    print_summary(&weeks, lang);
    names.iter().zip(&queues).for_each(|(name, queue)| print_model(name, queue, lang));
    print_weeks(&weeks, lang);
    Ok(())
}

fn assumptions(args: &Capacity, lang: Lang) -> Assumptions {
    let mut given = Assumptions::default();
    given.service_level = args.target.map(|target| (target.share, target.within_s));
    (given.max_asa_s, given.max_abandonment, given.max_occupancy) = (args.max_asa, args.max_abandon, args.max_occupancy);
    given.aht_s = args.aht.map(|time| time.seconds_with_warning("--aht", lang));
    given.patience_s = args.patience.map(|time| time.seconds_with_warning("--patience", lang));
    (given.open_hours, given.open) = (args.open_hours, args.open.clone());
    (given.growth, given.season) = (args.growth, args.season);
    given.event_factors.extend(args.event_factor.iter().cloned());
    given
}

/// The library's error, with the flag that solves it.
fn refused(queue: &str, error: &FitError, lang: Lang) -> Failure {
    let (flag, chinese) = match error {
        FitError::UnseenEvent(name) => {
            (" with --event-factor NAME=FACTOR", format!("“{name}” 从未在历史数据中出现；请用 --event-factor 名称=倍数 给出其来量"))
        }
        FitError::NoOpeningHours => (" with --open-hours", "历史数据是每日总量；请用 --open-hours 给出每天的营业小时数".into()),
        FitError::NoHandleTime => (" with --aht", "历史数据中没有 AHT；请用 --aht 给出".into()),
        FitError::NoPatience => (" with --patience", "放弃率目标需要客户放弃前的平均等待时长；请用 --patience 给出".into()),
        _ => ("", "历史数据至少需要 14 个有来量的普通日".into()),
    };
    Failure::Input(if lang == Lang::Zh { anyhow!("{queue}: {chinese}") } else { anyhow!("{queue}: {error}{flag}") })
}

fn print_summary(weeks: &[Week], lang: Lang) {
    let Some(peak) = weeks.iter().rev().max_by(|a, b| a.required_fte.total_cmp(&b.required_fte)) else { return };
    let (count, hires) = (weeks.len(), weeks.iter().map(|week| u64::from(week.hires)).sum::<u64>());
    let (fte, start) = (peak.required_fte, &peak.start);
    match lang {
        Lang::En => {
            let (people, period) = (if hires == 1 { "person" } else { "people" }, lang.count(count, "week", "周"));
            println!("Hire {hires} {people} over {period}. The peak needs {fte:.1} FTE, in the week of {start}.");
        }
        Lang::Zh => println!("{count} 周内需招聘 {hires} 人。峰值需要 {fte:.1} FTE，出现在 {start} 当周。"),
    }
    let short = weeks.iter().filter(|week| week.shortfall_fte > 0.0).count();
    let most = weeks.iter().map(|week| week.shortfall_fte).fold(0.0, f64::max);
    match lang {
        _ if short == 0 => {}
        Lang::En => {
            let weeks_are = if short == 1 { "week is" } else { "weeks are" };
            println!("{short} {weeks_are} short, by up to {most:.1} FTE: training or class sizes do not allow hiring in time.")
        }
        Lang::Zh => println!("有 {short} 周人力不足，最多缺 {most:.1} FTE：受培训周期或班级人数所限，来不及招聘。"),
    }
}

fn print_model(name: &str, queue: &Workload, lang: Lang) {
    let volume = &queue.volume;
    let mut facts = vec![
        format!("{} {:.0}", lang.say("base daily volume", "日基准量"), volume.level),
        format!("AHT {:.0} s", queue.aht_s),
        volume.growth.map_or_else(
            || lang.say("no growth (too little history; use --growth)", "无增长（历史数据不足；可用 --growth）").to_owned(),
            |growth| format!("{} {:+.1} %", lang.say("yearly growth", "年增长"), 100.0 * growth),
        ),
        volume.season.as_ref().map_or_else(
            || lang.say("no seasons (too little history; use --season)", "无季节性（历史数据不足；可用 --season）").to_owned(),
            |season| {
                let (low, high) = season.iter().fold((f64::MAX, 0.0_f64), |(low, high), n| (low.min(*n), high.max(*n)));
                format!("{} ×{low:.2} – ×{high:.2}", lang.say("seasons", "季节系数"))
            },
        ),
    ];
    facts.extend(text::event_factors(&volume.events));
    println!("{}", visible(&format!("{name}: {}", facts.join("; "))));
}

/// A column's name in files, its heading in English and Chinese, its decimals, and its value.
type Column = (&'static str, &'static str, &'static str, usize, fn(&Week) -> f64);

const COLUMNS: [Column; 9] = [
    ("contacts", "contacts", "来量", 0, |week| week.contacts),
    ("agent_hours", "agent hours", "坐席工时", 0, |week| week.agent_hours),
    ("required_fte", "FTE needed", "所需 FTE", 1, |week| week.required_fte),
    ("available_fte", "available", "在职 FTE", 1, |week| week.available_fte),
    ("temporary_fte", "temporary", "临时 FTE", 1, |week| week.temporary_fte),
    ("shortfall_fte", "short", "缺口", 1, |week| week.shortfall_fte),
    ("hires", "hires", "招聘", 0, |week| f64::from(week.hires)),
    ("in_training", "in training", "培训中", 1, |week| week.in_training),
    ("leavers", "leavers", "流失", 1, |week| week.leavers),
];

fn print_weeks(weeks: &[Week], lang: Lang) {
    let used: Vec<&Column> = COLUMNS.iter().filter(|column| weeks.iter().any(|week| column.4(week) > 0.0)).collect();
    let heads = used.iter().map(|column| lang.say(column.1, column.2));
    let mut rows = vec![std::iter::once(lang.say("week of", "周")).chain(heads).map(str::to_owned).collect()];
    for week in weeks {
        let cells = used.iter().map(|column| format!("{:.*}", column.3, column.4(week)));
        rows.push(std::iter::once(week.start.clone()).chain(cells).collect());
    }
    println!();
    let events = std::iter::once(String::new()).chain(weeks.iter().map(|week| visible(&week.events.join(", "))));
    for (line, events) in aligned(&rows, 1).lines().zip(events) {
        println!("{}", format!("{line}  {events}").trim_end());
    }
}

/// Writes the weeks, whole or not at all.
fn write(path: &Path, weeks: &[Week], input: &Input, notes: &[String], lang: Lang) -> Result<(), Failure> {
    let names = || std::iter::once("week").chain(COLUMNS.iter().map(|column| column.0));
    let numbers = |week| COLUMNS.iter().map(move |column| (column.4(week) * 100.0).round() / 100.0);
    let bytes = match Format::of(path) {
        Some(Format::Csv) if path.as_os_str() != "-" => {
            let row = |week| numbers(week).fold(Week::clone(week).start, |line, number| format!("{line},{number}")) + "\n";
            (names().collect::<Vec<_>>().join(",") + "\n" + &weeks.iter().map(row).collect::<String>()).into_bytes()
        }
        Some(Format::Xlsx) => {
            let workbook = || -> Result<Vec<u8>, XlsxError> {
                let (mut book, date) = (Workbook::new(), rust_xlsxwriter::Format::new().set_num_format("yyyy-mm-dd"));
                let sheet = book.add_worksheet().set_name(lang.say("Weeks", "各周"))?;
                sheet.write_row(0, 0, names())?.set_freeze_panes(1, 1)?;
                sheet.set_column_range_width(0, COLUMNS.len() as u16, 14)?;
                for (row, week) in (1..).zip(weeks) {
                    sheet.write_datetime_with_format(row, 0, ExcelDateTime::parse_from_str(&week.start)?, &date)?;
                    sheet.write_row(row, 1, numbers(week))?;
                }
                input.add_sheet(&mut book, notes, lang)?;
                book.save_to_buffer()
            };
            workbook().context("the workbook cannot be created")?
        }
        _ => {
            let what = lang.say("unknown file type; use .csv or .xlsx", "未知的文件类型；请使用 .csv 或 .xlsx");
            return Err(Failure::Input(anyhow!("{}: {what}", path.display())));
        }
    };
    let beside = Beside::new(path)?;
    beside.create()?.write_all(&bytes).with_context(|| format!("{} cannot be written", path.display()))?;
    beside.take_place()
}
