//! `tidegate backup` and `tidegate restore`: a node's directory copied while it runs, and put back after a loss.
//!
//! What is copied in which order stands in [`tidegate_server::backup`]. Here: arguments, room, progress, and what is told.

mod installation;
mod rehearsal;

use super::{heard, print_json};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use clap::{ArgGroup, Args};
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_server::BackupBucket;
use tidegate_server::backup::restore_with_removals;
use tidegate_server::backup::{Holds, Installation, LaterRemovals, Manifest, Part, Place, ShardPart, check_keys};
use tidegate_server::backup::{check_replaceable, copy, free, give_to_node, is_empty, keep_departed_keys};
use tidegate_server::backup::{keep_keys_from_before_growth, keys_from_before_growth, needed, rebuild_with_removals, removals_in};
use tidegate_server::system::wall_ms;
use tidegate_sim::calibrate::DayNumber;

/// The least claim on a core: a node beside it decides first.
const NICE: i32 = 19;

/// `tidegate backup`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("what").args(["data_dir", "keys"]).multiple(true)))]
pub struct Backup {
    /// Data directory of a running or stopped node. With --at, the destination instead.
    #[arg(required_unless_present = "at")]
    pub data_dir: Option<PathBuf>,
    /// Destination: a new or empty directory, or s3://BUCKET/PREFIX.
    #[arg(required_unless_present_any = ["keys", "at"])]
    pub to: Option<PathBuf>,
    /// Back up the whole installation through the running node at this address, as http(s)://HOST:PORT.
    #[arg(long, value_name = "URL", conflicts_with = "to", requires = "what")]
    pub at: Option<String>,
    /// A file whose first line is an administration token.
    #[arg(long, value_name = "FILE", default_value = "admin.token")]
    pub token_file: PathBuf,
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
    #[arg(required_unless_present = "tenant")]
    pub data_dir: Option<PathBuf>,
    /// Restore only this tenant, which its shard has lost, into a running installation.
    #[arg(long, value_name = "ID", requires = "at", conflicts_with_all = ["data_dir", "node", "rehearse"])]
    pub tenant: Option<u32>,
    /// Address of a running node, as http(s)://HOST:PORT.
    #[arg(long, value_name = "URL", requires = "tenant", conflicts_with = "data_dir")]
    pub at: Option<String>,
    /// A file whose first line is an administration token.
    #[arg(long, value_name = "FILE", default_value = "admin.token")]
    pub token_file: PathBuf,
    /// Only test the backup: start the copy cut off from everything, report what it has, and remove it again.
    #[arg(long)]
    pub rehearse: bool,
    /// With --rehearse, a node's configuration. A cluster's backup needs it for the secret.
    #[arg(short, long, value_name = "FILE", requires = "rehearse")]
    pub config: Option<PathBuf>,
    /// The shard to restore, if the backup is of an installation with several.
    #[arg(long, value_name = "N")]
    pub shard: Option<u32>,
    /// The node that will use the directory, if it is not the one from which `backup --at` took the shard.
    #[arg(long, value_name = "NAME")]
    pub node: Option<String>,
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
    refuse_keys_in_bucket(args.keys.as_deref(), lang)?;
    if let Some(at) = &args.at {
        return installation::back_up(args, at, lang);
    }
    let data = data_directory(args.data_dir.as_deref().unwrap_or(Path::new(".")))?;
    let holds = if args.keys.is_some() { Holds::AllButKeys } else { Holds::Everything };
    let whole = args.to.as_deref().map(|to| (to, holds, false));
    let bucket = new_in_bucket(args.to.as_deref(), lang)?;
    let is_member = data.join("cluster").is_dir();
    let mut departed = BTreeSet::new();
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
            let mut manifest = copy(data, unfinished, holds, wall_ms(), &bar)?;
            let mut has_grown = false;
            if is_member && let Some(former) = &former {
                check_keys(unfinished, None, data)?;
                has_grown = keep_keys_from_before_growth(unfinished, (former, former), &[unfinished.to_owned()], data)?;
                departed = keep_departed_keys(unfinished, &mut manifest, std::slice::from_ref(former), data)?;
            }
            if holds != Holds::AllButKeys {
                check_keys(unfinished, former.as_deref().filter(|_| !has_grown), data)?;
            }
            Ok(manifest)
        });
        bar.finish_and_clear();
        let manifest = copied?;
        if let Some(bucket) = bucket {
            let bar = uploading();
            let uploaded = bucket.upload("", &manifest, &bar);
            bar.finish_and_clear();
            uploaded?;
        }
        made.push((to, manifest));
    }
    if is_member {
        warn_of_cluster_node(made.iter().find(|(_, manifest)| manifest.holds != Holds::Keys).map(|(_, manifest)| manifest), lang);
    }
    let departed: Vec<u32> = departed.into_iter().map(|tenant| tenant.0).collect();
    for tenant in &departed {
        match lang {
            Lang::En => eprintln!(
                "warning: tenant {tenant} has left this shard. Its keys are kept for older backups, but erasures in its new shard \
                 reach them only through `backup --at` or `restore --removals-from`."
            ),
            Lang::Zh => eprintln!(
                "警告：租户 {tenant} 已迁出本分片。其密钥为较早的备份而保留，但新分片中的抹除只有通过 `backup --at` 或 \
                 `restore --removals-from` 才会作用于这些密钥。"
            ),
        }
    }
    if args.json {
        let told = made.iter().map(|(to, manifest)| told(to, manifest)).collect::<Vec<_>>();
        return print_json(&json!({ "backups": told, "may_be_behind": is_member, "departed_tenants": departed }));
    }
    let mut out = std::io::stdout();
    made.iter()
        .try_for_each(|(to, manifest)| heard(writeln!(out, "{}{}", lang.say("backed up: ", "已备份："), line(to, manifest, lang))))
}

