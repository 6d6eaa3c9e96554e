//! Backup and restore through a running node. `backup --at` fetches one part of each shard, and says what it leaves out.
//! `restore --tenant` sends one tenant back.

use super::{Backup, Restore, bar, moment, new_in_bucket, unpack, warn_of_erasures};
use crate::commands::cluster::bearer;
use crate::commands::{heard, print_json, runtime};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io::{self, Cursor, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_channels::client::http::exchange;
use tidegate_model::{NodeId, TenantId};
use tidegate_router::http::backups::{BackupPart, BackupPartStatus, BegunBackup};
use tidegate_server::backup::{Holds, Installation, Manifest, Place, ShardPart, free, receive_part};
use tidegate_server::{BackupBucket, restore_tenant};

/// Between two looks at the parts that are being made, and between two attempts of a read.
const LOOK: Duration = Duration::from_millis(100);
/// For so long a node may fail to answer a read.
const SILENCE_MAX: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// A node removes a part that nobody asks about.
const REMIND_EVERY: Duration = Duration::from_secs(60);

/// The API of the node at `--at`.
struct Client<'a> {
    url: &'a str,
    bearer: String,
    /// Of the bodies that it sends.
    media_type: &'static str,
    runtime: tokio::runtime::Runtime,
}

/// The parts that the nodes hold. Dropping it discards them.
struct Parts<'a> {
    client: &'a Client<'a>,
    all: Vec<BackupPart>,
}

/// One part's content.
struct Content<'a> {
    parts: &'a Parts<'a>,
    part: &'a BackupPart,
    offset: u64,
    buffer: Cursor<Vec<u8>>,
    reminded: &'a mut Instant,
}

fn path(part: &BackupPart) -> String {
    format!("/v1/backups/{}", part.part)
}

fn cause(failure: Failure) -> anyhow::Error {
    let (Failure::Check(error) | Failure::Input(error)) = failure;
    error
}

impl Client<'_> {
    fn send(&self, method: &str, path: &str, body: Vec<u8>) -> anyhow::Result<(u16, Vec<u8>)> {
        let headers = [("authorization", self.bearer.as_str()), ("content-type", self.media_type)];
        let exchange = async { tokio::time::timeout(REQUEST_TIMEOUT, exchange(self.url, method, path, &headers, body)).await };
        let (head, bytes) = self.runtime.block_on(exchange).with_context(|| format!("{} does not answer", self.url))??;
        Ok((head.status.as_u16(), bytes.into()))
    }

    /// A read is repeated for a while if a node does not answer.
    fn ask(&self, method: &str, path: &str, body: &[u8]) -> Result<Vec<u8>, Failure> {
        let began = Instant::now();
        let (code, answer) = loop {
            match self.send(method, path, body.to_vec()) {
                Err(_) | Ok((429 | 502..=504, _)) if method == "GET" && began.elapsed() < SILENCE_MAX => {
                    std::thread::park_timeout(LOOK)
                }
                answer => break answer?,
            }
        };
        if (200..300).contains(&code) {
            return Ok(answer);
        }
        let answer: Value = serde_json::from_slice(&answer).unwrap_or_default();
        let text = ["title", "detail"].map(|field| answer[field].as_str().unwrap_or("").to_owned()).join(": ");
        let error = anyhow!("the node returned {code}: {text}");
        Err(if matches!(code, 401 | 403) { Failure::Input(error) } else { Failure::Check(error) })
    }

    fn json<T: DeserializeOwned>(&self, method: &str, path: &str, body: &[u8]) -> Result<T, Failure> {
        Ok(serde_json::from_slice(&self.ask(method, path, body)?)
            .with_context(|| format!("{} is not a Tidegate node", self.url))?)
    }
}

impl Drop for Parts<'_> {
    fn drop(&mut self) {
        for part in &self.all {
            let _or_it_expires = self.client.ask("DELETE", &path(part), &[]);
        }
    }
}

impl<'a> Parts<'a> {
    fn begin(client: &'a Client<'a>, holds: Holds) -> Result<Self, Failure> {
        let begun: BegunBackup = client.json("POST", "/v1/backups", json!({ "holds": holds }).to_string().as_bytes())?;
        Ok(Self { client, all: begun.parts })
    }

