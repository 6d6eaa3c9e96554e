//! What the pages show once a seat has passed to another agent, or somebody else has changed what a page shows.

use crate::settings::{change_elsewhere, confirm, console, fill, save_is_refused, tab};
use crate::support::{AWAKE, desk, says, write};
use crate::talk::waits;
use serde_json::json;
use tidegate_browser::{Browser, Node};

const SEAT: &str = "/v1/tenants/1/agents/1";

async fn accept(browser: &Browser) {
    browser.press("#ready").await;
    browser.press(".offer .accept:not(:disabled)").await;
    browser.until("document.querySelector('#field')").await;
}

async fn replace_lin(node: &Node) {
    node.say("DELETE", SEAT, "").await;
    node.say("PUT", SEAT, r#"{"name":"Ned","skills":{"sales":8,"support":8}}"#).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_agent_gets_neither_the_messages_nor_the_drafts_of_the_last() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    desk(&browser, node.base(), node.agent(0)).await;
    waits(&node).await;
    accept(&browser).await;
    write(&browser, "from the leaver").await;
    browser.until(&says("[data-kind=agent] .who", "You")).await;
    browser.keys("#field", "a private draft").await;
    browser.press("#canned").await;
    browser.until(&says(".sheet", "Save my text")).await;
    browser.ask("[...document.querySelectorAll('.sheet .choices button')].at(-1).click()").await;
    browser.until("JSON.stringify(localStorage).includes('a private draft')").await;
    replace_lin(&node).await;
    browser.until("location.pathname === '/sign-in/'").await;

    let token = node.say("POST", "/v1/tenants/1/seats/1/token", "{}").await["token"].clone();
    desk(&browser, node.base(), token.as_str().expect("a token")).await;
    accept(&browser).await;
    assert_eq!(browser.ask("document.querySelector('#field').value").await, "");
    write(&browser, "from the newcomer").await;
    let authors = |items: &str| format!("[...document.querySelectorAll({items:?})].map((one) => one.textContent).join()");
    browser.until(&format!("{} === 'Lin,You'", authors("[data-kind=agent] .who bdi"))).await;
    browser.until(&says("[data-kind=assigned]", "Lin")).await;
    browser.keys("#field", "/").await;
    browser.until("document.querySelector('.sheet[data-open=canned]')").await;
    assert_eq!(browser.ask("document.body.textContent.includes('a private')").await, false);

    browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
    browser.press("[data-watch]").await;
    browser.until(&format!("{} === 'Lin,Ned'", authors("[data-item=from_seat] .by bdi"))).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_act_only_on_what_they_show() {
    let node = Node::start().await;
    node.say("PUT", "/v1/users/zed", r#"{"role":"agent","tenant":1,"seat":"1"}"#).await;
    replace_lin(&node).await;
    node.say("PUT", "/v1/users/ned", r#"{"role":"agent","tenant":1,"seat":"1"}"#).await;
    node.say("PUT", "/v1/users/vic", r#"{"role":"admin"}"#).await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "people").await;
    assert_eq!(browser.ask(&says("tr:has([data-agent='1'])", "ned")).await, true);

    let invitation = node.say("POST", "/v1/users/vic/invitation", "{}").await["invitation"].clone();
    let accepted = json!({ "invitation": invitation, "password": "tide and gate 2026" });
    let session = node.say("POST", "/v1/auth/invitation", &accepted.to_string()).await["token"].clone();
    confirm(&browser, "[data-reset=vic]").await;
    browser.until(&says("[role=alert]", "Somebody else changed this first")).await;
    let agents = node.ask("/v1/tenants/1/agents").await;
    browser.press("[data-edit=vic]").await;
    fill(&browser, &[("role", "supervisor"), ("name", "Vic")]).await;
    save_is_refused(&browser, "Somebody else changed this first").await;
    assert_eq!(node.ask("/v1/tenants/1/agents").await, agents);
    browser.press("#cancel").await;

    tab(&browser, "queues").await;
    let name = browser.until("document.querySelector('[data-remove]')?.dataset.remove").await;
    let policy = node.say("POST", "/v1/tenants/1/policy/edit", "{}").await;
    let at = policy["document"]["queue"].as_array().expect("queues").iter().position(|queue| queue["name"] == name);
    change_elsewhere(&node, &format!("/queue/{}/wrap_up", at.expect("the queue")), "77s").await;
    confirm(&browser, "[data-remove]").await;
    browser.until(&says("[role=alert]", "Somebody else changed this first")).await;

    console(&browser, &node, session.as_str().expect("a token")).await;
    tab(&browser, "people").await;
    node.say("DELETE", "/v1/users/vic", "").await;
    browser.until("location.pathname === '/sign-in/'").await;
    browser.end().await;
}