/// What [`unpack`] has restored.
struct Unpacked {
    manifest: Manifest,
    /// If the backup is of the whole installation.
    shard: Option<ShardPart>,
    /// None if no later copy was given.
    later: Option<LaterRemovals>,
    has_own_keys: bool,
}

/// Checks a backup, and makes `dir` a data directory from it.
fn unpack(args: &Restore, dir: &Path, lang: Lang) -> Result<Unpacked, Failure> {
    let backup = &args.backup;
    if !is_empty(dir).map_err(Failure::Input)? {
        return Err(Failure::Input(anyhow!("{} is not empty: move its contents away, or choose another directory", dir.display())));
    }
    refuse_keys_in_bucket(args.keys.as_deref(), lang)?;
    let bucket = open_bucket(backup)?;
    let download = |below: &str| {
        let bar = bar(0, lang.say("downloading", "下载"));
        let downloaded = bucket.as_ref().map_or(Ok(()), |bucket| bucket.download(below, &bar));
        bar.finish_and_clear();
        downloaded
    };
    download("")?;
    let mut local = bucket.as_ref().map_or_else(|| backup.clone(), BackupBucket::directory);
    let shard = installation::choose(&local, args.shard, args.tenant, lang)?;
    if let Some(shard) = &shard {
        download(&format!("{}/", shard.name()))?;
        local.push(shard.name());
    }
    let heir = installation::heir(shard.as_ref(), args.node.as_deref(), lang)?;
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
    let is_standalone = parts[0].manifest.node.is_none();
    let before_growth = args.keys.as_deref().filter(|_| is_standalone).and_then(keys_from_before_growth);
    let keys = match &args.keys {
        Some(_) if before_growth.is_some() => {
            let warning = lang.say(
                "warning: this backup is from before the growth into a cluster, so later backups need a new --keys directory. Later \
                 erasures will not reach this one: name the new one with --removals-from whenever you restore with it",
                "警告：该备份早于扩容为集群，因此之后的备份需要新的 --keys 目录。之后的抹除不会同步到本目录：用它恢复时，请用 --removals-from 指定新目录",
            );
            eprintln!("{warning}");
            before_growth
        }
        Some(keys) => {
            let part = installation::choose(keys, shard.as_ref().map(|part| part.shard).or(args.shard), None, lang)?;
            Some(part.map_or_else(|| keys.clone(), |part| keys.join(part.name())))
        }
        None => None,
    };
    if let Some(keys) = &keys {
        let part = Part::open(keys).map_err(Failure::Input)?;
        if part.manifest.holds != Holds::Keys {
            return Err(Failure::Input(anyhow!("{} is not a key directory written by `backup --keys`", keys.display())));
        }
        warn_of_old_keys(&parts[0].manifest, &part.manifest, lang);
        parts.push(part);
    }
    // Those of all shards: a tenant's removals move with it.
    let mut later = Vec::from_iter(args.keys.iter().flat_map(|keys| parts_of(keys)).filter_map(|part| removals_in(&part)));
    later.extend(files_of_removals(&args.removals_from, lang)?);
    let bytes = parts.iter().map(Part::room).sum::<u64>();
    let above = dir.ancestors().skip(1).find(|above| above.is_dir()).unwrap_or(Path::new("."));
    let free = free(if dir.is_dir() { dir } else { above })?;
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
    let taken = restored?;
    if let Some((owner, heir)) = parts[0].manifest.node.zip(heir) {
        give_to_node(dir, tidegate_model::NodeId(owner), heir, tidegate_server::cluster::entropy()?)?;
    }
    let Part { mut manifest, with_keys, .. } = parts.swap_remove(0);
    manifest.node = heir.map(|heir| heir.0).or(manifest.node);
    Ok(Unpacked { manifest, shard, later: (!later.is_empty()).then_some(taken), has_own_keys: with_keys })
}

