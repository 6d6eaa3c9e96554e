//! Answers kept with the caller's Idempotency-Key, so that a repeated write is done once.
//!
//! A key belongs to its holder, tenant and path: the same key elsewhere is another key. The body's hash binds it: another
//! body is refused (422), a first request still under way says so (409). Done writes are kept in the record store for a day, and the
//! latest in memory too. Acts that enter the log are done once beyond that: their event's or command's id is derived
//! from the same four parts ([`Key::event`], [`Key::command`]), so that the tenant machine itself answers the repetition, after a
//! restart too, for as long as it keeps ids. What was refused is not kept: the same request may be taken later.
//! It refuses to know what a write does.

use super::Api;
use super::errors::to_problem;
use axum::http::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_identity::{customer_id, digest, id_in};
use tidegate_model::ids::{AccountId, CommandId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_model::time::Millis;
use tidegate_store::auth::AdminGrant;
use tokio::time::Instant;

/// Longest key, in bytes.
pub const KEY_BYTES_MAX: usize = tidegate_feature::KEY_BYTES_MAX;
/// Answers kept at once for one tenant's tokens, and for node-wide ones.
pub const KEYS_MAX: usize = 4_096;
/// How long an answer is kept.
pub const KEPT_FOR: Duration = Duration::from_secs(24 * 3_600);

/// An answer as it was given.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Answer {
    pub status: StatusCode,
    pub etag: Option<String>,
    pub body: serde_json::Value,
}

impl Answer {
    /// An answer with a body.
    pub(super) fn of(status: StatusCode, body: &impl serde::Serialize) -> Self {
        Self { status, etag: None, body: serde_json::json!(body) }
    }
}

/// A key with everything that it belongs to.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub(super) struct Key([u8; 32]);

impl Key {
    fn new(holder: &str, path: &str, key: &str) -> Self {
        Self(digest("tidegate/api/key/1", &[holder.as_bytes(), path.as_bytes(), key.as_bytes()]))
    }

    /// The event of a customer's act under this key.
    pub(super) fn event(&self) -> EventId {
        EventId(id_in(digest("tidegate/api/event/1", &[&self.0])))
    }

    /// The key together with its holder's tenant, for a path that names none.
    pub(super) fn of_tenant(&self, tenant: Option<TenantId>) -> [u8; 32] {
        digest("tidegate/api/request/1", &[&self.0, &tenant.map_or(0, |tenant| tenant.0).to_le_bytes()])
    }

    /// The key of a write that came without one.
    pub(super) fn random() -> Result<Self, Problem> {
        let mut key = [0; 32];
        getrandom::fill(&mut key).map_err(|_| Problem::internal("the system's random number generator failed"))?;
        Ok(Self(key))
    }

    /// The conversation of the task that is created under this key.
    pub(super) fn conversation(&self) -> ConversationId {
        ConversationId(id_in(digest("tidegate/api/task/1", &[&self.0])))
    }

    /// A hash of a JSON body, whatever its layout. The log does not hold the key, so this reveals nothing after an erasure.
    pub(super) fn fingerprint(&self, body: &[u8]) -> u32 {
        let mut body: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
        body.sort_all_objects();
        id_in(digest("tidegate/api/fingerprint/1", &[&self.0, body.to_string().as_bytes()])) as u32
    }

    /// The id of the batch that a write with this key and body commits.
    pub(super) fn batch(&self, body: &[u8]) -> u128 {
        id_in(digest("tidegate/api/batch/1", &[&self.0, body]))
    }

    /// The command of a seat's act under this key.
    pub(super) fn command(&self) -> CommandId {
        CommandId(id_in(digest("tidegate/api/command/1", &[&self.0])))
    }
}

/// The conversation of a platform's customer on an account: the same ids always name the same conversation.
pub(super) fn conversation_of(account: AccountId, customer: &str) -> ConversationId {
    ConversationId(id_in(digest("tidegate/api/conversation/1", &[&account.0.to_le_bytes(), customer.as_bytes()])))
}

/// A platform's customer: the one that the web channel derives from a signed identity with the same id.
#[must_use]
pub fn customer_of(tenant: TenantId, customer: &str) -> CustomerId {
    customer_id(tenant, customer)
}

#[derive(Default)]
struct Table {
    rows: HashMap<[u8; 32], Row>,
    finished: VecDeque<(Instant, [u8; 32])>,
}

