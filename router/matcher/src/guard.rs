//! The poison guard: runs a `plan` step so that a panic in it becomes an answer instead of the end of the process.
//!
//! A step of `plan` decides on state that it only reads; when it panics the state is untouched, the caller records the
//! input as poisoned and goes on, and every replica does the same. This module supplies the catching and the silence: a
//! panic that was caught is not printed by the default hook (a poisoned input at 100,000 inputs a second must not become
//! 100,000 backtraces), all other panics are printed as before. It refuses to know what a plan is.
//!
//! Call [`catch_plan`]; on `false` ask [`last_panic`] for the text. The text is for the operator's log only: it names
//! source lines, so it must never enter a decision or a digest.
//!
//! Limits: a panic while another one unwinds, a stack overflow, an out-of-memory abort and a program built with
//! `panic = "abort"` end the process; no guard can change that.
//!
//! ```
//! use tidegate_matcher::{catch_plan, last_panic};
//! let mut planned = None;
//! assert!(catch_plan(&mut || planned = Some(7)));
//! assert!(!catch_plan(&mut || panic!("no such lane")));
//! assert!(last_panic().expect("a text is kept").starts_with("no such lane"));
//! ```

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString};
use core::any::Any;
use core::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

std::thread_local! {
    /// How many guards this thread stands in; the hook stays silent while it is above zero.
    static DEPTH: Cell<u32> = const { Cell::new(0) };
    /// The text of the last panic caught on this thread; cleared when a guard is entered.
    static LAST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// The hook is installed once for the process and chains to the one that it found.
static HOOK: Once = Once::new();

/// Runs `f`; true when it returned, false when it panicked.
///
/// A panic inside is caught, its text kept for [`last_panic`], and the panic hook stays silent for it. Panics of other
/// threads, and of this thread outside a guard, reach the hook that stood before. Guards nest. The caller answers for
/// the state that `f` can reach: hand it state that it cannot tear (a shared reference and a scratch that is cleared
/// before use). About 5 ns when nothing panics, 3 µs when something does; nothing is allocated unless it panics.
///
/// If other code replaces the process's panic hook later, the silence ends but the catching and the text remain (then
/// without the place).
pub fn catch_plan(f: &mut dyn FnMut()) -> bool {
    HOOK.call_once(install);
    LAST.with_borrow_mut(|last| {
        if last.is_some() {
            *last = None;
        }
    });
    let depth = Depth::enter();
    let outcome = panic::catch_unwind(AssertUnwindSafe(f));
    drop(depth);
    match outcome {
        Ok(()) => true,
        Err(payload) => {
            // A hook that was replaced, or a panic that was resumed without the hook, leaves the text to us.
            LAST.with_borrow_mut(|last| {
                last.get_or_insert_with(|| text(&*payload).to_string());
            });
            discard(payload);
            false
        }
    }
}

/// The text of the panic that the last [`catch_plan`] of this thread caught, with its place (`text, at file:line`);
/// `None` when that run completed or when there was none.
pub fn last_panic() -> Option<String> {
    LAST.with_borrow(Option::clone)
}

/// Counts this thread into a guard, and out of it again on every path.
struct Depth;

impl Depth {
    fn enter() -> Self {
        DEPTH.set(DEPTH.get() + 1);
        Self
    }
}

impl Drop for Depth {
    fn drop(&mut self) {
        DEPTH.set(DEPTH.get() - 1);
    }
}

fn install() {
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        // A thread whose locals are already gone stands in no guard.
        if DEPTH.try_with(Cell::get).unwrap_or(0) == 0 {
            before(info);
            return;
        }
        let place = info.location().map_or_else(String::new, |at| format!(", at {}:{}", at.file(), at.line()));
        let said = format!("{}{place}", text(info.payload()));
        LAST.with_borrow_mut(|last| *last = Some(said));
    }));
}

fn text(payload: &(dyn Any + Send)) -> &str {
    if let Some(text) = payload.downcast_ref::<&'static str>() {
        text
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text
    } else {
        "a panic whose payload is not text"
    }
}

/// Drops a payload; one that panics while it is dropped is leaked rather than let out of the guard.
fn discard(payload: Box<dyn Any + Send>) {
    let depth = Depth::enter();
    let outcome = panic::catch_unwind(AssertUnwindSafe(move || drop(payload)));
    drop(depth);
    if let Err(second) = outcome {
        core::mem::forget(second);
    }
}

#[cfg(test)]
mod tests {
    use super::{catch_plan, last_panic};
    use std::panic::panic_any;
    use std::string::{String, ToString};
    use std::vec::Vec;

    #[test]
    fn a_run_that_returns_is_true_and_clears_the_text() {
        assert!(!catch_plan(&mut || panic!("first")));
        assert!(last_panic().is_some());
        let mut ran = 0;
        assert!(catch_plan(&mut || ran += 1));
        assert_eq!(ran, 1);
        assert_eq!(last_panic(), None);
    }

    #[test]
    fn the_text_names_the_reason_and_the_place() {
        let lane = 7;
        assert!(!catch_plan(&mut || panic!("lane {lane} has no head")));
        let said = last_panic().expect("a caught panic leaves its text");
        assert!(said.starts_with("lane 7 has no head, at "), "{said}");
        assert!(said.contains("guard.rs:"), "{said}");
        assert!(!catch_plan(&mut || {
            let empty: &[u8] = &[];
            std::hint::black_box(empty)[std::hint::black_box(3)].to_string();
        }));
        assert!(last_panic().expect("text").contains("index out of bounds"));
    }

    #[test]
    fn odd_payloads_are_caught_too() {
        struct Bites;
        impl Drop for Bites {
            fn drop(&mut self) {
                panic!("dropped");
            }
        }
        assert!(!catch_plan(&mut || panic_any(17_u64)));
        assert!(last_panic().expect("text").contains("not text"));
        assert!(!catch_plan(&mut || panic_any(Bites)));
        assert!(!catch_plan(&mut || std::panic::resume_unwind(std::boxed::Box::new("resumed"))));
        assert_eq!(last_panic().as_deref(), Some("resumed"));
    }

    #[test]
    fn guards_nest() {
        let mut inner = true;
        let mut inner_text = None;
        let outer = catch_plan(&mut || {
            inner = catch_plan(&mut || panic!("inner"));
            inner_text = last_panic();
            panic!("outer");
        });
        assert!(!outer && !inner);
        assert!(inner_text.expect("text").starts_with("inner"));
        assert!(last_panic().expect("text").starts_with("outer"));
    }

    #[test]
    fn threads_keep_their_own_text() {
        let handles: Vec<_> = (0..4)
            .map(|n| {
                std::thread::spawn(move || {
                    for round in 0..50 {
                        assert!(!catch_plan(&mut || panic!("thread {n} round {round}")));
                        let said: String = last_panic().expect("text");
                        assert!(said.starts_with(&std::format!("thread {n} round {round},")), "{said}");
                    }
                })
            })
            .collect();
        for handle in handles {
            handle.join().expect("a guarded thread ends well");
        }
    }
}
