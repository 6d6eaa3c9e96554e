//! `tidegate tune`: a policy's numbers searched for a scenario and judged with customers that the search has not seen.
//!
//! The file that comes out is the one that went in with other numbers. Figures go to stdout, progress to stderr. The search is
//! `tidegate_plan::tune`'s; here stand files and words.

use super::compare::{goal, table, write_page};
use super::crew::Threads;
use super::simulate::{Texts, config_sha256, texts};
use super::{heard, print_json};
use crate::cli::Tune;
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::io::Write;
use tidegate_core::policy::WholePolicy;
use tidegate_plan::merit::Objective;
use tidegate_plan::tune::{Change, Tuned, Tuning, changes, rewrite, tune};
use tidegate_sim::floor::Setup;

pub fn run(args: &Tune, lang: Lang) -> Result<(), Failure> {
    results::check_place(args.report.as_deref())?;
    let bad = |error: String| Failure::Input(anyhow!(error));
    let Texts { scenario, text, policy_file, policy } = texts(&args.scenario, args.policy.as_deref()).map_err(Failure::Input)?;
    let given = WholePolicy::parse(&policy_file, &policy).map_err(|errors| bad(errors.to_string()))?;
    // Faults of the scenario under its policy are told with file and line before anything is played.
    Setup::with_policy(scenario.clone(), &args.scenario.display().to_string(), &text, given.clone())
        .map_err(|error| bad(error.to_string()))?;
    let weights = args.weights.iter().map(|(named, weight)| (goal(*named), *weight));
    let by =
        Objective::weighted(weights).ok_or_else(|| bad("--weigh: every weight is 0; give at least one goal a weight".into()))?;
    let tuning = Tuning {
        by,
        seed: args.seed.unwrap_or(scenario.seed),
        replications: args.reps.into(),
        looks: args.looks as usize,
        final_replications: args.finals.into(),
        most: u64::from(args.finals) * 10,
    };
    let expected = u64::from(args.reps) * u64::from(args.looks);
    let crew = Threads::new(args.threads, expected, None);
    crew.announce(expected, lang);
    let tuned = tune(&scenario, &given, &tuning, &crew);
    crew.done();
    let tuned = tuned.map_err(|error| bad(error.to_string()))?;
    let changes = changes(&given, &tuned.policy);
    let comment = comment(args, &tuning, &changes, &config_sha256(text.as_bytes(), policy.as_bytes()));
    let written = rewrite(&policy_file, &policy, &tuned.policy, &comment).map_err(|error| bad(error.to_string()))?;
    let output = args.output.display();
    std::fs::write(&args.output, written).with_context(|| format!("{output} cannot be written"))?;
    let page = args.report.as_deref();
    let paged = page.map(|page| write_page(page, &scenario.name, &tuned.finals, &[], Some(&changes), lang)).transpose();
    if args.json {
        print_json(&json!({
            "output": args.output, "changes": changes, "looks": tuned.looks, "simple": tuned.simple, "finals": tuned.finals,
            "bound": tuned.bound,
        }))?;
        return paged.map(|_| ());
    }
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    heard(says(&scenario.name, &tuned, &changes, lang, &mut out).and_then(|()| out.flush()))?;
    eprintln!("{} {output}", lang.say("written:", "已写入："));
    paged.map(|_| ())
}

/// What stands at the top of the file.
fn comment(args: &Tune, tuning: &Tuning, changes: &[Change], config_sha256: &str) -> Vec<String> {
    let weights: Vec<String> = args
        .weights
        .iter()
        .map(|(goal, weight)| {
            let name = clap::ValueEnum::to_possible_value(goal).map(|value| value.get_name().to_owned()).unwrap_or_default();
            format!("{name}={weight}")
        })
        .collect();
    let said = if changes.is_empty() { "as it was: nothing surely better was found" } else { "numbers changed" };
    vec![
        format!("tidegate tune, {}, seed {}: {said}.", weights.join(" "), tuning.seed),
        format!("Scenario and policy {config_sha256}."),
    ]
}

fn says(title: &str, tuned: &Tuned, changes: &[Change], lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    let best =
        tuned.simple.selection.as_ref().and_then(|selection| selection.places.first()).map_or("-", |place| place.name.as_str());
    let (looks, simple) = (tuned.looks, tuned.simple.policies.len());
    match lang {
        Lang::En => writeln!(out, "{looks} policies evaluated; the best of {simple} simple policies is \"{best}\"\n")?,
        Lang::Zh => writeln!(out, "共考察 {looks} 个策略；{simple} 个简单策略中最佳为“{best}”\n")?,
    }
    table(title, &tuned.finals, &[], lang, out)?;
    if let Some(bound) = tuned.bound {
        let lost = bound.abandonment * 100.0;
        let load = bound.occupancy.map_or("-".to_owned(), |share| format!("{:.1} %", share * 100.0));
        match lang {
            Lang::En => {
                writeln!(out, "\nfluid bound, without chance or peaks: abandonment {lost:.1} %, load of the busiest group {load}")?
            }
            Lang::Zh => writeln!(out, "\n流体模型的下界（不计随机性和高峰）：放弃率 {lost:.1} %，最忙坐席组的负荷 {load}")?,
        }
    }
    if changes.is_empty() {
        return writeln!(
            out,
            "\n{}",
            lang.say("no significantly better policy was found; the policy is unchanged", "未找到显著更优的策略：策略不变")
        );
    }
    writeln!(out, "\n{}", lang.say("changed", "改动"))?;
    let or_none = |text: &str| if text.is_empty() { "-".to_owned() } else { text.to_owned() };
    changes
        .iter()
        .try_for_each(|change| writeln!(out, "  {:44} {:>12} → {}", change.field, or_none(&change.from), or_none(&change.to)))
}
