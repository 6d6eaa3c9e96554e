//! The parts of a routing policy as data: what `policy.toml` says once it has been read and validated.
//!
//! `tidegate-core` reads the text (with file, line and field in its errors), checks every rule and joins these parts in a
//! `WholePolicy`. That travels in an entry, and each replica compiles it to the plan it decides by. A type that derives
//! `Serialize` is stored as it is, so it cannot gain a field; [`Queue`] and [`Step`] can. Every span is in whole
//! milliseconds and every coefficient an integer: slopes are Q16 (65,536 = one millisecond of score a millisecond waited),
//! other score terms are milliseconds of virtual wait shifted left by 16.

use crate::hours::Hours;
use crate::name::{Level, SkillName};
use crate::survey::Questions;
use crate::time::Millis;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// One in Q16.
pub const ONE_Q16: i64 = 65_536;
/// Largest slope a policy may name, Q16 (256 ms of score a millisecond waited).
pub const SLOPE_MAX_Q16: i64 = 1 << 24;
/// Waits are capped here in the score: 2^31 ms, some 24 days.
pub const WAIT_CAP_MS: u64 = 1 << 31;

/// Which seat an arriving contact gets among the eligible ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Selection {
    /// The seat that has been idle longest.
    #[default]
    LongestIdle,
    /// The seat whose levels over the required skills sum highest; longest idle among equals.
    BestSkilled,
    /// The seat whose levels over the required skills sum lowest (keeps specialists free); longest idle among equals.
    LeastSkilled,
    /// The seat with the most free units; longest idle among equals.
    LeastLoaded,
    /// Each in turn: the seat whose latest contact was given to it longest ago, however long that took.
    RoundRobin,
    /// A random one of the seats with the highest score. It weighs no levels.
    Random,
}

/// A skill and the lowest level that will do.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Requirement {
    /// The skill's name.
    pub skill: String,
    /// Lowest level that is eligible.
    pub level: Level,
}

/// Under which condition a relaxation step is passed over.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum SkipIf {
    /// Never: the step lasts its time.
    #[default]
    Never,
    /// When no signed-in seat has the skills of the step.
    NoSeat,
    /// When none of the step's agents is Ready, busy or not.
    NoReadyAgent,
    /// When none of them can take the contact now.
    NoFreeAgent,
}

impl SkipIf {
    /// Whether it depends on who is available. The agents of a step that was skipped so may still take the contact later.
    pub const fn is_by_availability(self) -> bool {
        matches!(self, Self::NoReadyAgent | Self::NoFreeAgent)
    }
}

/// One way for a seat to be right: it has these skills, and none of those.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Alternative {
    /// Skills that it has, at these levels or better.
    pub requires: Vec<Requirement>,
    /// Skills that it does not have at these levels or better; level 0 for not at all.
    pub without: Vec<Requirement>,
}

/// Seats that are worth more, or less, to a step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Preferred {
    /// Which: one of these.
    pub any_of: Vec<Alternative>,
    /// What each of them is worth, in milliseconds of virtual wait; may be negative.
    pub weight_ms: i64,
}

/// Another queue's agents may be borrowed while that queue can spare them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Lender {
    /// The queue that lends.
    pub queue: String,
    /// It can spare them while none of its own contacts has waited this long.
    pub waits_under: Millis,
}

/// One relaxation step of a queue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The step's name: a policy swap keeps a waiting contact's step by it.
    pub name: String,
    /// Who may serve at this step: a seat that is right in one of these ways. Never empty.
    pub any_of: Vec<Alternative>,
    /// Weight in the score while the contact stands at this step, on top of its queue's, in milliseconds of virtual wait.
    pub weight_ms: i64,
    /// How much faster than by its class the score grows with the wait from this step on, Q16.
    pub urgency_q16: i64,
    /// Seats that are worth more, or less; all that hold count.
    pub prefers: Vec<Preferred>,
    /// An agent is given only while more than so many with the same skills are idle.
    pub spares: u16,
    /// The step begins when this queue can spare its agents; until then the contact stays one step before it.
    pub lender: Option<Lender>,
    /// How long the step lasts; the last step lasts for ever.
    pub lasts: Option<Millis>,
    /// When the step is passed over.
    pub skip_if: SkipIf,
    /// Caps on the levels that the contact itself asks for, from this step on. Level 0 drops the skill; see [`EVERY_SKILL`].
    pub relax: BTreeMap<String, Level>,
    /// Only the contact's preferred agents with at least this score may serve at this step.
    pub preferred_score: Option<u8>,
}

