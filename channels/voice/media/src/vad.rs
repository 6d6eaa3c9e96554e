//! Cuts speech into utterances at silence, by loudness above the line's noise.

use crate::{FRAME, RATE};

/// Frames of speech that begin an utterance, of silence that end it, and that are kept before it.
const ONSET: usize = 4;
const SILENCE: usize = 35;
const LEAD: usize = 15;
/// Less is a click or a cough.
const VOICED_LEAST: usize = 8;
const SAMPLES_MAX: usize = 20 * RATE;
/// Mean amplitude below which nothing is speech.
const FLOOR: f32 = 250.0;

pub enum Heard {
    Start,
    Utterance(Vec<i16>),
}

#[derive(Default)]
pub struct Detector {
    samples: Vec<i16>,
    noise: f32,
    voiced: usize,
    silent: usize,
    is_speaking: bool,
}

impl Detector {
    pub fn take(&mut self, frame: &[i16; FRAME]) -> Option<Heard> {
        let level = frame.iter().map(|sample| f32::from(*sample).abs()).sum::<f32>() / FRAME as f32;
        let is_voiced = level > FLOOR.max(self.noise * 3.0);
        // The estimate falls quickly and rises slowly, so speech does not become noise.
        self.noise += (level - self.noise) * if level < self.noise { 0.2 } else { 0.002 };
        self.samples.extend_from_slice(frame);
        self.silent = if is_voiced { 0 } else { self.silent + 1 };
        self.voiced = if is_voiced || self.is_speaking { self.voiced + usize::from(is_voiced) } else { 0 };
        if !self.is_speaking {
            self.samples.drain(..self.samples.len().saturating_sub((LEAD + ONSET) * FRAME));
            self.is_speaking = self.voiced >= ONSET;
            return self.is_speaking.then_some(Heard::Start);
        }
        if self.silent < SILENCE && self.samples.len() < SAMPLES_MAX { None } else { self.finish() }
    }

    /// Ends the utterance in progress.
    pub fn finish(&mut self) -> Option<Heard> {
        let over = std::mem::replace(self, Self { noise: self.noise, ..Self::default() });
        (over.voiced >= VOICED_LEAST).then_some(Heard::Utterance(over.samples))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sound::tone;

    #[test]
    fn a_short_pause_stays_inside_an_utterance_and_a_click_is_none() {
        let (voice, quiet) = (|ms| tone(&[300.0], ms), |ms| tone(&[], ms));
        let line =
            [quiet(1_000), voice(40), quiet(1_000), voice(500), quiet(300), voice(500), quiet(2_000), voice(400), quiet(900)];
        let (mut detector, line) = (Detector::default(), line.concat());
        let heard = line.as_chunks::<FRAME>().0.iter().filter_map(|frame| detector.take(frame));
        let ms = heard.map(|heard| if let Heard::Utterance(samples) = heard { samples.len() / 8 } else { 0 });
        assert_eq!(ms.collect::<Vec<_>>(), [0, 300 + 1_300 + 700, 0, 300 + 400 + 700]);
    }
}
