//! Lines that tenants make over the API, on the operator's shared listener. Every peer is a mock on loopback.

use super::changes::{call, is_closed, registers};
use super::phone::Phone;
use super::{Centre, MENU, QUEUES, append};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use crate::support::sip::{AGENT, CALLER, Listener, SippCaller, tone, until, wav};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use tidegate_harness::lease_ports;

const PASSWORD: &str = "a-password-of-some-length";

/// A node without lines, with the tenants 1 and 7. They may reach only `networks`.
pub(super) fn shared(networks: &str, keys: &str) -> (Centre, SocketAddr) {
    let (site, listener) = (Site::new(), SocketAddr::from(([127, 0, 0, 1], lease_ports(10))));
    append(&site, "policy.toml", QUEUES);
    let table = format!(
        "\n[resources]\npublic_addresses = false\nnetworks = [{networks}]\n[resources.sip]\nlisten = '{listener}'\n{keys}\n"
    );
    append(&site, "tidegate.toml", &table);
    let centre = Centre::of(site);
    assert_eq!(ask(&centre, "PUT", "7", &json!({ "name": "Acme" })).status, 201);
    (centre, listener)
}

pub(super) fn ask(centre: &Centre, method: &str, path: &str, body: &Value) -> Answer {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    centre.node.admin_request(method, &format!("/v1/tenants/{path}"), Site::ADMIN, "application/json", &body)
}

pub(super) fn request(centre: &Centre, method: &str, (tenant, path): (u32, &str), body: Value) -> Answer {
    ask(centre, method, &format!("{tenant}/resources/voice/{path}"), &body)
}

#[track_caller]
pub(super) fn put(centre: &Centre, line: (u32, &str), body: Value) {
    let answer = request(centre, "PUT", line, body);
    assert!(answer.status < 300 && answer.json()["error"].is_null(), "{}", answer.text);
}

#[track_caller]
fn delete(centre: &Centre, line: (u32, &str)) {
    let answer = request(centre, "DELETE", line, Value::Null);
    assert!(answer.status < 300, "{}", answer.text);
}

fn plain(number: &str, host: &str) -> Value {
    json!({ "settings": { "numbers": [number], "trunk": [{ "addresses": [host] }] } })
}

fn registered(number: &str, carrier: &Phone) -> Value {
    let server = format!("sip:{}", carrier.socket.local_addr().expect("bound"));
    let trunk = json!({ "server": server, "register": true, "username": "1001", "password_file": "pw" });
    json!({ "settings": { "numbers": [number], "trunk": [trunk] }, "secrets": { "pw": PASSWORD } })
}

fn file(hertz: f32, ms: usize) -> Value {
    json!({ "base64": BASE64_STANDARD.encode(wav(&tone(hertz, 0..ms * 8))) })
}

/// The calls that a tenant's line has answered, once there are so many.
#[track_caller]
fn has_answered(centre: &Centre, name: &str, calls: u64) {
    until("the count", || {
        let accounts = centre.get("/v1/status")["accounts"].as_array()?.clone();
        accounts.into_iter().find(|account| account["name"] == name && account["inbound"]["answered"] == calls)
    });
}

/// The answer to an INVITE from `host` with this request URI, and this number in To.
fn final_status(listener: SocketAddr, host: &str, uri: &str, to: &str) -> u16 {
    let mut phone = Phone { peer: listener, remote: format!("<sip:{to}@shop.example>"), number: 1, ..Phone::at(host, 0.0) };
    let text = phone.text("INVITE", "", &phone.sdp("sendrecv"));
    phone.send(&format!("INVITE {uri} SIP/2.0\r\n{}", text.split_once("\r\n").expect("lines").1));
    until("a final response", || Some(phone.expect("SIP/2.0").status()).filter(|status| *status >= 200))
}

