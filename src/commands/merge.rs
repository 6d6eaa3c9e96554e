//! `tidegate merge`: results of shards joined into the one that a single machine would have given.

use super::simulate::{print, read};
use crate::cli::Merge;
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use anyhow::anyhow;
use tidegate_sim::run::Outcome;

pub fn run(args: &Merge, lang: Lang) -> Result<(), Failure> {
    results::check_place(args.report.as_deref())?;
    let outcomes = args.results.iter().map(|path| Ok(results::read(path)?.outcome)).collect::<Result<Vec<_>, Failure>>()?;
    let merged = Outcome::merge(outcomes).map_err(|error| Failure::Input(anyhow!(error)))?;
    let missing: Vec<u64> = (0..merged.replications.last().map_or(0, |row| row.number))
        .filter(|number| merged.replications.binary_search_by_key(number, |row| row.number).is_err())
        .collect();
    if let Some(first) = missing.first() {
        let count = missing.len();
        match lang {
            Lang::En => eprintln!("{count} replications are missing, starting with number {first}; the result covers the rest"),
            Lang::Zh => eprintln!("缺少 {count} 次重复（从第 {first} 号起）；结果只包含其余各次"),
        }
    }
    let Some((page, scenario)) = args.report.as_deref().zip(args.scenario.as_deref()) else {
        return print(&merged, args.json, lang);
    };
    let (setup, config_sha256) = read(scenario).map_err(Failure::Input)?;
    if merged.config_sha256 != config_sha256 {
        let what = "--scenario or its policy does not match the results: config_sha256 is";
        return Err(Failure::check(format!("{what} {config_sha256}, in the results {}", merged.config_sha256)));
    }
    let written = results::write_page(page, &merged, setup.scenario(), scenario, lang);
    print(&merged, args.json, lang)?;
    written?;
    Ok(())
}
