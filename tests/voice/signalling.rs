//! Who may call, over what, and what malformed requests get.

mod dialogs;

use super::phone::Phone;
use super::{Centre, append, dial, line, phones, site};
use crate::support::node::Serve;
use crate::support::run::tidegate;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, until};
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use tidegate_harness::lease_ports;

/// What RFC 4475 asks of a user agent that is no registrar; 0 for no response. It leaves RFC 2543 to choice, and we refuse it.
/// It also lets us infer the quotes that `baddn` lacks, which carriers need.
const TORTURE: &str = "badaspec 400 badbranch 400 baddn 200 badinv01 400 bcast 0 bext01 420 clerr 400 cparam01 405 dblreq 405 esc01 200 \
    escnull 405 escruri 400 intmeth 501 inv2543 400 longreq 200 ltgtruri 400 lwsruri 400 lwsstart 400 mismatch01 400 mismatch02 400 \
    multi01 400 ncl 400 novelsc 416 quotbal 400 regbadct 400 regescrt 405 scalarlg 0 sdp01 406 transports 200 trws 400 unksm2 405 \
    unreason 0 zeromf 200";

#[test]
fn each_torture_message_is_answered_as_rfc_4475_says() {
    let Some(directory) = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join("sip")).filter(|path| path.exists())
    else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with sip");
    };
    let dir = tempfile::tempdir().expect("a directory");
    let node = Serve::on(dir.path()).arg("--sip").arg("127.0.0.1:0").start();
    let words: Vec<_> = TORTURE.split(' ').collect();
    assert_eq!(std::fs::read_dir(&directory).expect("read").count(), words.len() / 2);
    for [name, status] in words.as_chunks().0 {
        let mut phone = Phone::new(0.0);
        phone.peer = node.line["sip"].as_str().and_then(|address| address.parse().ok()).expect("a listener");
        let mut message = std::fs::read(directory.join(format!("{name}.dat"))).expect(name);
        // Otherwise the response would go to port 5060.
        let via = message.windows(5).position(|bytes| bytes == b"\nVia:").expect("a Via");
        let end = via + message[via..].iter().position(|byte| b";\r".contains(byte)).expect("its end");
        message.splice(end..end, *b";rport");
        phone.socket.send_to(&message, phone.peer).expect("sent");
        if *status != "0" {
            let response = until(name, || {
                ["2", "3", "4", "5", "6"].iter().map(|class| format!("SIP/2.0 {class}")).find(|start| phone.has(start))
            });
            let response = phone.expect(&response);
            assert_eq!(response.status().to_string(), *status, "{name}: {}", response.0);
            assert_eq!(response.header("Unsupported").is_empty(), *name != "bext01");
        }
        // Datagrams are read in order, so any other response would have come before this one.
        assert_eq!(phone.ask("OPTIONS", "", "").status(), 200);
        assert!(["SIP/2.0 2", "SIP/2.0 4", "SIP/2.0 5"].iter().all(|start| !phone.has(start)), "{name}");
    }
    assert_eq!(node.get("/v1/tenants/1/contacts").json()["contacts"].as_array().map(Vec::len), Some(2));
}

#[test]
fn strangers_unknown_numbers_and_calls_past_the_limit_are_refused_without_a_trace() {
    let centre = Centre::open("sip.calls_max = 1", "");
    let status = |phone| dial(&centre.node, phone, "").1.status();
    assert_eq!(status(Phone::at("127.0.0.2", 0.0)), 403);
    assert_eq!(status(Phone { remote: "<sip:15550199@shop.example>".into(), ..Phone::new(0.0) }), 404);
    let other_codec = Phone::new(0.0);
    other_codec.audio.wire().kind = 18;
    assert_eq!(status(other_codec), 488);
    assert_eq!(centre.conversations().len(), 0);
    let mut first = centre.call();
    let (mut second, refusal) = dial(&centre.node, Phone::new(0.0), "");
    assert_eq!((refusal.status(), second.has("SIP/2.0 100")), (503, false));
    first.hangs_up();
    centre.is_clean();
    assert_eq!(second.invite("", "sendrecv").status(), 200);
    assert_eq!(centre.get("/v1/status")["accounts"][0]["inbound"]["refused_full"], 1);
}

