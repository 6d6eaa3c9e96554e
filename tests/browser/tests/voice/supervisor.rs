//! A supervisor joins a call from the Live page, without having opened the inbox.

use super::sip::{Baresip, CALLER, COLLEAGUE, Listener, SUPERVISOR, SippCaller};
use super::{TAP, act, hears, start, with_microphone};
use crate::support::pictures;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_listens_whispers_barges_in_and_leaves() {
    let agent = Baresip::start(COLLEAGUE);
    let node = start("", &format!("[[tenant.voice.phone]]\nseat = 2\naddress = 'sip:agent@127.0.0.1:{}'", agent.port)).await;
    act(&node, 2, json!({ "act": "sign_in" })).await;
    act(&node, 2, json!({ "act": "ready" })).await;
    let caller = SippCaller::call(node.sip(), '1');
    node.say("PUT", "/v1/users/wang", &json!({ "role": "supervisor", "tenant": 1, "seat": "3" }).to_string()).await;
    let invited = node.say("POST", "/v1/users/wang/invitation", "{}").await;
    let body = json!({ "invitation": invited["invitation"], "password": "a long enough password" });
    let session = node.say("POST", "/v1/auth/invitation", &body.to_string()).await;
    let browser = with_microphone(&node, SUPERVISOR, 1440).await;
    browser.go(&format!("{}/console/?lang=en#token={}", node.base(), session["token"].as_str().expect("a token"))).await;
    browser.open_section("live").await;
    browser.run(TAP, vec![]).await;
    browser.press_when_ready("[data-watch]").await;
    let steps: [(&str, &str, &[f32], &[f32]); 4] = [
        ("#listen", "monitor", &[CALLER], &[COLLEAGUE]),
        ("#whisper", "whisper", &[CALLER, SUPERVISOR], &[COLLEAGUE]),
        ("#barge", "barge", &[CALLER, SUPERVISOR], &[COLLEAGUE, SUPERVISOR]),
        ("#whisper", "whisper", &[CALLER, SUPERVISOR], &[COLLEAGUE]),
    ];
    for (button, state, to_agent, to_caller) in steps {
        browser.press_when_ready(&format!("#watch {button}")).await;
        browser.until(&format!("document.querySelector('.phone-dock [data-state={state}]')")).await;
        hears(&browser, CALLER).await;
        hears(&browser, COLLEAGUE).await;
        agent.hears(to_agent);
        caller.audio.hears(to_caller);
    }
    pictures(&browser, "live-call").await;
    browser.press_when_ready("#leave").await;
    browser.until("!document.querySelector('.phone-bar') && peer.connectionState === 'closed'").await;
    agent.hears(&[CALLER]);
    browser.end().await;
}
