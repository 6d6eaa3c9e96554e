//! The problem types of every HTTP face: one table of slug, status, title, meaning and remedy, English and Chinese.
//!
//! Channels and router build their RFC 9457 answers from it, so that one thing has one spelling and one status wherever it is
//! said. A slug never changes its meaning; `type` is the URI reference [`URI`] + slug, and a node serves a page at it. It
//! refuses to know how an answer is written. `docs/reference/problems.md` is generated from it; a test compares them.
//!
//! Drive it: [`find`] by slug; add a row to the table before a new slug is used (a test reads the sources for slugs).

mod table;

pub use table::PROBLEMS;

use crate::output::Refusal;

/// What stands before the slug in `type`: resolves to a page on the node that answered.
pub const URI: &str = "/problems/";

/// A text in both languages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Said {
    /// English.
    pub en: &'static str,
    /// 简体中文.
    pub zh: &'static str,
}

/// A type of problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProblemType {
    /// Last part of the type's URI.
    pub slug: &'static str,
    /// HTTP status, always the same for a slug.
    pub status: u16,
    /// Short text, the same for every occurrence.
    pub title: Said,
    /// What it means.
    pub means: Said,
    /// What to do.
    pub remedy: Said,
}

/// The row of a slug; `None` when there is none. O(rows).
pub fn find(slug: &str) -> Option<&'static ProblemType> {
    PROBLEMS.iter().find(|row| row.slug == slug)
}

/// The slug of a refusal by the tenant machine, for an HTTP answer.
pub const fn of_refusal(refusal: Refusal) -> &'static str {
    match refusal {
        // The bytes were read; it is their sense that the machine cannot use.
        Refusal::Malformed => "contradictory",
        other => other.slug(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_sorted_complete_and_apart() {
        for pair in PROBLEMS.windows(2) {
            assert!(pair[0].slug < pair[1].slug, "{} stands before {}", pair[0].slug, pair[1].slug);
        }
        for row in PROBLEMS {
            assert!((400..600).contains(&row.status), "{}", row.slug);
            assert!(row.slug.bytes().all(|b| b.is_ascii_lowercase() || b == b'-'), "{}", row.slug);
            for said in [row.title, row.means, row.remedy] {
                assert!(!said.en.is_empty() && !said.zh.is_ascii(), "{}: both languages", row.slug);
            }
        }
    }
}
