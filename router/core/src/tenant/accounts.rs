//! Removing a channel account, which frees its place. The removal travels as a payload of `Admin::Account`.

use super::Tenant;
use super::state::Owner;
use tidegate_model::AccountId;
use tidegate_model::output::{Effect, Refusal};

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
        self.accounts.retain(|row| row.id != account);
        self.beside.answerable.remove(&account);
        self.beside.answers.remove(&account);
    }
}
