//! The [`Centre`] of a node's tenant: its policy and people from the routing state, and its past from the history.

use jiff::tz::TimeZone;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use tidegate_core::policy::desk_mail;
use tidegate_core::{Tenant, payload};
use tidegate_handler::{Error, ErrorKind, Result, text};
use tidegate_history::{AgentPeriod, History, Interval, Labels, agent_periods, boundaries, complete_since, demand};
use tidegate_history::{finished_stays, in_use_since, recent_stays, traffic_scope};
use tidegate_model::input::{Admin, Input};
use tidegate_model::name::{Level, symbol};
use tidegate_model::output::Outcome;
use tidegate_model::policy::{AI_SKILL, AgentProfile, Desk, Requirement, Target};
use tidegate_model::port::{Ingress, PortError};
use tidegate_model::{AccountId, Millis, QueueName, ReasonName, SeatId, TenantId, Timestamp};
use tidegate_router::node::Cells;
use tidegate_workforce::centre::Volume;
use tidegate_workforce::centre::{ActivePolicy, AgentState, Centre, Contact, Person, PersonId, Queue, Recorded, StatePeriod};
use tokio::runtime::Handle;

const DAY: Millis = Millis(86_400_000);
/// The longest range of one reading of the history.
const DAYS_MAX: u64 = 1_500;
/// Few enough for their five-minute intervals to fit one list of boundaries.
const DAYS_AT_ONCE: u64 = 28;

pub(super) struct NodeCentre {
    pub(super) tenant: TenantId,
    pub(super) cells: Cells,
    pub(super) history: History,
    pub(super) runtime: Handle,
    /// Whether the caller may change the roster.
    pub(super) may_act: bool,
}

/// The text of symbols.
struct Names(HashMap<u64, String>);

impl Names {
    fn of(machine: &Tenant) -> Self {
        let declared =
            machine.policy().into_iter().flat_map(|policy| policy.queues.iter().map(|it| &it.name).chain(&policy.skills));
        let kept = machine.kept_names().map(|(symbol, name)| (symbol, name.to_owned()));
        Self(declared.map(|name| (symbol(name), name.clone())).chain(kept).collect())
    }

    /// An unknown one is written as the API writes it, which the tenant reads back.
    fn text(&self, symbol: u64) -> String {
        self.0.get(&symbol).cloned().unwrap_or_else(|| format!("#{symbol:016x}"))
    }
}

pub(crate) fn person_id(seat: SeatId, removals: u32) -> PersonId {
    PersonId(tidegate_feature::person_id(seat, removals))
}

fn timestamp(ms: i64) -> Timestamp {
    Timestamp(ms.max(0).cast_unsigned())
}

fn busy(_: PortError) -> Error {
    Error::busy(text("The router did not answer. Try again in a moment.", "路由服务没有响应，请稍后重试。"))
}

fn unreadable(error: tidegate_history::Error) -> Error {
    if matches!(error, tidegate_history::Error::Invalid { .. }) {
        return too_long();
    }
    tracing::warn!("the history cannot be read: {error}");
    Error::unavailable(text("The history database cannot be read. See the node's log.", "无法读取历史数据库，请查看节点日志。"))
}

fn too_long() -> Error {
    Error::new(
        ErrorKind::Parameter,
        text("This period has too much data. Choose a shorter one.", "该时间段的数据过多，请缩短时间范围。"),
    )
}

fn target(desk: &Desk, queue: QueueName) -> Target {
    desk.queues.iter().find(|own| QueueName::of(&own.name) == queue).map(|own| own.target).unwrap_or_default()
}

/// The channel of an account, as a plan tells channels apart; empty for a task and for an account that is unknown.
fn channel(kinds: &BTreeMap<AccountId, String>, account: AccountId) -> &'static str {
    match kinds.get(&account).map(String::as_str) {
        Some("voice") => "voice",
        Some("email") => "email",
        Some("task") | None => "",
        Some(_) => "chat",
    }
}

