//! The outcome of a write that did not reach its customer, because the provider's reply window had closed. It is told when they write again.

use super::Talk;
use super::status::TurnKind;
use crate::choices::escape_markdown;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::{HandOverReason, Item};
use tidegate_model::port::TranscriptItem;

/// The newest outcomes that are followed.
const NOTICES_MAX: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Notices(Vec<Notice>);

#[derive(Debug, Default)]
struct Notice {
    step_n: u32,
    is_done: bool,
    message_n: u32,
    text: String,
    is_undelivered: bool,
}

impl Notices {
    /// Takes each item of the transcript, in order.
    pub(super) fn read(&mut self, item: &TranscriptItem) {
        match item.item {
            Item::Annotated { kind: Annotation::ToolCall } => {
                let step = serde_json::from_slice::<serde_json::Value>(&item.body).unwrap_or_default();
                if let Some(state @ ("done" | "failed" | "rejected" | "expired" | "cancelled")) = step["state"].as_str() {
                    self.0.drain(..self.0.len().saturating_sub(NOTICES_MAX - 1));
                    self.0.push(Notice { step_n: item.n, is_done: state == "done", ..Notice::default() });
                }
            }
            Item::Explained { of, .. } => {
                for notice in self.0.iter_mut().filter(|notice| notice.step_n == of) {
                    notice.message_n = item.n;
                    notice.text = String::from_utf8_lossy(&item.body).into_owned();
                }
            }
            Item::Undelivered { n, .. } => self.0.iter_mut().for_each(|notice| notice.is_undelivered |= notice.message_n == n),
            // That is the repeat, or a person has taken the matter up.
            Item::FromSeat { .. } => self.0.retain(|notice| !notice.is_undelivered),
            _ => {}
        }
    }
}

impl Talk {
    /// Returns whether there were any. After bad news a person goes on, because the FAQ's usual answer would be wrong.
    pub(super) fn repeat_notices(&mut self) -> bool {
        let owed: Vec<_> = self.notices.0.extract_if(.., |notice| notice.is_undelivered).collect();
        if owed.is_empty() {
            return false;
        }
        // The checkpoint says that this message answers none of the customer's.
        self.keeps_progress = true;
        self.begun();
        let texts: Vec<_> = owed.iter().map(|notice| escape_markdown(&notice.text)).collect();
        self.tell(TurnKind::Courtesy, &texts.join("\n"), None);
        if owed.iter().any(|notice| !notice.is_done) {
            self.recall();
            self.hand_over(HandOverReason::Tool);
        }
        true
    }
}
