//! Stored forecasts. A version never changes: it is a [`Base`], which other versions may share, and a list of overrides.

use super::data::newest_first;
use super::events::{EVENTS_FILE, SpecialDays};
use super::overrides::{Override, applied};
use super::shared::{Volumes, forecast_csv};
use super::{Demand, number_of, rounded};
use crate::context::Context;
use crate::error::{Error, Result, Text, check_name, text};
use crate::operation::{File, NoContent, Operation, Request, delete, get, post};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use tidegate_handler::{Change, Stored, Versioned};
use utoipa::ToSchema;

pub(super) const NAME_CHARS_MAX: usize = 80;
pub(super) const FORECAST_FILE: &str = "forecast.csv";

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("forecasts", list).named("listWorkforceForecasts", "List the forecast versions").lists("forecasts"),
        post("forecasts/{id}/versions", revise)
            .named("reviseWorkforceForecast", "Make a version with other overrides")
            .audited("workforce.forecast.override"),
        delete("forecasts/{id}", remove)
            .named("deleteWorkforceForecast", "Delete a forecast version")
            .audited("workforce.forecast.delete"),
        get("forecasts/{id}/file", download).named("downloadWorkforceForecast", "Download a forecast with its overrides as CSV"),
        get("forecasts/{id}/events", download_events)
            .named("downloadWorkforceForecastEvents", "Download a forecast's events as CSV"),
    ]
}

/// What the model expects, and how it came to that.
#[derive(Serialize, Deserialize)]
pub(super) struct Base {
    pub(super) zone: String,
    pub(super) first: Day,
    pub(super) days: u16,
    /// The history file, which may be gone.
    pub(super) data: String,
    pub(super) data_name: String,
    pub(super) is_from_node: bool,
    pub(super) special: SpecialDays,
    /// With the holidays.
    pub(super) events_ahead: Vec<(Day, String)>,
    /// The equal command.
    pub(super) args: Vec<String>,
    pub(super) notes: Vec<Text>,
    /// At least one queue; all have intervals of one length.
    pub(super) volumes: Vec<Volumes>,
    /// One for each of `volumes`.
    pub(super) spreads: Vec<Spread>,
}

impl Stored for Base {
    const KIND: &'static str = "forecast-base";
    const COUNT_MAX: usize = 200;
}

/// The 5 % and 95 % quantiles by day and interval, and the past errors.
#[derive(Serialize, Deserialize)]
pub(super) struct Spread {
    pub(super) low: Vec<Vec<f64>>,
    pub(super) high: Vec<Vec<f64>>,
    pub(super) backtest: Option<Backtest>,
}

/// The errors of forecasting each of the history's last weeks from the weeks before it.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceBacktest)]
pub(super) struct Backtest {
    pub(super) from: Day,
    /// Absolute error by interval over actual volume.
    pub(super) wape: f64,
    /// The part of it that random arrivals alone cause.
    pub(super) wape_floor: f64,
    /// Forecast minus actual, over actual.
    pub(super) bias: f64,
    /// The WAPE of the mean of the four weeks before.
    pub(super) four_week_mean_wape: f64,
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceForecastSummary)]
pub(super) struct Summary {
    id: String,
    name: String,
    zone: String,
    first: Day,
    days: u16,
    queues: Vec<String>,
    /// All contacts, with the overrides.
    offered: f64,
    /// The number of overrides.
    overrides: usize,
    created_ms: i64,
    created_by: String,
    /// The version whose overrides were changed to make this one.
    parent: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Version {
    pub(super) summary: Summary,
    base: String,
    pub(super) overrides: Vec<Override>,
}

impl Stored for Version {
    const KIND: &'static str = "forecast";
    const COUNT_MAX: usize = 1_000;
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecastList)]
struct List {
    /// Newest first.
    forecasts: Vec<Summary>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceForecastRevision)]
struct Revision {
    /// By default that of this version.
    name: Option<String>,
    /// All overrides of the new version.
    overrides: Vec<Override>,
}

/// One version, with its overrides applied.
pub(crate) struct Forecast {
    pub(crate) id: String,
    pub(crate) name: String,
    /// The IANA time zone of its days.
    pub(crate) zone: String,
    pub(crate) first: Day,
    pub(crate) days: u16,
    pub(super) queues: Vec<Volumes>,
    pub(super) version: Version,
    pub(super) base: Base,
}

