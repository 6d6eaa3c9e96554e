//! A simulated runtime in which processes live, stop for a while, and die.
//!
//! It has one thread, virtual time and a seed. Every task belongs to a [`Life`], the one in which it was spawned.
//! A paused life's tasks are not polled until it goes on, as if the system had stopped
//! the process; a dead life's tasks are gone in the middle of whatever they did. Clocks of lives may run fast or slow.
//! It refuses to know what the tasks are for.

use crate::executor::{self, Instant, Sleep, Timeout};
use futures_util::FutureExt;
use openraft_rt::{AsyncRuntime, Instant as _, Oneshot, OneshotSender, OptionalSend};
use openraft_rt_tokio::{TokioMpsc, TokioMutex, TokioOneshot, TokioWatch};
use rand::rngs::SmallRng;
use std::cell::RefCell;
use std::fmt;
use std::future::Future;
use std::io;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

const PANICKED: &str = "the task panicked";

thread_local! {
    static NOW_LIVING: RefCell<Option<Arc<Life>>> = const { RefCell::new(None) };
}

/// One process from its start to its end.
#[derive(Debug, Default)]
pub struct Life {
    state: Mutex<State>,
    /// By how many millionths its clock is slow (its sleeps are longer), or fast below 0.
    drift_ppm: i64,
}

#[derive(Default)]
struct State {
    dead: bool,
    paused: bool,
    /// Tasks that would have run.
    due: Vec<Waker>,
    /// All tasks, to be taken away at its end: what waits for each other would stay in memory for ever.
    tasks: Vec<Weak<dyn Task>>,
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("State").field("dead", &self.dead).field("paused", &self.paused).finish_non_exhaustive()
    }
}

/// What a task runs; `None` once it, or its life, has ended.
struct Held<F>(Mutex<Option<Pin<Box<F>>>>);

trait Task: Send + Sync {
    fn end(&self);
}

impl<F: Send> Task for Held<F> {
    fn end(&self) {
        let future = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(future);
    }
}

impl Life {
    /// A process whose clock drifts by so many millionths.
    #[must_use]
    pub fn new(drift_ppm: i64) -> Arc<Self> {
        Arc::new(Self { state: Mutex::default(), drift_ppm })
    }

    /// Runs something as a part of this process: what it spawns belongs to it.
    pub fn enter<T>(self: &Arc<Self>, run: impl FnOnce() -> T) -> T {
        let _inside = Inside::new(Some(Arc::clone(self)));
        run()
    }

    /// Stops it where it stands.
    pub fn pause(&self) {
        self.lock().paused = true;
    }

    /// Lets it go on.
    pub fn go_on(&self) {
        let mut state = self.lock();
        state.paused = false;
        let due = std::mem::take(&mut state.due);
        drop(state);
        due.into_iter().for_each(Waker::wake);
    }

    /// Ends it where it stands.
    pub fn kill(self: &Arc<Self>) {
        let tasks = {
            let mut state = self.lock();
            state.dead = true;
            state.due.clear();
            std::mem::take(&mut state.tasks)
        };
        // What ends may wake others of the same life, or spawn.
        self.enter(|| tasks.iter().filter_map(Weak::upgrade).for_each(|task| task.end()));
    }

    fn adopt(&self, task: Weak<dyn Task>) {
        let mut state = self.lock();
        if state.tasks.len() == state.tasks.capacity() {
            state.tasks.retain(|task| task.strong_count() > 0);
        }
        state.tasks.push(task);
    }

    /// Whether it runs now.
    #[must_use]
    pub fn runs(&self) -> bool {
        let state = self.lock();
        !state.dead && !state.paused
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// While it is there, tasks are spawned into a life.
struct Inside(Option<Arc<Life>>);

impl Inside {
    fn new(life: Option<Arc<Life>>) -> Self {
        Self(NOW_LIVING.replace(life))
    }
}

impl Drop for Inside {
    fn drop(&mut self) {
        NOW_LIVING.set(self.0.take());
    }
}

/// A task of a life.
struct Living<F> {
    life: Option<Arc<Life>>,
    held: Arc<Held<F>>,
}

impl<F: Future> Future for Living<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        if let Some(life) = &self.life {
            let mut state = life.lock();
            if state.dead {
                return Poll::Pending;
            }
            if state.paused {
                state.due.push(cx.waker().clone());
                return Poll::Pending;
            }
        }
        let _inside = Inside::new(self.life.clone());
        let mut held = self.held.0.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut *held {
            Some(future) => future.as_mut().poll(cx),
            None => Poll::Pending,
        }
    }
}

