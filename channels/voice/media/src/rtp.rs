//! RTP and RTCP (RFC 3550) with a SIP peer, and keys as RFC 4733 events.

use crate::engine::Port;
use crate::g711::Law;
use crate::sdp::Remote;
use crate::sound::KEYS;
use crate::{FRAME, RATE};
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant, SystemTime};

const REPORT_EVERY: Duration = Duration::from_secs(5);
/// Audio packets in a row from an address that the SDP does not name, before it is believed.
const PROBATION: u8 = 3;
/// Frames of one key that we send: its duration, then its end three times, then a pause.
const KEY_FRAMES: (u16, u16, u16) = (5, 8, 11);
const KEYS_MAX: usize = 64;

/// An RTP packet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Packet<'a> {
    /// Its payload type.
    pub kind: u8,
    /// Whether it begins a talkspurt.
    pub marker: bool,
    /// Its sequence number.
    pub sequence: u16,
    /// The number of its first sample.
    pub timestamp: u32,
    /// Its stream.
    pub ssrc: u32,
    /// Without extension and padding.
    pub payload: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Nothing unless it is a whole packet of version 2.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (head, rest) = bytes.split_first_chunk::<12>().filter(|(head, _)| head[0] >> 6 == 2)?;
        let mut payload = rest.get(usize::from(head[0] & 15) * 4..)?;
        if head[0] & 0x10 != 0 {
            payload = payload.get(4 + 4 * usize::from(u16::from_be_bytes(*payload.get(2..)?.first_chunk()?))..)?;
        }
        if head[0] & 0x20 != 0 {
            payload = &payload[..payload.len().checked_sub(usize::from(*payload.last()?))?];
        }
        let word = |at: usize| u32::from_be_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
        Some(Self {
            kind: head[1] & 0x7f,
            marker: head[1] > 0x7f,
            sequence: word(0) as u16,
            timestamp: word(4),
            ssrc: word(8),
            payload,
        })
    }

    /// Replaces the content of `out`.
    pub fn write(&self, out: &mut Vec<u8>) {
        out.clear();
        out.extend([0x80, self.kind | u8::from(self.marker) << 7]);
        out.extend(self.sequence.to_be_bytes());
        out.extend(self.timestamp.to_be_bytes());
        out.extend(self.ssrc.to_be_bytes());
        out.extend_from_slice(self.payload);
    }
}

/// What a datagram brought.
pub(crate) enum Received<'a> {
    Audio(Law, Packet<'a>),
    Key(char),
    /// It used a sequence number, and has no audio.
    Other,
}

/// What receiver reports say of the peer's stream.
#[derive(Default)]
struct Reception {
    ssrc: u32,
    first: u32,
    highest: u32,
    count: u32,
    /// Expected and received at the last report.
    reported: (u32, u32),
    transit: i32,
    /// In sixteenths of a sample.
    jitter: u32,
}

/// The plain RTP side of a leg.
pub(crate) struct Stream {
    pub socket: tokio::net::UdpSocket,
    port: Port,
    remote: Option<Remote>,
    /// Where the peer's SIP comes from, which is where its audio comes from behind a NAT.
    signalling: IpAddr,
    latched: Option<SocketAddr>,
    candidate: Option<(SocketAddr, u8)>,
    /// An address that the peer has left, and must not be latched again.
    retired: Option<SocketAddr>,
    rtcp_peer: Option<SocketAddr>,
    pub heard: Instant,
    ssrc: u32,
    sent: (u32, u32),
    reception: Reception,
    began: Instant,
    reported: Instant,
    last_key: Option<(u32, u32, u8, bool)>,
    keys: VecDeque<u8>,
    /// The timestamp of the key being sent, and its frames so far.
    key: (u32, u16),
    buffer: Vec<u8>,
}

impl Stream {
    pub fn new(mut port: Port, signalling: IpAddr, now: Instant) -> std::io::Result<Self> {
        Ok(Self {
            socket: port.register()?,
            port,
            remote: None,
            signalling,
            latched: None,
            candidate: None,
            retired: None,
            rtcp_peer: None,
            heard: now,
            ssrc: crate::random(),
            sent: (0, 0),
            reception: Reception::default(),
            began: now,
            reported: now,
            last_key: None,
            keys: VecDeque::new(),
            key: (0, 0),
            buffer: Vec::new(),
        })
    }

