//! The outbox: messages that a provider must be called for, as rows that stay open until a result closes them.
//!
//! Accounts whose customers read the numbered transcript (web) open no rows. A row is Queued while open; it leaves as Sent,
//! Failed, or InDoubt when the right to attempt it runs out unanswered. What did not arrive, or nobody knows, becomes an item of
//! the transcript, so that whoever serves the customer sees it. The promise is at most one open row a message, emitted again
//! after a restart until it is closed.

use super::{Delta, Tenant};
use tidegate_model::codec::{self};
use tidegate_model::input::{EffectResult, EffectResults};
use tidegate_model::limits::EFFECT_RESULTS_MAX;
use tidegate_model::output::{Effect, Item, Refusal};
use tidegate_model::policy::Delivery;
use tidegate_model::provider::Undelivered;
use tidegate_model::{AccountId, ConversationId, EffectId, Millis, since};

/// How long an attempt may stay unanswered, in log time, except for e-mail.
const ATTEMPT: Millis = Millis(60_000);

impl Tenant {
    pub(super) fn plan_effects(&self, results: &EffectResults<'_>) -> Delta {
        let mut count = 0;
        for result in codec::effect_results(results.packed) {
            count += 1;
            if result.is_err() || count > EFFECT_RESULTS_MAX {
                return Delta::Refuse(Refusal::Malformed);
            }
        }
        Delta::Effects
    }

    pub(super) fn commit_effects(&mut self, results: &EffectResults<'_>) {
        for result in codec::effect_results(results.packed).flatten() {
            self.close_delivery(result.effect, result.result);
        }
    }

    /// Closes a message's row and says so where it did not arrive. An offer's row is closed by its answer alone: a result for it
    /// is late or forged and changes nothing.
    pub(super) fn close_delivery(&mut self, id: EffectId, result: EffectResult) {
        let row = self.effects.get((id.0 & 0xff_ffff) as u32).filter(|row| row.id == id);
        let Some(Effect::Deliver { account, conversation, n, .. }) = row.map(|row| row.effect) else { return };
        self.close_effect(id);
        if self.version < since::DELIVERY_ITEMS {
            return;
        }
        let slot = self.conversation_slot(conversation);
        match (slot, result) {
            // Whatever was counted here: until he writes, nothing arrives.
            (Some(slot), EffectResult::Failed(Undelivered::Spent | Undelivered::TooLate)) => self.count_answers(slot, |_| u16::MAX),
            (Some(slot), EffectResult::Failed(_)) => self.count_answers(slot, |answered| answered.saturating_sub(1)),
            _ => {}
        }
        let item = match result {
            // An e-mail can wait for hours, so agents are told when it has left.
            EffectResult::Sent if self.mailboxes.retry_for(account).is_some() => Item::Sent { n },
            EffectResult::Sent => return,
            EffectResult::Failed(why) => Item::Undelivered { n, why },
            EffectResult::InDoubt => Item::InDoubt { n },
        };
        if let Some(slot) = slot {
            self.dirty_conversations.mark(slot);
            self.item(slot, item);
            if let EffectResult::Failed(why) = result {
                self.undelivered(slot, n, why);
            }
        }
    }

    /// A message to the customer leaves by its account's provider, if the account has one.
    pub(super) fn open_delivery(&mut self, slot: u32, account: AccountId, conversation: ConversationId, n: u32) {
        if self.account(account).is_some_and(|a| a.delivery == Delivery::Push) {
            let effect = Effect::Deliver { account, conversation, n, seq: self.seq };
            self.open_effect(effect, self.at + self.mailboxes.retry_for(account).unwrap_or(ATTEMPT), true);
            self.count_answers(slot, |answered| answered.saturating_add(1));
        }
    }
}
