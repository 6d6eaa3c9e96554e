//! An AI agent's seat without I/O: notices, items and answers in; commands, questions and requests for pages out.
//!
//! It accepts what is offered: who may be offered to a machine is the policy's matter, and classes that are people's never are. It is ready while
//! its gate has room for another contact, and paused while it has none; a breaker that opens is told to the router before anything else, and no
//! offer follows that input. Each conversation is a talk of its own; a hand-over is a summary for the next agent, and a transfer to the queue that has
//! the skill, with a word to the customer. Time is an argument.

use crate::answering::Answer;
use crate::gate::{Gate, GateLimits, Shut};
use crate::hooks::ClassRules;
use crate::jobs::{Job, Output};
use crate::mind::{Fault, Modes, Question};
use crate::services::{Note, Services};
use crate::talk::{Deed, Route, Talk, Wants, fitting};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tidegate_answers::dialogue::{Patience, Reason};
use tidegate_model::allowance::TURN_WITHIN;
use tidegate_model::input::SeatAct;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::{HandOver, HandOverReason, Outcome, Presence, Refusal, SeatNotice};
use tidegate_model::port::{PortError, SeatSnapshot, TranscriptItem};
use tidegate_model::{ClaimId, ClassName, ConversationId, Millis, OfferId, QueueName, ReasonName, SeatId, Timestamp};

/// Transcript items read at once.
pub const PAGE: usize = 64;
/// Before something that was refused for now is tried again.
const AGAIN: Millis = Millis(250);

/// What an AI agent may do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AiAgent {
    /// Where a person takes over.
    pub people: QueueName,
    /// Where a person takes over who knows about something: by topic or intent.
    pub skilled: BTreeMap<String, QueueName>,
    /// Which questions it answers alone.
    pub modes: Modes,
    /// When it gives up.
    pub patience: Patience,
    /// Classes of customers whom people serve alone: one who comes nevertheless is handed over without a word.
    pub for_people: BTreeSet<ClassName>,
    /// How long a customer may be silent before the contact ends.
    pub silence: Millis,
    /// Whether somebody else answers questions about the contact itself ([`crate::explain`]): then it leaves them alone.
    pub leaves_asides: bool,
    /// How much it may ask.
    pub limits: GateLimits,
}

/// An act for the router that owns its words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Takes new contacts.
    Ready,
    /// Takes none.
    Pause(ReasonName),
    /// Takes an offer.
    Accept(OfferId),
    /// Refuses to be a guest in somebody else's contact.
    Decline(OfferId),
    /// Writes to the customer.
    Say(ClaimId, String),
    /// Writes to the next agent.
    Summary(ClaimId, String),
    /// Hands over.
    HandOver(ClaimId, QueueName, HandOver),
    /// Ends the contact.
    End(ClaimId),
    /// Ends the contact of a customer who fell silent.
    TimeOut(ClaimId),
    /// Ends the wrap-up, and says what the contact was about.
    WrapUp(ClaimId, ReasonName),
}

impl Command {
    /// The act as the router takes it.
    pub fn act(&self) -> SeatAct<'_> {
        match self {
            Self::Ready => SeatAct::Ready,
            Self::Pause(reason) => SeatAct::Pause { reason: *reason },
            Self::Accept(offer) => SeatAct::Accept { offer: *offer },
            Self::Decline(offer) => SeatAct::Decline { offer: *offer, reason: ReasonName::of("not-mine") },
            Self::Say(claim, text) => SeatAct::Send { claim: *claim, body: text.as_bytes() },
            Self::Summary(claim, text) => SeatAct::Whisper { claim: *claim, body: text.as_bytes() },
            Self::HandOver(claim, queue, why) => SeatAct::HandOver { claim: *claim, queue: *queue, why: *why },
            Self::TimeOut(claim) => SeatAct::TimeOut { claim: *claim },
            Self::End(claim) => SeatAct::End { claim: *claim },
            // What came of it is the customer's to say.
            Self::WrapUp(claim, about) => SeatAct::WrapUp { claim: *claim, code: *about },
        }
    }
}

/// Why the seat is paused.
const BUSY: &str = "ai-busy";
const BROKEN: &str = "ai-broken";