/// The key of [`Step::relax`] that means every skill.
pub const EVERY_SKILL: &str = "*";

/// What is left of a skill that a contact asks for under these [`Step::relax`] tables; none once it is dropped.
pub fn relaxed<'a>(tables: impl Iterator<Item = &'a BTreeMap<String, Level>>, skill: SkillName, level: Level) -> Option<Level> {
    let caps = tables.flatten().filter(|(name, _)| *name == EVERY_SKILL || SkillName::of(name) == skill);
    caps.map(|(_, cap)| *cap).min().map_or(Some(level), |cap| (cap > Level(0)).then_some(cap.min(level)))
}

impl Step {
    /// Whether somebody may serve at this step, of whom `has` says if he has a skill at a level or better.
    pub fn admits(&self, has: impl Fn(&str, Level) -> bool) -> bool {
        let all = |a: &Alternative| a.requires.iter().all(|r| has(&r.skill, r.level));
        self.any_of.iter().any(|a| all(a) && !a.without.iter().any(|r| has(&r.skill, r.level)))
    }
}

/// A priority class of customers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Class {
    /// The class's name.
    pub name: String,
    /// Head start: the contact is treated as if it had arrived this much earlier.
    pub head_start: Millis,
    /// How fast the score grows with the wait, Q16.
    pub slope_q16: i64,
    /// Only people serve it: no seat with the skill [`AI_SKILL`].
    pub people_only: bool,
    /// A contact that would begin with a bot begins in its queue.
    pub direct: bool,
    /// How long a seat may take to accept; none for the queue's.
    pub offer_timeout: Option<Millis>,
    /// A conversation without any event for this long is closed; none for the policy's.
    pub idle_close_after: Option<Millis>,
}

/// The skill that marks a seat as an AI agent's.
pub const AI_SKILL: &str = "ai";

/// What becomes of a request that finds its queue closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Closed {
    /// It is refused with the reason "closed".
    #[default]
    Refuse,
    /// It waits until somebody is there.
    Wait,
    /// It goes to the queue's overflow.
    Overflow,
}

/// By what waiting contacts are ordered across queues.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Order {
    /// By their wait (and slopes, head starts, weights).
    #[default]
    Wait,
    /// By what is left of their queue's promise: the earliest deadline first.
    Promise,
}

/// A queue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Queue {
    /// The queue's name.
    pub name: String,
    /// Weight in the score against other queues, in milliseconds of virtual wait (may be negative).
    pub weight_ms: i64,
    /// Relaxation steps, strictest first; at least one.
    pub steps: Vec<Step>,
    /// How long a seat may take to accept.
    pub offer_timeout: Millis,
    /// Wrap-up after a segment; zero for none.
    pub wrap_up: Millis,
    /// Past this wait the contact enters the overdue tier (T_max); none for never.
    pub overdue_after: Option<Millis>,
    /// Past this wait the contact leaves with `TimedOut`; none for never.
    pub gives_up_after: Option<Millis>,
    /// Most contacts that may wait; further ones go to the overflow, or are refused with "queue full".
    pub length_max: u32,
    /// An agent within this span is what its customers are promised; counts under [`Order::Promise`].
    pub promise: Option<Millis>,
    /// Of a hundred waiting contacts so many may be its own; counts where the policy's `share_weight_ms` is not 0.
    pub share_percent: u8,
    /// Its opening hours by name; none for always open.
    pub hours: Option<String>,
    /// What becomes of requests while it is closed.
    pub closed: Closed,
    /// The queue that takes what it cannot: when it is full, and when it is closed if [`Self::closed`] says so.
    pub overflow: Option<String>,
    /// Queues of earlier policies whose contacts are this one's now.
    pub replaces: Vec<String>,
    /// What one of its contacts usually takes of an agent, wrap-up included: nobody is offered one who leaves sooner.
    pub takes: Option<Millis>,
    /// Whether a contact of it wants its agent alone, whatever units are free.
    pub exclusive: bool,
    /// Queues for whose contacts one of its own is parked when the agent's units do not suffice for both.
    pub interrupted_by: Vec<String>,
    /// Most of its contacts that one agent has at a time; none for as many as units allow.
    pub per_agent_max: Option<u16>,
    /// A contact whose customer has been silent for this long after the agent's last word is quiet; none for never.
    pub quiet_after: Option<Millis>,
    /// Of a hundred units, what a quiet contact keeps from newcomers: the chance that its customer comes back.
    pub quiet_keeps_percent: u8,
    /// Calls to a customer who wants to be called back before the contact leaves unreached.
    pub callback_attempts: u8,
    /// How long after a call that reached nobody the next one is due.
    pub callback_again_after: Millis,
    /// Replaces the policy's selection.
    pub selection: Option<Selection>,
    /// To how many agents a contact is offered at once; at least one.
    pub offer_to: u8,
    /// New contacts go to the overflow queue while the expected wait is longer than this.
    pub overflow_wait_over: Option<Millis>,
    /// For how long after a served contact a message returns to its queue, class and agent; none for two minutes, or
    /// seven days in an asynchronous queue.
    pub follow_up_within: Option<Millis>,
    /// Its further settings, if its conversations last days; none for a live queue.
    pub asynchronous: Option<AsyncQueue>,
    /// How many of its agents outbound campaigns leave free.
    pub outbound_reserve: u16,
}

