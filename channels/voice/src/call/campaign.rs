//! A campaign's call up to its agent: rings, listens for a machine, connects in time or abandons, and reports the result.
//!
//! Once an agent is connected, it is a call like any other. `agentless` has what is said without one.

use super::caller::{Dialling, Phase, Stage};
use super::connection::{Connection, Failure, Progress};
use super::{CUSTOMER, Call, Cause, Msg, Step, Task};
use crate::campaign::{Answerer, Clips, Greeting, Mode, Script};
use crate::log::number;
use serde_json::json;
use std::time::Duration;
use tidegate_channels::OnMachine;
use tidegate_media::g711::Law;
use tidegate_media::{LegId, Link};
use tidegate_model::SeatId;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::campaign::{AttemptAct, AttemptResult, CONNECT_WITHIN};
use tidegate_model::input::InboundAct;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout_at};

/// The leg that listens to the greeting.
pub(super) const DETECTOR: LegId = LegId(u32::MAX);
const CONNECT: Duration = Duration::from_millis(CONNECT_WITHIN.0);
/// From bridging a call until the agent's voice leaves the node, with a jitter buffer in between.
const AUDIO_DELAY: Duration = Duration::from_millis(100);
/// An agent who had less time to connect is not at fault.
const AGENT_TIME_MIN: Duration = Duration::from_millis(800);
/// The ring time starts when the phone rings, or this long after dialling.
const SETUP_MAX: Duration = Duration::from_secs(10);
/// A machine that talks for longer gets the message anyway.
const GREETING_MAX: Duration = Duration::from_secs(45);

pub(crate) struct Campaign {
    pub(super) script: Script,
    pub(super) clips: Clips,
    greeting: Greeting,
    /// Wakes the call when its ring time is over. The next tick could be a second later, while an agent is held.
    ring_timer: Option<Task>,
    /// Logs the answer, while the call goes on listening.
    logging: Option<JoinHandle<()>>,
    waiting: Option<Waiting>,
    /// Whether its queue had a ready agent when the customer was dialled.
    was_staffed: bool,
    /// The message for a machine was begun a second time.
    has_restarted: bool,
    /// The result to report if the call ends now; none if the tenant knows it.
    pub(super) result: Option<AttemptResult>,
}

/// A person has answered, and no agent's audio is there yet.
struct Waiting {
    since: Instant,
    until: Instant,
    has_greeted: bool,
    /// The agent who has the contact, and since when.
    agent: Option<(SeatId, Instant)>,
}

impl Campaign {
    pub(crate) fn new(script: Script, clips: Clips) -> Self {
        Self {
            script,
            clips,
            greeting: Greeting::default(),
            ring_timer: None,
            logging: None,
            waiting: None,
            was_staffed: false,
            has_restarted: false,
            result: None,
        }
    }
}

impl Call {
    pub(super) fn awaits_first_agent(&self) -> bool {
        self.campaign.as_ref().is_some_and(|campaign| campaign.waiting.is_some())
    }

    /// Whether an agent's phone should pick up by itself. After a transfer it rings as usual.
    pub(super) fn wants_auto_answer(&self) -> bool {
        self.awaits_first_agent() || (self.campaign.is_some() && self.stage == Stage::Dialling(Dialling::AwaitsAgent))
    }

    /// Names the campaign in the transcript, which outlasts the attempt, and dials unless an agent must connect first.
    pub(super) async fn begin_attempt(&mut self) -> Step {
        let Some(campaign) = &self.campaign else { return Ok(()) };
        let name = &campaign.script.attempt.campaign;
        let summary = json!({ "en": format!("Campaign call: {name}"), "zh": format!("外呼任务：{name}") });
        let body = json!({ "campaign": name, "summary": summary }).to_string();
        self.log.inbound(InboundAct::Annotate { kind: Annotation::Campaign, body: body.as_bytes() }).await?;
        if campaign.script.mode != Mode::Preview {
            self.dial();
            self.stage = Stage::Campaign(Phase::Ringing);
            let is_staffed = self.is_campaign_staffed().await == Some(true);
            self.campaign.iter_mut().for_each(|campaign| campaign.was_staffed = is_staffed);
        }
        Ok(())
    }

