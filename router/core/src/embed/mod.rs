//! Routing inside your own program: [`Router`] takes agents and contacts under your ids, and returns [`Event`]s.
//!
//! It drives a [`Tenant`], so it decides as a node does. It has no thread, clock or storage: you pass the time to
//! [`Router::advance_to`], and equal calls give equal events. [`SharedRouter`] shares one between threads without a lock.

pub(crate) mod call;
pub(crate) mod events;
#[cfg(target_has_atomic = "64")]
pub(crate) mod shared;
mod types;
mod verbs;

pub use call::Call;
pub use call::{EMBEDDED_ACCOUNT, Found, embedded_account, give_inputs, look_up};
pub use events::Translator;
#[cfg(target_has_atomic = "64")]
pub use shared::SharedRouter;
#[cfg(target_has_atomic = "64")]
pub use shared::share_with_log;
pub use tidegate_model::limits::Limits;
pub use tidegate_model::output::{Presence, Refusal, Rescind};
pub use tidegate_model::record::{DecisionRecord, Exit};
pub use types::{Agent, Contact, Error, Event};

use crate::{Guard, SEM_VERSION, Tenant, payload};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{LimitKind, Outcome, Output};
use tidegate_model::{Seq, TenantId, Timestamp, size};
use verbs::verbs;

/// The clock stops in the year 9999, so that every deadline can still be computed.
const TIME_MAX_MS: u128 = 253_370_764_800_000;

/// A contact router in memory. Call [`Self::next_event`] until it returns `None` after your other calls.
///
/// ```
/// use tidegate_core::embed::{Agent, Contact, Event, Router};
///
/// let policy = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]";
/// let mut router = Router::new(policy)?;
/// router.sign_in(Agent::new(7))?;
/// router.submit(Contact::new(4711))?;
/// while let Some(event) = router.next_event() {
///     if let Event::Offered { agent, contact, .. } = event {
///         router.accept(agent, contact)?;
///     }
/// }
/// router.complete(7, 4711)?;
/// # Ok::<(), tidegate_core::embed::Error>(())
/// ```
#[derive(Debug)]
pub struct Router {
    tenant: Tenant,
    events: VecDeque<Event>,
    translator: Translator,
}

impl Router {
    /// A router at time zero, from the TOML text of a policy. Its tables double when they are full, up to 262,144 agents and four
    /// million waiting contacts.
    pub fn new(policy: &str) -> Result<Self, Error> {
        let mut router = Self::with_limits(policy, Limits::SMALL)?;
        router.set_growing(true);
        Ok(router)
    }

    /// As [`Self::new`], with fixed limits such as [`Limits::LARGE`].
    pub fn with_limits(policy: &str, limits: Limits) -> Result<Self, Error> {
        limits.check().map_err(Error::Limits)?;
        let mut router = Self::around(Tenant::new(TenantId(1), limits, Guard::none()))?;
        router.set_policy(policy)?;
        router
            .apply(Input::Admin(Admin::Account { account: EMBEDDED_ACCOUNT, profile: &payload::account(&embedded_account()) }))?;
        Ok(router)
    }

    /// Continues from a [`Self::snapshot`] of this or an earlier release. Each open offer is reported again.
    pub fn restore(snapshot: &[u8]) -> Result<Self, Error> {
        Self::around(Tenant::restore(snapshot, Guard::none())?)
    }

    /// The whole state, except for unread events.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.tenant.snapshot(&mut bytes);
        bytes
    }

    /// Whether a full table grows, or the call is refused. Snapshots keep the setting; those of release 0.3 and earlier have it off.
    pub fn set_growing(&mut self, is_growing: bool) {
        self.tenant.is_growing = is_growing;
    }

    verbs!();

    /// Does what the method of the call's name does.
    pub fn call(&mut self, call: Call) -> Result<(), Error> {
        self.perform(&call)
    }

    /// The router's clock, in whole milliseconds. Opening hours read it as the time since the Unix epoch.
    pub fn now(&self) -> Duration {
        Duration::from_millis(self.tenant.now().0)
    }

    /// When [`Self::advance_to`] should be called next, at the latest.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.tenant.next_deadline().map(|at| Duration::from_millis(at.0))
    }

    /// The state machine, for queries such as [`Tenant::queues`] and [`Tenant::ledger`].
    pub fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn around(tenant: Tenant) -> Result<Self, Error> {
        let (translator, offers) = Translator::starting_at(&tenant);
        let mut router = Self { tenant, events: offers.into(), translator };
        if router.tenant.version() < SEM_VERSION {
            router.apply(Input::Admin(Admin::Version(SEM_VERSION)))?;
        }
        Ok(router)
    }

    fn perform(&mut self, call: &Call) -> Result<(), Error> {
        if let Call::AdvanceTo(now) = call {
            self.run(Timestamp(now.as_millis().min(TIME_MAX_MS) as u64), Input::Tick);
        }
        let result = look_up(call, &self.tenant).and_then(|found| give_inputs(call, &found, |input| self.apply(input)));
        // Without room for offers, contacts would wait beside ready agents.
        while !self.tenant.offer_fits() && self.grow(LimitKind::Engagements) {}
        result
    }

    fn apply(&mut self, input: Input<'_>) -> Result<(), Error> {
        loop {
            match self.run(self.tenant.now(), input) {
                None => return Ok(()),
                Some(Refusal::Limit(full)) if self.grow(full) => {}
                Some(refusal) => return Err(Error::Refused(refusal)),
            }
        }
    }

    /// Returns whether the table has grown.
    fn grow(&mut self, full: LimitKind) -> bool {
        let larger = size::doubled(&self.tenant.limits, full).filter(|_| self.tenant.is_growing);
        larger.is_some_and(|limits| self.run(self.tenant.now(), Input::Admin(Admin::Limits(limits))).is_none())
    }

    /// Handles an input and all that follows from it. One call of the tenant does a bounded amount of work; ticks do the rest.
    fn run(&mut self, now: Timestamp, mut input: Input<'_>) -> Option<Refusal> {
        let mut refused = None;
        loop {
            self.tenant.handle(now, Seq(self.tenant.seq.0 + 1), input);
            while let Some(output) = self.tenant.poll_output() {
                if let Output::Reply { outcome: Outcome::Refused(refusal), .. } = output {
                    refused = Some(refusal);
                } else if let Some(event) = self.translator.translate(&output) {
                    self.events.push_back(event);
                }
            }
            if self.tenant.next_deadline().is_none_or(|at| at > self.tenant.now()) {
                return refused;
            }
            input = Input::Tick;
        }
    }
}
