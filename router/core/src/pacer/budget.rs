//! The [`Budget`] of abandoned calls that a campaign has earned by connecting others.

use serde::{Deserialize, Serialize};
use tidegate_model::Timestamp;

/// The cap applies to each period of this length, from the first answer on.
const PERIOD_MS: u64 = 30 * 86_400_000;
/// The rest of the cap is kept for what no pacer foresees, such as an agent's failing audio.
const SPENT_PERCENT: u64 = 90;
const MILLION: u64 = 1_000_000;

/// The calls that a person answered in the current period.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Budget {
    since: Option<Timestamp>,
    answered: u32,
    abandoned: u32,
}

impl Budget {
    pub(super) fn count(&mut self, abandoned: bool, now: Timestamp) {
        *self = self.at(now);
        self.answered = self.answered.saturating_add(1);
        self.abandoned = self.abandoned.saturating_add(abandoned.into());
    }

    /// One of the connected calls was abandoned.
    pub(super) fn recount(&mut self) {
        self.abandoned = self.abandoned.saturating_add(1);
    }

    /// How many more calls could be answered and abandoned within the cap.
    pub(super) fn calls(&self, cap_ppm: u32, now: Timestamp) -> u32 {
        let (period, share) = (self.at(now), u64::from(cap_ppm).min(MILLION) * SPENT_PERCENT / 100);
        let left = (share * u64::from(period.answered)).saturating_sub(MILLION * u64::from(period.abandoned));
        u32::try_from(left / (MILLION - share)).unwrap_or(u32::MAX)
    }

    fn at(&self, now: Timestamp) -> Self {
        let since = self.since.unwrap_or(now);
        let periods = now.0.saturating_sub(since.0) / PERIOD_MS;
        Self { since: Some(Timestamp(since.0 + periods * PERIOD_MS)), ..if periods == 0 { *self } else { Self::default() } }
    }
}
