//! Answers the API's backup routes. It has one node of each shard make a [part](super::staging), and passes requests on to that node.
//!
//! A part's id names its node, so nothing is remembered here, and each request may come to another node.

use super::manifest::Holds;
use super::staging::{self, Placements, Staging};
use crate::config::Shard;
use crate::shards::{Shards, State};
use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Job, JobRunner, blocking};
use tidegate_history::Database;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::ServiceId;
use tidegate_model::{Millis, NodeId, ShardId};
use tidegate_router::http::backups::{BackupContent, BackupPart, BackupPartStatus, Backups, BegunBackup, attach};
use tidegate_services::Context;

/// How long a node may take to begin, before the next one is asked, and to give any other answer.
const BEGIN_PATIENCE: Millis = Millis(3_000);
const PATIENCE: Millis = Millis(20_000);
const EXPIRE_EVERY: Duration = Duration::from_secs(30);
/// Stands for a single node in a part's id.
const SINGLE: NodeId = NodeId(0);

/// What a node is asked about the part with this number. Append variants; never reorder them.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PartRequest {
    Begin(u64, Holds, Placements),
    Status(u64),
    Read(u64, u64),
    Discard(u64),
}

/// A data node's share in backups of the whole installation.
#[derive(Clone)]
pub(crate) struct Online {
    staging: Arc<Staging>,
    encode: Encode,
}

/// Makes a request the body of a message to another node. Backups share the service of moves.
type Encode = fn(PartRequest) -> Option<Vec<u8>>;

fn unknown() -> Problem {
    let detail = "there is no such part: it has expired, a later backup has replaced it, or its node has restarted";
    Problem::not_found("unknown", detail).at("part")
}

fn unavailable(detail: String) -> Problem {
    Problem::of("busy", detail).after(Millis(1_000))
}

fn wrong_state(detail: String) -> Problem {
    Problem::of("wrong-state", detail)
}

fn part_id(node: NodeId, number: u64) -> String {
    format!("{:016x}-{number:016x}", node.0)
}

impl Online {
    /// Serves the API's routes. `bucket` is the address of the one that has this shard's files.
    pub(crate) fn start(
        context: &Context,
        dir: &Path,
        shards: Option<Arc<Shards>>,
        bucket: Option<String>,
        encode: Encode,
        jobs: &JobRunner,
    ) -> Self {
        staging::remove_leftovers(dir);
        let uses_postgres = !matches!(context.history.database(), Database::Sqlite(_));
        let cells = context.cells.clone();
        let staging = Arc::new(Staging { dir: dir.to_owned(), cells, shards, uses_postgres, bucket, slots: Default::default() });
        let online = Self { staging, encode };
        attach(&context.api, Arc::new(online.clone()));
        jobs.start(Job::new("backup-expiry", online.clone(), |online| async move {
            loop {
                tokio::time::sleep(EXPIRE_EVERY).await;
                online.staging.expire().await;
            }
        }));
        online
    }

    /// This node's encoded answer; none if it cannot give one now.
    pub(crate) async fn answer(&self, request: PartRequest) -> Option<Vec<u8>> {
        let staging = Arc::clone(&self.staging);
        let answer = match request {
            PartRequest::Begin(number, holds, placements) => postcard::to_vec(&staging.begin(number, holds, placements).await?),
            PartRequest::Status(number) => postcard::to_vec(&staging.find(number).map(|staged| staged.status())),
            PartRequest::Read(number, offset) => {
                let read = blocking(move || staging.find(number).map(|staged| staged.read(offset)).transpose()).await;
                let read = read.inspect_err(|error| tracing::error!(%error, "a part of a backup cannot be read")).ok()?;
                postcard::to_vec(&read.map(|bytes| bytes.map(ByteBuf::from)))
            }
            PartRequest::Discard(number) => postcard::to_vec(&staging.discard(number).await),
        };
        answer.ok()
    }

    async fn ask<T: DeserializeOwned>(&self, node: NodeId, request: PartRequest, patience: Millis) -> Option<T> {
        let answer = match &self.staging.shards {
            Some(shards) => shards.ask_node(node, ServiceId::Moves, (self.encode)(request)?, patience).await.ok()?,
            None => self.answer(request).await?,
        };
        postcard::from_bytes(&answer).ok()
    }

    /// Asks the node that has a part.
    async fn ask_about<T: DeserializeOwned>(&self, part: &str, request: impl FnOnce(u64) -> PartRequest) -> Result<T, Problem> {
        let parse = |(node, number)| Some((NodeId(u64::from_str_radix(node, 16).ok()?), u64::from_str_radix(number, 16).ok()?));
        let (node, number) = part.split_once('-').and_then(parse).ok_or_else(unknown)?;
        let is_data_node = |shards: &Arc<Shards>| shards.node(node).is_some_and(|node| node.shard.is_some());
        if !self.staging.shards.as_ref().map_or(node == SINGLE, is_data_node) {
            return Err(unknown());
        }
        let answer = self.ask(node, request(number), PATIENCE).await;
        answer.ok_or_else(|| unavailable("the node that has this part does not answer".to_owned()))
    }

