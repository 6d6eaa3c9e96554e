//! How the released [`Policy`], which cannot gain a field, says `selection = "random"`.

use crate::policy::{Policy, Selection};

/// As the level weight of [`Selection::LongestIdle`], which weighs no levels: choose at random among seats of equal score.
///
/// Use [`Policy::is_random`] and [`Policy::select_at_random`], or `tidegate_core::policy::WholePolicy`, which needs no such value.
pub const RANDOM_LEVEL_WEIGHT: i64 = i64::MIN;

impl Policy {
    /// Whether an arriving contact gets a random one of the seats with the highest score.
    pub const fn is_random(&self) -> bool {
        self.level_weight_ms == RANDOM_LEVEL_WEIGHT && matches!(self.selection, Selection::LongestIdle)
    }

    /// Makes the choice random. Set both `selection` and `level_weight_ms` to undo it. Needs version 7 of the deciding code.
    pub const fn select_at_random(&mut self) {
        self.selection = Selection::LongestIdle;
        self.level_weight_ms = RANDOM_LEVEL_WEIGHT;
    }
}
