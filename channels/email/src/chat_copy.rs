//! On the leader: sends a web visitor the transcript of their chat.
//!
//! The visitor chooses the address and part of the text. So that this is of no use for spam, a person must have replied in the chat,
//! and each chat, address and inbox has only a few transcripts a day.

use crate::chat::Chat;
use crate::compose::{self, Draft, TEXT_BYTES_MAX, is_address};
use crate::leader::{Held, Leader};
use crate::state::Saved;
use crate::stored::hash;
use crate::submit::NotSent;
use crate::token::Token;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::config::FRAME_BYTES_MAX;
use tidegate_channels::{ChatNote, Markup, ids, render_markdown};
use tidegate_http::Problem;
use tidegate_model::output::Item;
use tidegate_model::port::{CustomerGrant, PortError, Undelivered};
use tidegate_model::{ConversationId, Millis};
use tokio::time::{Instant, timeout_at};

const DAY_S: u64 = 86_400;
/// For one chat, and for one address, each within a day of the last.
const TRANSCRIPTS_MAX: u32 = 3;
/// An inbox sends a transcript for so many of its `per_day`, and counts them apart from its replies.
const INBOX_SHARE: u32 = 5;
/// Less than a forwarded request may take. A longer attempt goes on.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
const OFFSET_MINUTES_MAX: u16 = 1_440;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wish {
    email: String,
    language: Option<Language>,
    utc_offset_minutes: Option<i16>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Language {
    En,
    Zh,
}

/// A transcript that may be sent.
struct Letter {
    grant: CustomerGrant,
    to: String,
    raw: Vec<u8>,
}

fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

fn unavailable() -> Problem {
    Problem::of("busy", "the e-mail cannot be sent at present; try again later").after(Millis(60_000))
}

fn bad_address() -> Problem {
    Problem::field("email", "e-mail cannot be sent to this address")
}

impl Leader {
    /// Answers `POST /v1/web/email_transcript`. Anyone can reach a callback, so nothing is taken as checked.
    pub(crate) async fn answer_transcript(self: Arc<Self>, request: Request) -> Response {
        let until = Instant::now() + ANSWER_WITHIN;
        let letter = match self.prepare_transcript(request).await {
            Ok(letter) => letter,
            Err(problem) => return problem.into_response(),
        };
        match timeout_at(until, tokio::spawn(async move { self.send_transcript(letter).await })).await {
            Ok(Ok(Err(problem))) => problem.into_response(),
            Ok(Err(_)) => unavailable().into_response(),
            Ok(Ok(Ok(()))) | Err(_) => StatusCode::ACCEPTED.into_response(),
        }
    }

    async fn prepare_transcript(&self, request: Request) -> Result<Letter, Problem> {
        let (mailbox, (head, body)) = (&*self.mailbox, request.into_parts());
        let grant = mailbox.host.current_customer(&head.headers).await?;
        mailbox.host.ports.ingress.check_active(grant.tenant).map_err(port)?;
        let inboxes = mailbox.inboxes();
        let inbox = inboxes.iter().find(|own| own.sends_transcripts && (own.tenant, own.account) == (grant.tenant, grant.account));
        let inbox = inbox.ok_or_else(|| Problem::of("forbidden", "this inbox does not send transcripts"))?;
        let bytes =
            axum::body::to_bytes(body, FRAME_BYTES_MAX).await.map_err(|_| Problem::of("too-large", "the body is too large"))?;
        let wish: Wish =
            serde_json::from_slice(&bytes).map_err(|error| Problem::malformed(format!("{:.200}", error.to_string())))?;
        let (to, offset) = (wish.email.trim().to_lowercase(), wish.utc_offset_minutes.unwrap_or(0));
        if offset.unsigned_abs() > OFFSET_MINUTES_MAX {
            return Err(Problem::field("utc_offset_minutes", "utc_offset_minutes must be -1440 to 1440"));
        }
        if !is_address(&to) || mailbox.is_ours(&to) {
            return Err(bad_address());
        }
        let chat = Chat::of_visitor(&mailbox.host, inbox, grant, wish.language == Some(Language::Zh)).await.map_err(port)?;
        let CustomerGrant { tenant, conversation, customer, .. } = chat.grant;
        let ingress = &*mailbox.host.ports.ingress;
        if chat.replies().next().is_none() || ingress.is_blocked(tenant, conversation, customer) {
            return Err(Problem::of("forbidden", "a transcript can be sent once an agent has replied"));
        }
        if ingress.is_blocked(tenant, ConversationId::NONE, ids::customer(tenant, &to))
            || mailbox.has_stopped(&to).await.map_err(port)?
        {
            return Err(bad_address());
        }
        self.count_transcript(&chat, &to).await?;
        let raw = self.transcript_letter(&chat, &to, offset).await;
        Ok(Letter { grant: chat.grant, to, raw })
    }

    async fn send_transcript(&self, Letter { grant, to, raw }: Letter) -> Result<(), Problem> {
        let mailbox = &*self.mailbox;
        match self.send_single(&format!("{:032x}-transcript", grant.conversation.0), &to, &raw).await {
            Ok(()) => {}
            Err(Held::Failed(NotSent { permanent: Some(Undelivered::Recipient), .. })) => return Err(bad_address()),
            Err(_) => return Err(unavailable()),
        }
        // It has left, so the visitor must not be told to try again.
        drop(ChatNote::TranscriptSent { to }.log(&*mailbox.host.ports.ingress, &grant, &mailbox.now_s().to_le_bytes()).await);
        Ok(())
    }

    /// Counts an attempt against the limits of its chat, its address and its inbox.
    async fn count_transcript(&self, chat: &Chat<'_>, to: &str) -> Result<(), Problem> {
        let used_up =
            || Problem::of("rate-limited", "too many transcripts were sent today; try again tomorrow").after(Millis(DAY_S * 1_000));
        // Most providers deliver every plus address to one mailbox.
        let (local, domain) = to.rsplit_once('@').unwrap_or_default();
        let owner = local.split('+').next().unwrap_or_default().replace('.', "");
        let keys = [chat.grant.conversation, ConversationId(hash([&b"transcripts"[..], owner.as_bytes(), domain.as_bytes()]))];
        {
            let mut memory = self.mailbox.shared.memory.lock();
            let counts = keys.map(|key| memory.transcripts.get(&key, Duration::from_secs(DAY_S)).unwrap_or(0));
            if counts.iter().any(|count| *count >= TRANSCRIPTS_MAX) {
                return Err(used_up());
            }
            keys.into_iter().zip(counts).for_each(|(key, count)| memory.transcripts.put(key, count + 1));
        }
        let (today, most) = (self.mailbox.now_s() / DAY_S, chat.inbox.per_day.div_ceil(INBOX_SHARE));
        let take = |saved: &mut Saved| {
            let (day, count) = saved.chats.transcripts.entry(chat.grant.account.0).or_default();
            let used = if *day == today { *count } else { 0 };
            (*day, *count) = (today, (used + 1).min(most));
            used < most
        };
        if self.state.change(take).await.map_err(|_| unavailable())? { Ok(()) } else { Err(used_up()) }
    }

    async fn transcript_letter(&self, chat: &Chat<'_>, to: &str, offset_minutes: i16) -> Vec<u8> {
        let (mailbox, name) = (&self.mailbox, &chat.inbox.face.name);
        let (subject, footer) = if chat.is_chinese {
            (format!("您与{}的会话记录", name.zh), "有人在我们的在线客服中要求将此记录发送到本邮箱。如非您本人操作，请忽略此邮件。")
        } else {
            (
                format!("Your chat with {}", name.en),
                "This transcript was requested in our chat. If that was not you, ignore this e-mail.",
            )
        };
        let text = self.transcript_text(chat, offset_minutes).await;
        let (sign, minutes) = (if offset_minutes < 0 { '-' } else { '+' }, offset_minutes.unsigned_abs());
        let zone = if minutes == 0 { "UTC".to_owned() } else { format!("UTC{sign}{:02}:{:02}", minutes / 60, minutes % 60) };
        let zone = if chat.is_chinese { format!("以上时间的时区为 {zone}。") } else { format!("Times are in {zone}.") };
        let signature = Some(format!("{zone}\n{footer}\n{}", mailbox.settings.signature));
        let draft = Draft { to: vec![to.to_owned()], subject, text, signature, ..Draft::default() };
        // Above every item's number, and new each second. A bounce is then dropped, and an answer is an ordinary e-mail.
        let message = mailbox.now_s() as u32 | (1 << 31);
        let token = mailbox.chat_signer.sign(Token { conversation: chat.grant.conversation, message });
        let head = b"Auto-Submitted: auto-generated\r\nX-Auto-Response-Suppress: OOF, AutoReply\r\n";
        [&head[..], &compose::write(draft, &mailbox.settings, &token, mailbox.now_s())].concat()
    }

    /// The newest messages that fit, as the visitor saw them. Files are only named.
    async fn transcript_text(&self, chat: &Chat<'_>, offset_minutes: i16) -> String {
        let (you, ai) = if chat.is_chinese { ("访客", "AI 助手") } else { ("Visitor", "AI assistant") };
        let (mut names, mut messages, mut bytes) = (HashMap::new(), Vec::new(), 0);
        for item in chat.items.iter().rev() {
            if item.is_erased() || item.body.is_empty() {
                continue;
            }
            let is_ai = matches!(item.item, Item::FromSeat { seat } if self.mailbox.host.was_ai(chat.grant.tenant, seat, item.at));
            let author = match item.item {
                Item::FromCustomer | Item::FileFromCustomer => you,
                Item::Explained { .. } => ai,
                _ if is_ai => ai,
                Item::FromSeat { seat } | Item::FileFromSeat { seat } => match names.entry(seat) {
                    Entry::Occupied(known) => String::as_str(known.into_mut()),
                    Entry::Vacant(place) => place.insert(chat.agent_name(seat).await).as_str(),
                },
                _ => continue,
            };
            let at = mail_parser::DateTime::from_timestamp((item.at.0 / 1_000) as i64 + i64::from(offset_minutes) * 60);
            let text = item.file().map_or_else(|| String::from_utf8_lossy(&item.body), |file| format!("[{}]", file.name).into());
            let text = if is_ai { render_markdown(&text, Markup::Plain) } else { text.into_owned() };
            // Indented, so that no message can pose as somebody else's.
            let text = text.replace(['\n', '\u{2028}', '\u{2029}'], "\n  ");
            let message =
                format!("{author} · {}-{:02}-{:02} {:02}:{:02}\n  {text}\n\n", at.year, at.month, at.day, at.hour, at.minute);
            bytes += message.len();
            if bytes > TEXT_BYTES_MAX {
                messages.push("…\n\n".to_owned());
                break;
            }
            messages.push(message);
        }
        messages.reverse();
        messages.concat()
    }
}
