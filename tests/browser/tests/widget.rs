//! The widget on a site of another origin, under that site's strict Content Security Policy.

use crate::face::branded;
use crate::support::{AWAKE, ENTER, ESCAPE, LIVE, picture, says, shown};
use serde_json::{Value, json};
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, Site, patient};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::{DeskClient, DeskEvent, OfferSeen};
use tidegate_channels::{Key, KeyRing};

const ROOT: &str = "document.querySelector('tidegate-widget')?.shadowRoot";
const SECRET: &str = "a secret of the site, 32 bytes or more";
const HOSTILE: &str = "<img src=x onerror=alert(1)>Mei";

async fn node(policy: &str) -> Node {
    let config = CONFIG.replace("\"https://shop.example\"", "\"*\"").replace("# identity_key_files", "identity_key_files");
    Node::with("127.0.0.1:0", &config, policy, &[("site.key", SECRET)]).await
}

/// A shop whose own script runs before the widget's.
async fn shop(node: &Node, options: &str, script: &str) -> Site {
    let base = node.base();
    let policy =
        format!("default-src 'none'; script-src 'nonce-shop' {base}; frame-src {base}; require-trusted-types-for 'script'");
    Site::serve(&format!(
        "<!doctype html><html lang=en><meta http-equiv=content-security-policy content=\"{policy}\"><title>Shop</title>
        <meta name=viewport content='width=device-width,initial-scale=1'><main><h1>Harbour Shop</h1></main>
        <script nonce=shop>window.heard = []; window.tidegate = [];
        for (const type of ['open', 'close', 'unread', 'error'])
            tidegate.push(['on', type, (detail) => heard.push([type, detail])]);
        addEventListener('securitypolicyviolation', (event) => heard.push(['violation', event.violatedDirective]));
        {script}</script><script src='{base}/widget.js' data-inbox=shop {options} async></script>"
    ))
    .await
}

async fn enter(browser: &Browser) {
    browser.enter_frame(&format!("{ROOT}?.querySelector('iframe')")).await;
}

/// Opens the widget by keyboard, and goes into its frame.
async fn open(browser: &Browser) {
    browser.until(&format!("{ROOT}?.querySelector('button').offsetWidth")).await;
    browser.ask(&format!("{ROOT}.querySelector('button').focus()")).await;
    browser.type_keys(ENTER).await;
    enter(browser).await;
    browser.until(LIVE).await;
}

/// Waits until the frame has heard that it is closed.
async fn is_closed(browser: &Browser) {
    enter(browser).await;
    browser.until("document.documentElement.dataset.open === 'false'").await;
    browser.leave_frame().await;
}

async fn has_unread(browser: &Browser, count: u32) {
    browser.until(&format!("{ROOT}?.querySelector('b').textContent === '{count}'")).await;
}

/// From inside the frame: pictures of the whole window in both languages, and axe on the frame and the site.
async fn look(browser: &Browser, name: &str) {
    browser.assert_accessible().await;
    for (language, next) in [("en", "中文"), ("zh", "English")] {
        browser.until(&says("#language", next)).await;
        picture(browser, &format!("{name}-{language}.png")).await;
        browser.ask("document.getElementById('language').click()").await;
    }
    browser.until(&says("#language", "中文")).await;
    browser.leave_frame().await;
    browser.assert_accessible().await;
    enter(browser).await;
}

/// A ready agent takes the next contact: the desk, and the offer.
async fn accept(node: &Node, agent: usize) -> (DeskClient, OfferSeen) {
    let mut desk = DeskClient::sign_in(node.base(), node.agent(agent)).await.expect("signed in");
    desk.ready().await.expect("ready");
    loop {
        if let DeskEvent::Offered(offer) =
            tokio::time::timeout(PATIENCE, desk.next_event()).await.expect("an offer").expect("an event")
        {
            desk.accept(&offer.offer).await.expect("accepted");
            return (desk, offer);
        }
    }
}

