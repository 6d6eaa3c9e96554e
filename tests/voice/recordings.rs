//! Recordings and voicemail: stereo, transcription, and what a crash leaves.

mod room;

use super::path::played;
use super::phone::Phone;
use super::speech::{QUESTION, service};
use super::{Centre, append, carrier, phones, prompt, site};
use crate::support::sip::{AGENT, CALLER, Listener, SUPERVISOR, frames_with, tone, until};
use serde_json::{Value, json};
use std::path::Path;

/// The drafts below a data directory: those of recordings, and one for each call's records.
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

    fn delete_line(&self) {
        let path = self.site.path("tidegate.toml");
        let text = std::fs::read_to_string(&path).expect("read");
        std::fs::write(path, text.rsplit_once("[[tenant.voice]]").expect("a line").0).expect("written");
        crate::support::node::signal("HUP", &self.node.pid());
        until("the reload", || (!self.get("/v1/status")["accounts"].to_string().contains("hotline")).then_some(()));
    }

    /// The newest call record that a query selects.
    #[track_caller]
    fn record(&self, query: &str) -> Value {
        until(query, || self.get(&format!("/v1/tenants/1/calls?{query}"))["calls"].get(0).cloned())
    }

    #[track_caller]
    fn erase(&self, body: &Value) {
        let erased = self.post("customers/tel%3A%2B15550123/erase", body);
        assert_eq!(erased.status, 200, "{}", erased.text);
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
    centre.has_drafts(3..);
    centre.node.kill();
    let centre = Centre::of(centre.site);
    assert_eq!(centre.told("ended failed").iter().filter(|line| *line == "recording").count(), 1);
    let both = played(&centre, 1, "recording_started").expect("audio");
    let heard = [0, 1].map(|side| {
        let channel: Vec<_> = both.iter().copied().skip(side).step_by(2).collect();
        [CALLER, AGENT, SUPERVISOR].map(|hertz| has(&channel, hertz))
    });
    assert_eq!(heard, [[true, false, false], [false, true, false]]);
    let lost = centre.record("cause=lost");
    assert_eq!(json!([lost["to"], lost["trunk"], lost["call_id"]]), json!(["15550100", "trunk1", caller.call_id]));
    assert!(lost["talk_ms"].as_u64() > Some(0), "{lost}");
    centre.has_drafts(..1);
}

#[test]
fn an_erasure_during_the_call_takes_what_was_recorded() {
    let (centre, mut caller, mut agent) = Centre::recording("");
    centre.control(1, "pause_recording");
    centre.has_drafts(2..);
    let erased = centre.post(&format!("conversations/{}/erase", centre.conversation()), &json!({}));
    assert_eq!(erased.status, 200, "{}", erased.text);
    centre.has_drafts(..1);
    caller.hangs_up();
    agent.is_hung_up_on();
    centre.is_clean();
    assert!(!centre.items(&centre.conversation()).iter().any(|item| item["item"] == "recording"));
    let record = centre.record("cause=customer");
    assert!(record["from"].is_null() && record["call_id"].is_null(), "{record}");
}

#[test]
fn hanging_up_delivers_a_voicemail_unless_its_caller_was_erased() {
    let site = site("voicemail = { key = '2' }", "");
    prompt(&site, "prompts/en/voicemail-start", 0.0, 20);
    let centre = Centre::of(site);
    let mut waiting = centre.call();
    centre.erase(&json!({ "cancel_contacts": true }));
    waiting.is_hung_up_on();
    let record = centre.record("cause=erased");
    assert_eq!(json!([record["direction"], record["trunk"], record["from"]]), json!(["inbound", "trunk1", null]));
    for is_erased in [true, false] {
        let mut caller = centre.call();
        caller.presses("2");
        centre.told("ended abandoned_waiting");
        let before = caller.samples().len();
        until("a message", || (caller.samples().len() > before + 4 * 8_000).then_some(()));
        if is_erased {
            centre.erase(&json!({}));
        }
        caller.hangs_up();
        centre.is_clean();
        let calls = centre.get("/v1/tenants/1/calls?number=5550123")["calls"].take();
        let causes: Vec<_> = calls.as_array().expect("a list").iter().map(|call| &call["cause"]).collect();
        assert_eq!(causes, if is_erased { vec![] } else { vec!["voicemail"] });
        assert_eq!(centre.contacts().len(), causes.len());
    }
}

