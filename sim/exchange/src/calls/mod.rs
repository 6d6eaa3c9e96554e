//! Any call log, read into the contacts that calibration fits: a table with one row per contact, Asterisk's `queue_log` and CDR, or
//! the bank trace.
//!
//! This module finds the columns and rewrites their cells in one spelling. What a row means is decided by [`ContactRows`].

mod asterisk;
mod headers;
mod repeats;

pub(crate) use headers::is_known;
pub(crate) use repeats::Seen;

use crate::Channel;
use crate::dialect::headers::has_volumes;
use crate::intake::ReadError;
use crate::moment::Written;
use crate::problem::{Fault, Language, Problem};
use crate::table::cell::{flag, is_placeholder};
use crate::table::names::{key, listed};
use crate::table::when::When;
use crate::table::{Options, Row, Source, Table, Understood, dates, note};
use headers::Columns;
use jiff::SignedDuration;
use std::collections::BTreeMap;
use tidegate_sim::calibrate::read::{
    ContactRows, Finding, Limits, Mapping, ReadReport, Sink, Zone, is_bank_header, read_bank_from,
};

/// The fields that are handed to [`ContactRows`].
const ROLES: [&str; 10] = ["time", "class", "outcome", "wait_s", "answered", "handle_s", "ended", "agent", "customer", "priority"];
/// What else `--map` can name.
const MAPPED: [&str; 6] = ["date", "talk_s", "hold_s", "wrap_s", "total_s", "direction"];

const OUTCOMES: [&str; 3] = ["served", "abandoned", "left"];

/// Names that many agents, or none, may stand behind.
const NO_AGENT: &str = "unknown unassigned none system anonymous 未知 未分配 系统";
/// A kind of channel with fewer of a log's contacts than this share changes little.
const MINOR_CHANNEL: f64 = 0.02;

/// One contact as text: timestamps with the year first, durations in seconds, empty where unknown.
#[derive(Clone, Debug, Default)]
struct Contact {
    time: String,
    class: String,
    outcome: String,
    wait_s: String,
    answered: String,
    handle_s: String,
    ended: String,
    agent: String,
    customer: String,
    priority: String,
}

impl Contact {
    /// Whether two real contacts would hardly be equal in all of this.
    fn is_distinctive(&self) -> bool {
        let has_length = !matches!(self.handle_s.as_str(), "" | "0") || !self.ended.is_empty();
        has_length && !(self.agent.is_empty() && self.customer.is_empty())
    }

    /// In the order of [`ROLES`].
    fn fields(self) -> [String; 10] {
        let Self { time, class, outcome, wait_s, answered, handle_s, ended, agent, customer, priority } = self;
        [time, class, outcome, wait_s, answered, handle_s, ended, agent, customer, priority]
    }
}