    fn statuses(&self) -> anyhow::Result<Vec<BackupPartStatus>> {
        let status = |part: &BackupPart| {
            let status = self.client.json::<BackupPartStatus>("GET", &path(part), &[]).map_err(cause);
            let status = status.and_then(|mut status| status.error.take().map_or(Ok(status), |error| Err(anyhow!(error))));
            status.with_context(|| format!("shard {} cannot be backed up", part.shard))
        };
        self.all.iter().map(status).collect()
    }

    /// Waits for all of them, and stores them in `to`.
    fn fetch(&self, holds: Holds, to: &Path, lang: Lang) -> anyhow::Result<Installation> {
        let mut statuses = self.statuses()?;
        while !statuses.iter().all(|status| status.ready) {
            std::thread::park_timeout(LOOK);
            statuses = self.statuses()?;
        }
        let bytes = statuses.iter().map(|status| status.bytes).sum::<u64>();
        let room = free(to)?;
        let [needed, free] = [bytes.div_ceil(1 << 20), room >> 20];
        anyhow::ensure!(bytes <= room, "{} has too little space: {needed} MiB are needed and {free} MiB are free", to.display());
        let bar = bar(bytes, lang.say("downloading", "下载"));
        let mut index = Installation { holds, as_of_ms: u64::MAX, shards: Vec::new() };
        let mut reminded = Instant::now();
        for (part, status) in self.all.iter().zip(statuses) {
            let mut shard = ShardPart {
                shard: part.shard,
                node: part.node.clone(),
                voters: part.voters.clone(),
                tenants: status.tenants,
                postgres: status.postgres,
                bucket: status.bucket,
                linked_wrap_keys: Vec::new(),
            };
            let mut content = Content { parts: self, part, offset: 0, buffer: Cursor::default(), reminded: &mut reminded };
            let manifest = receive_part(&mut content, status.manifest_bytes, &to.join(shard.name()), &bar);
            let manifest = manifest.with_context(|| format!("shard {} cannot be backed up", part.shard))?;
            shard.linked_wrap_keys = manifest.links.into_iter().map(|link| link.to).collect();
            index.as_of_ms = index.as_of_ms.min(manifest.began_ms);
            index.shards.push(shard);
        }
        bar.finish_and_clear();
        Ok(index)
    }
}

impl Read for Content<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.buffer.position() == self.buffer.get_ref().len() as u64 {
            if self.reminded.elapsed() > REMIND_EVERY {
                self.parts.statuses().map_err(io::Error::other)?;
                *self.reminded = Instant::now();
            }
            let bytes = self.parts.client.ask("GET", &format!("{}/content?offset={}", path(self.part), self.offset), &[]);
            let bytes = bytes.map_err(|failure| io::Error::other(cause(failure)))?;
            self.offset += bytes.len() as u64;
            self.buffer = Cursor::new(bytes);
        }
        self.buffer.read(into)
    }
}

