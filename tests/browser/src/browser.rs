//! A browser under its driver, by default Debian's Chromium: windows, keys, and questions to a page.
//!
//! A question is an expression of JavaScript; [`Browser::until`] asks it again until it is true, and fails with what the page
//! showed. It refuses to know our pages. The driver and the browser are processes of their own and end with the value.

use fantoccini::elements::Element;
use fantoccini::wd::{Capabilities, WindowHandle};
use fantoccini::{Client, ClientBuilder, Locator};
use hyper_util::client::legacy::connect::HttpConnector;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};
use tidegate_harness::{is_root, lease_ports, require, skip};
use tokio::process::{Child, Command};

/// Longest time that anything may take before a test gives up: a guard against hanging, never a measure.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Leaves out the browser's own interface and services, which are two thirds of the cost of a start.
const LEAN: [&str; 5] = [
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,\
     PreloadTopChromeWebUI,SpareRendererForSitePerProcess",
    "--disable-extensions",
    "--disable-component-update",
    "--disable-component-extensions-with-background-pages",
    "--disable-software-rasterizer",
];

/// Switches that keep background windows at full speed: each is somebody's foreground window.
pub const AWAKE: &[&str] =
    &["--disable-background-timer-throttling", "--disable-renderer-backgrounding", "--disable-backgrounding-occluded-windows"];

const HEADLESS_SHELL: &str = "/usr/bin/chromium-headless-shell";

/// A browser with at least one window.
pub struct Browser {
    _driver: Driver,
    /// Takes all that the browser writes.
    _home: tempfile::TempDir,
    client: Client,
}

/// The driver, first of a process group that its browser belongs to.
struct Driver(Child);

impl Drop for Driver {
    fn drop(&mut self) {
        // A driver that is killed alone leaves its browser running.
        if let Some(group) = self.0.id() {
            let _gone = std::process::Command::new("sh").args(["-c", &format!("kill -KILL -{group}")]).status();
        }
    }
}

impl Browser {
    /// Starts one, with a window of this size and the browser's further arguments.
    pub async fn start(width: u32, height: u32, further: &[&str]) -> Self {
        require(&["chromedriver"]);
        let (port, home) = (lease_ports(1), tempfile::tempdir().expect("a directory"));
        let mut command = Command::new("chromedriver");
        command.arg(format!("--port={port}"));
        let mut arguments = vec!["--headless=new".into(), "--disable-dev-shm-usage".into(), "--disable-gpu".into()];
        arguments.extend([format!("--window-size={width},{height}"), "--lang=en".into()]);
        arguments.extend(LEAN.iter().chain(further).map(|one| (*one).to_owned()));
        // Its sandbox does not start for the superuser; anybody else keeps it.
        if is_root() {
            arguments.push("--no-sandbox".into());
        }
        let mut wanted = Capabilities::new();
        let mut options = json!({ "args": arguments, "prefs": { "download.default_directory": home.path() } });
        // The same engine at half the processor time, but without the browser's permissions and privacy settings.
        // So tests that pass other switches get the whole browser, and so does the long tier.
        if further == AWAKE && Path::new(HEADLESS_SHELL).exists() && std::env::var_os("TIDEGATE_NIGHTLY").is_none() {
            options["binary"] = json!(HEADLESS_SHELL);
        }
        if width < 500 {
            // No window is that narrow; a telephone is.
            options["mobileEmulation"] = json!({ "deviceMetrics": { "width": width, "height": height, "pixelRatio": 1.0 } });
        }
        wanted.insert("goog:chromeOptions".into(), options);
        Self::connect(command, port, home, wanted).await
    }

