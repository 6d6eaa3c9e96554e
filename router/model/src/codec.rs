//! The flat encoding of log entries, version 1: little-endian, keys at fixed offsets, bodies last.
//!
//! ```text
//! 0   u8   format version (1)          16  u64  log time, ms (stamped by the leader)
//! 1   u8   kind                        24  u128 key: conversation, seat or account
//! 2   u16  small argument              40  u128 event or command id
//! 4   u32  tenant                      56  u64  argument: offer, claim, customer, term
//! 8   u64  sequence (stamped)          64  …    fields of the kind, then the body
//! ```
//!
//! A follower can prefetch by the key at offset 24 and the id at offset 40 without decoding. [`decode`] is total: any bytes
//! give an entry or a [`CodecError`] that names the offset; it allocates nothing and borrows bodies from the input.

mod behaviour;
mod campaign;
mod seat;
mod task;

use crate::call::{Call, CallEvent};
use crate::campaign::CampaignId;
use crate::file::FileRef;
use crate::identity::{Evidence, Witness};
use crate::ids::{
    AccountId, CellId, ContactId, ConversationId, CustomerId, EffectId, EventId, IdentityId, SeatId, Seq, TenantId, Term,
};
use crate::input::{
    Admin, ContactRequest, EffectOutcome, EffectResult, EffectResults, FirstOwner, Inbound, InboundAct, Input, MoveAct,
};
use crate::limits::Limits;
use crate::mail::{Mail, Origin};
use crate::name::{ClassName, Level, QueueName, ReasonName, SkillName, TagName};
use crate::output::{About, CustomerChange, Gravity, Role};
use crate::provider::Undelivered;
use crate::survey::Word;
use crate::time::{Millis, Timestamp};
use alloc::vec::Vec;
use core::fmt;

/// Version of the encoding.
pub const FORMAT: u8 = 1;
/// Bytes before the fields of a kind.
pub const HEAD_BYTES: usize = 64;
const SEQ_AT: usize = 8;
const TIME_AT: usize = 16;

/// A decoded entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry<'a> {
    /// Its place in the log.
    pub seq: Seq,
    /// Log time.
    pub at: Timestamp,
    /// The tenant.
    pub tenant: TenantId,
    /// The input.
    pub input: Input<'a>,
}

/// Why bytes are no entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CodecError {
    /// Fewer bytes than the kind needs.
    Short {
        /// Bytes that would have been needed, at least.
        needed: usize,
    },
    /// A format of another version.
    Format(u8),
    /// A kind that this version does not know.
    Kind(u8),
    /// A field out of its range.
    Field {
        /// Where it stands.
        offset: usize,
    },
    /// Bytes after the end.
    Trailing {
        /// Where they begin.
        offset: usize,
    },
}

impl fmt::Display for CodecError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Short { needed } => write!(f, "entry is cut short: at least {needed} bytes were expected"),
            Self::Format(version) => write!(f, "entry has format version {version}; this release reads version {FORMAT}"),
            Self::Kind(kind) => write!(f, "entry has unknown kind {kind}"),
            Self::Field { offset } => write!(f, "field at offset {offset} of the entry is out of range"),
            Self::Trailing { offset } => write!(f, "bytes after the end of the entry, from offset {offset}"),
        }
    }
}

impl core::error::Error for CodecError {}

