//! Payloads of real situations (`tests/cases`), each sent to an account at work, and what an agent then reads.
//!
//! All values in them are invented. Every profile's API is a mock on loopback.

use crate::contract::blobs::Memory;
use crate::contract::providers::{ACCOUNT, delivery, listen, ports};
use crate::contract::support::{Reference, TENANT};
use crate::kit::rig::{Callback, NOW_S, Rig, feishu_seal, message, secret};
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_channels::kit::{self, BUILTIN, KitAccount, KitConfig, Machine, Profile, builtin};
use tidegate_channels::provider::{Account, Handle, HealthReport, Provider, event, serve};
use tidegate_model::port::{PushAnswer, Undelivered};

const UNSUPPORTED: &str = "[不支持的消息 unsupported message]";
const IMAGE: &str = "[图片 image]";
const URL: &str = "https://callbacks.example/v1/callbacks/case";

/// A payload, with its times set to `now_s`.
pub fn case(name: &str, now_s: u64) -> String {
    let path = format!("{}/tests/cases/{name}", env!("CARGO_MANIFEST_DIR"));
    let mut text = std::fs::read_to_string(path).expect("a case").trim_end().to_owned();
    for (written_s, ago_s) in [(1_798_297_129, 0), (1_798_279_129, 18_000), (1_798_279_189, 17_940), (1_798_279_249, 17_880)] {
        text = text.replace(&u64::to_string(&written_s), &(now_s - ago_s).to_string());
    }
    text
}

/// The provider's API: responses by the end of a path, and the bodies of the calls that it got.
#[derive(Default)]
struct Api {
    responses: Vec<(&'static str, u16, String)>,
    calls: Vec<(String, HeaderMap, String)>,
}

struct Stand {
    rig: Rig,
    api: Arc<Mutex<Api>>,
    base: String,
    port: Reference,
    account: Arc<KitAccount>,
    handle: Handle,
}

impl Stand {
    async fn new(profile: &str) -> Self {
        let api = Arc::new(Mutex::new(Api::default()));
        let seen = Arc::clone(&api);
        let routes = axum::Router::new().fallback(async move |uri: Uri, headers: HeaderMap, body: Bytes| -> Response {
            let mut api = seen.lock();
            api.calls.push((uri.to_string(), headers, String::from_utf8_lossy(&body).into_owned()));
            match api.responses.iter().rfind(|(end, ..)| uri.path().ends_with(end)) {
                Some((_, status, body)) => (StatusCode::from_u16(*status).expect("a status"), body.clone()).into_response(),
                None => StatusCode::FORBIDDEN.into_response(),
            }
        });
        let base = format!("http://{}", listen(routes).await);
        Self::open(profile, api, base, Reference::new())
    }

    fn open(name: &str, api: Arc<Mutex<Api>>, base: String, port: Reference) -> Self {
        // Files and webhooks of the providers' own hosts are on the mock too.
        let text = ["oapi.dingtalk.com", "aliyuncs.com", "amemv.com"]
            .iter()
            .fold(builtin(name).expect("a profile").to_owned(), |text, host| text.replace(host, "127.0.0.1"));
        let profile = Profile::parse(name, &text).unwrap_or_else(|faults| panic!("{faults}"));
        let secrets: Vec<_> = profile.secrets().iter().map(|name| (name.clone(), vec![secret(name)])).collect();
        let setting = |name: &String| match name.as_str() {
            "api" | "files_api" | "reply_url" => base.clone(),
            "phone_number_id" => "700100".to_owned(),
            "page_id" => "900".to_owned(),
            "number" => "+15550100".to_owned(),
            _ => "42".to_owned(),
        };
        let settings: Vec<_> = profile.settings().iter().map(|name| (name.clone(), setting(name))).collect();
        let account = kit::Account::new(&profile, URL, &secrets, &settings).expect("an account");
        let machine = Machine::new(Arc::new(profile), account);
        let mut ports = ports(&port);
        ports.blobs = Some(Arc::new(Memory::new(port.clone(), 1 << 20)));
        ports.clock = Arc::new(|| NOW_S);
        let account = Account { tenant: TENANT, account: ACCOUNT, name: "case".to_owned() };
        let account = KitAccount::new(KitConfig { account, machine: machine.clone() }, ports.clone());
        let (_, handle) = serve(vec![Arc::clone(&account) as Arc<dyn Provider>], ports);
        Self { rig: Rig { machine }, api, base, port, account, handle }
    }

