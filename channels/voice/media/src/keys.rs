//! Keys that a peer presses: as RFC 4733 events, as tones in its audio, or in SIP. Each press counts once.

use crate::RATE;
use crate::rtp::Packet;
use crate::sound::{KEY_HERTZ, KEYPAD, KEYS};
use std::collections::VecDeque;
use std::f32::consts::TAU;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

/// Until so long after its release, the same key by another way is the same press.
const SAME_PRESS: Duration = Duration::from_millis(500);
const PRESSES_MAX: usize = 32;
/// Samples that are judged together. The shortest key, 40 ms, covers two whole blocks.
const BLOCK: usize = 102;
/// Blocks in a row that begin a key, and that end one. A break of 10 ms spoils at most two.
const BLOCKS_DOWN: u8 = 2;
const BLOCKS_UP: u8 = 3;
/// The mean square of the weakest tone, about -35 dBm0.
const POWER_MIN: f32 = 80_000.0;
/// The two tones' least share of all power: at a first look, and at the closer one that begins a key.
const PURITY: (f32, f32) = (0.75, 0.94);
/// Factors that cover a telephone's error in frequency.
const PITCHES: [f32; 4] = [0.985, 0.995, 1.005, 1.015];
/// How much stronger the low tone may be, and the high one: 8 dB and 4 dB (ITU-T Q.24), plus the error of a short block.
const TWIST: (f32, f32) = (9.0, 3.5);

#[derive(Clone, Copy)]
enum Way {
    Event,
    Tone,
    Signalling,
}

struct Press {
    key: char,
    /// For each [`Way`], whether it has reported this press.
    ways: [bool; 3],
    held: Instant,
}

#[derive(Clone, Copy)]
struct KeyEvent {
    ssrc: u32,
    timestamp: u32,
    key: char,
    has_ended: bool,
}

/// Each method gives a key when a new press begins.
#[derive(Default)]
pub(crate) struct Keypad {
    presses: VecDeque<Press>,
    event: Option<KeyEvent>,
    block: Vec<f32>,
    /// What the last blocks had, and how many in a row.
    run: (Option<char>, u8),
    /// The key that sounds, and the blocks since it was last heard.
    down: Option<(char, u8)>,
}

fn coefficient(hertz: f32) -> f32 {
    2.0 * (TAU * hertz / RATE as f32).cos()
}

/// A block's mean square at eight frequencies, by Goertzel's algorithm, and in all.
fn powers(block: &[f32], coefficients: [f32; 8]) -> ([f32; 8], f32) {
    let (mut last, mut before, mut energy) = ([0.0; 8], [0.0; 8], 0.0);
    for sample in block {
        for at in 0..8 {
            (last[at], before[at]) = (coefficients[at] * last[at] + (sample - before[at]), last[at]);
        }
        energy += sample * sample;
    }
    let power = |at: usize| last[at] * last[at] + before[at] * before[at] - coefficients[at] * last[at] * before[at];
    (std::array::from_fn(|at| power(at) * 2.0 / (BLOCK * BLOCK) as f32), energy / BLOCK as f32)
}

/// The key in a block. The one that is `down` already may be noisier.
fn key_in(block: &[f32], down: Option<char>) -> Option<char> {
    static COEFFICIENTS: LazyLock<[f32; 8]> = LazyLock::new(|| KEY_HERTZ.map(coefficient));
    let (powers, total) = powers(block, *COEFFICIENTS);
    let [row, column] =
        [0, 4].map(|first| (first..first + 4).fold(first, |best, at| if powers[at] > powers[best] { at } else { best }));
    let (low, high, key) = (powers[row], powers[column], KEYPAD.as_bytes()[row * 4 + column - 4].into());
    let is_pair = low.min(high) > POWER_MIN && low < high * TWIST.0 && high < low * TWIST.1 && low + high > PURITY.0 * total;
    (is_pair && (down == Some(key) || is_pure(block, [KEY_HERTZ[row], KEY_HERTZ[column]]))).then_some(key)
}

