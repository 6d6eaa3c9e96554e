//! Decides what to do with the customer's oldest open message, and with the result of a question or a job.
//!
//! The order is: danger and a wish for a person, a write's confirmation, the open question, small talk, a form's start, a look-up.

use super::clauses::is_question;
use super::status::{Status, TurnKind};
use super::{Asked, Content, Deed, Message, Talk, Wants, without_label};
use crate::answering::FaqAnswer;
use crate::choices::{Choices, Chosen, escape_markdown};
use crate::jobs::{Job, Output};
use crate::letter;
use crate::mind::{Modes, Question, Speaker};
use crate::services::Note;
use serde_json::{Map, Value, json};
use tidegate_answers::dialogue::{Found, Mode, NOT_SURE, Reason, Turn};
use tidegate_answers::faq::Action;
use tidegate_answers::form::Event;
use tidegate_answers::signals::{Signals, Topic};
use tidegate_answers::{Act, DID_YOU_MEAN, Formula, Steering, has_question_word};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::{HandOver, HandOverReason};

const LABEL_CHARS_MAX: usize = 200;
const NONE_OF_THESE: [&str; 2] = ["None of these", "都不是"];
const ABOUT_REMARK: [&str; 2] = [
    "If you still need help with “TEXT”, please tell me more, or type \"agent\".",
    "如果“TEXT”还需要处理，请再说明一下，或输入“人工”。",
];
const CLOSED: [&str; 2] = ["That question is no longer open. What can I do for you?", "该问题已结束。请问有什么可以帮您？"];

impl Talk {
    /// One step. None if it has changed something, and the caller must look again.
    pub(super) fn advance(&mut self, modes: &Modes) -> Option<Wants> {
        // A caller waits to be asked.
        let has_begun = self.is_on_call || !self.lines.is_empty();
        if let Some(name) = self.form_due.take() {
            self.start_form(&name, "");
        } else if let Some(at) = self.heard.iter().position(|message| self.is_urgent(message)) {
            self.interrupt(at);
        } else if let Asked::Waits(_) = self.asked {
            return Some(Wants::Nothing);
        } else if let Asked::Came(output) = std::mem::take(&mut self.asked) {
            return self.take_output(output, modes);
        } else if let Some(call) = self.progress.call.as_ref().filter(|call| call.awaits.is_none()) {
            if self.is_write_overtaken(call) {
                self.hand_over(HandOverReason::Tool);
                return None;
            }
            let job = Job::Tool { request: call.request.clone(), is_chinese: self.is_chinese() };
            return Some(Wants::Job(self.wait(), job));
        } else if let Some(outcome) = self.outcome_for_form() {
            self.after_tool(outcome);
        } else if self.awaits_confirmation() {
            return Some(Wants::Nothing);
        } else if self.is_doubted && self.logs_turns {
            self.take_doubt();
        } else if self.progress.call.is_none() && !self.deferred.is_empty() {
            let text = std::mem::take(&mut self.deferred).join(", ");
            let n = self.progress.handled;
            self.heard.push_front(Message { n, text, content: Content::Text, chosen: None, is_unclear: false, fact: None });
        } else if let Some(message) = self.heard.front().cloned() {
            return self.take_message(&message, modes);
        } else if let Some(form) = self.queue_form().filter(|_| has_begun && !self.is_guiding() && self.answer == 0) {
            self.offer_form(form.name(), "", modes);
        } else if let Some(greeting) = self.greeting.take_if(|_| self.is_back) {
            self.say(greeting, None);
        } else {
            return Some(Wants::Nothing);
        }
        None
    }

    pub(super) fn wait(&mut self) -> u32 {
        self.questions += 1;
        self.asked = Asked::Waits(self.questions);
        self.questions
    }

    /// Whether it overtakes whatever was asked before it.
    fn is_urgent(&self, message: &Message) -> bool {
        let signals = Signals::of(&message.text);
        let is_danger = signals.topics.iter().any(|topic| matches!(topic, Topic::Danger | Topic::SelfHarm));
        // A form first takes the answers before a wish for a person, because they set the priority.
        let can_wait = self.progress.form.is_some() && self.asked == Asked::No && self.heard.front() != Some(message);
        let is_own_words = !message.is_label() && (message.fact.is_none() || !message.is_card());
        is_own_words && (signals.wants_person && !can_wait || is_danger || self.forms().alarmed_by(&message.text).is_some())
    }

