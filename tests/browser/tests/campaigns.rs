//! Campaigns in the console: their forms, lists and results, the do-not-call list, and what each role may do.

mod desk;

use crate::controls::shop::{Shop, marked};
use crate::settings::{confirm, save, save_is_refused, set};
use crate::support::{ENTER, picture, pictures, says};
use serde_json::{Value, json};
use tidegate_browser::{Browser, Site};

const ACCOUNTS: &str = "
[[tenant.channel]]
name = 'whatsapp'
account = 5
profile = 'whatsapp'
settings = { phone_number_id = '1', api = 'PROVIDER' }
secret_files = { app_secret = 'secret', verify_token = 'secret', access_token = 'secret' }
[[tenant.channel]]
name = 'sms'
account = 6
profile = 'twilio'
url = 'PROVIDER/v1/callbacks/sms'
settings = { account_sid = 'AC1', number = '+12125550100', api = 'PROVIDER' }
secret_files = { auth_token = 'secret' }
[[tenant.wechat]]
name = 'wechat'
account = 20
app_id = 'wx0000000000000000'
app_secret_file = 'secret'
callback_keys_file = 'keys'
api = 'PROVIDER'
[[tenant.form]]
name = 'survey'
file = 'survey.toml'
[http]
public_url = 'https://shop.example'
";
const SECRET: &str = "0123456789abcdef0123456789abcdef";
const SURVEY: &str = "title = 'Survey'\nquestion = [{ id = 'fresh', type = 'yes_no', ask = 'Was the tea fresh?' }]\n\
                      rule = [{ self_service = true, say = 'Thank you.' }]\n";
const KEEP_DOWNLOADS: &str =
    "URL.createObjectURL = (blob) => void (window.saved = blob); HTMLAnchorElement.prototype.click = () => {}";

