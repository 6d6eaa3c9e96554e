//! Asterisk's `queue_log` and call detail records, as files or as exports of their database tables.
//!
//! Both have several rows per call. Calls are held until they are complete; a row that completes none counts as ignored.

use super::{Contact, finding, spelled};
use crate::intake::ReadError;
use crate::moment::Written;
use crate::problem::{Fault, Problem};
use crate::table::names::{key, listed};
use crate::table::{Row, Table, note};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::read::{ContactRows, Sink};

const QUEUE_LOG: [&str; 10] = ["time", "callid", "queuename", "agent", "event", "data1", "data2", "data3", "data4", "data5"];
const CDR: [&str; 17] = [
    "accountcode",
    "src",
    "dst",
    "dcontext",
    "clid",
    "channel",
    "dstchannel",
    "lastapp",
    "lastdata",
    "start",
    "answer",
    "end",
    "duration",
    "billsec",
    "disposition",
    "amaflags",
    "uniqueid",
];
/// Their headers that other call logs do not have.
pub(super) const HEADERS: &str = "callid event data1 data2 data3 data4 data5 src channel dstchannel lastapp lastdata uniqueid";
const EVENTS: &str = "ENTERQUEUE CONNECT ABANDON COMPLETEAGENT COMPLETECALLER QUEUESTART";
/// Calls that are held; past it the older half is counted as it stands.
const OPEN_MAX: usize = 100_000;
/// The longest pause between two attempts to ring an agent for one call, in seconds.
const RETRY_S: i64 = 60;

/// Which of the two a table is, with its columns in the order of the file format.
pub(super) enum Log {
    Queue([Option<usize>; 10]),
    Cdr([Option<usize>; 17]),
}

/// A call that may get more rows. Times are seconds on the log's clock.
struct Call {
    line: u64,
    start: Written,
    end_s: i64,
    /// Waiting, in a `queue_log`, while it has no outcome.
    contact: Contact,
}

struct Calls<'a, 'b, S> {
    open: BTreeMap<String, Call>,
    contacts: &'a mut ContactRows<'b>,
    sink: &'a mut S,
    unfinished: u64,
    /// Calls that left the queue without abandoning or being answered.
    exits: u64,
}

impl Log {
    pub fn of(table: &Table<'_>) -> Option<Self> {
        let headless = table.names().is_empty();
        let find = |at: usize, name: &str| {
            let is = |key: &str| key == name || (key, name) == ("calldate", "start");
            if headless { Some(at) } else { table.names().iter().position(|own| is(&own.key)) }
        };
        let queue: [Option<usize>; 10] = std::array::from_fn(|at| find(at, QUEUE_LOG[at]));
        if let [Some(_), Some(_), Some(_), Some(_), Some(event), Some(_), ..] = queue
            && table.sample().any(|row| listed(EVENTS, row.found(event)))
        {
            return Some(Self::Queue(queue));
        }
        let cdr: [Option<usize>; 17] = std::array::from_fn(|at| find(at, CDR[at]));
        let [.., Some(_), _, Some(_), _, _, Some(_), Some(_), Some(disposition), _, _] = cdr else { return None };
        let is_disposition = |row: &Row| listed("answered noanswer busy failed congestion", &key(row.found(disposition)));
        table.mostly(disposition, is_disposition).then_some(Self::Cdr(cdr))
    }

