//! A running node's queue report as the history of a forecast.
//!
//! The report is asked for in pieces, completed with zeros, and read as an interval file.

use super::Forecast;
use crate::cli::reading::Origin;
use crate::commands::history::{Client, Period, universal};
use crate::commands::intervals::told;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use jiff::civil::Date;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use tidegate_exchange::history::{Handled, History};
use tidegate_exchange::intake::Reading;
use tidegate_exchange::table::{Options, Source};
use tidegate_history::{Interval, boundaries};
use tidegate_model::{TenantId, Timestamp};
use tidegate_sim::forecast::series::Series;
use tidegate_workforce::internal::forecast::{Counts, interval_file};

const INTERVAL_MINUTES: u32 = 30;
const DAY_MINUTES: u32 = 1_440;
/// Intervals in one request, so that a hundred queues stay within a report's 100,000 rows.
const PIECE_INTERVALS: u32 = 960;
/// Days in one request.
const PIECE_DAYS: u32 = 31;

#[derive(Deserialize)]
struct Report {
    current: bool,
    rows: Vec<Row>,
}

#[derive(Deserialize)]
struct Row {
    start: String,
    queue: Option<String>,
    offered: u64,
    open: u64,
    handled: u64,
    /// Contacts that an AI agent answered and did not hand over.
    ai_contained: u64,
    aht_s: Option<f64>,
}

/// The intervals of the range, each with its end, and each queue's rows by their start, in milliseconds.
#[derive(Default)]
struct Volumes {
    intervals: Vec<(i64, i64)>,
    queues: BTreeMap<(String, String), BTreeMap<i64, Counts>>,
}

pub fn read(client: &Client, args: &Forecast, lang: Lang) -> Result<Vec<(Series, Handled)>, Failure> {
    let from = if let Some(Origin::Start(from)) = args.read.from { Some(from) } else { None };
    let period = Period::new(from, args.node.to, args.read.zone.as_ref())?;
    let volumes = volumes(client, &period, args.read.interval.unwrap_or(INTERVAL_MINUTES), args.today)?;
    if volumes.queues.is_empty() {
        return Err(Failure::Input(anyhow!("{}: no contact asked for an agent in this range; check --from and --to", client.at)));
    }
    let file =
        interval_file(&volumes.intervals, &volumes.queues, |_, _| None, &period.zone).context("the intervals cannot be written")?;
    let (mut source, mut history) = (Source::new(Cursor::new(file), &client.at), History::default());
    let reading = Reading { zone: args.read.zone.clone(), ..Reading::default() };
    let read = tidegate_exchange::intervals::read(&mut source, &reading, &Options::default(), &mut history);
    match read.map_err(|error| told(error, lang))?.0.faults.first.first() {
        Some(fault) => Err(Failure::Input(anyhow!("{}", fault.told(lang.language())))),
        None => Ok(history.into_series()),
    }
}

/// Only whole intervals, from the day of the first contact, up to midnight or with `today` up to now.
fn volumes(client: &Client, period: &Period, minutes: u32, today: bool) -> Result<Volumes, Failure> {
    let wanted = if minutes == DAY_MINUTES { Interval::Day } else { Interval::Minutes(minutes.try_into().unwrap_or(0)) };
    let Some((name, interval)) = Interval::ALL.into_iter().find(|(_, interval)| *interval == wanted) else {
        return Err(Failure::Input(anyhow!("--interval: a node reports intervals of 5, 15, 30, 60 or 1440 minutes")));
    };
    let (tenant, mut volumes) = (client.tenant()?, Volumes::default());
    let latest = if today { client.now } else { period.midnight(period.date(client.now), 0) };
    let (from, to) = (period.from.unwrap_or_default(), period.to.map_or(latest, |to| to.min(latest)));
    let first = first_day(client, tenant, period, from, to)?;
    let days = i64::from((PIECE_INTERVALS * minutes / DAY_MINUTES).min(PIECE_DAYS));
    let pieces = (0..).map(|piece| (period.midnight(first, piece * days), period.midnight(first, (piece + 1) * days)));
    let mut with_ai = BTreeSet::new();
    for (start, end) in pieces.take_while(|(start, _)| *start < to) {
        let starts = boundaries(start, end, Some(interval), &period.zone).map_err(|error| anyhow!("{error}"))?;
        let whole = starts.windows(2).map(|pair| (pair[0], pair[1])).filter(|(start, end)| from <= *start && *end <= to);
        volumes.intervals.extend(whole.map(|(start, end)| (universal(start).as_millisecond(), universal(end).as_millisecond())));
        let mut query = Period { from: Some(start), to: Some(end), ..period.clone() }.report_query()?;
        query.push(("interval", Some(name.to_owned())));
        let report: Report = client.get(tenant, "reports/queues", &query)?;
        client.note_current(report.current);
        for mut row in report.rows {
            let start = row.start.parse::<jiff::Timestamp>().context("the answer is not that of a Tidegate node")?.as_millisecond();
            if row.ai_contained > 0 {
                with_ai.extend(row.queue.clone());
                row.offered = row.offered.saturating_sub(row.ai_contained);
            }
            let is_wanted = row.offered + row.open > 0 && volumes.intervals.binary_search_by_key(&start, |(at, _)| *at).is_ok();
            if let Some(queue) = row.queue.take().filter(|_| is_wanted) {
                // An open contact that has a queue has asked for an agent too.
                let (offered, handled) = (row.offered + row.open, row.handled.min(row.offered));
                let counts = Counts { offered, handled, handle_s: row.aht_s.map(|aht_s| aht_s * handled as f64) };
                volumes.queues.entry((queue, String::new())).or_default().insert(start, counts);
            }
        }
    }
    // A queue in which only AI agents ever answered needs no people.
    volumes.queues.retain(|(queue, _), counts| !with_ai.contains(queue) || counts.values().any(|of| of.handle_s.is_some()));
    Ok(volumes)
}

/// The first day with a contact in the range, by bisection; the day of `to` if there is none.
fn first_day(client: &Client, tenant: TenantId, period: &Period, from: Timestamp, to: Timestamp) -> Result<Date, Failure> {
    let (mut low, mut high) = (period.date(from), period.date(to));
    while low < high {
        let middle = low.saturating_add(jiff::Span::new().days((high - low).get_days() / 2));
        let until = Period { from: Some(from), to: Some(period.midnight(middle, 1)), ..period.clone() };
        match client.page(tenant, until.query(), 1)?.contacts.first() {
            Some(contact) => high = period.date(Timestamp(contact.began_ms)),
            None => low = middle.saturating_add(jiff::Span::new().days(1)),
        }
    }
    Ok(low)
}
