//! An agent-state log: one row for each state that an agent was in, with its start and optionally its end or duration.

use crate::intake::ReadError;
use crate::moment::Written;
use crate::problem::{Fault, Problem};
use crate::table::names::{key, listed};
use crate::table::when::When;
use crate::table::{Name, Options, Row, Source, Understood, dates, note, notes};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::read::{Sink, Zone};
use tidegate_sim::calibrate::{At, Service};

const AGENT: [&str; 1] = ["agent agentid agentname name user username member rep 坐席 座席 坐席工号 坐席姓名 工号 客服"];
const STATE: [&str; 2] = ["state status agentstate agentstatus 状态 坐席状态", "presence routingstatus activity event"];
const START: [&str; 2] = ["start starttime startedat statestart statusstart from since timestamp 开始时间", "time date 时间 日期"];
const END: [&str; 1] = ["end endtime endedat stateend statusend until 结束时间"];
const DURATION: [&str; 1] = ["duration stateduration agentstatetime timeinstate 时长 持续时长"];

/// States in which an agent takes contacts, or is busy with one.
const AT_WORK: &str = "available avail ready idle online onqueue waiting routable unpause unpaused hold onhold acw wrap wrapup \
    aftercallwork aftercontactwork 空闲 示闲 就绪 在线 保持 话后 话后处理 后处理 整理";
/// Those with which a contact begins.
const ON_CONTACT: &str =
    "ringing alerting talking talk oncall incall oncontact acd interacting communicating connected 振铃 通话 通话中 接待中";
/// States in which an agent plainly does not.
const AWAY: &str = "offline logout loggedout logoff signout signedout break lunch meal away notready unavailable pause paused aux \
    meeting training offqueue 离线 签出 小休 休息 午餐 用餐 示忙 置忙 会议 培训";

/// Gives `sink` the spans in which agents were available, and returns the number of rows. `available` names further such states.
///
/// A row without an end lasts until the agent's next row, and the last one for no time.
///
/// # Errors
/// [`ReadError`]: the first row that cannot be read, or a file in which nobody is ever available.
pub fn read(
    source: &mut Source,
    options: &Options,
    available: &[String],
    zone: &Zone,
    sink: &mut impl Sink,
) -> Result<(u64, Understood), ReadError> {
    let known = |name: &Name| AGENT.iter().chain(&STATE).chain(&START).chain(&END).chain(&DURATION).any(|tier| name.is_in(tier));
    let mut table = source.find(options, &[], &known)?;
    let mut require = |role, tiers: &[&str]| {
        table.pick(role, tiers, false, &|_, _| true)?.ok_or_else(|| table.header_fault(role, Problem::Column))
    };
    let (agent, state) = (require("agent", &AGENT)?, require("state", &STATE)?);
    let end = table.pick("end", &END, false, &|_, _| true)?;
    let duration = if end.is_none() { table.pick("duration", &DURATION, false, &|_, _| true)? } else { None };
    let when = When::find(&mut table, "start", &START, None)?.filter(|when| when.is_dated());
    let when = when.ok_or_else(|| table.header_fault("start", Problem::Column))?;
    let at = |written| match written {
        Written::Exact(moment) => zone.local(moment.utc_s * 1_000),
        Written::Local(local) => At(dates::with_offset(local, 0).utc_s * 1_000),
    };
    let end_of = |row: &Row, from: At| -> Result<Option<At>, Fault> {
        Ok(match end.and_then(|end| row.time_ms(end).ok()) {
            Some(ms) => Some(from.later((u64::from(ms) + 86_400_000 - u64::from(from.of_day_ms())) % 86_400_000)),
            None => row.timestamp(end)?.map(at).or(row.seconds(duration)?.map(|seconds| from.later((seconds * 1e3) as u64))),
        })
    };
    let named: BTreeSet<String> = available.iter().map(|state| key(state)).collect();
    let (mut by_agent, mut unknown, mut rows) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new(), 0);
    while let Some(row) = table.next_row()? {
        let text = |column| row.text(column)?.ok_or_else(|| row.fault(column, Problem::Missing));
        let (name, word) = (text(agent)?, key(text(state)?));
        let from = at(when.read(&row).map_err(|(column, problem)| row.fault(column, problem))?.0);
        let is_on_contact = listed(ON_CONTACT, &word);
        let is_available = is_on_contact || named.contains(&word) || listed(AT_WORK, &word);
        let is_unknown = !is_available && !listed(AWAY, &word) && unknown.len() < 100;
        let unknown_state = is_unknown.then(|| crate::problem::shown(row.found(state)));
        unknown.extend(unknown_state.clone());
        let id = sink.names().agent(crate::calls::without_point_zero(name)).map_err(|_| row.fault(agent, Problem::People))?;
        by_agent.entry(id).or_default().push((from, end_of(&row, from)?, (unknown_state, is_on_contact), is_available));
        rows += 1;
    }
    // Nobody gets a contact while away, so a state that contacts mostly follow is hardly one of absence.
    let mut followed: BTreeMap<String, i64> = BTreeMap::new();
    for states in by_agent.values_mut() {
        states.sort_by_key(|(from, ..)| *from);
        for pair in states.windows(2) {
            pair[0].2.0.iter().for_each(|name| *followed.entry(name.clone()).or_default() += if pair[1].2.1 { 1 } else { -1 });
        }
    }
    let doubtful: BTreeSet<String> = followed.into_iter().filter(|(_, votes)| *votes > 0).map(|(name, _)| name).collect();
    if options.asks && !doubtful.is_empty() {
        return Err(table.unknown_values(state, Problem::State, &doubtful).into());
    }
    let unknown = notes::some(unknown.iter().cloned(), unknown.len());
    if !by_agent.values().flatten().any(|(.., is_available)| *is_available) {
        return Err(Fault::new(table.file(), table.place(), &table.names()[state].text, &unknown, Problem::NeverAvailable).into());
    }
    if !unknown.is_empty() {
        table.assume(note!(
            "agents take no contacts in these states (see --available): {unknown}",
            "坐席在这些状态下不接待（见 --available）：{unknown}"
        ));
    }
    for (agent, states) in by_agent {
        for (at, (from, until, ..)) in states.iter().enumerate().filter(|(_, (.., is_available))| *is_available) {
            let next = states.get(at + 1).map(|(from, ..)| *from);
            sink.available(agent, Service { from: *from, until: until.or(next).unwrap_or(*from) });
        }
    }
    Ok((rows, table.understood()))
}