    pub fn read(self, table: &mut Table<'_>, contacts: &mut ContactRows<'_>, sink: &mut impl Sink) -> Result<(), ReadError> {
        let (kind, columns) = match &self {
            Self::Queue(columns) => ("Asterisk queue_log", &columns[..]),
            Self::Cdr(columns) => ("Asterisk CDR", &columns[..]),
        };
        table.recognised(&note!("{kind}", "{kind}"));
        for at in columns.iter().flatten().filter(|at| **at < table.names().len()).copied().collect::<Vec<_>>() {
            table.assign(at, &table.names()[at].text.clone());
        }
        let is_queued = |row: &Row, lastapp: Option<usize>| lastapp.is_some_and(|at| row.found(at).eq_ignore_ascii_case("queue"));
        let only_queues = matches!(&self, Self::Cdr(columns) if table.sample().any(|row| is_queued(row, columns[7])));
        let mut calls = Calls { open: BTreeMap::new(), contacts, sink, unfinished: 0, exits: 0 };
        while !calls.contacts.is_full() {
            let Some(row) = table.next_row()? else { break };
            let read = match &self {
                Self::Queue(columns) => calls.event(&row, columns),
                Self::Cdr(columns) if only_queues && !is_queued(&row, columns[7]) => {
                    calls.contacts.ignore();
                    Ok(())
                }
                Self::Cdr(columns) => calls.record(&row, columns, only_queues),
            };
            match read {
                Err(ReadError::Fault(fault)) => calls.contacts.reject(finding(fault, row.line())),
                other => other?,
            }
            if calls.open.len() > OPEN_MAX {
                calls.close(OPEN_MAX / 2)?;
            }
        }
        calls.close(usize::MAX)?;
        let Calls { unfinished, exits, .. } = calls;
        if unfinished > 0 {
            table.note(note!(
                "calls left out because their wait never ends in the log: {unfinished}",
                "等待未结束而未计入的来电：{unfinished} 个"
            ));
        }
        if exits > 0 {
            table.note(note!(
                "calls that left by a timeout, a key or an empty queue count as abandoned: {exits}",
                "因超时、按键或队列无人而离开的来电按放弃计：{exits} 个"
            ));
        }
        if matches!(self, Self::Cdr(_)) {
            table.note(if only_queues {
                note!(
                    "only calls to Queue() count; a call that was answered before it queued has its wait in billsec, so prefer queue_log",
                    "只统计进入 Queue() 的来电；排队前已应答的来电，其等待计入 billsec，建议改用 queue_log"
                )
            } else {
                note!("no call went to Queue(), so every call counts, also outbound ones", "没有来电进入 Queue()，因此统计所有通话，包括呼出")
            });
        }
        Ok(())
    }
}

fn required<T>(row: &Row, column: Option<usize>, value: Option<T>) -> Result<T, Fault> {
    value.ok_or_else(|| row.fault(column, Problem::Missing))
}

fn earlier(written: Written, seconds: f64) -> Written {
    match written {
        Written::Exact(moment) => Written::Exact(moment.later(-(seconds as i64))),
        Written::Local(local) => Written::Local(local.saturating_sub(jiff::SignedDuration::from_secs(seconds as i64))),
    }
}

/// Seconds of a field, up to a year.
fn seconds(row: &Row, column: Option<usize>) -> Result<f64, Fault> {
    let seconds = required(row, column, row.seconds(column)?)?;
    if seconds > 366.0 * 86_400.0 { Err(row.fault(column, Problem::Large)) } else { Ok(seconds) }
}

impl<S: Sink> Calls<'_, '_, S> {
    /// One line of a `queue_log`.
    fn event(&mut self, row: &Row, [time, id, queue, agent, event, data @ ..]: &[Option<usize>; 10]) -> Result<(), ReadError> {
        let text = |column: &Option<usize>| column.map_or("", |at| row.found(at));
        let event = required(row, *event, row.text(*event)?)?;
        // Where the wait and the talk time stand among the event's data.
        let (wait, talk) = match event {
            "ENTERQUEUE" => (None, None),
            "CONNECT" => (Some(0), None),
            "COMPLETEAGENT" | "COMPLETECALLER" => (Some(0), Some(1)),
            "TRANSFER" | "BLINDTRANSFER" | "ATTENDEDTRANSFER" => (Some(2), Some(3)),
            "ABANDON" | "EXITWITHTIMEOUT" | "EXITEMPTY" => (Some(2), None),
            "EXITWITHKEY" => (Some(3), None),
            _ => {
                self.contacts.ignore();
                return Ok(());
            }
        };
        let now = required(row, *time, row.timestamp(*time)?)?;
        let now_s = crate::table::dates::with_offset(now.clock(), 0).utc_s;
        let name = format!("{}|{}", text(id), text(queue));
        // A transfer that links two channels has one field more before its times.
        let shift = usize::from(event == "ATTENDEDTRANSFER" && text(&data[0]) == "LINK");
        let field = |at: Option<usize>| at.map(|at| seconds(row, data[at + shift])).transpose();
        let known = self.open.get(&name).filter(|_| event != "ENTERQUEUE");
        // Older versions leave some times out; the call's previous event gives them too.
        let since = |call: &Call| (now_s - call.end_s).max(0) as f64;
        let (wait, talk) = match (field(wait).and_then(|wait| Ok((wait, field(talk)?))), known) {
            (Ok(times), _) => times,
            (Err(_), Some(call)) if talk.is_some() && !call.contact.outcome.is_empty() => (None, Some(since(call))),
            (Err(_), Some(call)) if talk.is_none() => (Some(since(call)), None),
            (Err(fault), _) => return Err(fault.into()),
        };
        let mut call = match self.open.remove(&name) {
            Some(call) if event != "ENTERQUEUE" => {
                self.contacts.ignore();
                call
            }
            before => {
                before.map_or(Ok(()), |call| self.count(call))?;
                // A log that was rotated begins in the middle of calls.
                let start = earlier(now, wait.unwrap_or(0.0) + talk.unwrap_or(0.0));
                let customer = if event == "ENTERQUEUE" { caller(text(&data[1])) } else { String::new() };
                Call {
                    line: row.line(),
                    start,
                    end_s: 0,
                    contact: Contact { class: text(queue).to_owned(), customer, ..Contact::default() },
                }
            }
        };
        call.end_s = now_s;
        if let Some(wait) = wait {
            call.contact.wait_s = wait.to_string();
        }
        if event == "CONNECT" || talk.is_some() {
            call.contact.outcome = "served".to_owned();
            call.contact.agent = text(agent).to_owned();
            call.contact.handle_s = talk.map(|talk| talk.to_string()).unwrap_or_default();
        } else if event != "ENTERQUEUE" {
            call.contact.outcome = "abandoned".to_owned();
            self.exits += u64::from(event != "ABANDON");
        }
        if matches!(event, "ENTERQUEUE" | "CONNECT") {
            self.open.insert(name, call);
            return Ok(());
        }
        self.count(call)
    }

