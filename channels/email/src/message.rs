//! Reads raw MIME into a [`Message`], within fixed limits.
//!
//! This is the only module that names `mail-parser`'s types. It walks the parts itself, because the library's own walk has no limit
//! on depth or count and decodes text before a wrong charset can be repaired.

use crate::html::{Document, Element, Node, Parser, PlainText};
use crate::{charset, header};
use mail_parser::{HeaderValue, MessageParser, MimeHeaders};
use serde::Serialize;
use std::collections::HashSet;
use tidegate_model::file::{FILE_NAME_BYTES_MAX, clean_name, is_media_type};

/// Largest header block of a message or part.
pub const HEADER_BYTES_MAX: usize = 256 << 10;
/// Deepest nesting of parts.
pub const DEPTH_MAX: usize = 30;
/// Most parts of one message.
pub const PARTS_MAX: usize = 1_000;
/// Most addresses that are read from one field, and most references.
const LIST_MAX: usize = 100;
/// A longer plain part is kept, even beside HTML that says more.
const STUB_BYTES_MAX: usize = 300;
/// A message whose texts are longer, in all its alternatives together, is shown as plain text only.
const HTML_BYTES_MAX: usize = 2 << 20;
/// How much of two alternatives is compared.
const COMPARED_BYTES_MAX: usize = 1 << 20;

/// Why a message cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Unreadable {
    /// Larger than the mailbox takes.
    #[error("the message is larger than the limit")]
    TooLarge,
    /// A header block of the message or of a part is too large.
    #[error("its header is larger than 256 KiB")]
    HeaderTooLarge,
    /// Parts are nested too deeply.
    #[error("its parts are nested more than 30 deep")]
    TooDeep,
    /// There are too many parts.
    #[error("it has more than 1000 parts")]
    TooManyParts,
    /// The mail server lists it and does not hand it over.
    #[error("the mail server does not hand it over")]
    NotFetched,
}

impl Unreadable {
    /// What agents read in place of the message. A transcript is stored once, so it has both languages.
    pub fn placeholder(self) -> String {
        let chinese = match self {
            Self::TooLarge => "邮件超过大小上限",
            Self::HeaderTooLarge => "邮件头超过 256 KiB",
            Self::TooDeep => "邮件嵌套超过 30 层",
            Self::TooManyParts => "邮件超过 1000 个部分",
            Self::NotFetched => "邮件服务器无法提供该邮件",
        };
        format!(
            "[无法完整读取此邮件：{chinese}。请在邮箱中查看。 This e-mail cannot be read in full: {self}. Look for it in the mailbox.]"
        )
    }
}

/// A sender or recipient.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Person {
    /// The display name; may be empty.
    pub name: String,
    /// The address as written.
    pub address: String,
}

/// An attachment or inline image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attachment {
    /// A name that is safe to save under.
    pub name: String,
    /// The type that the sender claims.
    pub media_type: String,
    /// The decoded content.
    pub bytes: Vec<u8>,
}

/// Whether a program sent a message, by RFC 3834 and the usual other signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Automatic {
    /// A notification, a web form or a mailing list.
    Generated,
    /// An absence notice or another automatic reply.
    Reply,
    /// A delivery report or read receipt.
    Report,
}

/// A message as agents need it.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Message {
    /// `From`.
    pub from: Option<Person>,
    /// `Reply-To`.
    pub reply_to: Option<Person>,
    /// `To`.
    pub to: Vec<Person>,
    /// `Cc`.
    pub cc: Vec<Person>,
    /// `Subject`, on one line.
    pub subject: String,
    /// `Date`, in seconds since the Unix epoch.
    pub date_s: Option<i64>,
    /// `Message-ID`, without brackets.
    pub id: Option<String>,
    /// `References` and then `In-Reply-To`, oldest first.
    pub references: Vec<String>,
    /// The values of `Authentication-Results`, newest first.
    pub authentication_results: Vec<String>,
    /// The addresses in `Delivered-To` and `X-Original-To`.
    pub delivered_to: Vec<String>,
    /// Set when a program sent it.
    pub automatic: Option<Automatic>,
    /// All its text, with `\n` between lines. Attached messages are quoted at its end.
    pub text: String,
    /// Its attachments and inline images.
    pub attachments: Vec<Attachment>,
    /// The `Content-ID` of each attachment, by which the HTML shows it in place.
    pub(crate) content_ids: Vec<Option<String>>,
    /// All its text as the sender formatted it; none if it has no HTML, or too much.
    pub(crate) html: Option<Document>,
    /// Its HTML as it was written, with what is hidden. It is only for searching.
    pub(crate) html_source: String,
    /// The sender before a mailing list or a forwarder put its own address into `From`.
    original_from: Option<Person>,
    /// In lower case: the addresses that stand for the mailing list that it came through.
    list: Vec<String>,
}