/// Reads a call log into `sink`. `mapping` names the columns and outcomes that are not recognised.
///
/// # Errors
/// [`ReadError`]; a bad row is no error but a finding in the report.
pub fn read(
    source: &mut Source,
    options: &Options,
    mapping: &Mapping,
    zone: &Zone,
    limits: Limits,
    sink: &mut impl Sink,
) -> Result<(ReadReport, Understood), ReadError> {
    let mut options = options.clone();
    options.map.extend(mapped_columns(mapping));
    let file = source.file().to_owned();
    let mut table = source.find(&options, &[], &is_known)?;
    if is_bank(&table) && options.map.is_empty() {
        if let Some(option) =
            [("--where", !options.filters.is_empty()), ("--unit", options.unit.is_some())].iter().find(|(_, is)| *is)
        {
            return Err(Fault::new(&file, table.place(), "", option.0, Problem::FixedFormat).into());
        }
        drop(table);
        let report = read_bank_from(source.rewound()?, &file, limits, sink)?;
        return Ok((report, Understood { file, format: note!("bank call trace", "银行话务记录"), ..Understood::default() }));
    }
    if let Some(log) = asterisk::Log::of(&table).filter(|_| options.map.is_empty()) {
        let plain = Mapping::default();
        let mut contacts = ContactRows::new(&file, &ROLES.map(|role| (role, role)), &plain, zone, limits);
        log.read(&mut table, &mut contacts, sink)?;
        (0..table.excluded()).for_each(|_| contacts.ignore());
        return Ok((contacts.finish()?, table.understood()));
    }
    let columns = Columns::of(&mut table, mapping);
    if options.map.is_empty() && has_volumes(&table) && !columns.as_ref().is_ok_and(Columns::has_waits) {
        return Err(table.header_fault("", Problem::NotCalls).into());
    }
    let columns = columns?;
    if let Some(fault) = columns.handle[0].and_then(|at| table.implausible(at, None)) {
        return Err(fault.into());
    }
    // Without waits, a contact seems to begin when it arrives, and so overlaps the agent's previous one.
    if columns.usual_channel == Some(Channel::Voice) && !options.chat {
        sink.one_at_a_time();
    } else if !(columns.has_waits() || columns.usual_channel == Some(Channel::Chat) || options.chat) {
        sink.one_at_a_time();
        if columns.agent.is_some() {
            table.assume(note!("agents handle one contact at a time", "坐席每次只接待一个会话"));
        }
    }
    if let Some(at) = columns.outcome.filter(|_| !options.skips_bad) {
        let mapped: Vec<String> = OUTCOMES.iter().filter_map(|kind| mapping.words(kind)).flatten().cloned().collect();
        let takes_flags = columns.yes_is_served.is_some();
        table.close(at, Problem::Outcome, move |text| {
            headers::outcome_of(&key(text)).is_some()
                || mapped.contains(&text.to_lowercase())
                || takes_flags && flag(text).is_some()
        });
    }
    let names = ROLES.map(|role| columns.of_role(role).map_or(role, |at| &table.names()[at].text).to_owned());
    let named: Vec<(&str, &str)> = ROLES.into_iter().zip(names.iter().map(String::as_str)).collect();
    let mut contacts = ContactRows::new(&file, &named, mapping, zone, limits);
    let mut reader = Reader { columns, mapping, placeholders: 0 };
    let (mut instant, mut repeated, mut follows_repeat) = (0, 0, false);
    let mut channels: BTreeMap<Channel, (String, u64)> = BTreeMap::new();
    let mut by_queue: BTreeMap<(String, Channel), u64> = BTreeMap::new();
    while !contacts.is_full() {
        let Some(row) = table.next_row()? else { break };
        match reader.contact(&row) {
            Ok(Some(contact)) => {
                follows_repeat = options.seen.repeats(&row) && (columns.has_id || follows_repeat || contact.is_distinctive());
                if follows_repeat {
                    repeated += 1;
                    continue;
                }
                if let Some((kind, name)) = columns.channel.and_then(|at| Some((Channel::of(row.found(at))?, row.found(at)))) {
                    channels.entry(kind).or_insert_with(|| (name.to_owned(), 0)).1 += 1;
                    let queue = if contact.class.is_empty() { crate::intervals::ALL } else { &contact.class };
                    *by_queue.entry((queue.to_owned(), kind)).or_default() += 1;
                }
                contacts.row(&contact.fields(), row.line(), sink)?;
            }
            Ok(None) => instant += 1,
            Err(fault) => contacts.reject(finding(fault, row.line())),
        }
    }
    table.count_left_out(note!("zero seconds long, with no wait and no result", "时长为零，且没有等待和结果"), instant);
    table.count_left_out(note!("the same as an earlier row", "与之前的某行完全相同"), repeated);
    let all: u64 = channels.values().map(|(_, rows)| rows).sum();
    let major: Vec<&str> =
        channels.values().filter(|(_, rows)| *rows as f64 > MINOR_CHANNEL * all as f64).map(|(name, _)| name.as_str()).collect();
    if let Some(at) = columns.channel.filter(|_| options.one_channel && major.len() > 1) {
        return Err(Fault::new(&file, table.place(), &table.names()[at].text, &major.join(", "), Problem::Channels).into());
    }
    (0..instant + repeated + table.excluded()).for_each(|_| contacts.ignore());
    if reader.placeholders > 0 {
        let count = reader.placeholders;
        table
            .note(note!("cells such as “-” or “n/a” that were read as empty: {count}", "按空值读取的“-”“n/a”等单元格：{count} 个"));
    }
    let channels = usual_channels(&by_queue, &mut table);
    Ok((contacts.finish()?, Understood { channels, ..table.understood() }))
}