    fn restarted(self) -> Self {
        Self::open(self.rig.machine.profile().name(), self.api, self.base, self.port)
    }

    fn responds(&self, end: &'static str, status: u16, body: impl ToString) {
        self.api.lock().responses.push((end, status, body.to_string()));
    }

    /// URL, headers and body of the last call.
    fn last_call(&self) -> (String, HeaderMap, String) {
        self.api.lock().calls.last().cloned().expect("a call")
    }

    async fn post(&self, body: &str) -> u16 {
        self.post_to(&[], body).await
    }

    /// Seals and signs a body as the provider does, and posts it.
    async fn post_to(&self, query: &[(&str, &str)], body: &str) -> u16 {
        let profile = self.rig.machine.profile().name();
        let body = match profile {
            "feishu" => feishu_seal(&body.replace("s3cret-s3cret", &secret("verification_token"))),
            _ => body.to_owned(),
        };
        let mut callback = Callback { body: body.into_bytes(), ..message(profile) };
        callback.query.extend(Callback::get(query).query);
        let callback = self.rig.sign(callback);
        let query = callback.query_text();
        let mut request = axum::http::Request::post(if query.is_empty() { URL.to_owned() } else { format!("{URL}?{query}") });
        for (name, value) in &callback.headers {
            request = request.header(name, value.as_slice());
        }
        self.handle.answer("case".to_owned(), request.body(Body::from(callback.body)).expect("a request")).await.status().as_u16()
    }

    /// The texts of a conversation, without its address.
    fn texts(&self, thread: &str) -> Vec<String> {
        crate::contract::kit::heard(&self.port, thread)
    }

    fn file_names(&self, thread: &str) -> Vec<String> {
        self.port.files(event::conversation(ACCOUNT, thread)).iter().map(|file| file.name.to_string()).collect()
    }

    async fn reply(&self, thread: &str) -> PushAnswer {
        self.account.send(delivery(thread, 1, "On its way")).await
    }

    fn is_undelivered(&self, thread: &str, why: Undelivered) -> bool {
        let (thread, act) =
            (format!("{:?}", event::conversation(ACCOUNT, thread)), format!("Undelivered {{ n: 99, why: {why:?} }}"));
        self.port.trace().iter().any(|input| input.contains(&thread) && input.contains(&act))
    }

