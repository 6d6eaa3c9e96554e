//! What an AI agent answers from: its FAQs, the entries that were added over the API, its tenant's documents and its models.
//!
//! A learnt FAQ is large. A small one is therefore learnt at the first question, which takes milliseconds, and dropped when nobody
//! asks. A large one is learnt in the background and kept; until then the one before it answers.

use super::AiConfig;
use super::built_in::{BuiltInEmbedder, BuiltInModel};
use super::model::{EmbeddingsConfig, ModelConfig};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tidegate_ai::mind::{Fault, Line, Question};
use tidegate_ai::{Answer, Answerer, Answering, Audience, Embedder, FaqAnswer, Faqs, Finding, Library, Matching, Writer};
use tidegate_answers::answer::Answers;
use tidegate_answers::faq::{Action, Entry, Faq, add_entries};
use tidegate_answers::text::is_han;
use tidegate_model::port::BoxFuture;
use tidegate_model_client::PictureError;
use tidegate_model_client::assist::Costly;
use tidegate_model_client::client::{Client, SetupError};
use tidegate_model_client::written::Outward;
use tidegate_router::http::FaqEntry;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep_until};

/// FAQs with more phrasings than this are large.
const SMALL_MAX: usize = 1_000;
/// Small ones are dropped after this long without a question.
const KEPT_FOR: Duration = Duration::from_secs(300);

/// Large FAQs are learnt one at a time, so that they take one core at most.
static LARGE: Semaphore = Semaphore::const_new(1);

/// With the time of the last question.
type Learnt = Option<(Arc<Faqs>, Instant)>;

/// One version of an agent's FAQs.
pub(super) struct Knowledge {
    faqs: Arc<[Faq]>,
    added: Arc<[FaqEntry]>,
    learnt: Arc<tokio::sync::Mutex<Learnt>>,
}

impl Knowledge {
    pub(super) fn new(faqs: Arc<[Faq]>, added: Arc<[FaqEntry]>) -> Arc<Self> {
        Arc::new(Self { faqs, added, learnt: Arc::default() })
    }

    fn is_large(&self) -> bool {
        let own = self.faqs.iter().map(|faq| {
            let synonyms = faq.synonyms().iter().map(Vec::len);
            faq.entries().iter().map(|entry| entry.questions.len()).chain(synonyms).sum::<usize>() + faq.elsewhere().len()
        });
        own.chain(self.added.iter().map(|entry| entry.questions.len())).sum::<usize>() > SMALL_MAX
    }

    /// Learns it if need be. The work goes on, and is not repeated, if the caller gives up.
    pub(super) async fn faqs(self: &Arc<Self>) -> Option<Arc<Faqs>> {
        let mut learnt = Arc::clone(&self.learnt).lock_owned().await;
        if let Some((faqs, used)) = &mut *learnt {
            *used = Instant::now();
            return Some(Arc::clone(faqs));
        }
        let (is_large, wanted) = (self.is_large(), Arc::downgrade(self));
        let learn = async move {
            let _turn = if is_large { LARGE.acquire().await.ok() } else { None };
            let this = wanted.upgrade()?;
            let learn = move || Faqs::new(merged(this.faqs.to_vec(), &this.added).into_iter().map(Answers::new));
            let faqs = Arc::new(tokio::task::spawn_blocking(learn).await.ok()?);
            *learnt = Some((Arc::clone(&faqs), Instant::now()));
            if !is_large {
                tokio::spawn(drop_when_idle(wanted, KEPT_FOR));
            }
            Some(faqs)
        };
        tokio::spawn(learn).await.ok()?
    }
}

async fn drop_when_idle(knowledge: Weak<Knowledge>, after: Duration) {
    let mut due = Instant::now() + after;
    loop {
        sleep_until(due).await;
        let Some(knowledge) = knowledge.upgrade() else { return };
        let mut learnt = knowledge.learnt.lock().await;
        learnt.take_if(|(_, used)| *used + after <= Instant::now());
        let Some((_, used)) = &*learnt else { return };
        due = *used + after;
    }
}

