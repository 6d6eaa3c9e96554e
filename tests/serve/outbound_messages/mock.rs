//! A provider that records each call and answers as a test says, and the callbacks of its customers.

use crate::serve::configured::Site;
use crate::support::node::Node;
use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, StatusCode, Uri};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use tidegate_channels::kit::{self, Machine, Profile, Spot};
use tidegate_harness::http::Request;

/// Every secret of every account. It stands in the file `provider.secret`.
pub(super) const SECRET: &str = "c2VjcmV0IG9mIHRoZSBtb2NrIHByb3ZpZGVy";

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) path: String,
    pub(super) body: String,
}

impl Call {
    pub(super) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    pub(super) fn field(&self, name: &str) -> String {
        let value = self.body.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        percent_decode_str(value.unwrap_or_default()).decode_utf8_lossy().into_owned()
    }
}

pub(super) struct Mock {
    pub(super) url: String,
    calls: Arc<Mutex<Vec<Call>>>,
}

impl Mock {
    /// `answer` is given a call and the earlier ones.
    pub(super) async fn start(answer: fn(&Call, &[Call]) -> (u16, Value)) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let mock = Self { url: format!("http://{}", listener.local_addr().expect("an address")), calls: Arc::default() };
        let calls = Arc::clone(&mock.calls);
        let routes = axum::Router::new().fallback(move |uri: Uri, body: Bytes| {
            let call = Call { path: uri.to_string(), body: String::from_utf8_lossy(&body).into_owned() };
            let mut calls = calls.lock().expect("not poisoned");
            let (status, body) = answer(&call, &calls);
            calls.push(call);
            std::future::ready((StatusCode::from_u16(status).expect("a status"), axum::Json(body)))
        });
        drop(tokio::spawn(async move { axum::serve(listener, routes).await }));
        mock
    }

    /// The calls whose path or body has this text.
    pub(super) fn calls(&self, with: &str) -> Vec<Call> {
        let calls = self.calls.lock().expect("not poisoned");
        calls.iter().filter(|call| call.path.contains(with) || call.body.contains(with)).cloned().collect()
    }

    /// An account that is named after its profile. Each of its addresses is this mock's, and each other setting is 42.
    pub(super) fn account(&self, name: &str, number: usize) -> String {
        let (profile, api) = (profile(name), format!("{}/{name}", self.url));
        let mut text =
            format!("\n[[tenant.channel]]\nname = '{name}'\naccount = {number}\nprofile = '{name}'\nurl = '{}'\n", url(name));
        for key in profile.settings() {
            text +=
                &format!("settings.{key} = '{}'\n", if key.ends_with("api") || key.ends_with("url") { api.as_str() } else { "42" });
        }
        text.extend(profile.secrets().iter().map(|key| format!("secret_files.{key} = 'provider.secret'\n")));
        text
    }
}

fn profile(name: &str) -> Profile {
    Profile::parse(name, kit::builtin(name).expect("a profile")).unwrap_or_else(|faults| panic!("{faults}"))
}

fn url(name: &str) -> String {
    format!("https://shop.example/v1/callbacks/{name}")
}

pub(super) fn now_s() -> u64 {
    std::time::UNIX_EPOCH.elapsed().expect("after 1970").as_secs()
}

