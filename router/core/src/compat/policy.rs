//! The released [`Policy`] as an adapter of [`WholePolicy`].
//!
//! `Policy` says a random selection with a reserved level weight, and a queue's [`QueueRouting`] with a reserved entry of
//! `Queue::replaces`. It has no place for options or peak plans.

use crate::policy::plan::Plan;
use crate::policy::text::parse_with_desk;
use crate::policy::{FileFaults, Options, PeakPlan, PolicyFault, QueueRouting, QueueSelection, StepRouting, WholePolicy};
use crate::{Distributor, Tenant};
use alloc::boxed::Box;
use alloc::vec::Vec;
use tidegate_matcher::market::MarketLimits;
use tidegate_model::Timestamp;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{Desk, Policy, Queue};

/// Begins the entry and names its format: postcard, one character per byte, padded with zeros. The entry is longer than any name,
/// so the first release refuses the policy.
const MARK: &str = "\0routing1:";

fn is_entry(name: &str) -> bool {
    name.len() > NAME_BYTES_MAX && name.starts_with(MARK)
}

impl QueueRouting {
    /// The settings that a released [`Queue`] carries. For a queue of [`WholePolicy::base`], use [`WholePolicy::routing`].
    pub fn of(queue: &Queue) -> Self {
        Self::read(queue).unwrap_or_default()
    }

    /// Whether a released [`Queue`] carries any.
    pub fn is_set(queue: &Queue) -> bool {
        queue.replaces.iter().any(|name| is_entry(name))
    }

    fn read(queue: &Queue) -> Option<Self> {
        let entry = queue.replaces.iter().find(|name| is_entry(name))?;
        let bytes: Option<Vec<u8>> = entry[MARK.len()..].chars().map(|c| u8::try_from(c).ok()).collect();
        postcard::from_bytes(&bytes?).ok()
    }

    /// Makes a released [`Queue`] carry them.
    pub fn store(mut self, queue: &mut Queue) {
        queue.replaces.retain(|name| !is_entry(name));
        self.steps.retain(|_, step| *step != StepRouting::default());
        if self != Self::default() {
            let mut bytes = crate::payload::appended(Vec::from(MARK), &self);
            bytes.resize(bytes.len().max(NAME_BYTES_MAX + 1), 0);
            queue.replaces.push(bytes.into_iter().map(char::from).collect());
        }
    }
}

/// Takes over all that a [`Policy`] carries. The options are the defaults, and there are no peak plans.
impl From<Policy> for WholePolicy {
    fn from(policy: Policy) -> Self {
        let mut whole = Self::with_base(policy);
        if whole.base.is_random() {
            whole.set_selection(QueueSelection::Random);
        }
        for queue in &mut whole.base.queues {
            // An unreadable entry stays, and fails the check as a name that is too long.
            if let Some(routing) = QueueRouting::read(queue) {
                queue.replaces.retain(|name| !is_entry(name));
                whole.routing.insert(queue.name.clone(), routing);
            }
        }
        whole
    }
}

impl WholePolicy {
    /// The policy for a function that takes a [`Policy`]. It lacks the options, the peak plans and `async`.
    pub fn to_released(&self) -> Policy {
        let mut policy = self.base.clone();
        if self.is_random {
            policy.select_at_random();
        }
        for queue in &mut policy.queues {
            if let Some(routing) = self.routing.get(&queue.name) {
                routing.clone().store(queue);
            }
        }
        policy
    }
}

/// The copy that [`Tenant::policy`] lends, where it differs from the base.
#[derive(Clone, Debug)]
pub(crate) struct ReleasedPolicy(Option<Box<Policy>>);

impl From<&WholePolicy> for ReleasedPolicy {
    fn from(policy: &WholePolicy) -> Self {
        Self((policy.is_random || !policy.routing.is_empty()).then(|| Box::new(policy.to_released())))
    }
}

impl Plan {
    pub(crate) fn released_policy(&self) -> &Policy {
        self.released.0.as_deref().unwrap_or(&self.policy.base)
    }
}

impl Tenant {
    /// The active policy, without its options and peak plans. See [`Self::whole_policy`].
    pub fn policy(&self) -> Option<&Policy> {
        self.plan.as_deref().map(Plan::released_policy)
    }
}

impl Distributor {
    /// An empty distributor under this policy, with default options and no peak plans. See [`Self::with_policy`].
    ///
    /// # Errors
    /// The policy's first fault.
    pub fn new(limits: MarketLimits, policy: Policy) -> Result<Self, PolicyFault> {
        Self::with_policy(limits, policy.into(), Timestamp(0))
    }
}

/// Checks a [`Policy`] as [`WholePolicy::check`] does.
///
/// # Errors
/// The first [`PolicyFault`], with its field.
pub fn check(policy: &Policy) -> Result<(), PolicyFault> {
    WholePolicy::from(policy.clone()).check()
}

/// As [`WholePolicy::parse`], which new code should use: this function checks the options and the peak plans but drops them.
///
/// # Errors
/// Every fault found, with line, column, field and remedy.
pub fn parse(file: &str, text: &str) -> Result<Policy, FileFaults> {
    parse_whole(file, text).map(|(policy, _)| policy)
}

/// As [`parse`], with what the `[desk]` table says, defaults filled in.
///
/// # Errors
/// As [`parse`].
pub fn parse_whole(file: &str, text: &str) -> Result<(Policy, Desk), FileFaults> {
    parse_with_desk(file, text).map(|(policy, desk)| (policy.to_released(), desk))
}

/// As [`parse`], with the options.
///
/// # Errors
/// As [`parse`].
pub fn parse_with_options(file: &str, text: &str) -> Result<(Policy, Options), FileFaults> {
    parse_with_peak_plans(file, text).map(|(policy, options, _)| (policy, options))
}

/// As [`parse_with_options`], with the peak plans.
///
/// # Errors
/// As [`parse`].
pub fn parse_with_peak_plans(file: &str, text: &str) -> Result<(Policy, Options, Vec<PeakPlan>), FileFaults> {
    WholePolicy::parse(file, text).map(|policy| (policy.to_released(), policy.options, policy.peak_plans))
}
