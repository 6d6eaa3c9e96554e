//! Threads that play replications, for every command that simulates: progress on stderr, and an end by Ctrl-C that leaves a result.
//!
//! What is played and what is made of it is the caller's. Numbers are taken in order and what is taken is played, so what is done is always
//! the first so many, whatever the number of threads.

use crate::say::Lang;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::fmt::Display;
use std::num::NonZeroU16;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tidegate_sim::run::{Crew, Part};
use tokio::signal::unix::{SignalKind, signal};

/// Progress towards a number that is known.
const COUNTED: &str = "{msg}{pos}/{len} replications, {eta} left {wide_bar}";
/// Towards one that follows from what was played.
const RECKONED: &str = "{msg}{pos} of about {len} replications, {eta} left {wide_bar}";
/// Before anything follows.
const UNKNOWN: &str = "{msg}{pos} replications; total not known yet";

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar())
}

/// Threads that play replications, each taking the next number.
pub struct Threads {
    threads: usize,
    stop: Arc<AtomicBool>,
    progress: ProgressBar,
    /// Played instead of those asked for.
    numbers: Option<Vec<u64>>,
}

impl Threads {
    /// As many as asked for, else one a processor. `replications` are expected in all; `numbers` stand for those that a run asks for.
    pub fn new(threads: Option<u16>, replications: u64, numbers: Option<Vec<u64>>) -> Self {
        let threads = threads.and_then(NonZeroU16::new).map(|threads| usize::from(threads.get()));
        let threads = threads.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from));
        let progress = ProgressBar::with_draw_target(Some(replications), ProgressDrawTarget::stderr());
        progress.set_style(style(COUNTED));
        let stop = Arc::new(AtomicBool::new(false));
        if let Err(error) = listen(&stop) {
            eprintln!("cannot handle Ctrl-C, so it will exit without a result: {error}");
        }
        Self { threads, stop, progress, numbers }
    }

    /// How many.
    pub fn count(&self) -> usize {
        self.threads
    }

    /// Says how much is to come, and how to end it.
    pub fn announce(&self, replications: impl Display, lang: Lang) {
        let threads = self.threads;
        match lang {
            Lang::En => {
                eprintln!("{replications} replications, {threads} threads; Ctrl-C stops early and keeps the results so far")
            }
            Lang::Zh => eprintln!("重复 {replications} 次，{threads} 个线程；按 Ctrl-C 可提前结束并保留已有结果"),
        }
    }

    /// Says what is being done, and how many replications it may still take at most.
    pub fn expects(&self, doing: String, left: u64) {
        self.progress.set_message(doing);
        self.progress.set_length(self.progress.position() + left);
    }

    /// The progress is over.
    pub fn done(&self) {
        self.progress.finish_and_clear();
    }
}

/// Ctrl-C ends the run after what has begun; the second one ends the program. Heard from the return on.
fn listen(stop: &Arc<AtomicBool>) -> std::io::Result<()> {
    let stop = stop.clone();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut interrupted = {
        let _inside = runtime.enter();
        signal(SignalKind::interrupt())?
    };
    std::thread::spawn(move || {
        runtime.block_on(async {
            while interrupted.recv().await.is_some() {
                if stop.swap(true, Ordering::Relaxed) {
                    std::process::exit(130);
                }
            }
        });
    });
    Ok(())
}

impl Crew for Threads {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let numbers = self.numbers.as_deref().unwrap_or(numbers);
        let next = AtomicUsize::new(0);
        let parts = Mutex::new(Vec::new());
        std::thread::scope(|scope| {
            for _ in 0..self.threads.min(numbers.len()) {
                scope.spawn(|| {
                    let mut part = new_part();
                    // Numbers are taken in order and what is taken is played, so what is done is the first so many.
                    while let Some(number) = numbers.get(next.fetch_add(1, Ordering::Relaxed)) {
                        let before = part.rows().len();
                        play(&mut part, *number);
                        self.progress.inc((part.rows().len() - before).max(1) as u64);
                        if self.stopped() {
                            break;
                        }
                    }
                    parts.lock().unwrap_or_else(PoisonError::into_inner).push(part);
                });
            }
        });
        parts.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    fn stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    fn reckons(&self, in_all: Option<u64>) {
        self.progress.set_style(style(if in_all.is_some() { RECKONED } else { UNKNOWN }));
        if let Some(in_all) = in_all {
            self.progress.set_length(in_all);
        }
    }
}
