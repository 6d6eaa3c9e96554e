//! A drill's result for people: the same sentences and tables in the terminal and on the page, which adds the curves.

use crate::commands::columns::aligned;
use crate::say::Lang;
use serde_json::Value;
use tidegate_drill::{Interval, Knee, Latency, Report, Script, WebLoad};
use tidegate_report::Language;
use tidegate_report::blocks::{self, paragraph};
use tidegate_report::html::{Html, visible_name};
use tidegate_report::page::Page;
use tidegate_report::picture::rates;
use tidegate_report::words::Words;

/// A drill whose own customers start this late measures itself as much as the node.
const LAG_MAX_MS: f64 = 100.0;

struct Table {
    caption: &'static str,
    /// The heads first.
    rows: Vec<Vec<String>>,
}

impl Table {
    /// `heads` are separated by `|`.
    fn new(caption: &'static str, heads: &str, rows: impl IntoIterator<Item = Vec<String>>) -> Self {
        Self { caption, rows: [heads.split('|').map(str::to_owned).collect()].into_iter().chain(rows).collect() }
    }
}

/// What is shown.
pub struct Shown {
    title: String,
    sentences: Vec<String>,
    tables: Vec<Table>,
    pictures: Html,
}

pub fn announcement(script: &Script, lang: Lang) -> String {
    let (customers, agents, length_s) = (script.customers(), script.agents(), script.length().as_secs_f64());
    let peak = script.peak_per_s();
    match lang {
        Lang::En => format!("{customers} customers and {agents} agents over {length_s:.0} s; {peak:.0} a second at the peak"),
        Lang::Zh => format!("{customers} 位客户、{agents} 名坐席，历时 {length_s:.0} 秒；峰值每秒 {peak:.0} 位"),
    }
}

fn row<T: ToString>(name: &str, cells: impl IntoIterator<Item = T>) -> Vec<String> {
    [name.to_owned()].into_iter().chain(cells.into_iter().map(|cell| cell.to_string())).collect()
}

fn yes(holds: bool, lang: Lang) -> String {
    if holds { lang.say("yes", "是") } else { lang.say("NO", "否") }.to_owned()
}

/// Goodput beside the offered load, over an axis.
fn picture(title: &str, axis: &str, points: &[(f64, [f64; 2])], lang: Lang) -> Html {
    let names = [lang.say("admitted within 1 s", "1 秒内接入"), lang.say("offered", "到达")];
    let reading = lang.say(
        "Customers a second. Where the lines part, the node refuses or delays newcomers.",
        "每秒客户数。两条线分开之处，节点开始拒绝或延迟新客户。",
    );
    blocks::figure(title, Html::text(reading), rates((title, reading), axis, names, points))
}

fn saturation(mut rates: Vec<[f64; 2]>, lang: Lang) -> Html {
    rates.sort_by(|a, b| a[1].total_cmp(&b[1]));
    let points: Vec<_> = rates.into_iter().map(|rates| (rates[1], rates)).collect();
    picture(lang.say("Saturation curve", "饱和曲线"), lang.say("offered a second", "每秒到达"), &points, lang)
}

/// Errors and differences, each in a line.
fn faults(report: &Report, lang: Lang) -> Vec<String> {
    let errors = report.load.errors.iter().map(|(error, count)| format!("{} {error} × {count}", lang.say("Error:", "错误：")));
    let differences = report.ledger.differences.iter().take(10);
    let differences = differences.map(|one| format!("{} {}", lang.say("Difference:", "差异："), serde_json::json!(one)));
    errors.chain(differences).collect()
}

fn lag_warning(lang: Lang) -> String {
    lang.say(
        "The drill itself started customers late. Give it cores of its own before you judge the node's latency.",
        "演练程序自身未能按时发起客户。请先为它分配独立的 CPU 核，再评判节点的延迟。",
    )
    .to_owned()
}