/// Kinds, by their number on disk. Numbers are never used again for another meaning.
mod kind {
    pub const BEGIN: u8 = 1;
    pub const REQUEST_AGENT: u8 = 2;
    pub const MESSAGE: u8 = 3;
    pub const LEAVE: u8 = 4;
    pub const FILE: u8 = 5;
    pub const CALL_BACK: u8 = 6;
    pub const ADDRESS: u8 = 7;
    pub const ANSWER: u8 = 8;
    pub const MAIL: u8 = 9;
    pub const PROVE: u8 = 10;
    pub const DISPROVE: u8 = 11;
    pub const LATE_MESSAGE: u8 = 12;
    pub const UNDELIVERED: u8 = 13;
    pub const EXPLAIN: u8 = 14;
    pub const FLAG: u8 = 15;
    pub const SIGN_IN: u8 = 16;
    pub const SIGN_OUT: u8 = 17;
    pub const READY: u8 = 18;
    pub const PAUSE: u8 = 19;
    pub const ACCEPT: u8 = 20;
    pub const DECLINE: u8 = 21;
    pub const SEND: u8 = 22;
    pub const END: u8 = 23;
    pub const WRAP_UP: u8 = 24;
    pub const TRANSFER_QUEUE: u8 = 25;
    pub const TRANSFER_SEAT: u8 = 26;
    pub const LINK_DOWN: u8 = 27;
    pub const LINK_UP: u8 = 28;
    pub const LEASE_END: u8 = 29;
    pub const SEND_FILE: u8 = 30;
    pub const LEAVES_AT: u8 = 31;
    pub const PICK: u8 = 32;
    pub const ASSIGN: u8 = 33;
    pub const CALLBACK_MISSED: u8 = 34;
    pub const CALLBACK_DECLINED: u8 = 35;
    pub const INVITE: u8 = 36;
    pub const JOIN: u8 = 37;
    pub const WHISPER: u8 = 38;
    pub const ORDER: u8 = 39;
    pub const EFFECTS: u8 = 40;
    pub const POLICY: u8 = 48;
    pub const AGENT: u8 = 49;
    pub const ACCOUNT: u8 = 50;
    pub const LIMITS: u8 = 51;
    pub const VERSION: u8 = 52;
    pub const PEAK_PLAN: u8 = 54;
    pub const NAMES: u8 = 55;
    // Seats' acts go on here.
    pub const TIME_OUT: u8 = 56;
    pub const HAND_OVER: u8 = 57;
    pub const SEND_MAIL: u8 = 58;
    pub const CLOCK: u8 = 63;
    pub const TICK: u8 = 64;
    pub const HASH: u8 = 65;
    pub const LEADER_STARTED: u8 = 66;
    pub const EXPORT: u8 = 68;
    pub const IMPORT: u8 = 69;
    pub const ARRIVE: u8 = 70;
    pub const RELEASE: u8 = 71;
    pub const DELETE: u8 = 72;
    pub const CLOSE_ACCOUNT: u8 = 73;
    pub const CAMPAIGN: u8 = 74;
    pub const CUSTOMER: u8 = 75;
    pub const ERASE_AGENT: u8 = 76;
    pub const SKIP_IDS: u8 = 77;
    // Customers' acts go on here.
    pub const CALL: u8 = 80;
    pub const RECORDING: u8 = 81;
    pub const ANNOTATE: u8 = 82;
    pub const TASK: u8 = 83;
    pub const FAIL: u8 = 84;
    pub const REPLY: u8 = 85;
    pub const END_CHAT: u8 = 86;
    pub const STEP: u8 = 87;
    // Seats' acts go on here.
    pub const FORWARD_MAIL: u8 = 96;
    pub const SNOOZE: u8 = 97;
    pub const TAKE: u8 = 98;
    pub const CANCEL: u8 = 99;
    pub const NOT_CONNECTED: u8 = 100;
    pub const AWAY: u8 = 101;
    pub const UNANSWERED: u8 = 102;
    pub const MERGE: u8 = 103;
    pub const SIGN_IN_WITHOUT_DESK: u8 = 104;
    pub const HAND_OVER_AS: u8 = 105;
    pub const HAND_OVER_WITH_MESSAGE: u8 = 106;
}

/// How an entry ranks in the proposer: agents' acts before customers', before effects and receipts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Precedence {
    /// Seats, administration and the log itself.
    First,
    /// Customers.
    Second,
    /// Results of effects.
    Third,
}

/// Precedence of an encoded entry, from its kind alone.
pub fn precedence(entry: &[u8]) -> Precedence {
    match entry.get(1) {
        Some(1..=15 | 80..=95) => Precedence::Second,
        Some(40..=47) => Precedence::Third,
        _ => Precedence::First,
    }
}

/// The tenant of an encoded entry, if it has a head.
pub fn tenant(entry: &[u8]) -> Option<TenantId> {
    Some(TenantId(u32::from_le_bytes(entry.get(4..8)?.try_into().ok()?)))
}

/// The key at its fixed offset, for prefetching; 0 when there is no head.
pub fn key(entry: &[u8]) -> u128 {
    entry.get(24..40).and_then(|b| b.try_into().ok()).map_or(0, u128::from_le_bytes)
}

