//! What the desk says beside calls: a campaign's call that rings, and a caller's waiting callback.

use super::sip::SippCaller;
use super::{IN_CALL, accept, ready_desk, start};
use serde_json::json;
use std::net::UdpSocket;

#[tokio::test(flavor = "multi_thread")]
async fn the_desk_cancels_a_callback_and_shows_a_campaigns_ringing_call() {
    let silent_carrier = UdpSocket::bind("127.0.0.1:0").expect("a port");
    let server = format!("server = 'sip:{}'", silent_carrier.local_addr().expect("an address"));
    let node = start("queue = 'sales'\ncallback_key = '1'\ndial = ['+1*']", &server).await;
    SippCaller::call(node.sip(), '1').ends_well();
    let browser = ready_desk(&node).await;
    accept(&browser).await;
    browser.until("document.querySelector('.call[data-state=ringing]')").await;
    browser.press("#call-hang-up").await;
    browser.press_when_ready(".wrapup button").await;

    let caller = SippCaller::call(node.sip(), '5');
    accept(&browser).await;
    browser.until(IN_CALL).await;
    browser.press_when_ready("#cancel-callback").await;
    browser.until("!document.querySelector('#cancel-callback')").await;
    let open = node.ask("/v1/tenants/1/contacts").await;
    assert_eq!(open["contacts"].as_array().map(Vec::len), Some(1), "{open}");
    browser.press("#call-hang-up").await;
    caller.ends_well();
    browser.press_when_ready(".wrapup button").await;

    let rules = json!({ "hours": { "mon-sun": "00:00-24:00" }, "ring_s": 60 });
    let settings = json!({ "name": "May", "account": "hotline", "queue": "sales", "mode": "progressive", "rules": rules });
    let rows = json!({ "rows": [{ "addresses": ["+12125550101"] }] });
    for (path, body) in [("campaigns", settings), ("campaigns/1/rows", rows), ("campaigns/1/start", json!({}))] {
        let answer = node.say("POST", &format!("/v1/tenants/1/{path}"), &body.to_string()).await;
        assert!(answer.get("type").is_none(), "{path}: {answer}");
    }
    browser.until("document.querySelector('.phone-dialling')").await;
    crate::support::pictures(&browser, "campaign-dialling").await;
    super::act(&node, 1, json!({ "act": "pause", "reason": "break" })).await;
    browser.until("!document.querySelector('.phone-dialling')").await;
    browser.end().await;
}
