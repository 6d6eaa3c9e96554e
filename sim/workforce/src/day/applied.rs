//! Applying adjustments, the list of those that were applied, and undoing them.
//!
//! Shifts change in one commit with the list. The router cannot join a commit, so the list is written first: after a crash it may
//! name a change that was not made, but never lacks one that was.

use super::adjustment::{Adjusted, Adjustment, Kind};
use super::today::Published;
use crate::centre::{Centre, Person, PersonId};
use crate::context::Context;
use crate::error::{Error, Result, Text, text};
use crate::operation::{NoBody, NoContent, Request};
use crate::schedule::{self, Schedule, Shift};
use crate::time::{Day, HOUR_MS};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_handler::{Change, Stored};
use utoipa::ToSchema;

const KEY: &str = "list";
const ENTRIES_MAX: usize = 50;
const KEPT_MS: i64 = 24 * HOUR_MS;

/// Adjustments to apply.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceApplyRequest)]
pub(super) struct ApplyRequest {
    /// The day's `stamp`. If the day has changed since, the answer is 409.
    stamp: String,
    adjustments: Vec<Adjustment>,
}

/// Adjustments that were applied together.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceApplied)]
pub(super) struct AppliedView {
    id: u64,
    kind: Kind,
    at_ms: i64,
    by: String,
    lines: Vec<String>,
    is_undone: bool,
    /// Whether it can still be undone, and by the caller.
    may_undo: bool,
}

/// The stored list, oldest first.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Log {
    last_id: u64,
    entries: Vec<Entry>,
    #[serde(skip)]
    revision: u64,
}

#[derive(Clone, Serialize, Deserialize)]
struct Entry {
    id: u64,
    kind: Kind,
    at_ms: i64,
    by: String,
    lines: Vec<Text>,
    is_undone: bool,
    week: Day,
    shifts: Vec<ShiftChange>,
    skills: Vec<SkillChange>,
    peak_plans: Vec<PeakPlanChange>,
}

#[derive(Clone, Serialize, Deserialize)]
struct ShiftChange {
    /// `None` for a new shift.
    before: Option<Shift>,
    after: Shift,
}

/// Only the skills that changed.
#[derive(Clone, Serialize, Deserialize)]
struct SkillChange {
    person: PersonId,
    before: BTreeMap<String, u8>,
    after: BTreeMap<String, u8>,
}

#[derive(Clone, Serialize, Deserialize)]
struct PeakPlanChange {
    name: String,
    /// Zero if it was off.
    before_ms: i64,
    until_ms: i64,
}

impl Stored for Log {
    const KIND: &'static str = "day-applied";
    const COUNT_MAX: usize = 1;
}

/// The change that forgets the adjustments that name a person, if there are any.
pub(crate) fn erasure(cx: &Context, person: &PersonId) -> Result<Vec<Change>> {
    let mut log = Log::load(cx)?;
    let names = |entry: &mut Entry| {
        entry.shifts.iter().any(|change| change.after.person == *person)
            || entry.skills.iter().any(|change| change.person == *person)
    };
    let had_any = log.entries.extract_if(.., names).count() > 0;
    had_any.then(|| Change::put(KEY, log.revision, &log)).into_iter().collect()
}

impl Log {
    pub(super) fn load(cx: &Context) -> Result<Self> {
        Ok(cx.store.get::<Self>(KEY)?.map(|stored| Self { revision: stored.revision, ..stored.value }).unwrap_or_default())
    }

    pub(super) fn stamp(&self, today: &Published) -> String {
        format!("{}.{}.{}", today.day, today.schedule.revision, self.revision)
    }

    pub(super) fn check(&self, today: &Published, stamp: &str) -> Result<()> {
        if self.stamp(today) == stamp { Ok(()) } else { Err(Error::stale()) }
    }

    /// The people who already have overtime or an extra shift today.
    pub(super) fn working_longer(&self, today: &Published) -> BTreeSet<&PersonId> {
        let entries = self.entries.iter().filter(|entry| !entry.is_undone && entry.kind != Kind::Breaks);
        let shifts = entries.flat_map(|entry| &entry.shifts).map(|change| &change.after);
        shifts.filter(|shift| shift.overlaps(today.now_ms, today.end_ms)).map(|shift| &shift.person).collect()
    }

