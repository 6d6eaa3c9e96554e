//! What every test of the pages does: opens them, writes on them, reads what they show, takes pictures.
//!
//! A page is known by the attributes that it carries for this purpose (`data-…`) and by a few ids; nothing else of its inside.

use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Instant;
pub use tidegate_browser::AWAKE;
use tidegate_browser::{Browser, Node};

pub const LIVE: &str = "document.querySelector('main')?.dataset.link === 'live'";
pub const ENTER: &str = "\u{e007}";
pub const CTRL: &str = "\u{e009}";
pub const ALT: &str = "\u{e00a}";
pub const ESCAPE: &str = "\u{e00c}";

pub fn nightly() -> bool {
    std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1")
}

pub async fn chat(browser: &Browser, base: &str) {
    browser.go(&format!("{base}/chat/?inbox=shop&lang=en")).await;
    browser.until(LIVE).await;
}

pub async fn desk(browser: &Browser, base: &str, token: &str) {
    browser.go(&format!("{base}/desk/?lang=en#token={token}")).await;
    browser.until(LIVE).await;
}

/// An expression that is true when the element shows this text, whatever isolates stand around its arguments.
pub fn says(selector: &str, text: &str) -> String {
    format!("document.querySelector({selector:?})?.textContent.replace(/[\\u2068\\u2069]/g, '').includes({text:?})")
}

/// Numbers, kinds and texts of the messages that a page shows.
pub async fn shown(browser: &Browser) -> Vec<(u64, String, String)> {
    let rows = browser
        .ask("[...document.querySelectorAll('ol [data-n][data-kind=customer], ol [data-n][data-kind=agent]')].map((li) => [Number(li.dataset.n), li.dataset.kind, li.querySelector('p').textContent])")
        .await;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    rows.as_array().expect("rows").iter().map(|row| (row[0].as_u64().unwrap_or(0), text(&row[1]), text(&row[2]))).collect()
}

/// The same of the node's transcript.
pub async fn told(node: &Node, conversation: &str) -> Vec<(u64, String, String)> {
    let page = node.ask(&format!("/v1/tenants/1/conversations/{conversation}/messages?limit=1000")).await;
    let kind = |row: &Value| match row["item"].as_str() {
        Some("from_customer") => Some("customer"),
        Some("from_seat") => Some("agent"),
        _ => None,
    };
    let rows = page["items"].as_array().expect("items").iter();
    let row = |row: &Value| Some((row["n"].as_u64()?, kind(row)?.to_owned(), row["text"].as_str()?.to_owned()));
    rows.filter_map(row).collect()
}

/// A text begins with minutes and seconds, no more of them than have passed.
#[track_caller]
pub fn assert_is_no_longer(shown: &Value, since: Instant) {
    let seconds = |text: &str| {
        let (minutes, rest) = text.split_once(':')?;
        (!rest.contains(':')).then_some(60 * minutes.parse::<u64>().ok()? + rest.get(..2)?.parse::<u64>().ok()?)
    };
    let passed = since.elapsed().as_secs();
    assert!(shown.as_str().and_then(seconds).is_some_and(|shown| shown <= passed + 1), "{shown} after {passed} s");
}

/// Words of controls and headings that do not fit where they stand, and a page that is wider than its window.
///
/// Two things are cut on purpose: what only screen readers get (`.unseen`), and a user's text (`bdi`) that ends in an ellipsis.
const CLIPPED: &str = "[...document.querySelectorAll('button, h1, h2, h3, th, td, dt, dd, .pill, .tag, .standing *, .figures *')]
    .filter((one) => one.getClientRects().length && one.scrollWidth > one.clientWidth + 1 && getComputedStyle(one).display !== 'inline')
    .filter((one) => !one.closest('.unseen'))
    .filter((one) => !(getComputedStyle(one).textOverflow === 'ellipsis' && (one.closest('bdi') || one.querySelector('bdi'))))
    .map((one) => one.outerHTML).concat(document.documentElement.scrollWidth > innerWidth ? ['the page'] : [])";

/// Takes a picture, if pictures are asked for; whatever is asked for, nothing may be clipped.
pub async fn picture(browser: &Browser, name: &str) {
    assert_eq!(browser.ask(CLIPPED).await, json!([]), "clipped: {name}");
    if let Ok(directory) = std::env::var("TIDEGATE_PICTURES") {
        // What fades in has faded in: pictures are looked at by people.
        browser.until("document.getAnimations().every((one) => one.playState !== 'running' || one.effect.getTiming().iterations === Infinity)").await;
        std::fs::write(PathBuf::from(directory).join(name), browser.picture().await).expect("a picture is written");
    }
}

/// A picture in each language, of a page that speaks English before and after.
pub async fn pictures(browser: &Browser, name: &str) {
    picture(browser, &format!("{name}-en.png")).await;
    switch_language(browser, "zh-CN").await;
    picture(browser, &format!("{name}-zh.png")).await;
    switch_language(browser, "en").await;
}

/// Uses the page's language switch, even if a dialog covers it, and waits until the page is drawn again. The focus stays.
async fn switch_language(browser: &Browser, to: &str) {
    browser.until("document.getElementById('language')").await;
    browser.run("document.getElementById('language').click()", vec![]).await;
    browser.until(&format!("document.documentElement.lang === '{to}'")).await;
    // A window in the background gets no frames.
    let drawn =
        "new Promise((done) => { requestAnimationFrame(() => requestAnimationFrame(() => done())); setTimeout(done, 250); })";
    browser.run(&format!("return {drawn}"), vec![]).await;
}

/// Writes and sends on the page of the current window.
pub async fn write(browser: &Browser, text: &str) {
    let body = "const field = document.getElementById('field'); field.value = arguments[0];
        field.dispatchEvent(new InputEvent('input', { bubbles: true })); document.getElementById('send').click();";
    browser.run(body, vec![json!(text)]).await;
}
