//! Lines of the configuration file come, change and go by a reload.

use super::phone::{Phone, Sip};
use super::{Centre, QUEUES, append, line, phones, site};
use crate::serve::configured::{Site, reload};
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, until};
use serde_json::json;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use tidegate_harness::lease_ports;

/// Accepts the next REGISTER.
#[track_caller]
pub(super) fn registers(carrier: &mut Phone) -> Sip {
    let request = carrier.expect("REGISTER");
    carrier.reply(&request, "200 OK", "");
    request
}

/// The status of a call to a number, and its phone.
#[track_caller]
pub(crate) fn call(listener: SocketAddr, number: &str, phone: Phone) -> (u16, Phone) {
    let mut phone = Phone { peer: listener, remote: format!("<sip:{number}@shop.example>"), ..phone };
    (phone.invite("", "sendrecv").status(), phone)
}

#[track_caller]
pub(super) fn is_closed(listener: SocketAddr) {
    until("the listener's end", || UdpSocket::bind(listener).and_then(|_| TcpListener::bind(listener)).ok());
}

fn trunk(carrier: &Phone) -> String {
    let server = carrier.socket.local_addr().expect("bound");
    format!(
        "[[tenant.voice.trunk]]\nserver = 'sip:{server}'\nregister = true\nusername = 'shop'\npassword_file = 'trunk.password'\n"
    )
}

#[test]
fn a_node_gets_its_first_line_and_a_call_outlives_every_change_and_the_line() {
    let (site, listener) = (Site::new(), SocketAddr::from(([127, 0, 0, 1], lease_ports(10))));
    append(&site, "policy.toml", QUEUES);
    let (centre, mut agent, mut colleague) = (Centre::of(site), Phone::new(AGENT), Phone::new(COLLEAGUE));
    assert!(!centre.metrics().contains("voice_calls"));
    let without = std::fs::read_to_string(centre.site.path("tidegate.toml")).expect("read");
    let configure = |text: &str, is_done: &dyn Fn() -> bool| {
        let text = text.replace("127.0.0.1:0", &listener.to_string());
        std::fs::write(centre.site.path("tidegate.toml"), without.clone() + &text).expect("written");
        crate::support::node::signal("HUP", &centre.node.pid());
        until("the reload", || is_done().then_some(()));
    };
    let lines = |seat| centre.node.admin_request("GET", "/v1/desk/lines", centre.token(seat), "", "").json()["lines"].clone();
    configure(&line("queue = 'phone'", &phones(&[agent.uri()])), &|| lines(1)[0]["has_phone"] == true);
    centre.ready(1);
    let (status, mut caller) = call(listener, "15550100", Phone::new(CALLER));
    assert_eq!(status, 200);
    agent.answers();
    caller.hears(&[AGENT]);

    let changed = line("queue = 'phone'\nsip.calls_max = 1", &phones(&[agent.uri(), colleague.uri()])).replace("0100", "0199");
    configure(&changed, &|| lines(2)[0]["has_phone"] == true);
    assert_eq!(["15550100", "15550199"].map(|number| call(listener, number, Phone::new(0.0)).0), [404, 503]);
    assert_eq!(centre.get("/v1/status")["accounts"][0]["inbound"]["answered"], 1, "a line keeps its counts");
    agent.hears(&[CALLER]);

    configure("", &|| call(listener, "15550199", Phone::new(0.0)).0 == 403);
    centre.ready(2);
    centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "seat": "2" } }));
    colleague.answers();
    agent.is_hung_up_on();
    caller.hears(&[COLLEAGUE]);
    centre.control(2, "hang_up");
    caller.is_hung_up_on();
    colleague.is_hung_up_on();
    centre.told("ended served");
    is_closed(listener);
    assert_eq!(lines(1), json!([]));
    assert!(!centre.metrics().contains("voice_calls"));
}

#[test]
fn a_removed_trunk_unregisters_and_the_others_are_left_alone() {
    let [mut kept, mut removed, mut added] = [0.0; 3].map(Phone::new);
    let site = site("", &(trunk(&removed) + &trunk(&kept)));
    std::fs::write(site.path("trunk.password"), "a-password").expect("written");
    let centre = Centre::of(site);
    let first = [&mut kept, &mut removed].map(registers);
    centre.site.edit("tidegate.toml", &trunk(&removed), "");
    append(&centre.site, "tidegate.toml", &(trunk(&added) + &phones(&[Phone::new(0.0).uri()])));
    reload(&centre.node, "reloaded:");
    let last = registers(&mut removed);
    assert_eq!(
        ["Expires", "Contact", "Call-ID"].map(|name| last.header(name)),
        ["0", first[1].header("Contact"), first[1].header("Call-ID")]
    );
    assert_eq!(registers(&mut added).header("Expires"), "600");
    // The node reads and answers in order, so another REGISTER would have come before this answer.
    assert_eq!(kept.ask("OPTIONS", "", "").status(), 200);
    assert!(!kept.has("REGISTER"));

    // A new password renews the binding, and does not remove it.
    std::fs::write(centre.site.path("trunk.password"), "another-password").expect("written");
    crate::support::node::signal("HUP", &centre.node.pid());
    assert_eq!(registers(&mut kept).header("Expires"), "600");
    assert_eq!(kept.ask("OPTIONS", "", "").status(), 200);
    assert!(!kept.has("REGISTER"));
}

#[test]
fn a_removed_bot_is_signed_out() {
    let (stream, agent) = (TcpListener::bind("127.0.0.1:0").expect("a port"), "[[tenant.agent]]\nseat = 9\nname = 'Bot'\n");
    let bot = format!("[[tenant.voice.bot]]\nseat = 9\nurl = 'ws://{}'\n", stream.local_addr().expect("bound"));
    let centre = Centre::open("", &format!("{bot}{agent}"));
    let is = |presence: &str| until(presence, || centre.seat(9)["presence"].to_string().contains(presence).then_some(()));
    is("ready");
    centre.site.edit("tidegate.toml", &bot, "");
    reload(&centre.node, "reloaded:");
    is("signed_out");
}

#[test]
fn a_starting_node_tells_its_trunk_to_try_another_until_the_line_is_in_force() {
    let (site, listener) = (site("", ""), SocketAddr::from(([127, 0, 0, 1], lease_ports(10))));
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    let config = config.replace("sip.listen = '127.0.0.1:0'", &format!("sip.listen = '{listener}'"));
    std::fs::write(site.path("tidegate.toml"), config).expect("written");
    let probing = std::thread::spawn(move || {
        let (trunk, mut bytes) = (Phone { peer: listener, ..Phone::new(0.0) }, [0; 2_048]);
        until("an answer other than 503", || {
            trunk.send(&trunk.text("OPTIONS", "", ""));
            let (length, _) = trunk.socket.recv_from(&mut bytes).ok()?;
            Some(Sip(String::from_utf8_lossy(&bytes[..length]).into_owned()).status()).filter(|status| *status != 503)
        })
    });
    let _centre = Centre::of(site);
    assert_eq!(probing.join().expect("an answer"), 200);
}
