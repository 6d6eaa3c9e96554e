//! The table of everything that a script can do. A new feature adds its rows here.

use super::failure::Checked;
use super::tenant::Tenant;
use super::world::World;
use super::{agents, calls, campaigns, customers, lifecycle, managers, resources, tasks, workforce, workplace};
use Run::{Agent, Customer, Global, Timed};

/// An action's function. It gets a free `choice`, which it reduces to one of the things that are there.
#[derive(Clone, Copy)]
pub(crate) enum Run {
    /// Takes a customer's number, and returns whether it had an effect.
    Customer(fn(&mut Tenant, u32, u32) -> Checked<bool>),
    /// The same with a seat.
    Agent(fn(&mut Tenant, u32, u32) -> Checked<bool>),
    /// The same, with the place of the tenant before it. Time passes meanwhile, as during a call.
    Timed(fn(&mut World, usize, u32, u32) -> Checked<bool>),
    /// Its choice is in minutes, if it takes time.
    Global(fn(&mut World, u32) -> Checked),
}

pub(crate) struct Action {
    pub name: &'static str,
    /// How often a generated script has it.
    pub weight: u32,
    pub run: Run,
}

const fn action(name: &'static str, weight: u32, run: Run) -> Action {
    Action { name, weight, run }
}

pub(crate) static ACTIONS: &[Action] = &[
    action("write", 68, Customer(customers::write)),
    action("mail_transcript", 3, Customer(workplace::mail_transcript)),
    action("invite", 1, Customer(workplace::invite)),
    action("leave", 4, Customer(customers::leave)),
    action("supplier_writes", 4, Customer(customers::supplier_writes)),
    action("bounce", 5, Customer(customers::bounce)),
    action("sign_in_to_site", 3, Customer(customers::sign_in_to_site)),
    action("hang_up_in_menu", 2, Timed(calls::hang_up_in_menu)),
    action("abandon_call", 3, Timed(calls::abandon_call)),
    action("answer_call", 5, Timed(calls::answer_call)),
    action("dial", 3, Timed(calls::dial)),
    action("run_campaign", 1, Timed(campaigns::run_campaign)),
    action("run_campaign_over_restart", 1, Timed(campaigns::run_campaign_over_restart)),
    action("accept", 4, Agent(agents::accept)),
    action("decline", 3, Agent(agents::decline)),
    action("reply", 18, Agent(agents::reply)),
    action("merge_served", 2, Agent(workplace::merge_served)),
    action("reply_in_vain", 3, Agent(agents::reply_in_vain)),
    action("reply_past_limit", 2, Agent(agents::reply_past_limit)),
    action("note", 3, Agent(agents::note)),
    action("mention", 4, Agent(workplace::mention)),
    action("reply_with_copies", 4, Agent(agents::reply_with_copies)),
    action("forward", 5, Agent(agents::forward)),
    action("start_thread", 2, Agent(agents::start_thread)),
    action("merge_threads", 3, Agent(agents::merge_threads)),
    action("end", 7, Agent(agents::end)),
    action("end_in_peak", 2, Agent(agents::end_in_peak)),
    action("close", 4, Agent(agents::close)),
    action("snooze", 10, Agent(agents::snooze)),
    action("take", 4, Agent(agents::take)),
    action("reopen", 4, Agent(agents::reopen)),
    action("pick", 4, Agent(agents::pick)),
    action("transfer", 5, Agent(agents::transfer)),
    action("request_leave", 2, Agent(workforce::request_leave)),
    action("consult", 2, Agent(agents::consult)),
    action("pause", 2, Agent(agents::pause)),
    action("away", 3, Agent(agents::away)),
    action("sign_out", 4, Agent(agents::sign_out)),
    action("decide_leave", 2, Agent(workforce::decide_leave)),
    action("finish", 3, Agent(agents::finish)),
    action("assign", 4, Agent(managers::assign)),
    action("cancel", 1, Customer(managers::cancel)),
    action("replace_agent", 2, Agent(managers::replace_agent)),
    action("change_policy", 3, Customer(managers::change_policy)),
    action("merge", 2, Customer(managers::merge)),
    action("unmerge", 2, Customer(managers::unmerge)),
    action("block", 2, Customer(managers::block)),
    action("unblock", 3, Customer(managers::unblock)),
    action("erase", 3, Customer(managers::erase)),
    action("schedule_task", 7, Customer(tasks::schedule_task)),
    action("opt_out", 2, Customer(campaigns::opt_out)),
    action("merge_attributes", 5, Agent(tasks::merge_attributes)),
    action("change_resource", 6, Customer(resources::change_resource)),
    action("replace_resource", 2, Customer(resources::replace_resource)),
    action("shorten_retention", 2, Customer(resources::shorten_retention)),
    action("change_policy_part", 4, Customer(resources::change_policy_part)),
    action("suspend", 1, Timed(lifecycle::suspend)),
    action("suspend_over_restart", 1, Timed(lifecycle::suspend_over_restart)),
    action("delete_tenant", 2, Timed(lifecycle::delete_tenant)),
    action("wait", 28, Global(World::wait)),
    action("restart", 2, Global(World::restart)),
    action("audit", 5, Global(World::audit)),
    action("catch_up", 0, Global(World::catch_up)),
    action("rest", 0, Global(World::rest)),
    action("measure", 0, Global(World::measure)),
    action("compare_sizes", 0, Global(World::compare_sizes)),
];