#[test]
fn sipp_is_served_on_a_line_that_is_made_changed_and_deleted_over_the_api() {
    let ((centre, listener), mut agent, line) = (shared("'127.0.0.1'", ""), Phone::new(AGENT), (1, "hotline"));
    drop(UdpSocket::bind(listener).expect("no listener without a line"));
    let mut body = plain("+1 555 0100", "127.0.0.1");
    body["settings"]["prompts"] = json!("prompts");
    body["settings"]["menu"] =
        json!({ "main": { "prompt": "menu.wav", "timeout_s": 60, "keys": { "2": { "queue": "billing" } } } });
    body["files"] = json!({ "menu.wav": file(MENU, 2_000), "prompts/en/greeting.wav": file(1_100.0, 2_000) });
    put(&centre, line, body.clone());
    let (_, mut listening) = call(listener, "15550100", Phone::new(0.0));
    listening.hears(&[1_100.0]);
    listening.hears(&[MENU]);
    listening.hangs_up();

    let caller = SippCaller::call(&listener.to_string(), '2');
    caller.audio.hears_music();
    body["settings"]["phone"] = json!([{ "seat": 1, "address": agent.uri() }]);
    put(&centre, line, json!({ "settings": body["settings"] }));
    centre.ready(1);
    agent.answers();
    caller.audio.hears(&[AGENT]);
    delete(&centre, line);
    assert_eq!(call(listener, "15550100", Phone::new(0.0)).0, 403);
    agent.hears(&[CALLER]);
    agent.hangs_up();
    caller.ends_well();
    centre.told("ended served");
    is_closed(listener);

    put(&centre, line, plain("15550100", "127.0.0.1"));
    assert_eq!(call(listener, "15550100", Phone::new(0.0)).0, 200);
}

#[test]
fn a_tenants_trunk_gets_no_call_of_another_tenant() {
    let ((centre, listener), mut carrier) = (shared("'127.0.0.0/29'", ""), Phone::at("127.0.0.2", 0.0));
    put(&centre, (1, "first"), registered("+15550100", &carrier));
    let contact = registers(&mut carrier).header("Contact").trim_matches(['<', '>']).to_owned();
    for number in ["15550100", "+1 (555) 0100"] {
        request(&centre, "PUT", (7, "second"), plain(number, "127.0.0.3")).problem(409, "already-taken");
    }
    // It lists the first tenant's carrier, and has that tenant's username as a number.
    let settings = json!({ "numbers": ["1001", "15550177"], "trunk": [{ "addresses": ["127.0.0.2", "127.0.0.3"] }] });
    put(&centre, (7, "second"), json!({ "settings": settings }));
    let invite = |host: &str, uri: &str, to: &str| final_status(listener, host, uri, to);
    assert_eq!(invite("127.0.0.3", "sip:15550100@shop.example", "15550100"), 403);
    assert_eq!(invite("127.0.0.3", "sip:15550100@shop.example", "15550177"), 403);
    assert_eq!(invite("127.0.0.2", &contact, "15550177"), 404);
    assert_eq!(invite("127.0.0.2", &contact, "15550100"), 200);
    // From a carrier that drops the contact's parameter.
    assert_eq!(invite("127.0.0.2", "sip:1001@shop.example", "15550100"), 200);
    has_answered(&centre, "first", 2);
    has_answered(&centre, "second", 0);
    assert_eq!(invite("127.0.0.2", "sip:15550177@shop.example", "15550177"), 200);
    has_answered(&centre, "second", 1);
    delete(&centre, (1, "first"));
    assert_eq!(registers(&mut carrier).header("Expires"), "0");
}

#[test]
fn a_username_keeps_no_call_from_the_line_with_that_number() {
    let ((centre, listener), mut carrier) = (shared("'127.0.0.0/29'", ""), Phone::at("127.0.0.2", 0.0));
    put(&centre, (1, "first"), registered("+15550100", &carrier));
    registers(&mut carrier);
    put(&centre, (7, "second"), plain("1001", "127.0.0.2"));
    // Dialled directly, forwarded from a number that no line has, and for the registered trunk.
    for to in ["1001", "15550199", "15550100"] {
        assert_eq!(final_status(listener, "127.0.0.2", "sip:1001@shop.example", to), 200, "{to}");
    }
    has_answered(&centre, "second", 2);
    has_answered(&centre, "first", 1);
}

