//! A team goes from `tidegate init` to its first report, through the pages alone: no file is edited, and the node never restarts.
//!
//! The owner sets everything up. Wei is the customer, Ann the agent and Sue the supervisor. Ann is also a team lead, because merging
//! customers takes that role. They use one window in turn, and axe-core checks each page on the way.

use crate::mail::servers::{MailServers, PASSWORD, SUPPORT};
use crate::support::{ENTER, LIVE, picture, says};
use crate::voice::sip::{AGENT, Listener, SippCaller};
use crate::voice::with_microphone;
use serde_json::{Value, json};
use std::ops::Deref;
use tidegate_browser::{Browser, Node, Site};
use tidegate_harness::lease_ports;

const WEI: &str = "wei@customer.example";
const SUPPLIER: &str = "parts@customer.example";
const ANN: &str = "ann@shop.example";
const SUE: &str = "sue@shop.example";
const STAFF_PASSWORD: &str = "a kettle sings at dawn";
const COLOR: &str = "#7b2cbf";
const PIXEL: &[u8] = include_bytes!("pixel.png");
const WIDGET: &str = "document.querySelector('tidegate-widget')?.shadowRoot";
const DESKTOP: u32 = 1_360;
const PHONE: u32 = 390;

/// Keeps the page's audio connection, for its statistics. Firefox plays nothing without a sound card.
const KEEP_PEER: &str = "window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(...given) { super(...given); window.peer = this; } };";
const HEARS_CALLER: &str = "window.peer.getStats().then((all) =>
    [...all.values()].some((one) => one.type === 'inbound-rtp' && one.totalAudioEnergy > 0.001))";

#[derive(Clone, Copy, Debug)]
enum Engine {
    Chromium,
    Firefox,
}

struct Journey {
    browser: Browser,
    node: Node,
    mail: MailServers,
    sip: String,
    language: &'static str,
    /// Begins the names of its pictures.
    name: String,
}

impl Deref for Journey {
    type Target = Browser;

    fn deref(&self) -> &Browser {
        &self.browser
    }
}

fn there(selector: &str) -> String {
    format!("document.querySelector({selector:?})")
}

/// What everybody does.
impl Journey {
    fn say(&self, english: &'static str, chinese: &'static str) -> &'static str {
        if self.language == "zh" { chinese } else { english }
    }

    async fn click(&self, selector: &str) {
        self.press_when_ready(selector).await;
    }

    async fn sees(&self, selector: &str, text: &str) {
        self.until(&says(selector, text)).await;
    }

    async fn fill(&self, fields: &[(&str, &str)]) {
        for (name, text) in fields {
            self.keys(&format!("[name={name}]"), text).await;
        }
    }

    /// For controls that open a window of the browser's own.
    async fn choose(&self, selector: &str, value: &str) {
        self.until(&there(selector)).await;
        let body = "const control = document.querySelector(arguments[0]); control.value = arguments[1];
            for (const type of ['input', 'change']) control.dispatchEvent(new Event(type, { bubbles: true }));";
        self.run(body, vec![json!(selector), json!(value)]).await;
    }

    /// The page is in the reader's language, accessible, and nowhere clipped.
    async fn check(&self, page: &str) {
        assert_eq!(self.ask("document.documentElement.lang").await, self.say("en", "zh-CN"), "{page}");
        picture(self, &format!("{}-{page}.png", self.name)).await;
        self.assert_accessible().await;
    }

    async fn section(&self, name: &str) {
        self.open_section(name).await;
    }

    async fn save(&self) {
        self.click("#save").await;
        self.until(&format!("{} && !document.querySelector('.form-bar [role=status]').textContent", there("[data-remove]"))).await;
        self.until(&there("#editor[aria-busy=false]")).await;
        assert_eq!(
            self.ask("document.querySelector('.settings [role=alert], #warnings, #not-in-force')?.textContent").await,
            Value::Null
        );
    }

    async fn join(&self, link: &str, login: Option<&str>) {
        self.go(&link.replacen("/sign-in/#", &format!("/sign-in/?lang={}#", self.language), 1)).await;
        if let Some(login) = login {
            self.keys("#login", login).await;
        }
        self.keys("#new", STAFF_PASSWORD).await;
        self.keys("#repeat", STAFF_PASSWORD).await;
        self.check("sign-in").await;
        self.click("#submit").await;
        self.until(&there("[data-section][aria-current]")).await;
    }

    async fn join_by_mail(&self, address: &str) {
        let letter = self.mail.read(address, 1);
        let text = letter["text"].as_str().expect("text");
        assert_eq!(text.contains("邀请"), self.language == "zh", "{text}");
        self.join(text.split_whitespace().find(|word| word.starts_with(self.node.base())).expect("a link"), None).await;
    }

    async fn sign_out(&self) {
        self.click("#account").await;
        self.click("#account-sign-out").await;
        if self.until("document.querySelector('#leave, #submit')?.id").await == "leave" {
            self.click("#leave").await;
        }
        self.until(&there("#password")).await;
    }
}

