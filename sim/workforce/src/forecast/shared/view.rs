//! A staffing result as notes and two tables, of intervals and of totals, for the terminal and for every file format.

use super::{Input, Say};
use tidegate_exchange::problem::Language;
use tidegate_exchange::table::PLAUSIBLE_HANDLE_S;
use tidegate_plan::staff::{Method, Requirement, Staffed, StaffedInterval, Total};
use tidegate_report::html::visible;

/// A value of a table.
#[derive(Clone, Copy, Debug)]
pub enum Cell<'a> {
    /// No value.
    Empty,
    /// A name.
    Text(&'a str),
    /// An interval's start, as in the JSON.
    Start(&'a str),
    /// A number, with the decimals that people see.
    Number(f64, usize),
    /// A share from 0 to 1.
    Share(f64),
}

/// A column of the intervals.
pub struct Column {
    /// Its name in CSV files, in every language.
    pub key: &'static str,
    /// Its name for people.
    pub name: &'static str,
    /// Its value in one interval.
    pub cell: fn(&StaffedInterval) -> Cell<'_>,
    /// Whether the terminal and the report show it; files have every column.
    pub is_shown: bool,
}

/// See the module.
pub struct View<'a> {
    /// The result.
    pub staffed: &'a Staffed,
    /// What it rests on.
    pub input: &'a Input,
    /// Assumptions and warnings.
    pub notes: Vec<String>,
    /// The columns of the intervals.
    pub columns: Vec<Column>,
    /// The first row names the methods, and the first cell of each row the metric.
    pub totals: Vec<Vec<Cell<'a>>>,
    /// The language of names and notes.
    pub lang: Language,
}

impl Cell<'_> {
    /// For people.
    pub fn shown(self) -> String {
        match self {
            Self::Empty => "-".to_owned(),
            Self::Text(text) => visible(text),
            Self::Start(start) => start.get(..16).unwrap_or(start).replace('T', if start.len() > 16 { " " } else { "T" }),
            Self::Number(number, decimals) => format!("{number:.decimals$}"),
            Self::Share(share) => format!("{:.1} %", share * 100.0),
        }
    }
}

fn count(agents: u32) -> Cell<'static> {
    Cell::Number(agents.into(), 0)
}

fn agents(of: Option<Requirement>) -> Cell<'static> {
    of.map_or(Cell::Empty, |of| count(of.agents))
}

/// A metric that means nothing without contacts.
fn metric<'a>(interval: &StaffedInterval, cell: Cell<'a>) -> Cell<'a> {
    if interval.offered > 0.0 { cell } else { Cell::Empty }
}

impl<'a> View<'a> {
    /// `notes` describe the input; the assumptions and warnings follow them.
    pub fn new(staffed: &'a Staffed, input: &'a Input, mut notes: Vec<String>, lang: Language) -> Self {
        notes.extend(assumptions(staffed, lang));
        notes.extend(super::margin_notes(staffed, lang));
        Self { staffed, input, notes, columns: columns(staffed, lang), totals: totals(staffed, lang), lang }
    }

    /// The result for programs.
    pub fn json(&self) -> serde_json::Result<serde_json::Value> {
        serde_json::to_value(self.staffed).map(|result| self.input.added_to(result))
    }

    /// The shown columns' names and the intervals' cells.
    pub fn shown_intervals(&self) -> Vec<Vec<String>> {
        let columns = || self.columns.iter().filter(|column| column.is_shown);
        let rows = self.staffed.intervals.iter().map(|interval| columns().map(|column| (column.cell)(interval).shown()).collect());
        std::iter::once(columns().map(|column| column.name.to_owned()).collect()).chain(rows).collect()
    }

    /// The totals' cells.
    pub fn shown_totals(&self) -> Vec<Vec<String>> {
        self.totals.iter().map(|row| row.iter().map(|cell| cell.shown()).collect()).collect()
    }
}

