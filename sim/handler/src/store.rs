//! A tenant's stored records. A host implements [`Store`] on bytes; handlers use [`Records`], which adds types and limits.
//!
//! Every write names the revision that it read, so that two planners never overwrite each other. Revision 0 means "absent".

use crate::error::{Error, ErrorKind, Result, text};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;

/// A host may have a lower limit.
pub const RECORD_BYTES_MAX: usize = 32 << 20;
const KEY_BYTES_MAX: usize = 128;
/// Records of one kind that are not JSON.
const FILES_MAX: usize = 64;
const UPDATE_TRIES: usize = 16;

/// The records of one tenant. Calls may block.
pub trait Store: Send + Sync {
    /// One record.
    fn get(&self, kind: &str, key: &str) -> Result<Option<Record>>;

    /// The keys of a kind, sorted.
    fn keys(&self, kind: &str) -> Result<Vec<String>>;

    /// Makes all changes durable, or none; [`Error::stale`] if a record's revision is not the expected one. Every record written gets
    /// the returned revision, which is above 0, below 2^53, and one that its key has never had.
    fn commit(&self, changes: Vec<Change>) -> Result<u64>;
}

/// A record as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Changes with every write.
    pub revision: u64,
    /// Its content.
    pub bytes: Arc<[u8]>,
}

/// One record's part in a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The record's kind.
    pub kind: &'static str,
    /// Its key: 1 to 128 letters, digits and `._:-`.
    pub key: String,
    /// The revision that it must have.
    pub expected: u64,
    /// What happens to it.
    pub action: Action,
    /// The most records of this kind. [`Records`] checks it.
    pub count_max: usize,
}

/// What a change does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Writes the record.
    Put(Vec<u8>),
    /// Deletes it.
    Delete,
    /// Only requires its revision.
    Check,
}

/// A type that is stored as JSON.
pub trait Stored: Serialize + DeserializeOwned {
    /// The name of its kind, which is stored.
    const KIND: &'static str;
    /// How many a tenant may have.
    const COUNT_MAX: usize;
}

/// A record with its key and revision.
#[derive(Clone, Debug, PartialEq)]
pub struct Versioned<T> {
    /// Its key.
    pub key: String,
    /// Changes with every write.
    pub revision: u64,
    /// Its content.
    pub value: T,
}

impl Change {
    /// Writes a record.
    pub fn put<T: Stored>(key: &str, expected: u64, value: &T) -> Result<Self> {
        let bytes = serde_json::to_vec(value).map_err(Error::internal)?;
        // JSON writes a NaN as null, and such a record could never be read again.
        decode::<T>(key, &bytes)?;
        Ok(Self::of::<T>(key, expected, Action::Put(bytes)))
    }

    /// Deletes a record.
    pub fn delete<T: Stored>(key: &str, expected: u64) -> Self {
        Self::of::<T>(key, expected, Action::Delete)
    }

    /// Requires that a record is unchanged.
    pub fn unchanged<T: Stored>(key: &str, expected: u64) -> Self {
        Self::of::<T>(key, expected, Action::Check)
    }

    /// Writes a record that is not JSON.
    pub fn put_bytes(kind: &'static str, key: &str, expected: u64, bytes: Vec<u8>) -> Self {
        Self { kind, key: key.to_owned(), expected, action: Action::Put(bytes), count_max: FILES_MAX }
    }

    /// Deletes such a record.
    pub fn delete_bytes(kind: &'static str, key: &str, expected: u64) -> Self {
        Self { kind, key: key.to_owned(), expected, action: Action::Delete, count_max: FILES_MAX }
    }

    fn of<T: Stored>(key: &str, expected: u64, action: Action) -> Self {
        Self { kind: T::KIND, key: key.to_owned(), expected, action, count_max: T::COUNT_MAX }
    }
}

/// The last number that was given out for a kind of record.
#[derive(serde::Serialize, serde::Deserialize)]
struct Counter(u64);

impl Stored for Counter {
    const KIND: &'static str = "counter";
    const COUNT_MAX: usize = 64;
}

/// Typed access to a [`Store`].
#[derive(Clone)]
pub struct Records(Arc<dyn Store>);

