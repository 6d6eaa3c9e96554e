//! Questions and their answers, as people write them down: TOML, or CSV from a spreadsheet, in Chinese or English.
//!
//! [`Faq::read`] takes bytes: UTF-8 with or without a mark, or GB18030, GBK and GB2312. What cannot be used is a [`Finding`] with its line
//! and costs itself alone; a question that two entries answer differently is answered by neither, and both lines are named. Only a
//! file without a single usable entry is an error. It refuses to know how a question is recognised: [`crate::answer`] does that.
//!
//! ```
//! use tidegate_answers::faq::{Faq, Format};
//! let text = "[[entry]]\nquestions = [\"How long does a refund take?\"]\nanswer = \"Three working days.\"\n";
//! let (faq, findings) = Faq::read(text.as_bytes(), Format::Toml).unwrap();
//! assert_eq!((faq.entries().len(), findings.len()), (1, 0));
//! ```

pub(crate) mod action;
mod csv;
mod shape;
mod toml;

pub use action::{Action, actions, add_entries};

use crate::text::plain;
use encoding_rs::{GB18030, UTF_8};
use std::borrow::Cow;
use std::collections::BTreeMap;
use thiserror::Error;

/// Entries of a FAQ.
pub const ENTRIES_MAX: usize = 100_000;
/// Questions of a FAQ, over all entries.
pub const QUESTIONS_MAX: usize = 400_000;
/// Words with synonyms of a FAQ, over all groups.
pub const SYNONYMS_MAX: usize = 50_000;
/// Bytes of a FAQ's file.
pub const FILE_BYTES_MAX: usize = 128 << 20;
/// Bytes of one answer: what fits a message of any channel that can be cut.
pub const ANSWER_BYTES_MAX: usize = 16 << 10;

/// How a FAQ is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `[[entry]]` tables.
    Toml,
    /// One question a row.
    Csv,
}

impl Format {
    /// By a file's name.
    pub fn of(name: &str) -> Option<Self> {
        let (_, ending) = name.rsplit_once('.')?;
        match ending.to_ascii_lowercase().as_str() {
            "toml" => Some(Self::Toml),
            "csv" | "tsv" | "txt" => Some(Self::Csv),
            _ => None,
        }
    }
}

/// One answer and the questions that it answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// Its name: the file's, or `line-N`.
    pub id: String,
    /// Ways to ask it, as written.
    pub questions: Vec<String>,
    /// The answer, as written.
    pub answer: String,
    /// The intent that it belongs to, where the file says so.
    pub intent: Option<String>,
    /// Whether a person takes this topic, whatever the answer says.
    pub person: bool,
    /// Where it begins in the file.
    pub line: usize,
}

/// Something in a file that could not be used as it stands.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Finding {
    /// The same question and answer twice.
    #[error("line {line}: \"{question}\" duplicates line {first}; remove one of them")]
    Duplicate {
        /// The question.
        question: String,
        /// The later line.
        line: usize,
        /// The earlier one.
        first: usize,
    },
    /// The same question with two answers.
    #[error("lines {first} and {line} answer \"{question}\" differently; neither answer is used until you correct one")]
    Contradiction {
        /// The question.
        question: String,
        /// The later line.
        line: usize,
        /// The earlier one.
        first: usize,
    },
    /// No question, or one without a letter.
    #[error("line {line}: no question; add at least one")]
    NoQuestion {
        /// The line.
        line: usize,
    },
    /// No answer.
    #[error("line {line}: no answer; the question goes to an agent until you add one")]
    NoAnswer {
        /// The line.
        line: usize,
    },
    /// An answer that no channel carries.
    #[error("line {line}: the answer has {bytes} bytes, more than {ANSWER_BYTES_MAX}; shorten it and link to the rest")]
    LongAnswer {
        /// The line.
        line: usize,
        /// Its length.
        bytes: usize,
    },
    /// Bytes that are no text.
    #[error("line {line}: not {encoding}; save the file as UTF-8")]
    Encoding {
        /// The line.
        line: usize,
        /// What the rest of the file is.
        encoding: &'static str,
    },
    /// One name for two entries.
    #[error("line {line}: the id \"{id}\" is already used on line {first}; this entry is renamed \"{now}\"")]
    Name {
        /// The name.
        id: String,
        /// What the later one is called instead.
        now: String,
        /// The later line.
        line: usize,
        /// The earlier one.
        first: usize,
    },
    /// A group of synonyms that cannot be used.
    #[error("synonyms: {reason}")]
    Synonyms {
        /// Why.
        reason: String,
    },
    /// A CSV row that is longer than the header.
    #[error("line {line}: {cells} cells, but the header has {columns}; put text that contains {separator:?} in double quotes")]
    ExtraCells {
        /// Where the row begins.
        line: usize,
        /// Cells of the row.
        cells: usize,
        /// Cells of the header.
        columns: usize,
        /// What separates cells in this file.
        separator: char,
    },
    /// A CSV cell that takes in the cells or rows after it.
    #[error("line {line}: a double quote is not closed at the end of its cell; close it, and write quotes inside the cell twice")]
    UnclosedQuote {
        /// Where the quote opens.
        line: usize,
    },
}

