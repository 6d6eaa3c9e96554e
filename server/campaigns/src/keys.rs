//! The keys of campaigns' rows and of the do-not-call list. Each is random, and is stored [`Wrapped`] beside what it protects.
//!
//! A campaign's key is wrapped by the key store, so that a backup without keys reveals no row. The list's key is also wrapped by the
//! node's secret, so that the list survives the loss or replacement of either.

use super::error::{Error, Result, text};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use tidegate_cipher::{Secret, TAG};
use tidegate_model::TenantId;
use tidegate_model::port::PortError;
use tidegate_router::keys::{Keys, Opened, open_record, record_key, seal_record};
use tidegate_router::node::NodeHandle;
use tidegate_services::random;

/// The record in the key store. Those of customers begin with a timestamp.
const RECORD: u64 = 1;

pub(super) type Key = [u8; 32];

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Wrapped {
    by_key_store: Option<String>,
    by_secret: Option<String>,
}

/// Wraps one tenant's keys. Every method may block.
pub(super) struct Wrapper {
    pub(super) tenant: TenantId,
    /// The cell that has the tenant's keys.
    pub(super) home: NodeHandle,
    pub(super) secret: Key,
}

pub(super) fn new_key() -> Result<Key> {
    random().map_err(Error::internal)
}

/// `place` binds the result to where it is stored.
pub(super) fn encrypt(key: &Key, place: &str, mut bytes: Vec<u8>) -> Result<Vec<u8>> {
    let random = new_key()?;
    let nonce = std::array::from_fn(|at| random[at]);
    let tag = Secret(*key).lock(nonce, place.as_bytes(), &mut bytes);
    Ok([&nonce[..], &tag, &bytes].concat())
}

pub(super) fn decrypt(key: &Key, place: &str, bytes: &[u8]) -> Option<Vec<u8>> {
    let (nonce, rest) = bytes.split_first_chunk()?;
    let (tag, rest) = rest.split_first_chunk::<TAG>()?;
    let mut plain = rest.to_vec();
    Secret(*key).unlock(*nonce, place.as_bytes(), &mut plain, *tag).then_some(plain)
}

fn unavailable(_: PortError) -> Error {
    Error::busy(text("The encryption keys are not available. Try again in a moment.", "加密密钥暂不可用，请稍后重试。"))
}

impl Wrapper {
    /// The key store, once it has the tenant's key if any node has.
    fn key_store(&self) -> Result<Option<&Keys>> {
        if let Some(cluster) = self.home.cluster() {
            tokio::runtime::Handle::current().block_on(cluster.borrow_key(self.tenant, record_key(RECORD))).map_err(unavailable)?;
        }
        Ok(self.home.keys())
    }

    pub(super) fn wrap(&self, key: &Key, also_by_secret: bool) -> Result<Wrapped> {
        let sealed = self.key_store()?.map(|keys| seal_record(keys, self.tenant, RECORD, &HEXLOWER.encode(key)));
        let by_secret = (also_by_secret || sealed.is_none()).then(|| encrypt(&self.secret, "key", key.to_vec())).transpose()?;
        Ok(Wrapped { by_key_store: sealed.transpose().map_err(unavailable)?, by_secret: by_secret.map(|it| HEXLOWER.encode(&it)) })
    }

    /// None if the key is lost.
    pub(super) fn open(&self, wrapped: &Wrapped) -> Result<Option<Key>> {
        let by_secret = || decrypt(&self.secret, "key", &HEXLOWER.decode(wrapped.by_secret.as_ref()?.as_bytes()).ok()?);
        let by_key_store = |keys: Option<&Keys>| match open_record(keys?, wrapped.by_key_store.as_ref()?) {
            Opened::Text(text) => HEXLOWER.decode(&text).ok(),
            Opened::Erased | Opened::Unreadable => None,
        };
        let mut key = by_secret().or_else(|| by_key_store(self.home.keys()));
        if key.is_none() {
            key = by_key_store(self.key_store()?);
        }
        Ok(key.and_then(|key| key.try_into().ok()))
    }
}