impl Message {
    /// Reads a whole message.
    ///
    /// # Errors
    /// It is past one of the limits. [`Self::of_header`] still reads its sender.
    pub fn parse(raw: &[u8]) -> Result<Self, Unreadable> {
        let mut walk = Walk::default();
        let texts = walk.part(raw, 0, "text/plain")?;
        let has_html = walk.text_bytes <= HTML_BYTES_MAX && walk.formatted.iter().any(|part| part.is_html);
        let nodes: Option<_> = walk.formatted.into_iter().map(|part| part.node).collect();
        Ok(Self {
            text: render(texts),
            attachments: walk.attachments,
            content_ids: walk.content_ids,
            html: nodes.filter(|_| has_html).map(|nodes| Document { nodes, source_bytes: walk.text_bytes }),
            html_source: walk.html_source,
            ..Self::of_header(raw)
        })
    }

    /// The header and whatever text can be read of a message that is past a limit, or cut.
    pub(crate) fn salvage(raw: &[u8]) -> Self {
        let texts = Walk { is_lenient: true, ..Walk::default() }.part(raw, 0, "text/plain").unwrap_or_default();
        Self { text: render(texts), ..Self::of_header(raw) }
    }

    /// Reads as much of the header as the limit allows, and nothing else.
    pub fn of_header(raw: &[u8]) -> Self {
        let head = header::repair(header::split(&raw[..raw.len().min(HEADER_BYTES_MAX)]).0);
        let Some(head) = MessageParser::default().parse_headers(&head) else { return Self::default() };
        let all = |name: &str| -> Vec<String> {
            head.headers_raw().filter(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim().to_owned()).collect()
        };
        let mut references = ids(head.references());
        references
            .extend(ids(head.in_reply_to()).into_iter().take(1).filter(|id| references.last() != Some(id)).collect::<Vec<_>>());
        let mut message = Self {
            from: people(head.from()).into_iter().next(),
            reply_to: people(head.reply_to()).into_iter().next(),
            to: head.all_to().flat_map(|field| people(Some(field))).take(LIST_MAX).collect(),
            cc: head.all_cc().flat_map(|field| people(Some(field))).take(LIST_MAX).collect(),
            subject: one_line(head.subject().unwrap_or_default(), 500),
            date_s: head.date().filter(|date| date.is_valid()).map(mail_parser::DateTime::to_timestamp),
            id: head.message_id().filter(|id| is_id(id)).map(str::to_owned),
            references,
            authentication_results: all("Authentication-Results"),
            delivered_to: [all("Delivered-To"), all("X-Original-To")].concat(),
            ..Self::default()
        };
        message.original_from = [all("X-Original-From"), all("X-Original-Sender")].concat().first().and_then(|value| {
            people(MessageParser::default().parse_headers(&format!("From: {value}\r\n\r\n"))?.from()).into_iter().next()
        });
        if ["List-Id", "List-Post", "Mailing-List"].iter().any(|name| !all(name).is_empty()) {
            let posts = all("List-Post")
                .into_iter()
                .filter_map(|value| Some(value.split_once("mailto:")?.1.split(['>', '?']).next()?.to_owned()));
            let named = message.to.iter().chain(&message.cc).map(|who| who.address.clone());
            message.list = named.chain(posts).map(|address| address.to_lowercase()).collect();
        }
        message.automatic = message.automation(|name| all(name).first().map(|value| value.to_lowercase()));
        message
    }

    /// Whom a reply goes to. A web form names the customer in `Reply-To`, where a mailing list may name itself.
    pub fn customer(&self) -> Option<&Person> {
        self.authors().next().or(self.from.as_ref())
    }

    /// Who may have written it, the likeliest first.
    pub(crate) fn authors(&self) -> impl Iterator<Item = &Person> {
        let named = [&self.reply_to, &self.from, &self.original_from].into_iter().flatten();
        named.filter(|who| !self.list.contains(&who.address.to_lowercase()))
    }