    fn interrupt(&mut self, at: usize) {
        (self.asked, self.tries_subject, self.progress.call, self.preface) = (Asked::No, false, None, None);
        (0..at).for_each(|_| self.recall());
        let text = self.pop();
        if self.progress.form.is_some() {
            self.interrupt_form(&text);
        } else if let Some(form) = self.forms().alarmed_by(&text).cloned().or_else(|| self.queue_form()) {
            self.start_form(form.name(), &text);
        } else if let Some(turn) = self.begun().listen(&text) {
            self.turn(turn);
        }
    }

    fn take_message(&mut self, message: &Message, modes: &Modes) -> Option<Wants> {
        let has_services = self.services.is_some();
        match message.content {
            Content::Picture(file) if has_services => {
                return Some(Wants::Job(self.wait(), Job::Describe { file, is_chinese: self.is_chinese() }));
            }
            Content::Voice if has_services => return Some(self.await_transcript(message.n)),
            Content::MayConfirm if has_services => return Some(Wants::Job(self.wait(), Job::Confirmation(message.n))),
            _ if self.progress.form.is_some() => {
                self.pop();
                self.answer_form(message);
            }
            Content::Picture(_) | Content::Voice | Content::File => {
                self.pop();
                self.hand_over(HandOverReason::Picture);
            }
            // A letter's attachments are logged after its text.
            _ if self.is_mail() && has_services && self.paused_after != message.n => {
                self.paused_after = message.n;
                return Some(Wants::Job(self.wait(), Job::Pause(None)));
            }
            _ => return self.take_text(message, modes),
        }
        None
    }

    fn take_text(&mut self, message: &Message, modes: &Modes) -> Option<Wants> {
        let (text, signals) = (message.text.as_str(), Signals::of(&message.text));
        let is_calm = message.is_calm();
        if let Some(call) = self.progress.call.take().filter(|_| is_calm) {
            self.answer_argument(call, message);
            return None;
        }
        if self.take_verdict(message) {
            return None;
        }
        match &message.chosen {
            Some(Chosen::Stale) => {
                self.recall();
                self.tell(TurnKind::Courtesy, self.pick(CLOSED), None);
                return None;
            }
            Some(Chosen::Exactly(choices, at) | Chosen::Probably(choices, at))
                if is_calm && self.services.is_some() && choices.context["entries"].is_array() =>
            {
                self.begun().recall(&choices.options[*at]);
                if let Some(key) = choices.context["entries"][*at].as_str() {
                    return Some(Wants::Job(self.wait(), Job::Entry(key.to_owned())));
                }
                self.unsure(&[]);
                return None;
            }
            Some(Chosen::Other(choices)) if Formula::of(text) == Some(Formula::Yes) => {
                if let Some([Value::String(key)]) = choices.context["entries"].as_array().map(Vec::as_slice) {
                    self.begun().recall(&choices.options[0]);
                    return Some(Wants::Job(self.wait(), Job::Entry(key.clone())));
                }
            }
            _ => {}
        }
        let has_attachment = self.heard.get(1).is_some_and(|next| next.text.is_empty());
        let needs_person = self.is_mail() && (message.is_unclear || has_attachment || letter::has_several_matters(text));
        let may_start = is_calm && !needs_person;
        let has_topic = signals.topics.iter().next().is_some();
        // A question about returns is not yet a wish to return something.
        let is_trigger = may_start && !message.is_card() && (has_topic || !has_question_word(text));
        if let Some(form) = self.queue_form().or_else(|| self.forms().started_by(text).filter(|_| is_trigger).cloned()) {
            self.recall();
            self.offer_form(form.name(), text, modes);
            return None;
        }
        if let Some(formula) = self.formula(message).filter(|_| !needs_person) {
            return self.take_formula(message, formula);
        }
        if may_start && self.repeat_read(text) {
            return None;
        }
        if may_start && self.services.is_some() && has_topic {
            return Some(Wants::Job(self.wait(), Job::Action(text.to_owned())));
        }
        if self.announce_look_up(message.n) {
            return None;
        }
        self.look_up(message, needs_person)
    }

    fn look_up(&mut self, message: &Message, needs_person: bool) -> Option<Wants> {
        let (text, is_letter) = (message.text.as_str(), self.mail_is_automatic.is_some());
        let quoted = if message.content == Content::Description { self.quoted(message) } else { text.to_owned() };
        let turn = if self.tries_subject { None } else { self.begun().listen(&quoted) };
        let turn = turn.filter(|turn| !needs_person || !matches!(turn, Turn::End { .. }));
        if let Some(turn) = turn.or_else(|| needs_person.then(|| self.begun().give_up(Reason::Misses))) {
            self.pop();
            self.turn(turn);
            return None;
        }
        let before = self.lines.iter().filter(|(n, line)| *n < message.n || line.by == Speaker::Agent);
        let before = before.map(|(_, line)| line.clone()).collect();
        let text = letter::without_subject(text).filter(|_| is_letter && !self.tries_subject).unwrap_or(text).to_owned();
        Some(Wants::Question(self.wait(), Question { text, before }))
    }