/// The rows of one kind in the transcript of the only open contact, once there are so many.
async fn rows(node: &Node, item: &str, count: usize) -> Vec<Value> {
    let began = Instant::now();
    loop {
        let contacts = node.ask("/v1/tenants/1/contacts").await;
        let conversation = contacts["contacts"][0]["conversation"].as_str().unwrap_or("0");
        let page = node.ask(&format!("/v1/tenants/1/conversations/{conversation}/messages")).await;
        let rows: Vec<_> = page["items"].as_array().into_iter().flatten().filter(|row| row["item"] == item).cloned().collect();
        if rows.len() >= count {
            return rows;
        }
        assert!(began.elapsed() < PATIENCE, "no {item}: {contacts} {page}");
        // Paces: asks again, and leaves the node the processor.
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_visitor_chats_and_finds_unread_messages_after_a_reload_with_storage_blocked() {
    let node = node(&patient()).await;
    let visitor = json!({ "name": HOSTILE, "email": "mei@example.com", "attributes": { "orders": 7, "note": "a\nb" } });
    let site = shop(&node, "", &format!("tidegate.push(['identify', {visitor}]); tidegate.push(['setQueue', 'support']);")).await;
    let blocked = ["--test-third-party-cookie-phaseout", "--disable-features=ThirdPartyStoragePartitioning"];
    let browser = Browser::start(1100, 860, &[AWAKE, &blocked].concat()).await;
    browser.go(site.base()).await;
    browser.until(&format!("{ROOT}?.querySelector('button').ariaLabel === 'Chat with us'")).await;
    enter(&browser).await;
    let is_blocked = "try { sessionStorage.length; return false } catch { return true }";
    assert_eq!(browser.run(is_blocked, vec![]).await, true, "the browser blocks the frame's storage");
    browser.run("window.WebSocket = function () { window.sockets = 1; }; dispatchEvent(new Event('online'))", vec![]).await;
    assert_eq!(browser.ask("localStorage.getItem('chat.shop.visitor')").await, Value::Null, "a closed widget has no session");
    assert_eq!(browser.ask("window.sockets ?? 0").await, 0);
    browser.leave_frame().await;
    browser.reload().await;
    browser.until(&format!("{ROOT}?.querySelector('button').offsetWidth")).await;
    assert_eq!(browser.ask(&format!("{ROOT}.querySelector('iframe')")).await, Value::Null, "a second page view needs no frame");

    open(&browser).await;
    browser.until("document.activeElement.id === 'field'").await;
    browser.type_keys(&format!("Where is my parcel?{ENTER}")).await;
    let (mut agent, offer) = accept(&node, 2).await;
    assert_eq!((offer.customer.as_str(), offer.queue.as_str()), (HOSTILE, "support"));
    let profile = json!({ "name": HOSTILE, "email": "mei@example.com", "attributes": { "orders": "7", "note": "a b" } });
    assert_eq!(rows(&node, "profile", 1).await[0]["profile"], profile);
    agent.send_text(&offer.offer, "Let me look.").await.expect("sent");
    browser.until(&says("ol", "Let me look.")).await;
    look(&browser, "widget-chat").await;
    let count_tones = "window.tones = 0; const start = OscillatorNode.prototype.start;
        OscillatorNode.prototype.start = function () { tones += 1; start.call(this); }";
    browser.run(count_tones, vec![]).await;
    browser.keys("#field", &format!("Thank{ESCAPE}")).await;
    browser.leave_frame().await;
    browser.until(&format!("{ROOT}.activeElement?.ariaExpanded === 'false'")).await;
    is_closed(&browser).await;

    agent.send_text(&offer.offer, "It is in Ningbo.").await.expect("sent");
    has_unread(&browser, 1).await;
    enter(&browser).await;
    browser.until("tones === 1").await;
    // The frame obeys only the window around it.
    browser.ask("postMessage({ type: 'state', open: true, visitor: {} }, '*')").await;
    browser.leave_frame().await;
    // And the site only its frame.
    let forge =
        "postMessage({ type: 'view', unread: 9 }, '*'); return new Promise((done) => addEventListener('message', () => done()))";
    browser.run(forge, vec![]).await;
    assert_eq!(browser.ask("heard").await, json!([["open", null], ["close", null], ["unread", 1]]));
    browser.reload().await;
    agent.send_text(&offer.offer, "It arrives tomorrow.").await.expect("sent");
    has_unread(&browser, 2).await;
    let label = browser.ask(&format!("{ROOT}.querySelector('button').ariaLabel.replace(/[\\u2068\\u2069]/g, '')")).await;
    assert_eq!(label, "Chat with us Unread messages: 2");
    browser.assert_accessible().await;
    picture(&browser, "widget-unread.png").await;
    open(&browser).await;
    assert_eq!(shown(&browser).await.len(), 4);
    assert_eq!(browser.ask("document.getElementById('field').value").await, "Thank");
    browser.leave_frame().await;
    has_unread(&browser, 0).await;
    browser.ask("tidegate.identify({ name: 'Mei Lin' })").await;
    rows(&node, "profile", 2).await;

    // A second tab says the first name again, once: the tabs do not correct each other.
    let first = browser.window().await;
    let second = browser.another(false).await;
    browser.go(site.base()).await;
    rows(&node, "profile", 3).await;
    browser.switch(&first).await;
    browser.ask("tidegate.close()").await;
    is_closed(&browser).await;
    agent.send_text(&offer.offer, "Anything else?").await.expect("sent");
    has_unread(&browser, 1).await;
    let names: Vec<_> = rows(&node, "profile", 3).await.iter().map(|row| row["profile"]["name"].clone()).collect();
    assert_eq!(names, [HOSTILE, "Mei Lin", HOSTILE], "sent on a change, and not for a reload");

    browser.switch(&second).await;
    browser.ask("tidegate.reset()").await;
    browser.switch(&first).await;
    browser.until(&format!("!{ROOT}.querySelector('iframe')")).await;
    assert_eq!(browser.ask("Object.keys(localStorage).filter((key) => key.includes('.chat.'))").await, json!([]));
    open(&browser).await;
    assert_eq!(
        browser.ask("[document.querySelector('main').dataset.n, document.getElementById('field').value]").await,
        json!(["0", ""])
    );
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pre_chat_form_fills_a_phone_and_a_wrong_identity_can_be_replaced() {
    let node = node(&patient()).await;
    let site = shop(&node, "data-pre-chat='name, email' data-theme=dark data-color=#ffcc00", "").await;
    let browser = Browser::start(375, 700, AWAKE).await;
    browser.go(site.base()).await;
    open(&browser).await;
    browser.until("innerWidth === 375 && innerHeight === 700 && document.activeElement.name === 'name'").await;
    browser.type_keys(&format!("{HOSTILE}{ENTER}")).await;
    browser.until("document.activeElement.name === 'email' && !document.getElementById('field')").await;
    look(&browser, "widget-pre-chat").await;
    browser.keys("[name=email]", &format!("mei@example.com{ENTER}")).await;
    browser.until("document.activeElement.id === 'field'").await;
    browser.type_keys(&format!("Hello{ENTER}")).await;
    let profile = json!({ "name": HOSTILE, "email": "mei@example.com", "attributes": {} });
    assert_eq!(rows(&node, "profile", 1).await[0]["profile"], profile);
    assert_eq!(accept(&node, 0).await.1.customer, HOSTILE);
    let document = [b"PK\x03\x04".as_slice(), &[0; 26], b"[Content_Types].xml"].concat();
    browser.keys("[type=file]", &node.file("order.docx", &document)).await;
    browser.until(&says("ol [data-n] .file", "order.docx")).await;
    assert_eq!(browser.ask("document.images.length").await, 0);
    browser.press("#close").await;
    browser.leave_frame().await;
    browser.until(&format!("{ROOT}.activeElement?.ariaExpanded === 'false'")).await;

    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    let identity = sign_identity(&keys, "shop", "user-7", system_clock()() + 600).expect("signed");
    let identify = "tidegate.identify({ name: 'Bo', email: 'bo@example.com', identity: arguments[0] }); tidegate.open()";
    browser.run(identify, vec![json!(format!("{identity}A"))]).await;
    browser.until("heard.some(([type, detail]) => type === 'error' && detail === 'session')").await;
    browser.run(identify, vec![json!(identity)]).await;
    enter(&browser).await;
    browser.until(&format!("{LIVE} && document.getElementById('field')")).await;
    browser.until(&says("ol", "order.docx")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_chat_has_its_inboxs_brand_outlives_the_body_of_its_page_and_previews_a_reply() {
    let directory = tempfile::tempdir().expect("a directory");
    let config = branded(directory.path(), "position = 'left'\ntheme = 'dark'").replace("\"https://shop.example\"", "\"*\"");
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[]).await;
    let site = shop(&node, "", "").await;
    let browser = Browser::start(1100, 860, AWAKE).await;
    browser.go(site.base()).await;
    let is_branded = format!(
        "(({{ backgroundColor, left }}) => backgroundColor === 'rgb(123, 44, 191)' && left === '20px')({ROOT}?.querySelector('button').style ?? {{}})"
    );
    browser.until(&is_branded).await;
    browser.reload().await;
    browser.until(&format!("{is_branded} && !{ROOT}.querySelector('iframe')")).await;
    open(&browser).await;
    browser
        .until("document.documentElement.dataset.theme === 'dark' && document.querySelector('img.chat-logo')?.naturalWidth === 1")
        .await;
    browser.keys("#field", &format!("Where is my order?{ENTER}")).await;
    let (mut agent, offer) = accept(&node, 0).await;
    browser.ask("window.isEarlier = true").await;
    browser.leave_frame().await;
    // As Turbo does it: a new body, whose scripts run again.
    let visit = "const { src } = document.querySelector('script[src]');
        document.body.replaceWith(document.createElement('body'));
        history.pushState({}, '', '?page=2');
        window.tidegate = [['close']];
        const policy = trustedTypes.createPolicy('shop', { createScriptURL: (address) => address });
        document.body.append(Object.assign(document.createElement('script'), { src: policy.createScriptURL(src) }))";
    browser.run(visit, vec![]).await;
    browser.until("tidegate.open && document.querySelectorAll('tidegate-widget').length === 1").await;
    is_closed(&browser).await;

    agent.send_text(&offer.offer, "See https://shop.example/track.").await.expect("sent");
    let preview = format!("{ROOT}.querySelector('div button')");
    browser.until(&format!("{preview}.offsetWidth && /^Lin.*shop.example.track/.test({preview}.textContent)")).await;
    picture(&browser, "widget-preview.png").await;
    browser.ask(&format!("{preview}.click()")).await;
    has_unread(&browser, 0).await;
    enter(&browser).await;
    assert_eq!(browser.ask("window.isEarlier").await, true, "the frame was not loaded again");
    browser.until("document.querySelector('[data-unread] + li a')?.href === 'https://shop.example/track'").await;
    picture(&browser, "widget-brand.png").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_visitor_hears_of_the_queue_that_they_are_in() {
    let unstaffed = "[[queue]]\nname = 'experts'\nstep = [{ name = 's', requires = { english = 10 } }]\n";
    let node = node(&(patient() + unstaffed)).await;
    let site = shop(&node, "", "").await;
    let browser = Browser::start(1100, 860, AWAKE).await;
    browser.go(site.base()).await;
    open(&browser).await;
    browser.keys("#field", &format!("Where is my order?{ENTER}")).await;
    let (mut desk, offer) = accept(&node, 0).await;
    browser.until("document.querySelector('main[data-stage=serving]')").await;
    desk.transfer_to_queue(&offer.offer, "experts").await.expect("transferred");
    browser.until(&says(".nobody", "No agent is online")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_hears_that_nobody_is_online_and_keeps_the_chat_on_signing_in() {
    let node = node(&patient()).await;
    let site = shop(&node, "", "").await;
    let browser = Browser::start(1100, 860, AWAKE).await;
    browser.go(site.base()).await;
    open(&browser).await;
    browser.until(&says(".nobody", "No agent is online")).await;
    browser.assert_accessible().await;
    for text in ["当前没有客服在线", "No agent is online"] {
        browser.ask("document.getElementById('language').click()").await;
        browser.until(&says(".nobody", text)).await;
    }
    browser.keys("#field", &format!("Where is my order?{ENTER}")).await;
    let (_desk, _) = accept(&node, 0).await;
    browser.until("document.querySelector('main[data-stage=serving]') && !document.querySelector('.nobody')").await;
    browser.keys("#field", "half a sentence").await;

    // Each change of person loads the frame again. Nobody but Anna sees her chat, or her draft.
    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    for user in [Some("anna"), None, Some("ben"), Some("anna")] {
        browser.ask("window.isEarlier = true").await;
        browser.leave_frame().await;
        let identity = user.map(|user| sign_identity(&keys, "shop", user, system_clock()() + 600).expect("signed"));
        browser.run("tidegate.identify({ identity: arguments[0] ?? undefined })", vec![json!(identity)]).await;
        enter(&browser).await;
        browser.until(&format!("!window.isEarlier && {LIVE}")).await;
        let is_anna = user == Some("anna");
        assert_eq!(browser.ask("document.getElementById('field').value").await, if is_anna { "half a sentence" } else { "" });
        if is_anna {
            browser.until(&says("ol", "Where is my order?")).await;
            assert_eq!(rows(&node, "signed_in", 1).await.iter().map(|row| &row["text"]).collect::<Vec<_>>(), ["anna"]);
        } else {
            // The answer to a message comes after every earlier item of the conversation.
            browser.keys("#field", &format!("Hello{ENTER}")).await;
            browser.until(&says("ol [data-n][data-kind=customer]", "Hello")).await;
            assert_eq!(shown(&browser).await.len(), 1);
            browser.press("#leave").await;
            browser.press(".sure button").await;
            browser.until("document.querySelector('main[data-stage=ended]')").await;
        }
    }
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outside_opening_hours_the_offline_form_leaves_a_message() {
    let day = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs() / 86_400 + 3;
    let weekday = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"][(day % 7) as usize];
    let queue = "[[queue]]\nname = \"support\"\n";
    let policy = patient().replace(queue, &format!("{queue}hours = \"office\"\nclosed = \"wait\"\n"));
    let hours = format!("\n[[hours]]\nname = \"office\"\nzone = \"UTC\"\nopen = {{ {weekday} = \"09:00-10:00\" }}\n");
    let node = node(&(policy + &hours)).await;
    let site = shop(&node, "data-queue=support data-position=left data-color=#7b2cbf", "tidegate.push(['open'])").await;
    let browser = Browser::start(1100, 900, AWAKE).await;
    browser.go(site.base()).await;
    enter(&browser).await;
    browser.keys("[data-form=offline] [name=name]", "Mei").await;
    browser.keys("[name=email]", "mei@example.com").await;
    browser.keys("[name=message]", "Please call me about order 1042.").await;
    look(&browser, "widget-offline").await;
    browser.press("[data-form] button").await;
    browser.until("document.querySelector('main[data-stage=waiting] #field')").await;
    assert_eq!(rows(&node, "from_customer", 1).await[0]["text"], "Please call me about order 1042.");
    assert_eq!(
        rows(&node, "profile", 1).await[0]["profile"],
        json!({ "name": "Mei", "email": "mei@example.com", "attributes": {} })
    );
    assert_eq!(browser.ask("document.getElementById('field').value").await, "");
    look(&browser, "widget-offline-sent").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forbidden_queue_falls_back_and_a_survey_follows_the_chat() {
    let node = node(&format!("{}\n[[survey]]\nqueue = \"sales\"\nasks = [\"solved\", \"satisfied\"]\n", patient())).await;
    let site = shop(&node, "data-queue=vip", "").await;
    let browser = Browser::start(1100, 860, AWAKE).await;
    browser.go(site.base()).await;
    open(&browser).await;
    browser.press(".human").await;
    let (mut agent, offer) = accept(&node, 0).await;
    agent.send_text(&offer.offer, "All done.").await.expect("sent");
    agent.end(&offer.offer).await.expect("ended");
    browser.press("[data-question=satisfied] [data-value='4']").await;
    browser.until("document.querySelector('[data-value=\"4\"]').ariaPressed === 'true'").await;
    browser.assert_accessible().await;
    browser.leave_frame().await;
    assert_eq!(browser.ask("heard.filter(([type]) => type === 'error')").await, json!([["error", "queue"]]));
    // Nothing is under way any more, so the next page view does not connect.
    browser.until("!Object.keys(localStorage).some((key) => key.endsWith('.active'))").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_for_a_closed_queue_opens_no_contact_in_another() {
    let hour = (SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_secs() / 3_600 + 13) % 24;
    let hours = format!("\n[[hours]]\nname = 'night'\nzone = 'UTC'\nopen = {{ mon-sun = '{hour:02}:00-{hour:02}:30' }}\n");
    let node = node(&(patient().replacen("name = \"support\"\n", "name = \"support\"\nhours = 'night'\n", 1) + &hours)).await;
    let (site, browser) = (shop(&node, "data-queue=support data-lang=en", "").await, Browser::start(1280, 860, AWAKE).await);
    browser.go(site.base()).await;
    open(&browser).await;
    browser.keys("[aria-label='Your message']", &format!("Is anybody there?{ENTER}")).await;
    browser.until(&says("ol", "We cannot take it now")).await;
    assert_eq!(
        browser.ask(&format!("[{}, {}]", says("main", "Is anybody there?"), says("main", "in the queue"))).await,
        json!([true, false])
    );
    assert_eq!(node.ask("/v1/tenants/1/contacts").await["contacts"], json!([]));
    browser.end().await;
}
