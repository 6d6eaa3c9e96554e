//! Real situations at WeChat and WeCom (`tests/cases`), and the mock platform's other surprises.

use super::support::{Stand, soon};
use crate::contract::cases::case;
use crate::contract::providers::{NOW_S, delivery, heard, official, ports};
use serde_json::{Value, json};
use tidegate_channels::provider::Provider;
use tidegate_channels::wechat::standin::Kind;
use tidegate_channels::wechat::standin::world::Code;
use tidegate_channels::wechat::{Kefu, Official};
use tidegate_model::SeatId;
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, PushAnswer, Undelivered};

impl Stand<Kefu> {
    /// Puts entries where the account pulls them, and waits until it has.
    async fn pulls(&self, entries: &Value) {
        for entry in entries.as_array().expect("a list") {
            self.platform.world().item(entry.clone());
        }
        self.settles().await;
    }
}

fn page(name: &str) -> Value {
    serde_json::from_str::<Value>(&case(name, NOW_S)).expect("JSON")["msg_list"].take()
}

fn text(from: &str, text: &str, at_s: u64) -> Value {
    json!({"msgid": text, "external_userid": from, "send_time": at_s, "origin": 3, "msgtype": "text", "text": {"content": text}})
}

#[tokio::test]
async fn a_first_start_queues_no_history() {
    let stand = Stand::kefu(|_| {}).await;
    for (customer, is_ended) in [("a", true), ("old", false), ("finished", true), ("waiting", false)] {
        let mut world = stand.platform.world();
        world.says(customer, "", NOW_S);
        if is_ended {
            world.end(customer);
        }
    }
    stand.pulls(&page("wecom-first-page.json")).await;
    let others =
        [text("old", "30 hours ago", NOW_S - 108_000), text("finished", "bye", NOW_S - 60), text("waiting", "hi", NOW_S - 60)];
    stand.pulls(&json!(others)).await;
    let all = ["a", "old", "finished", "waiting"].map(|customer| heard(&stand.port, customer));
    assert_eq!(all, [vec![], vec![], vec![], vec!["hi".to_owned()]]);
}

#[tokio::test]
async fn a_message_from_after_the_first_start_is_never_history() {
    let stand = Stand::kefu(|_| {}).await;
    stand.settles().await;
    stand.clocks([108_000; 2]);
    stand.platform.world().says("a", "", NOW_S);
    stand.platform.world().item(text("a", "during an outage", NOW_S + 1));
    assert!(stand.platform.say("a", "now").await);
    stand.hears("a", &["during an outage", "now"]).await;
}

#[tokio::test]
async fn forwarded_history_recalls_and_unknown_types_are_shown() {
    let stand = Stand::kefu(|_| {}).await;
    stand.platform.world().says("a", "", NOW_S);
    stand.pulls(&page("wecom-merged.json")).await;
    let recall = json!({"event_type": "user_recall_msg", "external_userid": "a", "recall_msgid": "x"});
    let entries = json!([
        {"msgid": "r", "send_time": NOW_S, "origin": 4, "msgtype": "event", "event": recall},
        {"msgid": "broken", "send_time": NOW_S, "origin": 3},
        {"msgid": "h", "external_userid": "a", "send_time": NOW_S, "origin": 3, "msgtype": "hologram"},
    ]);
    stand.pulls(&entries).await;
    let expected = [
        "[聊天记录 chat history] 聊天记录\n店员: 答应退 80 元",
        "[客户撤回了一条消息 the customer recalled a message]",
        "[不支持的消息 unsupported message] hologram",
    ];
    assert_eq!(heard(&stand.port, "a"), expected);
}

#[tokio::test]
async fn text_with_the_end_of_a_cdata_section_arrives_as_written() {
    let stand = Stand::official(|_| {}).await;
    assert_eq!(stand.rim.push(&case("wechat-cdata.xml", NOW_S)).await, 200);
    assert_eq!(heard(&stand.port, "x"), ["接口返回 <r><m><![CDATA[签名错误]]></m></r> 怎么办"]);
    assert!(stand.platform.say("y", "a[b[0]]>1").await);
    assert_eq!(heard(&stand.port, "y"), ["a[b[0]]>1"]);
}

