//! Speech in a call. Utterances become messages in the transcript, and an AI agent's messages are spoken.
//!
//! So the AI agent, the desk's suggestions and the quality review work on a call as they do on a chat.

use super::agents::Kind;
use super::caller::Stage;
use super::opt_outs::OptOuts;
use super::{CUSTOMER, Call, Msg, Step};
use crate::settings::Language;
use crate::{Task, speech};
use std::sync::Arc;
use tidegate_channels::provider::health::Operation;
use tidegate_media::{LegId, Play};
use tidegate_model::SeatId;
use tidegate_model::call::CallEvent;
use tokio::sync::mpsc;

/// Utterances and messages that wait for the speech service.
const WAITING_MAX: usize = 16;

#[derive(Default)]
pub struct State {
    /// Its task outlives the call, to finish the last utterance.
    transcriber: Option<mpsc::Sender<Utterance>>,
    /// Advice to a waiting caller. Dropping the task stops it.
    pub(super) advice: Option<Task>,
}

/// With the reader of opt-outs, if no person has heard a campaign's customer say it.
type Utterance = (SeatId, Language, Vec<i16>, Option<Arc<OptOuts>>);

enum Saying {
    Text(String),
    Prompt(Vec<Play>),
}

/// An AI agent's voice.
#[derive(Default)]
pub struct Speaker {
    task: Option<(mpsc::Sender<(Saying, u32)>, Task)>,
    /// The numbers of the newest thing to say, and of the newest that is over.
    asked: u32,
    said: u32,
    is_introduced: bool,
    /// Messages that came before the caller could hear them.
    early: Vec<String>,
}

impl Speaker {
    pub const fn is_speaking(&self) -> bool {
        self.said < self.asked
    }

    /// The number that the last thing to say has, or will have after the introduction.
    pub(super) fn last_number(&self) -> u32 {
        self.asked + u32::from(!self.is_introduced) + self.early.len() as u32
    }

    pub(super) const fn finished_number(&self) -> u32 {
        self.said
    }

    pub fn has_said(&mut self, mark: &str) {
        self.said = self.said.max(mark.parse().unwrap_or(0));
    }
}

impl Call {
    pub(super) fn assistant(&mut self) -> Option<(LegId, SeatId, &mut Speaker)> {
        self.parties.iter_mut().find_map(|party| {
            if let Kind::Assistant(speaker) = &mut party.kind { Some((party.leg, party.agent.seat, speaker)) } else { None }
        })
    }

    pub(super) fn is_assistant_speaking(&self) -> bool {
        self.parties.iter().any(|party| matches!(&party.kind, Kind::Assistant(speaker) if speaker.is_speaking()))
    }

    /// On the phone the AI agent speaks first, and says what it is.
    pub(super) fn introduce_assistant(&mut self) {
        let Some((_, _, speaker)) = self.assistant().filter(|(_, _, speaker)| !speaker.is_introduced) else { return };
        speaker.is_introduced = true;
        let early = std::mem::take(&mut speaker.early);
        self.enqueue(Saying::Prompt(self.line.config.prompts.play(self.language, "assistant")));
        early.into_iter().for_each(|text| self.enqueue(Saying::Text(text)));
    }

    pub(super) fn speak(&mut self, seat: SeatId, text: &str) {
        match self.assistant().filter(|(_, own, _)| *own == seat) {
            Some((_, _, speaker)) if !speaker.is_introduced => speaker.early.push(text.to_owned()),
            Some(_) => self.enqueue(Saying::Text(text.to_owned())),
            None => {}
        }
    }

    /// Speaks a form's advice about danger to a caller whom no AI agent serves any more.
    pub(super) fn advise(&mut self, text: String) {
        let (line, room) = (Arc::clone(&self.line), self.room.clone());
        self.talk.advice = Some(Task::spawn(async move {
            let Some(service) = line.speech.as_ref() else { return };
            for sentence in speech::sentences(&text) {
                match service.synthesise(sentence).await {
                    Ok(clip) => room.play(CUSTOMER, vec![Play::Clip(clip)]).await,
                    Err(error) => line.health.note(error),
                }
            }
        }));
    }

