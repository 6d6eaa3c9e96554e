//! One attempt of a campaign, from its right to dial until its final result.
//!
//! ```text
//! Preview ─► Dialling ─► Waiting ─► Talking ─► WrapUp ─► Finished ─► settled
//! ```
//!
//! An attempt may skip stages but never returns to one, so it is dialled at most once. Once it has a contact, it follows that contact.

use super::Tenant;
use super::campaign::{Campaign, Unsettled};
use super::dialogue::Start;
use super::inbound::Asked;
use super::state::{Conversation, Extra, NOWHERE, Owner, Step};
use alloc::vec::Vec;
use tidegate_matcher::market::{SeatSlot, TicketSlot};
use tidegate_model::campaign::{ATTEMPTS_MAX, Attempt, AttemptAct, AttemptKey, AttemptResult, AttemptStage, Mode};
use tidegate_model::input::Inbound;
use tidegate_model::output::{Item, LimitKind, Presence, Refusal, Rescind};
use tidegate_model::record::{Exit, Face};
use tidegate_model::task::Task;
use tidegate_model::{AccountId, ClaimId, ContactId, ConversationId, NodeId, QueueName, ReasonName, SeatId, Timestamp, since};

/// `data` is the transcript item that holds the row's attributes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Begin { key: AttemptKey, node: NodeId, mode: Mode, agent: Option<Agent>, data: Option<Item> },
    Dial { node: NodeId },
    Answered { agent: Option<Agent>, data: Option<Item> },
    Late,
    End(AttemptResult),
    Unreachable { seat: u32 },
}

/// The agent for an attempt, with the request that puts its contact in their queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct Agent {
    seat: SeatId,
    asked: Asked,
}

impl Change {
    /// Whether the conversation must be in memory. A message's never is, and a full table must not refuse a result.
    pub(super) fn needs_conversation(&self) -> bool {
        matches!(self, Self::Answered { .. }) || matches!(self, Self::Begin { mode, .. } if *mode != Mode::Message)
    }
}

/// Whether its calls are meant for agents, and so count towards the rate of abandonment.
const fn is_for_agents(mode: Mode) -> bool {
    matches!(mode, Mode::Preview | Mode::Progressive | Mode::Predictive)
}

/// The exit of a contact that ends because of its attempt's result.
fn exit_of(result: AttemptResult) -> Exit {
    match result {
        AttemptResult::Connected | AttemptResult::Completed | AttemptResult::Sent => Exit::Served,
        AttemptResult::Partial => Exit::CustomerLeft,
        AttemptResult::Skipped | AttemptResult::Cancelled | AttemptResult::OptedOut => {
            Exit::Cancelled(ReasonName::of(result.slug()))
        }
        _ => Exit::NotConnected(ReasonName::of(result.slug())),
    }
}

