//! What each profile makes of its provider's messages and questions.

use crate::kit::rig::{Callback, NOW_S, Rig, feishu_seal, message, secret};
use tidegate_channels::kit::{BUILTIN, MediaType, Refused, Said, Verdict};

#[test]
fn a_message_of_each_provider_is_one_event() {
    for (profile, _) in BUILTIN {
        let rig = Rig::new(profile);
        let verdict = rig.receive(&rig.sign(message(profile)));
        let Ok(Verdict::Taken { events, ignored: 0, .. }) = verdict else { panic!("{profile}: {verdict:?}") };
        let [event] = events.as_slice() else { panic!("{profile}: {events:?}") };
        assert_eq!((event.customer.as_str(), &event.said), ("wang", &Said::Text("你好 & hello".to_owned())), "{profile}");
    }
}

#[track_caller]
fn answered(rig: &Rig, callback: &Callback, expected: &str) {
    match rig.receive(callback) {
        Ok(Verdict::Answered(answer)) => assert_eq!(String::from_utf8_lossy(&answer.body), expected),
        other => panic!("{other:?}"),
    }
}

#[test]
fn questions_about_the_address_are_answered_to_the_provider_alone() {
    let rig = Rig::new("feishu");
    let question =
        |token: &str| Callback::post(feishu_seal(&format!(r#"{{"challenge":"c-1","token":"{token}","type":"url_verification"}}"#)));
    answered(&rig, &question(&secret("verification_token")), r#"{"challenge":"c-1"}"#);
    assert_eq!(rig.receive(&question("guessed")), Err(Refused::Unproved));

    let rig = Rig::new("douyin");
    for body in [
        r#"{"event":"verify_webhook","client_key":"","content":{"challenge":12345}}"#,
        r#"{"event":"verify_webhook","content":"{\"challenge\":12345}"}"#,
    ] {
        answered(&rig, &rig.sign(Callback::post(body)), r#"{"challenge":12345}"#);
        assert_eq!(rig.receive(&Callback::post(body)), Err(Refused::Unproved));
    }

    for profile in ["whatsapp", "messenger"] {
        let rig = Rig::new(profile);
        let question =
            |token: &str| Callback::get(&[("hub.mode", "subscribe"), ("hub.verify_token", token), ("hub.challenge", "1158201444")]);
        answered(&rig, &question(&secret("verify_token")), "1158201444");
        assert_eq!(rig.receive(&question("guessed")), Err(Refused::Unproved));
    }

    let rig = Rig::new("weibo");
    let now_ms = (NOW_S * 1_000).to_string();
    let question = Callback::get(&[("nonce", "57155157"), ("timestamp", &now_ms), ("echostr", "dnPdpTZz85")]);
    answered(&rig, &rig.sign(question.clone()), "dnPdpTZz85");
    assert_eq!(rig.receive(&question), Err(Refused::Unproved));
}

#[test]
fn a_callback_with_several_messages_keeps_their_order_and_leaves_others_alone() {
    let rig = Rig::new("whatsapp");
    let value = |number: &str, messages: &str| {
        format!(r#"{{"field":"messages","value":{{"metadata":{{"phone_number_id":"{number}"}},"messages":[{messages}]}}}}"#)
    };
    let ours = r#"{"from":"a","id":"1","type":"image","image":{"id":"9","caption":"broken"}},{"from":"b","id":"2","type":"text","text":{"body":"hi"}}"#;
    let others = r#"{"from":"c","id":"3","type":"text","text":{"body":"not for us"}}"#;
    let status = r#"{"field":"messages","value":{"metadata":{"phone_number_id":"42"},"statuses":[{"id":"1","status":"read"}]}}"#;
    let body = format!(r#"{{"entry":[{{"changes":[{},{},{status}]}}]}}"#, value("42", ours), value("43", others));
    let Ok(Verdict::Taken { events, ignored, .. }) = rig.receive(&rig.sign(Callback::post(body))) else { panic!("taken") };
    let said: Vec<_> = events.iter().map(|event| (event.id.as_str(), event.said.clone())).collect();
    let media = Said::Media { key: "9".to_owned(), instead: "[图片 image]".to_owned() };
    let text = |text: &str| Said::Text(text.to_owned());
    assert_eq!((said, ignored), (vec![("1", media), ("1#1", text("broken")), ("2", text("hi"))], 2));
}

#[test]
fn alarms_and_orders_enter_by_the_signed_webhook() {
    let rig = Rig::new("signed");
    let said = |body: &str| {
        let callback = Callback::post(body).header("webhook-id", "x").header("webhook-timestamp", &NOW_S.to_string());
        match rig.receive(&rig.sign(callback)) {
            Ok(Verdict::Taken { events, .. }) => events.into_iter().map(|event| (event.customer, event.said)).collect::<Vec<_>>(),
            other => panic!("{other:?}"),
        }
    };
    let text = |who: &str, text: &str| vec![(who.to_owned(), Said::Text(text.to_owned()))];
    assert_eq!(
        said(r#"{"device":"lift-3","alarm":"door blocked","place":"Building 2"}"#),
        text("lift-3", "door blocked (Building 2)")
    );
    assert_eq!(said(r#"{"device":"lift-3","alarm":"door blocked"}"#), text("lift-3", "door blocked"));
    assert_eq!(said(r#"{"customer":"wang-8","order":"2026-1111","state":"paid"}"#), text("wang-8", "[order 2026-1111: paid]"));
    assert_eq!(said(r#"{"customer":"wang-8","left":true}"#), vec![("wang-8".to_owned(), Said::Leave)]);
    assert_eq!(said(r#"{"customer":"wang-8"}"#), text("wang-8", "[不支持的消息 unsupported message]"));
    assert_eq!(said(r#"{"ping":true}"#), vec![], "nothing that a rule reads");
}

#[test]
fn answers_are_what_the_provider_takes_for_a_yes() {
    for (profile, media_type, body) in
        [("twilio", MediaType::Xml, "<Response/>"), ("weibo", MediaType::Text, ""), ("feishu", MediaType::Json, "{}")]
    {
        let rig = Rig::new(profile);
        let Ok(Verdict::Taken { answer, .. }) = rig.receive(&rig.sign(message(profile))) else { panic!("{profile}") };
        assert_eq!((answer.media_type, answer.body.as_slice()), (media_type, body.as_bytes()), "{profile}");
    }
}
