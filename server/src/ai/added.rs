//! Teaches AI agents the FAQ entries that are added over the API, while they serve.

use super::model::ModelConfig;
use parking_lot::RwLock;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_ai::mind::{Fault, Line, Question, Reply};
use tidegate_ai::{Faqs, Mind};
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::Found;
use tidegate_answers::faq::{Entry, Faq};
use tidegate_answers::text::is_han;
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_router::documents::Documents;
use tidegate_router::http::FaqEntry;

/// How often the entries are compared with those that were learnt. Another node may have written them.
const EVERY: Duration = Duration::from_secs(1);

/// A mind that is replaced when the entries change.
pub(super) struct Current(RwLock<Arc<dyn Mind>>);

/// What a mind is made of, beside the added entries.
pub(super) struct Sources {
    pub tenant: TenantId,
    pub faqs: Vec<Faq>,
    pub model: Option<ModelConfig>,
    pub documents: Arc<Documents>,
}

impl Current {
    /// Learns everything, and goes on doing so until it is dropped.
    pub(super) async fn start(sources: Sources) -> anyhow::Result<Arc<Self>> {
        let entries = sources.documents.list(sources.tenant);
        let current = Arc::new(Self(RwLock::new(sources.learn(&entries).await?)));
        tokio::spawn(follow(Arc::downgrade(&current), sources, entries));
        Ok(current)
    }

    fn get(&self) -> Arc<dyn Mind> {
        Arc::clone(&self.0.read())
    }
}

async fn follow(current: Weak<Current>, sources: Sources, mut learnt: Vec<FaqEntry>) {
    loop {
        tokio::time::sleep(EVERY).await;
        let Some(current) = current.upgrade() else { return };
        let entries = sources.documents.list(sources.tenant);
        if entries != learnt {
            match sources.learn(&entries).await {
                Ok(mind) => *current.0.write() = mind,
                Err(error) => tracing::error!(tenant = sources.tenant.0, "the added FAQ entries cannot be used: {error:#}"),
            }
            learnt = entries;
        }
    }
}

impl Sources {
    async fn learn(&self, entries: &[FaqEntry]) -> anyhow::Result<Arc<dyn Mind>> {
        let faqs = merged(self.faqs.clone(), entries);
        let faqs = Arc::new(tokio::task::spawn_blocking(move || Faqs::new(faqs.into_iter().map(Answers::new))).await?);
        Ok(match &self.model {
            Some(model) => Arc::new(model.mind(faqs)?),
            None => faqs,
        })
    }
}

/// An entry joins the first FAQ of its language, because confidence is calibrated within a FAQ.
fn merged(mut faqs: Vec<Faq>, entries: &[FaqEntry]) -> Vec<Faq> {
    let is_chinese = |questions: &[String]| questions.first().is_some_and(|question| question.contains(is_han));
    for chinese in [false, true] {
        let entry = |FaqEntry { id, questions, answer, .. }| Entry { id, questions, answer, intent: None, person: false, line: 0 };
        let own: Vec<_> = entries.iter().filter(|entry| is_chinese(&entry.questions) == chinese).cloned().map(entry).collect();
        if own.is_empty() {
            continue;
        }
        let fits = |faq: &Faq| faq.entries().first().is_some_and(|entry| is_chinese(&entry.questions) == chinese);
        let place = faqs.iter().position(fits);
        match (place.map(|place| faqs[place].clone()).unwrap_or_default().with_entries(own), place) {
            (Ok((faq, _)), Some(place)) => faqs[place] = faq,
            (Ok((faq, _)), None) => faqs.push(faq),
            (Err(error), _) => tracing::error!("the added FAQ entries are left out: {error}"),
        }
    }
    faqs
}

impl Mind for Current {
    fn ask(&self, question: Question) -> BoxFuture<Result<Reply, Fault>> {
        self.get().ask(question)
    }

    fn timeout(&self) -> Duration {
        self.get().timeout()
    }

    fn sure(&self, text: &str) -> Option<Found> {
        self.get().sure(text)
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        self.get().summary(lines)
    }
}
