//! Snapshot formats 2 to 9: a format byte, the length of the records, the records (postcard), then the market.

use super::beside::{BesideV3, BesideV4, BesideV5, BesideV6};
use super::payload::unpack;
use super::{payload_v1 as v1, payload_v2 as v2};
use crate::fields::{Fields, Malformed};
use crate::guard::Guard;
use crate::payload::layout;
use crate::tenant::beside::Beside;
use crate::tenant::{RestoreError, Tenant};
use serde::de::DeserializeOwned;
use tidegate_matcher::market::Market;

/// From this format on, a residence follows the records.
const WITH_RESIDENCE: u8 = 8;
/// In this one, the policy's `exclude_for`, the state of `liveness` and the names follow that.
const WITH_LIVENESS: u8 = 9;

impl Tenant {
    /// `rest` follows the format byte.
    pub(in crate::tenant) fn restore_old(format: u8, rest: &[u8], guard: Guard) -> Result<Self, RestoreError> {
        let unreadable = RestoreError::Unreadable;
        let read = match format {
            2 => Self::read_old::<v1::Policy, ()>,
            3 => Self::read_old::<v2::Policy, BesideV3>,
            4 => Self::read_old::<v2::Policy, BesideV4>,
            5 => Self::read_old::<layout::Policy, BesideV5>,
            6 => Self::read_old::<layout::Policy, BesideV6>,
            7..=9 => Self::read_old::<layout::Policy, Beside>,
            _ => return Err(RestoreError::Version(format)),
        };
        let (length, rest) = rest.split_first_chunk::<8>().ok_or(unreadable("cut short"))?;
        let length = usize::try_from(u64::from_le_bytes(*length)).map_err(|_| unreadable("length"))?;
        let (records, market) = rest.split_at_checked(length).ok_or(unreadable("cut short"))?;
        let market = Market::decode(market).map_err(|_| unreadable("market"))?;
        let mut fields = Fields(records);
        let mut tenant = read(&mut fields, market, guard)?;
        if format >= WITH_RESIDENCE {
            tenant.residence = fields.next()?;
        }
        if format >= WITH_LIVENESS {
            let exclude_for = fields.next()?;
            let liveness = fields.next()?;
            tenant.names = fields.next()?;
            tenant.plan.iter_mut().for_each(|plan| plan.policy.exclude_for = exclude_for);
            tenant.restore_liveness(liveness)?;
        }
        tenant.read_optional_parts(&mut fields)?;
        Ok(tenant)
    }

    fn read_old<P: DeserializeOwned + Into<layout::Policy>, B: DeserializeOwned + Into<Beside>>(
        fields: &mut Fields<'_>,
        market: Market,
        guard: Guard,
    ) -> Result<Self, RestoreError> {
        Self::read::<P, B>(fields, market, guard, |policy| Some(unpack(policy.into())))
    }

    /// The records end after the last of these parts that the tenant used.
    fn read_optional_parts(&mut self, rest: &mut Fields<'_>) -> Result<(), Malformed> {
        if !rest.0.is_empty() {
            self.access.0 = rest.next()?;
        }
        if !rest.0.is_empty() {
            self.mailboxes.0 = rest.next()?;
            let in_opening_hours = rest.next()?;
            if let Some(plan) = &mut self.plan {
                plan.policy.deadlines_in_opening_hours = in_opening_hours;
                plan.set_clocks();
            }
        }
        if !rest.0.is_empty() {
            self.calls.0 = rest.next()?;
        }
        if !rest.0.is_empty() {
            self.peak = rest.next()?;
            self.peak.index();
            self.plan.iter_mut().for_each(|plan| plan.policy.peak_plans = self.peak.plans().to_vec());
        }
        if !rest.0.is_empty() {
            self.restore_routing(rest.next()?)?;
        }
        if !rest.0.is_empty() {
            self.set_clock_offset(rest.next()?);
        }
        Ok(())
    }
}