/// Why a file is no FAQ.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum FaqError {
    /// Nothing usable.
    #[error("no usable entry; write a question and its answer")]
    Empty {
        /// What was found instead.
        findings: Vec<Finding>,
    },
    /// UTF-16 and the like.
    #[error("the file is UTF-16; save it as UTF-8")]
    Utf16,
    /// Bytes that are no text in the encoding of the rest.
    #[error("line {line}: the encoding differs from the other lines; save the whole file as UTF-8")]
    Encoding {
        /// The first such line.
        line: usize,
    },
    /// No TOML.
    #[error("line {line}: {reason}")]
    Syntax {
        /// The line.
        line: usize,
        /// What is wrong there.
        reason: String,
    },
    /// Columns that say nothing.
    #[error("the header needs the columns \"question\" and \"answer\" (问题, 答案); found {found}")]
    Columns {
        /// What stands there.
        found: String,
    },
    /// A very large file.
    #[error("{found} {what}, more than {limit}; split the FAQ by topic")]
    Large {
        /// Of what.
        what: &'static str,
        /// How many.
        found: usize,
        /// How many there may be.
        limit: usize,
    },
}

/// A FAQ that can be used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faq {
    entries: Vec<Entry>,
    synonyms: Vec<Vec<String>>,
    elsewhere: Vec<String>,
    /// By the entry's place.
    pub(crate) actions: BTreeMap<usize, Action>,
    malformed_row: Option<Box<Finding>>,
}

/// What a reader found in a file, before it is checked.
#[derive(Debug, Default)]
struct Draft {
    entries: Vec<Entry>,
    synonyms: Vec<Vec<String>>,
    elsewhere: Vec<String>,
    actions: BTreeMap<usize, Action>,
    findings: Vec<Finding>,
}

impl Faq {
    /// Reads a file. O(length).
    ///
    /// # Errors
    /// [`FaqError`]; everything smaller is a finding.
    pub fn read(bytes: &[u8], format: Format) -> Result<(Self, Vec<Finding>), FaqError> {
        if bytes.len() > FILE_BYTES_MAX {
            return Err(FaqError::Large { what: "bytes", found: bytes.len(), limit: FILE_BYTES_MAX });
        }
        if bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) {
            return Err(FaqError::Utf16);
        }
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        let draft = match format {
            Format::Toml => toml::read(&whole_text(bytes)?)?,
            Format::Csv => csv::read(bytes)?,
        };
        Self::checked(draft)
    }

    /// From entries that are at hand already, checked like a file's.
    ///
    /// # Errors
    /// [`FaqError`].
    pub fn new(entries: Vec<Entry>) -> Result<(Self, Vec<Finding>), FaqError> {
        Self::checked(Draft { entries, ..Draft::default() })
    }

    fn checked(draft: Draft) -> Result<(Self, Vec<Finding>), FaqError> {
        let Draft { mut entries, synonyms, elsewhere, mut actions, mut findings } = draft;
        let questions = entries.iter().map(|entry| entry.questions.len()).sum();
        let words = synonyms.iter().map(Vec::len).sum();
        for (what, found, limit) in
            [("entries", entries.len(), ENTRIES_MAX), ("questions", questions, QUESTIONS_MAX), ("synonyms", words, SYNONYMS_MAX)]
        {
            if found > limit {
                return Err(FaqError::Large { what, found, limit });
            }
        }
        for (at, entry) in entries.iter_mut().enumerate() {
            entry.questions.retain(|question| plain(question).chars().any(char::is_alphanumeric));
            let finding = match (entry.questions.is_empty(), entry.answer.trim().is_empty(), entry.answer.len()) {
                (true, ..) => Finding::NoQuestion { line: entry.line },
                (_, true, _) if !actions.contains_key(&at) => Finding::NoAnswer { line: entry.line },
                (.., bytes) if bytes > ANSWER_BYTES_MAX => Finding::LongAnswer { line: entry.line, bytes },
                _ => continue,
            };
            findings.push(finding);
            entry.questions.clear();
        }
        without_contradictions(&mut entries, &mut findings);
        let kept = (0..entries.len()).filter(|at| !entries[*at].questions.is_empty());
        let actions = kept.enumerate().filter_map(|(now, before)| Some((now, actions.remove(&before)?))).collect();
        entries.retain(|entry| !entry.questions.is_empty());
        let mut named: BTreeMap<String, usize> = BTreeMap::new();
        for (at, entry) in entries.iter_mut().enumerate() {
            if let Some(first) = named.get(&entry.id).copied() {
                let mut now = format!("{}-line-{}", entry.id, entry.line);
                // Several entries may stand on one line, and another may be called like this.
                while named.contains_key(&now) {
                    now = format!("{now}-{at}");
                }
                let id = std::mem::replace(&mut entry.id, now.clone());
                findings.push(Finding::Name { id, now, line: entry.line, first });
            }
            named.insert(entry.id.clone(), entry.line);
        }
        if entries.is_empty() {
            return Err(FaqError::Empty { findings });
        }
        let malformed = findings.iter().find(|one| matches!(one, Finding::ExtraCells { .. } | Finding::UnclosedQuote { .. }));
        let malformed_row = malformed.cloned().map(Box::new);
        Ok((Self { entries, synonyms, elsewhere, actions, malformed_row }, findings))
    }

    /// The same FAQ, with further questions named that have no answer here.
    #[must_use]
    pub fn with_elsewhere(mut self, questions: Vec<String>) -> Self {
        self.elsewhere.extend(questions);
        self
    }

    /// The same FAQ with more entries, which take their questions away from those that it has.
    ///
    /// # Errors
    /// [`FaqError`].
    pub fn with_entries(self, added: Vec<Entry>) -> Result<(Self, Vec<Finding>), FaqError> {
        let Self { mut entries, synonyms, mut elsewhere, actions, .. } = self;
        let taken: std::collections::BTreeSet<_> =
            added.iter().flat_map(|entry| &entry.questions).map(|text| plain(text)).collect();
        for questions in entries.iter_mut().map(|entry| &mut entry.questions).chain([&mut elsewhere]) {
            questions.retain(|question| !taken.contains(&plain(question)));
        }
        entries.extend(added);
        Self::checked(Draft { entries, synonyms, elsewhere, actions, findings: Vec::new() })
    }

    /// The first CSV row that was cut short or joined with others. Such a file opens, but a new one should be refused.
    pub fn malformed_row(&self) -> Option<&Finding> {
        self.malformed_row.as_deref()
    }

    /// The entries, in the order of the file.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Groups of words that mean the same, the first of each the one that is kept.
    pub fn synonyms(&self) -> &[Vec<String>] {
        &self.synonyms
    }

    /// Questions that the file names as having no answer here.
    pub fn elsewhere(&self) -> &[String] {
        &self.elsewhere
    }
}

