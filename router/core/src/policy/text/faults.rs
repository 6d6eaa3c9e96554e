//! Faults of a policy's text, each with file, line, column, field and remedy, and the readers of single values that report them.

use crate::policy::duration;
use crate::policy::nearest::nearest;
use crate::policy::spanned::Spanned;
use alloc::collections::BTreeSet;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use serde::Deserialize;
use thiserror::Error;
use tidegate_model::Millis;

/// Faults after which unknown names get no suggestion: each one is compared with every valid name.
const SUGGESTIONS_MAX: usize = 64;
/// Valid names that one fault lists.
const LISTED_MAX: usize = 32;

/// Names that a policy declares, in the order of the file, and indexed for look-up.
pub(in crate::policy) struct Declared<'a> {
    pub(in crate::policy) list: Vec<&'a str>,
    set: BTreeSet<&'a str>,
}

impl Declared<'_> {
    pub(in crate::policy) fn contains(&self, name: &str) -> bool {
        self.set.contains(name)
    }
}

impl<'a> FromIterator<&'a str> for Declared<'a> {
    fn from_iter<I: IntoIterator<Item = &'a str>>(names: I) -> Self {
        let list: Vec<&str> = names.into_iter().collect();
        Self { set: list.iter().copied().collect(), list }
    }
}

/// One fault of a file that people write: a policy, a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileFault {
    /// The file as named by the caller.
    pub file: String,
    /// Line, from 1; 0 when the fault belongs to no line.
    pub line: u32,
    /// Column, from 1.
    pub column: u32,
    /// The field, as a path.
    pub field: String,
    /// What is wrong and what was expected.
    pub problem: String,
    /// What to do.
    pub remedy: String,
}

impl fmt::Display for FileFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}: {}: {}", self.file, self.line, self.column, self.field, self.problem)?;
        if self.remedy.is_empty() { Ok(()) } else { write!(f, " ({})", self.remedy) }
    }
}

/// Every fault found.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub struct FileFaults(pub Vec<FileFault>);

impl fmt::Display for FileFaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, error) in self.0.iter().enumerate() {
            if i > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{error}")?;
        }
        Ok(())
    }
}

/// A number as people write it.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub(super) enum Number {
    Integer(i64),
    Decimal(f64),
    Text(String),
}

impl Number {
    /// The decimal text: Display of f64 is the shortest that reads back, the same on every machine.
    fn text(&self) -> String {
        match self {
            Self::Integer(n) => n.to_string(),
            Self::Decimal(n) => n.to_string(),
            Self::Text(t) => t.clone(),
        }
    }
}

/// What has been found so far, and the text to place it in.
pub(in crate::policy) struct Faults<'a> {
    pub(super) file: &'a str,
    pub(super) text: &'a str,
    pub(super) found: Vec<FileFault>,
    /// The offset at which each line begins.
    lines: Vec<usize>,
}

impl<'a> Faults<'a> {
    pub(super) fn new(file: &'a str, text: &'a str) -> Self {
        let lines = core::iter::once(0).chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        Self { file, text, found: Vec::new(), lines }
    }

    fn place(&self, offset: usize) -> (u32, u32) {
        let offset = offset.min(self.text.len());
        let line = self.lines.partition_point(|start| *start <= offset);
        (line as u32, (offset - self.lines[line - 1] + 1) as u32)
    }

    pub(in crate::policy) fn add(&mut self, offset: usize, field: &str, problem: String, remedy: String) {
        let (line, column) = self.place(offset);
        self.found.push(FileFault { file: self.file.into(), line, column, field: field.into(), problem, remedy });
    }

    pub(in crate::policy) fn span(&mut self, field: &str, value: Option<&Spanned<String>>, default: Millis) -> Millis {
        let Some(value) = value else { return default };
        duration::parse(value.get_ref()).unwrap_or_else(|| {
            let problem = alloc::format!("\"{}\" is not a duration", value.get_ref());
            self.add(value.span().start, field, problem, "write a whole number and a unit: 500ms, 30s, 5min, 2h, 7d".into());
            default
        })
    }

    pub(in crate::policy) fn optional(&mut self, field: &str, value: Option<&Spanned<String>>) -> Option<Millis> {
        value.map(|v| self.span(field, Some(v), Millis(1)))
    }

    /// A span that may carry a minus sign, as a score term in milliseconds.
    pub(super) fn signed(&mut self, field: &str, value: Option<&Spanned<String>>) -> i64 {
        let Some(value) = value else { return 0 };
        let text = value.get_ref();
        let (sign, magnitude) = text.strip_prefix('-').map_or((1, text.as_str()), |rest| (-1, rest));
        match duration::parse(magnitude).and_then(|m| i64::try_from(m.0).ok()) {
            Some(ms) => sign * ms,
            None => {
                let problem = alloc::format!("\"{text}\" is not a duration");
                self.add(value.span().start, field, problem, "write a whole number and a unit: 30s, -5min".into());
                0
            }
        }
    }

    pub(super) fn slope(&mut self, field: &str, value: Option<&Spanned<Number>>, default: i64) -> i64 {
        let Some(value) = value else { return default };
        duration::slope_q16(&value.get_ref().text()).unwrap_or_else(|| {
            let problem = alloc::format!("{} is not a valid slope", value.get_ref().text());
            self.add(value.span().start, field, problem, "write a number from 0 to 256 with at most six decimal places".into());
            default
        })
    }

    pub(in crate::policy) fn one_of<T: Copy>(
        &mut self,
        field: &str,
        value: Option<&Spanned<String>>,
        choices: &[(&str, T)],
        default: T,
    ) -> T {
        let Some(value) = value else { return default };
        if let Some((_, choice)) = choices.iter().find(|(name, _)| name == value.get_ref()) {
            return *choice;
        }
        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        self.unknown(value.span().start, field, value.get_ref(), &names);
        default
    }

    pub(in crate::policy) fn unknown(&mut self, offset: usize, field: &str, wrong: &str, names: &[&str]) {
        let suggested = (self.found.len() < SUGGESTIONS_MAX).then(|| nearest(wrong, names.iter().copied())).flatten();
        let remedy = match suggested {
            Some(name) => alloc::format!("did you mean \"{name}\"?"),
            None if self.found.len() >= SUGGESTIONS_MAX => String::new(),
            None if names.len() > LISTED_MAX => {
                alloc::format!("valid names: {} and {} more", names[..LISTED_MAX].join(", "), names.len() - LISTED_MAX)
            }
            None => alloc::format!("valid names: {}", names.join(", ")),
        };
        self.add(offset, field, alloc::format!("unknown name \"{wrong}\""), remedy);
    }
}
