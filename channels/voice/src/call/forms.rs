//! A guided form on a call: the keypad, silence, and hand-overs that keep its answers and its priority.
//!
//! [`State`] follows the checkpoints that the AI agent logs before its messages.

use super::{Call, Step};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_answers::form;
use tidegate_answers::form::Ending;
use tidegate_model::SeatId;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::input::InboundAct;
use tidegate_model::output::{HandOver, Item};
use tidegate_model::port::TranscriptItem;
use tokio::time::Instant;

/// Ends a number, as # does.
const PAUSE: Duration = Duration::from_secs(3);
/// A key this soon after one for an earlier question begins no number.
const REPEAT: Duration = Duration::from_secs(1);
/// After this much silence a question is repeated, and after as much again a person takes over.
const SILENCE: Duration = Duration::from_secs(8);
/// Time for an utterance and its transcription.
const UTTERANCE: Duration = Duration::from_secs(30);
const KEYS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct State {
    running: Option<form::State>,
    /// The queue and the class of a form that has ended, until its hand-over.
    route: [Option<String>; 2],
    /// The keys so far, while a question takes digits.
    digits: Option<String>,
    pressed_at: Option<Instant>,
    /// When # last ended an answer.
    hash_at: Option<Instant>,
    has_asked_for_person: bool,
    /// The contact has had a form. It outlasts a transfer.
    pub(super) has_run: bool,
    open: Option<Question>,
}

/// The form's question that the caller has yet to answer.
#[derive(Default)]
struct Question {
    /// What was said, in order to repeat it.
    texts: Vec<String>,
    has_choices: bool,
    silent_at: Option<Instant>,
    silences: u8,
}

/// What the caller's keys, or their silence, mean.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Keyed {
    Nothing,
    Digit,
    Number(String),
    Choice(char),
    Person,
    Skip,
    /// The key cannot answer this question.
    Unfit,
    Repeat,
    Silent,
}

impl State {
    pub(super) fn read(&mut self, item: &TranscriptItem) {
        match item.item {
            Item::Annotated { kind: Annotation::Form } => {
                let body: Value = serde_json::from_slice(&item.body).unwrap_or_default();
                self.has_run |= body.get("ending").is_some();
                if let Some(progress) = body.get("progress") {
                    self.running = serde_json::from_value(progress["form"].clone()).ok();
                    self.route = ["queue", "class"].map(|key| progress["route"][key].as_str().map(str::to_owned));
                }
            }
            Item::FromSeat { .. } => {
                self.digits = self.running.as_ref().is_some_and(form::State::awaits_digits).then(String::new);
                self.open = self.running.as_ref().filter(|state| !state.awaits_tool()).map(|_| Question::default());
            }
            Item::FromCustomer => self.hear_speech(Instant::now()),
            Item::Transferred => *self = Self { has_run: self.has_run, ..Self::default() },
            Item::Ended { .. } => *self = Self::default(),
            _ => {}
        }
    }

