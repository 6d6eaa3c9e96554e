//! Copies a tenant's stored data from its source. A [`Copier`] remembers how far it has come, so each pass brings only what is new.

use super::Moves;
use super::messages::{Question, Read};
use super::records::RecordCopier;
use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_model::{NodeId, TenantId};
use tidegate_router::blobs::Lent;
use tidegate_router::cluster::{Differing, Export, Feed, Listing, Transfer};
use tidegate_router::node::{NodeHandle, keep_policy_text};
use tidegate_router::replicated::{AT_ONCE, Object};

const FILES_AT_ONCE: usize = 8;

/// The leader of the tenant's home in the shard that it leaves.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) moves: Arc<Moves>,
    pub(super) node: NodeId,
    pub(super) tenant: TenantId,
    pub(super) move_number: u32,
}

impl Source {
    pub(super) async fn read<T: DeserializeOwned>(&self, read: Read) -> Option<T> {
        self.moves.ask_node(self.node, &Question::Read(self.tenant, self.move_number, read)).await
    }

    pub(super) async fn state(&self, export: Export) -> Option<Vec<u8>> {
        let mut state = Vec::new();
        loop {
            let (part, is_last): (ByteBuf, bool) = self.read(Read::State(export, state.len())).await?;
            state.extend_from_slice(&part);
            if is_last {
                return Some(state);
            }
        }
    }

    /// Notes and webhooks change all the time, and are few, so they are copied once, after the export.
    pub(super) async fn copy_listed(&self, to: &Transfer, listing: Listing, export: Export) -> Option<()> {
        let mut after = None;
        loop {
            let (objects, is_last): (Vec<Object>, bool) = self.read(Read::List(listing, after)).await?;
            after = objects.last().map(|object| object.name.of);
            to.put(listing, export.number, objects).await?;
            if is_last {
                return Some(());
            }
        }
    }

    async fn copy_file(&self, to: &Transfer, record: &str) -> Option<()> {
        let mut bytes = 0;
        if !to.has_file(record) {
            let first: Option<Lent> = self.read(Read::File(record.to_owned(), 0)).await?;
            let Some(first) = first else {
                tracing::warn!(tenant = self.tenant.0, record, "a file is not moved: it is erased, or damaged on every node");
                return Some(());
            };
            bytes = first.of;
            let (source, runtime, name, mut first) =
                (self.clone(), tokio::runtime::Handle::current(), record.to_owned(), Some(first));
            let next = move |at: u64| {
                first.take().or_else(|| runtime.block_on(source.read::<Option<Lent>>(Read::File(name.clone(), at)))?)
            };
            to.take_file(record.to_owned(), next).await?;
        }
        to.spread_file(record.to_owned(), bytes).await
    }
}

#[derive(Default)]
pub(super) struct Copier {
    feed: Option<Feed>,
    /// The last key of the first listing so far, and whether that listing is complete.
    listed: (Option<u128>, bool),
    /// Digests of what has been copied.
    files: Vec<u64>,
    records: RecordCopier,
    policies: BTreeSet<[u8; 32]>,
}

impl Copier {
    /// Copies all keys, files, records and policies that the source had at the call.
    pub(super) async fn pass(&mut self, source: &Source, to: &Transfer, home: &NodeHandle) -> Option<()> {
        loop {
            let files: Differing<String> = source.read(Read::Files(self.files.clone())).await?;
            // After the list: a file is stored only under a key that is here.
            self.keys(source, to).await?;
            for records in files.items.chunks(FILES_AT_ONCE) {
                let copies: Vec<_> = records.iter().map(|record| source.copy_file(to, record)).collect();
                join_all(copies).await.into_iter().collect::<Option<()>>()?;
            }
            self.files = files.digests;
            if files.is_last {
                break;
            }
        }
        self.records.pass(source, to).await?;
        for hash in source.read::<Vec<[u8; 32]>>(Read::Policies).await? {
            if !self.policies.contains(&hash)
                && let Some(text) = source.read::<Option<String>>(Read::Policy(hash)).await?
            {
                keep_policy_text(home, text).await.then_some(())?;
            }
            self.policies.insert(hash);
        }
        Some(())
    }

    async fn keys(&mut self, source: &Source, to: &Transfer) -> Option<()> {
        loop {
            let Some(feed) = self.feed else {
                (self.feed, self.listed) = (Some(source.read::<Feed>(Read::FollowKeys).await?), (None, false));
                continue;
            };
            if let (after, false) = self.listed {
                let (keys, is_last): (Vec<Object>, bool) = source.read(Read::List(Listing::Keys, after)).await?;
                let after = keys.last().map(|key| key.name.of);
                to.put_keys(keys).await?;
                self.listed = (after, is_last);
            }
            // Also during the listing, so that the source's feed stays short.
            let changed: Option<(Vec<Object>, Feed)> = source.read(Read::ChangedKeys(feed)).await?;
            let Some((keys, next)) = changed else {
                // The source has another leader, or the feed has overflowed. The move goes back to its first step.
                self.feed = None;
                return None;
            };
            to.put_keys(keys).await?;
            self.feed = Some(next);
            if self.listed.1 && next.since(feed) < AT_ONCE as u64 {
                return Some(());
            }
        }
    }
}
