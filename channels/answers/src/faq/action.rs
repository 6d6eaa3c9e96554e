//! The tool or form that a FAQ entry starts.

use super::{Entry, Faq, FaqError};

/// What an entry starts, by its name in the tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A tool.
    Tool(String),
    /// A guided form.
    Form(String),
}

impl Action {
    pub(super) fn read(tool: &str, form: &str, line: usize) -> Result<Option<Self>, FaqError> {
        match (tool.trim(), form.trim()) {
            ("", "") => Ok(None),
            (tool, "") => Ok(Some(Self::Tool(tool.to_owned()))),
            ("", form) => Ok(Some(Self::Form(form.to_owned()))),
            _ => Err(FaqError::Syntax { line, reason: "an entry can have a tool or a form, but not both".to_owned() }),
        }
    }
}

/// The entries of a FAQ that start something.
pub fn actions(faq: &Faq) -> impl Iterator<Item = (&Entry, &Action)> {
    faq.actions.iter().map(move |(at, action)| (&faq.entries[*at], action))
}
