//! [`SharedRouter`]: the lock-free matcher, which is a [`Router`] replicated behind a log.

use super::verbs::verbs;
use super::{Agent, Call, Contact, Error, Event, Router};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;
use tidegate_matcher::{Deterministic, Handle, share};

/// Calls in the log. A thread that is stopped for more than these costs a snapshot and a restore.
const LOG_CALLS: usize = 1 << 15;

/// One thread's handle to a router that several threads share without a lock. Get them from [`Router::share`].
///
/// **A thread that is stopped, anywhere in a call, stops no other.** Only the allocator lies outside that guarantee. The choices are
/// exactly those of one [`Router`] that is given the calls in the order of their [positions](Self::last_position).
///
/// Each handle brings a replica of the router, and every replica applies every call. So memory and processor time grow with the
/// number of handles. For throughput, put one `Router` behind a mutex.
///
/// An event goes to the handle whose call caused it, including a call of `advance_to`.
///
/// ```
/// use tidegate_core::embed::{Agent, Contact, Error, Event, Router};
///
/// let policy = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]";
/// let mut router = Router::new(policy)?;
/// router.sign_in(Agent::new(7).capacity(4))?;
/// std::thread::scope(|scope| {
///     for (id, mut handle) in (1..).zip(router.share(4)) {
///         scope.spawn(move || -> Result<(), Error> {
///             handle.submit(Contact::new(id))?;
///             while let Some(event) = handle.next_event() {
///                 if let Event::Offered { agent, contact, .. } = event {
///                     handle.accept(agent, contact)?;
///                 }
///             }
///             Ok(())
///         });
///     }
/// });
/// # Ok::<(), Error>(())
/// ```
pub struct SharedRouter {
    handle: Handle<Replica>,
    events: VecDeque<Event>,
    last_position: Option<u64>,
}

struct Replica(Router);

impl Deterministic for Replica {
    type Call = Call;
    type Answer = (Result<(), Error>, Vec<Event>);
    type Checkpoint = Vec<u8>;

    fn apply(&mut self, call: &Call) -> Self::Answer {
        (self.0.perform(call), self.0.events.drain(..).collect())
    }

    fn checkpoint(&self) -> Vec<u8> {
        self.0.snapshot()
    }

    fn restore(snapshot: &Vec<u8>) -> Self {
        let mut router = Router::restore(snapshot).expect("a router reads its own snapshot");
        router.events.clear();
        Self(router)
    }
}

/// As [`Router::share`], with a log of so many calls, which is a power of two.
pub fn share_with_log(mut router: Router, handles: usize, log_calls: usize) -> Vec<SharedRouter> {
    let mut unread = core::mem::take(&mut router.events);
    let snapshot = router.snapshot();
    drop(router);
    let replicas = (0..handles).map(|_| Replica::restore(&snapshot)).collect();
    let wrap = |handle| SharedRouter { handle, events: core::mem::take(&mut unread), last_position: None };
    share(replicas, log_calls).into_iter().map(wrap).collect()
}

impl Router {
    /// Turns the router into so many handles, one for each thread that will use it. The first gets the unread events.
    pub fn share(self, handles: usize) -> Vec<SharedRouter> {
        share_with_log(self, handles, LOG_CALLS)
    }
}

impl SharedRouter {
    verbs!();

    /// Does what the method of the call's name does.
    pub fn call(&mut self, call: Call) -> Result<(), Error> {
        let (position, (result, events)) = self.handle.call(call);
        self.last_position = Some(position);
        self.events.extend(events);
        result
    }

    /// The place of this handle's last call among those of all handles, from 0. Calls that failed have one too.
    pub fn last_position(&self) -> Option<u64> {
        self.last_position
    }

    /// Looks at the router after every call that has returned, for instance for [`Router::next_deadline`] or [`Router::snapshot`].
    pub fn read<R>(&mut self, look: impl FnOnce(&Router) -> R) -> R {
        self.handle.read(|replica| look(&replica.0))
    }
}

impl core::fmt::Debug for SharedRouter {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("SharedRouter").field("last_position", &self.last_position).finish_non_exhaustive()
    }
}