    /// The same people for who it is from: `Reply-To` is the sender's free choice, so `From` goes first.
    pub(crate) fn senders(&self) -> impl Iterator<Item = &Person> {
        self.authors().filter(|who| self.from.as_ref() == Some(*who)).chain(self.authors())
    }

    /// `field` gives a header's value in lower case.
    fn automation(&self, field: impl Fn(&str) -> Option<String>) -> Option<Automatic> {
        let starts = |name: &str, values: &[&str]| field(name).is_some_and(|own| values.iter().any(|value| own.starts_with(value)));
        let user = |who: Option<&Person>| who.and_then(|who| who.address.split('@').next()).unwrap_or_default().to_lowercase();
        let (subject, sender) = (self.subject.to_lowercase(), user(self.from.as_ref()));
        let away = [
            "automatic reply",
            "auto reply",
            "auto-reply",
            "autoreply",
            "auto:",
            "out of office",
            "自动回复",
            "自动答复",
            "自動回覆",
        ];
        let no_reply = user(self.customer()).replace(['-', '_', '.'], "");
        if starts("Content-Type", &["multipart/report"]) || ["mailer-daemon", "postmaster"].contains(&sender.as_str()) {
            Some(Automatic::Report)
        } else if starts("Auto-Submitted", &["auto-replied"])
            || starts("Precedence", &["auto_reply"])
            || starts("Return-Path", &["<>"])
            || ["X-Autoreply", "X-Autorespond", "X-QQ-AUTO-REPLY"].iter().any(|name| field(name).is_some())
            || away.iter().any(|start| subject.starts_with(start))
        {
            Some(Automatic::Reply)
        } else {
            let is_generated = field("Auto-Submitted").is_some_and(|value| !value.starts_with("no"))
                || starts("Precedence", &["bulk", "junk", "list"])
                || ["List-Id", "List-Unsubscribe"].iter().any(|name| field(name).is_some())
                || field("X-Auto-Response-Suppress").is_some_and(|value| value.contains("all") || value.contains("autoreply"))
                || ["noreply", "donotreply"].iter().any(|start| no_reply.starts_with(start));
            is_generated.then_some(Automatic::Generated)
        }
    }
}

/// `text` without line breaks and control characters, cut to `bytes_max`.
pub fn one_line(text: &str, bytes_max: usize) -> String {
    let text = text.trim();
    text[..text.floor_char_boundary(bytes_max)].replace(char::is_control, " ").trim().to_owned()
}

fn people(field: Option<&mail_parser::Address<'_>>) -> Vec<Person> {
    let person = |one: &mail_parser::Addr<'_>| {
        let address = one_line(one.address()?, 254);
        (!address.is_empty()).then(|| Person { name: one_line(one.name().unwrap_or_default(), 200), address })
    };
    field.iter().flat_map(|field| field.iter()).filter_map(person).take(LIST_MAX).collect()
}

/// Whether it can be written between brackets in a header of ours.
fn is_id(id: &str) -> bool {
    (1..=250).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic() && !b"<>".contains(&byte))
}

/// The first id, which names the thread, and the newest ones.
fn ids(field: &HeaderValue<'_>) -> Vec<String> {
    let all = field.as_text_list().unwrap_or_default().iter().filter(|id| is_id(id));
    let mut ids: Vec<_> = all.map(ToString::to_string).collect();
    if ids.len() > LIST_MAX {
        ids.drain(1..=ids.len() - LIST_MAX);
    }
    ids
}

/// A part as plain text.
struct Text {
    content: String,
    /// If it was HTML: the sender's words alone.
    html_words: Option<String>,
    /// See [`PlainText::is_marked`].
    is_marked: bool,
    is_quoted: bool,
}

/// A part in the formatted view.
struct Formatted {
    /// None if it costs too much to read.
    node: Option<Node>,
    is_html: bool,
}

impl Text {
    /// Of HTML that could not be parsed, only the tags are stripped.
    fn of_html(html: &str, document: Option<&Document>) -> Self {
        let stripped = || {
            // Without a space, the words of neighbouring cells would run together.
            let text = mail_parser::decoders::html::html_to_text(&html.replace('<', " <"));
            PlainText { words: text.clone(), text, is_marked: false }
        };
        let plain = document.map_or_else(stripped, Document::plain_text);
        Self { content: plain.text, html_words: Some(plain.words), is_marked: plain.is_marked, is_quoted: false }
    }