/// The event or command id at its fixed offset, for prefetching; 0 when there is no head.
pub fn event(entry: &[u8]) -> u128 {
    entry.get(40..56).and_then(|b| b.try_into().ok()).map_or(0, u128::from_le_bytes)
}

/// The argument (offer, claim, customer, term) at its fixed offset, for prefetching; 0 when there is no head.
pub fn argument(entry: &[u8]) -> u64 {
    entry.get(56..64).and_then(|b| b.try_into().ok()).map_or(0, u64::from_le_bytes)
}

/// Whether an encoded entry holds the body of a message or of a file, from its kind alone.
pub fn holds_body(entry: &[u8]) -> bool {
    matches!(
        entry.get(1),
        Some(
            &(kind::MESSAGE
                | kind::LATE_MESSAGE
                | kind::REPLY
                | kind::FILE
                | kind::ADDRESS
                | kind::EXPLAIN
                | kind::SEND
                | kind::SEND_FILE
                | kind::MAIL
                | kind::SEND_MAIL
                | kind::FORWARD_MAIL
                | kind::CALL
                | kind::RECORDING
                | kind::ANNOTATE
                | kind::TASK
                | kind::STEP
                | kind::WHISPER
                | kind::HAND_OVER_WITH_MESSAGE
                | kind::ORDER)
        )
    )
}

/// Whether an encoded entry is the one behind which its tenant may be decided elsewhere, from its kind alone.
pub fn is_export(entry: &[u8]) -> bool {
    entry.get(1) == Some(&kind::EXPORT)
}

pub(crate) fn is_step(entry: &[u8]) -> bool {
    entry.get(1) == Some(&kind::STEP)
}

/// Stamps place and time into an encoded entry.
///
/// # Panics
/// If `entry` is shorter than its head: only [`encode`]'s output may be stamped.
pub fn stamp(entry: &mut [u8], seq: Seq, at: Timestamp) {
    entry[SEQ_AT..SEQ_AT + 8].copy_from_slice(&seq.0.to_le_bytes());
    entry[TIME_AT..TIME_AT + 8].copy_from_slice(&at.0.to_le_bytes());
}

/// Place and time that were stamped into an encoded entry, if it has a head.
pub fn stamped(entry: &[u8]) -> Option<(Seq, Timestamp)> {
    let word = |at: usize| Some(u64::from_le_bytes(entry.get(at..at + 8)?.try_into().ok()?));
    Some((Seq(word(SEQ_AT)?), Timestamp(word(TIME_AT)?)))
}

struct Writer<'b> {
    out: &'b mut Vec<u8>,
    start: usize,
}

impl Writer<'_> {
    fn head(&mut self, tenant: TenantId, kind: u8, small: u16, key: u128, event: u128, argument: u64) {
        self.out.push(FORMAT);
        self.out.push(kind);
        self.u16(small);
        self.u32(tenant.0);
        self.u64(0);
        self.u64(0);
        self.out.extend_from_slice(&key.to_le_bytes());
        self.out.extend_from_slice(&event.to_le_bytes());
        self.u64(argument);
        debug_assert_eq!(self.out.len() - self.start, HEAD_BYTES);
    }
    fn u16(&mut self, v: u16) {
        self.out.extend_from_slice(&v.to_le_bytes());
    }
    fn u32(&mut self, v: u32) {
        self.out.extend_from_slice(&v.to_le_bytes());
    }
    fn u64(&mut self, v: u64) {
        self.out.extend_from_slice(&v.to_le_bytes());
    }
    fn request(&mut self, r: &ContactRequest) {
        self.u64(r.queue.0);
        self.u64(r.class.0);
        self.u64(r.preferred.0);
        for tag in r.tags {
            self.u64(tag.0);
        }
        for (skill, level) in r.skills {
            self.u64(skill.0);
            self.out.push(level.0);
        }
    }
}

