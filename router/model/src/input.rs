//! Inputs of a tenant machine: everything that may change a decision comes in as one of these, in log order.
//!
//! An input borrows from the bytes of its entry: bodies are opaque slices that no decision reads (intent, language and the
//! like arrive as typed fields). Acts are grouped by who speaks: a customer's channel, a seat, effects that came back,
//! administration, and the log itself.

pub use crate::behaviour::BehaviourStep;
use crate::call::Call;
pub use crate::campaign::CampaignChange;
use crate::file::FileRef;
use crate::identity::{Evidence, Witness};
use crate::ids::{
    AccountId, CellId, ClaimId, CommandId, ContactId, ConversationId, CustomerId, EffectId, EventId, IdentityId, OfferId, SeatId,
    Term,
};
use crate::limits::{Limits, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use crate::mail::{Mail, Origin};
use crate::name::{ClassName, Level, QueueName, ReasonName, SkillName, TagName};
use crate::output::{About, CustomerChange, Gravity, HandOver, HandOverReason, Role};
use crate::provider::Undelivered;
use crate::survey::Word;
use crate::time::{Millis, Timestamp};

/// One input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Input<'a> {
    /// A customer's channel speaks.
    Inbound(Inbound<'a>),
    /// A seat speaks, or its gateway about it.
    Seat(SeatInput<'a>),
    /// Results of effects, many in one entry.
    Effects(EffectResults<'a>),
    /// Administration.
    Admin(Admin<'a>),
    /// Time has passed; proposed when a deadline or unfinished work is due and nothing else is in flight.
    Tick,
    /// Take the digest of the records changed since the last one.
    Hash,
    /// First entry of a term: open deadlines are lengthened by the leaderless gap.
    LeaderStarted {
        /// The new term.
        term: Term,
        /// How long nobody led.
        gap: Millis,
    },
    /// The tenant leaves this cell's log, or comes into it.
    Move(MoveAct<'a>),
}

/// The steps of a tenant's move, in their order. Moves are counted from 1: by its `number` a step that is repeated, or late, does nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MoveAct<'a> {
    /// In the cell that is left: the machine stands still from here on.
    Export {
        /// Which move.
        number: u32,
        /// This cell.
        from: CellId,
        /// The one that decides next.
        to: CellId,
    },
    /// In the next one: a part of the machine's snapshot. One at offset 0 begins anew.
    Import {
        /// Which move.
        number: u32,
        /// Bytes before it.
        offset: u64,
        /// The bytes.
        part: &'a [u8],
    },
    /// There too: all parts are in the log, and the machine goes on.
    Arrive {
        /// Which move.
        number: u32,
    },
    /// In the cell that was left: nobody needs its copy any more.
    Release {
        /// Which move.
        number: u32,
    },
}

/// What a channel says of one conversation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Inbound<'a> {
    /// The channel account.
    pub account: AccountId,
    /// The conversation.
    pub conversation: ConversationId,
    /// De-duplication id, derived from the provider's.
    pub event: EventId,
    /// The customer, when a provable link is known.
    pub customer: CustomerId,
    /// Newest transcript number that the ingress knows: a conversation that has left memory goes on from it. Channels
    /// leave it 0; the router's ingress fills it from its transcript index.
    pub known_n: u32,
    /// The act.
    pub act: InboundAct<'a>,
}

/// A customer's acts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum InboundAct<'a> {
    /// A contact begins, with a bot or straight in a queue.
    Begin {
        /// Who has it first.
        with: FirstOwner,
        /// What is asked for.
        request: ContactRequest,
    },
    /// The contact leaves the bot and asks for an agent.
    RequestAgent {
        /// What is asked for.
        request: ContactRequest,
    },
    /// A message. Without an open contact it begins one in the account's queue.
    Message {
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// The customer leaves.
    Leave,
    /// A message that is a file: as [`Self::Message`] in every way, but its body is what is said of the file.
    File {
        /// The file, durable already; never read by a decision.
        file: FileRef<'a>,
        /// Seconds by which it was overtaken, as in [`Self::LateMessage`]; 0 when it was not.
        late_s: u16,
    },
    /// The waiting customer wants to be called back instead: the contact keeps its seniority.
    CallBack {
        /// Not before so long from now; zero for when its turn comes.
        after: Millis,
    },
    /// By what the account's provider reaches the customer: kept in the transcript, where the way out finds it again after any
    /// restart, and told to nobody. It begins no contact.
    Address {
        /// UTF-8 text; never read by a decision.
        address: &'a [u8],
    },
    /// Something is noted about the conversation. It begins no contact, and is not shown to the customer.
    Annotate {
        /// What.
        kind: crate::annotation::Annotation,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// An answer to a question about a contact that has ended. It begins no contact.
    Answer {
        /// The contact that was asked about.
        contact: ContactId,
        /// What the customer says.
        word: Word,
    },
    /// As [`Self::Message`], but written before what stands above it: something overtook it on the way.
    LateMessage {
        /// So long before the newest word above it, by the provider's clock.
        by: Millis,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// The customer proved that he holds an identity: conversations in which the same one was proved are one customer's. It begins no
    /// contact, and what was proved before changes nothing.
    Prove {
        /// Which.
        identity: IdentityId,
        /// By what.
        by: Evidence,
        /// Who stands for it.
        witness: Witness,
    },
    /// The provider says later that a message of ours, which it had taken, did not arrive. It begins no contact.
    Undelivered {
        /// Number of the message in the transcript.
        n: u32,
        /// Why.
        why: Undelivered,
    },
    /// The house answers a customer who asks about his own contact: why he waits, who writes to him. The words go to him as an agent's do. It
    /// begins no contact.
    Explain {
        /// Number of the question in the transcript.
        of: u32,
        /// What he wants to know.
        about: About,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// A review found something wrong in what was said: for whoever supervises. It begins no contact.
    Flag {
        /// The rule that was broken.
        rule: ReasonName,
        /// How bad that is.
        gravity: Gravity,
        /// Numbers of the messages that show it; 0 for none.
        shows: [u32; 2],
    },
    /// A proof is taken back: it links nothing any more, and a channel's word does not bring it back.
    Disprove {
        /// Of which identity.
        identity: IdentityId,
    },
    /// An e-mail, from [`since::MAIL`](crate::since::MAIL) on.
    Mail {
        /// The message.
        mail: Mail<'a>,
        /// Who wrote it.
        origin: Origin,
        /// What a contact that it begins asks for.
        request: ContactRequest,
        /// For how many minutes the account's replies are tried, from now on.
        retry_minutes: u16,
    },
    /// An event of a call, from [`since::CALLS`](crate::since::CALLS) on.
    Call(Call<'a>),
    /// Recorded audio of a call, from [`since::CALLS`](crate::since::CALLS) on. It begins no contact.
    Recording {
        /// The file, durable already; never read by a decision.
        file: FileRef<'a>,
        /// Whether it is a message that the caller left.
        is_voicemail: bool,
    },
    /// A platform creates, changes or cancels a contact, from [`since::TASKS`](crate::since::TASKS) on.
    Task(crate::task::Task<'a>),
    /// The contact ends as failed, because a node has cut its call. From version 10 of the deciding code on.
    Fail,
    /// As [`Self::Message`], in answer to one earlier message, as when the customer presses its button. From version 10 on.
    Reply {
        /// That message's number in the transcript.
        to: u32,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// As [`Self::Leave`], for a customer who can still be answered later. In an asynchronous queue, a contact with an unanswered
    /// message or a promise stays open. From version 11 on.
    EndChat,
    /// A step of one of the conversation's behaviours. Only the leader logs it, from version 11 on.
    Step(BehaviourStep<'a>),
}

/// Who has a contact when it begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FirstOwner {
    /// A bot (or a VRU).
    Bot,
    /// A queue.
    Queue,
}

/// What a contact asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ContactRequest {
    /// The queue; none for the account's.
    pub queue: QueueName,
    /// The priority class; none for the policy's default.
    pub class: ClassName,
    /// The seat that should have it, if it can.
    pub preferred: SeatId,
    /// Tags, matched by refusal rules; unused places are none.
    pub tags: [TagName; REQUEST_TAGS_MAX],
    /// Skills on top of the queue's; unused places are none.
    pub skills: [(SkillName, Level); REQUEST_SKILLS_MAX],
}

/// What a seat (or its gateway) says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SeatInput<'a> {
    /// The seat.
    pub seat: SeatId,
    /// Idempotency key; the outcome is kept with it.
    pub command: CommandId,
    /// The act.
    pub act: SeatAct<'a>,
}

/// A seat's acts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SeatAct<'a> {
    /// The agent signs in; the seat starts paused.
    SignIn,
    /// The agent signs out: open offers and claims go back with their seniority, except that they keep those of asynchronous queues.
    SignOut,
    /// Ready for contacts; also ends NotResponding.
    Ready,
    /// No new contacts; claims go on.
    Pause {
        /// Why.
        reason: ReasonName,
    },
    /// Takes an offer.
    Accept {
        /// The offer.
        offer: OfferId,
    },
    /// Refuses an offer; the pair is excluded for this contact.
    Decline {
        /// The offer.
        offer: OfferId,
        /// Why.
        reason: ReasonName,
    },
    /// Sends a message to the customer of a claim.
    Send {
        /// The claim.
        claim: ClaimId,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// Ends the segment; the claim enters wrap-up and the contact leaves with `Served`.
    End {
        /// The claim.
        claim: ClaimId,
    },
    /// Ends the wrap-up of a claim.
    WrapUp {
        /// The claim.
        claim: ClaimId,
        /// Disposition.
        code: ReasonName,
    },
    /// Hands the contact on; its seniority is kept.
    Transfer {
        /// The claim.
        claim: ClaimId,
        /// Where to.
        to: TransferTo,
    },
    /// The gateway lost the seat's connection: no new offers, claims stay.
    LinkDown,
    /// The seat's connection is back.
    LinkUp,
    /// The seat's lease ended without its coming back: as a sign-out.
    LeaseEnd,
    /// Sends a file to the customer of a claim: as [`Self::Send`] in every way.
    SendFile {
        /// The claim.
        claim: ClaimId,
        /// The file, durable already; never read by a decision.
        file: FileRef<'a>,
    },
    /// The agent is there until this moment (end of the shift, next break); [`Timestamp::NEVER`] takes it back.
    LeavesAt {
        /// Log time.
        at: Timestamp,
    },
    /// The agent takes a waiting contact out of turn: offered and accepted at once.
    Pick {
        /// Whose contact.
        conversation: ConversationId,
    },
    /// A supervisor gives the seat a waiting contact, whatever its skills and its room: it takes the units that are free. A contact that
    /// is pending, or waits for a signed-out assignee, only changes its assignee, who need not be signed in.
    Assign {
        /// Whose contact.
        conversation: ConversationId,
    },
    /// The agent asks a colleague to take part in a contact of his.
    Invite {
        /// The claim.
        claim: ClaimId,
        /// Whom.
        seat: SeatId,
        /// [`Role::Consult`] or [`Role::Conference`].
        role: Role,
    },
    /// A supervisor takes part in a contact that somebody serves.
    Join {
        /// In which.
        conversation: ConversationId,
        /// [`Role::Monitor`], [`Role::Whisper`] or [`Role::Barge`].
        role: Role,
    },
    /// Says something to the agents of a contact alone.
    Whisper {
        /// The claim.
        claim: ClaimId,
        /// UTF-8 text; never read by a decision.
        body: &'a [u8],
    },
    /// The customer who wanted to be called back was not reached: tried again later, or given up.
    CallbackMissed {
        /// The claim.
        claim: ClaimId,
    },
    /// The customer who wanted to be called back wants it no more.
    CallbackDeclined {
        /// The claim.
        claim: ClaimId,
    },
    /// Makes an order of the customer's matter: it waits in a queue of its own, with a deadline, while the contact goes on.
    Order {
        /// The claim.
        claim: ClaimId,
        /// Which kind of the policy's.
        kind: ReasonName,
        /// Whether the kind's shorter span counts.
        urgent: bool,
        /// What is to be done: UTF-8 text; never read by a decision.
        note: &'a [u8],
    },
    /// Ends the segment of a customer who fell silent: as [`Self::End`], but nobody was served, and the contact leaves with `TimedOut`.
    TimeOut {
        /// The claim.
        claim: ClaimId,
    },
    /// A machine gives the contact to people: as a [`Self::Transfer`] to a queue, and the transcript says why.
    HandOver {
        /// The claim.
        claim: ClaimId,
        /// Where people take over who can.
        queue: QueueName,
        /// Why.
        why: HandOver,
    },
    /// Sends a finished e-mail to the customer of a claim, from [`since::MAIL`](crate::since::MAIL) on.
    SendMail {
        /// The claim.
        claim: ClaimId,
        /// The message.
        mail: Mail<'a>,
    },
    /// As [`Self::SendMail`], but to third parties only, so it does not answer the customer. From version 10 of the deciding code, as
    /// are all acts below.
    ForwardMail {
        /// The claim.
        claim: ClaimId,
        /// The message.
        mail: Mail<'a>,
    },
    /// In an asynchronous queue: the claim ends without wrap-up, and the contact is pending for this agent until the customer writes.
    Snooze {
        /// The claim.
        claim: ClaimId,
        /// The log time at which it wakes in any case, within a year. Required while the customer is owed an answer.
        until: Option<Timestamp>,
    },
    /// The assignee resumes a pending or woken contact, or an agent reopens the conversation's last contact as a new, internal one.
    /// Either is theirs at once, whatever their skills and room.
    Take {
        /// The conversation.
        conversation: ConversationId,
        /// The contact that the agent has in mind. If the conversation has moved on to another, the act is refused.
        contact: ContactId,
    },
    /// As [`Self::End`], with an exit that only the agent or the channel knows.
    Close {
        /// The claim.
        claim: ClaimId,
        /// How it ends.
        exit: Closing,
    },
    /// While an agent is away, their conversations wake for anyone. It also works signed out. [`Self::Ready`] ends it.
    Away {
        /// Whether they are away from now on.
        is_away: bool,
    },
    /// As [`Self::SignIn`], for an agent who keeps no connection. They need no lease, and stay signed in over restarts, until
    /// they sign out or a desk reports its connection.
    SignInWithoutDesk,
    /// As [`Self::HandOver`], with any reason and a priority class.
    HandOverAs {
        /// The claim.
        claim: ClaimId,
        /// Where people take over.
        queue: QueueName,
        /// The contact's class from now on. With none, or one that the policy lacks, it keeps its own.
        class: ClassName,
        /// Why.
        why: HandOverReason,
    },
    /// As [`Self::HandOverAs`], with a message that the customer gets only if the transfer succeeds.
    HandOverWithMessage {
        /// The claim.
        claim: ClaimId,
        /// Where people take over.
        queue: QueueName,
        /// The contact's class from now on, if any.
        class: ClassName,
        /// Why.
        why: HandOverReason,
        /// The message. Where [`Self::Send`] would be refused, the contact is handed over without it.
        body: &'a [u8],
    },
}

/// The exits of [`SeatAct::Close`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Closing {
    /// For one of [`CANCELLED_BY_AGENT`](crate::record::CANCELLED_BY_AGENT).
    Cancelled(ReasonName),
    /// For one of [`NOT_CONNECTED`](crate::record::NOT_CONNECTED). Only for an outbound contact.
    NotConnected(ReasonName),
    /// The customer fell silent, and none of the agent's messages was an answer. The contact is missed if the customer wrote, and
    /// otherwise timed out.
    Unanswered,
    /// It is cancelled as `merged`. An answer that it owes is owed by the contact of this other claim of the same agent.
    MergedInto(ClaimId),
}

/// Target of a transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransferTo {
    /// A queue.
    Queue(QueueName),
    /// A seat, for as long as the policy waits for a preferred one.
    Seat(SeatId),
}

/// Results of effects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EffectResults<'a> {
    /// Encoded (effect, result) pairs; see [`crate::codec::effect_results`].
    pub packed: &'a [u8],
}

/// How an effect came out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EffectResult {
    /// The provider took it.
    Sent,
    /// It will never arrive.
    Failed(Undelivered),
    /// Nobody knows: the right to try expired unanswered.
    InDoubt,
}

/// One result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EffectOutcome {
    /// The row.
    pub effect: EffectId,
    /// How it came out.
    pub result: EffectResult,
}

/// Administration of a tenant. Payloads are encoded by `tidegate-core`, which alone reads them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Admin<'a> {
    /// A policy becomes the active one.
    Policy {
        /// BLAKE3 of the policy's text.
        hash: [u8; 32],
        /// The validated policy, encoded.
        plan: &'a [u8],
    },
    /// The roster adds or changes an agent.
    Agent {
        /// The seat.
        seat: SeatId,
        /// The profile, encoded.
        profile: &'a [u8],
    },
    /// A channel account is added or changed.
    Account {
        /// The account.
        account: AccountId,
        /// The profile, encoded.
        profile: &'a [u8],
    },
    /// Limits change; never below what is in use.
    Limits(Limits),
    /// The version of the deciding code is raised.
    Version(u32),
    /// The text of skills that a contact is about to ask for, so that they can be shown by name. From version 7 on.
    Names {
        /// At most [`REQUEST_SKILLS_MAX`] names in UTF-8, separated by the byte `0xff`.
        names: &'a [u8],
    },
    /// Switches one of the policy's peak plans on or off. From version 7 on.
    PeakPlan {
        /// The plan's name.
        name: ReasonName,
        /// For how long from this entry's log time; zero switches it off.
        lasts: Millis,
    },
    /// The real time differs from log time from now on, because a clock was corrected. From version 9 of the deciding code.
    Clock {
        /// What is added to log time to get the real time.
        offset_ms: i64,
    },
    /// The tenant is deleted: its state is dropped, and every later input is refused. From version 10 of the deciding code.
    Delete,
    /// Removes a channel account even while it is in use. Its open contacts and calls end as cancelled, and its unsent replies as
    /// undelivered. Tickets stay open. From version 10 of the deciding code.
    CloseAccount {
        /// The account.
        account: AccountId,
    },
    /// Changes an outbound campaign. Only the server logs it, from version 10 of the deciding code.
    Campaign(CampaignChange<'a>),
    /// Gives a change of a customer its place among the events. It changes no state. From version 11 of the deciding code.
    Customer {
        /// What has happened.
        change: CustomerChange,
        /// Their id or their record's; none if a conversation is named.
        customer: CustomerId,
        /// The conversation that it is about, if any.
        conversation: ConversationId,
    },
    /// Has every history forget the name of an agent who was removed. From version 11 of the deciding code.
    EraseAgent {
        /// The seat that they had.
        seat: SeatId,
        /// How many agents were removed from it before them.
        removals: u32,
    },
    /// Leaves out ids that a restored log may have given out since its backup. It comes before the timers that are due.
    SkipIds {
        /// How many contact ids. Offers and effects skip a multiple of it.
        contacts: u32,
    },
}