    fn render(self) -> String {
        let lines = self.content.trim_end().trim_start_matches(['\r', '\n']).lines();
        lines.map(|line| if self.is_quoted { format!("> {line}") } else { line.to_owned() }).collect::<Vec<_>>().join("\n")
    }
}

fn render(texts: Vec<Text>) -> String {
    texts.into_iter().map(Text::render).filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n\n")
}

/// Chooses among the texts of a message's alternatives: the plain one, unless it lacks much of what the HTML says, or its marks.
fn choose(mut alternatives: Vec<Vec<Text>>) -> Vec<Text> {
    alternatives.retain(|texts| texts.iter().any(|text| !text.content.trim().is_empty()));
    let is_html = |texts: &Vec<Text>| texts.iter().any(|text| text.html_words.is_some());
    let (html, plain): (Vec<_>, Vec<_>) = alternatives.into_iter().partition(is_html);
    let html = html.into_iter().next().unwrap_or_default();
    let mut plain = plain.into_iter().next().unwrap_or_default();
    let joined = |texts: &[Text]| texts.iter().map(|text| text.content.as_str()).collect::<Vec<_>>().join("\n");
    let shown = html.iter().map(|text| text.html_words.as_deref().unwrap_or(&text.content)).collect::<Vec<_>>().join("\n");
    if plain.is_empty() || says_more(&shown, &joined(&plain)) {
        plain.retain(|text| text.content.len() > STUB_BYTES_MAX);
        plain.extend(html);
    } else if html.iter().any(|text| text.is_marked) {
        if !says_more(&joined(&plain), &(joined(&html) + &shown)) {
            plain.clear();
        }
        plain.extend(html);
    }
    plain
}

/// Whether `other` lacks over a third of the words of `text`. Each Chinese character counts as a word.
fn says_more(text: &str, other: &str) -> bool {
    fn words(text: &str) -> HashSet<&str> {
        let runs = text[..text.floor_char_boundary(COMPARED_BYTES_MAX)].split(|c: char| !c.is_alphanumeric());
        runs.flat_map(|run| run.split_inclusive(|c| c >= '\u{2e80}')).collect()
    }
    let own = words(text);
    own.difference(&words(other)).count() * 3 > own.len()
}

#[derive(Default)]
struct Walk {
    /// Parts past a limit are left out, and are no error.
    is_lenient: bool,
    parts: usize,
    attachments: Vec<Attachment>,
    content_ids: Vec<Option<String>>,
    /// The texts so far, with HTML preferred among alternatives.
    formatted: Vec<Formatted>,
    parser: Parser,
    html_source: String,
    text_bytes: usize,
    /// Inside an attached message, whose own attachments stay in it.
    is_enclosed: bool,
}