/// An entry joins the first FAQ of its language, because confidence is calibrated within a FAQ.
fn merged(mut faqs: Vec<Faq>, entries: &[FaqEntry]) -> Vec<Faq> {
    let is_chinese = |questions: &[String]| questions.first().is_some_and(|question| question.contains(is_han));
    for chinese in [false, true] {
        let entry = |entry: FaqEntry| {
            let (tool, form) = tidegate_router::http::tool_and_form(&entry);
            let FaqEntry { id, questions, answer, .. } = entry;
            let action = tool.map(Action::Tool).or_else(|| form.map(Action::Form));
            (Entry { id, questions, answer, intent: None, person: false, line: 0 }, action)
        };
        let own: Vec<_> = entries.iter().filter(|entry| is_chinese(&entry.questions) == chinese).cloned().map(entry).collect();
        if own.is_empty() {
            continue;
        }
        let fits = |faq: &Faq| faq.entries().first().is_some_and(|entry| is_chinese(&entry.questions) == chinese);
        let place = faqs.iter().position(fits);
        match (add_entries(place.map(|place| faqs[place].clone()).unwrap_or_default(), own), place) {
            (Ok((faq, _)), Some(place)) => faqs[place] = faq,
            (Ok((faq, _)), None) => faqs.push(faq),
            (Err(error), _) => tracing::error!("the added FAQ entries are left out: {error}"),
        }
    }
    faqs
}

/// What an AI agent with these settings would answer from, with clients and budgets of its own. It needs no node.
pub async fn answerer(config: &AiConfig, added: &[FaqEntry], library: &Library, built_in: &BuiltInModel) -> Option<Answerer> {
    let mind = Current::new(&Arc::default(), built_in);
    mind.set(config, &added.into(), library);
    mind.ready().await;
    mind.answerer().await
}

/// A model. Its client, which counts the budget, is made at the first use and outlasts changes of the other settings.
struct Model<C, T> {
    config: C,
    client: OnceLock<Option<Arc<T>>>,
}

impl<C: Clone + PartialEq, T> Model<C, T> {
    fn replace(model: &mut Option<Self>, config: Option<&C>) {
        if model.as_ref().map(|model| &model.config) != config {
            *model = config.cloned().map(|config| Self { config, client: OnceLock::new() });
        }
    }

    fn client(&self, make: impl FnOnce(&C) -> Result<T, SetupError>) -> Option<Arc<T>> {
        let report = |error: &SetupError| tracing::error!(%error, "an AI agent's model cannot be used");
        self.client.get_or_init(|| make(&self.config).inspect_err(report).ok().map(Arc::new)).clone()
    }
}

/// All of a mind but its FAQs.
#[derive(Default)]
struct Parts {
    library: Library,
    greeting_en: Option<String>,
    greeting_zh: Option<String>,
    guidance: Arc<str>,
    writer: Option<Model<ModelConfig, Client>>,
    embeddings: Option<Model<EmbeddingsConfig, Embedder>>,
    /// Used without `embeddings`.
    built_in: BuiltInEmbedder,
    vision: Option<Model<ModelConfig, Client>>,
}

impl Parts {
    fn embedder(&mut self) -> Option<Arc<Embedder>> {
        match &self.embeddings {
            Some(model) => model.client(EmbeddingsConfig::embedder),
            None => self.built_in.get(),
        }
    }
}

/// The metrics of a node's minds.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) questions: AtomicU64,
    pub(super) choices: AtomicU64,
    pub(super) from_documents: AtomicU64,
    pub(super) fallbacks: AtomicU64,
}

impl Counts {
    fn add(&self, answer: &Answer) {
        let count = |counter: &AtomicU64, is_so: bool| counter.fetch_add(is_so.into(), Ordering::Relaxed);
        let is_cited = matches!(&answer.finding, Finding::Written(_, cited) if !cited.is_empty());
        count(&self.from_documents, is_cited || matches!(answer.finding, Finding::Passage(..)));
        count(&self.choices, matches!(answer.finding, Finding::Choices(_)));
        count(&self.fallbacks, answer.matching == Matching::Fallback);
    }
}

/// An agent's mind, whose parts are replaced while it serves. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Current(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// What answers; none until the first large FAQ is learnt.
    answering: watch::Sender<Option<Arc<Knowledge>>>,
    /// The latest version, and the task that learns it.
    latest: Mutex<Option<(Arc<Knowledge>, tokio::task::JoinSet<()>)>>,
    parts: Mutex<Parts>,
    /// Embeds the latest version before a customer asks.
    embedding: Mutex<tokio::task::JoinSet<()>>,
    counts: Arc<Counts>,
}

impl Current {
    pub(super) fn new(counts: &Arc<Counts>, built_in: &BuiltInModel) -> Self {
        let parts = Mutex::new(Parts { built_in: BuiltInEmbedder::new(built_in), ..Parts::default() });
        Self(Arc::new(Shared { counts: Arc::clone(counts), parts, ..Shared::default() }))
    }

