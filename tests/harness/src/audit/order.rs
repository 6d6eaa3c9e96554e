//! I4: within one lane no later contact is offered while an earlier eligible one waits (recorded affinity reserve apart).
//!
//! Judged from inputs and outputs alone, by a checker that keeps its own naive list of who waits where since when and for whom it is
//! excluded. It knows a lane from what was asked for, so it holds for policies whose queues have one step and whose classes differ in
//! their head start alone. Fuel must suffice for every input: what an input asks is taken to be decided before the next one comes.
//!
//! Whoever cannot be answered is passed over rightly: it counts answers, too, from the rows that open and what became of them.

use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::{SEM_VERSION, payload};
use tidegate_model::input::{Admin, ContactRequest, EffectResult, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::output::{Effect, Item, Life, Output, Progress, Rescind, SeatNotice};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Face;
use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, EffectId, Millis, OfferId, QueueName, SeatId, Timestamp};
use tidegate_model::{codec, since};

/// Both classes age alike, so both stand in the same lanes; gold ones have a head start.
pub const ONE_STEP: &str = "name = \"one step\"\ndefault_queue = \"sales\"\ndefault_class = \"regular\"\n\
    skills = [\"sales\", \"support\", \"english\"]\npreferred_for = \"5s\"\nidle_close_after = \"10min\"\n\
    [[class]]\nname = \"regular\"\n[[class]]\nname = \"gold\"\nhead_start = \"30s\"\n\
    [[queue]]\nname = \"sales\"\noffer_timeout = \"10s\"\n[[queue.step]]\nname = \"a\"\nrequires = { sales = 1 }\n\
    [[queue]]\nname = \"support\"\noffer_timeout = \"8s\"\n";

/// An agent who declines a contact for the second time is spared it for at least this long.
const SHORTEST_PAUSE: Millis = Millis(5_000);

type Lane = (QueueName, AccountId, [(u64, u8); 4]);

#[derive(Clone, Debug)]
struct Contact {
    conversation: ConversationId,
    lane: Lane,
    /// Virtual arrival, which may lie before zero.
    place: (i64, ContactId),
    /// Seats that may pass it over. When that ends is judged by [`super::liveness`].
    excluded: BTreeSet<SeatId>,
    /// Seats that declined it since exclusions lapse, and the earliest time of their next offer.
    declined: BTreeMap<SeatId, Timestamp>,
    /// The colleague that it was transferred to, who gets it out of turn.
    named: Option<SeatId>,
    reserved_until: Timestamp,
    waits: bool,
}

/// Answers since each customer's last word, where an account's provider takes so many.
#[derive(Clone, Debug, Default)]
pub struct Answers {
    counts: bool,
    exclusions_lapse: bool,
    most: BTreeMap<AccountId, u16>,
    given: BTreeMap<ConversationId, (AccountId, u16)>,
    rows: BTreeMap<EffectId, ConversationId>,
    /// They are called, whatever the provider takes.
    called_back: BTreeSet<ConversationId>,
}

impl Answers {
    /// The next input, before it is handled.
    pub fn input(&mut self, input: &Input<'_>) {
        match input {
            Input::Admin(Admin::Version(version)) => {
                self.counts |= (4..=SEM_VERSION).contains(version);
                self.exclusions_lapse |= (since::LIVENESS..=SEM_VERSION).contains(version);
            }
            Input::Admin(Admin::Account { account, profile }) => {
                let most = payload::read_account(profile).and_then(|profile| profile.answers);
                self.most.insert(*account, most.unwrap_or(u16::MAX));
            }
            Input::Effects(results) => {
                for result in codec::effect_results(results.packed).flatten() {
                    let given = self.rows.get(&result.effect).and_then(|conversation| self.given.get_mut(conversation));
                    if let (Some((_, given)), EffectResult::Failed(why)) = (given, result.result) {
                        *given = if matches!(why, Undelivered::Spent | Undelivered::TooLate) {
                            u16::MAX
                        } else {
                            given.saturating_sub(1)
                        };
                    }
                }
            }
            _ => {}
        }
    }

    /// The next output.
    pub fn hear(&mut self, output: &Output) {
        match output {
            Output::EffectOpened { id, effect: Effect::Deliver { account, conversation, .. }, .. } => {
                self.rows.insert(*id, *conversation);
                if self.counts {
                    let (_, given) = self.given.entry(*conversation).or_insert((*account, 0));
                    *given = given.saturating_add(1);
                }
            }
            Output::EffectClosed { id } => _ = self.rows.remove(id),
            Output::Transcript { conversation, item, .. } => match item {
                Item::FromCustomer | Item::FileFromCustomer | Item::Began { .. } => _ = self.given.remove(conversation),
                Item::CallbackAsked { .. } => _ = self.called_back.insert(*conversation),
                Item::Ended { .. } => _ = self.called_back.remove(conversation),
                _ => {}
            },
            Output::Conversation { conversation, life: Life::Closed, .. } => _ = self.given.remove(conversation),
            _ => {}
        }
    }