    fn health(&self) -> HealthReport {
        self.account.health().expect("tracked").report()
    }
}

fn whatsapp(messages: &Value) -> String {
    json!({"entry": [{"changes": [{"value": {"metadata": {"phone_number_id": "700100"}, "messages": messages}}]}]}).to_string()
}

/// One message of customer `wang` with these members, as the provider wraps it.
fn wrapped(profile: &str, members: &Value) -> String {
    let with = |mut base: Value| {
        base.as_object_mut().expect("an object").extend(members.as_object().cloned().expect("an object"));
        base
    };
    let body = match profile {
        "whatsapp" => return whatsapp(&json!([with(json!({"from": "wang", "id": "m1"}))])),
        "twilio" => return "MessageSid=m1&From=wang&To=%2B15550100&Body=&NumMedia=0".to_owned(),
        "messenger" => {
            let message = with(json!({"mid": "m1"}));
            json!({"entry": [{"messaging": [{"sender": {"id": "wang"}, "recipient": {"id": "900"}, "message": message}]}]})
        }
        "telegram" => json!({"update_id": 1, "message": with(json!({"chat": {"id": "wang", "type": "private"}}))}),
        "feishu" => json!({
            "header": {"event_type": "im.message.receive_v1", "token": "s3cret-s3cret"},
            "event": {"sender": {"sender_id": {"open_id": "ou"}}, "message": with(json!({"message_id": "m1", "chat_id": "wang"}))},
        }),
        "dingtalk" => with(json!({"msgId": "m1", "conversationType": "1", "conversationId": "wang", "senderStaffId": "st"})),
        "douyin" => {
            let content = with(json!({"server_message_id": "m1", "conversation_short_id": "c+1"})).to_string();
            json!({"event": "im_receive_msg", "from_user_id": "wang", "to_user_id": "42", "content": content})
        }
        "weibo" => with(json!({"sender_id": "wang", "created_at": "now"})),
        "signed" => with(json!({"customer": "wang"})),
        other => panic!("no message of {other}"),
    };
    body.to_string()
}

#[tokio::test]
async fn each_case_gives_its_result() {
    let cases: [(&str, &str, &[&str]); 14] = [
        ("whatsapp-username.json", "GB.5550001112223", &["Where is parcel 8841?"]),
        ("whatsapp-username-in-batch.json", "447700900009", &["I have a phone number"]),
        ("whatsapp-username-in-batch.json", "GB.5550001112223", &["I have a username"]),
        ("whatsapp-contacts.json", "447700900017", &["[名片 card] Bo Tan +44 7700 900555"]),
        ("whatsapp-order.json", "447700900019", &["[订单 order] Deliver on Friday please\n2 × tea-1, 9 GBP"]),
        ("whatsapp-unsupported.json", "447700900021", &[UNSUPPORTED]),
        ("telegram-contact.json", "5032", &["[名片 card] Ada +447700900321"]),
        ("telegram-video-note.json", "5038", &["[视频 video]"]),
        ("telegram-edited.json", "5044", &["[已编辑 edited] Order 4417, not 4471"]),
        ("messenger-three-pictures.json", "51", &[IMAGE; 3]),
        ("twilio-three-pictures.form", "+15550123", &[IMAGE; 3]),
        ("feishu-post.json", "oc_58", &["1. 订单 5521 没到\n2. 请改地址"]),
        ("dingtalk-richtext.json", "c65", &[IMAGE, "打印机报错 E42"]),
        ("dingtalk-audio.json", "c67", &["[语音 voice]", "我要改密码"]),
    ];
    for (name, thread, expected) in cases {
        let stand = Stand::new(name.split('-').next().expect("a profile")).await;
        for _ in 0..2 {
            assert_eq!(stand.post(&case(name, NOW_S)).await, 200, "{name}");
            assert_eq!(stand.texts(thread), expected, "{name}");
        }
    }
}

#[tokio::test]
async fn every_profile_shows_a_message_of_an_unknown_type() {
    let kind = "hologram";
    let unknown = json!({"type": kind, "msgtype": kind, "message_type": kind, kind: {"x": 1}});
    for (profile, _) in BUILTIN {
        let stand = Stand::new(profile).await;
        assert_eq!(stand.post(&wrapped(profile, &unknown)).await, 200, "{profile}");
        let texts = stand.texts("wang");
        assert!(matches!(&texts[..], [text] if text.starts_with(UNSUPPORTED)), "{profile}: {texts:?}");
    }
}

#[tokio::test]
async fn a_message_keeps_its_context() {
    let text = |more: Value| {
        let mut all = json!({"type": "text", "text": {"body": "This one"}});
        all.as_object_mut().expect("an object").extend(more.as_object().cloned().expect("an object"));
        all
    };
    let mentions = json!([{"key": "@_user_1", "name": "Li"}, {"key": "@_user_10", "name": "Bo"}]);
    let cases = [
        (
            "telegram",
            json!({"text": "This one", "reply_to_message": {"text": "Red or blue?"}}),
            "This one\n[引用 quote] Red or blue?",
        ),
        (
            "telegram",
            json!({"text": "Yes", "quote": {"text": "blue"}, "reply_to_message": {"text": "Red or blue?"}}),
            "Yes\n[引用 quote] blue",
        ),
        (
            "telegram",
            json!({"text": "See here", "entities": [{"type": "bold"}, {"type": "text_link", "url": "https://shop.example/7"}]}),
            "See here\n[链接 link] https://shop.example/7",
        ),
        ("telegram", json!({"text": "Paid", "forward_origin": {"sender_user_name": "Bo"}}), "Paid\n[转发自 forwarded from] Bo"),
        ("whatsapp", text(json!({"referral": {"headline": "Tea sale", "source_url": "u"}})), "This one\n[广告 ad] Tea sale u"),
        (
            "whatsapp",
            text(json!({"context": {"referred_product": {"product_retailer_id": "tea-1"}}})),
            "This one\n[商品 product] tea-1",
        ),
        ("whatsapp", text(json!({"context": {"forwarded": true}})), "This one\n[转发 forwarded]"),
        (
            "whatsapp",
            json!({"type": "system", "system": {"body": "Changed", "wa_id": "4477"}}),
            "[系统消息 system message] Changed\n[新号码 new number] 4477",
        ),
        ("feishu", json!({"content": r#"{"text":"@_user_1 ask @_user_10"}"#, "mentions": mentions}), "@Li ask @Bo"),
        ("messenger", json!({"text": "This one", "referral": {"product": {"id": "7"}}}), "This one\n[商品 product] 7"),
        ("dingtalk", json!({"text": {"content": "Yes", "repliedMsg": {"content": {"text": "Red?"}}}}), "Yes\n[引用 quote] Red?"),
    ];
    for (profile, members, expected) in cases {
        let stand = Stand::new(profile).await;
        assert_eq!(stand.post(&wrapped(profile, &members)).await, 200, "{members}");
        assert_eq!(stand.texts("wang"), [expected]);
    }
}

#[tokio::test]
async fn members_of_a_group_have_their_own_conversations_also_if_their_messages_have_one_id() {
    let stand = Stand::new("feishu").await;
    for member in ["ou_a", "ou_b"] {
        let body = wrapped("feishu", &json!({"chat_type": "group", "content": json!({"text": member}).to_string()}));
        assert_eq!(stand.post(&body.replace("\"ou\"", &format!("\"{member}\""))).await, 200);
        assert_eq!(stand.texts(&format!("wang/{member}")), [member]);
    }
}

#[tokio::test]
async fn other_known_types_are_readable() {
    let post = json!({"title": "T", "content": [
        [{"tag": "text", "text": "see "}, {"tag": "a", "text": "this", "href": "u"}, {"tag": "text", "text": ""}],
        [{"tag": "hr"}], [{"tag": "at", "user_name": "Li"}, {"tag": "emotion", "emoji_type": "OK"}],
    ]});
    let cards =
        json!([{"name": {"formatted_name": "Bo"}, "phones": [{"phone": "1"}, {"phone": "2"}]}, {"name": {"formatted_name": "Al"}}]);
    let cases = [
        ("whatsapp", json!({"type": "contacts", "contacts": cards}), "[名片 card] Bo 1, 2\n[名片 card] Al"),
        (
            "whatsapp",
            json!({"type": "location", "location": {"latitude": 1.5, "longitude": 2, "name": "Shop"}}),
            "[位置 location] 1.5, 2\nShop",
        ),
        ("whatsapp", json!({"type": "edit", "edit": {"message": {"text": {"body": "4417"}}}}), "[已编辑 edited] 4417"),
        ("whatsapp", json!({"type": "revoke"}), "[客户撤回了一条消息 the customer recalled a message]"),
        ("whatsapp", json!({"type": "document", "document": {"id": "9", "filename": "a.pdf"}}), "[文件 file] a.pdf"),
        ("messenger", json!({"attachments": [{"type": "fallback", "payload": {"title": "Tea", "url": "u"}}]}), "[链接 link] Tea u"),
        ("messenger", json!({"attachments": [{"type": "template", "payload": {}}]}), "[卡片 interactive card]"),
        ("telegram", json!({"poll": {"question": "When", "options": [{"text": "1"}, {"text": "2"}]}}), "[投票 poll] When: 1, 2"),
        ("feishu", json!({"message_type": "post", "content": post.to_string()}), "T\nsee this (u)\n@Li:OK:"),
        ("feishu", json!({"message_type": "sticker", "content": "{\"file_key\":\"k\"}"}), "[表情 sticker]"),
        ("douyin", json!({"message_type": "retain_consult_card", "card_data": [{"label": "姓名", "value": "王"}]}), "姓名: 王"),
        ("weibo", json!({"type": "position", "text": "", "data": {"latitude": "1", "longitude": "2"}}), "[位置 location] 1, 2"),
    ];
    for (profile, members, expected) in cases {
        let stand = Stand::new(profile).await;
        assert_eq!(stand.post(&wrapped(profile, &members)).await, 200, "{members}");
        assert_eq!(stand.texts("wang"), [expected], "{members}");
    }
}

#[tokio::test]
async fn a_bad_entry_does_not_refuse_its_batch_and_is_reported() {
    let good = |id: &str| json!({"from": "wang", "id": id, "type": "text", "text": {"body": id}});
    let from =
        |mid: &str, sender: Value| json!({"sender": sender, "recipient": {"id": "900"}, "message": {"mid": mid, "text": mid}});
    let messaging = [from("a", json!({"id": "wang"})), from("x", json!({})), from("b", json!({"id": "wang"}))];
    for (profile, body) in [
        ("whatsapp", whatsapp(&json!([good("a"), {"id": "x", "type": "text"}, 7, good("b")]))),
        ("messenger", json!({"entry": [{"messaging": messaging}]}).to_string()),
    ] {
        let stand = Stand::new(profile).await;
        assert_eq!((stand.post(&body).await, stand.texts("wang")), (200, vec!["a".to_owned(), "b".to_owned()]), "{profile}");
        assert!(stand.health().last_error.expect("reported").0.starts_with("skipped"), "{profile}");
    }
}

#[tokio::test]
async fn a_whatsapp_username_is_answered_by_recipient_and_a_number_by_to() {
    let stand = Stand::new("whatsapp").await;
    stand.responds("/messages", 200, json!({"messages": [{"id": "wamid.OUT1"}]}));
    stand.post(&case("whatsapp-username.json", NOW_S)).await;
    stand.post(&wrapped("whatsapp", &json!({"from_user_id": "GB.1", "text": {"body": "hi"}}))).await;
    let stand = stand.restarted();
    for (thread, has, lacks) in [("GB.5550001112223", "recipient", "to"), ("wang", "to", "recipient")] {
        assert_eq!(stand.reply(thread).await, PushAnswer::Sent);
        let sent: Value = serde_json::from_str(&stand.last_call().2).expect("JSON");
        assert_eq!((sent[has].as_str(), sent.get(lacks)), (Some(thread), None));
    }
}

#[tokio::test]
async fn a_dingtalk_sender_without_a_staff_id_is_answered_by_the_session_webhook() {
    let stand = Stand::new("dingtalk").await;
    stand.responds("/accessToken", 200, json!({"accessToken": "t"}));
    stand.responds("/session", 200, json!({"errcode": 0}));
    let webhook = format!("{}/session", stand.base);
    for (thread, webhook, expected) in [
        ("c1", webhook.clone(), PushAnswer::Sent),
        ("c2", webhook.replace("127.0.0.1", "localhost"), PushAnswer::Refused(Undelivered::Recipient)),
    ] {
        let body = json!({
            "msgId": thread, "conversationType": "1", "conversationId": thread, "senderId": "$:x", "sessionWebhook": webhook,
            "msgtype": "text", "text": {"content": "hi"},
        });
        assert_eq!((stand.post(&body.to_string()).await, stand.reply(thread).await), (200, expected), "{webhook}");
    }
    let (_, headers, body) = stand.last_call();
    assert_eq!(body, r#"{"msgtype":"text","text":{"content":"On its way"}}"#);
    assert!(!headers.contains_key("x-acs-dingtalk-access-token"));
}

#[tokio::test]
async fn a_failed_whatsapp_status_marks_the_reply_undelivered() {
    let (stand, thread) = (Stand::new("whatsapp").await, "447700900070");
    let failed = case("whatsapp-status-failed.json", NOW_S);
    stand.responds("/messages", 200, json!({"messages": [{"id": "wamid.OUT1"}]}));
    stand.post(&wrapped("whatsapp", &json!({"from": thread, "text": {"body": "hi"}}))).await;
    assert_eq!(stand.post(&failed).await, 200, "a message that another system sent");
    assert_eq!(stand.reply(thread).await, PushAnswer::Sent);
    assert_eq!(stand.post(&failed.replace("\"failed\"", "\"delivered\"")).await, 200);
    assert!(!stand.port.trace().iter().any(|input| input.contains("Undelivered")));
    assert_eq!(stand.post(&failed).await, 200);
    assert!(stand.is_undelivered(thread, Undelivered::Recipient));
}

#[tokio::test]
async fn a_twilio_status_callback_finds_its_reply_after_a_restart() {
    let stand = Stand::new("twilio").await;
    stand.responds("/Messages.json", 201, json!({"sid": "SM1"}));
    stand.post(&wrapped("twilio", &json!({}))).await;
    assert_eq!(stand.reply("wang").await, PushAnswer::Sent);
    let sent = percent_encoding::percent_decode_str(&stand.last_call().2).decode_utf8_lossy().into_owned();
    let receipt =
        sent.split('&').find_map(|field| field.strip_prefix(&format!("StatusCallback={URL}?receipt="))).expect("asked for");
    let stand = stand.restarted();
    let status = "MessageSid=SM1&MessageStatus=undelivered&ErrorCode=30007&From=%2B15550100&To=wang";
    assert_eq!(stand.post_to(&[("receipt", receipt)], status).await, 200);
    assert!(stand.is_undelivered("wang", Undelivered::Content));
    assert_eq!(stand.texts("wang"), [UNSUPPORTED], "a status is not a message");
}

#[tokio::test]
async fn files_are_fetched_and_keep_their_names() {
    let feishu = json!({"message_type": "file", "content": "{\"file_key\":\"k\",\"file_name\":\"订单.csv\"}"});
    let dingtalk = json!({"msgtype": "file", "content": {"downloadCode": "k", "fileName": "订单.csv"}});
    for (profile, members, fetched, name) in [
        ("feishu", feishu, "/im/v1/messages/m1/resources/k?type=file", "订单.csv"),
        ("dingtalk", dingtalk, "/file", "订单.csv"),
        ("telegram", json!({"document": {"file_id": "k", "file_name": "订单.csv"}}), "/file", "订单.csv"),
        ("douyin", json!({"message_type": "user_local_image"}), "/file", "douyin.txt"),
        ("weibo", json!({"type": "image", "data": {"tovfid": 5}}), "&fid=5", "weibo.txt"),
    ] {
        let stand = Stand::new(profile).await;
        let file = format!("{}/file", stand.base);
        stand.responds("/internal", 200, json!({"tenant_access_token": "t"}));
        stand.responds("/accessToken", 200, json!({"accessToken": "t"}));
        stand.responds("/messageFiles/download", 200, json!({"downloadUrl": file}));
        stand.responds("/message/resources/", 200, json!({"data": {"url": file}}));
        stand.responds("/getFile", 200, json!({"result": {"file_path": "file"}}));
        ["/file", "/resources/k", "/msget"].into_iter().for_each(|end| stand.responds(end, 200, "a,b\n"));
        assert_eq!(stand.post(&wrapped(profile, &members)).await, 200, "{profile}");
        crate::contract::wechat::soon(profile, stand.port.until(|| !stand.file_names("wang").is_empty())).await;
        assert_eq!(stand.file_names("wang"), [name], "{profile}");
        let (url, headers, _) = stand.last_call();
        assert!(url.ends_with(fetched), "{profile}: {url}");
        assert_eq!(headers.get("authorization").is_some_and(|token| token == "Bearer t"), profile == "feishu");
    }
}

#[tokio::test]
async fn douyin_allows_six_replies_within_a_day() {
    let stand = Stand::new("douyin").await;
    stand.responds("/msg/", 200, json!({"data": {"error_code": 0}}));
    let said =
        |id: &str, at_s: u64| wrapped("douyin", &json!({"server_message_id": id, "text": "hi", "create_time": at_s * 1_000}));
    stand.post(&said("m1", NOW_S - 86_400)).await;
    assert_eq!(stand.reply("wang").await, PushAnswer::Refused(Undelivered::TooLate));
    stand.post(&said("m2", NOW_S)).await;
    for _ in 0..6 {
        assert_eq!(stand.reply("wang").await, PushAnswer::Sent);
    }
    assert_eq!(stand.reply("wang").await, PushAnswer::Refused(Undelivered::Spent));
}

#[tokio::test]
async fn a_rejected_secret_makes_the_account_fail_until_a_reply_is_sent() {
    let stand = Stand::new("whatsapp").await;
    stand.post(&wrapped("whatsapp", &json!({"text": {"body": "hi"}}))).await;
    for (status, response, is_failing, code) in [
        (400, json!({"error": {"code": 131_026}}), false, "code 131026"),
        (401, json!({"error": {"code": 190}}), true, "HTTP 401, code 190"),
        (200, json!({"messages": [{"id": "wamid.1"}]}), false, "code 190"),
    ] {
        stand.responds("/messages", status, response);
        stand.reply("wang").await;
        let health = stand.health();
        assert_eq!(health.is_failing, is_failing, "{health:?}");
        assert!(health.last_error.as_ref().is_some_and(|(error, _)| error.contains(code)), "{health:?}");
    }
}