#[test]
fn a_tenant_has_a_share_of_the_listener_and_its_calls_end_with_it() {
    let (centre, listener) = shared("'127.0.0.1'", "calls_max = 8");
    let mut limited = plain("101", "127.0.0.1");
    limited["settings"]["calls_max"] = json!(1);
    put(&centre, (7, "a"), limited);
    put(&centre, (7, "b"), plain("102", "127.0.0.1"));
    put(&centre, (1, "c"), plain("103", "127.0.0.1"));
    let mut calls = ["101", "101", "102", "102", "103"].map(|number| call(listener, number, Phone::new(0.0)));
    assert_eq!(calls.each_ref().map(|(status, _)| *status), [200, 503, 200, 503, 200]);
    assert_eq!(ask(&centre, "DELETE", "7", &Value::Null).status, 202);
    calls[0].1.is_hung_up_on();
    calls[2].1.is_hung_up_on();
    calls[4].1.hears_music();
}

#[test]
fn a_line_cannot_name_the_nodes_files_a_listener_or_a_forbidden_address() {
    let (centre, _) = shared("'127.0.0.1'", "");
    let mock = TcpListener::bind("127.0.0.2:0").expect("a port");
    let (outside, own_file) = (mock.local_addr().expect("bound"), centre.site.path("ops.token"));
    let settings = json!({
        "numbers": ["1555*"], "sip": { "listen": "127.0.0.1:0" }, "prompts": centre.site.path(""),
        "menu": { "main": { "prompt": own_file, "keys": {} } },
        "trunk": [{
            "addresses": ["127.0.0.2"], "server": format!("sip:{outside}"), "username": "a", "password_file": own_file, "ca_file": own_file,
        }],
        "phone": [{ "seat": 1, "address": format!("sip:a@{outside}") }], "speech": { "url": format!("http://{outside}") },
        "bot": [{ "seat": 2, "url": format!("ws://{outside}") }],
    });
    let answer = request(&centre, "PUT", (7, "line"), json!({ "settings": settings }));
    answer.problem(422, "invalid-resource");
    let fields = "numbers/0 sip prompts menu/main/prompt trunk/0/addresses trunk/0/server trunk/0/password_file trunk/0/ca_file \
                  phone/0/address speech/url bot/0/url";
    for field in fields.split(' ') {
        assert!(answer.text.contains(&format!("\"/settings/{field}\"")), "{field}: {}", answer.text);
    }

    let answer =
        request(&Centre::of(Site::new()), "PUT", (1, "line"), json!({ "settings": { "numbers": [], "click_to_call": ["shop"] } }));
    answer.problem(422, "invalid-resource");
    assert!(answer.text.contains("[resources.sip]"), "{}", answer.text);
}

#[test]
fn audio_does_not_go_to_a_forbidden_address_that_a_peer_names() {
    let (centre, listener) = shared("'127.0.0.1'", "");
    put(&centre, (7, "line"), plain("15550100", "127.0.0.0/8"));
    assert_eq!(call(listener, "15550100", Phone::at("127.0.0.2", 0.0)).0, 403);
    let mut caller = Phone { peer: listener, ..Phone::new(0.0) };
    let forbidden = UdpSocket::bind(("127.0.0.2", caller.audio.port())).expect("a port");
    assert_eq!(caller.ask("INVITE", "", &caller.sdp("sendrecv").replace("127.0.0.1", "127.0.0.2")).status(), 200);
    caller.hears_music();
    forbidden.set_nonblocking(true).expect("set");
    assert!(forbidden.recv(&mut [0; 2_048]).is_err());
}

/// Each step after the check of the settings: its name, whether it passed, and its detail.
fn test(centre: &Centre, body: Value) -> Vec<String> {
    let answer = request(centre, "POST", (7, "line/test"), body);
    assert!(answer.status == 200 && !answer.text.contains(PASSWORD), "{}", answer.text);
    let text = |step: &Value| format!("{} {} {}", step["step"], step["ok"], step["detail"]).replace('"', "");
    let mut steps: Vec<_> = answer.json()["steps"].as_array().expect("steps").iter().map(text).collect();
    assert!(steps.remove(0).starts_with("settings true"), "{}", answer.text);
    steps
}

