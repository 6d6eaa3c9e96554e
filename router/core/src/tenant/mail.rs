//! E-mail: how long an account's replies are tried, and the transcript items of a message.

use super::Tenant;
use crate::fields::{Fields, Malformed};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_model::mail::Origin;
use tidegate_model::output::{Chain, Item};
use tidegate_model::{AccountId, Millis, SeatId};

/// The accounts that have had an e-mail, with the minutes for which their replies are tried.
#[derive(Clone, Debug, Default)]
pub(super) struct Mailboxes(BTreeMap<AccountId, u16>);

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
    /// Appends the last parts of a snapshot's records. Those that a tenant does not use take no bytes.
    pub(super) fn append_optional_parts(&self, records: Vec<u8>) -> Vec<u8> {
        let in_opening_hours = self.policy_options().deadlines_in_opening_hours;
        let ends_with_peak = self.routing.is_empty() && self.clock_offset_ms == 0;
        let ends_with_calls = self.peak.is_empty() && ends_with_peak;
        let ends_with_mail = self.calls.0.is_empty() && ends_with_calls;
        if self.mailboxes.0.is_empty() && !in_opening_hours && ends_with_mail {
            return self.access.append(records);
        }
        let records = postcard::to_extend(&(&self.access, &self.mailboxes.0, in_opening_hours), records).unwrap_or_default();
        let records = if ends_with_mail { records } else { postcard::to_extend(&self.calls.0, records).unwrap_or_default() };
        let records = if ends_with_calls { records } else { postcard::to_extend(&self.peak, records).unwrap_or_default() };
        let records = if ends_with_peak { records } else { postcard::to_extend(&self.routing, records).unwrap_or_default() };
        if self.clock_offset_ms == 0 { records } else { postcard::to_extend(&self.clock_offset_ms, records).unwrap_or_default() }
    }

    pub(super) fn read_optional_parts(&mut self, rest: &mut Fields<'_>) -> Result<(), Malformed> {
        self.access = super::access::AccessTable::read(rest)?;
        if !rest.0.is_empty() {
            let mut options = self.policy_options();
            (self.mailboxes.0, options.deadlines_in_opening_hours) = rest.next()?;
            self.plan.iter_mut().for_each(|plan| plan.set_options(options));
        }
        if !rest.0.is_empty() {
            self.calls.0 = rest.next()?;
        }
        if !rest.0.is_empty() {
            self.peak = rest.next()?;
            self.peak.index();
        }
        if !rest.0.is_empty() {
            self.read_routing(rest)?;
        }
        if !rest.0.is_empty() {
            self.set_clock_offset(rest.next()?);
        }
        Ok(())
    }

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