pub fn put_back(args: &Restore, environment: &tidegate_server::config::Environment, lang: Lang) -> Result<(), Failure> {
    if let Some((tenant, at)) = args.tenant.zip(args.at.as_deref()) {
        return installation::put_back_tenant(args, tenant, at, lang);
    }
    let checked = args.config.as_deref().map(|file| tidegate_server::config::read_with(file, environment));
    let checked = checked.transpose().map_err(Failure::Input)?;
    let backup = &args.backup;
    let dir = args.data_dir.as_deref().unwrap_or(Path::new("."));
    let unpacked = unpack(args, dir, lang)?;
    let Unpacked { manifest, shard, .. } = &unpacked;
    let LaterRemovals { removals, opt_outs } = unpacked.later.unwrap_or_default();
    let node_name = args.node.as_ref().or(shard.as_ref().and_then(|part| part.node.as_ref()));
    if args.rehearse {
        let summary = args.json.then(|| told(backup, manifest));
        return rehearsal::run(dir, checked.as_ref(), summary, &line(backup, manifest, lang), lang);
    }
    if args.json {
        let mut summary = told(dir, manifest);
        if let Some(part) = shard {
            summary["shard"] = json!(part.shard);
            summary["node_name"] = json!(node_name);
        }
        summary["later_removals"] = json!(removals);
        summary["later_opt_outs"] = json!(opt_outs);
        return print_json(&summary);
    }
    let mut out = std::io::stdout();
    heard(writeln!(out, "{}{}", lang.say("restored: ", "已恢复："), line(dir, manifest, lang)))?;
    if let Some(name) = node_name {
        heard(match lang {
            Lang::En => writeln!(out, "start node {name} on it, and the shard's other nodes with empty data directories"),
            Lang::Zh => writeln!(out, "请用它启动节点 {name}，并用空的数据目录启动该分片的其余节点"),
        })?;
    }
    if !dir.join(tidegate_history::DIRECTORY).join(tidegate_history::FILE).exists() {
        let hint = lang.say(
            "with a PostgreSQL history, run `tidegate history rewind` before you start the node",
            "如使用 PostgreSQL 历史库，请在启动节点前运行 `tidegate history rewind`",
        );
        heard(writeln!(out, "{hint}"))?;
    }
    unpacked.later.map_or(Ok(()), |later| print_removals(later, lang))?;
    warn_of_erasures(&unpacked, lang)
}

/// `tidegate cluster rebuild`.
pub(super) fn rebuild(dir: &Path, copies: &[PathBuf], lang: Lang) -> Result<(), Failure> {
    let later = files_of_removals(copies, lang)?;
    let taken = rebuild_with_removals(dir, &later, tidegate_server::cluster::entropy()?).map_err(Failure::Input)?;
    if !later.is_empty() {
        return print_removals(taken, lang);
    }
    let warning = lang.say(
        "warning: erasures, opt-outs and removed users that this node missed are undone. To keep them, run this again with \
         --removals-from and the copy of the keys or the latest backup",
        "警告：该节点缺少的抹除、退订和用户移除将失效。如需保留，请加上 --removals-from 并指定密钥副本或最新的备份，再运行一次",
    );
    eprintln!("{warning}");
    Ok(())
}

