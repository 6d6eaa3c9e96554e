//! The last hour's waits and handle times of one tenant, by queue: the history that a look-ahead estimates from.
//!
//! Each stay in a queue is one wait, so a transfer is a new arrival. A handle time runs from acceptance to the end of wrap-up, without
//! the time for which the contact was parked. All lists are bounded; a full one covers less than the hour, and says from when.
//! Outbound calls are left out: they are no demand.

use super::WINDOW;
use std::collections::{HashMap, VecDeque};
use tidegate_model::hours::QUEUE_FULL;
use tidegate_model::ids::{AccountId, ClaimId, ConversationId, SeatId};
use tidegate_model::name::{ClassName, QueueName};
use tidegate_model::output::{Item, Output, Progress, SeatNotice};
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::time::{Millis, Timestamp};

/// Waits, and handle times, that are kept of one queue.
const SPELLS_MAX: usize = 4_096;
/// Contacts whose class and account are kept of one queue, and acceptance times of the tenant.
const SAMPLES_MAX: usize = 256;
const QUEUES_MAX: usize = 256;
/// Open waits, and open claims.
const OPEN_MAX: usize = 1 << 18;
/// What is open for longer is forgotten: its end may have been missed.
const OPEN_FOR: Millis = Millis(24 * 3_600_000);

/// The history of one tenant.
#[derive(Clone, Debug, Default)]
pub struct Recent {
    /// Log time of the first arrival that this node saw.
    pub since: Option<Timestamp>,
    /// What has ended.
    pub queues: HashMap<QueueName, QueueHistory>,
    /// The queue of each waiting contact, and when it entered.
    pub waiting: HashMap<ConversationId, (QueueName, Timestamp)>,
    /// Contacts that are being handled or wrapped up.
    pub claims: HashMap<ClaimId, Claim>,
    /// Times from an offer to its acceptance.
    pub accepts: VecDeque<(SeatId, Millis)>,
    /// Open contacts that no customer began.
    own: HashMap<ConversationId, Opening>,
    pruned: Timestamp,
}

/// How a contact began.
#[derive(Clone, Copy, Debug)]
pub(super) struct Opening {
    is_outbound: bool,
    is_call: bool,
    at: Timestamp,
}

/// What has ended in one queue.
#[derive(Clone, Debug, Default)]
pub struct QueueHistory {
    /// A wait is complete if the customer abandoned.
    pub waits: Spells,
    /// Handle times.
    pub work: Spells,
    /// Class and account of recent contacts.
    pub mix: VecDeque<(ClassName, AccountId)>,
}

/// Durations, in the order in which they ended.
#[derive(Clone, Debug, Default)]
pub struct Spells {
    /// Those that ended up to this time may have been dropped.
    pub dropped_until: Timestamp,
    /// Those that are kept.
    pub ended: VecDeque<Spell>,
}

/// One duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spell {
    /// Its start.
    pub began: Timestamp,
    /// Its end.
    pub ended: Timestamp,
    /// The agent who answered or handled it, if any.
    pub seat: SeatId,
    /// Otherwise it was cut short.
    pub is_complete: bool,
}

/// A contact with its agent.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    /// Its conversation.
    pub conversation: ConversationId,
    /// The queue that it came from.
    pub queue: QueueName,
    /// Its agent.
    pub seat: SeatId,
    /// When it was accepted, plus the time for which it has been parked.
    pub began: Timestamp,
    /// Since when it is parked.
    pub parked: Option<Timestamp>,
    /// When its wrap-up expires.
    pub wrap_up_until: Option<Timestamp>,
}

/// What the history needs of an output.
#[derive(Clone, Copy)]
pub(super) enum Change {
    Opened(ConversationId, Opening),
    Queued(ConversationId, QueueName),
    SetAside(ConversationId),
    Assigned(ConversationId, ClaimId, SeatId),
    Parked(ClaimId),
    Resumed(ClaimId),
    WrapUp(ClaimId, Timestamp),
    Released(ClaimId),
}