/// Appends the encoding of `input`, unstamped (sequence and time are zero), to `out`.
pub fn encode(out: &mut Vec<u8>, tenant: TenantId, input: &Input<'_>) {
    let start = out.len();
    let mut w = Writer { out, start };
    match input {
        Input::Inbound(i) => {
            let (kind, small) = match i.act {
                InboundAct::Begin { with: FirstOwner::Bot, .. } => (kind::BEGIN, 1),
                InboundAct::Begin { with: FirstOwner::Queue, .. } => (kind::BEGIN, 0),
                InboundAct::RequestAgent { .. } => (kind::REQUEST_AGENT, 0),
                InboundAct::Message { .. } => (kind::MESSAGE, 0),
                InboundAct::Leave => (kind::LEAVE, 0),
                InboundAct::EndChat => (kind::END_CHAT, 0),
                InboundAct::Step(_) => (kind::STEP, 0),
                InboundAct::Fail => (kind::FAIL, 0),
                InboundAct::Reply { .. } => (kind::REPLY, 0),
                InboundAct::Task(_) => (kind::TASK, 0),
                InboundAct::File { late_s, .. } => (kind::FILE, late_s),
                InboundAct::CallBack { .. } => (kind::CALL_BACK, 0),
                InboundAct::Address { .. } => (kind::ADDRESS, 0),
                InboundAct::Annotate { kind, .. } => (kind::ANNOTATE, u16::from(kind as u8)),
                InboundAct::Answer { word, .. } => (kind::ANSWER, u16::from(word.code())),
                InboundAct::Prove { by, witness, .. } => {
                    (kind::PROVE, u16::from(by as u8) << 8 | u16::from(witness == Witness::Platform))
                }
                InboundAct::Disprove { .. } => (kind::DISPROVE, 0),
                InboundAct::LateMessage { .. } => (kind::LATE_MESSAGE, 0),
                InboundAct::Undelivered { why, .. } => (kind::UNDELIVERED, u16::from(why as u8)),
                InboundAct::Explain { about, .. } => (kind::EXPLAIN, u16::from(about as u8)),
                InboundAct::Flag { gravity, .. } => (kind::FLAG, u16::from(gravity as u8)),
                InboundAct::Mail { origin, .. } => (kind::MAIL, u16::from(origin as u8)),
                InboundAct::Call(call) => (kind::CALL, u16::from(call.event as u8)),
                InboundAct::Recording { is_voicemail, .. } => (kind::RECORDING, u16::from(is_voicemail)),
            };
            w.head(tenant, kind, small, i.conversation.0, i.event.0, i.customer.0);
            w.u32(i.account.0);
            w.u32(i.known_n);
            match &i.act {
                InboundAct::Begin { request, .. } | InboundAct::RequestAgent { request } => w.request(request),
                InboundAct::Message { body } | InboundAct::Address { address: body } | InboundAct::Annotate { body, .. } => {
                    w.out.extend_from_slice(body)
                }
                InboundAct::Leave | InboundAct::EndChat | InboundAct::Fail => {}
                InboundAct::Task(task) => w.task(task),
                InboundAct::Step(step) => w.step(&step.0),
                InboundAct::Mail { mail, request, retry_minutes, .. } => {
                    w.request(request);
                    w.u16(*retry_minutes);
                    mail.encode(w.out);
                }
                InboundAct::File { file, .. } | InboundAct::Recording { file, .. } => file.encode(w.out),
                InboundAct::Call(call) => {
                    w.u64(call.node.0);
                    w.u64(call.seat.0);
                    w.out.extend_from_slice(call.text);
                }
                InboundAct::CallBack { after } => w.u64(after.0),
                InboundAct::Answer { contact, .. } => w.u64(contact.0),
                InboundAct::Undelivered { n, .. } => w.u32(*n),
                InboundAct::LateMessage { by, body } => {
                    w.u64(by.0);
                    w.out.extend_from_slice(body);
                }
                InboundAct::Flag { rule, shows: [first, second], .. } => {
                    w.u64(rule.0);
                    w.u32(*first);
                    w.u32(*second);
                }
                InboundAct::Explain { of, body, .. } | InboundAct::Reply { to: of, body } => {
                    w.u32(*of);
                    w.out.extend_from_slice(body);
                }
                InboundAct::Prove { identity, .. } | InboundAct::Disprove { identity } => {
                    w.out.extend_from_slice(&identity.0.to_le_bytes())
                }
            }
        }
        Input::Seat(s) => seat::encode(&mut w, tenant, s),
        Input::Effects(results) => {
            w.head(tenant, kind::EFFECTS, 0, 0, 0, 0);
            w.out.extend_from_slice(results.packed);
        }
        Input::Admin(admin) => match admin {
            Admin::Policy { hash, plan } => {
                w.head(tenant, kind::POLICY, 0, 0, 0, 0);
                w.out.extend_from_slice(hash);
                w.out.extend_from_slice(plan);
            }
            Admin::Agent { seat, profile } => {
                w.head(tenant, kind::AGENT, 0, u128::from(seat.0), 0, 0);
                w.out.extend_from_slice(profile);
            }
            Admin::Account { account, profile } => {
                w.head(tenant, kind::ACCOUNT, 0, u128::from(account.0), 0, 0);
                w.out.extend_from_slice(profile);
            }
            Admin::Limits(limits) => {
                w.head(tenant, kind::LIMITS, 0, 0, 0, 0);
                for v in limit_words(limits) {
                    w.u32(v);
                }
            }
            Admin::Version(version) => w.head(tenant, kind::VERSION, 0, 0, 0, u64::from(*version)),
            Admin::PeakPlan { name, lasts } => w.head(tenant, kind::PEAK_PLAN, 0, u128::from(name.0), 0, lasts.0),
            Admin::Clock { offset_ms } => w.head(tenant, kind::CLOCK, 0, 0, 0, *offset_ms as u64),
            Admin::SkipIds { contacts } => {
                w.head(tenant, kind::SKIP_IDS, 0, 0, 0, 0);
                w.u32(*contacts);
            }
            Admin::Delete => w.head(tenant, kind::DELETE, 0, 0, 0, 0),
            Admin::CloseAccount { account } => w.head(tenant, kind::CLOSE_ACCOUNT, 0, 0, 0, u64::from(account.0)),
            Admin::Campaign(crate::input::CampaignChange { campaign, act }) => {
                w.head(tenant, kind::CAMPAIGN, 0, 0, 0, campaign.0);
                w.campaign(act);
            }
            Admin::Customer { change, customer, conversation } => {
                w.head(tenant, kind::CUSTOMER, 0, conversation.0, 0, customer.0);
                w.out.push(*change as u8);
            }
            Admin::EraseAgent { seat, removals } => {
                w.head(tenant, kind::ERASE_AGENT, 0, u128::from(seat.0), 0, 0);
                w.u32(*removals);
            }
            Admin::Names { names } => {
                w.head(tenant, kind::NAMES, 0, 0, 0, 0);
                w.out.extend_from_slice(names);
            }
        },
        Input::Tick => w.head(tenant, kind::TICK, 0, 0, 0, 0),
        Input::Hash => w.head(tenant, kind::HASH, 0, 0, 0, 0),
        Input::LeaderStarted { term, gap } => {
            w.head(tenant, kind::LEADER_STARTED, 0, 0, 0, term.0);
            w.u64(gap.0);
        }
        Input::Move(act) => match *act {
            MoveAct::Export { number, from, to } => {
                w.head(tenant, kind::EXPORT, 0, 0, 0, 0);
                w.u32(number);
                w.u32(from.0);
                w.u32(to.0);
            }
            MoveAct::Import { number, offset, part } => {
                w.head(tenant, kind::IMPORT, 0, 0, 0, offset);
                w.u32(number);
                w.out.extend_from_slice(part);
            }
            MoveAct::Arrive { number } => {
                w.head(tenant, kind::ARRIVE, 0, 0, 0, 0);
                w.u32(number);
            }
            MoveAct::Release { number } => {
                w.head(tenant, kind::RELEASE, 0, 0, 0, 0);
                w.u32(number);
            }
        },
    }
}

