//! `tidegate forecast`: what comes in the next days or weeks, from interval files or a running node's history.
//!
//! Each queue is forecast by itself, judged on weeks that were held out beside what chance alone leaves, and put into a scenario
//! that `simulate` and `plan` take. Another engine's answer is judged where history knows better, and used for the days ahead.
//! Figures go to stdout, mistakes and hints to stderr.

pub mod history;
pub mod inputs;
mod node;
pub mod text;

use super::history::Client;
use super::{plan, print_json, simulate};
use crate::beside::Beside;
use crate::cli::reading::{dialect_or_date, pair};
use crate::cli::{IntervalFile, RunningNode};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use history::{Descriptions, Past};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use tidegate_exchange::moment::Zone;
use tidegate_model::QueueName;
use tidegate_sim::calibrate::read::queue_by_number;
use tidegate_sim::calibrate::{At, DayNumber};
use tidegate_sim::forecast::ahead::{Ahead, AheadError, Question};
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::answer::Moments;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::Calendar;
use tidegate_sim::forecast::series::{MAX_DAYS, Series, SeriesError, write_paths, written};
use tidegate_sim::kernel::Streams;
use tidegate_sim::scenario::Scenario;
use tidegate_workforce::forecast::shared::{Forecasted, Judged, Volumes, forecast_csv, judged};

const FROM_HELP: &str = "Input dialect: generic, genesys, calabrio, iex, connect, connect-history or forecast; detected from the \
    first row by default. With --at: the first day, such as 2026-09-01, or an RFC 3339 time";
const INTERVAL_HELP: &str =
    "Interval length in minutes, if the file does not give it. With --at: 5, 15, 30 (the default), 60 or 1440";

/// `tidegate forecast`.
#[derive(Debug, Args)]
#[command(
    mut_arg("from", |from| from.value_parser(dialect_or_date).value_name("DIALECT|DATE").help(FROM_HELP)),
    mut_arg("interval", |interval| interval.help(INTERVAL_HELP)),
    mut_arg("at", |at| at.conflicts_with_all(["columns", "map", "sheet", "encoding", "hour", "skip_bad", "filters", "values", "unit", "chat"]))
)]
pub struct Forecast {
    /// Past volumes by interval, call logs or ticket exports; several files form one history.
    #[arg(value_name = "HISTORY", required_unless_present = "at", conflicts_with_all = ["at", "token_file", "to", "tenant"])]
    pub history: Vec<PathBuf>,
    #[command(flatten)]
    pub node: RunningNode,
    /// With --at: tenant id; needed if there are several.
    #[arg(long)]
    pub tenant: Option<u32>,
    #[command(flatten)]
    pub read: IntervalFile,
    /// Treat intervals without a row as zero contacts instead of missing data.
    #[arg(long)]
    pub sparse: bool,
    /// The contacts of a call log without a channel column are chats, of which an agent may have several at once.
    #[arg(long)]
    pub chat: bool,
    /// Forecast only this queue; repeat for each queue.
    #[arg(long = "queue", value_name = "NAME")]
    pub queues: Vec<String>,
    /// Days to forecast; defaults to a week, or to the length of the scenario.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=400))]
    pub days: Option<u16>,
    /// First day to forecast, such as 2026-11-09; defaults to the day after the history. Only earlier data is used.
    #[arg(long, value_name = "DATE", value_parser = date)]
    pub begin: Option<DayNumber>,
    /// Intraday reforecast: treat the history's last day as partial, and forecast the rest of it.
    #[arg(long, conflicts_with = "begin")]
    pub today: bool,
    /// Past and future special days, as a table: ds, event. An event is expected to repeat its past effect.
    #[arg(long, value_name = "FILE")]
    pub events: Option<PathBuf>,
    /// Name columns of --events, as comma-separated NAME=COLUMN, such as ds=Day,event=Campaign.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair, requires = "events")]
    pub events_map: Vec<(String, String)>,
    /// Add a country's public holidays to the events: cn (with its make-up working days), us or uk.
    #[arg(long, value_name = "COUNTRY")]
    pub holidays: Option<Calendar>,
    /// Weeks to hold out for measuring accuracy.
    #[arg(long, value_name = "WEEKS", default_value_t = 4, value_parser = clap::value_parser!(u16).range(0..=520))]
    pub judge: u16,
    /// Another engine's forecast (unique_id, ds and y, path_id with y, or q05 …). It is scored on past days and used for future
    /// ones.
    #[arg(long, value_name = "FILE")]
    pub answer: Option<PathBuf>,
    /// Name columns of --answer in the same way.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair, requires = "answer")]
    pub answer_map: Vec<(String, String)>,
    /// Scenario whose arrivals and AHT are replaced by the forecast, matched by queue name; needs --output.
    #[arg(long, value_name = "SCENARIO", requires = "output")]
    pub scenario: Option<PathBuf>,
    /// Keep the scenario's handle times instead of the forecast AHT.
    #[arg(long, requires = "scenario")]
    pub keep_aht: bool,
    /// Write the forecast as a .csv file for `staff`; with --scenario, write the updated scenario for `simulate` and `plan`.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Write whole-day sample paths as CSV: unique_id, ds, path_id, y.
    #[arg(long, value_name = "FILE")]
    pub paths: Option<PathBuf>,
    /// Number of sample paths.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(20..=100_000))]
    pub samples: u32,
    /// Random seed for the sample paths.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Print the forecast as JSON.
    #[arg(long)]
    pub json: bool,
}

