//! [`Answerer`]: answers from FAQs and documents, with whichever models it has. It needs a Tokio runtime, but no node.
//!
//! The order is: a sure entry, a language model's answer that cites its sources, a passage for an agent, entries to choose from.

use crate::answering::{Answer, Answering, Audience, FaqAnswer, Finding, Matching};
use crate::embedder::{Corpus, Embedder, Progress};
use crate::library::{InternalExcerpt, Library};
use crate::mind::{Faqs, Fault, Line, Mind, Question, Reply, Speaker};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::internal::{EntryRef, Excerpt, Matches, Meanings, entries, entry_texts, match_entries};
use tidegate_answers::text::is_han;
use tidegate_model::port::BoxFuture;
use tidegate_model_client::assist::{Costly, Line as Spoken, SOURCES_MAX, Source, suggest, summary};
use tidegate_model_client::client::{Client, NoAnswer};
use tidegate_model_client::internal::{PictureError, describe};
use tidegate_model_client::written::Outward;

const WITHOUT_MODEL: Duration = Duration::from_secs(20);
/// Added to the client's own limit, so that the client's error is the one reported.
const BEYOND_MODEL: Duration = Duration::from_secs(5);
/// Citations below one answer, and passages in a search.
const SHOWN_MAX: usize = 3;

/// What an AI agent knows, and its models. Cheap to clone.
#[derive(Clone, Default)]
pub struct Answerer {
    /// Its FAQs.
    pub faqs: Arc<Faqs>,
    /// Its tenant's documents.
    pub library: Library,
    /// Its embedding model.
    pub embedder: Option<Arc<Embedder>>,
    /// Its language model.
    pub writer: Option<Writer>,
    /// Its vision model.
    pub vision: Option<Arc<Client>>,
}

/// A language model that writes answers from sources.
#[derive(Clone)]
pub struct Writer {
    /// The model.
    pub client: Arc<Client>,
    /// What may reach a customer.
    pub outward: Outward,
    /// The mode of its answers, where their sources are not stricter.
    pub least: Mode,
}

/// One source of a prompt.
struct Evidence {
    title: String,
    found: Found,
    excerpt: Option<Excerpt>,
}

impl Corpus for Faqs {
    fn texts(&self) -> Vec<Vec<String>> {
        entry_texts(self.all())
    }
}

impl Answerer {
    /// Embeds the FAQs and the public documents, if there is an embedding model. Until that is done, words alone are compared.
    ///
    /// # Errors
    /// The model's failure. The work goes on in the background, also if the future is dropped.
    pub async fn prepare(&self) -> Result<(), NoAnswer> {
        let Some(embedder) = &self.embedder else { return Ok(()) };
        let [entries, passages] = self.progress(embedder);
        entries.finished().await?;
        passages.finished().await.map(drop)
    }

    /// For an agent: the related public and internal passages. No language model is asked.
    pub async fn search(&self, text: &str) -> (Vec<Excerpt>, Vec<InternalExcerpt>) {
        let ([_, meanings], _) = self.meanings(text).await;
        let mut public = self.library.public.search(text, meanings, SHOWN_MAX).await;
        public.retain(|one| one.is_related);
        (public, self.library.search_internal(text).await)
    }

    fn progress(&self, embedder: &Embedder) -> [Progress; 2] {
        [embedder.follow(&embedder.entries, self.faqs.clone()), embedder.follow(&embedder.passages, self.library.public.clone())]
    }

    /// For the entries, and for the passages.
    async fn meanings(&self, text: &str) -> ([Option<Meanings>; 2], Matching) {
        let Some(embedder) = self.embedder.as_ref().filter(|_| text.contains(char::is_alphabetic)) else {
            return ([None, None], Matching::Words);
        };
        let meanings = embedder.meanings(text, self.progress(embedder)).await;
        let matching = if meanings.iter().all(Option::is_some) { Matching::Embeddings } else { Matching::Fallback };
        (meanings, matching)
    }

    async fn answer_publicly(&self, question: &Question, audience: Audience) -> Result<Answer, Fault> {
        let text = question.text.as_str();
        let mut matches = match_entries(self.faqs.all(), text, None, SOURCES_MAX);
        let ([of_entries, of_passages], matching) =
            if matches.is_final { ([None, None], Matching::Words) } else { self.meanings(text).await };
        if of_entries.is_some() {
            matches = match_entries(self.faqs.all(), text, of_entries.as_ref(), SOURCES_MAX);
        }
        let mut answer = Answer { matching, similarity: matches.similarity, ..Answer::default() };
        if let Some(sure) = matches.sure {
            return Ok(Answer { finding: Finding::Entry(FaqAnswer::of(sure)), ..answer });
        }
        let is_agent = audience == Audience::Agent;
        let passages = if is_agent || self.writer.is_some() {
            self.library.public.search(text, of_passages, SOURCES_MAX).await
        } else {
            Vec::new()
        };
        let draft = passages.iter().find(|one| is_agent && one.is_related).cloned();
        if let Some(writer) = &self.writer {
            match writer.write(&evidence(&matches, passages), question).await {
                Ok((Some(finding), tokens)) => return Ok(Answer { finding, tokens, ..answer }),
                Ok((None, tokens)) => answer.tokens = tokens,
                Err(fault) if draft.is_none() => return Err(fault),
                Err(_) => {}
            }
        }
        if let Some(excerpt) = draft {
            let text = with_citations(&excerpt.passage().text, std::slice::from_ref(&excerpt));
            answer.finding = Finding::Passage(Found { text, mode: Mode::Assisted, ..found_in(&excerpt) }, excerpt);
        } else if !matches.choices.is_empty() {
            answer.finding = Finding::Choices(matches.choices.into_iter().map(FaqAnswer::of).collect());
        }
        Ok(answer)
    }
}

