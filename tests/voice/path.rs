//! The caller's way: menu, announcements, callback, voicemail, closed hours, and a node that stops.

use super::phone::Phone;
use super::{Centre, MENU, append, carrier, dial, phones, prompt, site};
use crate::serve::mail::{Smtp, WEI, letter};
use crate::support::node::signal;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, expand, frames_with, until};
use serde_json::json;
use std::io::Read;
use std::time::SystemTime;
use tidegate_harness::http::Request;

pub(super) const CALLBACK: &str = "dial = ['+1555*']\ncallback_key = '1'";

/// The audio of an item, as an agent's desk gets it.
pub(super) fn played(centre: &Centre, seat: u64, kind: &str) -> Option<Vec<i16>> {
    let conversation = centre.conversation();
    let item = centre.items(&conversation).into_iter().find(|item| item["item"] == kind || item["event"] == kind).expect(kind);
    let request = Request::new("node", "GET", &format!("/v1/desk/calls/{conversation}/audio/{}", item["n"]));
    let mut stream = request.close().bearer(centre.token(seat)).open(&centre.node.address()).expect("sent");
    let mut response = Vec::new();
    stream.read_to_end(&mut response).expect("read");
    let start = response.windows(4).position(|window| window == b"RIFF").filter(|_| response.starts_with(b"HTTP/1.1 200"))?;
    Some(response[start + 58..].iter().map(|byte| expand(0, *byte)).collect())
}

#[test]
fn a_key_chooses_language_and_queue_and_the_position_is_announced_in_it() {
    let menu = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\nkeys.9 = { language = 'zh', queue = 'billing' }";
    let site = site("route.'1555*'.class = 'gold'", menu);
    std::fs::create_dir(site.path("prompts/zh")).expect("a directory");
    let tones = [
        ("zh/hold", 0.0, 20),
        ("en/invalid", 3_100.0, 1_000),
        ("zh/1", 1_900.0, 1_000),
        ("zh/2", 2_300.0, 1_000),
        ("zh/position", 0.0, 20),
    ];
    tones.into_iter().for_each(|(name, hertz, ms)| prompt(&site, &format!("prompts/{name}"), hertz, ms));
    let centre = Centre::of(site);
    let callers = [centre.call(), centre.call()];
    callers[0].hears(&[MENU]);
    callers[0].presses("4");
    callers[0].hears(&[3_100.0]);
    callers[0].hears(&[MENU]);
    for (caller, position) in callers.iter().zip([1_900.0, 2_300.0]) {
        caller.presses("9");
        caller.hears(&[position]);
    }
    callers[0].hears_music();
    let contact = &centre.contacts()[0];
    assert_eq!((&contact["queue"], &contact["class"]), (&json!("billing"), &json!("gold")));
}

#[test]
fn a_caller_who_presses_nothing_reaches_the_lines_queue() {
    let site = site("", "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 1\nkeys.1.queue = 'billing'");
    prompt(&site, "menu", MENU, 100);
    let centre = Centre::of(site);
    let _caller = centre.call();
    centre.told("queued");
    assert_eq!(centre.contacts()[0]["queue"], "phone");
}

#[test]
fn a_callback_keeps_its_place_and_is_dialled_until_somebody_answers() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open(CALLBACK, &(carrier(&customer) + &phones(&[agent.uri()])));
    let mut caller = centre.call();
    caller.presses("1");
    caller.is_hung_up_on();
    let (first, _later) =
        (centre.conversation(), centre.call_from(Phone { local: "<sip:+44207946@x>;tag=1".into(), ..Phone::new(SUPERVISOR) }));
    centre.ready(1);
    let offer = centre.first(1, "offers");
    assert_eq!(offer["conversation"], first);
    let ringing = agent.rings();
    centre.act(1, &json!({ "act": "pause", "reason": "break" }));
    assert!(!customer.has("INVITE"), "the customer is not called before the agent is there");
    agent.picks_up(&ringing);
    let invite = customer.rings();
    assert!(
        invite.0.starts_with("INVITE sip:+15550123@127.0.0.1") && invite.header("From").starts_with("<sip:+15550100@"),
        "{}",
        invite.0
    );
    agent.hears(&[425.0]);
    customer.reply(&invite, "486 Busy Here", "");
    agent.is_hung_up_on();
    until("the next attempt", || centre.contacts().iter().all(|contact| contact["state"] == "waiting").then_some(()));
    centre.ready(1);
    agent.answers();
    customer.answers();
    customer.hears(&[AGENT]);
    agent.hears(&[COLLEAGUE]);
    agent.hangs_up();
    customer.is_hung_up_on();
    let attempt = ["started +15550123", "assigned"];
    let rest = [
        &["callback_asked", "ended callback"][..],
        &attempt,
        &["callback_missed", "ended busy", "queued"],
        &attempt,
        &["answered", "ended served", "ended agent"],
    ];
    until("the end", || (super::story(&centre.items(&first))[3..] == rest.concat()).then_some(()));
}

