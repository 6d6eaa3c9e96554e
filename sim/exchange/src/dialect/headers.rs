//! Which column of an interval file is what: by a vendor's layout, by our own names, or by common English and Chinese headers.

use super::{Column, Dialect, GENERIC, OTHER_NAMES, Role};
use crate::moment;
use crate::problem::{Fault, Problem};
use crate::row::{Label, Measure};
use crate::table::handle_parts::{HOLD, WRAP};
use crate::table::names::key;
use crate::table::when::{When, slot_minutes};
use crate::table::{Name, Options, Table, dates};
use crate::vendor::{self, Vendor};
use std::sync::LazyLock;

/// Names of the start, or of its date and its time, the most specific first.
const START: [&str; 3] = [
    "intervalstart 开始时间",
    "start starttime startdate intervalstarttime startinterval periodstart datetime timestamp ds 起始时间 日期时间 统计时间",
    "date day time interval timeinterval period timeperiod slot timeslot timeofday hour hourofday halfhour quarterhour from weekday dayofweek \
     日期 统计日期 时间 时段 时间段 小时 星期",
];

const SHRINKAGE: [&str; 1] = ["shrinkage shrinkagepct pctshrinkage shrinkagepercent 损耗 损耗率 损耗率pct"];
const VARIATION: [&str; 2] = ["day_cv", "interval_cv"];

/// What a forecast says of a queue's work. All but the last hold numbers.
pub(crate) const WORK: [&str; 7] =
    ["can_wait", "chats_at_once", "target_share", "target_within_s", "patience_s", "backlog_contacts", "agent_model"];

/// Common headers: the role, its name in messages, the unmistakable headers, and the vaguer ones. “Talk time” and “Handle time” are
/// missing on purpose: they may be totals or averages.
const COMMON: &[(Role, &str, &str, &str)] = &[
    (
        Role::Label(Label::Queue),
        "queue",
        "queuename skill skillname skillgroup splitskill split workgroup 队列名称 技能 技能组名称",
        "team campaign service lob lineofbusiness department 业务 业务线 业务类型",
    ),
    (Role::Label(Label::Channel), "channel", "mediatype channeltype media", ""),
    (Role::LengthMinutes, "interval_min", "intervalminutes intervalmins intervallength 时段长度", ""),
    (
        Role::Measure(Measure::Offered),
        "offered",
        "callsoffered contactsoffered chatsoffered offeredcalls offeredcontacts contactsqueued offer nco 呼入数 来电量 进线量 来话量 请求量",
        "calls contacts chats volume callvolume contactvolume received callsreceived incoming incomingcalls inbound inboundcalls \
         totalcalls numberofcalls callcount callscount arrivals interactions conversations transactions tickets emails forecast forecastvolume \
         forecastcalls 话务量 会话量 业务量 电话量 来量 预测量",
    ),
    (
        Role::Measure(Measure::Handled),
        "handled",
        "callshandled contactshandled handledcalls callsanswered answeredcalls acdcalls 接听量 接起量 应答量 接通数",
        "answered answer contactshandledincoming",
    ),
    (
        Role::Measure(Measure::Abandoned),
        "abandoned",
        "callsabandoned contactsabandoned abandonedcalls abancalls 放弃数 呼损量",
        "abandon abandons abandonedcount lostcalls",
    ),
    (
        Role::AverageHandle,
        "aht_s",
        "aht ahtsec averagehandletime avghandletime averagehandlingtime avghandlingtime avghandle meanhandletime 平均处理时长 平均处理时间",
        "forecastaht",
    ),
    (
        Role::AverageTalk,
        "average talk_s",
        "att averagetalktime avgtalktime avgtalk averagetalkduration avgtalkduration talkdurationavg avgacdtime averageagentinteractiontime 平均通话时长 平均通话时间",
        "",
    ),
    (Role::AverageHold, "average hold_s", "averageholdtime avgholdtime avghold averagecustomerholdtime 平均保持时长", ""),
    (
        Role::AverageWrap,
        "average wrap_s",
        "averageacw avgacw avgacwtime averagewraptime avgwraptime avgwrap averagewrapuptime avgwrapuptime averageaftercallwork averageaftercontactworktime avgaftercallwork avgaftercallworktime averageaftercallworktime \
         averageacwtime avgwrapup averagewrapup avgaftercontactworktime \
         平均话后处理时长 平均后处理时长 平均整理时长",
        "",
    ),
    (Role::Measure(Measure::Handle), "handle_s", "totalhandletime totalhandle 总处理时长", ""),
    (Role::Measure(Measure::Talk), "talk_s", "totaltalktime totaltalk 总通话时长", ""),
    (Role::Measure(Measure::Hold), "hold_s", "totalholdtime totalhold 总保持时长", ""),
    (Role::Measure(Measure::Wrap), "wrap_s", "totalwraptime totalacw totalacwtime 总话后处理时长", ""),
];