impl Walk {
    /// The texts of a part and of those inside it.
    fn part(&mut self, bytes: &[u8], depth: usize, default_type: &str) -> Result<Vec<Text>, Unreadable> {
        let (head, body) = header::split(bytes);
        self.parts += 1;
        match () {
            () if self.is_lenient && (depth > DEPTH_MAX || self.parts > PARTS_MAX) => return Ok(Vec::new()),
            () if self.is_lenient => {}
            () if depth > DEPTH_MAX => return Err(Unreadable::TooDeep),
            () if self.parts > PARTS_MAX => return Err(Unreadable::TooManyParts),
            () if head.len() > HEADER_BYTES_MAX => return Err(Unreadable::HeaderTooLarge),
            () => {}
        }
        let head = header::repair(&head[..head.len().min(HEADER_BYTES_MAX)]);
        let head = MessageParser::default().parse_headers(&head);
        let head = head.as_ref().and_then(|head| head.parts.first());
        let declared = head.and_then(MimeHeaders::content_type);
        let kind = declared.and_then(|kind| Some(format!("{}/{}", kind.ctype(), kind.subtype()?).to_ascii_lowercase()));
        let kind = kind.filter(|kind| is_media_type(kind)).unwrap_or_else(|| default_type.to_owned());
        let parameter = |name| declared.and_then(|kind| kind.attribute(name));
        if let Some(subtype) = kind.strip_prefix("multipart/")
            && let Some(parts) = parameter("boundary").and_then(|boundary| split_parts(body, boundary))
        {
            let inner = if subtype == "digest" { "message/rfc822" } else { "text/plain" };
            let (first, mut texts) = (self.formatted.len(), Vec::new());
            for part in parts {
                let own = self.formatted.len();
                texts.push(self.part(part, depth + 1, inner)?);
                if subtype == "alternative" && own > first {
                    let is_richer = self.formatted[own..].iter().any(|part| part.is_html);
                    let unwanted = if is_richer { first..own } else { own..self.formatted.len() };
                    self.formatted.drain(unwanted);
                }
            }
            return Ok(if subtype == "alternative" { choose(texts) } else { texts.into_iter().flatten().collect() });
        }
        let encoding = head.and_then(MimeHeaders::content_transfer_encoding).unwrap_or_default().to_ascii_lowercase();
        let bytes = match encoding.trim_start_matches(['"', ' ']) {
            encoding if encoding.starts_with("base64") => header::base64(body),
            encoding if encoding.starts_with("quoted") => header::quoted_printable(body),
            _ => body.to_vec(),
        };
        let name = head.and_then(MimeHeaders::attachment_name);
        let is_attached = name.is_some() || head.and_then(MimeHeaders::content_disposition).is_some_and(|how| how.is_attachment());
        // A multipart without its boundary, and the status lines of a delivery report, are shown as they are.
        let is_text = matches!(kind.as_str(), "text/plain" | "text/html") && !is_attached
            || kind.starts_with("multipart/")
            || kind.ends_with("delivery-status");
        if is_text {
            let content = charset::decode(&bytes, parameter("charset")).replace('\0', "");
            return Ok(vec![self.text(content, kind == "text/html")]);
        }
        let (mut texts, is_message) = (Vec::new(), matches!(kind.as_str(), "message/rfc822" | "message/global"));
        if is_message && !self.is_enclosed {
            self.is_enclosed = true;
            texts = self.part(&bytes, depth + 1, "text/plain")?;
            texts.iter_mut().for_each(|text| text.is_quoted = true);
            self.is_enclosed = false;
        }
        if !self.is_enclosed && !bytes.is_empty() {
            let extension = if is_message { "eml" } else { infer::get(&bytes).map_or("bin", |kind| kind.extension()) };
            let unnamed = || {
                format!("attachment-{}.{}", self.attachments.len() + 1, if kind.starts_with("text/") { "txt" } else { extension })
            };
            let name = name.map(|name| clean_name(&one_line(name, FILE_NAME_BYTES_MAX))).filter(|name| !name.is_empty());
            self.attachments.push(Attachment { name: name.unwrap_or_else(unnamed), media_type: kind, bytes });
            self.content_ids.push(head.and_then(MimeHeaders::content_id).map(str::to_owned));
        }
        Ok(texts)
    }

    /// Reads a part once, for both its plain text and the formatted view.
    fn text(&mut self, content: String, is_html: bool) -> Text {
        self.text_bytes += content.len();
        let is_formatted = self.text_bytes <= HTML_BYTES_MAX && !content.trim().is_empty();
        let (text, children) = if is_html {
            let document = self.parser.parse(&content);
            self.html_source.push_str(if is_formatted { &content } else { "" });
            (Text::of_html(&content, document.as_ref()), document.map(|document| document.nodes))
        } else {
            let children = is_formatted.then(|| vec![Node::Plain(content.clone())]);
            (Text { content, html_words: None, is_marked: false, is_quoted: false }, children)
        };
        if is_formatted {
            let name = if self.is_enclosed { "blockquote" } else { "div" };
            let node = children.map(|children| Node::Element(Element { name, children, ..Element::default() }));
            self.formatted.push(Formatted { node, is_html });
        }
        text
    }
}

