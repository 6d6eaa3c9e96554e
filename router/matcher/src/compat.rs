//! The released [`Rule`] as an adapter of [`Scoring`].
//!
//! `Rule` has no field for a random choice, and says it with [`RANDOM_LEVEL_WEIGHT`]. So do the market's snapshots and digests.

use crate::market::scoring::Scoring;
use crate::market::{BoundsError, Market, Rule};
use alloc::collections::BTreeMap;
use tidegate_model::QueueName;
use tidegate_model::policy::{RANDOM_LEVEL_WEIGHT, Selection};

impl Rule {
    /// Whether seats of equal score are chosen at random: see [`RANDOM_LEVEL_WEIGHT`].
    #[inline]
    pub const fn is_random(&self) -> bool {
        self.level_weight_ms == RANDOM_LEVEL_WEIGHT && matches!(self.selection, Selection::LongestIdle)
    }
}

impl From<Rule> for Scoring {
    fn from(rule: Rule) -> Self {
        let Rule { selection, idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms } = rule;
        let scoring = Self { selection, is_random: false, idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms };
        if rule.is_random() { scoring.at_random() } else { scoring }
    }
}

impl From<Scoring> for Rule {
    fn from(scoring: Scoring) -> Self {
        let Scoring { selection, is_random, idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms } = scoring;
        let level_weight_ms = if is_random { RANDOM_LEVEL_WEIGHT } else { level_weight_ms };
        Self { selection, idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms }
    }
}

/// Proves that every score under `rule`, in a queue of this weight, for a class of this slope and for a step of `requires`
/// skills, is exact and below the overdue tier, for any seat whose cost [`check_cost`](crate::market::check_cost) admits.
///
/// # Errors
/// The first limit that is passed, with the value.
pub fn check_bounds(rule: &Rule, queue_weight_ms: i64, slope_q16: i64, requires: usize) -> Result<(), BoundsError> {
    Scoring::from(*rule).check_bounds(queue_weight_ms, slope_q16, requires)
}

/// The rule's own terms: [`check_bounds`] without a queue and a class.
///
/// # Errors
/// The first limit that is passed, with the value.
pub fn check_rule(rule: &Rule) -> Result<(), BoundsError> {
    Scoring::from(*rule).check()
}

impl Market {
    /// Sets the score's settings; tickets and seats stay as they are.
    ///
    /// # Panics
    /// If the rule is out of its bounds ([`check_rule`]).
    pub fn set_rule(&mut self, rule: Rule) {
        Scoring::from(rule).apply(self);
    }

    /// The score's settings.
    pub const fn rule(&self) -> &Rule {
        &self.released_rule
    }

    /// Gives these queues their own selection and level weight, and all others those of the [`Rule`].
    ///
    /// # Panics
    /// If one is out of its bounds ([`check_rule`]).
    pub fn set_queue_rules(&mut self, rules: BTreeMap<QueueName, (Selection, i64)>) {
        let own = |(queue, (selection, level_weight_ms))| (queue, Rule { selection, level_weight_ms, ..self.released_rule }.into());
        Scoring::apply_to_queues(rules.into_iter().map(own).collect(), self);
    }
}