/// The owner.
impl Journey {
    async fn step(&self, name: &str) {
        self.click("[data-tab=start]").await;
        self.click(&format!("[data-step={name}][data-done=false] a")).await;
    }

    async fn brand_the_widget(&self) -> Site {
        self.step("widget").await;
        self.fill(&[("face-display-en", "Harbour <b>Tea</b>"), ("face-display-zh", "海港<b>茶铺</b>")]).await;
        self.choose("[name=face-color]", COLOR).await;
        self.keys("[data-upload='/face/logo_file']", &self.node.file("logo.png", PIXEL)).await;
        self.sees("#preview", self.say("Harbour <b>Tea</b>", "海港<b>茶铺</b>")).await;
        self.until("document.querySelector('#preview img')?.naturalWidth").await;
        self.choose("[name=look-lang]", self.language).await;
        let snippet = self.until("document.querySelector('#snippet').value.match(/.*data-lang.*/)?.[0]").await;
        let head = format!("<!doctype html><html lang={}><meta name=viewport content='width=device-width'>", self.language);
        let site = Site::serve(&format!("{head}<title>Shop</title><h1>Tea shop</h1>{}", snippet.as_str().expect("code"))).await;
        self.fill(&[("origins", site.base())]).await;
        self.save().await;
        assert_eq!(self.ask("document.querySelector('[name=origins]').value").await, site.base());
        self.until("document.querySelector('#preview img[src*=\"web/logo\"]')?.naturalWidth").await;
        self.check("widget-form").await;
        site
    }

    async fn connect_the_mailbox(&self) {
        self.step("email").await;
        self.click("[data-new=imap]").await;
        let (imap, smtp) = (format!("127.0.0.1:{}", self.mail.imaps), format!("smtp://127.0.0.1:{}", self.mail.submission));
        self.fill(&[("address", SUPPORT), ("password_file", PASSWORD), ("imap-server", &imap), ("send-server", &smtp)]).await;
        self.choose("[name=queue]", "support").await;
        self.click("#advanced summary").await;
        self.keys("[data-upload='/ca_file']", &self.mail.path("certificate.pem").display().to_string()).await;
        // So that the node asks no DNS server about senders.
        self.click("[data-add='/verify']").await;
        self.fill(&[("verify-trusted_header", "mx.shop.example")]).await;
        self.click("#advanced summary").await;
        self.click("#test").await;
        self.until(&there("#test-result [data-ok]")).await;
        assert_eq!(self.ask("document.querySelector('#test-result [data-ok=false]')?.textContent").await, Value::Null);
        self.check("mailbox-test").await;
        self.click("#test-result button").await;
        self.save().await;

        self.click("[data-tab=widget]").await;
        self.click("[data-edit=support]").await;
        self.until("document.querySelector('[name=email-mailbox]')?.value === 'mail'").await;
        self.choose("[name=email-delay_s]", self.say("1s", "1秒")).await;
        self.save().await;
    }

