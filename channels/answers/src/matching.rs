//! Matches a question with several FAQs: the entry that surely answers it, or the entries to choose from.

use crate::act::{Act, asks, has_question_word, opens_question};
use crate::answer::Answers;
use crate::faq::Entry;
use crate::faq::action::Action;
use crate::formula::Formula;
use crate::rank::{Meanings, best};
use crate::subject::{Subject, asks_why, content_features, denies, has_content, is_heading};
use crate::text::{is_han, plain};
use std::sync::Arc;

/// Choices that a customer is offered.
pub const CHOICES_MAX: usize = 3;
/// A choice has at least this share of the best one's score.
const CHOICE_SHARE_MIN: f64 = 0.4;
/// How far down a follow-up is looked for.
const FOLLOW_UP_ROWS: usize = 4;
/// More phrasings hardly move an entry's mean vector.
const EMBEDDED_PHRASINGS_MAX: usize = 16;
/// What opens a further matter.
const ADDITIONS: [&str; 8] = ["also", "and also", "by the way", "btw", "另外", "还有", "顺便", "对了"];
/// A question with fewer content words is no matter of its own.
const MATTER_WORDS_MIN: usize = 2;

/// An entry, with what its FAQ says about it besides.
#[derive(Clone, Copy, Debug)]
pub struct EntryRef<'a> {
    /// The entry.
    pub entry: &'a Entry,
    /// The tool or form that it starts.
    pub action: Option<&'a Action>,
}

/// What FAQs have for one question.
#[derive(Debug, Default)]
pub struct Matches<'a> {
    /// The answer, if there is a confident one.
    pub sure: Option<EntryRef<'a>>,
    /// Whether embeddings could not change `sure`.
    pub is_final: bool,
    /// Whether the text denies what its nearest entry is about, as "don't cancel my order" does. Then nothing is sure.
    pub is_denied: bool,
    /// The entries that may be meant, best first. None for an unrelated text.
    pub choices: Vec<EntryRef<'a>>,
    /// The entries that have anything in common with it, best first.
    pub nearest: Vec<EntryRef<'a>>,
    /// With embeddings: the nearest entry's cosine, and its lead.
    pub similarity: Option<(f64, f64)>,
}

struct Scored<'a> {
    found: EntryRef<'a>,
    score: f64,
    cosine: Option<f64>,
    is_related: bool,
}

impl<'a> EntryRef<'a> {
    /// Its first question, which stands for it in a list.
    pub fn title(&self) -> &'a str {
        self.entry.questions.first().map_or("", String::as_str)
    }

    /// The FNV-1a hash of its title. Ids would not do: they repeat between FAQs, and the default one is a line number.
    pub fn key(&self) -> u64 {
        self.title().bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
    }
}

/// Every entry, in order.
pub fn entries(faqs: &[Arc<Answers>]) -> impl Iterator<Item = EntryRef<'_>> {
    faqs.iter().flat_map(|answers| {
        let faq = answers.faq();
        faq.entries().iter().enumerate().map(move |(at, entry)| EntryRef { entry, action: faq.actions.get(&at) })
    })
}

fn unanswered(faqs: &[Arc<Answers>]) -> impl Iterator<Item = &String> {
    faqs.iter().flat_map(|answers| answers.faq().elsewhere())
}

/// The groups of texts whose mean vectors [`match_entries`] takes: each entry, then each question that is to stay unanswered.
pub fn entry_texts(faqs: &[Arc<Answers>]) -> Vec<Vec<String>> {
    let own = entries(faqs).map(|found| found.entry.questions.iter().take(EMBEDDED_PHRASINGS_MAX).cloned().collect::<Vec<_>>());
    own.chain(unanswered(faqs).map(|question| vec![question.clone()])).collect()
}

