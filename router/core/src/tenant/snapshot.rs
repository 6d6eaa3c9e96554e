//! Snapshot and restore of a whole tenant: everything that decides, free lists, heap and unfinished work included.
//!
//! One format byte, then [tagged sections](crate::sections); new state takes the next tag. Formats 2 to 9 are in [`super::upgrade`].
//! Look-up tables are rebuilt. The gate is restore-then-continue equals continue: an equal digest at restore proved too little when the shape
//! of this machine was first measured (free slots' order, held tickets and the timers' order were forgotten unseen).

use super::Tenant;
use super::beside::Beside;
use super::residence::Residence;
use super::state::NOWHERE;
use crate::SEM_VERSION;
use crate::fields::{Fields, Malformed};
use crate::guard::Guard;
use crate::ledger::stored;
use crate::payload;
use crate::policy::WholePolicy;
use crate::policy::plan::Plan;
use crate::sections::{self, Reader, Writer};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tidegate_matcher::market::Market;
use tidegate_model::limits::Limits;
use tidegate_model::{TenantId, since};

const FORMAT: u8 = 10;

const RECORDS: u8 = 1;
const MARKET: u8 = 2;
const RESIDENCE: u8 = 3;
const LIVENESS: u8 = 4;
const NAMES: u8 = 5;
const ACCESS: u8 = 6;
const MAILBOXES: u8 = 7;
const CALLS: u8 = 8;
const PEAK: u8 = 9;
const ROUTING: u8 = 10;
const CLOCK_OFFSET: u8 = 11;
const CANCELLED: u8 = 12;
const LATER_EXITS: u8 = 13;
const DIALOGUES: u8 = 14;
const ASSIGNMENTS: u8 = 15;
const SCHEDULE: u8 = 16;
const DESKLESS: u8 = 17;
const AI_CHANGES: u8 = 18;
const VIDEOS: u8 = 19;
const CAMPAIGNS: u8 = 20;
const RECENTLY_CLOSED: u8 = 21;
const TASKS: u8 = 22;
const TICKET_REPLIES: u8 = 23;
const WITHOUT_RECIPIENT: u8 = 24;
const BEHAVIOURS: u8 = 25;
const GROWING: u8 = 26;

