//! Calls: which node holds each, calls that agents dial, and agents whose audio fails.

use super::Tenant;
use super::dialogue::Start;
use super::inbound::Asked;
use super::state::{NOWHERE, Owner, Seat, Stage};
use crate::policy::capacity::UNITS_MAX;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_matcher::market::{SeatSlot, TicketSlot};
use tidegate_model::call::{Call, CallAgent, CallEvent, CallView};
use tidegate_model::name::FORWARDED;
use tidegate_model::output::{Chain, Item, LimitKind, Presence, Refusal, Rescind};
use tidegate_model::record::{Exit, Face};
use tidegate_model::{ConversationId, CustomerId, NodeId, SeatId, since};

/// The node of each call in progress. Such a conversation stays in memory.
#[derive(Clone, Debug, Default)]
pub(super) struct Calls(pub(super) BTreeMap<ConversationId, NodeId>);

impl Calls {
    pub(super) fn has(&self, conversation: ConversationId) -> bool {
        !self.0.is_empty() && self.0.contains_key(&conversation)
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        for (conversation, node) in &self.0 {
            chain.wide(conversation.0);
            chain.word(node.0);
        }
    }
}

/// An event that was checked.
#[derive(Debug)]
pub(super) struct Change {
    event: CallEvent,
    node: NodeId,
    seat: SeatId,
    /// The contact that an agent's dialling begins.
    begins: Option<Asked>,
}

impl Change {
    pub(super) fn is_customer_speech(&self) -> bool {
        self.event == CallEvent::Speech && self.seat.is_none()
    }
}

impl Tenant {
    /// Whether the conversation is a call in progress, a callback or a campaign's contact, or has video.
    pub(super) fn is_call(&self, slot: u32) -> bool {
        self.conversations.get(slot).is_some_and(|c| {
            self.calls.has(c.id)
                || self.has_video(slot)
                || self.campaigns.has_contact(slot)
                || (self.is_called_back(slot) && !c.dialogue.is_written())
        })
    }

    /// Whether a person has a call, from its offer until its wrap-up. They are offered nothing else meanwhile. O(their claims).
    #[inline]
    pub(super) fn is_on_call(&self, seat: &Seat) -> bool {
        let is_call =
            |slot: &u32| self.engagements.get(*slot).is_some_and(|e| e.stage != Stage::WrapUp && self.is_call(e.conversation));
        let has_calls = !self.calls.0.is_empty()
            || !self.beside.callbacks.is_empty()
            || !self.videos.is_empty()
            || !self.campaigns.contacts.is_empty();
        has_calls && self.version >= since::WHOLE_AGENT && seat.engaged.iter().any(is_call) && !seat.is_ai()
    }

    /// Whether an agent has a call, or is held for one that rings.
    #[inline]
    pub(super) fn is_taken_by_call(&self, seat: &Seat) -> bool {
        self.is_on_call(seat) || self.campaigns.holds(seat.id)
    }

    /// A person has joined this conversation. If it has a live call, they cannot answer their other offers, and must not miss them.
    #[inline]
    pub(super) fn withdraw_offers_beside_call(&mut self, slot: u32, conversation: ConversationId) {
        let is_live = self.calls.has(conversation)
            || (!self.videos.is_empty() && self.conversation_slot(conversation).is_some_and(|slot| self.has_video(slot)));
        let Some(seat) = self.seats.get(slot).filter(|seat| is_live && self.is_on_call(seat)) else { return };
        for offer in seat.engaged.clone() {
            if self.engagements.get(offer).is_some_and(|e| e.stage == Stage::Offered) {
                self.return_offer(offer, Rescind::SeatGone);
            }
        }
    }

    /// A conversation has become a call, or is one no longer: its agents' room has changed.
    pub(super) fn call_changed(&mut self, slot: u32) {
        let Some(view) = self.call_at(slot).filter(|_| self.version >= since::WHOLE_AGENT) else { return };
        for agent in view.agents {
            if let Some(seat) = self.seat_slot(agent.seat) {
                if agent.has_accepted {
                    self.withdraw_offers_beside_call(seat, view.conversation);
                }
                self.looks_on(seat);
            }
        }
    }

    /// Whether a caller already waits for a callback in another conversation. O(callbacks).
    pub(super) fn has_other_callback(&self, id: ConversationId, customer: CustomerId) -> bool {
        self.version >= since::CALL_DETAILS && self.calls.has(id) && self.callback_beside(id, customer).is_some()
    }

