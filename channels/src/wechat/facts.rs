//! The [`Fact`]s of WeChat's and WeCom's messages that customers did not type.

use super::fields::Fields;
use serde_json::Value;
use tidegate_model::{Fact, FactKind};

/// Each field is our name and the provider's.
fn read<'a>(kind: FactKind, names: &[(&'a str, &str)], value: impl Fn(&str) -> Option<&'a str>) -> Fact {
    Fact::new(kind, &Vec::from_iter(names.iter().map(|(ours, theirs)| (*ours, value(theirs).unwrap_or_default()))))
}

/// That of the text of an official account's or a mini-program's push.
pub(super) fn of_push(fields: &Fields) -> Option<Fact> {
    let (kind, names): (_, &[_]) = match fields.filled("MsgType")? {
        "voice" if fields.filled("Recognition").is_some() => (FactKind::Transcript, &[]),
        "event" if fields.filled("Event") == Some("CLICK") => (FactKind::Menu, &[("key", "EventKey")]),
        "link" => (FactKind::Link, &[("title", "Title"), ("url", "Url")]),
        "location" => (FactKind::Location, &[("address", "Label")]),
        "miniprogrampage" => (FactKind::MiniProgram, &[("title", "Title"), ("app_id", "AppId"), ("path", "PagePath")]),
        _ => return None,
    };
    Some(read(kind, names, |name| fields.filled(name)))
}

/// That of an entry in WeCom's `sync_msg`.
pub(super) fn of_item(item: &Value) -> Option<Fact> {
    let message_type = item["msgtype"].as_str()?;
    let content = &item[message_type];
    let (kind, names): (_, &[_]) = match message_type {
        "event" if content["event_type"] == "user_recall_msg" => (FactKind::Recall, &[]),
        "link" => (FactKind::Link, &[("title", "title"), ("url", "url")]),
        "location" => (FactKind::Location, &[("title", "name"), ("address", "address")]),
        "miniprogram" => (FactKind::MiniProgram, &[("title", "title"), ("app_id", "appid"), ("path", "pagepath")]),
        "channels_shop_product" => {
            (FactKind::Product, &[("product_id", "product_id"), ("title", "title"), ("price", "sales_price")])
        }
        "channels_shop_order" => (FactKind::Order, &[("order_id", "order_id"), ("title", "product_titles"), ("state", "state")]),
        _ => return None,
    };
    Some(read(kind, names, |name| content[name].as_str()))
}