/// A vowel can have two strong harmonics near a key's tones. A Hann window and the exact frequencies show its other ones.
fn is_pure(block: &[f32], hertz: [f32; 2]) -> bool {
    let windowed: [f32; BLOCK] = std::array::from_fn(|at| block[at] * (1.0 - (TAU * at as f32 / BLOCK as f32).cos()));
    let total = windowed.iter().zip(block).map(|(windowed, sample)| windowed * sample).sum::<f32>() / BLOCK as f32;
    let (powers, _) = powers(&windowed, std::array::from_fn(|at| coefficient(hertz[at / 4] * PITCHES[at % 4])));
    powers.chunks(4).map(|near| near.iter().copied().fold(0.0, f32::max)).sum::<f32>() > PURITY.1 * total
}

impl Keypad {
    pub(crate) fn signalled(&mut self, key: char, now: Instant) -> Option<char> {
        self.press(key, Way::Signalling, now)
    }

    /// Events are told apart by their timestamp, since the marker bit may be missing or lost.
    pub(crate) fn event(&mut self, packet: &Packet<'_>, ticks: u32, now: Instant) -> Option<char> {
        let [event, flags, _, _] = *packet.payload.first_chunk()?;
        let key = KEYS.chars().nth(event.into())?;
        let mut goes_on = false;
        if let Some(last) = self.event.filter(|last| last.ssrc == packet.ssrc) {
            let ahead = packet.timestamp.wrapping_sub(last.timestamp).cast_signed();
            if (-(RATE as i32 * ticks.cast_signed())..0).contains(&ahead) {
                return None;
            }
            // A key that is held past the longest duration goes on under a new timestamp.
            goes_on = key == last.key && (ahead == 0 || ahead == 0xffff && !last.has_ended);
        }
        self.event = Some(KeyEvent { ssrc: packet.ssrc, timestamp: packet.timestamp, key, has_ended: flags > 0x7f });
        if goes_on {
            self.hold(key, now);
            return None;
        }
        self.press(key, Way::Event, now)
    }

    /// Listens for tones, and says whether a key sounds in these samples.
    pub(crate) fn listen(&mut self, mut samples: &[i16], now: Instant, mut pressed: impl FnMut(char)) -> bool {
        let mut sounds = self.down.is_some();
        while !samples.is_empty() {
            let (part, rest) = samples.split_at(samples.len().min(BLOCK - self.block.len()));
            self.block.extend(part.iter().map(|sample| f32::from(*sample)));
            samples = rest;
            if self.block.len() == BLOCK {
                self.end_block(now).into_iter().for_each(&mut pressed);
                sounds |= self.down.is_some();
            }
        }
        sounds
    }

    /// The peer has paused its audio, which ends a tone.
    pub(crate) fn pause(&mut self) {
        (self.block, self.run, self.down) = Default::default();
    }

    fn end_block(&mut self, now: Instant) -> Option<char> {
        let heard = key_in(&self.block, self.down.map(|(key, _)| key));
        self.block.clear();
        self.run = (heard, if self.run.0 == heard { self.run.1.saturating_add(1) } else { 1 });
        if let Some((key, missing)) = self.down {
            self.hold(key, now);
            self.down = Some((key, if heard == Some(key) { 0 } else { missing + 1 })).filter(|(_, missing)| *missing < BLOCKS_UP);
        }
        let key = heard.filter(|_| self.down.is_none() && self.run.1 >= BLOCKS_DOWN)?;
        self.down = Some((key, 0));
        self.press(key, Way::Tone, now)
    }

    fn press(&mut self, key: char, way: Way, now: Instant) -> Option<char> {
        self.presses.retain(|press| now - press.held < SAME_PRESS);
        if let Some(press) = self.presses.iter_mut().rfind(|press| press.key == key && !press.ways[way as usize]) {
            press.ways[way as usize] = true;
            return None;
        }
        self.presses.truncate(PRESSES_MAX - 1);
        self.presses.push_front(Press { key, ways: std::array::from_fn(|at| at == way as usize), held: now });
        Some(key)
    }

