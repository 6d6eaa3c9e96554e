//! The codecs of SIP peers, to and from samples at [`RATE`].

use crate::g711::Law;
use crate::{FRAME, RATE};
use audio_codec::g722::{Bitrate, G722Decoder, G722Encoder};
use audio_codec::{BoxedResampler, Encoder as _};
use opus_rs::{Application, OpusDecoder, OpusEncoder};

/// The longest Opus packet: 120 ms.
const OPUS_SAMPLES_MAX: usize = 6 * FRAME;
const OPUS_BITS_PER_S: i32 = 20_000;

/// An encoding of audio.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Codec {
    /// G.711 µ-law.
    Pcmu,
    /// G.711 A-law.
    Pcma,
    /// G.722 at 64 kbit/s.
    G722,
    /// Opus (RFC 7587).
    Opus,
}

/// The codecs' state for both directions of a leg. Each is made when it is first needed.
#[derive(Default)]
pub(crate) struct Transcoder {
    g722_decoder: Option<Box<G722Decoder>>,
    g722_encoder: Option<Box<(BoxedResampler, G722Encoder)>>,
    opus_decoder: Option<Box<OpusDecoder>>,
    opus_encoder: Option<Box<OpusEncoder>>,
}

impl Codec {
    /// Its name in SDP.
    pub fn name(self) -> &'static str {
        match self {
            Self::Pcmu => "PCMU",
            Self::Pcma => "PCMA",
            Self::G722 => "G722",
            Self::Opus => "opus",
        }
    }

    pub(crate) fn law(self) -> Option<Law> {
        match self {
            Self::Pcmu => Some(Law::Mu),
            Self::Pcma => Some(Law::A),
            Self::G722 | Self::Opus => None,
        }
    }

    /// Ticks of its RTP clock in one of our samples. G.722 counts 8,000 a second (RFC 3551).
    pub(crate) fn ticks(self) -> u32 {
        if self == Self::Opus { 6 } else { 1 }
    }
}

impl Transcoder {
    /// Appends a packet's samples; none if it is damaged.
    pub(crate) fn decode(&mut self, codec: Codec, payload: &[u8], out: &mut Vec<i16>) {
        match codec {
            Codec::Pcmu => out.extend(payload.iter().map(|byte| Law::Mu.decode(*byte))),
            Codec::Pcma => out.extend(payload.iter().map(|byte| Law::A.decode(*byte))),
            Codec::G722 => {
                let lower_band = || Box::new(G722Decoder::with_options(Bitrate::Mode1_64000, false, true));
                out.extend(self.g722_decoder.get_or_insert_with(lower_band).decode_frame(payload));
            }
            Codec::Opus => {
                let new = || Box::new(OpusDecoder::new(RATE as i32, 1).expect("a rate of Opus"));
                let mut samples = [0.0; OPUS_SAMPLES_MAX];
                let count = self.opus_decoder.get_or_insert_with(new).decode(payload, OPUS_SAMPLES_MAX, &mut samples);
                out.extend(samples.iter().take(count.unwrap_or(0)).map(|sample| (sample * 32_768.0) as i16));
            }
        }
    }

    /// Replaces `out` with a packet. Opus needs exactly one frame.
    pub(crate) fn encode(&mut self, codec: Codec, samples: &[i16], out: &mut Vec<u8>) {
        out.clear();
        match codec {
            Codec::Pcmu => out.extend(samples.iter().map(|sample| Law::Mu.encode(*sample))),
            Codec::Pcma => out.extend(samples.iter().map(|sample| Law::A.encode(*sample))),
            Codec::G722 => {
                // The encoder's own 8 kHz mode writes a constant.
                let new = || Box::new((BoxedResampler::new(RATE, 2 * RATE).expect("rates above zero"), G722Encoder::new()));
                let (resampler, encoder) = &mut **self.g722_encoder.get_or_insert_with(new);
                *out = encoder.encode(&resampler.resample(samples));
            }
            Codec::Opus => {
                let encoder = self.opus_encoder.get_or_insert_with(|| {
                    let mut encoder = OpusEncoder::new(RATE as i32, 1, Application::Voip).expect("a rate of Opus");
                    (encoder.bitrate_bps, encoder.complexity) = (OPUS_BITS_PER_S, 3);
                    Box::new(encoder)
                });
                out.resize(FRAME, 0);
                let length = encoder.encode_i16(samples, FRAME, out).unwrap_or(0);
                out.truncate(length);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sound::{level, tone};

    #[test]
    fn a_tone_keeps_its_length_and_level_also_after_damaged_packets() {
        for codec in [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::Opus] {
            let (mut transcoder, mut packet, mut heard) = (Transcoder::default(), Vec::new(), Vec::new());
            let mut noise =
                std::iter::successors(Some(1_u32), |last| Some(last.wrapping_mul(1_664_525).wrapping_add(1_013_904_223)));
            for count in 0..5_000 {
                let damaged: Vec<_> = noise.by_ref().take(1 + count % 300).map(|word| (word >> 24) as u8).collect();
                transcoder.decode(codec, &damaged, &mut Vec::new());
            }
            for frame in tone(&[1_000.0], 2_000).chunks(FRAME) {
                transcoder.encode(codec, frame, &mut packet);
                transcoder.decode(codec, &packet, &mut heard);
            }
            let level = level(&heard[RATE..], 1_000.0);
            assert!(heard.len() == 2 * RATE && (4_000.0..6_000.0).contains(&level), "{codec:?}: {} at {level}", heard.len());
        }
    }
}