/// The channel of each queue whose contacts are nearly all of one kind.
fn usual_channels(counts: &BTreeMap<(String, Channel), u64>, table: &mut Table<'_>) -> Vec<(String, Channel)> {
    let counts: Vec<_> = counts.iter().collect();
    let mut usual = Vec::new();
    for own in counts.chunk_by(|(a, _), (b, _)| a.0 == b.0) {
        let all: u64 = own.iter().map(|(_, contacts)| **contacts).sum();
        match own.iter().find(|(_, contacts)| 10 * **contacts >= 9 * all) {
            Some((queue, _)) => usual.push((*queue).clone()),
            None => {
                let queue = crate::problem::shown(&own[0].0.0);
                table.assume(note!(
                    "“{queue}” has several channels, which are all handled like calls; to plan them apart, use the channel column as the queue (--map class=COLUMN)",
                    "“{queue}”含多种渠道，均按电话的方式处理；如需分开规划，请把渠道列用作技能组（--map class=COLUMN）"
                ));
            }
        }
    }
    usual
}

/// The columns that a mapping names, as in [`Options::map`].
pub fn mapped_columns(mapping: &Mapping) -> Vec<(String, String)> {
    ROLES.iter().chain(&MAPPED).filter_map(|role| Some(((*role).to_owned(), mapping.column(role)?.to_owned()))).collect()
}

fn is_bank(table: &Table<'_>) -> bool {
    is_bank_header(&table.names().iter().map(|name| name.text.clone()).collect::<Vec<_>>())
}

/// Whether it is a call log of a format with fixed columns.
pub(crate) fn has_fixed_format(table: &Table<'_>) -> bool {
    is_bank(table) || asterisk::Log::of(table).is_some()
}

/// The fault for which [`read`] would refuse its columns.
pub(crate) fn check(table: &mut Table<'_>) -> Result<(), Fault> {
    if has_fixed_format(table) {
        return Ok(());
    }
    Columns::of(table, &Mapping::default())?.handle[0].and_then(|at| table.implausible(at, None)).map_or(Ok(()), Err)
}

/// Data frames write the identifier 77 as `77.0`.
pub(crate) fn without_point_zero(name: &str) -> &str {
    name.strip_suffix(".0").filter(|whole| whole.parse::<u64>().is_ok()).unwrap_or(name)
}

/// Whether its columns can be read as a call log.
pub(crate) fn has_contacts(table: &mut Table<'_>) -> bool {
    let Ok(columns) = Columns::of(table, &Mapping::default()) else { return false };
    let mut days = std::collections::BTreeMap::new();
    for (start, _) in table.sample().filter(|_| table.by_day).filter_map(|row| columns.when.read(row).ok()) {
        *days.entry(start.clock()).or_insert(0) += 1;
    }
    if !days.is_empty() && days.keys().all(|start| start.time() == jiff::civil::Time::midnight()) {
        // A daily report has as many rows on each day as it has queues. The sample may end within a day.
        return days.values().skip(1).rev().skip(1).collect::<std::collections::BTreeSet<_>>().len() >= 3;
    }
    // Nothing but times on a grid is an interval file whose volumes have an unknown header.
    let has_seconds = |row: &Row| columns.when.read(row).is_ok_and(|(start, _)| start.clock().second() != 0);
    columns.has_waits()
        || columns.shows_outcome()
        || columns.is_of_tickets(table)
        || table.sample().any(has_seconds)
        || is_off_grid(table, columns.when)
}

/// Whether the rows' times of day lie on no grid, not even one of single minutes.
fn is_off_grid(table: &Table<'_>, when: When) -> bool {
    let starts = table.sample().filter_map(|row| when.read(row).ok()).map(|(start, _)| start.clock());
    let minutes: Vec<i32> = starts.map(|start| 60 * i32::from(start.hour()) + i32::from(start.minute())).collect();
    let gaps: Vec<i32> = minutes.windows(2).map(|pair| (pair[1] - pair[0]).abs()).filter(|gap| *gap > 0).collect();
    let mostly = |test: &dyn Fn(i32) -> bool| 4 * gaps.iter().filter(|gap| test(**gap)).count() > 3 * gaps.len();
    gaps.len() >= 10 && !mostly(&|gap| gap == 1) && ![2, 3, 5].into_iter().any(|step| mostly(&|gap| gap % step == 0))
}

