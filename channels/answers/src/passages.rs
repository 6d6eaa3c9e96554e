//! Documents as passages: [`Splitter`] cuts a text into them, and [`PassageIndex`] finds those that fit a question.

use crate::answer::Synonyms;
use crate::rank::{Meanings, WordIndex, best};
use std::sync::Arc;

/// About 170 English words or 330 Chinese characters, which small embedding models still read whole.
const PASSAGE_BYTES_MAX: usize = 1_000;
const HEADING_BYTES_MAX: usize = 200;
/// A related passage has half of the question's content words, or this many of a long one.
const SHARED_ENOUGH: usize = 8;

/// A document that was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Document {
    /// Its name in the configuration.
    pub name: String,
    /// What citations call it.
    pub title: String,
    /// Where readers find it.
    pub url: Option<String>,
    /// Whether only agents may read it.
    pub is_internal: bool,
    /// Its text.
    pub passages: Vec<Passage>,
}

/// A part of one section, on one page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Passage {
    /// The innermost two headings above it.
    pub heading: String,
    /// From 1, in a PDF.
    pub page: Option<u32>,
    /// Plain text.
    pub text: String,
}

/// Collects headings and paragraphs into passages.
#[derive(Debug, Default)]
pub struct Splitter {
    passages: Vec<Passage>,
    /// Each with its level.
    headings: Vec<(u8, String)>,
    title: Option<String>,
    page: Option<u32>,
    /// Whether the last passage may take more.
    is_open: bool,
}

/// A passage that was found.
#[derive(Clone, Debug, PartialEq)]
pub struct Excerpt {
    document: Arc<Document>,
    at: usize,
    /// Whether it is near enough to show to a person.
    pub is_related: bool,
}

/// The passages of some documents, ready to be searched.
#[derive(Debug)]
pub struct PassageIndex {
    documents: Vec<Arc<Document>>,
    synonyms: Synonyms,
    words: WordIndex,
}

impl Document {
    /// Each passage as it is indexed and embedded.
    pub fn texts(&self) -> impl Iterator<Item = String> {
        self.passages.iter().map(move |passage| {
            let title = if passage.heading.starts_with(&self.title) { "" } else { self.title.as_str() };
            format!("{title}\n{}\n{}", passage.heading, passage.text).trim_start().to_owned()
        })
    }

    /// The bytes of its passages in memory.
    pub fn size(&self) -> usize {
        self.passages.iter().map(|passage| size_of::<Passage>() + passage.heading.len() + passage.text.len()).sum()
    }
}

impl Splitter {
    /// Begins a section. Level 1 is the outermost.
    pub fn heading(&mut self, level: u8, text: &str) {
        let mut text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        text.truncate(text.floor_char_boundary(HEADING_BYTES_MAX));
        if text.is_empty() {
            return;
        }
        if level == 1 && self.title.is_none() {
            self.title = Some(text.clone());
        }
        self.headings.retain(|(outer, _)| *outer < level);
        self.headings.push((level, text));
        self.is_open = false;
    }

    /// Begins a page.
    pub fn page(&mut self, number: u32) {
        (self.page, self.is_open) = (Some(number), false);
    }

    /// Adds a paragraph or a list item. A long one is cut between sentences.
    pub fn paragraph(&mut self, text: &str) {
        self.row("", text);
    }

    /// Adds a table's row. A passage that begins with it repeats `header` first.
    pub fn row(&mut self, header: &str, text: &str) {
        let header = &header[..first_cut(header)];
        // A long header still leaves half a passage for rows.
        let bytes_max = PASSAGE_BYTES_MAX.max(header.len() + PASSAGE_BYTES_MAX / 2);
        let text = text.replace(|letter: char| letter.is_control() && letter != '\n', " ");
        let mut rest = if text.contains(char::is_alphanumeric) { text.trim() } else { "" };
        while !rest.is_empty() {
            let (part, after) = rest.split_at(first_cut(rest));
            match self.passages.last_mut() {
                Some(last) if self.is_open && last.text.len() + part.len() < bytes_max => last.text.extend(["\n", part.trim_end()]),
                _ => {
                    let inner = self.headings.iter().skip(self.headings.len().saturating_sub(2));
                    let heading = inner.map(|(_, text)| text.as_str()).collect::<Vec<_>>().join(" › ");
                    let header = header.replace(|letter: char| letter.is_control() && letter != '\n', " ");
                    let text = format!("{}\n{part}", header.trim_end()).trim().to_owned();
                    self.passages.push(Passage { heading, page: self.page, text });
                }
            }
            (rest, self.is_open) = (after.trim_start(), true);
        }
    }

