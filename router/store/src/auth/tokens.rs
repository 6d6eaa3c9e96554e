//! API tokens: `tg_<id>_<secret>`, made and revoked over the API, kept as hashes in one small file beside the log.
//!
//! The id (12 hexadecimal digits) is public: it stands in lists and in the audit. The secret (64 digits, 256 random bits) is
//! shown once and kept as keyed BLAKE3 over id and secret. A slow hash such as argon2 is for secrets that people choose; 256
//! random bits cannot be searched, and a slow hash would hand whoever sends wrong tokens a lever. The key is derived from the
//! node's secret, so the file alone proves nothing about a token. While a token is rotated two secrets are good.
//!
//! The file is written whole, synced and renamed before a change is answered, so a revoked token stays revoked after a crash.
//! It refuses to know HTTP and who may make tokens; the clock is passed in. Nodes of a cluster have one table (`common`).
//!
//! Drive it: [`Tokens::open`], then [`Tokens::check`] a request; [`Tokens::create`], [`Tokens::rotate`], [`Tokens::revoke`]
//! (blocking), [`Tokens::list`].

pub(crate) mod common;
pub(crate) mod shares;

pub use shares::is_session;

use self::shares::{Share, given_token_name};
use super::{AdminGrant, Role};
use crate::files::{self, Directory};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use subtle::ConstantTimeEq;
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_model::limits::NAME_BYTES_MAX;

/// Most tokens of one tenant, and most node-wide ones, unless the node is configured otherwise. Sessions do not count.
pub const TOKENS_MAX: usize = 1_024;
/// Length of a token, in bytes.
pub const TOKEN_BYTES: usize = 3 + ID_DIGITS + 1 + SECRET_DIGITS;
/// Shortest life, in seconds.
pub const LIFE_S_MIN: u64 = 60;
/// Longest life, in seconds: 400 days.
pub const LIFE_S_MAX: u64 = 400 * 86_400;
/// Longest time for which a rotated secret stays good, in seconds: a week.
pub const GRACE_S_MAX: u64 = 7 * 86_400;

const ID_DIGITS: usize = 12;
const SECRET_DIGITS: usize = 64;
/// Last use is told this coarsely: to find tokens that nobody uses, and not to follow people.
const LAST_USED_STEP_MS: u64 = 3_600_000;
/// How long before its end a token counts as expiring.
const WARNING_MS: u64 = 14 * 86_400_000;
/// How long a dead token stays in the list, for whoever asks what it was.
const DEAD_KEPT_MS: u64 = 90 * 86_400_000;
/// Largest file that is read: above what [`TOKENS_MAX`] rows of every tenant need.
const FILE_BYTES_MAX: u64 = 4 << 30;

/// The two parts of a token's text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TokenText<'t> {
    /// Public.
    pub id: &'t str,
    /// Not public.
    secret: &'t str,
}

/// What a new token is to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewToken {
    /// Whose.
    pub name: String,
    /// What it is to the floor.
    pub role: Role,
    /// The one tenant it reaches; none for all.
    pub tenant: Option<TenantId>,
    /// The seat, for an agent and nobody else.
    pub seat: Option<SeatId>,
    /// Its life in seconds.
    pub life_s: u64,
}

/// A token that was made or rotated: the only time its text is seen.
pub struct Minted {
    /// What is known of it from now on.
    pub view: TokenView,
    /// The text.
    pub text: String,
}

/// What is known of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TokenView {
    /// Public id.
    pub id: String,
    /// Whose.
    pub name: String,
    /// Role's word.
    pub role: &'static str,
    /// The one tenant it reaches.
    pub tenant: Option<u32>,
    /// The seat of an agent.
    pub seat: Option<String>,
    /// When it was made, in milliseconds since the Unix epoch; all times here are.
    pub created_ms: u64,
    /// When it ends.
    pub expires_ms: u64,
    /// When it was last used, to the hour.
    pub last_used_ms: Option<u64>,
    /// When it was revoked.
    pub revoked_ms: Option<u64>,
    /// Until when the secret before the rotation is good, too.
    pub rotating_until_ms: Option<u64>,
}

