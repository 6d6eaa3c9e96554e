//! A page of `sync_msg`: what customers said, what the platform tells, and where to go on. No I/O.
//!
//! Messages that agents write in WeCom itself come along and are no customer's; our own do not come back. Types that this release
//! does not know are said in words. An item without its ids is passed over and counted, so that one broken item never stops a
//! page for ever.

use super::super::push;
use crate::provider::label::{RECALLED, label};
use serde_json::Value;
use tidegate_model::port::Undelivered;

/// Longest cursor that the platform gives, in bytes.
pub const CURSOR_BYTES_MAX: usize = 64;

/// One page.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Page {
    /// What it holds, in order.
    pub items: Vec<Item>,
    /// Where the next one begins; empty when the platform gave none.
    pub next_cursor: String,
    /// Whether there is one now, however few items this one had.
    pub has_more: bool,
    /// Items that could not be read.
    pub unreadable: usize,
}

/// One item for us.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Item {
    /// Its id: the same however often it is pulled.
    pub id: String,
    /// The customer (`external_userid`).
    pub from: String,
    /// When, by the platform's clock, in seconds.
    pub at_s: u64,
    /// What.
    pub what: What,
}

/// What an item says.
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
    },
    /// He opened the chat; a welcome may be sent with this code, once and at once.
    Entered {
        /// The code, where a welcome is allowed.
        welcome_code: Option<String>,
    },
    /// Somebody serves him in WeCom itself from now on.
    TakenOver,
    /// Whoever served him in WeCom has ended it; last words may be sent with this code, once and at once.
    Ended {
        /// The code, where the platform gives one.
        farewell_code: Option<String>,
    },
    /// A message of ours did not arrive after all.
    NotDelivered {
        /// The id that we gave it.
        msgid: String,
        /// Why.
        why: Undelivered,
    },
}

/// Who wrote an item: the customer, the platform.
const FROM_CUSTOMER: u64 = 3;
const FROM_PLATFORM: u64 = 4;
/// Levels of forwarded chat history that are written out.
const MERGED_DEPTH_MAX: u8 = 3;

impl Page {
    /// Reads an answer of `sync_msg`. O(items).
    pub fn read(answer: &Value) -> Self {
        let cursor = answer["next_cursor"].as_str().filter(|cursor| cursor.len() <= CURSOR_BYTES_MAX);
        let mut page = Self {
            next_cursor: cursor.unwrap_or_default().to_owned(),
            has_more: answer["has_more"].as_u64() == Some(1),
            ..Self::default()
        };
        for item in answer["msg_list"].as_array().into_iter().flatten() {
            match Item::read(item) {
                Ok(item) => page.items.extend(item),
                Err(Unreadable) => page.unreadable += 1,
            }
        }
        page
    }
}

/// Without an id or a customer.
struct Unreadable;

impl Item {
    fn read(item: &Value) -> Result<Option<Self>, Unreadable> {
        let text = |value: &Value| value.as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        let event = &item["event"];
        let what = match (item["origin"].as_u64(), item["msgtype"].as_str()) {
            (Some(FROM_PLATFORM), Some("event")) => match event_of(event) {
                Some(what) => what,
                None => return Ok(None),
            },
            (Some(FROM_CUSTOMER), kind) => message_of(kind.unwrap_or_default(), item, MERGED_DEPTH_MAX),
            (_, None) => return Err(Unreadable),
            _ => return Ok(None),
        };
        // Events name the customer inside.
        let from = text(&item["external_userid"]).or_else(|| text(&event["external_userid"])).ok_or(Unreadable)?;
        let id = text(&item["msgid"]).ok_or(Unreadable)?;
        Ok(Some(Self { id, from, at_s: item["send_time"].as_u64().unwrap_or(0), what }))
    }
}

fn event_of(event: &Value) -> Option<What> {
    match (event["event_type"].as_str()?, event["change_type"].as_u64()) {
        ("enter_session", _) => Some(What::Entered { welcome_code: event["welcome_code"].as_str().map(str::to_owned) }),
        // From the pool, handed on, taken up again.
        ("session_status_change", Some(1 | 2 | 4)) => Some(What::TakenOver),
        ("session_status_change", Some(3)) => Some(What::Ended { farewell_code: event["msg_code"].as_str().map(str::to_owned) }),
        ("user_recall_msg", _) => Some(What::Text(RECALLED.to_owned())),
        ("msg_send_fail", _) => {
            let why = match event["fail_type"].as_u64() {
                Some(1 | 2 | 8 | 11) => Undelivered::Account,
                Some(4 | 5) => Undelivered::TooLate,
                Some(6) => Undelivered::Spent,
                Some(10) => Undelivered::Recipient,
                Some(12 | 13) => Undelivered::Content,
                _ => Undelivered::Refused,
            };
            Some(What::NotDelivered { msgid: event["fail_msgid"].as_str()?.to_owned(), why })
        }
        _ => None,
    }
}

