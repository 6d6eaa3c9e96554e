//! What a campaign's call says without an agent, and the keys and words that reach a person or opt out.
//!
//! It speaks on a leg of its own, so that a recording has both sides. `survey` asks an AI call's questions.

use super::audio::Plan;
use super::caller::{Phase, Stage};
use super::campaign::DETECTOR;
use super::opt_outs::KeyRule;
use super::{CUSTOMER, Call, Cause, Msg, Step};
use crate::campaign::{Mode, opts_out};
use crate::{Task, prompts, speech};
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::form::Ending;
use tidegate_answers::signals::{requests_person, wants_person};
use tidegate_channels::OptOutBy;
use tidegate_channels::provider::health::Operation;
use tidegate_media::{LegId, Link, Play};
use tidegate_model::call::CallEvent;
use tidegate_model::campaign::AttemptResult;
use tidegate_model::input::InboundAct;
use tidegate_model::{QueueName, SeatId};
use tokio::task::JoinHandle;
use tokio::time::Instant;

pub(super) const ANNOUNCER: LegId = LegId(u32::MAX - 1);
/// The marks after the notices that the law requires, after the message, before a question, and after everything.
const INTRODUCED: &str = "introduced";
const DELIVERED: &str = "delivered";
pub(super) const ASKING: &str = "asking";
const DONE: &str = "done";
/// Stands for a text that could not be spoken, so that what comes before it is still heard.
const FAILED: &str = "failed";
const KEY_TIME: Duration = Duration::from_secs(4);
const ANSWER_TIME: Duration = Duration::from_secs(8);
/// How long speech or noise can put off the end of either.
const EXTRA_TIME_MAX: Duration = Duration::from_secs(30);
/// A cough begins an utterance whose end is never reported.
const UTTERANCE_MAX: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct State {
    /// Dropping it stops the speech. There is one from the first words on.
    speaker: Option<Task>,
    is_introduced: bool,
    /// When the customer's present utterance began.
    pub speaking_since: Option<Instant>,
    /// The question that was open when they began to speak.
    question: Option<u32>,
    /// Utterances that are being transcribed.
    pending: u32,
    done_at: Option<Instant>,
}

pub(super) enum Part {
    Audio(Vec<Play>),
    Text(String),
    Mark(&'static str),
}

impl Call {
    pub(super) fn prompts(&self, script: &str) -> Part {
        Part::Audio(self.line.config.prompts.play(self.language, script))
    }

    pub(super) fn who_calls(&self) -> Vec<Play> {
        let Some(name) = self.campaign.as_ref().and_then(|campaign| campaign.clips.caller.clone()) else { return Vec::new() };
        let [before, after] = ["call-from", "."].map(|script| self.line.config.prompts.play(self.language, script));
        [before, vec![Play::Clip(name)], after].concat()
    }

    pub(super) fn our_number(&self) -> Part {
        let digits = self.campaign.as_ref().and_then(|campaign| campaign.script.digits(&self.line));
        self.prompts(&digits.map(|digits| format!(". call-us {digits} .")).unwrap_or_default())
    }

    /// Enters a phase, and says these parts instead of whatever was being said.
    pub(super) async fn announce_parts(&mut self, phase: Phase, parts: Vec<Part>) {
        // In these phases, a mailbox may yet turn out to be talking.
        if !matches!(phase, Phase::Message | Phase::Survey | Phase::Closing(Cause::Machine)) {
            self.room.remove(DETECTOR).await;
        }
        if self.agentless.speaker.take().is_none() {
            self.room.add(ANNOUNCER, Link::Virtual { listens: false }).await;
            self.room.route(CUSTOMER, vec![ANNOUNCER], None).await;
        }
        self.room.clear(ANNOUNCER).await;
        (self.stage, self.due, self.cue) = (Stage::Campaign(phase), None, self.cue + 1);
        self.follow_opt_out_key();
        let (line, room, cue) = (Arc::clone(&self.line), self.room.clone(), self.cue);
        let mark = move |name: &str| vec![Play::Mark(format!("{cue} {name}"))];
        self.agentless.speaker = Some(Task::spawn(async move {
            for part in parts.into_iter().chain([Part::Mark(DONE)]) {
                match (part, &line.speech) {
                    (Part::Audio(entries), _) => room.play(ANNOUNCER, entries).await,
                    (Part::Mark(name), _) => room.play(ANNOUNCER, mark(name)).await,
                    (Part::Text(text), Some(service)) => {
                        for sentence in speech::sentences(&text) {
                            match service.synthesise(sentence).await {
                                Ok(clip) => {
                                    line.health.worked(Operation::Send);
                                    room.play(ANNOUNCER, vec![Play::Clip(clip)]).await;
                                }
                                Err(error) => {
                                    line.health.stumbled(Operation::Send, &error);
                                    return room.play(ANNOUNCER, mark(FAILED)).await;
                                }
                            }
                        }
                    }
                    (Part::Text(_), None) => {}
                }
            }
        }));
    }

