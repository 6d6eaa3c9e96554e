//! WAV files: reads what editors, PBXs and speech servers write, and writes PCM and µ-law.

use crate::g711::Law;
use crate::{RATE, sound};

/// Bytes before the samples of [`mu_law`].
pub const MU_LAW_HEAD: usize = 58;
/// Longest audio that [`read`] takes.
const SECONDS_MAX: usize = 600;

/// Why a file cannot be played.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Another kind of file.
    #[error("this is not a WAV file; convert it, for example with `ffmpeg -i IN -ar 8000 -ac 1 OUT.wav`")]
    NotWav,
    /// Compressed, or with an odd rate.
    #[error("this WAV encoding is not supported; save it as PCM, A-law or µ-law at 8 to 192 kHz")]
    Encoding,
    /// No samples.
    #[error("the WAV file holds no audio")]
    Empty,
    /// Past the limit.
    #[error("the audio is longer than 10 minutes")]
    TooLong,
}

/// The audio of a file, as mono at [`RATE`].
pub fn read(file: &[u8]) -> Result<Vec<i16>, Error> {
    if !file.starts_with(b"RIFF") || file.get(8..12) != Some(b"WAVE") {
        return Err(Error::NotWav);
    }
    let (mut rest, mut format) = (&file[12..], None);
    let data = loop {
        let (head, tail) = rest.split_first_chunk::<8>().ok_or(Error::Empty)?;
        let length = u32::from_le_bytes([head[4], head[5], head[6], head[7]]) as usize;
        // A file that was streamed does not know its length.
        let body = tail.get(..length).filter(|body| !body.is_empty()).unwrap_or(tail);
        match &head[..4] {
            b"data" => break body,
            b"fmt " => format = Some(body),
            _ => {}
        }
        rest = tail.get(length.saturating_add(length % 2)..).unwrap_or_default();
    };
    let word = |at: usize| format.and_then(|format| Some(usize::from(u16::from_le_bytes(*format.get(at..)?.first_chunk()?))));
    let word = |at| word(at).ok_or(Error::Encoding);
    let (channels, rate, bits) = (word(2)?, word(4)? | word(6)? << 16, word(14)?);
    let sample: fn(&[u8]) -> f32 = match (if word(0)? == 0xfffe { word(24)? } else { word(0)? }, bits) {
        (1, 8) => |bytes| (f32::from(bytes[0]) - 128.0) * 256.0,
        (1, 16 | 24 | 32) => |bytes| f32::from(i16::from_le_bytes([bytes[bytes.len() - 2], bytes[bytes.len() - 1]])),
        (3, 32) => |bytes| f32::from_le_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]) * 32_767.0,
        (6, 8) => |bytes| f32::from(Law::A.decode(bytes[0])),
        (7, 8) => |bytes| f32::from(Law::Mu.decode(bytes[0])),
        _ => return Err(Error::Encoding),
    };
    if channels == 0 || !(RATE..=192_000).contains(&rate) {
        return Err(Error::Encoding);
    }
    let frames = data.chunks_exact(channels * bits / 8);
    if frames.len() / rate >= SECONDS_MAX {
        return Err(Error::TooLong);
    }
    let mono: Vec<_> = frames.map(|frame| (frame.chunks(bits / 8).map(sample).sum::<f32>() / channels as f32) as i16).collect();
    Some(sound::resample(&mono, rate, RATE)).filter(|samples| !samples.is_empty()).ok_or(Error::Empty)
}

/// A file of 16-bit PCM.
pub fn pcm(samples: &[i16], rate: usize) -> Vec<u8> {
    let data: Vec<_> = samples.iter().flat_map(|sample| sample.to_le_bytes()).collect();
    file(1, 1, rate as u32, 2, &[], &data)
}

/// A file of µ-law bytes, which follow its first [`MU_LAW_HEAD`] bytes.
pub fn mu_law(bytes: &[u8]) -> Vec<u8> {
    mu_law_file(1, bytes)
}

/// Like [`mu_law`], for bytes that alternate between the left channel and the right.
pub fn mu_law_stereo(bytes: &[u8]) -> Vec<u8> {
    mu_law_file(2, bytes)
}

/// The channels of a file that [`mu_law`] or [`mu_law_stereo`] wrote.
pub fn channels(file: &[u8]) -> usize {
    if file.get(22) == Some(&2) { 2 } else { 1 }
}

fn mu_law_file(channels: u16, bytes: &[u8]) -> Vec<u8> {
    let frames = bytes.len() as u32 / u32::from(channels);
    file(7, channels, RATE as u32, 1, &[&b"fact\x04\0\0\0"[..], &frames.to_le_bytes()].concat(), bytes)
}

fn file(encoding: u16, channels: u16, rate: u32, width: u16, fact: &[u8], data: &[u8]) -> Vec<u8> {
    let (mut format, block) = ([encoding, channels].map(u16::to_le_bytes).concat(), channels * width);
    format.extend([rate, rate * u32::from(block)].into_iter().flat_map(u32::to_le_bytes));
    // Formats other than PCM say that they have no extension.
    format.extend([block, width * 8, 0].into_iter().take(if fact.is_empty() { 2 } else { 3 }).flat_map(u16::to_le_bytes));
    let length = |bytes: usize| (bytes as u32).to_le_bytes();
    let total = length(20 + format.len() + fact.len() + data.len());
    [&b"RIFF"[..], &total, b"WAVEfmt ", &length(format.len()), &format, fact, b"data", &length(data.len()), data].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_also_when_streamed() {
        let tone = sound::tone(&[440.0], 500);
        let mut file = pcm(&tone, RATE);
        assert_eq!(read(&file), Ok(tone.clone()));
        for unknown in [[0xff; 4], [0; 4]] {
            file[40..44].copy_from_slice(&unknown);
            assert_eq!(read(&file), Ok(tone.clone()));
        }
        let bytes = Law::Mu.bytes(&tone);
        assert_eq!((read(&mu_law(&bytes)), &mu_law(&bytes)[MU_LAW_HEAD..]), (Ok(Law::Mu.samples(&bytes)), &bytes[..]));
        let stereo = mu_law_stereo(&bytes.iter().flat_map(|byte| [*byte; 2]).collect::<Vec<_>>());
        assert_eq!((channels(&mu_law(&bytes)), channels(&stereo), read(&stereo)), (1, 2, Ok(Law::Mu.samples(&bytes))));
        assert_eq!((read(b"ID3\x04 an MP3 file"), read(&pcm(&[], RATE))), (Err(Error::NotWav), Err(Error::Empty)));
    }

    #[test]
    fn what_a_telephone_cannot_carry_is_filtered_out() {
        let wave =
            |hertz: f32| (0..44_100).map(move |at| ((at as f32 * hertz / 44_100.0 * std::f32::consts::TAU).sin() * 9e3) as i16);
        let read = |hertz| read(&pcm(&wave(hertz).collect::<Vec<_>>(), 44_100)).expect("a file");
        assert!(sound::level(&read(1_000.0), 1_000.0) > 8_500.0);
        assert!(sound::level(&read(7_000.0), 1_000.0) < 100.0, "7 kHz folds to 1 kHz");
    }
}