    pub fn set_remote(&mut self, remote: Remote, now: Instant) {
        if let Some(old) = self.remote.filter(|old| old.address != remote.address) {
            (self.retired, self.latched, self.candidate, self.rtcp_peer) = (Some(old.address), None, None, None);
        }
        (self.remote, self.heard) = (Some(remote), now);
    }

    /// Whether silence means that the peer is gone. A peer that holds the call may send nothing.
    pub fn expects_audio(&self) -> bool {
        self.remote.is_some_and(|remote| remote.sends && remote.receives)
    }

    pub fn law(&self) -> Law {
        self.remote.map_or(Law::Mu, |remote| remote.codec.0)
    }

    /// Symmetric RTP. The address in the SDP always wins; another one must be of the peer's hosts, and keep sending.
    fn is_peer(&mut self, from: SocketAddr, remote: &Remote, is_audio: bool) -> bool {
        if from == remote.address {
            self.latched = Some(from);
        } else if self.latched.is_none() && is_audio && self.retired != Some(from) && self.is_peers_host(from, remote) {
            let count = self.candidate.filter(|(known, _)| *known == from).map_or(1, |(_, count)| count + 1);
            (self.candidate, self.latched) = (Some((from, count)), (count >= PROBATION).then_some(from));
        }
        self.latched == Some(from)
    }

    fn is_peers_host(&self, from: SocketAddr, remote: &Remote) -> bool {
        [remote.address.ip(), self.signalling].contains(&from.ip())
    }

