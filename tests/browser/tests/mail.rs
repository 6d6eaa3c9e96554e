//! E-mail at the desk: customer → Postfix → Dovecot → node → agent in a browser → Postfix → customer.

#[path = "../../support/mail.rs"]
pub(crate) mod servers;

use crate::support::{AWAKE, CTRL, ENTER, LIVE, desk, pictures, says};
use serde_json::{Value, json};
use servers::MailServers;
use tidegate_browser::{Browser, CONFIG, Node, patient};

const WEI: &str = "wei@customer.example";
const PIXEL: &[u8] = include_bytes!("pixel.png");

fn hex(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(bytes)
}

/// A node with the mailbox, and its best support agent at a ready desk.
async fn start(servers: &MailServers) -> (Node, Browser) {
    let config = format!("{CONFIG}{}", servers.mailbox("signature = '海港小店 Harbour Shop'"));
    let (node, browser) = (Node::with("127.0.0.1:0", &config, &patient(), &[]).await, Browser::start(1440, 900, AWAKE).await);
    desk(&browser, node.base(), node.agent(1)).await;
    browser.press("#ready").await;
    (node, browser)
}

async fn accept(browser: &Browser) {
    browser.until("document.querySelector('.offer .accept:not(:disabled)')").await;
    browser.run("document.querySelector('.offer .accept').click()", vec![]).await;
    browser.until("document.querySelector('#mail-to')").await;
}

fn count(selector: &str, count: usize) -> String {
    format!("document.querySelectorAll({selector:?}).length === {count}")
}

