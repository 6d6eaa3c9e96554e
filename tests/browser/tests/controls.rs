//! Every control of every page is pressed. None may throw, make a request that the node cannot understand, show a message's
//! id or leave a serious accessibility fault, and every form that creates something must succeed.
//!
//! `controls.js` does the pressing; each test here gives it one part of the product.

mod campaigns;
pub(crate) mod shop;
mod workforce;

use crate::support::nightly;
use serde_json::{Value, json};
use shop::Shop;
use tidegate_channels::client::http::send;

/// The sections of the workplace. Each has a test here, or in `training.rs`.
const SECTIONS: [&str; 10] =
    ["inbox", "live", "peak", "reports", "campaigns", "workforce", "training", "conversations", "customers", "settings"];
/// The pages of Settings for two of its three tests. The third takes all others.
const ACCOUNT_PAGES: [&str; 2] = ["email", "messaging"];
const RESOURCE_PAGES: [&str; 9] = ["cards", "forms", "tools", "widget", "voice", "ai", "review", "retention", "quotas"];

/// A pattern for the keys that only the long tier presses: fields that are generated from a schema, providers whose forms are
/// like another's, and commands that repeat a button.
const REPETITIVE: &str = concat!(
    r"> \w+ generated|/new/(microsoft|gmail|netease|qq|wecom|messenger|twilio|feishu|dingtalk|douyin|weibo|signed)|",
    r#"\[commands\] > button "(?!close"|transfer)"#
);

fn english_messages() -> String {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../console/l10n/en")).expect("the messages");
    files.map(|file| std::fs::read_to_string(file.expect("a file").path()).expect("text")).collect()
}

async fn install(shop: &Shop) {
    if shop.browser.ask("typeof crawl").await == "undefined" {
        shop.browser.run(include_str!("controls.js"), vec![json!(english_messages())]).await;
    }
}

async fn open(shop: &Shop, hash: &str) {
    install(shop).await;
    shop.browser.run("return crawl.open(arguments[0])", vec![json!(hash)]).await;
}

/// Loads the page again if the crawler asks for it, and says whether it did.
async fn reload_if_stale(shop: &Shop, page: &str, token: &str) -> bool {
    let is_stale = shop.browser.ask("window.crawl?.isStale").await == true;
    if is_stale {
        shop.load(page, token).await;
    }
    is_stale
}

/// Writes what was pressed to the directory for pictures, if there is one.
fn record(state: &Value) {
    if let Ok(directory) = std::env::var("TIDEGATE_PICTURES") {
        let name =
            format!("{}{}{}", state["page"], state["route"], state["within"]).replace(|letter: char| !letter.is_alphabetic(), "");
        std::fs::write(format!("{directory}/controls-{name}.json"), format!("{state:#}")).expect("the record is written");
    }
}