    pub(super) fn views(&self, cx: &Context) -> Result<Vec<AppliedView>> {
        let centre = cx.centre()?;
        let people = if self.entries.iter().any(|entry| entry.kind == Kind::Skills) { centre.people()? } else { Vec::new() };
        let entries = self.entries.iter().rev().filter(|entry| entry.is_listed(cx.now_ms, &people));
        Ok(entries.map(|entry| entry.view(cx, entry.can_be_undone(cx.now_ms, &people), centre)).collect())
    }
}

impl Entry {
    fn is_listed(&self, now_ms: i64, people: &[Person]) -> bool {
        self.at_ms + KEPT_MS > now_ms || self.can_be_undone(now_ms, people)
    }

    fn can_be_undone(&self, now_ms: i64, people: &[Person]) -> bool {
        !self.is_undone
            && (self.shifts.iter().any(|change| change.first_ms() >= now_ms)
                || self.skills.iter().any(|change| change.undone(people).is_some())
                || self.peak_plans.iter().any(|change| change.until_ms > now_ms))
    }

    fn view(&self, cx: &Context, can_be_undone: bool, centre: &dyn Centre) -> AppliedView {
        AppliedView {
            id: self.id,
            kind: self.kind,
            at_ms: self.at_ms,
            by: self.by.clone(),
            lines: self.lines.iter().map(|line| line.get(cx.language).to_owned()).collect(),
            is_undone: self.is_undone,
            may_undo: can_be_undone && (!self.kind.changes_routing() || centre.may_act()),
        }
    }

    fn change_routing(&self, centre: &dyn Centre, people: &[Person]) -> Result<()> {
        for change in &self.skills {
            let mut skills = people.iter().find(|person| person.id == change.person).ok_or_else(Error::stale)?.skills.clone();
            skills.extend(change.after.clone());
            centre.set_skills(&change.person, &skills)?;
        }
        self.peak_plans.iter().try_for_each(|change| centre.switch_peak_plan(&change.name, change.until_ms))
    }

    /// It leaves alone what somebody has changed since, so it can be repeated.
    fn restore_routing(&self, centre: &dyn Centre) -> Result<()> {
        let (people, on) = (centre.people()?, centre.policy()?.peak_plans_until_ms);
        for change in &self.skills {
            change.undone(&people).map_or(Ok(()), |skills| centre.set_skills(&change.person, &skills))?;
        }
        // A node keeps a plan's duration, so its end comes back a little later than it was given.
        let is_ours = |change: &&PeakPlanChange| on.get(&change.name).is_some_and(|on_ms| on_ms.abs_diff(change.until_ms) < 60_000);
        self.peak_plans.iter().filter(is_ours).try_for_each(|change| centre.switch_peak_plan(&change.name, change.before_ms))
    }

    /// The changes that restore the shifts whose adjustment has not begun.
    fn restore_shifts(&self, cx: &Context) -> Result<Vec<Change>> {
        let edited = || {
            Error::refused(text!("These shifts have changed since. Edit the schedule.", "这些班次之后又有改动，请直接编辑班表。"))
        };
        let before = schedule::published(cx, self.week)?.ok_or_else(edited)?;
        let mut after = before.clone();
        for change in self.shifts.iter().filter(|change| change.first_ms() >= cx.now_ms) {
            // Publishing the week again may have locked it.
            let is_ours = |shift: &Shift| Shift { is_locked: change.after.is_locked, ..shift.clone() } == change.after;
            let at = after.shifts.iter().position(is_ours).ok_or_else(edited)?;
            after.shifts.splice(at..=at, change.before.clone());
        }
        schedule::amend(cx, &before, &after)
    }
}

impl ShiftChange {
    /// The first instant at which the two differ.
    fn first_ms(&self) -> i64 {
        let edges = |shift: &Shift| shift.on_queue().into_iter().flat_map(|(from, until)| [from, until]).collect::<BTreeSet<_>>();
        let before = self.before.as_ref().map(edges).unwrap_or_default();
        before.symmetric_difference(&edges(&self.after)).next().copied().unwrap_or(i64::MIN)
    }
}

impl SkillChange {
    /// The person's skills without this change; `None` if nothing is left of it.
    fn undone(&self, people: &[Person]) -> Option<BTreeMap<String, u8>> {
        let now = &people.iter().find(|person| person.id == self.person)?.skills;
        let restored = now.iter().filter_map(|(skill, level)| {
            let level = if self.after.get(skill) == Some(level) { self.before.get(skill)? } else { level };
            Some((skill.clone(), *level))
        });
        Some(restored.collect()).filter(|restored| restored != now)
    }
}

