//! The Staffing step: a forecast's file goes through the reader and the calculation of `tidegate staff`.

use super::demand::no_aht;
use super::describe::{QueueWork, ShownWork};
use super::shared::{Input, View, channel_of, margin_notes, pool_notes, staff_intervals, staff_refusal, xlsx};
use super::versions::FORECAST_FILE;
use super::{Forecast, Targets, load, number_of, option};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Language, Result, Text, text};
use crate::jobs::{Job, Progress};
use crate::operation::{Operation, Request, post};
use crate::shrinkage;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::Cursor;
use tidegate_exchange::intake::Reading;
use tidegate_exchange::row::IntervalRow;
use tidegate_exchange::table::{Options, Source};
use tidegate_exchange::{Channel, intervals};
use tidegate_plan::staff::{Method, StaffError, Staffed, StaffedInterval, Total, staff_described};
use utoipa::ToSchema;

const REPLICATIONS_MIN: u32 = 12;
const REPLICATIONS_MAX: u32 = 600;
/// The contacts to simulate by default: a fifth of the command's, because the page runs it after every change.
const USUAL_CONTACTS: f64 = 1e6;
const USUAL_REPLICATIONS_MIN: u32 = 48;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("forecasts/{id}/staffing", simulate)
            .named("simulateWorkforceStaffing", "Find the agents that a forecast needs, by simulation")
            .says("The job's result is a WorkforceStaffing.")
            .unaudited("It only calculates, and stores nothing."),
        post("forecasts/{id}/staffing/estimate", estimate)
            .named("estimateWorkforceStaffing", "Find the agents that a forecast needs, by the Erlang formulas")
            .unaudited("It only calculates, and stores nothing.")
            .heavy(),
    ]
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceStaffingRequest)]
struct Wanted {
    targets: Targets,
    /// What differs for single queues; by default the saved entries.
    queues: Option<Vec<QueueWork>>,
    /// Only this queue; by default all.
    queue: Option<String>,
    /// Of the simulation: 12 to 600; by default by the volume.
    replications: Option<u32>,
    /// Whether the result holds a workbook.
    #[serde(default)]
    workbook: bool,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceStaffing)]
struct Staffing {
    zone: String,
    /// The shrinkage that was applied.
    shrinkage: f64,
    /// By the best of the methods: the simulation, else Erlang A, else Erlang C.
    total: Totals,
    methods: Vec<Totals>,
    /// Where the figures may mislead.
    warnings: Vec<String>,
    /// On which terms the queues were staffed, and how sure the result is.
    notes: Vec<String>,
    /// What the history and the policy say of each queue, before the targets' entries.
    queues: Vec<ShownWork>,
    starts_ms: Vec<i64>,
    /// Agents at work, in all queues.
    agents: Vec<u32>,
    /// With shrinkage.
    scheduled: Vec<u32>,
    erlang_c: Vec<u32>,
    /// Null without contacts.
    service_level: Vec<Option<f64>>,
    occupancy: Vec<Option<f64>>,
    /// An .xlsx file in Base64, as `tidegate staff` writes it.
    workbook: Option<String>,
    command: Command,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceStaffingTotals)]
struct Totals {
    /// `erlang_c`, `erlang_a` or `simulated`.
    method: String,
    peak_agents: u32,
    peak_scheduled: u32,
    agent_hours: f64,
    scheduled_hours: f64,
    fte: f64,
    cost: Option<f64>,
    service_level: f64,
    /// What this method's agents achieve in the simulation.
    simulated_service_level: Option<f64>,
    occupancy: f64,
    abandonment: f64,
    asa_s: f64,
}

impl Totals {
    fn new(method: Method, of: Total) -> Self {
        let method = match method {
            Method::ErlangC => "erlang_c",
            Method::ErlangA => "erlang_a",
            _ => "simulated",
        };
        Self {
            method: method.to_owned(),
            peak_agents: of.peak_agents,
            peak_scheduled: of.peak_scheduled,
            agent_hours: of.agent_hours,
            scheduled_hours: of.scheduled_hours,
            fte: of.fte,
            cost: of.cost,
            service_level: of.service_level,
            simulated_service_level: of.simulated_service_level,
            occupancy: of.occupancy,
            abandonment: of.abandonment,
            asa_s: of.asa_s,
        }
    }
}

