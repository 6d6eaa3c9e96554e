//! Column names as people write them: any case, with spaces, brackets or a unit.

use icu_normalizer::ComposingNormalizerBorrowed;
use std::borrow::Cow;

/// Units of time and their seconds. Longer Chinese words come first, because they are matched as suffixes.
const UNITS: [(&str, f64); 4] = [
    ("ms msec millis milliseconds 毫秒", 0.001),
    ("s sec secs second seconds 秒数 秒钟 秒", 1.0),
    ("m min mins minute minutes 分钟 分", 60.0),
    ("h hr hrs hour hours 小时", 3_600.0),
];

/// A column's name, prepared for comparing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Name {
    /// As in the file.
    pub text: String,
    /// Letters and digits only, in lower case.
    pub key: String,
    /// The key without its unit or `UTC`.
    pub stem: String,
    /// Seconds per unit.
    pub unit: Option<f64>,
    /// The name says that times are UTC.
    pub utc: bool,
    /// `key` and `stem` come from `--map`.
    pub mapped: bool,
}

impl Name {
    pub fn new(text: &str) -> Self {
        let mut words = words(text);
        let key = words.concat();
        let utc = words.iter().any(|word| word == "utc" || word == "gmt");
        words.retain(|word| word != "utc" && word != "gmt");
        let mut pattern = Vec::new();
        while words.len() > 1 && words.last().is_some_and(|word| matches!(word.as_str(), "hh" | "mm" | "ss" | "yyyy" | "dd")) {
            pattern.extend(words.pop());
        }
        let mut unit = (pattern == ["mm", "hh"]).then_some(3_600.0);
        if let [_, .., last] = words.as_slice()
            && let Some(seconds) = unit_of(last)
        {
            unit = Some(seconds);
            words.pop();
            words.pop_if(|word| word == "in");
        }
        let mut stem = if utc && words.is_empty() { "time".to_owned() } else { words.concat() };
        if unit.is_none() {
            let suffixes = UNITS.iter().flat_map(|(words, seconds)| words.split(' ').map(move |word| (word, *seconds)));
            let mut suffixes = suffixes.filter(|(word, _)| !word.is_ascii() && stem.len() > word.len());
            if let Some((word, seconds)) = suffixes.find(|(word, _)| stem.ends_with(word)) {
                stem.truncate(stem.len() - word.len());
                unit = Some(seconds);
            }
        }
        Self { text: text.to_owned(), key, stem, unit, utc, mapped: false }
    }

    /// Whether it is in a list of keys separated by spaces.
    pub fn is_in(&self, list: &str) -> bool {
        listed(list, &self.key) || listed(list, &self.stem)
    }
}

/// Whether a key is in a list separated by spaces.
pub(crate) fn listed(list: &str, key: &str) -> bool {
    list.split_ascii_whitespace().any(|word| word == key)
}

/// Seconds per unit, for a word in lower case.
pub(crate) fn unit_of(word: &str) -> Option<f64> {
    UNITS.iter().find(|(words, _)| listed(words, word)).map(|(_, seconds)| *seconds)
}

/// Letters and digits only, in lower case.
pub(crate) fn key(text: &str) -> String {
    words(text).concat()
}

/// Splits at punctuation and at camel case. `%` is a word, so that “Abandoned %” is not taken for a count.
fn words(text: &str) -> Vec<String> {
    let (mut words, mut word, mut lower) = (Vec::new(), String::new(), false);
    for letter in folded(text).chars() {
        if !word.is_empty() && (!letter.is_alphanumeric() || lower && letter.is_uppercase()) {
            words.push(std::mem::take(&mut word));
        }
        if letter == '%' {
            words.push("pct".to_owned());
        } else if letter.is_alphanumeric() {
            word.extend(letter.to_lowercase());
        }
        lower = letter.is_lowercase();
    }
    words.extend(Some(word).filter(|word| !word.is_empty()));
    words
}

/// Full-width characters, no-break spaces and typographic dashes as ASCII, for parsing.
pub(crate) fn folded(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    Cow::Owned(ComposingNormalizerBorrowed::new_nfkc().normalize(text).replace(['−', '–', '—'], "-"))
}

/// A cell's text without padding, with plain spaces and composed accents.
pub(crate) fn cleaned(text: &str) -> String {
    let text = text.trim_matches(|letter: char| letter.is_whitespace() || matches!(letter, '\0' | '\u{feff}' | '\u{200b}'));
    if text.is_ascii() {
        return text.to_owned();
    }
    ComposingNormalizerBorrowed::new_nfc().normalize(text).replace(['\u{a0}', '\u{202f}'], " ")
}
