//! RTP and RTCP (RFC 3550) with a SIP peer, plain or encrypted, and the keys that we send it.

use crate::engine::{Port, Socket, canonical};
use crate::latch::Latch;
use crate::rtp::Packet;
use crate::sdp::{Agreement, Format};
use crate::sound::{self, KEYS};
use crate::statistics::Reception;
use crate::{FRAME, srtp};
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant, SystemTime};

const REPORT_EVERY: Duration = Duration::from_secs(5);
/// Frames of one key that we send: its duration, then its end three times, then a pause.
const KEY_FRAMES: (u16, u16, u16) = (5, 8, 11);
const KEYS_MAX: usize = 64;

/// The SIP side of a leg. Its methods take timestamps in our own samples.
pub(crate) struct Stream {
    pub(crate) socket: Socket,
    port: Port,
    pub(crate) agreement: Option<Agreement>,
    pub(crate) latch: Latch,
    rtcp_peer: Option<SocketAddr>,
    /// It outlasts a time without encryption, so that no counter is used twice with one key.
    sender: Option<Box<srtp::Sender>>,
    receiver: Option<Box<srtp::Receiver>>,
    pub(crate) heard: Instant,
    ssrc: u32,
    /// The last sequence number, with its rollovers. It rests while nothing is sent, or an SRTP peer would lose count.
    index: u64,
    pub(crate) sent: u64,
    sent_bytes: u32,
    reported: Instant,
    keys: VecDeque<u8>,
    /// The timestamp of the key being sent, and its frames so far.
    key: (u32, u16),
    buffer: Vec<u8>,
}

impl Stream {
    pub(crate) fn new(mut port: Port, signalling: IpAddr, now: Instant) -> std::io::Result<Self> {
        Ok(Self {
            socket: port.register()?,
            port,
            agreement: None,
            latch: Latch::new(signalling),
            rtcp_peer: None,
            sender: None,
            receiver: None,
            heard: now,
            ssrc: crate::random(),
            index: crate::first_sequence(),
            sent: 0,
            sent_bytes: 0,
            reported: now,
            keys: VecDeque::new(),
            key: (0, 0),
            buffer: Vec::new(),
        })
    }

    pub(crate) fn agree(&mut self, new: Agreement, now: Instant) {
        let old = self.agreement.replace(new).unwrap_or(new);
        self.rtcp_peer.take_if(|_| old.address != new.address);
        self.latch.describe(new.address, now);
        self.heard = now;
        self.receiver = new.secrets.map(|secrets| srtp::Receiver::for_key(secrets.peers, self.receiver.take()));
        // The sender has not counted the packets that went unencrypted meanwhile, and must not use an index twice.
        if self.sender.is_some() && new.is_encrypted() && !old.is_encrypted() {
            self.ssrc = crate::random();
            self.index = crate::first_sequence();
        }
        if let Some(secrets) = new.secrets.filter(|new| self.sender.as_ref().is_none_or(|sender| sender.key != new.own)) {
            self.sender = Some(Box::new(srtp::Sender::new(secrets.own)));
            // Peers disagree on whether a new key resets the count of rollovers. A new stream leaves no doubt.
            if self.index >= 0xff00 {
                (self.ssrc, self.index) = (crate::random(), crate::first_sequence());
            }
        }
    }

    /// Whether silence means that the peer is gone. A peer that holds the call may send nothing.
    pub(crate) fn expects_audio(&self) -> bool {
        self.agreement.as_ref().is_some_and(|agreement| agreement.sends && agreement.receives)
    }

