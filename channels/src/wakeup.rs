//! What a connection's loop waits on, made cheap to poll.
//!
//! The loop polls all its sources in every round, and most have nothing to say. A [`Signal`] is a flag with one waiter. A
//! [`Gate`] keeps a source from being polled until it has called its waker. An [`Alarm`] is a timer that rarely moves.

use futures_util::task::AtomicWaker;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker, ready};
use tidegate_model::{Millis, Timestamp};
use tokio::time::{Instant, Sleep, sleep_until};

/// Deadlines that are at least this far away are rounded up to [`GRID`].
const FAR: Millis = Millis(4_000);
/// The heartbeats and position updates of thousands of connections then share four wake-ups of the runtime a second.
const GRID: Millis = Millis(250);

/// A flag that wakes one task. Any number of raises before a wait count as one.
#[derive(Debug, Default)]
pub(crate) struct Signal {
    is_raised: AtomicBool,
    waiter: AtomicWaker,
}

impl Signal {
    pub(crate) fn raise(&self) {
        if !self.is_raised.swap(true, Ordering::AcqRel) {
            self.waiter.wake();
        }
    }

    /// Waits until the flag is raised, and lowers it. Safe to cancel.
    pub(crate) fn raised(&self) -> impl Future<Output = ()> + Send {
        poll_fn(|cx| self.poll_raised(cx))
    }

    fn poll_raised(&self, cx: &Context<'_>) -> Poll<()> {
        self.waiter.register(cx.waker());
        if self.is_raised.swap(false, Ordering::AcqRel) { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.raise();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.raise();
    }
}

/// Stands before one source, which must keep the waker that it was last polled with.
pub(crate) struct Gate(Arc<Signal>);

impl Gate {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Signal { is_raised: AtomicBool::new(true), waiter: AtomicWaker::new() }))
    }

    /// Polls `source` unless it was pending and has not woken since.
    pub(crate) fn poll<T>(&self, cx: &Context<'_>, source: impl FnOnce(&mut Context<'_>) -> Poll<T>) -> Poll<T> {
        ready!(self.0.poll_raised(cx));
        let value = ready!(source(&mut Context::from_waker(&Waker::from(Arc::clone(&self.0)))));
        self.0.is_raised.store(true, Ordering::Release);
        Poll::Ready(value)
    }
}

/// A future behind a [`Gate`]. The caller pins it, because an `async fn` would hold it twice.
pub(crate) fn gated<F: Future + Unpin>(mut future: F) -> impl Future<Output = F::Output> + Unpin {
    let gate = Gate::new();
    poll_fn(move |cx| gate.poll(cx, |cx| Pin::new(&mut future).poll(cx)))
}

/// A connection's timer, on a clock that counts from `origin`.
pub(crate) struct Alarm {
    origin: Instant,
    sleep: Pin<Box<Sleep>>,
    set_for: Timestamp,
}

impl Alarm {
    pub(crate) fn new(origin: Instant) -> Self {
        Self { origin, sleep: Box::pin(sleep_until(origin)), set_for: Timestamp(0) }
    }

    /// Resolves at `deadline`, or up to [`GRID`] later if that was far away.
    pub(crate) async fn until(&mut self, deadline: Timestamp) {
        let rounded = Timestamp(deadline.0.div_ceil(GRID.0).saturating_mul(GRID.0));
        if self.set_for != deadline && self.set_for != rounded {
            let now = Timestamp(self.origin.elapsed().as_millis() as u64);
            // A deadline that never comes is a day away: the loop looks again then.
            self.set_for = if deadline >= now + FAR { rounded.min(now + Millis(86_400_000)) } else { deadline };
            self.sleep.as_mut().reset(self.origin + std::time::Duration::from_millis(self.set_for.0));
        }
        self.sleep.as_mut().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[test]
    fn a_gate_polls_its_source_only_after_a_wake_or_a_value() {
        let task = Arc::new(Signal::default());
        let (gate, waker) = (Gate::new(), Waker::from(Arc::clone(&task)));
        let (cx, mut kept) = (Context::from_waker(&waker), None);
        let pending = gate.poll(&cx, |cx| {
            kept = Some(cx.waker().clone());
            Poll::<u8>::Pending
        });
        assert_eq!((pending, gate.poll(&cx, |_| Poll::Ready(1))), (Poll::Pending, Poll::Pending));
        assert_eq!(task.raised().now_or_never(), None);
        kept.expect("it was polled").wake();
        assert_eq!(task.raised().now_or_never(), Some(()), "the wake reaches the task");
        assert_eq!([2, 3].map(|value| gate.poll(&cx, |_| Poll::Ready(value))), [Poll::Ready(2), Poll::Ready(3)]);
    }

    #[tokio::test(start_paused = true)]
    async fn only_far_deadlines_are_rounded_and_none_comes_early() {
        let origin = Instant::now();
        let mut alarm = Alarm::new(origin);
        for (deadline, rings) in [(51, 51), (2_003, 2_003), (25_001, 25_250), (50_000, 50_000), (10, 50_000)] {
            assert_eq!(alarm.until(Timestamp::NEVER).now_or_never(), None);
            alarm.until(Timestamp(deadline)).await;
            assert_eq!(origin.elapsed().as_millis(), rings);
        }
    }
}
