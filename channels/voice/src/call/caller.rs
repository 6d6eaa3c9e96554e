//! The customer's way: opening hours, greeting, menu, queue, callback and voicemail; or being dialled.

use super::{CUSTOMER, Call, Cause, Step};
use crate::config::MAIN_MENU;
use crate::log::number;
use crate::settings::Choice;
use crate::{prompts, recording, sip, sweep};
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{Play, RATE};
use tidegate_model::call::CallEvent;
use tidegate_model::input::{FirstOwner, InboundAct};
use tidegate_model::output::Item;
use tidegate_model::port::PortError;
use tidegate_model::record::Exit;
use tidegate_model::{Millis, ReasonName, SeatId};
use tokio::time::Instant;

/// The mark after the greeting and the consent announcement. No agent is connected before it.
const INTRO: &str = "intro";
const MENU_TRIES: u8 = 3;
/// Items that are searched for a peak plan's offer.
const OFFER_LOOK_BACK: u32 = 16;
/// How long a customer's phone rings.
const RINGING_MAX: Duration = Duration::from_secs(45);
/// A shorter voicemail is the sound of hanging up.
const VOICEMAIL_BYTES_LEAST: usize = RATE;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stage {
    /// A browser's audio does not flow yet.
    Connecting,
    Menu(String, u8),
    /// Waiting, or with an agent.
    Queue,
    /// Whether the recording has begun.
    Voicemail(bool),
    Dialling(Dialling),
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

impl Call {
    /// Plays a script to the customer; [`Self::on_played`] follows.
    async fn say(&mut self, script: &str) {
        self.play(self.line.config.prompts.play(self.language, script)).await;
    }

    async fn play(&mut self, mut entries: Vec<Play>) {
        (self.cue, self.due) = (self.cue + 1, None);
        entries.push(Play::Mark(self.cue.to_string()));
        self.room.play(CUSTOMER, entries).await;
    }

    /// Cuts a prompt short, but never the consent announcement.
    pub(super) async fn hush(&self) {
        if !(self.audio.is_in_intro && self.line.config.keeps_calls()) {
            self.room.clear(CUSTOMER).await;
        }
    }

    async fn introduce(&mut self, greeting: &str) {
        let consent = if self.line.config.keeps_calls() { "consent ." } else { "" };
        let mut entries = self.line.config.prompts.play(self.language, &format!("{greeting} {consent}"));
        self.audio.is_in_intro = !entries.is_empty();
        entries.push(Play::Mark(INTRO.to_owned()));
        self.room.play(CUSTOMER, entries).await;
    }

    /// Logs an input of the customer's, and skips the items that it made.
    async fn ask(&mut self, act: InboundAct<'_>) -> Step {
        let n = number(self.log.inbound(act).await?).unwrap_or(self.n);
        (self.n, self.view) = (n, self.log.view(n).await?);
        Ok(())
    }

    async fn ensure_contact(&mut self) -> Step {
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
        let menu = route.menu.as_deref().unwrap_or(MAIN_MENU);
        if let Some(voicemail) = self.line.config.settings.voicemail.as_ref().filter(|_| !self.is_web) {
            self.has_room_for_message = recording::has_room(&self.log, voicemail.length_s).await;
            if !self.has_room_for_message {
                self.line.health.note("callers are not offered voicemail, because there is no room for files");
            }
        }
        if route.voicemail && self.takes_messages() {
            return self.take_message("").await;
        } else if !self.is_web && self.line.config.settings.menu.contains_key(menu) && self.is_closed().await.is_none() {
            self.ensure_contact().await?;
            if self.view.contact.is_none() {
                return self.turn_away("busy", Cause::Busy).await;
            } else if !self.view.is_waiting && self.view.owner().is_none() {
                // Unless its class goes straight to people.
                return self.enter_menu(menu.to_owned(), 0, "").await;
            }
        }
        self.enter_queue().await
    }

    fn choose(&mut self, choice: &Choice) {
        choice.apply(&mut self.request);
        self.language = choice.language.unwrap_or(self.language);
    }

    async fn enter_menu(&mut self, name: String, tries: u8, before: &str) -> Step {
        let line = Arc::clone(&self.line);
        let said = line.config.settings.menu.get(&name).and_then(|menu| menu.say.as_ref()).zip(line.speech.as_ref());
        let prompt = match (line.config.menus.get(&name), said) {
            (Some(recorded), _) => Some(Arc::clone(recorded)),
            (None, Some((text, speech))) => speech.prompt(text).await.inspect_err(|error| line.health.note(error)).ok(),
            (None, None) => None,
        };
        let Some(prompt) = prompt.filter(|_| tries < MENU_TRIES) else { return self.enter_queue().await };
        self.stage = Stage::Menu(name, tries);
        self.play([line.config.prompts.play(self.language, before), vec![Play::Clip(prompt)]].concat()).await;
        Ok(())
    }

    async fn enter_queue(&mut self) -> Step {
        let (closed, request) = (self.is_closed().await, self.request);
        // Unless a message is taken, the policy's refusal is logged, so that reports count it.
        if !self.view.is_waiting && self.view.owner().is_none() && closed.is_none_or(|refuses| refuses && !self.takes_messages()) {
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
            if closed == Some(false) || self.takes_messages() {
                self.ensure_contact().await?;
            }
            return self.turn_away("closed", Cause::Closed).await;
        } else if !self.view.is_waiting && self.view.owner().is_none() {
            return self.turn_away("busy", Cause::Busy).await;
        }
        self.stage = Stage::Queue;
        // An agent who is free needs no announcement.
        self.say(".").await;
        self.look(0).await
    }

    fn takes_messages(&self) -> bool {
        self.has_room_for_message
    }

    async fn turn_away(&mut self, why: &str, cause: Cause) -> Step {
        if self.takes_messages() {
            return self.take_message(why).await;
        }
        self.leave(&format!("{why} . goodbye"), cause).await;
        Ok(())
    }

    pub(super) async fn leave(&mut self, script: &str, cause: Cause) {
        self.stage = Stage::Leaving(cause);
        self.say(script).await;
    }

    async fn take_message(&mut self, before: &str) -> Step {
        // The message is a contact of its own, and no agent must be offered the caller meanwhile.
        if self.view.is_waiting {
            self.ask(InboundAct::Leave).await?;
        }
        self.stage = Stage::Voicemail(false);
        self.say(&format!("{before} . voicemail-start . beep")).await;
        self.follow_agents().await
    }

    /// Makes a contact of a voicemail, and returns the script that tells the caller what became of it.
    pub(super) async fn deliver(&mut self, audio: &[u8]) -> Result<&'static str, PortError> {
        if audio.len() < VOICEMAIL_BYTES_LEAST {
            return Ok("goodbye");
        }
        self.ensure_contact().await?;
        // Without its audio, the contact still says who called.
        let stored = recording::store(&self.log, audio, true).await.map_err(|error| self.line.health.note(error));
        self.ask(InboundAct::RequestAgent { request: sweep::voicemail_request(&self.line) }).await?;
        self.owns_contact = false;
        Ok(if stored.is_ok() && !self.view.contact.is_none() { "voicemail-done . goodbye" } else { "busy . goodbye" })
    }

    pub(super) async fn on_recorded(&mut self, audio: Vec<u8>) -> Step {
        if self.stage == Stage::Voicemail(true) {
            drop(self.room.take_recording().await);
            let farewell = self.deliver(&audio).await?;
            self.leave(farewell, Cause::Voicemail).await;
        } else {
            recording::store(&self.log, &audio, false).await.unwrap_or_else(|error| self.line.health.note(error));
        }
        Ok(())
    }

    pub(super) async fn on_played(&mut self, mark: &str) -> Step {
        self.audio.is_in_intro &= mark != INTRO;
        let settings = &self.line.config.settings;
        let wait_s = match &self.stage {
            _ if mark != self.cue.to_string() => return Ok(()),
            Stage::Menu(name, _) => settings.menu.get(name).map_or(0, |menu| menu.timeout_s),
            Stage::Queue if self.audio.announcements == 0 => 1,
            Stage::Queue => settings.announce_s,
            Stage::Voicemail(_) => {
                self.stage = Stage::Voicemail(true);
                return Ok(());
            }
            Stage::Leaving(cause) => return self.end(*cause).await,
            Stage::Connecting | Stage::Dialling(_) => return Ok(()),
        };
        self.due = Some(Instant::now() + Duration::from_secs(wait_s.into()));
        Ok(())
    }

    pub(super) async fn on_due(&mut self) -> Step {
        match self.stage.clone() {
            Stage::Menu(name, tries) => self.enter_menu(name, tries + 1, "").await,
            Stage::Queue => {
                self.announce().await;
                Ok(())
            }
            Stage::Dialling(_) => self.end(Cause::NoAnswer).await,
            Stage::Leaving(cause) => self.end(cause).await,
            Stage::Connecting | Stage::Voicemail(_) => Ok(()),
        }
    }

    /// The keys for a callback and for voicemail, if this caller can use them.
    fn queue_keys(&self) -> [Option<char>; 2] {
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
        [callback.filter(|_| may_dial), message].map(|key| key.filter(|_| can_press))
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
            Stage::Menu(name, tries) => {
                self.hush().await;
                let choice = self.line.config.settings.menu.get(&name).and_then(|menu| menu.keys.get(&key.to_string())).cloned();
                let Some(choice) = choice else { return self.enter_menu(name, tries + 1, "invalid .").await };
                self.choose(&choice);
                match choice.menu.clone() {
                    Some(next) => self.enter_menu(next, 0, "").await,
                    None if choice.voicemail && self.takes_messages() => self.take_message("").await,
                    None => self.enter_queue().await,
                }
            }
            Stage::Queue if self.queue_keys()[0] == Some(key) => {
                self.ask(InboundAct::CallBack { after: Millis(0) }).await?;
                if self.view.is_callback {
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
            Stage::Voicemail(true) if key == '#' => {
                let audio = self.room.take_recording().await;
                self.on_recorded(audio).await
            }
            _ => Ok(()),
        }
    }

    pub(super) async fn on_contact_ended(&mut self, exit: Exit) -> Step {
        match (&self.stage, exit) {
            // An AI agent's hand-over is refused while it is still on the line.
            (Stage::Queue | Stage::Menu(..), Exit::Refused(reason)) => {
                self.hush().await;
                let (why, cause) =
                    if reason == ReasonName::of("closed") { ("closed", Cause::Closed) } else { ("busy", Cause::Busy) };
                self.turn_away(why, cause).await
            }
            (Stage::Queue | Stage::Menu(..), Exit::Cancelled(_) | Exit::TimedOut | Exit::Failed) if !self.audio.is_bridged => {
                self.hush().await;
                self.turn_away("busy", Cause::Busy).await
            }
            (Stage::Queue, _) if self.is_assistant_speaking() => {
                // The call ends with its last word.
                (self.stage, self.cue) = (Stage::Leaving(Cause::Agent), self.cue + 1);
                self.due = Some(Instant::now() + Duration::from_secs(30));
                Ok(())
            }
            (Stage::Queue | Stage::Menu(..) | Stage::Dialling(_), _) => self.end(Cause::Agent).await,
            _ => Ok(()),
        }
    }

    pub(super) fn dial(&mut self) {
        (self.stage, self.due) = (Stage::Dialling(Dialling::Ringing), Some(Instant::now() + RINGING_MAX));
        self.reach(&self.line, CUSTOMER, &self.number, self.line.config.caller_id());
    }

    pub(super) async fn on_customer(&mut self, event: sip::Event) -> Step {
        match event {
            sip::Event::Media(remote) => {
                self.room.set_remote(CUSTOMER, remote).await;
                if matches!(self.stage, Stage::Dialling(_)) {
                    self.stage = Stage::Dialling(Dialling::EarlyMedia);
                }
            }
            sip::Event::Answered => {
                (self.stage, self.owns_contact) = (Stage::Queue, true);
                self.introduce("").await;
                self.say("").await;
                self.route().await?;
                self.log.event(CallEvent::Answered, SeatId::NONE, "").await?;
            }
            sip::Event::Key(key) => self.on_key(key).await?,
            sip::Event::Ended(sip::End::Refused(status)) => {
                let (cause, reason) = match status {
                    486 | 600 => (Cause::Busy, "busy"),
                    603 => (Cause::Busy, "rejected"),
                    408 | 480 | 487 => (Cause::NoAnswer, "no_answer"),
                    403 | 607 | 608 => (Cause::Refused, "rejected"),
                    404 | 410 | 414 | 416 | 484 | 485 | 604 => (Cause::Refused, "invalid"),
                    _ => (Cause::Refused, "failed"),
                };
                if cause == Cause::Refused {
                    self.line.health.note(format!("the trunk refused an outgoing call with status {status}"));
                }
                self.end_with(cause, reason).await?;
            }
            sip::Event::Ended(sip::End::HungUp) => self.end(Cause::Customer).await?,
            sip::Event::Ended(sip::End::Failed) => self.end(Cause::Silence).await?,
        }
        Ok(())
    }
}
