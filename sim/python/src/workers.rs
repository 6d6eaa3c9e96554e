//! Threads that play replications until they are told to stop.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tidegate_sim::run::{Crew, Part};

pub struct Workers {
    threads: usize,
    stop: AtomicBool,
}

impl Workers {
    /// 0 means one thread for each processor.
    pub fn new(threads: usize) -> Self {
        let threads = if threads == 0 { std::thread::available_parallelism().map_or(1, usize::from) } else { threads };
        Self { threads, stop: AtomicBool::new(false) }
    }

    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

impl Crew for Workers {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let next = AtomicUsize::new(0);
        let work = || {
            let mut part = new_part();
            while let Some(number) = numbers.get(next.fetch_add(1, Ordering::Relaxed)) {
                play(&mut part, *number);
                if self.stopped() {
                    break;
                }
            }
            part
        };
        std::thread::scope(|scope| {
            let running: Vec<_> = (0..self.threads.min(numbers.len())).map(|_| scope.spawn(work)).collect();
            running.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
        })
    }

    fn stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}
