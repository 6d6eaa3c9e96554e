//! The three sets of objects that cross shards, as one node holds them. Copies merge in any order, so they need no leader.

use super::directory::Directory;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_feature::kinds::is_shared_between_shards;
use tidegate_router::documents::{Documents, kind_of as document_kind, of_kinds as documents_of_kinds};
use tidegate_router::replicated::{Digests, Object, Shelf, bucket_of};

/// Bytes of objects in one answer, about.
const ANSWER_BYTES: usize = 2 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Set {
    /// The only one that edges have.
    Directory,
    Tokens,
    /// Users, and what else [`is_shared_between_shards`] lists.
    Documents,
}

/// A data node's tokens and shared documents.
pub(super) struct Grants {
    tokens: Arc<dyn Shelf>,
    documents: Arc<Documents>,
    /// The digests of the shared documents, unless `is_stale`.
    digests: Mutex<Vec<u64>>,
    is_stale: Arc<AtomicBool>,
}

/// One set on this node. Every method may block.
pub(super) enum Held {
    Directory(Arc<Directory>),
    Tokens(Arc<Grants>),
    Documents(Arc<Grants>),
}

pub(super) fn digests(objects: &[Object]) -> Vec<u64> {
    let mut digests = Digests::default();
    objects.iter().for_each(|object| digests.turn(&object.name, &object.version));
    digests.all()
}

/// One digest for a whole set.
pub(super) fn summary(digests: &[u64]) -> u64 {
    digests.iter().fold(0, |all, digest| all ^ digest)
}

pub(super) fn is_shared(document: &Object) -> bool {
    is_shared_between_shards(document_kind(&document.name))
}

impl Grants {
    pub(super) fn new(tokens: Arc<dyn Shelf>, documents: Arc<Documents>) -> Self {
        let is_stale = Arc::new(AtomicBool::new(true));
        let mark = Arc::clone(&is_stale);
        documents.watch(move |_, kind| {
            if is_shared_between_shards(kind) {
                mark.store(true, Ordering::Release);
            }
        });
        Self { tokens, documents, digests: Mutex::default(), is_stale }
    }

    fn shared(&self) -> Vec<Object> {
        let kinds: Vec<u8> = (0..=u8::MAX).filter(|kind| is_shared_between_shards(*kind)).collect();
        documents_of_kinds(&self.documents, &kinds)
    }
}

impl Held {
    /// A digest of each bucket.
    pub(super) fn digests(&self) -> Vec<u64> {
        match self {
            Self::Directory(directory) => digests(&directory.table().objects),
            Self::Tokens(grants) => grants.tokens.digests(),
            Self::Documents(grants) => {
                let mut known = grants.digests.lock();
                if grants.is_stale.swap(false, Ordering::AcqRel) {
                    *known = digests(&grants.shared());
                }
                known.clone()
            }
        }
    }

    /// The objects of as many buckets as one answer carries, and the buckets that are left.
    pub(super) fn buckets(&self, mut wanted: Vec<usize>) -> (Vec<Object>, Vec<usize>) {
        wanted.sort_unstable();
        let mut objects = match self {
            Self::Directory(directory) => directory.table().objects.clone(),
            Self::Tokens(grants) => grants.tokens.buckets(&wanted),
            Self::Documents(grants) => grants.shared(),
        };
        objects.retain(|object| wanted.binary_search(&bucket_of(&object.name)).is_ok());
        let last = cut(&mut objects);
        wanted.retain(|bucket| *bucket > last);
        (objects, wanted)
    }

    /// Keeps the objects that are newer than this node's.
    pub(super) fn keep(&self, mut objects: Vec<Object>) -> io::Result<()> {
        match self {
            Self::Directory(directory) => directory.keep(objects),
            Self::Tokens(grants) => grants.tokens.keep(&objects),
            Self::Documents(grants) => {
                objects.retain(is_shared);
                grants.documents.shelf().keep(&objects)
            }
        }
    }
}

/// Drops the buckets after the one that fills an answer, and returns that one.
fn cut(objects: &mut Vec<Object>) -> usize {
    objects.sort_by_cached_key(|object| bucket_of(&object.name));
    let mut bytes = 0;
    let fills = objects.iter().find(|object| {
        bytes += 64 + object.body.len();
        bytes > ANSWER_BYTES
    });
    let last = fills.map_or(usize::MAX, |object| bucket_of(&object.name));
    objects.retain(|object| bucket_of(&object.name) <= last);
    last
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::TenantId;
    use tidegate_router::documents::document_name;
    use tidegate_router::replicated::{BUCKETS, Version};

    #[test]
    fn shared_documents_are_copied_in_bounded_answers_and_no_others() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let [from, to] = dirs.each_ref().map(|dir| Arc::new(Documents::open(dir.path(), || 1).expect("opened")));
        let held = |documents: &Arc<Documents>| Held::Documents(Arc::new(Grants::new(documents.shelf(), Arc::clone(documents))));
        let (source, target) = (held(&from), held(&to));
        assert_eq!(source.digests(), target.digests());
        let object = |kind, key: u32| {
            let name = document_name(TenantId(key % 3), kind, key.into());
            Object { name, owner: 0, version: Version::default().next(1), body: vec![7; 60_000] }
        };
        let (user, customer) = (1, 20);
        let objects: Vec<_> = (0..50).map(|key| object(user, key)).chain([object(customer, 1)]).collect();
        from.shelf().keep(&objects).expect("kept");
        assert_ne!(source.digests(), target.digests());

        let (first, rest) = source.buckets((0..BUCKETS).collect());
        let (second, none) = source.buckets(rest);
        assert!(!second.is_empty() && none.is_empty() && first.len() + second.len() == 50);
        target.keep([first, second, vec![object(customer, 1)]].concat()).expect("kept");
        assert_eq!(source.digests(), target.digests());
        assert_eq!(documents_of_kinds(&to, &[customer]), []);
    }
}
