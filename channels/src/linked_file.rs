//! Answers a provider that fetches an agent's file by its signed link.

use crate::channel::Host;
use crate::provider::file_link::{FileLink, PARAMETER};
use crate::provider::media::whole;
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use tidegate_model::TenantId;
use tidegate_model::port::BlobError;

/// Carriers cut longer file names.
const NAME_CHARS_MAX: usize = 20;

/// Whether a request to an account's callback URL is one for [`answer_file_link`].
pub fn is_file_link(uri: &Uri) -> bool {
    uri.query().is_some_and(|query| query.starts_with(PARAMETER))
}

/// The file that a link of this tenant names.
pub async fn answer_file_link(host: &Host, tenant: TenantId, uri: Uri) -> Response {
    match file(host, tenant, uri.query().unwrap_or_default()).await {
        Ok(response) => response,
        Err(BlobError::Busy { .. } | BlobError::Closed) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        Err(_) => StatusCode::NOT_FOUND.into_response(),
    }
}

async fn file(host: &Host, tenant: TenantId, query: &str) -> Result<Response, BlobError> {
    let link = FileLink::read(query, &host.signing_key, tenant, (host.ports.clock)());
    let (link, blobs) = link.zip(host.ports.blobs.as_ref()).ok_or(BlobError::Unknown)?;
    // The provider may ask before this node has applied the agent's message.
    host.ports.ingress.catch_up(tenant).await.map_err(|_| BlobError::Closed)?;
    let facts = blobs.shared(tenant, link.conversation, link.hash).await?.ok_or(BlobError::Unknown)?;
    let file = facts.as_ref();
    let name = file.name.replace(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c), "_");
    let disposition = format!("inline; filename=\"{}\"", &name[name.len().saturating_sub(NAME_CHARS_MAX)..]);
    let headers = [
        (header::CONTENT_TYPE, file.media_type),
        (header::CONTENT_DISPOSITION, &disposition),
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; sandbox"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    Ok((headers, whole(&**blobs, tenant, link.hash, file.bytes).await?).into_response())
}
