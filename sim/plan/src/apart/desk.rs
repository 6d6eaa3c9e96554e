//! Who would answer whom if nobody helped out: the demands of a scenario as desks of their own.
//!
//! A demand's own agents are the groups that its queue asks for first: those who have the skills of the earliest step that
//! anybody has. Demands between which contacts are handed on stay together, because a contact that is handed on is still the same
//! one. It knows no staffing and plays nothing.

use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::{Demand, can_serve};

/// Some demands with the groups that are theirs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Desk {
    pub demands: Vec<bool>,
    pub groups: Vec<bool>,
}

impl Desk {
    /// Everything in one.
    pub(super) fn whole(setup: &Setup) -> Self {
        let scenario = setup.scenario();
        Self { demands: vec![true; scenario.demand.len()], groups: vec![true; scenario.group.len()] }
    }

    /// The desks of a scenario, each demand in one of them; those that nobody staffs, or nobody comes to, are left out.
    pub(super) fn apart(setup: &Setup) -> Vec<Self> {
        let scenario = setup.scenario();
        let mut desk_of: Vec<usize> = (0..scenario.demand.len()).collect();
        for (from, demand) in scenario.demand.iter().enumerate() {
            let to = demand.transfer.as_ref().filter(|transfer| transfer.share > 0.0);
            let Some(to) = to.and_then(|to| scenario.demand.iter().position(|other| other.name == to.to)) else { continue };
            let (old, new) = (desk_of[to], desk_of[from]);
            desk_of.iter_mut().filter(|desk| **desk == old).for_each(|desk| *desk = new);
        }
        let own: Vec<Vec<bool>> = scenario.demand.iter().map(|demand| own_groups(setup, demand)).collect();
        let desks = (0..scenario.demand.len()).map(|desk| {
            let demands: Vec<bool> = desk_of.iter().map(|of| *of == desk).collect();
            let has = |g: usize| (0..demands.len()).any(|d| demands[d] && own[d][g]);
            Self { groups: (0..scenario.group.len()).map(has).collect(), demands }
        });
        let comes =
            |desk: &Self| scenario.demand.iter().zip(&desk.demands).any(|(demand, ours)| *ours && demand.arrivals.is_some());
        desks.filter(|desk| comes(desk) && desk.groups.contains(&true)).collect()
    }
}

/// The groups that can take a demand at the earliest step at which anybody can.
fn own_groups(setup: &Setup, demand: &Demand) -> Vec<bool> {
    let groups = &setup.scenario().group;
    let queue = setup.policy().queues.iter().find(|queue| queue.name == demand.queue_name());
    let Some(queue) = queue else { return vec![false; groups.len()] };
    let at = |step: usize| groups.iter().map(|group| can_serve(group, demand, queue, step)).collect::<Vec<bool>>();
    (0..queue.steps.len()).map(at).find(|own| own.contains(&true)).unwrap_or_else(|| vec![false; groups.len()])
}