fn finding(Fault { file, field, found, problem, .. }: Fault, line: u64) -> Finding {
    let (expected, remedy) = problem.told(Language::English);
    let problem = match problem {
        Problem::Columns => "wrong_column_count",
        Problem::Encoding => "wrong_encoding",
        Problem::Missing => "missing_field",
        Problem::Moment | Problem::Time => "bad_moment",
        Problem::Duration => "not_a_number",
        other => other.code(),
    };
    let field = if field.is_empty() { "line".to_owned() } else { field };
    let found = if found.is_empty() { "nothing".to_owned() } else { format!("“{found}”") };
    let (problem, expected, remedy) = (problem.to_owned(), expected.to_owned(), remedy.to_owned());
    Finding { file, line, field, problem, found, expected, remedy, used: false }
}

/// A timestamp as [`ContactRows`] reads it.
fn spelled(written: Written) -> String {
    match written {
        Written::Exact(moment) => moment.to_string(),
        Written::Local(local) => local.to_string(),
    }
}

fn later(written: Written, by_s: i64) -> Written {
    match written {
        Written::Exact(moment) => Written::Exact(moment.later(by_s)),
        Written::Local(local) => Written::Local(local.saturating_add(SignedDuration::from_secs(by_s))),
    }
}

/// A cell's timestamp. ISO and Unix times stay as they are, because [`Written`] drops fractions of a second.
fn respelled(text: &str, written: Written) -> String {
    let is_iso = text.get(4..5) == Some("-") && text.contains('.') && text.parse::<jiff::Timestamp>().is_ok();
    let is_unix = matches!(written, Written::Exact(_)) && text.parse::<f64>().is_ok_and(|number| (1e9..5e12).contains(&number));
    if is_iso || is_unix { text.to_owned() } else { spelled(written) }
}

struct Reader<'a> {
    columns: Columns,
    mapping: &'a Mapping,
    placeholders: u64,
}

