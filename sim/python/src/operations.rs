//! The operations behind the Python functions. Each takes its arguments from JSON and returns JSON.

use crate::capacity::{Capacity, Past, irregular_days};
use crate::rosters;
use crate::tables::{self, Hints, States, Table, volume};
use anyhow::{Context, Result, anyhow, bail, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tidegate_exchange::row::{IntervalRow, Label, series_names};
use tidegate_plan::exchange::write_roster;
use tidegate_plan::staff::{staff_described, staff_log};
use tidegate_plan::{Planner, Work, backtest, solve, staff};
use tidegate_sim::calibrate::scenario::ordinary_day;
use tidegate_sim::calibrate::{DayNumber, History};
use tidegate_sim::erlang::{Agents, Demand, Formula, Patience, ServiceLevelKind, Target, Waiting, agents_for};
use tidegate_sim::floor::Setup;
use tidegate_sim::forecast::ahead::{self, Ahead};
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::series::written;
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::{Crew, Outcome, RunConfig, simulate};
use tidegate_sim::scenario::{Arrivals, ClockTime, Scenario, Span, parse};

/// Sample paths behind a forecast's quantiles, as on the command line.
const PATHS: usize = 1_000;

#[derive(Deserialize)]
#[serde(tag = "operation", rename_all = "snake_case")]
enum Operation {
    Erlang {
        queues: Vec<Queue>,
    },
    Staff {
        table: Hints,
        options: staff::Options,
        chat: bool,
    },
    Forecast {
        table: Hints,
        request: Forecast,
    },
    Capacity {
        table: Hints,
        request: Box<Capacity>,
    },
    Calibrate {
        table: Hints,
        states: Option<States>,
        seed: u64,
    },
    Backtest {
        table: Hints,
        states: Option<States>,
        fit_weeks: Option<u32>,
        rolling: bool,
        within_s: f64,
        replications: u32,
        seed: u64,
    },
    CheckRoster {
        table: Hints,
        scenario: Box<Scenario>,
        shrinkage: Option<f64>,
        max_occupancy: Option<f64>,
    },
    ParseScenario {
        file: String,
        text: String,
    },
    ReadWorkbook {
        file: String,
        name: String,
    },
    CheckScenario {
        scenario: Box<Scenario>,
    },
    SetVolumes {
        table: Hints,
        scenario: Box<Scenario>,
    },
    Simulate {
        scenario: Box<Scenario>,
        sha256: String,
        shard: (u64, u64),
    },
    Merge {
        shards: Vec<String>,
    },
    Plan {
        scenario: Box<Scenario>,
        shrinkage: Option<f64>,
        max_occupancy: Option<f64>,
        fte_hours: f64,
    },
}

#[derive(Deserialize)]
struct Queue {
    offered: f64,
    aht_s: f64,
    interval_s: f64,
    target: f64,
    within_s: f64,
    shrinkage: f64,
    patience_s: Option<f64>,
    max_occupancy: Option<f64>,
    agents: Option<f64>,
}

#[derive(Deserialize)]
struct Forecast {
    past: Past,
    days: u16,
    seed: u64,
}

/// An operation's result, with what was left out of its table or assumed about it.
fn with_notes<T: serde::Serialize>(mut table: Table, operation: impl FnOnce(&mut Table) -> Result<T>) -> Result<String> {
    let result = operation(&mut table)?;
    Ok(json!({ "result": result, "notes": table.notes }).to_string())
}

pub fn run(request: &str, bytes: Vec<u8>, crew: &dyn Crew) -> Result<String> {
    // By way of a value, so that errors name no line of a text that the caller never saw.
    Ok(match serde_json::from_value(serde_json::from_str(request)?)? {
        Operation::Erlang { queues } => {
            let running = queues.iter().enumerate().take_while(|_| !crew.stopped());
            let rows = running.map(|(row, queue)| erlang(queue).with_context(|| format!("row {row}")));
            serde_json::to_string(&rows.collect::<Result<Vec<_>>>()?)?
        }
        Operation::Staff { table, options, chat } => {
            with_notes(Table::new(bytes, table)?, |table| staffed(table, &options, chat, crew))?
        }
        Operation::Forecast { table, request } => with_notes(Table::new(bytes, table)?, |table| forecast(&request, table, crew))?,
        Operation::Capacity { table, request } => with_notes(Table::new(bytes, table)?, |table| request.run(table))?,
        Operation::Calibrate { table, states, seed } => with_notes(Table::with_states(bytes, table, states)?, |table| {
            let fitted = table.fit(seed)?;
            let busiest = fitted.arrivals.rates.iter().max_by(|a, b| a.mean.iter().sum::<f64>().total_cmp(&b.mean.iter().sum()));
            Ok(json!({ "scenario": busiest.and_then(|rates| ordinary_day(rates.weekday, &fitted).ok()), "fitted": fitted }))
        })?,
        Operation::Backtest { table, states, fit_weeks, rolling, within_s, replications, seed } => {
            with_notes(Table::with_states(bytes, table, states)?, |table| {
                let (mut log, mut options) = (History::default(), backtest::Options::default());
                (options.fit_weeks, options.within_s, options.interval_s) = (fit_weeks, within_s, table.interval_s()?);
                (options.replications, options.seed) = (replications, seed);
                table.read_calls(&mut log)?;
                Ok(if rolling {
                    json!(tidegate_plan::backtest::rolling(&log, &options, crew)?)
                } else {
                    json!(backtest::backtest(&log, &options, crew)?)
                })
            })?
        }
        Operation::CheckRoster { table, scenario, shrinkage, max_occupancy } => {
            let mut options = solve::Options::default();
            (options.shrinkage, options.max_occupancy) = (shrinkage, max_occupancy);
            with_notes(Table::new(bytes, table)?, |table| rosters::check(table, &setup(&scenario)?, &options, crew))?
        }
        Operation::ParseScenario { file, text } => {
            serde_json::to_string(&parse(&file, &text).map_err(|error| anyhow!("{error}"))?)?
        }
        Operation::ReadWorkbook { file, name } => serde_json::to_string(&tables::workbook(bytes, &file, &name)?)?,
        Operation::CheckScenario { scenario } => serde_json::to_string(setup(&scenario)?.scenario())?,
        Operation::SetVolumes { table, mut scenario } => {
            set_volumes(&mut scenario, &Table::new(bytes, table)?.rows()?)?;
            serde_json::to_string(&scenario)?
        }
        Operation::Simulate { scenario, sha256, shard } => {
            ensure!((1..=shard.1).contains(&shard.0), "there is no shard {} of {}", shard.0, shard.1);
            let (seed, replications) = (scenario.seed, u64::from(scenario.replications));
            let setup = setup(&scenario)?;
            let part = simulate(&setup, &RunConfig { seed, replications, antithetic: false, precision: None, shard }, crew);
            serde_json::to_string(&Outcome::new(&setup, sha256, seed, false, part))?
        }
        Operation::Merge { shards } => {
            serde_json::to_string(&Outcome::merge(shards.iter().map(|shard| Outcome::read(shard)).collect::<Result<_, _>>()?)?)?
        }
        Operation::Plan { scenario, shrinkage, max_occupancy, fte_hours } => {
            let (setup, mut options) = (setup(&scenario)?, solve::Options::default());
            (options.shrinkage, options.max_occupancy, options.fte_hours) = (shrinkage, max_occupancy, fte_hours);
            let solution = Planner::of(&setup, crew).solve(&options)?;
            let roster = solution.shifts.as_ref().and_then(|made| write_roster(&scenario, &made.roster).ok());
            json!({ "result": solution, "staffed": solution.staffed, "roster": roster }).to_string()
        }
    })
}

fn setup(scenario: &Scenario) -> Result<Setup> {
    let text = scenario.to_toml()?;
    let checked = parse("scenario", &text).map_err(|error| anyhow!("{error}"))?;
    let policy = checked.policy_text.clone().context("the scenario has no policy_text")?;
    Setup::new(checked, "scenario", &text, "policy_text", &policy).map_err(|error| anyhow!("{error}"))
}

fn erlang(queue: &Queue) -> Result<Value> {
    ensure!((0.0..=0.95).contains(&queue.shrinkage), "shrinkage is {}; expected 0 to 0.95", queue.shrinkage);
    let row = |agents: f64, [level, occupancy, abandonment, asa_s, waits]: [f64; 5]| {
        json!({ "agents": agents, "scheduled": staff::scheduled(agents, queue.shrinkage), "service_level": level,
            "occupancy": occupancy, "abandonment": abandonment, "asa_s": asa_s, "wait_probability": waits })
    };
    if queue.offered == 0.0 {
        return Ok(row(queue.agents.unwrap_or(0.0), [1.0, 0.0, 0.0, 0.0, 0.0]));
    }
    let demand = Demand::new(queue.offered / queue.interval_s, queue.aht_s)?;
    let patience = queue.patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
    let kind = ServiceLevelKind::ServedWithinOfOffered;
    let level = Target::ServiceLevel { kind, share: queue.target, within: queue.within_s };
    let targets: Vec<Target> = std::iter::once(level).chain(queue.max_occupancy.map(Target::Occupancy)).collect();
    let agents = match queue.agents {
        // Without abandonment such a queue grows for ever, which is an answer and not an error.
        Some(agents) if queue.patience_s.is_none() && (0.0..=demand.load()).contains(&agents) => {
            return Ok(row(agents, [0.0, 1.0, 0.0, f64::INFINITY, 1.0]));
        }
        Some(agents) => agents,
        None => f64::from(agents_for(Formula::Queue(patience), demand, &targets)?.agents),
    };
    let of = Waiting::new(Agents::new(agents)?, demand, patience)?;
    Ok(row(agents, [of.service_level(kind, queue.within_s), of.occupancy(), of.p_abandon(), of.mean_wait_of_served(), of.p_wait()]))
}

fn staffed(table: &mut Table, options: &staff::Options, chat: bool, crew: &dyn Crew) -> Result<staff::Staffed> {
    if table.is_call_log()? {
        let whole = table.fit(options.seed)?;
        let mut options = options.clone();
        let is_told = chat || options.concurrency.is_some_and(|chats| chats > 1) || options.slow_down.len() > 1;
        if whole.slow_down.is_some() && !is_told && table.take_for_calls() {
            options.concurrency = Some(1);
        }
        return Ok(staff_log(&whole, table.latest(options.seed, crew)?.as_ref(), &options, crew)?);
    }
    table.ignore_handle_times(options.aht_s.is_some());
    let rows = table.rows()?;
    let name = series_names(&rows);
    let has_offsets = rows.iter().any(|row| row.start.offset_s != 0);
    let interval = |row: &IntervalRow| {
        let (offered, aht_s) = volume(row)?;
        let mut interval = staff::Interval::new(row.start.utc_s, row.interval_s, offered, aht_s);
        interval.queue = name(row);
        interval.utc_offset_s = has_offsets.then_some(row.start.offset_s);
        interval.shrinkage = row.shrinkage();
        [interval.day_cv, interval.interval_cv] = row.variation().map(Option::unwrap_or_default);
        Ok(interval)
    };
    let mut work = BTreeMap::new();
    for row in &rows {
        if !work.contains_key(&name(row)) || !row.work.is_empty() {
            work.insert(name(row), tables::work(&name(row), row.label(Label::Channel), &row.work)?);
        }
    }
    Ok(staff_described(&rows.iter().map(interval).collect::<Result<Vec<_>>>()?, &work, options, crew)?.0)
}

fn forecast(request: &Forecast, table: &mut Table, crew: &dyn Crew) -> Result<Vec<Value>> {
    ensure!((1..=400).contains(&request.days), "days is {}; expected 1 to 400", request.days);
    let (begin, streams) = (request.past.begin()?, Streams::seeded(request.seed));
    let (mut history, last) = request.past.series(table)?;
    let events = request.past.events(&history, begin.unwrap_or(DayNumber(last.0 + 1)), request.days.into(), table)?;
    irregular_days(&mut history, &events, begin.unwrap_or(DayNumber(last.0 + 1)), false, table);
    let work = table.work(crew)?;
    let mut rows = Vec::new();
    for (series, handled) in history.into_iter().take_while(|_| !crew.stopped()) {
        let (first, days) = (begin.unwrap_or(DayNumber(last.0 + 1)), request.days.into());
        let question = ahead::Question {
            series: &series,
            events: &events,
            first,
            days,
            begun: false,
            answer: None,
            paths: PATHS,
            streams: &streams,
        };
        let ahead = Ahead::of(&question).with_context(|| series.id.clone())?;
        let open = ahead.paths.days.iter().filter(|day| ahead.model.weekday[day.weekday()] > 0.0);
        let unseen = open.filter_map(|day| events.get(day)).filter(|name| !ahead.model.events.contains_key(*name));
        table.notes.extend(unseen.map(|name| format!("assumed: {name} is not in the history, and is like an ordinary day")));
        let own = work.get(&series.id).cloned().unwrap_or_default();
        let cells: BTreeMap<&str, String> =
            Work::COLUMNS.into_iter().zip(own.cells()).filter(|(_, text)| !text.is_empty()).collect();
        let aht = AhtModel::fit_with_events(&handled, &series, &events, first);
        for ((day, expected), quantiles) in ahead.paths.days.iter().zip(&ahead.expected).zip(&ahead.quantiles) {
            for (interval, (offered, [q05, q25, q50, q75, q95])) in expected.iter().zip(quantiles).enumerate() {
                let start = series.at(*day, interval);
                let aht_s = aht.as_ref().map(|aht| aht.at(*day, u64::from(start.of_day_ms() / 1_000)));
                rows.push(json!({ "queue": series.id, "start": written(start), "interval_s": series.step_s, "offered": offered,
                    "aht_s": aht_s, "work": cells, "q05": q05, "q25": q25, "q50": q50, "q75": q75, "q95": q95,
                    "day_cv": ahead.model.day_variance.sqrt(), "interval_cv": ahead.model.interval_variance.sqrt() }));
            }
        }
    }
    Ok(rows)
}

/// Makes the scenario span the rows, and gives each queue's volumes and AHT to the demand of that name.
fn set_volumes(scenario: &mut Scenario, rows: &[IntervalRow]) -> Result<()> {
    let first = rows.iter().min_by_key(|row| row.start.utc_s).context("the volumes have no rows")?;
    let step_s = i64::from(first.interval_s);
    let place = |row: &IntervalRow| (row.start.utc_s - first.start.utc_s) / step_s;
    if let Some(row) =
        rows.iter().find(|row| row.interval_s != first.interval_s || (row.start.utc_s - first.start.utc_s) % step_s != 0)
    {
        bail!("{} {}: all intervals must have the same length and grid", row.queue(), row.start);
    }
    let count = rows.iter().map(place).max().unwrap_or(0) + 1;
    let span = |intervals: i64| Span::from_seconds((intervals * step_s) as f64).context("the volumes span too long a time");
    (scenario.length, scenario.grid) = (span(count)?, span(1)?);
    scenario.start = ClockTime::from_seconds(first.start.local_s().rem_euclid(86_400) as u32).unwrap_or_default();
    if let Some(plan) = &mut scenario.plan {
        plan.begins = first.start.to_string().parse().ok();
    }
    let mut queues: BTreeMap<&str, Vec<&IntervalRow>> = BTreeMap::new();
    rows.iter().for_each(|row| queues.entry(row.queue()).or_default().push(row));
    let is_alone = queues.len() == 1 && scenario.demand.len() == 1;
    for (queue, rows) in queues {
        let demand = scenario.demand.iter_mut().find(|demand| is_alone || demand.name == queue);
        let demand =
            demand.with_context(|| format!("the scenario has no demand named \"{queue}\"; rename the queue or the demand"))?;
        let own_s = (demand.handle.mean_ms() + demand.wrap_up.as_ref().map_or(0.0, |wrap_up| wrap_up.mean_ms())) / 1_000.0;
        let (mut contacts, mut aht_s) = (vec![0.0; count as usize], vec![own_s; count as usize]);
        for row in &rows {
            let (at, (offered, aht)) = (place(row) as usize, volume(row)?);
            contacts[at] += offered;
            aht_s[at] = aht.filter(|aht| *aht > 0.0).unwrap_or(own_s);
        }
        if rows.iter().any(|row| row.handle().is_some()) && contacts.iter().any(|n| *n > 0.0) {
            demand.set_aht(scenario.grid, &aht_s, &contacts).with_context(|| format!("the AHT of \"{queue}\" is out of range"))?;
        }
        let before = demand.arrivals.take().unwrap_or_default();
        demand.arrivals =
            Some(Arrivals { rate: None, recorded: None, contacts: Some(contacts), grid: Some(scenario.grid), ..before });
    }
    Ok(())
}
