//! A forecast version beside what then happened. Only intervals whose actual volume is known are compared.

use super::data::{self, Data, newest_first};
use super::doubts::repeated_hour;
use super::node::history_file;
use super::reading::{Read, Reading, read};
use super::shared::{Descriptions, Volumes};
use super::{Forecast, load, number_of, rounded, weighted};
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::{Operation, Request, get};
use crate::time::{Day, zone};
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_exchange::history::Handled;
use tidegate_handler::Versioned;
use tidegate_sim::forecast::accuracy::{Accuracy, Pair};
use tidegate_sim::forecast::series::Series;
use utoipa::ToSchema;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("forecasts/{id}/accuracy", compare)
            .named("getWorkforceForecastAccuracy", "Compare a forecast with what happened")
            .query("queue", "The queue of `total`, `days` and `chart`; by default all together.")
            .query("data", "The history file with the actual volumes. By default the node's history for a forecast made from it, or else the newest file that reaches the forecast's days.")
            .heavy(),
    ]
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAccuracy)]
struct Compared {
    zone: String,
    /// The name of the file with the actual volumes; null for the node's history.
    source: Option<String>,
    /// How the actual volumes differ from their source.
    notes: Vec<String>,
    /// Null until an interval's actual volume is known.
    total: Option<Errors>,
    queues: Vec<QueueRow>,
    days: Vec<DayRow>,
    starts_ms: Vec<i64>,
    /// Where an actual volume is known, of the same queues as `actual`.
    forecast: Vec<f64>,
    /// Null where it is not known.
    actual: Vec<Option<f64>>,
}

/// Shares are null if no contact came.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecastErrors)]
struct Errors {
    forecast: f64,
    actual: f64,
    /// Absolute error by queue and interval over actual volume.
    wape: Option<f64>,
    /// The part of it that random arrivals alone cause.
    wape_floor: Option<f64>,
    /// The WAPE before overrides.
    base_wape: Option<f64>,
    /// Forecast minus actual, over actual.
    bias: Option<f64>,
    forecast_aht_s: Option<f64>,
    actual_aht_s: Option<f64>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceQueueAccuracy)]
struct QueueRow {
    name: String,
    /// Null if nothing is known of the queue, as after it was renamed.
    errors: Option<Errors>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceDayAccuracy)]
struct DayRow {
    day: Day,
    errors: Option<Errors>,
}

/// One queue in one interval.
#[derive(Default)]
struct Cell {
    forecast: f64,
    base: f64,
    forecast_aht_s: Option<f64>,
    actual: f64,
    handled: f64,
    handle_s: f64,
}

/// By day and seconds after midnight.
type Cells = BTreeMap<(usize, u32), Cell>;

fn errors<'a>(cells: impl Iterator<Item = &'a Cell>) -> Option<Errors> {
    let cells: Vec<&Cell> = cells.collect();
    let accuracy = |forecast: fn(&Cell) -> f64| {
        let pairs: Vec<Pair> =
            cells.iter().map(|cell| Pair { actual: cell.actual, forecast: forecast(cell), quantiles: None }).collect();
        Accuracy::of(&pairs, 1.0)
    };
    let own = accuracy(|cell| cell.forecast);
    (!cells.is_empty()).then(|| Errors {
        forecast: rounded(cells.iter().map(|cell| cell.forecast).sum()),
        actual: rounded(cells.iter().map(|cell| cell.actual).sum()),
        wape: own.map(|of| of.wape),
        wape_floor: own.map(|of| of.wape_floor),
        base_wape: accuracy(|cell| cell.base).map(|of| of.wape),
        bias: own.map(|of| of.bias),
        forecast_aht_s: weighted(cells.iter().filter_map(|cell| Some((cell.forecast, cell.forecast_aht_s?)))),
        actual_aht_s: weighted(
            cells.iter().filter(|cell| cell.handled > 0.0).map(|cell| (cell.handled, cell.handle_s / cell.handled)),
        ),
    })
}

/// The forecast's intervals that the actual ones cover whole.
fn cells(forecast: &Forecast, own: &Volumes, base: &Volumes, series: &Series, handled: &Handled) -> Result<Cells> {
    let (step_s, first) = (own.interval_s, number_of(forecast.first).0);
    if !step_s.is_multiple_of(series.step_s) {
        return Err(Error::refused(text!(
            "The actual volumes have longer or other intervals than the forecast; add a file with the same length",
            "实际数据的时段比预测的更长或不一致；请添加时段长度相同的文件"
        )));
    }
    let (parts, mut cells) = ((step_s / series.step_s) as usize, Cells::new());
    for (day, counts) in series.days.iter().filter(|(day, _)| (0..i64::from(forecast.days)).contains(&(day.0 - first))) {
        let day = (day.0 - first) as usize;
        for slot in series.first / parts..(series.first + counts.len()).div_ceil(parts) {
            // Outside the hours that the file ever has, the centre is closed.
            let within = (slot * parts..(slot + 1) * parts).filter_map(|at| counts.get(at.checked_sub(series.first)?));
            let (actual, time_s): (f64, _) = (within.sum(), slot as u32 * step_s);
            if actual.is_finite() {
                let expected = own.interval_at(time_s).map(|at| (own.offered[day][at], base.offered[day][at], own.aht_s[day][at]));
                let (forecast, base, forecast_aht_s) = expected.unwrap_or_default();
                cells.insert((day, time_s), Cell { forecast, base, forecast_aht_s, actual, ..Cell::default() });
            }
        }
    }
    for (at, contacts, handle_s) in handled {
        let key = usize::try_from(at.day().0 - first).ok().map(|day| (day, at.of_day_ms() / 1_000 / step_s * step_s));
        if let Some(cell) = key.and_then(|key| cells.get_mut(&key)) {
            (cell.handled, cell.handle_s) = (cell.handled + contacts, cell.handle_s + handle_s);
        }
    }
    Ok(cells)
}

