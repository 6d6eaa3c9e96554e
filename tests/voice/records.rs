//! What a call's record says, and what a SIP trace shows and hides.

use super::changes::{call, registers};
use super::phone::Phone;
use super::{Centre, LOOPBACK, append, carrier, dial, phones, site};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use crate::support::sip::{AGENT, CALLER, Listener, until};
use serde_json::{Value, json};
use std::io::Read;
use std::net::SocketAddr;
use tidegate_harness::http::Request;

fn ask(centre: &Centre, method: &str, path: &str, body: Value) -> Answer {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    centre.node.admin_request(method, &format!("/v1/tenants/{path}"), Site::ADMIN, "application/json", &body)
}

#[track_caller]
fn put(centre: &Centre, path: &str, body: Value) {
    let answer = ask(centre, "PUT", path, body);
    assert!(answer.status < 300, "{}", answer.text);
}

/// The text of a trace, once it has a part.
#[track_caller]
fn traced(centre: &Centre, path: &str, part: &str) -> String {
    until(part, || {
        let trace = centre.get(&format!("/v1/tenants/{path}"));
        let text: String = trace["messages"].as_array()?.iter().filter_map(|message| message["text"].as_str()).collect();
        text.contains(part).then_some(text)
    })
}

#[test]
fn a_record_has_what_was_measured_and_nothing_else() {
    let (mut agent, mut busy) = (Phone::new(AGENT), Phone::new(0.0));
    let centre = Centre::open("dial = ['+1555*']", &(carrier(&busy) + &phones(&[agent.uri()])));
    centre.ready(1);
    put(&centre, "1/sip-trace", json!({ "line": "hotline", "number": "+1 555 0142" }));
    let mut caller = centre.call();
    agent.answers();
    agent.hears(&[CALLER]);
    caller.audio.wire().sequence += 7;
    centre.control(1, "hold");
    caller.hears_music();
    centre.control(1, "resume");
    agent.hears(&[CALLER]);
    caller.hangs_up();
    agent.is_hung_up_on();
    centre.is_clean();
    centre.desk(1, "lines/hotline/calls", &json!({ "id": "1", "number": "+15550142" }));
    agent.answers();
    let invite = busy.expect("INVITE");
    busy.reply(&invite, "486 Busy Here", "");
    agent.is_hung_up_on();
    centre.is_clean();

    let calls = centre.get("/v1/tenants/1/calls?agent=1&queue=phone")["calls"].take();
    let fields = |at: usize, names: &str| names.split(' ').map(|name| calls[at][name].clone()).collect::<Value>();
    let names = "direction from to trunk call_id cause sip_status agent_name";
    assert_eq!(fields(1, names), json!(["inbound", "+15550123", "15550100", "trunk1", caller.call_id, "customer", 200, "Lin"]));
    assert_eq!(
        fields(0, names),
        json!(["outbound", "+15550100", "+15550142", "trunk1", invite.header("Call-ID"), "busy", 486, "Lin"])
    );
    assert_eq!(fields(0, "talk_ms codec packets_lost loss_percent jitter_ms"), json!([0, null, null, null, null]));
    let number = |name: &str| calls[1][name].as_f64().expect(name);
    assert!(["talk_ms", "hold_ms", "loss_percent", "jitter_ms"].iter().all(|name| number(name) > 0.0), "{calls}");
    assert!(number("talk_ms") + number("hold_ms") <= number("duration_ms") && number("packets_lost") >= 7.0, "{calls}");
    let mut export = String::new();
    let request = Request::unchunked("/v1/tenants/1/export").bearer(Site::ADMIN);
    request.open(&centre.node.address()).expect("sent").read_to_string(&mut export).expect("read");
    let lines: Vec<Value> = export.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let exported: Vec<_> = lines.iter().filter(|line| line["type"] == "call").map(|line| &line["call_id"]).collect();
    assert_eq!(exported, [&calls[0]["call_id"], &calls[1]["call_id"]]);
    let items = centre.items(calls[1]["conversation"].as_str().expect("an id"));
    assert!(items.iter().any(|row| row["item"] == "call_record" && row["call"]["hold_ms"] == calls[1]["hold_ms"]), "{items:?}");
    let trace = traced(&centre, "1/sip-trace", "486 Busy Here");
    assert!(trace.contains("INVITE sip:+15550142@") && !trace.contains("15550123"), "{trace}");
}

