//! WebRTC with a browser, through str0m: ICE-lite on one port, DTLS-SRTP, µ-law.

use crate::engine::{Port, Socket};
use crate::rtp::Packet;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};
use str0m::change::SdpOffer;
use str0m::media::{MediaKind, Mid};
use str0m::net::{Protocol, Receive};
use str0m::rtp::{RtpPacket, RtpWrite};
use str0m::{Candidate, Event, Input, Output, Rtc};

/// A browser sends audio also when it is muted, and checks its connection every few seconds.
pub(crate) const SILENCE: Duration = Duration::from_secs(8);

/// The offer is no WebRTC offer of µ-law audio.
#[derive(Debug, thiserror::Error)]
#[error("expected a WebRTC offer with one PCMU audio stream")]
pub struct BadOffer;

/// A negotiated connection that waits for its browser.
pub struct Browser {
    rtc: Box<Rtc>,
    port: Port,
}

impl Browser {
    /// The connection, and the SDP that answers `offer`.
    pub fn answer(port: Port, offer: &str) -> Result<(Self, String), BadOffer> {
        static PROVIDER: LazyLock<Arc<str0m::config::CryptoProvider>> = LazyLock::new(|| Arc::new(crate::crypto::provider()));
        let parsed = SdpOffer::from_sdp_string(offer).map_err(|_| BadOffer)?;
        if offer.matches("\nm=").count() != 1 || !offer.contains("\nm=audio ") {
            return Err(BadOffer);
        }
        let config = Rtc::builder().set_crypto_provider(Arc::clone(&PROVIDER)).set_ice_lite(true).set_rtp_mode(true);
        let mut rtc = config.clear_codecs().enable_pcmu(true, false).clear_extension_map().build(Instant::now());
        // Both lead to one socket, which cannot tell them apart. A repeated candidate is ignored.
        for address in [port.address(), port.inner_address()] {
            rtc.add_local_candidate(Candidate::host(address, Protocol::Udp).map_err(|_| BadOffer)?);
        }
        let answer = rtc.sdp_api().accept_offer(parsed).map_err(|_| BadOffer)?.to_sdp_string();
        if answer.contains("PCMU/8000") { Ok((Self { rtc: Box::new(rtc), port }, answer)) } else { Err(BadOffer) }
    }
}

/// The WebRTC side of a leg.
pub(crate) struct Connection {
    pub socket: Socket,
    browser: Browser,
    audio: Option<Mid>,
    sequence: u64,
    pub sent: u64,
    pub due: Instant,
    pub heard: Instant,
    pub is_connected: bool,
    pub is_closed: bool,
}

impl Connection {
    pub fn new(mut browser: Browser, now: Instant) -> std::io::Result<Self> {
        let (socket, sequence) = (browser.port.register()?, crate::first_sequence());
        Ok(Self { socket, browser, audio: None, sequence, sent: 0, due: now, heard: now, is_connected: false, is_closed: false })
    }

    /// Takes a datagram, or without one the passing of time, and gives the audio that came.
    pub fn take(&mut self, datagram: Option<(&[u8], SocketAddr)>, now: Instant) -> Vec<RtpPacket> {
        let input = match datagram {
            None => Some(Input::Timeout(now)),
            Some((bytes, from)) => {
                Receive::new(Protocol::Udp, from, self.browser.port.address(), bytes).ok().map(|read| Input::Receive(now, read))
            }
        };
        let Some(input) = input.filter(|input| datagram.is_none() || self.browser.rtc.accepts(input)) else { return Vec::new() };
        if datagram.is_some() {
            self.heard = now;
        }
        self.is_closed |= self.browser.rtc.handle_input(input).is_err();
        self.drain(now)
    }

    pub fn send(&mut self, packets: u16, timestamp: u32, marker: bool, payload: &[u8], now: Instant) {
        let mut api = self.browser.rtc.direct_api();
        if let Some(stream) = self.audio.filter(|_| self.is_connected).and_then(|audio| api.stream_tx_by_mid(audio, None)) {
            (self.sequence, self.sent) = (self.sequence + u64::from(packets), self.sent + 1);
            stream.write_rtp(RtpWrite::new(0.into(), self.sequence.into(), timestamp, now, payload).marker(marker));
            self.drain(now);
            if self.due <= now {
                self.take(None, now);
            }
        }
    }

    fn drain(&mut self, now: Instant) -> Vec<RtpPacket> {
        let mut packets = Vec::new();
        while !self.is_closed {
            match self.browser.rtc.poll_output() {
                Ok(Output::Timeout(due)) => {
                    self.due = due;
                    self.is_closed = !self.browser.rtc.is_alive();
                    break;
                }
                Ok(Output::Transmit(out)) => self.browser.port.send(self.socket.get_ref(), &out.contents, out.destination),
                Ok(Output::Event(Event::Connected)) => self.is_connected = true,
                Ok(Output::Event(Event::MediaAdded(media))) if media.kind == MediaKind::Audio => self.audio = Some(media.mid),
                Ok(Output::Event(Event::RtpPacket(packet))) if *packet.header.payload_type == 0 => packets.push(packet),
                Ok(Output::Event(Event::Closed)) | Err(_) => self.is_closed = true,
                Ok(Output::Event(_)) => {}
            }
        }
        if self.is_closed {
            self.due = now + SILENCE;
        }
        packets
    }
}

impl Drop for Connection {
    /// Tells the browser, so that it need not wait for silence.
    fn drop(&mut self) {
        if self.browser.rtc.close().is_ok() {
            self.drain(Instant::now());
        }
    }
}

pub(crate) fn packet(from: &RtpPacket) -> Packet<'_> {
    let head = &from.header;
    Packet {
        kind: 0,
        marker: head.marker,
        sequence: head.sequence_number,
        timestamp: head.timestamp,
        ssrc: *head.ssrc,
        payload: &from.payload,
    }
}
