//! A running node's past as the history of a forecast.
//!
//! A forecast for `staff` needs each queue's channels and work, so it comes from the history that the Workforce pages use. Any other
//! comes from the queue report, which is asked for in pieces and completed with zeros. Both are read as an interval file.

use super::Forecast;
use super::history::Past;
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
use std::ops::Range;
use tidegate_exchange::history::History;
use tidegate_exchange::intake::Reading;
use tidegate_exchange::table::{Options, Source};
use tidegate_history::{Interval, boundaries};
use tidegate_model::{Millis, TenantId, Timestamp};
use tidegate_workforce::forecast::shared::{Counts, Input, interval_file, interval_series};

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

pub fn read(client: &Client, args: &Forecast, lang: Lang) -> Result<Past, Failure> {
    let from = if let Some(Origin::Start(from)) = args.read.from { Some(from) } else { None };
    let period = Period::new(from, args.node.to, args.read.zone.as_ref())?;
    let minutes = args.read.interval.unwrap_or(INTERVAL_MINUTES);
    let interval = interval_of(minutes)?;
    let latest = if args.today { client.now } else { period.midnight(period.date(client.now), 0) };
    let range = period.from.unwrap_or_default()..period.to.map_or(latest, |to| to.min(latest));
    let first = first_day(client, client.tenant()?, &period, range.start, range.end)?;
    let is_for_staffing = args.output.is_some() && args.scenario.is_none() && minutes != DAY_MINUTES;
    let file = if is_for_staffing {
        described_file(client, &period, first, range.end, minutes)?
    } else {
        let volumes = volumes(client, &period, first, range, minutes, interval)?;
        interval_file(&volumes.intervals, &volumes.queues, |_, _| None, &period.zone).context("the intervals cannot be written")?
    };
    if file.trim_ascii_end().split(|byte| *byte == b'\n').nth(1).is_none() {
        return Err(Failure::Input(anyhow!("{}: no contact asked for an agent in this range; check --from and --to", client.at)));
    }
    let (mut source, mut history) = (Source::new(Cursor::new(file), &client.at), History::default());
    let reading = Reading { zone: args.read.zone.clone(), ..Reading::default() };
    let mut options = Options::default();
    options.only_workload = is_for_staffing;
    let read = tidegate_exchange::intervals::read(&mut source, &reading, &options, &mut history);
    match read.map_err(|error| told(error, lang))?.0.faults.first.first() {
        Some(fault) => Err(Failure::Input(anyhow!("{}", fault.told(lang.language())))),
        None if is_for_staffing => {
            let (queues, stated) =
                interval_series(history, &mut Input::default(), lang.into()).map_err(|problem| anyhow!(problem))?;
            Ok(Past { queues, stated, ..Past::default() })
        }
        None => Ok(Past { queues: history.into_series(), ..Past::default() }),
    }
}

fn described_file(client: &Client, period: &Period, first: Date, end: Timestamp, minutes: u32) -> Result<Vec<u8>, Failure> {
    let mut query = Period { from: None, to: None, ..period.clone() }.report_query()?;
    let last = period.date(end.before(Millis(1)));
    query.extend(
        [("from", first.to_string()), ("to", last.to_string()), ("interval_min", minutes.to_string())]
            .map(|(name, value)| (name, Some(value))),
    );
    client.bytes(client.tenant()?, "workforce/history", &query)
}

/// A report's interval, with its name.
fn interval_of(minutes: u32) -> Result<(&'static str, Interval), Failure> {
    let wanted = if minutes == DAY_MINUTES { Interval::Day } else { Interval::Minutes(minutes.try_into().unwrap_or(0)) };
    let found = Interval::ALL.into_iter().find(|(_, interval)| *interval == wanted);
    found.ok_or_else(|| Failure::Input(anyhow!("--interval: a node reports intervals of 5, 15, 30, 60 or 1440 minutes")))
}

/// The whole intervals of the range, from the day `first` on.
fn volumes(
    client: &Client,
    period: &Period,
    first: Date,
    Range { start: from, end: to }: Range<Timestamp>,
    minutes: u32,
    (name, interval): (&str, Interval),
) -> Result<Volumes, Failure> {
    let tenant = client.tenant()?;
    let mut volumes = Volumes::default();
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