#[test]
fn a_trace_has_one_trunk_and_no_secrets_and_is_bounded_and_audited() {
    let mut registrar = Phone::new(0.0);
    let login = "register = true\nusername = '1001'\npassword_file = 'password'\noptions_s = 1\nsrtp = 'optional'";
    let site = site("", &format!("{}{login}\n{}", carrier(&registrar), LOOPBACK.replace("0.1", "0.2")));
    std::fs::write(site.path("password"), "a-password-of-some-length").expect("written");
    let centre = Centre::of(site);
    for (field, value) in [("line", json!("none")), ("trunk", json!("none")), ("number", json!("x")), ("duration_s", json!(3_601))]
    {
        let mut body = json!({ "line": "hotline" });
        body[field] = value;
        assert!(ask(&centre, "PUT", "1/sip-trace", body).json()["type"].as_str().is_some_and(|kind| kind.ends_with("bad-field")));
    }
    put(&centre, "1/sip-trace", json!({ "line": "hotline", "trunk": "trunk1" }));
    let first = registrar.expect("REGISTER");
    registrar.reply(&first, "401 Unauthorized\r\nWWW-Authenticate: Digest realm=\"carrier\", nonce=\"n0nce\"", "");
    assert!(registers(&mut registrar).header("Authorization").contains("response="));
    let other = centre.call_from(Phone::at("127.0.0.2", 0.0));
    let (mut caller, _) = dial(&centre.node, Phone::new(0.0), "Privacy: id\r\n");
    caller.ask("INFO", "Content-Type: application/dtmf-relay\r\n", "Signal=7\r\nDuration=100\r\n");
    let key = "MTIzNDU2Nzg5MDEyMzQ1Njc4OTAxMjM0NTY3ODkw";
    caller.ask("UPDATE", "", &caller.sdp(&format!("crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{key}")));
    let trace = traced(&centre, "1/sip-trace", "OPTIONS sip:");
    for shown in ["REGISTER sip:", "INVITE sip:15550100@", "SIP/2.0 200", "INFO sip:", "a=crypto:1"] {
        assert!(trace.contains(shown), "{shown}: {trace}");
    }
    for hidden in ["response=", key, "Signal=7", "15550123", &other.call_id] {
        assert!(!trace.contains(hidden), "{hidden}: {trace}");
    }
    assert!(!traced(&centre, &format!("1/sip-trace?call_id={}", caller.call_id), "INVITE").contains("REGISTER sip:"));

    for _ in 0..160 {
        caller.ask("OPTIONS", &format!("Subject: {}\r\n", "x".repeat(3_000)), "");
    }
    caller.hangs_up();
    assert!(traced(&centre, "1/sip-trace", "BYE sip:").len() <= 512 << 10);
    assert!(centre.get("/v1/tenants/1/sip-trace")["dropped"].as_u64() > Some(0));
    assert_eq!(ask(&centre, "DELETE", "1/sip-trace", Value::Null).status, 204);
    assert_eq!(centre.get("/v1/tenants/1/sip-trace")["messages"], json!([]));
    let audit = std::fs::read_to_string(centre.site.path("data/audit/audit-000001.ndjson")).expect("the audit log");
    assert!(["start", "read", "delete"].iter().all(|action| audit.contains(&format!("sip_trace.{action}"))), "{audit}");
}

#[test]
fn tenants_that_share_a_carrier_see_only_their_own_calls() {
    let (site, listener) = (Site::new(), SocketAddr::from(([127, 0, 0, 1], tidegate_harness::lease_ports(10))));
    let table =
        format!("\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.0/8']\n[resources.sip]\nlisten = '{listener}'\n");
    append(&site, "tidegate.toml", &table);
    let centre = Centre::of(site);
    assert_eq!(centre.get("/v1/tenants/1/sip-trace")["lines"], json!([]));
    put(&centre, "7", json!({ "name": "Acme" }));
    let lines = [(1, "15550101", "15550107"), (7, "15550107", "15550101")];
    for (tenant, number, _) in lines {
        let settings = json!({ "numbers": [number], "trunk": [{ "addresses": ["127.0.0.1"] }] });
        put(&centre, &format!("{tenant}/resources/voice/line{tenant}"), json!({ "settings": settings }));
        put(&centre, &format!("{tenant}/sip-trace"), json!({ "line": format!("line{tenant}") }));
    }
    for (tenant, number, _) in lines {
        let local = format!("<sip:+15550123@carrier.example>;tag={tenant}");
        call(listener, number, Phone { call_id: "same@test".into(), local, ..Phone::new(0.0) }).1.hangs_up();
        // A carrier's new address.
        assert_eq!(call(listener, number, Phone::at("127.0.0.2", 0.0)).0, 403);
    }
    for (tenant, number, other) in lines {
        let trace = traced(&centre, &format!("{tenant}/sip-trace"), "SIP/2.0 403");
        assert!(trace.contains(&format!("BYE sip:{number}@")) && !trace.contains(other), "{trace}");
        let records = || centre.get(&format!("/v1/tenants/{tenant}/calls")).to_string();
        assert!(!until("the record", || Some(records()).filter(|all| all.contains(number))).contains(other));
    }
}