pub(super) fn site(accounts: &str) -> Site {
    let site = Site::new();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read") + accounts;
    for (name, text) in
        [("tidegate.toml", config.as_str()), ("provider.secret", SECRET)].into_iter().chain(crate::serve::wechat::SECRETS)
    {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

/// Posts a callback with whatever any profile needs to accept it.
#[track_caller]
pub(super) fn callback(node: &Node, name: &str, query: &str, body: &str) {
    assert_eq!(callback_status(node, name, query, body), 200, "{name}: {body}");
}

pub(super) fn callback_status(node: &Node, name: &str, query: &str, body: &str) -> u16 {
    let profile = profile(name);
    let secrets: Vec<_> = profile.secrets().iter().map(|key| (key.clone(), vec![SECRET.to_owned()])).collect();
    let settings: Vec<_> = profile.settings().iter().map(|key| (key.clone(), "42".to_owned())).collect();
    let account = kit::Account::new(&profile, &url(name), &secrets, &settings).expect("an account");
    let (seconds, millis) = (now_s().to_string(), (now_s() * 1_000).to_string());
    let id = blake3::hash(body.as_bytes()).to_hex();
    let mut lines = vec![
        ("x-telegram-bot-api-secret-token", SECRET),
        ("x-lark-request-timestamp", seconds.as_str()),
        ("x-lark-request-nonce", "1"),
        ("timestamp", millis.as_str()),
        ("webhook-id", id.as_str()),
        ("webhook-timestamp", seconds.as_str()),
    ];
    let mut headers = HeaderMap::new();
    for (key, value) in &lines {
        headers.insert(key.parse::<HeaderName>().expect("a name"), value.parse().expect("a value"));
    }
    let unsigned = kit::Request { method: "POST", query, headers: &headers, body: body.as_bytes(), now_s: now_s() };
    let (signed, mut path) = (Machine::new(Arc::new(profile), account).sign(&unsigned), format!("/v1/callbacks/{name}?{query}"));
    match &signed {
        Some((Spot::Header(key), signature)) => lines.push((key.as_str(), signature.as_str())),
        Some((Spot::Parameter(key), signature)) => path += &format!("&{key}={signature}"),
        None => {}
    }
    let request =
        lines.iter().fold(Request::new(&node.address(), "POST", &path), |request, (key, value)| request.header(key, value));
    request.close().body(body).send(&node.address()).expect("a response").status
}

#[track_caller]
pub(super) fn sms(node: &Node, from: &str, text: &str) {
    let [from, text] = [from, text].map(|value| utf8_percent_encode(value, NON_ALPHANUMERIC).to_string());
    callback(node, "twilio", "", &format!("MessageSid={text}&From={from}&To=42&Body={text}"));
}

/// A callback of WhatsApp with one item in one list.
pub(super) fn whatsapp(list: &str, item: &Value) -> Value {
    json!({"entry": [{"changes": [{"value": {"metadata": {"phone_number_id": "42"}, list: [item]}}]}]})
}

/// Feishu's profile without its cipher, because the mock does not encrypt its callbacks.
pub(super) fn plain_feishu() -> String {
    let feishu = kit::builtin("feishu").expect("a profile");
    feishu.replace(&feishu[feishu.find("[cipher]").expect("a cipher")..feishu.find("[signature]").expect("a signature")], "")
}

/// A customer writes to the account of a profile, in a chat that has their id.
#[track_caller]
pub(super) fn write(node: &Node, profile: &str, from: &str, text: &str) {
    let body = match profile {
        "twilio" => return sms(node, from, text),
        "whatsapp" => whatsapp("messages", &json!({"from": from, "id": "m", "text": {"body": text}})),
        "telegram" => json!({"update_id": 1, "message": {"message_id": 5, "chat": {"id": from, "type": "private"}, "text": text}}),
        "messenger" => json!({"object": "page", "entry": [{"id": "42", "messaging": [
            {"sender": {"id": from}, "recipient": {"id": "42"}, "message": {"mid": "m", "text": text}}]}]}),
        "feishu" => {
            json!({"header": {"event_type": "im.message.receive_v1", "token": SECRET}, "event": {"sender": {"sender_id": {"open_id": from}},
            "message": {"message_id": "m", "chat_id": from, "message_type": "text", "content": json!({"text": text}).to_string()}}})
        }
        "dingtalk" => {
            json!({"conversationId": from, "conversationType": "1", "msgId": "m", "senderStaffId": from, "msgtype": "text",
            "text": {"content": text}})
        }
        "douyin" => json!({"event": "im_receive_msg", "client_key": "k", "from_user_id": from, "to_user_id": "42",
            "content": {"message_type": "text", "text": text, "server_message_id": "m", "conversation_short_id": "c"}}),
        "weibo" => json!({"type": "text", "receiver_id": 1, "sender_id": from, "created_at": "Mon", "text": text, "data": {}}),
        "signed" => json!({"customer": from, "text": text}),
        _ => panic!("no message is known for the profile {profile}"),
    };
    callback(node, profile, &format!("timestamp={}000&nonce=1", now_s()), &body.to_string());
}
