//! [`OptOuts`] hears and stores a campaign customer's opt-out outside the call's actor, which may be waiting for the log, or gone.

use super::agentless::{ANNOUNCER, ASKING};
use super::{CUSTOMER, Msg};
use crate::campaign::{Script, opts_out};
use crate::line::Line;
use crate::log::Log;
use crate::settings::Language;
use crate::speech::Speech;
use parking_lot::Mutex;
use std::sync::{Arc, Once};
use std::time::Duration;
use tidegate_channels::OptOutBy;
use tidegate_media::Event;
use tidegate_model::port::PortError;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

const TRANSCRIPTIONS_MAX: usize = 16;
/// The pauses before a failed transcription is tried again, unless the customer has waited for [`RETRY_WITHIN`].
const RETRY_PAUSES: [Duration; 2] = [Duration::from_millis(500), Duration::from_millis(1_500)];
const RETRY_WITHIN: Duration = Duration::from_secs(5);

/// When the opt-out key opts out.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum KeyRule {
    /// Only the call can tell.
    #[default]
    Unknown,
    Now,
    OnceAsked,
    /// If no other key makes it part of a number.
    Alone,
}

#[derive(Default)]
struct State {
    takes_words: bool,
    has_missed_speech: bool,
    rule: KeyRule,
    /// Whether the opt-out key is the only one since the last question; none before any key.
    is_alone: Option<bool>,
}

pub(super) struct OptOuts {
    line: Arc<Line>,
    log: Log,
    address: String,
    language: Language,
    key: char,
    state: Mutex<State>,
    transcriptions: Semaphore,
    storing: Once,
    /// The room calls from its own thread.
    runtime: Handle,
}

impl OptOuts {
    pub(super) fn new(line: &Arc<Line>, log: &Log, script: &Script) -> Arc<Self> {
        Arc::new(Self {
            line: Arc::clone(line),
            log: log.clone(),
            address: script.attempt.address.clone(),
            language: script.language,
            key: script.settings.opt_out_key,
            state: Mutex::default(),
            transcriptions: Semaphore::new(TRANSCRIPTIONS_MAX),
            storing: Once::new(),
            runtime: Handle::current(),
        })
    }

    /// Whether the customer's utterances are transcribed here.
    pub(super) fn set_takes_words(&self, takes_words: bool) {
        self.state.lock().takes_words = takes_words;
    }

    pub(super) fn set_key_rule(&self, rule: KeyRule) {
        self.state.lock().rule = rule;
    }

    /// Sees each of the room's events on its way to the call.
    pub(super) fn hear(self: &Arc<Self>, event: Event) -> Msg {
        let mut state = self.state.lock();
        match event {
            Event::Utterance(CUSTOMER, samples) if state.takes_words => {
                return Msg::Transcribing(self.runtime.spawn(Arc::clone(self).transcribe(samples)));
            }
            Event::Key(CUSTOMER, key) => self.press(&mut state, key),
            Event::Mark(ANNOUNCER, ref name) if name.ends_with(ASKING) => {
                state.is_alone = None;
                if state.rule == KeyRule::OnceAsked {
                    state.rule = KeyRule::Now;
                }
            }
            _ => {}
        }
        Msg::Media(event)
    }

    fn press(&self, state: &mut State, key: char) {
        if key == self.key && state.rule == KeyRule::Now {
            self.store(OptOutBy::Key);
        } else if key != '#' {
            state.is_alone = Some(key == self.key && state.rule == KeyRule::Alone && state.is_alone.is_none());
        }
    }

    async fn transcribe(self: Arc<Self>, samples: Vec<i16>) -> String {
        let (Some(service), Ok(_permit)) = (&self.line.speech, self.transcriptions.try_acquire()) else {
            self.line.health.note("the speech service is too slow, and an utterance was not transcribed");
            self.miss_speech();
            return String::new();
        };
        // Keys still work without it.
        self.listen(service, samples, self.language).await.map_err(|error| self.line.health.note(error)).unwrap_or_default()
    }

    /// Transcribes an utterance, and stores the opt-out in it.
    pub(super) async fn listen(&self, service: &Speech, samples: Vec<i16>, language: Language) -> Result<String, String> {
        let began = Instant::now();
        let mut heard = service.transcribe(samples.clone(), language).await;
        for pause in RETRY_PAUSES {
            if heard.is_err() && began.elapsed() < RETRY_WITHIN {
                sleep(pause).await;
                heard = service.transcribe(samples.clone(), language).await;
            }
        }
        match &heard {
            Ok(text) if opts_out(text) => self.store(OptOutBy::Word),
            Ok(_) => {}
            Err(_) => self.miss_speech(),
        }
        heard
    }

    /// The row will say so after the call.
    pub(super) fn miss_speech(&self) {
        self.state.lock().has_missed_speech = true;
    }

    /// Without a leader, the opt-out waits on this node's disk.
    pub(super) fn store(&self, by: OptOutBy) {
        self.storing.call_once(|| {
            let (health, log, address) = (Arc::clone(&self.line.health), self.log.clone(), self.address.clone());
            self.runtime.spawn(async move {
                if log.opt_out(&address, by).await.is_err() {
                    health.note("an opt-out waits on this node until the cluster has a leader");
                }
            });
        });
    }
}

impl Drop for OptOuts {
    fn drop(&mut self) {
        if self.state.get_mut().has_missed_speech {
            let log = self.log.clone();
            self.runtime.spawn(async move {
                while let Err(PortError::Busy { .. } | PortError::AskAgain { .. }) = log.untranscribed().await {}
            });
        }
        if matches!(self.state.get_mut(), State { rule: KeyRule::Alone, is_alone: Some(true), .. }) {
            self.store(OptOutBy::Key);
        }
    }
}
