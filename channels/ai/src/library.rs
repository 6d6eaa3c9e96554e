//! [`Library`]: one version of a tenant's documents.
//!
//! Public and internal documents have separate indexes. The internal one yields only [`InternalExcerpt`]s, which no prompt, draft or
//! answer can hold, and its texts go to no embedding model.

use crate::embedder::Corpus;
use futures_util::FutureExt as _;
use futures_util::future::Shared;
use std::sync::Arc;
use tidegate_answers::{Document, Excerpt, Meanings, PassageIndex};
use tidegate_model::port::BoxFuture;
use tokio::task::spawn_blocking;

/// Internal passages that an agent is shown.
const INTERNAL_MAX: usize = 3;

/// A tenant's documents. Cheap to clone. They are indexed at the first search, so a changed library never answers from the old one.
#[derive(Clone)]
pub struct Library {
    pub(crate) public: Arc<Collection>,
    internal: Arc<Collection>,
}

/// A passage for agents' eyes only.
#[derive(Clone, Debug, PartialEq)]
pub struct InternalExcerpt(Excerpt);

pub(crate) struct Collection {
    documents: Vec<Arc<Document>>,
    index: Shared<BoxFuture<Option<Arc<PassageIndex>>>>,
}

impl InternalExcerpt {
    /// Show it marked as internal, and never as a reply.
    pub fn for_staff(&self) -> &Excerpt {
        &self.0
    }
}

impl Default for Library {
    fn default() -> Self {
        Self::new(&[])
    }
}

impl Library {
    /// Never waits.
    pub fn new(documents: &[Arc<Document>]) -> Self {
        let (internal, public) = documents.iter().cloned().partition(|document| document.is_internal);
        Self { public: Collection::new(public), internal: Collection::new(internal) }
    }

    /// The next version. It keeps an index whose documents are the same.
    #[must_use]
    pub fn with(&self, documents: &[Arc<Document>]) -> Self {
        let Self { public, internal } = Self::new(documents);
        let keep = |old: &Arc<Collection>, new: Arc<Collection>| if old.documents == new.documents { Arc::clone(old) } else { new };
        Self { public: keep(&self.public, public), internal: keep(&self.internal, internal) }
    }

    /// The documents that customers may be shown.
    pub fn public_documents(&self) -> &[Arc<Document>] {
        &self.public.documents
    }

    /// How many passages it has.
    pub fn passages(&self) -> usize {
        self.public.documents.iter().chain(&self.internal.documents).map(|document| document.passages.len()).sum()
    }

    pub(crate) async fn search_internal(&self, text: &str) -> Vec<InternalExcerpt> {
        let found = self.internal.search(text, None, INTERNAL_MAX).await;
        found.into_iter().filter(|one| one.is_related).map(InternalExcerpt).collect()
    }
}

impl Collection {
    fn new(documents: Vec<Arc<Document>>) -> Arc<Self> {
        let own = documents.clone();
        let index = async move { spawn_blocking(move || Arc::new(PassageIndex::new(own))).await.ok() };
        Arc::new(Self { documents, index: index.boxed().shared() })
    }

    pub(crate) async fn search(&self, text: &str, meanings: Option<Meanings>, rows: usize) -> Vec<Excerpt> {
        if self.documents.is_empty() {
            return Vec::new();
        }
        let (Some(index), text) = (self.index.clone().await, text.to_owned()) else { return Vec::new() };
        spawn_blocking(move || index.search(&text, meanings.as_ref(), rows)).await.unwrap_or_default()
    }
}

impl Corpus for Collection {
    fn texts(&self) -> Vec<Vec<String>> {
        self.documents.iter().flat_map(|document| document.texts()).map(|text| vec![text]).collect()
    }
}
