//! One tenant's open contacts, stays, segments and agent states, and what each change does to them. It does no I/O.
//!
//! Everything here is also in the database after each batch, so that any node can go on from the cursor.

use crate::change::{Change, Detail, What};
use crate::clock::{CORRECTION, Clock, Jump};
use crate::people::FormerAgent;
use crate::rows::{Cause, Contact, HOUR_MS, Segment, Stay, reason_of};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use tidegate_model::name::symbol;
use tidegate_model::output::{Item, Presence, Rescind, SeatNotice};
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{ContactId, ConversationId, QueueName, ReasonName, SeatId, Timestamp};

/// The states in which a signed-in agent's time is counted. Handling goes before wrap-up, and both before the presence.
pub const STATES: [&str; 5] = ["available", "handling", "wrap_up", "paused", "not_responding"];

/// One of [`STATES`], or empty while signed out; with the reason of a pause.
pub(crate) type State = (&'static str, ReasonName);

#[derive(Debug, Default)]
pub(crate) struct Agent {
    pub name: String,
    pub is_ai: bool,
    pub presence: Presence,
    pub since: Timestamp,
    handling: u32,
    wrapping: u32,
}

impl Agent {
    pub fn new(name: String, is_ai: bool, presence: Presence, since: Timestamp) -> Self {
        Self { name, is_ai, presence, since, ..Self::default() }
    }

    pub fn state(&self) -> State {
        let state = match self.presence {
            _ if self.handling > 0 => STATES[1],
            _ if self.wrapping > 0 => STATES[2],
            Presence::Ready => STATES[0],
            Presence::Paused { reason } => return (STATES[3], reason),
            Presence::NotResponding => STATES[4],
            Presence::SignedOut => "",
        };
        (state, ReasonName::NONE)
    }

    /// Counts a segment in, or with -1 out.
    fn count(&mut self, segment: &Segment, sign: i32) {
        let is_wrapping = segment.ended_at.is_some() && segment.released_at.is_none();
        self.handling = self.handling.saturating_add_signed(sign * i32::from(segment.active_since.is_some()));
        self.wrapping = self.wrapping.saturating_add_signed(sign * i32::from(is_wrapping));
    }
}

fn convert<const N: usize>(times: [&mut Timestamp; N], optional: [&mut Option<Timestamp>; 3], to: impl Fn(Timestamp) -> Timestamp) {
    times.into_iter().chain(optional.into_iter().flatten()).for_each(|time| *time = to(*time));
}

/// Only a task whose start has not come names a queue that it has not entered. Reports have the same rule.
fn is_scheduled(contact: &Contact) -> bool {
    let has_entered = contact.requested_at.or(contact.assigned_at).or(contact.ended_at).is_some();
    contact.direction == Direction::Inbound && !contact.queue.is_none() && !has_entered
}

/// A transcript item on its way to the database.
pub(crate) struct NewItem<'a> {
    /// None if its conversation has no open contact.
    pub contact: Option<ContactId>,
    pub conversation: ConversationId,
    pub n: u32,
    pub at: Timestamp,
    pub item: Item,
    pub body: &'a [u8],
}

