//! What agents and supervisors do in a call, judged by who hears whose tone.

use super::path::played;
use super::phone::Phone;
use super::{Centre, carrier, phones, prompt, site};
use crate::serve::configured::Site;
use crate::serve::talk::{soon, take};
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, compress, frames_with, tone, until};
use serde_json::json;

#[test]
fn a_consultation_becomes_a_three_way_call_and_then_a_transfer_without_a_cut() {
    let mut colleague = Phone::new(COLLEAGUE);
    let (centre, mut caller, mut agent) = Centre::talking("", Phone::new(AGENT), &[&colleague]);
    centre.ready(2);
    centre.act(1, &json!({ "act": "invite", "claim": centre.first(1, "claims")["claim"], "seat": "2", "role": "consult" }));
    colleague.answers();
    caller.hears_music();
    agent.hears(&[COLLEAGUE]);
    colleague.hears(&[AGENT]);
    centre.desk(2, &format!("calls/{}", centre.conversation()), &json!({ "action": "resume" })).problem(409, "unfit");
    centre.desk(3, &format!("calls/{}", centre.conversation()), &json!({ "action": "hang_up" })).problem(409, "claim-gone");
    centre.control(1, "merge");
    caller.hears(&[AGENT, COLLEAGUE]);
    colleague.hears(&[AGENT, CALLER]);
    centre.control(1, "mute");
    caller.hears(&[COLLEAGUE]);
    centre.control(1, "transfer");
    agent.is_hung_up_on();
    colleague.hears(&[CALLER]);
    assert!(!colleague.has("BYE") && !colleague.has("INVITE"));
    // The phone's own hold key, and its keypad.
    colleague.invite("", "sendonly");
    caller.hears_music();
    colleague.invite("", "sendrecv");
    caller.hears(&[COLLEAGUE]);
    colleague.presses("55#");
    until("three keys", || (caller.keys() == [5, 5, 11]).then_some(()));
    caller.hangs_up();
    colleague.is_hung_up_on();
    let story = [
        "assigned",
        "joined",
        "held",
        "resumed",
        "transferred",
        "queued",
        "assigned",
        "held",
        "resumed",
        "ended served",
        "ended customer",
    ];
    assert_eq!(centre.told("ended customer")[3..], story);
    centre.is_clean();
}

#[test]
fn a_supervisor_listens_whispers_and_barges_in() {
    let mut supervisor = Phone::new(SUPERVISOR);
    let (centre, caller, agent) = Centre::talking("", Phone::new(AGENT), &[&supervisor]);
    centre.act(2, &json!({ "act": "sign_in" }));
    for (role, agent_hears, caller_hears) in [
        ("monitor", &[CALLER][..], &[AGENT][..]),
        ("whisper", &[CALLER, SUPERVISOR], &[AGENT]),
        ("barge", &[CALLER, SUPERVISOR], &[AGENT, SUPERVISOR]),
    ] {
        centre.act(2, &json!({ "act": "join", "conversation": centre.conversation(), "role": role }));
        supervisor.answers();
        supervisor.hears(&[CALLER, AGENT]);
        agent.hears(agent_hears);
        caller.hears(caller_hears);
        assert_eq!(frames_with(&caller.samples(), SUPERVISOR).contains(&true), role == "barge");
        supervisor.hangs_up();
        until("the supervisor's leaving", || (centre.seat(2)["claims"] == json!([])).then_some(()));
    }
}

