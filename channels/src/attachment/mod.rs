//! What web chat, desks and file transfers all know about a file: the rules for it, and how a frame names it.
//!
//! [`media`] recognises file types, and an [`Inspector`] can refuse an upload. The public items are exported by [`crate::files`].

pub mod media;

use crate::json::Object;
use crate::problem::clip;
use media::MediaType;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, FileRef, MEDIA_TYPE_BYTES_MAX, clean_name};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::port::{BlobError, Blobs, BoxFuture, FileFacts, FileHash, FileOwner, PortError};
use tidegate_model::{ClaimId, ConversationId, Millis, TenantId};

/// What may be sent, and how fast it must come. Bytes are limited by the store ([`Blobs::largest`] and its quotas).
#[derive(Clone)]
pub struct FileRules {
    /// Kinds that customers of inboxes without a list of their own may send.
    pub kinds: Vec<MediaType>,
    /// Kinds by inbox.
    pub by_inbox: BTreeMap<String, Vec<MediaType>>,
    /// Kinds that agents may send.
    pub desk_kinds: Vec<MediaType>,
    /// Uploads at once.
    pub uploads: usize,
    /// Downloads at once.
    pub downloads: usize,
    /// How long an upload may bring nothing, or a download take nothing.
    pub stall: Millis,
    /// How long an upload may take.
    pub upload: Millis,
    /// Looks at everything that comes in, when there is one.
    pub inspector: Option<Arc<dyn Inspector>>,
}

impl Default for FileRules {
    fn default() -> Self {
        Self {
            kinds: MediaType::known().collect(),
            by_inbox: BTreeMap::new(),
            desk_kinds: MediaType::known().collect(),
            uploads: 1_024,
            downloads: 1_024,
            stall: Millis(10_000),
            upload: Millis(120_000),
            inspector: None,
        }
    }
}

/// What looks at files before they are kept: a virus scanner behind a socket (clamd's INSTREAM, an ICAP server), a rule of the
/// house. It sees every byte once, in order, while the file is written to a temporary; a file that it refuses never gets an
/// address. Its futures hold the upload up and share its time limit. There is none by default.
pub trait Inspector: Send + Sync + 'static {
    /// A file begins.
    fn begin(&self, tenant: TenantId, kind: MediaType) -> Box<dyn Inspection>;
}

/// One file under inspection.
pub trait Inspection: Send {
    /// The next bytes.
    fn look(self: Box<Self>, bytes: Arc<[u8]>) -> BoxFuture<Result<Box<dyn Inspection>, Unfit>>;

    /// All has been seen.
    fn verdict(self: Box<Self>) -> BoxFuture<Result<(), Unfit>>;
}

/// Why an inspector does not let a file in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unfit {
    /// Something was found in it; told to the sender in these words.
    Found(String),
    /// It could not be looked at: the sender may try again.
    Unable,
}

/// A file as a frame names it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Named {
    /// Its address.
    pub hash: FileHash,
    /// Its name, made harmless; the upload's without one.
    pub name: Option<String>,
    /// Its media type; must be the upload's.
    pub media_type: Option<String>,
}

/// Reads `file`, `name` and `media_type` of a frame; nothing when it has no `file`.
pub(crate) fn named(object: &mut Object<'_>) -> Result<Option<Named>, Problem> {
    let Some(text) = object.opt_text("file", 64)? else { return Ok(None) };
    let expected = || Problem::field("file", "file must be the 64 lower-case hexadecimal digits of an upload");
    let hash = FileHash::parse(&text).ok_or_else(expected)?;
    let name = object.opt_text("name", FILE_NAME_BYTES_MAX)?.map(|name| clean_name(&name));
    let media_type = object.opt_text("media_type", MEDIA_TYPE_BYTES_MAX)?.map(std::borrow::Cow::into_owned);
    if object.opt_text("text", BODY_BYTES_MAX)?.is_some() {
        return Err(Problem::field("text", "send either text or file, not both"));
    }
    Ok(Some(Named { hash, name, media_type }))
}

/// A file as clients see it.
#[derive(Serialize, Debug)]
pub(crate) struct FileFrame<'a> {
    file: String,
    name: &'a str,
    media_type: &'a str,
    bytes: u64,
}

impl<'a> From<FileRef<'a>> for FileFrame<'a> {
    fn from(file: FileRef<'a>) -> Self {
        Self { file: file.hash.to_string(), name: file.name, media_type: file.media_type, bytes: file.bytes }
    }
}

/// What an entry says of a file that a frame named: what the upload was found to be, under the name given last.
pub(crate) async fn resolve(blobs: Option<Arc<dyn Blobs>>, owner: FileOwner, named: &Named) -> Result<FileFacts, PortError> {
    let blobs = blobs.ok_or(PortError::UnknownFile)?;
    let mut facts = blobs.granted(owner, named.hash).await.map_err(|error| match error {
        BlobError::Unknown => PortError::UnknownFile,
        error => PortError::Files(error),
    })?;
    if let Some(media_type) = named.media_type.as_ref().filter(|given| **given != facts.media_type) {
        let what = format!("media_type is {}, but the upload is {}", clip(media_type), facts.media_type);
        return Err(PortError::Invalid { what });
    }
    if let Some(name) = &named.name {
        facts.name.clone_from(name);
    }
    Ok(facts)
}

/// The conversation of a seat's claim.
pub(crate) fn conversation_of(seat: &tidegate_model::port::SeatSnapshot, claim: ClaimId) -> Option<ConversationId> {
    seat.claims.iter().find(|open| open.claim == claim).map(|open| open.conversation)
}
