//! Cuts audio into packets of the length that a peer asks for with `ptime` (RFC 3264, section 6.1).
//!
//! It serves G.711 and G.722, which have one byte for each tick of their clocks.

use crate::RATE;
use crate::codec::Codec;

/// Encoded audio with its place in our stream.
#[derive(Clone, Copy)]
pub(super) struct Piece<'a> {
    /// The step in sequence numbers.
    pub packets: u16,
    pub timestamp: u32,
    pub marker: bool,
    pub payload: &'a [u8],
}

#[derive(Default)]
pub(super) struct Packer {
    /// The codec, and the milliseconds in a packet.
    wanted: Option<(Codec, u8)>,
    /// Audio that does not fill a packet yet.
    waiting: Vec<u8>,
    timestamp: u32,
    marker: bool,
}

impl Packer {
    pub(super) fn pack(&mut self, wanted: Option<(Codec, u8)>, piece: Piece<'_>, mut send: impl FnMut(Piece<'_>)) {
        if std::mem::replace(&mut self.wanted, wanted) != wanted {
            self.waiting.clear();
        }
        // A packet cannot span a gap.
        if !self.waiting.is_empty() && self.timestamp.wrapping_add(self.waiting.len() as u32) != piece.timestamp {
            self.send_first(self.waiting.len(), &mut send);
        }
        let length = wanted.map_or(piece.payload.len(), |(_, ms)| usize::from(ms) * RATE / 1_000);
        if self.waiting.is_empty() {
            if piece.payload.len() == length {
                return send(piece);
            }
            self.timestamp = piece.timestamp;
            self.marker = piece.marker;
        }
        self.waiting.extend_from_slice(piece.payload);
        while self.waiting.len() >= length {
            self.send_first(length, &mut send);
        }
    }

    fn send_first(&mut self, length: usize, send: &mut impl FnMut(Piece<'_>)) {
        let marker = std::mem::take(&mut self.marker);
        send(Piece { packets: 1, timestamp: self.timestamp, marker, payload: &self.waiting[..length] });
        self.waiting.drain(..length);
        self.timestamp = self.timestamp.wrapping_add(length as u32);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The timestamp and the length of each packet, for frames of 20 ms at these timestamps.
    fn packed(ms: Option<u8>, timestamps: &[u32]) -> Vec<(u32, usize)> {
        let mut packer = Packer::default();
        let mut sent = Vec::new();
        for &timestamp in timestamps {
            let piece = Piece { packets: 1, timestamp, marker: false, payload: &[0; 160] };
            packer.pack(ms.map(|ms| (Codec::Pcmu, ms)), piece, |out| sent.push((out.timestamp, out.payload.len())));
        }
        sent
    }

    #[test]
    fn packets_have_the_wanted_length_except_before_a_gap() {
        assert_eq!(packed(None, &[0, 160]), [(0, 160), (160, 160)]);
        assert_eq!(packed(Some(10), &[0]), [(0, 80), (80, 80)]);
        assert_eq!(packed(Some(30), &[0, 160, 320]), [(0, 240), (240, 240)]);
        assert_eq!(packed(Some(40), &[0, 160, 320, 640, 800]), [(0, 320), (320, 160), (640, 320)]);
    }
}
