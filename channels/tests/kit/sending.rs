//! Messages as each provider's API wants them, and what its answers mean.

use crate::kit::rig::Rig;
use axum::http::HeaderMap;
use tidegate_channels::kit::{BUILTIN, Means, Outcome, Outgoing};

fn outgoing<'a>(text: &'a str, kept: &'a [(String, String)]) -> Outgoing<'a> {
    Outgoing { customer: "wang", kept, text, id: "7-2a", token: "t-1" }
}

fn kept() -> Vec<(String, String)> {
    ["chat", "conversation", "message"].map(|name| (name.to_owned(), format!("{name}-1"))).into()
}

#[test]
fn each_call_has_the_form_that_its_provider_documents() {
    let text = "你好 \"wang\"\n& bye";
    for (profile, url, has, body) in [
        (
            "feishu",
            "http://provider.example/im/v1/messages?receive_id_type=chat_id",
            ("Authorization", "Bearer t-1"),
            r#"{"content":"{\"text\":\"你好 \\\"wang\\\"\\n& bye\"}","msg_type":"text","receive_id":"chat-1","uuid":"7-2a"}"#,
        ),
        (
            "dingtalk",
            "http://provider.example/robot/oToMessages/batchSend",
            ("x-acs-dingtalk-access-token", "t-1"),
            r#"{"msgKey":"sampleText","msgParam":"{\"content\":\"你好 \\\"wang\\\"\\n& bye\"}","robotCode":"42","userIds":["wang"]}"#,
        ),
        (
            "douyin",
            "http://provider.example/im/send/msg/?open_id=42",
            ("access-token", "access_token-of-the-tests"),
            r#"{"content":{"msg_type":1,"text":{"text":"你好 \"wang\"\n& bye"}},"conversation_id":"conversation-1","msg_id":"message-1","to_user_id":"wang"}"#,
        ),
        (
            "weibo",
            "http://provider.example/messages/reply.json",
            ("content-type", "application/x-www-form-urlencoded"),
            "access_token=access_token-of-the-tests&data=%7B%22text%22%3A%22%E4%BD%A0%E5%A5%BD%20%5C%22wang%5C%22%5Cn%26%20bye%22%7D&receiver_id=wang&type=text",
        ),
        (
            "whatsapp",
            "http://provider.example/42/messages",
            ("Authorization", "Bearer access_token-of-the-tests"),
            r#"{"messaging_product":"whatsapp","recipient_type":"individual","text":{"body":"你好 \"wang\"\n& bye"},"to":"wang","type":"text"}"#,
        ),
        (
            "telegram",
            "http://provider.example/botbot_token-of-the-tests/sendMessage",
            ("content-type", "application/json; charset=utf-8"),
            r#"{"chat_id":"wang","text":"你好 \"wang\"\n& bye"}"#,
        ),
        (
            "twilio",
            "http://provider.example/Accounts/42/Messages.json",
            ("authorization", "Basic NDI6YXV0aF90b2tlbi1vZi10aGUtdGVzdHM="),
            "Body=%E4%BD%A0%E5%A5%BD%20%22wang%22%0A%26%20bye&From=42&To=wang",
        ),
    ] {
        let call = Rig::new(profile).machine.call(&outgoing(text, &kept())).expect("a call");
        let body = body.replace('\n', "\\n");
        assert_eq!((call.method, call.url.as_str()), ("POST", url), "{profile}");
        assert_eq!(String::from_utf8_lossy(&call.body), body, "{profile}");
        assert!(call.headers.iter().any(|(name, value)| (name.as_str(), value.as_str()) == has), "{profile}: {:?}", call.headers);
        assert!(!format!("{call:?}").contains("of-the-tests"), "{profile}: a call prints no secret");
    }
    assert_eq!(Rig::new("feishu").machine.call(&outgoing("a", &[])), None, "nothing is known of the chat");
}