    pub(super) async fn stop_announcing(&mut self) {
        self.agentless.speaker.iter_mut().for_each(|speaker| *speaker = Task::spawn(async {}));
        self.cue += 1;
        self.room.clear(ANNOUNCER).await;
    }

    pub(super) async fn start_agentless(&mut self) -> Step {
        let Some(campaign) = &self.campaign else { return Ok(()) };
        let (script, is_ai) = (&campaign.script, campaign.script.mode == Mode::Ai);
        let has_queue = !script.attempt.queue.is_none();
        let usual = self.line.config.settings.people_queue.as_deref().map_or(self.request.queue, QueueName::of);
        self.request.queue = if has_queue { script.attempt.queue } else { usual };
        let opt_out = prompts::offer("opt-out", script.settings.opt_out_key);
        let person = if has_queue { prompts::offer("person", script.settings.person_key) } else { String::new() };
        let mut parts = vec![
            Part::Audio(self.who_calls()),
            self.prompts(if is_ai { "ai-call ." } else { "" }),
            self.prompts(&opt_out),
            self.prompts(if self.line.config.keeps_calls() { "consent ." } else { "" }),
            Part::Mark(INTRODUCED),
            Part::Audio(campaign.clips.message.iter().cloned().map(Play::Clip).collect()),
        ];
        if is_ai {
            parts.push(self.prompts(&person));
            self.start_survey(parts).await?;
        } else {
            parts.extend([Part::Mark(DELIVERED), self.our_number(), self.prompts(&(person + &opt_out))]);
            self.announce_parts(Phase::Message, parts).await;
        }
        Ok(())
    }

    /// What an abandoned call hears.
    pub(super) async fn apologise(&mut self) {
        let Some(campaign) = &self.campaign else { return };
        let opt_out = self.prompts(&prompts::offer("opt-out", campaign.script.settings.opt_out_key));
        let parts = vec![Part::Audio(self.who_calls()), self.prompts("no-agent"), self.our_number(), opt_out];
        self.announce_parts(Phase::Abandoned, parts).await;
    }

    pub(super) async fn leave_message(&mut self) {
        let Some(campaign) = &self.campaign else { return };
        let message = Part::Audio(campaign.clips.machine_message.iter().cloned().map(Play::Clip).collect());
        self.announce_parts(Phase::Closing(Cause::Machine), vec![Part::Audio(self.who_calls()), message, self.our_number()]).await;
    }

    /// Whether the customer's words steer the call now. An opt-out counts at other times too.
    pub(super) fn takes_words(&self) -> bool {
        use Phase::{Abandoned, Closing, Message, Survey};
        self.line.speech.is_some()
            && matches!(self.stage, Stage::Campaign(Abandoned | Message | Survey | Closing(Cause::Completed)))
    }

    pub(super) fn route_announcer(&self, plan: &mut Plan) {
        if matches!(self.stage, Stage::Campaign(_)) && self.agentless.speaker.is_some() && self.customer.is_some() {
            plan.routes = vec![(CUSTOMER, vec![ANNOUNCER], None)];
            if self.agentless.is_introduced && self.line.config.settings.record {
                plan.recorded = vec![ANNOUNCER, CUSTOMER];
            }
        }
    }

    /// Whether the customer is on the line with no person to tell.
    pub(super) fn is_unattended(&self) -> bool {
        let is_away = matches!(self.stage, Stage::Dialling(_) | Stage::Campaign(Phase::Ringing) | Stage::Forwarded);
        !(is_away || self.customer.is_none() || self.audio.is_paused || self.audio.is_bridged && self.has_person())
    }

