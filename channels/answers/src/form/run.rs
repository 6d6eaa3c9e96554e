//! Runs a form: reads an event, and finds the next question, the tool call or the outcome.
//!
//! The position is computed from the answers at every turn, so a form may change while a customer fills it in.

use super::Form;
use super::condition::{Facts, Value};
use super::definition::{Kind, Question, Rule, TOOL_PREFIX, Tool, fill};
use super::read::{self, Command};
use super::state::{Awaits, Context, Ending, Event, Outcome, State, Step, Summary};
use super::wording::{self, Wording};
use crate::signals::{Language, Topic, Topics, person};
use crate::text::plain;
use jiff::Timestamp;
use std::collections::BTreeMap;

const MISSES_MAX: u8 = 2;
const MESSAGES_MAX: u8 = 100;
/// All free-text answers together. The transcript has them in full.
const TEXTS_BYTES_MAX: usize = 1_200;

/// The handling of one event.
struct Turn<'a> {
    form: &'a Form,
    state: &'a mut State,
    context: Context,
    facts: Facts<'a>,
    /// Whether plain text asks for a person.
    wants_person: fn(&str) -> bool,
}

impl Form {
    /// Begins the form. `opening` is the customer's message, if any; `is_chinese` counts unless it shows a language.
    pub fn start(&self, opening: &str, is_chinese: bool, context: Context) -> (State, Step) {
        let (form, answers) = (self.name.clone(), BTreeMap::new());
        let mut state = State {
            form,
            is_chinese,
            answers,
            awaits: Awaits::Nothing,
            misses: 0,
            messages: 0,
            route: (None, None),
            takes_digits: false,
            is_optional: false,
            remarks: Vec::new(),
            rows: Default::default(),
        };
        let mut turn = Turn::new(self, &mut state, context);
        turn.follow_language(opening, 1);
        let step = match turn.interruption(opening, None) {
            Some(ending) => turn.interrupt(ending, opening),
            None => {
                turn.state.remember(opening);
                let introduction = turn.wording().introduction();
                turn.advance(&introduction)
            }
        };
        (state, step)
    }

    /// Continues it with an answer to a survey, which may speak of agents without asking for one.
    pub fn resume_survey(&self, state: &mut State, text: &str, context: Context) -> Step {
        if state.is_over() {
            return Step::Wait;
        }
        Turn { wants_person: person::requested, ..Turn::new(self, state, context) }.hear(text, false)
    }

    /// Continues it.
    pub fn resume(&self, state: &mut State, event: Event<'_>, context: Context) -> Step {
        if state.is_over() {
            return Step::Wait;
        }
        let awaits_tool = state.awaits_tool();
        let mut turn = Turn::new(self, state, context);
        match event {
            Event::Message(text) => turn.hear(text, false),
            Event::File(text) => turn.hear(text, true),
            Event::UnreadFile if turn.expects_files() => turn.hear("", true),
            Event::UnreadFile => turn.interrupt(Ending::File, ""),
            Event::Silence => turn.interrupt(Ending::Silence, ""),
            Event::Interrupted => turn.interrupt(Ending::Interrupted, ""),
            _ if !awaits_tool => Step::Wait,
            Event::ToolResult(fields) => turn.take_result(fields),
            Event::ToolFailed => turn.interrupt(Ending::ToolFailed, ""),
            Event::ToolDeclined => turn.interrupt(Ending::Cancelled, ""),
        }
    }
}

impl<'a> Turn<'a> {
    fn new(form: &'a Form, state: &'a mut State, context: Context) -> Self {
        state.answers.retain(|id, answer| form.definition.question(id).is_some_and(|now| now.fingerprint() == answer.0));
        let now = i64::try_from(context.now_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let today = form.zone.to_datetime(now.unwrap_or(Timestamp::UNIX_EPOCH)).date();
        Self { form, state, context, wants_person: person::wanted, facts: Facts { values: BTreeMap::new(), today } }
    }

    fn wording(&self) -> Wording<'_> {
        let (is_chinese, is_spoken) = (self.state.is_chinese, self.context.is_spoken);
        Wording { definition: &self.form.definition, facts: &self.facts, is_chinese, is_spoken }
    }

    /// English needs `words_min` words, because many who write Chinese also answer "ok" or "no".
    fn follow_language(&mut self, text: &str, words_min: usize) {
        let text = read::after_marker(text).unwrap_or(text);
        let wanted = match Language::of(&plain(text)) {
            Language::Chinese => true,
            Language::English if text.split_whitespace().count() >= words_min => false,
            _ => self.state.is_chinese,
        };
        self.state.is_chinese = self.form.definition.questions.first().is_some_and(|first| first.ask.is_in_chinese(wanted));
    }