fn limit_words(l: &Limits) -> [u32; 11] {
    [
        l.conversations,
        l.tickets,
        l.seats,
        l.lanes,
        l.classes,
        l.engagements,
        l.effects,
        l.customers,
        l.dedup_events,
        l.pending_inputs,
        l.fuel,
    ]
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    fn take<const N: usize>(&mut self) -> Result<[u8; N], CodecError> {
        let end = self.at + N;
        let slice = self.bytes.get(self.at..end).ok_or(CodecError::Short { needed: end })?;
        self.at = end;
        let mut out = [0; N];
        out.copy_from_slice(slice);
        Ok(out)
    }
    fn u8(&mut self) -> Result<u8, CodecError> {
        Ok(self.take::<1>()?[0])
    }
    fn u16(&mut self) -> Result<u16, CodecError> {
        Ok(u16::from_le_bytes(self.take()?))
    }
    fn u32(&mut self) -> Result<u32, CodecError> {
        Ok(u32::from_le_bytes(self.take()?))
    }
    fn u64(&mut self) -> Result<u64, CodecError> {
        Ok(u64::from_le_bytes(self.take()?))
    }
    fn u128(&mut self) -> Result<u128, CodecError> {
        Ok(u128::from_le_bytes(self.take()?))
    }
    fn rest(&mut self) -> &'a [u8] {
        let rest = &self.bytes[self.at..];
        self.at = self.bytes.len();
        rest
    }
    fn role(&mut self) -> Result<Role, CodecError> {
        self.one_of(&Role::ALL)
    }
    fn one_of<T: Copy>(&mut self, all: &[T]) -> Result<T, CodecError> {
        let offset = self.at;
        all.get(usize::from(self.u8()?)).copied().ok_or(CodecError::Field { offset })
    }
    fn file(&mut self) -> Result<FileRef<'a>, CodecError> {
        let offset = self.at;
        FileRef::decode(self.rest(), offset)
    }
    fn mail(&mut self) -> Result<Mail<'a>, CodecError> {
        let offset = self.at;
        Mail::decode(self.rest(), offset)
    }
    fn request(&mut self) -> Result<ContactRequest, CodecError> {
        let mut r = ContactRequest {
            queue: QueueName(self.u64()?),
            class: ClassName(self.u64()?),
            preferred: SeatId(self.u64()?),
            ..ContactRequest::default()
        };
        for tag in &mut r.tags {
            *tag = TagName(self.u64()?);
        }
        for (skill, level) in &mut r.skills {
            *skill = SkillName(self.u64()?);
            let offset = self.at;
            *level = Level(self.u8()?);
            if *level > Level::MAX {
                return Err(CodecError::Field { offset });
            }
        }
        Ok(r)
    }
}

