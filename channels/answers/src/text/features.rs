//! The pieces of plain text that models and indexes count: characters and their pairs in Chinese, words, pairs of words and pieces of
//! words in other writing.
//!
//! A piece is a 32-bit hash ([`Feature`]): a FAQ of a hundred thousand questions has some million of them, of which few collide, and a
//! collision costs a little accuracy and no error. [`Table`] gives each a place; its order is that of coming, never of chance.
//! Nothing here knows what is asked for.

use super::is_han;
#[cfg(feature = "jieba")]
use super::words;

/// A piece of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Feature(pub u32);

/// Which pieces are wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grain {
    /// For an index that compares two texts: characters, pairs, words.
    Compare,
    /// For a linear model that has seen many: threes, pairs of words and pieces of words too.
    Learn,
    /// For how a text sounds: everything that was typed, marks included, up to four characters at a time.
    Tone,
}

/// Characters of the longest piece of [`Grain::Tone`].
const TONE_CHARS_MAX: usize = 4;

const SEED: u64 = 0xcbf2_9ce4_8422_2325;
const PRIME: u64 = 0x0000_0100_0000_01b3;

/// A content word, by its stem.
pub(crate) fn of_stem(stem: &[char]) -> Feature {
    piece(30, stem)
}

/// Two Chinese characters in a row, as [`each`] gives them.
pub(crate) fn of_pair(pair: [char; 2]) -> Feature {
    piece(2, &pair)
}

fn piece(kind: u8, parts: &[char]) -> Feature {
    let mut hash = (SEED ^ u64::from(kind)).wrapping_mul(PRIME);
    for part in parts {
        hash = (hash ^ u64::from(u32::from(*part))).wrapping_mul(PRIME);
    }
    // The low bits of this family of hashes are weak.
    hash ^= hash >> 32;
    hash = hash.wrapping_mul(0xd6e8_feb8_6659_fd93);
    Feature((hash >> 32) as u32)
}

/// Gives every piece of plain text to `take`, as often as it occurs, in the order of the text.
pub fn each(plain: &str, grain: Grain, mut take: impl FnMut(Feature)) {
    let letters: Vec<char> = plain.chars().collect();
    if grain == Grain::Tone {
        for length in 1..=TONE_CHARS_MAX {
            letters.windows(length).for_each(|part| take(piece(20 + length as u8, part)));
        }
        return;
    }
    let in_word = |letter: char| (letter.is_alphanumeric() && !is_han(letter)) || letter == '\'';
    let (mut at, mut before) = (0, None::<(usize, usize)>);
    let mut edged: Vec<char> = Vec::new();
    while at < letters.len() {
        let from = at;
        if is_han(letters[at]) {
            at += letters[at..].iter().take_while(|letter| is_han(**letter)).count();
            let run = &letters[from..at];
            let longest = if grain == Grain::Learn { 3 } else { 2 };
            for length in 1..=longest {
                run.windows(length).for_each(|part| take(piece(length as u8, part)));
            }
            #[cfg(feature = "jieba")]
            words::each(run, |word| take(piece(9, word)));
            before = None;
        } else if in_word(letters[at]) {
            at += letters[at..].iter().take_while(|letter| in_word(**letter)).count();
            let word = &letters[from..at];
            take(piece(10, word));
            if let Some((start, end)) = before {
                edged.clear();
                edged.extend_from_slice(&letters[start..end]);
                edged.push(' ');
                edged.extend_from_slice(word);
                take(piece(11, &edged));
            }
            before = Some((from, at));
            edged.clear();
            edged.push(' ');
            edged.extend_from_slice(word);
            edged.push(' ');
            let lengths = if grain == Grain::Learn { 3..=4 } else { 4..=4 };
            for length in lengths {
                edged.windows(length).for_each(|part| take(piece(12, part)));
            }
        } else {
            at += 1;
        }
    }
}

