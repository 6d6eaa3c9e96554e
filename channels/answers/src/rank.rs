//! Scores FAQ entries and passages against a question: by their words (BM25), and by their embeddings where there are some.

use crate::subject::content_features;
use crate::text::features::{Feature, Grain, Table, counted, each};
use std::sync::Arc;

/// BM25's `k1` and `b`.
const SATURATION: f32 = 2.0;
const LENGTH_WEIGHT: f32 = 0.75;
/// A content word counts as this many other pieces of text.
const CONTENT_WEIGHT: f32 = 3.0;
/// The weight of the word score beside the cosine.
const WORDS_WEIGHT: f32 = 0.4;

/// The limits that depend on the embedding model.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Thresholds {
    /// The least cosine of an entry that is the answer.
    pub answer_similarity: f64,
    /// The least lead of its score over the next entry's.
    pub answer_lead: f64,
    /// The least cosine of an entry or a passage that is offered.
    pub offer_similarity: f64,
}

impl Default for Thresholds {
    /// Chosen for the MiniLM models of sentence-transformers, without the questions that `tests/serve/ai_knowledge` measures.
    fn default() -> Self {
        Self { answer_similarity: 0.55, answer_lead: 0.13, offer_similarity: 0.4 }
    }
}

/// The direction of an embedding, in one byte for each dimension. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Vector {
    values: Arc<[i8]>,
    /// Makes `values` a unit vector.
    scale: f32,
}

/// The embeddings of a question and of what it is compared with.
#[derive(Clone, Debug)]
pub struct Meanings {
    /// The question's.
    pub question: Vector,
    /// One for each group of texts that was embedded, in order.
    pub known: Arc<[Vector]>,
    /// How cosines are judged.
    pub thresholds: Thresholds,
}

/// An inverted index of items, each of which is one or more plain texts.
#[derive(Clone, Debug, Default)]
pub(crate) struct WordIndex {
    table: Table,
    /// For each feature, its items and how often they have it.
    postings: Vec<Vec<(u32, u32)>>,
    /// For each item, the count at which a feature has half of its weight.
    half_counts: Vec<f32>,
}

/// How the items of an index match one question.
pub(crate) struct WordScores {
    pub(crate) items: Vec<WordScore>,
    /// The question's content words, and how many of them any item has.
    pub(crate) asked: usize,
    pub(crate) known: usize,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct WordScore {
    /// From 0 to 1.
    pub(crate) score: f32,
    /// Content words in common. Each Chinese character is one.
    pub(crate) shared: usize,
    /// Whether they include a whole word, and not only scattered characters.
    pub(crate) shares_word: bool,
}

impl Vector {
    /// From a model's numbers.
    pub fn new(numbers: &[f32]) -> Self {
        let largest = numbers.iter().fold(f32::MIN_POSITIVE, |largest, number| largest.max(number.abs()));
        let values: Arc<[i8]> = numbers.iter().map(|number| libm::roundf(number / largest * 127.0) as i8).collect();
        Self { scale: dot(&values, &values).max(1.0).sqrt().recip(), values }
    }

    /// The mean direction of several.
    pub fn mean(vectors: &[Self]) -> Self {
        if let [only] = vectors {
            return only.clone();
        }
        let mut sums = vec![0.0; vectors.first().map_or(0, |first| first.values.len())];
        for vector in vectors {
            sums.iter_mut().zip(vector.values.iter()).for_each(|(sum, value)| *sum += f32::from(*value) * vector.scale);
        }
        Self::new(&sums)
    }
}

/// Wrapping arithmetic lets the compiler vectorise it in every profile. It holds 130,000 dimensions.
fn dot(a: &[i8], b: &[i8]) -> f32 {
    a.iter().zip(b).fold(0_i32, |sum, (a, b)| sum.wrapping_add(i32::from(*a).wrapping_mul(i32::from(*b)))) as f32
}

impl Meanings {
    /// None if the two vectors cannot be from one model.
    pub(crate) fn cosine(&self, at: usize) -> Option<f64> {
        let known = self.known.get(at).filter(|known| known.values.len() == self.question.values.len())?;
        Some(f64::from(dot(&known.values, &self.question.values) * known.scale * self.question.scale))
    }
}

impl WordScore {
    /// What items are ordered by.
    pub(crate) fn with(self, cosine: Option<f64>) -> f64 {
        cosine.unwrap_or_default() + f64::from(WORDS_WEIGHT * self.score)
    }
}

impl WordIndex {
    pub(crate) fn new(items: impl Iterator<Item = Vec<String>>) -> Self {
        let (mut index, mut lengths) = (Self::default(), Vec::new());
        for (item, texts) in (0_u32..).zip(items) {
            let mut length = 0.0_f32;
            for plain in texts {
                each(&plain, Grain::Compare, |feature| {
                    index.count(feature, item);
                    length += 1.0;
                });
                for feature in content_features(&plain).0 {
                    index.count(feature, item);
                    length += CONTENT_WEIGHT;
                }
            }
            lengths.push(length);
        }
        index.postings.iter_mut().for_each(Vec::shrink_to_fit);
        let mean = (lengths.iter().sum::<f32>() / lengths.len() as f32).max(1.0);
        index.half_counts =
            lengths.iter().map(|length| SATURATION * (1.0 - LENGTH_WEIGHT + LENGTH_WEIGHT * length / mean)).collect();
        index
    }

    fn count(&mut self, feature: Feature, item: u32) {
        let place = self.table.place(feature);
        if place == self.postings.len() {
            self.postings.push(Vec::new());
        }
        match self.postings[place].last_mut() {
            Some((last, count)) if *last == item => *count += 1,
            _ => self.postings[place].push((item, 1)),
        }
    }

    fn items_with(&self, feature: Feature) -> &[(u32, u32)] {
        self.table.find(feature).map(|place| self.postings[place].as_slice()).unwrap_or_default()
    }

    pub(crate) fn scores(&self, plain: &str) -> WordScores {
        let (content, words) = content_features(plain);
        let (mut items, mut most) = (vec![WordScore::default(); self.half_counts.len()], f32::MIN_POSITIVE);
        let pieces = counted(plain, Grain::Compare).into_iter().map(|(feature, _)| (feature, false));
        for (feature, is_content) in pieces.chain(content.iter().map(|feature| (*feature, true))) {
            let found = self.items_with(feature);
            let rarity = libm::logf((items.len() as f32 + 1.0) / (found.len() as f32 + 0.5));
            let weight = if is_content { CONTENT_WEIGHT * rarity } else { rarity };
            let is_word = if words.is_empty() { is_content } else { words.contains(&feature) };
            most += weight;
            for (at, count) in found {
                let (item, count) = (&mut items[*at as usize], *count as f32);
                item.score += weight * count / (count + self.half_counts[*at as usize]);
                item.shared += usize::from(is_content);
                item.shares_word |= is_word;
            }
        }
        items.iter_mut().for_each(|item| item.score /= most);
        let known = content.iter().filter(|feature| !self.items_with(**feature).is_empty()).count();
        WordScores { items, asked: content.len(), known }
    }
}

/// The `rows` items with the highest scores, best first. Of equal ones the earlier wins.
pub(crate) fn best<T>(items: impl Iterator<Item = T>, rows: usize, score: impl Fn(&T) -> f64) -> Vec<T> {
    let mut best: Vec<T> = Vec::new();
    for item in items {
        let at = best.partition_point(|known| score(known) >= score(&item));
        best.insert(at, item);
        best.truncate(rows);
    }
    best
}