/// What the rim has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// Give a command and tell [`Machine::done`]; of a conversation, or of the seat itself.
    Command(Option<ConversationId>, Command),
    /// Read items after a number, at most [`PAGE`], and tell [`Machine::page`].
    Page(ConversationId, u32),
    /// Learn of which class the customer is and tell [`Machine::class`].
    Class(ConversationId),
    /// Ask the mind and tell [`Machine::answered`].
    Ask(ConversationId, u32, Question),
    /// Let so much time pass and tell [`Machine::rested`].
    Rest(ConversationId, Millis),
}

/// What the rim has to do with a server's [`Services`].
#[derive(Debug)]
pub(crate) enum Work {
    /// Log it and tell [`Machine::logged`].
    Log(Note),
    /// Run it and tell [`Machine::finished`].
    Job(u32, Job),
}

/// The seat.
#[derive(Debug)]
pub struct Machine {
    agent: AiAgent,
    seat: SeatId,
    gate: Gate,
    talks: BTreeMap<ConversationId, Talk>,
    /// Offers to take part in somebody else's contact.
    invited: BTreeSet<OfferId>,
    acts: VecDeque<Act>,
    work: VecDeque<(ConversationId, Arc<dyn Services>, Work)>,
    /// What was told to the router last: nothing at the beginning.
    told: Option<Command>,
    /// Questions that wait for the gate.
    waiting: VecDeque<(ConversationId, u32, Question, Timestamp)>,
    opens: Option<Timestamp>,
    /// The FAQ topics that were given as dispositions.
    topics: BTreeMap<ReasonName, String>,
}

impl Machine {
    /// A seat without contacts.
    pub fn new(agent: AiAgent, seat: SeatId, now: Timestamp) -> Self {
        let gate = Gate::new(agent.limits, now);
        Self {
            agent,
            seat,
            gate,
            talks: BTreeMap::new(),
            invited: BTreeSet::new(),
            acts: VecDeque::new(),
            work: VecDeque::new(),
            told: None,
            waiting: VecDeque::new(),
            opens: None,
            topics: BTreeMap::new(),
        }
    }

    /// Conversations that the seat has.
    pub fn talks(&self) -> usize {
        self.talks.len()
    }

    /// Whether the customer of a conversation has had no answer to any question.
    pub(crate) fn is_unanswered(&self, conversation: ConversationId) -> bool {
        self.talks.get(&conversation).is_some_and(Talk::is_unanswered)
    }

    pub(crate) fn set_services(&mut self, conversation: ConversationId, services: Option<Arc<dyn Services>>, rules: &ClassRules) {
        if let Some(talk) = self.talks.get_mut(&conversation) {
            talk.logs_turns = services.is_some();
            talk.language.is_account_chinese = rules.is_chinese;
            talk.services = services;
        }
    }

    pub(crate) fn services(&self, conversation: ConversationId) -> Option<Arc<dyn Services>> {
        self.talks.get(&conversation)?.services.clone()
    }

    /// The hand-over that is on its way, if [`Command::HandOver`] cannot carry its class, reason or promise.
    pub(crate) fn detailed_route(&self, conversation: ConversationId) -> Option<Route> {
        let route = self.talks.get(&conversation).filter(|talk| talk.services.is_some())?.route()?;
        let is_plain = route.class.is_none() && route.promise.is_none() && matches!(route.why(), HandOverReason::General(_));
        (!is_plain).then(|| route.clone())
    }

    /// Call it after [`Self::poll`].
    pub(crate) fn poll_work(&mut self) -> Option<(ConversationId, Arc<dyn Services>, Work)> {
        self.work.pop_front()
    }

    /// Tells apart the talks of a conversation that has left the seat and come back.
    pub(crate) fn claim(&self, conversation: ConversationId) -> Option<ClaimId> {
        self.talks.get(&conversation).map(|talk| talk.claim)
    }

    /// A note became item `n`, or was refused.
    pub(crate) fn logged(&mut self, now: Timestamp, conversation: ConversationId, n: Option<u32>) {
        let Some(talk) = self.talks.get_mut(&conversation) else { return };
        match n {
            Some(n) => talk.done(n),
            None => talk.note_refused(),
        }
        self.rested(now, conversation);
    }

