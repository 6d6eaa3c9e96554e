//! Workforce management from end to end: a planner with a file and no node, and a planner, an agent and a supervisor on a node.
//!
//! The long tier runs each journey in both languages.

#[path = "../../serve/workforce/shop.rs"]
pub(crate) mod shop;

use crate::support::{self, AWAKE, CTRL, LIVE, picture, says};
use serde_json::{Value, json};
use shop::{DAYS, Shop};
use std::process::Command;
use tidegate_browser::{Browser, Node, binary};

const DELETE: &str = "\u{e017}";
/// True once the figures are those of the schedule in the grid.
const SIMULATED: &str = "document.querySelector('#grid')?.dataset.revision
    && document.querySelector('#headlines[aria-busy=false]')?.dataset.revision === document.querySelector('#grid').dataset.revision";
const KEEP_DOWNLOAD: &str =
    "window.saved = null; URL.createObjectURL = (blob) => void (window.saved = blob); HTMLAnchorElement.prototype.click = () => {}";

/// A browser that speaks one language.
struct User {
    browser: Browser,
    language: &'static str,
}

impl User {
    async fn new(language: &'static str) -> Self {
        Self { browser: Browser::start(1440, 900, AWAKE).await, language }
    }

    async fn open(&self, node: &Node, page: &str, token: &str) {
        self.browser.go("about:blank").await;
        self.browser.go(&format!("{}/{page}/?lang={}#token={token}", node.base(), self.language)).await;
    }

    /// Opens a workforce page by the navigation.
    async fn visit(&self, page: &str) {
        self.press(&format!(".workforce > nav [data-tab={page}]")).await;
        self.sees(&format!("[data-workforce={page}]")).await;
    }

    async fn press(&self, selector: &str) {
        self.browser.press_when_ready(selector).await;
    }

    async fn sees(&self, selector: &str) {
        self.browser.until(&format!("document.querySelector({selector:?})")).await;
    }

    async fn fill(&self, selector: &str, value: &str) {
        let set = format!("one.value = {value:?}, ['input', 'change'].map((name) => one.dispatchEvent(new Event(name))), true");
        self.browser.until(&format!("(one => one && ({set}))(document.querySelector({selector:?}))")).await;
    }

    async fn text(&self, expression: &str) -> String {
        self.browser.until(expression).await.as_str().expect("text").to_owned()
    }

    /// The first number in an element, once it has one.
    async fn number(&self, selector: &str) -> f64 {
        let digits = format!("document.querySelector({selector:?})?.textContent.replaceAll(',', '').match(/[\\d.]+/)?.[0]");
        self.text(&digits).await.parse().expect("a number")
    }

    async fn figure(&self, name: &str) -> f64 {
        self.number(&format!("[data-figure={name}] .tile-value")).await
    }

    /// The page shows no failure and clips nothing. Its accessibility is checked in the long tier, and the grid's in both.
    async fn inspect(&self, name: &str) {
        assert_eq!(self.browser.ask("document.querySelector('.problem, #crashed')?.textContent").await, Value::Null, "{name}");
        picture(&self.browser, &format!("workforce-{name}-{}.png", self.language)).await;
        if support::nightly() || name == "grid" {
            self.browser.assert_accessible().await;
        }
    }

    /// From data that has been read to the form for a new schedule, by pressing "next".
    async fn forecast_and_staff(&self) {
        for (page, ready) in [("data", "#data-queues"), ("forecast", "#forecast-totals"), ("staffing", "#staffing-totals")] {
            self.sees(&format!("[data-workforce={page}] {ready}")).await;
            self.inspect(page).await;
            self.press("#next").await;
        }
        self.sees("#build").await;
    }

    /// The file that a button saves. It is taken from the page, because the headless shell refuses downloads.
    async fn download(&self, button: &str) -> Vec<u8> {
        self.browser.run(KEEP_DOWNLOAD, vec![]).await;
        self.press(button).await;
        self.browser.until("window.saved !== null").await;
        serde_json::from_value(self.browser.ask("saved.arrayBuffer().then((all) => [...new Uint8Array(all)])").await)
            .expect("bytes")
    }