fn files_of_removals(copies: &[PathBuf], lang: Lang) -> Result<Vec<PathBuf>, Failure> {
    let problem = lang.say("is no backup or data directory of release 0.4 or later", "不是 0.4 或更高版本的备份或数据目录");
    let parts = copies.iter().flat_map(|copy| parts_of(copy));
    parts.map(|part| removals_in(&part).ok_or_else(|| Failure::Input(anyhow!("{} {problem}", part.display())))).collect()
}

fn print_removals(LaterRemovals { removals, opt_outs }: LaterRemovals, lang: Lang) -> Result<(), Failure> {
    let mut out = std::io::stdout();
    heard(match lang {
        Lang::En => {
            writeln!(out, "later opt-outs kept: {opt_outs}; erasures and removals to repeat at the first start: {removals}")
        }
        Lang::Zh => writeln!(out, "备份之后的变更：已保留 {opt_outs} 条退订，首次启动时将重新执行 {removals} 次抹除和移除"),
    })
}

/// A run of `backup --keys` copies the keys last, so older ones are those of an earlier run.
fn warn_of_old_keys(data: &Manifest, keys: &Manifest, lang: Lang) {
    if keys.began_ms >= data.began_ms {
        return;
    }
    let since = moment(keys.began_ms);
    match lang {
        Lang::En => eprintln!(
            "warning: these keys are older than the backup: conversations begun after {since} cannot be read, and the messages of \
             customers erased since then can be read again. Use newer keys, or erase those customers again"
        ),
        Lang::Zh => eprintln!(
            "警告：这些密钥比备份更旧：{since} 之后开始的会话将无法读取，此后抹除的客户消息将重新可读。请改用较新的密钥，或重新抹除这些客户"
        ),
    }
}

fn warn_of_erasures(unpacked: &Unpacked, lang: Lang) -> Result<(), Failure> {
    if unpacked.later.is_some() || !unpacked.has_own_keys {
        return Ok(());
    }
    let since = moment(unpacked.manifest.began_ms);
    heard(match lang {
        Lang::En => writeln!(
            std::io::stdout(),
            "customers erased after {since} were restored: erase them again. Tokens revoked and users removed since then work again, \
             and later opt-outs are lost. To keep all of these, restore with --removals-from and the old data directory"
        ),
        Lang::Zh => writeln!(
            std::io::stdout(),
            "{since} 之后抹除的客户数据已被恢复：请重新抹除。此后吊销的令牌和移除的用户将重新生效，此后的退订将丢失。\
             如需保留这些变更，请在恢复时加上 --removals-from 并指定原数据目录"
        ),
    })
}

/// Nothing in a cluster node's directory shows whether the others have gone on without it.
fn warn_of_cluster_node(data: Option<&Manifest>, lang: Lang) {
    let since = data.map(|manifest| moment(manifest.began_ms));
    match lang {
        Lang::En => {
            let lacks = since.map(|since| format!(": its newest entry is from {since}")).unwrap_or_default();
            eprintln!(
                "warning: this cluster node may be behind the others{lacks}. `tidegate backup --at URL` makes sure that it is not."
            );
        }
        Lang::Zh => {
            let lacks = since.map(|since| format!("：其最新日志条目的时间为 {since}")).unwrap_or_default();
            eprintln!("警告：该集群节点可能落后于其他节点{lacks}。`tidegate backup --at URL` 可确保数据是最新的。");
        }
    }
}

/// The parts of a backup of the whole installation; anything else is its own only part.
fn parts_of(copy: &Path) -> Vec<PathBuf> {
    Installation::read(copy).ok().flatten().map_or_else(|| vec![copy.to_owned()], |index| index.parts(copy))
}

/// The bucket for a new backup, if `to` names one.
fn new_in_bucket(to: Option<&Path>, lang: Lang) -> Result<Option<BackupBucket>, Failure> {
    let bucket = to.map(open_bucket).transpose()?.flatten();
    if bucket.as_ref().map(BackupBucket::exists).transpose()? == Some(true) {
        let problem = lang.say("that prefix already holds a backup: choose a new one", "该前缀下已有备份：请换一个前缀");
        return Err(Failure::Input(anyhow!(problem)));
    }
    Ok(bucket)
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
