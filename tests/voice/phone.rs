//! A SIP phone that a test drives message by message.

use crate::support::sip::{Audio, Listener, rtp, until};
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

pub const WEI: &str = "\"Wei\" <sip:+15550123@carrier.example>";

#[derive(Clone, Debug)]
pub struct Sip(pub String);

impl Sip {
    pub fn header(&self, name: &str) -> &str {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
    }

    pub fn status(&self) -> u16 {
        self.0.get(8..11).and_then(|code| code.parse().ok()).unwrap_or(0)
    }
}

pub struct Phone {
    pub socket: UdpSocket,
    pub audio: Audio,
    pub peer: SocketAddr,
    pub call_id: String,
    /// The values of From and To in our requests.
    pub local: String,
    pub remote: String,
    pub number: u32,
    /// Messages that came while another was awaited, and all that were seen.
    pub skipped: Vec<Sip>,
    pub seen: Vec<String>,
}

impl Listener for Phone {
    fn samples(&self) -> Vec<i16> {
        self.audio.samples()
    }
}

impl Phone {
    pub fn new(hertz: f32) -> Self {
        Self::at("127.0.0.1", hertz)
    }

    pub fn at(host: &str, hertz: f32) -> Self {
        let socket = UdpSocket::bind((host, 0)).expect("a port");
        socket.set_read_timeout(Some(Duration::from_millis(5))).expect("a limit");
        let peer = socket.local_addr().expect("bound");
        let (call_id, local, remote) =
            (format!("{}@test", peer.port()), format!("{WEI};tag=wei"), "<sip:15550100@shop.example>".to_owned());
        Self { socket, audio: Audio::new(hertz), peer, call_id, local, remote, number: 0, skipped: Vec::new(), seen: Vec::new() }
    }

    pub fn uri(&self) -> String {
        format!("sip:phone@{}", self.socket.local_addr().expect("bound"))
    }

    pub fn sdp(&self, direction: &str) -> String {
        let (port, kind) = (self.audio.port(), self.audio.wire().kind);
        format!(
            "v=0\r\no=- 1 {} IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio {port} RTP/AVP {kind} 101\r\n\
             a=rtpmap:101 telephone-event/8000\r\na=rtcp:{port}\r\na={direction}\r\n",
            self.number
        )
    }

    /// The next message that begins so, without repeats.
    #[track_caller]
    pub fn expect(&mut self, start: &str) -> Sip {
        self.expect_one(start, |message| message.0.starts_with(start))
    }

    #[track_caller]
    fn expect_one(&mut self, what: &str, is_it: impl Fn(&Sip) -> bool) -> Sip {
        until(what, || {
            self.read();
            self.skipped.iter().position(&is_it).map(|at| self.skipped.remove(at))
        })
    }

    fn read(&mut self) {
        let mut bytes = [0; 8_192];
        while let Ok((length, from)) = self.socket.recv_from(&mut bytes) {
            let text = String::from_utf8_lossy(&bytes[..length]).into_owned();
            if !self.seen.contains(&text) {
                self.peer = from;
                self.seen.push(text.clone());
                self.skipped.push(Sip(text));
            }
        }
    }

    /// Whether such a message has come and was not awaited.
    pub fn has(&mut self, start: &str) -> bool {
        self.read();
        self.skipped.iter().any(|message| message.0.starts_with(start))
    }

    pub fn text(&self, method: &str, extra: &str, body: &str) -> String {
        let kind = if body.starts_with("v=0") { "Content-Type: application/sdp\r\n" } else { "" };
        let (own, number) = (self.socket.local_addr().expect("bound"), self.number);
        let branch = if method == "ACK" { format!("ack{number}") } else { number.to_string() };
        let uri = self.remote.split(['<', '>']).nth(1).expect("a URI");
        format!(
            "{method} {uri} SIP/2.0\r\nVia: SIP/2.0/UDP {own};branch=z9hG4bK-{branch}\r\nFrom: {}\r\nTo: {}\r\nCall-ID: {}\r\n\
             CSeq: {number} {method}\r\nContact: <{}>\r\nMax-Forwards: 70\r\n{extra}{kind}Content-Length: {}\r\n\r\n{body}",
            self.local,
            self.remote,
            self.call_id,
            self.uri(),
            body.len()
        )
    }

