//! The rules of a review, as TOML that a quality team writes and reads.
//!
//! A rule has a `name`, a `severity` (notice, minor, major, critical) and one of these shapes, in which a pattern is
//! `{ by = "agent", phrases = [...] }`, `{ by = "customer", signals = ["angry"] }`, or `{ by = "agent" }` for any message:
//!
//! | shape | broken when |
//! |---|---|
//! | `forbid = P` | P is said |
//! | `require = P`, with `messages = N` or `within = "1min"` if wanted | that side wrote, and P was not among its (first N) messages |
//! | `after = A`, `require = P`, with `messages` or `within` | A was said and P did not follow (in time) |
//! | `after = A`, `forbid = P` | P is said after A |
//! | `before = B`, `require = P` | B is said and P was not said before it |
//! | `silence = "2min"`, with `by` | that side leaves the other waiting longer |
//!
//! `about` says what a rule is for, and `better` is a sentence that trainee mode suggests.
//! Lists under `[phrases]` are used by name, as `"@greeting"`. Compiling refuses what could never be broken, by rule and field.

use super::{Reviewer, Side};
use crate::signals::{Mood, Signals, Topic};
use crate::text::phrases::{self, PhraseError, Phrases};
use serde::Deserialize;
use std::collections::BTreeMap;
use thiserror::Error;
use toml::Spanned;

/// Rules of one file.
pub const RULES_MAX: usize = 1_000;

/// How bad a finding is, the mildest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Worth knowing.
    Notice,
    /// A slip.
    Minor,
    /// Somebody should look at it.
    Major,
    /// Somebody must look at it now.
    Critical,
}

impl Severity {
    /// Every severity, the mildest first.
    pub const ALL: [Self; 4] = [Self::Notice, Self::Minor, Self::Major, Self::Critical];

    /// Its name in files and JSON.
    pub fn name(self) -> &'static str {
        ["notice", "minor", "major", "critical"][self as usize]
    }
}

/// A compiled rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    /// Its name.
    pub name: String,
    /// What it is for, in the words of its author.
    pub about: String,
    /// How bad it is when broken.
    pub severity: Severity,
    pub(super) kind: Kind,
    pub(super) better: String,
}

/// What a rule asks; numbers are places of patterns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Forbid { what: usize },
    Require { what: usize, messages: Option<u32>, within_ms: Option<u64> },
    Follow { after: usize, what: usize, messages: Option<u32>, within_ms: Option<u64> },
    Never { after: usize, what: usize },
    First { before: usize, what: usize },
    Silence { after_ms: u64, by: By },
}

/// What a message may have.
#[derive(Clone, Debug, Default)]
pub(super) struct Pattern {
    pub(super) by: By,
    /// Any message of the side.
    pub(super) any: bool,
    pub(super) signals: Vec<Signal>,
}

/// Something that [`Signals`] tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Signal {
    WantsPerson,
    Mood(Mood),
    Topic(Topic),
}

impl Signal {
    fn named(name: &str) -> Option<Self> {
        match name {
            "wants_person" => Some(Self::WantsPerson),
            "angry" => Some(Self::Mood(Mood::Angry)),
            "unhappy" => Some(Self::Mood(Mood::Unhappy)),
            name => Topic::named(name).map(Self::Topic),
        }
    }

    pub(super) fn is_in(self, signals: &Signals) -> bool {
        match self {
            Self::WantsPerson => signals.wants_person,
            Self::Mood(mood) => signals.mood >= mood,
            Self::Topic(topic) => signals.topics.holds(topic),
        }
    }
}

/// Why rules cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RuleError {
    /// No TOML, or an unknown field.
    #[error("line {line}: {reason}")]
    Syntax {
        /// The line.
        line: usize,
        /// What is wrong there.
        reason: String,
    },
    /// A rule that says nothing, or two things.
    #[error("line {line}: rule \"{rule}\": {reason}")]
    Rule {
        /// The line of its first field.
        line: usize,
        /// Its name.
        rule: String,
        /// What is wrong, and what would be right.
        reason: String,
    },
    /// None or too many.
    #[error("{found} rules; write 1 to {RULES_MAX}")]
    Count {
        /// How many there are.
        found: usize,
    },
    /// Phrases over all rules.
    #[error(transparent)]
    Phrases(#[from] PhraseError),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    phrases: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    rule: Vec<Spanned<Row>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    name: String,
    #[serde(default)]
    about: String,
    severity: Severity,
    #[serde(default)]
    better: String,
    after: Option<Said>,
    before: Option<Said>,
    require: Option<Said>,
    forbid: Option<Said>,
    silence: Option<String>,
    by: Option<By>,
    messages: Option<u32>,
    within: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Said {
    #[serde(default)]
    by: By,
    phrases: Option<Vec<String>>,
    signals: Option<Vec<String>>,
}

/// Whose messages a rule is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum By {
    Customer,
    Agent,
    Machine,
    /// Agents and machines.
    House,
    #[default]
    Anyone,
}

impl By {
    pub(super) fn is(self, side: Side) -> bool {
        match self {
            Self::Customer => side == Side::Customer,
            Self::Agent => side == Side::Agent,
            Self::Machine => side == Side::Machine,
            Self::House => side != Side::Customer,
            Self::Anyone => true,
        }
    }
}

