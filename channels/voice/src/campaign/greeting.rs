//! Tells a person from an answering machine by the rhythm of the [`Greeting`]: a person says a few words and waits.
//!
//! Its clock is the audio itself, in frames from the answer on.

use std::time::Duration;
use tidegate_media::{FRAME, RATE};

const FRAME_MS: u32 = (FRAME * 1_000 / RATE) as u32;
/// Mean amplitude below which nothing is speech.
const FLOOR: u32 = 200;
/// What is this many times quieter than the loudest frame is background.
const BACKGROUND: u32 = 8;
/// A sound that never gets this loud is a noisy line.
const VOICE: u32 = 700;
/// A shorter sound is a click.
const SOUND_MS: u32 = 60;
/// Without a word for this long, nothing is known.
const FIRST_WORD_MS: u32 = 1_000;
/// A pause that ends a person's greeting.
const PAUSE_MS: u32 = 600;
/// From the first word: still talking after the first is a machine, and the second ends the search.
const MACHINE_MS: u32 = 1_700;
const DECIDED_MS: u32 = 1_900;
/// After the first guess, a machine is speech without a pause that begins by the first time and lasts for the second.
const LATE_START_MS: u32 = 5_000;
const LATE_MACHINE_MS: u32 = 2_500;
/// A sound after this time is no longer a machine's greeting or beep.
const RESUMES_MS: u32 = 30_000;
/// The silence after which a machine is taken to record. Its beep counts as part of its greeting.
const RECORDS_MS: u32 = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answerer {
    Person,
    Machine,
}

#[derive(Default)]
pub(crate) struct Greeting {
    now_ms: u32,
    peak: u32,
    /// The length of the present sound.
    sound_ms: u32,
    first_word_ms: Option<u32>,
    last_word_ms: u32,
    /// The first word after the last pause.
    speech_began_ms: u32,
}

impl Greeting {
    pub(crate) fn hear(&mut self, frame: impl Iterator<Item = i16>) {
        let level = frame.map(|sample| u32::from(sample.unsigned_abs())).sum::<u32>() / FRAME as u32;
        self.now_ms += FRAME_MS;
        self.sound_ms = if level > FLOOR.max(self.peak / BACKGROUND) { self.sound_ms + FRAME_MS } else { 0 };
        if self.sound_ms >= SOUND_MS && self.peak.max(level) >= VOICE {
            if !self.has_begun() || self.now_ms - self.last_word_ms >= PAUSE_MS {
                self.speech_began_ms = self.now_ms - SOUND_MS;
            }
            (self.peak, self.last_word_ms) = (self.peak.max(level), self.now_ms);
            self.first_word_ms.get_or_insert(self.now_ms - SOUND_MS);
        }
    }

    pub(crate) const fn has_begun(&self) -> bool {
        self.first_word_ms.is_some()
    }

    /// From the answer to the last word so far.
    pub(crate) fn end(&self) -> Duration {
        Duration::from_millis(self.last_word_ms.into())
    }

    /// Nothing while it is too early to say. In doubt it is a person.
    pub(crate) fn answerer(&self) -> Option<Answerer> {
        let Some(first) = self.first_word_ms else { return (self.now_ms >= FIRST_WORD_MS).then_some(Answerer::Person) };
        if self.last_word_ms - first >= MACHINE_MS {
            return Some(Answerer::Machine);
        }
        (self.now_ms - self.last_word_ms >= PAUSE_MS || self.now_ms - first >= DECIDED_MS).then_some(Answerer::Person)
    }

    pub(crate) const fn may_be_late_machine(&self) -> bool {
        self.now_ms <= LATE_START_MS + LATE_MACHINE_MS + PAUSE_MS
    }

    /// Whether what was taken for a person has gone on like a machine.
    pub(crate) const fn is_late_machine(&self) -> bool {
        self.speech_began_ms <= LATE_START_MS && self.last_word_ms - self.speech_began_ms >= LATE_MACHINE_MS
    }

    /// Whether a machine that was taken to record has spoken or beeped since.
    pub(crate) const fn has_resumed(&self) -> bool {
        !self.is_machine_recording() && self.now_ms <= RESUMES_MS
    }

    pub(crate) const fn is_machine_recording(&self) -> bool {
        self.now_ms - self.last_word_ms >= RECORDS_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prompts::Prompts;
    use crate::settings::Language;
    use tidegate_media::Play;

    /// Who speaks these prompts, and when that is known.
    fn judge(language: Language, script: &str, quieter: i16, noise: i16) -> (Answerer, u32) {
        let clips = Prompts::default().play(language, &format!("{script} . . . . . . ."));
        let speech = clips.iter().flat_map(|entry| if let Play::Clip(clip) = entry { &clip[..] } else { &[] });
        let line: Vec<_> = speech.zip([noise, -noise].iter().cycle()).map(|(sample, noise)| sample / quieter + noise).collect();
        let mut greeting = Greeting::default();
        let answerer = line.chunks(FRAME).find_map(|frame| {
            greeting.hear(frame.iter().copied());
            greeting.answerer()
        });
        (answerer.expect("a decision"), greeting.now_ms)
    }

    #[test]
    fn long_speech_that_begins_late_is_a_machine_and_a_few_more_words_are_not() {
        // Silence and speech take turns, in milliseconds.
        for (rhythm, expected) in [
            (&[1_200, 8_000][..], true),
            (&[200, 400, 620, 8_000], true),
            (&[3_000, 1_200, 300, 1_200, 300, 4_000], true),
            (&[200, 400, 900, 400, 900, 2_000, 700, 1_500], false),
            (&[6_000, 8_000], false),
        ] {
            let levels = rhythm.iter().zip([0, 4_000].into_iter().cycle());
            let mut greeting = Greeting::default();
            let is_machine = levels.flat_map(|(ms, level)| (0..ms / FRAME_MS).map(move |_| level)).any(|level| {
                greeting.hear([level; FRAME].into_iter());
                greeting.may_be_late_machine() && greeting.is_late_machine()
            });
            assert_eq!(is_machine, expected, "{rhythm:?}");
        }
    }

    #[test]
    fn a_few_words_or_none_are_a_person_and_a_long_greeting_is_a_machine() {
        let people = ["", "goodbye", "greeting", "goodbye . . . busy"].map(|script| (script, Answerer::Person));
        let machines = ["voicemail-start", "busy", "callback-exists"].map(|script| (script, Answerer::Machine));
        for language in [Language::En, Language::Zh] {
            for (script, expected) in people.into_iter().chain(machines) {
                for (quieter, noise) in [(1, 0), (3, 0), (1, 400)] {
                    let (answerer, ms) = judge(language, script, quieter, noise);
                    assert!(answerer == expected && ms <= 2_000, "{language:?} {script:?} {quieter} {noise}: {answerer:?} at {ms}");
                }
            }
        }
    }
}
