//! Desk phones register, ring and dial.

use super::phone::{Phone, Sip};
use super::tenants::{put, request, shared};
use super::{Centre, carrier, site};
use crate::support::node::Node;
use crate::support::sip::{AGENT, CALLER, Listener, until};
use serde_json::{Value, json};
use std::io::Write;
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use tidegate_harness::lease_ports;

pub(crate) use super::transfers::{refer, result};

pub(crate) const PASSWORD: &str = "the-first-password";
const OTHER: &str = "the-second-password";
pub(crate) const PHONE: &str = "[[tenant.voice.phone]]\nseat = 1\nusername = '101'\npassword_file = 'phone.password'\n";

fn md5(text: &str) -> String {
    let mut child = Command::new("md5sum").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("md5sum");
    child.stdin.take().expect("a pipe").write_all(text.as_bytes()).expect("written");
    String::from_utf8_lossy(&child.wait_with_output().expect("a hash").stdout[..32]).into_owned()
}

/// A new request of the user 101, repeated with a password if it is challenged.
pub(crate) fn send(phone: &mut Phone, (method, to): (&str, &str), password: &str, extra: &str) -> Sip {
    let uri = format!("sip:{to}@shop.example");
    (phone.local, phone.remote) = ("<sip:101@shop.example>;tag=desk".into(), format!("<{uri}>"));
    phone.call_id = format!("{}-{}", phone.audio.port(), phone.number);
    let mut ask = |extra: &str| if method == "INVITE" { phone.invite(extra, "sendrecv") } else { phone.ask(method, extra, "") };
    let first = ask(extra);
    let Some(nonce) = first.header("WWW-Authenticate").split('"').nth(3) else { return first };
    let response =
        md5(&format!("{}:{nonce}:00000001:c:auth:{}", md5(&format!("101:tidegate:{password}")), md5(&format!("{method}:{uri}"))));
    ask(&format!(
        "{extra}Authorization: Digest username=\"101\", realm=\"tidegate\", nonce=\"{nonce}\", uri=\"{uri}\", qop=auth, \
         nc=00000001, cnonce=\"c\", response=\"{response}\"\r\n"
    ))
}

pub(crate) fn register(phone: &mut Phone, password: &str, expires_s: u32) -> u16 {
    send(phone, ("REGISTER", "101"), password, &format!("Expires: {expires_s}\r\n")).status()
}

/// As behind a strict NAT, it hears only the listener.
pub(crate) fn desk_phone(host: &str, listener: SocketAddr) -> Phone {
    let phone = Phone { peer: listener, ..Phone::at(host, AGENT) };
    phone.socket.connect(listener).expect("connected");
    phone
}

pub(crate) fn listener(node: &Node) -> SocketAddr {
    node.line["sip"].as_str().and_then(|address| address.parse().ok()).expect("a SIP listener")
}

fn open(keys: &str, trunk: &str) -> (Centre, Phone) {
    let site = site(keys, &format!("{trunk}{PHONE}"));
    site.edit("tidegate.toml", "sip.listen = '127.0.0.1:0'", &format!("sip.listen = '127.0.0.1:{}'", lease_ports(10)));
    std::fs::write(site.path("phone.password"), PASSWORD).expect("written");
    let centre = Centre::of(site);
    let phone = desk_phone("127.0.0.2", listener(&centre.node));
    (centre, phone)
}

/// For each line, whether its phone is registered.
fn registered(centre: &Centre) -> Vec<bool> {
    centre.get("/v1/status")["accounts"].as_array().expect("lines").iter().map(|line| line["peers"][0]["up"] == true).collect()
}

#[test]
fn a_registration_expires_can_be_removed_and_survives_a_restart() {
    let (centre, mut phone) = open("", "");
    assert_eq!(register(&mut phone, PASSWORD, 1), 200);
    until("the expiry", || (registered(&centre) == [false]).then_some(()));
    assert_eq!((register(&mut phone, PASSWORD, 60), registered(&centre)), (200, vec![true]));
    assert_eq!((register(&mut phone, PASSWORD, 0), registered(&centre)), (200, vec![false]));
    // Behind a NAT, Contact names a port that we cannot use.
    let mut inside = Phone::at("127.0.0.2", 0.0);
    let answer =
        send(&mut phone, ("REGISTER", "101"), PASSWORD, &format!("Expires: 0\r\nContact: <{}>;expires=3600\r\n", inside.uri()));
    assert_eq!(answer.header("Contact"), format!("<{}>;expires=120", inside.uri()));
    assert_eq!(phone.ask("OPTIONS", "", "").status(), 200);
    let file = centre.site.path("data/sip-phones.json");
    until("the file", || std::fs::read_to_string(&file).ok().filter(|text| text.contains(&inside.uri())));
    centre.node.kill();
    let centre = Centre::of(centre.site);
    centre.ready(1);
    let mut caller = centre.call();
    assert!(phone.answers().0.starts_with(&format!("INVITE {} ", inside.uri())));
    caller.hears(&[AGENT]);
    caller.hangs_up();
    phone.is_hung_up_on();
    assert!(!inside.has(""));
    phone.expect("\r\n");
}

