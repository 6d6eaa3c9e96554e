//! RTP packets (RFC 3550).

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
        let (head, mut payload) = bytes.split_at(header_length(bytes)?);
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

/// The bytes before the payload, if the packet has them all.
fn header_length(bytes: &[u8]) -> Option<usize> {
    let first = bytes.first().filter(|first| *first >> 6 == 2)?;
    let mut length = 12 + usize::from(first & 15) * 4;
    if first & 0x10 != 0 {
        length += 4 + 4 * usize::from(u16::from_be_bytes(*bytes.get(length + 2..)?.first_chunk()?));
    }
    (length <= bytes.len()).then_some(length)
}
