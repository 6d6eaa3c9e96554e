//! Where subscriptions lie: a node alone has files of its own, the nodes of a cluster have them in common (`tidegate_cluster`).
//!
//! A subscription has three parts ([`Part`]), each replaced whole. Whoever delivers loads all of them once and writes what changed.
//! It refuses to know what the parts say.

use super::records::{Book, BookError, Part};
use super::settings::HookError;
use std::path::Path;
use std::sync::Arc;
use tidegate_journal::RealDisk;
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;

/// What is kept of a subscription.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kept {
    /// Its number within the tenant.
    pub id: u32,
    /// Its settings.
    pub subscription: Vec<u8>,
    /// How far delivery has come.
    pub standing: Option<Vec<u8>>,
    /// Its dead letters.
    pub letters: Option<Vec<u8>>,
}

/// See the module head.
pub trait Store: Send + Sync + 'static {
    /// Every subscription, by number, and the highest number that is known to have been given.
    fn load(&self) -> BoxFuture<Result<(Vec<Kept>, u32), HookError>>;

    /// Replaces parts of one, in this order; they are durable when it returns.
    fn write(&self, tenant: TenantId, id: u32, parts: Vec<(Part, Vec<u8>)>) -> BoxFuture<Result<(), HookError>>;

    /// Removes one.
    fn remove(&self, tenant: TenantId, id: u32) -> BoxFuture<Result<(), HookError>>;
}

/// The files of a node alone.
pub struct Files {
    book: Arc<Book<RealDisk>>,
    runtime: tokio::runtime::Handle,
}

impl Files {
    /// Opens their directory, and makes it where there is none.
    pub fn open(directory: &Path, runtime: tokio::runtime::Handle) -> Result<Self, HookError> {
        let named = |source| HookError::Directory { directory: directory.display().to_string(), source };
        std::fs::create_dir_all(directory).map_err(named)?;
        Ok(Self { book: Arc::new(Book(RealDisk::open(directory).map_err(named)?)), runtime })
    }

    /// Does something with the files on a thread that may wait.
    fn act<R: Send + 'static>(
        &self,
        act: impl FnOnce(&Book<RealDisk>) -> Result<R, BookError> + Send + 'static,
    ) -> BoxFuture<Result<R, HookError>> {
        let book = Arc::clone(&self.book);
        let done = self.runtime.spawn_blocking(move || act(&book));
        Box::pin(async move { done.await.map_err(|_| HookError::Closed)?.map_err(HookError::from) })
    }
}

impl Store for Files {
    fn load(&self) -> BoxFuture<Result<(Vec<Kept>, u32), HookError>> {
        self.act(|book| {
            let mut all = Vec::new();
            for id in book.list()? {
                all.push(Kept {
                    id,
                    subscription: book.read(id, Part::Subscription)?.unwrap_or_default(),
                    standing: book.read(id, Part::Standing)?,
                    letters: book.read(id, Part::Letters)?,
                });
            }
            let last = all.iter().map(|kept| kept.id).max().unwrap_or(0);
            Ok((all, last))
        })
    }

    fn write(&self, _: TenantId, id: u32, parts: Vec<(Part, Vec<u8>)>) -> BoxFuture<Result<(), HookError>> {
        self.act(move |book| parts.iter().try_for_each(|(part, bytes)| book.write(id, *part, bytes)))
    }

    fn remove(&self, _: TenantId, id: u32) -> BoxFuture<Result<(), HookError>> {
        self.act(move |book| book.remove(id))
    }
}