/// Matches a question, and keeps `rows` of the nearest entries.
pub fn match_entries<'a>(faqs: &'a [Arc<Answers>], text: &str, meanings: Option<&Meanings>, rows: usize) -> Matches<'a> {
    let (ranked, asked) = (rank(faqs, text, meanings, rows.max(CHOICES_MAX)), plain(text));
    let bare = |text: &str| text.trim_end_matches(['?', '.', '!']).to_owned();
    let is_asked = |question: &String| bare(&plain(question)) == bare(&asked);
    let replies = faqs.iter().map(|faq| (faq.ask(text), faq.held_out().is_some())).filter(|(reply, _)| reply.sure);
    let reply = replies.max_by(|a, b| a.0.confidence().total_cmp(&b.0.confidence()));
    let by_words = reply.as_ref().and_then(|(reply, _)| reply.answer());
    let by_words = by_words.and_then(|entry| entries(faqs).find(|found| std::ptr::eq(found.entry, entry)));
    let nearest: Vec<_> = ranked.iter().take(rows).map(|one| one.found).collect();
    let exact = by_words.iter().chain(&nearest).find(|found| found.entry.questions.iter().any(is_asked)).copied();
    // A classifier that was trained on many phrasings beats embeddings.
    let is_final = exact.is_some() || reply.is_some_and(|(_, is_trained)| is_trained);
    let mut matches = Matches { sure: exact.or(by_words), is_final, nearest, ..Matches::default() };
    // "Why not?" is like many questions, and about none.
    if exact.is_none() && !has_content(&asked) {
        return Matches { nearest: matches.nearest, ..Matches::default() };
    }
    let Some(first) = ranked.first() else { return matches };
    let mut is_excluded = !is_final && unanswered(faqs).any(is_asked);
    if let Some((meanings, cosine)) = meanings.zip(first.cosine).filter(|_| !is_final) {
        is_excluded |= (entries(faqs).count()..meanings.known.len()).any(|at| meanings.cosine(at) > Some(cosine));
        // A translation has the same id, and is no rival.
        let rival = ranked.iter().find(|other| other.found.entry.id != first.found.entry.id);
        let lead = first.score - rival.map_or(0.0, |rival| rival.score);
        let is_clear = cosine >= meanings.thresholds.answer_similarity && lead >= meanings.thresholds.answer_lead;
        let is_agreed = by_words.is_some_and(|found| std::ptr::eq(found.entry, first.found.entry));
        // A model finds the topic. A report of mouldy tea has the topic of "how do I store tea?", and is not answered by it.
        let is_answerable = || !is_report(text) || covers(faqs, first.found.entry, text) || takes_reports(first.found.entry);
        matches.sure = (is_agreed || is_clear && !is_excluded && by_words.is_none() && is_answerable()).then_some(first.found);
        matches.similarity = Some((cosine, lead));
    }
    // A tool or a form asks for the details itself.
    matches.sure = matches.sure.filter(|sure| is_final || sure.action.is_some() || !asks_for_more(faqs, sure.entry, text, &ranked));
    for one in ranked.iter().filter(|one| one.is_related && !is_excluded && one.score >= CHOICE_SHARE_MIN * first.score) {
        if matches.choices.len() < CHOICES_MAX && matches.choices.iter().all(|known| known.title() != one.found.title()) {
            matches.choices.push(one.found);
        }
    }
    matches.is_denied = matches.sure.or(matches.choices.first().copied()).is_some_and(|found| is_denied(text, found.entry));
    matches.sure = matches.sure.filter(|_| !matches.is_denied);
    matches
}

fn is_report(text: &str) -> bool {
    let is_one_word = text.chars().filter(|letter| is_han(*letter)).count() <= 2 && !text.trim().contains(' ');
    !asks(text) && !is_one_word || matches!(Act::of(text), Act::Complaint | Act::Danger | Act::Person | Act::Satisfied)
}

/// Whether one of its phrasings tells of something that has happened, or asks why it has.
fn takes_reports(entry: &Entry) -> bool {
    let sentences = entry.questions.iter().flat_map(|own| own.split_inclusive(['.', '?', '!', '。', '？', '！']));
    sentences.map(plain).any(|own| asks_why(&own) || is_report(&own) && !is_heading(&own))
}

/// The entry's FAQ, and what the entry is about.
fn subject_of<'a>(faqs: &'a [Arc<Answers>], entry: &Entry) -> Option<(&'a Answers, &'a Subject)> {
    faqs.iter().find_map(|faq| Some((&**faq, faq.subject_of(entry)?)))
}

/// Without order numbers and other words that have three digits or more.
pub fn without_codes(text: &str) -> String {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    let codes = words.filter(|word| word.chars().filter(char::is_ascii_digit).count() >= 3);
    codes.fold(text.to_owned(), |text, code| text.replacen(code, " ", 1))
}

/// Whether the entry's phrasings have every content word of a text, apart from an order's number.
pub fn covers(faqs: &[Arc<Answers>], entry: &Entry, text: &str) -> bool {
    let bare = without_codes(text).to_lowercase();
    let bare = ["order number", "order", "订单号", "订单"].iter().fold(bare, |text, word| text.replace(word, " "));
    subject_of(faqs, entry).is_some_and(|(faq, subject)| subject.covers(&faq.plain(&bare)))
}

