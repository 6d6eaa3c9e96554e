//! Publishing a draft, and changing a published week without losing the change at the next publication.

use super::records::{self, Draft, Published};
use super::rules::{breaches, changed, check_changed, check_shifts};
use super::types::{Schedule, Shift};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::store::Change;
use crate::time::Day;
use std::collections::{BTreeMap, BTreeSet};

/// The days on which a person's shifts differ.
pub(super) fn changed_days(schedule: &Schedule, others: &[Shift]) -> BTreeSet<(PersonId, Day)> {
    let zone = schedule.time_zone();
    let mut days = BTreeMap::<(&PersonId, Day), [Vec<&Shift>; 2]>::new();
    for (side, shifts) in [&schedule.shifts[..], others].into_iter().enumerate() {
        for shift in shifts {
            days.entry((&shift.person, Day::of(shift.start_ms, &zone))).or_default()[side].push(shift);
        }
    }
    days.retain(|_, [ours, theirs]| ours.len() != theirs.len() || !ours.iter().all(|a| theirs.iter().any(|b| a.is_like(b))));
    days.into_keys().map(|(person, day)| (person.clone(), day)).collect()
}

/// Makes a draft the version that agents see.
pub(super) fn publish(cx: &Context, mut draft: Schedule, accepts_breaches: bool) -> Result<()> {
    if !draft.is_draft {
        return Err(Error::refused(text!("This week has no unpublished changes.", "本周没有未发布的修改。")));
    }
    let count = breaches(&draft)?.len();
    if count > 0 && !accepts_breaches {
        return Err(Error::refused(text!(
            "The schedule breaks working-time rules ({count}). Correct it, or publish it as it is.",
            "班表有 {count} 处违反工时规则。请先修正，或确认照此发布。"
        )));
    }
    // Agents work the published neighbours, whatever their drafts say.
    draft.neighbours = records::neighbours(cx, &draft, false)?;
    check_shifts(&draft, draft.shifts.iter())?;
    let (key, revision) = (draft.week.to_string(), draft.revision);
    let before = records::stored_published(cx, draft.week)?;
    let (version, expected) = before.map_or((1, 0), |before| (before.version + 1, before.revision));
    let published = Published(Schedule { version, published_ms: Some(cx.now_ms), ..draft });
    cx.store.commit(vec![Change::put(&key, expected, &published)?, Change::delete::<Draft>(&key, revision)]).map(drop)
}

/// The changes that give a published week the shifts of `after`. Its draft gets the same for each person and day that changed.
pub(crate) fn amend(cx: &Context, before: &Schedule, after: &Schedule) -> Result<Vec<Change>> {
    check_changed(before, after)?;
    let key = before.week.to_string();
    let mut published =
        Schedule { shifts: after.shifts.clone(), next_id: after.next_id, published_ms: Some(cx.now_ms), ..before.clone() };
    // These were agreed with somebody, so solving again must keep them.
    let agreed: BTreeSet<u32> = changed(before, after).iter().map(|shift| shift.id).collect();
    published.shifts.iter_mut().for_each(|shift| shift.is_locked |= agreed.contains(&shift.id));
    let draft = match records::stored(cx, before.week)?.filter(|stored| stored.is_draft) {
        Some(mut draft) => {
            carry_over(&published, &before.shifts, &mut draft);
            Change::put(&key, draft.revision, &Draft(draft))?
        }
        None => Change::unchanged::<Draft>(&key, 0),
    };
    Ok(vec![Change::put(&key, before.revision, &Published(published))?, draft])
}

fn carry_over(published: &Schedule, before: &[Shift], draft: &mut Schedule) {
    let (days, zone) = (changed_days(published, before), published.time_zone());
    let is_changed = |shift: &Shift| days.contains(&(shift.person.clone(), Day::of(shift.start_ms, &zone)));
    draft.shifts.retain(|shift| !is_changed(shift));
    draft.next_id = draft.next_id.max(published.next_id);
    draft.published_ms = published.published_ms;
    for shift in published.shifts.iter().filter(|shift| is_changed(shift)) {
        // Calendars know the published shift by its id, so the draft's own shift gives way.
        if let Some(at) = draft.shifts.iter().position(|own| own.id == shift.id) {
            let own = draft.shifts.swap_remove(at);
            draft.add(own);
        }
        if draft.member(&shift.person).is_none() {
            draft.people.extend(published.member(&shift.person).cloned());
        }
        draft.shifts.push(shift.clone());
    }
}
