//! One conversation's items, packed: about eight bytes a message, so that 100,000 open conversations stay small.
//!
//! ```text
//! item  := varint(ms since the item before) tag field*        fields of tags 3, 4, 8, 9, 12, 17, 34, 36, 37, 39, 40 begin with
//! field := varint | u64 (names and ids that are hashes)        varint(zigzag(position − position of the body before))
//! ```
//!
//! Positions of one conversation grow with the log, so differences are short. Nothing is ever changed in place. It refuses to
//! know bodies. Reading is a walk from the first item: conversations have tens of items, rarely hundreds.

use super::{Added, IndexError};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::identity::Evidence;
use tidegate_model::output::{About, Gravity, HandOverReason, Item, Role, Wake};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::survey::{Questions, Word};
use tidegate_model::{ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId, Timestamp};

/// The position of a body that no entry of this node's log holds: no log puts an entry there.
pub(crate) const ELSEWHERE: u64 = 0;

/// An item as it was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Found {
    pub n: u32,
    pub at: Timestamp,
    pub item: Item,
    pub position: Option<u64>,
}

/// See the module head.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Thread {
    /// Number of the first item that is kept.
    first: u32,
    /// Number of the newest one.
    head: u32,
    last_at: u64,
    /// Position of the newest body.
    last_position: u64,
    /// Position of the entry that gave the newest item, message or not.
    touched: u64,
    items: Vec<u8>,
}

const BEGAN: u8 = 1;
const QUEUED: u8 = 2;
const FROM_CUSTOMER: u8 = 3;
const FROM_SEAT: u8 = 4;
const ASSIGNED: u8 = 5;
const TRANSFERRED: u8 = 6;
const ENDED: u8 = 7;
const FILE_FROM_CUSTOMER: u8 = 8;
const FILE_FROM_SEAT: u8 = 9;
const CALLBACK_ASKED: u8 = 10;
const CALLBACK_MISSED: u8 = 11;
const WHISPERED: u8 = 12;
const JOINED: u8 = 13;
const LEFT: u8 = 14;
const UNDELIVERED: u8 = 15;
const IN_DOUBT: u8 = 16;
const ADDRESS: u8 = 17;
const SURVEYED: u8 = 18;
const ANSWERED: u8 = 19;
const ORDER_MADE: u8 = 20;
const ORDER: u8 = 21;
const ORDER_WARNED: u8 = 22;
const ORDER_LATE: u8 = 23;
const PROVED: u8 = 30;
const TAKEN_BACK: u8 = 31;
const LATE: u8 = 32;
const HANDED_OVER: u8 = 33;
const EXPLAINED: u8 = 34;
const FLAGGED: u8 = 35;
const MAIL: u8 = 36;
const AUTOMATIC_MAIL: u8 = 37;
const SENT: u8 = 38;
const CALL: u8 = 39;
const RECORDING: u8 = 40;
const PEAK_OFFER: u8 = 41;
const ANNOTATED: u8 = 42;
const TASK_DATA: u8 = 43;
const CANCELLED: u8 = 44;
const PENDING: u8 = 45;
const WOKEN: u8 = 46;
const FROM_THIRD_PARTY: u8 = 47;
const TO_THIRD_PARTY: u8 = 48;
const MISSED: u8 = 49;
const NOT_CONNECTED: u8 = 50;
const ABANDONED_IN_MENU: u8 = 51;
const MERGED: u8 = 52;
const IN_REPLY_TO: u8 = 53;
const CUSTOMER_ENDED_CHAT: u8 = 54;
const CLOSED_AUTOMATICALLY: u8 = 55;

/// Exits by their number in the index; a refusal's reason follows.
const EXITS: [Exit; 8] = [
    Exit::Served,
    Exit::AbandonedWaiting,
    Exit::AbandonedWithBot,
    Exit::CustomerLeft,
    Exit::TimedOut,
    Exit::CallbackDeclined,
    Exit::CallbackNotReached,
    Exit::Failed,
];
const REFUSED: u64 = EXITS.len() as u64;
/// No item: so many numbers were given while another cell decided.
const SKIP: u8 = 254;
/// An item of a later version: kept by number so that nothing shifts.
const UNKNOWN: u8 = 255;