/// What one batch has changed.
#[derive(Default)]
pub(crate) struct Changed<'a> {
    pub contacts: BTreeSet<ContactId>,
    pub ended: BTreeSet<ContactId>,
    pub segments: BTreeSet<u64>,
    /// The stays that have ended. An open one is written whenever its contact is.
    pub stays: Vec<Stay>,
    pub agents: BTreeSet<SeatId>,
    /// With the number of agents who were removed from the seat before.
    pub removed: Vec<(SeatId, u32, FormerAgent)>,
    /// Former agents, by the same two numbers.
    pub erased_agents: Vec<(SeatId, u32)>,
    pub items: Vec<NewItem<'a>>,
    /// Finished periods: since, agent, until.
    pub periods: Vec<(Timestamp, SeatId, Timestamp, State)>,
    /// By hour, kind, id and reason.
    pub hourly: BTreeMap<(u64, &'static str, u64, u64), u64>,
    pub labels: BTreeMap<(&'static str, u64), &'a str>,
    pub has_left: bool,
    pub has_jumped: bool,
    /// The node is under pressure, so contacts are only queued for the search index.
    pub defers_indexing: bool,
    /// Also when a scheduled task has started or ended. After either, contacts' ids and start times may differ in order.
    pub has_set_clock: bool,
}

/// See the module head.
#[derive(Debug, Default)]
pub(crate) struct Open {
    /// Those that have not ended, and those with an unreleased segment; each with the number of such segments. Boxed, because
    /// a table has up to half of its places empty, and keeps them all after a peak.
    pub contacts: HashMap<ContactId, (Box<Contact>, u32)>,
    pub segments: HashMap<u64, Segment>,
    /// Each contact's stay that has not ended.
    pub stays: HashMap<ContactId, Stay>,
    pub agents: HashMap<SeatId, Agent>,
    /// For an outbound call, the latest segment that has a disposition.
    pub disposed_in: HashMap<ContactId, u64>,
    /// Changes come in log time, and are stored in the real time.
    pub clock: Clock,
    by_conversation: HashMap<ConversationId, ContactId>,
    /// The announcement of a ticket, which comes just before its contact begins.
    ticket: Option<(ConversationId, (ReasonName, Timestamp, ConversationId))>,
    /// The contact that has just been transferred; it is queued in the same entry.
    transferred: Option<ContactId>,
}

impl Open {
    pub fn new(contacts: Vec<Contact>, segments: Vec<Segment>, agents: HashMap<SeatId, Agent>) -> Self {
        let mut open = Self { agents, ..Self::default() };
        for contact in contacts {
            if contact.ended_at.is_none() {
                open.by_conversation.insert(contact.conversation, contact.id);
            }
            open.contacts.insert(contact.id, (Box::new(contact), 0));
        }
        for segment in segments {
            open.contacts.entry(segment.contact).and_modify(|(_, unreleased)| *unreleased += 1);
            open.agents.entry(segment.agent).or_default().count(&segment, 1);
            open.segments.insert(segment.id, segment);
        }
        open
    }

    /// Forgets what is finished, once the batch is written.
    pub fn settle(&mut self, changed: &Changed<'_>) {
        for id in &changed.segments {
            if self.segments.get(id).is_some_and(|segment| segment.released_at.is_some()) {
                self.segments.remove(id);
            }
        }
        for id in &changed.contacts {
            if self.contacts.get(id).is_some_and(|(contact, unreleased)| contact.ended_at.is_some() && *unreleased == 0) {
                self.contacts.remove(id);
                self.disposed_in.remove(id);
            }
        }
    }

    pub fn apply<'a>(&mut self, change: &'a Change, changed: &mut Changed<'a>) {
        let (at, hour_of) = (self.clock.real(change.at), |at: Timestamp| at.0 / HOUR_MS * HOUR_MS);
        match &change.what {
            What::Began { conversation, contact: id, account, customer } => {
                let ticket = self.ticket.take().filter(|(of, _)| of == conversation).map(|(_, ticket)| ticket);
                let (id, conversation, account, customer) = (*id, *conversation, *account, *customer);
                let contact = Contact { id, conversation, account, customer, began_at: at, ticket, ..Contact::default() };
                self.by_conversation.insert(conversation, id);
                self.contacts.insert(id, (Box::new(contact), 0));
                changed.contacts.insert(id);
            }
            What::Item { conversation, n, item, body } => {
                let contact = self.by_conversation.get(conversation).copied();
                changed.items.push(NewItem { contact, conversation: *conversation, n: *n, at, item: *item, body });
                match (*item, contact) {
                    (Item::Order { from, kind, due }, _) => {
                        self.ticket = Some((*conversation, (kind, due.shifted(self.clock.offset_ms), from)))
                    }
                    (item, Some(contact)) => {
                        let at = self.take_start(contact, item).map_or(at, |start| start.min(at));
                        self.stay(contact, (*n, item), at, changed);
                        self.item(contact, item, at, changed);
                    }
                    _ => {}
                }
            }
            What::Seat(seat, notice) => self.notice(*seat, *notice, at, changed),
            What::Progress(id, progress) => {
                let Some((contact, _)) = self.contacts.get_mut(id) else { return };
                match *progress {
                    Detail::Opened { direction, reopens, is_call } => {
                        (contact.direction, contact.reopens, contact.is_call) = (direction, reopens, is_call);
                    }
                    Detail::ClosedByTimer => contact.is_closed_by_timer = true,
                    Detail::NoReplyNeeded => contact.needed_no_reply = true,
                    Detail::Scheduled { queue, starts_at } => {
                        (contact.queue, contact.starts_at) = (queue, Some(starts_at.shifted(self.clock.offset_ms)));
                    }
                    Detail::Updated { queue } if is_scheduled(contact) => contact.queue = queue,
                    Detail::Updated { .. } => return,
                }
                changed.contacts.insert(*id);
            }
            What::Ended(record) => {
                let mut record = **record;
                let optional = [&mut record.requested_at, &mut record.offered_at, &mut record.assigned_at];
                convert([&mut record.began_at, &mut record.ended_at], optional, |time| self.clock.real(time));
                let (contact, _) = self.contacts.entry(record.contact).or_default();
                changed.has_set_clock |= contact.id == record.contact && contact.began_at < record.began_at;
                contact.end(&record);
                let exit = contact.counted_exit().unwrap_or(record.exit);
                self.by_conversation.remove(&record.conversation);
                changed.contacts.insert(record.contact);
                changed.ended.insert(record.contact);
                if contact.direction != Direction::Outbound {
                    let hour = hour_of(record.ended_at);
                    *changed.hourly.entry((hour, exit.slug(), record.queue.0, reason_of(Some(exit)))).or_default() += 1;
                }
            }
            What::Disposition(claim, code) => {
                let stands = self.note_disposition(claim.0);
                self.segment(claim.0, at, changed, |segment, contact| {
                    segment.disposition = *code;
                    contact.filter(|_| stands).into_iter().for_each(|contact| contact.disposition = *code);
                });
                *changed.hourly.entry((hour_of(at), "disposition", code.0, 0)).or_default() += 1;
            }
            What::Agent { seat, name, is_ai } => {
                self.agent(*seat, at, changed, |agent| (agent.name, agent.is_ai) = (name.clone(), *is_ai))
            }
            // The seat's row stays, without a name until its next agent comes.
            What::Removed(seat, removals) => {
                let agent = self.agents.entry(*seat).or_default();
                let former = FormerAgent { name: std::mem::take(&mut agent.name), is_ai: agent.is_ai, removed_at: at };
                changed.removed.push((*seat, *removals, former));
                changed.agents.insert(*seat);
            }
            What::ErasedAgent(seat, removals) => changed.erased_agents.push((*seat, *removals)),
            What::Account(account, name) => drop(changed.labels.insert(("account", account.0.into()), name)),
            What::Symbols(names) => changed.labels.extend(names.iter().map(|name| (("symbol", symbol(name)), name.as_str()))),
            What::Queues { heirs, default } => self.follow_queues(|queue| *heirs.get(&queue).unwrap_or(default), changed),
            What::Clock(offset_ms) => self.set_clock(*offset_ms, changed),
            What::Jump(by) => {
                self.clock.note(Jump { to: change.at, by: *by });
                changed.has_jumped = true;
            }
            What::Left => changed.has_left = true,
            What::Came | What::Nothing => {}
        }
    }

    /// Whether a segment's disposition becomes its contact's. In an outbound call a later agent's stands, as in a campaign's row.
    fn note_disposition(&mut self, segment: u64) -> bool {
        let contact = self.segments.get(&segment).and_then(|segment| self.contacts.get(&segment.contact));
        let Some((call, _)) = contact.filter(|(of, _)| of.direction == Direction::Outbound && of.is_call) else { return true };
        let latest = self.disposed_in.entry(call.id).or_default();
        *latest = segment.max(*latest);
        *latest == segment
    }

    /// Open contacts move to the heirs of their queues. Their stays go on there, with the wait so far.
    fn follow_queues(&mut self, heir_of: impl Fn(QueueName) -> QueueName, changed: &mut Changed<'_>) {
        for (contact, _) in self.contacts.values_mut() {
            let heir = heir_of(contact.queue);
            if contact.ended_at.is_none() && !contact.queue.is_none() && heir != contact.queue {
                contact.queue = heir;
                self.stays.entry(contact.id).and_modify(|stay| stay.queue = heir);
                changed.contacts.insert(contact.id);
            }
        }
    }

    /// After a correction, the times of what is open move with the clock, unless they were taken while it was right.
    fn set_clock(&mut self, offset_ms: i64, changed: &mut Changed<'_>) {
        let before = self.clock;
        let corrected = Clock { offset_ms, ..before };
        let by = offset_ms - before.offset_ms;
        let redate = |time| before.redate(time, corrected);
        self.clock = corrected;
        changed.has_set_clock |= by != 0;
        if by.unsigned_abs() < CORRECTION.0 {
            return;
        }
        for (contact, _) in self.contacts.values_mut().filter(|(contact, _)| contact.ended_at.is_none()) {
            convert(
                [&mut contact.began_at],
                [&mut contact.requested_at, &mut contact.offered_at, &mut contact.assigned_at],
                redate,
            );
            contact.starts_at = contact.starts_at.map(|start| start.shifted(by));
            changed.contacts.insert(contact.id);
        }
        for stay in self.stays.values_mut() {
            convert([&mut stay.entered_at], [&mut stay.accepted_at, &mut None, &mut None], redate);
        }
        for segment in self.segments.values_mut().filter(|segment| segment.released_at.is_none()) {
            convert(
                [&mut segment.offered_at],
                [&mut segment.accepted_at, &mut segment.active_since, &mut segment.ended_at],
                redate,
            );
            changed.segments.insert(segment.id);
        }
        for (seat, agent) in &mut self.agents {
            agent.since = redate(agent.since);
            changed.agents.insert(*seat);
        }
    }

    /// The start of a task that now enters its queue. It has waited since then, even if the node was down.
    fn take_start(&mut self, id: ContactId, item: Item) -> Option<Timestamp> {
        self.contacts.get_mut(&id).filter(|_| matches!(item, Item::Queued { .. }))?.0.starts_at.take()
    }

    /// Begins, changes or ends a contact's stay. Call it before the item changes the contact.
    fn stay(&mut self, id: ContactId, (n, item): (u32, Item), at: Timestamp, changed: &mut Changed<'_>) {
        let Some((contact, _)) = self.contacts.get_mut(&id).filter(|(contact, _)| contact.ticket.is_none()) else { return };
        // An agent who has not reached the customer has not ended their wait.
        if let (Item::CallbackMissed { .. } | Item::Ended { exit: Exit::CallbackNotReached }, Some(stay)) =
            (item, self.stays.get_mut(&id))
        {
            contact.assigned_at.take_if(|at| Some(*at) == stay.accepted_at);
            (stay.accepted_at, stay.agent, stay.is_ai, stay.segment) = (None, SeatId::NONE, false, 0);
        }
        let first_cause = match contact.direction {
            _ if contact.assigned_at.is_some() => Cause::Requeue,
            Direction::Inbound => Cause::New,
            Direction::Outbound => Cause::Outbound,
            _ => Cause::Internal,
        };
        let (result, next): (&str, Option<(QueueName, Cause)>) = match (item, self.stays.get_mut(&id)) {
            (Item::Assigned { seat }, Some(stay)) => {
                (stay.accepted_at, stay.agent) = (Some(at), seat);
                stay.is_ai = self.agents.get(&seat).is_some_and(|agent| agent.is_ai);
                return;
            }
            // A contact may be queued again within one wait. One that began as pending names its queue only now.
            (Item::Queued { queue }, Some(stay)) if stay.accepted_at.is_none() => {
                if stay.queue == queue || stay.queue.is_none() {
                    stay.queue = queue;
                    return;
                }
                (Stay::MOVED, Some((queue, stay.cause)))
            }
            (Item::Queued { queue }, _) => {
                let is_transfer = self.transferred.take() == Some(id);
                (Stay::REQUEUED, Some((queue, if is_transfer { Cause::Transfer } else { first_cause })))
            }
            (Item::Woken { why, .. }, _) => (Stay::REQUEUED, Some((contact.queue, Cause::of_wake(why)))),
            (Item::Transferred, _) => {
                self.transferred = Some(id);
                (Stay::TRANSFERRED, None)
            }
            (Item::Pending { .. }, _) => (Stay::PENDING, None),
            (Item::Ended { exit }, _) => (exit.slug(), None),
            _ => return,
        };
        changed.stays.extend(self.stays.remove(&id).map(|stay| Stay { ended_at: Some(at), result: result.into(), ..stay }));
        if let Some((queue, cause)) = next {
            // An outbound call stays one, however it is passed on.
            let cause = if contact.direction == Direction::Outbound && contact.is_call { Cause::Outbound } else { cause };
            self.stays
                .insert(id, Stay { contact: id, n, queue, account: contact.account, cause, entered_at: at, ..Stay::default() });
        }
    }

    fn item(&mut self, id: ContactId, item: Item, at: Timestamp, changed: &mut Changed<'_>) {
        let Some((contact, _)) = self.contacts.get_mut(&id) else { return };
        match item {
            Item::Queued { queue } => {
                if is_scheduled(contact) {
                    (contact.began_at, changed.has_set_clock) = (at, true);
                }
                (contact.queue, contact.is_waiting) = (queue, true);
                if contact.direction == Direction::Inbound {
                    contact.requested_at.get_or_insert(at);
                }
            }
            Item::CallbackMissed { .. } | Item::Woken { .. } => contact.is_waiting = true,
            Item::Assigned { seat } | Item::Pending { seat, .. } => {
                let is_ai = self.agents.get(&seat).is_some_and(|agent| agent.is_ai);
                (contact.agent, contact.is_waiting) = (seat, false);
                (contact.by_ai, contact.by_human) = (contact.by_ai || is_ai, contact.by_human || !is_ai);
                contact.assigned_at.get_or_insert(at);
            }
            Item::Transferred => {
                contact.transfers += 1;
                let segment = contact.last_segment;
                self.segment(segment, at, changed, |segment, _| segment.outcome = "transferred".into());
            }
            _ => return,
        }
        changed.contacts.insert(id);
    }

    fn notice(&mut self, seat: SeatId, notice: SeatNotice, at: Timestamp, changed: &mut Changed<'_>) {
        let is_human = !self.agents.get(&seat).is_some_and(|agent| agent.is_ai);
        let stop_talking = |segment: &mut Segment| {
            segment.talk.0 += segment.active_since.take().map_or(0, |since| at.since(since).0);
        };
        match notice {
            SeatNotice::Presence { presence } => self.agent(seat, at, changed, |agent| agent.presence = presence),
            SeatNotice::Invited { offer, role, .. } => self.begin(offer.0, seat, ContactId::NONE, at).role = role.slug().into(),
            SeatNotice::Offered { offer, contact, queue, .. } => {
                self.begin(offer.0, seat, contact, at).queue = queue;
                self.segment(offer.0, at, changed, |_, _| ());
            }
            SeatNotice::Assigned { claim, contact, .. } => {
                if self.begin(claim.0, seat, contact, at).role.is_empty() {
                    self.stays.entry(contact).and_modify(|stay| stay.segment = claim.0);
                }
                self.segment(claim.0, at, changed, |segment, contact| {
                    (segment.accepted_at, segment.active_since) = (Some(at), Some(at));
                    contact.filter(|_| segment.role.is_empty()).into_iter().for_each(|contact| contact.last_segment = claim.0);
                });
            }
            SeatNotice::Rescinded { offer, why } => self.segment(offer.0, at, changed, |segment, _| {
                let outcome = match why {
                    Rescind::Declined => "declined",
                    Rescind::Expired => "missed",
                    Rescind::CustomerLeft | Rescind::TimedOut | Rescind::SeatGone => "withdrawn",
                };
                (segment.released_at, segment.outcome) = (Some(at), outcome.into());
            }),
            SeatNotice::Parked { claim, .. } => self.segment(claim.0, at, changed, |segment, _| stop_talking(segment)),
            SeatNotice::Resumed { claim } => self.segment(claim.0, at, changed, |segment, _| segment.active_since = Some(at)),
            SeatNotice::WrapUp { claim, .. } => self.segment(claim.0, at, changed, |segment, _| {
                stop_talking(segment);
                segment.ended_at = Some(at);
            }),
            SeatNotice::Released { claim } => self.segment(claim.0, at, changed, |segment, contact| {
                stop_talking(segment);
                (segment.ended_at, segment.released_at) = (segment.ended_at.or(Some(at)), Some(at));
                if segment.outcome.is_empty() {
                    segment.outcome = "completed".into();
                }
                if let Some(contact) = contact.filter(|_| is_human && segment.role.is_empty()) {
                    contact.talk.0 += segment.talk.0;
                    contact.wrap_up.0 += segment.wrap_up().0;
                }
            }),
            _ => {}
        }
    }

    /// The segment of an offer, made by whichever notice comes first. An invitation does not name the contact.
    fn begin(&mut self, id: u64, agent: SeatId, contact: ContactId, at: Timestamp) -> &mut Segment {
        let segment = self.segments.entry(id).or_insert_with(|| Segment { id, agent, offered_at: at, ..Segment::default() });
        if segment.contact.is_none() {
            segment.contact = contact;
            if let Some((contact, unreleased)) = self.contacts.get_mut(&contact) {
                (segment.account, segment.queue) = (contact.account, contact.queue);
                *unreleased += 1;
            }
        }
        segment
    }

    /// Changes a segment, and with it its contact and its agent's state.
    fn segment(
        &mut self,
        id: u64,
        at: Timestamp,
        changed: &mut Changed<'_>,
        change: impl FnOnce(&mut Segment, Option<&mut Contact>),
    ) {
        let Some(segment) = self.segments.get_mut(&id) else { return };
        let before = segment.clone();
        let mut contact = self.contacts.get_mut(&segment.contact);
        change(segment, contact.as_mut().map(|(contact, _)| &mut **contact));
        if let Some((contact, unreleased)) = contact {
            *unreleased = unreleased.saturating_sub(u32::from(before.released_at.is_none() && segment.released_at.is_some()));
            changed.contacts.insert(contact.id);
        }
        changed.segments.insert(id);
        let after = segment.clone();
        self.agent(after.agent, at, changed, |agent| {
            agent.count(&before, -1);
            agent.count(&after, 1);
        });
    }

    fn agent(&mut self, seat: SeatId, at: Timestamp, changed: &mut Changed<'_>, change: impl FnOnce(&mut Agent)) {
        let agent = self.agents.entry(seat).or_default();
        let before = agent.state();
        change(agent);
        changed.agents.insert(seat);
        if agent.state() == before {
            return;
        }
        let mut since = std::mem::replace(&mut agent.since, at);
        while !before.0.is_empty() && since < at {
            let until = Timestamp((since.0 / HOUR_MS + 1) * HOUR_MS).min(at);
            changed.periods.push((std::mem::replace(&mut since, until), seat, until, before));
        }
    }
}