#[test]
fn an_erased_callers_callback_is_cancelled() {
    let site = site(super::path::CALLBACK, &carrier(&Phone::new(0.0)));
    ["callback-done", "goodbye"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
    let centre = Centre::of(site);
    let caller = centre.call();
    caller.presses("1");
    centre.told("ended callback");
    centre.erase(&json!({}));
    centre.ready(1);
    centre.act(1, &json!({ "act": "accept", "offer": centre.first(1, "offers")["offer"] }));
    centre.told("ended cancelled");
}

#[test]
fn a_callback_that_cannot_be_dialled_leaves_a_phones_agent_free() {
    for why in ["erased", "forbidden", "deleted"] {
        let mut agent = Phone::new(AGENT);
        let site = site(super::path::CALLBACK, &(carrier(&Phone::new(0.0)) + &phones(&[agent.uri()])));
        ["callback-done", "goodbye"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
        let mut centre = Centre::of(site);
        let mut caller = centre.call();
        caller.presses("1");
        caller.is_hung_up_on();
        centre.told("ended callback");
        match why {
            "erased" => centre.erase(&json!({})),
            "forbidden" => {
                centre.node.kill();
                centre.site.edit("tidegate.toml", "+1555*", "+1666*");
                centre = Centre::of(centre.site);
            }
            _ => centre.delete_line(),
        }
        assert_eq!(centre.record("cause=callback")["direction"], "inbound", "{why}");
        centre.ready(1);
        centre.told("ended cancelled");
        let seat = centre.seat(1);
        assert_eq!(json!([seat["offers"], seat["claims"]]), json!([[], []]), "{why}");
        assert!(!agent.has("INVITE"), "{why}");
    }
}

#[test]
fn a_deleted_lines_waiting_caller_reaches_a_registered_phone() {
    use super::registrar::{PASSWORD, PHONE, desk_phone, listener, register};
    let site = site("", PHONE);
    std::fs::write(site.path("phone.password"), PASSWORD).expect("written");
    let centre = Centre::of(site);
    let mut phone = desk_phone("127.0.0.2", listener(&centre.node));
    assert_eq!(register(&mut phone, PASSWORD, 60), 200);
    let caller = centre.call();
    centre.delete_line();
    centre.ready(1);
    phone.answers();
    caller.hears(&[AGENT]);
    assert_eq!(register(&mut desk_phone("127.0.0.2", listener(&centre.node)), PASSWORD, 60), 200);
}

#[test]
fn a_crash_leaves_a_record_of_each_leg_of_a_forwarded_call() {
    let mut outside = Phone::new(AGENT);
    let centre = Centre::open("dial = ['+1555*']\nroute.'*'.forward = '+15550199'", &carrier(&outside));
    let (caller, invite) = (centre.call(), outside.answers());
    caller.hears(&[AGENT]);
    centre.has_drafts(1..);
    // The first draft may be from before the outside call.
    let before = caller.samples().len();
    until("more of the call", || (caller.samples().len() > before + 2 * 8_000).then_some(()));
    centre.node.kill();
    let centre = Centre::of(centre.site);
    let legs = ["inbound", "transfer"].map(|direction| centre.record(&format!("cause=lost&direction={direction}")));
    let expected = [json!(["15550100", caller.call_id]), json!(["+15550199", invite.header("Call-ID")])];
    assert_eq!(legs.map(|leg| json!([leg["to"], leg["call_id"]])), expected);
    centre.has_drafts(..1);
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