impl Forecast {
    /// Where the history comes from, for messages.
    fn sources(&self) -> Vec<PathBuf> {
        self.history.iter().cloned().chain(self.node.at.iter().map(PathBuf::from)).collect()
    }
}

pub fn date(text: &str) -> Result<DayNumber, String> {
    DayNumber::of_date(text).ok_or_else(|| "write a date as 2026-11-09".into())
}

pub fn run(args: &Forecast, lang: Lang) -> Result<(), Failure> {
    let mut past = series(args, lang)?;
    let (mut series, handled): (Vec<_>, Vec<_>) = std::mem::take(&mut past.queues).into_iter().unzip();
    let mut events = args
        .events
        .as_deref()
        .map(|path| inputs::read_events(path, &args.read, &args.events_map, lang))
        .transpose()?
        .unwrap_or_default();
    let answer = args
        .answer
        .as_deref()
        .map(|path| inputs::read_answer(path, &args.read, &args.answer_map, lang))
        .transpose()?
        .unwrap_or_default();
    let answer_for = |series: &Series| names_of(series).iter().find_map(|name| answer.get(name));
    if let (Some(path), false) = (&args.answer, series.iter().any(|series| answer_for(series).is_some())) {
        let (names, known) = (listed(answer.keys()), listed(series.iter().map(|series| &series.id)));
        let remedy = lang.say(
            "not in the history; use these queue names in unique_id:",
            "不是历史数据中的队列；请在 unique_id 中使用相同名称：",
        );
        return Err(Failure::Input(anyhow!("{}: unique_id: {names}: {remedy} {known}", path.display())));
    }
    let scenario = args.scenario.as_deref().map(|path| simulate::read_in(path, lang)).transpose()?;
    let mut scenario = scenario.map(|(setup, _)| setup.scenario().clone());
    let days = usize::from(args.days.unwrap_or(scenario.as_ref().map_or(7, days_of)));
    let last = series.iter().filter_map(|series| series.days.keys().next_back()).max().map_or(0, |day| day.0);
    let first = args.begin.unwrap_or(DayNumber(last + i64::from(!args.today)));
    let mut notes =
        inputs::add_holidays(args.holidays, &mut events, series.iter(), first..=DayNumber(first.0 + days as i64 - 1), lang);
    notes.extend(inputs::irregular_days(series.iter_mut(), &events, first, false, lang));
    notes.extend(series.iter().flat_map(|series| inputs::level_notes(series, &events, first, lang)));
    let streams = Streams::seeded(args.seed);
    let mut forecasts = Vec::new();
    for (series, handled) in series.iter().zip(&handled) {
        let answer = answer_for(series);
        let ahead = ahead(args, series, &events, answer, (first, days), &streams, lang)?;
        let aht = AhtModel::fit_with_events(handled, series, &events, DayNumber(ahead.paths.days[0].0 + i64::from(args.today)));
        let is_known = |day: DayNumber| {
            args.begin.is_none_or(|begin| day < begin) && !(args.today && series.days.keys().next_back() == Some(&day))
        };
        forecasts.push(Forecasted { series, judged: judged(series, is_known, args.judge, &events, answer, &streams), ahead, aht });
        hint(series, &forecasts[forecasts.len() - 1].ahead, args.sparse, lang);
    }
    if let Some(path) = &args.paths {
        sample_days(path, &forecasts)?;
    }
    if let (None, Some(path)) = (&args.scenario, &args.output) {
        write_intervals(path, args, &forecasts, &past.describe(args.chat)?, &events, first, lang)?;
    }
    if let (Some(from), Some(to), Some(scenario)) = (&args.scenario, &args.output, &mut scenario) {
        put(from, scenario, &forecasts, args.keep_aht, lang)?;
        notes.extend(move_plan(scenario, first, args.read.zone.as_ref(), lang)?);
        plan::write_staffed(from, to, scenario.clone())?;
    }
    if args.json {
        return print_json(
            &past
                .input
                .added_to(json!({ "notes": notes, "series": forecasts.iter().map(|of| of.json(&events)).collect::<Vec<_>>() })),
        );
    }
    let mut out = BufWriter::new(std::io::stdout().lock());
    let printed = out.write_all(past.input.text_with(&notes, lang).as_bytes());
    let printed = printed.and_then(|()| forecasts.iter().try_for_each(|of| text::print(of, args, &events, lang, &mut out)));
    super::heard(printed.and_then(|()| out.flush()))
}

