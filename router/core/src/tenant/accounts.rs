//! Removing a channel account, which frees its place. The removal travels as a payload of `Admin::Account`, and is refused while
//! the account is in use. `Admin::CloseAccount` first ends whatever uses it.

use super::Tenant;
use super::state::Owner;
use alloc::vec::Vec;
use tidegate_model::input::EffectResult;
use tidegate_model::name::ACCOUNT_CLOSED;
use tidegate_model::output::{Effect, Refusal, Rescind};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, EffectId, since};

/// The payload. Profiles count their versions up from 1.
pub const ACCOUNT_REMOVAL: &[u8] = &[0x80];

impl Tenant {
    /// An account with an open contact or an unsent reply stays. O(conversations in memory).
    pub(super) fn plan_account_removal(&self, account: AccountId) -> Result<(), Refusal> {
        self.account(account).ok_or(Refusal::UnknownAccount)?;
        let is_in_use = self.conversations.iter().any(|(_, c)| c.account == account && c.owner != Owner::Nobody)
            || self.effects.iter().any(|(_, row)| matches!(row.effect, Effect::Deliver { account: of, .. } if of == account));
        if is_in_use { Err(Refusal::Unfit) } else { Ok(()) }
    }

    pub(super) fn remove_account(&mut self, account: AccountId) {
        self.give_up_attempts_of(account);
        self.accounts.retain(|row| row.id != account);
        self.beside.answerable.remove(&account);
        self.beside.answers.remove(&account);
        if self.version >= since::DELETION {
            self.mailboxes.0.remove(&account);
        }
    }

    /// O(conversations in memory).
    pub(super) fn close_account(&mut self, account: AccountId) {
        let is_own = |effect: Effect| matches!(effect, Effect::Deliver { account: of, .. } if of == account);
        let unsent: Vec<EffectId> = self.effects.iter().filter(|(_, row)| is_own(row.effect)).map(|(_, row)| row.id).collect();
        // First, so that a failed reply begins no new contact.
        self.remove_account(account);
        for id in unsent {
            self.close_delivery(id, EffectResult::Failed(Undelivered::Account));
        }
        let own = self.conversations.iter().filter(|(slot, c)| c.account == account && !self.is_order(*slot));
        for slot in own.map(|(slot, _)| slot).collect::<Vec<_>>() {
            self.cancel_with_account(slot);
        }
    }

    fn cancel_with_account(&mut self, slot: u32) {
        let Some((id, owner, engagement)) = self.conversations.get(slot).map(|c| (c.id, c.owner, c.engagement)) else { return };
        // Its node could not report the end of the call any more.
        if self.calls.0.remove(&id).is_some() {
            self.call_changed(slot);
            self.rearm(slot);
        }
        match owner {
            Owner::Nobody => {}
            Owner::Seat => {
                self.exit(slot, Exit::Cancelled(ACCOUNT_CLOSED));
                self.end_segment(engagement);
            }
            _ => {
                self.withdraw_offers(slot, Rescind::CustomerLeft);
                self.exit(slot, Exit::Cancelled(ACCOUNT_CLOSED));
            }
        }
    }
}
