//! The simulator beside what happened: `tidegate backtest --rolling` on a node's own history, or on a call log that is kept.

use super::node::call_log;
use super::{data, option, targets};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::jobs::{Job, Progress};
use crate::operation::{Operation, Request, post};
use crate::time::{Day, zone};
use serde::{Deserialize, Serialize};
use tidegate_exchange::Channel;
use tidegate_plan::backtest::{BacktestError, Comparison, Options, rolling};
use tidegate_sim::calibrate::{History, only_classes};
use tidegate_sim::run::Crew;
use utoipa::ToSchema;

/// The weeks of a node's history that are read. The first two are only fitted.
const WEEKS: i32 = 12;
/// The days of a file that are read.
const DAYS_MAX: usize = 371;
const REPLICATIONS: u32 = 5;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("backtest", start)
            .named("backtestWorkforceSimulator", "Compare the simulator with past weeks")
            .says("Each week is predicted from the two before it. The job's result is a WorkforceSimulatorAccuracy.")
            .job_returns::<Accuracy>()
            .unaudited("It only calculates, and stores nothing."),
    ]
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceBacktestRequest)]
struct Wanted {
    /// The id of a call log among the history files. By default a node's own last twelve weeks.
    data: Option<String>,
    /// The IANA time zone of the node's days.
    zone: String,
}

/// Service levels run from 0 to 1.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceSimulatorAccuracy)]
pub(crate) struct Accuracy {
    within_s: f64,
    total: Row,
    weeks: Vec<Row>,
    /// Five bands of hours, from the lightest load to the heaviest.
    loads: Vec<Row>,
    /// The share of weeks whose service level lies within their interval.
    coverage: Option<f64>,
    mean_width: Option<f64>,
    /// Null for a node's own history.
    command: Option<Command>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceSimulatorAccuracyRow)]
struct Row {
    /// A week's first day.
    week: Option<Day>,
    /// A band's contacts an hour for each agent on shift.
    contacts_per_agent: Option<f64>,
    offered: u64,
    actual: f64,
    simulated: f64,
    erlang_c: f64,
    erlang_a: Option<f64>,
    /// A week's 90 % interval.
    low: Option<f64>,
    high: Option<f64>,
}

impl From<&Comparison> for Row {
    fn from(of: &Comparison) -> Self {
        Self {
            week: of.date.as_ref().and_then(|date| date.parse().ok()),
            contacts_per_agent: None,
            offered: of.offered,
            actual: of.actual.service_level,
            simulated: of.predicted.simulated.service_level,
            erlang_c: of.predicted.erlang_c.service_level,
            erlang_a: of.predicted.erlang_a.map(|of| of.service_level),
            low: None,
            high: None,
        }
    }
}

fn start(cx: &Context, _: &Request, wanted: Wanted) -> Result<Job> {
    let rules = zone("/zone", &wanted.zone)?;
    let file = wanted.data.map(|id| data::require(cx, &id).map_err(|error| error.at("/data"))).transpose()?;
    if file.is_none() {
        cx.centre()?;
    }
    let mut options = Options::default();
    options.within_s = targets(cx)?.within_s;
    options.replications = REPLICATIONS;
    cx.spawn("backtest", move |cx: &Context, progress: &Progress| {
        progress.stage(text!("Reading the history", "正在读取历史数据"));
        let (log, channels, command) = match &file {
            Some(file) => {
                let read = data::read_keeping(cx, file, DAYS_MAX, &|| progress.stopped())?;
                let mut args = vec!["backtest".to_owned(), file.value.name.clone(), "--rolling".to_owned()];
                args.extend(file.value.reading.staff_args().into_iter().chain(option("within", options.within_s)));
                args.extend(option("reps", REPLICATIONS));
                let command = Command::new(args).file(&file.value.name, format!("data/{}/file", file.key));
                (read.log.unwrap_or_default(), read.log_channels, Some(command))
            }
            None => {
                let today = Day::of(cx.now_ms, &rules);
                let (log, channels) = call_log(cx.centre()?, today.plus(-7 * WEEKS), today, &rules)?;
                (log, channels, None)
            }
        };
        progress.stage(text!("Predicting each week", "正在逐周预测"));
        let has_chats =
            channels.values().any(|channel| *channel == Channel::Chat) || file.is_some_and(|file| file.value.reading.chat);
        let live = only_classes(&log, |queue| channels.get(queue) != Some(&Channel::Mail), !has_chats);
        compare(&live, &options, command, progress)
    })
}

fn compare(log: &History, options: &Options, command: Option<Command>, crew: &dyn Crew) -> Result<Accuracy> {
    let found = rolling(log, options, crew).map_err(refused)?;
    let weeks = found.weeks.iter().map(|week| Row {
        low: week.interval.map(|interval| interval.low.service_level),
        high: week.interval.map(|interval| interval.high.service_level),
        ..Row::from(&week.compared)
    });
    let loads =
        found.loads.iter().map(|load| Row { contacts_per_agent: Some(load.contacts_per_agent), ..Row::from(&load.compared) });
    Ok(Accuracy {
        within_s: options.within_s,
        total: Row::from(&found.all.total),
        weeks: weeks.collect(),
        loads: loads.collect(),
        coverage: found.coverage,
        mean_width: found.mean_width,
        command,
    })
}

pub(super) fn refused(error: BacktestError) -> Error {
    match error {
        BacktestError::Cancelled => Error::cancelled(),
        BacktestError::TooShort { .. } => Error::refused(text!(
            "This needs more than two weeks of single calls or chats. Volumes by interval are not enough.",
            "需要两周以上的逐条通话或在线会话记录；分时段来量不够。"
        )),
        BacktestError::NoAgents => Error::refused(text!(
            "The log does not name the agents, so its staffing is unknown. Choose the agent column in the Data step.",
            "记录中没有坐席，无法得知当时的人力。请在“数据”步骤中选择坐席列。"
        )),
        error => Error::refused(text!("The history cannot be simulated: {error}", "无法仿真该历史数据：{error}")),
    }
}
