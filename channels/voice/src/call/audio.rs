//! Who hears whom, what is recorded, and whose speech is transcribed: derived from the call's state after every message.

use super::agents::{Kind, Party};
use super::caller::{Dialling, Stage};
use super::reachable::is_colleague;
use super::{CUSTOMER, Call, Cause, Step};
use crate::prompts;
use crate::recording::{Recorder, Track};
use tidegate_media::{Clip, LegId};
use tidegate_model::call::CallEvent;
use tidegate_model::output::Role;
use tidegate_model::{OfferId, SeatId};

#[derive(Default)]
pub struct State {
    pub is_in_intro: bool,
    /// The customer and an agent are connected, even if on hold.
    pub is_bridged: bool,
    pub is_held: bool,
    pub is_held_by_phone: bool,
    /// A consulted colleague speaks to the customer too.
    pub is_merged: bool,
    /// Nothing is recorded or transcribed.
    pub is_paused: bool,
    pub(super) recorder: Option<Recorder>,
    pub announcements: u32,
    /// Whether a peak plan offers this caller a callback, and to leave a message.
    pub peak_offer: [bool; 2],
    /// The claim whose agent set the hold and the pause.
    controlled_by: Option<OfferId>,
    /// What the room was told last.
    told: Plan,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Background {
    Music,
    Ringing,
}

#[derive(Default, PartialEq, Eq)]
pub(super) struct Plan {
    pub routes: Vec<(LegId, Vec<LegId>, Option<Background>)>,
    pub recorded: Vec<LegId>,
    pub transcribed: Vec<LegId>,
}

impl Call {
    pub(super) fn faces_customer(&self, party: &Party) -> bool {
        let is_there = party.is_connected && (party.agent.has_accepted || matches!(party.kind, Kind::Assistant(_)));
        is_there && party.agent.role.is_none_or(|role| role.is_open() || role == Role::Consult && self.audio.is_merged)
    }

    /// Whether the customer has had any time to hear somebody.
    pub(super) fn was_live(&self) -> bool {
        self.customer.as_ref().is_some_and(|customer| !customer.talk.elapsed().is_zero())
    }

    fn plan(&self) -> Plan {
        let talkers = |which: &dyn Fn(&Party) -> bool| -> Vec<LegId> {
            let talks = |party: &&Party| party.is_connected && !party.is_muted && party.agent.role != Some(Role::Monitor);
            self.parties.iter().filter(talks).filter(|party| which(party)).map(|party| party.leg).collect()
        };
        let is_live = self.audio.is_bridged && !self.audio.is_held;
        let heard = talkers(&|party| is_live && self.faces_customer(party));
        let music = (self.stage == Stage::Queue && !is_live && !self.audio.is_in_intro && !self.awaits_first_agent())
            .then_some(Background::Music);
        let mut plan = Plan { routes: vec![(CUSTOMER, heard.clone(), music)], ..Plan::default() };
        for party in self.parties.iter().filter(|party| party.is_connected && party.agent.has_accepted) {
            let mut hears =
                talkers(&|other| other.leg != party.leg && (other.agent.has_accepted || other.agent.is_ai) && !party.agent.is_ai);
            hears.extend((is_live || self.stage == Stage::Dialling(Dialling::EarlyMedia)).then_some(CUSTOMER));
            plan.routes.push((party.leg, hears, (self.stage == Stage::Dialling(Dialling::Ringing)).then_some(Background::Ringing)));
        }
        let is_kept = is_live && !self.audio.is_paused && !self.audio.is_in_intro;
        if self.stage == Stage::Voicemail(true) {
            plan.recorded = vec![CUSTOMER];
        } else if is_kept && self.line.config.settings.record {
            plan.recorded = [&heard[..], &[CUSTOMER]].concat();
        }
        let is_assistant = |party: &Party| matches!(party.kind, Kind::Assistant(_));
        let transcribes = self.line.speech.as_ref().is_some_and(|speech| speech.settings.transcribe_calls);
        plan.transcribed = talkers(&|party| is_kept && transcribes && self.faces_customer(party) && !is_assistant(party));
        plan.transcribed.extend((is_kept && (transcribes || self.parties.iter().any(is_assistant))).then_some(CUSTOMER));
        plan.transcribed.extend((self.waits_after_form() && !self.audio.is_paused).then_some(CUSTOMER));
        plan
    }

    /// Such a caller is still heard, because the form's danger phrases still count.
    pub(super) fn waits_after_form(&self) -> bool {
        self.form.has_run
            && self.line.speech.is_some()
            && self.stage == Stage::Queue
            && !self.audio.is_bridged
            && !self.audio.is_in_intro
    }