impl Tenant {
    pub(super) fn plan_attempt(
        &self,
        inbound: &Inbound<'_>,
        resident: Option<&Conversation>,
        task: &Task<'_>,
        act: AttemptAct,
    ) -> Result<Change, Refusal> {
        let data = (!task.body.is_empty()).then_some(Item::TaskData { reference: task.reference });
        let open = resident.filter(|c| c.owner != Owner::Nobody);
        if let AttemptAct::Begin { key, node, reserves_agent } = act {
            let (mode, agent) = self.plan_begin(inbound, key, reserves_agent)?;
            let is_in_use = mode != Mode::Message && (open.is_some() || self.calls.has(inbound.conversation));
            return if is_in_use { Err(Refusal::AlreadyOpen) } else { Ok(Change::Begin { key, node, mode, agent, data }) };
        }
        let attempt = self.campaigns.unfinished(inbound.conversation).ok_or(Refusal::NotOpen)?;
        let has_it = |seat| open.is_some_and(|c| c.seat == seat && matches!(c.owner, Owner::Offer | Owner::Seat));
        match (act, attempt.stage) {
            (AttemptAct::Dial { seat, .. } | AttemptAct::Skip { seat }, _) if !has_it(seat) => Err(Refusal::ClaimGone),
            (AttemptAct::Dial { node, .. }, AttemptStage::Preview) => Ok(Change::Dial { node }),
            (AttemptAct::Skip { .. }, AttemptStage::Preview) => Ok(Change::End(AttemptResult::Skipped)),
            (AttemptAct::Answered | AttemptAct::AnsweredFor { .. }, AttemptStage::Dialling) => match attempt.mode {
                Mode::Message => Err(Refusal::Unfit),
                Mode::Preview => Ok(Change::Answered { agent: None, data: None }),
                _ if open.is_some() => Err(Refusal::AlreadyOpen),
                Mode::Agentless => Ok(Change::Answered { agent: None, data }),
                Mode::Progressive | Mode::Predictive => {
                    let connected = if let AttemptAct::AnsweredFor { seat } = act { Some(seat) } else { None };
                    Ok(Change::Answered { agent: self.agent_for(&attempt, connected), data })
                }
            },
            (AttemptAct::Late, _) if attempt.answered_at.is_some() => Ok(Change::Late),
            (AttemptAct::End(result), _) => Ok(Change::End(result)),
            (AttemptAct::Unreachable { seat }, _) => {
                let is_ready = |slot: &u32| self.seats.get(*slot).is_some_and(|seat| seat.open && !self.is_on_call(seat));
                self.seat_slot(seat).filter(is_ready).map(|seat| Change::Unreachable { seat }).ok_or(Refusal::Unfit)
            }
            _ => Err(Refusal::Unfit),
        }
    }

    fn plan_begin(&self, inbound: &Inbound<'_>, key: AttemptKey, reserves_agent: bool) -> Result<(Mode, Option<Agent>), Refusal> {
        let (plan, campaign) = self.plan.as_ref().zip(self.campaigns.all.get(&key.campaign)).ok_or(Refusal::NotOpen)?;
        let mode = campaign.pacing.mode;
        if key.serial != campaign.serial {
            return Err(Refusal::Changed);
        } else if self.campaigns.index.contains_key(&inbound.conversation) || campaign.attempts().any(|of| of.key.row == key.row) {
            return Err(Refusal::AlreadyOpen);
        } else if self.campaigns.index.len() >= ATTEMPTS_MAX {
            return Err(Refusal::Limit(LimitKind::Attempts));
        } else if self.wanted(campaign, self.at) == 0 {
            return Err(Refusal::Unfit);
        } else if !is_for_agents(mode) {
            return Ok((mode, None));
        }
        let (asked, queue) = self.request_of(campaign, inbound.account)?;
        if mode == Mode::Preview || (mode == Mode::Predictive && reserves_agent) {
            let seat = campaign.pacer.spare_agent(self, plan, queue).ok_or(Refusal::Unfit)?;
            return Ok((mode, Some(Agent { seat, asked })));
        }
        Ok((mode, None))
    }

    /// The queue's opening hours, its length and peak plans do not apply: nobody waits in it.
    fn request_of(&self, campaign: &Campaign, account: AccountId) -> Result<(Asked, QueueName), Refusal> {
        let plan = self.plan.as_ref().ok_or(Refusal::NoPolicy)?;
        let (queue, name) = campaign.queue(plan).ok_or(Refusal::UnknownQueue)?;
        let (class, weight) = (plan.default_class, self.account(account).ok_or(Refusal::UnknownAccount)?.weight);
        Ok((
            self.check_room(Asked { queue, class, weight, extra: Extra::default(), preferred: SeatId::NONE, refused: None })?,
            name,
        ))
    }

    /// Who can take an answered call now. `connected` comes before the other held agents.
    fn agent_for(&self, attempt: &Attempt, connected: Option<SeatId>) -> Option<Agent> {
        let (plan, campaign) = (self.plan.as_ref().filter(|_| self.offer_fits())?, self.campaigns.all.get(&attempt.key.campaign)?);
        let (asked, queue) = self.request_of(campaign, attempt.account).ok()?;
        let kept = self.seat_slot(attempt.seat).and_then(|slot| self.seats.get(slot));
        let kept = kept.filter(|seat| seat.open && seat.engaged.is_empty()).map(|seat| seat.id);
        let kept = kept.or(connected.filter(|seat| self.plan_holds(attempt.key.campaign).contains(seat)));
        let seat = kept.or_else(|| campaign.pacer.agent_for(self, plan, queue)).or_else(|| self.pausing_agent(attempt))?;
        Some(Agent { seat, asked })
    }

