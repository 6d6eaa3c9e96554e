//! The desk's HTTP routes: read a stored message and its attachments, reply, and start a thread.

use crate::compose::{self, Draft, Quote, is_address};
use crate::intake::{hash, summary};
use crate::mailbox::Mailbox;
use crate::message::{Attachment, Person, one_line};
use crate::post::{body, busy, too_large};
use crate::quotes::Quoting;
use crate::stored::{Stamp, Stored, key_of};
use crate::token::Token;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing};
use base64::Engine;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_channels::channel::Host;
use tidegate_http::Problem;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, clean_name, is_media_type};
use tidegate_model::input::{ContactRequest, SeatAct, SeatInput};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{AgentGrant, BlobError, FileOwner, PortError, TranscriptItem, Uploader};
use tidegate_model::{CommandId, ConversationId};

pub const RECIPIENTS_MAX: usize = 50;
pub const ATTACHMENTS_MAX: usize = 50;
/// Of the text that an agent writes, and of the text that a desk is shown.
pub const TEXT_BYTES_MAX: usize = 256 << 10;

#[derive(Clone)]
struct Desk {
    host: Host,
    mailboxes: Arc<[Arc<Mailbox>]>,
}

pub fn routes(host: Host, mailboxes: Arc<[Arc<Mailbox>]>) -> Router {
    Router::new()
        .route("/v1/desk/mailboxes", routing::get(list))
        .route("/v1/desk/mailboxes/{mailbox}/messages", routing::post(send))
        .route("/v1/desk/mail/{conversation}/{n}", routing::get(view))
        .route("/v1/desk/mail/{conversation}/{n}/{part}", routing::get(download))
        .with_state(Desk { host, mailboxes })
}

fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

/// Nobody learns whether it exists for somebody else.
fn unknown() -> Problem {
    Problem::of("unknown", "no such mailbox or message for this agent")
}

pub fn files(error: BlobError) -> Problem {
    match error {
        BlobError::Unknown => unknown(),
        BlobError::TooBig { limit } => too_large(limit as usize),
        BlobError::TenantFull { .. } | BlobError::DiskFull | BlobError::TooMuch { .. } => {
            Problem::of("no-room", "the file quota or the disk is full")
        }
        BlobError::Damaged => Problem::of("damaged-file", "the stored message is corrupt"),
        _ => busy(),
    }
}

impl Desk {
    fn mailbox(&self, agent: &AgentGrant, name: &str) -> Option<&Arc<Mailbox>> {
        self.mailboxes.iter().find(|mailbox| mailbox.account.tenant == agent.tenant && mailbox.account.name == name)
    }

    /// A conversation's items, and the place and content of one message, if the agent sent it, or serves its conversation or a linked one.
    async fn open(
        &self,
        headers: &HeaderMap,
        conversation: &str,
        n: &str,
    ) -> Result<(AgentGrant, Vec<TranscriptItem>, usize, Stored), Problem> {
        let agent = self.host.agent(headers).await?;
        let (id, n) =
            u128::from_str_radix(conversation, 16).ok().map(ConversationId).zip(n.parse::<u32>().ok()).ok_or_else(unknown)?;
        let items = self.host.transcript(agent.tenant, id, 0).await.map_err(port)?;
        let at = items.iter().position(|item| item.n == n).ok_or_else(unknown)?;
        let Item::Mail { seat, .. } = items[at].item else { return Err(unknown()) };
        if seat != agent.seat && !self.host.serves(&agent, id).await.map_err(port)? {
            return Err(unknown());
        }
        let stored = Stored::read(&self.host, agent.tenant, &items[at]).await.map_err(files)?;
        Ok((agent, items, at, stored))
    }
}

async fn list(State(desk): State<Desk>, headers: HeaderMap) -> Result<Json<Value>, Problem> {
    let agent = desk.host.agent(&headers).await?;
    let own = desk.mailboxes.iter().filter(|mailbox| mailbox.account.tenant == agent.tenant);
    let bytes_max = own.clone().map(|one| one.bytes_max()).min().unwrap_or_default();
    let own: Vec<_> = own
        .map(|one| json!({ "name": one.account.name, "address": one.settings.address, "signature": one.settings.signature }))
        .collect();
    Ok(Json(json!({ "mailboxes": own, "bytes_max": bytes_max })))
}

