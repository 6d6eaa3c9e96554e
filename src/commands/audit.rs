//! `tidegate audit`: the chain of administrative acts, checked and shown.
//!
//! It reads the files of a data directory, of a node that runs or has stopped, and the node's secret beside them, which the
//! chain is keyed with. It writes nothing. A chain that does not hold is a failed check (exit code 1) that names file and
//! line; a directory that holds no audit is bad input (3).

use super::{heard, print_json};
use crate::cli::Audit;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use serde_json::json;
use std::io::Write;
use std::path::Path;
use tidegate_router::audit::{self, Head, Record, VerifyError};

/// Records that are read at once.
const PAGE: usize = 1_000;

pub fn run(command: &Audit, lang: Lang) -> Result<(), Failure> {
    match command {
        Audit::Verify { dir, head, json } => verify(dir, *head, *json, lang),
        Audit::Show { dir, after, json } => show(dir, *after, *json),
    }
}

fn verify(dir: &Path, noted: Option<Head>, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let path = audit_of(dir)?;
    let file = dir.join("token.key");
    let secret = std::fs::read(&file).map_err(|error| {
        Failure::Input(anyhow!("{}: {error}; verification needs the node's secret, which keys the chain", file.display()))
    })?;
    match audit::verify(&path, &tidegate_router::audit::key(&secret), noted) {
        Ok(verified) => {
            if as_json {
                let head = verified.head.to_string();
                return print_json(&json!({
                    "whole": true, "records": verified.records, "files": verified.files,
                    "without_outcome": verified.without_outcome, "head": head,
                }));
            }
            let mut out = std::io::stdout().lock();
            let (records, files, open, head) = (verified.records, verified.files, verified.without_outcome, verified.head);
            heard(match lang {
                Lang::En => {
                    writeln!(out, "intact: {records} records in {files} files, {open} actions without an outcome\nhead {head}")
                }
                Lang::Zh => writeln!(out, "完好：{files} 个文件，{records} 条记录，{open} 项操作没有结果记录\n链头 {head}"),
            })
        }
        Err(error) => {
            if as_json {
                print_json(&json!({ "whole": false, "broken": error.to_string() }))?;
            }
            match error {
                VerifyError::Broken(broken) => Err(Failure::check(format!("{}: {broken}", path.display()))),
                error => Err(Failure::Check(error.into())),
            }
        }
    }
}

fn show(dir: &Path, after: u64, as_json: bool) -> Result<(), Failure> {
    let path = audit_of(dir)?;
    let mut out = std::io::stdout().lock();
    let damaged =
        |error: String| Failure::check(format!("{}: {error}; run `tidegate audit verify` to locate the damage", path.display()));
    let (mut after, mut missing) = (after, None);
    loop {
        let page = audit::read(&path, after, PAGE).map_err(|error| damaged(error.to_string()))?;
        let from = after;
        for record in &page {
            missing = missing.or((record.n != after + 1).then_some(after + 1));
            after = record.n;
            let line = if as_json { serde_json::to_string(record).map_err(anyhow::Error::from)? } else { line(record) };
            heard(writeln!(out, "{line}"))?;
        }
        if page.len() < PAGE || after <= from {
            return missing.map_or(Ok(()), |n| Err(damaged(format!("record {n} cannot be read"))));
        }
    }
}

fn line(record: &Record) -> String {
    let details: Vec<_> = record.details.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
    let of = record.of.map_or_else(String::new, |of| format!(" of {of}"));
    let tenant = record.tenant.map_or_else(String::new, |tenant| format!(" tenant {tenant}"));
    let Record { n, at_ms, action, actor, outcome, .. } = record;
    format!("{n} {at_ms} {action} {outcome}{of} by {:?} ({}){tenant} {}", actor.name, actor.role, details.join(" "))
}

/// The audit's directory, which must be there: nothing is made by looking at it.
fn audit_of(dir: &Path) -> Result<std::path::PathBuf, Failure> {
    let path = dir.join("audit");
    if path.is_dir() {
        return Ok(path);
    }
    Err(Failure::Input(anyhow!("{} has no audit log; give a node's data directory", dir.display())))
}