    /// The text of a disposition that it gave.
    pub(crate) fn topic(&self, code: ReasonName) -> Option<String> {
        self.topics.get(&code).cloned()
    }

    /// As [`Self::class`], with what the policy says about the class.
    pub(crate) fn class_with_rules(
        &mut self,
        now: Timestamp,
        conversation: ConversationId,
        class: Option<ClassName>,
        idle_limit: Option<Millis>,
        is_people_only: bool,
    ) {
        if let Some(talk) = self.talks.get_mut(&conversation) {
            talk.idle_limit = idle_limit;
            talk.mark(is_people_only || class.is_some_and(|class| self.agent.for_people.contains(&class)));
            self.rested(now, conversation);
        }
    }

    /// Other settings from now on. The breaker closes, because the change may have fixed what opened it.
    pub(crate) fn reconfigure(&mut self, agent: AiAgent, now: Timestamp) {
        self.gate.renew(agent.limits, now);
        self.agent = agent;
    }

    /// The next thing to do; presence comes first.
    pub fn poll(&mut self, now: Timestamp) -> Option<Act> {
        let room = usize::from(self.gate.room(now));
        let talks = self.talks.values().filter(|talk| !talk.is_parked).count();
        let wanted = match room {
            0 => Command::Pause(ReasonName::of(BROKEN)),
            room if talks >= room => Command::Pause(ReasonName::of(BUSY)),
            _ => Command::Ready,
        };
        if self.told.as_ref() != Some(&wanted) {
            self.told = Some(wanted.clone());
            return Some(Act::Command(None, wanted));
        }
        self.admit(now);
        self.end_silent(now);
        self.acts.pop_front()
    }

    /// When [`Self::poll`] has something to do although nothing came in.
    pub fn next_deadline(&self, now: Timestamp) -> Option<Timestamp> {
        let silent = self.talks.values().map(|talk| talk.silent_at(self.agent.silence)).min();
        [self.gate.next_deadline(now), self.opens, silent].into_iter().flatten().min()
    }

    fn end_silent(&mut self, now: Timestamp) {
        let silence = self.agent.silence;
        let silent = self.talks.iter_mut().filter(|(_, talk)| talk.silent_at(silence) <= now);
        let silent: Vec<ConversationId> = silent
            .map(|(conversation, talk)| {
                talk.heard_at = now;
                talk.time_out();
                *conversation
            })
            .collect();
        silent.into_iter().for_each(|conversation| self.go_on(now, conversation));
    }

    /// Lets questions through, oldest first.
    fn admit(&mut self, now: Timestamp) {
        self.opens = None;
        while let Some((conversation, number, _, since)) = self.waiting.front() {
            let (conversation, number, since) = (*conversation, *number, *since);
            let is_wanted = self.talks.get(&conversation).is_some_and(|talk| talk.waits_for(number));
            let reason = match is_wanted.then(|| self.gate.admit(now)) {
                None => None,
                Some(Ok(())) => {
                    if let Some((_, _, question, _)) = self.waiting.pop_front() {
                        self.acts.push_back(Act::Ask(conversation, number, question));
                    }
                    continue;
                }
                Some(Err(Shut::Until(until))) if now < since + TURN_WITHIN => {
                    self.opens = Some(until.min(since + TURN_WITHIN));
                    return;
                }
                Some(Err(Shut::Until(_))) => Some(Reason::Budget),
                Some(Err(Shut::Broken)) => Some(Reason::Failure),
            };
            self.waiting.pop_front();
            if let (Some(reason), Some(talk)) = (reason, self.talks.get_mut(&conversation)) {
                talk.give_up(number, reason);
                self.go_on(now, conversation);
            }
        }
    }

