//! Cuts English and Chinese text into what is indexed and searched: a [`Text`] holds terms, and a [`Query`] asks for them.
//!
//! Case and width are ignored, and English words are stemmed. Chinese, Japanese and Korean have no spaces, so each character and each
//! pair of neighbours is a token; a search then checks that the characters stand together. Numbers and codes are matched without
//! their separators, by every four characters that include a digit.
//!
//! A word counts both as it is spelled and folded, without accents and in simplified characters. Earlier releases indexed only the
//! first, so a query always has it as one alternative.

use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use rust_stemmers::{Algorithm, Stemmer};
use std::collections::{BTreeSet, HashMap};
use std::ops::RangeInclusive;
use std::sync::LazyLock;
use tidegate_model::CustomerId;

/// Characters on each side of a match in a snippet.
const CONTEXT: usize = 60;
/// The shortest part of a number or code that is found.
const CODE_MIN: usize = 4;
/// The most separators in a row within a code, as in `) - `.
const GAP_MAX: usize = 4;
/// A shorter number is not taken for a telephone's.
const PHONE_DIGITS_MIN: usize = 9;
/// The lengths at which a number without a plus sign may begin with a country code.
const INTERNATIONAL_DIGITS: RangeInclusive<usize> = 11..=15;
const APOSTROPHES: [char; 2] = ['\'', '\u{2019}'];
/// What follows the apostrophe of an English contraction: "we'll" is not "well".
const CONTRACTIONS: [&str; 7] = ["s", "t", "d", "m", "ll", "re", "ve"];
/// The country calling codes of two digits. 1 and 7 have one digit, and all others three.
const TWO_DIGIT_COUNTRIES: &str = "20 27 30 31 32 33 34 36 39 40 41 43 44 45 46 47 48 49 51 52 53 54 55 56 57 58 \
                                   60 61 62 63 64 65 66 81 82 84 86 90 91 92 93 94 95 98";

static SIMPLIFIED: LazyLock<HashMap<char, char>> = LazyLock::new(|| tidegate_model::chinese::chinese_variants().collect());

/// Keyed hashes of tokens, 30 bits each. Neither order nor frequency is kept.
pub(crate) type Hashes = BTreeSet<u32>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Term {
    /// A word's stem.
    Word(String),
    /// Characters of a script without spaces.
    Run(String),
    /// ASCII letters and digits without their separators.
    Code(String),
}

/// A text that is ready to be indexed or matched. Places count characters.
pub(crate) struct Text {
    terms: Vec<(usize, Term)>,
    codes: Codes,
}

/// A text's ASCII letters and digits in lower case, with a space wherever more than separators stood between them.
struct Codes {
    squeezed: String,
    /// The place in the text of each byte.
    places: Vec<usize>,
}

/// What was typed. Every clause must hold, and a clause holds if all terms of one of its alternatives occur.
#[derive(Debug, Default)]
pub(crate) struct Query {
    pub clauses: Vec<Vec<Vec<Term>>>,
}

/// Asks for parts of short texts, such as a name and its numbers, without an index.
pub struct PartQuery {
    /// Folded. All must occur, in any order.
    parts: Vec<String>,
    /// If it is a number: its forms without separators and prefixes. One of them is enough.
    numbers: Vec<Term>,
}

impl PartQuery {
    /// From what was typed.
    pub fn new(text: &str) -> Self {
        let letters = normalised(text);
        let numbers = if is_number(&letters) { codes(&letters).collect() } else { Vec::new() };
        Self { parts: folded(text).split_whitespace().map(str::to_owned).collect(), numbers }
    }

    /// Whether these texts together meet it.
    pub fn matches(&self, texts: impl Iterator<Item = String>) -> bool {
        let all = folded(&texts.collect::<Vec<_>>().join("\n"));
        self.parts.iter().all(|part| all.contains(part))
            || self.numbers.iter().any(|number| matches!(number, Term::Code(digits) if all.contains(digits)))
    }
}

impl Term {
    /// The sender of an e-mail as one term, which no word can equal.
    pub(crate) fn sender(sender: CustomerId) -> Self {
        Self::Word(format!("@{:016x}", sender.0))
    }

