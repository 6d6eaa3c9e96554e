//! What travels between nodes: frames in protocol buffers, each behind its length.
//!
//! A field that a reader does not know is passed over, and bodies are handed on byte for byte, so a later version may say more to
//! an earlier one. A kind of frame is only sent to a peer whose version has it ([`Hello`] agrees on one): an unknown kind is an
//! error. Lengths are judged before a byte is kept. [`Frames`] turns a stream's bytes into frames; it does no I/O and knows no
//! connection. Tags are never given anew.

use bytes::{Buf, Bytes, BytesMut};
use prost::Message;

/// The version of the wire that this release speaks best.
pub const VERSION: u32 = 1;

/// The oldest version that it still speaks.
pub const VERSION_OLDEST: u32 = 1;

/// Digits of a length: 2^35 is past every limit.
const LENGTH_BYTES_MAX: usize = 5;

/// Bytes that a frame may have beside its bodies.
pub(crate) const FRAME_ROOM_BYTES: usize = 1_024;

/// One frame.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Frame {
    /// The first frame of each direction.
    #[prost(message, tag = "1")]
    Hello(Hello),
    /// A request.
    #[prost(message, tag = "2")]
    Ask(Ask),
    /// Its answer.
    #[prost(message, tag = "3")]
    Answer(Answer),
    /// Whoever asked has given up.
    #[prost(message, tag = "4")]
    GiveUp(GiveUp),
    /// What the cells of a node say at this tick.
    #[prost(message, tag = "5")]
    Beat(Beat),
    /// A link begins.
    #[prost(message, tag = "6")]
    Open(Open),
    /// A message on a link.
    #[prost(message, tag = "7")]
    Item(Item),
    /// How far the other direction of a link has come.
    #[prost(message, tag = "8")]
    Done(Done),
    /// A link ends.
    #[prost(message, tag = "9")]
    End(End),
    /// From now on this connection is the one to send on.
    #[prost(message, tag = "10")]
    Prefer(Prefer),
    /// The node is leaving: no new requests, please. It reads on until the other side has ended its streams.
    #[prost(message, tag = "11")]
    Leave(Leave),
}

#[derive(Clone, PartialEq, prost::Message)]
struct Envelope {
    #[prost(oneof = "Frame", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11")]
    frame: Option<Frame>,
}

/// Who speaks, which versions, and what it takes at most.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Hello {
    /// Oldest version of the wire that it speaks.
    #[prost(uint32, tag = "1")]
    pub version_oldest: u32,
    /// Newest one.
    #[prost(uint32, tag = "2")]
    pub version_newest: u32,
    /// Its cluster.
    #[prost(fixed64, tag = "3")]
    pub cluster: u64,
    /// The node; its key must say the same.
    #[prost(fixed64, tag = "4")]
    pub node: u64,
    /// Grows with every start of the node.
    #[prost(fixed64, tag = "5")]
    pub incarnation: u64,
    /// Its release, for people.
    #[prost(string, tag = "6")]
    pub release: String,
    /// Requests that it serves at once for this peer.
    #[prost(uint32, tag = "7")]
    pub requests_max: u32,
    /// Longest body that it takes, in bytes.
    #[prost(uint32, tag = "8")]
    pub body_max_bytes: u32,
    /// Messages of one link that it holds unfinished.
    #[prost(uint32, tag = "9")]
    pub link_messages: u32,
    /// Their bytes.
    #[prost(uint32, tag = "10")]
    pub link_bytes: u32,
    /// Streams that it sends on, this one included.
    #[prost(uint32, tag = "11")]
    pub streams: u32,
}

/// A request.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Ask {
    /// Its number on this connection, by whoever asks.
    #[prost(uint64, tag = "1")]
    pub number: u64,
    /// The service.
    #[prost(uint32, tag = "2")]
    pub service: u32,
    /// The cell.
    #[prost(uint32, tag = "3")]
    pub cell: u32,
    /// What is left of its time when it is sent, in milliseconds.
    #[prost(uint64, tag = "4")]
    pub deadline_ms: u64,
    /// The body.
    #[prost(bytes = "bytes", tag = "5")]
    pub body: Bytes,
}

/// An answer.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Answer {
    /// The request's number.
    #[prost(uint64, tag = "1")]
    pub number: u64,
    /// 0 when it was served; else why there is no answer.
    #[prost(uint32, tag = "2")]
    pub refusal: u32,
    /// The answer, or what was expected instead.
    #[prost(bytes = "bytes", tag = "3")]
    pub body: Bytes,
}

/// A request that nobody waits for any more.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct GiveUp {
    /// The request's number.
    #[prost(uint64, tag = "1")]
    pub number: u64,
}

/// A heartbeat.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Beat {
    /// What cells say, in the order in which it was handed over.
    #[prost(message, repeated, tag = "1")]
    pub said: Vec<Said>,
}

