//! The changes that a supervisor can make to today, and what each does to a schedule.

use super::today::{Published, admits};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, Text, text};
use crate::schedule::{self, ActivityKind, Breach, Member, Schedule, Scope, Shift};
use crate::time::{HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_model::policy::Step;
use utoipa::ToSchema;

/// Most adjustments of one proposal.
pub(super) const ADJUSTMENTS_MAX: usize = 200;
/// The most that one adjustment adds to a shift.
pub(super) const OVERTIME_MAX_MS: i64 = 2 * HOUR_MS;
/// The longest shift with overtime.
const SHIFT_MAX_MS: i64 = 12 * HOUR_MS;
/// An extra shift has no break.
pub(super) const EXTRA_SHIFT_MAX_MS: i64 = 4 * HOUR_MS;

/// One change to today. `shift` is a shift's id in the published week.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
#[schema(as = WorkforceAdjustment)]
pub(super) enum Adjustment {
    /// Moves the break or meal that starts at `from_ms`, within its shift type's window.
    Breaks { shift: u32, from_ms: i64, to_ms: i64 },
    /// Lengthens a shift by up to two hours, to twelve at most.
    Overtime { shift: u32, start_ms: i64, end_ms: i64 },
    /// Calls somebody in for up to four hours.
    ExtraShifts { person: PersonId, start_ms: i64, end_ms: i64 },
    /// Gives somebody the skills of a queue's first step, until that is undone.
    Skills { person: PersonId, queue: String },
    /// Switches a peak plan on, until midnight at the latest.
    PeakPlan { name: String, until_ms: i64 },
}

/// The kinds of adjustment. One proposal has one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceAdjustmentKind)]
pub(super) enum Kind {
    Breaks,
    Overtime,
    ExtraShifts,
    Skills,
    PeakPlan,
}

impl Kind {
    /// Whether it changes the router and not the schedule.
    pub(super) fn changes_routing(self) -> bool {
        matches!(self, Self::Skills | Self::PeakPlan)
    }
}

/// A schedule and its peak plans, after some adjustments.
pub(super) struct Adjusted {
    pub(super) kind: Kind,
    pub(super) schedule: Schedule,
    pub(super) scope: Scope,
    /// A sentence for each adjustment.
    pub(super) lines: Vec<Text>,
}

impl Adjusted {
    /// Checks the adjustments and makes them in a copy of `schedule`, which is today's week or a variant of it.
    pub(super) fn new(cx: &Context, today: &Published, schedule: &Schedule, adjustments: &[Adjustment]) -> Result<Self> {
        let kind = adjustments.first().map(Adjustment::kind);
        let is_valid = |kind: &Kind| adjustments.len() <= ADJUSTMENTS_MAX && adjustments.iter().all(|one| one.kind() == *kind);
        let Some(kind) = kind.filter(is_valid) else {
            let text =
                text!("Choose 1 to {ADJUSTMENTS_MAX} adjustments of one kind.", "请选择 1 到 {ADJUSTMENTS_MAX} 项同类调整。");
            return Err(Error::invalid("/adjustments", text));
        };
        let mut adjusted = Self { kind, schedule: schedule.clone(), scope: today.scope(), lines: Vec::new() };
        for (at, adjustment) in adjustments.iter().enumerate() {
            let line = adjusted.make(cx, today, adjustment).map_err(|text| Error::invalid(format!("/adjustments/{at}"), text))?;
            adjusted.lines.push(line);
        }
        Ok(adjusted)
    }

    /// The weekly rules that the adjustments break, which a supervisor may accept. Any other broken rule is an error.
    pub(super) fn warnings(&self, before: &Schedule) -> Result<Vec<Breach>> {
        if self.kind.changes_routing() {
            return Ok(Vec::new());
        }
        let breaches = schedule::new_breaches(before, &self.schedule)?;
        let is_acceptable = |breach: &Breach| ["max_hours", "max_days", "same_start", "days_off_together"].contains(&breach.rule);
        match breaches.iter().find(|breach| !is_acceptable(breach)) {
            Some(breach) => Err(Error::invalid("/adjustments", breach.text.clone())),
            None => Ok(breaches),
        }
    }

    fn make(&mut self, cx: &Context, today: &Published, adjustment: &Adjustment) -> Result<Text, Text> {
        match adjustment {
            Adjustment::Breaks { shift, from_ms, to_ms } => self.move_break(today, *shift, *from_ms, *to_ms),
            Adjustment::Overtime { shift, start_ms, end_ms } => self.lengthen(today, *shift, *start_ms, *end_ms),
            Adjustment::ExtraShifts { person, start_ms, end_ms } => self.call_in(cx, today, person, *start_ms, *end_ms),
            Adjustment::Skills { person, queue } => self.add_skills(today, person, queue),
            Adjustment::PeakPlan { name, until_ms } => self.switch_on(today, name, *until_ms),
        }
    }

    fn name(&self, person: &PersonId) -> Result<String, Text> {
        let member = self.schedule.member(person).filter(|member| !member.is_gone);
        member.map(|member| member.name.clone()).ok_or_else(|| text!("This person is not in the schedule.", "班表中没有此人。"))
    }

    /// A shift that is still to be worked today.
    fn shift(&self, today: &Published, id: u32) -> Result<Shift, Text> {
        let shift = self.schedule.shift(id).filter(|shift| shift.overlaps(today.now_ms, today.end_ms));
        shift.cloned().ok_or_else(|| text!("This shift is over, or is not today.", "此班次已结束，或不在今天。"))
    }

    fn replace(&mut self, shift: Shift) {
        if let Some(old) = self.schedule.shift_mut(shift.id) {
            *old = shift;
        }
    }

    fn move_break(&mut self, today: &Published, id: u32, from_ms: i64, to_ms: i64) -> Result<Text, Text> {
        let mut shift = self.shift(today, id)?;
        let name = self.name(&shift.person)?;
        let is_break = |kind| matches!(kind, ActivityKind::Break | ActivityKind::Meal);
        let at = shift.activities.iter().position(|activity| activity.start_ms == from_ms && is_break(activity.kind));
        let at = at.ok_or_else(|| text!("{name} has no break at that time.", "{name} 在该时间没有休息。"))?;
        if from_ms.min(to_ms) < today.now_ms {
            return Err(text!("It is too late to move this break of {name}.", "已来不及调整 {name} 的这次休息。"));
        }
        let window = schedule::break_window(&self.schedule, &shift, at);
        if !window.is_some_and(|(earliest, latest)| (earliest..=latest).contains(&to_ms)) {
            return Err(text!("The shift type of {name} does not allow the break then.", "{name} 的班次类型不允许在该时间休息。"));
        }
        let activity = &mut shift.activities[at];
        (activity.start_ms, activity.end_ms) = (to_ms, activity.end_ms + to_ms - from_ms);
        let (kind, from, to) = (activity.kind, today.clock(from_ms), today.clock(to_ms));
        shift.activities.sort_by_key(|activity| activity.start_ms);
        if shift.on_queue().len() != shift.activities.len() + 1 {
            return Err(text!("The break of {name} would touch another activity.", "{name} 的休息会与其他活动相连或重叠。"));
        }
        self.replace(shift);
        Ok(match kind {
            ActivityKind::Meal => text!("{name}: meal at {to} instead of {from}", "{name}：用餐由 {from} 改到 {to}"),
            _ => text!("{name}: break at {to} instead of {from}", "{name}：小休由 {from} 改到 {to}"),
        })
    }

    fn lengthen(&mut self, today: &Published, id: u32, start_ms: i64, end_ms: i64) -> Result<Text, Text> {
        let shift = self.shift(today, id)?;
        let name = self.name(&shift.person)?;
        let (earlier_ms, later_ms) = (shift.start_ms.saturating_sub(start_ms), end_ms.saturating_sub(shift.end_ms));
        let is_longer = earlier_ms.min(later_ms) >= 0 && (1..=OVERTIME_MAX_MS).contains(&earlier_ms.saturating_add(later_ms));
        if !is_longer || end_ms - start_ms > SHIFT_MAX_MS {
            return Err(text!(
                "Overtime adds up to 2 hours to a shift, to 12 at most.",
                "每次加班最多 2 小时，班次总长不超过 12 小时。"
            ));
        }
        if earlier_ms > 0 && start_ms < today.now_ms {
            return Err(text!("It is too late for {name} to start earlier.", "{name} 已来不及提前上班。"));
        }
        let [old, new] = [(shift.start_ms, shift.end_ms), (start_ms, end_ms)]
            .map(|(start_ms, end_ms)| format!("{}–{}", today.clock(start_ms), today.clock(end_ms)));
        self.replace(Shift { start_ms, end_ms, ..shift });
        Ok(text!("{name}: {new} instead of {old}", "{name}：班次由 {old} 改为 {new}"))
    }

    fn call_in(&mut self, cx: &Context, today: &Published, person: &PersonId, start_ms: i64, end_ms: i64) -> Result<Text, Text> {
        let name = self.name(person)?;
        let lasts_ms = end_ms.saturating_sub(start_ms);
        if !(today.now_ms..today.end_ms).contains(&start_ms) || !(30 * MINUTE_MS..=EXTRA_SHIFT_MAX_MS).contains(&lasts_ms) {
            return Err(text!(
                "An extra shift starts later today and lasts 30 minutes to 4 hours.",
                "临时班次须在今天稍后开始，时长为 30 分钟到 4 小时。"
            ));
        }
        let shift_type = cx.say(text!("Extra shift", "临时班次"));
        // Locked, so that solving the week again keeps it.
        self.schedule.add(Shift {
            id: 0,
            person: person.clone(),
            shift_type,
            start_ms,
            end_ms,
            activities: vec![],
            is_locked: true,
        });
        let (start, end) = (today.clock(start_ms), today.clock(end_ms));
        Ok(text!("{name}: extra shift {start}–{end}", "{name}：临时班次 {start}–{end}"))
    }

    fn add_skills(&mut self, today: &Published, person: &PersonId, queue: &str) -> Result<Text, Text> {
        let name = self.name(person)?;
        if self.schedule.is_policy_outdated {
            return Err(text!("The queues have changed since this week was scheduled.", "本周排班之后技能组已有变动。"));
        }
        let step = today.queue(queue).and_then(|queue| queue.steps.first());
        let step = step.ok_or_else(|| text!("The policy has no such queue.", "路由策略中没有此技能组。"))?;
        let member = self.schedule.people.iter_mut().find(|member| member.id == *person);
        let found = member.and_then(|member| Some((lacking(member, step)?, member)));
        let (added, member) = found.ok_or_else(|| {
            text!("{name} already serves {queue}, or is excluded from it.", "{name} 已在服务 {queue}，或被该技能组排除在外。")
        })?;
        let skills = added.iter().map(|(skill, level)| format!("{skill} {level}")).collect::<Vec<_>>().join(", ");
        member.skills.extend(added);
        Ok(text!("{name}: also serves {queue} (skill {skills})", "{name}：同时服务 {queue}（技能 {skills}）"))
    }

    fn switch_on(&mut self, today: &Published, name: &str, until_ms: i64) -> Result<Text, Text> {
        if !today.can_simulate(name) {
            return Err(text!(
                "The policy has no such peak plan, or it cannot be simulated.",
                "路由策略中没有此预案，或该预案无法仿真。"
            ));
        }
        let on = self.scope.peak_plans.iter().filter(|(own, ..)| own == name).map(|(.., until_ms)| *until_ms);
        if until_ms <= on.fold(today.now_ms, i64::max) || until_ms > today.end_ms {
            return Err(text!(
                "Choose an end later today, after any time for which the plan is already on.",
                "请选择今天稍后的结束时间，且须晚于该预案当前的结束时间。"
            ));
        }
        self.scope.peak_plans.retain(|(own, ..)| own != name);
        self.scope.peak_plans.push((name.to_owned(), today.now_ms, until_ms));
        let until = today.clock(until_ms);
        Ok(text!("Peak plan {name}: on until {until}", "预案 {name}：开启至 {until}"))
    }
}

impl Adjustment {
    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::Breaks { .. } => Kind::Breaks,
            Self::Overtime { .. } => Kind::Overtime,
            Self::ExtraShifts { .. } => Kind::ExtraShifts,
            Self::Skills { .. } => Kind::Skills,
            Self::PeakPlan { .. } => Kind::PeakPlan,
        }
    }
}

/// The fewest skills that would let somebody serve a step; `None` if they already do, or if no skill would help.
pub(super) fn lacking(member: &Member, step: &Step) -> Option<BTreeMap<String, u8>> {
    let ways = step.any_of.iter().map(|way| {
        let needed = way.requires.iter().map(|needed| (needed.skill.clone(), needed.level.0.max(1)));
        needed.filter(|(skill, level)| member.skills.get(skill).is_none_or(|own| own < level)).collect::<BTreeMap<_, _>>()
    });
    let helps = |added: &BTreeMap<String, u8>| admits(step, &member.skills.clone().into_iter().chain(added.clone()).collect());
    ways.filter(helps).min_by_key(BTreeMap::len).filter(|_| !admits(step, &member.skills))
}