    async fn invite(&self, name: &str, address: &str) {
        self.click("#add").await;
        self.choose("[name=role]", "supervisor").await;
        self.fill(&[("name", name), ("login", address)]).await;
        self.click("#save").await;
        self.until(&there(&format!("[data-invited='{address}'][data-mail=sent]"))).await;
    }

    async fn add_the_ai_agent(&self) {
        self.step("ai").await;
        self.until("document.querySelector('[name=entry-0-answer]') && !document.body.innerText.includes('[U+')").await;
        self.fill(&[("entry-0-questions", self.faq().0), ("entry-0-answer", self.faq().1)]).await;
        self.save().await;
        self.until(&format!("document.querySelector('[name=entry-0-answer]')?.value === {:?}", self.faq().1)).await;
        self.until("location.hash.includes('/ai/ai/')").await;
        self.check("ai-form").await;
        self.click("[data-tab=people]").await;
        self.until("document.querySelector('[data-manage]')?.closest('tr').querySelectorAll('a, button').length === 1").await;
        self.click("[data-manage]").await;
        self.until(&there("[name=entry-0-answer]")).await;
    }

    fn faq(&self) -> (&'static str, &'static str) {
        (self.say("Is shipping free?", "包邮吗？"), self.say("Shipping is free from 30 euros.", "满 99 元包邮。"))
    }

    async fn add_the_line(&self) {
        self.step("voice").await;
        self.click("#add").await;
        self.click("[name=trunk-0-register]").await;
        self.fill(&[("numbers", "+1 555 0100"), ("trunk-0-addresses", "127.0.0.1")]).await;
        self.save().await;
        self.check("line-form").await;
    }

    async fn set_up(&self, first_link: &str) -> Site {
        self.join(first_link, Some("owner")).await;
        self.section("settings").await;
        let site = self.brand_the_widget().await;
        self.connect_the_mailbox().await;
        self.step("team").await;
        self.invite("Ann", ANN).await;
        self.invite("Sue", SUE).await;
        self.check("people").await;
        self.add_the_ai_agent().await;
        self.add_the_line().await;
        self.click("[data-tab=start]").await;
        self.until("document.querySelectorAll('[data-step][data-done=true]').length === 5").await;
        self.check("checklist").await;
        self.sign_out().await;
        site
    }
}