#[test]
fn a_name_that_resolves_to_a_forbidden_address_is_not_reached() {
    let (centre, _) = shared("'127.0.0.3'", "");
    let mock = TcpListener::bind("127.0.0.1:0").expect("a port");
    let host = format!("localhost:{}", mock.local_addr().expect("bound").port());
    let settings = json!({
        "numbers": ["100"], "trunk": [{ "server": format!("sip:{host};transport=tcp") }],
        "phone": [{ "seat": 1, "address": format!("sip:a@{host};transport=tcp") }],
        "speech": { "url": format!("http://{host}") }, "bot": [{ "seat": 2, "url": format!("ws://{host}") }],
    });
    let steps = test(&centre, json!({ "settings": settings }));
    assert!(steps.len() == 5 && steps.iter().all(|step| step.contains(" false ") && step.contains("does not allow")), "{steps:?}");
    mock.set_nonblocking(true).expect("set");
    assert!(mock.accept().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_test_names_each_cause_and_changes_no_binding() {
    let ((centre, _), [mut good, mut strict, mut phone]) = (shared("'127.0.0.1'", ""), [0.0; 3].map(Phone::new));
    let (silent, service) = (Phone::new(0.0), tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port"));
    let mut body = registered("100", &good);
    body["settings"]["trunk"] = json!([&good, &strict].map(|carrier| registered("100", carrier)["settings"]["trunk"][0].clone()));
    body["settings"]["phone"] = json!([{ "seat": 1, "address": phone.uri() }, { "seat": 2, "address": silent.uri() }]);
    body["settings"]["speech"] = json!({ "url": format!("http://{}", service.local_addr().expect("bound")), "key_file": "pw" });
    assert_eq!(ask(&centre, "PUT", "7/resources/inbox/store", &json!({ "settings": {} })).status, 201);
    body["settings"]["click_to_call"] = json!(["store"]);
    let routes = axum::Router::new()
        .route("/audio/speech", axum::routing::post(async |_: axum::body::Bytes| wav(&tone(AGENT, 0..800))))
        .fallback(async |_: axum::body::Bytes| (axum::http::StatusCode::UNAUTHORIZED, PASSWORD));
    tokio::spawn(axum::serve(service, routes).into_future());
    let peers = std::thread::spawn(move || {
        let asked = strict.expect("REGISTER");
        strict.reply(&asked, &format!("403 {PASSWORD}"), "");
        let asked = phone.expect("OPTIONS");
        phone.reply(&asked, "200 OK", "");
        registers(&mut good)
    });
    let steps = test(&centre, body);
    let wanted = [
        ("trunk[0] true", "accepts the login"),
        ("trunk[1] false", "wrong username or password"),
        ("phone[0] true", "answers"),
        ("phone[1] false", "unreachable"),
        ("speech synthesis true", "speaks"),
        ("speech transcription false", "API key is wrong"),
        ("click_to_call[0] true", "can call"),
    ];
    assert_eq!(steps.len(), wanted.len(), "{steps:?}");
    assert!(steps.iter().zip(wanted).all(|(step, (start, cause))| step.starts_with(start) && step.contains(cause)), "{steps:?}");
    assert_eq!(peers.join().expect("answered").header("Contact"), "");
}

#[test]
fn a_tenant_sees_no_refusal_and_rewrites_no_number_of_another() {
    let (centre, listener) = shared("'127.0.0.0/29'", "");
    put(&centre, (1, "first"), plain("15550100", "127.0.0.2"));
    let mut wide = plain("15550177", "127.0.0.0/29");
    put(&centre, (7, "second"), wide.clone());
    assert_eq!(call(listener, "15550100", Phone::at("127.0.0.3", 0.0)).0, 403);
    assert_eq!(call(listener, "15550101", Phone::at("127.0.0.2", 0.0)).0, 404);
    let shown = |tenant: u32| ask(&centre, "GET", &format!("{tenant}/channels"), &Value::Null).text;
    assert!(shown(1).contains("from 127.0.0.3 to 15550100"), "{}", shown(1));
    assert!(shown(7).contains("second") && !shown(7).contains("1555010"), "{}", shown(7));
    wide["settings"]["trunk"][0]["rewrite"] = json!({ "called_in": [{ "prefix": "15550100", "replace": "15550177" }] });
    request(&centre, "PUT", (7, "second"), wide).problem(409, "already-taken");
}
