//! Files between a provider and our store: copied in as they come, read out for an upload.
//!
//! A provider's own links and media ids die within days, so what a customer sends is copied at receipt. The kind is judged by
//! the first bytes and never believed; what is not known is plain bytes. At most one part of a file is in memory on the way in.
//! It refuses to know where a file comes from.

use super::Ports;
use axum::body::Bytes;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, clean_name};
use tidegate_model::port::{BlobError, BlobPart, Blobs, FileFacts, FileHash, FileOwner, Uploader};
use tidegate_model::{ConversationId, TenantId};

/// Bytes collected before they are written: each write is a turn on another thread.
const PART: usize = 64 << 10;
/// What stands for a kind that nobody knows.
const BYTES: &str = "application/octet-stream";

/// Why a file was not copied.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CopyError {
    /// The provider has it no more, or never had it; or there is no store.
    #[error("the file cannot be had")]
    Gone,
    /// The provider was not reached or broke off: it may be had later.
    #[error("the file could not be fetched: {why}")]
    Later {
        /// What failed.
        why: String,
    },
    /// Our store does not take it.
    #[error("the store does not take the file: {0:?}")]
    Store(BlobError),
}

/// Copies a body into the store, for the customer of a conversation.
///
/// # Errors
/// [`CopyError`]; nothing is kept then.
pub async fn copy<B>(
    ports: &Ports,
    tenant: TenantId,
    conversation: ConversationId,
    stem: &str,
    mut body: B,
) -> Result<FileFacts, CopyError>
where
    B: http_body_util::BodyExt<Data = Bytes> + Unpin + Send,
    B::Error: std::fmt::Display,
{
    let blobs = ports.blobs.as_ref().ok_or(CopyError::Gone)?;
    let owner = FileOwner { tenant, conversation, by: Uploader::Customer };
    let mut writer = blobs.begin(owner, None).await.map_err(CopyError::Store)?;
    let (mut part, mut kind) = (Vec::new(), None);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| CopyError::Later { why: error.to_string() })?;
        let Ok(data) = frame.into_data() else { continue };
        part.extend_from_slice(&data);
        if part.len() >= PART {
            kind.get_or_insert_with(|| infer::get(&part));
            writer = writer.write(std::mem::take(&mut part)).await.map_err(CopyError::Store)?;
        }
    }
    let kind = kind.unwrap_or_else(|| infer::get(&part));
    if !part.is_empty() {
        writer = writer.write(part).await.map_err(CopyError::Store)?;
    }
    let media_type = kind.map_or(BYTES, |kind| kind.mime_type());
    let name = name(stem, kind.map_or("bin", |kind| kind.extension()));
    writer.finish(media_type.to_owned(), name).await.map_err(CopyError::Store)
}

/// A harmless name of a file with the ending that its bytes deserve.
fn name(stem: &str, ending: &str) -> String {
    let room = FILE_NAME_BYTES_MAX - ending.len() - 1;
    let stem = clean_name(stem);
    let cut = (0..=room.min(stem.len())).rev().find(|at| stem.is_char_boundary(*at)).unwrap_or(0);
    let stem = if cut == 0 { "file" } else { &stem[..cut] };
    if stem.ends_with(ending) { stem.to_owned() } else { format!("{stem}.{ending}") }
}

/// A file of the store, whole: for providers that want its length first.
///
/// # Errors
/// [`BlobError`]; [`BlobError::TooBig`] past `bytes_max`.
pub async fn whole(blobs: &dyn Blobs, tenant: TenantId, hash: FileHash, bytes_max: u64) -> Result<Vec<u8>, BlobError> {
    let mut reader = blobs.open(tenant, hash).await?;
    if reader.bytes() > bytes_max {
        return Err(BlobError::TooBig { limit: bytes_max });
    }
    let mut all = Vec::with_capacity(usize::try_from(reader.bytes()).unwrap_or(0));
    loop {
        let BlobPart { reader: next, bytes } = reader.read().await?;
        if bytes.is_empty() {
            return Ok(all);
        }
        all.extend_from_slice(&bytes);
        reader = next;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_harmless_and_end_as_their_bytes_deserve() {
        for (stem, ending, expected) in [
            ("1234", "jpg", "1234.jpg"),
            ("photo.jpg", "jpg", "photo.jpg"),
            ("../../etc/passwd", "bin", ".._.._etc_passwd.bin"),
            ("", "amr", "file.amr"),
        ] {
            assert_eq!(name(stem, ending), expected);
        }
        let long = name(&"好".repeat(200), "mp4");
        assert!(long.len() <= FILE_NAME_BYTES_MAX && long.ends_with("好.mp4"), "{long}");
    }
}
