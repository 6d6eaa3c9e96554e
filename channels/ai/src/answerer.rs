//! [`Answerer`]: answers from FAQs and documents, with whichever models it has. It needs a Tokio runtime, but no node.
//!
//! The order is: a sure entry, a language model's answer that cites its sources, a passage for an agent, entries to choose from.

use crate::answering::{Answer, Answering, Audience, FaqAnswer, Finding, Matching, TIMEOUT_WITHOUT_MODEL};
use crate::embedder::{Corpus, Embedder, Progress};
use crate::library::{InternalExcerpt, Library};
use crate::mind::{Faqs, Fault, Line, Question, Speaker};
use crate::writer::{Evidence, Writer, spoken, with_citations};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::{
    CHOICES_MAX, EntryRef, Excerpt, Formula, Matches, Meanings, covers, entries, entry_texts, first_matter, follow_up, has_subject,
    match_entries, other_matters, without_codes,
};
use tidegate_model::port::BoxFuture;
use tidegate_model_client::assist::{Costly, SOURCES_MAX, summary};
use tidegate_model_client::client::{Client, NoAnswer};
use tidegate_model_client::{PictureError, describe};

/// Added to the client's own limit, so that the client's error is the one reported.
const BEYOND_MODEL: Duration = Duration::from_secs(5);
/// Passages in a search, and nearest entries in an answer.
const SHOWN_MAX: usize = 3;
/// How far back a question's subject is looked for, in the customer's messages.
const EARLIER_LINES_MAX: usize = 3;
/// Passages of the earlier question that a model gets again.
const KEPT_SOURCES: usize = 2;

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

    /// Corrects what the question's own words have matched by what the customer said before.
    fn read_in_context<'a>(&'a self, question: &Question, earlier: Option<&str>, matches: &mut Matches<'a>) {
        let faqs = self.faqs.all();
        let bare = without_codes(&question.text);
        if matches.sure.is_none() && !matches.is_denied && bare != question.text {
            matches.sure = match_entries(faqs, &bare, None, SOURCES_MAX)
                .sure
                .filter(|one| one.action.is_some() && covers(faqs, one.entry, &bare));
        }
        let unanswered = question.before.iter().rev().take_while(|line| line.by == Speaker::Customer);
        let burst = unanswered.fold(question.text.clone(), |burst, line| format!("{} {burst}", line.text));
        if matches.sure.is_none() && !matches.is_denied && burst != question.text {
            // An action needs a message of its own.
            matches.sure = match_entries(faqs, &burst, None, SOURCES_MAX).sure.filter(|entry| entry.action.is_none());
        }
        let Some(meant) = earlier.and_then(|earlier| follow_up(faqs, earlier, &question.text)) else { return };
        if matches.sure.is_some_and(|sure| sure.entry.id == meant.entry.id || sure.action.is_some()) {
            return;
        }
        // The customer may have changed the subject, so they choose.
        let others = matches.sure.take().map_or_else(|| matches.choices.clone(), |sure| vec![sure]);
        matches.choices = first_then(meant, others).take(CHOICES_MAX).collect();
        matches.nearest = first_then(meant, std::mem::take(&mut matches.nearest)).collect();
    }

    /// What else the message raises, unless it only puts the same question in other words.
    async fn other_matter(&self, answered: EntryRef<'_>, text: &str) -> Option<String> {
        let rest = Some(other_matters(self.faqs.all(), answered.entry, text).join(" ")).filter(|rest| !rest.is_empty())?;
        let ([meanings, _], _) = self.meanings(&rest).await;
        let sure = match_entries(self.faqs.all(), &rest, meanings.as_ref(), 0).sure;
        sure.is_none_or(|sure| sure.entry.id != answered.entry.id).then_some(rest)
    }

    /// Puts the best sources of the earlier question before a model again, since "any exceptions?" names none.
    async fn keep_sources<'a>(&'a self, earlier: &str, matches: &mut Matches<'a>, passages: &mut Vec<Excerpt>) {
        if let Some(entry) = match_entries(self.faqs.all(), earlier, None, 1).nearest.first() {
            matches.nearest.retain(|other| !std::ptr::eq(other.entry, entry.entry));
            matches.nearest.insert(matches.nearest.len().min(KEPT_SOURCES), *entry);
        }
        if self.library.public_documents().is_empty() {
            return;
        }
        let ([_, meanings], _) = self.meanings(earlier).await;
        let kept = self.library.public.search(earlier, meanings, KEPT_SOURCES).await;
        let is_same = |one: &Excerpt, other: &Excerpt| std::ptr::eq(one.passage(), other.passage());
        let later = passages.split_off(passages.len().min(KEPT_SOURCES));
        for excerpt in kept.into_iter().chain(later) {
            if !passages.iter().any(|known| is_same(known, &excerpt)) {
                passages.push(excerpt);
            }
        }
    }

    async fn answer_publicly(&self, question: &Question, audience: Audience) -> Result<Answer, Fault> {
        let text = question.text.as_str();
        let mut matches = match_entries(self.faqs.all(), text, None, SOURCES_MAX);
        let ([of_entries, of_passages], matching) =
            if matches.is_final { ([None, None], Matching::Words) } else { self.meanings(text).await };
        if of_entries.is_some() {
            matches = match_entries(self.faqs.all(), text, of_entries.as_ref(), SOURCES_MAX);
        }
        let nearest = matches.nearest.iter().take(SHOWN_MAX).map(|found| found.entry.id.clone()).collect();
        let mut answer = Answer { matching, similarity: matches.similarity, nearest, ..Answer::default() };
        let is_agent = audience == Audience::Agent;
        if matches.is_denied && !is_agent {
            return Ok(Answer { finding: Finding::Denied, ..answer });
        }
        let earlier = earlier_question(question);
        self.read_in_context(question, earlier, &mut matches);
        // A language model answers several matters in one reply.
        let by_parts = || first_matter(self.faqs.all(), text).filter(|_| self.writer.is_none() && !is_agent);
        if let Some(sure) = matches.sure.or_else(by_parts) {
            let other_matter = self.other_matter(sure, text).await;
            let says_more = sure.action.is_some() && !covers(self.faqs.all(), sure.entry, text);
            return Ok(Answer { finding: Finding::Entry(FaqAnswer::of(sure)), other_matter, says_more, ..answer });
        }
        let mut passages = Vec::new();
        if is_agent || self.writer.is_some() {
            passages = self.library.public.search(text, of_passages, SOURCES_MAX).await;
        }
        let draft = passages.iter().find(|one| is_agent && one.is_related).cloned();
        if let Some(writer) = &self.writer {
            if let Some(earlier) = earlier {
                self.keep_sources(earlier, &mut matches, &mut passages).await;
            }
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

/// The customer's last message before this one that is about something.
fn earlier_question(question: &Question) -> Option<&str> {
    let said = question.before.iter().rev().filter(|line| line.by == Speaker::Customer).map(|line| line.text.as_str());
    said.take(EARLIER_LINES_MAX).find(|text| has_subject(text) && Formula::of(text).is_none())
}

fn first_then<'a>(first: EntryRef<'a>, others: Vec<EntryRef<'a>>) -> impl Iterator<Item = EntryRef<'a>> {
    std::iter::once(first).chain(others.into_iter().filter(move |other| other.title() != first.title()))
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

    fn timeout(&self) -> Duration {
        let embedding = self.embedder.as_ref().map(|embedder| embedder.timeout()).unwrap_or_default();
        embedding + self.writer.as_ref().map_or(TIMEOUT_WITHOUT_MODEL, |writer| writer.client.timeout() + BEYOND_MODEL)
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        let writer = self.writer.clone();
        Box::pin(async move {
            let (writer, lines) = (writer?, lines.iter().map(spoken).collect::<Vec<_>>());
            summary(&writer.client, &lines).await.ok()?.value.ok().map(|written| written.draft().to_owned())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_answers::answer::Answers;
    use tidegate_answers::faq::{Faq, Format};
    use tidegate_model_client::client::{Provider, Setup};
    use tidegate_model_client::standin::{Play, Standin};
    use tidegate_model_client::written::Outward;

    const FAQ: &str = r#"
[[entry]]
id = "refund-time"
intent = "refund"
questions = ["How long does a refund take?", "Where is my refund?", "When do I get my money back?"]
answer = "Seven days."
[[entry]]
id = "complaint"
person = true
questions = ["I want to complain about a refund", "Where can I complain?", "This is a complaint"]
answer = "A colleague sees to it."
"#;

    fn answerer(standin: &Standin) -> Answerer {
        let (faq, _) = Faq::read(FAQ.as_bytes(), Format::Toml).expect("a FAQ");
        let setup = Setup::new(vec![Provider::new("standin", &standin.address(), "any")]);
        let client = Arc::new(Client::in_memory(setup, standin).expect("a client"));
        let writer = Writer { client, outward: Outward::default(), least: Mode::Assisted, guidance: Arc::default() };
        Answerer { faqs: Arc::new(Faqs::new([Answers::new(faq)])), writer: Some(writer), ..Answerer::default() }
    }

    async fn ask(answerer: &Answerer, text: &str) -> Result<Option<Found>, Fault> {
        let question = Question { text: text.to_owned(), before: Vec::new() };
        answerer.answer(question, Audience::Customer).await.map(Answer::into_found)
    }

    /// A question that shares a word with both entries, and is neither's.
    const UNSURE: &str =
        "my sister wants to complain, she paid for the shoes by card, does the refund go to her bank or would it be mine";

    /// The number by which the model knows an entry, in marks.
    fn mark(answerer: &Answerer, id: &str) -> String {
        let near = match_entries(answerer.faqs.all(), UNSURE, None, SOURCES_MAX).nearest;
        format!("[{}]", 1 + near.iter().position(|near| near.entry.id == id).expect("near"))
    }

    #[tokio::test(start_paused = true)]
    async fn the_model_is_asked_where_the_faq_is_not_sure() {
        let standin = Standin::in_memory();
        let answerer = answerer(&standin);
        let sure = ask(&answerer, "How long does a refund take?").await.expect("an answer");
        assert_eq!(sure.map(|found| found.text), Some("Seven days.".to_owned()));
        assert_eq!(ask(&answerer, "0").await, Ok(None));
        assert_eq!(standin.seen().len(), 0, "neither costs a question");

        let (refund, complaint) = (mark(&answerer, "refund-time"), mark(&answerer, "complaint"));
        standin.play([Play::saying(&format!("It goes back within seven days {refund}."), Duration::ZERO)]);
        let found = ask(&answerer, UNSURE).await.expect("an answer").expect("a draft");
        assert_eq!((found.text.as_str(), found.mode), ("It goes back within seven days.", Mode::Assisted));
        assert_eq!((found.source.as_deref(), found.intent.as_deref()), (Some("refund-time"), Some("refund")));
        // Whatever also stands on a source that is people's is theirs.
        standin.play([Play::saying(&format!("Seven days {refund}, or complain {complaint}."), Duration::ZERO)]);
        assert_eq!(ask(&answerer, UNSURE).await.expect("an answer").expect("a draft").mode, Mode::Person);
        standin.play([Play::saying("I think so.", Duration::ZERO)]);
        assert_eq!(ask(&answerer, UNSURE).await.expect("an answer"), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_fault_says_when_to_come_again() {
        let standin = Standin::in_memory();
        let answerer = answerer(&standin);
        standin.play([Play::Error { status: 429, pause: Some(("retry-after", "90".to_owned())) }]);
        assert!(matches!(ask(&answerer, UNSURE).await, Err(Fault::Busy(pause)) if pause > Duration::from_secs(80)));
        let answerer = self::answerer(&standin);
        standin.play((0..3).map(|_| Play::Error { status: 500, pause: None }));
        assert_eq!(ask(&answerer, UNSURE).await, Err(Fault::Failed("the provider failed with code 500".to_owned())));
    }
}