struct Row {
    request: [u8; 32],
    answer: Option<Answer>,
}

/// The table of answers.
#[derive(Default, Clone)]
pub(super) struct Answers(Arc<Mutex<Table>>);

/// What a write may do.
pub(super) enum Claim {
    /// No key was given: do it.
    Free,
    /// Do it, and keep the answer by [`Held::finish`].
    First(Held),
    /// It was done: this was the answer.
    Done(Answer),
}

/// A key whose request is under way; dropped without an answer, the key is free again.
pub(super) struct Held {
    table: Answers,
    name: [u8; 32],
    request: [u8; 32],
    finished: bool,
}

/// A kept answer as it goes to other nodes: the tenant of the caller's token, key, request, status, `ETag` and body.
type Shared = (Option<TenantId>, [u8; 32], [u8; 32], u16, Option<String>, serde_json::Value);

impl Claim {
    /// Its key, and what turns this write's answer into a text for [`keep_shared`]; nothing without a key, or for a repeat.
    pub(super) fn sharing(&self, tenant: Option<TenantId>) -> Option<([u8; 32], impl FnOnce(&Answer) -> String + use<>)> {
        let Self::First(Held { name, request, .. }) = *self else { return None };
        Some((name, move |answer: &Answer| {
            serde_json::json!((tenant, name, request, answer.status.as_u16(), &answer.etag, &answer.body)).to_string()
        }))
    }
}

/// Keeps another node's answer, unless its key is known here.
pub(super) fn keep_shared(text: &str, answers: impl FnOnce(Option<TenantId>) -> Answers) {
    let Ok((tenant, name, request, status, etag, body)) = serde_json::from_str::<Shared>(text) else { return };
    let (answers, answer) = (answers(tenant), StatusCode::from_u16(status).ok().map(|status| Answer { status, etag, body }));
    let mut table = answers.0.lock();
    if answer.is_some() && !table.rows.contains_key(&name) && table.make_room() {
        table.rows.insert(name, Row { request, answer });
        table.finished.push_back((Instant::now(), name));
    }
}

/// The key of a request, if it names one.
///
/// # Errors
/// A key out of form, or more than one.
pub(super) fn key(headers: &HeaderMap, holder: &str, path: &str) -> Result<Option<Key>, Problem> {
    let mut values = headers.get_all("idempotency-key").iter();
    let Some(value) = values.next() else { return Ok(None) };
    let fits = |key: &&str| (1..=KEY_BYTES_MAX).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic());
    match (value.to_str().ok().filter(fits), values.next()) {
        (Some(key), None) => Ok(Some(Key::new(holder, path, key))),
        (_, Some(_)) => Err(Problem::parameter("Idempotency-Key", "appears twice")),
        _ => Err(Problem::parameter("Idempotency-Key", format!("expected 1 to {KEY_BYTES_MAX} visible ASCII characters"))),
    }
}

/// As [`key`], for writes that insist on one.
///
/// # Errors
/// As [`key`], and none.
pub(super) fn required(headers: &HeaderMap, holder: &str, path: &str) -> Result<Key, Problem> {
    key(headers, holder, path)?.ok_or_else(|| {
        Problem::of("idempotency-key-required", "send the header Idempotency-Key: a fresh random value for each new write")
            .at("Idempotency-Key")
    })
}

impl Api {
    /// Claims the key of a request, if it names one.
    pub(super) fn claim(&self, grant: &AdminGrant, headers: &HeaderMap, path: &str, body: &[u8]) -> Result<Claim, Problem> {
        if let Some(key) = key(headers, &grant.name, path)? {
            self.recall(grant.tenant, key)?;
        }
        self.answers(grant.tenant).claim(headers, &grant.name, path, body)
    }

    /// Brings a key's stored answer into memory, if it has one.
    pub(super) fn recall(&self, tenant: Option<TenantId>, Key(name): Key) -> Result<(), Problem> {
        if let Some(text) = self.people().stored_response(tenant, &name).map_err(to_problem)? {
            keep_shared(&text, |tenant| self.answers(tenant));
        }
        Ok(())
    }
}

impl Answers {
    /// Claims the key of a request, if it names one.
    ///
    /// # Errors
    /// A key out of form, another request under the same key, or one still under way.
    pub(super) fn claim(&self, headers: &HeaderMap, holder: &str, path: &str, body: &[u8]) -> Result<Claim, Problem> {
        match key(headers, holder, path)? {
            None => Ok(Claim::Free),
            Some(key) => self.claim_key(key, headers, body),
        }
    }

