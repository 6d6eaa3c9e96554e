//! What the visitors of an inbox may ask for when they begin a contact.

use std::collections::BTreeSet;
use tidegate_http::Problem;
use tidegate_model::input::ContactRequest;
use tidegate_model::name::symbol;

/// The names that a visitor may use. The default allows none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Names {
    pub(crate) any: bool,
    pub(crate) symbols: BTreeSet<u64>,
}

impl Names {
    /// The name that stands for every name.
    pub const ANY: &str = "*";

    /// A list of names.
    pub fn new<'a>(names: impl IntoIterator<Item = &'a str> + Clone) -> Self {
        Self { any: names.clone().into_iter().any(|name| name == Self::ANY), symbols: names.into_iter().map(symbol).collect() }
    }

    /// Symbol 0 means that no name was given.
    fn allows(&self, symbol: u64) -> bool {
        symbol == 0 || self.any || self.symbols.contains(&symbol)
    }
}

/// An inbox's allow-list. The default allows only the inbox's own queue and the policy's default class, by naming neither.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct AllowList {
    /// Queues.
    pub queues: Names,
    /// Priority classes.
    pub classes: Names,
    /// Skills on top of the queue's.
    pub skills: Names,
    /// Whether a visitor may name a preferred agent.
    pub preferred_agent: bool,
}

impl AllowList {
    pub(crate) fn check(&self, request: &ContactRequest) -> Result<(), Problem> {
        let fields = [
            ("queue", "queues", self.queues.allows(request.queue.0)),
            ("class", "classes", self.classes.allows(request.class.0)),
            ("skills", "skills", request.skills.iter().all(|(skill, _)| self.skills.allows(skill.0))),
            ("preferred", "preferred_agent", self.preferred_agent || request.preferred.is_none()),
        ];
        let Some((field, key, _)) = fields.into_iter().find(|(.., is_allowed)| !is_allowed) else { return Ok(()) };
        let detail =
            format!("this inbox does not allow this value of `{field}`; leave it out, or change the inbox's `allow.{key}`");
        Err(Problem::of("forbidden", detail).at(field))
    }
}