    /// For a tenant that has documents and no AI agent.
    pub(super) fn of_documents(library: Library, counts: &Arc<Counts>, built_in: &BuiltInModel) -> Self {
        let mind = Self::new(counts, built_in);
        mind.0.parts.lock().library = library;
        mind.set_faqs(&[], &Arc::default());
        mind
    }

    /// Replaces what has changed. Never waits.
    pub(super) fn set(&self, config: &AiConfig, added: &Arc<[FaqEntry]>, library: &Library) {
        {
            let mut parts = self.0.parts.lock();
            parts.library = library.clone();
            parts.greeting_en.clone_from(&config.greeting_en);
            parts.greeting_zh.clone_from(&config.greeting_zh);
            parts.guidance = config.guidance.as_str().into();
            Model::replace(&mut parts.writer, config.model.as_ref());
            Model::replace(&mut parts.embeddings, config.embeddings.as_ref());
            Model::replace(&mut parts.vision, config.vision.as_ref());
        }
        self.set_faqs(&config.faqs, added);
        let (latest, mut embedding) =
            (self.0.latest.lock().as_ref().map(|(latest, _)| Arc::clone(latest)), tokio::task::JoinSet::new());
        if let Some(knowledge) = latest.filter(|_| self.has_embeddings()) {
            let shared = Arc::downgrade(&self.0);
            embedding.spawn(async move {
                let answerer = knowledge.faqs().await.zip(shared.upgrade()).map(|(faqs, shared)| Self(shared).with(faqs));
                let _logged_and_tried_again = answerer.unwrap_or_default().prepare().await;
            });
        }
        *self.0.embedding.lock() = embedding;
    }

    fn set_faqs(&self, faqs: &[Faq], added: &Arc<[FaqEntry]>) {
        let mut latest = self.0.latest.lock();
        if latest.as_ref().is_some_and(|(known, _)| *known.faqs == *faqs && known.added == *added) {
            return;
        }
        let knowledge = Knowledge::new(faqs.into(), Arc::clone(added));
        let mut learning = tokio::task::JoinSet::new();
        if knowledge.is_large() {
            let (shared, knowledge) = (Arc::downgrade(&self.0), Arc::clone(&knowledge));
            learning.spawn(async move {
                if knowledge.faqs().await.is_some()
                    && let Some(shared) = shared.upgrade()
                {
                    let latest = shared.latest.lock();
                    if latest.as_ref().is_some_and(|(latest, _)| Arc::ptr_eq(latest, &knowledge)) {
                        shared.answering.send_replace(Some(knowledge));
                    }
                }
            });
        } else {
            self.0.answering.send_replace(Some(Arc::clone(&knowledge)));
        }
        *latest = Some((knowledge, learning));
    }

    /// Resolves once it can answer.
    pub(super) async fn ready(&self) {
        let _never_closed = self.0.answering.subscribe().wait_for(Option::is_some).await.is_ok();
    }

    /// The learnt FAQs; none before it is ready.
    pub(super) async fn faqs(&self) -> Option<Arc<Faqs>> {
        let knowledge = self.0.answering.borrow().clone();
        knowledge?.faqs().await
    }

    /// The present version of all its parts; none before it is ready. Its answers are not counted.
    pub(super) async fn answerer(&self) -> Option<Answerer> {
        Some(self.with(self.faqs().await?))
    }

    pub(super) fn library(&self) -> Library {
        self.0.parts.lock().library.clone()
    }

    pub(super) fn greeting(&self, is_chinese: bool) -> Option<String> {
        let parts = self.0.parts.lock();
        if is_chinese { parts.greeting_zh.clone() } else { parts.greeting_en.clone() }
    }

    /// The beginnings of the texts that the embedding model has refused.
    pub(super) fn refused_texts(&self) -> Vec<String> {
        let parts = self.0.parts.lock();
        let embedder = parts.embeddings.as_ref().and_then(|model| model.client.get()?.as_ref());
        embedder.map(|embedder| embedder.refused()).unwrap_or_default()
    }

    pub(super) fn has_embeddings(&self) -> bool {
        let mut parts = self.0.parts.lock();
        parts.embeddings.is_some() || parts.built_in.get().is_some()
    }

