//! Campaigns on the agent's desk: previews, calls that come without Accept, and the reply to a message.

use super::{SECRET, add_rows, create, has, sees, shop};
use crate::controls::shop::{Shop, marked};
use crate::settings::confirm;
use crate::support::pictures;
use serde_json::{Value, json};

/// On a slow machine the audio may join too late. The agent then becomes ready again, and the row is retried.
const CONNECTED: &str = "(document.querySelector('main[data-presence=not_responding] #ready')?.click(),
    document.querySelector('.phone-bar[data-state=live]'))";

async fn start(shop: &Shop, settings: Value, addresses: &[&str]) -> String {
    let path = create(shop, settings, addresses).await;
    shop.call("POST", &format!("~/{path}/start"), Value::Null).await;
    path
}

fn calls(mode: &str) -> Value {
    json!({
        "name": marked(mode), "account": "hotline", "queue": "sales", "mode": mode, "script": "Hello {name}.\nIs the tea fresh?",
        "continuous": true, "call": { "on_machine": "connect" },
        "rules": { "attempts_max": 20, "attempts_per_day": 20, "retry_after_s": { "abandoned": 0 } },
    })
}

async fn result(shop: &Shop, path: &str, row: u32) -> Value {
    shop.until(&format!("~/{path}/rows/{row}"), |row| row.get("result").filter(|result| !result.is_null())).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_is_skipped_and_the_next_is_dialled_and_opts_out() {
    let Some((shop, _provider)) = shop(true).await else { return };
    let browser = &shop.browser;
    let path = start(&shop, calls("preview"), &["+15552220101"]).await;
    shop.load("desk", shop.node.agent(0)).await;
    browser.press("#ready").await;
    browser.press_when_ready(".offer .accept").await;
    sees(browser, ".phone-script", &format!("Hello {}", marked("Ann"))).await;
    sees(browser, ".desk-panel", &marked("Ann")).await;
    pictures(browser, "campaign-preview").await;
    browser.press("#campaign-skip").await;
    assert_eq!(result(&shop, &path, 1).await, "skipped");

    add_rows(&shop, &path, &["+15552220102"]).await;
    browser.press_when_ready(".offer .accept").await;
    sees(browser, ".phone-campaign", "+15552220102").await;
    browser.reload().await;
    browser.press_when_ready("#campaign-dial").await;
    has(browser, ".thread:not(:has(#campaign-dial)) .call[data-state=live]").await;
    confirm(browser, "#campaign-opt-out").await;
    has(browser, "#campaign-opted-out").await;
    pictures(browser, "campaign-call").await;
    assert_eq!(shop.call("POST", "~/do-not-call/check", json!({ "address": "+15552220102" })).await["source"], "agent");
    browser.press_when_ready("#call-hang-up").await;
    browser.press_when_ready(".wrapup button").await;
    assert_eq!(result(&shop, &path, 2).await, "opted_out");
    shop.browser.end().await;
}

mod nightly {
    use super::{CONNECTED, SECRET, add_rows, calls, has, result, sees, shop, start};
    use crate::support::{ENTER, pictures};
    use serde_json::json;
    use tidegate_browser::PATIENCE;
    use tokio::time::timeout;

    const KEEP_PEER: &str = "window.RTCPeerConnection = class extends RTCPeerConnection {
        constructor(...given) { super(...given); window.peer = this; } };";
    const STANDS_BY: &str = "window.peer?.iceGatheringState === 'new' && peer.getSenders()[0]?.track?.readyState === 'live'";
    const POST_SIGNED: &str = "const [secret, body] = [...arguments].map((text) => new TextEncoder().encode(text));
        return crypto.subtle.importKey('raw', secret, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
            .then((key) => crypto.subtle.sign('HMAC', key, body))
            .then((mac) => [...new Uint8Array(mac)].map((byte) => byte.toString(16).padStart(2, '0')).join(''))
            .then((hex) => fetch('/v1/callbacks/whatsapp', { method: 'POST', body, headers: { 'X-Hub-Signature-256': `sha256=${hex}` } }))
            .then((response) => response.status)";

    /// It needs a machine that connects audio within two seconds now and then.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_call_connects_without_accept_and_takes_no_draft_or_key() {
        let Some((shop, _provider)) = shop(true).await else { return };
        let browser = &shop.browser;
        shop.load("desk", shop.node.agent(0)).await;
        shop.clear(1).await;
        let chat = shop.chat("sales").await;
        shop.serve(1, &chat).await;
        browser.keys("#field", "For the ").await;
        shop.clear(1).await;
        let path = start(&shop, calls("progressive"), &["+15552220101"]).await;
        shop.act(1, json!({ "act": "ready" })).await;
        browser.until(CONNECTED).await;
        browser.type_keys("chat").await;
        assert_eq!(
            browser.ask(&format!("document.querySelector('.thread[data-conversation=\"{chat}\"] #field').value")).await,
            "For the chat"
        );
        pictures(browser, "campaign-docked").await;
        browser.press(".phone-dock [data-control=open]").await;
        sees(browser, ".phone-script", "Is the tea fresh?").await;
        assert_eq!(browser.ask("document.querySelector('#field').value").await, "");

        // A call that has ended by itself gives way to the next, which does not get the keys.
        browser.run(KEEP_PEER, vec![]).await;
        shop.clear(1).await;
        shop.act(1, json!({ "act": "ready" })).await;
        browser.until(STANDS_BY).await;
        add_rows(&shop, &path, &["+15552220102"]).await;
        browser
            .until(&format!("{CONNECTED} && document.querySelector('.phone-campaign')?.textContent.includes('+15552220102')"))
            .await;
        assert_eq!(browser.ask("document.activeElement.localName").await, "body");
        shop.browser.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_reply_shows_the_campaigns_message_and_takes_files() {
        let Some((shop, provider)) = shop(false).await else { return };
        let browser = &shop.browser;
        let message = json!({ "template": "reminder", "language": "en", "text": "Your tea is ready" });
        let path = start(&shop, json!({ "name": "Tea club", "account": "whatsapp", "message": message }), &["+12125550123"]).await;
        assert_eq!(result(&shop, &path, 1).await, "sent");
        shop.load("desk", shop.node.agent(0)).await;
        browser.press("#ready").await;
        let now = std::time::UNIX_EPOCH.elapsed().expect("a time").as_secs().to_string();
        let reply = json!({ "id": "3", "from": "12125550123", "timestamp": now, "type": "text", "text": { "body": "Which one?" } });
        let body =
            json!({ "entry": [{ "changes": [{ "value": { "metadata": { "phone_number_id": "1" }, "messages": [reply] } }] }] });
        assert_eq!(browser.run(POST_SIGNED, vec![json!(SECRET), json!(body.to_string())]).await, 200);
        browser.press_when_ready(".offer .accept").await;
        sees(browser, ".log [data-kind=campaign]", "Your tea is ready").await;
        sees(browser, ".phone-campaign", "+12125550123").await;
        crate::settings::confirm(browser, "#campaign-opt-out").await;
        has(browser, "#campaign-opted-out").await;
        assert_eq!(result(&shop, &path, 1).await, "opted_out");
        let send = async |name: &str, bytes: &[u8]| {
            browser.keys(".attach input", &shop.node.file(name, bytes)).await;
            browser.keys("#field", ENTER).await;
        };
        let mut requests = provider.requests();
        send("tea.png", include_bytes!("../pixel.png")).await;
        timeout(PATIENCE, requests.changed()).await.expect("an upload").expect("the provider runs");
        let is_message = |line: &String| line.starts_with("POST /1/messages");
        timeout(PATIENCE, requests.wait_for(is_message)).await.expect("a message").expect("the provider runs");
        send("tea.gif", b"GIF89a\x01\0\x01\0\0\0\0;").await;
        sees(browser, ".log", "does not accept files").await;
        pictures(browser, "campaign-reply").await;
        shop.clear(1).await;
        let contact = shop.until("~/history", |page| page.pointer("/contacts/0/contact")).await;
        shop.load("console", shop.node.admin()).await;
        crate::campaigns::go(browser, &format!("conversations/{}", contact.as_str().expect("an id"))).await;
        has(browser, ".transcript-list [data-kind=campaign]").await;
        shop.browser.end().await;
    }
}
