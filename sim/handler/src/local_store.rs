//! The store of `tidegate planner`: a directory with one file for each record, and an index that names them.
//!
//! A commit writes new files and then replaces the index, so a crash leaves the old state or the new one.

use crate::error::{Error, ErrorKind, Result, text};
use crate::store::{Action, Change, Record, Store};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// All records are also in memory.
const BYTES_MAX: usize = 512 << 20;
const FORMAT: u32 = 1;
const INDEX: &str = "index.json";
const EXTENSION: &str = "record";

/// Records in memory, and on disk if it has a directory.
#[derive(Default)]
pub struct LocalStore {
    /// With the lock that keeps other processes out.
    directory: Option<(PathBuf, File)>,
    index: Mutex<Index>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Index {
    format: u32,
    revision: u64,
    kinds: BTreeMap<String, BTreeMap<String, Entry>>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Entry {
    revision: u64,
    /// Its place in the commit that wrote it.
    part: usize,
    #[serde(skip)]
    bytes: Arc<[u8]>,
}

impl Entry {
    fn path(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}-{}.{EXTENSION}", self.revision, self.part))
    }
}

impl Index {
    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.kinds.values().flat_map(BTreeMap::values)
    }

    fn get(&self, kind: &str, key: &str) -> Option<&Entry> {
        self.kinds.get(kind)?.get(key)
    }

    fn size(&self) -> usize {
        self.entries().map(|entry| entry.bytes.len()).sum()
    }

    fn read(directory: &Path) -> io::Result<Self> {
        let mut index: Self = match fs::read(directory.join(INDEX)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            read => serde_json::from_slice(&read?).map_err(|error| io::Error::other(format!("{INDEX}: {error}")))?,
        };
        if index.format != FORMAT {
            return Err(io::Error::other(format!("{INDEX} has format {}, and this release reads {FORMAT}", index.format)));
        }
        for entry in index.kinds.values_mut().flat_map(BTreeMap::values_mut) {
            let path = entry.path(directory);
            entry.bytes = fs::read(&path).map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?.into();
        }
        Ok(index)
    }

    /// Writes the newest commit's records, and then the index.
    fn write(&self, directory: &Path) -> io::Result<()> {
        let durably = |path: &Path, bytes: &[u8]| {
            let mut file = File::create(path)?;
            file.write_all(bytes)?;
            file.sync_all()
        };
        for entry in self.entries().filter(|entry| entry.revision == self.revision) {
            durably(&entry.path(directory), &entry.bytes)?;
        }
        let next = directory.join("index.next");
        durably(&next, &serde_json::to_vec(self)?)?;
        File::open(directory)?.sync_all()?;
        fs::rename(next, directory.join(INDEX))
    }

    /// Deletes the files of replaced records and of unfinished commits. What stays behind is deleted the next time.
    fn sweep(&self, directory: &Path) {
        let used: BTreeSet<_> = self.entries().map(|entry| entry.path(directory)).collect();
        for path in fs::read_dir(directory).into_iter().flatten().flatten().map(|file| file.path()) {
            if path.extension().is_some_and(|extension| extension == EXTENSION) && !used.contains(&path) {
                let _left = fs::remove_file(path);
            }
        }
    }
}

impl LocalStore {
    /// Opens the store in a directory, which is created if it does not exist.
    pub fn open(directory: &Path) -> Result<Self> {
        let (shown, failed) = (directory.display(), |error: io::Error| failure(directory, &error));
        fs::create_dir_all(directory).map_err(failed)?;
        let lock = File::options().create(true).append(true).open(directory.join("lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::Error(error) => failed(error),
            TryLockError::WouldBlock => Error::busy(text(
                format!("Another planner is using {shown}. Use its page, or choose another directory with --dir."),
                format!("另一个 planner 正在使用 {shown}。请使用它的页面，或用 --dir 指定其他目录。"),
            )),
        })?;
        let index = Mutex::new(Index::read(directory).map_err(failed)?);
        Ok(Self { directory: Some((directory.to_owned(), lock)), index })
    }
}

