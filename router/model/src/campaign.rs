//! Outbound campaigns in the log: their [`Pacing`], the steps of an attempt ([`AttemptAct`]), and what a tenant shows of both.
//!
//! Lists and addresses never enter the tenant. It knows a row by its number, and an attempt by its conversation.

use crate::input::{Admin, InboundAct, Input};
use crate::task::{Task, TaskAction};
use crate::{AccountId, ContactId, ConversationId, Millis, NodeId, QueueName, ReasonName, SeatId, Timestamp};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Most campaigns that a tenant paces.
pub const CAMPAIGNS_MAX: usize = 256;
/// Most unsettled attempts of a tenant.
pub const ATTEMPTS_MAX: usize = 8_192;
/// A call that a person answered is abandoned if it has no agent after this time.
pub const CONNECT_WITHIN: Millis = Millis(2_000);
/// The longest ring time.
pub const RING_MAX: Millis = Millis(600_000);

/// A campaign of a tenant. A number is never used again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CampaignId(pub u64);

/// How attempts are paced. The order is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// An agent is offered the row, and then dials or skips it.
    Preview,
    /// One call rings for each free agent.
    #[default]
    Progressive,
    /// More calls ring than agents are free, within the cap on abandoned calls.
    Predictive,
    /// A recording or an AI speaks. The customer may ask for a person.
    Agentless,
    /// A message is sent, and no contact begins.
    Message,
}

impl Mode {
    /// The place is the number in entries.
    pub const ALL: &[Self] = &[Self::Preview, Self::Progressive, Self::Predictive, Self::Agentless, Self::Message];
}

/// The settings of a campaign that the tenant needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pacing {
    /// Applies to attempts that begin from now on.
    pub mode: Mode,
    /// While it is false, nothing is dialled and previews are withdrawn. Calls in progress go on.
    pub is_running: bool,
    /// The queue whose agents take the calls; none for the policy's default.
    pub queue: QueueName,
    /// Most abandoned calls in a million that a person answered.
    pub abandon_cap_ppm: u32,
    /// Most attempts in progress at once.
    pub concurrent_max: u32,
    /// How long a call rings, or a provider may take to accept a message.
    pub ring: Millis,
}

impl Default for Pacing {
    fn default() -> Self {
        Self {
            mode: Mode::default(),
            is_running: false,
            queue: QueueName::NONE,
            abandon_cap_ppm: 30_000,
            concurrent_max: 1_000,
            ring: Millis(25_000),
        }
    }
}

/// A change of a campaign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CampaignAct<'a> {
    /// Adds the campaign or replaces its settings. Counts, estimates and the serial number stay.
    Put(Pacing),
    /// Forgets finished attempts, whose results are stored. Other serial numbers are ignored.
    Settle {
        /// From [`pack_serials`].
        serials: &'a [u8],
    },
    /// Forgets the campaign with its attempts. Customers who are talking to an agent stay connected.
    Remove,
}

/// Packs serial numbers for [`CampaignAct::Settle`].
pub fn pack_serials(serials: impl IntoIterator<Item = u64>) -> Vec<u8> {
    serials.into_iter().flat_map(u64::to_le_bytes).collect()
}

/// Reads [`pack_serials`].
pub fn unpack_serials(packed: &[u8]) -> impl Iterator<Item = u64> {
    packed.as_chunks::<8>().0.iter().copied().map(u64::from_le_bytes)
}

/// What an attempt is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct AttemptKey {
    /// The campaign.
    pub campaign: CampaignId,
    /// How many attempts the campaign had begun before this one.
    pub serial: u64,
    /// The row of its list.
    pub row: u32,
    /// Which attempt of the row.
    pub attempt: u16,
    /// Which of the row's addresses.
    pub address: u8,
}

/// A step of the attempt that a conversation was made for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AttemptAct {
    /// Asks for the right to call or send once. In preview mode, it offers a contact to an agent instead.
    Begin {
        /// Refused as changed unless its serial number is the campaign's next.
        key: AttemptKey,
        /// The node that will call or send.
        node: NodeId,
        /// In predictive mode, an agent is kept for this call alone. It is refused while none is spare.
        reserves_agent: bool,
    },
    /// Asks for the right to call once, for an agent who has a preview. An open offer is accepted.
    Dial {
        /// The agent.
        seat: SeatId,
        /// The node that will call.
        node: NodeId,
    },
    /// The agent who has a preview does not want to call.
    Skip {
        /// The agent.
        seat: SeatId,
    },
    /// A person answered. Except in preview mode, a contact begins.
    Answered,
    /// As [`Self::Answered`], while some agents' phones are still being connected.
    AnsweredFor {
        /// An agent whose audio is up. They get the call if the campaign still holds them.
        seat: SeatId,
    },
    /// The agent's audio joined after [`CONNECT_WITHIN`]. The call goes on, but counts as abandoned.
    Late,
    /// The result is known.
    End(AttemptResult),
    /// The phone of an agent for whom the campaign dials did not connect. They get no calls until they are ready again.
    Unreachable {
        /// The agent.
        seat: SeatId,
    },
}

/// A change to an outbound campaign. Its content is private to Tidegate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CampaignChange<'a> {
    pub(crate) campaign: CampaignId,
    pub(crate) act: CampaignAct<'a>,
}

impl<'a> CampaignAct<'a> {
    /// The content of a logged change.
    pub const fn of(change: CampaignChange<'a>) -> (CampaignId, Self) {
        (change.campaign, change.act)
    }

    /// The input that makes this change.
    pub const fn input(self, campaign: CampaignId) -> Input<'a> {
        Input::Admin(Admin::Campaign(CampaignChange { campaign, act: self }))
    }
}

/// A step of an outbound campaign's attempt. Its content is private to Tidegate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AttemptStep(pub(crate) AttemptAct);

