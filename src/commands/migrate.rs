//! `tidegate history`, on a stopped node: `migrate` moves its SQLite history to the PostgreSQL database that its configuration names,
//! and `rewind` fits that database to a restored shard.

use super::{heard, print_json};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use clap::{Args, Subcommand};
use indicatif::ProgressBar;
use serde_json::{Map, Value, json};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use tidegate_history::{DIRECTORY, Database, Error, FILE, Migration, MigrationError, has_live_writer, migrate, rewind};
use tidegate_journal::RealDisk;
use tidegate_server::config::{self, Environment};

#[derive(Debug, Subcommand)]
pub(crate) enum History {
    /// Copy a stopped node's SQLite history to the empty PostgreSQL database in history.url, and verify it.
    Migrate(Arguments),
    /// After restoring one shard, delete what its tenants have in PostgreSQL from after the backup. Other shards' rows stay.
    Rewind(Arguments),
}

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Configuration file, with history.url already set.
    #[arg(short, long)]
    config: PathBuf,
    /// Data directory; overrides the configuration file.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Print a summary as JSON.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(command: &History, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    match command {
        History::Migrate(args) => run_migrate(args, environment, lang),
        History::Rewind(args) => run_rewind(args, environment, lang),
    }
}

fn run_rewind(args: &Arguments, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let checked = config::read_with(&args.config, environment).map_err(Failure::Input)?;
    let dir = args.dir.as_ref().unwrap_or(&checked.data_dir);
    let not_restored = || {
        let problem = lang.say("this directory was not restored or rebuilt", "该目录未经恢复或重建");
        Failure::Input(anyhow!("{}: {problem}", dir.display()))
    };
    let shard = dir.is_dir().then(|| checked.shard().unwrap_or_default()).ok_or_else(not_restored)?;
    let _stopped = lock(dir)?;
    if has_live_writer(&checked.history, shard) == Ok(true) {
        return Err(Failure::check("a running node still writes this history; stop it first"));
    }
    let rewound = rewind(&dir.join(DIRECTORY), &checked.history, shard).map_err(|error| match error {
        Error::Misconfigured(_) => Failure::Input(anyhow!("{error}")),
        _ => Failure::check(error),
    })?;
    let tenants: Vec<u32> = rewound.ok_or_else(not_restored)?.into_iter().map(|tenant| tenant.0).collect();
    if args.json {
        return print_json(&json!({ "shard": shard.0, "tenants": tenants }));
    }
    let line = match (tenants.len(), lang) {
        (0, _) => lang.say("nothing to rewind; start the node", "无需回退，请启动节点").to_owned(),
        (count, Lang::En) => format!("the history of {count} tenant(s) of shard {shard} now ends with the backup; start the node"),
        (count, Lang::Zh) => format!("分片 {shard} 的 {count} 个租户的历史数据已回退到备份时刻，请启动节点"),
    };
    heard(writeln!(std::io::stdout(), "{line}"))
}

fn run_migrate(args: &Arguments, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let checked = config::read_with(&args.config, environment).map_err(Failure::Input)?;
    if !matches!(checked.history.database, Some(Database::Postgres { .. })) {
        return Err(Failure::Input(anyhow!("{}: set history.url to the PostgreSQL database to migrate to", args.config.display())));
    }
    let dir = args.dir.as_ref().unwrap_or(&checked.data_dir);
    let file = dir.join(DIRECTORY).join(FILE);
    if !file.is_file() {
        return Err(Failure::Input(anyhow!(
            "{}: there is no SQLite history here; name the node's data directory with --dir",
            dir.display()
        )));
    }
    let _stopped = lock(dir)?;
    let bar = ProgressBar::no_length();
    let done = migrate(&file, &checked.history, &|rows, total| {
        bar.set_length(total);
        bar.set_position(rows);
    });
    bar.finish_and_clear();
    let done = done.map_err(|error| match error {
        MigrationError::NotEmpty(_) | MigrationError::Target(Error::Misconfigured(_)) => Failure::Input(anyhow!("{error}")),
        _ => Failure::check(error),
    })?;
    let tables = match &done {
        Migration::Copied(tables) => tables.as_slice(),
        Migration::DoneBefore => &[],
    };
    let (rows, is_repeat) = (tables.iter().map(|(_, rows)| rows).sum::<u64>(), done == Migration::DoneBefore);
    if args.json {
        let tables: Map<String, Value> = tables.iter().map(|(name, rows)| ((*name).to_owned(), json!(rows))).collect();
        return print_json(&json!({ "source": file, "already_migrated": is_repeat, "rows": rows, "tables": tables }));
    }
    let mut lines: Vec<String> = tables.iter().map(|(name, rows)| format!("{rows:>12}  {name}")).collect();
    lines.push(match (is_repeat, lang) {
        (true, _) => {
            lang.say("this history is already migrated; nothing was copied", "该历史数据已迁移，未复制任何内容").to_owned()
        }
        (false, Lang::En) => format!("{rows} rows copied and verified"),
        (false, Lang::Zh) => format!("已复制并校验 {rows} 行"),
    });
    let file = file.display();
    lines.push(match lang {
        Lang::En => format!("Start the node and check its reports. Then delete {file}*: erasure and retention no longer reach it."),
        Lang::Zh => format!("请启动节点并核对报表，然后删除 {file}*：抹除和保留期限不再作用于该文件。"),
    });
    heard(writeln!(std::io::stdout(), "{}", lines.join("\n")))
}

/// Takes the lock that a running node holds, so that none starts meanwhile either.
fn lock(dir: &Path) -> Result<RealDisk, Failure> {
    let shared = dir.join("cluster");
    RealDisk::open(if shared.is_dir() { shared.as_path() } else { dir }).map_err(|error| match error.kind() {
        ErrorKind::ResourceBusy => {
            Failure::Input(anyhow!("{}: a node or another command is using this directory; stop it first", dir.display()))
        }
        _ => Failure::Input(anyhow!("{}: {error}", dir.display())),
    })
}
