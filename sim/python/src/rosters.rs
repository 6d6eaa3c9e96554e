//! The operation `check_roster`: what `tidegate plan --roster` does.

use crate::tables::Table;
use anyhow::{Result, anyhow};
use serde_json::{Value, json};
use tidegate_exchange::roster::Defaults;
use tidegate_plan::Planner;
use tidegate_plan::exchange::{read_roster, roster_day};
use tidegate_plan::solve::Options;
use tidegate_sim::floor::Setup;
use tidegate_sim::run::Crew;

pub fn check(table: &mut Table, setup: &Setup, options: &Options, crew: &dyn Crew) -> Result<Value> {
    let setup = setup.with_scenario(options.apply(setup.scenario())?)?;
    let scenario = setup.scenario();
    let mut defaults = Defaults::default();
    (defaults.offset_s, defaults.date) = roster_day(scenario);
    defaults.group = (scenario.group.len() == 1).then_some(scenario.group[0].name.clone());
    let plain = table.roster(&defaults)?;
    let roster = read_roster(scenario, table.name(), &plain.text).map_err(|mut faults| {
        faults.0.iter_mut().for_each(|fault| fault.line = plain.line_in_file(fault.line));
        anyhow!("{faults}")
    })?;
    let (scored, checks) = Planner::of(&setup, crew).score(&roster, options)?;
    let (hours, breaches) = (roster.hours(scenario.group.len()), roster.breaches(scenario, options));
    Ok(json!({ "scored": scored, "checks": checks, "hours": hours, "breaches": breaches, "people": roster.people.len() }))
}
