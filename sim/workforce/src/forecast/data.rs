//! The Data step: history files that a planner drops or a node supplies, and how each was understood.

use super::describe::add_policy;
use super::doubts::repeated_hour;
use super::node::{fitted_work, history_file};
use super::reading::{Read, Reading, Remedy, UnknownValues, read};
use super::shared::KEPT_DAYS;
use super::{day_of, rounded, weighted};
use crate::command::{Command, file_name};
use crate::context::Context;
use crate::error::{Error, Language, Result, Text, text};
use crate::jobs::{Job, Progress, Succession};
use crate::operation::{Access, File, NoContent, Operation, Request, Upload, delete, get, post, put};
use crate::time::{Day, zone};
use flate2::Compression;
use flate2::read::{GzEncoder, MultiGzDecoder};
use serde::{Deserialize, Serialize};
use std::io::Read as _;
use std::sync::Arc;
use tidegate_handler::{Change, Stored, Versioned};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::run::{Alone, Crew};
use utoipa::ToSchema;

const FILE_KIND: &str = "data-file";
/// A new file pushes out the oldest ones beyond this many, or this size in all.
const KEPT_MAX: usize = 8;
const KEPT_BYTES_MAX: usize = 16 << 20;
const UNPACKED_BYTES_MAX: u64 = 64 << 20;
/// A node's history is compressed above this size.
const PLAIN_BYTES_MAX: usize = 1 << 20;
const WEEKS_MAX: u16 = 53;
const CHART_DAYS_MAX: i64 = 371;
const TOPIC: &str = "data";

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("data", list).named("listWorkforceData", "List the history files").lists("files"),
        post("data", upload)
            .named("uploadWorkforceData", "Upload a history file")
            .says("CSV, XLSX or Parquet, with volumes by interval or one row per contact. The job's result has its `id`.")
            .query("name", "The file's name.")
            .query("zone", "The IANA time zone of the centre's clock.")
            .audited("workforce.data.upload"),
        post("data/history", take_history)
            .named("takeWorkforceHistory", "Make a history file of the node's own history")
            .says("It ends with yesterday. The job's result has its `id`.")
            .audited("workforce.data.history")
            .on_node(),
        get("history", download_history)
            .named("downloadWorkforceHistory", "Download the node's own history, with each queue's channels and work")
            .says("A CSV file of volumes by interval. It has no rows if no contact asked for an agent.")
            .query("zone", "The IANA time zone of the centre's clock.")
            .query("from", "The first day.")
            .query("to", "The last day. Of today it gives the whole intervals.")
            .query("interval_min", "The length of an interval: 5, 15, 30 (the default) or 60.")
            .access(Access::Approve)
            .heavy()
            .on_node(),
        get("data/{id}", show).named("getWorkforceData", "Show how a history file was understood").with_revision(),
        put("data/{id}", correct)
            .named("correctWorkforceData", "Read a history file with other options")
            .audited("workforce.data.correct"),
        delete("data/{id}", remove).named("deleteWorkforceData", "Delete a history file").audited("workforce.data.delete"),
        get("data/{id}/file", download).named("downloadWorkforceData", "Download a history file"),
    ]
}

/// A history file's record; its bytes are another.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Data {
    pub(super) name: String,
    pub(super) is_from_node: bool,
    bytes: usize,
    created_ms: i64,
    created_by: String,
    pub(super) reading: Reading,
    pub(super) found: Found,
    notes: Vec<Text>,
    details: Vec<Text>,
    problems: Vec<Text>,
}

impl Stored for Data {
    const KIND: &'static str = "data";
    const COUNT_MAX: usize = 2 * KEPT_MAX;
}

/// What a file holds.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceDataFound)]
pub(super) struct Found {
    /// Whether each row is a contact instead of an interval.
    is_call_log: bool,
    /// The format of an interval file.
    format: Option<String>,
    columns: Vec<Column>,
    remedies: Vec<Remedy>,
    /// Null unless the file is refused for them.
    unknown_values: Option<UnknownValues>,
    /// Empty if the file is refused.
    queues: Vec<Queue>,
    first: Option<Day>,
    pub(super) last: Option<Day>,
    /// The days of each queue's `daily`: at most the last 371.
    days: Vec<Day>,
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceDataColumn)]
struct Column {
    /// As in the file; empty without a header.
    header: String,
    /// The name by which `map` finds it.
    name: String,
    /// What it is used as; null if it is ignored.
    role: Option<String>,
    /// What the bare number 1 stands for, if the header, the format or `unit` says so.
    unit_ms: Option<u32>,
    examples: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceDataQueue)]
struct Queue {
    name: String,
    interval_s: u32,
    /// Days with data.
    days: usize,
    offered: f64,
    aht_s: Option<f64>,
    /// Contacts by day; null where less than half the day is known.
    daily: Vec<Option<f64>>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceDataSummary)]
