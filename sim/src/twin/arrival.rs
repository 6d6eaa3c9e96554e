//! What a tenant brought along from another log, told to a witness as if it had been entered here.
//!
//! Witnesses learn policy, accounts, roster and presence from entries, and an imported tenant has those in the log that it came from. No
//! machine is given any of this. Contacts that began there stay without a beginning.

use super::Witness;
use tidegate_core::{Tenant, payload};
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input, SeatAct, SeatInput};
use tidegate_model::output::{Output, Presence, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Requirement};
use tidegate_model::{CommandId, QueueName, ReasonName, SkillName};

/// `arrival` is the entry by which `machine` has just come. O(seats × skills).
pub(super) fn retell(machine: &Tenant, arrival: &Entry<'_>, witness: &mut dyn Witness) {
    let Some((policy, hash)) = machine.policy().zip(machine.policy_hash()) else { return };
    let mut tell = |input: Input<'_>, output: Option<Output>| {
        let entry = Entry { input, ..*arrival };
        witness.entry(&entry);
        output.into_iter().for_each(|output| witness.output(&entry, &output));
    };
    tell(
        Input::Admin(Admin::Policy { hash, plan: &policy.encode(policy.required_version()) }),
        Some(Output::PolicyActive { hash, steps_remapped: 0 }),
    );
    for plan in &policy.peak_plans {
        if let Some(until) = machine.peak_plan_until(&plan.name).filter(|until| *until > arrival.at) {
            tell(Input::Admin(Admin::PeakPlan { name: ReasonName::of(&plan.name), lasts: until.since(arrival.at) }), None);
        }
    }
    for view in machine.accounts() {
        let queue = policy.queues.iter().map(|queue| &queue.name).find(|name| QueueName::of(name) == view.queue);
        let profile = AccountProfile {
            weight: view.weight,
            queue: queue.cloned().unwrap_or_default(),
            answerable_for: view.answerable_for,
            answers: view.answers,
            ..AccountProfile::new("", view.delivery)
        };
        tell(Input::Admin(Admin::Account { account: view.account, profile: &payload::account(&profile) }), None);
    }
    for agent in machine.agents() {
        // A machine has skills by their hashes: one that its policy does not name cannot be named, and is asked for by nobody.
        let named = |(skill, level)| {
            Some(Requirement { skill: policy.skills.iter().find(|name| SkillName::of(name) == skill)?.clone(), level })
        };
        let skills = agent.skills.into_iter().filter_map(named).collect();
        let profile = AgentProfile { name: agent.name, skills, units: agent.units, cost_ms: agent.cost_ms };
        tell(Input::Admin(Admin::Agent { seat: agent.seat, profile: &payload::agent(&profile) }), None);
    }
    for view in machine.seats().into_iter().filter(|view| view.presence != Presence::SignedOut) {
        let (seat, act) = (view.seat, if view.linked { SeatAct::LinkUp } else { SeatAct::LinkDown });
        let notice = SeatNotice::Presence { presence: view.presence };
        tell(Input::Seat(SeatInput { seat, command: CommandId::NONE, act }), Some(Output::Seat { seat, notice }));
    }
}