    fn are_spent(&self, conversation: ConversationId) -> bool {
        let spent =
            self.given.get(&conversation).is_some_and(|(account, given)| self.most.get(account).is_some_and(|most| given >= most));
        spent && !self.called_back.contains(&conversation)
    }
}

/// A naive floor: what the log asked for, and what the outputs say of it.
#[derive(Clone, Debug)]
pub struct Order {
    gold_head_start: Millis,
    preferred_for: Millis,
    asked: BTreeMap<ConversationId, (AccountId, ContactRequest)>,
    contact_of: BTreeMap<ConversationId, ContactId>,
    requested: BTreeMap<ContactId, (Timestamp, AccountId, ContactRequest)>,
    contacts: BTreeMap<ContactId, Contact>,
    offers: BTreeMap<OfferId, (ContactId, SeatId)>,
    handed_on: Option<(SeatId, Option<SeatId>)>,
    answers: Answers,
    /// Who seems to have been passed over, when, and how it is told: unless it turns out that his contact ended in that moment, or that
    /// his turn came in it, too. Two who waited for somebody of theirs are free to go to anybody one after the other.
    passed_over: Vec<(ContactId, Timestamp, String)>,
    /// The moment that is being told, and the one before.
    moment: (Timestamp, Timestamp),
}

impl Order {
    /// A checker for [`ONE_STEP`], or for a policy that has these spans in place of its own.
    pub fn new(gold_head_start: Millis, preferred_for: Millis) -> Self {
        Self {
            gold_head_start,
            preferred_for,
            asked: BTreeMap::new(),
            contact_of: BTreeMap::new(),
            requested: BTreeMap::new(),
            contacts: BTreeMap::new(),
            offers: BTreeMap::new(),
            handed_on: None,
            answers: Answers::default(),
            passed_over: Vec::new(),
            moment: (Timestamp(0), Timestamp(0)),
        }
    }

    /// The same, which knows what was said before it began to check: accounts, and by which version is decided.
    #[must_use]
    pub fn knowing(self, answers: Answers) -> Self {
        Self { answers, ..self }
    }

    /// The next input, before it is handled.
    pub fn input(&mut self, input: &Input<'_>) {
        self.handed_on = None;
        self.answers.input(input);
        match input {
            Input::Inbound(inbound) => match inbound.act {
                InboundAct::Begin { request, .. } | InboundAct::RequestAgent { request } => {
                    self.asked.insert(inbound.conversation, (inbound.account, request));
                }
                InboundAct::Message { .. } | InboundAct::File { .. } if !self.contact_of.contains_key(&inbound.conversation) => {
                    self.asked.insert(inbound.conversation, (inbound.account, ContactRequest::default()));
                }
                _ => {}
            },
            Input::Seat(seat) => {
                self.handed_on = match seat.act {
                    SeatAct::Transfer { to: TransferTo::Seat(to), .. } => Some((seat.seat, Some(to))),
                    SeatAct::Transfer { .. }
                    | SeatAct::HandOver { .. }
                    | SeatAct::HandOverAs { .. }
                    | SeatAct::HandOverWithMessage { .. } => Some((seat.seat, None)),
                    _ => None,
                };
            }
            _ => {}
        }
    }

    fn queued(&mut self, conversation: ConversationId, queue: QueueName, at: Timestamp) {
        let (Some(&contact), Some(&(account, request))) = (self.contact_of.get(&conversation), self.asked.get(&conversation))
        else {
            return;
        };
        let again = self.requested.contains_key(&contact);
        // What a contact asked for is fixed when it is first queued: a later `Begin` of an open conversation is refused.
        let (arrived, account, request) = *self.requested.entry(contact).or_insert((at, account, request));
        let head_start = if request.class == ClassName::of("gold") { self.gold_head_start } else { Millis(0) };
        let mut skills = request.skills.map(|(skill, level)| (skill.0, level.0));
        skills.sort_unstable();
        let reserved = match self.handed_on {
            Some((_, to)) => to.is_some(),
            None => !again && !request.preferred.is_none(),
        };
        let place = (arrived.0 as i64 - head_start.0 as i64, contact);
        let excluded = self.handed_on.iter().map(|(seat, _)| *seat).collect();
        let reserved_until = if reserved { at + self.preferred_for } else { Timestamp(0) };
        let lane = (queue, account, skills);
        let (declined, named) = (BTreeMap::new(), self.handed_on.and_then(|(_, to)| to).filter(|_| self.answers.exclusions_lapse));
        self.contacts
            .insert(contact, Contact { conversation, lane, place, excluded, declined, named, reserved_until, waits: true });
    }

