//! Consulting an outside number and transferring to it, from the desk.

use super::sip::{AGENT, Audio, CALLER, COLLEAGUE, Listener, SippCaller, write_wav};
use super::{IN_CALL, accept, hears, ready_desk, start};
use crate::controls::shop::answer_calls;
use crate::support::{CTRL, ENTER, pictures, says};
use std::sync::Arc;
use tidegate_browser::Browser;
use tokio::net::UdpSocket;

async fn dial(browser: &Browser, number: &str, button: &str) {
    browser.keys("#outside-dialog [name=number]", &format!("{CTRL}a\u{e000}{number}")).await;
    browser.press_when_ready(button).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_consults_swaps_merges_cancels_and_transfers() {
    let (carrier, dir) = (UdpSocket::bind("127.0.0.1:0").await.expect("a port"), tempfile::tempdir().expect("a directory"));
    let (expert, prompt) = (Arc::new(Audio::new(COLLEAGUE)), dir.path().join("menu.wav"));
    write_wav(&prompt, &[0; 8_000]);
    // The line has a speech service, which nothing here asks.
    let tables = format!(
        "server = 'sip:{}'\n[tenant.voice.menu.main]\nprompt = {prompt:?}\ntimeout_s = 60\n\
         collect = {{ name = 'branch', max = 1, then.queue = 'sales' }}\n\
         [tenant.voice.speech]\nurl = 'http://127.0.0.1:{}/v1'\ntranscribe_calls = false",
        carrier.local_addr().expect("an address"),
        tidegate_harness::lease_ports(1)
    );
    tokio::spawn(answer_calls(carrier, Some(Arc::clone(&expert))));
    let node = start("dial = ['+1555*']", &tables).await;
    let caller = SippCaller::call(node.sip(), '7');
    let browser = ready_desk(&node).await;
    let press = async |button: &str, state: &str| {
        browser.press_when_ready(button).await;
        browser.until(&format!("(document.querySelector('.call [data-outside]')?.dataset.outside ?? '') === '{state}'")).await;
    };
    accept(&browser).await;
    browser.until(&format!("{IN_CALL} && {}", says(".log", "branch: 7"))).await;
    browser.keys("#field", &format!("One moment{ENTER}")).await;
    browser.until(&says("body", "a caller cannot read text")).await;
    browser.keys("#field", &format!("{CTRL}a\u{e000}\u{e003}")).await;

    browser.press_when_ready("#call-outside").await;
    dial(&browser, "+19005550142", "#outside-consult").await;
    browser.until(&says("#outside-dialog", "may not be dialled")).await;
    pictures(&browser, "desk-outside-dialog").await;
    dial(&browser, "+1 555 0142", "#outside-consult").await;
    expert.hears(&[AGENT]);
    hears(&browser, COLLEAGUE).await;
    caller.audio.hears_music();
    pictures(&browser, "desk-outside").await;
    browser.reload().await;
    press("#call-swap", "held").await;
    caller.audio.hears(&[AGENT]);
    press("#call-merge", "merged").await;
    caller.audio.hears(&[AGENT, COLLEAGUE]);
    press("#call-cancel-outside", "").await;
    caller.audio.hears(&[AGENT]);

    browser.press_when_ready("#call-outside").await;
    dial(&browser, "+15550143", "#outside-consult").await;
    expert.hears(&[AGENT]);
    press("#call-transfer", "").await;
    caller.audio.hears(&[COLLEAGUE]);
    expert.hears(&[CALLER]);
    browser.until(&says(".log", "Call forwarded to +15550143")).await;
    browser.press_when_ready(".wrapup button").await;

    let second = SippCaller::call(node.sip(), '8');
    accept(&browser).await;
    browser.until(IN_CALL).await;
    browser.press_when_ready("#transfer").await;
    browser.press("#to-outside").await;
    dial(&browser, "+15550144", "#outside-transfer").await;
    second.audio.hears(&[COLLEAGUE]);
    browser.until("document.querySelector('.wrapup')").await;
    browser.end().await;
}
