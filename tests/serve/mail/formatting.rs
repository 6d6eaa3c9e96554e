//! HTML in both directions, and signatures.

use super::{Shop, WEI, letter, local, text};
use crate::serve::talk::soon;
use crate::support::mail::MailServers;
use serde_json::json;

/// The first bytes of a PNG file.
const PICTURE: &str = "iVBORw0KGgoAAAANSUhEUg==";

#[tokio::test(flavor = "multi_thread")]
async fn tables_and_pictures_stay_in_place_at_the_desk_and_in_a_forward() {
    let shop = Shop::open(&local(""));
    let parts = format!(
        "--r\nContent-Type: multipart/alternative; boundary=a\n\n--a\n\nLamp 2\n--a\nContent-Type: text/html\n\n\
         <table onclick=a()><tr><td>Lamp<td>2</table><img src=cid:photo><img src=cid:page><img src=https://t.example/a><script>a()</script>\n--a--\n\
         --r\nContent-Type: image/png\nContent-ID: <page>\n\n<svg onload=a()>\n\
         --r\nContent-Type: image/png\nContent-ID: <photo>\nContent-Transfer-Encoding: base64\n\n{PICTURE}\n--r--"
    );
    shop.post(&letter(WEI, "a", &["Content-Type: multipart/related; boundary=r"], &parts));
    let agent = shop.serve().await;
    let conversation = &agent.claim.conversation;
    let shown = shop.view(conversation, &shop.last_mail(conversation));
    let html = |part: u32| format!("<table><tr><td>Lamp</td><td>2</td></tr></table><img data-part=\"{part}\" alt=\"\">");
    assert_eq!(shown["html"], format!("<div>{}</div>", html(2)));
    let is_inline = [0, 1].map(|at| &shown["attachments"][at]["is_inline"]);
    assert_eq!(json!([shown["pictures_left_out"], is_inline, shown["parts"][0]["text"]]), json!([2, [false, true], "Lamp 2"]));

    let forward = shop.view(conversation, &shop.reply(&agent, &json!({ "to": ["depot@supplier.example"], "forward": true })));
    assert!(text(&forward["html"]).contains(&html(1)), "{forward}");
    assert_eq!(forward["attachments"].as_array().map(Vec::len), Some(2));
    assert!(!shop.sent(1)[0].contains("t.example/a"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_has_formatting_a_picture_and_the_agents_signature() {
    let servers = MailServers::start();
    let shop = Shop::open(&servers.mailbox("signature = 'Harbour Shop'\nagent_signature = '{agent} at Harbour Shop'"));
    servers.put(1, letter(WEI, "a", &[], "Hello").as_bytes(), false);
    let mut agent = shop.serve().await;
    assert_eq!(shop.desk("Chen", "GET", "mailboxes", &json!(null)).json()["mailboxes"][0]["signature"], "Chen at Harbour Shop");
    let picture = json!({ "name": "map.png", "media_type": "image/png", "base64": PICTURE, "content_id": "map" });
    let html = "<p onclick=a()>It ships <b>today</b>.<img src='cid:map'><script>a()</script>";
    shop.reply(&agent, &json!({ "text": "", "html": html, "attachments": [picture] }));
    let got = servers.read(WEI, 1);
    let expected = "<div><p>It ships <b>today</b>.<img src=\"cid:picture-0@tidegate.invalid\" alt=\"\"></p>";
    assert!(text(&got["html"]).starts_with(expected) && text(&got["html"]).contains("Chen at Harbour Shop"), "{got}");
    assert!(text(&got["text"]).replace('\r', "").starts_with("It ships today.\n\n-- \nChen at Harbour Shop"), "{got}");
    assert_eq!(got["dkim"], true);
    assert!(std::fs::read_to_string(text(&got["file"])).expect("read").contains("Content-ID: <picture-0@tidegate.invalid>"));

    shop.reply(&agent, &json!({ "signature": "<陈>" }));
    let got = servers.read(WEI, 2);
    assert!(text(&got["html"]).contains("&lt;陈&gt;") && !text(&got["text"]).contains("Harbour"), "{got}");
    soon("a plain reply", agent.desk.send_text(&agent.claim.claim, "Goodbye.")).await;
    assert!(text(&servers.read(WEI, 3)["text"]).contains("Chen at Harbour Shop"));
}
