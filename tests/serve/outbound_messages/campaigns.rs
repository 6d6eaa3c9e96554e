//! Campaigns by SMS, WhatsApp and WeChat: what the provider gets, the rows' results, opt-outs and replies.

use super::Admin;
use super::mock::{Mock, callback, now_s, site, sms, whatsapp};
use crate::serve::configured::Site;
use crate::serve::talk::{desk_items, take};
use crate::serve::wechat::{Platform, SECRETS, account};
use crate::support::mail::eventually;
use crate::support::node::Node;
use serde_json::{Value, json};
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::{Keyword, MessageKind, fill_placeholders};

/// The only contact goes to an agent, whose desk gets the campaign's message, and who records an opt-out. Gives its conversation.
async fn take_reply(node: &Node, wording: &str) -> String {
    let admin = Admin(node, Site::ADMIN);
    let mut desk = node.desk("Lin").await;
    let conversation = take(&mut desk).await.conversation;
    assert_eq!(desk_items(&mut desk, 1).await[0].kind, "campaign");
    assert!(admin.notes(&conversation).contains(wording), "{}", admin.notes(&conversation));
    assert_eq!(admin.list("contacts", "contacts").len(), 1, "keywords and reports need no agent");
    let agents = node.line["agents"].as_array().expect("agents");
    let [own, other] = [true, false].map(|is_own| {
        Admin(node, agents.iter().find(|it| (it["name"] == "Lin") == is_own).and_then(|it| it["token"].as_str()).expect("a token"))
    });
    let path = format!("campaign-replies/{conversation}");
    assert_eq!(other.ask("POST", &format!("{path}/opt-out"), &Value::Null).status, 404);
    assert_eq!(own.ask("POST", &format!("{path}/opt-out"), &Value::Null).status, 204);
    let recipient = own.ok("GET", &path, &Value::Null);
    assert!(recipient["name"].is_string() && admin.is_listed(recipient["address"].as_str().expect("an address")), "{recipient}");
    conversation
}

