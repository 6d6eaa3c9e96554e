//! Scripts: their text, their generation from a seed, and [`run`].
//!
//! Each line is `ACTION TENANT WHO CHOICE`. Every [`Step`] is valid in any state, so any part of a script is a script.

use super::actions::{ACTIONS, Action, Run};
use super::failure::{Checked, Failure};
use super::faults::Fault;
use super::ledger::Channel;
use super::site::SEATS;
use super::world::World;
use std::collections::BTreeSet;
use std::fmt;

pub(crate) const WEEK_MINUTES: u32 = 7 * 24 * 60;
pub(crate) const WAIT_MINUTES: [u32; 8] = [1, 2, 10, 45, 180, 600, 1_000, 3_000];
const CUSTOMERS: u32 = 2 * Channel::OF_CUSTOMERS.len() as u32;

#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub action: &'static Action,
    tenant: u32,
    who: u32,
    choice: u32,
}

impl fmt::Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {} {} {}", self.action.name, self.tenant, self.who, self.choice)
    }
}

impl Step {
    /// Whether it had an effect. Each step takes a second, so that no two have the same time.
    fn perform(self, world: &mut World) -> Checked<bool> {
        world.pass(1_000)?;
        let place = self.tenant as usize - 1;
        let had_effect = match self.action.run {
            Run::Global(run) => return run(world, self.choice).map(|()| true),
            // One step in four is about the customer of the first account, which may be deleted.
            Run::Customer(run) if self.choice < 18 => {
                let tenant = &mut world.tenants[place];
                run(tenant, tenant.ledger.current(self.who), self.choice)?
            }
            Run::Customer(run) | Run::Agent(run) => run(&mut world.tenants[place], self.who, self.choice)?,
            Run::Timed(run) => run(world, place, self.who, self.choice)?,
        };
        // A new policy can make a timer due at once.
        world.tenants[place].observe(self.action.name == "change_policy").map(|()| had_effect)
    }
}

/// Steps are separated by line ends or semicolons. Missing numbers are 1, 1 and 0.
pub(crate) fn parse(text: &str) -> Vec<Step> {
    let step = |line: &str| {
        let mut words = line.split_whitespace();
        let name = words.next()?;
        let action = ACTIONS.iter().find(|action| action.name == name).unwrap_or_else(|| panic!("no action is called {name}"));
        let [tenant, who, choice] =
            [1_u32, 1, 0].map(|default| words.next().map_or(default, |word| word.parse().expect("a number")));
        Some(Step { action, tenant, who, choice })
    };
    text.split(['\n', ';']).filter_map(step).collect()
}

pub(crate) fn print(script: &[Step]) -> String {
    script.iter().map(Step::to_string).collect::<Vec<_>>().join("; ")
}

/// SplitMix64, written out so that no update of a library changes a seed's script.
pub(crate) struct Random(pub u64);

impl Random {
    pub(crate) fn below(&mut self, bound: u32) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % u64::from(bound)) as u32
    }
}

/// Seven days. Half of the customers are the same for every `cohort`, and half are its own.
fn seven_days(seed: u64, cohort: u32) -> Vec<Step> {
    let urn: Vec<_> = ACTIONS.iter().flat_map(|action| std::iter::repeat_n(action, action.weight as usize)).collect();
    let (mut random, mut script, mut minutes_left) = (Random(seed), Vec::new(), WEEK_MINUTES);
    while minutes_left > 0 {
        let action = urn[random.below(urn.len() as u32) as usize];
        // One tenant is busy, and the other quiet.
        let (tenant, choice) = (1 + random.below(5) / 4, random.below(24));
        let (who, choice) = match action.run {
            Run::Agent(_) | Run::Timed(_) => (1 + random.below(SEATS), choice),
            Run::Customer(_) => {
                let number = random.below(CUSTOMERS);
                (if number < CUSTOMERS / 2 { number } else { number + cohort * CUSTOMERS / 2 }, choice)
            }
            Run::Global(_) if action.name == "audit" => (0, 0),
            Run::Global(_) => {
                let minutes = WAIT_MINUTES[choice as usize % WAIT_MINUTES.len()].min(minutes_left);
                minutes_left -= minutes;
                (0, minutes)
            }
        };
        script.push(Step { action, tenant, who, choice });
    }
    script
}

pub(crate) fn week(seed: u64) -> Vec<Step> {
    [seven_days(seed, 0), parse("audit; rest; audit")].concat()
}

/// Fifty-two weeks with new and regular customers. Every quarter has the same load, so that their sizes can be compared.
///
/// It has no restart and no deletion of a tenant, which would hide a leak.
pub(crate) fn year() -> Vec<Step> {
    let weeks =
        (0..52).flat_map(|week| [seven_days(1_000 + u64::from(week % 13), week), parse("catch_up; audit; measure")].concat());
    weeks
        .filter(|step| {
            !["restart", "suspend_over_restart", "run_campaign_over_restart", "delete_tenant"].contains(&step.action.name)
        })
        .chain(parse("compare_sizes; rest"))
        .collect()
}

/// Runs a script on a new server. Returns the actions that had an effect, or the number of steps up to a failure.
pub(crate) fn run(script: &[Step], fault: Option<Fault>) -> Result<BTreeSet<&'static str>, (usize, Failure)> {
    let (mut world, mut effective) = (World::new(fault).map_err(|failure| (0, failure))?, BTreeSet::new());
    for (count, step) in (1..).zip(script) {
        if std::env::var_os("TIDEGATE_TRACE").is_some() {
            eprintln!("step {count}: {step}");
        }
        if step.perform(&mut world).map_err(|failure| (count, failure))? {
            effective.insert(step.action.name);
        }
    }
    Ok(effective)
}
