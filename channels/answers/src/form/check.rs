//! Reads a form's file and checks it: its keys and limits, its paths, and the queues and classes that it names.

use super::condition::Condition;
use super::definition::{Definition, Kind, Question, Rule, TOOL_PREFIX, Text, fill};
use super::paths::{Coverage, Walk};
use super::{Form, read};
use crate::text::phrases::Phrases;
use encoding_rs::{Encoding, GB18030, UTF_8};
use jiff::tz::{TimeZone, TimeZoneDatabase};
use std::collections::BTreeMap;
use std::fmt;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AI_SKILL, Closed, PolicyView};
use toml::de::{DeTable, DeValue};

/// The largest file of a form.
pub const FILE_BYTES_MAX: usize = 64 << 10;
// With these, a state and a question each fit into one item of a transcript.
const QUESTIONS_MAX: usize = 24;
const CHOICES_MAX: usize = 12;
const ID_BYTES_MAX: usize = 24;
const LABEL_BYTES_MAX: usize = 100;
const TEXT_BYTES_MAX: usize = 800;
// These bound the time and memory of a check.
const RULES_MAX: usize = 64;
const CONDITIONS_MAX: usize = 200;
const WORDS_MAX: usize = 12;
const PHRASES_BYTES_MAX: usize = 4_096;
const FINDINGS_MAX: usize = 50;

/// Something that is wrong with a form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Its line in the file, from 1.
    pub line: usize,
    /// Its key, such as `rule[0].queue`; empty if the file cannot be parsed.
    pub key: String,
    /// What is wrong, and what to do.
    pub problem: String,
    /// Whether it keeps the form from being used.
    pub is_error: bool,
}

struct Checker<'a> {
    definition: &'a Definition,
    found: Vec<Finding>,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.key.is_empty() { "" } else { ": " };
        write!(f, "line {}: {}{colon}{}", self.line, self.key, self.problem)
    }
}

impl Form {
    /// Reads a file in UTF-8, UTF-16 or GB18030.
    ///
    /// # Errors
    /// What was found, if there is an error among it.
    pub fn read(name: &str, bytes: &[u8]) -> Result<Self, Vec<Finding>> {
        let unreadable = |line, problem| vec![Finding { line, key: String::new(), problem, is_error: true }];
        let source = decode(bytes).map_err(|problem| unreadable(1, problem))?;
        let definition: Definition = toml::from_str(&source)
            .map_err(|error| unreadable(line_at(&source, error.span().map_or(0, |span| span.start)), error.message().to_owned()))?;
        let mut checker = Checker { definition: &definition, found: Vec::new() };
        checker.keys();
        let triggers = checker.phrases("triggers", &definition.triggers);
        let danger = checker.phrases("danger.phrases", &definition.danger.phrases);
        let zone = checker.zone();
        let coverage = checker.is_sound().then(|| checker.paths());
        match (checker.is_sound(), checker.located(&source), triggers.zip(danger), coverage) {
            (true, warnings, Some((triggers, danger)), Some(coverage)) => {
                Ok(Self { name: name.to_owned(), source, definition, triggers, danger, zone, coverage, warnings })
            }
            (_, found, ..) => Err(found),
        }
    }

    /// Its own warnings, and what does not suit this policy.
    pub fn findings(&self, policy: Option<PolicyView<'_>>) -> Vec<Finding> {
        let mut checker = Checker { definition: &self.definition, found: self.warnings.clone() };
        if let Some(policy) = policy {
            checker.routes(policy);
        }
        checker.located(&self.source)
    }
}

