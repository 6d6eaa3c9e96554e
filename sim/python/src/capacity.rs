//! The operation `capacity`, and what it shares with `forecast`: a history and its special days.

use crate::tables::Table;
use anyhow::{Context, Result, anyhow, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tidegate_exchange::history::Handled;
use tidegate_plan::capacity::{Assumptions, WEEKS_MAX, Workforce, Workload, add_backlog, plan};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::Calendar;
use tidegate_sim::forecast::series::{MAX_DAYS, Series};
use tidegate_sim::forecast::{hours_changed, leave_out_empty_days, level_changes, lone_days, long_range};

/// What the caller says about a history.
#[derive(Deserialize)]
pub struct Past {
    begin: Option<String>,
    events: BTreeMap<String, String>,
    holidays: Option<String>,
    sparse: bool,
}

#[derive(Deserialize)]
pub struct Capacity {
    past: Past,
    weeks: u16,
    assumptions: Assumptions,
    workforce: Workforce,
    backlog: f64,
    backlog_weeks: u16,
}

fn date(text: &String) -> Result<DayNumber> {
    DayNumber::of_date(text).with_context(|| format!("\"{text}\" is not a date; write 2026-11-09"))
}

impl Past {
    /// Each queue's series, and the last day of them all.
    pub fn series(&self, table: &mut Table) -> Result<(Vec<(Series, Handled)>, DayNumber)> {
        let (mut all, mut end) = (Vec::new(), DayNumber(0));
        for (series, handled) in table.history()? {
            let Some((&since, &last)) = series.days.keys().next().zip(series.days.keys().next_back()) else { continue };
            ensure!(last.0 - since.0 < MAX_DAYS as i64, "{} spans more than {MAX_DAYS} days; correct the dates", series.id);
            all.push((if self.sparse { series.filled() } else { series }, handled));
            end = end.max(last);
        }
        Ok((all, end))
    }

    pub fn begin(&self) -> Result<Option<DayNumber>> {
        self.begin.as_ref().map(date).transpose()
    }

    /// The caller's events and the calendar's, for so many days from `first`. What is assumed is noted with the table.
    pub fn events(&self, history: &[(Series, Handled)], first: DayNumber, days: i64, table: &mut Table) -> Result<Events> {
        let mut events: Events = self.events.iter().map(|(day, name)| Ok((date(day)?, name.clone()))).collect::<Result<_>>()?;
        if let Some(name) = &self.holidays {
            let calendar: Calendar = name.parse().map_err(|error| anyhow!("holidays: {error}"))?;
            let known = history.iter().flat_map(|(series, _)| series.days.keys().copied()).collect();
            let assumed = calendar.add_to(&mut events, &known, first..=DayNumber(first.0 + days - 1));
            table
                .notes
                .extend(assumed.unseen.iter().map(|name| format!("assumed: {name} is not in the history, and is like a Sunday")));
            table.notes.extend(assumed.incomplete_years.iter().map(|year| format!("the days off of {year} are not known in full")));
        }
        Ok(events)
    }
}

/// Leaves out the empty days of open weekdays before `first`, and notes them and whatever else breaks the weekly pattern.
pub(crate) fn irregular_days(
    history: &mut [(Series, Handled)],
    events: &Events,
    first: DayNumber,
    has_seasons: bool,
    table: &mut Table,
) {
    for (series, _) in history {
        let empty = leave_out_empty_days(series, events, first, has_seasons);
        let hours = hours_changed(series, events, first);
        // The long-range model does not follow new hours.
        let new_hours =
            |are_followed| hours.iter().filter(|of| (of.are_followed && !has_seasons) == are_followed).map(|of| of.first).collect();
        let incidents = if has_seasons { long_range::incidents(series, events) } else { level_changes(series, events, first).0 };
        let found = [
            ("days without contacts on a weekday that is usually open are left out", empty),
            ("the forecast of a weekday rests on its only day with contacts", lone_days(series, events, first)),
            ("the forecast mixes old opening hours with those that began on", new_hours(false)),
            ("the forecast keeps to the opening hours that began on", new_hours(true)),
            ("incidents are left out", Vec::from_iter(incidents.into_keys())),
        ];
        for (what, days) in found.into_iter().filter(|(_, days)| !days.is_empty()) {
            let dates: Vec<String> = days.iter().map(|day| day.date()).collect();
            table.notes.push(format!("{}: {what}: {}", series.id, dates.join(", ")));
        }
    }
}

impl Capacity {
    pub fn run(&self, table: &mut Table) -> Result<Value> {
        let Self { weeks, assumptions, workforce, .. } = self;
        let checks = [
            ("weeks", Some(f64::from(*weeks)), 1.0, f64::from(WEEKS_MAX)),
            ("shrinkage", Some(workforce.shrinkage), 0.0, 0.95),
            ("attrition", Some(workforce.attrition_per_month), 0.0, 0.5),
            ("fte_hours", Some(workforce.hours_per_week), 1.0, 168.0),
            ("fte", workforce.fte, 0.0, 1e6),
            ("open_hours", assumptions.open_hours, 0.25, 24.0),
            ("growth", assumptions.growth, -0.9, 10.0),
            ("backlog", Some(self.backlog), 0.0, 1e9),
        ];
        let factors = assumptions.season.iter().flatten().map(|factor| ("season", Some(*factor), 0.01, 100.0));
        let factors = factors.chain(assumptions.event_factors.values().map(|factor| ("event_factors", Some(*factor), 0.0, 1e3)));
        for (name, value, least, most) in checks.into_iter().chain(factors) {
            ensure!(
                value.is_none_or(|value| (least..=most).contains(&value)),
                "{name} is out of range; expected {least} to {most}"
            );
        }
        table.ignore_handle_times(assumptions.aht_s.is_some());
        let (mut history, last) = self.past.series(table)?;
        let first = self.past.begin()?.unwrap_or(DayNumber(last.0 + 7 - last.weekday() as i64));
        let events = self.past.events(&history, first, 7 * i64::from(*weeks), table)?;
        irregular_days(&mut history, &events, first, true, table);
        let fit = |(series, handled): (Series, Handled)| {
            let name = series.id.clone();
            Workload::fit(series, &handled, &events, (first, *weeks), assumptions).context(name)
        };
        let mut queues = history.into_iter().map(fit).collect::<Result<Vec<_>>>()?;
        add_backlog(&mut queues, self.backlog, first, self.backlog_weeks.min(*weeks));
        Ok(json!(plan(&mut queues, &events, first, *weeks, workforce)?))
    }
}
