//! The customer's way: opening hours, greeting, queue, callback and overflow.

use super::{CUSTOMER, Call, Cause, Step};
use crate::config::MAIN_MENU;
use crate::log::number;
use crate::settings::{Choice, Overflow, Voicemail};
use crate::{prompts, recording};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::OptOutBy;
use tidegate_media::Play;
use tidegate_model::input::{FirstOwner, InboundAct};
use tidegate_model::output::{Item, Outcome, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::{Millis, ReasonName};
use tokio::time::Instant;

/// The mark after the greeting and the consent announcement. Nothing is recorded before it, and only a campaign's agent is heard.
pub(super) const INTRO: &str = "intro";
/// Items that are searched for a peak plan's offer.
const OFFER_LOOK_BACK: u32 = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stage {
    /// A browser's audio does not flow yet.
    Connecting,
    Menu(String, u8),
    /// Outside menus and queues: the back end is asked, a text is said, or an outside number rings.
    Deciding,
    /// Waiting, or with an agent.
    Queue,
    /// Whether the recording has begun.
    Voicemail(bool),
    Dialling(Dialling),
    /// A campaign's call without an agent.
    Campaign(Phase),
    /// The caller talks to an outside party, and the contact is over.
    Forwarded,
    /// The last words are being played.
    Leaving(Cause),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialling {
    /// The customer is called only once an agent can speak.
    AwaitsAgent,
    Ringing,
    /// The network sends its own tones or announcements.
    EarlyMedia,
    /// Nobody is dialled: an agent's SIP phone rings, and plays them a voicemail.
    Playback,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Ringing,
    /// It is not yet known who has answered.
    Greeting,
    /// A message is left after it.
    MachineGreeting,
    /// No agent came, and the customer hears who called.
    Abandoned,
    Message,
    Survey,
    /// The last words before the queue.
    HandingOver,
    /// The last words of the call.
    Closing(Cause),
}

impl Call {
    /// Plays a script to the customer; [`Self::on_played`] follows.
    pub(super) async fn say(&mut self, script: &str) {
        self.play(self.line.config.prompts.play(self.language, script)).await;
    }

    pub(super) async fn play(&mut self, mut entries: Vec<Play>) {
        (self.cue, self.due) = (self.cue + 1, None);
        entries.push(Play::Mark(self.cue.to_string()));
        self.room.play(CUSTOMER, entries).await;
    }

    pub(super) fn is_in_consent(&self) -> bool {
        self.audio.is_in_intro && self.line.config.keeps_calls()
    }

    /// Cuts a prompt short, but never the consent announcement.
    pub(super) async fn hush(&self) {
        if !self.is_in_consent() {
            self.room.clear(CUSTOMER).await;
        }
    }

    pub(super) async fn introduce(&mut self, greeting: &str) {
        let consent = if self.line.config.keeps_calls() { "consent ." } else { "" };
        let mut entries = self.line.config.prompts.play(self.language, &format!("{greeting} {consent}"));
        self.audio.is_in_intro = !entries.is_empty();
        entries.push(Play::Mark(INTRO.to_owned()));
        self.room.play(CUSTOMER, entries).await;
    }

    /// Logs an input of the customer's, and skips the items that it made.
    pub(super) async fn ask(&mut self, act: InboundAct<'_>) -> Step {
        let outcome = self.log.inbound(act).await?;
        self.skip_to(outcome).await
    }

    async fn skip_to(&mut self, outcome: Outcome) -> Step {
        let n = number(outcome).unwrap_or(self.n);
        (self.n, self.view) = (n, self.log.view(n).await?);
        Ok(())
    }

    pub(super) async fn ensure_contact(&mut self) -> Step {
        if self.view.contact.is_none() {
            self.ask(InboundAct::Begin { with: FirstOwner::Bot, request: self.request }).await?;
            self.owns_contact = true;
        }
        Ok(())
    }

    /// Nothing while the queue is open; else whether the policy refuses contacts then.
    pub(super) async fn is_closed(&self) -> Option<bool> {
        let closure = self.log.host.ports.ingress.closure(self.log.tenant, self.line.account.account, self.request.queue).await;
        closure.ok().flatten().map(|closure| !closure.takes_messages)
    }

    pub(super) async fn greet(&mut self, route: &Choice) -> Step {
        if self.stage != Stage::Connecting {
            return Ok(());
        }
        if self.is_web {
            self.view = self.log.view(0).await?;
            if self.view.is_waiting || self.view.owner().is_some() {
                // The call joins the chat where it stands.
                self.introduce("").await;
                self.stage = Stage::Queue;
                self.say("").await;
                return self.look(0).await;
            }
        }
        self.choose(route);
        // A moment of silence, because the first packets of a call are often lost.
        self.introduce(". greeting .").await;
        if let Some(voicemail) = self.line.config.settings.voicemail.as_ref().filter(|_| !self.is_web) {
            self.has_room_for_message = recording::has_room(&self.log, voicemail.length_s).await;
            if !self.has_room_for_message {
                self.line.health.note("callers are not offered voicemail, because there is no room for files");
            }
        }
        let mut route = route.clone();
        if route.destinations() == 0 && self.line.config.settings.menu.contains_key(MAIN_MENU) {
            route.menu = Some(MAIN_MENU.to_owned());
        }
        if route.menu.is_some() && (self.is_web || self.is_closed().await.is_some()) {
            route.menu = None;
        }
        if route.lookup || route.say.is_some() || route.destinations() > 0 && !route.voicemail {
            self.ensure_contact().await?;
            if self.view.contact.is_none() {
                return self.turn_away(Cause::Busy).await;
            } else if self.view.is_waiting || self.view.owner().is_some() {
                // Its class goes straight to people.
                return self.enter_queue().await;
            }
        }
        self.follow(route).await
    }

    pub(super) async fn enter_queue(&mut self) -> Step {
        let (closed, request) = (self.is_closed().await, self.request);
        let has_other_way = self.takes_messages() || self.overflow_number(Cause::Closed).is_some();
        // Without one, the policy's refusal is logged, so that reports count it.
        if !self.view.is_waiting && self.view.owner().is_none() && closed.is_none_or(|refuses| refuses && !has_other_way) {
            let is_new = self.view.contact.is_none();
            if self.line.speech.is_some() {
                self.log_language().await;
            }
            self.ask(if is_new {
                InboundAct::Begin { with: FirstOwner::Queue, request }
            } else {
                InboundAct::RequestAgent { request }
            })
            .await?;
            self.owns_contact |= is_new;
        }
        if closed.is_some() {
            // The call is counted also if it leaves no message.
            if closed == Some(false) || has_other_way {
                self.ensure_contact().await?;
            }
            return self.turn_away(Cause::Closed).await;
        } else if !self.view.is_waiting && self.view.owner().is_none() {
            return self.turn_away(Cause::Busy).await;
        }
        self.stage = Stage::Queue;
        // An agent who is free needs no announcement.
        self.say(".").await;
        self.look(0).await
    }

    fn overflow_number(&self, cause: Cause) -> Option<String> {
        let overflow = self.line.config.settings.overflow.as_ref().filter(|_| !self.is_web && self.menu.refusal.is_none())?;
        (if cause == Cause::Closed { overflow.closed } else { overflow.refused }).then(|| overflow.number.clone())
    }

    /// For a caller whom no queue takes: the overflow number, or else voicemail, or else goodbye.
    pub(super) async fn turn_away(&mut self, cause: Cause) -> Step {
        let number = self.overflow_number(cause);
        (self.stage, self.due, self.cue, self.menu.refusal) = (Stage::Deciding, None, self.cue + 1, Some(cause));
        let why = if cause == Cause::Closed { "closed" } else { "busy" };
        match number {
            _ if self.is_forwarding() => {}
            Some(number) if self.forward(&number).await? => {}
            _ if self.takes_messages() => self.take_message(why).await?,
            _ => self.leave(&format!("{why} . goodbye"), cause).await,
        }
        Ok(())
    }

    /// Calls the overflow number each time that the caller has waited for `after_s`.
    pub(super) async fn overflow_if_due(&mut self) -> Step {
        let line = Arc::clone(&self.line);
        let Some(Overflow { number, after_s: Some(after_s), .. }) = &line.config.settings.overflow else { return Ok(()) };
        let now = Instant::now();
        if self.is_over || self.is_web || self.stage != Stage::Queue || !self.view.is_waiting || self.is_forwarding() {
            self.menu.overflows_at = None;
        } else if *self.menu.overflows_at.get_or_insert(now + Duration::from_secs((*after_s).into())) <= now {
            self.menu.overflows_at = None;
            self.forward(number).await?;
        }
        Ok(())
    }

    pub(super) async fn on_forward_failed(&mut self) -> Step {
        match (&self.stage, self.menu.refusal) {
            (Stage::Deciding, Some(cause)) => Box::pin(self.turn_away(cause)).await,
            (Stage::Deciding, None) => Box::pin(self.enter_queue()).await,
            _ => Ok(()),
        }
    }

    pub(super) async fn leave(&mut self, script: &str, cause: Cause) {
        self.stage = Stage::Leaving(cause);
        self.say(script).await;
    }

    pub(super) async fn on_played(&mut self, mark: &str) -> Step {
        self.audio.is_in_intro &= mark != INTRO;
        let settings = &self.line.config.settings;
        let wait_s = match &self.stage {
            _ if mark == INTRO => return self.read_keys().await,
            _ if mark != self.cue.to_string() => return Ok(()),
            Stage::Menu(name, _) => settings.menu.get(name).map_or(0, |menu| menu.timeout_s),
            Stage::Queue if self.audio.announcements == 0 => 1,
            Stage::Queue => settings.announce_s,
            Stage::Voicemail(_) => {
                self.stage = Stage::Voicemail(true);
                // A moment more, so that the recorder has the full length.
                let length = |voicemail: &Voicemail| Duration::from_millis(u64::from(voicemail.length_s) * 1_000 + 100);
                self.due = settings.voicemail.as_ref().map(|voicemail| Instant::now() + length(voicemail));
                return Ok(());
            }
            Stage::Deciding => return self.resume_choice().await,
            Stage::Leaving(cause) => return self.end(*cause).await,
            Stage::Connecting | Stage::Dialling(_) | Stage::Campaign(_) | Stage::Forwarded => return Ok(()),
        };
        self.due = Some(Instant::now() + Duration::from_secs(wait_s.into()));
        Ok(())
    }

    pub(super) async fn on_due(&mut self) -> Step {
        match self.stage.clone() {
            Stage::Menu(name, tries) => self.on_menu_silence(name, tries).await,
            Stage::Queue => {
                self.announce().await;
                Ok(())
            }
            Stage::Campaign(phase) => self.on_phase_due(phase).await,
            Stage::Dialling(_) => self.end(Cause::NoAnswer).await,
            Stage::Leaving(cause) => self.end(cause).await,
            Stage::Voicemail(true) => self.end_message().await,
            Stage::Connecting | Stage::Deciding | Stage::Voicemail(false) | Stage::Forwarded => Ok(()),
        }
    }

    /// The keys for a callback and for voicemail, if this caller can use them.
    pub(super) fn queue_keys(&self) -> [Option<char>; 2] {
        let (config, can_press) = (&self.line.config, !self.is_web && self.view.is_waiting && !self.view.is_callback);
        let voicemail = config.settings.voicemail.as_ref().filter(|_| self.takes_messages());
        let (callback_key, voicemail_key) = (config.settings.callback_key, voicemail.and_then(|voicemail| voicemail.key));
        // What has no key of its own gets one from a peak plan's offer.
        let spare = |is_offered: bool, keys: [char; 2], taken| keys.into_iter().find(|key| is_offered && Some(*key) != taken);
        let callback = callback_key.or(spare(self.audio.peak_offer[0], ['1', '2'], voicemail_key));
        let message = voicemail_key.or(spare(self.audio.peak_offer[1] && voicemail.is_some(), ['2', '1'], callback));
        // A callback is dialled later, by the line as it is then.
        let (tenant, account) = self.line.id();
        let may_dial = self.slot.exchange.line(tenant, account).is_some_and(|line| line.config.may_dial(&self.number));
        [callback.filter(|_| may_dial && self.campaign.is_none()), message].map(|key| key.filter(|_| can_press))
    }

    /// Looks for a peak plan's offer, which follows the item that queued the caller.
    async fn read_peak_offer(&mut self) {
        let items = self.log.host.transcript(self.log.tenant, self.log.conversation, self.n.saturating_sub(OFFER_LOOK_BACK)).await;
        for item in items.unwrap_or_default() {
            match item.item {
                Item::Queued { .. } => self.audio.peak_offer = [false; 2],
                Item::PeakOffer { callback, message } => self.audio.peak_offer = [callback, message],
                _ => {}
            }
        }
    }

    async fn announce(&mut self) {
        if self.audio.is_bridged || !self.view.is_waiting {
            // The caller may be transferred to a queue later.
            self.due = Some(Instant::now() + Duration::from_secs(5));
            return;
        }
        self.read_peak_offer().await;
        let standing = self.log.host.ports.ingress.standing(self.log.tenant, self.log.conversation);
        let mut script = if self.audio.announcements == 0 || standing.is_none() { "hold . " } else { ". " }.to_owned();
        script.extend(standing.map(|standing| prompts::standing(self.language, &standing)));
        let keys = ["callback", "voicemail"].into_iter().zip(self.queue_keys());
        script.extend(keys.filter_map(|(what, key)| Some(prompts::offer(what, key?))));
        self.audio.announcements += 1;
        self.say(&script).await;
    }

    pub(super) async fn on_key(&mut self, key: char) -> Step {
        match self.stage.clone() {
            _ if self.is_trailing(key) => Ok(()),
            Stage::Campaign(phase) => self.on_campaign_key(phase, key).await,
            Stage::Queue | Stage::Leaving(_) if self.is_opt_out_key(key) && !self.audio.is_bridged => {
                self.opt_out(OptOutBy::Key).await
            }
            Stage::Menu(..) | Stage::Deciding => self.on_menu_key(key).await,
            Stage::Queue if self.queue_keys()[0] == Some(key) => {
                let outcome = self.log.inbound(InboundAct::CallBack { after: Millis(0) }).await?;
                self.skip_to(outcome).await?;
                if outcome == Outcome::Refused(Refusal::AlreadyOpen) {
                    self.hush().await;
                    self.say("callback-exists .").await;
                } else if self.view.is_callback {
                    self.owns_contact = false;
                    self.hush().await;
                    self.leave("callback-done . goodbye", Cause::Callback).await;
                }
                self.look(0).await
            }
            Stage::Queue if self.queue_keys()[1] == Some(key) => {
                self.hush().await;
                self.take_message("").await
            }
            Stage::Queue => self.key_for_agents(key).await,
            Stage::Voicemail(true) if key == '#' => self.end_message().await,
            _ => Ok(()),
        }
    }

    pub(super) async fn on_contact_ended(&mut self, exit: Exit) -> Step {
        match (&self.stage, exit) {
            _ if self.awaits_first_agent() => self.abandon().await,
            (Stage::Campaign(Phase::Message | Phase::Survey | Phase::HandingOver), _) => self.end(Cause::Agent).await,
            // An AI agent's hand-over is refused while it is still on the line.
            (Stage::Queue | Stage::Menu(..) | Stage::Deciding, Exit::Refused(reason)) => {
                self.hush().await;
                self.turn_away(if reason == ReasonName::of("closed") { Cause::Closed } else { Cause::Busy }).await
            }
            (Stage::Queue | Stage::Menu(..) | Stage::Deciding, Exit::Cancelled(_) | Exit::TimedOut | Exit::Failed)
                if !self.audio.is_bridged =>
            {
                self.hush().await;
                self.turn_away(Cause::Busy).await
            }
            (Stage::Queue, _) if self.is_assistant_speaking() => {
                // The call ends with its last word.
                (self.stage, self.cue) = (Stage::Leaving(Cause::Agent), self.cue + 1);
                self.due = Some(Instant::now() + Duration::from_secs(30));
                Ok(())
            }
            (Stage::Queue | Stage::Menu(..) | Stage::Deciding | Stage::Dialling(_), _) => self.end(Cause::Agent).await,
            _ => Ok(()),
        }
    }
}
