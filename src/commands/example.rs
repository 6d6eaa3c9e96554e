//! `tidegate example`: the scenarios of `examples/scenarios`, built into the binary.

use super::{heard, print_json};
use crate::failure::Failure;
use crate::l10n::Catalog;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};

/// `tidegate example`.
#[derive(Debug, Args)]
pub struct Example {
    /// Name of the example to print, or `list` to list them all.
    #[arg(default_value = LIST)]
    name: String,
    /// Write the scenario into this directory instead, together with any policies or roster that go with it.
    #[arg(long, value_name = "DIR", requires = "name")]
    out: Option<PathBuf>,
    /// Print the list as JSON.
    #[arg(long, conflicts_with = "out")]
    json: bool,
}

const LIST: &str = "list";

/// A built-in scenario. It runs without any other file.
struct Scenario {
    name: &'static str,
    about: &'static str,
    text: &'static str,
    /// Files to try with it: path under `--out`, and content.
    companions: &'static [(&'static str, &'static str)],
}

macro_rules! example {
    ($name:literal, $about:literal $(, $to:literal = $from:literal)*) => {
        Scenario {
            name: $name,
            about: $about,
            text: include_str!(concat!("../../examples/scenarios/", $name, ".toml")),
            companions: &[$(($to, include_str!(concat!("../../examples/", $from)))),*],
        }
    };
}

/// In the order listed: the simplest first.
const SCENARIOS: &[Scenario] = &[
    example!("steady", "One queue with twelve agents and a constant arrival rate; the simplest start"),
    example!("two-desks", "Sales and service with cross-trained agents; try `plan` on it"),
    example!(
        "shifts",
        "Two queues with three shift types and breaks; try `plan` on it",
        "shifts-roster.csv" = "scenarios/shifts-roster.csv"
    ),
    example!(
        "double-11",
        "A Double-11 midnight peak: 8x traffic, AI first, redials and an AI outage",
        "policies/double-11.toml" = "policies/double-11.toml",
        "policies/double-11-shared.toml" = "policies/double-11-shared.toml",
        "policies/double-11-refunds-first.toml" = "policies/double-11-refunds-first.toml"
    ),
    example!("reminders", "A predictive campaign beside an inbound queue"),
    example!("night", "A night shift with two shift changes"),
    example!("overseas", "Chat in three languages with an 8-second response target"),
    example!("elders", "Older callers go straight to an agent; others meet an AI agent first"),
    example!("three-tiers", "A bank with three tiers: AI only, AI with an agent, agent only"),
    example!("finance-software", "Software support with three escalation levels"),
    example!("hotline", "A government hotline whose calls create tickets with deadlines"),
    example!("postal", "A postal service: AI first, then local branches with overflow"),
    example!(
        "bank-week",
        "One week of a bank's call centre, fitted to its 1999 records",
        "policies/bank-help-early.toml" = "policies/bank-help-early.toml"
    ),
    example!("bank-year", "A typical week of the same bank, fitted to a year of records"),
    example!("mmc", "Reference model: one queue without abandonment (Erlang C)"),
    example!("mmcab", "Reference model: one queue with abandonment (Erlang A)"),
    example!("n-model", "Reference model: two contact types, one shared agent group"),
    example!("w-model", "Reference model: three contact types, two agent groups"),
    example!("simple-msk", "Reference model: multi-skill routing with time-varying rates"),
    example!("blend", "Reference model: inbound calls blended with a dialler"),
];

pub fn run(args: &Example, lang: Lang) -> Result<(), Failure> {
    if args.name == LIST && args.out.is_none() {
        return list(args.json, lang);
    }
    let Some(scenario) = SCENARIOS.iter().find(|scenario| scenario.name == args.name) else {
        let names: Vec<&str> = SCENARIOS.iter().map(|scenario| scenario.name).collect();
        return Err(Failure::Input(anyhow!("example: {}", tidegate_server::suggest::unknown(&args.name, &names))));
    };
    match &args.out {
        Some(dir) => write_files(scenario, dir),
        None if args.json => Err(Failure::Input(anyhow!("--json applies only to `example list`"))),
        None => heard(std::io::stdout().write_all(scenario.text.as_bytes())),
    }
}

fn list(as_json: bool, lang: Lang) -> Result<(), Failure> {
    if as_json {
        let examples: Vec<_> = SCENARIOS.iter().map(|scenario| json!({ "name": scenario.name, "about": scenario.about })).collect();
        return print_json(&json!({ "examples": examples }));
    }
    let chinese = (lang == Lang::Zh).then(Catalog::help);
    for Scenario { name, about, .. } in SCENARIOS {
        let translated = chinese.as_ref().and_then(|catalog| catalog.text("examples", Some(name)));
        heard(writeln!(std::io::stdout(), "{name:<17} {}", translated.as_deref().unwrap_or(about)))?;
    }
    eprintln!("\n{} tidegate example steady > steady.toml && tidegate simulate steady.toml", lang.say("Try:", "试一试："));
    Ok(())
}

/// Writes nothing if that would overwrite a file with different content.
fn write_files(scenario: &Scenario, dir: &Path) -> Result<(), Failure> {
    let mut files = vec![(dir.join(format!("{}.toml", scenario.name)), scenario.text)];
    files.extend(scenario.companions.iter().map(|(path, text)| (dir.join(path), *text)));
    let differs = |path: &Path, text: &str| path.exists() && !std::fs::read(path).is_ok_and(|old| old == text.as_bytes());
    if let Some((path, _)) = files.iter().find(|(path, text)| differs(path, text)) {
        return Err(Failure::Input(anyhow!("{} already exists; move it away, or choose another directory", path.display())));
    }
    for (path, text) in &files {
        let written = std::fs::create_dir_all(path.parent().unwrap_or(dir)).and_then(|()| std::fs::write(path, text));
        written.with_context(|| format!("{} cannot be written", path.display())).map_err(Failure::Input)?;
    }
    files.iter().try_for_each(|(path, _)| heard(writeln!(std::io::stdout(), "{}", path.display())))
}
