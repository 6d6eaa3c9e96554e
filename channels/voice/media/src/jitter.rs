//! The jitter buffer: [`Reorder`] puts a leg's packets in order, and [`Playout`] evens out their timing for the mixer.

use crate::FRAME;
use crate::codec::Codec;
use crate::rtp::Packet;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// A jump in sequence numbers past this is a new stream.
pub(crate) const GAP_MAX: i16 = 100;
/// The wait for a missing packet. It grows whenever one comes too late.
const WAIT_MIN: Duration = Duration::from_millis(50);
const WAIT_STEP: Duration = Duration::from_millis(20);
const WAIT_MAX: Duration = Duration::from_millis(130);
const HELD_MAX: usize = 16;
/// Old sequence numbers in a row, after which the sender has started again.
const BEHIND_MAX: u8 = 5;
/// Frames that wait before mixing begins, that may wait for long, and that may wait at all.
const DELAY_FRAMES: usize = 3;
const STEADY_FRAMES: usize = 6;
const FRAMES_MAX: usize = 25;
/// Frames for which a backlog waits for a pause, before speech is cut.
const BACKLOG_FRAMES: usize = 250;
const QUIET: u16 = 200;

/// A packet that came ahead of its turn.
pub(crate) struct Held {
    pub(crate) codec: Option<Codec>,
    header: Packet<'static>,
    payload: Vec<u8>,
    due: Instant,
}

/// Packets that come in order pass without a delay or a copy.
#[derive(Default)]
pub(crate) struct Reorder {
    /// The stream, and the sequence number whose turn it is.
    next: Option<(u32, u16)>,
    held: VecDeque<Held>,
    /// The first packet of the last gap that was not filled.
    missed: Option<u16>,
    behind: u8,
    extra_wait: Duration,
}

/// Running empty lengthens its delay, and pauses in the speech shorten it again.
#[derive(Default)]
pub(crate) struct Playout {
    samples: VecDeque<i16>,
    /// Frames since it was last empty, and since it last had no backlog.
    age: usize,
    backlog_age: usize,
}

impl Held {
    pub(crate) fn packet(&self) -> Packet<'_> {
        Packet { payload: &self.payload, ..self.header }
    }
}

impl Reorder {
    /// Whether it is this packet's turn. If not, it is held, or dropped as late or repeated. One without a codec has no audio.
    pub(crate) fn admit(&mut self, codec: Option<Codec>, packet: &Packet<'_>, now: Instant) -> bool {
        // The first packet to come may be the second.
        let (ssrc, next) = *self.next.get_or_insert((packet.ssrc, packet.sequence.wrapping_sub((!packet.marker).into())));
        let distance = |sequence: u16| sequence.wrapping_sub(next).cast_signed();
        let ahead = distance(packet.sequence);
        self.behind = if ahead < 0 { self.behind + u8::from(codec.is_some()) } else { 0 };
        if ssrc != packet.ssrc || !(-GAP_MAX..GAP_MAX).contains(&ahead) || self.behind >= BEHIND_MAX {
            // Some peers number their keys apart from their audio.
            if codec.is_none() {
                return false;
            }
            self.held.clear();
            self.behind = 0;
        } else if ahead < 0 {
            if self.missed.take_if(|missed| *missed == packet.sequence).is_some() {
                self.extra_wait = (self.extra_wait + WAIT_STEP).min(WAIT_MAX - WAIT_MIN);
            }
            return false;
        } else if ahead > 0 {
            if let Err(at) = self.held.binary_search_by_key(&ahead, |held| distance(held.header.sequence)) {
                let (header, due) = (Packet { payload: &[], ..*packet }, now + WAIT_MIN + self.extra_wait);
                self.held.insert(at, Held { codec, header, payload: packet.payload.to_vec(), due });
            }
            return false;
        }
        self.next = Some((packet.ssrc, packet.sequence.wrapping_add(1)));
        true
    }

    /// The held packet whose turn has come. Call it until there is none, after each [`Self::admit`] and when due.
    pub(crate) fn release(&mut self, now: Instant) -> Option<Held> {
        let (first, (ssrc, next)) = (self.held.front()?, self.next?);
        if first.header.sequence != next {
            if now < first.due && self.held.len() < HELD_MAX {
                return None;
            }
            self.missed = Some(next);
        }
        self.next = Some((ssrc, first.header.sequence.wrapping_add(1)));
        self.held.pop_front()
    }