impl Change {
    /// The change, if the output is one.
    pub(super) fn of(output: &Output) -> Option<Self> {
        Some(match *output {
            Output::Progress { conversation, at, progress: Progress::Opened { direction, is_call, .. }, .. }
                if direction != Direction::Inbound =>
            {
                Self::Opened(conversation, Opening { is_outbound: direction == Direction::Outbound, is_call, at })
            }
            Output::Transcript { conversation, item: Item::Queued { queue }, .. } => Self::Queued(conversation, queue),
            Output::Transcript { conversation, item: Item::CallbackAsked { .. }, .. } => Self::SetAside(conversation),
            Output::Seat { seat, notice } => match notice {
                SeatNotice::Assigned { claim, conversation, .. } => Self::Assigned(conversation, claim, seat),
                SeatNotice::Parked { claim, .. } => Self::Parked(claim),
                SeatNotice::Resumed { claim } => Self::Resumed(claim),
                SeatNotice::WrapUp { claim, until } => Self::WrapUp(claim, until),
                SeatNotice::Released { claim } => Self::Released(claim),
                _ => return None,
            },
            _ => return None,
        })
    }
}

impl Recent {
    /// Whether an ended contact was outbound. If its beginning was not seen, one counts as such that had an agent without asking.
    pub(super) fn was_outbound(&self, record: &ContactRecord) -> bool {
        let opening = || self.own.get(&record.conversation);
        record.requested_at.is_none() && opening().map_or(record.assigned_at.is_some(), |opening| opening.is_outbound)
    }

    fn is_outbound_call(&self, conversation: ConversationId) -> bool {
        self.own.get(&conversation).is_some_and(|opening| opening.is_outbound && opening.is_call)
    }

    pub(super) fn change(&mut self, change: Change, at: Timestamp) {
        match change {
            Change::Opened(conversation, opening) => {
                self.prune(at);
                if self.own.len() < OPEN_MAX {
                    self.own.insert(conversation, opening);
                }
            }
            Change::Queued(conversation, _) if self.is_outbound_call(conversation) => {}
            Change::Queued(conversation, queue) => {
                self.since.get_or_insert(at);
                self.prune(at);
                if self.waiting.len() < OPEN_MAX {
                    self.waiting.entry(conversation).or_insert((queue, at)).0 = queue;
                }
            }
            // It arrives again when its callback is due.
            Change::SetAside(conversation) => drop(self.waiting.remove(&conversation)),
            Change::Assigned(conversation, claim, seat) => {
                if let Some(queue) = self.end_wait(conversation, seat, false, at).filter(|_| self.claims.len() < OPEN_MAX) {
                    self.claims.insert(claim, Claim { conversation, queue, seat, began: at, parked: None, wrap_up_until: None });
                }
            }
            Change::Parked(claim) => self.update(claim, |claim| claim.parked = claim.parked.or(Some(at))),
            Change::Resumed(claim) => self.update(claim, |claim| claim.resume(at)),
            Change::WrapUp(claim, until) => self.update(claim, |claim| {
                claim.resume(at);
                claim.wrap_up_until = Some(until);
            }),
            Change::Released(claim) => {
                let Some(mut claim) = self.claims.remove(&claim) else { return };
                let ended = at.min(claim.wrap_up_until.unwrap_or(at));
                claim.resume(ended);
                if let Some(queue) = self.queue(claim.queue) {
                    queue.work.push(Spell { began: claim.began.min(ended), ended, seat: claim.seat, is_complete: true });
                }
            }
        }
    }

    /// A contact has ended.
    pub(super) fn left(&mut self, record: &ContactRecord) {
        let (at, was_outbound) = (record.ended_at, self.was_outbound(record));
        self.own.remove(&record.conversation);
        let waited = self.end_wait(record.conversation, SeatId::NONE, record.exit == Exit::AbandonedWaiting, at).is_some();
        if was_outbound {
            return;
        }
        if let (1, Some(offered), Some(assigned)) = (record.offers, record.offered_at, record.assigned_at) {
            sample(&mut self.accepts, (record.seat, assigned.since(offered)));
        }
        let Some(queue) = self.queue(record.queue) else { return };
        sample(&mut queue.mix, (record.class, record.account));
        // Those whom a full queue refuses are demand too.
        if record.exit == Exit::Refused(QUEUE_FULL) && !waited {
            queue.waits.push(Spell { began: at, ended: at, seat: SeatId::NONE, is_complete: false });
        }
    }