/// A queue's name, and the number by which a scenario that was fitted to a log without names calls it.
fn names_of(series: &Series) -> [String; 2] {
    [series.id.clone(), queue_by_number(QueueName::of(&series.id))]
}

/// The history's series, those that were asked for.
fn series(args: &Forecast, lang: Lang) -> Result<Past, Failure> {
    let mut past = match Client::of(&args.node, args.tenant, lang)? {
        Some(client) => node::read(&client, args, lang)?,
        None => history::read(&args.history, &args.read, false, args.chat, lang)?,
    };
    let mut all = std::mem::take(&mut past.queues);
    if args.queues.is_empty() {
        history::keep_live(&mut all, &mut past.input);
    }
    // A queue's name also stands for each of its channels.
    let is_named = |series: &Series, name: &String| {
        let channel = past.stated.get(&series.id).map_or("", |work| &work.channel);
        names_of(series).contains(name) || series.id == format!("{name}/{channel}")
    };
    for name in &args.queues {
        if !all.iter().any(|(series, _)| is_named(series, name)) {
            let what = lang.say("is not a queue in the history, which has", "不是历史数据中的队列，其中有");
            return Err(Failure::Input(anyhow!("--queue: “{name}” {what} {}", listed(all.iter().map(|(series, _)| &series.id)))));
        }
    }
    let wanted =
        all.into_iter().filter(|(series, _)| args.queues.is_empty() || args.queues.iter().any(|name| is_named(series, name)));
    let wanted = wanted.map(|(series, handled)| Ok((checked(series, &args.sources(), args.sparse)?, handled)));
    let queues = wanted.collect::<Result<_, Failure>>()?;
    Ok(Past { queues, ..past })
}

/// Refuses a series that spans too many days, and fills the gaps of a sparse one.
pub fn checked(series: Series, files: &[PathBuf], sparse: bool) -> Result<Series, Failure> {
    let days = match (series.days.first_key_value(), series.days.last_key_value()) {
        (Some((first, _)), Some((last, _))) => last.0 - first.0 + 1,
        _ => 0,
    };
    if days > MAX_DAYS as i64 {
        let file = listed(files.iter().map(|path| path.display()));
        return Err(Failure::Input(SeriesError::TooLong { file, id: series.id, days }.into()));
    }
    Ok(if sparse { series.filled() } else { series })
}

/// Days that a scenario touches.
fn days_of(scenario: &Scenario) -> u16 {
    let until = f64::from(scenario.start.seconds()) + scenario.length.seconds();
    (until / 86_400.0).ceil().clamp(1.0, 400.0) as u16
}

fn ahead(
    args: &Forecast,
    series: &Series,
    events: &Events,
    answer: Option<&Moments>,
    (first, days): (DayNumber, usize),
    streams: &Streams,
    lang: Lang,
) -> Result<Ahead, Failure> {
    let paths = args.samples as usize;
    let question = Question { series, events, first, days, begun: args.today, answer, paths, streams };
    Ahead::of(&question).map_err(|error| {
        let problem = match error {
            AheadError::Hole(at) => {
                let file = args.answer.as_deref().unwrap_or(Path::new("")).display();
                let what = lang.say("no row for", "缺少以下时段：");
                let remedy = lang.say(
                    "the external forecast must cover every interval of the forecast days",
                    "请让预测引擎给出未来各天的所有时段",
                );
                format!("{file}: {}: {what} {}; {remedy}", series.id, written(at))
            }
            _ => {
                let what = lang.say(
                    "the history has fewer than eight complete days with contacts before",
                    "历史数据中有来量的完整日不足八天，截至",
                );
                let is_cut_short =
                    series.days.len() >= 8 && args.begin.is_some_and(|begin| series.days.keys().any(|day| *day >= begin));
                let remedy = match args.node.at {
                    _ if is_cut_short => {
                        lang.say("set --begin to a day after the history", "请把 --begin 设为历史数据之后的某一天")
                    }
                    Some(_) => lang
                        .say("widen the range, or choose other queues with --queue", "请扩大日期范围，或用 --queue 选择其他技能组"),
                    None => lang.say(
                        "add more history, or use --sparse if missing rows mean no contacts",
                        "请提供更多数据；若缺少的行表示没有呼入，请加 --sparse",
                    ),
                };
                format!(
                    "{}: {}: {what} {}; {remedy}",
                    listed(args.sources().iter().map(|path| path.display())),
                    series.id,
                    first.date()
                )
            }
        };
        Failure::Input(anyhow!(problem))
    })
}