    pub fn send(&self, text: &str) {
        self.socket.send_to(text.as_bytes(), self.peer).expect("sent");
    }

    /// The final response to a new request.
    #[track_caller]
    pub fn ask(&mut self, method: &str, extra: &str, body: &str) -> Sip {
        self.number += 1;
        self.send(&self.text(method, extra, body));
        let sequence = format!("{} {method}", self.number);
        self.expect_one(&sequence, |message| message.status() >= 200 && message.header("CSeq") == sequence)
    }

    /// An INVITE with our description. If it is accepted, audio flows.
    #[track_caller]
    pub fn invite(&mut self, extra: &str, direction: &str) -> Sip {
        let response = self.ask("INVITE", extra, &self.sdp(direction));
        if response.status() == 200 {
            self.remote = response.header("To").to_owned();
            self.send(&self.text("ACK", "", ""));
            self.audio.send_to(&response.0);
        }
        response
    }

    pub fn reply(&self, request: &Sip, status: &str, body: &str) {
        let copied: String =
            ["Via", "From", "Call-ID", "CSeq"].iter().flat_map(|name| [name, ": ", request.header(name), "\r\n"]).collect();
        let (to, kind) = (request.header("To"), if body.is_empty() { "" } else { "Content-Type: application/sdp\r\n" });
        let (tag, contact, length) = (if to.contains("tag=") { "" } else { ";tag=phone" }, self.uri(), body.len());
        self.send(&format!(
            "SIP/2.0 {status}\r\n{copied}To: {to}{tag}\r\nContact: <{contact}>\r\n{kind}Content-Length: {length}\r\n\r\n{body}"
        ));
    }

    #[track_caller]
    pub fn rings(&mut self) -> Sip {
        let invite = self.expect("INVITE");
        self.reply(&invite, "180 Ringing", "");
        invite
    }

    #[track_caller]
    pub fn picks_up(&mut self, invite: &Sip) {
        (self.call_id, self.remote) = (invite.header("Call-ID").to_owned(), invite.header("From").to_owned());
        self.local = format!("{};tag=phone", invite.header("To"));
        self.reply(invite, "200 OK", &self.sdp("sendrecv"));
        self.expect("ACK");
        self.audio.send_to(&invite.0);
    }

    #[track_caller]
    pub fn answers(&mut self) -> Sip {
        let invite = self.rings();
        self.picks_up(&invite);
        invite
    }

    #[track_caller]
    pub fn hangs_up(&mut self) {
        assert_eq!(self.ask("BYE", "", "").status(), 200);
    }

    #[track_caller]
    pub fn is_hung_up_on(&mut self) {
        let bye = self.expect("BYE");
        self.reply(&bye, "200 OK", "");
    }

    /// Falls silent as after a restart, and refuses the next request of its call.
    #[track_caller]
    pub(super) fn forgets_its_call(&mut self) {
        self.audio.wire().to = None;
        let probe = self.expect("INVITE");
        self.reply(&probe, "481 Call Does Not Exist", "");
        self.is_hung_up_on();
    }

    /// The answer can overtake the set-up of the node's audio. A real key is held for longer than that, but ours is sent at once.
    pub fn presses(&self, keys: &str) {
        until("audio from the node", || (!self.samples().is_empty()).then_some(()));
        self.sends_keys(keys);
    }

    /// RFC 4733 events without the marker bit: two packets while the key is held, and three for its end.
    pub fn sends_keys(&self, keys: &str) {
        let mut wire = self.audio.wire();
        for event in keys.chars().filter_map(|key| "0123456789*#".find(key)) {
            wire.timestamp += 160;
            for (flags, duration) in [(10, 1), (10, 2), (138, 3), (138, 3), (138, 3)] {
                wire.sequence += 1;
                let packet = rtp(101, wire.sequence, wire.timestamp, &[event as u8, flags, duration, 0]);
                self.audio.socket.send_to(&packet, wire.to.expect("a call")).expect("sent");
            }
        }
    }

    /// The keys that it has been sent.
    pub fn keys(&self) -> Vec<u8> {
        let mut keys = self.audio.wire().keys.clone();
        keys.dedup();
        keys.into_iter().map(|(_, event)| event).collect()
    }
}
