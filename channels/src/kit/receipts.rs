//! Matches a provider's delivery reports to the replies that they are about.
//!
//! [`Receipts`] remembers the provider's id of each recent reply. A provider that echoes a value of ours also gets a [`receipt`],
//! which still works after a restart and when the report arrives before the response to the send.

use parking_lot::Mutex;
use std::collections::HashMap;
use tidegate_model::ConversationId;

/// Replies in one generation; the last two generations are kept.
const GENERATION_MAX: usize = 32_768;

/// Conversation and transcript number of recent replies, by a hash of the provider's id.
#[derive(Default)]
pub(crate) struct Receipts(Mutex<[HashMap<u128, (ConversationId, u32)>; 2]>);

impl Receipts {
    pub(super) fn insert(&self, sent_id: &str, conversation: ConversationId, n: u32) {
        let [new, old] = &mut *self.0.lock();
        if new.len() >= GENERATION_MAX {
            *old = std::mem::take(new);
        }
        new.insert(key(sent_id), (conversation, n));
    }

    pub(super) fn find(&self, sent_id: &str) -> Option<(ConversationId, u32)> {
        let key = key(sent_id);
        self.0.lock().iter().find_map(|generation| generation.get(&key).copied())
    }
}

fn key(sent_id: &str) -> u128 {
    crate::ids::derive("tidegate/kit/receipt/1", &[sent_id.as_bytes()])
}

/// The value of `{receipt}` for the reply with this transcript number.
pub(super) fn receipt(n: u32) -> String {
    format!("tidegate-{n}")
}

/// The transcript number in an echoed [`receipt`].
pub(super) fn number_of(receipt: &str) -> Option<u32> {
    receipt.strip_prefix("tidegate-")?.parse().ok()
}

/// The value of `{receipt}` for a campaign's attempt.
pub(super) fn campaign_receipt(attempt: ConversationId) -> String {
    format!("tidegate-attempt-{:x}", attempt.0)
}

/// The attempt in an echoed [`campaign_receipt`].
pub(super) fn attempt_of(receipt: &str) -> Option<ConversationId> {
    u128::from_str_radix(receipt.strip_prefix("tidegate-attempt-")?, 16).ok().map(ConversationId)
}