    async fn begin_all(&self, holds: Holds) -> Result<Vec<BackupPart>, Problem> {
        let number = crate::cluster::entropy().map_err(|_| Problem::internal("the system's random number generator failed"))?;
        let Some(shards) = &self.staging.shards else {
            let begun = self.ask::<()>(SINGLE, PartRequest::Begin(number, holds, Vec::new()), BEGIN_PATIENCE).await;
            begun.ok_or_else(|| unavailable("the node is not ready".to_owned()))?;
            return Ok(vec![BackupPart {
                part: part_id(SINGLE, number),
                shard: ShardId::FIRST.0,
                node: None,
                voters: BTreeMap::new(),
            }]);
        };
        shards.refresh().await;
        for (tenant, entry) in shards.tenants().into_iter().filter(|(_, entry)| entry.state != State::Deleted) {
            if shards.shard(entry.shard).is_none() {
                return Err(wrong_state(format!("tenant {tenant} is in shard {}, which this node does not list", entry.shard)));
            }
            if let Some(region) = entry.region.filter(|region| shards.region().as_ref() != Some(region)) {
                return Err(wrong_state(format!(
                    "the data of tenant {tenant} must stay in the region {region}; back up each shard's data directory instead"
                )));
            }
        }
        let placements = if holds == Holds::Keys { Ok(Vec::new()) } else { staging::placements(shards) };
        let placements = placements.map_err(|error| wrong_state(error.to_string()))?;
        let listed = shards.list();
        let parts = join_all(listed.iter().map(|shard| self.begin_in(shards, shard, (number, holds, &placements)))).await;
        if parts.iter().any(Result::is_err) {
            join_all(parts.iter().flatten().map(|part| self.ask_about::<()>(&part.part, PartRequest::Discard))).await;
        }
        parts.into_iter().collect()
    }

    /// Tries this node first, and then the shard's voters as they are listed.
    async fn begin_in(
        &self,
        shards: &Shards,
        shard: &Shard,
        (number, holds, placements): (u64, Holds, &Placements),
    ) -> Result<BackupPart, Problem> {
        let mut voters: Vec<_> = shard.nodes.iter().filter_map(|node| shards.node(*node)).filter(|node| !node.is_gateway).collect();
        voters.sort_by_key(|voter| voter.id != shards.me());
        for voter in voters.iter().filter(|voter| shards.is_connected(voter.id)) {
            if self.ask::<()>(voter.id, PartRequest::Begin(number, holds, placements.clone()), BEGIN_PATIENCE).await.is_some() {
                let ids = voters.iter().map(|voter| (voter.name.clone(), format!("{:016x}", voter.id.0))).collect();
                return Ok(BackupPart {
                    part: part_id(voter.id, number),
                    shard: shard.id.0,
                    node: Some(voter.name.clone()),
                    voters: ids,
                });
            }
        }
        Err(unavailable(format!("shard {} cannot be backed up: its nodes are down, behind, or of an older release", shard.id)))
    }
}

impl Backups for Online {
    fn begin(&self, content: BackupContent) -> BoxFuture<Result<BegunBackup, Problem>> {
        let holds = match content {
            BackupContent::Everything => Holds::Everything,
            BackupContent::AllButKeys => Holds::AllButKeys,
            BackupContent::Keys => Holds::Keys,
        };
        let online = self.clone();
        Box::pin(async move { Ok(BegunBackup { parts: online.begin_all(holds).await? }) })
    }

    fn status(&self, part: String) -> BoxFuture<Result<BackupPartStatus, Problem>> {
        let online = self.clone();
        Box::pin(async move { online.ask_about::<Option<_>>(&part, PartRequest::Status).await?.ok_or_else(unknown) })
    }

    fn read(&self, part: String, offset: u64) -> BoxFuture<Result<Vec<u8>, Problem>> {
        let online = self.clone();
        Box::pin(async move {
            let read: Option<Option<ByteBuf>> = online.ask_about(&part, |number| PartRequest::Read(number, offset)).await?;
            read.ok_or_else(unknown)?.map(ByteBuf::into_vec).ok_or_else(|| wrong_state("the part is not ready".to_owned()))
        })
    }

    fn discard(&self, part: String) -> BoxFuture<Result<(), Problem>> {
        let online = self.clone();
        Box::pin(async move { online.ask_about(&part, PartRequest::Discard).await })
    }
}