fn shift_changes(before: &Schedule, after: &Schedule) -> Vec<ShiftChange> {
    let changed = after.shifts.iter().filter(|shift| before.shift(shift.id) != Some(shift));
    changed.map(|shift| ShiftChange { before: before.shift(shift.id).cloned(), after: shift.clone() }).collect()
}

fn skill_changes(before: &Schedule, after: &Schedule) -> Vec<SkillChange> {
    let only_in = |one: &BTreeMap<String, u8>, other: &BTreeMap<String, u8>| {
        one.clone().into_iter().filter(|(skill, level)| other.get(skill) != Some(level)).collect()
    };
    let changed = before.people.iter().zip(&after.people).filter(|(old, new)| old.skills != new.skills);
    changed
        .map(|(old, new)| SkillChange {
            person: old.id.clone(),
            before: only_in(&old.skills, &new.skills),
            after: only_in(&new.skills, &old.skills),
        })
        .collect()
}

pub(super) fn apply(cx: &Context, _: &Request, body: ApplyRequest) -> Result<AppliedView> {
    let (centre, today, mut log) = (cx.centre()?, Published::require(cx)?, Log::load(cx)?);
    log.check(&today, &body.stamp)?;
    let Adjusted { kind, schedule: after, lines, .. } = {
        let adjusted = Adjusted::new(cx, &today, &today.schedule, &body.adjustments)?;
        adjusted.warnings(&today.schedule)?;
        adjusted
    };
    if kind.changes_routing() && !centre.may_act() {
        return Err(Error::forbidden());
    }
    let peak_plans = body.adjustments.into_iter().filter_map(|adjustment| {
        let Adjustment::PeakPlan { name, until_ms } = adjustment else { return None };
        Some(PeakPlanChange { before_ms: today.policy.peak_plans_until_ms.get(&name).copied().unwrap_or(0), name, until_ms })
    });
    log.last_id += 1;
    let entry = Entry {
        id: log.last_id,
        kind,
        at_ms: cx.now_ms,
        by: cx.caller.name.clone(),
        lines,
        is_undone: false,
        week: after.week,
        shifts: shift_changes(&today.schedule, &after),
        skills: skill_changes(&today.schedule, &after),
        peak_plans: peak_plans.collect(),
    };
    let people = centre.people()?;
    log.entries.retain(|entry| entry.is_listed(cx.now_ms, &people));
    if log.entries.len() >= ENTRIES_MAX {
        log.entries.remove(log.entries.iter().position(|entry| !entry.can_be_undone(cx.now_ms, &people)).unwrap_or(0));
    }
    log.entries.push(entry.clone());
    let mut changes = if kind.changes_routing() { Vec::new() } else { schedule::amend(cx, &today.schedule, &after)? };
    changes.push(Change::put(KEY, log.revision, &log)?);
    cx.store.commit(changes)?;
    if let Err(error) = entry.change_routing(centre, &people) {
        // If this fails too, the entry stays, and can be undone later.
        let _stays_listed =
            entry.restore_routing(centre).and_then(|()| update(cx, |log| log.entries.retain(|own| own.id != entry.id)));
        return Err(error);
    }
    Ok(entry.view(cx, true, centre))
}

pub(super) fn undo(cx: &Context, request: &Request, _: NoBody) -> Result<NoContent> {
    let (centre, id, mut log) = (cx.centre()?, request.required::<u64>("id")?, Log::load(cx)?);
    let entry = log.entries.iter_mut().find(|entry| entry.id == id);
    let entry = entry.ok_or_else(|| Error::not_found(text!("There is no such adjustment.", "没有这项调整。")))?;
    if entry.kind.changes_routing() && !centre.may_act() {
        return Err(Error::forbidden());
    }
    if !entry.can_be_undone(cx.now_ms, &centre.people()?) {
        return Err(Error::refused(text!("Nothing is left to undo.", "已没有可撤销的内容。")));
    }
    if entry.kind.changes_routing() {
        entry.restore_routing(centre)?;
        update(cx, |log| log.entries.iter_mut().for_each(|entry| entry.is_undone |= entry.id == id))?;
        return Ok(NoContent);
    }
    let mut changes = entry.restore_shifts(cx)?;
    entry.is_undone = true;
    changes.push(Change::put(KEY, log.revision, &log)?);
    cx.store.commit(changes).map(|_| NoContent)
}

fn update(cx: &Context, change: impl Fn(&mut Log)) -> Result<()> {
    let changed = |log: Option<Log>| {
        let mut log = log.unwrap_or_default();
        change(&mut log);
        Ok(log)
    };
    cx.store.update::<Log>(KEY, changed).map(drop)
}
