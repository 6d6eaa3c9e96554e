//! Rows that a call log has twice, as when two exports overlap or a day was pasted again.

use crate::table::Row;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

/// At least so many of the latest rows are remembered, and at most twice as many.
const ROWS_KEPT: usize = 800_000;

/// The rows that were read with one [`Options`](crate::table::Options) or its clones.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen(Arc<Mutex<[BTreeSet<u64>; 2]>>);

impl Seen {
    /// Notes a row, and says whether an equal one came before.
    pub fn repeats(&self, row: &Row) -> bool {
        let mut hasher = DefaultHasher::new();
        (0..row.width()).for_each(|at| row.found(at).hash(&mut hasher));
        let [newer, older] = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if newer.len() >= ROWS_KEPT {
            *older = std::mem::take(newer);
        }
        !newer.insert(hasher.finish()) || older.contains(&hasher.finish())
    }
}