#[test]
fn a_peak_plan_offers_a_callback_on_a_line_that_has_no_key_for_it() {
    let site = site("dial = ['+1555*']", &carrier(&Phone::new(COLLEAGUE)));
    append(
        &site,
        "policy.toml",
        "[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'phone', wait_over = '0s', action = 'callback' }]\n",
    );
    for (name, hertz, ms) in
        [("hold", 0.0, 20), ("position", 0.0, 20), ("position-end", 0.0, 20), ("callback-offer", 1_900.0, 1_000)]
    {
        prompt(&site, &format!("prompts/en/{name}"), hertz, ms);
    }
    let centre = Centre::of(site);
    let path = "/v1/tenants/1/peak-plans/rush/on";
    assert_eq!(centre.node.admin_request("POST", path, super::Site::ADMIN, "application/json", r#"{"lasts_s":600}"#).status, 200);
    centre.ready(1);
    let first = centre.call_from(Phone { local: "<sip:+15550177@x>;tag=1".into(), ..Phone::new(SUPERVISOR) });
    first.hears_music();
    let mut second = centre.call();
    second.hears(&[1_900.0]);
    second.presses("1");
    second.is_hung_up_on();
    assert!(!frames_with(&first.samples(), 1_900.0).contains(&true), "the first caller met an empty queue");
    let conversation = centre.contacts()[1]["conversation"].as_str().expect("an id").to_owned();
    assert_eq!(super::story(&centre.items(&conversation))[2..5], ["queued", "peak_offer", "callback_asked"]);
}

/// Hours that are closed for the next twelve.
pub(super) fn closed(queue: &str) -> String {
    let hour = (SystemTime::UNIX_EPOCH.elapsed().expect("a clock").as_secs() / 3_600 + 13) % 24;
    format!(
        "\n[[hours]]\nname = 'night'\nzone = 'UTC'\nopen = {{ mon-sun = '{hour:02}:00-{hour:02}:30' }}\n[[queue]]\nname = 'office'\nhours = 'night'\n{queue}\n"
    )
}

#[test]
fn outside_opening_hours_a_caller_is_told_so_and_counted() {
    let site = site("route.'*'.queue = 'office'", "[tenant.voice.menu.main]\nprompt = 'menu.wav'\nkeys.1 = {}");
    append(&site, "policy.toml", &closed("closed = 'refuse'"));
    prompt(&site, "prompts/en/closed", 1_900.0, 1_000);
    let centre = Centre::of(site);
    let mut caller = centre.call();
    caller.is_hung_up_on();
    assert!(frames_with(&caller.samples(), 1_900.0).contains(&true) && !frames_with(&caller.samples(), MENU).contains(&true));
    assert_eq!(centre.told("ended closed")[1..], ["began", "ended refused", "ended closed"]);
}

#[test]
fn a_voicemail_becomes_a_contact_that_its_agent_plays_and_calls_back() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let keys = "route.'*'.queue = 'office'\ndial = ['+1555*']\nvoicemail = { queue = 'billing', length_s = 2 }";
    let site = site(keys, &(carrier(&customer) + &phones(&[agent.uri()])));
    append(&site, "policy.toml", &closed("closed = 'refuse'"));
    ["closed", "voicemail-start", "voicemail-done"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
    let centre = Centre::of(site);
    // One hangs up before the tone.
    centre.call().hangs_up();
    assert_eq!(centre.told("ended customer")[1..], ["began", "ended refused", "ended customer"]);
    centre.call().is_hung_up_on();
    assert_eq!(centre.told("ended voicemail")[1..], ["began", "voicemail", "queued", "ended voicemail"]);
    centre.ready(1);
    let ringing = agent.rings();
    assert_eq!(played(&centre, 1, "voicemail"), None, "not before it is theirs");
    agent.picks_up(&ringing);
    agent.is_hung_up_on();
    assert!(frames_with(&agent.samples(), CALLER).contains(&true) && !customer.has("INVITE"), "the phone plays the message");
    centre.told("ended agent");
    centre.is_clean();
    let message = frames_with(&played(&centre, 1, "voicemail").expect("audio"), CALLER);
    assert!(message.len() == 100 && message.iter().filter(|has| **has).count() > 50, "{message:?}");
    centre.control(1, "dial");
    agent.answers();
    customer.answers();
    customer.hears(&[AGENT]);
}

#[test]
fn no_message_is_taken_that_the_file_quota_has_no_room_for() {
    let site = site("route.'*'.queue = 'office'\nvoicemail = { queue = 'billing', length_s = 600 }", "");
    let mailbox = "[[tenant.email]]\nname = 'mail'\naccount = 25\naddress = 'support@shop.example'\nsmtp.listen = '127.0.0.1:0'\nsend.directory = 'sent'";
    append(&site, "tidegate.toml", &format!("\n{mailbox}\n[files]\nlargest_mib = 2\ntenant_mib = 3\n"));
    append(&site, "policy.toml", &closed("closed = 'refuse'"));
    prompt(&site, "prompts/en/closed", 0.0, 20);
    prompt(&site, "prompts/en/voicemail-start", 1_900.0, 1_000);
    let centre = Centre::of(site);
    let long = letter(WEI, "long", &[], &"a line of text\n".repeat(100_000));
    assert!(Smtp::connect(centre.node.line["smtp"].as_str().expect("a listener")).send(WEI, &long).starts_with("250"));
    let mut caller = centre.call();
    caller.is_hung_up_on();
    assert!(!frames_with(&caller.samples(), 1_900.0).contains(&true));
    assert_eq!(centre.told("ended closed")[1..], ["began", "ended refused", "ended closed"]);
    assert!(centre.get("/v1/status")["accounts"].to_string().contains("no room for files"));
}

#[test]
fn after_a_crash_or_a_drain_a_waiting_caller_is_a_callback_and_a_drain_waits_for_calls() {
    let (mut agent, carrier_side) = (Phone::new(AGENT), Phone::new(0.0));
    let centre = Centre::open(CALLBACK, &(carrier(&carrier_side) + &phones(&[agent.uri()])));
    let (_killed, _anonymous) = (centre.call(), dial(&centre.node, Phone::new(0.0), "Privacy: id\r\n"));
    let since = centre.contacts()[0]["waiting_since_ms"].as_u64().expect("a time");
    centre.node.kill();
    let centre = Centre::of(centre.site);
    // The contact's end, and then the call's.
    until("the failure", || (centre.told("ended failed")[3..] == ["ended failed"; 2]).then_some(()));
    let first = centre.conversations().remove(0);
    until("the callback", || (super::story(&centre.items(&first))[3..] == ["callback_asked", "ended failed"]).then_some(()));
    assert_eq!(centre.contacts()[0]["waiting_since_ms"], since);

    let (talking, waiting) = (centre.call(), centre.conversation());
    centre.act(1, &json!({ "act": "sign_in" }));
    centre.act(1, &json!({ "act": "assign", "conversation": waiting }));
    agent.answers();
    let mut waiting = centre.call_from(Phone { local: "<sip:+15550177@x>;tag=1".into(), ..Phone::new(CALLER) });
    signal("TERM", &centre.node.pid());
    centre.node.says("waits for calls");
    let (mut late, refusal) = dial(&centre.node, Phone::new(0.0), "");
    assert_eq!((refusal.status(), late.ask("OPTIONS", "", "").status()), (503, 503));
    talking.hears(&[AGENT]);
    agent.hangs_up();
    signal("TERM", &centre.node.pid());
    waiting.is_hung_up_on();
    assert!(centre.node.wait().0.success());
    assert_eq!(Centre::of(centre.site).told("ended shutdown")[3..], ["callback_asked", "ended shutdown"]);
}

#[test]
fn a_phone_rings_again_after_a_restart() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open(CALLBACK, &(carrier(&customer) + &phones(&[agent.uri()])));
    let mut caller = centre.call();
    caller.presses("1");
    caller.is_hung_up_on();
    centre.ready(1);
    let before = agent.rings();
    centre.told("started +15550123");
    centre.node.kill();
    let _centre = Centre::of(centre.site);
    let again = std::iter::repeat_with(|| agent.rings()).find(|invite| invite.header("Call-ID") != before.header("Call-ID"));
    agent.picks_up(&again.expect("a ring"));
    customer.answers();
    customer.hears(&[AGENT]);
}

#[test]
fn a_phone_rings_when_its_agents_own_transfer_comes_back() {
    let (centre, caller, mut agent) = Centre::talking("", Phone::new(AGENT), &[]);
    centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "queue": "phone" } }));
    agent.is_hung_up_on();
    agent.answers();
    until("the claim", || centre.seat(1)["claims"].get(0).map(drop));
    caller.hears(&[AGENT]);
}

#[test]
fn a_phone_rings_for_one_voicemail_at_a_time() {
    let mut agent = Phone::new(AGENT);
    let site = site("route.'*'.voicemail = true\nvoicemail = { queue = 'messages', length_s = 2 }", &phones(&[agent.uri()]));
    append(&site, "policy.toml", "[[queue]]\nname = 'messages'\noffer_timeout = '60s'\n");
    ["voicemail-start", "voicemail-done"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
    let centre = Centre::of(site);
    [centre.call(), centre.call()].iter_mut().for_each(Phone::is_hung_up_on);
    centre.ready(1);
    for count in [1, 2] {
        let ringing = agent.rings();
        let calls = super::metric(&centre.metrics(), "tidegate_queue_length{queue=\"voice_calls\"");
        agent.picks_up(&ringing);
        agent.is_hung_up_on();
        assert_eq!((calls, centre.seat(1)["claims"].as_array().map(Vec::len)), (1, Some(count)));
    }
}
