//! Erases a person who has left. Their past shifts stay under a number, so that coverage and adherence keep their figures.

use crate::centre::PersonId;
use crate::context::Context;
use crate::error::Result;
use crate::{agents, day, schedule};

/// Returns how many records it has changed or deleted.
///
/// # Errors
/// The store cannot be read or written, or another change came first.
pub fn erase_person(cx: &Context, person: &PersonId) -> Result<usize> {
    let alias = format!("#{person}");
    let changes = [agents::erasure(cx, person, &alias)?, schedule::erasure(cx, person, &alias)?, day::erasure(cx, person)?];
    let changes: Vec<_> = changes.into_iter().flatten().collect();
    let count = changes.len();
    if count > 0 {
        cx.store.commit(changes)?;
    }
    Ok(count)
}
