//! SIPp as the carrier, as the agents' phones and as inbound callers. A callee's number says how they behave.

use crate::support::sip::{AGENT, Program, compress, expand, frames_with, sipp, sipp_at, sipp_offer, sipp_request, tone};
use std::collections::BTreeMap;
use std::net::UdpSocket;
use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};
use tidegate_harness::lease_ports;

pub(super) const ANSWER_MS_MIN: u64 = 500;
pub(super) const ANSWER_MS_MAX: u64 = 2_500;
pub(super) const FAILS_AFTER_MS: u64 = 500;
pub(super) const INBOUND_TALK_S: u64 = 6;
pub(super) const INBOUND_EVERY_MS: u64 = 2_000;
/// A phone goes on talking to the ports of a killed node. From a host of its own, it disturbs no call that gets those ports next.
const PHONES_HOST: &str = "127.0.0.77";
const TALKS: &str = r#"<nop><action><todouble assign_to="ms" variable="seconds"/><multiply assign_to="ms" value="1000"/></action></nop>
    <Reference variables="all"/><pause variable="ms"/>"#;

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
    /// A person talks for `seconds`, at most 99.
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
    /// The node's port for the call's audio.
    pub(super) audio_port: u16,
}

/// SIPp cannot listen, so the people whom it plays are sent their audio here.
pub(super) struct Ear {
    port: u16,
    /// By the node's port.
    voices: Arc<Mutex<BTreeMap<u16, Voice>>>,
}

/// Each time that an agent's voice began, and when it was heard last.
#[derive(Default)]
struct Voice {
    starts_ms: Vec<u64>,
    last_ms: u64,
}

impl Ear {
    pub(super) fn open() -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a port");
        socket.set_read_timeout(Some(Duration::from_secs(1))).expect("a limit");
        let ear = Self { port: socket.local_addr().expect("bound").port(), voices: Arc::default() };
        let voices = Arc::downgrade(&ear.voices);
        std::thread::spawn(move || {
            let mut packet = [0; 2_048];
            while let Some(voices) = voices.upgrade() {
                let Ok((172, from)) = socket.recv_from(&mut packet) else { continue };
                let now_ms = UNIX_EPOCH.elapsed().expect("a time").as_millis() as u64;
                let mut voices = voices.lock().expect("not poisoned");
                let Voice { starts_ms, last_ms } = voices.entry(from.port()).or_default();
                let samples = || packet[12..172].iter().map(|byte| expand(8, *byte)).collect::<Vec<_>>();
                // Once a voice is known, a look now and then shows that it goes on.
                if now_ms > *last_ms + 200 && frames_with(&samples(), AGENT) == [true] {
                    starts_ms.extend((now_ms > *last_ms + 1_000).then_some(now_ms));
                    *last_ms = now_ms;
                }
            }
        });
        ear
    }

    /// When an agent was first heard on an answered call. Ports are used again, but not within seconds.
    pub(super) fn first_voice_ms(&self, answer: &Event) -> Option<u64> {
        let voices = self.voices.lock().expect("not poisoned");
        voices
            .get(&answer.audio_port)?
            .starts_ms
            .iter()
            .copied()
            .find(|at_ms| (answer.at_ms..answer.at_ms + 10_000).contains(at_ms))
    }
}

pub(super) struct Peer {
    program: Program,
    pub(super) port: u16,
    _voice: tempfile::NamedTempFile,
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
    format!("<nop><action><log message=\"{what} [$number] [timestamp] [$port]\"/></action></nop>")
}