/// Why tokens cannot be read or changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokensError {
    /// The disk.
    #[error("{path} cannot be {what}")]
    Io {
        /// The file.
        path: PathBuf,
        /// What failed.
        what: &'static str,
        /// Why.
        #[source]
        source: io::Error,
    },
    /// The file is not what this release writes.
    #[error("{path}: {what}; restore it, or move it away, which revokes all API tokens")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// Too many.
    #[error("the limit of API tokens, which each tenant has for itself, is reached; revoke some, or raise api_tokens_max")]
    TooMany,
    /// A name out of its range.
    #[error("a token name must have 1 to {NAME_BYTES_MAX} bytes and no control characters")]
    Name,
    /// A life out of its range.
    #[error("a token's lifetime must be {LIFE_S_MIN} to {LIFE_S_MAX} seconds")]
    Life,
    /// A grace out of its range.
    #[error("the old secret can stay valid for at most {GRACE_S_MAX} seconds after a rotation")]
    Grace,
    /// A seat without the role, or the role without a seat.
    #[error("an agent token needs a tenant and a seat; other tokens cannot have a seat")]
    Seat,
    /// No such token, or it has ended.
    #[error("the token does not exist, has expired or was revoked")]
    Unknown,
    /// The system gives no entropy.
    #[error("the system's random number generator failed")]
    Entropy,
}

/// The table of API tokens.
pub struct Tokens {
    key: [u8; 32],
    path: PathBuf,
    directory: Arc<dyn Directory>,
    now: fn() -> u64,
    rows: ArcSwap<BTreeMap<String, Arc<Row>>>,
    /// Held through a change and its write: changes are made one after the other.
    writing: Mutex<()>,
    /// Tenants whose tokens are no longer taken from other nodes.
    deleted: Mutex<BTreeSet<TenantId>>,
    /// Most tokens of one tenant, and most node-wide ones.
    pub(crate) limit: AtomicUsize,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    id: String,
    name: String,
    role: String,
    tenant: Option<u32>,
    seat: Option<u64>,
    created_ms: u64,
    expires_ms: u64,
    revoked_ms: Option<u64>,
    /// 0 for never.
    last_used_ms: AtomicU64,
    /// When its secret or its expiry last changed; 0 in files of before.
    #[serde(default)]
    changed_ms: u64,
    hash: String,
    before: Option<Before>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Before {
    hash: String,
    until_ms: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct OnDisk<R> {
    version: u32,
    tokens: Vec<R>,
}

impl<'t> TokenText<'t> {
    /// Takes a token's text apart: exactly one spelling is read. O(1): longer texts are refused by their length.
    pub fn read(text: &'t str) -> Option<Self> {
        if text.len() != TOKEN_BYTES || !text.is_ascii() {
            return None;
        }
        let (id, secret) = text.strip_prefix("tg_")?.split_once('_')?;
        let is_hex = |text: &str| text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
        (id.len() == ID_DIGITS && secret.len() == SECRET_DIGITS && is_hex(id) && is_hex(secret)).then_some(Self { id, secret })
    }
}

impl fmt::Debug for TokenText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenText").field("id", &self.id).finish_non_exhaustive()
    }
}

impl fmt::Debug for Minted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Minted").field("view", &self.view).finish_non_exhaustive()
    }
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tokens").field("path", &self.path).field("rows", &self.rows.load().len()).finish_non_exhaustive()
    }
}

impl Tokens {
    /// Opens the table kept in `path`, or begins one. `secret` is the node's; `now` gives milliseconds since the Unix epoch.
    /// Blocking.
    ///
    /// # Errors
    /// [`TokensError::Io`], [`TokensError::Damaged`].
    pub fn open(path: &Path, secret: &[u8], now: fn() -> u64) -> Result<Self, TokensError> {
        let unreadable = |source| TokensError::Io { path: path.to_owned(), what: "read", source };
        Self::in_directory(Arc::new(files::locate(path, files::PRIVATE).map_err(unreadable)?.0), path, secret, now)
    }