    fn callback_beside(&self, id: ConversationId, customer: CustomerId) -> Option<u32> {
        let is_other = |slot: &u32| self.conversations.get(*slot).is_some_and(|c| c.customer == customer && c.id != id);
        if customer.is_none() { None } else { self.beside.callbacks.keys().copied().find(is_other) }
    }

    /// The callback that a conversation's customer waits for in another conversation.
    pub fn other_callback(&self, id: ConversationId) -> Option<CallView> {
        let customer = self.conversations.get(self.conversation_slot(id)?)?.customer;
        self.call_at(self.callback_beside(id, customer)?)
    }

    /// `request` is the account's own, whatever the opening hours.
    pub(super) fn plan_call(
        &self,
        id: ConversationId,
        call: &Call<'_>,
        request: impl FnOnce() -> Result<Asked, Refusal>,
    ) -> Result<Change, Refusal> {
        let Call { event, node, seat, .. } = *call;
        match self.calls.0.get(&id) {
            Some(_) if event.starts() => return Err(Refusal::AlreadyOpen),
            None if event == CallEvent::Started && self.bars_call(id) => return Err(Refusal::NotOpen),
            // A transcription may come after the end.
            holder if !event.starts() && event != CallEvent::Speech && holder != Some(&node) => return Err(Refusal::NotOpen),
            _ => {}
        }
        let slot = self.conversation_slot(id);
        let begins = match event {
            CallEvent::Dialled if slot.and_then(|s| self.conversations.get(s)).is_some_and(|c| c.owner != Owner::Nobody) => {
                return Err(Refusal::AlreadyOpen);
            }
            CallEvent::Dialled => Some(self.plan_dialling(seat, request()?)?),
            CallEvent::Unreachable if slot.and_then(|slot| self.claim_in(slot, seat)).is_none() => return Err(Refusal::ClaimGone),
            _ => None,
        };
        Ok(Change { event, node, seat, begins })
    }

