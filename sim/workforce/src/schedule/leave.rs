//! Approved leave. It is stored apart from the shifts and laid over them on reading, so that withdrawing it restores them.

use super::settings::Settings;
use super::types::Leave;
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::time::{HOUR_MS, MINUTE_MS};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use tidegate_handler::{Change, Stored};

/// There is one record.
const KEY: &str = "approved";
const LEAVE_MAX: usize = 40_000;
/// How long leave is kept after its end.
const KEPT_MS: i64 = 800 * 24 * HOUR_MS;

#[derive(Default, Serialize, Deserialize)]
struct Approved(Vec<Leave>);

impl Stored for Approved {
    const KIND: &'static str = "leave";
    const COUNT_MAX: usize = 1;
}

fn load(cx: &Context) -> Result<(Vec<Leave>, u64)> {
    Ok(cx.store.get::<Approved>(KEY)?.map(|stored| (stored.value.0, stored.revision)).unwrap_or_default())
}

/// The change that records leave, widened to whole minutes.
pub(crate) fn grant_leave(cx: &Context, mut leave: Leave) -> Result<Change> {
    let (mut all, revision) = load(cx)?;
    all.retain(|old| old.until_ms > cx.now_ms - KEPT_MS);
    if all.len() >= LEAVE_MAX {
        return Err(Error::limit(text!("At most {LEAVE_MAX} periods of leave can be stored.", "最多可保存 {LEAVE_MAX} 段休假。")));
    }
    leave.from_ms -= leave.from_ms.rem_euclid(MINUTE_MS);
    leave.until_ms += (-leave.until_ms).rem_euclid(MINUTE_MS);
    all.push(leave);
    Change::put(KEY, revision, &Approved(all))
}

/// The change that withdraws a request's leave.
pub(crate) fn revoke_leave(cx: &Context, request: &str) -> Result<Change> {
    let (mut all, revision) = load(cx)?;
    all.retain(|leave| leave.request != request);
    Change::put(KEY, revision, &Approved(all))
}

/// The change that forgets a person's leave, if they had any.
pub(super) fn erase_leave(cx: &Context, person: &PersonId) -> Result<Option<Change>> {
    let (mut all, revision) = load(cx)?;
    let had_any = all.extract_if(.., |leave| leave.person == *person).count() > 0;
    had_any.then(|| Change::put(KEY, revision, &Approved(all))).transpose()
}

/// The leave that overlaps a range: approved requests, and the days that a planner has entered in people's terms.
pub(crate) fn leave_between(cx: &Context, zone: &TimeZone, from_ms: i64, until_ms: i64) -> Result<Vec<Leave>> {
    with_entered(cx, &Settings::load(cx)?.0, zone, from_ms, until_ms)
}

/// The same, for settings that are loaded.
pub(super) fn with_entered(cx: &Context, settings: &Settings, zone: &TimeZone, from_ms: i64, until_ms: i64) -> Result<Vec<Leave>> {
    let entered = settings.people.iter().flat_map(|terms| {
        terms.leave.iter().map(|days| Leave {
            person: terms.person.clone(),
            from_ms: days.first.start_ms(zone),
            until_ms: days.last.plus(1).start_ms(zone),
            request: String::new(),
        })
    });
    Ok(load(cx)?.0.into_iter().chain(entered).filter(|leave| leave.from_ms < until_ms && from_ms < leave.until_ms).collect())
}
