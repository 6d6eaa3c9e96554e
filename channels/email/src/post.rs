//! `POST /v1/mail/NAME`: raw MIME from an inbound-parse service, by itself or inside the service's form or JSON.

use crate::intake::{Envelope, Incoming};
use crate::mailbox::{Mailbox, Mailboxes};
use crate::smtp::BUFFERS;
use crate::{header, message};
use axum::extract::{Path, Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tokio::sync::SemaphorePermit;

/// Where SendGrid, Mailgun and Postmark put the message.
const FIELDS: [&str; 3] = ["email", "body-mime", "RawEmail"];
const NO_MESSAGE: &str = "expected a raw message as the body, or in a field email, body-mime or RawEmail; for Mailgun, add /mime \
                          to the URL; for Amazon SES, use the SNS action";

type All = State<Arc<Mailboxes>>;

pub(crate) async fn receive(all: All, name: Path<String>, request: Request) -> Response {
    respond(take(all, name, request).await.map(|()| StatusCode::NO_CONTENT))
}

/// Mailgun sends the raw message only to a URL that ends in `mime`, and repeats it unless the status is 200.
pub(crate) async fn receive_mime(all: All, name: Path<String>, request: Request) -> Response {
    respond(take(all, name, request).await.map(|()| StatusCode::OK))
}

/// Amazon SNS sends its password only after a Basic challenge.
fn respond(result: Result<StatusCode, Problem>) -> Response {
    let mut response = result.into_response();
    if response.status() == StatusCode::UNAUTHORIZED {
        response.headers_mut().append(WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"tidegate\""));
    }
    response
}

async fn take(State(all): All, Path(name): Path<String>, request: Request) -> Result<(), Problem> {
    let given = token(request.headers()).map(|token| blake3::hash(token.as_bytes()));
    let wanted = |mailbox: &Mailbox| {
        mailbox.settings.secret(mailbox.settings.post_token_file.as_ref()?).ok().filter(|token| !token.is_empty())
    };
    // Hashes compare in constant time.
    let is_allowed = |mailbox: &Mailbox| wanted(mailbox).is_some_and(|token| Some(blake3::hash(token.as_bytes())) == given);
    let mailbox = all.named(&name).filter(|mailbox| is_allowed(mailbox));
    let mailbox = mailbox
        .ok_or_else(|| Problem::of("unauthorised", "send the mailbox's token as a bearer token or as the Basic password"))?;
    let (kind, bytes_max) = (text(request.headers(), CONTENT_TYPE).to_owned(), mailbox.bytes_max());
    let read = async {
        // Forms and JSON are larger than the message in them.
        let (body, held) = body(request, bytes_max * 2).await?;
        if let Some(url) = subscription(&body) {
            mailbox.shared.health.note(format!("Amazon SNS waits for its subscription to be confirmed; open {url}"));
            return Ok(None);
        }
        let raw = unwrap(&kind, body).filter(|raw| !raw.is_empty()).ok_or_else(|| Problem::malformed(NO_MESSAGE))?;
        if raw.len() > bytes_max {
            return Err(too_large(bytes_max));
        }
        let incoming = Incoming::read(raw, None).await;
        incoming
            .unreadable
            .map_or(Ok(Some((incoming, held))), |why| Err(Problem::malformed(format!("the message is refused: {why}"))))
    };
    let Some((incoming, _held)) = read.await.inspect_err(|_| mailbox.count_inbound("refused"))? else { return Ok(()) };
    mailbox.store(&incoming, &Envelope::default()).await.map_err(|_| busy())
}

/// The address that confirms a subscription to Amazon SNS, if the body asks for that.
fn subscription(body: &[u8]) -> Option<String> {
    let posted: Value = serde_json::from_slice(Some(body).filter(|body| body.len() < 16 << 10)?).ok()?;
    Some(message::one_line(posted["SubscribeURL"].as_str().filter(|_| posted["Type"] == "SubscriptionConfirmation")?, 2_000))
}

/// The message in a service's JSON. Amazon SNS wraps an SES notification as text, unless raw delivery is on.
fn unwrap_json(body: &[u8]) -> Option<Vec<u8>> {
    #[derive(serde::Deserialize)]
    struct Posted {
        #[serde(alias = "body-mime", alias = "RawEmail")]
        email: Option<String>,
        #[serde(rename = "Message")]
        notification: Option<String>,
        content: Option<String>,
    }
    let mut posted: Posted = serde_json::from_slice(body).ok()?;
    if let Some(notification) = posted.notification.as_ref().filter(|_| posted.email.is_none()) {
        posted = serde_json::from_str(notification).ok()?;
    }
    // A header has colons, so a message that is not encoded is never valid base64.
    let decoded = posted.content.map(|content| BASE64_STANDARD.decode(&content).unwrap_or_else(|_| content.into_bytes()));
    posted.email.map(String::into_bytes).or(decoded)
}

