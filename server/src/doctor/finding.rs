//! A [`Finding`] is one line of the report, and a [`Topic`] is what it is about.

use serde::Serialize;
use std::fmt::Display;

/// The longest detail. It may quote a server that a tenant chose.
const DETAIL_CHARS_MAX: usize = 800;

/// How a check ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It was tried, and works.
    Ok,
    /// It works for now, or may be intended.
    Warning,
    /// The node would not start, or something that is configured would not work.
    Failed,
    /// Nothing is known.
    NotChecked,
}

/// The result of one check. Its texts are English clauses, on one line.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The kind of check.
    pub check: &'static str,
    /// The file, address or account; empty if there is only one.
    pub subject: String,
    /// How it ended.
    pub status: Verdict,
    /// What was found.
    pub detail: String,
    /// What to do; none only if it is ok.
    pub remedy: Option<String>,
}

#[derive(Clone)]
pub(super) struct Topic {
    check: &'static str,
    subject: String,
}

impl Topic {
    pub(super) fn new(check: &'static str, subject: impl Display) -> Self {
        Self { check, subject: one_line(subject) }
    }

    pub(super) fn part(&self, name: &str) -> Self {
        Self::new(self.check, format!("{}/{name}", self.subject))
    }

    pub(super) fn ok(&self, detail: impl Display) -> Finding {
        Finding { check: self.check, subject: self.subject.clone(), status: Verdict::Ok, detail: one_line(detail), remedy: None }
    }

    pub(super) fn warning(&self, detail: impl Display, remedy: &str) -> Finding {
        self.problem(Verdict::Warning, detail, remedy)
    }

    pub(super) fn failed(&self, detail: impl Display, remedy: &str) -> Finding {
        self.problem(Verdict::Failed, detail, remedy)
    }

    pub(super) fn not_checked(&self, detail: impl Display, remedy: &str) -> Finding {
        self.problem(Verdict::NotChecked, detail, remedy)
    }

    /// Many of the node's own errors give their remedy after a semicolon or a colon, and that one is more exact.
    fn problem(&self, status: Verdict, detail: impl Display, remedy: &str) -> Finding {
        let text = format!("{detail:#}");
        let after_colon = [": write ", ": give ", ": add ", ": restore ", ": start "].iter().find_map(|verb| text.find(verb));
        let (detail, remedy) = [text.find("; "), after_colon]
            .into_iter()
            .flatten()
            .min()
            .map_or((&*text, remedy), |at| (&text[..at], &text[at + 2..]));
        Finding { status, remedy: Some(one_line(remedy)), ..self.ok(detail) }
    }
}

fn one_line(text: impl Display) -> String {
    text.to_string().replace(char::is_control, " ").chars().take(DETAIL_CHARS_MAX).collect()
}