    pub(crate) fn due(&self) -> Option<Instant> {
        self.held.front().map(|held| held.due)
    }
}

impl Playout {
    /// Packets that were `lost` before these samples become silence, unless their time has passed.
    pub(crate) fn push(&mut self, samples: &[i16], lost: usize) {
        if !self.samples.is_empty() {
            self.samples.extend(std::iter::repeat_n(0, (lost * samples.len()).min(DELAY_FRAMES * FRAME)));
        }
        self.samples.extend(samples);
        self.keep(FRAMES_MAX);
    }

    pub(crate) fn next_frame(&mut self) -> [i16; FRAME] {
        let frames = self.samples.len() / FRAME;
        self.age = if self.samples.is_empty() { 0 } else { (self.age + 1).max(frames) };
        self.backlog_age = if frames > STEADY_FRAMES { self.backlog_age + 1 } else { 0 };
        if self.backlog_age > BACKLOG_FRAMES {
            self.keep(STEADY_FRAMES);
        } else if self.backlog_age > 0 && self.samples.iter().take(2 * FRAME).all(|sample| sample.unsigned_abs() < QUIET) {
            self.samples.drain(..FRAME);
        }
        std::array::from_fn(|_| if self.age >= DELAY_FRAMES { self.samples.pop_front().unwrap_or(0) } else { 0 })
    }

    fn keep(&mut self, frames: usize) {
        self.samples.drain(..self.samples.len().saturating_sub(frames * FRAME));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One packet comes every 20 ms. Gives the numbers as they are passed on, and each mixed frame's number.
    fn run(arrivals: &[i16]) -> (Vec<i16>, Vec<i16>) {
        let (mut reorder, mut playout, mut now) = (Reorder::default(), Playout::default(), Instant::now());
        let (mut passed, mut mixed) = (Vec::new(), Vec::new());
        for number in arrivals.iter().map(Some).chain([None; 10]) {
            let packet = number.map(|number| Packet {
                kind: 0,
                marker: false,
                sequence: (number - 5).cast_unsigned(),
                timestamp: 0,
                ssrc: 1,
                payload: &[],
            });
            let first = packet.filter(|packet| reorder.admit(Some(Codec::Pcmu), packet, now));
            for packet in first.into_iter().chain(std::iter::from_fn(|| Some(reorder.release(now)?.header))) {
                let number = packet.sequence.cast_signed() + 5;
                passed.push(number);
                playout.push(&[number; FRAME], 0);
            }
            mixed.push(playout.next_frame()[0]);
            now += Duration::from_millis(20);
        }
        (passed, mixed)
    }

    #[test]
    fn swapped_packets_are_passed_on_in_order_and_mixed_without_a_gap() {
        let sent: Vec<_> = (1..=200).collect();
        for at in 0..9 {
            let mut arrivals = sent.clone();
            arrivals.chunks_mut(10).for_each(|ten| ten.swap(at, at + 1));
            let (passed, mixed) = run(&arrivals);
            assert_eq!(passed, sent);
            assert!(mixed.windows(sent.len()).any(|part| part == sent), "{mixed:?}");
        }
    }

    #[test]
    fn losses_repeats_and_restarts_do_not_stop_the_stream() {
        assert_eq!(run(&[2, 1, 2, 4, 4, 5, 6, 7, 9]).0, [1, 2, 4, 5, 6, 7, 9]);
        assert_eq!(run(&[2, 1, 900, 901, 850, 851, 852, 853, 854, 855]).0, [1, 2, 900, 901, 854, 855]);
    }

    #[test]
    fn a_late_packet_lengthens_the_wait() {
        assert_eq!(run(&[2, 1, 4, 5, 6, 7, 3, 9, 10, 11, 12, 8]).0, [1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
    }

    #[test]
    fn the_delay_of_a_burst_goes_away() {
        for (level, frames) in [(0, FRAMES_MAX), (5_000, BACKLOG_FRAMES + 1)] {
            let mut playout = Playout::default();
            playout.push(&[level; 40 * FRAME], 0);
            for _ in 0..frames {
                playout.push(&[level; FRAME], 0);
                assert_eq!(playout.next_frame(), [level; FRAME]);
            }
            assert!(playout.samples.len() <= STEADY_FRAMES * FRAME);
        }
    }
}
