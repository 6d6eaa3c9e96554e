//! An auditor that believes outputs only: whoever owns a contact, it is one; a seat never has more than its units; an offer ends once; a
//! returned contact keeps its seniority; every contact leaves once (I1, I2, I3, I6, I10, I13 of the design's list).
//!
//! It keeps its own books of the population's floor and reads no state of the machine. Hand it every output in order.

use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::output::{Item, Life, Output, Parked, SeatNotice};
use tidegate_model::record::Face;
use tidegate_model::{AccountId, ContactId, ConversationId, SeatId, Timestamp, since};

/// Units of each of the population's seats.
pub const UNITS: u32 = 6;
/// What a contact of the population's accounts takes, by the account's number.
pub const WEIGHTS: [u32; 3] = [0, 1, 2];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Owner {
    Waits,
    /// To so many agents.
    Offered(u8),
    /// By the offer that became the claim.
    Served(u64, SeatId),
}

#[derive(Clone, Copy, Debug)]
struct Contact {
    owner: Owner,
    asked: Option<Timestamp>,
    weight: u32,
}

/// The books. See the module.
#[derive(Clone, Debug, Default)]
pub struct Auditor {
    accounts: BTreeMap<ConversationId, AccountId>,
    open: BTreeMap<ConversationId, ContactId>,
    contacts: BTreeMap<ContactId, Contact>,
    /// Units by claim and by seat.
    claims: BTreeMap<u64, (SeatId, u32)>,
    used: BTreeMap<SeatId, u32>,
    /// The offers that are out.
    offers: BTreeMap<u64, (ContactId, SeatId)>,
    /// How many offers a contact may have beside its first.
    further_offers: u8,
    /// Claims that take no units.
    parked: BTreeSet<u64>,
    guests: BTreeSet<u64>,
    /// Units of claims that were parked for the contact whose decision is told next.
    making_room: u32,
    /// The version of the deciding code, as the last decision or [`Self::raised`] said it.
    version: u32,
    left: u64,
    decisions: u64,
}

impl Auditor {
    /// An auditor for policies that offer a contact to so many agents at once.
    pub fn offering_to(agents: u8) -> Self {
        Self { further_offers: agents.saturating_sub(1), ..Self::default() }
    }

    /// Contacts that have left.
    pub fn left(&self) -> u64 {
        self.left
    }

    /// Contacts that are open.
    pub fn open(&self) -> usize {
        self.contacts.len()
    }

    /// Decisions heard.
    pub fn decisions(&self) -> u64 {
        self.decisions
    }

    /// The tenant is told to decide by this version. No output says so before the next decision, and a guest may come sooner.
    pub fn raised(&mut self, version: u32) {
        self.version = self.version.max(version);
    }

    fn contact(&mut self, id: ContactId) -> Result<&mut Contact, String> {
        self.contacts.get_mut(&id).ok_or_else(|| format!("{id:?} is not open"))
    }

    fn release(&mut self, claim: u64) -> Result<(), String> {
        let (seat, units) = self.claims.remove(&claim).ok_or("a claim ended twice, or never began")?;
        self.guests.remove(&claim);
        if !self.parked.remove(&claim) {
            *self.used.entry(seat).or_default() -= units;
        }
        Ok(())
    }