    fn hold(&mut self, key: char, now: Instant) {
        if let Some(press) = self.presses.iter_mut().find(|press| press.key == key) {
            press.held = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::g711::Law;
    use crate::sound::{self, tone};
    use std::path::Path;

    fn heard(samples: &[i16]) -> String {
        let (mut keypad, mut keys) = (Keypad::default(), String::new());
        for frame in Law::A.samples(&Law::A.bytes(samples)).chunks(crate::FRAME) {
            keypad.listen(frame, Instant::now(), |key| keys.push(key));
        }
        keys
    }

    /// Every key twice, with a factor on the frequencies and one on each tone's amplitude.
    fn dialled(ms: usize, pitch: f32, gains: [f32; 2]) -> String {
        let key = |at: usize| {
            let [low, high] = [at / 4, 4 + at % 4].map(|at| tone(&[KEY_HERTZ[at] * pitch], ms));
            let sum = low.into_iter().zip(high).map(|(low, high)| (f32::from(low) * gains[0] + f32::from(high) * gains[1]) as i16);
            sum.chain(tone(&[], 50))
        };
        heard(&(0..32).flat_map(|at| key(at / 2)).collect::<Vec<_>>())
    }

    #[test]
    fn tones_count_within_the_tolerances_of_telephones() {
        let all: String = KEYPAD.chars().flat_map(|key| [key; 2]).collect();
        let level = [1.0; 2];
        let good = [(40, 1.0, level), (900, 1.0, level), (80, 0.985, level), (80, 1.015, level), (900, 1.015, level)];
        for (ms, pitch, gains) in good.into_iter().chain([[0.12; 2], [1.0, 0.4], [0.63, 1.0]].map(|gains| (200, 1.0, gains))) {
            assert_eq!(dialled(ms, pitch, gains), all, "{ms} ms, {pitch}, {gains:?}");
        }
        for (ms, pitch, gains) in [(18, 1.0, level), (80, 0.965, level), (80, 1.035, level), (80, 1.0, [1.0, 0.0])] {
            assert_eq!(dialled(ms, pitch, gains), "", "{ms} ms, {pitch}, {gains:?}");
        }
        let over_music = KEYPAD.chars().flat_map(sound::key).zip(sound::music()).map(|(key, music)| key + music / 2);
        assert_eq!(heard(&over_music.collect::<Vec<_>>()), KEYPAD);
        let half = tone(&[697.0, 1_209.0], 60);
        assert_eq!(heard(&[&half[..], &tone(&[], 10), &half].concat()), "1");
    }

    #[test]
    fn speech_and_music_press_no_key_at_any_pitch() {
        let mut clips = vec![sound::music(), sound::ringing()];
        let entries = |path: &Path| path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()).collect::<Vec<_>>();
        let files = entries(Path::new("../prompts")).into_iter().flat_map(|language| entries(&language));
        clips.extend(files.filter_map(|file| crate::wav::read(&std::fs::read(file).ok()?).ok()));
        assert!(clips.len() > 20, "the built-in prompts");
        for rate in (6_000..=12_000).step_by(500) {
            assert_eq!(heard(&sound::resample(&clips.concat(), rate, RATE)), "", "played at {rate} Hz");
        }
    }

    #[test]
    fn a_press_counts_once_however_many_ways_report_it() {
        let count = |reports: &[(Way, u64)]| {
            let (mut keypad, start) = (Keypad::default(), Instant::now());
            reports.iter().filter_map(|(way, ms)| keypad.press('1', *way, start + Duration::from_millis(*ms))).count()
        };
        assert_eq!(count(&[(Way::Event, 0), (Way::Tone, 30), (Way::Signalling, 100)]), 1);
        assert_eq!(count(&[(Way::Event, 0), (Way::Event, 100), (Way::Signalling, 150), (Way::Signalling, 550)]), 2);
        assert_eq!(count(&[(Way::Signalling, 0), (Way::Event, 600)]), 2);
    }

    #[test]
    fn a_long_press_is_not_repeated_by_the_message_at_its_release() {
        let (mut keypad, start) = (Keypad::default(), Instant::now());
        let packet = Packet { kind: 101, marker: false, sequence: 0, timestamp: 0, ssrc: 1, payload: &[5, 10, 0, 0] };
        let keys: String = (0..100).filter_map(|at| keypad.event(&packet, 1, start + Duration::from_millis(20 * at))).collect();
        assert_eq!((keys.as_str(), keypad.signalled('5', start + Duration::from_millis(2_100))), ("5", None));
    }
}