impl Records {
    /// The records in a store.
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self(store)
    }

    /// A record that is not JSON.
    pub fn bytes(&self, kind: &str, key: &str) -> Result<Option<Record>> {
        if is_key(key) { self.0.get(kind, key) } else { Ok(None) }
    }

    /// One record.
    pub fn get<T: Stored>(&self, key: &str) -> Result<Option<Versioned<T>>> {
        let Some(Record { revision, bytes }) = self.bytes(T::KIND, key)? else { return Ok(None) };
        Ok(Some(Versioned { key: key.to_owned(), revision, value: decode(key, &bytes)? }))
    }

    /// As [`Self::get`], but its absence is an error.
    pub fn require<T: Stored>(&self, key: &str) -> Result<Versioned<T>> {
        let message = || text("This item does not exist. It may have been deleted.", "该项不存在，可能已被删除。");
        self.get(key)?.ok_or_else(|| Error::not_found(message()))
    }

    /// The keys of a kind, sorted.
    pub fn keys<T: Stored>(&self) -> Result<Vec<String>> {
        self.0.keys(T::KIND)
    }

    /// All records of a kind, by key.
    pub fn list<T: Stored>(&self) -> Result<Vec<Versioned<T>>> {
        self.keys::<T>()?.iter().filter_map(|key| self.get(key).transpose()).collect()
    }

    /// Writes a record, and returns its new revision.
    pub fn put<T: Stored>(&self, key: &str, expected: u64, value: &T) -> Result<u64> {
        self.commit(vec![Change::put(key, expected, value)?])
    }

    /// Deletes a record.
    pub fn delete<T: Stored>(&self, key: &str, expected: u64) -> Result<()> {
        self.commit(vec![Change::delete::<T>(key, expected)]).map(drop)
    }

    /// Changes a record whatever its revision. `change` runs again if somebody else wrote first.
    pub fn update<T: Stored>(&self, key: &str, mut change: impl FnMut(Option<T>) -> Result<T>) -> Result<Versioned<T>> {
        for _ in 0..UPDATE_TRIES {
            let old = self.get::<T>(key)?;
            let expected = old.as_ref().map_or(0, |old| old.revision);
            let value = change(old.map(|old| old.value))?;
            match self.put(key, expected, &value) {
                Err(error) if error.kind == ErrorKind::Stale => {}
                written => return Ok(Versioned { key: key.to_owned(), revision: written?, value }),
            }
        }
        Err(Error::stale())
    }

    /// A number that this counter has never given out.
    pub fn next_id(&self, counter: &str) -> Result<u64> {
        Ok(self.update(counter, |last: Option<Counter>| Ok(Counter(last.map_or(1, |last| last.0 + 1))))?.value.0)
    }

    /// Makes all changes or none, and returns the revision of the records written.
    pub fn commit(&self, changes: Vec<Change>) -> Result<u64> {
        let creates = |change: &&Change| change.expected == 0 && matches!(change.action, Action::Put(_));
        let deletes = |change: &&Change| change.expected != 0 && change.action == Action::Delete;
        for change in &changes {
            let same_kind = || changes.iter().filter(|other| other.kind == change.kind);
            if !is_key(&change.key) {
                let message = text(
                    format!("An id has 1 to {KEY_BYTES_MAX} letters, digits and ._:-"),
                    format!("标识须由 1 到 {KEY_BYTES_MAX} 个字母、数字或 ._:- 组成"),
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
            if change.action != Action::Check
                && same_kind().filter(|o| o.key == change.key && o.action != Action::Check).count() > 1
            {
                return Err(Error::internal(format_args!("one commit writes the {} {} twice", change.kind, change.key)));
            }
            if matches!(&change.action, Action::Put(bytes) if bytes.len() > RECORD_BYTES_MAX) {
                let most = RECORD_BYTES_MAX >> 20;
                return Err(Error::new(
                    ErrorKind::TooLarge,
                    text(format!("At most {most} MiB can be stored."), format!("最多可保存 {most} MiB。")),
                ));
            }
            if creates(&change) {
                let (kind, most, keys) = (change.kind, change.count_max, self.0.keys(change.kind)?);
                if keys.contains(&change.key) {
                    return Err(Error::stale());
                }
                if keys.len() + same_kind().filter(creates).count() > most.saturating_add(same_kind().filter(deletes).count()) {
                    return Err(Error::limit(text(
                        format!("At most {most} items of the kind “{kind}” can be stored. Delete one first."),
                        format!("“{kind}”类数据最多可保存 {most} 项，请先删除一项。"),
                    )));
                }
            }
        }
        self.0.commit(changes)
    }
}

fn is_key(key: &str) -> bool {
    (1..=KEY_BYTES_MAX).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._:-".contains(&byte))
}

fn decode<T: Stored>(key: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| Error::internal(format_args!("the {} {key} cannot be read: {error}", T::KIND)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local_store::LocalStore;

    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Note(f64);

    impl Stored for Note {
        const KIND: &'static str = "note";
        const COUNT_MAX: usize = 2;
    }

    #[test]
    fn a_stale_change_fails_the_whole_commit() {
        let store = Records::new(Arc::new(LocalStore::default()));
        let first = store.put("a", 0, &Note(1.0)).unwrap();
        let second = store.put("a", first, &Note(2.0)).unwrap();
        let both = |revision| vec![Change::put("b", 0, &Note(3.0)).unwrap(), Change::unchanged::<Note>("a", revision)];
        assert_eq!(store.commit(both(first)), Err(Error::stale()));
        assert_eq!(store.keys::<Note>().unwrap(), ["a"]);
        store.commit(both(second)).unwrap();
        store.delete::<Note>("a", second).unwrap();
        assert!(store.put("a", 0, &Note(4.0)).unwrap() > second, "a revision never comes back");
    }

    #[test]
    fn a_full_kind_takes_a_record_only_in_place_of_another() {
        let store = Records::new(Arc::new(LocalStore::default()));
        let revision = store.put("a", 0, &Note(1.0)).unwrap();
        store.put("b", 0, &Note(1.0)).unwrap();
        assert_eq!(store.put("c", 0, &Note(1.0)).unwrap_err().kind, ErrorKind::Limit);
        store.commit(vec![Change::put("c", 0, &Note(1.0)).unwrap(), Change::delete::<Note>("a", revision)]).unwrap();
        assert_eq!(store.keys::<Note>().unwrap(), ["b", "c"]);
    }

    #[test]
    fn what_could_not_be_read_again_is_not_stored() {
        let store = Records::new(Arc::new(LocalStore::default()));
        assert_eq!(store.put("a", 0, &Note(f64::NAN)).unwrap_err().kind, ErrorKind::Internal);
        assert_eq!(store.put("a/b", 0, &Note(1.0)).unwrap_err().kind, ErrorKind::Invalid);
        assert_eq!(store.require::<Note>("a/b").unwrap_err().kind, ErrorKind::NotFound);
    }

    #[test]
    fn concurrent_callers_get_different_ids() {
        let store = Records::new(Arc::new(LocalStore::default()));
        let mut ids: Vec<u64> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..8).map(|_| scope.spawn(|| store.next_id("note").unwrap())).collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        });
        ids.sort_unstable();
        assert_eq!(ids, [1, 2, 3, 4, 5, 6, 7, 8]);
    }
}