struct Summary {
    id: String,
    name: String,
    is_from_node: bool,
    is_readable: bool,
    /// The time zone in which it is read.
    zone: String,
    first: Option<Day>,
    last: Option<Day>,
    created_ms: i64,
    created_by: String,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceDataList)]
struct List {
    /// Newest first.
    files: Vec<Summary>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceData)]
struct Shown {
    summary: Summary,
    revision: u64,
    reading: Reading,
    /// What cell values stand for, such as `Direction:Inc=inbound`.
    values: Vec<String>,
    /// Whether a call log's contacts are chats, of which an agent may have several.
    chat: bool,
    found: Found,
    /// The rows that were used, and what was assumed.
    notes: Vec<String>,
    /// The file's format, and everything that was inferred or ignored.
    details: Vec<String>,
    /// Why the file is refused.
    problems: Vec<String>,
    command: Command,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceHistoryRequest)]
struct HistoryRequest {
    /// The IANA time zone of the centre's clock.
    zone: String,
    /// 2 to 53; 12 by default.
    weeks: Option<u16>,
    /// 15, 30 (the default) or 60.
    interval_min: Option<u32>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceDataCorrection)]
struct Correction {
    revision: u64,
    reading: Reading,
    /// What cell values stand for, such as `Direction:Inc=inbound`. By default they stay as they are.
    values: Option<Vec<String>>,
    /// Whether a call log's contacts are chats. By default it stays as it is.
    chat: Option<bool>,
}

/// The result of a job that stored something.
#[derive(Serialize)]
pub(super) struct Made {
    pub(super) id: String,
}

/// Lines that were written in each language.
pub(super) fn texts(lines: impl Fn(Language) -> Vec<String>) -> Vec<Text> {
    let pairs = lines(Language::English).into_iter().zip(lines(Language::Chinese));
    pairs.map(|(en, zh)| Text { en: en.trim().to_owned(), zh: zh.trim().to_owned() }).collect()
}

pub(super) fn said(cx: &Context, texts: &[Text]) -> Vec<String> {
    texts.iter().map(|text| text.get(cx.language).to_owned()).collect()
}

/// Records whose keys are numbers.
pub(super) fn newest_first<T: Stored>(cx: &Context) -> Result<Vec<Versioned<T>>> {
    let mut all = cx.store.list::<T>()?;
    all.sort_by_key(|record| std::cmp::Reverse(record.key.parse::<u64>().unwrap_or(0)));
    Ok(all)
}

fn gone() -> Error {
    Error::not_found(text!("This history file is no longer kept; add it again", "该历史数据文件已不再保留；请重新添加"))
}

pub(super) fn require(cx: &Context, id: &str) -> Result<Versioned<Data>> {
    cx.store.get::<Data>(id)?.ok_or_else(gone)
}

fn bytes_of(cx: &Context, id: &str) -> Result<Arc<[u8]>> {
    Ok(cx.store.bytes(FILE_KIND, id)?.ok_or_else(gone)?.bytes)
}

/// The queues of a file, which must be readable.
pub(super) fn history(cx: &Context, data: &Versioned<Data>, is_cancelled: &dyn Fn() -> bool) -> Result<Read> {
    read_keeping(cx, data, KEPT_DAYS, is_cancelled)
}

/// The same, with so many of a call log's latest days.
pub(super) fn read_keeping(cx: &Context, data: &Versioned<Data>, days: usize, is_cancelled: &dyn Fn() -> bool) -> Result<Read> {
    let read = read(&data.value.name, bytes_of(cx, &data.key)?, &data.value.reading, days, is_cancelled)?;
    if read.problems.is_empty() {
        return Ok(read);
    }
    Err(Error::refused(text!(
        "The history file cannot be read; correct it in the Data step",
        "无法读取历史数据文件；请在“数据”步骤中更正"
    )))
}

