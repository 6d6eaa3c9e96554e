//! Conditional writes: the ETag of a resource, and `If-Match` and `If-None-Match` against it.

use super::op::Op;
use super::{policy, shape};
use axum::http::HeaderMap;
use tidegate_http::Problem;
use tidegate_node::node::IfActive;

/// Identifies one state of a resource.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Etag(blake3::Hash);

impl Etag {
    pub(super) fn of(state: &impl serde::Serialize) -> Self {
        let mut state = serde_json::json!(state);
        state.sort_all_objects();
        Self(blake3::hash(state.to_string().as_bytes()))
    }

    /// As in a header, with its quotes.
    pub(super) fn text(self) -> String {
        format!("\"{}\"", self.0.to_hex())
    }
}

impl serde::Serialize for Etag {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text())
    }
}

/// What a request expects of the resource that it changes.
#[derive(Clone, Copy)]
pub(super) struct Condition(IfActive);

impl Condition {
    pub(super) fn read(headers: &HeaderMap) -> Result<Self, Problem> {
        policy::condition(headers).map(Self)
    }

    pub(super) fn is_given(self) -> bool {
        !matches!(self.0, IfActive::Any)
    }

    /// `current` is none if the resource does not exist.
    pub(super) fn check(self, current: Option<Etag>) -> Result<(), Problem> {
        match (self.0, current) {
            (IfActive::Any, _) | (IfActive::None, None) | (IfActive::Some, Some(_)) => Ok(()),
            (IfActive::Is(expected), Some(Etag(current))) if current == expected => Ok(()),
            (IfActive::None, _) => Err(Problem::of("changed", "it exists already").at("If-None-Match")),
            (_, None) => Err(Problem::of("changed", "it has been removed").at("If-Match")),
            _ => Err(Problem::of("changed", "it has been changed since it was read").at("If-Match")),
        }
    }
}

/// Declares that an operation honours both headers.
pub(super) fn conditional(op: Op) -> Op {
    op.header("If-Match", shape::pattern("^(\\*|\"[0-9a-f]{64}\")$"), "Do this only if the resource still has this `etag`.")
        .header("If-None-Match", shape::words(&["*"]), "Do this only if the resource does not exist.")
        .problems(&["changed"])
}