    /// Downloads the files of a command that the page shows, and returns what it prints with `--json`.
    async fn run_command(&self, id: &str) -> Value {
        let card = format!("details:has(#{id})");
        self.press(&format!("{card} summary")).await;
        let files = format!("[...document.querySelectorAll('{card} [data-file]')].map((one) => one.dataset.file)");
        let names: Vec<String> = serde_json::from_value(self.browser.ask(&files).await).expect("names");
        let dir = tempfile::tempdir().expect("a directory");
        for name in names {
            std::fs::write(dir.path().join(&name), self.download(&format!("{card} [data-file='{name}']")).await).expect("written");
        }
        let line = self.text(&format!("document.getElementById('{id}').value")).await;
        let script = format!("\"$0\" {} --json", line.strip_prefix("tidegate ").expect("a command"));
        let ran = Command::new("sh").args(["-c", &script]).arg(binary()).current_dir(dir.path()).output().expect("it runs");
        serde_json::from_slice(&ran.stdout).unwrap_or_else(|_| panic!("{line}: {}", String::from_utf8_lossy(&ran.stderr)))
    }
}

/// Four weeks of one queue, from 08:00 to 17:00 UTC.
fn genesys_export() -> String {
    let mut file = "Interval Start UTC Date,Queue,Media Type,Offered,Interactions Handled,Total Handle Time\n".to_owned();
    for (day, slot) in (1..=28).flat_map(|day| (0..18).map(move |slot| (day, slot))) {
        let (offered, hour, minute) = (8 + (day * 7 + slot * 3) % 5, 8 + slot / 2, slot % 2 * 30);
        file += &format!("2026-02-{day:02}T{hour:02}:{minute:02}:00Z,<b>Sales,voice,{offered},{offered},{}\n", offered * 200);
    }
    file
}

async fn plan_from_an_export(language: &'static str) {
    let (planner, user) = (Node::planner().await, User::new(language).await);
    let browser = &user.browser;
    browser.go(&format!("{}/?lang={language}", planner.base())).await;
    browser.keys("#data-file", &planner.file("genesys.csv", genesys_export().as_bytes())).await;
    user.forecast_and_staff().await;
    user.inspect("new").await;
    user.press("#build").await;
    browser.until(SIMULATED).await;
    user.inspect("grid").await;
    let (hours, level) = (user.figure("paid_hours").await, user.figure("service_level").await);
    let printed = user.run_command("command").await;
    assert_eq!(printed["shifts"]["cover"]["groups"][0]["hours"].as_f64(), Some(hours));

    browser.keys("#grid .shift", DELETE).await;
    user.sees("#undo:enabled").await;
    browser.until(SIMULATED).await;
    assert!(user.figure("paid_hours").await < hours && user.figure("service_level").await < level);
    browser.type_keys(&format!("{CTRL}z")).await;
    user.sees("#redo:enabled").await;
    browser.until(SIMULATED).await;
    assert_eq!((user.figure("paid_hours").await, user.figure("service_level").await), (hours, level));

    user.press("#grid .shift").await;
    user.fill("#shift [name=start]", "7am").await;
    user.inspect("shift").await;
    user.press("#save-shift").await;
    browser.until(&says("#grid .shift", "07:00–")).await;
    assert!(user.download("#workbook").await.starts_with(b"PK"));
    user.press("[data-span]").await;
    user.sees("#timeline [data-kind=meal]").await;
    user.inspect("timeline").await;

    user.visit("shift-types").await;
    user.press("#add-type").await;
    user.fill("[name='1.name']", "<b>Late").await;
    user.press("#save").await;
    user.sees(".toasts .good").await;
    user.inspect("shift-types").await;
    user.visit("people").await;
    user.press("#add-people").await;
    user.fill("[name=names]", "Agent A\nAgent B").await;
    user.press("#save").await;
    user.press("#people [data-terms]").await;
    user.press("[name=preferred_shift_types][value='<b>Late']").await;
    user.inspect("terms").await;
    user.press("#save").await;
    browser.until(&says("#people tbody tr", "<b>Late")).await;
    user.browser.end().await;
}

