//! One customer on several channels: what was proved in which conversation, and who is one person because of it.
//!
//! ```text
//! web 5 ── token: anna ── web 9 ── phone: +86… ── WeChat 7 ── UnionID: oX ── mini-program 8        one customer
//! ```
//!
//! Conversations and identities are the two sides of a graph, proofs are its edges, a customer is what hangs together. Nothing is ever
//! merged: conversations, transcripts and contacts stay what they are, so that a proof taken back leaves exactly what was there
//! before it. A proof taken back is remembered, because channels say again what they know. Customers have at most
//! [`LINKED_MAX`] conversations, which bounds every walk. It refuses to know what an identity is: hashes come in.

use super::state::{NOWHERE, Owner, Step};
use super::{Delta, Tenant};
use crate::dedup::Kept;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{SeatSlot, TicketSlot};
use tidegate_model::identity::{Evidence, LINKED_MAX, PROOFS_MAX, Witness};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{Chain, Item, LimitKind, Outcome, Refusal};
use tidegate_model::{AccountId, ContactId, ConversationId, EventId, IdentityId, SeatId, since};

/// Rows that are looked at for one to be forgotten when the table is full.
const FORGET_AMONG: usize = 16;

/// That an identity was proved in a conversation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Proof {
    /// Which.
    pub identity: IdentityId,
    /// By what.
    pub by: Evidence,
    /// Whether it links: one that was taken back does not.
    pub stands: bool,
}

/// Another conversation of a customer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkedView {
    /// Which.
    pub conversation: ConversationId,
    /// Its channel account.
    pub account: AccountId,
    /// By what it is linked to any other of his.
    pub by: Vec<Evidence>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Row {
    account: AccountId,
    proofs: Vec<Proof>,
}

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Identities {
    rows: BTreeMap<ConversationId, Row>,
    /// Standing proofs from the other side; made from the rows after a restore.
    #[serde(skip)]
    holders: BTreeSet<(IdentityId, ConversationId)>,
    /// Behind whom the next one to be forgotten is looked for.
    hand: ConversationId,
    /// Over every change: the digest of the table without a walk through it.
    chain: u64,
}

