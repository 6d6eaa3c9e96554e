//! Contacts as a platform's tasks: the [`Task`] input creates, changes or cancels one.
//!
//! The caller's reference and attributes are the input's body. No decision reads them, and they are encrypted, expired and erased
//! like a message.

pub use crate::campaign::AttemptStep;
use crate::input::{ContactRequest, FirstOwner};
use crate::limits::REQUEST_SKILLS_MAX;
use crate::{ClassName, ContactId, Level, Millis, QueueName, ReasonName, SeatId, SkillName, Timestamp};
use alloc::vec::Vec;

/// Most preferred agents of one contact.
pub const PREFERRED_AGENTS_MAX: usize = 20;
/// The highest score of a preferred agent.
pub const PREFERRED_SCORE_MAX: u8 = 100;

/// How far ahead a task may start, and its longest timeout.
pub const TASK_DURATION_MAX: Millis = Millis(366 * 86_400_000);

/// A contact's own skills; unused places are none.
pub type Skills = [(SkillName, Level); REQUEST_SKILLS_MAX];

/// A platform's command about one contact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Task<'a> {
    /// What to do.
    pub action: TaskAction<'a>,
    /// Tells a retry from another command with the same event id. The action cannot, because routing rules may change between tries.
    pub fingerprint: u32,
    /// A short hash of the caller's reference, by which the contact can be found without reading bodies; 0 for none.
    pub reference: u32,
    /// The caller's data, which replaces what the contact had. Empty to keep that.
    pub body: &'a [u8],
    /// For [`TaskAction::Create`]: the log time at which the contact enters its queue. From version 10 of the deciding code, as are
    /// the fields below.
    pub starts_at: Option<Timestamp>,
    /// For [`TaskAction::Create`]: how long the contact waits for its first agent. It replaces the queue's `gives_up_after`.
    pub timeout: Option<Millis>,
    /// The command is refused unless this is still the number of the conversation's newest transcript item.
    pub expected_n: Option<u32>,
    /// For [`TaskAction::Create`]: nobody reads the conversation, so replies in it are refused. From version 11 of the deciding code.
    pub lacks_recipient: bool,
}

impl<'a> Task<'a> {
    /// A command without data.
    pub const fn new(action: TaskAction<'a>, fingerprint: u32) -> Self {
        Self {
            action,
            fingerprint,
            reference: 0,
            body: &[],
            starts_at: None,
            timeout: None,
            expected_n: None,
            lacks_recipient: false,
        }
    }

    /// The same command with the caller's data.
    #[must_use]
    pub const fn with_data(self, reference: u32, body: &'a [u8]) -> Self {
        Self { reference, body, ..self }
    }

    /// The first version of the deciding code that takes this command.
    pub const fn since(&self) -> u32 {
        if let TaskAction::Attempt(step) = self.action {
            return step.0.since();
        }
        if matches!(self.action, TaskAction::ForceCancel { .. }) {
            return crate::since::FORCED_CANCEL;
        }
        if self.lacks_recipient {
            return crate::since::OWED_WORK;
        }
        let is_plain = self.starts_at.is_none() && self.timeout.is_none() && self.expected_n.is_none();
        if is_plain { crate::since::TASKS } else { crate::since::TASK_TIMES }
    }
}

/// What a [`Task`] does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TaskAction<'a> {
    /// Starts a contact.
    Create {
        /// Who has it first.
        with: FirstOwner,
        /// What it asks for.
        request: ContactRequest,
        /// Agents who should get it first.
        preferred: PreferredAgents<'a>,
    },
    /// Changes an open contact. Its routing can change only until an agent accepts it, and it keeps the time that it has waited.
    /// From version 10 of the deciding code, its data can also change while its last agent wraps it up.
    Update {
        /// Which.
        contact: ContactId,
        /// The new queue; [`QueueName::NONE`] for the account's.
        queue: Option<QueueName>,
        /// The new class; [`ClassName::NONE`] for the default.
        class: Option<ClassName>,
        /// The new skills.
        skills: Option<Skills>,
    },
    /// Ends a contact that no agent is serving.
    Cancel {
        /// Which.
        contact: ContactId,
        /// Why.
        reason: ReasonName,
    },
    /// A step of an outbound campaign's attempt. Only the server logs it, from version 10 of the deciding code.
    Attempt(AttemptStep),
    /// As [`Self::Cancel`], also while an agent serves the contact, unless it is a call. From version 11 of the deciding code.
    ForceCancel {
        /// Which.
        contact: ContactId,
        /// Why.
        reason: ReasonName,
    },
}

/// A packed list of agents with their scores.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PreferredAgents<'a>(pub(crate) &'a [u8]);

impl<'a> PreferredAgents<'a> {
    const ROW_BYTES: usize = 9;

    /// The bytes that [`Self::read`] takes.
    pub fn pack(agents: &[(SeatId, u8)]) -> Vec<u8> {
        agents.iter().flat_map(|(seat, score)| seat.0.to_le_bytes().into_iter().chain([*score])).collect()
    }

    /// `None` if the list is cut short or too long, or a score is too high.
    pub fn read(packed: &'a [u8]) -> Option<Self> {
        let fits = packed.len().is_multiple_of(Self::ROW_BYTES) && packed.len() <= PREFERRED_AGENTS_MAX * Self::ROW_BYTES;
        Some(Self(packed)).filter(|list| fits && list.iter().all(|(_, score)| score <= PREFERRED_SCORE_MAX))
    }

    /// Each agent with their score.
    pub fn iter(self) -> impl Iterator<Item = (SeatId, u8)> + 'a {
        self.0
            .as_chunks::<{ PreferredAgents::ROW_BYTES }>()
            .0
            .iter()
            .filter_map(|row| Some((SeatId(u64::from_le_bytes(*row.first_chunk()?)), row[8])))
    }
}