impl Checker<'_> {
    fn report(&mut self, is_error: bool, key: impl Into<String>, problem: impl Into<String>) {
        self.found.push(Finding { line: 1, key: key.into(), problem: problem.into(), is_error });
    }

    fn error(&mut self, key: impl Into<String>, problem: impl Into<String>) {
        self.report(true, key, problem);
    }

    fn warn(&mut self, key: impl Into<String>, problem: impl Into<String>) {
        self.report(false, key, problem);
    }

    fn is_sound(&self) -> bool {
        self.found.iter().all(|finding| !finding.is_error)
    }

    /// The findings with their lines, errors first.
    fn located(mut self, source: &str) -> Vec<Finding> {
        self.found.sort_by_key(|finding| !finding.is_error);
        self.found.truncate(FINDINGS_MAX);
        if !self.found.is_empty()
            && let Ok(document) = DeTable::parse(source)
        {
            let root = DeValue::Table(document.into_inner());
            self.found.iter_mut().for_each(|finding| finding.line = line_at(source, offset(&root, &finding.key)));
        }
        self.found
    }

    fn keys(&mut self) {
        let definition = self.definition;
        let questions = definition.questions.as_slice();
        for (key, what, count, least, most) in [
            ("question", "questions", questions.len(), 1, QUESTIONS_MAX),
            ("rule", "rules", definition.rules.len(), 1, RULES_MAX),
            ("rule", "conditions in all", definition.conditions().count(), 0, CONDITIONS_MAX),
        ] {
            if !(least..=most).contains(&count) {
                self.error(key, format!("a form has {least} to {most} {what}, found {count}"));
            }
        }
        if !self.is_sound() {
            return;
        }
        self.required("title", &definition.title);
        self.text("title", &definition.title, LABEL_BYTES_MAX, &[], false);
        self.text("notice", &definition.notice, TEXT_BYTES_MAX, &[], false);
        self.text("danger.say", &definition.danger.say, TEXT_BYTES_MAX, &[], false);
        for (at, question) in questions.iter().enumerate() {
            self.question(&format!("question[{at}]"), question, &questions[..at]);
        }
        if let Some(tool) = &definition.tool {
            if !(1..=NAME_BYTES_MAX).contains(&tool.name.len()) {
                self.error("tool.name", format!("must be the name of a tool, with 1 to {NAME_BYTES_MAX} bytes"));
            }
            self.conditions("tool", &tool.when, questions, false);
            for (name, template) in &tool.arguments {
                self.template(&format!("tool.arguments.{name}"), template, questions, false);
            }
        }
        for (at, rule) in definition.rules.iter().enumerate() {
            self.rule(&format!("rule[{at}]"), rule);
        }
    }

    fn question(&mut self, key: &str, question: &Question, earlier: &[Question]) {
        self.id(key, &question.id, earlier.iter().any(|other| other.id == question.id));
        self.required(&format!("{key}.ask"), &question.ask);
        self.text(&format!("{key}.ask"), &question.ask, TEXT_BYTES_MAX, earlier, false);
        self.text(&format!("{key}.label"), &question.label, LABEL_BYTES_MAX, &[], false);
        self.conditions(key, &question.when, earlier, false);
        for (own, is_set, kind, name) in [
            ("choices", !question.choices.is_empty(), Kind::Choice, "choice"),
            ("min", question.min.is_some(), Kind::Number, "number"),
            ("max", question.max.is_some(), Kind::Number, "number"),
            ("unit", question.unit.is_some(), Kind::Number, "number"),
            ("dates", question.dates.is_some(), Kind::Date, "date"),
        ] {
            if is_set && question.kind != kind {
                self.error(format!("{key}.{own}"), format!("needs type = \"{name}\""));
            }
        }
        let is_finite = question.min.into_iter().chain(question.max).all(f64::is_finite);
        if !is_finite || question.min.is_some_and(|min| !question.takes_number(min) && !question.takes_number(min.ceil())) {
            self.error(format!("{key}.max"), "min and max must be finite, and leave room for an answer");
        }
        if question.kind == Kind::Choice {
            self.choices(&format!("{key}.choices"), question);
        }
    }

    fn choices(&mut self, key: &str, question: &Question) {
        let (choices, mut owners) = (&question.choices, BTreeMap::new());
        if !(2..=CHOICES_MAX).contains(&choices.len()) {
            return self.error(key, format!("a question has 2 to {CHOICES_MAX} choices, found {}", choices.len()));
        }
        if choices.iter().flat_map(|choice| &choice.phrases).map(String::len).sum::<usize>() > PHRASES_BYTES_MAX {
            return self.error(key, format!("their phrases may have {PHRASES_BYTES_MAX} bytes in all"));
        }
        for (at, choice) in choices.iter().enumerate() {
            let label = format!("{key}[{at}].label");
            self.id(&format!("{key}[{at}]"), &choice.id, choices[..at].iter().any(|other| other.id == choice.id));
            self.required(&label, &choice.label);
            self.text(&label, &choice.label, LABEL_BYTES_MAX, &[], false);
            for name in choice.names() {
                if *owners.entry(read::normal(name)).or_insert(at) != at {
                    self.error(label.as_str(), format!("\"{name}\" also names an earlier choice"));
                }
            }
        }
    }

    fn rule(&mut self, key: &str, rule: &Rule) {
        let definition = self.definition;
        let (questions, has_result) = (definition.questions.as_slice(), definition.tool.is_some());
        self.conditions(key, &rule.when, questions, has_result);
        self.text(&format!("{key}.say"), &rule.say, TEXT_BYTES_MAX, questions, has_result);
        self.text(&format!("{key}.summary"), &rule.summary, TEXT_BYTES_MAX, questions, has_result);
        if rule.at_once && rule.when.is_empty() {
            self.error(format!("{key}.at_once"), "needs a condition, or no question would be asked");
        }
        if rule.self_service {
            self.required(&format!("{key}.say"), &rule.say);
            if rule.queue.is_some() || rule.class.is_some() {
                self.error(format!("{key}.self_service"), "hands nobody over; remove it, or the queue and the class");
            }
        }
    }

    fn id(&mut self, owner: &str, id: &str, is_taken: bool) {
        if !(1..=ID_BYTES_MAX).contains(&id.len())
            || !id.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-'))
        {
            self.error(format!("{owner}.id"), format!("must be 1 to {ID_BYTES_MAX} lower-case letters, digits, _ and -"));
        } else if is_taken {
            self.error(format!("{owner}.id"), format!("\"{id}\" is used twice"));
        }
    }

    fn required(&mut self, key: &str, text: &Text) {
        if text.is_empty() {
            self.error(key, "missing; write it in English, in Chinese or in both");
        }
    }

    fn text(&mut self, key: &str, text: &Text, bytes_max: usize, known: &[Question], has_result: bool) {
        for (language, text) in [("en", &text.en), ("zh", &text.zh)] {
            let key = format!("{key}.{language}");
            self.template(&key, text, known, has_result);
            if text.len() > bytes_max {
                self.error(key, format!("may have {bytes_max} bytes, found {}", text.len()));
            }
        }
    }

    fn template(&mut self, key: &str, template: &str, known: &[Question], has_result: bool) {
        fill(template, |field| {
            if let Err(problem) = look_up(field, known, has_result) {
                self.error(key, problem);
            }
            String::new()
        });
    }

    fn conditions(&mut self, owner: &str, conditions: &[Condition], known: &[Question], has_result: bool) {
        for (at, condition) in conditions.iter().enumerate() {
            if let Err(problem) = check_condition(condition, known, has_result) {
                self.error(format!("{owner}.when[{at}]"), problem);
            }
        }
    }

    fn phrases(&mut self, key: &str, phrases: &[String]) -> Option<Phrases> {
        if phrases.iter().map(String::len).sum::<usize>() > PHRASES_BYTES_MAX {
            self.error(key, format!("may have {PHRASES_BYTES_MAX} bytes in all"));
            return None;
        }
        let marked: Vec<_> = phrases.iter().map(|phrase| read::with_breaks(phrase)).collect();
        Phrases::new(marked.iter().map(|phrase| (0, phrase.as_str()))).map_err(|error| self.error(key, error.to_string())).ok()
    }

    fn zone(&mut self) -> TimeZone {
        let definition = self.definition;
        let Some(name) = &definition.time_zone else { return TimeZone::UTC };
        TimeZoneDatabase::bundled().get(name).unwrap_or_else(|_| {
            self.error("time_zone", format!("unknown time zone \"{name}\"; write one such as Asia/Shanghai"));
            TimeZone::UTC
        })
    }

    fn paths(&mut self) -> Coverage {
        let definition = self.definition;
        let walk = Walk::of(definition);
        if let Some(answers) = &walk.uncovered {
            self.error("rule", format!("no rule applies to {answers}; add a last rule without conditions"));
        } else if !walk.coverage.is_complete && definition.rules.iter().all(|rule| !rule.when.is_empty()) {
            self.error("rule", "the form has too many paths to walk them all; add a last rule without conditions");
        }
        if walk.coverage.is_complete {
            for at in (0..definition.questions.len()).filter(|at| !walk.asked.contains(at)) {
                self.warn(
                    format!("question[{at}]"),
                    "is never asked; check its conditions, and the rules that end the form at once",
                );
            }
            for at in (0..definition.rules.len()).filter(|at| !walk.applied.contains(at)) {
                self.warn(format!("rule[{at}]"), "never applies; check its conditions, or move it above the rules that cover it");
            }
        }
        walk.coverage
    }

    fn routes(&mut self, policy: PolicyView<'_>) {
        let Definition { danger, unfinished, rules, start_in, .. } = self.definition;
        let queue_named = |name: &String| policy.queues.iter().find(|queue| queue.name == *name);
        let unknown_queue = |name: &String| unknown("queue", name, policy.queues.iter().map(|queue| &queue.name));
        let own =
            [("danger".to_owned(), &danger.queue, &danger.class), ("unfinished".to_owned(), &unfinished.queue, &unfinished.class)];
        let of_rules = rules.iter().enumerate().map(|(at, rule)| (format!("rule[{at}]"), &rule.queue, &rule.class));
        for (owner, queue, class_name) in own.into_iter().chain(of_rules) {
            let class = policy.classes.iter().find(|class| Some(&class.name) == class_name.as_ref());
            if let (Some(name), None) = (class_name, class) {
                self.error(format!("{owner}.class"), unknown("class", name, policy.classes.iter().map(|class| &class.name)));
            }
            let (Some(name), key) = (queue, format!("{owner}.queue")) else { continue };
            let Some(queue) = queue_named(name) else {
                self.error(key, unknown_queue(name));
                continue;
            };
            let open_to_ai = queue.steps.iter().find(|step| step.admits(|skill, _| skill == AI_SKILL));
            if let Some(step) = open_to_ai.filter(|_| class.is_none_or(|class| !class.people_only)).map(|step| &step.name) {
                let problem = format!(
                    "step \"{step}\" of queue \"{name}\" would offer the contact to an AI agent again; write who = \"not ai\" there"
                );
                self.report(policy.skills.iter().any(|skill| skill == AI_SKILL), key, problem);
            } else if owner == "danger" && queue.hours.is_some() && queue.closed == Closed::Refuse {
                self.warn(key, format!("queue \"{name}\" refuses contacts outside its opening hours"));
            }
        }
        for (at, name) in start_in.iter().enumerate() {
            let key = format!("start_in[{at}]");
            let Some(queue) = queue_named(name) else {
                self.error(key, unknown_queue(name));
                continue;
            };
            if queue.steps.iter().flat_map(|step| &step.any_of).all(|who| who.without.iter().any(|one| one.skill == AI_SKILL)) {
                self.warn(key, format!("queue \"{name}\" offers no contact to an AI agent, so the form never starts there"));
            }
        }
    }
}

