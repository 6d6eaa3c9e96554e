//! Stored calls open in every later version: `tests/golden/voice-1`, recorded as docs/contributing/golden-data.md says.

use super::path::played;
use super::phone::Phone;
use super::{Centre, carrier, prompt, site, story};
use crate::serve::configured::Site;
use crate::support::run::tidegate;
use crate::support::sip::{CALLER, frames_with, until};
use serde_json::json;
use std::path::Path;
use std::process::Command;

fn configured() -> Site {
    let site = site("dial = ['+1555*']\nvoicemail = { key = '2', length_s = 1 }", &carrier(&Phone::new(0.0)));
    ["voicemail-start", "voicemail-done", "goodbye"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
    site
}

fn tar(mode: &str, archive: &Path, site: &Site) {
    let status =
        Command::new("tar").arg(mode).arg(archive).arg("-C").arg(site.path("")).args(["--owner=0", "--group=0", "data"]).status();
    assert!(status.expect("tar").success());
}

/// A call that is in progress when the node is killed, and a voicemail.
fn record(archive: &Path) {
    let centre = Centre::of(configured());
    let (_waiting, mut caller) = (centre.call(), centre.call());
    caller.presses("2");
    caller.is_hung_up_on();
    centre.told("ended voicemail");
    centre.node.kill();
    tar("-czf", archive, &centre.site);
}

fn read_back(archive: &Path) {
    let site = configured();
    tar("-xzf", archive, &site);
    site.ignore_downtime();
    let centre = Centre::of(site);
    let [cut, message] = <[String; 2]>::try_from(centre.conversations()).expect("two calls");
    let start = ["started +15550123\nWei", "began", "queued"];
    until("the callback", || {
        (story(&centre.items(&cut)) == [&start[..], &["callback_asked", "ended failed"]].concat()).then_some(())
    });
    let rest = ["ended abandoned_waiting", "began", "voicemail", "queued", "ended voicemail"];
    assert_eq!(story(&centre.items(&message)), [&start[..], &rest].concat());
    centre.act(1, &json!({ "act": "sign_in" }));
    centre.act(1, &json!({ "act": "assign", "conversation": message }));
    assert!(frames_with(&played(&centre, 1, "voicemail").expect("audio"), CALLER).contains(&true));
    assert!(centre.node.terminate().0.success());
    tidegate(["replay".as_ref(), centre.site.path("data").as_os_str()]).ends(0, &[]);
}

#[test]
fn this_versions_calls_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_VOICE").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive);
    read_back(&archive);
}

#[test]
fn the_recorded_calls_are_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/voice-1/node.tar.gz"));
}
