//! Targets of `tidegate-wire`: the frames between nodes, and links over connections that break.
//!
//! Properties: reading any bytes is total, where they are cut into pieces changes nothing, and a frame that was read is the same
//! once written and read again. Whatever happens to the connections under a link, its messages arrive once and in order, and none
//! counts as finished that is not.

use bytes::BytesMut;
use tidegate_wire::frame::{Frame, FrameError, Frames};

use crate::bytes::Choices;

#[path = "../../../router/wire/src/tests/link_model.rs"]
mod link_model;

/// What a stream may hold in one frame here.
const LIMIT: usize = 3_000;

/// Any bytes as a stream of frames.
///
/// # Panics
/// When pieces give other frames than the whole, or a frame changes by a writing.
pub fn wire_frames(data: &[u8]) {
    let (first, stream) = data.split_first().unwrap_or((&0, &[]));
    let whole = read(stream, stream.len().max(1));
    let pieces = read(stream, usize::from(*first).max(1));
    assert_eq!(whole, pieces, "where a stream is cut changes what is read");
    let mut again = BytesMut::new();
    whole.0.iter().for_each(|frame| frame.clone().write(&mut again));
    // What was left out or said twice may have made it longer than the limit, never shorter than it is now.
    let (frames, error) = read(&again, again.len().max(1));
    assert_eq!((&frames, error), (&whole.0, None), "a frame changes by a writing");
}

fn read(stream: &[u8], piece: usize) -> (Vec<Frame>, Option<FrameError>) {
    let mut frames = Frames::new(LIMIT);
    let mut read = Vec::new();
    for piece in stream.chunks(piece) {
        frames.buffer().extend_from_slice(piece);
        loop {
            match frames.next_frame() {
                Ok(Some(frame)) => read.push(frame),
                Ok(None) => break,
                Err(error) => return (read, Some(error)),
            }
        }
        assert!(frames.pending_bytes() <= LIMIT + 5 + piece.len(), "more is kept than a frame can have");
    }
    (read, None)
}

/// Choices of what two ends of a link and their connections do.
///
/// # Panics
/// When a promise of links is broken.
pub fn wire_links(data: &[u8]) {
    let mut choices = Choices::new(data);
    let mut choose = |below: usize| (!choices.is_done()).then(|| choices.below(below.max(1)));
    if let Err(broken) = link_model::play(&mut choose) {
        panic!("{broken}");
    }
}