    /// Runs a driver that listens on `port`, and has it start its browser.
    pub(crate) async fn connect(mut command: Command, port: u16, home: tempfile::TempDir, wanted: Capabilities) -> Self {
        command.stdout(Stdio::null()).stderr(Stdio::null()).process_group(0).current_dir(home.path());
        command.envs(["HOME", "TMPDIR", "XDG_CACHE_HOME", "XDG_CONFIG_HOME"].map(|name| (name, home.path())));
        let driver = Driver(command.spawn().unwrap_or_else(|error| panic!("{:?}: {error}", command.as_std().get_program())));
        let begun = Instant::now();
        let client = loop {
            // The driver listens a moment after it starts.
            let mut builder = ClientBuilder::new(HttpConnector::new());
            match builder.capabilities(wanted.clone()).connect(&format!("http://127.0.0.1:{port}")).await {
                Ok(client) => break client,
                Err(error) if begun.elapsed() > PATIENCE => panic!("no browser: {error}"),
                // Paces: asks again, and leaves the driver the processor.
                Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        };
        Self { _driver: driver, _home: home, client }
    }

    /// Opens an address in the current window.
    pub async fn go(&self, address: &str) {
        self.client.goto(address).await.unwrap_or_else(|error| panic!("{address}: {error}"));
    }

    /// Loads the page again.
    pub async fn reload(&self) {
        self.client.refresh().await.expect("a page to load again");
    }

    /// The value of an expression.
    pub async fn ask(&self, expression: &str) -> Value {
        self.run(&format!("return {expression}"), Vec::new()).await
    }

    /// Runs a function's body with arguments.
    pub async fn run(&self, body: &str, arguments: Vec<Value>) -> Value {
        self.client.execute(body, arguments).await.unwrap_or_else(|error| panic!("{body}: {error}"))
    }

    /// Waits until an expression is true.
    pub async fn until(&self, expression: &str) -> Value {
        let begun = Instant::now();
        while begun.elapsed() < PATIENCE {
            let value = self.ask(expression).await;
            let is_false = matches!(&value, Value::Null | Value::Bool(false)) || value == json!(0) || value == json!("");
            if !is_false {
                return value;
            }
            // Paces: each question costs three processes some time, so a long wait asks less often.
            tokio::time::sleep((begun.elapsed() / 4).clamp(Duration::from_millis(20), Duration::from_millis(150))).await;
        }
        let shown = self.ask("document.body.innerText").await;
        panic!("never: {expression}; the page shows: {shown}");
    }

    /// Has the current page note when an expression is true, for what it shows only a moment; [`Self::until`] is given what comes back.
    pub async fn watch(&self, expression: &str) -> &'static str {
        let watch = format!(
            "window.watcher?.disconnect(); window.seen = false;
             window.watcher = new MutationObserver(() => {{ window.seen ||= Boolean({expression}); }});
             window.watcher.observe(document.body, {{ subtree: true, childList: true, attributes: true, characterData: true }});"
        );
        self.run(&watch, Vec::new()).await;
        "window.seen"
    }

    /// Types into the element that a selector names, once it is there.
    pub async fn keys(&self, selector: &str, keys: &str) {
        self.until(&format!("document.querySelector({selector:?})")).await;
        let element = self.client.find(Locator::Css(selector)).await.unwrap_or_else(|error| panic!("{selector}: {error}"));
        element.send_keys(keys).await.unwrap_or_else(|error| panic!("{selector}: {error}"));
    }

    /// Types into whatever has the focus.
    pub async fn type_keys(&self, keys: &str) {
        let element = self.client.active_element().await.expect("an element with the focus");
        element.send_keys(keys).await.unwrap_or_else(|error| panic!("{keys}: {error}"));
    }

    /// Presses the element that a selector names, once it is there.
    pub async fn press(&self, selector: &str) {
        self.until(&format!("document.querySelector({selector:?})")).await;
        let element = self.client.find(Locator::Css(selector)).await.unwrap_or_else(|error| panic!("{selector}: {error}"));
        element.click().await.unwrap_or_else(|error| panic!("{selector}: {error}"));
    }

    /// Opens a section of the workplace, from the rail or from More.
    pub async fn open_section(&self, name: &str) {
        self.open_entry(&format!("[data-section={name}], #section-{name}"), "#more-sections").await;
    }

    /// The same for a page of Settings.
    pub async fn open_settings_page(&self, name: &str) {
        self.open_entry(&format!(".settings-nav [data-tab={name}]"), "#more-settings").await;
    }

    async fn open_entry(&self, entry: &str, more: &str) {
        self.until(&format!("document.querySelector('{entry}, {more}')")).await;
        if self.ask(&format!("!document.querySelector('{entry}')")).await == true {
            self.press_when_ready(more).await;
        }
        self.press_when_ready(entry).await;
    }

