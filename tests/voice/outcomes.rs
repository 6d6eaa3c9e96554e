//! What calls count as: abandoned, not connected, or given up in the menu. And what a desk knows of a caller who calls again.

use super::phone::Phone;
use super::{Centre, carrier, phones, story};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, sipp, sipp_offer, sipp_request, until};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use tidegate_harness::http::Request;

/// SIPp calls, and hangs up as soon as the line has answered.
fn sipp_hangs_up(centre: &Centre) {
    let scenario = [
        &sipp_request("INVITE", 1, &sipp_offer("[media_port]")),
        "<recv response=\"100\" optional=\"true\"/><recv response=\"200\" rrs=\"true\"/>",
        &sipp_request("ACK", 1, ""),
        &sipp_request("BYE", 2, ""),
        "<recv response=\"200\"/>",
    ];
    let mut caller =
        sipp(&scenario.concat(), &format!("-s 15550100 -m 1 {}", centre.node.line["sip"].as_str().expect("a listener")));
    assert!(until("SIPp's end", || caller.child.try_wait().expect("a status")).success(), "{}", caller.read("messages"));
}

/// The wall's row of the line's queue, once it has counted an abandoned call.
fn wall_row(centre: &Centre) -> Value {
    let stream = Request::new("a", "GET", "/v1/wall/events").bearer(Site::ADMIN).open(&centre.node.address()).expect("sent");
    let mut lines = BufReader::new(stream).lines();
    until("the wall's row", || {
        let wall: Value = serde_json::from_str(lines.next()?.ok()?.strip_prefix("data:")?).ok()?;
        wall["queues"].as_array()?.iter().find(|row| row["name"] == "phone" && row["abandoned"] == 1).cloned()
    })
}

#[test]
fn calls_that_do_not_connect_have_their_reason_and_do_not_raise_the_service_level() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open("dial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    centre.act(1, &json!({ "act": "sign_in" }));
    let busy = ("486 Busy Here", "busy");
    let others =
        [("480 Unavailable", "no_answer"), ("603 Decline", "rejected"), ("404 Not Found", "invalid"), ("500 Error", "failed")];
    for (id, (status, reason)) in [busy; 3].into_iter().chain(others).enumerate() {
        let dialled = centre.desk(1, "lines/hotline/calls", &json!({ "id": id.to_string(), "number": "+15550142" })).json();
        agent.answers();
        let invite = customer.expect("INVITE");
        customer.reply(&invite, status, "");
        customer.expect("ACK");
        agent.is_hung_up_on();
        let items = || centre.items(dialled["conversation"].as_str().expect("an id"));
        let end = until("the contact's end", || items().into_iter().find(|item| item["item"] == "ended"));
        assert_eq!(json!([end["exit"], end["reason"]]), json!(["not_connected", reason]), "{:?}", story(&items()));
        let cause = format!("ended {}", if reason == "failed" { "refused" } else { reason });
        assert!(story(&items()).contains(&cause), "{:?}", story(&items()));
        centre.is_clean();
    }
    sipp_hangs_up(&centre);
    let row = wall_row(&centre);
    let level = &row["service_level"];
    assert_eq!(json!([row["served"], level["offered"], level["served_within"]]), json!([0, 1, 0]), "{row}");
}

#[test]
fn a_caller_who_hangs_up_in_the_menu_has_abandoned_in_the_menu() {
    let centre = Centre::open("", "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.1.queue = 'billing'");
    sipp_hangs_up(&centre);
    assert_eq!(centre.told("ended customer")[1..], ["began", "ended abandoned_in_menu", "ended customer"]);
}

#[test]
fn the_desk_has_the_earlier_calls_of_a_number_and_none_of_a_withheld_one() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &phones(&[agent.uri()]));
    let withheld = || Phone { local: "<sip:anonymous@anonymous.invalid>;tag=1".into(), ..Phone::new(CALLER) };
    let earlier = [Phone::new(CALLER), withheld()].map(|phone| {
        centre.call_from(phone).hangs_up();
        centre.is_clean();
        centre.conversation()
    });
    centre.ready(1);
    let history = |query: &str| centre.node.admin_request("GET", &format!("/v1/desk/history?{query}"), centre.token(1), "", "");
    for (phone, is_known) in [(Phone::new(CALLER), true), (withheld(), false)] {
        let mut caller = centre.call_from(phone);
        agent.answers();
        let query = format!("conversation={}", centre.first(1, "claims")["conversation"].as_str().expect("an id"));
        let others = history(&query).json()["others"].take();
        let listed: Vec<_> = others.as_array().expect("a list").iter().map(|other| other["conversation"].as_str()).collect();
        assert_eq!(listed, if is_known { vec![Some(earlier[0].as_str())] } else { Vec::new() });
        assert!(others.as_array().expect("a list").iter().all(|other| other["at"].is_u64()), "{others}");
        until("the caller's contacts", || {
            let page = centre.node.admin_request("GET", &format!("/v1/desk/contacts?{query}"), centre.token(1), "", "").json();
            let older = page["contacts"].as_array()?.split_first()?.1.iter().map(|contact| contact["conversation"].as_str());
            (page["current"] == true && older.eq(listed.iter().copied())).then_some(())
        });
        let statuses = earlier.each_ref().map(|of| history(&format!("{query}&of={of}")).status);
        assert_eq!(statuses, [if is_known { 200 } else { 403 }, 403]);
        caller.hangs_up();
        agent.is_hung_up_on();
        centre.is_clean();
    }
}

#[test]
fn the_desk_has_no_calls_of_a_numbers_former_holder() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &phones(&[agent.uri()]));
    let phone = || Phone { local: "<sip:+12125550131@carrier.example>;tag=1".into(), ..Phone::new(CALLER) };
    let call = || {
        centre.call_from(phone()).hangs_up();
        centre.is_clean();
        centre.conversation()
    };
    assert_eq!(centre.post("customers", &json!({ "phones": ["+12125550131"], "external_ids": ["pia"] })).status, 201);
    call();
    let edited =
        centre.node.admin_request("PATCH", "/v1/tenants/1/customers/pia", Site::ADMIN, "application/json", r#"{"phones":[]}"#);
    assert_eq!(edited.status, 200, "{}", edited.text);
    let own = call();
    centre.ready(1);
    let _caller = centre.call_from(phone());
    agent.answers();
    let path = format!("/v1/desk/history?conversation={}", centre.first(1, "claims")["conversation"].as_str().expect("an id"));
    let others = centre.node.admin_request("GET", &path, centre.token(1), "", "").json()["others"].take();
    assert_eq!(json!([others[0]["conversation"], others[1]]), json!([own, null]));
}