/// The distinct pieces of plain text with their counts, in the order of their hashes.
pub fn counted(plain: &str, grain: Grain) -> Vec<(Feature, u32)> {
    let mut all = Vec::new();
    each(plain, grain, |feature| all.push(feature));
    all.sort_unstable();
    let mut counted: Vec<(Feature, u32)> = Vec::with_capacity(all.len());
    for feature in all {
        match counted.last_mut() {
            Some((last, count)) if *last == feature => *count += 1,
            _ => counted.push((feature, 1)),
        }
    }
    counted
}

/// Places of features, given in the order in which they come. A hash table with open addressing: the standard one is seeded by chance.
#[derive(Clone, Debug)]
pub struct Table {
    /// Feature and place + 1; 0 is free.
    slots: Vec<(u32, u32)>,
    len: u32,
}

impl Default for Table {
    fn default() -> Self {
        Self { slots: vec![(0, 0); 1_024], len: 0 }
    }
}

impl Table {
    /// Features that have a place.
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    fn slot(&self, feature: Feature) -> usize {
        let mask = self.slots.len() - 1;
        let mut slot = feature.0 as usize & mask;
        while self.slots[slot].1 != 0 && self.slots[slot].0 != feature.0 {
            slot = (slot + 1) & mask;
        }
        slot
    }

    /// The place of a feature. O(1).
    #[inline]
    pub fn find(&self, feature: Feature) -> Option<usize> {
        self.slots[self.slot(feature)].1.checked_sub(1).map(|place| place as usize)
    }

    /// The place of a feature, a new one if it had none. O(1) amortised.
    pub fn place(&mut self, feature: Feature) -> usize {
        if self.slots.len() < (self.len() + 1) * 2 {
            let old = std::mem::take(&mut self.slots);
            self.slots = vec![(0, 0); old.len() * 2];
            for (hash, place) in old.into_iter().filter(|(_, place)| *place != 0) {
                let slot = self.slot(Feature(hash));
                self.slots[slot] = (hash, place);
            }
        }
        let slot = self.slot(feature);
        if self.slots[slot].1 == 0 {
            self.len += 1;
            self.slots[slot] = (feature.0, self.len);
        }
        self.slots[slot].1 as usize - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(text: &str, grain: Grain) -> usize {
        counted(text, grain).len()
    }

    #[test]
    fn pieces_of_both_writings() {
        // 转 人 工, 转人 人工; and 转人工 where a model learns. A dictionary knows 人工 as a word besides.
        let words = usize::from(cfg!(feature = "jieba"));
        assert_eq!((count("转人工", Grain::Compare), count("转人工", Grain::Learn)), (5 + words, 6 + words));
        // " ab " of four letters, the word, and " ab", "ab " where a model learns.
        assert_eq!((count("ab", Grain::Compare), count("ab", Grain::Learn)), (2, 4));
        // 不 好 ! and 不好 好! and 不好!: what stands between two words says something of how they sound.
        assert_eq!(count("不好!", Grain::Tone), 6);
        assert_eq!(count("", Grain::Learn) + count("?!…", Grain::Learn), 0);
        assert_eq!(counted("好好", Grain::Compare).iter().map(|(_, count)| count).sum::<u32>(), 3 + words as u32);
        assert_ne!(counted("ab cd", Grain::Compare), counted("cd ab", Grain::Compare));
    }

    #[test]
    fn places_are_given_in_order_and_kept() {
        let mut table = Table::default();
        let features: Vec<Feature> = (0..5_000_u32).map(|n| Feature(n.wrapping_mul(2_654_435_761))).collect();
        for (place, feature) in features.iter().enumerate() {
            assert_eq!(table.find(*feature), None);
            assert_eq!(table.place(*feature), place);
        }
        assert!(features.iter().enumerate().all(|(place, feature)| table.find(*feature) == Some(place)));
        assert_eq!(table.len(), features.len());
    }
}