pub(super) fn back_up(args: &Backup, url: &str, lang: Lang) -> Result<(), Failure> {
    let client = Client { url, bearer: bearer(&args.token_file)?, media_type: "application/json", runtime: runtime()? };
    let to = args.data_dir.as_deref();
    let bucket = new_in_bucket(to, lang)?;
    let local = bucket.as_ref().map(BackupBucket::directory).or(to.map(Path::to_owned));
    let place = local.as_deref().map(|local| Place::anywhere(local, false)).transpose().map_err(Failure::Input)?;
    let keys_place = args.keys.as_deref().map(|keys| Place::anywhere(keys, true)).transpose().map_err(Failure::Input)?;
    let former = keys_place.as_ref().map(Place::replaced).transpose().map_err(Failure::Input)?.flatten();
    let former_index = former.as_deref().map(former_keys).transpose().map_err(Failure::Input)?;
    let mut made = Vec::new();
    if let Some((to, place)) = to.zip(place) {
        let holds = if args.keys.is_some() { Holds::AllButKeys } else { Holds::Everything };
        let parts = Parts::begin(&client, holds)?;
        let index = place.fill(|unfinished| {
            let index = parts.fetch(holds, unfinished, lang)?;
            index.write(unfinished).map(|_| index)
        })?;
        drop(parts);
        if let Some(bucket) = &bucket {
            upload(bucket, &index, lang)?;
        }
        made.push((to, index));
    }
    // The keys last: they must open what the logs hold.
    if let Some((to, place)) = args.keys.as_deref().zip(keys_place) {
        let parts = Parts::begin(&client, Holds::Keys)?;
        let index = place.fill(|unfinished| {
            let mut index = parts.fetch(Holds::Keys, unfinished, lang)?;
            index.complete_keys(unfinished, former.as_deref().zip(former_index.as_ref()))?;
            index.write(unfinished).map(|_| index)
        })?;
        made.push((to, index));
    }
    if args.json {
        let told = |(to, index): &(&Path, Installation)| json!({ "directory": to, "holds": index.holds, "as_of_ms": index.as_of_ms, "shards": index.shards });
        let as_of_ms = made.iter().map(|(_, index)| index.as_of_ms).min();
        let left_out: Vec<_> = made.iter().flat_map(|(_, index)| left_out(index, lang)).collect();
        return print_json(
            &json!({ "as_of_ms": as_of_ms, "backups": Vec::from_iter(made.iter().map(told)), "left_out": left_out }),
        );
    }
    let lines = made.iter().flat_map(|(to, index)| summary(to, index, lang));
    let omissions = made.iter().flat_map(|(_, index)| left_out(index, lang));
    let omissions = omissions.map(|what| format!("{}{what}", lang.say("left out: ", "未包含：")));
    lines.chain(omissions).try_for_each(|line| heard(writeln!(io::stdout(), "{line}")))
}

pub(super) fn put_back_tenant(args: &Restore, tenant: u32, url: &str, lang: Lang) -> Result<(), Failure> {
    let client = Client { url, bearer: bearer(&args.token_file)?, media_type: "application/octet-stream", runtime: runtime()? };
    let dir = tempfile::Builder::new().prefix("tidegate-restore-").permissions(std::fs::Permissions::from_mode(0o700)).tempdir();
    let dir = dir.context("no temporary directory can be created; set TMPDIR")?;
    let unpacked = unpack(args, dir.path(), lang)?;
    let as_of_ms = unpacked.manifest.began_ms;
    let send = |body: &[u8]| client.json("POST", &format!("/v1/restores/{tenant}"), body).map_err(cause);
    let (shard, files) = restore_tenant(dir.path(), TenantId(tenant), as_of_ms, &send)?;
    if args.json {
        return print_json(&json!({ "tenant": tenant, "shard": shard, "as_of_ms": as_of_ms, "files_left_out": files }));
    }
    let as_of = moment(as_of_ms);
    heard(match lang {
        Lang::En => writeln!(
            io::stdout(),
            "restored: tenant {tenant} in shard {shard}, as of {as_of}; erased or damaged files left out: {files}"
        ),
        Lang::Zh => writeln!(
            io::stdout(),
            "已恢复：租户 {tenant}，位于分片 {shard}，截至 {as_of}；因已抹除或损坏而未恢复的文件：{files} 个"
        ),
    })?;
    warn_of_erasures(&unpacked, lang)
}

/// Refuses to replace anything but an earlier copy of the installation's keys.
fn former_keys(former: &Path) -> anyhow::Result<Installation> {
    let refusal = || format!("{} is not a key directory written by `backup --at`; give --keys a new directory", former.display());
    Installation::read(former).with_context(refusal)?.filter(|index| index.holds == Holds::Keys).with_context(refusal)
}

/// The index goes last, so a backup without one is unfinished.
fn upload(bucket: &BackupBucket, index: &Installation, lang: Lang) -> anyhow::Result<()> {
    let bar = bar(0, lang.say("uploading", "上传"));
    let mut all = index.shards.iter().map(|part| format!("{}/", part.name())).chain([String::new()]);
    let uploaded = all.try_for_each(|below| bucket.upload(&below, &Manifest::read(&bucket.directory().join(&below))?, &bar));
    bar.finish_and_clear();
    uploaded
}

