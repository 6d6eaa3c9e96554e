//! `tidegate backtest`: fit on the first weeks of a call log, predict the others, and show the error beside Erlang C and A.

use super::columns::aligned;
use super::crew::Threads;
use super::staff::call_log_interval_s;
use super::{heard, print_json, readers};
use crate::cli::reading::{AgentStates, CallLog};
use crate::cli::{IntervalFile, values};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use std::io::Write;
use std::path::PathBuf;
use tidegate_exchange::Kind;
use tidegate_plan::backtest::{self as library, BacktestError, Comparison, Days, Metrics, Models, Options};
use tidegate_plan::backtest::{Rolling, rolling};
use tidegate_sim::calibrate::History;

/// `tidegate backtest`.
#[derive(Debug, Args)]
pub struct Backtest {
    /// Call log with one row per contact and an agent column. Several files are read as one log.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Weeks at the start of the log to fit on; the rest is predicted [default: the first half, or two with --rolling].
    #[arg(long, value_name = "WEEKS", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    fit_weeks: Option<u32>,
    /// Predict each week from the two before it, and show the error by week, by month and by load.
    #[arg(long)]
    rolling: bool,
    /// The contacts of a log without a channel column are chats, and a log without waits has the times at which agents accepted them.
    #[arg(long)]
    chat: bool,
    /// Service level threshold, such as 20 (seconds) or 2min.
    #[arg(long, default_value = "20s", value_parser = values::seconds)]
    within: f64,
    /// Also show every predicted day.
    #[arg(long)]
    days: bool,
    /// Replications of each predicted day.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    reps: u32,
    /// Random seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    threads: Option<u16>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    read: IntervalFile,
    #[command(flatten)]
    states: AgentStates,
}

pub fn run(args: &Backtest, lang: Lang) -> Result<(), Failure> {
    if readers::kind(&args.files[0], &args.read, lang)? != Kind::Calls {
        let remedy = lang.say(
            "this file has volumes by interval; give a call log with one row per contact, or check a forecast with `tidegate forecast`",
            "该文件是分时段来量；请给出每个会话一行的通话记录，或用 `tidegate forecast` 检验预测",
        );
        return Err(Failure::Input(anyhow!("{}: {remedy}", args.files[0].display())));
    }
    let mut options = Options::default();
    options.fit_weeks = args.fit_weeks;
    options.within_s = args.within;
    options.interval_s = call_log_interval_s(&args.read, lang)?;
    options.replications = args.reps;
    options.seed = args.seed;
    let mut log = History::default();
    let (_, input) =
        readers::calls(&args.files, &CallLog { chat: args.chat, ..args.read.call_log()? }, &args.states, &mut log, lang)?;
    let crew = Threads::new(args.threads, 0, None);
    let result = if args.rolling {
        rolling(&log, &options, &crew).map(|of| (serde_json::to_value(&of), text(&of.all, Some(&of), args.days, lang)))
    } else {
        library::backtest(&log, &options, &crew).map(|of| (serde_json::to_value(&of), text(&of, None, args.days, lang)))
    };
    crew.done();
    let (json, text) = result.map_err(|error| match error {
        BacktestError::Cancelled => Failure::check(lang.say("interrupted", "已中断")),
        BacktestError::TooShort { days } if lang == Lang::Zh => {
            Failure::Input(anyhow!("记录只有 {days} 天，不足以同时拟合和预测；请给出更长的记录，或减少拟合的周数"))
        }
        BacktestError::NoAgents if lang == Lang::Zh => {
            Failure::Input(anyhow!("记录中没有坐席，无法得知预测日的人力；请添加或映射坐席列"))
        }
        error => Failure::Input(error.into()),
    })?;
    if args.json {
        return print_json(&input.added_to(json.context("the result cannot be written as JSON")?));
    }
    heard(std::io::stdout().write_all((input.text(lang) + &text).as_bytes()))
}

/// A metric's name, its value in its unit, and the units of the value and of its error.
type Metric = (String, fn(&Metrics) -> Option<f64>, &'static str, &'static str);

