//! An inbox's `face` and signed identities take effect on the bundled chat page, and what a visitor can do there.

use crate::support::{AWAKE, ENTER, LIVE, chat, picture, pictures, says, write};
use crate::talk::takes;
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, patient};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::DeskClient;
use tidegate_channels::{Key, KeyRing};

const PNG: &[u8] = include_bytes!("pixel.png");

/// The example's configuration with a brand, whose logo is put in `directory`.
pub(crate) fn branded(directory: &std::path::Path, more: &str) -> String {
    let logo = directory.join("logo.png");
    std::fs::write(&logo, PNG).expect("written");
    CONFIG.replace("# human_first = false", &format!("color = '#7b2cbf'\nlogo_file = {logo:?}\n{more}\n#"))
}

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

#[tokio::test(flavor = "multi_thread")]
async fn a_branded_chat_names_its_agent_shows_links_and_pictures_and_mails_its_transcript() {
    let directory = tempfile::tempdir().expect("a directory");
    let sent = directory.path().join("sent");
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'post'\naccount = 25\naddress = 'support@shop.example'\npost_token_file = 'post.token'\nsend.directory = {sent:?}\n"
    );
    let config = branded(directory.path(), "").replace("# identity_key_files", "email.mailbox = 'post'\n#") + &mailbox;
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[("post.token", "a-token-for-the-inbound-parse-service")]).await;
    let mut agent = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    agent.ready().await.expect("ready");
    let browser = Browser::start(390, 844, AWAKE).await;
    chat(&browser, node.base()).await;
    browser.until("document.querySelector('img.chat-logo')?.naturalWidth === 1").await;
    assert_eq!(browser.ask("getComputedStyle(document.querySelector('header')).backgroundColor").await, "rgb(123, 44, 191)");
    picture(&browser, "chat-brand-empty.png").await;

    write(&browser, "שלום, איפה ההזמנה שלי?").await;
    let claim = takes(&mut agent).await;
    browser.until(&says("[data-kind=assigned]", "Lin has joined")).await;
    browser.until("document.querySelector('[data-kind=customer] p bdi')?.matches(':dir(rtl)')").await;
    assert_eq!(browser.ask("document.querySelector('#transcript')").await, json!(null), "nobody has replied yet");
    agent.act(json!({ "type": "whisper", "claim": claim, "text": "A private note." })).await.expect("a note");
    agent.send_text(&claim, "Track it at https://shop.example/track?id=7. Not javascript:alert(1)").await.expect("sent");
    let table = agent.upload(&claim, "orders.csv", "text/csv", b"order,7\r\n".to_vec()).await.expect("stored");
    agent.send_file(&claim, &table).await.expect("sent");
    browser.until(&says("li.other .file", "orders.csv")).await;
    let links = "[...document.querySelectorAll('ol a')].map((one) => [one.href, one.rel])";
    assert_eq!(browser.ask(links).await, json!([["https://shop.example/track?id=7", "noopener noreferrer"]]));

    // Windows calls a CSV file an Excel workbook.
    let paste = "const clipboardData = new DataTransfer();
        clipboardData.items.add(new File([new Uint8Array(arguments[0])], 'parcel.png', { type: 'image/png' }));
        clipboardData.items.add(new File(['a,b'], 'list.csv', { type: 'application/vnd.ms-excel' }));
        clipboardData.items.add(new File(['secret'], 'wrong.txt', { type: 'text/plain' }));
        document.getElementById('field').dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }))";
    browser.run(paste, vec![json!(PNG)]).await;
    browser.until("document.querySelector('.chat-staged img')?.naturalWidth === 1").await;
    picture(&browser, "chat-pasted.png").await;
    browser.press(".chat-staged:last-child button").await;
    browser.press("#send").await;
    browser.until("document.querySelectorAll('li.own[data-n] .file').length === 2").await;

    browser.reload().await;
    browser.until(&format!("{LIVE} && {} && {}", says("li.other .who", "Lin"), says("header", "Chatting with Lin"))).await;
    browser.until("document.querySelector('li.own .image img')?.naturalWidth === 1").await;
    assert_eq!(browser.ask(&says("ol", "wrong.txt")).await, false);
    pictures(&browser, "chat-brand").await;
    browser.press("li.own .image").await;
    browser.press("dialog[open] [data-close]").await;

    browser.press("header #transcript").await;
    browser.keys("[data-form=transcript] input", &format!("support@shop.example{ENTER}")).await;
    browser.until(&says("[data-form=transcript] [role=alert]", "cannot send e-mail to this address")).await;
    browser.assert_accessible().await;
    pictures(&browser, "chat-transcript").await;
    browser.press("[data-form=transcript] button:last-child").await;
    agent.end(&claim).await.expect("ended");
    browser.press("ol #transcript").await;
    browser.keys("[data-form=transcript] input", &format!("wei@customer.example{ENTER}")).await;
    browser.until(&says(".note", "on its way to wei@customer.example")).await;
    picture(&browser, "chat-transcript-sent.png").await;
    let began = std::time::Instant::now();
    loop {
        let files = std::fs::read_dir(&sent).into_iter().flatten().flatten();
        let mails: Vec<_> = files.filter_map(|file| std::fs::read_to_string(file.path()).ok()).collect();
        if matches!(&mails[..], [mail] if mail.contains("Your chat with Harbour Shop")) {
            break;
        }
        assert!(began.elapsed() < PATIENCE, "{mails:?}");
        // Paces: the next look at the mailbox's directory.
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inbox_can_keep_its_agents_unnamed_and_offers_no_transcript_without_a_mailbox() {
    let node = Node::with("127.0.0.1:0", &CONFIG.replace("# human_first = false", "agent_names = false #"), &patient(), &[]).await;
    let mut agent = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    agent.ready().await.expect("ready");
    let browser = Browser::start(390, 844, AWAKE).await;
    chat(&browser, node.base()).await;
    write(&browser, "Hello").await;
    let claim = takes(&mut agent).await;
    agent.send_text(&claim, "Good morning.").await.expect("sent");
    browser.until(&says("li.other .who", "Agent")).await;
    let asked = "performance.getEntriesByType('resource').some((one) => one.name.includes('/web/agent'))";
    assert_eq!(browser.ask(&format!("[{asked}, document.querySelector('#transcript')]")).await, json!([false, null]));
    browser.end().await;
}