/// Forecasts, schedules and publishes the week that begins today. Returns an agent's id, and a later day on which they work.
async fn publish(user: &User, node: &Node) -> (String, String) {
    user.open(node, "console", &token(node, "planner").await).await;
    user.browser.open_section("workforce").await;
    for control in ["#data-history", "#take-history"] {
        user.press(control).await;
    }
    user.forecast_and_staff().await;
    user.fill("#schedule-week", &user.text("document.querySelector('#schedule-week option')?.value").await).await;
    user.press("#build").await;
    user.browser.until(SIMULATED).await;
    user.press("#publish").await;
    user.inspect("publish").await;
    user.press("#confirm-publish").await;
    user.sees("#week-status[data-draft=false]").await;
    let shift = "document.querySelector('#grid td:nth-of-type(3) .shift')";
    (
        user.text(&format!("{shift}.closest('tr').dataset.person")).await,
        user.text(&format!("{shift}.closest('td').dataset.day")).await,
    )
}

async fn token(node: &Node, role: &str) -> String {
    let made = node.say("POST", "/v1/tokens", &json!({ "name": role, "role": role, "tenant": 1 }).to_string()).await;
    made["token"].as_str().unwrap_or_else(|| panic!("{made}")).to_owned()
}

async fn run_a_week(language: &'static str) {
    let shop = Shop::now();
    let node = Node::with("127.0.0.1:0", &Shop::config(), &shop.policy(), &[]).await;
    node.ask("/v1/tenants/1/reports/queues?from=2020-01-01&to=2020-01-01").await;
    shop.add_contacts(&node.data_dir(), DAYS);
    let user = User::new(language).await;
    let (person, day) = publish(&user, &node).await;

    let seat: usize = person.split('-').next().and_then(|seat| seat.parse().ok()).expect("a seat");
    user.open(&node, "desk", node.agent(seat - 1)).await;
    user.browser.until(LIVE).await;
    user.browser.open_section("workforce").await;
    user.sees(&format!(".my-day[data-day='{day}'] .my-shift")).await;
    user.inspect("my-shifts").await;
    user.press("#ask-leave").await;
    user.fill("#leave-form [name=first]", &day).await;
    user.press("#request-send").await;
    user.sees("#my-requests [data-status=pending]").await;
    user.visit("my-adherence").await;
    user.sees("#my-adherence :is(.notice.warn, #adherence-total)").await;

    user.open(&node, "console", &token(&node, "supervisor").await).await;
    user.browser.open_section("workforce").await;
    user.visit("requests").await;
    user.press("#requests [data-review]").await;
    let level = async |column: u8| user.number(&format!("#effect-days tr[data-day='{day}'] td:nth-child({column})")).await;
    assert!(level(3).await < level(2).await, "the leave lowers that day's service level");
    user.inspect("request").await;
    user.press("#request-review [data-action=approve]").await;
    user.browser.until("!document.querySelector('#request-review')").await;
    user.visit("schedule").await;
    user.sees(&format!("#grid [data-person='{person}'] [data-day='{day}'] [data-leave=true]")).await;

    user.visit("adherence").await;
    user.sees("#adherence-live [data-status=out][data-deviation=late]").await;
    user.inspect("adherence").await;

    shop.add_contacts(&node.data_dir(), 0);
    user.visit("day").await;
    user.sees("#day-gaps li").await;
    let before = user.figure("simulated").await;
    user.press("#day-propose").await;
    user.sees("#day-proposals article").await;
    user.inspect("day").await;
    // A supervisor may change shifts, but neither skills nor peak plans.
    user.press("#day-proposals article:not([data-kind=skills], [data-kind=peak_plan]) [data-action=review]").await;
    user.press("#day-apply").await;
    user.sees("#day-applied [data-kind]").await;
    user.browser
        .until(&format!("parseFloat(document.querySelector('[data-figure=simulated] .tile-value')?.textContent) > {before}"))
        .await;
    user.browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_planner_gets_from_an_export_to_a_roster_in_chinese() {
    plan_from_an_export("zh").await;
}

mod nightly {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_week_is_planned_published_and_followed() {
        super::run_a_week("en").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_planner_gets_from_an_export_to_a_roster() {
        super::plan_from_an_export("en").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_week_is_planned_published_and_followed_in_chinese() {
        super::run_a_week("zh").await;
    }
}