/// The errors by week, by month and by load, and how good the weeks' intervals were.
fn rolling_text(result: &Rolling, lang: Lang) -> String {
    let row = |label: String, of: &Comparison| {
        let error = of.error();
        let signed = |value: Option<f64>| value.map_or("-".to_owned(), |value| format!("{value:+.1}"));
        let level = |of: Metrics| of.service_level * 100.0;
        vec![
            label,
            of.offered.to_string(),
            format!("{:.1}", level(of.actual)),
            signed(Some(level(error.simulated))),
            signed(Some(level(error.erlang_c))),
            signed(error.erlang_a.map(level)),
            signed(Some(error.simulated.abandonment * 100.0)),
            signed(error.simulated.mean_wait_s),
        ]
    };
    let dated = |of: &Comparison| row(of.date.clone().unwrap_or_default(), of);
    let table = |first: &str, last: Option<&str>, rows: Vec<Vec<String>>| {
        let english = [first, "offered", "actual, %", "simulated", "Erlang C", "Erlang A", "abandonment", "mean wait, s"];
        let chinese = [first, "来量", "实际 %", "仿真", "Erlang C", "Erlang A", "放弃率", "平均等待（秒）"];
        let head = if lang == Lang::Zh { chinese } else { english }.into_iter().chain(last).map(str::to_owned).collect();
        aligned(&[vec![head], rows].concat(), 1) + "\n"
    };
    let weeks = result.weeks.iter().map(|week| {
        let range = week.interval.map(|of| format!("{:.1} – {:.1}", of.low.service_level * 100.0, of.high.service_level * 100.0));
        [dated(&week.compared), vec![range.unwrap_or_else(|| "-".to_owned())]].concat()
    });
    let loads = result.loads.iter().map(|load| row(format!("{:.1}", load.contacts_per_agent), &load.compared));
    let mut text = lang
        .say(
            "Each week is predicted from the two before it. The tables give the actual service level, each method's error in points,\n\
             and the simulator's error in abandonment and mean wait.\n\n",
            "每周均由前两周预测。各表列出实际服务水平、各方法的误差（个百分点），以及仿真在放弃率和平均等待上的误差。\n\n",
        )
        .to_owned();
    text += &table(lang.say("week", "周"), Some(lang.say("90 % interval", "90 % 区间")), weeks.collect());
    text += &table(lang.say("month", "月"), None, result.months.iter().map(dated).collect());
    text += &table(lang.say("contacts an hour per agent", "每坐席每小时来量"), None, loads.collect());
    if let Some([coverage, width]) = result.coverage.zip(result.mean_width).map(|(a, b)| [a * 100.0, b * 100.0]) {
        text += &match lang {
            Lang::En => format!("The intervals cover {coverage:.0} % of the weeks, and are {width:.1} points wide on average.\n\n"),
            Lang::Zh => format!("区间覆盖了 {coverage:.0} % 的周，平均宽度为 {width:.1} 个百分点。\n\n"),
        };
    }
    text
}

