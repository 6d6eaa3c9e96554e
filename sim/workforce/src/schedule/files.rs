//! The commands that solve and simulate a week, and the files that they read.
//!
//! The files for solving are stored, because people, leave and rules change afterwards. Those for simulating are made on request.

use super::scenario::Model;
use super::types::Schedule;
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::File;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_handler::{Change, Stored};
use tidegate_plan::solve::Options;
use tidegate_plan::{Rostering, rostering_flags, write_people, write_shifts};

const SCENARIO: &str = "scenario.toml";
const PEOPLE: &str = "people.csv";
const KEPT: &str = "kept.csv";
const WEEK: &str = "week.toml";
const AGENTS: &str = "agents.csv";
const ROSTER: &str = "roster.csv";

/// The files that a week was solved from, by name.
#[derive(Serialize, Deserialize)]
struct Inputs(BTreeMap<String, String>);

impl Stored for Inputs {
    const KIND: &'static str = "schedule-inputs";
    /// Solving once more drops the oldest.
    const COUNT_MAX: usize = 8;
}

/// Notes in a draft the command that solved it, and returns the changes that store its files.
pub(super) fn keep_inputs(
    cx: &Context,
    model: &Model<'_>,
    (options, rules): (&Options, &Rostering),
    draft: &mut Schedule,
) -> Result<Vec<Change>> {
    let scenario = &model.scenario;
    let mut args = arguments(SCENARIO, options, rules);
    let mut files = BTreeMap::from([(SCENARIO.to_owned(), model.scenario.to_toml().map_err(Error::internal)?)]);
    if !options.people.is_empty() {
        args.extend(["--people", PEOPLE].map(String::from));
        files.insert(PEOPLE.to_owned(), write_people(scenario, &options.people, rules));
    }
    if !rules.kept.is_empty() {
        args.extend(["--keep", KEPT].map(String::from));
        files.insert(KEPT.to_owned(), write_shifts(scenario, &rules.kept).map_err(Error::internal)?);
    }
    (draft.solved_with, draft.inputs) = (args, format!("{:012}", cx.store.next_id(Inputs::KIND)?));
    let mut changes = vec![Change::put(&draft.inputs, 0, &Inputs(files))?];
    for old in cx.store.keys::<Inputs>()?.iter().rev().skip(Inputs::COUNT_MAX - 1) {
        changes.extend(drop_inputs(cx, old)?);
    }
    Ok(changes)
}

/// The change that deletes stored files, if they are still there.
pub(super) fn drop_inputs(cx: &Context, key: &str) -> Result<Option<Change>> {
    Ok(cx.store.bytes(Inputs::KIND, key)?.map(|record| Change::delete::<Inputs>(key, record.revision)))
}

pub(super) fn drop_all_inputs(cx: &Context) -> Result<Vec<Change>> {
    cx.store.keys::<Inputs>()?.iter().filter_map(|key| drop_inputs(cx, key).transpose()).collect()
}

/// The command that solved a week, while its files are kept.
pub(super) fn solving(cx: &Context, schedule: &Schedule) -> Result<Option<Command>> {
    Ok(cx.store.keys::<Inputs>()?.contains(&schedule.inputs).then(|| command(&schedule.solved_with, schedule)))
}

/// The command that simulates a week as it is now.
pub(super) fn simulating(schedule: &Schedule) -> Result<Command> {
    let (options, rules) = Model::week(schedule)?.rules();
    let mut args = arguments(WEEK, &options, &rules);
    args.extend(["--people", AGENTS, "--roster", ROSTER, "--quick"].map(String::from));
    Ok(command(&args, schedule))
}

fn arguments(scenario: &str, options: &Options, rules: &Rostering) -> Vec<String> {
    let occupancy = options.max_occupancy.into_iter().flat_map(|cap| ["--max-occupancy".to_owned(), cap.to_string()]);
    ["plan", scenario].map(String::from).into_iter().chain(rostering_flags(rules)).chain(occupancy).collect()
}

fn command(args: &[String], schedule: &Schedule) -> Command {
    let (week, query) = (schedule.week, if schedule.is_draft { "" } else { "?version=published" });
    let names =
        [SCENARIO, PEOPLE, KEPT, WEEK, AGENTS, ROSTER].into_iter().filter(|name| args.iter().any(|arg| arg.as_str() == *name));
    names.fold(Command::new(args), |command, name| command.file(name, format!("schedules/{week}/files/{name}{query}")))
}

/// One of the commands' files.
pub(super) fn file(cx: &Context, schedule: &Schedule, name: &str) -> Result<File> {
    let text = if [WEEK, AGENTS, ROSTER].contains(&name) {
        let mut model = Model::week(schedule)?;
        model.for_simulation()?;
        match name {
            WEEK => model.scenario.to_toml().map_err(Error::internal)?,
            ROSTER => write_shifts(&model.scenario, &model.assignments(&schedule.worked())).map_err(Error::internal)?,
            _ => {
                let (options, rules) = model.rules();
                write_people(&model.scenario, &options.people, &rules)
            }
        }
    } else {
        let mut inputs = cx.store.require::<Inputs>(&schedule.inputs)?;
        inputs.value.0.remove(name).ok_or_else(|| Error::not_found(text!("There is no such file.", "没有这个文件。")))?
    };
    Ok(if name.ends_with(".toml") { File::toml(name, text) } else { File::csv(name, text) })
}
