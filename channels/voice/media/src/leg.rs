//! One party of a room: its connection, the stream that we send it, and the audio that it has sent.

mod packer;

use crate::codec::{Codec, Transcoder};
use crate::jitter::{GAP_MAX, Playout, Reorder};
use crate::keys::Keypad;
use crate::playlist::Playlist;
use crate::room::LegId;
use crate::rtp::Packet;
use crate::sdp::Agreement;
use crate::statistics::{Reception, Statistics};
use crate::stream::Stream;
use crate::vad::Detector;
use crate::webrtc::Connection;
use crate::{FRAME, RATE};
use packer::{Packer, Piece};
use std::time::Instant;

pub enum Connected {
    Rtp(Box<Stream>),
    Browser(Box<Connection>),
    /// Its playlist is its voice. If `listens`, what it hears is reported.
    Virtual {
        listens: bool,
    },
}

/// A packet of audio with its place in its leg's stream.
pub struct Audio<'a> {
    /// As it came, unless its samples were changed.
    pub encoded: Option<(Codec, &'a [u8])>,
    /// Empty if nobody needs them.
    pub samples: &'a [i16],
    /// Sequence numbers since the packet before, and samples; none at the start of a stream.
    pub step: Option<(u16, u32)>,
    pub marker: bool,
}

pub struct Leg {
    pub id: LegId,
    pub link: Connected,
    pub hears: Vec<LegId>,
    pub playlist: Playlist,
    pub detector: Option<Detector>,
    pub is_reported_connected: bool,
    pub is_reported_lost: bool,
    /// The stream, sequence number and timestamp of the last audio that came.
    last: Option<(u32, u16, u32)>,
    /// Packets without audio since then.
    pub skipped: u16,
    pub reception: Reception,
    pub reorder: Reorder,
    pub playout: Playout,
    pub keypad: Keypad,
    transcoder: Transcoder,
    packer: Packer,
    /// Samples for it that do not fill a frame yet.
    unsent: Vec<i16>,
    encoded: Vec<u8>,
    /// Of the last packet sent: whose audio it was, if it was relayed.
    source: Option<LegId>,
    timestamp: u32,
    samples: u32,
    sent: Option<Instant>,
}

impl Leg {
    pub fn new(id: LegId, link: Connected) -> Self {
        Self {
            id,
            link,
            hears: Vec::new(),
            playlist: Playlist::default(),
            detector: None,
            is_reported_connected: false,
            is_reported_lost: false,
            last: None,
            skipped: 0,
            reception: Reception::default(),
            reorder: Reorder::default(),
            playout: Playout::default(),
            keypad: Keypad::default(),
            transcoder: Transcoder::default(),
            packer: Packer::default(),
            unsent: Vec::new(),
            encoded: Vec::new(),
            source: None,
            timestamp: crate::random(),
            samples: 0,
            sent: None,
        }
    }

    pub fn is_virtual(&self) -> bool {
        matches!(self.link, Connected::Virtual { .. })
    }

    /// Whether it is sent anything but other legs' audio.
    pub fn has_own_sound(&self) -> bool {
        !self.playlist.is_empty() || matches!(&self.link, Connected::Rtp(stream) if stream.has_keys())
    }

    /// Whether it is sent this leg's packets and nothing else.
    pub fn relays(&self, from: LegId) -> bool {
        self.hears == [from] && !self.has_own_sound() && !self.is_virtual()
    }

    fn agreement(&self) -> Option<&Agreement> {
        if let Connected::Rtp(stream) = &self.link { stream.agreement.as_ref() } else { None }
    }

    pub fn codec(&self) -> Codec {
        self.agreement().map_or(Codec::Pcmu, Agreement::codec)
    }

    pub fn statistics(&self) -> Option<Statistics> {
        let (sent, is_encrypted) = match &self.link {
            Connected::Rtp(stream) => (stream.sent, self.agreement()?.is_encrypted()),
            Connected::Browser(connection) => (connection.sent, true),
            Connected::Virtual { .. } => return None,
        };
        Some(self.reception.statistics(self.codec(), sent, is_encrypted))
    }