/// The forecast, once the request is known to fit it, and what was known of its queues before the request.
fn checked(cx: &Context, request: &Request, wanted: &mut Wanted) -> Result<(Forecast, Vec<ShownWork>)> {
    wanted.targets.queues = wanted.queues.take().map_or_else(|| super::targets(cx).map(|saved| saved.queues), Ok)?;
    wanted.targets.check()?;
    if wanted.replications.is_some_and(|count| !(REPLICATIONS_MIN..=REPLICATIONS_MAX).contains(&count)) {
        let text = text!(
            "Choose {REPLICATIONS_MIN} to {REPLICATIONS_MAX} replications",
            "重复次数应在 {REPLICATIONS_MIN} 到 {REPLICATIONS_MAX} 之间"
        );
        return Err(Error::invalid("/replications", text));
    }
    let mut forecast = load(cx, request.param("id"))?;
    forecast.describe_by_policy(cx)?;
    let known = forecast.queues.iter().map(QueueWork::of).map(ShownWork::from).collect();
    wanted.targets = forecast.describe(&wanted.targets);
    let chosen = forecast.chosen(wanted.queue.as_deref()).map_err(|error| Error::invalid("/queue", error.text))?;
    if let Some(at) = chosen.into_iter().find(|at| forecast.queues[*at].lacks_aht()) {
        return Err(no_aht(&forecast.queues[at].name));
    }
    let paused = forecast.paused_share(wanted.queue.as_deref());
    let measured = shrinkage::adopted(&cx.store)?.map(|measured| measured.beside_pauses(paused));
    wanted.targets.shrinkage = wanted.targets.shrinkage.or(measured);
    Ok((forecast, known))
}

fn estimate(cx: &Context, request: &Request, mut wanted: Wanted) -> Result<Staffing> {
    let (forecast, queues) = checked(cx, request, &mut wanted)?;
    Ok(Staffing { queues, ..calculate(cx, &forecast, &wanted, false, &cx.crew())? })
}

fn simulate(cx: &Context, request: &Request, mut wanted: Wanted) -> Result<Job> {
    let (forecast, queues) = checked(cx, request, &mut wanted)?;
    cx.spawn("staffing", move |cx: &Context, progress: &Progress| {
        Ok(Staffing { queues, ..calculate(cx, &forecast, &wanted, true, progress)? })
    })
}

fn refused(error: StaffError) -> Error {
    if error == StaffError::Cancelled {
        return Error::cancelled();
    }
    let say = |language| staff_refusal(&error, language).map_or_else(|| error.to_string(), |(problem, _)| problem);
    Error::refused(Text { en: say(Language::English), zh: say(Language::Chinese) })
}

fn calculate(
    cx: &Context,
    forecast: &Forecast,
    wanted: &Wanted,
    simulates: bool,
    crew: &dyn tidegate_sim::run::Crew,
) -> Result<Staffing> {
    let (mut options, flags) = wanted.targets.options();
    let mut args = vec!["staff".to_owned(), FORECAST_FILE.to_owned()];
    args.extend(flags.into_iter().chain(wanted.queue.iter().flat_map(|name| option("queue", name))));
    options.simulate = simulates;
    if simulates {
        let queues = forecast.chosen(wanted.queue.as_deref())?.into_iter().map(|at| &forecast.queues[at]);
        let contacts: f64 = queues.flat_map(|queue| queue.offered.iter().flatten()).sum();
        let replications =
            wanted.replications.unwrap_or(((USUAL_CONTACTS / contacts) as u32).clamp(USUAL_REPLICATIONS_MIN, REPLICATIONS_MAX));
        (options.method, options.replications) = (Some(Method::Simulated), Some(replications));
        args.extend(option("method", "simulated").into_iter().chain(option("reps", replications)));
    } else {
        args.push("--no-simulation".to_owned());
    }
    args.extend(["-o", "staffing.xlsx"].map(str::to_owned));

    let mut reading = Options::default();
    (reading.only_workload, reading.wall_clock, reading.shrinkage, reading.variation) = (true, true, true, true);
    let (mut source, mut input) = (Source::new(Cursor::new(forecast.csv()?), FORECAST_FILE), Input::default());
    let mut rows: Vec<IntervalRow> = Vec::new();
    let (account, understood) = intervals::read(&mut source, &Reading { faults: 1, ..Reading::default() }, &reading, &mut rows)?;
    if let Some(fault) = account.faults.first.first() {
        return Err(fault.clone().into());
    }
    input.add_intervals(FORECAST_FILE.to_owned(), &account, understood);
    rows.retain(|row| wanted.queue.as_ref().is_none_or(|name| name == row.queue()));
    // Every row has a volume, so only concurrent calls are refused.
    let (intervals, work) = staff_intervals(&rows, &options, false, &mut input, cx.language).map_err(|_| {
        let text = text!(
            "Calls cannot overlap; choose a chat queue, or one contact at a time",
            "电话不能并发；请选择在线会话技能组，或将并发会话数设为 1"
        );
        Error::invalid("/targets/concurrency", text)
    })?;
    let (staffed, pools) = staff_described(&intervals, &work, &options, crew).map_err(refused)?;
    let notes = pool_notes(&pools, cx.language);

    let workbook = wanted.workbook.then(|| xlsx(&View::new(&staffed, &input, notes.clone(), cx.language)));
    let totals = [
        (Method::ErlangC, Some(staffed.totals.erlang_c)),
        (Method::ErlangA, staffed.totals.erlang_a),
        (Method::Simulated, staffed.totals.simulated),
    ];
    let mut staffing = Staffing {
        zone: forecast.zone.clone(),
        shrinkage: options.shrinkage.unwrap_or(0.0),
        total: Totals::new(staffed.method, staffed.total()),
        methods: totals.into_iter().filter_map(|(method, total)| Some(Totals::new(method, total?))).collect(),
        warnings: warnings(&staffed, forecast, wanted).map(|warning| cx.say(warning)).collect(),
        notes: [notes, margin_notes(&staffed, cx.language)].concat(),
        queues: Vec::new(),
        starts_ms: Vec::new(),
        agents: Vec::new(),
        scheduled: Vec::new(),
        erlang_c: Vec::new(),
        service_level: Vec::new(),
        occupancy: Vec::new(),
        workbook: workbook.transpose().map_err(Error::internal)?.map(|bytes| STANDARD.encode(bytes)),
        command: Command::new(args).file(FORECAST_FILE, format!("forecasts/{}/file", forecast.id)),
    };
    staffing.chart(forecast, &staffed)?;
    Ok(staffing)
}