async fn view(
    State(desk): State<Desk>,
    Path((conversation, n)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let (agent, items, at, stored) = desk.open(&headers, &conversation, &n).await?;
    let (before, items) = (&items[..items.len().min(at + 1)], &items[at..]);
    let (stamp, own, is_ours) = (stored.stamp.clone(), items[0].n, items[0].item.is_for_customer());
    let message = stored.parse().await;
    let text = &message.text[..message.text.floor_char_boundary(TEXT_BYTES_MAX)];
    let mailbox = desk.mailbox(&agent, &stamp.mailbox);
    let quoting = mailbox.map_or_else(|| Quoting::new([], false), |mailbox| mailbox.quoting(&message));
    let quoting = if is_ours { quoting } else { quoting.after(before) };
    let parts: Vec<_> = quoting.fold(text).into_iter().map(|(kind, text)| json!({ "kind": kind, "text": text })).collect();
    let attachment = |file: &Attachment| {
        let is_image = infer::get(&file.bytes).is_some_and(|kind| ["png", "jpg", "gif", "webp"].contains(&kind.extension()));
        json!({ "name": file.name, "media_type": file.media_type, "bytes": file.bytes.len(), "is_image": is_image })
    };
    let reply = mailbox.map(|mailbox| {
        let (to, mut cc) = compose::reply_recipients(&message, &mailbox.settings, is_ours);
        cc.retain(|address| !mailbox.is_ours(address));
        let quote = Quote::of(&message, &mailbox.settings).map(|quote| quote.text);
        json!({ "to": to, "cc": cc, "subject": compose::reply_subject(&message), "quote": quote })
    });
    let (is_third_party, unreached) = match mailbox {
        Some(mailbox) if is_ours => (false, mailbox.unreached(items).await),
        Some(mailbox) => (mailbox.is_third_party(before, &message).await.map_err(files)?, Vec::new()),
        None => (false, Vec::new()),
    };
    let result = |item: &TranscriptItem| match item.item {
        Item::Undelivered { n, why } if n == own => Some((2, why.slug())),
        Item::Sent { n } if n == own => Some((1, "sent")),
        Item::InDoubt { n } if n == own => Some((0, "in_doubt")),
        _ => None,
    };
    let delivery = is_ours.then(|| items.iter().filter_map(result).max().map_or("waiting", |(_, word)| word));
    // Where reports name the recipients who failed, the others have it.
    let others = if unreached.is_empty() { delivery } else { Some("sent") };
    let recipient = |who: &Person| {
        let failure = unreached.iter().find(|(to, _)| *to == who.address.to_lowercase());
        Some(json!({ "address": who.address, "delivery": failure.map(|(_, why)| why.slug()).or(others)? }))
    };
    let recipients: Vec<_> = message.to.iter().chain(&message.cc).filter_map(recipient).collect();
    let shown = json!({
        "is_third_party": is_third_party, "recipients": recipients,
        "mailbox": stamp.mailbox, "subject": message.subject, "from": message.from, "reply_to": message.reply_to,
        "to": message.to, "cc": message.cc, "automatic": message.automatic, "checks": (!is_ours).then_some(stamp.results),
        "is_unreadable": stamp.is_unreadable, "is_cut": text.len() < message.text.len(), "parts": parts,
        "attachments": message.attachments.iter().map(attachment).collect::<Vec<_>>(), "reply": reply, "delivery": delivery,
    });
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(shown)).into_response())
}

