//! Recordings and voicemail: stereo, transcription, and what a crash leaves.

use super::path::played;
use super::phone::Phone;
use super::speech::{QUESTION, service};
use super::{Centre, append, phones, prompt, site};
use crate::support::sip::{AGENT, CALLER, Listener, SUPERVISOR, frames_with, tone, until};
use serde_json::json;
use std::path::Path;

/// The drafts of recordings below a data directory.
pub(crate) fn drafts(directory: &Path) -> usize {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    entries.map(|path| drafts(&path) + usize::from(path.extension().is_some_and(|end| end == "draft"))).sum()
}

fn has(samples: &[i16], hertz: f32) -> bool {
    frames_with(samples, hertz).contains(&true)
}

impl Centre {
    /// A recorded call in a queue with wrap-up.
    fn recording(keys: &str) -> (Self, Phone, Phone) {
        let mut agent = Phone::new(AGENT);
        let site = site(&format!("record = true\nroute.'*'.queue = 'billing'\n{keys}"), &phones(&[agent.uri()]));
        prompt(&site, "prompts/en/consent", 0.0, 20);
        // A part of a stereo recording then ends after a minute.
        append(&site, "tidegate.toml", "[files]\nlargest_mib = 1\n");
        let centre = Self::of(site);
        centre.ready(1);
        let caller = centre.call();
        agent.answers();
        caller.hears(&[AGENT]);
        agent.hears(&[CALLER]);
        (centre, caller, agent)
    }

    #[track_caller]
    fn has_drafts(&self, count: impl std::ops::RangeBounds<usize>) {
        until("the drafts", || count.contains(&drafts(&self.site.path("data"))).then_some(()));
    }
}

#[test]
fn an_agent_plays_the_recording_in_wrap_up_while_the_transferred_call_goes_on() {
    let (centre, mut caller, _agent) = Centre::recording("");
    centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "queue": "phone" } }));
    let so_far = played(&centre, 1, "recording_started").expect("audio");
    assert!(has(&so_far, CALLER) && has(&so_far, AGENT));
    caller.hangs_up();
    assert_eq!(centre.told("ended customer").iter().filter(|line| *line == "recording").count(), 1);
    assert!(played(&centre, 1, "recording_started").expect("audio").starts_with(&so_far));
    centre.has_drafts(..1);
}

#[test]
fn a_crash_leaves_one_stereo_recording_without_its_pause() {
    let (centre, caller, agent) = Centre::recording("record_stereo = true");
    centre.control(1, "pause_recording");
    caller.audio.wire().speech = tone(SUPERVISOR, 0..4_000);
    until("the secret", || has(&agent.samples(), SUPERVISOR).then_some(()));
    agent.hears(&[CALLER]);
    centre.control(1, "resume_recording");
    centre.has_drafts(2..);
    centre.node.kill();
    let centre = Centre::of(centre.site);
    assert_eq!(centre.told("ended failed").iter().filter(|line| *line == "recording").count(), 1);
    let both = played(&centre, 1, "recording_started").expect("audio");
    let heard = [0, 1].map(|side| {
        let channel: Vec<_> = both.iter().copied().skip(side).step_by(2).collect();
        [CALLER, AGENT, SUPERVISOR].map(|hertz| has(&channel, hertz))
    });
    assert_eq!(heard, [[true, false, false], [false, true, false]]);
    centre.has_drafts(..1);
}

#[test]
fn an_erasure_during_the_call_takes_what_was_recorded() {
    let (centre, mut caller, mut agent) = Centre::recording("");
    centre.control(1, "pause_recording");
    centre.has_drafts(1..);
    let erased = centre.post(&format!("conversations/{}/erase", centre.conversation()), &json!({}));
    assert_eq!(erased.status, 200, "{}", erased.text);
    centre.has_drafts(..1);
    caller.hangs_up();
    agent.is_hung_up_on();
    centre.is_clean();
    assert!(!centre.items(&centre.conversation()).iter().any(|item| item["item"] == "recording"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voicemail_is_transcribed() {
    let speech = format!("speech = {{ url = '{}', key_file = 'key', transcribe_calls = false }}", service().await.0);
    let site = site(&format!("route.'*'.voicemail = true\nvoicemail = {{ length_s = 1, transcribe = true }}\n{speech}"), "");
    std::fs::write(site.path("key"), "a-key").expect("written");
    prompt(&site, "prompts/en/voicemail-start", 0.0, 20);
    let centre = Centre::of(site);
    let _caller = centre.call();
    assert_eq!(centre.told(&format!("from_customer {QUESTION}"))[1..4], ["began", "voicemail", "queued"]);
    assert_eq!(centre.contacts().len(), 1);
}

mod nightly {
    use super::*;

    #[test]
    fn a_crash_in_the_second_part_loses_at_most_ten_seconds_and_repeats_nothing() {
        let (centre, caller, _agent) = Centre::recording("record_stereo = true");
        let before = caller.samples().len();
        centre.told("recording");
        // The caller's own samples are the clock.
        until("more of the call", || (caller.samples().len() - before > 79 * 8_000).then_some(()));
        centre.node.kill();
        let (heard, centre) = (caller.samples().len(), Centre::of(centre.site));
        assert_eq!(centre.told("ended failed").iter().filter(|line| *line == "recording").count(), 2);
        let kept = played(&centre, 1, "recording_started").expect("audio").len() / 2;
        assert!((heard - before - 10 * 8_000..heard + 8_000).contains(&kept), "{kept} of {heard} samples");
        centre.has_drafts(..1);
    }
}
