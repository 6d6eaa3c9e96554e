//! Loss and jitter of what a leg sends us (RFC 3550), for RTCP and for call records.

use crate::codec::Codec;
use crate::rtp::Packet;
use std::time::{Duration, Instant};

/// Steps in sequence numbers that are reordering or loss. Any other is a new stream.
const STEPS: std::ops::Range<i16> = -100..3_000;
const SAMPLE_US: u32 = 125;

/// The audio of one leg so far.
#[derive(Clone, Copy, Debug)]
pub struct Statistics {
    codec: Codec,
    sent: u64,
    received: u64,
    lost: u64,
    jitter: Duration,
    is_encrypted: bool,
}

impl Statistics {
    /// The codec that was agreed last.
    pub fn codec(&self) -> Codec {
        self.codec
    }

    /// Packets to the peer.
    pub fn packets_sent(&self) -> u64 {
        self.sent
    }

    /// Packets from the peer.
    pub fn packets_received(&self) -> u64 {
        self.received
    }

    /// Packets from the peer that never came.
    pub fn packets_lost(&self) -> u64 {
        self.lost
    }

    /// The mean interarrival jitter of the peer's audio.
    pub fn jitter(&self) -> Duration {
        self.jitter
    }

    /// Whether SRTP is in use.
    pub fn is_encrypted(&self) -> bool {
        self.is_encrypted
    }
}

/// One run of sequence numbers.
#[derive(Default)]
struct Run {
    ssrc: u32,
    highest: u32,
    expected: u32,
    count: u32,
    /// Expected and received at the last report.
    reported: (u32, u32),
    /// The arrival and timestamp of the last audio.
    last: Option<(Instant, u32)>,
}

#[derive(Default)]
pub(crate) struct Reception {
    run: Run,
    received: u64,
    lost_in_earlier_runs: u64,
    jitter_us: u32,
    /// The sum and the number of all deviations from the expected arrival.
    deviations_us: (u64, u64),
}

impl Run {
    fn lost(&self) -> u32 {
        self.expected.saturating_sub(self.count)
    }
}

impl Reception {
    pub(crate) fn count(&mut self, codec: Option<Codec>, packet: &Packet<'_>, now: Instant) {
        self.received += 1;
        let (is_known, run) = (self.ssrc() == Some(packet.ssrc), &mut self.run);
        let ahead = packet.sequence.wrapping_sub(run.highest as u16).cast_signed();
        if is_known && STEPS.contains(&ahead) {
            let step = ahead.max(0) as u32;
            (run.highest, run.expected) = (run.highest.wrapping_add(step), run.expected.saturating_add(step));
            run.count = run.count.saturating_add((ahead != 0).into());
        } else if codec.is_some() {
            self.lost_in_earlier_runs += u64::from(run.lost());
            *run = Run { ssrc: packet.ssrc, highest: packet.sequence.into(), expected: 1, count: 1, ..Run::default() };
        }
        let Some(codec) = codec else { return };
        let Some((arrival, timestamp)) = run.last.replace((now, packet.timestamp)) else { return };
        let ticks = i64::from(packet.timestamp.wrapping_sub(timestamp).cast_signed());
        let deviation_us = ((now - arrival).as_micros() as i64).abs_diff(ticks * i64::from(SAMPLE_US) / i64::from(codec.ticks()));
        // More is a jump of the sender's clock.
        if deviation_us < 1_000_000 {
            self.jitter_us = (self.jitter_us * 15 + deviation_us as u32) / 16;
            self.deviations_us = (self.deviations_us.0 + deviation_us, self.deviations_us.1 + 1);
        }
    }

    pub(crate) fn ssrc(&self) -> Option<u32> {
        (self.run.count > 0).then_some(self.run.ssrc)
    }

    /// A block of an RTCP report. Reports are read late, so it offers no round-trip time.
    pub(crate) fn report_block(&mut self, codec: Codec) -> Option<[u32; 6]> {
        let (ssrc, run) = (self.ssrc()?, &mut self.run);
        let before = std::mem::replace(&mut run.reported, (run.expected, run.count));
        let (expected, count) = (u64::from(run.expected - before.0), u64::from(run.count - before.1));
        let fraction = (expected.saturating_sub(count) * 256 / expected.max(1)).min(255) as u32;
        Some([ssrc, fraction << 24 | run.lost().min(0x7f_ffff), run.highest, self.jitter_us * codec.ticks() / SAMPLE_US, 0, 0])
    }

    pub(crate) fn statistics(&self, codec: Codec, sent: u64, is_encrypted: bool) -> Statistics {
        let lost = self.lost_in_earlier_runs + u64::from(self.run.lost());
        let jitter = Duration::from_micros(self.deviations_us.0 / self.deviations_us.1.max(1));
        Statistics { codec, sent, received: self.received, lost, jitter, is_encrypted }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_and_jitter_add_up_over_streams_and_rollovers() {
        for codec in [Codec::Pcma, Codec::Opus] {
            let (mut reception, start) = (Reception::default(), Instant::now());
            // Every tenth is lost, and every second one that comes is 4 ms late.
            for (count, at) in (0..).zip((0..200_u32).filter(|at| at % 10 != 5)) {
                let (sequence, timestamp) = ((65_500 + at) as u16, at * 160 * codec.ticks());
                let packet = Packet { kind: 0, marker: false, sequence, timestamp, ssrc: at / 100, payload: &[] };
                reception.count(Some(codec), &packet, start + Duration::from_millis(u64::from(at) * 20 + count % 2 * 4));
            }
            let all = reception.statistics(codec, 0, false);
            assert_eq!((all.packets_received(), all.packets_lost(), all.jitter()), (180, 20, Duration::from_millis(4)));
            assert_eq!(reception.report_block(codec).expect("a stream")[..2], [1, 25 << 24 | 10]);
        }
    }
}