    fn pick(&self, english: &'static str, chinese: &'static str) -> &'static str {
        if self.running.as_ref().is_some_and(form::State::is_chinese) { chinese } else { english }
    }

    /// What the keypad can do at the open question, apart from its choices.
    pub(super) fn hint(&self, has_choices: bool) -> Option<&'static str> {
        let state = self.running.as_ref().filter(|_| self.open.is_some())?;
        Some(match (state.awaits_digits(), state.can_skip()) {
            (true, false) => self.pick("You can also key it in, then press hash.", "也可以按键输入，以井号键结束。"),
            (true, true) => self.pick(
                "You can also key it in, then press hash. To skip, press only hash.",
                "也可以按键输入，以井号键结束。跳过请直接按井号键。",
            ),
            (false, false) if has_choices => return None,
            (false, true) if has_choices => self.pick("Press hash to skip.", "跳过请按井号键。"),
            (false, false) => self.pick("Say your answer, or press 0 for a person.", "请说出答案，转人工请按0。"),
            (false, true) => self
                .pick("Say your answer, press hash to skip, or press 0 for a person.", "请说出答案，跳过请按井号键，转人工请按0。"),
        })
    }

    /// Keeps a part of the open question, as it is spoken.
    pub(super) fn keep(&mut self, text: &str, has_choices: bool) {
        if let Some(open) = &mut self.open {
            open.texts.push(text.to_owned());
            open.has_choices = has_choices;
        }
    }

    pub(super) fn hear_speech(&mut self, now: Instant) {
        if let Some(open) = &mut self.open {
            open.silent_at = Some(now + UTTERANCE);
        }
    }

    /// Silence counts only while it is the caller's turn.
    pub(super) fn wait(&mut self, now: Instant, is_callers_turn: bool) -> Keyed {
        let Some(open) = &mut self.open else { return Keyed::Nothing };
        if !is_callers_turn || self.digits.as_ref().is_some_and(|digits| !digits.is_empty()) {
            open.silent_at = None;
        }
        if now < *open.silent_at.get_or_insert(now + SILENCE) {
            return Keyed::Nothing;
        }
        (open.silent_at, open.silences) = (None, open.silences.saturating_add(1));
        if open.silences == 1 { Keyed::Repeat } else { Keyed::Silent }
    }

    pub(super) fn press(&mut self, key: char, now: Instant) -> Keyed {
        let is_repeat = self.pressed_at.replace(now).is_some_and(|last| now < last + REPEAT);
        if let Some(open) = &self.open {
            if key == '#' && self.digits.as_ref().is_none_or(String::is_empty) {
                if is_repeat || self.hash_at.is_some_and(|last| now < last + REPEAT) {
                    return Keyed::Nothing;
                } else if !self.running.as_ref().is_some_and(form::State::can_skip) {
                    return Keyed::Unfit;
                }
                (self.open, self.digits) = (None, None);
                return Keyed::Skip;
            } else if key != '0' && self.digits.is_none() && !open.has_choices {
                return Keyed::Unfit;
            }
        }
        let Some(digits) = &mut self.digits else { return if key == '0' { Keyed::Person } else { Keyed::Choice(key) } };
        if digits.is_empty() && (is_repeat || key == '#') {
            return Keyed::Nothing;
        }
        if key == '#' {
            (self.pressed_at, self.hash_at) = (None, Some(now));
            return self.digits.take().map_or(Keyed::Nothing, Keyed::Number);
        }
        if digits.len() < KEYS_MAX {
            digits.push(if key == '*' { '.' } else { key });
        }
        Keyed::Digit
    }

    /// Zero needs its #, so that a wish for a person is never taken for a score of 0.
    pub(super) fn tick(&mut self, now: Instant) -> Keyed {
        let is_due = self.pressed_at.is_some_and(|last| last + PAUSE <= now);
        match self.digits.take_if(|digits| is_due && !digits.is_empty()) {
            Some(digits) if digits.bytes().all(|digit| digit == b'0') => Keyed::Person,
            Some(digits) => Keyed::Number(digits),
            None => Keyed::Nothing,
        }
    }
}

impl Call {
    pub(super) async fn on_keyed(&mut self, keyed: Keyed) -> Step {
        let Some(agent) = self.parties.iter().map(|party| party.agent).find(|agent| agent.has_accepted && agent.is_ai) else {
            return Ok(());
        };
        match keyed {
            Keyed::Nothing => {}
            Keyed::Digit => self.interrupt().await,
            Keyed::Number(digits) => self.log_keys(&digits).await,
            Keyed::Choice(key) => self.choose_by_key(key).await,
            Keyed::Skip => {
                self.interrupt().await;
                self.log_keys(self.form.pick("skip", "跳过")).await;
            }
            Keyed::Unfit | Keyed::Repeat => {
                let open = self.form.open.as_ref().filter(|_| !self.is_assistant_speaking());
                for text in open.map(|open| open.texts.clone()).unwrap_or_default() {
                    self.speak(agent.seat, &text);
                }
            }
            Keyed::Silent => {
                self.speak(agent.seat, self.form.pick("I am passing you to a person.", "正在为您转接人工。"));
                self.hand_over(agent, None, HandOver::Failure).await?;
            }
            Keyed::Person => {
                self.interrupt().await;
                // The AI agent ends its form, after any answer that it has yet to read. A second press does not wait for it.
                match self.form.running.as_ref().map(form::State::is_chinese) {
                    Some(is_chinese) if !self.form.has_asked_for_person => {
                        self.form.has_asked_for_person = true;
                        self.log_keys(if is_chinese { "转人工" } else { "agent" }).await;
                    }
                    _ => self.hand_over(agent, None, HandOver::Asked).await?,
                }
            }
        }
        Ok(())
    }

