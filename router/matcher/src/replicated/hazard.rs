//! Hazard pointers (Michael, 2004) for a fixed number of threads.
//!
//! A thread names the pointer that it reads, and nobody frees a named one. A stopped thread thus keeps only what it has named,
//! where epochs would keep everything that is retired after it stopped.

use super::LogPlant;
use crate::primitive::planted::planted;
use crate::primitive::sync::{AtomicPtr, Ordering, fence};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ptr;

/// One pointer that its thread may be reading.
pub(super) struct Hazard(AtomicPtr<()>);

impl Hazard {
    pub(super) fn new() -> Self {
        Self(AtomicPtr::new(ptr::null_mut()))
    }

    /// Loads a pointer, which stays valid until this hazard is used again. It retries only if another thread changed `source`.
    pub(super) fn protect<T>(&self, source: &AtomicPtr<T>) -> *mut T {
        let mut seen = source.load(Ordering::Acquire);
        loop {
            self.set(seen);
            // Pairs with the fence in `free_unused`: either that sees this hazard, or the load sees the pointer replaced.
            fence(Ordering::SeqCst);
            let current = source.load(Ordering::Acquire);
            if current == seen || planted(LogPlant::HazardNoRecheck) {
                return seen;
            }
            seen = current;
        }
    }

    /// Names a pointer that is not published yet, or none.
    pub(super) fn set<T>(&self, pointer: *mut T) {
        self.0.store(pointer.cast(), Ordering::Release);
    }
}

/// Boxes that one thread has unlinked, and that others may still be reading.
pub(super) struct Retired<T>(Vec<*mut T>);

impl<T> Retired<T> {
    pub(super) const fn new() -> Self {
        Self(Vec::new())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Takes over a box, or ignores a null pointer.
    ///
    /// # Safety
    /// The pointer came from `Box::into_raw`, and the caller has removed the only shared copy of it.
    pub(super) unsafe fn push(&mut self, pointer: *mut T) {
        if !pointer.is_null() {
            self.0.push(pointer);
        }
    }

    /// Frees those that no hazard names.
    pub(super) fn free_unused<'a>(&mut self, hazards: impl Iterator<Item = &'a Hazard>) {
        fence(Ordering::SeqCst);
        let named: Vec<_> = hazards.map(|hazard| hazard.0.load(Ordering::Acquire)).collect();
        self.0.retain(|pointer| {
            let is_named = named.contains(&pointer.cast());
            if !is_named {
                // SAFETY: it is unlinked, so no thread can protect it from now on, and none has protected it before.
                drop(unsafe { Box::from_raw(*pointer) });
            }
            is_named
        });
    }
}

impl<T> Drop for Retired<T> {
    /// The list is dropped with the log, when no thread is left.
    fn drop(&mut self) {
        self.free_unused(core::iter::empty());
    }
}