impl Identities {
    pub(super) fn rebuild(&mut self) {
        let standing = |(of, row): (&ConversationId, &Row)| {
            let of = *of;
            row.proofs.iter().filter(|proof| proof.stands).map(move |proof| (proof.identity, of)).collect::<Vec<_>>()
        };
        self.holders = self.rows.iter().flat_map(standing).collect();
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// Nothing where nobody ever proved anything: logs from before there were proofs keep their digests.
    pub(super) fn digest(&self) -> Option<u64> {
        (self.chain != 0).then_some(self.chain)
    }

    fn proofs(&self, of: ConversationId) -> &[Proof] {
        self.rows.get(&of).map_or(&[], |row| &row.proofs)
    }

    fn holders(&self, identity: IdentityId) -> impl Iterator<Item = ConversationId> {
        let from = (identity, ConversationId(0));
        self.holders.range(from..=(identity, ConversationId(u128::MAX))).map(|(_, holder)| *holder)
    }

    /// Conversations of the customers of these, themselves included. O(proofs of what is found), at most
    /// [`LINKED_MAX`] × [`PROOFS_MAX`] a customer.
    fn together(&self, start: impl IntoIterator<Item = ConversationId>) -> BTreeSet<ConversationId> {
        let mut found: BTreeSet<_> = start.into_iter().collect();
        let mut next: Vec<_> = found.iter().copied().collect();
        let mut seen = BTreeSet::new();
        while let Some(conversation) = next.pop() {
            for proof in self.proofs(conversation).iter().filter(|proof| proof.stands) {
                if seen.insert(proof.identity) {
                    next.extend(self.holders(proof.identity).filter(|holder| found.insert(*holder)));
                }
            }
        }
        found
    }

    /// Who makes room for one more: one without a link before one with some, and nobody who had a proof taken back, because his
    /// channel would bring it back.
    fn forgettable(&self) -> Option<ConversationId> {
        let behind = self.rows.range(ConversationId(self.hand.0.saturating_add(1))..);
        let rank = |row: &Row| {
            let is_linked = |proof: &Proof| self.holders(proof.identity).nth(1).is_some();
            (!row.proofs.iter().any(|proof| !proof.stands)).then(|| row.proofs.iter().any(is_linked))
        };
        let looked_at = behind.chain(self.rows.range(..=self.hand)).take(FORGET_AMONG);
        looked_at.filter_map(|(of, row)| Some((rank(row)?, *of))).min_by_key(|(is_linked, _)| *is_linked).map(|(_, of)| of)
    }

    fn plan(&self, inbound: &Inbound<'_>, rows_max: u32) -> Result<What, Refusal> {
        let conversation = inbound.conversation;
        let known = |identity| self.proofs(conversation).iter().find(|proof| proof.identity == identity);
        let (identity, by, witness) = match inbound.act {
            InboundAct::Prove { identity, by, witness } if !identity.is_none() => (identity, by, witness),
            InboundAct::Disprove { identity } => {
                return Ok(known(identity).filter(|proof| proof.stands).map_or(What::Nothing, |proof| What::TakeBack(*proof)));
            }
            _ => return Err(Refusal::Malformed),
        };
        match known(identity) {
            Some(proof) if proof.stands || witness == Witness::Channel => return Ok(What::Nothing),
            None if self.proofs(conversation).len() >= PROOFS_MAX => return Err(Refusal::Limit(LimitKind::Links)),
            _ => {}
        }
        if self.together(self.holders(identity).chain([conversation])).len() > LINKED_MAX {
            return Err(Refusal::Limit(LimitKind::Links));
        }
        let is_full = !self.rows.contains_key(&conversation) && self.rows.len() >= rows_max as usize;
        let forget = if is_full { Some(self.forgettable().ok_or(Refusal::Limit(LimitKind::Customers))?) } else { None };
        Ok(What::Prove { proof: Proof { identity, by, stands: true }, forget })
    }

    fn put(&mut self, conversation: ConversationId, account: AccountId, proof: Proof) {
        let row = self.rows.entry(conversation).or_insert_with(|| Row { account, proofs: Vec::new() });
        match row.proofs.iter_mut().find(|known| known.identity == proof.identity) {
            Some(known) => *known = proof,
            None => row.proofs.push(proof),
        }
        if proof.stands {
            self.holders.insert((proof.identity, conversation));
        } else {
            self.holders.remove(&(proof.identity, conversation));
        }
        self.note(conversation, proof.identity, 1 + u64::from(proof.stands));
    }

    fn forget(&mut self, conversation: ConversationId) {
        for proof in self.rows.remove(&conversation).into_iter().flat_map(|row| row.proofs) {
            self.holders.remove(&(proof.identity, conversation));
        }
        self.hand = conversation;
        self.note(conversation, IdentityId::NONE, 3);
    }

    fn note(&mut self, conversation: ConversationId, identity: IdentityId, what: u64) {
        let mut chain = Chain(self.chain);
        chain.wide(conversation.0);
        chain.wide(identity.0);
        chain.word(what);
        self.chain = chain.0.max(1);
    }
}

/// The conversations in which a proof of this identity stands.
pub fn holders_of(tenant: &Tenant, identity: IdentityId) -> Vec<ConversationId> {
    tenant.beside.identities.holders(identity).collect()
}

/// What becomes of a proof.
#[derive(Debug)]
pub(super) struct Change {
    event: EventId,
    content: u32,
    conversation: ConversationId,
    account: AccountId,
    what: What,
}

#[derive(Debug)]
enum What {
    Nothing,
    Prove { proof: Proof, forget: Option<ConversationId> },
    TakeBack(Proof),
}

impl Tenant {
    pub(super) fn plan_identity(&self, inbound: &Inbound<'_>, content: u32) -> Delta {
        let Inbound { event, conversation, account, .. } = *inbound;
        if matches!(inbound.act, InboundAct::Prove { by: Evidence::Email, .. }) && self.version < since::MAIL {
            return Delta::Refuse(Refusal::Malformed);
        }
        match self.beside.identities.plan(inbound, self.limits.customers) {
            Ok(what) => Delta::Identity(Change { event, content, conversation, account, what }),
            Err(refusal) => Delta::Refuse(refusal),
        }
    }

    pub(super) fn commit_identity(&mut self, change: Change) -> Outcome {
        let Change { event, content, conversation, account, what } = change;
        let identities = &mut self.beside.identities;
        let before = identities.together([conversation]);
        let proof = match what {
            What::Nothing => None,
            What::Prove { proof, forget } => {
                if let Some(forgotten) = forget {
                    identities.forget(forgotten);
                }
                identities.put(conversation, account, proof);
                Some(proof)
            }
            What::TakeBack(proof) => {
                let proof = Proof { stands: false, ..proof };
                identities.put(conversation, account, proof);
                Some(proof)
            }
        };
        let after = self.beside.identities.together([conversation]);
        if let Some(proof) = proof.filter(|_| before != after) {
            self.history_changed(if proof.stands { &after } else { &before }, proof);
        }
        if !event.is_none() {
            self.dedup.insert(event.0, Kept { content, n: 0 });
        }
        Outcome::Done { contact: ContactId::NONE, n: 0 }
    }

    /// Whoever has one of these conversations now is told, and who waits in one waits for the agent whom the customer has elsewhere,
    /// or no more.
    fn history_changed(&mut self, concerned: &BTreeSet<ConversationId>, proof: Proof) {
        let open: Vec<u32> =
            concerned.iter().filter_map(|of| self.conversation_slot(*of)).filter(|slot| self.is_open(*slot)).collect();
        for slot in &open {
            self.dirty_conversations.mark(*slot);
            self.item(*slot, Item::Identity { by: proof.by, stands: proof.stands });
        }
        for slot in open {
            let Some(c) = self.conversations.get(slot).filter(|c| c.owner == Owner::Lane) else { continue };
            let (seat, reserved) = (self.seat_elsewhere(c.id), self.market.ticket_reserved(TicketSlot(c.ticket)));
            match (proof.stands, reserved) {
                (true, None) => self.prefer(slot, seat),
                (false, Some(reserved)) if seat.is_none() && self.serves_one_of(reserved, concerned) => self.free_reservation(slot),
                _ => {}
            }
        }
    }