/// Every role but the start: its name in messages, and its headers in three tiers of which the first is our own.
static ROLES: LazyLock<Vec<(Role, &str, [String; 3])>> = LazyLock::new(|| {
    let own = || GENERIC.columns.iter().map(|column| (column.name, column.role)).chain(OTHER_NAMES.iter().copied());
    let mut roles: Vec<(Role, &str, [String; 3])> = Vec::new();
    for (name, role) in own().chain(COMMON.iter().map(|(role, name, ..)| (*name, *role))) {
        if role != Role::Start && roles.iter().all(|(known, ..)| *known != role) {
            let keys: Vec<String> = own().filter(|(_, other)| *other == role).map(|(name, _)| key(name)).collect();
            let (clear, vague) = COMMON.iter().find(|(other, ..)| *other == role).map_or(("", ""), |common| (common.2, common.3));
            roles.push((role, name, [keys.join(" "), clear.to_owned(), vague.to_owned()]));
        }
    }
    roles
});

/// The keys of all headers above and of all vendors.
static KEYS: LazyLock<std::collections::BTreeSet<String>> = LazyLock::new(|| {
    let vendors = Dialect::ALL.iter().flat_map(|dialect| dialect.layout().columns).map(|column| key(column.name));
    let lists = ROLES.iter().flat_map(|(.., tiers)| tiers).map(String::as_str).chain(START).chain(SHRINKAGE);
    lists.flat_map(str::split_ascii_whitespace).map(str::to_owned).chain(vendors).collect()
});

/// Whether a column of this name can mean something in an interval file.
pub(crate) fn is_known(name: &Name) -> bool {
    KEYS.contains(&name.key) || KEYS.contains(&name.stem) || slot_minutes(name).is_some()
}

/// Whether the table has a column that only an interval file has.
pub(crate) fn has_volumes(table: &Table<'_>) -> bool {
    let telling = |role| matches!(role, Role::Measure(Measure::Offered) | Role::AverageHandle | Role::LengthMinutes);
    let tiers = || ROLES.iter().filter(|(role, ..)| telling(*role)).flat_map(|(.., tiers)| tiers);
    let is_number = |at| table.mostly(at, |row| row.duration(at, 1.0, false).is_ok());
    let tells = |(at, name): (usize, &Name)| name.key == "intervalstart" || tiers().any(|tier| name.is_in(tier)) && is_number(at);
    dialect_of(table) != Dialect::Generic || is_single_series(table) || table.names().iter().enumerate().any(tells)
}

/// Whether it is a forecasting engine's table of one series. Without `ds`, a `y` may be anything, such as a coordinate.
fn is_single_series(table: &Table<'_>) -> bool {
    ["ds", "y"].iter().all(|key| table.names().iter().any(|name| name.key == *key))
}

/// The dialect that a table's header or first row shows.
pub(crate) fn dialect_of(table: &Table<'_>) -> Dialect {
    let at = |key: &str| table.names().iter().position(|name| name.key == key);
    let has = |key: &str| at(key).is_some();
    if table.names().iter().any(|name| name.is_in(START[0]) && name.key != "intervalstartutcdate") {
        Dialect::Generic
    } else if has("uniqueid") && has("ds") {
        Dialect::Forecast
    } else if has("intervalstartutcdate") {
        Dialect::Genesys
    } else if has("intervalduration") && has("incomingcontactvolume") {
        if has("contactshandled") { Dialect::ConnectHistory } else { Dialect::Connect }
    } else if has("period") && at("date").is_some_and(|at| table.mostly(at, |row| moment::american(row.found(at)).is_some())) {
        Dialect::Iex
    } else if table.names().is_empty() && table.mostly(1, |row| row.width() >= 6 && moment::compact(row.found(1)).is_some()) {
        Dialect::Calabrio
    } else {
        Dialect::Generic
    }
}