fn found_in(excerpt: &Excerpt) -> Found {
    Found { text: excerpt.passage().text.clone(), source: Some(excerpt.document().name.clone()), intent: None, mode: Mode::Alone }
}

/// Entries and passages each get half of the places, and what the others leave.
fn evidence(matches: &Matches<'_>, mut passages: Vec<Excerpt>) -> Vec<Evidence> {
    // The text of an entry with an action promises what a written answer would not do.
    let entries: Vec<&EntryRef<'_>> = matches.nearest.iter().filter(|one| one.action.is_none()).collect();
    passages.truncate(SOURCES_MAX - entries.len().min(SOURCES_MAX / 2));
    let entries = entries.into_iter().take(SOURCES_MAX - passages.len());
    let entries = entries.map(|one| Evidence { title: one.title().to_owned(), found: Found::of(one.entry), excerpt: None });
    let passage = |excerpt: Excerpt| {
        let title = format!("{}\n{}", excerpt.document().title, excerpt.passage().heading);
        Evidence { title, found: found_in(&excerpt), excerpt: Some(excerpt) }
    };
    let (related, others): (Vec<_>, Vec<_>) = passages.into_iter().partition(|one| one.is_related);
    related.into_iter().map(passage).chain(entries).chain(others.into_iter().map(passage)).collect()
}

/// The node writes the citations, so a model chooses no link.
fn with_citations(text: &str, cited: &[Excerpt]) -> String {
    let mut lines = vec![text.to_owned()];
    for citation in cited.iter().map(|excerpt| excerpt.citation(text.contains(is_han))) {
        if lines.len() <= SHOWN_MAX && !lines.contains(&citation) {
            lines.push(citation);
        }
    }
    lines.join("\n\n")
}

fn spoken(line: &Line) -> Spoken<'_> {
    match line.by {
        Speaker::Customer => Spoken::Customer(&line.text),
        Speaker::Agent => Spoken::House(&line.text),
    }
}

impl Writer {
    /// The answer, unless it cites nothing, and its tokens.
    async fn write(&self, evidence: &[Evidence], question: &Question) -> Result<(Option<Finding>, u32), Fault> {
        // Two sources may have one name, so the answer comes back with their places.
        let places: Vec<String> = (0..evidence.len()).map(|place| place.to_string()).collect();
        let sources: Vec<_> =
            places.iter().zip(evidence).map(|(id, one)| Source { id, title: &one.title, text: &one.found.text }).collect();
        let lines: Vec<_> = question.before.iter().map(spoken).chain([Spoken::Customer(&question.text)]).collect();
        let drafted = suggest(&self.client, &sources, &lines, &self.outward).await.map_err(|error| match error {
            NoAnswer::Busy { again } => Fault::Busy(again),
            NoAnswer::Late => Fault::Slow,
            error => Fault::Failed(error.to_string()),
        })?;
        let finding = drafted.value.and_then(|draft| {
            let used: Vec<_> = draft.sources.iter().filter_map(|place| evidence.get(place.parse::<usize>().ok()?)).collect();
            let cited: Vec<_> = used.iter().filter_map(|one| one.excerpt.clone()).collect();
            let mode = used.iter().map(|one| one.found.mode).fold(self.least, Mode::max);
            // An entry names the answer before a document does, so that the mode of its intent applies.
            let named = used.iter().min_by_key(|one| one.excerpt.is_some())?.found.clone();
            Some(Finding::Written(Found { text: with_citations(draft.text.draft(), &cited), mode, ..named }, cited))
        });
        Ok((finding, u32::try_from(drafted.usage.total).unwrap_or(u32::MAX)))
    }
}

impl Answering for Answerer {
    fn answer(&self, question: Question, audience: Audience) -> BoxFuture<Result<Answer, Fault>> {
        let this = self.clone();
        Box::pin(async move {
            let mut answer = this.answer_publicly(&question, audience).await?;
            if audience == Audience::Agent {
                answer.internal = this.library.search_internal(&question.text).await;
            }
            Ok(answer)
        })
    }

    fn entry(&self, key: &str) -> BoxFuture<Option<FaqAnswer>> {
        let key = u64::from_str_radix(key, 16).ok();
        Box::pin(ready(entries(self.faqs.all()).find(|entry| Some(entry.key()) == key).map(FaqAnswer::of)))
    }

    fn sees_pictures(&self) -> bool {
        self.vision.is_some()
    }

    fn describe(&self, picture: Vec<u8>, is_chinese: bool) -> BoxFuture<Result<Costly<String>, PictureError>> {
        let client = self.vision.clone();
        Box::pin(async move { describe(client.as_deref().ok_or(PictureError::NoModel)?, &picture, is_chinese).await })
    }
}

impl Mind for Answerer {
    fn ask(&self, question: Question) -> BoxFuture<Result<Reply, Fault>> {
        let answer = self.answer(question, Audience::Customer);
        Box::pin(async move { answer.await.map(Answer::into_reply) })
    }

    fn timeout(&self) -> Duration {
        let embedding = self.embedder.as_ref().map(|embedder| embedder.timeout()).unwrap_or_default();
        embedding + self.writer.as_ref().map_or(WITHOUT_MODEL, |writer| writer.client.timeout() + BEYOND_MODEL)
    }

    fn sure(&self, text: &str) -> Option<Found> {
        self.faqs.find(text)
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        let writer = self.writer.clone();
        Box::pin(async move {
            let (writer, lines) = (writer?, lines.iter().map(spoken).collect::<Vec<_>>());
            summary(&writer.client, &lines).await.ok()?.value.ok().map(|written| written.draft().to_owned())
        })
    }
}
