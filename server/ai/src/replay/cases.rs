//! Turns a transcript into the questions that an AI agent would have looked up.

use std::collections::VecDeque;
use tidegate_ai::essence;
use tidegate_ai::mind::{BEFORE_MAX, Line, Question, Speaker};
use tidegate_answers::dialogue::LABELS;
use tidegate_model::SeatId;
use tidegate_model::output::Item;

/// Begins the part of a provider's message that repeats an earlier one.
const QUOTE: &str = "\n[引用 quote] ";

/// A customer's message, with what was really said before it.
#[derive(Debug, PartialEq, Eq)]
pub struct Case {
    pub(super) question: Question,
    pub(super) is_mail: bool,
}

/// Reads the items of one contact, oldest first.
#[derive(Default)]
pub struct CaseReader {
    lines: VecDeque<Line>,
    is_mail: bool,
    /// The next message is a pressed button or an automatic e-mail.
    skips_next: bool,
}

impl Case {
    /// The first message of a chat.
    pub const fn alone(text: String) -> Self {
        Self { question: Question { text, before: Vec::new() }, is_mail: false }
    }
}

impl CaseReader {
    /// `text` is none for an item that has no body, or was erased.
    pub fn read(&mut self, item: &Item, text: Option<&str>) -> Option<Case> {
        match *item {
            Item::Mail { seat: SeatId::NONE, automatic } => (self.is_mail, self.skips_next) = (true, automatic),
            Item::InReplyTo { .. } => self.skips_next = true,
            Item::FromSeat { .. } => {
                let text = text?;
                self.remember(Speaker::Agent, LABELS.iter().find_map(|label| text.strip_prefix(label)).unwrap_or(text));
            }
            Item::FromCustomer => {
                let (is_skipped, text) = (std::mem::take(&mut self.skips_next), text?);
                let own = text.split_once(QUOTE).map_or(text, |(own, _)| own);
                let own = if self.is_mail { essence(own) } else { own.to_owned() };
                let question = Question { text: own, before: self.lines.iter().cloned().collect() };
                self.remember(Speaker::Customer, text);
                return (!is_skipped && !question.text.trim().is_empty()).then_some(Case { question, is_mail: self.is_mail });
            }
            _ => {}
        }
        None
    }

    fn remember(&mut self, by: Speaker, text: &str) {
        self.lines.push_back(Line { by, text: text.to_owned() });
        if self.lines.len() > BEFORE_MAX {
            self.lines.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_has_its_history_without_notes_and_a_button_is_no_question() {
        let (mut reader, seat) = (CaseReader::default(), SeatId(1));
        let items = [
            (Item::FromCustomer, None),
            (Item::FromSeat { seat }, Some("[Assistant] Which one?")),
            (Item::Whispered { seat }, Some("A note")),
            (Item::InReplyTo { n: 2 }, None),
            (Item::FromCustomer, Some("Delivery")),
        ];
        assert!(items.iter().all(|(item, text)| reader.read(item, *text).is_none()));
        let question = reader.read(&Item::FromCustomer, Some(&format!("And abroad?{QUOTE}Delivery"))).expect("a case").question;
        assert_eq!(question.text, "And abroad?");
        assert_eq!(Vec::from_iter(question.before.iter().map(|line| line.text.as_str())), ["Which one?", "Delivery"]);
    }
}
