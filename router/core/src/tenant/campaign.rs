//! Outbound campaigns in a tenant, from version 10: their settings, the ledger of unsettled attempts, and the agents held for them.
//!
//! [`crate::pacer`] decides how many calls may ring, and `attempt.rs` moves one attempt on. Every table is empty without campaigns.

use super::Tenant;
use super::state::{Conversation, Owner, Step};
use crate::ledger::{ExitTotals, Ledger};
use crate::pacer::{Calls, Pacer};
use crate::policy::plan::Plan;
use crate::timers::{Timed, Timer};
use alloc::borrow::Cow;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::SeatSlot;
use tidegate_model::campaign::{
    ATTEMPTS_MAX, Attempt, AttemptResult, AttemptStage, CAMPAIGNS_MAX, CONNECT_WITHIN, CampaignAct, CampaignId, CampaignView, Mode,
    Pacing, RING_MAX, Ringing, unpack_serials,
};
use tidegate_model::output::{Chain, LimitKind, Refusal};
use tidegate_model::{AccountId, ClaimId, ConversationId, Millis, QueueName, SeatId, Timestamp, since};

/// How long an agent may read a row before dialling.
const PREVIEW_MAX: Millis = Millis(600_000);
/// How long after the ring time a node may still report a result.
const REPORT_WITHIN: Millis = Millis(30_000);
/// After this much talk or wrap-up, the attempt's result is final although its contact goes on.
const TALK_MAX: Millis = Millis(4 * 3_600_000);

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Campaigns {
    pub(super) all: BTreeMap<CampaignId, Campaign>,
    /// The campaign and serial number of each unsettled attempt.
    pub(super) index: BTreeMap<ConversationId, (CampaignId, u64)>,
    /// One for each unfinished attempt. The timer follows the first.
    deadlines: BTreeSet<(Timestamp, ConversationId)>,
    pub(super) timer: Timer,
    /// Answered calls without an agent, oldest first.
    pub(super) waiting: Vec<ConversationId>,
    /// Agents who get nothing else while calls ring for them.
    pub(super) held: BTreeMap<SeatId, CampaignId>,
    /// The slots of conversations whose open contact a campaign began. A contact may outlast its attempt.
    pub(super) contacts: BTreeSet<u32>,
    /// The part of the ledger's exits that such contacts took.
    #[serde(with = "crate::ledger::stored")]
    pub(super) exits: ExitTotals,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Campaign {
    pub(super) pacing: Pacing,
    pub(super) serial: u64,
    pub(super) answered: u64,
    pub(super) abandoned: u64,
    pub(super) pacer: Pacer,
    pub(super) attempts: BTreeMap<u64, Unsettled>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Unsettled {
    pub(super) attempt: Attempt,
    pub(super) deadline: Timestamp,
    /// Its first agent and since when, until their wrap-up ends.
    pub(super) busy: Option<(SeatId, Timestamp)>,
    /// The claims on its contact that are in service or in wrap-up. A transfer leaves several.
    pub(super) claims: Vec<ClaimId>,
    /// The claim and the agent whose disposition stands.
    pub(super) disposed_by: Option<(ClaimId, SeatId)>,
}

#[derive(Debug)]
pub(super) enum Change {
    Put(Pacing),
    Settle(Vec<u64>),
    Remove,
}

impl Campaigns {
    pub(super) fn is_unused(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        if !self.is_unused() {
            chain.bytes(&postcard::to_vec(self).unwrap_or_default());
        }
    }

    #[inline]
    pub(super) fn has_contact(&self, slot: u32) -> bool {
        !self.contacts.is_empty() && self.contacts.contains(&slot)
    }

    #[inline]
    pub(super) fn holds(&self, seat: SeatId) -> bool {
        !self.held.is_empty() && self.held.contains_key(&seat)
    }

    pub(super) fn attempt(&self, id: ConversationId) -> Option<Attempt> {
        let (campaign, serial) = self.index.get(&id)?;
        Some(self.all.get(campaign)?.attempts.get(serial)?.attempt)
    }

    pub(super) fn unfinished(&self, id: ConversationId) -> Option<Attempt> {
        self.attempt(id).filter(|attempt| attempt.stage != AttemptStage::Finished)
    }

    /// Changes an attempt. A finished one never changes, because its result may be stored already.
    pub(super) fn edit<T>(&mut self, id: ConversationId, edit: impl FnOnce(&mut Unsettled) -> T) -> Option<T> {
        let (campaign, serial) = self.index.get(&id)?;
        self.all.get_mut(campaign)?.attempts.get_mut(serial).filter(|of| of.attempt.stage != AttemptStage::Finished).map(edit)
    }

    pub(super) fn of(&mut self, id: ConversationId) -> Option<&mut Campaign> {
        self.all.get_mut(&self.index.get(&id)?.0)
    }

    fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.all.values().flat_map(Campaign::attempts)
    }
}

impl Campaign {
    pub(super) fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.attempts.values().map(|of| &of.attempt)
    }

    /// Its queue under this policy, which may have renamed it.
    pub(super) fn queue(&self, plan: &Plan) -> Option<(u16, QueueName)> {
        let queue = if self.pacing.queue.is_none() { plan.default_queue } else { plan.heir(self.pacing.queue)? };
        Some((queue, plan.queues[usize::from(queue)].name))
    }

    /// Calls that ring and will need an agent.
    fn ringing(&self) -> impl Iterator<Item = &Attempt> {
        self.attempts().filter(|of| of.stage == AttemptStage::Dialling && matches!(of.mode, Mode::Progressive | Mode::Predictive))
    }

    fn calls(&self, queue: QueueName) -> Calls {
        Calls {
            queue,
            cap_ppm: if self.pacing.mode == Mode::Predictive { self.pacing.abandon_cap_ppm } else { 0 },
            ringing: self.ringing().filter(|of| of.seat.is_none()).map(|of| of.began_at).collect(),
            waiting: self.attempts().filter(|of| of.stage == AttemptStage::Waiting).count() as u32,
            busy: self.attempts.values().filter_map(|of| of.busy).collect(),
        }
    }
}