pub(super) fn read(text: &str) -> Result<Reviewer, RuleError> {
    let line_of = |at: usize| text.as_bytes()[..at.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1;
    let file: File = toml::from_str(text).map_err(|error| RuleError::Syntax {
        line: error.span().map_or(1, |span| line_of(span.start)),
        reason: error.message().to_owned(),
    })?;
    if file.rule.is_empty() || file.rule.len() > RULES_MAX {
        return Err(RuleError::Count { found: file.rule.len() });
    }
    let mut compiler = Compiler { lists: &file.phrases, patterns: Vec::new(), phrases: Vec::new() };
    let mut rules: Vec<Rule> = Vec::with_capacity(file.rule.len());
    for row in file.rule {
        let line = line_of(row.span().start);
        let row = row.into_inner();
        let wrong = |reason: String| RuleError::Rule { line, rule: row.name.clone(), reason };
        if row.name.trim().is_empty() || rules.iter().any(|rule| rule.name == row.name) {
            return Err(wrong("every rule needs a unique name".to_owned()));
        }
        let kind = compiler.kind(&row).map_err(wrong)?;
        rules.push(Rule { name: row.name, about: row.about, severity: row.severity, kind, better: row.better });
    }
    let words = compiler.phrases.iter().map(|(pattern, phrase)| (*pattern, phrase.as_str()));
    let phrases = Phrases::new(words)?;
    let listens = compiler.patterns.iter().any(|pattern| !pattern.signals.is_empty());
    Ok(Reviewer { rules, patterns: compiler.patterns, phrases, listens })
}

struct Compiler<'a> {
    lists: &'a BTreeMap<String, Vec<String>>,
    patterns: Vec<Pattern>,
    phrases: Vec<(u32, String)>,
}

impl Compiler<'_> {
    fn kind(&mut self, row: &Row) -> Result<Kind, String> {
        let within_ms = row.within.as_deref().map(span_ms).transpose()?;
        let messages = row.messages;
        if messages == Some(0) {
            return Err("messages = 0 can never be met; use 1 or more".to_owned());
        }
        let timed = messages.is_some() || within_ms.is_some();
        let misplaced = |what: &str| Err(format!("{what} has no effect in this rule; remove it"));
        if row.by.is_some() && row.silence.is_none() {
            return misplaced("\"by\" outside a pattern");
        }
        match (&row.after, &row.before, &row.require, &row.forbid, &row.silence) {
            (None, None, None, Some(_), None) | (Some(_), None, None, Some(_), None) if timed => {
                misplaced("\"within\" or \"messages\"")
            }
            (None, Some(_), Some(_), None, None) if timed => misplaced("\"within\" or \"messages\""),
            (None, None, None, None, Some(_)) if timed => misplaced("\"within\" or \"messages\""),
            (None, None, None, Some(what), None) => {
                if what.phrases.is_none() && what.signals.is_none() {
                    return Err("forbid without phrases or signals forbids everything; add some".to_owned());
                }
                Ok(Kind::Forbid { what: self.pattern(what)? })
            }
            (None, None, Some(what), None, None) => Ok(Kind::Require { what: self.pattern(what)?, messages, within_ms }),
            (Some(after), None, Some(what), None, None) => {
                Ok(Kind::Follow { after: self.pattern(after)?, what: self.pattern(what)?, messages, within_ms })
            }
            (Some(after), None, None, Some(what), None) => {
                Ok(Kind::Never { after: self.pattern(after)?, what: self.pattern(what)? })
            }
            (None, Some(before), Some(what), None, None) => {
                Ok(Kind::First { before: self.pattern(before)?, what: self.pattern(what)? })
            }
            (None, None, None, None, Some(silence)) => {
                Ok(Kind::Silence { after_ms: span_ms(silence)?, by: row.by.unwrap_or_default() })
            }
            _ => Err("write one of: forbid; require; after with require or forbid; before with require; silence".to_owned()),
        }
    }

    fn pattern(&mut self, said: &Said) -> Result<usize, String> {
        let number = self.patterns.len();
        let any = said.phrases.is_none() && said.signals.is_none();
        let mut pattern = Pattern { by: said.by, any, signals: Vec::new() };
        for phrase in said.phrases.iter().flatten() {
            let list = match phrase.strip_prefix('@') {
                Some(name) => self.lists.get(name).ok_or_else(|| format!("no list \"{name}\" under [phrases]"))?.as_slice(),
                None => std::slice::from_ref(phrase),
            };
            for phrase in list {
                phrases::check(phrase).map_err(|error| error.to_string())?;
                self.phrases.push((number as u32, phrase.clone()));
            }
        }
        for name in said.signals.iter().flatten() {
            let known = || format!("wants_person, unhappy, angry, {}", Topic::ALL.map(Topic::name).join(", "));
            pattern
                .signals
                .push(Signal::named(name).ok_or_else(|| format!("unknown signal \"{name}\"; expected one of {}", known()))?);
        }
        if !pattern.any && pattern.signals.is_empty() && !self.phrases.iter().any(|(of, _)| *of == number as u32) {
            return Err("the list of phrases is empty; add one or remove the list".to_owned());
        }
        self.patterns.push(pattern);
        Ok(number)
    }
}

/// A span as people write it: 90s, 2min, 1h, 3d.
fn span_ms(text: &str) -> Result<u64, String> {
    let is_in_range = text.trim_matches(|c: char| !c.is_ascii_digit()).parse::<u32>().is_ok_and(|count| count > 0);
    let span = tidegate_model::Millis::parse(text.trim_start()).map(|span| span.0).filter(|_| is_in_range);
    span.ok_or_else(|| format!("\"{text}\" is not a duration; write 90s, 2min, 1h or 3d"))
}
