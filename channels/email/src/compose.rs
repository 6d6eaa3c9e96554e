//! Writes an outgoing message: text and HTML, attachments, and the headers that keep its thread.

use crate::html::escape;
use crate::message::{Attachment, Message, Person, one_line};
use crate::settings::Settings;
use crate::thread::bare_subject;
use mail_builder::MessageBuilder;
use mail_builder::headers::address::Address;
use mail_builder::headers::content_type::ContentType;
use mail_builder::headers::raw::Raw;
use mail_builder::mime::MimePart;

/// Of the text that an agent writes, and of the text that a desk is shown.
pub const TEXT_BYTES_MAX: usize = 256 << 10;
/// How much of the answered message is quoted.
const QUOTED_BYTES_MAX: usize = 16 << 10;
/// References that a reply repeats beside the first.
const REFERENCES_MAX: usize = 10;

/// What a message says. Addresses must have passed [`is_address`].
#[derive(Default)]
pub struct Draft<'a> {
    pub to: Vec<String>,
    pub cc: Vec<String>,
    pub subject: String,
    pub text: String,
    /// The text with its formatting, sanitised.
    pub html: Option<String>,
    /// What stands under the text, if not the mailbox's signature.
    pub signature: Option<String>,
    pub attachments: Vec<Attachment>,
    /// The pictures that the HTML shows in place, each with its `Content-ID`.
    pub pictures: Vec<(String, Attachment)>,
    pub forwarded: Option<Forwarded>,
    /// The message that it answers.
    pub answers: Option<&'a Message>,
    /// What it quotes of that message.
    pub quote: Option<Quote>,
    /// A program wrote it.
    pub is_automatic: bool,
    /// The URL that unsubscribes the recipient of a campaign's message.
    pub(crate) unsubscribe: Option<String>,
}

/// The words of an earlier message under a reply.
pub struct Quote {
    /// Its author's address.
    author: String,
    pub text: String,
}

impl Quote {
    /// None for a message without text.
    pub fn of(earlier: &Message, settings: &Settings) -> Option<Self> {
        let author = settings.writer(earlier).or(earlier.from.as_ref()).map(|who| who.address.clone()).unwrap_or_default();
        let text = earlier.text[..earlier.text.floor_char_boundary(QUOTED_BYTES_MAX)].replace('\r', "");
        (!text.is_empty()).then_some(Self { author, text })
    }
}

/// A whole earlier message under a forward.
pub struct Forwarded {
    head: String,
    text: String,
    html: String,
}

impl Forwarded {
    /// `html` is the message's own, sanitised.
    pub fn of(earlier: &Message, html: Option<String>) -> Self {
        let people = |list: &[Person]| {
            let one = |who: &Person| format!("{} <{}>", who.name, who.address).trim().to_owned();
            list.iter().map(one).collect::<Vec<_>>().join(", ")
        };
        let date = earlier.date_s.map(|at| mail_parser::DateTime::from_timestamp(at).to_rfc822()).unwrap_or_default();
        let fields = [
            ("From", people(earlier.from.as_slice())),
            ("Date", date),
            ("Subject", earlier.subject.clone()),
            ("To", people(&earlier.to)),
            ("Cc", people(&earlier.cc)),
        ];
        let head =
            fields.iter().filter(|(_, value)| !value.is_empty()).flat_map(|(name, value)| ["\n", name, ": ", value]).collect();
        let text = earlier.text.replace('\r', "");
        Self { head, html: html.unwrap_or_else(|| escape(&text)), text }
    }
}

/// Whether mail can be sent to it, and it is safe in a header and in an SMTP command.
pub fn is_address(address: &str) -> bool {
    let is_plain = |c: char| !c.is_control() && !c.is_whitespace() && !"<>\",;:()\\".contains(c);
    address.len() <= 254 && address.chars().all(is_plain) && address.parse::<lettre::Address>().is_ok()
}

pub(crate) fn is_chinese(text: &str) -> bool {
    text.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c))
}

pub fn reply_subject(message: &Message) -> String {
    format!("Re: {}", bare_subject(&message.subject)).trim_end().to_owned()
}

