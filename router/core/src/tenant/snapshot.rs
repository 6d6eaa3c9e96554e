//! Snapshot and restore of a whole tenant: everything that decides, free lists, heap and unfinished work included.
//!
//! One version byte, the length of the records, the records (postcard), then the market's own flat encoding. Look-up tables
//! are rebuilt. The gate is restore-then-continue equals continue: an equal digest at restore proved too little when the shape
//! of this machine was first measured (free slots' order, held tickets and the timers' order were forgotten unseen).

use super::Tenant;
use super::beside::{Beside, Unbounded, Uncounted, Unordered, Unproved};
use super::residence::Residence;
use super::state::NOWHERE;
use crate::SEM_VERSION;
use crate::fields::{Fields, Malformed};
use crate::guard::Guard;
use crate::payload::{v1, v2};
use crate::policy::plan::Plan;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tidegate_matcher::market::Market;
use tidegate_model::TenantId;
use tidegate_model::limits::Limits;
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

/// Why bytes are no snapshot of a tenant.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// Another version of the format.
    #[error("tenant snapshot has format version {0}; this release reads versions 2 to 9")]
    Version(u8),
    /// Decided by a newer release.
    #[error(
        "the tenant uses routing logic version {0}, but this release supports only up to {SEM_VERSION}: start the release that \
         wrote it"
    )]
    TooNew(u32),
    /// Cut short, or not a snapshot.
    #[error("tenant snapshot cannot be read: {0}")]
    Unreadable(&'static str),
}

impl From<Malformed> for RestoreError {
    fn from(_: Malformed) -> Self {
        Self::Unreadable("records")
    }
}

impl Tenant {
    /// Appends a snapshot of everything to `out`. Outputs must be drained. O(state).
    ///
    /// # Panics
    /// If outputs are waiting to be polled: they would be lost.
    pub fn snapshot(&self, out: &mut Vec<u8>) {
        assert!(self.outputs.is_empty(), "drain the outputs before a snapshot");
        // In the order of `read`.
        let records = (
            (self.id, self.limits, self.version),
            (self.now, self.at, self.seq),
            self.plan.as_ref().map(|plan| (plan.hash, &plan.policy)),
            self.previous.as_deref().map(|(plan, sets)| ((plan.hash, &plan.policy), sets)),
            &self.accounts,
            (&self.conversations, &self.seats, &self.engagements, &self.effects, &self.customers),
            (self.customer_hand, &self.lane_sets, &self.queue_lengths),
            self.dedup.dump(),
            &self.timers,
            (self.next_contact, self.next_offer, self.next_effect),
            (self.ledger, self.held_back, &self.steps, &self.backlog),
            (self.output_chain, self.decision_chain, self.decision_count, self.state_chain),
            (&self.dirty_conversations, &self.dirty_seats, &self.dirty_engagements),
            &self.beside,
        );
        // Room at once: growing by doubling would copy the whole several times. Untouched pages cost nothing.
        out.reserve(self.conversations.len() as usize * 192 + (1 << 16));
        let has_moved = self.residence != Residence::default();
        let version = match (self.keeps_live(), has_moved) {
            (true, _) => VERSION_LIVENESS,
            (false, true) => VERSION_MOVED,
            (false, false) => VERSION,
        };
        out.push(version);
        let length_at = out.len();
        out.extend_from_slice(&[0; 8]);
        let mut bytes = postcard::to_extend(&records, core::mem::take(out)).unwrap_or_default();
        if version >= VERSION_MOVED {
            bytes = postcard::to_extend(&self.residence, bytes).unwrap_or_default();
        }
        if version >= VERSION_LIVENESS {
            bytes = postcard::to_extend(&(self.policy_options(), &self.liveness, &self.names), bytes).unwrap_or_default();
        }
        bytes = self.append_optional_parts(bytes);
        let length = (bytes.len() - length_at - 8) as u64;
        bytes[length_at..length_at + 8].copy_from_slice(&length.to_le_bytes());
        self.market.encode(&mut bytes);
        *out = bytes;
    }

    /// Reads a snapshot. O(state).
    ///
    /// # Errors
    /// [`RestoreError`] for anything that is not a whole snapshot of this version; never panics.
    pub fn restore(bytes: &[u8], guard: Guard) -> Result<Self, RestoreError> {
        let unreadable = RestoreError::Unreadable;
        let (&version, rest) = bytes.split_first().ok_or(unreadable("empty"))?;
        if !(VERSION_FIRST_POLICIES..=VERSION_LIVENESS).contains(&version) {
            return Err(RestoreError::Version(version));
        }
        let (length, rest) = rest.split_first_chunk::<8>().ok_or(unreadable("cut short"))?;
        let length = usize::try_from(u64::from_le_bytes(*length)).map_err(|_| unreadable("length"))?;
        let (records, market) = rest.split_at_checked(length).ok_or(unreadable("cut short"))?;
        let market = Market::decode(market).map_err(|_| unreadable("market"))?;
        let read = match version {
            VERSION | VERSION_MOVED | VERSION_LIVENESS => Self::read::<Policy, Beside>,
            VERSION_UNCOUNTED => Self::read::<Policy, Uncounted>,
            VERSION_UNBOUNDED => Self::read::<Policy, Unbounded>,
            VERSION_UNORDERED => Self::read::<v2::Policy, Unordered>,
            VERSION_UNPROVED => Self::read::<v2::Policy, Unproved>,
            _ => Self::read::<v1::Policy, ()>,
        };
        let mut fields = Fields(records);
        let mut tenant = read(&mut fields, market, guard)?;
        if version >= VERSION_MOVED {
            tenant.residence = fields.next()?;
        }
        if version >= VERSION_LIVENESS {
            let options;
            (options, tenant.liveness, tenant.names) = fields.next()?;
            tenant.liveness.exclusions.index();
            if let Some(plan) = &mut tenant.plan {
                plan.options = options;
            }
            let mut named = tenant.liveness.exclusions.tickets().chain(tenant.liveness.holds.tickets());
            if named.any(|ticket| tenant.market.ticket_contact(ticket).is_none()) {
                return Err(unreadable("ticket"));
            }
        }
        tenant.read_optional_parts(&mut fields)?;
        Ok(tenant)
    }