impl Thread {
    pub fn head(&self) -> u32 {
        self.head
    }

    /// Log time of the newest item.
    pub fn last_at(&self) -> Timestamp {
        Timestamp(self.last_at)
    }

    pub fn touched(&self) -> u64 {
        self.touched
    }

    pub fn bytes(&self) -> usize {
        self.items.capacity()
    }

    /// Adds the next item. A number that is not above the newest begins anew; one that leaves a gap was counted on in another cell.
    pub fn push(&mut self, added: &Added) {
        if added.n <= self.head || self.items.is_empty() {
            *self = Self { first: added.n, items: std::mem::take(&mut self.items), ..Self::default() };
            self.items.clear();
        } else if added.n - self.head > 1 {
            self.items.push(0);
            self.tagged(SKIP, u64::from(added.n - self.head - 1));
        }
        self.head = added.n;
        if self.items.len() + 16 > self.items.capacity() {
            // Growth by a quarter, not by doubling: most threads stop growing soon.
            self.items.reserve_exact(16 + self.items.len() / 4);
        }
        varint(&mut self.items, added.at.0.saturating_sub(self.last_at));
        self.last_at = self.last_at.max(added.at.0);
        match added.item {
            Item::Began { contact } => self.tagged(BEGAN, contact.0),
            Item::Queued { queue } => self.named(QUEUED, queue.0),
            Item::FromCustomer | Item::FileFromCustomer | Item::Address => {
                self.items.push(match added.item {
                    Item::Address => ADDRESS,
                    Item::FileFromCustomer => FILE_FROM_CUSTOMER,
                    _ => FROM_CUSTOMER,
                });
                self.position(added.body);
            }
            Item::FromSeat { seat } | Item::FileFromSeat { seat } | Item::Whispered { seat } | Item::Mail { seat, .. } => {
                self.items.push(match added.item {
                    Item::Mail { automatic: false, .. } => MAIL,
                    Item::Mail { .. } => AUTOMATIC_MAIL,
                    Item::Whispered { .. } => WHISPERED,
                    Item::FileFromSeat { .. } => FILE_FROM_SEAT,
                    _ => FROM_SEAT,
                });
                self.position(added.body);
                varint(&mut self.items, seat.0);
            }
            Item::Assigned { seat } => self.tagged(ASSIGNED, seat.0),
            Item::Transferred => self.items.push(TRANSFERRED),
            Item::CustomerEndedChat => self.items.push(CUSTOMER_ENDED_CHAT),
            Item::ClosedAutomatically => self.items.push(CLOSED_AUTOMATICALLY),
            Item::Joined { seat, role } => {
                self.tagged(JOINED, seat.0);
                self.items.push(role as u8);
            }
            Item::Left { seat, role } => {
                self.tagged(LEFT, seat.0);
                self.items.push(role as u8);
            }
            Item::CallbackAsked { due } => self.tagged(CALLBACK_ASKED, due.0),
            Item::CallbackMissed { due } => self.tagged(CALLBACK_MISSED, due.0),
            Item::Undelivered { n, why } => {
                self.tagged(UNDELIVERED, u64::from(n));
                self.items.push(why as u8);
            }
            Item::Call { event, seat } => {
                self.items.push(CALL);
                self.position(added.body);
                self.tagged(event as u8, seat.0);
            }
            Item::Recording { is_voicemail } => {
                self.items.push(RECORDING);
                self.position(added.body);
                self.items.push(u8::from(is_voicemail));
            }
            Item::Annotated { kind } => {
                self.items.push(ANNOTATED);
                self.position(added.body);
                self.items.push(kind as u8);
            }
            Item::TaskData { reference } => {
                self.tagged(TASK_DATA, reference.into());
                self.position(added.body);
            }
            Item::PeakOffer { callback, message } => self.tagged(PEAK_OFFER, u64::from(callback) | u64::from(message) << 1),
            Item::Sent { n } => self.tagged(SENT, u64::from(n)),
            Item::InDoubt { n } => self.tagged(IN_DOUBT, u64::from(n)),
            Item::Surveyed { contact, questions } => {
                self.tagged(SURVEYED, contact.0);
                self.items.push(questions.code());
            }
            Item::Answered { contact, word } => {
                self.tagged(ANSWERED, contact.0);
                self.items.push(word.code());
            }
            Item::OrderMade { order, due } => {
                self.tagged(ORDER_MADE, due.0);
                self.items.extend_from_slice(&order.0.to_le_bytes());
            }
            Item::Order { from, kind, due } => {
                self.tagged(ORDER, due.0);
                self.items.extend_from_slice(&from.0.to_le_bytes());
                self.items.extend_from_slice(&kind.0.to_le_bytes());
            }
            Item::OrderWarned { due } => self.tagged(ORDER_WARNED, due.0),
            Item::OrderLate { due } => self.tagged(ORDER_LATE, due.0),
            Item::Late { by } => self.tagged(LATE, by.0),
            Item::HandedOver { why } => self.tagged(HANDED_OVER, why as u64),
            Item::HandedOverFor { why } => self.tagged(HANDED_OVER, u64::from(why.code())),
            Item::InReplyTo { n } => self.tagged(IN_REPLY_TO, u64::from(n)),
            Item::Flagged { rule, gravity, shows: [first, second] } => {
                self.named(FLAGGED, rule.0);
                self.items.push(gravity as u8);
                varint(&mut self.items, u64::from(first));
                varint(&mut self.items, u64::from(second));
            }
            Item::Explained { of, about } => {
                self.items.push(EXPLAINED);
                self.position(added.body);
                varint(&mut self.items, u64::from(of));
                self.items.push(about as u8);
            }
            Item::Identity { by, stands } => self.tagged(if stands { PROVED } else { TAKEN_BACK }, by as u64),
            Item::Pending { seat, until } => {
                self.tagged(PENDING, seat.0);
                varint(&mut self.items, until.map_or(0, |until| until.0));
            }
            Item::Merged { unanswered_since } => self.tagged(MERGED, unanswered_since.map_or(0, |since| since.0)),
            Item::Woken { why, since } => {
                self.tagged(WOKEN, since.0);
                self.items.push(why as u8);
            }
            Item::FromThirdParty => {
                self.items.push(FROM_THIRD_PARTY);
                self.position(added.body);
            }
            Item::ToThirdParty { seat } => {
                self.tagged(TO_THIRD_PARTY, seat.0);
                self.position(added.body);
            }
            Item::Ended { exit } => match exit {
                Exit::Missed => self.items.push(MISSED),
                Exit::NotConnected(reason) => self.named(NOT_CONNECTED, reason.0),
                Exit::AbandonedInMenu => self.items.push(ABANDONED_IN_MENU),
                Exit::Cancelled(reason) => self.named(CANCELLED, reason.0),
                Exit::Refused(reason) => {
                    self.tagged(ENDED, REFUSED);
                    self.items.extend_from_slice(&reason.0.to_le_bytes());
                }
                other => {
                    let number = EXITS.iter().position(|exit| *exit == other).unwrap_or(EXITS.len() - 1);
                    self.tagged(ENDED, number as u64);
                }
            },
            _ => self.items.push(UNKNOWN),
        }
        self.touched = self.touched.max(added.entry);
    }

