//! A SIP phone without a thread or a clock. It answers requests as a real one would, and does nothing else unless it is told to.

use crate::support::sip::{compress, expand, frames_with, rtp, tone};
use crate::voice::phone::Sip;
use std::net::{SocketAddr, UdpSocket};

pub(super) struct Party {
    sip: UdpSocket,
    audio: UdpSocket,
    /// One frame of its tone. Every tone here repeats after that.
    voice: Vec<u8>,
    packets: u16,
    requests: u32,
    pub(super) dialog: Option<Dialog>,
    /// It neither sends nor answers anything before this time.
    pub(super) unplugged_until_ms: u64,
    /// The node has ended an answered call since this was last taken.
    pub(super) was_hung_up_on: bool,
    /// The last frame that came, if it came in the last 20 ms.
    frame: Vec<i16>,
}

pub(super) struct Dialog {
    peer: SocketAddr,
    call_id: String,
    local: String,
    remote: String,
    /// The node's INVITE, while it rings.
    invite: Option<Sip>,
    audio_to: Option<SocketAddr>,
    pub(super) is_holding: bool,
}

fn audio_address(message: &Sip) -> Option<SocketAddr> {
    let port = message.0.split("m=audio ").nth(1)?.split(' ').next()?.parse().ok()?;
    Some(([127, 0, 0, 1], port).into())
}

impl Party {
    pub(super) fn new(hertz: f32) -> Self {
        let [sip, audio] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").expect("a port"));
        [&sip, &audio].iter().for_each(|socket| socket.set_nonblocking(true).expect("a socket"));
        let voice = compress(0, &tone(hertz, 0..160));
        Self {
            sip,
            audio,
            voice,
            packets: 0,
            requests: 0,
            dialog: None,
            unplugged_until_ms: 0,
            was_hung_up_on: false,
            frame: Vec::new(),
        }
    }

    pub(super) fn uri(&self) -> String {
        format!("sip:phone@{}", self.sip.local_addr().expect("bound"))
    }

    pub(super) fn is_ringing(&self) -> bool {
        self.dialog.as_ref().is_some_and(|dialog| dialog.invite.is_some())
    }

    pub(super) fn is_in_call(&self) -> bool {
        self.dialog.as_ref().is_some_and(|dialog| dialog.audio_to.is_some())
    }

    pub(super) fn is_holding(&self) -> bool {
        self.dialog.as_ref().is_some_and(|dialog| dialog.is_holding)
    }

    pub(super) fn hears(&self, hertz: f32) -> bool {
        self.is_in_call() && frames_with(&self.frame, hertz) == [true]
    }

    fn sdp(&self) -> String {
        let port = self.audio.local_addr().expect("bound").port();
        let direction = if self.is_holding() { "sendonly" } else { "sendrecv" };
        format!(
            "v=0\r\no=- 1 {} IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio {port} RTP/AVP 0\r\na=rtcp:{port}\r\na={direction}\r\n",
            self.requests
        )
    }

    fn send(&self, head: &str, body: &str, to: SocketAddr) {
        let kind = if body.is_empty() { "" } else { "Content-Type: application/sdp\r\n" };
        let text = format!("{head}Contact: <{}>\r\n{kind}Content-Length: {}\r\n\r\n{body}", self.uri(), body.len());
        self.sip.send_to(text.as_bytes(), to).expect("sent");
    }

    fn request(&self, method: &str, number: &str, body: &str) {
        let Some(Dialog { peer, call_id, local, remote, .. }) = &self.dialog else { return };
        let uri = remote.split(['<', '>']).nth(1).expect("a URI");
        let via = format!("SIP/2.0/UDP {};branch=z9hG4bK-{method}{number}", self.sip.local_addr().expect("bound"));
        let head = format!(
            "{method} {uri} SIP/2.0\r\nVia: {via}\r\nFrom: {local}\r\nTo: {remote}\r\nCall-ID: {call_id}\r\nCSeq: {number} {method}\r\nMax-Forwards: 70\r\n"
        );
        self.send(&head, body, *peer);
    }

    fn ask(&mut self, method: &str) {
        self.requests += 1;
        self.request(method, &self.requests.to_string(), &if method == "INVITE" { self.sdp() } else { String::new() });
    }

    fn reply(&self, request: &Sip, status: &str, body: &str, to: SocketAddr) {
        let copied: String =
            ["Via", "From", "Call-ID", "CSeq"].iter().flat_map(|name| [name, ": ", request.header(name), "\r\n"]).collect();
        let tag = if request.header("To").contains("tag=") { "" } else { ";tag=phone" };
        self.send(&format!("SIP/2.0 {status}\r\n{copied}To: {}{tag}\r\n", request.header("To")), body, to);
    }