/// What the browsers did, and how far the prediction holds.
fn coverage(report: &Report, lang: Lang) -> Vec<String> {
    let say = |en: String, zh: String| if lang == Lang::En { en } else { zh };
    let WebLoad {
        returning,
        sessions_in_hello: in_hello,
        sessions_by_post: by_post,
        downloaded,
        not_modified,
        cached,
        queries,
        failed,
        ..
    } = report.load.web;
    let requests = downloaded + not_modified + queries + failed;
    let mut sentences = Vec::new();
    sentences.extend((in_hello + by_post + requests > 0).then(|| {
        say(
            format!(
                "Browsers opened {in_hello} sessions in hello and {by_post} by POST; {returning} visitors were returning. \
                 Of {requests} other requests, {not_modified} got 304 and {failed} failed; caches saved {cached} more."
            ),
            format!(
                "浏览器在 hello 中建立了 {in_hello} 个会话，通过 POST 建立了 {by_post} 个；{returning} 位是回访客户。\
                 其他 {requests} 个请求中，{not_modified} 个得到 304，{failed} 个失败；缓存另省去 {cached} 个。"
            ),
        )
    }));
    sentences.extend(report.rush_at_s.map(|at_s| {
        let (open, pages) = (report.load.rush_pages_open, report.load.rush.offered);
        say(
            format!("The rush began {at_s:.0} s into the scenario, with {open} of {pages} pages connected."),
            format!("集中进线开始于场景的第 {at_s:.0} 秒，{pages} 个页面中有 {open} 个已连接。"),
        )
    }));
    let (not_played, not_predicted) = (report.not_played.join(", "), report.not_predicted.join(", "));
    sentences.extend((!not_played.is_empty()).then(|| {
        say(format!("Left out of the drill and the prediction: {not_played}."), format!("演练和预测均未使用：{not_played}。"))
    }));
    sentences.extend((!not_predicted.is_empty()).then(|| {
        say(
            format!("The prediction is not judged, because it does not cover: {not_predicted}."),
            format!("预测未涵盖以下情况，因此不作评判：{not_predicted}。"),
        )
    }));
    sentences
}

fn arrivals(report: &Report, lang: Lang) -> Table {
    let counts = |name, of: &Interval| row(name, [of.offered, of.admitted, of.refused, of.retried, of.turned_away]);
    let rush = report.rush_at_s.map(|_| counts(lang.say("in the rush", "集中进线"), &report.load.rush));
    Table::new(
        lang.say("Arrivals", "到达"),
        lang.say("customers|offered|admitted|ever refused|retried|turned away", "客户|到达|接入|曾被拒绝|曾重试|未能接入"),
        [counts(lang.say("all", "全部"), &report.load.total)].into_iter().chain(rush),
    )
}

