//! The e-mail that takes a chat's replies to its visitor. It holds nothing that the visitor typed, so nobody can write to a stranger by it.

use crate::chat::Chat;
use crate::compose::{self, Draft};
use crate::mailbox::Mailbox;
use crate::message::Attachment;
use crate::token::Token;
use tidegate_channels::provider::media::whole;
use tidegate_model::SeatId;
use tidegate_model::port::{BlobError, TranscriptItem};

/// The attachments of one e-mail together. Encoded, they stay below what mail servers usually take.
const ATTACHED_BYTES_MAX: u64 = 7 << 20;
/// What is said if files were left out, and what is always said.
const FOOTER_EN: [&str; 2] = [
    "Some files could not be attached. Open the chat to download them.",
    "This address was given in our chat. Reply to this e-mail to continue.\nTo get no more of these e-mails, reply with the word STOP.",
];
const FOOTER_ZH: [&str; 2] = [
    "部分文件无法作为附件发送，请在会话窗口中下载。",
    "此邮箱地址曾在在线客服中留下。直接回复本邮件即可继续会话。\n如不想再收到此类邮件，请回复“退订”。",
];

impl Mailbox {
    /// The replies as text, each run of them under its author's name.
    async fn chat_text(chat: &Chat<'_>, replies: &[(SeatId, &TranscriptItem)]) -> String {
        let (mut text, mut author) = (String::new(), SeatId::NONE);
        for &(seat, item) in replies {
            if std::mem::replace(&mut author, seat) != seat {
                text += &chat.agent_name(seat).await;
                text += if chat.is_chinese { "：\n" } else { ":\n" };
            }
            text += &item.file().map_or_else(|| String::from_utf8_lossy(&item.body), |file| format!("[{}]", file.name).into());
            text += "\n\n";
        }
        text
    }

    /// Every line that the e-mail which ended with reply `n` may have held, in order. The visitor's language may have changed since.
    pub(crate) async fn chat_lines(&self, chat: &Chat<'_>, n: u32) -> String {
        let replies: Vec<_> = chat.replies().filter(|(_, item)| item.n <= n).collect();
        let text = Self::chat_text(chat, &replies).await;
        format!("{text}--\n{}\n{}\n{}", FOOTER_EN.join("\n"), FOOTER_ZH.join("\n"), self.settings.signature)
    }

    /// The whole message. Its id is the same whenever its last reply is.
    pub(crate) async fn chat_letter(
        &self,
        chat: &Chat<'_>,
        replies: &[(SeatId, &TranscriptItem)],
        to: &str,
    ) -> Result<Vec<u8>, BlobError> {
        let (mut attachments, mut room, mut is_whole) = (Vec::new(), ATTACHED_BYTES_MAX, true);
        for file in replies.iter().filter_map(|(_, item)| item.file()) {
            let blobs = self.host.ports.blobs.as_ref().ok_or(BlobError::Closed)?;
            match whole(&**blobs, self.account.tenant, file.hash, room).await {
                Ok(bytes) => {
                    room = room.saturating_sub(bytes.len() as u64);
                    attachments.push(Attachment { name: file.name.to_owned(), media_type: file.media_type.to_owned(), bytes });
                }
                Err(BlobError::TooBig { .. } | BlobError::Unknown | BlobError::Damaged) => is_whole = false,
                Err(error) => return Err(error),
            }
        }
        let name = &chat.inbox.face.name;
        let (subject, [left_out, footer]) = if chat.is_chinese {
            (format!("{}回复了您的留言", name.zh), FOOTER_ZH)
        } else {
            (format!("{} replied to your message", name.en), FOOTER_EN)
        };
        let footer = [if is_whole { "" } else { left_out }, footer, &self.settings.signature].join("\n");
        let text = Self::chat_text(chat, replies).await;
        let draft = Draft { to: vec![to.to_owned()], subject, text, signature: Some(footer), attachments, ..Draft::default() };
        let message = replies.last().map_or(0, |(_, item)| item.n);
        let token = self.chat_signer.sign(Token { conversation: chat.grant.conversation, message });
        let head = b"Auto-Submitted: auto-generated\r\nX-Auto-Response-Suppress: OOF, AutoReply\r\n";
        Ok([&head[..], &compose::write(draft, &self.settings, &token, self.now_s())].concat())
    }
}
