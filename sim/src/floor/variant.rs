//! Starts a replication in the variant of [`Floor`] that suits its scenario and policy.

use super::outcome::Replication;
use super::play::{Floor, Happened};
use super::setup::{DemandSetup, GroupSetup, Setup};
use crate::report::Tally;
use tidegate_core::Distributor;
use tidegate_core::distributor::Direct;
use tidegate_model::Timestamp;

impl Setup {
    pub(super) fn play<'s>(
        &'s self,
        seed: u64,
        number: u64,
        antithetic: bool,
        tallies: &'s mut [Tally],
        observer: Option<&'s mut dyn FnMut(Happened)>,
    ) -> Replication {
        let mut distributor = self.distributor();
        if self.is_plain() && Direct(&mut distributor).suits_policy() {
            Floor::<true>::new(self, distributor, seed, number, antithetic, tallies, observer).run()
        } else {
            Floor::<false>::new(self, distributor, seed, number, antithetic, tallies, observer).run()
        }
    }

    pub(super) fn distributor(&self) -> Distributor {
        let policy = super::hours::on_run_clock(&self.policy, &self.scenario);
        let mut distributor =
            Distributor::with_policy(self.limits, policy, Timestamp(0)).expect("the policy was checked when it was read");
        self.queues_of_pools().for_each(|queue| distributor.set_staffed_elsewhere(queue));
        distributor
    }

    /// Whether the scenario uses nothing that a `PLAIN` [`Floor`] leaves out.
    fn is_plain(&self) -> bool {
        let is_plain_demand =
            |demand: &DemandSetup| demand.trunks.is_none() && demand.callback.is_none() && demand.preferred.is_empty();
        let is_plain_group =
            |group: &GroupSetup| group.accept.is_none() && group.steps_away.is_none() && group.hidden_idle.is_none();
        !self.has_turns
            && self.campaigns.is_empty()
            && self.scenario.pauses.is_none()
            && self.demands.iter().all(is_plain_demand)
            && self.groups.iter().all(is_plain_group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::parse;

    const POLICY: &str = "
        name = 'two queues'
        default_queue = 'sales'
        default_class = 'all'
        skills = ['sales']
        class = [{ name = 'all' }, { name = 'gold', head_start = '30s' }]
        [[queue]]
        name = 'sales'
        overdue_after = '40s'
        length_max = 6
        step = [{ name = 'own', requires = { sales = 1 }, lasts = '20s' }, { name = 'anyone' }]
        [[queue]]
        name = 'help'
        gives_up_after = '90s'";
    const SCENARIO: &str = "
        name = 'a busy day'
        length = '8h'
        policy = 'policy.toml'
        channel = [{ name = 'chat', slow_down = [1.0, 1.3] }]
        [[demand]]
        name = 'sales'
        class = 'gold'
        arrivals = { rate = '3/min' }
        handle = { kind = 'exponential', mean = '1min' }
        wrap_up = { kind = 'exponential', mean = '10s' }
        transfer = { share = 0.2, to = 'help' }
        [[demand]]
        name = 'help'
        channel = 'chat'
        arrivals = { rate = '4/min' }
        handle = { kind = 'exponential', mean = '1min' }
        patience = { kind = 'exponential', mean = '2min' }
        redial = { share = 0.5, after = { kind = 'exponential', mean = '1min' } }
        [[group]]
        name = 'sellers'
        skills = { sales = 1 }
        units = 2
        staffing = { grid = '2h', by_interval = [3, 5, 2, 4] }
        [[group]]
        name = 'helpers'
        staffing = { agents = 3 }";

    #[test]
    fn both_variants_report_the_same_events() {
        let policies = [
            POLICY.to_owned(),
            format!("selection = 'round-robin'{POLICY}"),
            format!("selection = 'random'{POLICY}"),
            POLICY.replace("{ name = 'anyone' }", "{ name = 'anyone', spares = 1 }"),
        ];
        for policy in policies {
            for text in [SCENARIO.to_owned(), SCENARIO.replace("class = 'gold'", "weight = 2")] {
                let scenario = parse("day.toml", &text).expect("a valid scenario");
                let setup = Setup::new(scenario, "day.toml", &text, "policy.toml", &policy).expect("a valid policy");
                assert!(setup.is_plain() && Direct(&mut setup.distributor()).suits_policy());
                assert!(events::<true>(&setup) == events::<false>(&setup), "{policy}{text}");
            }
        }
    }

    fn events<const PLAIN: bool>(setup: &Setup) -> (Replication, Vec<Happened>) {
        let mut events = Vec::new();
        let mut tallies = setup.tallies();
        let mut observer = |event| events.push(event);
        let floor = Floor::<PLAIN>::new(setup, setup.distributor(), 1, 0, false, &mut tallies, Some(&mut observer));
        (floor.run(), events)
    }
}