impl Reader<'_> {
    /// `None` for a call that neither waited nor lasted, such as a misdial, unless the log states its outcome.
    fn contact(&mut self, row: &Row) -> Result<Option<Contact>, Fault> {
        row.check()?;
        let columns = self.columns;
        let (start, _) = columns.when.read(row).map_err(|(at, problem)| row.fault(at, problem))?;
        // A cell that only repeats another, or only adds detail, does not reject its row.
        let unless = |is_known: bool| move |fault: Fault| if is_known { Ok(String::new()) } else { Err(fault) };
        let (has_wait, has_handle) = (row.seconds(columns.wait), row.seconds(columns.handle[0]));
        let [has_wait, has_handle] = [has_wait, has_handle].map(|seconds| seconds.is_ok_and(|seconds| seconds.is_some()));
        let mut contact = Contact {
            time: respelled(columns.when.single().map_or("", |at| row.found(at)), start),
            class: row.text(columns.class)?.unwrap_or_default().to_owned(),
            outcome: self.outcome(row)?,
            wait_s: self.seconds(row, &[columns.wait])?,
            answered: self.timestamp(row, columns.answered, start).or_else(unless(has_wait && columns.outcome.is_some()))?,
            handle_s: self.seconds(row, &columns.handle)?,
            ended: self.timestamp(row, columns.ended, start).or_else(unless(has_wait && has_handle))?,
            agent: self.name(row, columns.agent)?,
            customer: self.name(row, columns.customer).unwrap_or_default(),
            priority: self.name(row, columns.priority).unwrap_or_default(),
        };
        if let Some(total_s) = row.seconds(self.filled(row, columns.total))? {
            let has_talked = !contact.answered.is_empty() || contact.wait_s.parse::<f64>().is_ok_and(|wait_s| wait_s < total_s);
            let wrap_s = row.seconds(self.filled(row, columns.handle[2]))?.filter(|_| has_talked);
            contact.ended = spelled(later(start, (total_s + wrap_s.unwrap_or(0.0)).round() as i64));
            if contact.outcome.is_empty() && has_talked {
                contact.outcome = self.word("served");
            }
        }
        let wrap_ended = self.timestamp(row, columns.wrap_ended, start)?;
        if !wrap_ended.is_empty() && !contact.answered.is_empty() {
            contact.ended = wrap_ended;
        }
        if listed("anonymous unknown restricted private withheld 匿名 未知", &contact.customer.to_lowercase()) {
            contact.customer.clear();
        }
        if listed(NO_AGENT, &key(&contact.agent)) {
            contact.agent.clear();
        }
        let is_unstated = contact.outcome.is_empty() || columns.yes_is_served == Some(false) && self.is("served", &contact.outcome);
        let has_not_waited = contact.wait_s == "0" || contact.wait_s.is_empty() && contact.ended.is_empty();
        if is_unstated && contact.handle_s == "0" && has_not_waited && contact.answered.is_empty() {
            return Ok(None);
        }
        if contact.outcome.is_empty() && !columns.shows_outcome() {
            contact.outcome = self.word("served");
        }
        if !columns.has_waits() {
            let has_length = contact.handle_s.parse::<f64>().is_ok_and(|seconds| seconds > 0.0);
            if contact.outcome.is_empty() && has_length || self.is("served", &contact.outcome) {
                contact.wait_s = "0".to_owned();
            } else {
                // Against answered contacts that seem not to wait, this wait would make patience look short.
                contact.ended.clear();
            }
        }
        Ok(Some(contact))
    }

    /// The column, unless its cell is empty or stands for no value.
    fn filled(&mut self, row: &Row, column: Option<usize>) -> Option<usize> {
        let placeholder = column.is_some_and(|at| is_placeholder(row.found(at)));
        self.placeholders += u64::from(placeholder);
        column.filter(|_| !placeholder)
    }

    /// A name or identifier.
    fn name(&mut self, row: &Row, column: Option<usize>) -> Result<String, Fault> {
        let text = row.text(self.filled(row, column))?.unwrap_or_default();
        Ok(without_point_zero(text).to_owned())
    }

    /// The sum of these columns; empty if the first is, because wrap-up alone is no handle time.
    fn seconds(&mut self, row: &Row, columns: &[Option<usize>]) -> Result<String, Fault> {
        let mut sum = None;
        for column in columns {
            match (row.seconds(self.filled(row, *column))?, sum) {
                (None, None) => break,
                (seconds, _) => sum = Some(sum.unwrap_or(0.0) + seconds.unwrap_or(0.0)),
            }
        }
        Ok(sum.map_or_else(String::new, |sum: f64| sum.to_string()))
    }

    /// A timestamp, or a time of day on the day of `start`.
    fn timestamp(&mut self, row: &Row, column: Option<usize>, start: Written) -> Result<String, Fault> {
        let column = self.filled(row, column);
        let (Some(at), Some(text)) = (column, row.text(column)?) else { return Ok(String::new()) };
        let Ok(ms) = row.time_ms(at) else {
            return row.stamp(at).map(|written| respelled(text, written)).map_err(|problem| row.fault(at, problem));
        };
        let mut local = dates::at(start.clock().date(), ms);
        if start.clock().duration_since(local) > SignedDuration::from_hours(21) {
            local = local.saturating_add(SignedDuration::from_hours(24));
        } else if ms == 0 && local < start.clock() {
            // Reports print midnight for what did not happen.
            return Ok(String::new());
        }
        Ok(spelled(match start {
            Written::Exact(start) => Written::Exact(dates::with_offset(local, start.offset_s)),
            Written::Local(_) => Written::Local(local),
        }))
    }

    /// The outcome in a word that [`ContactRows`] knows, or as it stands.
    fn outcome(&mut self, row: &Row) -> Result<String, Fault> {
        let Some(text) = row.text(self.filled(row, self.columns.outcome))? else { return Ok(String::new()) };
        let is_mapped = OUTCOMES.iter().any(|kind| self.mapping.words(kind).is_some() && self.is(kind, text));
        let by_flag =
            || self.columns.yes_is_served.zip(flag(text)).map(|(served, yes)| if served == yes { "served" } else { "abandoned" });
        let kind = by_flag().or_else(|| headers::outcome_of(&key(text)));
        Ok(kind.filter(|_| !is_mapped).map_or_else(|| text.to_owned(), |kind| self.word(kind)))
    }

    /// A word for this outcome under the mapping.
    fn word(&self, kind: &str) -> String {
        self.mapping.words(kind).and_then(<[String]>::first).map_or(kind, String::as_str).to_owned()
    }

    fn is(&self, kind: &str, word: &str) -> bool {
        self.mapping.words(kind).map_or(word == kind, |words| words.contains(&word.to_lowercase()))
    }
}