fn columns(staffed: &Staffed, lang: Language) -> Vec<Column> {
    let column =
        |key, en, zh, is_shown, cell: fn(&StaffedInterval) -> Cell<'_>| Column { key, name: lang.say(en, zh), cell, is_shown };
    let has_queues = staffed.intervals.iter().any(|of| of.queue != staffed.intervals[0].queue);
    let (has_a, has_simulated) = (staffed.totals.erlang_a.is_some(), staffed.totals.simulated.is_some());
    vec![
        column("queue", "queue", "技能组", has_queues, |of| Cell::Text(&of.queue)),
        column("start", "start", "开始时间", true, |of| Cell::Start(&of.start)),
        column("interval_s", "interval s", "时段长度 秒", false, |of| count(of.interval_s)),
        column("offered", "offered", "来量", true, |of| Cell::Number(of.offered, 1)),
        column("aht_s", "AHT s", "AHT 秒", true, |of| metric(of, Cell::Number(of.aht_s, 0))),
        column("shrinkage", "shrinkage", "损耗率", false, |of| Cell::Share(of.shrinkage)),
        column("agents", "agents", "在岗", true, |of| count(of.agents)),
        column("scheduled", "scheduled", "排班", true, |of| count(of.scheduled)),
        column("service_level", "service level", "服务水平", true, |of| metric(of, Cell::Share(of.service_level))),
        column("occupancy", "occupancy", "占用率", true, |of| metric(of, Cell::Share(of.occupancy))),
        column("abandonment", "abandoned", "放弃率", has_a && staffed.method != Method::ErlangC, |of| {
            metric(of, Cell::Share(of.abandonment))
        }),
        column("mean_wait_s", "mean wait s", "平均等待 秒", false, |of| metric(of, Cell::Number(of.mean_wait_s, 1))),
        column("erlang_c", "Erlang C", "Erlang C", true, |of| count(of.erlang_c.agents)),
        column("erlang_a", "Erlang A", "Erlang A", has_a, |of| agents(of.erlang_a)),
        column("simulated", "simulated", "仿真", has_simulated, |of| agents(of.simulated)),
        column("asa_s", "ASA s", "ASA 秒", shows_asa(staffed), |of| metric(of, Cell::Number(of.asa_s, 1))),
    ]
}

fn shows_asa(staffed: &Staffed) -> bool {
    staffed.options.max_asa_s.is_some() || staffed.options.deferred.is_some()
}

fn totals(staffed: &Staffed, lang: Language) -> Vec<Vec<Cell<'static>>> {
    let all = staffed.totals;
    let methods = [("Erlang C", Some(all.erlang_c)), ("Erlang A", all.erlang_a), (lang.say("simulated", "仿真"), all.simulated)];
    let methods: Vec<(&str, Total)> = methods.into_iter().filter_map(|(name, total)| Some((name, total?))).collect();
    let row = |en, zh, cell: fn(&Total) -> Cell<'static>| -> Vec<Cell<'static>> {
        std::iter::once(Cell::Text(lang.say(en, zh))).chain(methods.iter().map(|(_, total)| cell(total))).collect()
    };
    let mut rows = vec![
        std::iter::once(lang.say("total", "合计")).chain(methods.iter().map(|(name, _)| *name)).map(Cell::Text).collect(),
        row("peak agents", "在岗峰值", |total| count(total.peak_agents)),
        row("peak scheduled", "排班峰值", |total| count(total.peak_scheduled)),
        row("agent hours", "在岗工时", |total| Cell::Number(total.agent_hours, 1)),
        row("scheduled hours", "排班工时", |total| Cell::Number(total.scheduled_hours, 1)),
        row("FTE", "全职人力（FTE）", |total| Cell::Number(total.fte, 1)),
        row("cost", "成本", |total| total.cost.map_or(Cell::Empty, |cost| Cell::Number(cost, 2))),
        row("service level", "服务水平", |total| Cell::Share(total.service_level)),
        row("service level when simulated", "仿真所得服务水平", |total| {
            total.simulated_service_level.map_or(Cell::Empty, Cell::Share)
        }),
        row("occupancy", "占用率", |total| Cell::Share(total.occupancy)),
        row("abandoned", "放弃率", |total| Cell::Share(total.abandonment)),
    ];
    rows.extend(shows_asa(staffed).then(|| row("ASA s", "ASA 秒", |total| Cell::Number(total.asa_s, 1))));
    rows.retain(|row| !row[1..].iter().all(|cell| matches!(cell, Cell::Empty)));
    rows
}