#[test]
fn placeholders_are_filled_once_and_keywords_are_whole_replies() {
    let attributes = std::collections::BTreeMap::from([("姓名".to_owned(), "{b}".to_owned()), ("B".to_owned(), "x".to_owned())]);
    let filled = fill_placeholders("{姓名} {b} {{b}} {c|none}{c|} {} {", &attributes, str::to_owned);
    assert_eq!(filled, Ok("{b} x {b} none {} {".to_owned()));
    for text in [" Stop. ", "STOP ALL", "opt-out", "ＴＤ", "退订！"] {
        assert_eq!(Keyword::of(text, MessageKind::Sms), Some(Keyword::Stop), "{text}");
    }
    for text in ["Which bus stop?", "cancel", "yes", "怎么退订酒店"] {
        assert_eq!(Keyword::of(text, MessageKind::WhatsApp), None, "{text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn sms_rows_follow_the_provider_and_the_customers_keywords() {
    let mock = Mock::start(|call, earlier| match call.field("To").chars().last() {
        Some('2') if earlier.iter().all(|other| other.field("To") != call.field("To")) => (429, json!({"code": 20429})),
        Some('3') => (400, json!({"code": 21610})),
        Some('4') => (400, json!({"code": 21614})),
        Some('5') => (500, json!({})),
        _ => (201, json!({"sid": format!("SM{}", earlier.len())})),
    })
    .await;
    let site = site(&mock.account("twilio", 30));
    let (node, to) = (site.start(), [0, 1, 2, 3, 4, 5, 6].map(|last| format!("+1212555010{last}")));
    let rows: Vec<_> = to.iter().map(String::as_str).zip(["A&To=1 {name}", "B", "C", "D", "E", "F", ""]).collect();
    let (admin, message) = (Admin(&node, Site::ADMIN), json!({"text": "Hi {name}"}));
    let long = json!({"name": "Long", "channel": "sms", "account": "twilio", "message": {"text": "x".repeat(1_601)}});
    assert_eq!(admin.ask("POST", "campaigns", &long).json()["field"], "/message/text");
    let campaign = admin.start(("sms", "twilio"), &message, &rows);
    admin.await_results(&campaign, &["sent", "sent", "sent", "opted_out", "invalid", "lost", "invalid"]);
    assert_eq!(mock.calls(&to[0][1..])[0].field("Body"), "Hi A&To=1 {name}");
    node.kill();

    let node = site.start();
    let (admin, status_url) = (Admin(&node, Site::ADMIN), mock.calls(&to[1][1..])[0].field("StatusCallback"));
    let report = "MessageSid=SM1&From=42&To=%2B12125550101&MessageStatus=undelivered&ErrorCode=30006";
    callback(&node, "twilio", status_url.split_once('?').expect("a receipt").1, report);
    sms(&node, &to[2], "Stop");
    assert!(admin.is_listed(&to[2]) && admin.is_listed(&to[3]));
    admin.await_results(&campaign, &["sent", "invalid", "opted_out", "opted_out", "invalid", "lost", "invalid"]);
    admin.await_results(&admin.start(("sms", "twilio"), &message, &rows[2..3]), &["do_not_call"]);
    assert_eq!(to.each_ref().map(|to| mock.calls(&to[1..]).len()), [1, 1, 2, 1, 1, 1, 0]);
    sms(&node, &to[2], "START");
    assert!(!admin.is_listed(&to[2]));
    callback(&node, "twilio", "", "MessageSid=SM8&From=%2B12125550102&To=42&Body=STOP&OptOutType=STOP");
    node.kill();

    let node = site.start();
    let admin = Admin(&node, Site::ADMIN);
    sms(&node, &to[2], "START");
    assert!(admin.is_listed(&to[2]), "a repeated callback does not undo a later STOP");
    sms(&node, &to[2], "UNSTOP");
    assert!(!admin.is_listed(&to[2]));
    // This opts out too, but the customer may mean their order.
    sms(&node, &to[0], "Cancel");
    let conversation = take_reply(&node, "Hi A&To=1").await;
    admin.ok("POST", "customers/tel:%2B12125550100/erase", &json!({}));
    assert!(admin.notes(&conversation).is_empty() && admin.is_listed(&to[0]));
    callback(&node, "twilio", "", "MessageSid=SM9&From=%2B12125550101&To=42&Body=Baja&OptOutType=STOP");
    assert!(admin.is_listed(&to[1]), "the provider's own keywords count");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn whatsapp_gets_templates_and_its_reports_count() {
    let mock = Mock::start(|call, _| {
        if call.json()["template"]["name"] != "due" {
            return (404, json!({"error": {"code": 132001}}));
        }
        let id = call.json()["to"].as_str().unwrap_or_default().replace("+52", "521").replace('+', "");
        (200, json!({"contacts": [{"wa_id": id}], "messages": [{"id": id}]}))
    })
    .await;
    let site = site(&mock.account("whatsapp", 30));
    let node = site.start();
    let (admin, rows) =
        (Admin(&node, Site::ADMIN), [("+12125550100", "Ann    Lee"), ("+12125550101", "B"), ("+525512345678", "C")]);
    let parameters =
        json!({"1": "{name}", "button.0": "{path|bill/7}", "header.document": "https://shop.example/{file|A&B #0}.pdf"});
    let message = json!({"template": "due", "language": "en_US", "parameters": parameters});
    let campaign = admin.start(("whatsapp", "whatsapp"), &message, &rows);
    admin.await_results(&campaign, &["sent"; 3]);
    let document = json!({"link": "https://shop.example/A%26B%20%230.pdf", "filename": "A&B #0.pdf"});
    let components = json!([
        {"type": "header", "parameters": [{"type": "document", "document": document}]},
        {"type": "body", "parameters": [{"type": "text", "text": "Ann Lee"}]},
        {"type": "button", "sub_type": "url", "index": "0", "parameters": [{"type": "text", "text": "bill/7"}]},
    ]);
    assert_eq!(
        mock.calls(rows[0].0)[0].json()["template"],
        json!({"name": "due", "language": {"code": "en_US"}, "components": components})
    );
    let push = |list: &str, item: Value| callback(&node, "whatsapp", "", &whatsapp(list, &item).to_string());
    let mut status = json!({"id": "1", "status": "failed", "recipient_id": "12125550101", "errors": [{"code": 131049}]});
    status["biz_opaque_callback_data"] = mock.calls(rows[1].0)[0].json()["biz_opaque_callback_data"].take();
    push("statuses", status);
    admin.await_results(&campaign, &["sent", "failed", "sent"]);
    let now = now_s();
    // The last one is a repeated callback.
    for (value, age_s, is_listed) in [("stop", 2, true), ("resume", 1, false), ("stop", 0, true), ("resume", 1, true)] {
        push("user_preferences", json!({"wa_id": "5215512345678", "value": value, "timestamp": now - age_s}));
        assert_eq!(admin.is_listed(rows[2].0), is_listed, "{value}");
    }
    push("messages", json!({"from": "12125550100", "id": "m", "type": "text", "text": {"body": "How much?"}}));
    take_reply(&node, "due\n1: Ann Lee").await;

    let wrong = admin.start(("whatsapp", "whatsapp"), &json!({"template": "typo", "language": "en"}), &rows[1..2]);
    let held = eventually("the cause", || {
        Some(admin.ok("GET", &wrong, &Value::Null)).filter(|all| all["live"].to_string().contains("132001"))
    });
    assert_eq!(held["counts"]["pending"], 1, "a wrong template uses up no row: {held}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn wechat_gets_template_messages_and_its_reports_count() {
    let mock = Mock::start(|call, _| match call.json()["touser"].as_str() {
        None => (200, json!({"access_token": "t", "expires_in": 7200})),
        Some("oRefuses_0123456789abcdefghi") => (200, json!({"errcode": 43101})),
        Some("oStranger_0123456789abcdefgh") => (200, json!({"errcode": 43004})),
        Some(_) => (200, json!({"errcode": 0, "msgid": 3_000_000_000_000_000_001_u64})),
    })
    .await;
    let site = site(&account(&Platform::at(&mock.url)));
    let (node, long) = (site.start(), "长".repeat(21));
    let rows = [
        ("oWangWei_0123456789abcdefghi", "王&伟"),
        ("oFailsLater_0123456789abcdef", long.as_str()),
        ("oRefuses_0123456789abcdefghi", "C"),
        ("oStranger_0123456789abcdefgh", "D"),
        ("oWritesTd_0123456789abcdefgh", "E"),
    ];
    let message = json!({"template": "T1", "parameters": {"thing1": "{name}"}, "link": "https://shop.example/?n={name}"});
    let admin = Admin(&node, Site::ADMIN);
    let campaign = admin.start(("wechat", "service"), &message, &rows);
    admin.await_results(&campaign, &["sent", "sent", "opted_out", "invalid", "sent"]);
    let first = mock.calls("oWangWei_0123456789abcdefghi").remove(0);
    assert_eq!(first.path, "/cgi-bin/message/template/send?access_token=t");
    assert_eq!(first.json()["url"], "https://shop.example/?n=%E7%8E%8B%26%E4%BC%9F");
    assert_eq!(mock.calls("oFailsLater_0123456789abcdef")[0].json()["data"], json!({"thing1": {"value": "长".repeat(19) + "…"}}));
    let push = |from: &str, fields: &str| {
        let ((token, key), now) = (SECRETS[1].1.trim().split_once(' ').expect("two words"), now_s().to_string());
        let key = Key::new(token, key, "wxstandin000000000").expect("a key");
        let plain = format!("<xml><FromUserName>{from}</FromUserName><CreateTime>{now}</CreateTime>{fields}</xml>");
        let sealed = key.seal([7; 16], &now, "1", plain.as_bytes());
        let query = format!(
            "timestamp={now}&nonce=1&encrypt_type=aes&signature={}&msg_signature={}",
            key.sign(&now, "1"),
            sealed.signature
        );
        let body = format!("<xml><Encrypt>{}</Encrypt></xml>", sealed.encrypt);
        assert_eq!(node.admin_request("POST", &format!("/v1/callbacks/service?{query}"), "", "text/xml", &body).status, 200);
    };
    let report = "<MsgType>event</MsgType><Event>TEMPLATESENDJOBFINISH</Event><MsgID>3000000000000000001</MsgID>";
    push("oWangWei_0123456789abcdefghi", &format!("{report}<Status>success</Status>"));
    push("oFailsLater_0123456789abcdef", &format!("{report}<Status>failed: system failed</Status>"));
    push("oWritesTd_0123456789abcdefgh", "<MsgType>text</MsgType><MsgId>1</MsgId><Content>td</Content>");
    admin.await_results(&campaign, &["sent", "failed", "opted_out", "invalid", "opted_out"]);
    assert_eq!(rows.map(|(to, _)| admin.is_listed(to)), [false, false, true, false, true]);
    push("oWangWei_0123456789abcdefghi", "<MsgType>text</MsgType><MsgId>2</MsgId><Content>几点？</Content>");
    take_reply(&node, "thing1: 王&伟").await;
}

mod nightly {
    use super::super::mock::{SECRET, callback_status};
    use super::*;
    use crate::serve::cluster::stand::Stand;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stop_by_sms_is_refused_without_a_majority_and_counts_when_repeated() {
        let mock = Mock::start(|_, _| (201, json!({}))).await;
        let mut stand = Stand::with(&mock.account("twilio", 30), &[("provider.secret", SECRET)]);
        let leader = stand.leader();
        let (others, left) = ([leader, (leader + 1) % 3], (leader + 2) % 3);
        others.iter().for_each(|at| stand.kill(*at));
        let stop =
            |stand: &Stand| callback_status(stand.node(left), "twilio", "", "MessageSid=1&From=%2B12125550100&To=42&Body=STOP");
        assert_eq!(stop(&stand), 503);
        others.iter().for_each(|at| stand.restart(*at));
        eventually("the repeat", || (stop(&stand) == 200).then_some(()));
        let check = || stand.ask(left, "POST", "/v1/tenants/1/do-not-call/check", &json!({"address": "+12125550100"}));
        eventually("the entry", || (check().json()["listed"] == true).then_some(()));
    }
}