/// Presses all that a part of the page has or comes to show, and returns what went wrong.
///
/// `scope` overrides the crawler's defaults. `start` shows the part afresh, and replaces what pressing has used up. Each of
/// `expected` is part of a key that must have been pressed.
async fn crawl(shop: &Shop, scope: Value, expected: &[&str], start: impl AsyncFn()) -> Vec<String> {
    let mut state = json!({
        // The elements whose controls are pressed, beside dialogs and menus, and the addresses at which they are.
        "within": ".shell-section", "route": "",
        // The elements among them whose controls another test presses.
        "except": null,
        // Where the agent's offers can be read, and with which token.
        "seat": null,
        // How many parts of an address name a page.
        "depth": 1,
        // The controls that are pressed again in each view of a page.
        "own": "#save, #test, #export, #report *",
        // Whether the last of like rows is used, not the first.
        "prefersLast": false,
        // Problems that a person may meet here, and data that looks like a message's id.
        "refusals": [], "names": [],
        // What is typed, by a pattern for the field's name and id.
        "values": {}, "mock": shop.mock(),
        "isThorough": nightly(), "repetitive": REPETITIVE,
    });
    state.as_object_mut().expect("an object").extend(scope.as_object().expect("an object").clone());
    let (mut wish, begun) = (json!("restart"), std::time::Instant::now());
    while wish != "done" {
        if wish == "restart" {
            start().await;
            install(shop).await;
        } else if wish == "axe" {
            shop.browser.assert_accessible().await;
        }
        let mut result = shop.browser.run("return crawl.run(arguments[0])", vec![state]).await;
        (wish, state) = (result[0].take(), serde_json::from_str(result[1].as_str().expect("the state")).expect("JSON"));
        record(&state);
    }
    let controls = state["controls"].as_object().expect("controls");
    let (pressed, left): (Vec<_>, Vec<_>) = controls.keys().partition(|key| controls[*key]["isPressed"] == true);
    let count = |name: &str| state[name].as_array().map_or(0, Vec::len);
    println!(
        "{} {}: {} controls in {} views, {} presses, {} starts, {:.1?}",
        state["page"],
        state["route"],
        pressed.len(),
        count("views"),
        state["presses"],
        count("history"),
        begun.elapsed()
    );
    let mut faults: Vec<String> = serde_json::from_value(state["errors"].clone()).expect("texts");
    for view in state["views"].as_array().expect("views").iter().filter_map(Value::as_str) {
        // A provider of one's own needs a profile, which the crawler cannot write.
        let creates = view.split('/').any(|part| part == "new") && !view.ends_with(')') && !view.ends_with("/custom");
        if creates && state["saved"][view] != true {
            faults.push(format!("{view} was never saved: {}", state["saved"][view]));
        }
    }
    faults.extend(left.iter().map(|key| format!("seen, but never pressed: {key}")));
    faults.extend(
        expected.iter().filter(|part| !pressed.iter().any(|key| key.contains(*part))).map(|part| format!("never seen: {part}")),
    );
    faults
}

async fn finish(shop: Shop, faults: &[Vec<String>]) {
    shop.browser.end().await;
    assert!(faults.iter().all(Vec::is_empty), "{}", faults.concat().join("\n"));
}

