//! What each turn was, and whether the customer's last question has an answer. Both are logged after the turn's message.

use super::{Deed, Talk};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tidegate_answers::{ANYTHING_ELSE, GOODBYE, HOW_CAN_I_HELP, NO_ANSWER};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::HandOver;
use tidegate_model::port::TranscriptItem;

/// What the AI agent did in a turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum TurnKind {
    /// It answered, or did what was asked.
    Answer,
    /// It asked for something that it needs.
    Question,
    /// It only greeted, thanked or listened.
    Courtesy,
    /// It has begun to look for an answer.
    LookUp,
    /// It had no answer, or could not do what was asked.
    Miss,
}

/// The state of the customer's last question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    /// There is none, or it was withdrawn.
    #[default]
    NotAsked,
    /// It still needs an answer.
    Owed,
    Answered,
}

#[derive(Deserialize)]
struct LoggedTurn {
    status: Status,
    /// The customer's messages up to this number need no further reply.
    handled: u32,
}

impl TurnKind {
    /// For a message whose turn is not in the log, because it is older or a crash came between the two.
    pub(super) fn of_text(text: &str) -> Self {
        // Only the first sentence: the rest differs on a call, and with choices.
        if NO_ANSWER.iter().filter_map(|words| words.split(['.', '。']).next()).any(|start| text.contains(start)) {
            Self::Miss
        } else if [HOW_CAN_I_HELP, ANYTHING_ELSE, GOODBYE].as_flattened().iter().any(|words| text.ends_with(words)) {
            Self::Courtesy
        } else {
            Self::Answer
        }
    }
}

impl Status {
    pub(super) const fn after(self, kind: TurnKind) -> Self {
        match kind {
            TurnKind::Answer => Self::Answered,
            TurnKind::Question | TurnKind::Miss => Self::Owed,
            TurnKind::Courtesy | TurnKind::LookUp => self,
        }
    }
}

impl Talk {
    pub(super) fn log_turn(&mut self, kind: TurnKind) {
        let is_half_answered = self.heard.front().is_some_and(|rest| rest.n == self.progress.handled);
        self.status = if is_half_answered { Status::Owed } else { self.status.after(kind) };
        if self.logs_turns {
            let is_answered = self.status == Status::Answered && kind != TurnKind::LookUp;
            let annotation = if is_answered { Annotation::AiAnswered } else { Annotation::AiUnanswered };
            let body = json!({ "kind": kind, "status": self.status, "handled": self.progress.handled });
            self.deeds.push_back(Deed::Note(self.note(annotation, body.to_string())));
        }
    }

    /// Takes over a turn of an earlier run.
    pub(super) fn read_turn(&mut self, item: &TranscriptItem) {
        let Ok(LoggedTurn { status, handled }) = serde_json::from_slice(&item.body) else { return };
        while self.heard.front().is_some_and(|message| message.n <= handled) {
            self.recall();
        }
        self.status = status;
        self.is_doubted = false;
    }

    /// Keeps an earlier answer from counting if the customer leaves during this look-up. Returns whether it logs that now.
    pub(super) fn announce_look_up(&mut self, n: u32) -> bool {
        let is_due = self.logs_turns && self.status == Status::Answered && self.looked_up != n;
        if is_due {
            self.looked_up = n;
            self.log_turn(TurnKind::LookUp);
        }
        is_due
    }

    /// Whoever asks why they got an answer still needs one. The node explains it, and a second doubt brings a person.
    pub(super) fn take_doubt(&mut self) {
        self.is_doubted = false;
        match self.status {
            Status::Owed if !self.is_guiding() => self.hand_over(HandOver::Misses.into()),
            _ => self.log_turn(TurnKind::Miss),
        }
    }
}
