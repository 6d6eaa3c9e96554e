//! Several trunks, their rules for numbers, and what is known of refused calls.

use super::changes::call;
use super::phone::Phone;
use super::{Centre, LOOPBACK, dial, metric, phones};
use crate::support::sip::{AGENT, CALLER, Listener, until};
use serde_json::json;
use std::net::{SocketAddr, UdpSocket};

fn trunk(name: &str, carrier: &Phone, keys: &str) -> String {
    format!("{LOOPBACK}name = '{name}'\nserver = '{}'\ntimeout_s = 2\n{keys}\n", carrier.uri())
}

fn open(keys: &str, trunks: &str) -> (Centre, Phone) {
    let agent = Phone::new(AGENT);
    let centre = Centre::open(&format!("dial = ['+1*']\n{keys}"), &(trunks.to_owned() + &phones(&[agent.uri()])));
    centre.ready(1);
    (centre, agent)
}

#[track_caller]
fn dials(centre: &Centre, agent: &mut Phone, number: &str) {
    centre.is_clean();
    until("a free agent", || {
        let Some(claim) = centre.seat(1)["claims"].get(0).cloned() else { return Some(()) };
        centre.post("seats/1/commands", &json!({ "act": "wrap_up", "claim": claim["claim"], "code": "done" }));
        None
    });
    let answer = centre.desk(1, "lines/hotline/calls", &json!({ "id": number, "number": number }));
    assert_eq!(answer.status, 200, "{}", answer.text);
    agent.answers();
}

#[track_caller]
fn responds(carrier: &mut Phone, method: &str, status: &str) {
    let request = carrier.expect(method);
    carrier.reply(&request, status, "");
}

fn counted(centre: &Centre, what: &str) -> Option<u64> {
    centre.get("/v1/status")["accounts"][0]["inbound"][what].as_u64()
}

pub(crate) fn metrics_of_a_line() -> String {
    let mut carrier = Phone::new(0.0);
    let centre = Centre::open("", &trunk("main", &carrier, "options_s = 30"));
    responds(&mut carrier, "OPTIONS", "200 OK");
    until("the trunk's state", || Some(centre.metrics()).filter(|text| text.contains("tidegate_voice_trunk_up{")))
}

#[test]
fn a_call_goes_out_on_the_second_trunk_when_the_first_answers_503_or_is_dead() {
    let (mut first, mut second) = (Phone::new(0.0), Phone::new(CALLER));
    let (centre, mut agent) = open("", &(trunk("a", &first, "options_s = 0") + &trunk("b", &second, "options_s = 0")));
    for (round, number) in ["+15550141", "+15550142", "+15550143"].into_iter().enumerate() {
        dials(&centre, &mut agent, number);
        match round {
            0 => responds(&mut first, "INVITE", "503 Service Unavailable"),
            1 => drop(first.expect("INVITE")),
            _ => {}
        }
        assert!(second.answers().0.starts_with(&format!("INVITE sip:{number}@")));
        agent.hears(&[CALLER]);
        second.hangs_up();
        agent.is_hung_up_on();
    }
    assert!(!first.has("INVITE"), "a dead trunk comes last");
    assert_eq!(counted(&centre, "failovers"), Some(2));
}

#[test]
fn each_trunk_says_which_refusals_try_the_next() {
    let mut carriers = [0.0; 3].map(Phone::new);
    let keys = ["", "failover_statuses = [404]", ""];
    let trunks = [0, 1, 2].map(|at| trunk(&format!("t{at}"), &carriers[at], &format!("options_s = 0\n{}", keys[at])));
    let (centre, mut agent) = open("", &trunks.concat());
    for (number, statuses) in [("+15550141", &[402, 404, 486][..]), ("+15550142", &[403, 403][..])] {
        dials(&centre, &mut agent, number);
        for (carrier, status) in carriers.iter_mut().zip(statuses) {
            responds(carrier, "INVITE", &format!("{status} Refused"));
        }
        agent.is_hung_up_on();
    }
    assert!(!carriers[2].has("INVITE"));
    assert_eq!(counted(&centre, "failovers"), Some(3));
}

