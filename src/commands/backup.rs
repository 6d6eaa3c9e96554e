//! `tidegate backup` and `tidegate restore`: a node's directory copied while it runs, and put back after a loss.
//!
//! What is copied in which order stands in [`tidegate_server::backup`]. Here: arguments, room, progress, and what is told.

use super::{heard, print_json};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_server::backup::{Holds, Manifest, Part, Place, check_keys, check_replaceable, copy, free, is_empty, needed};
use tidegate_server::internal::{BackupBucket, LaterRemovals, removals_in, restore_with_removals};
use tidegate_server::system::wall_ms;
use tidegate_sim::calibrate::DayNumber;

/// The least claim on a core: a node beside it decides first.
const NICE: i32 = 19;

/// `tidegate backup`.
#[derive(Debug, Args)]
pub struct Backup {
    /// Data directory of a running or stopped node. The backup includes everything acknowledged before it starts.
    pub data_dir: PathBuf,
    /// Destination: a new or empty directory, or s3://BUCKET/PREFIX.
    #[arg(required_unless_present = "keys")]
    pub to: Option<PathBuf>,
    /// Store the message encryption keys separately in this directory, replacing the previous copy, so that an erasure applies to
    /// every backup. Without TO, back up only the keys.
    #[arg(long, value_name = "KEYS_DIR")]
    pub keys: Option<PathBuf>,
    /// Print a summary as JSON.
    #[arg(long)]
    pub json: bool,
}

/// `tidegate restore`.
#[derive(Debug, Args)]
pub struct Restore {
    /// Backup directory, or s3://BUCKET/PREFIX.
    pub backup: PathBuf,
    /// Data directory to restore into; it must be new or empty.
    pub data_dir: PathBuf,
    /// Directory of the encryption keys, if they were backed up separately.
    #[arg(long, value_name = "KEYS_DIR")]
    pub keys: Option<PathBuf>,
    /// Restore without encryption keys; messages will be unreadable.
    #[arg(long, conflicts_with = "keys")]
    pub without_keys: bool,
    /// A later backup or data directory, whose erasures, opt-outs and removed users also apply to the restored node. Repeatable.
    #[arg(long, value_name = "DIR")]
    pub removals_from: Vec<PathBuf>,
    /// Print a summary as JSON.
    #[arg(long)]
    pub json: bool,
}

pub fn back_up(args: &Backup, lang: Lang) -> Result<(), Failure> {
    // On Linux; elsewhere it is a matter of whoever calls.
    let _as_it_was = rustix::process::setpriority_process(None, NICE);
    let data = data_directory(&args.data_dir)?;
    let holds = if args.keys.is_some() { Holds::AllButKeys } else { Holds::Everything };
    let whole = args.to.as_deref().map(|to| (to, holds, false));
    refuse_keys_in_bucket(args.keys.as_deref(), lang)?;
    let bucket = args.to.as_deref().map(open_bucket).transpose()?.flatten();
    if bucket.as_ref().map(BackupBucket::exists).transpose()? == Some(true) {
        let problem = lang.say("that prefix already holds a backup: choose a new one", "该前缀下已有备份：请换一个前缀");
        return Err(Failure::Input(anyhow!(problem)));
    }
    let mut made = Vec::new();
    // The keys last: they must open what the log holds.
    for (to, holds, may_hold) in whole.into_iter().chain(args.keys.as_deref().map(|to| (to, Holds::Keys, true))) {
        let bucket = bucket.as_ref().filter(|_| holds != Holds::Keys);
        let local = bucket.map_or_else(|| to.to_owned(), BackupBucket::directory);
        let place = Place::new(&local, data, may_hold).map_err(Failure::Input)?;
        let former = place.replaced().map_err(Failure::Input)?;
        former.as_deref().map(check_replaceable).transpose().map_err(Failure::Input)?;
        let bytes = needed(data, holds)?;
        let room = place.room(bytes, data)?;
        room.check(&local).map_err(Failure::Input)?;
        let (takes, free) = (bytes.div_ceil(1 << 20), mib(room.free));
        match lang {
            Lang::En => eprintln!("{}: about {takes} MiB needed, {free} MiB available", to.display()),
            Lang::Zh => eprintln!("{}：约需 {takes} MiB，可用 {free} MiB", to.display()),
        }
        let (bar, uploading) = (bar(bytes, lang.say("copying", "复制")), || bar(0, lang.say("uploading", "上传")));
        let copied = place.fill(|unfinished| {
            let manifest = copy(data, unfinished, holds, wall_ms(), &bar)?;
            if holds != Holds::AllButKeys {
                check_keys(unfinished, former.as_deref(), data)?;
            }
            Ok(manifest)
        });
        bar.finish_and_clear();
        let manifest = copied?;
        if let Some(bucket) = bucket {
            let bar = uploading();
            let uploaded = bucket.upload(&manifest, &bar);
            bar.finish_and_clear();
            uploaded?;
        }
        made.push((to, manifest));
    }
    if args.json {
        let told = made.iter().map(|(to, manifest)| told(to, manifest)).collect::<Vec<_>>();
        return print_json(&json!({ "backups": told }));
    }
    let mut out = std::io::stdout();
    made.iter()
        .try_for_each(|(to, manifest)| heard(writeln!(out, "{}{}", lang.say("backed up: ", "已备份："), line(to, manifest, lang))))
}