    /// Reads its next packet. The tones of keys are reported and silenced, so that a key that is passed on is not heard twice.
    pub fn read<'a>(
        &mut self,
        (codec, packet): (Codec, &Packet<'a>),
        needs_samples: bool,
        samples: &'a mut Vec<i16>,
        now: Instant,
        pressed: impl FnMut(char),
    ) -> Audio<'a> {
        let (step, has_tones) = (self.step(codec, packet), self.agreement().is_some_and(|agreement| agreement.has_tones));
        samples.clear();
        // The other decoders have a state, which every packet changes.
        if needs_samples || has_tones || codec.law().is_none() {
            self.transcoder.decode(codec, packet.payload, samples);
        }
        if has_tones && step.is_none_or(|(packets, elapsed)| elapsed as usize > usize::from(packets) * samples.len() + FRAME) {
            self.keypad.pause();
        }
        let is_key = has_tones && self.keypad.listen(samples, now, pressed);
        if is_key {
            samples.fill(0);
        }
        Audio { encoded: (!is_key).then_some((codec, packet.payload)), samples, step, marker: packet.marker }
    }

    fn step(&mut self, codec: Codec, packet: &Packet<'_>) -> Option<(u16, u32)> {
        let skipped = std::mem::take(&mut self.skipped);
        let (ssrc, sequence, timestamp) = self.last.replace((packet.ssrc, packet.sequence, packet.timestamp))?;
        let (packets, samples) = (packet.sequence.wrapping_sub(sequence), packet.timestamp.wrapping_sub(timestamp) / codec.ticks());
        let follows =
            ssrc == packet.ssrc && (1..GAP_MAX).contains(&packets.cast_signed()) && (1..10 * RATE as u32).contains(&samples);
        follows.then(|| (packets.saturating_sub(skipped).max(1), samples))
    }

    /// Our stream's timestamp at `now`.
    pub fn clock(&self, now: Instant) -> u32 {
        let elapsed = self.sent.map_or(0, |sent| (now.saturating_duration_since(sent).as_micros() / 125) as u32);
        self.timestamp.wrapping_add(elapsed.max(self.samples))
    }

    /// Sends another leg's packet on, with its losses and pauses, as a part of our own stream.
    pub fn relay(&mut self, from: LegId, audio: &Audio<'_>, now: Instant) {
        let payload = audio.encoded.filter(|(codec, _)| *codec == self.codec()).map(|(_, payload)| payload);
        if payload.is_none() && self.codec() == Codec::Opus && audio.samples.len() != FRAME {
            self.unsent.extend(audio.samples);
            while let Some(&frame) = self.unsent.first_chunk() {
                self.unsent.drain(..FRAME);
                self.play(frame, now);
            }
            return;
        }
        let step = audio.step.filter(|_| self.source == Some(from));
        let (packets, timestamp) =
            step.map_or_else(|| (1, self.clock(now)), |(packets, samples)| (packets, self.timestamp.wrapping_add(samples)));
        // G.711 has a byte for each sample.
        let samples = payload.filter(|_| audio.samples.is_empty()).map_or(audio.samples.len(), <[u8]>::len);
        self.source = Some(from);
        self.advance(timestamp, samples, now);
        if payload.is_none() {
            self.transcoder.encode(self.codec(), audio.samples, &mut self.encoded);
        }
        let marker = audio.marker || step.is_none();
        self.link.send(&mut self.packer, Piece { packets, timestamp, marker, payload: payload.unwrap_or(&self.encoded) }, now);
    }

    /// Sends a mixed frame, or the key that takes its place.
    pub fn play(&mut self, mut frame: [i16; FRAME], now: Instant) {
        let is_steady = self.source.take().is_none() && self.sent.is_some_and(|sent| (now - sent).as_millis() < 200);
        self.advance(if is_steady { self.timestamp.wrapping_add(self.samples) } else { self.clock(now) }, FRAME, now);
        if let Connected::Rtp(stream) = &mut self.link
            && stream.send_key(self.timestamp, &mut frame)
        {
            return;
        }
        self.transcoder.encode(self.codec(), &frame, &mut self.encoded);
        let piece = Piece { packets: 1, timestamp: self.timestamp, marker: !is_steady, payload: &self.encoded };
        self.link.send(&mut self.packer, piece, now);
    }

    fn advance(&mut self, timestamp: u32, samples: usize, now: Instant) {
        (self.timestamp, self.samples, self.sent) = (timestamp, samples as u32, Some(now));
    }
}

impl Connected {
    fn send(&mut self, packer: &mut Packer, piece: Piece<'_>, now: Instant) {
        let Piece { packets, timestamp, marker, payload } = piece;
        match self {
            _ if payload.is_empty() => {}
            Self::Rtp(stream) => {
                let wanted = stream.agreement.as_ref().and_then(|agreement| Some((agreement.codec(), agreement.packet_ms?)));
                packer.pack(wanted, piece, |out| stream.send_audio(out.packets, out.timestamp, out.marker, out.payload));
            }
            // A longer packet would not fit the path.
            Self::Browser(connection) if payload.len() <= 6 * FRAME => connection.send(packets, timestamp, marker, payload, now),
            _ => {}
        }
    }
}
