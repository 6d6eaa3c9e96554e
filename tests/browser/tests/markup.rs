//! Markup in names, messages, mails, file names, tags and settings stays text.
//!
//! Each page must show the markup, letter for letter, and must never have made an element of it. The pages' Content Security
//! Policy would stop the script anyway, so the element is what counts. `controls.rs` looks for it in every dialog and form too.

use crate::controls::shop::{Shop, marked};
use crate::support::{ENTER, LIVE};
use serde_json::{Value, json};
use tidegate_browser::{Browser, Site};

const WIDGET: &str = "document.querySelector('tidegate-widget')?.shadowRoot";

/// Notes an element that was made of markup, even if it goes again.
const WATCH: &str = "window.isInjected ??= Boolean(document.querySelector('#injected'));
    window.injections ??= new MutationObserver((changes) => {
        const added = changes.flatMap((change) => [...change.addedNodes]);
        window.isInjected ||= added.some((node) => node.id === 'injected' || node.querySelector?.('#injected'));
    });
    injections.observe(document, { subtree: true, childList: true });";

/// Waits until the page's text or its fields have each of `words` behind its markup.
async fn shows(browser: &Browser, words: &str) {
    let text = "[document.body.textContent, ...[...document.querySelectorAll('input, textarea')].map((one) => one.value)].join()";
    for word in words.split(' ') {
        browser.until(&format!("{text}.includes({:?})", marked(word))).await;
    }
    let traces =
        "[window.isInjected, window.hacked, document.querySelector('#injected, [onerror], [onclick], [href^=javascript]')]";
    assert_eq!(browser.ask(&format!("{traces}.filter(Boolean).length")).await, 0, "beside {words}");
}

async fn visit(browser: &Browser, route: &str, words: &str) {
    browser.run(&format!("{WATCH} location.hash = arguments[0]"), vec![json!(format!("#/{route}"))]).await;
    // The page before may have had the same words.
    browser.run("return new Promise((done) => requestAnimationFrame(() => setTimeout(done)))", vec![]).await;
    shows(browser, words).await;
}

