//! The time by which data expires. A clock that jumps ahead may be wrong, so the jump counts only after a day of running with it.

use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Instant;
use tidegate_model::{Millis, Timestamp};

const FILE: &str = "retention-clock.json";
/// A jump of up to this much counts at once.
const TOLERANCE: Millis = Millis(3_600_000);
/// How long the node must run before a longer one counts.
const HOLD: Millis = Millis(86_400_000);
const SAVE_EVERY: Millis = Millis(60_000);

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct State {
    trusted_ms: Timestamp,
    /// While a jump is held: its smallest size so far, and for how long.
    held_ms: Option<(Millis, Millis)>,
}

impl State {
    fn advance(&mut self, now: Timestamp, elapsed: Millis) {
        self.trusted_ms = self.trusted_ms + elapsed;
        let jump = now.since(self.trusted_ms);
        let (least, held_for) =
            self.held_ms.take().map_or((jump, Millis(0)), |(least, held)| (least.min(jump), Millis(held.0 + elapsed.0)));
        if jump <= TOLERANCE {
            self.trusted_ms = now;
        } else if held_for >= HOLD {
            self.trusted_ms = self.trusted_ms + least;
        } else {
            self.held_ms = Some((least, held_for));
        }
    }
}

/// See the module head. It outlives restarts in a small file.
pub(super) struct RetentionClock {
    path: PathBuf,
    state: State,
    advanced_at: Instant,
    unsaved_for: Millis,
}

impl RetentionClock {
    /// Without a readable file, it goes on from `last`.
    pub fn open(dir: &Path, last: Timestamp) -> Self {
        let path = dir.join(FILE);
        let saved = std::fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let state = saved.unwrap_or(State { trusted_ms: last, held_ms: None });
        Self { path, state, advanced_at: Instant::now(), unsaved_for: SAVE_EVERY }
    }

    /// The time that retention may use while the clock says `now`. Blocks once a minute.
    pub fn advance(&mut self, now: Timestamp) -> Timestamp {
        let elapsed = Millis(std::mem::replace(&mut self.advanced_at, Instant::now()).elapsed().as_millis() as u64);
        let was_held = self.state.held_ms.is_some();
        self.state.advance(now, elapsed);
        if let (false, Some((jump, _))) = (was_held, self.state.held_ms) {
            let hours = jump.0 / 3_600_000;
            tracing::info!("the clock is {hours} hours past the time that this node last ran: retention counts them after a day");
        }
        self.unsaved_for.0 += elapsed.0;
        if self.unsaved_for >= SAVE_EVERY {
            self.unsaved_for = Millis(0);
            let bytes = serde_json::to_vec(&self.state).unwrap_or_default();
            if let Err(error) = tidegate_router::files::replace(&self.path, 0o600, &bytes) {
                tracing::warn!(%error, "{} cannot be written, so retention may be late after a restart", self.path.display());
            }
        }
        self.state.trusted_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_jump_counts_after_its_own_day_and_a_correction_at_once() {
        let hours = |count: u64| Timestamp(count * TOLERANCE.0);
        let mut state = State { trusted_ms: hours(100), held_ms: None };
        let mut run = |from: u64, count: u64| {
            (from..from + count).for_each(|hour| state.advance(hours(hour), TOLERANCE));
            state.trusted_ms
        };
        assert_eq!(run(1_101, 20), hours(120));
        // A second jump does not pass with the first.
        assert_eq!(run(5_121, 5), hours(1_125));
        assert_eq!(run(5_126, 25), hours(5_150));
        assert_eq!(run(151, 1), hours(151));
    }
}