/// Whether the question narrows the entry's subject to something that the entry does not speak of.
fn asks_for_more(faqs: &[Arc<Answers>], entry: &Entry, text: &str, ranked: &[Scored<'_>]) -> bool {
    let Some((faq, subject)) = subject_of(faqs, entry) else { return false };
    let text = faq.plain(&without_codes(text));
    let answer = faq.plain(&entry.answer);
    let mut rivals = ranked.iter().filter_map(|rival| faq.subject_of(rival.found.entry));
    subject.is_qualified_by(&text, &answer) || rivals.any(|rival| subject.is_joined_with(rival, &text, &answer))
}

/// The clauses of a message that raise something of their own, which `entry` does not answer. Mere background is left out.
pub fn other_matters<'t>(faqs: &[Arc<Answers>], entry: &Entry, text: &'t str) -> Vec<&'t str> {
    let Some((faq, subject)) = subject_of(faqs, entry) else { return Vec::new() };
    let mut clauses: Vec<&str> = clauses(text).filter(|clause| has_subject(clause) && Formula::of(clause).is_none()).collect();
    let answered = clauses.iter().enumerate().rev().max_by_key(|(_, clause)| (subject.words_in(&faq.plain(clause)), asks(clause)));
    if let Some((at, _)) = answered {
        clauses.remove(at);
    }
    let stands_alone = |clause: &str| {
        let plain = plain(clause);
        ADDITIONS.iter().any(|word| plain.starts_with(word))
            || matches!(Act::of(clause), Act::Complaint | Act::Danger | Act::Request)
            || faqs.iter().any(|faq| faq.ask(clause).sure)
            // "What should I do?" and "is that right?" only go on from their neighbour.
            || (has_question_word(clause) || plain.ends_with(['?', '吗'])) && content_features(&plain).1.len() >= MATTER_WORDS_MIN
    };
    clauses.retain(|clause| subject.is_missed_by(&faq.plain(clause)) && stands_alone(clause));
    clauses
}

/// For a message that no entry answers as a whole: the entry for the first of its several matters that has one.
pub fn first_matter<'a>(faqs: &'a [Arc<Answers>], text: &str) -> Option<EntryRef<'a>> {
    clauses(text).filter(|clause| asks(clause)).take(CHOICES_MAX).find_map(|clause| {
        let sure = match_entries(faqs, clause, None, 0).sure?;
        let others = other_matters(faqs, sure.entry, text);
        (!others.is_empty() && !others.contains(&clause)).then_some(sure)
    })
}

/// Each with the sign that ends it. A point or a comma inside a number or an address ends nothing.
fn clauses(text: &str) -> impl Iterator<Item = &str> {
    let mut starts = vec![0];
    for (at, sign) in text.char_indices() {
        let next = at + sign.len_utf8();
        let is_inside = text[next..].starts_with(|letter: char| letter.is_ascii_alphanumeric());
        let is_pause = sign == ' ' && text[..at].ends_with(is_han) && text[next..].starts_with(is_han);
        let is_joint = sign == ' ' && text[next..].strip_prefix("and ").is_some_and(opens_question);
        if "，。；！？\n".contains(sign) || ",.;!?".contains(sign) && !is_inside || is_pause || is_joint {
            starts.push(next);
        }
    }
    starts.push(text.len());
    (1..starts.len()).map(move |at| text[starts[at - 1]..starts[at]].trim_matches([' ', '\n', ',', '，']))
}

/// Whether a text says what it is about.
pub fn has_subject(text: &str) -> bool {
    has_content(&plain(text))
}

pub(crate) fn is_denied(text: &str, entry: &Entry) -> bool {
    denies(&plain(text), entry.questions.iter().map(|question| plain(question)))
}

/// The entry that `text` means if it goes on from `earlier`: "do I pay postage?" after "how do I return it?".
pub fn follow_up<'a>(faqs: &'a [Arc<Answers>], earlier: &str, text: &str) -> Option<EntryRef<'a>> {
    let answered = match_entries(faqs, earlier, None, 0).sure;
    let nearest = rank(faqs, &format!("{earlier} {text}"), None, FOLLOW_UP_ROWS).into_iter().map(|one| one.found);
    let mut others = nearest.filter(|one| has_subject(text) && answered.is_none_or(|answered| answered.entry.id != one.entry.id));
    others.find(|one| faqs.iter().any(|faq| faq.continues(one.entry, earlier, text).is_some_and(|shared| shared > 0)))
}

fn rank<'a>(faqs: &'a [Arc<Answers>], text: &str, meanings: Option<&Meanings>, rows: usize) -> Vec<Scored<'a>> {
    // A multilingual model cannot tell an entry from its translation, so entries in the question's script go first.
    let is_chinese = text.contains(is_han);
    let has_script = |entry: &Entry| entry.questions.iter().any(|question| question.contains(is_han) == is_chinese);
    let any_has_script = meanings.is_some() && entries(faqs).any(|found| has_script(found.entry));
    let by_words = faqs.iter().flat_map(|faq| {
        let scores = faq.word_scores(text);
        let is_on_topic = scores.known * 2 >= scores.asked;
        scores.items.into_iter().map(move |words| (words, is_on_topic))
    });
    let scored = entries(faqs).zip(by_words).enumerate().map(|(at, (found, (words, is_on_topic)))| {
        let cosine = meanings.filter(|_| !any_has_script || has_script(found.entry)).and_then(|meanings| meanings.cosine(at));
        let is_related = match meanings.zip(cosine) {
            Some((meanings, cosine)) => cosine >= meanings.thresholds.offer_similarity,
            None => is_on_topic && words.shares_word,
        };
        Scored { found, score: words.with(cosine), cosine, is_related }
    });
    best(scored.filter(|one| one.score > 0.0), rows, |one| one.score)
}
