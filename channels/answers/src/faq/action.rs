//! The tool or form that a FAQ entry starts.

use super::{Entry, Faq, FaqError, Finding};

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

/// [`Faq::with_entries`] for entries that may start something.
///
/// # Errors
/// [`FaqError`].
pub fn add_entries(mut faq: Faq, added: Vec<(Entry, Option<Action>)>) -> Result<(Faq, Vec<Finding>), FaqError> {
    let (entries, actions): (Vec<_>, Vec<_>) = added.into_iter().unzip();
    let first = faq.entries.len();
    faq.actions.extend(actions.into_iter().enumerate().filter_map(|(at, action)| Some((first + at, action?))));
    faq.with_entries(entries)
}