#[tokio::test(flavor = "multi_thread")]
async fn ten_exchanges_keep_one_thread_with_chinese_text_attachments_and_our_signature() {
    let servers = MailServers::start();
    let (node, browser) = start(&servers).await;
    let mut last = Value::Null;
    for round in 1..=10 {
        let (question, answer) = (format!("第 {round} 个问题：包裹到哪里了？"), format!("第 {round} 次回复：今天发货。"));
        let (name, bytes) = (format!("退货单{round}.xlsx"), [b"PK\x03\x04\xff\r\n".as_slice(), &[round as u8]].concat());
        let charset = ["utf-8", "gbk"][round % 2];
        let mut message = json!({ "text": question, "charset": charset, "attachments": { &name: hex(&bytes) } });
        if round == 1 {
            message["headers"] = json!({ "Subject": "订单 SF-1042 还没到", "Cc": "li@customer.example" });
            message["attachments"]["照片.png"] = hex(PIXEL).into();
            servers.send(&message);
            accept(&browser).await;
            browser.until("document.querySelector('.mail canvas')?.dataset.state === 'drawn'").await;
            browser.press("#mail-reply-all").await;
        } else {
            message["answers"] = last["file"].clone();
            servers.send(&message);
        }
        browser.until(&count(".mail:not(.out) h3", round)).await;
        let newest = "[...document.querySelectorAll('.mail:not(.out)')].at(-1)";
        let open = browser.ask(&format!("[...{newest}.querySelectorAll(':scope > .text')].map((one) => one.textContent)")).await;
        assert_eq!(open, json!([question]), "the quote is folded");
        assert_eq!(browser.ask(&format!("[...{newest}.querySelectorAll('.attachment bdi')].at(-1).textContent")).await, name);
        assert_eq!(browser.ask("document.querySelector('#mail-to').value").await, WEI);
        browser.keys("#field", &answer).await;
        browser.keys(".compose input[type=file]", &node.file(&name, &bytes)).await;
        browser.until(&says(".envelope .attachment", &name)).await;
        if round == 2 {
            pictures(&browser, "desk-mail").await;
            browser.reload().await;
            browser.until(&format!("{LIVE} && {}", says(".envelope .attachment", &name))).await;
            assert_eq!(browser.ask("document.querySelector('#field').value").await, answer, "the draft survives a reload");
        }
        browser.keys("#field", &format!("{CTRL}{ENTER}")).await;
        browser.until(&count(".mail.out[data-delivery=sent]", round)).await;
        last = servers.read(WEI, round);
        assert_eq!((&last["dkim"], &last["attachments"]), (&json!(true), &json!({ name: hex(&bytes) })), "{last}");
        let text = last["text"].as_str().expect("text");
        assert!(
            text.starts_with(&answer) && text.contains("海港小店 Harbour Shop") && text.contains(&format!("> {question}")),
            "{text}"
        );
        assert_eq!(last["headers"]["subject"], "Re: 订单 SF-1042 还没到");
    }
    assert_eq!(node.ask("/v1/tenants/1/conversations").await["conversations"].as_array().map(Vec::len), Some(1));
    assert_eq!([WEI, "li@customer.example"].map(|address| servers.received(address).len()), [10, 2], "Li was in Cc once each way");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forward_takes_the_chosen_attachments_and_leaves_the_reply_alone() {
    let servers = MailServers::start();
    let (_node, browser) = start(&servers).await;
    let attachments = json!({ "a.png": hex(PIXEL), "b.png": hex(PIXEL) });
    servers.send(&json!({ "text": "The lamp is broken.", "headers": { "Subject": "Lamp" }, "attachments": attachments }));
    accept(&browser).await;
    browser.keys("#field", "Dear Wei").await;
    browser.press("#mail-forward").await;
    browser.until(&says(".new-mail blockquote", "The lamp is broken.")).await;
    browser.keys("#new-to", "li@customer.example").await;
    browser.keys("#new-text", "Do you have a spare?").await;
    browser.press(".new-mail [data-part='2']").await;
    pictures(&browser, "desk-mail-forward").await;
    browser.press("#new-send").await;
    browser.until(&format!("!document.querySelector('.new-mail') && {}", count(".mail.out[data-delivery=sent]", 1))).await;
    let forward = servers.read("li@customer.example", 1);
    assert_eq!(forward["headers"]["subject"], "Fwd: Lamp");
    assert_eq!(forward["attachments"], json!({ "a.png": hex(PIXEL) }));
    let text = forward["text"].as_str().expect("text");
    assert!(text.starts_with("Do you have a spare?") && text.contains("The lamp is broken."), "{text}");
    let reply = browser.ask("['#field', '#mail-to'].map((one) => document.querySelector(one).value)").await;
    assert_eq!(reply, json!(["Dear Wei", WEI]));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn html_is_inert_and_a_new_mail_that_is_refused_is_reported() {
    let rule = "smtpd_recipient_restrictions = check_recipient_access inline:{ { gone@customer.example = 550 5.1.1 Unknown } }";
    let servers = MailServers::with(&[rule]);
    let (node, browser) = start(&servers).await;
    let html =
        format!("<p onclick=alert(1)>Hello</p><script>window.ran = 1</script><img src='{}/tracker.png'>&lt;i&gt;", node.base());
    let head = format!("From: \"<b>Wei</b>\" <{WEI}>\r\nSubject: <img src=x>\r\nContent-Type: text/html");
    servers.put(1, format!("{head}\r\n\r\n{html}").as_bytes(), false);
    accept(&browser).await;
    browser.until(&format!("{} && {}", says(".mail h3", "<img src=x>"), says(".mail .text", "<i>"))).await;
    let traces = "[window.ran, document.querySelector('.mail :is(img, script, b, i, [onclick])'),
        performance.getEntriesByType('resource').find((one) => one.name.includes('tracker'))].filter(Boolean).length";
    assert_eq!(browser.ask(traces).await, 0);
    for to in ["gone@customer.example", "li@customer.example"] {
        browser.press("#new-mail").await;
        browser.until("document.querySelector('#new-to')?.value === ''").await;
        for (field, text) in [("#new-to", to), ("#new-subject", "您的退款"), ("#new-text", "退款已办理。")] {
            browser.keys(field, text).await;
        }
        pictures(&browser, "desk-new-mail").await;
        browser.press("#new-send").await;
        browser.until(&format!("!document.querySelector('.new-mail') && {}", says(".unsent-mail", "gone@customer.example"))).await;
    }
    assert_eq!(servers.read("li@customer.example", 1)["headers"]["subject"], "您的退款");
    browser.end().await;
}
