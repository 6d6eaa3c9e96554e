//! What each dialect calls its columns, and what they mean: tables, read and written by the same two files.
//!
//! | dialect | where its columns are known from |
//! |---|---|
//! | `generic` | ours; every field, moments with their offset |
//! | `genesys` | history import of Genesys Cloud: the columns' names as exporters for it write them |
//! | `calabrio` | forecast file of Calabrio (once Teleopti): no header, local times, averages |
//! | `iex` | `ctQueue` export of NICE IEX: date, period and TZ are known; which fields follow is each site's choice, so they are named |
//! | `connect`, `connect-history` | forecast override and history import of Amazon Connect, as its administrator's guide lists them |
//! | `forecast` | the long table of forecasting engines: `unique_id, ds, y`, with `path_id` for sample paths |
//!
//! `parse` turns a row of any of them into an [`IntervalRow`](crate::row::IntervalRow), `write` turns one back. What a dialect cannot hold is
//! counted and told, never dropped in silence.

pub(crate) mod headers;
pub(crate) mod parse;
mod steps;
pub(crate) mod write;

use crate::row::{Label, Measure};
use std::fmt;
use std::str::FromStr;
use thiserror::Error;

/// A kind of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dialect {
    /// Our own rows, as CSV.
    Generic,
    /// History import of Genesys Cloud.
    Genesys,
    /// Forecast file of Calabrio.
    Calabrio,
    /// `ctQueue` export of NICE IEX.
    Iex,
    /// Forecast override of Amazon Connect.
    Connect,
    /// History import of Amazon Connect.
    ConnectHistory,
    /// The long table of forecasting engines.
    Forecast,
}

/// Not a dialect.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("unknown format “{found}”; use one of generic, genesys, calabrio, iex, connect, connect-history, forecast")]
pub struct DialectError {
    found: String,
}

impl Dialect {
    /// All of them.
    pub const ALL: &[Self] =
        &[Self::Generic, Self::Genesys, Self::Calabrio, Self::Iex, Self::Connect, Self::ConnectHistory, Self::Forecast];

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Generic => "generic",
            Self::Genesys => "genesys",
            Self::Calabrio => "calabrio",
            Self::Iex => "iex",
            Self::Connect => "connect",
            Self::ConnectHistory => "connect-history",
            Self::Forecast => "forecast",
        }
    }

    pub(crate) fn layout(self) -> &'static Layout {
        match self {
            Self::Generic => &GENERIC,
            Self::Genesys => &GENESYS,
            Self::Calabrio => &CALABRIO,
            Self::Iex => &IEX,
            Self::Connect => &CONNECT,
            Self::ConnectHistory => &CONNECT_HISTORY,
            Self::Forecast => &FORECAST,
        }
    }
}

impl fmt::Display for Dialect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Dialect {
    type Err = DialectError;

    fn from_str(text: &str) -> Result<Self, DialectError> {
        let found = Self::ALL.iter().find(|dialect| dialect.name() == text);
        found.copied().ok_or_else(|| DialectError { found: text.chars().take(40).collect() })
    }
}

/// What a column means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Label(Label),
    Measure(Measure),
    /// All handle time, whether its parts are known or not.
    HandleTotal,
    /// Seconds a contact.
    AverageHandle,
    AverageTalk,
    AverageHold,
    AverageWrap,
    /// The beginning, as a moment with its offset.
    Start,
    /// The beginning in universal time.
    StartUniversal,
    /// The beginning and the end on the clock, `yyyyMMdd HH:mm`.
    StartCompact,
    EndCompact,
    /// The beginning on the clock, `yyyy-MM-dd HH:mm:ss`.
    StartPlain,
    /// `mmddyyyy`, `HH:MM`, and the zone in which they are meant.
    Date,
    Period,
    ZoneName,
    /// The length: in seconds, in minutes, as `15mins`, `30mins`, `daily`.
    LengthSeconds,
    LengthMinutes,
    LengthWord,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Column {
    pub name: &'static str,
    pub role: Role,
    /// Without it a row means nothing.
    pub required: bool,
}

const fn must(name: &'static str, role: Role) -> Column {
    Column { name, role, required: true }
}

const fn may(name: &'static str, role: Role) -> Column {
    Column { name, role, required: false }
}

/// How a dialect's file looks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    pub separator: u8,
    pub header: bool,
    pub columns: &'static [Column],
    /// Every interval has this length.
    pub length_s: Option<u32>,
    /// Times are a clock's: a zone is needed to read and to write them.
    pub local: bool,
    /// Contacts are whole numbers.
    pub whole: bool,
    /// Rows are sorted by queue, then time.
    pub sorted: bool,
    /// The channels it knows, as it writes them; any where none is listed.
    pub channels: &'static [&'static str],
}

const PLAIN: Layout = Layout {
    separator: b',',
    header: true,
    columns: &[],
    length_s: None,
    local: false,
    whole: false,
    sorted: false,
    channels: &[],
};