    /// As [`Self::claim`], for a key that was read.
    ///
    /// # Errors
    /// As [`Self::claim`].
    pub(super) fn claim_key(&self, Key(name): Key, headers: &HeaderMap, body: &[u8]) -> Result<Claim, Problem> {
        let mut hash = blake3::Hasher::new();
        for header in ["if-match", "if-none-match"] {
            hash.update(headers.get(header).map_or(&b""[..], |value| value.as_bytes())).update(b"\n");
        }
        let request = *hash.update(body).finalize().as_bytes();
        let mut table = self.0.lock();
        table.forget(Instant::now());
        match table.rows.get(&name) {
            Some(row) if row.request != request => Err(conflict()),
            Some(Row { answer: Some(answer), .. }) => Ok(Claim::Done(answer.clone())),
            Some(Row { answer: None, .. }) => {
                let problem = Problem::of("idempotency-under-way", "retry to get its response").at("Idempotency-Key");
                Err(problem.after(Millis(1_000)))
            }
            None => {
                if !table.make_room() {
                    return Err(Problem::of("busy", "too many writes are in progress").after(Millis(1_000)));
                }
                table.rows.insert(name, Row { request, answer: None });
                Ok(Claim::First(Held { table: self.clone(), name, request, finished: false }))
            }
        }
    }

    /// The number of keys, once the old ones are forgotten.
    pub(super) fn len(&self) -> u64 {
        let mut table = self.0.lock();
        table.forget(Instant::now());
        table.rows.len() as u64
    }
}

/// The key was used with another body.
pub(super) fn conflict() -> Problem {
    Problem::of("idempotency-conflict", "repeat the first request unchanged, or use a new key").at("Idempotency-Key")
}

impl Table {
    fn forget(&mut self, now: Instant) {
        while self.finished.front().is_some_and(|(at, _)| now.duration_since(*at) >= KEPT_FOR) {
            if let Some((_, name)) = self.finished.pop_front() {
                self.rows.remove(&name);
            }
        }
    }

    fn make_room(&mut self) -> bool {
        if self.rows.len() < KEYS_MAX {
            return true;
        }
        match self.finished.pop_front() {
            Some((_, name)) => self.rows.remove(&name).is_some(),
            None => false,
        }
    }
}

impl Held {
    /// Keeps the answer of a write that was done.
    pub(super) fn finish(mut self, answer: &Answer) {
        self.finished = true;
        let mut table = self.table.0.lock();
        if let Some(row) = table.rows.get_mut(&self.name) {
            row.answer = Some(answer.clone());
        }
        table.finished.push_back((Instant::now(), self.name));
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if !self.finished {
            self.table.0.lock().rows.remove(&self.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_identity::proof_id;
    use tidegate_model::identity::Evidence;

    /// Golden values: ids live in logs, so no derivation may change unnoticed.
    #[test]
    fn derived_ids_are_stable_and_apart() {
        let key = Key::new("ada", "1/conversations", "k1");
        assert_eq!(key.event(), Key::new("ada", "1/conversations", "k1").event());
        for other in [
            Key::new("bob", "1/conversations", "k1"),
            Key::new("ada", "2/conversations", "k1"),
            Key::new("ada", "1/conversations", "k2"),
        ] {
            assert_ne!(key.event(), other.event());
        }
        assert_ne!(key.event().0, key.command().0);
        assert_ne!(conversation_of(AccountId(1), "ab"), conversation_of(AccountId(2), "ab"));
        assert_eq!(format!("{:032x}", key.event().0), GOLDEN_EVENT);
        assert_eq!(format!("{:016x}", customer_of(TenantId(1), "user-1").0), GOLDEN_CUSTOMER);
        assert_eq!(
            format!("{:032x}", proof_id(TenantId(1), Evidence::UnionId, "o6_bmasdasdsad6_2sgVt7hMZOPfL").0),
            GOLDEN_IDENTITY
        );
    }

    const GOLDEN_EVENT: &str = "34bf3a895f3edd29c9bf4989fcda5e4f";
    // As `channels/src/ids.rs` has it: a customer whom the site names is the same on both faces.
    const GOLDEN_CUSTOMER: &str = "2a7b00485328327a";
    const GOLDEN_IDENTITY: &str = "286cd189cba1024195ae22fad261edf7";
}
