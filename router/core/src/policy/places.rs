//! Where each name of a policy stands in its list, so that compiling and routing never search a list.

use super::WholePolicy;
use alloc::collections::BTreeMap;
use alloc::string::String;
use tidegate_model::name::symbol;

/// Positions by the symbol of the name.
#[derive(Clone, Debug)]
pub(super) struct Places {
    pub(super) queues: BTreeMap<u64, u16>,
    /// Of the queue that replaces an earlier policy's.
    pub(super) heirs: BTreeMap<u64, u16>,
    pub(super) classes: BTreeMap<u64, u16>,
    pub(super) hours: BTreeMap<u64, u16>,
    pub(super) skills: BTreeMap<u64, u16>,
}

impl Places {
    /// Of a policy whose names are known to be unique.
    pub(super) fn of(policy: &WholePolicy) -> Self {
        let place = |(at, name): (usize, &String)| (symbol(name), at as u16);
        let queues = || policy.queues.iter().enumerate();
        Self {
            queues: queues().map(|(at, queue)| place((at, &queue.name))).collect(),
            heirs: queues().flat_map(|(at, queue)| queue.replaces.iter().map(move |name| place((at, name)))).collect(),
            classes: policy.classes.iter().map(|class| &class.name).enumerate().map(place).collect(),
            skills: policy.skills.iter().enumerate().map(place).collect(),
            hours: policy.hours.iter().map(|hours| &hours.name).enumerate().map(place).collect(),
        }
    }
}
