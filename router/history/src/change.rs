//! What the history takes from a decided entry, and the bounded queue in which that waits for the database.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::{BTreeMap, VecDeque};
use tidegate_cell::cell::Step;
use tidegate_cell::transcript::body_of;
use tidegate_core::payload;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::AccessChange;
use tidegate_model::input::{Admin, Input, SeatAct, SeatInput};
use tidegate_model::output::{Item, Moved, Outcome, Output, Progress, SeatNotice};
use tidegate_model::policy::AI_SKILL;
use tidegate_model::record::{ContactRecord, Direction};
use tidegate_model::{
    AccountId, ClaimId, ContactId, ConversationId, CustomerId, QueueName, ReasonName, SeatId, Seq, TenantId, Timestamp, codec,
};

/// A queue that grows past this is emptied, and the log is read again instead.
pub(crate) const QUEUE_BYTES_MAX: usize = 32 << 20;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Change {
    pub tenant: TenantId,
    pub seq: Seq,
    /// The time of its entry. What a timer does may be dated earlier.
    pub logged_at: Timestamp,
    pub at: Timestamp,
    pub what: What,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum What {
    /// It comes before the contact's first item.
    Began {
        conversation: ConversationId,
        contact: ContactId,
        account: AccountId,
        customer: CustomerId,
    },
    Item {
        conversation: ConversationId,
        n: u32,
        item: Item,
        #[serde(serialize_with = "write_bytes", deserialize_with = "read_bytes")]
        body: Box<[u8]>,
    },
    Seat(SeatId, SeatNotice),
    Progress(ContactId, Detail),
    Ended(Box<ContactRecord>),
    Disposition(ClaimId, ReasonName),
    Agent {
        seat: SeatId,
        name: String,
        is_ai: bool,
    },
    /// An agent is removed from a seat, after so many others.
    Removed(SeatId, u32),
    /// The name of such an agent is erased.
    ErasedAgent(SeatId, u32),
    Account(AccountId, String),
    Symbols(Vec<String>),
    /// A new policy moves each open contact to the heir of its queue, or else to the default queue.
    Queues {
        heirs: BTreeMap<QueueName, QueueName>,
        default: QueueName,
    },
    /// The offset from log time to the real time, from now on.
    Clock(i64),
    /// Log time has skipped so far ahead at a start.
    Jump(tidegate_model::Millis),
    /// The tenant moves to another cell.
    Left,
    /// The tenant has moved to this cell.
    Came,
    /// An entry that changes no row. Its time can still show that the database belongs to another log.
    Nothing,
}

/// Serde would otherwise handle each byte by itself.
fn write_bytes<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
    to.serialize_bytes(bytes)
}

fn read_bytes<'a, D: Deserializer<'a>>(from: D) -> Result<Box<[u8]>, D::Error> {
    <&[u8]>::deserialize(from).map(Box::from)
}

/// The part of a contact's [`Progress`] that the history keeps.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Detail {
    Opened { direction: Direction, reopens: ContactId, is_call: bool },
    ClosedByTimer,
    NoReplyNeeded,
    Scheduled { queue: QueueName, starts_at: Timestamp },
    Updated { queue: QueueName },
}

impl Detail {
    fn of(progress: Progress) -> Option<Self> {
        Some(match progress {
            Progress::Opened { direction, reopens, is_call } => Self::Opened { direction, reopens, is_call },
            Progress::ClosedByTimer => Self::ClosedByTimer,
            Progress::NoReplyNeeded => Self::NoReplyNeeded,
            Progress::Scheduled { queue, starts_at } => Self::Scheduled { queue, starts_at },
            Progress::Updated { queue, .. } => Self::Updated { queue },
            _ => return None,
        })
    }
}

/// The names that a policy declares.
pub(crate) fn symbols_of(policy: &WholePolicy) -> What {
    let (queues, classes) = (policy.queues.iter().map(|queue| &queue.name), policy.classes.iter().map(|class| &class.name));
    let (tickets, refusals) = (policy.orders.iter().map(|order| &order.name), policy.refusals.iter().map(|rule| &rule.reason));
    What::Symbols(queues.chain(classes).chain(tickets).chain(refusals).cloned().collect())
}

/// Each queue is its own heir, and that of those which it replaces.
fn queues_of(policy: &WholePolicy) -> What {
    let heirs = policy
        .queues
        .iter()
        .flat_map(|queue| queue.replaces.iter().chain([&queue.name]).map(|name| (QueueName::of(name), QueueName::of(&queue.name))));
    What::Queues { heirs: heirs.collect(), default: QueueName::of(&policy.default_queue) }
}

