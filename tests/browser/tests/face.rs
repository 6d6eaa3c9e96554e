//! An inbox's `face` and signed identities take effect on the bundled chat page.

use crate::support::{AWAKE, write};
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::{Key, KeyRing};

#[tokio::test(flavor = "multi_thread")]
async fn the_chat_page_follows_its_inbox() {
    const SECRET: &str = "a secret of the site, 32 bytes or more";
    let config = CONFIG
        .replace("# languages = [\"zh\", \"en\"]", "languages = [\"zh\"]")
        .replace("# elder_mode = true", "elder_mode = false")
        .replace("# identity_key_files", "verified_only = true\n  identity_key_files");
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[("site.key", SECRET)]).await;
    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    let identity = sign_identity(&keys, "shop", "user-7", system_clock()() + 600).expect("signed");
    let browser = Browser::start(400, 800, AWAKE).await;
    browser.go(&format!("{}/chat/?lang=en&elder=1#identity={identity}", node.base())).await;
    browser.until("document.querySelector('main[data-link=live]')").await;
    let shown = "[document.documentElement.lang, document.title, document.querySelector('h1').textContent, \
                 document.querySelectorAll('#language, #elder, main.elder').length]";
    assert_eq!(browser.ask(shown).await, json!(["zh-CN", "海港小店 · 在线客服", "海港小店 · 在线客服", 0]));
    write(&browser, "你好").await;
    browser.until("document.querySelector('main[data-stage=waiting]')").await;
    browser.end().await;
}