    /// Takes the next output.
    ///
    /// # Errors
    /// The invariant that it breaks, in words.
    pub fn hear(&mut self, output: &Output) -> Result<(), String> {
        match output {
            Output::Conversation { conversation, account, life: Life::Opened } => {
                self.accounts.insert(*conversation, *account);
            }
            Output::Conversation { conversation, life: Life::Closed, .. } => {
                if self.open.contains_key(conversation) {
                    return Err("I3: a conversation left memory with a contact in it".into());
                }
                self.accounts.remove(conversation);
            }
            Output::Transcript { conversation, at, item, .. } => match item {
                Item::Began { contact } => {
                    let account = self.accounts.get(conversation).ok_or("a contact of no conversation")?;
                    let contact_of = Contact { owner: Owner::Waits, asked: None, weight: WEIGHTS[account.0 as usize] };
                    if self.open.insert(*conversation, *contact).is_some() || self.contacts.insert(*contact, contact_of).is_some() {
                        return Err("I3: two contacts are open in one conversation".into());
                    }
                }
                Item::Queued { .. } => {
                    let contact = *self.open.get(conversation).ok_or("a queue without a contact")?;
                    let known = self.contact(contact)?;
                    known.asked = known.asked.or(Some(*at));
                    // Handed on, or given back: whoever had it has it no longer.
                    known.owner = Owner::Waits;
                }
                Item::Woken { since, .. } => {
                    let contact = *self.open.get(conversation).ok_or("a conversation without a contact wakes")?;
                    self.contact(contact)?.asked = Some(*since);
                }
                _ => {}
            },
            Output::Decision(record) => {
                self.decisions += 1;
                let (pair, further) = ((record.contact, record.seat), self.further_offers);
                let is_repeat = further > 0 && self.offers.values().any(|other| *other == pair);
                self.offers.insert(record.offer.0, pair);
                let known = self.contact(record.contact)?;
                known.owner = match known.owner {
                    Owner::Waits => Owner::Offered(1),
                    Owner::Offered(out) if out <= further && !is_repeat => Owner::Offered(out + 1),
                    owner => return Err(format!("I1: {:?} is offered while {owner:?}", record.contact)),
                };
                let weight = known.weight;
                let used = self.used.entry(record.seat).or_default();
                // A supervisor may fill a seat, not overfill it. Before version 3 the contact had nothing of what was parked for it.
                let made = std::mem::take(&mut self.making_room);
                self.version = record.version;
                let full = if record.version < since::PARKED_UNITS { *used + made } else { *used };
                let most = if record.face == Face::Assigned { UNITS.saturating_sub(full) } else { u32::MAX };
                let weight = weight.min(most);
                *used += weight;
                if *used > UNITS || self.claims.insert(record.offer.0, (record.seat, weight)).is_some() {
                    return Err(format!("I2: {:?} has more than its {UNITS} units", record.seat));
                }
            }
            Output::Seat { seat, notice } => self.notice(*seat, *notice)?,
            Output::Contact(record) => {
                let known = self.contacts.remove(&record.contact).ok_or("I13: a contact left twice, or never came")?;
                if matches!(known.owner, Owner::Offered(..)) {
                    return Err(format!("I10: {:?} left and its offer stands", record.contact));
                }
                if self.open.remove(&record.conversation) != Some(record.contact) {
                    return Err("a contact left a conversation that was not its own".into());
                }
                self.left += 1;
            }
            _ => {}
        }
        Ok(())
    }

    fn notice(&mut self, seat: SeatId, notice: SeatNotice) -> Result<(), String> {
        let made = if matches!(notice, SeatNotice::Parked { .. }) { 0 } else { std::mem::take(&mut self.making_room) };
        match notice {
            SeatNotice::Offered { contact, waiting_since, .. } => {
                let known = self.contact(contact)?;
                if known.asked != Some(waiting_since) {
                    return Err(format!("I6: {contact:?} asked at {:?} and waits since {waiting_since:?}", known.asked));
                }
            }
            SeatNotice::Rescinded { offer, .. } => {
                self.release(offer.0)?;
                let offered = self.offers.remove(&offer.0).filter(|(_, to)| *to == seat);
                if let Some(known) = offered.and_then(|(contact, _)| self.contacts.get_mut(&contact)) {
                    known.owner = match known.owner {
                        Owner::Offered(1) => Owner::Waits,
                        Owner::Offered(out) => Owner::Offered(out - 1),
                        other => other,
                    };
                }
            }
            // A guest has a unit where one is free, and nothing of the contact.
            SeatNotice::Invited { offer, .. } => {
                let used = self.used.entry(seat).or_default();
                let units = 1.min(UNITS.saturating_sub(if self.version < since::PARKED_UNITS { *used + made } else { *used }));
                *used += units;
                self.guests.insert(offer.0);
                if self.claims.insert(offer.0, (seat, units)).is_some() {
                    return Err("an invitation has the number of a claim".into());
                }
            }
            SeatNotice::Assigned { claim, .. } if self.guests.contains(&claim.0) => {}
            SeatNotice::Assigned { claim, contact, .. } => {
                let offered = self.offers.remove(&claim.0);
                let known = self.contact(contact)?;
                if known.owner != Owner::Offered(1) || offered != Some((contact, seat)) {
                    return Err(format!("I1: {contact:?} goes to {seat:?} and was {:?}", known.owner));
                }
                known.owner = Owner::Served(claim.0, seat);
            }
            SeatNotice::Released { claim } => self.release(claim.0)?,
            SeatNotice::Parked { claim, why } => {
                let units = self.claims.get(&claim.0).ok_or("nobody's claim is parked")?.1;
                if self.parked.insert(claim.0) {
                    *self.used.entry(seat).or_default() -= units;
                    // A customer who falls silent does so for nobody, and on any seat.
                    self.making_room += if why == Parked::Interrupted { units } else { 0 };
                }
            }
            SeatNotice::Resumed { claim } => {
                let units = self.claims.get(&claim.0).ok_or("nobody's claim goes on")?.1;
                if !self.parked.remove(&claim.0) {
                    return Err("a claim goes on that was not parked".into());
                }
                let used = self.used.entry(seat).or_default();
                *used += units;
                if *used > UNITS {
                    return Err(format!("I2: {seat:?} has more than its {UNITS} units"));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