#[test]
fn a_challenge_to_the_bye_of_an_incoming_call_is_answered() {
    let mut agent = Phone::new(AGENT);
    let site =
        super::site("", &format!("{LOOPBACK}username = 'shop'\npassword_file = 'trunk.password'\n{}", phones(&[agent.uri()])));
    std::fs::write(site.path("trunk.password"), "a-password-of-some-length\n").expect("written");
    let centre = Centre::of(site);
    centre.ready(1);
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    agent.hangs_up();
    responds(&mut caller, "BYE", "407 Login\r\nProxy-Authenticate: Digest realm=\"carrier\", nonce=\"1\"");
    let bye = caller.expect("BYE");
    assert!(bye.header("Proxy-Authorization").contains("username=\"shop\""), "{bye:?}");
}

#[test]
fn a_trunk_rests_for_as_long_as_its_503_asks() {
    let mut first = Phone::new(0.0);
    let mut second = Phone::new(0.0);
    let (centre, mut agent) = open("", &(trunk("a", &first, "options_s = 0") + &trunk("b", &second, "options_s = 0")));
    let is_resting = || centre.get("/v1/status")["accounts"][0]["peers"][0]["up"] == false;
    for (number, pause_s) in [("+15550141", Some(1)), ("+15550142", Some(300)), ("+15550143", None)] {
        dials(&centre, &mut agent, number);
        if let Some(pause_s) = pause_s {
            responds(&mut first, "INVITE", &format!("503 Service Unavailable\r\nRetry-After: {pause_s} (maintenance)"));
        }
        responds(&mut second, "INVITE", "486 Busy Here");
        agent.is_hung_up_on();
        until("the trunk's state", || (is_resting() == (pause_s != Some(1))).then_some(()));
    }
    assert!(!first.has("INVITE"));
}

#[test]
fn the_lines_error_names_a_contact_that_no_trunk_lists() {
    let mut carrier = Phone::new(0.0);
    let mut gateway = Phone::at("127.0.0.2", 0.0);
    let (centre, mut agent) = open("", &trunk("a", &carrier, ""));
    dials(&centre, &mut agent, "+15550142");
    let invite = carrier.expect("INVITE");
    carrier.reply(&invite, &format!("200 OK\r\nContact: <{}>", gateway.uri()), &carrier.sdp("sendrecv"));
    carrier.expect(&format!("ACK {}", gateway.uri()));
    let shown = centre.get("/v1/status")["accounts"][0]["last_error"].to_string();
    assert!(shown.contains("if 127.0.0.2 is your carrier's, add it") && !gateway.has("ACK"), "{shown}");
}

#[test]
fn a_number_that_is_busy_unknown_or_has_rung_is_not_dialled_again() {
    let (mut first, mut second) = (Phone::new(0.0), Phone::new(0.0));
    let (centre, mut agent) = open("", &(trunk("a", &first, "options_s = 0") + &trunk("b", &second, "options_s = 0")));
    for status in [486, 404, 503] {
        dials(&centre, &mut agent, &format!("+15550{status}"));
        let invite = if status == 503 { first.rings() } else { first.expect("INVITE") };
        first.reply(&invite, &format!("{status} Refused"), "");
        agent.is_hung_up_on();
    }
    assert!(!second.has("INVITE"));
    let shown = centre.get("/v1/status")["accounts"][0]["last_error"].to_string();
    assert!(shown.contains("trunk a refused"), "{shown}");
}

#[test]
fn options_take_a_trunk_out_of_the_order_and_bring_it_back() {
    let (mut first, mut second) = (Phone::new(0.0), Phone::new(0.0));
    let (centre, mut agent) = open("", &(trunk("a", &first, "options_s = 1") + &trunk("b", &second, "options_s = 0")));
    for (status, is_up) in [("503 Service Unavailable", false), ("200 OK", true)] {
        until("the trunk's state", || {
            while first.has("OPTIONS") {
                responds(&mut first, "OPTIONS", status);
            }
            (centre.get("/v1/status")["accounts"][0]["peers"] == json!([{ "kind": "trunk", "name": "a", "up": is_up }]))
                .then_some(())
        });
        assert_eq!(metric(&centre.metrics(), "tidegate_voice_trunk_up{"), u64::from(is_up));
        dials(&centre, &mut agent, &format!("+15550{}", &status[..3]));
        responds(if is_up { &mut first } else { &mut second }, "INVITE", "486 Busy Here");
        agent.is_hung_up_on();
        assert!(!first.has("INVITE") && !second.has("INVITE"));
    }
}