impl Forecast {
    pub(super) fn interval_s(&self) -> u32 {
        self.queues.first().map_or(3_600, |queue| queue.interval_s)
    }

    /// The file that `tidegate staff` reads.
    pub(super) fn csv(&self) -> Result<Vec<u8>> {
        let mut file = Vec::new();
        forecast_csv(&self.queues, number_of(self.first), &mut file).map_err(Error::internal)?;
        Ok(file)
    }
}

fn unknown() -> Error {
    Error::not_found(text!("This forecast does not exist; it may have been deleted", "该预测不存在，可能已被删除"))
}

fn require<T: Stored>(cx: &Context, id: &str) -> Result<Versioned<T>> {
    cx.store.get::<T>(id)?.ok_or_else(unknown)
}

pub(crate) fn load(cx: &Context, id: &str) -> Result<Forecast> {
    let version = require::<Version>(cx, id)?.value;
    let base = require::<Base>(cx, &version.base)?.value;
    let queues = applied(&base.volumes, base.first, &version.overrides)?;
    let Summary { id, name, zone, first, days, .. } = version.summary.clone();
    Ok(Forecast { id, name, zone, first, days, queues, version, base })
}

/// As [`load`], with all that a node's policy and the saved targets say of each queue's work.
pub(crate) fn load_described(cx: &Context, id: &str) -> Result<Forecast> {
    let mut forecast = load(cx, id)?;
    forecast.describe_by_policy(cx)?;
    forecast.describe(&super::targets(cx)?);
    Ok(forecast)
}

/// The newest version that was made after the one of this id, and has these days and one of these queues.
pub(crate) fn successor(cx: &Context, id: &str, days: Range<Day>, demand: &Demand) -> Result<Option<Forecast>> {
    let covers = |summary: &Summary| {
        let has_days = summary.first <= days.start && days.end <= summary.first.plus(summary.days.into());
        has_days && summary.zone == demand.zone && demand.queues.iter().any(|queue| summary.queues.contains(&queue.name))
    };
    let mut newer = newest_first::<Version>(cx)?.into_iter().take_while(|other| other.key.parse::<u64>().ok() > id.parse().ok());
    newer.find(|other| covers(&other.value.summary)).map(|other| load(cx, &other.key)).transpose()
}

fn summary(cx: &Context, name: String, base: &Base, overrides: &[Override], parent: Option<String>) -> Result<Summary> {
    let queues = applied(&base.volumes, base.first, overrides)?;
    Ok(Summary {
        id: cx.store.next_id("forecast")?.to_string(),
        name,
        zone: base.zone.clone(),
        first: base.first,
        days: base.days,
        offered: rounded(queues.iter().flat_map(|queue| queue.offered.iter().flatten()).sum()),
        queues: queues.into_iter().map(|queue| queue.name).collect(),
        overrides: overrides.len(),
        created_ms: cx.now_ms,
        created_by: cx.caller.name.clone(),
        parent,
    })
}

impl Summary {
    /// Whether its author has had the chance to keep an override, or to remove it.
    fn covers(&self, one: &Override) -> bool {
        let has_day = self.first <= one.last && one.first < self.first.plus(self.days.into());
        has_day && one.queue.as_ref().is_none_or(|queue| self.queues.contains(queue))
    }
}