/// The output of a task, which also runs if this is dropped.
pub struct JoinHandle<T: Send>(<TokioOneshot as Oneshot>::Receiver<Result<T, &'static str>>);

impl<T: Send> Future for JoinHandle<T> {
    type Output = Result<T, &'static str>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.poll_unpin(cx).map(|output| output.unwrap_or(Err("the run has ended")))
    }
}

/// See the module head.
#[derive(Debug)]
pub struct Rig {
    seed: u64,
}

impl Rig {
    /// A runtime whose randomness follows a seed.
    #[must_use]
    pub fn with_seed(seed: u64) -> Self {
        Self { seed }
    }

    /// Virtual nanoseconds since the start.
    #[must_use]
    pub fn nanos() -> u128 {
        Instant::START.elapsed().as_nanos()
    }
}

/// A span of a life's own clock in the world's time.
fn drifted(span: Duration) -> Duration {
    let ppm = NOW_LIVING.with_borrow(|life| life.as_ref().map_or(0, |life| life.drift_ppm));
    let nanos = span.as_nanos() as i128;
    Duration::from_nanos((nanos + nanos * i128::from(ppm) / 1_000_000).max(0) as u64)
}

impl AsyncRuntime for Rig {
    type JoinError = &'static str;
    type JoinHandle<T: OptionalSend + 'static> = JoinHandle<T>;
    type Sleep = Sleep;
    type Instant = Instant;
    type TimeoutError = &'static str;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = Timeout<T>;
    type ThreadLocalRng = SmallRng;
    type Mpsc = TokioMpsc;
    type Watch = TokioWatch;
    type Oneshot = TokioOneshot;
    type Mutex<T: OptionalSend + 'static> = TokioMutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let life = NOW_LIVING.with_borrow(Clone::clone);
        let held = Arc::new(Held(Mutex::new(Some(Box::pin(future)))));
        if let Some(life) = &life {
            let task: Weak<Held<T>> = Arc::downgrade(&held);
            life.adopt(task);
        }
        let (sender, receiver) = TokioOneshot::channel();
        executor::spawn(async move {
            let output = AssertUnwindSafe(Living { life, held }).catch_unwind().await;
            // Most tasks are detached.
            let _joined = OneshotSender::send(sender, output.map_err(|_| PANICKED));
        });
        JoinHandle(receiver)
    }

    fn sleep(span: Duration) -> Sleep {
        Sleep::until(Instant::now() + drifted(span))
    }

    fn sleep_until(at: Instant) -> Sleep {
        Self::sleep(at - Instant::now())
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(span: Duration, future: F) -> Timeout<F> {
        Timeout::new(Self::sleep(span), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(at: Instant, future: F) -> Timeout<F> {
        Timeout::new(Self::sleep_until(at), future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        *error == PANICKED
    }

    fn thread_rng() -> SmallRng {
        executor::random()
    }

    fn new(_threads: usize) -> Self {
        Self::with_seed(0)
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        executor::block_on(self.seed, future)
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = Result<T, io::Error>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        Self::spawn(async move { work() }).map(|output| output.map_err(io::Error::other))
    }
}

#[cfg(test)]
mod tests {
    use super::{Life, Rig};
    use openraft_rt::AsyncRuntime;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_runtime_passes_openrafts_suite() {
        openraft_rt::testing::Suite::<Rig>::test_all();
    }

    #[test]
    fn a_paused_life_goes_on_and_a_dead_one_does_not() {
        Rig::with_seed(1).block_on(async {
            let life = Life::new(0);
            let ticks = Arc::new(AtomicU32::new(0));
            let counted = Arc::clone(&ticks);
            life.enter(|| {
                // Spawned by a task of the life, so a part of it too.
                Rig::spawn(async move {
                    Rig::spawn(async move {
                        loop {
                            Rig::sleep(SECOND).await;
                            counted.fetch_add(1, Ordering::Relaxed);
                        }
                    });
                })
            });
            let half = SECOND / 2;
            Rig::sleep(SECOND * 3 + half).await;
            assert_eq!(ticks.load(Ordering::Relaxed), 3);
            life.pause();
            Rig::sleep(SECOND * 10).await;
            assert_eq!(ticks.load(Ordering::Relaxed), 3, "paused");
            life.go_on();
            Rig::sleep(half).await;
            assert_eq!(ticks.load(Ordering::Relaxed), 4, "it goes on where it stood");
            life.kill();
            Rig::sleep(SECOND * 10).await;
            assert_eq!(ticks.load(Ordering::Relaxed), 4, "dead");
        });
    }
}
