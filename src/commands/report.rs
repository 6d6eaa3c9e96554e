//! `tidegate report`: one of a running node's reports, as a table, as JSON or in a file.

use super::columns::{aligned, printable};
use super::history::{Client, Period, parse};
use super::print_json;
use crate::beside::Beside;
use crate::cli::{Asked, DateOrTime};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use clap::{Args, ValueEnum};
use serde_json::Value;
use std::io::Write;
use std::path::PathBuf;
use tidegate_exchange::moment::Zone;
use tidegate_history::Interval;

/// `tidegate report`.
#[derive(Debug, Args)]
pub struct Report {
    /// What each row is about.
    #[arg(value_enum)]
    subject: Subject,
    #[command(flatten)]
    node: Asked,
    /// Tenant id; needed if there are several.
    #[arg(long)]
    tenant: Option<u32>,
    /// The first day, such as 2026-11-11, or an RFC 3339 time; defaults to the last day.
    #[arg(long, value_name = "DATE")]
    from: Option<DateOrTime>,
    /// The last day, or an RFC 3339 time, which is excluded; defaults to today.
    #[arg(long, value_name = "DATE")]
    to: Option<DateOrTime>,
    /// Time zone of days and intervals, such as Asia/Shanghai; defaults to UTC.
    #[arg(long, allow_hyphen_values = true)]
    zone: Option<Zone>,
    /// Give rows for each interval of this length.
    #[arg(long, value_parser = Interval::ALL.map(|(name, _)| name))]
    interval: Option<String>,
    /// Only this queue.
    #[arg(long, value_name = "NAME")]
    queue: Option<String>,
    /// Only the channel account of this name or number, or those of this kind, such as email.
    #[arg(long, value_name = "NAME")]
    channel: Option<String>,
    /// Only the agent with this id.
    #[arg(long, value_name = "ID")]
    agent: Option<u64>,
    /// Service level threshold, in seconds; defaults to each queue's target.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(0..=30 * 86_400))]
    within: Option<u64>,
    /// Write all columns to a .csv, .xlsx or .json file.
    #[arg(short, long, value_name = "FILE", value_parser = output, conflicts_with = "json")]
    output: Option<(PathBuf, &'static str)>,
    /// Print all columns as JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Subject {
    Queues,
    Agents,
    Channels,
    Stays,
    Responses,
    Tags,
    Overdue,
    Contacts,
}

/// A file, and the format that its name asks for.
fn output(text: &str) -> Result<(PathBuf, &'static str), &'static str> {
    let path = PathBuf::from(text);
    let format = ["csv", "xlsx", "json"].into_iter().find(|end| path.extension().is_some_and(|own| own.eq_ignore_ascii_case(end)));
    Ok((path, format.ok_or("name a .csv, .xlsx or .json file")?))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Text,
    Count,
    Percent,
    Seconds,
    Hours,
}

/// Its key in the report, its headings in English and Chinese, and how it is shown.
type Column = (&'static str, &'static str, &'static str, Unit);

const START: Column = ("start", "start", "时段", Unit::Text);
const QUEUE: [Column; 1] = [("queue", "queue", "技能组", Unit::Text)];
const CHANNEL: [Column; 2] = [("channel", "channel", "渠道", Unit::Text), ("kind", "kind", "类型", Unit::Text)];

const OF_CONTACTS: [Column; 10] = [
    ("contacts", "contacts", "会话数", Unit::Count),
    ("open", "open", "未结束", Unit::Count),
    ("offered", "offered", "请求量", Unit::Count),
    ("answered", "answered", "接通量", Unit::Count),
    ("abandoned", "abandoned", "放弃量", Unit::Count),
    ("service_level", "SL %", "服务水平 %", Unit::Percent),
    ("abandonment", "abandonment %", "放弃率 %", Unit::Percent),
    ("asa_s", "ASA s", "平均等待 秒", Unit::Seconds),
    ("aht_s", "AHT s", "平均处理 秒", Unit::Seconds),
    ("csat", "CSAT %", "满意率 %", Unit::Percent),
];

const OF_AGENTS: [Column; 12] = [
    ("agent", "agent", "坐席", Unit::Text),
    ("name", "name", "姓名", Unit::Text),
    ("offered", "offered", "分配量", Unit::Count),
    ("answered", "answered", "接通量", Unit::Count),
    ("declined", "declined", "拒接", Unit::Count),
    ("missed", "missed", "漏接", Unit::Count),
    ("transfers", "transfers", "转接", Unit::Count),
    ("aht_s", "AHT s", "平均处理 秒", Unit::Seconds),
    ("wrap_up_s", "wrap-up s", "话后处理 秒", Unit::Seconds),
    ("occupancy", "occupancy %", "占用率 %", Unit::Percent),
    ("time_paused_s", "paused h", "小休 小时", Unit::Hours),
    ("csat", "CSAT %", "满意率 %", Unit::Percent),
];

const TAG: [Column; 1] = [("tag", "tag", "标签", Unit::Text)];

const OF_STAYS: [Column; 10] = [
    ("stays", "stays", "入队次数", Unit::Count),
    ("open", "open", "未结束", Unit::Count),
    ("offered", "offered", "请求量", Unit::Count),
    ("answered", "answered", "接通量", Unit::Count),
    ("abandoned", "abandoned", "放弃量", Unit::Count),
    ("missed", "missed", "未回复", Unit::Count),
    ("transferred_out", "transferred", "转出", Unit::Count),
    ("service_level", "SL %", "服务水平 %", Unit::Percent),
    ("asa_s", "ASA s", "平均等待 秒", Unit::Seconds),
    ("aht_s", "AHT s", "平均处理 秒", Unit::Seconds),
];

const OF_RESPONSES: [Column; 8] = [
    ("contacts", "contacts", "会话数", Unit::Count),
    ("unanswered", "unanswered", "未回复", Unit::Count),
    ("awaiting", "awaiting", "待回复", Unit::Count),
    ("first_response_p50_s", "first p50 s", "首次响应 p50 秒", Unit::Seconds),
    ("first_response_p90_s", "first p90 s", "首次响应 p90 秒", Unit::Seconds),
    ("next_response_p50_s", "next p50 s", "后续响应 p50 秒", Unit::Seconds),
    ("resolution_p50_s", "resolution p50 h", "解决时长 p50 小时", Unit::Hours),
    ("resolution_p90_s", "resolution p90 h", "解决时长 p90 小时", Unit::Hours),
];

const CONTACT: [Column; 4] = [
    ("contact", "contact", "会话", Unit::Text),
    ("channel", "channel", "渠道", Unit::Text),
    ("queue", "queue", "技能组", Unit::Text),
    ("agent_name", "agent", "坐席", Unit::Text),
];

const OF_OVERDUE: [Column; 2] = [
    ("unanswered_since", "unanswered since", "待回复起始时间", Unit::Text),
    ("unanswered_open_s", "open h", "服务时间 小时", Unit::Hours),
];

const OF_CONTACT: [Column; 4] = [
    ("began", "began", "开始时间", Unit::Text),
    ("outcome", "outcome", "结果", Unit::Text),
    ("wait_s", "wait s", "等待 秒", Unit::Seconds),
    ("first_response_s", "first response s", "首次响应 秒", Unit::Seconds),
];

pub fn run(args: &Report, lang: Lang) -> Result<(), Failure> {
    let mut query = Period::new(args.from, args.to, args.zone.as_ref())?.report_query()?;
    let client = Client::connect(&args.node.at, &args.node.token_file, args.tenant, lang)?;
    let (tenant, format) = (client.tenant()?, args.output.as_ref().map_or("json", |(_, format)| format));
    query.extend([
        ("interval", args.interval.clone()),
        ("queue", args.queue.clone()),
        ("channel", args.channel.clone()),
        ("agent", args.agent.map(|agent| agent.to_string())),
        ("within_s", args.within.map(|seconds| seconds.to_string())),
        ("format", Some(format.to_owned())),
    ]);
    let (path, mut columns) = match args.subject {
        Subject::Queues => ("reports/queues", [&QUEUE[..], &OF_CONTACTS].concat()),
        Subject::Channels => ("reports/channels", [&CHANNEL[..], &OF_CONTACTS].concat()),
        Subject::Agents => ("reports/agents", OF_AGENTS.to_vec()),
        Subject::Stays => ("reports/stays", [&QUEUE[..], &OF_STAYS].concat()),
        Subject::Responses => ("reports/responses", [&QUEUE[..], &OF_RESPONSES].concat()),
        Subject::Tags => ("reports/tags", [&TAG[..], &OF_RESPONSES].concat()),
        Subject::Overdue => ("reports/overdue", [&CONTACT[..], &OF_OVERDUE].concat()),
        Subject::Contacts => ("reports/contacts", [&CONTACT[..], &OF_CONTACT].concat()),
    };
    if format != "json" {
        // A spreadsheet does not say whether the history is current; a page does.
        client.page(tenant, Vec::new(), 1)?;
    }
    let body = client.bytes(tenant, path, &query)?;
    let report: Value = if format == "json" { parse(&body)? } else { Value::Null };
    client.note_current(report["current"] != false);
    if let Some((file, _)) = &args.output {
        let beside = Beside::new(file)?;
        beside.create()?.write_all(&body).with_context(|| format!("{} cannot be written", file.display()))?;
        return beside.take_place();
    }
    if args.json {
        return print_json(&report);
    }
    if args.interval.is_some() {
        columns.insert(0, START);
    }
    print!("{}", table(&report, &columns, lang));
    Ok(())
}

fn table(report: &Value, columns: &[Column], lang: Lang) -> String {
    let cells = |row: &Value| columns.iter().map(|(key, .., unit)| cell(&row[*key], *unit)).collect::<Vec<_>>();
    let labels = columns.iter().filter(|(.., unit)| *unit == Unit::Text).count();
    let mut rows = vec![columns.iter().map(|(_, english, chinese, _)| lang.say(english, chinese).to_owned()).collect()];
    rows.extend(report["rows"].as_array().into_iter().flatten().map(cells));
    let mut total = cells(&report["total"]);
    total[..labels].fill(String::new());
    total[0].push_str(lang.say("total", "合计"));
    // A list of contacts has nothing to add up.
    if columns[0].0 != CONTACT[0].0 {
        rows.push(total);
    }
    let [from, to, zone] = ["from", "to", "zone"].map(|key| cell(&report[key], Unit::Text));
    format!("{from} {} {to} ({zone})\n\n{}", lang.say("to", "至"), aligned(&rows, labels))
}

fn cell(value: &Value, unit: Unit) -> String {
    match (unit, value.as_f64()) {
        (Unit::Count, Some(count)) => count.to_string(),
        (Unit::Percent, Some(share)) => format!("{:.1}", share * 100.0),
        (Unit::Seconds, Some(seconds)) => format!("{seconds:.1}"),
        (Unit::Hours, Some(seconds)) => format!("{:.2}", seconds / 3_600.0),
        _ => value.as_str().map_or_else(|| "-".to_owned(), printable),
    }
}
