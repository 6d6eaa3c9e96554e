//! Faults of a profile's text: file, line, column, field, what is wrong, what to do. All of them at once, in order of lines.

use std::fmt;
use std::ops::Range;
use toml::Spanned;

/// One fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The file as named by the caller.
    pub file: String,
    /// Line, from 1.
    pub line: u32,
    /// Column in bytes, from 1.
    pub column: u32,
    /// The field, as a path.
    pub field: String,
    /// What is wrong.
    pub problem: String,
    /// What to do; may be empty.
    pub remedy: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}: {}: {}", self.file, self.line, self.column, self.field, self.problem)?;
        if self.remedy.is_empty() { Ok(()) } else { write!(f, " ({})", self.remedy) }
    }
}

/// Every fault of a text, at least one.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct Faults(pub Vec<Fault>);

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, fault) in self.0.iter().enumerate() {
            write!(f, "{}{fault}", if at > 0 { "\n" } else { "" })?;
        }
        Ok(())
    }
}

/// What was found so far, and the text to place it in.
pub(super) struct Found<'a> {
    file: &'a str,
    text: &'a str,
    faults: Vec<Fault>,
}

impl<'a> Found<'a> {
    pub fn new(file: &'a str, text: &'a str) -> Self {
        Self { file, text, faults: Vec::new() }
    }

    /// A fault at an offset of the text.
    pub fn add(&mut self, offset: usize, field: &str, problem: impl Into<String>, remedy: impl Into<String>) {
        let before = &self.text.as_bytes()[..offset.min(self.text.len())];
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        let column = before.iter().rev().take_while(|byte| **byte != b'\n').count() + 1;
        let (problem, remedy) = (problem.into(), remedy.into());
        let (file, field) = (self.file.to_owned(), field.to_owned());
        self.faults.push(Fault { file, line: line as u32, column: column as u32, field, problem, remedy });
    }

    /// The value, or a fault where it stands.
    pub fn take<T>(&mut self, field: &str, span: Range<usize>, read: Result<T, String>) -> Option<T> {
        read.map_err(|problem| self.add(span.start, field, problem, "")).ok()
    }

    /// One of several words.
    pub fn one_of<T: Copy>(&mut self, field: &str, value: &Spanned<String>, choices: &[(&str, T)]) -> Option<T> {
        let found = choices.iter().find(|(name, _)| name == value.get_ref()).map(|(_, choice)| *choice);
        if found.is_none() {
            let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
            self.add(
                value.span().start,
                field,
                format!("unknown value \"{}\"", value.get_ref()),
                format!("valid: {}", names.join(", ")),
            );
        }
        found
    }

    /// Whether nothing was found.
    pub fn is_none(&self) -> bool {
        self.faults.is_empty()
    }

    /// Every fault, in order of lines.
    pub fn all(mut self) -> Faults {
        self.faults.sort_by_key(|fault| (fault.line, fault.column));
        Faults(self.faults)
    }
}
