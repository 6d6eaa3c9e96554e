//! What channel accounts remember over restarts: one small file each, written as a whole, under the port [`Notes`].
//!
//! A note goes to a file beside the old one, is synced, and takes its place; so a crash leaves the old note or the new one. Its
//! hash stands before it, and a damaged one is said to be damaged, never read. Many notes of one account at once cost two
//! writes: the one under way, and the newest. It refuses to know what a note says. Drive it with [`NoteFiles::open`].

use crate::files::{self, Directory};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_model::ids::{AccountId, TenantId};
use tidegate_model::port::BoxFuture;
use tidegate_model::provider::{NOTE_BYTES_MAX, NoteError, Notes};

const HASH_BYTES: usize = 32;

/// Notes in a directory of their own. Cheap to clone.
#[derive(Clone)]
pub struct NoteFiles {
    inner: Arc<Inner>,
    /// Of its files' names.
    extension: &'static str,
}

struct Inner {
    dir: Arc<dyn Directory>,
    slots: Mutex<HashMap<String, Arc<Slot>>>,
}

#[derive(Default)]
struct Slot {
    wanted: Mutex<Wanted>,
    /// Held while a file is written; the number of the newest note that is in it.
    written: tokio::sync::Mutex<u64>,
}

#[derive(Default)]
struct Wanted {
    number: u64,
    note: Arc<[u8]>,
}

impl NoteFiles {
    /// Opens a directory, and makes it where there is none.
    ///
    /// # Errors
    /// As the disk.
    pub fn open(dir: PathBuf) -> io::Result<Self> {
        Ok(Self::in_directory(files::open(&dir)?))
    }

    /// Notes on any disk.
    pub fn in_directory(dir: Arc<dyn Directory>) -> Self {
        Self { inner: Arc::new(Inner { dir, slots: Mutex::default() }), extension: "note" }
    }

    fn slot(&self, tenant: TenantId, account: AccountId) -> Arc<Slot> {
        Arc::clone(self.inner.slots.lock().entry(self.name(tenant, account)).or_default())
    }

    fn name(&self, tenant: TenantId, account: AccountId) -> String {
        format!("{}-{}.{}", tenant.0, account.0, self.extension)
    }
}

impl Notes for NoteFiles {
    fn read(&self, tenant: TenantId, account: AccountId) -> BoxFuture<Result<Option<Vec<u8>>, NoteError>> {
        let (dir, name) = (Arc::clone(&self.inner.dir), self.name(tenant, account));
        Box::pin(blocking(move || read(&*dir, &name)))
    }

    fn keep(&self, tenant: TenantId, account: AccountId, note: Vec<u8>) -> BoxFuture<Result<(), NoteError>> {
        if note.len() > NOTE_BYTES_MAX {
            return Box::pin(std::future::ready(Err(NoteError::TooLong)));
        }
        let (slot, dir, name) = (self.slot(tenant, account), Arc::clone(&self.inner.dir), self.name(tenant, account));
        let mine = {
            let mut wanted = slot.wanted.lock();
            wanted.number += 1;
            wanted.note = note.into();
            wanted.number
        };
        Box::pin(async move {
            let mut written = slot.written.lock().await;
            if *written >= mine {
                return Ok(());
            }
            let (number, note) = {
                let wanted = slot.wanted.lock();
                (wanted.number, Arc::clone(&wanted.note))
            };
            blocking(move || write(&*dir, &name, &note)).await?;
            *written = number;
            Ok(())
        })
    }

    fn held_replies(&self) -> Option<Arc<dyn Notes>> {
        Some(Arc::new(Self { inner: Arc::clone(&self.inner), extension: "held" }))
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> Result<T, NoteError> {
    let done = tokio::task::spawn_blocking(work).await;
    let done = done.unwrap_or_else(|_| Err(io::Error::other("the runtime is shutting down")));
    done.map_err(|error| NoteError::Disk { what: error.to_string() })
}

/// Reads a file that [`write()`] wrote, and verifies its hash. Blocking.
pub fn read(dir: &dyn Directory, name: &str) -> io::Result<Option<Vec<u8>>> {
    let Some(bytes) = dir.read(name)? else { return Ok(None) };
    match bytes.split_first_chunk::<HASH_BYTES>() {
        Some((hash, note)) if blake3::hash(note).as_bytes() == hash => Ok(Some(note.to_vec())),
        _ => Err(io::Error::new(io::ErrorKind::InvalidData, format!("{name} is damaged; remove it to start afresh"))),
    }
}

/// Replaces a file atomically, with a hash before its content. Blocking.
pub fn write(dir: &dyn Directory, name: &str, note: &[u8]) -> io::Result<()> {
    dir.replace(name, &[blake3::hash(note).as_bytes(), note].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const KEY: (TenantId, AccountId) = (TenantId(1), AccountId(2));

    #[tokio::test]
    async fn the_newest_note_is_there_after_a_restart_and_many_at_once_cost_few_writes() {
        let dir = tempfile::tempdir().expect("a directory");
        let notes = NoteFiles::open(dir.path().join("accounts")).expect("opened");
        assert_eq!(notes.read(KEY.0, KEY.1).await, Ok(None));
        let kept: Vec<_> = (0..100_u8).map(|i| notes.keep(KEY.0, KEY.1, vec![i; 3])).collect();
        for kept in kept {
            assert_eq!(kept.await, Ok(()));
        }
        // All were asked for before the first was awaited: its write holds the newest, and the others find theirs done.
        assert_eq!(*notes.slot(KEY.0, KEY.1).written.lock().await, 100);
        drop(notes);
        let notes = NoteFiles::open(dir.path().join("accounts")).expect("opened again");
        assert_eq!(notes.read(KEY.0, KEY.1).await, Ok(Some(vec![99; 3])));
        assert_eq!(notes.read(KEY.0, AccountId(3)).await, Ok(None), "each account has its own");
    }

    #[tokio::test]
    async fn limits_and_damage_are_told() {
        let dir = tempfile::tempdir().expect("a directory");
        let notes = NoteFiles::open(dir.path().to_owned()).expect("opened");
        for (bytes, taken) in [(NOTE_BYTES_MAX, true), (NOTE_BYTES_MAX + 1, false), (10 * NOTE_BYTES_MAX, false)] {
            let kept = notes.keep(KEY.0, KEY.1, vec![7; bytes]).await;
            assert_eq!(kept, if taken { Ok(()) } else { Err(NoteError::TooLong) }, "{bytes} bytes");
        }
        let path = dir.path().join("1-2.note");
        let whole = fs::read(&path).expect("there");
        for damaged in [&whole[..whole.len() - 1], &whole[..10], &[]] {
            fs::write(&path, damaged).expect("written");
            let read = notes.read(KEY.0, KEY.1).await;
            assert!(matches!(&read, Err(NoteError::Disk { what }) if what.contains("damaged")), "{read:?}");
        }
    }
}