/// A shop with every kind of account, and their provider, which accepts everything.
pub(crate) async fn shop(has_microphone: bool) -> Option<(Shop, Site)> {
    let provider = Site::serve(r#"{"id":"1","messages":[{"id":"2"}],"access_token":"token","expires_in":7200}"#).await;
    let accounts = ACCOUNTS.replace("PROVIDER", &provider.base().replace("localhost", "127.0.0.1"));
    let keys = format!("token {}", "A".repeat(43));
    let files = [("secret", SECRET), ("keys", &keys), ("survey.toml", SURVEY)];
    Some((Shop::with(has_microphone, &accounts, &files).await?, provider))
}

/// Creates a campaign that may call at any time, and returns its path below the tenant.
pub(crate) async fn create(shop: &Shop, mut settings: Value, addresses: &[&str]) -> String {
    settings["rules"]["hours"] = json!({ "mon-sun": "00:00-24:00" });
    let path = format!("campaigns/{}", shop.call("POST", "~/campaigns", settings).await["id"]);
    add_rows(shop, &path, addresses).await;
    path
}

async fn add_rows(shop: &Shop, path: &str, addresses: &[&str]) {
    let rows: Vec<_> = addresses.iter().map(|one| json!({ "addresses": [one], "attributes": { "name": marked("Ann") } })).collect();
    let report = shop.call("POST", &format!("~/{path}/rows"), json!({ "rows": rows })).await;
    assert_eq!(report["added"], addresses.len(), "{report}");
}

async fn go(browser: &Browser, path: &str) {
    browser.run(&format!("location.hash = '#/{path}'"), vec![]).await;
}

async fn fill(browser: &Browser, fields: &[(&str, &str)]) {
    for (name, value) in fields {
        set(browser, &format!(".shell-section [name='{name}']"), value).await;
    }
}

async fn sees(browser: &Browser, selector: &str, text: &str) {
    browser.until(&says(selector, text)).await;
}

async fn has(browser: &Browser, selector: &str) {
    browser.until(&format!("document.querySelector({selector:?})")).await;
}

/// The stored settings of the campaign on the screen.
async fn stored(shop: &Shop) -> Value {
    let id = shop.browser.until("location.hash.match(/\\d+/)?.[0]").await;
    shop.call("GET", &format!("~/campaigns/{}", id.as_str().expect("an id")), Value::Null).await["settings"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spreadsheet_is_checked_sent_and_exported() {
    let Some((shop, _provider)) = shop(false).await else { return };
    let browser = &shop.browser;
    shop.load("console", shop.node.admin()).await;
    browser.open_section("campaigns").await;
    browser.press("[data-tab=do-not-call]").await;
    fill(browser, &[("addresses", "c2@customer.example\nnobody"), ("address", "C2@customer.example")]).await;
    browser.press("#list-add").await;
    sees(browser, "#import-errors", "nobody").await;
    browser.press("#list-check").await;
    sees(browser, "#list-entry", "is on the list").await;
    pictures(browser, "campaign-do-not-call").await;

    browser.press("#add").await;
    fill(browser, &[("name", "Tea club"), ("account", "support"), ("message-subject", "Tea"), ("message-text", "Hello {Name}")])
        .await;
    fill(browser, &[("mon", "0-24"), ("rules-zone", "Nowhere")]).await;
    browser.keys("#copy-monday", ENTER).await;
    save_is_refused(browser, "Nowhere").await;
    has(browser, "[name=rules-zone][aria-invalid]").await;
    fill(browser, &[("rules-zone", "")]).await;
    save(browser).await;

    let rows: String =
        (1..=51).map(|n| format!("Customer {n};c{n}@customer.example;{}\n", if n > 3 { "no" } else { "yes" })).collect();
    let file = format!("Name;Email;Consent\n{rows}Again;c1@customer.example;yes\nWrong;nobody;yes\n");
    browser.press("#upload").await;
    browser.keys("[name=file]", &shop.node.file("list.csv", file.as_bytes())).await;
    sees(browser, "#import-errors td", "54").await;
    assert_eq!(shop.call("GET", "~/campaigns/1", Value::Null).await["counts"]["rows"], 0, "a check adds nothing");
    pictures(browser, "campaign-upload").await;
    browser.press_when_ready("#import").await;
    browser.press_when_ready("[data-page=next]").await;
    sees(browser, "#rows", "Customer 51").await;
    browser.press_when_ready("[data-page=previous]").await;

    browser.press("#upload").await;
    browser.keys("[name=file]", &shop.node.file("leads.csv", b"Email,Status\nc52@customer.example,DNCL\n")).await;
    sees(browser, "#import-columns-values", "DNCL").await;
    browser.keys("[data-value=DNCL]", "Leave").await;
    browser.press_when_ready("#import-columns-values button").await;
    sees(browser, "#import-counts", "Left out by the mapping: 1").await;
    fill(browser, &[("mapping-name", "Dialler")]).await;
    browser.press_when_ready("#mapping-save").await;
    sees(browser, "[name=saved-mapping]", "Dialler").await;
    browser.press("#upload-dialog .dialog-close").await;

    browser.press_when_ready("#start").await;
    has(browser, "#finish b").await;
    browser.press("#start-now").await;
    has(browser, "#campaign[data-state=finished]").await;
    sees(browser, "#rows", "On the do-not-call list").await;
    fill(browser, &[("result", "sent")]).await;
    browser.until("[...document.querySelectorAll('[data-row]')].map((one) => one.dataset.row).join() === '1,3'").await;
    pictures(browser, "campaign-results").await;
    browser.run(KEEP_DOWNLOADS, vec![]).await;
    browser.press_when_ready("[data-export=csv]").await;
    let exported = browser.until("window.saved?.text()").await.to_string();
    assert!(exported.contains("c3@customer.example") && !exported.contains("c2@"), "{exported}");
    browser.press_when_ready("[data-row='3']").await;
    sees(browser, "#row-dialog table", "Sent").await;
    pictures(browser, "campaign-row").await;
    browser.press("#row-dialog button").await;
    browser.press_when_ready("[data-erase='3']").await;
    browser.press("[data-confirm]").await;
    sees(browser, "#rows", "Erased").await;
    browser.press_when_ready("#delete").await;
    browser.press("[data-confirm]").await;
    sees(browser, ".campaigns", "No campaigns yet").await;

    browser.press("[data-tab=do-not-call]").await;
    fill(browser, &[("address", "c2@customer.example")]).await;
    browser.press("#list-check").await;
    confirm(browser, "#list-remove").await;
    sees(browser, "#list-entry", "is not on the list").await;
    shop.browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn saving_keeps_what_the_api_set_and_each_role_has_its_controls() {
    let Some((shop, _provider)) = shop(false).await else { return };
    let browser = &shop.browser;
    let settings = json!({
        "name": "Renewals", "account": "hotline", "queue": "sales", "continuous": true, "retention_days": 40,
        "call": { "form": "survey", "person_key": "5" },
        "rules": { "preset": "us", "consent_required": false, "abandon_cap_percent": 1.5, "zones": { "+1555": ["America/Chicago"] },
                   "retry_after_s": { "busy": 61 }, "retry_dispositions_s": { "retired": 7 } },
        "triggers": [{ "on": "ticket_closed", "exits": [], "dispositions": ["retired"], "delay_s": 3_601 }],
    });
    let path = create(&shop, settings, &["+15552220101"]).await;
    let load = async |role: &str| {
        let made = shop.call("POST", "/v1/tokens", json!({ "name": role, "role": role })).await;
        shop.load("console", made["token"].as_str().expect("a token")).await;
        go(browser, &path).await;
        has(browser, "#campaign").await;
    };
    load("supervisor").await;
    browser.press("#edit").await;
    fill(browser, &[("script", "Mine"), ("rules-ring_s", "25")]).await;
    let mut expected = stored(&shop).await;
    (expected["script"], expected["rules"]["attempts_max"]) = (json!("Theirs"), json!(5));
    shop.call("PUT", &format!("~/{path}"), expected.clone()).await;
    save_is_refused(browser, "Somebody else").await;
    save(browser).await;
    (expected["script"], expected["rules"]["ring_s"]) = (json!("Mine"), json!(25));
    assert_eq!(stored(&shop).await, expected);

    browser.press("#start").await;
    sees(browser, "#finish", "no agent").await;
    fill(browser, &[("agents", "3")]).await;
    browser.press("#forecast-again").await;
    has(browser, "#finish b").await;
    pictures(browser, "campaign-start").await;
    browser.press("#start-now").await;
    sees(browser, "#idle", "agent").await;
    sees(browser, "[data-figure=abandonment]", "1.5%").await;
    pictures(browser, "campaign-running").await;
    browser.press_when_ready("#campaign-pause").await;
    has(browser, "#campaign[data-state=paused]").await;
    browser.size(390, 844).await;
    picture(browser, "campaign-narrow.png").await;
    browser.size(1280, 800).await;

    load("viewer").await;
    assert_eq!(
        browser.ask("[...document.querySelectorAll('#campaign button')].map((one) => one.id).join()").await,
        "edit,forecast"
    );
    browser.press("#edit").await;
    has(browser, "#editor:not(:has(#save)) [name=script]:disabled").await;
    load("operator").await;
    confirm(browser, "#stop").await;
    has(browser, "#campaign[data-state=stopped]:not(:has(#start))").await;
    shop.browser.end().await;
}

mod nightly {
    use super::{create, fill, go, has, shop, stored};
    use crate::settings::save;
    use crate::support::pictures;
    use crate::voice::sip::wav;
    use serde_json::json;
    use std::time::{Duration, Instant};
    use tidegate_browser::PATIENCE;

    #[tokio::test(flavor = "multi_thread")]
    async fn every_mode_and_channel_is_saved_as_typed() {
        let Some((shop, _provider)) = shop(false).await else { return };
        let browser = &shop.browser;
        let line = json!({ "numbers": ["+15550200"], "dial": ["+1555*"], "trunk": [{ "addresses": ["127.0.0.1"], "server": "sip:127.0.0.1" }] });
        shop.call("PUT", "~/resources/voice/second", json!({ "settings": line })).await;
        shop.load("console", shop.node.admin()).await;
        go(browser, "settings/queues/edit/sales").await;
        fill(browser, &[("outbound_reserve", "2")]).await;
        save(browser).await;
        assert_eq!(shop.call("POST", "~/policy/edit", json!({})).await["document"]["queue"][0]["outbound_reserve"], 2);
        go(browser, "settings/voice/voice/second").await;
        fill(browser, &[("trunk-0-calls_per_second", "7")]).await;
        browser.keys("[data-upload=recordings]", &shop.node.file("reminder.wav", &wav(&[0; 800]))).await;
        has(browser, "[data-file=reminder]").await;
        browser.press("#save").await;
        let rate = shop.until("~/resources/voice/second", |line| line.pointer("/settings/trunk/0/calls_per_second")).await;
        assert_eq!(rate, 7);
        shop.load("console", shop.node.admin()).await;

        browser.size(1280, 2400).await;
        let cases: [&[(&str, &str)]; 7] = [
            &[("mode", "preview"), ("queue", "sales"), ("script", "Hello {name}"), ("rules-preset", "uk")],
            &[("account", "second"), ("mode", "predictive"), ("queue", "sales"), ("call-caller-recording", "reminder")],
            &[("mode", "ai"), ("call-form", "survey"), ("call-language", "zh"), ("call-person_key", "1")],
            &[
                ("account", "second"),
                ("mode", "message"),
                ("call-message-recording", "reminder"),
                ("call-on_machine", "leave_message"),
            ],
            &[("account", "sms"), ("message-text", "Hello")],
            &[("account", "whatsapp"), ("message-template", "reminder"), ("message-language", "en_US")],
            &[("account", "wechat"), ("message-template", "reminder"), ("message-link", "https://shop.example/")],
        ];
        for (index, fields) in cases.into_iter().enumerate() {
            go(browser, "campaigns/new").await;
            fill(browser, &[("name", &format!("Campaign {index}"))]).await;
            fill(browser, fields).await;
            let has_template = fields[1].0 == "message-template";
            if has_template {
                browser.press("#add-message-parameters").await;
                fill(browser, &[("message-parameters-0-key", "thing1"), ("message-parameters-0-value", "{name}")]).await;
            }
            browser.keys("#add-trigger", " ").await;
            browser.keys("[data-choice=sold]", " ").await;
            fill(browser, &[("triggers-0-delay_s", "2h")]).await;
            pictures(browser, &format!("campaign-form-{index}")).await;
            save(browser).await;
            let settings = stored(&shop).await;
            for (name, value) in fields {
                assert_eq!(settings.pointer(&format!("/{}", name.replace('-', "/"))), Some(&json!(value)), "{settings}");
            }
            assert_eq!(settings["message"]["parameters"]["thing1"] == "{name}", has_template);
            assert_eq!(settings["triggers"][0]["delay_s"], 7_200);
            assert_eq!(settings["triggers"][0]["dispositions"], json!(["sold"]));
        }
        browser.size(1280, 800).await;
        go(browser, "campaigns").await;
        has(browser, "#campaigns").await;
        pictures(browser, "campaign-list").await;
        shop.browser.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_effect_on_inbound_is_shown_before_a_start() {
        let Some((shop, _provider)) = shop(false).await else { return };
        shop.clear(1).await;
        for _ in 0..32 {
            shop.serve(1, &shop.chat("sales").await).await;
            shop.clear(1).await;
        }
        shop.act(1, json!({ "act": "ready" })).await;
        let path = create(&shop, json!({ "name": "Renewals", "account": "hotline", "queue": "sales" }), &["+15552220101"]).await;
        let begun = Instant::now();
        while shop.call("POST", &format!("~/{path}/forecast"), json!({})).await["inbound_unknown"] == "too_little_history" {
            assert!(begun.elapsed() < 2 * PATIENCE, "a minute of traffic is enough");
            // Paces: asks again, and leaves the node the processor.
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
        shop.load("console", shop.node.admin()).await;
        go(&shop.browser, &path).await;
        shop.browser.press("#start").await;
        super::sees(&shop.browser, "#inbound td:last-child", "%").await;
        pictures(&shop.browser, "campaign-inbound").await;
        shop.browser.end().await;
    }
}