    /// One call detail record. Since Asterisk 12 a queued call has one for each agent that was rung.
    fn record(&mut self, row: &Row, columns: &[Option<usize>; 17], queued: bool) -> Result<(), ReadError> {
        let [_, src, _, _, _, channel, agent, _, lastdata, start, _, _, duration, billsec, disposition, _, id] = columns;
        let text = |column: &Option<usize>| column.map_or("", |at| row.found(at));
        let start = required(row, *start, row.timestamp(*start)?)?;
        let (duration, talk) = (seconds(row, *duration)?, seconds(row, *billsec)?);
        let start_s = crate::table::dates::with_offset(start.clock(), 0).utc_s;
        let name = format!("{}|{}", text(id), text(channel));
        let continues = |call: &Call| {
            let retried = queued && call.contact.outcome != "served" && start_s <= call.end_s + RETRY_S;
            name != "|" && (start_s < call.end_s || retried)
        };
        let mut call = match self.open.remove(&name) {
            Some(call) if continues(&call) => {
                self.contacts.ignore();
                call
            }
            before => {
                before.map_or(Ok(()), |call| self.count(call))?;
                let class = text(lastdata).split([',', '|']).next().filter(|_| queued).unwrap_or_default().to_owned();
                let contact = Contact { class, customer: caller(text(src)), outcome: "abandoned".to_owned(), ..Contact::default() };
                Call { line: row.line(), start, end_s: start_s, contact }
            }
        };
        if start.clock() < call.start.clock() {
            call.start = start;
        }
        let first_s = crate::table::dates::with_offset(call.start.clock(), 0).utc_s;
        call.end_s = call.end_s.max(start_s + duration as i64);
        // An announcement answers a call too, but then there is no second channel.
        let answered = text(disposition).eq_ignore_ascii_case("answered") && (agent.is_none() || !text(agent).is_empty());
        if call.contact.outcome != "served" {
            call.contact.wait_s = (call.end_s - first_s).to_string();
            if answered {
                call.contact.outcome = "served".to_owned();
                call.contact.wait_s = ((start_s - first_s) as f64 + (duration - talk).max(0.0)).to_string();
                call.contact.handle_s = talk.to_string();
                // `PJSIP/101-0000002a` is a call of the device `PJSIP/101`.
                call.contact.agent = text(agent).rsplit_once('-').map_or(text(agent), |(device, _)| device).to_owned();
            }
        }
        self.open.insert(name, call);
        Ok(())
    }

    fn count(&mut self, call: Call) -> Result<(), ReadError> {
        if call.contact.outcome.is_empty() {
            self.unfinished += 1;
            self.contacts.ignore();
            return Ok(());
        }
        Ok(self.contacts.row(&Contact { time: spelled(call.start), ..call.contact }.fields(), call.line, self.sink)?)
    }

    /// Counts the calls that began first.
    fn close(&mut self, count: usize) -> Result<(), ReadError> {
        let mut calls: Vec<(String, Call)> = std::mem::take(&mut self.open).into_iter().collect();
        calls.sort_by_key(|(_, call)| call.line);
        self.open = calls.split_off(count.min(calls.len())).into_iter().collect();
        calls.into_iter().try_for_each(|(_, call)| self.count(call))
    }
}

/// A caller's number; a word such as “anonymous” identifies nobody.
fn caller(text: &str) -> String {
    if text.contains(|letter: char| letter.is_ascii_digit()) { text.to_owned() } else { String::new() }
}