/// The zone of the default queue's opening hours, or else of the first ones. A parsed policy keeps only offsets.
fn zone_in(policy: &str, hours: Option<&str>) -> Option<String> {
    let file: toml::Table = policy.parse().ok()?;
    let all = file.get("hours")?.as_array()?;
    let own = all.iter().find(|one| one.get("name").and_then(toml::Value::as_str) == hours);
    Some(own.or(all.first())?.get("zone")?.as_str()?.to_owned())
}

/// Adds the seat to a name that several people have.
fn told_apart(roster: Vec<(SeatId, Person)>) -> Vec<Person> {
    let (mut counts, plain) = (HashMap::<String, usize>::new(), |person: &Person| person.name.trim().to_lowercase());
    roster.iter().for_each(|(_, person)| *counts.entry(plain(person)).or_default() += 1);
    let named = |(seat, person): (SeatId, Person)| match counts[&plain(&person)] {
        1 => person,
        _ => Person { name: format!("{} (#{})", person.name, seat.0), ..person },
    };
    roster.into_iter().map(named).collect()
}

impl NodeCentre {
    fn query<R: Send + 'static>(&self, read: impl FnOnce(&Tenant) -> R + Send + 'static) -> Result<R> {
        self.runtime.block_on(async { self.cells.of(self.tenant).query(self.tenant, read).await }).map_err(busy)
    }

    /// The real time, as the history has it.
    pub(super) fn now(&self) -> Timestamp {
        self.cells.of(self.tenant).cell().log_time().shifted(self.query(Tenant::clock_offset_ms).unwrap_or(0))
    }

    fn desk(&self) -> std::sync::Arc<Desk> {
        self.runtime.block_on(self.cells.of(self.tenant).desk(self.tenant)).unwrap_or_default()
    }

    fn policy_text(&self, hash: [u8; 32]) -> Option<std::sync::Arc<str>> {
        self.runtime.block_on(self.cells.of(self.tenant).policy_text(hash))
    }

    /// With the names that only the history and the desk have.
    fn names(&self, desk: &Desk) -> Result<Names> {
        let mut names = self.query(Names::of)?;
        names.0.extend(self.history.labels(self.tenant).map_err(unreadable)?.symbols);
        names.0.extend(Labels::of_desk(desk).symbols);
        Ok(names)
    }

    /// The part of a range for which the history is complete.
    fn recorded(&self, from: Timestamp, to: Timestamp) -> Result<Range<Timestamp>> {
        if to.since(from).0 > DAYS_MAX * DAY.0 {
            return Err(too_long());
        }
        let now = self.now();
        let lag =
            if self.history.catch_up() { Millis(0) } else { self.history.lag(self.cells.of(self.tenant).cell().log_time()).1 };
        let start = complete_since(&self.history, self.tenant).min(to).max(from);
        Ok(start..now.before(lag).min(to).max(start))
    }

    /// The periods, cut to a range, or else only the open ones.
    fn periods(&self, range: Option<Range<Timestamp>>) -> Result<Vec<StatePeriod>> {
        let found = agent_periods(&self.history, self.tenant, range.clone()).map_err(unreadable)?;
        let mut removals: BTreeMap<SeatId, u32> = found.iter().map(|period| (period.seat, 0)).collect();
        let removals = self.query(move |machine| {
            removals.iter_mut().for_each(|(seat, count)| *count = machine.seat_access(*seat).removals);
            removals
        })?;
        let (names, now) = (self.names(&self.desk())?, self.now());
        let (first, last) = range.as_ref().map_or((Timestamp(0), Timestamp::NEVER), |range| (range.start, range.end));
        let convert = |period: AgentPeriod| {
            let (from, until) = (period.since.max(first), period.until.unwrap_or(now.max(period.since)).min(last));
            let state = match period.state {
                "available" => AgentState::Available,
                "handling" => AgentState::Handling,
                "wrap_up" => AgentState::WrapUp,
                "paused" => AgentState::Paused,
                _ => AgentState::NotResponding,
            };
            (from < until || range.is_none()).then(|| StatePeriod {
                person: person_id(period.seat, period.removals.unwrap_or(removals[&period.seat])),
                state,
                reason: (!period.reason.is_none()).then(|| names.text(period.reason.0)),
                from_ms: from.0.cast_signed(),
                until_ms: until.0.cast_signed(),
            })
        };
        let mut periods: Vec<_> = found.into_iter().filter_map(convert).collect();
        periods.sort_by_key(|period| period.from_ms);
        Ok(periods)
    }

    fn submit(&self, admin: Admin<'_>) -> Result<()> {
        match self.runtime.block_on(self.cells.of(self.tenant).submit(self.tenant, &Input::Admin(admin))).map_err(busy)? {
            Outcome::Done { .. } | Outcome::Duplicate { .. } => Ok(()),
            _ => Err(Error::refused(text("The router refused this change.", "路由服务拒绝了此次修改。"))),
        }
    }

    /// Refuses a caller who may not change the roster, and waits until this node has every earlier change.
    fn prepare_to_act(&self) -> Result<()> {
        if !self.may_act {
            return Err(Error::forbidden());
        }
        self.runtime.block_on(async { Ingress::catch_up(&self.cells, self.tenant).await }).map_err(busy)
    }

    fn roster(&self) -> Result<Vec<(SeatId, Person)>> {
        let (agents, names) = self.query(|machine| {
            let humans = machine.agents().into_iter().filter(|agent| !machine.is_ai(agent.seat));
            (humans.map(|agent| (machine.seat_access(agent.seat), agent)).collect::<Vec<_>>(), Names::of(machine))
        })?;
        let mut people = Vec::new();
        for (access, agent) in agents {
            let skills = agent.skills.iter().map(|(skill, level)| (names.text(skill.0), level.0)).collect();
            let (id, is_disabled) = (person_id(agent.seat, access.removals), access.disabled);
            people.push((
                agent.seat,
                Person { id, name: agent.name, skills, units: agent.units, cost_ms: agent.cost_ms, is_disabled },
            ));
        }
        people.sort_by_key(|(seat, _)| *seat);
        Ok(people)
    }
}

