//! HTTP of files: `POST` takes one, `GET` gives one, for customers and for desks.
//!
//! What is given out cannot run in a page of ours: it is an attachment, of an inert type or plain bytes, never sniffed, in a
//! sandbox. A file that somebody may not read is answered like one that does not exist. It refuses to know what is allowed:
//! that is in the rules, the transcript and the store.

use super::service::FileService;
use super::transfer::{Incoming, give, take};
use crate::attachment::media::MediaType;
use crate::attachment::{FileFrame, conversation_of};
use crate::gauges::{Slot, bump};
use crate::problem::{self, clip, of_blob, too_big, unknown_file};
use crate::request::{Reply, json, parameters};
use crate::shared::{Admission, Shared, admit, agent};
use axum::body::Body;
use axum::extract::{Path, RawQuery, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, clean_name};
use tidegate_model::port::{AgentGrant, Blobs, FileFacts, FileHash, FileOwner, PortError, Uploader};
use tidegate_model::{ClaimId, ConversationId, SeatId, TenantId};

/// Characters that stand for themselves in an extended parameter (RFC 8187, `attr-char`).
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

fn answer(shared: &Shared, result: Reply) -> Response {
    result.unwrap_or_else(|problem| {
        bump(&shared.counters.files_refused);
        let mut response = problem.into_response();
        if matches!(response.status().as_u16(), 408 | 413) {
            // What is left of the body is not read.
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response
    })
}

/// `POST /v1/web/files?name=…`.
pub(crate) async fn web_upload(State(files): State<Arc<FileService>>, RawQuery(raw): RawQuery, request: Request) -> Response {
    let shared = &*files.shared;
    let result = async {
        let Admission { grant, may_write } = admit(shared, request.headers(), None)?;
        let held = files.place(&files.uploads)?;
        shared.rates.take(&grant, shared.now()).inspect_err(|_| bump(&shared.counters.frames_limited))?;
        if !may_write {
            return Err(Problem::of("verified-only", "this inbox requires a signed identity"));
        }
        files.sign_ins.check(shared, &grant).await?;
        let query = query(raw.as_deref(), false)?;
        let inbox = shared.inbox_of(&grant)?;
        let kinds = inbox.media_types.as_ref().unwrap_or(&shared.config.files.kinds);
        let owner = FileOwner { tenant: grant.tenant, conversation: grant.conversation, by: Uploader::Customer };
        let made = upload(&files, owner, kinds, query, request).await;
        drop(held);
        made
    };
    answer(shared, result.await)
}

/// `GET /v1/web/files/{file}`.
pub(crate) async fn web_download(State(files): State<Arc<FileService>>, Path(file): Path<String>, headers: HeaderMap) -> Response {
    let shared = &*files.shared;
    let result = async {
        let Admission { grant, .. } = admit(shared, &headers, None)?;
        let held = files.place(&files.downloads)?;
        shared.rates.take(&grant, shared.now()).inspect_err(|_| bump(&shared.counters.frames_limited))?;
        files.sign_ins.check(shared, &grant).await?;
        download(&files, grant.tenant, &[grant.conversation], &file, &headers, held).await
    };
    answer(shared, result.await)
}

/// `POST /v1/desk/files?claim=…&name=…`.
pub(crate) async fn desk_upload(State(files): State<Arc<FileService>>, RawQuery(raw): RawQuery, request: Request) -> Response {
    let shared = &*files.shared;
    let result = async {
        let AgentGrant { tenant, seat } = agent(shared, request.headers()).await?;
        let held = files.place(&files.uploads)?;
        let query = query(raw.as_deref(), true)?;
        let seen = shared.desk_port.snapshot(tenant, seat).await.map_err(|error| problem::of_port(&error))?;
        let gone = || problem::refused(tidegate_model::output::Refusal::ClaimGone, None).at("claim");
        let claim = query.claim.ok_or_else(|| Problem::parameter("claim", "claim is missing: 1 to 16 hexadecimal digits"))?;
        let conversation = conversation_of(&seen, claim).ok_or_else(gone)?;
        let owner = FileOwner { tenant, conversation, by: Uploader::Seat(seat) };
        let made = upload(&files, owner, &shared.config.files.desk_kinds, query, request).await;
        drop(held);
        made
    };
    answer(shared, result.await)
}

/// `GET /v1/desk/files/{file}[?conversation=…]`.
pub(crate) async fn desk_download(
    State(files): State<Arc<FileService>>,
    Path(file): Path<String>,
    RawQuery(raw): RawQuery,
    headers: HeaderMap,
) -> Response {
    let shared = &*files.shared;
    let result = async {
        let AgentGrant { tenant, seat } = agent(shared, &headers).await?;
        let held = files.place(&files.downloads)?;
        let seen = match shared.desk_port.snapshot(tenant, seat).await {
            Ok(seen) => seen,
            Err(PortError::Unknown) => return Err(unknown_file()),
            Err(error) => return Err(problem::of_port(&error)),
        };
        let mut served: Vec<ConversationId> = seen.claims.iter().map(|open| open.conversation).collect();
        // An agent may keep thousands of conversations without a claim, so the request names the one to look in.
        if let Some(kept) = named_conversation(raw.as_deref())?
            && (shared.desk_port.is_assignee(tenant, seat, kept).await.map_err(|error| problem::of_port(&error))?
                || may_look_up(shared, tenant, seat, kept).await?)
        {
            served.push(kept);
        }
        // Files of a customer's other conversations are read with their words, and as long.
        let mut unread = None;
        for conversation in served.clone() {
            match shared.desk_port.history(tenant, seat, conversation).await {
                Ok(others) => served.extend(others.iter().map(|other| other.conversation)),
                Err(PortError::Unknown) => {}
                Err(error) => unread = Some(problem::of_port(&error)),
            }
        }
        let found = download(&files, tenant, &served, &file, &headers, held).await;
        found.map_err(|problem| unread.filter(|_| problem.status == 404).unwrap_or(problem))
    };
    answer(shared, result.await)
}

/// Whether the agent may read a conversation that they do not keep.
async fn may_look_up(shared: &Shared, tenant: TenantId, seat: SeatId, conversation: ConversationId) -> Result<bool, Problem> {
    let problem = |error: PortError| problem::of_port(&error);
    Ok(shared.desk_port.has_team_access(tenant, seat, conversation).await.map_err(problem)?
        || shared.desk_port.may_read_past(tenant, seat, conversation, None).await.map_err(problem)?)
}

fn named_conversation(raw: Option<&str>) -> Result<Option<ConversationId>, Problem> {
    let read = |(_, value): (&str, &str)| match u128::from_str_radix(value, 16) {
        Ok(id) if value.len() == 32 && !value.starts_with('+') => Ok(ConversationId(id)),
        _ => Err(Problem::parameter("conversation", "conversation must be 32 hexadecimal digits")),
    };
    parameters(raw).find(|(name, _)| *name == "conversation").map(read).transpose()
}

fn blobs(shared: &Shared) -> Result<&Arc<dyn Blobs>, Problem> {
    let none = || Problem::of("no-files", "file uploads are disabled on this node");
    shared.config.blobs.as_ref().ok_or_else(none)
}

#[derive(Default)]
struct Query {
    name: String,
    /// Replaces the `Content-Type`, which a generated client cannot choose.
    media_type: Option<String>,
    claim: Option<ClaimId>,
}

fn query(raw: Option<&str>, of_desk: bool) -> Result<Query, Problem> {
    let mut query = Query::default();
    for (name, value) in parameters(raw) {
        let value = percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into_owned();
        match name {
            "name" if value.len() > FILE_NAME_BYTES_MAX => {
                let detail = format!("name has {} bytes, at most {FILE_NAME_BYTES_MAX}", value.len());
                return Err(Problem::of("too-long", detail).at("name"));
            }
            "name" => query.name = clean_name(&value),
            "media_type" => query.media_type = Some(value),
            "claim" if of_desk => match u64::from_str_radix(&value, 16) {
                Ok(claim) if claim != 0 && value.len() <= 16 && !value.starts_with('+') => query.claim = Some(ClaimId(claim)),
                _ => return Err(Problem::parameter("claim", "claim must be 1 to 16 hexadecimal digits, not 0")),
            },
            other => {
                return Err(problem::unknown_parameter(
                    other,
                    if of_desk { "claim, name, media_type" } else { "name, media_type" },
                ));
            }
        }
    }
    if query.name.is_empty() {
        query.name.push_str("file");
    }
    Ok(query)
}

async fn upload(files: &FileService, owner: FileOwner, kinds: &[MediaType], query: Query, request: Request) -> Reply {
    let shared = &*files.shared;
    let blobs = Arc::clone(blobs(shared)?);
    // A drain waits for uploads, too.
    let drain = files.drain.subscribe();
    let headers = request.headers();
    let said = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let said = query.media_type.as_deref().unwrap_or(said);
    let kind = MediaType::parse(said).filter(|kind| kinds.contains(kind)).ok_or_else(|| {
        let allowed: Vec<&str> = kinds.iter().map(|kind| kind.as_str()).collect();
        let detail = format!("file type `{}` is not supported; allowed types: {}", clip(said), allowed.join(", "));
        Problem::of("media-type", detail).at("Content-Type")
    })?;
    let announced = match headers.get(header::CONTENT_LENGTH).map(|value| value.to_str().ok().and_then(|text| text.parse().ok())) {
        None => None,
        Some(Some(bytes)) if bytes > blobs.largest() => return Err(too_big(blobs.largest())),
        Some(Some(bytes)) => Some(bytes),
        Some(None) => return Err(Problem::parameter("Content-Length", "Content-Length must be a whole number")),
    };
    let incoming = Incoming { owner, kind, name: query.name, announced };
    let facts = take(shared, &*blobs, incoming, request.into_body()).await?;
    drop(drain);
    Ok(json(StatusCode::CREATED, &FileFrame::from(facts.as_ref())))
}

async fn download(
    files: &FileService,
    tenant: TenantId,
    conversations: &[ConversationId],
    file: &str,
    headers: &HeaderMap,
    held: Slot,
) -> Reply {
    let shared = &*files.shared;
    let blobs = blobs(shared)?;
    let hash = FileHash::parse(file).ok_or_else(unknown_file)?;
    // A conversation that cannot be read does not hide another's file.
    let mut facts: Result<FileFacts, Problem> = Err(unknown_file());
    for conversation in conversations {
        if let Some(found) = blobs.shared(tenant, *conversation, hash).await.transpose() {
            facts = found.map_err(|error| of_blob(&error));
        }
        if facts.is_ok() {
            break;
        }
    }
    let facts = facts?;
    let tag = format!("\"{hash}\"");
    // The right to read has been checked: "you have it already" tells nothing new.
    let known = headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
    if known.is_some_and(|known| known.split(',').any(|other| other.trim().trim_start_matches("W/") == tag)) {
        let headers = [(header::ETAG, tag), (header::CACHE_CONTROL, "private, no-cache".to_owned())];
        return Ok((StatusCode::NOT_MODIFIED, headers).into_response());
    }
    let reader = blobs.open(tenant, hash).await.map_err(|error| of_blob(&error))?;
    let bytes = reader.bytes();
    let headers = [
        (header::CONTENT_TYPE, MediaType::inert(&facts.media_type).to_owned()),
        (header::CONTENT_LENGTH, bytes.to_string()),
        (header::CONTENT_DISPOSITION, disposition(&facts.name)),
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; frame-ancestors 'none'".to_owned()),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
        (header::ACCEPT_RANGES, "none".to_owned()),
        (header::CACHE_CONTROL, "private, no-cache".to_owned()),
        (header::ETAG, tag),
    ];
    bump(&shared.counters.files_given);
    let body: Body = give(files, reader, held);
    Ok((StatusCode::OK, headers, body).into_response())
}

/// `attachment` with the name twice: plain for old clients, and as it is (RFC 6266, RFC 8187).
fn disposition(name: &str) -> String {
    let plain = |c: char| if c.is_ascii() && !c.is_ascii_control() && !matches!(c, '"' | '\\' | '%') { c } else { '_' };
    let old: String = name.chars().map(plain).collect();
    format!("attachment; filename=\"{old}\"; filename*=UTF-8''{}", utf8_percent_encode(name, PLAIN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_out_of_queries_harmless() {
        let name = |raw: &str| query(Some(raw), false).map(|query| query.name).map_err(|problem| problem.slug);
        assert_eq!(name("name=a%20b+c.png").as_deref(), Ok("a b c.png"));
        assert_eq!(name("name=..%2F..%2Fetc%5Cpasswd").as_deref(), Ok(".._.._etc_passwd"));
        assert_eq!(name("name=%E2%80%AEgpj.exe").as_deref(), Ok("_gpj.exe"), "a turned name");
        assert_eq!(name("name=a%E2%80%8Bb%00%0d%0a").as_deref(), Ok("a_b___"));
        assert_eq!(name("name=..").as_deref(), Ok("__"));
        assert_eq!(name("").as_deref(), Ok("file"));
        assert_eq!(name("name=%ff%e5").as_deref(), Ok("\u{fffd}\u{fffd}"));
        for (bytes, fine) in [(255, true), (256, false), (2_550, false), (10_000, false)] {
            assert_eq!(name(&format!("name={}", "x".repeat(bytes))).is_ok(), fine, "{bytes}");
        }
        assert_eq!(name("claim=1"), Err("unknown-parameter"));
        let claim = |raw: &str| query(Some(raw), true).map(|query| query.claim).map_err(|problem| problem.slug);
        assert_eq!(claim("claim=1f"), Ok(Some(ClaimId(31))));
        for wrong in ["claim=0", "claim=", "claim=x", "claim=%2B1", "claim=11111111111111111"] {
            assert_eq!(claim(wrong), Err("bad-parameter"), "{wrong}");
        }
    }

    #[test]
    fn a_name_cannot_leave_its_header() {
        let shown = disposition("a\"; filename=\"evil.exe\r\n报价.pdf");
        assert!(shown.bytes().all(|byte| (b' '..=b'~').contains(&byte)), "{shown}");
        assert_eq!(shown.matches('"').count(), 2, "{shown}");
        assert!(shown.ends_with("%0D%0A%E6%8A%A5%E4%BB%B7.pdf"), "{shown}");
    }
}
