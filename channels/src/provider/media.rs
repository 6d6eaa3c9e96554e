//! Files between a provider and our store: copied in as they come, read out for an upload.
//!
//! A provider's own links and media ids die within days, so what a customer sends is copied at receipt. The kind is judged by
//! the first bytes and never believed; what is not known is plain bytes. At most one part of a file is in memory on the way in.
//! It refuses to know where a file comes from.

use super::Ports;
use axum::body::Bytes;
use axum::http::{HeaderMap, header};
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
    #[error("the file is not available")]
    Gone,
    /// The provider was not reached or broke off: it may be had later.
    #[error("the file could not be fetched: {why}")]
    Later {
        /// What failed.
        why: String,
    },
    /// Our store does not take it.
    #[error("the file store rejected the file: {0:?}")]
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
    body: B,
) -> Result<FileFacts, CopyError>
where
    B: http_body_util::BodyExt<Data = Bytes> + Unpin + Send,
    B::Error: std::fmt::Display,
{
    store(ports, tenant, conversation, stem, Vec::new(), Some(body)).await
}

/// As [`copy`], for a file whose first bytes have been read already.
pub(crate) async fn store<B>(
    ports: &Ports,
    tenant: TenantId,
    conversation: ConversationId,
    stem: &str,
    mut part: Vec<u8>,
    mut rest: Option<B>,
) -> Result<FileFacts, CopyError>
where
    B: http_body_util::BodyExt<Data = Bytes> + Unpin + Send,
    B::Error: std::fmt::Display,
{
    let blobs = ports.blobs.as_ref().ok_or(CopyError::Gone)?;
    let owner = FileOwner { tenant, conversation, by: Uploader::Customer };
    let mut writer = blobs.begin(owner, None).await.map_err(CopyError::Store)?;
    let mut kind = None;
    while let Some(body) = &mut rest {
        let Some(frame) = body.frame().await else { break };
        let frame = frame.map_err(|error| CopyError::Later { why: error.to_string() })?;
        let Ok(data) = frame.into_data() else { continue };
        part.extend_from_slice(&data);
        if part.len() >= PART {
            kind.get_or_insert_with(|| sniff(&part, stem));
            writer = writer.write(std::mem::take(&mut part)).await.map_err(CopyError::Store)?;
        }
    }
    let (media_type, ending) = kind.unwrap_or_else(|| sniff(&part, stem));
    if !part.is_empty() {
        writer = writer.write(part).await.map_err(CopyError::Store)?;
    }
    writer.finish(media_type.to_owned(), name(stem, ending)).await.map_err(CopyError::Store)
}

/// Media type and extension by a file's first bytes. The file's own name only chooses among harmless spellings of that type.
fn sniff(head: &[u8], name: &str) -> (&'static str, &'static str) {
    let given = name.rsplit_once('.').map_or("", |(_, ending)| ending);
    let among = |endings: &[&'static str]| endings.iter().copied().find(|ending| ending.eq_ignore_ascii_case(given));
    // The first part may end inside a character.
    let is_text = || !head.contains(&0) && std::str::from_utf8(head).err().is_none_or(|error| error.error_len().is_none());
    match infer::get(head) {
        Some(kind) => {
            let spellings: &[&'static str] = match kind.extension() {
                "jpg" => &["jpeg"],
                "zip" => &["docx", "xlsx", "pptx"],
                _ => &[],
            };
            (kind.mime_type(), among(spellings).unwrap_or(kind.extension()))
        }
        None => match among(&["txt", "csv", "log", "md", "json"]) {
            Some(ending) => ("text/plain", ending),
            None if !head.is_empty() && is_text() => ("text/plain", "txt"),
            None => (BYTES, "bin"),
        },
    }
}

/// A media key that also carries the file's name, for providers that give the name in the message.
pub(crate) fn key_with_name(key: &str, name: &str) -> String {
    format!("{key}\0{name}")
}

/// Splits what [`key_with_name`] joined; a plain key has no name.
pub(crate) fn split_key(key: &str) -> (&str, Option<&str>) {
    key.split_once('\0').map_or((key, None), |(key, name)| (key, Some(name)))
}

/// The file name in a download's `Content-Disposition` (RFC 6266). Providers also send raw or percent-encoded UTF-8 there.
pub(crate) fn attachment_name(headers: &HeaderMap) -> Option<String> {
    let value = String::from_utf8_lossy(headers.get(header::CONTENT_DISPOSITION)?.as_bytes());
    let parameter = |name: &str| {
        let (_, rest) = value.split_once(name)?;
        rest.strip_prefix('"').map_or_else(|| rest.split(';').next(), |quoted| quoted.split('"').next())
    };
    let name = parameter("filename*=").and_then(|encoded| encoded.splitn(3, '\'').last()).or_else(|| parameter("filename="))?;
    Some(percent_encoding::percent_decode_str(name.trim()).decode_utf8_lossy().into_owned()).filter(|name| !name.is_empty())
}

/// A harmless name of a file with the ending that its bytes deserve.
fn name(stem: &str, ending: &str) -> String {
    let room = FILE_NAME_BYTES_MAX - ending.len() - 1;
    let stem = clean_name(stem);
    let cut = (0..=room.min(stem.len())).rev().find(|at| stem.is_char_boundary(*at)).unwrap_or(0);
    let stem = if cut == 0 { "file" } else { &stem[..cut] };
    if stem.to_ascii_lowercase().ends_with(&format!(".{ending}")) { stem.to_owned() } else { format!("{stem}.{ending}") }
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
    fn a_file_keeps_its_name_unless_the_extension_misleads() {
        for (given, bytes, expected) in [
            ("订单.csv", b"a,b\n".as_slice(), "订单.csv"),
            ("Scan.JPEG", b"\xff\xd8\xff\xe0", "Scan.JPEG"),
            ("run.bat", b"echo", "run.bat.txt"),
            ("invoice.pdf", b"\0\x01\x02\x03\xfe", "invoice.pdf.bin"),
        ] {
            assert_eq!(name(given, sniff(bytes, given).1), expected);
        }
        for value in ["attachment; filename=\"订单.csv\"", "attachment; filename=x; filename*=utf-8''%E8%AE%A2%E5%8D%95.csv"] {
            let value = axum::http::HeaderValue::from_bytes(value.as_bytes()).expect("a header");
            let headers = HeaderMap::from_iter([(header::CONTENT_DISPOSITION, value)]);
            assert_eq!(attachment_name(&headers).as_deref(), Some("订单.csv"));
        }
    }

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
