//! A conversation's attachments and recordings, for those who may read its transcript.

use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::{checks, shape};
use axum::body::Body;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use tidegate_http::Problem;
use tidegate_model::file::{BlobError, FileHash};
use tidegate_store::auth::Permission;

pub(super) fn operation() -> Op {
    get("/v1/tenants/{tenant}/conversations/{conversation}/files/{file}", download)
        .audited("file.read")
        .named("messages", "downloadFile", "Download an attachment or a recording of a conversation")
        .says("Its name and type are in the transcript.")
        .needs(Permission::ReadTranscripts)
        .answer(200, "The file's content.", Some(("application/octet-stream", shape::any_text())))
        .problems(&["unknown-file", "damaged-file", "files-failed"])
}

fn problem(error: BlobError) -> Problem {
    match error {
        BlobError::Unknown => {
            Problem::not_found("unknown-file", "the conversation has no such file, or it has expired or was erased")
        }
        BlobError::Damaged => Problem::of("damaged-file", "the stored file is damaged; restore it from a backup"),
        BlobError::Busy { retry_after } => Problem::of("busy", "the file cannot be read now").after(retry_after),
        _ => Problem::of("files-failed", "the file cannot be read; see the node's log"),
    }
}

async fn download(Path((tenant, conversation, file)): Path<(String, String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (conversation, blobs) = (checks::conversation(&conversation)?, &asked.api.workplace()?.blobs);
    let hash = FileHash::parse(&file).ok_or(BlobError::Unknown).map_err(problem)?;
    blobs.shared(tenant, conversation, hash).await.and_then(|facts| facts.ok_or(BlobError::Unknown)).map_err(problem)?;
    let reader = blobs.open(tenant, hash).await.map_err(problem)?;
    let length = reader.bytes().to_string();
    let parts = futures_util::stream::try_unfold(reader, async |reader| {
        let part = reader.read().await.map_err(|error| std::io::Error::other(format!("{error:?}")))?;
        Ok::<_, std::io::Error>((!part.bytes.is_empty()).then_some((part.bytes, part.reader)))
    });
    let headers =
        [("content-type", "application/octet-stream"), ("content-disposition", "attachment"), ("content-length", &length)];
    Ok((headers, Body::from_stream(parts)).into_response())
}
