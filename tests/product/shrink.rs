//! Makes a failing script short, by removing ever smaller runs of steps for as long as it still fails.

/// `fails` gives the number of steps up to the failure. It is not called once `may_go_on` is false.
pub(crate) fn shrink<T: Clone>(
    mut script: Vec<T>,
    mut fails: impl FnMut(&[T]) -> Option<usize>,
    may_go_on: impl Fn() -> bool,
) -> Vec<T> {
    let mut length = script.len().div_ceil(2);
    while length > 0 {
        let (mut from, before) = (0, script.len());
        // The last step is the one that fails.
        while from + 1 < script.len() && may_go_on() {
            let shorter = [&script[..from], &script[(from + length).min(script.len() - 1)..]].concat();
            match fails(&shorter) {
                Some(count) => script = shorter[..count].to_vec(),
                None => from += length,
            }
        }
        length = if length == 1 && script.len() < before { 1 } else { length / 2 };
    }
    script
}

#[test]
fn only_the_steps_that_a_failure_needs_are_left() {
    // It fails at 90 after 7 and 41, and 41 needs 40 only while 3 is there.
    let fails = |script: &[u32]| {
        let has = |step| script.contains(&step);
        script.iter().position(|step| *step == 90).filter(|_| has(7) && has(41) && (has(40) || !has(3))).map(|place| place + 1)
    };
    assert_eq!(shrink((0..=90).collect(), fails, || true), [7, 41, 90]);
    assert_eq!(shrink((0..=90).collect(), fails, || false).len(), 91);
}