    /// An AI agent may ask a form's first question before any word of the caller has shown a language.
    pub(super) async fn log_language(&self) {
        let body = json!({ "language": self.language }).to_string();
        if self.log.inbound(InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() }).await.is_err() {
            self.line.health.note("a call's language could not be logged");
        }
    }

    async fn log_keys(&self, text: &str) {
        if self.log.event(CallEvent::Speech, SeatId::NONE, text).await.is_err() {
            self.line.health.note("a caller's keys could not be logged");
        }
    }

    /// Logs the answers of a running form for staff, and returns the queue and the class that they justify.
    pub(super) async fn leave_form(&self, why: HandOver) -> [Option<String>; 2] {
        let Some(state) = &self.form.running else { return self.form.route.clone() };
        let ending = match &self.form.open {
            _ if why == HandOver::Asked => Ending::Person,
            Some(open) if open.silences > 1 => Ending::Silence,
            _ => Ending::Interrupted,
        };
        let outcome = state.unfinished(ending, "");
        let body = json!({ "form": state.form(), "ending": outcome.ending, "summary": outcome.summary }).to_string();
        if self.log.inbound(InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() }).await.is_err() {
            self.line.health.note("a form's summary could not be logged");
        }
        [outcome.queue, outcome.class]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::Timestamp;

    fn at_number_question() -> State {
        at_question("type = 'number'")
    }

    fn at_question(keys: &str) -> State {
        let file = format!("title = 't'\nquestion = [{{ id = 'a', ask = 'Age?', {keys} }}]\n[[rule]]");
        let context = form::Context { now_ms: 0, is_spoken: true, has_files: false };
        let (running, _) = form::Form::read("form", file.as_bytes()).expect("a form").start("", false, context);
        let (mut state, body) = (State::default(), json!({ "progress": { "form": running } }).to_string());
        for item in [Item::Annotated { kind: Annotation::Form }, Item::FromSeat { seat: SeatId(1) }] {
            state.read(&TranscriptItem { n: 1, at: Timestamp(0), item, body: body.as_bytes().into() });
        }
        state
    }

    #[test]
    fn hash_skips_only_an_optional_question() {
        let now = Instant::now();
        for kind in ["number", "date", "text"] {
            let mut state = at_question(&format!("type = '{kind}', optional = true"));
            assert!(state.hint(false).is_some_and(|hint| hint.contains("skip")), "{kind}");
            assert_eq!(state.press('#', now), Keyed::Skip);
            assert_ne!(state.press('#', now + PAUSE), Keyed::Skip);
            assert_eq!(at_question(&format!("type = '{kind}'")).press('#', now), Keyed::Unfit);
        }
        assert_eq!(['3', '0'].map(|key| at_question("type = 'date'").press(key, now)), [Keyed::Unfit, Keyed::Person]);
    }

    #[test]
    fn silence_repeats_the_question_and_then_hands_over() {
        let (mut state, now) = (at_number_question(), Instant::now());
        let meant =
            [(0, false), (1, false), (2, true), (3, false), (4, true)].map(|(at, is_turn)| state.wait(now + SILENCE * at, is_turn));
        assert_eq!(meant, [Keyed::Nothing, Keyed::Nothing, Keyed::Repeat, Keyed::Nothing, Keyed::Silent]);
    }

    #[test]
    fn a_keyed_number_ends_with_hash_or_a_pause() {
        let (now, number) = (Instant::now(), |digits: &str| Keyed::Number(digits.to_owned()));
        for (keys, expected) in
            [("10#", number("10")), ("80", number("80")), ("38*5#", number("38.5")), ("0#", number("0")), ("0", Keyed::Person)]
        {
            let mut state = at_number_question();
            let mut meant: Vec<_> = keys.chars().map(|key| state.press(key, now)).collect();
            assert_eq!(state.tick(now), Keyed::Nothing);
            meant.push(state.tick(now + PAUSE));
            meant.retain(|keyed| !matches!(keyed, Keyed::Nothing | Keyed::Digit));
            assert_eq!(meant, [expected], "{keys}");
        }
        assert_eq!(State { pressed_at: Some(now), ..at_number_question() }.press('2', now), Keyed::Nothing);
        assert_eq!(State::default().press('0', now), Keyed::Person);
    }
}