pub fn put_back(args: &Restore, lang: Lang) -> Result<(), Failure> {
    let (backup, dir) = (&args.backup, &args.data_dir);
    if !is_empty(dir).map_err(Failure::Input)? {
        return Err(Failure::Input(anyhow!("{} is not empty: move its contents away, or choose another directory", dir.display())));
    }
    refuse_keys_in_bucket(args.keys.as_deref(), lang)?;
    let bucket = open_bucket(backup)?;
    if let Some(bucket) = &bucket {
        let bar = bar(0, lang.say("downloading", "下载"));
        let downloaded = bucket.download(&bar);
        bar.finish_and_clear();
        downloaded?;
    }
    let local = bucket.as_ref().map_or_else(|| backup.clone(), BackupBucket::directory);
    let mut whole = Part::open(&local).map_err(Failure::Input)?;
    whole.with_keys = args.keys.is_none() && !args.without_keys;
    let problem = match whole.manifest.holds {
        Holds::Keys => Some("holds only keys: pass it with --keys, together with a backup of the node"),
        Holds::AllButKeys if whole.with_keys => Some(
            "has no keys because they were backed up separately: pass their directory with --keys, or use --without-keys to \
             restore with unreadable messages",
        ),
        _ => None,
    };
    if let Some(problem) = problem {
        return Err(Failure::Input(anyhow!("{} {problem}", backup.display())));
    }
    let mut parts = vec![whole];
    if let Some(keys) = &args.keys {
        let part = Part::open(keys).map_err(Failure::Input)?;
        if part.manifest.holds != Holds::Keys {
            return Err(Failure::Input(anyhow!("{} is not a key directory written by `backup --keys`", keys.display())));
        }
        parts.push(part);
    }
    let mut later = Vec::from_iter(args.keys.as_deref().and_then(removals_in));
    for copy in &args.removals_from {
        let problem = lang.say("is no backup or data directory of release 0.4 or later", "不是 0.4 或更高版本的备份或数据目录");
        later.push(removals_in(copy).ok_or_else(|| Failure::Input(anyhow!("{} {problem}", copy.display())))?);
    }
    let bytes = parts.iter().map(Part::room).sum::<u64>();
    let above = dir.ancestors().skip(1).find(|above| above.is_dir()).unwrap_or(Path::new("."));
    let free = free(if dir.is_dir() { dir.as_path() } else { above })?;
    if bytes > free {
        let (needed, free) = (bytes.div_ceil(1 << 20), mib(free));
        return Err(Failure::Input(anyhow!(
            "{} has too little space: {needed} MiB are needed and {free} MiB are free",
            dir.display()
        )));
    }
    let bar = bar(parts.iter().map(|part| 2 * part.manifest.bytes()).sum(), lang.say("checking and copying", "校验并复制"));
    let restored = restore_with_removals(&parts, &later, dir, tidegate_server::cluster::entropy()?, &bar);
    bar.finish_and_clear();
    let LaterRemovals { removals, opt_outs } = restored?;
    let manifest = &parts[0].manifest;
    if args.json {
        let mut summary = told(dir, manifest);
        summary["later_removals"] = json!(removals);
        summary["later_opt_outs"] = json!(opt_outs);
        return print_json(&summary);
    }
    let mut out = std::io::stdout();
    heard(writeln!(out, "{}{}", lang.say("restored: ", "已恢复："), line(dir, manifest, lang)))?;
    if !later.is_empty() {
        heard(match lang {
            Lang::En => {
                writeln!(out, "later opt-outs kept: {opt_outs}; erasures and removals to repeat at the first start: {removals}")
            }
            Lang::Zh => writeln!(out, "备份之后的变更：已保留 {opt_outs} 条退订，首次启动时将重新执行 {removals} 次抹除和移除"),
        })?;
    } else if parts.len() == 1 && parts[0].with_keys {
        let since = moment(manifest.began_ms);
        heard(match lang {
            Lang::En => writeln!(out, "customers erased after {since} were restored: erase them again"),
            Lang::Zh => writeln!(out, "{since} 之后抹除的客户数据已被恢复：请重新抹除"),
        })?;
    }
    Ok(())
}

