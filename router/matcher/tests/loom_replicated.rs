//! loom: the replicated object. Calls get one order and the sequential answers while slots are reused and replicas are restored.
#![cfg(loom)]

use crate::edges_support::{check, must_fail};
use tidegate_matcher::primitive::sync::{UnsafeCell, thread};
use tidegate_matcher::{Deterministic, Handle, LogPlant, share};

/// A number whose reads loom checks against its writing and its drop.
struct Watched(UnsafeCell<u64>);

// SAFETY: it is written only when it is made and dropped; loom checks that no read runs beside those.
unsafe impl Sync for Watched {}

impl Watched {
    fn new(number: u64) -> Self {
        Self(UnsafeCell::new(number))
    }

    fn get(&self) -> u64 {
        // SAFETY: see above.
        self.0.with(|number| unsafe { *number })
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        // SAFETY: see above.
        self.0.with_mut(|number| unsafe { *number = 0 });
    }
}

/// The calls so far, as decimal digits.
struct Digits(u64);

impl Deterministic for Digits {
    type Call = Watched;
    type Answer = Watched;
    type Checkpoint = Watched;

    fn apply(&mut self, digit: &Watched) -> Watched {
        self.0 = self.0 * 10 + digit.get();
        Watched::new(self.0)
    }

    fn checkpoint(&self) -> Watched {
        Watched::new(self.0)
    }

    fn restore(checkpoint: &Watched) -> Self {
        Self(checkpoint.get())
    }
}

fn play(handle: &mut Handle<Digits>, digits: &[u64]) -> Vec<(u64, u64, u64)> {
    let call = |digit: &u64| {
        let (position, answer) = handle.call(Watched::new(*digit));
        (position, *digit, answer.get())
    };
    digits.iter().map(call).collect()
}

fn two_threads(capacity: usize, first: &'static [u64], second: &'static [u64]) {
    let mut handles = share(vec![Digits(0), Digits(0)], capacity);
    let mut other = handles.pop().expect("two handles");
    let thread = thread::spawn(move || play(&mut other, second));
    let mut calls = play(&mut handles[0], first);
    calls.extend(thread.join().expect("the thread ends well"));
    calls.sort_unstable();
    let mut expected = 0;
    for (place, (position, digit, answer)) in (0..).zip(calls) {
        expected = expected * 10 + digit;
        assert_eq!((position, answer), (place, expected));
    }
    assert_eq!(handles[0].read(|state| state.0), expected);
}

fn append() {
    two_threads(4, &[1], &[2]);
}

/// Every call overwrites the one before it, so a thread that pauses is overtaken.
fn reuse() {
    two_threads(1, &[1], &[2, 3, 4]);
}

#[test]
fn calls_are_ordered_and_replicas_catch_up() {
    check("append", append);
    check("catch-up", || two_threads(4, &[1, 2], &[3, 4]));
}

#[test]
fn slots_are_reused() {
    check("reuse", reuse);
}

#[test]
fn planted_bugs_are_caught() {
    must_fail("append", LogPlant::PositionTakenTwice, append);
    must_fail("reuse", LogPlant::ReplicaReleaseRelaxed, reuse);
    must_fail("reuse", LogPlant::ReusedEarly, reuse);
    must_fail("reuse", LogPlant::HazardNoRecheck, reuse);
}