    fn tagged(&mut self, tag: u8, value: u64) {
        self.items.push(tag);
        varint(&mut self.items, value);
    }

    fn named(&mut self, tag: u8, name: u64) {
        self.items.push(tag);
        self.items.extend_from_slice(&name.to_le_bytes());
    }

    /// 0 means that the place is not known; else 1 + zigzag of the difference.
    fn position(&mut self, position: Option<u64>) {
        match position {
            None => varint(&mut self.items, 0),
            Some(position) => {
                let difference = position.wrapping_sub(self.last_position) as i64;
                let zigzag = ((difference << 1) ^ (difference >> 63)) as u64;
                varint(&mut self.items, zigzag.saturating_add(1));
                self.last_position = position;
            }
        }
    }

    /// Items after number `after`, at most `max`.
    pub fn after(&self, after: u32, max: usize) -> Vec<Found> {
        let mut found = Vec::new();
        let mut walk = Walk { items: &self.items, at: 0, time: 0, position: 0 };
        let mut n = self.first;
        while n <= self.head && found.len() < max && !self.items.is_empty() {
            n = n.saturating_add(walk.skipped());
            let Some((at, item, position)) = walk.next() else { break };
            if n > after {
                found.push(Found { n, at, item, position });
            }
            n = n.saturating_add(1);
        }
        found
    }

