//! Each queue's work, as an interval file states it or a call log shows it, and the words for it.

use super::Say;
use std::collections::BTreeMap;
use tidegate_exchange::Channel;
use tidegate_exchange::problem::Language;
use tidegate_plan::backtest::BacktestError;
use tidegate_plan::staff::{Pooled, Staffed};
use tidegate_plan::{AgentModel, Work, logged_queues};
use tidegate_sim::calibrate::History;
use tidegate_sim::run::Crew;

/// What is known of one queue beside its volumes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Description {
    /// Empty if unknown.
    pub channel: String,
    /// Its work.
    pub work: Work,
    /// How days and intervals vary, if the file is a forecast that says so.
    pub variation: [f64; 2],
}

/// By the queue's name.
pub type Descriptions = BTreeMap<String, Description>;

impl Description {
    /// From a queue's channel and the cells of its work. The error names the column that is not valid.
    pub fn of_cells(queue: &str, channel: &str, cells: &[(&str, String)], lang: Language) -> Result<Self, String> {
        let invalid = |column: &str| {
            let remedy = lang.say("this value is not valid; correct it, or empty the column", "取值无效；请更正，或清空该列");
            format!("{queue}: {column}: {remedy}")
        };
        let cv = |column| cells.iter().find(|(name, _)| *name == column).and_then(|(_, text)| text.parse().ok());
        Ok(Self {
            channel: channel.to_owned(),
            work: on_channel(Work::from_cells(cells).map_err(invalid)?, super::channel_of(queue, channel)),
            variation: ["day_cv", "interval_cv"].map(|column| cv(column).filter(|cv| (0.0..=3.0).contains(cv)).unwrap_or(0.0)),
        })
    }
}

/// Work with what its channel implies.
pub fn on_channel(work: Work, channel: Option<Channel>) -> Work {
    work.on_channel(channel == Some(Channel::Voice), channel == Some(Channel::Mail))
}

/// The name of a kind of channel in a file.
pub fn channel_name(channel: Channel) -> &'static str {
    match channel {
        Channel::Voice => "voice",
        Channel::Mail => "email",
        _ => "chat",
    }
}

/// Fits the work of a call log's queues, calls and chats apart. Queues of an unknown channel are chats if `are_chats`.
pub fn describe_log(
    log: &History,
    channels: &BTreeMap<String, Channel>,
    are_chats: bool,
    crew: &dyn Crew,
) -> Result<Descriptions, BacktestError> {
    let kind_of = |queue: &str| channels.get(queue).copied().unwrap_or(if are_chats { Channel::Chat } else { Channel::Voice });
    let mut work: BTreeMap<String, Work> = channels.keys().map(|queue| (queue.clone(), Work::default())).collect();
    work.extend(logged_queues(log, |queue| kind_of(queue) == Channel::Chat, |queue| kind_of(queue) == Channel::Mail, crew)?);
    let describe = |(queue, work): (String, Work)| {
        let channel = channels.get(&queue).copied();
        let name = channel.map(channel_name).unwrap_or_default().to_owned();
        (queue, Description { channel: name, work: on_channel(work, channel), variation: [0.0; 2] })
    };
    Ok(work.into_iter().map(describe).collect())
}

/// What an agent model means for the plan; `None` if it changes nothing.
pub fn agents_note(agents: &AgentModel, lang: Language) -> Option<String> {
    let gap_s = agents.gap_s.round();
    let Some(pauses) = &agents.pauses else {
        return (gap_s >= 1.0).then(|| match lang {
            Language::English => format!("The AHT includes {gap_s} s that agents leave between two contacts."),
            Language::Chinese => format!("AHT 已包含坐席在两次接待之间的 {gap_s} 秒间隔。"),
        });
    };
    let [idle_s, waiting_s] = [0, 1].map(|level| pauses.mean_s(level).round().max(gap_s));
    Some(match lang {
        Language::English => format!(
            "After a contact, agents are away for {waiting_s} s on average while a customer waits, and for {idle_s} s while nobody does. \
             The AHT includes {gap_s} s of that, and only the simulation has the rest. Agents are therefore agents on shift: leave pauses \
             and breaks of up to half an hour out of the shrinkage."
        ),
        Language::Chinese => format!(
            "每次接待后，坐席在有人排队时平均离开 {waiting_s} 秒，无人排队时 {idle_s} 秒。AHT 已含其中的 {gap_s} 秒，其余仅在仿真中计入。\
             因此人数指在班人数：损耗率中请勿再计入小休和不超过半小时的休息。"
        ),
    })
}

/// The terms on which each pool was staffed.
pub fn pool_notes(pools: &[Pooled], lang: Language) -> Vec<String> {
    let is_english = lang == Language::English;
    let mut notes = Vec::new();
    for Pooled { queues, options, agents } in pools {
        let queues = queues.join(", ");
        let level = (options.service_level * 1e3).round() / 10.0;
        if let Some(open) = options.deferred.as_ref().and_then(|deferred| deferred.open.clone()).map(String::from) {
            let hours = (options.within_s / 360.0).round() / 10.0;
            notes.push(match lang {
                Language::English => {
                    format!("{queues}: work with a deadline, done {open}; {level} % within {hours} h of working time.")
                }
                Language::Chinese => format!("{queues}：有时限的工作，于 {open} 处理；{hours} 个工作小时内完成 {level} %。"),
            });
        } else if pools.len() > 1 {
            let within_s = options.within_s;
            let chats = options.concurrency.unwrap_or(1);
            let patience = options.patience_s.map(f64::round);
            let patience =
                patience.map(|mean| if is_english { format!(", patience {mean} s") } else { format!("，耐心 {mean} 秒") });
            let patience = patience.unwrap_or_default();
            notes.push(match lang {
                Language::English => format!("{queues}: {level} % within {within_s} s, {chats} at once{patience}."),
                Language::Chinese => format!("{queues}：{within_s} 秒内接通 {level} %，同时接待 {chats} 个{patience}。"),
            });
        }
        notes.extend(agents.as_ref().and_then(|agents| agents_note(agents, lang)).filter(|note| !notes.contains(note)));
    }
    notes
}

/// How sure a simulated staffing is, and what that costs.
pub fn margin_notes(staffed: &Staffed, lang: Language) -> Vec<String> {
    let interval = staffed.service_level_interval.map(|(low, high)| [low, high].map(|share| (100.0 * share).round())).map(|[low, high]| match lang {
        Language::English => format!(
            "With these volumes, a week's service level lies between {low} and {high} % nine times in ten. The range widens as the \
             staffing leaves that of the log."
        ),
        Language::Chinese => format!("在此来量下，一周的服务水平十有八九在 {low} % 到 {high} % 之间。人力与记录中的相差越大，区间越宽。"),
    });
    let share = staffed.margin_hours.zip(staffed.totals.simulated).map(|(hours, total)| (hours, 100.0 * hours / total.agent_hours));
    let margin = share.filter(|(_, share)| *share >= 0.5).map(|(hours, share)| match lang {
        Language::English => format!(
            "The simulation meets the target in every interval, with 95 % confidence, so its total is above the target. That \
             confidence costs {hours:.1} agent hours ({share:.1} %); more replications make it cheaper."
        ),
        Language::Chinese => format!(
            "仿真以 95 % 的把握使每个时段都达标，因此总体高于目标。这一把握需多用 {hours:.1} 个在岗工时（{share:.1} %）；增加重复次数可使其减少。"
        ),
    });
    interval.into_iter().chain(margin).collect()
}
