//! Stores the API's responses to writes with an `Idempotency-Key`, for a repetition at any node and after a restart.
//!
//! Each is encrypted under a key that is made from the caller's own, which is stored nowhere. So only the repetition can read it.

use super::{RecordDb, Row, random};
use std::io;
use tidegate_cipher::{Secret, TAG};
use tidegate_model::TenantId;

/// Encrypts the body of one record.
pub struct BodyKey(Secret);

impl BodyKey {
    /// `secret` is the same on every node, and `name` is the record's alone.
    pub fn new(secret: &[u8; 32], name: &[u8]) -> Self {
        Self(Secret(blake3::derive_key("tidegate record body 1", blake3::keyed_hash(secret, name).as_bytes())))
    }

    /// The body for a text.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn lock(&self, text: &str) -> io::Result<Vec<u8>> {
        let nonce = random()?;
        let mut text = text.as_bytes().to_vec();
        let tag = self.0.lock(nonce, &[], &mut text);
        Ok([&nonce[..], &tag, &text].concat())
    }

    /// None if the body is damaged, or under another key.
    pub fn open(&self, body: &[u8]) -> Option<String> {
        let (nonce, rest) = body.split_first_chunk()?;
        let (tag, text) = rest.split_first_chunk::<TAG>()?;
        let mut text = text.to_vec();
        self.0.unlock(*nonce, &[], &mut text, *tag).then(|| String::from_utf8(text).ok())?
    }
}

/// Finds and opens one response.
pub struct ResponseKey {
    kind: u8,
    name: [u8; 16],
    body: BodyKey,
}

impl ResponseKey {
    /// `request` is a hash of the caller's key with all that it belongs to, and `secret` is the same on every node.
    pub fn new(kind: u8, secret: &[u8; 32], request: &[u8; 32]) -> Self {
        let name = blake3::derive_key("tidegate response name 1", blake3::keyed_hash(secret, request).as_bytes());
        Self { kind, name: std::array::from_fn(|at| name[at]), body: BodyKey::new(secret, request) }
    }

    /// The record of a response.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn row(&self, response: &str, expires_ms: u64) -> io::Result<Row> {
        Ok(Row { expires_ms: Some(expires_ms), ..Row::new(self.kind, self.name, Some(self.body.lock(response)?)) })
    }

    /// The response, if it is stored and has not expired.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn read(&self, records: &RecordDb, tenant: TenantId, now_ms: u64) -> io::Result<Option<String>> {
        let row = records.get(tenant, self.kind, &self.name)?.filter(|row| row.expires_ms > Some(now_ms));
        row.and_then(|row| row.body)
            .map(|body| self.body.open(&body).ok_or_else(|| io::Error::other("a stored response is damaged")))
            .transpose()
    }
}
