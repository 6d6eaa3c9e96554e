//! Debian's Firefox under geckodriver, with a profile that reaches no other host and has a fake microphone.

use crate::browser::Browser;
use fantoccini::wd::Capabilities;
use serde_json::json;
use std::fs;
use tidegate_harness::{lease_ports, require, skip};
use tokio::process::Command;

const FIREFOX: &str = "/usr/lib/firefox-esr/firefox-esr";

/// Hides the browser's own bars, which keep a window from being as narrow as a phone.
const BARE_WINDOW: &str =
    ":root, body, #browser { min-width: 0 !important } #navigator-toolbox { visibility: collapse !important }";

impl Browser {
    /// Starts Firefox, with pages of this size and a microphone that plays a tone. `TIDEGATE_GECKODRIVER` names its driver.
    pub async fn firefox(width: u32, height: u32, microphone_hertz: f32) -> Self {
        require(&[FIREFOX]);
        let driver = std::env::var("TIDEGATE_GECKODRIVER").unwrap_or_else(|_| skip("TIDEGATE_GECKODRIVER names no geckodriver"));
        let (port, home) = (lease_ports(3), tempfile::tempdir().expect("a directory"));
        let profile = home.path().join("profile");
        fs::create_dir_all(profile.join("chrome")).expect("a directory");
        fs::write(profile.join("chrome/userChrome.css"), BARE_WINDOW).expect("written");
        let mut command = Command::new(driver);
        command.args([
            format!("--port={port}"),
            format!("--marionette-port={}", port + 1),
            format!("--websocket-port={}", port + 2),
        ]);
        // Firefox then ends rather than connect to another host.
        command.env("MOZ_DISABLE_NONLOCAL_CONNECTIONS", "1");
        let offline = json!({
            // Addresses and `localhost` still work.
            "network.dns.disabled": true,
            "network.trr.mode": 5,
            "network.proxy.type": 0,
            "network.captive-portal-service.enabled": false,
            "network.connectivity-service.enabled": false,
            "services.settings.server": "data:,#remote-settings-dummy/v1",
            "media.gmp-manager.updateEnabled": false,
            "dom.push.connection.enabled": false,
            // No multicast DNS.
            "media.peerconnection.ice.obfuscate_host_addresses": false,
            "media.peerconnection.ice.loopback": true,
        });
        let microphone = json!({
            "media.navigator.streams.fake": true,
            "media.navigator.permission.disabled": true,
            "media.navigator.audio.fake_frequency": microphone_hertz as u32,
            "permissions.default.microphone": 1,
            "media.autoplay.default": 0,
        });
        let lean = json!({
            "toolkit.legacyUserProfileCustomizations.stylesheets": true,
            "dom.ipc.processPrelaunch.enabled": false,
            "fission.autostart": false,
            "browser.cache.disk.enable": false,
            "browser.newtabpage.enabled": false,
            "browser.newtab.preload": false,
            "browser.ml.enable": false,
            "browser.translations.enable": false,
            "signon.rememberSignons": false,
            "sidebar.revamp": false,
            "layout.frame_rate": 20,
        });
        let prefs: serde_json::Map<_, _> =
            [offline, microphone, lean].iter().flat_map(|group| group.as_object().cloned().expect("an object")).collect();
        let options = json!({ "binary": FIREFOX, "args": ["-headless", "-profile", profile], "prefs": prefs });
        let browser = Self::connect(command, port, home, Capabilities::from_iter([("moz:firefoxOptions".into(), options)])).await;
        browser.size(width, height).await;
        browser.until(&format!("innerWidth === {width}")).await;
        browser
    }
}
