//! The answering machine: a FAQ that answers what it is sure of, and says nothing else.
//!
//! [`Answers::new`] learns a FAQ in this process. Where entries have many ways to be asked, a linear model tells them apart; where they have
//! a few, the nearest one is looked for. Either way the machine is first tried with questions that it was kept from, and with some that
//! no FAQ answers, and speaks only above the confidence at which that went well. [`Answers::ask`] gives the answer, or none and what
//! came nearest; the same text gives the same bytes everywhere. It refuses to know who asks, and what to do with silence.
//!
//! ```
//! use tidegate_answers::{answer::Answers, faq::{Faq, Format}};
//! let text = include_bytes!("../../../examples/faq/shop.en.toml");
//! let (faq, _) = Faq::read(text, Format::Toml).unwrap();
//! let answers = Answers::new(faq);
//! assert_eq!(answers.ask("how long does my refund take?").answer().unwrap().id, "refund-time");
//! assert!(answers.ask("how long does shipping take?").answer().is_none());
//! assert!(answers.ask("who won the match last night?").answer().is_none());
//! ```

use crate::classify::{Classifier, Confusion, LABELS_MAX};
use crate::faq::{Entry, Faq};
use crate::find::{Index, evidence};
use crate::judge::{Judge, Targets};
use crate::rank::{WordIndex, WordScores};
use crate::subject::Subject;
use crate::text::phrases::Phrases;
use crate::text::plain;
use std::sync::OnceLock;

/// From how many questions an entry, on average, a model is learnt.
pub const QUESTIONS_LEARNT_MIN: usize = 8;
/// Questions times entries up to which one is: half a minute of fitting.
pub const LEARNT_MAX: usize = 6_000_000;
/// Questions that an index is tried with, at most.
const TRIALS_MAX: usize = 500;
const SYNONYMS: &str = include_str!("../lexicon/synonyms.txt");
/// Texts that no desk answers, in English and Chinese, one a line; lines that begin with # are remarks.
const ELSEWHERE: &str = include_str!("../lexicon/elsewhere.txt");

/// The machine.
#[derive(Clone, Debug)]
pub struct Answers {
    faq: Faq,
    words: Synonyms,
    index: Index,
    model: Option<Classifier>,
    judge: Judge,
    /// How alike texts of different entries usually are.
    alike: f32,
    /// Of each entry, worked out when it is first the answer.
    subjects: Vec<OnceLock<Subject>>,
    /// Whole entries, where `index` has single phrasings. It orders the uncertain ones better.
    word_index: OnceLock<WordIndex>,
}

/// An entry that may be meant.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate<'a> {
    /// The entry.
    pub entry: &'a Entry,
    /// The chance that it is what was asked; of all but the first, how much nearer than nothing it came.
    pub confidence: f64,
}

/// What the machine has to say.
#[derive(Clone, Debug, PartialEq)]
pub struct Reply<'a> {
    /// The nearest entries, best first; none where nothing has a word in common.
    pub candidates: Vec<Candidate<'a>>,
    /// Whether the first of them is the answer.
    pub sure: bool,
}

impl<'a> Reply<'a> {
    /// The answer, where the machine is sure of it.
    pub fn answer(&self) -> Option<&'a Entry> {
        self.candidates.first().filter(|_| self.sure).map(|candidate| candidate.entry)
    }

    /// The confidence in the best entry.
    pub fn confidence(&self) -> f64 {
        self.candidates.first().map_or(0.0, |candidate| candidate.confidence)
    }
}

/// Words that stand for others.
#[derive(Clone, Debug)]
pub(crate) struct Synonyms {
    phrases: Phrases,
    names: Vec<String>,
}

impl Synonyms {
    /// The file's groups, and ours below them.
    pub(crate) fn new(own: &[Vec<String>]) -> Self {
        let common = SYNONYMS.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
        let common = common.map(|line| line.split('|').map(|word| word.trim().to_owned()).collect::<Vec<_>>());
        let groups: Vec<Vec<String>> = own.iter().cloned().chain(common).collect();
        let names = groups.iter().map(|group| plain(&group[0])).collect();
        let words = groups.iter().enumerate().flat_map(|(at, group)| group.iter().map(move |word| (at as u32, word.as_str())));
        Self { phrases: Phrases::new(words).expect("a FAQ's synonyms are checked as it is read"), names }
    }

    pub(crate) fn applied(&self, text: &str) -> String {
        let plain = plain(text);
        self.phrases.replaced(&plain, &self.names).unwrap_or(plain)
    }
}

/// What a likeness is worth: fitted on the example FAQs with questions that they were not written with, and on banking77 and CLINC150 with three
/// phrasings an intent, the hardest FAQs there are (docs/internals/ai.md).
const USUAL: Judge = Judge::given([0.186, -13.356, 3.85, -1.924, 4.541], 0.76);