    fn plan_dialling(&self, seat: SeatId, asked: Asked) -> Result<Asked, Refusal> {
        let agent = self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).ok_or(Refusal::UnknownSeat)?;
        if !agent.signed_in() {
            Err(Refusal::NotSignedIn)
        } else if self.is_on_call(agent) || (agent.open && self.campaigns.holds(seat)) {
            Err(Refusal::Unfit)
        } else if !self.offer_fits() || agent.engaged.len() >= usize::from(UNITS_MAX) {
            Err(Refusal::Limit(LimitKind::Engagements))
        } else {
            self.check_room(Asked { preferred: SeatId::NONE, refused: None, ..asked })
        }
    }

    /// The seat's claim in a conversation, in any role; from version 10, also its offer.
    fn claim_in(&self, conversation: u32, seat: SeatId) -> Option<u32> {
        let counts = |stage: Stage| stage.in_service() || (stage == Stage::Offered && self.version >= since::CALL_DETAILS);
        let is_here = |slot: &u32| self.engagements.get(*slot).is_some_and(|e| e.conversation == conversation && counts(e.stage));
        self.seats.get(self.seat_slot(seat)?)?.engaged.iter().copied().find(is_here)
    }

    pub(super) fn commit_call(&mut self, slot: u32, id: ConversationId, change: Change) {
        let Change { event, node, seat, begins } = change;
        match event {
            CallEvent::Speech if seat.is_none() => self.item(slot, Item::FromCustomer),
            CallEvent::Speech => self.add_item(slot, Item::FromSeat { seat }, false),
            _ => self.item(slot, Item::Call { event, seat }),
        }
        match event {
            CallEvent::Started | CallEvent::Dialled => drop(self.calls.0.insert(id, node)),
            CallEvent::Ended => {
                self.calls.0.remove(&id);
                self.attempt_call_ended(id);
            }
            CallEvent::NotPlaced => self.callback_not_placed(slot, seat),
            CallEvent::Answered => self.customer_answered(slot, 0),
            CallEvent::Forwarded if self.conversations.get(slot).is_some_and(|c| c.owner != Owner::Nobody) => {
                let is_served = self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Seat && !self.is_ai(c.seat));
                self.cut_contact(slot, if is_served { Exit::Served } else { Exit::Cancelled(FORWARDED) });
            }
            CallEvent::Unreachable => {
                if let Some((claim, agent)) = self.claim_in(slot, seat).zip(self.seat_slot(seat)) {
                    if self.seats.get(agent).is_some_and(|agent| agent.presence == Presence::Ready) {
                        self.present(agent, Presence::NotResponding);
                    }
                    match self.engagements.get(claim).map(|e| e.stage) {
                        Some(Stage::Offered) => self.return_offer(claim, Rescind::SeatGone),
                        _ => self.give_back(claim, SeatId::NONE, tidegate_model::output::RequeueReason::Disconnected),
                    }
                }
            }
            _ => {}
        }
        if matches!(event, CallEvent::Started | CallEvent::Ended) {
            self.call_changed(slot);
        }
        if let Some(asked) = begins {
            self.begin_for(slot, Start::Outbound, seat, &asked);
        }
        self.rearm(slot);
    }

    /// Begins a contact and assigns it in one step, so that nobody else is offered it.
    pub(super) fn begin_for(&mut self, slot: u32, start: Start, seat: SeatId, asked: &Asked) {
        self.open_contact(slot, start);
        if self.has_outcomes() {
            // Nobody waits, so a peak plan has nothing to offer.
            self.enqueue(slot, asked, self.at, None);
        } else {
            self.route_new(slot, tidegate_model::input::FirstOwner::Queue, asked);
        }
        self.hand_to(slot, seat);
    }

    /// Gives a waiting contact to a signed-in agent, whatever their skills and room.
    pub(super) fn hand_to(&mut self, slot: u32, seat: SeatId) {
        let ticket = self.conversations.get(slot).map_or(NOWHERE, |c| c.ticket);
        let market = self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).map_or(NOWHERE, |agent| agent.market);
        match self.market.hand_out(TicketSlot(ticket), SeatSlot(market), self.at) {
            Some(choice) => drop(self.take_choice(Face::Assigned, &choice)),
            None => self.exit(slot, Exit::Failed),
        }
    }

    /// A conversation in memory, as the node of its call sees it. O(guests of the tenant).
    pub fn call(&self, conversation: ConversationId) -> Option<CallView> {
        self.call_at(self.conversation_slot(conversation)?)
    }

    /// Every conversation with a call in progress, and every callback that an agent has accepted. O(calls + callbacks).
    pub fn calls(&self) -> Vec<CallView> {
        let is_due = |slot: &&u32| self.conversations.get(**slot).is_some_and(|c| c.owner == Owner::Seat && !self.calls.has(c.id));
        let callbacks = self.beside.callbacks.keys().filter(is_due).filter_map(|slot| self.call_at(*slot));
        self.calls.0.keys().filter_map(|conversation| self.call(*conversation)).chain(callbacks).collect()
    }

    /// Every callback that waits for an agent or for its time. O(callbacks).
    pub fn waiting_callbacks(&self) -> Vec<CallView> {
        self.beside.callbacks.keys().filter_map(|slot| self.call_at(*slot)).filter(|view| view.is_waiting).collect()
    }

    fn call_at(&self, slot: u32) -> Option<CallView> {
        let c = self.conversations.get(slot)?;
        let agent = |engagement: u32| {
            let e = self.engagements.get(engagement)?;
            let (seat, mut agent) = (self.seats.get(e.seat)?, CallAgent::default());
            (agent.seat, agent.offer, agent.is_ai) = (seat.id, e.id, seat.is_ai());
            (agent.has_accepted, agent.role) = (e.stage != Stage::Offered, self.guest_role(engagement));
            Some(agent)
        };
        let own = matches!(c.owner, Owner::Offer | Owner::Seat).then_some(c.engagement);
        let mut view = CallView::default();
        (view.conversation, view.account, view.n, view.contact) = (c.id, c.account, c.n, c.contact);
        view.node = self.calls.0.get(&c.id).copied();
        view.is_waiting = matches!(c.owner, Owner::Lane | Owner::Offer | Owner::Aside | Owner::Manual);
        view.is_campaign_attempt = self.campaigns.attempt(c.id).is_some();
        view.is_callback = self.is_called_back(slot);
        view.agents = own.into_iter().chain(self.round_of(slot).skip(1)).chain(self.guests_of(slot)).filter_map(agent).collect();
        Some(view)
    }
}
