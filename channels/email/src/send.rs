//! The desk's route that sends an e-mail: a reply, a forward, or the first of a new thread.

use crate::access::{Desk, done, files, hex, port, unknown};
use crate::compose::{self, Draft, Forwarded, Quote, TEXT_BYTES_MAX, is_address};
use crate::html::{Document, Parser};
use crate::mailbox::Mailbox;
use crate::message::{Attachment, Message, one_line};
use crate::post::{body, busy, too_large};
use crate::sanitise::{Picture, picture_type, sanitise};
use crate::stored::{Stamp, Stored, hash, key_of, summary};
use crate::thread::{Thread, bare_subject};
use crate::token::Token;
use axum::Json;
use axum::extract::{Path, Request, State};
use base64::Engine;
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_http::Problem;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, clean_name, is_media_type};
use tidegate_model::input::{ContactRequest, SeatAct, SeatInput};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::Item;
use tidegate_model::port::{AgentGrant, FileOwner, TranscriptItem, Uploader};
use tidegate_model::{CommandId, ConversationId};

pub(crate) const RECIPIENTS_MAX: usize = 50;
pub(crate) const ATTACHMENTS_MAX: usize = 50;
pub(crate) const SIGNATURE_BYTES_MAX: usize = 2_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    id: String,
    answers: Option<Answers>,
    /// Whether the answered message is quoted. By default it is, if every recipient was on it.
    quote: Option<bool>,
    /// The answered message is passed on whole, to anybody.
    #[serde(default)]
    forward: bool,
    /// Which of its attachments go with a forward, counted from 1; by default all.
    forward_attachments: Option<Vec<usize>>,
    to: Option<Vec<String>>,
    #[serde(default)]
    cc: Vec<String>,
    #[serde(default)]
    bcc: Vec<String>,
    subject: Option<String>,
    #[serde(default)]
    text: String,
    html: Option<String>,
    signature: Option<String>,
    #[serde(default)]
    attachments: Vec<Upload>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Answers {
    conversation: String,
    /// By default the customer's last letter.
    n: Option<u32>,
    /// The merged thread in which `n` counts.
    merged: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Upload {
    name: String,
    media_type: String,
    base64: String,
    /// The name by which `html` shows it in place.
    content_id: Option<String>,
}

/// The message that is answered or forwarded.
struct Earlier {
    message: Message,
    stamp: Stamp,
    is_ours: bool,
    /// It came from a third party, or went to third parties only.
    is_with_others: bool,
}

fn require(holds: bool, field: &str, detail: &'static str) -> Result<(), Problem> {
    if holds { Ok(()) } else { Err(Problem::field(field, detail)) }
}

/// Sanitises a document, and adds `files` to the draft: in place if the document shows them, and otherwise attached.
fn embed(draft: &mut Draft<'_>, html: Option<&Document>, files: Vec<(Option<String>, Attachment)>) -> Option<String> {
    let first = draft.pictures.len() + draft.attachments.len();
    let name = |at: usize| format!("picture-{}@tidegate.invalid", first + at);
    let picture = |(at, (id, file)): (usize, &(Option<String>, Attachment))| {
        picture_type(&file.bytes)?;
        Some(Picture { content_id: id.clone()?, attribute: format!("src=\"cid:{}\"", name(at)) })
    };
    let clean = html.map(|html| sanitise(html, &files.iter().enumerate().map(picture).collect::<Vec<_>>()));
    for (at, (_, file)) in files.into_iter().enumerate() {
        match picture_type(&file.bytes).filter(|_| clean.as_ref().is_some_and(|clean| clean.shown.contains(&at))) {
            Some(kind) => draft.pictures.push((name(at), Attachment { media_type: kind.to_owned(), ..file })),
            None => draft.attachments.push(file),
        }
    }
    clean.map(|clean| clean.html)
}

impl Written {
    fn check(&self) -> Result<(), Problem> {
        require((1..=64).contains(&self.id.len()), "/id", "expected 1 to 64 bytes")?;
        let to = self.to.as_deref().unwrap_or_default();
        let has_default = self.to.is_none() && self.answers.is_some() && !self.forward;
        require(has_default || !to.is_empty(), "/to", "expected e-mail addresses")?;
        for (field, addresses) in [("/to", to), ("/cc", &self.cc[..]), ("/bcc", &self.bcc[..])] {
            require(addresses.iter().all(|address| is_address(address)), field, "expected e-mail addresses")?;
        }
        require(self.subject.is_some() || self.answers.is_some(), "/subject", "a new thread needs a subject")?;
        let is_line = |subject: &String| subject.len() <= 500 && !subject.contains(['\r', '\n']);
        require(self.subject.as_ref().is_none_or(is_line), "/subject", "expected one line of at most 500 bytes")?;
        require(self.text.len() <= TEXT_BYTES_MAX, "/text", "at most 256 KiB")?;
        require(self.html.as_ref().is_none_or(|html| html.len() <= TEXT_BYTES_MAX), "/html", "at most 256 KiB")?;
        require(self.signature.as_ref().is_none_or(|own| own.len() <= SIGNATURE_BYTES_MAX), "/signature", "at most 2000 bytes")?;
        let is_named = |answers: &Answers| answers.merged.is_none() || answers.n.is_some();
        require(self.answers.as_ref().is_none_or(is_named), "/answers/n", "name the message of the merged thread")?;
        require(!self.forward || self.answers.is_some(), "/answers", "name the message to forward")?;
        require(!self.forward || self.quote != Some(false), "/quote", "a forward always includes the message")?;
        require(self.forward || self.forward_attachments.is_none(), "/forward_attachments", "only with forward")?;
        require(self.attachments.len() <= ATTACHMENTS_MAX, "/attachments", "at most 50 attachments")
    }

    /// What the agent wrote and attached.
    fn content<'a>(&mut self) -> Result<Draft<'a>, Problem> {
        let decode = |file: Upload| {
            let bytes = base64::prelude::BASE64_STANDARD
                .decode(file.base64)
                .map_err(|_| Problem::field("/attachments", "expected base64"))?;
            let media_type = if is_media_type(&file.media_type) { file.media_type } else { "application/octet-stream".to_owned() };
            let name = clean_name(&one_line(&file.name, FILE_NAME_BYTES_MAX));
            Ok((file.content_id, Attachment { name, media_type, bytes }))
        };
        let uploads = std::mem::take(&mut self.attachments).into_iter().map(decode).collect::<Result<Vec<_>, Problem>>()?;
        let mut draft = Draft { text: std::mem::take(&mut self.text), ..Draft::default() };
        let has_files = !uploads.is_empty();
        let html = self.html.as_ref().and_then(|html| Parser::default().parse(html));
        require(html.is_some() == self.html.is_some(), "/html", "a tag or comment is too long")?;
        draft.html = embed(&mut draft, html.as_ref(), uploads);
        if let Some(html) = html.filter(|_| draft.text.trim().is_empty()) {
            draft.text = html.plain_text().text;
        }
        require(!draft.text.trim().is_empty() || has_files || self.forward, "/text", "write a text or attach a file")?;
        Ok(draft)
    }

    /// Fills in the recipients and the subject.
    fn address(&mut self, draft: &mut Draft<'_>, earlier: Option<&Earlier>, mailbox: &Mailbox) -> Result<(), Problem> {
        let replied_to = |earlier: &Earlier| compose::reply_recipients(&earlier.message, &mailbox.settings, earlier.is_ours).0;
        (draft.to, draft.cc) =
            (self.to.take().or_else(|| earlier.map(replied_to)).unwrap_or_default(), std::mem::take(&mut self.cc));
        require(!draft.to.is_empty(), "/to", "that message names nobody to reply to")?;
        require(draft.to.len() + draft.cc.len() + self.bcc.len() <= RECIPIENTS_MAX, "/to", "at most 50 recipients")?;
        let mut seen: std::collections::HashSet<_> = draft.to.iter().chain(&draft.cc).map(|own| own.to_lowercase()).collect();
        self.bcc.retain(|address| seen.insert(address.to_lowercase()));
        let subject = |Earlier { message, .. }: &Earlier| {
            if self.forward { format!("Fwd: {}", bare_subject(&message.subject)) } else { compose::reply_subject(message) }
        };
        draft.subject = self.subject.clone().or_else(|| earlier.map(subject)).unwrap_or_default();
        Ok(())
    }

    fn add_forwarded(&self, draft: &mut Draft<'_>, earlier: &mut Message) -> Result<(), Problem> {
        let (chosen, count) = (self.forward_attachments.as_ref(), earlier.attachments.len());
        let exists = |part: &usize| (1..=count).contains(part);
        require(chosen.is_none_or(|parts| parts.iter().all(exists)), "/forward_attachments", "no such attachment")?;
        let all = std::mem::take(&mut earlier.content_ids).into_iter().zip(std::mem::take(&mut earlier.attachments));
        let kept = all.zip(1..).filter(|(_, part)| chosen.is_none_or(|parts| parts.contains(part))).map(|(file, _)| file);
        let html = embed(draft, earlier.html.as_ref(), kept.collect());
        draft.forwarded = Some(Forwarded::of(earlier, html));
        Ok(())
    }
}

impl Earlier {
    /// Whether `address` wrote or was sent this message.
    fn includes(&self, address: &str) -> bool {
        let people = self.message.from.iter().chain(self.message.authors()).map(|who| who.address.clone());
        people.chain(self.stamp.recipients(&self.message)).any(|own| own.to_lowercase() == address.to_lowercase())
    }
}

/// The message that `answers` names in `thread`.
async fn earlier(mailbox: &Mailbox, thread: &Thread, answers: &Answers) -> Result<Earlier, Problem> {
    let threads =
        Thread::of(thread.conversation, &thread.items).with_merged(&mailbox.host, mailbox.account.tenant).await.map_err(port)?;
    let item = if let Some(n) = answers.n {
        let holder = threads.iter().find(|own| answers.merged.as_ref().is_none_or(|id| *id == hex(own.conversation)));
        holder.and_then(|own| own.items.iter().find(|item| item.n == n && key_of(item).is_some())).ok_or_else(unknown)?
    } else {
        let letter = mailbox.last_letter(&threads).await.map_err(files)?;
        letter.ok_or_else(|| Problem::field("/answers", "the thread has no customer's letter; name a message with n"))?.item
    };
    let stored = Stored::read(&mailbox.host, mailbox.account.tenant, item).await.map_err(files)?;
    let is_from_other = |pair: &[TranscriptItem]| pair[1].item == Item::FromThirdParty && key_of(&pair[0]) == key_of(item);
    let is_with_others = stored.stamp.is_to_others || threads.iter().any(|own| own.items.windows(2).any(is_from_other));
    Ok(Earlier { stamp: stored.stamp.clone(), message: stored.parse().await, is_ours: item.item.is_for_customer(), is_with_others })
}

/// A finished message.
struct Composed {
    raw: Vec<u8>,
    stamp: Stamp,
    /// Its text for the transcript.
    shown: String,
}

/// What a message depends on beside the agent's request.
struct Setting {
    earlier: Option<Earlier>,
    /// The thread's customer, in lower case, if it has one yet.
    customer: Option<String>,
    signature: String,
    conversation: ConversationId,
    key: u128,
}

fn compose(mut written: Written, setting: Setting, mailbox: &Mailbox) -> Result<Composed, Problem> {
    let Setting { mut earlier, customer, signature, conversation, key } = setting;
    let mut draft = written.content()?;
    written.address(&mut draft, earlier.as_ref(), mailbox)?;
    draft.signature = Some(written.signature.take().unwrap_or(signature));
    let recipients: Vec<_> = draft.to.iter().chain(&draft.cc).chain(&written.bcc).map(|own| own.to_lowercase()).collect();
    if let Some(earlier) = earlier.as_mut().filter(|_| written.forward) {
        written.add_forwarded(&mut draft, &mut earlier.message)?;
    }
    if let Some(earlier) = earlier.as_ref().filter(|_| !written.forward) {
        let may_quote = recipients.iter().all(|address| earlier.includes(address) || mailbox.is_ours(address));
        let detail = "a recipient was not on that message; leave the quote out, or forward it";
        require(may_quote || written.quote != Some(true), "/quote", detail)?;
        draft.quote = Quote::of(&earlier.message, &mailbox.settings).filter(|_| written.quote.unwrap_or(may_quote));
        draft.answers = Some(&earlier.message);
    }
    let address = |who: &crate::message::Person| who.address.to_lowercase();
    // The customer is also reached at the address that their letter gives for replies.
    let theirs =
        earlier.as_ref().filter(|own| !own.is_ours && customer.is_some() && mailbox.author(&own.message).map(address) == customer);
    let named =
        theirs.and_then(|own| mailbox.settings.reply_address(&own.message)).map(address).filter(|own| recipients.contains(own));
    // A thread without a customer does not get one from a forward, or from an exchange with a third party.
    let is_aside = written.forward || earlier.as_ref().is_some_and(|own| own.is_with_others);
    let customer = named.or(customer).or_else(|| recipients.first().cloned().filter(|_| !is_aside));
    let customer = customer.filter(|customer| recipients.contains(customer));
    let attached = draft.attachments.iter().chain(draft.pictures.iter().map(|(_, file)| file));
    let names: String = attached.map(|file| format!("\n[附件 attachment] {}", file.name)).collect();
    let Draft { subject, text, .. } = &draft;
    let shown = summary(&if draft.answers.is_some() { format!("{text}{names}") } else { format!("{subject}\n\n{text}{names}") });
    let is_to_others = customer.is_none();
    let token = mailbox.signer.sign(Token { conversation, message: Token::number_of(key, is_to_others) });
    let raw = compose::write(draft, &mailbox.settings, &token, mailbox.now_s());
    if raw.len() + written.bcc.iter().map(|address| address.len() + 3).sum::<usize>() > mailbox.bytes_max() {
        return Err(too_large(mailbox.bytes_max()));
    }
    let mailbox = mailbox.account.name.clone();
    Ok(Composed { raw, stamp: Stamp { mailbox, bcc: written.bcc, customer, is_to_others, ..Stamp::default() }, shown })
}

pub(crate) async fn send(State(desk): State<Desk>, Path(name): Path<String>, request: Request) -> Result<Json<Value>, Problem> {
    let (host, agent) = (&desk.host, desk.host.agent(request.headers()).await?);
    let (AgentGrant { tenant, seat }, mailbox) = (agent.clone(), &desk.mailbox(&agent, &name).ok_or_else(unknown)?);
    let (body, _held) = body(request, mailbox.bytes_max() * 2).await?;
    let written: Written = serde_json::from_slice(&body).map_err(|error| Problem::malformed(one_line(&error.to_string(), 200)))?;
    written.check()?;
    let key = hash([&seat.0.to_le_bytes()[..], written.id.as_bytes()]);
    let first = written.to.iter().flatten().next().map(|address| address.to_lowercase());
    let named = match &written.answers {
        Some(answers) => desk.thread(&agent, &answers.conversation).await?,
        None => {
            let id = mailbox.conversation(first.as_deref().unwrap_or_default(), &format!("new {key:x}"));
            Thread::read(host, tenant, id).await.map_err(port)?
        }
    };
    // The answer to a letter of a merged thread belongs to the thread that took it in.
    let successors = named.successors(host, tenant).await.map_err(port)?;
    let sent = |conversation: ConversationId, n: u32| Json(json!({ "conversation": hex(conversation), "n": n }));
    for thread in [&named].into_iter().chain(&successors) {
        if let Some(item) = thread.items.iter().find(|item| key_of(item) == Some(key)) {
            return Ok(sent(thread.conversation, item.n));
        }
    }
    let thread = successors.last().unwrap_or(&named);
    let (conversation, claims) = (thread.conversation, desk.claims(&agent).await?);
    let mut setting = Setting { earlier: None, customer: None, signature: mailbox.signature(seat).await, conversation, key };
    let mut claim = None;
    if let Some(answers) = &written.answers {
        let own = claims.iter().find(|own| own.conversation == conversation);
        claim = Some(own.ok_or_else(|| Problem::of("claim-gone", "this agent does not serve the conversation now"))?.claim);
        let answered = earlier(mailbox, if answers.n.is_some() { &named } else { thread }, answers).await?;
        let is_own = desk.mailbox_of(&agent, thread).await?.account == mailbox.account;
        setting.earlier = Some(is_own.then_some(answered).ok_or_else(unknown)?);
        setting.customer = mailbox.customer(&thread.items).await.map_err(files)?;
    }
    let own = std::sync::Arc::clone(mailbox);
    let composed = tokio::task::spawn_blocking(move || compose(written, setting, &own)).await;
    let Composed { raw, mut stamp, shown } = composed.map_err(|_| busy())??;
    stamp.removals = host.seats.status(tenant, seat).await.map_err(port)?.removals;
    let owner = FileOwner { tenant, conversation, by: Uploader::Seat(seat) };
    let file = Stored::write(host, owner, key, &stamp, &raw).await.map_err(files)?;
    let mail = Mail::new(&file, shown.as_bytes());
    let outcome = if let Some(claim) = claim {
        let act = if stamp.is_to_others { SeatAct::ForwardMail { claim, mail } } else { SeatAct::SendMail { claim, mail } };
        host.seats.command(tenant, SeatInput { seat, command: CommandId(key), act }).await
    } else {
        let first = first.filter(|address| !mailbox.is_ours(address));
        mailbox.link(conversation, first.as_deref()).await;
        let mut request = ContactRequest { preferred: seat, ..ContactRequest::default() };
        if let Some(node) = &host.node {
            request.queue = node.outbound_queue(tenant, mailbox.account.account, seat).await;
        }
        let act = mailbox.act(mail, Origin::Agent, request);
        mailbox.log(conversation, first.as_deref(), key, act).await
    };
    // The last item is the text, and the message stands before it.
    Ok(sent(conversation, done(outcome)? - 1))
}
