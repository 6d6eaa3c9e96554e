//! G.711 companding.

/// The two laws.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Law {
    /// PCMU: North America and Japan.
    Mu,
    /// PCMA: everywhere else.
    A,
}

impl Law {
    /// One sample as a byte.
    pub fn encode(self, sample: i16) -> u8 {
        let sign = if sample < 0 { 0x80 } else { 0 };
        // One's complement, so that both halves of the range have the same steps.
        let size = u32::from((if sample < 0 { !sample } else { sample }).cast_unsigned());
        match self {
            Self::Mu => {
                let biased = (size + 132).min(0x7fff);
                let segment = biased.ilog2() - 7;
                !((sign | segment << 4 | (biased >> (segment + 3)) & 15) as u8)
            }
            Self::A => {
                let segment = (size | 0x80).ilog2() - 7;
                (sign | segment << 4 | (size >> (segment.max(1) + 3)) & 15) as u8 ^ 0xd5
            }
        }
    }

    /// One byte as a sample.
    #[inline]
    pub fn decode(self, byte: u8) -> i16 {
        static SAMPLES: [[i16; 256]; 2] = {
            let (mut samples, mut byte) = ([[0; 256]; 2], 0);
            while byte < 256 {
                (samples[0][byte], samples[1][byte]) = (Law::Mu.expand(byte as u8), Law::A.expand(byte as u8));
                byte += 1;
            }
            samples
        };
        SAMPLES[self as usize][usize::from(byte)]
    }

    const fn expand(self, byte: u8) -> i16 {
        let bits = if matches!(self, Self::Mu) { !byte } else { byte ^ 0xd5 };
        let (segment, step) = (bits >> 4 & 7, (bits & 15) as i16);
        let size = match (self, segment) {
            (Self::Mu, _) => ((step * 8 + 132) << segment) - 132,
            (Self::A, 0) => step * 16 + 8,
            (Self::A, _) => (step * 16 + 264) << (segment - 1),
        };
        if bits & 0x80 == 0 { size } else { -size }
    }

    /// Bytes as samples.
    pub fn samples(self, bytes: &[u8]) -> Vec<i16> {
        bytes.iter().map(|byte| self.decode(*byte)).collect()
    }

    /// Samples as bytes.
    pub fn bytes(self, samples: &[i16]) -> Vec<u8> {
        samples.iter().map(|sample| self.encode(*sample)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Law;

    #[test]
    fn silence_and_the_extremes_have_their_standard_codes() {
        assert_eq!(Law::Mu.bytes(&[0, i16::MAX, i16::MIN]), [0xff, 0x80, 0x00]);
        assert_eq!(Law::A.bytes(&[0, i16::MAX, i16::MIN]), [0xd5, 0xaa, 0x2a]);
        assert_eq!(Law::Mu.samples(&[0xff, 0x80, 0x00]), [0, 32_124, -32_124]);
        assert_eq!(Law::A.samples(&[0xd5, 0xaa, 0x2a]), [8, 32_256, -32_256]);
    }

    #[test]
    fn every_sample_comes_back_within_half_a_step() {
        for (law, sample) in [Law::Mu, Law::A].into_iter().flat_map(|law| (i16::MIN..=i16::MAX).map(move |sample| (law, sample))) {
            let error = i32::from(law.decode(law.encode(sample))) - i32::from(sample);
            assert!(error.abs() <= 9 + i32::from(sample).abs() / 32, "{law:?} {sample}: {error}");
        }
    }
}