    /// The sections in the rail and under More, sorted.
    pub async fn sections(&self) -> Vec<String> {
        let has_more = self.ask("!!document.querySelector('#more-sections')").await == true;
        if has_more {
            self.press_when_ready("#more-sections").await;
            self.until("document.querySelector('.rail [role=menuitem]')").await;
        }
        let names = "[...document.querySelectorAll('[data-section], .rail [role=menuitem]')]
            .map((one) => one.dataset.section ?? one.id.replace('section-', '')).sort()";
        let names = serde_json::from_value(self.ask(names).await).expect("names");
        if has_more {
            self.ask("document.querySelector('.rail .popover').hidePopover()").await;
        }
        names
    }

    /// Presses a visible, enabled element. Like a person, it tries again while something covers or replaces it.
    pub async fn press_when_ready(&self, selector: &str) {
        self.press_found(&format!(
            "[...document.querySelectorAll({selector:?})].find((one) => one.checkVisibility() && !one.disabled)"
        ))
        .await;
    }

    /// The same for the element that an expression gives, which may be in a shadow tree.
    pub async fn press_found(&self, ready: &str) {
        let begun = Instant::now();
        loop {
            let element = self.element(ready).await;
            // The driver scrolls only as far as the window's edge, where a bar may be.
            self.ask(&format!("{ready}?.scrollIntoView({{ block: 'center', behavior: 'instant' }})")).await;
            match element.click().await {
                Ok(()) => return,
                Err(error) => assert!(begun.elapsed() < PATIENCE, "{ready}: {error}"),
            }
        }
    }

    /// The element that an expression gives, once it is there.
    async fn element(&self, expression: &str) -> Element {
        let found = self.until(expression).await;
        let id = found.as_object().and_then(|element| element.values().next()?.as_str()).expect("an element");
        Element::from_element_id(self.client.clone(), id.to_owned().into())
    }

    /// Goes into the frame that an expression gives, once it is there.
    pub async fn enter_frame(&self, expression: &str) {
        self.element(expression).await.enter_frame().await.unwrap_or_else(|error| panic!("{expression}: {error}"));
    }

    /// Returns to the page around the current frame.
    pub async fn leave_frame(&self) {
        self.client.enter_parent_frame().await.expect("a page around it");
    }

    /// Fails if axe-core finds anything serious or critical in the current page or frame.
    pub async fn assert_accessible(&self) {
        let modules = std::env::var("TIDEGATE_AXE").unwrap_or_else(|_| skip("TIDEGATE_AXE names no node_modules with axe-core"));
        if self.ask("typeof axe").await == "undefined" {
            self.run(&std::fs::read_to_string(format!("{modules}/axe-core/axe.min.js")).expect("axe-core"), Vec::new()).await;
        }
        // Colours are judged once they have faded in.
        let check = "const ends = document.getAnimations().filter((one) => one.effect.getTiming().iterations !== Infinity);
            return Promise.allSettled(ends.map((one) => one.finished))
            .then(() => axe.run({ iframes: false, preload: false, resultTypes: ['violations'] }))
            .then(({ violations }) => violations.filter((one) => ['serious', 'critical'].includes(one.impact))
                .flatMap((one) => one.nodes.map((node) => `${one.id}: ${node.target}: ${node.failureSummary}`)))";
        assert_eq!(self.run(check, Vec::new()).await, json!([]));
    }

    /// The current window.
    pub async fn window(&self) -> WindowHandle {
        self.client.window().await.expect("a window")
    }

    /// A window (or a tab) more, which is then the current one.
    pub async fn another(&self, is_tab: bool) -> WindowHandle {
        let made = self.client.new_window(is_tab).await.expect("a window");
        self.switch(&made.handle).await;
        made.handle
    }

    /// Makes a window the current one.
    pub async fn switch(&self, window: &WindowHandle) {
        self.client.switch_to_window(window.clone()).await.expect("the window is there");
    }

    /// Sets the window's size.
    pub async fn size(&self, width: u32, height: u32) {
        self.client.set_window_size(width, height).await.expect("a size");
    }

    /// What the window shows, as PNG.
    pub async fn picture(&self) -> Vec<u8> {
        self.client.screenshot().await.expect("a picture")
    }

    /// Ends the browser.
    pub async fn end(self) {
        let _ = self.client.close().await;
    }
}