/// Keeps what is needed of an INVITE. `party` is the header with the customer's number.
fn invited(party: &str, actions: &str) -> String {
    let headers = ["Via", "CSeq", "From", "To"].map(|header| capture(header, ".*", &header.to_lowercase())).concat();
    let number = capture(party, "[+][0-9]+", "number");
    let port = r#"<ereg regexp="m=audio ([0-9]+)" search_in="body" assign_to="all,port"/>"#;
    format!(r#"<recv request="INVITE" rrs="true"><action>{headers}{number}{port}{actions}</action></recv>{}"#, log("invited"))
}

fn capture(header: &str, pattern: &str, variables: &str) -> String {
    format!(r#"<ereg regexp="{pattern}" search_in="hdr" header="{header}:" assign_to="{variables}"/>"#)
}

/// Keeps the `seconds` of the customer's number, for [`TALKS`].
fn talk_time(party: &str) -> String {
    capture(party, "[+]1212.(..)", "all,seconds")
}

fn finish(status: &str, more: &str) -> String {
    respond(status, more) + "<recv request=\"ACK\"/>"
}

impl Peer {
    /// `VOICE` in the scenario is a file with six seconds of this tone. SIPp reads it when it starts.
    fn start(scenario: &str, hertz: f32, audio_host: &str) -> Self {
        let port = lease_ports(10);
        let voice = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&voice, compress(8, &tone(hertz, 0..48_000))).expect("written");
        let scenario = scenario.replace("VOICE", &voice.path().to_string_lossy());
        Self {
            program: sipp_at(port, &scenario, &format!("-mi {audio_host} -aa -trace_logs -log_file events -recv_timeout 300000")),
            port,
            _voice: voice,
        }
    }

    pub(super) fn carrier(ear: &Ear) -> Self {
        let pause = |ms: u64| format!("<pause milliseconds=\"{ms}\"/>");
        let rings = respond("180 Ringing", "");
        let waits = format!(r#"<pause distribution="uniform" min="{ANSWER_MS_MIN}" max="{ANSWER_MS_MAX}"/>"#);
        let answers_at = |port: &str| rings.clone() + &waits + &finish("200 OK", &sipp_offer(port)) + &log("answered");
        let answers = answers_at("[media_port]");
        // A silent person is recognised after a second.
        let talks = format!("{}{}{TALKS}{}{}", answers_at(&ear.port.to_string()), pause(1_000), log("ended"), request("BYE", ""));
        let fails = |status| respond("100 Trying", "") + &pause(FAILS_AFTER_MS) + &finish(status, "");
        let greets = r#"<nop><action><exec rtp_stream="VOICE,1,8"/></action></nop>"#;
        let presses = request("INFO", "Content-Type: application/dtmf-relay\n\nSignal=9\nDuration=100");
        let branches = [
            (Callee::Person, talks),
            // It ends the call itself, in case it is taken for a person.
            (Callee::Machine, format!("{answers}{greets}{}{}", pause(6_000), request("BYE", ""))),
            (Callee::Busy, fails("486 Busy Here")),
            (Callee::Invalid, fails("404 Not Found")),
            (Callee::NoAnswer, format!("{rings}{}{}", accept("CANCEL"), finish("487 Request Terminated", ""))),
            (Callee::OptsOut, format!("{answers}{}{presses}{}", pause(2_500), accept("BYE"))),
        ];
        let (mut tests, mut jumps, mut bodies) = (talk_time("To"), Vec::new(), Vec::new());
        for (callee, body) in branches {
            tests += &capture("To", &format!("[+]{}", &callee.number(0, 0)[1..6]), &format!("{callee:?}"));
            jumps.push(format!("<nop test=\"{callee:?}\" next=\"{callee:?}\"/>"));
            bodies.push(format!("<label id=\"{callee:?}\"/>{body}<nop next=\"end\"/>"));
        }
        Self::start(
            &format!("{}{}{}<label id=\"end\"/><nop/>", invited("To", &tests), jumps.concat(), bodies.concat()),
            440.0,
            "127.0.0.1",
        )
    }

    /// Phones that answer at once and keep talking. They end an inbound call after the time that the caller's number gives.
    pub(super) fn agents() -> Self {
        let answers = invited("From", &(talk_time("From") + &capture("From", "[+]12129", "inbound")));
        let answers = answers + &finish("200 OK", &sipp_offer("[media_port]").replace("127.0.0.1", PHONES_HOST));
        let speaks = r#"<nop><action><exec rtp_stream="VOICE,-1,8"/></action></nop>"#;
        let outbound = format!("<nop test=\"inbound\" next=\"inbound\"/>{speaks}{}<nop next=\"end\"/>", accept("BYE"));
        let inbound = format!("<label id=\"inbound\"/>{TALKS}{}{}", log("ended"), request("BYE", ""));
        Self::start(&format!("{answers}{outbound}{inbound}<label id=\"end\"/><nop/>"), AGENT, PHONES_HOST)
    }

    pub(super) fn events(&self) -> Vec<Event> {
        let event = |line: &str| {
            let words: Vec<_> = line.split_whitespace().collect();
            let seconds: f64 = words.get(4)?.parse().ok()?;
            Some(Event {
                what: words[0].into(),
                number: words[1].into(),
                at_ms: (seconds * 1_000.0) as u64,
                audio_port: words.get(5)?.parse().ok()?,
            })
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