    fn is_open(&self, slot: u32) -> bool {
        self.conversations.get(slot).is_some_and(|c| c.owner != Owner::Nobody)
    }

    fn serves_one_of(&self, market: SeatSlot, conversations: &BTreeSet<ConversationId>) -> bool {
        let served = |of: &ConversationId| self.conversation_slot(*of).and_then(|slot| self.conversations.get(slot));
        let serves =
            |seat: SeatId| self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).is_some_and(|s| s.market == market.0);
        conversations.iter().filter_map(served).any(|c| c.owner == Owner::Seat && serves(c.seat))
    }

    /// A contact that waits for anybody waits for this seat, no longer than if that had been known when it came.
    fn prefer(&mut self, slot: u32, seat: SeatId) {
        let Some(preferred_for) = self.plan.as_ref().map(|plan| plan.policy.preferred_for) else { return };
        let Some(reserved) = self.reserve_seat(seat, None) else { return };
        let Some(lane) = self.lane_of(slot) else { return };
        let at = self.at;
        let Some(c) = self.conversations.get_mut(slot) else { return };
        let (ticket, contact, until) = (TicketSlot(c.ticket), c.contact, c.requested_at + preferred_for);
        if until <= at || c.ticket == NOWHERE || self.market.ticket_excludes(ticket, seat) {
            return;
        }
        c.reserved_until = until;
        self.market.ticket_move(ticket, lane, Some(reserved));
        self.rearm(slot);
        self.steps.push_back(Step::FindSeat { conversation: slot, contact });
    }

    /// The seat that serves the customer of a conversation in another one; the latest of several.
    pub(super) fn seat_elsewhere(&self, conversation: ConversationId) -> SeatId {
        if self.beside.identities.proofs(conversation).is_empty() {
            return SeatId::NONE;
        }
        let together = self.beside.identities.together([conversation]);
        let others = together.iter().filter(|of| **of != conversation);
        let served =
            others.filter_map(|of| self.conversations.get(self.conversation_slot(*of)?)).filter(|c| c.owner == Owner::Seat);
        served.max_by_key(|c| (c.assigned_at, c.id)).map_or(SeatId::NONE, |c| c.seat)
    }

    /// What was proved in a conversation, taken back or not.
    pub fn proofs(&self, conversation: ConversationId) -> &[Proof] {
        self.beside.identities.proofs(conversation)
    }

    /// The channel account of a conversation that is in the machine, or in which something was proved.
    pub fn account_of(&self, conversation: ConversationId) -> Option<AccountId> {
        let resident = self.conversation_slot(conversation).and_then(|slot| self.conversations.get(slot)).map(|c| c.account);
        resident.or_else(|| self.beside.identities.rows.get(&conversation).map(|row| row.account))
    }

    /// The other conversations of its customer, by their ids. O(his proofs).
    pub fn linked(&self, conversation: ConversationId) -> Vec<LinkedView> {
        let identities = &self.beside.identities;
        let view = |of: ConversationId| {
            let row = identities.rows.get(&of)?;
            let links = row.proofs.iter().filter(|proof| proof.stands && identities.holders(proof.identity).nth(1).is_some());
            let by: BTreeSet<Evidence> = links.map(|proof| proof.by).collect();
            Some(LinkedView { conversation: of, account: row.account, by: by.into_iter().collect() })
        };
        identities.together([conversation]).into_iter().filter(|of| *of != conversation).filter_map(view).collect()
    }

    /// As [`Self::linked`], for whoever serves or keeps the conversation now; `None` for everybody else: the right to read a
    /// customer's history comes and goes with his contact. A ticket has the conversation that it came from, and that one's others.
    pub fn linked_for(&self, seat: SeatId, conversation: ConversationId) -> Option<Vec<LinkedView>> {
        let seat = self.seats.get(self.seat_slot(seat)?)?;
        let mut engaged = seat.engaged.iter().filter_map(|slot| self.engagements.get(*slot));
        let is_kept = self.contact_status(conversation).is_some_and(|status| status.assignee() == Some(seat.id));
        if !is_kept && !engaged.any(|e| e.conversation_id == conversation && e.stage.in_service()) {
            return None;
        }
        let Some(origin) = self.conversation_slot(conversation).and_then(|slot| self.ticket_origin(slot)) else {
            return Some(self.linked(conversation));
        };
        let own = self.account_of(origin).map(|account| LinkedView { conversation: origin, account, by: Vec::new() });
        Some(own.into_iter().chain(self.linked(origin)).collect())
    }
}