/// The parts between a multipart's boundary lines, one more than the limit at most; none if there is no such line.
pub(crate) fn split_parts<'a>(body: &'a [u8], boundary: &str) -> Option<Vec<&'a [u8]>> {
    let (mut parts, mut start, mut at) = (Vec::new(), None, 0);
    for line in body.split_inclusive(|byte| *byte == b'\n') {
        let rest = line.strip_prefix(b"--").and_then(|rest| rest.strip_prefix(boundary.trim_end().as_bytes()));
        if let Some(rest @ (b"" | b"--")) = rest.map(<[u8]>::trim_ascii_end) {
            if let Some(start) = start.take() {
                // The line break before a boundary belongs to the boundary.
                let part = &body[start..at];
                parts.push(part.strip_suffix(b"\r\n").or_else(|| part.strip_suffix(b"\n")).unwrap_or(part));
            }
            if !rest.is_empty() || parts.len() > PARTS_MAX {
                break;
            }
            start = Some(at + line.len());
        }
        at += line.len();
    }
    parts.extend(start.map(|start| &body[start..]));
    (!parts.is_empty()).then_some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine;
    use base64::prelude::BASE64_STANDARD;
    use encoding_rs::{GBK, ISO_2022_JP};

    fn subject(value: &[u8]) -> String {
        Message::parse(&[b"Subject: ", value, b"\r\n\r\nx"].concat()).expect("readable").subject
    }

    #[test]
    fn broken_subjects_are_repaired() {
        let word = |label: &str, bytes: &[u8]| format!("=?{label}?B?{}?=", BASE64_STANDARD.encode(bytes));
        let (text, gbk) = ("关于订单退款的问题，请尽快处理", GBK.encode("关于订单退款的问题，请尽快处理").0);
        let split = |label, bytes: &[u8]| format!("{}\r\n {}", word(label, &bytes[..7]), word(label, &bytes[7..]));
        assert_eq!(subject(split("UTF-8", text.as_bytes()).as_bytes()), text, "split inside a character");
        assert_eq!(subject(split("gb2312", &gbk).as_bytes()), text);
        assert_eq!(subject(word("utf-8", &gbk).as_bytes()), text, "mislabelled");
        assert_eq!(subject(&gbk), text, "raw");
        let japanese = ["注文の", "確認"].map(|part| word("ISO-2022-JP", &ISO_2022_JP.encode(part).0)).join("\r\n ");
        assert_eq!(subject(japanese.as_bytes()), "注文の確認");
        assert_eq!(subject(b"Re: =?iso-8859-1?Q?caf=E9_1=0D=0ABcc:_x?= =? ok"), "Re: café 1  Bcc: x =? ok");
    }

    #[test]
    fn text_and_attachments_are_told_apart() {
        let raw = "From: a@b.example\r\nContent-Type: multipart/mixed; boundary=m\r\n\r\n\
            --m\r\nContent-Type: multipart/alternative; boundary=m2\r\n\r\n\
            --m2\r\nContent-Type: text/plain\r\n\r\n \r\n\
            --m2\r\nContent-Type: text/html\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
            <p>1 =3D 1=\r\n!<script>run()</script><img src=\"https://tracker.example/a\"></p>\r\n--m2--\r\n\
            --m\r\nContent-Type: application/msword\r\nContent-Transfer-Encoding: base64\r\n\
            Content-Disposition: attachment; filename=\r\n \"=?utf-8?B?Li4v5oql5Lu3LmRvYw==?=\"\r\n\r\nAAEC/w\r\n\
            --m\r\nContent-Type: message/rfc822\r\n\r\nSubject: old\r\n\r\nforwarded\r\n--m--\r\n";
        let message = Message::parse(raw.as_bytes()).expect("readable");
        assert_eq!(message.text, "1 = 1!\n\n> forwarded");
        let found: Vec<_> = message.attachments.iter().map(|file| file.name.as_str()).collect();
        assert_eq!(found, [".._报价.doc", "attachment-2.eml"]);
        assert_eq!(message.attachments[0].bytes, [0, 1, 2, 255]);
    }

    #[test]
    fn programs_are_recognised() {
        let of = |head: &str| Message::of_header(format!("{head}\r\n\r\n").as_bytes()).automatic;
        assert_eq!(of("From: wei@a.example\r\nAuto-Submitted: no"), None);
        assert_eq!(of("From: no-reply@a.example\r\nReply-To: wei@b.example"), None, "a web form");
        assert_eq!(of("From: no-reply@a.example"), Some(Automatic::Generated));
        assert_eq!(of("Precedence: bulk"), Some(Automatic::Generated));
        assert_eq!(of("Auto-Submitted: Auto-Replied"), Some(Automatic::Reply));
        assert_eq!(of("Subject: 自动回复：订单"), Some(Automatic::Reply));
        assert_eq!(of("From: MAILER-DAEMON@a.example"), Some(Automatic::Report));
    }
}
