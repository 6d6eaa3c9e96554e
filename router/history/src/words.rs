//! Cuts English and Chinese text into what is indexed and searched.
//!
//! Case and width are folded, and English words are stemmed. Chinese, Japanese and Korean have no spaces, so each character and each
//! pair of neighbours is a token; a search then checks that the characters stand together.

use icu_normalizer::ComposingNormalizerBorrowed;
use rust_stemmers::{Algorithm, Stemmer};
use std::collections::BTreeSet;

/// Characters on each side of a match in a snippet.
const CONTEXT: usize = 60;

/// A word's stem, or a run of characters of a script without spaces.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Term {
    Word(String),
    Run(String),
}

fn is_unspaced(letter: char) -> bool {
    matches!(letter as u32, 0x0E00..=0x0E7F | 0x3040..=0x30FF | 0x3400..=0x9FFF | 0xAC00..=0xD7AF | 0xF900..=0xFAFF | 0x2_0000..=0x3_FFFF)
}

/// The terms of a text, each with the number of characters before it.
pub(crate) fn terms(text: &str) -> Vec<(usize, Term)> {
    let letters: Vec<char> = ComposingNormalizerBorrowed::new_nfkc().normalize(text).chars().collect();
    let kind = |letter: &char| (is_unspaced(*letter), letter.is_alphanumeric() || is_unspaced(*letter));
    let (stemmer, mut place, mut found) = (Stemmer::create(Algorithm::English), 0, Vec::new());
    for run in letters.chunk_by(|a, b| kind(a) == kind(b)) {
        match kind(&run[0]) {
            (true, _) => found.push((place, Term::Run(run.iter().collect()))),
            (false, true) => {
                let word: String = run.iter().flat_map(|letter| letter.to_lowercase()).collect();
                found.push((place, Term::Word(stemmer.stem(&word).into_owned())));
            }
            (false, false) => {}
        }
        place += run.len();
    }
    found
}

impl Term {
    /// Gives `take` its tokens. A search needs single characters only for a run of one.
    fn tokens(&self, with_singles: bool, mut take: impl FnMut(&str)) {
        let text = match self {
            Self::Word(word) => return take(word),
            Self::Run(text) => text,
        };
        let bounds: Vec<usize> = text.char_indices().map(|(at, _)| at).chain([text.len()]).collect();
        bounds.windows(3).for_each(|pair| take(&text[pair[0]..pair[2]]));
        if with_singles || bounds.len() == 2 {
            bounds.windows(2).for_each(|one| take(&text[one[0]..one[1]]));
        }
    }

    /// How many characters into `found` this term stands.
    fn within(&self, found: &Self) -> Option<usize> {
        match (self, found) {
            (Self::Run(wanted), Self::Run(run)) => run.find(wanted).map(|at| run[..at].chars().count()),
            _ => (self == found).then_some(0),
        }
    }
}

/// The keyed hashes of terms, 30 bits each, as sorted decimal numbers: neither order nor frequency is kept.
pub(crate) fn hashed<'a>(key: &[u8; 32], terms: impl Iterator<Item = &'a Term>, for_index: bool) -> String {
    let mut hashes = BTreeSet::new();
    for term in terms {
        term.tokens(for_index, |token| {
            let [a, b, c, d, ..] = *blake3::keyed_hash(key, token.as_bytes()).as_bytes();
            hashes.insert(u32::from_le_bytes([a, b, c, d]) >> 2);
        });
    }
    hashes.iter().map(u32::to_string).collect::<Vec<_>>().join(" ")
}

/// If the texts together hold every wanted term: the place of the one that holds most, and its part around the first.
pub(crate) fn best_match(texts: &[String], wanted: &[Term]) -> Option<(usize, String)> {
    let (mut seen, mut best) = (vec![false; wanted.len()], None::<(usize, usize, usize)>);
    for (number, text) in texts.iter().enumerate() {
        let (found, mut places) = (terms(text), Vec::new());
        for (term, seen) in wanted.iter().zip(&mut seen) {
            let place = found.iter().find_map(|(place, found)| Some(place + term.within(found)?));
            *seen |= place.is_some();
            places.extend(place);
        }
        if places.len() > best.map_or(0, |(count, ..)| count) {
            best = places.iter().min().map(|place| (places.len(), number, *place));
        }
    }
    let (_, number, place) = best.filter(|_| !seen.contains(&false))?;
    let (letters, from) = (texts[number].chars().count(), place.saturating_sub(CONTEXT));
    let part: String = texts[number].chars().skip(from).take(3 * CONTEXT).collect();
    let dots = |is_cut| if is_cut { "…" } else { "" };
    Some((number, format!("{}{part}{}", dots(from > 0), dots(from + 3 * CONTEXT < letters))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the index has a text as a candidate, and whether the check confirms it.
    fn finds(text: &str, query: &str) -> (bool, bool) {
        let only = |text| terms(text).into_iter().map(|(_, term)| term).collect::<Vec<_>>();
        let (indexed, wanted) = (hashed(&[1; 32], only(text).iter(), true), only(query));
        let is_candidate = hashed(&[1; 32], wanted.iter(), false).split(' ').all(|hash| indexed.split(' ').any(|own| own == hash));
        (is_candidate, best_match(&[text.to_owned()], &wanted).is_some())
    }

    #[test]
    fn words_are_found_in_any_form_and_characters_only_together() {
        let text = "Refunded order Ａ-１２３４, 我要退款吗？款式不对 iPhone手机";
        for query in ["refunds", "ORDER refund", "a-1234", "退款", "退", "要退款 iphone", "手机"] {
            assert_eq!(finds(text, query), (true, true), "{query}");
        }
        for query in ["fund", "123", "款退", "refund invoice"] {
            assert_eq!(finds(text, query), (false, false), "{query}");
        }
        assert_eq!(finds(text, "退款式"), (true, false));
    }

    #[test]
    fn a_snippet_is_the_part_around_the_match_in_the_best_message() {
        let texts = ["my parcel".to_owned(), format!("{}late parcel{}", "很".repeat(100), " x".repeat(100))];
        let (number, snippet) = best_match(&texts, &[Term::Word("parcel".into()), Term::Word("late".into())]).expect("found");
        assert_eq!((number, snippet), (1, format!("…{}late parcel{} …", "很".repeat(60), " x".repeat(54))));
    }
}
