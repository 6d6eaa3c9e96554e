//! Near misses: questions that are worded like an entry and ask about something else.
//!
//! In a small FAQ, "how long does … take" is as rare as "refund", so similarity alone takes "how long does shipping take?" for "how long
//! does a refund take?". A [`Subject`] compares only the content words: stems in English, characters in Chinese.

use crate::answer::QUESTIONS_LEARNT_MIN;
use crate::text::features::{Feature, of_pair, of_stem};
use crate::text::is_han;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

static FUNCTION_WORDS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    include_str!("../lexicon/function-words.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(str::split_whitespace)
        .collect()
});
/// Function words that are left out, so that a greeting does not hide that two texts are worded alike.
const COURTESIES: [&str; 10] = ["hi", "hello", "hey", "please", "thanks", "请问", "你好", "您好", "谢谢", "亲"];
/// What denies the next content word. Inability is left out: "I cannot track it" still asks how to.
const DENIALS: [&str; 21] = [
    "not", "no", "never", "don't", "dont", "doesn't", "didn't", "isn't", "wasn't", "hasn't", "haven't", "didnt", "wasnt", "isnt",
    "不", "不用", "不必", "无需", "没", "别", "未",
];
/// Chinese words in which one of those denies nothing.
const NOT_DENIALS: [&str; 11] = ["要不", "不能", "不了", "不会", "不到", "不知道", "不好意思", "别的", "别人", "区别", "特别"];
/// What has not happened so far, in the perfect tense.
const NOT_YET: [&str; 3] = ["hasn't", "has not", "还没"];
/// Characters of the longest Chinese function word.
const FUNCTION_CHARS_MAX: usize = 3;
/// Percent of an entry's key words that a question about something unknown must lack to be a near miss.
const LACKING_PERCENT: usize = 30;
/// More words beside a subject are background, and no qualifier.
const QUALIFIER_WORDS_MAX: usize = 2;

/// A stem cut to six letters, or one Chinese character.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Word {
    stem: [char; 6],
    is_content: bool,
}

/// What one entry's questions are about.
#[derive(Clone, Debug)]
pub(crate) struct Subject {
    phrasings: Vec<Vec<Word>>,
    /// Content words of any phrasing.
    known: BTreeSet<Word>,
    /// Content words of more than half of them.
    key: Vec<Word>,
}

impl Subject {
    /// From an entry's questions as plain text.
    pub(crate) fn new(questions: impl Iterator<Item = String>) -> Self {
        let phrasings: Vec<Vec<Word>> = questions.map(|question| words(&question)).collect();
        let mut counts = BTreeMap::<Word, usize>::new();
        for word in phrasings.iter().flat_map(|phrasing| content(phrasing).collect::<BTreeSet<_>>()) {
            *counts.entry(word).or_default() += 1;
        }
        let key = counts.iter().filter(|(_, count)| **count * 2 > phrasings.len()).map(|(word, _)| *word).collect();
        Self { phrasings, known: counts.into_keys().collect(), key }
    }

    /// Whether a question in plain text is about something else.
    pub(crate) fn is_missed_by(&self, plain: &str) -> bool {
        let question = words(plain);
        let asked: BTreeSet<Word> = content(&question).collect();
        if asked.is_subset(&self.known) {
            return false;
        }
        if asked.is_disjoint(&self.known) {
            return true;
        }
        let is_covered =
            |phrasing: &Vec<Word>| content(phrasing).next().is_some() && content(phrasing).all(|word| asked.contains(&word));
        let lacking = self.key.iter().filter(|word| !asked.contains(word)).count();
        if (lacking == 0 && !self.key.is_empty()) || self.phrasings.iter().any(is_covered) {
            return false;
        }
        // Among many phrasings, some differ from a good question only by a name or a place.
        let has_few = self.phrasings.len() < QUESTIONS_LEARNT_MIN;
        (lacking > 0 && lacking * 100 >= self.key.len() * LACKING_PERCENT)
            || (has_few && self.phrasings.iter().any(|phrasing| self.is_substitution(&question, phrasing)))
    }

    /// Whether the phrasings have every content word of a plain text.
    pub(crate) fn covers(&self, plain: &str) -> bool {
        content(&words(plain)).all(|word| self.known.contains(&word))
    }