async fn settings(is_mine: impl Fn(&str) -> bool) {
    let Some(shop) = Shop::open(false).await else { return };
    shop.load("console", shop.node.admin()).await;
    open(&shop, "#/settings").await;
    shop.browser.press_when_ready("#more-settings").await;
    shop.browser.until("!document.querySelector('#more-settings')").await;
    let pages = shop.browser.until("[...document.querySelectorAll('.settings-nav a')].map((one) => one.dataset.tab)").await;
    let pages: Vec<String> = serde_json::from_value(pages).expect("names");
    assert!(ACCOUNT_PAGES.iter().chain(&RESOURCE_PAGES).all(|page| pages.contains(&(*page).to_owned())), "{pages:?}");
    let values = json!({
        "-addresses": "127.0.0.1", "^phone-.*address": "sip:agent@HOST", "^address |-(from|to) ": "teaCOUNT@shop.example",
        "^numbers|-number ": "+1555020COUNT", "^dial ": "+1555*", "^zone": "Asia/Shanghai", "^aes_key": "a".repeat(43),
        "-urls ": "turn:127.0.0.1", "signing_key": "a".repeat(44),
    });
    let mut faults = Vec::new();
    for page in pages.iter().filter(|page| is_mine(page)) {
        let route = format!("#/settings/{page}");
        let scope = json!({ "within": ".settings-content", "route": route, "depth": 2, "prefersLast": true, "values": values });
        faults.push(crawl(&shop, scope, &[], async || open(&shop, &route).await).await);
    }
    finish(shop, &faults).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_of_team_routing_and_system() {
    settings(|page| !ACCOUNT_PAGES.contains(&page) && !RESOURCE_PAGES.contains(&page)).await;
}

/// Lin's inbox, with a colleague at work and a customer who waits.
async fn inbox(has_microphone: bool) -> Option<Shop> {
    let shop = Shop::open(has_microphone).await?;
    shop.past_customer().await;
    shop.load("desk", shop.node.agent(0)).await;
    Some(shop)
}

async fn show(shop: &Shop, conversation: &str, part: &str) {
    open(shop, &format!("#/inbox/{conversation}")).await;
    shop.browser
        .until(&format!("document.querySelector('.thread[data-conversation=\"{conversation}\"][data-phase=active] {part}')"))
        .await;
}

fn inbox_scope(within: &str) -> Value {
    // The inbox asks for any conversation in its lists, and says so if the agent may not read it.
    json!({ "within": within, "route": "#/inbox", "refusals": ["foreign-conversation"], "values": { "-(to|cc|bcc)\\b": "li@customer.example" } })
}

#[tokio::test(flavor = "multi_thread")]
async fn inbox_with_a_chat() {
    let Some(shop) = inbox(false).await else { return };
    let start = async || {
        let is_fresh = reload_if_stale(&shop, "desk", shop.node.agent(0)).await;
        shop.clear(1).await;
        if is_fresh {
            let claim = shop.serve(1, &shop.chat("support").await).await;
            shop.act(1, json!({ "act": "snooze", "claim": claim, "for_ms": 3_600_000 })).await;
        }
        // Two offers come at once. They are new contacts, since those that Lin has declined are held back for up to a minute.
        shop.cancel_waiting().await;
        for _ in 0..2 {
            shop.chat("sales").await;
        }
        let conversation = shop.chat("support").await;
        shop.serve(1, &conversation).await;
        show(&shop, &conversation, "#field").await;
    };
    let mut scope = inbox_scope(".desk, .desk-overlays");
    // Dialling starts a call. `inbox_with_a_mail_and_a_call` presses its controls, with a microphone and a new call at each start.
    scope["except"] = json!(".call, .phone-dock");
    scope["seat"] = json!({ "path": "/v1/tenants/1/seats/1", "token": shop.node.admin() });
    let expected = ["\"accept\"", "button send", "button end", "button snooze", "button transfer", "dial-call"];
    let mut faults = vec![crawl(&shop, scope, &expected, &start).await];
    // A row's menu depends on its conversation, which may have ended by the time the menu is opened above.
    shop.load("desk", shop.node.agent(0)).await;
    let row = inbox_scope("#inbox-list li:has(> a[aria-current=true])");
    faults.push(crawl(&shop, row, &["list-snooze"], start).await);
    finish(shop, &faults).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn inbox_with_a_mail_and_a_call() {
    let Some(shop) = inbox(true).await else { return };
    let mail = async || {
        reload_if_stale(&shop, "desk", shop.node.agent(0)).await;
        shop.clear(1).await;
        let conversation = shop.mail().await;
        shop.act(1, json!({ "act": "pick", "conversation": conversation })).await;
        show(&shop, &conversation, "#mail-to").await;
    };
    let mut faults =
        vec![crawl(&shop, inbox_scope(".thread .mail, .thread .compose"), &["mail-forward", "button send"], mail).await];
    let call = async || {
        shop.clear(1).await;
        let bearer = format!("Bearer {}", shop.node.agent(0));
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let id = std::time::UNIX_EPOCH.elapsed().expect("a time").as_nanos().to_string();
        let body = json!({ "id": id, "number": "+15550142" }).to_string().into_bytes();
        let (_, placed) = send(shop.node.base(), "POST", "/v1/desk/lines/hotline/calls", &headers, body).await.expect("an answer");
        let conversation = placed["conversation"].as_str().unwrap_or_else(|| panic!("{placed}"));
        show(&shop, conversation, ".call:is([data-state=live], [data-state=incoming])").await;
    };
    let in_bar = ["call-hold", "call-mute", "call-record", "call-keypad", "call-outside", "call-hang-up"];
    faults.push(crawl(&shop, inbox_scope(".call"), &in_bar, &call).await);
    let other = shop.chat("sales").await;
    let docked = async || {
        call().await;
        open(&shop, &format!("#/inbox/{other}")).await;
        shop.browser.until("document.querySelector('.phone-dock [data-state=live]')").await;
    };
    let in_dock = ["\"mute\"", "\"unmute\"", "\"hold\"", "\"resume\"", "\"hang up\""];
    faults.push(crawl(&shop, inbox_scope(".phone-dock"), &in_dock, docked).await);
    finish(shop, &faults).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sections_for_supervisors() {
    let Some(shop) = Shop::open(false).await else { return };
    shop.past_customer().await;
    let token = shop.team_lead().await;
    shop.load("console", &token).await;
    let mut sections = SECTIONS;
    sections.sort_unstable();
    assert_eq!(shop.browser.sections().await, sections);
    let watch = async || {
        shop.clear(2).await;
        let conversation = shop.chat("sales").await;
        shop.serve(2, &conversation).await;
        open(&shop, &format!("#/live/{conversation}")).await;
    };
    let mut faults = vec![crawl(&shop, json!({ "route": "#/live/", "within": "#watch" }), &["whisper"], watch).await];
    for (section, expected) in [
        ("live", &["watch"][..]),
        ("peak", &["switch on", "preview", "forecast"]),
        ("reports", &["export"]),
        ("conversations", &["contact"]),
        ("customers", &["erase", "merge"]),
    ] {
        let route = format!("#/{section}");
        let start = async || {
            reload_if_stale(&shop, "console", &token).await;
            if section == "live" {
                shop.clear(2).await;
                shop.serve(2, &shop.chat("sales").await).await;
                shop.chat("sales").await;
            } else if section == "customers" {
                shop.clear(2).await;
                shop.past_customer().await;
            }
            open(&shop, &route).await;
        };
        let within = if section == "live" { ".live > .page" } else { ".shell-section" };
        faults.push(crawl(&shop, json!({ "route": route, "within": within }), expected, start).await);
    }
    finish(shop, &faults).await;
}

/// Other tests use these pages in the short tier.
mod nightly {
    use super::shop::{PASSWORD, Shop};
    use super::{ACCOUNT_PAGES, RESOURCE_PAGES, crawl, finish, settings};
    use crate::support::{chat, write};
    use serde_json::{Value, json};

    #[tokio::test(flavor = "multi_thread")]
    async fn settings_of_mail_and_messaging() {
        settings(|page| ACCOUNT_PAGES.contains(&page)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn settings_of_other_resources() {
        settings(|page| RESOURCE_PAGES.contains(&page)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn navigation_wall_sign_in_and_chat() {
        let Some(shop) = Shop::open(false).await else { return };
        let (browser, base) = (&shop.browser, shop.node.base());
        shop.team_lead().await;
        let fresh = async |page: &str, part: &str| {
            shop.forget().await;
            browser.go(&format!("{base}/{page}?lang=en")).await;
            browser.until(&format!("document.querySelector('{part}')")).await;
        };
        let whole = json!({ "within": "body" });
        let mut faults = vec![crawl(&shop, whole.clone(), &["language"], async || fresh("", "nav a").await).await];
        let values = json!({ "^login": "wang", "^(password|new|repeat)": PASSWORD });
        let sign_in = json!({ "within": "body", "values": values });
        faults.push(crawl(&shop, sign_in, &["button submit", "reveal"], async || fresh("sign-in/", "#login").await).await);
        faults.push(crawl(&shop, whole.clone(), &[], async || shop.load("wall", shop.node.admin()).await).await);
        let rail = json!({ "within": ".rail", "depth": 0 });
        faults.push(crawl(&shop, rail, &["sign-out", "open-wall"], async || shop.load("console", shop.node.admin()).await).await);
        shop.act(1, json!({ "act": "sign_in" })).await;
        let visit = async || {
            shop.clear(1).await;
            shop.forget().await;
            chat(browser, base).await;
        };
        faults.push(crawl(&shop, whole, &["button send", "button leave"], visit).await);
        let served = async || {
            visit().await;
            write(browser, "Is the tea fresh?").await;
            browser.until("document.querySelector('[data-n][data-kind=customer]')").await;
            let page = shop.call("GET", "~/contacts?state=waiting", Value::Null).await;
            let newest = page["contacts"].as_array().expect("contacts").iter().max_by_key(|one| one["began_at_ms"].as_u64());
            let claim = shop.serve(1, newest.and_then(|one| one["conversation"].as_str()).expect("a conversation")).await;
            shop.act(1, json!({ "act": "end", "claim": claim })).await;
            browser.until("document.querySelector('.survey')").await;
        };
        faults.push(crawl(&shop, json!({ "within": "main" }), &["button value"], served).await);
        finish(shop, &faults).await;
    }
}
