//! The desk's HTTP routes, and those that read a stored message and its attachments.

use crate::access::{Desk, files, unknown};
use crate::compose::{self, Quote, TEXT_BYTES_MAX};
use crate::mailbox::Mailboxes;
use crate::message::{Attachment, Message};
use crate::quotes::Quoting;
use crate::sanitise::{Picture, Sanitised, picture_type, sanitise};
use crate::{overview, send};
use axum::extract::{Path, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing};
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_channels::channel::Host;
use tidegate_http::Problem;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

pub(crate) fn routes(host: Host, mailboxes: Arc<Mailboxes>) -> Router {
    Router::new()
        .route("/v1/desk/mailboxes", routing::get(list))
        .route("/v1/desk/mailboxes/{mailbox}/messages", routing::post(send::send))
        .route("/v1/desk/mail/{conversation}/{n}", routing::get(view))
        .route("/v1/desk/mail/{conversation}/{n}/{part}", routing::get(download))
        .route("/v1/desk/threads/{conversation}", routing::get(overview::view))
        .route("/v1/desk/threads/{conversation}/merge", routing::post(overview::merge))
        .with_state(Desk { host, mailboxes })
}

/// A message's HTML, sanitised off the runtime's threads. Its pictures have no address: each names the part that holds it.
async fn formatted(message: &mut Message) -> Option<Sanitised> {
    let html = message.html.take()?;
    let picture = |(part, (id, file)): (usize, (&Option<String>, &Attachment))| {
        picture_type(&file.bytes)?;
        Some(Picture { content_id: id.clone()?, attribute: format!("data-part=\"{part}\"") })
    };
    let pictures: Vec<_> = (1..).zip(message.content_ids.iter().zip(&message.attachments)).map(picture).collect();
    tokio::task::spawn_blocking(move || sanitise(&html, &pictures)).await.ok()
}

async fn list(State(desk): State<Desk>, headers: HeaderMap) -> Result<Json<Value>, Problem> {
    let agent = desk.host.agent(&headers).await?;
    let mailboxes = desk.mailboxes.of(agent.tenant);
    let (bytes_max, mut own) = (mailboxes.iter().map(|one| one.bytes_max()).min().unwrap_or_default(), Vec::new());
    for one in mailboxes {
        let signature = one.signature(agent.seat).await;
        own.push(json!({ "name": one.account.name, "address": one.settings.address, "signature": signature }));
    }
    Ok(Json(json!({ "mailboxes": own, "bytes_max": bytes_max })))
}

async fn view(
    State(desk): State<Desk>,
    Path((conversation, n)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let agent = desk.host.agent(&headers).await?;
    let thread = desk.thread(&agent, &conversation).await?;
    let (at, stored) = desk.open(&agent, &thread, &n).await?;
    let (before, items) = (&thread.items[..=at], &thread.items[at..]);
    let (stamp, own, is_ours) = (stored.stamp.clone(), items[0].n, items[0].item.is_for_customer());
    let mut message = stored.parse().await;
    let html = formatted(&mut message).await;
    let text = &message.text[..message.text.floor_char_boundary(TEXT_BYTES_MAX)];
    let mailbox = desk.mailbox(&agent, &stamp.mailbox);
    let mailbox = mailbox.as_ref();
    let quoting = mailbox.map_or_else(|| Quoting::new([], false), |mailbox| mailbox.quoting(&message));
    let quoting = if is_ours { quoting } else { quoting.after(before) };
    let parts: Vec<_> = quoting.fold(text).into_iter().map(|(kind, text)| json!({ "kind": kind, "text": text })).collect();
    let attachment = |(at, file): (usize, &Attachment)| {
        json!({
            "name": file.name, "media_type": file.media_type, "bytes": file.bytes.len(),
            "is_image": picture_type(&file.bytes).is_some(), "is_inline": html.as_ref().is_some_and(|html| html.shown.contains(&at)),
        })
    };
    let reply = mailbox.map(|mailbox| {
        let (to, mut cc) = compose::reply_recipients(&message, &mailbox.settings, is_ours);
        cc.retain(|address| !mailbox.is_ours(address));
        let quote = Quote::of(&message, &mailbox.settings).map(|quote| quote.text);
        json!({ "to": to, "cc": cc, "subject": compose::reply_subject(&message), "quote": quote })
    });
    let (is_third_party, unreached) = match mailbox {
        Some(mailbox) if is_ours => (stamp.is_to_others, mailbox.unreached(items).await),
        Some(_) if items.get(1).is_some_and(|text| text.item == Item::FromThirdParty) => (true, Vec::new()),
        Some(mailbox) => {
            let opening = mailbox.opening(before).await.map_err(files)?;
            (opening.is_some_and(|opening| mailbox.is_from_other(&opening, &message)), Vec::new())
        }
        None => (false, Vec::new()),
    };
    let result = |item: &TranscriptItem| match item.item {
        Item::Undelivered { n, why } if n == own => Some((2, why.slug())),
        Item::Sent { n } if n == own => Some((1, "sent")),
        Item::InDoubt { n } if n == own => Some((0, "in_doubt")),
        _ => None,
    };
    let delivery = is_ours.then(|| items.iter().filter_map(result).max().map_or("waiting", |(_, word)| word));
    let everybody = stamp.recipients(&message);
    let failure = |address: &String| unreached.iter().find(|(to, _)| *to == address.to_lowercase()).map(|(_, why)| why.slug());
    // Where reports name the recipients who failed, the others have it, unless the whole failed for a recipient they do not name.
    let is_explained = everybody.iter().any(|address| stamp.is_primary(&message, address) && failure(address).is_some());
    let others = if is_explained { Some("sent") } else { delivery };
    let recipient = |address: &String| Some(json!({ "address": address, "delivery": failure(address).or(others)? }));
    let recipients: Vec<_> = everybody.iter().filter_map(recipient).collect();
    let shown = json!({
        "bcc": stamp.bcc, "html": html.as_ref().map(|own| &own.html), "pictures_left_out": html.as_ref().map_or(0, |own| own.left_out),
        "is_third_party": is_third_party, "recipients": recipients,
        "mailbox": stamp.mailbox, "subject": message.subject, "from": message.from, "reply_to": message.reply_to,
        "to": message.to, "cc": message.cc, "automatic": message.automatic, "checks": (!is_ours).then_some(stamp.results),
        "is_unreadable": stamp.is_unreadable, "is_cut": text.len() < message.text.len(), "parts": parts,
        "attachments": message.attachments.iter().enumerate().map(attachment).collect::<Vec<_>>(), "reply": reply, "delivery": delivery,
    });
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(shown)).into_response())
}

async fn download(
    State(desk): State<Desk>,
    Path((conversation, n, part)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let agent = desk.host.agent(&headers).await?;
    let thread = desk.thread(&agent, &conversation).await?;
    let (_, stored) = desk.open(&agent, &thread, &n).await?;
    let bytes = match part.parse::<usize>().map_err(|_| unknown())?.checked_sub(1) {
        None => stored.raw,
        Some(at) => stored.parse().await.attachments.into_iter().nth(at).ok_or_else(unknown)?.bytes,
    };
    let inert = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CONTENT_DISPOSITION, "attachment"),
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    Ok((inert, bytes).into_response())
}
