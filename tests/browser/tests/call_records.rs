//! The Calls page: a call is traced, found, opened and exported.

use crate::support::{AWAKE, pictures, says};
use crate::voice::sip::{sipp, sipp_offer, sipp_request, until};
use tidegate_browser::{Browser, CONFIG, Node, patient};

const LINE: &str = "\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['+15550100']\nsip.listen = '127.0.0.1:0'\n\
                    [[tenant.voice.trunk]]\naddresses = ['127.0.0.1']\n";
const KEEP_FILES: &str =
    "window.saved = []; URL.createObjectURL = (blob) => (saved.push(blob), '#'); HTMLAnchorElement.prototype.click = () => {}";
const ESCAPE: &str = "\u{e00c}";

#[tokio::test(flavor = "multi_thread")]
async fn an_administrator_traces_a_call_and_finds_its_record() {
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}{LINE}"), &patient(), &[]).await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    browser.go(&format!("{}/console/#token={}", node.base(), node.admin())).await;
    for control in ["[data-section=conversations]", "[data-tab=calls]", "#open-trace", "#trace-start"] {
        browser.press(control).await;
    }
    browser.until(&says("#trace-state", "hotline")).await;
    let scenario = [
        &sipp_request("INVITE", 1, &sipp_offer("[media_port]")),
        "<recv response=\"100\" optional=\"true\"/><recv response=\"200\" rrs=\"true\"/>",
        &sipp_request("ACK", 1, ""),
        &sipp_request("BYE", 2, ""),
        "<recv response=\"200\"/>",
    ];
    let mut caller = sipp(&scenario.concat(), &format!("-s 15550100 -m 1 {}", node.sip()));
    assert!(until("SIPp's end", || caller.child.try_wait().expect("a status")).success());
    browser.press("#trace-refresh").await;
    browser.press("#trace-messages summary").await;
    browser.until(&says("#trace-messages [open] pre", "m=audio")).await;
    browser.assert_accessible().await;
    pictures(&browser, "sip-trace").await;
    browser.run(KEEP_FILES, vec![]).await;
    browser.press("#trace-save").await;
    browser.until("saved[0]?.text().then((text) => text.includes('BYE sip:'))").await;
    browser.type_keys(ESCAPE).await;

    let listed = format!("fetch('/v1/tenants/1/calls', {{ headers: {{ authorization: 'Bearer {}' }} }})", node.admin());
    browser.until(&format!("{listed}.then((answer) => answer.json()).then((page) => page.calls?.length === 1)")).await;
    browser.keys("#call-filters [name=number]", "555 0123").await;
    browser.press("#search-calls").await;
    browser.until(&says("#call-records", "Customer ended the call")).await;
    // SIPp sent no audio.
    assert_eq!(browser.ask("document.querySelector('#call-records td:last-child').textContent").await, "–");
    browser.assert_accessible().await;
    pictures(&browser, "calls").await;
    browser.press("#export-calls").await;
    browser.until("saved[1]?.text().then((text) => text.includes('+15550123'))").await;
    browser.press("[data-action=call-details]").await;
    browser.until(&says("#call-details", "trunk1")).await;
    pictures(&browser, "call-details").await;
    browser.press("#trace-call").await;
    browser.until(&says("#trace-messages", "INVITE sip:")).await;
    browser.press("#trace-discard").await;
    browser.until(&says("#sip-trace", "This call is not in the trace")).await;
    browser.type_keys(ESCAPE).await;
    browser.keys("#call-filters [name=number]", "9").await;
    browser.press("#search-calls").await;
    browser.until(&says("#call-records", "No calls found")).await;
    browser.end().await;
}
