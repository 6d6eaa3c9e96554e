//! `data.key`: the key behind a cluster's stored data, wrapped under each secret that the node accepts.
//!
//! The data key is the secret that the cluster began with, or the `token.key` of the node that it grew from. It never changes.

use crate::config::Membership;
use crate::data_dir::inventory::Inventory;
use crate::data_dir::secret::{self, fingerprint};
use crate::system::wall_ms;
use anyhow::{Context, anyhow};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use tidegate_cipher::{Secret, TAG};
use tidegate_journal::RealDisk;
use tidegate_router::audit::{self, Audit, AuditError};
use tidegate_router::files;

const FILE: &str = "data.key";
/// The cipher tolerates a repeated nonce, and a secret only ever wraps one key.
const NONCE: [u8; 12] = [0; 12];
/// How long a standalone node's tokens are accepted after it has joined a cluster: the longest life of a session.
const STANDALONE_TOKENS_MS: u64 = 7 * 86_400_000;

#[derive(Clone)]
pub(crate) struct DataKey {
    pub(super) bytes: Vec<u8>,
    /// Until then, what this key has signed is accepted.
    pub(super) verifies_until_ms: u64,
}

/// A data key as it is stored and sent.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Wrapped {
    pub(super) fingerprint: String,
    /// One for each secret, in hexadecimal.
    copies: Vec<String>,
    verifies_until_ms: u64,
}

/// What a data directory says about its key.
pub(crate) enum Found {
    Key(DataKey),
    /// None of the secrets unwraps it.
    Locked(Wrapped),
    /// The directory has data and no intact `data.key`, as after an earlier release.
    Unrecorded,
    /// The node has not joined its cluster yet.
    Nothing,
}

fn wrapping_key(secret: &[u8]) -> Secret {
    Secret(blake3::derive_key("tidegate data key wrapping 1", secret))
}

impl DataKey {
    pub(super) fn of_secret(secret: &[u8]) -> Self {
        Self { bytes: secret.to_vec(), verifies_until_ms: 0 }
    }

    /// Whoever retires a secret wants no token of before to be accepted.
    pub(super) fn stop_verifying(&mut self) {
        self.verifies_until_ms = 0;
    }

    pub(super) fn wrap(&self, secrets: &[Vec<u8>]) -> Wrapped {
        let copy = |secret: &Vec<u8>| {
            let mut text = self.bytes.clone();
            let tag = wrapping_key(secret).lock(NONCE, &self.verifies_until_ms.to_le_bytes(), &mut text);
            HEXLOWER.encode(&[&text[..], &tag[..]].concat())
        };
        let copies = secrets.iter().map(copy).collect();
        Wrapped { fingerprint: fingerprint(&self.bytes), copies, verifies_until_ms: self.verifies_until_ms }
    }
}

impl Wrapped {
    pub(super) fn open(&self, secrets: &[Vec<u8>]) -> Option<DataKey> {
        let open = |copy: &str, secret: &[u8]| {
            let mut bytes = HEXLOWER.decode(copy.as_bytes()).ok()?;
            let (text, tag) = bytes.split_last_chunk_mut::<TAG>()?;
            wrapping_key(secret).unlock(NONCE, &self.verifies_until_ms.to_le_bytes(), text, *tag).then(|| text.to_vec())
        };
        let bytes = self.copies.iter().find_map(|copy| secrets.iter().find_map(|secret| open(copy, secret)))?;
        Some(DataKey { bytes, verifies_until_ms: self.verifies_until_ms })
    }
}