impl Centre for NodeCentre {
    fn zone(&self) -> Result<Option<String>> {
        let found = self.query(|machine| {
            let policy = machine.policy().filter(|policy| !policy.hours.is_empty())?;
            let hours = policy.queues.iter().find(|queue| queue.name == policy.default_queue).and_then(|queue| queue.hours.clone());
            Some((machine.policy_hash()?, hours))
        })?;
        Ok(found.and_then(|(hash, hours)| zone_in(&self.policy_text(hash)?, hours.as_deref())))
    }

    fn policy(&self) -> Result<ActivePolicy> {
        let found = self.query(|machine| {
            let until = |name: &String| Some((name.clone(), machine.peak_plan_until(name)?.shifted(machine.clock_offset_ms())));
            let plans: Vec<_> = machine.peak_plans().iter().filter_map(|plan| until(&plan.name)).collect();
            Some((machine.policy_hash()?, machine.policy()?.clone(), plans, machine.accounts()))
        })?;
        let none =
            || Error::refused(text("The tenant has no routing policy. Activate one first.", "租户尚无路由策略，请先启用策略。"));
        let (hash, policy, plans, accounts) = found.ok_or_else(none)?;
        let (file, desk, now) = (self.policy_text(hash).ok_or_else(none)?, self.desk(), self.now());
        let weights: HashMap<AccountId, u64> = accounts.iter().map(|one| (one.account, one.weight.max(1).into())).collect();
        // A plan can do without the history here.
        let stays = recent_stays(&self.history, self.tenant).unwrap_or_default();
        let mail_targets = desk_mail(&file).targets;
        let queue = |name: &String| {
            let own = QueueName::of(name);
            let mut mix: Vec<AccountId> = stays.iter().filter(|(queue, _)| *queue == own).map(|(_, account)| *account).collect();
            if mix.is_empty() {
                mix.extend(accounts.iter().filter(|one| one.queue == own).map(|one| one.account));
            }
            let mut mix: Vec<u64> = mix.iter().filter_map(|account| weights.get(account)).copied().collect();
            mix.sort_unstable();
            let (median, Target { within, percent }) = (mix.get(mix.len() / 2).copied().unwrap_or(1), target(&desk, own));
            let mail_within_ms = mail_targets.get(&own).map(|within| within.0.cast_signed());
            Queue { name: name.clone(), weight: median as u16, within_ms: within.0.cast_signed(), mail_within_ms, percent }
        };
        let queues = policy.queues.iter().map(|one| queue(&one.name)).collect();
        let on = plans.into_iter().filter(|(_, until)| now < *until).map(|(name, until)| (name, until.0.cast_signed()));
        Ok(ActivePolicy { text: file.to_string(), policy, queues, peak_plans_until_ms: on.collect() })
    }

