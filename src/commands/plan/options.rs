//! What `plan` is told beside the scenario: its flags, a workbook's settings and shifts, and the people table.

use crate::cli::Plan;
use crate::cli::reading::TableFile;
use crate::commands::{readers, workbook};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use std::path::Path;
use tidegate_plan::roster::CONTRACT_COLUMNS;
use tidegate_plan::solve::Options;
use tidegate_plan::{PATTERN_COLUMNS, Rostering, read_people};
use tidegate_sim::scenario::{PEOPLE_MAX, Scenario};

/// What the command is told.
pub(super) struct Terms {
    pub(super) options: Options,
    /// Where a flag or a column of the people table asks for rostering by agent.
    pub(super) rostering: Option<Rostering>,
}

/// Everything but the kept shifts; a flag wins over the workbook.
pub(super) fn read(args: &Plan, scenario: &Scenario, lang: Lang) -> Result<Terms, Failure> {
    let (mut options, mut rostering) = (Options::default(), Rostering::default());
    rostering.everybody.same_start_min = args.same_start;
    rostering.everybody.days_off_together = args.days_off_together;
    rostering.everybody.max_days = args.max_days;
    rostering.counts_paid_breaks = args.paid_hours;
    rostering.zone = args.zone.as_ref().map(ToString::to_string);
    if workbook::is_one(&args.scenario) {
        let book = workbook::read(&args.scenario, lang)?;
        (options.shifts, options.max_occupancy) = (book.shifts, book.max_occupancy);
        options.fte_hours = book.fte_hours.unwrap_or(options.fte_hours);
        options.first_day = Some(book.planned.start.local_s().div_euclid(86_400));
        if let Some(sheet) = book.people_sheet.filter(|_| args.people.is_none()) {
            let file = TableFile { sheet: Some(sheet), ..TableFile::default() };
            people(&args.scenario, &file.options(), scenario, &mut options, &mut rostering, lang)?;
        }
    }
    if let Some(path) = &args.people {
        // With a roster, the explained values are the roster's.
        let has_roster = args.roster.is_some() || args.keep.is_some();
        let file = TableFile { values: if has_roster { Vec::new() } else { args.table.values.clone() }, ..args.table.clone() };
        people(path, &file.mapped(&args.people_map), scenario, &mut options, &mut rostering, lang)?;
        if options.people.is_empty() {
            let words = lang.say("no agents are listed (write one row per agent)", "没有列出坐席（每名坐席一行）");
            return Err(Failure::Input(anyhow!("{}: {words}", path.display())));
        }
    }
    options.shrinkage = args.shrinkage;
    options.min_agents = args.min_agents;
    options.max_occupancy = args.max_occupancy.or(options.max_occupancy);
    options.fte_hours = args.fte_hours.unwrap_or(options.fte_hours);
    let is_by_agent = args.by_agent || args.quick || args.keep.is_some() || rostering != Rostering::default();
    Ok(Terms { options, rostering: is_by_agent.then_some(rostering) })
}

/// Reads the people table into the options and the patterns.
fn people(
    path: &Path,
    file: &tidegate_exchange::table::Options,
    scenario: &Scenario,
    options: &mut Options,
    rostering: &mut Rostering,
    lang: Lang,
) -> Result<(), Failure> {
    let known = [&CONTRACT_COLUMNS[..], &PATTERN_COLUMNS[..]].concat();
    let rows = readers::table(path, (file, "people-map"), &known, lang, |table| {
        let mut columns = vec![Some(table.require(known[0])?)];
        for names in &known[1..] {
            columns.push(table.column(names)?);
        }
        let mut rows = Vec::new();
        while let Some(row) = table.next_row()?.filter(|_| rows.len() <= PEOPLE_MAX) {
            let cells = columns.iter().map(|column| row.text(*column).map(|text| text.unwrap_or_default().to_owned()));
            rows.push((row.line(), cells.collect::<Result<Vec<_>, _>>()?));
        }
        Ok(rows)
    })?;
    (options.people, rostering.patterns) = read_people(scenario, options, &rostering.everybody, &rows).map_err(|faults| {
        let place = file.sheet.as_ref().map_or_else(|| path.display().to_string(), |sheet| format!("{}: {sheet}", path.display()));
        Failure::Input(anyhow!(
            "{}",
            faults.to_string().lines().map(|line| format!("{place}: {line}")).collect::<Vec<_>>().join("\n")
        ))
    })?;
    Ok(())
}
