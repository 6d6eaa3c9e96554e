//! A node's own history as an interval file, and as a call log.

use super::shared::{Counts, Descriptions, describe_log, interval_file};
use crate::centre::{AgentState, Centre, Contact};
use crate::error::{Error, Result};
use crate::time::Day;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_exchange::Channel;
use tidegate_plan::FITTED_DAYS;
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{At, Ended, History, Observed, Service, Standing};
use tidegate_sim::run::Crew;

/// The whole intervals of the days from `first` to before `end` that the node knows. `None` if they had no contacts.
///
/// With `descriptions`, which are by [`series_name`], each channel of a queue has its own rows.
pub(super) fn history_file(
    centre: &dyn Centre,
    (first, end): (Day, Day),
    interval_s: u32,
    zone: &TimeZone,
    descriptions: Option<&Descriptions>,
) -> Result<Option<Vec<u8>>> {
    let known = centre.volumes(first.start_ms(zone), end.start_ms(zone), interval_s, zone)?;
    let step_ms = i64::from(interval_s) * 1_000;
    let mut intervals = Vec::new();
    for day in (0..first.days_until(end)).map(|days| first.plus(days)) {
        let all = (day.start_ms(zone)..day.plus(1).start_ms(zone)).step_by(step_ms as usize).map(|start| (start, start + step_ms));
        intervals.extend(all.filter(|(start_ms, end_ms)| known.from_ms <= *start_ms && *end_ms <= known.until_ms));
    }
    let mut queues: BTreeMap<(String, String), BTreeMap<i64, Counts>> = BTreeMap::new();
    for row in known.rows {
        if row.offered > 0 && intervals.binary_search_by_key(&row.start_ms, |(start_ms, _)| *start_ms).is_ok() {
            let channel = if descriptions.is_some() { row.channel } else { String::new() };
            let counts = queues.entry((row.queue, channel)).or_default().entry(row.start_ms).or_default();
            counts.offered += row.offered;
            counts.handled += row.handled;
            counts.handle_s = (counts.handled > 0).then(|| counts.handle_s.unwrap_or(0.0) + row.handle_s);
        }
    }
    let work = |queue: &str, channel: &str| Some(&descriptions?.get(&series_name(queue, channel))?.work);
    (!queues.is_empty()).then(|| interval_file(&intervals, &queues, work, zone).map_err(Error::internal)).transpose()
}

/// Each queue's work by [`series_name`], fitted on the latest days before `end`.
pub(super) fn fitted_work(centre: &dyn Centre, end: Day, zone: &TimeZone, crew: &dyn Crew) -> Result<Descriptions> {
    let (log, channels) = call_log(centre, end.plus(-(FITTED_DAYS as i32)), end, zone)?;
    describe_log(&log, &channels, true, crew).map_err(super::backtest::refused)
}

fn series_name(queue: &str, channel: &str) -> String {
    format!("{queue}/{channel}")
}

/// The contacts and agent states of the days from `first` to before `end`, on the local clock, with the channel of each class.
pub(super) fn call_log(centre: &dyn Centre, first: Day, end: Day, zone: &TimeZone) -> Result<(History, BTreeMap<String, Channel>)> {
    let mut classes = BTreeSet::new();
    let log = log_by(centre, first, end, zone, |contact, _| {
        let name = contact.contained.is_none().then(|| series_name(&contact.queue, &contact.channel))?;
        classes.insert((name.clone(), Channel::of(&contact.channel).unwrap_or(Channel::Chat)));
        Some(name)
    })?;
    Ok((log, classes.into_iter().collect()))
}

/// The same with the contacts to which `class_of` gives a class. It is also told their local time.
pub(super) fn log_by(
    centre: &dyn Centre,
    first: Day,
    end: Day,
    zone: &TimeZone,
    mut class_of: impl FnMut(&Contact, At) -> Option<String>,
) -> Result<History> {
    let local = |ms: i64| At(ms + 1_000 * i64::from(zone.to_offset(Timestamp::from_millisecond(ms).unwrap_or_default()).seconds()));
    let mut log = History::default();
    // A day at a time, because each reading is bounded.
    for day in (0..first.days_until(end)).map(|days| first.plus(days)) {
        let from_ms = day.start_ms(zone);
        let to_ms = day.plus(1).start_ms(zone);
        let contacts = centre.contacts(from_ms, to_ms)?;
        let periods = if contacts.is_empty() { Vec::new() } else { centre.state_periods(from_ms, to_ms)?.rows };
        for period in periods.iter().filter(|period| !matches!(period.state, AgentState::Paused | AgentState::NotResponding)) {
            let agent = log.names().agent(&period.person.0).map_err(Error::internal)?;
            log.available(agent, Service { from: local(period.from_ms), until: local(period.until_ms) });
        }
        for contact in contacts {
            let asked = local(contact.entered_ms);
            let Some(class) = class_of(&contact, asked).and_then(|name| log.names().class(&name).ok()) else { continue };
            let waited_ms = contact.waited_ms;
            let service =
                |(_, handle_ms): &(_, u64)| Service { from: asked.later(waited_ms), until: asked.later(waited_ms + handle_ms) };
            let ended = match &contact.handled {
                Some(handled) => Ended::Served { waited_ms, service: Some(service(handled)) },
                None => Ended::Abandoned { waited_ms },
            };
            let agent = contact.handled.map(|(person, _)| log.names().agent(&person.0)).transpose().map_err(Error::internal)?;
            log.take(Observed { class, asked, ended, agent, customer: Some(contact.customer), standing: Standing::Unknown });
        }
    }
    Ok(log)
}