    pub(super) fn listen_for_opt_out(&self, plan: &mut Plan) {
        let Some(opt_outs) = &self.opt_outs else { return };
        // When listening stops, the utterance in progress still goes to whoever listened.
        if plan.transcribed.contains(&CUSTOMER) {
            opt_outs.set_takes_words(false);
        } else if self.line.speech.is_some() && self.is_unattended() {
            opt_outs.set_takes_words(true);
            plan.transcribed.push(CUSTOMER);
        }
        self.follow_opt_out_key();
    }

    fn follow_opt_out_key(&self) {
        let Some((opt_outs, campaign)) = self.opt_outs.as_ref().zip(self.campaign.as_ref()) else { return };
        opt_outs.set_key_rule(match self.stage {
            Stage::Campaign(Phase::Survey) => self.key_rule(campaign.script.settings.opt_out_key),
            _ if self.is_unattended() && !self.audio.is_bridged => KeyRule::Now,
            _ => KeyRule::Unknown,
        });
    }

    /// The utterance that the end of the call cuts short may be an opt-out.
    pub(super) async fn hear_out(&self) {
        if let Some(opt_outs) = self.opt_outs.as_ref().filter(|_| self.is_unattended()) {
            opt_outs.set_takes_words(true);
            self.room.detect_speech(Vec::new()).await;
        }
    }

    pub(super) async fn on_announced(&mut self, mark: &str) -> Step {
        let (Stage::Campaign(phase), Some(name)) = (self.stage.clone(), mark.strip_prefix(&format!("{} ", self.cue))) else {
            return Ok(());
        };
        match (name, phase) {
            _ if self.customer.is_none() => {}
            (INTRODUCED, _) => self.agentless.is_introduced = true,
            (DELIVERED, _) => self.campaign.iter_mut().for_each(|campaign| campaign.result = Some(AttemptResult::Completed)),
            (ASKING, _) => self.survey.open(),
            (_, Phase::HandingOver) => self.reach_person().await?,
            (FAILED, Phase::Survey) if self.has_own_queue() => self.reach_person().await?,
            (FAILED, _) => self.take_leave(self.prompts("thanks")).await,
            _ => {
                let wait = match phase {
                    Phase::Survey => ANSWER_TIME,
                    Phase::Closing(_) => Duration::ZERO,
                    _ => KEY_TIME,
                };
                (self.agentless.done_at, self.due) = (Some(Instant::now()), Some(Instant::now() + wait));
            }
        }
        Ok(())
    }

    pub(super) async fn on_phase_due(&mut self, phase: Phase) -> Step {
        let State { speaking_since, pending, done_at, .. } = self.agentless;
        let is_customer_speaking = speaking_since.is_some_and(|since| since.elapsed() < UTTERANCE_MAX);
        let may_wait = self.takes_words() && done_at.is_some_and(|at| at.elapsed() < EXTRA_TIME_MAX);
        match phase {
            _ if self.customer.is_none() => {}
            _ if may_wait && (is_customer_speaking || pending > 0) => self.due = Some(Instant::now()),
            Phase::Ringing => self.end(Cause::NoAnswer).await?,
            Phase::MachineGreeting => self.leave_message().await,
            Phase::Abandoned => self.end(Cause::Abandoned).await?,
            Phase::Message => self.end(Cause::Completed).await?,
            Phase::Survey => self.on_survey_pause().await?,
            Phase::Closing(cause) => self.end(cause).await?,
            Phase::Greeting | Phase::HandingOver => {}
        }
        Ok(())
    }

    pub(super) fn is_opt_out_key(&self, key: char) -> bool {
        self.campaign.as_ref().is_some_and(|campaign| campaign.script.settings.opt_out_key == key)
    }

    pub(super) fn is_person_key(&self, key: char) -> bool {
        self.campaign.as_ref().is_some_and(|campaign| campaign.script.settings.person_key == key)
    }

    pub(super) async fn on_campaign_key(&mut self, phase: Phase, key: char) -> Step {
        match phase {
            Phase::Ringing | Phase::Closing(Cause::OptedOut) => Ok(()),
            Phase::Survey if self.survey.takes_keys() => self.on_survey_key(key).await,
            _ if self.is_opt_out_key(key) => self.opt_out(OptOutBy::Key).await,
            Phase::Greeting => self.on_person().await,
            Phase::Message | Phase::Survey | Phase::Closing(Cause::Completed) if self.is_person_key(key) => {
                self.reach_person().await
            }
            _ => Ok(()),
        }
    }

    pub(super) fn on_customer_speaking(&mut self) {
        (self.agentless.speaking_since, self.agentless.question) = (Some(Instant::now()), self.survey.question());
    }

