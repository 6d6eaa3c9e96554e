//! Many phrases looked for at once: the lexicons of signals, the rules of a review, the synonyms of a FAQ.
//!
//! A phrase is text, made plain like the text it is looked for in. Two marks are its whole grammar: `*` stands for anything short
//! ([`GAP_BYTES`]) between two parts, and `~` at the end of a part lets a word go on (`complain~` finds complaints, `speak~ to` speaking to). Without it words
//! are found whole, never inside others; Chinese has no such edges. Looking costs one pass over the text, however many phrases
//! there are. What a phrase means is its group, a number that belongs to whoever asked.

use super::{is_han, plain};
use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};
use std::collections::BTreeMap;
use thiserror::Error;

/// What `*` may stand for: ten Chinese characters, or thirty letters.
pub const GAP_BYTES: usize = 30;
/// Phrases of one set.
pub const PHRASES_MAX: usize = 100_000;
/// Characters of one phrase.
pub const PHRASE_CHARS_MAX: usize = 200;

/// Phrases that cannot be looked for.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PhraseError {
    /// Nothing is left of it once it is plain.
    #[error("the phrase \"{phrase}\" has an empty part; put words on both sides of each *")]
    Empty {
        /// The phrase.
        phrase: String,
    },
    /// A very long one.
    #[error("the phrase \"{start}…\" is longer than {PHRASE_CHARS_MAX} characters; shorten it")]
    Long {
        /// How it begins.
        start: String,
    },
    /// Too many.
    #[error("more than {PHRASES_MAX} phrases; remove those that contain a shorter phrase")]
    Many,
}

/// A phrase that was found, by its place in the plain text in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Found {
    /// Where it begins.
    pub start: usize,
    /// Where it ends.
    pub end: usize,
    /// Its group.
    pub group: u32,
}

#[derive(Clone, Copy, Debug)]
struct Part {
    phrase: u32,
    /// Which part of it.
    at: u16,
    /// Whether it is the last one.
    last: bool,
    /// Whether the word may go on.
    open: bool,
    group: u32,
}

/// A set of phrases.
#[derive(Clone, Debug)]
pub struct Phrases {
    automaton: AhoCorasick,
    /// The parts that each pattern of the automaton is.
    parts: Vec<Vec<Part>>,
}

impl Phrases {
    /// A set of `(group, phrase)`.
    ///
    /// # Errors
    /// [`PhraseError`].
    pub fn new<'a>(phrases: impl IntoIterator<Item = (u32, &'a str)>) -> Result<Self, PhraseError> {
        let mut patterns: BTreeMap<String, Vec<Part>> = BTreeMap::new();
        for (number, (group, phrase)) in phrases.into_iter().enumerate() {
            if number >= PHRASES_MAX {
                return Err(PhraseError::Many);
            }
            let parts = parts(phrase)?;
            let count = parts.len();
            for (at, (text, open)) in parts.into_iter().enumerate() {
                let part = Part { phrase: number as u32, at: at as u16, last: at + 1 == count, open, group };
                patterns.entry(text).or_default().push(part);
            }
        }
        let mut builder = AhoCorasick::builder();
        builder.match_kind(MatchKind::Standard);
        // The fast kind costs memory a phrase; sets of people's size can pay it.
        builder.kind((patterns.len() <= 5_000).then_some(AhoCorasickKind::DFA));
        let automaton = builder.build(patterns.keys()).map_err(|_| PhraseError::Many)?;
        Ok(Self { automaton, parts: patterns.into_values().collect() })
    }

    /// Gives every phrase in `plain` to `take`, in the order in which they end. Overlapping ones too.
    pub fn each(&self, plain: &str, mut take: impl FnMut(Found)) {
        // Ends and starts of what was found of phrases of several parts, by phrase and part.
        let mut begun: BTreeMap<(u32, u16), Vec<(usize, usize)>> = BTreeMap::new();
        for found in self.automaton.find_overlapping_iter(plain) {
            let (start, end) = (found.start(), found.end());
            for part in &self.parts[found.pattern().as_usize()] {
                if !whole(plain, start, end, part.open) {
                    continue;
                }
                let from = if part.at == 0 {
                    Some(start)
                } else {
                    let before = begun.get(&(part.phrase, part.at - 1)).map_or(&[] as &[(usize, usize)], Vec::as_slice);
                    let near = before.partition_point(|(end, _)| *end <= start).checked_sub(1).map(|near| before[near]);
                    near.filter(|(end, _)| start - end <= GAP_BYTES).map(|(_, from)| from)
                };
                let Some(from) = from else { continue };
                if part.last {
                    take(Found { start: from, end, group: part.group });
                } else {
                    begun.entry((part.phrase, part.at)).or_default().push((end, from));
                }
            }
        }
    }

    /// The groups found in `plain`, each once, in their own order.
    pub fn groups(&self, plain: &str) -> Vec<u32> {
        let mut groups = Vec::new();
        self.each(plain, |found| groups.push(found.group));
        groups.sort_unstable();
        groups.dedup();
        groups
    }

    /// `plain` with each phrase replaced by the word that `names` has for its group. Of overlapping ones the first, of those the longest.
    pub fn replaced(&self, plain: &str, names: &[String]) -> Option<String> {
        let mut found = Vec::new();
        self.each(plain, |one| found.push(one));
        if found.is_empty() {
            return None;
        }
        found.sort_unstable_by_key(|one| (one.start, std::cmp::Reverse(one.end)));
        let (mut out, mut at) = (String::with_capacity(plain.len() * 2), 0);
        for one in found.iter().filter(|one| names.get(one.group as usize).is_some()) {
            if one.start >= at {
                out.push_str(&plain[at..one.start]);
                out.push_str(&names[one.group as usize]);
                at = one.end;
            }
        }
        out.push_str(&plain[at..]);
        Some(out)
    }
}