    /// An agent who has paused too late for their progressive call to be cancelled. The pause waits for that call.
    fn pausing_agent(&self, attempt: &Attempt) -> Option<SeatId> {
        if self.version < since::STANDBY || attempt.mode != Mode::Progressive {
            return None;
        }
        let held = self.campaigns.held.iter().filter(|(_, campaign)| **campaign == attempt.key.campaign);
        let mut held = held.filter_map(|(seat, _)| self.seats.get(self.seat_slot(*seat)?));
        held.find(|seat| seat.linked && seat.engaged.is_empty() && matches!(seat.presence, Presence::Paused { .. }))
            .map(|seat| seat.id)
    }

    /// An answered call that waits, with an agent who has come free for it.
    pub(super) fn plan_connection(&self) -> Option<(u32, Agent)> {
        self.campaigns.waiting.iter().find_map(|id| {
            let slot =
                self.conversation_slot(*id).filter(|slot| self.conversations.get(*slot).is_some_and(|c| c.owner == Owner::Bot))?;
            Some((slot, self.agent_for(&self.campaigns.attempt(*id)?, None)?))
        })
    }

    /// The queue of the campaign that a conversation was made for.
    pub(super) fn campaign_queue(&self, id: ConversationId) -> Option<QueueName> {
        let campaign = self.campaigns.all.get(&self.campaigns.index.get(&id)?.0)?;
        campaign.queue(self.plan.as_ref()?).map(|(_, name)| name)
    }

    pub(super) fn commit_attempt(&mut self, id: ConversationId, account: AccountId, change: Change) {
        let (at, slot) = (self.at, self.conversation_slot(id).unwrap_or(NOWHERE));
        match change {
            Change::Begin { key, node, mode, agent, data } => {
                let Some(campaign) = self.campaigns.all.get_mut(&key.campaign) else { return };
                let attempt = Attempt {
                    key,
                    conversation: id,
                    account,
                    node,
                    mode,
                    stage: if mode == Mode::Preview { AttemptStage::Preview } else { AttemptStage::Dialling },
                    result: None,
                    contact: ContactId::NONE,
                    seat: agent.map_or(SeatId::NONE, |agent| agent.seat),
                    disposition: ReasonName::NONE,
                    is_abandoned: false,
                    began_at: at,
                    answered_at: None,
                    changed_at: at,
                };
                campaign.serial += 1;
                let new = Unsettled { attempt, deadline: Timestamp::NEVER, busy: None, claims: Vec::new(), disposed_by: None };
                campaign.attempts.insert(key.serial, new);
                self.campaigns.index.insert(id, (key.campaign, key.serial));
                self.set_stage(id, attempt.stage);
                match agent {
                    Some(agent) if mode == Mode::Preview => {
                        self.open_campaign_contact(slot, id, data);
                        self.offer_preview(slot, &agent);
                    }
                    Some(agent) => self.set_held(agent.seat, Some(key.campaign)),
                    None => {}
                }
            }
            Change::Dial { node } => {
                if let Some(offer) = self.conversations.get(slot).filter(|c| c.owner == Owner::Offer).map(|c| c.engagement) {
                    self.accept(offer);
                }
                self.campaigns.edit(id, |of| (of.attempt.node, of.attempt.began_at) = (node, at));
                self.set_stage(id, AttemptStage::Dialling);
            }
            Change::Answered { agent, data } => {
                let Some(mode) = self.campaigns.attempt(id).map(|of| of.mode) else { return };
                self.stop_ringing(id, true);
                if mode != Mode::Preview {
                    self.open_campaign_contact(slot, id, data);
                }
                self.customer_answered(slot, 0);
                match mode {
                    Mode::Preview => self.start_talking(id, AttemptResult::Connected),
                    Mode::Agentless => self.start_talking(id, AttemptResult::Partial),
                    _ => self.set_stage(id, AttemptStage::Waiting),
                }
                agent.iter().for_each(|agent| self.connect(slot, agent));
            }
            Change::Late => self.count_abandoned(id),
            Change::End(result) => self.end_attempt(id, result),
            Change::Unreachable { seat } => self.present(seat, Presence::NotResponding),
        }
        if change.needs_conversation() {
            self.rearm(slot);
        }
    }

