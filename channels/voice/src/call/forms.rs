//! A guided form on a call: numbers from the keypad, and hand-overs that keep its answers and its priority.
//!
//! [`State`] follows the checkpoints that the AI agent logs before its messages.

use super::{Call, Step};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_answers::internal::form::{self, Ending};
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
const KEYS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct State {
    running: Option<form::State>,
    /// The queue and the class of a form that has ended, until its hand-over.
    route: [Option<String>; 2],
    /// The keys so far, while a question takes digits.
    digits: Option<String>,
    pressed_at: Option<Instant>,
    has_asked_for_person: bool,
}

/// What the caller's keys mean.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Keyed {
    Nothing,
    Digit,
    Number(String),
    Choice(char),
    Person,
}

impl State {
    pub(super) fn read(&mut self, item: &TranscriptItem) {
        match item.item {
            Item::Annotated { kind: Annotation::Form } => {
                let body: Value = serde_json::from_slice(&item.body).unwrap_or_default();
                if let Some(progress) = body.get("progress") {
                    self.running = serde_json::from_value(progress["form"].clone()).ok();
                    self.route = ["queue", "class"].map(|key| progress["route"][key].as_str().map(str::to_owned));
                }
            }
            Item::FromSeat { .. } => self.digits = self.running.as_ref().is_some_and(form::State::awaits_digits).then(String::new),
            Item::Transferred | Item::Ended { .. } => *self = Self::default(),
            _ => {}
        }
    }

    /// What to say after a question that takes digits.
    pub(super) fn hint(&self) -> Option<&'static str> {
        let state = self.running.as_ref().filter(|state| state.awaits_digits())?;
        Some(if state.is_chinese() {
            "也可以按键输入，以井号键结束。"
        } else {
            "You can also key it in, then press hash."
        })
    }

    pub(super) fn press(&mut self, key: char, now: Instant) -> Keyed {
        let is_repeat = self.pressed_at.replace(now).is_some_and(|last| now < last + REPEAT);
        let Some(digits) = &mut self.digits else { return if key == '0' { Keyed::Person } else { Keyed::Choice(key) } };
        if digits.is_empty() && (is_repeat || key == '#') {
            return Keyed::Nothing;
        }
        if key == '#' {
            self.pressed_at = None;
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

    async fn log_keys(&self, text: &str) {
        if self.log.event(CallEvent::Speech, SeatId::NONE, text).await.is_err() {
            self.line.health.note("a caller's keys could not be logged");
        }
    }

    /// Logs the answers of a running form for staff, and returns the queue and the class that they justify.
    pub(super) async fn leave_form(&self, why: HandOver) -> [Option<String>; 2] {
        let Some(state) = &self.form.running else { return self.form.route.clone() };
        let outcome = state.unfinished(if why == HandOver::Asked { Ending::Person } else { Ending::Interrupted }, "");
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
        let file = "title = 't'\nquestion = [{ id = 'a', type = 'number', ask = 'Age?' }]\n[[rule]]";
        let context = form::Context { now_ms: 0, is_spoken: true, has_files: false };
        let (running, _) = form::Form::read("form", file.as_bytes()).expect("a form").start("", false, context);
        let (mut state, body) = (State::default(), json!({ "progress": { "form": running } }).to_string());
        for item in [Item::Annotated { kind: Annotation::Form }, Item::FromSeat { seat: SeatId(1) }] {
            state.read(&TranscriptItem { n: 1, at: Timestamp(0), item, body: body.as_bytes().into() });
        }
        state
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
