//! Intents: which of the known meanings a text has, how sure that is, and whether it is none of them.
//!
//! [`Classifier::fitted`] takes labelled texts, in any language and as many as there are. It first learns from four fifths of them,
//! is tried on the last fifth and on texts that are none of the labels', and so learns how far to trust itself; then it learns from
//! all. [`Classifier::held_out`] tells what the trial gave, label by label. It refuses to know what an intent leads to.

use crate::judge::{Evidence, Judge, Outcome, Targets, Trial};
use crate::linear::{Alike, Linear};
use std::collections::BTreeMap;

/// Texts of a classifier, at most.
pub const TEXTS_MAX: usize = 1_000_000;
/// Labels of a classifier, at most.
pub const LABELS_MAX: usize = 2_000;

/// A text's best meaning.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Guess {
    /// The number of its label.
    pub label: usize,
    /// The chance that it is right.
    pub confidence: f64,
    /// Whether that is enough; without it the text counts as out of scope.
    pub sure: bool,
}

/// What labels were given for which, in a trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Confusion {
    /// Of the label (first) how many texts were taken for which (second); abstentions stand under none.
    pub counts: BTreeMap<(String, Option<String>), u64>,
}

impl Confusion {
    /// Notes one text.
    pub fn note(&mut self, label: &str, taken_for: Option<&str>) {
        *self.counts.entry((label.to_owned(), taken_for.map(str::to_owned))).or_default() += 1;
    }

    /// Answered, right and all texts.
    pub fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        for ((label, taken_for), count) in &self.counts {
            totals.texts += count;
            totals.answered += if taken_for.is_some() { *count } else { 0 };
            totals.right += if taken_for.as_ref() == Some(label) { *count } else { 0 };
        }
        totals
    }

    /// The pairs most often confused, most first.
    pub fn worst(&self, rows: usize) -> Vec<(&str, &str, u64)> {
        let wrong = self.counts.iter().filter_map(|((label, taken_for), count)| {
            let taken_for = taken_for.as_deref().filter(|taken_for| taken_for != label)?;
            Some((label.as_str(), taken_for, *count))
        });
        let mut wrong: Vec<_> = wrong.collect();
        wrong.sort_by_key(|(_, _, count)| std::cmp::Reverse(*count));
        wrong.truncate(rows);
        wrong
    }
}

/// Counts of a trial.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// All.
    pub texts: u64,
    /// Those that got a label.
    pub answered: u64,
    /// Those that got the right one.
    pub right: u64,
}

/// The fitted classifier.
#[derive(Clone, Debug)]
pub struct Classifier {
    model: Linear,
    judge: Judge,
    held_out: Confusion,
}

/// Weights for too few texts to be tried with: fitted on slices of banking77 and CLINC150 (docs/internals/ai.md).
const UNTRIED: Judge = Judge::given([-1.0, 3.0, 3.0, -1.0, 0.0], 0.85);

impl Classifier {
    /// Learns from plain texts, each with the number of its label; `elsewhere` are plain texts that are none of the labels'.
    ///
    /// # Panics
    /// With less than two labels, more than [`LABELS_MAX`] or [`TEXTS_MAX`], or a text whose label is none of them.
    pub fn fitted(texts: &[(&str, usize)], labels: &[&str], elsewhere: &[String], targets: Targets) -> Self {
        assert!(
            (2..=LABELS_MAX).contains(&labels.len()) && texts.len() <= TEXTS_MAX,
            "a choice has two labels or more, and a limit"
        );
        let (judge, held_out) = tried(texts, labels, elsewhere, targets);
        let model = Linear::fitted(texts, labels.len(), Alike::Texts);
        Self { model, judge: judge.unwrap_or(UNTRIED), held_out }
    }

    /// The confidence from which on a guess counts, 0 to 1.
    pub const fn threshold(&self) -> f64 {
        self.judge.threshold
    }

    /// What the trial gave: texts that the model had not learnt, by label and by what they were taken for.
    pub fn held_out(&self) -> &Confusion {
        &self.held_out
    }

    /// The best meaning of a plain text. O(pieces × labels).
    pub fn guess(&self, plain: &str) -> Guess {
        let (label, evidence) = judged(&self.model, plain, &mut Vec::new());
        let confidence = self.judge.confidence(&evidence);
        Guess { label, confidence, sure: confidence >= self.judge.threshold }
    }
}

/// The best class and what speaks for it.
fn judged(model: &Linear, plain: &str, scores: &mut Vec<f32>) -> (usize, Evidence) {
    let unseen = f64::from(model.scores(plain, scores));
    let (mut best, mut top, mut next) = (0, f32::NEG_INFINITY, f32::NEG_INFINITY);
    for (class, score) in scores.iter().enumerate() {
        if *score > top {
            (best, next, top) = (class, top, *score);
        } else if *score > next {
            next = *score;
        }
    }
    (best, Evidence { top: f64::from(top), margin: f64::from(top - next), unseen, ahead: 0.0 })
}

/// Every so many texts of a label are kept for the trial.
const KEPT: usize = 5;

fn tried(texts: &[(&str, usize)], labels: &[&str], elsewhere: &[String], targets: Targets) -> (Option<Judge>, Confusion) {
    let mut of_label = vec![0_usize; labels.len()];
    let (mut learnt, mut kept) = (Vec::new(), Vec::new());
    for (text, label) in texts {
        of_label[*label] += 1;
        if of_label[*label].is_multiple_of(KEPT) { kept.push((*text, *label)) } else { learnt.push((*text, *label)) }
    }
    if learnt.is_empty() || kept.is_empty() {
        return (None, Confusion::default());
    }
    let model = Linear::fitted(&learnt, labels.len(), Alike::Texts);
    let mut scores = Vec::new();
    let mut trials: Vec<(Trial, usize, usize)> = Vec::with_capacity(kept.len());
    for (text, label) in kept {
        let (taken_for, evidence) = judged(&model, text, &mut scores);
        let outcome = if taken_for == label { Outcome::Right } else { Outcome::Wrong };
        trials.push((Trial { evidence, outcome }, label, taken_for));
    }
    let strangers =
        elsewhere.iter().map(|text| Trial { evidence: judged(&model, text, &mut scores).1, outcome: Outcome::Stranger });
    let all: Vec<Trial> = trials.iter().map(|(trial, ..)| *trial).chain(strangers).collect();
    let judge = Judge::fitted(&all, targets);
    let used = judge.unwrap_or(UNTRIED);
    let mut confusion = Confusion::default();
    for (trial, label, taken_for) in &trials {
        let sure = used.confidence(&trial.evidence) >= used.threshold;
        confusion.note(labels[*label], sure.then(|| labels[*taken_for]));
    }
    (judge, confusion)
}