impl Store for LocalStore {
    fn get(&self, kind: &str, key: &str) -> Result<Option<Record>> {
        Ok(self.index.lock().get(kind, key).map(|entry| Record { revision: entry.revision, bytes: Arc::clone(&entry.bytes) }))
    }

    fn keys(&self, kind: &str) -> Result<Vec<String>> {
        Ok(self.index.lock().kinds.get(kind).into_iter().flat_map(BTreeMap::keys).cloned().collect())
    }

    fn commit(&self, changes: Vec<Change>) -> Result<u64> {
        let mut index = self.index.lock();
        if changes.iter().any(|change| index.get(change.kind, &change.key).map_or(0, |entry| entry.revision) != change.expected) {
            return Err(Error::stale());
        }
        let revision = index.revision + 1;
        let mut next = Index { format: FORMAT, revision, kinds: index.kinds.clone() };
        for (part, change) in changes.into_iter().enumerate() {
            let records = next.kinds.entry(change.kind.to_owned()).or_default();
            match change.action {
                Action::Put(bytes) => records.insert(change.key, Entry { revision, part, bytes: bytes.into() }),
                Action::Delete => records.remove(&change.key),
                Action::Check => None,
            };
        }
        if next.size() > BYTES_MAX.max(index.size()) {
            let most = BYTES_MAX >> 20;
            return Err(Error::limit(text(
                format!("The planner stores at most {most} MiB. Delete old files, forecasts or schedules."),
                format!("最多可保存 {most} MiB。请删除旧的文件、预测或排班。"),
            )));
        }
        let Some((directory, _)) = &self.directory else {
            *index = next;
            return Ok(revision);
        };
        next.write(directory).map_err(|error| failure(directory, &error))?;
        // The index on disk has been replaced, whether or not the last step succeeds.
        *index = next;
        File::open(directory).and_then(|directory| directory.sync_all()).map_err(|error| failure(directory, &error))?;
        index.sweep(directory);
        Ok(revision)
    }
}

fn failure(directory: &Path, error: &io::Error) -> Error {
    let shown = directory.display();
    let message =
        text(format!("The planner's data in {shown} cannot be used: {error}"), format!("无法使用 {shown} 中的数据：{error}"));
    Error::new(ErrorKind::Internal, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(key: &str, expected: u64, text: &str) -> Change {
        Change::put_bytes("file", key, expected, text.into())
    }

    fn content(store: &LocalStore, key: &str) -> Option<Vec<u8>> {
        store.get("file", key).unwrap().map(|record| record.bytes.to_vec())
    }

    #[test]
    fn commits_survive_a_restart_and_a_failed_one_leaves_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let store = LocalStore::open(directory.path()).unwrap();
        let first = store.commit(vec![put("a", 0, "one"), put("b", 0, "two")]).unwrap();
        let second = store.commit(vec![put("a", first, "three"), Change::delete_bytes("file", "b", first)]).unwrap();
        assert_eq!(LocalStore::open(directory.path()).err().map(|error| error.kind), Some(ErrorKind::Busy));

        fs::create_dir(directory.path().join("index.next")).unwrap();
        assert!(store.commit(vec![put("a", second, "lost"), put("c", 0, "lost")]).is_err());
        assert_eq!(content(&store, "a"), Some(b"three".to_vec()));
        fs::remove_dir(directory.path().join("index.next")).unwrap();
        drop(store);

        let store = LocalStore::open(directory.path()).unwrap();
        assert_eq!((content(&store, "a"), store.keys("file").unwrap().len()), (Some(b"three".to_vec()), 1));
        assert!(store.commit(vec![put("a", second, "four")]).unwrap() > second);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 3, "the lock, the index and one record");
    }

    #[test]
    fn a_damaged_index_is_reported_and_kept() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join(INDEX), "{").unwrap();
        assert!(LocalStore::open(directory.path()).is_err_and(|error| error.text.en.contains(INDEX)));
        assert_eq!(fs::read(directory.path().join(INDEX)).unwrap(), b"{");
    }
}
