//! [`Abilities`]: the calls and message types that each kind of account has. The mock refuses all others.

use super::world::Code;
use serde_json::Value;

pub(super) const NO_SUCH_CALL: Code = Code(48_001, "api unauthorized");
pub(super) const BAD_TYPE: Code = Code(40_008, "invalid message type");
const BAD_MENU: Code = Code(40_058, "invalid msgmenu");

/// The kind of account that calls.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Abilities {
    OfficialAccount,
    MiniProgram,
    WeCom,
}

/// One entry of a menu message.
#[derive(Clone)]
pub(super) struct Button {
    pub(super) id: String,
    pub(super) content: String,
}

impl Abilities {
    /// `path` is what follows `/cgi-bin/`.
    pub(super) fn has_call(self, path: &str) -> bool {
        match path {
            "media/get" | "media/upload" => true,
            "stable_token" | "message/custom/send" => self != Self::WeCom,
            "user/info" | "message/custom/typing" | "message/template/send" => self == Self::OfficialAccount,
            "message/custom/business/typing" => self == Self::MiniProgram,
            _ => self == Self::WeCom && (path == "gettoken" || path.starts_with("kf/")),
        }
    }

    /// Whether it can send a message, or upload a file, of this type.
    pub(super) fn has_type(self, kind: &str) -> bool {
        match kind {
            "text" | "image" => true,
            "voice" | "video" | "msgmenu" => self != Self::MiniProgram,
            "thumb" => self == Self::OfficialAccount,
            "file" => self == Self::WeCom,
            _ => false,
        }
    }

    /// The entries of a message's menu; none for another type of message.
    pub(super) fn buttons(self, message: &Value) -> Result<Vec<Button>, Code> {
        if message["msgtype"] != "msgmenu" {
            return Ok(Vec::new());
        }
        let menu = &message["msgmenu"];
        let list = menu["list"].as_array().ok_or(BAD_MENU)?;
        let is_wecom = self == Self::WeCom;
        if is_wecom && (list.len() > 10 || menu["head_content"].as_str().is_some_and(|head| head.len() > 1_024)) {
            return Err(BAD_MENU);
        }
        let button = |entry: &Value| {
            let entry = if is_wecom { entry.get("click").filter(|_| entry["type"] == "click")? } else { entry };
            let id = entry["id"].as_str().filter(|id| !is_wecom || id.len() <= 64)?;
            let content = entry["content"].as_str().filter(|content| !is_wecom || content.len() <= 128)?;
            Some(Button { id: id.to_owned(), content: content.to_owned() })
        };
        list.iter().map(|entry| button(entry).ok_or(BAD_MENU)).collect()
    }
}