impl Queue {
    /// What is left at this step of a skill that a contact asks for; none once it is dropped.
    pub fn needed_level(&self, step: usize, skill: SkillName, level: Level) -> Option<Level> {
        relaxed(self.steps.iter().take(step + 1).map(|step| &step.relax), skill, level)
    }
}

/// The settings of a queue with `async = true`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AsyncQueue {
    /// For how much of the queue's opening time a woken contact waits for its assignee alone; none for the channel's default.
    pub assignee_wait: Option<Millis>,
    /// When an answered contact closes by itself.
    pub auto_close: AutoClose,
    /// Whether an agent gets an e-mail without having to accept it.
    pub assigns_mail: bool,
    /// Replaces `quiet_after` for e-mail.
    pub mail_quiet_after: Option<Millis>,
    /// Whether the queue's agents may read and take over each other's conversations.
    pub has_team_access: bool,
}

impl AsyncQueue {
    /// The assignee's wait for a chat, unless the queue sets its own.
    pub const CHAT_WAIT: Millis = Millis(120_000);
    /// The same for an e-mail.
    pub const MAIL_WAIT: Millis = Millis(8 * 3_600_000);
}

/// When an answered contact closes by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AutoClose {
    /// After `idle_close_after`, by the clock.
    #[default]
    WhenIdle,
    /// Not at all.
    Never,
    /// After this much of the queue's opening time.
    After(Millis),
}

/// A refusal rule: a request with the tag is never offered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Refusal {
    /// The tag.
    pub tag: String,
    /// The reason recorded with the exit.
    pub reason: String,
}

/// A tag on a request says where it belongs: the first rule that names one of its tags.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TagRule {
    /// The tag.
    pub tag: String,
    /// The queue, whatever the request names; none to leave it.
    pub queue: Option<String>,
    /// The class, whatever the request names; none to leave it.
    pub class: Option<String>,
}

/// Who is asked how it went, once an agent has ended his contact: the first rule that fits its queue.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SurveyRule {
    /// The queue; none for all.
    pub queue: Option<String>,
    /// What is asked.
    pub questions: Questions,
    /// Of a hundred contacts, how many are asked.
    pub percent: u8,
}

/// A kind of order: what a customer's matter may become that cannot be settled while he waits.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OrderRule {
    /// Its name.
    pub name: String,
    /// The queue whose agents do it.
    pub queue: String,
    /// The class by which it waits there; none for the policy's default.
    pub class: Option<String>,
    /// Within this span it is to be done.
    pub due: Millis,
    /// The same, when the agent calls it urgent.
    pub urgent_due: Millis,
    /// So long before it is late it is told, and goes before what is not overdue.
    pub warn_before: Millis,
    /// The queue that gets it when it is late and still waits; none to leave it.
    pub escalates_to: Option<String>,
    /// How often it begins again when the customer says that it is not solved.
    pub reopens: u8,
}

/// The parts of a policy that code without `tidegate-core` looks up, such as channels and forms. `WholePolicy::view` lends them.
#[derive(Clone, Copy, Debug)]
pub struct PolicyView<'a> {
    /// The queue of requests that name none.
    pub default_queue: &'a String,
    /// All skills.
    pub skills: &'a [String],
    /// All classes.
    pub classes: &'a [Class],
    /// All queues.
    pub queues: &'a [Queue],
    /// Opening hours.
    pub hours: &'a [Hours],
}

