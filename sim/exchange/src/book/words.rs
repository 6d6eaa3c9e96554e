//! What the planner's sheets and columns are called, in English and 中文.
//!
//! A workbook may mix the two: people send each other files. The first name of each pair is the English one.

use crate::problem::Language;

/// A name in both languages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Name(pub &'static str, pub &'static str);

impl Name {
    /// In this language.
    pub fn say(self, language: Language) -> &'static str {
        match language {
            Language::English => self.0,
            Language::Chinese => self.1,
        }
    }

    /// Whether a text is this name in either language.
    pub fn is(self, text: &str) -> bool {
        text.trim().eq_ignore_ascii_case(self.0) || text.trim() == self.1
    }
}

/// The sheet that explains the others.
pub const READ_ME: Name = Name("Read me", "说明");
/// Who comes.
pub const INTERVALS: Name = Name("Intervals", "时段");
/// Who answers.
pub const AGENTS: Name = Name("Agents", "坐席");
/// What must hold.
pub const TARGETS: Name = Name("Targets", "目标");
/// Limits that apply to the whole plan.
pub const SETTINGS: Name = Name("Settings", "设置");
/// Named agents and their terms.
pub const PEOPLE: Name = Name("People", "人员");
/// Results, as a whole, by interval, by group.
pub const RESULT: Name = Name("Result", "结果");
/// By interval.
pub const RESULT_INTERVALS: Name = Name("Result by interval", "结果（时段）");
/// By group.
pub const RESULT_AGENTS: Name = Name("Result by group", "结果（坐席）");

/// Columns of the intervals.
pub const INTERVAL_COLUMNS: [Name; 5] = [
    Name("queue", "队列"),
    Name("interval_start", "开始时间"),
    Name("interval_min", "时段_分钟"),
    Name("offered", "呼入量"),
    Name("aht_s", "平均处理时长_秒"),
];

/// A group of agents.
pub const GROUP: Name = Name("group", "组");
/// The queues that it answers.
pub const QUEUES: Name = Name("queues", "队列");
/// From when, each day.
pub const FROM: Name = Name("from", "从");
/// Until when.
pub const UNTIL: Name = Name("until", "到");
/// How many.
pub const NUMBER: Name = Name("agents", "人数");

/// Columns of the agents; the first five are required.
pub const AGENT_COLUMNS: [Name; 8] =
    [GROUP, QUEUES, FROM, UNTIL, NUMBER, Name("shrinkage", "损耗"), Name("hourly_cost", "时薪"), Name("max_agents", "人数上限")];
/// Columns of the settings.
pub const SETTING_COLUMNS: [Name; 4] = [
    Name("max_occupancy", "占用率上限"),
    Name("fte_hours", "全职周工时"),
    Name("rest_hours", "班间休息_小时"),
    Name("shifts_a_week", "每周班次上限"),
];
/// Columns of the people.
pub const PEOPLE_COLUMNS: [Name; 7] = [
    Name("agent", "姓名"),
    GROUP,
    Name("min_hours", "最少工时"),
    Name("max_hours", "最多工时"),
    Name("weekdays", "可排星期"),
    Name("available", "可排时段"),
    Name("leave", "休假"),
];

/// A queue.
pub const QUEUE: Name = Name("queue", "队列");
/// Share of the offered to be served in time.
pub const SERVED: Name = Name("served_share", "接通比例");
/// What "in time" is.
pub const WITHIN: Name = Name("within_s", "时限_秒");
/// How long customers wait on average before they hang up.
pub const PATIENCE: Name = Name("patience_s", "耐心_秒");
/// Share of the offered that may hang up.
pub const ABANDONED: Name = Name("abandoned_share", "放弃比例上限");