    pub fn receive<'a>(&mut self, bytes: &'a [u8], from: SocketAddr, now: Instant) -> Option<Received<'a>> {
        let (remote, packet) = (self.remote?, Packet::parse(bytes)?);
        let law = match packet.kind {
            kind if kind == remote.codec.1 => Some(remote.codec.0),
            0 => Some(Law::Mu),
            8 => Some(Law::A),
            _ => None,
        };
        if !self.is_peer(SocketAddr::new(from.ip().to_canonical(), from.port()), &remote, law.is_some()) {
            return None;
        }
        self.heard = now;
        // RTCP on the same port.
        if (72..=76).contains(&packet.kind) {
            return None;
        }
        self.count(&packet, law.is_some(), now);
        Some(match law {
            Some(law) => Received::Audio(law, packet),
            None if Some(packet.kind) == remote.events => self.key_in(&packet).map_or(Received::Other, Received::Key),
            None => Received::Other,
        })
    }

    /// Events are told apart by their timestamp, since the marker bit may be missing or lost.
    fn key_in(&mut self, packet: &Packet<'_>) -> Option<char> {
        let [event, flags, _, _] = *packet.payload.first_chunk()?;
        let this = (packet.ssrc, packet.timestamp, event, flags > 0x7f);
        if let Some((_, timestamp, last, has_ended)) = self.last_key.filter(|last| last.0 == packet.ssrc) {
            let ahead = packet.timestamp.wrapping_sub(timestamp).cast_signed();
            if (-(RATE as i32)..0).contains(&ahead) {
                return None;
            }
            // A key that is held for eight seconds goes on under a new timestamp.
            if event == last && (ahead == 0 || ahead == 0xffff && !has_ended) {
                self.last_key = Some(this);
                return None;
            }
        }
        self.last_key = Some(this);
        KEYS.chars().nth(event.into())
    }

    fn count(&mut self, packet: &Packet<'_>, is_audio: bool, now: Instant) {
        let transit = (((now - self.began).as_micros() / 125) as u32).wrapping_sub(packet.timestamp).cast_signed();
        let seen = &mut self.reception;
        if seen.count == 0 || seen.ssrc != packet.ssrc {
            let first = packet.sequence.into();
            *seen = Reception { ssrc: packet.ssrc, first, highest: first, transit, ..Reception::default() };
        }
        let ahead = packet.sequence.wrapping_sub(seen.highest as u16).cast_signed();
        (seen.highest, seen.count) = (seen.highest.wrapping_add(ahead.max(0) as u32), seen.count.saturating_add(1));
        if is_audio {
            let change = transit.wrapping_sub(std::mem::replace(&mut seen.transit, transit)).unsigned_abs().min(1 << 20);
            seen.jitter = seen.jitter + change - (seen.jitter + 8) / 16;
        }
    }

    pub fn send_audio(&mut self, sequence: u16, timestamp: u32, marker: bool, payload: &[u8]) {
        if let Some(remote) = self.remote {
            self.send(Packet { kind: remote.codec.1, marker, sequence, timestamp, ssrc: self.ssrc, payload });
        }
    }

    fn send(&mut self, packet: Packet<'_>) {
        let Some(remote) = self.remote.filter(|remote| remote.receives) else { return };
        packet.write(&mut self.buffer);
        self.sent = (self.sent.0.wrapping_add(1), self.sent.1.wrapping_add(packet.payload.len() as u32));
        self.port.send(&self.socket, &self.buffer, self.latched.unwrap_or(remote.address));
    }

    /// False if the peer takes no events.
    pub fn press(&mut self, key: char) -> bool {
        let takes_events = self.remote.is_some_and(|remote| remote.events.is_some());
        self.keys.extend(KEYS.find(key).map(|event| event as u8).filter(|_| takes_events && self.keys.len() < KEYS_MAX));
        takes_events
    }

    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Sends a packet of the current key in place of a frame of audio. False if the frame is free.
    pub fn send_key(&mut self, sequence: u16, timestamp: u32) -> bool {
        let (Some(&event), Some(kind)) = (self.keys.front(), self.remote.and_then(|remote| remote.events)) else {
            self.keys.clear();
            return false;
        };
        let (held, ended, paused) = KEY_FRAMES;
        self.key = (if self.key.1 == 0 { timestamp } else { self.key.0 }, self.key.1 + 1);
        let (timestamp, frames) = self.key;
        if frames == paused {
            (self.key.1, _) = (0, self.keys.pop_front());
        }
        let [high, low] = (frames.min(held) * FRAME as u16).to_be_bytes();
        let payload = &[event, 10 | u8::from(frames > held) << 7, high, low];
        if frames <= ended {
            self.send(Packet { kind, marker: frames == 1, sequence, timestamp, ssrc: self.ssrc, payload });
        }
        frames <= ended
    }

    /// Reads the peer's reports and sends ours when it is due. `timestamp` is our stream's at `now`.
    pub fn report(&mut self, timestamp: u32, now: Instant) {
        let Some(remote) = self.remote.filter(|_| now - self.reported >= REPORT_EVERY) else { return };
        self.reported = now;
        let mut datagram = [0; 64];
        for _ in 0..16 {
            let Ok((length, from)) = self.port.rtcp.recv_from(&mut datagram) else { break };
            let from = SocketAddr::new(from.ip().to_canonical(), from.port());
            let is_of_stream = self.reception.count == 0 || datagram[4..8] == self.reception.ssrc.to_be_bytes();
            if length >= 8 && matches!(datagram[1], 200 | 201) && is_of_stream && self.is_peers_host(from, &remote) {
                (self.heard, self.rtcp_peer) = (now, Some(from));
            }
        }
        let to = self.rtcp_peer.unwrap_or_else(|| SocketAddr::new(self.latched.unwrap_or(remote.address).ip(), remote.rtcp_port));
        let report = self.sender_report(timestamp);
        if !to.ip().is_unspecified() {
            let _lost_like_any_datagram = self.port.rtcp.send_to(&report, self.port.mapped(to));
        }
    }

    /// A sender report and the stream's name. Reports are read late, so it offers no round-trip time.
    fn sender_report(&mut self, timestamp: u32) -> Vec<u8> {
        const SECONDS_1900_TO_1970: u64 = 2_208_988_800;
        let wall = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let clock =
            [(wall.as_secs() + SECONDS_1900_TO_1970) as u32, ((u64::from(wall.subsec_nanos()) << 32) / 1_000_000_000) as u32];
        let mut words = vec![0x80c8_0006, self.ssrc, clock[0], clock[1], timestamp, self.sent.0, self.sent.1];
        let seen = &mut self.reception;
        if seen.count > 0 {
            let expected = seen.highest.wrapping_sub(seen.first).saturating_add(1);
            let before = std::mem::replace(&mut seen.reported, (expected, seen.count));
            let lately = expected.saturating_sub(before.0);
            let fraction =
                (u64::from(lately.saturating_sub(seen.count - before.1)) * 256 / u64::from(lately.max(1))).min(255) as u32;
            let lost = expected.saturating_sub(seen.count).min(0x7f_ffff);
            words[0] += 0x0100_0006;
            words.extend([seen.ssrc, fraction << 24 | lost, seen.highest, seen.jitter / 16, 0, 0]);
        }
        words.extend([0x81ca_0004, self.ssrc]);
        let name = format!("\x01\x08{:08x}\0\0", self.ssrc);
        words.into_iter().flat_map(u32::to_be_bytes).chain(name.into_bytes()).collect()
    }
}
