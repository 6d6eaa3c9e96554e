//! Who can stand in for whom: a group for another when the policy would give it every contact that it gives the other.
//!
//! Read off the policy's own steps, so that an agent with more skills counts for one with fewer exactly where the router would use him so.

use tidegate_core::policy::WholePolicy;
use tidegate_sim::scenario::{Demand, Group, Scenario, can_serve, queues};

/// By group: those for which it can stand in.
pub(super) fn stands_in(scenario: &Scenario, policy: &WholePolicy) -> Vec<Vec<usize>> {
    let gets: Vec<Vec<bool>> = scenario.group.iter().map(|group| given(scenario, policy, group)).collect();
    let covers =
        |mine: &[bool], theirs: &[bool]| theirs.contains(&true) && mine.iter().zip(theirs).all(|(mine, theirs)| *mine || !theirs);
    let of = |(g, mine): (usize, &Vec<bool>)| {
        let helped = |h: &usize| *h != g && scenario.group[*h].units <= scenario.group[g].units && covers(mine, &gets[*h]);
        (0..gets.len()).filter(helped).collect()
    };
    gets.iter().enumerate().map(of).collect()
}

/// By demand and step of its queue: whether the group may be given it then.
fn given(scenario: &Scenario, policy: &WholePolicy, group: &Group) -> Vec<bool> {
    let of = |demand: &Demand| {
        let steps = queues(demand, policy).flat_map(|queue| (0..queue.steps.len()).map(move |step| (queue, step)));
        steps.map(|(queue, step)| can_serve(group, demand, queue, step)).collect::<Vec<_>>()
    };
    scenario.demand.iter().flat_map(of).collect()
}