/// Decodes one entry. O(length), no allocation.
///
/// # Errors
/// [`CodecError`] with the offset; never panics.
pub fn decode(bytes: &[u8]) -> Result<Entry<'_>, CodecError> {
    let mut r = Reader { bytes, at: 0 };
    let format = r.u8()?;
    if format != FORMAT {
        return Err(CodecError::Format(format));
    }
    let kind = r.u8()?;
    let small = r.u16()?;
    let tenant = TenantId(r.u32()?);
    let seq = Seq(r.u64()?);
    let at = Timestamp(r.u64()?);
    let key = r.u128()?;
    let id = r.u128()?;
    let argument = r.u64()?;
    let input = match kind {
        kind::BEGIN..=kind::FLAG | kind::CALL..=kind::STEP => Input::Inbound(inbound(&mut r, kind, small, key, id, argument)?),
        kind::SIGN_IN..=kind::ORDER | kind::TIME_OUT..=kind::SEND_MAIL | kind::FORWARD_MAIL..=kind::HAND_OVER_WITH_MESSAGE => {
            Input::Seat(seat::decode(&mut r, kind, key, id, argument)?)
        }
        kind::EFFECTS => Input::Effects(EffectResults { packed: r.rest() }),
        kind::POLICY => Input::Admin(Admin::Policy { hash: r.take()?, plan: r.rest() }),
        kind::AGENT => Input::Admin(Admin::Agent { seat: SeatId(narrow(key)?), profile: r.rest() }),
        kind::ACCOUNT => {
            let account = u32::try_from(key).map_err(|_| CodecError::Field { offset: 24 })?;
            Input::Admin(Admin::Account { account: AccountId(account), profile: r.rest() })
        }
        kind::LIMITS => Input::Admin(Admin::Limits(Limits {
            conversations: r.u32()?,
            tickets: r.u32()?,
            seats: r.u32()?,
            lanes: r.u32()?,
            classes: r.u32()?,
            engagements: r.u32()?,
            effects: r.u32()?,
            customers: r.u32()?,
            dedup_events: r.u32()?,
            pending_inputs: r.u32()?,
            fuel: r.u32()?,
        })),
        kind::PEAK_PLAN => Input::Admin(Admin::PeakPlan { name: ReasonName(narrow(key)?), lasts: Millis(argument) }),
        kind::CLOCK => Input::Admin(Admin::Clock { offset_ms: argument as i64 }),
        kind::DELETE => Input::Admin(Admin::Delete),
        kind::SKIP_IDS => Input::Admin(Admin::SkipIds { contacts: r.u32()? }),
        kind::CLOSE_ACCOUNT => {
            let account = u32::try_from(argument).map_err(|_| CodecError::Field { offset: 56 })?;
            Input::Admin(Admin::CloseAccount { account: AccountId(account) })
        }
        kind::CAMPAIGN => r.campaign()?.input(CampaignId(argument)),
        kind::CUSTOMER => {
            let change = r.one_of(&CustomerChange::ALL)?;
            Input::Admin(Admin::Customer { change, customer: CustomerId(argument), conversation: ConversationId(key) })
        }
        kind::ERASE_AGENT => Input::Admin(Admin::EraseAgent { seat: SeatId(narrow(key)?), removals: r.u32()? }),
        kind::NAMES => Input::Admin(Admin::Names { names: r.rest() }),
        kind::VERSION => {
            let version = u32::try_from(argument).map_err(|_| CodecError::Field { offset: 56 })?;
            Input::Admin(Admin::Version(version))
        }
        kind::TICK => Input::Tick,
        kind::HASH => Input::Hash,
        kind::LEADER_STARTED => Input::LeaderStarted { term: Term(argument), gap: Millis(r.u64()?) },
        kind::EXPORT => Input::Move(MoveAct::Export { number: r.u32()?, from: CellId(r.u32()?), to: CellId(r.u32()?) }),
        kind::IMPORT => Input::Move(MoveAct::Import { number: r.u32()?, offset: argument, part: r.rest() }),
        kind::ARRIVE => Input::Move(MoveAct::Arrive { number: r.u32()? }),
        kind::RELEASE => Input::Move(MoveAct::Release { number: r.u32()? }),
        other => return Err(CodecError::Kind(other)),
    };
    if r.at != bytes.len() {
        return Err(CodecError::Trailing { offset: r.at });
    }
    Ok(Entry { seq, at, tenant, input })
}

