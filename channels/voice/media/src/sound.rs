//! Tones, the built-in music, and resampling.

use crate::RATE;
use std::f32::consts::{PI, TAU};

/// The keys of a telephone, in the order of their RFC 4733 events.
pub const KEYS: &str = "0123456789*#ABCD";
/// The keys row by row, and the frequencies of the four rows and the four columns.
pub(crate) const KEYPAD: &str = "123A456B789C*0#D";
pub(crate) const KEY_HERTZ: [f32; 8] = [697.0, 770.0, 852.0, 941.0, 1_209.0, 1_336.0, 1_477.0, 1_633.0];

/// The sum of sine waves.
pub fn tone(hertz: &[f32], ms: usize) -> Vec<i16> {
    let sample = |at: usize| hertz.iter().map(|hertz| (TAU * (hertz * at as f32 / RATE as f32).fract()).sin()).sum::<f32>();
    (0..ms * RATE / 1_000).map(|at| (sample(at) * 5_000.0) as i16).collect()
}

/// The sound of a key, with the pause after it.
pub(crate) fn key(key: char) -> Vec<i16> {
    let Some(at) = KEYPAD.find(key) else { return Vec::new() };
    [tone(&[KEY_HERTZ[at / 4], KEY_HERTZ[4 + at % 4]], 100), tone(&[], 60)].concat()
}

/// One round of the ringing tone.
pub fn ringing() -> Vec<i16> {
    [tone(&[425.0], 1_000), tone(&[], 3_000)].concat()
}

/// One round of the music on hold: four broken chords, twice, on a plucked string.
pub fn music() -> Vec<i16> {
    const CHORDS: [[i8; 4]; 4] = [[-5, -1, 2, 7], [-8, -1, 4, 7], [-9, -2, 3, 7], [-7, 0, 5, 9]];
    const BEAT: usize = RATE * 3 / 8;
    let orders = [[0, 1, 2, 3, 2, 1, 2, 1], [0, 2, 1, 3, 1, 2, 3, 2]];
    let notes: Vec<_> = orders.iter().flat_map(|order| CHORDS.iter().flat_map(|chord| order.map(|at| chord[at]))).collect();
    let mut samples = vec![0_i16; notes.len() * BEAT];
    for (beat, semitones) in notes.into_iter().enumerate() {
        let hertz = 440.0 * (f32::from(semitones) / 12.0).exp2();
        for at in 0..BEAT * 4 {
            let (seconds, place) = (at as f32 / RATE as f32, (beat * BEAT + at) % samples.len());
            let wave = (TAU * hertz * seconds).sin() + 0.3 * (2.0 * TAU * hertz * seconds).sin();
            samples[place] += (wave * (seconds * 100.0).min(1.0) * (-3.5 * seconds).exp() * 2_200.0) as i16;
        }
    }
    samples
}

/// The amplitude of one frequency in samples at [`RATE`].
pub fn level(samples: &[i16], hertz: f32) -> f32 {
    let add = |(real, imaginary): (f32, f32), (at, sample): (usize, &i16)| {
        let (sine, cosine) = (TAU * (hertz * at as f32 / RATE as f32).fract()).sin_cos();
        (real + cosine * f32::from(*sample), imaginary + sine * f32::from(*sample))
    };
    let (real, imaginary) = samples.iter().enumerate().fold((0.0, 0.0), add);
    2.0 * real.hypot(imaginary) / samples.len().max(1) as f32
}

/// The same audio at another rate, through a windowed sinc filter.
pub fn resample(samples: &[i16], from: usize, to: usize) -> Vec<i16> {
    /// Zero crossings on each side, and table entries between two of them.
    const ZEROS: usize = 12;
    const STEPS: usize = 256;
    if from == to {
        return samples.to_vec();
    }
    let weight = |x: f32| if x > 0.0 { (PI * x).sin() / (PI * x) * (0.5 + 0.5 * (PI * x / ZEROS as f32).cos()) } else { 1.0 };
    let filter: Vec<_> = (0..ZEROS * STEPS).map(|at| weight(at as f32 / STEPS as f32)).collect();
    let cutoff = 0.92 * (to as f64 / from as f64).min(1.0);
    let reach = ZEROS as f64 / cutoff;
    let sample = |at: usize| {
        let centre = at as f64 * from as f64 / to as f64;
        let near = (centre - reach) as usize..((centre + reach) as usize + 1).min(samples.len());
        let weight = |at: usize| filter.get(((at as f64 - centre).abs() * cutoff * STEPS as f64).round() as usize).unwrap_or(&0.0);
        (near.map(|at| weight(at) * f32::from(samples[at])).sum::<f32>() * cutoff as f32) as i16
    };
    (0..samples.len() * to / from).map(sample).collect()
}