    /// A whole reference as one term, which no word can equal.
    pub(crate) fn reference(reference: &str) -> Self {
        Self::Word(format!("={reference}"))
    }

    fn of(word: &[char], is_folded: bool) -> Self {
        if is_unspaced(word[0]) {
            return Self::Run(word.iter().map(|letter| SIMPLIFIED.get(letter).filter(|_| is_folded).unwrap_or(letter)).collect());
        }
        let lower: String = word.iter().flat_map(|letter| letter.to_lowercase()).collect();
        let lower = if is_folded && !lower.is_ascii() { without_accents(&lower) } else { lower };
        Self::Word(Stemmer::create(Algorithm::English).stem(&lower).into_owned())
    }

    /// Adds the hashes of its tokens. A search needs single characters only for a run of one.
    pub(crate) fn hash(&self, key: &[u8; 32], with_singles: bool, hashes: &mut Hashes) {
        match self {
            Self::Word(word) => _ = hashes.insert(hash(key, word.as_bytes())),
            Self::Code(code) => hash_codes(key, code, hashes),
            Self::Run(text) => {
                let bounds: Vec<usize> = text.char_indices().map(|(at, _)| at).chain([text.len()]).collect();
                let mut add = |from: usize, to: usize| _ = hashes.insert(hash(key, &text.as_bytes()[from..to]));
                bounds.windows(3).for_each(|pair| add(pair[0], pair[2]));
                if with_singles || bounds.len() == 2 {
                    bounds.windows(2).for_each(|one| add(one[0], one[1]));
                }
            }
        }
    }
}

impl Codes {
    fn of(letters: &[char]) -> Self {
        let (mut codes, mut gap) = (Self { squeezed: String::new(), places: Vec::new() }, 0);
        for (place, letter) in letters.iter().enumerate() {
            if !letter.is_ascii_alphanumeric() {
                let is_separator = " -_./,()+#".contains(*letter) || matches!(letter, '\u{2010}'..='\u{2015}' | '\u{2212}');
                gap += if is_separator { 1 } else { GAP_MAX + 1 };
                continue;
            }
            if std::mem::take(&mut gap) > GAP_MAX && !codes.places.is_empty() {
                codes.squeezed.push(' ');
                codes.places.push(place);
            }
            codes.squeezed.push(letter.to_ascii_lowercase());
            codes.places.push(place);
        }
        codes
    }
}

impl Text {
    pub(crate) fn new(text: &str) -> Self {
        let (letters, mut terms) = (normalised(text), Vec::new());
        for (place, word) in words(&letters) {
            let spelled = Term::of(word, false);
            if !word.iter().all(char::is_ascii) {
                terms.extend(Some(Term::of(word, true)).filter(|folded| *folded != spelled).map(|folded| (place, folded)));
            }
            terms.push((place, spelled));
            // So that "PO 1234" finds "PO1234".
            if let Some(digit @ 2..) = word.iter().position(char::is_ascii_digit) {
                terms.push((place, Term::of(&word[..digit], true)));
            }
        }
        if letters.iter().any(|letter| APOSTROPHES.contains(letter)) {
            let joined = joined_words(&letters).into_iter().filter(|(place, word)| !letters[*place..].starts_with(word));
            terms.extend(joined.map(|(place, word)| (place, Term::of(&word, true))));
        }
        Self { terms, codes: Codes::of(&letters) }
    }

    pub(crate) fn hash(&self, key: &[u8; 32], hashes: &mut Hashes) {
        self.terms.iter().for_each(|(_, term)| term.hash(key, true, hashes));
        hash_codes(key, &self.codes.squeezed, hashes);
    }

    /// The place at which a term first stands.
    fn find(&self, wanted: &Term) -> Option<usize> {
        if let Term::Code(code) = wanted {
            return self.codes.squeezed.find(code).map(|at| self.codes.places[at]);
        }
        self.terms.iter().find_map(|(place, found)| match (wanted, found) {
            (Term::Run(wanted), Term::Run(run)) => run.find(wanted).map(|at| place + run[..at].chars().count()),
            _ => (wanted == found).then_some(*place),
        })
    }
}