fn narrow(key: u128) -> Result<u64, CodecError> {
    u64::try_from(key).map_err(|_| CodecError::Field { offset: 24 })
}

fn inbound<'a>(r: &mut Reader<'a>, kind: u8, small: u16, key: u128, id: u128, argument: u64) -> Result<Inbound<'a>, CodecError> {
    let account = AccountId(r.u32()?);
    let known_n = r.u32()?;
    let act = match kind {
        kind::BEGIN => {
            let with = match small {
                0 => FirstOwner::Queue,
                1 => FirstOwner::Bot,
                _ => return Err(CodecError::Field { offset: 2 }),
            };
            InboundAct::Begin { with, request: r.request()? }
        }
        kind::REQUEST_AGENT => InboundAct::RequestAgent { request: r.request()? },
        kind::MESSAGE => InboundAct::Message { body: r.rest() },
        kind::FILE => InboundAct::File { file: r.file()?, late_s: small },
        kind::CALL_BACK => InboundAct::CallBack { after: Millis(r.u64()?) },
        kind::ADDRESS => InboundAct::Address { address: r.rest() },
        kind::ANSWER => {
            let word = u8::try_from(small).ok().and_then(Word::of_code).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Answer { contact: ContactId(r.u64()?), word }
        }
        kind::PROVE => {
            let by = Evidence::KNOWN.get(usize::from(small >> 8)).copied();
            let witness = [Witness::Channel, Witness::Platform].get(usize::from(small & 0xff)).copied();
            let (Some(by), Some(witness)) = (by, witness) else { return Err(CodecError::Field { offset: 2 }) };
            InboundAct::Prove { identity: IdentityId(r.u128()?), by, witness }
        }
        kind::DISPROVE => InboundAct::Disprove { identity: IdentityId(r.u128()?) },
        kind::LATE_MESSAGE => InboundAct::LateMessage { by: Millis(r.u64()?), body: r.rest() },
        kind::UNDELIVERED => {
            let why = *Undelivered::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Undelivered { n: r.u32()?, why }
        }
        kind::EXPLAIN => {
            let about = *About::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Explain { of: r.u32()?, about, body: r.rest() }
        }
        kind::FLAG => {
            let gravity = *Gravity::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Flag { rule: ReasonName(r.u64()?), gravity, shows: [r.u32()?, r.u32()?] }
        }
        kind::MAIL => {
            let origin = *Origin::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Mail { origin, request: r.request()?, retry_minutes: r.u16()?, mail: r.mail()? }
        }
        kind::CALL => {
            let event = *CallEvent::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Call(Call::new(event, crate::NodeId(r.u64()?), SeatId(r.u64()?), r.rest()))
        }
        kind::RECORDING if small > 1 => return Err(CodecError::Field { offset: 2 }),
        kind::RECORDING => InboundAct::Recording { file: r.file()?, is_voicemail: small == 1 },
        kind::ANNOTATE => {
            let kind = *crate::annotation::Annotation::ALL.get(usize::from(small)).ok_or(CodecError::Field { offset: 2 })?;
            InboundAct::Annotate { kind, body: r.rest() }
        }
        kind::LEAVE => InboundAct::Leave,
        kind::END_CHAT => InboundAct::EndChat,
        kind::FAIL => InboundAct::Fail,
        kind::REPLY => InboundAct::Reply { to: r.u32()?, body: r.rest() },
        kind::TASK => InboundAct::Task(r.task()?),
        kind::STEP => r.step()?.act(),
        other => return Err(CodecError::Kind(other)),
    };
    Ok(Inbound { account, conversation: ConversationId(key), event: EventId(id), customer: CustomerId(argument), known_n, act })
}