    fn enqueue(&mut self, saying: Saying) {
        let (line, room, me) = (Arc::clone(&self.line), self.room.clone(), self.me.clone());
        let Some((leg, _, speaker)) = self.assistant() else { return };
        let (sender, _) = speaker.task.get_or_insert_with(|| {
            let (sender, mut waiting) = mpsc::channel::<(Saying, u32)>(WAITING_MAX);
            let run = async move {
                while let Some(((saying, number), service)) = waiting.recv().await.zip(line.speech.as_ref()) {
                    match saying {
                        Saying::Prompt(clips) => room.play(leg, clips).await,
                        Saying::Text(text) => {
                            for sentence in speech::sentences(&text) {
                                match service.synthesise(sentence).await {
                                    Ok(clip) => room.play(leg, vec![Play::Clip(clip)]).await,
                                    Err(error) => return drop(me.cast(Msg::SpeechFailed(error))),
                                }
                            }
                        }
                    }
                    room.play(leg, vec![Play::Mark(number.to_string())]).await;
                }
            };
            (sender, Task::spawn(run))
        });
        speaker.asked += u32::from(sender.try_send((saying, speaker.asked + 1)).is_ok());
    }

    async fn silence_assistant(&mut self) {
        if let Some((leg, _, speaker)) = self.assistant() {
            (speaker.task, speaker.said) = (None, speaker.asked);
            self.room.clear(leg).await;
        }
    }

    /// The caller speaks, so an AI agent that still has the contact stops.
    pub(super) async fn interrupt(&mut self) {
        if self.view.owner().is_some_and(|agent| agent.is_ai) {
            self.silence_assistant().await;
        }
    }

    pub(super) fn transcribe(&mut self, leg: LegId, samples: Vec<i16>) {
        let seat = if leg == CUSTOMER { Some(SeatId::NONE) } else { self.party(leg).map(|party| party.agent.seat) };
        let Some(seat) = seat else { return };
        let (line, log, me) = (Arc::clone(&self.line), self.log.clone(), self.me.clone());
        let opt_outs = self.opt_outs.clone().filter(|_| leg == CUSTOMER && self.is_unattended());
        let sender = self.talk.transcriber.get_or_insert_with(|| {
            let (sender, mut waiting) = mpsc::channel::<Utterance>(WAITING_MAX);
            tokio::spawn(async move {
                while let Some(((seat, language, samples, opt_outs), service)) = waiting.recv().await.zip(line.speech.as_ref()) {
                    let heard = match opt_outs {
                        Some(opt_outs) => opt_outs.listen(service, samples, language).await,
                        None => service.transcribe(samples, language).await,
                    };
                    match heard.inspect(|_| line.health.worked(Operation::Send)) {
                        Ok(text) if text.is_empty() => {}
                        Ok(text) => drop(log.event(CallEvent::Speech, seat, &text).await),
                        Err(error) => drop(me.cast(Msg::SpeechFailed(error))),
                    }
                }
            });
            sender
        });
        if sender.try_send((seat, self.language, samples, opt_outs.clone())).is_err() {
            opt_outs.iter().for_each(|opt_outs| opt_outs.miss_speech());
            self.line.health.note("the speech service is too slow, and an utterance was not transcribed");
        }
    }

    /// An AI agent that cannot hear or speak gives the caller to a person. People talk on without a transcript.
    pub(super) async fn on_speech_failed(&mut self, error: &str) -> Step {
        self.line.health.stumbled(Operation::Send, error);
        self.silence_assistant().await;
        match (self.assistant().map(|(leg, ..)| leg), self.stage.clone()) {
            (Some(_), Stage::Leaving(cause)) => self.end(cause).await,
            (Some(leg), _) if self.view.owner().is_some_and(|agent| agent.is_ai) => self.give_up_on(leg).await,
            _ => self.follow_agents().await,
        }
    }
}