    fn with(&self, faqs: Arc<Faqs>) -> Answerer {
        let mut parts = self.0.parts.lock();
        let writer = parts.writer.as_ref().and_then(|model| {
            let client = model.client(ModelConfig::client)?;
            Some(Writer { client, outward: Outward::default(), least: model.config.mode, guidance: Arc::clone(&parts.guidance) })
        });
        let embedder = parts.embedder();
        let vision = parts.vision.as_ref().and_then(|model| model.client(|config| config.client_named(&["vision"])));
        Answerer { faqs, library: parts.library.clone(), embedder, writer, vision }
    }
}

impl Answering for Current {
    fn answer(&self, question: Question, audience: Audience) -> BoxFuture<Result<Answer, Fault>> {
        let this = self.clone();
        Box::pin(async move {
            this.0.counts.questions.fetch_add(1, Ordering::Relaxed);
            let answerer = this.answerer().await.ok_or_else(|| Fault::Failed("the FAQs are not learnt".into()))?;
            answerer.answer(question, audience).await.inspect(|answer| this.0.counts.add(answer))
        })
    }

    fn entry(&self, key: &str) -> BoxFuture<Option<FaqAnswer>> {
        let (this, key) = (self.clone(), key.to_owned());
        Box::pin(async move { this.answerer().await?.entry(&key).await })
    }

    fn sees_pictures(&self) -> bool {
        self.0.parts.lock().vision.is_some()
    }

    fn describe(&self, picture: Vec<u8>, is_chinese: bool) -> BoxFuture<Result<Costly<String>, PictureError>> {
        self.with(Arc::default()).describe(picture, is_chinese)
    }

    fn timeout(&self) -> Duration {
        self.with(Arc::default()).timeout()
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        self.with(Arc::default()).summary(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faq(answer: &str, entries: usize) -> Arc<[Faq]> {
        let entry = |at| Entry {
            id: format!("e{at}"),
            questions: vec![format!("where is parcel p{at}")],
            answer: answer.into(),
            ..Entry::default()
        };
        [Faq::new((0..entries).map(entry).collect()).expect("a FAQ").0].into()
    }

    fn answer_of(mind: &Current) -> Option<String> {
        mind.0.answering.borrow().as_ref().map(|known| known.faqs[0].entries()[0].answer.clone())
    }

    #[test]
    fn an_added_entry_keeps_its_tool_or_form() {
        let added = serde_json::json!([
            { "id": "a", "questions": ["where is parcel p0"], "answer": "", "tool": "track" },
            { "id": "b", "questions": ["退货"], "answer": "好的", "form": "return" },
        ]);
        let added: Vec<FaqEntry> = serde_json::from_value(added).expect("entries");
        let faqs = merged(faq("Here.", 3).to_vec(), &added);
        let actions = faqs.iter().flat_map(tidegate_answers::faq::actions);
        let found: Vec<_> = actions.map(|(entry, action)| (entry.id.as_str(), action.clone())).collect();
        assert_eq!(found, [("a", Action::Tool("track".into())), ("b", Action::Form("return".into()))]);
    }

    #[tokio::test]
    async fn a_small_faq_takes_memory_only_while_it_is_asked() {
        let mind = Current::default();
        mind.set_faqs(&faq("Here.", 3), &Arc::default());
        let knowledge = mind.0.answering.borrow().clone().expect("ready at once");
        assert!(knowledge.learnt.lock().await.is_none());
        let first = mind.faqs().await.expect("learnt");
        mind.set_faqs(&faq("Here.", 3), &Arc::default());
        assert!(Arc::ptr_eq(&first, &mind.faqs().await.expect("learnt")), "the same FAQ is not learnt again");
        drop_when_idle(Arc::downgrade(&knowledge), Duration::ZERO).await;
        assert_eq!(Arc::strong_count(&first), 1);
        assert!(mind.faqs().await.is_some(), "it is learnt again");
    }

    #[tokio::test]
    async fn the_old_faq_answers_while_a_large_one_is_learnt_and_a_later_one_wins() {
        let (mind, none) = (Current::default(), Arc::default());
        let turn = LARGE.acquire().await.expect("never closed");
        mind.set_faqs(&faq("small", 3), &none);
        mind.set_faqs(&faq("overtaken", SMALL_MAX + 1), &none);
        tokio::task::yield_now().await;
        mind.set_faqs(&faq("large", SMALL_MAX + 1), &none);
        assert_eq!(answer_of(&mind).as_deref(), Some("small"));
        let mut answering = mind.0.answering.subscribe();
        drop(turn);
        answering.changed().await.expect("learnt");
        assert_eq!(answer_of(&mind).as_deref(), Some("large"));
    }
}