    /// As [`Self::open`], on any disk; `path` names the file.
    pub fn in_directory(directory: Arc<dyn Directory>, path: &Path, secret: &[u8], now: fn() -> u64) -> Result<Self, TokensError> {
        let io = |what| move |source| TokensError::Io { path: path.to_owned(), what, source };
        let damaged = |what: String| TokensError::Damaged { path: path.to_owned(), what };
        let rows = match directory.reader(&path.file_name().unwrap_or_default().to_string_lossy(), 0) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
            Err(error) => return Err(io("read")(error)),
            Ok((bytes, _)) if bytes > FILE_BYTES_MAX => return Err(damaged(format!("the file is too large ({bytes} bytes)"))),
            Ok((_, mut reader)) => {
                let mut bytes = Vec::new();
                reader.read_to_end(&mut bytes).map_err(io("read"))?;
                // The error's text tells where and never what: hashes are not for logs.
                let place = |e: serde_json::Error| damaged(format!("invalid content at line {} column {}", e.line(), e.column()));
                let kept: OnDisk<Row> = serde_json::from_slice(&bytes).map_err(place)?;
                if kept.version != 1 {
                    return Err(damaged(format!("version {} is not known to this release", kept.version)));
                }
                let count = kept.tokens.len();
                let rows: BTreeMap<_, _> = kept.tokens.into_iter().map(|row| (row.id.clone(), Arc::new(row))).collect();
                if rows.len() != count || rows.values().any(|row| !row.is_sound()) {
                    return Err(damaged("a row is duplicated or has an unknown role".to_owned()));
                }
                rows
            }
        };
        let key = blake3::derive_key("tidegate 2026-11-20 API tokens", secret);
        Ok(Self {
            key,
            path: path.to_owned(),
            directory,
            now,
            rows: ArcSwap::from_pointee(rows),
            writing: Mutex::new(()),
            deleted: Mutex::default(),
            limit: AtomicUsize::new(TOKENS_MAX),
        })
    }

    /// What a token permits; nothing for an unknown, expired or revoked one. O(log tokens) in the id, which is public;
    /// constant in the secret.
    pub fn check(&self, text: &str) -> Option<AdminGrant> {
        let now = (self.now)();
        let rows = self.rows.load();
        let row = self.unrevoked(&rows, text, now).filter(|row| now < row.expires_ms)?;
        row.last_used_ms.fetch_max(now - now % LAST_USED_STEP_MS, Ordering::Relaxed);
        let role = row.role.parse().ok()?;
        let (tenant, seat) = (row.tenant.map(TenantId), row.seat.map(SeatId));
        Some(AdminGrant { name: row.name.clone(), role, tenant, seat, token: row.id.clone() })
    }

    /// Whether this is the text of a token that is refused only because its life is over.
    pub fn has_expired(&self, text: &str) -> bool {
        let now = (self.now)();
        self.unrevoked(&self.rows.load(), text, now).is_some_and(|row| now >= row.expires_ms)
    }

    /// How many tokens expire within two weeks. It leaves out sessions, and tokens that were made for less than that. O(tokens).
    pub fn count_expiring(&self) -> u64 {
        let now = (self.now)();
        let is_expiring = |row: &Row| (row.created_ms + 1..=now).contains(&row.expires_ms.saturating_sub(WARNING_MS));
        self.rows.load().values().filter(|row| row.is_alive(now) && !is_session(&row.name) && is_expiring(row)).count() as u64
    }

    /// The row whose secret this is, unless it was revoked.
    fn unrevoked<'r>(&self, rows: &'r BTreeMap<String, Arc<Row>>, text: &str, now: u64) -> Option<&'r Row> {
        let text = TokenText::read(text)?;
        let hash = self.hash(text);
        let row = rows.get(text.id)?;
        let current = row.hash.as_bytes().ct_eq(hash.as_bytes());
        let before = match &row.before {
            Some(before) if now < before.until_ms => before.hash.as_bytes().ct_eq(hash.as_bytes()),
            _ => subtle::Choice::from(0),
        };
        (bool::from(current | before) && row.revoked_ms.is_none()).then_some(&**row)
    }

    /// Makes a token. Blocking: one synced file.
    ///
    /// # Errors
    /// [`TokensError`]; nothing is made then.
    pub fn create(&self, new: &NewToken) -> Result<Minted, TokensError> {
        self.create_as(new, None)
    }

    /// The id for the token that a request makes, the same at every node: a repeat within `window_ms` finds the first token there.
    pub fn id_of_request(&self, request: &[u8], window_ms: u64) -> String {
        let (rows, now) = (self.rows.load(), (self.now)());
        let mut hash = blake3::keyed_hash(&self.key, &[b"request:", request].concat());
        loop {
            let id = hash.to_hex()[..ID_DIGITS].to_owned();
            if rows.get(&id).is_none_or(|row| now < row.created_ms.saturating_add(window_ms)) {
                return id;
            }
            hash = blake3::hash(hash.as_bytes());
        }
    }

    /// As [`Self::create`], under an id of [`Self::id_of_request`] if that is free.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn create_as(&self, new: &NewToken, mut id: Option<String>) -> Result<Minted, TokensError> {
        if new.name.is_empty() || given_token_name(&new.name).len() > NAME_BYTES_MAX || new.name.chars().any(char::is_control) {
            return Err(TokensError::Name);
        }
        let life_s_min = if is_session(&new.name) { 1 } else { LIFE_S_MIN };
        if !(life_s_min..=LIFE_S_MAX).contains(&new.life_s) {
            return Err(TokensError::Life);
        }
        let is_agent = new.role == Role::Agent;
        if is_agent != new.seat.is_some() || (is_agent && new.tenant.is_none()) {
            return Err(TokensError::Seat);
        }
        self.change(|rows, now| {
            rows.retain(|_, row| now < row.ended_ms().saturating_add(DEAD_KEPT_MS));
            Share::of(&new.name, new.tenant.map(|tenant| tenant.0)).make_room(rows, now, self.limit.load(Ordering::Relaxed))?;
            let id = loop {
                let id = id.take().map_or_else(digits::<6>, Ok)?;
                if !rows.contains_key(&id) {
                    break id;
                }
            };
            let (hash, text) = self.secret(&id)?;
            let row = Row {
                id: id.clone(),
                name: new.name.clone(),
                role: new.role.word().to_owned(),
                tenant: new.tenant.map(|tenant| tenant.0),
                seat: new.seat.map(|seat| seat.0),
                created_ms: now,
                expires_ms: now.saturating_add(new.life_s * 1_000),
                revoked_ms: None,
                last_used_ms: AtomicU64::new(0),
                changed_ms: now,
                hash,
                before: None,
            };
            let minted = Minted { view: row.view(now), text };
            rows.insert(id, Arc::new(row));
            Ok(minted)
        })
    }

    /// Gives a token another secret; the one before stays good for `grace_s`. Blocking: one synced file.
    ///
    /// # Errors
    /// [`TokensError`]; nothing has changed then.
    pub fn rotate(&self, id: &str, grace_s: u64) -> Result<Minted, TokensError> {
        self.rotate_for(id, grace_s, None)
    }

    /// As [`Self::rotate`]. With `life_s`, the token lasts that long from now; a session cannot be lengthened in this way.
    ///
    /// # Errors
    /// As [`Self::rotate`].
    pub fn rotate_for(&self, id: &str, grace_s: u64, life_s: Option<u64>) -> Result<Minted, TokensError> {
        if grace_s > GRACE_S_MAX {
            return Err(TokensError::Grace);
        }
        if life_s.is_some_and(|life_s| !(LIFE_S_MIN..=LIFE_S_MAX).contains(&life_s)) {
            return Err(TokensError::Life);
        }
        self.change(|rows, now| {
            let row = rows.get(id).filter(|row| row.is_alive(now)).ok_or(TokensError::Unknown)?;
            let expires_ms = life_s.filter(|_| !is_session(&row.name)).map_or(row.expires_ms, |life_s| now + life_s * 1_000);
            let (hash, text) = self.secret(id)?;
            let before = (grace_s > 0).then(|| Before { hash: row.hash.clone(), until_ms: now.saturating_add(grace_s * 1_000) });
            // Clocks differ between nodes: a rotation is later than what it replaces.
            let next = Row { hash, before, expires_ms, changed_ms: now.max(row.changed_ms + 1), ..row.copy() };
            let minted = Minted { view: next.view(now), text };
            rows.insert(id.to_owned(), Arc::new(next));
            Ok(minted)
        })
    }

    /// Makes a live token last for `life_s` from now, but no longer than `renewable_s` from its creation. It never shortens a
    /// life. Returns the seconds that are left. Blocking: one synced file, unless little would change.
    ///
    /// # Errors
    /// [`TokensError`]; nothing has changed then.
    pub fn renew(&self, id: &str, life_s: u64, renewable_s: u64) -> Result<u64, TokensError> {
        let (now, row) = ((self.now)(), self.rows.load().get(id).cloned().ok_or(TokensError::Unknown)?);
        let expires_ms = (now + life_s * 1_000).min(row.created_ms + renewable_s * 1_000);
        // A client that asks all the time must not have the file written all the time.
        if expires_ms < row.expires_ms + life_s * 100 {
            return Ok(row.expires_ms.saturating_sub(now) / 1_000);
        }
        self.change(|rows, now| {
            let row = rows.get(id).filter(|row| row.is_alive(now)).ok_or(TokensError::Unknown)?;
            let next = Row { expires_ms, changed_ms: now.max(row.changed_ms + 1), ..row.copy() };
            rows.insert(id.to_owned(), Arc::new(next));
            Ok(expires_ms.saturating_sub(now) / 1_000)
        })
    }

    /// Ends a token at once. Revoking a revoked one changes nothing. Blocking: one synced file.
    ///
    /// # Errors
    /// [`TokensError`]; then it is not revoked durably.
    pub fn revoke(&self, id: &str) -> Result<TokenView, TokensError> {
        self.change(|rows, now| {
            let row = rows.get(id).ok_or(TokensError::Unknown)?;
            let next = Row { revoked_ms: row.revoked_ms.or(Some(now)), before: None, ..row.copy() };
            let view = next.view(now);
            rows.insert(id.to_owned(), Arc::new(next));
            Ok(view)
        })
    }

    /// All, by id.
    pub fn list(&self) -> Vec<TokenView> {
        let now = (self.now)();
        self.rows.load().values().map(|row| row.view(now)).collect()
    }

    /// One.
    pub fn view(&self, id: &str) -> Option<TokenView> {
        self.rows.load().get(id).map(|row| row.view((self.now)()))
    }

    /// When a token last got a secret or was changed otherwise.
    pub fn changed_ms(&self, id: &str) -> Option<u64> {
        self.rows.load().get(id).map(|row| row.changed_ms)
    }

    fn change<T>(
        &self,
        change: impl FnOnce(&mut BTreeMap<String, Arc<Row>>, u64) -> Result<T, TokensError>,
    ) -> Result<T, TokensError> {
        let _writing = self.writing.lock();
        let mut rows = BTreeMap::clone(&self.rows.load());
        let done = change(&mut rows, (self.now)())?;
        self.write(&rows)?;
        self.rows.store(Arc::new(rows));
        Ok(done)
    }

    fn write(&self, rows: &BTreeMap<String, Arc<Row>>) -> Result<(), TokensError> {
        let io = |what| move |source| TokensError::Io { path: self.path.clone(), what, source };
        let kept = OnDisk { version: 1, tokens: rows.values().map(Arc::as_ref).collect() };
        let text = serde_json::to_vec_pretty(&kept).map_err(|error| io("written")(error.into()))?;
        self.directory.replace(&self.path.file_name().unwrap_or_default().to_string_lossy(), &text).map_err(io("written"))
    }

    fn secret(&self, id: &str) -> Result<(String, String), TokensError> {
        let secret = digits::<32>()?;
        let hash = self.hash(TokenText { id, secret: &secret });
        Ok((hash, format!("tg_{id}_{secret}")))
    }

    /// Over id and secret, so that a hash is worth nothing in another row.
    fn hash(&self, text: TokenText<'_>) -> String {
        let bound = format!("{}:{}", text.id, text.secret);
        blake3::keyed_hash(&self.key, bound.as_bytes()).to_hex().to_string()
    }

    /// Sets how many API tokens each tenant may have, and how many may be node-wide. Existing ones stay. Returns the limit before.
    pub fn set_tokens_max(&self, limit: usize) -> usize {
        self.limit.swap(limit, std::sync::atomic::Ordering::Relaxed)
    }
}

