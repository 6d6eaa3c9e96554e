//! `tidegate restore --rehearse`: starts the restored copy cut off from everything, reports what it has, and removes it.

use crate::commands::{heard, print_json, runtime};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use serde_json::{Value, json};
use std::io::Write;
use std::path::Path;
use tidegate_server::config::Checked;
use tidegate_server::server::{Rehearsed, rehearse};

/// `summary` and `line` describe the backup, for `--json` and for people.
pub(super) fn run(dir: &Path, checked: Option<&Checked>, summary: Option<Value>, line: &str, lang: Lang) -> Result<(), Failure> {
    let tenants = runtime()?.block_on(rehearse(dir, checked));
    empty(dir).with_context(|| format!("{} cannot be removed", dir.display()))?;
    let tenants = tenants.map_err(Failure::Check)?;
    if let Some(mut summary) = summary {
        summary["rehearsed"] = json!(tenants);
        print_json(&summary)?;
    } else {
        let mut out = std::io::stdout();
        heard(writeln!(out, "{}{line}", lang.say("rehearsed: ", "已演练：")))?;
        tenants.iter().try_for_each(|tenant| heard(writeln!(out, "{}", describe(tenant, lang))))?;
        let limits = lang.say(
            "the copy is removed again; a PostgreSQL history, files in a bucket and the channels' accounts were not checked",
            "副本已删除；PostgreSQL 历史库、存储桶中的文件和渠道账号未检查",
        );
        heard(writeln!(out, "{limits}"))?;
    }
    if tenants.iter().any(|tenant| tenant.unreadable > 0) {
        return Err(Failure::check(
            "some messages cannot be decrypted: the keys are older than this backup, or do not belong to it",
        ));
    }
    Ok(())
}

fn describe(found: &Rehearsed, lang: Lang) -> String {
    let Rehearsed { tenant, agents, conversations, readable, erased, unreadable } = found;
    match lang {
        Lang::En => format!(
            "tenant {tenant}: {agents} agent(s), {conversations} conversation(s) in the log; messages: {readable} readable, {erased} erased, \
             {unreadable} unreadable"
        ),
        Lang::Zh => format!(
            "租户 {tenant}：{agents} 个坐席，日志中有 {conversations} 个会话；消息：{readable} 条可读，{erased} 条已抹除，{unreadable} 条无法读取"
        ),
    }
}

/// The directory itself stays, because it may be a mount point.
fn empty(dir: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        if !entry.file_type()?.is_dir() {
            std::fs::remove_file(entry.path())?;
        } else if entry.file_name() != "lost+found" {
            std::fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}