/// One cell's part of a heartbeat.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Said {
    /// The cell.
    #[prost(uint32, tag = "1")]
    pub cell: u32,
    /// The body.
    #[prost(bytes = "bytes", tag = "2")]
    pub body: Bytes,
}

/// A link begins, or nobody has confirmed yet that it did.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Open {
    /// Its number between the two nodes.
    #[prost(uint64, tag = "1")]
    pub link: u64,
    /// The cell.
    #[prost(uint32, tag = "2")]
    pub cell: u32,
    /// The term in which it is good.
    #[prost(uint64, tag = "3")]
    pub term: u64,
}

/// A message on a link.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Item {
    /// The link.
    #[prost(uint64, tag = "1")]
    pub link: u64,
    /// Its term.
    #[prost(uint64, tag = "2")]
    pub term: u64,
    /// The message's number, from 1 without a gap.
    #[prost(uint64, tag = "3")]
    pub number: u64,
    /// The body.
    #[prost(bytes = "bytes", tag = "4")]
    pub body: Bytes,
}

/// How far a link has come, by its receiving end.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Done {
    /// The link.
    #[prost(uint64, tag = "1")]
    pub link: u64,
    /// Its term.
    #[prost(uint64, tag = "2")]
    pub term: u64,
    /// Every message up to this one is there.
    #[prost(uint64, tag = "3")]
    pub received: u64,
    /// Every message up to this one is finished.
    #[prost(uint64, tag = "4")]
    pub done: u64,
}

/// A link ends.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct End {
    /// The link.
    #[prost(uint64, tag = "1")]
    pub link: u64,
    /// Why: see [`crate::link::Ended`].
    #[prost(uint32, tag = "2")]
    pub reason: u32,
    /// The term that fenced it, when one did.
    #[prost(uint64, tag = "3")]
    pub term: u64,
}

/// See [`Frame::Prefer`].
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Prefer {}

/// See [`Frame::Leave`].
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Leave {}

/// Why a stream of bytes is no stream of frames.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// Longer than this node takes; nothing of it was kept.
    #[error("a frame of {bytes} bytes; the limit is {limit}")]
    TooLong {
        /// Its length.
        bytes: u64,
        /// The limit.
        limit: usize,
    },
    /// The length is no number.
    #[error("a frame's length cannot be read")]
    Length,
    /// No frame at all.
    #[error("a frame cannot be read: {0}")]
    Malformed(String),
    /// A kind of frame that the agreed version does not have.
    #[error("a frame of an unknown kind")]
    Unknown,
}

impl Frame {
    /// Appends the frame behind its length. O(length).
    pub fn write(self, out: &mut BytesMut) {
        let envelope = Envelope { frame: Some(self) };
        let length = envelope.encoded_len();
        out.reserve(length + LENGTH_BYTES_MAX);
        envelope.encode_length_delimited(out).expect("a buffer that grows takes every frame");
    }

    /// Reads one frame without its length.
    ///
    /// # Errors
    /// [`FrameError::Malformed`] and [`FrameError::Unknown`].
    pub fn read(bytes: Bytes) -> Result<Self, FrameError> {
        let envelope = Envelope::decode(bytes).map_err(|error| FrameError::Malformed(error.to_string()))?;
        envelope.frame.ok_or(FrameError::Unknown)
    }
}

/// A stream's bytes on their way to frames.
#[derive(Debug)]
pub struct Frames {
    buffer: BytesMut,
    limit: usize,
}

impl Frames {
    /// An empty stream whose frames have at most `limit` bytes.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { buffer: BytesMut::new(), limit }
    }

    /// Where the next bytes of the stream go. Whoever fills it calls [`Self::next_frame`] until nothing comes.
    pub fn buffer(&mut self) -> &mut BytesMut {
        &mut self.buffer
    }

    /// Bytes that have come and are no whole frame yet.
    #[must_use]
    pub fn pending_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// The next whole frame; nothing when more bytes are needed.
    ///
    /// # Errors
    /// [`FrameError`]; the stream cannot be read on after one.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        let Some((length, head)) = self.length()? else { return Ok(None) };
        if self.buffer.len() < head + length {
            return Ok(None);
        }
        self.buffer.advance(head);
        Frame::read(self.buffer.split_to(length).freeze()).map(Some)
    }

    /// The length that stands first, and how many bytes it takes itself.
    fn length(&self) -> Result<Option<(usize, usize)>, FrameError> {
        let mut length = 0_u64;
        for (at, byte) in self.buffer.iter().take(LENGTH_BYTES_MAX).enumerate() {
            length |= u64::from(byte & 0x7F) << (7 * at);
            if byte & 0x80 == 0 {
                let within = usize::try_from(length).ok().filter(|length| *length <= self.limit);
                let length = within.ok_or(FrameError::TooLong { bytes: length, limit: self.limit })?;
                return Ok(Some((length, at + 1)));
            }
        }
        if self.buffer.len() >= LENGTH_BYTES_MAX { Err(FrameError::Length) } else { Ok(None) }
    }
}
