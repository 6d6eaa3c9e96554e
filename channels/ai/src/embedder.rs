//! [`Embedder`]: the vectors of questions, FAQ entries and passages, from one embedding model.
//!
//! Entries and passages are embedded in the background, and after a change only the new texts are. Vectors are kept in memory only.
//! A text that the server refuses is shortened until it is taken, or else skipped, so that it does not hold up the others.

use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_answers::{Meanings, Thresholds, Vector};
use tidegate_encoder::Worker;
use tidegate_model_client::client::{Client, Fault, NoAnswer, embed};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::task::coop::{consume_budget, unconstrained};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Alibaba's DashScope takes no more texts in one request.
const BATCH: usize = 10;
const BATCH_WITHIN: Duration = Duration::from_secs(30);
/// Prose of this length stays within the 512 tokens of small models. A table of numbers may not.
const TEXT_BYTES_MAX: usize = 1_200;
/// A text that is refused at this length is not too long.
const TEXT_BYTES_MIN: usize = 100;
/// Shows whether a server works at all.
const HARMLESS_TEXT: &str = "test";
const BEGINNING_CHARS: usize = 40;
const QUESTIONS_KEPT: usize = 512;
const BUILT_IN_TIMEOUT: Duration = Duration::from_secs(2);
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// What questions are compared with.
pub(crate) trait Corpus: Send + Sync + 'static {
    /// Each group of texts gets one vector.
    fn texts(&self) -> Vec<Vec<String>>;
}

/// An embedding model with its caches. Use one for each AI agent: it keeps only the latest FAQs and documents.
pub struct Embedder {
    model: Model,
    thresholds: Thresholds,
    questions: Cache,
    pub(crate) entries: Slot,
    pub(crate) passages: Slot,
}

#[derive(Clone)]
enum Model {
    Server(Arc<Client>),
    BuiltIn(Worker),
}

/// Vectors by the hashes of their texts.
#[derive(Default)]
struct Cache {
    hasher: RandomState,
    vectors: Mutex<HashMap<u64, Vector>>,
    /// The beginnings of the texts that were shortened or skipped.
    refused: Mutex<BTreeMap<u64, String>>,
}

/// The vectors of the latest version of a corpus.
#[derive(Default)]
pub(crate) struct Slot {
    cache: Arc<Cache>,
    job: Mutex<Option<Job>>,
}

struct Job {
    corpus: Weak<dyn Corpus>,
    progress: Progress,
    _task: JoinSet<()>,
}

/// None until the first failure or the end.
type State = Option<Result<Arc<[Vector]>, NoAnswer>>;

/// Follows the embedding of one corpus.
#[derive(Clone)]
pub(crate) struct Progress {
    state: watch::Receiver<State>,
    /// Questions wait for a small corpus, but not all through a large one.
    awaited_until: Instant,
}

impl Progress {
    /// The vectors, or the latest failure. The work goes on after a failure.
    pub(crate) async fn finished(mut self) -> Result<Arc<[Vector]>, NoAnswer> {
        let state = self.state.wait_for(Option::is_some).await.ok().and_then(|state| state.clone());
        state.unwrap_or(Err(NoAnswer::Late))
    }

    async fn if_soon(self) -> Option<Arc<[Vector]>> {
        let until = self.awaited_until;
        timeout_at(until, unconstrained(self.finished())).await.ok()?.ok()
    }
}

impl Embedder {
    /// A question waits for the model as long as the client's timeout.
    pub fn new(client: Client, thresholds: Thresholds) -> Self {
        Self::of(Model::Server(Arc::new(client)), thresholds)
    }

    /// With a model that runs in this process.
    pub fn built_in(worker: Worker, thresholds: Thresholds) -> Self {
        Self::of(Model::BuiltIn(worker), thresholds)
    }

    fn of(model: Model, thresholds: Thresholds) -> Self {
        Self { model, thresholds, questions: Cache::default(), entries: Slot::default(), passages: Slot::default() }
    }

    /// The longest that it delays an answer.
    pub fn timeout(&self) -> Duration {
        match &self.model {
            Model::Server(client) => client.timeout(),
            Model::BuiltIn(_) => BUILT_IN_TIMEOUT,
        }
    }

    /// The beginnings of the present texts that the server has refused. They are embedded in part, or found by their words only.
    pub fn refused(&self) -> Vec<String> {
        [&self.entries, &self.passages].iter().flat_map(|slot| slot.cache.refused.lock().clone().into_values()).collect()
    }

    /// Starts to embed a corpus, unless the slot has it already.
    pub(crate) fn follow(&self, slot: &Slot, corpus: Arc<dyn Corpus>) -> Progress {
        let (mut job, wanted) = (slot.job.lock(), Arc::downgrade(&corpus));
        if let Some(job) = job.as_ref().filter(|job| job.corpus.ptr_eq(&wanted)) {
            return job.progress.clone();
        }
        let ((report, state), mut task) = (watch::channel(None), JoinSet::new());
        task.spawn(embed_all(self.model.clone(), Arc::clone(&slot.cache), corpus, report));
        let progress = Progress { state, awaited_until: Instant::now() + self.timeout() };
        *job = Some(Job { corpus: wanted, progress: progress.clone(), _task: task });
        progress
    }

