//! `tidegate forms`: checks a guided form before it goes live.

use super::{heard, print_json};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Subcommand;
use serde_json::json;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use tidegate_answers::form::{Coverage, FILE_BYTES_MAX, Finding, Form};
use tidegate_core::policy::WholePolicy;

/// `tidegate forms`.
#[derive(Debug, Subcommand)]
pub(crate) enum Forms {
    /// Walk every path through a form and list its problems by line; exit code 1 if there are any.
    Check {
        /// The form's TOML file.
        form: PathBuf,
        /// Also check its queues and classes against this policy.
        #[arg(long, value_name = "FILE")]
        policy: Option<PathBuf>,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
}

pub(super) fn run(command: &Forms, lang: Lang) -> Result<(), Failure> {
    let Forms::Check { form: path, policy, json } = command;
    let policy = policy.as_deref().map(read_policy).transpose().map_err(Failure::Input)?;
    let (findings, Coverage { paths, is_complete }) = match Form::read("form", &read_form(path).map_err(Failure::Input)?) {
        Ok(form) => (form.findings(policy.as_ref().map(WholePolicy::view)), form.coverage()),
        Err(findings) => (findings, Coverage { paths: 0, is_complete: false }),
    };
    let shown = path.display();
    if *json {
        let row = |one: &Finding| json!({ "line": one.line, "field": one.key, "problem": one.problem, "error": one.is_error });
        print_json(&json!({ "paths": paths, "all_paths": is_complete, "findings": findings.iter().map(row).collect::<Vec<_>>() }))?;
    } else {
        let mut out = std::io::stdout().lock();
        for finding in &findings {
            let level = if finding.is_error { lang.say("error", "错误") } else { lang.say("warning", "警告") };
            heard(writeln!(out, "{level}: {shown}: {finding}"))?;
        }
        heard(match (lang, is_complete) {
            _ if paths == 0 => Ok(()),
            (Lang::En, true) => writeln!(out, "walked all {paths} path(s); each ends in a rule"),
            (Lang::En, false) => writeln!(out, "walked the first {paths} paths; a rule without conditions covers the rest"),
            (Lang::Zh, true) => writeln!(out, "已检查全部 {paths} 条路径，每条都有适用的规则"),
            (Lang::Zh, false) => writeln!(out, "已检查前 {paths} 条路径，其余由不带条件的规则处理"),
        })?;
    }
    if findings.is_empty() { Ok(()) } else { Err(Failure::check(format!("{} line(s) of {shown} need attention", findings.len()))) }
}

/// Reads just enough of a large file for the check to refuse it.
fn read_form(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    read.with_context(|| format!("{} cannot be read", path.display()))?;
    Ok(bytes)
}

fn read_policy(path: &Path) -> anyhow::Result<WholePolicy> {
    let text = std::fs::read_to_string(path).with_context(|| format!("{} cannot be read", path.display()))?;
    WholePolicy::parse(&path.display().to_string(), &text).map_err(|faults| anyhow!("{faults}"))
}