#[test]
fn a_recording_follows_the_consent_leaves_out_the_pause_and_is_encrypted_and_erased() {
    let mut agent = Phone::new(AGENT);
    let site = site("record = true\nroute.'*'.queue = 'billing'", &phones(&[agent.uri()]));
    prompt(&site, "prompts/en/consent", 1_900.0, 1_000);
    let centre = Centre::of(site);
    centre.ready(1);
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    let (consent, voice) = (frames_with(&caller.samples(), 1_900.0), frames_with(&caller.samples(), AGENT));
    assert!(
        consent.iter().filter(|has| **has).count() >= 45
            && consent.iter().rposition(|has| *has) < voice.iter().position(|has| *has)
    );
    centre.control(1, "pause_recording");
    for hertz in [SUPERVISOR, COLLEAGUE] {
        caller.audio.wire().hertz = hertz;
        agent.hears(&[hertz]);
    }
    centre.control(1, "resume_recording");
    agent.hears(&[COLLEAGUE]);
    caller.hangs_up();
    agent.is_hung_up_on();
    let story =
        ["assigned", "recording_started", "recording_paused", "recording_started", "recording", "ended served", "ended customer"];
    assert_eq!(centre.told("ended customer")[3..], story);
    let audio = played(&centre, 1, "recording_started").expect("it is played during the wrap-up");
    assert_eq!(
        [CALLER, AGENT, COLLEAGUE, SUPERVISOR].map(|hertz| frames_with(&audio, hertz).contains(&true)),
        [true, true, true, false]
    );
    assert_eq!(played(&centre, 2, "recording_started"), None);
    let (sound, mut directories) = (compress(0, &audio[audio.len() - 400..][..32]), vec![centre.site.path("data")]);
    assert!(sound != compress(0, &tone(0.0, 0..32)));
    while let Some(path) = directories.pop() {
        directories.extend(std::fs::read_dir(&path).into_iter().flatten().map(|entry| entry.expect("an entry").path()));
        let bytes = std::fs::read(&path).unwrap_or_default();
        assert!(
            ![&sound[..], b"15550123"].iter().any(|secret| bytes.windows(secret.len()).any(|window| window == *secret)),
            "{path:?}"
        );
    }
    let customer = tidegate_channels::ids::customer(tidegate_model::TenantId(1), "tel:+15550123").0;
    let erased = centre.node.admin_request(
        "POST",
        &format!("/v1/tenants/1/customers/{customer:x}/erase"),
        Site::ADMIN,
        "application/json",
        "{}",
    );
    assert_eq!(erased.status, 200, "{}", erased.text);
    assert_eq!(played(&centre, 1, "recording_started"), None);
    assert_eq!(centre.items(&centre.conversation())[0]["erased"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_parks_the_agents_chat_and_a_busy_phone_passes_it_on() {
    let (mut agent, mut busy) = (Phone::new(AGENT), Phone::new(0.0));
    let site = site("", &phones(&[agent.uri(), busy.uri()]));
    site.edit("policy.toml", "name = \"sales\"", "name = \"sales\"\ninterrupted_by = [\"phone\"]");
    let centre = Centre::of(site);
    centre.ready(2);
    let (caller, invite) = (centre.call(), busy.rings());
    centre.act(2, &json!({ "act": "pause", "reason": "break" }));
    let (mut desk, mut customer) = (centre.node.desk("Lin").await, centre.node.customer().await);
    soon("a message", customer.send_text("Hello")).await;
    take(&mut desk).await;
    busy.reply(&invite, "486 Busy Here", "");
    agent.answers();
    caller.hears(&[AGENT]);
    assert_eq!(centre.first(1, "claims")["parked"], "interrupted");
    agent.hangs_up();
    until("the chat's return", || centre.first(1, "claims")["parked"].is_null().then_some(()));
}

#[test]
fn a_call_that_is_only_transcribed_is_announced_too() {
    let site = site("speech.url = 'http://127.0.0.1:1/v1'", "");
    prompt(&site, "prompts/en/consent", 1_900.0, 2_000);
    let centre = Centre::of(site);
    centre.call().hears(&[1_900.0]);
}

#[test]
fn an_agent_who_picks_up_during_the_greeting_hears_the_rest_of_it() {
    let mut agent = Phone::new(AGENT);
    let site = site("", &phones(&[agent.uri()]));
    prompt(&site, "prompts/en/greeting", 1_900.0, 30_000);
    let centre = Centre::of(site);
    centre.ready(1);
    let _caller = centre.call();
    agent.answers();
    agent.hears(&[1_900.0]);
}

#[test]
fn a_phone_that_is_unavailable_is_called_once() {
    let (mut agent, mut colleague) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open("", &phones(&[agent.uri(), colleague.uri()]));
    centre.ready(1);
    let (caller, invite) = (centre.call(), agent.expect("INVITE"));
    agent.reply(&invite, "480 Temporarily Unavailable", "");
    until("the agent's absence", || {
        assert!(!agent.has("INVITE"));
        (centre.seat(1)["presence"] == "not_responding").then_some(())
    });
    centre.ready(2);
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
}

#[test]
fn an_address_rings_for_a_seats_next_agent_only_without_a_tenure() {
    let (mut shared, mut personal) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open("", &(phones(&[shared.uri(), personal.uri()]) + "tenure = 1\n"));
    for agent in ["1/agents/1", "1/agents/2"] {
        for (method, body) in [("DELETE", json!(null)), ("PUT", json!({ "name": "Bo" }))] {
            let answer = super::tenants::ask(&centre, method, agent, &body);
            assert!(answer.status < 300, "{}", answer.text);
        }
    }
    centre.ready(2);
    let _first = centre.call();
    centre.first(2, "offers");
    centre.ready(1);
    let second = centre.call();
    shared.answers();
    second.hears(&[AGENT]);
    assert!(!personal.has("INVITE"));
}

#[test]
fn a_mobile_takes_a_call_only_with_a_key() {
    let mut mobile = Phone::new(AGENT);
    let centre = Centre::open("", &(carrier(&mobile) + &phones(&["+15550188".to_owned()])));
    centre.node.says("the agent must press 1 to take a call");
    centre.ready(1);
    let caller = centre.call();
    mobile.answers();
    mobile.presses("5");
    until("the prompt", || mobile.samples().iter().any(|sample| sample.unsigned_abs() > 500).then_some(()));
    assert_eq!(centre.seat(1)["claims"], json!([]));
    mobile.hangs_up();
    until("the agent's absence", || (centre.seat(1)["presence"] == "not_responding").then_some(()));
    assert!(!frames_with(&caller.samples(), AGENT).contains(&true));
    centre.ready(1);
    mobile.answers();
    mobile.hears_music();
    mobile.presses("1");
    caller.hears(&[AGENT]);
    assert!(caller.keys().is_empty());
}

#[test]
fn a_mobile_without_confirmation_takes_a_call_by_picking_up() {
    let mut mobile = Phone::new(AGENT);
    let centre = Centre::open("", &(carrier(&mobile) + &phones(&["+15550188".to_owned()]) + "confirm = false\n"));
    centre.ready(1);
    let caller = centre.call();
    mobile.answers();
    caller.hears(&[AGENT]);
}

#[test]
fn ringing_after_early_media_is_heard() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(CALLER));
    let centre = Centre::open("dial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    centre.ready(1);
    centre.desk(1, "lines/hotline/calls", &json!({ "id": "1", "number": "+15550142" }));
    agent.answers();
    let invite = customer.expect("INVITE");
    customer.reply(&invite, "183 Session Progress", &customer.sdp("sendrecv"));
    customer.audio.send_to(&invite.0);
    agent.hears(&[CALLER]);
    customer.audio.wire().to = None;
    customer.reply(&invite, "180 Ringing", "");
    agent.hears_music();
    customer.picks_up(&invite);
    agent.hears(&[CALLER]);
}

#[test]
fn a_desk_that_connects_again_stays_muted_and_its_text_is_undelivered() {
    let centre = Centre::open("", "");
    centre.ready(1);
    let (_caller, offer) = (centre.call(), centre.first(1, "offers"));
    let get = |seat, path: &str| centre.node.admin_request("GET", &format!("/v1/desk/{path}"), centre.token(seat), "", "");
    assert_eq!(get(1, "calls").json(), json!({ "offered": [centre.conversation()], "campaign_running": false, "dialling": false }));
    centre.act(1, &json!({ "act": "accept", "offer": offer["offer"] }));
    centre.control(1, "mute");
    let sdp = format!(
        "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 0\r\nc=IN IP4 0.0.0.0\r\n\
         a=ice-ufrag:desk\r\na=ice-pwd:0123456789012345678901\r\na=fingerprint:sha-256 {}\r\na=setup:actpass\r\na=mid:0\r\n\
         a=sendrecv\r\na=rtcp-mux\r\na=rtpmap:0 PCMU/8000\r\n",
        ["AB"; 32].join(":")
    );
    let path = format!("calls/{}", centre.conversation());
    let connected = centre.desk(1, &path, &json!({ "action": "connect", "sdp": sdp })).json();
    assert!(connected["sdp"].is_string() && connected["muted"] == true, "{connected}");
    assert_eq!(get(1, &path).json()["muted"], true);
    get(2, &path).problem(409, "claim-gone");
    centre.act(1, &json!({ "act": "send", "claim": centre.first(1, "claims")["claim"], "text": "Hello" }));
    centre.told("undelivered");
}