    /// The question's vector beside those of each corpus. None where either is not there in time.
    pub(crate) async fn meanings(&self, text: &str, [first, second]: [Progress; 2]) -> [Option<Meanings>; 2] {
        let (question, first, second) = tokio::join!(self.question(cut(text)), first.if_soon(), second.if_soon());
        [first, second].map(|known| Some(Meanings { question: question.clone()?, known: known?, thresholds: self.thresholds }))
    }

    async fn question(&self, text: &str) -> Option<Vector> {
        let key = self.questions.hasher.hash_one(text);
        let known = self.questions.vectors.lock().get(&key).cloned();
        if known.is_some() {
            return known;
        }
        let vector = Vector::new(&match &self.model {
            Model::Server(client) => embed(client, &[text], self.timeout()).await.ok()?.pop()?,
            Model::BuiltIn(worker) => timeout(self.timeout(), worker.embed(text)).await.ok()?.ok()?,
        });
        let mut vectors = self.questions.vectors.lock();
        if vectors.len() >= QUESTIONS_KEPT {
            vectors.clear();
        }
        vectors.insert(key, vector.clone());
        Some(vector)
    }
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]
}

async fn embed_all(model: Model, cache: Arc<Cache>, corpus: Arc<dyn Corpus>, report: watch::Sender<State>) {
    let Ok(groups) = tokio::task::spawn_blocking(move || corpus.texts()).await else { return };
    let (mut used, mut missing) = (HashMap::new(), Vec::new());
    for group in &groups {
        for text in group {
            let key = cache.hasher.hash_one(cut(text));
            let known = cache.vectors.lock().get(&key).cloned();
            match known {
                Some(vector) => drop(used.insert(key, vector)),
                None => missing.push(cut(text)),
            }
        }
        consume_budget().await;
    }
    cache.vectors.lock().clone_from(&used);
    cache.refused.lock().retain(|key, _| used.contains_key(key));
    for batch in missing.chunks(BATCH) {
        let vectors = match &model {
            Model::Server(client) => embed_batch(client, batch, &report).await,
            Model::BuiltIn(_) => None,
        };
        for (at, text) in batch.iter().enumerate() {
            let key = cache.hasher.hash_one(*text);
            let vector = match (&vectors, &model) {
                (Some(vectors), _) => Some(Vector::new(&vectors[at])),
                (None, Model::Server(client)) => embed_alone(client, text, &cache, &report).await,
                (None, Model::BuiltIn(worker)) => {
                    // The worker reports why. Its files will not get better, so words decide from now on.
                    let Ok(numbers) = worker.embed_in_background(text).await else { return };
                    Some(Vector::new(&numbers))
                }
            };
            if let Some(vector) = vector {
                cache.vectors.lock().insert(key, vector.clone());
                used.insert(key, vector);
            }
        }
    }
    let mut means = Vec::with_capacity(groups.len());
    for group in &groups {
        let own: Vec<_> = group.iter().filter_map(|text| used.get(&cache.hasher.hash_one(cut(text))).cloned()).collect();
        means.push(Vector::mean(&own));
        consume_budget().await;
    }
    report.send_replace(Some(Ok(means.into())));
}

/// The vector of as much of a text as the server takes.
async fn embed_alone(client: &Client, text: &str, cache: &Cache, report: &watch::Sender<State>) -> Option<Vector> {
    let mut part = text;
    let vector = loop {
        match embed_batch(client, &[part], report).await {
            Some(vectors) => break vectors.first().map(|numbers| Vector::new(numbers)),
            None if part.len() <= TEXT_BYTES_MIN => break None,
            None => part = &part[..part.floor_char_boundary(part.len() * 2 / 3)],
        }
    };
    if vector.is_none() || part.len() < text.len() {
        let beginning: String = text.replace('\n', " ").chars().take(BEGINNING_CHARS).collect();
        let outcome = if vector.is_some() { "shortened" } else { "skipped" };
        tracing::warn!(beginning, "the embedding model refuses a text, which is {outcome}");
        cache.refused.lock().insert(cache.hasher.hash_one(text), beginning);
    }
    vector
}

/// Tries until it succeeds. None if the server works, but not with these texts.
async fn embed_batch(client: &Client, texts: &[&str], report: &watch::Sender<State>) -> Option<Vec<Vec<f32>>> {
    let mut pause = PAUSE_MIN;
    loop {
        match embed(client, texts, BATCH_WITHIN).await {
            Ok(vectors) => return Some(vectors),
            Err(NoAnswer::Busy { again }) => sleep(again.max(PAUSE_MIN)).await,
            Err(error) => {
                // The status does not tell: servers refuse a long text with 400, 413, 422 or 500.
                let may_be_the_text =
                    matches!(error, NoAnswer::Fault(Fault::Refused { .. } | Fault::Failed { .. } | Fault::Malformed));
                if may_be_the_text && embed(client, &[HARMLESS_TEXT], BATCH_WITHIN).await.is_ok() {
                    return None;
                }
                report.send_replace(Some(Err(error)));
                sleep(pause).await;
                pause = (pause * 2).min(PAUSE_MAX);
            }
        }
    }
}
