//! Real threads on a tiny log, so that Valgrind and the sanitizers see slots, answers and checkpoints being freed.

use super::{Deterministic, Handle, share};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Barrier;
use std::thread::scope;

/// A hash of the calls so far. Each call carries a clone of a token, whose count shows how many are kept.
struct Hash(u64);

impl Deterministic for Hash {
    type Call = (u64, Arc<()>);
    type Answer = Box<u64>;
    type Checkpoint = Box<u64>;

    fn apply(&mut self, (word, _): &Self::Call) -> Box<u64> {
        self.0 = (self.0 ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(7);
        Box::new(self.0)
    }

    fn checkpoint(&self) -> Box<u64> {
        Box::new(self.0)
    }

    fn restore(checkpoint: &Box<u64>) -> Self {
        Self(**checkpoint)
    }
}

fn handles<const N: usize>() -> [Handle<Hash>; N] {
    let all = share((0..N).map(|_| Hash(1)).collect(), 8);
    all.try_into().ok().expect("a handle for each replica")
}

#[test]
fn every_answer_equals_the_sequential_replay() {
    let token = Arc::new(());
    let play = |(thread, mut handle): (u64, Handle<Hash>)| {
        (0..2_000).map(|n| n * 4 + thread).map(|word| (handle.call((word, Arc::clone(&token))), word)).collect::<Vec<_>>()
    };
    let mut calls: Vec<_> = scope(|scope| {
        let threads: Vec<_> = (0..).zip(handles::<4>()).map(|one| scope.spawn(|| play(one))).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("no panic")).collect()
    });
    calls.sort_unstable();
    let mut alone = Hash(1);
    for (position, (answered, word)) in (0..).zip(calls) {
        assert_eq!(answered, (position, alone.apply(&(word, Arc::clone(&token)))));
    }
    assert_eq!(Arc::strong_count(&token), 1);
}

#[test]
fn memory_stays_bounded_while_a_thread_holds_a_replica() {
    let [mut stopped, mut busy] = handles();
    let (token, barrier) = (Arc::new(()), Barrier::new(2));
    let mut kept_max = 0;
    scope(|scope| {
        scope.spawn(|| stopped.read(|_| (barrier.wait(), barrier.wait())));
        barrier.wait();
        for word in 0..1_000 {
            busy.call((word, Arc::clone(&token)));
            kept_max = kept_max.max(Arc::strong_count(&token));
        }
        barrier.wait();
    });
    assert!(kept_max <= 20, "{kept_max} calls were kept");
    // The overtaken replica is the only free one now, and must be restored.
    let (newest, restored) = busy.read(|fresh| (fresh.0, stopped.read(|state| state.0)));
    assert_eq!(newest, restored);
}

#[test]
fn a_panic_costs_only_its_own_handle() {
    let [mut failed, mut other] = handles();
    let panics = |work: &mut dyn FnMut()| catch_unwind(AssertUnwindSafe(work)).is_err();
    assert!(panics(&mut || failed.read(|_| panic!("planted"))));
    assert!(panics(&mut || drop(failed.call((0, Arc::new(()))))));
    assert_eq!((0..100).map(|word| other.call((word, Arc::new(()))).0).last(), Some(99));
}
