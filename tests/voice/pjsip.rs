//! PJSIP as a carrier and as an agent's registered phone, always with SRTP.

use super::phone::Phone;
use super::{Centre, LOOPBACK, MENU, carrier, phones, site};
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, Program, tone, until, write_wav};
use serde_json::json;
use std::fs;
use std::io::Write;

const PASSWORD: &str = "a-password-of-some-length";
const WAV_HEADER_BYTES: usize = 44;

struct Pjsip {
    program: Program,
    commands: fs::File,
}

impl Pjsip {
    /// `login` is a user, with a password if it registers.
    fn start(centre: &Centre, hertz: f32, login: &str) -> Self {
        let python = std::env::var("TIDEGATE_PJSIP").unwrap_or_else(|_| tidegate_harness::skip("TIDEGATE_PJSIP is not set"));
        let (dir, server) = (tempfile::tempdir().expect("a directory"), centre.node.line["sip"].as_str().expect("a listener"));
        write_wav(&dir.path().join("tone.wav"), &tone(hertz, 0..8_000));
        fs::write(dir.path().join("phone.py"), include_str!("../support/pjsip_phone.py")).expect("written");
        let commands = fs::File::create(dir.path().join("commands")).expect("a file");
        Self { program: Program::start(dir, &python, &format!("phone.py {server} {login}")), commands }
    }

    fn does(&self, command: &str) {
        (&self.commands).write_all(format!("{command}\n").as_bytes()).expect("written");
    }

    #[track_caller]
    fn says(&self, event: &str) {
        until(event, || self.program.read("output").contains(&format!("\n> {event}")).then_some(()));
    }
}

impl Listener for Pjsip {
    fn samples(&self) -> Vec<i16> {
        let bytes = fs::read(self.program.dir.path().join("heard.wav")).unwrap_or_default();
        bytes.get(WAV_HEADER_BYTES..).unwrap_or_default().as_chunks().0.iter().map(|pair| i16::from_le_bytes(*pair)).collect()
    }
}

/// PJSIP has registered for seat 1. Numbers with +44 go to `outside`, and those with +1555 to `customer`.
fn registered(customer: &Phone, outside: &Phone) -> (Centre, Pjsip) {
    let phone = "[[tenant.voice.phone]]\nseat = 1\nusername = '101'\npassword_file = 'password'\nsrtp = 'required'";
    let tables = format!("{}dial = ['+1555*']\n{}dial = ['+44*']\n{phone}", carrier(customer), carrier(outside));
    let site = site("dial = ['+1555*', '+44*']", &tables);
    fs::write(site.path("password"), PASSWORD).expect("written");
    let centre = Centre::of(site);
    let agent = Pjsip::start(&centre, AGENT, &format!("101 {PASSWORD}"));
    agent.says("registered 200");
    centre.ready(1);
    (centre, agent)
}

#[test]
fn a_call_with_srtp_has_keys_and_audio_both_ways_also_after_a_hold() {
    let mut agent = Phone::new(AGENT);
    let menu = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.2.queue = 'billing'\n";
    let centre = Centre::open("", &format!("{LOOPBACK}srtp = 'required'\n{menu}{}", phones(&[agent.uri()])));
    centre.ready(1);
    let caller = Pjsip::start(&centre, CALLER, "+15550123");
    caller.does("dial 15550100");
    caller.says("srtp");
    caller.hears(&[MENU]);
    caller.does("press 2");
    agent.answers();
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    caller.does("hold");
    caller.says("held");
    caller.does("resume");
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    caller.does("hang_up");
    caller.says("DISCONNECTED 200");
    agent.is_hung_up_on();
    centre.told("ended served");
    centre.is_clean();
}

#[test]
fn a_registered_phone_dials_and_transfers_by_refer() {
    let (mut customer, mut outside) = (Phone::new(CALLER), Phone::new(COLLEAGUE));
    let (centre, agent) = registered(&customer, &outside);
    agent.does("dial +15550142");
    assert!(customer.answers().0.starts_with("INVITE sip:+15550142@"));
    agent.says("CONFIRMED");
    agent.says("srtp");
    customer.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    agent.does("transfer +442079460000");
    assert!(outside.answers().0.starts_with("INVITE sip:+442079460000@"));
    agent.says("transfer 200");
    customer.hears(&[COLLEAGUE]);
    outside.hears(&[CALLER]);
    outside.hangs_up();
    customer.is_hung_up_on();
    centre.is_clean();
    for (direction, to, trunk) in [("outbound", "+15550142", "trunk1"), ("transfer", "+442079460000", "trunk2")] {
        let record = centre.get(&format!("/v1/tenants/1/calls?direction={direction}"))["calls"][0].take();
        assert_eq!(json!([record["to"], record["trunk"], record["sip_status"]]), json!([to, trunk, 200]), "{record}");
    }
}

#[test]
fn a_registered_phone_answers_consults_and_joins_the_two_calls() {
    let mut outside = Phone::new(COLLEAGUE);
    let (centre, agent) = registered(&Phone::new(0.0), &outside);
    let mut caller = centre.call();
    agent.says("srtp");
    caller.hears(&[AGENT]);
    agent.does("hold");
    caller.hears_music();
    agent.does("dial +442079460000");
    outside.answers();
    outside.hears(&[AGENT]);
    agent.hears(&[COLLEAGUE]);
    agent.does("join");
    agent.says("transfer 200");
    caller.hears(&[COLLEAGUE]);
    outside.hears(&[CALLER]);
    caller.hangs_up();
    outside.is_hung_up_on();
    centre.is_clean();
}
