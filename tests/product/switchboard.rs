//! The telephone network on one UDP port: the carrier's trunk, the callers and the agents' phones. It sends no audio.
//!
//! A phone rings until it is told to pick up, so the script alone decides when a call is accepted.

use super::failure::Checked;
use super::wait::wait_for;
use crate::voice::phone::Sip;
use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// The numbers that only campaigns call.
pub(crate) const CAMPAIGN_PREFIX: &str = "+120255501";
pub(crate) const RINGING: u16 = 180;

pub(crate) struct Switchboard {
    pub address: SocketAddr,
    state: Arc<Mutex<State>>,
}

struct State {
    socket: UdpSocket,
    /// Takes the server's audio, which nobody reads.
    audio: UdpSocket,
    /// The user whose phone answers.
    picks_up: Option<String>,
    /// How a dialled customer's network responds.
    customer_status: u16,
    ringing: Vec<(Sip, SocketAddr)>,
    responses: Vec<Sip>,
    /// Each campaign call's number, by its `Call-ID`.
    campaign_calls: BTreeMap<String, String>,
}

/// A caller's side of a call.
pub(crate) struct Dialog {
    server: SocketAddr,
    call_id: String,
    from: String,
    uri: String,
    to: String,
    sequence: u32,
}

fn user(request: &Sip) -> &str {
    request.0.split([':', '@']).nth(1).unwrap_or_default()
}

impl State {
    fn sdp(&self) -> String {
        let port = self.audio.local_addr().expect("bound").port();
        format!("v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio {port} RTP/AVP 0\r\n")
    }

    /// Adds the headers that all messages have.
    fn send(&self, head: &str, body: &str, to: SocketAddr) {
        let kind = if body.starts_with("v=0") { "sdp" } else { "dtmf-relay" };
        let kind = if body.is_empty() { String::new() } else { format!("Content-Type: application/{kind}\r\n") };
        let own = self.socket.local_addr().expect("bound");
        let text = format!("{head}Contact: <sip:phone@{own}>\r\n{kind}Content-Length: {}\r\n\r\n{body}", body.len());
        self.socket.send_to(text.as_bytes(), to).expect("sent");
    }

    fn respond(&self, request: &Sip, status: u16, to: SocketAddr) {
        let copied = ["Via", "From", "Call-ID", "CSeq", "To"].map(|name| format!("{name}: {}", request.header(name))).join("\r\n");
        let tag = if request.header("To").contains("tag=") { "" } else { ";tag=phone" };
        let body = if status == 200 && request.0.starts_with("INVITE") { self.sdp() } else { String::new() };
        self.send(&format!("SIP/2.0 {status} Status\r\n{copied}{tag}\r\n"), &body, to);
    }

    fn stop_ringing(&mut self, status: u16, is_meant: impl Fn(&Sip) -> bool) {
        for (invite, from) in self.ringing.extract_if(.., |(invite, _)| is_meant(invite)).collect::<Vec<_>>() {
            self.respond(&invite, status, from);
        }
    }

    fn receive(&mut self, message: Sip, from: SocketAddr) {
        match message.0.split(' ').next().unwrap_or_default() {
            "SIP/2.0" => self.responses.push(message),
            "ACK" => {}
            "INVITE" if user(&message).starts_with(CAMPAIGN_PREFIX) => {
                self.campaign_calls.insert(message.header("Call-ID").to_owned(), user(&message).to_owned());
                self.respond(&message, self.customer_status, from);
                self.ringing.extend((self.customer_status == RINGING).then_some((message, from)));
            }
            "INVITE" if user(&message).starts_with('+') => {
                if self.customer_status == 486 {
                    self.respond(&message, RINGING, from);
                }
                self.respond(&message, self.customer_status, from);
            }
            "INVITE" if self.picks_up.as_deref() != Some(user(&message)) => {
                self.respond(&message, RINGING, from);
                self.ringing.push((message, from));
            }
            "CANCEL" => {
                self.respond(&message, 200, from);
                self.stop_ringing(487, |invite| invite.header("Call-ID") == message.header("Call-ID"));
            }
            _ => self.respond(&message, 200, from),
        }
    }
}