/// Says where missing rows may mean something else than they were taken for.
fn hint(series: &Series, ahead: &Ahead, sparse: bool, lang: Lang) {
    let closed = |day: &DayNumber| ahead.model.weekday[day.weekday()] == 0.0;
    let came = |counts: &Vec<f64>| counts.iter().any(|y| *y > 0.0);
    if let Some((day, _)) =
        series.days.iter().find(|(day, counts)| !sparse && closed(day) && came(counts) && series.total(**day).is_none())
    {
        let what = lang.say(
            "has rows for less than half the day, so its weekday is treated as closed; use --sparse if missing rows mean no contacts",
            "仅有不到半天的数据，因此每周的这一天按休息日处理；若缺少的行表示没有呼入，请加 --sparse",
        );
        eprintln!("{}: {} {what}", series.id, day.date());
    }
}

/// Writes the expected volume, its variation and the AHT by interval, in local time.
fn write_intervals(
    path: &Path,
    args: &Forecast,
    forecasts: &[Forecasted<'_>],
    described: &Descriptions,
    events: &Events,
    first: DayNumber,
    lang: Lang,
) -> Result<(), Failure> {
    let refuse = |english, chinese| Err(Failure::Input(anyhow!("{}: {}", path.display(), lang.say(english, chinese))));
    if !path.extension().is_some_and(|end| end.eq_ignore_ascii_case("csv")) {
        return refuse(
            "name a .csv file, or give --scenario to write a scenario",
            "请给出 .csv 文件；要写出场景，请指定 --scenario",
        );
    }
    if path.canonicalize().is_ok_and(|own| args.history.iter().any(|input| input.canonicalize().is_ok_and(|input| input == own))) {
        return refuse("this would overwrite the input; choose another name", "这会覆盖输入文件；请换一个文件名");
    }
    let beside = Beside::new(path)?;
    let failed = || format!("{} cannot be written", path.display());
    let queues: Vec<Volumes> = forecasts.iter().map(|forecast| Volumes::of(forecast, described, events)).collect();
    forecast_csv(&queues, first, beside.create()?).with_context(failed)?;
    beside.take_place()
}

fn sample_days(path: &Path, forecasts: &[Forecasted<'_>]) -> Result<(), Failure> {
    let beside = Beside::new(path)?;
    let failed = || format!("{} cannot be written", path.display());
    let mut to = BufWriter::new(beside.create()?);
    write_paths(forecasts.iter().map(|forecast| (forecast.series, &forecast.ahead.paths)), &mut to).with_context(failed)?;
    to.flush().with_context(failed)?;
    beside.take_place()
}

/// Puts the forecasts onto the scenario's demands of the same names, or of the same queues.
fn put(file: &Path, scenario: &mut Scenario, forecasts: &[Forecasted<'_>], keep_aht: bool, lang: Lang) -> Result<(), Failure> {
    let (start, length) = (scenario.start, scenario.length);
    let file = file.display();
    let mut taken = BTreeMap::new();
    for demand in &mut scenario.demand {
        let named = |name: &str| forecasts.iter().find(|forecast| names_of(forecast.series).iter().any(|known| known == name));
        let Some(Forecasted { series, ahead, aht, .. }) = named(&demand.name).or_else(|| named(demand.queue.as_deref()?)) else {
            let what = lang.say("is not in the forecast; its arrivals are unchanged", "不在预测中，其来量保持不变");
            eprintln!("{file}: {} {what}", demand.name);
            continue;
        };
        if let Some(other) = taken.insert(&series.id, demand.name.clone()) {
            let what = lang.say("two demands match the forecast for", "两个业务对应同一预测：");
            let remedy = lang.say("give each queue in the history the name of its demand", "请让历史数据的队列名与业务名一致");
            return Err(Failure::Input(anyhow!("{file}: {other}, {}: {what} {}; {remedy}", demand.name, series.id)));
        }
        let (contacts, outside) = ahead.window(series, start.seconds(), length.whole_ms() / 1_000).ok_or_else(|| {
            let what = lang.say(
                "start and length must be within the forecast days and align with their intervals of",
                "start 与 length 不是预测时段的整数倍，或超出预测天数；时段长度为",
            );
            let remedy = lang.say("change them, or change --days", "请修改它们，或修改 --days");
            Failure::Input(anyhow!("{file}: {}: {what} {} min; {remedy}", demand.name, series.step_s / 60))
        })?;
        if outside >= 0.5 {
            let what = lang
                .say("forecast contacts fall outside the scenario's hours and were left out", "个预计来量在场景时间之外，未计入");
            eprintln!("{file}: {}: {outside:.0} {what}", demand.name);
        }
        if demand.redial.is_some() || demand.repeat.is_some() {
            let what = lang.say(
                "has redials or repeats, which the history already includes, so they are counted twice; remove them from the scenario or from the history",
                "设有重拨或重复来访；历史来量已包含它们，会重复计算：请删除该设定，或提供不含重拨的历史",
            );
            eprintln!("{file}: {} {what}", demand.name);
        }
        if let Some(aht) = aht.as_ref().filter(|_| !keep_aht) {
            let what = match aht.apply(demand, ahead.paths.days[0], start.seconds(), &contacts) {
                Some(mean_s) => format!("{} {mean_s:.0} s", lang.say("AHT taken from the history:", "AHT 取自历史数据：")),
                None => lang
                    .say("keeps its own AHT; the history's cannot be applied", "保留原有 AHT；无法套用历史数据的 AHT")
                    .to_owned(),
            };
            eprintln!("{file}: {}: {what}", demand.name);
        }
        // Thousandths of a contact are enough for anybody who reads the file.
        let contacts = contacts.into_iter().map(|contacts| (contacts * 1_000.0).round() / 1_000.0).collect();
        demand.arrivals = Some(ahead.arrivals(series, contacts, demand.arrivals.as_ref()));
    }
    if taken.is_empty() {
        let what =
            lang.say("no demand is named after a queue in the history; the queues are", "没有与历史数据队列同名的业务；队列有");
        return Err(Failure::Input(anyhow!("{file}: {what} {}", listed(forecasts.iter().map(|forecast| &forecast.series.id)))));
    }
    let left_out = listed(forecasts.iter().map(|forecast| &forecast.series.id).filter(|id| !taken.contains_key(id)));
    if !left_out.is_empty() {
        let what = lang.say("queues without a [[demand]] were left out:", "以下队列没有对应的 [[demand]]，未写入场景：");
        eprintln!("{file}: {what} {left_out}");
    }
    Ok(())
}

/// Moves `plan.begins` to the same time of day on `first`, and says so. Only a zone can tell that day's offset from UTC.
fn move_plan(scenario: &mut Scenario, first: DayNumber, zone: Option<&Zone>, lang: Lang) -> Result<Option<String>, Failure> {
    let begins = scenario.plan.as_mut().and_then(|plan| plan.begins.as_mut());
    let Some(begins) = begins.filter(|begins| begins.local_day() != first.0) else { return Ok(None) };
    let moved = match zone {
        Some(zone) => {
            let local_s = first.0 * 86_400 + i64::from(begins.clock().seconds());
            let nearer = |utc_s: i64| local_s - i64::from(zone.at(utc_s).offset_s);
            zone.at(nearer(nearer(local_s))).to_string().parse().ok()
        }
        None => begins.later((first.0 - begins.local_day()) * 86_400),
    };
    let Some(moved) = moved.filter(|moved| moved.clock() == begins.clock()) else {
        let what = lang.say(
            "this time of day does not exist on the first day; change it, or --begin",
            "第一天没有这一时刻；请修改它或 --begin",
        );
        return Err(Failure::Input(anyhow!("plan.begins: {begins}: {what}")));
    };
    *begins = moved;
    let offset = match zone {
        Some(_) => "",
        None => lang.say(
            " Its offset from UTC is unchanged; give --zone if the clocks change in between.",
            "其 UTC 偏移未变；若其间有夏令时切换，请给出 --zone。",
        ),
    };
    Ok(Some(match lang {
        Lang::En => format!("plan.begins is now {moved}.{offset}"),
        Lang::Zh => format!("plan.begins 已改为 {moved}。{offset}"),
    }))
}

fn listed(names: impl Iterator<Item = impl std::fmt::Display>) -> String {
    names.map(|name| name.to_string()).collect::<Vec<_>>().join(", ")
}

/// The first moment of a day that history does not know yet.
fn known_until(series: &Series, day: DayNumber) -> Option<At> {
    let last = series.days.get(&day)?.iter().rposition(|y| y.is_finite())?;
    Some(series.at(day, last + 1))
}