    /// The seat as the router knows it: at the beginning, or when notices were lost.
    pub fn snapshot(&mut self, now: Timestamp, seat: &SeatSnapshot) {
        self.talks.retain(|_, talk| seat.claims.iter().any(|claim| claim.claim == talk.claim));
        // What the router believes of the seat is told again.
        self.told = None;
        for offer in &seat.offers {
            self.offered(offer.offer);
        }
        for claim in &seat.claims {
            match claim.wrap_up_until {
                Some(_) => self.wrap_up(claim.claim),
                None => {
                    self.assigned(now, claim.claim, claim.conversation);
                    self.park(claim.claim, claim.parked.is_some());
                    self.wake(now, claim.conversation, claim.n);
                }
            }
        }
    }

    /// The router told something.
    pub fn notice(&mut self, now: Timestamp, notice: &SeatNotice) {
        match *notice {
            SeatNotice::Invited { offer, .. } => drop(self.invited.insert(offer)),
            SeatNotice::Offered { offer, .. } => self.offered(offer),
            SeatNotice::Rescinded { offer, .. } => drop(self.invited.remove(&offer)),
            SeatNotice::Assigned { claim, conversation, .. } => self.assigned(now, claim, conversation),
            SeatNotice::WrapUp { claim, .. } => self.wrap_up(claim),
            SeatNotice::Parked { claim, .. } => self.park(claim, true),
            SeatNotice::Resumed { claim } => self.park(claim, false),
            // It missed an offer, as a seat does that was not there: it says anew that it is.
            SeatNotice::Presence { presence: Presence::NotResponding } => self.told = None,
            SeatNotice::Released { claim } => self.talks.retain(|_, talk| talk.claim != claim),
            _ => {}
        }
    }

    fn park(&mut self, claim: ClaimId, is_parked: bool) {
        self.talks.values_mut().filter(|talk| talk.claim == claim).for_each(|talk| talk.is_parked = is_parked);
    }

    fn offered(&mut self, offer: OfferId) {
        let command = if self.invited.remove(&offer) { Command::Decline(offer) } else { Command::Accept(offer) };
        self.acts.push_back(Act::Command(None, command));
    }

    fn assigned(&mut self, now: Timestamp, claim: ClaimId, conversation: ConversationId) {
        if self.talks.get(&conversation).is_none_or(|talk| talk.claim != claim) {
            self.talks.insert(conversation, Talk::new(claim, self.seat, &self.agent, now));
        }
        self.go_on(now, conversation);
    }

    fn wrap_up(&mut self, claim: ClaimId) {
        let topic = self.talks.values().find(|talk| talk.claim == claim).and_then(Talk::about);
        let about = topic.map_or(ReasonName::NONE, ReasonName::of);
        self.topics.extend(topic.map(|topic| (about, topic.to_owned())));
        self.talks.retain(|_, talk| talk.claim != claim);
        self.acts.push_back(Act::Command(None, Command::WrapUp(claim, about)));
    }

    /// A conversation has items up to `n`.
    pub fn wake(&mut self, now: Timestamp, conversation: ConversationId, n: u32) {
        if let Some(talk) = self.talks.get_mut(&conversation) {
            talk.wake(n);
            self.go_on(now, conversation);
        }
    }

    /// Items were read, or could not be.
    pub fn page(&mut self, now: Timestamp, conversation: ConversationId, items: Result<&[TranscriptItem], Millis>) {
        let Some(talk) = self.talks.get_mut(&conversation) else { return };
        if items.is_ok_and(|items| !items.is_empty()) {
            talk.heard_at = now;
        }
        let pause = match items {
            Ok(items) => talk.read(items, PAGE).then_some(AGAIN),
            Err(pause) => Some(pause),
        };
        match pause {
            // The talk stays busy until then.
            Some(pause) => self.acts.push_back(Act::Rest(conversation, pause)),
            None => self.rested(now, conversation),
        }
    }

    /// Of which class the customer is, where that is known.
    pub fn class(&mut self, now: Timestamp, conversation: ConversationId, class: Option<ClassName>) {
        self.class_with_rules(now, conversation, class, None, false);
    }

    /// The time has passed.
    pub fn rested(&mut self, now: Timestamp, conversation: ConversationId) {
        if let Some(talk) = self.talks.get_mut(&conversation) {
            talk.busy = false;
            self.go_on(now, conversation);
        }
    }

