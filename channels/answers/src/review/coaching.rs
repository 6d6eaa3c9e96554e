//! What trainee mode needs to know of a rule: whether an agent can break it, and what to say instead.

use super::rules::{Kind, Rule};
use super::{Reviewer, Side};

/// A rule, as it concerns an agent.
#[derive(Clone, Copy, Debug)]
pub struct Coaching<'a> {
    /// Whether it forbids words, so that whoever writes them breaks it.
    pub forbids: bool,
    /// A sentence that keeps it. Empty if its author gave none.
    pub better: &'a str,
}

/// None for a rule of `reviewer` that watches only customers or AI agents.
pub fn coaching<'a>(reviewer: &Reviewer, rule: &'a Rule) -> Option<Coaching<'a>> {
    let (by, forbids) = match rule.kind {
        Kind::Forbid { what } | Kind::Never { what, .. } => (reviewer.patterns.get(what)?.by, true),
        Kind::Require { what, .. } | Kind::Follow { what, .. } | Kind::First { what, .. } => {
            (reviewer.patterns.get(what)?.by, false)
        }
        Kind::Silence { by, .. } => (by, false),
    };
    by.is(Side::Agent).then_some(Coaching { forbids, better: &rule.better })
}