    /// The peer's packet in a datagram, with its format if that is known.
    pub(crate) fn receive<'a>(
        &mut self,
        bytes: &'a mut [u8],
        from: SocketAddr,
        now: Instant,
    ) -> Option<(Option<Format>, Packet<'a>)> {
        let agreement = self.agreement.as_ref().filter(|_| self.latch.may_send(from))?;
        // RTCP on the same port.
        if (200..=207).contains(bytes.get(1)?) {
            if self.latch.is_source(from) && self.is_authentic_report(bytes) {
                self.heard = now;
            }
            return None;
        }
        let length = self.receiver.as_mut().map_or(Some(bytes.len()), |receiver| receiver.open(bytes))?;
        let packet = Packet::parse(&bytes[..length])?;
        let format = agreement.format(packet.kind).filter(|_| !packet.payload.is_empty());
        if !self.latch.accepts(from, &packet, matches!(format, Some(Format::Audio(_))), now) {
            return None;
        }
        self.heard = now;
        Some((format, packet))
    }

    fn is_authentic_report(&mut self, bytes: &[u8]) -> bool {
        self.receiver.as_mut().is_none_or(|receiver| receiver.accepts_report(bytes))
    }

    /// `packets` is the step in sequence numbers, at least one.
    pub(crate) fn send_audio(&mut self, packets: u16, timestamp: u32, marker: bool, payload: &[u8]) {
        if let Some(agreement) = &self.agreement {
            self.send(agreement.codec.1, packets, timestamp, marker, payload);
        }
    }

    fn send(&mut self, kind: u8, packets: u16, timestamp: u32, marker: bool, payload: &[u8]) {
        let (Some(agreement @ Agreement { receives: true, .. }), Some(to)) = (&self.agreement, self.latch.destination) else {
            return;
        };
        self.index += u64::from(packets);
        let timestamp = timestamp.wrapping_mul(agreement.codec().ticks());
        Packet { kind, marker, sequence: self.index as u16, timestamp, ssrc: self.ssrc, payload }.write(&mut self.buffer);
        if let Some(sender) = self.sender.as_mut().filter(|_| agreement.is_encrypted()) {
            sender.protect(&mut self.buffer);
        }
        (self.sent, self.sent_bytes) = (self.sent + 1, self.sent_bytes.wrapping_add(payload.len() as u32));
        self.port.send(self.socket.get_ref(), &self.buffer, to);
    }

    pub(crate) fn press(&mut self, key: char) {
        self.keys.extend(KEYS.find(key).map(|event| event as u8).filter(|_| self.keys.len() < KEYS_MAX));
    }

    pub(crate) fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Puts the current key in the place of a frame: as its tone, or as an event. True if an event was sent.
    pub(crate) fn send_key(&mut self, timestamp: u32, frame: &mut [i16; FRAME]) -> bool {
        let (Some(&event), Some(agreement)) = (self.keys.front(), &self.agreement) else {
            self.keys.clear();
            return false;
        };
        let (held, ended, paused) = KEY_FRAMES;
        self.key = (if self.key.1 == 0 { timestamp } else { self.key.0 }, self.key.1 + 1);
        let (timestamp, frames) = self.key;
        if frames == paused {
            (self.key.1, _) = (0, self.keys.pop_front());
        }
        let Some(kind) = agreement.events else {
            let tone = sound::key(KEYS.as_bytes()[usize::from(event)].into());
            *frame = tone.as_chunks().0.get(usize::from(frames) - 1).copied().unwrap_or([0; FRAME]);
            return false;
        };
        let [high, low] = (frames.min(held) * FRAME as u16 * agreement.codec().ticks() as u16).to_be_bytes();
        if frames <= ended {
            self.send(kind, 1, timestamp, frames == 1, &[event, 10 | u8::from(frames > held) << 7, high, low]);
        }
        frames <= ended
    }

    /// Reads the peer's reports and sends ours when it is due. `timestamp` is our stream's at `now`.
    pub(crate) fn report(&mut self, reception: &mut Reception, timestamp: u32, now: Instant) {
        let Some(agreement) = self.agreement.filter(|_| now - self.reported >= REPORT_EVERY) else { return };
        self.reported = now;
        let (mut datagram, host) = ([0; 1_500], self.latch.destination.unwrap_or(agreement.address).ip());
        for _ in 0..16 {
            let Ok((length, from)) = self.port.rtcp.recv_from(&mut datagram) else { break };
            let (from, is_report) = (canonical(from), length >= 8 && matches!(datagram[1], 200 | 201));
            let is_of_stream = reception.ssrc().is_none_or(|ssrc| datagram[4..8] == ssrc.to_be_bytes());
            if is_report && is_of_stream && self.latch.may_send(from) && self.is_authentic_report(&datagram[..length]) {
                (self.heard, self.rtcp_peer) = (now, Some(from));
            }
        }
        let codec = agreement.codec();
        let mut report = self.sender_report(timestamp.wrapping_mul(codec.ticks()), reception.report_block(codec));
        if let Some(sender) = self.sender.as_mut().filter(|_| agreement.is_encrypted()) {
            sender.protect_report(&mut report);
        }
        let to = self.rtcp_peer.unwrap_or(SocketAddr::new(host, agreement.rtcp_port));
        if !to.ip().is_unspecified() {
            self.port.send(&self.port.rtcp, &report, to);
        }
    }

    /// A sender report and the stream's name.
    fn sender_report(&self, ticks: u32, block: Option<[u32; 6]>) -> Vec<u8> {
        const SECONDS_1900_TO_1970: u64 = 2_208_988_800;
        let wall = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let clock =
            [(wall.as_secs() + SECONDS_1900_TO_1970) as u32, ((u64::from(wall.subsec_nanos()) << 32) / 1_000_000_000) as u32];
        let header = if block.is_some() { 0x81c8_000c } else { 0x80c8_0006 };
        let words = [header, self.ssrc, clock[0], clock[1], ticks, self.sent as u32, self.sent_bytes].into_iter();
        let words = words.chain(block.into_iter().flatten()).chain([0x81ca_0004, self.ssrc]);
        words.flat_map(u32::to_be_bytes).chain(format!("\x01\x08{:08x}\0\0", self.ssrc).into_bytes()).collect()
    }
}