fn text(result: &library::Backtest, rolling: Option<&Rolling>, by_day: bool, lang: Lang) -> String {
    let (points, seconds) = (lang.say("points", "个百分点"), lang.say("s", "秒"));
    let level = format!("{} ({} {seconds})", lang.say("service level", "服务水平"), result.within_s);
    let metrics: [Metric; 3] = [
        (level, |of| Some(of.service_level * 100.0), "%", points),
        (lang.say("abandonment", "放弃率").into(), |of| Some(of.abandonment * 100.0), "%", points),
        (lang.say("mean wait", "平均等待").into(), |of| of.mean_wait_s, seconds, seconds),
    ];
    let names = [lang.say("actual", "实际"), lang.say("simulated", "仿真"), "Erlang C", "Erlang A"].map(str::to_owned);
    let each = |models: &Models| [Some(models.simulated), Some(models.erlang_c), models.erlang_a];
    let with_actual = |of: &Comparison| std::iter::once(Some(of.actual)).chain(each(&of.predicted));
    let cell = |value: Option<f64>, signed: bool| match value {
        None => "-".to_owned(),
        Some(value) if signed => format!("{value:+.1}"),
        Some(value) => format!("{value:.1}"),
    };
    let part = |en, zh, of: &Days| match lang {
        Lang::En => format!("{en} {} to {}: {}, {} contacts.\n", of.from, of.until, lang.count(of.days, "day", "天"), of.offered),
        Lang::Zh => format!("{zh} {} 至 {}：{} 天，{} 个会话。\n", of.from, of.until, of.days, of.offered),
    };
    let fitted = if rolling.is_some() { String::new() } else { part("Fitted on", "拟合", &result.fitted) };
    let mut text = fitted + &part("Predicted", "预测", &result.predicted) + "\n";
    text.extend(rolling.map(|rolling| rolling_text(rolling, lang)));
    if by_day {
        for (name, value, unit, _) in &metrics {
            let head = [format!("{name}, {unit}"), lang.say("offered", "来量").to_owned()].into_iter().chain(names.clone());
            let row = |day: &Comparison| {
                let values = with_actual(day).map(|of| cell(of.as_ref().and_then(value), false));
                [day.date.clone().unwrap_or_default(), day.offered.to_string()].into_iter().chain(values).collect()
            };
            text += &aligned(&std::iter::once(head.collect()).chain(result.days.iter().map(row)).collect::<Vec<_>>(), 1);
            text.push('\n');
        }
    }
    let mut rows: Vec<Vec<String>> = vec![std::iter::once(String::new()).chain(names).collect()];
    for (name, value, unit, error_unit) in &metrics {
        let values = with_actual(&result.total).map(|of| cell(of.as_ref().and_then(value), false));
        rows.push(std::iter::once(format!("{name}, {unit}")).chain(values).collect());
        if let Some(interval) = &result.interval {
            let range = format!("{} – {}", cell(value(&interval.low), false), cell(value(&interval.high), false));
            rows.push(
                [lang.say("  95 % interval", "  95 % 区间").to_owned(), String::new(), range, String::new(), String::new()].into(),
            );
        }
        for (label, errors, signed) in [
            (lang.say("error", "误差"), &result.error, true),
            (lang.say("mean daily error", "日均绝对误差"), &result.daily_error, false),
        ] {
            let errors = each(errors).map(|of| cell(of.as_ref().and_then(value), signed));
            rows.push([format!("  {label}, {error_unit}"), String::new()].into_iter().chain(errors).collect());
        }
    }
    text += &aligned(&rows, 1);
    let skipped = format!(
        "{}{}",
        lang.say("Left out, because they name no agent: ", "以下日期没有坐席记录，已略过："),
        result.skipped.join(", ")
    );
    let interval = result.interval.map(|of| match lang {
        Lang::En => format!("The intervals come from the simulator's errors on the last {} fitted days.", of.days),
        Lang::Zh => format!("区间根据仿真器在最后 {} 个拟合日上的误差得出。", of.days),
    });
    let notes = [
        interval.as_deref(),
        (result.inferred_shifts > 0.0).then(|| {
            lang.say(
                "A call log does not show sign-ins and pauses. Inferring them widens the intervals; --agent-states reads them.",
                "通话记录不含签入和小休，只能推断，区间因此变宽；可用 --agent-states 读取。",
            )
        }),
        result.has_agent_model.then(|| {
            lang.say(
                "The simulator knows only the predicted days' arrivals and shifts; it generates the agents' pauses from the fit.",
                "仿真只使用预测日的来量和班次；坐席的小休根据拟合结果生成。",
            )
        }),
        (!result.has_agent_model && result.inferred_shifts > 0.0 && result.breaks_follow_queue == Some(true)).then(|| {
            lang.say(
                "Agents pause mostly when nobody waits. The simulated service level may then be several points too high.",
                "坐席多在无人排队时小休，仿真的服务水平可能因此偏高几个百分点。",
            )
        }),
        (result.total.predicted.erlang_c.mean_wait_s.is_none()).then(|| {
            lang.say(
                "Erlang C has no mean wait: in some intervals the load exceeds the agents.",
                "Erlang C 没有平均等待：部分时段的负荷超过坐席数。",
            )
        }),
        (result.total.predicted.erlang_a.is_none()).then(|| {
            lang.say(
                "Erlang A is missing: the fitted days do not show customers' patience.",
                "缺少 Erlang A：无法从拟合的日期得出客户耐心。",
            )
        }),
        (!result.skipped.is_empty()).then_some(&skipped),
    ];
    let notes: Vec<&str> = notes.into_iter().flatten().collect();
    if notes.is_empty() { text } else { format!("{text}\n{}\n", notes.join("\n")) }
}
