//! Results as files: the JSON of `simulate --json`, the page of `simulate --report`, which holds the same and can be verified like it, and
//! the pages of plans and comparisons. A page takes its place when it is whole: what stood there before stays until then.
//!
//! Nothing is drawn or judged here: `tidegate-report` writes pages and takes results back out of them.

use crate::beside::Beside;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::path::Path;
use tidegate_report::{Language, ReadSimulation, SimulationPage, is_page, read_simulation};
use tidegate_sim::run::Outcome;
use tidegate_sim::scenario::Scenario;

/// A result that was read, and the page that it stood in, if any.
pub struct Known {
    /// The result.
    pub outcome: Outcome,
    page: Option<(ReadSimulation, String)>,
}

/// Reads a result, from JSON or from a page.
pub fn read(path: &Path) -> Result<Known, Failure> {
    let shown = path.display();
    let bad = |error: anyhow::Error| {
        Failure::Input(
            error.context(format!("{shown}: give a result of `tidegate simulate --json` or an HTML report from `--report`")),
        )
    };
    let text = std::fs::read_to_string(path).map_err(|error| bad(error.into()))?;
    if !is_page(&text) {
        return Ok(Known { outcome: Outcome::read(&text).map_err(|error| bad(error.into()))?, page: None });
    }
    let read = read_simulation(&text).map_err(|error| bad(error.into()))?;
    Ok(Known { outcome: read.outcome.clone(), page: Some((read, text)) })
}

impl Known {
    /// Compares with what the same scenario gives now: the digest, and of a page every byte.
    pub fn verify(&self, played: &Outcome, scenario: &Scenario) -> Result<(), Failure> {
        let known = &self.outcome;
        if known.digest != played.digest {
            return Err(Failure::check(format!("digest {} does not match the report's {}", played.digest, known.digest)));
        }
        if known.campaign_runs.replications != played.campaign_runs.replications {
            return Err(Failure::check("the campaigns' results do not match the report's"));
        }
        eprintln!("verified: {} replications reproduce digest {}", played.replications.len(), played.digest);
        let Some((read, text)) = &self.page else { return Ok(()) };
        let again = SimulationPage { outcome: played, scenario, file: &read.file, language: read.language }.to_html();
        if again == *text {
            eprintln!("verified: the report matches them byte for byte");
        } else if read.version == tidegate_report::page::PAGE_VERSION {
            return Err(Failure::check("the report does not match its replications: do not trust its text and charts"));
        } else {
            eprintln!(
                "the report was written by version {}: its replications are verified, but not its text and charts",
                read.version
            );
        }
        Ok(())
    }
}

/// Refuses a page's place in which nothing can be written, before hours of simulation and not after them.
pub fn check_place(page: Option<&Path>) -> Result<(), Failure> {
    let Some(page) = page else { return Ok(()) };
    let directory = page.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if directory.is_dir() && !page.is_dir() {
        return Ok(());
    }
    Err(Failure::Input(anyhow!("--report: {} cannot be written: choose a file in an existing directory", page.display())))
}

/// The language of a page.
pub fn language(lang: Lang) -> Language {
    match lang {
        Lang::En => Language::English,
        Lang::Zh => Language::Chinese,
    }
}

/// Writes the page of a simulation's result.
pub fn write_page(page: &Path, outcome: &Outcome, scenario: &Scenario, file: &Path, lang: Lang) -> Result<(), Failure> {
    let name = file.file_name().unwrap_or(file.as_os_str()).to_string_lossy();
    put(page, &SimulationPage { outcome, scenario, file: &name, language: language(lang) }.to_html())
}

/// Writes a page, whole or not at all.
pub fn put(page: &Path, html: &str) -> Result<(), Failure> {
    let written =
        |path: &Path| std::fs::write(path, html).with_context(|| format!("--report: {} cannot be written", page.display()));
    if page.exists() && !page.is_file() {
        // A pipe or a device has no place to take.
        written(page)?;
    } else {
        let beside = Beside::new(page)?;
        written(beside.part())?;
        beside.take_place()?;
    }
    eprintln!("report: {}", page.display());
    Ok(())
}