    /// Whether a plain text narrows a phrasing by a word that neither the phrasings nor the answer have: "express shipping",
    /// "shipping to Canada", or "return a fish" for "return a tank".
    pub(crate) fn is_qualified_by(&self, plain: &str, answer: &str) -> bool {
        let answer = words(answer);
        let is_new = |word: &Word| word.is_content && !self.known.contains(word) && !answer.contains(word);
        let is_inserted = |question: &[Word], phrasing: &[Word]| {
            let head = question.iter().zip(phrasing).take_while(|(a, b)| a == b).count();
            question[head..].strip_suffix(&phrasing[head..]).is_some_and(|added| {
                phrasing.get(head).is_none_or(|word| word.is_content)
                    && added.last().is_some_and(|word| word.is_content)
                    && added.iter().any(is_new)
                    && content(added).count() <= QUALIFIER_WORDS_MAX
            })
        };
        // In Chinese a qualifier joins its subject, and has two characters at least.
        let is_compound =
            |three: &[Word]| is_han(three[2].stem[0]) && self.key.contains(&three[2]) && three[..2].iter().all(is_new);
        clauses(plain).any(|question| {
            let has_subject = !self.key.is_empty() && self.key.iter().all(|word| question.contains(word));
            let is_replaced =
                |phrasing: &[Word]| has_subject && question.iter().any(is_new) && self.is_substitution(&question, phrasing);
            has_subject && question.windows(3).any(is_compound)
                || self.phrasings.iter().any(|phrasing| is_inserted(&question, phrasing) || is_replaced(phrasing))
        })
    }

    /// Whether a clause that is about this subject also names a rival's, as "postage for a return" does.
    pub(crate) fn is_joined_with(&self, rival: &Self, plain: &str, answer: &str) -> bool {
        let answer = words(answer);
        let is_new = |word: &Word| !self.known.contains(word) && !answer.contains(word);
        let names_rival = |clause: &[Word]| rival.key.iter().all(|word| clause.contains(word)) && rival.key.iter().any(is_new);
        clauses(plain).any(|clause| names_rival(&clause) && content(&clause).any(|word| self.key.contains(&word)))
    }

    /// How many content words of a plain text the phrasings have.
    pub(crate) fn words_in(&self, plain: &str) -> usize {
        content(&words(plain)).filter(|word| self.known.contains(word)).count()
    }

    /// How many content words of a plain text are among the key words.
    pub(crate) fn key_words_in(&self, plain: &str) -> usize {
        let words: BTreeSet<Word> = content(&words(plain)).collect();
        self.key.iter().filter(|word| words.contains(word)).count()
    }

    /// Whether the question is the phrasing with one part, at most half of it, replaced by something that the entry never mentions.
    fn is_substitution(&self, question: &[Word], phrasing: &[Word]) -> bool {
        let head = question.iter().zip(phrasing).take_while(|(a, b)| a == b).count();
        let (new, old) = (&question[head..], &phrasing[head..]);
        let tail = new.iter().rev().zip(old.iter().rev()).take_while(|(a, b)| a == b).count();
        let (new, old) = (&new[..new.len() - tail], &old[..old.len() - tail]);
        (head + tail) * 2 >= phrasing.len()
            && content(new).any(|word| !self.known.contains(&word))
            && content(old).any(|word| !question.contains(&word))
            && !content(old).any(|word| new.contains(&word))
    }
}

/// The content words of a plain text; and its whole words, which in Chinese are pairs of content characters.
pub(crate) fn content_features(plain: &str) -> (BTreeSet<Feature>, Vec<Feature>) {
    let words = words(plain);
    let pairs = words.windows(2).filter(|pair| pair.iter().all(|word| word.is_content && is_han(word.stem[0])));
    let whole = content(&words).filter(|word| !is_han(word.stem[0])).map(|word| of_stem(&word.stem));
    let whole = whole.chain(pairs.map(|pair| of_pair([pair[0].stem[0], pair[1].stem[0]]))).collect();
    (content(&words).map(|word| of_stem(&word.stem)).collect(), whole)
}