    /// Nothing if that is unknown, or the call needs no agent.
    async fn is_campaign_staffed(&self) -> Option<bool> {
        let script = &self.campaign.as_ref().filter(|campaign| !campaign.script.mode.is_agentless())?.script;
        self.log.host.ports.ingress.is_staffed(self.log.tenant, self.line.account.account, script.attempt.queue).await.ok()
    }

    /// Stops the ringing once the last agent has paused or left, because an answer could only be abandoned. A progressive call does not
    /// wait for that: see `standby`.
    pub(super) async fn cancel_without_agents(&mut self) -> Step {
        let is_ringing = self.stage == Stage::Campaign(Phase::Ringing);
        let was_staffed = self.campaign.as_ref().is_some_and(|campaign| campaign.was_staffed);
        if is_ringing && was_staffed && self.is_campaign_staffed().await == Some(false) {
            self.end(Cause::Agent).await?;
        }
        Ok(())
    }

    /// A preview's agent may have lost their audio while the customer's phone rang.
    pub(super) fn await_previewing_agent(&mut self) {
        let is_alone = !self.has_person();
        if let Some(campaign) = self.campaign.as_mut().filter(|_| is_alone) {
            let since = Instant::now();
            campaign.waiting = Some(Waiting { since, until: since + CONNECT, has_greeted: true, agent: None });
            campaign.result = Some(AttemptResult::Abandoned);
        }
    }

    pub(super) fn start_ring_time(&mut self) {
        if let Some((campaign, customer)) = self.campaign.as_mut().zip(self.customer.as_ref())
            && campaign.ring_timer.is_none()
        {
            let (due, me) = (Instant::now().min(customer.began + SETUP_MAX) + campaign.script.attempt.ring, self.me.clone());
            self.due = Some(due);
            campaign.ring_timer = Some(Task::spawn(async move {
                sleep_until(due).await;
                drop(me.cast(Msg::Tick));
            }));
        }
    }

    pub(super) async fn on_picked_up(&mut self) -> Step {
        let Some(campaign) = &mut self.campaign else { return Ok(()) };
        (self.stage, self.due) = (Stage::Campaign(Phase::Greeting), None);
        self.room.add(DETECTOR, Link::Virtual { listens: true }).await;
        self.room.route(DETECTOR, vec![CUSTOMER], None).await;
        let log = self.log.clone();
        campaign.logging = Some(tokio::spawn(async move { drop(log.event(CallEvent::Answered, SeatId::NONE, "").await) }));
        campaign.result = Some(if campaign.script.mode.is_agentless() { AttemptResult::Partial } else { AttemptResult::Rejected });
        let connects = campaign.script.settings.on_machine == OnMachine::Connect;
        // Listening for an opt-out must not wait for the log.
        self.route().await?;
        if connects { self.on_person().await } else { Ok(()) }
    }

