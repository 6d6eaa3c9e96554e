//! Which column of a call log is what, by our own names and common English and Chinese headers.

use crate::Channel;
use crate::problem::{Fault, Problem, shown};
use crate::table::cell::flag;
use crate::table::names::{key, listed};
use crate::table::when::When;
use crate::table::{Name, Row, Table, handle_parts, note};
use crate::vendor::{self, Vendor};
use jiff::civil::Time;
use tidegate_sim::calibrate::read::Mapping;

// Each role has tiers of headers, the best first. The first tier is our own name.
const TIME: [&str; 4] = [
    "time",
    "queuedat queued enqueuedat enqueuetimestamp arrivedat arrived arrival arrivaltime 到达时间 排队开始时间 进线时间",
    "start starttime startedat callstart calltime calldate datetime timestamp initiationtimestamp createdat created opened \
     开始时间 呼入时间 来电时间 呼叫时间 创建时间",
    "date day startdate clock timeofday 日期 时间",
];
const CLASS: [&str; 3] =
    ["class", "queue queuename skill skillname skillgroup split 队列 队列名称 技能组 技能", "calltype group 业务类型"];
const OUTCOME: [&str; 2] = [
    "outcome",
    "result callresult calloutcome status callstatus completionstatus disposition calldisposition 结果 通话结果 呼叫结果 状态 通话状态 接听状态",
];
const IS_ANSWERED: [&str; 1] = ["answered answeredyn isanswered pickedup connected handled served 是否接通 是否接听"];
const IS_ABANDONED: [&str; 1] = ["abandoned abandonedyn isabandoned 是否放弃"];
const ANSWERED: [&str; 2] = [
    "answered",
    "answer answeredat answertime connectedat connecttime connectedtoagenttimestamp pickuptime 接通时间 应答时间 接听时间",
];
const ENDED: [&str; 2] =
    ["ended", "end endtime endedat callend hangupat hanguptime disconnecttime disconnecttimestamp 结束时间 挂断时间 挂机时间"];
const WRAP_ENDED: [&str; 1] = ["acwend acwendtime acwendtimestamp aftercontactworkendtimestamp wrapupend wrapupendtime"];
const WAIT: [&str; 4] = [
    "waits",
    "wait waited waittime waitingtime waitduration queuetime queueduration queuewaittime timeinqueue totalqueue \
     等待 等待时长 等待时间 排队 排队时长 排队时间",
    "timetoanswer speedofanswer speedofanswerin",
    "ring ringtime ringduration 振铃时长",
];
const HANDLE: [&str; 2] = ["handles", "handle handletime handlingtime handleduration totalhandle servicetime 处理时长 处理时间"];
const TALK: [&str; 3] = [
    "talks",
    "talk talktime talkduration totaltalk avgtalkduration billsec agentinteractionduration 通话 通话时长 通话时间",
    "duration callduration calllength 时长",
];
/// A duration that includes the wait. Only the user can say so.
const TOTAL: [&str; 1] = ["totals"];
const HOLD: [&str; 2] = ["holds", handle_parts::HOLD];
const WRAP: [&str; 2] = ["wraps", handle_parts::WRAP];
const AGENT: [&str; 2] =
    ["agent", "agentid agentname rep operator answeredby users usersinteracted 坐席 座席 坐席工号 坐席姓名 工号 客服"];
const CUSTOMER: [&str; 2] =
    ["customer", "customerid caller callerid callernumber ani phone phonenumber 客户 主叫 主叫号码 来电号码"];
const PRIORITY: [&str; 2] = ["priority", "优先级"];
const CHANNEL: &str = "channel channeltype media mediatype 渠道";
const ID: &str = "id callid contactid conversationid interactionid sessionid uniqueid ticketid 编号 通话id 会话id 工单号";
/// Headers that only a list of contacts has, whatever its times are.
const CREATED: &str = "createdat created opened 创建时间";

/// Words for each outcome.
const OUTCOMES: [(&str, &str); 3] = [
    (
        "served",
        "served answered handled agent completed complete connected transferred abandonedonhold 接通 已接通 接听 已接听 已应答 转接 已转接",
    ),
    (
        "abandoned",
        "abandoned abandon hang hangup lost missed noanswer notanswered unanswered abandonedinqueue abandonedinvoicemail \
         放弃 已放弃 排队放弃 未接通 未接 未接听",
    ),
    ("left", "left bot ivr abandonedinivr 自助"),
];

/// Whether a column of this name can mean something in a call log.
pub(crate) fn is_known(name: &Name) -> bool {
    let roles: [&[&str]; 16] = [
        &TOTAL,
        &TIME,
        &CLASS,
        &OUTCOME,
        &IS_ANSWERED,
        &IS_ABANDONED,
        &ANSWERED,
        &ENDED,
        &WAIT,
        &HANDLE,
        &TALK,
        &HOLD,
        &WRAP,
        &AGENT,
        &CUSTOMER,
        &PRIORITY,
    ];
    roles.iter().copied().flatten().chain(&[super::asterisk::HEADERS]).any(|tier| name.is_in(tier)) || vendor::is_known(name)
}