impl Switchboard {
    pub(crate) fn start() -> Self {
        let [socket, audio] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").expect("a free port"));
        let (address, reader) = (socket.local_addr().expect("bound"), socket.try_clone().expect("a handle"));
        reader.set_read_timeout(Some(Duration::from_millis(200))).expect("a limit");
        let state = State {
            socket,
            audio,
            picks_up: None,
            customer_status: 486,
            ringing: Vec::new(),
            responses: Vec::new(),
            campaign_calls: BTreeMap::new(),
        };
        let state = Arc::new(Mutex::new(state));
        let shared = Arc::downgrade(&state);
        std::thread::spawn(move || {
            let mut bytes = [0; 8_192];
            while let Some(state) = shared.upgrade() {
                if let Ok((length, from)) = reader.recv_from(&mut bytes) {
                    state.lock().expect("no panic").receive(Sip(String::from_utf8_lossy(&bytes[..length]).into_owned()), from);
                }
            }
        });
        Self { address, state }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic")
    }

    /// This phone answers now and from now on, and no other does.
    pub(crate) fn pick_up(&self, phone: Option<String>) {
        let mut state = self.state();
        state.stop_ringing(200, |invite| phone.as_deref() == Some(user(invite)));
        state.picks_up = phone;
    }

    pub(crate) fn set_customer_status(&self, status: u16) {
        self.state().customer_status = status;
    }

    pub(crate) fn campaign_calls(&self) -> Vec<String> {
        self.state().campaign_calls.values().cloned().collect()
    }

    pub(crate) fn forget_campaign_calls(&self) {
        self.state().campaign_calls.clear();
    }

    /// Gives those that ring their final status.
    pub(crate) fn stop_campaign_calls(&self, status: u16) {
        self.state().stop_ringing(status, |invite| user(invite).starts_with(CAMPAIGN_PREFIX));
    }

    /// Returns the final status too.
    pub(crate) fn call(&self, server: SocketAddr, call_id: String, from: &str, number: &str) -> Checked<(Dialog, u16)> {
        let (uri, from) = (format!("sip:{number}@{server}"), format!("<sip:{from}@{}>;tag=caller", self.address));
        let mut dialog = Dialog { server, call_id, from, to: format!("<{uri}>"), uri, sequence: 0 };
        let sdp = self.state().sdp();
        let status = self.request(&mut dialog, "INVITE", &sdp)?;
        // Only the acknowledgement of a refusal belongs to the INVITE's transaction.
        self.send(&dialog, "ACK", if status == 200 { "ack" } else { "" }, "");
        Ok((dialog, status))
    }

    /// Returns the final status.
    pub(crate) fn request(&self, dialog: &mut Dialog, method: &str, body: &str) -> Checked<u16> {
        dialog.sequence += 1;
        self.state().responses.clear();
        self.send(dialog, method, "", body);
        let sequence = format!("{} {method}", dialog.sequence);
        let is_final =
            |one: &&Sip| one.status() >= 200 && one.header("Call-ID") == dialog.call_id && one.header("CSeq") == sequence;
        let response = wait_for(method, || Ok(self.state().responses.iter().find(is_final).cloned()))?;
        response.header("To").clone_into(&mut dialog.to);
        Ok(response.status())
    }

    fn send(&self, dialog: &Dialog, method: &str, branch: &str, body: &str) {
        let Dialog { server, call_id, from, uri, to, sequence } = dialog;
        let head = format!(
            "{method} {uri} SIP/2.0\r\nVia: SIP/2.0/UDP {};branch=z9hG4bK-{call_id}{sequence}{branch}\r\nFrom: {from}\r\nTo: {to}\r\n\
             Call-ID: {call_id}\r\nCSeq: {sequence} {method}\r\nMax-Forwards: 70\r\n",
            self.address
        );
        self.state().send(&head, body, *server);
    }
}
