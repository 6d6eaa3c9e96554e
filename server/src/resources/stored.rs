//! A resource as replicated documents: its settings in the clear, its secrets and files encrypted.
//!
//! Files do not fit into one document. They are cut into [`Piece`]s, which are written before the [`Stored`] that names them, so
//! a change takes effect as a whole.

use crate::system::random;
use data_encoding::{BASE64, HEXLOWER};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tidegate_cipher::{Secret, TAG};
use tidegate_feature::kinds;
use tidegate_model::{AccountId, TenantId};
use tidegate_router::documents::{Document, Documents};

const NONCE: usize = 12;
/// Characters of one piece.
const PIECE_CHARS: usize = 60_000;

/// Secrets or files, by name.
pub(super) type Contents = BTreeMap<String, Arc<[u8]>>;

/// One resource that was made over the API.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Stored {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) settings: Value,
    pub(super) secret_names: Vec<String>,
    /// Encrypted.
    pub(super) secrets: String,
    /// The hosts, with their ports, that the secrets were written for.
    pub(super) hosts: Vec<String>,
    /// Bytes of each file.
    pub(super) file_sizes: BTreeMap<String, usize>,
    pub(super) files: Option<FileSet>,
}

/// The pieces that hold a resource's encrypted files.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct FileSet {
    pub(super) id: String,
    pub(super) pieces: usize,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Piece {
    /// The key that it is stored under.
    pub(super) key: String,
    pub(super) written_ms: u64,
    text: String,
}

/// The numbers that a tenant's resources have had in its roster. None is assigned twice.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Numbers {
    pub(super) last_account: u64,
    pub(super) last_seat: u64,
    /// Numbers that people chose.
    pub(super) chosen_accounts: BTreeSet<u64>,
    pub(super) chosen_seats: BTreeSet<u64>,
    /// The most seats that each AI agent with several has had, by its first seat.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) pools: BTreeMap<u64, u32>,
    /// Accounts that a configuration file has taken away. Only a file may have them again.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) dropped_accounts: BTreeSet<u64>,
    /// Accounts that were closed because they passed to another inbox, with that inbox's name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) reopened_for: BTreeMap<u32, String>,
    /// Deleted resources that the roster may still have.
    pub(super) retired: Vec<Retired>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Retired {
    pub(super) place: Place,
    pub(super) at_ms: u64,
}

/// A row of the roster.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) enum Place {
    Account(u32),
    /// The account of a web inbox.
    Inbox(u32),
    /// With the number of agents that had it before.
    Seat(u64, u32),
}

impl Place {
    /// Its number, and the key of the settings that has it.
    pub(super) fn number(self) -> (&'static str, u64) {
        match self {
            Self::Account(account) | Self::Inbox(account) => ("account", account.into()),
            Self::Seat(seat, _) => ("seat", seat),
        }
    }
}

impl Document for Stored {
    const KIND: u8 = kinds::RESOURCE.number;
    const COUNT_MAX: usize = 10_000;
}

impl Document for Piece {
    const KIND: u8 = kinds::RESOURCE_PIECE.number;
    const COUNT_MAX: usize = 50_000;
}

impl Document for Numbers {
    const KIND: u8 = kinds::RESOURCE_NUMBERS.number;
    const COUNT_MAX: usize = 1;
}

/// Why stored contents cannot be read.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum Unreadable {
    #[error("its files have not reached this node yet")]
    Incomplete,
    #[error("its secrets and files were encrypted under another secret of the node; send them again")]
    OtherKey,
}

/// Encrypts secrets and files under a key that follows from the node's secret.
pub(super) struct Vault(Secret);

pub(super) fn key(kind: &str, name: &str) -> String {
    format!("{kind}/{name}")
}

impl Stored {
    pub(super) fn new(kind: &str, name: &str) -> Self {
        Self { kind: kind.to_owned(), name: name.to_owned(), ..Self::default() }
    }

    pub(super) fn key(&self) -> String {
        key(&self.kind, &self.name)
    }

    pub(super) fn account(&self) -> Option<AccountId> {
        self.settings["account"].as_u64()?.try_into().ok().map(AccountId)
    }

    /// Says nothing about the secrets, because each encryption of them differs.
    pub(super) fn revision(&self) -> [u8; 32] {
        revision(self)
    }

    pub(super) fn piece_keys(&self) -> Vec<String> {
        self.files.iter().flat_map(|set| (0..set.pieces).map(|n| format!("{}/{n}", set.id))).collect()
    }
}