fn open_bucket(place: &Path) -> Result<Option<BackupBucket>, Failure> {
    BackupBucket::open(place, &|name| std::env::var(name).ok()).map_err(Failure::Input)
}

/// An erasure relies on the old copy of the keys being overwritten, which a bucket does not promise.
fn refuse_keys_in_bucket(keys: Option<&Path>, lang: Lang) -> Result<(), Failure> {
    let problem = lang.say("--keys takes a directory, not a bucket", "--keys 只能是目录，不能是存储桶");
    if keys.is_some_and(BackupBucket::is_meant) { Err(Failure::Input(anyhow!(problem))) } else { Ok(()) }
}

/// A directory in which a node has worked.
fn data_directory(dir: &Path) -> Result<&Path, Failure> {
    let shared = dir.join("cluster");
    let log = tidegate_server::data_dir::log::log_directory(if shared.is_dir() { &shared } else { dir }).map_err(Failure::Input);
    log.map(|_| dir).map_err(|_| Failure::Input(anyhow!("{} has no log: give the node's data directory", dir.display())))
}

fn mib(bytes: u64) -> u64 {
    bytes >> 20
}

pub(super) fn bar(bytes: u64, message: &'static str) -> ProgressBar {
    let bar = ProgressBar::new(bytes);
    let style = ProgressStyle::with_template("{msg}: {bytes} of {total_bytes}, {eta} left {wide_bar}");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.set_message(message);
    bar
}

fn told(at: &Path, manifest: &Manifest) -> serde_json::Value {
    let Manifest { began_ms, holds, node, entries, files, .. } = manifest;
    json!({
        "directory": at, "began_ms": began_ms, "holds": holds, "node": node, "entries": entries, "files": files.len(),
        "bytes": manifest.bytes(), "release": manifest.release,
    })
}

fn line(at: &Path, manifest: &Manifest, lang: Lang) -> String {
    let (files, bytes, moment) = (manifest.files.len(), manifest.bytes().div_ceil(1 << 20), moment(manifest.began_ms));
    let entries = manifest.entries.map(|span| match lang {
        Lang::En => format!(", entries {} to {}", span.first, span.last),
        Lang::Zh => format!("，日志条目 {} 至 {}", span.first, span.last),
    });
    let entries = entries.unwrap_or_default();
    match lang {
        Lang::En => format!("{}, as of {moment}{entries}, {files} files, {bytes} MiB, Tidegate {}", at.display(), manifest.release),
        Lang::Zh => format!("{}，截至 {moment}{entries}，{files} 个文件，{bytes} MiB，Tidegate {}", at.display(), manifest.release),
    }
}

/// Minutes of the calendar, in UTC.
fn moment(ms: u64) -> String {
    let minutes = ms / 60_000;
    let day = DayNumber(i64::try_from(minutes / 1_440).unwrap_or(i64::MAX));
    format!("{} {:02}:{:02} UTC", day.date(), minutes / 60 % 24, minutes % 60)
}
