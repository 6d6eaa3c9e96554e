//! CRC32C (RFC 3720, B.4) of frames, which are mostly short.
//!
//! The library is quick on long texts, and on a record of 256 bytes spends as long getting ready as reckoning. Here the processor's own
//! instruction runs in a bare loop, short enough that the loops of successive frames overlap in it. Long texts and other processors are the
//! library's, which is also what this is tested against.

/// From so many bytes on the library reckons three streams side by side.
#[cfg(target_arch = "x86_64")]
const LONG: usize = 768;

/// The checksum of a text that goes on with `bytes`, given that of its beginning. O(bytes).
#[inline]
pub fn append(crc: u32, bytes: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if bytes.len() < LONG
        && let Some(has) = fearless_simd::Level::new().as_sse4_2()
    {
        return short(has, crc, bytes);
    }
    crc32c::crc32c_append(crc, bytes)
}

/// [`append`] of four texts to the same beginning. The instruction takes three cycles and can begin in each, so four short texts side by side
/// cost little more than one.
#[inline]
pub fn append_four(crc: u32, texts: [&[u8]; 4]) -> [u32; 4] {
    #[cfg(target_arch = "x86_64")]
    if texts.iter().all(|text| text.len() < LONG)
        && let Some(has) = fearless_simd::Level::new().as_sse4_2()
    {
        let common = texts.iter().map(|text| text.len() / 8 * 8).min().unwrap_or(0);
        let crcs = abreast(has, crc, texts.map(|text| &text[..common]));
        return std::array::from_fn(|i| if texts[i].len() == common { crcs[i] } else { short(has, crcs[i], &texts[i][common..]) });
    }
    texts.map(|text| append(crc, text))
}

#[cfg(target_arch = "x86_64")]
fearless_simd::kernel!(
    fn abreast(_has: Sse4_2, crc: u32, texts: [&[u8]; 4]) -> [u32; 4] {
        let [a, b, c, d] = texts.map(|text| text.as_chunks::<8>().0);
        let mut wide = [u64::from(!crc); 4];
        for (((a, b), c), d) in a.iter().zip(b).zip(c).zip(d) {
            for (wide, word) in wide.iter_mut().zip([a, b, c, d]) {
                *wide = std::arch::x86_64::_mm_crc32_u64(*wide, u64::from_le_bytes(*word));
            }
        }
        wide.map(|wide| !(wide as u32))
    }
);

#[cfg(target_arch = "x86_64")]
fearless_simd::kernel!(
    fn short(_has: Sse4_2, crc: u32, bytes: &[u8]) -> u32 {
        use std::arch::x86_64::{_mm_crc32_u8, _mm_crc32_u64};
        let (words, rest) = bytes.as_chunks::<8>();
        let mut wide = u64::from(!crc);
        for word in words {
            wide = _mm_crc32_u64(wide, u64::from_le_bytes(*word));
        }
        let mut crc = wide as u32;
        for byte in rest {
            crc = _mm_crc32_u8(crc, *byte);
        }
        !crc
    }
);

#[cfg(test)]
mod tests {
    use super::{append, append_four};

    #[test]
    fn it_is_the_published_checksum_and_the_librarys_at_every_length_and_alignment() {
        assert_eq!([append(0, &[0; 32]), append(0, &[0xff; 32])], [0x8a91_36aa, 0x62a8_ab43]);
        let mut bytes = [0; 808];
        crate::rng::SplitMix64::new(1).fill(&mut bytes);
        for (from, length) in (0..8).flat_map(|from| (0..=800).map(move |length| (from, length))) {
            let (text, before) = (&bytes[from..from + length], length as u32 * 0x0001_0203);
            assert_eq!(append(before, text), crc32c::crc32c_append(before, text), "{length} bytes from {from}");
            for texts in [[text; 4], [&bytes[..256], text, &bytes[9..300], &bytes[from..from + length / 2]]] {
                assert_eq!(
                    append_four(before, texts),
                    texts.map(|text| crc32c::crc32c_append(before, text)),
                    "{length} from {from}"
                );
            }
        }
    }
}