pub fn busy() -> Problem {
    Problem::of("busy", "the message is not stored; try again").after(Millis(5_000))
}

pub fn too_large(bytes_max: usize) -> Problem {
    Problem::of("too-large", format!("a message has at most {bytes_max} bytes, with its attachments encoded"))
}

/// A request's body and its share of the memory for messages.
pub async fn body(request: Request, bytes_max: usize) -> Result<(Vec<u8>, SemaphorePermit<'static>), Problem> {
    let announced = text(request.headers(), CONTENT_LENGTH).parse().unwrap_or(bytes_max);
    if announced > bytes_max {
        return Err(too_large(bytes_max / 2));
    }
    let held = BUFFERS.try_acquire_many(announced.min(128 << 20) as u32).map_err(|_| busy())?;
    let body = axum::body::to_bytes(request.into_body(), bytes_max).await.map_err(|_| too_large(bytes_max / 2))?;
    Ok((body.into(), held))
}

pub fn text(headers: &HeaderMap, name: axum::http::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Most services can only put `user:password@` into their URL.
fn token(headers: &HeaderMap) -> Option<String> {
    let (scheme, value) = text(headers, AUTHORIZATION).split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return scheme.eq_ignore_ascii_case("bearer").then(|| value.to_owned());
    }
    Some(String::from_utf8(BASE64_STANDARD.decode(value).ok()?).ok()?.split_once(':')?.1.to_owned())
}

/// The message in a body of this media type.
pub fn unwrap(kind: &str, body: Vec<u8>) -> Option<Vec<u8>> {
    match kind.split(';').next()?.trim().to_ascii_lowercase().as_str() {
        "multipart/form-data" => {
            let boundary = kind.split_once("boundary=")?.1.split(';').next()?.trim_matches('"');
            let is_message =
                |head: &[u8]| FIELDS.iter().any(|name| String::from_utf8_lossy(head).contains(&format!(" name=\"{name}\"")));
            let mut parts = message::split_parts(&body, boundary)?.into_iter().map(header::split);
            parts.find(|(head, _)| is_message(head)).map(|(_, raw)| raw.to_vec())
        }
        // Amazon SNS calls its JSON plain text.
        kind if kind == "application/json" || body.trim_ascii_start().starts_with(b"{") => unwrap_json(&body),
        // curl gives this type to any body.
        "application/x-www-form-urlencoded" if !body.trim_ascii().contains(&b'\n') => {
            let value = body
                .split(|byte| *byte == b'&')
                .find_map(|pair| FIELDS.iter().find_map(|name| pair.strip_prefix(name.as_bytes())?.strip_prefix(b"=")))?;
            let value: Vec<_> = value.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
            Some(percent_encoding::percent_decode(&value).collect())
        }
        _ => Some(body),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_services_wrapping_gives_the_same_bytes() {
        let raw = "Subject: a b\r\n\r\n1+1";
        let form = format!(
            "--x\r\nContent-Disposition: form-data; name=\"to\"\r\n\r\na\r\n--x\r\nContent-Disposition: form-data; name=\"email\"\r\n\r\n{raw}\r\n--x--\r\n"
        );
        let bodies = [
            ("message/rfc822", raw),
            ("application/x-www-form-urlencoded", raw),
            ("application/x-www-form-urlencoded", "sender=a&body-mime=Subject%3A+a+b%0D%0A%0D%0A1%2B1"),
            ("application/json", r#"{"From":"a","RawEmail":"Subject: a b\r\n\r\n1+1"}"#),
            ("multipart/form-data; boundary=x", &form),
            ("text/plain; charset=UTF-8", r#"{"Type":"Notification","Message":"{\"content\":\"Subject: a b\\r\\n\\r\\n1+1\"}"}"#),
            ("text/plain", r#"{"notificationType":"Received","content":"U3ViamVjdDogYSBiDQoNCjErMQ=="}"#),
        ];
        for (kind, body) in bodies {
            assert_eq!(unwrap(kind, body.into()), Some(raw.into()), "{kind}");
        }
        assert_eq!(unwrap("application/json", br#"{"TextBody":"parsed"}"#.into()), None);
    }
}