    /// Takes 20 ms of the customer's audio. These frames also make the call look at its two seconds.
    pub(super) async fn on_greeting(&mut self, frame: &[u8]) -> Step {
        let Some(Campaign { greeting, waiting, script, has_restarted, .. }) = self.campaign.as_deref_mut() else { return Ok(()) };
        greeting.hear(frame.iter().map(|byte| Law::Mu.decode(*byte)));
        if let Some(waiting) = waiting.as_mut().filter(|waiting| !waiting.has_greeted && greeting.has_begun()) {
            // The time runs from the end of a greeting, and this one has only now begun.
            (waiting.has_greeted, waiting.until) = (true, waiting.since + CONNECT);
        }
        let is_in_doubt = script.settings.on_machine != OnMachine::Connect && greeting.may_be_late_machine();
        match (&self.stage, greeting.answerer()) {
            (Stage::Campaign(Phase::Greeting), Some(Answerer::Person)) => self.on_person().await?,
            (Stage::Campaign(Phase::Greeting), Some(Answerer::Machine)) => self.on_machine().await?,
            (Stage::Campaign(Phase::MachineGreeting), _) if greeting.is_machine_recording() => self.leave_message().await,
            // What the customer says to an open question is an answer, however long.
            (Stage::Campaign(Phase::Message | Phase::Survey), _) if !is_in_doubt || self.survey.question().is_some() => {
                self.room.remove(DETECTOR).await;
            }
            (Stage::Campaign(Phase::Message | Phase::Survey), _) if greeting.is_late_machine() => self.on_machine().await?,
            (Stage::Campaign(Phase::Closing(Cause::Machine)), _) if !*has_restarted && greeting.has_resumed() => {
                *has_restarted = true;
                self.await_beep().await;
            }
            _ => {}
        }
        Ok(())
    }

    async fn on_machine(&mut self) -> Step {
        let Some(campaign) = &mut self.campaign else { return Ok(()) };
        if campaign.script.settings.on_machine != OnMachine::LeaveMessage {
            campaign.result = Some(AttemptResult::Machine);
            return self.end(Cause::Machine).await;
        }
        self.await_beep().await;
        // At once, because it frees the agent who was kept for this call.
        self.end_attempt(AttemptResult::MessageLeft).await
    }

    async fn await_beep(&mut self) {
        self.stop_announcing().await;
        self.stage = Stage::Campaign(Phase::MachineGreeting);
        self.due = Some(Instant::now() + GREETING_MAX);
    }

    pub(super) async fn on_person(&mut self) -> Step {
        // The row's attributes must not be logged after an erasure.
        self.follow_erasure().await?;
        let (Some(campaign), Some(Connection { progress: Progress::Answered(answered), .. })) =
            (&mut self.campaign, &self.customer)
        else {
            return Ok(());
        };
        let (until, has_greeted) = (*answered + campaign.greeting.end() + CONNECT, campaign.greeting.has_begun());
        let (log, logging, data) = (self.log.clone(), campaign.logging.take(), campaign.script.attempt.task_data.clone());
        let connected = self.slot.exchange.standby.connected_agent(log.tenant, log.conversation);
        let answered = connected.map_or(AttemptAct::Answered, |seat| AttemptAct::AnsweredFor { seat });
        let mut report = Box::pin(async move {
            futures_util::future::OptionFuture::from(logging).await;
            log.inbound(answered.with_data(data.as_bytes())).await.map(number)
        });
        self.owns_contact = true;
        if campaign.script.mode.is_agentless() {
            self.start_agentless().await?;
            return match report.await? {
                Some(n) => self.look(n).await,
                None => self.abandon().await,
            };
        }
        campaign.result = Some(AttemptResult::Abandoned);
        campaign.waiting = Some(Waiting { since: Instant::now(), until, has_greeted, agent: None });
        self.stage = Stage::Queue;
        let Ok(reported) = timeout_at(until, &mut report).await else {
            // A cluster without a leader must not make this a silent call.
            self.stop_waiting().await?;
            report.await?;
            return self.end_attempt(AttemptResult::Abandoned).await;
        };
        match reported? {
            Some(n) => self.look(n).await,
            None => self.abandon().await,
        }
    }

