//! Converts a tenant's log times to the real times that rows are dated by.

use tidegate_model::{Millis, Timestamp};

/// A smaller change of the offset is log time making up for it.
pub(crate) const CORRECTION: Millis = Millis(30_000);
/// A jump is forgotten for a shorter one after this long. Retention also believes a jump after a day.
const SUSPECT_FOR: Millis = Millis(86_400_000);

/// Log time's relation to the real time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    /// The real time is this much later than log time.
    pub offset_ms: i64,
    pub jump: Jump,
}

/// A start at which log time skipped ahead. That is downtime, unless a correction later shows that the clock was fast.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Jump {
    pub to: Timestamp,
    pub by: Millis,
}

impl Clock {
    /// The offset of the times before the jump. If the jump explains the offset, they were right and have none.
    fn earlier_offset_ms(self) -> i64 {
        if self.offset_ms < 0 && self.offset_ms.unsigned_abs() <= self.jump.by.0 { 0 } else { self.offset_ms }
    }

    /// The real time of something that has happened.
    pub(crate) fn real(self, logged: Timestamp) -> Timestamp {
        logged.shifted(if logged < self.jump.to { self.earlier_offset_ms() } else { self.offset_ms })
    }

    /// A real time by this clock, as the `corrected` one has it.
    pub(crate) fn redate(self, real: Timestamp, corrected: Self) -> Timestamp {
        // Nothing happened during the jump, so any time within it separates the earlier from the later.
        let last_earlier = self.jump.to.before(self.jump.by).shifted(self.earlier_offset_ms());
        real.shifted(if real <= last_earlier {
            corrected.earlier_offset_ms() - self.earlier_offset_ms()
        } else {
            corrected.offset_ms - self.offset_ms
        })
    }

    /// Keeps the jump that a correction would most likely undo. One that has been undone stays while its offset lasts.
    pub(crate) fn note(&mut self, jump: Jump) {
        if self.offset_ms >= 0 && (jump.by >= self.jump.by || jump.to.since(self.jump.to) > SUSPECT_FOR) {
            self.jump = jump;
        }
    }
}