    fn open_campaign_contact(&mut self, slot: u32, id: ConversationId, data: Option<Item>) {
        self.campaigns.contacts.insert(slot);
        self.open_contact(slot, Start::Outbound);
        data.into_iter().for_each(|item| self.item(slot, item));
        let contact = self.conversations.get(slot).map_or(ContactId::NONE, |c| c.contact);
        self.campaigns.edit(id, |of| of.attempt.contact = contact);
    }

    fn offer_preview(&mut self, slot: u32, agent: &Agent) {
        self.enqueue(slot, &agent.asked, self.at, None);
        let ticket = self.conversations.get(slot).map(|c| TicketSlot(c.ticket));
        let seat = self.seat_slot(agent.seat).and_then(|slot| self.seats.get(slot)).map(|seat| SeatSlot(seat.market));
        match ticket.zip(seat).and_then(|(ticket, seat)| self.market.hand_out(ticket, seat, self.at)) {
            Some(choice) => self.offer(Face::Assigned, &choice),
            None => self.exit(slot, Exit::Failed),
        }
    }

    fn connect(&mut self, slot: u32, agent: &Agent) {
        self.enqueue(slot, &agent.asked, self.at, None);
        self.hand_to(slot, agent.seat);
    }

    /// The search that was interrupted goes on afterwards.
    pub(super) fn commit_connection(&mut self, slot: u32, agent: &Agent, again: Step) {
        self.steps.push_front(again);
        self.connect(slot, agent);
    }

    fn stop_ringing(&mut self, id: ConversationId, by_person: bool) {
        let at = self.at;
        let edited = self.campaigns.edit(id, |of| {
            of.attempt.answered_at = by_person.then_some(at);
            if of.attempt.mode != Mode::Preview {
                of.attempt.seat = SeatId::NONE;
            }
            of.attempt
        });
        if let Some((attempt, campaign)) = edited.filter(|of| is_for_agents(of.mode)).zip(self.campaigns.of(id)) {
            campaign.pacer.rang(at.since(attempt.began_at), by_person);
            campaign.answered += u64::from(by_person);
        }
    }

    fn start_talking(&mut self, id: ConversationId, result: AttemptResult) {
        let at = self.at;
        let is_in_time = self.campaigns.edit(id, |of| {
            of.attempt.result = Some(result);
            of.busy = is_for_agents(of.attempt.mode).then_some((of.attempt.seat, at));
            of.busy.is_some() && !of.attempt.is_abandoned
        });
        if let Some(campaign) = self.campaigns.of(id).filter(|_| is_in_time == Some(true)) {
            campaign.pacer.answered(false, at);
        }
        self.set_stage(id, AttemptStage::Talking);
    }

    /// Counts an answered call against the cap, once.
    fn count_abandoned(&mut self, id: ConversationId) {
        let counts = |of: &Attempt| is_for_agents(of.mode) && of.answered_at.is_some() && !of.is_abandoned;
        let Some((attempt, campaign)) = self.campaigns.unfinished(id).filter(counts).zip(self.campaigns.of(id)) else { return };
        campaign.abandoned += 1;
        match attempt.stage {
            AttemptStage::Talking | AttemptStage::WrapUp => campaign.pacer.abandoned_later(),
            _ => campaign.pacer.answered(true, self.at),
        }
        self.campaigns.edit(id, |of| of.attempt.is_abandoned = true);
    }