/// The actual volumes, and the name of their file.
fn actuals(cx: &Context, forecast: &Forecast, id: Option<&str>) -> Result<(Read, Option<String>)> {
    let is_in_zone = |data: &Versioned<Data>| data.value.reading.zone == forecast.zone;
    let file = match id {
        Some(id) => Some(data::require(cx, id)?),
        None if forecast.base.is_from_node && cx.centre.is_some() => None,
        None => {
            newest_first::<Data>(cx)?.into_iter().find(|data| is_in_zone(data) && data.value.found.last >= Some(forecast.first))
        }
    };
    if let Some(file) = file {
        if !is_in_zone(&file) {
            let name = &forecast.zone;
            return Err(Error::parameter(
                "data",
                text!("Read this file in the forecast's time zone, {name}", "请按预测的时区 {name} 读取该文件"),
            ));
        }
        return Ok((data::history(cx, &file, &|| false)?, Some(file.value.name)));
    }
    let Some(centre) = &cx.centre else { return Ok((Read::default(), None)) };
    let (rules, end) = (zone("/zone", &forecast.zone)?, forecast.first.plus(forecast.days.into()));
    let interval_s =
        [3_600, 1_800, 900, 300, 60].into_iter().find(|step_s| forecast.interval_s().is_multiple_of(*step_s)).unwrap_or(60);
    // A forecast without channels is of whole queues.
    let by_channel = forecast.queues.iter().any(|queue| !queue.channel.is_empty()).then(Descriptions::new);
    let Some(file) = history_file(&**centre, (forecast.first, end), interval_s, &rules, by_channel.as_ref())? else {
        return Ok((Read::default(), None));
    };
    let read = read("history.csv", file.into(), &Reading::in_zone(&forecast.zone), 1, &|| false)?;
    if let Some(problem) = read.problems.last() {
        return Err(Error::refused(problem.clone()));
    }
    Ok((read, None))
}

fn compare(cx: &Context, request: &Request) -> Result<Compared> {
    let forecast = load(cx, request.param("id"))?;
    let chosen = forecast.chosen(request.query("queue"))?;
    let (actual, source) = actuals(cx, &forecast, request.query("data"))?;
    let mut queues: Vec<Cells> = Vec::new();
    for (own, base) in forecast.queues.iter().zip(&forecast.base.volumes) {
        // A series has its channel in its name only while its queue has several.
        let full = |name: &str, channel: &str| format!("{}/{channel}", name.strip_suffix(&format!("/{channel}")).unwrap_or(name));
        let is_own = |id: &String| {
            let channel = actual.descriptions.get(id).map_or("", |described| &described.channel);
            if channel.is_empty() || own.channel.is_empty() {
                *id == own.name
            } else {
                full(id, channel) == full(&own.name, &own.channel)
            }
        };
        let found = actual.queues.iter().find(|(series, _)| is_own(&series.id));
        queues.push(found.map(|(series, handled)| cells(&forecast, own, base, series, handled)).transpose()?.unwrap_or_default());
    }
    let of_chosen = || chosen.iter().map(|at| &queues[*at]);
    let day_row = |day: usize| DayRow {
        day: forecast.first.plus(day as i32),
        errors: errors(of_chosen().flat_map(|cells| cells.range((day, 0)..(day + 1, 0)).map(|(_, cell)| cell))),
    };
    let queue_row = |(own, cells): (&Volumes, &Cells)| QueueRow { name: own.name.clone(), errors: errors(cells.values()) };
    let own_days = number_of(forecast.first)..number_of(forecast.first.plus(forecast.days.into()));
    let mut compared = Compared {
        zone: forecast.zone.clone(),
        source,
        notes: actual.repeated_hours.iter().filter(|day| own_days.contains(*day)).map(|day| cx.say(repeated_hour(*day))).collect(),
        total: errors(of_chosen().flat_map(BTreeMap::values)),
        queues: forecast.queues.iter().zip(&queues).map(queue_row).collect(),
        days: (0..forecast.days.into()).map(day_row).collect(),
        starts_ms: Vec::new(),
        forecast: Vec::new(),
        actual: Vec::new(),
    };
    for (start_ms, day, time_s) in forecast.slots()? {
        let known = of_chosen().filter_map(|cells| cells.get(&(day, time_s))).map(|cell| (cell.forecast, cell.actual));
        let known = known.reduce(|one, next| (one.0 + next.0, one.1 + next.1));
        let expected =
            chosen.iter().map(|at| &forecast.queues[*at]).filter_map(|own| Some(own.offered[day][own.interval_at(time_s)?]));
        compared.starts_ms.push(start_ms);
        compared.forecast.push(rounded(known.map_or_else(|| expected.fold(0.0, |sum, one| sum + one), |(forecast, _)| forecast)));
        compared.actual.push(known.map(|(_, actual)| rounded(actual)));
    }
    Ok(compared)
}