/// The question that a field names; none for a field of the tool's result.
fn look_up<'a>(field: &str, known: &'a [Question], has_result: bool) -> Result<Option<&'a Question>, String> {
    match (known.iter().find(|question| question.id == field), field.strip_prefix(TOOL_PREFIX)) {
        (Some(question), _) => Ok(Some(question)),
        (None, Some("")) => Err("name a field of the tool's result, such as tool.status".to_owned()),
        (None, Some(_)) if has_result => Ok(None),
        (None, Some(_)) => Err(format!("\"{field}\" is known only in the rules of a form with a tool")),
        (None, None) if known.is_empty() => Err(format!("no answer is known here, so \"{field}\" cannot be used")),
        (None, None) => Err(unknown("earlier question", field, known.iter().map(|question| &question.id))),
    }
}

fn check_condition(condition: &Condition, known: &[Question], has_result: bool) -> Result<(), String> {
    let require = |holds: bool, problem: &str| if holds { Ok(()) } else { Err(problem.to_owned()) };
    let (has_words, has_bounds) = (condition.is.is_some() || condition.is_not.is_some(), condition.bounds().next().is_some());
    let (compares, counts_days) = (has_words || has_bounds, condition.days_since.is_some());
    require(condition.field.is_some() != counts_days, "needs either field or days_since")?;
    require(
        compares != condition.given.is_some(),
        "needs either given, or some of is, is_not, at_least, at_most, above and below",
    )?;
    let are_lists_short = condition.is.iter().chain(&condition.is_not).all(|words| (1..=WORDS_MAX).contains(&words.0.len()));
    require(are_lists_short, &format!("is and is_not take 1 to {WORDS_MAX} values"))?;
    require(condition.bounds().all(f64::is_finite), "its numbers must be finite")?;
    require(!(counts_days && has_words), "days_since takes at_least, at_most, above and below")?;
    let Some(question) = look_up(condition.subject(), known, has_result)? else { return Ok(()) };
    let valid: Vec<String> = match question.kind {
        Kind::Date => return require(counts_days || !compares, "compare a date with days_since instead of field"),
        _ if counts_days => return Err("days_since needs a date".to_owned()),
        Kind::Number => return require(condition.words().all(|word| word.parse::<f64>().is_ok()), "its values must be numbers"),
        Kind::File => return require(!compares, "a file can only be tested with given"),
        _ if has_bounds => return Err(format!("\"{}\" is not a number; use is or is_not", question.id)),
        Kind::Text | Kind::Reference => return Ok(()),
        Kind::YesNo => vec!["yes".to_owned(), "no".to_owned()],
        Kind::Choice => question.choices.iter().map(|choice| choice.id.clone()).collect(),
    };
    condition.words().find(|word| !valid.contains(word)).map_or(Ok(()), |word| Err(unknown("answer", word, valid.iter())))
}