impl AttemptAct {
    /// The content of a logged step.
    pub const fn of(step: AttemptStep) -> Self {
        step.0
    }

    /// The first version of the deciding code that takes it.
    pub const fn since(self) -> u32 {
        if matches!(self, Self::AnsweredFor { .. } | Self::Unreachable { .. }) {
            super::since::STANDBY
        } else {
            super::since::CAMPAIGNS
        }
    }

    /// The act as a channel submits it. `data` is the task data of a contact that it begins, and may be empty.
    pub fn with_data(self, data: &[u8]) -> InboundAct<'_> {
        InboundAct::Task(Task::new(TaskAction::Attempt(AttemptStep(self)), 0).with_data(0, data))
    }
}

/// How an attempt ended. The order is stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttemptResult {
    /// A person answered and reached an agent.
    Connected,
    /// A person heard the whole recording, or finished the survey.
    Completed,
    /// A person answered an agentless call, and left before its end.
    Partial,
    /// A person answered, and no agent was connected.
    Abandoned,
    /// An answering machine answered.
    Machine,
    /// An answering machine answered, and a message was left.
    MessageLeft,
    /// The line was busy.
    Busy,
    /// Nobody answered within the ring time.
    NoAnswer,
    /// The customer or the provider refused it.
    Rejected,
    /// The address does not exist.
    Invalid,
    /// The trunk or the provider failed.
    Failed,
    /// The customer asked not to be contacted again.
    OptedOut,
    /// The provider accepted the message.
    Sent,
    /// The agent chose not to call.
    Skipped,
    /// It was withdrawn before anything was dialled or sent.
    Cancelled,
    /// Its node reported no result. The customer may have been called.
    Lost,
}

impl AttemptResult {
    /// The place is the number in entries.
    pub const ALL: &[Self] = &[
        Self::Connected,
        Self::Completed,
        Self::Partial,
        Self::Abandoned,
        Self::Machine,
        Self::MessageLeft,
        Self::Busy,
        Self::NoAnswer,
        Self::Rejected,
        Self::Invalid,
        Self::Failed,
        Self::OptedOut,
        Self::Sent,
        Self::Skipped,
        Self::Cancelled,
        Self::Lost,
    ];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Connected => "connected",
            Self::Completed => "completed",
            Self::Partial => "partial",
            Self::Abandoned => "abandoned",
            Self::Machine => "machine",
            Self::MessageLeft => "message_left",
            Self::Busy => "busy",
            Self::NoAnswer => "no_answer",
            Self::Rejected => "rejected",
            Self::Invalid => "invalid",
            Self::Failed => "failed",
            Self::OptedOut => "opted_out",
            Self::Sent => "sent",
            Self::Skipped => "skipped",
            Self::Cancelled => "cancelled",
            Self::Lost => "lost",
        }
    }
}

/// How far an attempt has got. The order is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttemptStage {
    /// An agent is offered the row, or is reading it.
    Preview,
    /// The call rings, or the message is being sent.
    Dialling,
    /// A person has answered, and no agent is free yet.
    Waiting,
    /// A person is talking to an agent, or is in an agentless call.
    Talking,
    /// The contact has ended, and its agent may still choose a disposition.
    WrapUp,
    /// The result is final, and waits to be settled.
    Finished,
}

/// An attempt that has not been settled.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Attempt {
    /// What it is for.
    pub key: AttemptKey,
    /// Its own conversation.
    pub conversation: ConversationId,
    /// The account that it goes through.
    pub account: AccountId,
    /// The node that calls or sends.
    pub node: NodeId,
    /// The campaign's mode when it began.
    pub mode: Mode,
    /// How far it has got.
    pub stage: AttemptStage,
    /// The result so far. A finished attempt always has one.
    pub result: Option<AttemptResult>,
    /// Its contact, if one began.
    pub contact: ContactId,
    /// Its last agent, or the one who is kept for it while it rings.
    pub seat: SeatId,
    /// That agent's wrap-up code, if any.
    pub disposition: ReasonName,
    /// Whether it counts against the cap on abandoned calls, whatever its result.
    pub is_abandoned: bool,
    /// When it began, in log time. For a preview, when it was dialled, if it was.
    pub began_at: Timestamp,
    /// When a person answered.
    pub answered_at: Option<Timestamp>,
    /// When it entered its stage.
    pub changed_at: Timestamp,
}

/// A campaign as its tenant sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CampaignView {
    /// The campaign.
    pub id: CampaignId,
    /// Its settings.
    pub pacing: Pacing,
    /// The serial number of its next attempt.
    pub serial: u64,
    /// How many attempts may begin now. Campaigns that share agents may each want the same one; the first to begin gets them.
    pub wanted: u32,
    /// Calls for agents that a person answered.
    pub answered: u64,
    /// Those of them that were abandoned.
    pub abandoned: u64,
    /// Whether a predictive campaign dials progressively now, to stay under its cap.
    pub has_fallen_back: bool,
    /// Whether the policy still has its queue. Without it, nothing is dialled.
    pub has_queue: bool,
    /// Its unsettled attempts, by serial number.
    pub attempts: Vec<Attempt>,
}

/// A progressive or predictive campaign's unanswered calls, and the agents who would take them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Ringing {
    /// Whether the campaign may still dial.
    pub is_running: bool,
    /// Oldest first.
    pub calls: Vec<Attempt>,
    /// Those who are kept for one call, and then the others in the order in which they would be chosen.
    pub agents: Vec<SeatId>,
}

impl Ringing {
    /// How many progressive calls have lost their agent.
    pub fn surplus(&self) -> usize {
        self.calls.iter().filter(|call| call.mode == Mode::Progressive).count().saturating_sub(self.agents.len())
    }
}