#[test]
fn answers_mean_what_the_profile_says() {
    let not = |means, after_ms| Outcome::Not { means, after_ms };
    for (profile, status, body, expected) in [
        ("feishu", 200, r#"{"code":0,"msg":"success"}"#, Outcome::Sent),
        ("feishu", 400, r#"{"code":99991663,"msg":"token"}"#, not(Means::Token, 0)),
        ("feishu", 400, r#"{"code":230001}"#, not(Means::Refused, 0)),
        ("dingtalk", 200, r#"{"processQueryKey":"k","invalidStaffIdList":[],"flowControlledStaffIdList":[]}"#, Outcome::Sent),
        ("dingtalk", 200, r#"{"processQueryKey":"k","invalidStaffIdList":["wang"]}"#, not(Means::Recipient, 0)),
        ("whatsapp", 200, r#"{"messages":[{"id":"wamid.1"}]}"#, Outcome::Sent),
        ("whatsapp", 400, r#"{"error":{"code":131047}}"#, not(Means::TooLate, 0)),
        ("whatsapp", 429, r#"{"error":{"code":130429}}"#, not(Means::Busy, 0)),
        ("telegram", 200, r#"{"ok":true,"result":{}}"#, Outcome::Sent),
        ("telegram", 429, r#"{"ok":false,"error_code":429,"parameters":{"retry_after":7}}"#, not(Means::Busy, 7_000)),
        ("telegram", 403, r#"{"ok":false,"error_code":403}"#, not(Means::Recipient, 0)),
        ("twilio", 201, r#"{"sid":"SM1"}"#, Outcome::Sent),
        ("twilio", 400, r#"{"code":21610}"#, not(Means::Recipient, 0)),
        ("weibo", 200, r#"{"result":true}"#, Outcome::Sent),
        ("signed", 204, "", Outcome::Sent),
        // What no profile names: a no is a no, a broken machine is a riddle.
        ("signed", 422, "<html>", not(Means::Refused, 0)),
        ("signed", 503, "", not(Means::Busy, 3_000)),
        ("signed", 500, "", Outcome::Unknown),
        ("signed", 302, "", not(Means::Refused, 0)),
    ] {
        let mut headers = HeaderMap::new();
        if status == 503 {
            headers.insert("retry-after", "3".parse().expect("a value"));
        }
        let outcome = Rig::new(profile).machine.judge(status, &headers, body.as_bytes());
        assert_eq!(outcome, expected, "{profile} {status} {body}");
    }
}

#[test]
fn a_token_is_fetched_where_one_is_needed() {
    let headers = HeaderMap::new();
    for (name, _) in BUILTIN {
        let machine = Rig::new(name).machine;
        assert_eq!(machine.token_call().is_some(), ["feishu", "dingtalk"].contains(name), "{name}");
    }
    let feishu = Rig::new("feishu").machine;
    let call = feishu.token_call().expect("a call");
    assert_eq!(String::from_utf8_lossy(&call.body), r#"{"app_id":"42","app_secret":"app_secret-of-the-tests"}"#);
    let token = |status, body: &str| feishu.token(status, &headers, body.as_bytes());
    assert_eq!(token(200, r#"{"code":0,"tenant_access_token":"t-9","expire":5400}"#), Some(("t-9".to_owned(), 5_400)));
    assert_eq!(token(200, r#"{"tenant_access_token":"t-9"}"#), Some(("t-9".to_owned(), 7_200)));
    assert_eq!(token(200, r#"{"code":10014,"msg":"app secret invalid"}"#), None);
    assert_eq!(token(500, r#"{"tenant_access_token":"t-9"}"#), None);
}

#[test]
fn files_are_fetched_where_the_profile_says_and_nowhere_else() {
    let telegram = Rig::new("telegram").machine;
    let url = |step, media, next| telegram.media_call(step, media, next, "").map(|call| call.url);
    assert_eq!(telegram.media_steps(), 2);
    assert_eq!(url(0, "a/b", "").as_deref(), Some("http://provider.example/botbot_token-of-the-tests/getFile?file_id=a%2Fb"));
    let answer = br#"{"ok":true,"result":{"file_path":"photos/1.jpg"}}"#;
    let next = telegram.media_next(0, 200, &HeaderMap::new(), answer);
    assert_eq!(next.as_deref(), Some("photos/1.jpg"));
    assert_eq!(url(1, "a", "photos/1.jpg").as_deref(), Some("http://provider.example/file/botbot_token-of-the-tests/photos/1.jpg"));

    let messenger = Rig::new("messenger").machine;
    assert!(messenger.media_call(0, "https://scontent.xx.fbcdn.net/v/1.jpg?a=b", "", "").is_some());
    for url in
        ["http://169.254.169.254/latest", "https://fbcdn.net.evil.example/", "https://evilfbcdn.net/", "file:///etc/passwd", ""]
    {
        assert_eq!(messenger.media_call(0, url, "", ""), None, "{url}");
    }
}
