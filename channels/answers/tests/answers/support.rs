//! How much is run, and a measure that several tests share.

pub use crate::texts::shared;

pub fn nightly() -> bool {
    std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1")
}

/// The mean precision over all coverages: answers in order of confidence, right or not.
pub fn area(mut answers: Vec<(f64, bool)>) -> f64 {
    answers.sort_by(|a, b| b.0.total_cmp(&a.0));
    let (mut right, mut sum) = (0.0, 0.0);
    for (at, (_, is_right)) in answers.iter().enumerate() {
        right += f64::from(u8::from(*is_right));
        sum += right / (at + 1) as f64;
    }
    sum / answers.len().max(1) as f64
}
