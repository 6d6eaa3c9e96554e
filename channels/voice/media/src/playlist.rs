//! What is played to a leg, or by a virtual one: clips in order, marks between them, and a loop for when there is none.

use crate::{Clip, FRAME, RATE};
use std::collections::VecDeque;

/// What a bot may have buffered; more audio is dropped.
const SAMPLES_MAX: usize = 900 * RATE;
const ENTRIES_MAX: usize = 50_000;

/// An entry.
#[derive(Clone, Debug)]
pub enum Play {
    /// Audio.
    Clip(Clip),
    /// Reported once everything before it was played or cleared.
    Mark(String),
}

#[derive(Default)]
pub(crate) struct Playlist {
    entries: VecDeque<Play>,
    /// Of the first clip.
    played: usize,
    samples: usize,
    background: Option<(Clip, usize)>,
}

impl Playlist {
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.background.is_none()
    }

    pub fn push(&mut self, entry: Play) {
        let samples = if let Play::Clip(clip) = &entry { clip.len() } else { 0 };
        if self.samples + samples <= SAMPLES_MAX && self.entries.len() < ENTRIES_MAX {
            self.samples += samples;
            self.entries.push_back(entry);
        }
    }

    /// The audio that is still to be played before a mark; none if there is no such mark.
    pub fn until(&self, mark: &str) -> Vec<Play> {
        let end = self.entries.iter().position(|entry| matches!(entry, Play::Mark(name) if name == mark));
        let rest = |(at, entry): (usize, &Play)| match entry {
            Play::Clip(clip) if at == 0 => Some(Play::Clip(clip[self.played..].into())),
            Play::Clip(_) => Some(entry.clone()),
            Play::Mark(_) => None,
        };
        self.entries.iter().take(end.unwrap_or(0)).enumerate().filter_map(rest).collect()
    }

    /// The same clip goes on where it is.
    pub fn repeat(&mut self, clip: Option<Clip>) {
        if self.background.as_ref().map(|(own, _)| own.as_ptr()) != clip.as_ref().map(|clip| clip.as_ptr()) {
            self.background = clip.filter(|clip| !clip.is_empty()).map(|clip| (clip, 0));
        }
    }

    /// Drops the clips; the marks are reported with the next frame.
    pub fn clear(&mut self) {
        self.entries.retain(|entry| matches!(entry, Play::Mark(_)));
        (self.played, self.samples) = (0, 0);
    }

    pub fn next(&mut self, mut passed: impl FnMut(String)) -> [i16; FRAME] {
        let (mut frame, mut filled) = ([0; FRAME], 0);
        while let Some(entry) = self.entries.front() {
            if let Play::Clip(clip) = entry {
                let count = (clip.len() - self.played).min(FRAME - filled);
                frame[filled..filled + count].copy_from_slice(&clip[self.played..self.played + count]);
                (filled, self.played) = (filled + count, self.played + count);
                if self.played < clip.len() {
                    break;
                }
                (self.played, self.samples) = (0, self.samples - clip.len());
            }
            if let Some(Play::Mark(name)) = self.entries.pop_front() {
                passed(name);
            }
        }
        if let Some((clip, at)) = &mut self.background {
            for sample in &mut frame[filled..] {
                (*sample, *at) = (clip[*at], (*at + 1) % clip.len());
            }
        }
        frame
    }
}