pub fn of_run(report: &Report, killed: Option<(usize, f64)>, lang: Lang) -> Shown {
    let Report { load, ledger, scale, speed, shard: (shard, shards), .. } = report;
    let contacts: u64 = ledger.drill.values().map(|totals| totals.contacts).sum();
    let (differing, counter, ended) = (ledger.differing, ledger.counter, ledger.exits.values().sum::<u64>());
    let (offered, admitted, prompt, unanswered) = (load.total.offered, load.total.admitted, load.total.prompt, load.unanswered);
    let (unacknowledged, lost, lost_messages) = (ledger.unacknowledged, ledger.lost, ledger.lost_messages);
    let say = |en: String, zh: String| if lang == Lang::En { en } else { zh };
    let mut sentences = vec![
        if ledger.agree {
            say(format!("The ledgers agree on all {contacts} contacts."), format!("两份账目在全部 {contacts} 个会话上一致。"))
        } else {
            say(
                format!("The ledgers DIFFER on {differing} conversations. The node began {counter} contacts and ended {ended}."),
                format!("两份账目在 {differing} 个对话上不一致。节点开始了 {counter} 个会话，结束了 {ended} 个。"),
            )
        },
        say(
            format!("Lost after an acknowledgement: {lost} contacts and {lost_messages} messages."),
            format!("确认后丢失：{lost} 个会话、{lost_messages} 条消息。"),
        ),
        say(
            format!("Scale {scale}, speed {speed}, shard {shard}/{shards}."),
            format!("规模 {scale}，倍速 {speed}，分片 {shard}/{shards}。"),
        ),
        say(
            format!(
                "Of {offered} arrivals, {admitted} were admitted, {prompt} within a second (retries included). {unanswered} attempts got no answer."
            ),
            format!(
                "{offered} 次到达中，{admitted} 次被接入，{prompt} 次在 1 秒内接入（含重试）。{unanswered} 次尝试没有得到响应。"
            ),
        ),
    ];
    sentences.extend(killed.map(|(node, at_s)| {
        say(
            format!("The leader, node {node}, was killed after {at_s:.1} s."),
            format!("主节点（节点 {node}）在第 {at_s:.1} 秒被强制终止。"),
        )
    }));
    sentences.extend((ledger.cut_calls > 0).then(|| {
        let cut = ledger.cut_calls;
        say(
            format!("{cut} waiting calls were cut off when their node died, and are recorded as failed."),
            format!("{cut} 通排队中的电话因所在节点宕机而中断，已记录为 failed。"),
        )
    }));
    sentences.extend((unacknowledged > 0).then(|| {
        say(
            format!("{unacknowledged} contacts began without an acknowledgement, and were found in their transcripts."),
            format!("{unacknowledged} 个会话已开始但未得到确认，已通过会话记录查明。"),
        )
    }));
    sentences.extend(coverage(report, lang));
    sentences.extend((load.lag.p99_ms > LAG_MAX_MS).then(|| lag_warning(lang)));
    sentences.extend(faults(report, lang));

    let ledgers = ledger.drill.iter().zip(ledger.node.values()).map(|((channel, drill), node)| {
        let pairs = [(drill.contacts, node.contacts), (drill.served, node.served), (drill.messages, node.messages)];
        let refusals = load.refusals.get(channel).unwrap_or(&0).to_string();
        row(channel.name(), pairs.map(|(drill, node)| format!("{drill} / {node}")).into_iter().chain([refusals]))
    });
    let latency = |name, of: &Latency| row(name, [of.p50_ms, of.p99_ms, of.max_ms].map(|ms| format!("{ms:.1}")));
    let latencies = [
        latency(lang.say("admission", "接入"), &load.admission),
        latency(lang.say("agents' actions", "坐席操作"), &load.agents),
        latency(lang.say("the drill's own lag", "演练自身的滞后"), &load.lag),
    ];
    let predictions = report.prediction.iter().map(|one| {
        let (name, times) = match one.metric {
            "offered" => (lang.say("asked for an agent", "请求人工"), 1.0),
            "served" => (lang.say("served", "已服务"), 1.0),
            "abandoned" => (lang.say("abandoned", "已放弃"), 1.0),
            "contained" => (lang.say("contained by AI", "AI 独立解决"), 1.0),
            "service_level" => (lang.say("service level, %", "服务水平，%"), 100.0),
            _ => (lang.say("mean wait, s", "平均等待，秒"), 1.0),
        };
        let values = [one.measured, one.predicted, one.range[0], one.range[1], one.scenario];
        let [measured, mean, low, high, scenario] = values.map(|value| format!("{:.0}", value * times));
        let within = if report.not_predicted.is_empty() { yes(one.within, lang) } else { "–".to_owned() };
        row(name, [measured, mean, format!("{low} – {high}"), within, scenario])
    });
    let tables = vec![
        arrivals(report, lang),
        Table::new(
            lang.say("Ledgers: drill / node", "账目：演练 / 节点"),
            lang.say("channel|contacts|served|messages|refusals", "渠道|会话|已服务|消息|拒绝"),
            ledgers,
        ),
        Table::new(lang.say("Latency, ms", "延迟，毫秒"), lang.say("of|p50|p99|max", "项目|p50|p99|最大"), latencies),
        Table::new(
            lang.say("Prediction for the admitted customers, in scenario time", "对已接入客户的预测（按场景时间）"),
            lang.say("metric|node|simulator|90 % range|within|scenario's mean", "指标|节点|仿真|90 % 区间|在区间内|场景均值"),
            predictions,
        ),
    ];

    let width_s = load.interval_s as f64;
    let point = |(at, one): (usize, &Interval)| {
        let (from_s, until_s) = (at as f64 * width_s, ((at + 1) as f64 * width_s).min(report.length_s));
        (from_s.midpoint(until_s), [one.prompt, one.offered].map(|count| count as f64 / (until_s - from_s).max(1.0)))
    };
    let points: Vec<_> = load.intervals.iter().enumerate().map(point).collect();
    let over_time = picture(lang.say("Load over time", "负载随时间的变化"), lang.say("seconds", "秒"), &points, lang);
    let pictures = [over_time, saturation(points.iter().map(|point| point.1).collect(), lang)].into_iter().collect();
    Shown { title: title(&report.scenario, lang), sentences, tables, pictures }
}