/// Every campaign of a tenant at a log time. O(unsettled attempts + running campaigns × agents).
pub fn campaigns(tenant: &Tenant, now: Timestamp) -> Vec<CampaignView> {
    let now = now.max(tenant.now);
    let view = |(id, of): (&CampaignId, &Campaign)| CampaignView {
        id: *id,
        pacing: of.pacing,
        serial: of.serial,
        wanted: if tenant.abode() == super::Abode::Here { tenant.wanted(of, now) } else { 0 },
        answered: of.answered,
        abandoned: of.abandoned,
        has_fallen_back: of.pacing.mode == Mode::Predictive && of.pacer.is_near_cap(of.pacing.abandon_cap_ppm, now),
        has_queue: tenant.plan.as_ref().is_some_and(|plan| of.queue(plan).is_some()),
        attempts: of.attempts().copied().collect(),
    };
    tenant.campaigns.all.iter().map(view).collect()
}

/// The campaigns that dial for agents now, or may do so soon. O(their attempts + their number × agents).
pub fn ringing(tenant: &Tenant) -> Vec<Ringing> {
    let is_ready = |seat: &SeatId| tenant.seat_slot(*seat).and_then(|slot| tenant.seats.get(slot)).is_some_and(|seat| seat.open);
    let view = |(id, campaign): (&CampaignId, &Campaign)| {
        let mut view = Ringing::default();
        view.is_running = campaign.pacing.is_running && matches!(campaign.pacing.mode, Mode::Progressive | Mode::Predictive);
        view.calls = campaign.ringing().copied().collect();
        if !view.calls.is_empty() {
            view.agents = view.calls.iter().map(|call| call.seat).filter(is_ready).chain(tenant.plan_holds(*id)).collect();
        }
        (view.is_running || !view.calls.is_empty()).then_some(view)
    };
    tenant.campaigns.all.iter().filter(|_| tenant.version >= since::STANDBY).filter_map(view).collect()
}

/// The unsettled attempt that a conversation was made for.
pub fn attempt(tenant: &Tenant, conversation: ConversationId) -> Option<Attempt> {
    tenant.campaigns.attempt(conversation)
}

/// A campaign's running estimates.
pub fn campaign_pacer(tenant: &Tenant, campaign: CampaignId) -> Option<Pacer> {
    tenant.campaigns.all.get(&campaign).map(|of| of.pacer.clone())
}

