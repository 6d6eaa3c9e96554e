//! Messages that ask nothing: greetings, thanks, yes and no, cards, and the first parts of a burst.

use super::status::{Status, TurnKind};
use super::{Content, Deed, Message, Talk, Wants};
use crate::answering::FaqAnswer;
use crate::choices::{Choices, Chosen};
use crate::jobs::Job;
use crate::mind::Speaker;
use serde_json::json;
use tidegate_answers::dialogue::Turn;
use tidegate_answers::{ANYTHING_ELSE, Formula, GOODBYE, HOW_CAN_I_HELP};
use tidegate_model::output::HandOver;

const IS_IT_SOLVED: [&str; 2] = ["Is your problem solved?", "请问您的问题解决了吗？"];
const SOLVED: [&str; 2] = ["Problem solved", "已解决"];
const TO_A_PERSON: [&str; 2] = ["Talk to a person", "转人工"];

impl Talk {
    /// A message that seems satisfied ends nothing by itself.
    pub(super) fn ask_whether_solved(&mut self) {
        self.pop();
        let choices = Choices::new([SOLVED, TO_A_PERSON].map(|label| self.pick(label)), json!({ "is_solved": true }));
        self.tell(TurnKind::Question, self.pick(IS_IT_SOLVED), Some(choices));
    }

    /// Takes the reply to that question, if it is one of its buttons.
    pub(super) fn take_verdict(&mut self, message: &Message) -> bool {
        match &message.chosen {
            Some(Chosen::Exactly(choices, _)) if choices.context["is_solved"] == true => {
                let label = self.pop();
                let turn = self.begun().listen(&label);
                turn.into_iter().for_each(|turn| self.turn(turn));
                return true;
            }
            Some(Chosen::Other(choices)) if choices.context["is_solved"] == true => {
                if matches!(Formula::of(&message.text), Some(Formula::Yes | Formula::Thanks)) {
                    self.status = Status::Answered;
                }
            }
            _ => {}
        }
        false
    }

    /// What a message says, if that needs no look-up.
    pub(super) fn formula(&self, message: &Message) -> Option<Formula> {
        let is_reply =
            !self.has_offered_more() && self.status == Status::Answered && self.last_said().trim_end().ends_with(['?', '？']);
        match Formula::of(&message.text).filter(|_| message.content != Content::Description && !message.is_label()) {
            _ if message.is_card() => Some(Formula::Wordless),
            // It replies to a question in an answer, which only a language model can follow up.
            Some(Formula::Yes | Formula::No) if is_reply => None,
            Some(Formula::Solved) => None,
            formula => formula,
        }
    }

    pub(super) fn take_formula(&mut self, message: &Message, formula: Formula) -> Option<Wants> {
        if self.is_mail() && self.has_replied() {
            self.recall();
            // A letter of thanks gets no reply. Nobody writes one to say only hello or no.
            if matches!(formula, Formula::Thanks | Formula::Farewell) {
                self.log_turn(TurnKind::Courtesy);
                self.finish();
            } else {
                self.hand_over(HandOver::Misses.into());
            }
            return None;
        }
        if self.may_go_on(message) {
            return self.await_rest(message, None);
        }
        let has_offered_more = self.has_offered_more();
        if formula == Formula::No && !has_offered_more && self.has_replied() {
            self.begun().recall(&message.text);
            self.unsure(&[]);
            return None;
        }
        let words = match formula {
            _ if message.is_card() => HOW_CAN_I_HELP,
            Formula::No | Formula::Farewell | Formula::Solved => GOODBYE,
            Formula::Thanks | Formula::Wordless if has_offered_more => GOODBYE,
            Formula::Thanks => ANYTHING_ELSE,
            Formula::Yes | Formula::Wordless if self.status == Status::Answered && !has_offered_more => ANYTHING_ELSE,
            Formula::Greeting | Formula::Yes | Formula::Wordless => HOW_CAN_I_HELP,
        };
        self.recall();
        // This counts the turn, and hands over if the conversation has become long.
        match self.begun().reply("", None) {
            Turn::Say { .. } => self.tell(TurnKind::Courtesy, self.pick(words), None),
            turn => self.turn(turn),
        }
        None
    }

    /// Whether more of the same turn has come, or may still come. Only a logged turn can cover several messages.
    pub(super) fn may_go_on(&self, message: &Message) -> bool {
        self.logs_turns && !self.is_mail() && !self.is_on_call && (self.heard.len() > 1 || self.paused_after != message.n)
    }

    /// Lets the reply to the oldest message cover all later ones, if there are some and they are only small talk.
    pub(super) fn absorb_small_talk(&mut self) -> bool {
        let is_small_talk = |message: &Message| {
            matches!(message.content, Content::Text | Content::MayConfirm) && !message.is_card() && self.formula(message).is_some()
        };
        let last =
            self.heard.back().map(|last| last.n).filter(|_| self.heard.len() > 1 && self.heard.iter().skip(1).all(is_small_talk));
        if let Some(n) = last {
            self.heard.truncate(1);
            self.heard[0].n = n;
        }
        last.is_some()
    }

    /// Leaves the reply to the next message, or waits for one. `entries` are the choices that its look-up has found.
    pub(super) fn await_rest(&mut self, message: &Message, entries: Option<Vec<FaqAnswer>>) -> Option<Wants> {
        if self.heard.len() == 1 {
            self.paused_after = message.n;
            return Some(Wants::Job(self.wait(), Job::Pause(entries)));
        }
        if entries.is_some() {
            self.remark = Some(self.pop());
        } else {
            self.recall();
        }
        self.log_turn(TurnKind::Courtesy);
        None
    }

    /// Ends the contact without a claim that it was solved, unless a person can still give what is owed.
    pub(super) fn finish(&mut self) {
        let can_reach = self.is_mail() || self.visitor.has_address || self.has_address && !self.has_called;
        if self.status == Status::Owed && can_reach {
            self.hand_over(HandOver::Misses.into());
        } else {
            self.deeds.push_back(Deed::TimeOut);
        }
    }

    pub(super) fn last_said(&self) -> &str {
        self.lines.iter().rfind(|(_, line)| line.by == Speaker::Agent).map_or("", |(_, line)| &line.text)
    }

    fn has_offered_more(&self) -> bool {
        [ANYTHING_ELSE, GOODBYE].as_flattened().iter().any(|words| self.last_said().ends_with(words))
    }
}
