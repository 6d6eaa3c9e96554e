//! Conditional writes: the ETag of a resource, and `If-Match` and `If-None-Match` against it.

use super::errors::to_problem;
use super::op::Op;
use super::policy;
use axum::http::HeaderMap;
use tidegate_http::Problem;
use tidegate_people::{Precondition, Revision};

/// A resource's revision, as HTTP writes it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Etag(pub(super) Revision);

impl Etag {
    pub(super) fn of(state: &impl serde::Serialize) -> Self {
        Self(Revision::of(state))
    }

    /// As in a header, with its quotes.
    pub(super) fn text(self) -> String {
        format!("\"{}\"", self.0)
    }
}

impl serde::Serialize for Etag {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text())
    }
}

/// What a request expects of the resource that it changes.
#[derive(Clone, Copy)]
pub(super) struct Condition(pub(super) Precondition);

impl Condition {
    pub(super) fn read(headers: &HeaderMap) -> Result<Self, Problem> {
        policy::condition(headers).map(|expected| Self(expected.into()))
    }

    pub(super) fn is_given(self) -> bool {
        self.0.is_given()
    }

    /// `current` is none if the resource does not exist.
    pub(super) fn check(self, current: Option<Etag>) -> Result<(), Problem> {
        self.0.check(current.map(|etag| etag.0)).map_err(|conflict| to_problem(conflict.into()))
    }
}

/// Declares that an operation's handler checks both headers.
pub(super) fn conditional(op: Op) -> Op {
    op.checks_conditions().condition_headers("Do this only if the resource still has this `etag`.")
}
