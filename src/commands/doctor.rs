//! `tidegate doctor`: checks a configuration against this machine and its services, and prints what to do.

use super::{print_json, runtime};
use crate::failure::Failure;
use crate::l10n;
use crate::say::Lang;
use clap::Args;
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;
use tidegate_server::config::{self, Environment};
use tidegate_server::{Finding, Verdict, diagnose};

#[derive(Debug, Args)]
pub(crate) struct Doctor {
    /// Configuration file.
    #[arg(short, long)]
    config: PathBuf,
    /// Address to listen on, as HOST:PORT; overrides the configuration.
    #[arg(long, value_parser = config::address)]
    listen: Option<String>,
    /// Data directory; overrides the configuration.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Time limit for all checks together. An unfinished check fails.
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    timeout: u64,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: Doctor, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let mut checked = config::read_with(&args.config, environment).map_err(Failure::Input)?;
    checked.listen = args.listen.unwrap_or(checked.listen);
    checked.data_dir = args.dir.unwrap_or(checked.data_dir);
    let runtime = runtime()?;
    let findings = runtime.block_on(diagnose(checked, Duration::from_secs(args.timeout)));
    // A plain drop would wait for a check that hangs.
    runtime.shutdown_background();
    let is_ok = findings.iter().all(|finding| finding.status != Verdict::Failed);
    if args.json {
        print_json(&json!({ "ok": is_ok, "findings": findings }))?;
    } else {
        print(&findings, lang);
    }
    if is_ok { Ok(()) } else { Err(Failure::check("at least one check failed")) }
}

fn print(findings: &[Finding], lang: Lang) {
    // In one call, because each call loads the translations.
    let texts = findings.iter().flat_map(|finding| [finding.detail.as_str(), finding.remedy.as_deref().unwrap_or("")]);
    let texts = l10n::errors(&texts.collect::<Vec<_>>().join("\n"), lang);
    for (finding, [detail, remedy]) in findings.iter().zip(texts.split('\n').collect::<Vec<_>>().as_chunks().0) {
        println!("{} {}: {detail}", label(finding.status, lang), format!("{} {}", finding.check, finding.subject).trim_end());
        if !remedy.is_empty() {
            println!("{:12}→ {remedy}", "");
        }
    }
    let totals = [Verdict::Ok, Verdict::Warning, Verdict::Failed, Verdict::NotChecked].map(|status| {
        let count = findings.iter().filter(|finding| finding.status == status).count();
        format!("{}{}{count}", label(status, lang).trim_end().to_lowercase(), lang.say(": ", "："))
    });
    println!("\n{}", totals.join(lang.say(", ", "，")));
}

/// Eleven columns wide.
fn label(status: Verdict, lang: Lang) -> &'static str {
    match status {
        Verdict::Ok => lang.say("ok         ", "正常       "),
        Verdict::Warning => lang.say("WARNING    ", "警告       "),
        Verdict::Failed => lang.say("FAILED     ", "失败       "),
        Verdict::NotChecked => lang.say("not checked", "未检查     "),
    }
}