/// The earlier overrides for a new base's days and queues that no later version has dropped. Notes say what is carried over.
pub(super) fn inherited(cx: &Context, base: &mut Base) -> Result<Vec<Override>> {
    let last = base.first.plus(i32::from(base.days) - 1);
    let has_queue = |name: &String| base.volumes.iter().any(|queue| queue.name == *name);
    let is_within = |one: &&Override| one.first <= last && base.first <= one.last && one.queue.as_ref().is_none_or(has_queue);
    let versions = newest_first::<Version>(cx)?;
    let mut wanted: Vec<(&Override, &Summary)> = Vec::new();
    for Version { summary, overrides, .. } in versions.iter().rev().map(|version| &version.value) {
        let earlier = std::mem::replace(&mut wanted, overrides.iter().filter(is_within).map(|one| (one, summary)).collect());
        // Their order matters. One that this version could not hold stays behind those that it followed.
        for (at, kept) in earlier.iter().enumerate().filter(|(_, (one, _))| !summary.covers(one)) {
            let followed = wanted.iter().rposition(|(one, _)| earlier[..at].iter().any(|(before, _)| before == one));
            wanted.insert(followed.map_or(0, |place| place + 1), *kept);
        }
    }
    let mut kept = Vec::new();
    let mut lost = Vec::new();
    for (one, source) in wanted {
        // A number of contacts is that of all its days and queues together.
        let has_queues = one.queue.is_some() || source.queues.len() == base.volumes.len() && source.queues.iter().all(has_queue);
        let is_whole = one.contacts.is_none() || has_queues && base.first <= one.first && one.last <= last;
        kept.push(one.clone());
        if !is_whole || applied(&base.volumes, base.first, &kept).is_err() {
            kept.pop();
            lost.push(format!("{} – {} {}", one.first, one.last, one.queue.as_deref().unwrap_or("")).trim_end().to_owned());
        }
    }
    if !kept.is_empty() {
        let note = text!(
            "This forecast began with the overrides of earlier ones. Remove any that the history or an event now covers.",
            "本预测沿用了此前预测的人工调整。若历史数据或事件已涵盖其影响，请将其删除。"
        );
        base.notes.insert(0, note);
    }
    if !lost.is_empty() {
        let lost = lost.join(", ");
        let note = text!(
            "These earlier overrides were left out: {lost}. A number of contacts applies only if the forecast has all its days and the same queues. Enter them again.",
            "以下此前的人工调整未予沿用：{lost}。设定的来量只在预测涵盖其全部日期且技能组相同时适用。请重新输入。"
        );
        base.notes.insert(0, note);
    }
    Ok(kept)
}

/// Stores the first version of a base, and returns its id.
pub(super) fn add(cx: &Context, name: String, base: &Base, overrides: Vec<Override>) -> Result<String> {
    let summary = summary(cx, name, base, &overrides, None)?;
    let id = summary.id.clone();
    let version = Version { summary, base: id.clone(), overrides };
    cx.store.commit(vec![Change::put(&id, 0, base)?, Change::put(&id, 0, &version)?])?;
    Ok(id)
}

fn revise(cx: &Context, request: &Request, Revision { name, overrides }: Revision) -> Result<Summary> {
    let parent = require::<Version>(cx, request.param("id"))?;
    let name = name.unwrap_or_else(|| parent.value.summary.name.clone());
    check_name("/name", &name, NAME_CHARS_MAX)?;
    let base = require::<Base>(cx, &parent.value.base)?;
    let summary = summary(cx, name, &base.value, &overrides, Some(parent.key.clone()))?;
    let version = Version { summary, base: base.key, overrides };
    // The parent gets a new revision, so that whoever is deleting it with its base fails.
    let changes = vec![Change::put(&parent.key, parent.revision, &parent.value)?, Change::put(&version.summary.id, 0, &version)?];
    cx.store.commit(changes)?;
    Ok(version.summary)
}

fn remove(cx: &Context, request: &Request) -> Result<NoContent> {
    let version = require::<Version>(cx, request.param("id"))?;
    let sibling =
        cx.store.list::<Version>()?.into_iter().find(|other| other.key != version.key && other.value.base == version.value.base);
    let base = match sibling {
        Some(sibling) => Change::unchanged::<Version>(&sibling.key, sibling.revision),
        None => Change::delete::<Base>(&version.value.base, require::<Base>(cx, &version.value.base)?.revision),
    };
    cx.store.commit(vec![Change::delete::<Version>(&version.key, version.revision), base])?;
    Ok(NoContent)
}

fn list(cx: &Context, _: &Request) -> Result<List> {
    Ok(List { forecasts: newest_first::<Version>(cx)?.into_iter().map(|version| version.value.summary).collect() })
}

fn download(cx: &Context, request: &Request) -> Result<File> {
    Ok(File::csv(FORECAST_FILE, load_described(cx, request.param("id"))?.csv()?))
}

fn download_events(cx: &Context, request: &Request) -> Result<File> {
    Ok(File::csv(EVENTS_FILE, load(cx, request.param("id"))?.base.special.csv()?))
}
