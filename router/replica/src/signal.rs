//! A wake-up for whoever waits for news: tasks of any runtime, and threads that park behind a [`Waker`].
//!
//! It counts; who waits says up to which count it has looked, so that nothing is missed between a look and a wait. It carries no
//! news itself. Waiters are woken in a fixed order, which keeps simulated runs equal.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// See the module head.
#[derive(Debug, Default)]
pub struct Signal {
    count: AtomicU64,
    /// How many calls of [`Signal::since`] have begun.
    waits: AtomicU64,
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    pollers: Vec<Waker>,
    /// By the number of their wait.
    futures: BTreeMap<u64, Waker>,
}

/// Removes its waker when it is dropped. News may not come for weeks, and a waker keeps its task's memory.
struct Wait<'a> {
    signal: &'a Signal,
    number: u64,
}

impl Wait<'_> {
    fn poll(&self, seen: u64, cx: &Context<'_>) -> Poll<()> {
        if self.signal.seen() != seen {
            return Poll::Ready(());
        }
        let _replaced = lock(&self.signal.waiting).futures.insert(self.number, cx.waker().clone());
        if self.signal.seen() == seen { Poll::Pending } else { Poll::Ready(()) }
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        let _removed = lock(&self.signal.waiting).futures.remove(&self.number);
    }
}

impl Signal {
    /// There is news.
    pub fn raise(&self) {
        self.count.fetch_add(1, Ordering::SeqCst);
        let waiting = std::mem::take(&mut *lock(&self.waiting));
        waiting.pollers.into_iter().chain(waiting.futures.into_values()).for_each(Waker::wake);
    }

    /// What has been counted so far: read it before looking.
    pub fn seen(&self) -> u64 {
        self.count.load(Ordering::SeqCst)
    }

    /// Ready when there was news since `seen`. The waker stays until the next news, so this is for long-lived callers.
    pub fn poll_since(&self, seen: u64, cx: &mut Context<'_>) -> Poll<()> {
        if self.seen() != seen {
            return Poll::Ready(());
        }
        let mut waiting = lock(&self.waiting);
        if !waiting.pollers.iter().any(|waker| waker.will_wake(cx.waker())) {
            waiting.pollers.push(cx.waker().clone());
        }
        drop(waiting);
        // News that came before the waker stood there woke nobody.
        if self.seen() == seen { Poll::Pending } else { Poll::Ready(()) }
    }

    /// Waits for news since `seen`.
    pub async fn since(&self, seen: u64) {
        let wait = Wait { signal: self, number: self.waits.fetch_add(1, Ordering::Relaxed) };
        poll_fn(|cx| wait.poll(seen, cx)).await;
    }
}

/// A lock whose holder never panics half-way: what it guards is whole.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::Signal;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::task::{Context, Poll, Wake, Waker};

    struct Wakes(AtomicU32);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }

    #[test]
    fn a_wait_that_is_given_up_leaves_no_waker_and_does_not_end_another() {
        let (signal, wakes) = (Signal::default(), Arc::new(Wakes(AtomicU32::new(0))));
        let waker = Waker::from(Arc::clone(&wakes));
        let cx = &mut Context::from_waker(&waker);
        let mut kept = Box::pin(signal.since(0));
        assert!(kept.as_mut().poll(cx).is_pending());
        for _ in 0..10 {
            let other = Arc::new(Wakes(AtomicU32::new(0)));
            assert!(
                Box::pin(signal.since(0)).as_mut().poll(&mut Context::from_waker(&Waker::from(Arc::clone(&other)))).is_pending()
            );
            assert!(Box::pin(signal.since(0)).as_mut().poll(cx).is_pending());
            assert_eq!(Arc::strong_count(&other), 1);
        }
        signal.raise();
        assert_eq!(wakes.0.load(Ordering::SeqCst), 1);
        assert!(kept.as_mut().poll(cx).is_ready());
    }

    #[test]
    fn news_between_a_look_and_a_wait_is_not_missed() {
        let signal = Signal::default();
        let cx = &mut Context::from_waker(Waker::noop());
        let seen = signal.seen();
        assert_eq!(signal.poll_since(seen, cx), Poll::Pending);
        signal.raise();
        assert_eq!(signal.poll_since(seen, cx), Poll::Ready(()));
        assert_eq!(signal.poll_since(signal.seen(), cx), Poll::Pending);
    }
}