#[tokio::test]
async fn two_customers_may_have_one_message_id() {
    let stand = Stand::official(|_| {}).await;
    for sender in ["x", "y", "x"] {
        let push = case("wechat-cdata.xml", NOW_S).replace("<FromUserName>x<", &format!("<FromUserName>{sender}<"));
        assert_eq!((stand.rim.push(&push).await, heard(&stand.port, sender).len()), (200, 1), "{sender}");
    }
}

#[tokio::test]
async fn a_wechat_message_of_an_unknown_type_is_a_placeholder() {
    let stand = Stand::official(|_| {}).await;
    assert_eq!(stand.rim.push(&case("wechat-cdata.xml", NOW_S).replace(">text<", ">hologram<")).await, 200);
    let texts = heard(&stand.port, "x");
    assert!(matches!(&texts[..], [text] if text.starts_with("[不支持的消息 unsupported message] hologram")), "{texts:?}");
}

#[tokio::test]
async fn a_text_file_is_a_file_and_an_error_is_not() {
    let stand = Stand::official(|_| {}).await;
    let send = async |from: &str, media_id: &str| {
        let fields = format!("<MsgType>file</MsgType><Title>log.txt</Title><MediaId>{media_id}</MediaId><MsgId>{from}</MsgId>");
        let push = format!("<xml><FromUserName>{from}</FromUserName><CreateTime>{NOW_S}</CreateTime>{fields}</xml>");
        assert_eq!(stand.rim.push(&push).await, 200);
    };
    for (from, content) in [("short", "E42".to_owned()), ("json", "{\"a\":1}".to_owned()), ("long", "line\n".repeat(40_000))] {
        let media_id = stand.platform.world().upload("text/plain", content.clone().into_bytes());
        send(from, &media_id).await;
        let files = || stand.port.files(stand.conversation(from));
        soon("the file", stand.port.until(|| !files().is_empty())).await;
        assert_eq!((&*files()[0].name, files()[0].bytes), ("log.txt", content.len() as u64));
    }
    send("expired", "no-such-id").await;
    stand.hears("expired", &["[文件 file] log.txt"]).await;
    send("incomplete", "").await;
    stand.hears("incomplete", &["[文件 file]"]).await;
}

#[tokio::test]
async fn rate_limits_are_temporary_at_wecom_and_the_daily_quota_is_final_at_wechat() {
    let wecom = Stand::kefu(|_| {}).await;
    assert!(wecom.platform.say("a", "hi").await);
    wecom.hears("a", &["hi"]).await;
    for code in [45_009, 45_033] {
        wecom.platform.world().refuse_next_reply(Code(code, "limit"));
        assert!(matches!(wecom.answer("a", "hello").await, PushAnswer::Later { .. }), "{code}");
    }
    assert_eq!(wecom.answer("a", "hello").await, PushAnswer::Sent);

    let wechat = Stand::official(|_| {}).await;
    assert!(wechat.platform.say("a", "hi").await);
    wechat.platform.world().refuse_next_reply(Code(45_009, "quota"));
    assert_eq!(wechat.answer("a", "hello").await, PushAnswer::Refused(Undelivered::Account));
    assert!(wechat.account.health().expect("tracked").report().is_failing);
}

#[tokio::test]
async fn only_replies_of_an_ai_agent_carry_the_ai_mark() {
    let (platform, api) = crate::contract::providers::platform(Kind::Official, crate::contract::providers::clock()).await;
    let port = crate::contract::support::Reference::new();
    let account = Official::with_ai_seats(official(&api), ports(&port), vec![SeatId(2)]);
    let rim = crate::contract::providers::rim(account.clone(), ports(&port)).await;
    platform.call_back_at(format!("http://{}/v1/callbacks/contract", rim.address));
    assert!(platform.say("a", "hi").await);
    for (seat, text) in [(1, "person"), (2, "AI")] {
        let reply = Delivery { item: Item::FromSeat { seat: SeatId(seat) }, ..delivery("a", seat, text) };
        assert_eq!(account.send(reply).await, PushAnswer::Sent);
    }
    assert_eq!(platform.world().ai_marked("a"), ["AI"]);
}