/// Whether a phrase could stand in a set.
///
/// # Errors
/// [`PhraseError`].
pub fn check(phrase: &str) -> Result<(), PhraseError> {
    parts(phrase).map(drop)
}

/// The parts of a phrase, plain, and whether the word of each may go on.
fn parts<'a>(phrase: &'a str) -> Result<Vec<(String, bool)>, PhraseError> {
    if phrase.chars().count() > PHRASE_CHARS_MAX {
        return Err(PhraseError::Long { start: phrase.chars().take(20).collect() });
    }
    // Behind a word that may go on, the next one stands as near as behind a star.
    let parted = |part: &'a str| {
        let part = part.trim_end();
        part.is_empty().then_some(part).into_iter().chain(part.split_inclusive("~ "))
    };
    let read = |text: &str| {
        let (text, open) = text.trim_end().strip_suffix('~').map_or((text, false), |text| (text, true));
        let text = plain(text);
        if text.is_empty() { Err(PhraseError::Empty { phrase: phrase.to_owned() }) } else { Ok((text, open)) }
    };
    phrase.split('*').flat_map(parted).map(read).collect()
}

/// Whether what stands from `start` to `end` is no piece of a longer word.
fn whole(plain: &str, start: usize, end: usize, open: bool) -> bool {
    let joins = |letter: Option<char>| letter.is_some_and(|letter| letter.is_alphanumeric() && !is_han(letter));
    let inner = &plain[start..end];
    let before = joins(inner.chars().next()) && joins(plain[..start].chars().next_back());
    let after = !open && joins(inner.chars().next_back()) && joins(plain[end..].chars().next());
    !before && !after
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups(phrases: &[&str], text: &str) -> Vec<u32> {
        let set = Phrases::new(phrases.iter().enumerate().map(|(group, phrase)| (group as u32, *phrase))).expect("phrases");
        set.groups(&plain(text))
    }

    #[test]
    fn words_are_found_whole_and_parts_in_order() {
        let check = |phrase: &str, text: &str, there: bool| assert_eq!(groups(&[phrase], text) == [0], there, "{phrase} in {text}");
        check("agent", "an Agent, please", true);
        check("agent", "agents", false);
        check("agent~", "agents", true);
        check("agent", "reagent", false);
        check("人工", "我要人工agent", true);
        check("不*退款", "你们不给我退款吗", true);
        check("不*退款", "退款，不", false);
        check("不*退款", "不说了，我昨天下午在你们店里买的那件衣服想要退款", false);
        check("speak * manager", "I want to speak to your Manager!", true);
        check("speak * manager", "speakmanager", false);
        check("speak~ to * manager", "i am speaking to your manager", true);
        check("speak~ to", "speak", false);
        check("好*好", "好", false);
        check("好*好*好", "好好好", true);
    }

    #[test]
    fn a_phrase_that_says_nothing_is_refused() {
        for phrase in ["", " ", "*", "a**b", "~", "退款*"] {
            let refused = Phrases::new([(0, phrase)]).map(|_| ());
            assert!(matches!(refused, Err(PhraseError::Empty { .. })), "{phrase:?}");
        }
        let longest = "长".repeat(PHRASE_CHARS_MAX);
        assert!(Phrases::new([(0, longest.as_str())]).is_ok());
        assert!(matches!(Phrases::new([(0, format!("{longest}长").as_str())]), Err(PhraseError::Long { .. })));
        assert_eq!(Phrases::new((0..=PHRASES_MAX as u32).map(|group| (group, "a"))).map(|_| ()), Err(PhraseError::Many));
    }

    #[test]
    fn synonyms_are_replaced_once() {
        let names = ["支付".to_owned(), "优惠券".to_owned()];
        let set = Phrases::new([(0, "付款"), (0, "付"), (1, "券"), (1, "优惠券"), (0, "pay")]).expect("phrases");
        assert_eq!(set.replaced("付款时优惠券用不了", &names).as_deref(), Some("支付时优惠券用不了"));
        assert_eq!(set.replaced("paying pay", &names).as_deref(), Some("paying 支付"));
        assert_eq!(set.replaced("发货", &names), None);
    }
}