fn assumptions(staffed: &Staffed, lang: Language) -> Vec<String> {
    let pick = |en: String, zh: String| if lang == Language::English { en } else { zh };
    let round = |number: f64| (number * 10.0).round() / 10.0;
    let options = &staffed.options;
    let (level, within_s) = (round(options.service_level * 100.0), round(options.within_s));
    let mut parts = Vec::new();
    if options.deferred.is_some() {
        let hours = round(within_s / 3_600.0);
        parts.push(pick(format!("{level} % within {hours} opening hours"), format!("{hours} 个营业小时内处理 {level} %")));
    } else if !options.ignore_service_level {
        parts.push(pick(format!("{level} % within {within_s} s"), format!("{within_s} 秒内接通 {level} %")));
    }
    if let Some(most) = options.max_asa_s.map(round) {
        parts.push(pick(format!("ASA at most {most} s"), format!("ASA 不超过 {most} 秒")));
    }
    if let Some(most) = options.max_abandonment.map(|most| round(most * 100.0)) {
        parts.push(pick(format!("abandonment at most {most} %"), format!("放弃率不超过 {most} %")));
    }
    if let Some(cap) = options.max_occupancy.map(|cap| round(cap * 100.0)) {
        parts.push(pick(format!("occupancy at most {cap} %"), format!("占用率不超过 {cap} %")));
    }
    if let Some(mean_s) = options.patience_s.map(f64::round) {
        parts.push(pick(format!("patience {mean_s} s"), format!("耐心 {mean_s} 秒")));
    }
    if let Some(chats) = options.concurrency.filter(|chats| *chats > 1) {
        parts.push(pick(format!("{chats} chats at once"), format!("同时接待 {chats} 个会话")));
    }
    let shares = || staffed.intervals.iter().filter(|of| of.offered > 0.0).map(|of| round(of.shrinkage * 100.0));
    let (least, most) = (shares().fold(100.0, f64::min), shares().fold(0.0, f64::max));
    let range = if least < most { format!("{least}–{most}") } else { most.to_string() };
    parts.push(pick(format!("shrinkage {range} %"), format!("损耗率 {range} %")));
    let hours = options.fte_hours;
    parts.push(pick(format!("{hours} h a week per FTE."), format!("每个 FTE 每周 {hours} 小时。")));
    let method = match staffed.method {
        Method::ErlangC => "Erlang C",
        Method::ErlangA => "Erlang A",
        _ => lang.say("the simulation", "仿真"),
    };
    let mut notes = vec![
        format!("{}{}", lang.say("Target: ", "目标："), parts.join(lang.say("; ", "；"))),
        pick(
            format!("The agents column is from {method}; --method changes that."),
            format!("在岗人数取自 {method}；可用 --method 更改。"),
        ),
    ];
    if options.ignore_service_level {
        notes.push(pick(format!("The service level is shown for {within_s} s."), format!("服务水平按 {within_s} 秒计。")));
    }
    if let Some(deferred) = &options.deferred {
        notes.truncate(1);
        let note = lang.say(
            "The work is spread over the opening hours. What arrives while closed is offered at the next opening, and after the last closing at the first.",
            "工作均摊到营业时间内。非营业时间的来量计入下一次开始营业时，最后一次结束后的来量计入第一次。",
        );
        notes.push(note.to_owned());
        if staffed.intervals.iter().any(|interval| interval.erlang_c.agents != interval.agents) {
            notes.push(lang.say("Erlang C handles the work as it arrives.", "Erlang C 则随到随处理。").to_owned());
        }
        notes.extend(deferred.turns.filter(|turns| *turns > 1.0).map(|turns| {
            pick(
                format!("Each conversation has {turns} turns on average. The AHT shown covers them all; the service level is that of the first response."),
                format!("每个会话平均 {turns} 轮。所示 AHT 包含所有轮次；服务水平按首次响应计。"),
            )
        }));
        let backlog = deferred.backlog;
        notes.extend((backlog > 0.0).then(|| match deferred.backlog_days {
            Some(days) => pick(
                format!("The backlog of {backlog} is added to the first {days} open day(s)."),
                format!("积压的 {backlog} 件计入前 {days} 个营业日。"),
            ),
            None => pick(
                format!("The backlog of {backlog} is spread over all open days (--backlog-days)."),
                format!("积压的 {backlog} 件均摊到所有营业日（--backlog-days）。"),
            ),
        }));
    } else if options.within_s >= 3_600.0 {
        let note = lang.say(
            "Contacts are handled as they arrive; for e-mail and tickets, add --deferred.",
            "会话随到随处理；邮件和工单请加 --deferred。",
        );
        notes.push(note.to_owned());
    } else if options.patience_s.is_none() && staffed.total().abandonment <= 0.0 {
        notes.push(
            lang.say("Nobody abandons; give --patience to add Erlang A.", "假定无人放弃；给出 --patience 可加入 Erlang A。")
                .to_owned(),
        );
    }
    let aht_s = staffed.intervals.iter().map(|of| of.offered * of.aht_s).sum::<f64>() / staffed.offered;
    if !PLAUSIBLE_HANDLE_S.contains(&aht_s) {
        let aht_s = round(aht_s);
        notes.push(pick(
            format!("An AHT of {aht_s} s is unusual; if the file has another unit, give it with --unit."),
            format!("{aht_s} 秒的 AHT 并不常见；如果文件使用其他单位，请用 --unit 指明。"),
        ));
    }
    if let n @ 1.. = staffed.intervals_without_aht {
        notes.push(pick(
            format!("{n} interval(s) had contacts but no AHT, and got their queue's average."),
            format!("{n} 个时段有来量但没有 AHT，已采用所在技能组的平均值。"),
        ));
    }
    if let n @ 1.. = staffed.simulation.map_or(0, |simulation| simulation.unsettled_intervals) {
        notes.push(pick(
            format!("The simulation did not settle in {n} interval(s); raise --reps."),
            format!("仿真在 {n} 个时段未收敛；请增大 --reps。"),
        ));
    }
    if staffed.intervals.iter().any(|of| of.interval_s > 3_600) {
        let warning = lang.say(
            "Intervals are longer than an hour: contacts are assumed to arrive evenly, so peaks within them are understaffed.",
            "时段长于一小时：假定来量在时段内均匀分布，因此时段内的高峰会人手不足。",
        );
        notes.push(warning.to_owned());
    }
    notes
}
