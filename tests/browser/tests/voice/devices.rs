//! The ring, the choice of audio devices, and the softphone in Firefox.

use super::sip::{AGENT, CALLER, Listener, SippCaller};
use super::{IN_CALL, RINGS, TAP, accept, hears, ready_desk, start};
use crate::support::{ESCAPE, desk, pictures, says};
use tidegate_browser::Browser;

pub(crate) const TRACK: &str = "peer.getSenders()[0].track";
const PLAYER: &str = "document.querySelector('.log audio')";

/// Hides every device but the defaults, as if a headset were unplugged.
pub(crate) const UNPLUG: &str =
    "const all = navigator.mediaDevices, open = all.getUserMedia.bind(all), { track } = peer.getSenders()[0];
    all.enumerateDevices = async () => [];
    all.getUserMedia = (wanted) => open(wanted.audio.deviceId ? { audio: { deviceId: { exact: 'gone' } } } : wanted);
    track.stop(); track.dispatchEvent(new Event('ended')); all.dispatchEvent(new Event('devicechange'));";
pub(crate) const PLUG_IN: &str = "const all = navigator.mediaDevices;
    delete all.enumerateDevices; delete all.getUserMedia; all.dispatchEvent(new Event('devicechange'));";

/// Returns the device's id as JavaScript.
pub(crate) async fn choose(browser: &Browser, name: &str, position: u8) -> String {
    browser.press(&format!("[name={name}] option:nth-child({position})")).await;
    browser.until(&format!("document.querySelector('[name={name}]').value")).await.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_rings_on_the_chosen_device_and_outlasts_a_change_and_the_loss_of_the_headset() {
    let node = start("record = true", "").await;
    let browser = ready_desk(&node).await;
    browser.press("#devices").await;
    browser.until("document.querySelector('#microphone-level')?.value > 0.05").await;
    let (speaker, ringer) = (choose(&browser, "speaker", 2).await, choose(&browser, "ringer", 3).await);
    for (button, device) in [("#test-speaker", &speaker), ("#test-ringer", &ringer)] {
        browser.press(button).await;
        browser.until(&format!("{RINGS} && ringer.sinkId === {device}")).await;
    }
    pictures(&browser, "desk-devices").await;
    browser.assert_accessible().await;
    // The End key.
    browser.keys("[name=volume]", &format!("\u{e010}{ESCAPE}")).await;
    browser.until("ringer.paused").await;

    let caller = SippCaller::call(node.sip(), '1');
    browser.until(&format!("{RINGS} && ringer.sinkId === {ringer} && ringer.volume === 1")).await;
    browser.run("ringer.onseeked = () => (window.hasRepeated = true)", vec![]).await;
    browser.until(&format!("window.hasRepeated && {RINGS}")).await;
    accept(&browser).await;
    browser.until(&format!("{IN_CALL} && ringer.paused && (window.first = peer, true)")).await;

    browser.press("#call-mute").await;
    browser.press("#devices").await;
    let microphone = choose(&browser, "microphone", 2).await;
    let has_headset = format!("{TRACK}.getSettings().deviceId === {microphone} && speaker.sinkId === {speaker}");
    browser.until(&format!("{has_headset} && !{TRACK}.enabled")).await;
    browser.run(UNPLUG, vec![]).await;
    browser.until(&format!("{TRACK}.readyState === 'live' && !{TRACK}.enabled && speaker.sinkId === ''")).await;
    browser.until(&says("[name=microphone]", "Unplugged")).await;
    browser.keys("[name=volume]", ESCAPE).await;
    browser.press("#call-mute").await;
    caller.audio.hears(&[AGENT]);
    browser.run(PLUG_IN, vec![]).await;
    browser.until(&format!("{has_headset} && peer === first")).await;
    caller.audio.hears(&[AGENT]);
    hears(&browser, CALLER).await;

    // The first part of the recording may not be saved yet.
    browser.until(&format!("(document.querySelector('.log .play')?.click(), {PLAYER}?.currentTime > 0)")).await;
    let partial = browser.ask(&format!("({PLAYER}.pause(), {PLAYER}.duration)")).await;
    assert_eq!(browser.ask(&format!("[{PLAYER}.sinkId, window.chime?.sinkId]")).await.to_string(), format!("[{speaker},{ringer}]"));
    caller.audio.hears(&[AGENT]);
    browser.press("#call-hang-up").await;
    browser.until("document.querySelector('.wrapup')").await;
    browser.ask(&format!("void {PLAYER}.play().catch(() => {{}})")).await;
    browser.until(&format!("{PLAYER}.duration > {partial} && {PLAYER}.sinkId === {speaker}")).await;
    browser.end().await;
}

/// On every commit, `journey` has a plain call in Firefox.
mod nightly {
    use super::*;

    /// Firefox plays nothing without a sound card, so its statistics tell what it has decoded.
    const HEARS: &str = "peer.getStats().then((all) =>
        [...all.values()].some((one) => one.type === 'inbound-rtp' && one.totalAudioEnergy > 0.001))";

    #[tokio::test(flavor = "multi_thread")]
    async fn firefox_changes_its_microphone_in_a_call_and_stays_muted_after_a_reload() {
        let (node, browser) = (start("", "").await, Browser::firefox(1360, 860, AGENT).await);
        desk(&browser, node.base(), node.agent(0)).await;
        browser.run(TAP, vec![]).await;
        browser.press("#ready").await;
        let caller = SippCaller::call(node.sip(), '1');
        accept(&browser).await;
        browser.until(&format!("{IN_CALL} && {HEARS}")).await;
        caller.audio.hears(&[AGENT]);
        let before = browser.ask(&format!("{TRACK}.id")).await;
        browser.press("#devices").await;
        choose(&browser, "microphone", 2).await;
        browser.until(&format!("{TRACK}.id !== {before}")).await;
        browser.keys("[name=volume]", ESCAPE).await;
        caller.audio.hears(&[AGENT]);
        browser.press_when_ready("#call-mute").await;
        browser.reload().await;
        browser.until(IN_CALL).await;
        caller.audio.hears(&[]);
        browser.press("#call-mute").await;
        caller.audio.hears(&[AGENT]);
        browser.press("#call-hang-up").await;
        caller.ends_well();
        browser.end().await;
    }
}