/// Gives `take` the changes of one entry, in order.
pub(crate) fn changes_of(step: &Step<'_>, mut take: impl FnMut(Change)) {
    let mut take = |at, what| take(Change { tenant: step.tenant, seq: step.seq, logged_at: step.at, at, what });
    let input = |seq| Some(codec::decode((step.entry)(seq)?).ok()?.input);
    if let Some(Input::LeaderStarted { gap, .. }) = input(step.seq)
        && gap >= crate::clock::CORRECTION
    {
        take(step.at, What::Jump(gap));
    }
    for output in step.outputs {
        let what = match *output {
            Output::Transcript { conversation, n, seq, at, item, .. } => {
                if let Item::Began { contact } = item {
                    let (account, customer) = match input(seq) {
                        Some(Input::Inbound(inbound)) if inbound.conversation == conversation => {
                            (inbound.account, inbound.customer)
                        }
                        _ => (AccountId::NONE, CustomerId::NONE),
                    };
                    take(at, What::Began { conversation, contact, account, customer });
                }
                let entry = item.has_body().then(|| (step.entry)(seq)).flatten();
                let body = entry.map(|entry| body_of(entry, &item)).unwrap_or_default().into();
                take(at, What::Item { conversation, n, item, body });
                continue;
            }
            Output::Seat { notice: SeatNotice::Heard { .. }, .. } => continue,
            Output::Seat { seat, notice } => What::Seat(seat, notice),
            Output::Progress { contact, progress, .. } => match Detail::of(progress) {
                Some(detail) => What::Progress(contact, detail),
                None => continue,
            },
            Output::Contact(record) => What::Ended(Box::new(record)),
            Output::Moved(Moved::Left) => What::Left,
            Output::Moved(Moved::Came) => What::Came,
            Output::Reply { seq, outcome: Outcome::Done { .. } } => match input(seq) {
                Some(Input::Admin(Admin::Policy { plan, .. })) => {
                    let Some(policy) = WholePolicy::decode(plan) else { continue };
                    take(step.at, symbols_of(&policy));
                    queues_of(&policy)
                }
                input => match input.and_then(accepted) {
                    Some(what) => what,
                    None => continue,
                },
            },
            _ => continue,
        };
        take(step.at, what);
    }
}

/// What an accepted input says that its outputs do not.
fn accepted(input: Input<'_>) -> Option<What> {
    match input {
        Input::Seat(SeatInput { act: SeatAct::WrapUp { claim, code }, .. }) if !code.is_none() => {
            Some(What::Disposition(claim, code))
        }
        Input::Admin(Admin::Agent { seat, profile }) => {
            if let Some((AccessChange::Remove, removals)) = AccessChange::read(profile) {
                return Some(What::Removed(seat, removals));
            }
            let profile = payload::read_agent(profile)?;
            Some(What::Agent { seat, is_ai: profile.skills.iter().any(|skill| skill.skill == AI_SKILL), name: profile.name })
        }
        Input::Admin(Admin::Account { account, profile }) => Some(What::Account(account, payload::read_account(profile)?.name)),
        Input::Admin(Admin::Names { names }) => {
            Some(What::Symbols(names.split(|byte| *byte == 0xff).map(|name| String::from_utf8_lossy(name).into()).collect()))
        }
        Input::Admin(Admin::EraseAgent { seat, removals }) => Some(What::ErasedAgent(seat, removals)),
        Input::Admin(Admin::Clock { offset_ms }) => Some(What::Clock(offset_ms)),
        _ => None,
    }
}

/// All changes of the entries after `after`, up to `last`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Queue {
    pub after: Seq,
    pub last: Seq,
    pub last_at: Timestamp,
    pub changes: VecDeque<Change>,
    pub bytes: usize,
}

impl Change {
    fn bytes(&self) -> usize {
        let owned = match &self.what {
            What::Item { body, .. } => body.len(),
            What::Ended(_) => size_of::<ContactRecord>(),
            _ => 0,
        };
        size_of::<Self>() + owned
    }
}

impl Queue {
    pub fn at(seq: Seq, at: Timestamp) -> Self {
        Self { after: seq, last: seq, last_at: at, ..Self::default() }
    }

    pub fn push(&mut self, step: &Step<'_>) {
        if step.seq.0 != self.last.0 + 1 {
            *self = Self::at(Seq(step.seq.0.saturating_sub(1)), step.at);
        }
        changes_of(step, |change| {
            self.bytes += change.bytes();
            self.changes.push_back(change);
        });
        if self.changes.back().is_none_or(|change| change.logged_at != step.at) {
            self.bytes += size_of::<Change>();
            self.changes.push_back(Change {
                tenant: step.tenant,
                seq: step.seq,
                logged_at: step.at,
                at: step.at,
                what: What::Nothing,
            });
        }
        (self.last, self.last_at) = (step.seq, step.at);
        self.limit(QUEUE_BYTES_MAX);
    }

    /// Moves everything out. What is left goes on from where that ends.
    pub fn take(&mut self) -> Self {
        std::mem::replace(self, Self::at(self.last, self.last_at))
    }

    /// Adds later entries. If some are missing in between, the earlier ones are forgotten.
    pub fn append(&mut self, mut newer: Self) {
        if newer.after != self.last || self.changes.is_empty() {
            *self = Self { after: if newer.after == self.last { self.after } else { newer.after }, ..newer };
            return;
        }
        self.changes.append(&mut newer.changes);
        (self.last, self.last_at, self.bytes) = (newer.last, newer.last_at, self.bytes + newer.bytes);
        self.limit(QUEUE_BYTES_MAX);
    }

    /// Forgets the changes up to `seq`.
    pub fn trim(&mut self, seq: Seq) {
        let done = self.changes.partition_point(|change| change.seq <= seq);
        self.bytes -= self.changes.drain(..done).map(|change| change.bytes()).sum::<usize>();
        self.after = self.after.max(seq.min(self.last));
    }

    /// Forgets everything if it holds more than this.
    pub fn limit(&mut self, bytes_max: usize) {
        if self.bytes > bytes_max {
            *self = Self::at(self.last, self.last_at);
        }
    }
}