/// What the roster says of an agent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AgentProfile {
    /// Name shown to supervisors.
    pub name: String,
    /// Skills with levels.
    pub skills: Vec<Requirement>,
    /// Units of capacity: a contact takes its channel's weight.
    pub units: u16,
    /// Cost of one contact, in milliseconds of virtual wait.
    pub cost_ms: i64,
}

/// How outbound messages of an account reach the customer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Delivery {
    /// The customer reads the numbered transcript and resumes by number (web): nothing to confirm.
    View,
    /// The router calls a provider; each message is an outbox row until a result closes it.
    Push,
}

/// A channel account.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AccountProfile {
    /// Name shown to supervisors.
    pub name: String,
    /// How outbound messages leave.
    pub delivery: Delivery,
    /// Units that one contact of this account takes of a seat.
    pub weight: u16,
    /// Queue of requests that name none; empty for the policy's default.
    pub queue: String,
    /// How long after a customer's last word the provider takes answers to him; none for always.
    pub answerable_for: Option<Millis>,
    /// How many answers the provider takes after a customer's word, until he speaks again; none for any number.
    pub answers: Option<u16>,
}

impl AccountProfile {
    /// An account whose contacts take one unit and go to the policy's default queue, and whose customers can always be answered.
    pub fn new(name: impl Into<String>, delivery: Delivery) -> Self {
        Self { name: name.into(), delivery, weight: 1, queue: String::new(), answerable_for: None, answers: None }
    }
}

/// Entries of one list that a desk shows.
pub const DESK_CODES_MAX: usize = 15;

/// A code that a desk may send, with its text in both languages.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Code {
    /// What is sent and recorded.
    pub code: String,
    /// English.
    pub en: String,
    /// 简体中文; the English text where the file has none.
    pub zh: String,
}

impl Code {
    /// A code with its texts.
    pub fn new(code: &str, en: &str, zh: &str) -> Self {
        Self { code: code.into(), en: en.into(), zh: zh.into() }
    }
}

/// What a desk shows for one queue.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeskQueue {
    /// The queue's name.
    pub name: String,
    /// Its name in English.
    pub en: String,
    /// Its name in 简体中文.
    pub zh: String,
    /// Whether it is shown as a target of transfers.
    pub transfer: bool,
    /// Wrap-up codes; none for the desk's.
    pub wrap_up: Option<Vec<Code>>,
    /// What its service level is measured against.
    pub target: Target,
}

/// A target of service level: so many of a hundred offered contacts are to be served within so long.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Target {
    /// The acceptable wait.
    pub within: Millis,
    /// Of a hundred.
    pub percent: u8,
}

impl Default for Target {
    /// 80/20, the most usual one.
    fn default() -> Self {
        Self { within: Millis(20_000), percent: 80 }
    }
}

/// The `[desk]` table of a policy file: what agents' desks show. It is versioned with the file and read by no decision, so it
/// is not part of `WholePolicy` nor of the entry that activates one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Desk {
    /// Reasons of a pause.
    pub pause: Vec<Code>,
    /// Reasons of a decline.
    pub decline: Vec<Code>,
    /// Wrap-up codes of queues without their own.
    pub wrap_up: Vec<Code>,
    /// A customer's unanswered message is shown as pressing after this.
    pub warn: Millis,
    /// And as overdue after this.
    pub breach: Millis,
    /// Channels (accounts' names) whose offers the desk accepts by itself.
    pub auto_accept: Vec<String>,
    /// What is said of single queues.
    pub queues: Vec<DeskQueue>,
}

impl Default for Desk {
    fn default() -> Self {
        let pause = [
            ("break", "Short break", "小休"),
            ("meal", "Meal", "用餐"),
            ("training", "Training", "培训"),
            ("meeting", "Meeting", "会议"),
        ];
        let decline = [("busy", "Busy with another contact", "正忙"), ("not-mine", "Not my field", "非我负责")];
        let wrap_up = [
            ("solved", "Solved", "已解决"),
            ("follow-up", "To be followed up", "待跟进"),
            ("no-answer", "Customer did not answer", "客户未回复"),
            ("other", "Other", "其他"),
        ];
        let list = |codes: &[(&str, &str, &str)]| codes.iter().map(|(code, en, zh)| Code::new(code, en, zh)).collect();
        Self {
            pause: list(&pause),
            decline: list(&decline),
            wrap_up: list(&wrap_up),
            warn: Millis(100_000),
            breach: Millis(180_000),
            auto_accept: Vec::new(),
            queues: Vec::new(),
        }
    }
}