/// A DNS server at which every SRV name has these priorities and ports, and every host is 127.0.0.1.
fn name_server(services: [(u8, u16); 2]) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a port");
    let address = socket.local_addr().expect("bound");
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((_, from)) = socket.recv_from(&mut query) {
            let question = &query[12..17 + query[12..].iter().position(|byte| *byte == 0).expect("a name")];
            let kind = question[question.len() - 3];
            let service =
                |(priority, port): (u8, u16)| [&[0, priority, 0, 1][..], &port.to_be_bytes(), b"\x04edge\x04test\0"].concat();
            let records = match kind {
                33 if question.starts_with(b"\x04_sip\x04_udp") => services.map(service).to_vec(),
                1 => vec![vec![127, 0, 0, 1]],
                _ => Vec::new(),
            };
            let mut answer = [&query[..2], &[0x85, 0x80, 0, 1, 0, records.len() as u8, 0, 0, 0, 0], question].concat();
            for data in records {
                answer.extend([0xc0, 12, 0, kind, 0, 1, 0, 0, 0, 60, 0, data.len() as u8].into_iter().chain(data));
            }
            socket.send_to(&answer, from).expect("sent");
        }
    });
    address
}

#[test]
fn srv_records_are_tried_by_priority() {
    let (mut first, mut second) = (Phone::new(0.0), Phone::new(CALLER));
    let server = name_server([(20, second.peer.port()), (10, first.peer.port())]);
    let (centre, mut agent) = open(&format!("sip.name_server = '{server}'"), &format!("{LOOPBACK}server = 'sip:carrier.test'\n"));
    dials(&centre, &mut agent, "+15550142");
    responds(&mut first, "INVITE", "503 Service Unavailable");
    assert!(second.answers().0.starts_with("INVITE sip:+15550142@carrier.test SIP"));
    agent.hears(&[CALLER]);
}

#[test]
fn outgoing_numbers_are_rewritten_after_the_allow_list() {
    let (mut other, mut carrier) = (Phone::new(0.0), Phone::new(0.0));
    let keys = "identity = 'asserted'\ncodecs = ['pcma']\nsrtp = 'required'\nrewrite.called_out = [{ prefix = '+1' }]\n\
                rewrite.caller_out = [{ prefix = '+', replace = '00' }]";
    let (centre, mut agent) = open("", &(trunk("free", &other, "dial = ['+1800*']") + &trunk("rest", &carrier, keys)));
    for number in ["5550142", "+10115371234567"] {
        let answer = centre.desk(1, "lines/hotline/calls", &json!({ "id": number, "number": number }));
        assert!(answer.text.contains("refused-by-rule"), "{}", answer.text);
    }
    dials(&centre, &mut agent, "+15550142");
    let invite = carrier.expect("INVITE sip:5550142@");
    assert!(["From", "P-Asserted-Identity"].iter().all(|name| invite.header(name).contains("sip:0015550100@")), "{invite:?}");
    assert!(invite.0.contains("RTP/SAVP 8 101") && !other.has("INVITE"), "{invite:?}");
}

fn caller(number: &str) -> Phone {
    Phone { local: format!("<sip:{number}@carrier.example>;tag=1"), ..Phone::new(0.0) }
}