    pub(super) async fn route(&mut self) -> Step {
        if self.is_over {
            return Ok(());
        }
        // A campaign's customer must hear the agent within two seconds, so the announcement plays beside the agent's voice.
        let talks_over_intro = self.campaign.is_some() && self.is_agents_call() && self.has_person();
        let is_open = matches!(self.stage, Stage::Queue | Stage::Leaving(Cause::Agent))
            && (!self.audio.is_in_intro || talks_over_intro)
            && !self.awaits_first_agent();
        let is_bridged = is_open && self.parties.iter().any(|party| self.faces_customer(party));
        if !std::mem::replace(&mut self.audio.is_bridged, is_bridged) && is_bridged {
            drop(self.talk.advice.take());
            self.hush().await;
        }
        if is_bridged {
            self.introduce_assistant();
        }
        let mut plan = self.plan();
        self.route_announcer(&mut plan);
        self.route_outside(&mut plan);
        self.listen_for_opt_out(&mut plan);
        for (leg, hears, background) in plan.routes.iter().filter(|route| !self.audio.told.routes.contains(route)) {
            let clip =
                |which| if which == Background::Music { self.line.config.prompts.music() } else { Clip::clone(&prompts::RINGING) };
            self.room.route(*leg, hears.clone(), background.map(clip)).await;
        }
        if plan.transcribed != self.audio.told.transcribed {
            self.room.detect_speech(plan.transcribed.clone()).await;
        }
        let is_changed = plan.recorded != self.audio.told.recorded;
        self.audio.told = plan;
        if is_changed { self.record().await } else { Ok(()) }
    }

    async fn record(&mut self) -> Step {
        let track = match self.stage {
            Stage::Voicemail(_) => Track::Voicemail,
            _ if self.line.config.settings.record_stereo => Track::Stereo,
            _ => Track::Mono,
        };
        let voices = self.audio.told.recorded.clone();
        let is_paused = voices.is_empty();
        // The recorder fetches the audio, so the room makes no parts.
        if track == Track::Stereo {
            let (customer, others) = voices.into_iter().partition(|leg| *leg == CUSTOMER);
            self.room.record_stereo(customer, others, usize::MAX).await;
        } else {
            self.room.record(voices, usize::MAX).await;
        }
        if is_paused {
            self.audio.recorder.iter().for_each(Recorder::save);
        } else if self.audio.recorder.is_none() {
            self.audio.recorder = Some(Recorder::start(&self.line, &self.log, self.room.clone(), track, self.n));
            if track != Track::Voicemail {
                self.log.event(CallEvent::RecordingStarted, SeatId::NONE, "").await?;
            }
        }
        Ok(())
    }

    pub(super) async fn hold(&mut self, by: SeatId, is_held: bool) -> Step {
        if std::mem::replace(&mut self.audio.is_held, is_held) != is_held {
            // The audio does not wait for the log.
            self.route().await?;
            self.log.event(if is_held { CallEvent::Held } else { CallEvent::Resumed }, by, "").await?;
        }
        Ok(())
    }

    pub(super) async fn pause(&mut self, by: SeatId, is_paused: bool) -> Step {
        if std::mem::replace(&mut self.audio.is_paused, is_paused) != is_paused {
            self.route().await?;
            self.log.event(if is_paused { CallEvent::RecordingPaused } else { CallEvent::RecordingStarted }, by, "").await?;
        }
        Ok(())
    }

    /// The next agent does not inherit a hold or a pause. A colleague who only leaves changes neither.
    pub(super) async fn reset_controls(&mut self) -> Step {
        // The next consultation is private again.
        self.audio.is_merged &= self.outside.is_some() || self.view.agents.iter().any(is_colleague);
        let owner = self.parties.iter().find(|party| party.agent.has_accepted && party.agent.role.is_none());
        // A colleague may have pressed their own Hold key before they got the contact.
        let is_held = owner.is_some_and(|party| matches!(&party.kind, Kind::Phone { connection: Some(phone) } if phone.held_unprobed_since.is_some() && party.is_connected));
        let owner = owner.map(|party| party.agent.offer);
        if std::mem::replace(&mut self.audio.controlled_by, owner) != owner && !self.is_over {
            (self.audio.is_merged, self.audio.is_held_by_phone) = (false, is_held);
            self.hold(SeatId::NONE, is_held).await?;
            self.pause(SeatId::NONE, false).await?;
        }
        Ok(())
    }
}