fn title(scenario: &str, lang: Lang) -> String {
    format!("{}{}", lang.say("Drill: ", "演练："), visible_name(scenario))
}

pub fn of_search(knee: &Knee, lang: Lang) -> Shown {
    let verdict = match (knee.knee_per_s, lang) {
        (Some(rate), Lang::En) => format!("The knee is at about {rate:.0} customers a second."),
        (Some(rate), Lang::Zh) => format!("拐点约为每秒 {rate:.0} 位客户。"),
        _ if knee.steps.iter().all(|step| step.kept_up) => lang
            .say("The node kept up at every step. Raise --scale or --steps.", "节点在每一级都跟得上。请调高 --scale 或 --steps。")
            .into(),
        _ => lang.say("The node fell behind at the first step. Lower --scale.", "节点在第一级就跟不上。请调低 --scale。").into(),
    };
    let mut sentences = vec![verdict];
    sentences.extend(knee.steps.iter().any(|step| step.report.load.lag.p99_ms > LAG_MAX_MS).then(|| lag_warning(lang)));
    sentences.extend(knee.steps.iter().flat_map(|step| faults(&step.report, lang)));
    let rows = knee.steps.iter().map(|step| {
        let load = &step.report.load;
        let refusals = load.refusals.values().sum::<u64>() as f64;
        let numbers =
            [step.offered_per_s, step.goodput_per_s, refusals, load.admission.p99_ms, load.agents.p99_ms, load.lag.p99_ms];
        let verdicts = [yes(step.kept_up, lang), yes(step.report.ledger.agree, lang)];
        row(&format!("{:.2}", step.factor), numbers.map(|number| format!("{number:.0}")).into_iter().chain(verdicts))
    });
    let heads = lang.say(
        "× peak|offered/s|goodput/s|refusals|admission|agents|lag|kept up|ledgers agree",
        "峰值倍数|每秒到达|每秒有效接入|拒绝|接入|坐席|滞后|跟得上|账目一致",
    );
    let tables = vec![Table::new(lang.say("Steps, with p99 latencies in ms", "各级负载（延迟为 p99，毫秒）"), heads, rows)];
    let pictures = saturation(knee.steps.iter().map(|step| [step.goodput_per_s, step.offered_per_s]).collect(), lang);
    Shown { title: title(knee.steps.first().map_or("", |step| &step.report.scenario), lang), sentences, tables, pictures }
}

impl Shown {
    pub fn text(&self) -> String {
        let tables = self.tables.iter().map(|table| format!("\n{}\n{}", table.caption, aligned(&table.rows, 1)));
        format!("{}\n{}\n{}", self.title, self.sentences.join("\n"), tables.collect::<String>())
    }

    pub fn page(self, data: &Value, lang: Lang) -> String {
        let mut main: Html = self.sentences.iter().map(|sentence| paragraph(Html::text(sentence))).collect();
        main.line(self.pictures);
        for Table { caption, rows } in self.tables {
            let mut rows = rows.iter().map(|row| row.iter().map(|cell| Html::text(cell)).collect::<Vec<_>>());
            let heads = rows.next().unwrap_or_default();
            let rows = rows.map(|mut cells| (cells.remove(0), cells)).collect();
            main.line(blocks::Table { caption: Html::text(caption), heads, rows, ..blocks::Table::default() }.html(caption));
        }
        let words = Words::new(if lang == Lang::En { Language::English } else { Language::Chinese });
        let (header, data) = (Html::element("h1", &self.title), data.to_string());
        Page { title: &self.title, header, main, footer: Html::new(), data: Some(&data) }.to_html(&words)
    }
}
