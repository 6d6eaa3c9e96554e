//! Lets a follower's proposer decide a committed batch itself while the deciding thread sleeps.
//!
//! That proposer has nothing else to do, and waking a second thread costs more than a small batch. A leader's proposer never decides,
//! because its next batch and its answers at the commit must not wait.

use super::apply::Apply;
use super::batch::Committed;
use super::leader_term::Step;
use crate::primitive::Mutex;

/// Holds the deciding thread's state while that thread sleeps.
#[derive(Default)]
pub(crate) struct IdleApply(Mutex<Option<Box<Apply>>>);

impl IdleApply {
    /// Lends the state during `sleep`. Returns `None` after a panic of the borrower, which may have left a batch half decided.
    pub(crate) fn lend(&self, apply: Box<Apply>, sleep: impl FnOnce()) -> Option<Box<Apply>> {
        *self.0.lock().ok()? = Some(apply);
        sleep();
        self.0.lock().ok()?.take()
    }

    /// Decides a batch on the calling thread, or returns it for the ring. Only the ring's producer may call this.
    pub(crate) fn offer(&self, batch: Committed) -> Option<Committed> {
        let Ok(mut lent) = self.0.try_lock() else { return Some(batch) };
        let Some(apply) = lent.as_mut().filter(|apply| apply.takes_directly(&batch)) else { return Some(batch) };
        apply.step(Step::Batch(batch));
        None
    }
}
