//! Messages on the node: a file with one header line of ours before the original, and the transcript that names it.

use crate::message::Message;
use crate::verify::Results;
use serde::{Deserialize, Serialize};
use tidegate_channels::channel::Host;
use tidegate_channels::provider::media::whole;
use tidegate_model::TenantId;
use tidegate_model::limits::BODY_BYTES_MAX;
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
    /// The blind copies of an agent's message. They stand here so that they are in no header.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bcc: Vec<String>,
    /// The recipient of an agent's message who is the thread's customer, in lower case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub customer: Option<String>,
    /// An agent's message that does not go to the customer.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_to_others: bool,
    /// The seat's count of removals when an agent wrote it, which tells them from the seat's later agents.
    pub removals: u32,
    /// The chat, in hexadecimal, whose e-mail this message answers without having joined it. Erasing the chat lists this thread.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chat: Option<String>,
}

impl Stamp {
    /// To, Cc and Bcc of the message with this header.
    pub fn recipients(&self, header: &Message) -> Vec<String> {
        header.to.iter().chain(&header.cc).map(|who| &who.address).chain(&self.bcc).cloned().collect()
    }

    /// Whether the message counts as delivered when it reaches this recipient: the customer, or without one, anybody in To.
    pub fn is_primary(&self, header: &Message, address: &str) -> bool {
        let address = address.to_lowercase();
        self.customer
            .as_ref()
            .map_or_else(|| header.to.iter().any(|who| who.address.to_lowercase() == address), |own| *own == address)
    }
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

    /// The name of the mailbox that a thread belongs to; none if it has no message that can be read.
    pub async fn mailbox_of(host: &Host, tenant: TenantId, items: &[TranscriptItem]) -> Result<Option<String>, BlobError> {
        for item in items.iter().rev().filter(|item| key_of(item).is_some()) {
            if let Some(stored) = Self::read_kept(host, tenant, item).await? {
                return Ok(Some(stored.stamp.mailbox));
            }
        }
        Ok(None)
    }

    /// As [`Self::read`]; none if it is gone for good.
    pub async fn read_kept(host: &Host, tenant: TenantId, item: &TranscriptItem) -> Result<Option<Self>, BlobError> {
        match Self::read(host, tenant, item).await {
            Err(BlobError::Unknown | BlobError::Damaged) => Ok(None),
            stored => stored.map(Some),
        }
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

pub fn hash<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> u128 {
    let (mut hasher, mut first) = (blake3::Hasher::new(), [0; 16]);
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
    }
    hasher.finalize_xof().fill(&mut first);
    u128::from_le_bytes(first).max(1)
}

/// `text` within the limits of a message in the log.
pub fn summary(text: &str) -> String {
    match text.trim() {
        "" => "[空邮件 empty e-mail]".to_owned(),
        text if text.len() > BODY_BYTES_MAX => format!("{}…", &text[..text.floor_char_boundary(BODY_BYTES_MAX - 3)]),
        text => text.to_owned(),
    }
}