    /// A contact that waits and that this seat may have now, if the seat is fit for what it asks: its queue, and skills with their levels.
    pub fn waits_for(&self, seat: SeatId, at: Timestamp, is_fit: impl Fn(QueueName, &[(u64, u8); 4]) -> bool) -> Option<ContactId> {
        let may_have = |c: &Contact| {
            let waits = c.waits && !self.answers.are_spent(c.conversation);
            waits && !c.excluded.contains(&seat) && c.reserved_until < at && is_fit(c.lane.0, &c.lane.2)
        };
        self.contacts.iter().find(|(_, contact)| may_have(contact)).map(|(id, _)| *id)
    }

    /// The next output.
    ///
    /// # Errors
    /// Who was passed over, or was offered where he must not be.
    pub fn hear(&mut self, output: &Output) -> Result<(), String> {
        self.answers.hear(output);
        let now = match output {
            Output::Transcript { at, .. } => Some(*at),
            Output::Decision(record) => Some(record.at),
            _ => None,
        };
        if let Some(late) = self.passed_over.iter().position(|(_, at, _)| now.is_some_and(|now| now > *at)) {
            return Err(self.passed_over.remove(late).2);
        }
        if let Some(now) = now.filter(|now| *now > self.moment.0) {
            self.moment = (now, self.moment.0);
        }
        match output {
            Output::Transcript { conversation, at, item, .. } => match item {
                Item::Began { contact } => {
                    self.contact_of.insert(*conversation, *contact);
                }
                Item::Queued { queue } => self.queued(*conversation, *queue, *at),
                // Called back later: it stands in no lane until it is queued again.
                Item::CallbackAsked { due } | Item::CallbackMissed { due } if due > at => {
                    self.contact_of.get(conversation).and_then(|contact| self.contacts.remove(contact));
                }
                Item::Ended { .. } => {
                    if let Some(contact) = self.contact_of.remove(conversation) {
                        self.passed_over.retain(|(passed, ..)| *passed != contact);
                        self.contacts.remove(&contact);
                    }
                }
                _ => {}
            },
            Output::Progress { conversation, progress: Progress::FollowUp { account, class, seat }, .. } => {
                self.asked.insert(
                    *conversation,
                    (*account, ContactRequest { class: *class, preferred: *seat, ..ContactRequest::default() }),
                );
            }
            // People look after it from now on.
            Output::Poisoned { contact, .. } => {
                self.contacts.remove(contact);
            }
            Output::Decision(record) => {
                self.offers.insert(record.offer, (record.contact, record.seat));
                self.passed_over.retain(|(passed, ..)| *passed != record.contact);
                let Some(winner) = self.contacts.get(&record.contact).cloned() else {
                    return Err(format!("I4: {record:?} is about nobody who waits"));
                };
                if let Some(contact) = self.contacts.get_mut(&record.contact) {
                    contact.waits = false;
                }
                if matches!(record.face, Face::Picked | Face::Assigned) {
                    return Ok(());
                }
                // Where nobody had led for long, much of what was due since the moment before is told in this one, in the order in which it was
                // due: a wait for somebody of his may not have been over when this was decided.
                let before = self.moment.1;
                let earlier = self.contacts.values().find(|c| {
                    c.waits
                        && c.lane == winner.lane
                        && c.place < winner.place
                        && !c.excluded.contains(&record.seat)
                        && c.reserved_until <= before
                        && !self.answers.are_spent(c.conversation)
                });
                if let Some(earlier) = earlier.filter(|_| winner.named != Some(record.seat)) {
                    let breach = format!("I4: {:?} was offered while {:?} waited in the same lane", winner.place, earlier.place);
                    self.passed_over.push((earlier.place.1, record.at, breach));
                }
                let too_soon = winner.declined.get(&record.seat).is_some_and(|next| record.at < *next);
                if too_soon || (!self.answers.exclusions_lapse && winner.excluded.contains(&record.seat)) {
                    return Err(format!("I4: {:?} was offered to {:?} again", record.contact, record.seat));
                }
            }
            Output::Seat { seat, notice: SeatNotice::Rescinded { offer, why } } => {
                let Some((contact, _)) = self.offers.remove(offer) else { return Ok(()) };
                if let Some(contact) = self.contacts.get_mut(&contact) {
                    contact.waits = true;
                    if matches!(why, Rescind::Declined | Rescind::Expired) {
                        contact.excluded.insert(*seat);
                    }
                    if *why == Rescind::Declined && self.answers.exclusions_lapse {
                        let pause = if contact.declined.contains_key(seat) { SHORTEST_PAUSE } else { Millis(0) };
                        contact.declined.insert(*seat, self.moment.0 + pause);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