/// The recipient of a reply, and who else gets a reply to all.
pub fn reply_recipients(message: &Message, settings: &Settings, is_ours: bool) -> (Vec<String>, Vec<String>) {
    let mut seen = Vec::new();
    let mut pick = |people: &mut dyn Iterator<Item = &Person>| {
        let mut addresses: Vec<_> =
            people.map(|who| who.address.clone()).filter(|own| is_address(own) && !settings.owns(own)).collect();
        addresses.retain(|own| {
            !seen.contains(&own.to_lowercase()) && {
                seen.push(own.to_lowercase());
                true
            }
        });
        addresses
    };
    let to = if is_ours { pick(&mut message.to.iter()) } else { pick(&mut settings.reply_address(message).into_iter()) };
    (to, pick(&mut message.to.iter().chain(&message.cc)))
}

/// The whole message. `token` is its signed reply token.
pub fn write(draft: Draft<'_>, settings: &Settings, token: &str, now_s: u64) -> Vec<u8> {
    let list = |addresses: &[String]| Address::new_list(addresses.iter().cloned().map(Address::from).collect());
    let sender = |address: String| {
        Address::new_address(Some(one_line(&settings.display_name, 200)).filter(|name| !name.is_empty()), address)
    };
    let id = format!("{token}@{}", if settings.domain().is_ascii() { settings.domain() } else { "tidegate.invalid" });
    let mut references: Vec<_> =
        draft.answers.iter().flat_map(|earlier| earlier.references.iter().chain(&earlier.id)).cloned().collect();
    if references.len() > REFERENCES_MAX {
        references.drain(1..references.len() - REFERENCES_MAX + 1);
    }
    // Some relays replace the id. The references reach the customer, and come back in their reply.
    references.push(format!("{token}.thread@{}", id.rsplit('@').next().unwrap_or_default()));
    let mut message = MessageBuilder::new().from(sender(settings.address.clone())).to(list(&draft.to));
    message = message.subject(one_line(&draft.subject, 500)).date(now_s).message_id(id).references(references);
    if !draft.cc.is_empty() {
        message = message.cc(list(&draft.cc));
    }
    if let Some(earlier) = draft.answers.and_then(|earlier| earlier.id.clone()) {
        message = message.in_reply_to(earlier);
    }
    if settings.send.plus_address {
        message = message.reply_to(sender(settings.address.replacen('@', &format!("+{token}@"), 1)));
    }
    if draft.is_automatic {
        message = message.header("Auto-Submitted", Raw::new("auto-replied")).header("X-Auto-Response-Suppress", Raw::new("All"));
    }
    let mut text = draft.text.replace("\r\n", "\n").replace(['\r', '\0'], "").trim_end().to_owned();
    let mut html = draft.html.unwrap_or_else(|| escape(&text));
    let signature = draft.signature.as_ref().unwrap_or(&settings.signature).replace(['\r', '\0'], "");
    if !signature.trim().is_empty() {
        let signature = format!("\n\n-- \n{}", signature.trim());
        html += &escape(&signature);
        text += &signature;
    }
    html = format!("<div>{html}</div>");
    let is_chinese = is_chinese(&draft.text);
    let mut raw = Vec::new();
    if let Some(url) = draft.unsubscribe {
        let label = if is_chinese { "退订" } else { "Unsubscribe" };
        html = format!("{html}\n<p><a href=\"{}\">{label}</a></p>", escape(&url));
        text = format!("{text}\n\n{label}: {url}");
        // Written by hand: some receivers ignore this header if it is folded.
        raw.extend(format!("List-Unsubscribe: <{url}>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n").bytes());
        message = message.header("Precedence", Raw::new("bulk")).header("X-Auto-Response-Suppress", Raw::new("OOF, AutoReply"));
    }
    if let Some(earlier) = draft.forwarded {
        let head = format!("---------- {} ----------{}", if is_chinese { "转发的邮件" } else { "Forwarded message" }, earlier.head);
        html = format!("{html}\n<p>{}</p>\n<div>{}</div>", escape(&head), earlier.html);
        text = format!("{text}\n\n{head}\n\n{}", earlier.text);
    }
    if let Some((earlier, Quote { author: who, text: quoted })) = draft.answers.zip(draft.quote) {
        let date = mail_parser::DateTime::from_timestamp(earlier.date_s.unwrap_or(now_s as i64)).to_rfc3339();
        let day = date.split('T').next().unwrap_or_default();
        let attribution = if is_chinese { format!("在 {day}，{who} 写道：") } else { format!("On {day}, {who} wrote:") };
        html = format!("{html}\n<p>{}</p>\n<blockquote type=\"cite\">{}</blockquote>", escape(&attribution), escape(&quoted));
        text = format!("{text}\n\n{attribution}\n> {}", quoted.replace('\n', "\n> "));
    }
    let body = body(&text, &html, draft.pictures, draft.attachments);
    drop(message.body(body).write_to(&mut raw));
    raw
}

