//! `tidegate answers compare`: the answers that a changed FAQ or model gains, loses and changes.

mod messages;
mod report;

use crate::cli::AnswersCompare;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{anyhow, bail};
use report::Report;
use std::io::Write as _;
use std::path::Path;
use tidegate_ai_agents::{Comparison, Setup};
use tidegate_model::TenantId;
use tidegate_server::ai::read_faq;
use tidegate_server::config::{Environment, read_with};

pub(super) fn run(args: &AnswersCompare, lang: Lang) -> Result<(), Failure> {
    let mut tenant = args.tenant.map(TenantId);
    let mut setup = |path: &Path| read_setup(path, args.ai.as_deref(), &mut tenant).map_err(Failure::Input);
    let comparison = Comparison::new(setup(&args.before)?, setup(&args.after)?, args.send_to_models);
    let mut comparison = comparison.map_err(|cause| Failure::Input(anyhow!("{cause}; add --send-to-models to agree")))?;
    let (messages, missed) = messages::read(args, tenant, lang)?;
    if messages.is_empty() {
        return Err(Failure::Input(anyhow!("there are no messages to compare")));
    }
    if args.max_wrong.is_some() && messages.iter().all(|message| message.expected.is_none()) {
        return Err(Failure::Input(anyhow!("--max-wrong needs --questions with the column expected")));
    }
    let (runtime, mut report) = (super::runtime()?, Report::new(messages.len()));
    runtime.block_on(comparison.prepare()).map_err(Failure::check)?;
    let progress = indicatif::ProgressBar::new(messages.len() as u64);
    let asked = messages.into_iter().try_for_each(|message| {
        progress.inc(1);
        let row = runtime.block_on(comparison.compare(&message.case));
        row.map(|row| report.add(message, row))
    });
    progress.finish_and_clear();
    (report.totals, report.error) = (comparison.totals(), asked.err());
    if args.json {
        super::print_json(&serde_json::json!(report))?;
    } else {
        super::heard(writeln!(std::io::stdout(), "{}", report.text(lang)))?;
    }
    check(&report, args)?;
    missed.map_or(Ok(()), |missed| missed.whole())
}

/// A configuration also settles the tenant, so that no other tenant's messages reach its models.
fn read_setup(path: &Path, name: Option<&str>, tenant: &mut Option<TenantId>) -> anyhow::Result<Setup> {
    let document = std::fs::read_to_string(path).ok().and_then(|text| text.parse::<toml_edit::DocumentMut>().ok());
    if !document.is_some_and(|document| document.contains_key("tenant")) {
        return Ok(Setup::of_faq(read_faq(path)?.0));
    }
    let checked = read_with(path, &Environment::default())?;
    let mut agents = checked.ai.clone();
    agents.retain(|ai| tenant.is_none_or(|tenant| ai.tenant == tenant) && name.is_none_or(|name| ai.profile.name == name));
    let Some(agent) = agents.pop() else { bail!("{}: no AI agent matches; check --tenant and --ai", path.display()) };
    if !agents.is_empty() {
        bail!("{}: there are several AI agents; choose one with --tenant and --ai", path.display());
    }
    let library = checked.library(*tenant.insert(agent.tenant));
    let setup = Setup::of_agent(agent, Vec::new(), library, tidegate_ai_agents::BuiltInModel::of(&checked.data_dir));
    Ok(tidegate_server::config::with_actions_of(setup, &checked))
}

fn check(report: &Report, args: &AnswersCompare) -> Result<(), Failure> {
    let limits = [
        ("--max-failed", Some(args.max_failed), report.totals.failed),
        ("--max-lost", args.max_lost, report.totals.lost),
        ("--max-changed", args.max_changed, report.totals.changed),
        ("--max-wrong", args.max_wrong, report.wrong_after()),
    ];
    let passed = limits.into_iter().filter_map(|(flag, limit, count)| {
        limit.filter(|limit| count > *limit).map(|limit| format!("{flag}: {count} is more than the allowed {limit}"))
    });
    let problems: Vec<_> = report.error.iter().cloned().chain(passed).collect();
    if problems.is_empty() { Ok(()) } else { Err(Failure::check(problems.join("; "))) }
}