/// Whether a campaign began the conversation's open contact.
pub fn is_campaign_contact(tenant: &Tenant, conversation: ConversationId) -> bool {
    tenant.conversation_slot(conversation).is_some_and(|slot| tenant.campaigns.has_contact(slot))
}

/// The ledger with campaigns' contacts, which [`Tenant::ledger`] leaves out.
pub const fn ledger_with_campaigns(tenant: &Tenant) -> Ledger {
    tenant.ledger
}

impl Tenant {
    pub(super) fn plan_campaign(&self, id: CampaignId, act: &CampaignAct<'_>) -> Result<Change, Refusal> {
        let (all, plan) = (&self.campaigns.all, self.plan.as_ref().ok_or(Refusal::NoPolicy)?);
        match *act {
            CampaignAct::Put(new) if new.ring > RING_MAX || new.abandon_cap_ppm > 1_000_000 => Err(Refusal::Malformed),
            CampaignAct::Put(new) if new.is_running && !new.queue.is_none() && plan.heir(new.queue).is_none() => {
                Err(Refusal::UnknownQueue)
            }
            CampaignAct::Put(_) if all.len() >= CAMPAIGNS_MAX && !all.contains_key(&id) => {
                Err(Refusal::Limit(LimitKind::Campaigns))
            }
            CampaignAct::Put(new) => Ok(Change::Put(new)),
            CampaignAct::Settle { serials } if serials.len() % 8 != 0 || serials.len() / 8 > ATTEMPTS_MAX => {
                Err(Refusal::Malformed)
            }
            CampaignAct::Settle { serials } => Ok(Change::Settle(unpack_serials(serials).collect())),
            CampaignAct::Remove => Ok(Change::Remove),
        }
    }

    pub(super) fn commit_campaign(&mut self, id: CampaignId, change: Change) {
        match change {
            Change::Put(pacing) => {
                self.campaigns.all.entry(id).or_default().pacing = pacing;
                if !pacing.is_running {
                    self.give_up_attempts(|of| of.key.campaign == id && of.stage == AttemptStage::Preview);
                }
            }
            Change::Settle(serials) => {
                let Some(campaign) = self.campaigns.all.get_mut(&id) else { return };
                for serial in serials {
                    if let Some(of) = campaign.attempts.get(&serial).filter(|of| of.attempt.stage == AttemptStage::Finished) {
                        self.campaigns.index.remove(&of.attempt.conversation);
                        campaign.attempts.remove(&serial);
                    }
                }
                return;
            }
            Change::Remove => {
                self.give_up_attempts(|of| of.key.campaign == id);
                self.campaigns.index.retain(|_, (campaign, _)| *campaign != id);
                self.campaigns.all.remove(&id);
            }
        }
        self.review_holds(id);
    }

    /// No result can be reported through an account that is gone.
    pub(super) fn give_up_attempts_of(&mut self, account: AccountId) {
        self.give_up_attempts(|of| of.account == account);
    }

    fn give_up_attempts(&mut self, is_meant: impl Fn(&Attempt) -> bool) {
        for id in self.campaigns.attempts().filter(|of| is_meant(of)).map(|of| of.conversation).collect::<Vec<_>>() {
            self.give_up_attempt(id);
        }
    }

    /// Finishes an attempt now. A customer who is talking stays connected.
    fn give_up_attempt(&mut self, id: ConversationId) {
        match self.campaigns.unfinished(id).map(|of| of.stage) {
            Some(AttemptStage::Preview) => self.end_attempt(id, AttemptResult::Cancelled),
            Some(AttemptStage::Dialling) => self.end_attempt(id, AttemptResult::Lost),
            Some(AttemptStage::Waiting) => self.end_attempt(id, AttemptResult::Abandoned),
            _ => {}
        }
        self.set_stage(id, AttemptStage::Finished);
    }