impl Data {
    /// Reads the file, and keeps what was found.
    fn examine(&mut self, bytes: Arc<[u8]>, progress: &Progress) -> Result<()> {
        progress.stage(text!("Reading the file", "正在读取文件"));
        let read = read(&self.name, bytes, &self.reading, 1, &|| progress.stopped())?;
        let all_days = || read.queues.iter().flat_map(|(series, _)| series.days.keys().copied());
        let (first, last) = (all_days().min(), all_days().max());
        let charted = first.zip(last).into_iter().flat_map(|(first, last)| first.0.max(last.0 + 1 - CHART_DAYS_MAX)..=last.0);
        let charted: Vec<DayNumber> = charted.map(DayNumber).collect();
        let queues = read.queues.iter().map(|(series, handled)| Queue {
            name: series.id.clone(),
            interval_s: series.step_s,
            days: series.days.len(),
            offered: rounded(series.days.values().flatten().filter(|contacts| contacts.is_finite()).sum()),
            aht_s: weighted(handled.iter().filter(|of| of.1 > 0.0).map(|(_, contacts, handle_s)| (*contacts, handle_s / contacts))),
            daily: charted.iter().map(|day| series.total(*day).map(rounded)).collect(),
        });
        let queues = queues.collect();
        self.notes = texts(|language| read.input.lines(language));
        self.notes.extend(read.doubts.iter().cloned().chain(read.repeated_hours.iter().copied().map(repeated_hour)));
        self.details = texts(|language| read.understood.iter().flat_map(|understood| understood.lines(language)).collect());
        self.problems = read.problems;
        let columns = read.columns.into_iter();
        self.found = Found {
            is_call_log: read.is_call_log,
            format: read.dialect.map(|dialect| dialect.name().to_owned()),
            columns: columns
                .map(|of| Column { header: of.header, name: of.name, role: of.role, unit_ms: of.unit_ms, examples: of.examples })
                .collect(),
            remedies: read.remedies,
            unknown_values: read.unknown,
            queues,
            first: first.map(day_of),
            last: last.map(day_of),
            days: charted.into_iter().map(day_of).collect(),
        };
        progress.check()
    }

    /// The arguments with which `tidegate forecast` reads it.
    pub(super) fn args(&self) -> Vec<String> {
        ["forecast".to_owned(), self.name.clone()].into_iter().chain(self.reading.args()).collect()
    }

    fn summary(&self, id: &str) -> Summary {
        Summary {
            id: id.to_owned(),
            name: self.name.clone(),
            is_from_node: self.is_from_node,
            is_readable: self.problems.is_empty(),
            zone: self.reading.zone.clone(),
            first: self.found.first,
            last: self.found.last,
            created_ms: self.created_ms,
            created_by: self.created_by.clone(),
        }
    }
}

fn deletion(cx: &Context, data: &Versioned<Data>) -> Result<Vec<Change>> {
    let file = cx.store.bytes(FILE_KIND, &data.key)?.map(|file| Change::delete_bytes(FILE_KIND, &data.key, file.revision));
    Ok(file.into_iter().chain([Change::delete::<Data>(&data.key, data.revision)]).collect())
}

fn add(cx: &Context, progress: &Progress, name: String, bytes: Vec<u8>, zone: &str, is_from_node: bool) -> Result<Made> {
    let mut data = Data {
        name,
        is_from_node,
        bytes: bytes.len(),
        created_ms: cx.now_ms,
        created_by: cx.caller.name.clone(),
        reading: Reading::in_zone(zone),
        found: Found::default(),
        notes: Vec::new(),
        details: Vec::new(),
        problems: Vec::new(),
    };
    data.examine(bytes.as_slice().into(), progress)?;
    let id = cx.store.next_id("data")?.to_string();
    let (mut changes, mut kept_bytes) = (Vec::new(), data.bytes);
    for (newer, old) in (1..).zip(newest_first::<Data>(cx)?) {
        kept_bytes += old.value.bytes;
        if newer >= KEPT_MAX || kept_bytes > KEPT_BYTES_MAX {
            changes.extend(deletion(cx, &old)?);
        }
    }
    changes.extend([Change::put(&id, 0, &data)?, Change::put_bytes(FILE_KIND, &id, 0, bytes)]);
    cx.store.commit(changes)?;
    Ok(Made { id })
}

fn upload(cx: &Context, request: &Request, Upload(bytes): Upload) -> Result<Job> {
    let (name, zone_name) = (file_name(&request.required::<String>("name")?), request.required::<String>("zone")?);
    zone("zone", &zone_name).map_err(|error| Error::parameter("zone", error.text))?;
    cx.spawn_as(Succession::Adds, TOPIC, move |cx: &Context, progress: &Progress| {
        // What is not gzip gives an error at once; the reader says what is wrong with it.
        let unpacked = std::io::copy(&mut MultiGzDecoder::new(bytes.as_slice()).take(UNPACKED_BYTES_MAX + 1), &mut std::io::sink());
        if unpacked.is_ok_and(|bytes| bytes > UNPACKED_BYTES_MAX) {
            let mib = UNPACKED_BYTES_MAX >> 20;
            return Err(Error::limit(text!(
                "The file unpacks to more than {mib} MiB; export fewer weeks",
                "文件解压后超过 {mib} MiB；请减少导出的周数"
            )));
        }
        add(cx, progress, name, bytes, &zone_name, false)
    })
}