/// The customer, the agent and the supervisor.
impl Journey {
    fn question(&self) -> &'static str {
        self.say("Do you sell a spare lid for the blue teapot?", "蓝色茶壶的壶盖可以单独买吗？")
    }

    async fn write_with_nobody_online(&self, site: &Site) {
        self.go(site.base()).await;
        let launcher = format!("{WIDGET}?.querySelector('button')");
        self.until(&format!("{launcher}?.offsetWidth && getComputedStyle({launcher}).backgroundColor === 'rgb(123, 44, 191)'"))
            .await;
        self.press_found(&launcher).await;
        self.enter_frame(&format!("{WIDGET}?.querySelector('iframe')")).await;
        self.sees("h1", self.say("Harbour <b>Tea</b>", "海港<b>茶铺</b>")).await;
        self.until(&format!("{LIVE} && document.querySelector('header img')?.naturalWidth")).await;
        self.keys("#field", &format!("{}{ENTER}", self.faq().0)).await;
        self.sees("ol", self.faq().1).await;
        self.click(".human").await;
        self.keys(".nobody [name=email]", &format!("{WEI}{ENTER}")).await;
        self.sees(".by-email", WEI).await;
        self.keys("#field", &format!("{}{ENTER}", self.question())).await;
        self.until(
            "document.querySelectorAll('[data-n][data-kind=customer]').length >= 2 && !document.querySelector('[data-outgoing]')",
        )
        .await;
        self.check("widget").await;
        self.leave_frame().await;
    }

    /// By the keyboard's way: the desk drops a click on an offer that has only just appeared under the pointer.
    async fn accept(&self) {
        self.until(&there(".offer .accept:not(:disabled)")).await;
        self.ask("document.querySelector('.offer .accept').click()").await;
        self.until("!document.querySelector('.offer')").await;
    }

    async fn end_the_conversation(&self, button: &str) {
        self.click(button).await;
        self.until("!document.querySelector('#end')").await;
        if self.ask("Boolean(document.querySelector('.wrapup'))").await == true {
            self.click(".wrapup [data-code]").await;
        }
    }

    async fn answer_and_snooze(&self) {
        self.section("inbox").await;
        self.click("#ready").await;
        self.accept().await;
        self.sees(".log", self.question()).await;
        let answer = self.say("I will ask our supplier. Could you send a photo?", "我去问一下供应商，可以发张照片吗？");
        self.keys("#field", &format!("{answer}{ENTER}")).await;
        let letter = self.mail.read(WEI, 1);
        assert!(letter["text"].as_str().is_some_and(|text| text.contains(answer) && text.contains("Ann")), "{letter}");
        self.check("chat").await;
        self.click("#more").await;
        self.click("[role=menuitem]:has(.lucide-alarm-clock)").await;
        self.click("[data-snooze=tomorrow]").await;
        self.until("!document.querySelector('#field')").await;
        self.choose("#list-status", "snoozed").await;
        self.until(&there("a[data-status=snoozed]")).await;
        self.check("snoozed").await;
        self.choose("#list-status", "open").await;
    }

    async fn forward_to_the_supplier(&self) {
        let (text, photo) = (self.say("Here is the photo of the lid.", "这是壶盖的照片。"), data_encoding::HEXLOWER.encode(PIXEL));
        self.mail.send(&json!({ "text": text, "headers": { "Subject": "Teapot" }, "attachments": { "lid.png": photo } }));
        // An e-mail needs no accepting.
        self.click("a[data-status=active]").await;
        self.sees(".mail", text).await;
        self.check("mail").await;
        self.click("#mail-forward").await;
        self.keys("#new-to", SUPPLIER).await;
        self.keys("#new-text", "Do you have this lid?").await;
        self.check("forward").await;
        self.click("#new-send").await;
        let forward = self.mail.read(SUPPLIER, 1);
        assert_eq!(
            (&forward["headers"]["subject"], &forward["attachments"]),
            (&json!("Fwd: Teapot"), &json!({ "lid.png": photo }))
        );
        self.until(&there(".mail.out[data-delivery=sent]")).await;
        self.keys("#field", "Our supplier will send one.").await;
        self.click("#send").await;
        assert_eq!(self.mail.read(WEI, 2)["headers"]["subject"], "Re: Teapot");
        self.until("document.querySelectorAll('.mail.out[data-delivery=sent]').length === 2").await;
        self.end_the_conversation("#end").await;
    }

    /// Returns the address of the caller's page.
    async fn take_a_call(&self) -> Value {
        self.run(KEEP_PEER, vec![]).await;
        let caller = SippCaller::call(&self.sip, '1');
        self.accept().await;
        self.until(&there(".call[data-state=live]")).await;
        caller.audio.hears(&[AGENT]);
        self.until(HEARS_CALLER).await;
        self.check("call").await;
        let page = self.ask("document.querySelector('#customer-page-link').href").await;
        self.end_the_conversation("#call-hang-up").await;
        caller.ends_well();
        page
    }

    async fn merge_the_caller_and_the_writer(&self, callers_page: Value) {
        self.run("location.href = arguments[0]", vec![callers_page]).await;
        self.click("#customer-merge").await;
        let watch = "new PerformanceObserver((list) => { window.hasSearched ||= list.getEntries().some(({ name }) => \
                     decodeURIComponent(name).includes(`=${arguments[0]}`)) }).observe({ type: 'resource' })";
        self.run(watch, vec![WEI.into()]).await;
        self.keys("#merge-search", WEI).await;
        // The search begins after a pause and replaces the list, which would swallow a click on the old one.
        self.until("window.hasSearched").await;
        self.sees("#merge-dialog [data-customer]", WEI).await;
        self.click("#merge-dialog [data-customer]").await;
        self.click("#merge-confirm").await;
        self.until(&there("[data-unmerge]")).await;
        self.until(&["hotline", "Teapot", WEI].map(|text| says("#customer-page", text)).join(" && ")).await;
        assert_eq!(self.ask(&says("#customer-page h1", "U+")).await, false, "a customer without a name has a readable title");
        self.check("customer").await;
    }

    async fn read_the_report(&self) {
        self.section("reports").await;
        // Midnight may have passed.
        self.click("[data-period=last-7]").await;
        self.click("[data-tab=channels]").await;
        let channels = ["support", "mail", "hotline"].map(|name| says("#report tbody", name)).join(" && ");
        // The e-mail and the call have ended, and the chat is snoozed.
        let totals =
            "['contacts', 'answered', 'open'].map((name) => document.querySelector(`[data-total=${name}]`)?.textContent).join()";
        // The history follows the log, so Sue refreshes a report that is behind.
        let refresh = "document.querySelector('[data-total]') && document.querySelector('#refresh').click()";
        self.until(&format!("{totals} === '2,2,1' || {refresh}")).await;
        self.until(&channels).await;
        self.check("report").await;
        self.click("[data-total=contacts] a").await;
        self.until("document.querySelectorAll('#results [data-contact]').length === 2").await;
        self.sees("#results", "Our supplier will send one.").await;
        self.check("conversations").await;
        self.section("reports").await;
        self.click("[data-tab=agents]").await;
        self.sees("#report tbody", "Ann").await;
    }
}

