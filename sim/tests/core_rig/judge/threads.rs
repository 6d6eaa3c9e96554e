//! A thread's items are numbered without a gap for as long as there is a log, and only who serves it is told of them (I12).
//!
//! Source: DESIGN §13 and docs/concepts/guarantees.md. A thread that has left memory and comes back goes on with its numbers: the ingress knows them.

use super::Invariant;
use super::book::{Book, Stage};
use std::collections::BTreeSet;
use tidegate_model::ConversationId;
use tidegate_model::output::{Item, Life, Output, SeatNotice};

/// Since this version a thread is numbered rightly when its customer writes in the moment in which his silence ends his contact
/// (`router/core/tests/core/versions.rs` tells the story).
const NUMBERED_SINCE: u32 = 2;

#[derive(Debug, Default)]
pub struct Threads {
    /// Those that left memory before that version: an ingress may not know their last number.
    left_early: BTreeSet<ConversationId>,
}

impl Invariant for Threads {
    fn hear(&mut self, output: &Output, book: &Book) -> Result<(), String> {
        match output {
            Output::Conversation { conversation, life: Life::Closed, .. } if book.version < NUMBERED_SINCE => {
                self.left_early.insert(*conversation);
                Ok(())
            }
            Output::Transcript { conversation, n, seat, item, .. } => {
                let head = book.heads.get(conversation).copied().unwrap_or_default();
                let begins = matches!(item, Item::Began { .. });
                let was_early = begins && self.left_early.remove(conversation);
                let is_known_fault = (book.version < NUMBERED_SINCE || was_early) && *n <= head && begins;
                if *n != head + 1 && !is_known_fault {
                    return Err(format!("item {n} follows item {head} of {conversation:?}"));
                }
                let serves = |guest: bool| {
                    let mut all = book.engaged.values().filter(|e| e.conversation == *conversation && e.is_guest == guest);
                    all.any(|e| e.seat == *seat && e.stage == Stage::Served)
                };
                if seat.is_none() || serves(false) {
                    Ok(())
                } else {
                    Err(format!("I12: {seat:?} is told of what it does not serve"))
                }
            }
            Output::Seat { seat, notice: SeatNotice::Heard { conversation, .. } } => {
                let mut all = book.engaged.values().filter(|e| e.conversation == *conversation && e.is_guest);
                let takes_part = all.any(|e| e.seat == *seat && e.stage == Stage::Served);
                if takes_part { Ok(()) } else { Err(format!("I12: {seat:?} hears of what it takes no part in")) }
            }
            _ => Ok(()),
        }
    }
}