fn summary(to: &Path, index: &Installation, lang: Lang) -> Vec<String> {
    let to = to.display();
    let as_of = moment(index.as_of_ms);
    if index.holds == Holds::Keys {
        return vec![match lang {
            Lang::En => format!("backed up the keys: {to}, as of {as_of}"),
            Lang::Zh => format!("已备份密钥：{to}，截至 {as_of}"),
        }];
    }
    let first = match lang {
        Lang::En => format!("backed up: {to}, as of {as_of}"),
        Lang::Zh => format!("已备份：{to}，截至 {as_of}"),
    };
    let line = |ShardPart { shard, node, tenants, .. }: &ShardPart| {
        let count = tenants.len();
        node.as_ref().map(|node| match lang {
            Lang::En => format!("  shard {shard}: {count} tenant(s), from node {node}"),
            Lang::Zh => format!("  分片 {shard}：{count} 个租户，取自节点 {node}"),
        })
    };
    std::iter::once(first).chain(index.shards.iter().filter_map(line)).collect()
}

/// What a restore needs or loses beside a backup of the data.
fn left_out(index: &Installation, lang: Lang) -> Vec<String> {
    if index.holds == Holds::Keys {
        return Vec::new();
    }
    let files = lang.say(
        "the configuration, and the policy, key and secret files that it names",
        "配置文件，以及其中指定的策略、密钥和机密文件",
    );
    let mut all = vec![files.to_owned()];
    for ShardPart { shard, node, voters, postgres, bucket, linked_wrap_keys, .. } in &index.shards {
        let of_shard = |what: String| match (node, lang) {
            (None, _) => what,
            (Some(_), Lang::En) => format!("shard {shard}: {what}"),
            (Some(_), Lang::Zh) => format!("分片 {shard}：{what}"),
        };
        let history = lang.say("the history in PostgreSQL; dump the database now", "PostgreSQL 中的历史会话；请现在转储该数据库");
        all.extend(postgres.then(|| of_shard(history.to_owned())));
        all.extend(bucket.iter().map(|bucket| of_shard(format!("{} {bucket}", lang.say("the files in", "存储桶中的文件")))));
        all.extend(linked_wrap_keys.iter().map(|to| of_shard(format!("wrap.key -> {to}"))));
        let own = lang.say("the other nodes' audit logs and verdicts on AI drafts", "其余节点的审计日志和 AI 草稿评价");
        all.extend((voters.len() > 1).then(|| of_shard(own.to_owned())));
    }
    all
}

/// The part of a shard, or else of a tenant, in a backup of the whole installation; none if `backup` is of one data directory.
pub(super) fn choose(backup: &Path, shard: Option<u32>, tenant: Option<u32>, lang: Lang) -> Result<Option<ShardPart>, Failure> {
    let Some(index) = Installation::read(backup).map_err(Failure::Input)? else { return Ok(None) };
    let holder = |tenant| {
        let part = index.shards.iter().find(|part| part.tenants.contains(&tenant));
        part.map(|part| part.shard).with_context(|| format!("the backup does not have tenant {tenant}"))
    };
    let shard = shard.or(tenant.map(holder).transpose().map_err(Failure::Input)?);
    let is_meant = |part: &&ShardPart| shard.map_or(index.shards.len() == 1, |shard| shard == part.shard);
    let shards = index.shards.iter().map(|part| part.shard.to_string()).collect::<Vec<_>>().join(", ");
    let problem = lang.say("choose one of the backup's shards with --shard", "请用 --shard 指定备份中的一个分片");
    index.shards.iter().find(is_meant).cloned().map(Some).ok_or_else(|| Failure::Input(anyhow!("{problem}: {shards}")))
}

/// The node that `--node` names, unless the part is its own.
pub(super) fn heir(part: Option<&ShardPart>, name: Option<&str>, lang: Lang) -> Result<Option<NodeId>, Failure> {
    let Some(name) = name else { return Ok(None) };
    let Some(part) = part.filter(|part| part.node.is_some()) else {
        let problem = lang.say("--node needs a cluster's backup that was made with --at", "--node 只适用于用 --at 生成的集群备份");
        return Err(Failure::Input(anyhow!(problem)));
    };
    let voters = part.voters.keys().cloned().collect::<Vec<_>>().join(", ");
    let problem = lang.say("--node must name one of the shard's voters", "--node 必须是该分片的投票节点之一");
    let id = part.voter(name).ok_or_else(|| Failure::Input(anyhow!("{problem}: {voters}")))?;
    Ok((part.node.as_deref() != Some(name)).then_some(id))
}