impl Query {
    pub(crate) fn new(text: &str) -> Self {
        let letters = normalised(text);
        let kind = |letter: &char| (letter.is_whitespace(), is_unspaced(*letter));
        let pieces: Vec<&[char]> =
            letters.chunk_by(|a, b| kind(a) == kind(b)).filter(|piece| words(piece).next().is_some()).collect();
        // Neighbouring groups of digits may be one number.
        let clauses = pieces.chunk_by(|a, b| is_number(a) && is_number(b)).map(|group| {
            let terms = |piece: &[char], is_folded| words(piece).map(|(_, word)| Term::of(word, is_folded)).collect::<Vec<_>>();
            let whole = group.join(&' ');
            let apart = group.iter().flat_map(|piece| code(piece).map_or_else(|| terms(piece, true), |code| vec![code])).collect();
            let joined = joined_words(&whole).iter().map(|(_, word)| Term::of(word, true)).collect();
            let mut alternatives = vec![terms(&whole, false), terms(&whole, true), apart, joined];
            alternatives.extend(codes(&whole).map(|code| vec![code]));
            alternatives.sort_unstable();
            alternatives.dedup();
            alternatives
        });
        Self { clauses: clauses.collect() }
    }

    /// If the texts together meet every clause: the number that came with the one that meets most, and its part around the first match.
    pub(crate) fn best_match(&self, texts: &[(u32, String)]) -> Option<(u32, String)> {
        let ready: Vec<Text> = texts.iter().map(|(_, text)| Text::new(text)).collect();
        let mut places = vec![Vec::new(); texts.len()];
        for clause in &self.clauses {
            let occurs = |term: &Term| ready.iter().any(|text| text.find(term).is_some());
            let terms = clause.iter().filter(|terms| terms.iter().all(occurs)).min_by_key(|terms| terms.len())?;
            for (text, places) in ready.iter().zip(&mut places) {
                places.extend(terms.iter().filter_map(|term| text.find(term)));
            }
        }
        let (places, (number, text)) = places.iter().zip(texts).min_by_key(|(places, _)| std::cmp::Reverse(places.len()))?;
        let from = places.iter().min()?.saturating_sub(CONTEXT);
        let part: String = text.chars().skip(from).take(3 * CONTEXT).collect();
        let dots = |is_cut| if is_cut { "…" } else { "" };
        Some((*number, format!("{}{part}{}", dots(from > 0), dots(from + 3 * CONTEXT < text.chars().count()))))
    }
}

/// Hashes as the database takes them: sorted decimal numbers.
pub(crate) fn hashes_text(hashes: &Hashes) -> String {
    hashes.iter().map(u32::to_string).collect::<Vec<_>>().join(" ")
}

/// The hashes that the index has of any contact with all these terms.
pub(crate) fn wanted_hashes(key: &[u8; 32], terms: &[Term]) -> Hashes {
    let mut hashes = Hashes::new();
    terms.iter().for_each(|term| term.hash(key, false, &mut hashes));
    hashes
}

fn hash(key: &[u8; 32], token: &[u8]) -> u32 {
    let [a, b, c, d, ..] = *blake3::keyed_hash(key, token).as_bytes();
    u32::from_le_bytes([a, b, c, d]) >> 2
}

fn hash_codes(key: &[u8; 32], squeezed: &str, hashes: &mut Hashes) {
    let parts = squeezed.as_bytes().windows(CODE_MIN).filter(|part| part.iter().any(u8::is_ascii_digit) && !part.contains(&b' '));
    hashes.extend(parts.map(|part| hash(key, &[b"#".as_slice(), part].concat())));
}

fn is_unspaced(letter: char) -> bool {
    matches!(letter as u32, 0x0E00..=0x0E7F | 0x3040..=0x30FF | 0x3400..=0x9FFF | 0xAC00..=0xD7AF | 0xF900..=0xFAFF | 0x2_0000..=0x3_FFFF)
}

fn is_number(piece: &[char]) -> bool {
    !piece.iter().any(|letter| letter.is_alphabetic() || is_unspaced(*letter))
}

fn normalised(text: &str) -> Vec<char> {
    ComposingNormalizerBorrowed::new_nfkc().normalize(text).chars().collect()
}

