//! Makes a repeated `Idempotency-Key` return the first response, for the writes that the API's own table leaves out.
//!
//! That table is in every node's memory, so it takes only short requests with short JSON responses. A schedule is longer. The latest
//! other responses are stored among the tenant's records, where the next leader finds them too.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use tidegate_handler::{Action, Change, Error, ErrorKind, Response, Result, Store};
use tidegate_router::http::KEPT_FOR;

/// A record's key is its time and its write's id. It holds the hash of the request's body, and then the response's.
const KIND: &str = "receipt";
const KEPT_MAX: usize = 32;
/// What the API's table takes (`mounted.rs`).
const SHORT_BYTES_MAX: usize = 16 << 10;
/// Another write may remove the same old receipt.
const TRIES: usize = 4;

/// What became of a write with a key.
#[derive(Debug, PartialEq)]
pub(super) enum Outcome {
    Done(Response),
    Repeated(Response),
    /// The first request with this key has not ended.
    UnderWay,
    /// The key was used with another body.
    OtherBody,
}

/// The ids of one tenant's writes that are running.
#[derive(Default)]
pub(super) struct Receipts(Mutex<BTreeSet<String>>);

struct Running<'a>(&'a Receipts, &'a str);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.0.lock().remove(self.1);
    }
}

/// The first key of the receipts that are still valid.
fn oldest(now_ms: i64) -> String {
    format!("{:015}", (now_ms - KEPT_FOR.as_millis() as i64).max(0))
}

impl Receipts {
    /// Runs `write` unless one with this id has succeeded. Blocking.
    pub(super) fn once(
        &self,
        store: &dyn Store,
        (id, now_ms): (&str, i64),
        body: Vec<u8>,
        write: impl FnOnce(Vec<u8>) -> Result<Response>,
    ) -> Result<Outcome> {
        if !self.0.lock().insert(id.to_owned()) {
            return Ok(Outcome::UnderWay);
        }
        let (_running, hash, is_short) = (Running(self, id), blake3::hash(&body), body.len() <= SHORT_BYTES_MAX);
        let known = store.keys(KIND)?.into_iter().find(|key| key.ends_with(id) && *key >= oldest(now_ms));
        if let Some(record) = known.map(|key| store.get(KIND, &key)).transpose()?.flatten() {
            return Ok(match record.bytes.strip_prefix(hash.as_bytes().as_slice()) {
                None => Outcome::OtherBody,
                Some([]) => Outcome::Repeated(Response::Empty),
                Some(json) => Outcome::Repeated(Response::Json(json.to_vec())),
            });
        }
        let response = write(body)?;
        let kept: Option<&[u8]> = match &response {
            Response::Json(json) if !is_short || json.len() > SHORT_BYTES_MAX => Some(json.as_slice()),
            Response::Empty => Some(&[]),
            _ => None,
        };
        // The write has succeeded all the same. Its revision refuses a repetition.
        if let Some(Err(error)) = kept.map(|kept| keep(store, id, now_ms, &[hash.as_bytes().as_slice(), kept].concat())) {
            tracing::warn!("the response to a workforce write was not stored for its Idempotency-Key: {error}");
        }
        Ok(Outcome::Done(response))
    }
}

/// Deletes every receipt. A repeated write is then refused by its revision.
pub(super) fn forget_responses(store: &dyn Store) -> Result<()> {
    let mut changes = Vec::new();
    for key in store.keys(KIND)? {
        changes.extend(store.get(KIND, &key)?.map(|record| Change::delete_bytes(KIND, &key, record.revision)));
    }
    if changes.is_empty() { Ok(()) } else { store.commit(changes).map(drop) }
}

/// Stores a receipt in place of those that have expired or are too many.
fn keep(store: &dyn Store, id: &str, now_ms: i64, bytes: &[u8]) -> Result<()> {
    let change = |key, expected, action| Change { kind: KIND, key, expected, action, count_max: KEPT_MAX };
    for _ in 0..TRIES {
        let mut keys = store.keys(KIND)?;
        keys.truncate(keys.partition_point(|key| *key < oldest(now_ms)).max(keys.len().saturating_sub(KEPT_MAX - 1)));
        let mut changes = vec![change(format!("{now_ms:015}-{id}"), 0, Action::Put(bytes.to_vec()))];
        for key in keys {
            let revision = store.get(KIND, &key)?.map(|record| record.revision);
            changes.extend(revision.map(|revision| change(key, revision, Action::Delete)));
        }
        match store.commit(changes) {
            Err(error) if error.kind == ErrorKind::Stale => {}
            done => return done.map(drop),
        }
    }
    Err(Error::stale())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_handler::LocalStore;

    #[test]
    fn a_repeated_write_gets_its_response_while_its_receipt_is_among_the_latest_and_a_day_old_at_most() {
        const DAY_MS: i64 = 86_400_000;
        let store = LocalStore::default();
        let receipts = Receipts::default();
        let long = || Response::Json(vec![b'1'; 20_000]);
        let send = |id: &str, now_ms: i64, body: &str, response: Response| {
            receipts.once(&store, (id, now_ms), body.into(), |_| Ok(response)).expect("an outcome")
        };
        assert!(receipts.once(&store, ("first", 1), Vec::new(), |_| Err(Error::forbidden())).is_err());
        assert_eq!(send("first", 1, "edit", long()), Outcome::Done(long()), "a refusal is not kept");
        assert_eq!(send("first", 2, "edit", Response::Empty), Outcome::Repeated(long()));
        assert_eq!(send("first", 2, "another", long()), Outcome::OtherBody);
        let overlapping = |_| {
            assert_eq!(send("second", 3, "", long()), Outcome::UnderWay);
            Ok(Response::Empty)
        };
        receipts.once(&store, ("second", 3), Vec::new(), overlapping).expect("done");

        (10..41).for_each(|number| drop(send(&number.to_string(), number, "", Response::Empty)));
        assert_eq!(send("second", 50, "", long()), Outcome::Repeated(Response::Empty));
        assert_eq!(send("first", 50, "edit", Response::Empty), Outcome::Done(Response::Empty));
        assert_eq!(send("first", 51 + DAY_MS, "edit", long()), Outcome::Done(long()));
        assert_eq!(store.keys("receipt").map(|keys| keys.len()), Ok(1));
    }
}