/// Drops questions that stand twice, and both where their answers differ.
fn without_contradictions(entries: &mut [Entry], findings: &mut Vec<Finding>) {
    let mut first: BTreeMap<String, usize> = BTreeMap::new();
    let mut disputed: Vec<String> = Vec::new();
    for at in 0..entries.len() {
        let questions = std::mem::take(&mut entries[at].questions);
        let mut kept = Vec::with_capacity(questions.len());
        for question in questions {
            let plain = plain(&question);
            let Some(known) = first.get(&plain).copied() else {
                first.insert(plain, at);
                kept.push(question);
                continue;
            };
            let (line, first) = (entries[at].line, entries[known].line);
            if known == at {
                // Two ways to write one question in one entry cost nothing.
            } else if entries[known].answer.trim() == entries[at].answer.trim() {
                findings.push(Finding::Duplicate { question, line, first });
            } else {
                findings.push(Finding::Contradiction { question, line, first });
                disputed.push(plain);
            }
        }
        entries[at].questions = kept;
    }
    if !disputed.is_empty() {
        disputed.sort_unstable();
        let open = |question: &String| disputed.binary_search(&plain(question)).is_err();
        entries.iter_mut().for_each(|entry| entry.questions.retain(open));
    }
}

/// Text, if the bytes are that in this encoding.
fn decoded(bytes: &[u8], chinese: bool) -> Option<Cow<'_, str>> {
    let decoder = if chinese { GB18030 } else { UTF_8 };
    decoder.decode_without_bom_handling_and_without_replacement(bytes)
}

/// Whether text is GB18030, by the most of its lines that can tell. Chinese in UTF-8 often passes for GB18030, so one wrong byte must not
/// decide over a file.
fn is_chinese(bytes: &[u8]) -> bool {
    let telling = bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_ascii());
    let votes = telling.map(|line| match decoded(line, false) {
        Some(_) => -1,
        None => i64::from(decoded(line, true).is_some()),
    });
    votes.sum::<i64>() > 0
}

fn whole_text(bytes: &[u8]) -> Result<Cow<'_, str>, FaqError> {
    let chinese = is_chinese(bytes);
    decoded(bytes, chinese).ok_or_else(|| {
        let before = bytes.split(|byte| *byte == b'\n').take_while(|line| decoded(line, chinese).is_some()).count();
        FaqError::Encoding { line: before + 1 }
    })
}
