//! [`ConversationReview`]: applies a quality team's rules to one running conversation, item by item.

use crate::overseer::{Alert, Heard, alert, heard};
use std::collections::BTreeSet;
use tidegate_answers::review::{Figures, Message, Reviewer, Watch};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ReasonName, SeatId, Timestamp};

/// The review of one conversation. Every call must bring the same reviewer.
#[derive(Debug)]
pub struct ConversationReview {
    watch: Watch,
    figures: Figures,
    read_up_to: u32,
    /// The alerts that the transcript has.
    flagged: BTreeSet<(ReasonName, [u32; 2])>,
}

impl ConversationReview {
    /// One that has read nothing.
    pub fn new(reviewer: &Reviewer) -> Self {
        Self { watch: Watch::new(reviewer), figures: Figures::new(reviewer), read_up_to: 0, flagged: BTreeSet::new() }
    }

    /// The newest item that was read; 0 for none.
    pub fn read_up_to(&self) -> u32 {
        self.read_up_to
    }

    /// Whether no item that was read names this alert.
    pub fn is_new(&self, alert: &Alert) -> bool {
        !self.flagged.contains(&(alert.rule, alert.shows))
    }

    /// What the next item shows to be wrong. An item that was read before shows nothing.
    pub fn read(&mut self, reviewer: &Reviewer, item: &TranscriptItem, is_machine: impl Fn(SeatId) -> bool) -> Vec<Alert> {
        if item.n <= self.read_up_to {
            return Vec::new();
        }
        self.read_up_to = item.n;
        if let Item::Flagged { rule, shows, .. } = item.item {
            self.flagged.insert((rule, shows));
        }
        let text = std::str::from_utf8(&item.body).unwrap_or_default();
        let findings = match heard(&item.item, is_machine) {
            Some(Heard::Message(side)) if !text.is_empty() => {
                self.watch.message(reviewer, &Message { number: item.n, at_ms: item.at.0, side, text }, &mut self.figures)
            }
            Some(Heard::AgentCame) => {
                self.watch.agent_came(item.at.0);
                Vec::new()
            }
            Some(Heard::Ended) => {
                std::mem::replace(&mut self.watch, Watch::new(reviewer)).end(reviewer, item.at.0, &mut self.figures)
            }
            _ => Vec::new(),
        };
        findings.iter().map(|finding| alert(reviewer, finding)).collect()
    }

    /// What is overdue, once every item up to `now` has been read.
    pub fn tick(&mut self, reviewer: &Reviewer, now: Timestamp) -> Vec<Alert> {
        self.watch.tick(reviewer, now.0, &mut self.figures).iter().map(|finding| alert(reviewer, finding)).collect()
    }

    /// When something becomes overdue without a further message.
    pub fn next_deadline(&self, reviewer: &Reviewer) -> Option<Timestamp> {
        self.watch.next_deadline_ms(reviewer).map(Timestamp)
    }
}