async fn journey(engine: Engine, language: &'static str, width: u32) {
    let (mail, sip) = (MailServers::start(), format!("127.0.0.1:{}", lease_ports(1)));
    let (node, printed) = Node::init(&["--lang", language, "--sip", &sip, "--allow-network", "127.0.0.1"]).await;
    let browser = match engine {
        Engine::Chromium => with_microphone(&node, AGENT, width).await,
        Engine::Firefox => Browser::firefox(width, 860, AGENT).await,
    };
    let journey =
        Journey { browser, node, mail, sip, language, name: format!("journey-{engine:?}-{language}-{width}").to_lowercase() };
    let site = journey.set_up(printed["first_admin_link"].as_str().expect("a link")).await;
    journey.write_with_nobody_online(&site).await;
    journey.join_by_mail(ANN).await;
    journey.answer_and_snooze().await;
    journey.forward_to_the_supplier().await;
    let callers_page = journey.take_a_call().await;
    journey.merge_the_caller_and_the_writer(callers_page).await;
    journey.sign_out().await;
    journey.join_by_mail(SUE).await;
    journey.read_the_report().await;
    journey.browser.end().await;
}

macro_rules! journeys {
    ($($name:ident: $engine:ident, $language:literal, $width:ident;)*) => {$(
        #[tokio::test(flavor = "multi_thread")]
        async fn $name() {
            journey(Engine::$engine, $language, $width).await;
        }
    )*};
}

journeys! {
    chromium_in_english_on_a_desktop: Chromium, "en", DESKTOP;
    firefox_in_chinese_on_a_phone: Firefox, "zh", PHONE;
}

mod nightly {
    use super::{DESKTOP, Engine, PHONE, journey};

    journeys! {
        chromium_in_english_on_a_phone: Chromium, "en", PHONE;
        chromium_in_chinese_on_a_desktop: Chromium, "zh", DESKTOP;
        chromium_in_chinese_on_a_phone: Chromium, "zh", PHONE;
        firefox_in_english_on_a_desktop: Firefox, "en", DESKTOP;
        firefox_in_english_on_a_phone: Firefox, "en", PHONE;
        firefox_in_chinese_on_a_desktop: Firefox, "zh", DESKTOP;
    }
}