/// What each column means, and where a generic file has its start.
pub(crate) struct Columns {
    pub roles: Vec<(usize, Column)>,
    pub when: Option<When>,
    pub shrinkage: Option<usize>,
    /// The columns of [`VARIATION`].
    pub variation: [Option<usize>; 2],
    /// Those of [`WORK`] and [`VARIATION`] that the table has.
    pub work: Vec<(&'static str, usize)>,
    pub vendor: Option<Vendor>,
    /// Neither the volume nor the AHT rests on the handled and abandoned contacts, so an unreadable number of them is left empty.
    pub are_outcomes_optional: bool,
}

impl Columns {
    /// Assigns the table's columns; `interval_s` is the length that the user gave.
    pub fn of(table: &mut Table<'_>, dialect: Dialect, interval_s: Option<u32>, options: &Options) -> Result<Self, Fault> {
        let layout = dialect.layout();
        if table.names().is_empty() {
            if layout.header {
                return Err(Fault { found: "no header; use --columns".to_owned(), ..table.header_fault("", Problem::Header) });
            }
            table.name_columns(layout.columns.iter().map(|column| column.name), layout.columns.len() - 1);
        }
        let mut roles = Vec::new();
        for column in layout.columns.iter().filter(|_| dialect != Dialect::Generic) {
            match table.pick(column.name, &[key(column.name)], true, &|_, _| true)? {
                Some(at) => roles.push((at, *column)),
                None if column.required => return Err(table.header_fault(column.name, Problem::Header)),
                None => {}
            }
        }
        // The fields of an IEX export are named in our words.
        for (role, name, tiers) in ROLES.iter().filter(|_| matches!(dialect, Dialect::Generic | Dialect::Iex)) {
            let has = |wanted: Role| roles.iter().any(|(_, column): &(usize, Column)| column.role == wanted);
            // Beside a total, an average under a common header only repeats it.
            let repeats = role.total().is_some_and(|total| has(Role::Measure(total)));
            let fits = |table: &Table<'_>, at: usize| match role {
                // “Intervals” may be times of day.
                Role::LengthSeconds => {
                    !table.mostly(at, |row| row.found(at).contains(':') && dates::time_ms(row.found(at)) != Some(0))
                }
                // “Calls/hour” is no count.
                _ => role.is_duration() || table.names()[at].unit.is_none() || table.names()[at].mapped,
            };
            let is_label = matches!(role, Role::Label(_));
            let is_needed = match role {
                Role::Measure(Measure::Offered | Measure::Handled | Measure::Abandoned) => true,
                _ if role.is_handle_time() => !options.without_handle_times,
                Role::Measure(_) => !options.only_workload,
                _ => true,
            };
            if is_needed
                && !has(*role)
                && let Some(at) = table.pick(name, &tiers[..if repeats { 1 } else { 3 }], !is_label, &fits)?
            {
                roles.push((at, Column { name, role: *role, required: *role == Role::Label(Label::Queue) }));
            }
        }
        let has = |roles: &[(usize, Column)], wanted: &[Role]| roles.iter().any(|(_, column)| wanted.contains(&column.role));
        let offered = Role::Measure(Measure::Offered);
        if !has(&roles, &[offered])
            && is_single_series(table)
            && let Some(at) = table.pick("offered", &["y"], true, &|_, _| true)?
        {
            roles.push((at, Column { name: "offered", role: offered, required: false }));
        }
        let is_whole = has(&roles, &[Role::AverageHandle, Role::HandleTotal, Role::Measure(Measure::Handle)]);
        if dialect == Dialect::Generic && !is_whole && has(&roles, &[Role::AverageTalk, Role::Measure(Measure::Talk)]) {
            // A bare “Hold” or “ACW” is an average or a total, as the talk time is.
            for (average, total, headers) in [(Role::AverageHold, Measure::Hold, HOLD), (Role::AverageWrap, Measure::Wrap, WRAP)] {
                let role = if has(&roles, &[Role::AverageTalk]) { average } else { Role::Measure(total) };
                let name = ROLES.iter().find(|(known, ..)| *known == role).map_or("", |(_, name, _)| name);
                if !has(&roles, &[average, Role::Measure(total)])
                    && let Some(at) = table.pick(name, &[headers], true, &|table, at| table.has_durations(at))?
                {
                    roles.push((at, Column { name, role, required: false }));
                }
            }
            if !has(&roles, &[Role::AverageWrap, Role::Measure(Measure::Wrap)]) {
                table.name_unused_wrap_up();
            }
        }
        roles.sort_by_key(|(at, _)| *at);
        let shrinkage = if options.shrinkage { table.pick("shrinkage", &SHRINKAGE, true, &|_, _| true)? } else { None };
        let mut variation = [None; 2];
        for (column, name) in variation.iter_mut().zip(VARIATION).filter(|_| options.variation) {
            *column = table.column(&[name])?;
        }
        let mut work = Vec::new();
        for name in WORK.into_iter().chain(VARIATION).filter(|_| options.only_workload) {
            // Only our own names count, because a report's “Patience” or “Backlog” is a measurement.
            let at = table.names().iter().position(|own| own.text.replace([' ', '-'], "_").eq_ignore_ascii_case(name));
            at.into_iter().for_each(|at| table.assign(at, name));
            work.extend(at.map(|at| (name, at)));
        }
        let vendor = if dialect == Dialect::Generic { Vendor::recognise(table) } else { None };
        let durations = roles.iter().filter(|(_, column)| column.role.is_duration() && !column.role.is_length());
        table.set_unit(durations.map(|(at, _)| *at), vendor.map(|vendor| vendor.unit));
        let has = |is: fn(Role) -> bool| roles.iter().any(|(_, column)| is(column.role));
        let are_outcomes_optional =
            options.only_workload && has(|role| role == Role::Measure(Measure::Offered)) && !has(Role::is_total_time);
        if dialect != Dialect::Generic {
            return Ok(Self { roles, when: None, shrinkage, variation, work, vendor, are_outcomes_optional });
        }
        let when = When::find(table, "interval_start", &START, interval_s)?;
        let when = when.ok_or_else(|| table.header_fault("interval_start", Problem::Header))?;
        let is_own = table.names()[when.column()].is_in(START[0]) && table.understood().is_plain();
        if !is_own && !roles.iter().any(|(_, column)| matches!(column.role, Role::Measure(_))) {
            return Err(table.header_fault("offered", Problem::Header));
        }
        vendor::leave_out_other_rows(table);
        let columns = Self { roles, when: Some(when), shrinkage, variation, work, vendor, are_outcomes_optional };
        columns.check_handle_times(table)?;
        Ok(columns)
    }