/// A customer's message. One that lacks its content becomes a placeholder.
fn message_of(kind: &str, item: &Value, depth: u8) -> What {
    let content = &item[kind];
    let get = |field: &str| content[field].as_str().unwrap_or_default();
    let text = match kind {
        "text" if content["content"].is_string() => get("content").to_owned(),
        "image" | "voice" | "video" | "file" if !get("media_id").is_empty() => {
            return What::Media { media_id: get("media_id").to_owned(), instead: label(kind) };
        }
        "location" => push::words("[位置 location]", &[get("name"), get("address")]),
        "link" => push::words("[链接 link]", &[get("title"), get("desc"), get("url")]),
        "business_card" => push::words("[名片 card]", &[get("userid")]),
        "miniprogram" => push::words("[小程序 mini-program]", &[get("title"), get("pagepath")]),
        "msgmenu" => push::words("[菜单 menu]", &[get("head_content"), get("tail_content")]),
        "channels" => push::words("[视频号 Channels post]", &[get("nickname"), get("title")]),
        "channels_shop_product" => push::words("[视频号商品 product]", &[get("title"), get("sales_price")]),
        "channels_shop_order" => push::words("[视频号订单 order]", &[get("order_id"), get("product_titles")]),
        "merged_msg" => {
            let lines =
                content["item"].as_array().filter(|_| depth > 0).into_iter().flatten().map(|line| forwarded(line, depth - 1));
            std::iter::once(push::words(&label(kind), &[get("title")])).chain(lines).collect::<Vec<_>>().join("\n")
        }
        other => label(other),
    };
    What::Text(text)
}

/// One line of a forwarded chat history. Its message is JSON inside a string; its files are named and not fetched.
fn forwarded(line: &Value, depth: u8) -> String {
    let message: Value = line["msg_content"].as_str().and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
    let kind = line["msgtype"].as_str().or(message["msgtype"].as_str()).unwrap_or_default();
    let text = match message_of(kind, &message, depth) {
        What::Text(text) => text,
        _ => label(kind),
    };
    format!("{}: {text}", line["sender_name"].as_str().unwrap_or("?"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn said(kind: &str, content: &Value) -> Option<What> {
        let item = json!({
            "msgid": "m1", "open_kfid": "wk1", "external_userid": "wm1", "send_time": 1_615_478_585, "origin": 3, "msgtype": kind, kind: content,
        });
        Page::read(&json!({"msg_list": [item]})).items.pop().map(|item| item.what)
    }

    #[test]
    fn messages_of_every_type() {
        let text = |text: &str| Some(What::Text(text.to_owned()));
        assert_eq!(said("text", &json!({"content": "你好", "menu_id": "1"})), text("你好"));
        let image = What::Media { media_id: "x".to_owned(), instead: "[图片 image]".to_owned() };
        assert_eq!(said("image", &json!({"media_id": "x"})), Some(image));
        assert_eq!(said("image", &json!({})), text("[图片 image]"));
        assert_eq!(
            said("location", &json!({"latitude": 23.1, "name": "客村", "address": "广州市"})),
            text("[位置 location] 客村 广州市")
        );
        assert_eq!(said("hologram", &json!({"x": 1})), text("[不支持的消息 unsupported message] hologram"));
    }

    #[test]
    fn a_short_page_goes_on_and_broken_items_do_not_stop_it() {
        let event = |inner: Value| json!({"msgid": "e", "send_time": 7, "origin": 4, "msgtype": "event", "event": inner});
        let page = Page::read(&json!({"errcode": 0, "has_more": 1, "next_cursor": "c2", "msg_list": [
            event(json!({"event_type": "enter_session", "external_userid": "wm1", "welcome_code": "w"})),
            event(json!({"event_type": "session_status_change", "external_userid": "wm1", "change_type": 1})),
            event(json!({"event_type": "servicer_status_change", "servicer_userid": "li", "status": 1})),
            {"msgid": "m", "external_userid": "wm1", "origin": 5, "msgtype": "text", "text": {"content": "an agent in WeCom"}},
            {"msgid": "m", "origin": 3, "msgtype": "text", "text": {"content": "from nobody"}},
            {"msgid": "m"}, 7,
        ]}));
        let what: Vec<_> = page.items.into_iter().map(|item| item.what).collect();
        assert_eq!(what, [What::Entered { welcome_code: Some("w".to_owned()) }, What::TakenOver]);
        assert_eq!((page.next_cursor.as_str(), page.has_more, page.unreadable), ("c2", true, 3));
        let page = Page::read(&json!({"has_more": 1, "next_cursor": "c".repeat(65), "msg_list": []}));
        assert_eq!((page.next_cursor.as_str(), page.has_more), ("", true), "a cursor past its limit is none");
    }
}