    /// `P` and `B` are policies and what stands beside the records, as the snapshot's version has them.
    fn read<P: DeserializeOwned + Into<Policy>, B: DeserializeOwned + Into<Beside>>(
        fields: &mut Fields<'_>,
        market: Market,
        guard: Guard,
    ) -> Result<Self, RestoreError> {
        let compile =
            |(hash, policy): ([u8; 32], P)| Plan::compile(hash, policy.into()).map_err(|_| RestoreError::Unreadable("policy"));
        let (id, limits, version): (TenantId, Limits, u32) = fields.next()?;
        limits.check().map_err(RestoreError::Unreadable)?;
        let mut t = Self::new(id, limits, guard);
        (t.now, t.at, t.seq) = fields.next()?;
        t.plan = fields.next::<Option<_>>()?.map(compile).transpose()?.map(Box::new);
        if let Some((named, sets)) = fields.next()? {
            t.previous = Some(Box::new((compile(named)?, sets)));
        }
        t.accounts = fields.next()?;
        t.conversations.read(fields)?;
        t.seats.read(fields)?;
        t.engagements.read(fields)?;
        t.effects.read(fields)?;
        t.customers.read(fields)?;
        (t.customer_hand, t.lane_sets, t.queue_lengths) = fields.next()?;
        t.dedup.read(fields)?;
        t.timers.read(fields)?;
        (t.next_contact, t.next_offer, t.next_effect) = fields.next()?;
        (t.ledger, t.held_back, t.steps, t.backlog) = fields.next()?;
        (t.output_chain, t.decision_chain, t.decision_count, t.state_chain) = fields.next()?;
        (t.dirty_conversations, t.dirty_seats, t.dirty_engagements) = fields.next()?;
        t.beside = fields.next::<B>()?.into();
        t.backlog.reserve_exact((t.limits.pending_inputs as usize).saturating_sub(t.backlog.len()));
        t.dirty_conversations.reserve(t.limits.conversations);
        t.dirty_seats.reserve(t.limits.seats);
        t.dirty_engagements.reserve(t.limits.engagements);
        t.market = market;
        if version > SEM_VERSION {
            return Err(RestoreError::TooNew(version));
        }
        t.decide_by(version);
        t.rebuild()?;
        Ok(t)
    }

    /// Look-up tables from the records.
    fn rebuild(&mut self) -> Result<(), RestoreError> {
        self.beside.identities.rebuild();
        let mut owners = BTreeMap::new();
        for (slot, c) in self.conversations.iter() {
            if let Some(ahead) = self.conversations.get(slot + 16) {
                self.conversation_index.prefetch(ahead.id.0);
            }
            self.conversation_index.insert(c.id.0, slot);
            if !c.contact.is_none() {
                self.contact_index.insert(c.contact.0.into(), slot);
            }
            if c.ticket != NOWHERE {
                owners.insert(c.ticket, slot);
            }
        }
        for (ticket, slot) in owners {
            if ticket >= self.limits.tickets {
                return Err(RestoreError::Unreadable("ticket"));
            }
            self.own_ticket(ticket, slot);
        }
        let remembered = self.lane_sets.iter().chain(self.previous.iter().flat_map(|p| &p.1));
        let remembered: Vec<[u16; 2]> = remembered.flat_map(|set| set.lanes.iter().copied()).collect();
        if remembered.iter().flatten().any(|lane| u32::from(*lane) >= self.market.lane_count()) {
            return Err(RestoreError::Unreadable("lane"));
        }
        self.pin_lanes(&remembered);
        for (slot, s) in self.seats.iter() {
            self.seat_index.insert(u128::from(s.id.0), slot);
        }
        for (slot, c) in self.customers.iter() {
            self.customer_index.insert(u128::from(c.id.0), slot);
        }
        let sets = self.lane_sets.iter().enumerate().filter(|(_, set)| !set.lanes.is_empty());
        self.lane_set_index = sets.map(|(i, s)| ((s.queue, s.class, s.weight, s.extra), i as u32)).collect();
        self.recount_lane_contacts();
        Ok(())
    }
}