/// The words and runs of a text, each with its place.
fn words(letters: &[char]) -> impl Iterator<Item = (usize, &[char])> {
    let kind = |letter: &char| (is_unspaced(*letter), letter.is_alphanumeric() || is_unspaced(*letter));
    let mut next = 0;
    letters.chunk_by(move |a, b| kind(a) == kind(b)).filter_map(move |run| {
        next += run.len();
        kind(&run[0]).1.then_some((next - run.len(), run))
    })
}

/// As [`words`], but the parts of a name such as O'Brien or Xi'an are one word.
fn joined_words(letters: &[char]) -> Vec<(usize, Vec<char>)> {
    let (mut joined, mut end) = (Vec::<(usize, Vec<char>)>::new(), 0);
    for (place, word) in words(letters) {
        let is_contraction = || CONTRACTIONS.iter().any(|ending| ending.chars().eq(word.iter().map(char::to_ascii_lowercase)));
        let continues = place == end + 1 && APOSTROPHES.contains(&letters[end]) && !is_unspaced(word[0]) && !is_contraction();
        match joined.last_mut().filter(|(_, last)| continues && !is_unspaced(last[0])) {
            Some((_, last)) => last.extend(word),
            None => joined.push((place, word.to_vec())),
        }
        end = place + word.len();
    }
    joined
}

/// A text in lower case and simplified characters, without accents and apostrophes.
fn folded(text: &str) -> String {
    let letters = normalised(text).into_iter().filter(|letter| !APOSTROPHES.contains(letter));
    without_accents(&letters.flat_map(|letter| SIMPLIFIED.get(&letter).unwrap_or(&letter).to_lowercase()).collect::<String>())
}

/// `word` is in lower case.
fn without_accents(word: &str) -> String {
    let mut plain = String::with_capacity(word.len());
    for letter in DecomposingNormalizerBorrowed::new_nfd().normalize(word).chars() {
        match letter {
            '\u{300}'..='\u{36f}' => {}
            'ß' => plain.push_str("ss"),
            'æ' => plain.push_str("ae"),
            'œ' => plain.push_str("oe"),
            'ø' => plain.push('o'),
            'ł' => plain.push('l'),
            'đ' => plain.push('d'),
            'ı' => plain.push('i'),
            _ => plain.push(letter),
        }
    }
    plain
}

/// A piece of a query as a code, if it is one. A telephone number loses the prefixes that its other formats may lack.
fn code(piece: &[char]) -> Option<Term> {
    let whole = Codes::of(piece).squeezed;
    let mut code = whole.as_str();
    if code.len() >= PHONE_DIGITS_MIN && is_number(piece) {
        let has_plus = piece.iter().take_while(|letter| !letter.is_ascii_digit()).any(|letter| *letter == '+');
        if let Some(number) = code.strip_prefix("00").or(has_plus.then_some(code)) {
            let has_two = || TWO_DIGIT_COUNTRIES.split(' ').any(|country| number.starts_with(country));
            code = &number[if number.starts_with(['1', '7']) { 1 } else { 3 - usize::from(has_two()) }..];
        }
        code = code.strip_prefix('0').unwrap_or(code);
        // Zeros that pad an order number are no prefix.
        if code.len() < PHONE_DIGITS_MIN - 2 || whole.starts_with("000") {
            code = &whole;
        }
    }
    let is_ascii = piece.iter().all(|letter| letter.is_ascii() || !letter.is_alphanumeric());
    let is_code = is_ascii && code.len() >= CODE_MIN && !code.contains(' ') && code.bytes().any(|byte| byte.is_ascii_digit());
    is_code.then(|| Term::Code(code.to_owned()))
}