    /// The same items as they are known on a replica that was given them with a snapshot: their bodies stand in the logs of others,
    /// and the thread lives as if its newest entry stood at `here`. O(items).
    pub fn elsewhere(&self, here: u64) -> Self {
        self.relocated(here, &mut |_| ELSEWHERE)
    }

    /// The same items with their newest entry at `here`, and each body where `place` says. O(items).
    pub fn relocated(&self, here: u64, place: &mut dyn FnMut(u64) -> u64) -> Self {
        let mut thread = Self::default();
        for Found { n, at, item, position } in self.after(0, usize::MAX) {
            let body = position.map(&mut *place);
            thread.push(&Added { conversation: ConversationId::NONE, n, at, item, entry: here, body });
        }
        thread
    }

    /// Places of what is said of its files, oldest first. O(items).
    pub fn files(&self) -> Vec<u64> {
        let found = self.after(0, usize::MAX).into_iter();
        found.filter(|found| found.item.is_file()).filter_map(|found| found.position).collect()
    }

    /// Whether its last contact has not ended, as far as its items say. O(items).
    pub fn has_open_contact(&self) -> bool {
        let bound =
            self.after(0, usize::MAX).into_iter().rfind(|found| matches!(found.item, Item::Began { .. } | Item::Ended { .. }));
        bound.is_some_and(|found| matches!(found.item, Item::Began { .. }))
    }

    /// Whether it has every item from number 1 on, so that no other cell gave an earlier one. O(items).
    pub fn is_whole(&self) -> bool {
        self.first == 1 && self.after(0, usize::MAX).len() == self.head as usize
    }

    pub fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.first.to_le_bytes());
        out.extend_from_slice(&self.head.to_le_bytes());
        out.extend_from_slice(&self.last_at.to_le_bytes());
        out.extend_from_slice(&self.last_position.to_le_bytes());
        out.extend_from_slice(&self.touched.to_le_bytes());
        out.extend_from_slice(&(self.items.len() as u32).to_le_bytes());
        out.extend_from_slice(&self.items);
    }

    pub fn decode(bytes: &[u8], at: &mut usize) -> Result<Self, IndexError> {
        let first = u32::from_le_bytes(take(bytes, at)?);
        let head = u32::from_le_bytes(take(bytes, at)?);
        let last_at = u64::from_le_bytes(take(bytes, at)?);
        let last_position = u64::from_le_bytes(take(bytes, at)?);
        let touched = u64::from_le_bytes(take(bytes, at)?);
        let length = u32::from_le_bytes(take(bytes, at)?) as usize;
        let items = bytes.get(*at..*at + length).ok_or(IndexError { at: *at })?.to_vec();
        *at += length;
        Ok(Self { first, head, last_at, last_position, touched, items })
    }
}

/// Reads fixed bytes and moves on.
pub(crate) fn take<const N: usize>(bytes: &[u8], at: &mut usize) -> Result<[u8; N], IndexError> {
    let found = bytes.get(*at..*at + N).and_then(|b| b.try_into().ok()).ok_or(IndexError { at: *at })?;
    *at += N;
    Ok(found)
}

fn varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

struct Walk<'a> {
    items: &'a [u8],
    at: usize,
    time: u64,
    position: u64,
}

