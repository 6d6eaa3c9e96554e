//! Faults that other telephone systems have had. The lost microphone is a browser test, and the interrupted bot is in `speech`.

use super::phone::Phone;
use super::{Centre, dial, phones};
use crate::support::sip::{AGENT, Audio, CALLER, COLLEAGUE, Listener, SUPERVISOR, frames_with, until};
use serde_json::json;

#[test]
fn a_caller_who_hangs_up_cancels_the_agents_phone_also_when_it_answers_in_that_moment() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &phones(&[agent.uri()]));
    centre.ready(1);
    for crosses in [false, true] {
        let (mut caller, invite) = (centre.call(), agent.rings());
        caller.hangs_up();
        let cancel = agent.expect("CANCEL");
        assert_eq!(cancel.header("Via"), invite.header("Via"));
        agent.reply(&cancel, "200 OK", "");
        if crosses {
            agent.picks_up(&invite);
            agent.is_hung_up_on();
        } else {
            agent.reply(&invite, "487 Request Terminated", "");
            agent.expect("ACK");
        }
        centre.is_clean();
        assert_eq!(
            centre.told("ended customer"),
            ["started +15550123\nWei", "began", "queued", "ended abandoned_waiting", "ended customer"]
        );
        let seat = centre.seat(1);
        assert_eq!((&seat["presence"], &seat["offers"], &seat["claims"]), (&json!("ready"), &json!([]), &json!([])));
    }
}

#[test]
fn a_caller_whose_agent_never_connects_is_first_in_the_queue_again() {
    let mut colleague = Phone::new(COLLEAGUE);
    let centre = Centre::open("connect_s = 1", &phones(&[colleague.uri()]));
    centre.ready(2);
    let (first, offer) = (centre.call(), centre.first(2, "offers"));
    let (since, _second) = (centre.contacts()[0]["waiting_since_ms"].clone(), centre.call_from(Phone::new(SUPERVISOR)));
    centre.act(2, &json!({ "act": "accept", "offer": offer["offer"] }));
    until("the agent's loss", || (centre.seat(2)["presence"] == "not_responding").then_some(()));
    assert_eq!((&centre.seat(2)["claims"], &centre.contacts()[0]["waiting_since_ms"]), (&json!([]), &since));
    assert!(since.is_u64());
    centre.ready(1);
    colleague.answers();
    first.hears(&[COLLEAGUE]);
    colleague.hears(&[CALLER]);
}

#[test]
fn a_call_that_the_carrier_holds_outlasts_the_media_timeout_and_resumes() {
    let (centre, mut caller, agent) = Centre::talking("sip.media_timeout_s = 3", Phone::new(AGENT), &[]);
    assert!(caller.invite("", "sendonly").0.contains("a=recvonly"));
    caller.audio.wire().to = None;
    // A second caller's silence is the clock.
    let mut silent = centre.call();
    silent.audio.wire().to = None;
    let heard = caller.samples().len();
    silent.is_hung_up_on();
    assert!(caller.samples().len() < heard + 1_600 && !caller.has("BYE"));
    assert!(caller.invite("", "sendrecv").0.contains("a=sendrecv"));
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    centre.told("ended silence");
}

#[test]
fn audio_follows_a_re_invite_to_another_port_and_law_and_ignores_a_third_address() {
    let (_centre, mut caller, agent) = Centre::talking("", Phone::new(AGENT), &[]);
    // The old port goes on sending.
    let old = std::mem::replace(&mut caller.audio, Audio::new(COLLEAGUE));
    caller.audio.wire().kind = 8;
    let answer = caller.invite("", "sendrecv");
    assert!(answer.0.contains("RTP/AVP 8 101"), "{}", answer.0);
    caller.hears(&[AGENT]);
    agent.hears(&[COLLEAGUE]);
    let (stranger, before) = (Phone::new(SUPERVISOR), agent.samples().len());
    stranger.audio.send_to(&answer.0);
    stranger.sends_keys("5");
    let left = old.samples().len();
    until("50 packets of the stranger", || (stranger.audio.wire().sequence > 50).then_some(()));
    agent.hears(&[COLLEAGUE]);
    assert!(!frames_with(&agent.samples()[before..], SUPERVISOR).contains(&true));
    assert_eq!((stranger.samples().len(), old.samples().len()), (0, left));
    let report = until("an RTCP report", || caller.audio.wire().reports.pop());
    assert_eq!((&report[..2], &report[28..32]), (&[0x81, 200][..], &b"peer"[..]), "a sender report with a block about our stream");
}

#[test]
fn a_caller_behind_a_nat_is_answered_where_their_audio_comes_from() {
    let (_centre, mut caller, agent) = Centre::talking("", Phone::new(AGENT), &[]);
    // The described port never sends.
    caller.audio = Audio::new(0.0);
    let (answer, outside) = (caller.ask("UPDATE", "", &caller.sdp("sendrecv")), Audio::new(COLLEAGUE));
    outside.send_to(&answer.0);
    outside.hears(&[AGENT]);
    agent.hears(&[COLLEAGUE]);
}

#[test]
fn a_waiting_call_is_refreshed_by_whichever_side_remembers() {
    let centre = Centre::open("sip.session_min_s = 3", "");
    let timer = |seconds| format!("Supported: timer\r\nSession-Expires: {seconds};refresher=uac\r\n");
    let (mut caller, refusal) = dial(&centre.node, Phone::new(CALLER), &timer(2));
    assert_eq!((refusal.status(), refusal.header("Min-SE")), (422, "3"));
    assert_eq!(caller.invite(&timer(600), "sendrecv").header("Session-Expires"), "600;refresher=uac");
    assert_eq!(caller.ask("UPDATE", &timer(3), "").header("Require"), "timer");
    // The carrier's next refresh is lost.
    let refresh = caller.expect("INVITE");
    assert_eq!(refresh.header("Session-Expires"), "3;refresher=uac");
    caller.reply(&refresh, "200 OK\r\nSession-Expires: 3;refresher=uac", &caller.sdp("sendrecv"));
    caller.expect("ACK");
    caller.hears_music();
    let refresh = caller.expect("INVITE");
    caller.reply(&refresh, "481 Call Does Not Exist", "");
    caller.is_hung_up_on();
    centre.told("ended abandoned_waiting");
    centre.is_clean();
}

#[test]
fn keys_without_the_marker_bit_count_once_each_also_when_repeated() {
    let menu = |name: &str, choice: &str| {
        format!("[tenant.voice.menu.{name}]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys = {{ {choice} }}\n")
    };
    let menus = [menu("main", "1.menu = 'b'"), menu("b", "1.menu = 'c'"), menu("c", "1.queue = 'sales', '#'.queue = 'billing'")];
    let centre = Centre::open("", &menus.concat());
    centre.call().presses("11#");
    centre.told("queued");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}