    /// Ends a person's wait when an agent's audio is there, or the time is up.
    pub(super) async fn follow_first_agent(&mut self) -> Step {
        let connected = self.parties.iter().find(|party| self.faces_customer(party)).map(|party| (party.leg, party.agent.is_ai));
        let Some(campaign) = self.campaign.as_deref_mut().filter(|_| !self.is_over) else { return Ok(()) };
        let (Some(waiting), now) = (&mut campaign.waiting, Instant::now()) else { return Ok(()) };
        let known = waiting.agent;
        waiting.agent = self.view.owner().map(|owner| known.filter(|(seat, _)| *seat == owner.seat).unwrap_or((owner.seat, now)));
        let until = waiting.until;
        let Some((leg, is_ai)) = connected else { return if now > until { self.abandon().await } else { Ok(()) } };
        (campaign.waiting, campaign.result) = (None, None);
        self.room.remove(DETECTOR).await;
        if is_ai {
            self.room.play(CUSTOMER, self.who_calls()).await;
        } else {
            self.room.play(leg, self.line.config.prompts.play(self.language, "beep")).await;
        }
        self.introduce(if is_ai { "ai-call ." } else { "" }).await;
        self.say("").await;
        self.share_intro(leg).await;
        if now + AUDIO_DELAY > until {
            self.route().await?;
            self.log.attempt(AttemptAct::Late).await?;
        }
        Ok(())
    }

    async fn stop_waiting(&mut self) -> Step {
        self.release_agents().await;
        self.apologise().await;
        self.route().await
    }

    pub(super) async fn release_agents(&mut self) {
        self.campaign.iter_mut().for_each(|campaign| campaign.waiting = None);
        for party in std::mem::take(&mut self.parties) {
            self.room.remove(party.leg).await;
        }
    }

    pub(super) async fn abandon(&mut self) -> Step {
        let agent = self.campaign.as_ref().and_then(|campaign| campaign.waiting.as_ref()?.agent);
        self.stop_waiting().await?;
        // Or else every further call for this agent would be abandoned too.
        if let Some((seat, _)) = agent.filter(|(_, since)| since.elapsed() >= AGENT_TIME_MIN) {
            self.line.health.note(format!("seat {} did not connect to a campaign call in time; a phone must auto-answer", seat.0));
            self.log.event(CallEvent::Unreachable, seat, "").await?;
        }
        self.end_attempt(AttemptResult::Abandoned).await
    }

    pub(super) async fn end_attempt(&mut self, result: AttemptResult) -> Step {
        self.campaign.iter_mut().for_each(|campaign| campaign.result = None);
        let outcome = self.log.attempt(AttemptAct::End(result)).await?;
        self.view = self.log.view(number(outcome).unwrap_or(0)).await?;
        Ok(())
    }

    /// What the end of the call means for its attempt.
    pub(super) fn result_at_end(&self, cause: Cause, failure: Failure) -> Option<AttemptResult> {
        let campaign = self.campaign.as_ref()?;
        if self.line.rings_nobody(self.customer.as_ref().is_some_and(Connection::is_unrung)) {
            return Some(AttemptResult::Failed);
        }
        if !self.is_dialling() {
            let is_cut = self.stage == Stage::Campaign(Phase::Greeting) && matches!(cause, Cause::Shutdown | Cause::Failed);
            return if is_cut { Some(AttemptResult::Lost) } else { campaign.result };
        }
        let Some(sip) = self.customer.as_ref().map(Connection::summary) else { return Some(AttemptResult::Cancelled) };
        Some(match (cause, failure) {
            (Cause::Shutdown | Cause::Failed, _) => AttemptResult::Lost,
            // A call that may have rung counts against the row's limits, so only one that never left is cancelled.
            (Cause::Agent, _) if self.stage == Stage::Campaign(Phase::Ringing) && sip.call_id.is_empty() => {
                AttemptResult::Cancelled
            }
            // The carrier is silent, or refuses us. That says nothing about the customer.
            (Cause::NoAnswer, _) if sip.provisional.or(sip.status).is_none() => AttemptResult::Failed,
            _ if sip.status == Some(403) => AttemptResult::Failed,
            (Cause::Silence | Cause::Erased, _) | (_, Failure::NoAnswer) => AttemptResult::NoAnswer,
            (_, Failure::Busy) => AttemptResult::Busy,
            (_, Failure::Rejected) => AttemptResult::Rejected,
            (_, Failure::Invalid) => AttemptResult::Invalid,
            (_, Failure::Failed) => AttemptResult::Failed,
        })
    }
}