    fn take_output(&mut self, output: Output, modes: &Modes) -> Option<Wants> {
        if let (Output::Unsure(entries), Some(message)) = (&output, self.heard.front().cloned())
            && self.may_go_on(&message)
            && message.content != Content::Description
            && !message.is_label()
            && !message.is_menu_click()
            && Act::of(&message.text) == Act::Remark
            && !self.absorb_small_talk()
        {
            return self.await_rest(&message, Some(entries.clone()));
        }
        self.use_output(output, modes);
        None
    }

    fn use_output(&mut self, output: Output, modes: &Modes) {
        let oldest = self.heard.front().map(|message| message.text.clone()).unwrap_or_default();
        let has_subject = letter::without_subject(&oldest).is_some();
        let is_missed_letter = self.mail_is_automatic.is_some() && matches!(output, Output::Unsure(_));
        self.tries_subject = is_missed_letter && has_subject && !self.tries_subject;
        match output {
            Output::Tool(outcome) => self.after_tool(outcome),
            Output::Failed if self.progress.form.is_some() && self.progress.call.is_some() => self.resume_form(Event::ToolFailed),
            Output::Failed => {
                self.pop();
                self.hand_over(HandOver::Failure.into());
            }
            _ if self.tries_subject || self.heard.is_empty() => {}
            Output::Paused => {}
            Output::HandOver(reason) => self.give_up_on_oldest(reason),
            // The customer may be taking the request back, and only a person can stop it.
            Output::Unsure(_) | Output::PartOfAnswer(..) | Output::LooseAction(_) if self.awaits_approval() => {
                self.give_up_on_oldest(Reason::Misses);
            }
            Output::LooseAction(entry) => self.use_output(Output::Answer(entry.found, entry.action), modes),
            Output::Unsure(entries) => match self.forms().started_by(&oldest).cloned() {
                Some(form) => {
                    self.pop();
                    self.offer_form(form.name(), &oldest, modes);
                }
                // Nobody rephrases a letter.
                None if is_missed_letter => self.give_up_on_oldest(Reason::Misses),
                None if self.heard.front().is_some_and(Message::is_menu_click) => self.give_up_on_oldest(Reason::Asked),
                None if self.status == Status::Answered && self.services.is_some() && Act::of(&oldest) == Act::Satisfied => {
                    self.ask_whether_solved()
                }
                None => self.unsure(&entries),
            },
            Output::Answer(_, None) if self.is_mail() && letter::asks_for_action(&oldest) => self.give_up_on_oldest(Reason::Misses),
            Output::Answer(found, None) if self.is_repeated(&found) => {
                let text = self.pop();
                match self.begun().miss(&text) {
                    Turn::Say { .. } => self.tell(TurnKind::Miss, &found.text, None),
                    turn => self.turn(turn),
                }
            }
            Output::Answer(mut found, action) => {
                let text = self.pop();
                if action.is_none() {
                    found.text = self.with_remark(found.text);
                }
                self.act(&text, found, action, &Map::new(), modes);
            }
            Output::PartOfAnswer(..) if self.is_mail() => self.give_up_on_oldest(Reason::Misses),
            Output::PartOfAnswer(entry, rest) => self.answer_part(entry, rest, modes),
            Output::Proposal(act, all) => {
                let text = self.pop();
                if let Some(strictest) = all.into_iter().max_by_key(|found| modes.of(found)) {
                    self.act(
                        &text,
                        Found { text: String::new(), ..strictest },
                        Some(Action::Tool(act.name)),
                        &act.arguments,
                        modes,
                    );
                }
            }
            Output::Action(entry) => {
                let text = self.pop();
                if let Some(entry) = entry {
                    self.begun().recall(&text);
                    self.act(&text, entry.found, entry.action, &Map::new(), modes);
                } else if let Some(turn) = self.begun().listen(&text) {
                    self.turn(turn);
                }
            }
            Output::NoTranscript => self.miss_transcript(),
            Output::Description(None) => self.heard[0].content = Content::File,
            Output::Description(Some(text)) => {
                let n = self.heard[0].n;
                let note = self.note(Annotation::Picture, json!({ "of": n, "summary": { "en": text, "zh": text } }).to_string());
                self.deeds.push_back(Deed::Note(Note { based_on: n, ..note }));
                self.set_description(n.into(), &text);
            }
            Output::Confirmation(None) => self.heard[0].content = Content::Text,
            Output::Confirmation(Some(outcome)) => {
                self.pop();
                self.after_confirmation(outcome);
            }
        }
    }