#[test]
fn wrong_passwords_lock_out_their_source_only() {
    let (centre, mut phone) = open("", "");
    for request in [("REGISTER", "101"), ("INVITE", "900")].into_iter().cycle().take(5) {
        assert_eq!(send(&mut phone, request, OTHER, "").status(), 403);
    }
    assert_eq!(register(&mut phone, PASSWORD, 60), 403);
    assert_eq!(register(&mut desk_phone("127.0.0.3", phone.peer), PASSWORD, 60), 200);
    let counts = &centre.get("/v1/status")["accounts"][0]["inbound"];
    assert!(counts["refused_login"] == 5 && counts["refused_locked"] == 1, "{counts}");
}

#[test]
fn a_phone_dials_allowed_numbers_as_its_seat() {
    let mut customer = Phone::new(CALLER);
    let (centre, mut phone) = open("country = 'GB'\ndial = ['+4420*']", &carrier(&customer));
    assert_eq!(register(&mut phone, PASSWORD, 60), 200);
    assert_eq!(send(&mut phone, ("INVITE", "09098790000"), PASSWORD, "").status(), 403);
    std::thread::scope(|scope| {
        scope.spawn(|| assert!(customer.answers().0.starts_with("INVITE sip:+442079460000@")));
        assert_eq!(send(&mut phone, ("INVITE", "02079460000"), PASSWORD, "").status(), 200);
    });
    customer.hears(&[AGENT]);
    phone.hears(&[CALLER]);
    assert_eq!(centre.first(1, "claims")["conversation"], centre.conversation());
    phone.hangs_up();
    customer.is_hung_up_on();
    centre.is_clean();
}

#[test]
fn a_leavers_phone_is_not_their_successors() {
    let trunk = Phone::new(CALLER);
    let (centre, mut phone) = open("dial = ['+1555*']", &carrier(&trunk));
    assert_eq!(register(&mut phone, PASSWORD, 120), 200);
    for (method, body) in [("DELETE", Value::Null), ("PUT", json!({ "name": "Bo" }))] {
        let answer = super::tenants::ask(&centre, method, "1/agents/1", &body);
        assert!(answer.status < 300, "{}", answer.text);
        assert_eq!(send(&mut phone, ("INVITE", "+15550177"), PASSWORD, "").status(), 403);
    }
    centre.ready(1);
    let mut caller = centre.call();
    centre.first(1, "offers");
    caller.hears_music();
    assert_eq!(register(&mut phone, PASSWORD, 120), 403);
    assert!(!phone.has("INVITE"));
    caller.hangs_up();
    until("the call's end", || centre.contacts().is_empty().then_some(()));

    centre.node.kill();
    centre.site.edit("tidegate.toml", "username = '101'", "username = '101'\ntenure = 2");
    let centre = Centre::of(centre.site);
    assert_eq!(register(&mut phone, PASSWORD, 120), 200);
    centre.ready(1);
    let caller = centre.call();
    phone.answers();
    caller.hears(&[AGENT]);
}

fn with_phone(number: &str, password: &str) -> Value {
    let phone = json!({ "seat": 1, "username": "101", "password_file": "pw" });
    json!({ "settings": { "numbers": [number], "trunk": [{ "addresses": ["127.0.0.1"] }], "phone": [phone] }, "secrets": { "pw": password } })
}

#[test]
fn two_tenants_have_the_same_username_and_a_change_ends_access() {
    let (centre, listener) = shared("'127.0.0.0/30'", "");
    let agent = super::tenants::ask(&centre, "PUT", "7/agents/1", &json!({ "name": "Bo" }));
    assert!(agent.status < 300, "{}", agent.text);
    request(&centre, "PUT", (1, "a"), with_phone("201", "short")).problem(422, "invalid-resource");
    put(&centre, (1, "a"), with_phone("201", PASSWORD));
    put(&centre, (7, "b"), with_phone("202", OTHER));
    let [mut first, mut second, mut outside] = ["127.0.0.2", "127.0.0.2", "127.0.0.5"].map(|host| desk_phone(host, listener));
    assert_eq!(register(&mut outside, PASSWORD, 60), 403);
    assert_eq!((register(&mut first, PASSWORD, 60), registered(&centre)), (200, vec![true, false]));
    assert_eq!((register(&mut second, OTHER, 60), registered(&centre)), (200, vec![true, true]));
    let (file, uri) = (centre.site.path("data/sip-phones.json"), second.uri());
    until("the file", || std::fs::read_to_string(&file).ok().filter(|text| text.contains(&uri)));
    centre.node.kill();
    let centre = Centre::of(centre.site);
    second.expect("\r\n");
    centre.ready(1);
    let (_, mut caller) = super::changes::call(listener, "201", Phone::new(CALLER));
    first.answers();
    caller.hangs_up();
    first.is_hung_up_on();
    assert!(!second.has("INVITE"));

    put(&centre, (1, "a"), with_phone("201", OTHER));
    assert_eq!((register(&mut first, PASSWORD, 60), registered(&centre)), (403, vec![false, true]));
    assert_eq!(register(&mut first, OTHER, 60), 403, "it could be either tenant's");
    put(&centre, (7, "b"), json!({ "settings": { "numbers": ["202"], "trunk": [{ "addresses": ["127.0.0.1"] }] } }));
    assert_eq!(second.ask("OPTIONS", "", "").status(), 403);
    assert_eq!((register(&mut first, OTHER, 60), registered(&centre)), (200, vec![true, false]));
}