impl Walk<'_> {
    /// Numbers that are left out before the next item.
    fn skipped(&mut self) -> u32 {
        if !self.items[self.at..].starts_with(&[0, SKIP]) {
            return 0;
        }
        self.at += 2;
        self.varint().map_or(0, |count| count as u32)
    }

    fn next(&mut self) -> Option<(Timestamp, Item, Option<u64>)> {
        self.time = self.time.saturating_add(self.varint()?);
        let tag = self.byte()?;
        let mut position = None;
        let item = match tag {
            BEGAN => Item::Began { contact: ContactId(self.varint()?) },
            QUEUED => Item::Queued { queue: QueueName(self.word()?) },
            FROM_CUSTOMER | FILE_FROM_CUSTOMER | ADDRESS => {
                position = self.position()?;
                match tag {
                    FROM_CUSTOMER => Item::FromCustomer,
                    FILE_FROM_CUSTOMER => Item::FileFromCustomer,
                    _ => Item::Address,
                }
            }
            FROM_SEAT | FILE_FROM_SEAT | WHISPERED | MAIL | AUTOMATIC_MAIL => {
                position = self.position()?;
                let seat = SeatId(self.varint()?);
                match tag {
                    FROM_SEAT => Item::FromSeat { seat },
                    FILE_FROM_SEAT => Item::FileFromSeat { seat },
                    MAIL | AUTOMATIC_MAIL => Item::Mail { seat, automatic: tag == AUTOMATIC_MAIL },
                    _ => Item::Whispered { seat },
                }
            }
            JOINED => Item::Joined { seat: SeatId(self.varint()?), role: self.role()? },
            LEFT => Item::Left { seat: SeatId(self.varint()?), role: self.role()? },
            ASSIGNED => Item::Assigned { seat: SeatId(self.varint()?) },
            ENDED => match self.varint()? {
                REFUSED => Item::Ended { exit: Exit::Refused(ReasonName(self.word()?)) },
                number => Item::Ended { exit: EXITS.get(number as usize).copied().unwrap_or(Exit::Failed) },
            },
            CALLBACK_ASKED => Item::CallbackAsked { due: Timestamp(self.varint()?) },
            CALLBACK_MISSED => Item::CallbackMissed { due: Timestamp(self.varint()?) },
            UNDELIVERED => {
                let n = u32::try_from(self.varint()?).ok()?;
                Item::Undelivered { n, why: *Undelivered::ALL.get(usize::from(self.byte()?))? }
            }
            CALL => {
                position = self.position()?;
                Item::Call { event: *CallEvent::ALL.get(usize::from(self.byte()?))?, seat: SeatId(self.varint()?) }
            }
            RECORDING => {
                position = self.position()?;
                Item::Recording { is_voicemail: self.byte()? == 1 }
            }
            ANNOTATED => {
                position = self.position()?;
                Item::Annotated { kind: *Annotation::ALL.get(usize::from(self.byte()?))? }
            }
            TASK_DATA => {
                let reference = u32::try_from(self.varint()?).ok()?;
                position = self.position()?;
                Item::TaskData { reference }
            }
            CANCELLED => Item::Ended { exit: Exit::Cancelled(ReasonName(self.word()?)) },
            MISSED => Item::Ended { exit: Exit::Missed },
            CUSTOMER_ENDED_CHAT => Item::CustomerEndedChat,
            CLOSED_AUTOMATICALLY => Item::ClosedAutomatically,
            NOT_CONNECTED => Item::Ended { exit: Exit::NotConnected(ReasonName(self.word()?)) },
            ABANDONED_IN_MENU => Item::Ended { exit: Exit::AbandonedInMenu },
            PENDING => {
                Item::Pending { seat: SeatId(self.varint()?), until: Some(self.varint()?).filter(|at| *at > 0).map(Timestamp) }
            }
            MERGED => Item::Merged { unanswered_since: Some(self.varint()?).filter(|at| *at > 0).map(Timestamp) },
            WOKEN => {
                let since = Timestamp(self.varint()?);
                Item::Woken { why: *Wake::ALL.get(usize::from(self.byte()?))?, since }
            }
            FROM_THIRD_PARTY => {
                position = self.position()?;
                Item::FromThirdParty
            }
            TO_THIRD_PARTY => {
                let seat = SeatId(self.varint()?);
                position = self.position()?;
                Item::ToThirdParty { seat }
            }
            PEAK_OFFER => self.byte().map(|bits| Item::PeakOffer { callback: bits & 1 != 0, message: bits & 2 != 0 })?,
            SENT => Item::Sent { n: u32::try_from(self.varint()?).ok()? },
            IN_DOUBT => Item::InDoubt { n: u32::try_from(self.varint()?).ok()? },
            SURVEYED => Item::Surveyed { contact: ContactId(self.varint()?), questions: Questions::of_code(self.byte()?)? },
            ANSWERED => Item::Answered { contact: ContactId(self.varint()?), word: Word::of_code(self.byte()?)? },
            ORDER_MADE => {
                let due = Timestamp(self.varint()?);
                Item::OrderMade { order: self.thread()?, due }
            }
            ORDER => {
                let due = Timestamp(self.varint()?);
                Item::Order { from: self.thread()?, kind: ReasonName(self.word()?), due }
            }
            ORDER_WARNED => Item::OrderWarned { due: Timestamp(self.varint()?) },
            ORDER_LATE => Item::OrderLate { due: Timestamp(self.varint()?) },
            LATE => Item::Late { by: Millis(self.varint()?) },
            HANDED_OVER => Item::handed_over(*HandOverReason::ALL.get(usize::try_from(self.varint()?).ok()?)?),
            IN_REPLY_TO => Item::InReplyTo { n: u32::try_from(self.varint()?).ok()? },
            FLAGGED => {
                let rule = ReasonName(self.word()?);
                let gravity = *Gravity::ALL.get(usize::from(self.byte()?))?;
                let mut shown = || u32::try_from(self.varint()?).ok();
                Item::Flagged { rule, gravity, shows: [shown()?, shown()?] }
            }
            EXPLAINED => {
                position = self.position()?;
                let of = u32::try_from(self.varint()?).ok()?;
                Item::Explained { of, about: *About::ALL.get(usize::from(self.byte()?))? }
            }
            PROVED | TAKEN_BACK => {
                Item::Identity { by: *Evidence::KNOWN.get(usize::try_from(self.varint()?).ok()?)?, stands: tag == PROVED }
            }
            _ => Item::Transferred,
        };
        Some((Timestamp(self.time), item, position))
    }

    fn thread(&mut self) -> Option<ConversationId> {
        let bytes = self.items.get(self.at..self.at + 16)?;
        self.at += 16;
        Some(ConversationId(u128::from_le_bytes(bytes.try_into().ok()?)))
    }

    fn role(&mut self) -> Option<Role> {
        Role::ALL.get(usize::from(self.byte()?)).copied()
    }

    fn byte(&mut self) -> Option<u8> {
        let byte = *self.items.get(self.at)?;
        self.at += 1;
        Some(byte)
    }

    fn word(&mut self) -> Option<u64> {
        let bytes = self.items.get(self.at..self.at + 8)?;
        self.at += 8;
        Some(u64::from_le_bytes(bytes.try_into().ok()?))
    }

    fn varint(&mut self) -> Option<u64> {
        let mut value = 0_u64;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }

    fn position(&mut self) -> Option<Option<u64>> {
        let Some(zigzag) = self.varint()?.checked_sub(1) else { return Some(None) };
        let difference = ((zigzag >> 1) as i64) ^ -((zigzag & 1) as i64);
        self.position = self.position.wrapping_add(difference as u64);
        Some(Some(self.position))
    }
}

