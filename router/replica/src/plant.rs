//! Bugs that the replica simulation plants while a log is opened, to show that it would notice them.
//!
//! Only a call of [`with`] plants one, and only on its own thread. Bugs that can be planted from outside, such as a disk that lies
//! about its syncs, are in the simulation itself.

use std::cell::Cell;

/// A place at which a replica can be broken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plant {
    /// A restart forgets the last entry of each log.
    DropsLast,
    /// A replica that forgot something goes on as if it had not.
    VotesThoughHurt,
}

thread_local! {
    static PLANTED: Cell<Option<Plant>> = const { Cell::new(None) };
}

/// Whether this bug is planted in what this thread runs.
pub(crate) fn planted(plant: Plant) -> bool {
    PLANTED.get() == Some(plant)
}

/// Runs something on this thread with a bug planted.
pub fn with<T>(plant: Option<Plant>, run: impl FnOnce() -> T) -> T {
    struct Pull;
    impl Drop for Pull {
        fn drop(&mut self) {
            PLANTED.set(None);
        }
    }
    PLANTED.set(plant);
    let _pull = Pull;
    run()
}