/// `served`, `abandoned` or `left`, for a usual word's key.
pub(super) fn outcome_of(key: &str) -> Option<&'static str> {
    OUTCOMES.iter().find(|(_, words)| listed(words, key)).map(|(kind, _)| *kind)
}

/// Where each part of a contact is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Columns {
    pub when: When,
    pub class: Option<usize>,
    pub outcome: Option<usize>,
    /// For an outcome of yes or no.
    pub yes_is_served: Option<bool>,
    pub wait: Option<usize>,
    pub answered: Option<usize>,
    /// The whole handle time, or talk, hold and wrap-up.
    pub handle: [Option<usize>; 3],
    /// The time from the start to the end, with the wait.
    pub total: Option<usize>,
    pub ended: Option<usize>,
    /// The end of after-call work, in a log that gives times and no handle time.
    pub wrap_ended: Option<usize>,
    pub agent: Option<usize>,
    pub customer: Option<usize>,
    pub priority: Option<usize>,
    pub channel: Option<usize>,
    /// The kind of channel that most contacts have.
    pub usual_channel: Option<Channel>,
    /// A column tells contacts apart.
    pub has_id: bool,
}

type Fits<'a> = &'a dyn Fn(&Table<'_>, usize) -> bool;

/// A column under our own name is taken whatever it holds, so that its mistakes are reported; any other must also `fit`.
fn pick(table: &mut Table<'_>, role: &str, tiers: &[&str], strict: bool, fits: Fits<'_>) -> Result<Option<usize>, Fault> {
    let own = key(role);
    table.pick(role, tiers, strict, &|table, at| table.names()[at].key == own || fits(table, at))
}

impl Columns {
    pub fn of(table: &mut Table<'_>, mapping: &Mapping) -> Result<Self, Fault> {
        vendor::leave_out_other_rows(table);
        let is_flag: Fits<'_> = &|table, at| table.mostly(at, |row| flag(row.found(at)).is_some());
        let is_time: Fits<'_> = &|table, at| table.mostly(at, |row| row.stamp(at).is_ok() || row.time_ms(at).is_ok());
        let is_length: Fits<'_> = &|table, at| !table.mostly(at, |row| row.duration(at, 1.0, false) == Err(Problem::Duration));
        let is_name: Fits<'_> = &|table, at| table.names()[at].unit.is_none();
        let has_words = ["served", "abandoned"].iter().any(|kind| mapping.words(kind).is_some());
        let is_outcome: Fits<'_> = &|table, at| has_words || table.sample().any(|row| outcome_of(&key(row.found(at))).is_some());
        let mut outcome = pick(table, "outcome", &OUTCOME, false, is_outcome)?;
        // Yes or no under “outcome” means answered unless the header itself says abandoned.
        let says_abandoned = |at: usize| Name::new(&table.names()[at].text).is_in(IS_ABANDONED[0]);
        let mut yes_is_served = outcome.filter(|at| table.names()[*at].mapped && is_flag(table, *at)).map(|at| !says_abandoned(at));
        // A column of wrap-up codes may hold a few words for outcomes; a column of yes and no is then the better one.
        let has_other_words = outcome
            .filter(|at| !has_words && !table.names()[*at].mapped)
            .is_some_and(|at| table.sample().any(|row| !row.found(at).is_empty() && outcome_of(&key(row.found(at))).is_none()));
        for (tiers, role, served) in [(IS_ANSWERED, "answered (yes or no)", true), (IS_ABANDONED, "abandoned (yes or no)", false)] {
            if let Some(at) = table.pick(role, &tiers, false, is_flag)?
                && (outcome.is_none() || has_other_words && yes_is_served.is_none())
            {
                (outcome, yes_is_served) = (Some(at), Some(served));
            }
        }
        let answered = pick(table, "answered", &ANSWERED, false, is_time)?;
        let ended = pick(table, "ended", &ENDED, false, is_time)?;
        let wait = pick(table, "wait_s", &WAIT, true, is_length)?;
        let total = table.pick("total_s", &TOTAL, true, &|table, at| table.names()[at].mapped)?;
        let whole = pick(table, "handle_s", &HANDLE, true, is_length)?;
        let mut handle = [whole, None, None];
        if handle[0].is_none() {
            // “Duration” may include the wait, so the times of answer and end come first.
            let tiers = if answered.and(ended).or(total).is_some() { &TALK[..2] } else { &TALK[..] };
            handle[0] = pick(table, "talk_s", tiers, true, is_length)?;
            if handle[0].or(total).is_some() {
                handle[1] = pick(table, "hold_s", &HOLD, true, is_length)?;
                handle[2] = pick(table, "wrap_s", &WRAP, true, is_length)?;
            }
        }
        let has_only_times = handle[0].is_none() && answered.is_some();
        let wrap_ended = if has_only_times { table.pick("end of wrap-up", &WRAP_ENDED, false, is_time)? } else { None };
        if whole.or(handle[2]).or(wrap_ended).is_none() {
            table.name_unused_wrap_up();
        }
        let vendor = Vendor::recognise(table);
        table.set_unit(handle.into_iter().chain([wait, total]).flatten(), vendor.map(|vendor| vendor.unit));
        let when = When::find(table, "time", &TIME, None)?.ok_or_else(|| table.header_fault("time", Problem::Mapping))?;
        let starts = || table.sample().filter_map(|row| when.read(row).ok());
        let all_midnight = starts().nth(1).is_some() && starts().all(|(start, _)| start.clock().time() == Time::midnight());
        let all_midnight = all_midnight && !table.by_day;
        if !when.is_dated() || all_midnight {
            return Err(table.header_fault(if all_midnight { "time" } else { "date" }, Problem::Mapping));
        }
        let names_channels = |table: &Table<'_>, at: usize| table.sample().any(|row| Channel::of(row.found(at)).is_some());
        // The column of channels may be mapped as the queue too.
        let mapped_class = table.names().iter().position(|name| name.mapped && name.key == "class");
        let as_class = mapped_class.filter(|at| Name::new(&table.names()[*at].text).is_in(CHANNEL) && names_channels(table, *at));
        let channel = table.pick("channel", &[CHANNEL], false, &names_channels)?.or(as_class);
        let columns = Self {
            when,
            outcome,
            yes_is_served,
            wait,
            answered,
            handle,
            total: total.filter(|_| handle[0].is_none()),
            ended,
            wrap_ended,
            class: pick(table, "class", &CLASS, false, is_name)?,
            agent: pick(table, "agent", &AGENT, false, is_name)?,
            customer: pick(table, "customer", &CUSTOMER, false, is_name)?,
            priority: pick(table, "priority", &PRIORITY, false, is_name)?,
            channel,
            usual_channel: [Channel::Voice, Channel::Chat]
                .into_iter()
                .find(|kind| channel.is_some_and(|at| table.mostly(at, |row| Channel::of(row.found(at)) == Some(*kind)))),
            has_id: table.names().iter().any(|name| name.is_in(ID)),
        };
        columns.class.into_iter().chain(columns.agent).for_each(|at| table.compare_spellings(at));
        if let Some(at) = handle[0].filter(|at| columns.has_waits() && table.names()[*at].is_in(TALK[2])) {
            // A call that is shorter than its wait settles it.
            let is_shorter = |row: &Row| matches!((row.seconds(Some(at)), row.seconds(wait)), (Ok(Some(own)), Ok(Some(wait))) if own > 0.0 && own < wait);
            if !table.sample().any(is_shorter) {
                let name = shown(&table.names()[at].text);
                table.assume(note!(
                    "“{name}” is the time with the agent; if it includes the wait, give --map 'total_s={name}'",
                    "“{name}”是与坐席通话的时长；若它包含等待时间，请给出 --map 'total_s={name}'"
                ));
            }
        }
        if !columns.shows_outcome() {
            table.assume(note!(
                "no column for the outcome (see --map): every contact counts as answered",
                "没有表示结果的列（见 --map）：所有会话均按已接通计"
            ));
        } else if outcome.is_none() {
            table.assume(note!(
                "no column for the outcome (see --map): contacts without an answer or handle time count as abandoned",
                "没有表示结果的列（见 --map）：没有接通时间或处理时长的会话按放弃计"
            ));
        }
        if !columns.has_waits() {
            table.assume(note!(
                "no column for the wait (see --map): answered contacts count as answered at once, and patience is unknown",
                "没有表示等待的列（见 --map）：已接通的会话按立即接通计，耐心未知"
            ));
        }
        Ok(columns)
    }

    /// Whether answered and abandoned contacts can be told apart.
    pub fn shows_outcome(&self) -> bool {
        self.outcome.or(self.answered).or(self.handle[0]).or(self.total).is_some()
    }

    /// Whether the start's header names the creation of a ticket or contact.
    pub fn is_of_tickets(&self, table: &Table<'_>) -> bool {
        table.names()[self.when.column()].is_in(CREATED)
    }

    pub fn has_waits(&self) -> bool {
        self.wait.or(self.answered).is_some()
    }

    /// The column that findings about a role name.
    pub fn of_role(&self, role: &str) -> Option<usize> {
        match role {
            "time" => Some(self.when.column()),
            "outcome" => self.outcome,
            "wait_s" => self.wait,
            "answered" => self.answered,
            "handle_s" => self.handle[0],
            "ended" => self.ended,
            _ => None,
        }
    }
}
