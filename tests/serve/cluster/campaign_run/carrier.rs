//! SIPp as the carrier, as the agents' phones and as inbound callers. A callee's number says how they behave.

use crate::support::sip::{Program, compress, sipp, sipp_at, sipp_offer, sipp_request, tone};
use tidegate_harness::lease_ports;

pub(super) const ANSWER_MS_MIN: u64 = 500;
pub(super) const ANSWER_MS_MAX: u64 = 2_500;
pub(super) const FAILS_AFTER_MS: u64 = 500;
pub(super) const INBOUND_TALK_S: u64 = 6;
pub(super) const INBOUND_EVERY_MS: u64 = 2_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Callee {
    Person,
    Machine,
    Busy,
    Invalid,
    NoAnswer,
    OptsOut,
}

impl Callee {
    /// An agent talks to them for `seconds`, at most 99.
    pub(super) fn number(self, seconds: usize, index: usize) -> String {
        format!("+1212{}{seconds:02}{index:04}", self as u8 + 2)
    }
}

/// A line of SIPp's log.
#[derive(Debug)]
pub(super) struct Event {
    pub(super) what: String,
    pub(super) number: String,
    pub(super) at_ms: u64,
}

pub(super) struct Peer {
    program: Program,
    pub(super) port: u16,
    _greeting: Option<tempfile::NamedTempFile>,
}

fn send(head: &str, more: &str) -> String {
    format!(
        "<send><![CDATA[\n{head}\nCall-ID: [call_id]\nContact: <sip:far@[local_ip]:[local_port]>\nContent-Length: [len]\n{more}\n]]></send>\n"
    )
}

fn respond(status: &str, more: &str) -> String {
    send(&format!("SIP/2.0 {status}\nVia:[$via]\nFrom:[$from]\nTo:[$to];tag=far\nCSeq:[$cseq]"), more)
}

fn request(method: &str, more: &str) -> String {
    let via = "Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]";
    send(&format!("{method} [next_url] SIP/2.0\n{via}\nFrom:[$to];tag=far\nTo:[$from]\nCSeq: 1 {method}"), more)
        + "<recv response=\"200\"/>"
}

fn accept(method: &str) -> String {
    format!("<recv request=\"{method}\"/>{}", send("SIP/2.0 200 OK\n[last_Via:]\n[last_From:]\n[last_To:]\n[last_CSeq:]", ""))
}

fn log(what: &str) -> String {
    format!("<nop><action><log message=\"{what} [$number] [timestamp]\"/></action></nop>")
}

/// Keeps what is needed of an INVITE. `party` is the header with the customer's number.
fn invited(party: &str, actions: &str) -> String {
    let headers = ["Via", "CSeq", "From", "To"].map(|header| capture(header, ".*", &header.to_lowercase())).concat();
    let number = capture(party, "[+][0-9]+", "number");
    format!(r#"<recv request="INVITE" rrs="true"><action>{headers}{number}{actions}</action></recv>{}"#, log("invited"))
}

fn capture(header: &str, pattern: &str, variables: &str) -> String {
    format!(r#"<ereg regexp="{pattern}" search_in="hdr" header="{header}:" assign_to="{variables}"/>"#)
}

fn finish(status: &str, more: &str) -> String {
    respond(status, more) + "<recv request=\"ACK\"/>"
}

impl Peer {
    fn start(scenario: &str) -> Self {
        let port = lease_ports(10);
        Self { program: sipp_at(port, scenario, "-aa -trace_logs -log_file events -recv_timeout 60000"), port, _greeting: None }
    }

    pub(super) fn carrier() -> Self {
        let pause = |ms: u64| format!("<pause milliseconds=\"{ms}\"/>");
        let rings = respond("180 Ringing", "");
        let waits = format!(r#"<pause distribution="uniform" min="{ANSWER_MS_MIN}" max="{ANSWER_MS_MAX}"/>"#);
        let answers = rings.clone() + &waits + &finish("200 OK", &sipp_offer("[media_port]")) + &log("answered");
        let fails = |status| respond("100 Trying", "") + &pause(FAILS_AFTER_MS) + &finish(status, "");
        let greets = r#"<nop><action><exec rtp_stream="greeting,1,8"/></action></nop>"#;
        let presses = request("INFO", "Content-Type: application/dtmf-relay\n\nSignal=9\nDuration=100");
        let branches = [
            (Callee::Person, format!("{answers}{}", accept("BYE"))),
            (Callee::Machine, format!("{answers}{greets}{}", accept("BYE"))),
            (Callee::Busy, fails("486 Busy Here")),
            (Callee::Invalid, fails("404 Not Found")),
            (Callee::NoAnswer, format!("{rings}{}{}", accept("CANCEL"), finish("487 Request Terminated", ""))),
            (Callee::OptsOut, format!("{answers}{}{presses}{}", pause(2_500), accept("BYE"))),
        ];
        let (mut tests, mut jumps, mut bodies) = (String::new(), Vec::new(), Vec::new());
        for (callee, body) in branches {
            tests += &capture("To", &format!("[+]{}", &callee.number(0, 0)[1..6]), &format!("{callee:?}"));
            jumps.push(format!("<nop test=\"{callee:?}\" next=\"{callee:?}\"/>"));
            bodies.push(format!("<label id=\"{callee:?}\"/>{body}<nop next=\"end\"/>"));
        }
        // SIPp reads the greeting when it starts.
        let greeting = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&greeting, compress(8, &tone(440.0, 0..48_000))).expect("written");
        let scenario = format!("{}{}{}<label id=\"end\"/><nop/>", invited("To", &tests), jumps.concat(), bodies.concat());
        let peer = Self::start(&scenario.replace("greeting", &greeting.path().to_string_lossy()));
        Self { _greeting: Some(greeting), ..peer }
    }

    /// Phones that answer at once, and end each call after the time that the customer's number gives.
    pub(super) fn agents() -> Self {
        let talks = r#"<nop><action><todouble assign_to="ms" variable="seconds"/><multiply assign_to="ms" value="1000"/></action></nop>
            <Reference variables="all"/><pause variable="ms"/>"#;
        let answers =
            invited("From", &capture("From", "[+]1212.(..)", "all,seconds")) + &finish("200 OK", &sipp_offer("[media_port]"));
        Self::start(&format!("{answers}{talks}{}{}", log("ended"), request("BYE", "")))
    }

    pub(super) fn events(&self) -> Vec<Event> {
        let event = |line: &str| {
            let words: Vec<_> = line.split_whitespace().collect();
            let seconds: f64 = words.get(4)?.parse().ok()?;
            Some(Event { what: words[0].into(), number: words[1].into(), at_ms: (seconds * 1_000.0) as u64 })
        };
        self.program.read("events").lines().filter_map(event).collect()
    }
}

/// Callers at a steady rate.
pub(super) fn callers(server: &str) -> Program {
    let scenario = [
        &sipp_request("INVITE", 1, &sipp_offer("[media_port]")),
        r#"<recv response="100" optional="true"/><recv response="200" rrs="true"/>"#,
        &sipp_request("ACK", 1, ""),
        &accept("BYE"),
    ];
    let number = format!("+12129{INBOUND_TALK_S:02}[call_number]");
    sipp(&scenario.concat().replace("+15550123", &number), &format!("-s 15550100 -r 1 -rp {INBOUND_EVERY_MS} -l 20 {server}"))
}