#[test]
fn a_display_name_stays_text_and_a_withheld_number_is_not_kept() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &phones(&[agent.uri()]));
    centre.ready(1);
    let local = "\"<b>王\\\"</b>;tag=x, \\\u{7}<sip:a@b>\" <sip:%2B1555%0d%0aX:0123@carrier.example>;tag=wei".to_owned();
    let mut caller = centre.call_from(Phone { local, ..Phone::new(CALLER) });
    let invite = agent.rings();
    assert!(invite.header("From").starts_with("\"b 王  /b  tag=x,  sip:a@b  (phone)\" <sip:+15550100@127.0.0.1"), "{}", invite.0);
    assert_eq!(centre.told("queued")[0], "started \n<b>王\"</b>;tag=x, <sip:a@b>");
    caller.hangs_up();
    let _private = dial(&centre.node, Phone::new(CALLER), "Privacy: id\r\nP-Asserted-Identity: <tel:+15550123>\r\n");
    assert_eq!(centre.told("queued")[0], "started");
}

#[test]
fn callers_with_a_placeholder_for_a_number_are_nobody() {
    let centre = Centre::open("", "");
    let private = "Remote-Party-ID: <sip:+15550142@carrier.example>;privacy=full\r\n";
    let plain = ["Restricted", "unavailable", "unknown", "private", "0000000000", "+266696687"].map(|user| (user, ""));
    for (count, (user, extra)) in (1..).zip(plain.into_iter().chain([("+15550142", private)])) {
        let phone = Phone { local: format!("<sip:{user}@carrier.example>;tag=1"), ..Phone::new(0.0) };
        let _call = dial(&centre.node, phone, extra);
        until("its conversation", || (centre.conversations().len() == count).then_some(()));
        assert_eq!(centre.told("queued")[0], "started", "{user}");
    }
    assert!(centre.contacts().iter().all(|contact| contact["customer"].is_null()));
}

#[test]
fn an_invite_without_an_offer_gets_one_and_a_cancel_or_a_lost_ack_leaves_nothing() {
    let centre = Centre::open("", "");
    let mut caller = Phone { peer: centre.call().peer, ..Phone::new(CALLER) };
    let offer = caller.ask("INVITE", "", "");
    caller.remote = offer.header("To").to_owned();
    caller.send(&caller.text("ACK", "", &caller.sdp("sendrecv")));
    caller.hears_music();
    caller.hangs_up();
    // The CANCEL follows at once, and may come before or after the answer.
    let mut hasty = Phone { peer: caller.peer, number: 1, ..Phone::new(0.0) };
    hasty.send(&hasty.text("INVITE", "", &hasty.sdp("sendrecv")));
    hasty.send(&hasty.text("CANCEL", "", ""));
    let mut responses = [hasty.expect("SIP/2.0 200")];
    until("the INVITE's response", || (hasty.has("SIP/2.0 487") || hasty.has("SIP/2.0 200")).then_some(()));
    if !hasty.has("SIP/2.0 487") {
        responses[0] = hasty.expect("SIP/2.0 200");
        hasty.remote = responses[0].header("To").to_owned();
        hasty.hangs_up();
    }
    assert!(centre.told("ended customer").contains(&"ended abandoned_waiting".to_owned()));
    assert_eq!(centre.contacts().len(), 1, "only the first caller still waits");
}

#[test]
fn tcp_takes_messages_in_pieces_and_refuses_one_that_is_too_long() {
    let centre = Centre::open("", "");
    let mut stream = TcpStream::connect(centre.node.line["sip"].as_str().expect("a listener")).expect("connected");
    stream.set_nodelay(true).expect("set");
    let (mut phone, mut heard) = (Phone { number: 1, ..Phone::new(CALLER) }, String::new());
    let mut exchange = |text: &str, wanted: &str| {
        text.replace("/UDP", "/TCP").as_bytes().chunks(97).for_each(|piece| stream.write_all(piece).expect("sent"));
        while !heard.contains(wanted) {
            let mut bytes = [0; 4_096];
            let length = stream.read(&mut bytes).expect("read");
            assert!(length > 0, "{heard}");
            heard += &String::from_utf8_lossy(&bytes[..length]);
        }
        std::mem::take(&mut heard)
    };
    assert_eq!(exchange("\r\n\r\n", "\r\n"), "\r\n");
    let answer = exchange(&phone.text("INVITE", "", &phone.sdp("sendrecv")), "a=sendrecv");
    assert!(answer.contains("transport=tcp"), "{answer}");
    phone.remote = super::phone::Sip(answer).header("To").to_owned();
    exchange(&phone.text("ACK", "", ""), "");
    phone.hears_music();
    phone.number += 1;
    exchange(&phone.text("BYE", "", ""), "2 BYE");
    centre.is_clean();
    exchange(&phone.text("INFO", "", "").replace("Length: 0", "Length: 999999"), "SIP/2.0 513");
}