    /// Notes a result, unless it contradicts what is known. Returns the one that stands.
    fn record_result(&mut self, attempt: &Attempt, result: AttemptResult) -> AttemptResult {
        use AttemptResult::{Abandoned, Cancelled, Completed, Connected, Lost, Machine, MessageLeft, OptedOut, Partial};
        let id = attempt.conversation;
        let by_person = matches!(result, Connected | Completed | Partial | Abandoned | OptedOut);
        let result = match attempt.result {
            Some(OptedOut) => OptedOut,
            Some(Connected) if result == Partial => Connected,
            // A failure after the answer must not make the row look as if nobody was reached.
            Some(known) if !by_person && !matches!(result, Machine | MessageLeft) => known,
            None if attempt.stage == AttemptStage::Waiting && result != OptedOut => Abandoned,
            _ => result,
        };
        if attempt.stage == AttemptStage::Dialling && !matches!(result, Lost | Cancelled) {
            self.stop_ringing(id, by_person);
        }
        if result == Abandoned || attempt.stage == AttemptStage::Waiting {
            self.count_abandoned(id);
        }
        self.campaigns.edit(id, |of| of.attempt.result = Some(result));
        result
    }

    /// The attempt has a result. Its contact ends too, unless the customer is talking to an agent or waiting for one in a queue.
    pub(super) fn end_attempt(&mut self, id: ConversationId, reported: AttemptResult) {
        let Some(attempt) = self.campaigns.unfinished(id) else { return };
        let result = self.record_result(&attempt, reported);
        let slot = self.conversation_slot(id).filter(|slot| self.campaigns.has_contact(*slot)).unwrap_or(NOWHERE);
        let owner = self.conversations.get(slot).filter(|c| c.contact == attempt.contact).map(|c| (c.owner, c.engagement));
        match (attempt.stage, owner) {
            (AttemptStage::WrapUp, _) => {}
            (_, None) => self.set_stage(id, AttemptStage::Finished),
            // The agent has nothing to wrap up.
            (stage, Some((Owner::Seat, claim))) if stage == AttemptStage::Preview || reported == AttemptResult::Abandoned => {
                self.campaigns.edit(id, |of| of.busy = None);
                self.exit(slot, exit_of(result));
                self.release(claim);
            }
            (AttemptStage::Talking, _) if reported == AttemptResult::Lost => self.cut_contact(slot, Exit::Failed),
            (AttemptStage::Talking, Some((owner, _))) if owner != Owner::Bot && reported != AttemptResult::Abandoned => {}
            _ => self.cut_contact(slot, exit_of(result)),
        }
    }

    /// The unfinished attempt whose contact is open in this conversation.
    #[inline]
    fn attempt_in(&self, slot: u32) -> Option<Attempt> {
        if !self.campaigns.has_contact(slot) {
            return None;
        }
        let c = self.conversations.get(slot)?;
        self.campaigns.unfinished(c.id).filter(|of| of.contact == c.contact)
    }

    /// Whether the contact is a preview that no customer has answered. It is for its one agent, and never waits in a queue.
    #[inline]
    pub(super) fn is_preview(&self, slot: u32) -> bool {
        self.attempt_in(slot).is_some_and(|of| matches!(of.stage, AttemptStage::Preview | AttemptStage::Dialling))
    }

    /// The offer of a preview was declined, missed or withdrawn.
    pub(super) fn return_preview(&mut self, slot: u32, why: Rescind) {
        let Some(attempt) = self.attempt_in(slot) else { return };
        let result = if why == Rescind::Declined { AttemptResult::Skipped } else { AttemptResult::Cancelled };
        self.record_result(&attempt, result);
        self.withdraw_offers(slot, why);
        self.exit(slot, exit_of(result));
    }

    /// An agent has accepted a campaign's contact.
    pub(super) fn attempt_accepted(&mut self, slot: u32, seat: SeatId, claim: ClaimId) {
        if !self.is_preview(slot) {
            self.customer_answered(slot, 0);
        }
        let Some(attempt) = self.attempt_in(slot) else { return };
        let is_person = !self.is_ai(seat);
        self.campaigns.edit(attempt.conversation, |of| {
            of.attempt.seat = seat;
            of.claims.push(claim);
            if is_person && of.attempt.result == Some(AttemptResult::Partial) {
                of.attempt.result = Some(AttemptResult::Connected);
            }
        });
        if attempt.stage == AttemptStage::Waiting {
            self.start_talking(attempt.conversation, AttemptResult::Connected);
        }
    }

