//! Conditional changes: the [`Revision`] of a resource, and the [`Precondition`] that a change puts on it.

use crate::error::Conflict;
use tidegate_node::node::IfActive;

/// Identifies one state of a resource.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Revision(blake3::Hash);

/// What a change expects of its resource.
#[derive(Clone, Copy)]
pub struct Precondition(IfActive);

impl Revision {
    /// The hash of a state's JSON, whatever the order of its keys.
    pub fn of(state: &impl serde::Serialize) -> Self {
        let mut state = serde_json::json!(state);
        state.sort_all_objects();
        Self(blake3::hash(state.to_string().as_bytes()))
    }
}

impl std::fmt::Display for Revision {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.to_hex())
    }
}

impl From<IfActive> for Precondition {
    fn from(expected: IfActive) -> Self {
        Self(expected)
    }
}

impl Precondition {
    /// Whether anything is expected.
    pub fn is_given(self) -> bool {
        !matches!(self.0, IfActive::Any)
    }

    /// `current` is none if the resource does not exist.
    pub fn check(self, current: Option<Revision>) -> Result<(), Conflict> {
        match (self.0, current) {
            (IfActive::Any, _) | (IfActive::None, None) | (IfActive::Some, Some(_)) => Ok(()),
            (IfActive::Is(expected), Some(Revision(current))) if current == expected => Ok(()),
            (IfActive::None, _) => Err(Conflict::Exists),
            (_, None) => Err(Conflict::Removed),
            _ => Err(Conflict::Changed),
        }
    }
}