    fn people(&self) -> Result<Vec<Person>> {
        Ok(told_apart(self.roster()?))
    }

    fn volumes(&self, from_ms: i64, to_ms: i64, interval_s: u32, zone: &TimeZone) -> Result<Recorded<Volume>> {
        if interval_s < 300 || !interval_s.is_multiple_of(60) || !3_600_u32.is_multiple_of(interval_s) {
            let wrong =
                text("An interval must divide an hour and last at least 5 minutes.", "时段长度须能整除一小时，且不少于 5 分钟。");
            return Err(Error::new(ErrorKind::Invalid, wrong));
        }
        let (from, interval) = (timestamp(from_ms), Some(Interval::Minutes((interval_s / 60) as i8)));
        let Range { start, end } = self.recorded(from, timestamp(to_ms))?;
        // Before its first contact, the tenant was not in use.
        let scope = traffic_scope(&self.history, self.tenant).map_err(unreadable)?;
        let start = scope.since.unwrap_or(end).clamp(start, end);
        let mut starts = vec![from];
        while let Some(last) = starts.last().copied().filter(|last| *last < end) {
            let until = end.min(last + Millis(DAYS_AT_ONCE * DAY.0));
            let part = boundaries(last, until, interval, zone).map_err(unreadable)?;
            // A part that ends before the range does may end within an interval.
            starts.extend(&part[1..part.len() - usize::from(until < end)]);
        }
        let (desk, skipped) = (self.desk(), starts.partition_point(|at| *at <= start).saturating_sub(1));
        let policy = self.query(Tenant::policy_hash)?.and_then(|hash| self.policy_text(hash));
        let mail_targets = policy.map(|text| desk_mail(&text).targets).unwrap_or_default();
        let within = |queue, account| {
            let of_mail = mail_targets.get(&queue).filter(|_| channel(&scope.channels, account) == "email");
            of_mail.copied().unwrap_or_else(|| target(&desk, queue).within)
        };
        let is_mailbox = |account: &AccountId| !mail_targets.is_empty() && channel(&scope.channels, *account) == "email";
        let mailboxes: Vec<_> = scope.channels.keys().copied().filter(is_mailbox).collect();
        let names = self.names(&desk)?;
        let mut rows = BTreeMap::new();
        for ((start, queue, account), counts) in
            demand(&self.history, self.tenant, &starts[skipped..], &mailboxes, within).map_err(unreadable)?
        {
            let channel = channel(&scope.channels, account);
            let row = rows.entry((start, queue, channel)).or_insert_with(|| Volume {
                queue: names.text(queue.0),
                channel: channel.to_owned(),
                start_ms: start.0.cast_signed(),
                ..Volume::default()
            });
            row.offered += counts.offered;
            row.answered += counts.answered;
            row.answered_within += counts.answered_within;
            row.undecided += counts.undecided;
            row.abandoned += counts.abandoned;
            row.handled += counts.handled;
            row.handle_s += counts.handle_time.0 as f64 / 1_000.0;
        }
        Ok(Recorded { rows: rows.into_values().collect(), from_ms: start.0.cast_signed(), until_ms: end.0.cast_signed() })
    }