const GENERIC: Layout = Layout {
    columns: &[
        must("queue", Role::Label(Label::Queue)),
        may("channel", Role::Label(Label::Channel)),
        must("interval_start", Role::Start),
        may("interval_s", Role::LengthSeconds),
        may("offered", Role::Measure(Measure::Offered)),
        may("handled", Role::Measure(Measure::Handled)),
        may("abandoned", Role::Measure(Measure::Abandoned)),
        may("short_abandoned", Role::Measure(Measure::ShortAbandoned)),
        may("aban_wait_sum_s", Role::Measure(Measure::AbandonedWait)),
        may("talk_s", Role::Measure(Measure::Talk)),
        may("hold_s", Role::Measure(Measure::Hold)),
        may("wrap_s", Role::Measure(Measure::Wrap)),
        may("handle_s", Role::Measure(Measure::Handle)),
        may("concurrency_sum_s", Role::Measure(Measure::Concurrency)),
        may("sl_met", Role::Measure(Measure::LevelMet)),
        may("sl_threshold_s", Role::Measure(Measure::LevelThreshold)),
        may("sl_definition", Role::Label(Label::Definition)),
        may("contained", Role::Measure(Measure::Contained)),
        may("handed_off", Role::Measure(Measure::HandedOff)),
        may("reopened", Role::Measure(Measure::Reopened)),
        may("agents", Role::Measure(Measure::Agents)),
        may("queue_id", Role::Label(Label::QueueId)),
        may("skills", Role::Label(Label::Skills)),
        may("language", Role::Label(Label::Language)),
        may("path_id", Role::Label(Label::Path)),
    ],
    ..PLAIN
};

const GENESYS: Layout = Layout {
    columns: &[
        must("Interval Start UTC Date", Role::StartUniversal),
        must("Queue", Role::Label(Label::Queue)),
        must("Media Type", Role::Label(Label::Channel)),
        may("Skill Set", Role::Label(Label::Skills)),
        may("Language", Role::Label(Label::Language)),
        must("Offered", Role::Measure(Measure::Offered)),
        must("Interactions Handled", Role::Measure(Measure::Handled)),
        must("Total Handle Time", Role::HandleTotal),
    ],
    length_s: Some(900),
    whole: true,
    channels: &["voice", "chat", "email", "callback", "message"],
    ..PLAIN
};

const CALABRIO: Layout = Layout {
    header: false,
    columns: &[
        must("skill", Role::Label(Label::Queue)),
        must("start", Role::StartCompact),
        must("end", Role::EndCompact),
        must("tasks", Role::Measure(Measure::Offered)),
        must("task time", Role::AverageTalk),
        must("after-task time", Role::AverageWrap),
        may("agents", Role::Measure(Measure::Agents)),
    ],
    local: true,
    sorted: true,
    ..PLAIN
};

const IEX: Layout = Layout {
    separator: b'|',
    columns: &[
        must("date", Role::Date),
        must("period", Role::Period),
        may("TZ", Role::ZoneName),
        must("queue", Role::Label(Label::Queue)),
        may("offered", Role::Measure(Measure::Offered)),
        may("handled", Role::Measure(Measure::Handled)),
        may("abandoned", Role::Measure(Measure::Abandoned)),
        may("handle_s", Role::HandleTotal),
    ],
    local: true,
    ..PLAIN
};

const CONNECT: Layout = Layout {
    columns: &[
        must("QueueName", Role::Label(Label::Queue)),
        may("QueueId", Role::Label(Label::QueueId)),
        must("ChannelType", Role::Label(Label::Channel)),
        must("TimeStamp", Role::StartUniversal),
        must("IntervalDuration", Role::LengthWord),
        must("IncomingContactVolume", Role::Measure(Measure::Offered)),
        must("AverageHandleTime", Role::AverageHandle),
    ],
    whole: true,
    channels: &["VOICE", "CHAT"],
    ..PLAIN
};

const CONNECT_HISTORY: Layout = Layout {
    columns: &[
        must("QueueName", Role::Label(Label::Queue)),
        may("QueueId", Role::Label(Label::QueueId)),
        must("ChannelType", Role::Label(Label::Channel)),
        must("TimeStamp", Role::StartUniversal),
        must("IntervalDuration", Role::LengthWord),
        must("IncomingContactVolume", Role::Measure(Measure::Offered)),
        must("AverageHandleTime", Role::AverageHandle),
        must("ContactsHandled", Role::Measure(Measure::Handled)),
    ],
    ..CONNECT
};

const FORECAST: Layout = Layout {
    columns: &[
        must("unique_id", Role::Label(Label::Queue)),
        must("ds", Role::StartPlain),
        may("path_id", Role::Label(Label::Path)),
        must("y", Role::Measure(Measure::Offered)),
    ],
    local: true,
    ..PLAIN
};

/// Further names under which our own columns are read: averages as planners keep them, minutes, and Chinese headers.
const OTHER_NAMES: &[(&str, Role)] = &[
    ("aht_s", Role::AverageHandle),
    ("interval_min", Role::LengthMinutes),
    ("队列", Role::Label(Label::Queue)),
    ("技能组", Role::Label(Label::Queue)),
    ("渠道", Role::Label(Label::Channel)),
    ("开始时间", Role::Start),
    ("时段_分钟", Role::LengthMinutes),
    ("呼入量", Role::Measure(Measure::Offered)),
    ("接通量", Role::Measure(Measure::Handled)),
    ("放弃量", Role::Measure(Measure::Abandoned)),
    ("平均处理时长_秒", Role::AverageHandle),
];

/// What a column of this name means in our own rows.
pub(crate) fn generic_role(name: &str) -> Option<Role> {
    let own = GENERIC.columns.iter().find(|column| column.name.eq_ignore_ascii_case(name)).map(|column| column.role);
    own.or_else(|| OTHER_NAMES.iter().find(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, role)| *role))
}