fn warnings(staffed: &Staffed, forecast: &Forecast, wanted: &Wanted) -> impl Iterator<Item = Text> {
    let unsettled = staffed.simulation.map_or(0, |simulation| simulation.unsettled_intervals);
    let mut queues = forecast.queues.iter().filter(|queue| wanted.queue.as_ref().is_none_or(|name| *name == queue.name));
    let has_single_chats = queues.any(|queue| {
        channel_of(&queue.name, &queue.channel) == Some(Channel::Chat) && queue.work.chats_at_once.is_none() && !queue.work.can_wait
    });
    let all = [
        (
            unsettled > 0,
            text!(
                "The simulation did not settle in {unsettled} interval(s), whose figures are extrapolated.",
                "仿真在 {unsettled} 个时段未收敛，其数字由推算得出。"
            ),
        ),
        (
            staffed.intervals.iter().any(|interval| interval.interval_s > 3_600),
            text!(
                "Intervals are longer than an hour, so peaks within them are understaffed.",
                "时段长于一小时，因此时段内的高峰会人手不足。"
            ),
        ),
        (
            has_single_chats && wanted.targets.concurrency.is_none(),
            text!(
                "Chats are staffed one at a time, like calls. Enter the chats at once under Queues.",
                "在线会话按电话的方式逐个计算。请在“技能组”中填写并发会话数。"
            ),
        ),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning)
}

impl Staffing {
    /// Adds up the queues in each interval.
    fn chart(&mut self, forecast: &Forecast, staffed: &Staffed) -> Result<()> {
        let mut by_start: BTreeMap<i64, Vec<&StaffedInterval>> = BTreeMap::new();
        staffed.intervals.iter().for_each(|interval| by_start.entry(interval.start_s).or_default().push(interval));
        for (start_ms, day, time_s) in forecast.slots()? {
            let local_s = (number_of(forecast.first).0 + day as i64) * 86_400 + i64::from(time_s);
            let queues = by_start.get(&local_s).map_or(&[][..], Vec::as_slice);
            let share = |pair: fn(&StaffedInterval) -> (f64, f64)| {
                let percents = queues.iter().map(|of| pair(of)).map(|(weight, share)| (weight, share * 100.0));
                super::weighted(percents).map(|percent| percent / 100.0)
            };
            self.starts_ms.push(start_ms);
            self.agents.push(queues.iter().map(|of| of.agents).sum());
            self.scheduled.push(queues.iter().map(|of| of.scheduled).sum());
            self.erlang_c.push(queues.iter().map(|of| of.erlang_c.agents).sum());
            self.service_level.push(share(|of| (of.offered, of.service_level)));
            self.occupancy.push(share(|of| (of.agents.into(), of.occupancy)));
        }
        Ok(())
    }
}