const EFFECT_RESULT_BYTES: usize = 9;
/// Reasons of a failure are counted from here; the first, unnamed one has the code 2 of logs that knew no reasons.
const FAILED_BUT: u8 = 3;

/// Packs effect results for [`EffectResults::packed`].
pub fn pack_effect_results(results: &[EffectOutcome]) -> Vec<u8> {
    let mut out = Vec::with_capacity(results.len() * EFFECT_RESULT_BYTES);
    for r in results {
        out.extend_from_slice(&r.effect.0.to_le_bytes());
        out.push(match r.result {
            EffectResult::Sent => 1,
            EffectResult::InDoubt => 3,
            EffectResult::Failed(Undelivered::Refused) => 2,
            EffectResult::Failed(why) => FAILED_BUT + why as u8,
        });
    }
    out
}

/// Reads packed effect results; a broken tail or an unknown result ends the iteration with an error.
pub fn effect_results(packed: &[u8]) -> impl Iterator<Item = Result<EffectOutcome, CodecError>> + '_ {
    packed.chunks(EFFECT_RESULT_BYTES).enumerate().map(|(i, chunk)| {
        let offset = HEAD_BYTES + i * EFFECT_RESULT_BYTES;
        let (id, result) = chunk.split_at_checked(8).ok_or(CodecError::Short { needed: offset + EFFECT_RESULT_BYTES })?;
        let mut word = [0; 8];
        word.copy_from_slice(id);
        let result = match result {
            [1] => EffectResult::Sent,
            [2] => EffectResult::Failed(Undelivered::Refused),
            [3] => EffectResult::InDoubt,
            &[code] => match code.checked_sub(FAILED_BUT).and_then(|why| Undelivered::ALL.get(usize::from(why))) {
                Some(&why) => EffectResult::Failed(why),
                None => return Err(CodecError::Field { offset: offset + 8 }),
            },
            _ => return Err(CodecError::Field { offset: offset + 8 }),
        };
        Ok(EffectOutcome { effect: EffectId(u64::from_le_bytes(word)), result })
    })
}

/// The bytes of [`Inbound::known_n`](crate::input::Inbound::known_n) in an encoded entry, if it is a customer's.
pub fn known_n_of(entry: &mut [u8]) -> Option<&mut [u8; 4]> {
    let is_inbound = precedence(entry) == Precedence::Second;
    entry.get_mut(HEAD_BYTES + 4..).filter(|_| is_inbound)?.first_chunk_mut()
}