impl Row {
    fn is_sound(&self) -> bool {
        let role = self.role.parse::<Role>();
        role.is_ok_and(|role| (role == Role::Agent) == self.seat.is_some()) && self.hash.len() == SECRET_DIGITS
    }

    fn is_alive(&self, now: u64) -> bool {
        now < self.ended_ms()
    }

    fn ended_ms(&self) -> u64 {
        self.revoked_ms.map_or(self.expires_ms, |at| at.min(self.expires_ms))
    }

    fn copy(&self) -> Self {
        Self {
            id: self.id.clone(),
            name: self.name.clone(),
            role: self.role.clone(),
            tenant: self.tenant,
            seat: self.seat,
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            revoked_ms: self.revoked_ms,
            last_used_ms: AtomicU64::new(self.last_used_ms.load(Ordering::Relaxed)),
            changed_ms: self.changed_ms,
            hash: self.hash.clone(),
            before: self.before.clone(),
        }
    }

    fn view(&self, now: u64) -> TokenView {
        let used = self.last_used_ms.load(Ordering::Relaxed);
        TokenView {
            id: self.id.clone(),
            name: self.name.clone(),
            role: self.role.parse::<Role>().map_or("", Role::word),
            tenant: self.tenant,
            seat: self.seat.map(|seat| seat.to_string()),
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            last_used_ms: (used > 0).then_some(used),
            revoked_ms: self.revoked_ms,
            rotating_until_ms: self.before.as_ref().map(|before| before.until_ms).filter(|until| now < *until),
        }
    }
}

/// Random hexadecimal digits, two a byte.
fn digits<const BYTES: usize>() -> Result<String, TokensError> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(|_| TokensError::Entropy)?;
    Ok(data_encoding::HEXLOWER.encode(&bytes))
}

#[cfg(test)]
#[path = "tokens_tests.rs"]
mod tests;
