//! A FAQ in TOML: `[[entry]]` tables with `questions` and `answer`, and `synonyms` and `elsewhere` above them.
//!
//! Lines come from the positions that the parser keeps. It refuses to judge entries; the module above does that for both formats.

use super::{Action, Draft, Entry, FaqError, Finding};
use crate::text::phrases;
use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    synonyms: Vec<Vec<String>>,
    #[serde(default)]
    elsewhere: Vec<String>,
    #[serde(default)]
    entry: Vec<Spanned<Row>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    id: Option<String>,
    #[serde(default)]
    questions: Vec<String>,
    #[serde(default)]
    answer: String,
    intent: Option<String>,
    #[serde(default)]
    person: bool,
    #[serde(default)]
    tool: String,
    #[serde(default)]
    form: String,
}

pub(super) fn read(text: &str) -> Result<Draft, FaqError> {
    let breaks: Vec<usize> = text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n').map(|(at, _)| at).collect();
    let line_of = |at: usize| breaks.partition_point(|end| *end < at) + 1;
    let file: File = toml::from_str(text).map_err(|error| FaqError::Syntax {
        line: error.span().map_or(1, |span| line_of(span.start)),
        reason: error.message().to_owned(),
    })?;
    let mut draft = Draft { elsewhere: file.elsewhere, ..Draft::default() };
    for group in file.synonyms {
        let unusable = group.iter().find_map(|word| phrases::check(word).err());
        if let Some(error) = unusable {
            draft.findings.push(Finding::Synonyms { reason: error.to_string() });
        } else if group.len() < 2 {
            let reason = format!("a group has {} word(s); write at least two that mean the same", group.len());
            draft.findings.push(Finding::Synonyms { reason });
        } else {
            draft.synonyms.push(group);
        }
    }
    for row in file.entry {
        let line = line_of(row.span().start);
        let Row { id, questions, answer, intent, person, tool, form } = row.into_inner();
        draft.actions.extend(Action::read(&tool, &form, line)?.map(|action| (draft.entries.len(), action)));
        draft.entries.push(Entry { id: id.unwrap_or_else(|| format!("line-{line}")), questions, answer, intent, person, line });
    }
    Ok(draft)
}