    /// Moves an attempt to a stage, and gives it that stage's deadline.
    pub(super) fn set_stage(&mut self, id: ConversationId, stage: AttemptStage) {
        let (at, campaigns) = (self.at, &mut self.campaigns);
        let deadline = match stage {
            AttemptStage::Preview => at + PREVIEW_MAX,
            AttemptStage::Dialling => at + campaigns.of(id).map_or(Millis(0), |of| of.pacing.ring) + REPORT_WITHIN,
            AttemptStage::Waiting => at + CONNECT_WITHIN,
            AttemptStage::Talking | AttemptStage::WrapUp => at + TALK_MAX,
            AttemptStage::Finished => Timestamp::NEVER,
        };
        let edited = campaigns.edit(id, |of| {
            let before = (of.attempt, of.deadline);
            (of.attempt.stage, of.attempt.changed_at, of.deadline) = (stage, at, deadline);
            if stage == AttemptStage::Finished {
                of.busy = None;
                of.attempt.seat = of.disposed_by.map_or(of.attempt.seat, |(_, seat)| seat);
            }
            before
        });
        let Some((before, old_deadline)) = edited else { return };
        campaigns.deadlines.remove(&(old_deadline, id));
        campaigns.deadlines.extend((deadline != Timestamp::NEVER).then_some((deadline, id)));
        campaigns.waiting.retain(|other| *other != id);
        campaigns.waiting.extend((stage == AttemptStage::Waiting).then_some(id));
        self.arm_attempts();
        let needed_agent = matches!(before.stage, AttemptStage::Dialling | AttemptStage::Waiting);
        if needed_agent && matches!(before.mode, Mode::Progressive | Mode::Predictive) {
            self.review_holds(before.key.campaign);
        }
    }

    fn arm_attempts(&mut self) {
        let first = self.campaigns.deadlines.first().map_or(Timestamp::NEVER, |(at, _)| *at);
        self.timers.set(&mut self.campaigns.timer, Timed::Attempts, first);
    }

    /// One attempt a step: the timer fires again for the next.
    pub(super) fn attempt_is_due(&mut self) {
        if let Some(due) = self.campaigns.deadlines.first().copied().filter(|(at, _)| *at <= self.at) {
            self.campaigns.deadlines.remove(&due);
            self.give_up_attempt(due.1);
        }
        self.arm_attempts();
    }

    /// How many attempts may begin.
    pub(super) fn wanted(&self, of: &Campaign, now: Timestamp) -> u32 {
        let Some(plan) = self.plan.as_ref().filter(|_| of.pacing.is_running) else { return 0 };
        let in_progress = of.attempts().filter(|of| !matches!(of.stage, AttemptStage::WrapUp | AttemptStage::Finished)).count();
        let room = (of.pacing.concurrent_max as usize).saturating_sub(in_progress);
        let room = room.min(ATTEMPTS_MAX.saturating_sub(self.campaigns.index.len())) as u32;
        match (of.pacing.mode, of.queue(plan)) {
            (Mode::Message, _) | (Mode::Agentless, Some(_)) => room,
            // An answered call would find no place in the tables.
            _ if room == 0 || !self.offer_fits() || self.market.tickets_free() == 0 => 0,
            (_, Some((_, queue))) => of.pacer.wanted(self, plan, &of.calls(queue), now).min(room),
            (_, None) => 0,
        }
    }

    /// Comes before anybody looks for a contact.
    fn review_holds(&mut self, campaign: CampaignId) {
        if self.steps.front() != Some(&Step::HoldAgents { campaign }) {
            self.steps.push_front(Step::HoldAgents { campaign });
        }
    }

    /// The agents that the pacer wants held.
    pub(super) fn plan_holds(&self, id: CampaignId) -> Vec<SeatId> {
        let Some((plan, of)) = self.plan.as_ref().zip(self.campaigns.all.get(&id)) else { return Vec::new() };
        of.queue(plan).map_or_else(Vec::new, |(_, queue)| of.pacer.holds(self, plan, &of.calls(queue)))
    }

    /// Holds these agents for the campaign's calls, and those who are kept for one call alone. Its others are released.
    pub(super) fn hold_agents(&mut self, id: CampaignId, shared: Vec<SeatId>) {
        let mut new: BTreeSet<SeatId> = shared.iter().copied().collect();
        if let Some(of) = self.campaigns.all.get_mut(&id) {
            of.pacer.set_held(shared);
            new.extend(of.ringing().map(|of| of.seat).filter(|seat| !seat.is_none()));
        }
        let old: BTreeSet<SeatId> = self.campaigns.held.iter().filter(|(_, by)| **by == id).map(|(seat, _)| *seat).collect();
        for seat in old.symmetric_difference(&new) {
            self.set_held(*seat, new.contains(seat).then_some(id));
        }
    }

