//! Takes a person's name, terms and leave out of the schedules.

use super::files::drop_all_inputs;
use super::leave::erase_leave;
use super::records::{Draft, Published};
use super::settings::{KEY, Settings};
use super::types::Schedule;
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::Result;
use tidegate_handler::{Change, Stored};

/// The changes that do so. `alias` replaces the name.
pub(crate) fn erasure(cx: &Context, person: &PersonId, alias: &str) -> Result<Vec<Change>> {
    let mut changes = rename::<Draft>(cx, person, alias, |draft| &mut draft.0)?;
    changes.extend(rename::<Published>(cx, person, alias, |published| &mut published.0)?);
    let (mut settings, revision) = Settings::load(cx)?;
    if settings.people.extract_if(.., |terms| terms.person == *person).count() > 0 {
        changes.push(Change::put(KEY, revision, &settings)?);
    }
    if !changes.is_empty() {
        // The files that weeks were solved from name people in their text.
        changes.extend(drop_all_inputs(cx)?);
    }
    changes.extend(erase_leave(cx, person)?);
    Ok(changes)
}

fn rename<T: Stored>(cx: &Context, person: &PersonId, alias: &str, schedule: fn(&mut T) -> &mut Schedule) -> Result<Vec<Change>> {
    let mut changes = Vec::new();
    for key in cx.store.keys::<T>()? {
        let Some(mut week) = cx.store.get::<T>(&key)? else { continue };
        if let Some(member) =
            schedule(&mut week.value).people.iter_mut().find(|member| member.id == *person && member.name != alias)
        {
            alias.clone_into(&mut member.name);
            member.is_gone = true;
            changes.push(Change::put(&key, week.revision, &week.value)?);
        }
    }
    Ok(changes)
}
