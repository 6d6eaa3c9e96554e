//! The kinds of channel that are staffed in different ways, by their usual names.

use crate::table::names::{key, listed};

/// How contacts of a channel are handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Channel {
    /// One at a time, while the customer waits.
    Voice,
    /// Often several at once.
    Chat,
    /// They can wait.
    Mail,
}

impl Channel {
    /// `None` for a name that says nothing about it.
    pub fn of(name: &str) -> Option<Self> {
        let kinds = [
            (Self::Voice, "voice phone call calls telephone callback 电话 语音 热线"),
            (Self::Chat, "chat webchat livechat message messaging sms whatsapp wechat 在线 在线客服 聊天 微信"),
            (Self::Mail, "email mail ticket task 邮件 工单"),
        ];
        let name = key(name);
        kinds.into_iter().find(|(_, names)| listed(names, &name)).map(|(kind, _)| kind)
    }
}
