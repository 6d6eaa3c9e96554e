//! A caller always has somebody who can reach them, and is not cut off by an agent's slip.

use super::path::closed;
use super::phone::Phone;
use super::{Centre, QUEUES, append, carrier, phones, prompt, site, story};
use crate::serve::clock::{DAY_S, build_library, shift};
use crate::serve::configured::Site;
use crate::serve::history::ALWAYS;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, frames_with, until};
use serde_json::json;

const NOTICE: f32 = 1_900.0;

fn invite(centre: &Centre, role: &str) {
    centre.act(1, &json!({ "act": "invite", "claim": centre.first(1, "claims")["claim"], "seat": "2", "role": role }));
}

#[test]
fn an_agent_who_hangs_up_during_the_announcement_ends_their_own_call() {
    let [mut customer, mut agent, mut colleague] = [CALLER, AGENT, COLLEAGUE].map(Phone::new);
    let site = site("record = true\ndial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri(), colleague.uri()])));
    prompt(&site, "prompts/en/consent", NOTICE, 30_000);
    let centre = Centre::of(site);
    centre.ready(1);
    centre.ready(2);
    centre.desk(1, "lines/hotline/calls", &json!({ "id": "1", "number": "+15550142" }));
    agent.answers();
    customer.answers();
    agent.hears(&[NOTICE]);
    agent.hangs_up();
    customer.is_hung_up_on();
    assert!(centre.told("ended not_connected").iter().any(|line| line == "ended agent"));
    assert!(centre.seat(1)["presence"] == "ready" && !colleague.has("INVITE"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_on_a_phone_outlasts_the_agents_desk() {
    let mut agent = Phone::new(AGENT);
    let site = site("", &phones(&[agent.uri()]));
    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\ndesk.lease_s = 1");
    let centre = Centre::of(site);
    let desk = centre.node.desk("Lin").await;
    centre.act(1, &json!({ "act": "ready" }));
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    drop(desk);
    // Paces: three leases pass.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert!(!agent.has("BYE") && centre.seat(1)["claims"][0].is_object(), "{}", centre.seat(1));
    caller.hangs_up();
    until("the end of the lease", || (centre.seat(1)["presence"] == "signed_out").then_some(()));
}

/// A callback with one attempt meets these final responses, and only the last of them uses the attempt.
fn callback_outlasts(statuses: &[&str]) {
    let [mut customer, mut agent] = [CALLER, AGENT].map(Phone::new);
    let site = site("callback_key = '1'\ndial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    site.edit("policy.toml", "callback_again_after", "callback_attempts = 1\ncallback_again_after");
    for name in ["callback-done", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    let centre = Centre::of(site);
    let mut caller = centre.call();
    centre.told("queued");
    caller.presses("1");
    caller.is_hung_up_on();
    centre.ready(1);
    for status in statuses {
        agent.answers();
        let invite = customer.expect("INVITE");
        if status.starts_with("403") {
            customer.reply(&invite, "183 Session Progress", "");
        }
        customer.reply(&invite, status, "");
        agent.is_hung_up_on();
    }
    let excused = centre.told("ended callback_not_reached").iter().filter(|line| *line == "not_placed").count();
    assert_eq!(excused, statuses.len() - 1);
    let report = || centre.get(&format!("/v1/tenants/1/reports/responses?{ALWAYS}"))["total"].take();
    let total = until("the history", || Some(report()).filter(|total| total["unanswered"] == 1));
    assert_eq!(total["first_response_count"], 0);
    let stays = centre.get(&format!("/v1/tenants/1/reports/stays?{ALWAYS}"))["total"].take();
    assert_eq!([&stays["offered"], &stays["answered"]], [1, 0]);
}

#[test]
fn a_carriers_failures_cost_a_callback_no_attempt() {
    callback_outlasts(&["503 Service Unavailable", "403 Forbidden", "486 Busy"]);
}

#[test]
fn a_number_that_is_unavailable_uses_an_attempt_only_after_six_tries() {
    callback_outlasts(&["480 Temporarily Unavailable"; 7]);
}

#[test]
fn a_callback_is_tried_again_if_its_customer_hangs_up_during_the_announcement() {
    let [mut customer, mut agent] = [CALLER, AGENT].map(Phone::new);
    let site = site("record = true\ncallback_key = '1'\ndial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    for name in ["callback-done", "goodbye", "consent"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    let centre = Centre::of(site);
    let mut caller = centre.call();
    centre.told("queued");
    caller.presses("1");
    caller.is_hung_up_on();
    let Centre { node, site } = centre;
    assert!(node.terminate().0.success());
    prompt(&site, "prompts/en/consent", NOTICE, 30_000);
    let centre = Centre::of(site);
    centre.ready(1);
    agent.answers();
    customer.answers();
    customer.hears(&[NOTICE]);
    customer.hangs_up();
    centre.told("callback_missed");
}

#[test]
fn a_callback_waits_for_the_morning_at_its_number() {
    let [customer, agent] = [CALLER, AGENT].map(Phone::new);
    let site = site("callback_key = '1'\ncountry = 'US'\ndial = ['+1*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    for name in ["callback-done", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    let mut caller = Phone::new(CALLER);
    caller.local = "<sip:8085550142@127.0.0.1>;tag=caller".to_owned();
    let centre = Centre::of(site);
    let mut caller = centre.call_from(caller);
    centre.told("queued");
    caller.presses("1");
    caller.is_hung_up_on();
    let conversation = centre.get("/v1/tenants/1/contacts")["contacts"][0]["conversation"].take();
    let Centre { node, site } = centre;
    assert!(node.terminate().0.success());

    // 13:00 UTC is 03:00 in Honolulu.
    let now_s = jiff::Timestamp::now().as_second();
    let night_s = (now_s / DAY_S + 2) * DAY_S + 13 * 3_600;
    build_library(&site.path("clock.so"));
    shift(&site.path("shift"), night_s - now_s);
    let node = site.serve().env("LD_PRELOAD", site.path("clock.so")).env("CLOCK_SHIFT_FILE", site.path("shift")).start();
    let centre = Centre { node, site };
    let path = format!("/v1/tenants/1/conversations/{}/messages", conversation.as_str().expect("an id"));
    let last_due = || centre.get(&path)["items"].as_array()?.iter().rev().find_map(|item| item["due_ms"].as_i64());
    let due_ms = until("the callback to be put off", || last_due().filter(|due_ms| *due_ms > night_s * 1_000));
    assert!((due_ms / 1_000 - night_s - 5 * 3_600).abs() < 120, "08:00 there, not {due_ms}");
}

#[test]
fn an_agent_sees_who_calls_and_cancels_the_callback_of_a_caller_who_got_through() {
    let [mut carrier_end, mut agent] = [CALLER, AGENT].map(Phone::new);
    let site = site("callback_key = '1'\ndial = ['+1555*']", &(carrier(&carrier_end) + &phones(&[agent.uri()])));
    site.edit("policy.toml", "callback_again_after = '1s'", "callback_again_after = '1h'\nwrap_up = '10min'");
    for name in ["callback-done", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    let centre = Centre::of(site);
    let mut first = centre.call();
    centre.told("queued");
    first.presses("1");
    first.is_hung_up_on();
    let callback = centre.conversation();
    centre.ready(1);
    agent.answers();
    let invite = carrier_end.expect("INVITE");
    carrier_end.reply(&invite, "486 Busy", "");
    agent.is_hung_up_on();
    until("a free agent", || {
        centre
            .post("seats/1/commands", &json!({ "act": "wrap_up", "claim": centre.seat(1)["claims"][0]["claim"], "code": "later" }));
        (centre.seat(1)["claims"] == json!([])).then_some(())
    });

    let mut second = centre.call();
    let invite = agent.answers();
    assert!(invite.header("From").starts_with("\"Wei (phone)\" <sip:+15550123@"), "{}", invite.0);
    second.hears(&[AGENT]);
    second.hangs_up();
    agent.is_hung_up_on();
    let own = centre.conversations().into_iter().find(|id| *id != callback).expect("the second call");
    until("the wrap-up", || story(&centre.items(&own)).contains(&"ended customer".to_owned()).then_some(()));
    let ask =
        |method, seat| centre.node.admin_request(method, &format!("/v1/desk/calls/{own}/callback"), centre.token(seat), "", "");
    assert_eq!(ask("DELETE", 2).status, 404);
    assert_eq!(ask("GET", 1).json()["waiting"], true);
    assert_eq!(ask("DELETE", 1).status, 204);
    assert_eq!(ask("GET", 1).json()["waiting"], false);
    assert_eq!(story(&centre.items(&callback)).last().map(String::as_str), Some("ended cancelled"));
}

#[test]
fn an_agent_who_hangs_up_leaves_the_customer_with_the_colleague() {
    let mut colleague = Phone::new(COLLEAGUE);
    let (centre, mut caller, mut agent) = Centre::talking("", Phone::new(AGENT), &[&colleague]);
    centre.ready(2);
    invite(&centre, "consult");
    colleague.answers();
    agent.hears(&[COLLEAGUE]);
    agent.hangs_up();
    caller.hears(&[COLLEAGUE]);
    colleague.hears(&[CALLER]);
    centre.act(2, &json!({ "act": "invite", "claim": centre.first(2, "claims")["claim"], "seat": "1", "role": "conference" }));
    agent.answers();
    caller.hears(&[AGENT, COLLEAGUE]);
    centre.control(2, "hang_up");
    colleague.is_hung_up_on();
    caller.hears(&[AGENT]);
    // The colleague's phone still rings, and rings again for the transfer.
    invite(&centre, "consult");
    colleague.rings();
    agent.hangs_up();
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
    assert!(!caller.has("BYE"));
}

#[test]
fn a_consultation_ends_without_the_call_and_the_next_one_is_private() {
    let mut colleague = Phone::new(COLLEAGUE);
    let (centre, caller, agent) = Centre::talking("", Phone::new(AGENT), &[&colleague]);
    centre.ready(2);
    invite(&centre, "consult");
    colleague.answers();
    agent.hears(&[COLLEAGUE]);
    centre.control(1, "merge");
    colleague.hangs_up();
    caller.hears(&[AGENT]);
    invite(&centre, "consult");
    colleague.answers();
    caller.hears_music();
    centre.control(1, "cancel_outside");
    colleague.is_hung_up_on();
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    assert_eq!(centre.seat(2)["claims"], json!([]));
    centre.desk(1, &format!("calls/{}", centre.conversation()), &json!({ "action": "cancel_outside" })).problem(409, "unfit");
}

#[test]
fn a_caller_whose_queue_closes_without_agents_can_leave_a_message() {
    let site = site("route.'*'.queue = 'office'\nvoicemail = { queue = 'billing', length_s = 2 }", "");
    append(&site, "policy.toml", "[[queue]]\nname = 'office'\n");
    prompt(&site, "prompts/en/closed", NOTICE, 200);
    for name in ["voicemail-start", "voicemail-done", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    let centre = Centre::of(site);
    let mut caller = centre.call();
    centre.told("queued");
    let policy = [include_str!("../../examples/serve/policy.toml"), QUEUES, &closed("closed = 'refuse'")].concat();
    let put = centre.node.admin_request("PUT", "/v1/tenants/1/policy", Site::ADMIN, "application/toml", &policy);
    assert_eq!(put.status, 200, "{}", put.text);
    caller.is_hung_up_on();
    assert!(frames_with(&caller.samples(), NOTICE).windows(8).any(|frames| frames == [true; 8]));
    centre.told("ended voicemail");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}

#[test]
fn a_phone_that_restarts_during_its_hold_loses_the_caller_to_a_colleague() {
    let mut colleague = Phone::new(COLLEAGUE);
    let (centre, caller, mut agent) = Centre::talking("", Phone::new(AGENT), &[&colleague]);
    centre.ready(2);
    agent.invite("", "sendonly");
    agent.forgets_its_call();
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
    assert_eq!(centre.seat(1)["presence"], "not_responding");
}

mod nightly {
    use super::*;

    #[test]
    fn early_media_that_never_comes_does_not_end_the_ringing() {
        let [mut customer, mut agent] = [CALLER, AGENT].map(Phone::new);
        let centre = Centre::open("dial = ['+1555*']\nsip.media_timeout_s = 3", &(carrier(&customer) + &phones(&[agent.uri()])));
        centre.ready(1);
        centre.desk(1, "lines/hotline/calls", &json!({ "id": "1", "number": "+15550142" }));
        agent.answers();
        let invite = customer.expect("INVITE");
        customer.reply(&invite, "183 Session Progress", &customer.sdp("sendrecv"));
        until("more than the media timeout", || (agent.audio.wire().sequence > 230).then_some(()));
        assert!(!customer.has("CANCEL"));
        customer.picks_up(&invite);
        agent.hears(&[CALLER]);
        customer.audio.wire().to = None;
        centre.told("ended silence");
    }

    #[test]
    fn a_silent_phone_that_answers_the_probe_keeps_its_hold() {
        let (_centre, caller, mut agent) = Centre::talking("", Phone::new(AGENT), &[]);
        agent.invite("", "sendonly");
        agent.audio.wire().to = None;
        for _ in 0..2 {
            let probe = agent.expect("INVITE");
            agent.reply(&probe, "200 OK", &agent.sdp("sendonly"));
            agent.expect("ACK");
        }
        caller.hears_music();
        agent.invite("", "sendrecv");
        caller.hears(&[AGENT]);
    }
}
