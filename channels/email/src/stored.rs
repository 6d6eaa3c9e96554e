//! Messages on the node: a file with one header line of ours before the original, and the transcript that names it.

use crate::message::Message;
use crate::verify::Results;
use serde::{Deserialize, Serialize};
use tidegate_channels::channel::Host;
use tidegate_channels::provider::media::whole;
use tidegate_model::TenantId;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, FileOwner, TranscriptItem};

const FIELD: &str = "X-Tidegate: ";
/// Room for our line within a file's size.
pub const STAMP_BYTES_MAX: u64 = 1_024;

/// What the node knew when it stored a message.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Stamp {
    pub mailbox: String,
    pub results: Results,
    /// Only the two ends of the message are stored, or it is past a limit.
    pub is_unreadable: bool,
}

/// A stored message.
pub struct Stored {
    pub stamp: Stamp,
    /// The message as it came or as it is sent.
    pub raw: Vec<u8>,
}

impl Stored {
    /// Stores a message durably under the name of its `key`, and gives the encoded file for its log entry.
    pub async fn write(host: &Host, owner: FileOwner, key: u128, stamp: &Stamp, raw: &[u8]) -> Result<Vec<u8>, BlobError> {
        let blobs = host.ports.blobs.as_ref().ok_or(BlobError::Closed)?;
        let bytes = [FIELD.as_bytes(), &serde_json::to_vec(stamp).unwrap_or_default(), b"\r\n", raw].concat();
        let writer = blobs.begin_large(owner, bytes.len() as u64).await?.write(bytes).await?;
        let mut encoded = Vec::new();
        writer.finish("message/rfc822".into(), format!("{key:032x}.eml")).await?.as_ref().encode(&mut encoded);
        Ok(encoded)
    }

    /// [`BlobError::Unknown`] if it was erased or has expired.
    pub async fn read(host: &Host, tenant: TenantId, item: &TranscriptItem) -> Result<Self, BlobError> {
        let (blobs, file) = host.ports.blobs.as_ref().zip(item.file()).ok_or(BlobError::Unknown)?;
        let mut raw = whole(&**blobs, tenant, file.hash, u64::MAX).await?;
        let line: Vec<_> = raw.drain(..raw.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1)).collect();
        let stamp = line.strip_prefix(FIELD.as_bytes()).and_then(|json| serde_json::from_slice(json).ok());
        Ok(Self { stamp: stamp.ok_or(BlobError::Damaged)?, raw })
    }

    /// Parses it off the runtime's threads. Of an unreadable message, only the header and the text.
    pub async fn parse(self) -> Message {
        let whole = |own: &Self| Message::parse(&own.raw).ok().filter(|_| !own.stamp.is_unreadable);
        tokio::task::spawn_blocking(move || whole(&self).unwrap_or_else(|| Message::salvage(&self.raw))).await.unwrap_or_default()
    }
}

/// The key in the name of an [`Item::Mail`]'s file.
pub fn key_of(item: &TranscriptItem) -> Option<u128> {
    let file = item.file().filter(|_| matches!(item.item, Item::Mail { .. }))?;
    u128::from_str_radix(file.name.strip_suffix(".eml")?, 16).ok()
}
