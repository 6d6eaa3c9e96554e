//! Retention: finding old keys, and destroying them without harming a customer who has just returned.

use super::index::Kind;
use super::{EraseError, Keys};
use crate::replicated::{AT_ONCE, Name, Object, Shelf};
use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use tidegate_model::ids::{ConversationId, TenantId};

/// How long a key cannot expire after it sealed an input. The tenant's machine holds the conversation by then.
pub(super) const INPUT_HOLD_MS: u64 = 10_000;
/// The same after it sealed an upload, which a message names only later.
pub(super) const UPLOAD_HOLD_MS: u64 = 3_600_000;

/// Receives the conversations of a tenant whose keys are being destroyed; see [`Keys::on_destroy`].
pub type DestroyHook = Arc<dyn Fn(TenantId, &[ConversationId]) + Send + Sync>;

pub(crate) type IsDeleted = Box<dyn Fn(TenantId) -> bool + Send + Sync>;

/// The next keys and graves of a tenant on a cluster node, by name, and whether they are the last. Blocking.
///
/// # Errors
/// Of the disk.
pub fn keys_after(keys: &Keys, tenant: TenantId, after: Option<u128>) -> io::Result<(Vec<Object>, bool)> {
    let found = keys.try_made_before(tenant, (u64::MAX, true), ConversationId(after.unwrap_or(0)), AT_ONCE)?;
    // The first is the key that belongs to no conversation.
    let names = after.is_none().then_some(0).into_iter().chain(found.iter().map(|conversation| conversation.0));
    Ok((keys.try_read(&names.map(|of| Name { tenant, of }).collect::<Vec<_>>())?, found.len() < AT_ONCE))
}

impl Keys {
    pub(crate) fn know_away(&self, is_away: IsDeleted) {
        let _already = self.inner.is_away.set(is_away);
    }

    pub(crate) fn know_deleted(&self, is_deleted: IsDeleted) {
        let _already = self.inner.is_deleted.set(is_deleted);
    }

    /// Sets the hook that runs whenever keys are destroyed on this node: by erasure, by retention or by another node. Only the first
    /// call has an effect.
    ///
    /// The hook runs after the keys have become unreadable and before their destruction is written to disk. It may block and may read
    /// keys. No key is written until it returns, so it must not wait for a new input to be logged.
    pub fn on_destroy(&self, hook: DestroyHook) {
        let _first = self.inner.on_destroy.set(hook).is_ok();
    }

    pub(super) fn report_destroyed(&self, mut threads: Vec<(TenantId, ConversationId)>) {
        let Some(hook) = self.inner.on_destroy.get() else { return };
        threads.retain(|(_, conversation)| !conversation.is_none());
        threads.sort_unstable();
        for of_tenant in threads.chunk_by(|one, next| one.0 == next.0) {
            hook(of_tenant[0].0, &of_tenant.iter().map(|thread| thread.1).collect::<Vec<_>>());
        }
    }

    /// Up to `max` conversations greater than `after`, in ascending order, whose live key was created before a wall-clock time. Blocking.
    #[must_use]
    pub fn made_before(&self, tenant: TenantId, before_ms: u64, after: ConversationId, max: usize) -> Vec<ConversationId> {
        self.try_made_before(tenant, (before_ms, false), after, max).unwrap_or_default()
    }

    fn try_made_before(
        &self,
        tenant: TenantId,
        (before_ms, with_graves): (u64, bool),
        after: ConversationId,
        max: usize,
    ) -> io::Result<Vec<ConversationId>> {
        let list = || {
            let (changed, _) = self.table.cache.read().changed_rows();
            let outdated: HashSet<u32> = changed.iter().map(|row| row.slot).collect();
            let mut found =
                self.table.index.made_before((tenant, after), (before_ms, with_graves), max, |slot| !outdated.contains(&slot))?;
            let is_listed = |kind| kind == Kind::Key || with_graves && kind == Kind::Grave;
            let old = changed.iter().filter(|row| is_listed(row.kind) && row.tenant == tenant && row.made_ms < before_ms);
            found.extend(old.map(|row| row.conversation).filter(|conversation| *conversation > after));
            found.sort_unstable();
            found.dedup();
            found.truncate(max);
            Ok(found)
        };
        self.table.repairing(list)
    }

    /// Destroys every key of a deleted tenant on this node. In a cluster each leaves a tombstone, as after an erasure.
    pub(super) fn destroy_tenant(&self, tenant: TenantId) -> io::Result<()> {
        // The first batch is the key that belongs to no conversation.
        let mut batch = vec![ConversationId::NONE];
        while let Some(last) = batch.last().copied() {
            if self.is_shared() {
                let names: Vec<_> = batch.iter().map(|conversation| Name { tenant, of: conversation.0 }).collect();
                let live = self.try_read(&names)?.into_iter().filter(|key| !key.version.is_grave);
                self.keep(&live.map(|key| Object { owner: 0, ..Self::grave(&key, key.version.term) }).collect::<Vec<_>>())?;
            } else {
                self.destroy(tenant, &batch, false)?;
            }
            batch = self.try_made_before(tenant, (u64::MAX, false), last, AT_ONCE)?;
        }
        Ok(())
    }

    /// Destroys the keys of exactly these conversations on a standalone node, except those that are in use. Returns the conversations
    /// whose keys were destroyed, once that is durable. Blocking.
    ///
    /// # Errors
    /// [`EraseError::Disk`].
    pub fn expire(&self, tenant: TenantId, conversations: &[ConversationId]) -> Result<Vec<ConversationId>, EraseError> {
        self.destroy(tenant, conversations, true).map_err(EraseError::Disk)
    }
}
