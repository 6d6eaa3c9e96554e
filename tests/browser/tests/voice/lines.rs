//! A line in Settings: its form keeps what it does not show, and its status names dead trunks, phones and refusals.

use super::sip::{sipp, sipp_offer, sipp_request};
use crate::settings::{console, fill};
use crate::support::{AWAKE, pictures, says};
use serde_json::json;
use std::net::UdpSocket;
use tidegate_browser::{Browser, CONFIG, Node, patient};

const LINE: &str = "/v1/tenants/1/resources/voice/hotline";

#[tokio::test(flavor = "multi_thread")]
async fn the_form_changes_only_what_was_edited_and_shows_the_lines_status() {
    let (port, silent) = (tidegate_harness::lease_ports(1), UdpSocket::bind("127.0.0.1:0").expect("a port"));
    let (listen, silent) = (format!("127.0.0.1:{port}"), silent.local_addr().expect("an address"));
    let config = format!("{CONFIG}\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.0/8']\nsip.listen = '{listen}'\n");
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[]).await;
    let carrier = json!({
        "name": "carrier", "server": format!("sip:{silent}"), "addresses": ["127.0.0.2"], "options_s": 1, "timeout_s": 1,
        "identity": "asserted", "codecs": ["g722", "pcma"], "keys": "inband", "send_refer": true,
        "rewrite": { "called_out": [{ "prefix": "+1" }] },
    });
    let settings = json!({
        "numbers": ["+15550100"], "dial": ["+1555*"], "extensions": { "600": "sales" }, "forward_s": 600,
        "trunk": [carrier, { "name": "pbx", "addresses": ["127.0.0.1"] }],
        "speech": { "url": format!("http://{listen}/v1") },
        "menu": { "main": { "say": "Your account?", "tries": 2, "otherwise": { "hang_up": true }, "collect": { "name": "id" } } },
    });
    let created = node.say("PUT", LINE, &json!({ "settings": settings }).to_string()).await;
    assert!(created.get("type").is_none(), "{created}");
    let mut expected = node.ask(LINE).await["settings"].take();

    let browser = Browser::start(1440, 1800, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    browser.run("location.hash = '#/settings/voice/voice/hotline'", vec![]).await;
    for control in ["[data-raise]", "[data-add='/phone']", "[data-switch='/overflow']", "[data-switch='/ice']"] {
        browser.press_when_ready(control).await;
    }
    let fields = [
        ("block", "+1 555 0123"),
        ("menu-main-collect-name", "account"),
        ("overflow-number", "+1 555 0199"),
        ("phone-0-seat", "2"),
        ("phone-0-username", "201"),
        ("phone-0-password_file", "a long enough password"),
        ("ice-urls", "turn:127.0.0.1"),
        ("ice-secret_file", "0123456789abcdef0123456789abcdef"),
    ];
    fill(&browser, &fields).await;
    browser.press_when_ready("#save").await;
    browser.until(&says("[data-peers=phone]", "not registered")).await;
    let saved = node.ask(LINE).await["settings"].take();
    expected["trunk"].as_array_mut().expect("trunks").reverse();
    expected["block"] = json!(["+15550123"]);
    expected["menu"]["main"]["collect"]["name"] = json!("account");
    for (table, pointer, value) in
        [("overflow", "/number", "+15550199"), ("phone", "/0/username", "201"), ("ice", "/urls/0", "turn:127.0.0.1")]
    {
        assert_eq!(saved[table].pointer(pointer), Some(&json!(value)), "{saved}");
        expected[table] = saved[table].clone();
    }
    assert_eq!(saved, expected);

    let invite = sipp_request("INVITE", 1, &sipp_offer(&silent.port().to_string()));
    let scenario = format!("{invite}<recv response=\"100\" optional=\"true\"/><recv response=\"603\"/>");
    let _blocked = sipp(&scenario, &format!("-s 15550100 -m 1 {listen}"));
    browser.until(&says("#refusals", "Blocked caller: 1")).await;
    browser.until(&says("[data-peers=trunk]", "carrier: down")).await;
    for part in ["line-status", "voice-menus"] {
        browser.run(&format!("document.getElementById('{part}').scrollIntoView()"), vec![]).await;
        pictures(&browser, &format!("settings-{part}")).await;
    }
    browser.end().await;
}
