//! Stops a thread at an arbitrary instruction, and sees whether another can still finish its work. The router's tests include it.
//!
//! A timer's signal interrupts the victim, whose handler then waits for a socket. A stop inside the allocator does not count.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::io::{Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::Duration;

thread_local! {
    static IS_ALLOCATING: Cell<bool> = const { Cell::new(false) };
    static HAS_FIRED: AtomicBool = const { AtomicBool::new(false) };
    /// The victim's end of the socket.
    static SOCKET: Cell<i32> = const { Cell::new(-1) };
}

struct Marked;

#[global_allocator]
static ALLOCATOR: Marked = Marked;

fn marked<R>(work: impl FnOnce() -> R) -> R {
    IS_ALLOCATING.set(true);
    std::sync::atomic::compiler_fence(Ordering::SeqCst);
    let result = work();
    std::sync::atomic::compiler_fence(Ordering::SeqCst);
    IS_ALLOCATING.set(false);
    result
}

// SAFETY: every call is passed on to the system's allocator unchanged.
unsafe impl GlobalAlloc for Marked {
    /// # Safety
    /// As for the trait.
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is passed on.
        marked(|| unsafe { System.alloc(layout) })
    }

    /// # Safety
    /// As for the trait.
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is passed on.
        marked(|| unsafe { System.alloc_zeroed(layout) })
    }

    /// # Safety
    /// As for the trait.
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller's contract is passed on.
        marked(|| unsafe { System.realloc(block, layout, size) })
    }

    /// # Safety
    /// As for the trait.
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller's contract is passed on.
        marked(|| unsafe { System.dealloc(block, layout) });
    }
}

extern "C" fn stop(_: i32) {
    if !IS_ALLOCATING.get() {
        let mut byte = 0_u8;
        // SAFETY: both calls may be made in a signal handler, and the buffer has one byte.
        unsafe {
            libc::write(SOCKET.get(), (&raw const byte).cast(), 1);
            libc::read(SOCKET.get(), (&raw mut byte).cast(), 1);
        }
    }
    HAS_FIRED.with(|flag| flag.store(true, Ordering::SeqCst));
}

/// Repeats `work` on this thread until a timer has stopped it once.
fn work_until_stopped(after_ns: i64, work: &mut impl FnMut()) {
    HAS_FIRED.with(|flag| flag.store(false, Ordering::SeqCst));
    let mut timer = std::ptr::null_mut();
    // SAFETY: these are plain C structures, for which zeroes are valid, and the timer is created before it is set.
    unsafe {
        libc::signal(libc::SIGUSR2, stop as *const () as usize);
        let mut event: libc::sigevent = std::mem::zeroed();
        event.sigev_notify = libc::SIGEV_THREAD_ID;
        event.sigev_signo = libc::SIGUSR2;
        event.sigev_notify_thread_id = libc::gettid();
        assert_eq!(libc::timer_create(libc::CLOCK_MONOTONIC, &mut event, &mut timer), 0);
        let mut when: libc::itimerspec = std::mem::zeroed();
        when.it_value.tv_nsec = after_ns;
        assert_eq!(libc::timer_settime(timer, 0, &when, std::ptr::null_mut()), 0);
    }
    while !HAS_FIRED.with(|flag| flag.load(Ordering::SeqCst)) {
        work();
    }
    // SAFETY: it was created above.
    unsafe { libc::timer_delete(timer) };
}

/// Stops a thread `stops` times while it repeats `victim`, and runs `other` each time. Returns the first stop during which that did
/// not finish within `patience`.
pub(crate) fn first_blocked(
    stops: u32,
    patience: Duration,
    mut victim: impl FnMut() + Send,
    mut other: impl FnMut() + Send,
) -> Option<u32> {
    let (mut ours, theirs) = UnixStream::pair().expect("a pair of sockets");
    let is_over = &AtomicBool::new(false);
    let (start, started) = sync_channel(1);
    let (finish, finished) = sync_channel(1);
    std::thread::scope(|scope| {
        scope.spawn(move || {
            SOCKET.set(theirs.as_raw_fd());
            // The first call sets up the thread's own state.
            victim();
            for round in (0..).take_while(|_| !is_over.load(Ordering::SeqCst)) {
                work_until_stopped(20_000 + round * 7_919 % 200_000, &mut victim);
            }
        });
        scope.spawn(move || {
            for () in started {
                other();
                let _given_up = finish.send(());
            }
        });
        let blocked = (1..=stops).find(|stop| {
            ours.read_exact(&mut [0]).expect("the victim is stopped");
            let has_finished = start.send(()).is_ok() && finished.recv_timeout(patience).is_ok();
            is_over.store(!has_finished || *stop == stops, Ordering::SeqCst);
            ours.write_all(&[0]).expect("the victim goes on");
            !has_finished
        });
        drop((start, ours));
        blocked
    })
}