/// Whether the question denies something that the phrasings are about, and that none of them denies. All are plain texts.
pub(crate) fn denies(question: &str, phrasings: impl Iterator<Item = String>) -> bool {
    let mut denied = denied_words(question);
    let mut known = BTreeSet::new();
    for phrasing in phrasings.take(if denied.is_empty() { 0 } else { usize::MAX }) {
        denied = &denied - &denied_words(&phrasing);
        known.extend(content(&words(&phrasing)));
    }
    !denied.is_disjoint(&known)
}

/// Whether a plain text asks for a reason.
pub(crate) fn asks_why(plain: &str) -> bool {
    plain.split(|letter: char| !letter.is_ascii_alphabetic()).any(|word| word == "why") || plain.contains("为什么")
}

/// The first content word after each denial, within its clause. "Why has it not come?" and "it has not come yet" wish that it had.
fn denied_words(plain: &str) -> BTreeSet<Word> {
    let text = NOT_DENIALS.iter().fold(plain.to_owned(), |text, word| text.replace(word, ","));
    let is_in_word = |letter: Option<char>| letter.is_some_and(|letter| letter.is_ascii_alphanumeric() || letter == '\'');
    let mut denied = BTreeSet::new();
    let is_wish = |clause: &str| asks_why(clause) || NOT_YET.iter().any(|words| clause.contains(words));
    for clause in text.split([',', '.', ';', '!', '?']).filter(|clause| !is_wish(clause)) {
        for (at, denial) in DENIALS.iter().flat_map(|denial| clause.match_indices(denial)) {
            let before = clause[..at].chars().next_back();
            let rest = &clause[at + denial.len()..];
            let after = rest.chars().next();
            // 要不要 and 有没有 ask.
            let is_denial = if denial.is_ascii() { !is_in_word(before) && !is_in_word(after) } else { before != after };
            denied.extend(content(&words(rest)).next().filter(|_| is_denial));
        }
    }
    denied
}

/// Whether a plain text has a content word.
pub(crate) fn has_content(plain: &str) -> bool {
    content(&words(plain)).next().is_some()
}

/// Whether a plain text only names a subject, as "return policy" does.
pub(crate) fn is_heading(plain: &str) -> bool {
    words(plain).iter().all(|word| word.is_content)
}

fn clauses(plain: &str) -> impl Iterator<Item = Vec<Word>> {
    plain.split([',', '.', ';', '!', '?']).map(words)
}

fn content(words: &[Word]) -> impl Iterator<Item = Word> {
    words.iter().copied().filter(|word| word.is_content)
}

fn words(plain: &str) -> Vec<Word> {
    let in_word = |letter: char| (letter.is_alphanumeric() && !is_han(letter)) || letter == '\'';
    let (mut words, mut rest) = (Vec::new(), plain);
    while let Some(first) = rest.chars().next() {
        let (mut length, before) = (first.len_utf8(), words.len());
        if is_han(first) {
            let ends = rest.char_indices().take(FUNCTION_CHARS_MAX).map(|(at, letter)| at + letter.len_utf8());
            let function = ends.filter(|end| FUNCTION_WORDS.contains(&rest[..*end])).last();
            length = function.unwrap_or(length);
            words.extend(rest[..length].chars().map(|letter| Word { stem: [letter; 6], is_content: function.is_none() }));
        } else if in_word(first) {
            length = rest.find(|letter| !in_word(letter)).unwrap_or(rest.len());
            let word = &rest[..length];
            let mut letters = stem(word).chars();
            words.push(Word { stem: [(); 6].map(|()| letters.next().unwrap_or(' ')), is_content: !FUNCTION_WORDS.contains(word) });
        }
        if COURTESIES.contains(&&rest[..length]) {
            words.truncate(before);
        }
        rest = &rest[length..];
    }
    words
}

/// An English word without its inflection: ship, ships and shipped are one.
fn stem(word: &str) -> &str {
    let bare = ["'s", "ing", "ed", "s"].iter().find_map(|ending| word.strip_suffix(ending).filter(|bare| bare.len() >= 3));
    let word = bare.unwrap_or(word);
    match word.as_bytes() {
        [_, _, .., before, last] if last.is_ascii_alphabetic() && (*last == b'e' || last == before) => &word[..word.len() - 1],
        _ => word,
    }
}