    pub(super) fn understand(&mut self, text: JoinHandle<String>) {
        self.agentless.speaking_since = None;
        self.agentless.pending += 1;
        let (me, question) = (self.me.clone(), self.agentless.question.take());
        tokio::spawn(async move {
            let _ended = me.cast(Msg::Understood(question, text.await.unwrap_or_default()));
        });
    }

    pub(super) async fn on_understood(&mut self, question: Option<u32>, text: &str) -> Step {
        self.agentless.pending = self.agentless.pending.saturating_sub(1);
        self.follow_erasure().await?;
        // What somebody says while waiting is not meant for the transcript.
        let is_for_us = question.is_some() || self.takes_words();
        if !text.is_empty() && is_for_us && self.agentless.is_introduced && !self.is_erased {
            self.log.event(CallEvent::Speech, SeatId::NONE, text).await?;
        }
        match self.stage {
            _ if text.is_empty() || self.is_over => {}
            // The opt-out is stored anyway, and these go on.
            Stage::Voicemail(_) | Stage::Forwarded | Stage::Campaign(Phase::Closing(Cause::OptedOut)) => {}
            _ if opts_out(text) => self.opt_out(OptOutBy::Word).await?,
            Stage::Campaign(Phase::Survey) if question.is_some() && question == self.survey.question() => {
                self.take_answer(text).await?
            }
            Stage::Campaign(Phase::Message) if wants_person(text) => self.reach_person().await?,
            // It may be the rest of an answer.
            Stage::Campaign(Phase::Survey | Phase::Closing(Cause::Completed)) if requests_person(text) => {
                self.reach_person().await?;
            }
            _ => {}
        }
        let is_finished = self.customer.is_none() && self.agentless.pending == 0 && matches!(self.stage, Stage::Campaign(_));
        if is_finished { self.end(Cause::Customer).await } else { Ok(()) }
    }

    /// People say "stop calling" and hang up in one breath, so the call ends only when its last words are understood.
    pub(super) async fn await_last_words(&mut self) -> Step {
        self.room.detect_speech(Vec::new()).await;
        // This waits for the room, which has then delivered the utterance in progress.
        self.release_customer(self.decided(Cause::Customer)).await?;
        self.end_number().await?;
        self.agentless.pending += 1;
        let _ended = self.me.cast(Msg::Understood(None, String::new()));
        Ok(())
    }

    pub(super) fn has_own_queue(&self) -> bool {
        self.campaign.as_ref().is_some_and(|campaign| !campaign.script.attempt.queue.is_none())
    }

    pub(super) async fn take_leave(&mut self, last_words: Part) {
        self.announce_parts(Phase::Closing(Cause::Completed), vec![last_words, self.our_number(), self.prompts("goodbye")]).await;
    }

    pub(super) async fn reach_person(&mut self) -> Step {
        if self.customer.is_none() {
            return Ok(());
        }
        self.announce_parts(Phase::HandingOver, Vec::new()).await;
        self.campaign.iter_mut().for_each(|campaign| campaign.result = None);
        self.leave_survey(Ending::Person).await?;
        if !self.agentless.is_introduced {
            self.introduce("").await;
        }
        self.enter_queue().await
    }

    /// The customer is told only once the entry is durable.
    pub(super) async fn opt_out(&mut self, by: OptOutBy) -> Step {
        let (Some(campaign), phase) = (&self.campaign, Phase::Closing(Cause::OptedOut)) else { return Ok(()) };
        let (address, is_abandoned) = (campaign.script.attempt.address.clone(), self.awaits_first_agent());
        self.opt_outs.iter().for_each(|opt_outs| opt_outs.store(by));
        self.release_agents().await;
        self.room.clear(CUSTOMER).await;
        self.announce_parts(phase, Vec::new()).await;
        let is_stored = self.log.opt_out(&address, by).await.is_ok();
        let confirmation = if is_stored { self.prompts("opt-out-done .") } else { self.our_number() };
        self.announce_parts(phase, vec![confirmation, self.prompts("goodbye")]).await;
        self.route().await?;
        self.end_attempt(if is_abandoned { AttemptResult::Abandoned } else { AttemptResult::OptedOut }).await?;
        if !self.view.contact.is_none() {
            self.log.inbound(InboundAct::Leave).await?;
        }
        Ok(())
    }
}