    fn update(&mut self, claim: ClaimId, change: impl FnOnce(&mut Claim)) {
        if let Some(claim) = self.claims.get_mut(&claim) {
            change(claim);
        }
    }

    fn end_wait(&mut self, conversation: ConversationId, seat: SeatId, is_complete: bool, ended: Timestamp) -> Option<QueueName> {
        let (name, began) = self.waiting.remove(&conversation)?;
        self.queue(name)?.waits.push(Spell { began, ended, seat, is_complete });
        Some(name)
    }

    fn queue(&mut self, name: QueueName) -> Option<&mut QueueHistory> {
        let fits = !name.is_none() && (self.queues.len() < QUEUES_MAX || self.queues.contains_key(&name));
        fits.then(|| self.queues.entry(name).or_default())
    }

    /// Once an hour, drops idle queues and stale entries.
    fn prune(&mut self, now: Timestamp) {
        if now.since(self.pruned) < WINDOW {
            return;
        }
        self.pruned = now;
        let is_recent = |spells: &Spells| spells.ended.back().is_some_and(|last| now.since(last.ended) < WINDOW);
        self.queues.retain(|_, queue| is_recent(&queue.waits) || is_recent(&queue.work));
        self.waiting.retain(|_, (_, began)| now.since(*began) < OPEN_FOR);
        self.own.retain(|_, opening| now.since(opening.at) < OPEN_FOR);
        self.claims.retain(|_, claim| now.since(claim.began) < OPEN_FOR);
    }
}

impl Claim {
    fn resume(&mut self, at: Timestamp) {
        if let Some(parked) = self.parked.take() {
            self.began = self.began + at.since(parked);
        }
    }
}

impl Spells {
    fn push(&mut self, spell: Spell) {
        while let Some(oldest) = self.ended.front()
            && (self.ended.len() >= SPELLS_MAX || spell.ended.since(oldest.ended) > WINDOW)
        {
            self.dropped_until = oldest.ended;
            self.ended.pop_front();
        }
        self.ended.push_back(spell);
    }
}

fn sample<T>(samples: &mut VecDeque<T>, newest: T) {
    if samples.len() >= SAMPLES_MAX {
        samples.pop_front();
    }
    samples.push_back(newest);
}

#[cfg(test)]
mod tests {
    use super::*;

    const SALES: QueueName = QueueName::of("sales");
    const SUPPORT: QueueName = QueueName::of("support");

    #[test]
    fn a_transfer_is_a_new_wait_and_parked_time_is_not_work() {
        let (mut recent, conversation, claim, seat) = (Recent::default(), ConversationId(1), ClaimId(1), SeatId(7));
        for (at, change) in [
            (10, Change::Queued(conversation, SALES)),
            (30, Change::Assigned(conversation, claim, seat)),
            (40, Change::Parked(claim)),
            (65, Change::Resumed(claim)),
            (100, Change::Queued(conversation, SUPPORT)),
            (100, Change::WrapUp(claim, Timestamp(130))),
            (900, Change::Released(claim)),
        ] {
            recent.change(change, Timestamp(at));
        }
        let spell = |began, ended, is_complete| Spell { began: Timestamp(began), ended: Timestamp(ended), seat, is_complete };
        assert_eq!(recent.queues[&SALES].waits.ended, [spell(10, 30, false)]);
        assert_eq!(recent.queues[&SALES].work.ended, [spell(55, 130, true)]);
        assert_eq!((recent.waiting[&conversation], recent.claims.len()), ((SUPPORT, Timestamp(100)), 0));
    }

    #[test]
    fn a_full_list_says_from_when_it_is_complete() {
        let mut spells = Spells::default();
        for at in (1..=SPELLS_MAX as u64 + 10).map(Timestamp) {
            spells.push(Spell { began: at, ended: at, seat: SeatId::NONE, is_complete: true });
        }
        assert_eq!((spells.ended.len(), spells.dropped_until), (SPELLS_MAX, Timestamp(10)));
    }
}