#[test]
fn a_trunks_rules_make_one_customer_of_three_formats_and_the_block_list_sees_the_result() {
    let rules = "[{ prefix = '1', replace = '+1', length = 8 }, { replace = '+1', length = 7 }]";
    let centre = Centre::open(
        "block = ['+1 555 0199', 'withheld']",
        &format!("{LOOPBACK}rewrite = {{ caller_in = {rules}, called_in = {rules} }}"),
    );
    let listener = dial(&centre.node, caller("Restricted"), "").0.peer;
    let calls = ["+15550142", "15550142", "5550142"].map(|number| call(listener, "5550100", caller(number)));
    assert!(calls.iter().all(|(status, _)| *status == 200));
    let contacts = until("three contacts", || Some(centre.contacts()).filter(|all| all.len() == 3));
    assert!(contacts.iter().all(|own| !own["customer"].is_null() && own["customer"] == contacts[0]["customer"]), "{contacts:?}");
    for number in ["5550199", "unavailable", "unknown", "private", "0000000000", "+266696687"] {
        assert_eq!(call(listener, "15550100", caller(number)).0, 603, "{number}");
    }
    let hidden = "Remote-Party-ID: <sip:+15550142@carrier.example>;privacy=full\r\n";
    assert_eq!(dial(&centre.node, caller("+15550142"), hidden).1.status(), 603);
    assert_eq!(counted(&centre, "refused_blocked"), Some(8));
}

#[test]
fn a_number_is_blocked_and_found_in_any_format() {
    let centre = Centre::open("country = 'GB'\nblock = ['+447700900666', '07700 900667', '0909*', '0033*']", "");
    let (mut national, _) = dial(&centre.node, caller("07700900001"), "");
    for number in ["07700900666", "00447700900666", "447700900666", "+447700900667", "+449098790000", "+33123456789"] {
        assert_eq!(call(national.peer, "15550100", caller(number)).0, 603, "{number}");
    }
    let mut international = centre.call_from(caller("+447700900001"));
    until("two contacts", || (centre.contacts().len() == 2).then_some(()));
    national.hangs_up();
    international.hangs_up();
    let found = |number| centre.get(&format!("/v1/tenants/1/calls?number={number}"))["calls"].as_array().expect("calls").len();
    until("two records", || (found("900001") == 2).then_some(()));
    assert_eq!(["07700900001", "%2B447700900001", "00447700900001", "07700900002"].map(found), [2, 2, 2, 0]);
}

#[test]
fn peers_inside_are_told_the_inner_address() {
    let keys = "sip.advertise = '127.0.0.8'\nsip.inner = { advertise = '127.0.0.9', networks = ['127.0.0.2'] }";
    let centre = Centre::open(keys, "[[tenant.voice.trunk]]\naddresses = ['127.0.0.0/30']");
    for (host, told) in [("127.0.0.1", "127.0.0.8"), ("127.0.0.2", "127.0.0.9")] {
        let (_, answer) = dial(&centre.node, Phone::at(host, 0.0), "");
        assert!(answer.header("Contact").contains(told) && answer.0.contains(&format!("c=IN IP4 {told}")), "{answer:?}");
    }
}

#[test]
fn refusals_are_counted_logged_and_shown() {
    let (centre, began) = (Centre::open("", ""), std::time::Instant::now());
    let (phone, answer) = dial(&centre.node, Phone::new(0.0), "Require: telepathy\r\n");
    assert_eq!((answer.status(), call(phone.peer, "15550177", Phone::new(0.0)).0), (420, 404));
    for number in ["15550100", "15550100", "15550100", "900"] {
        assert_eq!(call(phone.peer, number, Phone::at("127.0.0.2", 0.0)).0, 403);
    }
    assert_eq!(["refused_request", "refused_number", "refused_source"].map(|what| counted(&centre, what)), [1, 1, 3].map(Some));
    assert_eq!(metric(&centre.metrics(), "tidegate_voice_stray_refusals_total"), 1);
    let shown = centre.get("/v1/status")["accounts"][0]["last_error"]["message"].to_string();
    assert!(shown.contains("from 127.0.0.2 to 15550100") && shown.contains("addresses"), "{shown}");
    let (_, log) = centre.node.terminate();
    let lines = log.matches("from 127.0.0.2 to 15550100").count() as u64;
    assert!(
        (1..=1 + began.elapsed().as_secs() / 10).contains(&lines) && log.contains("to 900") && !log.contains("15550123"),
        "{log}"
    );
}
