//! A tenant's special days and its country's holidays, which every new forecast uses.

use super::shared::{EVENT_COLUMNS, events_of};
use crate::context::Context;
use crate::error::{Error, Result, check_name, text};
use crate::operation::{Operation, Request, get, put};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use std::io::Cursor;
use tidegate_exchange::table::{Options, Source};
use tidegate_handler::Stored;
use tidegate_model::spreadsheet::guarded;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::Calendar;
use utoipa::ToSchema;

pub(super) const EVENTS_FILE: &str = "events.csv";
const KEY: &str = "all";
const EVENTS_MAX: usize = 1_000;
const NAME_CHARS_MAX: usize = 60;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("events", show).named("getWorkforceEvents", "List events and holidays").with_revision(),
        put("events", replace)
            .named("putWorkforceEvents", "Replace events and holidays")
            .says("They apply to forecasts that are made afterwards.")
            .audited("workforce.events.update"),
    ]
}

#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceSpecialDays)]
pub(super) struct SpecialDays {
    /// Whose public holidays are added: `cn`, `us` or `uk`.
    pub(super) holidays: Option<String>,
    /// At most one a day. Days of one name are expected to have the same effect.
    pub(super) events: Vec<Event>,
}

impl Stored for SpecialDays {
    const KIND: &'static str = "events";
    const COUNT_MAX: usize = 1;
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceEvent)]
pub(super) struct Event {
    day: Day,
    name: String,
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceEvents)]
pub(super) struct Saved {
    /// 0 before the first change.
    revision: u64,
    pub(super) days: SpecialDays,
}

impl SpecialDays {
    pub(super) fn calendar(&self) -> Result<Option<Calendar>> {
        let unknown = |_| Error::invalid("/days/holidays", text!("Choose cn, us or uk", "请选择 cn、us 或 uk"));
        self.holidays.as_deref().map(|name| name.parse().map_err(unknown)).transpose()
    }

    /// The table that `--events` takes.
    pub(super) fn csv(&self) -> Result<Vec<u8>> {
        let mut file = csv::Writer::from_writer(Vec::new());
        file.write_record(["ds", "event"]).map_err(Error::internal)?;
        for Event { day, name } in &self.events {
            file.write_record([day.to_string(), guarded(name).into_owned()]).map_err(Error::internal)?;
        }
        file.into_inner().map_err(Error::internal)
    }

    /// The events as the command reads them from that table.
    pub(super) fn read(&self) -> Result<Events> {
        if self.events.is_empty() {
            return Ok(Events::new());
        }
        let mut source = Source::new(Cursor::new(self.csv()?), EVENTS_FILE);
        let mut table = source.table(&Options::default(), &EVENT_COLUMNS)?;
        Ok(events_of(&mut table)?)
    }
}

pub(super) fn saved(cx: &Context) -> Result<Saved> {
    let (revision, days) = cx.store.get::<SpecialDays>(KEY)?.map(|saved| (saved.revision, saved.value)).unwrap_or_default();
    Ok(Saved { revision, days })
}

fn show(cx: &Context, _: &Request) -> Result<Saved> {
    saved(cx)
}

fn replace(cx: &Context, _: &Request, Saved { revision, mut days }: Saved) -> Result<Saved> {
    days.calendar()?;
    if days.events.len() > EVENTS_MAX {
        return Err(Error::invalid(
            "/days/events",
            text!("There can be {EVENTS_MAX} events; delete old ones", "最多 {EVENTS_MAX} 个事件；请删除旧的"),
        ));
    }
    for (at, event) in days.events.iter().enumerate() {
        check_name(&format!("/days/events/{at}/name"), &event.name, NAME_CHARS_MAX)?;
    }
    days.events.sort_by_key(|event| event.day);
    if let Some(day) = days.events.windows(2).find(|pair| pair[0].day == pair[1].day).map(|pair| pair[0].day) {
        return Err(Error::invalid(
            "/days/events",
            text!("{day} already has an event; a day can have one", "{day} 已有事件；每天只能有一个"),
        ));
    }
    days.read().map_err(|error| Error::invalid("/days/events", error.text))?;
    Ok(Saved { revision: cx.store.put(KEY, revision, &days)?, days })
}
