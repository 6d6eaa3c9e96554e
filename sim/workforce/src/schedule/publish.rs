//! Publishing a draft, and changing a published week without losing the change at the next publication.

use super::records::{self, Draft, Published};
use super::rules::{breaches, changed, check_changed, check_shifts};
use super::types::{Schedule, Shift};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::time::Day;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_handler::Change;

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
    let first_published_ms = before.as_ref().map_or(Some(cx.now_ms), |before| before.first_published_ms);
    let (version, expected) = before.map_or((1, 0), |before| (before.version + 1, before.revision));
    let published =
        Published(Schedule { version, published_ms: Some(cx.now_ms), first_published_ms, overruled: BTreeSet::new(), ..draft });
    cx.store.commit(vec![Change::put(&key, expected, &published)?, Change::delete::<Draft>(&key, revision)]).map(drop)
}

/// The changes that give a published week the shifts of `after`. Its draft gets the same for each person and day that changed.
pub(crate) fn amend(cx: &Context, before: &Schedule, after: &Schedule) -> Result<Vec<Change>> {
    check_changed(before, after)?;
    let key = before.week.to_string();
    let mut published =
        Schedule { shifts: after.shifts.clone(), next_id: after.next_id, published_ms: Some(cx.now_ms), ..before.clone() };
    // These were agreed with somebody, so solving again must keep them. Undoing a change unlocks its shift again.
    let was_locked = |id: &u32| before.shift(*id).is_some_and(|was| was.is_locked);
    let agreed: BTreeSet<u32> = changed(before, after).iter().map(|shift| shift.id).filter(|id| !was_locked(id)).collect();
    published.shifts.iter_mut().for_each(|shift| shift.is_locked |= agreed.contains(&shift.id));
    note_given_away(before, &mut published);
    let draft = match records::stored(cx, before.week)?.filter(|stored| stored.is_draft) {
        Some(mut draft) => {
            carry_over(&published, &before.shifts, &mut draft);
            Change::put(&key, draft.revision, &Draft(draft))?
        }
        None => Change::unchanged::<Draft>(&key, 0),
    };
    Ok(vec![Change::put(&key, before.revision, &Published(published))?, draft])
}

/// Keeps solving from giving somebody back the hours that a colleague has taken from them.
fn note_given_away(before: &Schedule, published: &mut Schedule) {
    let zone = published.time_zone();
    let day_of = |shift: &Shift| (shift.person.clone(), Day::of(shift.start_ms, &zone));
    let is_taken = |old: &&Shift| published.shift(old.id).is_some_and(|new| new.person != old.person);
    let given: BTreeSet<_> = before.shifts.iter().filter(is_taken).map(day_of).collect();
    published.given_away.extend(given);
    for shift in &mut published.shifts {
        // Somebody who still works that day keeps exactly that.
        shift.is_locked |= published.given_away.remove(&day_of(shift));
    }
}

fn carry_over(published: &Schedule, before: &[Shift], draft: &mut Schedule) {
    let (days, zone) = (changed_days(published, before), published.time_zone());
    let day_of = |shift: &Shift| (shift.person.clone(), Day::of(shift.start_ms, &zone));
    // A shift that the draft has moved elsewhere is still the same shift, and must not be worked twice.
    let ids: BTreeSet<u32> = before.iter().filter(|shift| days.contains(&day_of(shift))).map(|shift| shift.id).collect();
    let moved = draft.shifts.iter().filter(|shift| ids.contains(&shift.id)).map(day_of);
    let replaced: BTreeSet<_> = moved.chain(days.iter().cloned()).collect();
    let edited = changed_days(draft, before);
    draft.overruled.extend(edited.intersection(&replaced).cloned());
    draft.shifts.retain(|shift| !ids.contains(&shift.id) && !days.contains(&day_of(shift)));
    draft.next_id = draft.next_id.max(published.next_id);
    draft.published_ms = published.published_ms;
    draft.given_away.clone_from(&published.given_away);
    for shift in published.shifts.iter().filter(|shift| days.contains(&day_of(shift))) {
        // Both versions may have added a shift under one id. Calendars know the published one by it.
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