    /// The mind answered, abstained or failed.
    pub fn answered(&mut self, now: Timestamp, conversation: ConversationId, number: u32, came: Result<Answer, Fault>) {
        let counted = came.map(|answer| {
            let tokens = answer.tokens;
            (Output::of(answer.into_found()), tokens)
        });
        let output = self.count(now, counted);
        self.finished(now, conversation, number, output);
    }

    /// Tells the gate what came of a question.
    pub(crate) fn count(&mut self, now: Timestamp, came: Result<(Output, u32), Fault>) -> Output {
        match &came {
            Ok((_, tokens)) => self.gate.answered(*tokens),
            Err(fault) => {
                let opened = self.gate.failed(now);
                tracing::warn!(seat = %self.seat, %fault, opened, "an AI agent could not get an answer");
            }
        }
        came.map_or(Output::Failed, |(output, _)| output)
    }

    pub(crate) fn finished(&mut self, now: Timestamp, conversation: ConversationId, number: u32, output: Output) {
        if let Some(talk) = self.talks.get_mut(&conversation) {
            talk.answered(number, output);
            self.go_on(now, conversation);
        }
    }

    /// The router answered a command of a conversation.
    pub fn done(&mut self, now: Timestamp, conversation: ConversationId, command: &Command, outcome: &Result<Outcome, PortError>) {
        let Some(talk) = self.talks.get_mut(&conversation) else { return };
        match outcome {
            Ok(Outcome::Done { n, .. } | Outcome::Duplicate { n }) => {
                talk.done(*n);
                if matches!(command, Command::HandOver(..) | Command::End(_) | Command::TimeOut(_)) {
                    talk.lost();
                }
            }
            // Gone meanwhile: the customer left, or somebody took the contact. The notice is on its way.
            Ok(Outcome::Refused(Refusal::ClaimGone | Refusal::NotOpen | Refusal::NotSignedIn | Refusal::Unfit)) => talk.lost(),
            other => {
                tracing::warn!(seat = %self.seat, ?other, "an AI agent's command was refused; retrying");
                // A queue that a new policy does not know any more: whoever is there.
                if matches!(command, Command::HandOver(..)) && matches!(other, Ok(Outcome::Refused(Refusal::UnknownQueue))) {
                    self.agent.skilled.clear();
                }
                return self.acts.push_back(Act::Rest(conversation, AGAIN));
            }
        }
        self.rested(now, conversation);
    }

    fn go_on(&mut self, now: Timestamp, conversation: ConversationId) {
        let Some(talk) = self.talks.get_mut(&conversation) else { return };
        let claim = talk.claim;
        let wants = talk.next(&self.agent.modes);
        talk.busy |= matches!(wants, Wants::Page(_) | Wants::Mark | Wants::Deed(_));
        let with_services = |work| talk.services.clone().map(|services| (conversation, services, work));
        match wants {
            Wants::Nothing => {}
            Wants::Page(after) => self.acts.push_back(Act::Page(conversation, after)),
            Wants::Mark => self.acts.push_back(Act::Class(conversation)),
            Wants::Question(number, question) => self.waiting.push_back((conversation, number, question, now)),
            Wants::Job(number, job) => self.work.extend(with_services(Work::Job(number, job))),
            Wants::Deed(deed) => {
                let command = match deed {
                    Deed::Say(text) => Command::Say(claim, fitting(text, BODY_BYTES_MAX)),
                    Deed::Summary(text) => Command::Summary(claim, fitting(text, BODY_BYTES_MAX)),
                    Deed::Note(note) => return self.work.extend(with_services(Work::Log(note))),
                    Deed::End => Command::End(claim),
                    Deed::TimeOut => Command::TimeOut(claim),
                    Deed::HandOver(route) => {
                        let why = if let HandOverReason::General(why) = route.why() { why } else { HandOver::Failure };
                        let skilled = route.skill.and_then(|skill| self.agent.skilled.get(&skill).copied());
                        let queue = route.queue.as_deref().map(QueueName::of).or(skilled);
                        Command::HandOver(claim, queue.unwrap_or(self.agent.people), why)
                    }
                };
                self.acts.push_back(Act::Command(Some(conversation), command));
            }
        }
    }
}
