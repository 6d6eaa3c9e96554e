//! Snapshot formats 2 to 9: a format byte, the length of the records, the records (postcard), then the market.
//!
//! Tenants below version 9 of the deciding code are still written in formats 7 to 9, which older releases can read.

use super::beside::{Beside, Unbounded, Uncounted, Unordered, Unproved};
use super::residence::Residence;
use super::{RestoreError, Tenant};
use crate::fields::{Fields, Malformed};
use crate::guard::Guard;
use crate::payload::{v1, v2};
use crate::policy::plan::Plan;
use crate::sections::append;
use alloc::vec::Vec;
use serde::de::DeserializeOwned;
use tidegate_matcher::market::Market;
use tidegate_model::policy::Policy;

/// Version 8 followed by the policy's options and the state of `liveness`. Written for tenants that decide by version 7 or later.
const VERSION_LIVENESS: u8 = 9;
/// Version 7 with a residence behind the records. Only what has to do with a move is written so: the release before reads all else.
const VERSION_MOVED: u8 = 8;
const VERSION: u8 = 7;
/// Version 6 counted no answers.
const VERSION_UNCOUNTED: u8 = 6;
/// Version 5 did not know how long customers can be answered.
const VERSION_UNBOUNDED: u8 = 5;
/// Version 4 held policies of the second payload version and no orders.
const VERSION_UNORDERED: u8 = 4;
/// Version 3 knew no identities.
const VERSION_UNPROVED: u8 = 3;
/// Version 2 held policies of the first payload version and nothing beside the records; it is still read.
const VERSION_FIRST_POLICIES: u8 = 2;

impl Tenant {
    pub(super) fn snapshot_old(&self, out: &mut Vec<u8>) {
        let has_moved = self.residence != Residence::default();
        let version = match (self.keeps_live(), has_moved) {
            (true, _) => VERSION_LIVENESS,
            (false, true) => VERSION_MOVED,
            (false, false) => VERSION,
        };
        // The format byte and the length have the shape of a section.
        crate::sections::Writer(out).bytes(version, |out| {
            self.write_records(out, Plan::released_policy);
            if version >= VERSION_MOVED {
                append(out, &self.residence);
            }
            if version >= VERSION_LIVENESS {
                append(out, &(self.policy_options(), &self.liveness, &self.names));
            }
            *out = self.append_optional_parts(core::mem::take(out));
        });
        self.market.encode(out);
    }

    /// `rest` follows the format byte.
    pub(super) fn restore_old(version: u8, rest: &[u8], guard: Guard) -> Result<Self, RestoreError> {
        let unreadable = RestoreError::Unreadable;
        if !(VERSION_FIRST_POLICIES..=VERSION_LIVENESS).contains(&version) {
            return Err(RestoreError::Version(version));
        }
        let (length, rest) = rest.split_first_chunk::<8>().ok_or(unreadable("cut short"))?;
        let length = usize::try_from(u64::from_le_bytes(*length)).map_err(|_| unreadable("length"))?;
        let (records, market) = rest.split_at_checked(length).ok_or(unreadable("cut short"))?;
        let market = Market::decode(market).map_err(|_| unreadable("market"))?;
        let read = match version {
            VERSION | VERSION_MOVED | VERSION_LIVENESS => Self::read_old::<Policy, Beside>,
            VERSION_UNCOUNTED => Self::read_old::<Policy, Uncounted>,
            VERSION_UNBOUNDED => Self::read_old::<Policy, Unbounded>,
            VERSION_UNORDERED => Self::read_old::<v2::Policy, Unordered>,
            VERSION_UNPROVED => Self::read_old::<v2::Policy, Unproved>,
            _ => Self::read_old::<v1::Policy, ()>,
        };
        let mut fields = Fields(records);
        let mut tenant = read(&mut fields, market, guard)?;
        if version >= VERSION_MOVED {
            tenant.residence = fields.next()?;
        }
        if version >= VERSION_LIVENESS {
            let (options, liveness);
            (options, liveness, tenant.names) = fields.next()?;
            tenant.plan.iter_mut().for_each(|plan| plan.set_options(options));
            tenant.restore_liveness(liveness)?;
        }
        tenant.read_optional_parts(&mut fields)?;
        Ok(tenant)
    }

    fn read_old<P: DeserializeOwned + Into<Policy>, B: DeserializeOwned + Into<Beside>>(
        fields: &mut Fields<'_>,
        market: Market,
        guard: Guard,
    ) -> Result<Self, RestoreError> {
        Self::read::<P, B>(fields, market, guard, |policy| Some(policy.into().into()))
    }

    /// Appends the last parts of a snapshot's records. Those that a tenant does not use take no bytes.
    fn append_optional_parts(&self, records: Vec<u8>) -> Vec<u8> {
        let in_opening_hours = self.policy_options().deadlines_in_opening_hours;
        let ends_with_peak = self.routing.is_empty();
        let ends_with_calls = self.peak.is_empty() && ends_with_peak;
        let ends_with_mail = self.calls.0.is_empty() && ends_with_calls;
        if self.mailboxes.0.is_empty() && !in_opening_hours && ends_with_mail {
            return self.access.append(records);
        }
        let records = crate::payload::appended(records, &(&self.access, &self.mailboxes.0, in_opening_hours));
        let records = if ends_with_mail { records } else { crate::payload::appended(records, &self.calls.0) };
        let records = if ends_with_calls { records } else { crate::payload::appended(records, &self.peak) };
        if ends_with_peak { records } else { crate::payload::appended(records, &self.routing) }
    }

    fn read_optional_parts(&mut self, rest: &mut Fields<'_>) -> Result<(), Malformed> {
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
            self.plan.iter_mut().for_each(|plan| plan.policy.set_peak_plans(self.peak.plans().to_vec()));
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