async fn change_settings(shop: &Shop) {
    let policy = |list: &str, word: &str| {
        format!("~/policy/{list}/{}", marked(word).bytes().map(|byte| format!("%{byte:02X}")).collect::<String>())
    };
    let changes = json!([
        { "path": "/hours", "value": [{ "name": marked("Hours"), "zone": "UTC", "open": { "mon-sun": "00:00-24:00" } }] },
        { "path": "/skills/-", "value": marked("Skill") },
    ]);
    let edited = shop.call("POST", "~/policy/edit", json!({ "changes": changes })).await;
    let rule = json!({ "when": { "tier": marked("Value") }, "queue": "sales" });
    let mailbox = json!({ "address": "shop@shop.example", "signature": marked("Signature"), "post_token_file": "post", "send": { "server": shop.mock().replace("http", "smtp"), "username": "" } });
    for (method, path, body) in [
        ("PUT", "~/policy".to_owned(), json!({ "text": edited["text"] })),
        ("PUT", policy("routing-rules", "Rule"), rule),
        ("PUT", policy("ticket-kinds", "Ticket"), json!({ "queue": "support" })),
        (
            "PUT",
            "~/resources/email/orders".to_owned(),
            json!({ "settings": mailbox, "secrets": { "post": "0123456789abcdef".repeat(2) } }),
        ),
        ("PUT", "/v1/tenants/2".to_owned(), json!({ "name": marked("Tenant") })),
        ("POST", "/v1/tokens".to_owned(), json!({ "name": marked("Token"), "role": "viewer" })),
    ] {
        shop.call(method, &path, body).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn on_the_pages_of_agents_supervisors_and_administrators() {
    let Some(shop) = Shop::open(false).await else { return };
    let browser = &shop.browser;
    change_settings(&shop).await;
    let (customer, past) = shop.past_customer().await;
    let (chat, mail) = (shop.chat("support").await, shop.mail().await);

    shop.load("desk", shop.node.agent(0)).await;
    browser.run(WATCH, vec![]).await;
    shop.serve(1, &chat).await;
    visit(browser, &format!("inbox/{chat}"), "Lin Support Visitor Attribute Message Response Note").await;
    browser
        .until(&format!(
            "[...document.querySelectorAll('.thread :is(img, canvas)')].some((one) => (one.alt ?? one.ariaLabel)?.includes({:?}))",
            "onerror=hacked"
        ))
        .await;
    browser.keys("#field", "/").await;
    shows(browser, "Title Reply").await;
    shop.act(1, json!({ "act": "pick", "conversation": mail })).await;
    visit(browser, &format!("inbox/{mail}"), "Sender Subject Body Attachment").await;
    browser.press("#mail-forward").await;
    browser.until("document.querySelector('.new-mail blockquote')").await;
    shows(browser, "Body").await;

    shop.load("console", shop.node.admin()).await;
    let history = shop.call("GET", &format!("~/history?conversation={past}"), Value::Null).await;
    let contact = history["contacts"][0]["contact"].as_str().expect("a contact");
    for (route, words) in [
        ("live", "Lin Chen Sales Support Visitor"),
        (&format!("live/{chat}"), "Message Response Note"),
        ("reports/queues", "Sales"),
        ("reports/agents", "Chen"),
        ("reports/tags", "Tag"),
        (&format!("conversations/{contact}"), "Chen Tag File Message Response Note"),
        ("customers", "Customer"),
        (&format!("customers/{customer}"), "Remark Plan"),
        ("settings/people", "Lin"),
        ("settings/skills", "Skill"),
        ("settings/codes/pause-reasons", "Lunch"),
        ("settings/widget", "Harbour"),
        ("settings/widget/inbox/shop", "Hello"),
        ("settings/email/email/orders", "Signature"),
        ("settings/queues", "Sales"),
        ("settings/queues/edit/sales", "Sold"),
        ("settings/hours", "Hours"),
        ("settings/rules", "Rule Value"),
        ("settings/tickets", "Ticket"),
        ("settings/replies", "Title Reply"),
        ("settings/faq", "Question Answer"),
        ("settings/tokens", "Token"),
        ("settings/tenants", "Tenant"),
        ("settings/policy", "Skill"),
    ] {
        visit(browser, route, words).await;
    }
    shop.load("wall", shop.node.admin()).await;
    shows(browser, "Sales Support").await;
    shop.browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn in_the_widget_and_on_the_site_around_it() {
    let Some(shop) = Shop::open(false).await else { return };
    let browser = &shop.browser;
    let face = json!({ "display": { "en": marked("Brand") }, "title": { "en": marked("Heading") }, "greeting": { "en": marked("Greeting") } });
    shop.call("PUT", "~/resources/inbox/site", json!({ "settings": { "origins": ["*"], "face": face } })).await;
    shop.act(1, json!({ "act": "sign_in" })).await;
    // This site has no Content Security Policy, so script would run.
    let script = format!("<script src='{}/widget.js' data-inbox=site async></script>", shop.node.base());
    let site = Site::serve(&format!("<!doctype html><html lang=en><title>Shop</title><h1>Tea shop</h1>{script}")).await;
    let frame = format!("{WIDGET}?.querySelector('iframe')");
    browser.go(site.base()).await;
    browser.until(&format!("{WIDGET}?.querySelector('button').offsetWidth")).await;
    browser.ask(&format!("{WIDGET}.querySelector('button').click()")).await;
    browser.enter_frame(&frame).await;
    browser.until(LIVE).await;
    browser.run(WATCH, vec![]).await;
    shows(browser, "Heading Greeting").await;
    browser.keys("#field", &format!("{}{ENTER}", marked("Question"))).await;
    browser.until("document.querySelector('[data-n][data-kind=customer]')").await;
    browser.keys("input[type=file]", &shop.node.file(&marked("Order.txt"), b"Tea")).await;
    let waiting = shop.until("~/contacts", |page| page["contacts"].get(0)).await;
    let claim = shop.serve(1, waiting["conversation"].as_str().expect("an id")).await;
    shows(browser, "Question Order Lin Response").await;

    browser.press("#close").await;
    browser.until("document.documentElement.dataset.open === 'false'").await;
    browser.leave_frame().await;
    shop.act(1, json!({ "act": "send", "claim": claim, "text": marked("Preview") })).await;
    browser.until(&format!("{WIDGET}.textContent.includes({:?})", marked("Preview"))).await;
    let traces = format!("Boolean(window.hacked || {WIDGET}.querySelector('#injected') || document.querySelector('#injected'))");
    assert_eq!(browser.ask(&traces).await, false);
    shop.browser.end().await;
}
