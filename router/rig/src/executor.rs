//! A deterministic executor on one thread, whose time jumps to the next timer when no task can run.
//!
//! Tasks that one poll wakes run in the order of their numbers. So a run does not depend on the order of the wakes, which tokio's
//! watch channel draws at random.

use rand::SeedableRng;
use rand::rngs::SmallRng;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

thread_local! {
    static EXECUTOR: RefCell<Option<Executor>> = const { RefCell::new(None) };
}

/// The number of the future that [`block_on`] drives.
const MAIN: u64 = 0;

struct Executor {
    now: Instant,
    /// The number of the latest task or timer.
    latest: u64,
    tasks: BTreeMap<u64, Task>,
    timers: BTreeMap<(Instant, u64), Waker>,
    woken: Woken,
    random: SmallRng,
}

struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    waker: Waker,
}

type Woken = Arc<Mutex<BTreeSet<u64>>>;

struct TaskWaker {
    task: u64,
    woken: Woken,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.woken.lock().unwrap_or_else(PoisonError::into_inner).insert(self.task);
    }
}

impl Executor {
    fn next_number(&mut self) -> u64 {
        self.latest += 1;
        self.latest
    }

    /// The waker of a new task, which is due at once.
    fn start(&self, task: u64) -> Waker {
        let waker = Waker::from(Arc::new(TaskWaker { task, woken: Arc::clone(&self.woken) }));
        waker.wake_by_ref();
        waker
    }

    fn take_woken(&self) -> BTreeSet<u64> {
        std::mem::take(&mut self.woken.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Moves the time to the next timer, and returns whom it wakes.
    fn advance(&mut self) -> Waker {
        let ((deadline, _), waker) = self.timers.pop_first().expect("deadlock: every task waits, and no timer is set");
        self.now = self.now.max(deadline);
        waker
    }
}

fn with<T>(work: impl FnOnce(&mut Executor) -> T) -> T {
    EXECUTOR.with_borrow_mut(|executor| work(executor.as_mut().expect("only code inside `block_on` has a simulated runtime")))
}

/// Ends a run, also on a panic.
struct Run;

impl Drop for Run {
    fn drop(&mut self) {
        // A task may read the time or spawn another while it is dropped.
        while let Some(task) = with(|executor| executor.tasks.pop_first()) {
            drop(task);
        }
        drop(EXECUTOR.take());
    }
}

/// Runs `future` and whatever it spawns, until `future` ends.
pub(crate) fn block_on<T>(seed: u64, future: impl Future<Output = T>) -> T {
    let executor = Executor {
        now: Instant::START,
        latest: MAIN,
        tasks: BTreeMap::new(),
        timers: BTreeMap::new(),
        woken: Woken::default(),
        random: SmallRng::seed_from_u64(seed),
    };
    let waker = executor.start(MAIN);
    assert!(EXECUTOR.replace(Some(executor)).is_none(), "this thread already runs a simulation");
    let _run = Run;
    let mut future = pin!(future);
    let mut due = VecDeque::new();
    loop {
        for task in with(|executor| executor.take_woken()) {
            if !due.contains(&task) {
                due.push_back(task);
            }
        }
        match due.pop_front() {
            None => with(Executor::advance).wake(),
            Some(MAIN) => {
                if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                    return output;
                }
            }
            Some(task) => poll(task),
        }
    }
}

fn poll(number: u64) {
    let Some(mut task) = with(|executor| executor.tasks.remove(&number)) else { return };
    if task.future.as_mut().poll(&mut Context::from_waker(&task.waker)).is_pending() {
        with(|executor| executor.tasks.insert(number, task));
    }
}

pub(crate) fn spawn(future: impl Future<Output = ()> + 'static) {
    with(|executor| {
        let number = executor.next_number();
        let task = Task { future: Box::pin(future), waker: executor.start(number) };
        executor.tasks.insert(number, task);
    });
}

/// A generator that follows from the run's seed.
pub(crate) fn random() -> SmallRng {
    with(|executor| SmallRng::from_rng(&mut executor.random))
}

/// A point in virtual time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(Duration);

impl Instant {
    /// When a run begins. Callers may compute earlier times.
    pub(crate) const START: Self = Self(Duration::from_hours(24 * 365));
}

impl openraft_rt::Instant for Instant {
    fn now() -> Self {
        with(|executor| executor.now)
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

/// A future that is ready at a point in virtual time.
#[derive(Debug)]
pub struct Sleep {
    timer: (Instant, u64),
}

impl Sleep {
    pub(crate) fn until(deadline: Instant) -> Self {
        Self { timer: (deadline, with(Executor::next_number)) }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        with(|executor| {
            if self.timer.0 <= executor.now {
                return Poll::Ready(());
            }
            executor.timers.insert(self.timer, context.waker().clone());
            Poll::Pending
        })
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        EXECUTOR.with_borrow_mut(|executor| executor.as_mut().map(|executor| executor.timers.remove(&self.timer)));
    }
}

/// A future with a deadline.
pub struct Timeout<F> {
    future: Pin<Box<F>>,
    deadline: Sleep,
}

impl<F> Timeout<F> {
    pub(crate) fn new(deadline: Sleep, future: F) -> Self {
        Self { future: Box::pin(future), deadline }
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, &'static str>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.future.as_mut().poll(context) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => Pin::new(&mut self.deadline).poll(context).map(|()| Err("timed out")),
        }
    }
}