#[cfg(test)]
mod tests {
    use super::{Thread, take};
    use crate::transcript::Added;
    use proptest::prelude::*;
    use tidegate_model::identity::Evidence;
    use tidegate_model::output::{About, Gravity, HandOverReason, Item, Role};
    use tidegate_model::provider::Undelivered;
    use tidegate_model::record::Exit;
    use tidegate_model::survey::{Question, Questions, Word};
    use tidegate_model::{ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId, Timestamp};

    fn item() -> impl Strategy<Value = Item> {
        prop_oneof![
            any::<u64>().prop_map(|c| Item::Began { contact: ContactId(c) }),
            any::<u64>().prop_map(|q| Item::Queued { queue: QueueName(q) }),
            Just(Item::FromCustomer),
            any::<u64>().prop_map(|s| Item::FromSeat { seat: SeatId(s) }),
            Just(Item::FileFromCustomer),
            Just(Item::Address),
            Just(Item::FromThirdParty),
            proptest::option::of(1_u64..).prop_map(|at| Item::Merged { unanswered_since: at.map(Timestamp) }),
            any::<u64>().prop_map(|s| Item::ToThirdParty { seat: SeatId(s) }),
            (any::<u64>(), proptest::option::of(1_u64..))
                .prop_map(|(s, at)| Item::Pending { seat: SeatId(s), until: at.map(Timestamp) }),
            (proptest::sample::select(super::Wake::ALL), any::<u64>())
                .prop_map(|(why, at)| Item::Woken { why, since: Timestamp(at) }),
            proptest::sample::select(&[Exit::Missed, Exit::NotConnected(ReasonName(7)), Exit::AbandonedInMenu][..])
                .prop_map(|exit| Item::Ended { exit }),
            proptest::sample::select(super::Annotation::ALL).prop_map(|kind| Item::Annotated { kind }),
            any::<u64>().prop_map(|s| Item::FileFromSeat { seat: SeatId(s) }),
            any::<u64>().prop_map(|s| Item::Assigned { seat: SeatId(s) }),
            proptest::sample::select(&[Item::Transferred, Item::CustomerEndedChat, Item::ClosedAutomatically][..]),
            any::<u64>().prop_map(|s| Item::Whispered { seat: SeatId(s) }),
            (any::<u64>(), 0_usize..5).prop_map(|(s, role)| Item::Joined { seat: SeatId(s), role: Role::ALL[role] }),
            (any::<u64>(), 0_usize..5).prop_map(|(s, role)| Item::Left { seat: SeatId(s), role: Role::ALL[role] }),
            any::<u64>().prop_map(|due| Item::CallbackAsked { due: Timestamp(due) }),
            any::<u64>().prop_map(|due| Item::CallbackMissed { due: Timestamp(due) }),
            (any::<u32>(), 0_usize..6).prop_map(|(n, why)| Item::Undelivered { n, why: Undelivered::ALL[why] }),
            any::<u32>().prop_map(|n| Item::InDoubt { n }),
            any::<u32>().prop_map(|n| Item::Sent { n }),
            (0..super::CallEvent::ALL.len(), any::<u64>())
                .prop_map(|(event, seat)| Item::Call { event: super::CallEvent::ALL[event], seat: SeatId(seat) }),
            any::<(bool, bool)>().prop_map(|(callback, message)| Item::PeakOffer { callback, message }),
            any::<bool>().prop_map(|is_voicemail| Item::Recording { is_voicemail }),
            any::<(u64, bool)>().prop_map(|(seat, automatic)| Item::Mail { seat: SeatId(seat), automatic }),
            (any::<u64>(), 1_u8..8).prop_map(|(c, set)| {
                Item::Surveyed { contact: ContactId(c), questions: Questions::of_code(set).expect("a set of three") }
            }),
            (any::<u64>(), 0_u8..11).prop_map(|(c, value)| {
                Item::Answered { contact: ContactId(c), word: Word::new(Question::Recommends, value).expect("up to ten") }
            }),
            (any::<u128>(), any::<u64>()).prop_map(|(c, due)| Item::OrderMade { order: ConversationId(c), due: Timestamp(due) }),
            (any::<u128>(), any::<u64>(), any::<u64>()).prop_map(|(c, kind, due)| {
                Item::Order { from: ConversationId(c), kind: ReasonName(kind), due: Timestamp(due) }
            }),
            any::<u64>().prop_map(|due| Item::OrderWarned { due: Timestamp(due) }),
            any::<u64>().prop_map(|due| Item::OrderLate { due: Timestamp(due) }),
            any::<u64>().prop_map(|by| Item::Late { by: Millis(by) }),
            (any::<u64>(), 0..Gravity::ALL.len(), any::<[u32; 2]>()).prop_map(|(rule, gravity, shows)| {
                Item::Flagged { rule: ReasonName(rule), gravity: Gravity::ALL[gravity], shows }
            }),
            (any::<u32>(), 0..About::ALL.len()).prop_map(|(of, about)| Item::Explained { of, about: About::ALL[about] }),
            proptest::sample::select(HandOverReason::ALL).prop_map(Item::handed_over),
            any::<u32>().prop_map(|n| Item::InReplyTo { n }),
            (0..Evidence::KNOWN.len(), any::<bool>()).prop_map(|(by, stands)| Item::Identity { by: Evidence::KNOWN[by], stands }),
            any::<u32>().prop_map(|reference| Item::TaskData { reference }),
            any::<u64>().prop_map(|r| Item::Ended { exit: Exit::Cancelled(ReasonName(r)) }),
            any::<u64>().prop_map(|r| Item::Ended { exit: Exit::Refused(ReasonName(r)) }),
            Just(Item::Ended { exit: Exit::Served }),
            Just(Item::Ended { exit: Exit::Failed }),
        ]
    }

