//! Agents' phones are connected before a campaign dials, and a pause abandons no progressive call.

use super::*;

fn pause(centre: &Centre, seat: u64) {
    centre.act(seat, &json!({ "act": "pause", "reason": "break" }));
}

fn is_dialled_for(centre: &Centre, seat: u64) -> bool {
    centre.node.admin_request("GET", "/v1/desk/calls", centre.token(seat), "", "").json()["dialling"] == true
}

fn has_presence(centre: &Centre, presence: &str) {
    until(presence, || (centre.seat(1)["presence"] == presence).then_some(()));
}

#[test]
fn nobody_is_dialled_until_a_slow_phone_has_answered_and_it_stays_up_between_attempts() {
    let (centre, mut customer, mut agent) = centre("record = true");
    centre.run_campaign("progressive", json!({}), 2);
    let invite = agent.rings();
    let slow = Instant::now() + Duration::from_millis(2_500);
    until("a slow phone", || (Instant::now() > slow).then_some(()));
    assert!(!customer.has("INVITE"));
    agent.picks_up(&invite);
    let busy = customer.expect("INVITE");
    customer.reply(&busy, "486 Busy", "");
    let row = row_of(&customer.answers());
    customer.hears(&[AGENT]);
    assert!(!agent.has("INVITE") && !agent.has("BYE"));
    customer.hangs_up();
    agent.is_hung_up_on();
    centre.has_result(row, "connected");
    centre.is_clean();
}

#[test]
fn a_phone_that_refuses_or_hangs_up_costs_no_row_and_takes_its_agent_out() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("progressive", json!({}), 1);
    let invite = agent.expect("INVITE");
    agent.reply(&invite, "486 Busy", "");
    has_presence(&centre, "not_responding");
    assert!(!customer.has("INVITE"));
    assert_eq!(centre.get("/v1/tenants/1/campaigns/1/rows/1")["attempts"], json!([]));

    centre.ready(1);
    agent.answers();
    customer.rings();
    agent.hangs_up();
    customer.expect("CANCEL");
    has_presence(&centre, "paused");
}

#[test]
fn a_pause_cancels_one_ringing_call_and_the_other_reaches_the_colleague() {
    let [mut customer, mut agent, mut colleague] = [0.0, AGENT, COLLEAGUE].map(Phone::new);
    let centre = Centre::of(dialling_site("", &(carrier(&customer) + &phones(&[agent.uri(), colleague.uri()]))));
    centre.ready(1);
    centre.ready(2);
    assert!(!is_dialled_for(&centre, 1));
    centre.run_campaign("progressive", json!({}), 2);
    agent.answers();
    colleague.answers();
    let invites = [customer.rings(), customer.rings()];
    assert!(is_dialled_for(&centre, 1));
    pause(&centre, 1);
    let cancelled = row_of(&customer.expect("CANCEL"));
    centre.has_result(cancelled, "no_answer");
    assert_eq!([1, 2].map(|seat| is_dialled_for(&centre, seat)), [false, true]);
    customer.picks_up(invites.iter().find(|invite| row_of(invite) != cancelled).expect("the other call"));
    customer.hears(&[COLLEAGUE]);
    agent.is_hung_up_on();
}

#[test]
fn a_pause_waits_for_a_customer_who_has_picked_up() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("progressive", json!({}), 1);
    agent.answers();
    customer.answers();
    centre.told("answered");
    pause(&centre, 1);
    customer.hears(&[AGENT]);
    customer.hangs_up();
    centre.has_result(1, "connected");
    assert_eq!(centre.seat(1)["presence"], "paused");
}

#[test]
fn a_phone_that_still_rings_holds_up_no_colleague_and_gets_no_call() {
    let [mut customer, mut slow, mut colleague] = [0.0, AGENT, COLLEAGUE].map(Phone::new);
    let centre = Centre::of(dialling_site("", &(carrier(&customer) + &phones(&[slow.uri(), colleague.uri()]))));
    centre.ready(1);
    centre.ready(2);
    centre.run_campaign("progressive", json!({}), 2);
    slow.rings();
    colleague.answers();
    let row = row_of(&customer.answers());
    customer.hears(&[COLLEAGUE]);
    assert!(!customer.has("INVITE") && !slow.has("CANCEL"));
    customer.hangs_up();
    centre.has_result(row, "connected");

    // There is no wrap-up.
    let attempt = centre.get(&format!("/v1/tenants/1/campaigns/1/rows/{row}"))["attempts"][0].take();
    let path = format!("/v1/tenants/1/campaign-calls/{}/opt-out", attempt["conversation"].as_str().expect("an id"));
    assert_eq!([1, 2].map(|seat| centre.node.admin_request("POST", &path, centre.token(seat), "", "").status), [404, 204]);
    assert!(centre.has_listed(row));
}

#[test]
fn a_phone_that_vanishes_while_the_call_rings_cancels_it() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("progressive", json!({}), 1);
    agent.answers();
    customer.rings();
    until("some audio", || (agent.audio.wire().sequence > 10).then_some(()));
    agent.audio.wire().to = None;
    customer.expect("CANCEL");
    assert_eq!(centre.seat(1)["presence"], "not_responding");
    assert_eq!(centre.last_record()["cause"], "agent");
}

#[test]
fn a_phone_that_vanishes_just_before_the_answer_loses_the_call_to_a_colleague() {
    let [mut customer, mut agent, mut colleague] = [0.0, AGENT, COLLEAGUE].map(Phone::new);
    let centre = Centre::of(dialling_site("", &(carrier(&customer) + &phones(&[agent.uri(), colleague.uri()]))));
    centre.ready(1);
    centre.run_campaign("progressive", json!({ "on_machine": "connect" }), 1);
    agent.answers();
    let invite = customer.rings();
    until("some audio", || (agent.audio.wire().sequence > 10).then_some(()));
    agent.audio.wire().to = None;
    customer.picks_up(&invite);
    centre.first(1, "claims");
    centre.ready(2);
    colleague.answers();
    customer.hears(&[COLLEAGUE]);
    assert_eq!(centre.get("/v1/tenants/1/campaigns/1")["live"]["abandoned"], 1);
    assert_eq!(centre.seat(1)["presence"], "not_responding");
}
