//! What the other crates of Tidegate need of this one. It may change in any release.

/// [`Signals::wants_person`](crate::signals::Signals::wants_person) alone, without the cost of the other signals.
pub fn wants_person(text: &str) -> bool {
    crate::signals::person::wanted(&crate::text::plain(text))
}