    fn contacts(&self, from_ms: i64, to_ms: i64) -> Result<Vec<Contact>> {
        let range = self.recorded(timestamp(from_ms), timestamp(to_ms))?;
        let stays = finished_stays(&self.history, self.tenant, range).map_err(unreadable)?;
        let channels = traffic_scope(&self.history, self.tenant).map_err(unreadable)?.channels;
        let names = self.names(&self.desk())?;
        let seats: BTreeSet<SeatId> = stays.iter().filter_map(|stay| Some(stay.handled?.0)).collect();
        let removals: BTreeMap<SeatId, u32> =
            self.query(move |machine| seats.into_iter().map(|seat| (seat, machine.seat_access(seat).removals)).collect())?;
        let contacts = stays.into_iter().map(|stay| Contact {
            queue: names.text(stay.queue.0),
            channel: channel(&channels, stay.account).to_owned(),
            entered_ms: stay.entered.0.cast_signed(),
            waited_ms: stay.waited.0,
            handled: stay.handled.map(|(seat, time)| (person_id(seat, stay.removals.unwrap_or(removals[&seat])), time.0)),
            customer: stay.customer,
            contained: stay.contained,
        });
        Ok(contacts.collect())
    }

    fn state_periods(&self, from_ms: i64, to_ms: i64) -> Result<Recorded<StatePeriod>> {
        let Range { start, end } = self.recorded(timestamp(from_ms), timestamp(to_ms))?;
        // Nobody was absent before the tenant was in use.
        let first = in_use_since(&self.history, self.tenant).map_err(unreadable)?;
        let range = first.unwrap_or(end).clamp(start, end)..end;
        let (from_ms, until_ms) = (range.start.0.cast_signed(), range.end.0.cast_signed());
        Ok(Recorded { rows: self.periods(Some(range))?, from_ms, until_ms })
    }

    fn live_states(&self) -> Result<Vec<StatePeriod>> {
        if !self.history.catch_up() {
            let behind = text(
                "The history is catching up, so agents' states are not current.",
                "历史数据正在同步，坐席状态暂时不是最新的。",
            );
            return Err(Error::unavailable(behind));
        }
        self.periods(None)
    }

    fn may_act(&self) -> bool {
        self.may_act
    }

    fn set_skills(&self, person: &PersonId, skills: &BTreeMap<String, u8>) -> Result<()> {
        self.prepare_to_act()?;
        let is_valid = |(skill, level): (&String, &u8)| skill != AI_SKILL && (1..=Level::MAX.0).contains(level);
        if skills.len() > tidegate_router::http::SKILLS_MAX || !skills.iter().all(is_valid) {
            return Err(Error::refused(text("An agent cannot have these skills.", "坐席不能拥有这些技能。")));
        }
        let gone = || Error::not_found(text("This agent is no longer on the roster.", "该坐席已不在坐席名单中。"));
        let (seat, found) = self.roster()?.into_iter().find(|(_, one)| one.id == *person).ok_or_else(gone)?;
        let skills = skills.iter().map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) }).collect();
        let profile = AgentProfile { name: found.name, skills, units: found.units, cost_ms: found.cost_ms };
        self.submit(Admin::Agent { seat, profile: &payload::agent(&profile) })
    }

    fn switch_peak_plan(&self, name: &str, until_ms: i64) -> Result<()> {
        self.prepare_to_act()?;
        // A tenant that has the plan is at a version at which every node can read the entry.
        let wanted = name.to_owned();
        if !self.query(move |machine| machine.peak_plans().iter().any(|plan| plan.name == wanted))? {
            return Err(Error::not_found(text("The active policy has no such peak plan.", "当前策略中没有该预案。")));
        }
        let lasts = timestamp(until_ms).since(self.now()).min(Millis(7 * DAY.0));
        self.submit(Admin::PeakPlan { name: ReasonName::of(name), lasts })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namesakes_get_their_seats() {
        let roster = (1..).map(SeatId).zip(["Ann", "Lin", "ann"].map(|name| Person { name: name.into(), ..Person::default() }));
        let names: Vec<_> = told_apart(roster.collect()).into_iter().map(|person| person.name).collect();
        assert_eq!(names, ["Ann (#1)", "Lin", "ann (#3)"]);
    }

    #[test]
    fn the_zone_is_that_of_the_default_queue() {
        let policy = "hours = [{ name = 'west', zone = 'Europe/Berlin' }, { name = 'east', zone = 'Asia/Shanghai' }]";
        assert_eq!(zone_in(policy, Some("east")).as_deref(), Some("Asia/Shanghai"));
        assert_eq!(zone_in(policy, None).as_deref(), Some("Europe/Berlin"));
        assert_eq!(zone_in("name = 'shop'", None), None);
    }
}