    /// The question that the customer is answering, unless it has changed since it was asked.
    fn open_question(&self) -> Option<&'a Question> {
        let Awaits::Answer { question, fingerprint } = &self.state.awaits else { return None };
        self.form.definition.question(question).filter(|now| now.fingerprint() == *fingerprint)
    }

    fn expects_files(&self) -> bool {
        self.open_question().is_some_and(|question| question.kind == Kind::File)
            || self.state.answers.values().any(|answer| answer.1 == Value::File)
    }

    fn interruption(&self, text: &str, question: Option<&Question>) -> Option<Ending> {
        let parts = read::parts(text);
        let is_choice = question.is_some_and(|question| read::is_choice_name(question, text));
        alarming_topic(&parts)
            .or_else(|| read::has_danger(&self.form.danger, &parts).then_some(Ending::Danger))
            .or_else(|| (!is_choice && (self.wants_person)(&plain(text))).then_some(Ending::Person))
    }

    fn hear(&mut self, text: &str, has_file: bool) -> Step {
        let question = self.open_question();
        // A name or an address says nothing about the language.
        if !has_file
            && read::after_marker(text).is_none()
            && question.is_none_or(|question| !matches!(question.kind, Kind::Text | Kind::Reference))
        {
            self.follow_language(text, 3);
        }
        self.state.messages = self.state.messages.saturating_add(1);
        let too_long = (self.state.messages > MESSAGES_MAX).then_some(Ending::TooLong);
        if let Some(ending) = self.interruption(text, question).or(too_long) {
            // "39.8, get me a person" still sets the priority.
            if let Some(question) = question.filter(|question| question.kind != Kind::Text) {
                self.take_answer(question, text, has_file);
            }
            return self.interrupt(ending, text);
        }
        if self.state.awaits_tool() {
            self.state.remember(text);
            return Step::Wait;
        }
        if read::is_edit(text) {
            return self.take_edit(text);
        }
        let command = read::command(text, question).filter(|_| !has_file);
        if command == Some(Command::Cancel) {
            return self.interrupt(Ending::Cancelled, "");
        }
        let Some(question) = question else {
            self.state.remember(text);
            return self.advance(wording::changed(self.state.is_chinese));
        };
        match command {
            Some(Command::Back) => self.go_back(question),
            Some(Command::Skip) if question.optional => self.store(question, Value::Skipped),
            Some(Command::Skip) => return self.miss(wording::required(self.state.is_chinese), text),
            Some(Command::Repeat | Command::Cancel) => {}
            // A caller's "hello" may have cut the question short.
            None if self.context.is_spoken && read::is_greeting(text) => {}
            None => {
                let is_answer = self.take_answer(question, text, has_file);
                // Further pictures of the same thing are no wrong answers.
                if !is_answer && !has_file {
                    let hint = self.wording().hint(question);
                    return self.miss(&hint, text);
                }
                if !is_answer || !read::is_only_answer(question, text) {
                    self.state.remember(text);
                }
            }
        }
        self.advance("")
    }

    /// Channels do not say which message was edited, so any answer may now be wrong.
    fn take_edit(&mut self, text: &str) -> Step {
        self.state.remember(text);
        if self.state.answers.is_empty() {
            return self.advance("");
        }
        self.gather();
        let is_kept = self.state.remarks.iter().any(|remark| read::is_edit(remark));
        self.end(Ending::Interrupted, self.rule_with_class(), if is_kept { "" } else { text })
    }

    /// Returns whether the message answers the question.
    fn take_answer(&mut self, question: &Question, text: &str, has_file: bool) -> bool {
        let value = match question.kind {
            Kind::File if has_file => Some(Value::File),
            _ => read::answer(question, text, self.facts.today),
        };
        match value {
            Some(Value::Text(text)) => self.store(question, Value::Text(wording::line(&text, self.room_for_text()))),
            Some(value) => self.store(question, value),
            None => return false,
        }
        true
    }

    /// An equal share of what the earlier free-text answers have left.
    fn room_for_text(&self) -> usize {
        let answers = &self.state.answers;
        let size = |answer: &(u32, Value)| if let Value::Text(text) = &answer.1 { wording::json_bytes(text) } else { 0 };
        let open = self.form.definition.questions.iter().filter(|one| one.kind == Kind::Text && !answers.contains_key(&one.id));
        TEXTS_BYTES_MAX.saturating_sub(answers.values().map(size).sum()) / open.count().max(1)
    }

    fn store(&mut self, question: &Question, value: Value) {
        self.state.misses = 0;
        self.state.answers.insert(question.id.clone(), (question.fingerprint(), value));
    }

    fn go_back(&mut self, from: &Question) {
        self.gather();
        let earlier = self.form.definition.questions.iter().rev().skip_while(|one| one.id != from.id);
        let was_asked = |id: &&str| !matches!(self.facts.values.get(*id), None | Some(Value::Absent | Value::CannotSend));
        let last = earlier.map(|one| one.id.as_str()).find(was_asked);
        self.state.answers.retain(|id, _| Some(id.as_str()) != last);
        self.state.misses = 0;
    }

    fn miss(&mut self, hint: &str, text: &str) -> Step {
        self.state.misses = self.state.misses.saturating_add(1);
        if self.state.misses >= MISSES_MAX {
            return self.interrupt(Ending::Unreadable, text);
        }
        self.state.remember(text);
        self.advance(hint)
    }

    /// Turns the answers that apply into facts, and returns the first question that still needs one.
    fn gather(&mut self) -> Option<&'a Question> {
        let (form, mut next) = (self.form, None);
        self.facts.values.clear();
        for question in &form.definition.questions {
            if next.is_none() && self.facts.early_rule(&form.definition.rules).is_some() {
                break;
            }
            let applies = self.facts.meet(&question.when);
            let value = match self.state.answers.get(&question.id) {
                Some((_, value)) if applies => value.clone(),
                _ if next.is_some() => continue,
                _ if !applies => Value::Absent,
                _ if question.kind == Kind::File && !self.context.has_files => Value::CannotSend,
                _ => {
                    next = Some(question);
                    continue;
                }
            };
            self.facts.values.insert(&question.id, value);
        }
        next
    }

    /// `preface` goes before the next question.
    fn advance(&mut self, preface: &str) -> Step {
        let (form, next) = (self.form, self.gather());
        if self.facts.early_rule(&form.definition.rules).is_some() {
            return self.decide();
        }
        let rule = self.rule_so_far().map(|at| &form.definition.rules[at]);
        self.state.rows = [false, true].map(|is_chinese| Wording { is_chinese, ..self.wording() }.rows(rule, true));
        self.state.fit();
        self.state.route = match rule {
            Some(rule) => (rule.queue.clone(), rule.class.clone()),
            None => (form.definition.unfinished.queue.clone(), form.definition.unfinished.class.clone()),
        };
        if let Some(question) = next {
            self.state.is_optional = question.optional;
            self.state.takes_digits = matches!(question.kind, Kind::Number | Kind::Reference);
            self.state.awaits = Awaits::Answer { question: question.id.clone(), fingerprint: question.fingerprint() };
            return Step::Ask(self.wording().prompt(preface, question));
        }
        if let Some(tool) = form.definition.tool.as_ref().filter(|tool| self.facts.meet(&tool.when)) {
            self.state.awaits = Awaits::Tool(tool.name.clone());
            return Step::CallTool { name: tool.name.clone(), arguments: self.arguments(tool) };
        }
        self.add_result(&serde_json::Map::new());
        self.decide()
    }

    fn arguments(&self, tool: &Tool) -> serde_json::Map<String, serde_json::Value> {
        let values = &self.facts.values;
        let word = |field: &str| values.get(field).and_then(Value::word).unwrap_or_default().into_owned();
        let argument = |(name, template): (&String, &String)| {
            let value = match template.strip_prefix('{').and_then(|rest| values.get(rest.strip_suffix('}')?)) {
                Some(answer) => answer.to_json()?,
                None => serde_json::Value::String(fill(template, word)),
            };
            Some((name.clone(), value))
        };
        tool.arguments.iter().filter_map(argument).collect()
    }

    fn take_result(&mut self, fields: &serde_json::Map<String, serde_json::Value>) -> Step {
        let is_same_tool = matches!(&self.state.awaits, Awaits::Tool(name) if Some(name.as_str()) == self.form.tool());
        // Asking on would call the tool a second time.
        if self.gather().is_some() || !is_same_tool {
            return self.interrupt(Ending::Changed, "");
        }
        self.add_result(fields);
        self.decide()
    }

    /// Adds the fields that the rules use.
    fn add_result(&mut self, fields: &serde_json::Map<String, serde_json::Value>) {
        let form = self.form;
        let texts = form.definition.rules.iter().flat_map(|rule| [&rule.say, &rule.summary]).flat_map(|text| [&text.en, &text.zh]);
        let quoted = texts.flat_map(|text| text.split('{').skip(1)).filter_map(|rest| Some(rest.split_once('}')?.0));
        for field in form.definition.conditions().map(|condition| condition.subject()).chain(quoted) {
            if let Some(name) = field.strip_prefix(TOOL_PREFIX) {
                self.facts.values.insert(field, fields.get(name).map_or(Value::Absent, Value::from_json));
            }
        }
    }

    fn decide(&mut self) -> Step {
        let rule = self.facts.final_rule(&self.form.definition.rules);
        self.end(if rule.is_some() { Ending::Completed } else { Ending::NoRule }, rule, "")
    }

    /// Ends the form early. A rule that the answers so far meet still sets the queue and the class.
    fn interrupt(&mut self, ending: Ending, last_message: &str) -> Step {
        self.gather();
        let rule = match ending {
            Ending::Danger | Ending::SelfHarm => None,
            Ending::Cancelled if self.form.start_in().is_empty() => self.rule_with_class(),
            _ => self.rule_so_far(),
        };
        self.end(ending, rule, last_message)
    }

    fn rule_with_class(&self) -> Option<usize> {
        self.rule_so_far().filter(|at| self.form.definition.rules[*at].class.is_some())
    }

    fn rule_so_far(&self) -> Option<usize> {
        let applies = |rule: &Rule| !rule.self_service && !rule.when.is_empty() && self.facts.meet(&rule.when);
        let rules = &self.form.definition.rules;
        rules.iter().position(|rule| rule.at_once && applies(rule)).or_else(|| rules.iter().position(applies))
    }

    fn end(&mut self, ending: Ending, rule_at: Option<usize>, last_message: &str) -> Step {
        self.state.awaits = Awaits::Nothing;
        let definition = &self.form.definition;
        let (rule, danger, unfinished) = (rule_at.map(|at| &definition.rules[at]), &definition.danger, &definition.unfinished);
        let is_dropped = ending == Ending::Cancelled && rule.is_none() && definition.start_in.is_empty();
        let (queue, class) = match (ending, rule) {
            _ if is_dropped => (None, None),
            (Ending::Danger | Ending::SelfHarm, _) => {
                // A form that names no class for danger keeps the one that the answers have earned.
                let earned = self.rule_so_far().and_then(|at| definition.rules[at].class.as_ref());
                (
                    danger.queue.as_ref().or(unfinished.queue.as_ref()),
                    danger.class.as_ref().or(unfinished.class.as_ref()).or(earned),
                )
            }
            (_, Some(rule)) => (rule.queue.as_ref(), rule.class.as_ref()),
            (_, None) => (unfinished.queue.as_ref(), unfinished.class.as_ref()),
        };
        let hands_over = !is_dropped && rule.is_none_or(|rule| !rule.self_service);
        let [en, zh] = [false, true]
            .map(|is_chinese| Wording { is_chinese, ..self.wording() }.summary(ending, rule, &self.state.remarks, last_message));
        let worded_as = if ending == Ending::Cancelled && hands_over { Ending::Interrupted } else { ending };
        Step::End(Outcome {
            ending,
            rule: rule_at.map(|at| at + 1),
            hands_over,
            queue: queue.cloned(),
            class: class.cloned(),
            say: self.wording().last_message(worded_as, rule),
            summary: Summary { en, zh },
        })
    }
}

/// The topic health is left out, or no triage could begin.
fn alarming_topic(parts: &[String]) -> Option<Ending> {
    let is_there = |topic| parts.iter().any(|part| Topics::of(part).holds(topic));
    [(Topic::SelfHarm, Ending::SelfHarm), (Topic::Danger, Ending::Danger)].into_iter().find(|one| is_there(one.0)).map(|one| one.1)
}

/// Ends a form that no longer exists.
pub(super) fn without_form(state: &mut State, event: Event<'_>) -> Step {
    if std::mem::replace(&mut state.awaits, Awaits::Nothing) == Awaits::Nothing {
        return Step::Wait;
    }
    let text = if let Event::Message(text) | Event::File(text) = event { text } else { "" };
    let ending = alarming_topic(&read::parts(text)).unwrap_or(Ending::Changed);
    Step::End(state.unfinished(ending, text))
}