    /// The first heading of level 1, and the passages.
    pub fn finish(self) -> (Option<String>, Vec<Passage>) {
        (self.title, self.passages)
    }
}

fn first_cut(text: &str) -> usize {
    if text.len() <= PASSAGE_BYTES_MAX {
        return text.len();
    }
    let head = &text[..text.floor_char_boundary(PASSAGE_BYTES_MAX)];
    let after_last = |marks: &[&str]| {
        marks.iter().filter_map(|mark| Some(head.rfind(*mark)? + mark.len())).max().filter(|end| *end > PASSAGE_BYTES_MAX / 3)
    };
    after_last(&[". ", "? ", "! ", "\n", "。", "？", "！"]).or_else(|| after_last(&[" ", "，", "；"])).unwrap_or(head.len())
}

impl Excerpt {
    /// Its document.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// The passage.
    pub fn passage(&self) -> &Passage {
        &self.document.passages[self.at]
    }

    /// The document's address, opened at the passage's page.
    pub fn link(&self) -> Option<String> {
        let url = self.document.url.as_ref()?;
        Some(self.passage().page.filter(|_| !url.contains('#')).map_or_else(|| url.clone(), |page| format!("{url}#page={page}")))
    }

    /// One line with the title, the page and the link.
    pub fn citation(&self, is_chinese: bool) -> String {
        let (title, link) = (&self.document.title, self.link().map(|link| format!(" {link}")).unwrap_or_default());
        match (is_chinese, self.passage().page) {
            (false, None) => format!("Source: {title}{link}"),
            (false, Some(page)) => format!("Source: {title}, page {page}{link}"),
            (true, None) => format!("来源：{title}{link}"),
            (true, Some(page)) => format!("来源：{title}，第 {page} 页{link}"),
        }
    }
}

impl PassageIndex {
    /// Indexes every passage. O(text).
    pub fn new(documents: Vec<Arc<Document>>) -> Self {
        let synonyms = Synonyms::new(&[]);
        let words =
            WordIndex::new(documents.iter().flat_map(|document| document.texts()).map(|text| vec![synonyms.applied(&text)]));
        Self { documents, synonyms, words }
    }

    /// The nearest passages, best first. `meanings` has one vector for each of the documents' [`Document::texts`].
    pub fn search(&self, text: &str, meanings: Option<&Meanings>, rows: usize) -> Vec<Excerpt> {
        let scores = self.words.scores(&self.synonyms.applied(text));
        let places = self.documents.iter().flat_map(|document| (0..document.passages.len()).map(move |at| (document, at)));
        let scored = places.zip(&scores.items).enumerate().filter_map(|(number, (place, words))| {
            let cosine = meanings.and_then(|meanings| meanings.cosine(number));
            let is_similar = meanings.is_some_and(|meanings| cosine >= Some(meanings.thresholds.offer_similarity));
            // Embeddings miss product codes and names, so words can always vouch for a passage.
            let is_related =
                is_similar || (words.shares_word && (words.shared * 2 >= scores.asked || words.shared >= SHARED_ENOUGH));
            (words.shared > 0 || cosine > Some(0.0)).then_some((words.with(cosine), place, is_related))
        });
        let found = best(scored, rows, |one| one.0).into_iter();
        found.map(|(_, (document, at), is_related)| Excerpt { document: Arc::clone(document), at, is_related }).collect()
    }
}