/// Reads a directory's key, and changes nothing.
pub(super) fn find(dir: &Path, secrets: &[Vec<u8>]) -> anyhow::Result<Found> {
    let standalone = |bytes| Found::Key(DataKey { bytes, verifies_until_ms: wall_ms() + STANDALONE_TOKENS_MS });
    if has_log(dir)
        && let Some(bytes) = secret::read(dir)?
    {
        return Ok(standalone(bytes));
    }
    let path = dir.join(FILE);
    let stored: Option<Option<Wrapped>> = match std::fs::read(&path) {
        Ok(text) => serde_json::from_slice(&text).ok(),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(error).with_context(|| format!("{} cannot be read", path.display())),
    };
    let token_key = std::fs::read(dir.join(secret::FILE)).ok();
    let has_data = has_log(&dir.join("cluster")) || ["audit", "tokens.json"].iter().any(|name| dir.join(name).exists());
    Ok(match stored {
        Some(Some(wrapped)) => {
            let bytes = token_key.filter(|bytes| fingerprint(bytes) == wrapped.fingerprint);
            let plain = bytes.map(|bytes| DataKey { bytes, verifies_until_ms: wrapped.verifies_until_ms });
            let kept = secrets.iter().filter(|secret| wrapped.open(std::slice::from_ref(secret)).is_some()).count();
            let mut key = wrapped.open(secrets).or(plain);
            key.iter_mut().filter(|_| kept < wrapped.copies.len()).for_each(DataKey::stop_verifying);
            key.map_or(Found::Locked(wrapped), Found::Key)
        }
        None if has_data => {
            // A cluster node of an earlier release ignored a token.key in its directory.
            let was_ignored = Inventory::read(dir).is_some_and(|inventory| inventory.token_key.is_none());
            token_key.filter(|_| !was_ignored).map_or(Found::Unrecorded, standalone)
        }
        _ => Found::Nothing,
    })
}

fn has_log(dir: &Path) -> bool {
    std::fs::read_dir(dir).into_iter().flatten().flatten().any(|entry| entry.file_name().to_string_lossy().starts_with("wal-"))
}

/// A node's data key as far as its directory tells, for commands that do not ask the other nodes.
pub(crate) fn read(dir: &Path, membership: &Membership) -> anyhow::Result<Vec<u8>> {
    let secrets = membership.secrets();
    match find(dir, &secrets)? {
        Found::Key(key) => Ok(key.bytes),
        Found::Locked(_) => Err(locked(dir)),
        Found::Unrecorded | Found::Nothing => Ok(author(dir, &secrets).unwrap_or(&membership.secret).clone()),
    }
}

pub(super) fn locked(dir: &Path) -> anyhow::Error {
    anyhow!(
        "{} was not written with any of this node's secrets; add the earlier secret to other_secret_files",
        dir.join(FILE).display()
    )
}

/// The first of the secrets that can have written the directory's audit log.
pub(super) fn author<'a>(dir: &Path, secrets: &'a [Vec<u8>]) -> Option<&'a Vec<u8>> {
    secrets.iter().find(|secret| fits_audit(dir, secret))
}

pub(super) fn fits_audit(dir: &Path, key: &[u8]) -> bool {
    let path = dir.join("audit");
    let Ok(disk) = RealDisk::beside(&path) else { return true };
    !matches!(Audit::in_directory(Arc::new(disk), &path, audit::key(key), wall_ms), Err(AuditError::Broken { .. }))
}

/// Moves away the audit records that a node wrote under another key while it waited for this one.
pub(super) fn set_other_audit_aside(dir: &Path, key: &[u8]) -> anyhow::Result<()> {
    if fits_audit(dir, key) {
        return Ok(());
    }
    let aside = dir.join(format!("audit-before-joining-{}", wall_ms()));
    std::fs::rename(dir.join("audit"), &aside).with_context(|| format!("{} cannot be created", aside.display()))
}

/// Stores the key, or that the node is waiting for it.
pub(super) fn store(dir: &Path, wrapped: Option<&Wrapped>) -> anyhow::Result<()> {
    let path = dir.join(FILE);
    let text = serde_json::to_vec(&wrapped)?;
    if std::fs::read(&path).is_ok_and(|stored| stored == text) {
        return Ok(());
    }
    files::replace(&path, files::PRIVATE, &text).with_context(|| format!("{} cannot be written", path.display()))
}
