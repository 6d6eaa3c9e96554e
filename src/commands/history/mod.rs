//! A client of a running node's history, for `report` and for the commands that take `--at` in place of files.
//!
//! [`Client`] makes the requests, [`Period`] is the range of dates, `rows` has what the node answers, and `replay` turns that back
//! into the events of a log.

mod replay;
mod rows;

pub use replay::replay;
pub use rows::{Contact, Page};

use super::cluster::bearer;
use crate::cli::{DateOrTime, RunningNode};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::cell::Cell;
use std::path::Path;
use std::time::Duration;
use tidegate_channels::client::http::exchange;
use tidegate_exchange::moment::Zone;
use tidegate_model::{TenantId, Timestamp};

/// How long one request may take; a report can cover millions of contacts.
const TIMEOUT: Duration = Duration::from_secs(300);
/// Contacts on a page without transcripts: the API's maximum.
const PAGE: usize = 1_000;
/// Contacts on a page with transcripts.
const PAGE_WITH_ITEMS: usize = 200;

/// The parameters of a request. Those without a value are left out.
pub type Query = Vec<(&'static str, Option<String>)>;

/// A range of time. A contact is in it if it began in it.
#[derive(Clone, Debug)]
pub struct Period {
    pub from: Option<Timestamp>,
    /// Excluded.
    pub to: Option<Timestamp>,
    pub zone: TimeZone,
}

impl Period {
    pub fn new(from: Option<DateOrTime>, to: Option<DateOrTime>, zone: Option<&Zone>) -> Result<Self, Failure> {
        let zone = zone.and_then(|zone| tidegate_sim::calendar::zone(&zone.to_string())).unwrap_or(TimeZone::UTC);
        let period = Self { from: None, to: None, zone };
        let resolve = |end: DateOrTime, days_later: i64| match end {
            DateOrTime::Date(day) => period.midnight(day, days_later),
            DateOrTime::Time(time) => log_time(time),
        };
        let (from, to) = (from.map(|from| resolve(from, 0)), to.map(|to| resolve(to, 1)));
        if to.is_some_and(|to| to <= from.unwrap_or_default()) {
            return Err(Failure::Input(anyhow!("--to: the range ends before it begins")));
        }
        Ok(Self { from, to, ..period })
    }

    /// The beginning of the day that comes `days_later` after `day`.
    pub fn midnight(&self, day: Date, days_later: i64) -> Timestamp {
        let day = day.saturating_add(jiff::Span::new().days(days_later));
        let limit = if day.year() < 0 { jiff::Timestamp::MIN } else { jiff::Timestamp::MAX };
        log_time(day.to_zoned_datetime(self.zone.clone()).map_or(limit, |midnight| midnight.timestamp()))
    }

    pub fn date(&self, at: Timestamp) -> Date {
        self.zone.to_datetime(universal(at)).date()
    }

    pub fn query(&self) -> Query {
        let text = |at: Timestamp| universal(at).to_string();
        vec![("from", self.from.map(text)), ("to", self.to.map(text))]
    }

    /// The same with the zone, which a report needs by name.
    pub fn report_query(&self) -> Result<Query, Failure> {
        let name = match (self.zone.iana_name(), self.zone.to_offset(jiff::Timestamp::UNIX_EPOCH).seconds()) {
            (Some(name), _) => name.to_owned(),
            // These names have the opposite sign.
            (None, offset_s) if offset_s % 3_600 == 0 => format!("Etc/GMT{:+}", -offset_s / 3_600),
            _ => return Err(Failure::Input(anyhow!("--zone: give this zone by its name, such as Asia/Kolkata"))),
        };
        Ok([self.query(), vec![("zone", Some(name))]].concat())
    }
}

/// Log time begins in 1970.
pub fn log_time(time: jiff::Timestamp) -> Timestamp {
    Timestamp(time.as_millisecond().try_into().unwrap_or(0))
}

pub fn universal(at: Timestamp) -> jiff::Timestamp {
    jiff::Timestamp::from_millisecond(at.0.cast_signed()).unwrap_or(jiff::Timestamp::MAX)
}

/// A running node.
pub struct Client {
    /// Its address.
    pub at: String,
    /// The tenant that was named, or all of the node's.
    pub tenants: Vec<TenantId>,
    /// Its log time when the command began.
    pub now: Timestamp,
    bearer: String,
    runtime: tokio::runtime::Runtime,
    lang: Lang,
    has_warned: Cell<bool>,
}

impl Client {
    /// None without `--at`.
    pub fn of(node: &RunningNode, tenant: Option<u32>, lang: Lang) -> Result<Option<Self>, Failure> {
        node.at.as_ref().map(|at| Self::connect(at, &node.token_file, tenant, lang)).transpose()
    }

    pub fn connect(at: &str, token_file: &Path, tenant: Option<u32>, lang: Lang) -> Result<Self, Failure> {
        let mut client = Self {
            at: at.to_owned(),
            tenants: tenant.map(TenantId).into_iter().collect(),
            now: Timestamp(tidegate_server::system::wall_ms()),
            bearer: bearer(token_file)?,
            runtime: super::runtime()?,
            lang,
            has_warned: Cell::new(false),
        };
        let status: Value = match client.request("/v1/status")? {
            // A token that is limited to one tenant may not read the status.
            (403, _) if tenant.is_some() => return Ok(client),
            (403, body) => return Err(refusal(403, &body, "; if the token is limited to one tenant, name it with --tenant")),
            answer => parse(&accepted(answer)?)?,
        };
        client.now = status["cell"]["log_time_ms"].as_u64().map_or(client.now, Timestamp);
        client.now = client.now.shifted(status["cell"]["clock_offset_ms"].as_i64().unwrap_or(0));
        if tenant.is_none() {
            let ids = status["tenants"].as_array().into_iter().flatten().filter_map(|tenant| tenant["tenant"].as_u64());
            client.tenants = ids.filter_map(|id| id.try_into().ok()).map(TenantId).collect();
        }
        Ok(client)
    }

    /// The tenant that was named, or the only one.
    pub fn tenant(&self) -> Result<TenantId, Failure> {
        if let [only] = self.tenants[..] {
            return Ok(only);
        }
        let names: Vec<String> = self.tenants.iter().map(|tenant| tenant.0.to_string()).collect();
        Err(Failure::Input(anyhow!("--tenant: the node has the tenants {}; choose one", names.join(", "))))
    }

    /// The body of a successful GET below a tenant.
    pub fn bytes(&self, tenant: TenantId, path: &str, query: &Query) -> Result<Vec<u8>, Failure> {
        let encoded = |(name, value): &(&str, Option<String>)| {
            Some(format!("{name}={}", utf8_percent_encode(value.as_ref()?, NON_ALPHANUMERIC)))
        };
        let query = query.iter().filter_map(encoded).collect::<Vec<_>>().join("&");
        accepted(self.request(format!("/v1/tenants/{}/{path}?{query}", tenant.0).trim_end_matches('?'))?)
    }

    pub fn get<T: DeserializeOwned>(&self, tenant: TenantId, path: &str, query: &Query) -> Result<T, Failure> {
        parse(&self.bytes(tenant, path, query)?)
    }

    /// Takes an answer's `current`, and warns once if it is false.
    pub fn note_current(&self, is_current: bool) {
        if !is_current && !self.has_warned.replace(true) {
            let english = "warning: the history is behind the node, so the latest contacts may be missing";
            eprintln!("{}", self.lang.say(english, "警告：历史数据落后于节点，可能缺少最近的会话"));
        }
    }

    /// Up to `max` contacts, newest first.
    pub fn page(&self, tenant: TenantId, mut query: Query, max: usize) -> Result<Page, Failure> {
        query.push(("limit", Some(max.to_string())));
        let page: Page = self.get(tenant, "history", &query)?;
        self.note_current(page.current);
        Ok(page)
    }

    pub fn may_read_transcripts(&self, tenant: TenantId) -> Result<bool, Failure> {
        Ok(self.request(&format!("/v1/tenants/{}/history?items=true&limit=1", tenant.0))?.0 != 403)
    }

    /// The contacts of a period without their transcripts, newest first.
    pub fn contacts(&self, tenant: TenantId, period: &Period, mut take: impl FnMut(Contact)) -> Result<(), Failure> {
        let mut after = None;
        loop {
            let page = self.page(tenant, [period.query(), vec![("cursor", after)]].concat(), PAGE)?;
            page.contacts.into_iter().for_each(&mut take);
            after = page.next_cursor;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// The contacts of a period with their transcripts, oldest first. One page is in memory at a time.
    pub fn transcripts(&self, tenant: TenantId, period: &Period, mut take: impl FnMut(Contact)) -> Result<(), Failure> {
        // The API pages only backwards, so a first pass finds where each page begins.
        let (mut cursors, mut count) = (Vec::new(), 0);
        self.contacts(tenant, period, |contact| {
            cursors.extend((count % PAGE_WITH_ITEMS == 0).then_some(contact.contact + 1));
            count += 1;
        })?;
        let mut last = 0;
        for after in cursors.into_iter().rev() {
            let wanted = vec![("cursor", Some(after.to_string())), ("items", Some("true".to_owned()))];
            for contact in self.page(tenant, [period.query(), wanted].concat(), PAGE_WITH_ITEMS)?.contacts.into_iter().rev() {
                // Pages overlap if contacts have expired since the first pass.
                if contact.contact > last {
                    last = contact.contact;
                    take(contact);
                }
            }
        }
        Ok(())
    }

    fn request(&self, path: &str) -> Result<(u16, Vec<u8>), Failure> {
        let headers = [("authorization", self.bearer.as_str())];
        let answer = async { tokio::time::timeout(TIMEOUT, exchange(&self.at, "GET", path, &headers, Vec::new())).await };
        let answer = self.runtime.block_on(answer).map_err(anyhow::Error::from).and_then(|answer| Ok(answer?));
        let (head, body) = answer.with_context(|| format!("no node answers at {}; check --at, and that the node runs", self.at))?;
        Ok((head.status.as_u16(), body.into()))
    }
}

fn accepted((status, body): (u16, Vec<u8>)) -> Result<Vec<u8>, Failure> {
    match status {
        200 => Ok(body),
        401 | 403 => Err(refusal(status, &body, "; check the token in --token-file")),
        _ => Err(refusal(status, &body, "")),
    }
}

/// A wrong parameter or token is bad input; anything else is the node's failure.
fn refusal(status: u16, body: &[u8], remedy: &str) -> Failure {
    let problem: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |field: &str| problem[field].as_str().map(super::columns::printable);
    let error = match (status, text("field"), text("detail")) {
        (400, Some(flag), Some(detail)) => anyhow!("--{flag}: {detail}"),
        (_, _, Some(detail)) => anyhow!("the node returned {status}: {detail}{remedy}"),
        _ => anyhow!("the node returned {status}{remedy}"),
    };
    if matches!(status, 400..=404) { Failure::Input(error) } else { Failure::Check(error) }
}

pub fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Failure> {
    Ok(serde_json::from_slice(body).context("the answer is not that of a Tidegate node")?)
}
