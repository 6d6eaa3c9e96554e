//! One party of a room: its connection, the stream that we send it, and the audio that it has sent.

use crate::g711::Law;
use crate::playlist::Playlist;
use crate::room::LegId;
use crate::rtp::{Packet, Stream};
use crate::vad::Detector;
use crate::webrtc::Connection;
use crate::{FRAME, RATE};
use std::collections::VecDeque;
use std::time::Instant;

/// Samples that wait before mixing begins, and at most.
const DELAY: usize = 2 * FRAME;
const BUFFER_MAX: usize = 12 * FRAME;
/// A jump in sequence numbers past this is a new stream.
const GAP_MAX: i16 = 100;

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
    pub law: Law,
    pub payload: &'a [u8],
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
    buffer: VecDeque<i16>,
    is_flowing: bool,
    /// Of the last packet sent: whose audio it was, if it was relayed.
    source: Option<LegId>,
    sequence: u64,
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
            buffer: VecDeque::new(),
            is_flowing: false,
            source: None,
            sequence: u64::from(crate::random() >> 18),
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

    /// Places a packet; nothing for one that is late or repeated.
    pub fn order<'a>(&mut self, law: Law, packet: &Packet<'a>) -> Option<Audio<'a>> {
        let since = |(_, sequence, timestamp): (u32, u16, u32)| {
            (packet.sequence.wrapping_sub(sequence).cast_signed(), packet.timestamp.wrapping_sub(timestamp))
        };
        let step = self.last.filter(|last| last.0 == packet.ssrc).map(since);
        // A sender that starts again with the same numbers sets the marker, or goes back far.
        if step.is_some_and(|(packets, _)| packets == 0 || (-GAP_MAX / 10..0).contains(&packets) && !packet.marker) {
            return None;
        }
        self.last = Some((packet.ssrc, packet.sequence, packet.timestamp));
        let skipped = std::mem::take(&mut self.skipped);
        let step = step.filter(|(packets, samples)| (1..GAP_MAX).contains(packets) && (1..10 * RATE as u32).contains(samples));
        let step = step.map(|(packets, samples)| (packets.cast_unsigned().saturating_sub(skipped).max(1), samples));
        Some(Audio { law, payload: packet.payload, step, marker: packet.marker })
    }

    /// Keeps audio for mixing. Lost packets become silence while the buffer runs.
    pub fn buffer(&mut self, audio: &Audio<'_>) {
        let lost = audio.step.map_or(0, |(packets, _)| usize::from(packets) - 1);
        if self.is_flowing && !self.buffer.is_empty() {
            self.buffer.extend(std::iter::repeat_n(0, (lost * audio.payload.len()).min(DELAY)));
        }
        self.buffer.extend(audio.payload.iter().map(|byte| audio.law.decode(*byte)));
        if self.buffer.len() > BUFFER_MAX {
            self.buffer.drain(..self.buffer.len() - BUFFER_MAX / 2);
        }
    }

    pub fn next_frame(&mut self) -> [i16; FRAME] {
        self.is_flowing = self.buffer.len() >= if self.is_flowing { 1 } else { DELAY };
        std::array::from_fn(|_| if self.is_flowing { self.buffer.pop_front().unwrap_or(0) } else { 0 })
    }

    pub fn forget_audio(&mut self) {
        self.buffer.clear();
    }

    /// Our stream's timestamp at `now`.
    pub fn clock(&self, now: Instant) -> u32 {
        let elapsed = self.sent.map_or(0, |sent| (now.saturating_duration_since(sent).as_micros() / 125) as u32);
        self.timestamp.wrapping_add(elapsed.max(self.samples))
    }

    /// Sends another leg's packet on, with its losses and pauses, as a part of our own stream.
    pub fn relay(&mut self, from: LegId, audio: &Audio<'_>, now: Instant) {
        let step = audio.step.filter(|_| self.source == Some(from));
        let (packets, timestamp) =
            step.map_or((1, self.clock(now)), |(packets, samples)| (packets, self.timestamp.wrapping_add(samples)));
        self.source = Some(from);
        self.advance(packets, timestamp, audio.payload.len(), now);
        let (law, marker) = (self.law(), audio.marker || step.is_none());
        if law == audio.law {
            self.send(marker, audio.payload, now);
        } else {
            self.send(marker, &Vec::from_iter(audio.payload.iter().map(|byte| law.encode(audio.law.decode(*byte)))), now);
        }
    }

    /// Sends a mixed frame, or the key that takes its place.
    pub fn play(&mut self, frame: &[i16; FRAME], now: Instant) {
        let is_steady = self.source.take().is_none() && self.sent.is_some_and(|sent| (now - sent).as_millis() < 200);
        self.advance(1, if is_steady { self.timestamp.wrapping_add(self.samples) } else { self.clock(now) }, FRAME, now);
        if let Connected::Rtp(stream) = &mut self.link
            && stream.send_key(self.sequence as u16, self.timestamp)
        {
            return;
        }
        let law = self.law();
        self.send(!is_steady, &frame.map(|sample| law.encode(sample)), now);
    }

    fn law(&self) -> Law {
        if let Connected::Rtp(stream) = &self.link { stream.law() } else { Law::Mu }
    }

    fn advance(&mut self, packets: u16, timestamp: u32, samples: usize, now: Instant) {
        self.sequence += u64::from(packets);
        (self.timestamp, self.samples, self.sent) = (timestamp, samples as u32, Some(now));
    }

    fn send(&mut self, marker: bool, payload: &[u8], now: Instant) {
        match &mut self.link {
            Connected::Rtp(stream) => stream.send_audio(self.sequence as u16, self.timestamp, marker, payload),
            // A longer packet would not fit the path.
            Connected::Browser(connection) if payload.len() <= 6 * FRAME => {
                connection.send(self.sequence, self.timestamp, marker, payload, now);
            }
            _ => {}
        }
    }
}