/// Why bytes are no snapshot of a tenant.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// Another version of the format.
    #[error("tenant snapshot has format version {0}; this release reads versions 2 to 10")]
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
        // Room at once: growing by doubling would copy the whole several times. Untouched pages cost nothing.
        out.reserve(self.conversations.len() as usize * 192 + (1 << 16));
        out.push(FORMAT);
        let mut sections = Writer(out);
        sections.bytes(RECORDS, |out| self.write_records(out));
        sections.bytes(MARKET, |out| self.market.encode(out));
        sections.value_if(self.residence != Residence::default(), RESIDENCE, &self.residence);
        sections.value(LIVENESS, &self.liveness);
        sections.value(NAMES, &self.names);
        sections.value_if(!self.access.0.is_empty(), ACCESS, &self.access.0);
        sections.value_if(!self.mailboxes.0.is_empty(), MAILBOXES, &self.mailboxes.0);
        sections.value_if(!self.calls.0.is_empty(), CALLS, &self.calls.0);
        sections.value_if(!self.peak.is_empty(), PEAK, &self.peak);
        sections.value_if(!self.routing.is_empty(), ROUTING, &self.routing);
        sections.value_if(self.clock_offset_ms != 0, CLOCK_OFFSET, &self.clock_offset_ms);
        let [cancelled, others @ ..] = self.ledger.exits.later();
        sections.value_if(cancelled != 0, CANCELLED, &cancelled);
        sections.value_if(others != [0; 3], LATER_EXITS, &others);
        let dialogues = self.dialogues();
        sections.value_if(self.has_outcomes(), DIALOGUES, &dialogues);
        sections.value_if(!self.assignments.is_empty(), ASSIGNMENTS, &self.assignments);
        sections.value_if(!self.schedule.is_empty(), SCHEDULE, &self.schedule);
        sections.value_if(!self.deskless.is_empty(), DESKLESS, &self.deskless);
        sections.value_if(!self.ai_changes.is_empty(), AI_CHANGES, &self.ai_changes);
        sections.value_if(!self.videos.is_empty(), VIDEOS, &self.videos);
        sections.value_if(!self.campaigns.is_unused(), CAMPAIGNS, &self.campaigns);
        sections.value_if(!self.recently_closed.is_empty(), RECENTLY_CLOSED, &self.recently_closed);
        let tasks: Vec<u32> = dialogues.iter().filter(|(_, dialogue)| dialogue.is_task).map(|(slot, _)| *slot).collect();
        sections.value_if(!tasks.is_empty(), TASKS, &tasks);
        sections.value_if(!self.ticket_replies.is_empty(), TICKET_REPLIES, &self.ticket_replies);
        let unread: Vec<u32> = dialogues.iter().filter(|(_, dialogue)| dialogue.lacks_recipient).map(|(slot, _)| *slot).collect();
        sections.value_if(!unread.is_empty(), WITHOUT_RECIPIENT, &unread);
        sections.value_if(!self.behaviours.is_empty(), BEHAVIOURS, &self.behaviours);
        sections.value_if(self.is_growing, GROWING, &true);
        sections.end();
    }

    /// Reads a snapshot. O(state).
    ///
    /// # Errors
    /// [`RestoreError`] for anything that is not a whole snapshot in a known format; never panics.
    pub fn restore(bytes: &[u8], guard: Guard) -> Result<Self, RestoreError> {
        let unreadable = RestoreError::Unreadable;
        let (&format, rest) = bytes.split_first().ok_or(unreadable("empty"))?;
        if format != FORMAT {
            return Self::restore_old(format, rest, guard);
        }
        let mut sections = Reader(rest);
        let mut required = |tag| sections.bytes(tag).ok().flatten().ok_or(unreadable("cut short"));
        let (mut records, market) = (Fields(required(RECORDS)?), required(MARKET)?);
        let market = Market::decode(market).map_err(|_| unreadable("market"))?;
        let mut t = Self::read::<Vec<u8>, Beside>(&mut records, market, guard, |bytes| payload::policy::decode_stored(&bytes))?;
        t.residence = sections.value_or_default(RESIDENCE)?;
        t.restore_liveness(sections.value(LIVENESS)?.ok_or(Malformed)?)?;
        t.names = sections.value(NAMES)?.ok_or(Malformed)?;
        t.access.0 = sections.value_or_default(ACCESS)?;
        t.mailboxes.0 = sections.value_or_default(MAILBOXES)?;
        t.calls.0 = sections.value_or_default(CALLS)?;
        t.peak = sections.value_or_default(PEAK)?;
        t.peak.index();
        t.restore_routing(sections.value_or_default(ROUTING)?)?;
        t.set_clock_offset(sections.value_or_default(CLOCK_OFFSET)?);
        let cancelled = sections.value_or_default(CANCELLED)?;
        let [missed, not_connected, in_menu] = sections.value_or_default(LATER_EXITS)?;
        t.ledger.exits.separate([cancelled, missed, not_connected, in_menu]);
        t.restore_dialogues(sections.value_or_default(DIALOGUES)?)?;
        t.restore_assignments(sections.value_or_default(ASSIGNMENTS)?)?;
        t.restore_schedule(sections.value_or_default(SCHEDULE)?)?;
        t.deskless = sections.value_or_default(DESKLESS)?;
        t.ai_changes = sections.value_or_default(AI_CHANGES)?;
        t.videos = sections.value_or_default(VIDEOS)?;
        t.campaigns = sections.value_or_default(CAMPAIGNS)?;
        t.recently_closed = sections.value_or_default(RECENTLY_CLOSED)?;
        t.restore_flag(sections.value_or_default(TASKS)?, |dialogue| &mut dialogue.is_task)?;
        t.ticket_replies = sections.value_or_default(TICKET_REPLIES)?;
        t.restore_flag(sections.value_or_default(WITHOUT_RECIPIENT)?, |dialogue| &mut dialogue.lacks_recipient)?;
        t.behaviours = sections.value_or_default(BEHAVIOURS)?;
        t.is_growing = sections.value_or_default(GROWING)?;
        sections.end().map_err(|_| unreadable("cut short, or an unknown section"))?;
        if records.0.is_empty() { Ok(t) } else { Err(unreadable("records")) }
    }

    pub(super) fn restore_liveness(&mut self, liveness: super::liveness::Liveness) -> Result<(), RestoreError> {
        self.liveness = liveness;
        self.liveness.exclusions.index();
        let mut named = self.liveness.exclusions.tickets().chain(self.liveness.holds.tickets());
        if named.all(|ticket| self.market.ticket_contact(ticket).is_some()) {
            Ok(())
        } else {
            Err(RestoreError::Unreadable("ticket"))
        }
    }

    /// The records that every format has, in the order of [`Self::read`].
    fn write_records(&self, out: &mut Vec<u8>) {
        let policy = |plan: &Plan| plan.policy.encode(since::SECTIONS);
        let records = (
            (self.id, self.limits, self.version),
            (self.now, self.at, self.seq),
            self.plan.as_ref().map(|plan| (plan.hash, policy(plan))),
            self.previous.as_deref().map(|(plan, sets)| ((plan.hash, policy(plan)), sets)),
            &self.accounts,
            (&self.conversations, &self.seats, &self.engagements, &self.effects, &self.customers),
            (self.customer_hand, &self.lane_sets, &self.queue_lengths),
            self.dedup.dump(),
            &self.timers,
            (self.next_contact, self.next_offer, self.next_effect),
            (stored::Ledger::from(self.ledger), self.held_back, &self.steps, &self.backlog),
            (self.output_chain, self.decision_chain, self.decision_count, self.state_chain),
            (&self.dirty_conversations, &self.dirty_seats, &self.dirty_engagements),
            &self.beside,
        );
        sections::append(out, &records);
    }

    /// `P` and `B` are policies and what stands beside the records, as the snapshot's format has them.
    pub(super) fn read<P: DeserializeOwned, B: DeserializeOwned + Into<Beside>>(
        fields: &mut Fields<'_>,
        market: Market,
        guard: Guard,
        read_policy: fn(P) -> Option<WholePolicy>,
    ) -> Result<Self, RestoreError> {
        let compile = |(hash, policy): ([u8; 32], P)| {
            read_policy(policy).and_then(|policy| Plan::compile(hash, policy).ok()).ok_or(RestoreError::Unreadable("policy"))
        };
        let (id, limits, version): (TenantId, Limits, u32) = fields.next()?;
        if version > SEM_VERSION {
            return Err(RestoreError::TooNew(version));
        }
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
        t.ledger = fields.next::<stored::Ledger>()?.into();
        (t.held_back, t.steps, t.backlog) = fields.next()?;
        (t.output_chain, t.decision_chain, t.decision_count, t.state_chain) = fields.next()?;
        (t.dirty_conversations, t.dirty_seats, t.dirty_engagements) = fields.next()?;
        t.beside = fields.next::<B>()?.into();
        t.backlog.reserve_exact((t.limits.pending_inputs as usize).saturating_sub(t.backlog.len()));
        t.dirty_conversations.reserve(t.limits.conversations);
        t.dirty_seats.reserve(t.limits.seats);
        t.dirty_engagements.reserve(t.limits.engagements);
        t.market = market;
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