impl Answers {
    /// Learns a FAQ. Some milliseconds for a hundred entries, a second for ten thousand.
    pub fn new(faq: Faq) -> Self {
        let targets = Targets::default();
        let words = Synonyms::new(faq.synonyms());
        let texts: Vec<(String, u32)> = faq
            .entries()
            .iter()
            .enumerate()
            .flat_map(|(at, entry)| entry.questions.iter().map(move |question| (question, at as u32)))
            .map(|(question, at)| (words.applied(question), at))
            .collect();
        let borrowed: Vec<(&str, u32)> = texts.iter().map(|(text, at)| (text.as_str(), *at)).collect();
        let strangers: Vec<&str> = match faq.elsewhere() {
            [] => ELSEWHERE.lines().filter(|line| !line.starts_with('#')).collect(),
            own => own.iter().map(String::as_str).collect(),
        };
        let strangers: Vec<String> = strangers.into_iter().map(|text| words.applied(text)).collect();
        let index = Index::new(&borrowed);
        let entries = faq.entries().len();
        let learns = texts.len() >= entries * QUESTIONS_LEARNT_MIN
            && (2..=LABELS_MAX).contains(&entries)
            && texts.len() * entries <= LEARNT_MAX;
        let model = learns.then(|| {
            let labelled: Vec<(&str, usize)> = borrowed.iter().map(|(text, at)| (*text, *at as usize)).collect();
            let names: Vec<&str> = faq.entries().iter().map(|entry| entry.id.as_str()).collect();
            Classifier::fitted(&labelled, &names, &strangers, targets)
        });
        let alike = index.alike(&borrowed, TRIALS_MAX);
        let judge = tried(&index, alike, &strangers, targets);
        Self { faq, words, index, model, judge, alike, subjects: vec![OnceLock::new(); entries], word_index: OnceLock::new() }
    }

    pub(crate) fn faq(&self) -> &Faq {
        &self.faq
    }

    /// Builds the index that the first question would otherwise wait for.
    pub fn prepare_matching(&self) {
        self.word_index();
    }

    fn word_index(&self) -> &WordIndex {
        let texts = |entry: &Entry| entry.questions.iter().map(|question| self.words.applied(question)).collect::<Vec<_>>();
        self.word_index.get_or_init(|| WordIndex::new(self.faq.entries().iter().map(texts)))
    }

    pub(crate) fn word_scores(&self, text: &str) -> WordScores {
        self.word_index().scores(&self.words.applied(text))
    }

    /// What came of questions that a model had not learnt, where one is learnt: which entries were taken for which.
    pub fn held_out(&self) -> Option<&Confusion> {
        self.model.as_ref().map(Classifier::held_out)
    }

    /// The confidence from which on it speaks, 0 to 1.
    pub fn threshold(&self) -> f64 {
        self.model.as_ref().map_or(self.judge.threshold, Classifier::threshold)
    }

    /// Answers a question, or abstains.
    pub fn ask(&self, text: &str) -> Reply<'_> {
        let plain = self.words.applied(text);
        let Some(model) = &self.model else { return self.nearest(&plain, 3) };
        let guess = model.guess(&plain);
        let entry = &self.faq.entries()[guess.label];
        let (confidence, sure) = self.checked(guess.label, &plain, guess.confidence, guess.sure);
        Reply { candidates: vec![Candidate { entry, confidence }], sure }
    }

    fn subject(&self, entry: usize) -> &Subject {
        let questions = self.faq.entries()[entry].questions.iter();
        self.subjects[entry].get_or_init(|| Subject::new(questions.map(|question| self.words.applied(question))))
    }

    /// What the entry is about, if it is this FAQ's.
    pub(crate) fn subject_of(&self, entry: &Entry) -> Option<&Subject> {
        Some(self.subject(self.faq.entries().iter().position(|own| std::ptr::eq(own, entry))?))
    }

    /// The text as a [`Subject`] takes it: plain, and with synonyms folded.
    pub(crate) fn plain(&self, text: &str) -> String {
        self.words.applied(text)
    }

    /// If the entry is this FAQ's and has all that `text` is about: how many of its key words `earlier` has, and `text` lacks.
    pub(crate) fn continues(&self, entry: &Entry, earlier: &str, text: &str) -> Option<usize> {
        let subject = self.subject_of(entry)?;
        let text = self.words.applied(text);
        let both = format!("{},{text}", self.words.applied(earlier));
        subject.covers(&text).then(|| subject.key_words_in(&both) - subject.key_words_in(&text))
    }

    /// Confidence in an entry, and whether it is the answer. A near miss stays a candidate, well below the threshold.
    fn checked(&self, entry: usize, plain: &str, confidence: f64, sure: bool) -> (f64, bool) {
        if sure && self.subject(entry).is_missed_by(plain) {
            return (confidence.min(self.threshold()) / 2.0, false);
        }
        (confidence, sure)
    }

    /// The entries nearest to a text, for a person who answers: more of them, and no promise.
    pub fn suggest(&self, text: &str, rows: usize) -> Vec<Candidate<'_>> {
        self.nearest(&self.words.applied(text), rows).candidates
    }

    fn nearest(&self, plain: &str, rows: usize) -> Reply<'_> {
        let (near, unseen) = self.index.nearest(plain, rows.max(2));
        let confidence = self.judge.confidence(&evidence(&near, unseen, self.alike));
        let checked =
            |near: &crate::find::Near| self.checked(near.meaning as usize, plain, confidence, confidence >= self.judge.threshold);
        let (confidence, sure) = near.first().map_or((confidence, false), checked);
        let best = near.first().map_or(1.0, |near| f64::from(near.score).max(f64::MIN_POSITIVE));
        let candidate = |near: &crate::find::Near| Candidate {
            entry: &self.faq.entries()[near.meaning as usize],
            confidence: confidence * f64::from(near.score) / best,
        };
        Reply { candidates: near.iter().take(rows).map(candidate).collect(), sure }
    }
}

/// The usual judge, made stricter for a FAQ that seems to answer what no FAQ answers.
fn tried(index: &Index, alike: f32, strangers: &[String], targets: Targets) -> Judge {
    let tempted = strangers.iter().map(|text| {
        let (near, unseen) = index.nearest(text, 2);
        USUAL.confidence(&evidence(&near, unseen, alike))
    });
    let mut tempted: Vec<f64> = tempted.collect();
    tempted.sort_by(|a, b| b.total_cmp(a));
    let allowed = (tempted.len() as f64 * targets.strangers_max) as usize;
    USUAL.stricter(tempted.get(allowed).map_or(0.0, |least| least + 1e-9))
}
