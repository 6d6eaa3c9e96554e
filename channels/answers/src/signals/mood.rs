//! How a message sounds: a list of words by weight, and a linear model beside it.
//!
//! The list finds who swears and who says that he is disappointed; the model finds the many who do neither, from short lines that come with
//! this crate (`lexicon/mood-lines.txt`). A house with conversations of its own teaches a [`MoodModel`] from them, which is worth more than
//! both: `tests/answers/signals.rs` measures all three. It refuses to know whether the customer is right.

use super::lexicon::Lexicon;
use crate::act::Act;
use crate::linear::{Alike, Linear};
use crate::text::plain;
use std::sync::OnceLock;

/// A mood, the worst last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mood {
    /// Thanks and praise.
    Pleased,
    /// Neither.
    #[default]
    Calm,
    /// Disappointed, impatient.
    Unhappy,
    /// Angry.
    Angry,
}

/// From how many texts on it can be said how much a piece tells of a mood.
const TEXTS_WEIGHED_MIN: usize = 1_000;

/// A model that tells bad moods from others.
#[derive(Clone, Debug)]
pub struct MoodModel(Linear);

impl MoodModel {
    /// Learns from texts and whether each is in a bad mood. Both kinds count alike, however many there are.
    pub fn fitted<'a>(texts: impl IntoIterator<Item = (&'a str, bool)>) -> Self {
        let texts: Vec<(String, usize)> = texts.into_iter().map(|(text, bad)| (plain(text), usize::from(bad))).collect();
        let texts: Vec<(&str, usize)> = texts.iter().map(|(text, bad)| (text.as_str(), *bad)).collect();
        Self(if texts.len() < TEXTS_WEIGHED_MIN { Linear::fitted(&texts, 2, Alike::Classes) } else { Linear::of_tones(&texts) })
    }

    /// How bad a text sounds: above 0 rather bad than not.
    pub fn score(&self, text: &str) -> f32 {
        self.score_plain(&plain(text))
    }

    fn score_plain(&self, plain: &str) -> f32 {
        let mut scores = Vec::new();
        let unseen = self.0.scores(plain, &mut scores);
        // What was never seen says nothing.
        (scores[1] - scores[0]) / 2.0 * (1.0 - unseen)
    }
}

fn lexicon() -> &'static Lexicon {
    static LEXICON: OnceLock<Lexicon> = OnceLock::new();
    LEXICON.get_or_init(|| Lexicon::new(include_str!("../../lexicon/moods.txt")))
}

fn usual() -> &'static MoodModel {
    static MODEL: OnceLock<MoodModel> = OnceLock::new();
    MODEL.get_or_init(|| {
        let lines = include_str!("../../lexicon/mood-lines.txt").lines().filter(|line| !line.starts_with('#'));
        MoodModel::fitted(lines.filter_map(|line| line.split_once('|')).map(|(mood, text)| (text, mood == "-")))
    })
}

/// From which score of the usual model on a message without any word of the list is unhappy.
const UNHAPPY_SCORE: f32 = 0.35;

impl Mood {
    /// The mood of a message.
    pub fn of(text: &str) -> Self {
        Self::of_plain(&plain(text), text)
    }

    /// The mood of plain text; `text` is how it was typed, for those who shout.
    pub(super) fn of_plain(plain: &str, text: &str) -> Self {
        let lexicon = lexicon();
        let found = lexicon.found(plain);
        let count = |name: &str| found.iter().filter(|one| Some(one.group) == lexicon.section(name)).count() as i32;
        let (angry, unhappy, pleased) = (count("angry"), count("unhappy"), count("pleased"));
        let weight = 2 * angry + unhappy + i32::from(shouts(text)) - pleased;
        match weight {
            // One word is too little against a plain question, such as whether an app can be uninstalled.
            2 if angry == 1 && is_question(plain) => Self::Calm,
            2.. if angry > 0 || weight > 2 => Self::Angry,
            1.. => Self::Unhappy,
            0 if usual().score_plain(plain) > UNHAPPY_SCORE => Self::Unhappy,
            0 if pleased > 0 && angry + unhappy == 0 => Self::Pleased,
            0 => Self::Calm,
            _ => Self::Pleased,
        }
    }
}

fn is_question(plain: &str) -> bool {
    plain.trim_end_matches('?').ends_with(['吗', '么']) && Act::of(plain) == Act::Question
}

/// Several marks of exclamation, or most letters of a sentence in capitals.
fn shouts(text: &str) -> bool {
    let marks = text.chars().filter(|letter| matches!(letter, '!' | '！')).count();
    let (capitals, small) = text.chars().fold((0, 0), |(capitals, small), letter| {
        (capitals + i32::from(letter.is_ascii_uppercase()), small + i32::from(letter.is_ascii_lowercase()))
    });
    marks >= 3 || capitals >= 12 && capitals > small * 3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moods_are_told() {
        for (text, mood) in [
            ("谢谢，很满意", Mood::Pleased),
            ("什么时候发货", Mood::Calm),
            ("你们太让人失望了", Mood::Unhappy),
            ("骗子公司！！！退钱", Mood::Angry),
            ("thanks for nothing, this is ridiculous", Mood::Angry),
            ("I am still waiting for my parcel", Mood::Unhappy),
            ("", Mood::Calm),
        ] {
            assert_eq!(Mood::of(text), mood, "{text}");
        }
    }
}