    pub(super) fn dial(&mut self, peer: SocketAddr) {
        let call_id = format!("call-{}@test", self.requests);
        let local = "<sip:+15550123@carrier.example>;tag=phone".to_owned();
        let remote = "<sip:15550100@shop.example>".to_owned();
        self.dialog = Some(Dialog { peer, call_id, local, remote, invite: None, audio_to: None, is_holding: false });
        self.ask("INVITE");
    }

    pub(super) fn answer(&mut self) {
        let Some(dialog) = &mut self.dialog else { return };
        let Some(invite) = dialog.invite.take() else { return };
        dialog.audio_to = audio_address(&invite);
        let peer = dialog.peer;
        self.reply(&invite, "200 OK", &self.sdp(), peer);
    }

    pub(super) fn set_hold(&mut self, is_holding: bool) {
        self.dialog.iter_mut().for_each(|dialog| dialog.is_holding = is_holding);
        self.ask("INVITE");
    }

    /// Also refuses a call that rings.
    pub(super) fn hang_up(&mut self) {
        match &self.dialog {
            Some(Dialog { invite: Some(invite), peer, .. }) => self.reply(invite, "486 Busy Here", "", *peer),
            _ => self.ask("BYE"),
        }
        self.dialog = None;
    }

    /// Reads what has come, and says its next frame.
    pub(super) fn poll(&mut self, now_ms: u64) {
        let mut bytes = [0; 4_096];
        while let Ok((length, from)) = self.sip.recv_from(&mut bytes) {
            if now_ms >= self.unplugged_until_ms {
                self.take(Sip(String::from_utf8_lossy(&bytes[..length]).into_owned()), from);
            }
        }
        self.frame.clear();
        while let Ok(length) = self.audio.recv(&mut bytes) {
            if length == 172 && bytes[1] & 0x7f == 0 {
                self.frame = bytes[12..length].iter().map(|byte| expand(0, *byte)).collect();
            }
        }
        // A phone that holds sends no music.
        if let Some(to) = self.dialog.as_ref().filter(|dialog| !dialog.is_holding).and_then(|dialog| dialog.audio_to) {
            self.packets = self.packets.wrapping_add(1);
            drop(self.audio.send_to(&rtp(0, self.packets, (now_ms * 8) as u32, &self.voice), to));
        }
    }

    fn take(&mut self, message: Sip, from: SocketAddr) {
        let is_own = self.dialog.as_ref().is_some_and(|dialog| dialog.call_id == message.header("Call-ID"));
        let is_new = !message.header("To").contains("tag=");
        match message.0.split(' ').next().unwrap_or_default() {
            "ACK" => {}
            "SIP/2.0" => {
                let answered = message.header("CSeq").strip_suffix(" INVITE").filter(|_| is_own && message.status() == 200);
                if let Some((number, dialog)) = answered.zip(self.dialog.as_mut()) {
                    message.header("To").clone_into(&mut dialog.remote);
                    dialog.audio_to = audio_address(&message);
                    self.request("ACK", number, "");
                }
            }
            "INVITE" if is_new && is_own => {}
            "INVITE" if is_new && self.dialog.is_some() => self.reply(&message, "486 Busy Here", "", from),
            "INVITE" if is_new => {
                self.reply(&message, "180 Ringing", "", from);
                self.dialog = Some(Dialog {
                    peer: from,
                    call_id: message.header("Call-ID").to_owned(),
                    local: format!("{};tag=phone", message.header("To")),
                    remote: message.header("From").to_owned(),
                    invite: Some(message),
                    audio_to: None,
                    is_holding: false,
                });
            }
            _ if !is_own => self.reply(&message, "481 Call Does Not Exist", "", from),
            "CANCEL" => {
                self.reply(&message, "200 OK", "", from);
                if let Some(invite) = self.dialog.take_if(|dialog| dialog.invite.is_some()).and_then(|dialog| dialog.invite) {
                    self.reply(&invite, "487 Request Terminated", "", from);
                }
            }
            "BYE" => {
                self.reply(&message, "200 OK", "", from);
                self.dialog = None;
                self.was_hung_up_on = true;
            }
            method => self.reply(&message, "200 OK", &if method == "INVITE" { self.sdp() } else { String::new() }, from),
        }
    }
}
