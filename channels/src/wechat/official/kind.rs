//! [`AccountKind`]: official accounts and mini-programs share callbacks, tokens and the call that sends, and little else.

/// What an AppID belongs to. The platform does not say, so the settings do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AccountKind {
    OfficialAccount,
    MiniProgram,
}

impl AccountKind {
    /// The message type of a file and its largest size in bytes; none if this kind cannot send it.
    pub(super) fn media(self, media_type: &str) -> Option<(&'static str, u64)> {
        match (self, media_type) {
            (_, "image/png" | "image/jpeg" | "image/gif") => Some(("image", 10 << 20)),
            (Self::OfficialAccount, "audio/amr" | "audio/mpeg") => Some(("voice", 2 << 20)),
            (Self::OfficialAccount, "video/mp4") => Some(("video", 10 << 20)),
            _ => None,
        }
    }

    pub(super) const fn typing_path(self) -> &'static str {
        match self {
            Self::OfficialAccount => "/cgi-bin/message/custom/typing",
            Self::MiniProgram => "/cgi-bin/message/custom/business/typing",
        }
    }

    /// A mini-program learns a UnionID only when its customer signs in to it.
    pub(super) const fn has_user_info(self) -> bool {
        matches!(self, Self::OfficialAccount)
    }

    pub(super) const fn has_menus(self) -> bool {
        matches!(self, Self::OfficialAccount)
    }

    /// Whether it can send a campaign's template messages.
    pub(crate) const fn has_templates(self) -> bool {
        matches!(self, Self::OfficialAccount)
    }
}