pub(super) fn revision(state: &impl Serialize) -> [u8; 32] {
    let mut state = serde_json::json!(state);
    state.sort_all_objects();
    blake3::hash(state.to_string().as_bytes()).into()
}

impl Vault {
    pub(super) fn new(node_secret: &[u8]) -> Self {
        Self(Secret(blake3::derive_key("tidegate resource secrets 1", node_secret)))
    }

    /// The result opens only for this tenant and `purpose`.
    fn seal(&self, tenant: TenantId, purpose: &str, contents: &Contents) -> anyhow::Result<String> {
        let plain: Vec<_> = contents.iter().map(|(name, bytes)| (name, serde_bytes::Bytes::new(bytes))).collect();
        let (mut text, entropy) = (postcard::to_vec(&plain)?, random()?);
        let nonce: [u8; NONCE] = std::array::from_fn(|at| entropy[at]);
        let tag = self.0.lock(nonce, format!("{} {purpose}", tenant.0).as_bytes(), &mut text);
        Ok(BASE64.encode(&[&nonce[..], &tag, &text].concat()))
    }

    fn open(&self, tenant: TenantId, purpose: &str, sealed: &str) -> Option<Contents> {
        let mut bytes = BASE64.decode(sealed.as_bytes()).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE>()?;
        let (tag, text) = rest.split_first_chunk_mut::<TAG>()?;
        self.0.unlock(*nonce, format!("{} {purpose}", tenant.0).as_bytes(), text, *tag).then_some(())?;
        let plain: Vec<(String, ByteBuf)> = postcard::from_bytes(text).ok()?;
        Some(plain.into_iter().map(|(name, bytes)| (name, bytes.into_vec().into())).collect())
    }

    pub(super) fn secrets(&self, tenant: TenantId, stored: &Stored) -> Result<Contents, Unreadable> {
        if stored.secret_names.is_empty() {
            return Ok(Contents::new());
        }
        self.open(tenant, &format!("secrets {}", stored.key()), &stored.secrets).ok_or(Unreadable::OtherKey)
    }

    pub(super) fn put_secrets(&self, tenant: TenantId, stored: &mut Stored, secrets: &Contents) -> anyhow::Result<()> {
        stored.secret_names = secrets.keys().cloned().collect();
        stored.secrets = self.seal(tenant, &format!("secrets {}", stored.key()), secrets)?;
        Ok(())
    }

    pub(super) fn files(&self, documents: &Documents, tenant: TenantId, stored: &Stored) -> Result<Contents, Unreadable> {
        if stored.files.is_none() {
            return Ok(Contents::new());
        }
        let piece = |key: &String| documents.get::<Piece>(tenant, key).map(|piece| piece.text);
        let sealed: String = stored.piece_keys().iter().map(piece).collect::<Option<_>>().ok_or(Unreadable::Incomplete)?;
        self.open(tenant, &format!("files {}", stored.key()), &sealed).ok_or(Unreadable::OtherKey)
    }

    /// Returns the pieces that must be written first.
    pub(super) fn put_files(
        &self,
        tenant: TenantId,
        stored: &mut Stored,
        files: &Contents,
        now_ms: u64,
    ) -> anyhow::Result<Vec<Piece>> {
        stored.file_sizes = files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect();
        let sealed = if files.is_empty() { String::new() } else { self.seal(tenant, &format!("files {}", stored.key()), files)? };
        let set = FileSet { id: HEXLOWER.encode(&random()?[..16]), pieces: sealed.len().div_ceil(PIECE_CHARS) };
        stored.files = (set.pieces > 0).then_some(set);
        let piece =
            |(key, text): (String, &[u8])| Piece { key, written_ms: now_ms, text: String::from_utf8_lossy(text).into_owned() };
        Ok(stored.piece_keys().into_iter().zip(sealed.as_bytes().chunks(PIECE_CHARS)).map(piece).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_open_only_for_their_own_resource_and_node() {
        let (vault, mut stored) = (Vault::new(b"one"), Stored::new("email", "help"));
        let secrets = Contents::from([("password".to_owned(), b"correct horse"[..].into())]);
        vault.put_secrets(TenantId(1), &mut stored, &secrets).expect("sealed");
        assert_eq!(vault.secrets(TenantId(1), &stored), Ok(secrets));
        assert_eq!(vault.secrets(TenantId(2), &stored), Err(Unreadable::OtherKey));
        assert_eq!(Vault::new(b"two").secrets(TenantId(1), &stored), Err(Unreadable::OtherKey));
        assert_eq!(vault.secrets(TenantId(1), &Stored { name: "sales".into(), ..stored }), Err(Unreadable::OtherKey));
    }
}