fn body(text: &str, html: &str, pictures: Vec<(String, Attachment)>, attachments: Vec<Attachment>) -> MimePart<'static> {
    // A part that would be alone in its multipart stands for it.
    let with = |kind: &'static str, first: MimePart<'static>, others: Vec<MimePart<'static>>| {
        if others.is_empty() { first } else { MimePart::new(kind, [first].into_iter().chain(others).collect::<Vec<_>>()) }
    };
    let picture = |(id, file): (String, Attachment)| {
        MimePart::new(ContentType::new(file.media_type).attribute("name", file.name), file.bytes).inline().cid(id)
    };
    let attachment = |file: Attachment| {
        // These types may not be encoded, and text would have its line ends changed.
        let is_opaque = ["message/", "multipart/", "text/"].iter().any(|kind| file.media_type.starts_with(kind));
        let kind = if is_opaque { "application/octet-stream".to_owned() } else { file.media_type };
        MimePart::new(kind, file.bytes).attachment(file.name)
    };
    let html = MimePart::new("text/html", html.replace('\n', "\r\n"));
    let html = with("multipart/related", html, pictures.into_iter().map(picture).collect());
    let both = with("multipart/alternative", MimePart::new("text/plain", text.replace('\n', "\r\n")), vec![html]);
    with("multipart/mixed", both, attachments.into_iter().map(attachment).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_users_cannot_add_a_header() {
        let hostile = "x\r\nBcc: thief@evil.example\r\n\r\nbody";
        let settings = Settings { address: "support@shop.example".into(), display_name: hostile.into(), ..Settings::default() };
        let encoded = "=?utf-8?Q?x=0D=0ABcc:_thief@evil.example?=";
        let earlier =
            format!("From: {encoded} <wei@a.example>\r\nSubject: {encoded}\r\nMessage-ID: <a\r\n Bcc: b>\r\n\r\n<script>");
        let earlier = Message::parse(earlier.as_bytes()).expect("readable");
        let name = tidegate_model::file::clean_name(&format!("a\"; b=\"{hostile}"));
        let attachments = vec![Attachment { name: name.clone(), media_type: "text/plain".into(), bytes: b"a\nb".into() }];
        let (to, cc) = reply_recipients(&earlier, &settings, false);
        let subject = format!("{} {hostile}", reply_subject(&earlier));
        let (answers, quote) = (Some(&earlier), Quote::of(&earlier, &settings));
        let draft = Draft { to, cc, subject, text: "<b>".into(), attachments, answers, quote, ..Draft::default() };
        let raw = String::from_utf8(write(draft, &settings, "tg1", 1_800_000_000)).expect("text");
        let head = raw.split("\r\n\r\n").next().expect("a header");
        let fields: Vec<_> =
            head.lines().filter(|line| !line.starts_with([' ', '\t'])).filter_map(|line| line.split(':').next()).collect();
        assert_eq!(fields, ["From", "To", "Subject", "Date", "Message-ID", "References", "MIME-Version", "Content-Type"], "{raw}");
        assert!(raw.contains("&lt;b&gt;") && raw.contains("&lt;script&gt;"), "{raw}");
        let sent = Message::parse(raw.as_bytes()).expect("readable");
        assert_eq!((&sent.attachments[0].name, &sent.attachments[0].bytes[..]), (&name, &b"a\nb"[..]));
        for address in ["a@b.example\r\nBcc: c@d.example", "a@b.example>, <c@d.example", "\"a b\"@c.example", "a", ""] {
            assert!(!is_address(address), "{address}");
        }
    }
}
