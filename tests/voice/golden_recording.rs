//! A recorded call plays in every later version: `tests/golden/recording-1`.

use super::path::played;
use super::phone::Phone;
use super::{Centre, carrier, phones, prompt, site};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, frames_with};
use serde_json::json;
use std::path::Path;
use std::process::Command;

/// `phone` is that of seat 1. Nobody answers the trunk.
fn configured(phone: &Phone, trunk: &Phone) -> Site {
    let site = site("record = true\ndial = ['+1555*']\ncallback_key = '1'", &(carrier(trunk) + &phones(&[phone.uri()])));
    for name in ["consent", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    site
}

fn tar(site: &Site, mode: &str, archive: &Path) {
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "--exclude=spare-*", mode]).arg(archive).arg("-C").arg(site.path("")).arg("data");
    assert!(tar.status().expect("it runs").success());
}

/// A call with a pause in its recording. It ends as a waiting callback, because only the agent who has a contact may play it.
fn record(archive: &Path) {
    let (mut agent, trunk) = (Phone::new(AGENT), Phone::new(0.0));
    let centre = Centre::of(configured(&agent, &trunk));
    centre.ready(1);
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    centre.control(1, "pause_recording");
    for hertz in [SUPERVISOR, COLLEAGUE] {
        caller.audio.wire().hertz = hertz;
        agent.hears(&[hertz]);
    }
    centre.control(1, "resume_recording");
    agent.hears(&[COLLEAGUE]);
    centre.act(1, &json!({ "act": "pause", "reason": "break" }));
    centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "queue": "billing" } }));
    agent.is_hung_up_on();
    caller.presses("1");
    caller.is_hung_up_on();
    centre.told("ended callback");
    centre.told("recording");
    centre.node.kill();
    tar(&centre.site, "-czf", archive);
}

fn read_back(archive: &Path) {
    let (agent, trunk) = (Phone::new(AGENT), Phone::new(0.0));
    let site = configured(&agent, &trunk);
    tar(&site, "-xzf", archive);
    site.ignore_downtime();
    let centre = Centre::of(site);
    let mut story = centre.told("recording");
    story.retain(|line| line.starts_with("recording"));
    assert_eq!(story, ["recording_started", "recording_paused", "recording_started", "recording"]);
    centre.act(1, &json!({ "act": "sign_in" }));
    centre.act(1, &json!({ "act": "assign", "conversation": centre.conversation() }));
    let audio = played(&centre, 1, "recording_started").expect("audio");
    let heard = [CALLER, AGENT, COLLEAGUE, SUPERVISOR].map(|hertz| frames_with(&audio, hertz).contains(&true));
    assert_eq!(heard, [true, true, true, false], "the last tone fell into the pause");
}

#[test]
fn this_versions_recording_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_RECORDING").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive);
    read_back(&archive);
}

#[test]
fn the_stored_recording_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/recording-1/node.tar.gz"));
}