/// The [`code`] of a piece, and of a long number also what is left if it begins with a country code.
fn codes(piece: &[char]) -> impl Iterator<Item = Term> {
    let digits = Codes::of(piece).squeezed;
    let may_have_country = is_number(piece) && INTERNATIONAL_DIGITS.contains(&digits.len()) && !digits.starts_with('0');
    let national = may_have_country.then(|| code(&[&['+'][..], piece].concat())).flatten();
    code(piece).into_iter().chain(national.filter(|term| matches!(term, Term::Code(code) if code.len() >= PHONE_DIGITS_MIN)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &[u8; 32] = &[1; 32];

    fn is_candidate(indexed: &Hashes, query: &Query) -> bool {
        query.clauses.iter().all(|clause| clause.iter().any(|terms| wanted_hashes(KEY, terms).is_subset(indexed)))
    }

    /// Whether the index has a text as a candidate, and whether the check confirms it.
    fn finds(text: &str, query: &str) -> (bool, bool) {
        let (mut indexed, query) = (Hashes::new(), Query::new(query));
        Text::new(text).hash(KEY, &mut indexed);
        (is_candidate(&indexed, &query), query.best_match(&[(1, text.to_owned())]).is_some())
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
    fn accents_scripts_and_formats_do_not_matter_in_either_direction() {
        for (one, other) in [
            ("José Straße Łódź", "jose strasse lodz"),
            ("開發票", "开发票"),
            ("+86 186 2210 4477", "18622104477"),
            ("+44 (0)20 7946 0958", "020 7946 0958"),
            ("+1 212 555 0199", "(212) 555-0199"),
            ("00353 86 123 4567", "086-1234567"),
            ("PO77120345", "po 77120345"),
            ("x7k-9q2", "X7K9Q2"),
            ("14155552671", "(415) 555-2671"),
            ("447400120111", "07400 120111"),
            ("O'Brien", "obrien"),
            ("Xi’an D'Été", "xian dete"),
        ] {
            assert_eq!([finds(one, other), finds(other, one)], [(true, true); 2], "{one} and {other}");
        }
    }

    #[test]
    fn four_characters_of_a_number_find_it_and_another_number_does_not() {
        let text = "订单PO77120345, ring +1 212 555 0199 in 2031";
        for query in ["0199", "7120", "po77", "订单0345", "0345 2031", "555 0199"] {
            assert_eq!(finds(text, query), (true, true), "{query}");
        }
        for query in ["199", "+1 312 555 0199", "77120346", "0000000199", "xx7712"] {
            assert!(!finds(text, query).1, "{query}");
        }
    }

    #[test]
    fn a_contraction_is_not_joined_and_the_parts_of_a_name_still_count() {
        let text = "we'll ask 'Ann' O'Brien";
        assert_eq!(["well", "brien", "ann"].map(|query| finds(text, query).1), [false, true, true]);
    }

    #[test]
    fn parts_of_a_record_are_found_in_any_order_and_spelling() {
        let record = ["Quéntina O'Zarf 張偉", "+447400120111", "q.z@example.com"];
        let matches = |query| PartQuery::new(query).matches(record.into_iter().map(str::to_owned));
        for query in ["", "zarf quentina", "QUÉN", "ozarf", "张伟", "07400 120111", "+44 7400 120111", "０１１１", "q.z@ex"]
        {
            assert!(matches(query), "{query}");
        }
        for query in ["zarf ann", "伟张", "07400 120112", "q@example.com"] {
            assert!(!matches(query), "{query}");
        }
    }

    #[test]
    fn the_entries_of_earlier_releases_are_still_candidates() {
        let indexed = ["josé", "發票", "發", "票", "186", "2210", "refund"].map(|token| hash(KEY, token.as_bytes())).into();
        for query in ["José", "發票", "186-2210", "2210 186", "refunded 票"] {
            assert!(is_candidate(&indexed, &Query::new(query)), "{query}");
        }
    }

    #[test]
    fn a_snippet_is_the_part_around_the_match_in_the_best_message() {
        let texts = [(3, "my parcel".to_owned()), (5, format!("{}late parcel{}", "很".repeat(100), " x".repeat(100)))];
        let snippet = format!("…{}late parcel{} …", "很".repeat(60), " x".repeat(54));
        assert_eq!(Query::new("parcel late").best_match(&texts), Some((5, snippet)));
        let texts = [(1, format!("{}186-2210", "x ".repeat(100)))];
        assert_eq!(Query::new("1862210").best_match(&texts), Some((1, format!("…{}186-2210", "x ".repeat(30)))));
    }
}
