//! Symmetric RTP: which address a peer's audio is taken from, and where ours goes.

use crate::rtp::Packet;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

/// Audio packets in a row from an address that the SDP does not name, before it is believed.
const PROBATION: u8 = 3;
/// How long the current address must be silent: before its stream goes on elsewhere, and before a new one replaces it.
const SILENCE_TO_MOVE: Duration = Duration::from_millis(50);
const SILENCE_TO_REPLACE: Duration = Duration::from_secs(1);
/// Packets that a stream may lose while it moves.
const LOST_MAX: u16 = 500;

/// The current address, with its last packet.
#[derive(Clone, Copy)]
struct Source {
    address: SocketAddr,
    ssrc: u32,
    sequence: u16,
    heard: Instant,
}

pub(crate) struct Latch {
    /// Where the peer's SIP comes from, which is where its audio comes from behind a NAT.
    signalling: IpAddr,
    /// The other hosts of its trunk.
    pub(crate) is_listed: Box<dyn Fn(IpAddr) -> bool + Send>,
    described: Option<SocketAddr>,
    renegotiated: Option<Instant>,
    /// An address that the peer has left, and must not be latched again.
    retired: Option<SocketAddr>,
    source: Option<Source>,
    candidate: Option<(SocketAddr, u8)>,
    pub(crate) destination: Option<SocketAddr>,
}

impl Latch {
    pub(crate) fn new(signalling: IpAddr) -> Self {
        let (signalling, is_listed) = (signalling.to_canonical(), Box::new(|_| false));
        Self {
            signalling,
            is_listed,
            described: None,
            renegotiated: None,
            retired: None,
            source: None,
            candidate: None,
            destination: None,
        }
    }

    /// Follows the address of a new SDP.
    pub(crate) fn describe(&mut self, address: SocketAddr, now: Instant) {
        let old = self.described.replace(address);
        self.renegotiated = old.map(|_| now);
        if old != self.described {
            (self.retired, self.source, self.candidate, self.destination) = (old, None, None, self.described);
        }
    }

    pub(crate) fn is_source(&self, from: SocketAddr) -> bool {
        self.described == Some(from) || self.source.is_some_and(|source| source.address == from)
    }

    /// Whether a datagram is worth reading.
    pub(crate) fn may_send(&self, from: SocketAddr) -> bool {
        self.is_source(from) || self.is_own_host(from.ip()) || (self.is_listed)(from.ip())
    }

    /// Whether a packet is the peer's. The address in the SDP always wins.
    pub(crate) fn accepts(&mut self, from: SocketAddr, packet: &Packet<'_>, is_audio: bool, now: Instant) -> bool {
        if !self.is_source(from) {
            if !is_audio || self.retired == Some(from) || !self.may_send(from) {
                return false;
            }
            let count = self.candidate.filter(|(known, _)| *known == from).map_or(1, |(_, count)| count.saturating_add(1));
            self.candidate = Some((from, count));
            if count < PROBATION || self.source.is_some_and(|source| !self.gives_way(source, from, packet, now)) {
                return false;
            }
        }
        let source = Source { address: from, ssrc: packet.ssrc, sequence: packet.sequence, heard: now };
        if self.source.replace(source).is_none_or(|old| old.address != from) {
            // A carrier may send from one host and receive at another.
            let is_nat = self.is_own_host(from.ip()) || self.described.is_some_and(|described| self.is_hidden(described.ip()));
            self.destination = if is_nat { Some(from) } else { self.described };
        }
        self.candidate = None;
        true
    }

    /// Strangers may share the peer's NAT, so another port of that host must know the stream, unless an SDP has ended it.
    fn gives_way(&self, source: Source, from: SocketAddr, packet: &Packet<'_>, now: Instant) -> bool {
        let (silence, is_same_stream) = (now - source.heard, packet.ssrc == source.ssrc);
        if is_same_stream && (1..LOST_MAX).contains(&packet.sequence.wrapping_sub(source.sequence)) {
            return silence >= SILENCE_TO_MOVE;
        }
        let has_ended = self.renegotiated.is_some_and(|at| source.heard < at + SILENCE_TO_REPLACE);
        silence >= SILENCE_TO_REPLACE && (is_same_stream || has_ended || from.ip() != source.address.ip())
    }

    fn is_own_host(&self, host: IpAddr) -> bool {
        host == self.signalling || self.described.is_some_and(|described| described.ip() == host)
    }

    /// Whether a host is on the far side of a NAT.
    fn is_hidden(&self, host: IpAddr) -> bool {
        matches!(host, IpAddr::V4(host) if host.is_private()) && host != self.signalling && !(self.is_listed)(host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(host: u8, port: u16) -> SocketAddr {
        ([192, 0, 2, host], port).into()
    }

    /// After a second of the peer's stream 1, another address sends 100 packets. Gives how many count, and where audio then goes.
    fn run(from: SocketAddr, ssrc: u32, peer_goes_on: bool) -> (usize, SocketAddr) {
        let (peer, mut now) = (address(1, 4_000), Instant::now());
        let mut latch = Latch { is_listed: Box::new(|host| host == address(2, 0).ip()), ..Latch::new(peer.ip()) };
        latch.describe(peer, now);
        let accepted = (0..150).filter(|&sequence| {
            let packet = Packet { kind: 0, marker: false, sequence, timestamp: 0, ssrc: 1, payload: &[] };
            now += Duration::from_millis(20);
            let is_accepted = sequence >= 50 && latch.accepts(from, &Packet { ssrc, ..packet }, true, now);
            assert!(sequence >= 50 && !peer_goes_on || latch.accepts(peer, &packet, true, now));
            is_accepted
        });
        (accepted.count(), latch.destination.expect("described"))
    }

    #[test]
    fn only_the_peers_own_stream_moves_to_another_port_and_only_when_the_old_one_is_silent() {
        assert_eq!(run(address(1, 5_000), 1, false), (98, address(1, 5_000)));
        assert_eq!(run(address(1, 5_000), 1, true), (0, address(1, 4_000)));
        assert_eq!(run(address(1, 5_000), 2, false), (0, address(1, 4_000)));
    }

    #[test]
    fn a_listed_host_is_heard_but_not_sent_to() {
        assert_eq!(run(address(2, 5_000), 1, false), (98, address(1, 4_000)));
        assert_eq!(run(address(2, 5_000), 2, false), (51, address(1, 4_000)));
        assert_eq!(run(address(3, 5_000), 1, false), (0, address(1, 4_000)));
    }
}