    /// A campaign's contact is about to end by `asked`. Returns its true exit.
    pub(super) fn end_campaign_contact(&mut self, slot: u32, asked: Exit) -> Exit {
        let owner = self.conversations.get(slot).map_or(Owner::Nobody, |c| c.owner);
        let mut exit = if asked == Exit::AbandonedWithBot { Exit::CustomerLeft } else { self.true_exit(slot, asked) };
        if let Some(attempt) = self.attempt_in(slot) {
            let is_by_agent = owner == Owner::Seat && matches!(asked, Exit::Served | Exit::Cancelled(_) | Exit::NotConnected(_));
            let implied = match (attempt.stage, exit) {
                (AttemptStage::Preview, _) if is_by_agent => AttemptResult::Skipped,
                (AttemptStage::Preview, _) => AttemptResult::Cancelled,
                (_, Exit::Served | Exit::CustomerLeft) => AttemptResult::Connected,
                (_, Exit::NotConnected(_)) => {
                    AttemptResult::ALL.iter().copied().find(|result| exit_of(*result) == exit).unwrap_or(AttemptResult::Failed)
                }
                _ => AttemptResult::Lost,
            };
            let result = attempt.result.unwrap_or_else(|| self.record_result(&attempt, implied));
            if attempt.stage != AttemptStage::Talking {
                exit = exit_of(result);
            }
            // A call that found no agent has entered no queue, but counts for its campaign's.
            let queue = self.campaign_queue(attempt.conversation).filter(|_| is_for_agents(attempt.mode));
            if let Some((queue, c)) = queue.zip(self.conversations.get_mut(slot).filter(|c| c.queue_name.is_none())) {
                c.queue_name = queue;
            }
            self.set_stage(attempt.conversation, AttemptStage::WrapUp);
            self.finish_if_wrapped_up(attempt.conversation);
        }
        self.campaigns.contacts.remove(&slot);
        self.campaigns.exits.count(exit);
        exit
    }

    /// A claim is about to be released, with the agent's wrap-up code if they chose one.
    ///
    /// The code of whoever spoke to the customer later stands, in whichever order the wrap-ups end.
    pub(super) fn attempt_released(&mut self, claim: u32, code: ReasonName) {
        let Some(e) = self.engagements.get(claim).filter(|_| self.guest_role(claim).is_none()) else { return };
        let (id, seat) = (e.conversation_id, self.seats.get(e.seat).map_or(SeatId::NONE, |seat| seat.id));
        if self.campaigns.unfinished(id).is_none_or(|of| of.contact != e.contact) {
            return;
        }
        let claim = e.id.claim();
        let busy = self.campaigns.edit(id, |of| {
            of.claims.retain(|other| *other != claim);
            if !code.is_none() && of.disposed_by.is_none_or(|(other, _)| other.0 < claim.0) {
                (of.attempt.disposition, of.disposed_by) = (code, Some((claim, seat)));
            }
            of.busy.take_if(|(first, _)| *first == seat)
        });
        if let Some(((_, since), campaign)) = busy.flatten().zip(self.campaigns.of(id)) {
            campaign.pacer.handled(self.at.since(since));
        }
        self.finish_if_wrapped_up(id);
    }

    /// Until the last wrap-up ends, an agent may still give a disposition or record an opt-out.
    fn finish_if_wrapped_up(&mut self, id: ConversationId) {
        if self.campaigns.edit(id, |of| of.attempt.stage == AttemptStage::WrapUp && of.claims.is_empty()) == Some(true) {
            self.set_stage(id, AttemptStage::Finished);
        }
    }

    /// Whether the conversation's attempt has no right to dial: not yet, or no longer.
    pub(super) fn bars_call(&self, id: ConversationId) -> bool {
        self.campaigns.attempt(id).is_some_and(|of| of.stage != AttemptStage::Dialling && of.answered_at.is_none())
    }

    /// The call has ended. An attempt without a result will get none.
    pub(super) fn attempt_call_ended(&mut self, id: ConversationId) {
        if self.campaigns.unfinished(id).is_some_and(|of| of.result.is_none()) {
            self.end_attempt(id, AttemptResult::Lost);
        }
    }
}
