//! The score's settings, as the market keeps them.

use super::Market;
use alloc::collections::BTreeMap;
use tidegate_model::QueueName;
use tidegate_model::policy::Selection;

/// The terms of the score that a policy sets. [`Rule`](super::Rule) is its released form, and documents the units.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(missing_docs)]
pub struct Scoring {
    pub selection: Selection,
    /// Seats of equal score are chosen at random instead of by their place in line.
    pub is_random: bool,
    pub idle_slope_q16: i64,
    pub level_weight_ms: i64,
    pub affinity_ms: i64,
    pub share_weight_ms: i64,
}

impl Scoring {
    /// The same terms with a random choice, which weighs no levels.
    #[must_use]
    pub const fn at_random(self) -> Self {
        Self { selection: Selection::LongestIdle, is_random: true, level_weight_ms: 0, ..self }
    }

    /// The same terms with the choice of a seat that `other` makes.
    pub(crate) const fn choosing_as(self, other: &Self) -> Self {
        Self { selection: other.selection, is_random: other.is_random, level_weight_ms: other.level_weight_ms, ..self }
    }

    /// Makes these the market's terms; tickets and seats stay as they are.
    ///
    /// # Panics
    /// If they fail [`Self::check`].
    pub fn apply(self, market: &mut Market) {
        assert_eq!(self.check(), Ok(()), "the rule was not checked");
        (market.rule, market.released_rule) = (self, self.into());
        market.settle_second_order();
        market.count_queues();
    }

    /// Gives these queues their own choice of a seat, and all others the market's.
    ///
    /// # Panics
    /// If one fails [`Self::check`].
    pub fn apply_to_queues(by_queue: BTreeMap<QueueName, Self>, market: &mut Market) {
        for own in by_queue.values() {
            assert_eq!(market.rule.choosing_as(own).check(), Ok(()), "the rule was not checked");
        }
        market.queue_rules.by_queue = by_queue;
        market.settle_second_order();
    }
}
