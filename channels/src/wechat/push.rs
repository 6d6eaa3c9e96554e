//! What a push of an official account or a mini-program says, read from its fields.
//!
//! Messages become words or a file; of events those count that a customer means for people, or that allow answers. Every other
//! type is [`What::Nothing`] and acknowledged, because a refused push is repeated and then shown to the customer as a fault of
//! the service. Types that this release does not know are said in words, so that no message is lost. Source: the platform's
//! description of messages and events; bodies of each type lie beside the tests.

use super::fields::Fields;

/// One push.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Push {
    /// Who sent it, as the account knows him (OpenID).
    pub from: String,
    /// When, by the platform's clock, in seconds.
    pub at_s: u64,
    /// By what a repeated push is known: the message's id, or sender, second and event, as the platform advises.
    pub id: String,
    /// What.
    pub what: What,
}

/// What a push says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum What {
    /// Words.
    Text(String),
    /// A file at the platform.
    Media {
        /// Its id there.
        media_id: String,
        /// What stands for it.
        instead: String,
        /// The platform's own transcript of a voice message.
        heard: Option<String>,
    },
    /// He pressed a menu with this key.
    Menu {
        /// The key that the account gave it.
        key: String,
    },
    /// He followed the account, scanned its code, or opened its chat.
    Came(Came),
    /// He left: nothing reaches him any more.
    Left,
    /// Nothing for a conversation.
    Nothing,
}

/// How somebody came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Came {
    /// By following, or by a code.
    Followed,
    /// By opening a mini-program's chat.
    Entered,
}

/// Why a push is none.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{field} is missing or invalid")]
pub struct PushError {
    /// Which field.
    pub field: &'static str,
}

impl Push {
    /// Reads a push.
    ///
    /// # Errors
    /// [`PushError`], naming the field.
    pub fn read(fields: &Fields) -> Result<Self, PushError> {
        let needed = |field: &'static str| fields.filled(field).ok_or(PushError { field });
        let from = needed("FromUserName")?.to_owned();
        let created = needed("CreateTime")?;
        let at_s = created.parse().map_err(|_| PushError { field: "CreateTime" })?;
        let kind = needed("MsgType")?;
        let event = fields.filled("Event");
        let id = match (fields.filled("MsgId"), event) {
            (Some(id), _) => id.to_owned(),
            // Two events may share a second: what they are about tells them apart.
            (None, Some(event)) => format!("{from}/{created}/{event}/{}", fields.get("EventKey").unwrap_or_default()),
            (None, None) => return Err(PushError { field: "MsgId" }),
        };
        let what = if kind == "event" { event_of(event.unwrap_or_default(), fields) } else { message_of(kind, fields)? };
        Ok(Self { from, at_s, id, what })
    }
}

fn message_of(kind: &str, fields: &Fields) -> Result<What, PushError> {
    let get = |field: &str| fields.filled(field).unwrap_or_default();
    let media = |instead: &str, heard: Option<&str>| {
        let media_id = fields.filled("MediaId").ok_or(PushError { field: "MediaId" })?.to_owned();
        Ok(What::Media { media_id, instead: instead.to_owned(), heard: heard.map(str::to_owned) })
    };
    match kind {
        "text" => Ok(What::Text(fields.get("Content").ok_or(PushError { field: "Content" })?.to_owned())),
        "image" => media("[图片 image]", None),
        "voice" => media("[语音 voice]", fields.filled("Recognition")),
        "video" | "shortvideo" => media("[视频 video]", None),
        "file" => media(&format!("[文件 file] {}", get("Title")), None),
        "location" => Ok(What::Text(words("[位置 location]", &[get("Label"), get("Location_X"), get("Location_Y")]))),
        "link" => Ok(What::Text(words("[链接 link]", &[get("Title"), get("Description"), get("Url")]))),
        "miniprogrampage" => Ok(What::Text(words("[小程序 mini-program]", &[get("Title"), get("PagePath")]))),
        other => Ok(What::Text(words(&format!("[{other}]"), &[get("Content"), get("Title"), get("Event")]))),
    }
}

fn event_of(event: &str, fields: &Fields) -> What {
    match event {
        "subscribe" | "SCAN" => What::Came(Came::Followed),
        "user_enter_tempsession" => What::Came(Came::Entered),
        "unsubscribe" => What::Left,
        "CLICK" => What::Menu { key: fields.get("EventKey").unwrap_or_default().to_owned() },
        _ => What::Nothing,
    }
}

/// What cannot be shown, in words: its kind, and what it says of itself.
pub(super) fn words(kind: &str, parts: &[&str]) -> String {
    let mut text = kind.to_owned();
    for part in parts.iter().filter(|part| !part.is_empty()) {
        text.push(' ');
        text.push_str(part);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(inner: &str) -> Result<Push, PushError> {
        let body = format!("<xml><FromUserName>oWang</FromUserName><CreateTime>1348831860</CreateTime>{inner}</xml>");
        Push::read(&Fields::read(body.as_bytes()).expect("a record"))
    }

    #[track_caller]
    fn check(inner: &str, id: &str, what: &What) {
        let push = read(inner).unwrap_or_else(|error| panic!("{inner}: {error}"));
        assert_eq!((push.id.as_str(), &push.what), (id, what), "{inner}");
    }

    #[test]
    fn messages_and_events() {
        let text = |text: &str| What::Text(text.to_owned());
        check("<MsgType>text</MsgType><Content> 你好 </Content><MsgId>7</MsgId>", "7", &text(" 你好 "));
        check("<MsgType>text</MsgType><Content></Content><MsgId>7</MsgId>", "7", &text(""));
        let voice = What::Media { media_id: "m".into(), instead: "[语音 voice]".into(), heard: Some("退货".into()) };
        check("<MsgType>voice</MsgType><MediaId>m</MediaId><Recognition>退货</Recognition><MsgId>8</MsgId>", "8", &voice);
        check("<MsgType>notsure</MsgType><MsgId>9</MsgId>", "9", &text("[notsure]"));
        let click = "<MsgType>event</MsgType><Event>CLICK</Event><EventKey>HUMAN</EventKey>";
        check(click, "oWang/1348831860/CLICK/HUMAN", &What::Menu { key: "HUMAN".to_owned() });
        check("<MsgType>event</MsgType><Event>unsubscribe</Event>", "oWang/1348831860/unsubscribe/", &What::Left);
        check("<MsgType>event</MsgType><Event>new_one</Event>", "oWang/1348831860/new_one/", &What::Nothing);
    }

    #[test]
    fn what_is_missing_is_named() {
        for (inner, field) in [
            ("<MsgId>1</MsgId>", "MsgType"),
            ("<MsgType>text</MsgType><MsgId>1</MsgId>", "Content"),
            ("<MsgType>text</MsgType><Content>x</Content>", "MsgId"),
            ("<MsgType>image</MsgType><MsgId>1</MsgId>", "MediaId"),
        ] {
            assert_eq!(read(inner), Err(PushError { field }), "{inner}");
        }
        let undated = Fields::read(b"<xml><FromUserName>o</FromUserName><CreateTime>soon</CreateTime></xml>").expect("a record");
        assert_eq!(Push::read(&undated), Err(PushError { field: "CreateTime" }));
    }
}
