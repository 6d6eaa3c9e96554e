//! An AI agent's choices on a call: each is announced with its key, and a key is logged as a reply to that very question.

use super::Call;
use crate::settings::Language;
use tidegate_channels::item::choice_labels;
use tidegate_channels::{Markup, render_markdown};
use tidegate_model::SeatId;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

#[derive(Default)]
pub(super) struct State {
    /// The labels for the next message.
    announced: Vec<String>,
    open: Option<Question>,
}

struct Question {
    n: u32,
    labels: Vec<String>,
    /// The speaker's number for the words before the list. Keys count once those are over, so a key pressed twice confirms nothing.
    spoken_as: u32,
}

impl State {
    pub(super) fn read(&mut self, item: &TranscriptItem) {
        match item.item {
            Item::Annotated { kind: Annotation::Choices } => self.announced = choice_labels(item),
            Item::FromCustomer | Item::FileFromCustomer | Item::FromSeat { .. } => self.open = None,
            Item::Transferred | Item::Ended { .. } => *self = Self::default(),
            _ => {}
        }
    }

    /// The question's number and the label behind a key, once the speaker has finished number `finished`.
    fn press(&mut self, key: char, finished: u32) -> Option<(u32, String)> {
        let index = key.to_digit(10)?.checked_sub(1)? as usize;
        let mut question = self.open.take_if(|open| open.spoken_as <= finished && index < open.labels.len())?;
        Some((question.n, question.labels.swap_remove(index)))
    }
}

impl Call {
    pub(super) fn speak_message(&mut self, seat: SeatId, n: u32, text: &str) {
        let labels = std::mem::take(&mut self.choices.announced);
        let question = text.rsplit_once("\n1. ").filter(|(_, list)| list.split('\n').count() == labels.len());
        let lead = render_markdown(question.map_or(text, |(question, _)| question), Markup::Speech);
        let hint = self.form.hint(question.is_some()).filter(|_| !self.is_web);
        for part in std::iter::once(&*lead).chain(hint) {
            self.speak(seat, part);
            self.form.keep(part, question.is_some());
        }
        let speaker = self.assistant().filter(|(_, own, _)| *own == seat && question.is_some());
        let Some(spoken_as) = speaker.map(|(_, _, speaker)| speaker.last_number()) else { return };
        // A call from the web chat has buttons instead of keys.
        let list = spoken(&labels, if self.is_web { 0 } else { 9 }, self.language);
        self.speak(seat, &list);
        self.form.keep(&list, true);
        self.choices.open = Some(Question { n, labels, spoken_as });
    }

    pub(super) async fn choose_by_key(&mut self, key: char) {
        let finished = self.assistant().map(|(_, _, speaker)| speaker.finished_number());
        let Some((to, label)) = finished.and_then(|finished| self.choices.press(key, finished)) else { return };
        self.interrupt().await;
        if self.log.inbound(InboundAct::Reply { to, body: label.as_bytes() }).await.is_err() {
            self.line.health.note("a caller's choice could not be logged");
        }
    }
}

pub(super) fn spoken(labels: &[String], keys: usize, language: Language) -> String {
    let line = |(number, label): (usize, &String)| match (number <= keys, language == Language::Zh) {
        (true, true) => format!("{}，请按{number}。", label.trim_end_matches(['。', '？', '！'])),
        (true, false) => format!("Press {number} for: {label}"),
        (false, _) => format!("{number}: {label}"),
    };
    (1..).zip(labels).map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_counts_once_and_only_after_its_question_was_spoken() {
        let labels = vec!["Confirm".to_owned(), "Cancel".to_owned()];
        assert_eq!(spoken(&labels, 1, Language::En), "Press 1 for: Confirm\n2: Cancel");
        let mut state = State { announced: Vec::new(), open: Some(Question { n: 7, labels, spoken_as: 3 }) };
        for (key, finished) in [('1', 2), ('0', 3), ('3', 3), ('#', 3)] {
            assert_eq!(state.press(key, finished), None, "{key}");
        }
        assert_eq!([state.press('2', 3), state.press('2', 4)], [Some((7, "Cancel".to_owned())), None]);
    }
}