    proptest! {
        #[test]
        fn what_was_added_is_found(items in prop::collection::vec((item(), 0_u64..1 << 40, any::<u64>()), 1..60), after in 0_u32..70) {
            let mut thread = Thread::default();
            let mut at = 0;
            let mut expected = Vec::new();
            for (i, (item, step, position)) in items.into_iter().enumerate() {
                at += step;
                let message = item.has_body();
                let position = message.then_some(position >> 1);
                let n = i as u32 + 1;
                let added = Added {
                    conversation: ConversationId(1), n, at: Timestamp(at), item, body: position, entry: position.unwrap_or(0),
                };
                thread.push(&added);
                expected.push((n, Timestamp(at), item, position));
            }
            let mut bytes = Vec::new();
            thread.encode(&mut bytes);
            let mut read = 0;
            prop_assert_eq!(&Thread::decode(&bytes, &mut read), &Ok(thread.clone()));
            prop_assert_eq!(read, bytes.len());
            let found: Vec<_> = thread.after(after, 20).into_iter().map(|f| (f.n, f.at, f.item, f.position)).collect();
            let wanted: Vec<_> = expected.into_iter().filter(|e| e.0 > after).take(20).collect();
            prop_assert_eq!(found, wanted);
        }

        #[test]
        fn any_bytes_decode_or_say_where_not(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut at = 0;
            if let Ok(thread) = Thread::decode(&bytes, &mut at) {
                thread.after(0, 100);
            }
        }
    }

    #[test]
    fn a_message_takes_about_eight_bytes() {
        let mut thread = Thread::default();
        for n in 1..=100 {
            let position = u64::from(n) * 70_000 + (3 << 32);
            thread.push(&Added {
                conversation: ConversationId(1),
                n,
                at: Timestamp(1_700_000_000_000 + u64::from(n) * 9_000),
                item: Item::FromCustomer,
                body: Some(position),
                entry: position,
            });
        }
        assert!(thread.items.len() < 800, "{}", thread.items.len());
    }

    #[test]
    fn number_one_begins_anew() {
        let mut thread = Thread::default();
        let added =
            |n| Added { conversation: ConversationId(1), n, at: Timestamp(5), item: Item::Transferred, body: None, entry: 0 };
        for n in [1, 2, 3, 1, 2] {
            thread.push(&added(n));
        }
        assert_eq!((thread.head(), thread.after(0, 9).len()), (2, 2));
        let mut at = 0;
        assert!(take::<4>(&[1, 2], &mut at).is_err());
    }
}