    /// An answer may not cover a statement that was taken for its background.
    pub(super) fn with_remark(&mut self, answer: String) -> String {
        let Some(remark) = self.remark.take() else { return answer };
        let remark = escape_markdown(&remark.chars().take(LABEL_CHARS_MAX).collect::<String>());
        format!("{answer}\n{}", self.pick(ABOUT_REMARK).replace("TEXT", &remark))
    }

    /// Answers one matter of the oldest message. The rest gets a turn of its own.
    fn answer_part(&mut self, FaqAnswer { mut found, action, .. }: FaqAnswer, rest: String, modes: &Modes) {
        let n = self.heard[0].n;
        let text = self.pop();
        let tool = if let Some(Action::Tool(name)) = &action { self.tool(name) } else { None };
        if tool.as_ref().is_some_and(|tool| !tool.is_write) {
            self.deferred.push(rest);
        } else if tool.is_some() && !is_question(&rest) {
            self.begun().recall(&text);
            return self.hand_over(HandOverReason::Tool);
        } else if action.is_some() {
            // The tool or the form would take the rest for an answer to its question.
            let hint = self.one_at_a_time(&format!("“{}”", rest.chars().take(LABEL_CHARS_MAX).collect::<String>()));
            found.text = format!("{}\n{hint}", found.text).trim_start().to_owned();
        } else {
            // Two replies to one message can be told apart after a restart only by their checkpoints.
            self.keeps_progress = true;
            self.heard.push_front(Message { n, text: rest, content: Content::Text, chosen: None, is_unclear: false, fact: None });
        }
        self.act(&text, found, action, &Map::new(), modes);
    }

    fn give_up_on_oldest(&mut self, reason: Reason) {
        self.pop();
        let turn = self.begun().give_up(reason);
        self.turn(turn);
    }

    /// A customer who gets the last answer again was not helped by it.
    fn is_repeated(&self, found: &Found) -> bool {
        !found.text.is_empty()
            && self.last_said().strip_suffix(&found.text).is_some_and(|before| before.is_empty() || before.ends_with('\n'))
    }

    /// A form that no entry starts has the mode of its own name.
    fn offer_form(&mut self, name: &str, opening: &str, modes: &Modes) {
        self.forms_run.insert(name.to_owned());
        let found = Found { text: String::new(), source: Some(name.to_owned()), intent: None, mode: Mode::Alone };
        self.act(opening, found, Some(Action::Form(name.to_owned())), &Map::new(), modes);
    }

    /// Says an answer or starts its action, if its mode allows.
    fn act(&mut self, text: &str, found: Found, action: Option<Action>, arguments: &Map<String, Value>, modes: &Modes) {
        let mode = if action.is_some() && self.services.is_none() { Mode::Person } else { modes.of(&found) };
        let preface = Some(found.text.clone()).filter(|text| !text.is_empty());
        let turn = self.begun().reply(text, Some(Found { mode, ..found }));
        let Turn::Say { text: answer, .. } = turn else { return self.turn(turn) };
        let Some(action) = action else { return self.tell(TurnKind::Answer, without_label(&answer), None) };
        self.preface = preface;
        match action {
            Action::Form(name) => self.start_form(&name, text),
            Action::Tool(name) => self.start_tool(name, arguments, text),
        }
    }

    /// Counts a miss, and offers the entries in place of asking for other words.
    pub(super) fn unsure(&mut self, entries: &[FaqAnswer]) {
        let is_label = self.heard.front().is_some_and(Message::is_label);
        let text = self.pop();
        let turn = self.begun().miss(if is_label { "" } else { &text });
        let asks_again = matches!(&turn, Turn::Say { text, .. } if text.ends_with(self.pick(NOT_SURE)));
        if entries.is_empty() || !asks_again || self.services.is_none() {
            return self.turn(turn);
        }
        let titles = entries.iter().map(|entry| entry.title.chars().take(LABEL_CHARS_MAX).collect::<String>());
        let keys: Vec<_> = entries.iter().map(|entry| &entry.key).collect();
        let choices = Choices::new(titles.chain([self.pick(NONE_OF_THESE).to_owned()]), json!({ "entries": keys }));
        self.tell(TurnKind::Miss, self.pick(DID_YOU_MEAN), Some(choices));
    }
}