    pub(super) fn set_held(&mut self, seat: SeatId, by: Option<CampaignId>) {
        match by {
            Some(campaign) => self.campaigns.held.insert(seat, campaign),
            None => self.campaigns.held.remove(&seat),
        };
        if let Some(slot) = self.seat_slot(seat) {
            self.looks_on(slot);
        }
    }

    fn campaign_contacts(&self) -> impl Iterator<Item = &Conversation> {
        self.campaigns.contacts.iter().filter_map(|slot| self.conversations.get(*slot))
    }

    /// The queues' lengths without campaigns' contacts. O(those contacts).
    #[inline]
    pub(super) fn inbound_lengths(&self) -> Cow<'_, [u32]> {
        if self.campaigns.contacts.is_empty() { Cow::Borrowed(&self.queue_lengths) } else { self.lengths_without(|_| true) }
    }

    /// The queues' lengths without some of campaigns' contacts.
    pub(super) fn lengths_without(&self, is_left_out: fn(&Conversation) -> bool) -> Cow<'_, [u32]> {
        let mut lengths = Cow::Borrowed(&self.queue_lengths[..]);
        for c in self.campaign_contacts().filter(|c| matches!(c.owner, Owner::Lane | Owner::Offer) && is_left_out(c)) {
            // A view may be read in the middle of a policy swap.
            if let Some(length) = lengths.to_mut().get_mut(usize::from(c.queue)) {
                *length = length.saturating_sub(1);
            }
        }
        lengths
    }

    pub(super) fn inbound_ledger(&self) -> Ledger {
        let mut ledger = self.ledger;
        ledger.exits = ledger.exits.combine(&self.campaigns.exits, u64::saturating_sub);
        ledger.offered = ledger.offered.saturating_sub(self.campaigns.exits.total());
        for c in self.campaign_contacts() {
            let count = match c.owner {
                Owner::Nobody | Owner::Bot => &mut ledger.with_bot,
                Owner::Lane | Owner::Aside => &mut ledger.waiting,
                Owner::Offer => &mut ledger.in_offer,
                Owner::Seat | Owner::Pending => &mut ledger.in_service,
                Owner::Manual => &mut ledger.manual,
            };
            *count = count.saturating_sub(1);
            ledger.offered = ledger.offered.saturating_sub(1);
        }
        ledger
    }

    pub(super) fn check_campaigns(&self) -> Result<(), &'static str> {
        let Campaigns { all, index, deadlines, timer, waiting, held, contacts, .. } = &self.campaigns;
        let count = |stage| self.campaigns.attempts().filter(|of| of.stage == stage).count();
        if self.campaigns.attempts().count() != index.len()
            || count(AttemptStage::Finished) + deadlines.len() != index.len()
            || count(AttemptStage::Waiting) != waiting.len()
        {
            return Err("campaigns: the indexes are not those of the attempts");
        }
        for Unsettled { attempt, deadline, claims, .. } in all.values().flat_map(|of| of.attempts.values()) {
            let is_timed = deadlines.contains(&(*deadline, attempt.conversation));
            let is_sound = match attempt.stage {
                AttemptStage::Finished => attempt.result.is_some(),
                AttemptStage::Dialling => is_timed,
                AttemptStage::WrapUp => is_timed && self.engagements.iter().any(|(_, e)| claims.contains(&e.id.claim())),
                _ => is_timed && is_campaign_contact(self, attempt.conversation),
            };
            if !is_sound {
                return Err("campaigns: an attempt lacks its result, its deadline, its contact or its wrap-up");
            }
        }
        if self.campaign_contacts().filter(|c| c.owner != Owner::Nobody).count() != contacts.len() {
            return Err("campaigns: a contact that has ended is still counted");
        }
        if !self.steps.is_empty() {
            return Ok(());
        }
        if deadlines.first().is_some_and(|(at, _)| *at != timer.deadline) {
            return Err("campaigns: the first deadline has no timer");
        }
        for (seat, by) in held {
            let open = self.seat_slot(*seat).and_then(|slot| self.seats.get(slot)).filter(|seat| seat.open);
            let is_needed = all.get(by).is_some_and(|of| of.ringing().next().is_some() || !waiting.is_empty());
            if !is_needed || open.is_some_and(|seat| self.market.seat_free_units(SeatSlot(seat.market)) > 0) {
                return Err("campaigns: an agent is held for no call, or could be offered something else");
            }
        }
        Ok(())
    }
}
