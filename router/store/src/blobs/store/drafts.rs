//! Drafts: the durable pieces of a file that is still being made. Their maker discards them once the whole file is stored.

use super::{Disk, Key, Store, copy_name, name_of};
use std::io;
use tidegate_model::file::{FileHash, FileOwner};
use tidegate_model::ids::{ConversationId, TenantId};

/// A conversation's drafts on this node.
pub fn drafts<D: Disk>(store: &Store<D>, tenant: TenantId, conversation: ConversationId) -> Vec<FileHash> {
    store.book.lock().drafts(FileOwner::of_drafts(tenant, conversation))
}

/// Removes drafts. A power cut may bring them back.
///
/// # Errors
/// What the disk says; what was removed before stays removed.
pub fn discard_drafts<D: Disk>(
    store: &Store<D>,
    tenant: TenantId,
    conversation: ConversationId,
    drafts: &[FileHash],
) -> io::Result<()> {
    for &hash in drafts {
        let (key, mut book) = (Key { hash, owner: FileOwner::of_drafts(tenant, conversation) }, store.book.lock());
        if !book.forget(key, u64::MAX) {
            continue;
        }
        store.gone(&name_of(key))?;
        if !book.names_for(hash, tenant, conversation) && store.copies.lock().remove(&key.copy()) {
            store.gone(&copy_name(key.copy()))?;
        } else if !book.names(hash) {
            store.gone(&hash.to_string())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::blobs::BlobLimits;
    use std::sync::Arc;
    use tidegate_journal::FaultyDisk;

    #[test]
    fn drafts_are_durable_and_free_and_go_when_discarded_or_erased() {
        let (disk, tenant, conversation) = (FaultyDisk::new(1), TenantId(1), ConversationId(7));
        let limits = BlobLimits { tenant_bytes: 8_192, conversation_bytes_per_hour: 8_192, ..BlobLimits::default() };
        let open = || Store::open(disk.clone(), limits, Arc::new(|| 1)).expect("opened").0;
        let store = open();
        let mut hashes = [1, 2, 3].map(|byte| {
            let mut upload = store.begin(FileOwner::of_drafts(tenant, conversation), Some(1)).expect("room");
            upload.write(&[byte]).expect("written");
            upload.finish("audio/basic".into(), "draft".into()).expect("durable").hash
        });
        hashes.sort_unstable();
        disk.power_cut(1);
        let store = open();
        assert_eq!((drafts(&store, tenant, conversation), store.size()), (hashes.to_vec(), (3, 0)));
        assert_eq!(drafts(&store, TenantId(2), conversation), []);
        discard_drafts(&store, tenant, conversation, &hashes[1..]).expect("discarded");
        assert_eq!((drafts(&store, tenant, conversation), disk.list().expect("names").len()), (vec![hashes[0]], 2));
        store.forget(tenant, &[conversation]).expect("erased");
        assert_eq!((drafts(&store, tenant, conversation), disk.list().expect("names")), (Vec::new(), Vec::new()));
    }
}