fn take_history(cx: &Context, _: &Request, body: HistoryRequest) -> Result<Job> {
    let (rules, weeks, minutes) = (zone("/zone", &body.zone)?, body.weeks.unwrap_or(12), body.interval_min.unwrap_or(30));
    if !(2..=WEEKS_MAX).contains(&weeks) {
        return Err(Error::invalid("/weeks", text!("Choose 2 to {WEEKS_MAX} weeks", "请选择 2 到 {WEEKS_MAX} 周")));
    }
    if ![15, 30, 60].contains(&minutes) {
        return Err(Error::invalid("/interval_min", text!("Choose 15, 30 or 60 minutes", "请选择 15、30 或 60 分钟")));
    }
    cx.spawn(TOPIC, move |cx: &Context, progress: &Progress| {
        progress.stage(text!("Counting contacts", "正在统计会话"));
        let today = Day::of(cx.now_ms, &rules);
        let described = fitted_work(cx.centre()?, today, &rules, progress)?;
        let days = (today.plus(-7 * i32::from(weeks)), today);
        let file = history_file(cx.centre()?, days, minutes * 60, &rules, Some(&described))?.ok_or_else(|| {
            Error::refused(text!(
                "No contact asked for an agent in the {weeks} weeks before today; drop an export from another system instead",
                "今天之前的 {weeks} 周内没有会话请求人工；请改为上传其他系统导出的文件"
            ))
        })?;
        let name = format!("history-{}.csv", today.plus(-1));
        if file.len() <= PLAIN_BYTES_MAX {
            return add(cx, progress, name, file, &body.zone, true);
        }
        let mut packed = Vec::new();
        GzEncoder::new(file.as_slice(), Compression::fast()).read_to_end(&mut packed).map_err(Error::internal)?;
        add(cx, progress, name + ".gz", packed, &body.zone, true)
    })
}

fn download_history(cx: &Context, request: &Request) -> Result<File> {
    let rules = zone("zone", &request.required::<String>("zone")?).map_err(|error| Error::parameter("zone", error.text))?;
    let minutes = request.optional::<u32>("interval_min")?.unwrap_or(30);
    if ![5, 15, 30, 60].contains(&minutes) {
        return Err(Error::parameter("interval_min", text!("Choose 5, 15, 30 or 60 minutes", "请选择 5、15、30 或 60 分钟")));
    }
    let today = Day::of(cx.now_ms, &rules);
    let end = request.required::<Day>("to")?.min(today).plus(1);
    let first = request.required::<Day>("from")?.min(end);
    let mut described = fitted_work(cx.centre()?, end.min(today), &rules, &Alone)?;
    add_policy(cx, described.iter_mut().map(|(name, of)| (name.as_str(), of.channel.as_str(), &mut of.work)))?;
    let file = history_file(cx.centre()?, (first, end), minutes * 60, &rules, Some(&described))?;
    Ok(File::new("history.csv", "text/csv; charset=utf-8", file.unwrap_or_default()))
}

fn correct(cx: &Context, request: &Request, mut body: Correction) -> Result<Job> {
    body.reading.values = body.values.clone().unwrap_or_default();
    body.reading.options()?;
    let Versioned { key, revision, value: mut data } = require(cx, request.param("id"))?;
    if revision != body.revision {
        return Err(Error::stale());
    }
    body.reading.values = body.values.unwrap_or(data.reading.values);
    body.reading.chat = body.chat.unwrap_or(data.reading.chat);
    data.reading = body.reading;
    cx.spawn(TOPIC, move |cx: &Context, progress: &Progress| {
        data.examine(bytes_of(cx, &key)?, progress)?;
        cx.store.put(&key, revision, &data)?;
        Ok(Made { id: key })
    })
}

fn list(cx: &Context, _: &Request) -> Result<List> {
    Ok(List { files: newest_first::<Data>(cx)?.iter().map(|data| data.value.summary(&data.key)).collect() })
}

fn show(cx: &Context, request: &Request) -> Result<Shown> {
    let Versioned { key, revision, value: mut data } = require(cx, request.param("id"))?;
    Ok(Shown {
        summary: data.summary(&key),
        revision,
        notes: said(cx, &data.notes),
        details: said(cx, &data.details),
        problems: said(cx, &data.problems),
        command: Command::new(data.args()).file(&data.name, format!("data/{key}/file")),
        values: std::mem::take(&mut data.reading.values),
        chat: std::mem::take(&mut data.reading.chat),
        reading: data.reading,
        found: data.found,
    })
}

fn download(cx: &Context, request: &Request) -> Result<File> {
    let data = require(cx, request.param("id"))?;
    Ok(File::new(&data.value.name, "application/octet-stream", bytes_of(cx, &data.key)?.to_vec()))
}

fn remove(cx: &Context, request: &Request) -> Result<NoContent> {
    cx.store.commit(deletion(cx, &require(cx, request.param("id"))?)?)?;
    Ok(NoContent)
}