fn unknown<'a>(what: &str, name: &str, valid: impl Iterator<Item = &'a String>) -> String {
    let valid: Vec<_> = valid.take(QUESTIONS_MAX).map(String::as_str).collect();
    format!("there is no {what} \"{name}\"; use one such as {}", valid.join(", "))
}

fn decode(bytes: &[u8]) -> Result<String, String> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(format!("a form may have {} KiB", FILE_BYTES_MAX >> 10));
    }
    let strictly =
        |encoding: &'static Encoding, from: usize| encoding.decode_without_bom_handling_and_without_replacement(&bytes[from..]);
    let text = match Encoding::for_bom(bytes) {
        Some((encoding, mark)) => strictly(encoding, mark),
        None => strictly(UTF_8, 0).or_else(|| strictly(GB18030, 0)),
    };
    let text = text.filter(|text| !text.contains('\0')).ok_or("the file's encoding is unknown or damaged; save it as UTF-8")?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// Where a key stands, or else the nearest table around it.
fn offset(root: &DeValue<'_>, key: &str) -> usize {
    let (mut here, mut at) = (root, 0);
    for part in key.split(['.', '[', ']']).filter(|part| !part.is_empty()) {
        let next = match here {
            DeValue::Table(table) => table.get(part),
            DeValue::Array(array) => part.parse::<usize>().ok().and_then(|index| array.get(index)),
            _ => None,
        };
        let Some(next) = next else { break };
        (here, at) = (next.get_ref(), next.span().start);
    }
    at
}

fn line_at(source: &str, offset: usize) -> usize {
    source.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1
}