/// One line of the node is the carrier of the other.
#[test]
fn an_agent_dials_over_tls_with_a_login_and_only_allowed_numbers() {
    tidegate_harness::require(&["openssl"]);
    let (mut agent, mut colleague, port) = (Phone::new(AGENT), Phone::new(COLLEAGUE), lease_ports(10));
    let login = "username = 'shop'\npassword_file = 'trunk.password'\n";
    let trunk = format!("[[tenant.voice.trunk]]\nserver = 'sips:localhost:{port}'\nca_file = 'certificate.pem'\n{login}");
    let site = site("dial = ['+1555*']", &(trunk + &phones(&[agent.uri()])));
    let tls = format!(
        "queue = 'billing'\nsip.tls_listen = '127.0.0.1:{port}'\nsip.certificate_file = 'certificate.pem'\nsip.key_file = 'key.pem'"
    );
    let menu = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.7 = {}\n";
    let tables = format!(
        "[[tenant.voice.trunk]]\nchallenge = true\n{login}{menu}[[tenant.voice.phone]]\nseat = 2\naddress = '{}'",
        colleague.uri()
    );
    append(&site, "tidegate.toml", &line(&tls, &tables).replace("'hotline'", "'carrier'").replace("= 50", "= 51"));
    std::fs::write(site.path("trunk.password"), "a-password-of-some-length\n").expect("written");
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=sip -keyout key.pem -out certificate.pem \
                   -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE";
    assert!(
        Command::new("openssl").args(request.split(' ')).current_dir(site.path("")).output().expect("openssl").status.success()
    );
    let centre = Centre::of(site);
    centre.act(1, &json!({ "act": "sign_in" }));
    centre.ready(2);
    let dial = |id: &str, number: &str| centre.desk(1, "lines/hotline/calls", &json!({ "id": id, "number": number }));
    for number in ["+44 20 7946 0000", "15550100", "+1555@elsewhere.example", "+1555\r\nX: 1"] {
        dial("refused", number).problem(403, "refused-by-rule");
    }
    let conversation = dial("a", "+1 (555) 0100").json()["conversation"].clone();
    assert_eq!(dial("a", "+1 (555) 0100").json()["conversation"], conversation, "a retry dials once");
    dial("b", "+15550100").problem(409, "already-open");
    agent.answers();
    agent.hears(&[super::MENU]);
    agent.presses("7");
    colleague.answers();
    agent.hears(&[COLLEAGUE]);
    colleague.hears(&[AGENT]);
    colleague.hangs_up();
    agent.is_hung_up_on();
    centre.is_clean();
    let story = super::story(&centre.items(conversation.as_str().expect("an id")));
    assert_eq!(story, ["dialled +15550100", "began", "queued", "assigned", "answered", "ended served", "ended customer"]);
}

#[test]
fn a_lines_faults_are_reported_with_their_keys() {
    let tables = "[[tenant.voice.trunk]]\naddresses = ['10.0.0.0/33']\nchallenge = true\n\
                  [tenant.voice.menu.start]\nprompt = 'policy.toml'\nkeys = { 12.queue = 'biling', 3.menu = 'next' }";
    let site = site("callback_key = '1'\nsip.rtp_ports = [20000, 20010]", tables);
    std::fs::write(site.path("prompts/en/greting.wav"), "").expect("written");
    let faults = [
        ":70:13: voice \"hotline\".trunk.addresses: expected addresses such as",
        "trunk: needs username and password_file",
        "one menu must be named main",
        "this is not a WAV file",
        "keys.12: expected one key",
        "unknown name \"biling\"",
        "names a menu that does not exist",
        "callback_key: needs the numbers in dial",
        "calls_max needs 4000 ports",
        "greting.wav: no prompt has this name",
    ];
    tidegate(["config".as_ref(), "check".as_ref(), site.path("tidegate.toml").as_os_str()]).ends(3, &faults);
}
