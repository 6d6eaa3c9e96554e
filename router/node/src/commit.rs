//! The commit that the running program was built from.
//!
//! The binary names it when it starts. Compiled in here, it would make every commit rebuild all the crates above this one.

use std::sync::OnceLock;

static COMMIT: OnceLock<&'static str> = OnceLock::new();

/// Names the program's commit; an empty one is unknown. Only the first call counts.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// The short hash. It is unknown in an embedder's program, and in a build without version control.
pub fn commit() -> Option<&'static str> {
    COMMIT.get().copied().filter(|commit| !commit.is_empty())
}