async fn download(
    State(desk): State<Desk>,
    Path((conversation, n, part)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let (.., stored) = desk.open(&headers, &conversation, &n).await?;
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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    id: String,
    /// The conversation and the number of the message that it answers.
    answers: Option<Answers>,
    /// Whether that message is quoted; by default it is.
    quote: Option<bool>,
    to: Vec<String>,
    #[serde(default)]
    cc: Vec<String>,
    subject: String,
    text: String,
    #[serde(default)]
    attachments: Vec<Upload>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Answers {
    conversation: String,
    n: u32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Upload {
    name: String,
    media_type: String,
    base64: String,
}

impl Written {
    /// The attachments, once every field is within its limits.
    fn check(&mut self) -> Result<Vec<Attachment>, Problem> {
        let require =
            |holds: bool, field: &str, detail: &'static str| if holds { Ok(()) } else { Err(Problem::field(field, detail)) };
        require((1..=64).contains(&self.id.len()), "/id", "expected 1 to 64 bytes")?;
        require(!self.to.is_empty() && self.to.iter().all(|address| is_address(address)), "/to", "expected e-mail addresses")?;
        require(self.cc.iter().all(|address| is_address(address)), "/cc", "expected e-mail addresses")?;
        require(self.to.len() + self.cc.len() <= RECIPIENTS_MAX, "/to", "at most 50 recipients")?;
        require(
            self.subject.len() <= 500 && !self.subject.contains(['\r', '\n']),
            "/subject",
            "expected one line of at most 500 bytes",
        )?;
        require(self.text.len() <= TEXT_BYTES_MAX, "/text", "at most 256 KiB")?;
        require(!self.text.trim().is_empty() || !self.attachments.is_empty(), "/text", "write a text or attach a file")?;
        require(self.attachments.len() <= ATTACHMENTS_MAX, "/attachments", "at most 50 attachments")?;
        let decode = |file: Upload| {
            let bytes = base64::prelude::BASE64_STANDARD
                .decode(file.base64)
                .map_err(|_| Problem::field("/attachments", "expected base64"))?;
            let media_type = if is_media_type(&file.media_type) { file.media_type } else { "application/octet-stream".to_owned() };
            Ok(Attachment { name: clean_name(&one_line(&file.name, FILE_NAME_BYTES_MAX)), media_type, bytes })
        };
        std::mem::take(&mut self.attachments).into_iter().map(decode).collect()
    }
}

async fn send(State(desk): State<Desk>, Path(name): Path<String>, request: Request) -> Result<Json<Value>, Problem> {
    let (host, agent) = (&desk.host, desk.host.agent(request.headers()).await?);
    let (AgentGrant { tenant, seat }, mailbox) = (agent.clone(), desk.mailbox(&agent, &name).ok_or_else(unknown)?);
    let (body, _held) = body(request, mailbox.bytes_max() * 2).await?;
    let mut written: Written =
        serde_json::from_slice(&body).map_err(|error| Problem::malformed(one_line(&error.to_string(), 200)))?;
    let attachments = written.check()?;
    let Written { id, answers, quote, to, cc, subject, text, .. } = written;
    let (key, customer) = (hash([&seat.0.to_le_bytes()[..], id.as_bytes()]), to[0].to_lowercase());
    let conversation = match &answers {
        Some(answers) => ConversationId(u128::from_str_radix(&answers.conversation, 16).map_err(|_| unknown())?),
        None => mailbox.conversation(&customer, &format!("new {key:x}")),
    };
    let sent = |n: u32| Json(json!({ "conversation": format!("{:032x}", conversation.0), "n": n }));
    let items = host.transcript(tenant, conversation, 0).await.map_err(port)?;
    if let Some(item) = items.iter().find(|item| key_of(item) == Some(key)) {
        return Ok(sent(item.n));
    }
    mailbox.require_support().await.map_err(port)?;
    let own = host.seats.snapshot(tenant, seat).await.map_err(port)?;
    let claim =
        own.claims.iter().find(|claim| claim.conversation == conversation && claim.wrap_up_until.is_none()).map(|open| open.claim);
    let mut earlier = None;
    if let Some(answers) = &answers {
        claim.ok_or_else(|| Problem::of("claim-gone", "this agent does not serve the conversation now"))?;
        let item = items.iter().find(|item| item.n == answers.n && key_of(item).is_some()).ok_or_else(unknown)?;
        let stored = Stored::read(host, tenant, item).await.map_err(files)?;
        earlier = Some(Some(stored).filter(|stored| stored.stamp.mailbox == name).ok_or_else(unknown)?.parse().await);
    }
    let names: String = attachments.iter().map(|file| format!("\n[附件 attachment] {}", file.name)).collect();
    let shown = summary(&if earlier.is_some() { format!("{text}{names}") } else { format!("{subject}\n\n{text}{names}") });
    let token = mailbox.signer.sign(Token { conversation, message: Token::number_of(key) });
    let quote = earlier.as_ref().filter(|_| quote != Some(false)).and_then(|earlier| Quote::of(earlier, &mailbox.settings));
    let draft = Draft { to, cc, subject, text, attachments, answers: earlier.as_ref(), quote, is_automatic: false };
    let raw = compose::write(draft, &mailbox.settings, &token, mailbox.now_s());
    if raw.len() > mailbox.bytes_max() {
        return Err(too_large(mailbox.bytes_max()));
    }
    let (owner, stamp) =
        (FileOwner { tenant, conversation, by: Uploader::Seat(seat) }, Stamp { mailbox: name, ..Stamp::default() });
    let file = Stored::write(host, owner, key, &stamp, &raw).await.map_err(files)?;
    let mail = Mail::new(&file, shown.as_bytes());
    let outcome = match claim.filter(|_| answers.is_some()) {
        Some(claim) => {
            host.seats.command(tenant, SeatInput { seat, command: CommandId(key), act: SeatAct::SendMail { claim, mail } }).await
        }
        None => {
            mailbox.link(conversation, Some(&customer)).await;
            let act = mailbox.act(mail, Origin::Agent, ContactRequest { preferred: seat, ..ContactRequest::default() });
            mailbox.log(conversation, Some(&customer), key, act).await
        }
    };
    match outcome.map_err(port)? {
        // The last item is the text, and the message stands before it.
        Outcome::Done { n, .. } | Outcome::Duplicate { n } => Ok(sent(n - 1)),
        refused => Err(Problem::of_outcome(refused).unwrap_or_else(busy)),
    }
}
