//! E-mail: how long an account's replies are tried, and the transcript items of a message.

use super::Tenant;
use alloc::collections::BTreeMap;
use tidegate_model::mail::Origin;
use tidegate_model::output::{Chain, Item};
use tidegate_model::{AccountId, Millis, SeatId};

/// The accounts that have had an e-mail, with the minutes for which their replies are tried.
#[derive(Clone, Debug, Default)]
pub(super) struct Mailboxes(pub(super) BTreeMap<AccountId, u16>);

impl Mailboxes {
    pub(super) fn set(&mut self, account: AccountId, retry_minutes: u16) {
        self.0.insert(account, retry_minutes.max(1));
    }

    pub(super) fn retry_for(&self, account: AccountId) -> Option<Millis> {
        self.0.get(&account).map(|minutes| Millis(u64::from(*minutes) * 60_000))
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        self.0.iter().for_each(|(account, minutes)| chain.word(u64::from(account.0) << 16 | u64::from(*minutes)));
    }
}

impl Tenant {
    /// Adds an e-mail to the transcript. `agent` counts only for [`Origin::Agent`].
    pub(super) fn mail_items(&mut self, slot: u32, origin: Origin, agent: SeatId) {
        let seat = if origin == Origin::Agent { agent } else { SeatId::NONE };
        self.item(slot, Item::Mail { seat, automatic: matches!(origin, Origin::Program | Origin::Notice) });
        match origin {
            Origin::Notice => {}
            // The file is what is sent.
            Origin::Agent => self.add_item(slot, Item::FromSeat { seat }, false),
            _ => self.item(slot, Item::FromCustomer),
        }
    }
}