    pub fn of_role(&self, role: Role) -> Option<usize> {
        self.roles.iter().find(|(_, column)| column.role == role).map(|(at, _)| *at)
    }

    fn check_handle_times(&self, table: &Table<'_>) -> Result<(), Fault> {
        let contacts = [Measure::Handled, Measure::Offered].into_iter().find_map(|count| self.of_role(Role::Measure(count)));
        let mut faults = self.roles.iter().filter_map(|(at, column)| match column.role {
            Role::AverageHandle | Role::AverageTalk => table.implausible(*at, None),
            Role::Measure(Measure::Handle | Measure::Talk) => table.implausible(*at, Some(contacts?)),
            _ => None,
        });
        // Fractions of a day are reported row by row.
        faults.find(|fault| fault.problem == Problem::Unit).map_or(Ok(()), Err)
    }
}

impl Role {
    /// The total of which this is the average.
    pub(crate) fn total(self) -> Option<Measure> {
        match self {
            Self::AverageHandle => Some(Measure::Handle),
            Self::AverageTalk => Some(Measure::Talk),
            Self::AverageHold => Some(Measure::Hold),
            Self::AverageWrap => Some(Measure::Wrap),
            _ => None,
        }
    }

    fn is_handle_time(self) -> bool {
        self.total().is_some() || self.is_total_time()
    }

    fn is_total_time(self) -> bool {
        matches!(self, Self::HandleTotal | Self::Measure(Measure::Talk | Measure::Hold | Measure::Wrap | Measure::Handle))
    }

    pub(crate) fn is_duration(self) -> bool {
        match self {
            Self::Measure(measure) => measure.name().ends_with("_s"),
            role => role.total().is_some() || role == Self::HandleTotal || role.is_length(),
        }
    }

    fn is_length(self) -> bool {
        matches!(self, Self::LengthSeconds | Self::LengthMinutes)
    }
}
